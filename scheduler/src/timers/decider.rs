//! Decides which ticks are due: a pure state machine.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use std::time::Duration;

use model::trigger::timer::{CatchUp, Schedule};
use model::{Id, Timestamp};

/// If the clock goes back by more than this, it was wrong before, and times taken from it don't count.
const CLOCK_SKEW_TOLERANCE: Duration = Duration::from_secs(60);
/// Missed ticks are counted up to this number.
const COUNT_LIMIT: u64 = 100_000;
/// Maximum number of missed ticks that fire with [`CatchUp::All`].
const MAX_CAUGHT_UP_TICKS: usize = 1_000;

/// A tick to fire, at its scheduled time `at`.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Tick {
    pub timer: Arc<Definition>,
    pub at: Timestamp,
}

/// Ticks of one timer that don't fire.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct MissedTicks {
    pub reference: Arc<str>,
    pub count: u64,
    /// `true` if a later tick fires for all of them.
    pub coalesced: bool,
}

#[derive(Debug, Default, PartialEq)]
pub(super) struct Effects {
    pub ticks: Vec<Tick>,
    pub missed: Vec<MissedTicks>,
}

/// A timer as the store describes it.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Definition {
    pub trigger: Id,
    pub reference: Arc<str>,
    /// Trace tag of its trigger instances.
    pub trace_tag: Arc<str>,
    /// Time of the creation or the last restart. The timer has no ticks before it.
    pub started_at: Timestamp,
    pub schedule: Schedule,
    pub catch_up: CatchUp,
}

/// Returns `true` if `at` is so late that only a clock that was ahead can have given it.
pub(super) fn is_ahead(at: Timestamp, now: Timestamp) -> bool {
    at > now.saturating_add(CLOCK_SKEW_TOLERANCE)
}

#[derive(Debug)]
struct Timer {
    definition: Arc<Definition>,
    /// Ticks up to this time are decided.
    cursor: Timestamp,
    next: Option<Timestamp>,
}

/// All timers. `floor` is the time up to which an earlier holder of the duty is known to have fired.
///
/// Late ticks within the catch-up window `window` fire. The timer's [`CatchUp`] decides about older ones.
#[derive(Debug)]
pub(super) struct Decider {
    window: Duration,
    floor: Timestamp,
    timers: HashMap<Id, Timer>,
    due: BTreeSet<(Timestamp, Id)>,
    /// The latest time seen. If the clock goes back a little, earlier decisions stay.
    latest: Timestamp,
}

impl Decider {
    pub(super) fn new(window: Duration, floor: Timestamp) -> Self {
        Self { window, floor, timers: HashMap::new(), due: BTreeSet::new(), latest: floor }
    }

    /// Decides about the ticks that are due. Returns about `limit` of them at most; call again while
    /// [`Decider::next`] is due.
    pub(super) fn take_due(&mut self, limit: usize, now: Timestamp) -> Effects {
        let mut effects = Effects::default();
        if is_ahead(self.latest, now) {
            self.reset_after_skew(now);
        }
        while effects.ticks.len() < limit
            && let Some((at, id)) = self.due.first().copied()
            && at <= now
        {
            self.due.pop_first();
            self.fire(id, at, now, &mut effects);
        }
        if self.next().is_none_or(|next| next > now) {
            self.latest = self.latest.max(now);
        }
        effects
    }

    /// Returns the scheduled time of the next tick.
    pub(super) fn next(&self) -> Option<Timestamp> {
        self.due.first().map(|(at, _)| *at)
    }

    pub(super) fn contains(&self, id: Id) -> bool {
        self.timers.contains_key(&id)
    }

    pub(super) fn ids(&self) -> Vec<Id> {
        self.timers.keys().copied().collect()
    }

    /// Returns the time up to which every tick has been decided.
    pub(super) fn decided(&self) -> Timestamp {
        let open = self.next().map(|next| next.saturating_sub(Duration::from_micros(1)));
        open.map_or(self.latest, |open| open.min(self.latest)).max(self.floor)
    }

    pub(super) fn upsert(&mut self, definition: Definition, now: Timestamp) {
        let id = definition.trigger;
        let cursor = match self.timers.get(&id) {
            Some(known) if known.definition.schedule != definition.schedule => known.cursor.max(now),
            Some(known) if known.definition.started_at < definition.started_at => {
                known.cursor.max(definition.started_at)
            }
            // The timer hasn't changed, so its progress stays.
            Some(_) => return,
            // New to this holder: no ticks from before its start, and none that an earlier holder fired.
            None => definition.started_at.max(self.floor),
        };
        let cursor = if is_ahead(cursor, now) { now } else { cursor };
        self.remove(id);
        let next = definition.schedule.next_after(cursor);
        self.due.extend(next.map(|next| (next, id)));
        self.timers.insert(id, Timer { definition: Arc::new(definition), cursor, next });
    }

