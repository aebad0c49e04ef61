//! Checks of an approval's parameters that need no installation. The runner, tests and validation share them.

const MAX_TITLE_CHARS: usize = 300;
const MAX_DETAILS_CHARS: usize = 10_000;

/// Reason why people can't read an approval, or can't decide it.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum InvalidApproval {
    #[error("\"title\" is empty.")]
    EmptyTitle,
    #[error("\"{name}\" is longer than the limit of {limit} characters.")]
    TooLong { name: &'static str, limit: usize },
    #[error("Nobody can decide: \"{0}\" is empty. Check its expression, or leave \"{0}\" out to let anyone decide.")]
    EmptyList(&'static str),
    #[error("Nobody can decide: \"users\" lists only the requester, and \"allow_requester\" is false.")]
    OnlyRequester,
}

/// Checks the texts that are known.
pub fn check_texts(title: Option<&str>, details: Option<&str>) -> Result<(), InvalidApproval> {
    if title.is_some_and(|title| title.trim().is_empty()) {
        return Err(InvalidApproval::EmptyTitle);
    }
    for (name, text, limit) in [("title", title, MAX_TITLE_CHARS), ("details", details, MAX_DETAILS_CHARS)] {
        if text.is_some_and(|text| text.chars().count() > limit) {
            return Err(InvalidApproval::TooLong { name, limit });
        }
    }
    Ok(())
}

/// Those who may decide. A list is `None` unless its author meant it as a restriction.
#[derive(Debug, Clone, Copy)]
pub struct Deciders<'a> {
    pub users: Option<&'a [String]>,
    pub roles: Option<&'a [String]>,
    pub allow_requester: bool,
}

impl Deciders<'_> {
    pub fn check(self, is_requester: impl Fn(&str) -> bool) -> Result<(), InvalidApproval> {
        for (name, list) in [("users", self.users), ("roles", self.roles)] {
            if list.is_some_and(|list| list.iter().all(|entry| entry.trim().is_empty())) {
                return Err(InvalidApproval::EmptyList(name));
            }
        }
        if !self.allow_requester && self.users.is_some_and(|users| users.iter().all(|user| is_requester(user))) {
            return Err(InvalidApproval::OnlyRequester);
        }
        Ok(())
    }
}
