//! Following a script to its end, and stopping it.

use std::pin::pin;
use std::time::Duration;

use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;

use super::channel::{Opening, ScriptChannel};
use super::host::{DurableHost, Interruption, restored};
use super::messages::{FinalState, Message};
use super::program::Program;
use super::started::StartedScript;
use crate::remote::exec::HostSession;
use crate::remote::outcome::CommandEnd;
use crate::remote::step;

/// Time for the host to report the end of a script whose processes are gone.
const EXIT_TIMEOUT: Duration = Duration::from_secs(5);
/// Time after its deadline at which a script is stopped from here, because the host has evidently failed to.
const HOST_LIMIT_MARGIN: Duration = Duration::from_secs(300);

/// The way in which a script has ended.
pub struct Conclusion {
    pub end: CommandEnd,
    pub may_still_run: bool,
}

impl DurableHost<'_> {
    pub(super) async fn attach(
        &mut self,
        session: HostSession<'_>,
        script: &StartedScript,
    ) -> Result<Box<ScriptChannel>, Interruption> {
        let program = Program::attach(self.runner.task, script, self.output.resume());
        match ScriptChannel::open(session, &program, None).await {
            Opening::Answered(channel, _) => {
                channel.go().await;
                Ok(channel)
            }
            Opening::Failed | Opening::Lost | Opening::Ungreeted(_) => Err(Interruption::ConnectionLost),
        }
    }

    /// Reads the script's output until it has ended, or has been stopped. Returns `None` if it has never started.
    pub(super) async fn follow(
        &mut self,
        session: HostSession<'_>,
        channel: &mut ScriptChannel,
        script: &StartedScript,
    ) -> Result<Option<Conclusion>, Interruption> {
        let timed_out = CommandEnd::TimedOut(session.limits.timeout.as_secs());
        if script.is_stopping {
            let end = if session.limits.stop.is_cancelled() { CommandEnd::Stopped } else { timed_out };
            return self.stop(session, channel, script, end).await.map(Some);
        }
        // A script that has ended by itself keeps its result, so a cancellation waits for the first message.
        let mut stop = &CancellationToken::new();
        let state = loop {
            let Some(message) = stop.run_until_cancelled(self.next(channel)).await else {
                return self.stop(session, channel, script, CommandEnd::Stopped).await.map(Some);
            };
            stop = &session.limits.stop;
            let message = message?;
            self.regain_contact().await;
            let is_overdue = self.runner.run.services.now() > script.deadline.saturating_add(HOST_LIMIT_MARGIN);
            match message {
                Message::Ended(state) => break state,
                Message::Running if !is_overdue => {}
                _ => return self.stop(session, channel, script, timed_out).await.map(Some),
            }
        };
        let (end, may_still_run) = match state {
            FinalState::Never => return Ok(None),
            FinalState::Exited(code) => (CommandEnd::Exited(code), false),
            FinalState::Late => (timed_out, !session.sweep.run(session.connection).await),
            FinalState::Rebooted => (abandoned(session, "rebooted before the script had ended"), false),
            FinalState::Missing if self.runner.task.record.is_restored() => {
                (restored(session.host), !session.sweep.has_ended(session.connection).await)
            }
            FinalState::Missing => {
                let end =
                    abandoned(session, &format!("has lost the script's directory, {}/{}", script.parent, script.name));
                (end, !self.outlast(session, script).await)
            }
            FinalState::Unsupervised => {
                let end = abandoned(session, "has killed the shell that supervised the script");
                (end, !self.outlast(session, script).await)
            }
        };
        Ok(Some(Conclusion { end, may_still_run }))
    }

    /// Passes on output, and returns the next other message. Cancel safe.
    async fn next(&mut self, channel: &mut ScriptChannel) -> Result<Message, Interruption> {
        loop {
            self.output.room().await;
            let message = channel.next().await.ok_or(Interruption::ConnectionLost)?;
            if let Some(message) = self.output.take(message) {
                return Ok(message);
            }
        }
    }

    async fn read_to_end(&mut self, channel: &mut ScriptChannel) -> Result<(), Interruption> {
        while !matches!(self.next(channel).await?, Message::Ended(_)) {}
        Ok(())
    }

    /// Ends the script's processes, and keeps its output until then.
    async fn stop(
        &mut self,
        session: HostSession<'_>,
        channel: &mut ScriptChannel,
        script: &StartedScript,
        end: CommandEnd,
    ) -> Result<Conclusion, Interruption> {
        let runner = self.runner;
        let stopping = self.started.insert(StartedScript { is_stopping: true, ..script.clone() });
        // The write also fails if a user has completed the execution, whose cancellation must still take effect.
        let is_recorded = runner.task.record.set_started(runner.run, session.host, stopping).await.is_ok();
        if !is_recorded && !session.limits.stop.is_cancelled() {
            return Ok(Conclusion { end, may_still_run: true });
        }
        // Output that isn't read meanwhile would block the connection.
        let mut ended = pin!(futures::future::maybe_done(self.read_to_end(channel)));
        let mut claim = pin!(is_stopped_by_another(session, script));
        let is_in_grace_period = tokio::select! {
            is_stopped = &mut claim => is_stopped,
            () = &mut ended => claim.await,
        };
        if is_in_grace_period {
            let _ = timeout(session.sweep.grace, &mut ended).await;
        }
        let mut is_swept = false;
        // The first sweep may come before the script's first process.
        for _ in 0..2 {
            let mut sweep = pin!(sweep(session, script));
            is_swept = tokio::select! {
                is_swept = &mut sweep => is_swept,
                () = &mut ended => sweep.await,
            };
            if timeout(EXIT_TIMEOUT, &mut ended).await.is_ok() {
                break;
            }
        }
        let has_ended = ended.take_output().transpose()?.is_some();
        Ok(Conclusion { end, may_still_run: !is_swept || !has_ended })
    }

    /// Waits for processes that nothing supervises any more, and ends them at the time limit or a cancellation. Returns
    /// `true` if none is left.
    async fn outlast(&self, session: HostSession<'_>, script: &StartedScript) -> bool {
        let time = script.deadline.saturating_duration_since(self.runner.run.services.now());
        tokio::select! {
            has_ended = session.sweep.watch() => return has_ended,
            () = sleep(time) => {}
            () = session.limits.stop.cancelled() => {}
        }
        session.sweep.run(session.connection).await
    }
}

/// Tells the host that the script is being stopped. Returns `true` if the host or a node had already begun to stop it.
/// The script's processes are then in their grace period.
async fn is_stopped_by_another(session: HostSession<'_>, script: &StartedScript) -> bool {
    let claim = format!("cd {}/{} && ! mkdir stopping && [ -d stopping ]", script.parent, script.name);
    let answer = timeout(EXIT_TIMEOUT, step::run(session.connection, &claim)).await;
    answer.ok().flatten().is_some_and(|answer| answer.code == Some(0))
}

/// Returns `true` if the host confirms that no process is left. One without `/proc` can only signal the script itself.
async fn sweep(session: HostSession<'_>, script: &StartedScript) -> bool {
    let is_swept = session.sweep.run(session.connection).await;
    if !is_swept {
        let signal = format!(
            "cd {}/{} && [ -e running ] && read -r pid <pid && {{ kill -s TERM -- -$pid || kill -s TERM $pid; }}",
            script.parent, script.name
        );
        let _ = timeout(EXIT_TIMEOUT, step::run(session.connection, &signal)).await;
    }
    is_swept
}

fn abandoned(session: HostSession<'_>, event: &str) -> CommandEnd {
    CommandEnd::Abandoned(format!("The result is unknown: host {} {event}.", session.host))
}
