//! Durations in the bodies of requests.

use std::time::Duration;

use model::Object;
use model::time::MAX_DURATION;

use super::{ApiError, Result, TakeField};

/// Removes a field with a number of seconds; 400 if that is too long.
pub fn take_seconds(body: &mut Object, field: &str) -> Result<Option<u64>> {
    take(body, field, Duration::from_secs(1), "seconds")
}

/// Like [`take_seconds`], but for milliseconds.
pub fn take_millis(body: &mut Object, field: &str) -> Result<Option<u64>> {
    take(body, field, Duration::from_millis(1), "milliseconds")
}

fn take(body: &mut Object, field: &str, unit: Duration, unit_name: &str) -> Result<Option<u64>> {
    let max = MAX_DURATION.div_duration_f64(unit).round();
    if body.get(field).and_then(|number| number.as_f64()).is_some_and(|number| number > max) {
        return Err(ApiError::bad_request(format!("\"{field}\" can be at most {max} {unit_name}.")).field(field));
    }
    Ok(body.take(field))
}
