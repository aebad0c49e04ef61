//! The parameters that name the hosts on which an action acts.

use model::runner::{Capabilities, Control};
use model::{Object, has_text};
use serde_json::{Value, json};

/// Returns the schemas of the parameters that have `format: host` at some depth. That of a remote runner gets it here,
/// because its definition is StackStorm's.
pub(super) fn host_parameters(runner: &str, parameters: &Object) -> Object {
    let of_runner = Capabilities::of_runner(runner).parameters().filter(|(_, control)| *control == Control::Hosts);
    let may_mark = |schema: &Value| ["format", "host"].iter().all(|word| has_text(schema, &|text| text == *word));
    let marked = parameters.iter().filter(|(_, schema)| may_mark(schema));
    let marked = marked.map(|(name, schema)| (name.clone(), schema.clone()));
    marked.chain(of_runner.map(|(name, _)| (name.to_owned(), json!({"format": "host"})))).collect()
}
