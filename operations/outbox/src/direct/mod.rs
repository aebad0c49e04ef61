//! Sends the notifications of routes by mail and to webhooks.
//!
//! An error that a change of the route could correct is never permanent, so that the change rescues the waiting messages.

mod certificates;
mod mail;
mod mail_name;
mod smtp;
mod webhook;

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use domain::Services;
use domain::cluster::duty::{fence, run_while_leased};
use futures::future::BoxFuture;
use model::outbox::{Destination, Lane};
use model::{Duty, Lease};
use store::StoreError;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use self::mail::Mailer;
use crate::{Attempt, Outbox, SendError, SendOutcome, Sender, resolve_route};

/// The duty whose holder sends. Every cluster has it, unlike that of the chat.
pub const DUTY: Duty = Duty::BackupScheduler;

const CALM_CHECK_INTERVAL: Duration = Duration::from_secs(60);

/// Sends while this node holds [`DUTY`], until `cancel`.
pub fn run(
    services: Arc<Services>,
    hostname: String,
    leases: watch::Receiver<Option<Lease>>,
    cancel: CancellationToken,
) -> BoxFuture<'static, ()> {
    Box::pin(async move {
        let services = &services;
        let outbox = &Outbox::new(services.clone(), DirectSender { mailer: Mailer::new(hostname) });
        run_while_leased(DUTY, leases, &cancel, |lease, stop| async move {
            stop.run_until_cancelled(futures::future::join(
                outbox.run(fence(DUTY, lease)),
                end_calm_incidents(services),
            ))
            .await;
        })
        .await;
    })
}

async fn end_calm_incidents(services: &Services) {
    loop {
        tokio::time::sleep(CALM_CHECK_INTERVAL).await;
        if let Err(error) = domain::routes::end_calm_incidents(services).await {
            tracing::warn!(%error, "can't report the recovery of flapping jobs yet");
        }
    }
}

#[derive(Debug)]
struct DirectSender {
    mailer: Mailer,
}

#[async_trait]
impl Sender for DirectSender {
    fn lane(&self) -> Lane {
        Lane::Direct
    }

    async fn send(&self, services: &Services, attempt: &mut Attempt) -> Result<SendOutcome, StoreError> {
        let Some(routed) = attempt.message.route.clone() else { return Ok(SendOutcome::Empty) };
        let route = match resolve_route(services, &routed).await {
            Ok(route) => route,
            Err(error) => return Ok(SendOutcome::Failed(error)),
        };
        let sent = match &route.destination {
            Destination::Mail(mail) => {
                let before = attempt.message.sent_to.len();
                let sent = self
                    .mailer
                    .send(services, mail, &mut attempt.message.doc, attempt.only_to.as_ref(), routed.notification)
                    .await;
                if sent.is_err() && attempt.message.sent_to.len() > before {
                    attempt.save(services).await?;
                }
                sent
            }
            // A team must not read the responses of servers that only the node can reach.
            Destination::Webhook(hook) => webhook::send(hook, &attempt.message, &routed, route.team.is_none()).await,
            Destination::Chat { .. } if services.settings.chat_routes.is_empty() => Err(SendError::unavailable(
                "No chat service is configured. Set `chatops.service` on all nodes, or give the route a webhook.",
            )),
            Destination::Chat { .. } => return Ok(SendOutcome::Moved(Lane::Chat)),
        };
        Ok(sent.map_or_else(|error| SendOutcome::Failed(error.masked(&route)), |()| SendOutcome::Accepted))
    }
}

/// Runs work that reads files or encodes much data.
async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, SendError> + Send + 'static,
) -> Result<T, SendError> {
    tokio::task::spawn_blocking(work).await.map_err(SendError::transient)?
}
