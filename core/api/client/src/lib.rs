//! The client of the REST API that `st2`, the commands of `squall` and chat use.
//!
//! A request begins with an [`api::Endpoint`], which decides the types of its query, body and response:
//!
//! ```text
//! let request = ListKeys.query(&KeyListQuery { prefix, ..Default::default() });
//! let pairs: Vec<KeyValuePair> = client.call(request, Some(&credential)).await?;
//! ```
//!
//! A program that shows whatever the server sent uses [`Client::send`] and [`Response::document`] instead, which accept
//! unknown fields and projections. The client never repeats a request: whether that is safe depends on the caller.

mod client;
mod error;
mod events;
mod options;
mod query;
mod request;
mod response;

pub use client::Client;
pub use error::{ClientError, Rejection, SetupError};
pub use events::{Event, Events};
pub use options::{Credential, Login, Options, ServiceUrls, Verify};
pub use request::{AnyRequest, IntoRequest, Request};
pub use response::{Download, Response, Version};
