//! Checks of pack manifests, configuration schemas and configurations.

use api::definitions;
use domain::secrets::external_secrets::reference;
use domain::{DomainError, Result};
use model::resource::to_object;
use model::schema::{SchemaError, ViolationKind, validate, validate_parameters};
use model::{Edition, Id, Object, Pack, Timestamp};
use serde_json::{Value, json};

use super::secret_references::accept_references;
use super::{invalid, text};
use crate::pack_dir::{PackDir, is_pack_ref};

/// Creates the row of a pack from its manifest. A version that is a number is converted to text.
pub fn pack(source: &Object, dir: &PackDir, files: Vec<String>, now: Timestamp) -> Result<Pack> {
    let mut source = source.clone();
    if let Some(Value::Number(version)) = source.get("version") {
        let version = version.to_string();
        source.insert("version".to_owned(), version.into());
    }
    source.retain(|_, value| !value.is_null());
    validate(&definitions::PACK, &Value::Object(source.clone()))?;
    domain::executions::pools::check_setting(text(&source, "pool").as_deref())?;
    let unknown = |text: String| DomainError::InvalidField { field: "edition".to_owned(), text };
    if Edition::from_manifest(&source).map_err(|error| unknown(error.to_string()))?.is_none() {
        source.shift_remove("edition");
    }
    let reference = pack_ref(&source, &dir.name)?;
    let version = text(&source, "version").unwrap_or_default();
    if semver::Version::parse(&version).is_err() {
        return Err(invalid(format!(
            "Pack version \"{version}\" doesn't follow a valid semver format. Valid versions and formats include: \
             0.1.0, 0.2.1, 1.1.0, etc."
        )));
    }
    if source.get("email").is_some_and(|email| email == "") {
        source.remove("email");
    }
    if let Some(email) = text(&source, "email").filter(|email| !email.contains('@')) {
        return Err(invalid(format!("'{email}' is not a 'email'")));
    }
    source.retain(|field, _| definitions::PACK["properties"].get(field).is_some());
    source.extend(to_object(&json!({
        "id": Id::fresh(now),
        "uid": format!("pack:{reference}"),
        "ref": reference,
        "files": files,
        "path": dir.path.display().to_string(),
    })));
    serde_json::from_value(Value::Object(source)).map_err(|error| invalid(error.to_string()))
}

/// Returns the ref of a pack: `ref`, or else the directory's name or the pack's name, whichever is valid first.
fn pack_ref(source: &Object, dir: &str) -> Result<String> {
    let name = text(source, "name").unwrap_or_default();
    if let Some(reference) = text(source, "ref") {
        if !is_pack_ref(&reference) {
            return Err(invalid(format!("'{reference}' does not match '^[a-z0-9_]+$'")));
        }
        return Ok(reference);
    }
    [dir, &name].into_iter().find(|candidate| is_pack_ref(candidate)).map(str::to_owned).ok_or_else(|| {
        invalid(format!(
            "Pack name \"{name}\" contains invalid characters and \"ref\" attribute is not available. You either need \
             to add \"ref\" attribute which contains only word characters to the pack metadata file or update name \
             attribute to contain onlyword characters."
        ))
    })
}

/// Reason why the values of a configuration are rejected.
#[derive(Debug)]
pub(crate) enum ConfigError {
    DecryptsSecret { attribute: String },
    InvalidReference { attribute: String, reason: String },
    Schema(Box<SchemaError>),
}

impl ConfigError {
    /// Returns the error for the author of the values. It may quote them.
    fn with_value(&self, pack: &str, file: &str) -> DomainError {
        match self {
            Self::DecryptsSecret { .. } => self.without_value(pack, file),
            Self::InvalidReference { reason, .. } => self.describe(pack, file, reason),
            Self::Schema(error) => self.describe(pack, file, &error.message),
        }
    }

    /// Returns the error for a log. It leaves out the rejected value, which may be a secret.
    pub(crate) fn without_value(&self, pack: &str, file: &str) -> DomainError {
        let reason: &str = match self {
            Self::DecryptsSecret { .. } => {
                "values specified as \"secret: True\" in config schema are automatically decrypted by default. Use of \
                 \"decrypt_kv\" jinja filter is not allowed for such values."
            }
            Self::InvalidReference { .. } => "the value has an invalid secret reference",
            Self::Schema(error) => match &error.kind {
                ViolationKind::Missing => &error.message,
                ViolationKind::Type(problem) | ViolationKind::Constraint(problem) => &format!("the value {problem}"),
                ViolationKind::Other => "the value doesn't match the schema",
            },
        };
        self.describe(pack, file, reason)
    }

