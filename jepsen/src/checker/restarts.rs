//! `squall restart` restarts each node on which it was requested, and only one at a time. So a majority stays up.

use model::Timestamp;
use serde::{Deserialize, Serialize};

use super::Violation;
use crate::history::Micros;
use crate::nemesis::{Fault, FaultRecord, node_name};

/// The time from the beginning of a node's orderly stop until it was ready again, as its log has them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Absence {
    pub node: String,
    pub from: Micros,
    /// `None` if the node never came back.
    pub until: Option<Micros>,
}

/// Returns the absences in a node's log.
pub fn absences(node: &str, log: &str) -> Vec<Absence> {
    let mut found: Vec<Absence> = Vec::new();
    for line in log.lines() {
        let time = || Some(line.split(' ').next()?.parse::<Timestamp>().ok()?.as_micros());
        if line.ends_with("run: stopping") {
            found.extend(time().map(|from| Absence { node: node.to_owned(), from, until: None }));
        } else if line.contains("run: the node is ready")
            && let Some(absence) = found.last_mut()
        {
            absence.until = absence.until.or_else(time);
        }
    }
    found
}

pub fn check(faults: &[FaultRecord], absences: &[Absence]) -> Vec<Violation> {
    faults.iter().filter_map(|fault| out_of_turn(fault, absences)).collect()
}

fn out_of_turn(fault: &FaultRecord, absences: &[Absence]) -> Option<Violation> {
    let Fault::RequestRestart { nodes } = &fault.fault else { return None };
    let mut during =
        Vec::from_iter(absences.iter().filter(|absence| (fault.began..=fault.healed).contains(&absence.from)));
    during.sort_by_key(|absence| absence.from);
    let is_once = |node: &usize| during.iter().filter(|absence| absence.node == node_name(*node)).count() == 1;
    let problem = if during.len() != nodes.len() || !nodes.iter().all(is_once) {
        format!("{} restarts followed", during.len())
    } else if !during.is_sorted_by(|earlier, later| earlier.until.is_some_and(|ready| ready < later.from)) {
        "two nodes were away at once after".to_owned()
    } else {
        return None;
    };
    let events = during.iter().map(|Absence { node, from, until }| match until {
        Some(until) => format!("{from} {node} stops, and is ready at {until}"),
        None => format!("{from} {node} stops, and doesn't come back"),
    });
    let violation = Violation::new("restarts-take-turns", format!("{problem} {}", fault.fault), events.collect());
    Some(Violation { found_in: fault.nemesis.clone(), ..violation })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn absence_lasts_until_the_first_time_that_the_node_is_ready() {
        let log = "1970-01-01T00:00:01.000000Z  INFO squall::run: the node is ready data_dir=/d\n\
                   1970-01-01T00:00:02.000000Z  INFO squall::run: stopping\n\
                   1970-01-01T00:00:03.000000Z  INFO squall::run: the node is ready data_dir=/d\n\
                   1970-01-01T00:00:04.000000Z  INFO squall::run: the node is ready data_dir=/d\n";
        assert_eq!(absences("n1", log), [Absence { node: "n1".to_owned(), from: 2_000_000, until: Some(3_000_000) }]);
    }

    #[test]
    fn each_node_restarts_once_and_alone() {
        let faults = [FaultRecord::alone(Fault::RequestRestart { nodes: vec![0, 1] }, 10, 50)];
        for (times, expected) in [
            (&[("n1", 1, Some(2)), ("n1", 21, Some(30)), ("n2", 11, Some(20))][..], 0),
            (&[("n1", 19, Some(30)), ("n2", 11, Some(20))], 1),
            (&[("n1", 21, Some(30)), ("n2", 11, None)], 1),
            (&[("n1", 21, Some(30))], 1),
            (&[("n1", 21, Some(30)), ("n1", 11, Some(20))], 1),
            (&[("n1", 21, Some(30)), ("n2", 11, Some(20)), ("n3", 31, Some(40))], 1),
        ] {
            let absences = times.iter().map(|&(node, from, until)| Absence { node: node.to_owned(), from, until });
            assert_eq!(check(&faults, &Vec::from_iter(absences)).len(), expected, "{times:?}");
        }
    }
}
