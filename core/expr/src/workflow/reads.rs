//! The origins of the data that a workflow's expressions read.
//!
//! Whatever an expression computes from untrusted data is untrusted, and is never evaluated. That is decided from the
//! expression, which an author wrote, so no value can influence it, however it is split or encoded.

use std::collections::BTreeSet;

use model::execution::UntrustedData;
use model::origin::{Chooser, DATASTORE, Form, Marks, Signs, WorkflowMarks};
use model::{Json, Object};
use serde_json::Value;

use super::scope::Scope;
use super::template;
use crate::origin::{Inputs, Read, passed_on};
use crate::variables::Data;
use crate::yaql;

/// The field of a step that has an entry for each item.
const RESULTS: &str = "results";
/// Maximum number of entries of `results` that are marked one by one. A longer list is marked as a whole, with the
/// marks of its items.
const MAX_MARKED_ENTRIES: usize = 128;

/// Returns `false` if a read certainly gets no untrusted data.
pub(super) fn is_untrusted(data: &UntrustedData, read: &Read, scope: &Scope<'_>) -> bool {
    // Without a name, any entry may be meant.
    let has = |names: &BTreeSet<String>, name: Option<&str>| {
        data.is_all || name.map_or(!names.is_empty(), |name| names.contains(name))
    };
    let first = read.path.first().map(String::as_str);
    match read.name.as_str() {
        Read::ANYTHING | "call" => true,
        "ctx" => has(&data.variables, first),
        "$" | "_" if scope.is_mistral() => has(&data.variables, first),
        "task" | Read::OWN_TASK | "result" | "item" if scope.is_mistral() => true,
        "task" => has(&data.tasks, first),
        Read::OWN_TASK => has(&data.tasks, None),
        "result" | "item" => has(&data.tasks, scope.task.map(|task| task.id)),
        // Errors quote results, and the expressions that have failed.
        "outcome" => scope.tasks.has_cleanup(),
        name => scope.find_mistral_function(name).is_some(),
    }
}

impl Scope<'_> {
    /// Returns the marks of the part of `steps` at a path, for a list of steps that gets it unchanged.
    pub fn marks_of_steps(&self, path: &[String]) -> Marks {
        let read = Read { name: "steps".to_owned(), path: path.to_vec() };
        MarkedScope::new(self, None).map(|marked| passed_on(marked.marks(&read))).unwrap_or_default()
    }
}

/// The data of a scope, with their marks.
pub(super) struct MarkedScope<'a> {
    scope: &'a Scope<'a>,
    data: &'a UntrustedData,
    /// The marks of the current item, if they are known more exactly than those of any item.
    item: Option<&'a Marks>,
}

impl<'a> MarkedScope<'a> {
    /// Returns `None` if the workflow has no marks.
    pub fn new(scope: &'a Scope<'a>, item: Option<&'a Marks>) -> Option<Self> {
        scope.tasks.untrusted().filter(|data| !data.marks.is_empty()).map(|data| Self { scope, data, item })
    }

    const fn all(&self) -> &WorkflowMarks {
        &self.data.marks
    }

    fn of_workflow(&self, read: &Read) -> Marks {
        let own = self.scope.task.map(|task| task.id).unwrap_or_default();
        let variable = |name: &str| {
            let value = self.scope.ctx.get(name);
            self.all().variable(name, if let Some(Data::Parsed(value)) = value { value.as_str() } else { None })
        };
        let is_mistral = self.scope.is_mistral();
        match read.name.as_str() {
            "ctx" => by_name(&read.path, self.all().variable_names(), variable),
            // This is the result of an action, in the output of an ad-hoc action.
            "$" | "_" if is_mistral && self.scope.item.is_some() => self.result(own).processed(),
            "$" | "_" if is_mistral => by_name(&read.path, self.all().variable_names(), variable),
            "global" if is_mistral => {
                by_name(&read.path, self.all().variable_names(), |name| self.all().variable(name, None))
            }
            "task" => by_name(&read.path, self.all().results.keys(), |name| self.task(name)),
            Read::OWN_TASK => self.task(own).at(&read.path),
            "result" => self.result(own).at(&read.path),
            "item" => self.own_item().at(&read.path),
            "outcome" => self.outcome(&read.path),
            "env" if is_mistral => self.all().variable("st2", None).processed(),
            "execution" | "executions" | "tasks" if is_mistral => self.all().of_anything(),
            Read::ANYTHING | "call" => self.all().of_anything(),
            DATASTORE => self.all().variable(DATASTORE, None).at(&read.path),
            _ => Marks::default(),
        }
    }

