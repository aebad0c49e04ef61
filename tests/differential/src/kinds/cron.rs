//! Cron timers against APScheduler's.

use model::Timestamp;
use model::trigger::timer::{CRON, Schedule};
use serde::Serialize;
use serde_json::{Map, Value, json};

use super::timers;
use crate::{Kind, Outcome, Random};

pub struct Cron;

#[derive(Debug, Clone, Serialize)]
pub struct Case {
    parameters: Map<String, Value>,
    after: i64,
    count: usize,
}

/// 2 January 2041. Later times count as none, as in the oracle, which would search thousands of years for them.
const END: i64 = 2_240_697_600;
const FIELDS: &[(&str, i64, i64)] = &[
    ("year", 2015, 2040),
    ("month", 1, 12),
    ("day", 1, 31),
    ("week", 1, 53),
    ("day_of_week", 0, 6),
    ("hour", 0, 23),
    ("minute", 0, 59),
    ("second", 0, 59),
    ("hour", 0, 23),
    ("minute", 0, 59),
    ("day_of_week", 0, 6),
    ("hour", 0, 4),
];
const WEEKDAYS: &[&str] = &["mon", "tue", "Wed", "thu", "FRI", "sat", "sun"];
const MONTHS: &[&str] = &["jan", "feb", "Mar", "apr", "jun", "oct", "nov", "dec"];

impl Kind for Cron {
    const NAME: &'static str = "cron";
    type Case = Case;

    fn generate(random: &mut Random) -> Case {
        let mut parameters = Map::new();
        for _ in 0..random.between(1, 4) {
            let (name, low, high) = FIELDS[random.below(FIELDS.len())];
            parameters.insert(name.to_owned(), field(random, name, low, high));
        }
        parameters.insert("timezone".to_owned(), timers::zone(random).into());
        Case { parameters, after: timers::instant(random), count: 4 }
    }

    fn answer(case: &Case) -> Outcome {
        // The library, called again after each time, fires in both passes of an hour that the clocks repeat.
        match Schedule::parse(CRON, &case.parameters, Timestamp::default()) {
            Ok(schedule) => timers::next_times(&schedule.repeating_fixed_hours(), case.after, END, case.count),
            Err(error) => Outcome::Error(error.to_string()),
        }
    }

    fn intended(_case: &Case, ours: &Outcome, theirs: &Outcome) -> Option<&'static str> {
        let (Outcome::Value(_), Outcome::Error(error)) = (ours, theirs) else { return None };
        let reason = "a step of 1 is also taken where there is only one value";
        error.ends_with("the step value (1) is higher than the total range of the expression (0)").then_some(reason)
    }

    fn simplify(case: &Case) -> Vec<Case> {
        let parameters = timers::simpler_parameters(&case.parameters).into_iter();
        let mut simpler: Vec<Case> = parameters.map(|parameters| Case { parameters, ..case.clone() }).collect();
        simpler.extend((case.count > 1).then(|| Case { count: case.count - 1, ..case.clone() }));
        simpler
    }
}

fn field(random: &mut Random, name: &str, low: i64, high: i64) -> Value {
    if random.chance(35) {
        return json!(random.between(low, high));
    }
    let separator = random.pick(&[",", ", "]);
    let several = if random.chance(20) { 3 } else { 1 };
    random.repeat(1, several, separator, |random| expression(random, name, low, high)).into()
}

fn expression(random: &mut Random, name: &str, low: i64, high: i64) -> String {
    let mut names = match name {
        "day_of_week" => WEEKDAYS,
        "month" => MONTHS,
        _ => &[],
    };
    if random.chance(50) {
        names = &[];
    }
    let first = random.between(low, high);
    // Few ranges are reversed, because those are errors.
    let lowest = if random.chance(98) { first } else { low };
    let last = random.between(lowest, high);
    let step = random.between(1, (last - first) / 2);
    match random.below(8) {
        0 => "*".to_owned(),
        1 => format!("*/{}", random.between(1, (high - low) / 2)),
        2 => format!("{first}-{last}"),
        3 => format!("{first}-{last}/{step}"),
        4 if high - first > 1 => format!("{first}/{}", random.between(1, (high - first) / 2)),
        5 if name == "day" => "last".to_owned(),
        6 if name == "day" => {
            format!("{} {}", random.pick(&["1st", "2nd", "3rd", "4th", "5th", "last"]), random.pick(WEEKDAYS))
        }
        5 if !names.is_empty() => {
            let first = random.below(names.len());
            format!("{}-{}", names[first], names[first + random.below(names.len() - first)])
        }
        _ if !names.is_empty() => random.pick(names).to_owned(),
        _ if random.chance(1) => {
            random.pick(&["", "60", "x", "1-", "*/0", "-1", "L", "1#2", "?", "sun-mon"]).to_owned()
        }
        _ => first.to_string(),
    }
}
