//! Request bodies: text as given, JSON, a form, or one file as a multipart form.

use model::Object;
use pycompat::to_str;
use serde_json::Value;

use crate::runner::AttemptError;

/// The exact content type that makes the body JSON. With a charset appended, the text is sent unchanged.
pub const JSON: &str = "application/json";

pub const FORM: &str = "application/x-www-form-urlencoded";

/// Encoded body, with the content type that it implies.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Body {
    pub bytes: Vec<u8>,
    pub content_type: Option<String>,
}

/// Encodes a text. For the content type [`JSON`], JSON or a Python literal is sent as compact JSON.
pub fn from_text(text: &str, content_type: Option<&str>) -> Result<Body, AttemptError> {
    if content_type != Some(JSON) || text.is_empty() {
        return Ok(Body { bytes: text.as_bytes().to_vec(), content_type: None });
    }
    let value = match serde_json::from_str::<Value>(text) {
        Ok(value) => value,
        Err(error) => pycompat::literal::parse(text)
            .map_err(|_| AttemptError(format!("Failed to parse the body as JSON: {error}")))?,
    };
    Ok(Body { bytes: value.to_string().into_bytes(), content_type: None })
}

/// Encodes fields as a URL-encoded form.
pub fn from_fields(fields: &Object, content_type: Option<&str>) -> Body {
    let form = url::form_urlencoded::Serializer::new(String::new()).extend_pairs(pairs(fields)).finish();
    let kind = content_type.is_none().then(|| FORM.to_owned());
    Body { bytes: form.into_bytes(), content_type: kind }
}

/// Returns the pairs of a form or query. A list repeats its name for each item; nulls are left out.
pub fn pairs(fields: &Object) -> impl Iterator<Item = (&String, String)> {
    fields.iter().flat_map(|(name, value)| {
        let values = value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice);
        values.iter().filter(|value| !value.is_null()).map(move |value| (name, to_str(value)))
    })
}

/// Encodes a file as a multipart form. As in StackStorm, the form field has the file's name.
pub fn from_file(name: &str, content: &str, content_type: Option<&str>) -> Body {
    let boundary = format!("squall{}", uuid::Uuid::new_v4().simple());
    let quoted = name.replace('\\', "\\\\").replace('"', "%22").replace(['\r', '\n'], " ");
    let kind = content_type.map(|kind| format!("Content-Type: {kind}\r\n")).unwrap_or_default();
    let text = format!(
        "--{boundary}\r\nContent-Disposition: form-data; name=\"{quoted}\"; filename=\"{quoted}\"\r\n{kind}\r\n\
         {content}\r\n--{boundary}--\r\n"
    );
    Body { bytes: text.into_bytes(), content_type: Some(format!("multipart/form-data; boundary={boundary}")) }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn json(text: &str) -> Option<String> {
        from_text(text, Some("application/json")).ok().map(|body| String::from_utf8(body.bytes).unwrap())
    }

    #[test]
    fn json_is_made_compact_and_python_becomes_json() {
        assert_eq!(json(r#"{ "a" : 1 }"#).unwrap(), r#"{"a":1}"#);
        assert_eq!(json(r#"{'a': (True, None, "it's"), 'b': 1.5}"#).unwrap(), r#"{"a":[true,null,"it's"],"b":1.5}"#);
        assert_eq!(json("import os"), None);
        assert_eq!(from_text("{ }", Some("text/plain")).unwrap().bytes, b"{ }");
    }
}
