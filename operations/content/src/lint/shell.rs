//! Search for untrusted text that reaches a shell command without quoting.
//!
//! Such text starts in the events of rules and the commands of aliases. It is followed by name through the parameters of
//! the pack's actions and the variables of its workflows, regardless of the order of tasks. Results aren't followed.
//! Templates and commands are read by the same code as when they run.

use std::collections::{BTreeMap, BTreeSet};

use api::file_schemas::FileKind;
use domain::access::caller_values::is_in_quotes;
use expr::origin::{Insertion, Outline, outline};
use model::runner::{Control, Shell, declared_control};
use serde_json::Value;

use super::calls::Call;
use super::code::Notation;
use super::findings::{Findings, Place};
use super::known::Known;
use super::report::Code;
use super::source::{Metadata, PackSource};
use super::templates::EVENT_VARIABLES;
use super::workflows::Workflow;
use super::{actions, aliases, layout, rules};

/// Variables that may hold untrusted text.
#[derive(Clone)]
pub(super) struct Taint<'a> {
    variables: BTreeSet<String>,
    notation: Notation,
    /// Source of the text, for messages.
    origin: &'a str,
}

/// A parameter of an action that gets untrusted text.
struct Flow {
    action: String,
    parameter: String,
    origin: String,
}

impl Taint<'_> {
    pub fn of_variable(name: &str, notation: Notation) -> Self {
        Self { variables: [name.to_owned()].into(), notation, origin: "" }
    }

    /// Returns the tags of a text that insert tainted text without quoting it.
    fn exposed(&self, text: &str) -> Vec<Insertion> {
        if !["{{", "<%"].iter().any(|start| text.contains(start)) {
            return Vec::new();
        }
        let Outline { text, insertions } = outline(text, self.notation.syntax());
        let are_in_quotes = is_in_quotes(&text, insertions.iter().map(|insertion| insertion.position));
        let is_exposed = |(insertion, is_in_quotes): &(Insertion, bool)| {
            let mut variables = insertion.reads.iter().filter_map(|read| self.notation.variable(read));
            (*is_in_quotes || !insertion.is_quoted) && variables.any(|name| self.variables.contains(name))
        };
        insertions.into_iter().zip(are_in_quotes).filter(is_exposed).map(|(insertion, _)| insertion).collect()
    }

    pub fn reaches(&self, value: &Value) -> bool {
        let mut is_reached = false;
        expr::workflow::each_text(value, &mut |text| is_reached = is_reached || !self.exposed(text).is_empty());
        is_reached
    }

    /// Adds the variables that are computed from tainted ones.
    pub fn spread(&mut self, assignments: &[(String, Value)]) {
        let mut known = 0;
        while known < self.variables.len() && budget::check_time().is_ok() {
            known = self.variables.len();
            for (name, value) in assignments {
                if !self.variables.contains(name) && self.reaches(value) {
                    self.variables.insert(name.clone());
                }
            }
        }
    }

    fn check_command(&self, command: &Value, place: &Place, findings: &mut Findings) {
        for Insertion { tag, is_quoted, .. } in self.exposed(command.as_str().unwrap_or_default()) {
            let advice = match (is_quoted, tag.starts_with("<%")) {
                (true, _) => "Remove the quotes around it, which undo its own",
                (_, true) => "Wrap the value in shell_quote(), with no quotes around it",
                _ => "Add \"| shell_quote\", with no quotes around it",
            };
            let message = format!("{tag} puts unquoted text from {} into a shell command. {advice}.", self.origin);
            findings.warning(Code::ShellInjection, place.word(&tag), message);
        }
    }

    /// Checks the command of a call, and returns the flows into its other parameters.
    fn follow(&self, call: &Call, known: &Known, findings: &mut Findings) -> Vec<Flow> {
        let mut taint = self.clone();
        taint.spread(&call.locals);
        if is_shell(&call.action, known) {
            taint.check_command(&call.input["cmd"], &call.input_place.at("cmd"), findings);
        }
        let tainted = call.input.as_object().into_iter().flatten().filter(|(_, value)| taint.reaches(value));
        let flow = |name: &String| Flow {
            action: call.action.clone(),
            parameter: name.clone(),
            origin: self.origin.to_owned(),
        };
        tainted.map(|(name, _)| flow(name)).collect()
    }

    fn follow_workflow(mut self, workflow: &Workflow, known: &Known, findings: &mut Findings) -> Vec<Flow> {
        self.notation = workflow.notation;
        self.spread(&workflow.assignments);
        let calls = workflow.calls.iter().take_while(|_| budget::check_time().is_ok());
        calls.flat_map(|call| self.follow(call, known, findings)).collect()
    }
}

