//! Changes several files of a pack together, or returns to a former revision.

use std::collections::BTreeSet;
use std::path::Path;

use api::packs::{UpdatePackFiles, UpdatedPack};
use auth::Permission;
use content::install::edit::{self, PackEdit};
use content::install::planning::{drift, plan};
use content::registration::register::{self, FileChanges};
use content::{Kind, PackDir, RegisterOptions, RegisterRequest, RegistrationCounts};
use http::header::{ETAG, IF_MATCH};
use model::{Id, Object, Pack};
use serde_json::Value;
use store::Batch;

use super::changes::{self, FileChange, with_named};
use super::{authors, files, host_policies};
use crate::api::definition_warnings::of_author;
use crate::api::refuse_system_pack;
use crate::http::{ApiError, Handler, RequestContext, Response, Result, Spec, etag};

/// Changes the files if that makes none of them invalid, then registers what they define. Resources of deleted files
/// are removed.
impl Handler for UpdatePackFiles {
    const SPEC: Spec =
        Spec::requires("Change a pack's files, or restore a previous revision.", Permission::PackInstall).versioned();

    async fn handle(self, ctx: RequestContext) -> Result<Response<UpdatedPack>> {
        let pack = ctx.by_field::<Pack>("ref").await?;
        let name = pack.reference.as_str();
        refuse_system_pack(name)?;
        let body = Self::body(&ctx)?;
        let changes = parse(body.files.unwrap_or_default())?;
        let revision = body.revision.map(|text| text.parse::<Id>()).transpose();
        let revision = revision.map_err(|error| ApiError::bad_request(error).field("revision"))?;
        let draft = edit::begin(ctx.services(), name).await?;
        let options = RegisterOptions { keep_removed: body.keep_removed == Some(true), ..RegisterOptions::default() };
        check_version(&ctx, name).await?;
        let mut warnings = Vec::new();
        let counts = match (draft, revision) {
            (Some(draft), _) => {
                Box::pin(change_revision(&ctx, name, draft, revision, &changes, options, &mut warnings)).await?
            }
            (None, None) => Box::pin(change_in_place(&ctx, name, &changes, &options)).await?,
            (None, Some(_)) => {
                let fault = format!("Pack \"{name}\" is in a directory of this node and has no revisions.");
                return Err(ApiError::bad_request(fault).field("revision"));
            }
        };
        // Sensors check their code.
        ctx.publish_change::<Pack>(pack.id);
        tracing::info!(pack = name, user = ctx.identity.user, files = changes.len(), "files of the pack were changed");
        if let Some(pack) = ctx.services().catalog.pack(name).await? {
            ctx.audit.set_version(&pack.version);
        }
        warnings.extend(counts.warnings);
        warnings.extend(of_author(&ctx, store::Query::eq("pack", name)).await);
        let paths = changes.iter().map(|change| change.path.clone()).collect();
        warnings.extend(content::lint::edit_warnings(ctx.services(), name, paths).await);
        let version = format!("\"{}\"", files::version(&ctx, name).await?);
        let updated = UpdatedPack {
            pack: name.to_owned(),
            registered: counts.processed,
            skipped: counts.skipped,
            changes: counts.changes,
            warnings,
        };
        Ok(Response::json(&updated)?.header(ETAG, &version))
    }
}

/// Changes files and registers them, as a step of another request. The caller has checked the permission.
pub async fn change_files(ctx: &RequestContext, pack: &str, changes: &[FileChange]) -> Result<RegistrationCounts> {
    let options = RegisterOptions::default();
    match edit::begin(ctx.services(), pack).await? {
        Some(draft) => Box::pin(change_revision(ctx, pack, draft, None, changes, options, &mut Vec::new())).await,
        None => Box::pin(change_in_place(ctx, pack, changes, &options)).await,
    }
}

