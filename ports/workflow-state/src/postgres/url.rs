//! URLs with several hosts, as libpq reads them.

use crate::OpenError;

/// Returns a URL for each host of `postgres://a:5432,b:5433/db` or `postgres:///db?host=a,b&port=5432,5433`. Each
/// ends with `&`, ready for a further parameter.
pub(super) fn split(url: &str) -> Result<Vec<String>, OpenError> {
    let invalid = |reason: &str| OpenError::Config { option: "url", reason: reason.to_owned() };
    let (base, query) = url.split_once('?').unwrap_or((url, ""));
    let Some((scheme, rest)) = base.split_once("://") else { return Ok(vec![url.to_owned()]) };
    let (authority, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
    let (login, hosts) = authority.split_at(authority.rfind('@').map_or(0, |at| at + 1));

    // Each part has one value for all hosts, or one for each.
    let mut parts = vec![Vec::from_iter(hosts.split(',').map(|host| format!("{scheme}://{login}{host}{path}?")))];
    let mut count = hosts.split(',').count();
    if count > 1 && hosts.split(',').any(str::is_empty) {
        return Err(invalid("has an empty host in its list"));
    }
    for parameter in query.split('&') {
        match parameter.split_once('=') {
            Some(("target_session_attrs", "any" | "read-write" | "primary")) => {}
            Some(("target_session_attrs", _)) => return Err(invalid("target_session_attrs must allow the primary")),
            Some((key @ ("host" | "hostaddr" | "port"), values)) => {
                if key != "port" {
                    count = values.split(',').count();
                }
                parts.push(values.split(',').map(|value| format!("{key}={value}&")).collect());
            }
            _ => parts.push(vec![format!("{parameter}&")]),
        }
    }
    if parts.iter().any(|values| values.len() != 1 && values.len() != count) {
        return Err(invalid("has lists of hosts and ports that differ in length"));
    }
    Ok((0..count).map(|host| parts.iter().map(|values| values[host % values.len()].as_str()).collect()).collect())
}
