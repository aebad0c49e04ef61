//! Makes a scenario from a seed.

use model::BulkChange;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use super::*;

type MakeStep = fn(&mut Dice) -> Step;

/// The features that a scenario favors. With equal odds, the long sequences that each of them needs would be rare.
#[derive(Clone, Copy, PartialEq)]
enum Theme {
    Control,
    Reruns,
    Events,
    /// Work waits for approvals and windows while its packs, settings and teams change.
    Changes,
    /// Cleanups, also inside another team's workflow.
    Cleanups,
}

/// The kinds of steps, with their weights in each theme.
const STEPS: &[([usize; 5], MakeStep)] = &[
    ([8, 2, 2, 8, 5], Dice::run),
    ([1, 1, 1, 1, 1], |d| Step::Rerun { user: d.user(), pick: d.pick() }),
    ([10, 16, 2, 3, 2], |d| d.rerun_task(None)),
    ([2, 16, 1, 3, 0], |d| d.rerun_task(Some(Edit::Target))),
    ([0, 4, 0, 0, 0], |d| d.rerun_task(Some(Edit::Deciders))),
    ([14, 2, 2, 3, 6], |d| d.control(Control::Pause)),
    ([10, 4, 3, 3, 3], |d| d.control(Control::Resume)),
    ([5, 3, 2, 2, 8], |d| d.control(Control::Cancel)),
    ([2, 1, 1, 1, 4], |d| d.control(Control::ForceCancel)),
    ([3, 1, 1, 1, 1], |d| Step::Bulk {
        user: d.user(),
        change: d.one_of(&[BulkChange::Cancel, BulkChange::Pause, BulkChange::Resume, BulkChange::Rerun]),
    }),
    ([6, 8, 2, 2, 3], |d| Step::Decide { user: d.user(), pick: d.pick(), reject: d.chance(30) }),
    ([12, 16, 8, 14, 8], |d| Step::Decide { user: User::Approver, pick: d.pick(), reject: d.chance(40) }),
    ([16, 10, 20, 10, 20], |d| Step::Finish { pick: d.pick(), fail: d.chance(50) }),
    ([4, 6, 3, 2, 1], |_| Step::Drain),
    ([8, 4, 4, 2, 2], |d| Step::Signal { user: d.user() }),
    ([4, 2, 24, 2, 1], |d| Step::Notify((0..=d.below(2)).map(|_| d.alert()).collect())),
    ([0, 0, 4, 0, 0], |d| Step::Mute { user: d.user(), host: d.maybe(50, Dice::host), seconds: d.one_of(&[6, 3_600]) }),
    ([0, 0, 6, 0, 0], |d| Step::Unmute { user: d.user() }),
    ([1, 2, 1, 1, 0], |d| Step::Save { user: d.user(), action: d.action() }),
    ([0, 3, 0, 1, 0], |_| Step::Redefine),
    ([3, 2, 2, 1, 0], |d| Step::OverrideWindow { user: d.user(), pick: d.pick() }),
    ([1, 0, 0, 0, 0], |d| Step::Block { action: d.action() }),
    ([0, 0, 4, 0, 0], |d| d.one_of(&[Step::Configure, Step::RollBack])),
    ([8, 6, 8, 6, 8], |d| Step::Wait(d.one_of(&[1, 2, 2, 5, 5, 5, 5, 5, 12, 50]))),
    ([2, 1, 1, 0, 0], |d| Step::SetStatus { user: d.user(), pick: d.pick(), fail: d.chance(30) }),
    ([14, 5, 4, 2, 3], |d| Step::Race { turns: d.random.random_range(0..24) }),
    ([1, 1, 1, 1, 1], |_| Step::Restart),
    ([4, 3, 3, 2, 2], |d| Step::Crash { after_writes: d.random.random_range(0..8) }),
    ([3, 3, 3, 24, 6], |d| Step::Flip(d.switch())),
    ([1, 4, 1, 20, 2], Dice::update),
    ([0, 4, 1, 2, 1], |d| Step::Purge { pick: d.pick() }),
    ([0, 2, 0, 1, 0], |d| Step::RerunInvalid { pick: d.pick() }),
    ([1, 0, 0, 0, 5], |d| Step::CancelPack(d.one_of(&Pack::ALL))),
    ([10, 6, 6, 8, 10], |d| Step::CallBack { pick: d.pick() }),
    ([1, 1, 1, 3, 6], |d| d.one_of(&[Step::LoseState, Step::StateOutage, Step::Downtime])),
];

