//! Metrics and traces of a node.
//!
//! * [`Registry`] holds the metrics of the process and renders them for Prometheus. Any crate records them with the
//!   macros of `metrics`; [`names`] has their descriptions.
//! * [`TelemetryObserver`] is notified of each step of executions and trigger instances
//!   ([`domain::ExecutionObserver`]). It counts them, measures their stages and creates the spans of their traces.
//! * [`Exporter`] sends spans to a collector (OTLP over HTTP). It never delays other code: spans that don't fit into
//!   its queue are dropped and counted.
//!
//! Ids of traces and spans derive from their objects' ids, so a node can name a span's parent by itself.

mod abandoned;
mod exporter;
pub mod names;
mod observer;
mod outbox;
mod process;
mod registry;
mod schedules;
mod spans;
mod stages;
#[cfg(test)]
mod tests;
mod waiting;

pub use abandoned::sample as sample_abandoned;
pub use exporter::{Exporter, ExporterError, SpanQueue};
pub use observer::TelemetryObserver;
pub use opentelemetry_proto::tonic as otlp;
pub use outbox::sample as sample_outbox;
pub use process::sample as sample_process;
pub use registry::{Registry, render_separately};
pub use schedules::render as render_schedules;
pub use waiting::sample as sample_waiting;
