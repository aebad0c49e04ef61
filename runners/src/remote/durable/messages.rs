//! The messages of `launch.sh` and `attach.sh`, which share one stream with the script's output.
//!
//! A message stands between two record separators and begins with a random mark, which the script doesn't know.

use std::collections::VecDeque;

use model::OutputType;

const SEPARATOR: u8 = 0x1e;
const MAX_MESSAGE_BYTES: usize = 1024;

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Message {
    /// The host waits for "go".
    Ready {
        parent: String,
        boot: String,
    },
    /// The files that came with the program can't be written.
    NoFiles,
    /// No directory can hold the script's state.
    NoRoom,
    /// The following data continues this stream of the script.
    Output(OutputType),
    /// The following data is the last bytes of this stream, which the host has kept apart.
    End(OutputType),
    Data(Vec<u8>),
    Running,
    /// The time limit has passed, and the host hasn't been able to end the script.
    Stuck,
    Ended(FinalState),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FinalState {
    Exited(i32),
    /// The host has stopped the script at its time limit.
    Late,
    /// The script hasn't started, and no longer can.
    Never,
    Rebooted,
    /// The directory is gone, without a reboot.
    Missing,
    /// The shell that would record the script's end was killed.
    Unsupervised,
}

pub struct Parser {
    /// The beginning of each message.
    opening: Vec<u8>,
    /// Bytes that may turn out to be a message.
    held: Vec<u8>,
}

impl Parser {
    pub fn new(mark: &str) -> Self {
        Self { opening: [&[SEPARATOR], mark.as_bytes(), b" "].concat(), held: Vec::new() }
    }

    pub fn push(&mut self, bytes: &[u8], found: &mut VecDeque<Message>) {
        self.held.extend(bytes);
        loop {
            let start = (0..self.held.len()).find(|at| self.may_open(&self.held[*at..])).unwrap_or(self.held.len());
            if start > 0 {
                found.push_back(Message::Data(self.held.drain(..start).collect()));
            }
            let text = self.held.get(self.opening.len()..).unwrap_or_default();
            match text.iter().position(|byte| *byte == SEPARATOR) {
                Some(length) => {
                    found.extend(parse(&String::from_utf8_lossy(&text[..length])));
                    self.held.drain(..=self.opening.len() + length);
                }
                None if text.len() > MAX_MESSAGE_BYTES => {
                    found.push_back(Message::Data(std::mem::take(&mut self.held)))
                }
                None => return,
            }
        }
    }

    fn may_open(&self, rest: &[u8]) -> bool {
        rest[0] == SEPARATOR && (rest.starts_with(&self.opening) || self.opening.starts_with(rest))
    }
}

fn parse(text: &str) -> Option<Message> {
    Some(match Vec::from_iter(text.split(' '))[..] {
        ["ready", parent, boot] => Message::Ready { parent: parent.to_owned(), boot: boot.to_owned() },
        ["no-files"] => Message::NoFiles,
        ["no-room"] => Message::NoRoom,
        ["stdout"] => Message::Output(OutputType::Stdout),
        ["stderr"] => Message::Output(OutputType::Stderr),
        ["stdout-end"] => Message::End(OutputType::Stdout),
        ["stderr-end"] => Message::End(OutputType::Stderr),
        ["running"] => Message::Running,
        ["stuck"] => Message::Stuck,
        ["ended", state] => Message::Ended(match state {
            "late" => FinalState::Late,
            "never" => FinalState::Never,
            "rebooted" => FinalState::Rebooted,
            "missing" => FinalState::Missing,
            "unsupervised" => FinalState::Unsupervised,
            _ => FinalState::Exited(state.strip_prefix("code.")?.parse().ok()?),
        }),
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::sample::select;
    use proptest::test_runner::{Config, RngSeed};

    use super::*;

    const OUTPUT: [&[u8]; 6] = [b"a", b"\0\xff\n", b"\x1e", b"\x1em4", b"\x1em4rk", b"\x1eother ended code.0\x1e"];

    proptest::proptest! {
        #![proptest_config(Config { rng_seed: RngSeed::Fixed(1), ..Config::default() })]

        #[test]
        fn output_and_messages_are_told_apart_however_they_are_split(
            words in vec(select(&OUTPUT[..]), 0..20),
            size in 1_usize..30,
        ) {
            let output = words.concat();
            let stream = [b"\x1em4rk stderr\x1e", &output[..], b"\x1em4rk ended code.3\x1e"].concat();
            let mut parser = Parser::new("m4rk");
            let mut found = VecDeque::new();
            stream.chunks(size).for_each(|piece| parser.push(piece, &mut found));
            proptest::prop_assert_eq!(found.pop_front(), Some(Message::Output(OutputType::Stderr)));
            proptest::prop_assert_eq!(found.pop_back(), Some(Message::Ended(FinalState::Exited(3))));
            let data = found.into_iter().map(|message| if let Message::Data(data) = message { data } else { b"?".into() });
            proptest::prop_assert_eq!(Vec::from_iter(data.flatten()), output);
        }
    }
}
