//! Mentions in a chat, and the second factors by which people confirm commands.

pub mod mentions;

use serde::{Deserialize, Serialize};

use crate::resource::id::Id;
use crate::resource::resource;
use crate::time::Timestamp;

/// Route of the announcements that answer the commands of Squall's own chat service. Chat bots have others.
pub const CHAT_ROUTE: &str = "squall";

/// The codes that a user has given in chats.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SecondFactorUse {
    /// Derived from the user's name.
    pub id: Id,
    /// Time step of the last accepted code. No code is accepted twice.
    pub last_step: i64,
    /// Key of the message with that code, which may be delivered again.
    pub last_message: String,
    /// Number of wrong codes since then.
    pub failures: u32,
    /// Until then, no code is accepted.
    pub locked_until: Option<Timestamp>,
}

impl SecondFactorUse {
    /// Returns the record of a user who has given no code yet.
    pub fn new(user: &str) -> Self {
        Self { id: Self::derive_id(user), last_step: 0, last_message: String::new(), failures: 0, locked_until: None }
    }

    pub fn derive_id(user: &str) -> Id {
        Id::of_content(format!("second factor {user}").as_bytes())
    }
}

resource!(SecondFactorUse: "second_factor_uses", |_factor| {}, []);
