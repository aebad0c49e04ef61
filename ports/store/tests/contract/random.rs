//! Random operations, compared with [`Reference`]. Each test prints its seed; `CONTRACT_SEED` repeats a run.

use super::*;
use crate::query::{Condition, Order};
use futures::future::join_all;
use serde_json::{Value, json};

/// A random number generator (xorshift*) that gives the same sequence for a seed on every machine.
pub(super) struct Random(u64);

impl Random {
    pub fn seeded(name: &str) -> Self {
        let given = std::env::var("CONTRACT_SEED").ok().and_then(|seed| seed.parse().ok());
        let seed: u64 = given.unwrap_or_else(|| {
            let id = fresh();
            u64::from_le_bytes(id.as_bytes()[4..].try_into().unwrap())
        });
        println!("{name}: CONTRACT_SEED={seed}");
        Self(seed | 1)
    }

    pub fn below(&mut self, bound: u64) -> u64 {
        self.0 ^= self.0 >> 12;
        self.0 ^= self.0 << 25;
        self.0 ^= self.0 >> 27;
        (self.0.wrapping_mul(0x2545_f491_4f6c_dd1d) >> 33) % bound
    }

    pub fn chance(&mut self, percent: u64) -> bool {
        self.below(100) < percent
    }

    /// Returns a text with characters that JSON, SQL or BSON treat specially.
    pub fn text(&mut self) -> String {
        const PIECES: [&str; 14] = ["a", "\"", "\\", "[", "{", "]", "}", "\0", "\n", "é", "\u{1f600}", "$", ".", "'"];
        (0..self.below(6)).map(|_| PIECES[self.below(PIECES.len() as u64) as usize]).collect()
    }

    /// Returns a value with at least `depth` levels. Some look like the stored forms of other things.
    pub fn value(&mut self, depth: u64) -> Value {
        let innermost = self.shallow_value();
        (0..depth).fold(innermost, |inner, _| match self.below(4) {
            0 => json!({ self.text(): inner }),
            1 => Value::Array(vec![self.text().into(), inner]),
            2 => json!({"$inline": inner}),
            _ => Value::Array(vec![inner]),
        })
    }

    fn shallow_value(&mut self) -> Value {
        match self.below(10) {
            0 => json!(u64::MAX - self.below(2)),
            1 => json!(i64::MIN),
            2 => json!(self.below(1 << 20) as f64 / 997.0),
            3 => json!([null, true, {}, []]),
            4 | 5 => json!({"$blob": id(self.below(9)), "preview": self.text()}),
            6 => json!({"preview": self.text(), "$blob": id(1), "more": 1}),
            7 if self.chance(30) => json!({"$serde_json::private::RawValue": self.text()}),
            _ => self.text().into(),
        }
    }

    fn keys(&mut self) -> Keys {
        let mut keys = Keys::new();
        if self.chance(30) {
            keys.push(("name", text(["a", "b", "c", "d"][self.below(4) as usize])));
        }
        if self.chance(40) {
            keys.push(("group", text(["g", "h"][self.below(2) as usize])));
        }
        if self.chance(40) {
            keys.push(("slot", Key::Int(self.below(4) as i64)));
        }
        if self.chance(70) {
            keys.push(("rank", Key::Int(self.below(5) as i64 - 2)));
        }
        if self.chance(50) {
            keys.push(("tag", text(["x", "xy", "%", "\u{e4}"][self.below(4) as usize])));
        }
        keys
    }

    fn write(&mut self) -> Write {
        let place = id(self.below(8));
        let body = format!("{}", self.below(1_000));
        match self.below(10) {
            0..3 => insert(place, &body, self.keys()),
            3..5 => insert_or_ignore(place, &body, self.keys()),
            5..8 => update(place, 1 + self.below(4), &body, self.keys()),
            8 => delete(place, Some(1 + self.below(3))),
            _ => delete(place, None),
        }
    }

    fn batch(&mut self) -> Batch {
        let length = [1, 1, 1, 2, 2, 3, 12][self.below(7) as usize];
        let mut batch = batch((0..length).map(|_| self.write()));
        if self.chance(15) {
            batch.fence = Some(Fence { name: "f".into(), epoch: self.below(4) });
        }
        batch
    }

    fn query(&mut self) -> Query {
        let mut query = Query::all();
        for _ in 0..self.below(3) {
            let number = Key::Int(self.below(5) as i64 - 2);
            let word = text(["x", "xy", "%", "\u{e4}"][self.below(4) as usize]);
            query.conds.push(match self.below(10) {
                0 => Condition::Eq("rank", number),
                1 => Condition::Ne("tag", word),
                2 => Condition::Lt("rank", number),
                3 => Condition::Ge("rank", number),
                4 => Condition::In("tag", vec![word, text("x")]),
                5 => Condition::Prefix("tag", "x".into()),
                6 => Condition::Absent("rank"),
                7 => Condition::Present("tag"),
                8 => Condition::Either(self.query().conds, self.query().conds),
                _ => Condition::IdAfter(id(self.below(8))),
            });
        }
        for _ in 0..self.below(3) {
            let field = ["rank", "tag", "name", "slot"][self.below(4) as usize];
            query.order.push(if self.chance(50) { Order::Asc(field) } else { Order::Desc(field) });
        }
        query.limit = self.chance(50).then(|| self.below(6));
        query.offset = self.below(3);
        query
    }
}

