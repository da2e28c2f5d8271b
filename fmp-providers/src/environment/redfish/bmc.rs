//! The requests to one BMC.

use std::{
    fmt::Display,
    sync::{Mutex, MutexGuard, OnceLock, PoisonError},
    time::Duration,
};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use fmp_core::{
    Secret,
    observed::{MachineDetail, MachineOrigin},
    resource::MachinePlace,
    spec,
};
use fmp_exec::{Applied, Effect, Failure, provider::Power};
use reqwest::{Method, StatusCode, header::CONTENT_TYPE};
use tokio::time::Instant;

use super::{
    failure,
    system::{System, Systems, error_message},
};
use crate::environment::https::{self, Authorization, Client, Polling, ReadReference, RequestError, Response, Trust};

/// The time limit for a question. BMCs check the password of each request, which takes slow ones several seconds.
const QUESTION_TIMEOUT: Duration = Duration::from_secs(15);

/// The time limit for the request to switch, and again for its effect. Servers cut their power within seconds.
const SWITCH_TIMEOUT: Duration = Duration::from_mins(1);

/// How long a BMC counts as unknown after it has failed. A run observes many times, and a dead server often has a dead BMC.
const FAILURE_LASTS: Duration = Duration::from_mins(1);

/// The BMC of one server.
#[derive(Debug)]
pub(super) struct Bmc {
    client: Client,
    user: String,
    /// Why the BMC has refused the login. It is not tried again, because BMCs lock an account after a few attempts.
    refused_login: OnceLock<String>,
    /// When and why the last observation has failed.
    last_failure: Mutex<Option<(Instant, String)>>,
}

impl Bmc {
    pub(super) fn new(settings: &spec::Bmc, read: ReadReference<'_>) -> Result<Self, String> {
        let unusable = |why: String| format!("the BMC can't be asked: {why}");
        let password = https::read_line(&settings.password, read).map_err(unusable)?;
        let trust = match settings.fingerprint {
            Some(fingerprint) => Trust::Fingerprint(fingerprint),
            None => Trust::of_authorities(settings.ca.as_deref(), read).map_err(unusable)?,
        };
        let login = Secret::new([settings.user.as_bytes(), b":", password.expose()].concat());
        let login = Secret::new(STANDARD.encode(login.expose()));
        let header = Secret::new([b"Basic ", login.expose()].concat());
        let client = Client::new(&settings.url, &trust, Authorization { header, hidden: vec![login, password] });
        Ok(Self {
            client: client.map_err(|error| format!("the BMC {error}"))?,
            user: settings.user.clone(),
            refused_login: OnceLock::new(),
            last_failure: Mutex::default(),
        })
    }

    /// Reads the power and the UUID. Only the state `Off` counts as off.
    pub(super) async fn observe(&self) -> Result<MachineDetail, String> {
        let recent = self.last_failure().clone().filter(|(when, _)| when.elapsed() < FAILURE_LASTS);
        if let Some((_, why)) = recent {
            return Err(why);
        }
        let system =
            self.system().await.inspect_err(|why| *self.last_failure() = Some((Instant::now(), why.clone())))?;
        let mut detail = MachineDetail::new(MachineOrigin::Server, !system.is(Power::Off));
        detail.uuid = system.uuid.map(|uuid| self.client.quoted(&uuid));
        detail.place = Some(MachinePlace::new(self.client.url().authority(), None));
        Ok(detail)
    }

