//! The fields of the kubelets' configuration, and which of them only FMP sets.
//!
//! Names and types come from [`config/v1beta1/types.go`](https://github.com/kubernetes/kubelet/blob/v0.37.3/config/v1beta1/types.go)
//! of all supported minor versions.

use std::ops::RangeInclusive;

/// The type of a field's value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Switch,
    Number,
    Text,
    /// A time, such as `90s`.
    Duration,
    List,
    Table,
    /// Amounts of resources, such as `{ cpu = "500m" }`.
    Reserved,
    /// Thresholds of eviction signals, such as `{ "memory.available" = "5%" }`.
    Thresholds,
}

/// The fields that the user can decide.
pub(super) const FIELDS: &[(Kind, &[&str])] = &[
    (
        Kind::Switch,
        &[
            "cpuCFSQuota",
            "enableContentionProfiling",
            "enableControllerAttachDetach",
            "enableDebugFlagsHandler",
            "enableDebuggingHandlers",
            "enableProfilingHandler",
            "enableSystemLogHandler",
            "enableSystemLogQuery",
            "failCgroupV1",
            "kernelMemcgNotification",
            "makeIPTablesUtilChains",
            "protectKernelDefaults",
            "seccompDefault",
            "serializeImagePulls",
            "singleProcessOOMKill",
        ],
    ),
    (
        Kind::Number,
        &[
            "containerLogMaxFiles",
            "containerLogMaxWorkers",
            "eventBurst",
            "eventRecordQPS",
            "evictionMaxPodGracePeriod",
            "imageGCHighThresholdPercent",
            "imageGCLowThresholdPercent",
            "iptablesDropBit",
            "iptablesMasqueradeBit",
            "kubeAPIBurst",
            "kubeAPIQPS",
            "maxOpenFiles",
            "maxParallelImagePulls",
            "maxPods",
            "nodeLeaseDurationSeconds",
            "nodeStatusMaxImages",
            "oomScoreAdj",
            "podPidsLimit",
            "podsPerCore",
            "registryBurst",
            "registryPullQPS",
        ],
    ),
    (
        Kind::Text,
        &[
            "configMapAndSecretChangeDetectionStrategy",
            "containerLogMaxSize",
            "contentType",
            "hairpinMode",
            "imagePullCredentialsVerificationPolicy",
            "providerID",
            "showHiddenMetricsForVersion",
            "topologyManagerPolicy",
            "topologyManagerScope",
            "volumePluginDir",
        ],
    ),
    (
        Kind::Duration,
        &[
            "containerLogMonitorInterval",
            "cpuCFSQuotaPeriod",
            "evictionPressureTransitionPeriod",
            "fileCheckFrequency",
            "httpCheckFrequency",
            "imageMaximumGCAge",
            "imageMinimumGCAge",
            "nodeStatusReportFrequency",
            "nodeStatusUpdateFrequency",
            "runtimeRequestTimeout",
            "streamingConnectionIdleTimeout",
            "syncFrequency",
            "volumeStatsAggPeriod",
        ],
    ),
    (Kind::List, &["allowedUnsafeSysctls", "preloadedImagesVerificationAllowlist"]),
    (
        Kind::Table,
        &[
            "crashLoopBackOff",
            "defaultPodSysctls",
            "evictionSoftGracePeriod",
            "featureGates",
            "logging",
            "memorySwap",
            "qosReserved",
            "topologyManagerPolicyOptions",
            "tracing",
            "userNamespaces",
        ],
    ),
    (Kind::Reserved, &["kubeReserved", "systemReserved"]),
    (Kind::Thresholds, &["evictionHard", "evictionMinimumReclaim", "evictionSoft"]),
];

/// The fields that older versions of Kubernetes don't have, each with the first minor version that has it.
pub(super) const NEW_FIELDS: &[(&str, u16)] = &[
    ("topologyManagerPolicyOptions", 26),
    ("enableSystemLogQuery", 27),
    ("maxParallelImagePulls", 27),
    ("imageMaximumGCAge", 29),
    ("containerLogMaxWorkers", 30),
    ("containerLogMonitorInterval", 30),
    ("failCgroupV1", 31),
    ("crashLoopBackOff", 32),
    ("singleProcessOOMKill", 32),
    ("imagePullCredentialsVerificationPolicy", 33),
    ("preloadedImagesVerificationAllowlist", 33),
    ("userNamespaces", 33),
    ("defaultPodSysctls", 37),
];

