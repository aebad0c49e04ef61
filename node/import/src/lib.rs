//! `squall import`: takes over the database and files of a StackStorm installation.
//!
//! * [`Installation`] finds the files that `st2.conf` names, [`Source`] reads the database: a server, or the files of
//!   `mongodump`.
//! * [`Settings`] translates `st2.conf` into Squall's configuration.
//! * [`import`] brings the resources of packs, keys, people and roles, and then the history. Everything keeps its id, so
//!   the import can be repeated.
//! * What belongs to the configuration is replaced by what the old installation has. History is only added. An execution
//!   that had not ended is replaced if it went on there and not here.

mod access;
mod differences;
mod executions;
mod file_copy;
mod history;
mod importer;
mod installation;
mod json;
mod keys;
mod report;
mod resources;
mod settings;
mod source;
mod traces;
mod workflows;

pub use file_copy::Destination;
use importer::Importer;
pub use importer::{Retention, Target, import};
pub use installation::Installation;
use report::Outcome;
pub use report::Report;
pub use settings::Settings;
pub use source::Source;
use traces::Traces;
