//! The login to a host on which the attempt has started nothing. If the host doesn't answer, [other nodes try](reach).

use std::time::Duration;

use domain::executions::run::reach;
use tokio::time::timeout;

use super::record::HostRecord;
use super::ssh::{ConnectError, Connection, Reuse, Route};
use crate::runner::{Attempt, AttemptOutcome};

/// Timeout of the login once another node has waited in vain. It limits the time that a dead host costs a cluster.
const FURTHER_LOGIN_TIMEOUT: Duration = Duration::from_secs(10);

/// Logs in, and notes in the record if the host doesn't answer.
pub async fn connect(
    run: &Attempt<'_>,
    record: &HostRecord,
    host: &str,
    route: &Route,
    reuse: Reuse,
) -> Result<Connection, ConnectError> {
    let connecting = Box::pin(run.host.ssh.connect(route, reuse));
    let connected = match reach::search_of(run.execution).filter(|_| record.is_untouched(true)) {
        None => connecting.await,
        Some(_) => timeout(FURTHER_LOGIN_TIMEOUT, connecting)
            .await
            .unwrap_or(Err(ConnectError::TimedOut(FURTHER_LOGIN_TIMEOUT))),
    };
    if let Err(error) = &connected
        && error.is_silence()
    {
        record.set_silence(format!("Node {} can't reach host {host}. {error}.", run.host.options.hostname));
    }
    connected
}

/// Leaves the attempt to another node, if a host hasn't answered and nothing has started on any host.
pub fn leave_if_unanswered(run: &Attempt<'_>, record: &HostRecord, is_step: bool) -> Option<AttemptOutcome> {
    let silence = record.silence().filter(|_| record.is_untouched(is_step) && run.stop.reason().is_none())?;
    reach::has_candidate(run.services, run.execution)
        .then(|| run.stop.handover().leave_unanswered(format!("{silence} Waiting for another node to try.")))
}
