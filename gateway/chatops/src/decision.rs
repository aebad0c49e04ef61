//! The built-in commands `approve` and `reject`.

use api::inquiries::{ApproveInquiry, DecisionInput, RejectInquiry};
use api_client::IntoRequest;
use model::{Id, Timestamp};

use crate::commands::CommandError;
use crate::own_api::Api;

/// The commands and their descriptions, for `help`.
pub const HELP: [(&str, &str); 2] =
    [("approve ID [COMMENT]", "Approve a pending approval."), ("reject ID [COMMENT]", "Reject a pending approval.")];

#[derive(Debug)]
pub struct DecisionCommand {
    pub approval: Id,
    is_approved: bool,
    input: DecisionInput,
}

impl DecisionCommand {
    /// Returns `None` if the text is another command.
    pub fn parse(command: &str) -> Option<Self> {
        let (verb, rest) = split_word(command);
        // Phones capitalize the first word.
        let is_approved = match verb.to_ascii_lowercase().as_str() {
            "approve" => true,
            "reject" => false,
            _ => return None,
        };
        let (id, comment) = split_word(rest);
        Some(Self {
            approval: id.parse().ok()?,
            is_approved,
            input: DecisionInput { comment: Some(comment.to_owned()) },
        })
    }

    /// Decides as `user`, once for each idempotency key, and returns the reply.
    pub async fn run(&self, api: &Api, user: &str, now: Timestamp, key: String) -> Result<String, CommandError> {
        let (id, input) = (self.approval.to_string(), &self.input);
        let (verb, approval) = match self.is_approved {
            true => ("Approved", api.call(user, now, ApproveInquiry { id }.body(input).idempotency_key(key)).await?),
            false => ("Rejected", api.call(user, now, RejectInquiry { id }.body(input).idempotency_key(key)).await?),
        };
        Ok(format!("{verb}: {}", approval.title))
    }
}

fn split_word(text: &str) -> (&str, &str) {
    let text = text.trim();
    text.split_once(char::is_whitespace).unwrap_or((text, ""))
}
