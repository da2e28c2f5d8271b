//! The configuration of the load balancer from version 3 of the settings on. It distinguishes an API server that is down from one
//! that is slow.
//!
//! HAProxy has one time limit for a connection to a server and for the TLS handshake of a check. If this limit is short, a busy API
//! server counts as down, and its clients move to the next one, which is then busy too. If it is long, clients wait for a machine
//! that is off. So three backends have the same servers:
//!
//! - `living` only sends each API server a TLS hello. It notices quickly that no program accepts connections.
//! - `ready` asks `/readyz` by TLS, with long time limits.
//! - `mains` passes clients on. Its checks go to the frontend `usable`, which combines the other two.

use std::fmt::Write as _;

use super::{MAX_CONNECTIONS, MAX_SESSION_TIME_AFTER_RELOAD, authority};
use crate::{
    role::{common::Common, paths::READY_PORT},
    spec::SharedAddress,
};

/// How quickly a load balancer notices that an API server accepts no connections.
struct Pace {
    /// The time in which an API server must accept a connection. Then a client is connected to another one.
    accept: &'static str,
    /// The checks of the backend `living`.
    checks: &'static str,
}

/// For the programs on the node. A network that fails for two seconds does not end their connections.
const NODE: Pace = Pace { accept: "1s", checks: "inter 1s fastinter 500ms downinter 1s fall 2 rise 1" };

/// For clients that connect to the virtual IP address. They must not wait for a main node that is down.
const ENTRANCE: Pace = Pace { accept: "250ms", checks: "inter 300ms fastinter 300ms downinter 1s fall 2 rise 1" };

/// The time in which an API server must answer a TLS hello (the greeting). A stopped process is taken out of use after two failed
/// checks. The check needs no cryptography, so even a busy API server answers quickly.
const GREETING_LIMIT: &str = "5s";

/// The checks of the backend `ready`. The first interval is also the time limit of a TLS handshake. All checks together end before an
/// API server that shuts down closes its port (`--shutdown-delay-duration`). Each costs it about 5 ms of processor time.
const READY_CHECKS: &str = "inter 5s fastinter 300ms downinter 3s fall 5 rise 1";

pub(super) fn config(common: &Common<'_>, entrance: Option<SharedAddress>) -> String {
    let pace = if entrance.is_some() { ENTRANCE } else { NODE };
    let entrance = entrance.map_or_else(String::new, |shared| {
        format!("\nfrontend entrance\n    bind :{}\n    default_backend mains\n", shared.port)
    });
    // Idle sessions last up to a day, because a watch can be silent for a long time, and HTTP/2 notices broken connections itself.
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
    option redispatch 1
    option clitcpka
    option srvtcpka
    retries 3
    timeout connect {accept}
    timeout client 24h
    timeout server 24h
    timeout client-fin 30s
    timeout server-fin 30s

frontend api
    bind 127.0.0.1:7443
    default_backend mains
{entrance}
# The frontend `usable` answers the checks of these servers.
backend mains
    balance leastconn
    option httpchk GET /readyz
    http-check send-state
    default-server addr 127.0.0.1 port {READY_PORT} inter 500ms fastinter 100ms fall 3 rise 1 on-marked-down shutdown-sessions
",
        accept = pace.accept,
    );
    write_servers(&mut text, common, "check");
    write_usable(&mut text, common);
    _ = write!(
        text,
        "
# Whether an API server accepts connections and answers a greeting.
backend living
    option ssl-hello-chk
    timeout check {GREETING_LIMIT}
    default-server {}
",
        pace.checks
    );
    write_servers(&mut text, common, "check");
    _ = write!(
        text,
        "
# Whether an API server is ready. It may take its time.
backend ready
    option httpchk GET /readyz
    http-check expect status 200
    timeout connect 5s
    timeout check 10s
    default-server {READY_CHECKS}
"
    );
    let trust = authority(common);
    write_servers(&mut text, common, &format!("check check-ssl verify required ca-file {trust} verifyhost kubernetes"));
    text
}

/// Adds the frontend that decides which API servers are in use. While none is ready, all servers that are up in the backend
/// `living` stay in use. They may only be too busy to answer `/readyz`.
///
/// keepalived asks the same frontend, without the name of a server, whether this node may hold the virtual IP address. A node
/// that is cut off from the others reaches no ready API server, and no majority of the servers in `living`.
fn write_usable(text: &mut String, common: &Common<'_>) {
    let majority = common.spec.mains().count() / 2 + 1;
    _ = write!(
        text,
        "
frontend usable
    mode http
    bind 127.0.0.1:{READY_PORT}
    timeout client 5s
    monitor-uri /readyz
    acl of_server hdr_cnt(x-haproxy-server-state) gt 0
    acl some_live nbsrv(living) gt 0
    acl most_live nbsrv(living) ge {majority}
    acl some_ready nbsrv(ready) gt 0
    monitor fail if !of_server !some_ready !most_live
"
    );
    for (name, main) in common.spec.mains() {
        let is_asked = format!("{{ hdr_sub(x-haproxy-server-state) address={}; }}", main.address);
        _ = write!(
            text,
            "    monitor fail if {is_asked} some_live !{{ srv_is_up(living/{name}) }}
    monitor fail if {is_asked} most_live some_ready !{{ srv_is_up(ready/{name}) }}
"
        );
    }
}

fn write_servers(text: &mut String, common: &Common<'_>, options: &str) {
    for (name, main) in common.spec.mains() {
        _ = writeln!(text, "    server {name} {}:6443 {options}", main.address);
    }
}
