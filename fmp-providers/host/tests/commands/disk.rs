//! Disks before they are formatted, with facts as `fmp-providers/src/hosts/disk.sh` prints them.

use crate::run;

const EMPTY: &str = "device\tsdb\nbytes\t1000\nidentity\tnaa.5\nblank\t1\n";

#[test]
fn a_disk_with_any_content_is_refused() {
    let free = run("disk", EMPTY.as_bytes());
    assert_eq!((free.status, &free.answer["device"]), (0, &"sdb".into()), "{free:?}");
    for (facts, word) in [
        (format!("{EMPTY}signature\text4\nuuid\tu\n"), "ext4"),
        (EMPTY.replace("blank\t1", "blank\t0"), "16 MiB"),
        (format!("{EMPTY}trait\tpartitioned\n"), "partitions"),
        ("filesystem\t1\n".to_owned(), "no such disk"),
    ] {
        let refused = run("disk", facts.as_bytes());
        assert_eq!((refused.status, &refused.answer["error"]), (4, &"disk".into()), "{facts}: {refused:?}");
        assert!(refused.explanation.contains(word), "{refused:?}");
    }
    assert_eq!(run("disk", b"trait\tinvisible\ndevice\tsdb\n").status, 1);
}

#[test]
fn the_work_of_an_earlier_run_may_go_on() {
    let begun = format!("{}signature\txfs\nuuid\tu\n", EMPTY.replace("blank\t1", "blank\t0"));
    assert_eq!(run("disk --begun xfs u", begun.as_bytes()).status, 0);
    assert_eq!(run("disk --begun xfs v", begun.as_bytes()).status, 4);
    assert_eq!(run("disk", begun.as_bytes()).status, 4);
}
