//! Observes hosts whose programs differ from those of Debian 12.

use fmp_core::observed::ClockSync;

use super::*;

/// uutils before 0.10, as in Ubuntu 26.04, adds the number of the error to its text.
#[tokio::test]
async fn a_missing_file_is_absent_in_any_wording_and_other_errors_are_unknown() {
    let lab = Lab::new();
    let stat = "PATH=/usr/bin:/bin stat \"$@\" 2>&1 | sed -e 's/No such file or directory$/& (os error 2)/' \
                -e 's/Not a directory$/& (os error 20)/'";
    lab.add_program("stat", stat);
    lab.write_file("/etc/file", "");
    std::os::unix::fs::symlink("loop", lab.path("a", "/etc/loop")).unwrap();
    let paths = ["/etc/file/below", "/etc/loop/below", "/etc/none"];
    let files = paths.map(|path| (path.into(), Digest::of(""))).into();
    let host = observe_host(&lab, HostQuestions { files, ..HostQuestions::default() }).await;
    assert!(host.files.keys().eq(paths), "{:?}", host.files);
    assert_eq!([&host.files["/etc/none"], &host.files["/etc/file/below"]], [&Fact::Absent; 2]);
    assert!(matches!(host.files["/etc/loop/below"], Fact::Unknown(_)), "{:?}", host.files);
}

#[tokio::test]
async fn each_name_of_the_ntp_daemon_counts_as_a_time_service() {
    let systemctl = "case $1 in --version) echo 'systemd 252' ;; show) for unit; do case $unit in ntp*) \
                     printf 'Id=%s\\nLoadState=loaded\\nActiveState=active\\nMainPID=0\\n\\n' $unit ;; esac; done ;; esac";
    for unit in ["ntp.service", "ntpd.service", "ntpsec.service"] {
        let lab = Lab::new();
        lab.add_program("systemctl", systemctl);
        lab.write_file(&format!("/lib/systemd/system/{unit}"), "");
        let hosts = [("a".parse().unwrap(), HostQuestions::default())].into();
        let seen = lab.provider.observe(&lab.cx, &Questions { hosts, ..Questions::default() }).await;
        let host = seen.hosts.values().next().and_then(Fact::known).unwrap_or_else(|| panic!("{:?}", seen.hosts));
        assert_eq!(host.facts.clock_sync, ClockSync::Unknown, "{unit}: it runs, and is not asked");
    }
}