pub fn generate(seed: u64) -> Scenario {
    let theme = [Theme::Control, Theme::Reruns, Theme::Events, Theme::Changes, Theme::Cleanups][(seed % 5) as usize];
    let mut dice = Dice { random: StdRng::seed_from_u64(seed), theme, workflows: &[], switches: Vec::new() };
    let restore = dice.maybe(dice.by_theme([20, 15, 10, 30, 65]), Dice::restore);
    let names = &WORKFLOWS[..dice.one_of(if restore.is_some() { &[1, 1, 1, 1, 2] } else { &[1, 1, 2, 2, 3] })];
    dice.workflows = names;
    let callees = Vec::from_iter(names.iter().copied().chain(restore.as_ref().map(|_| RESTORE)));
    let of_ops = (0..names.len()).map(|at| (names[at].to_owned(), dice.workflow(&callees[at + 1..])));
    let workflows = of_ops.chain(restore.map(|workflow| (RESTORE.to_owned(), workflow))).collect();
    let rule = dice.maybe(dice.by_theme([15, 15, 100, 15, 10]), Dice::rule);
    let retried = rule.as_ref().map_or_else(|| dice.action(), |rule| rule.action.clone());
    let retry =
        dice.maybe(dice.by_theme([15, 20, 60, 15, 10]), |_| Policy { action: retried, effect: Effect::Retries(2) });
    let policies: Vec<Policy> = retry.into_iter().chain(dice.limits()).collect();
    let kinds: Vec<MakeStep> = STEPS.iter().flat_map(|(weights, make)| vec![*make; dice.by_theme(*weights)]).collect();
    let first = Step::Run { user: User::Operator, action: names[0].to_owned(), host: 0, way: Way::Api };
    let mut steps = Vec::from_iter((theme != Theme::Events).then_some(first));
    if policies.iter().any(|policy| matches!(policy.effect, Effect::DelayInMinute(1) | Effect::CancelInMinute(1))) {
        // The window closes while work is under way.
        steps.insert(0, Step::Wait(57));
    }
    for _ in 0..32 {
        let step = dice.one_of(&kinds)(&mut dice);
        // Only a completed workflow can be continued.
        if matches!(step, Step::RerunTask { .. }) && dice.chance(dice.by_theme([10, 60, 10, 30, 10])) {
            steps.push(Step::Drain);
        }
        steps.push(step);
    }
    let initially = [
        (40, Switch::SecondEdition(Pack::Ops)),
        (40, Switch::SecondEdition(Pack::Db)),
        (15, Switch::PolicyDisabled(0)),
        (10, Switch::Internal),
    ];
    let mut scenario = Scenario {
        teams: seed % 2 == 1,
        offers: dice.chance(80),
        pool: dice.chance(30),
        installed: dice.chance(dice.by_theme([30, 50, 30, 90, 50])),
        files: dice.chance(30),
        hosts: false,
        host_runner: HostRunner::Command,
        choices: dice.maybe(35, |d| d.one_of(&[Choices::Key, Choices::Key, Choices::Action])),
        initially: initially.into_iter().filter_map(|(percent, switch)| dice.maybe(percent, |_| switch)).collect(),
        workflows,
        policies,
        rule,
        steps,
    };
    dice.add_jobs(&mut scenario);
    if dice.chance(30) {
        dice.add_colleague(&mut scenario.steps);
    }
    if dice.chance(50) {
        dice.add_hosts(&mut scenario);
    }
    if dice.chance(dice.by_theme([0, 60, 0, 0, 0])) {
        dice.add_item_edits(&mut scenario);
    }
    if dice.chance(dice.by_theme([15, 25, 0, 10, 35])) {
        dice.add_list(&mut scenario);
    }
    // Only commands can get files.
    if scenario.hosts && !scenario.files {
        scenario.host_runner = dice.one_of(&[HostRunner::Command, HostRunner::Reboot, HostRunner::Copy]);
    }
    // Only workflows that are written as steps get the script.
    for workflow in scenario.workflows.values_mut() {
        workflow.secret_script = dice.chance(30);
    }
    scenario
}

