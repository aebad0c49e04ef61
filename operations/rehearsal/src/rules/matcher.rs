//! A rule from a pack's file, and the parts of an event that concern it.

use content::{builtin, checks};
use domain::rules::{RuleInput, check_criteria};
use domain::triggers::check_parameter_values;
use expr::criteria::{CompiledCriteria, Element, MatchInput, Selection, Selector};
use model::{Json, Object, Rule, Timestamp, Trigger};

use crate::{Result, TestedPack};

#[derive(Debug)]
pub(super) struct Matcher {
    pub rule: Rule,
    pub selector: Selector,
    criteria: CompiledCriteria,
    /// Type and parameters.
    trigger: (String, Object),
    /// For a backstop rule, the pack's standard rules with the same trigger.
    standard_rules: Vec<Self>,
}

impl Matcher {
    pub fn read(pack: &TestedPack, file: &str) -> Result<Self> {
        let mut matcher = Self::read_alone(pack, file)?;
        if matcher.is_backstop() {
            for path in pack.dir.metadata_files("rules") {
                let other = Self::read_alone(pack, &pack.dir.relative(&path))?;
                if other.rule.enabled && !other.is_backstop() && other.trigger == matcher.trigger {
                    matcher.standard_rules.push(other);
                }
            }
        }
        Ok(matcher)
    }

    fn read_alone(pack: &TestedPack, file: &str) -> Result<Self> {
        let checked = checks::rule(&pack.read_object(file)?, pack.name());
        let checked = checked.and_then(|input| check_criteria(&input.rule).map(|()| input));
        let RuleInput { rule, trigger_type, trigger_parameters } =
            checked.map_err(|error| format!("{file}: {error}"))?;
        let built_in = builtin::trigger_types(Timestamp::default());
        if let Some(known) =
            built_in.iter().find(|known| known.reference == trigger_type && !trigger_parameters.is_empty())
        {
            check_parameter_values(known, &trigger_parameters).map_err(|error| format!("{file}: {error}"))?;
        }
        let (selector, criteria) = (Selector::new(&rule.flow), CompiledCriteria::from_stored(&rule.criteria));
        Ok(Self { rule, selector, criteria, trigger: (trigger_type, trigger_parameters), standard_rules: Vec::new() })
    }

    fn is_backstop(&self) -> bool {
        self.rule.rule_type.reference == "backstop"
    }

    pub fn is_webhook(&self) -> bool {
        self.trigger.0 == Trigger::WEBHOOK_TYPE
    }

    /// Returns the elements that match, or that can't be matched.
    pub fn select(&self, input: &MatchInput<'_>) -> Vec<Element> {
        if self.preferred_rule(input).is_some() {
            return Vec::new();
        }
        if !self.rule.flow.is_empty() {
            return self.selector.select(&self.rule.reference, &self.criteria, input);
        }
        let selections = match self.criteria.matches(input) {
            Ok(outcome) if outcome.matched => vec![Ok(Selection::default())],
            Ok(outcome) => outcome.failures.iter().map(|failure| Err(failure.text(&self.rule.reference))).collect(),
            Err(error) => vec![Err(error.to_string())],
        };
        selections.into_iter().map(|selection| Element { item: None, selection }).collect()
    }

    fn preferred_rule(&self, input: &MatchInput<'_>) -> Option<&Self> {
        self.standard_rules.iter().find(|other| other.select(input).iter().any(|element| element.selection.is_ok()))
    }

    /// Returns the reason why nothing was selected. Of a list, the first element is explained.
    pub fn explain(&self, input: &MatchInput<'_>, payload: &Json) -> String {
        if let Some(other) = self.preferred_rule(input) {
            return format!("yields to the standard rule {}", other.rule.reference);
        }
        let verdicts = match self.selector.item(payload, 0) {
            Some(item) => self.criteria.explain(&input.with_item(item), &payload.value()),
            None => self.criteria.explain(input, &payload.value()),
        };
        let unmet = verdicts.unwrap_or_default().into_iter().find(|verdict| !verdict.matched);
        let reason = unmet.map(|verdict| format!(": {} is {}", verdict.key, verdict.value)).unwrap_or_default();
        format!("doesn't match{reason}")
    }
}
