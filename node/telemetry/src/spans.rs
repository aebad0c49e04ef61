//! Spans of a trace, from the event to the tasks that followed from it.
//!
//! ```text
//! event core.st2.webhook            occurrence → its rules were processed
//! └─ rule examples.on_hook          occurrence → execution requested
//!    └─ examples.workflow           request → end; an event for each status
//!       ├─ queued                   request → claim
//!       ├─ run                      claim → end
//!       └─ task one (core.local)    …
//! ```
//!
//! Parameters and results are left out because they may contain secrets.

use model::{Execution, Id, Status, Timestamp, TriggerInstance};
use opentelemetry_proto::tonic::common::v1::any_value::Value;
use opentelemetry_proto::tonic::common::v1::{AnyValue, KeyValue};
use opentelemetry_proto::tonic::trace::v1::span::{Event, SpanKind};
use opentelemetry_proto::tonic::trace::v1::status::StatusCode;
use opentelemetry_proto::tonic::trace::v1::{Span, Status as SpanStatus};
use sha2::{Digest, Sha256};

use crate::stages::claim_times;

fn hash<const N: usize>(kind: &str, parts: &[&str]) -> Vec<u8> {
    let mut hasher = Sha256::new();
    for part in std::iter::once(&kind).chain(parts) {
        hasher.update((part.len() as u64).to_be_bytes());
        hasher.update(part.as_bytes());
    }
    hasher.finalize()[..N].to_vec()
}

/// Trace id (16 bytes) derived from the id of StackStorm's trace (`context.trace_context.id_`).
fn trace_id(trace: &str) -> Vec<u8> {
    hash::<16>("trace", &[trace])
}

fn event_span(instance: &str) -> Vec<u8> {
    hash::<8>("event", &[instance])
}

fn rule_span(rule: &str, instance: &str) -> Vec<u8> {
    hash::<8>("rule", &[rule, instance])
}

fn execution_span(execution: Id) -> Vec<u8> {
    hash::<8>("execution", &[&execution.to_string()])
}

fn nanos(at: Timestamp) -> u64 {
    u64::try_from(at.as_micros()).unwrap_or(0).saturating_mul(1_000)
}

pub(crate) fn text(key: &str, value: impl Into<String>) -> KeyValue {
    attribute(key, Value::StringValue(value.into()))
}

fn attribute(key: &str, value: Value) -> KeyValue {
    KeyValue { key: key.to_owned(), value: Some(AnyValue { value: Some(value) }), ..KeyValue::default() }
}

/// Span of an event whose rules were processed.
pub(crate) fn event(instance: &TriggerInstance, status: &str, ended: Timestamp) -> Span {
    Span {
        trace_id: trace_id(&instance.trace_id().to_string()),
        span_id: event_span(&instance.id.to_string()),
        name: format!("event {}", instance.trigger),
        kind: SpanKind::Consumer.into(),
        start_time_unix_nano: nanos(instance.occurrence_time),
        end_time_unix_nano: nanos(ended.max(instance.occurrence_time)),
        attributes: vec![
            text("squall.trigger_instance.id", instance.id.to_string()),
            text("squall.trigger", instance.trigger.as_str()),
            text("squall.status", status),
        ],
        status: (status != "processed")
            .then(|| SpanStatus { message: status.to_owned(), code: StatusCode::Error.into() }),
        ..Span::default()
    }
}

/// Span of the rule that requested an execution, if a rule did.
pub(crate) fn rule(execution: &Execution) -> Option<Span> {
    let cause = execution.cause.as_ref()?;
    let instance = cause.trigger_instance_id.to_string();
    let occurred = cause.occurrence_time().unwrap_or(execution.start_timestamp);
    Some(Span {
        trace_id: trace_id(&execution.trace_id().to_string()),
        span_id: rule_span(&cause.rule_ref, &instance),
        parent_span_id: event_span(&instance),
        name: format!("rule {}", cause.rule_ref),
        kind: SpanKind::Internal.into(),
        start_time_unix_nano: nanos(occurred.min(execution.start_timestamp)),
        end_time_unix_nano: nanos(execution.start_timestamp),
        attributes: vec![text("squall.rule", cause.rule_ref.as_str())],
        ..Span::default()
    })
}

fn task(execution: &Execution) -> Option<&str> {
    let context = &execution.context;
    context.task().and_then(|task| task.task_name.as_deref()).or_else(|| context.chain_task_name())
}

