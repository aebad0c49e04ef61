//! Transitions after a completed task: conditions, published variables, routes and staging.

use std::collections::BTreeMap;
use std::sync::Arc;

use expr::workflow::{CurrentTask, EvalError, evaluate_traced};

use super::super::machines::task::Command;
use super::base::{Conductor, Env};
use super::data;
use super::index::{self, TaskRoute};
use crate::orquesta::{Context, Edge, ListId, StagedTask, Status};

impl Conductor {
    /// Evaluates all transitions of an instance and stages their targets. Returns the engine commands to run.
    pub(super) fn follow_transitions(&mut self, place: TaskRoute, seq: u32, env: Env<'_>) -> Vec<(TaskRoute, Command)> {
        let program = self.program.clone();
        let node = program.graph.get(place.0);
        if node.edges.is_empty() {
            self.set_term(seq, true);
            return Vec::new();
        }
        let instance = &self.state.tasks[seq as usize];
        let (ctx, result) = (self.state.contexts.merged(instance.ctx_in), instance.result.clone());
        let mut commands = Vec::new();
        let mut staged = Vec::new();
        let mut failing = false;
        for (at, edge) in node.edges.iter().enumerate() {
            let fired = match &edge.when {
                None => {
                    Ok(!self.is_steps() || self.effective_status(&self.state.tasks[seq as usize]) == Status::Succeeded)
                }
                Some(when) => {
                    let task = CurrentTask { id: &node.name, route: place.1, result: result.as_ref() };
                    data::is_true(when, &self.scope(&ctx, Some(task), env))
                }
            };
            match fired {
                Ok(fired) => self.record_transition(place, seq, at, fired),
                Err(failure) => {
                    self.log_transition(&failure, place, edge);
                    self.fail();
                    continue;
                }
            }
            if self.state.tasks[seq as usize].next.get(&edge.id) != Some(&true) {
                continue;
            }
            let route = self.route_over(place, edge);
            let Some(list) = self.publish(place, seq, edge, env) else { continue };
            let target = (edge.target, route);
            self.stage_target(target, list, edge, seq, place.1);
            match program.graph.get(edge.target).command {
                Some(command) => {
                    failing |= command == Command::Fail;
                    commands.push((target, command));
                }
                None => staged.push(target),
            }
        }
        if failing {
            for target in staged {
                self.run_on_fail(target);
            }
        }
        commands
    }

    /// Records whether a transition has fired, and counts it for the join that it leads to.
    fn record_transition(&mut self, place: TaskRoute, seq: u32, at: usize, fired: bool) {
        let graph = &self.program.graph;
        let node = graph.get(place.0);
        let edge = &node.edges[at];
        let instance = &mut self.state.tasks[seq as usize];
        let join = node.joins.iter().find(|(_, edges)| edges.contains(&at));
        let before = join.is_some_and(|(_, edges)| index::fires(graph, instance, place.0, edges));
        instance.next.insert(edge.id.clone(), fired);
        self.index.unstored.tasks.insert(seq);
        if fired
            && !before
            && let Some((join, _)) = join
        {
            self.index.fire((*join, place.1));
        }
    }

    /// Returns the route after a transition. Outside of cycles, a transition to a split task starts a new route.
    fn route_over(&mut self, place: TaskRoute, edge: &Edge) -> u32 {
        let target = self.program.graph.get(edge.target);
        if !target.split || target.cyclic {
            return place.1;
        }
        let details = &self.state.routes[place.1 as usize];
        if details.contains(&edge.back) {
            return place.1;
        }
        let mut details = details.clone();
        details.push(edge.back.clone());
        self.state.routes.push(details);
        u32::try_from(self.state.routes.len() - 1).unwrap_or(u32::MAX)
    }