fn is_shell(action: &str, known: &Known) -> bool {
    let runner_type = known.action(action).map_or("", |action| &action.runner_type);
    declared_control(action, runner_type, "cmd") == Some(Control::Command(Shell::Posix))
}

/// Returns `true` if the schema of a parameter lets any text through.
pub(super) fn accepts_text(schema: &Value) -> bool {
    let is_scalar = matches!(schema["type"].as_str(), Some("integer" | "number" | "boolean"));
    !is_scalar
        && !model::execution::file::takes_files(schema)
        && schema["enum"].is_null()
        && schema["pattern"].is_null()
}

/// Checks a workflow whose callers are unknown, so that any of these inputs may come from outside.
pub fn check_inputs(workflow: &Workflow, inputs: BTreeSet<String>, findings: &mut Findings) {
    let taint = Taint { variables: inputs, notation: workflow.notation, origin: "the workflow's input" };
    taint.follow_workflow(workflow, &Known::default(), findings);
}

/// Checks a pack. `workflows` are its definitions by file.
pub fn check(source: &PackSource, workflows: &BTreeMap<String, Workflow>, known: &Known, findings: &mut Findings) {
    let files: BTreeMap<String, &Metadata> =
        source.of_kind(FileKind::Action).map(|file| (actions::reference(file), file)).collect();
    let (mut flows, mut seen) = (first_flows(source, known, findings), BTreeSet::new());
    while let Some(Flow { action, parameter, origin }) = flows.pop() {
        let Some(file) = files.get(&action) else { continue };
        let schemas = &file.content["parameters"];
        if !accepts_text(&schemas[&parameter]) || !seen.insert((action.clone(), parameter.clone())) {
            continue;
        }
        let texts = schemas.as_object().into_iter().flatten().filter(|(_, schema)| accepts_text(schema));
        let defaults: Vec<_> = texts.map(|(name, schema)| (name.clone(), schema["default"].clone())).collect();
        let mut taint = Taint { variables: [parameter].into(), notation: Notation::Plain, origin: &origin };
        findings.bounded(&file.place, |findings| {
            taint.spread(&defaults);
            if is_shell(&action, known) {
                taint.check_command(&schemas["cmd"]["default"], &file.place.at("parameters.cmd.default"), findings);
            } else if let Some(workflow) = layout::entry_point(file).and_then(|path| workflows.get(&path)) {
                flows.extend(taint.follow_workflow(workflow, known, findings));
            }
        });
    }
}

/// Checks the commands of rules, and returns the flows from rules and aliases.
fn first_flows(source: &PackSource, known: &Known, findings: &mut Findings) -> Vec<Flow> {
    let mut flows = Vec::new();
    for alias in source.of_kind(FileKind::Alias).filter_map(aliases::read) {
        // A command can set any parameter by appending `name=value`.
        for (name, schema) in known.action(&alias.action_ref).into_iter().flat_map(|action| &action.parameters) {
            if schema["immutable"] != true && !alias.immutable_parameters.contains_key(name) {
                let origin = format!("a chat command (alias {})", alias.name);
                flows.push(Flow { action: alias.action_ref.clone(), parameter: name.clone(), origin });
            }
        }
    }
    for rule in source.of_kind(FileKind::Rule) {
        let is_timer = model::trigger::timer::TYPES.contains(&rule.text("/trigger/type"));
        let Some(call) = rules::call(rule).filter(|_| !is_timer) else { continue };
        let origin = format!("an event (rule {})", rule.text("/name"));
        let variables = EVENT_VARIABLES.map(str::to_owned).into();
        flows.extend(Taint { variables, notation: Notation::Plain, origin: &origin }.follow(&call, known, findings));
    }
    flows
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_unquoted_text_is_exposed() {
        let taint = Taint { variables: ["trigger".to_owned()].into(), notation: Notation::Plain, origin: "" };
        for (command, is_exposed) in [
            ("echo {{ trigger.a }}", true),
            ("echo '{{trigger['a']}}'", true),
            ("echo \"is {{ trigger.a | shell_quote }}\"", true),
            ("{% for host in trigger.hosts %}ping {{ host }};{% endfor %}", true),
            ("echo \"it's\" {{ trigger.a | shell_quote }}", false),
            ("echo \"$(cat {{ trigger.a | shell_quote }})\"", false),
            ("sleep {{ trigger.a | int }} {{ '-f' if trigger.force else '' }}", false),
            ("{% if trigger.a %}date{% endif %} {{ other.trigger }} {{ 'trigger' }}", false),
            ("{% raw %}{{ trigger.a }}{% endraw %}", false),
        ] {
            assert_eq!(taint.reaches(&command.into()), is_exposed, "{command}");
        }
    }
}
