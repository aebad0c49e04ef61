//! The work after a script's end: its output files, or another form of the command if the host has refused this one.

use tokio::time::timeout;

use super::channel::ScriptChannel;
use super::follow::Conclusion;
use super::host::{DurableHost, Interruption};
use super::started::{Form, StartedScript};
use crate::remote::exec::HostSession;
use crate::remote::outcome::{CommandEnd, HostOutcome};
use crate::remote::sudo_call::SudoCall;
use crate::remote::workspace::{self, Workspace};

const MAX_REFUSAL_CHARS: usize = 1000;

pub struct Settled {
    pub outcome: Box<HostOutcome>,
    /// The channel on which the host waits for the word that the result is stored.
    pub channel: Option<Box<ScriptChannel>>,
}

impl DurableHost<'_> {
    /// Completes the outcome of a script. Returns `None` if the host has refused its form, so that another one follows.
    pub(super) async fn settle(
        &mut self,
        session: HostSession<'_>,
        channel: Box<ScriptChannel>,
        script: &StartedScript,
        Conclusion { end, may_still_run }: Conclusion,
    ) -> Result<Option<Settled>, Interruption> {
        let runner = self.runner;
        let command = &runner.task.command;
        let workspace = runner.workspace_at(&script.workspace);
        let is_rejected = self.form == Form::LoginShell
            && matches!(end, CommandEnd::Exited(_))
            && self.output.is_rejection_of(&self.form.line(command, &workspace).text);
        let sudo = self.form.sudo_call().filter(|_| end == CommandEnd::Exited(1));
        let has_files = command.mentions.output_directory && end.has_files() && !may_still_run;
        let mut channel = Some(channel);
        // The host may allow only one command at a time.
        if let Some(channel) = channel.take_if(|_| is_rejected || sudo.is_some() || has_files) {
            channel.close().await;
        }
        if is_rejected {
            self.take_output();
            self.begin_again(Form::Sh);
            return Ok(None);
        }
        let refusal = match sudo {
            Some(call) => {
                timeout(session.limits.timeout, call.check(session.connection, &workspace)).await.ok().flatten()
            }
            None => None,
        };
        let files =
            if has_files && refusal.is_none() { runner.fetch_files(session, &workspace, false).await } else { None };
        if channel.is_none() && session.connection.is_closed() {
            return Err(Interruption::ConnectionLost);
        }
        let outcome = HostOutcome { may_still_run, files: files.unwrap_or_default(), ..self.take_output().finish(end) };
        match sudo.zip(refusal).and_then(|(call, refusal)| call.next(&refusal, &outcome)) {
            Some(call) => self.call_sudo_again(session, &workspace, call, &outcome.stderr).await.map(|()| None),
            None => Ok(Some(Settled { outcome: Box::new(outcome), channel })),
        }
    }

    async fn call_sudo_again(
        &mut self,
        session: HostSession<'_>,
        refused: &Workspace<'_>,
        call: SudoCall,
        refusal: &str,
    ) -> Result<(), Interruption> {
        // The empty file still tells another node that the command hasn't begun.
        workspace::remove(session.connection, session.host, &format!("true >{}", refused.environment())).await;
        if call.needs_terminal {
            return Err(Interruption::NotDurable("sudo requires a terminal (requiretty)."));
        }
        self.refusals.extend(refusal.chars().take(MAX_REFUSAL_CHARS));
        self.begin_again(Form::Sudo { resets_environment: call.resets_environment });
        Ok(())
    }

    fn begin_again(&mut self, form: Form) {
        self.form = form;
        self.started = None;
    }
}
