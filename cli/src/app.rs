//! Runs a command line: finds the command that it names, calls it and returns the exit code.

use std::path::Path;

use clap::Arg;

use crate::args::{self, Matches, ParseError};
use crate::client::Client;
use crate::command::{Run, Task};
use crate::config::Settings;
use crate::context::Context;
use crate::error::{Error, Result};
use crate::output::{Format, Style, Zone};
use crate::terminal::{print_advice, print_line, print_line_to_stderr, print_now, print_to_stderr};
use crate::{auth, commands, completion, man, run_action};

/// Version of StackStorm's client with which this one is compatible.
const COMPATIBLE_VERSION: &str = "3.9.0";

/// Names of the commands that delete, overwrite or stop something, in any group. They never ignore an option.
const DESTRUCTIVE: &[&str] = &[
    "apply",
    "cancel",
    "config",
    "delete",
    "delete_by_prefix",
    "disable",
    "install",
    "load",
    "logout",
    "mute",
    "pause",
    "re-run",
    "register",
    "remove",
    "rollback",
    "set",
    "unmute",
    "update",
];

/// Options with which a command prints only a credential, for `$(…)` to capture.
const CREDENTIAL_ONLY: [&str; 2] = ["only-token", "only-key"];

pub async fn main(words: &[String]) -> u8 {
    // StackStorm's client prints errors to standard output, too
    run(words).await.map_or_else(|error| report(error, print_line), |()| 0)
}

/// Prints an error, and returns the exit code.
fn report(error: Error, print: fn(&str)) -> u8 {
    match error {
        Error::Exit(code) => code,
        Error::Operation(text) => {
            print(&format!("ERROR: {text}"));
            2
        }
        error => {
            print(&format!("ERROR: {error}\n"));
            1
        }
    }
}

/// Returns the width of the terminal.
fn columns() -> usize {
    Style::from_environment(Format::Human, Zone::UTC).columns
}

/// Prints the usage and the error to stderr; the returned error exits with code 2.
fn usage_error(command: &clap::Command, text: &str) -> Error {
    let usage = args::usage(command, columns());
    print_line_to_stderr(&format!("{usage}\n{}: error: {text}", command.get_bin_name().unwrap_or("st2")));
    Error::Exit(2)
}

async fn run(words: &[String]) -> Result<()> {
    // the words of the command are parsed later, with its own options
    let mut program = commands::program().arg(Arg::new("command").num_args(0..).trailing_var_arg(true));
    let options = match args::parse(&mut program, words) {
        Ok(options) => options,
        Err(ParseError::Help) => {
            print_now(&args::help(commands::tree(), columns()));
            return Ok(());
        }
        Err(ParseError::Wrong(text)) => return Err(usage_error(&program, &text)),
    };
    if options.has("version") {
        // scripts compare the second word
        print_line(&format!("st2 {COMPATIBLE_VERSION}, on Squall {}", env!("CARGO_PKG_VERSION")));
        return Ok(());
    }
    if let Some(shell) = options.one("generate-completion") {
        let unknown = format!("no completion for \"{shell}\": choose from bash, zsh, fish");
        let script = completion::script(shell).ok_or_else(|| usage_error(&program, &unknown))?;
        print_now(&script);
        return Ok(());
    }
    if let Some(directory) = options.one("generate-man") {
        let count = man::write(Path::new(directory))?;
        print_line(&format!("{count} pages written to {directory}"));
        return Ok(());
    }
    // the command's options decide where an error in the settings is printed
    let settings = Settings::load(&options);
    if options.has("print-config") {
        print_now(&settings?.print());
        return Err(Error::Exit(3));
    }
    let (command, run, words) = find_command(options.all("command"))?;
    for warning in settings.iter().flat_map(Settings::warnings) {
        print_line_to_stderr(&format!("warning: {warning}"));
    }
    execute(settings, command, run, words).await
}

/// Finds the command that the first words name. Also returns its function and the remaining words.
fn find_command(words: &[String]) -> Result<(clap::Command, Box<dyn Run>, &[String])> {
    let Some((first, mut rest)) = words.split_first() else { return Err(no_command(commands::tree(), words)) };
    let Some(mut command) = commands::command(first) else { return Err(no_command(commands::tree(), words)) };
    let mut path = format!("st2 {first}");
    loop {
        command.parser.set_bin_name(&path);
        let mut group = match command.task {
            Task::Run(run) => return Ok((command.parser, run, rest)),
            Task::Group(group) => group,
        };
        let next = rest.first().and_then(|word| group.iter().position(|child| child.parser.get_name() == word));
        let Some(next) = next else {
            command.task = Task::Group(group);
            return Err(no_command(command.describe(), rest));
        };
        command = group.swap_remove(next);
        path = format!("{path} {}", rest[0]);
        rest = &rest[1..];
    }
}

