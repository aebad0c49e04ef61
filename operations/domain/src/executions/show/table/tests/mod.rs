//! Tests of the pure function, on runs that are put together by hand.

mod properties;

use std::sync::Arc;
use std::time::Duration;

use api::executions::{CellState, ExecutionTable, FailureCounts, ItemDigest, RowState, TableQuery, TableRow};
use model::execution::outline::{CleanupKind, InstanceOutline, ItemOutline, Outline, StepBody, StepOutline};
use model::{Id, Status, Timestamp};

use super::facts::Facts;
use super::host::Host;
use super::items::{ItemMask, MaskedOutline};
use super::work::{Outcome, TaskPlace, TimeoutStop, Work};
use super::{Page, compute};
use crate::executions::show::fault::TIMEOUT_NOTE;

const GOOD: CellState = CellState::Succeeded;
const BAD: CellState = CellState::Failed;

fn script(name: &str) -> StepOutline {
    StepOutline { name: name.to_owned(), body: StepBody::Script { is_remote: true }, ..StepOutline::default() }
}

fn local(name: &str) -> StepOutline {
    StepOutline { body: StepBody::Script { is_remote: false }, ..script(name) }
}

fn looping(step: StepOutline) -> StepOutline {
    StepOutline { is_loop: true, can_be_skipped: true, ..step }
}

fn nested(name: &str, steps: Vec<StepOutline>) -> StepOutline {
    looping(StepOutline { body: StepBody::Nested(sequence(steps)), ..script(name) })
}

fn on_failure(step: StepOutline) -> StepOutline {
    StepOutline { cleanup: Some(CleanupKind::OnFailure), ..step }
}

fn sequence(mut steps: Vec<StepOutline>) -> Outline {
    for at in 1..steps.len() {
        if steps[at - 1].cleanup == steps[at].cleanup {
            steps[at - 1].next = vec![steps[at].name.clone()];
        }
    }
    Outline { steps, is_sequence: true, execution: None }
}

/// A run of a list of steps. Everything happens in the order of the calls.
struct Run {
    outline: Outline,
    works: Vec<Work>,
    /// The latest execution of the workflow.
    root: Id,
    clock: i64,
}

impl Run {
    fn new(steps: Vec<StepOutline>) -> Self {
        let mut run = Self { outline: sequence(steps), works: Vec::new(), root: Id::of_content(b""), clock: 0 };
        run.root = run.add(None, BAD, true).id;
        run
    }

    fn rerun(&mut self) {
        let earlier = self.root;
        let rerun = self.add(None, BAD, true);
        rerun.continues = Some(earlier);
        self.root = rerun.id;
    }

    fn tick(&mut self) -> Timestamp {
        self.clock += 1;
        Timestamp::from_micros(self.clock)
    }

    fn add(&mut self, task: Option<TaskPlace>, state: CellState, is_workflow: bool) -> &mut Work {
        let now = self.tick();
        let mut work = Work {
            id: Id::of_content(&self.clock.to_be_bytes()),
            action: "ops.action".to_owned(),
            task,
            is_workflow,
            can_change: true,
            only_reads: false,
            stop: None,
            status: Status::Requested,
            outcome: state.into(),
            requested: now,
            started: (!matches!(state, CellState::Waiting | CellState::NotStarted)).then_some(now),
            ended: None,
            continues: None,
            hosts: Vec::new(),
            skipped_hosts: Vec::new(),
            skipped_by_cleanup: Vec::new(),
            groups: crate::hosts::lists::Groups::new(),
            item: None,
            step_errors: Vec::new(),
        };
        set_state(&mut work, state);
        self.works.push(work);
        self.works.last_mut().unwrap()
    }

    fn work(&mut self, id: Id) -> &mut Work {
        self.works.iter_mut().find(|work| work.id == id).unwrap()
    }

    /// Begins a loop of the workflow, whose items are lists of hosts.
    fn begin(&mut self, step: &str, hosts: &[impl AsRef<str>]) {
        let started = self.tick();
        let item =
            |hosts: &str| ItemOutline { value: Some(hosts.into()), hosts: Some(hosts.into()), has_succeeded: None };
        let items = hosts.iter().map(|hosts| item(hosts.as_ref())).collect();
        let id = Id::of_content(&self.clock.to_be_bytes());
        let instances = &mut self.outline.steps.iter_mut().find(|known| known.name == step).unwrap().instances;
        instances.iter_mut().for_each(|earlier| earlier.is_superseded = true);
        instances.push(InstanceOutline { id, started, is_skipped: false, is_superseded: false, items });
    }

