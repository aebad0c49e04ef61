//! The stand-ins for a node's time, datastore and configuration.

use std::collections::BTreeSet;

use api::test_files::{TestDatastore, WorkflowTest};
use domain::rendering::pack_config::{fill_defaults, without_unset};
use expr::{ConfigLookup, DecryptError, KeyLookup, KeyRequest, KeySource};
use model::{Object, Scope, Timestamp};
use parking_lot::Mutex;
use serde_json::Value;

use crate::hosts::TestGroups;
use crate::secret_references::with_placeholders;
use crate::{Result, TestedPack};

/// The user for whom workflows and rules run: the default system user.
pub(crate) const USER: &str = "stanley";

const DEFAULT_START: &str = "2030-01-01T00:00:00Z";
/// Maximum number of missing keys that are recorded.
const MAX_MISSING_KEYS: usize = 1000;

pub(crate) fn start_time(now: Option<&str>) -> Result<Timestamp> {
    now.unwrap_or(DEFAULT_START).parse().map_err(|error| format!("now: {error}, such as {DEFAULT_START}"))
}

/// Returns the variables that the templates in an action's parameters can read.
pub(crate) fn template_variables(pack: &TestedPack, config: Option<&Object>, action_context: Value) -> Object {
    let mut config = config.cloned().unwrap_or_default();
    fill_defaults(&mut config, &pack.config_schema);
    Object::from_iter([
        ("action_context".to_owned(), action_context),
        ("config_context".to_owned(), without_unset(config, pack.behavior).into()),
    ])
}

/// Returns the configuration as a workflow sees it: with defaults, and with placeholders for external secrets.
pub(crate) fn workflow_config(pack: &TestedPack, config: Option<&Object>) -> Object {
    let mut config = config.cloned().unwrap_or_default();
    fill_defaults(&mut config, &with_placeholders(pack.config_schema.clone()));
    without_unset(config, pack.behavior)
}

/// The datastore of a test.
#[derive(Debug)]
pub(crate) struct TestKeys<'a> {
    values: Option<&'a TestDatastore>,
    /// The value of `config()` in a workflow.
    config: Object,
    requires_keys: bool,
    pub groups: TestGroups,
    missing: Mutex<BTreeSet<(Scope, String)>>,
    now: Mutex<Option<Timestamp>>,
}

impl<'a> TestKeys<'a> {
    pub fn new(pack: &TestedPack, values: Option<&'a TestDatastore>) -> Self {
        Self {
            values,
            config: Object::new(),
            requires_keys: pack.behavior.requires_keys,
            groups: TestGroups::default(),
            missing: Mutex::default(),
            now: Mutex::default(),
        }
    }

    /// Returns the datastore and the configuration of a workflow's test.
    pub fn for_workflow(pack: &TestedPack, values: Option<&'a TestDatastore>, test: &WorkflowTest) -> Self {
        let groups = TestGroups::new(test.groups.clone().unwrap_or_default());
        Self { config: workflow_config(pack, test.config.as_ref()), groups, ..Self::new(pack, values) }
    }

    /// Sets the value of `now()` in expressions.
    pub fn set_time(&self, now: Timestamp) {
        *self.now.lock() = Some(now);
    }

    /// Returns the keys that were read, but that the test doesn't define.
    pub fn missing(&self) -> Vec<KeyRequest> {
        self.missing.lock().iter().cloned().map(|(scope, name)| KeyRequest { scope, name }).collect()
    }

    /// Returns a sentence about the missing keys, which may explain a failure.
    pub fn hint(&self) -> Option<String> {
        let names: Vec<String> = self.missing().iter().map(key_name).collect();
        (!names.is_empty()).then(|| format!("These keys were read, but aren't in \"datastore\": {}", names.join(", ")))
    }
}

pub(crate) fn key_name(key: &KeyRequest) -> String {
    format!("{}.{}", key.scope.as_str().trim_start_matches("st2kv."), key.name)
}

impl KeySource for TestKeys<'_> {
    fn get(&self, request: &KeyRequest) -> KeyLookup {
        let scope = self.values.and_then(|values| match request.scope {
            Scope::System => values.system.as_ref(),
            Scope::User => values.user.as_ref(),
        });
        match scope.and_then(|scope| scope.get(&request.name)) {
            Some(Value::String(text)) => KeyLookup::Value { value: text.clone(), secret: false },
            Some(Value::Null) => KeyLookup::Absent,
            Some(other) => KeyLookup::Value { value: other.to_string(), secret: false },
            None => {
                let mut missing = self.missing.lock();
                if missing.len() < MAX_MISSING_KEYS && budget::charge(request.name.len()).is_ok() {
                    missing.insert((request.scope, request.name.clone()));
                }
                KeyLookup::Absent
            }
        }
    }

    fn callback_url(&self, signal: &str) -> KeyLookup {
        KeyLookup::Value { value: format!("https://squall.example/callbacks/{signal}"), secret: false }
    }

    fn select_hosts(&self, list: &str, _is_cleanup: bool) -> KeyLookup {
        self.groups
            .expand(list)
            .map_or_else(KeyLookup::Refused, |items| KeyLookup::Value { value: items.join(","), secret: false })
    }

    fn pack_config(&self) -> ConfigLookup<'_> {
        ConfigLookup::Values(&self.config)
    }

    fn requires_keys(&self) -> bool {
        self.requires_keys
    }

    fn simulated_time(&self) -> Option<Timestamp> {
        *self.now.lock()
    }

    /// The secrets of a test are plaintext.
    fn decrypt(&self, ciphertext: &str) -> Result<String, DecryptError> {
        Ok(ciphertext.to_owned())
    }
}
