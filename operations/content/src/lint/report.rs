//! The result of checking a pack.

use std::fmt;

use serde::Serialize;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Severity {
    /// It can't work.
    Error,
    /// It runs, but can't do what it says. `--strict` fails on it, so a new check that only advises must be a hint.
    Warning,
    /// Advice on content that may be right. It fails nothing.
    Hint,
}

/// Kind of a finding. Scripts and `# squall: ignore[…]` depend on its name.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Code {
    Syntax,
    InvalidDefinition,
    UnknownField,
    Duplicate,
    MissingFile,
    IgnoredFile,
    UnknownPack,
    UnknownAction,
    UnknownTrigger,
    UnknownTask,
    UnknownRole,
    NotPermitted,
    UnknownParameter,
    MissingParameter,
    InvalidParameter,
    UnknownVariable,
    UnknownConfigKey,
    UnknownPayloadField,
    InvalidExpression,
    TypeMismatch,
    UnsetParameter,
    PythonSyntax,
    MissingClass,
    BodyEncoding,
    ShellInjection,
    IgnoredResponse,
    IgnoredValue,
    UnreachableTask,
    ConstantCondition,
    DisabledRule,
    DisabledAction,
    InternalAction,
    BroadCancellation,
    PolicyDeadlock,
    BlockedCleanup,
    MissingLimit,
    SharedPath,
    UnusedItem,
    ForeignSyntax,
    UnusedWebhook,
    PlaintextSecret,
    UndecryptedKey,
    EditionChange,
    NotChecked,
}

impl fmt::Display for Severity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(f)
    }
}

impl fmt::Display for Code {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(f)
    }
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct Finding {
    /// Relative to the pack.
    pub file: String,
    pub line: usize,
    pub column: usize,
    pub severity: Severity,
    pub code: Code,
    pub message: String,
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { file, line, column, severity, code, message } = self;
        write!(f, "{}:{line}:{column}: {severity}: {message} [{code}]", file.replace(char::is_control, " "))
    }
}

#[derive(Debug, Clone, Serialize)]
pub struct Report {
    /// Ref of the pack.
    pub pack: String,
    /// Errors and warnings, sorted by file and position.
    pub findings: Vec<Finding>,
    /// Sorted like `findings`. Hints have their own list, because scripts treat every entry of `findings` as a problem.
    pub hints: Vec<Finding>,
    /// Dependencies that weren't available, so that references to them weren't checked.
    pub unchecked_packs: Vec<String>,
}

impl Report {
    pub fn new(pack: String, all: Vec<Finding>, unchecked_packs: Vec<String>) -> Self {
        let (hints, findings) = all.into_iter().partition(|finding| finding.severity == Severity::Hint);
        Self { pack, findings, hints, unchecked_packs }
    }

    /// Returns the errors and warnings, and then the hints.
    pub fn all(&self) -> impl Iterator<Item = &Finding> {
        self.findings.iter().chain(&self.hints)
    }

    pub fn count(&self, severity: Severity) -> usize {
        self.all().filter(|finding| finding.severity == severity).count()
    }
}
