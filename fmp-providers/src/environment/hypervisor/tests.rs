//! Tests all stages and interruptions with a hypervisor in memory.

use async_trait::async_trait;
use fmp_core::{Finding, Secret, observed::MachineOrigin, profile::Profiles, spec};
use tempfile::TempDir;

use super::{memory::MemoryBed, *};
use crate::{
    environment::conformance::{self, Bed},
    transport::{BadTarget, Transcript, Transport, TransportError},
};

/// A hypervisor `kvm-1` with room for one machine.
#[derive(Debug, Default)]
struct Memory(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    vm: Option<Vm>,
    has_disk: bool,
    disks_made: u32,
    seed: Option<Secret>,
    silent: Option<&'static str>,
    /// The number of changes after which the run is killed: before the next change, or after it.
    kill: Option<(u32, bool)>,
}

impl Memory {
    fn change(&self, change: impl FnOnce(&mut State)) -> Result<(), HypervisorError> {
        let mut state = lock(&self.0);
        if let Some((0, is_after)) = state.kill {
            state.kill = None;
            if is_after {
                change(&mut state);
            }
            return Err(silence("kvm-1"));
        }
        state.kill = state.kill.map(|(left, is_after)| (left - 1, is_after));
        change(&mut state);
        Ok(())
    }

    fn edit(&self, edit: impl FnOnce(&mut Vm)) -> Result<(), HypervisorError> {
        self.change(|state| edit(state.vm.as_mut().unwrap()))
    }
}

fn silence(host: &str) -> HypervisorError {
    HypervisorError::Silent { host: host.to_owned(), why: "no route".to_owned() }
}

#[async_trait]
impl Hypervisor for Memory {
    async fn list(&self, _: &[Slot]) -> Listing {
        let state = lock(&self.0);
        let machines = state.vm.iter().filter(|_| state.silent != Some("kvm-1")).cloned().collect();
        Listing { machines, silent: state.silent.iter().map(|host| ((*host).to_owned(), silence(host))).collect() }
    }

    async fn prove_absence(&self, slot: &Slot, listing: &Listing) -> Result<Absence, HypervisorError> {
        match listing.silent.get(&slot.host) {
            Some(error) => Err(error.clone()),
            None if !listing.machines.is_empty() => {
                Err(HypervisorError::Taken { host: slot.host.clone(), what: slot.name.clone() })
            }
            None if listing.silent.is_empty() => Ok(Absence::Everywhere),
            None => Ok(Absence::AtItsHost),
        }
    }

    async fn store_image(&self, _: &str, _: &Image) -> Result<(), HypervisorError> {
        self.change(|_| {})
    }

    async fn create(&self, new: &NewVm<'_>) -> Result<(), HypervisorError> {
        let (name, host, uuid) = (new.slot.name.clone(), new.slot.host.clone(), new.uuid.to_owned());
        let vm =
            Vm { name, host, uuid, description: new.description.to_owned(), is_running: Some(false), ..Vm::default() };
        self.change(|state| assert_eq!(state.vm.replace(vm), None, "a second machine"))
    }

    async fn equip(&self, vm: &Vm, _: &MachineRequest, _: &Image, _: &str) -> Result<(), HypervisorError> {
        assert_eq!(vm.is_running, Some(false));
        self.change(|state| state.disks_made += u32::from(!std::mem::replace(&mut state.has_disk, true)))
    }

    async fn describe(&self, vm: &Vm, description: &str) -> Result<(), HypervisorError> {
        self.edit(|own| assert_eq!(std::mem::replace(&mut own.description, description.to_owned()), vm.description))
    }

    async fn insert_seed(&self, _: &Vm, iso: &Secret) -> Result<(), HypervisorError> {
        self.change(|state| state.seed = Some(iso.clone()))
    }

    async fn remove_seed(&self, _: &Vm) -> Result<(), HypervisorError> {
        self.change(|state| state.seed = None)
    }

    async fn power(&self, _: &Vm, want: Power) -> Result<(), HypervisorError> {
        self.change(|state| {
            let vm = state.vm.as_mut().unwrap();
            if let (Power::On, Stage::Seeded { temporary, .. }) =
                (want, Description::read(&vm.description).unwrap().stage)
            {
                let user_data = seed::user_data(state.seed.as_ref().unwrap()).unwrap();
                assert_eq!(user_data["ssh_keys"]["ed25519_public"], temporary, "the seed has another key");
            }
            (vm.is_running, vm.may_restart) = (Some(want == Power::On), want == Power::On);
        })
    }

