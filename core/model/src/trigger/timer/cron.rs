//! Cron timers: local times that match, and the instants at which these occur.

use chrono::{DateTime, Datelike, NaiveDate, NaiveDateTime, Timelike, Utc};
use chrono_tz::Tz;
use serde_json::Value;

use super::error::CronError;
use super::field::{Field, KINDS};
use super::zone::{self, first_change, is_second_pass, offset};
use crate::resource::Object;
use crate::time::Timestamp;

/// Maximum number of years to search. The calendar repeats after 400 years, so a pattern that matches no day in them
/// never matches.
const CYCLE_YEARS: u32 = 401;
/// Last year that a cron field accepts.
const LAST_YEAR: u32 = 9999;

/// A compiled cron timer.
///
/// Local times that are skipped because clocks are set forward fire once, at the instant given by the previous offset:
/// a skipped 02:30 fires at 03:30 summer time. Of local times that occur twice because clocks are set back, those with a
/// fixed hour (`hour: 1`) fire only the first time. Patterns with `*` hours fire both times, so that "every ten minutes"
/// has no gap.
#[derive(Debug, Clone, PartialEq)]
pub struct Cron {
    pub(super) year: Field,
    pub(super) month: Field,
    pub(super) day: Field,
    pub(super) week: Field,
    pub(super) weekday: Field,
    pub(super) hour: Field,
    pub(super) minute: Field,
    pub(super) second: Field,
    zone: Tz,
    skipped_times: SkippedTimes,
    /// Fixed hours fire both times, too.
    pub(super) repeats_fixed_hours: bool,
    /// A day matches by its day of the month or by its weekday, instead of by both.
    pub(super) matches_either_day: bool,
}

/// Treatment of the local times that are skipped when clocks are set forward.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum SkippedTimes {
    Shifted,
    AtChange,
    Dropped,
}

impl Cron {
    /// Follows the cron daemon when clocks change. A job with `*` in its hour or minute goes by the new time. Any other runs
    /// once, and a skipped one as soon as the clocks have changed, so that no later job overtakes it.
    pub(super) const fn follow_daemon(&mut self) {
        self.repeats_fixed_hours = self.hour.has_star || self.minute.has_star;
        self.skipped_times = if self.repeats_fixed_hours { SkippedTimes::Dropped } else { SkippedTimes::AtChange };
    }

    /// Returns the instant for a time that was skipped at `change`, and would have come `at`.
    const fn make_up(&self, at: i64, change: i64) -> Option<i64> {
        match self.skipped_times {
            SkippedTimes::Shifted => Some(at),
            SkippedTimes::AtChange => Some(change),
            SkippedTimes::Dropped => None,
        }
    }

    /// Parses the cron fields of `parameters`; null counts as omitted.
    ///
    /// Omitted fields before the last given field match everything; those after it match only their minimum, except
    /// week and day of week, which match everything. Without any field, the timer fires every second.
    pub(super) fn parse(parameters: &Object, zone: Tz) -> Result<Self, CronError> {
        let given: Vec<Option<String>> = KINDS.iter().map(|kind| text_of(parameters.get(kind.name))).collect();
        let last_given = given.iter().rposition(Option::is_some);
        let mut fields = KINDS.map(Field::any);
        for (index, (kind, given)) in KINDS.into_iter().zip(given).enumerate() {
            match given {
                Some(text) => fields[index] = Field::parse(kind, &text)?,
                None if last_given.is_some_and(|last| index > last) && !matches!(kind.name, "week" | "day_of_week") => {
                    fields[index] = Field::least(kind);
                }
                None => {}
            }
        }
        let [year, month, day, week, weekday, hour, minute, second] = fields;
        Ok(Self {
            year,
            month,
            day,
            week,
            weekday,
            hour,
            minute,
            second,
            zone,
            skipped_times: SkippedTimes::Shifted,
            repeats_fixed_hours: false,
            matches_either_day: false,
        })
    }

    pub(super) fn next_after(&self, after: Timestamp) -> Option<Timestamp> {
        let mut from = after.as_micros().div_euclid(1_000_000) + 1;
        // Instant of a skipped local time, which may be later than the next regular one.
        let mut skipped = self.skipped_before(from);
        // Start and result of the last search. It needn't be repeated for a time between the two.
        let mut search: Option<(NaiveDateTime, NaiveDateTime)> = None;
        loop {
            let before = offset(self.zone, from);
            let start = local_at(from + before)?;
            if search.is_none_or(|(searched, found)| start < searched || found < start) {
                search = self.next_local(start).map(|found| (start, found));
            }
            let Some((_, local)) = search else { return skipped.map(instant) };
            let at = local.and_utc().timestamp() - before;
            if let Some(change) = first_change(self.zone, from, at) {
                if change.after > change.before && at < change.at + change.after - change.before {
                    skipped = skipped.into_iter().chain(self.make_up(at, change.at)).min();
                }
                if skipped.is_some_and(|skipped| skipped < change.at) {
                    return skipped.map(instant);
                }
                from = change.at;
                continue;
            }
            if skipped.is_some_and(|skipped| skipped <= at) {
                return skipped.map(instant);
            }
            if self.skips_repeated_times() && is_second_pass(self.zone, at) {
                from = at + 1;
                continue;
            }
            return Some(instant(at));
        }
    }

