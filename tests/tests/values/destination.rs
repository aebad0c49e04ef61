//! The places that values reach, and how to see what has arrived there.

use anyhow::{Context, Result, ensure};
use e2e::eventually;
use serde_json::{Value, json};

use super::lab::{Lab, REMOTE_HOST, TIMEOUT};
use super::pack::{Pack, schemas};
use super::samples::{SEPARATOR, to_text};
use super::trip::Trip;

#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Destination {
    Approval,
    NestedParameter,
    NestedDefault,
    Environment,
    Arguments,
    RemoteCommand,
    RemoteEnvironment,
    Steps,
    HttpQuery,
    HttpBody,
    Page,
    Csv,
    Playbook,
    Notification,
}

impl Destination {
    /// The approval comes first, because its workflow pauses until it is read.
    pub const ALL: &[Self] = &[
        Self::Approval,
        Self::NestedParameter,
        Self::NestedDefault,
        Self::Environment,
        Self::Arguments,
        Self::RemoteCommand,
        Self::RemoteEnvironment,
        Self::Steps,
        Self::HttpQuery,
        Self::HttpBody,
        Self::Page,
        Self::Csv,
    ];

    /// The destinations that are also tested in packs without an edition.
    pub const NESTED: &[Self] = &[Self::NestedParameter, Self::NestedDefault, Self::Environment];

    /// Returns the name of the action, and of the rule or task that runs it. Some destinations share one.
    pub fn step(self) -> &'static str {
        match self {
            Self::Approval => "approval",
            Self::NestedParameter | Self::NestedDefault => "nested",
            Self::Environment => "environment",
            Self::Arguments => "arguments",
            Self::RemoteCommand => "remote_command",
            Self::RemoteEnvironment => "remote_environment",
            Self::HttpQuery | Self::HttpBody => "http",
            Self::Page | Self::Csv => "table",
            Self::Playbook => "playbook",
            Self::Steps => "stepwise",
            Self::Notification => "notification",
        }
    }

    /// Adds the destination's action to the pack, and returns the parameters with which to run it.
    pub fn prepare(self, trip: &Trip, pack: &mut Pack, lab: &Lab) -> Value {
        let names = || trip.fields.keys();
        let fields = trip.map_fields(|name| trip.template(name).into());
        // Runners refuse numbers as variables.
        let texts = trip.map_fields(|name| trip.template_with(name, "string", "str").into());
        let print_variables = print_words(names().map(|name| format!("\"${{{name}?}}\"")));
        let (action, parameters) = match self {
            Self::Approval => {
                let details: String = names().map(|name| trip.template(name) + SEPARATOR).collect();
                (json!({"runner_type": "approval"}), json!({"title": "Values", "details": details}))
            }
            Self::NestedParameter | Self::NestedDefault => {
                let (mut schemas, mut parameters) = (schemas(trip), fields.clone());
                let default = trip.map_fields(|name| format!("{{{{ {name} }}}}").into());
                schemas["given"] = json!({"type": "object"});
                schemas["derived"] = json!({"type": "array", "default": [default]});
                parameters["given"] = json!({"list": [fields]});
                (json!({"runner_type": "noop", "parameters": schemas}), parameters)
            }
            Self::Environment => {
                (json!({"runner_type": "local-shell-cmd"}), json!({"cmd": print_variables, "env": texts}))
            }
            Self::Arguments => {
                pack.add_script("actions/print.sh", &print_words(["\"$@\"".to_owned()]));
                let schemas = schemas(trip);
                (json!({"runner_type": "local-shell-script", "entry_point": "print.sh", "parameters": schemas}), fields)
            }
            Self::RemoteCommand => {
                let command = print_words(names().map(|name| trip.template_with(name, "shell_quote", "shell_quote")));
                (json!({"runner_type": "remote-shell-cmd"}), json!({"hosts": REMOTE_HOST, "cmd": command}))
            }
            Self::RemoteEnvironment => (
                json!({"runner_type": "remote-shell-cmd"}),
                json!({"hosts": REMOTE_HOST, "cmd": print_variables, "env": texts}),
            ),
            Self::HttpQuery | Self::HttpBody => {
                let schemas = json!({"params": {"type": "object"}, "body": {"type": "object"}});
                let parameters = json!({
                    "url": lab.receiver.url(&trip.pack, self.step()), "params": fields, "body": fields,
                    "headers": {"Content-Type": "application/json"},
                });
                (json!({"runner_type": "http-request", "parameters": schemas}), parameters)
            }
            Self::Steps => {
                // The values pass a local script, its output and a nested list, before a remote script compares them.
                let mut env = trip.map_fields(|name| format!("{{{{ {name} }}}}").into());
                let here = json!({"name": "here", "env": env, "run": print_variables});
                env["HERE"] = "{{ steps.here.stdout }}".into();
                let there = json!({"name": "there", "host": REMOTE_HOST, "env": env, "run": format!("test \"$({print_variables})\" = \"$HERE\"")});
                let steps = json!([here, {"name": "nested", "steps": [there]}]);
                (
                    json!({"parameters": schemas(trip), "steps": steps, "output": {"words": "{{ steps.here.stdout }}"}}),
                    fields,
                )
            }
            Self::Playbook => {
                let print = json!({"debug": {"msg": "fields={{ fields | to_json }}"}});
                pack.add_file("print.yml", json!([{"hosts": "localhost", "gather_facts": false, "tasks": [print]}]));
                let input = json!({
                    "playbook": "print.yml", "extra_vars": {"fields": "<% ctx(fields) %>"}, "env": {"PATH": lab.ansible_path},
                });
                let workflow = json!({
                    "version": 1.0, "input": ["fields"], "tasks": {"play": {"action": "core.playbook", "input": input}},
                    "output": [{"log": "<% task(play).result.hosts.localhost.stdout %>"}],
                });
                pack.add_file("actions/workflows/play.yaml", workflow);
                let schemas = json!({"fields": {"type": "object"}});
                (
                    json!({"runner_type": "orquesta", "entry_point": "workflows/play.yaml", "parameters": schemas}),
                    json!({"fields": fields}),
                )
            }
            Self::Notification => {
                let webhook = json!({"url": lab.receiver.url(&trip.pack, self.step())});
                pack.add_file("routes/hook.yaml", json!({"name": "hook", "webhook": webhook}));
                let input =
                    json!({"route": format!("{}.hook", trip.pack), "subject": "Values", "text": "<% ctx(text) %>"});
                let tasks = json!({"send": {"action": "core.notify", "input": input}});
                pack.add_file(
                    "actions/workflows/send.yaml",
                    json!({"version": 1.0, "input": ["text"], "tasks": tasks}),
                );
                let schemas = json!({"text": {"type": "string"}});
                let text: String = names().map(|name| trip.template(name) + SEPARATOR).collect();
                (
                    json!({"runner_type": "orquesta", "entry_point": "workflows/send.yaml", "parameters": schemas}),
                    json!({"text": text}),
                )
            }
            Self::Page | Self::Csv => {
                let workflow = json!({
                    "version": 1.0, "input": ["rows"], "tasks": {"nothing": {"action": "core.noop"}},
                    "output": [{"rows": "<% ctx(rows) %>"}],
                });
                pack.add_file("actions/workflows/table.yaml", workflow);
                let schemas = json!({"rows": {"type": "array"}});
                let rows: Value = names().map(|name| json!({"name": name, "value": trip.template(name)})).collect();
                (
                    json!({"runner_type": "orquesta", "entry_point": "workflows/table.yaml", "parameters": schemas}),
                    json!({"rows": rows}),
                )
            }
        };
        pack.add_action(self.step(), action);
        parameters
    }

    /// Returns the values that the execution `id` has delivered, in the order of the trip's fields.
    pub async fn read(self, id: &str, trip: &Trip, lab: &mut Lab) -> Result<Vec<Value>> {
        let details = if self == Self::Approval { approve(id, lab).await? } else { String::new() };
        let execution = lab.api.finished(id, TIMEOUT).await;
        let (parameters, result) = (&execution["parameters"], &execution["result"]);
        ensure!(execution["status"] == "succeeded", "{result}");
        match self {
            Self::Approval => Ok(details.split_terminator(SEPARATOR).map(Value::from).collect()),
            Self::NestedParameter => read_fields(trip, &parameters["given"]["list"][0]),
            Self::NestedDefault => read_fields(trip, &parameters["derived"][0]),
            Self::Environment | Self::Arguments => read_words(&result["stdout"]),
            Self::RemoteCommand | Self::RemoteEnvironment => read_words(&result[REMOTE_HOST]["stdout"]),
            Self::Steps => read_words(&result["output"]["words"]),
            Self::HttpQuery => {
                let request = lab.receiver.wait_for(&trip.pack, self.step()).await;
                read_fields(trip, &url::form_urlencoded::parse(request.query.as_bytes()).into_owned().collect())
            }
            Self::HttpBody => {
                read_fields(trip, &serde_json::from_str(&lab.receiver.wait_for(&trip.pack, self.step()).await.body)?)
            }
            Self::Playbook => {
                let log = to_text(&result["output"]["log"]);
                let printed = log.lines().find_map(|line| line.strip_prefix("fields=")).context("no fields")?;
                read_fields(trip, &serde_json::from_str(printed)?)
            }
            Self::Notification => {
                let message: Value = serde_json::from_str(&lab.receiver.wait_for(&trip.pack, self.step()).await.body)?;
                Ok(to_text(&message["text"]).split_terminator(SEPARATOR).map(Value::from).collect())
            }
            Self::Page => {
                Ok(lab.browser.read_cells(id).await?.into_iter().skip(1).step_by(2).map(Value::from).collect())
            }
            Self::Csv => {
                let file = lab.browser.download_csv(id).await?;
                csv::Reader::from_reader(file.as_bytes()).into_records().map(|row| Ok(Value::from(&row?[1]))).collect()
            }
        }
    }
}

