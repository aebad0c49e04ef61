//! Files that executions receive and produce.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use unicode_normalization::UnicodeNormalization;
use unicode_normalization::char::is_combining_mark;

use crate::resource::id::Id;
use crate::resource::names::named_enum;
use crate::resource::{Object, index, resource};
use crate::time::Timestamp;

pub const MAX_FILE_BYTES: u64 = 256 << 20;
/// Maximum number of an action's input files, and of its output files.
pub const MAX_FILES: usize = 100;
/// Maximum total size of an action's input files, and of its output files.
pub const MAX_TOTAL_BYTES: u64 = 1 << 30;
/// Size of each blob of a file, except the last. It is part of the stored format.
pub const PIECE_BYTES: usize = 1 << 20;
const MAX_NAME_BYTES: usize = 200;
/// The zero-width non-joiner and joiner, which are part of the spelling in Persian and in Indic scripts.
const JOINERS: [char; 2] = ['\u{200c}', '\u{200d}'];

/// The value that stands for a file in parameters and results.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FileRef {
    #[serde(rename = "$file")]
    pub id: Id,
    pub name: String,
    /// In bytes.
    pub size: u64,
    /// Set if a secret script has written the file. It is stored encrypted, and can't be downloaded.
    #[serde(rename = "secret", default, skip_serializing_if = "std::ops::Not::not")]
    pub is_secret: bool,
}

impl FileRef {
    /// Returns the id in a value that stands for a file.
    pub fn id_in(value: &Value) -> Option<Id> {
        value.get("$file")?.as_str()?.parse().ok()
    }

    /// Returns the id and the size of each blob of the content, in order.
    pub fn pieces(&self) -> Vec<(Id, usize)> {
        let piece = |offset: u64| {
            let id = Id::derive("file-piece", self.id.time(), &[&self.id.to_string(), &offset.to_string()]);
            (id, (self.size - offset).min(PIECE_BYTES as u64) as usize)
        };
        (0..self.size).step_by(PIECE_BYTES).map(piece).collect()
    }
}

/// Returns a name that has no special meaning in paths, command lines, templates or headers. A long one keeps its end.
pub fn safe_name(given: &str) -> String {
    let start = given.char_indices().map(|(at, _)| at).find(|at| given.len() - at <= MAX_NAME_BYTES).unwrap_or(0);
    let mut previous = '_';
    let keep = |(at, c): (usize, char)| {
        let continues_word = (is_combining_mark(c) && !previous.is_ascii_punctuation())
            || (JOINERS.contains(&c) && !previous.is_ascii());
        previous = if c.is_alphanumeric() || continues_word || (at > 0 && ".-".contains(c)) { c } else { '_' };
        previous
    };
    if given.is_empty() { "_".to_owned() } else { given[start..].char_indices().map(keep).collect() }
}

/// The ways in which a stored name can match one that a user typed, best first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum NameMatch {
    Exact,
    /// One has an accent as part of its letter, the other as a combining mark.
    Equivalent,
    /// Release 0.3.0 stored `_` for marks and joiners.
    WithoutMarks,
}

impl NameMatch {
    pub fn between(stored: &str, typed: &str) -> Option<Self> {
        let typed = safe_name(typed);
        if stored == typed {
            Some(Self::Exact)
        } else if stored.nfc().eq(typed.nfc()) {
            Some(Self::Equivalent)
        } else {
            let without_marks = typed.replace(|c: char| !c.is_ascii() && !c.is_alphanumeric(), "_");
            (stored == without_marks).then_some(Self::WithoutMarks)
        }
    }
}

/// Files that exceed a limit.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum FileLimitError {
    #[error("File \"{name}\" has {size} bytes, and the limit is {} MiB.", MAX_FILE_BYTES >> 20)]
    Size { name: String, size: u64 },
    #[error("There are more than {MAX_FILES} files. Put them into an archive.")]
    Count,
    #[error("The files are larger than the limit of {} MiB in total.", MAX_TOTAL_BYTES >> 20)]
    Total,
}

