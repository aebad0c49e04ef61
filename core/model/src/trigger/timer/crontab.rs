//! Schedules in the notation of a crontab, translated to the fields of a cron timer.

use chrono_tz::Tz;

use super::cron::Cron;
use super::error::{CronError, TimerError};
use super::field::{CronField, Field, KINDS, POSITIONS};
use crate::resource::Object;

/// Name of the cron timer's parameter.
pub const CRONTAB: &str = "crontab";

/// Both 0 and 7 are Sunday.
const WEEKDAY: CronField =
    CronField { name: "weekday", min: 0, max: 7, names: &["sun", "mon", "tue", "wed", "thu", "fri", "sat"] };

/// The fields of a line, in order.
const COLUMNS: [CronField; 5] = {
    let [_, month, day, _, _, hour, minute, _] = KINDS;
    [minute, hour, day, month, WEEKDAY]
};

/// Compiles a line. `parameters` must not have cron fields of their own.
pub(super) fn parse(line: &str, parameters: &Object, zone: Tz) -> Result<Cron, TimerError> {
    if let Some(kind) = KINDS.iter().find(|kind| parameters.get(kind.name).is_some_and(|value| !value.is_null())) {
        return Err(TimerError::CrontabWithField(kind.name));
    }
    let columns = split(line).ok_or_else(|| TimerError::CrontabFields(line.to_owned()))?;
    let [_, _, day, _, weekday] = &columns;
    reject_extensions(day, weekday)?;
    let mut cron = Cron::parse(&Object::from_iter([("second".to_owned(), 0.into())]), zone)?;
    let fields = [&mut cron.minute, &mut cron.hour, &mut cron.day, &mut cron.month, &mut cron.weekday];
    for ((kind, column), field) in COLUMNS.into_iter().zip(&columns).zip(fields) {
        *field = compile(kind, column).map_err(TimerError::Crontab)?;
    }
    cron.matches_either_day = !day.starts_with('*') && !weekday.starts_with('*');
    Ok(cron)
}

fn compile(kind: CronField, column: &str) -> Result<Field, CronError> {
    let column = numbered(kind, column);
    let matching = column.split(',').filter(|part| !is_reversed(kind, part));
    let parts = Vec::from_iter(matching.map(|part| only_value(kind, part).unwrap_or_else(|| part.to_owned())));
    if parts.is_empty() {
        Ok(Field::default())
    } else if kind == WEEKDAY {
        let [_, _, _, _, day_of_week, ..] = KINDS;
        Field::parse(day_of_week, &weekdays(&parts.join(","))?)
    } else {
        Field::parse(kind, &parts.join(","))
    }
}

/// Returns a warning about a reversed range, or about a date that doesn't exist. February 30 and 31 get none, because they
/// are the usual way to write "never".
pub(super) fn warning(line: &str) -> Option<String> {
    let cron = parse(line, &Object::new(), Tz::UTC).ok()?;
    let Some((kind, range)) = find_reversed(line) else {
        let is_mistake = cron.never_fires() && cron.month.next(3).is_some();
        return is_mistake.then(|| "The timer never fires, because none of its months has that day.".to_owned());
    };
    let effect = if cron.never_fires() { ", so the timer never fires" } else { "" };
    let numbers = numbered(kind, &range);
    let advice = match numbers.split_once('-').filter(|_| !range.contains('/')) {
        Some((first, last)) => format!("write {first}-{},{}-{last}", kind.max, kind.min),
        None => "list the values".to_owned(),
    };
    Some(format!("As in cron, the reversed range {range} matches no {}{effect}. To wrap around, {advice}.", kind.name))
}

/// Returns `true` if a line has a range such as `22-2`.
pub fn has_reversed_range(line: &str) -> bool {
    find_reversed(line).is_some()
}

