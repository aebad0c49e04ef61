//! Errors that quote parameters. Rule enforcements store them, and show them to users who may not see the execution.

use model::Object;

use crate::executions::record::mask;
use crate::secrets::masking::{Masker, SecretTexts};
use crate::services::catalog::Plan;

/// Number of characters that are kept at each end of a long error. The reason may precede or follow the value.
const KEPT_CHARS: usize = 2_000;

/// Masks `known` and the secret parameters among `quoted`, and leaves out the middle of a long text.
pub(super) fn shown(text: &str, plan: &Plan, quoted: &Object, known: &SecretTexts) -> String {
    let schemas = [Some(&plan.action.parameters), Some(&plan.runner.runner_parameters)];
    let mut secrets = known.clone();
    for (name, masked) in mask::hide_candidates(&plan.action.reference, schemas, quoted).into_iter().flatten() {
        if let Some(clear) = quoted.get(&name) {
            secrets.add_hidden(&masked, clear);
        }
    }
    let mut text = Masker::new(&secrets).mask_text(text);
    let mut starts = text.char_indices().map(|(at, _)| at);
    if let (Some(from), Some(to)) = (starts.nth(KEPT_CHARS), starts.nth_back(KEPT_CHARS - 1)) {
        text.replace_range(from..to, " … ");
    }
    text
}
