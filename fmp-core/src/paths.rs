//! Paths on hosts, names of systemd units, and keys of resources.
//!
//! Every path that more than one part of FMP uses is defined here. No path depends on an observation.

use std::{
    fmt::Write as _,
    net::{Ipv4Addr, SocketAddrV4},
};

use crate::{
    Digest, KubeVersion,
    spec::{NetworkMode, SettingsVersion},
};

/// The file with the values that differ between nodes: `NODE_NAME`, `NODE_IP` and `POD_CIDR`. Units read them from this
/// file, so the text of a unit is the same on all nodes with the same role.
pub const NODE_ENV: &str = "/etc/fmp/node.env";

/// The file that permits etcd to start with an empty data directory. The step that creates an etcd member writes the
/// file and deletes it afterwards. The file sets `ETCD_INITIAL_CLUSTER`, `ETCD_INITIAL_CLUSTER_STATE` and
/// `ETCD_INITIAL_CLUSTER_TOKEN`. It is in memory, so a reboot removes it.
pub const ETCD_PERMIT: &str = "/run/fmp/etcd-permit.env";

/// The file that etcd's unit writes when etcd is ready for the first time. If this file exists and etcd's data
/// directory is empty, the member's data was lost.
pub const ETCD_BORN: &str = "/var/lib/fmp/etcd-born";

/// The folder with one file for each etcd that the cluster has had. Each file is named by the number of its etcd.
const ETCD_NOTES: &str = "/var/lib/fmp/etcd";

/// The file which says that the cluster's etcd number `number` has run. The first etcd has the number 1. If an etcd
/// loses its data, the etcd that replaces it has the next number.
pub fn etcd_note(number: u32) -> String {
    format!("{ETCD_NOTES}/{number}")
}

/// The content of the file [`etcd_note`], for people.
pub fn etcd_note_text(number: u32) -> String {
    format!("The etcd of this cluster that has the number {number} was alive.\n")
}

/// The number of the etcd whose file ([`etcd_note`]) has this key in a ledger. `None` if the key is that of another
/// resource.
pub fn noted_etcd(key: &str) -> Option<u32> {
    key.strip_prefix("file")?.strip_prefix(ETCD_NOTES)?.strip_prefix('/')?.parse().ok()
}

/// The address at which etcd serves its metrics on each main node: a loopback address, without TLS.
pub const ETCD_METRICS: SocketAddrV4 = SocketAddrV4::new(Ipv4Addr::LOCALHOST, 2381);

/// The loopback port at which the load balancer of a main node reports whether it reaches a ready API server.
pub const READY_PORT: u16 = 7444;

/// The file with the machine id that the host had when it joined the cluster.
pub const MACHINE_ID: &str = "/var/lib/fmp/machine-id";

/// The copy of `bundle.lock` that main nodes put into backups.
pub const BUNDLE_LOCK: &str = "/etc/fmp/bundle.lock";

/// The settings of `fmp-host backup` on main nodes.
pub const BACKUP_SETTINGS: &str = "/etc/fmp/backup.json";

/// The folder for the keys of the storage for backups. Scripts on hosts treat the files in it as files with credentials.
pub const BACKUP_STORAGE: &str = "/etc/fmp/backup-storage";

/// The file with the keys of the storage for backups.
pub const BACKUP_STORAGE_KEYS: &str = "/etc/fmp/backup-storage/keys";

/// The file in which `fmp-host backup` notes how its last run ended.
pub const BACKUP_NOTE: &str = "/var/lib/fmp/backup.json";

/// The folder of `fmp-host backup` for files that are not encrypted yet.
pub const BACKUP_WORK: &str = "/var/lib/fmp/backup.unencrypted";

/// The object with the cluster's name and id. The id is known only on hosts, so the main that applies the object fills
/// it in.
pub const IDENTITY: &str = "ConfigMap/kube-system/fmp-cluster";

/// The object that records which `cluster.toml` was applied, by whom and when. No plan creates, changes or deletes it.
pub const APPLIED: &str = "ConfigMap/kube-system/fmp-applied";

/// The prefix that all names of [`inventory`] objects have.
pub const INVENTORY: &str = "ConfigMap/kube-system/fmp-inventory.";

/// The object which records that FMP applies objects of `kind`, a kind that Kubernetes itself does not have. When no
/// manifest contains the kind any more, FMP still finds the objects to remove by this record.
pub fn inventory(kind: &str) -> String {
    format!("{INVENTORY}{}", kind.to_lowercase())
}

