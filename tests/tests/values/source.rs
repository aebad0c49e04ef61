//! The ways in which values enter a node.

use anyhow::{Context, Result, ensure};
use e2e::Api;
use reqwest::Method;
use serde_json::{Value, json};
use tokio::process::Command;
use tokio::time::timeout;
use url::Url;

use super::lab::{Lab, TIMEOUT};
use super::pack::{Pack, WORKFLOW, schemas};
use super::samples::{SEPARATOR, to_text};
use super::trip::Trip;

#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Source {
    Webhook,
    Callback,
    Signal,
    Sensor,
    Chat,
    Form,
    Cli,
    Key,
    Configuration,
    Result,
}

/// The part of a pack that takes values from the source to the destinations.
pub enum Carrier {
    /// A rule for each destination. `fields` is the expression for the mapping of values.
    Rules { trigger: Value, fields: String },
    /// A workflow that has the values as its input.
    Input,
    /// A workflow whose first task has the values in this field of its result.
    Task { task: Value, field: &'static str },
}

impl Source {
    pub const ALL: &[Self] = &[
        Self::Webhook,
        Self::Callback,
        Self::Signal,
        Self::Sensor,
        Self::Chat,
        Self::Form,
        Self::Cli,
        Self::Key,
        Self::Configuration,
        Self::Result,
    ];

    /// Returns `false` for empty text where typing nothing means giving no value.
    pub fn can_send(self, value: &Value) -> bool {
        !(matches!(self, Self::Chat | Self::Form) && value == "")
    }

    pub fn carrier(self, trip: &Trip) -> Carrier {
        let name = &trip.pack;
        let on_webhook = |fields: &str| Carrier::Rules { trigger: webhook(name), fields: fields.to_owned() };
        match self {
            Self::Webhook => on_webhook("trigger.body"),
            Self::Key => on_webhook(&format!("st2kv.system.{name}")),
            Self::Configuration => on_webhook("config_context"),
            Self::Sensor => {
                Carrier::Rules { trigger: json!({"type": format!("{name}.event")}), fields: "trigger".to_owned() }
            }
            Self::Chat | Self::Form | Self::Cli => Carrier::Input,
            Self::Callback | Self::Signal => {
                Carrier::Task { task: json!({"action": "core.wait", "input": {"signal": name}}), field: "data" }
            }
            Self::Result => Carrier::Task { task: json!({"action": format!("{name}.produce")}), field: "stdout" },
        }
    }

    /// Adds what the source needs besides its carrier.
    pub fn prepare(self, trip: &Trip, pack: &mut Pack, lab: &Lab) {
        let name = &trip.pack;
        match self {
            Self::Webhook | Self::Form | Self::Cli | Self::Key => {}
            Self::Configuration => pack.add_file("config.schema.yaml", schemas(trip)),
            Self::Callback => {
                let input =
                    json!({"url": lab.receiver.url(name, "callback"), "body": format!("<% callback_url('{name}') %>")});
                pack.add_task("announce", json!({"action": "core.http", "input": input}));
            }
            Self::Signal => {
                let parameters = json!({"name": name, "data": "{{ trigger.body }}"});
                pack.add_rule("signal", &webhook(name), "core.signal", &parameters);
            }
            Self::Sensor => {
                let event =
                    json!({"type": "dispatch", "id": 1, "trigger": format!("{name}.event"), "payload": trip.fields});
                let script =
                    format!("cat >&3 <<'END'\n{}\n{event}\nEND\ngrep -q '\"ack\"' <&3", json!({"type": "ready"}));
                pack.add_script("sensors/once.sh", &script);
                let types = json!([{"name": "event", "payload_schema": {"type": "object"}}]);
                let sensor =
                    json!({"class_name": "Once", "entry_point": "once.sh", "enabled": false, "trigger_types": types});
                pack.add_file("sensors/once.yaml", sensor);
            }
            Self::Chat => {
                let format = chat_command(trip, |field| format!("{{{{ {field} }}}}"));
                let alias = json!({
                    "name": "send", "action_ref": format!("{name}.{WORKFLOW}"), "formats": [format],
                    "ack": {"enabled": false}, "result": {"enabled": false},
                });
                pack.add_file("aliases/send.yaml", alias);
            }
            Self::Result => {
                pack.add_script("actions/produce.sh", &format!("cat <<'END'\n{}\nEND", json!(trip.fields)));
                pack.add_action("produce", json!({"runner_type": "local-shell-script", "entry_point": "produce.sh"}));
            }
        }
    }

