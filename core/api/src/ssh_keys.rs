//! SSH keys that Squall generates. No endpoint returns or accepts a private key.

use model::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::Empty;
use crate::endpoint::endpoints;

endpoints! {
    ListSshKeys: Api GET "/ssh_keys" => Vec<SshKey>;
    CreateSshKey: Api POST "/ssh_keys", body: NewSshKey => SshKey, status: CREATED;
    GetSshKey { name }: Api GET "/ssh_keys/{name}" => SshKey;
    DeleteSshKey { name }: Api DELETE "/ssh_keys/{name}" => Empty, status: NO_CONTENT;
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NewSshKey {
    pub name: String,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct SshKey {
    pub name: String,
    /// A line for `authorized_keys`.
    pub public_key: String,
    pub fingerprint: String,
    pub created_at: Timestamp,
    /// Number of the hosts that use it.
    pub hosts: u64,
}
