//! Schedules in the notation of a crontab, translated to the fields of a cron timer.

use chrono_tz::Tz;

use super::cron::Cron;
use super::error::{CronError, TimerError};
use super::field::{CronField, Field, KINDS, MONTHS};
use crate::resource::Object;

/// Name of the cron timer's parameter.
pub const CRONTAB: &str = "crontab";

/// Both 0 and 7 are Sunday.
const WEEKDAY: CronField =
    CronField { name: "weekday", min: 0, max: 7, names: &["sun", "mon", "tue", "wed", "thu", "fri", "sat"] };

/// Compiles a line. `parameters` must not have cron fields of their own.
pub(super) fn parse(line: &str, parameters: &Object, zone: Tz) -> Result<Cron, TimerError> {
    if let Some(kind) = KINDS.iter().find(|kind| parameters.get(kind.name).is_some_and(|value| !value.is_null())) {
        return Err(TimerError::CrontabWithField(kind.name));
    }
    let lower = line.trim().to_ascii_lowercase();
    let [minute, hour, day, month, weekday] = expand(&lower).split_whitespace().collect::<Vec<_>>()[..] else {
        return Err(TimerError::CrontabFields(line.to_owned()));
    };
    let (months, weekdays) = (numbered(month, MONTHS, 1), weekdays(weekday).map_err(TimerError::Crontab)?);
    let fields = [
        ("minute", minute),
        ("hour", hour),
        ("day", day),
        ("month", months.as_str()),
        ("day_of_week", weekdays.as_str()),
    ];
    let fields: Object = fields.into_iter().map(|(name, text)| (name.to_owned(), text.into())).collect();
    let mut cron = Cron::parse(&fields, zone).map_err(TimerError::Crontab)?;
    cron.matches_either_day = !day.starts_with('*') && !weekday.starts_with('*');
    Ok(cron)
}

fn expand(line: &str) -> &str {
    match line {
        "@hourly" => "0 * * * *",
        "@daily" | "@midnight" => "0 0 * * *",
        "@weekly" => "0 0 * * 0",
        "@monthly" => "0 0 1 * *",
        "@yearly" | "@annually" => "0 0 1 1 *",
        fields => fields,
    }
}

/// Replaces names by numbers, because a cron timer ignores a step after names.
fn numbered(field: &str, names: &[&str], first: usize) -> String {
    const SEPARATORS: [char; 3] = [',', '-', '/'];
    let number = |part: &str| {
        let (word, separator) = part.split_at(part.trim_end_matches(SEPARATORS).len());
        let index = names.iter().position(|name| *name == word);
        index.map_or_else(|| part.to_owned(), |index| format!("{}{separator}", first + index))
    };
    field.split_inclusive(SEPARATORS).map(number).collect()
}

/// Returns the names of the weekdays that a field matches.
fn weekdays(field: &str) -> Result<String, CronError> {
    let days = Field::parse(WEEKDAY, &numbered(&field.replace("-sun", "-7"), WEEKDAY.names, 0))?;
    let matching = (0..=WEEKDAY.max).zip(WEEKDAY.names.iter().cycle()).filter(|(number, _)| days.contains(*number));
    Ok(matching.map(|(_, name)| *name).collect::<Vec<_>>().join(","))
}
