//! Names of jobs, taken from the programs that they run.

const MAX_NAME_BYTES: usize = 40;
/// Commands that only prepare the job's work.
const PREPARATIONS: &[&str] =
    &["[", "[[", "command", "cd", ".", "source", "export", "set", "umask", "for", "fi", "done"];
/// Programs that delay or guard the work. They name a job only if it runs nothing else.
const GUARDS: &[&str] = &["test", "which", "sleep"];
/// Words that precede the program.
const PREFIXES: &[&str] = &[
    "if", "then", "else", "elif", "do", "exec", "env", "nice", "ionice", "nohup", "flock", "timeout", "chronic",
    "sudo", "sh", "bash", "php", "perl", "python", "python3", "ruby", "node",
];

/// Returns a different name for each command. Commands with the same program also get their last argument or a number.
pub fn assign(commands: &[&str]) -> Vec<String> {
    let calls = Vec::from_iter(commands.iter().map(|command| main_call(command)));
    let mut names = Vec::new();
    for call in &calls {
        let is_ambiguous = calls.iter().any(|other| other.program == call.program && other.argument != call.argument);
        let base = match &call.argument {
            Some(argument) if is_ambiguous => format!("{}_{argument}", call.program),
            _ => call.program.clone(),
        };
        let (mut name, mut number) = (base.clone(), 1);
        while names.contains(&name) {
            number += 1;
            name = format!("{base}_{number}");
        }
        names.push(name);
    }
    names
}

/// A program and its last argument before any substitution, as identifiers.
struct Call {
    program: String,
    argument: Option<String>,
}

fn main_call(command: &str) -> Call {
    let unquoted = String::from_iter(command.split('\'').step_by(2));
    // In `sh -c 'backup'`, the program is inside the quotes.
    let texts = [unquoted, command.replace('\'', "")];
    let calls = texts.iter().flat_map(|text| text.split([';', '&', '|'])).filter_map(call);
    let found = calls.min_by_key(|call| GUARDS.contains(&call.program.as_str()));
    found.unwrap_or_else(|| Call { program: "job".to_owned(), argument: None })
}

fn call(command: &str) -> Option<Call> {
    let words = command.split(['<', '>', '#']).next()?.split_whitespace();
    let mut words = words
        .filter(|word| !word.starts_with('-') && !word.contains('='))
        .filter_map(|word| word.trim_matches(['(', ')', '"', '/']).rsplit('/').next());
    loop {
        let word = words.next().filter(|word| !PREPARATIONS.contains(word))?;
        if word == "flock" {
            // Skips the lock file.
            words.find(|word| word.parse::<f64>().is_err());
        }
        let stem = word.rsplit_once('.').filter(|(_, extension)| extension.len() <= 3).map_or(word, |(stem, _)| stem);
        if let Some(program) = identifier(stem).filter(|_| !PREFIXES.contains(&stem)) {
            let literals = words.take_while(|word| !word.contains(['$', '`', '%']));
            return Some(Call { program, argument: literals.filter_map(identifier).last() });
        }
    }
}

fn identifier(word: &str) -> Option<String> {
    let parts = word.split(|c: char| !c.is_ascii_alphanumeric()).filter(|part| !part.is_empty());
    let mut name = Vec::from_iter(parts).join("_").to_ascii_lowercase();
    name.truncate(MAX_NAME_BYTES);
    name.starts_with(|c: char| c.is_ascii_alphabetic()).then_some(name)
}