/// The namespace of the pods that create the folders of volumes. It has nothing else.
pub const VOLUME_HELPERS: &str = "fmp-volumes";

/// The `StorageClass` of volumes on single nodes.
pub const LOCAL_CLASS: &str = "local-path";

/// Where nodes mount the cluster's folder of a shared file system.
pub const SHARE: &str = "/srv/fmp-shared";

/// The folder with the shared volumes. It is a plain file while the share is not mounted, so that no pod can write there.
pub const SHARED_VOLUMES: &str = "/srv/fmp-shared/volumes";

/// The file with the id of the share that the node has mounted.
pub const SHARE_NOTE: &str = "/var/lib/fmp/share";

/// The objects with the rights of the client that flanneld uses on all nodes. Since version 2 of the settings, flanneld
/// uses the client of the kubelet on its node, and these objects are deleted.
pub const FLANNELD_RIGHTS: [&str; 2] = ["ClusterRole//fmp:flanneld", "ClusterRoleBinding//fmp:flanneld"];

/// Names of the systemd units that FMP writes.
pub mod unit {
    /// The unit of the Kubernetes API server.
    pub const APISERVER: &str = "kube-apiserver.service";
    /// The unit that makes a backup of the cluster and ends.
    pub const BACKUP: &str = "fmp-backup.service";
    /// The transient unit that stores a backup in a bucket. `fmp-host` creates it.
    pub const BACKUP_STORAGE: &str = "fmp-backup-storage.service";
    /// The timer that starts [`BACKUP`].
    pub const BACKUP_TIMER: &str = "fmp-backup.timer";
    /// The unit of the load balancer that each node runs in front of all API servers.
    pub const BALANCER: &str = "fmp-balancer.service";
    /// The unit of the Kubernetes controller manager.
    pub const CONTROLLER_MANAGER: &str = "kube-controller-manager.service";
    /// The unit of the container runtime.
    pub const CONTAINERD: &str = "containerd.service";
    /// The unit of keepalived, which moves a virtual IP address between nodes.
    pub const ENTRANCE: &str = "fmp-entrance.service";
    /// The unit of etcd.
    pub const ETCD: &str = "etcd.service";
    /// The unit of flanneld, which connects the pod network.
    pub const FLANNELD: &str = "flanneld.service";
    /// The unit that loads kernel modules, sets sysctls and switches swap off.
    pub const HOST: &str = "fmp-host.service";
    /// The unit of kube-network-policies, which enforces network policies.
    pub const POLICIES: &str = "kube-network-policies.service";
    /// The unit of kube-proxy, which makes the addresses of Services work.
    pub const PROXY: &str = "kube-proxy.service";
    /// The unit of the registry from which nodes pull stored images.
    pub const REGISTRY: &str = "fmp-registry.service";
    /// The unit that renews the certificates of its node and then ends.
    pub const RENEWAL_JOB: &str = "fmp-renew.service";
    /// The timer that starts [`RENEWAL_JOB`].
    pub const RENEWAL_TIMER: &str = "fmp-renew.timer";
    /// The unit that extends the root file system and then ends.
    pub const ROOT: &str = "fmp-root.service";
    /// The unit that keeps the shared file system mounted.
    pub const SHARE: &str = "fmp-share.service";
    /// The unit of the kubelet.
    pub const KUBELET: &str = "kubelet.service";
}

/// The file that names the certificates which a node renews itself.
pub const RENEWAL: &str = "/etc/fmp/renewal.json";

/// The file in which a node notes the result of its last attempt to renew certificates.
pub const RENEWAL_NOTE: &str = "/var/lib/fmp/renewal.json";

/// keepalived's configuration file, before the name of the network interface is filled in.
pub const KEEPALIVED: &str = "/etc/fmp/keepalived.conf";

/// The configuration file of the load balancer on each node.
pub const BALANCER_CONFIG: &str = "/etc/fmp/haproxy.cfg";

/// keepalived's configuration with the name of the network interface. The entrance's unit writes it at each start.
/// `SELinux` lets keepalived read files in this folder, but none in `/run/fmp`.
pub const KEEPALIVED_WITH_LINK: &str = "/etc/fmp/keepalived-link.conf";

/// The copy of the cluster's certificate authority for the load balancer. The balancer's unit writes it at each start and
/// reload. `SELinux` lets HAProxy read files in this folder, but none in `/etc/kubernetes`.
pub const BALANCER_AUTHORITY: &str = "/etc/fmp/haproxy-ca.crt";

/// The script with the commands of the unit of kube-network-policies.
pub const POLICIES_SCRIPT: &str = "/opt/fmp/libexec/policies.sh";

