//! Dates as people write them, read like `dateutil.parser.parse`: ISO 8601, or free text such as `Jul 4 2014 10:00`.

mod fields;
mod free_text;
mod iso;
mod tokens;

use chrono::{Datelike, Days, FixedOffset, NaiveDate, NaiveDateTime, NaiveTime, Weekday};

/// The parts of a date that a text names.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct PartialDate {
    pub year: Option<i32>,
    pub month: Option<u32>,
    pub day: Option<u32>,
    pub weekday: Option<Weekday>,
    pub time: Option<NaiveTime>,
    /// Offset from UTC. Names of other zones are ignored.
    pub offset: Option<FixedOffset>,
    /// The text names a zone such as `CET`, and no offset.
    pub has_ignored_zone: bool,
}

impl PartialDate {
    /// Returns `None` if the text is not a date, or is longer than 100 bytes.
    pub fn parse(text: &str) -> Option<Self> {
        let text = text.trim();
        if text.len() > 100 {
            return None;
        }
        iso::parse(text).or_else(|| free_text::parse(text))
    }

    /// Returns the local date and time. Missing parts are those of `today`, at midnight. A weekday counts only if the day
    /// is missing, and then means its next occurrence.
    pub fn local(&self, today: NaiveDate) -> Option<NaiveDateTime> {
        let (year, month) = (self.year.unwrap_or(today.year()), self.month.unwrap_or(today.month()));
        let on = |day| NaiveDate::from_ymd_opt(year, month, day);
        let date = match self.day {
            Some(day) => on(day)?,
            None => {
                // The month may be too short for today's day.
                let date = (1..=today.day()).rev().find_map(on)?;
                let days = self.weekday.map_or(0, |weekday| weekday.days_since(date.weekday()));
                date.checked_add_days(Days::new(days.into()))?
            }
        };
        Some(date.and_time(self.time.unwrap_or(NaiveTime::MIN)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the instant, with missing parts from 23 November 2026.
    fn instant(text: &str) -> Option<String> {
        let date = PartialDate::parse(text)?;
        let local = date.local(NaiveDate::from_ymd_opt(2026, 11, 23)?)?;
        let utc = date.offset.map_or(Some(local), |offset| local.checked_sub_offset(offset))?;
        Some(utc.format("%Y-%m-%dT%H:%M:%S%.f").to_string())
    }

    #[test]
    fn common_date_formats_are_parsed() {
        for (text, expected) in [
            ("2014-07-30T05:04:24.578325", "2014-07-30T05:04:24.578325"),
            ("2014-07-30T05:04+0130", "2014-07-30T03:34:00"),
            ("2014-07", "2014-07-01T00:00:00"),
            ("2014", "2014-01-01T00:00:00"),
            ("2014-W05-2", "2014-01-28T00:00:00"),
            ("Jul 4 2014 10:00", "2014-07-04T10:00:00"),
            ("4th July 2014, 3:05:07 pm", "2014-07-04T15:05:07"),
            ("Fri, 04 Jul 2014 10:00:00 +0200", "2014-07-04T08:00:00"),
            ("Fri, 04 Jul 2014 10:00:00 GMT", "2014-07-04T10:00:00"),
            ("7/4/2014 10am", "2014-07-04T10:00:00"),
            ("2014-07-04 10 PM", "2014-07-04T22:00:00"),
            ("4 July 2014 10 am EST", "2014-07-04T10:00:00"),
            ("2014/07/04", "2014-07-04T00:00:00"),
            ("2014/07/04T10:00Z", "2014-07-04T10:00:00"),
            ("4 Jul 2014 100000", "2014-07-04T10:00:00"),
            ("10:00", "2026-11-23T10:00:00"),
            ("26-Dec-2026 09:32:45", "2026-12-26T09:32:45"),
            ("20261226093245", "2026-12-26T09:32:45"),
            ("26.12.2026 09:32:45,5", "2026-12-26T09:32:45.500"),
            ("Dec 26,2026", "2026-12-26T00:00:00"),
            ("Sat Dec 26 09:32:45 UTC 2026", "2026-12-26T09:32:45"),
            ("2026-12-26 09:32:45 +0100 CET", "2026-12-26T08:32:45"),
            ("Friday 9h30", "2026-11-27T09:30:00"),
        ] {
            assert_eq!(instant(text).as_deref(), Some(expected), "{text}");
        }
        for text in [
            "",
            "garbage",
            "2014-13-01",
            "10:99",
            "a b c",
            "12345678901",
            "é",
            "T",
            "1798277565",
            "1 2 3 4",
            "10:00 +99",
            "13:00 pm",
            "+",
            "1:",
            "UTC",
            "Z",
            "GMT 10:00",
        ] {
            assert_eq!(instant(text), None, "{text}");
        }
    }
}
