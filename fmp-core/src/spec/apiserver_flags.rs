//! The flags and admission plug-ins of API servers, and which of them only FMP sets.
//!
//! The names are those that `kube-apiserver --help` of Kubernetes 1.29.15 prints, and that of 1.37.3. The source code of the
//! other minor versions shows when a name was added or removed.

use toml::Spanned;

use super::{
    decode::Read,
    problem::{Code, Problem},
    suggest::{self, closest},
};

/// The type of a flag's value. API servers refuse to start with a value of another type.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    /// A time, such as `90s`.
    Duration,
    Number,
    Switch,
    Text,
}

/// The flags that users can set.
const FLAGS: &[(Kind, &str)] = &[
    (
        Kind::Duration,
        "audit-log-batch-max-wait audit-webhook-batch-max-wait audit-webhook-initial-backoff \
         authentication-token-webhook-cache-ttl etcd-compaction-interval etcd-count-metric-poll-period \
         etcd-db-metric-poll-interval etcd-healthcheck-timeout etcd-readycheck-timeout event-ttl kubelet-timeout \
         livez-grace-period log-flush-frequency request-timeout service-account-max-token-expiration \
         shutdown-watch-termination-grace-period storage-initialization-timeout coordinated-leadership-lease-duration \
         coordinated-leadership-renew-deadline coordinated-leadership-retry-period",
    ),
    (
        Kind::Number,
        "audit-log-batch-buffer-size audit-log-batch-max-size audit-log-batch-throttle-burst \
         audit-log-truncate-max-batch-size audit-log-truncate-max-event-size audit-webhook-batch-buffer-size \
         audit-webhook-batch-max-size audit-webhook-batch-throttle-burst audit-webhook-truncate-max-batch-size \
         audit-webhook-truncate-max-event-size default-not-ready-toleration-seconds \
         default-unreachable-toleration-seconds delete-collection-workers http2-max-streams-per-connection \
         kubernetes-service-node-port lease-reuse-duration-seconds max-connection-bytes-per-sec \
         max-mutating-requests-inflight max-requests-inflight min-request-timeout v",
    ),
    (
        Kind::Switch,
        "aggregator-reject-forwarding-redirect audit-log-batch-throttle-enable audit-log-compress \
         audit-log-truncate-enabled audit-webhook-batch-throttle-enable audit-webhook-truncate-enabled \
         contention-profiling enable-aggregator-routing enable-garbage-collector enable-priority-and-fairness \
         log-json-split-stream service-account-extend-token-expiration service-account-lookup watch-cache \
         log-text-split-stream",
    ),
    (
        Kind::Text,
        "allow-metric-labels allow-metric-labels-manifest audit-log-batch-throttle-qps audit-log-format \
         audit-log-mode audit-log-version audit-webhook-batch-throttle-qps audit-webhook-config-file \
         audit-webhook-mode audit-webhook-version authentication-token-webhook-config-file \
         authentication-token-webhook-version cloud-provider-gce-l7lb-src-cidrs cors-allowed-origins \
         debug-socket-path disabled-metrics egress-selector-config-file external-hostname feature-gates \
         log-json-info-buffer-size logging-format peer-advertise-ip peer-advertise-port peer-ca-file runtime-config \
         service-account-jwks-uri service-node-port-range show-hidden-metrics-for-version storage-media-type \
         strict-transport-security-directives tracing-config-file vmodule watch-cache-sizes \
         log-text-info-buffer-size",
    ),
];