    /// Cuts the power or switches it on, and waits until the BMC reports the new state.
    pub(super) async fn switch(&self, want: Power) -> Result<Applied, Failure> {
        let system = self.system().await.map_err(|why| failure(Effect::None, why))?;
        if system.is(want) {
            return Ok(Applied::AlreadyDone);
        }
        if let Err(refusal) = self.reset(&system, want).await {
            // Some BMCs refuse the request if the server has reached the state in the meantime.
            return if self.system().await.is_ok_and(|system| system.is(want)) {
                Ok(Applied::Done)
            } else {
                Err(refusal)
            };
        }
        let mut polling = Polling::within(SWITCH_TIMEOUT);
        loop {
            let why = match self.system().await {
                Ok(system) if system.is(want) => return Ok(Applied::Done),
                Ok(System { power_state, .. }) => self.about(format_args!(
                    "has accepted the request, and still reports `{}` after {} s",
                    self.client.quoted(&power_state.unwrap_or_default()),
                    SWITCH_TIMEOUT.as_secs()
                )),
                Err(why) => why,
            };
            if !polling.is_due_again().await {
                return Err(failure(Effect::MayHaveHappened, why));
            }
        }
    }

    async fn reset(&self, system: &System, want: Power) -> Result<(), Failure> {
        let unanswered = |error: RequestError| {
            failure(if error.may_have_arrived() { Effect::MayHaveHappened } else { Effect::None }, self.about(error))
        };
        let target = system.reset_target();
        let target =
            target.ok_or_else(|| failure(Effect::None, self.about("offers no action to switch the server")))?;
        let body = if want == Power::On { r#"{"ResetType":"On"}"# } else { r#"{"ResetType":"ForceOff"}"# };
        let request = self.client.request(Method::POST, target).map_err(unanswered)?;
        let request = request.header(CONTENT_TYPE, "application/json").body(body);
        let response = https::send(request, SWITCH_TIMEOUT).await.map_err(unanswered)?;
        match response.status {
            status if status.is_success() => Ok(()),
            status if status.is_client_error() => Err(failure(Effect::None, self.refusal(&response))),
            _ => Err(failure(Effect::MayHaveHappened, self.refusal(&response))),
        }
    }

    async fn system(&self) -> Result<System, String> {
        let path = self.client.url().path();
        let response = self.get(path).await?;
        if !response.status.is_success() && response.status != StatusCode::NOT_FOUND {
            return Err(self.refusal(&response));
        }
        match serde_json::from_slice::<System>(&response.body) {
            Ok(system) if response.status.is_success() && system.power_state.is_some() => Ok(system),
            Ok(_) | Err(_) => {
                let systems = self.list_of_systems().await.unwrap_or_default();
                Err(self.about(format_args!("reports no power state at {path}{systems}")))
            }
        }
    }

    /// The end of a sentence that names the BMC's systems. Each vendor has other names for them.
    async fn list_of_systems(&self) -> Option<String> {
        let Systems { members } = serde_json::from_slice(&self.get("/redfish/v1/Systems").await.ok()?.body).ok()?;
        let paths: Vec<String> = members.into_iter().map(|link| link.path).collect();
        (!paths.is_empty()).then(|| format!("; it has the systems {}", self.client.quoted(&paths.join(", "))))
    }

    async fn get(&self, path: &str) -> Result<Response, String> {
        if let Some(why) = self.refused_login.get() {
            return Err(why.clone());
        }
        let request = self.client.request(Method::GET, path).map_err(|error| self.about(error))?;
        https::send(request, QUESTION_TIMEOUT).await.map_err(|error| self.about(error))
    }

    fn refusal(&self, Response { status, body, .. }: &Response) -> String {
        let user = &self.user;
        if *status == StatusCode::UNAUTHORIZED {
            let why = || self.about(format_args!("does not accept the user `{user}` with this password"));
            return self.refused_login.get_or_init(why).clone();
        }
        let message = error_message(body).map(|message| format!(": {}", self.client.quoted(&message)));
        self.about(format_args!("answers the user `{user}` with {status}{}", message.unwrap_or_default()))
    }

    /// A sentence whose subject is this BMC.
    fn about(&self, predicate: impl Display) -> String {
        format!("the BMC {} {predicate}", self.client.url().authority())
    }

    fn last_failure(&self) -> MutexGuard<'_, Option<(Instant, String)>> {
        self.last_failure.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
