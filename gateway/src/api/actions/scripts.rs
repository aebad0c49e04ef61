//! Actions whose files are generated from a script and its settings. They are stored like any other action.

use api::definitions::ActionDefinition;
use api::script_actions::{
    CreateScriptAction, GetScriptAction, PreviewScriptAction, ScriptAction, ScriptFile, ScriptPreview, ScriptProblem,
    UpdateScriptAction,
};
use auth::{Permission, Target};
use budget::Budget;
use content::pack_dir::is_pack_ref;
use content::script_actions::{self, ActionFiles, SCHEMA_FILE};
use http::StatusCode;
use http::header::{ETAG, IF_MATCH, IF_NONE_MATCH};
use model::{Action, AuditEvent, Id};

use super::change;
use super::ownership::Ownership;
use crate::api::definition_warnings::with_findings;
use crate::api::packs::changes::FileChange;
use crate::api::packs::{files, update};
use crate::api::refuse_system_pack;
use crate::http::{ApiError, Handler, RequestContext, Response, Result, RouteAccess, Spec, etag};

impl Handler for PreviewScriptAction {
    const SPEC: Spec = Spec::new(
        "Check a script, and return the files of its action without saving them.",
        RouteAccess::CheckedByHandler(Permission::ActionCreate),
    )
    .audited_as(AuditEvent::Read);

    async fn handle(self, ctx: RequestContext) -> Result<Response<ScriptPreview>> {
        let body = Self::body(&ctx)?;
        let can_modify = ctx.identity.grants.can_on(Permission::ActionModify, &target(&body));
        ctx.require(if can_modify { Permission::ActionModify } else { Permission::ActionCreate }, target(&body))?;
        // Editing an action needs previews too.
        ctx.note_permitted(Permission::ActionCreate);
        let (pack, name) = (body.pack.clone(), body.name.clone());
        let preview = match generate(&ctx, body).await? {
            Ok((mut made, schema)) => {
                made.check_syntax().await;
                let metadata = pycompat::yaml::load(&made.metadata.content).map_err(ApiError::bad_request)?;
                let lost = content::lint::secret_warning(
                    ctx.services(),
                    &ctx.identity.user,
                    &pack,
                    &name,
                    &metadata["parameters"],
                )
                .await?;
                made.warnings.extend(lost.map(|message| ScriptProblem { field: "pack".to_owned(), message }));
                let files = [made.metadata, made.script].into_iter().chain(schema).collect();
                ScriptPreview { files, errors: Vec::new(), warnings: made.warnings }
            }
            Err(errors) => ScriptPreview { errors, ..ScriptPreview::default() },
        };
        Response::json(&preview)
    }
}

impl Handler for CreateScriptAction {
    const SPEC: Spec =
        Spec::new("Create an action from a script.", RouteAccess::CheckedByHandler(Permission::ActionCreate));

    async fn handle(self, ctx: RequestContext) -> Result<Response<Action>> {
        let body = Self::body(&ctx)?;
        ctx.audit.set_resource(&format!("{}.{}", body.pack, body.name));
        ctx.require(Permission::ActionCreate, target(&body))?;
        let Prepared { action, changes, version } = prepare(&ctx, body, &[]).await?;
        let warnings = Box::pin(change::create(&ctx, &action, &changes)).await?;
        Ok(with_findings(Response::created(&action)?, warnings).header(ETAG, &format!("\"{version}\"")))
    }
}

impl Handler for GetScriptAction {
    const SPEC: Spec =
        Spec::requires("Get the script and settings from which an action was created.", Permission::ActionView);

    async fn handle(self, ctx: RequestContext) -> Result<Response<ScriptAction>> {
        let action = ctx.by_ref::<Action>().await?;
        let (saved, version) = read(&ctx, &action).await?;
        Ok(Response::json(&saved)?.header(ETAG, &format!("\"{version}\"")))
    }
}

impl Handler for UpdateScriptAction {
    const SPEC: Spec =
        Spec::requires("Replace the script and settings of an action.", Permission::ActionModify).versioned();

    async fn handle(self, ctx: RequestContext) -> Result<Response<Action>> {
        let old = ctx.by_ref::<Action>().await?;
        let body = Self::body(&ctx)?;
        if body.pack != old.pack || body.name != old.name {
            return Err(ApiError::bad_request("The pack and the name of the action can't be changed.").field("name"));
        }
        let current = read(&ctx, &old).await?.1.to_string();
        let names = |header: &str| ctx.header(header).map(|versions| etag::names(versions, &current));
        if names(IF_MATCH.as_str()) == Some(false) || names(IF_NONE_MATCH.as_str()) == Some(true) {
            return Err(etag::precondition_failed());
        }
        let own = [old.metadata_file.clone(), format!("actions/{}", old.entry_point)];
        let Prepared { action, mut changes, version } = prepare(&ctx, body, &own).await?;
        // In another language, the script has another file name.
        let mut unused = Ownership::read(&ctx, &old.pack).await?.removals(&old).await;
        unused.retain(|file| own.contains(&file.path) && changes.iter().all(|change| change.path != file.path));
        changes.extend(unused);
        let (action, warnings) =
            Box::pin(change::replace(&ctx, &old, Action { enabled: old.enabled, ..action }, &changes)).await?;
        Ok(with_findings(Response::json(&action.doc)?, warnings).header(ETAG, &format!("\"{version}\"")))
    }
}

