//! The source of one parameter's choices, and the rights with which it is read.

use std::fmt::Display;
use std::sync::{Arc, LazyLock};

use expr::{KeyLookup, KeyRequest, TextCache};
use model::schema::{ChoiceList, ChoiceSource, InvalidChoices};
use model::{Action, OwnedPrincipal, Scope};

use crate::access::rights;
use crate::datastore::DatastoreCaller;
use crate::rendering::authorship::author_of_action;
use crate::{DomainError, Result, Services, rendering};

const MAX_PARSED_KEYS: usize = 128;
const MAX_PARSED_BYTES: usize = 32 << 20;

/// Lists by the value of their key. Each check still reads the key, and so sees its current value and permissions.
static PARSED: LazyLock<TextCache<Result<Arc<ChoiceList>, InvalidChoices>>> = LazyLock::new(|| {
    TextCache::by_size(MAX_PARSED_KEYS, MAX_PARSED_BYTES, |text, parsed| {
        text.len() + parsed.as_ref().map_or(0, |list| list.footprint())
    })
});

fn parse(text: &str) -> Result<Arc<ChoiceList>, InvalidChoices> {
    PARSED.get_or_compile(text, || ChoiceList::parse(&text.into()).map(Arc::new))
}

pub(super) struct Source<'a> {
    pub services: &'a Services,
    /// The action that has the parameter.
    pub action: &'a Action,
    parameter: &'a str,
    from: ChoiceSource<'a>,
    /// The action's team, or its author if roles limit that user. Empty for what an administrator has installed.
    pub readers: Vec<OwnedPrincipal>,
    user: String,
}

impl<'a> Source<'a> {
    pub(super) async fn new(
        services: &'a Services,
        action: &'a Action,
        parameter: &'a str,
        from: ChoiceSource<'a>,
    ) -> Result<Self> {
        let readers = rights::limited(services, &author_of_action(services, action).await?).await?;
        let user = readers.first().map_or_else(|| services.settings.system_user.clone(), ToString::to_string);
        Ok(Self { services, action, parameter, from, readers, user })
    }

    /// Returns the error for a reason that continues the source's name, such as "doesn't exist".
    pub(super) fn failure(&self, reason: impl Display) -> DomainError {
        let Self { parameter, from, .. } = *self;
        let text = format!("The choices of parameter \"{parameter}\" are unavailable: {from} {reason}.");
        DomainError::InvalidField { field: parameter.to_owned(), text }
    }

    pub(super) async fn read_key(&self, name: &str) -> Result<Arc<ChoiceList>> {
        let request = KeyRequest { scope: Scope::System, name: name.to_owned() };
        let reader = DatastoreCaller {
            user: self.readers.first().map_or(self.services.system_user(), OwnedPrincipal::as_principal),
            trusted: self.readers.is_empty(),
        };
        match rendering::lookup(self.services, reader, &self.readers, &request).await? {
            KeyLookup::Value { value, secret: false } => parse(&value).map_err(|error| self.failure(error)),
            KeyLookup::Value { secret: true, .. } => Err(self.failure("is a secret")),
            KeyLookup::Refused(_) => Err(self.failure("may not be read by the action's team or author")),
            KeyLookup::Absent | KeyLookup::Unknown => Err(self.failure("doesn't exist")),
        }
    }

    /// Returns the user in whose name the source is read.
    pub(super) fn user(&self) -> &str {
        &self.user
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_list_is_parsed_once_for_each_value_of_its_key() {
        let hosts: String = (0..10_000).map(|number| format!("web{number}.example.org") + "\n").collect();
        let (list, host) = (parse(&hosts).unwrap(), serde_json::json!("web7.example.org"));
        assert!(list.permits(&host) && Arc::ptr_eq(&list, &parse(&hosts).unwrap()));
        assert!(!parse(&hosts.replace("web7.", "www7.")).unwrap().permits(&host));
    }
}
