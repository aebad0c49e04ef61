//! Names of runner types: former ones, which old packs still use, and new ones, which earlier releases don't know.

use domain::{DomainError, Feature, Result, Services};
use model::WorkflowLanguage;

/// Former names, each with the current one.
const RENAMED: [(&str, &str); 7] = [
    ("run-local", "local-shell-cmd"),
    ("run-local-script", "local-shell-script"),
    ("run-remote", "remote-shell-cmd"),
    ("run-remote-script", "remote-shell-script"),
    ("run-python", "python-script"),
    ("http-runner", "http-request"),
    ORCHESTRA,
];

/// The renamed runner type that StackStorm still lists under both names.
pub const ORCHESTRA: (&str, &str) = (WorkflowLanguage::ORCHESTRA, WorkflowLanguage::Orquesta.runner_type());

const MISTRAL: &str = WorkflowLanguage::Mistral.runner_type();

/// Fails if some node may lack the runner type because it isn't upgraded yet.
pub fn require_everywhere(services: &Services, name: &str) -> Result<()> {
    let is_everywhere = !name.starts_with("mistral-") || services.supports(Feature::MISTRAL);
    if is_everywhere { Ok(()) } else { Err(DomainError::MistralNeedsUpgrade) }
}

/// Returns the current name of a runner type. That of the first version of Mistral is rejected.
pub fn current(name: &str) -> Result<&str> {
    if name == "mistral-v1" {
        return Err(DomainError::Invalid(format!(
            "RunnerType {name} is not supported: its workflows must be rewritten for the runner type {MISTRAL} or \
             orquesta"
        )));
    }
    Ok(RENAMED.iter().find(|(old, _)| *old == name).map_or(name, |(_, new)| new))
}
