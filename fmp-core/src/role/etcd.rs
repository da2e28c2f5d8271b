//! etcd: one member on each main node. The API server on the same node connects only to this member.
//!
//! The unit starts only if the data directory contains a member, or if the step that creates a member permits the
//! start. So a member that lost its data never starts as a new member.

use super::{
    common::{CIPHERS, Common},
    minor,
    paths::{self, key, unit::ETCD as UNIT},
    pki::{self, Pair, Subject},
    recipe::Recipe,
    service::{RESTART_DELAY, Ready, Service, ServiceKind, reread, restart},
    tools,
};
use crate::resource::{Authority, EtcdMember, Input, Resource};

/// Adds etcd to the recipe of main nodes.
pub(super) fn add<'a>(recipe: &mut Recipe<'a>, common: &'a Common<'_>) {
    let (server, peer) = (Pair::kubernetes("etcd/server"), Pair::kubernetes("etcd/peer"));
    for pair in [&server, &peer] {
        recipe.add_certificate(pair, Authority::Etcd, |node| {
            Subject::client_and_server(node.name.as_str(), pki::local_names(node))
        });
    }
    recipe.add_certificate(&pki::etcd_client(), Authority::Etcd, |_| Subject::client("kube-etcd-healthcheck-client"));

    let inputs = inputs(common, &server, &peer);
    let member = recipe
        .add_per_node(key::ETCD_MEMBER, |node| Resource::EtcdMember(EtcdMember { peer_url: node.node.peer_url() }));
    for input in &inputs {
        recipe.needs_path(&member, &input.path);
    }
    let unit = service(common, &server, &peer, inputs).add(recipe);
    recipe.needs(&unit, &member);
    // The step that creates the member also starts the unit, and uses etcdctl.
    recipe.needs_path(&member, &paths::unit_file(UNIT));
    recipe.needs(&member, &key::file(paths::STAMP));
    recipe.needs(&member, &key::artifact("etcdctl"));
    recipe.needs(&member, &key::file(tools::ETCDCTL));
    recipe.needs_path(&member, &pki::etcd_client().certificate);
}

fn inputs(common: &Common<'_>, server: &Pair, peer: &Pair) -> Vec<Input> {
    vec![
        restart(common.programs.path("etcd")),
        restart(paths::NODE_ENV),
        // etcd reads the certificate authority only when it starts. It reads certificates and keys at each TLS
        // handshake.
        restart(common.trusted(Authority::Etcd)),
        reread(server.certificate.clone()),
        reread(server.key.clone()),
        reread(peer.certificate.clone()),
        reread(peer.key.clone()),
    ]
}

fn service<'c>(common: &'c Common<'_>, server: &Pair, peer: &Pair, inputs: Vec<Input>) -> Service<'c> {
    let data = &common.settings.directories.etcd;
    let mut options = vec![
        format!("EnvironmentFile={}", paths::NODE_ENV),
        "Environment=ETCD_INITIAL_CLUSTER_STATE=existing".to_owned(),
        // Variables in this file take precedence over the line above.
        format!("EnvironmentFile=-{}", paths::ETCD_PERMIT),
        format!("ExecStartPost=-/bin/touch {}", paths::ETCD_BORN),
        // If the permission remained, a member that lost its data could start as a new member.
        format!("ExecStartPost=-/bin/rm -f {}", paths::ETCD_PERMIT),
        "LimitNOFILE=65536".to_owned(),
    ];
    options.extend(common.oom_score_line(-999));
    Service {
        name: UNIT,
        about: "etcd, the cluster's memory",
        documentation: "https://etcd.io/docs/v3.5/op-guide/configuration/",
        after: "fmp-host.service",
        mounts: data,
        conditions: vec![
            format!("ConditionPathExists=|{data}/member"),
            format!("ConditionPathExists=|{}", paths::ETCD_PERMIT),
        ],
        kind: ServiceKind::Notify,
        restart_delay: RESTART_DELAY,
        options,
        command: command(common, server, peer),
        inputs,
        ready: Ready::EtcdHealthy,
    }
}

fn command(common: &Common<'_>, server: &Pair, peer: &Pair) -> Vec<String> {
    let trust = common.trusted(Authority::Etcd);
    let settings = common.settings;
    let (corruption_check, experimental) = if minor::has_stable_etcd_flags(common.lock) {
        ("--feature-gates=InitialCorruptCheck=true", "")
    } else {
        ("--experimental-initial-corrupt-check=true", "experimental-")
    };
    vec![
        common.programs.path("etcd").to_owned(),
        "--name=${NODE_NAME}".to_owned(),
        format!("--data-dir={}", settings.directories.etcd),
        "--listen-client-urls=https://${NODE_IP}:2379,https://127.0.0.1:2379".to_owned(),
        "--advertise-client-urls=https://${NODE_IP}:2379".to_owned(),
        "--listen-peer-urls=https://${NODE_IP}:2380".to_owned(),
        "--initial-advertise-peer-urls=https://${NODE_IP}:2380".to_owned(),
        format!("--listen-metrics-urls=http://{}", paths::ETCD_METRICS),
        format!("--cert-file={}", server.certificate),
        format!("--key-file={}", server.key),
        format!("--trusted-ca-file={trust}"),
        "--client-cert-auth=true".to_owned(),
        format!("--peer-cert-file={}", peer.certificate),
        format!("--peer-key-file={}", peer.key),
        format!("--peer-trusted-ca-file={trust}"),
        "--peer-client-cert-auth=true".to_owned(),
        format!("--cipher-suites={}", CIPHERS.join(",")),
        format!("--quota-backend-bytes={}", settings.etcd_quota_bytes),
        // The API server compacts etcd every five minutes. This setting applies while no API server runs.
        "--auto-compaction-mode=periodic".to_owned(),
        "--auto-compaction-retention=8h".to_owned(),
        // This number is the same as with kubeadm. A member that was down for a while then catches up from the log
        // instead of a snapshot.
        "--snapshot-count=10000".to_owned(),
        corruption_check.to_owned(),
        // This interval is the same as with kubeadm. By these messages the watch cache of the API server learns that it
        // is up to date.
        format!("--{experimental}watch-progress-notify-interval=5s"),
    ]
}
