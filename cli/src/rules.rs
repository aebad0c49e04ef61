//! `st2 rule mute`, `unmute`, `mutes`, `suspensions` and `resume`, and what flow control adds to the output of other
//! commands.

use api::rule_brakes::{CreateRuleMute, DeleteRuleMute, ListRuleMutes, ListRuleSuspensions, ResumeRule, RuleMuteInput};
use api::rules::GetRule;
use api_client::IntoRequest;
use clap::Arg;
use model::{Id, RuleMute};
use serde_json::Value;

use crate::args::{argument, flag, option, resource_name};
use crate::command::{Command, columns, width};
use crate::context::Context;
use crate::error::{Error, Result, if_found};
use crate::output::{Format, value};
use crate::resources::Resource;
use crate::terminal::{print_advice, print_line, print_line_to_stderr, shows_advice};

const MUTE_COLUMNS: &[&str] = &["rule", "pack", "key", "until", "author", "reason"];

pub fn commands() -> Vec<Command> {
    let details = [
        option("--for", "Length of the mute, such as 30m, 2h or 1d").required(true),
        option("--reason", "Why the rules are muted").required(true),
    ];
    vec![
        Command::new("mute", "Keep rules from firing for some time", scope().into_iter().chain(details), mute),
        Command::new("unmute", "End a mute early", scope(), unmute),
        Command::new("mutes", "List the mutes that are in effect", [columns(), width()], list_mutes),
        Command::new("suspensions", "List rules that exceeded their rate", [columns(), width()], list_suspensions),
        Command::new("resume", "Resume a suspended rule", [rule()], resume),
    ]
}

/// Prints a warning if the document is a disabled rule with `cancel_when`.
pub fn warn_of_missed_cancellations(document: &Value) {
    if document["enabled"] == false && document["cancel_when"].is_object() {
        print_line_to_stderr(
            "Warning: While the rule is disabled, cancel_when doesn't cancel its executions or their approvals. To stop \
             only new executions, enable it and use: st2 rule mute",
        );
    }
}

fn rule() -> Arg {
    argument("ref-or-id", "Reference or ID of the rule").value_parser(resource_name)
}

fn scope() -> [Arg; 4] {
    [
        rule().required(false),
        option("-p --pack", "All rules of this pack"),
        flag("--all", "All rules"),
        option("--key", "Only events with this key"),
    ]
}

/// Returns the rule and the pack that the command names; neither for `--all`.
fn chosen(context: &Context) -> Result<(Option<String>, Option<String>)> {
    let (rule, pack) = (context.matches.text("ref-or-id"), context.matches.text("pack"));
    match [rule.is_some(), pack.is_some(), context.matches.has("all")].into_iter().filter(|given| *given).count() {
        1 => Ok((rule, pack)),
        _ => Err(Error::failed("Specify exactly one of a rule, --pack and --all.")),
    }
}

async fn mute(context: &Context) -> Result<()> {
    let (rule, pack) = chosen(context)?;
    let input = RuleMuteInput {
        rule,
        pack,
        all: context.matches.has("all").then_some(true),
        key: context.matches.text("key"),
        duration: context.argument("for")?.to_owned(),
        reason: context.argument("reason")?.to_owned(),
    };
    context.show(&context.client.document(CreateRuleMute.body(&input)).await?, MUTE_COLUMNS, false);
    Ok(())
}

async fn unmute(context: &Context) -> Result<()> {
    let ((mut rule, pack), key) = (chosen(context)?, context.matches.text("key"));
    let key = key.map(|key| expr::criteria::stored_key(key.trim()));
    if let Some(reference) = rule.take_if(|rule| rule.parse::<Id>().is_ok()) {
        rule = Some(context.client.call(GetRule { reference }).await?.reference);
    }
    let id = RuleMute::id_of(rule.as_deref(), pack.as_deref(), key.as_deref()).to_string();
    let unknown = "There is no such mute. Use the same rule, --pack or --all, and the same --key, as \"st2 rule mutes\" lists. \
         To end a suspension, use \"st2 rule resume\".";
    if_found(context.client.send(DeleteRuleMute { id }).await)?.ok_or_else(|| Error::failed(unknown))?;
    print_line("The mute has ended.");
    let overlaps = |other: &RuleMute| rule.as_ref().is_none_or(|rule| concerns(other, rule));
    // The caller may lack the permission to list mutes.
    if context.client.call(ListRuleMutes).await.is_ok_and(|others| others.iter().any(overlaps)) {
        print_line("Other mutes are still in effect: see \"st2 rule mutes\".");
    }
    Ok(())
}

