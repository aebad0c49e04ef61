//! Repeats recorded exchanges and compares status, important headers, and the body field by field.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use reference::without_descriptions;
use reqwest::Method;
use serde_json::Value;

use super::recordings::{Recording, golden, read, seed};
use super::support::{Server, answer};

/// Recordings that are not compared in full, with the reason. A `*` at the end matches anything.
const DIFFERENCES: &[(&str, &str)] = &[
    ("root/010-head", "HEAD answers as GET without the body, instead of 500"),
    ("auth/026-api-token-in-query", "the recorded token is not known here: covered by the auth tests"),
    ("auth/028-api-both-token-and-key", "the same"),
    ("auth/030-api-expired-token", "the same"),
    ("auth/023-auth-sso-request", "404 instead of 500: no sign-on is configured"),
    ("rules/027-create-cron-bad", "the cron parser's text is its own"),
    ("rules/032-update-disable", "PUT accepts a ref, instead of 400"),
    ("rules/033-update-enable", "the same"),
    ("aliases/016-update-by-ref", "the same"),
    ("aliases/019-execute-name-only-get", "no runner runs here"),
    ("packs/011-views-file-icon", "the recorded pack is not here"),
    ("packs/024-install-local", "the packs pack's actions are not here"),
    ("packs/025-install-execution", "the same"),
    ("packs/026-uninstall-unknown", "the same"),
    ("packs/027-uninstall-execution", "the same"),
    ("packs/019-register-unknown-type", "webhooks are a further type"),
    ("packs/020-index", "the recorded server's words for a network that is not there"),
    ("packs/021-index-health", "the same"),
    ("packs/022-index-search", "the same"),
    ("configs/005-get-none", "the recorded server had one of an earlier registration"),
    ("configs/012-put-wrong-type", "without the validator's dump of schema and value"),
    ("configs/013-put-missing-required", "the same"),
    ("configs/017-put-jinja", "the error names the field"),
    ("configs/019-action-uses-config-get", "no runner runs here"),
    ("ruleenforcements/005-get", "no rules engine runs here"),
    ("ruleenforcements/007-views-get", "the same"),
    ("sensors/005-get", "the recorded server's sensor is not shown whole before"),
    ("keys/019-get", "the recorded second write is missing"),
    ("keys/020-get-scope-st2kv.system", "the same"),
    ("triggers/015-triggers-create-dup", "one trigger for each type and parameters"),
    ("triggers/019-triggers-update-with-id", "the same"),
    ("triggers/033-instances-re_emit-with-body", "the recorded instance is not known here"),
    ("keys/037-get-after-ttl", "expired keys are hidden at once"),
    ("keys/042-decrypt-in-action-post", "the recorded execution is not made here"),
    ("keys/043-decrypt-in-action-get", "no runner runs here"),
    ("triggers/009-triggertypes-update-without-id", "the id in the body is optional, instead of 500"),
    ("triggers/018-triggers-update-without-id", "the same"),
    ("triggers/037-execution-from-rule-get", "no rules engine runs here"),
    ("triggers/038-execution-attribute-trigger_instance", "the same"),
    ("triggers/040-list-executions-by-rule-name", "the same"),
    ("rbac/003-permission_types", "descriptions are our own; there are permissions of streams"),
    ("service_registry/0*", "which nodes there are: covered by the cluster tests"),
    ("timers/006-get", "no timer: 404"),
    ("timers/007-get-by-ref", "the same"),
    ("rules-delete/003-webhook-after-rule-delete", "the deletion of the rule is not among the recordings"),
    ("webhooks/022-execution-from-webhook", "the same"),
    ("webhooks/008-post-rule-hook-text", "text reaches the rule, instead of 400"),
];

/// Recordings of the built-in types, whose descriptions are Squall's own. All other descriptions come from requests or
/// from the recordings themselves, and are compared.
const BUILT_IN_TYPES: &[&str] = &[
    "policies/001-types-list",
    "policies/002-types-get",
    "policies/004-types-by-resource",
    "rules/039-ruletypes-list",
    "rules/040-ruletypes-get",
];

fn stands_for(pattern: &str, name: &str) -> bool {
    pattern.strip_suffix('*').map_or(pattern == name, |prefix| name.starts_with(prefix))
}

