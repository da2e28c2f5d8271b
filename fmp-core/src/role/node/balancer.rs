//! The load balancer that every node runs in front of all API servers. Programs on the node connect to it at a loopback
//! address, so no file names a single main node.
//!
//! HAProxy comes from the operating system. The configuration works with HAProxy 1.8 (Rocky Linux 8.6) and later.

mod patient;

use std::fmt::Write as _;

use super::super::{
    common::Common,
    paths::{BALANCER_AUTHORITY, BALANCER_CONFIG as CONFIG, READY_PORT, unit::BALANCER as UNIT},
    recipe::Recipe,
    service::{self, Ready, Service, ServiceKind, reload},
};
use crate::{
    resource::{Authority, Input},
    spec::{Role, SettingsVersion, SharedAddress},
};

const PROGRAM: &str = "/usr/sbin/haproxy";

/// The largest number of connections at the same time. Each program on the node has only a few.
const MAX_CONNECTIONS: u32 = 4096;

/// The time that systemd waits before it restarts the load balancer. It is short, because all programs on the node and
/// the clients of the entrance wait for the load balancer.
const SHORT_RESTART_DELAY: &str = "200ms";

/// How the load balancer checks the API servers for the programs on the node, with version 2 of the settings. Each check is a new TLS connection and costs an API
/// server about 5 ms of processor time, on each of the cluster's nodes. So a check is rare until a connection fails. It still notices
/// an API server that shuts down before that one closes its port (`--shutdown-delay-duration`).
const CHECKS: &str = "inter 5s fastinter 1s downinter 3s fall 2 rise 1 observe layer4 error-limit 1";
/// The checks for the programs on the node, with the settings of the first release.
const CHECKS_1: &str = "inter 2s downinter 2s fall 2 rise 2";

/// How the load balancer checks the API servers for clients that connect to the virtual IP address. A connection must not wait for a
/// main node that is down. The node that holds the address must notice within six seconds that no API server is ready, and within two
/// as soon as a client can't connect to one.
const ENTRANCE_CHECKS: &str = "inter 2s fastinter 300ms downinter 2s fall 2 rise 2 observe layer4 error-limit 1";
/// The checks for clients of the virtual IP address, with the settings of the first release.
const ENTRANCE_CHECKS_1: &str = "inter 600ms fastinter 300ms downinter 1s fall 2 rise 2";

/// The time for which connections survive a reload. The old process serves them, but no longer checks the API servers.
const MAX_SESSION_TIME_AFTER_RELOAD: &str = "5m";

/// Adds the load balancer to the recipe of `role`.
pub(super) fn add(recipe: &mut Recipe<'_>, common: &Common<'_>, role: Role) {
    let entrance = match role {
        Role::Main => common.spec.api_entrance.shared(),
        Role::Work | Role::Images => None,
    };
    recipe.add_file(CONFIG, config(common, entrance));
    let inputs: Vec<Input> = [CONFIG, common.trusted(Authority::Cluster)].map(reload).into();
    let record_command = service::stamp_command(UNIT, &inputs);
    let copy_command = match common.spec.settings {
        SettingsVersion::V1 => None,
        SettingsVersion::V2 | SettingsVersion::V3 => {
            Some(format!("/bin/cp {} {}", common.trusted(Authority::Cluster), authority(common)))
        }
    };
    let reload_copy = copy_command.iter().map(|copy| format!("ExecReload={copy}"));
    Service {
        name: UNIT,
        about: "The node's way to all API servers",
        documentation: "man:haproxy(1)",
        after: "fmp-host.service",
        mounts: "",
        conditions: Vec::new(),
        kind: ServiceKind::Notify,
        restart_delay: SHORT_RESTART_DELAY,
        options: reload_copy
            .chain([
                format!("ExecReload={PROGRAM} -c -q -f {CONFIG}"),
                "ExecReload=/bin/kill -USR2 $MAINPID".to_owned(),
                format!("ExecReload=-{record_command}"),
                // systemd signals only the master process, which passes the signal on to its workers. The workers then end
                // their sessions.
                "KillMode=mixed".to_owned(),
                "SuccessExitStatus=143".to_owned(),
            ])
            .collect(),
        command: vec![PROGRAM.to_owned(), "-Ws".to_owned(), format!("-f {CONFIG}")],
        inputs,
        ready: Ready::Listening(7443),
    }
    .add_with_start_commands(recipe, copy_command.as_slice());
}

