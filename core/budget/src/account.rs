//! The budget of one unit of work, and how code that runs for it finds it.

use std::cell::Cell;
use std::future::poll_fn;
use std::time::Duration;

use crate::cpu_clock::Reading;
use crate::limits::{LimitExceeded, give_back, limits, overdraw, try_draw};
use crate::overdraft::{OVERDRAFT_DELAY, Overdraft};
use crate::workers::offer_worker;

/// Budgets draw on the node's memory in steps of this size, so ordinary work never touches the shared counter.
const DRAW_STEP_BYTES: usize = 256 << 10;
/// Size up to which [`charge`] succeeds even if the node's memory is used up: work that has been admitted and stays
/// this small never fails because of other work.
const GUARANTEED_BYTES: usize = 8 << 20;

#[derive(Debug, Clone, Copy, Default)]
struct Account {
    used: usize,
    /// Memory that the node keeps for this work even while it has used less.
    set_aside: usize,
    /// The part of `used` or `set_aside` that the node's counter includes.
    drawn: usize,
    /// CPU time that it used before it was entered last.
    spent: Duration,
    /// The latest limit that it reached.
    exceeded: Option<LimitExceeded>,
    /// Set once it has waited for the node's memory as long as it may, and its turn has come.
    overdraft: Option<Overdraft>,
}

thread_local! {
    /// The account of the work that this thread is doing, and when it began or resumed.
    static CURRENT: Cell<Option<(Account, Reading)>> = const { Cell::new(None) };
}

/// Calls `change` with the current account and the time at which it was entered. Returns `None` outside of budgets.
fn with_current<T>(change: impl FnOnce(&mut Account, Reading) -> T) -> Option<T> {
    let (mut account, entered) = CURRENT.get()?;
    let outcome = change(&mut account, entered);
    CURRENT.set(Some((account, entered)));
    Some(outcome)
}

/// Memory and time of one unit of work. Dropping it returns its memory to the node.
#[derive(Debug, Default)]
pub struct Budget(Account);

impl Budget {
    /// Runs a future as a unit of work.
    pub fn unit<F: Future>(work: F) -> impl Future<Output = F::Output> {
        let (mut budget, mut work) = (Self::default(), Box::pin(work));
        poll_fn(move |context| budget.enter(|| work.as_mut().poll(context)))
    }

    /// Runs `work` on the current budget, or as a unit of work if there is none.
    pub fn within<T>(work: impl FnOnce() -> T) -> T {
        if CURRENT.get().is_some() { work() } else { Self::default().enter(work) }
    }

    /// Like [`Self::within`], but refunds what `work` charged: it has freed that memory when it returns.
    pub fn transient<T>(work: impl FnOnce() -> T) -> T {
        Self::within(|| {
            let before = Self::mark();
            let outcome = work();
            before.refund();
            outcome
        })
    }

    /// Like [`Self::within`], but also returns the latest limit that `work` reached, even if it handled the error.
    pub fn observe<T>(work: impl FnOnce() -> T) -> (T, Option<LimitExceeded>) {
        Self::within(|| {
            with_current(|account, _| account.exceeded = None);
            let outcome = work();
            (outcome, with_current(|account, _| account.exceeded).flatten())
        })
    }

    /// Notes the memory that the current budget holds.
    pub fn mark() -> Mark {
        Mark(CURRENT.get().map_or(0, |(account, _)| account.used))
    }

    /// Returns the number of bytes that the current budget has left.
    pub fn remaining() -> usize {
        limits().work_memory.saturating_sub(Self::mark().0)
    }

    /// Returns a budget that may exceed the node's memory, if its work has `waited` long enough and gets a turn.
    pub fn with_overdraft(waited: Duration) -> Option<Self> {
        let overdraft = (waited >= OVERDRAFT_DELAY).then(Overdraft::try_acquire)??;
        Some(Self(Account { overdraft: Some(overdraft), ..Account::default() }))
    }

    /// Runs `work` on this budget, also inside another one.
    pub fn enter<T>(&mut self, work: impl FnOnce() -> T) -> T {
        let outer = CURRENT.replace(Some((self.0, Reading::now())));
        let _entered = Entered { budget: self, outer };
        work()
    }

    /// Like [`Self::enter`], but for a future.
    pub fn run<F: Future>(&mut self, work: F) -> impl Future<Output = F::Output> {
        let mut work = Box::pin(work);
        poll_fn(move |context| self.enter(|| work.as_mut().poll(context)))
    }

    /// Returns the latest limit that the work reached.
    pub const fn exceeded(&self) -> Option<LimitExceeded> {
        self.0.exceeded
    }
}

impl Drop for Budget {
    fn drop(&mut self) {
        give_back(self.0.drawn);
        if let Some(overdraft) = self.0.overdraft {
            overdraft.release();
        }
    }
}

/// Restores the outer budget, even after a panic.
struct Entered<'b> {
    budget: &'b mut Budget,
    outer: Option<(Account, Reading)>,
}

impl Drop for Entered<'_> {
    fn drop(&mut self) {
        let Some((account, entered)) = CURRENT.get() else { return };
        let spent = Reading::now().cpu_time_since(entered);
        self.budget.0 = Account { spent: account.spent + spent, ..account };
        // The outer budget doesn't pay for this time.
        CURRENT.set(self.outer.map(|(outer, since)| (outer, Reading { cpu_time: since.cpu_time + spent, ..since })));
    }
}

