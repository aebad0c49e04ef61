//! Selectors such as `group:web,-host:web3`. Every other item of a list is a plain address.

use std::fmt;

use serde_json::Value;

use super::is_name;
use crate::origin::{Chooser, Form, Marks};

/// Start of the uid of a group.
pub const GROUP_KIND: &str = "host_group";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Selector<'a> {
    Host(&'a str),
    Group(&'a str),
}

/// An item of a list of hosts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum HostItem<'a> {
    Included(Selector<'a>),
    Excluded(Selector<'a>),
    Plain(&'a str),
}

impl<'a> Selector<'a> {
    pub fn parse(text: &'a str) -> Option<Self> {
        match text.split_once(':').filter(|(_, name)| is_name(name))? {
            ("host", name) => Some(Self::Host(name)),
            ("group", name) => Some(Self::Group(name)),
            _ => None,
        }
    }

    /// Returns the name in `host:NAME`.
    pub fn host_in(text: &'a str) -> Option<&'a str> {
        if let Self::Host(name) = Self::parse(text)? { Some(name) } else { None }
    }

    /// Returns the resource that grants name.
    pub fn uid(self) -> String {
        match self {
            Self::Host(_) => self.to_string(),
            Self::Group(name) => format!("{GROUP_KIND}:{name}"),
        }
    }
}

impl fmt::Display for Selector<'_> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Host(name) => write!(formatter, "host:{name}"),
            Self::Group(name) => write!(formatter, "group:{name}"),
        }
    }
}

impl<'a> HostItem<'a> {
    /// Splits a list at commas and line breaks.
    pub fn split(list: &'a str) -> impl Iterator<Item = Self> {
        list.split([',', '\n']).map(str::trim).filter(|item| !item.is_empty()).map(|item| {
            let excluded = || item.strip_prefix('-').and_then(Selector::parse).map(Self::Excluded);
            Selector::parse(item).map(Self::Included).or_else(excluded).unwrap_or(Self::Plain(item))
        })
    }
}

pub fn has_selector(list: &str) -> bool {
    HostItem::split(list).any(|item| !matches!(item, HostItem::Plain(_)))
}

/// Returns a text as it is, and an array of texts with commas between them. A null in an array names no host.
pub fn list_in(value: &Value) -> Option<String> {
    let Some(items) = value.as_array() else { return value.as_str().map(str::to_owned) };
    Some(items.iter().filter(|item| !item.is_null()).map(Value::as_str).collect::<Option<Vec<_>>>()?.join(","))
}

/// Returns the items that users have chosen wholly or in part. `value` is a list of hosts, or an array of such lists.
/// An item is left out if a user has only completed the author's selector with a permitted value, as in
/// `host:web{{ number }}`. The author's right to the host applies then.
pub fn chosen_items<'v>(value: &'v Value, marks: &Marks) -> Vec<HostItem<'v>> {
    match value {
        Value::String(list) => {
            let spans = marks.spans(list);
            let mut next = 0;
            let is_chosen = |item: &&str| {
                let start = next;
                next += item.len() + 1;
                let kind_end = start + item.find(':').unwrap_or(item.len());
                spans.iter().any(|span| {
                    let is_lent = matches!((span.by, span.form), (Chooser::Limited(_), Form::Permitted(_)));
                    let end = if is_lent { kind_end } else { start + item.len() };
                    span.range.start < end && start < span.range.end
                })
            };
            list.split([',', '\n']).filter(is_chosen).flat_map(HostItem::split).collect()
        }
        Value::Array(lists) => {
            lists.iter().enumerate().flat_map(|(at, list)| chosen_items(list, &marks.member(&at.to_string()))).collect()
        }
        _ => Vec::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_well_formed_items_are_selectors() {
        let items = Vec::from_iter(HostItem::split(" group:web ,\n-host:web.3,,db"));
        let expected = [
            HostItem::Included(Selector::Group("web")),
            HostItem::Excluded(Selector::Host("web.3")),
            HostItem::Plain("db"),
        ];
        assert_eq!(items, expected);
        for plain in
            ["@web", "%web", "tag=web", "group:34060", "host:+22", "group:web:prod", "ana@host:a", "host:", "--host:a"]
        {
            assert!(!has_selector(plain), "{plain}");
        }
    }
}
