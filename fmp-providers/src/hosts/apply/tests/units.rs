//! Runs the scripts of units that depend on what a host has.

use super::*;

const ROOT: &str = include_str!("../../../../../fmp-core/src/role/data/root.sh");
const POLICIES: &str = include_str!("../../../../../fmp-core/src/role/data/policies.sh");

/// The output of `script` with these arguments. `before` defines what it calls.
fn output(before: &str, script: &str, args: &[&str]) -> String {
    let ran = Command::new("sh").args(["-c", &format!("{before}\n{script}"), "sh"]).args(args).output().unwrap();
    assert!(ran.status.success(), "{ran:?}");
    String::from_utf8(ran.stdout).unwrap()
}

#[test]
fn a_root_gets_room_for_data_only_if_the_data_is_there() {
    for (fact, sectors) in [("", 20), ("data elsewhere", 4)] {
        let facts = format!("printf '%s\\t%s\\n' volume vg/root volume-bytes 512 group-free 99999 {fact}");
        let before = format!("root_facts() {{ {facts}; }}\nlvextend() {{ echo \"$@\"; }}");
        assert_eq!(output(&before, ROOT, &["10240", "2048"]), format!("--quiet --size {sectors}s vg/root\n"));
    }
}

#[test]
fn policies_are_enforced_as_soon_as_the_module_is_installed() {
    let before = "module=none installed=false\nmodprobe() { $installed; }\nsleep() { installed=true; }";
    let said = output(before, POLICIES, &["run", "echo", "the program"]);
    assert!(said.ends_with("not enforced on this node\nthe program\n"), "{said}");
}