struct Replay {
    server: Server,
    /// This server's ids, names and tokens, by the recorded ones.
    ids: BTreeMap<String, String>,
    problems: Vec<String>,
    compared: usize,
    /// Uids of the resources that the recorded server had from the first recording to the last, as this one has.
    lasting: BTreeSet<String>,
    /// Number of lists whose selection was compared.
    lists: usize,
}

#[tokio::test(flavor = "multi_thread")]
async fn recorded_exchanges_are_answered_alike() {
    let Some(golden) = golden() else { return };
    let server = Server::start().await;
    let lasting = seed(&server, &golden).await;
    let mut replay = Replay { server, ids: BTreeMap::new(), problems: Vec::new(), compared: 0, lasting, lists: 0 };
    for group in [
        "auth",
        "root",
        "apikeys",
        "rules",
        "triggers",
        "webhooks",
        "keys",
        "runnertypes",
        "actions",
        "packs",
        "ruleenforcements",
        "policies",
        "pagination",
        "aliases",
        "sensors",
        "configs",
        "traces",
        "rbac",
        "service_registry",
        "timers",
        "rules-delete",
    ] {
        replay.group(&golden, group).await;
    }
    println!("{} exchanges compared, {} of them lists with a choice", replay.compared, replay.lists);
    assert!(replay.lists > 20);
    assert!(replay.problems.is_empty(), "{} differ:\n{}", replay.problems.len(), replay.problems.join("\n"));
}

impl Replay {
    async fn group(&mut self, golden: &Path, group: &str) {
        for recording in read(&golden.join(group)) {
            let name = format!("{group}/{}", recording.name);
            if let Some((_, reason)) = DIFFERENCES.iter().find(|(other, _)| stands_for(other, &name)) {
                println!("not compared: {name}: {reason}");
                continue;
            }
            self.compared += 1;
            self.one(&name, &recording).await;
        }
    }

    fn translate(&self, text: &str) -> String {
        let mut text = text.to_owned();
        for (theirs, ours) in &self.ids {
            if text.contains(theirs.as_str()) {
                text = text.replace(theirs, ours);
            }
        }
        let packs = self.server.dir.path().join("packs").display().to_string();
        let configs = self.server.dir.path().join("configs").display().to_string();
        text.replace("<st2admin token>", &self.server.token)
            .replace("/opt/stackstorm/packs", &packs)
            .replace("/opt/stackstorm/configs", &configs)
    }

    async fn one(&mut self, name: &str, recording: &Recording) {
        let request = &recording.request;
        let base = if request["service"] == "auth" { &self.server.auth } else { &self.server.api };
        let url = format!("{base}{}", self.translate(request["path"].as_str().unwrap()));
        let method: Method = request["method"].as_str().unwrap().parse().unwrap();
        let mut call = self.server.client.request(method, url);
        let query: Vec<(String, String)> = request["query"]
            .as_array()
            .unwrap()
            .iter()
            .map(|pair| (pair[0].as_str().unwrap().to_owned(), self.translate(pair[1].as_str().unwrap())))
            .collect();
        if !query.is_empty() {
            call = call.query(&query);
        }
        for (key, value) in request["headers"].as_object().unwrap() {
            call = call.header(key, self.translate(value.as_str().unwrap()));
        }
        call = match &request["body"] {
            Value::Null => call,
            Value::String(text) => call.body(text.clone()),
            body => call.body(self.translate(&body.to_string())),
        };
        let ours = answer(call.send().await.unwrap()).await;
        let bogus_uid = name == "apikeys/015-disable";
        if ours.status != recording.status {
            let text = &ours.text[..ours.text.len().min(300)];
            self.problems.push(format!("{name}: {} instead of {}: {text}", ours.status, recording.status));
            return;
        }
        let body = serde_json::from_str(&ours.text).unwrap_or_else(|_| Value::from(ours.text.as_str()));
        self.learn(&recording.body, &body);
        let mut differences = Vec::new();
        if BUILT_IN_TYPES.contains(&name) {
            self.compare("", &without_descriptions(&recording.body), &without_descriptions(&body), &mut differences);
        } else {
            self.compare("", &recording.body, &body, &mut differences);
        }
        // The recorded uid had lost the key's hash.
        differences.retain(|text| !bogus_uid || !text.starts_with(".uid"));
        // StackStorm gives actions without an output schema the defaults of the meta-schema, which mean nothing.
        differences.retain(|text| !text.starts_with(".output_schema."));
        // This server has no runners.
        differences.retain(|text| text != ".runners: 0 instead of 14");
        // The pack has grown by an action since it was recorded.
        differences.retain(|text| text != ".actions: 24 instead of 23");
        // Squall has three more types of policies.
        differences.retain(|text| text != ".policy_types: 6 instead of 3");
        self.compare_headers(recording, &ours.headers, &mut differences);
        self.lists += usize::from(self.compare_choice(recording, &body, &ours.headers, &mut differences));
        self.problems.extend(differences.into_iter().map(|text| format!("{name}: {text}")));
    }

