//! The API server of each main node. It uses the etcd member on the same node.

use super::{
    admission,
    common::{CIPHERS, Common, HTTP2_HEALTH},
    keys::{Encryption, TokenKeys},
    objects::KUBELET_CLIENT,
    paths::{
        self, key,
        unit::{APISERVER as UNIT, ETCD},
    },
    pki::{self, Pair, Subject},
    recipe::Recipe,
    service::{RESTART_DELAY, Ready, Service, ServiceKind, quoted, reread, restart},
    tools,
};
use crate::{
    resource::{Authority, Input},
    spec::{Apiserver, SettingsVersion, Spec},
};

/// The time in seconds for which an API server still answers after systemd asked it to stop. Load balancers notice the
/// stop within seven seconds.
const SHUTDOWN_DELAY_S: u32 = 10;

/// The time in seconds after which systemd kills an API server that it asked to stop. After [`SHUTDOWN_DELAY_S`],
/// running requests may take 60 s more. The other 20 s are a reserve.
const STOP_TIMEOUT_S: u32 = SHUTDOWN_DELAY_S + 80;

/// The probability with which an API server asks a client to connect again after a request. After a restart this
/// spreads the clients over all API servers again.
const GOAWAY_CHANCE: &str = "0.001";

const AUDIT_POLICY: &str = "/etc/kubernetes/audit-policy.yaml";

/// The authority that has signed the certificate of the OIDC issuer.
const OIDC_AUTHORITY: &str = "/etc/kubernetes/oidc-authority.crt";

/// The first rule of the audit policy since version 2 of the settings. Without this rule the log has no reads by nodes
/// and by the control plane, because there are many of them.
const SECRETS_RULE: &str = "\
rules:
  # Who read or changed which Secret, without its content.
  - level: Metadata
    resources:
      - group: \"\"
        resources: [\"secrets\"]
";

/// The certificates of an API server, each with its private key.
struct Pairs {
    serving: Pair,
    to_kubelets: Pair,
    to_etcd: Pair,
    to_extensions: Pair,
}

/// Adds the API server to the recipe of main nodes.
pub(super) fn add<'a>(recipe: &mut Recipe<'a>, common: &'a Common<'_>) {
    let pairs = Pairs {
        serving: Pair::kubernetes("apiserver"),
        to_kubelets: Pair::kubernetes("apiserver-kubelet-client"),
        to_etcd: Pair::kubernetes("apiserver-etcd-client"),
        to_extensions: Pair::kubernetes("front-proxy-client"),
    };
    let shared = pki::apiserver_names(common.spec);
    recipe.add_certificate(&pairs.serving, Authority::Cluster, move |node| {
        let mut names = pki::local_names(node);
        names.extend(shared.iter().cloned());
        Subject::server("kube-apiserver", names)
    });
    recipe.add_certificate(&pairs.to_kubelets, Authority::Cluster, |_| Subject::client(KUBELET_CLIENT));
    recipe.add_certificate(&pairs.to_etcd, Authority::Etcd, |_| Subject::client("kube-apiserver-etcd-client"));
    recipe.add_certificate(&pairs.to_extensions, Authority::FrontProxy, |_| Subject::client("front-proxy-client"));
    recipe.add_file(AUDIT_POLICY, audit_policy(common.spec));
    admission::add(recipe, common.spec);
    if let Some(authority) = &common.spec.apiserver.oidc_authority {
        recipe.add_file(OIDC_AUTHORITY, authority.as_str());
    }

    let encryption = Encryption::of(common.spec);
    let unit = service(common, &pairs, &encryption).add_with_start_commands(recipe, encryption.command.as_slice());
    encryption.add(recipe, common.spec, &unit);
    // The etcd member has to be a voter, because a learner does not answer the reads of an API server.
    recipe.needs(&unit, key::ETCD_MEMBER);
    recipe.needs(&unit, &key::unit(ETCD));
    // Steps that wait for this unit use the API with this kubeconfig.
    for need in tools::administration(common.minor.administrator) {
        recipe.needs_path(&unit, &need);
    }
    recipe.needs(&unit, &key::artifact("kubectl"));
    common.programs.add_order_after_host_program(recipe, &unit);
}

