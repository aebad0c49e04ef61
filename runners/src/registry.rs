//! Registry of runners: one line for each runner type.

use std::collections::HashMap;
use std::sync::Arc;

use model::execution::remote_work::PLAYBOOK_ACTION;
use model::route::NOTIFY_ACTION;
use serde_json::Value;

use crate::runner::Runner;
use crate::{
    announcement, approval, chat_result, http_request, inquirer, local_shell, mistral_api, noop, notify,
    pack_management, playbook, python_script, remote, waits, winrm,
};

/// Runners by the name of their runner type.
pub struct Registry {
    runners: HashMap<String, Arc<dyn Runner>>,
    /// Runners of single actions by ref, which take precedence over the runner of the action's type.
    native: HashMap<&'static str, Arc<dyn Runner>>,
}

/// Declaration of a runner type (JSON, see runners/README.md), and its runner.
type Entry = (&'static str, Arc<dyn Runner>);

fn entries() -> [Entry; 18] {
    [
        (include_str!("noop/runner_type.json"), Arc::new(noop::Noop)),
        (include_str!("announcement/runner_type.json"), Arc::new(announcement::Announcement)),
        (include_str!("local_shell/local_shell_cmd.json"), Arc::new(local_shell::LocalShell::Cmd)),
        (include_str!("local_shell/local_shell_script.json"), Arc::new(local_shell::LocalShell::Script)),
        (include_str!("python_script/runner_type.json"), Arc::new(python_script::PythonScript)),
        (include_str!("http_request/runner_type.json"), Arc::new(http_request::HttpRequest)),
        (include_str!("inquirer/runner_type.json"), Arc::new(inquirer::Inquirer)),
        (include_str!("approval/runner_type.json"), Arc::new(approval::ApprovalRunner)),
        (include_str!("waits/wait.json"), Arc::new(waits::WaitRunner)),
        (include_str!("waits/signal.json"), Arc::new(waits::SignalRunner)),
        (include_str!("mistral_api/runner_type.json"), Arc::new(mistral_api::MistralApi)),
        (include_str!("remote/remote_shell_cmd.json"), Arc::new(remote::RemoteShell::Cmd)),
        (include_str!("remote/remote_shell_script.json"), Arc::new(remote::RemoteShell::Script)),
        (include_str!("remote/reboot/runner_type.json"), Arc::new(remote::reboot::Reboot)),
        (include_str!("remote/copy/runner_type.json"), Arc::new(remote::copy::FileCopy)),
        (include_str!("winrm/winrm_cmd.json"), Arc::new(winrm::Winrm::Cmd)),
        (include_str!("winrm/winrm_ps_cmd.json"), Arc::new(winrm::Winrm::PsCmd)),
        (include_str!("winrm/winrm_ps_script.json"), Arc::new(winrm::Winrm::PsScript)),
    ]
}

/// Returns the declarations of this crate's runner types.
pub fn declarations() -> Vec<&'static str> {
    entries().into_iter().map(|(declaration, _)| declaration).collect()
}

/// Returns the name in a declaration, or an empty one if the JSON is invalid; a test checks those of this crate.
fn name_of(declaration: &str) -> String {
    let declared: Value = serde_json::from_str(declaration).unwrap_or_default();
    declared["name"].as_str().unwrap_or_default().to_owned()
}

impl Default for Registry {
    fn default() -> Self {
        let runners = entries().into_iter().map(|(declaration, runner)| (name_of(declaration), runner));
        let packs: Arc<dyn Runner> = Arc::new(pack_management::PackManagement);
        let mut native: HashMap<_, _> =
            pack_management::ACTIONS.split(' ').map(|action| (action, packs.clone())).collect();
        native.insert(chat_result::ACTION, Arc::new(chat_result::ChatResult));
        native.insert(NOTIFY_ACTION, Arc::new(notify::Notify));
        native.insert(model::host::login_test::TEST_ACTION, Arc::new(remote::test_host::TestHost));
        native.insert(PLAYBOOK_ACTION, Arc::new(playbook::Playbook));
        native.insert(remote::wait_for_ssh::ACTION, Arc::new(remote::wait_for_ssh::WaitForSsh));
        Self { runners: runners.collect(), native }
    }
}

impl Registry {
    /// Adds a runner, or replaces the one for the same type. For runners that need more than this crate provides.
    #[must_use]
    pub fn with(mut self, declaration: &'static str, runner: Arc<dyn Runner>) -> Self {
        self.runners.insert(name_of(declaration), runner);
        self
    }

    /// Returns the runner for an action: its own one, or else that of its runner type.
    pub fn get(&self, action: &str, runner_type: &str) -> Option<&Arc<dyn Runner>> {
        self.native.get(action).or_else(|| self.runners.get(runner_type))
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use model::runner::Capabilities;
    use model::{RunnerType, Timestamp};

    use super::*;
    use crate::workflows::{ACTION_CHAIN, MISTRAL, ORQUESTA};

    #[test]
    fn every_runner_declares_what_each_parameter_controls() {
        for declaration in declarations().into_iter().chain([ORQUESTA, ACTION_CHAIN, MISTRAL]) {
            let runner = RunnerType::from_declaration(declaration, Timestamp::default()).unwrap();
            let declared = Capabilities::declared(&runner.name).expect(&runner.name).parameters().map(|(name, _)| name);
            let existing = runner.runner_parameters.keys().map(String::as_str);
            assert_eq!(BTreeSet::from_iter(declared), BTreeSet::from_iter(existing), "{}", runner.name);
        }
    }

    #[test]
    fn runner_declarations_can_be_parsed() {
        for declaration in declarations() {
            let declared = RunnerType::from_declaration(declaration, Timestamp::from_micros(0)).unwrap();
            assert!(!declared.name.is_empty() && declared.enabled, "{declared:?}");
            model::schema::check_parameter_schemas(&declared.runner_parameters).unwrap();
            assert!(Registry::default().runners.contains_key(&declared.name));
        }
    }
}