    /// Records which names recorded ids and random names have on this server.
    fn learn(&mut self, theirs: &Value, ours: &Value) {
        match (theirs, ours) {
            (Value::Object(theirs), Value::Object(ours)) => {
                for (key, value) in theirs {
                    let Some(other) = ours.get(key) else { continue };
                    let random = matches!(key.as_str(), "id" | "ref" | "key" | "token" | "original_id");
                    match (value, other) {
                        (Value::String(value), Value::String(other)) if random && value != other => {
                            let known = value.len() >= 24 || value.starts_with("core.");
                            if known && !self.ids.contains_key(value) {
                                self.ids.insert(value.clone(), other.clone());
                            }
                        }
                        _ => self.learn(value, other),
                    }
                }
            }
            (Value::Array(theirs), Value::Array(ours)) if theirs.len() == ours.len() => {
                for (theirs, ours) in theirs.iter().zip(ours) {
                    self.learn(theirs, ours);
                }
            }
            _ => {}
        }
    }

    fn compare(&self, path: &str, theirs: &Value, ours: &Value, out: &mut Vec<String>) {
        match (theirs, ours) {
            (Value::Object(theirs), Value::Object(ours)) => {
                for (key, value) in theirs {
                    match ours.get(key) {
                        Some(other) => self.compare(&format!("{path}.{key}"), value, other, out),
                        None => out.push(format!("{path}.{key} is missing ({value})")),
                    }
                }
                // Squall's errors also name the field that is wrong, and its executions their hosts.
                // The view of an action's parameters names those that take hosts.
                let is_own = |key: &str| match key {
                    "field" | "permission" => theirs.contains_key("faultstring"),
                    "hosts" => theirs.contains_key("liveaction"),
                    "host_parameters" => path.is_empty() && theirs.contains_key("parameters"),
                    _ => false,
                };
                let more = ours.keys().filter(|key| !theirs.contains_key(*key) && !is_own(key));
                out.extend(more.map(|key| format!("{path}.{key} is too much")));
            }
            (Value::Array(theirs), Value::Array(ours)) => {
                // Recorded lists contain leftovers; only items that both servers have are compared.
                for (i, ours) in ours.iter().enumerate() {
                    let id = |item: &Value| item.get("ref").or(item.get("name")).or(item.get("id")).cloned();
                    let same = theirs.iter().find(|item| id(item).is_some() && id(item) == id(ours));
                    let same = same.or_else(|| if ours.is_object() { None } else { theirs.get(i) });
                    if let Some(theirs) = same {
                        self.compare(&format!("{path}[{i}]"), theirs, ours, out);
                    }
                }
            }
            (Value::String(theirs), Value::String(ours)) => {
                if !self.same_text(path, theirs, ours) {
                    out.push(format!("{path}: {ours:?} instead of {theirs:?}"));
                }
            }
            (theirs, ours) if theirs == ours => {}
            (theirs, ours) => out.push(format!("{path}: {ours} instead of {theirs}")),
        }
    }

