//! The texts of date timers against dateutil and APScheduler.

use model::Timestamp;
use model::trigger::timer::{DATE, Schedule};
use serde::Serialize;
use serde_json::{Map, Value, json};

use super::timers;
use crate::{Kind, Outcome, Random};

pub struct Date;

#[derive(Debug, Clone, Serialize)]
pub struct Case {
    parameters: Map<String, Value>,
}

const MONTHS: &[(&str, &str)] = &[
    ("Jan", "January"),
    ("Feb", "February"),
    ("Mar", "March"),
    ("Apr", "April"),
    ("May", "May"),
    ("Jun", "June"),
    ("Jul", "July"),
    ("Aug", "August"),
    ("Sep", "September"),
    ("Oct", "October"),
    ("Nov", "November"),
    ("Dec", "December"),
];

impl Kind for Date {
    const NAME: &'static str = "date";
    type Case = Case;

    fn generate(random: &mut Random) -> Case {
        let mut parameters = Map::new();
        parameters.insert("date".to_owned(), text(random).into());
        parameters.insert("timezone".to_owned(), timers::zone(random).into());
        Case { parameters }
    }

    fn answer(case: &Case) -> Outcome {
        Outcome::from_result(
            Schedule::parse(DATE, &case.parameters, Timestamp::default())
                .map(|schedule| schedule.next_after(Timestamp::default()).map(Timestamp::as_micros)),
        )
    }

    fn simplify(case: &Case) -> Vec<Case> {
        let utc = Map::from_iter([
            ("date".to_owned(), case.parameters["date"].clone()),
            ("timezone".to_owned(), json!("UTC")),
        ]);
        if case.parameters == utc { Vec::new() } else { vec![Case { parameters: utc }] }
    }
}

fn text(random: &mut Random) -> String {
    let (year, month, day) = (random.between(2015, 2037), random.between(1, 12), random.between(1, 28));
    let (hour, minute, second) = (random.between(0, 23), random.between(0, 59), random.between(0, 59));
    let (short, long) = MONTHS[usize::try_from(month - 1).unwrap_or(0)];
    let weekday = random.pick(&["Mon", "Friday", "Sat"]);
    let clock = format!("{hour:02}:{minute:02}:{second:02}");
    let date = match random.below(24) {
        0 => format!("{year}/{month:02}/{day:02}"),
        1 => format!("{month:02}/{day:02}/{year}"),
        2 => format!("{day} {short} {year}"),
        3 => format!("{long} {day}, {year}"),
        4 => format!("{year}{month:02}{day:02}"),
        5 => format!("{weekday}, {day:02} {short} {year}"),
        6 => format!("{day}{} of {long} {year}", random.pick(&["st", "nd", "rd", "th"])),
        7 => format!("{day:02}{short}{year}"),
        8 => return format!("{year}{month:02}{day:02}{hour:02}{minute:02}{second:02}{}", random.pick(&["", "Z"])),
        9 => return format!("{weekday} {short} {day:2} {clock}{} {year}", random.pick(&["", " UTC", " +0100"])),
        10 => return format!("{clock} {day}-{short}-{year}"),
        11..=19 => shuffled(random, [year, month, day], short),
        _ => format!("{year}-{month:02}-{day:02}"),
    };
    let is_basic = date.bytes().all(|c| c.is_ascii_digit());
    let separator = match is_basic {
        true => "T",
        false if date.contains('-') => random.pick(&["T", "T", " "]),
        false => random.pick(&[" ", " ", " at "]),
    };
    let has_half = separator != "T" && random.chance(10);
    let time = match random.below(10) {
        0 => return date,
        1 if is_basic => format!("{hour:02}{minute:02}{second:02}"),
        2 => format!("{hour:02}:{minute:02}"),
        3 => format!("{clock}{}{}", random.pick(&[".", ","]), random.between(0, 999_999)),
        4 => format!("{hour}h{minute:02}m"),
        _ if has_half => {
            let minutes = if random.chance(50) { format!(":{minute:02}") } else { String::new() };
            format!("{}{minutes}{}", random.between(1, 12), random.pick(&[" AM", "pm", " p.m."]))
        }
        _ => clock,
    };
    let offsets = ["", "", "", "Z", "+00:00", "-0700", "+05:30", " +0200", " UTC", "+02", " GMT+3", " -0300 (BRT)"];
    let offset = if has_half || time.ends_with('m') { "" } else { random.pick(&offsets) };
    format!("{date}{separator}{time}{offset}")
}

/// Returns year, month and day in any order, with any separator. The year may lack its century.
fn shuffled(random: &mut Random, [year, month, day]: [i64; 3], month_name: &str) -> String {
    let year = if random.chance(30) { year % 100 } else { year }.to_string();
    let month = if random.chance(50) { month_name.to_owned() } else { month.to_string() };
    let (year, month, day) = (year.as_str(), month.as_str(), &*day.to_string());
    let orders = [&[day, month, year], &[month, day, year], &[year, month, day]];
    random.pick(&orders).join(random.pick(&["-", "/", ".", " "]))
}
