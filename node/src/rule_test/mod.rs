//! `squall rule test`: tells whether a rule would fire for a trigger instance, like StackStorm's `st2-rule-tester`.
//!
//! Rule and trigger instance come from files or from an API. Nothing is run, stored or changed.

mod replay;

use std::io::Write;
use std::path::Path;

use anyhow::{Context, Result, anyhow, bail};
use api::keys::GetKey;
use api::rules::GetRule;
use api::trigger_instances::GetTriggerInstance;
use api::triggers::GetTrigger;
use expr::criteria::{CompiledCriteria, CriterionVerdict, Effect, MatchError, MatchInput, Selection, Selector};
use expr::{FetchedKeys, KeyLookup};
use model::{Clock, FlowControl, Scope, SystemClock, Timestamp};
use serde_json::Value;

use crate::api_client::ApiClient;
use crate::args::RuleTestArguments;
use crate::command::{ExitError, print};

/// Maximum number of times that the criteria may request further datastore keys.
const ROUNDS: usize = 10;

/// Maximum number of characters of a payload's value that are printed.
const MAX_VALUE_CHARS: usize = 200;

/// Prints which criteria match. The exit code is 1 if the rule doesn't match, and 2 if that can't be told.
pub async fn run(test: &RuleTestArguments) -> Result<()> {
    let code = match decide(test).await {
        Ok((text, matched)) => {
            print(&text)?;
            u8::from(!matched)
        }
        Err(error) => {
            writeln!(std::io::stderr(), "squall: {error:#}")?;
            2
        }
    };
    if code == 0 { Ok(()) } else { Err(ExitError(code).into()) }
}

async fn decide(test: &RuleTestArguments) -> Result<(String, bool)> {
    let api = || ApiClient::new(test.url.as_deref().context("specify the API URL with --url")?, test.token.clone());
    let rule = match (&test.rule, &test.rule_ref) {
        (Some(file), _) => read(file)?,
        (None, Some(reference)) => api()?.send(GetRule { reference: reference.clone() }).await?.document(),
        (None, None) => bail!("specify a rule with --rule or --rule-ref"),
    };
    let definition = rule.as_object().context("the rule is not an object")?;
    let flow = domain::rules::flow_control::settings::parse(definition)?;
    let instance = match (&test.trigger_instance, &test.trigger_instance_id) {
        (Some(file), _) => read(file)?,
        (None, Some(id)) if flow.is_empty() => api()?.send(GetTriggerInstance { id: id.clone() }).await?.document(),
        (None, _) => return replay::run(&api()?, test, definition).await,
    };
    let trigger = instance["trigger"].as_str().context("the trigger instance names no trigger")?;
    if !names(&rule["trigger"], trigger) {
        // A trigger with parameters has a name of its own, but the rule's file names its type.
        let found = async { api()?.call(GetTrigger { id: trigger.to_owned() }).await };
        let is_meant = found.await.is_ok_and(|found| names(&rule["trigger"], &found.type_ref));
        if !is_meant {
            return Ok((
                format!("No match: the trigger instance belongs to {trigger}, but the rule has a different trigger"),
                false,
            ));
        }
    }
    let mut keys = FetchedKeys::default();
    let now = SystemClock.now();
    for _ in 0..ROUNDS {
        let (mut text, matched) = match flow.is_empty() {
            true => judge(&rule, &instance["payload"], &keys, now)?,
            false => select(&rule, &flow, &MatchInput::new(&instance["payload"], &keys, now)),
        };
        let missing = keys.take_missing();
        if missing.is_empty() {
            if !matched && instance.get("payload").is_none() {
                text.push_str(": the trigger instance has no payload. Write {trigger: PACK.NAME, payload: {…}}");
            }
            return Ok((text, matched));
        }
        for request in missing {
            if request.scope != Scope::System {
                bail!("the criteria read the key {:?} of a user", request.name);
            }
            let found = async { api()?.call(GetKey { name: request.name.clone() }).await }.await;
            let found = found.with_context(|| format!("the criteria read the key {:?}", request.name))?;
            keys.extend([(request, KeyLookup::Value { value: found.value, secret: found.encrypted })]);
        }
    }
    bail!("the criteria read too many datastore keys")
}

/// Evaluates each criterion. Returns the text to print, and `true` if all match.
fn judge(rule: &Value, payload: &Value, keys: &FetchedKeys, now: Timestamp) -> Result<(String, bool), MatchError> {
    let input = MatchInput::new(payload, keys, now);
    let (mut text, mut all) = (String::new(), true);
    let name = rule["name"].as_str().unwrap_or_default();
    let criteria = rule["criteria"].as_object().cloned().unwrap_or_default();
    for verdict in CompiledCriteria::from_stored(&criteria).explain(&input, payload)? {
        let CriterionVerdict { key: field, matched, value, failures } = verdict;
        all &= matched;
        let criterion = &criteria[&field];
        let operator = criterion["type"].as_str().unwrap_or("(no operator)");
        let answer = if matched { "yes" } else { "no " };
        text.push_str(&format!("{answer}  {field} {operator} {}\n", criterion["pattern"]));
        if !matched {
            let found: String = value.to_string().chars().take(MAX_VALUE_CHARS).collect();
            let is_outside = value.is_null() && !field.trim_start_matches("$.").starts_with("trigger");
            let advice = if is_outside { ": fields of the payload begin with \"trigger.\"" } else { "" };
            text.push_str(&format!("     the value is {found}{advice}\n"));
        }
        for failure in failures {
            text.push_str(&format!("     {}\n", failure.text(name)));
        }
    }
    text.push_str(if all { "The rule matches" } else { "The rule doesn't match" });
    Ok((text, all))
}

