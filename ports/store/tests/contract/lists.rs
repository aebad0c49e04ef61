//! Fields with several texts.

use model::{Key, Keys};

use super::{DOCS, Factory, batch, delete, found, id, insert, insert_or_ignore, text, update};
use crate::{Condition, Histogram, Order, Query, StoreError};

/// Returns the keys of the document `n`.
pub fn labeled(n: u64, labels: &[&str]) -> Keys {
    let list = Key::List(labels.iter().map(|label| (*label).to_owned()).collect());
    let tag = text(if n.is_multiple_of(2) { "even" } else { "odd" });
    vec![("name", n.to_string().into()), ("born", Key::Int(n.cast_signed())), ("tag", tag), ("labels", list)]
}

fn has(label: &str) -> Condition {
    Condition::Has("labels", label.to_owned())
}

pub async fn items_follow_their_documents(factory: &dyn Factory) {
    let store = factory.open("items").await;
    let with = async |label: &str| found(&*store, &Query::filter(has(label))).await;
    let many = Vec::from_iter((0..10_000).map(|n| format!("host{n}")));
    let many = Vec::from_iter(many.iter().map(String::as_str));
    let lists: [&[&str]; 4] = [&["a", "b", "a"], &["b", "\"ü"], &[], &many];
    store.commit(batch((1..).zip(lists).map(|(n, list)| insert(id(n), "{}", labeled(n, list))))).await.unwrap();
    assert_eq!([with("a").await, with("\"ü").await, with("host9999").await], [[id(1)], [id(2)], [id(4)]]);

    store.commit(batch([update(id(1), 1, "{}", labeled(1, &["b", "c"]))])).await.unwrap();
    store.commit(batch([insert_or_ignore(id(1), "{}", labeled(1, &["a"]))])).await.unwrap();
    for rejected in [
        vec![update(id(1), 1, "{}", labeled(1, &["a"]))],
        // The second document has this name.
        vec![update(id(1), 2, "{}", labeled(2, &["a"]))],
        vec![delete(id(1), Some(1))],
        vec![delete(id(1), None), insert(id(5), "{}", labeled(5, &["a"])), delete(id(2), Some(9))],
    ] {
        store.commit(batch(rejected)).await.unwrap_err();
        assert_eq!([with("a").await, with("b").await, with("c").await], [vec![], vec![id(1), id(2)], vec![id(1)]]);
    }

    store.commit(batch([delete(id(1), Some(2)), delete(id(4), None)])).await.unwrap();
    store.commit(batch([1, 4].map(|n| insert(id(n), "{}", labeled(n, &[]))))).await.unwrap();
    assert!(with("c").await.is_empty() && with("host0").await.is_empty());
    factory.close("items").await;
    assert_eq!(found(&*factory.open("items").await, &Query::filter(has("b"))).await, [id(2)]);
}

pub async fn items_combine_with_queries(factory: &dyn Factory) {
    let store = factory.open("item-queries").await;
    let lists: [&[&str]; 5] = [&["a"], &["a", "b"], &["b"], &["a"], &["a", "c"]];
    store.commit(batch((1..).zip(lists).map(|(n, list)| insert(id(n), "{}", labeled(n, list))))).await.unwrap();
    let newest = Query::filter(has("a")).order(Order::Desc("born")).limit(9);
    for (cond, expected) in [
        (has("b"), vec![2]),
        (Condition::Lt("born", Key::Int(4)), vec![2, 1]),
        (Condition::among("tag", ["odd", "other"]), vec![5, 1]),
        (Condition::IdIn(vec![id(3), id(4)]), vec![4]),
        (Condition::IdAfter(id(2)), vec![5, 4]),
        (Condition::Either(vec![has("c")], vec![Condition::Eq("tag", text("even"))]), vec![5, 4, 2]),
    ] {
        let query = newest.clone().and(cond);
        assert_eq!(store.count(DOCS, &query).await.unwrap(), expected.len() as u64, "{query:?}");
        assert_eq!(found(&*store, &query).await, Vec::from_iter(expected.into_iter().map(id)), "{query:?}");
    }
    assert_eq!(found(&*store, &newest.offset(1).limit(2)).await, [id(4), id(2)]);
    assert_eq!(store.distinct(DOCS, "tag", &Query::filter(has("c")), 9).await.unwrap(), [text("odd")]);
    let histogram = Histogram { field: "born", from: 0, step: 5, steps: 1, by: "tag" };
    let steps = store.histogram(DOCS, &Query::filter(has("a")), &histogram).await.unwrap();
    assert_eq!(Vec::from_iter(steps.iter().map(|step| step.count)), [2, 1]);

    let no_list = Query::filter(Condition::Has("tag", "odd".into()));
    for misuse in [Query::eq("labels", "a"), Query::all().order(Order::Asc("labels")), no_list] {
        assert!(matches!(store.find(DOCS, &misuse).await, Err(StoreError::Misuse(_))), "{misuse:?}");
    }
}
