//! Action chains, which run actions one after the other.
//!
//! They aren't compiled into Orquesta's graph: their templates, their result and the texts of their errors are others,
//! and chains that earlier releases have stored go on in their own form.
//!
//! * [`Definition`] is the parsed definition.
//! * [`Chain`] is a running chain. It does no I/O; the engine (`crate::engine`) stores it in the workflow state, so
//!   that another node can continue it.

mod definition;
mod instance;
mod marks;
mod render;
mod result;
#[cfg(test)]
mod tests;

pub use definition::{Definition, DefinitionError, NODE_KEYS, Node};
pub use instance::{Begin, Chain, CurrentNode};
pub use result::{Entry, Error};