    /// Runs an item of the loop that has begun last.
    fn item(&mut self, step: &str, index: usize, state: CellState) -> &mut Work {
        let outline = self.outline.steps.iter().find(|known| known.name == step).unwrap();
        let instance = outline.instances.last().map(|instance| instance.id);
        let is_workflow = matches!(outline.body, StepBody::Nested(_));
        self.add(Some(TaskPlace { instance, item: Some(index), ..place(self.root, step) }), state, is_workflow)
    }

    fn step(&mut self, parent: Id, step: &str, state: CellState) -> &mut Work {
        self.add(Some(place(parent, step)), state, false)
    }

    /// Runs an item of a nested list, whose last step gives it its state.
    fn list(&mut self, step: &str, index: usize, steps: &[(&str, CellState)]) -> Id {
        let id = self.item(step, index, steps.last().map_or(GOOD, |(_, state)| *state)).id;
        for (name, state) in steps {
            self.step(id, name, *state);
        }
        id
    }

    fn facts(&mut self, state: CellState) -> Facts {
        set_state(self.work(self.root), state);
        let outline = Outline { execution: Some(self.root), ..self.outline.clone() };
        let outline = Arc::new(MaskedOutline { outline, mask: ItemMask::default() });
        let mut facts = Facts::default();
        for work in self.works.iter().cloned().map(Arc::new) {
            if work.is_workflow {
                facts.tasks.entry(work.id).or_default();
            }
            match &work.task {
                Some(place) => facts.tasks.entry(place.parent).or_default().push(work.clone()),
                None => {
                    facts.outlines.insert(work.id, outline.clone());
                    facts.runs.push(work);
                }
            }
        }
        facts
    }

    fn table(&mut self, state: CellState) -> ExecutionTable {
        page(&self.facts(state), &TableQuery::default())
    }
}

fn place(parent: Id, step: &str) -> TaskPlace {
    TaskPlace { parent, name: step.to_owned(), instance: None, route: 0, item: None, cleanup: None }
}

fn set_state(work: &mut Work, state: CellState) {
    work.outcome = state.into();
    work.outcome.cause = work.outcome.is_failure().then(|| "no".to_owned());
    work.status = match state {
        CellState::Failed => Status::Failed,
        CellState::Unknown => Status::Abandoned,
        CellState::Running => Status::Running,
        CellState::Waiting => Status::Delayed,
        CellState::NotStarted => Status::Canceled,
        CellState::Succeeded | CellState::Skipped => Status::Succeeded,
    };
}

fn on_hosts(work: &mut Work, hosts: &[(&str, CellState)]) {
    work.hosts = hosts.iter().map(|(host, state)| (Host::parse(host).unwrap(), Outcome::from(*state))).collect();
}

fn page(facts: &Facts, query: &TableQuery) -> ExecutionTable {
    compute(facts, &Page::new(query).unwrap())
}

/// Returns a line for each row, such as `web1 failed +x.`: its name, its state, and a sign for each cell.
fn lines(table: &ExecutionTable) -> Vec<String> {
    let sign = |state| match state {
        None => '_',
        Some(CellState::Failed) => 'x',
        Some(CellState::Unknown) => '?',
        Some(CellState::Running) => '>',
        Some(CellState::Waiting) => 'w',
        Some(CellState::NotStarted) => '.',
        Some(CellState::Succeeded) => '+',
        Some(CellState::Skipped) => '-',
    };
    let line = |row: &TableRow| {
        let cells = String::from_iter(row.cells.iter().map(|cell| sign(cell.as_ref().map(|cell| cell.state))));
        format!("{} {} {cells}", row.name, row.state.label())
    };
    table.rows.iter().map(line).collect()
}

fn rollout() -> Run {
    let patch = nested("patch", vec![script("install"), script("check")]);
    let mut run = Run::new(vec![patch, on_failure(looping(script("stop"))), on_failure(looping(script("restore")))]);
    run.begin("patch", &["host:a", "host:b", "host:c"]);
    run.list("patch", 0, &[("install", GOOD), ("check", GOOD)]);
    run.list("patch", 1, &[("install", GOOD), ("check", BAD)]);
    run
}