/// The flags that only FMP sets, in groups. Each group has advice for the user.
const OWNED: &[(&str, &str)] = &[
    (
        "oidc-ca-file oidc-client-id oidc-groups-claim oidc-groups-prefix oidc-issuer-url oidc-required-claim \
         oidc-username-claim oidc-username-prefix",
        "use the keys under [apiserver.oidc]",
    ),
    (
        "admission-control admission-control-config-file disable-admission-plugins enable-admission-plugins",
        "use the keys under [apiserver.admission]",
    ),
    ("audit-policy-file", "write `audit-policy` under [apiserver]"),
    (
        "audit-log-maxage audit-log-maxbackup audit-log-maxsize",
        "set `audit-max-age-days`, `audit-max-backups` and `audit-max-size-mb` in a profile of your own",
    ),
    ("service-cluster-ip-range", "write `services` under [network]"),
    ("api-audiences service-account-issuer", "remove it: it follows from `domain` under [network]"),
    (
        "advertise-address bind-address permit-address-sharing permit-port-sharing secure-port",
        "remove it: load balancers and kubelets look for the API server at this place",
    ),
    (
        "authentication-config oidc-signing-algs token-auth-file",
        "remove it: besides certificates and tokens of the cluster, FMP supports [apiserver.oidc]",
    ),
    (
        "authorization-config authorization-mode authorization-policy-file authorization-webhook-cache-authorized-ttl \
         authorization-webhook-cache-unauthorized-ttl authorization-webhook-config-file authorization-webhook-version",
        "remove it: rights come from RBAC, and those of kubelets from the node authorizer",
    ),
    (
        "emulated-version emulation-forward-compatible min-compatibility-version \
         runtime-config-emulation-forward-compatible",
        "remove it: FMP plans upgrades by the version in `kubernetes` under [cluster]",
    ),
    (
        "allow-privileged anonymous-auth cert-dir client-ca-file enable-bootstrap-token-auth encryption-provider-config \
         encryption-provider-config-automatic-reload endpoint-reconciler-type etcd-cafile etcd-certfile etcd-keyfile \
         etcd-prefix etcd-servers etcd-servers-overrides goaway-chance audit-log-path kubelet-certificate-authority \
         kubelet-client-certificate kubelet-client-key kubelet-preferred-address-types profiling proxy-client-cert-file \
         proxy-client-key-file requestheader-allowed-names requestheader-client-ca-file \
         requestheader-extra-headers-prefix requestheader-group-headers requestheader-username-headers \
         service-account-key-file service-account-signing-key-file shutdown-delay-duration shutdown-send-retry-after \
         storage-backend tls-cert-file tls-cipher-suites tls-min-version tls-private-key-file tls-sni-cert-key \
         disable-http2-serving requestheader-uid-headers service-account-signing-endpoint tls-curve-preferences",
        "remove it: the rest of the cluster relies on FMP's value",
    ),
];

/// The admission plug-ins. `AlwaysAdmit` and `AlwaysDeny` are left out, since no cluster works with them. So is
/// `SecurityContextDeny`: API servers of Kubernetes 1.27 and later refuse to start with it.
pub(super) const PLUGINS: &[&str] = &[
    "AlwaysPullImages",
    "CertificateApproval",
    "CertificateSigning",
    "CertificateSubjectRestriction",
    "ClusterTrustBundleAttest",
    "DefaultIngressClass",
    "DefaultStorageClass",
    "DefaultTolerationSeconds",
    "DenyServiceExternalIPs",
    "EventRateLimit",
    "ExtendedResourceToleration",
    "ImagePolicyWebhook",
    "JobValidation",
    "LimitPodHardAntiAffinityTopology",
    "LimitRanger",
    "MutatingAdmissionPolicy",
    "MutatingAdmissionWebhook",
    "NamespaceAutoProvision",
    "NamespaceExists",
    "NamespaceLifecycle",
    "NodeDeclaredFeatureValidator",
    "NodeRestriction",
    "OwnerReferencesPermissionEnforcement",
    "PersistentVolumeClaimResize",
    "PersistentVolumeLabel",
    "PodGroupProtection",
    "PodGroupWorkloadExists",
    "PodNodeSelector",
    "PodResizeValidator",
    "PodSecurity",
    "PodTolerationRestriction",
    "PodTopologyLabels",
    "Priority",
    "ResourceQuota",
    "RuntimeClass",
    "ServiceAccount",
    "StorageObjectInUseProtection",
    "TaintNodesByCondition",
    "ValidatingAdmissionPolicy",
    "ValidatingAdmissionWebhook",
];

