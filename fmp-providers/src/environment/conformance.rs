//! Checks that every environment for machines must pass.
//!
//! A check that fails panics with what it has found. To test an environment, implement [`Bed`] for it and run [`all`]. Also run
//! [`transport::conformance`](crate::transport::conformance) on the transport to the environment's machines.

use std::{collections::BTreeMap, net::Ipv4Addr};

use fmp_core::{
    NodeName,
    observed::{Fact, Machine, MachineDetail, MachineOrigin},
    resource::{MachineRequest, VirtualMachine},
};
use fmp_exec::{Applied, Effect, Environment, Failure, Task, provider::Power};

#[cfg(test)]
mod tests;

/// An environment, and a machine that the checks may create and delete.
pub trait Bed: Send + Sync {
    /// The environment under test.
    fn environment(&self) -> &dyn Environment;

    /// The name of the machine. The machine does not exist before and after the checks.
    fn node(&self) -> NodeName;

    /// The address of the machine.
    fn address(&self) -> Ipv4Addr;

    /// The size of the machine if it is a virtual machine, or `None` for another kind of machine.
    fn vm(&self) -> Option<VirtualMachine> {
        None
    }

    /// The request for the machine if the environment [provisions](Environment::provision) its machines.
    fn request(&self) -> Option<MachineRequest> {
        None
    }

    /// Another address of the same network, which no machine has.
    fn other_address(&self) -> Ipv4Addr;

    /// Tries to run a program on the machine. The error says why no program can be run.
    fn answers(&self) -> Task<'_, Result<(), String>>;

    /// Writes `words` to a file on the machine's disk.
    fn write<'a>(&'a self, words: &'a str) -> Task<'a, ()>;

    /// Reads the words that [`Self::write`] has written, or `None` if the disk does not have them.
    fn read(&self) -> Task<'_, Option<String>>;
}

/// Runs every check, in the order of a machine's life.
pub async fn all(bed: &dyn Bed) {
    what_is_not_there_is_known_to_be_absent(bed).await;
    a_machine_is_made_once_and_answers(bed).await;
    details_and_host_keys_are_reported(bed).await;
    an_address_is_for_life(bed).await;
    power_is_cut_and_comes_back(bed).await;
    what_is_deleted_is_gone(bed).await;
}

/// Checks that a machine that was never created is absent, not unknown. Such a machine can't be switched on, and deleting it
/// changes nothing.
pub async fn what_is_not_there_is_known_to_be_absent(bed: &dyn Bed) {
    assert_eq!(observed_machine(bed).await, None, "the machine exists before it was created");
    for want in [Power::On, Power::Off] {
        let Err(failure) = bed.environment().power(&bed.node(), want).await else {
            panic!("a machine that does not exist was switched {want:?}");
        };
        assert_eq!(failure.effect, Effect::None, "nothing can have happened: {failure}");
    }
    expect_result(bed.environment().delete(&bed.node()).await, &Applied::AlreadyDone, "deleting what is not there");
}

/// Checks that a machine answers as soon as the environment has reported it as created, and that creating the machine again
/// changes nothing.
pub async fn a_machine_is_made_once_and_answers(bed: &dyn Bed) {
    let create = async || create(bed, bed.address()).await;
    expect_result(create().await, &Applied::Done, "making a machine");
    wait_for_answer(bed).await;
    bed.write("made once").await;
    expect_result(create().await, &Applied::AlreadyDone, "making it again");
    assert_eq!(bed.read().await.as_deref(), Some("made once"), "making it again keeps its disk");
    assert_eq!(is_running(bed).await, Some(true));
}

/// Checks that an environment which provisions machines reports a finished one with its place, its address and one host key.
pub async fn details_and_host_keys_are_reported(bed: &dyn Bed) {
    let Some(request) = bed.request() else { return };
    let survey = bed.environment().machines_in_detail().await.expect("a fact for each machine");
    let Some(Fact::Known(machine)) = survey.machines.get(&bed.node()) else { panic!("no machine: {survey:?}") };
    assert_eq!((machine.origin, machine.running), (MachineOrigin::Provisioned, true));
    assert_eq!((machine.place.as_ref(), machine.address), (Some(&request.place), Some(request.address)));
    let keys = bed.environment().host_keys(&bed.node()).await;
    assert_eq!(keys.known().map(Vec::len), Some(1), "only the lasting host key is trusted: {keys:?}");
}

