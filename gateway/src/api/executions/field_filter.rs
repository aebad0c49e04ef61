//! StackStorm's advanced filter of executions: `filter=parameters.host:web1 status:failed`.

use std::time::{Duration, Instant};

use budget::Budget;
use domain::executions::show::stored_text::{StoredText, StoredTextReader};
use domain::executions::show::view::{self, ViewOptions};
use model::{Execution, Id, Json, ResultValue, Versioned};
use serde_json::Value;
use store::Condition;

use super::attributes;
use crate::http::{ApiError, List, RequestContext, Result, Scan};
use crate::lookup;

/// Paths that have a field in the store.
const INDEXED: [(&str, &str); 10] = [
    ("action.ref", "action"),
    ("context.user", "user"),
    ("liveaction.id", "liveaction"),
    ("parent", "parent"),
    ("rule.name", "rule"),
    ("runner.name", "runner"),
    ("status", "status"),
    ("trigger.name", "trigger"),
    ("trigger_instance.id", "trigger_instance"),
    ("trigger_type.name", "trigger_type"),
];
/// Attributes that a path can lead into.
const OBJECTS: &str =
    "action runner liveaction parameters result context trigger trigger_type trigger_instance rule log";
/// Maximum number of executions that are skipped by their stored text, in addition to `api.max_rows`.
const MAX_SKIPPED: u64 = 450_000;
/// Time in which a page must be found.
const MAX_SEARCH_TIME: Duration = Duration::from_secs(10);
/// Time after which matches beyond the page are no longer counted.
const MAX_COUNTING_TIME: Duration = Duration::from_secs(1);

#[derive(Debug)]
struct Term {
    attribute: String,
    path: Vec<String>,
    value: String,
}

impl Term {
    fn is_in_stored_text(&self) -> bool {
        matches!(self.attribute.as_str(), "parameters" | "result")
    }

    /// Returns `true` if the stored text shows that the term doesn't hold.
    fn excludes(&self, stored: &StoredText<'_>) -> bool {
        let value = match (self.attribute.as_str(), stored.result) {
            ("parameters", _) => serde_json::from_str(stored.parameters).ok(),
            ("result", Some(result)) => match serde_json::from_str(result) {
                Ok(ResultValue::Inline(value)) => Some(value),
                Ok(ResultValue::Blob { .. }) | Err(_) => None,
            },
            _ => None,
        };
        value.is_some_and(|value| !has(&value, &self.path, &self.value))
    }
}

/// Terms that only the executions themselves can answer.
#[derive(Debug)]
pub struct FieldFilter(Vec<Term>);

impl FieldFilter {
    /// Parses the request's filter. Terms with an index replace the list's conditions on the same field; the others are
    /// returned.
    pub fn parse(filter: &[String], list: &mut List) -> Result<Option<Self>> {
        let mut terms = Vec::new();
        for text in filter.iter().flat_map(|terms| terms.split_whitespace()) {
            let (path, value) = text.split_once(':').ok_or_else(|| {
                ApiError::bad_request(format!("invalid format for filter \"{text}\" (expected FIELD:VALUE)"))
            })?;
            if let Some((_, field)) = INDEXED.into_iter().find(|(indexed, _)| *indexed == path) {
                list.find.conds.retain(|condition| condition.field() != Some(field));
                list.find.conds.push(Condition::Eq(field, value.into()));
                continue;
            }
            let mut names = path.split('.').map(str::to_owned);
            let term = Term { attribute: names.next().unwrap_or_default(), path: names.collect(), value: value.into() };
            let is_object = OBJECTS.split(' ').any(|name| name == term.attribute);
            let unknown = if attributes::is_known(&term.attribute) { term.path.first() } else { Some(&term.attribute) };
            if let Some(name) = unknown.filter(|_| !is_object) {
                return Err(ApiError::bad_request(format!("Cannot resolve field \"{name}\"")));
            }
            terms.push(term);
        }
        Ok((!terms.is_empty()).then_some(Self(terms)))
    }

