//! The start of commands, and the end of those that Squall runs for itself. Callers set the deadlines.

use russh::client::Msg;
use russh::{Channel, ChannelMsg, ChannelReadHalf, Pty};

use super::greeting::{GreetingFilter, Proof};
use super::line::Line;
use super::ssh::Connection;
use crate::process::Capture;

const MAX_STDERR_BYTES: usize = 4096;

/// Modes in which a terminal neither shows nor interprets a password.
pub(super) const PASSWORD_MODES: [(Pty, u32); 5] =
    [(Pty::ECHO, 0), (Pty::ICANON, 0), (Pty::ISIG, 0), (Pty::IEXTEN, 0), (Pty::IXON, 0)];

pub struct StepOutcome {
    /// `None` if the command was refused or killed, or the connection was lost.
    pub code: Option<u32>,
    pub stderr: String,
}

/// Starts a command on a new channel.
pub async fn start(connection: &Connection, line: &Line) -> Result<Channel<Msg>, russh::Error> {
    let channel = connection.open_session().await?;
    send(&channel, line).await?;
    Ok(channel)
}

/// Sends a command and all its input.
pub async fn send(channel: &Channel<Msg>, line: &Line) -> Result<(), russh::Error> {
    if line.wants_terminal {
        let modes: &[_] = if line.stdin.is_some() { &PASSWORD_MODES } else { &[] };
        channel.request_pty(false, "vt100", 80, 24, 0, 0, modes).await?;
    }
    channel.exec(true, line.text.as_bytes()).await?;
    if let Some(input) = &line.stdin {
        channel.data_bytes(input.clone()).await?;
    }
    // A terminal's input can't be closed. OpenSSH ignores an EOF, and Dropbear 2025.89 hangs up the terminal.
    if line.wants_terminal { Ok(()) } else { channel.eof().await }
}

/// Waits until the host closes the channel.
pub async fn finish(channel: &mut ChannelReadHalf, proof: &Proof) -> StepOutcome {
    let (mut code, mut stderr) = (None, Capture::new(MAX_STDERR_BYTES));
    let (mut output, mut errors) = (GreetingFilter::new(proof), GreetingFilter::new(proof));
    loop {
        match channel.wait().await {
            Some(ChannelMsg::Data { data }) => drop(output.push(&data)),
            Some(ChannelMsg::ExtendedData { data, .. }) => stderr.push(&errors.push(&data)),
            Some(ChannelMsg::ExitStatus { exit_status }) => code = Some(exit_status),
            Some(ChannelMsg::Close | ChannelMsg::Failure) | None => {
                stderr.push(&errors.finish());
                return StepOutcome { code, stderr: stderr.into_text() };
            }
            Some(_) => {}
        }
    }
}

/// Runs a script on a host that has greeted. Returns `None` if it can't be started.
pub async fn run(connection: &Connection, script: &str) -> Option<StepOutcome> {
    let channel = start(connection, &Line::script(script)).await.ok()?;
    Some(finish(&mut channel.split().0, &Proof::default()).await)
}
