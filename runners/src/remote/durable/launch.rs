//! The start of a script: its files, the record of its directory, and the word "go".

use std::time::Duration;

use tokio_util::sync::CancellationToken;

use super::channel::{Opening, ScriptChannel};
use super::host::{DurableHost, Interruption};
use super::messages::Message;
use super::program::{Launch, PARENTS, Program};
use super::started::StartedScript;
use crate::remote::exec::HostSession;
use crate::remote::outcome::{CommandEnd, HostOutcome};
use crate::remote::workspace::Workspace;
use crate::runner::AttemptError;

/// Time for a kept connection to answer. A host that has restarted may never do so.
const KEPT_CONNECTION_TIMEOUT: Duration = Duration::from_secs(5);

impl<'a> DurableHost<'a> {
    /// Starts the script, unless another node has taken over.
    pub(super) async fn launch(&mut self, session: HostSession<'_>) -> Result<Box<ScriptChannel>, Interruption> {
        let runner = self.runner;
        if runner
            .task
            .script
            .as_ref()
            .zip(runner.task.record.content())
            .is_some_and(|(now, then)| now.digest != then.digest)
        {
            let error = "Not started. The script has changed in its pack since this execution began on another node.";
            return Err(Interruption::Ended(Box::new(HostOutcome::without_output(CommandEnd::Failed(
                error.to_owned(),
            )))));
        }
        let mut workspace = runner.workspace(crate::remote::DIRECTORY);
        let mut files = runner.upload(&workspace).as_commands(&workspace);
        loop {
            if files.is_none() {
                self.upload(session, &mut workspace).await?;
            }
            let name = format!("{}.run", Workspace::unique_name(runner.task.command.execution));
            let program = Program::launch(&Launch {
                task: runner.task,
                name: &name,
                workspace: &workspace,
                files: files.as_deref().unwrap_or_default(),
                line: &self.form.line(&runner.task.command, &workspace),
                output_bytes: self.output_limit(),
                grace: session.sweep.grace,
                tidies: !self.is_connection_unconfirmed,
            });
            match self.open(session, &program).await {
                Opening::Answered(channel, Message::Ready { parent, boot }) if PARENTS.contains(&parent.as_str()) => {
                    let time = runner.task.timeout + session.sweep.grace;
                    let script = StartedScript {
                        parent,
                        name,
                        boot,
                        deadline: runner.run.services.now().saturating_add(time),
                        workspace: workspace.paths(),
                        form: self.form,
                        refusals: self.refusals.clone(),
                        is_stopping: false,
                    };
                    return self.start(session, channel, script).await;
                }
                // The files are then sent by a separate upload, which also tries the other directories.
                Opening::Answered(channel, Message::NoFiles) if files.take().is_some() => channel.close().await,
                Opening::Answered(channel, _) => {
                    channel.close().await;
                    return Err(Interruption::NotDurable("No temporary directory of the host has room for its state."));
                }
                Opening::Failed => return Err(Interruption::NotDurable("The host's /bin/sh can't supervise it.")),
                Opening::Lost => return Err(Interruption::ConnectionLost),
                Opening::Ungreeted(_) if self.may_send_again(session) => return Err(Interruption::ConnectionLost),
                Opening::Ungreeted(command) => return Err(Interruption::Ungreeted(command)),
            }
        }
    }

    async fn upload(&mut self, session: HostSession<'_>, workspace: &mut Workspace<'a>) -> Result<(), Interruption> {
        let runner = self.runner;
        let uploaded = self.proving(session, runner.send_files(session, workspace)).await;
        uploaded.map_err(|outcome| {
            let is_safe = session.sweep.proof.is_given() || self.may_send_again(session);
            if is_safe && session.connection.is_closed() {
                Interruption::ConnectionLost
            } else {
                Interruption::Ended(outcome)
            }
        })
    }

    async fn open(&mut self, session: HostSession<'_>, program: &Program) -> Opening {
        let patience = std::mem::take(&mut self.is_connection_unconfirmed).then_some(KEPT_CONNECTION_TIMEOUT);
        self.proving(session, ScriptChannel::open(session, program, patience)).await
    }

    /// Sends the host a line, which it may answer with a forced command.
    async fn proving<T>(&self, session: HostSession<'_>, send: impl Future<Output = T>) -> T {
        let ended = CancellationToken::new();
        let send = async {
            let _ends = ended.clone().drop_guard();
            Box::pin(send).await
        };
        self.has_line.cancel();
        tokio::join!(send, self.runner.record_proof(session.host, session.sweep.proof, &ended)).0
    }

    /// Returns `true` if a line may be sent again after its connection was lost before the greeting. On a host with a
    /// forced command, that would run the command twice. Only steps get a second try, because they never work on such a
    /// host anyway.
    fn may_send_again(&mut self, session: HostSession<'_>) -> bool {
        self.runner.task.is_step() && session.connection.is_closed() && !std::mem::replace(&mut self.has_resent, true)
    }

    async fn start(
        &mut self,
        session: HostSession<'_>,
        channel: Box<ScriptChannel>,
        script: StartedScript,
    ) -> Result<Box<ScriptChannel>, Interruption> {
        let runner = self.runner;
        let end = match runner.task.record.set_started(runner.run, session.host, &script).await {
            Ok(()) if !session.limits.stop.is_cancelled() => {
                self.started = Some(script);
                channel.go().await;
                return Ok(channel);
            }
            Ok(()) => CommandEnd::Stopped,
            Err(AttemptError(error)) => CommandEnd::Failed(format!("The start can't be recorded: {error}")),
        };
        channel.close().await;
        Err(Interruption::Ended(Box::new(HostOutcome::without_output(end))))
    }
}
