//! Validation of the flow control and the expectation in a rule's definition.

use expr::criteria::Selector;
use model::rule::flow_control::check_window;
use model::rule::schedule::Expectation;
use model::trigger::timer;
use model::{FlowControl, Object};
use serde::de::DeserializeOwned;
use serde_json::Value;

use crate::{DomainError, Result};

/// Returns the flow control of a rule as a file or a request defines it. Errors name the field.
pub fn parse(rule: &Object) -> Result<FlowControl> {
    let flow = FlowControl {
        for_each: field(rule, "for_each")?,
        key: field(rule, "key")?,
        while_running: field(rule, "while_running")?,
        cancel_when: field(rule, "cancel_when")?,
        throttle: field(rule, "throttle")?,
        max_rate: field(rule, "max_rate")?,
    };
    if let Some(rate) = flow.max_rate {
        check_window(rate.within).map_err(|error| invalid("max_rate", &error.to_string()))?;
        if rate.executions == 0 {
            return Err(invalid("max_rate", "executions must be at least 1"));
        }
    }
    if !flow.is_empty() {
        let criteria = field(rule, "criteria")?.unwrap_or_default();
        Selector::check(&flow, &criteria).map_err(|error| invalid(error.field(), &error.to_string()))?;
    }
    check_expectation(rule)?;
    Ok(flow)
}

fn check_expectation(rule: &Object) -> Result<()> {
    let Some(expect) = field::<Expectation>(rule, "expect")? else { return Ok(()) };
    let trigger = rule.get("trigger").and_then(|trigger| trigger["type"].as_str());
    if trigger.is_some_and(|trigger| !timer::TYPES.contains(&trigger)) {
        let text = "it needs a timer as the trigger. To notice that other events stop, use throttle.missing_for";
        return Err(invalid("expect", text));
    }
    check_window(expect.success_within).map_err(|error| invalid("expect", &error.to_string()))
}

fn field<T: DeserializeOwned>(rule: &Object, name: &str) -> Result<Option<T>> {
    model::input::read(rule.get(name).unwrap_or(&Value::Null)).map_err(|error| invalid(name, &error.to_string()))
}

fn invalid(field: &str, text: &str) -> DomainError {
    DomainError::InvalidField { field: field.to_owned(), text: format!("Invalid {field}: {text}") }
}