fn target(action: &ScriptAction) -> Target {
    Target::in_pack("action", &action.pack, &action.name)
}

/// Returns the version of an action's files, which the pack's editor can change without changing the stored action.
fn version(metadata: &str, script: &str) -> Id {
    Id::of_content([metadata, script].concat().as_bytes())
}

/// An action's files, and its pack's schema if that needs new settings.
type Generated = (ActionFiles, Option<ScriptFile>);

async fn generate(ctx: &RequestContext, action: ScriptAction) -> Result<Result<Generated, Vec<ScriptProblem>>> {
    let mut schema = String::new();
    if is_pack_ref(&action.pack) && !script_actions::used_settings(&action).is_empty() {
        ctx.require(Permission::PackView, Target::pack(&action.pack))?;
        schema = match read_text(ctx, &action.pack, SCHEMA_FILE).await {
            Err(error) if error.status == StatusCode::NOT_FOUND => String::new(),
            text => text?,
        };
    }
    let runner_types = ctx.services().settings.runner_types.clone();
    let work = move || -> Result<Generated, Vec<ScriptProblem>> {
        let made = script_actions::generate(&action, &runner_types)?;
        Ok((made, Budget::within(|| script_actions::declare_settings(&action, &schema)).map_err(|error| vec![error])?))
    };
    tokio::task::spawn_blocking(work).await.map_err(ApiError::internal)
}

/// An action that is ready to be stored.
struct Prepared {
    action: Action,
    changes: Vec<FileChange>,
    version: Id,
}

/// Generates an action, and declares its settings. Returns 409 if it would overwrite other files than its `own`.
async fn prepare(ctx: &RequestContext, body: ScriptAction, own: &[String]) -> Result<Prepared> {
    let pack = body.pack.clone();
    refuse_system_pack(&pack).map_err(|error| error.field("pack"))?;
    let (ActionFiles { metadata, script, .. }, schema) = generate(ctx, body).await?.map_err(|errors| {
        let lines = Vec::from_iter(errors.iter().map(|error| format!("{}: {}", error.field, error.message)));
        ApiError::bad_request(lines.join("\n")).field(errors.first().map_or("", |error| error.field.as_str()))
    })?;
    if files::directory(ctx, &pack).await?.is_none() {
        return Err(ApiError::not_found(format!("Pack \"{pack}\" doesn't exist.")).field("pack"));
    }
    for path in [&metadata.path, &script.path] {
        if !own.contains(path) && files::locate(ctx, &pack, path).await.is_ok() {
            let fault = format!("Pack \"{pack}\" already has {path}. Choose another name.");
            return Err(ApiError::new(StatusCode::CONFLICT, fault).field("name"));
        }
    }
    let mut definition = pycompat::yaml::load(&metadata.content).map_err(ApiError::bad_request)?;
    definition["metadata_file"] = metadata.path.as_str().into();
    let definition: ActionDefinition = serde_json::from_value(definition).map_err(ApiError::internal)?;
    let (action, _) = change::parse(ctx, definition, &pack).await?;
    if let Some(schema) = schema {
        ctx.require(Permission::PackInstall, Target::pack(&pack))?;
        Box::pin(update::change_files(ctx, &pack, &[FileChange::write(schema.path, schema.content)])).await?;
    }
    let version = version(&metadata.content, &script.content);
    let changes = [metadata, script].map(|file| FileChange::write(file.path, file.content)).into();
    Ok(Prepared { action, changes, version })
}

/// Returns the description of an action, and its version.
async fn read(ctx: &RequestContext, action: &Action) -> Result<(ScriptAction, Id)> {
    let by_hand =
        || ApiError::bad_request("This action's metadata was written or changed by hand. Edit its files instead.");
    if action.metadata_file != format!("actions/{}.yaml", action.name) || action.entry_point.is_empty() {
        return Err(by_hand());
    }
    let metadata = read_text(ctx, &action.pack, &action.metadata_file).await?;
    let script = read_text(ctx, &action.pack, &format!("actions/{}", action.entry_point)).await?;
    let version = version(&metadata, &script);
    let (pack, runner_types) = (action.pack.clone(), ctx.services().settings.runner_types.clone());
    let work = move || Budget::within(|| script_actions::from_files(&pack, &metadata, &script, &runner_types));
    let saved = tokio::task::spawn_blocking(work).await.map_err(ApiError::internal)?;
    Ok((saved.ok_or_else(by_hand)?, version))
}

async fn read_text(ctx: &RequestContext, pack: &str, file: &str) -> Result<String> {
    let path = files::locate(ctx, pack, file).await?;
    let bytes = files::read(&path, file, files::MAX_SHOWN_BYTES).await?.bytes;
    model::text::decode(bytes.to_vec()).map_err(|error| ApiError::bad_request(format!("{file}: {error}")))
}
