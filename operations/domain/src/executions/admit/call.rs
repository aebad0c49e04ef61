//! Work that a user asks for directly: through the API, with a chat command, or as a draft of a workflow.

use model::execution::UntrustedText;
use model::{ExecutionContext, Id, Object, Principal};
use serde_json::Value;

use super::pool::PoolRequest;
use super::{ExecutionRequest, Work};
use crate::access::rights::{Requester, require_execute};
use crate::secrets::masking::SecretTexts;
use crate::{Result, Services};

/// A request to run an action. The user in `context` wrote the parameters.
#[derive(Debug, Clone)]
pub struct Call {
    pub requester: Requester,
    /// Ref of the action.
    pub action: String,
    pub parameters: Object,
    /// Must contain `user`.
    pub context: ExecutionContext,
    /// In milliseconds.
    pub delay: Option<u64>,
    pub pool: Option<String>,
    pub notify: Option<Value>,
    pub callback: Option<Object>,
    /// Derived id; random if absent. If an execution with this id exists, no other is created.
    pub id: Option<Id>,
    /// For a workflow: the definition that runs instead of the saved one.
    pub draft: Option<String>,
    /// Parts that come from a chat message.
    pub untrusted: UntrustedText,
    /// Secrets that an alias has put into the parameters.
    pub secrets: SecretTexts,
    /// Set if the parameters come from an intermediary. They count as a restricted caller's, whatever the user's rights are.
    pub gives_only_values: bool,
}

impl Call {
    pub fn new(user: &str, action: &str, parameters: Object) -> Self {
        Self {
            requester: Requester::User(user.to_owned()),
            action: action.to_owned(),
            parameters,
            context: ExecutionContext::of_user(user),
            delay: None,
            pool: None,
            notify: None,
            callback: None,
            id: None,
            draft: None,
            untrusted: UntrustedText::default(),
            secrets: SecretTexts::default(),
            gives_only_values: false,
        }
    }

    pub(super) async fn into_request(self: Box<Self>, services: &Services) -> Result<ExecutionRequest> {
        if let Requester::User(user) = &self.requester {
            require_execute(services, Principal::parse(user), &self.action).await?;
        }
        Ok(ExecutionRequest {
            is_from_node_host: self.requester.is_from_node_host(services, self.context.user.as_deref()).await?,
            action: self.action,
            parameters: self.parameters,
            context: self.context,
            delay: self.delay,
            pool: PoolRequest::new(self.pool),
            notify: self.notify,
            callback: self.callback,
            id: self.id,
            draft: self.draft,
            untrusted: self.untrusted,
            secrets: self.secrets,
            gives_only_values: self.gives_only_values,
            ..ExecutionRequest::default()
        })
    }
}

impl From<Call> for Work<'_> {
    fn from(call: Call) -> Self {
        Self::Call(Box::new(call))
    }
}
