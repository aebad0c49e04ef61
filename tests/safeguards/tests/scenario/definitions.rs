//! The definitions of generated workflows, in each language.
//!
//! Every task passes on `target`, which is unique to the request, event or edit that supplied it, and repeats the secret
//! `token` in a field that isn't marked as secret. `machine` gains a part at each task with items, so it differs for all of
//! them, at any depth.

use serde_json::{Map, Value, json};

use super::*;

const INPUT: [&str; 5] = ["target", "host", "token", "nobody", "machine"];

pub fn definition(scenario: &Scenario, setup: &Setup, action: &str) -> String {
    let workflow = &scenario.workflows[action];
    let tasks = |write: fn(&Workflow, &str, &Task, &mut Value)| -> Map<String, Value> {
        let written = workflow.tasks.iter().map(|(name, task)| {
            let mut body = json!({"action": setup.name_of(task.action()), "input": input(scenario, action, name)});
            if workflow.predecessors(task).count() > 1 {
                body["join"] = json!("all");
            }
            if task.retried {
                body["retry"] = json!({"count": 1, "delay": DELAY_SECONDS});
            }
            write(workflow, name, task, &mut body);
            (name.clone(), body)
        });
        written.collect()
    };
    let document = match workflow.language {
        Language::Orquesta => {
            let output = json!([{"note": "used <% ctx(token) %>"}]);
            let mut document = json!({"version": 1.0, "input": INPUT, "tasks": tasks(orquesta_task), "output": output});
            for (section, key) in [(Cleanup::OnFailure, "on_failure"), (Cleanup::Finally, "finally")] {
                let is_first = |task: &Task| task.cleanup == Some(section) && workflow.predecessors(task).count() == 0;
                let names = Vec::from_iter(workflow.tasks.keys().filter(|name| is_first(&workflow.tasks[*name])));
                if !names.is_empty() {
                    document[key] = json!(names);
                    if workflow.short_cleanup {
                        document["cleanup_timeout"] = json!(CLEANUP_SECONDS);
                    }
                }
            }
            if scenario.files {
                document["input"] = json!([&INPUT[..], &["report"]].concat());
            }
            if let Some(input) =
                document["input"].as_array_mut().filter(|_| super::files::locks_hosts(scenario, action))
            {
                input.push(json!("hosts"));
            }
            if action == RESTORE {
                document["vars"] = json!([{"private": "<% config('private') %>"}]);
            }
            if let Some(timeout) = workflow.timeout {
                document["timeout"] = json!(timeout);
            }
            let can_be_steps = action != RESTORE && setup.has(&Switch::SecondEdition(Pack::Ops));
            as_steps(scenario, setup, workflow, &document).filter(|_| can_be_steps).unwrap_or(document)
        }
        Language::Mistral => json!({"version": "2.0", action: {"input": INPUT, "tasks": tasks(mistral_task)}}),
        Language::Chain => chain(scenario, setup, action),
    };
    format!("{document:#}")
}

