//! Translation of what follows a task, and of the variables that it publishes.

use expr::workflow::Language;
use model::Object;
use serde_json::{Value, json};

use super::Converter;
use super::variables::{list, may_be_mapping};
use crate::mistral::translation::{Translator, delimited};
use crate::mistral::{Policies, Publication, Target};

const FAIL: &str = "fail";

/// Outcome of a task with its transitions.
struct Clause<'a> {
    task: &'a str,
    has_failed: bool,
    publish: &'a Publication,
    /// Targets of `on-success` or `on-error`.
    by_status: &'a [Target],
    on_complete: &'a [Target],
}

impl Clause<'_> {
    const fn status(&self) -> &'static str {
        if self.has_failed { "failed()" } else { "succeeded()" }
    }

    /// Returns `true` for a failure that only `on-complete` follows, which doesn't handle it.
    const fn is_unhandled(&self) -> bool {
        self.has_failed && self.by_status.is_empty()
    }
}

impl<'a> Converter<'a> {
    pub(super) fn transitions(&mut self, path: &str, name: &'a str, translator: &Translator<'a>) -> Vec<Value> {
        let task = &self.workflow.tasks[name];
        let clauses = [(false, &task.publish, &task.on_success), (true, &task.publish_on_error, &task.on_error)];
        let mut next = Vec::new();
        for (has_failed, publish, by_status) in clauses {
            let clause = Clause { task: name, has_failed, publish, by_status, on_complete: &task.on_complete };
            next.extend(self.clause(path, &clause, translator));
        }
        next
    }

    fn clause(&mut self, path: &str, clause: &Clause<'a>, translator: &Translator<'a>) -> Vec<Value> {
        for name in clause.publish.global.keys() {
            self.note(path, format!("Orquesta has no global variables: only the tasks that follow see \"{name}\"."));
        }
        let values = clause.publish.global.iter().chain(&clause.publish.branch);
        let values: Object = values.map(|(name, value)| (name.clone(), value.clone())).collect();
        // Mistral publishes before it evaluates the conditions.
        let mut after = translator.clone();
        after.published = self.assignments(path, translator, &values);
        self.check_failure(path, clause);
        let mut groups = self.groups(path, clause);
        // Orquesta drops the variables of a branch that ends because none of its transitions applies.
        let task = &self.workflow.tasks[clause.task];
        let has_transitions = task.transitions().next().is_some() || task.published_values().next().is_some();
        let ends_branch = !clause.has_failed && has_transitions && self.flow.parallel.contains(clause.task);
        if groups.iter().all(|(condition, _)| condition.is_some()) && (ends_branch || !values.is_empty()) {
            groups.push((None, Vec::new()));
        }
        let mut next = Vec::new();
        for (condition, mut names) in groups {
            if clause.is_unhandled() && !names.is_empty() && !names.contains(&FAIL) {
                names.push(FAIL);
            }
            let when = condition.and_then(|condition| self.condition(path, clause, condition, &after));
            let when = when.unwrap_or_else(|| delimited(Language::Yaql, clause.status()));
            let mut transition = Object::from_iter([("when".to_owned(), when.into())]);
            if !after.published.is_empty() {
                transition.insert("publish".to_owned(), list(&after.published).into());
            }
            if !names.is_empty() {
                transition.insert("do".to_owned(), json!(names));
            }
            next.push(Value::Object(transition));
        }
        next
    }

    fn is_command(&self, target: &Target, command: &str) -> bool {
        target.name == command && !self.names.contains_key(command)
    }

    /// Returns the names of the targets by their conditions.
    fn groups(&mut self, path: &str, clause: &Clause<'a>) -> Vec<(Option<&'a Value>, Vec<&'a str>)> {
        let mut groups: Vec<(Option<&Value>, Vec<&str>)> = Vec::new();
        for target in clause.by_status.iter().chain(clause.on_complete) {
            let Some(name) = self.target(path, target) else { continue };
            let condition = target.condition.as_ref();
            // A task that is named twice runs twice.
            match groups.iter_mut().find(|(known, names)| *known == condition && !names.contains(&name)) {
                Some((_, names)) => names.push(name),
                None => groups.push((condition, vec![name])),
            }
            if self.is_command(target, FAIL) && condition.is_none() {
                break;
            }
        }
        groups
    }

    /// Returns the name of a target that Orquesta has too.
    fn target(&mut self, path: &str, target: &'a Target) -> Option<&'a str> {
        if let Some(name) = self.names.get(&target.name) {
            return Some(name);
        }
        if target.message.is_some() {
            self.note(path, format!("The command \"{}\" has no message in Orquesta.", target.name));
        }
        if matches!(target.name.as_str(), "succeed" | "pause") {
            self.note(path, format!("Orquesta has no command \"{}\".", target.name));
            return None;
        }
        Some(&target.name)
    }

    /// Notes what runs differently once the workflow is bound to fail.
    fn check_failure(&mut self, path: &str, clause: &Clause<'a>) {
        let may_be_unhandled = clause.has_failed && clause.by_status.iter().all(|target| target.condition.is_some());
        if may_be_unhandled && !clause.by_status.is_empty() && !clause.on_complete.is_empty() {
            let text = "If the workflow fails because no condition of \"on-error\" is true, \"on-complete\" handles the \
                        failure in Orquesta.";
            self.note(path, text);
        }
        let targets: Vec<&Target> = clause.by_status.iter().chain(clause.on_complete).collect();
        let fail = targets.iter().position(|target| self.is_command(target, FAIL));
        if fail.is_none() && !clause.is_unhandled() {
            return;
        }
        for (at, target) in targets.iter().enumerate() {
            let Some(task) = self.workflow.tasks.get(&target.name) else { continue };
            let is_one_action = task.items.is_empty()
                && task.join.is_none()
                && task.policies == Policies::default()
                && !task.transitions().any(|(_, target)| self.names.contains_key(&target.name));
            let follows_condition = fail.is_some_and(|fail| fail < at && targets[fail].condition.is_some());
            if follows_condition || !is_one_action {
                let text = "once, and nothing after it. Mistral may run more, or less.";
                self.note(path, format!("If the workflow fails here, Orquesta runs \"{}\" {text}", target.name));
            }
        }
    }

    fn condition(
        &mut self,
        path: &str,
        clause: &Clause<'a>,
        condition: &Value,
        after: &Translator<'a>,
    ) -> Option<String> {
        let (code, findings) =
            self.translate(path, after, |translator| translator.expression(condition, Language::Yaql));
        for (name, value) in after.published.iter().filter(|(name, _)| findings.variables.contains(*name)) {
            let mappings = self.values_of(name).into_iter().filter(|value| value.is_none_or(may_be_mapping)).count();
            if may_be_mapping(value) && (mappings > 1 || self.flow.is_in_loop(clause.task)) {
                let text =
                    "is a mapping, the condition reads only its new fields, and in Mistral the earlier ones too.";
                self.note(path, format!("If \"{name}\" {text}"));
            }
        }
        if code.is_none() {
            self.note(path, format!("Write the condition as one expression: {condition}"));
        }
        code.map(|code| delimited(code.language, &format!("{} and ({})", clause.status(), code.text)))
    }
}
