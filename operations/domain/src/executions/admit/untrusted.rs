//! Untrusted text in executions: that of events, chat messages and responses to inquiries. It is never evaluated,
//! unless `workflow.evaluate_untrusted_text` is set.
//!
//! Marks follow the flow of data, not the content: whatever is computed from a marked value is marked.

use model::execution::UntrustedText;
use model::execution::remote_work::PLAYBOOK_ACTION;
use model::{Execution, ExecutionContext};
use serde_json::Value;

use crate::executions::wait::inquiry;
use crate::{Result, Services};

/// Returns the parts of an execution that must not be evaluated.
pub fn text_of(services: &Services, execution: &Execution) -> UntrustedText {
    if services.settings.evaluate_untrusted_text {
        return UntrustedText::default();
    }
    let mut untrusted = execution.untrusted.clone();
    if !untrusted.in_context && comes_from_outside(&execution.context) {
        // An earlier release stored it, without marks.
        untrusted.in_context = true;
        untrusted.parameters.extend(execution.parameters.names());
    }
    untrusted
}

/// Returns `true` if a rule or a chat command started an execution, or a workflow above it.
fn comes_from_outside(context: &ExecutionContext) -> bool {
    context.levels().any(|context| context.trigger_instance.is_present() || context.action_alias.is_present())
}

/// Returns `true` if the result of a task's execution is untrusted for a reason that its workflow doesn't know.
pub async fn has_untrusted_result(services: &Services, execution: &Execution) -> Result<bool> {
    if services.settings.evaluate_untrusted_text {
        return Ok(false);
    }
    if execution.untrusted.in_result || execution.behavior.has_untrusted_results || inquiry::is_inquiry(execution) {
        return Ok(true);
    }
    // Diffs and messages come from the hosts.
    if execution.action == PLAYBOOK_ACTION {
        return Ok(true);
    }
    // Unlike an edition, this field of `pack.yaml` also applies to work that was admitted before it was set.
    let packs: Vec<&str> = execution.context.levels().take(2).filter_map(|context| context.pack.as_deref()).collect();
    for pack in packs {
        let pack = services.catalog.pack(pack).await?;
        if pack.is_some_and(|pack| pack.rest.get("untrusted_results") == Some(&Value::Bool(true))) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Escapes untrusted text for a place that is rendered once, such as the data of a notification.
pub fn escape(services: &Services, value: Value) -> Value {
    let text = |text: String| if expr::is_template(&text) { text.replace('{', "{{ '{' }}") } else { text };
    match value {
        value if services.settings.evaluate_untrusted_text => value,
        Value::String(value) => text(value).into(),
        Value::Array(items) => items.into_iter().map(|item| escape(services, item)).collect(),
        Value::Object(fields) => {
            fields.into_iter().map(|(name, field)| (text(name), escape(services, field))).collect()
        }
        other => other,
    }
}