#[test]
fn rollback_that_ends_halfway_is_not_a_rollback() {
    let mut run = rollout();
    run.begin("stop", &["host:a", "host:b"]);
    assert_eq!(lines(&run.table(CellState::Running)), ["b failed +x._", "a waiting ++._", "c not started ..__"]);
    run.item("stop", 0, GOOD);
    run.item("stop", 1, BAD);
    let table = run.table(BAD);
    assert_eq!(lines(&table), ["b failed +xx.", "a unknown +++.", "c not started ..__"]);
    assert_eq!(table.rows[0].rollback, Some(BAD));
    assert_eq!(table.rows[0].step.as_deref(), Some("patch.check"));
    assert_eq!(table.rows[1].step.as_deref(), Some("restore"));
}

#[test]
fn rollback_step_that_may_fail_must_still_succeed() {
    let restore = StepOutline { allows_failure: true, ..script("restore") };
    for (state, expected) in [
        (GOOD, "a rolled back +++"),
        (BAD, "a failed ++x"),
        (CellState::Unknown, "a unknown ++?"),
        (CellState::NotStarted, "a unknown ++."),
    ] {
        let undo = on_failure(nested("undo", vec![script("drain"), restore.clone()]));
        let mut run = Run::new(vec![looping(script("install")), undo]);
        run.begin("install", &["a"]);
        run.item("install", 0, GOOD);
        run.begin("undo", &["a"]);
        let list = run.list("undo", 0, &[("drain", GOOD)]);
        run.step(list, "restore", state);
        assert_eq!(lines(&run.table(BAD)), [expected]);
    }
}

#[test]
fn request_that_only_reads_undoes_nothing() {
    let ticket = StepOutline { body: StepBody::Action("core.http".to_owned()), ..script("ticket") };
    for (only_reads, expected) in [(true, "a succeeded +_"), (false, "a unknown +_")] {
        let mut run = Run::new(vec![looping(script("install")), on_failure(ticket.clone())]);
        run.begin("install", &["a"]);
        run.item("install", 0, GOOD);
        run.step(run.root, "ticket", GOOD).only_reads = only_reads;
        assert_eq!(lines(&run.table(BAD)), [expected]);
    }
}

#[test]
fn repeated_item_has_a_row_for_each_time() {
    let undone = |items: &[&str]| {
        let mut run = Run::new(vec![looping(local("migrate")), on_failure(looping(local("undo")))]);
        run.begin("migrate", &["a", "b", "a"]);
        for (index, state) in [GOOD, GOOD, BAD].into_iter().enumerate() {
            run.item("migrate", index, state);
        }
        run.begin("undo", items);
        (0..items.len()).for_each(|index| _ = run.item("undo", index, GOOD));
        for instance in run.outline.steps.iter_mut().flat_map(|step| &mut step.instances) {
            instance.items.iter_mut().for_each(|item| item.hosts = None);
        }
        lines(&run.table(BAD))
    };
    for items in [&["a"][..], &["a", "a"], &["a", "a", "a"]] {
        assert_eq!(undone(items), ["a (2) failed x+", "a rolled back ++", "b succeeded +_"], "{items:?}");
    }
}

#[test]
fn host_is_unreached_only_if_nothing_has_run_for_it() {
    let patch = nested("patch", vec![script("install"), script("check")]);
    let mut run = Run::new(vec![patch, on_failure(looping(script("undo")))]);
    let refuse = |work: &mut Work, host: &str| {
        on_hosts(work, &[(host, BAD)]);
        work.hosts[0].1.is_unreached = true;
    };
    let hosts = ["down", "lost", "sick", "balanced"];
    run.begin("patch", &hosts);
    let lists = [0, 1, 2, 3].map(|index| run.item("patch", index, BAD).id);
    refuse(run.step(lists[0], "install", BAD), "down");
    run.step(lists[1], "install", GOOD);
    refuse(run.step(lists[1], "check", BAD), "lost");
    run.step(lists[2], "install", BAD);
    refuse(run.step(lists[3], "install", BAD), "balancer");
    run.begin("undo", &hosts);
    refuse(run.item("undo", 0, BAD), "down");
    refuse(run.item("undo", 1, BAD), "lost");
    run.item("undo", 2, GOOD);
    let table = run.table(BAD);
    assert_eq!(Vec::from_iter(table.rows.iter().map(|row| row.is_unreached)), [true, false, false, false]);
    let counts = page(&run.facts(BAD), &TableQuery { limit: Some(0), ..TableQuery::default() }).failures;
    assert_eq!(counts, FailureCounts { rolled_back: 1, rollback_failed: 1, cleanup_failed: 0, unreached: 1 });
}