/// Approves a request, and returns the details that the approver was given.
async fn approve(id: &str, lab: &Lab) -> Result<String> {
    let path = format!("/v1/inquiries/{id}");
    let inquiry = eventually("the approval is pending", TIMEOUT, || async { lab.api.get(&path).await.ok() }).await;
    lab.api.post(&format!("{path}/approve"), &json!({})).await?;
    Ok(to_text(&inquiry["schema"]["description"]))
}

fn read_fields(trip: &Trip, mapping: &Value) -> Result<Vec<Value>> {
    ensure!(mapping.as_object().is_some_and(|all| all.len() == trip.fields.len()), "other fields arrived: {mapping}");
    Ok(trip.fields.keys().map(|name| mapping[name].clone()).collect())
}

/// Returns a command that prints the bytes of its words in hexadecimal, which no terminal or runner converts.
fn print_words(words: impl IntoIterator<Item = String>) -> String {
    format!("printf '%s\\0' {} | od -An -v -tx1", Vec::from_iter(words).join(" "))
}

/// Decodes the output of [`print_words`].
fn read_words(stdout: &Value) -> Result<Vec<Value>> {
    let bytes = stdout.as_str().context("no output")?.split_whitespace().map(|byte| u8::from_str_radix(byte, 16));
    let text = String::from_utf8(bytes.collect::<Result<_, _>>().with_context(|| stdout.to_string())?)?;
    Ok(text.split_terminator('\0').map(Value::from).collect())
}
