//! Cloning an action with its files.

use std::path::Path;

use api::actions::{ActionCloneInput, CloneAction};
use auth::{Permission, Target};
use content::checks::steps;
use content::registration::action_shares;
use domain::rendering::authorship::SavedContent;
use model::runner::Program;
use model::{Action, Id, RoleAssignment};
use serde_json::json;
use store::{Batch, Query as Find, StoreExt};

use super::ownership::Ownership;
use crate::api::packs::changes::{self, FileChange};
use crate::api::packs::files;
use crate::api::refuse_system_pack;
use crate::http::{ApiError, Handler, RequestContext, Response, Result, RouteAccess, Spec};

impl Handler for CloneAction {
    const SPEC: Spec = Spec::new("Clone an action.", RouteAccess::CheckedByHandler(Permission::ActionCreate));

    async fn handle(self, ctx: RequestContext) -> Result<Response<Action>> {
        let ActionCloneInput { dest_pack: pack, dest_action: name, overwrite } = Self::body(&ctx)?;
        let source = ctx.by_ref::<Action>().await?.doc;
        require(&ctx, Permission::ActionView, &source.pack, &source.name)?;
        require(&ctx, Permission::ActionCreate, &pack, &name)?;
        refuse_system_pack(&pack)?;
        if files::directory(&ctx, &pack).await?.is_none() {
            return Err(ApiError::bad_request(format!("Destination pack '{pack}' doesn't exist")));
        }
        // The name becomes a file's name.
        let plain = !name.is_empty() && !name.starts_with('.') && !name.contains(['/', '\\', '\0']);
        if !plain {
            return Err(ApiError::bad_request(format!("Invalid action name \"{name}\".")));
        }
        let store = &ctx.services().store;
        let existing = store.find_first::<Action>(&Find::eq("ref", format!("{pack}.{name}"))).await?;
        if existing.is_some() && overwrite != Some(true) {
            return Err(ApiError::bad_request("The requested destination action already exists"));
        }
        if existing.is_some() {
            require(&ctx, Permission::ActionDelete, &pack, &name)?;
        }
        let clone = renamed(&source, &pack, &name, Id::fresh(ctx.services().now()));
        let mut files = copies(&ctx, &source, &clone).await?;
        let ownership = Ownership::read(&ctx, &pack).await?;
        ownership.require_changes(&ctx, &clone, &files).await?;
        SavedContent::from_action(&clone).record_author(ctx.services(), &ctx.identity.user).await?;
        let mut batch = Batch::new();
        if let Some(existing) = existing {
            let mut old = ownership.removals(&existing).await;
            old.retain(|old| files.iter().all(|new| Path::new(&new.path) != Path::new(&old.path)));
            files.extend(old);
            domain::secrets::former_secrets::keep::<Action>(ctx.services(), existing.id).await?;
            batch.delete::<Action>(existing.id, Some(existing.rev));
        }
        let shares = action_shares::find(ctx.services(), &clone.reference).await?;
        for share in &shares {
            batch.delete::<RoleAssignment>(share.id, None);
        }
        batch.insert(&clone);
        changes::commit(&ctx, &pack, &files, batch).await?;
        for share in &shares {
            ctx.gateway.publish_change::<RoleAssignment>(share.id);
        }
        ctx.publish_change::<Action>(clone.id);
        tracing::info!(action = source.reference, clone = clone.reference, user = ctx.identity.user, "action cloned");
        Response::created(&clone)
    }
}

/// Like [`RequestContext::require`], but answers 401 instead of 403, as StackStorm does for clones.
fn require(ctx: &RequestContext, permission: Permission, pack: &str, name: &str) -> Result<()> {
    let outcome = ctx.require(permission, Target::in_pack("action", pack, name));
    outcome.map_err(|error| ApiError { status: http::StatusCode::UNAUTHORIZED, ..error })
}

/// Returns the clone. Its script is named after the clone and lies in the directory of the original's.
fn renamed(source: &Action, pack: &str, name: &str, id: Id) -> Action {
    let entry_point = if source.capabilities().program == Program::Steps {
        format!("{name}.yaml")
    } else if source.entry_point.is_empty() {
        String::new()
    } else {
        let path = Path::new(&source.entry_point);
        let file = match path.extension().and_then(|extension| extension.to_str()) {
            Some(extension) => format!("{name}.{extension}"),
            None => name.to_owned(),
        };
        path.with_file_name(file).to_string_lossy().into_owned()
    };
    Action {
        id,
        uid: Action::uid_of(pack, name),
        reference: format!("{pack}.{name}"),
        pack: pack.to_owned(),
        name: name.to_owned(),
        entry_point,
        metadata_file: format!("actions/{name}.yaml"),
        ..source.clone()
    }
}

/// Returns the changes that write the clone's script and metadata.
async fn copies(ctx: &RequestContext, source: &Action, clone: &Action) -> Result<Vec<FileChange>> {
    let mut copies = Vec::new();
    if !source.entry_point.is_empty() {
        let from = files::locate(ctx, &source.pack, &format!("actions/{}", source.entry_point)).await?;
        let script = files::read(&from, &source.entry_point, u64::MAX).await?;
        if source.capabilities().program == Program::Steps {
            steps::require_edition(ctx.services(), &clone.pack).await?;
            let text = steps::renamed(&String::from_utf8_lossy(&script.bytes), &clone.name)?;
            return Ok(vec![FileChange::write(&clone.metadata_file, text)]);
        }
        // An executable script stays executable.
        let permissions = tokio::fs::metadata(&from).await.ok().map(|meta| meta.permissions());
        let path = format!("actions/{}", clone.entry_point);
        copies.push(FileChange { permissions, ..FileChange::write(path, script.bytes) });
    }
    let mut metadata = json!({
        "name": clone.name,
        "pack": clone.pack,
        "description": clone.description,
        "enabled": clone.enabled,
        "runner_type": clone.runner_type,
        "entry_point": clone.entry_point,
        "parameters": clone.parameters,
        "output_schema": clone.output_schema,
        "tags": clone.tags,
        "notify": clone.notify,
    });
    if clone.internal {
        metadata["internal"] = true.into();
    }
    if let Some(title) = &clone.title {
        metadata["title"] = title.as_str().into();
    }
    copies.push(FileChange::write(&clone.metadata_file, format!("---\n{}", pycompat::yaml::dump(&metadata))));
    Ok(copies)
}
