//! Functions for dates and time spans.

use std::fmt::Write as _;

use chrono::format::{Parsed, StrftimeItems};
use chrono::{DateTime, Datelike, FixedOffset, NaiveDate, Offset, TimeDelta, TimeZone, Timelike, Utc};
use pycompat::dates::PartialDate;

use super::{Call, Entry, RawEvalError, YaqlResult, YaqlValue, fail, no_match};

/// One second in microseconds.
const SECOND: i64 = 1_000_000;

fn now(call: &Call<'_, '_>) -> DateTime<Utc> {
    call.evaluator.scope.keys.simulated_time().map_or_else(Utc::now, model::Timestamp::to_datetime)
}

pub(super) const TABLE: &[Entry] = &[
    (
        "function datetime year:int month:int day:int hour:int=0 minute:int=0 second:int=0 \
         microsecond:int=0 offset:timespan=timespan()",
        |c| {
            let part = |at| c.int(at);
            let parts = [part(0)?, part(1)?, part(2)?, part(3)?, part(4)?, part(5)?, part(6)?];
            date_of(parts, offset(c, 7)?)
        },
    ),
    ("function datetime timestamp:number offset:timespan=timespan()", |c| {
        let (microseconds, offset) = (c.take(0).to_float() * SECOND as f64, offset(c, 1)?);
        let date = DateTime::from_timestamp_micros(microseconds.round_ties_even() as i64);
        checked(date.map(|date| date.with_timezone(&offset)))
    }),
    ("function datetime string:string format:string?=null", |c| {
        let text = c.text(0);
        let Some(format) = c.optional_text(1).filter(|format| !format.is_empty()) else {
            let unknown = || RawEvalError::new("ParserError", format!("Unknown string format: {text}"));
            let parsed = || {
                let date = PartialDate::parse(&text)?;
                let local = date.local(now(c).date_naive())?;
                date.offset.unwrap_or(Utc.fix()).from_local_datetime(&local).single()
            };
            return parsed().map(YaqlValue::Date).ok_or_else(unknown);
        };
        let mismatch =
            || RawEvalError::new("ValueError", format!("time data '{text}' does not match format '{format}'"));
        parse_with_format(&text, &format).map(YaqlValue::Date).ok_or_else(mismatch)
    }),
    ("function now offset:timespan?=timespan()", |c| Ok(YaqlValue::Date(now(c).with_timezone(&offset(c, 0)?)))),
    (
        "function timespan days:int=0 hours:int=0 minutes:int=0 seconds:integer=0 \
         milliseconds:integer=0 microseconds:integer=0",
        timespan,
    ),
    ("method format dt:datetime format:string", |c| match c.take(0) {
        YaqlValue::Date(date) => c.evaluator.new_text(&format_date(&date, &c.text(1))?),
        _ => Ok(YaqlValue::Null),
    }),
    (
        "method replace dt:datetime year:int?=null month:int?=null day:int?=null hour:int?=null minute:int?=null \
         second:int?=null microsecond:int?=null offset:timespan?=null",
        |c| {
            let YaqlValue::Date(date) = c.take(0) else { return Ok(YaqlValue::Null) };
            let part = |at, old: u32| c.int(at).unwrap_or(old.into());
            let year = c.int(1).unwrap_or(date.year().into());
            let (month, day, hour) = (part(2, date.month()), part(3, date.day()), part(4, date.hour()));
            let (minute, second) = (part(5, date.minute()), part(6, date.second()));
            let parts = [year, month, day, hour, minute, second, part(7, date.nanosecond() / 1000)];
            let zone = match c.take(8) {
                YaqlValue::Span(span) => fixed_offset(span)?,
                _ => *date.offset(),
            };
            date_of(parts, zone)
        },
    ),
    ("function utctz", |_| Ok(YaqlValue::Span(0))),
    // The server's zone would make results depend on where they run.
    ("function localtz", |_| Ok(YaqlValue::Span(0))),
];

