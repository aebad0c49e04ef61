//! A cron field, compiled to the set of values that match.

use super::error::CronError;

/// A unit that a field counts, with its range and the names of its values.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct CronField {
    pub name: &'static str,
    pub min: u32,
    pub max: u32,
    pub names: &'static [&'static str],
}

const MONTHS: &[&str] = &["jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec"];
const WEEKDAYS: &[&str] = &["mon", "tue", "wed", "thu", "fri", "sat", "sun"];
pub(super) const POSITIONS: [&str; 6] = ["1st", "2nd", "3rd", "4th", "5th", "last"];

/// In the order that determines the defaults of omitted fields.
pub(super) const KINDS: [CronField; 8] = [
    CronField { name: "year", min: 1970, max: 9999, names: &[] },
    CronField { name: "month", min: 1, max: 12, names: MONTHS },
    CronField { name: "day", min: 1, max: 31, names: &[] },
    CronField { name: "week", min: 1, max: 53, names: &[] },
    CronField { name: "day_of_week", min: 0, max: 6, names: WEEKDAYS },
    CronField { name: "hour", min: 0, max: 23, names: &[] },
    CronField { name: "minute", min: 0, max: 59, names: &[] },
    CronField { name: "second", min: 0, max: 59, names: &[] },
];

/// A weekday of the month, such as `2nd tue`. `nth` counts from 0; 5 means the last.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct NthWeekday {
    pub nth: u32,
    /// 0 is Monday.
    pub weekday: u32,
}

/// The values `first`, `first + step`, … up to `last`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct StepRange {
    first: u32,
    last: u32,
    step: u32,
}

impl StepRange {
    /// Returns the smallest value that is not less than `from`.
    fn next(&self, from: u32) -> Option<u32> {
        let from = from.max(self.first);
        let value = self.first + (from - self.first).div_ceil(self.step) * self.step;
        (value <= self.last).then_some(value)
    }
}

/// A compiled field. The default matches nothing.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Field {
    spans: Vec<StepRange>,
    /// Positions and the last day occur only in the field for days.
    pub positions: Vec<NthWeekday>,
    pub last_day: bool,
    /// Set if one of the expressions is `*` or `*/n`.
    pub has_star: bool,
}

impl Field {
    pub(super) fn any(kind: CronField) -> Self {
        Self::new(StepRange { first: kind.min, last: kind.max, step: 1 }, true)
    }

    pub(super) fn least(kind: CronField) -> Self {
        Self::new(StepRange { first: kind.min, last: kind.min, step: 1 }, false)
    }

    fn new(span: StepRange, has_star: bool) -> Self {
        Self { spans: vec![span], positions: Vec::new(), last_day: false, has_star }
    }

    /// Returns the smallest matching value that is not less than `from`, ignoring `positions` and `last_day`.
    pub(super) fn next(&self, from: u32) -> Option<u32> {
        self.spans.iter().filter_map(|span| span.next(from)).min()
    }

    pub(super) fn contains(&self, value: u32) -> bool {
        self.spans.iter().any(|span| span.next(value) == Some(value))
    }

    /// Compiles the comma-separated expressions of a field.
    pub(super) fn parse(kind: CronField, text: &str) -> Result<Self, CronError> {
        let mut field = Self::default();
        for expression in text.split(',') {
            field.add(kind, expression.trim())?;
        }
        Ok(field)
    }

    fn add(&mut self, kind: CronField, expression: &str) -> Result<(), CronError> {
        let lower = expression.to_ascii_lowercase();
        if let Some(rest) = lower.strip_prefix('*') {
            let step = if rest.is_empty() { Some(1) } else { rest.strip_prefix('/').and_then(number) };
            let step = step.ok_or_else(|| unrecognized(kind, expression))?;
            check_step(expression, step, kind.max - kind.min)?;
            self.has_star = true;
            self.spans.push(StepRange { first: kind.min, last: kind.max, step });
        } else if lower.starts_with(|c: char| c.is_ascii_digit()) && !(kind.name == "day" && lower.contains(' ')) {
            self.spans.push(range(kind, expression, &lower)?);
        } else if kind.name == "day" {
            self.add_day(kind, expression, &lower)?;
        } else {
            self.spans.push(named(kind, expression, &lower)?);
        }
        Ok(())
    }

