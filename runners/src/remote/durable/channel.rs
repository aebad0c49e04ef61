//! The SSH channel on which a host runs a [`Program`].

use std::collections::VecDeque;
use std::time::Duration;

use russh::client::Msg;
use russh::{Channel, ChannelMsg};
use tokio::time::{Instant, sleep_until, timeout};

use super::messages::{Message, Parser};
use super::program::Program;
use crate::remote::exec::{HostSession, STDERR, UngreetedCommand};
use crate::remote::greeting::GreetingFilter;

/// Time after which a host that hasn't greeted is taken to run a forced command, or to wait for the end of its input.
const GREETING_TIMEOUT: Duration = Duration::from_secs(10);
/// Time for a host that has greeted to prepare a script.
const READY_TIMEOUT: Duration = Duration::from_secs(60);
/// Amount of output after which a host that hasn't greeted is no longer expected to.
const MAX_UNGREETED_BYTES: usize = 256 * 1024;
/// A host sends a message each second while a script runs. After this time without one, the connection counts as lost.
const SILENCE_TIMEOUT: Duration = Duration::from_secs(15);

pub struct ScriptChannel {
    channel: Channel<Msg>,
    parser: Parser,
    uses_stderr: bool,
    received: VecDeque<Message>,
}

pub enum Opening {
    /// The program's first message. The host waits for "go" if that is [`Message::Ready`].
    Answered(Box<ScriptChannel>, Message),
    /// The host has greeted, but the program has ended without a message.
    Failed,
    /// The connection was lost. Either the host has greeted earlier, or nothing was sent to it.
    Lost,
    Ungreeted(Box<UngreetedCommand>),
}

impl ScriptChannel {
    /// Sends a program, and waits for its first message. Without a greeting in `patience`, it gives up.
    pub async fn open(session: HostSession<'_>, program: &Program, patience: Option<Duration>) -> Opening {
        let patience = patience.unwrap_or(GREETING_TIMEOUT);
        let Ok(Ok(mut channel)) = timeout(patience, session.connection.open_session()).await else {
            return Opening::Lost;
        };
        let proof = session.sweep.proof;
        let sent = Instant::now();
        let mut deadline = sent + patience;
        let send = async {
            channel.exec(true, Program::reader().text).await?;
            channel.data_bytes(program.input.clone()).await
        };
        // If the connection is lost meanwhile, the reads below notice that.
        let _ = timeout(READY_TIMEOUT, send).await;
        let mut streams = [(); 2].map(|()| (GreetingFilter::new(proof), Parser::new(&program.mark), VecDeque::new()));
        let mut early = VecDeque::new();
        let mut early_bytes = 0;
        let mut has_exited = false;
        while proof.is_given() || early_bytes < MAX_UNGREETED_BYTES {
            let message = tokio::select! {
                biased;
                message = channel.wait() => message,
                () = sleep_until(deadline) => break,
                () = session.limits.stop.cancelled(), if !proof.is_given() => break,
            };
            let (uses_stderr, data) = match &message {
                Some(ChannelMsg::Data { data }) => (false, &data[..]),
                Some(ChannelMsg::ExtendedData { data, ext: STDERR }) => (true, &data[..]),
                _ => (false, &[][..]),
            };
            let (greetings, parser, received) = &mut streams[usize::from(uses_stderr)];
            greetings.push(data);
            parser.push(data, received);
            received.retain(|message| !matches!(message, Message::Data(_)));
            if let Some(first) = received.pop_front() {
                let parser = std::mem::replace(parser, Parser::new(""));
                let opened = Self { channel, parser, uses_stderr, received: VecDeque::new() };
                return Opening::Answered(Box::new(opened), first);
            }
            if greetings.greetings() > 0 {
                deadline = sent + READY_TIMEOUT;
            }
            early_bytes += data.len();
            has_exited |= matches!(message, Some(ChannelMsg::ExitStatus { .. }));
            let is_over = matches!(message, None | Some(ChannelMsg::Close | ChannelMsg::Failure));
            early.extend(message.filter(|_| !proof.is_given()));
            if is_over {
                break;
            }
        }
        match (proof.is_given(), has_exited) {
            (true, true) => Opening::Failed,
            (true, false) => Opening::Lost,
            (false, _) => Opening::Ungreeted(Box::new(UngreetedCommand { channel, early })),
        }
    }

    /// Lets the program continue. If the connection is lost, the next read notices that.
    pub async fn go(&self) {
        self.say(if self.uses_stderr { "go stderr\n" } else { "go stdout\n" }).await;
    }

    /// Returns `None` if the channel is closed or silent. Cancel safe.
    pub async fn next(&mut self) -> Option<Message> {
        while self.received.is_empty() {
            match (timeout(SILENCE_TIMEOUT, self.channel.wait()).await.ok()??, self.uses_stderr) {
                (ChannelMsg::Data { data }, false) | (ChannelMsg::ExtendedData { data, .. }, true) => {
                    self.parser.push(&data, &mut self.received);
                }
                (ChannelMsg::Close, _) => return None,
                _ => {}
            }
        }
        self.received.pop_front()
    }

    /// Tells the host that the result is stored. Returns `true` if it confirms that the files are gone.
    pub async fn confirm_stored(mut self) -> bool {
        self.say("stored\n").await;
        self.until_closed().await == Some(0)
    }

    /// Ends the program, and leaves the script and its directory as they are.
    pub async fn close(mut self) {
        let _ = timeout(SILENCE_TIMEOUT, self.channel.eof()).await;
        self.until_closed().await;
    }

    async fn until_closed(&mut self) -> Option<u32> {
        let mut code = None;
        let read = async {
            while let Some(message) = self.channel.wait().await {
                match message {
                    ChannelMsg::ExitStatus { exit_status } => code = Some(exit_status),
                    ChannelMsg::Close => break,
                    _ => {}
                }
            }
        };
        let _ = timeout(SILENCE_TIMEOUT, read).await;
        code
    }

    async fn say(&self, line: &'static str) {
        let _ = timeout(SILENCE_TIMEOUT, self.channel.data_bytes(line)).await;
    }
}
