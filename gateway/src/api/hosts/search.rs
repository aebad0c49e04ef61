//! The words that lists of hosts are searched for.

use std::collections::BTreeSet;

pub(super) struct Words(BTreeSet<String>);

impl Words {
    /// Returns `None` for a search without words.
    pub fn parse(search: Option<&str>) -> Option<Self> {
        let words = BTreeSet::from_iter(search?.split_whitespace().map(str::to_lowercase));
        (!words.is_empty()).then_some(Self(words))
    }

    pub fn are_in(&self, text: &str) -> bool {
        let text = text.to_lowercase();
        self.0.iter().all(|word| text.contains(word.as_str()))
    }
}
