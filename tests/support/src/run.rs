//! Settings of a test run, from environment variables.

use std::env;

/// Chooses a size or a number of repetitions: `full` with `SQUALL_TEST_FULL=1`, which `make test-all` sets, and `quick`
/// otherwise. The quick value must still cross every limit that the test is about.
pub fn quick_or_full<T>(quick: T, full: T) -> T {
    if env::var_os("SQUALL_TEST_FULL").is_some_and(|value| value == "1") { full } else { quick }
}

/// Returns the seed of this run's random choices, `SQUALL_TEST_SEED` or a new one, and prints it so that a failure can
/// be replayed.
pub fn seed() -> u64 {
    let seed = env::var("SQUALL_TEST_SEED").ok().and_then(|text| text.parse().ok()).unwrap_or_else(rand::random);
    println!("SQUALL_TEST_SEED={seed}");
    seed
}
