//! Checks of the keywords `env` and `option` of parameters.

use std::collections::BTreeSet;

use domain::{DomainError, Result};
use model::Action;
use model::runner::Program;
use model::schema::Passing;

/// Fails if the runner would ignore one of these keywords.
pub(super) fn check(action: &Action) -> Result<()> {
    let mut taken = BTreeSet::new();
    for (name, schema) in &action.parameters {
        let Some(passing) = Passing::from_schema(schema).filter(|passing| passing.has_name()) else { continue };
        let problem = if action.capabilities().program != Program::Script {
            "has \"env\" or \"option\", which only local-shell-script and remote-shell-script support"
        } else if Passing::KEYWORDS.iter().filter(|keyword| schema.get(**keyword).is_some()).count() > 1 {
            "can have only one of \"env\", \"option\" and \"position\""
        } else if !taken.insert(passing) {
            "has the same \"env\" or \"option\" as another parameter"
        } else {
            continue;
        };
        return Err(DomainError::Invalid(format!("Parameter \"{name}\" {problem}.")));
    }
    Ok(())
}