/// Activates a new revision: the current one, or else `former`, with the changes.
async fn change_revision(
    ctx: &RequestContext,
    pack: &str,
    mut draft: PackEdit,
    former: Option<Id>,
    changes: &[FileChange],
    options: RegisterOptions,
    warnings: &mut Vec<String>,
) -> Result<RegistrationCounts> {
    let (services, replaced) = (ctx.services(), draft.replaces());
    let mut paths = changes::real_paths(draft.directory(), changes).await?;
    let only = former.is_none().then(|| with_named(paths.clone(), changes));
    let known = problems(ctx, pack, draft.directory(), only.as_ref()).await;
    if let Some(former) = former {
        let differing = draft.restore(services, former).await?;
        paths = changes::real_paths(draft.directory(), changes).await?;
        let edits = drift::of_pack(services, pack).await?;
        warnings.extend(replaced.and_then(|replaced| plan::overwritten_edits(pack, replaced, &edits, &differing)));
    }
    changes::apply(draft.directory(), changes).await?;
    match &only {
        Some(changed) => host_policies::check_edit(ctx, pack, draft.directory(), changed).await?,
        None => host_policies::check_replacement(ctx, pack, draft.directory()).await?,
    }
    refuse_new(&known, problems(ctx, pack, draft.directory(), only.as_ref()).await)?;
    authors::record(ctx, pack, draft.directory(), changes).await?;
    draft.register(registration(pack, only.as_ref()), options, only);
    draft.prepare(services, &ctx.identity.user, paths).await?;
    draft.commit(services, Batch::new()).await?;
    Ok(draft.complete(services).await?)
}

fn registration(pack: &str, only: Option<&BTreeSet<String>>) -> RegisterRequest {
    let kinds = only.map(|paths| Kind::of_files(paths.iter().map(String::as_str)));
    RegisterRequest { packs: Some(vec![pack.to_owned()]), kinds, fail_on_failure: false }
}

/// Changes the files of a pack in a directory of this node, after trying the changes on a copy.
async fn change_in_place(
    ctx: &RequestContext,
    pack: &str,
    changes: &[FileChange],
    options: &RegisterOptions,
) -> Result<RegistrationCounts> {
    let copy = edit::copy(ctx.services(), pack, files::existing_directory(ctx, pack).await?).await?;
    let only = Some(with_named(changes::real_paths(copy.path(), changes).await?, changes));
    let known = problems(ctx, pack, copy.path(), only.as_ref()).await;
    changes::apply(copy.path(), changes).await?;
    refuse_new(&known, problems(ctx, pack, copy.path(), only.as_ref()).await)?;
    changes::write(ctx, pack, changes, Batch::new()).await?;
    let (request, files) = (registration(pack, only.as_ref()), FileChanges { only, ..FileChanges::default() });
    Ok(register::register_changes(ctx.services(), &request, options, &files).await?)
}

fn parse(files: Object) -> Result<Vec<FileChange>> {
    files
        .into_iter()
        .map(|(path, content)| match content {
            Value::String(text) => Ok(FileChange::write(path, text)),
            Value::Null => Ok(FileChange::remove(path)),
            _ => Err(ApiError::bad_request(format!("The content of \"{path}\" is neither a string nor null."))
                .field("files")),
        })
        .collect()
}

/// Returns 412 if `If-Match` names another version of the files than the current one.
async fn check_version(ctx: &RequestContext, pack: &str) -> Result<()> {
    let Some(wanted) = ctx.header(IF_MATCH.as_str()) else { return Ok(()) };
    let version = files::version(ctx, pack).await?;
    if etag::names(wanted, &version.to_string()) { Ok(()) } else { Err(etag::precondition_failed()) }
}

/// Returns the reasons why files in a pack's directory can't be registered, without the path of the directory.
async fn problems(
    ctx: &RequestContext,
    pack: &str,
    directory: &Path,
    only: Option<&BTreeSet<String>>,
) -> BTreeSet<String> {
    let dir = PackDir { name: pack.to_owned(), path: directory.to_owned() };
    // Boxed, because it is large and awaited several times.
    let problems = match Box::pin(register::check(ctx.services(), dir, only)).await {
        Ok((_, problems)) => problems,
        Err(error) => vec![error.to_string()],
    };
    let shown = format!("{}/", directory.display());
    problems.into_iter().map(|problem| problem.replace(&shown, "")).collect()
}

/// Returns 400 if a change has made files invalid. Those that were invalid before don't matter.
fn refuse_new(known: &BTreeSet<String>, now: BTreeSet<String>) -> Result<()> {
    let new: Vec<String> = now.into_iter().filter(|problem| !known.contains(problem)).collect();
    if new.is_empty() { Ok(()) } else { Err(ApiError::bad_request(new.join("\n")).field("files")) }
}
