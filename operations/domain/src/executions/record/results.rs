//! Storage of results: small ones in their executions, large ones as blobs.

use model::resource::stored_json::{self, MAX_RESULT_DEPTH};
use model::{Execution, Id, Json, ResultValue};
use serde_json::{Value, json};
use store::{StoreError, StoreExt};

use crate::executions::StoredExecution;
use crate::{DomainError, Result, Services};

/// Size of the part of a large result that is kept in the document, in bytes.
const PREVIEW_BYTES: usize = 1024;

/// A result in the form in which an execution has it.
#[derive(Debug)]
pub struct StoredResult {
    pub(crate) value: Option<ResultValue>,
    /// Size of the whole result in bytes.
    size: u64,
    /// Set if the real result was too large, and an error was stored in its place.
    pub(crate) is_substitute: bool,
}

#[derive(Debug, thiserror::Error)]
#[error(
    "the result has {size} bytes, more than runners.max_result_size = {limit}: raise the limit, or write the data to \
     a file"
)]
pub struct ResultSizeError {
    size: u64,
    limit: usize,
}

impl StoredResult {
    pub fn inline(result: Value) -> Self {
        Self::new(result.to_string().len() as u64, Some(ResultValue::Inline(result)))
    }

    pub(crate) fn substitute(error: &ResultSizeError) -> Self {
        Self { is_substitute: true, ..Self::inline(json!({"error": error.to_string(), "traceback": ""})) }
    }

    const fn new(size: u64, value: Option<ResultValue>) -> Self {
        Self { value, size, is_substitute: false }
    }

    pub fn assign_to(&self, execution: &mut Execution) {
        execution.result.clone_from(&self.value);
        execution.result_size = self.size;
        execution.failure = None;
    }

    /// Deletes the blob unless the execution refers to it, or its attempt may still end with it. `finished` is the outcome
    /// of storing the result.
    pub(crate) async fn delete_if_orphaned(
        &self,
        services: &Services,
        claimed: &Execution,
        finished: &Result<StoredExecution>,
    ) {
        let is_over = |now: &Execution| now.status.is_completed() || now.attempt > claimed.attempt;
        self.delete_unless_needed(services, claimed.id, finished, is_over).await;
    }

    /// Deletes the blob unless the execution refers to it after a change that isn't repeated.
    pub async fn delete_if_rejected(&self, services: &Services, execution: Id, changed: &Result<StoredExecution>) {
        self.delete_unless_needed(services, execution, changed, |_| true).await;
    }

    /// Keeps the blob after an unknown outcome, and as long as `is_over` says that the execution may still get it.
    async fn delete_unless_needed(
        &self,
        services: &Services,
        id: Id,
        changed: &Result<StoredExecution>,
        is_over: impl Fn(&Execution) -> bool + Send,
    ) {
        let Some(blob) = self.value.as_ref().and_then(ResultValue::blob) else { return };
        let refers = |execution: &Execution| execution.result.as_ref().and_then(ResultValue::blob) == Some(blob);
        let is_orphaned = match changed {
            Ok(changed) => !refers(changed),
            Err(DomainError::Store(error)) if error.is_retryable() => false,
            Err(error) => match services.store.read::<Execution>(id).await {
                Ok(Some(now)) => (matches!(error, DomainError::Store(_)) || is_over(&now)) && !refers(&now),
                Ok(None) => true,
                Err(_) => false,
            },
        };
        if is_orphaned {
            delete_blob(services, id, blob).await;
        }
    }
}

/// Stores a large result as a blob, and returns what the execution gets. The deepest parts of a result that is nested too
/// deeply become text.
///
/// The blob's id is the hash of execution, attempt and content, so each blob belongs to one attempt and is deleted with
/// its execution.
pub async fn store_result(
    services: &Services,
    execution: &Execution,
    mut result: Json,
) -> Result<Result<StoredResult, ResultSizeError>> {
    if result.is_null() {
        return Ok(Ok(StoredResult::new(0, None)));
    }
    let (inline, limit) = (services.settings.inline_result_limit, services.settings.max_result_size);
    if is_light(&result, inline) {
        let mut value = result.into_value();
        stored_json::flatten_result(&mut value);
        let size = value.to_string().len();
        if size <= inline {
            return Ok(Ok(StoredResult::new(size as u64, Some(ResultValue::Inline(value)))));
        }
        result = value.into();
    }
    let (start, id, attempt) = (execution.start_timestamp, execution.id.to_string(), execution.attempt.to_string());
    let serialise = move || {
        let text = result.to_text();
        let text = stored_json::flatten_text(&text, MAX_RESULT_DEPTH).unwrap_or(text);
        let blob = (text.len() <= limit).then(|| Id::derive("result", start, &[&id, &attempt, &text]));
        stored_json::check(&text, MAX_RESULT_DEPTH).map(|()| (text, blob))
    };
    let serialised = tokio::task::spawn_blocking(serialise).await;
    let (text, blob) =
        serialised.map_err(|error| DomainError::Internal(error.to_string()))?.map_err(StoreError::from)?;
    let size = text.len() as u64;
    let Some(blob) = blob else { return Ok(Err(ResultSizeError { size, limit })) };
    let preview = text[..text.floor_char_boundary(PREVIEW_BYTES)].to_owned();
    services.store.put_blob(blob, text.into_bytes()).await?;
    Ok(Ok(StoredResult::new(size, Some(ResultValue::Blob { blob, preview }))))
}

/// Deletes a blob that its execution doesn't refer to. A failure only wastes space, and is logged.
pub(crate) async fn delete_blob(services: &Services, execution: Id, blob: Id) {
    if let Err(error) = services.store.delete_blob(blob).await {
        tracing::warn!(%execution, %blob, %error, "can't delete an unused result from the store");
    }
}

/// Returns `true` if the text of a result may have at most `limit` bytes.
fn is_light(result: &Json, limit: usize) -> bool {
    // An unparsed value takes a few times its length.
    result.as_parsed().map_or_else(|| result.footprint() / 4 <= limit, |value| !is_heavier(value, limit))
}

/// Returns `true` if the texts and members of a value take more than `limit` bytes. Stops as soon as they do, so that a
/// large value doesn't block the thread for long.
fn is_heavier(value: &Value, limit: usize) -> bool {
    fn room_after(value: &Value, room: usize) -> Option<usize> {
        let room = room.checked_sub(1 + value.as_str().map_or(0, str::len))?;
        match value {
            Value::Array(items) => items.iter().try_fold(room, |room, item| room_after(item, room)),
            Value::Object(members) => {
                members.iter().try_fold(room, |room, (name, item)| room_after(item, room.checked_sub(name.len())?))
            }
            _ => Some(room),
        }
    }
    room_after(value, limit).is_none()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_are_heavier_than_any_smaller_limit() {
        for (value, weight) in [
            (json!(null), 1),
            (json!("four"), 5),
            (json!([1, [2, "x"]]), 6),
            (json!({"name": {"a": "b"}, "c": true}), 11),
        ] {
            assert!(!is_heavier(&value, weight) && is_heavier(&value, weight - 1), "{value}");
        }
    }
}