    fn describe(&self, pack: &str, file: &str, reason: &str) -> DomainError {
        let attribute = match self {
            Self::DecryptsSecret { attribute } | Self::InvalidReference { attribute, .. } => attribute,
            Self::Schema(error) => &error.path,
        };
        invalid(format!("Failed validating attribute \"{attribute}\" in config for pack \"{pack}\" ({file}): {reason}"))
    }
}

/// Checks the values of `configs/<pack>.yaml` or of a request, and adds the schema's defaults.
pub fn config_values(schema: &Object, values: &Object, pack: &str, file: &str) -> Result<Object> {
    complete_config(schema, values).map_err(|error| error.with_value(pack, file))
}

/// Like [`config_values`], for callers that choose the form of the error.
pub(crate) fn complete_config(schema: &Object, values: &Object) -> Result<Object, ConfigError> {
    let mut checked = schema.clone();
    for (name, attribute) in checked.iter_mut() {
        let text = values.get(name).and_then(Value::as_str).unwrap_or_default();
        if attribute.get("secret") == Some(&Value::Bool(true)) && text.contains("decrypt_kv") {
            return Err(ConfigError::DecryptsSecret { attribute: name.clone() });
        }
        // Templates are checked when they are rendered.
        if text.contains("{{")
            && let Value::Object(attribute) = attribute
        {
            attribute.remove("type");
            attribute.remove("enum");
        }
    }
    let mut effective = values.clone();
    domain::rendering::pack_config::fill_defaults(&mut effective, schema);
    for (name, value) in &effective {
        if model::has_text(value, &reference::has_unknown_source) {
            tracing::warn!(
                key = name,
                "a pack's setting looks like a secret reference, but stays text: its source isn't vault or file"
            );
        }
        accept_references(checked.get_mut(name).unwrap_or(&mut json!({})), value)
            .map_err(|error| ConfigError::InvalidReference { attribute: name.clone(), reason: error.to_string() })?;
    }
    validate_parameters(&checked, values, true).map_err(|error| ConfigError::Schema(Box::new(error)))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn object(text: &str) -> Object {
        serde_json::from_str(text).unwrap()
    }

    #[test]
    fn errors_for_logs_leave_out_the_value() {
        let schema = object(r#"{"token": {"type": "string", "required": true, "maxLength": 3}}"#);
        for (values, expected) in [
            ("{}", "'token' is a required property"),
            (r#"{"token": 1234}"#, "the value is not of type 'string'"),
            (r#"{"token": "this is not one of yours"}"#, "the value is too long"),
        ] {
            let error = complete_config(&schema, &object(values)).unwrap_err().without_value("p", "f").to_string();
            assert_eq!(
                error,
                format!("Failed validating attribute \"token\" in config for pack \"p\" (f): {expected}")
            );
        }
    }

    #[test]
    fn errors_of_configurations_name_the_attribute() {
        let schema = object(
            r#"{"token": {"type": "string", "required": true}, "retries": {"type": "integer", "default": 3},
                "nested": {"type": "object", "properties": {"port": {"type": "integer"}}}}"#,
        );
        for (values, expected) in [
            (r#"{"retries": 1}"#, "\"token\" in config for pack \"p\" (f): 'token' is a required property"),
            (r#"{"token": "t", "retries": "many"}"#, "\"retries\" in config for pack \"p\" (f): 'many' is not of type"),
            (r#"{"token": "t", "nested": {"port": "x"}}"#, "\"nested.port\" in config for pack \"p\" (f): 'x' is not"),
        ] {
            let error = config_values(&schema, &object(values), "p", "f").unwrap_err().to_string();
            assert!(error.contains(expected), "{error}");
        }
        let filled = config_values(&schema, &object(r#"{"token": "t"}"#), "p", "f").unwrap();
        assert_eq!(filled["retries"], 3);
        let schema = object(
            r##"{"connection": {"type": "object", "properties": {"database": {"type": "string", "required": true}}},
                "connections": {"type": "object", "patternProperties": {"^\\w+$": {"$ref": "#/properties/connection"}}}}"##,
        );
        let values = object(r#"{"connections": {"one": {}}}"#);
        let error = config_values(&schema, &values, "p", "f").unwrap_err().to_string();
        assert!(error.contains("\"connections.one.database\" in config"), "{error}");
        assert!(error.contains("'database' is a required property"), "{error}");
    }
}
