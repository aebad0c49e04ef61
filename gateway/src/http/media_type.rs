//! Media types, and the conversion of text from their charsets.

use std::borrow::Cow;

use encoding_rs::{Encoding, ISO_2022_JP, UTF_16BE, UTF_16LE, WINDOWS_1252};

/// Number of bytes in which an XML declaration is looked for.
const XML_DECLARATION_BYTES: usize = 128;

/// Returns a parameter of a content type. Values may lack the quotes that they need, as boundaries often do.
pub fn parameter<'a>(content_type: &'a str, wanted: &str) -> Option<&'a str> {
    content_type.split(';').skip(1).find_map(|parameter| {
        let (name, value) = parameter.split_once('=')?;
        name.trim().eq_ignore_ascii_case(wanted).then(|| value.trim().trim_matches('"'))
    })
}

pub fn charset(content_type: &str) -> Option<&'static Encoding> {
    Encoding::for_label(parameter(content_type, "charset")?.as_bytes())
}

/// Like [`charset`], but tells the byte order of `UTF-16` from the content, because senders use both without a mark.
pub fn charset_of(content_type: &str, bytes: &[u8]) -> Option<&'static Encoding> {
    if !parameter(content_type, "charset")?.eq_ignore_ascii_case("utf-16") {
        return charset(content_type);
    }
    // The high byte of an ASCII character is zero.
    let zeros = |first: usize| bytes.iter().skip(first).step_by(2).filter(|byte| **byte == 0).count();
    Some(if zeros(0) > zeros(1) { UTF_16BE } else { UTF_16LE })
}

/// Returns bytes as text, without a byte order mark; `None` if they aren't valid in their charset. A declared charset is
/// ignored if they read as UTF-8: some senders declare one that they don't use.
pub fn decode<'a>(declared: Option<&'static Encoding>, bytes: &'a [u8]) -> Option<Cow<'a, str>> {
    if let Some((encoding, mark)) = Encoding::for_bom(bytes) {
        return encoding.decode_without_bom_handling_and_without_replacement(&bytes[mark..]);
    }
    // Text in these charsets can be valid UTF-8, but then has control characters.
    let is_misread = |text: &str| {
        declared.is_some_and(|encoding| [UTF_16BE, UTF_16LE, ISO_2022_JP].contains(&encoding))
            && text.contains(|letter: char| letter.is_ascii_control() && !letter.is_ascii_whitespace())
    };
    match str::from_utf8(bytes) {
        Ok(text) if !is_misread(text) => Some(text.into()),
        _ => declared.or_else(|| xml_charset(bytes))?.decode_without_bom_handling_and_without_replacement(bytes),
    }
}

/// Like [`decode`], but also returns `None` for binary data that happens to be valid.
pub fn text<'a>(declared: Option<&'static Encoding>, bytes: &'a [u8]) -> Option<Cow<'a, str>> {
    decode(declared, bytes).filter(|text| !text.contains('\0'))
}

/// Like [`decode`], but never fails. Without a declared charset, what isn't UTF-8 is windows-1252, as in browsers.
pub fn form_text<'a>(declared: Option<&'static Encoding>, bytes: &'a [u8]) -> Cow<'a, str> {
    decode(declared, bytes).unwrap_or_else(|| declared.unwrap_or(WINDOWS_1252).decode_without_bom_handling(bytes).0)
}

/// Returns the value of a header, which is UTF-8 or else ISO 8859-1.
pub fn header_text(bytes: &[u8]) -> Cow<'_, str> {
    str::from_utf8(bytes).map_or_else(|_| encoding_rs::mem::decode_latin1(bytes), Cow::Borrowed)
}

fn xml_charset(bytes: &[u8]) -> Option<&'static Encoding> {
    let start = String::from_utf8_lossy(&bytes[..bytes.len().min(XML_DECLARATION_BYTES)]);
    let (declaration, _) = start.strip_prefix("<?xml")?.split_once("?>")?;
    Encoding::for_label(declaration.split_once("encoding")?.1.split(['"', '\'']).nth(1)?.as_bytes())
}
