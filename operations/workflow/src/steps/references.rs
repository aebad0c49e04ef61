//! Checks that each template reads only what exists at its place, and that scripts contain no templates.

use expr::workflow::steps::{Names, is_template, names};
use model::suggest;
use serde_json::Value;

use super::{Body, Fault, MAX_FAULTS, Step, Steps, is_full};

pub(super) fn check(file: &Steps, faults: &mut Vec<Fault>) {
    let mut scope = Scope { file, earlier: Vec::new(), has_item: false, is_cleanup: false, is_list_cleanup: false };
    for (section, steps) in file.lists() {
        scope.is_cleanup = section.is_some();
        scope.check_list(steps, faults);
        if section.is_none() {
            scope.check_value(&file.output.clone().into(), "output", faults);
        }
    }
}

#[derive(Clone)]
struct Scope<'a> {
    file: &'a Steps,
    earlier: Vec<&'a Step>,
    has_item: bool,
    /// Set in the file's own cleanup.
    is_cleanup: bool,
    /// Set in the cleanup of a nested list.
    is_list_cleanup: bool,
}

impl<'a> Scope<'a> {
    fn check_list(&mut self, steps: &'a [Step], faults: &mut Vec<Fault>) {
        for step in steps {
            let mut inner = Self { has_item: self.has_item || step.for_each.is_some(), ..self.clone() };
            for (key, value) in step.controls() {
                self.check_value(value, &format!("{}.{key}", step.path), faults);
            }
            for (key, value) in step.inputs() {
                inner.check_value(value, &format!("{}.{key}", step.path), faults);
            }
            if let Body::Run { script, .. } = &step.body {
                faults.extend(self.template_in_script(script, &step.path));
            }
            for (section, nested) in step.lists() {
                inner.is_list_cleanup = section.is_some();
                inner.check_list(nested, faults);
            }
            self.earlier.push(step);
        }
    }

    /// Other braces, such as Docker's `{{.Names}}`, belong to the script.
    fn template_in_script(&self, script: &str, path: &str) -> Option<Fault> {
        let name = script.split("{{").skip(1).find_map(|rest| {
            let rest = rest.trim_start_matches(['-', ' ']);
            let name = rest.split(|c: char| !c.is_alphanumeric() && c != '_').next()?;
            let is_function = ["config(", "st2kv(", "outcome("].iter().any(|call| rest.starts_with(call));
            (is_function || matches!(name, "item" | "steps") || self.is_parameter(name)).then_some(name)
        })?;
        let message = format!(
            "A script is never a template, so it can't read \"{name}\". Pass the value as env: {{VALUE: \"{{{{ … }}}}\"}}, \
             and write \"$VALUE\" in the script."
        );
        Some(Fault::new(&format!("{path}.run"), Some(name), message))
    }

    fn is_parameter(&self, name: &str) -> bool {
        self.file.parameters.iter().any(|parameter| parameter == name)
    }

    fn check_value(&self, value: &Value, path: &str, faults: &mut Vec<Fault>) {
        match value {
            Value::String(text) if is_template(text) && !is_full(faults) => self.check_template(text, path, faults),
            Value::Array(items) => {
                items.iter().enumerate().for_each(|(at, item)| self.check_value(item, &format!("{path}[{at}]"), faults))
            }
            Value::Object(fields) => {
                fields.iter().for_each(|(key, field)| self.check_value(field, &format!("{path}.{key}"), faults))
            }
            _ => {}
        }
    }

    fn check_template(&self, text: &str, path: &str, faults: &mut Vec<Fault>) {
        let Names { variables, unknown_filters, .. } = match names(text) {
            Ok(names) => names,
            Err(reason) => return faults.push(Fault::new(path, None, format!("The template is invalid: {reason}"))),
        };
        let mut report = |word: &str, message: Option<String>| {
            faults.extend(message.map(|message| Fault::new(path, Some(word), message)))
        };
        unknown_filters.iter().for_each(|name| report(name, Some(format!("There is no filter \"{name}\"."))));
        let problems = variables.iter().filter_map(|name| Some((name, self.variable_problem(name)?)));
        problems.take(MAX_FAULTS + 1).for_each(|(name, problem)| report(name, Some(problem)));
        for read in expr::member_paths(text, "steps").unwrap_or_default() {
            if let [name, rest @ ..] = &read[..] {
                report(name, self.step_problem(name, rest.first().map(String::as_str)));
            }
        }
        for function in ["config", "st2kv"].into_iter().filter(|name| !self.is_parameter(name)) {
            if let Some(read) =
                expr::member_paths(text, function).unwrap_or_default().iter().find(|read| !read.is_empty())
            {
                report(
                    function,
                    Some(format!("\"{function}\" is a function. Write {function}('{}').", read.join("."))),
                );
            }
        }
    }

    fn variable_problem(&self, name: &str) -> Option<String> {
        match name {
            _ if self.is_parameter(name) => None,
            "steps" | "config" | "st2kv" | "callback_url" => None,
            "item" => (!self.has_item).then(|| {
                "\"item\" needs \"for_each\", and has no value in that step's own if, batch and retry. To choose items, \
                 filter the list or use nested steps.".to_owned()
            }),
            "outcome" => (!self.is_cleanup && !self.is_list_cleanup)
                .then(|| "outcome() has a value only in on_failure and finally.".to_owned()),
            "ctx" | "inputs" | "parameters" => Some("Read a parameter by its name, such as {{ host }}.".to_owned()),
            _ if self.file.all().any(|step| step.name == name) => Some(format!("\"{name}\" is a step. Write steps.{name}.")),
            _ => {
                let known = self.file.parameters.iter().map(String::as_str).chain(["steps", "item"]);
                Some(format!("The workflow has no parameter \"{name}\".{}", suggest::hint(name, known)))
            }
        }
    }

    fn step_problem(&self, name: &str, field: Option<&str>) -> Option<String> {
        let is_outer = self.file.lists().flat_map(|(_, steps)| steps).any(|step| step.name == name);
        let Some(step) = self.earlier.iter().find(|step| step.name == name) else {
            return Some(match self.file.all().any(|step| step.name == name) {
                true if is_outer => format!("The step \"{name}\" hasn't run at this point."),
                true => format!("The step \"{name}\" is nested, so only the later steps of its own list can read it."),
                false => format!(
                    "There is no step \"{name}\".{}",
                    suggest::hint(name, self.file.all().map(|step| &step.name))
                ),
            });
        };
        let mut fields = vec!["status"];
        match &step.body {
            Body::Unknown => return None,
            _ if step.for_each.is_some() => fields.push("results"),
            Body::Steps(_) => {}
            Body::Run { .. } => fields.extend(["stdout", "stderr", "return_code", "files"]),
            Body::Action { .. } => fields.push("result"),
        }
        if step.for_each.is_some() && matches!(field, Some("succeeded" | "failed")) {
            let has_ended = if is_outer { self.is_cleanup } else { self.is_list_cleanup };
            return (!has_ended).then(|| {
                format!("The lists succeeded and failed exist only in on_failure and finally, beside the list that has \"{name}\".")
            });
        }
        let field = field.filter(|field| !fields.contains(field) && *field != "get")?;
        Some(format!("The step \"{name}\" has no field \"{field}\". It has {}.", fields.join(", ")))
    }
}
