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
    let mut parts = vec![Vec::from_iter(hosts.split(',').map(|host| base_url(scheme, login, host, path)))];
    let mut count = hosts.split(',').count();
    if count > 1 && hosts.split(',').any(str::is_empty) {
        return Err(invalid("has an empty host in its list"));
    }
    for parameter in query.split('&') {
        match parameter.split_once('=') {
            Some(("target_session_attrs", "any" | "read-write" | "primary")) => {}
            Some(("target_session_attrs", _)) => return Err(invalid("target_session_attrs must allow the primary")),
            Some((key @ ("host" | "hostaddr" | "port"), values)) => {
                // libpq decodes a value before it splits it.
                let values = values.replace("%2C", ",").replace("%2c", ",");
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

/// Returns the URL of one host, ready for parameters. `login` ends with `@`, and `host` may have a port.
fn base_url(scheme: &str, login: &str, host: &str, path: &str) -> String {
    if !host.is_empty() && !host.starts_with(':') {
        return format!("{scheme}://{login}{host}{path}?");
    }
    // Without a host, the driver accepts a login and a port only as parameters.
    let login = login.strip_suffix('@').unwrap_or(login).replace('&', "%26").replace('+', "%2B");
    let (user, password) = login.split_once(':').unwrap_or((&login, ""));
    let given = [("user", user), ("password", password), ("port", host.trim_start_matches(':'))];
    let given = given.into_iter().filter(|(_, value)| !value.is_empty());
    given.fold(format!("{scheme}://{path}?"), |url, (key, value)| format!("{url}{key}={value}&"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn login_without_a_host_becomes_parameters() {
        let expected =
            ["a", "b"].map(|host| format!("postgres:///db?user=me&password=p%2B%26:%40&port=7&host={host}&"));
        assert_eq!(split("postgres://me:p+&:%40@:7/db?host=a%2Cb").unwrap(), expected);
    }
}
