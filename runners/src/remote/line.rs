//! Command lines in the form that is sent to a host, whose login shell may be a POSIX shell, csh or fish.

use bytes::Bytes;

use super::greeting::GREET;

/// Stands for the argument in the script of [`Line::in_sh`].
pub const ARGUMENT: &str = r#""$(printf %b "$2")""#;

pub struct Line {
    pub text: String,
    /// Requests a terminal, on which stderr becomes part of stdout.
    pub wants_terminal: bool,
    /// Shell assignments of the environment, or the password for sudo. StackStorm writes both into the command line.
    pub stdin: Option<Bytes>,
}

impl Line {
    pub const fn verbatim(text: String) -> Self {
        Self { text, wants_terminal: false, stdin: None }
    }

    /// Runs a script in `sh`, whatever the login shell is. Long text belongs into the argument, which is escaped only once.
    pub fn in_sh(script: &str, argument: &str) -> Self {
        Self::verbatim(format!(r#"exec /bin/sh -c 'eval "$(printf %b "$1")"' sh {} {}"#, word(script), word(argument)))
    }

    /// Runs one of Squall's own scripts. It greets on both streams, because a wrapper on the host may redirect one.
    pub fn script(text: &str) -> Self {
        Self::in_sh(&format!("{GREET}; {GREET} >&2; {text}"), "")
    }
}

/// Returns a word that all shells read alike, and from which `printf %b` restores the text.
fn word(text: &str) -> String {
    let escaped = text.replace('\\', r"\0134").replace('!', r"\0041").replace('\n', r"\n").replace('\'', r"\0047");
    format!("'{escaped}'")
}
