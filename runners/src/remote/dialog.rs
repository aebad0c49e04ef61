//! An exchange with one of Squall's own scripts on a host. The script sends [messages](super::dialog_stream) and data, and
//! reads the node's answers from its input. Callers set the deadlines.

use std::collections::VecDeque;
use std::pin::pin;
use std::time::Duration;

use bytes::Bytes;
use russh::client::Msg;
use russh::{ChannelMsg, ChannelReadHalf, ChannelWriteHalf};
use tokio::time::timeout;

use super::dialog_stream::{Piece, StreamParser};
use super::line::{ARGUMENT, Line};
use super::ssh::Connection;
use crate::process::Capture;
use crate::shell::args::quote;

const MAX_ERROR_BYTES: usize = 2048;
/// Time for a script to clean up and exit, once its input has ended.
const END_TIMEOUT: Duration = Duration::from_secs(5);
/// The messages that `dialog.sh` sends.
const BEGIN: &str = "begin";
const PASSWORD_PROMPT: &str = "password";

#[derive(Clone, Copy, Default)]
pub struct DialogScript<'a> {
    /// May use the functions of `dialog.sh`.
    pub text: &'a str,
    pub variables: &'a [(&'a str, &'a str)],
    /// Runs the whole script as root.
    pub sudo: bool,
    /// Sent only when sudo asks for it.
    pub sudo_password: Option<&'a str>,
    /// Set to run the script on a terminal. A script that transfers binary data can't use one.
    pub wants_terminal: bool,
}

impl DialogScript<'_> {
    fn line(&self, mark: &str) -> Line {
        let own = [("s_mark", mark), ("s_has_password", if self.sudo_password.is_some() { "true" } else { "false" })];
        let assign = |(name, value): &(&str, &str)| format!("{name}={}\n", quote(value));
        let prelude = String::from_iter(own.iter().map(assign)) + &code(include_str!("dialog.sh"));
        let script = prelude.clone() + &String::from_iter(self.variables.iter().map(assign)) + &code(self.text);
        if self.sudo {
            Line::in_sh(&format!("{prelude}as_root /bin/sh -c {ARGUMENT}"), &script)
        } else {
            Line::in_sh(&script, "")
        }
    }
}

/// Leaves out comments and indentation, because Dropbear limits the length of a command.
fn code(script: &str) -> String {
    let lines = script.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#'));
    lines.flat_map(|line| [line, "\n"]).collect()
}

/// The end of a script that stopped before it had sent everything that the node expected.
#[derive(Debug, Clone)]
pub struct EarlyEnd {
    /// The exit code. `None` if the script hasn't begun, was killed, or has lost its connection.
    pub code: Option<u32>,
    /// A text without a final period.
    pub reason: String,
}

impl EarlyEnd {
    fn without_code(reason: impl Into<String>) -> Self {
        Self { code: None, reason: reason.into() }
    }

    fn lost() -> Self {
        Self::without_code("The connection was lost")
    }
}

pub struct Dialog {
    reader: Reader,
    writer: ChannelWriteHalf<Msg>,
    /// The password for sudo. It is taken out and sent at sudo's first prompt.
    password: Option<String>,
}

impl Dialog {
    pub async fn start(connection: &Connection, script: DialogScript<'_>) -> Result<Self, EarlyEnd> {
        let mark = format!("{:016x}", rand::random::<u64>());
        let started = async {
            let channel = connection.open_session().await?;
            if script.wants_terminal {
                channel.request_pty(false, "vt100", 80, 24, 0, 0, &super::step::PASSWORD_MODES).await?;
            }
            channel.exec(true, script.line(&mark).text).await?;
            Ok::<_, russh::Error>(channel.split())
        };
        let (channel, writer) = started.await.map_err(|error| EarlyEnd::without_code(error.to_string()))?;
        let reader = Reader {
            channel,
            parsers: [StreamParser::new(&mark), StreamParser::new(&mark)],
            messages: VecDeque::new(),
            error_stream: None,
            errors: Capture::new(MAX_ERROR_BYTES),
            code: None,
            is_closed: false,
        };
        Ok(Self { reader, writer, password: script.sudo_password.map(str::to_owned) })
    }

    /// Returns the next message. What follows it on stdout is left for [`Self::data`].
    pub async fn message(&mut self) -> Result<String, EarlyEnd> {
        loop {
            let message = self.reader.message().await?;
            if message != PASSWORD_PROMPT {
                return Ok(message);
            }
            let rejected = || EarlyEnd { code: Some(1), reason: "sudo has rejected the password".to_owned() };
            let password = self.password.take().ok_or_else(rejected)?;
            self.send(format!("{password}\n").into()).await?;
        }
    }

    /// Returns the words that follow `name` in the next message.
    pub async fn expect_message(&mut self, name: &str) -> Result<Vec<String>, EarlyEnd> {
        let message = self.message().await?;
        let mut words = message.split(' ').map(str::to_owned);
        if words.next().as_deref() == Some(name) {
            return Ok(words.collect());
        }
        Err(EarlyEnd::without_code(format!("The host sent the unexpected answer \"{message}\"")))
    }

