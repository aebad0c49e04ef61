//! Checks of routes.

use budget::Budget;
use domain::DomainError;
use model::{Route, Timestamp};

use super::findings::{Findings, Place};
use super::known::Known;
use super::report::Code;
use super::source::{Metadata, PackSource};
use super::templates::{Scope, check_config};
use crate::checks;
use crate::pack_dir::read_object;

pub fn check(route: &Metadata, known: &Known, findings: &mut Findings) {
    let scope = Scope { variables: Some(vec!["st2kv", "config_context"]), keeps_invalid_text: false };
    for field in Route::DESTINATIONS {
        let (settings, place) = (&route.content[field], route.place.at(field));
        scope.check(settings, &place, findings);
        check_config(settings, &place, route.text("/pack"), known, findings);
    }
}

/// Returns `true` if registration ignores a file in `routes/`. Warns if it seems to be meant as a route. Blocks.
pub fn is_ignored(source: &PackSource, file: &str, findings: &mut Findings) -> bool {
    if source.behavior.rejects_invalid_routes {
        return false;
    }
    let (Ok(path), Ok(text)) = (source.files.resolve(file), source.files.text(file)) else { return true };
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
