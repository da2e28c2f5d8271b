//! The controller manager and the scheduler. Both run on each main node. One controller manager and one scheduler are
//! the leaders, and the others wait.
//!
//! Both connect to the API server on their own node, because they must never be newer than the API server that they
//! use.

use super::{
    common::{Common, HTTP2_HEALTH},
    keys::TokenKeys,
    kubeconfig::Client,
    paths::{self, key, unit::APISERVER},
    pki::{Pair, Subject},
    recipe::Recipe,
    service::{RESTART_DELAY, Ready, Service, ServiceKind, reread, restart},
};
use crate::{
    resource::{Authority, Input},
    spec::SettingsVersion,
};

/// The properties in which the controller manager and the scheduler differ.
struct Controller {
    unit: &'static str,
    about: &'static str,
    program: &'static str,
    /// The program's user name in the API. Kubernetes itself binds this user to a role.
    user: &'static str,
    kubeconfig: &'static str,
    /// The name of the program's certificate in kubeadm's directory.
    pair: &'static str,
    port: u16,
}

const CONTROLLER_MANAGER: Controller = Controller {
    unit: "kube-controller-manager.service",
    about: "Kubernetes controller-manager",
    program: "kube-controller-manager",
    user: "system:kube-controller-manager",
    kubeconfig: "/etc/kubernetes/controller-manager.conf",
    pair: "controller-manager",
    port: 10257,
};

const SCHEDULER: Controller = Controller {
    unit: "kube-scheduler.service",
    about: "Kubernetes scheduler",
    program: "kube-scheduler",
    user: "system:kube-scheduler",
    kubeconfig: "/etc/kubernetes/scheduler.conf",
    pair: "scheduler",
    port: 10259,
};

/// Adds the controller manager and the scheduler to the recipe of main nodes.
pub(super) fn add(recipe: &mut Recipe<'_>, common: &Common<'_>) {
    let signing_key = TokenKeys::of(common.spec).signing;
    let mut flags = vec![
        format!("--root-ca-file={}", common.trusted(Authority::Cluster)),
        format!("--service-account-private-key-file={signing_key}"),
        "--use-service-account-credentials=true".to_owned(),
        // FMP itself gives each node its part of the pod range.
        "--allocate-node-cidrs=false".to_owned(),
    ];
    let mut inputs = vec![restart(signing_key)];
    if common.spec.settings >= SettingsVersion::V2 {
        // Without these flags, an approved CertificateSigningRequest never gets its certificate.
        // This file must have exactly one certificate, so it is not the one with all trusted authorities
        // ([`caProvider`](https://github.com/kubernetes/kubernetes/blob/v1.29.15/pkg/controller/certificates/signer/ca_provider.go)).
        let signer = common.spec.authorities(Authority::Cluster).signer;
        flags.push(format!("--cluster-signing-cert-file={}", signer.certificate()));
        flags.push(format!("--cluster-signing-key-file={}", signer.key()));
        let is_read_already = |path: &&str| *path == common.trusted(Authority::Cluster);
        inputs
            .extend([signer.certificate(), signer.key()].into_iter().filter(|path| !is_read_already(path)).map(reread));
        // The controller manager keeps this many terminated pods, and deletes the oldest ones first. With the default of 12500
        // they fill etcd.
        flags.push("--terminated-pod-gc-threshold=1000".to_owned());
    }
    CONTROLLER_MANAGER.add(recipe, common, flags, inputs);
    SCHEDULER.add(recipe, common, Vec::new(), Vec::new());
}

impl Controller {
    /// Adds the program's kubeconfig and its unit. `flags` and `inputs` are added to those that both programs have.
    fn add(&self, recipe: &mut Recipe<'_>, common: &Common<'_>, flags: Vec<String>, mut inputs: Vec<Input>) {
        let program = common.programs.path(self.program);
        let (user, path, pair) = (self.user, self.kubeconfig, Pair::kubernetes(self.pair));
        let client = Client { path, user, pair, server: paths::local_apiserver() };
        inputs.push(restart(program));
        inputs.extend(client.add(recipe, common, move |_| Subject::client(user)));
        inputs.push(reread(common.trusted(Authority::FrontProxy)));

        let mut command = vec![program.to_owned()];
        command.extend(self.flags(common));
        command.extend(flags);
        let mut options = vec![HTTP2_HEALTH.to_owned()];
        options.extend(common.oom_score_line(-998));
        let unit = Service {
            name: self.unit,
            about: self.about,
            documentation: "https://kubernetes.io/docs/concepts/overview/components/",
            after: "fmp-host.service kube-apiserver.service",
            mounts: "",
            conditions: Vec::new(),
            kind: ServiceKind::Simple,
            restart_delay: RESTART_DELAY,
            options,
            command,
            inputs,
            ready: Ready::Listening(self.port),
        }
        .add(recipe);
        recipe.needs(&unit, &key::unit(APISERVER));
    }

    fn flags(&self, common: &Common<'_>) -> Vec<String> {
        let path = self.kubeconfig;
        vec![
            format!("--kubeconfig={path}"),
            format!("--authentication-kubeconfig={path}"),
            format!("--authorization-kubeconfig={path}"),
            format!("--client-ca-file={}", common.trusted(Authority::Cluster)),
            format!("--requestheader-client-ca-file={}", common.trusted(Authority::FrontProxy)),
            "--bind-address=127.0.0.1".to_owned(),
            "--leader-elect=true".to_owned(),
            "--profiling=false".to_owned(),
        ]
    }
}