/// Writes an Orquesta definition as steps, if they can say the same.
fn as_steps(scenario: &Scenario, setup: &Setup, workflow: &Workflow, document: &Value) -> Option<Value> {
    let parameters = Map::from_iter(model::texts(document.get("input")).into_iter().map(|name| (name, json!({}))));
    let mut file = json!({"parameters": parameters, "output": document["output"][0]});
    for (section, key) in
        [(None, "steps"), (Some(Cleanup::OnFailure), "on_failure"), (Some(Cleanup::Finally), "finally")]
    {
        let (mut steps, mut previous) = (Vec::new(), None);
        for (name, task) in workflow.tasks.iter().filter(|(_, task)| task.cleanup == section) {
            let is_special = task.on_failure
                || task.delayed
                || task.polls
                || task.concurrency.is_some()
                || task.does == Job::AwaitCallback;
            if is_special
                || workflow.short_cleanup
                || task.items.is_some() && task.batch.is_none()
                || !workflow.predecessors(task).eq(previous.replace(name.as_str()))
            {
                return None;
            }
            let mut step = document["tasks"][name].as_object()?.clone();
            step.remove("next");
            step.insert("name".to_owned(), json!(name));
            if let Some(Value::Object(with)) = step.remove("with") {
                step.extend(with.into_iter().filter(|(key, _)| key != "items"));
                step.insert("for_each".to_owned(), (0..task.items?).collect());
            }
            if task.action() == LIST {
                let list: Map<String, Value> = serde_json::from_str(&definition(scenario, setup, LIST)).ok()?;
                list.get("steps")?;
                step.retain(|key, _| key != "action" && key != "input");
                step.extend(list.into_iter().filter(|(key, _)| ["steps", "on_failure", "finally"].contains(&&**key)));
            }
            steps.push(step);
        }
        if !steps.is_empty() {
            file[key] = json!(steps);
        }
    }
    if workflow.secret_script {
        add_secret_script(&mut file);
    }
    if let Some(timeout) = workflow.timeout {
        file["timeout"] = json!(timeout);
    }
    let text = file.to_string().replace("item(i)", "item");
    serde_json::from_str(&text.replace("<% ctx", "{{ ").replace("<%", "{{").replace("%>", "}}")).ok()
}

fn add_secret_script(file: &mut Value) {
    let Some(steps) = file["steps"].as_array_mut() else { return };
    for step in steps.iter_mut() {
        if let Some(Value::String(note)) = step.pointer_mut("/input/note") {
            note.insert_str(0, &format!("has {{{{ steps.{SECRET_STEP}.stdout }}}}, "));
        }
    }
    steps.insert(0, json!({"name": SECRET_STEP, "secret": true, "files": {"FILE": SCRIPT}, "run": "stand-in"}));
}

fn successors<'a>(workflow: &'a Workflow, name: &str, on_failure: bool) -> Option<Vec<&'a String>> {
    let follows = |task: &Task| task.on_failure == on_failure && task.after.iter().any(|earlier| earlier == name);
    let names: Vec<_> = workflow.tasks.iter().filter(|(_, task)| follows(task)).map(|(name, _)| name).collect();
    (!names.is_empty()).then_some(names)
}

fn items(count: usize) -> String {
    format!("i in <% {:?} %>", Vec::from_iter(0..count))
}

fn orquesta_task(workflow: &Workflow, name: &str, task: &Task, body: &mut Value) {
    let transition = |(failed, when)| Some(json!({"when": when, "do": successors(workflow, name, failed)?}));
    let conditions = [(false, "<% succeeded() %>"), (true, "<% failed() %>")];
    let next: Vec<Value> = conditions.into_iter().filter_map(transition).collect();
    if !next.is_empty() {
        body["next"] = json!(next);
    }
    if let Some(count) = task.items {
        body["with"]["items"] = json!(items(count));
        if let Some(batch) = task.batch {
            body["with"]["batch"] = json!(batch);
            body["with"]["max_failures"] = json!(task.max_failures);
        }
        if let Some(concurrency) = task.concurrency {
            body["with"]["concurrency"] = json!(concurrency);
        }
    }
    if let Some(timeout) = task.timeout {
        body["timeout"] = json!(timeout);
    }
    if task.retried && task.polls {
        body["retry"]["until"] = json!("<% false %>");
    }
    if task.delayed {
        body["delay"] = json!(DELAY_SECONDS);
    }
}

fn mistral_task(workflow: &Workflow, name: &str, task: &Task, body: &mut Value) {
    for (failed, key) in [(false, "on-success"), (true, "on-error")] {
        if let Some(names) = successors(workflow, name, failed) {
            body[key] = json!(names);
        }
    }
    if let Some(count) = task.items {
        body["with-items"] = json!(items(count));
        if let Some(concurrency) = task.concurrency {
            body["concurrency"] = json!(concurrency);
        }
    }
    if task.delayed {
        body["wait-before"] = json!(DELAY_SECONDS);
    }
}

