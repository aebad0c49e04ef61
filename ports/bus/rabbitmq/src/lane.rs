//! The two sequences in which a process sends its events.

use bus::{Event, Topic};
use lapin::message::Delivery;

/// Each lane has its own numbers, so a process that receives only one sees no gaps. Both use the same channel and queue,
/// which keeps their order.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Lane {
    /// Events for all processes. Earlier releases send everything in this lane.
    Common,
    /// Events for processes with a listener.
    Activity,
}

impl Lane {
    pub const ALL: [Self; 2] = [Self::Common, Self::Activity];

    pub fn for_event(event: &Event) -> Self {
        if event.is_activity() { Self::Activity } else { Self::Common }
    }

    pub fn for_message(message: &Delivery) -> Self {
        if message.routing_key.as_str() == Self::Activity.routing_key() { Self::Activity } else { Self::Common }
    }

    pub const fn routing_key(self) -> &'static str {
        match self {
            Self::Common => "",
            Self::Activity => "activity",
        }
    }

    /// Returns the sender's name in messages. Earlier releases receive both lanes, and take them for two processes.
    pub fn sender(self, process: &str) -> String {
        match self {
            Self::Common => process.to_owned(),
            Self::Activity => format!("{process}:activity"),
        }
    }

    /// Returns the topics whose subscribers are told of a gap.
    pub const fn topics(self) -> &'static [Topic] {
        match self {
            Self::Common => &Topic::ALL,
            Self::Activity => &[Topic::Execution, Topic::Output],
        }
    }
}