pub async fn one_by_one_as_the_reference(factory: &impl Factory) {
    let store = factory.open("random").await;
    let mut random = Random::seeded("one_by_one");
    let mut reference = Reference::default();
    for step in 0..600 {
        let batch = random.batch();
        let expected = reference.commit(&batch);
        let outcome = store.commit(batch.clone()).await;
        assert_eq!(outcome.as_ref().ok(), expected.as_ref().ok(), "step {step}: {batch:?}\n{outcome:?} {expected:?}");
        if step % 10 == 0 || outcome.is_err() {
            assert_eq!(all(&*store).await, reference.find(DOCS, &Query::all()), "step {step}: {batch:?}");
        }
    }
}

/// Commits a few batches concurrently. Their outcomes and the resulting documents must equal those of the reference for
/// some order of the batches.
pub async fn at_once_as_in_some_order(factory: &impl Factory) {
    let store = factory.open("random-at-once").await;
    let mut random = Random::seeded("at_once");
    let mut reference = Reference::default();
    for step in 0..150 {
        let batches: Vec<Batch> = (0..2 + random.below(4)).map(|_| random.batch()).collect();
        let outcomes: Vec<_> = join_all(batches.iter().map(|batch| store.commit(batch.clone())))
            .await
            .into_iter()
            // A timeout is not a rejection, so no order would explain it.
            .inspect(|outcome| assert!(!outcome.as_ref().is_err_and(crate::StoreError::is_retryable), "{outcome:?}"))
            .map(Result::ok)
            .collect();
        let there = all(&*store).await;
        let explained = orders_of(batches.len()).into_iter().find_map(|order| {
            let mut state = reference.clone();
            let agrees = order.iter().all(|place| state.commit(&batches[*place]).ok() == outcomes[*place]);
            (agrees && state.find(DOCS, &Query::all()) == there).then_some(state)
        });
        reference = explained.unwrap_or_else(|| panic!("step {step}: no order explains {batches:#?}\n{outcomes:#?}"));
    }
}

fn orders_of(count: usize) -> Vec<Vec<usize>> {
    let mut orders = vec![Vec::new()];
    for next in 0..count {
        orders = orders
            .into_iter()
            .flat_map(|order| {
                (0..=order.len()).map(move |place| {
                    let mut longer: Vec<usize> = order.clone();
                    longer.insert(place, next);
                    longer
                })
            })
            .collect();
    }
    orders
}

pub async fn random_queries(factory: &impl Factory) {
    let store = factory.open("random-queries").await;
    let mut random = Random::seeded("queries");
    let mut reference = Reference::default();
    for _ in 0..40 {
        let keys = random.keys();
        let write = batch([insert(id(random.below(64)), "x", keys)]);
        assert_eq!(store.commit(write.clone()).await.is_ok(), reference.commit(&write).is_ok());
    }
    for _ in 0..300 {
        let query = random.query();
        let found = store.find(DOCS, &query).await.unwrap();
        assert_eq!(found, reference.find(DOCS, &query), "{query:?}");
        let ids: Vec<Id> = found.iter().map(|document| document.id).collect();
        assert_eq!(store.ids(DOCS, &query).await.unwrap(), ids, "{query:?}");
        let revisions: Vec<(Id, u64)> = found.iter().map(|document| (document.id, document.rev)).collect();
        assert_eq!(store.revisions(DOCS, &query).await.unwrap(), revisions, "{query:?}");
        assert_eq!(store.count(DOCS, &query).await.unwrap(), reference.count(DOCS, &query), "{query:?}");
        let values = store.distinct(DOCS, "tag", &query, 2).await.unwrap();
        assert_eq!(values, reference.distinct(DOCS, "tag", &query, 2), "{query:?}");
    }
}

/// The alternatives overlap, many documents have equal ranks, and none lacks one.
pub async fn pages_of_indexed_alternatives(factory: &impl Factory) {
    const TAGS: [&str; 5] = ["a", "b", "ba", "bb", "c"];
    let store = factory.open("alternatives").await;
    let mut random = Random::seeded("alternatives");
    let mut reference = Reference::default();
    let writes = batch((0..80).map(|n| {
        let mut keys = vec![("rank", Key::Int(random.below(12) as i64))];
        keys.extend(TAGS.get(random.below(6) as usize).map(|tag| ("tag", text(tag))));
        keys.extend(random.chance(70).then(|| ("plain", Key::Int(random.below(3) as i64))));
        insert(id(n * 37 % 80), "x", keys)
    }));
    reference.commit(&writes).unwrap();
    store.commit(writes).await.unwrap();
    for _ in 0..100 {
        let alternatives = (0..random.below(4)).map(|_| {
            let mut conds = vec![Condition::among("tag", TAGS.into_iter().filter(|_| random.chance(40)))];
            conds.extend(random.chance(40).then_some(Condition::Gt("plain", Key::Int(0))));
            conds
        });
        let mut query = Query { conds: Condition::any(alternatives), ..Query::all() }.order(Order::Desc("rank"));
        query.conds.extend(random.query().conds.pop());
        query.order.extend(random.chance(50).then_some(Order::Asc("plain")));
        let query = query.limit(random.below(20)).offset(random.below(8));
        assert_eq!(store.find(DOCS, &query).await.unwrap(), reference.find(DOCS, &query), "{query:?}");
        assert_eq!(store.count(DOCS, &query).await.unwrap(), reference.count(DOCS, &query), "{query:?}");
    }
    for prefix in ["", "b", "bb", "d"] {
        let query = Query::filter(Condition::Prefix("tag", prefix.to_owned()));
        assert_eq!(store.distinct(DOCS, "tag", &query, 9).await.unwrap(), reference.distinct(DOCS, "tag", &query, 9));
    }
}
