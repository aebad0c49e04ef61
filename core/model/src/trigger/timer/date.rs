//! Parsing of date timers.

use chrono::{NaiveDate, TimeZone};
use chrono_tz::{OffsetName, Tz};
use pycompat::dates::PartialDate;

use super::error::TimerError;
use super::zone;
use crate::time::Timestamp;

/// Parses ISO 8601 and other common formats. A text without an offset is local time in `zone`.
pub(super) fn parse(text: &str, zone: Tz) -> Result<Timestamp, TimerError> {
    let date = PartialDate::parse(text);
    let date = date.filter(|date| date.year.is_some() && date.month.is_some() && date.day.is_some());
    let Some((local, offset)) = date.and_then(|date| Some((date.local(NaiveDate::default())?, date.offset))) else {
        return Err(TimerError::InvalidDate(text.to_owned()));
    };
    let utc = local.and_utc();
    let seconds = match offset {
        Some(offset) => utc.timestamp() - i64::from(offset.local_minus_utc()),
        None => zone::instant(zone, local),
    };
    Ok(Timestamp::from_micros(seconds * 1_000_000 + i64::from(utc.timestamp_subsec_micros())))
}

/// Returns a warning if the text names another zone than `zone`, in which [`parse`] reads it nevertheless.
pub(super) fn zone_warning(text: &str, zone: Tz) -> Option<String> {
    PartialDate::parse(text).filter(|date| date.has_ignored_zone)?;
    let at = parse(text, zone).ok()?.to_datetime();
    let offset = zone.offset_from_utc_datetime(&at.naive_utc());
    let names_zone = text.split(|c: char| !c.is_alphabetic()).any(|word| offset.abbreviation() == Some(word));
    (!names_zone).then(|| {
        format!(
            "the name of the time zone in date \"{text}\" is ignored, so the timer fires at that time in {zone}; \
             set the parameter \"timezone\", such as \"Europe/Berlin\", or write an offset, such as +01:00"
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn common_date_formats_are_parsed() {
        let read = |text: &str| parse(text, Tz::UTC).map(|at| at.to_datetime().format("%Y-%m-%d %H:%M:%S").to_string());
        for text in [
            "2026-12-25T10:00:00Z",
            "2026-12-25 10:00",
            "20261225T100000",
            "2026/12/25 10:00:00",
            "12/25/2026 10:00",
            "12/25/2026 10:00 AM",
            "Dec 25 2026 10am",
            "2026-12-25 10 am",
            "December 25, 2026 10:00:00",
            "25 Dec 2026 10:00",
            "2026-12-25 12:00 +0200",
            "20261225T120000+02",
            "25 Dec 2026 03:00:00-07:00",
            "Fri, 25 Dec 2026 10:00:00 GMT",
            "Fri, 25 Dec 2026 10:00:00 EST",
            "2026-12-25 10:00 AM CET",
            "2026-12-25t10:00:00z",
        ] {
            assert_eq!(read(text).as_deref(), Ok("2026-12-25 10:00:00"), "{text}");
        }
        assert_eq!(read("12/25/2026").unwrap(), "2026-12-25 00:00:00");
        assert_eq!(read("Tue 2026-12-22").unwrap(), "2026-12-22 00:00:00");
        for text in ["", "am", "tomorrow", "2026-13-01", "25:00"] {
            assert!(read(text).is_err(), "{text}");
        }
    }

    #[test]
    fn ignored_zone_name_is_reported_unless_it_names_the_timers_zone() {
        for (text, zone, is_reported) in [
            ("2027-01-01 10:00 CET", Tz::UTC, true),
            ("Fri, 25 Dec 2026 10:00:00 EST", Tz::Europe__Berlin, true),
            ("2027-07-01 10:00 CET", Tz::Europe__Berlin, true),
            ("2027-01-01 10:00 CET", Tz::Europe__Berlin, false),
            ("2027-01-01 10:00 +0100 CET", Tz::UTC, false),
            ("2027-01-01 10:00 CET +0100", Tz::UTC, false),
            ("1 Jan 2027 10:00 GMT", Tz::Europe__Berlin, false),
            ("1 JAN 2027 10:00 AM", Tz::UTC, false),
        ] {
            assert_eq!(zone_warning(text, zone).is_some(), is_reported, "{text} in {zone}");
        }
    }
}
