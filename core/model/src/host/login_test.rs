//! The outcome of testing the login to a registered host.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::resource::names::named_enum;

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

impl LoginStep {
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
