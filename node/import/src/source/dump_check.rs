//! Checks that a dump is whole before anything is imported from it. All functions block.

use std::fs::{self, File};
use std::io::{BufReader, Read};
use std::path::Path;

use anyhow::{Context, Result, ensure};

use super::file_of;

/// Collections that every installation has, even if they are empty.
const EXPECTED: [&str; 11] = [
    "action_alias_d_b",
    "action_d_b",
    "action_execution_d_b",
    "api_key_d_b",
    "key_value_pair_d_b",
    "policy_d_b",
    "rule_d_b",
    "sensor_type_d_b",
    "trigger_d_b",
    "trigger_type_d_b",
    "user_d_b",
];
/// Size of the smallest BSON document.
const MIN_DOCUMENT_BYTES: u32 = 5;

/// Fails if a file is compressed or cut off.
pub fn check_files(directory: &Path) -> Result<()> {
    for entry in fs::read_dir(directory).with_context(|| format!("can't read {}", directory.display()))? {
        let path = entry?.path();
        let name = path.to_string_lossy();
        ensure!(!name.ends_with(".bson.gz"), "{name} is compressed: unpack the dump with gunzip -r");
        if name.ends_with(".bson") {
            let is_whole = is_whole(&path).with_context(|| format!("can't read {name}"))?;
            ensure!(is_whole, "{name} is truncated or damaged: copy it again, or make a new dump");
        }
    }
    Ok(())
}

/// Returns the collections that have no file.
pub fn missing_collections(directory: &Path) -> Vec<&'static str> {
    EXPECTED.into_iter().filter(|collection| !file_of(directory, collection).is_file()).collect()
}

/// Returns `true` if the lengths at the starts of the documents add up to that of the file.
fn is_whole(path: &Path) -> std::io::Result<bool> {
    let file = File::open(path)?;
    let (mut left, mut reader) = (file.metadata()?.len(), BufReader::new(file));
    let mut prefix = [0; 4];
    while left >= MIN_DOCUMENT_BYTES.into() {
        reader.read_exact(&mut prefix)?;
        let length = u32::from_le_bytes(prefix);
        if length < MIN_DOCUMENT_BYTES || u64::from(length) > left {
            return Ok(false);
        }
        reader.seek_relative(i64::from(length) - 4)?;
        left -= u64::from(length);
    }
    Ok(left == 0)
}
