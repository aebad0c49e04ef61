//! Turns the bytes of one stream into lines of masked text, which can be mixed with the lines of other streams.

use domain::secrets::masking::{MaskedStream, Masker};
use encoding_rs::{Decoder, UTF_8};
use tokio::time::Instant;

/// Length above which a line is passed on without waiting for its end.
const MAX_LINE_BYTES: usize = 16 * 1024;

/// Pipes and SSH cut a stream anywhere: within a character, a secret or a line. Each is held until it is complete.
pub(crate) struct LineStream {
    decoder: Decoder,
    masked: MaskedStream,
    /// Masked text after the last line end.
    unfinished: String,
    /// Time since which `unfinished` is held; `None` if it is empty.
    held_since: Option<Instant>,
}

impl LineStream {
    pub(crate) fn new() -> Self {
        Self {
            decoder: UTF_8.new_decoder_without_bom_handling(),
            masked: MaskedStream::default(),
            unfinished: String::new(),
            held_since: None,
        }
    }

    /// Returns the lines that these bytes complete, or all that is left if they are the last ones.
    pub(crate) fn push(&mut self, bytes: &[u8], masker: &Masker, is_last: bool) -> String {
        let text = self.masked.push(masker, &decode(&mut self.decoder, bytes, is_last), is_last);
        let (lines, rest) = text.split_at(text.rfind('\n').map_or(0, |at| at + 1));
        let mut ready = if lines.is_empty() { String::new() } else { self.take_unfinished() + lines };
        self.unfinished.push_str(rest);
        if is_last || self.unfinished.len() > MAX_LINE_BYTES {
            ready.push_str(&self.take_unfinished());
        } else if !rest.is_empty() {
            self.held_since.get_or_insert_with(Instant::now);
        }
        ready
    }

    /// Returns the time since which a line has been waiting for its end.
    pub(crate) const fn held_since(&self) -> Option<Instant> {
        self.held_since
    }

    /// Returns the line that waits for its end. What may be the beginning of a character or secret is still held.
    pub(crate) fn take_unfinished(&mut self) -> String {
        self.held_since = None;
        std::mem::take(&mut self.unfinished)
    }
}

fn decode(decoder: &mut Decoder, bytes: &[u8], is_last: bool) -> String {
    let mut text = String::with_capacity(decoder.max_utf8_buffer_length(bytes.len()).unwrap_or_default());
    let _ = decoder.decode_to_string(bytes, &mut text, is_last);
    text
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use domain::secrets::masking::SecretTexts;
    use proptest::collection::vec;
    use proptest::sample::select;
    use proptest::test_runner::{Config, RngSeed};

    use super::*;

    const SECRET: &str = "open\nsesame";

    fn masker() -> Masker {
        let mut secrets = SecretTexts::default();
        secrets.add(SECRET);
        Masker::new(&secrets)
    }

    #[test]
    fn characters_are_not_cut() {
        let decoded = |pieces: &[&[u8]]| -> Vec<String> {
            let mut decoder = UTF_8.new_decoder_without_bom_handling();
            let mut texts: Vec<String> = pieces.iter().map(|piece| decode(&mut decoder, piece, false)).collect();
            texts.push(decode(&mut decoder, b"", true));
            texts
        };
        assert_eq!(decoded(&["aé".as_bytes()]), ["aé", ""]);
        assert_eq!(decoded(&[b"a\xc3", b"\xa9b"]), ["a", "éb", ""]);
        assert_eq!(decoded(&[b"a\xf0", b"\x9f\x98", b"\x80"]), ["a", "", "😀", ""]);
        assert_eq!(decoded(&[b"a\xe2\x98"]), ["a", "\u{fffd}"]);
        assert_eq!(decoded(&[b"\x80\x80"]), ["\u{fffd}\u{fffd}", ""]);
    }

    #[test]
    fn long_line_is_not_held() {
        let (mut stream, masker) = (LineStream::new(), masker());
        assert_eq!(stream.push(&vec![b'.'; MAX_LINE_BYTES], &masker, false), "");
        assert_eq!(stream.push(b".", &masker, false).len(), MAX_LINE_BYTES + 1);
        assert_eq!(stream.held_since(), None);
    }

    #[test]
    fn unfinished_line_lacks_the_beginning_of_a_secret() {
        let (mut stream, masker) = (LineStream::new(), masker());
        assert_eq!(stream.push(b"Key: open\nses", &masker, false), "");
        assert_eq!(stream.take_unfinished(), "Key: ");
        assert_eq!(stream.push(b"ame.\n", &masker, false), "********.\n");
    }

    #[tokio::test(start_paused = true)]
    async fn each_line_waits_from_its_own_beginning() {
        let (mut stream, masker, begin) = (LineStream::new(), masker(), Instant::now());
        for (bytes, held_since) in [("1", Some(0)), ("2", Some(0)), ("\n3", Some(2)), ("\n", None), ("", None)] {
            stream.push(bytes.as_bytes(), &masker, false);
            assert_eq!(stream.held_since().map(|since| (since - begin).as_secs()), held_since, "{bytes:?}");
            tokio::time::advance(Duration::from_secs(1)).await;
        }
    }

    proptest::proptest! {
        #![proptest_config(Config { rng_seed: RngSeed::Fixed(1), ..Config::default() })]

        #[test]
        fn pieces_of_any_size_give_the_same_whole_lines(
            words in vec(select(&["a", "é", "😀", " ", "\n", "\r\n", "open", SECRET][..]), 0..40),
            size in 1_usize..20,
        ) {
            let (mut stream, masker, text) = (LineStream::new(), masker(), words.concat());
            let mut found = String::new();
            for piece in text.as_bytes().chunks(size) {
                found += &stream.push(piece, &masker, false);
                proptest::prop_assert!(found.is_empty() || found.ends_with('\n'), "{found:?}");
            }
            found += &stream.push(&[], &masker, true);
            proptest::prop_assert_eq!(found, masker.mask_text(&text));
        }
    }
}
