//! Authors of the actions and files that users save through the API while RBAC is enabled.
//!
//! A record belongs to a content in a place. So it outlasts registrations, applies again when a former revision returns,
//! and doesn't apply to another content that an administrator installs. Records are blobs with derived ids, which never
//! change: another author of the same content gets the next number.

use std::path::Path;

use model::{Action, Id, Object};
use serde_json::{Value, json};

use super::rights::is_limited;
use crate::{DomainError, Result, Services};

/// Maximum number of times that the same content changes its author.
const MAX_RECORDS: usize = 100;

/// A content in its place: a file of a pack, or the fields of an action that decide what it runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Work(Id);

impl Work {
    fn new(fields: &Value) -> Self {
        Self(Id::of_content(fields.to_string().as_bytes()))
    }

    /// Identifies a file by its real path, relative to the pack.
    pub fn from_file(pack: &str, path: &Path, content: &[u8]) -> Self {
        Self::new(&json!(["file", pack, path.to_string_lossy(), Id::of_content(content)]))
    }

    pub fn from_metadata(pack: &str, name: &str, runner_type: &str, entry_point: &str, parameters: &Object) -> Self {
        let mut fields = json!(["action", pack, name, runner_type, entry_point, parameters]);
        fields.sort_all_objects();
        Self::new(&fields)
    }

    pub fn from_action(action: &Action) -> Self {
        Self::from_metadata(&action.pack, &action.name, &action.runner_type, &action.entry_point, &action.parameters)
    }

    fn record_id(self, number: usize) -> Id {
        Id::of_content(format!("author:{}:{number}", self.0).as_bytes())
    }

    /// Returns the number of records, and the author that the last one names. An empty record names none.
    async fn last_record(self, services: &Services) -> Result<(usize, Option<String>)> {
        let mut author = None;
        for number in 0..MAX_RECORDS {
            let Some(record) = services.store.get_blob(self.record_id(number)).await? else {
                return Ok((number, author));
            };
            let unreadable =
                |error: serde_json::Error| store::chunks::corrupt(self.record_id(number), error.to_string());
            author = serde_json::from_slice(&record).map_err(unreadable)?;
        }
        Ok((MAX_RECORDS, author))
    }

    /// Records a user as the author, before the content is saved. What an administrator saves has no author, like the
    /// content of an installed pack.
    pub async fn record_author(self, services: &Services, user: &str) -> Result<()> {
        if services.user_rights.get().is_none() {
            return Ok(());
        }
        let author = is_limited(services, user).await?.then_some(user);
        // Another request may take the same number, so the record is read back.
        for _ in 0..MAX_RECORDS {
            match self.last_record(services).await? {
                (_, known) if known.as_deref() == author => return Ok(()),
                (MAX_RECORDS, _) => break,
                (number, _) => {
                    services.store.put_blob(self.record_id(number), json!(author).to_string().into()).await?
                }
            }
        }
        Err(DomainError::Invalid(format!(
            "Different users have saved the same content {MAX_RECORDS} times: change something in it."
        )))
    }
}

/// Returns the authors of a workflow's action and of the file with its definition.
pub async fn authors(services: &Services, action: &Action, file: Work) -> Result<Vec<String>> {
    let ((_, of_action), (_, of_file)) =
        futures::try_join!(Work::from_action(action).last_record(services), file.last_record(services))?;
    let mut authors: Vec<String> = of_action.into_iter().chain(of_file).collect();
    authors.dedup();
    Ok(authors)
}