fn audit_policy(spec: &Spec) -> String {
    if let Some(policy) = &spec.apiserver.audit_policy {
        return policy.clone();
    }
    let policy = include_str!("data/audit-policy.yaml");
    match spec.settings {
        SettingsVersion::V1 => policy.to_owned(),
        SettingsVersion::V2 | SettingsVersion::V3 => policy.replace("rules:\n", SECRETS_RULE),
    }
}

fn inputs(common: &Common<'_>, pairs: &Pairs, encryption: &Encryption) -> Vec<Input> {
    let mut inputs =
        vec![restart(common.programs.path("kube-apiserver")), restart(paths::NODE_ENV), restart(AUDIT_POLICY)];
    inputs.extend(encryption.inputs.iter().cloned());
    let tokens = TokenKeys::of(common.spec);
    inputs.extend([tokens.signing].into_iter().chain(tokens.accepted).map(restart));
    inputs.extend([
        // When this file changes, the API server reads the authority of its clients again. It does not read the
        // authority of the kubelets again, which is in the same file.
        restart(common.trusted(Authority::Cluster)),
        restart(common.trusted(Authority::Etcd)),
        reread(common.trusted(Authority::FrontProxy)),
    ]);
    inputs.extend(admission::input(common.spec));
    inputs.extend(common.spec.apiserver.oidc_authority.as_ref().map(|_| restart(OIDC_AUTHORITY)));
    // The API server watches its own certificate and that of the front proxy. It reads the other certificates at each
    // TLS handshake.
    for pair in [&pairs.serving, &pairs.to_kubelets, &pairs.to_etcd, &pairs.to_extensions] {
        inputs.extend([reread(pair.certificate.clone()), reread(pair.key.clone())]);
    }
    inputs
}

fn service<'c>(common: &'c Common<'_>, pairs: &Pairs, encryption: &Encryption) -> Service<'c> {
    let mut options = vec![
        format!("EnvironmentFile={}", paths::NODE_ENV),
        HTTP2_HEALTH.to_owned(),
        "LogsDirectory=kubernetes".to_owned(),
        "LogsDirectoryMode=0700".to_owned(),
        format!("TimeoutStopSec={STOP_TIMEOUT_S}"),
        "LimitNOFILE=65536".to_owned(),
    ];
    options.extend(common.oom_score_line(-998));
    let mut command = vec![common.programs.path("kube-apiserver").to_owned()];
    command.extend(serving(common, pairs));
    command.extend(clients(common));
    command.extend(backends(common, pairs, encryption));
    command.extend(audit(common));
    command.extend(of_user(&common.spec.apiserver));
    Service {
        name: UNIT,
        about: "Kubernetes API server",
        documentation: "https://kubernetes.io/docs/reference/command-line-tools-reference/kube-apiserver/",
        after: "fmp-host.service etcd.service",
        mounts: "/var/log",
        conditions: Vec::new(),
        kind: ServiceKind::Notify,
        restart_delay: RESTART_DELAY,
        options,
        command,
        inputs: inputs(common, pairs, encryption),
        ready: Ready::ApiReady,
    }
}

fn serving(common: &Common<'_>, pairs: &Pairs) -> Vec<String> {
    let mut flags = vec![
        "--advertise-address=${NODE_IP}".to_owned(),
        "--bind-address=0.0.0.0".to_owned(),
        "--secure-port=6443".to_owned(),
        format!("--service-cluster-ip-range={}", common.spec.network.services),
        format!("--tls-cert-file={}", pairs.serving.certificate),
        format!("--tls-private-key-file={}", pairs.serving.key),
        "--tls-min-version=VersionTLS12".to_owned(),
        format!("--tls-cipher-suites={}", CIPHERS.join(",")),
        format!("--shutdown-delay-duration={SHUTDOWN_DELAY_S}s"),
        "--shutdown-send-retry-after=true".to_owned(),
        "--allow-privileged=true".to_owned(),
        "--profiling=false".to_owned(),
    ];
    // A single API server does not ask clients to connect again, because they have no other API server.
    if common.spec.mains().count() > 1 {
        flags.push(format!("--goaway-chance={GOAWAY_CHANCE}"));
    }
    flags
}

