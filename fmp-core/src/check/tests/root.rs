//! Tests of the advice for a root file system that is too small.

use super::{
    setup::{empty_health, new_host},
    *,
};
use crate::observed::{Host, HostHealth, LastPartition, LedgerEntry, RootSeen, RootVolume};

/// A root file system on a logical volume of `gb`, with this free space in its group and after its partition.
fn on_volume(gb: u64, free_gb: u64, after_gb: u64) -> RootSeen {
    let (device, disk) = ("/dev/sda3".to_owned(), "/dev/sda".to_owned());
    RootSeen {
        filesystem: "ext4".to_owned(),
        device: "/dev/mapper/vg-root".to_owned(),
        volume: Some(RootVolume { name: "vg/root".to_owned(), bytes: gb * GB, free_bytes: free_gb * GB }),
        partition: Some(LastPartition { device, disk, number: 3, free_bytes: after_gb * GB }),
        is_data_elsewhere: false,
    }
}

fn host_with(name: &str, root_gb: u64, root: RootSeen) -> Host {
    let facts = HostFacts { root_bytes: root_gb * GB, ..facts_without_problems(&example("ssh-7"), name) };
    new_host(facts, HostHealth { root: Some(root), ..empty_health() })
}

/// The solutions for the size of the root file system. `storage` is the content of the node's table with that name.
fn fixes(name: &str, storage: &str, host: &Host) -> Vec<String> {
    let text = include_str!("../../../../fixtures/ssh-7/cluster.toml");
    let text = format!("{text}\n[nodes.{name}.storage]\n{storage}\n");
    let spec = spec::parse("cluster.toml", &text, &Profiles::shipped()).unwrap();
    let findings = findings_of_host(&spec, &name.parse().unwrap(), &host.facts, Some(host)).into_iter();
    findings.filter(|found| ["root", "storage"].contains(&&*found.check)).map(|found| found.fix).collect()
}

#[test]
fn the_advice_fits_the_place_of_the_free_space() {
    let xfs = RootSeen { filesystem: "xfs".to_owned(), volume: None, ..on_volume(100, 0, 400) };
    let key = "write `grow-root = true` under [nodes.work-1.storage]; or";
    let disk = "/dev/sda has free space: `growpart /dev/sda 3`,";
    for (root, expected) in [
        (on_volume(100, 398, 0), format!("{key} `lvextend --resizefs --size 326g vg/root`")),
        (on_volume(100, 240, 0), format!("{key} `lvextend --resizefs --extents +100%FREE vg/root`")),
        (on_volume(498, 0, 0), format!("{key} `resize2fs /dev/mapper/vg-root`")),
        (on_volume(100, 0, 398), format!("{disk} `pvresize /dev/sda3`, `lvextend --resizefs --size 326g vg/root`")),
        (
            RootSeen { is_data_elsewhere: true, ..on_volume(100, 398, 0) },
            "/var/lib is on another file system: make sure that it has 350 GB".to_owned(),
        ),
        (xfs, format!("{disk} `xfs_growfs /`")),
        (
            on_volume(100, 100, 100),
            "name an empty disk under [nodes.work-1.storage], with `kind = \"disk\"` under [storage]".to_owned(),
        ),
    ] {
        assert_eq!(fixes("work-1", "", &host_with("work-1", 98, root)), [expected]);
    }
}

#[test]
fn a_root_that_the_next_run_extends_is_large_enough() {
    let grow = "grow-root = true";
    for name in ["main-1", "work-1"] {
        let mut host = host_with(name, 19, on_volume(20, 478, 0));
        assert_eq!(fixes(name, grow, &host), [""; 0], "{name}");
        let entry = LedgerEntry { kind: "unit".to_owned(), cluster_id: "a".to_owned(), previous: "absent".to_owned() };
        host.ledger.insert("unit/fmp-root.service".to_owned(), entry);
        assert!(fixes(name, grow, &host)[0].starts_with("`systemctl restart fmp-root.service`"), "{name}");
    }
    let full = host_with("main-1", 19, on_volume(20, 5, 0));
    assert_eq!(fixes("main-1", grow, &full), ["enlarge the root file system to a disk of 40 GB"]);
}
