//! Dates in the formats of ISO 8601.

use chrono::{Datelike, FixedOffset, NaiveDate, NaiveTime, Timelike};

use super::PartialDate;

/// Parses a date, optionally followed by `T` or a space and a time with an optional offset.
pub fn parse(text: &str) -> Option<PartialDate> {
    let (date, time) = match text.find(['T', 't', ' ']) {
        Some(at) => (&text[..at], Some(&text[at + 1..])),
        None => (text, None),
    };
    let date = iso_date(date)?;
    let (year, month, day) = (Some(date.year()), Some(date.month()), Some(date.day()));
    let mut found = PartialDate { year, month, day, ..PartialDate::default() };
    if let Some(time) = time {
        let (time, offset) = split_offset(time)?;
        (found.time, found.offset) = (Some(iso_time(time)?), offset);
    }
    Some(found)
}

/// Returns the text with `0` for every digit.
fn shape(text: &str) -> String {
    text.replace(|c: char| c.is_ascii_digit(), "0")
}

/// Parses a date. Without a day or month, it is the first one.
fn iso_date(text: &str) -> Option<NaiveDate> {
    let (format, missing) = match shape(text).as_str() {
        "0000" => ("%Y-%m-%d", "-01-01"),
        "0000-00" => ("%Y-%m-%d", "-01"),
        "0000-00-00" | "0000-00-0" | "0000-0-00" | "0000-0-0" => ("%Y-%m-%d", ""),
        "00000000" => ("%Y%m%d", ""),
        "0000-000" => ("%Y-%j", ""),
        "0000-W00" => ("%G-W%V-%u", "-1"),
        "0000-W00-0" => ("%G-W%V-%u", ""),
        _ => return None,
    };
    NaiveDate::parse_from_str(&format!("{text}{missing}"), format).ok()
}

/// Splits a time from its offset: `Z`, `UTC`, `+hh`, `+hhmm` or `+hh:mm`.
fn split_offset(text: &str) -> Option<(&str, Option<FixedOffset>)> {
    if let Some(time) = ["Z", "z", "UTC", "GMT"].iter().find_map(|utc| text.strip_suffix(utc)) {
        return Some((time.trim_end(), FixedOffset::east_opt(0)));
    }
    let Some(at) = text.rfind(['+', '-']) else { return Some((text, None)) };
    let (time, offset) = text.split_at(at);
    let missing = match shape(&offset[1..]).as_str() {
        "00" => "00",
        "0000" | "00:00" => "",
        _ => return None,
    };
    Some((time.trim_end(), Some(format!("{offset}{missing}").parse().ok()?)))
}

/// Parses `hh`, `hh:mm`, `hh:mm:ss` or `hh:mm:ss.f…`, also without the colons.
fn iso_time(text: &str) -> Option<NaiveTime> {
    let (whole, fraction) = text.split_once(['.', ',']).unwrap_or((text, "0"));
    let (format, missing) = match shape(whole).as_str() {
        "000000" => ("%H%M%S", ""),
        "00:00:00" | "0:00:00" => ("%H:%M:%S", ""),
        "00" if whole == text => ("%H%M%S", "0000"),
        "0000" if whole == text => ("%H%M%S", "00"),
        "00:00" | "0:00" if whole == text => ("%H:%M:%S", ":00"),
        _ => return None,
    };
    let time = NaiveTime::parse_from_str(&format!("{whole}{missing}"), format).ok()?;
    let micros: u32 = format!("{fraction:0<6.6}").parse().ok()?;
    // Python has no leap seconds.
    time.with_nanosecond(micros * 1000).filter(|_| time.nanosecond() == 0)
}
