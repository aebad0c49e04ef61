//! Rule enforcements, their views, and their numbers of the last days.

use std::collections::BTreeMap;

use model::{EnforcedRule, EnforcementStatus, Id, Object, Status, Timestamp};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use crate::endpoint::endpoints;
use crate::executions::ExecutionParameters;
use crate::list::{ListQuery, SecretsQuery};
use crate::trigger_instances::TriggerInstance;

endpoints! {
    ListRuleEnforcements: Api GET "/ruleenforcements", query: RuleEnforcementListQuery => Vec<RuleEnforcement>;
    ListRuleEnforcementViews: Api GET "/ruleenforcements/views", query: RuleEnforcementViewListQuery
        => Vec<RuleEnforcementView>;
    GetRuleEnforcementView { id }: Api GET "/ruleenforcements/views/{id}", query: SecretsQuery => RuleEnforcementView;
    GetRuleEnforcement { id }: Api GET "/ruleenforcements/{id}" => RuleEnforcement;
    GetRulesActivity: Api GET "/rules/views/activity" => RulesActivity;
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct RuleEnforcementListQuery {
    #[serde(flatten)]
    pub list: ListQuery,
    /// Id of the execution.
    pub execution: Option<String>,
    pub rule_ref: Option<String>,
    pub rule_id: Option<String>,
    /// Id of the trigger instance.
    pub trigger_instance: Option<String>,
    /// `succeeded`, `failed`, `suppressed` or `deferred`.
    pub status: Option<String>,
    /// Only those after this time.
    pub enforced_at_gt: Option<String>,
    /// Only those before this time.
    pub enforced_at_lt: Option<String>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct RuleEnforcementViewListQuery {
    #[serde(flatten)]
    pub enforcements: RuleEnforcementListQuery,
    #[serde(flatten)]
    pub secrets: SecretsQuery,
}

/// Record of a trigger instance that matched a rule, and of the result.
#[skip_serializing_none]
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct RuleEnforcement {
    pub id: Id,
    pub trigger_instance_id: Id,
    pub execution_id: Option<Id>,
    pub failure_reason: Option<String>,
    pub rule: EnforcedRule,
    pub enforced_at: Timestamp,
    pub status: EnforcementStatus,
    /// The rule's key; absent if it has none, or if the record is about several keys.
    pub key: Option<String>,
    /// Explanation of what flow control decided, with one line for each key, and warnings about the parameters.
    pub reason: Option<String>,
    /// Number of events or elements that the record is about; absent if that is one.
    pub count: Option<u64>,
}

impl From<model::RuleEnforcement> for RuleEnforcement {
    /// Leaves out an empty failure reason, and shows a record that has one as failed.
    fn from(stored: model::RuleEnforcement) -> Self {
        let model::RuleEnforcement {
            id,
            trigger_instance_id,
            execution_id,
            failure_reason,
            rule,
            enforced_at,
            status,
            key,
            reason,
            count,
        } = stored;
        let failure_reason = failure_reason.filter(|reason| !reason.is_empty());
        let status = if failure_reason.is_some() { EnforcementStatus::Failed } else { status };
        Self { id, trigger_instance_id, execution_id, failure_reason, rule, enforced_at, status, key, reason, count }
    }
}

/// A rule enforcement with its trigger instance and its execution.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct RuleEnforcementView {
    #[serde(flatten)]
    pub enforcement: RuleEnforcement,
    pub trigger_instance: EnforcedInstance,
    pub execution: EnforcedExecution,
}

/// The trigger instance; an empty object if it has been deleted, or if the caller may not view it.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(untagged)]
pub enum EnforcedInstance {
    Shown(TriggerInstance),
    Absent {},
}

/// Some attributes of the execution; none if there is no execution, or if the caller may not view it.
#[skip_serializing_none]
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct EnforcedExecution {
    pub id: Option<Id>,
    pub status: Option<Status>,
    pub start_timestamp: Option<Timestamp>,
    pub action: Option<EnforcedAction>,
    pub runner: Option<EnforcedRunner>,
    /// Secrets are masked.
    pub parameters: Option<ExecutionParameters>,
}

#[skip_serializing_none]
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct EnforcedAction {
    #[serde(rename = "ref")]
    pub reference: Option<String>,
    /// Schemas of the action's parameters.
    pub parameters: Option<Object>,
}

#[skip_serializing_none]
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct EnforcedRunner {
    pub name: Option<String>,
    /// Schemas of the runner's parameters.
    pub runner_parameters: Option<Object>,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct RulesActivity {
    /// Number of days that are counted. The last one ends now.
    pub days: u32,
    /// The rules that were enforced in that time, by their refs.
    pub rules: BTreeMap<String, RuleActivity>,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct RuleActivity {
    /// Number of executions that the rule started on each day, the earliest first.
    pub fired: Vec<u64>,
    /// Number of times on each day that it couldn't start its action.
    pub failed: Vec<u64>,
    /// Number of each day's executions that failed, up to the latest 10,000. Absent if the caller may not list executions.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub failed_runs: Option<Vec<u64>>,
    /// Time of its latest enforcement.
    pub last: Option<Timestamp>,
}
