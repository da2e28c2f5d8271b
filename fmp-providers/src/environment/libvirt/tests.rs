//! Tests with answers of a real `virsh`, which `scripts/record-virsh` records.

use super::{machines::LISTS, virsh::QUESTION, *};
use crate::transport::{Output, Transcript};

const UUID: &str = "5d3c0a52-7a61-4a9e-9d0b-1f6f2c7e8b01";

fn recorded(name: &str) -> Vec<u8> {
    std::fs::read(format!("{}/../fixtures/virsh/{name}.txt", env!("CARGO_MANIFEST_DIR"))).unwrap()
}

/// Returns a hypervisor that answers each command with a recording. Errors have the status 0, as they do among several commands.
fn virsh(answers: &[(&str, &str)]) -> Virsh {
    let mut host = Transcript::new();
    for (command, name) in answers {
        let text = recorded(name);
        let (stdout, stderr) = if text.starts_with(b"error:") { (Vec::new(), text) } else { (text, Vec::new()) };
        host = host.gives(
            "virsh",
            &["--quiet", "--connect", "qemu:///system", command],
            Ok(Output { status: 0, stdout, stderr }),
        );
    }
    Virsh { host: "kvm-1".into(), uri: "qemu:///system".into(), pool: "default".into(), transport: Arc::new(host) }
}

#[tokio::test]
async fn a_machine_is_read_with_its_description_and_sizes() {
    let definition = format!("dumpxml --inactive {UUID}");
    let virsh =
        virsh(&[(LISTS, "lists"), (&definition, "domain"), ("vol-dumpxml --vol /mnt/default/system.qcow2", "volume")]);
    let expected = Vm {
        name: "test-main-1".into(),
        host: "kvm-1".into(),
        uuid: UUID.into(),
        description: "one & two\nthree".into(),
        is_running: Some(false),
        may_restart: true,
        cpus: Some(2),
        memory_bytes: Some(2 << 30),
        disk_bytes: Some(8 << 30),
        ..Vm::default()
    };
    assert_eq!(virsh.machines().await, Ok(vec![expected]));
}

#[tokio::test]
async fn a_list_with_an_unreadable_machine_is_an_error() {
    let definition = format!("dumpxml --inactive {UUID}");
    let listed = virsh(&[(LISTS, "lists"), (&definition, "no-domain")]).machines().await;
    assert!(matches!(listed, Err(HypervisorError::Failed { .. })), "{listed:?}");
}

#[tokio::test]
async fn a_full_pool_and_a_stopped_daemon_are_recognised() {
    let error = async |name| virsh(&[("any", name)]).run(QUESTION, &["any"]).await.unwrap_err();
    assert!(matches!(error("full").await, HypervisorError::StorageFull { .. }));
    assert!(matches!(error("no-daemon").await, HypervisorError::Silent { .. }));
}

#[tokio::test]
async fn an_image_that_another_hypervisor_has_put_into_a_shared_pool_is_used() {
    let image = Image::new("missing.qcow2".into(), fmp_core::Digest::of("image"));
    let (name, connect) = (image.file_name(), ["--quiet", "--connect", "qemu:///system"]);
    let list = [&connect[..], &["vol-list", "--pool", "default"]].concat();
    let download = ["vol-download", "--pool", "default", name.as_str(), "/dev/stdout"];
    let digest = [&["-c", r#""$@" | sha256sum"#, "fmp", "virsh"][..], &connect[..], &download[..]].concat();
    let describe = [&connect[..], &["vol-dumpxml", "--pool", "default", name.as_str()]].concat();
    let host = Transcript::new()
        .answers("virsh", &list, "")
        .answers("virsh", &[&connect[..], &["pool-refresh", "default"]].concat(), "")
        .answers("virsh", &list, &name)
        .answers("sh", &digest, &image.sha256().hex())
        .answers("virsh", &describe, &String::from_utf8(recorded("volume")).unwrap());
    let virsh = Virsh { transport: Arc::new(host), ..virsh(&[]) };
    assert_eq!(virsh.store_image(&image).await, Ok(()));
}

#[tokio::test]
async fn absence_needs_the_answer_of_the_own_hypervisor() {
    let hosts =
        ["kvm-1", "kvm-2"].map(|name| (name.to_owned(), Host { virsh: virsh(&[]), changing: Mutex::default() }));
    let (libvirt, slot) = (
        Libvirt { hosts: hosts.into(), storing_image: Mutex::default() },
        Slot::new("test", &"main-1".parse().unwrap(), "kvm-1", None),
    );
    let silence = HypervisorError::Silent { host: String::new(), why: String::new() };
    let without = |host: &str| Listing { silent: [(host.to_owned(), silence.clone())].into(), ..Listing::default() };
    assert_eq!(libvirt.prove_absence(&slot, &Listing::default()).await, Ok(Absence::Everywhere));
    assert_eq!(libvirt.prove_absence(&slot, &without("kvm-2")).await, Ok(Absence::AtItsHost));
    assert_eq!(libvirt.prove_absence(&slot, &without("kvm-1")).await, Err(silence.clone()));
    let taken = Listing { machines: vec![Vm { name: slot.name.clone(), ..Vm::default() }], ..Listing::default() };
    assert!(matches!(libvirt.prove_absence(&slot, &taken).await, Err(HypervisorError::Taken { .. })));
}
