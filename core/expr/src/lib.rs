//! Expressions: Jinja with StackStorm's filters, and the YAQL and Jinja of Orquesta workflows.
//!
//! * [`render`] renders strings inside any JSON value, [`render_text`] one text.
//! * [`params`] renders and casts the parameters of an action.
//! * [`workflow`] evaluates YAQL and Jinja in workflows; `docs/reference/expressions.md` describes both for users.
//! * [`origin`] follows values through the templates of both languages.
//! * [`criteria`] decides whether a rule matches a trigger instance.
//! * [`jsonpath`] finds values as `jsonpath-rw` does.
//! * Datastore look-ups go through [`KeySource`]: rendering does no I/O. [`FetchedKeys`] tells which keys the caller has
//!   to fetch before it renders again.
//!
//! Templates are compiled once and cached by text; evaluation is bounded in time and memory.

pub mod criteria;
mod error;
mod filters;
mod jinja;
pub mod jsonpath;
mod keys;
pub mod origin;
pub mod params;
pub mod placeholder;
mod variables;
pub mod workflow;
mod yaql;

pub use error::RenderError;
pub use jinja::{
    Access, Context, TemplateNames, access_paths, is_template, may_read, may_read_member, member_paths, render,
    render_lenient, render_nested, render_text, template_names,
};
pub use keys::{
    ConfigLookup, DecryptError, EmptyKeySource, FetchedKeys, KeyLookup, KeyRequest, KeySource, PackKeys, ViewedSecrets,
};
pub use pycompat::TextCache;
pub use variables::{Data, Variables};