#[test]
fn timeout_is_that_of_the_step_only_if_its_limit_has_passed() {
    let cause = |limit: Option<u64>, has_error: bool| {
        let mut run = Run::new(vec![looping(script("install"))]);
        run.begin("install", &["a"]);
        let work = run.item("install", 0, BAD);
        work.outcome.cause = Some(TIMEOUT_NOTE.to_owned());
        work.stop = Some(TimeoutStop { limit: limit.map(Duration::from_secs) });
        work.ended = Some(work.requested.saturating_add(Duration::from_secs(12)));
        let error = ("install".to_owned(), "The task didn't complete within its timeout.".to_owned());
        run.work(run.root).step_errors.extend(has_error.then_some(error));
        run.table(BAD).rows.remove(0).cause.unwrap()
    };
    assert_eq!(cause(Some(12), false), "The step timed out after 12s.");
    assert_eq!(cause(None, true), "Step install timed out, and was stopped after 12s.");
    assert_eq!(cause(Some(3_600), false), TIMEOUT_NOTE);
}

#[test]
fn rollback_for_no_row_may_have_undone_each() {
    let mut run = Run::new(vec![looping(script("install")), on_failure(local("restore"))]);
    run.begin("install", &["a", "b", "c"]);
    run.item("install", 0, GOOD);
    run.item("install", 1, BAD);
    assert_eq!(lines(&run.table(BAD))[1], "a succeeded +_");
    run.step(run.root, "restore", GOOD);
    let table = run.table(BAD);
    assert_eq!(lines(&table), ["b failed x_", "a unknown +_", "c not started ._"]);
    assert_eq!(table.columns[1].once.as_ref().map(|cell| cell.state), Some(GOOD));

    run.rerun();
    run.item("install", 1, GOOD);
    run.item("install", 2, GOOD);
    let mut facts = run.facts(GOOD);
    assert_eq!(lines(&page(&facts, &TableQuery::default())), ["a unknown +_", "b succeeded +_", "c succeeded +_"]);
    facts.kept_at = Some(facts.runs[1].requested);
    assert_eq!(page(&facts, &TableQuery::default()).counts, [(RowState::Succeeded, 3)].into());
}

#[test]
fn message_on_failure_undoes_nothing() {
    let tell = StepOutline { body: StepBody::Action("core.notify".to_owned()), ..script("tell") };
    let mut run = Run::new(vec![looping(script("install")), on_failure(looping(tell))]);
    run.begin("install", &["a", "b"]);
    run.item("install", 0, GOOD);
    run.item("install", 1, BAD);
    run.begin("tell", &["a"]);
    run.item("tell", 0, GOOD);
    assert_eq!(lines(&run.table(BAD)), ["b failed x_", "a succeeded ++"]);
}

#[test]
fn step_whose_hosts_are_unknown_keeps_rows_from_being_done() {
    let mut run = Run::new(vec![looping(script("upload")), local("announce"), looping(script("switch"))]);
    run.begin("upload", &["a", "b"]);
    run.item("upload", 0, GOOD);
    assert_eq!(lines(&run.table(CellState::Running)), ["a waiting +_.", "b not started ._."]);
    let table = run.table(BAD);
    assert_eq!(lines(&table), ["a incomplete +_.", "b not started ._."]);
    assert_eq!(table.rows[0].step.as_deref(), Some("switch"));
    assert_eq!(Vec::from_iter(table.columns.iter().map(|column| column.once.is_some())), [false, true, false]);
}

