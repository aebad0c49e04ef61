//! The files of a workflow's runs that its users can download, for those who share it.
//!
//! Output files are found in the text of scripts and commands. Programs that these start aren't examined.

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;

use domain::{Result, Services};
use futures::future::BoxFuture;
use model::execution::file::takes_files;
use model::{Action, WorkflowLanguage};
use serde_json::json;
use workflow::steps::{Body, Steps};

use super::files::PackFiles;
use super::workflows;
use crate::PackDir;
use crate::error::blocking;
use crate::revisions::activation;

const OUTPUT_VARIABLE: &str = "SQUALL_OUTPUT_DIR";
/// Maximum number of actions that are examined, and of the sources that a sentence names.
const MAX_ACTIONS: usize = 200;
const MAX_NAMED: usize = 20;

/// Each entry describes the files of one parameter, step or action.
#[derive(Default)]
struct Sources {
    open: Vec<String>,
    secret: Vec<String>,
}

/// Returns a warning about the files that users can download, and another about the secret files. Returns no warnings
/// for an action that isn't a workflow.
pub fn download_warnings<'a>(services: &'a Services, action: &'a Action) -> BoxFuture<'a, Result<Vec<String>>> {
    Box::pin(async move {
        if WorkflowLanguage::from_runner_type(&action.runner_type).is_none() {
            return Ok(Vec::new());
        }
        let Sources { open, secret } = find_sources(services, action).await?;
        let open = list(&open).map(|files| {
            format!("The users of this action can download these files of every run, whoever started it: {files}.")
        });
        let secret =
            list(&secret).map(|files| format!("These files are secret, so nobody can download them: {files}."));
        Ok(open.into_iter().chain(secret).collect())
    })
}

async fn find_sources(services: &Services, shared: &Action) -> Result<Sources> {
    let mut sources = Sources::default();
    let uploads = shared.parameters.iter().filter(|(_, schema)| takes_files(schema));
    sources.open.extend(uploads.map(|(name, _)| format!("the uploads for parameter {name}")));
    let mut seen = BTreeSet::from([shared.reference.clone()]);
    let mut unread = VecDeque::from([Arc::new(shared.clone())]);
    while let Some(action) = unread.pop_front() {
        let Some(workflow) = workflows::of_action(services, &action).await? else {
            let text = format!("{}\n{}", json!(action.parameters), entry_text(services, &action).await?);
            sources.open.extend(describe(&text, &format!("action {}", action.reference)));
            continue;
        };
        let owner =
            if action.reference == shared.reference { String::new() } else { format!(" of {}", action.reference) };
        for step in workflow.steps.iter().flat_map(Steps::all) {
            let Body::Run { script, is_secret, .. } = &step.body else { continue };
            let list = if *is_secret { &mut sources.secret } else { &mut sources.open };
            list.extend(describe(script, &format!("step {}{owner}", step.name)));
        }
        for call in &workflow.calls {
            sources.open.extend(describe(&call.input.to_string(), &format!("a {} task{owner}", call.action)));
            if seen.len() < MAX_ACTIONS && seen.insert(call.action.clone()) {
                unread.extend(services.catalog.action(&call.action).await?);
            }
        }
    }
    Ok(sources)
}

/// Returns the text of an action's script; an empty one if it has none that can be read.
async fn entry_text(services: &Services, action: &Action) -> Result<String> {
    let Some(path) = activation::directory(services, &action.pack).await? else { return Ok(String::new()) };
    let pack = PackDir { name: action.pack.clone(), path };
    let file = format!("actions/{}", action.entry_point);
    Ok(blocking(move || Ok(PackFiles::new(pack).text(&file).unwrap_or_default())).await?)
}

/// Names the files that a script writes, if it mentions the output directory.
fn describe(script: &str, source: &str) -> Option<String> {
    let names: Option<BTreeSet<&str>> = script.split(OUTPUT_VARIABLE).skip(1).map(file_name).collect();
    match names {
        Some(names) if names.is_empty() => None,
        Some(names) => Some(format!("{} from {source}", Vec::from_iter(names).join(", "))),
        None => Some(format!("all files from {source}")),
    }
}

/// Returns the name that follows the variable, unless the script computes it.
fn file_name(rest: &str) -> Option<&str> {
    const QUOTES: [char; 3] = ['"', '\'', '\\'];
    let rest = rest.strip_prefix('}').unwrap_or(rest).trim_start_matches(QUOTES).strip_prefix('/')?;
    let end = rest.find(|c: char| !c.is_alphanumeric() && !"._-".contains(c)).unwrap_or(rest.len());
    let (name, after) = rest.split_at(end);
    let next = after.trim_start_matches(QUOTES).chars().next();
    let is_complete = next.is_none_or(|next| next.is_whitespace() || ";&|)<>,}".contains(next));
    (is_complete && !name.trim_matches('.').is_empty()).then_some(name)
}

fn list(sources: &[String]) -> Option<String> {
    let mut named = Vec::from_iter(sources.iter().take(MAX_NAMED).cloned());
    named.extend(sources.get(MAX_NAMED).map(|_| format!("and those of {} more", sources.len() - MAX_NAMED)));
    (!named.is_empty()).then(|| named.join("; "))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_are_named_only_if_all_names_are_constant() {
        for (script, expected) in [
            (r#"a >"$SQUALL_OUTPUT_DIR/b.pem"; cp c "${SQUALL_OUTPUT_DIR}"/a"#, Some("a, b.pem from it")),
            (r#"a >$SQUALL_OUTPUT_DIR/a; b >"$SQUALL_OUTPUT_DIR/b-$HOST""#, Some("all files from it")),
            (r#"cd "$SQUALL_OUTPUT_DIR""#, Some("all files from it")),
            ("cp a $SQUALL_OUTPUT_DIR/.", Some("all files from it")),
            ("date", None),
        ] {
            assert_eq!(describe(script, "it").as_deref(), expected, "{script}");
        }
    }
}