    /// Sends the trip's values. Fails with the reason if they are refused at once.
    pub async fn send(self, trip: &Trip, lab: &mut Lab) -> Result<()> {
        let (name, api, fields) = (&trip.pack, &lab.api, json!(trip.fields));
        let (workflow, hook) = (format!("{name}.{WORKFLOW}"), format!("/v1/webhooks/{name}"));
        if matches!(self.carrier(trip), Carrier::Task { .. }) {
            api.run(&workflow, json!({})).await?;
        }
        match self {
            Self::Result => {}
            Self::Webhook | Self::Signal => {
                api.post(&hook, &fields).await?;
            }
            Self::Key => {
                for (field, value) in &trip.fields {
                    let key = format!("{name}.{field}");
                    put(api, &format!("/v1/keys/{key}"), &json!({"name": key, "value": to_text(value)})).await?;
                }
                api.post(&hook, &json!({})).await?;
            }
            Self::Configuration => {
                put(api, &format!("/v1/configs/{name}"), &fields).await?;
                api.post(&hook, &json!({})).await?;
            }
            Self::Callback => {
                let url = Url::parse(&lab.receiver.wait_for(name, "callback").await.body)?;
                let path = url.path().strip_prefix("/api").context("the callback isn't part of the API")?;
                let reply = Api::anonymous(&api.base).call(Method::POST, path, Some(&fields)).await?;
                ensure!(reply.status == 204, "{}", reply.text);
            }
            Self::Sensor => {
                let path = format!("/v1/sensortypes/{name}.Once");
                let mut sensor = api.get(&path).await?;
                sensor["enabled"] = true.into();
                put(api, &path, &sensor).await?;
            }
            Self::Chat => {
                let command = chat_command(trip, |field| format!("\"{}\"", to_text(&fields[field])));
                lab.chat.write(name, &format!("!{command}"));
            }
            Self::Form => {
                lab.browser.submit(&workflow, trip.map_fields(|field| to_text(&fields[field]).into())).await?
            }
            Self::Cli => {
                let mut st2 = Command::new(e2e::binary("st2"));
                st2.env_clear().env("HOME", &lab.node.data_dir).kill_on_drop(true);
                st2.env("ST2_API_URL", format!("{}/api/v1", api.base)).env("ST2_AUTH_TOKEN", &api.token);
                st2.args(["run", "--async", &workflow]);
                st2.args(trip.fields.iter().map(|(field, value)| format!("{field}={}", to_text(value))));
                let output = timeout(TIMEOUT, st2.output()).await??;
                ensure!(output.status.success(), "{output:?}");
            }
        }
        Ok(())
    }
}

fn webhook(url: &str) -> Value {
    json!({"type": "core.st2.webhook", "parameters": {"url": url}})
}

/// Returns a command with a word for each field. The last word keeps values from being read as `name=value` pairs.
fn chat_command(trip: &Trip, word: impl Fn(&str) -> String) -> String {
    let words: String = trip.fields.keys().map(|field| word(field) + SEPARATOR).collect();
    format!("{} {words} now", trip.pack)
}

async fn put(api: &Api, path: &str, body: &Value) -> Result<()> {
    let reply = api.call(Method::PUT, path, Some(body)).await?;
    ensure!(reply.status == 200, "PUT {path}: {}", reply.text);
    Ok(())
}
