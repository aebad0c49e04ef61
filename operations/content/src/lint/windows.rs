//! Checks of the windows that cover one action.

use api::file_schemas::FileKind;
use model::time::window::Window;
use model::{Policy, Timestamp};

use super::findings::Findings;
use super::report::Code;
use super::source::{Metadata, PackSource};

/// 2030-01-01. Without their closed days, windows are the same in every year.
const SAMPLE_START: i64 = 1_893_456_000 * 1_000_000;
const YEAR: i64 = 365 * 24 * 3600 * 1_000_000;

/// Reports actions whose windows are never open together.
pub fn check(source: &PackSource, findings: &mut Findings) {
    let windows = Vec::from_iter(source.of_kind(FileKind::Policy).filter_map(|policy| Some((policy, weekly(policy)?))));
    let mut seen = std::collections::HashSet::new();
    for (policy, _) in windows.iter().take_while(|_| budget::check_time().is_ok()) {
        let action = policy.text("/resource_ref");
        let covering = windows.iter().filter(|(other, _)| Policy::pattern_covers(other.text("/resource_ref"), action));
        let (names, covering): (Vec<_>, Vec<_>) = covering.map(|(other, window)| (other.text("/name"), window)).unzip();
        if seen.insert(action) && never_overlap(&covering) {
            let message = format!(
                "The windows {} are never open together, so \"{action}\" can't start. To allow several times, list them in one window.",
                names.join(" and ")
            );
            findings.warning(Code::PolicyDeadlock, policy.place.at("resource_ref"), message);
        }
    }
}

/// Returns a policy's window without its closed days; `None` if some runs may be exempt from it.
fn weekly(policy: &Metadata) -> Option<Window> {
    let applies = policy.text("/policy_type") == Policy::WINDOW && policy.content["enabled"] != false;
    let mut parameters =
        policy.content["parameters"].as_object().filter(|all| applies && !all.contains_key("exempt"))?.clone();
    parameters.remove("except");
    Window::parse(&parameters).ok()
}

fn never_overlap(windows: &[&Window]) -> bool {
    let mut time = Timestamp::from_micros(SAMPLE_START);
    while budget::check_time().is_ok()
        && let Some(opening) = windows.iter().filter_map(|window| window.closed_until(time)).max()
    {
        if opening.as_micros() > SAMPLE_START + YEAR {
            return true;
        }
        time = opening;
    }
    false
}
