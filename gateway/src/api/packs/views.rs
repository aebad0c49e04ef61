//! Views of a pack's files.

use std::path::Path;
use std::time::UNIX_EPOCH;

use api::Raw;
use api::packs::{GetPackFile, GetPackTree, ListPackFiles, PackFile, PackTree};
use auth::Permission;
use http::header::{ETAG, IF_MODIFIED_SINCE, IF_NONE_MATCH, LAST_MODIFIED};
use model::{Pack, Timestamp};

use super::files::{MAX_SHOWN_BYTES, listing, locate, read};
use crate::http::{ApiError, Handler, Reply, RequestContext, Response, Result, Spec};

impl Handler for GetPackFile {
    const SPEC: Spec = Spec::requires("Get a file of a pack.", Permission::PackView);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Raw>> {
        let (pack, file) = (&self.reference, &self.path);
        let unknown = || ApiError::not_found(format!("Pack with ref_or_id \"{pack}\" does not exist"));
        let pack = super::find(&ctx, pack).await?.ok_or_else(unknown)?;
        let path = locate(&ctx, &pack.reference, file).await?;
        let found = read(&path, file, MAX_SHOWN_BYTES).await?;
        let since_epoch = found.modified.duration_since(UNIX_EPOCH).unwrap_or_default();
        let etag = format!("{}.{:06}", since_epoch.as_secs(), since_epoch.subsec_micros());
        let seconds = i64::try_from(since_epoch.as_secs()).unwrap_or(i64::MAX / 1_000_000);
        let modified = Timestamp::from_micros(seconds.saturating_mul(1_000_000));
        let modified = modified.to_datetime().format("%a, %d %b %Y %H:%M:%S GMT").to_string();
        let unchanged = match ctx.header(IF_NONE_MATCH.as_str()) {
            Some(given) => given.trim_matches('"') == etag,
            None => ctx.header(IF_MODIFIED_SINCE.as_str()) == Some(&modified),
        };
        let response = Response::raw(mime(&path), found.bytes).header(ETAG, &etag).header(LAST_MODIFIED, &modified);
        Ok(response.map(if unchanged { Reply::not_modified } else { Reply::sandboxed }))
    }
}

/// Returns the MIME type that Python's `mimetypes` guesses, which doesn't know YAML and Markdown.
fn mime(path: &Path) -> &'static str {
    let extension = path.extension().and_then(|extension| extension.to_str()).unwrap_or_default();
    match extension {
        "yaml" | "yml" | "md" => "application/octet-stream",
        "py" => "text/x-python",
        "sh" => "application/x-sh",
        _ => mime_guess::from_path(path).first_raw().unwrap_or("application/octet-stream"),
    }
}

impl Handler for ListPackFiles {
    const SPEC: Spec = Spec::requires("Get a pack's files.", Permission::PackView);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Vec<PackFile>>> {
        let pack = ctx.by_field::<Pack>("ref").await?;
        let mut files = Vec::new();
        let mut total = 0;
        for name in &pack.files {
            let Ok(path) = locate(&ctx, &pack.reference, name).await else { continue };
            let Ok(file) = read(&path, name, MAX_SHOWN_BYTES).await else { continue };
            let Ok(text) = std::str::from_utf8(&file.bytes) else { continue };
            if text.contains('\0') {
                continue;
            }
            total += text.len();
            if total > MAX_ALL_FILES {
                break;
            }
            files.push(PackFile { file_path: name.clone(), content: text.to_owned() });
        }
        Response::json(&files)
    }
}

/// Maximum size in bytes of all files of a pack that are returned together.
const MAX_ALL_FILES: usize = 32 * 1024 * 1024;

impl Handler for GetPackTree {
    const SPEC: Spec = Spec::requires("List the names and sizes of a pack's files.", Permission::PackView).versioned();

    async fn handle(self, ctx: RequestContext) -> Result<Response<PackTree>> {
        let pack = ctx.by_field::<Pack>("ref").await?.doc.reference;
        let listing = listing(&ctx, &pack).await?;
        let version = format!("\"{}\"", listing.version);
        Ok(Response::json(&PackTree { pack, files: listing.files })?.header(ETAG, &version))
    }
}
