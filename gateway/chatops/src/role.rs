//! The role: one node at a time is connected to the chat service and sends the outbox.

use std::sync::Arc;
use std::time::{Duration, Instant};

use async_trait::async_trait;
use domain::access::action_token::ActionTokens;
use domain::cluster::duty::{fence, run_while_leased};
use domain::{ChatReceiver, Services};
use futures::StreamExt;
use futures::future::BoxFuture;
use futures::stream::FuturesUnordered;
use model::{Backoff, Duty, Lease, OutboxMessage};
use outbox::Outbox;
use serde_json::Value;
use tokio::sync::{oneshot, watch};
use tokio::task::JoinHandle;
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use crate::commands::{Commands, Reply};
use crate::options::{ChatOptions, ServiceKind};
use crate::own_api::{Api, ApiAddress};
use crate::sender::ChatSender;
use crate::service::{ChatService, Connection, Delivery, IncomingMessage, SendError};
use crate::services;
use crate::setup_error::SetupError;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(60);
const INITIAL_BACKOFF: Duration = Duration::from_millis(500);
const MAX_BACKOFF: Duration = Duration::from_secs(60);
/// Duration of a connection after which the next one is opened without a long delay.
const STABLE_AFTER: Duration = Duration::from_secs(60);
/// Maximum number of commands that are handled at a time: from the connection, and from HTTP requests.
const MAX_CONCURRENT_COMMANDS: usize = 32;
/// Time within which Microsoft Teams wants its response.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(4);

/// The role `chatops`. Every node may run one; it works while the node holds [`Duty::Chatops`].
#[derive(Debug)]
pub struct ChatOps {
    duty: watch::Receiver<Option<Lease>>,
    chat: Arc<Chat>,
}

#[derive(Debug)]
struct Chat {
    services: Arc<Services>,
    service: Arc<dyn ChatService>,
    commands: Commands,
    outbox: Outbox,
    /// Commands that came as HTTP requests.
    requests: TaskTracker,
}

impl ChatOps {
    /// Creates the role. `options` contains the secrets themselves, not their files.
    pub fn new(
        services: Arc<Services>,
        kind: ServiceKind,
        options: ChatOptions,
        address: ApiAddress,
        tokens: ActionTokens,
        duty: watch::Receiver<Option<Lease>>,
    ) -> Result<Self, SetupError> {
        let service = services::open(kind, &options)?;
        let commands = Commands::new(services.clone(), Api::new(address, tokens)?, options, service.name());
        let outbox = Outbox::new(services.clone(), ChatSender(service.clone()));
        let chat = Chat { services, service, commands, outbox, requests: TaskTracker::new() };
        Ok(Self { duty, chat: Arc::new(chat) })
    }

    /// Returns the receiver of the service's HTTP requests, which any node may get.
    pub fn receiver(&self) -> Arc<dyn ChatReceiver> {
        self.chat.clone()
    }

    /// Works until `cancel`.
    pub fn run(self, cancel: CancellationToken) -> BoxFuture<'static, ()> {
        // Boxed, so that its code is compiled in this crate only.
        Box::pin(async move {
            let Self { duty, chat } = self;
            let chat = &chat;
            run_while_leased(Duty::Chatops, duty, &cancel, |lease, stop| async move {
                let work = async {
                    tokio::select! {
                        () = chat.outbox.run(fence(Duty::Chatops, lease)) => {}
                        () = Box::pin(chat.stay_connected()) => {}
                    }
                };
                stop.run_until_cancelled(work).await;
            })
            .await;
        })
    }
}

impl Chat {
    /// Keeps a connection to the service open, and handles what comes by it.
    async fn stay_connected(self: &Arc<Self>) {
        let name = self.service.name();
        let mut backoff = Backoff::new(INITIAL_BACKOFF, MAX_BACKOFF);
        // Commands that have begun go on while the next connection is opened, and after another node has taken over.
        let mut commands = FuturesUnordered::new();
        loop {
            let connected = timeout(CONNECT_TIMEOUT, self.service.connect()).await;
            let mut pause = Duration::ZERO;
            match connected.unwrap_or_else(|_| Err(SendError::transient("no answer in time"))) {
                Ok(Some(connection)) => {
                    tracing::info!(service = name, "connected to the chat service");
                    let began = Instant::now();
                    let reason = self.serve(connection, &mut commands).await;
                    tracing::info!(service = name, %reason, "the connection to the chat service has ended");
                    if began.elapsed() > STABLE_AFTER {
                        backoff.reset();
                    }
                }
                // The messages come as HTTP requests.
                Ok(None) => std::future::pending().await,
                Err(error) => {
                    tracing::warn!(service = name, %error, "the chat service can't be reached");
                    if let SendError::RateLimited(wanted) = error {
                        pause = wanted;
                    }
                }
            }
            sleep(pause.max(backoff.next_delay())).await;
        }
    }

    /// Handles the messages of a connection until it ends; returns why it did. `commands` return the receipts to
    /// acknowledge.
    async fn serve(
        self: &Arc<Self>,
        mut connection: Box<dyn Connection>,
        commands: &mut FuturesUnordered<JoinHandle<Option<String>>>,
    ) -> SendError {
        loop {
            tokio::select! {
                delivery = connection.next(), if commands.len() < MAX_CONCURRENT_COMMANDS => match delivery {
                    Ok(delivery) => commands.push(tokio::spawn(self.clone().handle(delivery))),
                    Err(reason) => return reason,
                },
                Some(done) = commands.next() => {
                    if let Ok(Some(receipt)) = done
                        && let Err(reason) = connection.acknowledge(&receipt).await
                    {
                        return reason;
                    }
                }
            }
        }
    }

    /// Does what a message asks for, and stores the reply. Returns the receipt to acknowledge. Without it, the service
    /// delivers the message again.
    async fn handle(self: Arc<Self>, Delivery { message, receipt }: Delivery) -> Option<String> {
        match self.commands.reply(&message).await {
            Some(reply) => self.store(&message, &reply).await.and(receipt),
            None => receipt,
        }
    }

    /// Puts a reply into the outbox. Returns `None` if that fails.
    async fn store(&self, message: &IncomingMessage, reply: &Reply) -> Option<()> {
        let reply = OutboxMessage {
            mentions: reply.mentions.clone(),
            ..OutboxMessage::reply_to(&message.key(), reply.payload(message), self.services.now())
        };
        let stored = self.outbox.add(&reply).await;
        stored.inspect_err(|error| tracing::warn!(%error, "a chat command can't be answered")).ok()
    }
}

#[async_trait]
impl ChatReceiver for Chat {
    async fn receive(self: Arc<Self>, signature: &str, body: &[u8]) -> Option<Value> {
        let message = self.service.receive(signature, body)?;
        if self.requests.len() >= MAX_CONCURRENT_COMMANDS {
            return Some(self.service.response(Some("There are too many commands at the moment, try again later.")));
        }
        let (sender, reply) = oneshot::channel();
        let chat = self.clone();
        self.requests.spawn(async move {
            // After the time for the response, the reply goes the way of all other messages.
            if let Err(Some(late)) = sender.send(chat.commands.reply(&message).await) {
                chat.store(&message, &late).await;
            }
        });
        let text = match timeout(RESPONSE_TIMEOUT, reply).await {
            Ok(Ok(reply)) => reply.map(|reply| reply.text),
            _ => Some("This is taking longer than usual.".to_owned()),
        };
        Some(self.service.response(text.as_deref()))
    }
}
