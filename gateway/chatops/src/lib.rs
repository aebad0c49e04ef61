//! Chat commands without a separate bot: the role `chatops` connects to Slack or Mattermost, or takes the requests of
//! Microsoft Teams and other services, runs action aliases for people, and sends them the results.
//!
//! * [`service`]: the port for chat services; [`services`] has the adapters.
//! * [`role`]: the connection, which one node at a time has.
//! * [`commands`]: what a message asks for, and who may have it. [`second_factor`] confirms commands.
//! * [`sender`]: messages to the chat. They come from replies, from routes, and from announcements
//!   ([`OutboxMessage::from_announcement`](model::OutboxMessage::from_announcement)).
//!
//! Commands go through the node's own API ([`own_api`]), so they have the permissions, limits and records of any other
//! client.

mod commands;
mod decision;
mod http;
mod options;
mod own_api;
mod role;
mod second_factor;
mod sender;
pub mod service;
pub mod services;
mod setup_error;
#[cfg(feature = "stand-in")]
#[path = "../tests/stand_in/mod.rs"]
pub mod stand_in;
mod text;
mod typing;
mod websocket;

pub use options::{ChatOptions, ServiceKind};
pub use own_api::ApiAddress;
pub use role::ChatOps;
pub use sender::ChatSender;
pub use setup_error::SetupError;
