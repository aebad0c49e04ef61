//! Targets for figures. A run that misses one fails, but its figures are valid, unlike those of a run that broke.

use std::error::Error;
use std::fmt::{self, Display, Formatter};

/// The exit status after a missed target, which `scripts/bench.py` knows too.
pub const MISSED_STATUS: u8 = 3;

#[derive(Debug)]
pub struct Missed(String);

impl Display for Missed {
    fn fmt(&self, formatter: &mut Formatter<'_>) -> fmt::Result {
        write!(formatter, "missed a target: {}", self.0)
    }
}

impl Error for Missed {}

/// Call it only after the measurement has checked its work, and printed all of its figures.
pub fn require(is_met: bool, message: String) -> Result<(), Missed> {
    if is_met { Ok(()) } else { Err(Missed(message)) }
}
