//! The parts of Redfish's JSON that FMP reads. Vendors leave out properties or set them to `null`, so all are optional.

use fmp_exec::provider::Power;
use serde::Deserialize;

/// A [`ComputerSystem`](https://redfish.dmtf.org/schemas/v1/ComputerSystem.json).
#[derive(Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub(super) struct System {
    #[serde(rename = "UUID")]
    pub(super) uuid: Option<String>,
    /// `On`, `Off`, `PoweringOn`, `PoweringOff` or `Paused`.
    pub(super) power_state: Option<String>,
    actions: Option<Actions>,
}

#[derive(Debug, Deserialize)]
struct Actions {
    #[serde(rename = "#ComputerSystem.Reset")]
    reset: Option<Action>,
}

#[derive(Debug, Deserialize)]
struct Action {
    target: Option<String>,
}

impl System {
    /// Whether the system has reached this state. During a transition it is neither on nor off.
    pub(super) fn is(&self, power: Power) -> bool {
        self.power_state.as_deref() == Some(if power == Power::On { "On" } else { "Off" })
    }

    /// Where requests to switch the system go.
    pub(super) fn reset_target(&self) -> Option<&str> {
        self.actions.as_ref()?.reset.as_ref()?.target.as_deref()
    }
}

/// The collection of a BMC's systems.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub(super) struct Systems {
    pub(super) members: Vec<Link>,
}

#[derive(Debug, Deserialize)]
pub(super) struct Link {
    #[serde(rename = "@odata.id")]
    pub(super) path: String,
}

/// Returns the most specific message in an error response. Some BMCs give only the id of this message, beside a general text.
pub(super) fn error_message(body: &[u8]) -> Option<String> {
    let body: serde_json::Value = serde_json::from_slice(body).ok()?;
    let text = |place: &str| body.get("error")?.pointer(place)?.as_str();
    if let Some(message) = text("/@Message.ExtendedInfo/0/Message") {
        return Some(message.to_owned());
    }
    let id = text("/@Message.ExtendedInfo/0/MessageId").map(|id| format!(" ({id})"));
    Some(format!("{}{}", text("/message")?, id.unwrap_or_default()))
}
