//! The admission plug-ins of API servers. They refuse requests that RBAC allows.

use std::fmt::Write as _;

use super::{recipe::Recipe, service::restart};
use crate::{
    resource::Input,
    spec::{Apiserver, SettingsVersion, Spec},
};

/// The configuration of the plug-ins.
const CONFIG: &str = "/etc/kubernetes/admission.yaml";

/// The plug-ins that Kubernetes does not enable by itself.
///
/// - `NodeRestriction`: a node changes only its own Node object and its own pods.
/// - `OwnerReferencesPermissionEnforcement`: a client that adds an owner to an existing object needs the right to delete the
///   object. Otherwise a node can have its own Node object deleted (CVE-2025-5187).
/// - `EventRateLimit`: limits the number of events in a namespace.
const PLUGINS: &str = "NodeRestriction,OwnerReferencesPermissionEnforcement,EventRateLimit";

/// The text before the name of each plug-in in its configuration.
const BEFORE_NAME: &str = "  - name: ";

/// Adds the configuration of the plug-ins to the recipe of main nodes.
pub(super) fn add(recipe: &mut Recipe<'_>, spec: &Spec) {
    if let Some(config) = config(spec) {
        recipe.add_file_for_root(CONFIG, config);
    }
}

/// The file that an API server reads for its plug-ins.
pub(super) fn input(spec: &Spec) -> Option<Input> {
    config(spec).map(|_| restart(CONFIG))
}

/// The flags of an API server for its plug-ins.
pub(super) fn flags(spec: &Spec) -> Vec<String> {
    let own = match spec.settings {
        SettingsVersion::V1 => "NodeRestriction",
        SettingsVersion::V2 | SettingsVersion::V3 => PLUGINS,
    };
    let Apiserver { plugins, disabled_plugins, .. } = &spec.apiserver;
    let more = plugins.iter().map(String::as_str).filter(|name| !own.split(',').any(|own| own == *name));
    let enabled: Vec<&str> = [own].into_iter().chain(more).collect();
    let mut flags = vec![format!("--enable-admission-plugins={}", enabled.join(","))];
    if !disabled_plugins.is_empty() {
        let disabled: Vec<&str> = disabled_plugins.iter().map(String::as_str).collect();
        flags.push(format!("--disable-admission-plugins={}", disabled.join(",")));
    }
    flags.extend(config(spec).map(|_| format!("--admission-control-config-file={CONFIG}")));
    flags
}

/// The configuration of the plug-ins. The user's configuration of a plug-in replaces FMP's configuration of this plug-in. JSON is
/// valid YAML.
fn config(spec: &Spec) -> Option<String> {
    let own = include_str!("data/admission.yaml");
    let users = &spec.apiserver.plugin_settings;
    match spec.settings {
        SettingsVersion::V1 if users.is_empty() => return None,
        SettingsVersion::V2 | SettingsVersion::V3 if users.is_empty() => return Some(own.to_owned()),
        SettingsVersion::V1 | SettingsVersion::V2 | SettingsVersion::V3 => {}
    }
    let plain: Vec<&str> = own.lines().filter(|line| !line.trim_start().starts_with('#')).collect();
    let plain = plain.join("\n") + "\n";
    let mut parts = plain.split(BEFORE_NAME);
    let mut text = parts.next().unwrap_or_default().to_owned();
    let is_kept = |part: &&str| {
        let name = part.lines().next().unwrap_or_default();
        spec.settings >= SettingsVersion::V2 && !users.contains_key(name)
    };
    parts.filter(is_kept).for_each(|part| text.extend([BEFORE_NAME, part]));
    for (name, settings) in users {
        _ = writeln!(text, "{BEFORE_NAME}{name}\n    configuration: {}", settings.line());
    }
    Some(text)
}
