//! The name by which mail servers know this host.

use std::time::Duration;

use dns_lookup::{AddrInfoHints, getaddrinfo};

const LOOKUP_TIMEOUT: Duration = Duration::from_secs(10);
/// `AI_CANONNAME` of `getaddrinfo`.
const WITH_CANONICAL_NAME: i32 = 2;

/// Completes a name that has no domain, as `hostname -f` does. It stays as it is if that fails.
pub async fn qualify(name: &str) -> String {
    if name.contains('.') {
        return name.to_owned();
    }
    let (short, hints) = (name.to_owned(), AddrInfoHints { flags: WITH_CANONICAL_NAME, ..AddrInfoHints::default() });
    let lookup = tokio::task::spawn_blocking(move || {
        getaddrinfo(Some(&short), None, Some(hints)).ok()?.find_map(|found| found.ok()?.canonname)
    });
    let found = tokio::time::timeout(LOOKUP_TIMEOUT, lookup).await.ok().and_then(Result::ok).flatten();
    found.filter(|full| full.contains('.')).unwrap_or_else(|| name.to_owned())
}