    pub(super) fn never_fires(&self) -> bool {
        local_at(0).and_then(|epoch| self.next_local(epoch)).is_none()
    }

    /// Returns `true` if local times that occur twice fire only the first time.
    pub(super) const fn skips_repeated_times(&self) -> bool {
        !self.hour.has_star && !self.repeats_fixed_hours
    }

    /// If clocks were set forward shortly before `from`: returns the instant of the first matching skipped time that is
    /// not before `from`.
    fn skipped_before(&self, from: i64) -> Option<i64> {
        let change = first_change(self.zone, from - zone::MAX_OFFSET_CHANGE_SECONDS, from)?;
        let end = change.at + change.after - change.before;
        if change.after <= change.before || from >= end {
            return None;
        }
        let local = self.next_local(local_at(from + change.before)?)?;
        let at = local.and_utc().timestamp() - change.before;
        self.make_up(at, change.at).filter(|due| at < end && *due >= from)
    }

    /// Returns the first matching local time that is not before `from`.
    fn next_local(&self, from: NaiveDateTime) -> Option<NaiveDateTime> {
        let day = from.date();
        if self.matches_day(day)
            && let Some((hour, minute, second)) = self.next_time(from.hour(), from.minute(), from.second())
        {
            return day.and_hms_opt(hour, minute, second);
        }
        let (hour, minute, second) = self.next_time(0, 0, 0)?;
        self.next_day(day.succ_opt()?)?.and_hms_opt(hour, minute, second)
    }

    /// Returns the first matching time of day that is not before the given one.
    fn next_time(&self, hour: u32, minute: u32, second: u32) -> Option<(u32, u32, u32)> {
        let (least_minute, least_second) = (self.minute.next(0)?, self.second.next(0)?);
        if self.hour.contains(hour) {
            if self.minute.contains(minute)
                && let Some(second) = self.second.next(second)
            {
                return Some((hour, minute, second));
            }
            if let Some(minute) = self.minute.next(minute + 1) {
                return Some((hour, minute, least_second));
            }
        }
        Some((self.hour.next(hour + 1)?, least_minute, least_second))
    }

    /// Returns the first matching day that is not before `from`.
    fn next_day(&self, from: NaiveDate) -> Option<NaiveDate> {
        let first_year = u32::try_from(from.year()).ok()?;
        let mut year = self.year.next(first_year)?;
        // Calendars of the years without a match. There are few different ones, so a search that is in vain ends soon.
        let mut searched = Vec::new();
        for _ in 0..CYCLE_YEARS {
            let new_year = NaiveDate::from_ymd_opt(i32::try_from(year).ok()?, 1, 1)?;
            let calendar = (new_year.weekday(), new_year.iso_week().week(), new_year.leap_year());
            if searched.contains(&calendar) {
                year = self.year.next(year + 1).filter(|year| *year <= LAST_YEAR)?;
                continue;
            }
            if year > first_year {
                searched.push(calendar);
            }
            let mut month = if year == first_year { from.month() } else { 1 };
            while let Some(matching) = self.month.next(month).filter(|month| *month <= 12) {
                let first = NaiveDate::from_ymd_opt(i32::try_from(year).ok()?, matching, 1)?;
                let first = first.max(from);
                let days = first.iter_days().take_while(|day| day.month() == matching);
                if let Some(day) = days.into_iter().find(|day| self.matches_day(*day)) {
                    return Some(day);
                }
                month = matching + 1;
            }
            year = self.year.next(year + 1).filter(|year| *year <= LAST_YEAR)?;
        }
        None
    }

    fn matches_day(&self, day: NaiveDate) -> bool {
        let is_weekday = self.weekday.contains(day.weekday().num_days_from_monday());
        let is_day = self.matches_day_of_month(day);
        u32::try_from(day.year()).is_ok_and(|year| self.year.contains(year))
            && self.month.contains(day.month())
            && if self.matches_either_day { is_weekday || is_day } else { is_weekday && is_day }
            && self.week.contains(day.iso_week().week())
    }

    fn matches_day_of_month(&self, day: NaiveDate) -> bool {
        if self.day.contains(day.day()) {
            return true;
        }
        if !self.day.last_day && self.day.positions.is_empty() {
            return false;
        }
        let last = u32::from(day.num_days_in_month());
        let weekday = day.weekday().num_days_from_monday();
        (self.day.last_day && day.day() == last)
            || self.day.positions.iter().any(|position| {
                let right = match position.nth {
                    5 => day.day() + 7 > last,
                    nth => (day.day() - 1) / 7 == nth,
                };
                position.weekday == weekday && right
            })
    }
}

fn local_at(seconds: i64) -> Option<NaiveDateTime> {
    DateTime::<Utc>::from_timestamp(seconds, 0).map(|at| at.naive_utc())
}

const fn instant(seconds: i64) -> Timestamp {
    Timestamp::from_micros(seconds * 1_000_000)
}

fn text_of(value: Option<&Value>) -> Option<String> {
    match value? {
        Value::Null => None,
        Value::String(text) => Some(text.clone()),
        other => Some(other.to_string()),
    }
}

#[cfg(test)]
impl Cron {
    pub(super) fn matches(&self, local: NaiveDateTime) -> bool {
        self.matches_day(local.date())
            && self.hour.contains(local.hour())
            && self.minute.contains(local.minute())
            && self.second.contains(local.second())
    }
}
