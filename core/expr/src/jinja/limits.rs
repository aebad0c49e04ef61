//! Limits of one rendering on time, work and memory, in addition to those of the engine.

use std::cell::Cell;
use std::time::{Duration, Instant};

use minijinja::Error;

use crate::error::{RawEvalError, WAY_OUT, failed};

/// Maximum fuel of one rendering: instructions and 64-byte steps of output.
pub(super) const MAX_FUEL: u64 = 500_000;
/// Maximum time of one rendering, for work that MiniJinja counts as few steps.
const TIMEOUT: Duration = Duration::from_secs(5);
/// Maximum number of iterations over lists and mappings in one rendering. MiniJinja consumes no fuel for those that are
/// nested in compared values.
const MAX_ITERATIONS: u32 = 1_000_000;

/// Size of an allocation from which filling it takes longer than reading the clock.
pub(super) const LARGE_BYTES: usize = 4_096;

thread_local! {
    pub(super) static DEADLINE: Cell<Option<Instant>> = const { Cell::new(None) };
    static ITERATIONS: Cell<u32> = const { Cell::new(0) };
    static HAS_REJECTED_TEXT: Cell<bool> = const { Cell::new(false) };
}

/// Starts the limits of a rendering on this thread.
pub(crate) fn begin_rendering() {
    DEADLINE.set(Some(Instant::now() + TIMEOUT));
    ITERATIONS.set(0);
    HAS_REJECTED_TEXT.set(false);
}

/// Returns `true` if the deadline that was last set on this thread has passed.
pub(crate) fn is_past_deadline() -> bool {
    DEADLINE.get().is_some_and(|end| Instant::now() > end)
}

/// Fails if the deadline of the rendering has passed. Meant for long work that is a single step to the engine.
pub(crate) fn check_time() -> Result<(), Error> {
    budget::check_time().map_err(RawEvalError::from)?;
    if !is_past_deadline() {
        return Ok(());
    }
    Err(failed(format!("the expression takes longer than {} s: {WAY_OUT}", TIMEOUT.as_secs())))
}

/// Charges memory that a filter or conversion is about to allocate, and checks the deadline.
pub(crate) fn charge(bytes: usize) -> Result<(), Error> {
    if bytes > LARGE_BYTES {
        check_time()?;
    }
    Ok(budget::charge(bytes).map_err(RawEvalError::from)?)
}

/// Makes the rendering fail because a text is too long, from code that can't return an error.
pub(super) fn reject_text() {
    HAS_REJECTED_TEXT.set(true);
}

/// Counts an iteration over a list or mapping. If it returns `false`, the iteration must yield nothing, so that the
/// rendering ends soon.
pub(super) fn count_iteration() -> bool {
    ITERATIONS.set(ITERATIONS.get().saturating_add(1));
    !is_exhausted()
}

/// Returns `true` if the rendering exceeded the number of iterations, or left out a text. Its result is then wrong.
pub(crate) fn is_exhausted() -> bool {
    ITERATIONS.get() > MAX_ITERATIONS || HAS_REJECTED_TEXT.get()
}

/// Creates the error for a rendering that [is exhausted](is_exhausted), or past its deadline.
pub(crate) fn too_much_work() -> RawEvalError {
    if HAS_REJECTED_TEXT.get() && !is_past_deadline() {
        return super::guards::too_long();
    }
    if ITERATIONS.get() > MAX_ITERATIONS {
        return RawEvalError::limit(format_args!("rendering takes more than {MAX_ITERATIONS} iterations"));
    }
    RawEvalError::limit(format_args!("rendering takes more than {} s", TIMEOUT.as_secs()))
}

/// Creates the error for a rendering that has used up its fuel.
pub(super) fn too_many_steps() -> RawEvalError {
    RawEvalError::limit(format_args!("rendering takes more than {MAX_FUEL} steps"))
}
