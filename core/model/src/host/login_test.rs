//! The outcome of testing the login to a registered host.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::Host;
use crate::resource::names::named_enum;
use crate::resource::{index, resource};
use crate::{Id, Timestamp};

/// The action that makes the test, so that it runs on a node that runs actions.
pub const TEST_ACTION: &str = "core.test_host";

named_enum! {
    /// In the order in which they are tried.
    pub enum LoginStep {
        Name = "name",
        JumpHost = "jump_host",
        Connection = "connection",
        HostKey = "host_key",
        Login = "login",
        Sudo = "sudo",
        /// A login with the node's own key, which would get past the rights on the host.
        NodeKey = "node_key",
    }
}

named_enum! {
    pub enum CheckState {
        Ok = "ok",
        Warning = "warning",
        Failed = "failed",
    }
}

#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LoginCheck {
    pub step: LoginStep,
    pub state: CheckState,
    pub message: String,
    /// Advice for a warning or failure.
    pub advice: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LoginTest {
    /// The node that made the test.
    pub node: String,
    /// Commands can run on the host.
    pub succeeded: bool,
    /// They end with the first failure.
    pub checks: Vec<LoginCheck>,
}

impl LoginTest {
    pub fn failure(&self) -> Option<&LoginCheck> {
        self.checks.iter().find(|check| check.state == CheckState::Failed)
    }
}

/// The latest test of a host, under the host's id. It is a document of its own, so that a test doesn't edit the host.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LoginTestRecord {
    pub id: Id,
    /// Hash of the settings that were tested.
    pub login: Id,
    pub at: Timestamp,
    pub node: String,
    pub failure: Option<LoginCheck>,
}

resource!(LoginTestRecord: "login_tests", |test| {
    "failed": Int = test.failure.as_ref().map(|_| true),
}, [index(&["failed"]).sparse()]);

impl LoginTestRecord {
    pub fn new(host: &Host, test: &LoginTest, at: Timestamp) -> Self {
        Self { id: host.id, login: login_digest(host), at, node: test.node.clone(), failure: test.failure().cloned() }
    }

    /// Returns `false` if the host's login has changed since the test, or if the test is of a deleted host of that name.
    pub fn applies_to(&self, host: &Host) -> bool {
        self.login == login_digest(host)
    }
}

fn login_digest(host: &Host) -> Id {
    let key = host.key.as_deref().unwrap_or_default();
    Id::of_content(format!("{} {} {key}", host.created_at, host.login.describe(&host.name)).as_bytes())
}

impl LoginStep {
    /// Returns its name for people.
    pub fn label(self) -> String {
        self.as_str().replace('_', " ")
    }

    pub fn ok(self, message: impl ToString) -> LoginCheck {
        LoginCheck { step: self, state: CheckState::Ok, message: message.to_string(), advice: None }
    }

    pub fn warning(self, message: impl ToString, advice: impl ToString) -> LoginCheck {
        LoginCheck { state: CheckState::Warning, advice: Some(advice.to_string()), ..self.ok(message) }
    }

    pub fn failed(self, message: impl ToString, advice: impl ToString) -> LoginCheck {
        LoginCheck { state: CheckState::Failed, ..self.warning(message, advice) }
    }
}
