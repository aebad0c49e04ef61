//! Follows values through templates.
//!
//! Jinja and YAQL are parsed into one [form](term), which says what a template reads and how it puts its result together.
//! After a rendering, [`trace`] uses that form to locate the marked data in the result. Validation has no data, and reads
//! the same form with [`outline()`].

mod assembly;
mod from_jinja;
mod from_yaql;
mod outline;
mod parameters;
mod parsing;
mod rearranging;
mod statements;
mod term;
#[cfg(test)]
mod tests;
mod trace;

pub use outline::{Insertion, Outline, outline};
pub use parameters::trace_rendered;
pub use parsing::Syntax;
pub use term::Read;
pub(crate) use term::Template;
pub(crate) use trace::{Inputs, passed_on};
