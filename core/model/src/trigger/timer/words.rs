//! Schedules in plain English. The words come from the values that match, so all notations of a schedule read alike.

use super::Schedule;
use super::cron::Cron;
use super::field::{CronField, Field, KINDS, POSITIONS};

const WEEKDAYS: [&str; 7] = ["Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday", "Sunday"];
const MONTHS: [&str; 12] = [
    "January",
    "February",
    "March",
    "April",
    "May",
    "June",
    "July",
    "August",
    "September",
    "October",
    "November",
    "December",
];
const UNITS: [(u64, &str); 4] = [(7 * 24 * 3600, "week"), (24 * 3600, "day"), (3600, "hour"), (60, "minute")];
/// Maximum number of times of day that are listed one by one.
const MAX_TIMES: usize = 4;
/// Number of values above which evenly spaced ones are abbreviated.
const MAX_SPELLED_OUT: usize = 6;
/// Maximum length of a list. Only years can exceed it.
const MAX_ITEMS: usize = 60;

impl Schedule {
    /// Returns a phrase such as `at 03:00 on weekdays`. The times of a cron timer are those of its time zone.
    pub fn describe(&self) -> String {
        match self {
            Self::Interval { every: interval, .. } => {
                let seconds = interval.as_secs();
                let (length, unit) =
                    UNITS.into_iter().find(|(length, _)| seconds.is_multiple_of(*length)).unwrap_or((1, "second"));
                every(seconds / length, unit)
            }
            Self::Date(at) => at.to_datetime().format("once, on %Y-%m-%d at %H:%M UTC").to_string(),
            Self::Cron(cron) if cron.never_fires() => "never".to_owned(),
            Self::Cron(cron) => describe_cron(cron),
        }
    }
}

fn describe_cron(cron: &Cron) -> String {
    let [year, month, _, week, _, hour, minute, second] = KINDS;
    let (hours, minutes, seconds) =
        (values(&cron.hour, hour), values(&cron.minute, minute), values(&cron.second, second));
    let (time, days) = match seconds[..] {
        [second] if hours.len() * minutes.len() <= MAX_TIMES => {
            let times = hours.iter().flat_map(|hour| minutes.iter().map(move |minute| clock(*hour, *minute, second)));
            (format!("at {}", join(times.collect())), days(cron).or_else(|| Some("every day".to_owned())))
        }
        _ => (frequency(&hours, &minutes, &seconds), days(cron)),
    };
    let parts = [
        Some(time),
        days,
        restriction(&cron.week, week).map(|weeks| format!("in {}", numbered("week", &weeks))),
        restriction(&cron.month, month).map(|months| format!("in {}", list(&months, |month| name(&MONTHS, month - 1)))),
        restriction(&cron.year, year).map(|years| format!("in {}", list(&years, |year| year.to_string()))),
    ];
    Vec::from_iter(parts.into_iter().flatten()).join(" ")
}

/// Describes times of day that are too many to list.
fn frequency(hours: &[u32], minutes: &[u32], seconds: &[u32]) -> String {
    let (hour_step, minute_step) = (step(hours, 24), step(minutes, 60));
    let second_step = step(seconds, 60).filter(|_| minute_step == Some(1));
    let mut parts = vec![match (second_step, minute_step) {
        (Some(step), _) => every(step, "second"),
        (None, Some(step)) => every(step, "minute"),
        (None, None) => every(hour_step.unwrap_or(1), "hour"),
    }];
    if minute_step.is_none() && minutes != [0] {
        parts.push(format!("at {}", list(minutes, |minute| format!(":{minute:02}"))));
    }
    let covers_hours = hour_step.is_some_and(|step| step == 1 || minute_step.is_none());
    if !covers_hours {
        parts.push(match (hours.first().zip(minutes.first()), hours.last().zip(minutes.last())) {
            (Some(first), Some(last)) if hours.len() == 1 || spacing(hours) == Some(1) => {
                format!("from {} to {}", clock(*first.0, *first.1, 0), clock(*last.0, *last.1, 0))
            }
            _ => format!("during {}", numbered("hour", hours)),
        });
    }
    if second_step.is_none() && seconds != [0] {
        parts.push(format!("at {}", numbered("second", seconds)));
    }
    parts.join(" ")
}

