//! Number of executions over time, by status for the chart above the list, and by action for the list of actions.

use std::collections::BTreeMap;

use model::{Execution, Key, Object, Resource, Status, Timestamp};
use serde_json::{Value, json};
use store::{Condition, Histogram, Order, Query as Find, StoreExt};

use super::visibility;
use crate::http::{ApiError, List, Reply, RequestContext, Result, timestamp};

const MAX_BARS: i64 = 60;
const SECOND: i64 = 1_000_000;
const DAY: i64 = 86_400;
/// Lengths of a bar in seconds.
const LENGTHS: [i64; 18] = [1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1800, 3600, 7200, 10_800, 21_600, 43_200, DAY];

/// `GET /executions/views/histogram`: takes the same conditions as the list. Bars without executions are left out. With
/// `by=action`, a bar has the number of executions of each action instead of those with each status.
pub async fn get(ctx: RequestContext) -> Result<Reply> {
    let by = match ctx.query.text("by") {
        None | Some("status") => "status",
        Some("action") => "action",
        Some(other) => {
            return Err(ApiError::bad_request(format!("Executions are counted by status or action, not \"{other}\".")));
        }
    };
    let mut list = List::parse(&ctx)?;
    list.find.conds.extend(visibility::conditions(&ctx).await?);
    let mut find = Find { conds: list.find.conds, ..Find::default() };
    let time = |name: &str| ctx.query.text(name).map(timestamp).transpose();
    let end = time("timestamp_lt")?.unwrap_or_else(|| ctx.services().now());
    let store = &ctx.services().store;
    let start = match time("timestamp_gt")? {
        Some(start) => start,
        None => {
            let first = store.find_first::<Execution>(&find.clone().order(Order::Asc("start_timestamp"))).await?;
            first.map_or(end, |first| first.start_timestamp)
        }
    };
    let seconds = bar_length(end.as_micros().saturating_sub(start.as_micros()).max(0) / SECOND);
    let step = seconds * SECOND;
    let from = start.as_micros() - start.as_micros().rem_euclid(step);
    let steps = u32::try_from(end.as_micros().saturating_sub(from) / step + 1).unwrap_or(0);
    let histogram = Histogram { field: "start_timestamp", from, step, steps, by };
    if ctx.query.text("status").is_none() {
        // Every execution has one of them. With this condition, the index by status and time is enough for the counts.
        find = find.and(Condition::In("status", Status::ALL.into_iter().map(Key::from).collect()));
    }
    let mut bars: BTreeMap<u32, Object> = BTreeMap::new();
    for counted in store.histogram(Execution::COLLECTION, &find, &histogram).await? {
        bars.entry(counted.step).or_default().insert(counted.value, counted.count.into());
    }
    let start_of = |bar: u32| Timestamp::from_micros(from + i64::from(bar) * step);
    let bars: Vec<Value> =
        bars.into_iter().map(|(bar, counts)| json!({"start": start_of(bar), "counts": counts})).collect();
    Reply::json(&json!({"start": start_of(0), "end": end, "seconds": seconds, "bars": bars}))
}

/// Returns the length of a bar for this many seconds: the shortest usual one, or several days.
fn bar_length(seconds: i64) -> i64 {
    let usual = LENGTHS.into_iter().find(|length| seconds / length < MAX_BARS);
    usual.unwrap_or_else(|| (seconds / (MAX_BARS * DAY) + 1) * DAY)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bars_have_usual_lengths() {
        for (seconds, length) in [(0, 1), (59, 1), (60, 2), (3600, 120), (DAY, 1800), (60 * DAY, 2 * DAY)] {
            assert_eq!(bar_length(seconds), length, "{seconds}");
        }
        let year = 365 * DAY;
        assert!(year / bar_length(year) < MAX_BARS);
    }
}
