//! Large values such as definitions and results, stored in compressed chunks apart from the rows that change.

use model::Id;
use tokio::task::spawn_blocking;

use crate::error::{Result, StateError};
use crate::limits::MAX_DOCUMENT_BYTES;

const CHUNK_BYTES: usize = 512 << 10;
/// Size from which documents are compressed and decompressed on a blocking thread.
const MIN_BLOCKING_BYTES: usize = 64 << 10;
pub(crate) const ZSTD_LEVEL: i32 = 3;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Document {
    pub key: String,
    pub bytes: Vec<u8>,
}

#[derive(Debug, Clone)]
pub(crate) struct CompressedDocument {
    pub key: String,
    /// Size before compression.
    pub size: u64,
    /// [`Id::of_content`] of the content.
    pub hash: Id,
    pub chunks: Vec<Vec<u8>>,
}

impl Document {
    pub(crate) async fn compress(self) -> Result<CompressedDocument> {
        let size = self.bytes.len();
        let compress = move || {
            let compressed = zstd::bulk::compress(&self.bytes, ZSTD_LEVEL)
                .map_err(|error| StateError::Misuse(format!("document '{}' can't be compressed: {error}", self.key)))?;
            let chunks = compressed.chunks(CHUNK_BYTES).map(<[u8]>::to_vec).collect();
            Ok(CompressedDocument { hash: Id::of_content(&self.bytes), size: size as u64, key: self.key, chunks })
        };
        run(size, compress).await
    }
}

#[derive(Debug)]
pub(crate) struct Chunk {
    pub document_size: u64,
    pub document_hash: Id,
    pub data: Vec<u8>,
}

/// Joins and decompresses the chunks of a document, and checks the result against its size and hash.
pub(crate) async fn decompress(workflow: Id, chunks: Vec<Chunk>) -> Result<Vec<u8>> {
    let size = chunks.first().map_or(0, |chunk| usize::try_from(chunk.document_size).unwrap_or(usize::MAX));
    let decompress = move || {
        let corrupt = |reason: String| StateError::Corrupt { workflow, reason };
        if size > MAX_DOCUMENT_BYTES {
            return Err(corrupt(format!("a document of {size} bytes")));
        }
        let data: Vec<&[u8]> = chunks.iter().map(|chunk| &chunk.data[..]).collect();
        let bytes = zstd::bulk::decompress(&data.concat(), size).map_err(|error| corrupt(error.to_string()))?;
        let hash = Id::of_content(&bytes);
        if bytes.len() != size || chunks.iter().any(|chunk| chunk.document_hash != hash) {
            return Err(corrupt("a document differs from what was written".to_owned()));
        }
        Ok(bytes)
    };
    run(size, decompress).await
}

/// Does the work for a document of this size, on a blocking thread if it is large.
pub(crate) async fn run<T: Send + 'static>(
    size: usize,
    work: impl FnOnce() -> Result<T> + Send + 'static,
) -> Result<T> {
    if size < MIN_BLOCKING_BYTES {
        return work();
    }
    let done = spawn_blocking(work).await;
    done.map_err(|error| StateError::Unavailable(format!("packing a document failed: {error}")))?
}
