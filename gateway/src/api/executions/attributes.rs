//! The attributes of an execution that a request can choose.

use std::sync::LazyLock;

use api::executions::{Execution, GetExecution};
use model::Object;
use serde::Serialize;

use crate::http::{Attributes, Projection, Route};

pub const ATTRIBUTES: Attributes = Attributes {
    excludable: &["result", "trigger_instance", "status"],
    cut: &["action", "runner", "liveaction", "rule", "trigger", "trigger_type", "trigger_instance"],
    ..Attributes::DEFAULT
};

/// Returns `true` if an execution can have this attribute. The list's route also knows those of rows.
pub fn is_known(name: &str) -> bool {
    static ROUTE: LazyLock<Route> = LazyLock::new(Route::of::<GetExecution>);
    ROUTE.attributes().iter().any(|known| known == name)
}

/// Adds what masking needs of action and runner where only parts of them are requested.
pub fn add_masking_keys(projection: &mut Projection) {
    let paths = &mut projection.include;
    for (top, keys) in [
        ("action", &["uid", "ref", "pack", "parameters", "output_schema"][..]),
        ("runner", &["name", "runner_parameters", "output_key"][..]),
    ] {
        if paths.iter().any(|path| path.split_once('.').is_some_and(|(first, _)| first == top)) {
            paths.extend(keys.iter().map(|key| format!("{top}.{key}")));
        }
    }
}

/// The chosen attributes of an execution. Unlike [`Projection::render`], this doesn't copy the result.
#[derive(Debug, Serialize)]
#[serde(untagged)]
pub enum ChosenAttributes {
    All(Box<Execution>),
    Part(Object),
}

impl ChosenAttributes {
    pub fn new(execution: Execution, projection: &Projection) -> Self {
        if projection.include.is_empty() && projection.exclude.is_empty() {
            return Self::All(Box::new(execution));
        }
        Self::Part(projection.apply(execution.into_object()))
    }
}