async fn list_mutes(context: &Context) -> Result<()> {
    show_list(context, &context.client.document(ListRuleMutes).await?, MUTE_COLUMNS);
    Ok(())
}

async fn list_suspensions(context: &Context) -> Result<()> {
    show_list(context, &context.client.document(ListRuleSuspensions).await?, &["rule", "since", "reason"]);
    Ok(())
}

fn show_list(context: &Context, list: &Value, usual: &[&str]) {
    let documents = list.as_array().map_or(&[][..], Vec::as_slice);
    context.show_list(documents, &context.columns(documents, usual));
}

async fn resume(context: &Context) -> Result<()> {
    let reference = context.argument("ref-or-id")?;
    context.client.send(ResumeRule { reference: reference.to_owned() }).await?;
    print_line(&format!("Rule {reference} has been resumed."));
    Ok(())
}

fn concerns(mute: &RuleMute, rule: &str) -> bool {
    mute.rule.as_ref().is_none_or(|muted| muted == rule)
        && mute.pack.as_deref().is_none_or(|pack| rule.split('.').next() == Some(pack))
}

/// Tells a person which of the rules that were shown are suspended or muted. Errors are ignored, because the caller may
/// lack the permission, and the server may be StackStorm.
pub async fn advise_of_brakes(context: &Context, resource: &Resource, rules: &[Value]) {
    if resource.name != "rule" || rules.is_empty() || !shows_advice() {
        return;
    }
    let suspensions = context.client.call(ListRuleSuspensions).await.unwrap_or_default();
    let mutes = context.client.call(ListRuleMutes).await.unwrap_or_default();
    for rule in rules.iter().filter_map(|rule| rule["ref"].as_str()) {
        if suspensions.iter().any(|suspension| suspension.rule == rule) {
            print_advice(&format!("{rule} is suspended: see \"st2 rule suspensions\"."));
        } else if mutes.iter().any(|mute| concerns(mute, rule)) {
            print_advice(&format!("{rule} has a mute: see \"st2 rule mutes\"."));
        }
    }
}

/// Returns the attributes that are shown besides StackStorm's, if flow control had a part in some rule enforcement.
pub fn explanations(resource: &Resource, documents: &[Value]) -> &'static [&'static str] {
    let is_explained = |document: &Value| document.get("key").or_else(|| document.get("reason")).is_some();
    if resource.name == "rule-enforcement" && documents.iter().any(is_explained) {
        &["status", "key", "reason", "count"]
    } else {
        &[]
    }
}

/// Adds the [`explanations`] to a list. A table has no room for all of them, so it gets one column with the outcome.
pub fn explain_list(resource: &Resource, format: Format, documents: &mut [Value], columns: &mut Vec<&str>) {
    let attributes = explanations(resource, documents);
    if attributes.is_empty() || format != Format::Human {
        return columns.extend(attributes);
    }
    for document in documents {
        let [execution, key, reason, failure] =
            ["execution_id", "key", "reason", "failure_reason"].map(|name| value::text(document, name));
        document["outcome"] = Value::from(match (execution, key, failure) {
            ("", _, "") => reason.to_owned(),
            ("", _, _) => format!("failed: {failure}"),
            (_, "", _) => format!("execution {execution}"),
            _ => format!("execution {execution} for {key}"),
        });
    }
    *columns = vec!["id", "rule.ref", "enforced_at", "outcome"];
}
