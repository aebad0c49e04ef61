//! Parameters of paths and queries, with StackStorm's types and error texts.

use std::str::FromStr;
use std::sync::Arc;

use axum::extract::RawPathParams;
use axum::extract::rejection::RawPathParamsRejection;
use model::{Id, Object, Timestamp};
use serde::de::DeserializeOwned;
use serde_json::Value;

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

    pub fn values(&self) -> impl Iterator<Item = &str> {
        self.0.iter().map(|(_, value)| value)
    }

    pub fn first(&self) -> Option<&str> {
        self.values().next()
    }
}

/// A field of an endpoint's query type.
#[derive(Debug)]
pub struct QueryParameter {
    pub name: String,
    pub schema: Value,
    kind: Kind,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Kind {
    Text,
    /// A text that may be empty.
    Verbatim,
    Integer,
    /// An integer that counts as absent if it is empty.
    OptionalInteger,
    Flag,
    /// A flag for which being absent differs from `false`.
    OptionalFlag,
    /// A list with commas between its values.
    Separated,
    /// A list with one parameter for each value.
    Repeated,
}

impl QueryParameter {
    /// Returns the properties of a query type's schema.
    pub fn all_of(schema: &Value) -> Vec<Self> {
        let parameter = |(name, declared): (&String, &Value)| {
            let mut schema = declared.clone();
            api::schema::remove_null(&mut schema);
            let kind = match schema["type"].as_str() {
                Some("integer") if schema["allowEmptyValue"] == true => Kind::OptionalInteger,
                Some("integer") => Kind::Integer,
                Some("boolean") if declared["type"].is_array() => Kind::OptionalFlag,
                Some("boolean") => Kind::Flag,
                Some("array") if schema["explode"] == true => Kind::Repeated,
                Some("array") => Kind::Separated,
                _ if schema["allowEmptyValue"] == true => Kind::Verbatim,
                _ => Kind::Text,
            };
            Self { name: name.clone(), schema, kind }
        };
        schema["properties"].as_object().into_iter().flatten().map(parameter).collect()
    }
}

/// The decoded query string. Handlers read it as their endpoint's query type, and other parameters are ignored.
#[derive(Debug, Clone, Default)]
pub struct Query(Vec<(String, String)>);

impl Query {
    pub fn parse(text: Option<&str>) -> Self {
        let pairs = url::form_urlencoded::parse(text.unwrap_or_default().as_bytes());
        Self(pairs.into_owned().collect())
    }

    /// Returns the query as a `T`, whose fields are `parameters`.
    pub(super) fn read<T: DeserializeOwned>(&self, parameters: &[QueryParameter]) -> Result<T> {
        model::input::read(&Value::Object(self.fields(parameters)?))
            .map_err(|error| ApiError::bad_request(format!("Invalid query parameter: {error}")))
    }

    fn fields(&self, parameters: &[QueryParameter]) -> Result<Object> {
        let mut fields = Object::new();
        for QueryParameter { name, kind, .. } in parameters {
            let value: Option<Value> = match kind {
                Kind::Text => self.text(name).map(Value::from),
                Kind::Verbatim => self.raw(name).map(Value::from),
                Kind::OptionalInteger | Kind::OptionalFlag if self.text(name).is_none() => None,
                Kind::Integer | Kind::OptionalInteger => self.integer(name)?.map(Value::from),
                Kind::Flag | Kind::OptionalFlag => Some(self.flag(name)?.into()),
                Kind::Separated => Some(self.list(name).into()),
                Kind::Repeated => Some(self.all(name).collect()),
            };
            fields.extend(value.map(|value| (name.clone(), value)));
        }
        Ok(fields)
    }

    /// Returns the last value of a parameter, as it is.
    pub fn raw(&self, name: &str) -> Option<&str> {
        self.0.iter().rev().find(|(key, _)| key == name).map(|(_, value)| value.as_str())
    }

    pub fn pairs(&self) -> &[(String, String)] {
        &self.0
    }

    /// Returns every value of a parameter that may be repeated.
    fn all(&self, name: &str) -> impl Iterator<Item = &str> {
        self.0.iter().filter(move |(key, _)| key == name).map(|(_, value)| value.as_str())
    }

    /// Like [`Query::raw`], but an empty value counts as absent.
    pub fn text(&self, name: &str) -> Option<&str> {
        self.raw(name).filter(|value| !value.is_empty())
    }

    fn integer(&self, name: &str) -> Result<Option<i64>> {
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
    fn list(&self, name: &str) -> Vec<&str> {
        self.text(name).map(|value| value.split(',').filter(|part| !part.is_empty()).collect()).unwrap_or_default()
    }
}

/// Parses the comma-separated ids of the parameter `name`; `None` if there are none.
pub fn ids(name: &str, list: &str) -> Result<Option<Vec<Id>>> {
    let texts: Vec<&str> = list.split(',').filter(|part| !part.is_empty()).collect();
    if texts.is_empty() {
        return Ok(None);
    }
    if texts.len() > MAX_IDS {
        return Err(ApiError::bad_request(format!("At most {MAX_IDS} ids can be given in \"{name}\".")));
    }
    let ids: Result<Vec<Id>, _> = texts.into_iter().map(str::parse).collect();
    ids.map(Some).map_err(ApiError::bad_request)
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
    fn empty_integer_is_absent_only_where_that_is_allowed() {
        let read = |schema: Value| {
            let parameters = QueryParameter::all_of(&serde_json::json!({"properties": {"n": schema}}));
            Query::parse(Some("n=")).read::<Object>(&parameters).map_err(|error| error.fault)
        };
        assert_eq!(read(serde_json::json!({"type": "integer", "allowEmptyValue": true})), Ok(Object::new()));
        assert_eq!(read(serde_json::json!({"type": "integer"})).unwrap_err(), "Parameter \"n\" is not of type integer");
    }

    #[test]
    fn ids_are_checked() {
        assert!(ids("id", "zzz").unwrap_err().fault.starts_with("'zzz' is not a valid ObjectId"));
    }
}