fn chain(scenario: &Scenario, setup: &Setup, action: &str) -> Value {
    let workflow = &scenario.workflows[action];
    let nodes = workflow.tasks.iter().map(|(name, task)| {
        let callee = setup.name_of(task.action());
        let mut node = json!({"name": name, "ref": callee, "parameters": input(scenario, action, name)});
        if let Some(next) = workflow.tasks.keys().find(|other| *other > name) {
            node["on-success"] = json!(next);
        }
        node
    });
    json!({"chain": nodes.collect::<Vec<_>>()})
}

fn input(scenario: &Scenario, action: &str, name: &str) -> Value {
    let workflow = &scenario.workflows[action];
    let (task, mut input) = (&workflow.tasks[name], portable_input(action, workflow, name));
    if workflow.language != Language::Orquesta {
        return input;
    }
    if scenario.takes_file(task.action()) {
        input["report"] = json!("<% ctx(report) %>");
    }
    match task.does {
        Job::Approve(_) => input["title"] = json!("<% ctx(target) %> in <% config('region') %>"),
        Job::Work(_) | Job::Wipe(_) => {
            input["callers_region"] = json!("<% config('region') %>");
            if workflow.tasks.values().any(|task| task.does == Job::AwaitCallback) {
                input["callback"] = json!(format!("<% callback_url({CALLBACK_NAME}) %>"));
            }
        }
        _ => {}
    }
    input
}

/// Returns the part of a task's input that all languages can express.
fn portable_input(action: &str, workflow: &Workflow, task: &str) -> Value {
    let [target, host, token, nobody, mut machine] = INPUT.map(|variable| match workflow.language {
        Language::Orquesta => format!("<% ctx({variable}) %>"),
        Language::Mistral => format!("<% $.{variable} %>"),
        Language::Chain => format!("{{{{ {variable} }}}}"),
    });
    machine.push_str(match workflow.language {
        Language::Orquesta if workflow.tasks[task].items.is_some() || action == LIST => "/<% item(i) %>",
        Language::Mistral if workflow.tasks[task].items.is_some() => "/<% $.i %>",
        _ => "",
    });
    // The errors quote results, which repeat the secret.
    let outcome = if workflow.tasks[task].cleanup.is_some() { " after <% outcome() %>" } else { "" };
    let note = format!("uses {token}{outcome}");
    match &workflow.tasks[task].does {
        Job::Work(behavior) | Job::Wipe(behavior) => {
            let note = format!("{note} on {machine}");
            json!({"target": target, "host": host, "note": note, "behavior": behavior, "machine": machine})
        }
        Job::Call(_) => json!({"target": target, "host": host, "token": token, "machine": machine}),
        Job::Ping => json!({"host": host}),
        Job::Sleep => json!({"duration": DELAY_SECONDS}),
        Job::AwaitSignal => json!({"signal": SIGNAL_NAME, "timeout": TTL_SECONDS}),
        Job::AwaitCallback => json!({"signal": CALLBACK_NAME, "timeout": TTL_SECONDS}),
        Job::Ask => {
            json!({"schema": {"type": "object", "properties": {"go": {"type": "boolean", "description": note}}}})
        }
        Job::Approve(approval) => {
            // The route tells the model which task an approval stands for, even if a re-run asks for it.
            let mut input = json!({"title": target, "details": note, "route": format!("{action}/{task}")});
            match approval.deciders {
                Deciders::Anyone => {}
                Deciders::ApproverByName => input["users"] = json!([User::Approver]),
                Deciders::ApproverByRole => input["roles"] = json!([User::Approver]),
                Deciders::NotRequester => input["allow_requester"] = json!(false),
                Deciders::Nobody => input["users"] = json!(nobody),
            }
            if approval.expires {
                input["ttl"] = json!(f64::from(TTL_SECONDS) / 60.0);
            }
            input
        }
    }
}
