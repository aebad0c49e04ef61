//! A small server that speaks the protocols of all supported chat services, for tests.
//!
//! It has one person and one channel, keeps the messages that it gets, and can be told to make a [`Fault`].
//! The behaviour of a vendor's service comes from the vendor's documentation or SDK, never from the adapter.

#![allow(clippy::unwrap_used, clippy::expect_used)] // a stand-in that fails should fail its test

mod api;
mod mattermost;
mod slack;
mod socket;
mod teams;
mod webhooks;

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::http::StatusCode;
use axum::http::header::{LOCATION, RETRY_AFTER};
use axum::response::{IntoResponse, Response};
use model::{Clock, Secret, SystemClock};
use serde_json::Value;
use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio::task::JoinHandle;

use crate::options::{ChatOptions, ServiceKind};
use crate::second_factor::{STEP_SECONDS, code_at};

pub use api::{start_api, start_echo_api};
pub use teams::{authorization as teams_authorization, rendered as rendered_by_teams};

const TEST_TIMEOUT: Duration = Duration::from_secs(60);
/// `chatops.token`, which is also a valid security token of a Teams webhook.
const TOKEN: &str = "dG9rZW4gb2YgdGhlIGJvdA==";
const APP_TOKEN: &str = "xapp-1";
/// Security token of the outgoing webhook of a second team.
pub const OTHER_TEAM_TOKEN: &str = "dG9rZW4gb2YgYW5vdGhlciB0ZWFt";
/// Text that a person types to mention the bot.
const BOT: &str = "@squall";
/// A thread in Slack that an administrator has locked.
pub const LOCKED_THREAD: &str = "1600000000.000100";
/// Time between the response and the acceptance of a message after [`Fault::Late`].
pub const LATE_DELAY: Duration = Duration::from_millis(500);
/// Seconds for which a client must wait after [`Fault::RateLimit`].
pub const RETRY_AFTER_SECONDS: u64 = 1;

/// The services that have an adapter.
pub const KINDS: [ServiceKind; 4] =
    [ServiceKind::Slack, ServiceKind::Mattermost, ServiceKind::Teams, ServiceKind::Webhook];

/// A message that the service got from the bot.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Posted {
    pub id: String,
    pub channel: String,
    pub thread: Option<String>,
    /// The text as the service shows it, apart from mentions, links and emphasis.
    pub text: String,
    /// The mentions that notify somebody.
    pub notified: Vec<String>,
    /// The service applies the markup for emphasis and code.
    pub is_formatted: bool,
    /// Body of the request.
    pub request: Value,
}

/// Something that goes wrong with the next message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fault {
    /// It is rejected, because there are too many.
    RateLimit,
    /// The service has another address.
    Redirect,
    /// It is accepted, but the response is an error.
    LostResponse,
    /// The response is an error, and then it is accepted all the same.
    Late,
}

#[derive(Debug, Default)]
struct Content {
    /// Messages of the person that the bot hasn't got or acknowledged yet: receipts and events.
    events: Vec<(String, String)>,
    /// Number of connections that were opened.
    connections: usize,
    posted: Vec<Posted>,
    faults: VecDeque<Fault>,
    /// Number of messages that are still held back by [`Fault::Late`].
    late: usize,
    /// Messages that contain this text get this status, at every attempt.
    failing: Option<(String, StatusCode)>,
    /// Number of such attempts.
    failures: usize,
}

/// State that the server's handlers share.
#[derive(Debug)]
struct Chat {
    kind: ServiceKind,
    url: String,
    content: watch::Sender<Content>,
}

/// A running chat service. Dropping it stops the server.
#[derive(Debug)]
pub struct StandIn {
    chat: Arc<Chat>,
    server: JoinHandle<()>,
}

impl Drop for StandIn {
    fn drop(&mut self) {
        self.server.abort();
    }
}

impl StandIn {
    pub async fn start(kind: ServiceKind) -> Self {
        // A second installation in the same process fails, which is harmless.
        let _ = rustls::crypto::aws_lc_rs::default_provider().install_default();
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let chat = Arc::new(Chat { kind, url, content: watch::Sender::default() });
        let router = Router::new().merge(slack::router()).merge(mattermost::router()).merge(teams::router());
        let router = router.merge(webhooks::router()).with_state(chat.clone());
        let server = tokio::spawn(async move { axum::serve(listener, router).await.unwrap() });
        Self { chat, server }
    }

