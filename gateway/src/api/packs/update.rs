//! Changes several files of a pack together, or returns to a former revision.

use std::collections::BTreeSet;
use std::path::Path;

use api::packs::{UpdatePackFiles, UpdatedPack};
use auth::Permission;
use content::install::edit;
use content::{Kind, PackDir, RegisterRequest, register};
use http::header::{ETAG, IF_MATCH};
use model::{Id, Object, Pack};
use serde_json::Value;
use store::Batch;

use super::changes::{self, FileChange};
use super::{authors, files};
use crate::api::refuse_system_pack;
use crate::http::{ApiError, Handler, RequestContext, Response, Result, Spec, etag};

/// Changes the files if that makes none of them invalid, then registers what they define. Resources of deleted files
/// stay, as after a registration.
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
        let mut kinds = Some(Kind::of_files(changes.iter().map(|change| change.path.as_str())));
        match edit::begin(ctx.services(), name).await? {
            Some(mut draft) => {
                check_version(&ctx, name).await?;
                let known = problems(&ctx, name, draft.directory()).await;
                if let Some(revision) = revision {
                    draft.restore(ctx.services(), revision).await?;
                    kinds = None;
                }
                changes::apply(draft.directory(), &changes).await?;
                refuse_new(&known, problems(&ctx, name, draft.directory()).await)?;
                authors::record(&ctx, name, draft.directory(), &changes).await?;
                let mut batch = Batch::new();
                draft.stage(ctx.services(), &mut batch).await?;
                draft.commit(ctx.services(), batch).await?;
                draft.activate(ctx.services()).await?;
            }
            None if revision.is_some() => {
                let fault = format!("Pack \"{name}\" is in a directory of this node and has no revisions.");
                return Err(ApiError::bad_request(fault).field("revision"));
            }
            None => {
                check_version(&ctx, name).await?;
                let missing = || ApiError::not_found(format!("The files of pack \"{name}\" are not on this node."));
                let directory = files::directory(&ctx, name).await?.ok_or_else(missing)?;
                let known = problems(&ctx, name, &directory).await;
                let copy = edit::copy(ctx.services(), name, directory).await?;
                changes::apply(copy.path(), &changes).await?;
                refuse_new(&known, problems(&ctx, name, copy.path()).await)?;
                changes::commit(&ctx, name, &changes, Batch::new()).await?;
            }
        }
        let request = RegisterRequest { packs: Some(vec![name.to_owned()]), kinds, fail_on_failure: false };
        let counts = if request.kinds.is_some() {
            let files: BTreeSet<String> = changes.iter().map(|change| change.path.clone()).collect();
            register::register_files(ctx.services(), &request, &files).await?
        } else {
            register(ctx.services(), &request).await?
        };
        // Sensors check their code.
        ctx.publish_change::<Pack>(pack.id);
        tracing::info!(pack = name, user = ctx.identity.user, files = changes.len(), "files of the pack were changed");
        let version = files::version(&files::listing(&ctx, name).await?);
        let updated = UpdatedPack { pack: name.to_owned(), registered: counts.processed, skipped: counts.skipped };
        Ok(Response::json(&updated)?.header(ETAG, &version))
    }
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
    let version = files::version(&files::listing(ctx, pack).await?);
    if etag::names(wanted, version.trim_matches('"')) { Ok(()) } else { Err(etag::precondition_failed()) }
}

/// Returns the reasons why files in a pack's directory can't be registered, without the path of the directory.
async fn problems(ctx: &RequestContext, pack: &str, directory: &Path) -> BTreeSet<String> {
    let dir = PackDir { name: pack.to_owned(), path: directory.to_owned() };
    // Boxed, because it is large and awaited several times.
    let problems = match Box::pin(register::check(ctx.services(), dir)).await {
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