fn clients(common: &Common<'_>) -> Vec<String> {
    let mut flags = vec![
        // Load balancers check the API server's health without a certificate. RBAC allows requests without a
        // certificate nothing else (`objects::health`).
        "--anonymous-auth=true".to_owned(),
        "--authorization-mode=Node,RBAC".to_owned(),
    ];
    let tokens = TokenKeys::of(common.spec);
    flags.extend(admission::flags(common.spec));
    flags.extend([
        "--enable-bootstrap-token-auth=false".to_owned(),
        format!("--client-ca-file={}", common.trusted(Authority::Cluster)),
        format!("--requestheader-client-ca-file={}", common.trusted(Authority::FrontProxy)),
        "--requestheader-allowed-names=front-proxy-client".to_owned(),
        "--requestheader-username-headers=X-Remote-User".to_owned(),
        "--requestheader-group-headers=X-Remote-Group".to_owned(),
        "--requestheader-extra-headers-prefix=X-Remote-Extra-".to_owned(),
        format!("--service-account-issuer=https://kubernetes.default.svc.{}", common.spec.network.domain),
        format!("--service-account-signing-key-file={}", tokens.signing),
    ]);
    flags.extend(tokens.accepted.iter().map(|path| format!("--service-account-key-file={path}")));
    flags
}

/// The flags for the servers to which the API server connects: etcd, kubelets and extensions of the API.
fn backends(common: &Common<'_>, pairs: &Pairs, encryption: &Encryption) -> Vec<String> {
    vec![
        "--etcd-servers=https://127.0.0.1:2379".to_owned(),
        format!("--etcd-cafile={}", common.trusted(Authority::Etcd)),
        format!("--etcd-certfile={}", pairs.to_etcd.certificate),
        format!("--etcd-keyfile={}", pairs.to_etcd.key),
        format!("--encryption-provider-config={}", encryption.config),
        format!("--kubelet-certificate-authority={}", common.trusted(Authority::Cluster)),
        format!("--kubelet-client-certificate={}", pairs.to_kubelets.certificate),
        format!("--kubelet-client-key={}", pairs.to_kubelets.key),
        "--kubelet-preferred-address-types=InternalIP,ExternalIP,Hostname".to_owned(),
        format!("--proxy-client-cert-file={}", pairs.to_extensions.certificate),
        format!("--proxy-client-key-file={}", pairs.to_extensions.key),
    ]
}

/// The flags that the user has set.
fn of_user(apiserver: &Apiserver) -> Vec<String> {
    let authority = apiserver.oidc_authority.as_ref().map(|_| format!("--oidc-ca-file={OIDC_AUTHORITY}"));
    let flags = apiserver.flags.iter().map(|(name, value)| quoted(&format!("--{name}={value}")));
    // A comma belongs to the value of a claim, so each claim has a flag of its own.
    let claims = apiserver.required_claims.iter().map(|claim| quoted(&format!("--oidc-required-claim={claim}")));
    flags.chain(claims).chain(authority).collect()
}

fn audit(common: &Common<'_>) -> Vec<String> {
    let settings = common.settings;
    vec![
        format!("--audit-policy-file={AUDIT_POLICY}"),
        "--audit-log-path=/var/log/kubernetes/audit.log".to_owned(),
        format!("--audit-log-maxage={}", settings.audit_max_age_days),
        format!("--audit-log-maxbackup={}", settings.audit_max_backups),
        format!("--audit-log-maxsize={}", settings.audit_max_size_mb),
    ]
}
