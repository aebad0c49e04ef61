//! Checks of routes.

use std::io::Read;

use api::file_schemas::FileKind;
use budget::Budget;
use domain::DomainError;
use model::route::NOTIFY_ACTION;
use model::{NamePattern, Route, Timestamp, suggest};
use serde_json::Value;

use super::calls::Call;
use super::findings::{Findings, Place};
use super::known::Known;
use super::report::Code;
use super::source::{Metadata, PackSource};
use super::templates::{Scope, check_config};
use crate::checks;
use crate::pack_dir::read_object;

pub fn check(route: &Metadata, source: &PackSource, known: &Known, findings: &mut Findings) {
    let scope = Scope { variables: Some(vec!["st2kv", "config_context"]), keeps_invalid_text: false };
    for field in Route::DESTINATIONS {
        let (settings, place) = (&route.content[field], route.place.at(field));
        let mut others = settings.clone();
        if let Some(body) = others.as_object_mut().and_then(|all| all.remove("body")) {
            Scope { variables: Some(vec!["st2kv", "config_context", "message"]), ..scope }.check(
                &body,
                &place.at("body"),
                findings,
            );
        }
        scope.check(&others, &place, findings);
        check_config(settings, &place, route.text("/pack"), known, findings);
    }
    if known.packs.get(route.text("/pack")).is_some_and(|pack| pack.routes.is_some()) {
        check_selection(route, source, known, findings);
    }
}

/// Returns the entries of a list of packs or actions that aren't patterns.
pub fn names<'a>(route: &'a Metadata, field: &str) -> Vec<&'a str> {
    let entries = route.content[field].as_array().into_iter().flatten();
    entries.filter_map(Value::as_str).filter(|name| !name.ends_with('*')).collect()
}

/// Warns of packs and actions that the route can never report on.
fn check_selection(route: &Metadata, source: &PackSource, known: &Known, findings: &mut Findings) {
    for pack in names(route, "packs") {
        if known.is_installation && !known.packs.contains_key(pack) {
            let message = format!("The pack \"{pack}\" isn't installed, so the route has nothing to report on it.");
            findings.warning(Code::UnknownPack, route.place.at("packs").word(pack), message);
        }
    }
    let packs = model::texts(route.content.get("packs"));
    let listed = |field: &'static str| names(route, field).into_iter().map(move |action| (field, action));
    for (field, action) in listed("actions").chain(listed("exclude_actions")) {
        let Some((pack, name)) = action.split_once('.') else { continue };
        let place = route.place.at(field).word(action);
        let is_covered = pack == route.text("/pack")
            || packs.iter().any(|pattern| NamePattern::from(pattern.as_str()).matches(pack))
            || source.of_kind(FileKind::Rule).any(|rule| rule.text("/action/ref") == action);
        if let Some(found) = known.packs.get(pack).filter(|found| !found.actions.contains_key(name)) {
            let message =
                format!("The action \"{action}\" doesn't exist.{}", suggest::hint(name, found.actions.keys()));
            findings.warning(Code::UnknownAction, place, message);
        } else if !is_covered && field == "actions" {
            let message = format!("No rule of this pack runs \"{action}\". To report on it, add \"{pack}\" to packs.");
            findings.warning(Code::IgnoredValue, place, message);
        }
    }
}

/// Warns if a call of `core.notify` names a route that its pack doesn't have, or an approval names one that it has.
pub fn check_call(call: &Call, known: &Known, findings: &mut Findings) {
    let is_constant = |route: &&str| !route.contains(['{', '<']);
    let Some(route) = call.input["route"].as_str().filter(is_constant) else { return };
    let routes = route.split_once('.').and_then(|(pack, _)| known.packs.get(pack)?.routes.as_ref());
    let Some(routes) = routes else { return };
    match (call.action.as_str(), routes.iter().any(|known| known == route)) {
        (NOTIFY_ACTION, false) => {
            let message = format!("The route \"{route}\" doesn't exist.{}", suggest::hint(route, routes));
            findings.warning(Code::InvalidParameter, call.input_place.at("route"), message);
        }
        ("core.approve", true) => {
            let message = format!(
                "An approval's \"route\" is only a label for rules. To send approvals through {route}, add \"approval\" to its events."
            );
            findings.hint(Code::IgnoredValue, call.input_place.at("route"), message);
        }
        _ => {}
    }
}

/// The part of a file that is searched for the keys of a route.
const MAX_ROUTE_BYTES: u64 = 1 << 20;

/// Returns `true` if registration ignores a file in `routes/`. Warns if it seems to be meant as a route. Blocks.
pub fn is_ignored(source: &PackSource, file: &str, findings: &mut Findings) -> bool {
    if source.behavior.rejects_invalid_routes {
        return false;
    }
    let Ok(path) = source.files.resolve(file) else { return true };
    let mut bytes = Vec::new();
    if !path.is_file()
        || std::fs::File::open(&path).and_then(|file| file.take(MAX_ROUTE_BYTES).read_to_end(&mut bytes)).is_err()
    {
        return true;
    }
    let text = String::from_utf8_lossy(&bytes);
    let read = || {
        checks::route(&read_object(&path).map_err(DomainError::invalid)?, &source.files.dir.name, Timestamp::default())
    };
    let Err(error) = Budget::within(read) else { return false };
    let has_key = |key: &str| text.contains(&format!("{key}:")) || text.contains(&format!("\"{key}\":"));
    if Route::DESTINATIONS.into_iter().chain(["events"]).any(has_key) {
        let message = format!("The file is ignored, because it isn't a valid route: {error}");
        findings.warning(Code::IgnoredFile, Place::file(file), message);
    }
    true
}
