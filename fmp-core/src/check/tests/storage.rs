//! Tests of the checks of nodes that have separate disks for their data.

use super::*;
use crate::resource::lvm::LogicalVolume;

#[test]
fn a_node_with_disks_joined_by_lvm_needs_the_programs_of_lvm() {
    let text = include_str!("../../../../fixtures/ssh-7/cluster.toml");
    let text = format!(
        "{text}\n[storage]\nkind = \"lvm\"\n[nodes.work-1.storage]\ndisks = [\"/dev/disk/by-id/a\", \"/dev/disk/by-id/b\"]\n"
    );
    let spec = spec::parse("cluster.toml", &text, &Profiles::shipped()).unwrap();
    let storage_findings = |findings: Vec<String>| {
        findings.into_iter().filter(|finding| finding.starts_with("storage: ")).collect::<Vec<_>>()
    };
    let findings = storage_findings(host_findings(&spec, "work-1", |f| f.root_bytes = 60 * GB));
    let expected = [
        "storage: `mkfs.ext4` is not installed, but ext4 on its disk requires it; `apt-get install e2fsprogs`",
        "storage: `lvchange` is not installed, but LVM on its disk requires it; `apt-get install lvm2`",
    ];
    assert_eq!(findings, expected, "one program of each package");
    let findings = host_findings(&spec, "work-1", |f| {
        let logical = LogicalVolume { group: "fmp".into(), volume: "data".into() };
        let programs = crate::resource::programs(crate::resource::Filesystem::Ext4, Some(&logical));
        f.programs.extend(programs.map(|(name, _)| (name.to_owned(), format!("/usr/sbin/{name}"))));
    });
    assert_eq!(storage_findings(findings), [""; 0]);
}

#[test]
fn a_node_with_a_disk_needs_the_programs_for_it_and_no_large_root() {
    let text = include_str!("../../../../fixtures/ssh-7/cluster.toml");
    let text = format!(
        "{text}\n[storage]\nkind = \"disk\"\nfilesystem = \"xfs\"\n[nodes.work-1.storage]\ndisk = \"/dev/disk/by-id/wwn-0x5\"\n"
    );
    let spec = spec::parse("cluster.toml", &text, &Profiles::shipped()).unwrap();
    let findings = host_findings(&spec, "work-1", |f| f.root_bytes = 60 * GB);
    assert!(
        findings.iter().any(|finding| finding.starts_with("storage: `mkfs.xfs` is not installed, but xfs on its disk")),
        "{findings:?}"
    );
    let findings = host_findings(&spec, "work-1", |f| {
        f.root_bytes = 60 * GB;
        let programs = crate::resource::Filesystem::Xfs.programs();
        f.programs.extend(programs.map(|name| (name.to_owned(), format!("/usr/sbin/{name}"))));
    });
    assert!(findings.iter().all(|finding| !finding.starts_with("storage: ")), "{findings:?}");
}

#[test]
fn work_nodes_need_the_program_that_mounts_nfs() {
    let text = include_str!("../../../../fixtures/ssh-7/cluster.toml");
    let text = format!("{text}\n[components.volumes]\nkind = \"local-path\"\nshared.source = \"a:/b\"\n");
    let spec = spec::parse("cluster.toml", &text, &Profiles::shipped()).unwrap();
    let without: Change = |facts| _ = facts.programs.remove("mount.nfs");
    let expected = "share: `mount.nfs` is not installed, but the share under [components.volumes.shared] requires it; \
                    `apt-get install nfs-common`";
    assert_eq!(host_findings(&spec, "work-1", without), [expected]);
    assert_eq!(host_findings(&spec, "work-1", |_| {}), [""; 0]);
    assert_eq!(host_findings(&spec, "main-1", without), [""; 0]);
}
