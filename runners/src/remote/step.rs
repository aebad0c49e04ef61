//! The start of commands, and the end of those that Squall runs for itself. Callers set the deadlines.

use russh::client::Msg;
use russh::{Channel, ChannelMsg, ChannelReadHalf, Pty};

use super::command::Line;
use super::ssh::Connection;
use crate::process::Capture;

const MAX_STDERR_BYTES: usize = 4096;

/// Modes in which a terminal neither shows nor interprets a password.
const PASSWORD_MODES: [(Pty, u32); 5] =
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
    channel.eof().await
}

/// Waits until the host closes the channel.
pub async fn finish(channel: &mut ChannelReadHalf) -> StepOutcome {
    let (mut code, mut stderr) = (None, Capture::new(MAX_STDERR_BYTES));
    loop {
        match channel.wait().await {
            Some(ChannelMsg::ExtendedData { data, .. }) => stderr.push(&data),
            Some(ChannelMsg::ExitStatus { exit_status }) => code = Some(exit_status),
            Some(ChannelMsg::Close | ChannelMsg::Failure) | None => {
                return StepOutcome { code, stderr: stderr.into_text() };
            }
            Some(_) => {}
        }
    }
}

/// Returns `true` if a script runs and succeeds.
pub async fn succeeds(connection: &Connection, script: &str) -> bool {
    let Ok(channel) = start(connection, &Line::script(script)).await else { return false };
    finish(&mut channel.split().0).await.code == Some(0)
}
