//! The changes that affect workflows.

use std::sync::LazyLock;

use domain::Result;
use model::{Action, WorkflowLanguage};
use regex::Regex;
use serde_json::Value;

use super::call_graph::{Caller, ControlFlow};
use super::changes::Change;
use super::{Review, contains};
use crate::lint::{code, workflows};

impl Review<'_> {
    pub(super) async fn workflow(&mut self, action: &Action) -> Result<()> {
        let read = workflows::of_action_with(self.services, action, ControlFlow::read).await?;
        let Some((workflow, flow)) = read else { return Ok(()) };
        let language = WorkflowLanguage::from_runner_type(&action.runner_type);
        let is_orquesta = language == Some(WorkflowLanguage::Orquesta);
        let variables = &workflow.assignments;
        let has_rendered_template = variables.iter().any(|(_, value)| has_computed_key(value))
            || workflow.calls.iter().any(|call| has_computed_key(&call.input) || is_mixed(&call.input));
        let changes = [
            (language == Some(WorkflowLanguage::Mistral)).then_some(Change::MistralResult),
            (is_orquesta && variables.iter().any(|(_, value)| is_mixed(value))).then_some(Change::MixedTemplate),
            (is_orquesta && self.services.rbac.is_on() && variables.iter().any(|(name, _)| name == "st2"))
                .then_some(Change::ContextVariable),
            has_rendered_template.then_some(Change::TemplateBesideText),
        ];
        self.add("workflow", &action.reference, changes.into_iter().flatten());
        for call in &workflow.calls {
            let changes = self.call(&call.action, &call.input).await?;
            self.add("workflow", &action.reference, changes);
        }
        let actions = workflow.calls.into_iter().map(|call| call.action).collect();
        self.graph.workflows.insert(action.reference.clone(), Caller { actions, flow });
        Ok(())
    }

    /// Reviews the workflows that wait for a person at some depth. All workflows must have been read.
    pub(super) fn waiting_workflows(&mut self) {
        let waiting = self.graph.callers_of(|action| self.graph.inquiries.contains(action));
        for name in &waiting {
            let Some(Caller { flow, .. }) = self.graph.workflows.get(name) else { continue };
            let can_wait = |action: &String| waiting.contains(action) || self.graph.inquiries.contains(action);
            let changes = [
                flow.limited_actions.iter().any(can_wait).then_some(Change::WaitingItem),
                flow.has_fail_or_join.then_some(Change::FailureWhilePausing),
            ];
            self.add("workflow", name, changes.into_iter().flatten());
        }
    }
}

/// Returns `true` if a value has both an expression and a template that is left for later.
fn is_mixed(value: &Value) -> bool {
    contains(value, &["endraw"]) && code::any_tag(value, |_| true)
}

/// Returns `true` for keys such as `st2kv('system.msg_' + ctx(kind))`.
fn has_computed_key(value: &Value) -> bool {
    static KEY: LazyLock<Regex> = LazyLock::new(|| code::pattern(r#"st2kv\(\s*['"][^'"]*['"]\s*[+~]"#));
    code::any_tag(value, |tag| KEY.is_match(tag))
}
