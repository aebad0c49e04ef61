//! Tests that every adapter of [`Store`] must pass.
//!
//! An adapter implements [`Factory`] and calls [`store_contract!`](crate::store_contract), which creates a test for
//! each function of [`batches`], [`queries`], [`lists`], [`blobs`], [`concurrency`], [`random`] and [`round_trips`].
//! The suite accepts every behaviour that the port's documentation allows. [`random`] compares the store with
//! [`Reference`], an implementation of the port in memory.

#![expect(clippy::unwrap_used, reason = "test code")]

pub mod batches;
pub mod blobs;
pub mod concurrency;
pub mod lists;
pub mod queries;
pub mod random;
pub mod reference;
pub mod round_trips;

use std::sync::Arc;

use async_trait::async_trait;
use model::resource::{Collection, KeyKind, Keys, index, unique};
use model::{Id, Key, Timestamp};

use crate::batch::{Batch, Fence, Write};
use crate::port::{Document, Store};
use crate::query::Query;
pub use reference::Reference;

/// Opens the stores for the suite, with the collections [`COLLECTIONS`].
#[async_trait]
pub trait Factory: Send + Sync {
    /// Opens the store with this name, which is empty the first time.
    async fn open(&self, name: &str) -> Arc<dyn Store>;

    /// Like [`open`](Factory::open), but with all of Squall's collections.
    async fn open_with_resources(&self, name: &str) -> Arc<dyn Store>;

    /// Closes the store, so that it can be opened again. All acknowledged writes must remain.
    async fn close(&self, name: &str);
}

/// Documents with all kinds of keys.
pub const DOCS: &Collection = &Collection {
    name: "contract_docs",
    fields: &[
        ("name", KeyKind::Text),
        ("group", KeyKind::Text),
        ("slot", KeyKind::Int),
        ("rank", KeyKind::Int),
        ("tag", KeyKind::Text),
        ("plain", KeyKind::Int),
        ("born", KeyKind::Int),
        ("labels", KeyKind::List),
    ],
    indexes: &[
        unique(&["name"]),
        unique(&["group", "slot"]),
        index(&["rank"]),
        index(&["tag", "rank"]).sparse(),
        index(&["labels", "born"]).sparse(),
    ],
};

/// Documents without keys.
pub const NOTES: &Collection = &Collection { name: "contract_notes", fields: &[], indexes: &[] };

/// Collections of a store for the suite.
pub const COLLECTIONS: &[&Collection] = &[DOCS, NOTES];

/// Returns the id of document `n`; ids are in the order of `n`.
pub fn id(n: u64) -> Id {
    let mut bytes = [0; 12];
    bytes[..4].copy_from_slice(&0x6553_f100_u32.to_be_bytes());
    bytes[4..].copy_from_slice(&n.to_be_bytes());
    Id::from_bytes(bytes)
}

/// Returns a unique id.
pub fn fresh() -> Id {
    Id::fresh(Timestamp::from_micros(1_700_000_000_000_000))
}

pub fn text(value: &str) -> Key {
    Key::Text(value.to_owned())
}

pub fn insert(id: Id, body: &str, keys: Keys) -> Write {
    Write::Insert { collection: DOCS, id, body: body.to_owned(), keys, or_ignore: false }
}

pub fn insert_or_ignore(id: Id, body: &str, keys: Keys) -> Write {
    Write::Insert { collection: DOCS, id, body: body.to_owned(), keys, or_ignore: true }
}

pub fn update(id: Id, rev: u64, body: &str, keys: Keys) -> Write {
    Write::Update { collection: DOCS, id, rev, body: body.to_owned(), keys }
}

pub const fn delete(id: Id, rev: Option<u64>) -> Write {
    Write::Delete { collection: DOCS, id, rev }
}

pub fn batch(writes: impl IntoIterator<Item = Write>) -> Batch {
    Batch { writes: writes.into_iter().collect(), ..Batch::new() }
}

pub fn fenced(name: &str, epoch: u64, writes: impl IntoIterator<Item = Write>) -> Batch {
    Batch { fence: Some(Fence { name: name.to_owned(), epoch }), ..batch(writes) }
}

/// Returns all documents, sorted by id.
pub async fn all(store: &dyn Store) -> Vec<Document> {
    store.find(DOCS, &Query::all()).await.unwrap()
}

/// Returns the ids of the documents that match a query.
pub async fn found(store: &dyn Store, query: &Query) -> Vec<Id> {
    store.find(DOCS, query).await.unwrap().into_iter().map(|document| document.id).collect()
}

/// Creates the tests. In `store_contract!(async { MyFactory::new().await })` the expression is evaluated for each test.
/// The tests of `store_contract!(maybe async { Option<MyFactory> })` pass without a factory, where no server is
/// available.
#[macro_export]
macro_rules! store_contract {
    (maybe $factory:expr) => {
        $crate::store_contract!(@all $factory);
    };
    ($factory:expr) => {
        $crate::store_contract!(@all async { Some($factory.await) });
    };
    (@all $factory:expr) => {
        $crate::store_contract!(@module $factory, batches: [
            documents_go_through_their_life, batches_that_can_be_lost_take_effect, changes_are_counted_if_at_all,
            documents_that_are_read_often_are_never_outdated, ids_are_unique, or_ignore_leaves_what_is_there,
            stale_revisions_are_refused, unique_keys_are_refused, absent_keys_do_not_collide,
            unique_keys_are_freed, a_refused_batch_leaves_nothing, writes_of_a_batch_happen_in_order,
            duplicates_within_a_batch, long_batches, large_batches, limits, misuse, fences, fences_are_listed_and_lowered,
            bodies_come_back_as_they_were,
            survives_reopening,
        ]);
        $crate::store_contract!(@module $factory, queries: [
            every_condition, prefixes_are_literal, orders, sorting_with_absent_keys, paging, far_pages, counting,
            sizes_of_pages, distinct_values, histograms, long_lists, typed_access,
        ]);
        $crate::store_contract!(@module $factory, lists: [items_follow_their_documents, items_combine_with_queries]);
        $crate::store_contract!(@module $factory, blobs: [
            blobs_come_back, large_blobs, repeating_is_harmless, deleting, concurrent_uploads, blobs_are_listed,
        ]);
        $crate::store_contract!(@module $factory, concurrency: [
            compare_and_set_counts_exactly, reads_see_earlier_commits, one_of_many_inserts, replaced_documents_are_found, slots_are_given_once, transfers_are_never_half_seen,
            abandoned_commits_are_whole, refusals_do_not_touch_others, grouped_writes_have_their_own_outcomes,
            grouped_batches_keep_their_order, writes_without_effect_have_an_order, many_readers, check_answers,
        ]);
        $crate::store_contract!(@module $factory, random: [
            one_by_one_as_the_reference, at_once_as_in_some_order, random_queries, pages_of_indexed_alternatives,
        ]);
        $crate::store_contract!(@module $factory, round_trips: [
            every_resource_reads_back_or_is_rejected, unreadable_documents_are_left_out_of_pages,
        ]);
    };
    (@module $factory:expr, $module:ident: [$($name:ident),* $(,)?]) => {
        mod $module {
            use super::*;
            $(
                #[tokio::test]
                async fn $name() {
                    let Some(factory) = $factory.await else { return };
                    $crate::contract::$module::$name(&factory).await;
                }
            )*
        }
    };
}