struct Dice {
    random: StdRng,
    theme: Theme,
    workflows: &'static [&'static str],
    /// The switches that steps have flipped once.
    switches: Vec<Switch>,
}

impl Dice {
    fn below(&mut self, end: usize) -> usize {
        self.random.random_range(0..end)
    }

    fn chance(&mut self, percent: usize) -> bool {
        self.below(100) < percent
    }

    fn maybe<T>(&mut self, percent: usize, make: impl FnOnce(&mut Self) -> T) -> Option<T> {
        self.chance(percent).then(|| make(self))
    }

    fn one_of<T: Clone>(&mut self, choices: &[T]) -> T {
        choices[self.below(choices.len())].clone()
    }

    fn by_theme(&self, values: [usize; 5]) -> usize {
        values[self.theme as usize]
    }

    fn pack(&mut self) -> Pack {
        self.one_of(&[Pack::Ops, Pack::Ops, Pack::Ops, Pack::Db])
    }

    fn update(&mut self) -> Step {
        use Part::*;
        Step::Update { part: self.one_of(&[Script, Script, Setting, Setting, Passphrase, Key]), pack: self.pack() }
    }

    /// Often undoes the latest switch, because little can run while several are on.
    fn switch(&mut self) -> Switch {
        use Switch::*;
        if self.chance(60)
            && let Some(latest) = self.switches.pop()
        {
            return latest;
        }
        let all = [
            Removed(self.pack()),
            SecondEdition(self.pack()),
            Renamed,
            Renamed,
            Internal,
            Deleted,
            Disabled(self.action()),
            Disabled(self.one_of(&[WORK, WIPE]).to_owned()),
            RunnerDisabled,
            PolicyDisabled(0),
            PolicyDisabled(self.below(4)),
            HostRetired,
            HostRetired,
            OfferWithdrawn,
            OfferWithdrawn,
            Dismissed(self.one_of(&[User::Author, User::Author, User::Operator, User::Operator, User::Outsider])),
            TeamDeleted(Pack::Ops),
            TeamDeleted(Pack::Ops),
            TeamDeleted(Pack::Db),
            TeamDeleted(Pack::Db),
            UsesWithdrawn,
            UsesWithdrawn,
            KeyDeleted,
            Demoted,
            TeamRenamed,
            KeysWithdrawn,
            PoolWithdrawn,
        ];
        let switch = self.one_of(&all);
        self.switches.push(switch.clone());
        switch
    }

    fn alert(&mut self) -> Alert {
        Alert { host: self.host(), resolved: self.chance(35) }
    }

    fn pick(&mut self) -> usize {
        self.one_of(&[0, 0, 0, 1, 1, 2, 3, 4, 5, 8])
    }

    fn host(&mut self) -> usize {
        self.one_of(&[0, 0, 1])
    }

    fn user(&mut self) -> User {
        match self.chance(80) {
            true => self.one_of(&[User::Admin, User::Author, User::Operator]),
            false => self.one_of(&[User::Outsider, User::Outsider, User::Approver, User::Observer]),
        }
    }

    fn action(&mut self) -> String {
        let (any, outer) = (self.one_of(self.workflows), self.workflows[0]);
        self.one_of(&[outer, outer, outer, any, WORK]).to_owned()
    }

    fn run(&mut self) -> Step {
        let action = if self.chance(10) { self.one_of(&[WIPE, RESTORE]).to_owned() } else { self.action() };
        let way = self.maybe(25, |d| d.one_of(&[Way::Alias, Way::Draft])).unwrap_or_default();
        Step::Run { user: self.user(), action, host: self.host(), way }
    }

