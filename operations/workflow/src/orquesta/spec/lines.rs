//! The lines at which a definition's file has its templates. They are stored with the definition, since the file may change
//! while the workflow runs.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use expr::workflow::FailedTemplate;
use model::{Id, Object};
use pycompat::yaml::Outline;
use serde::{Deserialize, Serialize};
use serde_json::Value;

const OPENERS: [&str; 3] = ["{{", "{%", "<%"];
/// Number of templates that are located in one task, and outside the tasks. Each takes a search of the file.
const MAX_TEMPLATES: usize = 200;

/// The field `source_lines` of a definition. The inspection keeps it out of those that people write.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct SourceLines {
    /// Path in the pack; `None` for a draft.
    pub file: Option<String>,
    pub tasks: BTreeMap<String, PartLines>,
    /// Inputs, variables, output and timeouts.
    pub rest: PartLines,
}

/// The lines of a task, or of all that is outside the tasks.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct PartLines {
    /// The task's own line.
    line: Option<usize>,
    /// The first and last line of each template, by the hash of its [`Code`].
    templates: BTreeMap<Id, [usize; 2]>,
}

/// A template from its first expression on. The text before that may differ between the file and the evaluation, as the
/// names in `x in <% … %>` do.
struct Code<'a> {
    text: &'a str,
    lines_before: usize,
}

impl<'a> Code<'a> {
    fn find(template: &'a str) -> Option<Self> {
        let start = OPENERS.iter().filter_map(|opener| template.find(opener)).min()?;
        Some(Self { text: template[start..].trim_end(), lines_before: template[..start].matches('\n').count() })
    }

    fn key(&self) -> Id {
        Id::of_content(self.text.as_bytes())
    }

    /// Returns its first and last line. They are the same if the file breaks its lines elsewhere, as a folded text does.
    fn locate(&self, outline: &Outline<'_>, path: &str) -> [usize; 2] {
        let first = outline.locate(path, self.text.lines().next().map(str::trim_end)).line;
        let is_at =
            |(number, line): (usize, &str)| outline.line(number).is_some_and(|found| found.contains(line.trim()));
        let is_literal = (first..).zip(self.text.lines()).all(is_at);
        [first, if is_literal { first + self.text.matches('\n').count() } else { first }]
    }
}

impl SourceLines {
    pub const FIELD: &str = "source_lines";

    /// Locates the templates of a definition in Orquesta's syntax, whose short forms may be expanded.
    pub(super) fn of_orquesta(root: &Object, outline: &Outline<'_>) -> Self {
        let mut lines = Self::default();
        for (key, value) in root.iter().filter(|(key, _)| *key != "tasks") {
            lines.rest.add(outline, key, value);
        }
        for (name, task) in root.get("tasks").and_then(Value::as_object).into_iter().flatten() {
            let path = format!("tasks.{name}");
            let mut part = PartLines::of_task(outline, &path);
            part.add(outline, &path, task);
            lines.tasks.insert(name.clone(), part);
        }
        lines
    }

    /// Returns the line at which a template has failed, or else that of the task.
    pub fn find(&self, task: Option<&str>, failed: Option<&FailedTemplate>) -> Option<usize> {
        let part = task.map_or(Some(&self.rest), |task| self.tasks.get(task))?;
        failed.and_then(|failed| part.line_of(failed)).or(part.line)
    }
}

impl PartLines {
    pub(crate) fn of_task(outline: &Outline<'_>, path: &str) -> Self {
        Self { line: Some(outline.locate(path, None).line), ..Self::default() }
    }

    /// Adds the templates in the value at this path of the file.
    pub(crate) fn add(&mut self, outline: &Outline<'_>, path: &str, value: &Value) {
        match value {
            _ if self.templates.len() >= MAX_TEMPLATES => {}
            Value::String(text) => self.add_text(outline, path, text),
            Value::Array(items) => {
                for (index, item) in items.iter().enumerate() {
                    self.add(outline, &format!("{path}[{index}]"), item);
                }
            }
            Value::Object(fields) => {
                for (key, field) in fields {
                    self.add(outline, &format!("{path}.{key}"), field);
                }
            }
            _ => {}
        }
    }

    fn add_text(&mut self, outline: &Outline<'_>, path: &str, text: &str) {
        let Some(code) = Code::find(text) else { return };
        match (self.templates.entry(code.key()), self.line) {
            (Entry::Vacant(entry), _) => {
                entry.insert(code.locate(outline, path));
            }
            // An error doesn't say which of a task's equal templates has failed.
            (Entry::Occupied(mut entry), Some(line)) => *entry.get_mut() = [line, line],
            (Entry::Occupied(_), None) => {}
        }
    }

    fn line_of(&self, failed: &FailedTemplate) -> Option<usize> {
        let code = Code::find(&failed.text)?;
        let [first, last] = *self.templates.get(&code.key())?;
        Some(last.min(first + failed.lines_before.saturating_sub(code.lines_before)))
    }
}
