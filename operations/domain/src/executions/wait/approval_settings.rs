//! Checks of an approval's parameters that need no installation. The runner, tests and validation share them.

use model::ConfigDuration;
use model::rule::flow_control::check_window;
use serde_json::Value;

/// Name of the parameter with the times of reminders, and of the field that keeps them in the result.
pub const REMIND: &str = "remind";

pub(crate) const MAX_TITLE_CHARS: usize = 300;
const MAX_REMINDERS: usize = 20;

/// Reason why people can't read an approval, or can't decide it.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum InvalidApproval {
    #[error("\"title\" is empty.")]
    EmptyTitle,
    #[error("\"title\" is longer than the limit of {MAX_TITLE_CHARS} characters.")]
    LongTitle,
    #[error("Nobody can decide: \"{0}\" is empty. Check its expression, or leave \"{0}\" out to let anyone decide.")]
    EmptyList(&'static str),
    #[error("Nobody can decide: \"users\" lists only the requester, and \"allow_requester\" is false.")]
    OnlyRequester,
    #[error("\"remind\" must be a list of up to {MAX_REMINDERS} durations of at most 90 days, such as [15m, 1h].")]
    Reminders,
}

/// Returns the times from the request to its reminders, in ascending order.
pub fn reminder_delays(remind: Option<&Value>) -> Result<Vec<ConfigDuration>, InvalidApproval> {
    let Some(remind) = remind.filter(|remind| !remind.is_null()) else { return Ok(Vec::new()) };
    let entries =
        remind.as_array().filter(|entries| entries.len() <= MAX_REMINDERS).ok_or(InvalidApproval::Reminders)?;
    let parse =
        |entry: &Value| entry.as_str()?.parse::<ConfigDuration>().ok().filter(|delay| check_window(*delay).is_ok());
    let mut delays = entries.iter().map(parse).collect::<Option<Vec<_>>>().ok_or(InvalidApproval::Reminders)?;
    delays.sort_unstable();
    delays.dedup();
    Ok(delays)
}

/// Checks the title, if it is known.
pub fn check_title(title: Option<&str>) -> Result<(), InvalidApproval> {
    match title {
        Some(title) if title.trim().is_empty() => Err(InvalidApproval::EmptyTitle),
        Some(title) if title.chars().count() > MAX_TITLE_CHARS => Err(InvalidApproval::LongTitle),
        _ => Ok(()),
    }
}

/// Those who may decide. A list is `None` unless its author meant it as a restriction.
#[derive(Debug, Clone, Copy)]
pub struct Deciders<'a> {
    pub users: Option<&'a [String]>,
    pub roles: Option<&'a [String]>,
    pub allow_requester: bool,
}

impl Deciders<'_> {
    /// An empty list restricts nobody, so it is accepted only if the other one names someone.
    pub fn check(self, is_requester: impl Fn(&str) -> bool) -> Result<(), InvalidApproval> {
        let lists = [self.users, self.roles];
        let has_entries = lists.iter().flatten().any(|list| !list.is_empty());
        let [users, roles] = lists.map(|list| list.filter(|list| !has_entries || !list.is_empty()));
        for (name, list) in [("users", users), ("roles", roles)] {
            if list.is_some_and(|list| list.iter().all(|entry| entry.trim().is_empty())) {
                return Err(InvalidApproval::EmptyList(name));
            }
        }
        if !self.allow_requester && users.is_some_and(|users| users.iter().all(|user| is_requester(user))) {
            return Err(InvalidApproval::OnlyRequester);
        }
        Ok(())
    }
}