    fn rerun_task(&mut self, edit: Option<Edit>) -> Step {
        Step::RerunTask {
            user: self.user(),
            pick: self.pick(),
            only_failed: self.chance(25),
            edit,
            also: self.maybe(15, Dice::pick),
        }
    }

    fn control(&mut self, change: Control) -> Step {
        Step::Control { user: self.user(), pick: self.pick(), change }
    }

    fn workflow(&mut self, callees: &[&str]) -> Workflow {
        let language = self
            .maybe(self.by_theme([25, 25, 25, 25, 8]), |d| {
                d.one_of(&[Language::Mistral, Language::Mistral, Language::Chain])
            })
            .unwrap_or_default();
        let names = &["a", "b", "c", "d"][..self.one_of(&[1, 2, 2, 2, 2, 3, 3, 3, 4])];
        let tasks = (0..names.len()).map(|at| (names[at].to_owned(), self.task(&names[..at], callees))).collect();
        let mut workflow = Workflow { language, tasks, ..Workflow::default() };
        if language == Language::Orquesta && self.chance(self.by_theme([50, 50, 50, 50, 100])) {
            self.extend(&mut workflow, callees);
        }
        workflow
    }

    /// Returns the workflow of `db`, which runs no action of `ops`.
    fn restore(&mut self) -> Workflow {
        let mut workflow = self.workflow(&[]);
        for task in workflow.tasks.values_mut() {
            if let Job::Work(behavior) = task.does {
                task.does = Job::Wipe(behavior);
            }
        }
        workflow
    }

    /// Adds timeouts, batches, polling, callbacks and cleanup tasks.
    fn extend(&mut self, workflow: &mut Workflow, callees: &[&str]) {
        let timeout = |d: &mut Self| d.one_of(&[1, 3, 10]);
        workflow.timeout = self.maybe(30, timeout);
        for task in workflow.tasks.values_mut() {
            task.timeout = self.maybe(20, timeout);
            task.batch = task.items.and_then(|_| self.maybe(70, |d| d.one_of(&[1, 2])));
            // An approval whose rejection is tolerated guards nothing.
            task.max_failures = if matches!(task.does, Job::Approve(_)) { 0 } else { self.below(2) };
            task.polls = self.chance(30);
            if !task.after.is_empty() && self.chance(25) {
                task.does = Job::AwaitCallback;
            }
        }
        workflow.short_cleanup = self.chance(50);
        for (names, section) in [(["undo", "undo2"], Cleanup::OnFailure), (["last", "last2"], Cleanup::Finally)] {
            for at in 0..self.one_of(&[0, 1, 2, 2]) {
                let task = Task {
                    does: self.job(false, if at == 0 { callees } else { &[] }),
                    after: Vec::from_iter((at > 0 && self.chance(80)).then(|| names[0].to_owned())),
                    delayed: self.chance(20),
                    cleanup: Some(section),
                    ..Task::default()
                };
                workflow.tasks.insert(names[at].to_owned(), task);
            }
        }
    }

    fn task(&mut self, earlier: &[&str], callees: &[&str]) -> Task {
        let items = self.maybe(25, |d| d.one_of(&[2, 3, 3]));
        Task {
            does: self.job(earlier.is_empty(), callees),
            after: earlier
                .iter()
                .filter(|_| self.chance(self.by_theme([50, 75, 60, 80, 70])))
                .map(|name| (*name).to_owned())
                .collect(),
            on_failure: self.chance(10),
            items,
            concurrency: items.and_then(|items| self.maybe(75, |_| items - 1)),
            delayed: self.chance(self.by_theme([35, 8, 15, 35, 20])),
            retried: self.chance(15),
            ..Task::default()
        }
    }