    /// Adds `last` or `<nth> <weekday>`.
    fn add_day(&mut self, kind: CronField, expression: &str, lower: &str) -> Result<(), CronError> {
        if lower == "last" {
            self.last_day = true;
            return Ok(());
        }
        let mut words = lower.split_whitespace();
        let (Some(position), Some(weekday), None) = (words.next(), words.next(), words.next()) else {
            return Err(unrecognized(kind, expression));
        };
        let nth = index_of(position, &POSITIONS).ok_or_else(|| unrecognized(kind, expression))?;
        let weekday = index_of(weekday, WEEKDAYS).ok_or_else(|| CronError::UnknownWeekday(weekday.to_owned()))?;
        self.positions.push(NthWeekday { nth, weekday });
        Ok(())
    }
}

/// Parses `a`, `a-b`, `a-b/n` or `a/n`.
fn range(kind: CronField, expression: &str, text: &str) -> Result<StepRange, CronError> {
    let read = |text: &str| number(text).ok_or_else(|| unrecognized(kind, expression));
    let (values, step) = text.split_once('/').map_or((text, None), |(values, step)| (values, Some(step)));
    let step = step.map(read).transpose()?;
    let (first, last) = values.split_once('-').map_or((values, None), |(first, last)| (first, Some(last)));
    let last = last.map(read).transpose()?;
    let first = read(first)?;
    let last = last.or_else(|| step.is_none().then_some(first));
    if last.is_some_and(|last| first > last) {
        return Err(CronError::ReversedRange);
    }
    if first < kind.min {
        return Err(CronError::BelowMinimum { expression: expression.to_owned(), value: first, min: kind.min });
    }
    let (end, highest) = last.map_or(("first", first), |last| ("last", last));
    if highest > kind.max {
        let (expression, is_weekday) = (expression.to_owned(), kind.names == WEEKDAYS);
        return Err(CronError::AboveMaximum { expression, end, value: highest, max: kind.max, is_weekday });
    }
    let last = last.unwrap_or(kind.max);
    if let Some(step) = step {
        check_step(expression, step, last - first)?;
    }
    Ok(StepRange { first, last, step: step.unwrap_or(1) })
}

/// Parses the names `x` or `x-y`. As in StackStorm, a step after them is accepted but has no effect.
fn named(kind: CronField, expression: &str, text: &str) -> Result<StepRange, CronError> {
    let names = match text.split_once('/') {
        Some((names, step)) if number(step).is_some() => names,
        Some(_) => return Err(unrecognized(kind, expression)),
        None => text,
    };
    let (first, last) = names.split_once('-').unwrap_or((names, names));
    let value = |name: &str| {
        index_of(name, kind.names).ok_or_else(|| match kind.names {
            [] => unrecognized(kind, expression),
            names => CronError::UnknownName { field: kind.name, expression: expression.to_owned(), names },
        })
    };
    let (first, last) = (value(first)? + kind.min, value(last)? + kind.min);
    if first > last {
        return Err(CronError::ReversedRange);
    }
    Ok(StepRange { first, last, step: 1 })
}

fn check_step(expression: &str, step: u32, span: u32) -> Result<(), CronError> {
    if step == 0 {
        return Err(CronError::ZeroStep);
    }
    if step > 1 && step > span {
        return Err(CronError::StepTooLarge { expression: expression.to_owned(), step, span });
    }
    Ok(())
}

fn unrecognized(kind: CronField, expression: &str) -> CronError {
    CronError::Unrecognized { field: kind.name, expression: expression.to_owned() }
}

fn number(text: &str) -> Option<u32> {
    (!text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())).then(|| text.parse().ok()).flatten()
}

fn index_of(name: &str, names: &[&str]) -> Option<u32> {
    (0..).zip(names).find(|(_, known)| **known == name).map(|(index, _)| index)
}
