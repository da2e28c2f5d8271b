//! Tests that one command creates a cluster of seven Ready nodes, and that a second run has nothing to do.

use crate::lab::{Lab, MAINS, all_nodes, kubernetes};

pub(crate) fn run(lab: &Lab) {
    lab.fmp(&["plan"]).exits(2);
    lab.fmp(&["apply", "--yes"]).exits(0).says(&["in sync after"]);
    let nodes = lab.nodes_by_fmp();
    assert_eq!(nodes.keys().map(String::as_str).collect::<Vec<_>>(), all_nodes().collect::<Vec<_>>());
    for (name, node) in &nodes {
        assert!(node.ready && node.version == format!("v{}", kubernetes()), "{name}: {node:?}");
    }
    lab.fmp(&["apply", "--yes"]).exits(0).says(&["in sync: nothing to do"]);
    lab.fmp(&["plan"]).exits(0).says(&["in sync: nothing to do"]);
    lab.fmp(&["plan", "--format", "json"]).exits(0);
    lab.fmp(&["status"]).exits(0);
    // Outside of its ledger, FMP leaves no files on hosts.
    MAINS.iter().for_each(|main| _ = lab.sh(main, "test ! -e ~root/.kube"));
}