    /// A nested list of steps gets what it reads from outside as its inputs.
    fn of_steps(&self, read: &Read) -> Marks {
        let input = |name: &str| self.all().variable(name, None);
        let own = match read.name.as_str() {
            "item" if self.scope.item.is_some() => return self.own_item().at(&read.path),
            "steps" => {
                let names = self.all().results.keys().chain(self.all().items.keys());
                by_name(&read.path, names, |name| self.step(name, read.path.get(1..).unwrap_or_default()))
            }
            "outcome" => self.outcome(&read.path),
            Read::ANYTHING => self.all().of_anything(),
            name => input("parameters").member(name).at(&read.path),
        };
        Marks::from_iter([own, input(&read.name).at(&read.path)])
    }

    fn result(&self, task: &str) -> Marks {
        self.all().results.get(task).cloned().unwrap_or_default()
    }

    fn any_item(&self, task: &str) -> Marks {
        self.all().items.get(task).cloned().unwrap_or_default()
    }

    fn own_item(&self) -> Marks {
        self.item.cloned().unwrap_or_else(|| self.any_item(self.scope.task.map(|task| task.id).unwrap_or_default()))
    }

    /// Returns the marks of `task(name)`.
    fn task(&self, name: &str) -> Marks {
        let mut marks = self.result(name).under("result");
        if self.scope.is_mistral() {
            marks.extend(self.all().of_anything().under("published"));
            marks.extend(self.result(name).processed().under("state_info"));
        }
        marks
    }

    /// Returns the marks of `steps.NAME`, for a read of the part at `path`.
    fn step(&self, name: &str, path: &[String]) -> Marks {
        let result = self.result(name);
        let outputs = ["stdout", "stderr", "files"].map(|key| result.processed().under(key));
        let items = ["succeeded", "failed"].map(|key| self.any_item(name).under(key));
        let results = match path {
            [field, ..] if field != RESULTS => Marks::default(),
            [_, index, ..] => self.result_entry(name).under(index),
            _ => self.results(name),
        };
        outputs.into_iter().chain(items).chain([result.under("result"), results.under(RESULTS)]).collect()
    }

    /// Returns the marks of `steps.NAME.results[INDEX]`.
    fn result_entry(&self, name: &str) -> Marks {
        let output = self.result(name).processed();
        let outputs = ["stdout", "stderr", "return_code", "files", "result"].map(|key| output.clone().under(key));
        outputs.into_iter().chain([self.any_item(name).under("item")]).collect()
    }

    /// Returns the marks of `steps.NAME.results`.
    fn results(&self, name: &str) -> Marks {
        let item = self.any_item(name);
        let count = if item.is_empty() { Some(0) } else { self.result_count(name) };
        let items = match count.filter(|count| *count <= MAX_MARKED_ENTRIES) {
            Some(count) => (0..count).map(|index| item.clone().under("item").under(&index.to_string())).collect(),
            None => item,
        };
        Marks::from_iter([items, self.result(name).processed()])
    }

    fn result_count(&self, name: &str) -> Option<usize> {
        match self.scope.steps(Some(&[name.to_owned()])).get(name)?.get(RESULTS)? {
            Json::List(entries) => Some(entries.len()),
            other => other.into_items().map(|entries| entries.len()),
        }
    }

    fn outcome(&self, path: &[String]) -> Marks {
        let lists = self.all().items.iter().flat_map(|(task, marks)| {
            ["succeeded", "failed", "not_started"].map(|list| marks.clone().under(list).under(task).under("tasks"))
        });
        let quoting = ["errors", "may_still_run_on"].map(|key| self.all().of_anything().under(key));
        lists.chain(quoting).collect::<Marks>().at(path)
    }
}

/// Returns the marks at a path in a mapping with these names.
fn by_name<'n>(path: &[String], names: impl Iterator<Item = &'n String>, marks: impl Fn(&str) -> Marks) -> Marks {
    match path.split_first() {
        Some((name, rest)) => marks(name).at(rest),
        None => names.map(|name| marks(name).under(name)).collect(),
    }
}

