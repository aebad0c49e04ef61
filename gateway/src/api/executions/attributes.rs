//! The attributes of an execution that a request can choose.

use std::sync::LazyLock;

use api::executions::{Execution, GetExecution};
use model::Json;
use serde::Serialize;

use crate::http::{Attributes, Projection, Route};

pub const ATTRIBUTES: Attributes = Attributes {
    excludable: &["result", "trigger_instance", "status"],
    // A status would mislead without them.
    mandatory: &["skipped_hosts", "skipped_by_cleanup"],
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
    Part(Json),
}

impl ChosenAttributes {
    pub fn new(execution: Execution, projection: &Projection) -> Self {
        if projection.include.is_empty() && projection.exclude.is_empty() {
            return Self::All(Box::new(execution));
        }
        let mut fields = execution.into_fields();
        let is_cut = |name: &str| {
            ATTRIBUTES.cut.contains(&name)
                && projection.include.iter().any(|path| path.split_once('.').is_some_and(|(top, _)| top == name))
        };
        // Nulls stand for the large attributes, which stay unparsed.
        let large = fields.iter_mut().filter(|(name, field)| field.is_large() && !is_cut(name));
        let large: Vec<(String, Json)> = large.map(|(name, field)| (name.clone(), std::mem::take(field))).collect();
        let mut chosen =
            Json::from(projection.apply(fields.into_iter().map(|(name, field)| (name, field.into_value())).collect()));
        for (name, field) in large.into_iter().filter(|(name, _)| projection.shows(name)) {
            chosen.insert(&name, field);
        }
        Self::Part(chosen)
    }
}
