//! Creating, replacing and deleting actions, with their files.

use std::path::PathBuf;

use api::Empty;
use api::actions::{CreateAction, DeleteAction, UpdateAction};
use api::definitions::ActionDefinition;
use api::file_schemas::FileKind;
use auth::{Permission, Target};
use content::checks;
use domain::DomainError;
use domain::rendering::authorship::SavedContent;
use domain::secrets::former_secrets;
use domain::triggers::{self, NewTriggerInstance};
use model::{Action, Versioned};
use serde::Deserialize;
use serde_json::{Value, json};
use store::Batch;

use super::ownership::Ownership;
use super::references::{self, FormerName};
use crate::api::definition_warnings::{findings, of_author, with_findings};
use crate::api::packs::changes::{self, FileChange};
use crate::api::packs::files;
use crate::api::{pools, refuse_duplicate, refuse_system_pack};
use crate::http::{ApiError, Handler, RequestContext, Response, Result, RouteAccess, Spec};

pub(super) async fn parse(
    ctx: &RequestContext,
    definition: ActionDefinition,
    default_pack: &str,
) -> Result<(Action, Vec<FileChange>)> {
    let mut body = super::steps::with_metadata(definition.0).await?;
    let runner = match body.get("runner_type").and_then(Value::as_str) {
        Some(name) => ctx.services().catalog.runner_type(checks::runner_names::current(name)?).await?,
        None => None,
    };
    let find_runner = |_: &str| runner.as_deref().cloned();
    let action = checks::action(&body, default_pack, &find_runner, ctx.services().now())?;
    checks::file_parameters::require_everywhere(ctx.services(), &action)?;
    checks::runner_names::require_everywhere(ctx.services(), &action.runner_type)?;
    domain::executions::pools::require_support(ctx.services(), action.pool.is_some())?;
    domain::executions::admit::require_support(ctx.services(), &action)?;
    refuse_system_pack(&action.pack)?;
    if action.capabilities().program == model::runner::Program::Steps {
        checks::steps::require_edition(ctx.services(), &action.pack).await?;
    }
    if action.name.is_empty() || action.name.contains('/') {
        return Err(ApiError::bad_request(format!("Invalid action name \"{}\".", action.name)));
    }
    if files::directory(ctx, &action.pack).await?.is_none() {
        let settings = &ctx.services().settings;
        let is_shipped =
            |dir: &PathBuf| settings.shipped_packs.as_ref().is_some_and(|shipped| dir.starts_with(shipped));
        let dirs = settings.pack_dirs.iter().filter(|dir| !is_shipped(dir));
        let searched: Vec<String> = dirs.map(|dir| dir.display().to_string()).collect();
        return Err(ApiError::bad_request(format!(
            "Content pack \"{}\" is not found or doesn't contain actions directory. Searched in: {}",
            action.pack,
            searched.join(":")
        )));
    }
    let files: Option<Vec<DataFile>> = serde_json::from_value(body.remove("data_files").unwrap_or_default())
        .map_err(|error| ApiError::bad_request(error).field("data_files"))?;
    Ok((action, files.into_iter().flatten().map(FileChange::from).collect()))
}

/// File that a request contains.
#[derive(Deserialize)]
struct DataFile {
    file_path: String,
    content: String,
}

impl From<DataFile> for FileChange {
    fn from(file: DataFile) -> Self {
        let path = file.file_path;
        // Empty and absolute paths stay as they are: they are rejected when the file is written.
        let as_is = path.is_empty() || path.starts_with("actions/") || path.starts_with('/');
        Self::write(if as_is { path } else { format!("actions/{path}") }, file.content)
    }
}

/// Returns 403 if this action writes or names files that belong to others and that the caller may not modify.
async fn require_files(ctx: &RequestContext, action: &Action, files: &[FileChange]) -> Result<()> {
    if ctx.identity.is_admin_for(Permission::ActionModify) {
        return Ok(());
    }
    let ownership = Ownership::read(ctx, &action.pack).await?;
    ownership.require_changes(ctx, action, files).await?;
    ownership.require_named(ctx, action).await
}

/// Dispatches `core.st2.action.file_written` for each file. A failure is only logged, as the files are written already.
async fn announce_files(ctx: &RequestContext, action: &Action, files: &[FileChange]) -> Result<()> {
    if files.is_empty() {
        return Ok(());
    }
    let root = files::directory(ctx, &action.pack).await?.unwrap_or_default();
    let hostname = tokio::fs::read_to_string("/proc/sys/kernel/hostname").await.unwrap_or_default();
    for file in files.iter().filter(|file| file.content.is_some()) {
        let (reference, path) = (&action.reference, root.join(&file.path).display().to_string());
        let event = NewTriggerInstance {
            trigger: "core.st2.action.file_written".to_owned(),
            payload: json!({"ref": reference, "file_path": path, "host_info": {"hostname": hostname.trim()}}).into(),
            occurrence_time: ctx.services().now(),
            ..NewTriggerInstance::default()
        };
        match triggers::dispatch(ctx.services(), event).await {
            Ok(_) | Err(DomainError::NotFound(_)) => {}
            Err(error) => tracing::warn!(action = reference, %error, "file-written trigger not dispatched"),
        }
    }
    Ok(())
}

