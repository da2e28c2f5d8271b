//! Tests of the user's settings for API servers.

use super::super::testing::*;
use crate::{
    graph::Desired,
    profile::Profiles,
    role::{lower, paths::unit_file},
    spec,
};

const CERTIFICATE: &str = "-----BEGIN CERTIFICATE-----\nMIIB\n-----END CERTIFICATE-----\n";

fn desired(settings: u8, more: &str) -> Desired {
    let text = format!(
        "[cluster]\nname = 'lab'\nprofile = 'local'\nkubernetes = '1.29.15'\nsettings = {settings}\n\
         [environment]\nkind = 'ssh'\n[nodes.main-1]\nrole = 'main'\naddress = '198.18.0.11'\n\
         [nodes.work-1]\nrole = 'work'\naddress = '198.18.0.21'\n{more}"
    );
    let spec = spec::parse("cluster.toml", &text, &Profiles::shipped()).unwrap_or_else(|found| panic!("{found:?}"));
    lower(&spec, &bundle("1.29.15"), &empty_observation(&spec)).unwrap().desired
}

fn unit_text(desired: &Desired) -> String {
    text(desired, "main-1", &unit_file("kube-apiserver.service"))
}

fn has_input(desired: &Desired, path: &str) -> bool {
    unit(desired, "main-1", "kube-apiserver.service").inputs.iter().any(|input| &*input.path == path)
}

#[test]
fn people_can_log_in_with_tokens_of_an_issuer() {
    let desired = desired(
        1,
        &format!(
            "[apiserver.oidc]\nissuer = 'https://login.example.org'\nclient-id = 'fmp'\nusername-prefix = 'a b:'\n\
             required-claims = ['a=b', 'c=d']\nauthority = '''{CERTIFICATE}'''\n"
        ),
    );
    let unit = unit_text(&desired);
    for flag in [
        "\"--oidc-issuer-url=https://login.example.org\"",
        "\"--oidc-client-id=fmp\"",
        "\"--oidc-username-prefix=a b:\"",
        "\"--oidc-required-claim=a=b\"",
        "\"--oidc-required-claim=c=d\"",
        "--oidc-ca-file=/etc/kubernetes/oidc-authority.crt",
    ] {
        assert!(unit.contains(flag), "{flag}: {unit}");
    }
    assert_eq!(text(&desired, "main-1", "/etc/kubernetes/oidc-authority.crt"), CERTIFICATE);
    assert!(has_input(&desired, "/etc/kubernetes/oidc-authority.crt"), "a new authority restarts the API server");
}

#[test]
fn the_text_of_a_flag_has_no_meaning_for_systemd() {
    let desired = desired(1, "[apiserver.flags]\ncors-allowed-origins = '^https://a\\.b%c\"$'\nv = 3\n");
    let unit = unit_text(&desired);
    assert!(unit.contains(r#""--cors-allowed-origins=^https://a\\.b%%c\"$$""#), "{unit}");
    assert!(unit.contains("\"--v=3\""), "{unit}");
}

#[test]
fn an_audit_policy_replaces_that_of_fmp() {
    let policy = "apiVersion: audit.k8s.io/v1\nkind: Policy\nrules:\n  - level: None\n";
    let desired = desired(2, &format!("[apiserver]\naudit-policy = '''\n{policy}'''\n"));
    assert_eq!(text(&desired, "main-1", "/etc/kubernetes/audit-policy.yaml"), policy);
}

#[test]
fn plug_ins_keep_the_configuration_that_the_user_does_not_replace() {
    const CONFIG: &str = "/etc/kubernetes/admission.yaml";
    let more = "[apiserver.admission]\nenable = ['PodNodeSelector']\ndisable = ['DefaultStorageClass']\n\
                [apiserver.admission.configuration.PodSecurity]\n\
                apiVersion = 'pod-security.admission.config.k8s.io/v1'\nkind = 'PodSecurityConfiguration'\n";
    let (first, second) = (desired(1, more), desired(2, more));
    let own = "  - name: PodSecurity\n    configuration: {\"apiVersion\":\"pod-security.admission.config.k8s.io/v1\",\
               \"kind\":\"PodSecurityConfiguration\"}\n";
    for (desired, has_limit) in [(&first, false), (&second, true)] {
        let config = text(desired, "main-1", CONFIG);
        assert!(config.starts_with("apiVersion: apiserver.config.k8s.io/v1\n") && config.ends_with(own), "{config}");
        assert_eq!(config.matches("PodSecurityConfiguration").count(), 1, "{config}");
        assert_eq!(config.contains("  - name: EventRateLimit\n    configuration:\n"), has_limit, "{config}");
        assert!(has_input(desired, CONFIG));
        let unit = unit_text(desired);
        assert!(unit.contains(",PodNodeSelector ") && unit.contains("=DefaultStorageClass "), "{unit}");
        assert!(unit.contains("--admission-control-config-file=/etc/kubernetes/admission.yaml"), "{unit}");
    }
}
