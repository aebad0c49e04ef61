//! The lines of a crontab, as Debian's cron and cronie read them.

const BLANKS: [char; 2] = [' ', '\t'];
/// Users whose names are no commands, and so reveal a user column.
const COMMON_USERS: [&str; 3] = ["root", "www-data", "nobody"];

#[derive(Debug, PartialEq, Eq)]
pub enum Line<'a> {
    Blank,
    Comment(&'a str),
    Variable { name: &'a str, value: &'a str },
    Entry(Entry<'a>),
}

/// A line that runs a command.
#[derive(Debug, PartialEq, Eq)]
pub struct Entry<'a> {
    /// Five fields or a name such as `@daily`, not yet validated.
    pub schedule: String,
    pub user: Option<&'a str>,
    pub command: String,
    /// Standard input: empty, or complete lines.
    pub input: String,
}

#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum SyntaxError {
    #[error("expected a schedule and a command, or NAME=value")]
    Unrecognized,
    #[error("it contains the invisible character {}", .0.escape_unicode())]
    Invisible(char),
    #[error("a quoted value must end with its closing quote")]
    Quote,
    #[error("a variable's name may contain only letters, digits and underscores, and can't start with a digit")]
    VariableName,
    #[error("the schedule has more than five fields")]
    ExtraField,
    #[error("options before the command, such as -n, aren't supported")]
    CommandOption,
    #[error("\"{0}\" is not a user name; use --system only for a file with a user column")]
    InvalidUser(String),
    #[error("\"{0}\" looks like a user; add --system for a file with a user column")]
    UnexpectedUser(String),
}

pub fn parse(line: &str, has_user_column: bool) -> Result<Line<'_>, SyntaxError> {
    let line = line.trim_start();
    if line.is_empty() {
        return Ok(Line::Blank);
    }
    if line.starts_with('#') {
        return Ok(Line::Comment(line.trim_start_matches('#').trim()));
    }
    if let Some(control) = line.chars().find(|c| c.is_control() && *c != '\t') {
        return Err(SyntaxError::Invisible(control));
    }
    match line.split_once('=').map(|(name, value)| (name.trim_end(), value)) {
        Some((name, value)) if !name.contains(BLANKS) => variable(name, value),
        // For cronie, a hyphen keeps the job out of syslog.
        _ => entry(line.strip_prefix('-').unwrap_or(line), has_user_column).map(Line::Entry),
    }
}

/// Returns `true` for a user name that needs no quotes in a shell.
pub fn is_user_name(name: &str) -> bool {
    is_name(name, "_-.@")
}

fn is_name(name: &str, signs: &str) -> bool {
    name.starts_with(|c: char| c.is_ascii_alphabetic() || c == '_')
        && name.chars().all(|c| c.is_ascii_alphanumeric() || signs.contains(c))
}

fn variable<'a>(name: &'a str, value: &'a str) -> Result<Line<'a>, SyntaxError> {
    let name = unquote(name).filter(|name| is_name(name, "_")).ok_or(SyntaxError::VariableName)?;
    Ok(Line::Variable { name, value: unquote(value.trim_matches(BLANKS)).ok_or(SyntaxError::Quote)? })
}

fn unquote(text: &str) -> Option<&str> {
    let Some(quote @ ('"' | '\'')) = text.chars().next() else { return Some(text) };
    text[1..].strip_suffix(quote).filter(|inner| !inner.contains(quote))
}

