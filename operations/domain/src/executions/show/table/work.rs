//! The part of one execution that a table needs, with its secrets masked.

use std::collections::{BTreeSet, HashMap};
use std::time::Duration;

use api::executions::{CellState, TableCell};
use model::execution::CancelMode;
use model::execution::failure::is_loss_of_history;
use model::execution::outline::CleanupKind;
use model::execution::remote_work::{HOST_FLAG, HostProgress, PLAYBOOK_ACTION};
use model::host::selection::HostSelection;
use model::host::selector::list_in;
use model::runner::{Capabilities, Effect, Place};
use model::{ConfigDuration, Execution, Id, Json, JsonMap, Object, Status, Timestamp};
use serde_json::{Value, json};

use super::host::Host;
use super::items::Item;
use crate::executions::record::mask::ExecutionMask;
use crate::executions::show::{fault, host_results, summary, view};
use crate::hosts::lists::Groups;
use crate::{Result, Services};

/// Size of the largest result that is read for its hosts or its errors.
pub(super) const MAX_RESULT_BYTES: u64 = 32 << 20;
/// The parameter of remote commands and playbooks.
const HOSTS: &str = "hosts";
/// Exit code of a host whose command has given none.
const NO_EXIT_CODE: i64 = 255;
/// A larger result of one host has output, so that host was reached.
const MAX_UNREACHED_BYTES: u64 = 64 << 10;

#[derive(Debug, Clone, PartialEq)]
pub(super) struct Work {
    pub id: Id,
    pub action: String,
    pub task: Option<TaskPlace>,
    pub is_workflow: bool,
    pub can_change: bool,
    /// Set for a GET or HEAD request.
    pub only_reads: bool,
    pub stop: Option<TimeoutStop>,
    pub status: Status,
    pub outcome: Outcome,
    pub requested: Timestamp,
    pub started: Option<Timestamp>,
    pub ended: Option<Timestamp>,
    /// The execution whose successes it takes over.
    pub continues: Option<Id>,
    /// For an action: the hosts on which it acts. For a workflow: those in its parameters.
    pub hosts: Vec<(Host, Outcome)>,
    /// Hosts that its groups have left out, each with the reason.
    pub skipped_hosts: Vec<(Host, String)>,
    /// The hosts that a loop of its cleanup has left out, each with the reason.
    pub skipped_by_cleanup: Vec<(Host, String)>,
    pub groups: Groups,
    /// For a nested list: its item.
    pub item: Option<Item>,
    /// For a workflow: the steps that have failed for another reason than an execution, each with the cause.
    pub step_errors: Vec<(String, String)>,
}

