//! `st2 trace get`: shows a trace, or only the part that led to one of its objects.

use clap::ArgGroup;
use serde_json::{Value, json};

use crate::args::{Matches, argument, flag, option, resource_name};
use crate::command::{Command, attributes};
use crate::context::Context;
use crate::error::Result;
use crate::output::trace::{PARTS, Part, parts, text};
use crate::output::value;
use crate::resource_commands::named;
use crate::resources::TRACE;
use crate::terminal::print_line;

pub fn commands() -> Vec<Command> {
    let args = [
        attributes(),
        option("-e --execution", "Show only what led to this execution"),
        option("-r --rule", "Show only what led to this rule"),
        option("-g --trigger-instance", "Show only what led to this trigger instance"),
        flag("--show-executions", "Show only executions"),
        flag("--show-rules", "Show only rules"),
        flag("--show-trigger-instances", "Show only trigger instances"),
        flag("-n --hide-noop-triggers", "Hide trigger instances that no rule matched"),
        argument("id", "IDs of traces").value_parser(resource_name).num_args(1..),
    ];
    let mut get = Command::new("get", "Show traces", args, get);
    get.parser = get.parser.group(ArgGroup::new("target").args(PARTS.iter().map(|part| part.name)));
    vec![get]
}

async fn get(context: &Context) -> Result<()> {
    for mut document in named(context, &TRACE, TRACE.endpoints.get).await? {
        narrow(&mut document, &context.matches);
        print_line(&text(&document, context.attributes().as_deref(), &context.style));
    }
    Ok(())
}

/// Removes what the options of `trace get` exclude.
fn narrow(document: &mut Value, matches: &Matches) {
    if let Some((part, id)) = PARTS.iter().find_map(|part| Some((part, matches.one(part.name)?))) {
        chain(document, part, id);
    }
    let chosen = PARTS.iter().any(|part| matches.has(part.only));
    if matches.has("hide-noop-triggers") {
        let causes: Vec<String> =
            parts(document, &PARTS[1]).iter().map(|rule| value::text(rule, "caused_by.id").to_owned()).collect();
        let events = document.get_mut(PARTS[0].list).and_then(Value::as_array_mut);
        events
            .into_iter()
            .for_each(|events| events.retain(|event| causes.iter().any(|id| id == value::text(event, "object_id"))));
    }
    for part in PARTS.iter().filter(|part| chosen && !matches.has(part.only)) {
        document[part.list] = json!([]);
    }
}

/// Keeps only the target and the chain of its causes.
fn chain(document: &mut Value, part: &Part, id: &str) {
    let mut found: Vec<Vec<Value>> = vec![Vec::new(); PARTS.len()];
    let total: usize = PARTS.iter().map(|part| parts(document, part).len()).sum();
    let mut wanted = (part.list.trim_end_matches('s').to_owned(), id.to_owned());
    // limited, because objects could be recorded as causing each other
    for _ in 0..total {
        let Some(index) = PARTS.iter().position(|part| part.list.trim_end_matches('s') == wanted.0) else { break };
        let Some(item) = parts(document, &PARTS[index]).iter().find(|item| value::text(item, "object_id") == wanted.1)
        else {
            break;
        };
        found[index].push(item.clone());
        // for a rule's execution this is `<rule id>:<trigger instance id>`
        let id = value::text(item, "caused_by.id").split(':').next().unwrap_or_default();
        wanted = (value::text(item, "caused_by.type").to_owned(), id.to_owned());
    }
    for (part, found) in PARTS.iter().zip(found) {
        document[part.list] = Value::Array(found);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::output::trace::rows;

    fn trace() -> Value {
        json!({
            "trigger_instances": [{"object_id": "t", "updated_at": "1", "caused_by": {}}, {"object_id": "u", "updated_at": "4", "caused_by": {"type": "action_execution", "id": "e"}}],
            "rules": [{"object_id": "r", "updated_at": "2", "caused_by": {"type": "trigger_instance", "id": "t"}}],
            "action_executions": [{"object_id": "e", "updated_at": "3", "caused_by": {"type": "rule", "id": "r:t"}}],
        })
    }

    /// The ids that are left with these options.
    fn left(options: &[&str]) -> String {
        let words: Vec<String> = ["id"].iter().chain(options).map(|word| (*word).to_owned()).collect();
        let mut document = trace();
        narrow(&mut document, &crate::args::parse(&mut commands().remove(0).parser, &words).unwrap());
        rows(&document, |_| true).iter().map(|row| value::text(row, "id").to_owned()).collect()
    }

    #[test]
    fn options_narrow_a_trace() {
        assert_eq!(left(&[]), "treu");
        assert_eq!(left(&["--execution", "e"]), "tre");
        assert_eq!(left(&["--rule", "nope"]), "");
        assert_eq!(left(&["--hide-noop-triggers"]), "tre");
        assert_eq!(left(&["--show-rules", "--show-executions"]), "re");
        assert_eq!(left(&["--trigger-instance", "u", "--show-trigger-instances"]), "tu");
    }
}
