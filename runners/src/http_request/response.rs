//! Responses, turned into results.

use std::collections::HashMap;
use std::io::Read;
use std::time::Duration;

use encoding_rs::Encoding;
use flate2::read::{DeflateDecoder, MultiGzDecoder, ZlibDecoder};
use http::Response;
use http::header::{CONTENT_ENCODING, CONTENT_TYPE, HeaderMap};
use http_body_util::BodyExt;
use hyper::body::Incoming;
use model::{Json, Object, Status};
use serde_json::json;

use super::CallError;
use super::activity::ActivityMonitor;
use crate::runner::AttemptOutcome;

pub async fn read(
    answer: Response<Incoming>,
    activity: &ActivityMonitor,
    timeout: Duration,
    limit: usize,
) -> Result<AttemptOutcome, CallError> {
    let (head, mut body) = answer.into_parts();
    let mut bytes = Vec::new();
    while let Some(frame) = activity.with_idle_timeout(timeout, body.frame()).await? {
        // Any other frame holds trailers.
        if let Ok(data) = frame?.into_data() {
            if bytes.len() + data.len() > limit {
                return Err(too_large(limit));
            }
            bytes.extend_from_slice(&data);
        }
    }
    let (code, headers, names) = (head.status.as_u16(), head.headers, activity.names());
    let parse = move || {
        let bytes = unpacked(bytes, &headers, limit)?;
        let content_type = headers.get(CONTENT_TYPE).and_then(|value| value.to_str().ok()).unwrap_or("");
        let is_json = content_type.split(';').next().is_some_and(|kind| kind.trim() == "application/json");
        let text = decode(&bytes, charset(content_type).as_deref());
        let parsed = if is_json { model::resource::stored_json::parse_input(&text) } else { None };
        let is_parsed = parsed.is_some();
        let body = parsed.unwrap_or_else(|| text.into());
        let status = if (200..=206).contains(&code) { Status::Succeeded } else { Status::Failed };
        let headers = header_object(&headers, &names);
        let mut result =
            Json::from(json!({"status_code": code, "body": null, "parsed": is_parsed, "headers": headers}));
        result.insert("body", body);
        Ok::<_, CallError>(AttemptOutcome::new(status, result))
    };
    // A long body takes a while to unpack and parse.
    tokio::task::spawn_blocking(parse).await?
}

fn too_large(limit: usize) -> CallError {
    let text = format!(
        "the body of the response is larger than runners.max_output_size = {limit} bytes: raise the limit, or \
         request less data"
    );
    CallError::Failed(text)
}

/// Decodes the body by `Content-Encoding`, last encoding first. Stops at the first unknown one.
fn unpacked(mut bytes: Vec<u8>, headers: &HeaderMap, limit: usize) -> Result<Vec<u8>, CallError> {
    let encodings: Vec<&str> = headers.get_all(CONTENT_ENCODING).iter().filter_map(|one| one.to_str().ok()).collect();
    for encoding in encodings.join(",").rsplit(',') {
        // Responses to HEAD have no body.
        if bytes.is_empty() {
            break;
        }
        bytes = match encoding.trim().to_ascii_lowercase().as_str() {
            "" | "identity" => bytes,
            "gzip" | "x-gzip" => bounded(MultiGzDecoder::new(&*bytes), limit)?,
            // Some servers send raw deflate data without the zlib header.
            "deflate" if is_zlib(&bytes) => bounded(ZlibDecoder::new(&*bytes), limit)?,
            "deflate" => bounded(DeflateDecoder::new(&*bytes), limit)?,
            _ => break,
        };
    }
    Ok(bytes)
}

/// Returns `true` if the data begins with a zlib header (RFC 1950).
fn is_zlib(bytes: &[u8]) -> bool {
    matches!(bytes, [method, flags, ..] if method & 0x0f == 8 && u16::from_be_bytes([*method, *flags]) % 31 == 0)
}

fn bounded(packed: impl Read, limit: usize) -> Result<Vec<u8>, CallError> {
    let mut bytes = Vec::new();
    let read = packed.take(limit as u64 + 1).read_to_end(&mut bytes);
    read.map_err(|error| CallError::Failed(format!("the body of the response can't be unpacked: {error}")))?;
    if bytes.len() > limit { Err(too_large(limit)) } else { Ok(bytes) }
}

fn charset(content_type: &str) -> Option<String> {
    let charset = content_type.split(';').skip(1).find_map(|part| {
        let (name, value) = part.split_once('=')?;
        name.trim().eq_ignore_ascii_case("charset").then(|| value.trim().trim_matches('"').to_ascii_lowercase())
    });
    // HTTP's default for text is Latin-1, as in Python's `requests`; `decode` still prefers valid UTF-8.
    charset.or_else(|| content_type.starts_with("text/").then(|| "iso-8859-1".to_owned()))
}

fn decode(bytes: &[u8], charset: Option<&str>) -> String {
    let is_latin = matches!(charset, Some("iso-8859-1" | "latin-1" | "latin1" | "us-ascii"));
    let other = charset.filter(|_| !is_latin).and_then(|name| Encoding::for_label(name.as_bytes()));
    if let Some(encoding) = other.filter(|encoding| *encoding != encoding_rs::UTF_8) {
        return encoding.decode(bytes).0.into_owned();
    }
    match std::str::from_utf8(bytes) {
        Ok(text) => text.to_owned(),
        Err(_) if is_latin => bytes.iter().map(|byte| char::from(*byte)).collect(),
        Err(_) => String::from_utf8_lossy(bytes).into_owned(),
    }
}

/// Returns the headers with their names as the server spelled them. Values of one name are joined by commas.
fn header_object(headers: &HeaderMap, names: &HashMap<String, String>) -> Object {
    let mut object = Object::new();
    for name in headers.keys() {
        let values: Vec<String> =
            headers.get_all(name).iter().map(|value| String::from_utf8_lossy(value.as_bytes()).into_owned()).collect();
        let name = names.get(name.as_str()).map_or(name.as_str(), String::as_str);
        object.insert(name.to_owned(), values.join(", ").into());
    }
    object
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_is_decoded_by_its_charset() {
        assert_eq!(decode(b"caf\xe9", Some("iso-8859-1")), "café");
        assert_eq!(decode("café".as_bytes(), Some("iso-8859-1")), "café");
        assert_eq!(decode(b"caf\xe9", None), "caf\u{fffd}");
        assert_eq!(decode(b"\x8elu\x9dou\xe8k\xfd", Some("windows-1250")), "Žluťoučký");
        assert_eq!(decode(b"a\0b\0", Some("utf-16le")), "ab");
        assert_eq!(decode(b"a", Some("no-such-charset")), "a");
    }

    #[test]
    fn decompressed_response_is_bounded() {
        let mut packed = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
        std::io::Write::write_all(&mut packed, &[b'x'; 100_000]).unwrap();
        let packed = packed.finish().unwrap();
        let headers = HeaderMap::from_iter([(CONTENT_ENCODING, "gzip".parse().unwrap())]);
        assert_eq!(unpacked(packed.clone(), &headers, 100_000).unwrap().len(), 100_000);
        assert_eq!(unpacked(packed, &headers, 99_999), Err(too_large(99_999)));
        assert!(unpacked(b"no gzip".to_vec(), &headers, 100).is_err());
    }
}
