//! The stored state that decides whether a user can sign in.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::time::Timestamp;

/// Maximum number of nodes whose stamps an account keeps.
const MAX_FILE_STAMPS: usize = 64;

/// A user's stored password and state. The default is that of a user whom only a backend or provider knows.
#[serde_with::skip_serializing_none]
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Account {
    /// An administrator added the user. No other backend's user of this name is the same person.
    pub is_managed: bool,
    pub password_hash: Option<String>,
    pub link: Option<PasswordLink>,
    pub block: Option<Block>,
    /// Tokens are valid only while this is the number with which they were issued.
    pub session_generation: u64,
    /// By node, the stamp of the line in its password file that the stored password replaces.
    pub file_stamps: BTreeMap<String, u32>,
}

/// A link with which the password can be set once.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PasswordLink {
    pub token_hash: String,
    /// The administrator on whose rights the link depends; `None` if it was created on a node's host.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub created_by: Option<String>,
    pub expires_at: Timestamp,
}

/// An administrator's decision that none of a user's credentials is valid.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Block {
    Disabled,
    /// Final. The user's document stays, because executions, rules, keys and approvals refer to the name.
    Removed,
}

impl Account {
    pub fn is_default(&self) -> bool {
        *self == Self::default()
    }

    /// Returns `true` if the user was added and has never had a password.
    pub fn is_invited(&self) -> bool {
        self.is_managed && self.password_hash.is_none() && self.block != Some(Block::Removed)
    }

    /// Replaces the password, which ends the link and all sessions.
    pub fn set_password(&mut self, hash: Option<String>) {
        self.password_hash = hash;
        self.end_access();
    }

    /// Blocks the user, which ends the link and all sessions.
    pub fn set_block(&mut self, block: Block) {
        self.block = Some(block);
        if block == Block::Removed {
            self.password_hash = None;
        }
        self.end_access();
    }

    fn end_access(&mut self) {
        self.link = None;
        self.session_generation = self.session_generation.wrapping_add(1);
    }

    /// Takes note of the user's line in a node's password file. If it has changed since the password or link was stored,
    /// the file has the newer password, and both are dropped.
    pub fn observe_file(&mut self, node: &str, stamp: u32) {
        if self.is_managed {
            return;
        }
        if self.file_stamps.get(node).is_some_and(|known| *known != stamp) {
            self.set_password(None);
        }
        if self.password_hash.is_none() && self.link.is_none() {
            self.file_stamps.clear();
        } else if self.file_stamps.len() < MAX_FILE_STAMPS {
            self.file_stamps.insert(node.to_owned(), stamp);
        }
    }
}

impl std::fmt::Debug for Account {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Account")
            .field("is_managed", &self.is_managed)
            .field("block", &self.block)
            .finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stored_password_lasts_until_the_line_changes_on_some_node() {
        let mut account = Account::default();
        account.observe_file("a", 1);
        assert!(account.is_default());
        account.set_password(Some("hash".to_owned()));
        // Nodes may have different hashes of the same password.
        for (node, stamp) in [("a", 1), ("b", 2), ("a", 1), ("b", 2)] {
            account.observe_file(node, stamp);
        }
        assert!(account.password_hash.is_some());
        account.observe_file("b", 3);
        assert_eq!(account, Account { session_generation: 2, ..Account::default() });
    }
}
