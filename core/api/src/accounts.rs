//! Adding, disabling and removing users, and their passwords.

use model::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use crate::Empty;
use crate::endpoint::endpoints;

endpoints! {
    AddUser: Api POST "/users", body: NewUser => AddedUser, status: CREATED;
    RemoveUser { name }: Api DELETE "/users/{name}" => Empty, status: NO_CONTENT;
    GetAccount { name }: Api GET "/users/{name}/account" => UserAccount;
    UpdateAccount { name }: Api PUT "/users/{name}/account", body: AccountUpdate => UserAccount;
    SetPassword { name }: Api PUT "/users/{name}/password", body: NewPassword => Empty, status: NO_CONTENT;
    CreatePasswordLink { name }: Api POST "/users/{name}/password_link" => PasswordLink, status: CREATED;
    ChangeOwnPassword: Api PUT "/user/password", body: PasswordChange => Empty, status: NO_CONTENT;
    CheckPasswordLink: Auth POST "/password_link/check", body: PasswordLinkCheck => PasswordLinkOwner;
    RedeemPasswordLink: Auth POST "/password_link/redeem", body: PasswordLinkRedemption => PasswordLinkOwner;
}

/// A password or token.
#[derive(Clone, Serialize, Deserialize, JsonSchema)]
#[serde(transparent)]
#[schemars(inline)]
pub struct Confidential(pub String);

impl std::fmt::Debug for Confidential {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(model::schema::MASK)
    }
}

#[skip_serializing_none]
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NewUser {
    /// Up to 64 lowercase letters, digits and `._@-`. No other identity may have or have had it.
    pub name: String,
    /// Without it, the response has a link with which the person sets one.
    pub password: Option<Confidential>,
}

#[skip_serializing_none]
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct AddedUser {
    pub name: String,
    pub link: Option<PasswordLink>,
}

/// A link with which a user's password can be set once. It can't be retrieved again.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct PasswordLink {
    /// Address of the web UI's page for it.
    pub url: Confidential,
    /// The part of `url` after `#`.
    pub token: Confidential,
    pub expires_at: Timestamp,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct UserAccount {
    pub source: UserSource,
    pub status: UserStatus,
    /// Null unless the user has a valid link to set a password.
    pub link_expires_at: Option<Timestamp>,
}

/// Where a user is defined: in Squall's store, in the password file, or anywhere else, such as a directory service.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum UserSource {
    Squall,
    PasswordFile,
    #[default]
    Other,
}

/// State of a user. One who is `invited` has yet to set a password.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum UserStatus {
    #[default]
    Active,
    Invited,
    Disabled,
    Removed,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AccountUpdate {
    /// `false` ends the user's sessions, and rejects the user's logins and API keys.
    pub enabled: bool,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NewPassword {
    /// At least 12 characters, and at most 72 bytes.
    pub password: Confidential,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PasswordChange {
    pub current_password: Confidential,
    /// At least 12 characters, and at most 72 bytes.
    pub password: Confidential,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PasswordLinkCheck {
    pub token: Confidential,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PasswordLinkRedemption {
    pub token: Confidential,
    /// At least 12 characters, and at most 72 bytes.
    pub password: Confidential,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct PasswordLinkOwner {
    pub name: String,
}
