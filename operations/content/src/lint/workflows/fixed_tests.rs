//! Finds tests in the templates of steps that look for a text that the value never has. Such a test skips a step, or
//! runs it despite its `if`, and the workflow still succeeds.

use std::net::IpAddr;

use expr::workflow::steps::Type;
use model::host::is_name;
use workflow::steps::Steps;

use super::group_tests;
use super::host_items::HostItems;
use super::text_tests::{Relation, TextTest, Tokens};
use crate::lint::findings::{Findings, Place};
use crate::lint::report::{Code, Severity};

const STATUSES: [&str; 4] = ["succeeded", "failed", "skipped", "not_started"];

/// The facts that are known at the place of a template.
pub struct Known<'a> {
    pub steps: &'a Steps,
    pub items: Option<HostItems>,
    pub type_of: &'a dyn Fn(&str) -> Type,
}

pub fn check(template: &str, known: &Known<'_>, place: &Place, findings: &mut Findings) {
    let hosts = known.steps.host_parameters.iter().map(String::as_str).chain(known.items.map(|_| "item"));
    group_tests::check(template, &Vec::from_iter(hosts), place, findings);
    let tokens = Tokens::of(template);
    let tests = tokens.tests();
    for test in tests.iter().take_while(|_| budget::check_time().is_ok()) {
        let is_also_tested_for =
            |text: &str| tests.iter().any(|other| other.subject == test.subject && other.text == text);
        if test.text.is_empty() && known.may_be_unset_text(test) && !tokens.asks_for_value(test.subject) {
            let name = test.subject;
            let message = format!(
                "Without a value, the parameter \"{name}\" is none, which doesn't equal ''. Compare {name} | default('') \
                 instead."
            );
            findings.hint(Code::UnsetParameter, place.word(name), message);
        } else if let Some((severity, message)) =
            status(test, &is_also_tested_for).or_else(|| known.host(test, &is_also_tested_for))
        {
            findings.add(severity, Code::TypeMismatch, place.word(test.subject), message);
        }
    }
}

fn status(test: &TextTest<'_>, is_also_tested_for: &dyn Fn(&str) -> bool) -> Option<(Severity, String)> {
    let step = test.subject.strip_prefix("steps.")?.strip_suffix(".status")?;
    if step.contains('.') || test.relation != Relation::Equals || STATUSES.contains(&test.text) {
        return None;
    }
    // If the test also names a real status, as in `in ['failed', 'timeout']`, the unknown one is merely redundant.
    let severity = if STATUSES.into_iter().any(is_also_tested_for) { Severity::Hint } else { Severity::Warning };
    let message = format!(
        "The status of a step is never '{}'. Write 'succeeded', 'failed', 'skipped' or 'not_started'.",
        test.text
    );
    Some((severity, message))
}

impl Known<'_> {
    fn may_be_unset_text(&self, test: &TextTest<'_>) -> bool {
        let found = (self.type_of)(test.subject);
        test.relation == Relation::Equals
            && matches!(found, Type::Optional(_))
            && matches!(found.when_set(), Type::Text | Type::Unknown)
    }

    fn host(&self, test: &TextTest<'_>, is_also_tested_for: &dyn Fn(&str) -> bool) -> Option<(Severity, String)> {
        let TextTest { subject, relation, text } = *test;
        let is_among = |names: &[String]| names.iter().any(|name| name == subject);
        let is_text = is_among(&self.steps.host_lists);
        let hosts = match relation {
            Relation::Equals if subject == "item" => self.items?,
            Relation::Equals if is_text => HostItems::Chosen,
            Relation::Contains if is_among(&self.steps.host_parameters) => HostItems::Chosen,
            _ => return None,
        };
        if hosts == HostItems::Mixed || is_also_tested_for(&format!("host:{text}")) {
            return None;
        }
        if !is_name(text) || hosts == HostItems::Chosen && text.parse::<IpAddr>().is_ok() {
            return None;
        }
        let right = match relation {
            Relation::Equals => format!("{subject} == 'host:{text}'"),
            Relation::Contains if is_text => format!("'host:{text}' in {subject} | list"),
            Relation::Contains => format!("'host:{text}' in {subject}"),
        };
        Some(if hosts == HostItems::Registered {
            let message =
                format!("The items of this loop have the form host:NAME, so none is '{text}'. Write {right}.");
            (Severity::Warning, message)
        } else if is_text && relation == Relation::Contains {
            let message = format!(
                "This searches the text of \"{subject}\", so it also finds '{text}' in a longer name. For a registered \
                 host, write {right}."
            );
            (Severity::Hint, message)
        } else {
            (Severity::Hint, format!("'{text}' matches only a plain address. For a registered host, write {right}."))
        })
    }
}
