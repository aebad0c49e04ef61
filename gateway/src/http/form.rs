//! URL-encoded and multipart forms. Each field becomes a list of values, without empty ones, as in StackStorm.

use std::convert::Infallible;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use budget::json::VALUE_BYTES;
use bytes::Bytes;
use encoding_rs::Encoding;
use futures::{FutureExt, stream};
use http::StatusCode;
use http::header::CONTENT_DISPOSITION;
use model::Object;
use percent_encoding::percent_decode;
use serde_json::{Value, json};

use super::body::{check_parsed_size, essence, over, refused};
use super::{ApiError, Result, media_type};

const MAX_PARTS: usize = 1000;
/// Fields in which a form can name its charset: that of HTML, and that of PayPal.
const CHARSET_FIELDS: [&[u8]; 2] = [b"_charset_", b"charset"];

pub fn url_encoded(content_type: &str, body: &[u8]) -> Result<Value> {
    let pairs = body.split(|&byte| byte == b'&');
    // A field has a name, a list with room for four values, and a value.
    check_parsed_size(pairs.clone().count() * 6 * VALUE_BYTES)?;
    let pairs = pairs.filter_map(|pair| {
        let mut sides = pair.splitn(2, |&byte| byte == b'=');
        Some((sides.next()?, sides.next().filter(|value| !value.is_empty())?))
    });
    let charset = charset(content_type, pairs.clone());
    let decode = |encoded: &[u8]| {
        let spaced: Vec<u8> = encoded.iter().map(|&byte| if byte == b'+' { b' ' } else { byte }).collect();
        let bytes: Vec<u8> = percent_decode(&spaced).collect();
        media_type::form_text(charset, &bytes).into_owned()
    };
    let mut fields = Object::new();
    for (name, value) in pairs {
        add(&mut fields, decode(name), decode(value).into());
    }
    Ok(fields.into())
}

pub fn multipart(content_type: &str, body: &[u8]) -> Result<Value> {
    // StackStorm reads a URL-encoded form with this content type too.
    if !body.starts_with(b"--") && !body.trim_ascii_end().contains(&b'\n') {
        return url_encoded(content_type, body);
    }
    let boundary =
        media_type::parameter(content_type, "boundary").ok_or_else(|| refused("Content-Type has no boundary"))?;
    // The parser's input and buffer, and the values.
    budget::charge(4 * body.len()).map_err(over)?;
    // The whole body is there, so the parser never waits.
    let parts = read_parts(boundary, body).now_or_never().unwrap_or_else(|| Err(malformed()))?;
    let charset = charset(content_type, parts.iter().map(|part| (part.name.as_bytes(), &part.content[..])));
    let mut fields = Object::new();
    for part in parts.iter().filter(|part| part.filename.is_some() || !part.content.is_empty()) {
        add(&mut fields, part.name.clone(), part.value(charset));
    }
    Ok(fields.into())
}

struct Part {
    name: String,
    filename: Option<String>,
    content_type: Option<String>,
    content: Bytes,
}

impl Part {
    fn is_text_field(&self) -> bool {
        let is_text = self.content_type.as_deref().is_none_or(|label| essence(label).starts_with("text/"));
        is_text && self.filename.is_none() && !self.content.contains(&0)
    }

    /// Returns the text of a field, or an object for a file or other binary content.
    fn value(&self, form_charset: Option<&'static Encoding>) -> Value {
        let own_charset = self.content_type.as_deref().and_then(|label| media_type::charset_of(label, &self.content));
        let charset = own_charset.or(form_charset.filter(|_| self.filename.is_none()));
        let (key, content) = match media_type::text(charset, &self.content) {
            Some(text) if self.filename.is_none() => return text.into(),
            Some(text) => ("text", text.into_owned()),
            None if self.is_text_field() => return media_type::form_text(charset, &self.content).into(),
            None => ("base64", STANDARD.encode(&self.content)),
        };
        json!({"filename": self.filename, "content_type": self.content_type, "size": self.content.len(), key: content})
    }
}

async fn read_parts(boundary: &str, body: &[u8]) -> Result<Vec<Part>> {
    let input = stream::iter([Ok::<_, Infallible>(Bytes::copy_from_slice(body))]);
    let (mut parser, mut parts) = (multer::Multipart::new(input, boundary), Vec::new());
    while let Some(field) = parser.next_field().await.map_err(|_| malformed())? {
        if parts.len() == MAX_PARTS {
            return Err(ApiError::new(
                StatusCode::PAYLOAD_TOO_LARGE,
                format!("The form has more than {MAX_PARTS} parts."),
            ));
        }
        let header = |name: &str| Some(media_type::header_text(field.headers().get(name)?.as_bytes()).into_owned());
        let disposition = header(CONTENT_DISPOSITION.as_str()).unwrap_or_default();
        let transfer_encoding = header("content-transfer-encoding").unwrap_or_default();
        // The parser finds only names that are UTF-8.
        let name = field.name().or_else(|| media_type::parameter(&disposition, "name"));
        let filename = field.file_name().or_else(|| media_type::parameter(&disposition, "filename"));
        parts.push(Part {
            name: name.ok_or_else(|| refused("a part of the form has no name"))?.to_owned(),
            filename: encoded_filename(&disposition).or(filename.map(str::to_owned)).filter(|name| !name.is_empty()),
            content_type: field.content_type().map(ToString::to_string),
            content: transferred(&transfer_encoding, field.bytes().await.map_err(|_| malformed())?)?,
        });
    }
    Ok(parts)
}

/// Decodes a part's `Content-Transfer-Encoding`. Some senders build their forms with mail libraries, which set it.
fn transferred(encoding: &str, content: Bytes) -> Result<Bytes> {
    let decoded = match encoding.trim().to_ascii_lowercase().as_str() {
        "base64" => {
            let letters = Vec::from_iter(content.iter().copied().filter(|byte| !byte.is_ascii_whitespace()));
            STANDARD.decode(letters).ok()
        }
        "quoted-printable" => quoted_printable::decode(&content, quoted_printable::ParseMode::Robust).ok(),
        _ => return Ok(content),
    };
    decoded.map(Bytes::from).ok_or_else(|| refused("a part of the form doesn't match its Content-Transfer-Encoding"))
}

/// Reads `filename*=CHARSET'LANGUAGE'NAME`.
fn encoded_filename(disposition: &str) -> Option<String> {
    let (charset, rest) = media_type::parameter(disposition, "filename*")?.split_once('\'')?;
    let name: Vec<u8> = percent_decode(rest.split_once('\'')?.1.as_bytes()).collect();
    Some(media_type::form_text(Encoding::for_label(charset.as_bytes()), &name).into_owned())
}

/// The parser's own errors may quote the body.
fn malformed() -> ApiError {
    refused("the multipart form is incomplete or malformed, or has another boundary than Content-Type names")
}

fn charset<'a>(
    content_type: &str,
    mut fields: impl Iterator<Item = (&'a [u8], &'a [u8])>,
) -> Option<&'static Encoding> {
    media_type::charset(content_type)
        .or_else(|| Encoding::for_label(fields.find(|(name, _)| CHARSET_FIELDS.contains(name))?.1))
}

fn add(fields: &mut Object, name: String, value: Value) {
    if let Value::Array(values) = fields.entry(name).or_insert_with(|| Value::Array(Vec::new())) {
        values.push(value);
    }
}
