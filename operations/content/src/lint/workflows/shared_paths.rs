//! Paths through which local steps pass files. In a cluster, each step may run on another node.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use model::Object;
use regex::{Captures, Regex};
use serde_json::Value;
use workflow::steps::{Body, Step, Steps};

use crate::lint::code::pattern;
use crate::lint::findings::{Findings, Place};
use crate::lint::report::Code;

/// The directory in which scripts start.
const START: &str = "/tmp";
/// A path below these directories was probably created by a step.
const SCRATCH_DIRECTORIES: [&str; 3] = [START, "/var/tmp", "/dev/shm"];
const OUTPUT_OPTIONS: [&str; 4] = ["-o", "-out", "--out", "--output"];
/// Bounds the work for each word of a script.
const MAX_PATH_BYTES: usize = 255;

/// A comment, an operator, or a word with its templates.
static TOKEN: LazyLock<Regex> =
    LazyLock::new(|| pattern(r#"(?m)(?:^|[ \t])#.*|>&|>>?|[\n;|&(`]|(?:\{\{.*?\}\}|[^\s;|&()`<>=,'"\\]|["']/)+"#));
static VARIABLE: LazyLock<Regex> = LazyLock::new(|| pattern(r"\$(?:(\w+)|\{(\w+)\})"));

struct Mention {
    /// As the script has it.
    word: String,
    path: String,
    access: Access,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Access {
    Write,
    Unknown,
}

/// Reports the first path of each local step that an earlier one seems to have written.
pub fn check(steps: &Steps, file: &Place, findings: &mut Findings) {
    let mut writers = BTreeMap::new();
    for step in steps.all() {
        let Some((key, mentions)) = local_mentions(step) else { continue };
        let mut shared = None;
        for Mention { word, path, access } in mentions {
            match (access, writer_of(&writers, &path)) {
                (Access::Unknown, Some(writer)) if writer != step.name => shared = shared.or(Some((word, writer))),
                (Access::Unknown, Some(_)) => {}
                (Access::Unknown, None) if !is_scratch(&word, &path) => {}
                _ => drop(writers.insert(path, step.name.as_str())),
            }
        }
        if let Some((word, writer)) = shared {
            let message = format!(
                "The step \"{writer}\" also uses {word}, but in a cluster it may run on another node. Write the file to \
                 $SQUALL_OUTPUT_DIR there, and list it in \"files\" here."
            );
            findings.hint(Code::SharedPath, file.at(&step.path).at(key).word(&word), message);
        }
    }
}

/// Any word could be a relative path, so only an absolute one counts.
fn is_scratch(word: &str, path: &str) -> bool {
    let is_below = |directory: &&str| path.strip_prefix(directory).is_some_and(|rest| rest.starts_with('/'));
    word.starts_with(['/', '$']) && SCRATCH_DIRECTORIES.iter().any(is_below)
}

/// Returns the step that has written the path, or else a directory above it.
fn writer_of<'a>(writers: &BTreeMap<String, &'a str>, path: &str) -> Option<&'a str> {
    let ancestors = path.rmatch_indices('/').map(|(end, _)| &path[..end]);
    std::iter::once(path).chain(ancestors).find_map(|path| writers.get(path).copied())
}

/// Returns the key of a step's script and the possible paths in it; `None` unless the script runs on the node.
fn local_mentions(step: &Step) -> Option<(&'static str, Vec<Mention>)> {
    let (key, script, env) = match &step.body {
        Body::Run { script, fields, .. } if !fields.contains_key("host") => ("run", script.as_str(), fields.get("env")),
        Body::Action { reference, input, .. } if matches!(reference.as_str(), "core.local" | "core.local_sudo") => {
            ("input.cmd", input["cmd"].as_str()?, input.get("env"))
        }
        _ => return None,
    };
    Some((key, mentions(script, env.and_then(Value::as_object))))
}

fn mentions(script: &str, env: Option<&Object>) -> Vec<Mention> {
    let mut found = Vec::new();
    let mut command = None;
    let mut previous = "";
    let mut directory = Some(START.to_owned());
    for token in TOKEN.find_iter(script).map(|token| token.as_str().trim_start_matches([' ', '\t'])) {
        let before = std::mem::replace(&mut previous, token);
        if token.starts_with(['\n', ';', '|', '&', '(', '`']) {
            command = None;
        } else if !token.starts_with(['#', '>', '-']) && before != ">&" {
            let word = token.replace(['"', '\''], "");
            let path = resolve(&word, directory.as_deref(), env);
            let is_output =
                matches!(before, ">" | ">>") || (OUTPUT_OPTIONS.contains(&before) && command != Some("set"));
            let is_written = is_output || matches!(command, Some("tee" | "touch" | "mkdir"));
            if command == Some("cd") {
                directory.clone_from(&path);
            }
            // The shell looks for a program in PATH, not in the working directory.
            if command.is_some() || is_written || word.contains('/') {
                let access = if is_written { Access::Write } else { Access::Unknown };
                found.extend(path.filter(|path| can_pass_files(&word, path)).map(|path| Mention {
                    word,
                    path,
                    access,
                }));
            }
            command = command.or(Some(token).filter(|token| *token != "sudo"));
        }
    }
    found
}

/// Returns the absolute path of a word; `None` if it begins with an unknown value.
fn resolve(word: &str, directory: Option<&str>, env: Option<&Object>) -> Option<String> {
    let expanded =
        VARIABLE.replace_all(Some(word).filter(|word| word.len() <= MAX_PATH_BYTES)?, |found: &Captures<'_>| {
            let name = found.get(1).or_else(|| found.get(2)).map_or("", |name| name.as_str());
            match env.and_then(|env| env.get(name)?.as_str()).filter(|value| value.len() <= MAX_PATH_BYTES) {
                Some(value) => value.replace(' ', ""),
                None if name == "HOME" => "~".to_owned(),
                None => format!("${name}"),
            }
        });
    let path = match expanded.chars().next()? {
        '$' | '{' => return None,
        '/' | '~' => expanded.into_owned(),
        _ => format!("{}/{}", directory?, expanded.trim_start_matches("./")),
    };
    Some(path.trim_end_matches('/').to_owned()).filter(|path| path.len() <= MAX_PATH_BYTES)
}

/// Returns `false` for numbers, and for the paths that every node has.
fn can_pass_files(word: &str, path: &str) -> bool {
    let is_device = path.starts_with("/dev/") && !path.starts_with("/dev/shm/");
    let is_everywhere = is_device || path.is_empty() || SCRATCH_DIRECTORIES.contains(&path);
    !is_everywhere && word.parse::<f64>().is_err()
}
