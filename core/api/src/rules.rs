//! Rules, their types, and dry runs.

use model::{ConfigDuration, FlowControl, Id, Invocation, Object, Tag, Timestamp};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use serde_with::skip_serializing_none;

use crate::Empty;
use crate::definitions::RuleDefinition;
use crate::endpoint::endpoints;
use crate::executions::ExecutionParameters;
use crate::list::{AttributeQuery, ListQuery, SecretsQuery};

endpoints! {
    ListRules: Api GET "/rules", query: RuleListQuery => Vec<Rule>;
    CreateRule: Api POST "/rules", body: RuleDefinition => Rule, status: CREATED;
    ListRuleViews: Api GET "/rules/views", query: RuleListQuery => Vec<Rule>;
    GetRuleView { reference }: Api GET "/rules/views/{ref}", query: SecretsQuery => Rule;
    TryRules: Api POST "/rules/try", body: RuleTrialInput => RuleTrials;
    GetRule { reference }: Api GET "/rules/{ref}", query: RuleQuery => Rule;
    UpdateRule { id }: Api PUT "/rules/{id}", body: RuleDefinition => Rule;
    DeleteRule { reference }: Api DELETE "/rules/{ref}" => Empty, status: NO_CONTENT;
    ListRuleTypes: Api GET "/ruletypes" => Vec<RuleType>;
    GetRuleType { id }: Api GET "/ruletypes/{id}" => RuleType;
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct RuleListQuery {
    #[serde(flatten)]
    pub list: ListQuery,
    #[serde(flatten)]
    pub secrets: SecretsQuery,
    pub name: Option<String>,
    pub pack: Option<String>,
    /// Ref of the rule's action.
    pub action: Option<String>,
    /// Ref of the rule's trigger.
    pub trigger: Option<String>,
    /// `true` or `false`.
    pub enabled: Option<String>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct RuleQuery {
    #[serde(flatten)]
    pub attributes: AttributeQuery,
    #[serde(flatten)]
    pub secrets: SecretsQuery,
}

/// A rule, which runs an action for each matching trigger instance.
#[skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Rule {
    pub id: Id,
    pub uid: String,
    #[serde(rename = "ref")]
    pub reference: String,
    pub pack: String,
    pub name: String,
    pub description: Option<String>,
    /// Its `ref` is `standard` or `backstop`.
    #[serde(rename = "type")]
    pub rule_type: Invocation,
    /// Absent if the trigger has been deleted.
    pub trigger: Option<RuleTrigger>,
    /// Maps a field such as `trigger.name` to `{type, pattern}`.
    pub criteria: Object,
    #[serde(flatten)]
    pub flow: FlowControl,
    pub expect: Option<model::rule::schedule::Expectation>,
    pub action: RuleAction,
    pub enabled: bool,
    /// Its `user` is the one who last wrote the rule through the API.
    pub context: Object,
    pub tags: Vec<Tag>,
    /// Path of the rule's file in its pack; empty if it has none.
    pub metadata_file: String,
}

impl Rule {
    /// Converts a stored rule, without masking its secrets.
    pub fn new(rule: model::Rule, trigger: Option<&model::Trigger>) -> Self {
        let Invocation { reference, parameters, pool } = rule.action;
        Self {
            id: rule.id,
            uid: rule.uid,
            reference: rule.reference,
            pack: rule.pack,
            name: rule.name,
            description: rule.description,
            rule_type: rule.rule_type,
            trigger: trigger.map(|trigger| RuleTrigger {
                type_ref: trigger.type_ref.clone(),
                parameters: trigger.parameters.clone(),
                reference: trigger.reference.clone(),
                description: None,
            }),
            criteria: rule.criteria,
            flow: rule.flow,
            expect: rule.expect,
            action: RuleAction {
                reference,
                parameters: ExecutionParameters::ByName(parameters.into()),
                pool,
                description: None,
            },
            enabled: rule.enabled,
            context: rule.context,
            tags: rule.tags,
            metadata_file: rule.metadata_file,
        }
    }
}

#[skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct RuleTrigger {
    /// Ref of the trigger type.
    #[serde(rename = "type")]
    pub type_ref: String,
    pub parameters: Object,
    #[serde(rename = "ref")]
    pub reference: String,
    /// Description of the trigger type; only in views.
    pub description: Option<String>,
}

