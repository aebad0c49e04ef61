//! Command lines as Python's `argparse` reads them, parsed by clap.
//!
//! Users and scripts rely on habits of `argparse` that clap doesn't have. [`parse`] adds them:
//! * Some short options have several letters, such as `-tg`. They are declared as hidden aliases of the long option.
//! * A number is a value, not an option. So is a word with a blank, unless it sets an option of the command: the word
//!   `--exclude=a b` is a value where there is no `--exclude`.
//! * Errors have the texts of `argparse`. So have [`usage`] and [`help`], which scripts search for options.

use std::collections::HashMap;

use clap::builder::StyledStr;
use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::parser::ValueSource;
use clap::{Arg, ArgAction, Command};
use model::ConfigDuration;

/// Creates a command whose options may be abbreviated and repeated.
pub fn command(name: &'static str, about: impl Into<StyledStr>) -> Command {
    let command = Command::new(name).about(about.into()).no_binary_name(true).disable_help_subcommand(true);
    command.infer_long_args(true).args_override_self(true)
}

/// Creates an option with a value. `names` are its names, such as `-w --width`. The first long one is its key in
/// [`Matches`].
pub fn option(names: &'static str, help: &'static str) -> Arg {
    let key = key(names);
    let arg = Arg::new(key).long(key).value_name(key).help(help);
    names.split(' ').fold(arg, |arg, name| match name.strip_prefix("--") {
        Some(long) if long == key => arg,
        Some(alias) => arg.visible_alias(alias),
        None if name.len() == 2 => arg.short(name.chars().nth(1)),
        None => arg.alias(&name[1..]).help(format!("{help} [also: {name}]")),
    })
}

/// Creates an option without a value.
pub fn flag(names: &'static str, help: &'static str) -> Arg {
    option(names, help).action(ArgAction::SetTrue)
}

/// Creates a required positional argument.
pub fn argument(name: &'static str, help: &'static str) -> Arg {
    Arg::new(name).help(help).required(true)
}