fn find_reversed(line: &str) -> Option<(CronField, String)> {
    COLUMNS.into_iter().zip(split(line)?).find_map(|(kind, column)| {
        let range = column.split(',').find(|part| is_reversed(kind, &numbered(kind, part)))?;
        Some((kind, range.to_owned()))
    })
}

/// Returns `true` for a range that is valid but for the order of its ends. Debian's cron accepts it, and matches nothing.
fn is_reversed(kind: CronField, expression: &str) -> bool {
    let (range, step) = expression.split_once('/').unwrap_or((expression, "1"));
    Field::parse(kind, expression) == Err(CronError::ReversedRange)
        && range.split('-').all(|end| Field::parse(kind, end).is_ok())
        && step.parse::<u32>().is_ok_and(|step| step > 0)
}

/// Returns `true` if a line has a step that exceeds its range, such as `*/60` for minutes.
pub fn has_long_step(line: &str) -> bool {
    let mut columns = COLUMNS.into_iter().zip(split(line).into_iter().flatten());
    columns.any(|(kind, column)| numbered(kind, &column).split(',').any(|part| only_value(kind, part).is_some()))
}

fn split(line: &str) -> Option<[String; 5]> {
    let lower = line.trim().to_ascii_lowercase();
    Vec::from_iter(expand(&lower).split_whitespace().take(COLUMNS.len() + 1).map(str::to_owned)).try_into().ok()
}

/// Returns the start of a range whose step exceeds it. Cron matches only that value, while a cron timer rejects the step.
fn only_value(kind: CronField, expression: &str) -> Option<String> {
    let Err(CronError::StepTooLarge { .. }) = Field::parse(kind, expression) else { return None };
    let (range, _) = expression.split_once('/')?;
    Some(Field::parse(kind, range).ok()?.next(kind.min)?.to_string())
}

/// Rejects `L`, `5L` and `2#2` of other schedulers, and names the value of `day` that replaces them.
fn reject_extensions(day: &str, weekday: &str) -> Result<(), TimerError> {
    let nth_weekday = |expression: &str| {
        let (weekday, position) = match expression.split_once('#') {
            Some((weekday, nth)) => (weekday, *POSITIONS[..5].get(nth.parse::<usize>().ok()?.checked_sub(1)?)?),
            None => (expression.strip_suffix('l')?, "last"),
        };
        let name = weekdays(&numbered(WEEKDAY, weekday)).ok().filter(|names| !names.contains(','))?;
        Some(format!("{position} {name}"))
    };
    let last_day = day.split(',').find(|part| *part == "l").map(|part| (part, "last".to_owned()));
    match last_day.or_else(|| weekday.split(',').find_map(|part| Some((part, nth_weekday(part)?)))) {
        Some((part, day)) => Err(TimerError::CrontabExtension { expression: part.to_ascii_uppercase(), day }),
        None => Ok(()),
    }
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
fn numbered(kind: CronField, field: &str) -> String {
    const SEPARATORS: [char; 3] = [',', '-', '/'];
    let number = |part: &str| {
        let (word, separator) = part.split_at(part.trim_end_matches(SEPARATORS).len());
        let index = kind.names.iter().position(|name| *name == word);
        index.map_or_else(|| part.to_owned(), |index| format!("{}{separator}", kind.min as usize + index))
    };
    let field = if kind == WEEKDAY {
        field.replace("sun-", "0-").replace("0-sun", "0-0").replace("-sun", "-7")
    } else {
        field.to_owned()
    };
    field.split_inclusive(SEPARATORS).map(number).collect()
}

/// Returns the names of the weekdays that a numbered field matches.
fn weekdays(field: &str) -> Result<String, CronError> {
    let days = Field::parse(WEEKDAY, field)?;
    let matching = (0..=WEEKDAY.max).zip(WEEKDAY.names.iter().cycle()).filter(|(number, _)| days.contains(*number));
    Ok(matching.map(|(_, name)| *name).collect::<Vec<_>>().join(","))
}
