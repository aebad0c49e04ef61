//! The variables of a step. Each one reaches the script, or the step is refused.
//!
//! Login shells and sudo drop, replace or obey many names, and command lines are public. A value therefore passes them in
//! a carrier: a variable of another name, which they leave alone. The last shell before the interpreter unpacks it.

use model::Action;
use model::schema::Passing;

use super::args::quote;
use crate::attempt_files::OUTPUT_VARIABLE;
use crate::process::spawn::Environment;
use crate::runner::AttemptError;

/// The variable by which the processes of an execution are found.
pub const EXECUTION_VARIABLE: &str = "ST2_ACTION_EXECUTION_ID";

/// Begins the name of each carrier.
const CARRIER: &str = "SQUALL_CARRIED_";

/// Names whose inherited value bash discards.
const REPLACED_BY_BASH: &str = "\
    _ BASH BASHPID BASH_ARGV0 BASH_COMMAND BASH_MONOSECONDS BASH_SUBSHELL BASH_VERSINFO BASH_VERSION COMP_WORDBREAKS \
    EPOCHREALTIME EPOCHSECONDS HISTCMD IFS LINENO OLDPWD OPTERR OPTIND PPID PS1 PS2 PWD RANDOM SHLVL SRANDOM";

/// Names that bash lets a script assign only if it has inherited them. The same goes for some that begin with `BASH_`.
const PROTECTED_BY_BASH: [&str; 6] = ["DIRSTACK", "EUID", "FUNCNAME", "GROUPS", "PIPESTATUS", "UID"];

/// The prompt of `set -x`. Bash discards its inherited value as root, and only a host knows whether a login is root.
pub const TRACE_PROMPT: &str = "PS4";

/// The names in a step's `env` and `files`. They are identifiers.
#[derive(Debug, Clone)]
pub struct StepNames(Vec<String>);

impl StepNames {
    pub fn of(action: &Action) -> Self {
        let name = |schema| match Passing::from_schema(schema)? {
            Passing::Variable(name) => Some(name.to_owned()),
            Passing::Option(_) | Passing::Position(_) => None,
        };
        Self(action.parameters.values().filter_map(name).collect())
    }

    pub fn contains(&self, name: &str) -> bool {
        self.0.iter().any(|own| own == name)
    }

    /// Returns the commands that unpack the carriers. They end the shell if a value is missing or can't be assigned.
    pub fn assignments(&self) -> String {
        if self.0.is_empty() {
            return String::new();
        }
        let each = |word: fn(&String) -> String| Vec::from_iter(self.0.iter().map(word)).join(" ");
        let refusal = if self.contains(TRACE_PROMPT) {
            let error = refusal(TRACE_PROMPT, "bash ignores it as root. Assign it in the script");
            format!(r#"[ "$(id -u)" != 0 ] || {{ echo {} >&2; exit 1; }}; "#, quote(&error.0))
        } else {
            String::new()
        };
        format!(
            "{refusal}: {}; export {} || exit; unset {}; ",
            each(|name| format!(r#""${{{CARRIER}{name}?}}""#)),
            each(|name| format!(r#"{name}="${{{CARRIER}{name}#=}}""#)),
            each(|name| format!("{CARRIER}{name}")),
        )
    }

    /// Wraps `program` so that it runs in a shell that can assign all of the names, even if `/bin/sh` is bash.
    pub fn with_free_names(&self, program: String) -> String {
        let is_protected = |name: &&String| PROTECTED_BY_BASH.contains(&name.as_str()) || name.starts_with("BASH_");
        let empty = Vec::from_iter(self.0.iter().filter(is_protected).map(|name| format!("{name}=")));
        if empty.is_empty() {
            return program;
        }
        format!(r#"exec env {} /bin/sh -c {} "$0""#, empty.join(" "), quote(&program))
    }
}

/// Fails if one of a step's variables can't reach its script.
pub fn check(variables: &Environment) -> Result<(), AttemptError> {
    for (name, value) in variables {
        if [EXECUTION_VARIABLE, OUTPUT_VARIABLE].contains(&name.as_str()) || name.starts_with(CARRIER) {
            return Err(refusal(name, "Squall sets it. Choose another name"));
        }
        // Bash keeps an inherited `SECONDS` only if it is a number, and continues counting from it.
        if REPLACED_BY_BASH.split(' ').any(|own| own == name) || (name == "SECONDS" && value.parse::<u32>().is_err()) {
            return Err(refusal(name, "bash would replace its value. Choose another name, or assign it in the script"));
        }
    }
    Ok(())
}

/// Returns the carriers of a step's variables. Their first character keeps sudo from taking a value for a function.
pub fn carriers(variables: &Environment) -> Environment {
    variables.iter().map(|(name, value)| (format!("{CARRIER}{name}"), format!("={value}"))).collect()
}

fn refusal(name: &str, reason: &str) -> AttemptError {
    AttemptError(format!("A step can't have the variable {name}: {reason}."))
}

#[cfg(test)]
mod tests {
    use std::os::unix::process::CommandExt;
    use std::process::{Command, Output};

    use super::*;
    use crate::shell::step_script::StepScript;

    /// Starts a script that prints a variable as it and its programs see it. `shell` stands in for `/bin/sh`.
    fn launch(shell: &str, name: &str, environment: &Environment) -> Output {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join(StepScript::FILE);
        let text = format!("printf '%s ' \"${name}\"; /usr/bin/printenv {name}");
        std::fs::write(&file, &text).unwrap();
        let launcher =
            StepScript { text, names: StepNames(vec![name.to_owned()]) }.launcher().replace("/bin/sh", shell);
        assert!(!launcher.contains("4711"), "{launcher}");
        let mut command = Command::new(shell);
        command.arg0("sh").args(["-c", &launcher]).arg(file).env_clear().env("PATH", "/usr/bin:/bin");
        command.envs(environment).output().unwrap()
    }

    #[test]
    fn each_variable_of_bash_arrives_or_is_refused() {
        let own =
            Command::new("bash").args(["-c", "list() { compgen -v; }; : | :; list"]).env_clear().output().unwrap();
        let own = String::from_utf8(own.stdout).unwrap();
        assert!(own.lines().any(|name| name == "UID"), "{own}");
        // Bash obeys these two, and adds its other options to them.
        for name in own.lines().filter(|name| !["BASHOPTS", "SHELLOPTS"].contains(name)) {
            let variables = Environment::from([(name.to_owned(), "() 4711".to_owned())]);
            if check(&variables).is_err() {
                continue;
            }
            for shell in ["/bin/sh", "/bin/bash"] {
                let output = launch(shell, name, &carriers(&variables));
                let is_refused = !output.status.success() && output.stderr.starts_with(b"A step can't have");
                assert!(is_refused || output.stdout == b"() 4711 () 4711\n", "{name} in {shell}: {output:?}");
            }
        }
    }

    #[test]
    fn script_does_not_start_without_a_carrier() {
        let output = launch("/bin/sh", "NAME", &Environment::new());
        assert!(!output.status.success() && output.stdout.is_empty(), "{output:?}");
    }
}