pub(super) fn timespan(c: &mut Call<'_, '_>) -> YaqlResult {
    let units = [86_400 * SECOND, 3600 * SECOND, 60 * SECOND, SECOND, 1000, 1];
    let mut sum = 0.0;
    for (at, unit) in units.into_iter().enumerate() {
        sum += c.take(at).to_float() * unit as f64;
    }
    if sum.abs() >= i64::MAX as f64 {
        return fail("OverflowError", "span out of range");
    }
    Ok(YaqlValue::Span(sum as i64))
}

/// Returns a date by its parts, from the year down to the microseconds.
fn date_of(parts: [i128; 7], zone: FixedOffset) -> YaqlResult {
    let year = i32::try_from(parts[0]).unwrap_or(i32::MAX);
    let [_, month, day, hour, minute, second, microsecond] = parts.map(|part| u32::try_from(part).unwrap_or(u32::MAX));
    let day = NaiveDate::from_ymd_opt(year, month, day);
    let date = day.and_then(|day| day.and_hms_micro_opt(hour, minute, second, microsecond));
    checked(date.and_then(|date| zone.from_local_datetime(&date).single()))
}

/// Returns an error if a date is invalid, or outside the years 1 to 9999 that Python supports.
fn checked(date: Option<DateTime<FixedOffset>>) -> YaqlResult {
    let date = date.filter(|date| (1..=9999).contains(&date.year()));
    date.map(YaqlValue::Date).ok_or_else(|| RawEvalError::new("ValueError", "day is out of range for month"))
}

fn offset(c: &mut Call<'_, '_>, at: usize) -> YaqlResult<FixedOffset> {
    match c.take(at) {
        YaqlValue::Span(span) => fixed_offset(span),
        _ => fixed_offset(0),
    }
}

fn fixed_offset(span: i64) -> YaqlResult<FixedOffset> {
    let seconds = i32::try_from(span / SECOND).ok();
    seconds.and_then(FixedOffset::east_opt).ok_or_else(|| RawEvalError::new("ValueError", "offset is out of range"))
}

/// Formats like Python's `datetime.strftime`.
fn format_date(date: &DateTime<FixedOffset>, format: &str) -> YaqlResult<String> {
    let mut out = String::new();
    let written = write!(out, "{}", date.format(&format.replace("%f", "%6f")));
    written.map(|()| out).map_err(|_| RawEvalError::new("ValueError", "Invalid format string"))
}

/// Parses like Python's `datetime.strptime`. Parts that the format lacks are those of midnight on 1 January 1900, UTC.
fn parse_with_format(text: &str, format: &str) -> Option<DateTime<FixedOffset>> {
    let mut parsed = Parsed::new();
    chrono::format::parse(&mut parsed, text, StrftimeItems::new(&format.replace("%f", "%6f"))).ok()?;
    if parsed.to_naive_date().is_err() {
        // Fails for parts that are known, and keeps them.
        let _ = parsed.set_year(1900);
        let _ = parsed.set_month(1);
        let _ = parsed.set_day(1);
    }
    if parsed.to_naive_time().is_err() {
        if parsed.hour_mod_12().is_none() {
            let _ = parsed.set_hour(0);
        }
        let _ = parsed.set_minute(0);
    }
    let date = parsed.to_naive_date().ok()?.and_time(parsed.to_naive_time().ok()?);
    let offset = FixedOffset::east_opt(parsed.offset().unwrap_or(0))?;
    date.and_local_timezone(offset).single()
}

