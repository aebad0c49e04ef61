//! The script of a workflow's step, which has no file in its pack.

use model::Action;

use super::args::quote;

#[derive(Debug, Clone)]
pub struct StepScript {
    pub text: String,
}

impl StepScript {
    /// With the name of the step, `pkill -f NAME` could end the script itself.
    pub const FILE: &str = "step";

    pub fn of(action: &Action) -> Option<Self> {
        Some(Self { text: action.step_script()?.to_owned() })
    }

    /// Returns the quoted words before the file in a command line. The file itself isn't executed: that fails while a process
    /// that another thread is starting still has it open.
    pub fn interpreter(&self) -> String {
        match self.text.lines().next().and_then(|line| line.strip_prefix("#!")) {
            Some(line) => {
                Vec::from_iter(line.trim().splitn(2, char::is_whitespace).map(|word| quote(word.trim()))).join(" ")
            }
            None => "bash -euo pipefail".to_owned(),
        }
    }
}
