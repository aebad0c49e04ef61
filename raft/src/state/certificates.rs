//! Certificates of removed nodes, which no member accepts any more.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// For each name of a removed node, the time of the removal in seconds since 1970. Certificates of this name that were
/// issued earlier are refused.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RefusedCertificates(BTreeMap<String, u64>);

impl RefusedCertificates {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the names, each with the time of its removal.
    pub fn iter(&self) -> impl Iterator<Item = (&str, u64)> {
        self.0.iter().map(|(name, issued_before)| (name.as_str(), *issued_before))
    }

    pub fn refuse(&mut self, name: &str, issued_before: u64) {
        let time = self.0.entry(name.to_owned()).or_default();
        *time = issued_before.max(*time);
    }

    /// Returns `true` if the certificate of this name and time of issue is that of a removed node.
    pub fn contains(&self, name: &str, issued_at: u64) -> bool {
        self.0.get(name).is_some_and(|issued_before| issued_at < *issued_before)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_certificates_from_before_the_removal_are_refused() {
        let mut refused = RefusedCertificates::default();
        refused.refuse("n1", 100);
        refused.refuse("n1", 50);
        assert!(refused.contains("n1", 99) && !refused.contains("n1", 100) && !refused.contains("n2", 0));
    }
}