/// Reports that the words after the program or a group name no command, and prints what could follow.
fn no_command(group: clap::Command, words: &[String]) -> Error {
    if let Some(word) = words.first().filter(|word| !word.starts_with('-')) {
        let names: Vec<&str> = group.get_subcommands().map(clap::Command::get_name).collect();
        let place = if group.get_name() == "st2" { "parser".to_owned() } else { format!("{{{}}}", names.join(",")) };
        let text = format!("argument {place}: invalid choice: '{word}' (choose from '{}')", names.join("', '"));
        return usage_error(&group, &text);
    }
    let help = args::help(group, columns());
    if words.iter().any(|word| word == "-h" || word == "--help") {
        print_now(&help);
        return Error::Exit(0);
    }
    print_to_stderr(&help);
    Error::Exit(2)
}

/// Parses the options and arguments of a command, and runs it.
async fn execute(
    settings: Result<Settings>,
    mut command: clap::Command,
    run: Box<dyn Run>,
    words: &[String],
) -> Result<()> {
    let runs_action = ["st2 run", "st2 action execute"].map(Some).contains(&command.get_bin_name());
    let parse = if DESTRUCTIVE.contains(&command.get_name()) { args::parse_strictly } else { args::parse };
    let matches = match parse(&mut command, words) {
        Ok(matches) => matches,
        Err(ParseError::Help) => {
            let reference = words.iter().find(|word| !word.starts_with('-'));
            if let Some(reference) = reference.filter(|_| runs_action) {
                let context = context(settings?, Matches::default(), words);
                auth::prepare(&context.client, &context.matches).await?;
                return run_action::describe_action(&context, reference).await;
            }
            print_now(&args::help(command, columns()));
            return Ok(());
        }
        Err(ParseError::Wrong(text)) => {
            let error = usage_error(&command, &text);
            if runs_action && text.starts_with("unrecognized arguments: -") {
                print_advice("Options of a command that the action runs need -- first: st2 run core.local -- ls -l");
            }
            return Err(error);
        }
    };
    if runs_action && !matches.has("ref-or-id") {
        return Err(usage_error(&command, "Missing action reference or id"));
    }
    let is_captured = CREDENTIAL_ONLY.into_iter().any(|option| matches.has(option));
    let divert = |error| if is_captured { Error::Exit(report(error, print_line_to_stderr)) } else { error };
    let context = context(settings.map_err(divert)?, matches, words);
    let needs_credential = command.get_arguments().any(|arg| arg.get_id() == "token");
    let advice = if needs_credential {
        auth::prepare(&context.client, &context.matches).await.map_err(divert)?
    } else {
        String::new()
    };
    let result = run.run(&context).await;
    if context.client.is_unauthorized() {
        print_line_to_stderr(&advice);
    }
    result.map_err(divert)
}

fn context(settings: Settings, matches: Matches, words: &[String]) -> Context {
    let format = match (matches.has("json"), matches.has("yaml")) {
        (true, _) => Format::Json,
        (_, true) => Format::Yaml,
        _ => Format::Human,
    };
    let style = Style::from_environment(format, settings.zone);
    Context { client: Client::new(settings), matches, words: words.to_vec(), style }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the name of the command that a line calls, and the words after it.
    fn found(line: &str) -> Option<(String, String)> {
        let words: Vec<String> = line.split(' ').map(str::to_owned).collect();
        let (command, _, rest) = find_command(&words).ok()?;
        Some((command.get_bin_name()?.to_owned(), rest.join(" ")))
    }

    #[test]
    fn commands_are_found_by_their_words() {
        for (line, name, rest) in [
            ("run core.noop", "st2 run", "core.noop"),
            ("rule list -p x", "st2 rule list", "-p x"),
            ("service-registry member list", "st2 service-registry member list", ""),
        ] {
            assert_eq!(found(line), Some((name.to_owned(), rest.to_owned())));
        }
        for line in ["rule", "rule -h", "rule lsit", "service-registry member", "nope x"] {
            assert_eq!(found(line), None, "{line}");
        }
    }
}