/// The file with the certificate authority that the load balancer reads.
fn authority(common: &Common<'_>) -> &'static str {
    match common.spec.settings {
        SettingsVersion::V1 => common.trusted(Authority::Cluster),
        SettingsVersion::V2 | SettingsVersion::V3 => BALANCER_AUTHORITY,
    }
}

fn config(common: &Common<'_>, entrance: Option<SharedAddress>) -> String {
    let (checks, entrance_checks) = match common.spec.settings {
        SettingsVersion::V1 => (CHECKS_1, ENTRANCE_CHECKS_1),
        SettingsVersion::V2 => (CHECKS, ENTRANCE_CHECKS),
        SettingsVersion::V3 => return patient::config(common, entrance),
    };
    // Idle sessions last up to a day, because a watch can be silent for a long time, and HTTP/2 notices broken
    // connections itself. Sessions to an API server that goes down are closed at once, so that clients connect to
    // another API server.
    let mut text = format!(
        "\
# The node's way to all API servers: clients connect to 127.0.0.1:7443 and speak TLS with the server itself.
global
    log /dev/log local0 notice
    maxconn {MAX_CONNECTIONS}
    hard-stop-after {MAX_SESSION_TIME_AFTER_RELOAD}
    uid 65534
    gid 65534

defaults
    mode tcp
    log global
    option redispatch
    option clitcpka
    option srvtcpka
    retries 3
    timeout connect 4s
    timeout check 3s
    timeout client 24h
    timeout server 24h
    timeout client-fin 30s
    timeout server-fin 30s

frontend api
    bind 127.0.0.1:7443
    default_backend mains

backend mains
    balance leastconn
"
    );
    if entrance.is_some() && common.spec.settings >= SettingsVersion::V2 {
        write_tracked_servers(&mut text, common);
    } else {
        write_checked_servers(&mut text, common, checks);
    }
    if let Some(shared) = entrance {
        write_entrance_proxy(&mut text, shared);
        write_checked_servers(&mut text, common, entrance_checks);
    }
    text
}

/// Adds the part for clients that connect to the virtual IP address of the main nodes, without its servers.
fn write_entrance_proxy(text: &mut String, shared: SharedAddress) {
    let port = shared.port;
    _ = write!(
        text,
        "
frontend entrance
    bind :{port}
    default_backend entrance

# Whether anything is behind the entrance: keepalived asks.
frontend entrance-ready
    mode http
    bind 127.0.0.1:{READY_PORT}
    timeout client 5s
    monitor-uri /readyz
    monitor fail if {{ nbsrv(entrance) lt 1 }}

backend entrance
    balance leastconn
    option redispatch 1
    timeout connect 250ms
    timeout check 1500ms
"
    );
}

/// Adds the API servers, and how they are checked.
fn write_checked_servers(text: &mut String, common: &Common<'_>, checks: &str) {
    let trust = authority(common);
    text.push_str("    option httpchk GET /readyz\n    http-check expect status 200\n");
    _ = writeln!(text, "    default-server {checks} on-marked-down shutdown-sessions");
    for (name, main) in common.spec.mains() {
        let address = main.address;
        _ = writeln!(
            text,
            "    server {name} {address}:6443 check check-ssl verify required ca-file {trust} verifyhost kubernetes"
        );
    }
}

/// Adds the API servers without health checks of their own. Each server tracks the state of the same server in the backend
/// `entrance`.
fn write_tracked_servers(text: &mut String, common: &Common<'_>) {
    text.push_str("    default-server on-marked-down shutdown-sessions\n");
    for (name, main) in common.spec.mains() {
        _ = writeln!(text, "    server {name} {}:6443 track entrance/{name}", main.address);
    }
}
