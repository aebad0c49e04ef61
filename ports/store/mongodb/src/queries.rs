//! Queries. All reads of one query use the same majority snapshot, so none sees half of a batch.

use std::cmp::Ordering;

use futures::TryStreamExt as _;
use model::{Collection, Id, Key, KeyKind};
use mongodb::ClientSession;
use mongodb::bson::{Bson, Document as Fields, doc};
use mongodb::error::Error;
use mongodb::options::{CollectionOptions, FindOptions, Hint, ReadConcern};
use store::keys::{check_query, kind_of};
use store::{Histogram, Order, Query, Result, StepCount};

use crate::documents::{column, filter, sort_fields, stored_id};
use crate::sharding::{self, Topology};
use crate::store::{Inner, retry_read};

type Stored = mongodb::Collection<Fields>;

/// Number of documents in one batch of a cursor; most results fit into one.
const CURSOR_BATCH_SIZE: u32 = 1_000;
/// Highest offset and limit that are sent. `mongos` rejects a query if their sum overflows.
const MAX_ROWS: u64 = i64::MAX.unsigned_abs() / 2;

/// Returns a collection for reads in snapshot sessions. The driver adds their read concern only to operations that have
/// none, and would send the client's default instead.
fn snapshots(inner: &Inner, collection: &Collection) -> Result<Stored> {
    let stored = inner.collection(collection)?;
    let options = CollectionOptions::builder().read_concern(ReadConcern::snapshot()).build();
    Ok(inner.database.collection_with_options(stored.name(), options))
}

async fn snapshot_session(inner: &Inner, stored: &Stored) -> Result<ClientSession, Error> {
    let mut session = inner.client.start_session().snapshot(true).await?;
    if inner.topology == Topology::Sharded {
        sharding::catch_up(&mut session, stored).await?;
    }
    Ok(session)
}

/// Returns the documents that a query finds, or only these fields of them.
pub(crate) async fn rows(
    inner: &Inner,
    collection: &Collection,
    query: &Query,
    only: Option<&'static [&'static str]>,
) -> Result<Vec<Fields>> {
    let stored = snapshots(inner, collection)?;
    let plan = Plan { only, max_bytes: query.max_bytes.unwrap_or(usize::MAX), ..Plan::new(collection, query)? };
    retry_read!(inner, {
        let mut session = snapshot_session(inner, &stored).await?;
        plan.run(&stored, &mut session).await?
    })
}

#[derive(Clone)]
struct Plan {
    filter: Fields,
    order: Vec<(String, bool)>,
    skip: u64,
    limit: Option<u64>,
    /// The first sort field is a time, which has few equal values and an index of its own.
    by_time: bool,
    /// Fields to return, so that the rest of the documents isn't read.
    only: Option<&'static [&'static str]>,
    /// Reading stops once the bodies are larger than this.
    max_bytes: usize,
}

impl Plan {
    fn new(collection: &Collection, query: &Query) -> Result<Self> {
        check_query(collection, query)?;
        let by_time = match query.order.first() {
            Some(Order::Asc(field) | Order::Desc(field)) => kind_of(collection, field)? == KeyKind::Int,
            None => false,
        };
        let (filter, order) = (filter(query), sort_fields(query));
        let (skip, limit) = (query.offset.min(MAX_ROWS), query.limit.map(|limit| limit.min(MAX_ROWS)));
        Ok(Self { filter, order, skip, limit, by_time, only: None, max_bytes: usize::MAX })
    }

    async fn run(&self, stored: &Stored, session: &mut ClientSession) -> Result<Vec<Fields>, Error> {
        if self.limit == Some(0) {
            return Ok(Vec::new());
        }
        let near = match self.by_time && self.skip > 0 {
            true => self.shortened(stored, session).await?,
            false => Some(self.clone()),
        };
        let Some(near) = near else { return Ok(Vec::new()) };
        // An index provides ascending order with equal keys sorted by id. For descending order, or more sort fields,
        // the server would read all matches to sort them.
        match near.limit {
            Some(limit) if near.by_time && !matches!(near.order[..], [(_, true)]) => {
                match near.by_leading_field(stored, session, limit).await? {
                    Some(rows) => Ok(rows),
                    None => near.one_by_one(stored, session, limit).await,
                }
            }
            _ => near.by_server(stored, session).await,
        }
    }

    /// The same page of a shorter list, which begins with the leading value that the page begins with. The index tells
    /// that value, and how many documents that have it come before the page. None if the page is behind the end.
    async fn shortened(&self, stored: &Stored, session: &mut ClientSession) -> Result<Option<Self>, Error> {
        let (leading, ascending) = &self.order[0];
        let (direction, before) = if *ascending { (1, "$lt") } else { (-1, "$gt") };
        let edge = stored
            .find(self.filter.clone())
            .sort(doc! {leading: direction, "_id": direction})
            .projection(doc! {leading: 1, "_id": 1})
            .skip(self.skip)
            .limit(1);
        let Some(edge) = all(edge.session(&mut *session).await?, session).await?.pop() else { return Ok(None) };
        let value = edge.get(leading).cloned().unwrap_or(Bson::Null);
        let earlier = doc! {leading: &value, "_id": {before: edge.get("_id")}};
        let skip = stored.count_documents(and(&self.filter, earlier)).session(&mut *session).await?;
        let rest = match (value, ascending) {
            // Documents without the field come first in this order, so nothing is left out.
            (Bson::Null, true) => Fields::new(),
            (Bson::Null, false) => doc! {leading: Bson::Null},
            (value, true) => doc! {leading: {"$gte": value}},
            (value, false) => doc! {leading: {"$not": {"$gt": value}}},
        };
        Ok(Some(Self { filter: and(&self.filter, rest), skip, ..self.clone() }))
    }