    /// Returns the options with which a node uses this service. Everybody there is this user of Squall.
    pub fn options(&self, user: &str) -> ChatOptions {
        let url = |path: &str| format!("{}{path}", self.chat.url);
        let is_teams = self.chat.kind == ServiceKind::Teams;
        let path = if is_teams { "/teams" } else { "/webhook" };
        let other_team = is_teams.then(|| ("other".to_owned(), Secret::new(OTHER_TEAM_TOKEN)));
        ChatOptions {
            service: Some(self.chat.kind),
            url: Some(url("")),
            token: Some(Secret::new(TOKEN)),
            app_token: Some(Secret::new(APP_TOKEN)),
            team_tokens: other_team.into_iter().collect(),
            prefix: "!".to_owned(),
            default_user: Some(user.to_owned()),
            channels: BTreeMap::from([("*".to_owned(), Secret::new(url(path)))]),
            ..ChatOptions::default()
        }
    }

    /// Returns the same options as environment variables.
    pub fn environment(&self, user: &str) -> Vec<(String, String)> {
        let ChatOptions { url, channels, team_tokens, .. } = self.options(user);
        let kind = serde_json::to_value(self.chat.kind).unwrap();
        let table = |secrets: BTreeMap<String, Secret>| {
            let entries = secrets.iter().map(|(name, secret)| format!("\"{name}\"=\"{}\"", secret.reveal()));
            format!("{{{}}}", entries.collect::<Vec<_>>().join(","))
        };
        [
            ("SERVICE", kind.as_str().unwrap_or_default().to_owned()),
            ("URL", url.unwrap_or_default()),
            ("TOKEN", TOKEN.to_owned()),
            ("APP_TOKEN", APP_TOKEN.to_owned()),
            ("DEFAULT_USER", user.to_owned()),
            ("CHANNELS", table(channels)),
            ("TEAM_TOKENS", table(team_tokens)),
        ]
        .map(|(key, value)| (format!("SQUALL_CHATOPS__{key}"), value))
        .into()
    }

    pub fn channel(&self) -> &'static str {
        match self.chat.kind {
            ServiceKind::Slack => "C1",
            ServiceKind::Mattermost => "channel000000000000000000a",
            ServiceKind::Teams => "19:ops@thread.tacv2",
            ServiceKind::Webhook => "ops",
        }
    }

    /// Returns the id of the person.
    pub fn person(&self) -> &'static str {
        match self.chat.kind {
            ServiceKind::Slack => "U1",
            ServiceKind::Mattermost => "person0000000000000000000a",
            ServiceKind::Teams => "aad-1",
            ServiceKind::Webhook => "zoe",
        }
    }

    /// Returns the text by which messages mention the person.
    pub fn mention(&self) -> &'static str {
        match self.chat.kind {
            ServiceKind::Slack => "<@U1>",
            ServiceKind::Mattermost | ServiceKind::Webhook => "@zoe",
            ServiceKind::Teams => "Zoe",
        }
    }

    /// Lets the person write a message. Services without a connection return the request that they send to the bot: the
    /// header `Authorization`, and the body.
    pub fn write(&self, id: &str, text: &str) -> Option<(String, String)> {
        self.write_with(id, text, &Value::Null)
    }

    /// Like [`write`](Self::write), but these fields replace those of the service's message.
    pub fn write_with(&self, id: &str, text: &str, fields: &Value) -> Option<(String, String)> {
        let event = match self.chat.kind {
            ServiceKind::Slack => slack::event(self, id, text, fields),
            ServiceKind::Mattermost => mattermost::event(self, id, text, fields),
            ServiceKind::Teams => {
                let body = teams::activity(self, id, text, fields);
                return Some((teams::authorization(TOKEN, &body), body));
            }
            ServiceKind::Webhook => return Some(webhooks::request(self, id, text, fields)),
        };
        let receipt = event["envelope_id"].as_str().unwrap_or(id).to_owned();
        self.chat.content.send_modify(|content| content.events.push((receipt, event.to_string())));
        None
    }

    /// Waits until the bot is connected, if the service has connections.
    pub async fn connected(&self) {
        if matches!(self.chat.kind, ServiceKind::Slack | ServiceKind::Mattermost) {
            self.wait_for("a connection", |content| content.connections > 0).await;
        }
    }

    /// Waits until the bot has got and acknowledged all messages.
    pub async fn acknowledged(&self) {
        self.wait_for("acknowledgements", |content| content.events.is_empty()).await;
    }

    pub fn add_fault(&self, fault: Fault) {
        self.chat.content.send_modify(|content| content.faults.push_back(fault));
    }

    /// Answers every attempt to post a message that contains this text with this status; `None` ends that.
    pub fn set_failing(&self, failing: Option<(&str, StatusCode)>) {
        self.chat
            .content
            .send_modify(|content| content.failing = failing.map(|(text, status)| (text.to_owned(), status)));
    }

    /// Waits until this many attempts have failed that way.
    pub async fn failed(&self, count: usize) {
        self.wait_for("failures", |content| content.failures >= count).await;
    }

    /// Waits until all faults were made.
    pub async fn faults_made(&self) {
        self.wait_for("faults", |content| content.faults.is_empty()).await;
    }

    /// Waits until no message is held back by [`Fault::Late`].
    pub async fn late_messages_taken(&self) {
        self.wait_for("late messages", |content| content.late == 0).await;
    }

    /// Returns the messages of the bot as soon as there are this many.
    pub async fn posted(&self, count: usize) -> Vec<Posted> {
        self.wait_for("messages", |content| content.posted.len() >= count).await;
        self.chat.content.borrow().posted.clone()
    }

    async fn wait_for(&self, what: &str, holds: impl FnMut(&Content) -> bool) {
        let mut content = self.chat.content.subscribe();
        let waited = tokio::time::timeout(TEST_TIMEOUT, content.wait_for(holds)).await;
        let is_there = waited.is_ok();
        drop(waited);
        assert!(is_there, "no {what}: {:?}", self.chat.content.borrow());
    }
}

