//! The settings and datastore keys that a pack's resources read without a default, and the actions that they call.
//!
//! Only names that are written out count. The code of scripts isn't read.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use api::file_schemas::FileKind;
use budget::Budget;
use domain::secrets::external_secrets::reference;
use domain::{Result, Services};
use model::trigger::timer;
use model::{Object, Route};
use regex::Regex;
use serde_json::Value;

use super::findings::Findings;
use super::known::Runners;
use super::report::Severity;
use super::source::{Metadata, PackSource};
use super::workflows::{self, Workflow};
use super::{code, installed, layout};
use crate::error::blocking;
use crate::kind::Kind;
use crate::pack_dir::{PackDir, read_object};

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Need {
    /// A key of the system scope.
    Key(String),
    Setting {
        pack: String,
        name: String,
    },
    /// An action, with the parameters that its caller sets.
    Action {
        reference: String,
        given: BTreeSet<String>,
    },
}

/// A rule, a webhook or a route. These work without a person, who would notice that something is missing.
#[derive(Debug)]
pub struct Automation {
    pub kind: Kind,
    pub name: String,
    /// As its file says.
    pub is_enabled: bool,
    pub is_schedule: bool,
    pub needs: Vec<Need>,
}

#[derive(Debug, Default)]
pub struct ActionNeeds {
    /// Those of each parameter's default.
    defaults: BTreeMap<String, Vec<Need>>,
    workflow: Vec<Need>,
}

impl ActionNeeds {
    /// Returns the needs of a call that sets these parameters.
    pub fn of_call(&self, given: &BTreeSet<String>) -> Vec<Need> {
        let defaults = self.defaults.iter().filter(|(name, _)| !given.contains(*name));
        defaults.flat_map(|(_, needs)| needs).chain(&self.workflow).cloned().collect()
    }
}

#[derive(Debug, Default)]
pub struct PackNeeds {
    pub automations: Vec<Automation>,
    /// By name.
    pub actions: BTreeMap<String, ActionNeeds>,
    pub config_schema: Object,
}

impl PackNeeds {
    /// Reads a pack's files. Invalid ones need nothing; validation reports them.
    pub async fn read(services: &Services, dir: PackDir) -> Result<Self> {
        let runners = installed::known_runners(services)?.runners;
        Ok(blocking(move || Ok(Self::read_blocking(dir, &runners))).await?)
    }

    fn read_blocking(dir: PackDir, runners: &Runners) -> Self {
        let schema = dir.path.join("config.schema.yaml");
        let config_schema = budget::wait::compute_blocking(|| read_object(&schema)).unwrap_or_default();
        let mut needs = Self { config_schema, ..Self::default() };
        let pack = dir.name.clone();
        let findings = &mut Findings::default();
        let mut source = PackSource::read(dir, runners, findings);
        let mut of_workflows = BTreeMap::new();
        for (file, workflow) in workflows::read(&mut source, findings) {
            let document = source.files.mapping(&file, Severity::Warning, findings).unwrap_or_default();
            of_workflows.insert(file, Budget::within(|| of_workflow(&workflow, &document, &pack)));
        }
        for file in &source.metadata {
            Budget::within(|| {
                if file.kind == FileKind::Action {
                    let workflow = layout::entry_point(file).and_then(|path| of_workflows.get(&path).cloned());
                    let action =
                        ActionNeeds { defaults: of_defaults(file, &pack), workflow: workflow.unwrap_or_default() };
                    needs.actions.insert(file.text("/name").to_owned(), action);
                } else {
                    needs.automations.extend(automation(file, &pack));
                }
            });
        }
        needs
    }
}

fn automation(file: &Metadata, pack: &str) -> Option<Automation> {
    let content = &file.content;
    let (kind, needs) = match file.kind {
        FileKind::Rule => (Kind::Rule, of_rule(file)),
        FileKind::Route => {
            (Kind::Route, Route::DESTINATIONS.iter().flat_map(|field| in_templates(&content[*field], pack)).collect())
        }
        FileKind::Webhook => {
            let keys = model::texts(content.get("secret_keys")).into_iter();
            (Kind::Webhook, keys.filter(|key| !reference::occurs_in(key)).map(Need::Key).collect())
        }
        _ => return None,
    };
    Some(Automation {
        kind,
        name: file.text("/name").to_owned(),
        is_enabled: content["enabled"].as_bool().unwrap_or(kind != Kind::Rule),
        is_schedule: timer::TYPES.contains(&file.text("/trigger/type")),
        needs,
    })
}

fn of_rule(rule: &Metadata) -> Vec<Need> {
    let action = rule.text("/action/ref");
    let parameters = &rule.content["action"]["parameters"];
    // The parameters of a rule read the settings of its action's pack.
    let mut needs = in_templates(parameters, action.split('.').next().unwrap_or_default());
    needs.extend(keys_in(&rule.content["criteria"]));
    needs.push(call(action, parameters));
    needs
}

