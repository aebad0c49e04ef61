//! Makes a scenario from a seed.

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use super::scenario::{
    FLAKY, HEALTH, INNER, OFFERED, OFFERED_TOUCH, OUTER, PolicyName, Protection, Scenario, Source, Step, TOUCH, Task,
    Workflow,
};
use crate::scenario::{Behavior, DELAY_SECONDS};

type MakeStep = fn(&mut Dice) -> Step;

const SELECTORS: [&str; 8] = [
    "group:prod",
    "group:staging",
    "group:staging",
    "group:all",
    "group:all,-host:p1",
    "host:p1",
    "host:s2",
    "host:s1,p2.invalid:22",
];
const ADDRESSES: [&str; 3] = ["p1", "deploy@P2.invalid", "s2.invalid"];

/// The kinds of steps, with their weights.
const STEPS: [(usize, MakeStep); 12] = [
    (6, Dice::run),
    (5, |d| Step::Rerun {
        pick: d.pick(),
        from: d.maybe(65, |d| d.below(3)),
        failed_only: d.chance(20),
        edit: d.maybe(30, Dice::list),
    }),
    (8, |d| Step::Decide { pick: d.pick(), reject: d.chance(20), by_stranger: d.chance(10) }),
    (6, |d| Step::Finish { pick: d.pick(), fail: d.chance(40) }),
    (3, |_| Step::Drain),
    (1, |d| Step::Cancel { pick: d.pick() }),
    (4, |d| Step::Protect(d.protection())),
    (2, |d| Step::Unprotect(d.one_of(&[PolicyName::Group, PolicyName::Host, PolicyName::Window, PolicyName::Window]))),
    (4, |d| Step::Regroup(d.one_of(&["s2", "s2", "s1", "p2"]).to_owned())),
    (2, |_| Step::Wait(DELAY_SECONDS + 1)),
    (1, |_| Step::Restart),
    (3, |d| Step::Crash { after_writes: d.below(8) }),
];

pub fn generate(seed: u64) -> Scenario {
    let mut dice = Dice(StdRng::seed_from_u64(seed));
    let workflows = [
        (OUTER, dice.workflow(3, &[TOUCH, TOUCH, TOUCH, HEALTH, OFFERED_TOUCH, INNER, OFFERED])),
        (INNER, dice.workflow(2, &[TOUCH, TOUCH, HEALTH, OFFERED_TOUCH])),
        (OFFERED, dice.workflow(2, &[OFFERED_TOUCH])),
    ];
    let first = Protection { policy: PolicyName::Group, disabled: false, ..dice.protection() };
    let mut steps = vec![Step::Protect(first), dice.run()];
    if dice.chance(25) {
        // The policy arrives while work is under way.
        steps.reverse();
    }
    let kinds = Vec::from_iter(STEPS.iter().flat_map(|(weight, make)| vec![*make; *weight]));
    steps.extend((0..30).map(|_| dice.one_of(&kinds)(&mut dice)));
    let workflows = workflows.map(|(action, workflow)| (action.to_owned(), workflow)).into();
    Scenario { workflows, steps, expected: None }
}

struct Dice(StdRng);

impl Dice {
    fn below(&mut self, end: usize) -> usize {
        self.0.random_range(0..end)
    }

    fn chance(&mut self, percent: usize) -> bool {
        self.below(100) < percent
    }

    fn maybe<T>(&mut self, percent: usize, make: impl FnOnce(&mut Self) -> T) -> Option<T> {
        self.chance(percent).then(|| make(self))
    }

    fn one_of<T: Copy>(&mut self, choices: &[T]) -> T {
        choices[self.below(choices.len())]
    }

    fn pick(&mut self) -> usize {
        self.one_of(&[0, 0, 0, 1, 2])
    }

    fn list(&mut self) -> String {
        if self.chance(25) { self.one_of(&ADDRESSES) } else { self.one_of(&SELECTORS) }.to_owned()
    }

    fn behavior(&mut self) -> Option<Behavior> {
        self.one_of(&[
            None,
            None,
            Some(Behavior::Hold),
            Some(Behavior::Hold),
            Some(Behavior::Hold),
            Some(Behavior::Fail),
        ])
    }

    fn run(&mut self) -> Step {
        let action = self.one_of(&[OUTER, OUTER, OUTER, OUTER, INNER, OFFERED, FLAKY, FLAKY, HEALTH]).to_owned();
        let behavior = if action == FLAKY { Some(Behavior::Fail) } else { self.behavior() };
        Step::Run { action, hosts: self.list(), computed: Some(self.list()), behavior, draft: self.chance(20) }
    }

    fn protection(&mut self) -> Protection {
        let policy = self.one_of(&[PolicyName::Group, PolicyName::Group, PolicyName::Host, PolicyName::Window]);
        let exempt = [(60, HEALTH), (25, INNER), (15, OUTER)];
        let exempt = exempt.into_iter().filter_map(|(percent, action)| self.maybe(percent, |_| action.to_owned()));
        Protection { policy, exempt: exempt.collect(), disabled: self.chance(10) }
    }

    fn workflow(&mut self, max_steps: usize, actions: &[&str]) -> Workflow {
        let steps = (0..=self.below(max_steps)).map(|_| self.task(actions)).collect();
        let cleanup = |d: &mut Self| Task { behavior: None, retried: false, ..d.task(actions) };
        let on_failure = Vec::from_iter(self.maybe(50, cleanup));
        Workflow { steps, on_failure, finally: Vec::from_iter(self.maybe(25, cleanup)) }
    }

    fn task(&mut self, actions: &[&str]) -> Task {
        let hosts = match self.below(4) {
            0 => Source::Computed,
            1 => Source::Fixed(self.one_of(&SELECTORS).to_owned()),
            _ => Source::Parameter,
        };
        // A text without a selector isn't a list for `for_each`.
        let batch = self.maybe(35, |d| d.one_of(&[1, 4])).filter(|_| hosts != Source::Computed);
        let action = Some(self.one_of(actions).to_owned());
        Task { action, hosts, batch, behavior: self.behavior(), retried: self.chance(25) }
    }
}
