//! Locates marked data in the result of a template.
//!
//! The parts of the template are evaluated again, one by one. Their marks count only if the parts make up the actual
//! result. Wherever that fails, the whole value is marked as computed from everything that its terms read.

use budget::Budget;
use model::Object;
use model::origin::{Composition, Form, Marks};
use serde_json::Value;

use super::assembly::{self, Operand};
use super::statements::Locals;
use super::term::{Code, Kind, Read, Statement, Template, Term};
use crate::yaql;

/// The data with which a template was rendered.
pub(crate) trait Inputs {
    fn marks(&self, read: &Read) -> Marks;

    /// Evaluates an expression, in which `locals` hide other variables.
    fn evaluate_jinja(&self, expression: &str, locals: &Object) -> Option<Value>;

    fn evaluate_yaql(&self, _expression: &yaql::Expr) -> Option<Value> {
        None
    }

    /// Returns the length of a list whose items have marks under their indexes, if that is known without evaluating it.
    fn list_length(&self, _read: &Read) -> Option<usize> {
        None
    }
}

/// Returns the marks that a value has once a template has passed it on.
pub(crate) fn passed_on(marks: Marks) -> Marks {
    marks.with_forms(|form| if form == Form::Set { Form::Passed } else { form })
}

impl Template {
    /// Returns the marks of a result. `result` is `None` if the value is too large to examine.
    pub(crate) fn trace(&self, result: Option<&Value>, inputs: &dyn Inputs) -> Marks {
        if self.reads().all(|read| inputs.marks(read).is_empty()) {
            return Marks::default();
        }
        Budget::transient(|| {
            let mut tracer = Tracer::new(self, inputs);
            let located = match (self.statements.as_slice(), result) {
                _ if self.changes => None,
                ([Statement::Print { term, .. }], None) => term.as_read().map(|read| tracer.marks_of(read)),
                (_, Some(Value::String(text))) => {
                    let mut output = Composition::default();
                    tracer.run(&self.statements, &mut output).and_then(|()| output.into_marks(text))
                }
                ([Statement::Print { term, .. }], Some(value)) => Some(tracer.explain(term, value)),
                _ => None,
            };
            located.unwrap_or_else(|| self.bound(inputs)).bounded(result)
        })
    }

    /// Returns marks that cover any result.
    pub(crate) fn bound(&self, inputs: &dyn Inputs) -> Marks {
        let tracer = Tracer::new(self, inputs);
        self.terms(self.changes).into_iter().map(|term| tracer.bound(term)).collect()
    }
}

pub(super) struct Tracer<'a> {
    template: &'a Template,
    inputs: &'a dyn Inputs,
    pub locals: Locals<'a>,
}

impl<'a> Tracer<'a> {
    fn new(template: &'a Template, inputs: &'a dyn Inputs) -> Self {
        Self { template, inputs, locals: Locals::default() }
    }

    pub fn evaluate(&self, term: &Term) -> Option<Value> {
        match &term.code {
            Code::Value(value) => Some(value.clone()),
            Code::Jinja(range) => {
                self.inputs.evaluate_jinja(self.template.code.get(range.clone())?, &self.locals.values)
            }
            Code::Yaql(expression) => self.inputs.evaluate_yaql(expression),
            Code::None => None,
        }
    }

