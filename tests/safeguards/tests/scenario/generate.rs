//! Makes a scenario from a seed.

use model::BulkChange;
use rand::rngs::StdRng;
use rand::{Rng, SeedableRng};

use super::*;

type MakeStep = fn(&mut Dice) -> Step;

/// The features that a scenario favors. With equal odds, the long sequences that each of them needs would be rare.
#[derive(Clone, Copy, PartialEq)]
enum Theme {
    Control,
    Reruns,
    Events,
}

/// The kinds of steps, with their weights in each theme.
const STEPS: &[([usize; 3], MakeStep)] = &[
    ([8, 2, 2], Dice::run),
    ([1, 1, 1], |d| Step::Rerun { user: d.user(), pick: d.pick() }),
    ([10, 16, 2], |d| d.rerun_task(None)),
    ([2, 16, 1], |d| d.rerun_task(Some(Edit::Target))),
    ([0, 4, 0], |d| d.rerun_task(Some(Edit::Deciders))),
    ([14, 2, 2], |d| d.control(Control::Pause)),
    ([10, 4, 3], |d| d.control(Control::Resume)),
    ([5, 3, 2], |d| d.control(Control::Cancel)),
    ([2, 1, 1], |d| d.control(Control::ForceCancel)),
    ([3, 1, 1], |d| Step::Bulk {
        user: d.user(),
        change: d.one_of(&[BulkChange::Cancel, BulkChange::Pause, BulkChange::Resume, BulkChange::Rerun]),
    }),
    ([6, 8, 2], |d| Step::Decide { user: d.user(), pick: d.pick(), reject: d.chance(30) }),
    ([12, 16, 8], |d| Step::Decide { user: User::Approver, pick: d.pick(), reject: d.chance(40) }),
    ([16, 10, 20], |d| Step::Finish { pick: d.pick(), fail: d.chance(50) }),
    ([4, 6, 3], |_| Step::Drain),
    ([8, 4, 4], |d| Step::Signal { user: d.user() }),
    ([4, 2, 24], |d| Step::Notify((0..=d.below(2)).map(|_| d.alert()).collect())),
    ([0, 0, 4], |d| Step::Mute { user: d.user(), host: d.maybe(50, Dice::host), seconds: d.one_of(&[6, 3_600]) }),
    ([0, 0, 6], |d| Step::Unmute { user: d.user() }),
    ([1, 2, 1], |d| Step::Save { user: d.user(), action: d.action() }),
    ([0, 3, 0], |_| Step::Redefine),
    ([3, 2, 2], |d| Step::OverrideWindow { user: d.user(), pick: d.pick() }),
    ([1, 0, 0], |d| Step::Block { action: d.action() }),
    ([0, 0, 4], |d| d.one_of(&[Step::Configure, Step::RollBack])),
    ([8, 6, 8], |d| Step::Wait(d.one_of(&[1, 2, 2, 5, 5, 5, 5, 5, 12, 50]))),
    ([2, 1, 1], |d| Step::SetStatus { user: d.user(), pick: d.pick(), fail: d.chance(30) }),
    ([14, 5, 4], |d| Step::Race { turns: d.random.random_range(0..24) }),
    ([1, 1, 1], |_| Step::Restart),
    ([4, 3, 3], |d| Step::Crash { after_writes: d.random.random_range(0..8) }),
];

pub fn generate(seed: u64) -> Scenario {
    let theme = [Theme::Control, Theme::Reruns, Theme::Events][(seed % 3) as usize];
    let mut dice = Dice { random: StdRng::seed_from_u64(seed), theme, workflows: &[] };
    let names = &WORKFLOWS[..dice.one_of(&[1, 1, 2, 2, 3])];
    dice.workflows = names;
    let workflows = (0..names.len()).map(|at| (names[at].to_owned(), dice.workflow(&names[at + 1..]))).collect();
    let rule = dice.maybe(dice.by_theme([15, 15, 100]), Dice::rule);
    let retried = rule.as_ref().map_or_else(|| dice.action(), |rule| rule.action.clone());
    let retry = dice.maybe(dice.by_theme([15, 20, 60]), |_| Policy { action: retried, effect: Effect::Retries(2) });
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
        if matches!(step, Step::RerunTask { .. }) && dice.chance(dice.by_theme([10, 60, 10])) {
            steps.push(Step::Drain);
        }
        steps.push(step);
    }
    Scenario { teams: seed % 2 == 1, workflows, policies, rule, steps }
}

