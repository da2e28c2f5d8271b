//! Tests of volume groups in the simulated world: an interrupted step is completed by the next one, groups grow, and disks with
//! other data are never used.

use fmp_core::resource::lvm::{LogicalVolume, LvmId};
use fmp_exec::provider::GroupQuestion;
use fmp_plan::action::{GROWTH_BYTES, GroupWrite, MemberWrite};

use super::*;

const DISKS: [&str; 3] = ["/dev/disk/by-id/wwn-0xa", "/dev/disk/by-id/wwn-0xb", "/dev/disk/by-id/wwn-0xc"];
const DEVICE: &str = "/dev/fmp/data";

/// A world whose work node has three empty disks.
fn world_with_empty_disks() -> World {
    let mut world = world(Environment::Ssh);
    world.add_missing_disks(&[(node("work-1"), DISKS.map(str::to_owned).into())].into());
    world
}

/// A volume group on the first `disks` disks.
fn group(disks: usize) -> GroupWrite {
    let member = |disk: &&str| MemberWrite {
        disk: (*disk).into(),
        id: LvmId::of_disk("lab", &node("work-1"), disk),
        before: None,
    };
    let logical = LogicalVolume { group: "fmp".into(), volume: "data".into() };
    GroupWrite { logical, disks: DISKS[..disks].iter().map(member).collect() }
}

fn uuid() -> Uuid {
    Uuid::of_volume("lab", &node("work-1"), DEVICE)
}

fn make_group() -> Action {
    let (filesystem, group) = (Filesystem::Xfs, Some(group(2)));
    Action::MakeVolume { disk: DEVICE.into(), filesystem, uuid: uuid(), before: None, group }
}

fn grow_group(disks: usize) -> Action {
    let (filesystem, group) = (Filesystem::Xfs, Some(group(disks)));
    Action::GrowVolume { disk: DEVICE.into(), filesystem, uuid: uuid(), directory: "/srv/fmp".into(), bytes: 0, group }
}

fn seen(world: &World) -> fmp_core::observed::VolumeSeen {
    let disks = DISKS.map(Into::into).into();
    let group = Some(GroupQuestion { name: "fmp".into(), disks });
    let ask = VolumeQuestion { disk: DEVICE.into(), group, filesystem: Filesystem::Xfs, directories: Vec::new() };
    world.hosts[&node("work-1")].volume_seen(&ask)
}

/// Interrupts a step after 0, 1, 2 … changes, and checks each time that the same step completes the group afterwards. Returns
/// the first number of changes with which the step was not interrupted: one more than the step makes.
fn check_interruption_after_each_change(prepare: fn() -> World, action: &Action) -> u32 {
    let (step, cx) = (step_of("work-1", action.clone()), Context { epoch: 1, ..Context::default() });
    for strokes in 0.. {
        let mut world = prepare();
        if world.carry_out(&cx, &step, Some(strokes)).is_ok() {
            return strokes;
        }
        // If the step was interrupted after its last change, only its answer was lost.
        let finished = world.apply(&cx, &step).unwrap();
        assert!(matches!(finished, Applied::Done | Applied::AlreadyDone), "{strokes}: {finished:?}");
        assert_eq!(world.apply(&cx, &step).unwrap(), Applied::AlreadyDone, "{strokes}");
        let found = seen(&world);
        let group = found.group.unwrap();
        let group = group.group.known().unwrap().clone();
        assert_eq!((group.free_bytes, group.volumes["data"]), (0, found.disk.known().unwrap().bytes), "{strokes}");
        assert_eq!(found.note.unwrap().members.len(), group.members.len(), "{strokes}");
    }
    unreachable!("there is a last stroke")
}

#[test]
fn a_repeated_step_completes_a_volume_group_after_any_interruption() {
    assert_eq!(check_interruption_after_each_change(world_with_empty_disks, &make_group()), 12);
}

#[test]
fn a_repeated_step_completes_the_growth_of_a_group_after_any_interruption() {
    let made = || {
        let mut world = world_with_empty_disks();
        apply_new_step(&mut world, "work-1", make_group());
        world.enlarge_disk(&node("work-1"), 10);
        world
    };
    assert_eq!(check_interruption_after_each_change(made, &grow_group(3)), 10);
    let mut world = made();
    let bytes = |world: &World| seen(world).disk.known().unwrap().bytes;
    let before = bytes(&world);
    apply_new_step(&mut world, "work-1", grow_group(2));
    assert_eq!(bytes(&world) - before, 10_000_000_000, "the disk that grew");
    apply_new_step(&mut world, "work-1", grow_group(3));
    assert!(bytes(&world) - before > 500_000_000_000 - GROWTH_BYTES, "and the new one");
    assert_eq!(apply(&mut world, "work-1", grow_group(3), &[]).unwrap(), Applied::AlreadyDone);
}

#[test]
fn a_disk_with_data_is_not_added_to_a_volume_group() {
    let mut world = world_with_empty_disks();
    world.use_disk(&node("work-1"), "LVM2_member");
    assert!(matches!(apply(&mut world, "work-1", make_group(), &[]).unwrap(), Applied::Stale(_)));
    assert_eq!(seen(&world).note, None, "nothing was begun");
    world.empty_disk(&node("work-1"));
    apply_new_step(&mut world, "work-1", make_group());
    let found = seen(&world).group.unwrap();
    let first = found.disks[DISKS[0]].known().unwrap();
    assert_eq!((first.uuid.as_str(), first.blank), (LvmId::of_disk("lab", &node("work-1"), DISKS[0]).as_str(), None));
}