/// The plug-ins that have to stay on.
pub(super) const OWNED_PLUGINS: &[&str] = &[
    "EventRateLimit",
    "NamespaceLifecycle",
    "NodeRestriction",
    "OwnerReferencesPermissionEnforcement",
    "Priority",
    "ServiceAccount",
    "TaintNodesByCondition",
];

/// The plug-ins that API servers load only with a configuration.
pub(super) const PLUGINS_WITH_SETTINGS: &[&str] = &["EventRateLimit", "ImagePolicyWebhook"];

/// The plug-ins whose configuration has no `apiVersion` and `kind`.
pub(super) const UNVERSIONED_SETTINGS: &[&str] = &["ImagePolicyWebhook", "PodNodeSelector"];

/// Flags and plug-ins that Kubernetes 1.25 does not have, each with the first minor version that has it.
const NEW: &[(&str, u16)] = &[
    ("ValidatingAdmissionPolicy", 26),
    ("ClusterTrustBundleAttest", 27),
    ("debug-socket-path", 27),
    ("shutdown-watch-termination-grace-period", 27),
    ("peer-advertise-ip", 28),
    ("peer-advertise-port", 28),
    ("peer-ca-file", 28),
    ("allow-metric-labels-manifest", 29),
    ("log-text-info-buffer-size", 30),
    ("log-text-split-stream", 30),
    ("storage-initialization-timeout", 31),
    ("MutatingAdmissionPolicy", 32),
    ("PodTopologyLabels", 33),
    ("coordinated-leadership-lease-duration", 34),
    ("coordinated-leadership-renew-deadline", 34),
    ("coordinated-leadership-retry-period", 34),
    ("NodeDeclaredFeatureValidator", 35),
    ("JobValidation", 36),
    ("PodGroupProtection", 36),
    ("PodGroupWorkloadExists", 36),
    ("PodResizeValidator", 36),
];

/// Flags and plug-ins that are gone, each with the first minor version that does not have it.
const REMOVED: &[(&str, u16)] = &[
    ("PersistentVolumeLabel", 31),
    ("cloud-provider-gce-l7lb-src-cidrs", 31),
    ("JobValidation", 37),
    ("PodGroupWorkloadExists", 37),
];

/// The minor version of Kubernetes that has removed this flag or plug-in. `None` if the newest one still has it.
pub(super) fn removed_in(name: &str) -> Option<u16> {
    REMOVED.iter().find(|(old, _)| *old == name).map(|(_, minor)| *minor)
}

/// The first minor version of Kubernetes whose API servers know this flag or plug-in. `None` if all that FMP supports do.
pub(super) fn first_minor(name: &str) -> Option<u16> {
    NEW.iter().find(|(new, _)| *new == name).map(|(_, first)| *first)
}

/// The type of the value of the flag `name`. Fails if users can't set this flag.
pub(super) fn kind(name: &Spanned<&str>) -> Read<Kind> {
    let flag = *name.get_ref();
    if let Some((kind, _)) = FLAGS.iter().find(|(_, flags)| flags.split(' ').any(|known| known == flag)) {
        return Ok(*kind);
    }
    if let Some((_, way)) = OWNED.iter().find(|(flags, _)| flags.split(' ').any(|owned| owned == flag)) {
        let message = format!("FMP decides the flag `{flag}` of the API servers");
        return Err(Problem::new(Code::BadName, message, name.span(), "not yours to set").help(*way));
    }
    let known = FLAGS.iter().flat_map(|(_, flags)| flags.split(' '));
    let label = suggest::label(closest(flag.trim_start_matches('-'), known));
    let problem = Problem::new(Code::BadName, format!("API servers have no flag `{flag}`"), name.span(), &label);
    Err(problem.help("write the name as `kube-apiserver --help` has it, without `--`"))
}