    /// Returns the next bytes of stdout: at least one, and at most `limit`.
    pub async fn data(&mut self, limit: u64) -> Result<Bytes, EarlyEnd> {
        let mut data = self.reader.parsers[STDOUT].take_rest();
        while data.is_empty() {
            data = self.reader.receive().await?;
        }
        let wanted = data.split_to(data.len().min(usize::try_from(limit).unwrap_or(usize::MAX)));
        self.reader.parsers[STDOUT].push(&data);
        Ok(wanted)
    }

    /// Writes to the script's input. Waits while the host has no room for more.
    pub async fn send(&mut self, data: Bytes) -> Result<(), EarlyEnd> {
        let mut sending = pin!(self.writer.data_bytes(data));
        loop {
            // A write that is waiting for room never notices that the channel has closed, so the channel is read
            // meanwhile.
            tokio::select! {
                biased;
                received = self.reader.receive() => self.reader.add_stdout(&received?),
                sent = &mut sending => match sent {
                    Ok(()) => return Ok(()),
                    Err(_) => return Err(self.reader.until_closed().await),
                },
            }
        }
    }

    /// Ends the script's input, and gives it a moment to exit. Returns `true` if it has.
    pub async fn finish(mut self) -> bool {
        let ended = async {
            // An error is ignored here. If the channel has closed, the read below notices that.
            let _ = self.writer.eof().await;
            self.reader.until_closed().await;
        };
        timeout(END_TIMEOUT, ended).await.is_ok() && self.reader.code.is_some()
    }
}

const STDOUT: usize = 0;
const STDERR: usize = 1;

struct Reader {
    channel: ChannelReadHalf,
    /// The parsers of the two streams, indexed by [`STDOUT`] and [`STDERR`].
    parsers: [StreamParser; 2],
    messages: VecDeque<String>,
    /// The stream that carries the script's stderr, once the script has begun. On a terminal, that is stdout.
    error_stream: Option<usize>,
    errors: Capture,
    code: Option<u32>,
    is_closed: bool,
}

impl Reader {
    async fn message(&mut self) -> Result<String, EarlyEnd> {
        loop {
            self.parse(STDOUT);
            if let Some(message) = self.messages.pop_front() {
                return Ok(message);
            }
            let data = self.receive().await?;
            self.parsers[STDOUT].push(&data);
        }
    }

    fn add_stdout(&mut self, data: &[u8]) {
        // No data is expected while a message is unread. Dropping such output keeps it from piling up.
        if self.messages.is_empty() {
            self.parsers[STDOUT].push(data);
            self.parse(STDOUT);
        }
    }

    /// Parses a stream up to the first message for the caller.
    fn parse(&mut self, stream: usize) {
        while let Some(piece) = self.parsers[stream].next_piece() {
            match piece {
                Piece::Text(text) if stream == self.error_stream.unwrap_or(STDERR) => self.errors.push(&text),
                Piece::Text(_) => {}
                Piece::Message(message) if message == BEGIN => {
                    // What came before is the output of login scripts.
                    self.errors = Capture::new(MAX_ERROR_BYTES);
                    self.error_stream = Some(stream);
                }
                Piece::Message(message) if stream == STDOUT => return self.messages.push_back(message),
                Piece::Message(message) if message == PASSWORD_PROMPT && self.messages.is_empty() => {
                    self.messages.push_back(message);
                }
                Piece::Message(_) => {}
            }
        }
    }

    /// Reads one event of the channel, and returns its part of stdout. Cancel safe.
    async fn receive(&mut self) -> Result<Bytes, EarlyEnd> {
        let event = if self.is_closed { None } else { self.channel.wait().await };
        match event {
            Some(ChannelMsg::Data { data }) => return Ok(data),
            Some(ChannelMsg::ExtendedData { data, .. }) => {
                self.parsers[STDERR].push(&data);
                self.parse(STDERR);
            }
            Some(ChannelMsg::ExitStatus { exit_status }) => self.code = Some(exit_status),
            Some(ChannelMsg::Close | ChannelMsg::Failure) | None => {
                self.is_closed = true;
                return Err(self.end());
            }
            Some(_) => {}
        }
        Ok(Bytes::new())
    }

    async fn until_closed(&mut self) -> EarlyEnd {
        loop {
            if let Err(end) = self.receive().await {
                return end;
            }
        }
    }

    fn end(&mut self) -> EarlyEnd {
        let Some(code) = self.code else { return EarlyEnd::lost() };
        let errors = std::mem::replace(&mut self.errors, Capture::new(MAX_ERROR_BYTES)).into_text();
        let lines = errors.lines().map(|line| line.trim().trim_end_matches('.')).filter(|line| !line.is_empty());
        let mut sentences = Vec::from_iter(lines.map(str::to_owned));
        if self.error_stream.is_none() {
            sentences.insert(0, "The host doesn't run shell commands for this login".to_owned());
        } else if sentences.is_empty() {
            sentences.push(format!("Exit code {code}"));
        }
        EarlyEnd { code: self.error_stream.map(|_| code), reason: sentences.join(". ") }
    }
}