    async fn delete(&self, _: &Vm) -> Result<(), HypervisorError> {
        self.change(|state| (state.vm, state.has_disk) = (None, false))
    }

    async fn check(&self, _: &BTreeMap<NodeName, MachineRequest>) -> Vec<Finding> {
        Vec::new()
    }
}

/// Returns a cluster with one main on `kvm-1`, the first of two hypervisors.
fn cluster(image: &Image) -> spec::Spec {
    let text = format!(
        "[cluster]\nname = \"test\"\nkubernetes = \"1.34.3\"\n[environment]\nkind = \"libvirt\"\nhosts = [\"kvm-1\", \"kvm-2\"]\n\
         [environment.vm]\nimage = \"file:debian-13.qcow2\"\nsha256 = \"{}\"\nbridge = \"br0\"\ngateway = \"198.18.0.1/24\"\n\
         authorized-keys = [\"ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJdD7y3aLq454yWBdwLWbieU1ebz9/cu7/QEXn9OIeZJ\"]\n\
         [nodes.main-1]\nrole = \"main\"\naddress = \"198.18.0.11\"\nvm.host = \"kvm-1\"\n",
        image.sha256().hex()
    );
    spec::parse("cluster.toml", &text, &Profiles::shipped()).unwrap()
}

struct Lab {
    hypervisor: Arc<Memory>,
    bed: MemoryBed,
    _folder: TempDir,
}

impl Lab {
    fn new() -> Self {
        let (folder, hypervisor) = (tempfile::tempdir().unwrap(), Arc::new(Memory::default()));
        let image = image::tests::image_in(folder.path());
        let spec = cluster(&image);
        let (name, node) = spec.nodes.first_key_value().unwrap();
        let bed = MemoryBed::new(hypervisor.clone(), name.clone(), spec.machine_request(node).unwrap(), image);
        Self { hypervisor, bed, _folder: folder }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        lock(&self.hypervisor.0)
    }

    async fn provision(&self) -> Result<Applied, Failure> {
        self.bed.environment().provision(&self.bed.node(), &self.bed.request().unwrap()).await
    }

    async fn origin(&self) -> Fact<MachineOrigin> {
        match self.bed.environment().machines_in_detail().await.unwrap().machines.remove(&self.bed.node()).unwrap() {
            Fact::Known(detail) => Fact::Known(detail.origin),
            Fact::Absent => Fact::Absent,
            Fact::Unknown(why) => Fact::Unknown(why),
        }
    }
}

#[tokio::test(start_paused = true)]
async fn virtual_machines_conform() {
    conformance::all(&Lab::new().bed).await;
}

