//! Traces: everything that followed from one trigger instance or request.
//!
//! A trace is not stored as a document. It starts with an execution or trigger instance whose `trace_context` names no
//! other trace, and has the same id; everything that follows names this id in its `trace_context`. So a trace costs no
//! write and is never incomplete.

use sha2::{Digest, Sha256};

use crate::resource::Object;
use crate::resource::id::Id;

/// Prefix of the default tag of a trace that an execution starts; the live action's id follows.
pub const EXECUTION_TAG_PREFIX: &str = "execution-";
/// Prefix of the default tag of a trace that a trigger instance starts; the instance's id follows.
pub const TRIGGER_INSTANCE_TAG_PREFIX: &str = "trigger_instance-";

/// Returns the id of the trace that the context names, or `None` if a trace starts here.
pub(crate) fn named(trace_context: Option<&Object>) -> Option<Id> {
    trace_context?.get("id_")?.as_str()?.parse().ok()
}

/// Returns the tag that the context names.
pub(crate) fn tag(trace_context: Option<&Object>) -> Option<&str> {
    trace_context?.get("trace_tag")?.as_str().filter(|tag| !tag.is_empty())
}

/// Returns the tag that the context gives to a trace that starts here.
pub(crate) fn own_tag(trace_context: Option<&Object>) -> Option<&str> {
    tag(trace_context).filter(|_| named(trace_context).is_none())
}

/// Returns the uid by which permission grants refer to a trace.
pub fn uid_of(id: Id) -> String {
    format!("trace:{}", hex::encode(&Sha256::digest(id.as_bytes())[..16]))
}

impl super::Execution {
    pub(crate) fn trace_context(&self) -> Option<&Object> {
        self.context.trace_context.get()
    }

    pub fn trace_id(&self) -> Id {
        named(self.trace_context()).unwrap_or(self.id)
    }

    pub fn is_trace_root(&self) -> bool {
        named(self.trace_context()).is_none()
    }

    /// Returns the tag of the trace that this execution starts.
    pub fn trace_tag(&self) -> String {
        tag(self.trace_context())
            .map_or_else(|| format!("{}{}", EXECUTION_TAG_PREFIX, self.liveaction_id), str::to_owned)
    }

    /// Returns the trace context for whatever follows from this execution.
    pub fn child_trace_context(&self) -> Object {
        let mut link = self.trace_context().cloned().unwrap_or_default();
        link.insert("id_".to_owned(), self.trace_id().to_string().into());
        link
    }
}