fn of_defaults(action: &Metadata, pack: &str) -> BTreeMap<String, Vec<Need>> {
    let parameters = action.content["parameters"].as_object().into_iter().flatten();
    parameters.map(|(name, schema)| (name.clone(), in_templates(&schema["default"], pack))).collect()
}

fn of_workflow(workflow: &Workflow, document: &Value, pack: &str) -> Vec<Need> {
    // A file of steps also has the action's metadata.
    let is_code = |(field, _): &(&String, &Value)| !["parameters", "description"].contains(&field.as_str());
    let fields = document.as_object().into_iter().flatten().filter(is_code);
    let mut needs = Vec::from_iter(fields.flat_map(|(_, value)| in_templates(value, pack)));
    needs.extend(workflow.required_settings().map(|name| setting(pack, name)));
    // An input that is an expression may set any parameter.
    let calls = workflow.calls.iter().filter(|task| !task.input.is_string());
    needs.extend(calls.map(|task| call(&task.action, &task.input)));
    needs
}

fn call(action: &str, input: &Value) -> Need {
    let given = input.as_object().into_iter().flatten().map(|(name, _)| name.clone());
    Need::Action { reference: action.to_owned(), given: given.collect() }
}

fn setting(pack: &str, name: &str) -> Need {
    Need::Setting { pack: pack.to_owned(), name: name.to_owned() }
}

/// Returns the keys and the settings that the templates in a value read. `pack` is the one of `config_context`.
fn in_templates(value: &Value, pack: &str) -> Vec<Need> {
    let mut needs = keys_in(value);
    each_unguarded_tag(value, &mut |tag| {
        let required = code::keys(tag, "config_context").into_iter().filter(|access| !access.is_optional);
        needs.extend(required.map(|access| setting(pack, access.key)));
    });
    needs
}

/// Returns the keys that the templates in a value read.
pub fn keys_in(value: &Value) -> Vec<Need> {
    static CALL: LazyLock<Regex> = LazyLock::new(|| code::pattern(r#"\bst2kv\( *['"](system\.[^'"]+)['"] *[,)]"#));
    let mut names = BTreeSet::new();
    each_unguarded_tag(value, &mut |tag| {
        names.extend(CALL.captures_iter(tag).map(|call| call[1].to_owned()));
        if tag.starts_with("{{") && tag.contains("st2kv") {
            names.extend(expr::template_names(tag).into_iter().flat_map(|names| names.required_keys));
        }
    });
    let written = names.iter().filter_map(|name| name.strip_prefix("system.")).filter(|name| !name.contains('*'));
    written.map(|name| Need::Key(name.to_owned())).collect()
}

/// Visits the expressions that have no default, in texts that have no condition.
fn each_unguarded_tag(value: &Value, visit: &mut impl FnMut(&str)) {
    static GUARD: LazyLock<Regex> = LazyLock::new(|| code::pattern(r"\b(?:if|or|defined)\b|\bdefault *[(=]"));
    let is_guarded = |tag: &str| GUARD.is_match(&code::without_strings(tag));
    expr::workflow::each_text(value, &mut |text| {
        let tags = Vec::from_iter(code::tags(text).map(|tag| tag.as_str()));
        if !tags.iter().any(|tag| tag.starts_with("{%") && is_guarded(tag)) {
            tags.into_iter().filter(|tag| !is_guarded(tag)).for_each(&mut *visit);
        }
    });
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_reads_without_a_default_are_needs() {
        let key = |name: &str| vec![Need::Key(name.to_owned())];
        for (text, expected) in [
            ("{{ st2kv.system.db.token | decrypt_kv }}", key("db.token")),
            ("if true; then echo {{ st2kv.system['a-b'] }} {{ n or 1 }}; fi", key("a-b")),
            ("{{ st2kv('system.token', decrypt=true) }}", key("token")),
            ("<% st2kv('system.token', decrypt => true) %>", key("token")),
            ("{{ st2kv.system.default_region }}", key("default_region")),
            ("{{ config_context.token }}", vec![setting("shop", "token")]),
            ("<% st2kv('system.token', default => 'a') %>", vec![]),
            ("<% st2kv('system.for_' + ctx(kind)) %>", vec![]),
            ("{{ st2kv.system.token | default('') }}", vec![]),
            ("{{ st2kv.system[name] }} {{ st2kv.user.token }}", vec![]),
            ("{% if st2kv.system.token %}{{ st2kv.system.token }}{% endif %}", vec![]),
            ("{{ config_context.get('token') }} {{ config_context.token or '' }}", vec![]),
            ("st2kv.system.token", vec![]),
        ] {
            assert_eq!(in_templates(&text.into(), "shop"), expected, "{text}");
        }
    }
}