    /// Publishes the variables of a transition. Returns the list of contexts for its target, or `None` if an expression
    /// failed.
    fn publish(&mut self, place: TaskRoute, seq: u32, edge: &Edge, env: Env<'_>) -> Option<ListId> {
        let program = self.program.clone();
        let node = program.graph.get(place.0);
        let ctx_in = self.state.tasks[seq as usize].ctx_in;
        let task = program.definition.tasks.get(&*node.name);
        let publish = task.and_then(|task| task.next.get(edge.transition)).map(|next| &next.publish);
        let Some(publish) = publish.filter(|publish| !publish.is_empty()) else { return Some(ctx_in) };
        let result = self.state.tasks[seq as usize].result.clone();
        let mut rolling = Context::clone(&self.state.contexts.merged(ctx_in));
        let mut published = Context::default();
        let mut failures = Vec::new();
        for publication in publish {
            let task = CurrentTask { id: &node.name, route: place.1, result: result.as_ref() };
            match evaluate_traced(&publication.value, &self.scope(&rolling, Some(task), env)) {
                Ok(value) => {
                    let value = self.assign(&publication.name, value);
                    // Within one transition, a value replaces the old one instead of being merged.
                    rolling.insert(publication.name.clone(), value.clone());
                    published.insert(publication.name.clone(), value);
                }
                Err(failure) => failures.push(failure),
            }
        }
        if !failures.is_empty() {
            for failure in failures {
                self.log_transition(&failure, place, edge);
            }
            self.fail();
            return None;
        }
        let (context, list) = self.state.contexts.push(ctx_in, published);
        self.state.tasks[seq as usize].ctx_out = Some((edge.id.clone(), context));
        Some(list)
    }

    /// Stages the target of a transition, or adds the contexts if the target is staged already.
    fn stage_target(&mut self, target: TaskRoute, list: ListId, edge: &Edge, seq: u32, source_route: u32) {
        let graph = &self.program.graph;
        let ready = match graph.get(target.0).barrier {
            None => true,
            Some(_) => self.index.fired((target.0, source_route)) >= graph.requirement(target.0),
        };
        let number = self.index.staged(target).filter(|number| !self.state.staged[number].completed);
        let Some(number) = number else {
            self.unstage(target);
            let mut prev = self.remaining_sources(target);
            prev.insert(edge.back.clone(), seq);
            self.stage(target, list, prev, ready);
            return;
        };
        if let Some(staged) = self.state.staged.get_mut(&number) {
            staged.ctx_in = self.state.contexts.join(staged.ctx_in, list);
            staged.prev.insert(edge.back.clone(), seq);
            staged.ready = ready;
            self.index.stage(target, number);
            // It may have been rendered with fewer contexts.
            if staged.items.is_none() {
                self.index.rendered.remove(&number);
            }
        }
    }

    fn run_on_fail(&mut self, target: TaskRoute) {
        let Some(number) = self.index.staged(target) else { return };
        if let Some(staged) = self.state.staged.get_mut(&number).filter(|staged| staged.ready) {
            staged.run_on_fail = true;
            self.index.unstored.staged.insert(number);
        }
    }

    fn log_transition(&mut self, error: &EvalError, place: TaskRoute, edge: &Edge) {
        let name = self.program.graph.get(place.0).name.clone();
        let mut entry = self.error_entry(error, Some(&name)).of_task(&name, Some(place.1));
        entry.task_transition_id = Some(edge.id.clone());
        self.log(entry);
    }

    pub(super) fn stage(&mut self, place: TaskRoute, ctx: ListId, prev: BTreeMap<Arc<str>, u32>, ready: bool) -> u64 {
        let number = self.state.next_staged;
        self.state.next_staged += 1;
        let id = self.program.graph.get(place.0).name.clone();
        let staged = StagedTask { id, route: place.1, ctx_in: ctx, prev, ready, ..StagedTask::default() };
        self.index.stage(place, number);
        self.state.staged.insert(number, staged);
        number
    }

    pub(super) fn unstage(&mut self, place: TaskRoute) {
        if let Some(number) = self.index.staged(place) {
            self.state.staged.remove(&number);
            self.index.unstage(place, number);
        }
    }
}
