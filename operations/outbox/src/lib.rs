//! The outbox: messages are stored before they are sent, and marked afterwards.
//!
//! One node at a time sends each [`Lane`](model::outbox::Lane), and writes under the fence of its duty. So a message can
//! be sent twice only if its mark was lost between the receiver's acceptance and the write.
//!
//! The messages to a channel keep their order, but no single message may block the others. One that the receiver will
//! never accept is given up at once; one that keeps failing while later ones arrive is tried by itself.
//! No message overtakes one about the same incident.
//!
//! [`Outbox`] decides what to send and when, and a [`Sender`] makes one attempt. The sender of mail and webhooks is in
//! [`direct`]; that of chat messages is in the crate `chatops`.

mod channels;
pub mod direct;
pub mod formats;
pub mod http;
mod order;
mod queue;
mod sender;
mod summary;

pub use queue::Outbox;
pub use sender::{Attempt, SendError, SendOutcome, Sender, resolve_route};
