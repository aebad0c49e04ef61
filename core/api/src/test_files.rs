//! The YAML tests of a pack. Doc comments become the descriptions in the files' JSON Schemas.

use std::collections::BTreeMap;

use model::{Object, Status};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use serde_with::skip_serializing_none;

/// Folder of a pack's workflow tests.
pub const WORKFLOW_TESTS: &str = "tests/workflows";
/// Folder of a pack's rule tests.
pub const RULE_TESTS: &str = "tests/rules";

/// A test of an Orquesta workflow. No action runs. In expected values, `<any>` matches every value.
#[skip_serializing_none]
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct WorkflowTest {
    pub description: Option<String>,
    /// Path of the definition in the pack, such as `actions/workflows/deploy.yaml`.
    pub workflow: String,
    /// The workflow's inputs. The defaults of its action's parameters apply.
    pub inputs: Option<Object>,
    /// The names of the hosts in each group that the workflow selects.
    pub groups: Option<BTreeMap<String, Vec<String>>>,
    pub context: Option<TestContext>,
    pub datastore: Option<TestDatastore>,
    /// The pack's configuration, for `config()` and for defaults that read `config_context`.
    pub config: Option<Object>,
    /// Time at which the test starts; by default 2030-01-01T00:00:00Z.
    pub now: Option<String>,
    /// Treats inputs and results as untrusted text, in which expressions aren't evaluated.
    pub untrusted: Option<bool>,
    /// Outcomes of the tasks' actions. Without a mock, an action succeeds with a null result, and an approval waits.
    pub mock_action_executions: Option<Vec<MockExecution>>,
    /// The tasks in the order in which they start. `NAME__r1` is a task on route 1.
    pub expected_task_sequence: Option<Vec<String>>,
    /// Inputs that tasks pass to their actions, by task. Only the listed inputs are compared.
    pub expected_task_inputs: Option<BTreeMap<String, ExpectedInputs>>,
    /// Values of `pool` by task, with one entry for each item, retry or iteration.
    pub expected_task_pools: Option<BTreeMap<String, Vec<String>>>,
    /// By default `succeeded`.
    pub expected_workflow_status: Option<Status>,
    /// The whole output.
    pub expected_output: Option<Object>,
    /// The workflow's errors, in order. Only the listed fields are compared.
    pub expected_errors: Option<Vec<Object>>,
    /// For each route, the transitions that lead to it.
    pub expected_routes: Option<Vec<Vec<String>>>,
    /// The tasks with which the workflow ends, in any order.
    pub expected_term_tasks: Option<Vec<String>>,
    /// Errors in the definition, under `syntax`, `semantics`, `expressions` and `context`. The workflow doesn't run.
    pub expected_inspection_errors: Option<BTreeMap<String, Vec<Object>>>,
}

/// Values that are merged into `ctx().st2` and `ctx().parent`.
#[skip_serializing_none]
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct TestContext {
    pub st2: Option<Object>,
    pub parent: Option<Object>,
}

/// Values of datastore keys, by scope and name. Secrets are in plaintext. Values other than strings are stored as JSON.
#[skip_serializing_none]
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct TestDatastore {
    pub system: Option<Object>,
    pub user: Option<Object>,
}

/// The outcome of a task's action. Several mocks of a task are used one after the other.
#[skip_serializing_none]
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct MockExecution {
    /// Name of the task.
    pub task_id: String,
    /// Applies only on this route.
    pub route: Option<u32>,
    /// Applies only at this position of the task sequence, from 0.
    pub seq_id: Option<u32>,
    /// Position of the item, from 0. Required for a task with items.
    pub item_id: Option<u32>,
    /// A label for the iteration. As in Orquesta, the order of the mocks decides which one applies.
    pub iter_id: Option<u32>,
    /// Number of times that the mock applies; by default 1.
    pub num_iter: Option<u32>,
    /// Keeps the action running until nothing else can proceed. Such actions complete in ascending order.
    pub order: Option<u32>,
    /// Time that the action takes, such as `10m`, to test a `timeout`.
    pub duration: Option<TestDuration>,
    /// By default `succeeded`.
    pub status: Option<Status>,
    pub result: Option<Value>,
    /// File in the pack that contains the result: JSON, YAML, or else text.
    pub result_path: Option<String>,
    /// The response to an inquiry. For an approval: `approved`, and optionally `comment`.
    pub response: Option<Object>,
    /// The user who decides an approval.
    pub responded_by: Option<String>,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(untagged, expecting = "expected a mapping of inputs, or a list with one mapping for each execution")]
pub enum ExpectedInputs {
    /// The inputs of every execution of the task, which must run at least once.
    Every(Object),
    /// One entry for each item, retry or iteration.
    Each(Vec<Object>),
}

/// A test of a rule: events, and the executions that they must cause. No action runs.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RuleTest {
    pub description: Option<String>,
    /// Path of the rule in the pack, such as `rules/disk_full.yaml`.
    pub rule: String,
    pub datastore: Option<TestDatastore>,
    /// The pack's configuration.
    pub config: Option<Object>,
    /// Time at which the test starts; by default 2030-01-01T00:00:00Z.
    pub now: Option<String>,
    /// Time after which the test ends; by default when nothing waits any more.
    pub until: Option<TestDuration>,
    /// `true` tests a rule that is disabled in its file.
    pub enabled: Option<bool>,
    /// Time that each execution takes; by default `1m`.
    pub execution_duration: Option<TestDuration>,
    /// Events of the rule's trigger, in order.
    pub events: Vec<TestEvent>,
    /// All executions that the rule requests, in order. In parameters, `<any>` matches every value.
    pub expected_executions: Vec<ExpectedExecution>,
    /// A part of the message of each enforcement that fails. By default, none may fail.
    pub expected_errors: Option<Vec<String>>,
}

#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct TestEvent {
    /// Time since the start of the test; by default that of the previous event.
    pub at: Option<TestDuration>,
    /// The value of `trigger` in the rule. That of a webhook has `body` and `headers`.
    pub payload: Option<Object>,
    /// JSON or YAML file in the pack that contains the payload.
    pub payload_path: Option<String>,
}

/// Only the listed fields and parameters are compared.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ExpectedExecution {
    /// Time since the start of the test.
    pub at: Option<TestDuration>,
    /// Ref of the action.
    pub action: Option<String>,
    /// Value of the rule's `key`.
    pub key: Option<String>,
    /// Value of the rule's `action.pool`.
    pub pool: Option<String>,
    pub parameters: Option<Object>,
    /// `true` if the rule cancels the execution.
    pub canceled: Option<bool>,
}

/// A duration such as `90s`, `15m` or `1h30m`, or 0.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(untagged, expecting = "expected a duration such as 90s or 15m")]
pub enum TestDuration {
    Text(String),
    Number(#[schemars(range(max = 0))] u64),
}