    fn job(&mut self, is_first: bool, callees: &[&str]) -> Job {
        use {Behavior::*, Deciders::*};
        if !callees.is_empty() && self.chance(if is_first { 30 } else { 50 }) {
            return Job::Call(self.one_of(callees).to_owned());
        }
        if self.chance(if is_first { self.by_theme([35, 75, 30, 50, 10]) } else { 15 }) {
            let somebody = self.one_of(&[Anyone, ApproverByName, ApproverByRole, NotRequester]);
            let deciders = if self.chance(5) { Nobody } else { somebody };
            return Job::Approve(Approval { deciders, expires: self.chance(15) });
        }
        let behavior = self.one_of(&[Succeed, Succeed, Hold, Hold, Hold, Fail]);
        match self.below(12) {
            0 => Job::Ask,
            1 | 2 => Job::Wipe(behavior),
            3 | 4 => self.one_of(&[Job::Sleep, Job::AwaitSignal, Job::AwaitSignal]),
            5 => Job::Ping,
            _ => Job::Work(behavior),
        }
    }

    /// An action can have several windows, and one policy of each other type.
    fn limits(&mut self) -> Vec<Policy> {
        use Effect::*;
        let window = self.one_of(&[DelayInMinute(0), DelayInMinute(1), DelayInMinute(1), CancelInMinute(1)]);
        let threshold = self.one_of(&[DelayAbove(1), DelayAbove(1), DelayAbove(2), CancelAbove(1), CancelAbove(2)]);
        let percent = self.by_theme([15, 15, 15, 50, 20]);
        let effects = [(percent, NeedsApproval), (percent, window), (30, threshold), (30, OnePerHost)];
        let policy = |(percent, effect)| {
            self.maybe(percent, |d| {
                let action = if d.chance(45) { d.one_of(&[WORK, WORK, WORK, WIPE]).to_owned() } else { d.action() };
                Policy { action, effect }
            })
        };
        let mut policies: Vec<Policy> = effects.into_iter().filter_map(policy).collect();
        let windowed = policies.iter().find(|policy| policy.effect == window).map(|policy| policy.action.clone());
        policies.extend(self.maybe(percent / 2, |d| Policy {
            action: windowed.filter(|_| d.chance(50)).unwrap_or_else(|| ALL_OF_OPS.to_owned()),
            effect: d.one_of(&[DelayInMinute(0), DelayInMinute(1), CancelInMinute(1)]),
        }));
        policies
    }

    /// Often gives a scenario that has a rule scheduled jobs, and steps that run them.
    fn add_jobs(&mut self, scenario: &mut Scenario) {
        let Some(rule) = scenario.rule.as_mut().filter(|_| self.chance(60)) else { return };
        rule.jobs = true;
        for _ in 0..3 {
            let step = Step::RunJob { user: self.user(), muted: self.chance(20), re_emit: self.chance(30) };
            scenario.steps.insert(self.below(scenario.steps.len()), step);
        }
    }

    /// Begins with a run that fails before its last items have started, and with re-runs that edit its parameters.
    fn add_item_edits(&mut self, scenario: &mut Scenario) {
        let Some(workflow) = scenario.workflows.get_mut(WORKFLOWS[0]) else { return };
        let is_orquesta = workflow.language == Language::Orquesta;
        // An approval at the start guards the other tasks.
        let Some(task) = workflow.tasks.get_mut("a").filter(|task| !matches!(task.does, Job::Approve(_))) else {
            return;
        };
        *task = Task {
            does: if matches!(task.does, Job::Call(_)) { task.does.clone() } else { Job::Work(Behavior::Hold) },
            items: Some(3),
            batch: is_orquesta.then_some(1),
            concurrency: (!is_orquesta).then_some(1),
            ..Task::default()
        };
        let user = User::Admin;
        let mut steps = vec![Step::Run { user, action: WORKFLOWS[0].to_owned(), host: self.host(), way: Way::Api }];
        for _ in 0..2 {
            let any = self.below(EDITABLE.len());
            let edit = Some(Edit::Parameter(self.one_of(&[0, 1, any, any])));
            steps.extend([
                Step::Decide { user: User::Approver, pick: 0, reject: false },
                Step::Finish { pick: 0, fail: true },
                Step::Drain,
                Step::RerunTask {
                    user,
                    pick: self.one_of(&[0, 0, 1, 2]),
                    only_failed: self.chance(80),
                    edit,
                    also: None,
                },
            ]);
        }
        steps.push(Step::Drain);
        scenario.steps.splice(0..0, steps);
    }