#[tokio::test(start_paused = true)]
async fn a_run_that_is_killed_at_any_change_continues_also_after_a_power_cut() {
    for (is_after, cuts_power) in [(false, false), (false, true), (true, false), (true, true)] {
        for changes in 0.. {
            let lab = Lab::new();
            lab.state().kill = Some((changes, is_after));
            if lab.provision().await.is_ok() {
                assert!(changes > 10, "only {changes} changes");
                break;
            }
            let is_finished = lab.origin().await == Fact::Known(MachineOrigin::Provisioned);
            assert_eq!(lab.bed.answers().await.is_ok(), is_finished, "only a finished machine is used");
            if cuts_power && !is_finished {
                lab.state().vm.iter_mut().for_each(|vm| vm.is_running = Some(false));
            }
            lab.provision().await.unwrap();
            lab.bed.answers().await.unwrap();
            let state = lab.state();
            assert!(state.seed.is_none() && state.disks_made == 1, "after {changes} changes: {state:?}");
            assert!(!state.vm.as_ref().unwrap().description.contains("temporary"));
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_deletion_that_is_killed_continues() {
    for changes in 0..4 {
        let lab = Lab::new();
        lab.provision().await.unwrap();
        lab.state().kill = Some((changes, false));
        lab.bed.environment().delete(&lab.bed.node()).await.unwrap_err();
        assert_eq!(lab.origin().await, Fact::Known(MachineOrigin::Provisioned));
        assert_eq!(lab.bed.environment().delete(&lab.bed.node()).await.unwrap(), Applied::Done);
        assert_eq!(lab.origin().await, Fact::Absent);
    }
}

#[tokio::test(start_paused = true)]
async fn corrected_settings_reach_an_unfinished_machine_on_its_old_disk() {
    let lab = Lab::new();
    let mut wrong = lab.bed.request().unwrap();
    wrong.address = lab.bed.other_address();
    // The run ends as soon as the machine has started.
    lab.state().kill = Some((6, true));
    lab.bed.environment().provision(&lab.bed.node(), &wrong).await.unwrap_err();
    assert_eq!(lab.state().vm.as_ref().unwrap().is_running, Some(true));
    assert_eq!(lab.provision().await.unwrap(), Applied::Done);
    let state = lab.state();
    assert!(state.disks_made == 1 && state.vm.as_ref().unwrap().description.contains("198.18.0.11"), "{state:?}");
}

#[tokio::test(start_paused = true)]
async fn a_silent_hypervisor_proves_nothing() {
    let lab = Lab::new();
    lab.state().silent = Some("kvm-1");
    assert!(matches!(lab.origin().await, Fact::Unknown(why) if why.contains("kvm-1 does not answer")));
    assert_eq!(lab.provision().await.unwrap_err().effect, Effect::None);
    lab.state().silent = Some("kvm-2");
    assert!(lab.bed.environment().machines_in_detail().await.unwrap().silent.contains_key("kvm-2"));
    lab.bed.environment().delete(&lab.bed.node()).await.unwrap_err();
    assert_eq!(lab.provision().await.unwrap(), Applied::Done, "it blocks no machine of another hypervisor");
}

#[tokio::test(start_paused = true)]
async fn a_clone_is_never_changed() {
    let lab = Lab::new();
    lab.provision().await.unwrap();
    lab.hypervisor.edit(|vm| vm.uuid = "another".to_owned()).unwrap();
    let before = lab.state().vm.clone();
    assert_eq!(lab.origin().await, Fact::Known(MachineOrigin::Foreign));
    assert!(matches!(lab.provision().await, Ok(Applied::Stale(_))));
    assert!(matches!(lab.bed.environment().delete(&lab.bed.node()).await, Ok(Applied::Stale(_))));
    lab.bed.environment().power(&lab.bed.node(), Power::Off).await.unwrap_err();
    assert_eq!(lab.state().vm, before);
}

/// Machines whose SSH servers all fail in the same way.
#[derive(Debug)]
struct Refusing(TransportError);

impl Guests for Refusing {
    fn connect(&self, _: &NodeName, _: &str) -> Result<Arc<dyn Transport>, BadTarget> {
        let script = ["-c", include_str!("host-key.sh"), "fmp", "generate"];
        let has_booted = matches!(self.0, TransportError::Authentication { .. });
        let (program, args) = if has_booted { ("sh", &script[..]) } else { ("true", &[][..]) };
        Ok(Arc::new(Transcript::new().gives(program, args, Err(self.0.clone()))))
    }
}

#[tokio::test(start_paused = true)]
async fn an_address_in_use_and_a_wrong_login_key_are_named() {
    let (node, text) = ("main-1".parse().unwrap(), String::new);
    let other_key = Refusing(TransportError::HostKeyChanged { host: text(), expected: text(), seen: text() });
    let guest = |guests| Guest { guests, node: &node, limit: std::time::Duration::from_mins(10) };
    let error = guest(&other_key).check_address([198, 18, 0, 11].into(), "").await.unwrap_err();
    assert!(matches!(error, GuestError::AddressInUse { .. }), "{error}");
    let no_login = Refusing(TransportError::Authentication { user: text(), host: text(), tried: text() });
    let error = guest(&no_login).generate_key("").await.unwrap_err();
    assert!(error.to_string().contains("`authorized-keys`"), "{error}");
}

#[tokio::test(start_paused = true)]
async fn a_machine_starts_beside_a_silent_hypervisor_only_if_its_address_is_free() {
    let (lab, folder, text) = (Lab::new(), tempfile::tempdir().unwrap(), String::new);
    let node = lab.bed.node();
    lab.provision().await.unwrap();
    lab.bed.environment().power(&node, Power::Off).await.unwrap();
    lab.state().silent = Some("kvm-2");
    let guests = Arc::new(Refusing(TransportError::HostKeyChanged { host: text(), expected: text(), seen: text() }));
    let image = image::tests::image_in(folder.path());
    let answering = VirtualMachines::new(memory::CLUSTER, BTreeMap::new(), image, lab.hypervisor.clone(), guests);
    assert_eq!(answering.power(&node, Power::On).await.unwrap_err().effect, Effect::None);
    assert_eq!(lab.bed.environment().power(&node, Power::On).await.unwrap(), Applied::Done);
}