/// Evaluates an operator on dates and time spans. Returns `None` for other operands.
pub(in crate::yaql) fn arithmetic(
    operator: &str,
    left: &YaqlValue,
    right: &YaqlValue,
) -> YaqlResult<Option<YaqlValue>> {
    let shifted = |date: &DateTime<FixedOffset>, span: i64| {
        let moved = date.checked_add_signed(TimeDelta::microseconds(span));
        let moved = moved.filter(|date| (1..=9999).contains(&date.year()));
        moved.map(YaqlValue::Date).ok_or_else(|| RawEvalError::new("OverflowError", "date value out of range"))
    };
    let spans = |span: Option<i64>| {
        span.map(YaqlValue::Span).ok_or_else(|| RawEvalError::new("OverflowError", "span out of range"))
    };
    Ok(Some(match (operator, left, right) {
        ("+", YaqlValue::Date(date), YaqlValue::Span(span)) | ("+", YaqlValue::Span(span), YaqlValue::Date(date)) => {
            shifted(date, *span)?
        }
        ("-", YaqlValue::Date(date), YaqlValue::Span(span)) => shifted(date, span.saturating_neg())?,
        ("-", YaqlValue::Date(a), YaqlValue::Date(b)) => YaqlValue::Span(a.timestamp_micros() - b.timestamp_micros()),
        ("+", YaqlValue::Span(a), YaqlValue::Span(b)) => spans(a.checked_add(*b))?,
        ("-", YaqlValue::Span(a), YaqlValue::Span(b)) => spans(a.checked_sub(*b))?,
        ("*", YaqlValue::Span(span), number @ (YaqlValue::Int(_) | YaqlValue::Float(_)))
        | ("*", number @ (YaqlValue::Int(_) | YaqlValue::Float(_)), YaqlValue::Span(span)) => {
            YaqlValue::Span((*span as f64 * number.to_float()) as i64)
        }
        ("/", YaqlValue::Span(_), YaqlValue::Span(0)) => {
            return fail("ZeroDivisionError", "float division by zero");
        }
        ("/", YaqlValue::Span(a), YaqlValue::Span(b)) => YaqlValue::Float(*a as f64 / *b as f64),
        ("/", YaqlValue::Span(span), number @ (YaqlValue::Int(_) | YaqlValue::Float(_))) => {
            if number.to_float() == 0.0 {
                return fail("ZeroDivisionError", "float division by zero");
            }
            YaqlValue::Span((*span as f64 / number.to_float()) as i64)
        }
        _ => return Ok(None),
    }))
}

/// Returns a property such as `.year`, or `None` if neither dates nor time spans have it.
pub(in crate::yaql) fn property(value: &YaqlValue, name: &str) -> Option<YaqlResult> {
    let unit = match name {
        "days" => 86_400 * SECOND,
        "hours" => 3600 * SECOND,
        "minutes" => 60 * SECOND,
        "seconds" => SECOND,
        "milliseconds" => 1000,
        "microseconds" => 1,
        _ => return of_date(value, name),
    };
    Some(match value {
        YaqlValue::Span(span) if unit == 1 => Ok(YaqlValue::Int((*span).into())),
        YaqlValue::Span(span) => Ok(YaqlValue::Float(*span as f64 / unit as f64)),
        _ => Err(no_match(&format!("#property#{name}"))),
    })
}

fn of_date(value: &YaqlValue, name: &str) -> Option<YaqlResult> {
    let any = DateTime::UNIX_EPOCH.fixed_offset();
    let date = if let YaqlValue::Date(date) = value { date } else { &any };
    let int = |number: u32| YaqlValue::Int(number.into());
    let midnight = || date.timezone().from_local_datetime(&date.date_naive().and_hms_opt(0, 0, 0)?).single();
    let found = match name {
        "year" => YaqlValue::Int(date.year().into()),
        "month" => int(date.month()),
        "day" => int(date.day()),
        "hour" => int(date.hour()),
        "minute" => int(date.minute()),
        "second" => int(date.second()),
        "microsecond" => int(date.nanosecond() / 1000),
        "weekday" => int(date.weekday().num_days_from_monday()),
        "offset" => YaqlValue::Span(i64::from(date.offset().fix().local_minus_utc()) * SECOND),
        "timestamp" => YaqlValue::Float(date.timestamp_micros() as f64 / SECOND as f64),
        "utc" => YaqlValue::Date(date.with_timezone(&Utc).fixed_offset()),
        "date" => YaqlValue::Date(midnight().unwrap_or(*date)),
        "time" => YaqlValue::Span(midnight().map_or(0, |start| date.timestamp_micros() - start.timestamp_micros())),
        _ => return None,
    };
    let is_date = matches!(value, YaqlValue::Date(_));
    Some(if is_date { Ok(found) } else { Err(no_match(&format!("#property#{name}"))) })
}
