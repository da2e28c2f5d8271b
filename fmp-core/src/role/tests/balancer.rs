//! Tests how the load balancer on each node distinguishes an API server that is down from one that is slow. Version 3 of the
//! settings has this configuration.

use super::{
    super::{lower, testing::*},
    entrance::{BALANCER, cluster_with_api_address},
};
use crate::spec::{SettingsVersion, Spec};

/// The configuration of a node that has a virtual IP address, and of one that has none.
fn configs() -> [String; 2] {
    let spec = Spec { settings: SettingsVersion::V3, ..cluster_with_api_address() };
    let desired = lower(&spec, &bundle("1.29.15"), &empty_observation(&spec)).unwrap().desired;
    ["main-1", "work-1"].map(|node| text(&desired, node, BALANCER))
}

/// One part of a configuration, such as `backend living`.
fn section<'t>(config: &'t str, name: &str) -> &'t str {
    config
        .split("\n\n")
        .find(|part| part.contains(&format!("{name}\n")))
        .unwrap_or_else(|| panic!("no {name}: {config}"))
}

/// The number after `words`. Times are in milliseconds.
fn number(section: &str, words: &str) -> u64 {
    let (_, rest) = section.split_once(&format!(" {words} ")).unwrap_or_else(|| panic!("no {words}: {section}"));
    let value = rest.split_whitespace().next().unwrap();
    let digits = value.trim_end_matches(|letter: char| letter.is_ascii_alphabetic());
    let unit = if value.ends_with("ms") || digits == value { 1 } else { 1000 };
    digits.parse::<u64>().unwrap() * unit
}

/// The longest time in which the checks of a backend notice a failure, if each of them takes `each_ms`.
fn noticed_after_ms(backend: &str, each_ms: u64) -> u64 {
    let fall = number(backend, "fall");
    number(backend, "inter") + fall * each_ms + (fall - 1) * number(backend, "fastinter")
}

#[test]
fn a_stopped_api_server_is_soon_out_of_use_and_a_dead_one_sooner() {
    for (config, dead_ms) in configs().iter().zip([2_000, 5_000]) {
        let (living, mains) = (section(config, "backend living"), section(config, "backend mains"));
        let accept = number(section(config, "defaults"), "timeout connect");
        let used = noticed_after_ms(mains, 0);
        assert!(noticed_after_ms(living, accept) + used <= dead_ms, "{config}");
        assert!(noticed_after_ms(living, number(living, "timeout check")) + used <= 13_000, "{config}");
    }
}

/// A check has the same time limit for its TLS handshake as for its connection.
#[test]
fn only_a_patient_check_uses_tls() {
    for config in configs() {
        let ready = section(&config, "backend ready");
        assert_eq!(config.matches(" check-ssl ").count(), ready.matches(" check-ssl ").count(), "{config}");
        let handshake = number(ready, "timeout connect").min(number(ready, "inter"));
        assert!(handshake >= 5_000, "{handshake} ms");
        // An API server that shuts down keeps its port open for 10 s.
        assert!(noticed_after_ms(ready, 100) + noticed_after_ms(section(&config, "backend mains"), 0) < 10_000);
    }
}

#[test]
fn each_api_server_is_used_while_it_lives_and_is_ready() {
    for config in configs() {
        let usable = section(&config, "frontend usable");
        for main in ["main-1", "main-2", "main-3"] {
            assert_eq!(config.matches(&format!("    server {main} 198.18.0.")).count(), 3, "{config}");
            for backend in ["living", "ready"] {
                assert!(usable.contains(&format!("!{{ srv_is_up({backend}/{main}) }}")), "{usable}");
            }
        }
        assert!(usable.contains("acl most_live nbsrv(living) ge 2\n"), "{usable}");
    }
    let [main, work] = configs();
    assert!(main.contains("frontend entrance\n    bind :8443\n") && !work.contains("entrance"), "{main}");
}