#[skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct RuleAction {
    #[serde(rename = "ref")]
    pub reference: String,
    /// Secrets are masked unless an administrator asks for them.
    pub parameters: ExecutionParameters,
    /// Pool that runs the action: a name or a template.
    pub pool: Option<String>,
    /// Description of the action; only in views.
    pub description: Option<String>,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct RuleType {
    pub id: Id,
    pub name: String,
    pub description: String,
    pub enabled: bool,
    pub parameters: Object,
}

/// Request for a dry run. Without `rule` and `ref`, all enabled rules are tried on `trigger_instance`.
#[skip_serializing_none]
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RuleTrialInput {
    /// A rule that doesn't have to be saved.
    pub rule: Option<RuleDefinition>,
    /// Ref or id of a saved rule.
    #[serde(rename = "ref")]
    pub reference: Option<String>,
    /// Id of the trigger instance to try. By default, the latest ones of the rule's trigger are tried.
    pub trigger_instance: Option<String>,
    /// Number of trigger instances to try: 50 by default, and at most 1000.
    #[schemars(range(min = 1))]
    pub limit: Option<u64>,
    /// Time for which each execution is assumed to run, such as `5m`. By default, it is that of the rule's actual execution
    /// for the event, or else one minute.
    pub execution_duration: Option<ConfigDuration>,
}

#[skip_serializing_none]
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct RuleTrials {
    pub trials: Vec<RuleTrial>,
    /// The next times at which the rule's timer fires; only if one rule was tried.
    pub next_times: Option<Vec<Timestamp>>,
    /// Number of rules that the caller may not view; only if all rules were tried.
    pub hidden: Option<u64>,
    /// Why a tick couldn't start the action now; only for a submitted `rule` with a timer and without flow control.
    pub tick_failure: Option<TickFailure>,
}

/// Reason why the rule of a timer can't start its action.
#[skip_serializing_none]
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct TickFailure {
    pub reason: String,
    /// The action's parameter that is invalid or missing, if it is known.
    pub parameter: Option<String>,
}

/// Dry run of a rule on one trigger instance.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct RuleTrial {
    pub result: TrialResult,
    /// Why the rule fails, or why it is suppressed or deferred.
    pub reason: Option<String>,
    /// Null if the response would be too large.
    pub criteria: Option<Vec<TriedCriterion>>,
    /// The action's parameters, with secrets masked. Null if there would be no execution, if the caller may not view it,
    /// or if the response would be too large.
    pub parameters: Option<Object>,
    /// Ref of the rule.
    pub rule: String,
    pub trigger_instance: Id,
    pub occurrence_time: Timestamp,
    /// The decisions about the event's elements; only for rules with flow control, as far as they fit into the response.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub decisions: Vec<TrialDecision>,
}

/// A decision of flow control in a dry run.
#[skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct TrialDecision {
    pub result: TrialResult,
    /// Time of the decision. One in the future assumes that no further event arrives.
    pub at: Timestamp,
    /// Index in the list that `for_each` names.
    pub item: Option<usize>,
    pub key: Option<String>,
    pub reason: Option<String>,
    /// The action's parameters, with secrets masked; absent if the caller may not view its executions.
    pub parameters: Option<Object>,
}

/// Outcome of a rule for one trigger instance: it `fires`; it `fails`, because it can't be matched or its action can't be
/// run; it `refuses`, because its criteria don't match; as a backstop rule, it `yields` to a standard rule; or the
/// event is `suppressed` or `deferred`, as in rule enforcements.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum TrialResult {
    Fires,
    Fails,
    Refuses,
    Yields,
    Suppressed,
    Deferred,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct TriedCriterion {
    /// The field, as the rule names it.
    pub field: String,
    pub matched: bool,
    /// The value that the criterion saw, with credentials masked.
    pub value: Value,
    pub error: Option<String>,
}
