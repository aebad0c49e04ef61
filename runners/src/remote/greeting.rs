//! The greeting by which a host proves that it runs the lines that Squall sends.
//!
//! A host with a forced command runs that command for every line. Squall therefore sends a second line, such as a sweep,
//! only to a host that has greeted.

use tokio_util::sync::CancellationToken;

/// Prints [`GREETING`]. A host that merely echoes the line doesn't.
pub const GREET: &str = r"printf '\036%s\036' squall-sh";
const GREETING: &[u8] = b"\x1esquall-sh\x1e";
/// A line greets on each stream. A wrapper on the host may drop one of them, or merge both.
pub const GREETINGS_PER_LINE: usize = 2;

/// Makes csh print [`CSH_GREETING`] and run nothing else. Only csh keeps both backslashes. It treats the rest of the
/// line as a comment instead of rejecting it. Other shells never expand the word with `#`, which zsh might treat as a
/// pattern.
pub const LEAVE_CSH: &str = r#"[ "\\" = \\ ] || exec printf '\036%s\036' squall-csh#; "#;
const CSH_GREETING: &[u8] = b"\x1esquall-csh\x1e";

/// A syntax error in fish, which then runs nothing.
pub const LEAVE_FISH: &str = ": ${0}; ";
const FISH_ERROR: &[u8] = b"fish: ";
/// fish quotes the line, and underlines the error.
const MAX_FISH_ERROR_BYTES: usize = 512 * 1024;

/// Records that a host has greeted.
#[derive(Default)]
pub struct Proof(CancellationToken);

impl Proof {
    pub fn is_given(&self) -> bool {
        self.0.is_cancelled()
    }

    /// Records a greeting that the host has given earlier, or to another node.
    pub fn give(&self) {
        self.0.cancel();
    }

    pub async fn given(&self) {
        self.0.cancelled().await;
    }
}

/// Takes the greetings out of one stream, where they follow whatever the login shell prints at its start.
pub struct GreetingFilter<'a> {
    proof: &'a Proof,
    /// Output that may turn out to be a greeting, or a login shell's rejection of the line.
    held: Vec<u8>,
    greetings: usize,
}

impl<'a> GreetingFilter<'a> {
    pub const fn new(proof: &'a Proof) -> Self {
        Self { proof, held: Vec::new(), greetings: 0 }
    }

    pub const fn greetings(&self) -> usize {
        self.greetings
    }

    /// Returns the output that is known to be the command's.
    pub fn push(&mut self, data: &[u8]) -> Vec<u8> {
        self.held.extend(data);
        while self.greetings < GREETINGS_PER_LINE
            && let Some(at) = find(&self.held, GREETING)
        {
            self.held.drain(at..at + GREETING.len());
            self.greetings += 1;
            self.proof.give();
        }
        let awaited: &[&[u8]] = match self.greetings {
            0 => &[GREETING, CSH_GREETING, FISH_ERROR],
            GREETINGS_PER_LINE => return self.finish(),
            _ => &[GREETING],
        };
        let end = self.held.len();
        let may_greet = |at: &usize| awaited.iter().any(|text| text.starts_with(&self.held[*at..]));
        let may_reject = self.greetings == 0 && end <= MAX_FISH_ERROR_BYTES;
        let error = may_reject.then(|| find(&self.held, FISH_ERROR)).flatten();
        let from = error.or_else(|| (end.saturating_sub(CSH_GREETING.len())..end).find(may_greet)).unwrap_or(end);
        self.held.drain(..from).collect()
    }

    /// Returns `true` if the stream has ended with the answer of a login shell that has run no part of this line.
    pub fn is_rejection_of(&self, line: &str) -> bool {
        let is_quoted = |quoted: &str| !quoted.trim().is_empty() && line.lines().any(|sent| sent == quoted);
        self.held == CSH_GREETING
            || (self.held.starts_with(FISH_ERROR) && String::from_utf8_lossy(&self.held).lines().any(is_quoted))
    }

    /// Returns the output that was held back.
    pub fn finish(&mut self) -> Vec<u8> {
        std::mem::take(&mut self.held)
    }
}

fn find(bytes: &[u8], part: &[u8]) -> Option<usize> {
    bytes.windows(part.len()).position(|window| window == part)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rejection_is_recognized_however_it_is_split() {
        for stream in [CSH_GREETING, b"fish: Unsupported use of '='.\nX=1\n^\n"] {
            for size in 1..=stream.len() {
                let proof = Proof::default();
                let mut filter = GreetingFilter::new(&proof);
                assert!(
                    stream.chunks(size).all(|chunk| filter.push(chunk).is_empty()) && filter.is_rejection_of("X=1")
                );
            }
        }
    }

    #[test]
    fn only_the_greeting_is_removed_however_the_output_is_split() {
        for greeting in [GREETING, &GREETING.repeat(2), b""] {
            let stream = [b"motd\x1esq\n", greeting, b"fish: text\x1e"].concat();
            for size in 1..=stream.len() {
                let proof = Proof::default();
                let mut filter = GreetingFilter::new(&proof);
                let mut output = Vec::from_iter(stream.chunks(size).flat_map(|chunk| filter.push(chunk)));
                assert!(!filter.is_rejection_of("uptime"));
                output.extend(filter.finish());
                assert_eq!(output, b"motd\x1esq\nfish: text\x1e");
                assert_eq!(proof.is_given(), !greeting.is_empty());
            }
        }
    }
}