/// flanneld's configuration file.
pub const FLANNEL_CONFIG: &str = "/etc/kube-flannel/net-conf.json";

/// containerd's configuration file. FMP does not use containerd's default path, because the operating system's package
/// may have its own file there.
pub const CONTAINERD_CONFIG: &str = "/etc/fmp/containerd.toml";

/// The script that records which files a unit read when it started.
pub const STAMP: &str = "/opt/fmp/libexec/stamp.sh";

/// The file in which a host lists what its operating system [waits for](crate::updates). An observation brings it up to date.
pub const UPDATES: &str = "/run/fmp/updates";

/// The file that says that a host needs a reboot. Packages of Debian create it; on other systems people can.
pub const REBOOT_REQUIRED: &str = "/run/reboot-required";

/// The folder with the records of [`STAMP`], one file for each unit.
pub const STAMPS: &str = "/run/fmp/stamp";

/// The record in [`STAMPS`] that `unit` writes whenever it starts.
pub fn start_record(unit: &str) -> String {
    format!("{STAMPS}/{unit}")
}

/// The folder with the programs that FMP installs. Each program is in a folder named by its digest.
pub const STORE: &str = "/opt/fmp/bin";

/// The folder in which pod networks usually describe themselves. containerd uses the first description there.
pub const POD_NETWORKS: &str = "/etc/cni/net.d";

/// The name of the file that describes FMP's pod network.
pub const OWN_POD_NETWORK: &str = "10-fmp.conflist";

/// The folder from which containerd reads the pod network. FMP's own network has its own folder, so that files of earlier
/// pod networks have no effect. With the settings of the first release, it shares the usual folder.
pub const fn pod_networks(mode: NetworkMode, settings: SettingsVersion) -> &'static str {
    match (mode, settings) {
        (NetworkMode::External, _) | (_, SettingsVersion::V1) => POD_NETWORKS,
        (NetworkMode::Routed | NetworkMode::Flannel, SettingsVersion::V2 | SettingsVersion::V3) => "/etc/fmp/cni",
    }
}

/// systemd's folder for the administrator's unit files. FMP writes its units there.
pub const UNITS: &str = "/etc/systemd/system";

/// The mount point of a node's volume. Each data directory that is kept on the volume is a folder there.
pub const VOLUME: &str = "/srv/fmp";

/// The default directory for the volumes of pods. On a node with a volume, a folder of the volume is mounted there, as
/// for other data directories.
pub const POD_VOLUMES: &str = "/var/lib/fmp-volumes";

/// The folder in which the image storage keeps the images that nodes pull.
pub const IMAGE_STORAGE: &str = "/var/lib/fmp-registry";

/// The folder with containerd's settings for each registry.
pub const REGISTRY_HOSTS: &str = "/etc/containerd/certs.d";

/// The file with the certificates of the authorities that signed the certificate of the user's registry.
pub const REGISTRY_AUTHORITIES: &str = "/etc/fmp/registry-ca.crt";

/// The file which says which manifest belongs to `tag` of `repository` in the image storage. The registry writes it
/// after all other files of an image
/// ([layout](https://pkg.go.dev/github.com/distribution/distribution/v3/registry/storage)).
pub fn stored_image(repository: &str, tag: &str) -> String {
    format!("{IMAGE_STORAGE}/docker/registry/v2/repositories/{repository}/_manifests/tags/{tag}/current/link")
}

/// Directories where nothing may be mounted, neither inside nor above them.
pub const NOT_MOUNTED: [&str; 18] = [
    "/bin",
    "/boot",
    "/dev",
    "/etc",
    "/lib",
    "/lib64",
    "/opt/fmp",
    "/proc",
    "/root",
    "/run",
    "/sbin",
    "/srv/fmp",
    "/sys",
    "/tmp",
    "/usr",
    "/var/lib/fmp",
    "/var/lib/systemd",
    "/var/log",
];

/// Whether `path` is `folder` itself or lies inside it.
pub fn is_below(path: &str, folder: &str) -> bool {
    path.strip_prefix(folder).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}

/// Whether both folders are the same, or one lies inside the other.
pub fn overlap(one: &str, other: &str) -> bool {
    is_below(one, other) || is_below(other, one)
}

/// The name of the systemd unit that mounts a volume at `directory`.
pub fn mount_unit(directory: &str) -> String {
    unit_of_path(directory, "mount")
}

/// The drop-in file for systemd's unit of the device `path`.
pub(crate) fn device_drop_in(path: &str) -> String {
    format!("{UNITS}/{}.d/fmp.conf", unit_of_path(path, "device"))
}

