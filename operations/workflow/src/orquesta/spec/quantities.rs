//! Durations, and numbers of items. The inspection reads constants, and the conductor the values of expressions. Errors
//! describe the expected value.

use std::ops::Range;
use std::time::Duration;

use model::{ConfigDuration, Timestamp};
use serde_json::Value;

pub type Expected = &'static str;

const MAX_TIMEOUT: Duration = Duration::from_secs(3_650 * 86_400);

fn with_unit(value: &Value) -> Option<Duration> {
    Some(value.as_str()?.parse::<ConfigDuration>().ok()?.0)
}

pub fn timeout(value: &Value) -> Result<Duration, Expected> {
    let timeout = value.as_u64().map(Duration::from_secs).or_else(|| with_unit(value));
    let timeout = timeout.filter(|timeout| !timeout.is_zero() && *timeout <= MAX_TIMEOUT);
    timeout.ok_or("a number of seconds or a duration such as 90s, 15m or 2h, above zero and up to 3650d")
}

/// Returns a delay in seconds, rounded up.
pub fn delay(value: &Value) -> Option<i64> {
    value.as_i64().or_else(|| with_unit(value)?.as_millis().div_ceil(1_000).try_into().ok())
}

/// Like [`delay`], but also reads what servers send in `Retry-After`: a number as text, a fraction, or an HTTP date.
pub fn retry_after(value: &Value, now: Timestamp) -> Option<i64> {
    let number = || value.as_f64().or_else(|| value.as_str()?.trim().parse().ok()).filter(|number| number.is_finite());
    let until = || chrono::DateTime::parse_from_rfc2822(value.as_str()?).ok();
    let seconds = number().map(|seconds| seconds.ceil() as i64).or_else(|| delay(value));
    Some(seconds.or_else(|| Some(until()?.timestamp() - now.to_datetime().timestamp()))?.max(0))
}

/// A number of items, or a share of all of them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ItemCount {
    Number(usize),
    Percent(usize),
}

impl ItemCount {
    pub fn read(value: &Value) -> Result<Self, Expected> {
        let percent = || value.as_str()?.strip_suffix('%')?.parse::<usize>().ok().filter(|percent| *percent <= 100);
        // A parameter that may hold a percentage is a string.
        let number = value.as_u64().or_else(|| value.as_str()?.parse().ok());
        let number = number.and_then(|number| number.try_into().ok()).map(Self::Number);
        number.or_else(|| percent().map(Self::Percent)).ok_or("a whole number, or a percentage from 0% to 100%")
    }

    /// Returns the number for a list of `total` items, rounded down.
    pub const fn of(self, total: usize) -> usize {
        match self {
            Self::Number(number) => number,
            Self::Percent(percent) => total.saturating_mul(percent) / 100,
        }
    }
}

/// Sizes of consecutive batches. Each has at least one item.
#[derive(Debug, Clone)]
pub struct Batches {
    first: Vec<ItemCount>,
    repeated: ItemCount,
}

impl Batches {
    pub fn read(value: &Value) -> Result<Self, Expected> {
        const EXPECTED: Expected = "a number above zero, a percentage from 1% to 100%, or a list of them";
        let size = |size: &Value| ItemCount::read(size).ok().filter(|size| size.of(100) > 0).ok_or(EXPECTED);
        let sizes = value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice);
        let mut first = sizes.iter().map(size).collect::<Result<Vec<_>, _>>()?;
        Ok(Self { repeated: first.pop().ok_or(EXPECTED)?, first })
    }

    /// Returns the batch that contains an item of a list of `total` items.
    pub fn containing(&self, item: usize, total: usize) -> Range<usize> {
        let size_of = |count: &ItemCount| count.of(total).clamp(1, total.max(1));
        let mut start = 0;
        for size in self.first.iter().map(size_of) {
            if item < start + size {
                return start..total.min(start + size);
            }
            start += size;
        }
        let size = size_of(&self.repeated);
        let start = item - (item - start) % size;
        start..total.min(start + size)
    }
}
