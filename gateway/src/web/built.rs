//! Built files of the web UI and the manual. They stay compressed in the program, and use memory only once requested.

use std::io::{self, Read};

use axum::body::Body;
use files::embedded::EmbeddedFile;
use flate2::read::GzDecoder;
use http::HeaderMap;
use http::header::{CONTENT_ENCODING, VARY};

use crate::http::Reply;
use crate::http::compression::accepts_gzip;

/// Files in the folders `ui` and `manual`. The program can be built without either.
#[cfg(not(development))]
pub(super) static FILES: &[EmbeddedFile] = include!(concat!(env!("OUT_DIR"), "/embedded_files.rs"));

/// A development build reads them once: from its package, to which `scripts/dist.sh` adds them, or else from the repository.
#[cfg(development)]
pub(super) static FILES: std::sync::LazyLock<Vec<EmbeddedFile>> = std::sync::LazyLock::new(|| {
    let packaged = std::env::current_exe().unwrap_or_default().with_file_name("../lib/squall/development-web");
    files::embedded::read(&packaged).or_else(|_| files::embedded::read(env!("WEB_FILES").as_ref())).unwrap_or_default()
});

/// `Cache-Control` of a file whose name changes with its content.
pub(super) const IMMUTABLE: &str = "public, max-age=31536000, immutable";

/// Bytes that are decompressed at a time: the manual's search index has several megabytes.
const CHUNK_BYTES: u64 = 64 * 1024;

/// Returns the compressed content of a file. `folder` ends with a slash.
pub(super) fn find(folder: &str, path: &str) -> Option<&'static [u8]> {
    let is_wanted =
        |file: &&EmbeddedFile| file.path.strip_prefix(folder).and_then(|name| name.strip_suffix(".gz")) == Some(path);
    FILES.iter().find(is_wanted).map(|file| file.content)
}

/// Returns a file in an encoding that the client accepts.
pub(super) fn reply(content_type: &str, compressed: &'static [u8], headers: &HeaderMap) -> Reply {
    let reply = if accepts_gzip(headers) {
        Reply::raw(content_type, compressed).header(CONTENT_ENCODING, "gzip")
    } else {
        Reply::raw(content_type, Body::from_stream(futures::stream::iter(decompress(compressed))))
    };
    reply.header(VARY, "Accept-Encoding")
}

fn decompress(compressed: &'static [u8]) -> impl Iterator<Item = io::Result<Vec<u8>>> {
    let mut decoder = GzDecoder::new(compressed);
    std::iter::from_fn(move || {
        let mut chunk = Vec::new();
        let length = decoder.by_ref().take(CHUNK_BYTES).read_to_end(&mut chunk);
        length.map(|length| (length > 0).then_some(chunk)).transpose()
    })
}
