//! The API's version, and the caller.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::endpoint::endpoints;

endpoints! {
    GetVersion: Api GET "/" => ApiVersion;
    GetCurrentUser: Api GET "/user" => CurrentUser;
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct ApiVersion {
    /// The StackStorm release that the API is compatible with.
    pub version: String,
    pub docs_url: String,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct CurrentUser {
    pub username: String,
    pub authentication: Authentication,
    pub rbac: CurrentUserRoles,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Authentication {
    pub method: AuthenticationMethod,
    pub location: CredentialLocation,
    /// Time at which the token expires, in whole seconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub token_expire: Option<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum AuthenticationMethod {
    #[serde(rename = "authentication token")]
    Token,
    #[serde(rename = "API key")]
    ApiKey,
    #[serde(rename = "none")]
    None,
}

/// The part of the request that contained the credential. A cookie counts as a header.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum CredentialLocation {
    Header,
    Query,
    None,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct CurrentUserRoles {
    /// Role-based access control is enabled.
    pub enabled: bool,
    pub roles: Vec<String>,
    pub is_admin: bool,
}
