//! Tests each reason for which a volume group is not made or not used. The reasons of a single disk apply to each disk
//! of a group, too.

use std::collections::BTreeMap;

use fmp_core::{
    observed::{DiskSeen, DiskTrait, MemberSeen},
    resource::lvm::LvmId,
};

use super::*;
use crate::testing::{Lab, ids, waits};

const NODE: &str = "work-1";
const FIRST: &str = "/dev/disk/by-id/wwn-0x1a";
const SECOND: &str = "/dev/disk/by-id/wwn-0x1b";

/// Returns what the volume waits for, and checks that no step changes the volume meanwhile.
fn refusal_of_volume(lab: &Lab) -> Option<String> {
    let plan = lab.plan();
    let until = waits(&plan, "work-1/volume").map(str::to_owned);
    let done = ids(&plan).iter().any(|id| id.starts_with("work-1/volume/"));
    assert!(until.is_none() || !done, "{until:?} {:?}", ids(&plan));
    until
}

#[track_caller]
fn check_refusal(lab: &Lab, words: &str) {
    let refusal = refusal_of_volume(lab).unwrap_or_else(|| panic!("not refused: {words}"));
    assert!(refusal.starts_with(words), "{refusal}");
}

fn lab_with_empty_disks() -> Lab {
    let mut lab = Lab::joined(1, 2);
    lab.clear_with_disk(NODE);
    lab
}

/// A change to what is observed of a disk.
type Change = fn(&mut DiskSeen);

#[test]
fn each_disk_of_a_group_is_checked_like_a_single_disk() {
    const REFUSED: &[(Change, &str)] = &[
        (|disk| _ = disk.traits.insert(DiskTrait::Partition), "it is a partition"),
        (|disk| _ = disk.traits.insert(DiskTrait::System), "the system runs from it"),
        (|disk| _ = disk.traits.insert(DiskTrait::Swap), "it is swapped to"),
        (|disk| _ = disk.traits.insert(DiskTrait::Partitioned), "it has partitions"),
        (|disk| _ = disk.traits.insert(DiskTrait::Held), "something stands on it"),
        (|disk| _ = disk.mounted.insert("/mnt".into()), "it is mounted at /mnt"),
        (|disk| _ = disk.signatures.insert("gpt".into()), "it holds gpt"),
        (|disk| _ = disk.signatures.insert("LVM2_member".into()), "it holds LVM2_member"),
        (|disk| _ = disk.signatures.insert("linux_raid_member".into()), "it holds linux_raid_member"),
        (|disk| _ = disk.signatures.insert("crypto_LUKS".into()), "it holds crypto_LUKS"),
        (|disk| disk.blank = Some(false), "its first or last 16 MiB are not empty"),
        (|disk| disk.identity = "0x0".into(), "its own id is 0x0"),
        (|disk| _ = disk.twins.insert("sdx".into()), "sdx of the same host has the same id"),
    ];
    for (change, words) in REFUSED {
        for disk in [FIRST, SECOND] {
            let mut lab = lab_with_empty_disks();
            change(lab.beneath(NODE, disk));
            check_refusal(&lab, &format!("{disk} of {NODE} can be used: {words}"));
        }
    }
    assert_eq!(refusal_of_volume(&lab_with_empty_disks()), None);
}

#[test]
fn a_disk_that_can_t_be_seen_is_not_used() {
    for (seen, words) in [(Fact::Absent, "there is no such disk"), (Fact::Unknown("?".into()), "it can't be looked at")]
    {
        let mut lab = lab_with_empty_disks();
        lab.volume(NODE).group.as_mut().unwrap().disks.insert(SECOND.to_owned(), seen);
        check_refusal(&lab, &format!("{SECOND} of {NODE} can be used: {words}"));
    }
    let mut lab = lab_with_empty_disks();
    lab.volume(NODE).group.as_mut().unwrap().group = Fact::Unknown("`vgs` fails".into());
    check_refusal(&lab, "the volume group fmp of work-1 can be used: it can't be looked at: `vgs` fails");
}

#[test]
fn a_disk_that_another_node_sees_is_refused() {
    let mut lab = lab_with_empty_disks();
    let identity = lab.beneath("work-2", "/dev/disk/by-id/wwn-0x2b").identity.clone();
    lab.beneath(NODE, FIRST).identity = identity;
    check_refusal(&lab, &format!("{FIRST} of {NODE} can be used: work-2 sees a disk with the same id"));
}

