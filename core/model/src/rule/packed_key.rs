//! The stored form of a key. Each step of a key reads and writes all of it, so the elements of one event share the
//! reference to that event, and take a few bytes each.

use std::mem::take;

use serde::{Deserialize, Serialize};

use super::key::{EventRef, Firing, KeyState, RuleKey, SeenEvent, Window};
use crate::{EnforcedRule, Id, Timestamp};

#[serde_with::skip_serializing_none]
#[derive(Serialize, Deserialize)]
pub(super) struct StoredKey {
    id: Id,
    digest: Id,
    source: Id,
    rule: EnforcedRule,
    key: String,
    state: KeyState,
    check_at: Timestamp,
    packed: Option<PackedLists>,
}

/// The lists of waiting events, which are then empty in the state.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
struct PackedLists {
    #[serde(skip_serializing_if = "Vec::is_empty")]
    queue: Vec<Run<Firing>>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    collected: Vec<Run<EventRef>>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    counted: Vec<Run<SeenEvent>>,
}

impl From<RuleKey> for StoredKey {
    fn from(RuleKey { id, digest, source, rule, key, mut state, check_at, is_packed }: RuleKey) -> Self {
        let packed = is_packed.then(|| {
            let mut lists = PackedLists { queue: pack(&take(&mut state.queue)), ..PackedLists::default() };
            match &mut state.window {
                Some(Window::Collecting { firing, .. }) => lists.collected = pack(&take(&mut firing.earlier)),
                Some(Window::Counting(seen)) => lists.counted = pack(&take(seen)),
                Some(Window::Fired(_) | Window::Watching { .. }) | None => {}
            }
            lists
        });
        Self { id, digest, source, rule, key, state, check_at, packed }
    }
}

impl From<StoredKey> for RuleKey {
    fn from(StoredKey { id, digest, source, rule, key, mut state, check_at, packed }: StoredKey) -> Self {
        let is_packed = packed.is_some();
        if let Some(lists) = packed {
            state.queue = unpack(lists.queue);
            match &mut state.window {
                Some(Window::Collecting { firing, .. }) => firing.earlier = unpack(lists.collected),
                Some(Window::Counting(seen)) => *seen = unpack(lists.counted),
                Some(Window::Fired(_) | Window::Watching { .. }) | None => {}
            }
        }
        Self { id, digest, source, rule, key, state, check_at, is_packed }
    }
}

/// An entry, and the differences that lead from each entry to the next.
#[derive(Serialize, Deserialize)]
struct Run<T>(T, Vec<i64>);

type Differences = std::vec::IntoIter<i64>;

trait Entry: Clone {
    /// Appends the differences to `next`. Returns `None` if they can't describe it.
    fn write_step(&self, next: &Self, differences: &mut Vec<i64>) -> Option<()>;

    /// Returns the next entry, and consumes its differences.
    fn read_step(&self, differences: &mut Differences) -> Option<Self>;
}

impl Entry for EventRef {
    fn write_step(&self, next: &Self, differences: &mut Vec<i64>) -> Option<()> {
        let gap = i64::try_from(next.item?.checked_sub(self.item?)?).ok()?;
        (self.instance == next.instance && self.occurred_at == next.occurred_at).then(|| differences.push(gap))
    }

    fn read_step(&self, differences: &mut Differences) -> Option<Self> {
        let gap = usize::try_from(differences.next()?).ok()?;
        Some(Self { item: self.item?.checked_add(gap), ..*self })
    }
}

impl Entry for SeenEvent {
    fn write_step(&self, next: &Self, differences: &mut Vec<i64>) -> Option<()> {
        differences.push(next.at.as_micros().checked_sub(self.at.as_micros())?);
        self.event.write_step(&next.event, differences)
    }

    fn read_step(&self, differences: &mut Differences) -> Option<Self> {
        let at = Timestamp::from_micros(self.at.as_micros().checked_add(differences.next()?)?);
        Some(Self { at, event: self.event.read_step(differences)? })
    }
}

impl Entry for Firing {
    fn write_step(&self, next: &Self, differences: &mut Vec<i64>) -> Option<()> {
        if self.count != next.count || self.earlier.len() != next.earlier.len() {
            return None;
        }
        self.last.write_step(&next.last, differences)?;
        self.earlier.iter().zip(&next.earlier).try_for_each(|(own, next)| own.write_step(next, differences))
    }

    fn read_step(&self, differences: &mut Differences) -> Option<Self> {
        let (last, mut earlier) = (self.last.read_step(differences)?, Vec::new());
        for event in &self.earlier {
            earlier.push(event.read_step(differences)?);
        }
        Some(Self { last, earlier, count: self.count })
    }
}

fn pack<T: Entry>(entries: &[T]) -> Vec<Run<T>> {
    let mut runs: Vec<Run<T>> = Vec::new();
    for (index, entry) in entries.iter().enumerate() {
        if let Some(Run(_, differences)) = runs.last_mut() {
            let length = differences.len();
            if entries[index - 1].write_step(entry, differences).is_some() {
                continue;
            }
            differences.truncate(length);
        }
        runs.push(Run(entry.clone(), Vec::new()));
    }
    runs
}

fn unpack<T: Entry>(runs: Vec<Run<T>>) -> Vec<T> {
    let mut entries = Vec::new();
    for Run(first, differences) in runs {
        entries.reserve(differences.len() + 1);
        let mut differences = differences.into_iter();
        entries.extend(std::iter::successors(Some(first), |entry| entry.read_step(&mut differences)));
    }
    entries
}
