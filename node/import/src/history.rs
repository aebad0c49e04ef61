//! History of the old installation, besides executions: trigger instances, matches of rules, output.

use anyhow::Result;
use model::trigger::timer::TimerCursor;
use model::{Object, OutputChunk, RuleEnforcement, Timestamp, TriggerInstance};
use serde_json::Value;
use store::{Batch, Order, Query, StoreExt};

use crate::{Importer, Traces};

impl Importer {
    pub async fn events(&mut self, traces: &Traces) -> Result<()> {
        let trace = |row: &mut Object| {
            let id = row.get("id").and_then(Value::as_str).and_then(|id| id.parse().ok());
            let context = id.and_then(|id| traces.context_of(id));
            row.extend(context.map(|context| ("trace_context".to_owned(), Value::Object(context))));
        };
        self.add_all::<TriggerInstance>("trigger instances", "trigger_instance_d_b", trace).await?;
        self.timers().await?;
        self.add_all::<RuleEnforcement>("rule enforcements", "rule_enforcement_d_b", |_| {}).await
    }

    /// Lets the timers go on after the newest event. The old installation has fired them until then.
    async fn timers(&self) -> Result<()> {
        let newest = Query::all().order(Order::Desc("occurrence_time"));
        let newest = self.store().find_first::<TriggerInstance>(&newest).await?;
        let fired = newest.map_or_else(|| self.target.services.now(), |event| event.occurrence_time);
        let stored = self.store().read::<TimerCursor>(TimerCursor::singleton_id()).await?;
        let cursor = TimerCursor::new(stored.as_ref().map_or(fired, |stored| fired.max(stored.at)));
        let mut batch = Batch::new();
        batch.put(stored.as_ref(), &cursor);
        self.commit(batch).await
    }

    pub async fn output(&mut self) -> Result<()> {
        // The chunks of an execution aren't numbered there, but each has its time.
        let number = |row: &mut Object| {
            let time = row.get("timestamp").and_then(Value::as_str).and_then(Timestamp::parse_lenient);
            row.insert("seq".to_owned(), time.unwrap_or_default().as_micros().max(0).into());
        };
        self.add_all::<OutputChunk>("output of actions", "action_execution_output_d_b", number).await
    }
}
