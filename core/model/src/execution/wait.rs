//! Waits for a time or a signal, and signals that no wait has taken yet.

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::resource::id::Id;
use crate::resource::{Object, index, resource};
use crate::time::Timestamp;

/// State of an execution of `core.wait`.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Wait {
    /// A signal moves this to the time of its arrival.
    pub ends_at: Timestamp,
    /// `true` if reaching `ends_at` fails the wait.
    pub is_timeout: bool,
    /// Set until the signal arrives.
    pub awaited: Option<SignalAddresses>,
    pub received: Option<Signal>,
    /// Set once the scheduler has looked for a signal that came first.
    #[serde(default)]
    pub has_begun: bool,
}

/// The addresses at which a wait receives its signal. They are hashes, because a name may contain a secret.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct SignalAddresses {
    pub any_run: Id,
    pub own_run: Id,
}

/// Returns the address of signals with this name: for one execution's waits, or for any wait.
pub fn signal_address(name: &str, execution: Option<Id>) -> Id {
    let execution = execution.map(|id| id.to_string()).unwrap_or_default();
    Id::of_content(format!("{execution}:{name}").as_bytes())
}

/// A signal, as it appears in the result of its wait.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Signal {
    pub data: Value,
    /// Parameters in the URL of a callback.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub query: Option<Object>,
    /// `None` for a callback.
    pub sent_by: Option<String>,
    pub sent_at: Timestamp,
}

/// A signal that came before its wait.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct KeptSignal {
    pub id: Id,
    pub address: Id,
    pub signal: Signal,
    /// The signal only reaches workflows that each of these users may run.
    pub senders: Vec<crate::OwnedPrincipal>,
    pub expires_at: Timestamp,
}

resource!(KeptSignal: "signals", |kept| { address: Text, expires_at: Int }, [
    index(&["expires_at"]),
    index(&["address"]),
]);
