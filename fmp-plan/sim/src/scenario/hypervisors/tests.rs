//! Stories with hypervisors and BMCs: what the plan does and refuses in each, and that the cluster converges afterwards.

use std::sync::Arc;

use fmp_core::{
    observed::{Fact, Observation},
    spec,
};
use fmp_exec::provider::Power;
use fmp_plan::{Action, Plan, codec, doctor, lint, render, safety};

use super::super::{
    Catalog, Shape,
    stories::{check_convergence, node},
};
use crate::{
    Case, Simulation, World,
    fault::{FileEdit, Swarm},
    invariant::Violation,
    testing::{LOCK, step, wait},
    world::BmcFault,
};

/// A simulated cluster and its `cluster.toml`.
struct Story {
    catalog: Catalog,
    text: String,
    sim: Simulation,
}

impl Story {
    /// Three mains on `hv-1` to `hv-3`, and a work node on `hv-2`.
    fn new(environment: &'static str, world: fn(&mut Catalog, &Shape) -> World) -> Self {
        let (mut catalog, shape) = (Catalog::new(LOCK), Shape { environment, works: 1, ..Shape::usual() });
        let (case, world) = (catalog.case(&shape).unwrap(), world(&mut catalog, &shape));
        let mut sim = Simulation::new(case, world, Arc::new(Swarm::default()), 7);
        sim.keep_trace();
        Self { catalog, text: shape.file(), sim }
    }

    fn settled(environment: &'static str) -> Self {
        Self::new(environment, |catalog, shape| catalog.settled(shape).unwrap())
    }

    fn bare(environment: &'static str) -> Self {
        Self::new(environment, |catalog, shape| catalog.bare(shape).unwrap())
    }

    fn edit(&mut self, edits: impl IntoIterator<Item = FileEdit>) {
        self.text = edits.into_iter().fold(self.text.clone(), |text, edit| edit.apply(&text));
        let spec = spec::parse("cluster.toml", &self.text, &self.catalog.profiles).unwrap();
        self.sim.world.follow_cluster_file(&spec);
        self.sim.want(Arc::new(Case::new(spec, self.sim.case.lock.clone()).unwrap()));
    }

    /// Retires `main-3`, and adds `main-4` on `hv-1`.
    fn exchange_main(&mut self, environment: &str) {
        self.text += "[nodes.main-4]\nrole = 'main'\naddress = '198.18.0.4'\n";
        self.text += &super::machine(environment, 4);
        self.edit([FileEdit::Retire(node("main-3"))]);
    }

    /// Changes the world, and lets the cluster notice it.
    fn happen<T>(&mut self, change: impl FnOnce(&mut World) -> T) {
        change(&mut self.sim.world);
        wait(&mut self.sim.world);
        self.sim.now = self.sim.world.clock_ms();
        self.sim.last_fault_ms = Some(self.sim.now);
    }

    fn observe(&self) -> Observation {
        self.sim.world.observe_in_detail(&self.sim.case.questions)
    }

    fn plan(&self) -> Plan {
        self.sim.case.plan_in_detail(&self.observe()).unwrap()
    }

    fn has_step(&self, id: &str) -> bool {
        self.plan().steps.iter().any(|step| step.id.as_str() == id)
    }

    /// Checks that the plan has no step for `name`, and that its text has these words.
    #[track_caller]
    fn check_waits(&self, name: &str, words: &str) {
        let plan = self.plan();
        let text = render::text(&plan);
        assert!(plan.steps.iter().all(|step| !step.id.as_str().starts_with(&format!("{name}/"))), "{text}");
        assert!(text.contains(words), "{words}:\n{text}");
    }

    fn converge(&mut self) {
        check_convergence(&mut self.sim);
        self.sim.run_out();
        self.sim.ended();
    }
}

fn set(table: &str, key: &str, value: &str) -> FileEdit {
    FileEdit::Set(table.to_owned(), key.to_owned(), value.to_owned())
}

fn agree(consent: &str) -> FileEdit {
    FileEdit::Agree(consent.to_owned())
}

#[track_caller]
fn check_refused<T: std::fmt::Debug>(result: Result<T, String>, words: &str) {
    let why = result.unwrap_err();
    assert!(why.contains(words), "{why}");
}