/// Like [`judge`], for a rule with flow control: lists the elements that concern it, with their keys.
fn select(rule: &Value, flow: &FlowControl, input: &MatchInput<'_>) -> (String, bool) {
    let criteria = CompiledCriteria::from_stored(&rule["criteria"].as_object().cloned().unwrap_or_default());
    let elements = Selector::new(flow).select(rule["name"].as_str().unwrap_or_default(), &criteria, input);
    let mut text = String::new();
    for element in &elements {
        let (key, outcome) = match &element.selection {
            Ok(Selection { key, effect: Effect::Cancels }) => (key.as_str(), "matches cancel_when"),
            Ok(Selection { key, effect: Effect::Overruled }) => {
                (key.as_str(), "matches cancel_when, but another element keeps the key")
            }
            Ok(Selection { key, effect: Effect::Fires }) => (key.as_str(), "matches the criteria"),
            Err(error) => ("", error.as_str()),
        };
        text.push_str(&format!("{}{outcome}\n", replay::label(element.item, key)));
    }
    let matched = elements.iter().any(|element| element.selection.is_ok());
    (text + if matched { "The rule matches" } else { "The rule doesn't match" }, matched)
}

/// Returns `true` if the rule's trigger (a reference, or an object as in files and the API) is this one.
fn names(of_rule: &Value, trigger: &str) -> bool {
    [of_rule, &of_rule["ref"], &of_rule["type"]].into_iter().any(|name| name == trigger)
}

/// Reads an object from a JSON or YAML file.
fn read(file: &Path) -> Result<Value> {
    let bytes = std::fs::read(file).with_context(|| format!("can't read {}", file.display()))?;
    let text = model::text::decode(bytes).map_err(|error| anyhow!("{}: {error}", file.display()))?;
    let value = pycompat::yaml::load_rejecting_duplicates(&text).with_context(|| file.display().to_string())?;
    if !value.is_object() {
        bail!("{} doesn't contain an object", file.display());
    }
    Ok(value)
}

#[cfg(test)]
mod tests {
    use super::*;

    const RULE: &str = "{pack: p, name: r, trigger: {type: core.st2.webhook, parameters: {url: x}}, \
                        criteria: {trigger.body.age: {type: greaterthan, pattern: 3}, \
                        trigger.body.name: {type: exists}}, action: {ref: core.noop}}";

    fn test(rule: &str, instance: &str) -> Result<(String, bool)> {
        let dir = tempfile::tempdir()?;
        let file = |name: &str, text: &str| -> Result<_> {
            let path = dir.path().join(name);
            std::fs::write(&path, text)?;
            Ok(Some(path))
        };
        let arguments = RuleTestArguments {
            rule: file("rule.yaml", rule)?,
            trigger_instance: file("instance.json", instance)?,
            ..RuleTestArguments::default()
        };
        tokio::runtime::Builder::new_current_thread().build()?.block_on(decide(&arguments))
    }

    #[test]
    fn each_criterion_is_told() -> Result<()> {
        let instance = |age: u8| {
            format!(r#"{{"trigger": "core.st2.webhook", "payload": {{"body": {{"age": {age}, "name": "a"}}}}}}"#)
        };
        let (text, matched) = test(RULE, &instance(4))?;
        assert!(matched, "{text}");
        let (text, matched) = test(RULE, &instance(2))?;
        assert_eq!((text.lines().next(), matched), (Some("no   trigger.body.age greaterthan 3"), false));
        assert_eq!(text.lines().nth(1), Some("     the value is 2"));
        let (text, _) = test(&RULE.replace("trigger.body.age", "body.age"), &instance(4))?;
        assert!(text.contains("the value is null: fields of the payload begin with \"trigger.\""), "{text}");
        Ok(())
    }

    #[test]
    fn other_triggers_and_unusable_files_are_told() -> Result<()> {
        let (text, matched) = test(RULE, r#"{"trigger": "core.st2.sensor", "payload": {}}"#)?;
        assert!(!matched && text.contains("core.st2.sensor"), "{text}");
        let (text, matched) = test(RULE, r#"{"trigger": "core.st2.webhook", "body": {"age": 4, "name": "a"}}"#)?;
        assert!(!matched && text.contains("has no payload"), "{text}");
        assert!(test("[1]", "{}").is_err() && test(RULE, "{}").is_err());
        let needs_key = RULE.replace("pattern: 3", "pattern: '{{ st2kv.system.least }}'");
        let error = test(&needs_key, r#"{"trigger": "core.st2.webhook", "payload": {"body": {"age": 4}}}"#);
        assert!(format!("{:#}", error.unwrap_err()).contains("least"));
        Ok(())
    }
}
