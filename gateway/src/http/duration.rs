//! Durations in the bodies of requests.

use std::time::Duration;

use model::time::MAX_DURATION;

use super::{ApiError, Result};

/// Returns a field's number of seconds; 400 if that is too long.
pub fn checked_seconds(field: &str, seconds: Option<u64>) -> Result<Option<u64>> {
    checked(field, seconds, Duration::from_secs, "seconds")
}

/// Like [`checked_seconds`], but for milliseconds.
pub fn checked_millis(field: &str, millis: Option<u64>) -> Result<Option<u64>> {
    checked(field, millis, Duration::from_millis, "milliseconds")
}

fn checked(field: &str, number: Option<u64>, duration_of: fn(u64) -> Duration, unit: &str) -> Result<Option<u64>> {
    if number.is_some_and(|number| duration_of(number) > MAX_DURATION) {
        let max = MAX_DURATION.div_duration_f64(duration_of(1)).round();
        return Err(ApiError::bad_request(format!("\"{field}\" can be at most {max} {unit}.")).field(field));
    }
    Ok(number)
}