/// Returns the first long name, without its dashes.
fn key(names: &'static str) -> &'static str {
    names.split(' ').find_map(|name| name.strip_prefix("--")).unwrap_or(names)
}

/// Value parser for integers.
pub fn integer(value: &str) -> Result<String, String> {
    let value = without_mark(value);
    value.trim().parse::<i64>().map_err(|_| format!("invalid int value: '{value}'"))?;
    Ok(value.to_owned())
}

/// Value parser for durations: a number in the option's own unit, or a text with units.
pub fn duration(value: &str) -> Result<String, String> {
    let text = without_mark(value);
    if text.parse::<ConfigDuration>().is_ok() { Ok(text.to_owned()) } else { integer(value) }
}

/// Value parser for names of existing resources. They must not be empty, because that would request the whole
/// collection.
pub fn resource_name(value: &str) -> Result<String, String> {
    if value.is_empty() { Err("must not be empty".to_owned()) } else { Ok(value.to_owned()) }
}

/// Values of the options and arguments that were given.
#[derive(Debug, Default, Clone)]
pub struct Matches {
    values: HashMap<String, Vec<String>>,
}

impl Matches {
    /// Returns `true` if the option or argument was given.
    pub fn has(&self, key: &str) -> bool {
        self.values.contains_key(key)
    }

    /// Returns the last value.
    pub fn one(&self, key: &str) -> Option<&str> {
        self.all(key).last().map(String::as_str)
    }

    /// Like [`Matches::one`], but returns a copy.
    pub fn text(&self, key: &str) -> Option<String> {
        self.one(key).map(str::to_owned)
    }

    /// Returns the last value of an option whose values are parsed by [`integer`].
    pub fn number(&self, key: &str) -> Option<i64> {
        self.one(key)?.trim().parse().ok()
    }

    /// Returns the last value of an option whose values are parsed by [`duration`], in whole units.
    pub fn duration(&self, key: &str, unit: ConfigDuration) -> Option<i64> {
        let with_units = || self.one(key)?.parse::<ConfigDuration>().ok();
        self.number(key).or_else(|| Some(with_units()?.0.div_duration_f64(unit.0).ceil() as i64))
    }

    /// Returns all values; none if the option or argument wasn't given.
    pub fn all(&self, key: &str) -> &[String] {
        self.values.get(key).map_or(&[], Vec::as_slice)
    }
}

/// Reason why a command line is not executed.
#[derive(Debug, PartialEq, Eq)]
pub enum ParseError {
    /// `-h` was given.
    Help,
    Wrong(String),
}

/// Formats the usage of a command as `argparse` does, in lines of at most `columns` characters if possible.
pub fn usage(command: &Command, columns: usize) -> String {
    let mut usage = format!("usage: {}", command.get_bin_name().unwrap_or("st2"));
    let options = command.get_arguments().filter(|arg| !arg.is_positional() && arg.get_id() != "help");
    let options = options.map(|arg| format!("[{}{}]", names(arg)[0], placeholders(arg)));
    let arguments = command.get_positionals().map(|arg| placeholders(arg).trim_start().to_owned());
    let commands: Vec<&str> = command.get_subcommands().map(Command::get_name).collect();
    let commands = (!commands.is_empty()).then(|| format!("{{{}}} ...", commands.join(",")));
    let indent = usage.len();
    let mut column = indent;
    for part in std::iter::once("[-h]".to_owned()).chain(options).chain(arguments).chain(commands) {
        if column > indent && column + 1 + part.len() > columns {
            usage.push_str(&format!("\n{}", " ".repeat(indent)));
            column = indent;
        }
        usage.push_str(&format!(" {part}"));
        column += 1 + part.len();
    }
    usage
}

/// Returns the placeholders of an argument's values, each after a space: ` ATTR [ATTR ...]`.
fn placeholders(arg: &Arg) -> String {
    if !arg.get_action().takes_values() {
        return String::new();
    }
    let key = arg.get_id().as_str();
    let name = if arg.is_positional() { key.to_owned() } else { key.replace('-', "_").to_uppercase() };
    let count = arg.get_num_args().unwrap_or_default();
    match (count.min_values(), count.max_values()) {
        (0, _) => format!(" [{name} ...]"),
        (_, 1) if arg.is_positional() && !arg.is_required_set() => format!(" [{name}]"),
        (_, 1) => format!(" {name}"),
        _ => format!(" {name} [{name} ...]"),
    }
}

/// Formats the help of a command, with the usage and the headings of `argparse`.
pub fn help(command: Command, columns: usize) -> String {
    const HEADINGS: [(&str, &str); 3] = [
        ("\nCommands:\n", "\ncommands:\n"),
        ("\nArguments:\n", "\npositional arguments:\n"),
        ("\nOptions:\n", "\noptions:\n"),
    ];
    let usage = usage(&command, columns);
    let text = command.term_width(columns).help_template("{about}\n\n{all-args}").render_help().to_string();
    let text = HEADINGS.into_iter().fold(text, |text, (from, to)| text.replacen(from, to, 1));
    format!("{usage}\n\n{text}")
}

/// Parses the words after the command's name. `-h` stops at once, whatever follows it.
pub fn parse(command: &mut Command, words: &[String]) -> Result<Matches, ParseError> {
    let end = words.iter().position(|word| word == "--").unwrap_or(words.len());
    let options = words[..end].iter().map(|word| for_clap(command, word));
    let words: Vec<String> = options.chain(words[end..].iter().cloned()).collect();
    let found = command.try_get_matches_from_mut(&words).map_err(|error| match error.kind() {
        ErrorKind::DisplayHelp => ParseError::Help,
        _ => ParseError::Wrong(error_text(command, words, &error)),
    })?;
    let given = command.get_arguments().map(|arg| arg.get_id().as_str());
    let given = given.filter(|key| found.value_source(key) == Some(ValueSource::CommandLine));
    let values = given.map(|key| {
        let values = found.get_raw(key).into_iter().flatten();
        (key.to_owned(), values.map(|value| without_mark(&value.to_string_lossy()).to_owned()).collect())
    });
    Ok(Matches { values: values.collect() })
}

/// Like [`parse`], but rejects an option that is repeated with another value, where the last one would win.
pub fn parse_strictly(command: &mut Command, words: &[String]) -> Result<Matches, ParseError> {
    // These don't affect what is changed, and wrappers of `st2` may set defaults for them.
    const OVERRIDABLE: [&str; 4] = ["token", "api-key", "attr", "width"];
    let is_single = |arg: &Arg| {
        !arg.is_positional()
            && matches!(arg.get_action(), ArgAction::Set)
            && !OVERRIDABLE.contains(&arg.get_id().as_str())
    };
    let single: Vec<Arg> = command.get_arguments().filter(|arg| is_single(arg)).cloned().collect();
    let mut collecting =
        command.clone().mut_args(|arg| if is_single(&arg) { arg.action(ArgAction::Append) } else { arg });
    let (kept, given) = (parse(command, words)?, parse(&mut collecting, words)?);
    let loses_value = |key: &str| given.all(key).iter().any(|value| !kept.all(key).contains(value));
    match single.iter().find(|arg| loses_value(arg.get_id().as_str())) {
        Some(arg) => Err(ParseError::Wrong(format!("argument {}: may be given only once", names(arg).join("/")))),
        None => Ok(kept),
    }
}

/// Mark before a value that clap would take for an option. Words of a command line can't contain it.
const VALUE_MARK: char = '\0';

fn without_mark(value: &str) -> &str {
    value.trim_start_matches(VALUE_MARK)
}

/// Changes a word so that clap reads it as `argparse` does.
fn for_clap(command: &Command, word: &str) -> String {
    if !word.starts_with('-') || word == "-" {
        return word.to_owned();
    }
    let name = word.split('=').next().unwrap_or(word);
    let is_long = name.starts_with("--");
    let known: Vec<String> = command.get_arguments().flat_map(names).collect();
    let is_known = known.iter().any(|known| known == name || (is_long && known.starts_with(name)));
    let is_value = word.contains(' ') && !(word.contains('=') && is_known);
    if is_value || word.parse::<f64>().is_ok() {
        format!("{VALUE_MARK}{word}")
    } else if is_known && !is_long && name.len() > 2 {
        format!("-{word}")
    } else {
        word.to_owned()
    }
}

/// Returns the names of an option as users type them.
fn names(arg: &Arg) -> Vec<String> {
    let short = arg.get_short().map(|letter| format!("-{letter}"));
    let letters = arg.get_aliases().unwrap_or_default().into_iter().map(|letters| format!("-{letters}"));
    let longs = arg.get_long_and_visible_aliases().unwrap_or_default().into_iter().map(|long| format!("--{long}"));
    short.into_iter().chain(letters).chain(longs).collect()
}

fn error_text(command: &mut Command, words: Vec<String>, error: &clap::Error) -> String {
    let find = |text: &str| command.get_arguments().find(|arg| arg.to_string() == text);
    let shown = |text: &String| match find(text) {
        Some(arg) if arg.is_positional() => arg.get_id().to_string(),
        Some(arg) => names(arg).join("/"),
        None => text.replace(VALUE_MARK, ""),
    };
    let args = |kind| match error.get(kind) {
        Some(ContextValue::String(text)) => shown(text),
        Some(ContextValue::Strings(texts)) => texts.iter().map(shown).collect::<Vec<_>>().join(", "),
        _ => String::new(),
    };
    let arg = args(ContextKind::InvalidArg);
    match error.kind() {
        ErrorKind::MissingRequiredArgument => format!("the following arguments are required: {arg}"),
        ErrorKind::ArgumentConflict => {
            let others = args(ContextKind::PriorArg);
            format!("argument {}: not allowed with argument {arg}", others.split(", ").next().unwrap_or_default())
        }
        ErrorKind::InvalidValue if !args(ContextKind::InvalidValue).is_empty() => {
            let choices = args(ContextKind::ValidValue).replace(", ", "', '");
            format!("argument {arg}: invalid choice: '{}' (choose from '{choices}')", args(ContextKind::InvalidValue))
        }
        ErrorKind::InvalidValue => {
            let takes_many = |arg: &&Arg| arg.get_num_args().is_some_and(|count| count.max_values() > 1);
            let many = command.get_arguments().filter(takes_many).any(|many| names(many).join("/") == arg);
            format!("argument {arg}: expected {} argument", if many { "at least one" } else { "one" })
        }
        ErrorKind::TooManyValues => format!("argument {arg}: ignored explicit argument"),
        ErrorKind::ValueValidation => {
            let reason = std::error::Error::source(error).map(ToString::to_string).unwrap_or_default();
            format!("argument {arg}: {reason}")
        }
        _ if arg.starts_with("--") && command.get_arguments().flat_map(names).any(|known| known.starts_with(&arg)) => {
            format!("ambiguous option: {arg}")
        }
        _ => format!("unrecognized arguments: {}", unrecognized(command, words, arg)),
    }
}

/// Returns the unknown option as it was typed, or all words for which the command has no argument. clap's error has
/// only the option's name, or the `first` of these words.
fn unrecognized(command: &mut Command, mut words: Vec<String>, first: String) -> String {
    if first.starts_with('-') {
        return words.into_iter().find(|word| word.starts_with(&first)).unwrap_or(first);
    }
    let mut found = vec![first];
    while let Some(at) = words.iter().rposition(|word| found.last().is_some_and(|last| last == without_mark(word))) {
        words.remove(at);
        match command.try_get_matches_from_mut(&words) {
            Err(error) if error.kind() == ErrorKind::UnknownArgument => {
                found.extend(error.get(ContextKind::InvalidArg).map(|word| word.to_string().replace(VALUE_MARK, "")));
            }
            _ => break,
        }
    }
    found.join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn command() -> Command {
        super::command("list", "About").args([
            flag("-j --json", "json"),
            option("-a --attr", "attributes").num_args(1..),
            flag("-d --detail", "detail"),
            option("-n --last", "count").value_parser(integer),
            option("-tg --timestamp-gt", "since"),
            flag("--enabled", "").conflicts_with("disabled"),
            flag("--disabled", ""),
            option("--trace-tag --trace_tag", ""),
            option("--trace-id", ""),
            argument("id", "the id").value_parser(resource_name),
            argument("rest", "the rest").num_args(0..).required(false),
        ])
    }

    fn parse(line: &str) -> Result<Matches, ParseError> {
        super::parse(&mut command(), &line.split_whitespace().map(str::to_owned).collect::<Vec<_>>())
    }

    #[test]
    fn options_may_stand_anywhere() {
        let matches = parse("one -j two -n -1 three --att a b -tg=5").unwrap();
        assert_eq!(matches.one("id"), Some("one"));
        assert_eq!(matches.all("rest"), ["two", "three"]);
        assert_eq!(matches.one("last"), Some("-1"));
        assert_eq!(matches.all("attr"), ["a", "b"]);
        assert_eq!(matches.one("timestamp-gt"), Some("5"));
        assert!(matches.has("json") && !matches.has("help"));
        assert_eq!(parse("x -n5").unwrap().one("last"), Some("5"));
        assert_eq!(parse("-- -j").unwrap().one("id"), Some("-j"));
        let matches = parse("x -djn 5").unwrap();
        assert!(matches.has("detail") && matches.has("json") && matches.number("last") == Some(5));
        let matches = parse("x -a a -n 1 -a b -n 2 --trace_t t").unwrap();
        assert_eq!((matches.all("attr"), matches.number("last")), (&["b".to_owned()][..], Some(2)));
        assert_eq!(matches.one("trace-tag"), Some("t"));
    }

    #[test]
    fn values_of_options_may_have_blanks() {
        let words = ["x", "--attr=a b", "-tg={\"c\": 1}", "--exclude=a b", "-x y", "-- z", "--tim=d e"];
        let matches = super::parse(&mut command(), &words.map(str::to_owned)).unwrap();
        assert_eq!(matches.all("attr"), ["a b"]);
        assert_eq!(matches.one("timestamp-gt"), Some("d e"));
        assert_eq!(matches.all("rest"), ["--exclude=a b", "-x y", "-- z"]);
        let matches = super::parse(&mut command(), &["x", "-a", "b c", "--tim=d e"].map(str::to_owned)).unwrap();
        assert_eq!((matches.all("attr"), matches.one("timestamp-gt")), (&["b c".to_owned()][..], Some("d e")));
    }

    #[test]
    fn mistakes_are_reported_in_the_words_of_argparse() {
        let wrong = |line: &str| match parse(line) {
            Err(ParseError::Wrong(text)) => text,
            other => panic!("{line}: {other:?}"),
        };
        assert_eq!(wrong(""), "the following arguments are required: id");
        assert_eq!(wrong("x --last"), "argument -n/--last: expected one argument");
        assert_eq!(wrong("x -a -j"), "argument -a/--attr: expected at least one argument");
        assert_eq!(wrong("x --wat"), "unrecognized arguments: --wat");
        assert_eq!(wrong("x --wat=5 y"), "unrecognized arguments: --wat=5");
        assert_eq!(wrong("x -rf"), "unrecognized arguments: -rf");
        assert_eq!(wrong("x --trace t"), "ambiguous option: --trace");
        assert_eq!(wrong("x --enabled --disabled"), "argument --disabled: not allowed with argument --enabled");
        assert_eq!(wrong("x -n abc"), "argument -n/--last: invalid int value: 'abc'");
        assert_eq!(wrong("x -jx"), "unrecognized arguments: -x");
        let empty = super::parse(&mut command(), &[String::new()]).unwrap_err();
        assert_eq!(empty, ParseError::Wrong("argument id: must not be empty".to_owned()));
        assert_eq!(parse("-h").unwrap_err(), ParseError::Help);
        assert_eq!(parse("-jh").unwrap_err(), ParseError::Help);
    }

    #[test]
    fn help_has_the_layout_of_argparse() {
        let help = help(command(), 80);
        let usage = "usage: st2 [-h] [-j] [-a ATTR [ATTR ...]] [-d] [-n LAST] [-tg TIMESTAMP_GT]\n           [--enabled] \
                     [--disabled] [--trace-tag TRACE_TAG]\n           [--trace-id TRACE_ID] id [rest ...]\n\nAbout\n\n";
        assert!(help.starts_with(usage), "{help}");
        assert!(help.contains("\n\npositional arguments:\n  ") && help.contains("\n\noptions:\n  "), "{help}");
        let group = super::command("rule", "Rules").subcommands([Command::new("list"), Command::new("get")]);
        assert_eq!(super::usage(&group, 80), "usage: st2 [-h] {list,get} ...");
        assert!(super::help(group, 80).contains("\n\ncommands:\n  list"));
    }
}
