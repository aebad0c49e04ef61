//! The result of checking a pack.

use std::fmt;

use serde::Serialize;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Severity {
    /// It can't work.
    Error,
    /// It may be wrong.
    Warning,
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
    UnusedWebhook,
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
    /// Sorted by file and position.
    pub findings: Vec<Finding>,
    /// Dependencies that weren't available, so that references to them weren't checked.
    pub unchecked_packs: Vec<String>,
}

impl Report {
    pub fn count(&self, severity: Severity) -> usize {
        self.findings.iter().filter(|finding| finding.severity == severity).count()
    }
}
