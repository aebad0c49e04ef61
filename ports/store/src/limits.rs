//! Limits on the size and depth of what a call writes. All adapters reject more with [`StoreError::TooLarge`].

use model::Key;
use model::resource::stored_json::{self, MAX_DOCUMENT_DEPTH, MAX_READABLE_DEPTH};

use crate::batch::{Batch, Write};
use crate::error::{Result, StoreError};
use crate::keys::{check_key, check_list};

pub const MAX_BATCH_WRITES: usize = 4_096;
/// Maximum total size of the documents in a batch, in bytes.
pub const MAX_BATCH_BYTES: usize = 48 << 20;
/// Maximum size of a document in bytes: less than MongoDB's 16 MiB, which include keys and framing.
pub const MAX_DOCUMENT_BYTES: usize = 15 << 20;
/// Maximum size of an uncompressed blob in bytes.
pub const MAX_BLOB_BYTES: usize = 512 << 20;

/// Checks a batch against the limits, and its keys against the declarations. Returns the total size of its documents in
/// bytes.
pub fn check_batch(batch: &Batch) -> Result<usize> {
    within("batch", batch.writes.len(), MAX_BATCH_WRITES, "writes")?;
    let mut total = 0;
    for write in &batch.writes {
        if let Write::Insert { collection, body, keys, .. } | Write::Update { collection, body, keys, .. } = write {
            within("document", body.len(), MAX_DOCUMENT_BYTES, "bytes")?;
            // Earlier releases stored deeper documents than are accepted now, which must remain changeable.
            let max_depth = if matches!(write, Write::Insert { .. }) { MAX_DOCUMENT_DEPTH } else { MAX_READABLE_DEPTH };
            stored_json::check(body, max_depth)?;
            total += body.len();
            for (field, key) in keys {
                if let Key::List(items) = key {
                    check_list(collection, field)?;
                    total += items.iter().map(String::len).sum::<usize>();
                } else {
                    check_key(collection, field, key)?;
                }
            }
        }
    }
    within("batch", total, MAX_BATCH_BYTES, "bytes")?;
    Ok(total)
}

pub fn check_blob(size: usize) -> Result<()> {
    within("blob", size, MAX_BLOB_BYTES, "bytes")
}

const fn within(what: &'static str, size: usize, limit: usize, unit: &'static str) -> Result<()> {
    if size > limit { Err(StoreError::TooLarge { what, size, limit, unit }) } else { Ok(()) }
}