    /// Starts over after the clock was ahead: ticks between now and then are given out once more, each at its time.
    /// Those that had fired are recognised by their ids.
    fn reset_after_skew(&mut self, now: Timestamp) {
        tracing::warn!(%now, was = %self.latest, "the clock was ahead: timers continue from now");
        self.latest = now;
        self.floor = self.floor.min(now);
        self.due.clear();
        for (id, timer) in &mut self.timers {
            timer.cursor = timer.cursor.min(now);
            timer.next = timer.definition.schedule.next_after(timer.cursor);
            self.due.extend(timer.next.map(|next| (next, *id)));
        }
    }

    pub(super) fn remove(&mut self, id: Id) {
        if let Some(timer) = self.timers.remove(&id)
            && let Some(next) = timer.next
        {
            self.due.remove(&(next, id));
        }
    }

    /// Decides about the tick at `at`, or about all that are too old to fire one by one.
    fn fire(&mut self, id: Id, at: Timestamp, now: Timestamp, effects: &mut Effects) {
        let Some(timer) = self.timers.get_mut(&id) else { return };
        let window_start = now.saturating_sub(self.window);
        if at > window_start {
            timer.tick(at, effects);
        } else {
            let (until, fired) = match timer.definition.catch_up {
                CatchUp::Coalesce if matches!(timer.definition.schedule, Schedule::Date(_)) => (window_start, 0),
                CatchUp::Coalesce => (window_start, 1),
                CatchUp::All => (window_start, MAX_CAUGHT_UP_TICKS),
                CatchUp::Latest => (now, 1),
                CatchUp::None => (window_start, 0),
            };
            timer.skip_until(until, fired, effects);
        }
        timer.next = timer.definition.schedule.next_after(timer.cursor);
        self.due.extend(timer.next.map(|next| (next, id)));
    }
}

impl Timer {
    fn tick(&mut self, at: Timestamp, effects: &mut Effects) {
        effects.ticks.push(Tick { timer: self.definition.clone(), at });
        self.cursor = at;
    }