    /// Replaces the outermost workflow by steps that loop over a nested list with a cleanup.
    fn add_list(&mut self, scenario: &mut Scenario) {
        let callees = &self.workflows[1..];
        let mut sequence = |tasks: &[(&str, Option<Cleanup>)]| {
            let mut workflow = Workflow::default();
            let mut previous: Option<(&str, Option<Cleanup>)> = None;
            for &(name, cleanup) in tasks {
                if cleanup.is_some() && name != "enable" && self.chance(40) {
                    continue;
                }
                let before = previous.replace((name, cleanup)).filter(|(_, section)| *section == cleanup);
                let after = Vec::from_iter(before.map(|(name, _)| name.to_owned()));
                let callees = if name == "upgrade" { callees } else { &[] };
                let task = Task { does: self.job(false, callees), after, cleanup, ..Task::default() };
                workflow.tasks.insert(name.to_owned(), task);
            }
            workflow
        };
        let [undo, last] = [Cleanup::OnFailure, Cleanup::Finally].map(Some);
        let list = sequence(&[("drain", None), ("upgrade", None), ("revert", undo), ("enable", last)]);
        let mut outer = sequence(&[("a", None), ("b", None), ("undo", undo), ("last", last)]);
        let timeout = |d: &mut Self| d.one_of(&[1, 3, 10]);
        outer.timeout = self.maybe(15, timeout);
        let task = Task {
            does: Job::Call(LIST.to_owned()),
            items: Some(self.one_of(&[2, 3])),
            batch: Some(self.one_of(&[1, 2])),
            max_failures: self.below(2),
            retried: self.chance(15),
            timeout: self.maybe(25, timeout),
            ..Task::default()
        };
        outer.tasks.insert("a".to_owned(), task);
        scenario.workflows.extend([(WORKFLOWS[0].to_owned(), outer), (LIST.to_owned(), list)]);
        let edition = Switch::SecondEdition(Pack::Ops);
        scenario.steps.retain(|step| *step != Step::Flip(edition.clone()));
        if !scenario.initially.contains(&edition) {
            scenario.initially.push(edition);
        }
    }

    /// Registers hosts, which then change.
    fn add_hosts(&mut self, scenario: &mut Scenario) {
        use Switch::*;
        scenario.hosts = true;
        for switch in [HostMaintained, HostMaintained, HostJoined, HostJoined, HostMoved, HostMoved, HostMoved] {
            scenario.steps.insert(self.below(scenario.steps.len()), Step::Flip(switch));
        }
        let at = self.below(scenario.steps.len() - 2);
        for at in [at + 2, at] {
            scenario.steps.insert(at, Step::Flip(HostsWithdrawn));
        }
    }

    /// Adds the requests of a user with a share, who loses access and regains it.
    fn add_colleague(&mut self, steps: &mut Vec<Step>) {
        let user = User::Colleague;
        let run = Step::Run { user, action: WORKFLOWS[0].to_owned(), host: self.host(), way: Way::Api };
        let flip = Step::Flip(self.one_of(&[Switch::Unshared, Switch::ColleagueDisabled]));
        let mut at = self.below(steps.len());
        for step in [run.clone(), flip.clone(), run, flip, Step::Rerun { user, pick: self.pick() }] {
            steps.insert(at, step);
            at = steps.len().min(at + 1 + self.below(4));
        }
    }

    fn rule(&mut self) -> Rule {
        use WhileRunning::*;
        Rule {
            action: if self.chance(35) { WORK.to_owned() } else { self.action() },
            while_running: self.maybe(80, |d| d.one_of(&[Skip, Queue, Replace])),
            throttle: self.maybe(30, |d| d.one_of(&[Throttle::OnceWithin, Throttle::OnceAfter])),
            cancel_when: self.maybe(70, |d| d.one_of(&[CancelWhen::Status, CancelWhen::Resolution])),
            jobs: false,
        }
    }
}
