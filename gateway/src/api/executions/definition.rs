//! The script or workflow that an execution ran, as it was then.

use std::time::{Duration, UNIX_EPOCH};

use api::executions::{ExecutionDefinition, GetExecutionDefinition};
use auth::{Permission, Target};
use content::install::history;
use content::revisions::{activation, bundle};
use domain::executions::record::draft;
use model::{Id, PackDeployment, PackRevision, ResourceSnapshot, Timestamp};
use store::StoreExt;

use super::find;
use crate::api::packs::files;
use crate::api::packs::revisions::shown_text;
use crate::http::{ApiError, Handler, RequestContext, Response, Result, Spec};

impl Handler for GetExecutionDefinition {
    const SPEC: Spec = Spec::requires("Get the script or workflow that an execution ran.", Permission::ExecutionView);

    /// Returns 404 if the action has no file, or if its content of that time isn't stored any more.
    async fn handle(self, ctx: RequestContext) -> Result<Response<ExecutionDefinition>> {
        let execution = find(&ctx, &self.id, Permission::ExecutionView).await?;
        let (reference, started) = (execution.registered_action(), execution.start_timestamp);
        ctx.require(Permission::ActionView, Target::action(reference))?;
        if let Some(text) = draft::definition(ctx.services(), &execution).await? {
            let path = "draft".to_owned();
            return Response::json(&ExecutionDefinition { path, text: Some(text), revision: None, is_current: false });
        }
        let snapshot = ctx.services().store.read::<ResourceSnapshot>(execution.action_snapshot).await?;
        let action = snapshot.map(|snapshot| snapshot.doc.body).unwrap_or_default();
        let entry_point = action["entry_point"].as_str().filter(|entry_point| !entry_point.is_empty());
        let no_file = || ApiError::not_found(format!("Action \"{reference}\" has no file."));
        let path = format!("actions/{}", entry_point.ok_or_else(no_file)?);
        let pack = reference.split_once('.').map_or("", |(pack, _)| pack);
        let gone = || {
            ApiError::not_found(format!(
                "File \"{path}\" may have changed since, and its previous content isn't stored."
            ))
        };
        let Some(current) = activation::desired_deployment(ctx.services(), pack).await? else {
            // The pack has no revisions.
            let text = unchanged_file(&ctx, pack, &path, started).await?.ok_or_else(gone)?;
            return Response::json(&ExecutionDefinition { path, text: Some(text), revision: None, is_current: true });
        };
        let former = history::of_pack(ctx.services(), pack).await?;
        let pinned = execution.pinned.as_ref().and_then(|pinned| pinned.packs.get(pack).copied());
        let revision = pinned.or_else(|| revision_at(&current, &former, started)).ok_or_else(gone)?;
        let bytes = ctx.services().store.get_blob(revision).await?.ok_or_else(gone)?;
        let files = bundle::files(&bytes)?;
        let text = shown_text(files.get(path.as_str()).ok_or_else(gone)?).map(str::to_owned);
        let is_current = revision == current.content;
        Response::json(&ExecutionDefinition { path, text, revision: Some(revision), is_current })
    }
}

/// Returns the revision that was active at this time; `None` if it isn't stored any more. `former` are the former
/// revisions, latest first.
fn revision_at(current: &PackDeployment, former: &[PackRevision], time: Timestamp) -> Option<Id> {
    if history::active_since(current, former) <= time {
        return Some(current.content);
    }
    let found = former.iter().find(|revision| revision.active_since <= time && time < revision.replaced_at);
    found.map(|revision| revision.content)
}

/// Returns the text of a file that wasn't modified after this time; `None` if it was.
async fn unchanged_file(ctx: &RequestContext, pack: &str, path: &str, time: Timestamp) -> Result<Option<String>> {
    let located = files::locate(ctx, pack, path).await?;
    let file = files::read(&located, path, files::MAX_SHOWN_BYTES).await?;
    let time = UNIX_EPOCH + Duration::from_micros(u64::try_from(time.as_micros()).unwrap_or(0));
    Ok(if file.modified > time { None } else { shown_text(&file.bytes).map(str::to_owned) })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn revision_is_that_of_the_time() {
        let time = Timestamp::from_micros;
        let former = |number: i64| PackRevision {
            id: Id::of_content(&[1]),
            pack: "p".to_owned(),
            content: Id::of_content(number.to_string().as_bytes()),
            size: 1,
            source: String::new(),
            installed_at: time(10),
            active_since: time(number),
            replaced_at: time(number + 10),
            origin: model::RevisionOrigin::default(),
        };
        let current = PackDeployment {
            id: Id::of_content(&[1]),
            pack: "p".to_owned(),
            content: Id::of_content(b"current"),
            size: 1,
            source: String::new(),
            installed_at: time(10),
            registering: None,
            origin: model::RevisionOrigin::default(),
        };
        let revisions = [former(20), former(10)];
        let found = |at: i64| revision_at(&current, &revisions, time(at));
        assert_eq!(found(30), Some(current.content));
        assert_eq!((found(29), found(19)), (Some(revisions[0].content), Some(revisions[1].content)));
        assert_eq!(found(9), None);
    }
}