    /// Compares which of the resources that both servers have are in a list. Returns `false` if that can't be told.
    fn compare_choice(
        &self,
        recording: &Recording,
        ours: &Value,
        headers: &reqwest::header::HeaderMap,
        out: &mut Vec<String>,
    ) -> bool {
        let (Value::Array(theirs), Value::Array(ours)) = (&recording.body, ours) else { return false };
        // A full page was cut off, each time at another place.
        let limit = recording.headers["X-Limit"].as_str().and_then(|limit| limit.parse().ok()).unwrap_or(usize::MAX);
        let is_first = recording.request["query"].as_array().unwrap().iter().all(|pair| pair[0] != "offset");
        if theirs.len() >= limit || ours.len() >= limit || !is_first {
            return false;
        }
        let count = ours.len().to_string();
        let uids = |list: &[Value]| -> Option<BTreeSet<String>> {
            list.iter().map(|item| item["uid"].as_str().map(str::to_owned)).collect()
        };
        let (Some(theirs), Some(ours)) = (uids(theirs), uids(ours)) else { return false };
        let lasting = |uids: &BTreeSet<String>| uids.intersection(&self.lasting).cloned().collect::<BTreeSet<_>>();
        let (wanted, got) = (lasting(&theirs), lasting(&ours));
        out.extend(wanted.difference(&got).map(|uid| format!("{uid} is not in the list")));
        out.extend(got.difference(&wanted).map(|uid| format!("{uid} is in the list")));
        let total = headers.get("x-total-count").and_then(|total| total.to_str().ok());
        if total.is_some_and(|total| total != count) {
            out.push(format!("X-Total-Count {total:?} of {count} in the list"));
        }
        true
    }

    fn same_text(&self, path: &str, theirs: &str, ours: &str) -> bool {
        let is_id = |text: &str| text.len() == 24 && text.bytes().all(|b| b.is_ascii_hexdigit());
        let is_time =
            |text: &str| text.len() >= 20 && text.ends_with('Z') && text.contains('T') && text.starts_with("20");
        let leaf = path.rsplit('.').next().unwrap_or_default();
        let random = matches!(leaf, "token" | "key" | "key_hash" | "uid");
        let duplicate = "Tried to save duplicate unique keys (";
        let ciphertext = leaf == "value" && theirs.starts_with("3030303030") && ours.starts_with("3030303030");
        theirs == ours
            || self.translate(theirs) == ours
            || (is_id(theirs) && is_id(ours))
            || (is_time(theirs) && is_time(ours) && theirs.len() == ours.len())
            || (random && theirs.len() == ours.len())
            || (theirs.starts_with(duplicate) && ours.starts_with(duplicate))
            || ciphertext
            || same_first_line(path, theirs, ours)
            || (theirs.starts_with("core.") && ours.starts_with("core.") && theirs.len() == 41 && ours.len() == 41)
            || (leaf == "uid" && theirs.starts_with("trigger:core:") && ours.starts_with("trigger:core:"))
    }

    fn compare_headers(&self, recording: &Recording, ours: &reqwest::header::HeaderMap, out: &mut Vec<String>) {
        let Some(theirs) = recording.headers.as_object() else { return };
        for (name, value) in theirs {
            let other = ours.get(name.as_str()).map(|value| value.to_str().unwrap());
            match (name.as_str(), other) {
                ("Content-Length" | "Warning", _) => {}
                (_, None) => out.push(format!("header {name} is missing ({value})")),
                ("X-Total-Count" | "X-API-URL" | "X-Request-ID" | "ETag" | "Last-Modified", Some(_)) => {}
                ("Set-Cookie", Some(other)) => {
                    let shape = |text: &str| -> Vec<String> {
                        text.split("; ").map(|part| part.split('=').next().unwrap_or_default().to_owned()).collect()
                    };
                    if shape(value.as_str().unwrap()) != shape(other) {
                        out.push(format!("cookie {other} instead of {value}"));
                    }
                }
                // Squall's own headers follow StackStorm's.
                ("Access-Control-Allow-Headers" | "Access-Control-Expose-Headers", Some(other))
                    if other.starts_with(value.as_str().unwrap()) => {}
                (_, Some(other)) if value == other => {}
                (_, Some(other)) => out.push(format!("header {name}: {other} instead of {value}")),
            }
        }
        for name in ["x-total-count", "x-limit", "set-cookie"] {
            let known = theirs.keys().any(|key| key.eq_ignore_ascii_case(name));
            if ours.contains_key(name) && !known {
                out.push(format!("header {name} is too much"));
            }
        }
    }
}

/// Compares the first line, which says what is wrong. StackStorm's text continues with the schema, as Python prints it;
/// Squall's with the field's name or the known values, in parentheses.
fn same_first_line(path: &str, theirs: &str, ours: &str) -> bool {
    path == ".faultstring" && {
        let first = theirs.split("\n\nFailed validating").next().unwrap_or_default();
        ours.strip_prefix(first)
            .is_some_and(|rest| (rest.is_empty() && first != theirs) || (rest.starts_with(" (") && rest.ends_with(')')))
    }
}
