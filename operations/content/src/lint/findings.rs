//! Collection of findings. They name a path in a document, which becomes a line and a column at the end: files without
//! findings are never parsed for positions.

use std::collections::BTreeSet;
use std::fmt::Display;

use budget::Budget;
use pycompat::yaml::{Outline, Position};

use super::files::PackFiles;
use super::report::{Code, Finding, Severity};

/// Maximum number of findings of each severity.
const MAX_FINDINGS: usize = 1_000;
const MAX_MESSAGE_CHARS: usize = 600;

/// The part of a file that a finding concerns.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Place {
    pub file: String,
    /// Path in the document, such as `tasks.a.next[0]`.
    pub path: String,
    /// Key or text at the path.
    word: Option<String>,
    /// Takes precedence over the path.
    position: Option<Position>,
}

impl Place {
    pub fn file(file: &str) -> Self {
        Self { file: file.to_owned(), ..Self::default() }
    }

    /// Returns the place of a key, an index or a path below this one.
    pub fn at(&self, step: impl Display) -> Self {
        let path = if self.path.is_empty() { step.to_string() } else { format!("{}.{step}", self.path) };
        Self { path, ..Self::file(&self.file) }
    }

    pub fn word(&self, word: &str) -> Self {
        Self { word: Some(word.to_owned()).filter(|word| !word.is_empty()), ..self.clone() }
    }

    pub fn position(&self, line: usize, column: usize) -> Self {
        Self { position: Some(Position { line: line.max(1), column: column.max(1) }), ..self.clone() }
    }
}

/// A finding without its line and column.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Entry {
    pub place: Place,
    pub severity: Severity,
    pub code: Code,
    pub message: String,
}

impl Entry {
    /// Returns `None` for a warning or hint that a comment in its line, or in the line above, switches off.
    pub fn locate(&self, outline: &Outline<'_>) -> Option<Position> {
        let Place { path, word, position, .. } = &self.place;
        let found = position.unwrap_or_else(|| outline.locate(path, word.as_deref()));
        let ignores = |line: &str| {
            let codes = line.split_once("# squall: ignore[").and_then(|(_, rest)| rest.split_once(']'));
            codes.is_some_and(|(codes, _)| codes.split(',').any(|code| code.trim() == self.code.to_string()))
        };
        let above = outline.line(found.line - 1).filter(|line| line.trim_start().starts_with('#'));
        let is_ignored = outline.line(found.line).into_iter().chain(above).any(ignores);
        (self.severity == Severity::Error || !is_ignored).then_some(found)
    }
}

#[derive(Debug, Default)]
pub struct Findings {
    /// A set, because checks can reach one place in several ways.
    entries: BTreeSet<Entry>,
    errors: usize,
    warnings: usize,
    hints: usize,
}

impl Findings {
    pub fn error(&mut self, code: Code, place: Place, message: impl AsRef<str>) {
        self.add(Severity::Error, code, place, message);
    }

    pub fn warning(&mut self, code: Code, place: Place, message: impl AsRef<str>) {
        self.add(Severity::Warning, code, place, message);
    }

    pub fn hint(&mut self, code: Code, place: Place, message: impl AsRef<str>) {
        self.add(Severity::Hint, code, place, message);
    }

    pub fn add(&mut self, severity: Severity, code: Code, place: Place, message: impl AsRef<str>) {
        let count = match severity {
            Severity::Error => &mut self.errors,
            Severity::Warning => &mut self.warnings,
            Severity::Hint => &mut self.hints,
        };
        if *count < MAX_FINDINGS {
            let mut chars = message.as_ref().chars().map(|c| if c.is_control() { ' ' } else { c });
            let mut message: String = chars.by_ref().take(MAX_MESSAGE_CHARS).collect();
            message.extend(chars.next().map(|_| '…'));
            *count += usize::from(self.entries.insert(Entry { place, severity, code, message }));
        }
    }

    /// Runs checks of a file as a unit of work, and reports if they run out of time.
    pub fn bounded<T>(&mut self, file: &Place, checks: impl FnOnce(&mut Self) -> T) -> T {
        Budget::within(|| {
            let outcome = checks(self);
            if let Err(limit) = budget::check_time() {
                self.warning(Code::NotChecked, file.clone(), format!("The file was only checked in part: {limit}."));
            }
            outcome
        })
    }

    /// Returns `true` if further errors are dropped.
    pub const fn is_full(&self) -> bool {
        self.errors >= MAX_FINDINGS
    }

    pub fn into_entries(self) -> impl Iterator<Item = Entry> {
        self.entries.into_iter()
    }

    /// Returns the findings with their positions, sorted. Blocks.
    pub fn locate(mut self, files: &PackFiles) -> Vec<Finding> {
        if self.errors.max(self.warnings) >= MAX_FINDINGS {
            let message =
                format!("Only the first {MAX_FINDINGS} errors and the first {MAX_FINDINGS} warnings are listed.");
            let place = Place::file("pack.yaml");
            self.entries.insert(Entry { place, severity: Severity::Warning, code: Code::NotChecked, message });
        }
        if self.hints >= MAX_FINDINGS {
            let message = format!("Only the first {MAX_FINDINGS} hints are listed.");
            let place = Place::file("pack.yaml");
            self.entries.insert(Entry { place, severity: Severity::Hint, code: Code::NotChecked, message });
        }
        let entries: Vec<Entry> = self.into_entries().collect();
        let mut findings = Vec::new();
        for of_file in entries.chunk_by(|a, b| a.place.file == b.place.file) {
            let file = &of_file[0].place.file;
            // A file that can't be read has a finding that says so.
            let text = files.text(file).unwrap_or_default();
            let outline = budget::wait::compute_blocking(|| Outline::new(&text));
            findings.extend(of_file.iter().filter_map(|entry| {
                let Position { line, column } = entry.locate(&outline)?;
                let (severity, code, mut message) = (entry.severity, entry.code, entry.message.clone());
                if file.is_empty() && !entry.place.path.is_empty() {
                    // Without a file, there is no line to point at.
                    message = format!("{}: {message}", entry.place.path);
                }
                Some(Finding { file: file.clone(), line, column, severity, code, message })
            }));
        }
        findings.sort();
        findings.dedup();
        findings
    }
}
