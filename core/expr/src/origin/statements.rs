//! Runs the statements of a template again, to find the places at which their output has marked data.

use std::collections::BTreeMap;

use model::Object;
use model::origin::{Composition, Marks};
use serde_json::{Value, json};

use super::assembly::Operand;
use super::term::{Kind, Macro, Statement, Term};
use super::trace::Tracer;

/// Maximum nesting of macro calls.
const MAX_CALLS: usize = 10;

/// The names that a template has bound.
#[derive(Clone, Default)]
pub(super) struct Locals<'a> {
    pub values: Object,
    pub marks: BTreeMap<String, Marks>,
    macros: BTreeMap<&'a str, &'a Macro>,
    /// Number of macros that are running.
    calls: usize,
}

impl Locals<'_> {
    fn bind(&mut self, name: &str, value: Value, marks: Marks) {
        self.values.insert(name.to_owned(), value);
        self.marks.insert(name.to_owned(), marks);
    }
}

impl<'a> Tracer<'a> {
    /// Returns `None` if the output can't be located.
    pub fn run(&mut self, statements: &'a [Statement], output: &mut Composition) -> Option<()> {
        for statement in statements {
            budget::check_time().ok()?;
            match statement {
                Statement::Text(text) => output.push_text(text, &Marks::default()),
                Statement::Print { term, .. } => {
                    let printed = self.value_of(term)?;
                    output.push(&printed.value, &printed.marks);
                }
                Statement::If { condition, then, otherwise } => {
                    let holds = pycompat::is_truthy(&self.evaluate(condition)?);
                    self.run(if holds { then } else { otherwise }, output)?;
                }
                Statement::For { names, items, body } => self.run_loop(names, items, body, output)?,
                Statement::Set { name, value } => {
                    let Operand { value, marks, .. } = self.value_of(value)?;
                    self.locals.bind(name, value, marks);
                }
                Statement::Capture { name, body } => {
                    let Operand { value, marks, .. } = self.capture(self.locals.clone(), body)?;
                    self.locals.bind(name, value, marks);
                }
                Statement::Scope(body) => self.run_with(self.locals.clone(), body, output)?,
                Statement::Macro(declared) => _ = self.locals.macros.insert(&declared.name, declared),
                Statement::Other { .. } => return None,
            }
        }
        Some(())
    }

    /// Runs statements with their own variables.
    fn run_with(&mut self, locals: Locals<'a>, body: &'a [Statement], output: &mut Composition) -> Option<()> {
        let outer = std::mem::replace(&mut self.locals, locals);
        let ended = self.run(body, output);
        self.locals = outer;
        ended
    }

    fn capture(&mut self, locals: Locals<'a>, body: &'a [Statement]) -> Option<Operand<'a>> {
        let mut output = Composition::default();
        self.run_with(locals, body, &mut output)?;
        let text = output.text().to_owned();
        Some(Operand { marks: output.into_marks(&text)?, value: text.into(), label: None })
    }

    /// Returns the value of a term, which may be the call of a macro.
    fn value_of(&mut self, term: &'a Term) -> Option<Operand<'a>> {
        let term = self.chosen(term);
        let Kind::Function { name, operands, .. } = &term.kind else { return self.operand(term) };
        let Some(called) = self.locals.macros.get(name.as_str()).copied() else { return self.operand(term) };
        let mut locals = Some(self.locals.clone()).filter(|locals| locals.calls < MAX_CALLS)?;
        locals.calls += 1;
        for (at, parameter) in called.parameters.iter().enumerate() {
            let positional = operands.get(at).filter(|operand| operand.label.is_none());
            let named = || operands.iter().find(|operand| operand.label.as_ref() == Some(parameter));
            let default = || called.defaults.get((at + called.defaults.len()).checked_sub(called.parameters.len())?);
            let Operand { value, marks, .. } = self.value_of(positional.or_else(named).or_else(default)?)?;
            locals.bind(parameter, value, marks);
        }
        self.capture(locals, &called.body)
    }

    fn run_loop(
        &mut self,
        names: &[String],
        list: &Term,
        body: &'a [Statement],
        output: &mut Composition,
    ) -> Option<()> {
        let Operand { value, mut marks, .. } = self.operand(list)?;
        let items = match value {
            Value::Array(items) => items,
            Value::Object(ref fields) => {
                marks = marks.computed(Some(&value));
                fields.keys().map(|key| key.as_str().into()).collect()
            }
            _ => return None,
        };
        let length = items.len();
        for (index, item) in items.into_iter().enumerate() {
            let mut locals = self.locals.clone();
            let marks = marks.member(&index.to_string());
            if let [name] = names {
                locals.bind(name, item, marks);
            } else {
                for (at, name) in names.iter().enumerate() {
                    locals.bind(name, item.get(at)?.clone(), marks.member(&at.to_string()));
                }
            }
            let is_last = index + 1 == length;
            let state =
                json!({"index": index + 1, "index0": index, "first": index == 0, "last": is_last, "length": length});
            locals.bind("loop", state, Marks::default());
            self.run_with(locals, body, output)?;
        }
        Some(())
    }
}
