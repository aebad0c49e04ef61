//! Access tokens.

pub use model::Token;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use crate::Empty;
use crate::endpoint::endpoints;

endpoints! {
    CreateToken: Auth POST "/tokens", body: TokenInput => Token, status: CREATED;
    ValidateToken: Auth POST "/tokens/validate", body: TokenValidationInput => TokenValidation;
    RevokeToken { token }: Auth DELETE "/tokens/{token}" => Empty, status: NO_CONTENT;
    RevokeUserTokens { name }: Auth DELETE "/users/{name}/tokens" => RevokedTokens;
}

#[skip_serializing_none]
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct TokenInput {
    /// Seconds until the token expires; by default the maximum.
    #[schemars(range(min = 1))]
    pub ttl: Option<u64>,
    /// The user for whom a service account requests the token.
    pub user: Option<String>,
    /// Like `user`, but the user's nickname at `nickname_origin`.
    pub impersonate_user: Option<String>,
    /// The service at which the user has the nickname, such as `slack`.
    pub nickname_origin: Option<String>,
}

#[skip_serializing_none]
#[derive(Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct TokenValidationInput {
    /// 400 if it is absent or empty.
    pub token: Option<String>,
}

impl std::fmt::Debug for TokenValidationInput {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("TokenValidationInput").finish_non_exhaustive()
    }
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct TokenValidation {
    pub valid: bool,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct RevokedTokens {
    pub user: String,
    /// Number of tokens that were still valid.
    pub ended: u64,
}