/// Stores a new action together with its files, with the caller's rights. Returns warnings.
pub(super) async fn create(ctx: &RequestContext, action: &Action, files: &[FileChange]) -> Result<Vec<String>> {
    ctx.require(Permission::ActionCreate, Target::in_pack("action", &action.pack, &action.name))?;
    pools::require_use(ctx, action.pool.as_deref())?;
    refuse_duplicate::<Action>(ctx, action.id, &action.reference, &action.uid).await?;
    require_files(ctx, action, files).await?;
    SavedContent::from_action(action).record_author(ctx.services(), &ctx.identity.user).await?;
    let mut warnings = references::inherited(ctx, action).await?;
    let mut batch = Batch::new();
    batch.insert(action);
    changes::commit(ctx, &action.pack, files, batch).await?;
    ctx.publish_change::<Action>(action.id);
    announce_files(ctx, action, files).await?;
    tracing::info!(action = action.reference, user = ctx.identity.user, "action created");
    warnings.extend(of_author(ctx, store::Query::eq("ref", action.reference.as_str())).await);
    Ok(warnings)
}

/// Like [`create`], in place of an action that the caller may modify.
pub(super) async fn replace(
    ctx: &RequestContext,
    old: &Versioned<Action>,
    action: Action,
    files: &[FileChange],
) -> Result<(Versioned<Action>, Vec<String>)> {
    // The route's permission covers the stored action; its new name needs the permission as well.
    ctx.require(Permission::ActionModify, Target::in_pack("action", &action.pack, &action.name))?;
    pools::require_use(ctx, action.pool.as_deref().filter(|_| action.pool != old.pool))?;
    let action = Action { id: old.id, ..action };
    refuse_duplicate::<Action>(ctx, action.id, &action.reference, &action.uid).await?;
    require_files(ctx, &action, files).await?;
    let work = SavedContent::from_action(&action);
    // A user who only enables an action or describes it doesn't become its author.
    if work != SavedContent::from_action(old) || !files.is_empty() {
        work.record_author(ctx.services(), &ctx.identity.user).await?;
    }
    former_secrets::keep::<Action>(ctx.services(), old.id).await?;
    let mut action = Versioned { rev: old.rev, doc: action };
    let mut batch = Batch::new();
    batch.update(&action);
    let (mut warnings, former_name) = if action.reference == old.reference {
        (references::broken_rules(ctx, &action).await?, None)
    } else {
        (references::inherited(ctx, &action).await?, Some(FormerName::release(ctx, &old.reference, &mut batch).await?))
    };
    changes::commit(ctx, &action.pack, files, batch).await?;
    action.rev += 1;
    ctx.publish_change::<Action>(action.id);
    if let Some(name) = former_name {
        warnings.extend(name.finish(ctx).await?);
    }
    announce_files(ctx, &action, files).await?;
    tracing::info!(action = action.reference, user = ctx.identity.user, "action changed");
    warnings.extend(of_author(ctx, store::Query::eq("ref", action.reference.as_str())).await);
    Ok((action, warnings))
}

impl Handler for CreateAction {
    const SPEC: Spec = Spec::new("Create an action.", RouteAccess::CheckedByHandler(Permission::ActionCreate));

    async fn handle(self, ctx: RequestContext) -> Result<Response<Action>> {
        let (action, files) = parse(&ctx, Self::body(&ctx)?, "default").await?;
        let mut warnings = create(&ctx, &action, &files).await?;
        warnings.extend(findings(&ctx, FileKind::Action, &action.pack).await);
        Ok(with_findings(Response::created(&action)?, warnings))
    }
}

impl Handler for UpdateAction {
    const SPEC: Spec = Spec::requires("Replace an action.", Permission::ActionModify).versioned();

    async fn handle(self, ctx: RequestContext) -> Result<Response<Action>> {
        let old = ctx.check_preconditions(ctx.by_ref::<Action>().await?)?;
        refuse_system_pack(&old.pack)?;
        let (action, files) = parse(&ctx, Self::body(&ctx)?, &old.pack).await?;
        let (action, mut warnings) = replace(&ctx, &old, action, &files).await?;
        warnings.extend(findings(&ctx, FileKind::Action, &action.pack).await);
        Ok(with_findings(Response::versioned(&action.doc, &action)?, warnings))
    }
}

impl Handler for DeleteAction {
    const SPEC: Spec = Spec::requires("Delete an action.", Permission::ActionDelete).versioned();

    async fn handle(self, ctx: RequestContext) -> Result<Response<Empty>> {
        let body = Self::body(&ctx)?;
        let action = ctx.check_preconditions(ctx.by_ref::<Action>().await?)?;
        refuse_system_pack(&action.pack)?;
        let files = match body.remove_files {
            Some(true) => Ownership::read(&ctx, &action.pack).await?.removals(&action).await,
            _ => Vec::new(),
        };
        let mut batch = Batch::new();
        batch.delete::<Action>(action.id, ctx.expected(&action));
        let former_name = FormerName::release(&ctx, &action.reference, &mut batch).await?;
        former_secrets::keep::<Action>(ctx.services(), action.id).await?;
        content::registration::former_actions::keep_for_masking(ctx.services(), &action).await?;
        changes::commit(&ctx, &action.pack, &files, batch).await?;
        ctx.publish_change::<Action>(action.id);
        tracing::info!(action = action.reference, user = ctx.identity.user, "action deleted");
        Ok(with_findings(Response::no_content(), former_name.finish(&ctx).await?))
    }
}
