//! The file and line of an error.
//!
//! An expression's error has them as fields. Only in a list of steps does the message begin with them too, because Orquesta's
//! messages are StackStorm's.

use std::sync::Arc;

use expr::workflow::EvalError;

use super::base::{ConductError, Conductor};
use crate::orquesta::ErrorEntry;

/// Stands for the file of a definition that is in no pack.
const DRAFT: &str = "draft";

impl Conductor {
    /// Returns the entry for an error in a task, or without one in the rest of the definition.
    pub(super) fn error_entry(&self, error: &EvalError, task: Option<&str>) -> ErrorEntry {
        let lines = &self.program.definition.lines;
        let line = lines.find(task, error.template.as_deref());
        ErrorEntry { file: line.and_then(|_| lines.file.clone()), line, ..ErrorEntry::new(error.to_string()) }
    }

    /// Fails the workflow with the error that [`Self::task_event`] has returned.
    pub fn fail_after_event(&mut self, task: &Arc<str>, route: u32, error: &ConductError) {
        let entry = match error {
            ConductError::Expression(error) => self.error_entry(error, Some(task)),
            other => ErrorEntry::new(other.to_string()),
        };
        self.fail_with(entry.of_task(task, Some(route)));
    }

    /// In a list of steps, puts the file and the line of the template, or else of the step, before the message.
    pub(super) fn locate(&self, entry: &mut ErrorEntry) {
        let Some(origin) = &self.program.definition.steps else { return };
        // The failures of executions have no route.
        let step = entry.task_id.as_ref().filter(|_| entry.route.is_some()).and_then(|task| self.step(task));
        if let Some(line) = entry.line.or(step.map(|step| step.line)) {
            entry.message = format!("{}:{line}: {}", origin.file.as_deref().unwrap_or(DRAFT), entry.message);
        }
    }
}

#[cfg(test)]
mod tests {
    use expr::EmptyKeySource;
    use expr::workflow::UntrustedData;
    use model::{Id, Object, Timestamp};

    use super::*;
    use crate::orquesta::{Document, Env, Identity, Program, Status, TaskEvent};
    use crate::source::Source;

    const ENV: Env<'static> = Env { keys: &EmptyKeySource, now: Timestamp::from_micros(0) };

    /// Runs a workflow whose tasks succeed, and returns its first error.
    fn first_error(text: &str) -> ErrorEntry {
        let document = match Source::load(text, None).unwrap() {
            Source::Steps(file) => file.steps.translate(text),
            _ => Document::load(text).unwrap().with_lines(text),
        };
        let program = Program::from_document(&document.with_file("a.yaml"));
        let identity = Identity { id: Id::from_bytes([1; 12]), created: ENV.now };
        let none = Object::new();
        let mut conductor = Conductor::create(program, identity, Object::new(), &none, UntrustedData::default(), ENV);
        if !conductor.status().is_completed() {
            conductor.request_status(Status::Running).unwrap();
        }
        while let Some(request) = conductor.next_tasks(ENV).pop() {
            for status in [Status::Running, Status::Succeeded] {
                if let Err(error) = conductor.task_event(&request.id, 0, TaskEvent::new(None, status, None), ENV) {
                    conductor.fail_after_event(&request.id, 0, &error);
                }
            }
        }
        conductor.render_output(ENV);
        conductor.state().errors[0].clone()
    }

    #[test]
    fn error_in_steps_names_and_quotes_the_line_of_its_template() {
        let step = "name: a\nsteps:\n  - name: report\n    run: date\n";
        let block = "    env:\n      OK: '{{ 1 }}'\n      TEXT: |\n        Report\n        {% for r in [{}] %}\n        \
                     {% set l = [] %}{% do l.append(1 > 0) %}\n        {{ r.item }} is done\n        {% endfor %}\n";
        for (rest, expected) in [
            (block, r#"a.yaml:11: TemplateError: Can't evaluate "{{ r.item }} is done": "#),
            (&block.replace("TEXT: |", "TEXT: >"), "a.yaml:7: "),
            ("    if: '{{ 1 // 0 }}'\n", "a.yaml:5: "),
            ("    for_each: '{{ 1 // 0 }}'\n", "a.yaml:5: "),
            ("    if: '{{ 1 }}'\n", "a.yaml:3: TypeError"),
            ("    env:\n      A: '{{ 1 // 0 }}'\n      B: '{{ 1 // 0 }}'\n", "a.yaml:3: "),
            ("output:\n  good: '{{ 1 }}'\n  bad: '{{ 1 // 0 }}'\n", "a.yaml:7: "),
        ] {
            let message = first_error(&format!("{step}{rest}")).message;
            assert!(message.starts_with(expected) && !message.contains('\n'), "{rest}: {message}");
        }
    }

    #[test]
    fn error_in_orquesta_has_its_place_beside_an_unchanged_message() {
        let task = "version: 1.0\ntasks:\n  t:\n    action: core.echo";
        for (rest, line) in [
            (" message=<% 1 / 0 %>\n", 4),
            ("\n    input:\n      message: |\n        <% 1 %>\n        <% 1 / 0 %>\n", 8),
            ("\n    input:\n      message: |\n        {% if 1 %}\n        {{ 1 // 0 }}\n        {% endif %}\n", 8),
            ("\n    with: x in <% 1 / 0 %>\n", 5),
            ("\n    retry:\n      count: <% 1 / 0 %>\n", 6),
            ("\n    next:\n      - when: <% succeeded() %>\n        publish: a=<% 1 %> b=<% 1 / 0 %>\n", 7),
            ("\nvars:\n  - a: <% 1 %>\n  - b: <% 1 / 0 %>\n", 7),
            ("\noutput:\n  - b: <% 1 / 0 %>\n", 6),
        ] {
            let error = first_error(&format!("{task}{rest}"));
            assert_eq!(error.file.as_deref().zip(error.line), Some(("a.yaml", line)), "{rest}");
            assert!(
                error.message.contains("EvaluationException: Unable to") && !error.message.contains("a.yaml"),
                "{rest}"
            );
        }
    }
}
