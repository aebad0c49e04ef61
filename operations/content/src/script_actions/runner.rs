//! The runner of a script, and the values of its parameters.

use std::sync::LazyLock;

use api::script_actions::{ScriptAction, ScriptLanguage};
use model::runner::{Capabilities, Control};
use model::{ConfigDuration, Object, RunnerType, Timestamp};
use regex::Regex;
use serde_json::{Value, json};

use super::filled;
use super::problems::Problems;
use super::script::Script;
use super::settings::setting_template;
use crate::lint::code::pattern;

pub const DEFAULT_TIMEOUT: &str = "1h";
const MAX_TIMEOUT: ConfigDuration = ConfigDuration::days(365);

pub const REMOTE: &str = "remote-shell-script";

pub const fn name(action: &ScriptAction) -> &'static str {
    if action.remote.is_some() { REMOTE } else { "local-shell-script" }
}

/// Returns the schemas of the runner's parameters.
pub fn parameter_schemas(action: &ScriptAction, declarations: &[&str]) -> Object {
    let mut all = declarations.iter().filter_map(|text| RunnerType::from_declaration(text, Timestamp::default()).ok());
    all.find(|runner| runner.name == name(action)).map(|runner| runner.runner_parameters).unwrap_or_default()
}

/// Returns the lines of YAML that set the runner's parameters.
pub fn fixed_values(action: &ScriptAction, runner: &Object, script: &Script, problems: &mut Problems) -> String {
    let fixed = Capabilities::of_runner(name(action)).parameters().filter(|(_, control)| is_fixed(*control));
    let defaults = fixed.filter_map(|(name, _)| Some((name.to_owned(), runner.get(name)?["default"].clone())));
    let mut values: Object = defaults.collect();
    let mut set = |name: &str, value: Value| drop(values.insert(name.to_owned(), value));
    set("timeout", problems.check("timeout", timeout(filled(&action.timeout).unwrap_or(DEFAULT_TIMEOUT))).into());
    set("sudo", action.sudo.into());
    if script.language == Some(ScriptLanguage::Python) {
        // The log shows lines as they are printed, and values and output are UTF-8 whatever the host's locale is.
        set("env", json!({"PYTHONUNBUFFERED": "1", "PYTHONUTF8": "1"}));
    }
    let mut lines = String::new();
    if let Some(remote) = &action.remote {
        set("hosts", problems.check("remote.hosts", hosts(&remote.hosts)).into());
        if let Some(key) = filled(&remote.key_setting) {
            set("private_key", problems.check("remote.key_setting", setting_template(key)).into());
        }
        if remote.hosts.is_empty() {
            values.shift_remove("hosts");
            lines.push_str("  hosts: {title: Hosts, required: true}\n");
        }
    }
    lines.push_str("  # Settings of the runner, which people who run the action can't change.\n");
    for (name, value) in values {
        lines.push_str(&format!("  {name}: {{default: {}, immutable: true}}\n", pycompat::json::dumps(&value)));
    }
    lines
}

/// Returns `true` for the time limit, and for what would let a caller run other code, elsewhere or as someone else.
const fn is_fixed(control: Control) -> bool {
    match control {
        Control::Setting => true,
        // It has no effect, because each option names its own dashes.
        Control::OptionPrefix => false,
        other => other.reach().is_some(),
    }
}

fn timeout(text: &str) -> Result<String, String> {
    match text.parse::<ConfigDuration>() {
        Ok(duration) if (ConfigDuration::secs(1)..=MAX_TIMEOUT).contains(&duration) => Ok(duration.to_string()),
        _ => Err(format!("Enter a time with a unit, from 1s to {MAX_TIMEOUT}, such as 30m or 2h.")),
    }
}

fn hosts(hosts: &[String]) -> Result<String, String> {
    static HOST: LazyLock<Regex> = LazyLock::new(|| {
        pattern(r"^(?:[[:word:]][[:word:].@-]*@)?(?:[[:word:]][[:word:].-]*|\[[[:xdigit:]:.]+\])(?::([0-9]+))?$")
    });
    let is_valid = |host: &str| {
        (model::host::selector::has_selector(host) && !host.contains([',', '\n']))
            || HOST
                .captures(host)
                .is_some_and(|found| found.get(1).is_none_or(|port| port.as_str().parse::<u16>().is_ok()))
    };
    match hosts.iter().find(|host| !is_valid(host)) {
        Some(host) => {
            Err(format!("\"{host:.100}\" isn't a host. Write group:web, web1, deploy@web2:2222 or [2001:db8::1]."))
        }
        None => Ok(hosts.join(",")),
    }
}
