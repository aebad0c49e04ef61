//! References to secrets in Vault or in files.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::endpoint::endpoints;

endpoints! {
    /// The node that serves the request reads each secret with its own credentials. No value is returned.
    CheckSecretReferences: Api GET "/secrets/references" => SecretReferenceChecks;
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct SecretReferenceChecks {
    pub references: Vec<SecretReferenceCheck>,
}

/// One use of a secret reference.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct SecretReferenceCheck {
    pub pack: String,
    /// The configuration key, action or webhook that contains the reference.
    pub used_by: String,
    /// `SOURCE:PATH#KEY`. Null if the error concerns all references of `used_by`.
    pub reference: Option<String>,
    /// Null if the secret is readable.
    pub error: Option<String>,
}
