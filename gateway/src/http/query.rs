//! Parameters of paths and queries, with StackStorm's types and error texts.

use std::str::FromStr;
use std::sync::Arc;

use axum::extract::RawPathParams;
use axum::extract::rejection::RawPathParamsRejection;
use model::{Id, Timestamp};

use super::{ApiError, Result};

/// Values of `{…}` segments; an error if one isn't UTF-8.
pub type PathParams = Result<RawPathParams, RawPathParamsRejection>;

#[derive(Debug, Clone)]
pub struct Params(pub Arc<RawPathParams>);

impl Params {
    /// Returns a parameter's value; empty if the route has no such segment.
    pub fn get(&self, name: &str) -> &str {
        self.0.iter().find(|(key, _)| *key == name).map_or("", |(_, value)| value)
    }

    pub fn first(&self) -> Option<&str> {
        self.0.iter().next().map(|(_, value)| value)
    }
}

/// The decoded query string. Parameters that no handler asks for are ignored.
#[derive(Debug, Clone, Default)]
pub struct Query(Vec<(String, String)>);

impl Query {
    pub fn parse(text: Option<&str>) -> Self {
        let pairs = url::form_urlencoded::parse(text.unwrap_or_default().as_bytes());
        Self(pairs.into_owned().collect())
    }

    /// Returns the last value of a parameter, as it is.
    pub fn raw(&self, name: &str) -> Option<&str> {
        self.0.iter().rev().find(|(key, _)| key == name).map(|(_, value)| value.as_str())
    }

    /// Returns every value of a parameter that may be repeated.
    pub fn all(&self, name: &str) -> impl Iterator<Item = &str> {
        self.0.iter().filter(move |(key, _)| key == name).map(|(_, value)| value.as_str())
    }

    /// Like [`Query::raw`], but an empty value counts as absent.
    pub fn text(&self, name: &str) -> Option<&str> {
        self.raw(name).filter(|value| !value.is_empty())
    }

    pub fn integer(&self, name: &str) -> Result<Option<i64>> {
        let Some(value) = self.raw(name) else { return Ok(None) };
        match i64::from_str(value.trim()) {
            Ok(number) => Ok(Some(number)),
            Err(_) => Err(ApiError::bad_request(format!("Parameter \"{name}\" is not of type integer"))),
        }
    }

    /// Returns `false` for an absent parameter.
    pub fn flag(&self, name: &str) -> Result<bool> {
        match self.raw(name).unwrap_or("false").to_ascii_lowercase().as_str() {
            "true" | "1" | "yes" | "y" => Ok(true),
            "false" | "0" | "no" | "n" => Ok(false),
            _ => Err(ApiError::bad_request(format!("Parameter \"{name}\" is not of type boolean"))),
        }
    }

    /// Returns the parts of a comma-separated list; none if it is absent.
    pub fn list(&self, name: &str) -> Vec<&str> {
        self.text(name).map(|value| value.split(',').filter(|part| !part.is_empty()).collect()).unwrap_or_default()
    }

    /// Returns the ids of a comma-separated list; `None` if it is absent.
    pub fn ids(&self, name: &str) -> Result<Option<Vec<Id>>> {
        let texts = self.list(name);
        if texts.is_empty() {
            return Ok(None);
        }
        if texts.len() > MAX_IDS {
            return Err(ApiError::bad_request(format!("At most {MAX_IDS} ids can be given in \"{name}\".")));
        }
        let ids: Result<Vec<Id>, _> = texts.into_iter().map(str::parse).collect();
        ids.map(Some).map_err(ApiError::bad_request)
    }
}

/// Maximum number of ids that `id=` accepts.
pub const MAX_IDS: usize = 100;

pub fn timestamp(value: &str) -> Result<Timestamp> {
    // A plus sign of an offset reads as a blank once the query is decoded.
    Timestamp::parse_lenient(value)
        .or_else(|| Timestamp::parse_lenient(&value.replacen(' ', "+", 1)))
        .ok_or_else(|| ApiError::bad_request("Datetime value does not match expected format."))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn types() {
        let query = Query::parse(Some("limit=-0&bad=abc&flag=Yes&no=N&list=a,b,,c&empty="));
        assert_eq!(query.integer("limit").unwrap(), Some(0));
        assert_eq!(query.integer("bad").unwrap_err().fault, "Parameter \"bad\" is not of type integer");
        assert!(query.flag("flag").unwrap());
        assert!(!query.flag("no").unwrap());
        assert_eq!(query.flag("bad").unwrap_err().fault, "Parameter \"bad\" is not of type boolean");
        assert_eq!(query.list("list"), ["a", "b", "c"]);
        assert_eq!(query.text("empty"), None);
    }

    #[test]
    fn ids_are_checked() {
        let query = Query::parse(Some("id=zzz"));
        assert!(query.ids("id").unwrap_err().fault.starts_with("'zzz' is not a valid ObjectId"));
    }
}
