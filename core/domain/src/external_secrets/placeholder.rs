//! Random texts that stand for secrets in workflows.

use std::fmt;
use std::sync::LazyLock;

use regex::Regex;
use secret_source::SecretReference;
use serde::{Deserialize, Serialize};

#[expect(clippy::expect_used, reason = "a constant pattern")]
static PATTERN: LazyLock<Regex> = LazyLock::new(|| Regex::new("squall-secret-[0-9a-f]{32}").expect("valid"));

/// A text that the runner of a task replaces with a secret. It is valid only in the executions that have this record: a
/// workflow, its tasks, and their re-runs. Callers can't guess it, and it is masked like the secret itself.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Placeholder {
    pub(crate) text: String,
    /// The workflow's pack, whose allowed paths apply.
    pub(super) pack: String,
    pub(super) reference: String,
}

impl Placeholder {
    pub(super) fn new(pack: &str, reference: &SecretReference) -> Self {
        Self { text: random_text(), pack: pack.to_owned(), reference: reference.to_string() }
    }
}

impl fmt::Debug for Placeholder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Placeholder({})", self.reference)
    }
}

pub(super) fn random_text() -> String {
    format!("squall-secret-{:032x}", rand::random::<u128>())
}

pub(super) fn placeholders_in(text: &str) -> impl Iterator<Item = &str> {
    PATTERN.find_iter(text).map(|found| found.as_str())
}

pub(crate) fn contains_placeholder(text: &str) -> bool {
    PATTERN.is_match(text)
}