#[test]
fn repeated_step_outdates_the_steps_after_it() {
    let mut run = Run::new(vec![looping(script("install")), looping(script("check"))]);
    for step in ["install", "check"] {
        run.begin(step, &["a", "b"]);
        run.item(step, 0, GOOD);
        run.item(step, 1, GOOD);
    }
    run.rerun();
    run.begin("install", &["b", "a"]);
    run.item("install", 1, GOOD);
    let table = run.table(BAD);
    assert_eq!(lines(&table), ["a incomplete +.", "b succeeded ++"]);
    assert_eq!(table.rows[0].cells[0].as_ref().map(|cell| (cell.retries, cell.is_earlier)), Some((1, false)));
    assert!(table.rows[1].cells.iter().flatten().all(|cell| cell.is_earlier));
}

#[test]
fn missing_execution_is_skipped_only_where_a_step_can_be() {
    let optional = StepOutline { can_be_skipped: true, ..script("drain") };
    let probe = StepOutline { allows_failure: true, ..script("probe") };
    let mut run = Run::new(vec![nested("patch", vec![optional, probe, script("install")])]);
    run.begin("patch", &["a", "b"]);
    run.list("patch", 0, &[("probe", BAD), ("install", GOOD)]);
    run.list("patch", 1, &[("drain", GOOD), ("install", GOOD)]);
    let table = run.table(GOOD);
    assert_eq!(lines(&table), ["b unknown +?+", "a succeeded -x+"]);
    assert!(table.rows[1].cells[1].as_ref().is_some_and(|cell| cell.is_allowed));
}

#[test]
fn failure_without_a_failed_execution_is_shown() {
    let mut run = Run::new(vec![nested("patch", vec![script("install"), script("check")])]);
    run.begin("patch", &["template", "output", "canceled", "queued"]);
    let template = run.list("patch", 0, &[("install", GOOD)]);
    set_state(run.work(template), BAD);
    run.work(template).step_errors.push(("check".to_owned(), "a.yaml:7: no such key".to_owned()));
    let output = run.list("patch", 1, &[("install", GOOD), ("check", GOOD)]);
    set_state(run.work(output), BAD);
    let canceled = run.list("patch", 2, &[("install", GOOD)]);
    set_state(run.work(canceled), BAD);
    run.work(canceled).status = Status::Canceled;
    run.item("patch", 3, CellState::Waiting);
    let table = run.table(BAD);
    assert_eq!(
        lines(&table),
        ["template failed +x", "output failed +x", "queued waiting w.", "canceled incomplete +."]
    );
    assert_eq!(table.rows[0].cause.as_deref(), Some("a.yaml:7: no such key"));
}

#[test]
fn host_has_one_row_however_it_is_named() {
    let command = |name: &str| StepOutline { body: StepBody::Action("core.remote".to_owned()), ..script(name) };
    let mut run = Run::new(vec![script("drain"), looping(script("install")), command("check"), script("canary")]);
    on_hosts(run.step(run.root, "drain", GOOD), &[("balancer", GOOD)]);
    run.begin("install", &["host:web1", "ana@WEB2:22", "web2:2222"]);
    (0..3).for_each(|index| _ = run.item("install", index, GOOD));
    on_hosts(run.step(run.root, "check", BAD), &[("192.0.2.1 as web1", GOOD), ("web2", BAD), ("web2:2222", GOOD)]);
    on_hosts(run.step(run.root, "canary", GOOD), &[("root@192.0.2.1", GOOD)]);
    let table = run.table(GOOD);
    assert_eq!(lines(&table), ["WEB2 failed _+x_", "web1 succeeded _+++", "web2:2222 succeeded _++_"]);
    assert!(table.has_only_hosts && table.columns[0].once.is_some());
}

#[test]
fn batch_of_hosts_has_a_row_for_each() {
    let mut run = Run::new(vec![nested("wave", vec![local("drain"), script("install")])]);
    run.begin("wave", &["a,b", "c,d"]);
    let first = run.list("wave", 0, &[("drain", GOOD)]);
    set_state(run.work(first), BAD);
    on_hosts(run.step(first, "install", BAD), &[("a", GOOD), ("b", BAD)]);
    assert_eq!(lines(&run.table(BAD)), ["b failed +x", "a succeeded ++", "c not started ..", "d not started .."]);

    run.rerun();
    let second = run.list("wave", 0, &[]);
    run.work(second).continues = Some(first);
    on_hosts(run.step(second, "install", GOOD), &[("b", GOOD)]);
    assert_eq!(lines(&run.table(BAD))[..2], ["a succeeded ++", "b succeeded ++"]);
}

