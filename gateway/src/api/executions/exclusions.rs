//! The `not.…` conditions of bulk changes. One that had no effect would change the executions that it is meant to spare.

use api::executions::ExecutionFilter;
use domain::Services;
use domain::executions::record::unfinished;
use model::{Action, Collection, Execution, Key, Resource, Rule, Status, TriggerType, User};
use store::{Condition, Query};

use super::conditions;
use crate::http::{ApiError, Filter, Result};

/// Maximum number of values in one exclusion.
const MAX_VALUES: usize = 100;
/// Maximum number of unfinished workflows that are searched for tasks.
const MAX_WORKFLOWS: usize = 100_000;

/// Returns each exclusion with its field and value.
fn given(filter: &ExecutionFilter) -> Vec<(Filter, &'static str, &str)> {
    let exclusions = conditions::filters(filter).into_iter().filter_map(|(filter, value)| match filter {
        Filter::NotTexts(field) | Filter::NotPatterns(field) => Some((filter, field, value.as_deref()?)),
        _ => None,
    });
    exclusions.collect()
}

/// Returns 400 for an excluded value that names nothing.
pub async fn check(services: &Services, filter: &ExecutionFilter) -> Result<()> {
    for (_, field, values) in given(filter) {
        let name = format!("not.{field}");
        let refuse = |text: String| ApiError::bad_request(format!("The condition \"{name}\" {text}.")).field(&name);
        let values: Vec<&str> = values.split_terminator(',').collect();
        if values.len() > MAX_VALUES {
            return Err(refuse(format!("has more than {MAX_VALUES} values")));
        }
        for value in values {
            if let Some(expected) = find_mismatch(services, field, value).await? {
                return Err(refuse(format!("would exclude nothing for \"{value}\": expected {expected}")));
            }
        }
    }
    Ok(())
}

/// Returns what the field expects, unless the value names something that exists or has executions.
async fn find_mismatch(services: &Services, field: &'static str, value: &str) -> Result<Option<&'static str>> {
    let select = |key| match value.strip_suffix('*').filter(|_| field == "action") {
        Some(prefix) => Query::filter(Condition::Prefix(key, prefix.to_owned())),
        None => Query::eq(key, value),
    };
    let (collection, key, expected): (&Collection, _, _) = match field {
        "action" => (Action::COLLECTION, "ref", "the ref of an action, or a prefix such as \"core.*\""),
        "rule" => (Rule::COLLECTION, "name", "the name of a rule, without its pack"),
        "trigger_type" => (TriggerType::COLLECTION, "name", "the name of a trigger type, without its pack"),
        "status" => return Ok(Status::ALL.iter().all(|status| status.as_str() != value).then_some("a status")),
        _ if value == services.settings.system_user => return Ok(None),
        _ => (User::COLLECTION, "name", "the name of a user who has logged in or has executions"),
    };
    let is_known = services.store.count_up_to(collection, &select(key), 1).await? > 0
        || services.store.count_up_to(Execution::COLLECTION, &select(field), 1).await? > 0;
    Ok((!is_known).then_some(expected))
}

/// Returns the condition that leaves out the tasks of excluded workflows, at any depth; `None` without exclusions. Tasks
/// of completed workflows are left out too.
pub async fn spare_tasks(services: &Services, filter: &ExecutionFilter) -> Result<Option<Condition>> {
    let mut included = Query::all();
    for (filter, _, value) in given(filter) {
        included.conds.extend(filter.conds(value)?);
    }
    if included.conds.is_empty() {
        return Ok(None);
    }
    included.conds.extend(unfinished::workflows().conds);
    let (mut workflows, mut level) = (Vec::new(), Condition::Absent("parent"));
    while workflows.len() <= MAX_WORKFLOWS {
        let query = included.clone().and(level).limit(MAX_WORKFLOWS as u64 + 1);
        let ids = services.store.ids(Execution::COLLECTION, &query).await?;
        if ids.is_empty() {
            let tasks = Condition::In("parent", workflows);
            return Ok(Some(Condition::Either(vec![Condition::Absent("parent")], vec![tasks])));
        }
        let found: Vec<Key> = ids.into_iter().map(Key::from).collect();
        workflows.extend_from_slice(&found);
        level = Condition::In("parent", found);
    }
    Err(ApiError::bad_request(format!(
        "More than {MAX_WORKFLOWS} workflows are unfinished. Add \"parent\": \"null\" to leave out their tasks."
    )))
}