#[test]
fn one_plan_has_the_machines_and_the_cluster_and_shows_each_machine() {
    let plan = Story::bare("proxmox").plan();
    assert_eq!((&plan.waiting, lint::lint(&plan)), (&Vec::new(), Vec::new()));
    let markdown = render::markdown(&plan, &render::TextContext::default());
    for text in [render::text_in(&plan, 1), render::text_in(&plan, 2), markdown] {
        for words in ["on hv-3 (id 103) at 198.18.0.3/16", "on hv-2 (id 201) at 198.18.1.1/16", "storage local-lvm"] {
            assert!(text.contains(words), "{words}:\n{text}");
        }
    }
    let mut json = Vec::new();
    codec::write(&plan, &mut json).unwrap();
    assert_eq!(codec::read(str::from_utf8(&json).unwrap()).unwrap(), plan);
}

#[test]
fn a_provisioning_continues_after_each_stage() {
    for stage in 1..=World::PROVISIONING_STAGES {
        let mut story = Story::bare("libvirt");
        story.sim.world.interrupt_provisioning(&node("main-2"), stage);
        story.sim.begin_in(0);
        story.sim.run_out();
        story.sim.ended();
        let resumes = render::text(&story.plan()).contains("an earlier run began it; its disks stay");
        assert_eq!(resumes, stage < World::PROVISIONING_STAGES, "stage {stage}");
        story.converge();
    }
}

#[test]
fn an_unfinished_machine_gets_a_corrected_address() {
    let mut story = Story::bare("libvirt");
    story.sim.world.interrupt_provisioning(&node("work-01"), 2);
    story.sim.begin_in(0);
    story.sim.run_out();
    story.sim.ended();
    story.edit([set("nodes.work-01", "address", "'198.18.1.9'")]);
    story.converge();
    let address = story.observe().details.machine(&node("work-01")).and_then(|machine| machine.address);
    assert_eq!(address, Some(std::net::Ipv4Addr::new(198, 18, 1, 9)));
}

#[test]
fn a_lost_main_is_replaced_only_when_every_hypervisor_denies_having_it() {
    let mut story = Story::settled("libvirt");
    story.happen(|world| world.destroy_machine(&node("main-3")));
    for (silent, words) in [("hv-3", "the hypervisor hv-3 does not answer"), ("hv-1", "its machine may be on hv-1")] {
        story.happen(|world| world.set_hypervisor_silent(silent, true));
        story.check_waits("main-3", words);
        story.happen(|world| world.set_hypervisor_silent(silent, false));
    }
    assert!(story.has_step("main-3/machine") && story.has_step("main-3/etcd-member/remove"));
    story.converge();
}

#[test]
fn the_guests_of_a_silent_hypervisor_answer_only_with_a_host_key() {
    let (mut story, main) = (Story::settled("libvirt"), node("main-3"));
    story.happen(|world| world.set_hypervisor_silent("hv-3", true));
    assert!(story.observe().host(&main).is_none() && story.observe().host(&node("main-2")).is_some());
    story.check_waits("main-3", "the hypervisor hv-3 does not answer");
    let key = "'ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJdD7y3aLq454yWBdwLWbieU1ebz9/cu7/QEXn9OIeZJ'";
    story.edit([set("nodes.main-3", "ssh.host-key", key)]);
    assert!(story.observe().host(&main).is_some());
}

#[test]
fn a_silent_hypervisor_holds_up_only_its_own_machines() {
    let mut story = Story::settled("libvirt");
    story.sim.world.pin_host_keys();
    story.happen(|world| world.set_hypervisor_silent("hv-3", true));
    assert_eq!(story.plan().standing(), fmp_plan::Standing::InSync);
    story.text += "[nodes.work-02]\nrole = 'work'\naddress = '198.18.1.2'\nvm.host = 'hv-1'\n\
                   [nodes.work-03]\nrole = 'work'\naddress = '198.18.1.3'\nvm.host = 'hv-3'\n";
    story.edit([]);
    story.happen(|world| world.power_off(&node("work-01")));
    assert!(story.has_step("work-01/machine") && story.has_step("work-02/machine"));
    story.check_waits("work-03", "the hypervisor hv-3 does not answer");
}

#[test]
fn a_blind_token_removes_no_member_and_makes_no_machine() {
    let mut story = Story::settled("proxmox");
    story.sim.world.pin_host_keys();
    story.happen(|world| (world.power_off(&node("main-3")), world.set_token_blind(true)));
    story.check_waits("main-3", "the id 103 is taken");
    story.edit([set("nodes.main-3", "vm.id", "999")]);
    story.check_waits("main-3", "its machine with the id 103 is found");
    story.happen(|world| world.set_token_blind(false));
    story.check_waits("main-3", "write hv-3 (id 103) there");
}