/// Spans of a completed execution: the execution, its time in the queue, and its run.
pub(crate) fn execution(execution: &Execution, node: &str) -> Vec<Span> {
    let Some(end) = execution.end_timestamp else { return Vec::new() };
    let trace_id = trace_id(&execution.trace_id().to_string());
    let execution_span_id = execution_span(execution.id);
    let parent = match (execution.parent, &execution.cause) {
        (Some(parent), _) => execution_span(parent),
        (None, Some(cause)) => rule_span(&cause.rule_ref, &cause.trigger_instance_id.to_string()),
        (None, None) => Vec::new(),
    };
    let status = execution.status.as_str();
    let mut attributes = vec![
        text("squall.execution.id", execution.id.to_string()),
        text("squall.action", execution.action.as_str()),
        text("squall.runner", execution.runner_type.as_str()),
        text("squall.status", status),
        text("squall.node", node),
        attribute("squall.attempt", Value::IntValue(execution.attempt.into())),
    ];
    attributes.extend(task(execution).map(|task| text("squall.task", task)));
    let failed = matches!(execution.status, Status::Failed | Status::Timeout | Status::Abandoned);
    let new_span = |name: &str, from: Timestamp, to: Timestamp| Span {
        trace_id: trace_id.clone(),
        span_id: hash::<8>(name, &[&execution.id.to_string()]),
        parent_span_id: execution_span_id.clone(),
        name: name.to_owned(),
        kind: SpanKind::Internal.into(),
        start_time_unix_nano: nanos(from),
        end_time_unix_nano: nanos(to.max(from)),
        ..Span::default()
    };
    let mut spans = vec![Span {
        span_id: execution_span_id.clone(),
        parent_span_id: parent,
        name: task(execution)
            .map_or_else(|| execution.action.clone(), |task| format!("task {task} ({})", execution.action)),
        attributes,
        events: execution.log.iter().map(status_event).collect(),
        status: Some(match failed {
            true => SpanStatus { message: status.to_owned(), code: StatusCode::Error.into() },
            false => SpanStatus { message: String::new(), code: StatusCode::Ok.into() },
        }),
        ..new_span("execution", execution.start_timestamp, end)
    }];
    if let Some((_, running)) = claim_times(execution) {
        spans.push(new_span("queued", execution.start_timestamp, running));
        spans.push(new_span("run", running, end));
    }
    spans
}

fn status_event(entry: &model::StatusChange) -> Event {
    Event { time_unix_nano: nanos(entry.timestamp), name: entry.status.as_str().to_owned(), ..Event::default() }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::tests::{at, execution as execution_with_log};

    #[test]
    fn task_span_is_child_of_workflow_span() {
        use Status::{Failed, Requested, Running, Scheduled};
        let mut parent = execution_with_log(&[(Requested, 0), (Scheduled, 1), (Running, 2), (Failed, 90)]);
        parent.context.trace_context = model::execution::context::Field::from_value(json!({"id_": "t"}));
        let mut child = execution_with_log(&[(Requested, 10), (Scheduled, 11), (Running, 12), (Failed, 80)]);
        child.parent = Some(parent.id);
        child.context.trace_context = model::execution::context::Field::from_value(json!({"id_": "t"}));
        child.context.server.orquesta = model::execution::context::Field::from_value(json!({"task_name": "one"}));
        let (parent, child) = (execution(&parent, "n"), execution(&child, "n"));
        assert_eq!(child[0].parent_span_id, parent[0].span_id);
        assert_eq!(child[0].trace_id, parent[0].trace_id);
        assert_eq!((child[0].trace_id.len(), child[0].span_id.len()), (16, 8));
        assert_eq!(child[0].name, "task one (core.noop)");
        assert_eq!(child[0].status.as_ref().unwrap().code(), StatusCode::Error);
        assert_eq!(child[0].events.len(), 4);
        let names: Vec<&str> = child.iter().map(|span| span.name.as_str()).collect();
        assert_eq!(names[1..], ["queued", "run"]);
        assert_eq!(child[2].end_time_unix_nano - child[2].start_time_unix_nano, 68_000_000);
    }

    #[test]
    fn running_execution_has_no_span() {
        assert!(execution(&execution_with_log(&[(Status::Requested, 0)]), "n").is_empty());
        assert_eq!(nanos(at(0)), 1_790_000_000_000_000_000);
    }
}