/// The memory that a budget held at some moment.
#[derive(Debug, Clone, Copy)]
pub struct Mark(usize);

impl Mark {
    /// Returns the number of bytes that were charged since the mark.
    pub fn charged(self) -> usize {
        Budget::mark().0.saturating_sub(self.0)
    }

    /// Refunds what was charged since the mark.
    pub fn refund(self) {
        with_current(|account, _| {
            account.used = account.used.min(self.0);
            let drawn = in_steps(account.used.max(account.set_aside));
            give_back(account.drawn - drawn);
            account.drawn = drawn;
        });
    }
}

const fn in_steps(bytes: usize) -> usize {
    bytes - bytes % DRAW_STEP_BYTES
}

/// Charges memory that is about to be allocated. After an error nothing is charged, and the caller must not allocate.
/// Outside of budgets, only this one allocation is checked.
pub fn charge(bytes: usize) -> Result<(), LimitExceeded> {
    charge_beyond(GUARANTEED_BYTES, bytes)
}

/// Like [`charge`], but only `guaranteed` bytes are independent of other work.
pub(crate) fn charge_beyond(guaranteed: usize, bytes: usize) -> Result<(), LimitExceeded> {
    let charged =
        with_current(|account, _| account.add(guaranteed, bytes).inspect_err(|limit| account.exceeded = Some(*limit)));
    charged.unwrap_or(if bytes > limits().work_memory { Err(LimitExceeded::Memory) } else { Ok(()) })
}

/// Keeps `bytes` of the node's memory for the current budget until it ends. Later charges use them first.
pub(crate) fn set_aside(bytes: usize) -> Result<(), LimitExceeded> {
    with_current(|account, _| account.keep(0, bytes)).unwrap_or(Ok(()))
}

/// Takes the node's memory for stored data that the current work is about to parse. The data was accepted before, so it
/// leaves the work's own limit whole, and all of it together counts at most half of that limit.
pub fn charge_stored(bytes: usize) -> Result<(), LimitExceeded> {
    let outcome = with_current(|account, _| {
        account.keep(GUARANTEED_BYTES, account.set_aside.saturating_add(bytes).min(limits().work_memory / 2))
    });
    outcome.unwrap_or(Ok(()))
}

/// Returns the number of bytes that the current budget has drawn on the node's memory.
pub(crate) fn drawn() -> usize {
    CURRENT.get().map_or(0, |(account, _)| account.drawn)
}

impl Account {
    fn keep(&mut self, guaranteed: usize, bytes: usize) -> Result<(), LimitExceeded> {
        let used = self.used;
        self.add(guaranteed, bytes.saturating_sub(used))?;
        (self.used, self.set_aside) = (used, self.set_aside.max(bytes));
        Ok(())
    }

    fn add(&mut self, guaranteed: usize, bytes: usize) -> Result<(), LimitExceeded> {
        let used = self.used.saturating_add(bytes);
        if used > limits().work_memory {
            return Err(LimitExceeded::Memory);
        }
        let more = in_steps(used).saturating_sub(self.drawn);
        if more > 0 && !try_draw(self.drawn, more) {
            if used > guaranteed && self.overdraft.is_none() {
                return Err(LimitExceeded::Node);
            }
            overdraw(more);
        }
        (self.used, self.drawn) = (used, self.drawn + more);
        Ok(())
    }
}

/// Lets the current budget exceed the node's memory from now on. Returns `false` while it is another budget's turn.
pub(crate) fn try_begin_overdraft() -> bool {
    let has_begun = with_current(|account, _| {
        account.overdraft = account.overdraft.or_else(Overdraft::try_acquire);
        account.overdraft.is_some()
    });
    has_begun.unwrap_or(true)
}

pub(crate) fn has_budget() -> bool {
    CURRENT.get().is_some()
}

/// Fails if the current budget has no time left. Long computations call this often, which also keeps them from stalling
/// other tasks.
pub fn check_time() -> Result<(), LimitExceeded> {
    let checked = with_current(|account, entered| {
        let now = Reading::now();
        offer_worker(entered.at, now.at);
        if account.spent + now.cpu_time_since(entered) <= limits().work_time {
            return Ok(());
        }
        account.exceeded = Some(LimitExceeded::Time);
        Err(LimitExceeded::Time)
    });
    checked.unwrap_or(Ok(()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_computing_uses_time() {
        let left = Duration::from_millis(200);
        Budget(Account { spent: limits().work_time - left, ..Account::default() }).enter(|| {
            std::thread::sleep(left * 2);
            assert_eq!(check_time(), Ok(()));
            assert!((0..u32::MAX).any(|_| check_time() == Err(LimitExceeded::Time)));
        });
    }

    #[test]
    fn budget_without_time_left_fails_checks() {
        let mut budget = Budget(Account { spent: limits().work_time * 2, ..Account::default() });
        assert_eq!(budget.enter(check_time), Err(LimitExceeded::Time));
        assert_eq!(budget.enter(|| Budget::default().enter(check_time)), Ok(()));
        assert_eq!(check_time(), Ok(()));
    }
}