#[test]
fn a_foreign_volume_group_of_the_wanted_name_is_refused() {
    let theirs = |id: &str| {
        let used = MemberSeen { device: "/dev/sdx".into(), bytes: 1 << 30 };
        VolumeGroupSeen { members: [(id.to_owned(), used)].into(), ..VolumeGroupSeen::default() }
    };
    let words = "the volume group fmp of work-1 can be used: there is one of that name with /dev/sdx";
    let mut lab = lab_with_empty_disks();
    lab.volume(NODE).group.as_mut().unwrap().group = Fact::Known(theirs("abcdef-0123-4567-89ab-cdef-0123-456789"));
    check_refusal(&lab, words);
    // The disk has exactly the id that FMP would give it, but the host's ledger is gone. So nothing proves that FMP
    // made the group.
    let id = LvmId::of_disk(&lab.spec.name, &NODE.parse().unwrap(), FIRST);
    lab.volume(NODE).group.as_mut().unwrap().group = Fact::Known(theirs(id.as_str()));
    check_refusal(&lab, words);
    let mut lab = Lab::joined(1, 2);
    let used = MemberSeen { device: "/dev/sdx".into(), bytes: 1 << 30 };
    lab.group(NODE).members.insert("abcdef-0123-4567-89ab-cdef-0123-456789".into(), used);
    check_refusal(&lab, words);
}

/// An earlier run was interrupted after it had made one of the disks a physical volume.
fn lab_with_unfinished_volume() -> Lab {
    let mut lab = lab_with_empty_disks();
    let settled = Lab::joined(1, 2).volume(NODE).note.clone().unwrap();
    let id = settled.members[FIRST].clone();
    lab.volume(NODE).note = Some(VolumeNote { made: false, ..settled });
    let first = lab.beneath(NODE, FIRST);
    (first.uuid, first.blank) = (id, None);
    first.signatures.insert("LVM2_member".into());
    lab
}

#[test]
fn a_volume_group_that_an_earlier_run_left_unfinished_is_completed() {
    let mut lab = lab_with_unfinished_volume();
    assert_eq!(refusal_of_volume(&lab), None);
    assert!(ids(&lab.plan()).contains(&"work-1/volume/make"));
    lab.beneath(NODE, FIRST).uuid = "abcdef-0123-4567-89ab-cdef-0123-456789".into();
    check_refusal(&lab, &format!("{FIRST} of {NODE} can be used: it holds LVM2_member"));
    let mut lab = lab_with_unfinished_volume();
    lab.beneath(NODE, SECOND).signatures.insert("gpt".into());
    check_refusal(&lab, &format!("{SECOND} of {NODE} can be used: it holds gpt"));
    let mut lab = lab_with_unfinished_volume();
    let id = lab.beneath(NODE, FIRST).uuid.clone();
    let used = MemberSeen { device: "/dev/sdb".into(), bytes: 1 << 30 };
    let volumes = BTreeMap::from([("theirs".to_owned(), 1 << 20)]);
    let group = VolumeGroupSeen { members: [(id, used)].into(), volumes, free_bytes: 0 };
    lab.volume(NODE).group.as_mut().unwrap().group = Fact::Known(group);
    check_refusal(&lab, "the volume group fmp of work-1 can be used: `theirs` is in it besides");
}

#[test]
fn a_disk_is_not_taken_out_again() {
    let mut lab = Lab::joined(1, 2);
    lab.spec.nodes.get_mut(NODE).unwrap().disks.remove(SECOND);
    check_refusal(&lab, &format!("{SECOND} of {NODE} can be used: it belongs to this node's volume: name it again"));
}

#[test]
fn a_single_disk_becomes_no_volume_group_and_a_group_becomes_no_single_disk() {
    let mut lab = Lab::joined(1, 2);
    let note = lab.volume(NODE).note.as_mut().unwrap();
    (note.disk, note.members) = (FIRST.to_owned(), BTreeMap::new());
    check_refusal(
        &lab,
        &format!("/dev/fmp/data of {NODE} can be used: this node's volume is on {FIRST}: name that one"),
    );
    let mut lab = Lab::stored(1, 2);
    lab.volume(NODE).note.as_mut().unwrap().disk = "/dev/fmp/data".to_owned();
    check_refusal(&lab, "/dev/disk/by-id/wwn-0x1 of work-1 can be used: this node's volume is on /dev/fmp/data");
}

#[test]
fn a_group_that_lost_a_disk_or_its_volume_is_reported() {
    let mut lab = Lab::joined(1, 2);
    let id = lab.beneath(NODE, SECOND).uuid.clone();
    lab.group(NODE).members.get_mut(&id).unwrap().device = "[unknown]".into();
    check_refusal(&lab, &format!("the volume group fmp of {NODE} can be used: {SECOND} is missing in it"));
    let mut lab = Lab::joined(1, 2);
    lab.volume(NODE).disk = Fact::Absent;
    check_refusal(&lab, "the volume group fmp of work-1 can be used: its volume is not active");
    lab.group(NODE).volumes.clear();
    check_refusal(
        &lab,
        "the volume group fmp of work-1 can be used: the volume was made on it, and now it holds no such",
    );
    let mut lab = Lab::joined(1, 2);
    lab.disk(NODE).uuid.clear();
    check_refusal(&lab, "the volume group fmp of work-1 can be used: the volume was made on it, and now it holds ext4");
}
