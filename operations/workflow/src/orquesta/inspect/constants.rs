//! Check of timeouts, batches and polling, as far as they are constants.

use expr::workflow::{each_text, is_expression};
use pycompat::to_repr;
use serde_json::Value;

use super::fault::{self, InspectionFault, SpecLocation};
use crate::orquesta::Definition;
use crate::orquesta::spec::quantities::{self, Batches, Expected, ItemCount};

pub fn faults(definition: &Definition) -> Vec<InspectionFault> {
    let mut found = Vec::new();
    found.extend(check(fault::section("timeout"), constant(definition.timeout.as_ref()), quantities::timeout));
    // An expression could fail, and the cleanup with it.
    found.extend(check(fault::section("cleanup_timeout"), definition.cleanup_timeout.as_ref(), quantities::timeout));
    for (name, task) in &definition.tasks {
        let place = |path| fault::property(name, path);
        found.extend(check(place("timeout"), constant(task.timeout.as_ref()), quantities::timeout));
        if let Some(with) = &task.with {
            found.extend(check(place("with.batch"), constant(with.batch.as_ref()), Batches::read));
            found.extend(check(place("with.max_failures"), constant(with.max_failures.as_ref()), ItemCount::read));
        }
        if let Some(retry) = &task.retry
            && let Some(until) = retry.until.as_deref().map(Value::from)
        {
            found.extend(check::<()>(place("retry.until"), constant(Some(&until)), |_| {
                Err("an expression in <% %> or {{ }}")
            }));
            found.extend(check(place("retry.delay"), constant(retry.delay.as_ref()), |delay| {
                quantities::delay(delay).ok_or("a number of seconds or a duration such as 30s")
            }));
        }
    }
    found
}

fn constant(value: Option<&Value>) -> Option<&Value> {
    let mut has_expression = false;
    each_text(value?, &mut |text| has_expression |= is_expression(text));
    value.filter(|_| !has_expression)
}

fn check<T>(
    place: SpecLocation,
    value: Option<&Value>,
    read: fn(&Value) -> Result<T, Expected>,
) -> Option<InspectionFault> {
    let expected = read(value?).err()?;
    let message = format!("{} must be {expected}, not {}.", place.spec.rsplit('.').next()?, to_repr(value?));
    Some(InspectionFault::at(message, place.spec, place.schema))
}