/// The name of the systemd unit for a path, as `systemd-escape --path --suffix=SUFFIX` prints it
/// ([rules](https://www.freedesktop.org/software/systemd/man/239/systemd.unit.html)).
fn unit_of_path(path: &str, suffix: &str) -> String {
    let mut name = String::with_capacity(path.len() + 8);
    for (at, c) in path.trim_matches('/').chars().enumerate() {
        match c {
            '/' => name.push('-'),
            '.' if at == 0 => name.push_str("\\x2e"),
            ':' | '_' | '.' => name.push(c),
            _ if c.is_ascii_alphanumeric() => name.push(c),
            _ => c.to_string().bytes().for_each(|byte| _ = write!(name, "\\x{byte:02x}")),
        }
    }
    name + "." + suffix
}

/// The path of containerd's socket.
pub const CONTAINERD_SOCKET: &str = "/run/containerd/containerd.sock";

/// The API server's configuration for encrypting Secrets in etcd: `Holding::EncryptionConfig`.
pub const ENCRYPTION: &str = "/etc/kubernetes/encryption.yaml";

/// The file that lists the keys for encrypting Secrets, a path on each line. The first key encrypts, and all of them decrypt. A
/// cluster that uses only its first key does not have this file.
pub const ENCRYPTION_KEYS: &str = "/etc/kubernetes/encryption.keys";

/// The script that makes [`ENCRYPTION_OF_KEYS`] whenever an API server starts.
pub const ENCRYPTION_SCRIPT: &str = "/opt/fmp/libexec/encryption.sh";

/// The API server's configuration for encrypting Secrets, made from the keys in [`ENCRYPTION_KEYS`]. It is in memory.
pub const ENCRYPTION_OF_KEYS: &str = "/run/fmp/encryption.yaml";

/// The entry among the objects of an observation that says which keys have encrypted the Secrets in etcd. The API has no such
/// object.
pub const STORED_SECRETS: &str = "KeyUses//encryption";

/// The entry among the objects of an observation that says which keys have signed the tokens in Secrets. The API has no such
/// object.
pub const STORED_TOKENS: &str = "KeyUses//service-accounts";

/// The entry among the objects of an observation that says which authorities pods trust. The API has no such object.
pub const POD_TRUST: &str = "PodTrust//kubernetes";

/// The entry among the objects of an observation that says which authorities extensions of the API trust. The API has no such object.
pub const EXTENSION_TRUST: &str = "ExtensionTrust//kubernetes";

/// The private key that signs the tokens of service accounts: `Holding::ServiceAccountKey`.
pub const TOKEN_KEY: &str = "/etc/kubernetes/pki/sa.key";

/// The public half of [`TOKEN_KEY`], which verifies the tokens of service accounts.
pub const TOKEN_PUBLIC_KEY: &str = "/etc/kubernetes/pki/sa.pub";

/// The administrator's kubeconfig on each main node.
pub const ADMIN_CONF: &str = "/etc/kubernetes/admin.conf";

/// The certificate of the administrator's kubeconfig on each main node.
pub const ADMIN_CERTIFICATE: &str = "/etc/kubernetes/pki/admin.crt";

/// The URL at which programs on a node reach the API: the node's own load balancer.
pub const fn api_endpoint() -> &'static str {
    "https://127.0.0.1:7443"
}

/// The URL of the API server on the same main node, for programs that must not be newer than the API server they use.
pub const fn local_apiserver() -> &'static str {
    "https://127.0.0.1:6443"
}

/// The path of the program `name` whose content has this digest. Two versions of a program can exist side by side.
pub fn store_path(digest: &Digest, name: &str) -> String {
    format!("{STORE}/{}/{name}", digest.short())
}

/// The path of a program of Kubernetes. The path contains the version, so the path of a running program shows which version runs.
pub fn kubernetes_path(digest: &Digest, version: KubeVersion, name: &str) -> String {
    format!("{STORE}/{version}-{}/{name}", digest.short())
}

/// The version of the program `name`, read from a path that [`kubernetes_path`] returned.
pub fn kubernetes_version(path: &str, name: &str) -> Option<KubeVersion> {
    let folder = path.strip_prefix(STORE)?.strip_prefix('/')?.strip_suffix(name)?.strip_suffix('/')?;
    folder.split_once('-')?.0.parse().ok()
}

/// The path of the unit file `name`.
pub fn unit_file(name: &str) -> String {
    format!("{UNITS}/{name}")
}

