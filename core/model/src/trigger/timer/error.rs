//! Errors in the parameters of timers.

use serde_json::Value;

/// Reason why a timer's parameters are invalid. The API returns the message with status 400.
#[derive(Debug, PartialEq, thiserror::Error)]
pub enum TimerError {
    #[error("\"{0}\" is not a timer")]
    NotATimer(String),
    #[error("catch_up {0} is not one of all, latest, none")]
    UnknownCatchUp(Value),
    #[error("timezone \"{0}\" is not an IANA time zone name such as \"Europe/Berlin\" or \"UTC\"")]
    UnknownZone(String),
    #[error("timezone {0} is not a string")]
    ZoneNotAString(Value),
    #[error("a date timer needs the parameter \"date\"")]
    MissingDate,
    #[error("date \"{0}\" can't be read; write it as 2026-01-31T12:00:00+00:00")]
    InvalidDate(String),
    #[error("an interval timer needs the parameter \"unit\"")]
    MissingUnit,
    #[error("unit \"{0}\" is not one of weeks, days, hours, minutes, seconds")]
    UnknownUnit(String),
    #[error("an interval timer needs the integer parameter \"delta\"")]
    MissingDelta,
    #[error("delta {0} is out of range: an interval is at least 1 second and at most 100 years")]
    DeltaOutOfRange(i64),
    #[error("crontab \"{0}\" needs five fields: minute, hour, day, month and weekday, as in \"30 8 * * 1-5\"")]
    CrontabFields(String),
    #[error("crontab can't be combined with \"{0}\"")]
    CrontabWithField(&'static str),
    #[error("crontab doesn't support \"{expression}\": use separate fields instead, with day: \"{day}\"")]
    CrontabExtension { expression: String, day: String },
    #[error("crontab: {0}")]
    Crontab(CronError),
    #[error(transparent)]
    Cron(#[from] CronError),
}

/// Reason why an expression in a cron field is invalid.
#[derive(Debug, PartialEq, thiserror::Error)]
pub enum CronError {
    #[error("{}", unrecognized(field, expression))]
    Unrecognized { field: &'static str, expression: String },
    #[error("{}: its names are {}", unrecognized(field, expression), names.join(", "))]
    UnknownName { field: &'static str, expression: String, names: &'static [&'static str] },
    #[error("Invalid weekday name \"{0}\"")]
    UnknownWeekday(String),
    #[error("The minimum value in a range must not be higher than the maximum")]
    ReversedRange,
    #[error(
        "Error validating expression '{expression}': the first value ({value}) is lower than the minimum value ({min})"
    )]
    BelowMinimum { expression: String, value: u32, min: u32 },
    /// `end` is the end of the range that has the value: `first` or `last`.
    #[error(
        "Error validating expression '{expression}': the {end} value ({value}) is higher than the maximum value \
         ({max}){}",
        if *is_weekday { "; 0 is Monday" } else { "" }
    )]
    AboveMaximum { expression: String, end: &'static str, value: u32, max: u32, is_weekday: bool },
    #[error("Increment must be higher than 0")]
    ZeroStep,
    #[error(
        "Error validating expression '{expression}': the step value ({step}) is higher than the total range of the \
         expression ({span})"
    )]
    StepTooLarge { expression: String, step: u32, span: u32 },
}

fn unrecognized(field: &str, expression: &str) -> String {
    // A line of a crontab has five fields.
    let advice = match expression.split_whitespace().count() {
        5 => ": put the line into the parameter \"crontab\", or write its fields as separate parameters",
        _ => "",
    };
    format!("Unrecognized expression \"{expression}\" for field \"{field}\"{advice}")
}