/// Checks the input or output files of one action, given by name and size.
pub fn check_limits<'a>(files: impl IntoIterator<Item = (&'a str, u64)>) -> Result<(), FileLimitError> {
    let mut total = 0;
    for (index, (name, size)) in files.into_iter().enumerate() {
        if size > MAX_FILE_BYTES {
            return Err(FileLimitError::Size { name: name.to_owned(), size });
        }
        if index >= MAX_FILES {
            return Err(FileLimitError::Count);
        }
        total += size;
    }
    if total > MAX_TOTAL_BYTES { Err(FileLimitError::Total) } else { Ok(()) }
}

/// Returns `true` if a parameter takes a file or a list of files.
pub fn takes_files(schema: &Value) -> bool {
    schema["type"] == "file" || (schema["type"] == "array" && schema["items"]["type"] == "file")
}

/// Returns each value in the place of a file, with the name of its parameter.
pub fn file_values<'a>(schemas: &Object, parameters: &'a mut Object) -> Vec<(&'a str, &'a mut Value)> {
    let mut values = Vec::new();
    for (name, value) in parameters.iter_mut().filter(|(name, _)| schemas.get(*name).is_some_and(takes_files)) {
        match value {
            Value::Null => {}
            Value::Array(items) => values.extend(items.iter_mut().map(|item| (name.as_str(), item))),
            one => values.push((name.as_str(), one)),
        }
    }
    values
}

/// The record of a file's blobs. It is written before them, and deleted after them.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredFile {
    pub id: Id,
    pub name: String,
    pub size: u64,
    /// Absent if an action wrote the file.
    pub uploader: Option<String>,
    /// Set once an upload is known to have a link. It then no longer counts against its uploader's quota.
    #[serde(default)]
    pub is_used: bool,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_secret: bool,
    /// When the file is deleted, unless it has a link.
    pub check_at: Option<Timestamp>,
}

impl StoredFile {
    pub fn to_ref(&self) -> FileRef {
        FileRef { id: self.id, name: self.name.clone(), size: self.size, is_secret: self.is_secret }
    }
}

resource!(StoredFile: "files", |file| {
    check_at: Int,
    "unused_by": Text = file.uploader.as_deref().filter(|_| !file.is_used),
}, [index(&["check_at"]).sparse(), index(&["unused_by"]).sparse()]);

named_enum! {
    /// How an execution came to have a file.
    pub enum FileKind {
        Input = "input",
        Output = "output",
    }
}

/// Makes a file part of an execution, whose rights and retention then apply to it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileLink {
    pub id: Id,
    pub execution: Id,
    pub file: FileRef,
    pub kind: FileKind,
    /// The execution that received or wrote the file: `execution`, a task below it, or one of an earlier run.
    pub source: Id,
}

impl FileLink {
    pub fn new(execution: Id, file: FileRef, kind: FileKind, source: Id) -> Self {
        Self { id: Self::derive_id(execution, file.id), execution, file, kind, source }
    }

    pub fn derive_id(execution: Id, file: Id) -> Id {
        Id::derive("file-link", execution.time(), &[&execution.to_string(), &file.to_string()])
    }
}

resource!(FileLink: "file_links", |link| {
    execution: Text,
    "file": Text = link.file.id,
}, [index(&["execution", "file"]), index(&["file", "execution"])]);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn file_names_keep_the_marks_of_words_only() {
        for name in ["U\u{308}bersicht.csv", "हिन्दी.txt", "ข้อมูล.csv", "Vie\u{323}\u{302}t", "نامه\u{200c}ها"]
        {
            assert_eq!(safe_name(name), name);
        }
        for (given, safe) in [("\u{308}a/\u{338}", "_a__"), ("a\u{200d}b", "a_b"), ("ü\u{202e}txt.sh", "ü_txt.sh")] {
            assert_eq!(safe_name(given), safe);
        }
        let matches = ["U\u{308}_1", "Ü_1", "U__1", "U_1"].map(|stored| NameMatch::between(stored, "U\u{308} 1"));
        assert_eq!(matches, [Some(NameMatch::Exact), Some(NameMatch::Equivalent), Some(NameMatch::WithoutMarks), None]);
    }
}