/// Checks that an existing machine can't be created again with another address, and that the machine still answers afterwards.
pub async fn an_address_is_for_life(bed: &dyn Bed) {
    let Err(failure) = create(bed, bed.other_address()).await else {
        panic!("a machine with the address {} was created again with {}", bed.address(), bed.other_address());
    };
    assert_eq!(failure.effect, Effect::None, "nothing can have happened: {failure}");
    wait_for_answer(bed).await;
}

/// Checks that cutting a machine's power takes effect at once and is visible. After the machine is switched on again, it answers
/// and its disk is unchanged.
pub async fn power_is_cut_and_comes_back(bed: &dyn Bed) {
    let power = async |want| bed.environment().power(&bed.node(), want).await;
    expect_result(power(Power::On).await, &Applied::AlreadyDone, "switching on what runs");
    bed.write("before the cut").await;
    expect_result(power(Power::Off).await, &Applied::Done, "cutting the power");
    assert_eq!(is_running(bed).await, Some(false), "after its power was cut");
    assert!(bed.answers().await.is_err(), "a machine without power answers");
    if let Some(survey) = bed.environment().machines_in_detail().await {
        let machine = survey.machines.get(&bed.node()).and_then(Fact::known);
        assert_eq!(machine.map(|machine| machine.may_restart), Some(false), "it may start again by itself");
    }
    expect_result(power(Power::Off).await, &Applied::AlreadyDone, "cutting it again");
    expect_result(power(Power::On).await, &Applied::Done, "switching on");
    wait_for_answer(bed).await;
    assert_eq!(is_running(bed).await, Some(true));
    assert_eq!(bed.read().await.as_deref(), Some("before the cut"), "what was on its disk");
}

/// Checks that deleting a running machine removes the machine and its disk. A new machine of the same name has an empty disk.
pub async fn what_is_deleted_is_gone(bed: &dyn Bed) {
    let delete = async || bed.environment().delete(&bed.node()).await;
    expect_result(delete().await, &Applied::Done, "deleting");
    assert_eq!(observed_machine(bed).await, None, "after it was deleted");
    assert!(bed.answers().await.is_err(), "a machine that was deleted answers");
    expect_result(delete().await, &Applied::AlreadyDone, "deleting it again");
    expect_result(create(bed, bed.address()).await, &Applied::Done, "making one of the same name");
    wait_for_answer(bed).await;
    assert_eq!(bed.read().await, None, "the disk of the one before");
    expect_result(delete().await, &Applied::Done, "deleting the second one");
}

/// Returns the test's machine as the environment reports it, or `None` if the machine does not exist.
async fn observed_machine(bed: &dyn Bed) -> Option<Machine> {
    let machines: Fact<BTreeMap<NodeName, Machine>> = bed.environment().machines().await;
    let Fact::Known(mut machines) = machines else { panic!("its own machines are unknown: {machines:?}") };
    machines.remove(&bed.node())
}

/// Returns whether the test's machine is running, or `None` if the machine does not exist.
async fn is_running(bed: &dyn Bed) -> Option<bool> {
    // The plain list has a server as running, since only the cluster can confirm that a BMC belongs to it.
    if let Some(survey) = bed.environment().machines_in_detail().await
        && let Some(Fact::Known(machine @ MachineDetail { origin: MachineOrigin::Server, .. })) =
            survey.machines.get(&bed.node())
    {
        return Some(machine.running);
    }
    observed_machine(bed).await.map(|machine| machine.running)
}

async fn create(bed: &dyn Bed, address: Ipv4Addr) -> Result<Applied, Failure> {
    let Some(mut request) = bed.request() else {
        return bed.environment().create(&bed.node(), address, bed.vm().as_ref()).await;
    };
    request.address = address;
    bed.environment().provision(&bed.node(), &request).await
}

async fn wait_for_answer(bed: &dyn Bed) {
    if let Err(why) = bed.answers().await {
        panic!("a machine that is on does not answer: {why}");
    }
}

#[track_caller]
fn expect_result(ended: Result<Applied, Failure>, wanted: &Applied, what: &str) {
    match ended {
        Ok(applied) => assert_eq!(&applied, wanted, "{what}"),
        Err(failure) => panic!("{what}: {failure}"),
    }
}
