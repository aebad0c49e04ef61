//! Editions, with which a pack opts into better defaults than StackStorm's. Only this file knows what an edition means:
//! all other code reads a [`PackBehavior`].

use std::str::FromStr;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::resource::Object;

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Edition {
    /// StackStorm's behavior.
    #[default]
    First,
    Second,
}

#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error("This release of Squall supports editions 1 and 2, but not edition {0}.")]
pub struct UnknownEditionError(String);

impl FromStr for Edition {
    type Err = UnknownEditionError;

    fn from_str(text: &str) -> Result<Self, UnknownEditionError> {
        match text.trim().parse::<f64>() {
            Ok(1.0) => Ok(Self::First),
            Ok(2.0) => Ok(Self::Second),
            _ => Err(UnknownEditionError(text.to_owned())),
        }
    }
}

impl Edition {
    /// Reads the fields of `pack.yaml`. Returns `None` unless `edition` is a small number: StackStorm ignores the field, so a
    /// pack may use it for something else, such as a year.
    pub fn from_manifest(manifest: &Object) -> Result<Option<Self>, UnknownEditionError> {
        let text = manifest.get("edition").map(pycompat::to_str);
        text.filter(|text| text.trim().parse::<f64>().is_ok_and(|number| number < 100.0))
            .map(|text| text.parse())
            .transpose()
    }

    pub fn behavior(self) -> PackBehavior {
        let is_second = self == Self::Second;
        PackBehavior {
            has_untrusted_results: is_second,
            requires_keys: is_second,
            continues_only_on_success: is_second,
            retries_only_failed_items: is_second,
            keeps_disabled: is_second,
            checks_formats: is_second,
            masks_http_credentials: is_second,
            reuses_connections: is_second,
            renews_inquiries: is_second,
            rejects_invalid_routes: is_second,
        }
    }
}

/// The settings that follow from a pack's manifest. The default is StackStorm's behavior.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct PackBehavior {
    /// The results of the pack's actions, and of all tasks of its workflows, are never evaluated.
    pub has_untrusted_results: bool,
    /// A template fails if it reads a missing key or setting without giving a default.
    pub requires_keys: bool,
    /// A transition without `when` is taken only after a success.
    pub continues_only_on_success: bool,
    pub retries_only_failed_items: bool,
    /// Registration doesn't enable what an operator has disabled.
    pub keeps_disabled: bool,
    /// Parameters must match their `format`.
    pub checks_formats: bool,
    /// `Authorization` headers and OAuth tokens of HTTP requests are secrets.
    pub masks_http_credentials: bool,
    /// The tasks of a workflow share their SSH logins.
    pub reuses_connections: bool,
    /// The response to an inquiry covers the following tasks as an approval does.
    pub renews_inquiries: bool,
    /// Each YAML file in `routes/` must be a route. Otherwise the folder may hold anything.
    pub rejects_invalid_routes: bool,
}

impl PackBehavior {
    pub fn from_manifest(manifest: &Object) -> Result<Self, UnknownEditionError> {
        let mut behavior = Edition::from_manifest(manifest)?.unwrap_or_default().behavior();
        if let Some(Value::Bool(is_untrusted)) = manifest.get("untrusted_results") {
            behavior.has_untrusted_results = *is_untrusted;
        }
        Ok(behavior)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_numbers_are_editions() {
        let read = |edition: Value| Edition::from_manifest(json!({"edition": edition}).as_object().unwrap());
        for second in [json!(2), json!("2"), json!(2.0)] {
            assert_eq!(read(second), Ok(Some(Edition::Second)));
        }
        for other in [json!(null), json!("enterprise"), json!([2])] {
            assert_eq!(read(other), Ok(None));
        }
        assert_eq!(read(json!(2024)), Ok(None));
        assert_eq!(read(json!(3)), Err(UnknownEditionError("3".to_owned())));
    }
}
