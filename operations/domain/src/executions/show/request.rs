//! The request of an HTTP action, for messages about its failure.

use model::Execution;
use serde_json::Value;

use super::view;
use crate::secrets::http_credentials::RUNNER;
use crate::{Result, Services};

const MAX_URL_CHARS: usize = 200;

/// Returns the URL, after the method if the parameters name one. Returns `None` for other actions.
///
/// The URL has no user, password, query or fragment, because these often hold credentials that nothing marks as secret.
pub async fn describe(services: &Services, execution: &Execution) -> Result<Option<String>> {
    if execution.runner_type != RUNNER {
        return Ok(None);
    }
    let parameters = view::parameters_by_name(services, execution).await?;
    let text = |name: &str| parameters.get(name).and_then(Value::as_str);
    let method = text("method").map(|method| format!("{method} ")).unwrap_or_default();
    Ok(text("url").and_then(public_part).map(|url| format!("{method}{url:.MAX_URL_CHARS$}")))
}

/// Returns `None` for a text that isn't clearly a URL, such as a mask.
fn public_part(url: &str) -> Option<String> {
    let (scheme, rest) = url.trim().split_once("://")?;
    let (authority, path) = rest.split_at(rest.find(['/', '?', '#']).unwrap_or(rest.len()));
    // A password with an unescaped delimiter would pass for a port and a path.
    let host = authority.rsplit('@').next()?;
    let port = host.rsplit(']').next()?.split_once(':').map(|(_, port)| port);
    if path.contains('@') && port.is_some_and(|port| port.parse::<u16>().is_err()) {
        return None;
    }
    let path = path.split(['?', '#', ';']).next()?;
    scheme.chars().all(|c| c.is_ascii_alphabetic()).then(|| format!("{scheme}://{host}{path}"))
}

#[cfg(test)]
mod tests {
    use super::public_part;

    #[test]
    fn url_loses_the_parts_that_may_hold_credentials() {
        for (url, expected) in [
            ("http://lb:8080/drain/web1", Some("http://lb:8080/drain/web1")),
            ("https://ana:p@ss@lb/drain?token=abc#key", Some("https://lb/drain")),
            ("https://[::1]:8/users/@ana;session=abc", Some("https://[::1]:8/users/@ana")),
            ("http://lb?next=http://ana:pass@other/", Some("http://lb")),
            ("http://ana:pa/ss@lb/drain", None),
            ("lb/drain?token=abc&next=http://other", None),
            ("********", None),
        ] {
            assert_eq!(public_part(url).as_deref(), expected, "{url}");
        }
    }
}
