//! Inquiries: executions that wait for a person's response.

use model::{Id, Object, Status, Timestamp};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Number;

use crate::endpoint::endpoints;
use crate::list::ListQuery;

endpoints! {
    ListInquiries: Api GET "/inquiries", query: InquiryListQuery => Vec<InquiryEntry>;
    GetInquiry { id }: Api GET "/inquiries/{id}" => Inquiry;
    RespondToInquiry { id }: Api PUT "/inquiries/{id}", body: InquiryResponse => InquiryResponse;
    ApproveInquiry { id }: Api POST "/inquiries/{id}/approve", body: DecisionInput => Approval;
    RejectInquiry { id }: Api POST "/inquiries/{id}/reject", body: DecisionInput => Approval;
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct InquiryListQuery {
    #[serde(flatten)]
    pub list: ListQuery,
    /// `row` adds who asks, for which workflow, and whether the caller may respond.
    pub view: Option<String>,
    /// `pending` (the default), or `completed` for past inquiries, the newest first.
    pub state: Option<String>,
}

/// An execution that waits for a person's response.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Inquiry {
    /// Id of the execution.
    pub id: Id,
    /// Any text by which rules can tell inquiries apart.
    pub route: String,
    /// Minutes until the inquiry expires. It doesn't expire unless the number is positive.
    pub ttl: Option<Number>,
    /// The users who may respond; if empty, all.
    pub users: Vec<String>,
    /// The roles of which a user needs one to respond; if empty, none is needed.
    pub roles: Vec<String>,
    /// JSON Schema of the response.
    pub schema: Object,
    /// Present if the inquiry is an approval.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub approval: Option<Approval>,
    /// For an approval: the execution that it is about. Those who may decide can download its files until the decision.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub subject: Option<Id>,
    /// For an approval: the person who asked, or else the user whom the work runs as.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub requested_by: Option<String>,
    /// For an approval that a policy on hosts has requested: the policy, and all hosts that the approval covers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub protection: Option<crate::executions::HostProtection>,
}

/// The subject of an approval, and the decision once there is one. The execution's result has the same members.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Approval {
    pub title: String,
    pub details: String,
    /// Has `details.txt` if `details` is only the start of the text.
    #[serde(default, skip_serializing_if = "std::collections::BTreeMap::is_empty")]
    pub files: std::collections::BTreeMap<String, model::FileRef>,
    /// `false` if the user who started the workflow may not decide.
    pub allow_requester: bool,
    /// `true` only once a person has approved.
    pub approved: bool,
    pub decided_by: Option<String>,
    pub decided_at: Option<Timestamp>,
    pub comment: Option<String>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DecisionInput {
    /// Reason for the decision.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub comment: Option<String>,
}

/// An inquiry with what people need to know before they respond.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct InquiryRow {
    #[serde(flatten)]
    pub inquiry: Inquiry,
    /// The title of an approval, or the descriptions in the schema, as one line.
    pub question: String,
    /// Status of the execution.
    pub status: Status,
    pub completed_at: Option<Timestamp>,
    pub responded_by: Option<String>,
    pub asked_at: Timestamp,
    pub expires_at: Option<Timestamp>,
    pub asked_by: Option<String>,
    pub workflow: Option<InquiringWorkflow>,
    /// Ids of all workflow executions above a pending inquiry, from its parent to the root.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub ancestors: Vec<Id>,
    /// `true` if the caller may respond.
    pub may_answer: bool,
}

/// The workflow that waits for an inquiry.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct InquiringWorkflow {
    /// Id of the workflow's execution.
    pub id: Id,
    /// Ref of the workflow's action.
    pub action: String,
    /// Name of the task that asks.
    pub task: Option<String>,
}

/// An entry of a list: a row with `view=row`, otherwise only the inquiry.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(untagged)]
pub enum InquiryEntry {
    Row(Box<InquiryRow>),
    Plain(Box<Inquiry>),
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct InquiryResponse {
    /// Id of the inquiry. In a request, the id in the path takes precedence.
    pub id: String,
    /// Has to fit the inquiry's schema.
    pub response: Object,
}
