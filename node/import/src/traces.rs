//! The old installation's traces. Here a trace isn't stored: everything that belongs to it names the event or execution
//! that started it.

use std::collections::HashMap;
use std::sync::Arc;

use anyhow::Result;
use model::execution::trace::EXECUTION_TAG_PREFIX;
use model::{Id, Object};
use serde_json::Value;

use crate::Source;

/// Start of a trace, and its tag.
#[derive(Debug)]
struct Start {
    id: Id,
    tag: String,
}

/// The trace of each trigger instance and execution.
#[derive(Debug, Default)]
pub struct Traces(HashMap<Id, Arc<Start>>);

impl Traces {
    pub async fn read(source: &Source) -> Result<Self> {
        let mut traces = Self::default();
        let mut pages = source.pages("trace_d_b")?;
        while let Some(ids) = pages.advance().await? {
            pages.read(&ids).await?.iter().for_each(|trace| traces.add(trace));
        }
        Ok(traces)
    }

    fn add(&mut self, trace: &Object) {
        let listed = |name: &str| trace.get(name).and_then(Value::as_array).into_iter().flatten();
        let members = || listed("trigger_instances").chain(listed("action_executions"));
        let id = |member: &Value| member.get("object_id")?.as_str()?.parse::<Id>().ok();
        let has_cause = |member: &&Value| member.get("caused_by").and_then(|cause| cause.get("id")).is_some();
        let first = members().find(|member| !has_cause(member)).or_else(|| members().next());
        let Some(start) = first.and_then(id) else { return };
        let tag = trace.get("trace_tag").and_then(Value::as_str).unwrap_or_default().to_owned();
        let start = Arc::new(Start { id: start, tag });
        for member in members().filter_map(id) {
            self.0.entry(member).or_insert_with(|| start.clone());
        }
    }

    /// Returns the trace context of a trigger instance or execution; `None` if it says nothing more than its absence.
    pub fn context_of(&self, member: Id) -> Option<Object> {
        let start = self.0.get(&member)?;
        let mut context = Object::new();
        if start.id != member {
            context.insert("id_".to_owned(), start.id.to_string().into());
        }
        // Without a tag, the trace of an execution has this one.
        if !start.tag.starts_with(EXECUTION_TAG_PREFIX) {
            context.insert("trace_tag".to_owned(), start.tag.as_str().into());
        }
        (!context.is_empty()).then_some(context)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn members_name_what_started_the_trace() {
        let id = |number: u8| Id::from_bytes([number; 12]);
        let mut traces = Traces::default();
        let trace = |trace: Value| trace.as_object().cloned().unwrap();
        traces.add(&trace(json!({
            "trace_tag": "deploy",
            "trigger_instances": [
                {"object_id": id(2), "caused_by": {"type": "action_execution", "id": id(3)}},
                {"object_id": id(1), "caused_by": {}},
            ],
            "action_executions": [{"object_id": id(3), "caused_by": {"type": "rule", "id": "r:i"}}],
        })));
        traces.add(&trace(json!({
            "trace_tag": format!("execution-{}", id(9)),
            "trigger_instances": [],
            "action_executions": [{"object_id": id(4), "caused_by": {}}, {"object_id": id(5)}],
        })));
        let context = |number| traces.context_of(id(number)).map(Value::Object);
        assert_eq!(context(1), Some(json!({"trace_tag": "deploy"})));
        for member in [2, 3] {
            assert_eq!(context(member), Some(json!({"id_": id(1), "trace_tag": "deploy"})));
        }
        assert_eq!((context(4), context(5), context(6)), (None, Some(json!({"id_": id(4)})), None));
    }
}
