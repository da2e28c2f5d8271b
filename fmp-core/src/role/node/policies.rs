//! kube-network-policies, which enforces network policies for the pods of its node.
//!
//! While the program does not run, its rules would drop each new connection of a selected pod. So the unit suspends the rules
//! when the program ends, for whatever reason. `docs/adr/0021-policies-are-open-during-a-restart.md` gives the reasons.

use super::super::{
    common::{Common, HTTP2_HEALTH},
    kubeconfig::Client,
    paths::{
        self, POLICIES_SCRIPT as SCRIPT, key,
        unit::{BALANCER, HOST, POLICIES as UNIT},
    },
    pki::{Pair, Subject},
    recipe::Recipe,
    service::{Ready, Service, ServiceKind, restart},
};
use crate::{
    host_program,
    network_policies::{KERNEL_MODULE, PROGRAM, QUEUE, USER},
    ports::POLICY_METRICS_PORT,
};

const KUBECONFIG: &str = "/etc/kubernetes/network-policies.conf";

/// The time that systemd waits before it restarts the unit. It is shorter than usual, because no policy is enforced meanwhile.
const RESTART_DELAY: &str = "200ms";

/// Adds kube-network-policies and its script to a recipe.
pub(super) fn add(recipe: &mut Recipe<'_>, common: &Common<'_>) {
    let (program, host_program) = (common.programs.path(PROGRAM), common.programs.path(host_program::NAME));
    recipe.add_file(SCRIPT, script(host_program));
    recipe.needs_path(&key::file(SCRIPT), host_program);
    let pair = Pair::kubernetes("network-policies");
    let client = Client { path: KUBECONFIG, user: USER, pair, server: paths::api_endpoint() };
    let mut inputs = vec![restart(program), restart(paths::NODE_ENV)];
    inputs.extend(client.add(recipe, common, |_| Subject::client(USER)));
    let unit = Service {
        name: UNIT,
        about: "kube-network-policies, the enforcement of NetworkPolicies",
        documentation: "https://github.com/kubernetes-sigs/kube-network-policies",
        after: "fmp-host.service fmp-balancer.service",
        mounts: "",
        conditions: Vec::new(),
        kind: ServiceKind::Simple,
        restart_delay: RESTART_DELAY,
        options: options(),
        command: command(program),
        inputs,
        ready: Ready::UnitActive,
    }
    .add(recipe);
    // The script is no input of the unit: a new `fmp-host` changes it, and must not restart the program.
    recipe.needs_path(&unit, SCRIPT);
    recipe.needs(&unit, &key::unit(HOST));
    recipe.needs(&unit, &key::unit(BALANCER));
    // The program restarts if its Node is created again, because etcd may be new then.
    recipe.needs(&unit, key::NODE_OBJECT);
}

fn script(host_program: &str) -> String {
    let values = format!("host_program={host_program}\nmodule={KERNEL_MODULE}\nunit={UNIT}\n");
    include_str!("../data/policies.sh").replacen("set -u\n", &format!("set -u\n{values}"), 1)
}

fn options() -> Vec<String> {
    vec![
        format!("EnvironmentFile={}", paths::NODE_ENV),
        HTTP2_HEALTH.to_owned(),
        format!("ExecStartPost=/bin/sh {SCRIPT} started"),
        format!("ExecStopPost=/bin/sh {SCRIPT} stopped"),
        // After SIGTERM the program deletes its table and then waits for 5 s. It has nothing to save.
        "KillSignal=SIGKILL".to_owned(),
        "SuccessExitStatus=SIGKILL".to_owned(),
        // A pod that uses up the node's memory must not end the enforcement.
        "OOMScoreAdjust=-900".to_owned(),
    ]
}

fn command(program: &str) -> Vec<String> {
    vec![
        format!("/bin/sh {SCRIPT} run {program}"),
        format!("--kubeconfig={KUBECONFIG}"),
        "--hostname-override=${NODE_NAME}".to_owned(),
        format!("--nfqueue-id={QUEUE}"),
        // Otherwise the kernel accepts every packet while the queue is full, and any pod can fill the queue.
        "--fail-open=false".to_owned(),
        format!("--metrics-bind-address=127.0.0.1:{POLICY_METRICS_PORT}"),
        // containerd 1.7 has NRI switched off. Without it the program works in the same way with every version.
        "--disable-nri".to_owned(),
    ]
}
