//! Turns a script and its settings into the files of an ordinary action, and reads such files back. The web UI's form and
//! `squall pack add` both use it.

mod parameters;
mod problems;
mod read;
mod runner;
mod script;
mod settings;

use std::path::Path;

use api::script_actions::{ScriptAction, ScriptFile, ScriptLanguage, ScriptProblem};
use pycompat::yaml::Style;
use serde_json::json;

use self::problems::Problems;
pub use self::read::from_files;
pub use self::runner::DEFAULT_TIMEOUT;
pub use self::script::MAX_SCRIPT_BYTES;
use self::script::Script;
pub use self::settings::{SCHEMA_FILE, declare_settings, used_settings};
use crate::install::python::script_packages;
use crate::lint::python_syntax_error;
use crate::pack_dir::is_pack_ref;

const MAX_NAME_BYTES: usize = 100;
const MAX_TEXT_CHARS: usize = 1000;

/// The files of an action.
#[derive(Debug)]
pub struct ActionFiles {
    pub metadata: ScriptFile,
    pub script: ScriptFile,
    pub warnings: Vec<ScriptProblem>,
    language: Option<ScriptLanguage>,
}

impl ActionFiles {
    /// Adds a warning if a Python script doesn't compile. It is no error, because the script's host may have another Python.
    pub async fn check_syntax(&mut self) {
        if self.language != Some(ScriptLanguage::Python) {
            return;
        }
        match python_syntax_error(Path::new("python3"), self.script.content.clone()).await {
            Ok(None) => {}
            Ok(Some((line, reason))) => {
                // The line is quoted, because a first line may have been added.
                let text = self.script.content.lines().nth(line.saturating_sub(1)).unwrap_or_default().trim();
                let message = format!("{reason}. Check this line: {text:.100}");
                self.warnings.push(ScriptProblem { field: "script".to_owned(), message });
            }
            Err(error) => tracing::debug!(%error, "the script's syntax wasn't checked"),
        }
    }
}

/// Returns the action's files, or all errors in its description. `runner_types` are their declarations.
pub fn generate(action: &ScriptAction, runner_types: &[&str]) -> Result<ActionFiles, Vec<ScriptProblem>> {
    let mut problems = Problems::default();
    let script = Script::new(&action.script, action.language, &mut problems);
    check_names(action, &mut problems);
    check_packages(action, &script, &mut problems);
    let runner = runner::parameter_schemas(action, runner_types);
    let parameters = parameters::schemas(&action.parameters, &runner, &script, &mut problems);
    let fixed = runner::fixed_values(action, &runner, &script, &mut problems);
    let title = problems.text("title", &action.title).map_or_else(|| title_from(&action.name), str::to_owned);
    let description = problems.text("description", &action.description).unwrap_or_default();
    if !problems.errors.is_empty() {
        return Err(problems.errors);
    }
    let entry_point = script.file_name(&action.name);
    let style = Style { width: usize::MAX, allow_unicode: true, ..Style::default() };
    let head = style.write(&json!({
        "name": action.name, "title": title, "description": description,
        "runner_type": runner::name(action), "entry_point": entry_point,
    }));
    let own = if parameters.is_empty() {
        "parameters:\n".to_owned()
    } else {
        style.write(&json!({"parameters": parameters}))
    };
    Ok(ActionFiles {
        metadata: ScriptFile { path: format!("actions/{}.yaml", action.name), content: [head, own, fixed].concat() },
        script: ScriptFile { path: format!("actions/{entry_point}"), content: script.text },
        warnings: problems.warnings,
        language: script.language,
    })
}

fn check_packages(action: &ScriptAction, script: &Script, problems: &mut Problems) {
    match script_packages::read(&script.text) {
        Err(reason) => problems.warn("script", reason),
        Ok(packages) if packages.requirements.is_empty() || script.language != Some(ScriptLanguage::Python) => {}
        Ok(_) if action.remote.is_some() => {
            problems.warn("script", "Squall doesn't install packages on remote hosts.".to_owned())
        }
        Ok(packages) if script_packages::searched_python(&script.text).is_some() => {
            packages.obstacle().into_iter().for_each(|reason| problems.warn("script", reason));
        }
        Ok(_) => problems.warn(
            "script",
            "To have its packages installed, change the first line to #!/usr/bin/env python3.".to_owned(),
        ),
    }
}

fn check_names(action: &ScriptAction, problems: &mut Problems) {
    if !is_word(&action.name, "-") || action.name.starts_with('-') {
        problems.error("name", "Enter a name of up to 100 letters, digits, underscores and hyphens, such as clean_up.");
    }
    if !is_pack_ref(&action.pack) || action.pack.len() > MAX_NAME_BYTES {
        problems.error("pack", "Enter a pack name of up to 100 lowercase letters, digits and underscores.");
    }
}

/// Returns `true` for a short text of ASCII letters, digits, underscores and the `other` characters.
fn is_word(text: &str, other: &str) -> bool {
    (1..=MAX_NAME_BYTES).contains(&text.len())
        && text.chars().all(|c| c.is_ascii_alphanumeric() || c == '_' || other.contains(c))
}

fn is_identifier(name: &str) -> bool {
    is_word(name, "") && !name.starts_with(|c: char| c.is_ascii_digit())
}

/// Returns the text of an optional field, unless it is blank.
fn filled(text: &Option<String>) -> Option<&str> {
    text.as_deref().map(str::trim).filter(|text| !text.is_empty())
}

/// Turns `clean_up` into `Clean up`.
fn title_from(name: &str) -> String {
    let mut title = name.replace(['_', '-'], " ").trim().to_ascii_lowercase();
    let Some(first) = title.get_mut(..1) else { return name.to_owned() };
    first.make_ascii_uppercase();
    title
}
