//! The random numbers of one case.

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

/// Random numbers that depend only on the seed and the number of the case.
pub struct Random(StdRng);

impl Random {
    pub fn new(seed: u64, case: u64) -> Self {
        // Neighbouring seeds must not share cases.
        let mut seeds = [0; 32];
        seeds[..8].copy_from_slice(&seed.to_le_bytes());
        seeds[8..16].copy_from_slice(&case.to_le_bytes());
        Self(StdRng::from_seed(seeds))
    }

    /// Returns a number from 0 to `end - 1`.
    pub fn below(&mut self, end: usize) -> usize {
        self.0.random_range(0..end.max(1))
    }

    /// Returns a number from `low` to `high`, both included.
    pub fn between(&mut self, low: i64, high: i64) -> i64 {
        self.0.random_range(low..=high.max(low))
    }

    /// Returns `true` in `percent` of 100 cases.
    pub fn chance(&mut self, percent: u32) -> bool {
        self.0.random_range(0..100) < percent
    }

    /// Returns one of the choices.
    pub fn pick<'a, T: ?Sized>(&mut self, choices: &[&'a T]) -> &'a T {
        choices[self.below(choices.len())]
    }

    /// Returns a text of `low` to `high` parts, each created by `part`.
    pub fn repeat(
        &mut self,
        low: i64,
        high: i64,
        separator: &str,
        mut part: impl FnMut(&mut Self) -> String,
    ) -> String {
        let count = self.between(low, high);
        (0..count).map(|_| part(self)).collect::<Vec<_>>().join(separator)
    }
}
