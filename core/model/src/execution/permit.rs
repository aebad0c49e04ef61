//! Permits of concurrency policies.

use serde::{Deserialize, Serialize};

use crate::resource::id::Id;
use crate::resource::{index, resource};
use crate::time::Timestamp;

/// A permit as recorded in its execution.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct GrantedPermit {
    /// The policy, and for attribute policies the values of the attributes.
    pub key: String,
    /// Slot number, below the policy's threshold at the time of the grant.
    pub slot: u32,
    /// Token of the coordinator's grant.
    pub token: u64,
}

/// An occupied slot of a policy key. It exists from the commit that lets the execution start until the commit of its
/// completed status. The permit of a host may last longer. The id is derived from key and slot, so a slot is never
/// occupied twice, and no more executions can run than there are slots.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Permit {
    pub id: Id,
    pub key: String,
    pub slot: u32,
    pub execution: Id,
    pub token: u64,
    pub since: Timestamp,
}

impl Permit {
    pub fn new(held: &GrantedPermit, execution: Id, since: Timestamp) -> Self {
        let GrantedPermit { key, slot, token } = held;
        Self { id: Self::derive_id(key, *slot), key: key.clone(), slot: *slot, execution, token: *token, since }
    }

    pub fn derive_id(key: &str, slot: u32) -> Id {
        Id::derive("permit", Timestamp::default(), &[key, &slot.to_string()])
    }
}

resource!(Permit: "permits", |permit| { key execution: Text }, [index(&["key"]), index(&["execution"])]);