/// A cancellation by the timeout of its step, or of a step or workflow around it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct TimeoutStop {
    /// Known only for a step's script.
    pub limit: Option<Duration>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct TaskPlace {
    pub parent: Id,
    pub name: String,
    pub instance: Option<Id>,
    pub route: u64,
    pub item: Option<usize>,
    pub cleanup: Option<CleanupKind>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Outcome {
    pub state: CellState,
    pub cause: Option<String>,
    /// Set if the command was never sent, because the connection to its host has failed.
    pub is_unreached: bool,
}

impl From<CellState> for Outcome {
    fn from(state: CellState) -> Self {
        Self { state, cause: None, is_unreached: false }
    }
}

impl Outcome {
    pub fn with_cause(state: CellState, cause: impl Into<String>) -> Self {
        Self { cause: Some(cause.into()), ..Self::from(state) }
    }

    pub const fn is_failure(&self) -> bool {
        matches!(self.state, CellState::Failed | CellState::Unknown)
    }
}

impl Work {
    pub async fn read(services: &Services, execution: &Execution) -> Result<Self> {
        let mask = view::mask_of(services, execution, false).await?;
        let capabilities = Capabilities::of_action(&execution.action, &execution.runner_type);
        let started = execution.log.iter().find(|change| change.status == Status::Running).map(|it| it.timestamp);
        let started = started.or_else(|| (execution.attempt > 0).then_some(execution.start_timestamp));
        let mut outcome = Outcome::from(state_of(execution, started.is_some()));
        if outcome.is_failure() {
            outcome.cause = Some(summary::read(services, execution).await?.whole_cause());
        }
        if execution.action_is_workflow && outcome.cause.as_deref().is_some_and(is_loss_of_history) {
            outcome.state = CellState::Unknown;
        }
        let limit = script_limit(execution, &mask);
        if outcome.state == CellState::Failed {
            if let Some(limit) = limit.filter(|_| execution.status == Status::Timeout) {
                outcome.cause = Some(format!("{}.", timed_out(limit)));
            }
            outcome.is_unreached = capabilities.place == Place::Ssh && has_reached_none(services, execution).await?;
        }
        let is_stopped = execution.status == Status::Canceled && execution.cancel_mode == CancelMode::Timeout;
        let mut hosts = Vec::from_iter(listed_hosts(execution, &mask).into_iter().map(|host| (host, outcome.clone())));
        let is_playbook = execution.action == PLAYBOOK_ACTION;
        if is_playbook || (capabilities.place == Place::Ssh && (hosts.len() > 1 || execution.completes().is_some())) {
            hosts = each_host(services, execution, hosts).await?;
        } else if let [(host, Outcome { cause: Some(cause), .. })] = &mut hosts[..]
            && let Some(own) = cause.strip_prefix(&format!("{}: ", host.name))
        {
            *cause = own.to_owned();
        }
        let selection = execution.selection.as_deref();
        let skipped = selection.iter().flat_map(|selection| &selection.skipped);
        let skipped_by_cleanup = selection.iter().flat_map(|selection| &selection.skipped_by_cleanup);
        let with_reason = |(name, reason): (&String, &String)| Some((Host::parse(name)?, reason.clone()));
        let is_nested = execution.action_is_workflow && execution.registered_action() != execution.action;
        let item = is_nested.then(|| mask.parameters_by_name().remove("item")).flatten();
        Ok(Self {
            id: execution.id,
            action: execution.action.clone(),
            task: place_of(execution),
            is_workflow: execution.action_is_workflow,
            can_change: can_change(capabilities.effect),
            only_reads: execution.action == "core.http" && is_reading_request(&mask.parameters_by_name()),
            stop: is_stopped.then_some(TimeoutStop { limit }),
            status: execution.status,
            requested: execution.start_timestamp,
            started,
            ended: execution.end_timestamp,
            continues: execution.continued().or_else(|| execution.completes()),
            hosts,
            skipped_hosts: skipped.filter_map(with_reason).collect(),
            skipped_by_cleanup: skipped_by_cleanup.filter_map(with_reason).collect(),
            groups: selection.map(|selection| selection.groups.clone()).unwrap_or_default(),
            item: item.map(|item| Item::shown(&item)),
            step_errors: if outcome.is_failure() { step_errors(services, execution).await? } else { Vec::new() },
            outcome,
        })
    }

    /// Returns its place in the list of a loop.
    pub fn item_index(&self) -> Option<usize> {
        self.task.as_ref()?.item
    }

    /// Returns its cell for an outcome: its own, or that of one of its hosts.
    pub fn cell(&self, outcome: &Outcome) -> TableCell {
        let has_ended = matches!(outcome.state, CellState::Succeeded | CellState::Failed | CellState::Unknown);
        let started = self.started.filter(|_| has_ended || outcome.state == CellState::Running);
        let elapsed = started.zip(self.ended).map(|(start, end)| end.saturating_duration_since(start).as_secs_f64());
        TableCell {
            cause: outcome.cause.clone(),
            execution: Some(self.id),
            start_timestamp: started,
            elapsed_seconds: elapsed,
            ..TableCell::new(outcome.state)
        }
    }

    /// Estimates its memory in bytes.
    pub fn footprint(&self) -> usize {
        const ENTRY_BYTES: usize = 200;
        let causes = self.hosts.iter().map(|(_, outcome)| outcome).chain([&self.outcome]).flat_map(|it| &it.cause);
        let texts = causes.chain(self.step_errors.iter().map(|(_, cause)| cause)).map(String::len).sum::<usize>();
        let skipped = self.skipped_hosts.len() + self.skipped_by_cleanup.len();
        let entries = self.hosts.len() + skipped + self.groups.values().map(Vec::len).sum::<usize>();
        size_of::<Self>() + texts + (entries + 1) * ENTRY_BYTES
    }
}

pub(super) const fn can_change(effect: Effect) -> bool {
    matches!(effect, Effect::Changes | Effect::Delegates)
}

/// Returns `true` for the parameters of a GET or HEAD request. A body or a file makes POST the default.
fn is_reading_request(parameters: &Object) -> bool {
    let given = |name: &str| parameters.get(name).filter(|value| !value.is_null());
    match given("method") {
        Some(method) => matches!(method.as_str(), Some("GET" | "HEAD")),
        None => given("url").is_some() && given("body").is_none() && given("file_content").is_none(),
    }
}

/// Returns the time limit of a step's script, which the action that was made for the step has as a default.
fn script_limit(execution: &Execution, mask: &ExecutionMask<'_>) -> Option<Duration> {
    let is_script = !execution.action_is_workflow && execution.registered_action() != execution.action;
    mask.action.body["parameters"]["timeout"]["default"].as_u64().filter(|_| is_script).map(Duration::from_secs)
}

/// Returns a cause without its period.
pub(super) fn timed_out(limit: Duration) -> String {
    format!("The step timed out after {}", ConfigDuration(limit))
}

async fn has_reached_none(services: &Services, execution: &Execution) -> Result<bool> {
    if execution.result_size > MAX_UNREACHED_BYTES {
        return Ok(false);
    }
    let parts = host_results::parts(view::shown_result(services, execution, false).await?, false);
    Ok(!parts.is_empty() && parts.values().all(|part| is_unreached(execution, part)))
}

/// An earlier attempt of the execution may have sent the command, and so may the earlier tasks of a playbook.
fn is_unreached(execution: &Execution, part: &Json) -> bool {
    let error = part.get("error").map(Json::into_value).unwrap_or_default();
    let has_no_connection = error.as_str().is_some_and(|text| text.starts_with(fault::CONNECTION_ERROR));
    has_no_connection && execution.attempt <= 1 && execution.action != PLAYBOOK_ACTION
}

fn state_of(execution: &Execution, has_started: bool) -> CellState {
    let is_unconfirmed = execution.remote_work.as_ref().is_some_and(|work| !work.hosts.is_empty());
    match execution.status {
        Status::Requested | Status::Scheduled | Status::Delayed | Status::Pending | Status::Paused => {
            CellState::Waiting
        }
        Status::Running | Status::Canceling | Status::Pausing | Status::Resuming => CellState::Running,
        Status::Succeeded => CellState::Succeeded,
        Status::Canceled if !has_started => CellState::NotStarted,
        Status::Abandoned if has_started => CellState::Unknown,
        _ if is_unconfirmed => CellState::Unknown,
        Status::Failed | Status::Timeout | Status::Canceled | Status::Abandoned => CellState::Failed,
    }
}

fn place_of(execution: &Execution) -> Option<TaskPlace> {
    let parent = execution.parent?;
    let Some(link) = execution.context.task() else {
        let name = execution.context.chain_task_name()?.to_owned();
        return Some(TaskPlace { parent, name, instance: None, route: 0, item: None, cleanup: None });
    };
    Some(TaskPlace {
        parent,
        name: link.task_name.get()?.clone(),
        instance: execution.task_execution,
        route: link.task_route.get().copied().unwrap_or_default(),
        item: link.item_id.get().and_then(|item| usize::try_from(*item).ok()),
        cleanup: link.cleanup.get().and_then(|section| serde_json::from_value(json!(section)).ok()),
    })
}

/// Returns the hosts that an execution has recorded, which leaves out secret ones. Its parameter adds their ports.
fn listed_hosts(execution: &Execution, mask: &ExecutionMask<'_>) -> Vec<Host> {
    let is_remote = Capabilities::of_runner(&execution.runner_type).place == Place::Ssh;
    let selection = execution.selection.as_deref();
    let selected = selection.and_then(|selection| selection.lists.get(HOSTS)).map(|list| list.items.join(","));
    let given = || list_in(mask.parameters_by_name().get(HOSTS)?);
    let list = is_remote.then(|| selected.or_else(given)).flatten().unwrap_or_default();
    let mut hosts = Vec::from_iter(list.split([',', '\n']).filter_map(Host::parse));
    let Some(recorded) = execution.hosts.as_deref() else {
        // Early releases recorded no hosts.
        hosts.retain(|_| execution.secrets.is_none());
        return hosts;
    };
    hosts.retain(|host| recorded.names().contains(&host.name));
    if hosts.is_empty() {
        hosts.extend(recorded.names().iter().filter_map(|name| Host::parse(name)));
    }
    if let Some(HostSelection { hosts: registered, .. }) = selection {
        for host in &mut hosts {
            host.address =
                registered.get(&host.name).map(|known| host.address_of(&known.login)).or(host.address.take());
        }
    }
    hosts
}

/// Returns the own outcome of each host of a command or playbook. The `listed` hosts have that of the whole execution.
async fn each_host(
    services: &Services,
    execution: &Execution,
    mut listed: Vec<(Host, Outcome)>,
) -> Result<Vec<(Host, Outcome)>> {
    let is_playbook = execution.action == PLAYBOOK_ACTION;
    if !execution.status.is_completed() {
        let progress = execution.remote_work.iter().flat_map(|work| &work.progress);
        let masker = view::mask_of(services, execution, false).await?.masker;
        let outcome = |progress: &HostProgress| match progress {
            HostProgress::Running => CellState::Running.into(),
            HostProgress::Succeeded => CellState::Succeeded.into(),
            HostProgress::Failed(cause) => Outcome::with_cause(CellState::Failed, masker.mask_text(cause)),
            HostProgress::Unconfirmed(cause) => Outcome::with_cause(CellState::Unknown, masker.mask_text(cause)),
        };
        let known = Vec::from_iter(progress.map(|(key, progress)| (key.clone(), outcome(progress))));
        if !known.is_empty() {
            listed.iter_mut().for_each(|(_, outcome)| *outcome = CellState::Waiting.into());
        }
        assign(&mut listed, known);
        return Ok(listed);
    }
    if execution.result_size > MAX_RESULT_BYTES {
        let cause = "The result is too large to be read for the table.";
        listed.iter_mut().for_each(|(_, outcome)| *outcome = Outcome::with_cause(CellState::Unknown, cause));
        return Ok(listed);
    }
    let result = view::shown_result(services, execution, false).await?;
    let addresses = result.get("addresses").filter(|_| is_playbook).and_then(Json::into_fields).unwrap_or_default();
    let parts = host_results::parts(result, is_playbook);
    if parts.is_empty() {
        return Ok(listed);
    }
    let missing = match is_playbook {
        true => CellState::NotStarted.into(),
        false => Outcome::with_cause(CellState::Unknown, "The result has no part for this host."),
    };
    if is_playbook {
        // A playbook also records the hosts to which it delegates tasks.
        let is_selected =
            |host: &Host| execution.selection.as_ref().is_some_and(|it| it.hosts.contains_key(&host.name));
        listed.retain(|(host, _)| is_selected(host));
    }
    listed.iter_mut().for_each(|(_, outcome)| outcome.clone_from(&missing));
    let unconfirmed = view::shown_hosts(services, execution).await?;
    let outcome = |(key, part): (String, Json)| {
        let is_unreached = is_unreached(execution, &part);
        let outcome = of_part(part, execution.status, unconfirmed.contains(&key));
        (key, Outcome { is_unreached, ..outcome })
    };
    let (kept, own): (JsonMap, JsonMap) = parts.into_iter().partition(|(_, part)| host_results::is_kept(part));
    let kept = BTreeSet::from_iter(kept.keys());
    listed.retain(|(host, _)| !kept.contains(&host.name) && !kept.contains(&host.label()));
    let unlisted = assign(&mut listed, own.into_iter().map(outcome).collect());
    listed.extend(unlisted);
    for (host, _) in &mut listed {
        let address = addresses.get(&host.name).and_then(|address| Host::parse(address.value().as_str()?));
        host.address = host.address.take().or_else(|| address.map(|address| address.key()));
    }
    Ok(listed)
}

fn of_part(part: Json, status: Status, is_unconfirmed: bool) -> Outcome {
    let is_set = |name: &str| part.get(name).is_some_and(|flag| flag.is_truthy());
    let has_no_code = part.get("return_code").is_some_and(|code| code == Value::from(NO_EXIT_CODE));
    let state = match status {
        _ if is_unconfirmed || is_set(HOST_FLAG) => CellState::Unknown,
        _ if is_set(host_results::MAY_BE_INCOMPLETE) => {
            let cause = "The failure of another host has stopped the playbook, so tasks may be left for this one.";
            return Outcome::with_cause(CellState::Unknown, cause);
        }
        _ if is_set("succeeded") => return CellState::Succeeded.into(),
        Status::Abandoned if has_no_code => CellState::Unknown,
        _ => CellState::Failed,
    };
    Outcome::with_cause(state, host_results::cause(part))
}

/// Gives hosts the outcomes under their keys in a result, and returns the others. A key has a port or a user only if the
/// name occurs with several.
fn assign(hosts: &mut [(Host, Outcome)], outcomes: Vec<(String, Outcome)>) -> Vec<(Host, Outcome)> {
    let mut places = HashMap::<String, Vec<usize>>::new();
    for (at, (host, _)) in hosts.iter().enumerate() {
        places.entry(host.name.clone()).or_default().push(at);
    }
    let mut assigned = BTreeSet::new();
    let mut others = Vec::new();
    for (key, outcome) in outcomes {
        let Some(named) = Host::parse(&key) else { continue };
        let alike = places.get(&named.name).map_or(&[][..], Vec::as_slice);
        let find = |is_wanted: &dyn Fn(&Host) -> bool| {
            Vec::from_iter(alike.iter().copied().filter(|at| is_wanted(&hosts[*at].0)))
        };
        let mut found = find(&|host| host.key() == named.key());
        if found.is_empty() {
            // Either the key lacks the port, or the list does because a parameter has it.
            found = find(&|host| !key.contains(':') || host.label() == host.name);
        }
        for &at in &found {
            let is_first = assigned.insert(at);
            let known = &mut hosts[at].1;
            let is_unreached = outcome.is_unreached && (is_first || known.is_unreached);
            if is_first || outcome.state < known.state {
                known.clone_from(&outcome);
            }
            known.is_unreached = is_unreached;
        }
        others.extend(found.is_empty().then_some((named, outcome)));
    }
    others
}

async fn step_errors(services: &Services, execution: &Execution) -> Result<Vec<(String, String)>> {
    if !execution.is_orquesta() || execution.result_size > MAX_RESULT_BYTES {
        return Ok(Vec::new());
    }
    let errors = view::shared_result(services, execution).await?.get("errors").and_then(Json::into_items);
    let masker = view::mask_of(services, execution, false).await?.masker;
    let of_step = |error: Json| {
        // The failures of executions have no route, and those of transitions come after the step.
        error.get("route").filter(|_| error.get("task_transition_id").is_none())?;
        let mut fields = error.into_fields()?;
        fields.swap_remove("result");
        let error = masker.mask(Json::from(fields).into_value());
        Some((error["task_id"].as_str()?.to_owned(), fault::line(&json!({"errors": [error]}))?))
    };
    Ok(errors.into_iter().flatten().filter_map(of_step).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_get_and_head_requests_read() {
        for (mut parameters, expected) in [
            (json!({}), true),
            (json!({"method": "HEAD", "body": null}), true),
            (json!({"method": "GET", "body": "a"}), true),
            (json!({"body": {}}), false),
            (json!({"file_content": "a"}), false),
            (json!({"method": "DELETE"}), false),
            (json!({"method": "********"}), false),
        ] {
            parameters["url"] = "http://lb/".into();
            assert_eq!(is_reading_request(parameters.as_object().unwrap()), expected, "{parameters}");
        }
    }

    #[test]
    fn keys_of_a_result_find_their_hosts() {
        let states = |list: &str, keys: &[(&str, CellState)]| {
            let listed = list.split(',').map(|item| (Host::parse(item).unwrap(), CellState::Waiting.into()));
            let mut hosts = Vec::from_iter(listed);
            let others =
                assign(&mut hosts, keys.iter().map(|(key, state)| ((*key).to_owned(), (*state).into())).collect());
            let all = hosts.iter().chain(&others).map(|(host, it)| format!("{} {}", host.label(), it.state.label()));
            Vec::from_iter(all).join(", ")
        };
        let good = CellState::Succeeded;
        let bad = CellState::Failed;
        assert_eq!(states("ana@a:2222,host:b,c", &[("a", good), ("b", bad)]), "a:2222 succeeded, b failed, c waiting");
        assert_eq!(states("a:1,a:2,a", &[("a:2", bad), ("a:22", good)]), "a:1 waiting, a:2 failed, a succeeded");
        assert_eq!(states("a:1,a", &[("a:1", good), ("a:2200", bad)]), "a:1 succeeded, a failed");
        assert_eq!(states("ana@a,zoe@a", &[("ana@a", bad), ("zoe@a", good)]), "a failed, a failed");
        assert_eq!(states("a", &[("b", good)]), "a waiting, b succeeded");
    }
}
