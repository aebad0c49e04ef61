//! Checks of the sources from which parameters take their choices.

use api::file_schemas::FileKind;
use domain::{Result, Services, datastore};
use model::Scope;
use model::schema::ChoiceSource;
use serde_json::Value;

use super::calls::Call;
use super::findings::{Findings, Place};
use super::known::Known;
use super::report::Code;
use super::source::PackSource;

/// Returns the sources that the pack's actions name, each with the place of its `choices`.
pub fn sources(pack: &PackSource) -> Vec<(ChoiceSource<'_>, Place)> {
    let mut sources = Vec::new();
    for file in pack.of_kind(FileKind::Action) {
        for (name, schema) in file.content["parameters"].as_object().into_iter().flatten() {
            if let Some(source) = ChoiceSource::of(schema) {
                sources.push((source, file.place.at(format_args!("parameters.{name}.choices"))));
            }
        }
    }
    sources
}

/// Reports actions that can't run without parameters, as they must to list choices.
pub fn check_actions(pack: &PackSource, known: &Known, findings: &mut Findings) {
    for (source, place) in sources(pack) {
        if let ChoiceSource::Action(action) = source {
            Call::new(action, Value::Null, &place, ["action", "action"]).check(None, false, known, findings);
        }
    }
}

/// Reports secrets among the keys that the reader of the findings may know of. A missing key may be set later.
pub async fn check_keys(
    services: &Services,
    pack: &PackSource,
    is_visible: impl Fn(&str) -> bool + Send,
    findings: &mut Findings,
) -> Result<()> {
    for (source, place) in sources(pack) {
        let ChoiceSource::Key(name) = source else { continue };
        if is_visible(name) && datastore::get(services, Scope::System, "", name).await?.is_some_and(|key| key.secret) {
            let message = format!("The key \"{name}\" is a secret, so it can't list choices.");
            findings.error(Code::NotPermitted, place.at("key"), message);
        }
    }
    Ok(())
}
