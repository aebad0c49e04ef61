//! Translation of a task's action, input, items and policies.

use expr::workflow::{Language, is_expression};
use model::Object;
use serde_json::{Value, json};

use super::Converter;
use crate::mistral::requests::is_for_action;
use crate::mistral::translation::{Code, Translator, delimited};
use crate::mistral::{Call, Retry, Task};
use crate::orquesta::Join;

impl<'a> Converter<'a> {
    pub(super) fn task(&mut self, name: &'a str, task: &'a Task) -> Value {
        let path = format!("tasks.{name}");
        let translator = Translator::new(self.names, Some(name));
        let mut with_items = translator.clone();
        with_items.items = task.items.iter().map(|(name, _)| name.as_str()).collect();
        let action = self.action(&path, task).map(|action| self.value(&path, &with_items, &json!(action)));
        let join = task.join.map(|join| match join {
            Join::All => json!("all"),
            Join::Count(count) => json!(count),
        });
        let fields = [
            ("action", action),
            ("input", self.input(&path, task, &with_items)),
            ("with", self.items(&path, task, &translator)),
            ("join", join),
            ("delay", task.policies.wait_before.as_ref().map(|delay| self.value(&path, &translator, delay))),
            ("retry", task.policies.retry.as_ref().map(|retry| self.retry(&path, retry, &translator))),
            (
                "next",
                Some(self.transitions(&path, name, &translator)).filter(|next| !next.is_empty()).map(Value::Array),
            ),
        ];
        self.check_policies(&path, task);
        fields.into_iter().filter_map(|(key, value)| Some((key, value?))).collect()
    }

    fn check_policies(&mut self, path: &str, task: &Task) {
        let policies = &task.policies;
        for (policy, value, text) in [
            ("timeout", &policies.timeout, "The timeout isn't converted: set one for the task or its action."),
            ("wait-after", &policies.wait_after, "Orquesta has no \"wait-after\": set a \"delay\" in the next tasks."),
            ("pause-before", &policies.pause_before, "Orquesta has no \"pause-before\": use an inquiry (core.ask)."),
            ("fail-on", &policies.fail_on, "Orquesta has no \"fail-on\": use a transition with the command \"fail\"."),
        ] {
            if value.is_some() {
                self.note(&format!("{path}.{policy}"), text);
            }
        }
    }

    /// Returns the action of a task, or `None` if it runs nothing.
    fn action(&mut self, path: &str, task: &'a Task) -> Option<&'a str> {
        let (name, text) = match &task.call {
            Call::Action(name) if name == "std.noop" => return None,
            Call::Action(name) if self.workbook.actions.contains_key(name) => {
                (name, "Orquesta has no ad-hoc actions: use the base action.".to_owned())
            }
            Call::Action(name) if name.starts_with("std.") => {
                (name, format!("Orquesta doesn't have the action \"{name}\"."))
            }
            Call::Action(name) if name == "st2.action" => {
                (name, "Orquesta names the action directly: use the value of \"ref\".".to_owned())
            }
            Call::Action(name) if is_expression(name) => {
                (name, "In Orquesta, the computed action must be one of a pack.".to_owned())
            }
            Call::Action(name) => return Some(name),
            Call::Workflow(name) => {
                let text =
                    "as an action of the pack, and use its reference. Its output is then in \"result().output\".";
                (name, format!("Register the workflow \"{name}\" {text}"))
            }
        };
        self.note(path, text);
        Some(name)
    }

    fn input(&mut self, path: &str, task: &Task, translator: &Translator<'a>) -> Option<Value> {
        let (input, findings) = self.translate(path, translator, |translator| match &task.input {
            Value::Object(parameters) => {
                let mut input = Object::new();
                for (name, value) in parameters {
                    translator.is_for_action = is_for_action(name, value, "") == Ok(true);
                    if let Value::Object(parameter) = translator.value(&json!({name: value})) {
                        input.extend(parameter);
                    }
                }
                (!input.is_empty()).then_some(Value::Object(input))
            }
            Value::Null => None,
            expression => Some(translator.value(expression)),
        });
        if findings.reads_own_result {
            self.note(path, "In Orquesta, the input of a task can't read the result of its previous attempt.");
        }
        input
    }

    fn items(&mut self, path: &str, task: &Task, translator: &Translator<'a>) -> Option<Value> {
        let path = &format!("{path}.with-items");
        let first = &task.items.first()?.1;
        let language = Code::from_value(first, Language::Yaql).map_or(Language::Yaql, |code| code.language);
        let mut lists = Vec::new();
        for (name, list) in &task.items {
            if !self.values_of(name).is_empty() {
                self.note(path, format!("In Mistral, the variable \"{name}\" hides the item of the same name."));
            }
            let (code, _) = self.translate(path, translator, |translator| translator.expression(list, language));
            lists.push(match code.filter(|code| code.language == language) {
                Some(code) if code.is_path() && !code.text.ends_with(')') || list.is_array() => code.text,
                // Mistral also accepts sets, and lists that are computed on demand.
                Some(code) if language == Language::Yaql => format!("{}.toList()", code.operand()),
                Some(code) => format!("{} | list", code.operand()),
                None => {
                    self.note(path, "Write each list as one expression, and all in the same language.");
                    "[]".to_owned()
                }
            });
        }
        let items = if let [list] = &lists[..] {
            // With a name, an item that is a list would be taken apart.
            delimited(language, list)
        } else {
            self.note(path, "If the lists differ in length, Mistral fails, and Orquesta fills them with null.");
            let names: Vec<&str> = task.items.iter().map(|(name, _)| name.as_str()).collect();
            format!("{} in {}", names.join(", "), delimited(language, &format!("zip({})", lists.join(", "))))
        };
        let mut with = json!({ "items": items });
        // In Mistral, 0 stands for no limit.
        if let Some(concurrency) = task.policies.concurrency.as_ref().filter(|concurrency| **concurrency != 0) {
            self.note(path, "If an item fails, Orquesta may skip the items that wait because of \"concurrency\".");
            with["concurrency"] = self.value(path, translator, concurrency);
        }
        Some(with)
    }

    fn retry(&mut self, path: &str, retry: &Retry, translator: &Translator<'a>) -> Value {
        let path = &format!("{path}.retry");
        self.note(path, "If the action times out, Orquesta doesn't retry it.");
        let (count, delay) = (self.value(path, translator, &retry.count), self.value(path, translator, &retry.delay));
        let mut converted = json!({"count": count, "delay": delay});
        let [stop, go_on] = [&retry.break_on, &retry.continue_on].map(|condition| {
            let condition = condition.as_ref()?;
            Some(self.translate(path, translator, |translator| translator.expression(condition, Language::Yaql)).0)
        });
        converted["when"] = match (stop, go_on) {
            (None, None) => return converted,
            (Some(Some(stop)), None) => delimited(stop.language, &format!("failed() and not ({})", stop.text)),
            (None, Some(Some(go_on))) => delimited(go_on.language, &go_on.text),
            (Some(Some(stop)), Some(Some(go_on))) if stop.language == go_on.language => {
                delimited(stop.language, &format!("({}) and not (failed() and ({}))", go_on.text, stop.text))
            }
            _ => {
                self.note(path, "Write the conditions of the retry as one expression: \"when\".");
                return converted;
            }
        }
        .into();
        converted
    }
}