/// The limits of numbers that the table `[kubelet]` does not describe. Numbers that are in neither list are 0 or more. A kubelet does
/// not start with another number (`ValidateKubeletConfiguration` in its
/// [source](https://github.com/kubernetes/kubernetes/blob/v1.29.15/pkg/kubelet/apis/config/validation/validation.go)).
pub(super) const LIMITS: &[(&str, RangeInclusive<i64>)] = &[
    ("containerLogMaxFiles", 2..=LARGEST),
    ("containerLogMaxWorkers", 1..=LARGEST),
    ("evictionMaxPodGracePeriod", -1..=LARGEST),
    ("iptablesDropBit", 0..=31),
    ("iptablesMasqueradeBit", 0..=31),
    ("maxParallelImagePulls", 1..=LARGEST),
    ("nodeLeaseDurationSeconds", 1..=LARGEST),
    ("nodeStatusMaxImages", -1..=LARGEST),
    ("oomScoreAdj", -1000..=1000),
    ("podPidsLimit", -1..=LARGEST),
];

/// The largest number that fits all fields.
pub(super) const LARGEST: i64 = 2_147_483_647;

/// The allowed values of some string fields. A kubelet does not start with another value.
pub(super) const WORDS: &[(&str, &[&str])] = &[
    ("configMapAndSecretChangeDetectionStrategy", &["Get", "Cache", "Watch"]),
    ("hairpinMode", &["promiscuous-bridge", "hairpin-veth", "none"]),
    (
        "imagePullCredentialsVerificationPolicy",
        &["NeverVerify", "NeverVerifyPreloadedImages", "NeverVerifyAllowlistedImages", "AlwaysVerify"],
    ),
    ("topologyManagerPolicy", &["none", "best-effort", "restricted", "single-numa-node"]),
    ("topologyManagerScope", &["container", "pod"]),
];

/// Fields with which a kubelet starts only if a feature gate is on.
pub(super) const FIELDS_OF_FEATURES: &[(&str, &str)] = &[
    ("cpuCFSQuotaPeriod", "CustomCPUCFSQuotaPeriod"),
    ("crashLoopBackOff", "KubeletCrashLoopBackOffMax"),
    ("defaultPodSysctls", "DefaultPodSysctls"),
    ("enableSystemLogQuery", "NodeLogQuery"),
    ("imageMaximumGCAge", "ImageMaximumGCAge"),
    ("imagePullCredentialsVerificationPolicy", "KubeletEnsureSecretPulledImages"),
    ("memorySwap", "NodeSwap"),
    ("preloadedImagesVerificationAllowlist", "KubeletEnsureSecretPulledImages"),
];

/// The fields that only FMP sets, in groups. Each group has advice for the user.
pub(super) const OWNED: &[(&[&str], &str)] = &[
    (&["registerWithTaints"], "remove it, and write `taints` under the node's group"),
    (&["clusterDomain"], "remove it, and write `domain` under [network]"),
    (&["podCIDR"], "remove it: each node gets a part of `network.pods`"),
    (
        &[
            "cgroupDriver",
            "failSwapOn",
            "localStorageCapacityIsolation",
            "shutdownGracePeriod",
            "shutdownGracePeriodCriticalPods",
        ],
        "remove it, and set it in a profile of your own: other programs on the host have to fit it",
    ),
    (&["shutdownGracePeriodByPodPriority"], "remove it: it excludes the grace periods that the profile sets"),
    (
        &["cpuManagerPolicy", "cpuManagerPolicyOptions", "cpuManagerReconcilePeriod", "memoryManagerPolicy"],
        "remove it: a kubelet with another policy starts only on an empty node, after its state file was deleted, and \
         FMP does not do that yet",
    ),
    (
        &["reservedMemory", "reservedSystemCPUs"],
        "remove it: it needs a policy for processors or memory, which FMP does not set",
    ),
    (
        &["memoryReservationPolicy", "memoryThrottlingFactor"],
        "remove it: only the unfinished feature MemoryQoS reads it",
    ),
    (&["mergeDefaultEvictionSettings"], "remove it, and write every signal under `evictionHard`"),
    (
        &[
            "cgroupRoot",
            "cgroupsPerQOS",
            "enforceNodeAllocatable",
            "kubeReservedCgroup",
            "kubeletCgroups",
            "systemCgroups",
            "systemReservedCgroup",
        ],
        "remove it: pods and services run in the cgroups that systemd and the kubelet make for them",
    ),
    (&["runOnce", "staticPodPath", "staticPodURL", "staticPodURLHeader"], "remove it: pods come from the API only"),
    (
        &[
            "address",
            "authentication",
            "authorization",
            "clusterDNS",
            "containerRuntimeEndpoint",
            "enableServer",
            "healthzBindAddress",
            "healthzPort",
            "imageServiceEndpoint",
            "podLogsDir",
            "port",
            "readOnlyPort",
            "registerNode",
            "resolvConf",
            "rotateCertificates",
            "serverTLSBootstrap",
            "tlsCertFile",
            "tlsCipherSuites",
            "tlsCurvePreferences",
            "tlsMinVersion",
            "tlsPrivateKeyFile",
        ],
        "remove it: the rest of the cluster relies on FMP's value",
    ),
];
