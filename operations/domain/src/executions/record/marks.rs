//! The marks that an execution has stored, and those of its result.
//!
//! Release 0.5.0 stores none, and drops those of the executions that it changes. [`FormerCallers`] makes up for that from
//! the record that it keeps instead.

use std::borrow::Cow;
use std::collections::BTreeSet;

use model::origin::{Chooser, Composition, ExecutionMarks, Form, Marks, Signs};
use model::runner::{Control, declared_control};
use model::{Execution, OwnedPrincipal, has_text};
use serde_json::Value;

use super::{large, secrets};
use crate::{Result, Services};

pub async fn of_execution<'a>(services: &Services, execution: &'a Execution) -> Result<Cow<'a, ExecutionMarks>> {
    if let Some(marks) = &execution.marks {
        return Ok(Cow::Borrowed(marks));
    }
    let mut marks = ExecutionMarks::default();
    if has_former_record(execution) {
        let former = Box::pin(FormerCallers::of(services, execution)).await?;
        let input = execution.restricted.as_deref().cloned().unwrap_or_default();
        for name in &input.affected {
            let form = match declared_control(&execution.action, &execution.runner_type, name) {
                _ if input.given.contains(name) => Form::Set,
                None | Some(Control::Value) => Form::Computed(former.signs),
                // Release 0.5.0 has checked this parameter, with more information than its record has.
                Some(_) => Form::Permitted(Signs::default()),
            };
            let callers = former.callers.iter().map(|caller| Marks::whole(Chooser::Restricted(caller.clone()), form));
            callers.collect::<Marks>().add_to(&mut marks.parameters, name);
        }
        for name in &execution.untrusted.parameters {
            let suppliers = former.suppliers.iter().map(|user| Marks::whole(Chooser::Limited(user.clone()), Form::Set));
            suppliers.collect::<Marks>().add_to(&mut marks.parameters, name);
        }
    }
    Ok(Cow::Owned(marks))
}

/// Returns the marks of a completed execution's result. Workflows and inquiries record theirs. Any other action may return
/// whatever it makes of its parameters.
pub fn of_result(execution: &Execution) -> Marks {
    let Some(marks) = &execution.marks else { return Marks::default() };
    match &marks.result {
        Some(recorded) => recorded.clone(),
        None if execution.action_is_workflow && execution.status == model::Status::Succeeded => Marks::default(),
        None => marks.parameters.values().map(Marks::processed).collect(),
    }
}

fn has_former_record(execution: &Execution) -> bool {
    execution.restricted.is_some()
        || execution.selection.as_ref().is_some_and(|selection| !selection.suppliers.is_empty())
}

/// Returns `false` for names, numbers and plain sentences, which release 0.5.0 doesn't follow.
pub(crate) fn has_syntax(text: &str) -> bool {
    !text.chars().all(|sign| sign.is_alphanumeric() || " _.,:=+-".contains(sign))
        || starts_word_with_dash(text)
        || text.contains("..")
        || text.contains("ansible_")
}

fn starts_word_with_dash(text: &str) -> bool {
    text.match_indices('-').any(|(at, _)| !text[..at].ends_with(char::is_alphanumeric))
}

/// The users whose input an execution has, according to the record of release 0.5.0.
#[derive(Default)]
pub(crate) struct FormerCallers {
    callers: BTreeSet<OwnedPrincipal>,
    suppliers: BTreeSet<OwnedPrincipal>,
    /// The values with syntax that the callers have given.
    values: Vec<Value>,
    /// The signs in these values that can make code or an option.
    signs: Signs,
}

impl FormerCallers {
    pub async fn of(services: &Services, execution: &Execution) -> Result<Self> {
        let mut former = Self::default();
        former.suppliers.extend(execution.selection.iter().flat_map(|selection| &selection.suppliers).cloned());
        let Some(input) = &execution.restricted else { return Ok(former) };
        former.callers.clone_from(&input.callers);
        for &id in &input.sources {
            if id == execution.id {
                former.add_given(services, execution)?;
            } else if let Some(workflow) = large::read(services, id).await? {
                former.add_given(services, &workflow)?;
            }
        }
        Ok(former)
    }

