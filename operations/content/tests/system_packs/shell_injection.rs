//! No parameter of a bundled action reaches a shell as code, except those that are commands.

use std::path::Path;
use std::process::{Command, Stdio};

use domain::executions::{Call, admit};
use domain::services::catalog::Plan;
use model::{Action, Object};
use runners::shell::args::script_arguments;
use serde_json::{Value, json};
use store::{Query, StoreExt};

use super::{Bench, native, workspace};

/// File that each attack creates in the working directory, with nothing but the shell's own means.
const MARKER: &str = "injected";
/// Attacks on words without quotes, in double quotes and in single quotes.
const ATTACKS: [&str; 6] =
    ["$(>injected)", "`>injected`", "x;>injected;x", "x\n>injected\nx", "\"$(>injected)\"", "'$(>injected)'"];

async fn actions(bench: &Bench) -> Vec<Action> {
    bench.services.store.find_all::<Action>(&Query::all()).await.unwrap().into_iter().map(|row| row.doc).collect()
}

fn entry_point(action: &Action) -> String {
    let path = workspace().join("packs").join(&action.pack).join("actions").join(&action.entry_point);
    std::fs::read_to_string(path).unwrap()
}

/// Returns a value of a parameter's type that contains the text. Other types get the text itself, which they reject.
fn containing(schema: &Value, text: &str) -> Value {
    match schema["type"].as_str() {
        Some("array") => json!([text]),
        Some("object") => json!({ text: text }),
        _ => text.into(),
    }
}

/// Returns parameters with which the action can be requested.
fn harmless_parameters(plan: &Plan) -> Object {
    let needed = plan.parameters.iter().filter(|(_, schema)| schema["required"] == true && schema["default"].is_null());
    needed.map(|(name, schema)| (name.clone(), containing(schema, "1"))).collect()
}

/// Returns the command line of an execution; `None` if the parameters are rejected. A shell script is part of the line.
async fn command_line(bench: &Bench, plan: &Plan, parameters: Object) -> Option<String> {
    let request = Call::new("stanley", &plan.action.reference, parameters);
    let prepared = admit(&bench.services, request.into()).await.ok().filter(|prepared| prepared.failure().is_none())?;
    let rendered = plan.final_parameters(&bench.services, prepared.execution()).await.unwrap().ok()?;
    let text = |name: &str| rendered.runner.get(name).and_then(Value::as_str);
    if plan.runner.name.ends_with("-cmd") {
        return Some(text("cmd").unwrap_or_default().to_owned());
    }
    // Every script can get a flag, as an action without parameters accepts any.
    let mut given = rendered.action.clone();
    given.insert("flag".to_owned(), true.into());
    let arguments = script_arguments(&plan.action.parameters, &given, text("kwarg_op").unwrap_or("--"));
    let script = Some(entry_point(&plan.action)).filter(|script| script.starts_with("#!/usr/bin/env bash"));
    Some(format!("set -- {arguments}\n{}", script.unwrap_or_default()))
}

/// Runs a command line without any programs, and returns `true` if an attack has worked.
fn is_injected(line: &str, directory: &Path) -> bool {
    let mut shell = Command::new("/bin/bash");
    shell.args(["-c", line]).env_clear().env("PATH", directory).env("HOME", directory).current_dir(directory);
    shell.stdin(Stdio::null()).output().unwrap();
    std::fs::remove_file(directory.join(MARKER)).is_ok()
}

#[tokio::test]
async fn parameters_of_commands_and_scripts_are_text() {
    let (bench, directory) = (Bench::bootstrapped().await, tempfile::tempdir().unwrap());
    assert!(is_injected(&format!("echo \"{}\"", ATTACKS[0]), directory.path()));
    let (mut injected, mut tried) = (Vec::new(), 0);
    for action in actions(&bench).await {
        let is_powershell = action.runner_type.starts_with("winrm-") && action.runner_type.ends_with("-cmd");
        if !action.runner_type.contains("-shell-") && !is_powershell {
            continue;
        }
        let plan = bench.services.catalog.plan(&action.reference).await.unwrap().unwrap();
        let harmless = command_line(&bench, &plan, harmless_parameters(&plan)).await;
        assert!(harmless.is_some(), "{} can't be requested", action.reference);
        for (name, schema) in plan.parameters.iter().filter(|(name, _)| *name != "cmd") {
            for attack in ATTACKS {
                let mut parameters = harmless_parameters(&plan);
                parameters.insert(name.clone(), containing(schema, attack));
                let line = command_line(&bench, &plan, parameters).await;
                let Some(line) = line.filter(|line| Some(line) != harmless.as_ref()) else { continue };
                tried += 1;
                // There is no PowerShell here, so no attack may get into its commands at all.
                if is_powershell || is_injected(&line, directory.path()) {
                    injected.push(format!("{} {name}={attack:?}", action.reference));
                }
            }
        }
    }
    assert!(injected.is_empty(), "{injected:#?}");
    assert!(tried > 200, "only {tried} command lines were run");
}

#[tokio::test]
async fn python_actions_start_no_shell() {
    let bench = Bench::bootstrapped().await;
    let actions = actions(&bench).await;
    for action in actions.iter().filter(|action| action.entry_point.ends_with(".py") && !native(&action.reference)) {
        let code = entry_point(action);
        for call in ["shell=True", "os.system", "os.popen", "getoutput", "getstatusoutput", "eval(", "exec("] {
            assert!(!code.contains(call), "{} has {call}", action.reference);
        }
    }
}

/// Expressions that are commands, numbers, or fail on purpose.
const UNQUOTED: [&str; 6] = ["$.cmd", "ctx(cmd)", "$.exit_code", "item() mod 2", "item()", "broken"];

/// Collects the texts of a definition that contain a command.
fn collect_commands<'a>(value: &'a Value, commands: &mut Vec<&'a str>) {
    match value {
        Value::String(text) => commands.extend(text.split_once(" cmd=").map(|(_, command)| command)),
        Value::Array(items) => items.iter().for_each(|item| collect_commands(item, commands)),
        Value::Object(members) => {
            commands.extend(members.get("cmd").and_then(Value::as_str));
            members.values().for_each(|member| collect_commands(member, commands));
        }
        _ => {}
    }
}

#[tokio::test]
async fn workflows_quote_what_they_put_into_commands() {
    let bench = Bench::bootstrapped().await;
    let actions = actions(&bench).await;
    for action in actions.iter().filter(|action| action.entry_point.ends_with(".yaml") && !native(&action.reference)) {
        let (definition, mut commands) = (pycompat::yaml::load(&entry_point(action)).unwrap(), Vec::new());
        collect_commands(&definition, &mut commands);
        for (opening, closing) in [("<%", "%>"), ("{{", "}}")] {
            for rest in commands.iter().flat_map(|command| command.split(opening).skip(1)) {
                let expression = rest.split(closing).next().unwrap().trim();
                let is_safe = expression.contains("shell_quote") || UNQUOTED.contains(&expression);
                assert!(is_safe, "{}: {expression}", action.reference);
            }
        }
    }
}