impl Chat {
    /// Takes a message of the bot. `response` is the one if nothing goes wrong.
    fn take(&self, posted: Posted, response: impl IntoResponse) -> Response {
        let failing = self.content.borrow().failing.clone();
        if let Some((_, status)) = failing.filter(|(text, _)| posted.text.contains(text)) {
            self.content.send_modify(|content| content.failures += 1);
            return status.into_response();
        }
        let mut fault = None;
        self.content.send_modify(|content| {
            fault = content.faults.pop_front();
            content.late += usize::from(matches!(fault, Some(Fault::Late)));
        });
        let (kind, content) = (self.kind, self.content.clone());
        let is_late = matches!(fault, Some(Fault::Late));
        let accept = move || {
            content.send_modify(|content| {
                content.late -= usize::from(is_late);
                // The receiver of webhooks recognises repeated messages.
                let is_known = kind == ServiceKind::Webhook && content.posted.iter().any(|old| old.id == posted.id);
                if !is_known {
                    content.posted.push(posted);
                }
            });
        };
        match fault {
            None | Some(Fault::LostResponse) => accept(),
            Some(Fault::Late) => drop(tokio::spawn(async move {
                tokio::time::sleep(LATE_DELAY).await;
                accept();
            })),
            Some(Fault::RateLimit | Fault::Redirect) => {}
        }
        match fault {
            None => response.into_response(),
            Some(Fault::RateLimit) => {
                (StatusCode::TOO_MANY_REQUESTS, [(RETRY_AFTER, RETRY_AFTER_SECONDS.to_string())]).into_response()
            }
            Some(Fault::Redirect) => (StatusCode::FOUND, [(LOCATION, "/")]).into_response(),
            Some(Fault::LostResponse | Fault::Late) => StatusCode::BAD_GATEWAY.into_response(),
        }
    }

    fn posted(&self) -> Vec<Posted> {
        self.content.borrow().posted.clone()
    }
}

/// Returns the code that an authenticator app shows for this secret after so many other codes.
pub fn authenticator_code(secret: &[u8], later: i64) -> String {
    code_at(secret, SystemClock.now().as_micros() / 1_000_000 / STEP_SECONDS + later)
}

/// Returns a message in which these fields replace its own.
fn merged(mut message: Value, fields: &Value) -> Value {
    for (name, value) in fields.as_object().into_iter().flatten() {
        message[name] = value.clone();
    }
    message
}

fn text(value: &Value) -> String {
    value.as_str().unwrap_or_default().to_owned()
}

/// Like [`text`], but `None` if it is empty.
fn some_text(value: &Value) -> Option<String> {
    Some(text(value)).filter(|text| !text.is_empty())
}