#[test]
fn a_moved_table_gets_no_second_machine() {
    let mut story = Story::settled("libvirt");
    story.edit([set("nodes.main-3", "vm.host", "'hv-1'")]);
    story.check_waits("main-3", "write hv-3 there");
    story.happen(|world| world.stop_hypervisor("hv-3"));
    story.check_waits("main-3", "its machine may be on hv-3");
    story.edit([set("environment", "hosts", "['hv-1', 'hv-2']")]);
    story.check_waits("main-3", "its machine on hv-3 is found");
    story.happen(|world| world.power_off(&node("main-2")));
    story.check_waits("main-3", "the API says where its machine was");
    story.edit([agree("destroyed main-3")]);
    assert!(story.has_step("main-3/machine") && story.plan().consents.contains("destroyed main-3"));
}

#[test]
fn the_invariant_finds_a_second_machine() {
    let mut story = Story::settled("libvirt");
    story.edit([set("nodes.main-3", "vm.host", "'hv-1'")]);
    story.happen(|world| world.stop_hypervisor("hv-3"));
    let spec = &story.sim.case.spec;
    let request = Box::new(spec.machine_request(&spec.nodes["main-3"]).unwrap());
    _ = story
        .sim
        .world
        .apply(&fmp_exec::Context::default(), &step("twin", "main-3", Action::ProvisionMachine { request }));
    story.sim.invariants.judge_events(story.sim.world.events());
    assert_eq!(story.sim.violations(), [Violation::SecondMachine(node("main-3"))]);
}

#[test]
fn only_the_servers_own_bmc_replaces_the_consent() {
    let (mut story, main) = (Story::settled("redfish"), node("main-3"));
    story.exchange_main("redfish");
    story.happen(|world| world.power_off(&main));
    for (fault, why) in
        [(BmcFault::Silent, "its BMC does not answer"), (BmcFault::OtherServer, "manages another server")]
    {
        story.happen(|world| world.set_bmc_fault(&main, Some(fault)));
        story.check_waits("main-3", why);
        story.check_waits("main-3", "consent = [\"destroyed main-3\"]");
        check_refused(safety::permit_switch_off(&story.sim.case.spec, &story.observe(), &main), why);
    }
    story.happen(|world| world.set_bmc_fault(&main, None));
    assert!(story.has_step("main-3/retire/member") && story.plan().consents.is_empty());
    story.converge();
    story.happen(|world| world.switch_machine(&main, Power::On).unwrap());
    assert!(story.has_step("main-3/retire/stop") && story.has_step("main-3/retire/keys"));
    story.converge();
    assert_eq!(story.sim.world.running_units(&main), Vec::<String>::new());
}

#[test]
fn a_machine_that_may_restart_leaves_only_after_it_was_switched_off() {
    let (mut story, main) = (Story::settled("libvirt"), node("main-3"));
    story.exchange_main("libvirt");
    story.happen(|world| world.power_off(&main));
    assert!(story.has_step("main-3/retire/on") && !story.has_step("main-3/retire/member"));
    story.happen(|world| world.switch_machine(&main, Power::Off).unwrap());
    assert!(story.has_step("main-3/retire/member"));
    story.converge();
    let note = safety::permit_switch_on(&story.sim.case.spec, &story.observe(), &main).unwrap();
    assert!(note.unwrap().contains("run `fmp apply` when it has booted"));
}

#[test]
fn a_definition_that_a_migration_may_have_left_behind_is_no_proof() {
    let (mut story, main) = (Story::settled("libvirt"), node("main-3"));
    story.sim.world.pin_host_keys();
    story.happen(|world| (world.set_reachable(&main, false), world.set_hypervisor_silent("hv-2", true)));
    let mut seen = story.observe();
    let Some(Fact::Known(machine)) = seen.details.machines.get_mut(&main) else { panic!("main-3 has no machine") };
    machine.running = false;
    fmp_exec::absence::weigh(&mut seen, &story.sim.case.questions);
    assert!(!seen.is_off(&main), "its Node is Ready");
    story.exchange_main("libvirt");
    story.happen(|world| world.switch_machine(&main, Power::Off).unwrap());
    story.check_waits("main-3", "hv-2 answers, since its machine may have migrated there");
}

#[test]
fn a_machine_under_high_availability_leaves_while_it_is_off_only_with_the_consent() {
    let (mut story, main) = (Story::settled("proxmox"), node("main-3"));
    story.exchange_main("proxmox");
    // The machine is off and may restart, as it is under high availability after `fmp machines off`.
    story.happen(|world| world.power_off(&main));
    assert!(story.has_step("main-3/retire/on") && !story.has_step("main-3/retire/member"));
    assert!(format!("{:?}", story.plan()).contains("without high availability"));
    story.edit([agree("destroyed main-3")]);
    assert!(story.has_step("main-3/retire/member") && !story.has_step("main-3/retire/on"));
}

