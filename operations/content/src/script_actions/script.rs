//! The text of a script, made fit to run on Linux.

use std::sync::LazyLock;

use api::script_actions::ScriptLanguage;
use regex::Regex;

use super::problems::Problems;
use crate::lint::code::pattern;

pub const MAX_SCRIPT_BYTES: usize = 256 * 1024;

pub struct Script {
    pub text: String,
    /// `None` if the first line names another interpreter.
    pub language: Option<ScriptLanguage>,
}

impl Script {
    /// Removes a byte order mark and Windows line endings, and names an interpreter unless the script does.
    pub fn new(given: &str, language: Option<ScriptLanguage>, problems: &mut Problems) -> Self {
        static LINE_END: LazyLock<Regex> = LazyLock::new(|| pattern(r"\r+\n"));
        static SHELL: LazyLock<Regex> = LazyLock::new(|| pattern(r"\b(?:ba|da|k|z|a)?sh\b"));
        let given = given.trim_start_matches('\u{feff}');
        let mut text = if given.contains('\n') {
            LINE_END.replace_all(given, "\n").into_owned()
        } else {
            given.replace('\r', "\n")
        };
        check(&text, problems);
        if !text.ends_with('\n') {
            text.push('\n');
        }
        let text = match language.unwrap_or_else(|| detect(&text)) {
            _ if text.trim_start().starts_with("#!") => text.trim_start().to_owned(),
            ScriptLanguage::Shell => format!("#!/usr/bin/env bash\n{text}"),
            ScriptLanguage::Python => format!("#!/usr/bin/env python3\n{text}"),
        };
        let first = text.lines().next().unwrap_or_default();
        let python = first.contains("python").then_some(ScriptLanguage::Python);
        let language = python.or_else(|| SHELL.is_match(first).then_some(ScriptLanguage::Shell));
        Self { text, language }
    }

    pub fn file_name(&self, action: &str) -> String {
        match self.language {
            Some(ScriptLanguage::Shell) => format!("{action}.sh"),
            // Without the suffix, an action named `csv` would hide that module from all scripts beside it.
            Some(ScriptLanguage::Python) => format!("{action}_script.py"),
            None => format!("{action}_script"),
        }
    }

    pub fn mentions(&self, word: &str) -> bool {
        self.text.split(|c: char| !c.is_ascii_alphanumeric() && c != '_').any(|found| found == word)
    }
}

fn check(text: &str, problems: &mut Problems) {
    static ACTION_CLASS: LazyLock<Regex> =
        LazyLock::new(|| pattern(r"(?m)^from st2(?:common|actions)\.runners\.\w+ import Action\b"));
    if text.trim().is_empty() {
        problems.error("script", "The script is empty.");
    } else if text.len() > MAX_SCRIPT_BYTES {
        problems.error("script", format!("The script is larger than {} KiB.", MAX_SCRIPT_BYTES / 1024));
    } else if text.contains('\0') {
        problems.error("script", "The script contains a NUL byte. Save it as UTF-8 text.");
    } else if ACTION_CLASS.is_match(text) {
        let message = "This is an Action class, not a plain script. Add it to a pack with runner_type: python-script.";
        problems.error("script", message);
    } else if let Some(at) = text.lines().position(|line| line.contains('\u{a0}')) {
        problems.warn("script", format!("Line {} has a no-break space, which doesn't separate words in code.", at + 1));
    }
}

/// Decides by the first line that only one of the languages has. A shell script may embed Python after that.
fn detect(text: &str) -> ScriptLanguage {
    static PYTHON: LazyLock<Regex> = LazyLock::new(|| {
        pattern(r#"^(?:import \w|from [\w.]+ import |(?:def|class|for|if|while|with) .*:$|print ?\([^)]|\w+ = |""")"#)
    });
    static SHELL: LazyLock<Regex> =
        LazyLock::new(|| pattern(r"^(?:echo|set|cd|export) [^=]|<<|\$[({\w]|\b(?:python3?|awk) "));
    let mut code = text.lines().map(str::trim).filter(|line| !line.starts_with('#'));
    match code.find(|line| PYTHON.is_match(line) || SHELL.is_match(line)) {
        Some(line) if PYTHON.is_match(line) => ScriptLanguage::Python,
        _ => ScriptLanguage::Shell,
    }
}