    async fn by_server(&self, stored: &Stored, session: &mut ClientSession) -> Result<Vec<Fields>, Error> {
        let mut sort = Fields::new();
        for (column, ascending) in &self.order {
            sort.insert(column, if *ascending { 1 } else { -1 });
        }
        sort.insert("_id", 1);
        let limit = self.limit.map(|limit| i64::try_from(limit).unwrap_or(i64::MAX));
        let options = FindOptions::builder().sort(sort).skip(self.skip).limit(limit).build();
        self.read(stored, session, self.filter.clone(), options).await
    }

    /// Reads in the order of the first field alone, which an index has in both directions, and sorts equal keys. Returns
    /// `None` if the documents are too large to be sorted here.
    async fn by_leading_field(
        &self,
        stored: &Stored,
        session: &mut ClientSession,
        limit: u64,
    ) -> Result<Option<Vec<Fields>>, Error> {
        let (leading, ascending) = &self.order[0];
        let sort = doc! {leading: if *ascending { 1 } else { -1 }};
        let wanted = self.skip.saturating_add(limit);
        let first = i64::try_from(wanted).unwrap_or(i64::MAX);
        let options = FindOptions::builder().sort(sort.clone()).limit(first).build();
        let mut rows = self.read(stored, session, self.filter.clone(), options).await?;
        if rows.len() as u64 == wanted
            && !self.is_full(&rows)
            && let Some(last) = rows.last().map(|row| row.get(leading).cloned())
        {
            rows.retain(|row| row.get(leading) != last.as_ref());
            let tie = match last {
                Some(value) => doc! {leading: value},
                None => doc! {leading: {"$exists": false}},
            };
            let options = FindOptions::builder().sort(sort).build();
            rows.extend(self.read(stored, session, and(&self.filter, tie), options).await?);
        }
        if self.is_full(&rows) {
            return Ok(None);
        }
        rows.sort_by(|a, b| self.compare(a, b));
        let skip = usize::try_from(self.skip).unwrap_or(usize::MAX);
        let take = usize::try_from(limit).unwrap_or(usize::MAX);
        Ok(Some(rows.into_iter().skip(skip).take(take).collect()))
    }

    /// Sorts only the keys, and then reads as many of their documents as fit.
    async fn one_by_one(&self, stored: &Stored, session: &mut ClientSession, limit: u64) -> Result<Vec<Fields>, Error> {
        let keys = Self { only: Some(&["_id"]), ..self.clone() }.by_leading_field(stored, session, limit).await?;
        let mut rows = Vec::new();
        for key in keys.unwrap_or_default() {
            rows.extend(self.read(stored, session, doc! {"_id": key.get("_id")}, FindOptions::default()).await?);
            if self.is_full(&rows) {
                break;
            }
        }
        Ok(rows)
    }

    fn is_full(&self, rows: &[Fields]) -> bool {
        rows.iter().map(body_size).sum::<usize>() > self.max_bytes
    }

    async fn read(
        &self,
        stored: &Stored,
        session: &mut ClientSession,
        filter: Fields,
        mut options: FindOptions,
    ) -> Result<Vec<Fields>, Error> {
        options.batch_size = Some(CURSOR_BATCH_SIZE);
        options.allow_disk_use = Some(true);
        if let Some(only) = self.only {
            let columns = self.order.iter().map(|(column, _)| column.as_str()).chain(only.iter().copied());
            options.projection = Some(columns.map(|column| (column.to_owned(), Bson::Int32(1))).collect());
        }
        let mut cursor = stored.find(filter).with_options(options).session(&mut *session).await?;
        let (mut rows, mut bytes) = (Vec::new(), 0);
        while bytes <= self.max_bytes
            && let Some(row) = cursor.next(session).await.transpose()?
        {
            bytes += body_size(&row);
            rows.push(row);
        }
        Ok(rows)
    }

    fn compare(&self, a: &Fields, b: &Fields) -> Ordering {
        let by_key = self.order.iter().map(|(column, ascending)| {
            let order = key(a.get(column)).cmp(&key(b.get(column)));
            if *ascending { order } else { order.reverse() }
        });
        by_key
            .fold(Ordering::Equal, Ordering::then)
            .then_with(|| a.get_object_id("_id").ok().cmp(&b.get_object_id("_id").ok()))
    }
}

fn body_size(row: &Fields) -> usize {
    row.get_str("body").map_or(0, str::len)
}

