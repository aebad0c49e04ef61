//! Plans and changes of packs as text.

use std::io::IsTerminal;
use std::os::unix::fs::MetadataExt;

use api::packs::{PackPlan, ResourceChanges};

use super::history::short_commit;
use crate::context::Context;
use crate::output::Format;
use crate::terminal::{print_line, print_line_to_stderr};

/// Maximum number of added resources, and of files, that are listed. Other changes are listed in full.
const MAX_LISTED: usize = 50;

/// Returns a heading with the versions, and an indented line for each change.
pub fn plan_lines(plan: &PackPlan) -> Vec<String> {
    let mut heading = match &plan.previous_version {
        Some(previous) if *previous != plan.version => format!("{} {previous} -> {}", plan.pack, plan.version),
        _ => format!("{} {}", plan.pack, plan.version),
    };
    heading.extend(plan.commit.as_deref().map(|commit| format!(", commit {}", short_commit(commit))));
    heading.extend(plan.pin.as_ref().map(|pin| format!(", pinned to {pin}")));
    if plan.is_unchanged() {
        heading.push_str(": no changes");
    }
    let mut lines = Vec::from_iter(plan.python_line());
    lines.extend(change_lines(&plan.resources));
    if plan.previous_version.is_some() {
        let files = plan.files.iter().take(MAX_LISTED);
        lines.extend(files.map(|file| format!("{:<7}  file {}", file.change.as_str(), file.path)));
        lines.extend(omitted(plan.files.len(), "files differ"));
    }
    std::iter::once(heading).chain(lines.into_iter().map(|line| format!("  {line}"))).collect()
}

pub fn change_lines(changes: &ResourceChanges) -> Vec<String> {
    let mut listed = changes.clone();
    listed.added.truncate(MAX_LISTED);
    let mut lines = listed.lines();
    if let Some(note) = omitted(changes.added.len(), "resources are added") {
        // Additions come first. At the end, the note would suggest that other changes are omitted too.
        lines.insert(MAX_LISTED, note);
    }
    lines
}

fn omitted(count: usize, what: &str) -> Option<String> {
    (count > MAX_LISTED).then(|| format!("... {count} {what} in all"))
}

/// Prints lines for people. Beside JSON or YAML, they go to the error output, unless a program reads both as one.
pub fn print(context: &Context, lines: &[String]) {
    if context.style.format != Format::Human && are_outputs_merged() {
        return;
    }
    let print = if context.style.format == Format::Human { print_line } else { print_line_to_stderr };
    for line in lines {
        print(line);
    }
}

fn are_outputs_merged() -> bool {
    let [output, errors] =
        ["/dev/fd/1", "/dev/fd/2"].map(|path| std::fs::metadata(path).ok().map(|file| (file.dev(), file.ino())));
    output.is_some() && output == errors && !std::io::stdout().is_terminal()
}

pub fn print_warnings(context: &Context, warnings: &[String]) {
    print(context, &Vec::from_iter(warnings.iter().map(|warning| format!("Warning: {warning}"))));
}
