//! SSH keys that Squall has generated.

use serde::{Deserialize, Serialize};

use crate::resource::{resource, unique};
use crate::{Id, Timestamp};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SshKey {
    pub id: Id,
    pub name: String,
    pub created_at: Timestamp,
    /// A line for `authorized_keys`.
    pub public_key: String,
    pub fingerprint: String,
    /// The private key in OpenSSH's format, encrypted with the datastore's key. No API returns it.
    pub encrypted: String,
}

impl SshKey {
    pub fn derive_id(name: &str) -> Id {
        Id::of_content(format!("ssh_key:{name}").as_bytes())
    }
}

resource!(SshKey: "ssh_keys", |key| { name: Text }, [unique(&["name"])]);