/// Both conditions; an empty one is none.
fn and(one: &Fields, other: Fields) -> Fields {
    match (one.is_empty(), other.is_empty()) {
        (true, _) => other,
        (_, true) => one.clone(),
        _ => doc! {"$and": [one.clone(), other]},
    }
}

/// Converts a stored key; missing keys sort first.
fn key(value: Option<&Bson>) -> Option<Key> {
    match value? {
        Bson::String(text) => Some(Key::Text(text.clone())),
        Bson::Int64(number) => Some(Key::Int(*number)),
        Bson::Int32(number) => Some(Key::Int(i64::from(*number))),
        _ => None,
    }
}

async fn all(mut cursor: mongodb::SessionCursor<Fields>, session: &mut ClientSession) -> Result<Vec<Fields>, Error> {
    cursor.stream(session).try_collect().await
}

/// Counts matching documents, up to `most` if it is given.
pub(crate) async fn count(inner: &Inner, collection: &Collection, query: &Query, most: Option<u64>) -> Result<u64> {
    let stored = snapshots(inner, collection)?;
    check_query(collection, query)?;
    // The server rejects a limit of 0.
    if most == Some(0) {
        return Ok(0);
    }
    let filter = filter(query);
    retry_read!(inner, {
        let mut session = snapshot_session(inner, &stored).await?;
        let mut count = stored.count_documents(filter.clone());
        if filter.is_empty() {
            // Counts the entries of the index instead of reading the documents.
            count = count.hint(Hint::Keys(doc! {"_id": 1}));
        }
        if let Some(most) = most {
            count = count.limit(most.min(i64::MAX.unsigned_abs()));
        }
        count.session(&mut session).await?
    })
}

pub(crate) async fn distinct(
    inner: &Inner,
    collection: &Collection,
    field: &str,
    query: &Query,
    limit: u64,
) -> Result<Vec<Key>> {
    let stored = snapshots(inner, collection)?;
    check_query(collection, query)?;
    // Unlike `$exists`, a range is answered by the index alone: the server steps from value to value.
    let least = match kind_of(collection, field)? {
        KeyKind::Int => Bson::Int64(i64::MIN),
        KeyKind::Text | KeyKind::List => Bson::String(String::new()),
    };
    if limit == 0 {
        return Ok(Vec::new());
    }
    let column = column(field);
    let pipeline = vec![
        doc! {"$match": and(&filter(query), doc! {&column: {"$gte": least}})},
        doc! {"$group": {"_id": format!("${column}")}},
        doc! {"$sort": {"_id": 1}},
        doc! {"$limit": i64::try_from(limit).unwrap_or(i64::MAX)},
    ];
    let found: Vec<Fields> = retry_read!(inner, {
        let mut session = snapshot_session(inner, &stored).await?;
        let mut cursor = stored.aggregate(pipeline.clone()).session(&mut session).await?;
        cursor.stream(&mut session).try_collect().await?
    })?;
    Ok(found.iter().filter_map(|row| key(row.get("_id"))).collect())
}

pub(crate) async fn histogram(
    inner: &Inner,
    collection: &Collection,
    query: &Query,
    histogram: &Histogram,
) -> Result<Vec<StepCount>> {
    let stored = snapshots(inner, collection)?;
    let query = histogram.part(query, 0, histogram.steps);
    check_query(collection, &query)?;
    kind_of(collection, histogram.by)?;
    let Histogram { from, step, .. } = *histogram;
    let (number, by) = (format!("${}", column(histogram.field)), column(histogram.by));
    let above_start = doc! {"$mod": [{"$subtract": [&number, from]}, step]};
    let start = doc! {"$subtract": [&number, above_start]};
    let pipeline = vec![
        doc! {"$match": and(&filter(&query), doc! {&by: {"$gte": ""}})},
        doc! {"$group": {"_id": {"start": start, "value": format!("${by}")}, "count": {"$sum": 1_i64}}},
        doc! {"$sort": {"_id": 1}},
    ];
    let found: Vec<Fields> = retry_read!(inner, {
        let mut session = snapshot_session(inner, &stored).await?;
        let mut cursor = stored.aggregate(pipeline.clone()).session(&mut session).await?;
        cursor.stream(&mut session).try_collect().await?
    })?;
    let step_count = |row: &Fields| {
        let id = row.get_document("_id").ok()?;
        Some(StepCount {
            step: u32::try_from((id.get_i64("start").ok()? - from) / step).ok()?,
            value: id.get_str("value").ok()?.to_owned(),
            count: u64::try_from(row.get_i64("count").ok()?).ok()?,
        })
    };
    Ok(found.iter().filter_map(step_count).collect())
}

/// Returns the id of a document that matches a filter.
pub(crate) async fn find_id(inner: &Inner, collection: &Collection, filter: Fields) -> Result<Option<Id>> {
    let stored = inner.collection(collection)?;
    let found = retry_read!(inner, stored.find_one(filter.clone()).projection(doc! {"_id": 1}).await?)?;
    Ok(found.as_ref().and_then(stored_id))
}
