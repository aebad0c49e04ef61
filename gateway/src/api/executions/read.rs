//! Reading executions: lists, single executions, children, attributes, filters.

use std::cmp::Reverse;
use std::collections::HashMap;
use std::sync::Arc;

use auth::Permission;
use domain::execution_view::{self, ViewOptions};
use futures::future::try_join_all;
use model::{Execution, Id, Key, Object, Versioned};
use serde_json::{Map, Value};
use store::{Condition, Order, Query as Find, StoreExt};

use super::field_filter::FieldFilter;
use super::search::{Search, apply_order};
use super::{find, row, visibility};
use crate::api::texts;
use crate::http::{
    ApiError, List, Projection, Reply, RequestContext, Result, View, continue_after, list_found, with_total,
};

/// Adds what masking needs of action and runner where only parts of them are requested.
fn add_masking_keys(projection: &mut Projection) {
    let paths = &mut projection.include;
    for (top, keys) in [
        ("action", &["uid", "ref", "pack", "parameters", "output_schema"][..]),
        ("runner", &["name", "runner_parameters", "output_key"][..]),
    ] {
        if paths.iter().any(|path| path.split_once('.').is_some_and(|(first, _)| first == top)) {
            paths.extend(keys.iter().map(|key| format!("{top}.{key}")));
        }
    }
}

pub async fn list(ctx: RequestContext) -> Result<Reply> {
    let mut list = List::parse(&ctx)?;
    let filter = FieldFilter::parse(&ctx, &mut list)?;
    apply_order(&ctx.query, &mut list);
    list.find.conds.extend(visibility::conditions(&ctx).await?);
    continue_after(&ctx, &mut list, "execution", |last| visibility::shows(&ctx, last)).await?;
    let Some(filter) = filter else { return answer(ctx, list).await };
    if Search::parse(&ctx)?.is_some() {
        return Err(ApiError::bad_request("\"filter\" can't be combined with \"contains\" or \"min_seconds\"."));
    }
    let total = filter.apply(&ctx, &mut list).await?;
    Ok(with_total(answer(ctx, list).await?, total))
}

async fn answer(ctx: RequestContext, mut list: List) -> Result<Reply> {
    if ctx.query.text("view") == Some("row") {
        return match Search::parse(&ctx)? {
            Some(search) => {
                search.narrow(&mut list);
                list_found(ctx, list, &search).await
            }
            None => row::list(ctx, list).await,
        };
    }
    add_masking_keys(&mut list.projection);
    let with_blobs = !list.projection.include.is_empty() && list.projection.shows("result");
    let without_children = !list.projection.shows("children");
    let options = ViewOptions { show_secrets: ctx.show_secrets()?, with_blobs, without_children, fresh: false };
    let projection = Arc::new(list.projection.clone());
    let show = move |ctx: Arc<RequestContext>, row: Versioned<Execution>| {
        let projection = projection.clone();
        async move {
            let wants = |name: &str| name == "id" || projection.shows(name);
            Ok(execution_view::execution_parts(ctx.services(), &row, options, &wants).await?)
        }
    };
    // New children of a workflow don't change the revision of its own document.
    let is_lasting: fn(&Execution) -> bool =
        if without_children { |_| true } else { |execution| !execution.action_is_workflow };
    list.answer(ctx, View::each(show).cached(format!("{options:?}"), is_lasting)).await
}

const MAX_RESULT_SIZE: i64 = 14 * 1024 * 1024;

pub async fn get(ctx: RequestContext) -> Result<Reply> {
    let attributes = &ctx.list_spec()?.attributes;
    let mut projection = Projection::parse(&ctx, attributes)?;
    add_masking_keys(&mut projection);
    let max_result_size = ctx.query.integer("max_result_size")?;
    if let Some(max) = max_result_size
        && !(0..=MAX_RESULT_SIZE).contains(&max)
    {
        return Err(ApiError::bad_request(format!(
            "max_result_size query parameter must be between 0 and {MAX_RESULT_SIZE}"
        )));
    }
    let execution = find(&ctx, Permission::ExecutionView).await?;
    let fits = max_result_size.is_none_or(|max| execution.result_size <= max.unsigned_abs());
    let with_blobs = fits && projection.shows("result");
    let without_children = !projection.shows("children");
    let options = ViewOptions { show_secrets: ctx.show_secrets()?, with_blobs, without_children, fresh: false };
    let mut object = execution_view::execution(ctx.services(), &execution, options).await?;
    if !fits {
        object.remove("result");
    }
    Reply::versioned(&projection.apply(attributes, object), &execution)
}