#[test]
fn a_machine_is_switched_off_only_if_the_cluster_can_spare_it() {
    let mut story = Story::settled("libvirt");
    let permit = |story: &Story, name| safety::permit_switch_off(&story.sim.case.spec, &story.observe(), &node(name));
    check_refused(permit(&story, "work-01"), "consent = [\"outage work-01\"]");
    story.edit([agree("outage work-01")]);
    assert_eq!(permit(&story, "work-01"), Ok(()));
    story.happen(|world| world.set_network_part(&node("main-3"), 1));
    assert_eq!(permit(&story, "main-3"), Ok(()));
    check_refused(permit(&story, "main-2"), "2 of etcd's 3 voters stay healthy");
    story.happen(|world| world.set_hypervisor_silent("hv-3", true));
    check_refused(permit(&story, "main-3"), "the state of main-3 is unknown");
}

#[test]
fn only_a_machine_that_has_left_is_deleted_and_only_with_its_consent() {
    let (mut story, main) = (Story::settled("libvirt"), node("main-3"));
    let permit = |story: &Story| safety::permit_deletion(&story.sim.case.spec, &story.observe(), &main);
    check_refused(permit(&story), "rename its table to [retired.main-3]");
    story.exchange_main("libvirt");
    check_refused(permit(&story), "etcd has its member");
    story.converge();
    story.check_waits("main-3", "its machine on hv-3 stays, with its disks");
    story.edit([agree("delete-machine main-1")]);
    check_refused(permit(&story), "consent = [\"delete-machine main-3\"]");
    story.edit([agree("delete-machine main-3")]);
    assert_eq!(permit(&story), Ok(()));
    let servers = Story::settled("redfish");
    check_refused(safety::permit_deletion(&servers.sim.case.spec, &servers.observe(), &main), "FMP did not make");
}

#[test]
fn a_machine_at_another_address_is_neither_switched_off_nor_deleted() {
    let (mut story, main) = (Story::settled("libvirt"), node("main-3"));
    story.exchange_main("libvirt");
    story.converge();
    story.edit([agree("delete-machine main-3")]);
    let mut seen = story.observe();
    let Some(Fact::Known(machine)) = seen.details.machines.get_mut(&main) else { panic!("main-3 has no machine") };
    machine.address = Some(std::net::Ipv4Addr::new(192, 0, 2, 13));
    check_refused(safety::permit_deletion(&story.sim.case.spec, &seen, &main), "has the address 192.0.2.13");
    check_refused(safety::permit_switch_off(&story.sim.case.spec, &seen, &main), "has the address 192.0.2.13");
}

#[test]
fn the_plan_and_the_doctor_name_a_hypervisor_with_a_quorum_and_the_doctor_other_sizes() {
    let mut story = Story::settled("libvirt");
    let found = |story: &Story| {
        let problems = doctor::diagnose_in_detail(&story.sim.case.spec, &story.observe(), &story.plan());
        let of_machines = problems.into_iter().filter(|problem| problem.kind >= doctor::Kind::MachineUnknown);
        of_machines.map(|it| format!("{} {}: {}", it.subject, it.kind.as_str(), it.evidence[0])).collect::<Vec<_>>()
    };
    assert_eq!((found(&story), story.plan().notes), (Vec::new(), Vec::new()));
    story.happen(|world| (world.destroy_machine(&node("main-3")), world.set_storage_full("hv-3", true)));
    story.edit([set("nodes.main-3", "vm.host", "'hv-1'"), set("nodes.main-1", "vm.cpus", "9")]);
    assert!(render::text(&story.plan()).contains("note: hypervisor hv-1: it holds 2 of 3 main nodes"));
    story.converge();
    story.sim.world.pin_host_keys();
    story.happen(|world| world.set_hypervisor_silent("hv-2", true));
    let cpus = story.observe().details.machines["main-1"].as_ref().map_known(|machine| machine.cpus);
    let Fact::Known(Some(cpus)) = cpus else { panic!("{cpus:?}") };
    let expected = [
        "cluster placement: hv-1 holds 2 of 3 main nodes".to_owned(),
        format!("main-1 machine-size: cpus: it has {cpus}, cluster.toml wants 9"),
        "main-2 machine-unknown: the hypervisor hv-2 does not answer".to_owned(),
        "work-01 machine-unknown: the hypervisor hv-2 does not answer".to_owned(),
    ];
    assert_eq!(found(&story), expected);
}