/// Describes the days of the month and of the week; `None` if every day matches.
fn days(cron: &Cron) -> Option<String> {
    let [_, _, day, _, weekday, ..] = KINDS;
    let of_month = restriction(&cron.day, day).map(|days| {
        let mut parts = Vec::from_iter((!days.is_empty()).then(|| numbered("day", &days)));
        for position in &cron.day.positions {
            parts.push(format!("the {} {}", name(&POSITIONS, position.nth), name(&WEEKDAYS, position.weekday)));
        }
        parts.extend(cron.day.last_day.then(|| "the last day".to_owned()));
        format!("on {} of the month", join(parts))
    });
    let of_week = restriction(&cron.weekday, weekday).map(|weekdays| match weekdays[..] {
        [0, 1, 2, 3, 4] => "on weekdays".to_owned(),
        _ => format!("on {}", list(&weekdays, |weekday| format!("{}s", name(&WEEKDAYS, weekday)))),
    });
    match (of_month, of_week) {
        (_, of_week) if cron.day == Field::default() => of_week,
        (of_month, _) if cron.weekday == Field::default() => of_month,
        (Some(of_month), Some(of_week)) if cron.matches_either_day => Some(format!("{of_month} and {of_week}")),
        (Some(of_month), Some(of_week)) => Some(format!("{of_month}, but only {of_week}")),
        (of_month, of_week) => of_month.or(of_week).filter(|_| !cron.matches_either_day),
    }
}

fn values(field: &Field, kind: CronField) -> Vec<u32> {
    std::iter::successors(field.next(kind.min), |value| field.next(value + 1)).collect()
}

/// Returns the values that match; `None` if all do.
fn restriction(field: &Field, kind: CronField) -> Option<Vec<u32>> {
    // Most timers allow each of the 8,000 years.
    (*field != Field::any(kind))
        .then(|| values(field, kind))
        .filter(|found| found.len() <= (kind.max - kind.min) as usize)
}

/// Returns the distance between evenly spaced values.
fn spacing(values: &[u32]) -> Option<u32> {
    let distance = values.get(1)? - values.first()?;
    values.windows(2).all(|pair| pair[1] - pair[0] == distance).then_some(distance)
}

/// Returns the distance between values that divide a cycle evenly, starting at 0.
fn step(values: &[u32], cycle: usize) -> Option<u64> {
    spacing(values).filter(|step| values.first() == Some(&0) && *step as usize * values.len() == cycle).map(u64::from)
}

fn every(count: u64, unit: &str) -> String {
    if count == 1 { format!("every {unit}") } else { format!("every {count} {unit}s") }
}

fn clock(hour: u32, minute: u32, second: u32) -> String {
    if second == 0 { format!("{hour:02}:{minute:02}") } else { format!("{hour:02}:{minute:02}:{second:02}") }
}

fn name(names: &[&str], index: u32) -> String {
    names.get(index as usize).copied().unwrap_or_default().to_owned()
}

fn numbered(unit: &str, values: &[u32]) -> String {
    format!("{unit}{} {}", if values.len() == 1 { "" } else { "s" }, list(values, |value| value.to_string()))
}

/// Lists values, with three or more consecutive ones as a range.
fn list(values: &[u32], show: impl Fn(u32) -> String) -> String {
    if let [first, second, .., last] = *values
        && values.len() > MAX_SPELLED_OUT
        && spacing(values).is_some_and(|distance| distance > 1)
    {
        return format!("{}, {}, … {}", show(first), show(second), show(last));
    }
    let items = values.chunk_by(|value, next| value + 1 == *next).flat_map(|run| match *run {
        [first, _, .., last] => vec![format!("{} to {}", show(first), show(last))],
        _ => run.iter().copied().map(&show).collect(),
    });
    join(items.collect())
}

fn join(mut items: Vec<String>) -> String {
    if items.len() > MAX_ITEMS {
        items.truncate(MAX_ITEMS);
        items.push("others".to_owned());
    }
    let last = items.pop().unwrap_or_default();
    if items.is_empty() { last } else { format!("{} and {last}", items.join(", ")) }
}