    /// Returns the option that a choice takes, or else the term itself. A choice without `else` has no value by itself.
    pub fn chosen<'t>(&self, term: &'t Term) -> &'t Term {
        let Kind::Choice(options) = &term.kind else { return term };
        for (condition, option) in options {
            match self.evaluate(condition) {
                Some(value) if pycompat::is_truthy(&value) => return self.chosen(option),
                Some(_) => {}
                None => break,
            }
        }
        term
    }

    pub fn operand<'t>(&self, term: &'t Term) -> Option<Operand<'t>> {
        let value = self.evaluate(term)?;
        Some(Operand { marks: self.explain(term, &value), value, label: term.label.as_deref() })
    }

    fn marks_of(&self, read: &Read) -> Marks {
        passed_on(match self.locals.marks.get(&read.name) {
            Some(local) => local.clone().at(&read.path),
            None => self.inputs.marks(read),
        })
    }

    /// Returns the marks of a term that has this value.
    fn explain(&self, term: &Term, value: &Value) -> Marks {
        let mut reads = term.descendants(false).filter_map(Term::as_read);
        if reads.all(|read| self.marks_of(read).is_empty()) {
            return Marks::default();
        }
        self.locate(term, value).unwrap_or_else(|| self.bound(term)).permitted(&Value::Null, value)
    }

    fn locate(&self, term: &Term, value: &Value) -> Option<Marks> {
        budget::check_time().ok()?;
        match &term.kind {
            Kind::Constant => Some(Marks::default()),
            Kind::Read(read) => Some(self.marks_of(read)),
            Kind::Member { of, key } => self.locate_member(of, &self.evaluate(key)?),
            Kind::List(items) => {
                let values = value.as_array().filter(|values| values.len() == items.len())?;
                let of_item = |(at, (item, value)): (usize, _)| self.explain(item, value).under(&at.to_string());
                Some(items.iter().zip(values).enumerate().map(of_item).collect())
            }
            Kind::Map(entries) => {
                let of_entry = |(key, member): &(Term, Term)| {
                    let key = self.operand(key)?;
                    let name = key.value.as_str()?;
                    Some(Marks::from_iter([key.marks.as_key(name), self.explain(member, value.get(name)?).under(name)]))
                };
                entries.iter().map(of_entry).collect()
            }
            Kind::Choice(_) => {
                let option = Some(self.chosen(term)).filter(|option| !std::ptr::eq(*option, term))?;
                Some(self.explain(option, value))
            }
            Kind::Function { name, operands, .. } if matches!(name.as_str(), "map" | "select") => {
                self.locate_items(operands, value.as_array()?)
            }
            Kind::Function { name, operands, .. } => {
                let mut known = Vec::new();
                for operand in operands.iter().filter_map(|operand| self.operand(operand)) {
                    // A function such as `default` or `or` returns one of its operands.
                    if operand.value == *value {
                        return Some(operand.marks);
                    }
                    known.push(operand);
                }
                (known.len() == operands.len()).then(|| assembly::marks(name, known, value))
            }
        }
    }

    /// Returns the marks of a list that has a result for each item of the first operand.
    fn locate_items(&self, operands: &[Term], results: &[Value]) -> Option<Marks> {
        let (list, others) = operands.split_first()?;
        let list = self.operand(list)?;
        let added = match others {
            [Term { kind: Kind::Map(entries), label: None, .. }] => {
                entries.iter().map(|(key, member)| Some(self.bound(member).under(key.as_text()?))).collect()
            }
            _ => Some(others.iter().map(|other| self.bound(other)).collect::<Marks>()),
        }?;
        let items = list.value.as_array().filter(|items| items.len() == results.len())?;
        // `map(attribute='name')` has no text of the other members.
        let attribute = match others {
            [only] if only.label.as_deref() == Some("attribute") => only.as_text(),
            _ => None,
        };
        let of_item = |(at, item): (usize, &Value)| {
            let own = list.marks.member(&at.to_string());
            let own = match attribute.filter(|name| !name.contains('.')).and_then(|name| Some((name, item.get(name)?)))
            {
                Some((name, member)) => own.member(name).computed(Some(member)),
                None => own.computed(Some(item)),
            };
            Marks::from_iter([own, added.clone()]).under(&at.to_string())
        };
        Some(items.iter().enumerate().map(of_item).collect::<Marks>().bounded(None))
    }

    fn locate_member(&self, of: &Term, key: &Value) -> Option<Marks> {
        if let (Some(read), Some(name)) = (of.as_read(), key.as_str().filter(|name| !name.is_empty())) {
            return Some(self.marks_of(read).member(name));
        }
        let position = |length: usize| {
            let index = key.as_i64()?;
            Some(if index < 0 { index + i64::try_from(length).ok()? } else { index }.to_string())
        };
        if let Some(read) = of.as_read().filter(|read| !self.locals.marks.contains_key(&read.name))
            && let Some(index) = self.inputs.list_length(read).and_then(position)
        {
            return Some(self.marks_of(&Read { name: read.name.clone(), path: [&read.path[..], &[index]].concat() }));
        }
        let of = self.operand(of)?;
        match (&of.value, key) {
            (Value::Array(items), Value::Number(_)) => Some(of.marks.member(&position(items.len())?)),
            (Value::Array(_) | Value::Object(_), Value::String(name)) => Some(of.marks.member(name)),
            _ => None,
        }
    }

    /// Returns marks that cover any value of a term.
    fn bound(&self, term: &Term) -> Marks {
        let of_read = |term: &Term| {
            let marks = self.marks_of(term.as_read()?);
            let needs_value = marks.choosers().any(|(_, form)| form == Form::Passed);
            Some(marks.computed(needs_value.then(|| self.evaluate(term)).flatten().as_ref()))
        };
        term.descendants(self.template.changes).filter_map(of_read).collect::<Marks>().computed(None)
    }
}
