//! Joins: tasks that wait for others. A join runs once, or fails as soon as it can't be reached any more.

use std::collections::BTreeSet;

use super::{Instance, Stage};
use crate::orquesta::{Env, Join, Status};

/// State of a preceding task for a join.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Arrival {
    /// The task has led to the join.
    Arrived(u32),
    Expected,
    /// The task has completed without leading to the join, or can't run any more.
    Missing,
}

impl Instance {
    /// Starts or fails the joins of an invocation that have nothing to wait for. Returns `false` if there are none.
    pub(super) fn decide_joins(&mut self, invocation: u32, env: Env<'_>) -> bool {
        let open: Vec<u32> = self.index.open(invocation).collect();
        let is_waiting = |seq: &u32| self.tasks[*seq as usize].stage == Stage::Waiting;
        let waiting: Vec<u32> = open.iter().copied().filter(is_waiting).collect();
        // Joins that wait only for each other wait forever.
        let is_stuck = waiting.len() == open.len();
        let mut has_decided = false;
        for seq in waiting {
            has_decided |= self.decide_join(seq, false, env);
        }
        if !has_decided && is_stuck && !open.is_empty() {
            has_decided = self.decide_join(open[0], true, env);
        }
        has_decided
    }

    fn decide_join(&mut self, seq: u32, is_stuck: bool, env: Env<'_>) -> bool {
        let plan = self.plan_of(seq);
        let (invocation, name) = (self.tasks[seq as usize].route, self.tasks[seq as usize].id.clone());
        let (mut arrived, mut missing) = (Vec::new(), Vec::new());
        let mut total = 0;
        for source in plan.sources(&name) {
            total += 1;
            match self.arrival(invocation, source, &name) {
                Arrival::Arrived(source) => arrived.push(source),
                Arrival::Expected if !is_stuck => {}
                Arrival::Expected | Arrival::Missing => missing.push(source.as_str()),
            }
        }
        let required = match plan.workflow.tasks.get(&*name).and_then(|task| task.join) {
            Some(Join::Count(count)) => usize::try_from(count).unwrap_or(usize::MAX),
            Some(Join::All) | None => total,
        };
        if arrived.len() >= required {
            self.start_join(seq, &arrived);
            return true;
        }
        let is_unreachable = missing.len() > total.saturating_sub(required);
        if is_unreachable {
            let task = &mut self.tasks[seq as usize];
            task.status = Status::Failed;
            task.info = Some(format!("Failed by tasks: [{}]", missing.join(", ")));
            self.complete_task(seq, env);
        }
        is_unreachable
    }

    fn arrival(&self, invocation: u32, source: &str, join: &str) -> Arrival {
        match self.index.latest(invocation, source) {
            None if self.can_run(invocation, source) => Arrival::Expected,
            None => Arrival::Missing,
            Some(seq) => {
                let task = &self.tasks[seq as usize];
                if task.stage != Stage::Done {
                    Arrival::Expected
                } else if task.next.iter().any(|next| next.name == join) {
                    Arrival::Arrived(seq)
                } else {
                    Arrival::Missing
                }
            }
        }
    }

    /// Returns `true` if a task without an instance can still be reached from one that hasn't completed.
    fn can_run(&self, invocation: u32, task: &str) -> bool {
        let plan = &self.plans[invocation as usize];
        let mut open = vec![task];
        let mut seen = BTreeSet::new();
        while let Some(task) = open.pop() {
            for source in plan.sources(task) {
                match self.index.latest(invocation, source) {
                    Some(seq) if self.tasks[seq as usize].stage != Stage::Done => return true,
                    Some(_) => {}
                    None => {
                        if seen.insert(source) {
                            open.push(source);
                        }
                    }
                }
            }
        }
        false
    }

    /// Merges the contexts of the tasks that have led to a join, and lets it start. What these tasks have published
    /// replaces what others have passed on.
    fn start_join(&mut self, seq: u32, sources: &[u32]) {
        let mut ctx = None;
        for source in sources {
            let ctx_out = self.tasks[*source as usize].ctx_out;
            ctx = Some(ctx.map_or(ctx_out, |ctx| self.contexts.join(ctx, ctx_out)));
        }
        let mut ctx = ctx.unwrap_or_default();
        if sources.len() > 1 {
            for context in sources.iter().filter_map(|source| self.tasks[*source as usize].published) {
                ctx = self.contexts.repeat(ctx, context);
            }
        }
        let prev: Vec<_> = sources.iter().map(|source| (self.tasks[*source as usize].id.clone(), *source)).collect();
        let task = &mut self.tasks[seq as usize];
        task.prev.extend(prev);
        (task.ctx_in, task.ctx_out) = (ctx, ctx);
        task.stage = Stage::Ready;
        self.on_task_change(seq);
    }
}
