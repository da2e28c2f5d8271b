//! Takes a machine from nothing through all [stages](Stage) to a finished one.
//!
//! A stage is recorded only after its work is done, and all work can be repeated. So a run continues where a killed one stopped.

use std::time::Duration;

use fmp_core::{NodeName, resource::MachineRequest};
use fmp_exec::{Applied, Effect, Failure, provider::Power};

use super::{
    NewVm, Slot, VirtualMachines,
    description::{Description, Stage},
    failure,
    guest::{Guest, GuestError},
    refusal,
    seed::{self, Seed},
    stale,
    survey::{Found, Made},
};
use crate::pki;

/// The time limit for a first boot, which usually takes less than a minute. On an emulated processor it takes several.
const BOOT_LIMIT: Duration = Duration::from_mins(10);
pub(super) const EMULATED_BOOT_LIMIT: Duration = Duration::from_mins(30);

/// The provisioning of one machine.
pub(super) struct Provisioning<'a> {
    pub(super) machines: &'a VirtualMachines,
    pub(super) node: &'a NodeName,
    pub(super) request: &'a MachineRequest,
}

impl Provisioning<'_> {
    pub(super) async fn run(&self) -> Result<Applied, Failure> {
        let Self { machines, node, request } = *self;
        let listing = machines.list().await;
        let expected = format!("no machine, or an unfinished one on {}", request.place);
        let made = match machines.find(node, &listing).await {
            Found::Made(made) => Some(*made),
            Found::Absent(_) => None,
            Found::Foreign(found) => return Ok(stale(node, &expected, &found)),
            Found::Unproven(error) => return Err(Failure { effect: Effect::None, ..error.into() }),
            Found::Unclear(why) => return Err(refusal(why)),
        };
        if let Some(made) = &made {
            let Description { address, stage, .. } = &made.description;
            if *address != request.address && !matches!(stage, Stage::Created | Stage::Seeded { .. }) {
                return Err(refusal(format!(
                    "the machine of {node} has the address {address}, which can't change; write it back, or delete the machine"
                )));
            }
            match stage {
                Stage::Ready { .. } => return Ok(Applied::AlreadyDone),
                Stage::Deleting => return Err(half_deleted(node)),
                _ if made.place() != request.place => {
                    return Ok(stale(node, &expected, &format!("one on {}", made.place())));
                }
                _ => {}
            }
        }
        let ours = listing.machines.iter().filter(|vm| Description::owner(&machines.cluster, vm).is_some());
        let mut descriptions = ours.filter_map(|vm| Description::read(&vm.description));
        if let Some(other) = descriptions.find(|other| other.address == request.address && other.node != *node) {
            let Description { address, node: other, .. } = other;
            return Err(refusal(format!(
                "the machine of {other} has the address {address}; delete it, or give {node} another"
            )));
        }
        let made = match made {
            Some(made) => made,
            None => self.create().await?,
        };
        self.finish(made).await.map_err(|failure| Failure { effect: Effect::MayHaveHappened, ..failure })?;
        Ok(Applied::Done)
    }

    /// Checks that nothing on this computer or in the network speaks against a new machine.
    pub(super) async fn check_new(&self) -> Result<(), Failure> {
        let Self { machines, node, request } = *self;
        if machines.guests.has_own_host_key(node) {
            return Err(refusal(format!("a new machine generates its host key; remove `host-key` of {node}")));
        }
        if request.image != machines.image.sha256() {
            return Err(refusal(format!("the plan for {node} has another image than cluster.toml; plan again")));
        }
        self.check_address(&self.seed("")?).await
    }

    async fn create(&self) -> Result<Made, Failure> {
        let Self { machines, node, request } = *self;
        self.check_new().await?;
        let (uuid, mac) = identifiers().map_err(|error| refusal(error.to_string()))?;
        self.store_image().await?;
        let (cluster, address) = (machines.cluster.clone(), request.address);
        let description = Description { cluster, node: node.clone(), uuid, mac, address, stage: Stage::Created };
        let slot = Slot::new(&machines.cluster, node, &request.place.host, request.place.id);
        let (uuid, mac, text, image) = (&description.uuid, &description.mac, description.to_string(), &machines.image);
        machines.hypervisor.create(&NewVm { slot: &slot, uuid, mac, description: &text, request, image }).await?;
        match machines.find(node, &machines.list().await).await {
            Found::Made(made) if made.description == description => Ok(*made),
            Found::Unproven(error) => Err(Failure { effect: Effect::MayHaveHappened, ..error.into() }),
            _ => Err(failure(format!(
                "{} does not list the new machine {}; check FMP's privileges",
                slot.host, slot.name
            ))),
        }
    }

    async fn finish(&self, mut made: Made) -> Result<(), Failure> {
        let (machines, guest) = (self.machines, self.guest());
        // A power cut during the first boot can leave cloud-init convinced that it has done its work. With other settings, FMP may
        // be unable to log in. A new seed repairs both.
        if let Stage::Seeded { settings, .. } = &made.description.stage
            && (made.vm.is_running != Some(true) || *settings != seed::settings(self.request))
        {
            machines.record(&mut made, Stage::Created).await?;
        }
        loop {
            let next = match made.description.stage.clone() {
                Stage::Created => self.prepare(&mut made).await?,
                Stage::Seeded { temporary, .. } => {
                    machines.switch(&mut made, Power::On).await?;
                    let lasting = guest.generate_key(&temporary).await;
                    if matches!(lasting, Err(GuestError::AddressInUse { .. })) {
                        // Two machines with one address disturb each other.
                        machines.switch(&mut made, Power::Off).await?;
                    }
                    Stage::Switching { lasting: lasting?, temporary }
                }
                Stage::Switching { temporary, lasting } => {
                    machines.switch(&mut made, Power::On).await?;
                    guest.switch_key(&temporary, &lasting).await?;
                    Stage::Switched { lasting }
                }
                Stage::Switched { lasting } => {
                    machines.hypervisor.remove_seed(&made.vm).await?;
                    machines.switch(&mut made, Power::On).await?;
                    guest.wait_for_login(&lasting).await?;
                    Stage::Ready { lasting }
                }
                Stage::Ready { .. } => return Ok(()),
                Stage::Deleting => return Err(half_deleted(self.node)),
            };
            machines.record(&mut made, next).await?;
        }
    }

    /// Gives the machine its disks and a new seed.
    async fn prepare(&self, made: &mut Made) -> Result<Stage, Failure> {
        let Self { machines, request, .. } = *self;
        let seed = self.seed(&made.description.mac)?;
        machines.switch(made, Power::Off).await?;
        if made.description.address != request.address {
            self.check_address(&seed).await?;
            made.description.address = request.address;
        }
        self.store_image().await?;
        machines.hypervisor.equip(&made.vm, request, &machines.image, &made.description.mac).await?;
        machines.hypervisor.insert_seed(&made.vm, &seed.iso).await?;
        Ok(Stage::Seeded { temporary: seed.host_key, settings: seed::settings(request) })
    }

    /// Stores the image on the machine's hypervisor, once for all machines there.
    async fn store_image(&self) -> Result<(), Failure> {
        let (machines, host) = (self.machines, &self.request.place.host);
        let stored = super::lock(&machines.images).entry(host.clone()).or_default().clone();
        stored.get_or_try_init(|| machines.hypervisor.store_image(host, &machines.image)).await?;
        Ok(())
    }

    async fn check_address(&self, unused: &Seed) -> Result<(), Failure> {
        let checked = self.guest().check_address(self.request.address, &unused.host_key).await;
        checked.map_err(|error| refusal(error.to_string()))
    }

    fn seed(&self, mac: &str) -> Result<Seed, Failure> {
        Seed::new(self.node, self.request, mac).map_err(|error| refusal(format!("no host key can be created: {error}")))
    }

    fn guest(&self) -> Guest<'_> {
        let limit = if self.request.is_emulated { EMULATED_BOOT_LIMIT } else { BOOT_LIMIT };
        Guest { guests: &*self.machines.guests, node: self.node, limit }
    }
}

pub(super) fn half_deleted(node: &NodeName) -> Failure {
    refusal(format!("the machine of {node} is partly deleted; run `fmp machines delete {node}` again"))
}

/// Returns a random UUID, and a random hardware address from the range for local use.
fn identifiers() -> Result<(String, String), pki::PkiError> {
    let mac: String = pki::random::<5>()?.iter().map(|byte| format!(":{byte:02x}")).collect();
    Ok((pki::random_uuid()?, format!("02{mac}")))
}