/// Units that a node may no longer need after a change of `cluster.toml`. FMP then stops them.
pub const REMOVABLE_UNITS: &[&str] =
    &[unit::BACKUP_TIMER, unit::ENTRANCE, unit::POLICIES, unit::REGISTRY, unit::ROOT, unit::SHARE];

/// Some of [`REMOVABLE_UNITS`].
#[deprecated(note = "`REMOVABLE_UNITS` has all such units")]
pub const UNITS_OF_OPTIONAL_SECTIONS: [&str; 3] = [unit::BACKUP_TIMER, unit::ENTRANCE, unit::REGISTRY];

/// Some of [`REMOVABLE_UNITS`].
#[deprecated(note = "`REMOVABLE_UNITS` has all such units")]
pub const OPTIONAL_UNITS: [&str; 2] = [unit::ENTRANCE, unit::REGISTRY];

/// Keys of resources. The id of a resource consists of a node's name and such a key.
pub mod key {
    use crate::{os::Need, resource::Holding};

    /// The key of the machine itself.
    pub const MACHINE: &str = "machine";
    /// The key of the etcd member on a main node.
    pub const ETCD_MEMBER: &str = "etcd-member";
    /// The key of the node's Node object in the API.
    pub const NODE_OBJECT: &str = "node-object";

    /// The key of the node's volume.
    pub const VOLUME: &str = "volume";

    /// The key under which a host's ledger lists all packages that FMP installed.
    pub const PACKAGES: &str = "packages";

    /// The key of the operating system's package for `need`.
    pub fn package(need: Need) -> String {
        format!("package/{need}")
    }

    /// The key of a program, by the program's name in the bundle.
    pub fn artifact(name: &str) -> String {
        format!("artifact/{name}")
    }

    /// The key of a file, by the file's absolute path.
    pub fn file(path: &str) -> String {
        format!("file{path}")
    }

    /// The key of a certificate, by the absolute path of its file.
    pub fn certificate(path: &str) -> String {
        format!("certificate{path}")
    }

    /// The beginning of the keys that [`trust`] returns. The name of the shared value follows.
    const TRUST: &str = "trust/";

    /// The key of a certificate authority or another key that several hosts share.
    pub fn trust(what: Holding) -> String {
        format!("{TRUST}{what}")
    }

    /// The shared value for which [`trust`] returns this key. `None` if the key is another one.
    pub fn shared_value(key: &str) -> Option<Holding> {
        Holding::named(key.strip_prefix(TRUST)?)
    }

    /// The key of a systemd unit, by the unit's full name.
    pub fn unit(name: &str) -> String {
        format!("unit/{name}")
    }

    /// The key of an image in a node's container runtime, by the image's full reference.
    pub fn image(reference: &str) -> String {
        format!("image/{reference}")
    }

    /// The key of an image in the image storage, from which nodes pull, by the image's full reference.
    pub fn stored_image(reference: &str) -> String {
        format!("stored-image/{reference}")
    }

    /// The key of an object of the API. `name` has the form `Kind/namespace/name`.
    pub fn object(name: &str) -> String {
        format!("object/{name}")
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::resource::Holding;

    #[test]
    fn the_path_of_a_kubernetes_program_contains_its_version() {
        let version = KubeVersion { minor: 28, patch: 3 };
        let path = kubernetes_path(&Digest::of("x"), version, "kubelet");
        assert_eq!(kubernetes_version(&path, "kubelet"), Some(version));
        assert_eq!(kubernetes_version(&path, "kube-proxy"), None);
        let other_paths =
            [store_path(&Digest::of("x"), "kubelet"), path.replace("/opt", "/usr"), path.replace("1.28.3", "x")];
        assert!(other_paths.iter().all(|path| kubernetes_version(path, "kubelet").is_none()));
    }

    #[test]
    fn mount_units_have_the_names_that_systemd_expects() {
        for (directory, unit) in [
            ("/var/lib/kubelet", "var-lib-kubelet.mount"),
            ("/opt/local-path_1.x", "opt-local\\x2dpath_1.x.mount"),
            ("/.data", "\\x2edata.mount"),
        ] {
            assert_eq!(mount_unit(directory), unit);
        }
    }

    #[test]
    fn shared_keys_have_the_same_paths_everywhere() {
        assert_eq!(Holding::EncryptionConfig.private_path(), Some(ENCRYPTION));
        assert_eq!(Holding::ServiceAccountKey.private_path(), Some(TOKEN_KEY));
        assert_eq!(Holding::ServiceAccountKey.public_path(), Some(TOKEN_PUBLIC_KEY));
    }
}
