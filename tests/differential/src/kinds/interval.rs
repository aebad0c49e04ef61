//! Interval timers against APScheduler's.

use model::Timestamp;
use model::trigger::timer::{INTERVAL, Schedule};
use serde::Serialize;
use serde_json::{Map, Value, json};

use super::timers;
use crate::{Kind, Outcome, Random};

pub struct Interval;

#[derive(Debug, Clone, Serialize)]
pub struct Case {
    parameters: Map<String, Value>,
    created: i64,
    after: i64,
    count: usize,
}

impl Kind for Interval {
    const NAME: &'static str = "interval";
    type Case = Case;

    fn generate(random: &mut Random) -> Case {
        let created = timers::instant(random);
        let longest = *[3, 100, 10_000_000].get(random.below(3)).unwrap_or(&3);
        let mut parameters = Map::new();
        parameters.insert("unit".to_owned(), random.pick(&["weeks", "days", "hours", "minutes", "seconds"]).into());
        parameters.insert("delta".to_owned(), json!(random.between(1, 60)));
        if random.chance(30) {
            parameters.insert("timezone".to_owned(), timers::zone(random).into());
        }
        Case { parameters, created, after: created + random.between(0, longest), count: 3 }
    }

    fn answer(case: &Case) -> Outcome {
        match Schedule::parse(INTERVAL, &case.parameters, Timestamp::from_micros(case.created * 1_000_000)) {
            Ok(schedule) => timers::next_times(&schedule, case.after, i64::MAX, case.count),
            Err(error) => Outcome::Error(error.to_string()),
        }
    }

    fn simplify(case: &Case) -> Vec<Case> {
        (1..case.count).map(|count| Case { count, ..case.clone() }).collect()
    }
}
