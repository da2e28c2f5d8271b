//! Virtual machines from a cloud image, on any hypervisor.
//!
//! [`VirtualMachines`] is the environment. It owns all that hypervisors have in common: which machine belongs to which node, the
//! first boot, and the host keys. It keeps its state in the descriptions of the machines. To support another hypervisor, implement
//! [`Hypervisor`].

mod api;
mod check;
mod description;
mod error;
mod guest;
mod image;
mod iso;
mod link;
#[doc(hidden)]
pub mod memory;
mod provision;
mod seed;
mod survey;
#[cfg(test)]
mod tests;

use std::{
    collections::BTreeMap,
    net::Ipv4Addr,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

pub use api::{Absence, Hypervisor, Listing, NewVm, SYSTEM_SERIAL, Slot, Vm};
use description::{Description, Stage};
pub use error::HypervisorError;
use fmp_core::{
    NodeName,
    observed::{Fact, Machine, MachineSurvey},
    resource::{MachineRequest, VirtualMachine},
};
use fmp_exec::{
    Applied, Effect, Environment, Failure, FailureKind, Retry, Task,
    provider::{Mismatch, Power},
};
use guest::{Guest, GuestError};
pub use guest::{Guests, SshGuests};
pub use image::{Image, ImageFile};
pub use link::MachineLink;
use provision::{EMULATED_BOOT_LIMIT, Provisioning, half_deleted};
use survey::{Found, Made};
use tokio::{sync::OnceCell, time::Instant};

/// The virtual machines of one cluster.
#[derive(Debug)]
pub struct VirtualMachines {
    cluster: String,
    slots: BTreeMap<NodeName, Slot>,
    image: Image,
    hypervisor: Arc<dyn Hypervisor>,
    guests: Arc<dyn Guests>,
    /// For each hypervisor, whether it is known to have the image.
    images: Mutex<BTreeMap<String, Arc<OnceCell<()>>>>,
    /// The host keys of finished machines. They stay known if a hypervisor stops answering.
    keys: Mutex<BTreeMap<NodeName, String>>,
    /// The last list that was made to look for a key, and when it arrived.
    search: tokio::sync::Mutex<Option<(Instant, Listing)>>,
}

impl VirtualMachines {
    /// Returns the machines of `cluster`, without asking a hypervisor yet. `slots` has all nodes, also retired ones.
    pub fn new(
        cluster: &str,
        slots: BTreeMap<NodeName, Slot>,
        image: Image,
        hypervisor: Arc<dyn Hypervisor>,
        guests: Arc<dyn Guests>,
    ) -> Self {
        let (images, keys, search) = Default::default();
        Self { cluster: cluster.to_owned(), slots, image, hypervisor, guests, images, keys, search }
    }

    /// Returns the host key of a finished machine, or why it is not known. Calls at the same time share one list.
    async fn lasting_key(&self, node: &NodeName) -> Result<String, String> {
        let (asked, known) = (Instant::now(), || lock(&self.keys).get(node).cloned());
        if let Some(key) = known() {
            return Ok(key);
        }
        let mut search = self.search.lock().await;
        let (_, listing) = if let Some(recent) = search.take().filter(|(arrived, _)| *arrived > asked) {
            search.insert(recent)
        } else {
            let listing = self.list().await;
            search.insert((Instant::now(), listing))
        };
        known().ok_or_else(|| match listing.silent.values().next() {
            Some(error) => format!("its host key is not known, since {error}"),
            None => "no hypervisor has a finished machine for it".to_owned(),
        })
    }

    fn remember_key(&self, description: &Description) {
        match &description.stage {
            Stage::Ready { lasting } => lock(&self.keys).insert(description.node.clone(), lasting.clone()),
            _ => lock(&self.keys).remove(&description.node),
        };
    }

    /// Writes a new stage into the description of a machine.
    async fn record(&self, made: &mut Made, stage: Stage) -> Result<(), HypervisorError> {
        made.description.stage = stage;
        let text = made.description.to_string();
        self.hypervisor.describe(&made.vm, &text).await?;
        made.vm.description = text;
        self.remember_key(&made.description);
        Ok(())
    }

    async fn switch(&self, made: &mut Made, want: Power) -> Result<(), HypervisorError> {
        self.hypervisor.power(&made.vm, want).await?;
        made.vm.is_running = Some(want == Power::On);
        Ok(())
    }

    async fn set_power(&self, node: &NodeName, want: Power) -> Result<Applied, Failure> {
        let listing = self.list().await;
        let mut made = match self.find(node, &listing).await {
            Found::Made(made) => *made,
            Found::Absent(_) => return Err(refusal(format!("{node} has no machine; `fmp apply` creates it"))),
            Found::Unproven(error) => return Err(Failure { effect: Effect::None, ..error.into() }),
            Found::Foreign(why) | Found::Unclear(why) => return Err(refusal(why)),
        };
        let was_there = made.vm.is_running == Some(want == Power::On);
        match (want, made.description.stage.clone()) {
            (Power::Off, _) => self.switch(&mut made, want).await?,
            (Power::On, Stage::Ready { lasting }) => {
                // libvirt keeps the definition of a machine that has migrated away.
                let guest = Guest { guests: &*self.guests, node, limit: EMULATED_BOOT_LIMIT };
                if let Some(silent) = listing.silent.keys().next().filter(|_| !was_there && made.vm.id.is_none())
                    && let Err(GuestError::AddressInUse { seen, .. }) =
                        guest.check_address(made.description.address, &lasting).await
                {
                    return Err(refusal(format!(
                        "a machine has the address of {node} ({seen}), so {node} may run on {silent}; bring {silent} back"
                    )));
                }
                self.switch(&mut made, want).await?;
                // After a person has replaced the key, only the plan's own connection knows the right one.
                if !self.guests.has_own_host_key(node) && self.slots.contains_key(node) {
                    guest.wait_for_login(&lasting).await?;
                }
            }
            (Power::On, Stage::Deleting) => return Err(half_deleted(node)),
            (Power::On, _) => {
                return Err(refusal(format!("the machine of {node} is unfinished; `fmp apply` finishes it")));
            }
        }
        Ok(if was_there { Applied::AlreadyDone } else { Applied::Done })
    }

    async fn remove(&self, node: &NodeName) -> Result<Applied, Failure> {
        let listing = self.list().await;
        let mut made = match self.find(node, &listing).await {
            Found::Made(made) => *made,
            Found::Absent(Absence::Everywhere) => return Ok(Applied::AlreadyDone),
            Found::Absent(Absence::AtItsHost) => {
                let silent = listing.silent.keys().cloned().collect::<Vec<_>>().join(", ");
                return Err(refusal(format!(
                    "the machine of {node} may be on a hypervisor that does not answer: {silent}"
                )));
            }
            Found::Foreign(found) => return Ok(stale(node, "a machine that FMP has made", &found)),
            Found::Unproven(error) => return Err(Failure { effect: Effect::None, ..error.into() }),
            Found::Unclear(why) => return Err(refusal(why)),
        };
        self.switch(&mut made, Power::Off).await?;
        self.record(&mut made, Stage::Deleting).await?;
        self.hypervisor.remove_seed(&made.vm).await?;
        self.hypervisor.delete(&made.vm).await?;
        Ok(Applied::Done)
    }
}

impl Environment for VirtualMachines {
    fn machines(&self) -> Task<'_, Fact<BTreeMap<NodeName, Machine>>> {
        Box::pin(async { Fact::Known(self.survey().await.presumed_machines()) })
    }

    fn machines_in_detail(&self) -> Task<'_, Option<MachineSurvey>> {
        Box::pin(async { Some(self.survey().await) })
    }

    fn provision<'a>(&'a self, node: &'a NodeName, request: &'a MachineRequest) -> Task<'a, Result<Applied, Failure>> {
        Box::pin(async move { Provisioning { machines: self, node, request }.run().await })
    }

    fn host_keys<'a>(&'a self, node: &'a NodeName) -> Task<'a, Fact<Vec<String>>> {
        Box::pin(async { self.lasting_key(node).await.map_or_else(Fact::Unknown, |key| Fact::Known(vec![key])) })
    }

    fn create<'a>(
        &'a self,
        node: &'a NodeName,
        _: Ipv4Addr,
        _: Option<&'a VirtualMachine>,
    ) -> Task<'a, Result<Applied, Failure>> {
        Box::pin(async move { Err(refusal(format!("a hypervisor needs an image and sizes to create {node}"))) })
    }

    fn power<'a>(&'a self, node: &'a NodeName, want: Power) -> Task<'a, Result<Applied, Failure>> {
        Box::pin(self.set_power(node, want))
    }

    fn delete<'a>(&'a self, node: &'a NodeName) -> Task<'a, Result<Applied, Failure>> {
        Box::pin(self.remove(node))
    }
}

impl From<GuestError> for Failure {
    fn from(error: GuestError) -> Self {
        failure(error.to_string())
    }
}

/// Returns a failure before which nothing was changed.
fn refusal(why: String) -> Failure {
    Failure { effect: Effect::None, ..failure(why) }
}

fn failure(why: String) -> Failure {
    Failure { effect: Effect::MayHaveHappened, retry: Retry::Never, kind: FailureKind::Other(why), source: None }
}

fn stale(node: &NodeName, expected: &str, found: &str) -> Applied {
    let what = format!("the machine of {node}");
    Applied::Stale(Mismatch { what, expected: expected.to_owned(), found: found.to_owned() })
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
