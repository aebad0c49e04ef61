//! Checks of the pools that files name. Whether a pool exists is only known when something is sent to it.

use serde_json::Value;

use super::findings::{Findings, Place};
use super::known::Known;
use super::report::Code;
use super::templates::{self, Scope};

/// Variables that the pool of a sensor can read.
pub const SENSOR_VARIABLES: [&str; 2] = ["st2kv", "config_context"];

/// Checks the pool of the task at `place`, unless it is an expression.
pub fn check_name(pool: Option<&str>, place: &Place, findings: &mut Findings) {
    if let Err(error) =
        domain::executions::pools::check_setting(pool.filter(|pool| !expr::workflow::is_expression(pool)))
    {
        findings.error(Code::InvalidDefinition, place.at("pool"), error.to_string());
    }
}

/// Checks a pool that is a template. It reads these variables, and the configuration of `pack`.
pub fn check_template(
    pool: &Value,
    place: &Place,
    variables: Option<Vec<&str>>,
    pack: &str,
    known: &Known,
    findings: &mut Findings,
) {
    Scope { variables, keeps_invalid_text: false }.check(pool, place, findings);
    templates::check_config(pool, place, pack, known, findings);
}