fn entry(mut rest: &str, has_user_column: bool) -> Result<Entry<'_>, SyntaxError> {
    let count = match rest.chars().next() {
        Some('@') => 1,
        Some('0'..='9' | '*' | '~') => 5,
        _ => return Err(SyntaxError::Unrecognized),
    };
    let schedule = Vec::from_iter((0..count).map(|_| take_word(&mut rest))).join(" ");
    if let Some(space) = schedule.chars().find(|c| c.is_whitespace() && *c != ' ') {
        return Err(SyntaxError::Invisible(space));
    }
    let next = rest.split(BLANKS).next().unwrap_or_default();
    if !next.is_empty() && next.chars().all(|c| c.is_ascii_digit() || "*?,-/".contains(c)) {
        return Err(SyntaxError::ExtraField);
    }
    let user = has_user_column.then(|| take_word(&mut rest));
    let (command, input) = split_command(rest);
    match user {
        Some(user) if !user.is_empty() && !is_user_name(user) => Err(SyntaxError::InvalidUser(user.to_owned())),
        None if COMMON_USERS.contains(&next) => Err(SyntaxError::UnexpectedUser(next.to_owned())),
        _ if command.is_empty() => Err(SyntaxError::Unrecognized),
        _ if command.starts_with('-') => Err(SyntaxError::CommandOption),
        _ => Ok(Entry { schedule, user, command, input: standard_input(input) }),
    }
}

fn take_word<'a>(text: &mut &'a str) -> &'a str {
    let (word, rest) = text.split_once(BLANKS).unwrap_or((*text, ""));
    *text = rest.trim_start_matches(BLANKS);
    word
}

/// Splits at the first unescaped `%`. Before it, Debian's cron removes the backslash from both `\%` and `\\`.
fn split_command(text: &str) -> (String, &str) {
    let (mut command, mut rest) = (String::new(), text.chars());
    while let Some(c) = rest.next() {
        match c {
            '%' => break,
            '\\' if rest.as_str().starts_with(['%', '\\']) => command.extend(rest.next()),
            _ => command.push(c),
        }
    }
    (command, rest.as_str())
}

/// Turns each unescaped `%` into a line break. Unlike in the command, a backslash doesn't escape another one.
fn standard_input(text: &str) -> String {
    let mut input = Vec::from_iter(text.split("\\%").map(|part| part.replace('%', "\n"))).join("%");
    if !input.is_empty() && !input.ends_with('\n') {
        input.push('\n');
    }
    input
}

#[cfg(test)]
mod tests {
    use rand::prelude::*;

    use super::*;

    fn text(random: &mut StdRng, pieces: &[&str]) -> String {
        (0..random.random_range(0..12)).map(|_| *pieces.choose(random).unwrap()).collect()
    }

    #[test]
    fn escaped_commands_and_inputs_read_back() {
        for seed in 0..2000 {
            let mut random = StdRng::seed_from_u64(seed);
            let command = format!("x{}", text(&mut random, &["%", "\\", " ", "'", "=", "#", "é", "{{"]));
            let input = text(&mut random, &["%", "\\a", "\\\\a", "\n", " ", "é"]) + "\n";
            let gap = text(&mut random, &[" ", "\t"]) + " ";
            let user = random.random_bool(0.5).then_some("www-data");
            let line = format!(
                "{gap}*/5{gap}1 * *{gap}mon {}{gap}{}%{}",
                user.unwrap_or_default(),
                command.replace('\\', "\\\\").replace('%', "\\%"),
                input.replace('%', "\\%").replace('\n', "%")
            );
            let entry = Entry { schedule: "*/5 1 * * mon".to_owned(), user, command, input };
            assert_eq!(parse(&line, user.is_some()), Ok(Line::Entry(entry)), "seed {seed}: {line}");
        }
    }

    #[test]
    fn only_blank_lines_and_comments_are_ignored() {
        let pieces = ["* ", "@", "-", "=", "'", "\"", "#", " ", "a", "é", "%", "\\", "\0", "\u{a0}"];
        for seed in 0..5000 {
            let line = text(&mut StdRng::seed_from_u64(seed), &pieces);
            let is_ignored = matches!(parse(&line, seed % 2 == 0), Ok(Line::Blank | Line::Comment(_)));
            assert_eq!(is_ignored, matches!(line.trim().chars().next(), None | Some('#')), "seed {seed}: {line:?}");
        }
    }
}