    fn add_given(&mut self, services: &Services, execution: &Execution) -> Result<()> {
        let values = secrets::parameters(services, execution)?;
        let given = execution.restricted.iter().flat_map(|input| &input.given).filter_map(|name| values.get(name));
        for value in given.filter(|value| has_text(value, &has_syntax)) {
            let signs = Signs::of_value(value).without(' ');
            self.signs = self.signs | if has_text(value, &starts_word_with_dash) { signs } else { signs.without('-') };
            self.values.push(value.clone());
        }
        Ok(())
    }

    /// Attributes the unrecorded parts of a task's parameter to these users.
    pub fn attribute(&self, marks: Marks, value: &Value) -> Marks {
        let (found, signs) = match value.as_str() {
            Some(text) if marks.choosers().any(|(by, _)| *by == Chooser::Unrecorded) => self.find_in(text),
            _ => (Marks::default(), self.signs),
        };
        let form = if self.values.contains(value) { Form::Passed } else { Form::Computed(signs) };
        Marks::from_iter([self.replace_unrecorded(marks, form), self.replace_unrecorded(found, Form::Passed)])
    }

    /// Returns marks for the places at which a text has a caller's value in quotes. Also returns the signs that may be
    /// a caller's elsewhere in the text. Those count only if a caller's value has left a trace, because an author's
    /// command that release 0.5.0 accepts may have the same signs.
    fn find_in(&self, text: &str) -> (Marks, Signs) {
        let mut marks = Marks::default();
        let mut rest = text.to_owned();
        for given in self.values.iter().filter_map(Value::as_str) {
            let quoted = format!("'{}'", given.replace('\'', r#"'"'"'"#));
            let parts = Vec::from_iter(text.split(&quoted).map(Value::from));
            let own = Marks::whole(Chooser::Unrecorded, Form::Passed);
            marks.extend(Composition::joined(&parts, &Marks::default(), &quoted, &own).into_marks(text).unwrap_or(own));
            rest = rest.replace(&quoted, "\0");
        }
        let rest = squeezed(&rest);
        let has_trace = self.values.iter().any(|value| has_text(value, &|given| leaves_trace(given, &rest)));
        (marks, if has_trace { self.signs } else { Signs::default() })
    }

    fn replace_unrecorded(&self, marks: Marks, form: Form) -> Marks {
        marks.replace_choosers(|by, known| match by {
            Chooser::Unrecorded => {
                let callers = self.callers.iter().cloned().map(Chooser::Restricted);
                callers.chain(self.suppliers.iter().cloned().map(Chooser::Limited)).map(|by| (by, form)).collect()
            }
            other => vec![(other.clone(), known)],
        })
    }
}

/// Returns the characters of a text in lowercase, without its spaces.
fn squeezed(text: &str) -> Vec<char> {
    text.chars().filter(|sign| *sign != ' ').flat_map(char::to_lowercase).collect()
}

/// Returns `true` if a [squeezed] text has a sign of the caller's value beside a character that adjoins it in that
/// value.
fn leaves_trace(given: &str, text: &[char]) -> bool {
    let given = squeezed(given);
    let pairs = BTreeSet::from_iter(given.windows(2).filter(|pair| !pair.iter().all(|sign| sign.is_alphanumeric())));
    given.len() == 1 || text.windows(2).any(|pair| pairs.contains(pair))
}

#[cfg(test)]
mod tests {
    use model::runner::Shell;

    use super::*;
    use crate::access::caller_values::{Misuse, misuse};

    #[test]
    fn former_callers_signs_count_only_where_their_value_has_left_a_trace() {
        let given = "It's A | Ok; $HOME";
        let callers = [OwnedPrincipal::parse("ana")].into();
        let former = FormerCallers {
            callers,
            values: vec![given.into()],
            signs: Signs::of_text(given),
            ..FormerCallers::default()
        };
        for (command, expected) in [
            ("echo a1 | cat", None),
            (r#"echo 'It'"'"'s A | Ok; $HOME' | cat"#, None),
            (r#"echo "'It'"'"'s A | Ok; $HOME'" | cat"#, Some(Misuse::Code)),
            ("echo its a | ok; $home", Some(Misuse::Code)),
            ("echo ItsA|Ok", Some(Misuse::Code)),
        ] {
            let marks =
                former.attribute(Marks::whole(Chooser::Unrecorded, Form::Computed(Signs::ALL)), &command.into());
            assert_eq!(misuse(Control::Command(Shell::Posix), &command.into(), &marks), expected, "{command}");
        }
    }
}