struct Dice {
    random: StdRng,
    theme: Theme,
    workflows: &'static [&'static str],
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

    fn by_theme(&self, values: [usize; 3]) -> usize {
        values[self.theme as usize]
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
        let action = if self.chance(10) { WIPE.to_owned() } else { self.action() };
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
        let language =
            self.maybe(25, |d| d.one_of(&[Language::Mistral, Language::Mistral, Language::Chain])).unwrap_or_default();
        let names = &["a", "b", "c", "d"][..self.one_of(&[1, 2, 2, 2, 2, 3, 3, 3, 4])];
        let tasks = (0..names.len()).map(|at| (names[at].to_owned(), self.task(&names[..at], callees))).collect();
        let mut workflow = Workflow { language, tasks, timeout: None };
        if language == Language::Orquesta && self.chance(50) {
            self.extend(&mut workflow, callees);
        }
        workflow
    }

    /// Adds timeouts, batches, polling and cleanup tasks.
    fn extend(&mut self, workflow: &mut Workflow, callees: &[&str]) {
        let timeout = |d: &mut Self| d.one_of(&[1, 3, 10]);
        workflow.timeout = self.maybe(30, timeout);
        for task in workflow.tasks.values_mut() {
            task.timeout = self.maybe(20, timeout);
            task.batch = task.items.and_then(|_| self.maybe(70, |d| d.one_of(&[1, 2])));
            // An approval whose rejection is tolerated guards nothing.
            task.max_failures = if matches!(task.does, Job::Approve(_)) { 0 } else { self.below(2) };
            task.polls = self.chance(30);
        }
        for (name, section) in [("undo", Cleanup::OnFailure), ("last", Cleanup::Finally)] {
            let task = self.maybe(70, |d| Task {
                does: d.job(false, callees),
                delayed: d.chance(20),
                cleanup: Some(section),
                ..Task::default()
            });
            workflow.tasks.extend(task.map(|task| (name.to_owned(), task)));
        }
    }

    fn task(&mut self, earlier: &[&str], callees: &[&str]) -> Task {
        let items = self.maybe(25, |d| d.one_of(&[2, 3, 3]));
        Task {
            does: self.job(earlier.is_empty(), callees),
            after: earlier
                .iter()
                .filter(|_| self.chance(self.by_theme([50, 75, 60])))
                .map(|name| (*name).to_owned())
                .collect(),
            on_failure: self.chance(10),
            items,
            concurrency: items.and_then(|items| self.maybe(75, |_| items - 1)),
            delayed: self.chance(self.by_theme([35, 8, 15])),
            retried: self.chance(15),
            ..Task::default()
        }
    }

    fn job(&mut self, is_first: bool, callees: &[&str]) -> Job {
        use {Behavior::*, Deciders::*};
        if !callees.is_empty() && self.chance(if is_first { 30 } else { 50 }) {
            return Job::Call(self.one_of(callees).to_owned());
        }
        if self.chance(if is_first { self.by_theme([35, 75, 30]) } else { 15 }) {
            let somebody = self.one_of(&[Anyone, ApproverByName, ApproverByRole, NotRequester]);
            let deciders = if self.chance(5) { Nobody } else { somebody };
            return Job::Approve(Approval { deciders, expires: self.chance(15) });
        }
        let behavior = self.one_of(&[Succeed, Succeed, Hold, Hold, Hold, Fail]);
        match self.below(12) {
            0 => Job::Ask,
            1 | 2 => Job::Wipe(behavior),
            3 | 4 => self.one_of(&[Job::Sleep, Job::AwaitSignal, Job::AwaitSignal]),
            _ => Job::Work(behavior),
        }
    }

    /// An action can have one policy of each type.
    fn limits(&mut self) -> Vec<Policy> {
        use Effect::*;
        let window = self.one_of(&[DelayInMinute(0), DelayInMinute(1), DelayInMinute(1), CancelInMinute(1)]);
        let threshold = self.one_of(&[DelayAbove(1), DelayAbove(1), DelayAbove(2), CancelAbove(2)]);
        let effects = [(30, threshold), (30, OnePerHost), (15, window), (15, NeedsApproval)];
        let policy = |(percent, effect)| {
            self.maybe(percent, |d| Policy { action: if d.chance(35) { WORK.to_owned() } else { d.action() }, effect })
        };
        effects.into_iter().filter_map(policy).collect()
    }

    fn rule(&mut self) -> Rule {
        use WhileRunning::*;
        Rule {
            action: if self.chance(35) { WORK.to_owned() } else { self.action() },
            while_running: self.maybe(80, |d| d.one_of(&[Skip, Queue, Replace])),
            throttle: self.maybe(30, |d| d.one_of(&[Throttle::OnceWithin, Throttle::OnceAfter])),
            cancel_when: self.maybe(70, |d| d.one_of(&[CancelWhen::Status, CancelWhen::Resolution])),
        }
    }
}
