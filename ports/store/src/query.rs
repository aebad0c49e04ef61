//! Queries by declared keys.

use model::Key;

use crate::port::Document;

/// A condition on a declared field. All conditions of a query must hold.
#[derive(Debug, Clone, PartialEq)]
pub enum Condition {
    Eq(&'static str, Key),
    /// The field has another value, or none.
    Ne(&'static str, Key),
    In(&'static str, Vec<Key>),
    /// The field has a value, and it is less. The next three need a value too.
    Lt(&'static str, Key),
    Le(&'static str, Key),
    Gt(&'static str, Key),
    Ge(&'static str, Key),
    /// The field has no value, or one that isn't less.
    NotLt(&'static str, Key),
    /// The text starts with this prefix, which has no wildcards.
    Prefix(&'static str, String),
    /// The [list](model::KeyKind::List) includes this text.
    Has(&'static str, String),
    /// The document lacks the field.
    Absent(&'static str),
    Present(&'static str),
    /// The document's id is one of these.
    IdIn(Vec<model::Id>),
    /// The document's id is one of these or between them. Meant for ranges with few documents.
    IdRange(model::Id, model::Id),
    /// The document's id is greater than this one, for paging by id.
    IdAfter(model::Id),
    /// The document meets all conditions of the first list, or all of the second.
    Either(Vec<Condition>, Vec<Condition>),
}

impl Condition {
    /// Returns the conditions of documents that meet all conditions of at least one list.
    pub fn any(alternatives: impl IntoIterator<Item = Vec<Self>>) -> Vec<Self> {
        let is_impossible = |cond: &Self| matches!(cond, Self::In(_, keys) if keys.is_empty());
        let possible = alternatives.into_iter().filter(|conds| !conds.iter().any(is_impossible));
        let joined = possible.reduce(|first, second| vec![Self::Either(first, second)]);
        joined.unwrap_or_else(|| vec![Self::IdIn(Vec::new())])
    }

    /// Returns the condition that a field has one of these texts.
    pub fn among(field: &'static str, texts: impl IntoIterator<Item = impl AsRef<str>>) -> Self {
        Self::In(field, texts.into_iter().map(|text| Key::from(text.as_ref())).collect())
    }

    /// Returns the field that the condition is about; `None` for the id, and for alternatives.
    pub const fn field(&self) -> Option<&'static str> {
        match *self {
            Self::Eq(field, _)
            | Self::Ne(field, _)
            | Self::In(field, _)
            | Self::Lt(field, _)
            | Self::Le(field, _)
            | Self::Gt(field, _)
            | Self::Ge(field, _)
            | Self::NotLt(field, _)
            | Self::Prefix(field, _)
            | Self::Has(field, _)
            | Self::Absent(field)
            | Self::Present(field) => Some(field),
            Self::IdIn(_) | Self::IdRange(..) | Self::IdAfter(_) | Self::Either(..) => None,
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Order {
    Asc(&'static str),
    Desc(&'static str),
}

/// A search in one collection.
///
/// Text is sorted by code points, and integers by value. Documents that lack the field come first in ascending order
/// and last in descending order. Documents with equal values are sorted by id in ascending order, as are all documents
/// if no order is given.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Query {
    pub conds: Vec<Condition>,
    pub order: Vec<Order>,
    /// Maximum number of results; all if `None`. Callers that serve users always set it.
    pub limit: Option<u64>,
    pub offset: u64,
    /// If set, the result ends with the document whose body takes their total beyond this size. Applies only where whole
    /// documents are read.
    pub max_bytes: Option<usize>,
}

/// Size of a page whose documents are parsed together, which can take fifty times as much memory.
pub const PARSED_PAGE_BYTES: usize = 768 << 10;

impl Query {
    pub fn all() -> Self {
        Self::default()
    }

    pub fn filter(cond: Condition) -> Self {
        Self { conds: vec![cond], ..Self::default() }
    }

    pub fn eq(field: &'static str, key: impl Into<Key>) -> Self {
        Self::filter(Condition::Eq(field, key.into()))
    }

    #[must_use]
    pub fn and(mut self, cond: Condition) -> Self {
        self.conds.push(cond);
        self
    }

    #[must_use]
    pub fn order(mut self, order: Order) -> Self {
        self.order.push(order);
        self
    }

    #[must_use]
    pub fn limit(mut self, limit: u64) -> Self {
        self.limit = Some(limit);
        self
    }

    #[must_use]
    pub fn offset(mut self, offset: u64) -> Self {
        self.offset = offset;
        self
    }

    #[must_use]
    pub fn max_bytes(mut self, max_bytes: usize) -> Self {
        self.max_bytes = Some(max_bytes);
        self
    }

    /// Returns `true` if further matches may follow these results, because they have reached the limit or the size.
    pub fn may_have_more(&self, found: &[Document]) -> bool {
        self.limit == Some(found.len() as u64) || self.is_cut(found)
    }

    /// Returns `true` if these results end because of their size.
    pub fn is_cut(&self, found: &[Document]) -> bool {
        self.max_bytes.is_some_and(|max| found.iter().map(|document| document.body.len()).sum::<usize>() > max)
    }
}

/// Returns the smallest text that is greater than every text with this prefix, or `None` if there is none.
pub fn prefix_upper_bound(prefix: &str) -> Option<String> {
    let mut chars: Vec<char> = prefix.chars().collect();
    while let Some(last) = chars.pop() {
        // The next character, if there is one. The code points of surrogates are skipped.
        let next = match last {
            '\u{d7ff}' => Some('\u{e000}'),
            other => char::from_u32(u32::from(other) + 1),
        };
        if let Some(next) = next {
            chars.push(next);
            return Some(chars.into_iter().collect());
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::prefix_upper_bound;

    #[test]
    fn the_end_of_a_prefix_range() {
        assert_eq!(prefix_upper_bound("ab").as_deref(), Some("ac"));
        assert_eq!(prefix_upper_bound("a\u{10ffff}").as_deref(), Some("b"));
        assert_eq!(prefix_upper_bound("\u{d7ff}").as_deref(), Some("\u{e000}"));
        assert_eq!(prefix_upper_bound("\u{10ffff}"), None);
        assert_eq!(prefix_upper_bound(""), None);
    }
}
