//! Oversized input is rejected with the name of a limit.

use serde::{Deserialize, Serialize};

use super::Violation;
use crate::history::Operation;

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct OversizedRecord {
    /// The name of each input that was sent, with the status and the start of the response.
    pub calls: Vec<Operation<String, String>>,
}

pub fn check(record: &OversizedRecord) -> Vec<Violation> {
    let answers = record.calls.iter().filter_map(|call| Some((call, call.outcome.ok()?)));
    let violation = |(call, answer): (&Operation<String, String>, &String)| {
        let history = vec![format!("{} to {}: {answer}", call.started, call.ended)];
        Violation::new("oversized-input-is-rejected", format!("no limit was named for {}", call.call), history)
    };
    answers.filter(|(_, answer)| !answer.contains("limit")).map(violation).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::Outcome;

    #[test]
    fn only_answers_without_a_limit_are_violations() {
        let outcomes = [
            Outcome::Ok("413 over limits.work_memory".to_owned()),
            Outcome::Unknown("no response".to_owned()),
            Outcome::Ok("202 []".to_owned()),
        ];
        let call = |outcome| Operation { client: 0, call: "a body".to_owned(), started: 1, ended: 2, outcome };
        let violations = check(&OversizedRecord { calls: outcomes.map(call).to_vec() });
        assert_eq!(violations.len(), 1);
        assert_eq!(violations[0].history, ["1 to 2: 202 []"]);
    }
}
