//! One script on one host: what its host has recorded, against what Squall says.

use api::executions::CellState;

use super::{
    APPROVALS_HOLD, Cell, FAILED, HOST_DOWN, HOST_UP, RUN_ONCE, Rollout, STARTED, SUCCEED, SUCCEEDED, Step,
    TABLE_AGREES, WHOLE_OUTPUT,
};
use crate::ledger::Entry;

/// Hundredths of a second after a script's last command in which a reboot may still destroy its exit code.
const EXIT_TIME: i64 = 300;

/// A guarantee, and the words that say how it was violated.
pub type Problem = (&'static str, String);

pub struct Script<'a> {
    rollout: &'a Rollout,
    step: Step,
    ledger: &'a [Entry],
    starts: Vec<&'a Entry>,
    end: Option<&'a Entry>,
    cell: Option<&'a Cell>,
}

/// Returns `true` if the host of this ledger was down at some time in between.
pub fn is_down_between(ledger: &[Entry], from: i64, until: i64) -> bool {
    let mut downs = ledger.iter().enumerate().filter(|(_, entry)| entry.event == HOST_DOWN && entry.at <= until);
    downs.any(|(place, _)| ledger[place..].iter().find(|entry| entry.event == HOST_UP).is_none_or(|up| up.at >= from))
}

impl<'a> Script<'a> {
    pub fn find(rollout: &'a Rollout, host: &str, step: Step, ledger: &'a [Entry]) -> Self {
        let subject = rollout.subject(step);
        let own = || ledger.iter().filter(|entry| entry.subject == subject);
        Self {
            rollout,
            step,
            ledger,
            starts: own().filter(|entry| entry.event == STARTED).collect(),
            end: own().find(|entry| entry.event == SUCCEEDED || entry.event == FAILED),
            cell: rollout.table.as_ref().and_then(|table| table.get(host)?.cells.get(&step)),
        }
    }

    /// Returns the state that the table shows.
    pub fn state(&self) -> CellState {
        self.cell.map_or(CellState::NotStarted, |cell| cell.state)
    }

    /// Returns the problems that the ledger shows by itself, even while the rollout is under way.
    pub fn judge_starts(&self) -> Option<Problem> {
        let start = self.starts.first()?;
        if self.rollout.approved.is_none_or(|approved| start.at < approved) {
            return Some((APPROVALS_HOLD, "started without an approval".to_owned()));
        }
        (self.starts.len() > 1).then(|| (RUN_ONCE, format!("started {} times", self.starts.len())))
    }

    /// Returns the problems of a completed rollout's script. It `is_due` if the steps before it lead to it.
    pub fn judge(&self, is_due: bool) -> Vec<Problem> {
        let state = self.state();
        let mut problems = Vec::new();
        if !is_due && !self.starts.is_empty() {
            problems.push((RUN_ONCE, "started although no step led to it".to_owned()));
        }
        let is_excused = is_due && matches!(state, CellState::Failed | CellState::Unknown) && self.met_a_reboot();
        if is_excused {
            problems.extend(self.judge_partial_output());
        } else if is_due && self.end.is_none() {
            let outcome = if self.starts.is_empty() { "never started" } else { "never ended" };
            if self.met_a_reboot() {
                problems.push((TABLE_AGREES, format!("{outcome}, but the table says `{}`", state.label())));
            } else if matches!(state, CellState::Failed | CellState::Unknown) {
                problems.push((SUCCEED, format!("{outcome}, although its host was up")));
            } else {
                problems.push((RUN_ONCE, format!("{outcome}, and the table says `{}`", state.label())));
            }
        } else if state != self.true_state() {
            let is_lost = is_due && matches!(state, CellState::Failed | CellState::Unknown);
            let problem =
                format!("is `{}` on its host, but `{}` in the table", self.true_state().label(), state.label());
            problems.push((if is_lost { SUCCEED } else { TABLE_AGREES }, problem));
        } else if self.end.is_some() {
            problems.extend(self.judge_output());
        }
        problems.extend(self.judge_status());
        problems
    }

    fn true_state(&self) -> CellState {
        match self.end {
            Some(end) if end.event == SUCCEEDED => CellState::Succeeded,
            Some(_) => CellState::Failed,
            None if self.starts.is_empty() => CellState::NotStarted,
            None => CellState::Unknown,
        }
    }

    /// Returns `true` if the host was down while the script ran, or while Squall may have tried to start it.
    fn met_a_reboot(&self) -> bool {
        let completed = self.rollout.completed.unwrap_or(i64::MAX);
        let Some(start) = self.starts.first() else {
            let earlier = self.ledger.iter().rfind(|entry| entry.event == STARTED && self.follows(entry));
            let from = earlier.map_or(self.rollout.approved.unwrap_or(self.rollout.requested), |entry| entry.at);
            return is_down_between(self.ledger, from, completed);
        };
        let next = self.ledger.iter().find(|entry| entry.event == STARTED && entry.at > start.at);
        let until = self.end.map(|end| end.at + EXIT_TIME).or(next.map(|next| next.at)).unwrap_or(completed);
        is_down_between(self.ledger, start.at, until)
    }

    /// Returns `true` if an earlier step of the rollout has written the entry.
    fn follows(&self, entry: &Entry) -> bool {
        Step::ALL.into_iter().any(|step| step < self.step && self.rollout.subject(step) == entry.subject)
    }

    /// Checks that the script's own execution says the same as the table.
    fn judge_status(&self) -> Option<Problem> {
        let cell = self.cell?;
        let status = cell.execution.as_ref().map(|execution| execution.status.as_str());
        let agrees = (cell.state == CellState::Succeeded) == (status == Some("succeeded"));
        let problem = format!("is `{}` in the table, but its execution is {status:?}", cell.state.label());
        (!agrees).then_some((TABLE_AGREES, problem))
    }

    fn judge_output(&self) -> Option<Problem> {
        let Some(execution) = self.cell.and_then(|cell| cell.execution.as_ref()) else {
            return Some((WHOLE_OUTPUT, "has no execution".to_owned()));
        };
        let printed = self.rollout.output(self.step);
        // A result lacks the last line break.
        let streams = [
            ("stdout of its result", &execution.result.stdout, printed.stdout.trim_end()),
            ("stderr of its result", &execution.result.stderr, printed.stderr.trim_end()),
            ("stdout of its log", &execution.log.stdout, &printed.stdout),
            ("stderr of its log", &execution.log.stderr, &printed.stderr),
        ];
        let (stream, text, _) = streams.into_iter().find(|(_, text, printed)| text != printed)?;
        Some((WHOLE_OUTPUT, format!("printed {} lines, but {stream} is {text:?}", self.rollout.lines)))
    }

    /// A script that was cut off keeps the beginning of its output. Its shell may add to stderr.
    fn judge_partial_output(&self) -> Option<Problem> {
        let execution = self.cell?.execution.as_ref()?;
        let printed = self.rollout.output(self.step).stdout;
        let streams = [&execution.result.stdout, &execution.log.stdout];
        let text = streams.into_iter().find(|text| !printed.starts_with(text.trim_end()))?;
        Some((WHOLE_OUTPUT, format!("was cut off, and its stdout isn't the beginning of what it prints: {text:?}")))
    }
}
