//! Compares the tables of random rollouts and re-runs with the states of simulated hosts.

use proptest::prelude::*;

use super::*;

const STEPS: [&str; 3] = ["drain", "install", "check"];

/// The things that one run does with one host.
#[derive(Debug, Clone)]
struct Turn {
    is_reached: bool,
    /// Set if a failed host begins at its first step, and not at the failed one.
    restarts: bool,
    failure: Option<(usize, CellState)>,
    rollback: Option<CellState>,
}

/// The true state of a host.
#[derive(Debug, Default)]
struct Machine {
    list: Option<Id>,
    failure: Option<(usize, CellState)>,
    /// The outcome of its latest rollback, until it starts over.
    rollback: Option<CellState>,
}

impl Machine {
    fn state(&self) -> RowState {
        let outcomes = [self.failure.map(|(_, state)| state), self.rollback];
        match outcomes.into_iter().flatten().min() {
            Some(CellState::Failed) => RowState::Failed,
            Some(CellState::Unknown) => RowState::Unknown,
            Some(_) => RowState::RolledBack,
            None if self.list.is_some() => RowState::Succeeded,
            None => RowState::NotStarted,
        }
    }

    fn take_turn(&mut self, run: &mut Run, index: usize, turn: &Turn) {
        let first = self.failure.filter(|_| !turn.restarts).map(|(step, _)| step);
        let continues = self.list.filter(|_| first.is_some());
        let first = first.unwrap_or_default();
        self.failure = turn.failure.filter(|(step, _)| *step >= first);
        self.rollback = self.rollback.filter(|_| first > 0);
        let end = self.failure.unwrap_or((STEPS.len() - 1, GOOD));
        let steps = Vec::from_iter((first..=end.0).map(|at| (STEPS[at], if at == end.0 { end.1 } else { GOOD })));
        let list = run.list("patch", index, &steps);
        run.work(list).continues = continues;
        self.list = Some(list);
    }
}

fn turns() -> impl Strategy<Value = Vec<Vec<Turn>>> {
    let failure = prop::option::of((0..STEPS.len(), prop::sample::select(vec![BAD, CellState::Unknown])));
    let rollback = prop::option::of(prop::sample::select(vec![GOOD, GOOD, BAD, CellState::Unknown]));
    let turn = (prop::bool::weighted(0.7), any::<bool>(), failure, rollback)
        .prop_map(|(is_reached, restarts, failure, rollback)| Turn { is_reached, restarts, failure, rollback });
    prop::collection::vec(prop::collection::vec(turn, 4), 1..5)
}

/// Returns a rollout with its re-runs, and the true states of its hosts.
fn simulate(runs: &[Vec<Turn>]) -> (Facts, Vec<(String, RowState)>) {
    let mut run = Run::new(vec![nested("patch", STEPS.map(script).to_vec()), on_failure(looping(script("undo")))]);
    let names = Vec::from_iter((0..runs[0].len()).map(|number| format!("web{number}")));
    let mut machines = Vec::from_iter(names.iter().map(|_| Machine::default()));
    run.begin("patch", &names);
    for (number, turns) in runs.iter().enumerate() {
        if number > 0 {
            run.rerun();
        }
        for (index, turn) in turns.iter().enumerate().filter(|(_, turn)| turn.is_reached) {
            machines[index].take_turn(&mut run, index, turn);
        }
        let undone = Vec::from_iter(turns.iter().enumerate().filter_map(|(host, turn)| Some((host, turn.rollback?))));
        run.begin("undo", &Vec::from_iter(undone.iter().map(|(host, _)| &names[*host])));
        for (index, (host, state)) in undone.into_iter().enumerate() {
            run.item("undo", index, state);
            machines[host].rollback = Some(state);
        }
    }
    (run.facts(BAD), names.into_iter().zip(machines.iter().map(Machine::state)).collect())
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(100))]

    #[test]
    fn rows_have_the_true_states_of_their_hosts(runs in turns()) {
        let (facts, mut expected) = simulate(&runs);
        expected.sort_by_key(|(_, state)| *state);
        let table = page(&facts, &TableQuery::default());
        prop_assert_eq!(Vec::from_iter(table.rows.iter().map(|row| (row.name.clone(), row.state))), expected);
        for row in &table.rows {
            prop_assert_eq!(row.cells.len(), table.columns.len());
            prop_assert_eq!(row.cause.is_some(), matches!(row.state, RowState::Failed | RowState::Unknown));
        }
    }

    #[test]
    fn pages_divide_the_rows_and_share_the_counts(runs in turns(), limit in 1_i64..4) {
        let (facts, _) = simulate(&runs);
        let whole = page(&facts, &TableQuery::default());
        prop_assert_eq!(whole.counts.values().sum::<u64>(), whole.total);
        let mut rows = Vec::new();
        for number in 0..4 {
            let query = TableQuery { limit: Some(limit), offset: Some(number * limit), ..TableQuery::default() };
            let mut part = page(&facts, &query);
            rows.append(&mut part.rows);
            prop_assert_eq!(part, ExecutionTable { rows: Vec::new(), ..whole.clone() });
        }
        prop_assert_eq!(&rows, &whole.rows);
        for (state, count) in &whole.counts {
            let part = page(&facts, &TableQuery { state: Some(*state), ..TableQuery::default() });
            prop_assert_eq!(part.total, *count);
            prop_assert!(part.rows.iter().all(|row| row.state == *state) && part.counts == whole.counts);
        }
    }

    #[test]
    fn lost_execution_makes_no_row_of_a_first_run_succeed(runs in turns(), lost in any::<prop::sample::Index>()) {
        let turns = runs[0].iter().map(|turn| Turn { rollback: None, ..turn.clone() });
        let (mut facts, truth) = simulate(&[turns.collect()]);
        let mut ids = Vec::from_iter(facts.tasks.values().flatten().map(|task| task.id));
        prop_assume!(!ids.is_empty());
        ids.sort();
        facts.tasks.values_mut().for_each(|tasks| tasks.retain(|task| task.id != *lost.get(&ids)));
        for row in page(&facts, &TableQuery::default()).rows.iter().filter(|row| row.state == RowState::Succeeded) {
            prop_assert!(truth.contains(&(row.name.clone(), RowState::Succeeded)));
        }
    }
}
