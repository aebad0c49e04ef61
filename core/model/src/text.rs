//! Decoding of text files as editors, Windows and spreadsheets save them.

use std::borrow::Cow;

use encoding_rs::{Encoding, UTF_8};

/// Reason why the bytes of a file are no text.
#[derive(Debug, PartialEq, thiserror::Error)]
pub enum EncodingError {
    #[error("the file is neither UTF-16 nor UTF-8: save it as UTF-8")]
    InvalidUtf16,
    #[error("line {line} is not UTF-8: save the file as UTF-8")]
    InvalidUtf8 { line: usize },
}

/// Decodes UTF-8, with or without a byte order mark, and UTF-16 with one, as PowerShell's `>` writes it.
pub fn decode(bytes: Vec<u8>) -> Result<String, EncodingError> {
    let (encoding, mark) = Encoding::for_bom(&bytes).unwrap_or((UTF_8, 0));
    let text = encoding.decode_without_bom_handling_and_without_replacement(&bytes[mark..]);
    text.map(Cow::into_owned).ok_or_else(|| {
        if encoding != UTF_8 {
            return EncodingError::InvalidUtf16;
        }
        let before = &bytes[..Encoding::utf8_valid_up_to(&bytes)];
        let line = before.iter().filter(|byte| **byte == b'\n').count() + 1;
        EncodingError::InvalidUtf8 { line }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn texts_of_windows_are_read() {
        let wide = |mark: char, order: fn(u16) -> [u8; 2]| -> Vec<u8> {
            format!("{mark}a: ü😀").encode_utf16().flat_map(order).collect()
        };
        for bytes in [
            "a: ü😀".into(),
            "\u{feff}a: ü😀".into(),
            wide('\u{feff}', u16::to_le_bytes),
            wide('\u{feff}', u16::to_be_bytes),
        ] {
            assert_eq!(decode(bytes).as_deref(), Ok("a: ü😀"));
        }
        assert!(decode(b"a\nb\nc: f\xfcr".to_vec()).unwrap_err().to_string().starts_with("line 3 is not UTF-8"));
        assert!(decode(vec![0xff, 0xfe, 0x00, 0xd8]).is_err());
        assert_eq!(decode(Vec::new()).as_deref(), Ok(""));
    }
}
