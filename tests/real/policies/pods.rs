//! The pods of `fixtures/real/policies/probe.go`, and the commands that the test gives them.

use std::{fs, path::Path, process::Command};

use crate::{
    image,
    lab::{Lab, VMS, fixture},
    workload,
};

/// A running pod with a Service of the same name.
pub(super) struct Pod {
    pub(super) name: String,
    pub(super) app: &'static str,
    pub(super) node: &'static str,
    pub(super) address: String,
    pub(super) service: String,
}

/// Builds the probe and imports its image on the virtual machines.
pub(super) fn import_image(lab: &Lab) {
    let (program, mut go) = (lab.path_of("probe"), Command::new("go"));
    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures/real/policies/probe.go");
    go.env("CGO_ENABLED", "0").args(["build", "-trimpath", "-ldflags=-s -w", "-o"]).arg(&program).arg(source);
    lab.run(go, None).exits(0);
    let (program, reference) = (fs::read(program).expect("Go has written it"), "fmp.test/probe:1");
    let archive = image::of_files(reference, &["/probe"], &[("probe", &program, 0o755)]);
    VMS.iter().for_each(|node| workload::import(lab, node, reference, archive.clone()));
}

/// Creates pods and waits until they are ready. Each is given by its namespace, its label `app` and the index of its node.
pub(super) fn create(lab: &Lab, file: &Path, wanted: &[(&str, &'static str, usize)]) -> Vec<Pod> {
    let name = |app: &str, node: usize| format!("{app}-{}", node + 1);
    let manifest = |&(space, app, node): &(&str, &str, usize)| {
        let text = fixture("real/policies/pod.yaml").replace("POD", &name(app, node)).replace("SPACE", space);
        text.replace("APP", app).replace("NODE", VMS[node])
    };
    lab.kubectl_reading_for(
        file,
        &wanted.iter().map(manifest).collect::<Vec<_>>().join("---\n"),
        &["apply", "-f", "-"],
    );
    let ready = |&(space, app, node): &(&str, &'static str, usize)| {
        let name = name(app, node);
        lab.kubectl_for(file, &["-n", space, "wait", "--for=condition=Ready", "--timeout=300s", "pod", &name]);
        let columns = "jsonpath={.items[0].status.podIP} {.items[1].spec.clusterIP}";
        let both = lab.kubectl_for(file, &["-n", space, "get", "pod,service", &name, "-o", columns]);
        let (address, service) = both.trim().split_once(' ').expect("there are two addresses");
        Pod { name, app, node: VMS[node], address: address.to_owned(), service: service.to_owned() }
    };
    wanted.iter().map(ready).collect()
}

impl Pod {
    /// Gives the probe a command and returns its answer. Root on the pod's node sends it, which no policy can forbid.
    pub(super) fn command(&self, lab: &Lab, words: &str) -> String {
        let script = format!("bash -c 'exec 3<>/dev/tcp/{}/9000; echo {words} >&3; cat <&3'", self.address);
        lab.sh(self.node, &script).trim().to_owned()
    }

    /// Gives the probe a command whose answer consists of numbers.
    pub(super) fn figures<const N: usize>(&self, lab: &Lab, words: &str) -> [u64; N] {
        let answer = self.command(lab, words);
        let numbers: Vec<u64> = answer.split(' ').filter_map(|word| word.parse().ok()).collect();
        numbers.try_into().unwrap_or_else(|_| panic!("{words}: {answer}"))
    }

    /// Whether this pod reaches the TCP port 8080 of another.
    pub(super) fn reaches(&self, lab: &Lab, other: &Self) -> bool {
        self.command(lab, &format!("try tcp/{}:8080", other.address)) == "1"
    }
}