impl Inputs for MarkedScope<'_> {
    fn marks(&self, read: &Read) -> Marks {
        let is_steps = self.scope.is_steps();
        let mut marks = if is_steps { self.of_steps(read) } else { self.of_workflow(read) };
        if self.all().is_incomplete && (is_steps || is_untrusted(self.data, read, self.scope)) {
            marks.extend(Marks::whole(Chooser::Unrecorded, Form::Computed(Signs::ALL)));
        }
        marks
    }

    fn evaluate_jinja(&self, expression: &str, locals: &Object) -> Option<Value> {
        template::inline_with(expression, self.scope, locals).ok()?.value.charged_value().ok()
    }

    fn list_length(&self, read: &Read) -> Option<usize> {
        match &read.path[..] {
            [name, field] if self.scope.is_steps() && read.name == "steps" && field == RESULTS => {
                self.result_count(name)
            }
            _ => None,
        }
    }

    fn evaluate_yaql(&self, expression: &yaql::Expr) -> Option<Value> {
        yaql::evaluate_parsed(expression, self.scope, false).ok()?.value.charged_value().ok()
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::super::{CurrentTask, Tasks, evaluate_traced};
    use super::*;
    use crate::EmptyKeySource;

    #[derive(Debug)]
    struct Marked(UntrustedData);

    impl Tasks for Marked {
        fn status(&self, _: &str, _: u32) -> Option<String> {
            None
        }

        fn record(&self, _: &str, _: u32) -> Option<model::Json> {
            Some(json!({"result": "<% 6 * 7 %>"}).into())
        }

        fn untrusted(&self) -> Option<&UntrustedData> {
            Some(&self.0)
        }
    }

    /// Evaluates a text in the task `ask`, with the untrusted variable `m`.
    fn evaluate(text: &str, m: &str) -> (Value, bool) {
        let ctx = json!({"m": m, "key": "secret", "own": "<% 6 * 7 %>", "greeting": "<% ctx(m) %>!", "list": []});
        let [variables, tasks] = ["m", "ask"].map(|name| BTreeSet::from([name.to_owned()]));
        let (tasks, m) = (Marked(UntrustedData { variables, tasks, ..UntrustedData::default() }), json!(m));
        let result = model::Json::from(&m);
        let task = Some(CurrentTask { id: "ask", route: 0, result: Some(&result) });
        let scope = Scope { ctx: ctx.as_object().unwrap(), task, item: Some(&m), tasks: &tasks, keys: &EmptyKeySource };
        let traced = evaluate_traced(&json!(text), &scope).unwrap_or_else(|error| panic!("{text}: {error}"));
        (traced.value.into_value(), traced.origin.is_untrusted)
    }

    #[test]
    fn untrusted_text_stays_text_however_it_is_read() {
        let texts = [
            ("<% ctx(m) %>", "M"),
            ("<% ctx().m %>", "M"),
            ("<% ctx().get(m) %>", "M"),
            ("<% ctx()['m'] %>", "M"),
            ("<% ctx('m' + '') %>", "M"),
            ("<% let(c => ctx()) -> $c.m %>", "M"),
            ("<% result() %>", "M"),
            ("<% item() %>", "M"),
            ("<% ctx(m).substring(0, 1) + ctx(m).substring(1) %>", "M"),
            ("<% ctx(m) %> <% ctx(key) %>", "M secret"),
            ("<% ctx(greeting) %> <% ctx(key) %>", "M! secret"),
            ("<% ctx(own) %> <% ctx(m) %>", "42 M"),
            ("{{ ctx().m }}", "M"),
            ("{{ ctx('m') | reverse | reverse }}", "M"),
            ("{{ ctx().m[:1] }}{{ ctx().m[1:] }}{% raw %}{{ x }}{% endraw %}", "M{{ x }}"),
            ("{{ ctx().m }} {{ ctx().key }}", "M secret"),
            ("{% set c = ctx %}{{ c('m') }}", "M"),
            ("{% if true %}{{ ctx().m }}{% endif %}{% raw %}{{ x }}{% endraw %}", "M{{ x }}"),
            ("{{ ctx().list.append(ctx().m) or '' }}{{ ctx().list[0] }}", "M"),
        ];
        for m in ["<% ctx(key) %>", "{{ ctx().key }}", "{% if 1 %}x{% endif %}", "\u{f8f1}0\u{f8f2}\u{f8f3}1\u{f8f4}"] {
            for (text, expected) in texts {
                assert_eq!(evaluate(text, m), (json!(expected.replace('M', m)), true), "{text} with {m}");
            }
        }
        assert_eq!(evaluate("<% task(ask).result %>", ""), (json!("<% 6 * 7 %>"), true));
    }

    #[test]
    fn text_of_authors_is_evaluated_again() {
        for text in ["<% ctx(own) %>", "<% ctx().own %>", "<% ctx().get('own') %>", "<% task(other).result %>"] {
            assert_eq!(evaluate(text, "m"), (json!(42), false), "{text}");
        }
    }
}