#[test]
fn cleanup_inside_a_list_has_its_own_column() {
    let steps = vec![script("install"), script("check"), on_failure(script("undo"))];
    let mut run = Run::new(vec![nested("patch", steps)]);
    run.begin("patch", &["a", "b"]);
    run.list("patch", 0, &[("install", GOOD), ("check", GOOD)]);
    let failed = run.list("patch", 1, &[("install", GOOD), ("check", BAD)]);
    run.step(failed, "undo", GOOD);
    let table = run.table(BAD);
    assert_eq!(lines(&table), ["b failed +x+", "a succeeded ++_"]);
    assert_eq!(table.rows[0].rollback, Some(GOOD));
    assert_eq!(table.columns[2].group.as_deref(), Some("patch"));
    assert_eq!(table.columns[2].cleanup, Some(CleanupKind::OnFailure));
}

#[test]
fn row_with_a_failed_cleanup_or_an_unknown_step_is_not_rolled_back() {
    let body = StepBody::Nested(sequence(vec![script("set")]));
    let enable = StepOutline { cleanup: Some(CleanupKind::Finally), body, ..script("enable") };
    let mut run = Run::new(vec![nested("patch", vec![script("upgrade"), on_failure(script("note")), enable])]);
    run.begin("patch", &["clean", "drained", "dead", "unconfirmed"]);
    let outcomes = [(BAD, GOOD), (BAD, BAD), (CellState::Unknown, GOOD), (BAD, CellState::Unknown)];
    for (index, (upgrade, set)) in outcomes.into_iter().enumerate() {
        let list = run.item("patch", index, BAD).id;
        run.step(list, "upgrade", upgrade);
        run.step(list, "note", GOOD);
        let called = run.add(Some(place(list, "enable")), set, true).id;
        run.step(called, "set", set);
    }
    let table = run.table(BAD);
    assert_eq!(lines(&table), ["clean failed x++", "drained failed x+x", "unconfirmed failed x+?", "dead unknown ?++"]);
    let remarks = Vec::from_iter(table.rows.iter().filter_map(TableRow::remark));
    assert_eq!(remarks, ["rolled back", "cleanup failed", "rollback unknown", "rollback unknown"]);
    assert_eq!(table.rows[1].failed_cleanup.as_deref(), Some("enable"));
    assert_eq!(table.rows[1].cause.as_deref(), Some("no; then enable failed too: no"));
    let steps = Vec::from_iter(table.columns.iter().map(|column| column.cleanup_step.as_deref()));
    assert_eq!(steps, [None, None, Some("enable")]);

    let digest = ItemDigest::new(&table);
    let tally = "Of 4 hosts: 3 failed (of these, 1 rolled back, 1 with a failed cleanup), 1 unknown. The rollback ran these \
                 steps of on_failure: patch.note.";
    assert_eq!(digest.tally().as_deref(), Some(tally));
    let items = digest.groups.iter().flat_map(|group| &group.items);
    let undone = items.filter(|item| item.rollback == Some(GOOD) || !item.rollback_steps.is_empty());
    assert_eq!(Vec::from_iter(undone.map(|item| item.name.as_str())), ["clean"]);
}

#[test]
fn without_an_outline_no_row_of_a_failed_run_is_done() {
    let mut run = rollout();
    let mut facts = run.facts(BAD);
    facts.outlines.clear();
    assert_eq!(lines(&page(&facts, &TableQuery::default())), ["patch[1] failed +x", "patch[0] unknown ++"]);
}

#[test]
fn earlier_run_that_the_reader_may_not_view_gives_only_states() {
    let mut run = rollout();
    let hidden = run.works.iter().map(|work| work.id).collect();
    run.rerun();
    let table = page(&Facts { hidden, ..run.facts(BAD) }, &TableQuery::default());
    assert_eq!(lines(&table)[0], "b failed +x__");
    let cells = table.rows.iter().flat_map(|row| row.cells.iter().flatten());
    assert!(cells.clone().all(|cell| cell.cause.is_none() && cell.execution.is_none()), "{table:?}");
}