    /// Limits the list to the matches on its page, and returns the number of all matches that were seen.
    pub async fn apply(&self, ctx: &RequestContext, list: &mut List, has_after: bool) -> Result<u64> {
        let (begun, most) = (Instant::now(), ctx.gateway.options.limits.max_rows);
        let mut find = list.find.clone();
        // With `after`, the offset skips stored executions. Otherwise it skips matches.
        let skipped = if has_after { 0 } else { std::mem::take(&mut find.offset) };
        let end = list.page.limit.map_or(u64::MAX, |limit| skipped.saturating_add(limit));
        let reader = self.0.iter().any(Term::is_in_stored_text).then(StoredTextReader::default);
        let max_read = if reader.is_some() { most.saturating_add(MAX_SKIPPED) } else { most };
        let (mut scan, mut parsed) = (Scan::<Execution>::new(ctx.services(), find, max_read), 0);
        let (mut read, mut total, mut page): (u64, u64, Vec<Id>) = (0, 0, Vec::new());
        while parsed < most {
            let Some(document) = scan.next().await? else { break };
            if total < end && begun.elapsed() > MAX_SEARCH_TIME {
                return Err(too_many(read));
            }
            if total >= end && begun.elapsed() > MAX_COUNTING_TIME {
                break;
            }
            read += 1;
            if let Some(reader) = &reader
                && let Some(stored) = reader.read(ctx.services(), &document).await
                && self.0.iter().any(|term| term.excludes(&stored))
            {
                continue;
            }
            parsed += 1;
            let Ok(execution) = Budget::unit(lookup::parse::<Execution>(document)).await else { continue };
            match Budget::unit(self.matches(ctx, &execution)).await {
                Ok(true) => {
                    page.extend((skipped..end).contains(&total).then_some(execution.id));
                    total += 1;
                }
                Err(error) if !error.is_unreadable => return Err(error),
                Ok(false) | Err(_) => {}
            }
        }
        if total < end && scan.has_more() {
            return Err(too_many(read));
        }
        list.find.conds.push(Condition::IdIn(page));
        (list.find.offset, list.page.offset) = (0, 0);
        Ok(total)
    }

    async fn matches(&self, ctx: &RequestContext, execution: &Versioned<Execution>) -> Result<bool> {
        // Secrets are masked here, so nobody can guess them by filtering.
        let options = ViewOptions { with_blobs: true, ..ViewOptions::default() };
        let wants = |name: &str| self.0.iter().any(|term| term.attribute == name);
        let shown = view::execution_parts(ctx.services(), execution, options, &wants).await?.into_fields();
        let holds =
            |term: &Term| shown.get(&term.attribute).is_some_and(|value| has_in_parts(value, &term.path, &term.value));
        Ok(self.0.iter().all(holds))
    }
}

fn too_many(read: u64) -> ApiError {
    ApiError::bad_request(format!(
        "The filter didn't fill the page within {read} executions, and there are more: narrow the search with \
         \"action\", \"status\" or \"timestamp_gt\"."
    ))
}

/// Like [`has`], but parses one part at a time.
fn has_in_parts(json: &Json, path: &[String], wanted: &str) -> bool {
    let below = |member: Option<&Json>| member.is_some_and(|member| has_in_parts(member, &path[1..], wanted));
    match json {
        Json::List(items) => {
            below(path.first().and_then(|index| items.get(index.parse::<usize>().ok()?)))
                || items.iter().any(|item| has_in_parts(item, path, wanted))
        }
        Json::Object(members) => below(path.first().and_then(|name| members.get(name))),
        part => has(&part.value(), path, wanted),
    }
}

/// Returns `true` if the value at the path is spelled like `wanted`. In an array, any element may match, or the one
/// that the path numbers.
fn has(value: &Value, path: &[String], wanted: &str) -> bool {
    match (value, path) {
        (Value::Array(items), _) => {
            let numbered =
                path.split_first().and_then(|(index, rest)| Some((items.get(index.parse::<usize>().ok()?)?, rest)));
            numbered.is_some_and(|(item, rest)| has(item, rest, wanted))
                || items.iter().any(|item| has(item, path, wanted))
        }
        (Value::Object(members), [name, rest @ ..]) => {
            members.get(name).is_some_and(|member| has(member, rest, wanted))
        }
        (Value::String(text), []) => text == wanted,
        (Value::Number(number), []) => wanted.parse().is_ok_and(|parsed: serde_json::Number| parsed == *number),
        (Value::Bool(flag), []) => wanted.parse() == Ok(*flag),
        _ => false,
    }
}
