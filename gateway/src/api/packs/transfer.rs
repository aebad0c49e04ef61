//! Upload and export of all files of a pack.

use api::packs::{ExportPack, ExportedPack, TransferredFile, UploadPack, UploadedPack, is_generated_file};
use auth::Permission;
use base64::prelude::{BASE64_STANDARD, Engine};
use content::install::planning::{drift, omissions, plan};
use content::install::source::uploads;
use content::revisions::bundle::{Entry, Tree};
use model::Pack;

use super::revisions;
use crate::http::{ApiError, Handler, RequestContext, Response, Result, RouteAccess, Spec, body};

impl Handler for UploadPack {
    const SPEC: Spec =
        Spec::new("Upload a pack's files for an installation.", RouteAccess::CheckedByHandler(Permission::PackInstall));

    async fn handle(self, ctx: RequestContext) -> Result<Response<UploadedPack>> {
        // The pack's ref is checked when the upload is installed.
        ctx.note_permitted(Permission::PackInstall);
        let body = Self::body(&ctx)?;
        let bundle = tokio::task::spawn_blocking(move || to_bundle(&body.files)).await.map_err(ApiError::internal)?;
        let bundle = bundle.map_err(|error| error.field("files"))?;
        Response::created(&UploadedPack { source: uploads::store(ctx.services(), bundle, body.commit).await? })
    }
}

fn to_bundle(files: &[TransferredFile]) -> Result<Vec<u8>> {
    let decode = |file: &TransferredFile| {
        let invalid = |problem: &str| ApiError::bad_request(format!("File {:?} {problem}.", file.path));
        match (&file.content, &file.target) {
            _ if is_generated_file(&file.path) => Err(invalid("belongs to git or is compiled Python: leave it out")),
            (Some(content), None) => BASE64_STANDARD.decode(content).map_err(|_| invalid("is not in Base64")),
            (None, Some(target)) => Ok(target.clone().into_bytes()),
            _ => Err(invalid("needs either content or a target")),
        }
    };
    let contents = files.iter().map(decode).collect::<Result<Vec<_>>>()?;
    let mut tree = Tree::default();
    for (file, content) in files.iter().zip(&contents) {
        tree.insert(&file.path, if file.target.is_some() { Entry::Link(content) } else { Entry::File(content) })?;
    }
    if tree.get("pack.yaml").is_none() {
        return Err(ApiError::bad_request("The files have no pack.yaml."));
    }
    Ok(tree.to_bundle()?)
}

impl Handler for ExportPack {
    const SPEC: Spec = Spec::requires("Get all files of a pack or of one of its revisions.", Permission::PackView);

    async fn handle(self, ctx: RequestContext) -> Result<Response<ExportedPack>> {
        let (wanted, services) = (Self::query(&ctx)?.revision, ctx.services());
        let pack = ctx.by_field::<Pack>("ref").await?.doc.reference;
        let known = revisions::list(&ctx, &pack).await?;
        let (bundle, drift) = if known.is_empty() && wanted.is_none() {
            let missing = || ApiError::not_found(format!("The files of pack \"{pack}\" are not on this node."));
            (plan::current_bundle(services, &pack).await?.ok_or_else(missing)?, None)
        } else {
            let (id, bundle) = revisions::bundle(&ctx, &pack, &known, wanted.as_deref()).await?;
            let published = known.iter().find(|revision| revision.id == id).and_then(|revision| revision.published);
            (bundle, Some(drift::between(services, published.unwrap_or(id), id).await?))
        };
        // The files in Base64, and the response with them.
        let size: usize = exported(&Tree::parse(&bundle)?).map(|(_, content, _)| content.len()).sum();
        budget::wait::try_charge(3 * size).await.map_err(body::over)?;
        let files = tokio::task::spawn_blocking(move || to_files(&bundle)).await.map_err(ApiError::internal)??;
        let mut omitted = Vec::new();
        if wanted.is_none()
            && let Ok(Some(path)) = super::files::directory(&ctx, &pack).await
        {
            let listed = Box::pin(omissions::list(services, content::PackDir { name: pack.clone(), path })).await;
            omitted = listed
                .unwrap_or_else(|error| vec![format!("The files can't be compared with the installed pack: {error}")]);
        }
        Response::json(&ExportedPack { pack, files, drift, omitted })
    }
}

/// Returns the path and the content of each entry to export, and whether it is a link.
fn exported<'a>(tree: &Tree<'a>) -> impl Iterator<Item = (&'a str, &'a [u8], bool)> {
    tree.iter().filter(|(path, _)| !is_generated_file(path)).filter_map(|(path, entry)| match entry {
        Entry::Directory => None,
        Entry::File(content) => Some((path, content, false)),
        Entry::Link(target) => Some((path, target, true)),
    })
}

fn to_files(bundle: &[u8]) -> Result<Vec<TransferredFile>> {
    let file = |(path, content, is_link): (&str, &[u8], bool)| TransferredFile {
        path: path.to_owned(),
        content: (!is_link).then(|| BASE64_STANDARD.encode(content)),
        target: is_link.then(|| String::from_utf8_lossy(content).into_owned()),
    };
    Ok(exported(&Tree::parse(bundle)?).map(file).collect())
}