    /// Skips the ticks up to `until`, except for the last `fired` of them.
    fn skip_until(&mut self, until: Timestamp, fired: usize, effects: &mut Effects) {
        let schedule = &self.definition.schedule;
        let count = schedule.count_between(self.cursor, until, COUNT_LIMIT);
        let previous =
            |at: &Timestamp| schedule.latest_between(self.cursor, at.saturating_sub(Duration::from_micros(1)));
        let latest: Vec<Timestamp> =
            std::iter::successors(schedule.latest_between(self.cursor, until), previous).take(fired).collect();
        let missed = count.saturating_sub(latest.len() as u64);
        if missed > 0 {
            let reference = self.definition.reference.clone();
            effects.missed.push(MissedTicks { reference, count: missed, coalesced: !latest.is_empty() });
        }
        for at in latest.into_iter().rev() {
            self.tick(at, effects);
        }
        self.cursor = until;
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const WINDOW: Duration = Duration::from_secs(60);

    fn seconds(n: i64) -> Timestamp {
        Timestamp::from_micros(1_700_000_000_000_000 + n * 1_000_000)
    }

    fn decider(floor: Timestamp) -> Decider {
        Decider::new(WINDOW, floor)
    }

    fn interval(n: u8, created: i64, every: u64) -> Definition {
        let created_at = seconds(created);
        Definition {
            trigger: Id::derive("test", created_at, &[&n.to_string()]),
            reference: format!("core.{n}").into(),
            trace_tag: "t".into(),
            catch_up: CatchUp::Coalesce,
            started_at: created_at,
            schedule: Schedule::Interval { anchor: created_at, every: Duration::from_secs(every) },
        }
    }

    fn ticks(effects: &Effects) -> Vec<i64> {
        effects.ticks.iter().map(|tick| (tick.at.as_micros() - seconds(0).as_micros()) / 1_000_000).collect()
    }

    fn clock(decider: &mut Decider, at: i64) -> Effects {
        decider.take_due(1_000, seconds(at))
    }

    #[test]
    fn late_ticks_fire_within_the_window_and_once_for_older_ones() {
        let mut timers = decider(seconds(0));
        timers.upsert(interval(1, 0, 10), seconds(0));
        let effects = clock(&mut timers, 100);
        // 10 – 30 are older than the window (≤ 40): the latest of them fires for all.
        assert_eq!(ticks(&effects), [40, 50, 60, 70, 80, 90, 100]);
        assert_eq!(effects.missed.iter().map(|missed| missed.count).sum::<u64>(), 3);
        assert_eq!(ticks(&clock(&mut timers, 110)), [110]);
    }

    #[test]
    fn dates_fire_once_and_only_within_the_window() {
        for (noticed, fired) in [(10, true), (60, true), (75, false)] {
            let mut timers = decider(seconds(0));
            let definition = Definition { schedule: Schedule::Date(seconds(10)), ..interval(1, 0, 1) };
            timers.upsert(definition, seconds(0));
            let effects = clock(&mut timers, noticed);
            assert_eq!(effects.ticks.len(), usize::from(fired), "{noticed}");
            assert_eq!(effects.missed.len(), usize::from(!fired), "{noticed}");
            assert_eq!(clock(&mut timers, noticed + 100), Effects::default());
        }
    }

    #[test]
    fn the_clock_going_back_repeats_nothing() {
        let mut timers = decider(seconds(0));
        timers.upsert(interval(1, 0, 10), seconds(0));
        assert_eq!(ticks(&clock(&mut timers, 25)), [10, 20]);
        assert_eq!(ticks(&clock(&mut timers, 5)), [] as [i64; 0]);
        assert_eq!(timers.decided(), seconds(25));
        assert_eq!(ticks(&clock(&mut timers, 31)), [30]);
    }

    #[test]
    fn timers_go_on_after_the_clock_was_ahead() {
        let mut timers = decider(seconds(0));
        timers.upsert(interval(1, 0, 10), seconds(0));
        assert_eq!(ticks(&clock(&mut timers, 25)), [10, 20]);
        assert!(!ticks(&clock(&mut timers, 7_225)).is_empty());
        assert_eq!(clock(&mut timers, 35), Effects::default());
        assert_eq!(timers.decided(), seconds(35));
        assert_eq!(ticks(&clock(&mut timers, 41)), [40]);

        // The clock of an earlier holder was ahead, and a timer was created by it.
        let mut timers = decider(seconds(7_220));
        timers.upsert(interval(1, 0, 10), seconds(35));
        let date = Definition { schedule: Schedule::Date(seconds(48)), ..interval(2, 7_200, 1) };
        timers.upsert(date, seconds(35));
        assert_eq!(clock(&mut timers, 36), Effects::default());
        assert_eq!(timers.decided(), seconds(36));
        assert_eq!(ticks(&clock(&mut timers, 51)), [40, 48, 50]);
    }

    #[test]
    fn an_equal_definition_keeps_the_phase_and_a_new_one_starts_now() {
        let mut timers = decider(seconds(0));
        timers.upsert(interval(1, 0, 10), seconds(0));
        timers.upsert(interval(1, 0, 10), seconds(8));
        assert_eq!(ticks(&clock(&mut timers, 10)), [10]);
        timers.upsert(Definition { schedule: Schedule::Date(seconds(15)), ..interval(1, 0, 1) }, seconds(12));
        assert_eq!(ticks(&clock(&mut timers, 21)), [15]);
        timers.remove(interval(1, 0, 10).trigger);
        assert_eq!(timers.next(), None);
    }

    #[derive(Debug, Clone)]
    enum Happening {
        Advance(u8),
        Back(u8),
        Upserted(u8),
        Remove(u8),
        /// Ticks given out since the durable cursor was taken may be lost; after a pause another holder continues.
        Crash {
            lost: bool,
            pause: u8,
        },
        Save,
    }

    fn happening() -> impl Strategy<Value = Happening> {
        prop_oneof![
            6 => (1u8..30).prop_map(Happening::Advance),
            1 => (1u8..40).prop_map(Happening::Back),
            2 => (0u8..4).prop_map(Happening::Upserted),
            1 => (0u8..4).prop_map(Happening::Remove),
            1 => (any::<bool>(), 0u8..20).prop_map(|(lost, pause)| Happening::Crash { lost, pause }),
            2 => Just(Happening::Save),
        ]
    }

    proptest! {
        #[test]
        fn catch_up_decides_which_missed_ticks_fire(every in 1i64..200, now in 0i64..900) {
            let due: Vec<i64> = (1..=now / every).map(|n| n * every).collect();
            let missed = due.iter().filter(|at| **at <= now - 60).count();
            for (catch_up, skipped) in [
                (CatchUp::All, 0),
                (CatchUp::Coalesce, missed.saturating_sub(1)),
                (CatchUp::Latest, if missed > 0 { due.len() - 1 } else { 0 }),
                (CatchUp::None, missed),
            ] {
                let mut timers = decider(seconds(0));
                timers.upsert(Definition { catch_up, ..interval(1, 0, every.unsigned_abs()) }, seconds(0));
                let effects = clock(&mut timers, now);
                prop_assert_eq!(ticks(&effects), due[skipped..].to_vec());
                prop_assert_eq!(effects.missed.iter().map(|missed| missed.count).sum::<u64>(), skipped as u64);
            }
        }

        /// Whatever happens, each scheduled time of a timer fires once by its id, and none is left out while the time
        /// without a holder is within the window.
        #[test]
        fn every_slot_once(happenings in prop::collection::vec(happening(), 1..60)) {
            let mut now = 0i64;
            let mut timers = decider(seconds(0));
            let mut cursor = timers.decided();
            let mut store: BTreeSet<(Id, Timestamp)> = BTreeSet::new();
            let mut unsaved: Vec<(Id, Timestamp)> = Vec::new();
            let mut alive: HashMap<u8, Definition> = HashMap::new();
            let mut expected: BTreeSet<(Id, Timestamp)> = BTreeSet::new();
            let mut forgotten: BTreeSet<Id> = BTreeSet::new();
            let mut high = 0i64;
            // At the end the clock is at its latest time again, so that everything a crash lost is due.
            for happening in happenings.into_iter().chain([Happening::Advance(0)]) {
                match happening {
                    Happening::Advance(0) => now = high + 1,
                    Happening::Advance(by) => now += i64::from(by),
                    // Going back by more would mean that the clock was ahead.
                    Happening::Back(by) => now = (now - i64::from(by)).max(high - CLOCK_SKEW_TOLERANCE.as_secs() as i64).max(0),
                    Happening::Upserted(n) => {
                        // A timer created while the clock is set back starts at the latest time seen.
                        let fresh = || interval(n, high.max(now), u64::from(n) * 3 + 2);
                        let definition = alive.entry(n).or_insert_with(fresh);
                        timers.upsert(definition.clone(), seconds(now));
                    }
                    Happening::Remove(n) => {
                        if let Some(definition) = alive.remove(&n) {
                            forgotten.insert(definition.trigger);
                            timers.remove(definition.trigger);
                        }
                    }
                    Happening::Crash { lost, pause } => {
                        if lost {
                            for tick in &unsaved {
                                store.remove(tick);
                            }
                        }
                        unsaved.clear();
                        now += i64::from(pause);
                        timers = decider(cursor);
                        for definition in alive.values() {
                            timers.upsert(definition.clone(), seconds(now));
                        }
                    }
                    Happening::Save => {
                        cursor = timers.decided();
                        unsaved.clear();
                    }
                }
                let before: BTreeSet<(Id, Timestamp)> = store.clone();
                loop {
                    let effects = timers.take_due(3, seconds(now));
                    for tick in &effects.ticks {
                        prop_assert!(tick.at <= seconds(now), "before its time");
                        store.insert((tick.timer.trigger, tick.at));
                        if !before.contains(&(tick.timer.trigger, tick.at)) {
                            unsaved.push((tick.timer.trigger, tick.at));
                        }
                    }
                    prop_assert!(effects.missed.is_empty(), "{:?}", effects.missed);
                    if timers.next().is_none_or(|next| next > seconds(now)) {
                        break;
                    }
                }
                high = high.max(now);
                // The cursor is stored with ticks every few seconds.
                if seconds(high).saturating_duration_since(cursor) > Duration::from_secs(15) {
                    cursor = timers.decided();
                    unsaved.clear();
                }
                for definition in alive.values() {
                    let mut at = definition.started_at;
                    while let Some(next) = definition.schedule.next_after(at).filter(|next| *next <= seconds(high)) {
                        expected.insert((definition.trigger, next));
                        at = next;
                    }
                }
            }
            // If a crash loses ticks of a timer that is removed afterwards, they are not expected.
            expected.retain(|(id, _)| !forgotten.contains(id));
            store.retain(|(id, _)| !forgotten.contains(id));
            prop_assert_eq!(store, expected);
        }
    }
}
