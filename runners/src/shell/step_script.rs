//! The script of a workflow's step, which has no file in its pack. It starts in the same way on the node and on hosts.

use model::Action;

use super::args::quote;
use super::step_variables::StepNames;

/// Name of the interpreter of scripts without `#!`, and its options.
pub const BASH: &str = "bash";
const BASH_OPTIONS: [&str; 2] = ["-euo", "pipefail"];

#[derive(Debug, Clone)]
pub struct StepScript {
    pub text: String,
    pub names: StepNames,
}

impl StepScript {
    /// With the name of the step, `pkill -f NAME` could end the script itself.
    pub const FILE: &str = "step";

    pub fn of(action: &Action) -> Option<Self> {
        Some(Self { text: action.step_script()?.to_owned(), names: StepNames::of(action) })
    }

    /// Returns the interpreter, and the arguments that precede the file's name. The file itself isn't executed, because
    /// that fails on a `noexec` mount. It also fails while a process that another thread is starting still has the file
    /// open.
    pub fn interpreter(&self) -> (&str, Vec<&str>) {
        let Some(line) = self.text.lines().next().and_then(|line| line.strip_prefix("#!")).map(str::trim) else {
            return (BASH, BASH_OPTIONS.into());
        };
        line.split_once(char::is_whitespace).map_or((line, Vec::new()), |(program, rest)| (program, vec![rest.trim()]))
    }

    /// Returns a program for `/bin/sh` that gives the script its [carried variables](super::step_variables), and replaces
    /// itself with the interpreter. Its `$0` must be a path in the script's directory. It contains no value.
    pub fn launcher(&self) -> String {
        let (program, arguments) = self.interpreter();
        let arguments = Vec::from_iter(arguments.into_iter().map(quote)).join(" ");
        let assignments = self.names.assignments();
        let start = if program == BASH && self.names.contains("PATH") {
            // The step's search path may choose another bash, but needn't have one.
            format!(
                r#"set -- "$(command -v bash || echo bash)"; {assignments}! command -v bash >/dev/null || set -- bash; exec "$1""#
            )
        } else {
            format!("{assignments}exec {}", quote(program))
        };
        self.names.with_free_names(format!(r#"{start} {arguments} "${{0%/*}}/{}" </dev/null"#, Self::FILE))
    }
}
