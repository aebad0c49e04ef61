//! `core.notify`: adds a message for a route to the outbox. It never sees the route's credentials.

use async_trait::async_trait;
use domain::executions::record::secrets;
use domain::secrets::masking::Masker;
use model::outbox::{Notification, NotificationKind};
use model::{FileRef, Status};
use serde_json::json;

use crate::runner::{Attempt, AttemptError, AttemptOutcome, Runner};
use crate::shell::execute::text;
use crate::worker::until_store_answers;

/// A longer text is cut, because a part of a message is better than none.
const MAX_TEXT_CHARS: usize = 100_000;

pub struct Notify;

#[async_trait]
impl Runner for Notify {
    async fn run(&self, run: &mut Attempt<'_>) -> Result<AttemptOutcome, AttemptError> {
        let parameters = &run.parameters.action;
        let route = text(parameters, "route").unwrap_or_default();
        let masker = Masker::new(&run.secrets.lock());
        let [subject, body] =
            ["subject", "text"].map(|name| masker.mask_text(text(parameters, name).unwrap_or_default()));
        let mut message = Notification::new(NotificationKind::Message, shorten(subject), shorten(body));
        // The attempt's parameters have paths in place of the files. Admission has checked the stored ones.
        let files = secrets::parameters(run.services, run.execution)?.get("files").cloned().unwrap_or_default();
        message.files = serde_json::from_value::<Option<Vec<FileRef>>>(files)?.unwrap_or_default();
        for file in &mut message.files {
            file.name = masker.mask_text(&file.name);
        }
        let (services, execution) = (run.services, run.execution);
        let sent =
            until_store_answers(&run.stop, || domain::routes::send(services, execution, route, message.clone())).await;
        let id = sent.ok_or_else(|| AttemptError::new("the session ended before the message was queued"))??;
        Ok(AttemptOutcome::new(Status::Succeeded, json!({"route": route, "message_id": id})))
    }
}

fn shorten(mut text: String) -> String {
    if let Some((end, _)) = text.char_indices().nth(MAX_TEXT_CHARS) {
        text.replace_range(end.., "…");
    }
    text
}