/// `GET /executions/{id}/attribute/{attribute}`: the bare value.
pub async fn attribute(ctx: RequestContext) -> Result<Reply> {
    const ATTRIBUTES: [&str; 3] = ["result", "trigger_instance", "status"];
    let name = ctx.params.get("attribute");
    if !ATTRIBUTES.contains(&name) {
        return Err(ApiError::bad_request(format!(
            "Invalid attribute \"{name}\" specified. Valid attributes are: {}",
            ATTRIBUTES.join(", ")
        )));
    }
    let execution = find(&ctx, Permission::ExecutionView).await?;
    let value = match name {
        "status" => Value::from(execution.status.as_str()),
        "result" => execution_view::shown_result(ctx.services(), &execution, ctx.show_secrets()?).await?,
        _ => {
            let options = ViewOptions { show_secrets: ctx.show_secrets()?, ..ViewOptions::default() };
            let wants = |part: &str| part == name;
            let mut shown = execution_view::execution_parts(ctx.services(), &execution, options, &wants).await?;
            shown.remove(name).unwrap_or_else(|| Value::Object(Map::new()))
        }
    };
    Reply::json(&value)
}

const MAX_DESCENDANTS: usize = 10_000;

/// `GET /executions/{id}/children`: all descendants, depth first.
pub async fn children(ctx: RequestContext) -> Result<Reply> {
    let depth = ctx.query.integer("depth")?.unwrap_or(-1);
    let parent = find(&ctx, Permission::ExecutionView).await?;
    let found = descendants(&ctx, parent.id, depth).await?;
    let mut ordered = depth_first(&parent, found);
    if ctx.query.text("result_fmt") == Some("sorted") {
        ordered.sort_by_key(|execution| execution.start_timestamp);
    }
    let services = ctx.services();
    let options = ViewOptions::default();
    let items: Vec<Object> =
        try_join_all(ordered.iter().map(|execution| execution_view::execution(services, execution, options))).await?;
    Reply::json(&items)
}

/// Returns the descendants of an execution level by level: down to `depth`, or all if that is negative.
async fn descendants(ctx: &RequestContext, id: Id, depth: i64) -> Result<Vec<Versioned<Execution>>> {
    let mut found: Vec<Versioned<Execution>> = Vec::new();
    let mut parents: Vec<Key> = vec![id.into()];
    let mut level = 0;
    while !parents.is_empty() && (depth < 0 || level < depth) {
        let room = MAX_DESCENDANTS + 1 - found.len();
        let find =
            Find::filter(Condition::In("parent", parents)).order(Order::Asc("start_timestamp")).limit(room as u64);
        let children = ctx.services().store.find_all::<Execution>(&find).await?;
        parents = children.iter().map(|child| child.id.into()).collect();
        found.extend(children);
        if found.len() > MAX_DESCENDANTS {
            return Err(ApiError::bad_request(format!(
                "The execution has more than {MAX_DESCENDANTS} descendants: specify a \"depth\", or list them by \
                 \"parent\"."
            )));
        }
        level += 1;
    }
    Ok(found)
}

fn depth_first(parent: &Execution, mut found: Vec<Versioned<Execution>>) -> Vec<Versioned<Execution>> {
    found.sort_by_key(|child| Reverse((child.start_timestamp, child.id)));
    let mut by_parent: HashMap<Id, Vec<Versioned<Execution>>> = HashMap::new();
    for execution in found {
        if let Some(parent) = execution.parent {
            by_parent.entry(parent).or_default().push(execution);
        }
    }
    let mut ordered = Vec::new();
    let mut open = by_parent.remove(&parent.id).unwrap_or_default();
    while let Some(execution) = open.pop() {
        let children = by_parent.remove(&execution.id).unwrap_or_default();
        ordered.push(execution);
        open.extend(children);
    }
    ordered
}

const MAX_FILTER_VALUES: u64 = 1000;

/// `GET /executions/views/filters`: the values that lists can be filtered by; with `q`, those that begin with it.
pub async fn filters(ctx: RequestContext) -> Result<Reply> {
    const TYPES: [&str; 7] = ["action", "status", "rule", "runner", "trigger", "trigger_type", "user"];
    let wanted = ctx.query.list("types");
    let start = ctx.query.text("q");
    let store = &ctx.services().store;
    let collection = <Execution as model::Resource>::COLLECTION;
    let visible = Find { conds: visibility::conditions(&ctx).await?, ..Find::default() };
    // An execution that no rule started has neither rule, trigger nor trigger type.
    let without_cause = visible.clone().and(Condition::Absent("rule"));
    let has_causeless = store.count_up_to(collection, &without_cause, 1).await? > 0;
    let mut filters = Object::new();
    for field in TYPES.into_iter().filter(|name| wanted.is_empty() || wanted.contains(name)) {
        let mut matching = visible.clone();
        matching.conds.extend(start.map(|start| Condition::Prefix(field, start.to_owned())));
        let keys = store.distinct(collection, field, &matching, MAX_FILTER_VALUES).await?;
        let mut values: Vec<Value> = texts(keys).map(Value::from).collect();
        if has_causeless && start.is_none() && matches!(field, "rule" | "trigger" | "trigger_type") {
            values.insert(0, Value::Null);
        }
        filters.insert(field.to_owned(), values.into());
    }
    Reply::json(&filters)
}
