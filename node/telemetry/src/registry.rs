//! The metrics of the process, and their rendering as text.

use std::collections::{HashMap, HashSet};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::time::Duration;

use metrics::{Counter, Gauge, Histogram, Key, KeyName, Metadata, Recorder, SharedString, Unit};
use metrics_exporter_prometheus::{PrometheusBuilder, PrometheusHandle, PrometheusRecorder};
use parking_lot::RwLock;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use crate::abandoned;
use crate::names::{self, Kind};

/// Maximum number of label combinations per metric; further ones are rejected and counted in [`REJECTED_SERIES`].
const MAX_SERIES_PER_METRIC: usize = 1_000;
const REJECTED_SERIES: &str = "squall_metrics_series_refused_total";
const COLLECT_INTERVAL: Duration = Duration::from_secs(5);

/// Upper bounds of the histograms' buckets in seconds, from fast claims to actions that run for an hour.
const BOUNDS: [f64; 18] = [
    0.000_5, 0.001, 0.002_5, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 10.0, 30.0, 120.0, 600.0, 3_600.0,
];

/// All metrics of a process. Clones share them.
#[derive(Debug, Clone)]
pub struct Registry(PrometheusHandle);

impl Registry {
    /// Creates a registry for the macros of `metrics`. Only the first one in a process records.
    pub fn install() -> Self {
        let (recorder, registry) = BoundedRecorder::new();
        if metrics::set_global_recorder(recorder).is_err() {
            tracing::debug!("metrics are recorded already");
        }
        registry
    }

    /// Renders all metrics in Prometheus's text format.
    pub fn render(&self) -> String {
        self.0.render()
    }

    /// Adds new values to their histograms until `cancel`, because each takes memory until then.
    pub async fn collect(self, cancel: CancellationToken) {
        while cancel.run_until_cancelled(sleep(COLLECT_INTERVAL)).await.is_some() {
            self.0.run_upkeep();
        }
    }
}

/// Recorder that limits the number of series, because some labels come from requests.
struct BoundedRecorder {
    inner: PrometheusRecorder,
    /// Hashes of the labels of each metric's known series.
    series: RwLock<HashMap<String, HashSet<u64>>>,
    rejected: Counter,
}

impl BoundedRecorder {
    #[expect(clippy::expect_used, reason = "fails only without bounds")]
    fn new() -> (Self, Registry) {
        let builder = PrometheusBuilder::new().set_buckets(&BOUNDS).expect("there are bounds");
        let inner = builder.build_recorder();
        let registry = Registry(inner.handle());
        describe_all(&inner);
        // An alert on a counter that rises misses the first event if the counter begins with it.
        metrics::with_local_recorder(&inner, || {
            for metric in names::all().filter(|metric| metric.labels.is_empty()) {
                match metric.kind {
                    Kind::Counter => metrics::counter!(metric.name).increment(0),
                    Kind::Gauge => metrics::gauge!(metric.name).set(0.0),
                    Kind::Histogram => drop(metrics::histogram!(metric.name)),
                }
            }
            abandoned::set_unknown();
        });
        let rejected = metrics::with_local_recorder(&inner, || metrics::counter!(REJECTED_SERIES));
        (Self { inner, series: RwLock::default(), rejected }, registry)
    }

    fn accepts(&self, key: &Key) -> bool {
        let labels = labels_hash(key);
        if self.series.read().get(key.name()).is_some_and(|known| known.contains(&labels)) {
            return true;
        }
        let mut series = self.series.write();
        let known = series.entry(key.name().to_owned()).or_default();
        let is_accepted = known.len() < MAX_SERIES_PER_METRIC || known.contains(&labels);
        if is_accepted {
            known.insert(labels);
        } else {
            self.rejected.increment(1);
        }
        is_accepted
    }
}

/// Renders only the metrics that `record` sets. They don't enter the registry of the process.
pub fn render_separately(record: impl FnOnce()) -> String {
    let recorder = PrometheusBuilder::new().build_recorder();
    describe_all(&recorder);
    metrics::with_local_recorder(&recorder, record);
    recorder.handle().render()
}

fn describe_all(recorder: &PrometheusRecorder) {
    for metric in names::all() {
        let (name, help) = (KeyName::from(metric.name), SharedString::from(metric.help));
        match metric.kind {
            Kind::Counter => recorder.describe_counter(name, None, help),
            Kind::Gauge => recorder.describe_gauge(name, None, help),
            Kind::Histogram => recorder.describe_histogram(name, None, help),
        }
    }
}

/// Returns a hash of a series' labels. That of [`Key`] has collisions between similar texts.
fn labels_hash(key: &Key) -> u64 {
    let mut hasher = DefaultHasher::new();
    for label in key.labels() {
        label.key().hash(&mut hasher);
        label.value().hash(&mut hasher);
    }
    hasher.finish()
}

impl Recorder for BoundedRecorder {
    fn describe_counter(&self, _: KeyName, _: Option<Unit>, _: SharedString) {}
    fn describe_gauge(&self, _: KeyName, _: Option<Unit>, _: SharedString) {}
    fn describe_histogram(&self, _: KeyName, _: Option<Unit>, _: SharedString) {}

    fn register_counter(&self, key: &Key, metadata: &Metadata<'_>) -> Counter {
        if self.accepts(key) { self.inner.register_counter(key, metadata) } else { Counter::noop() }
    }

    fn register_gauge(&self, key: &Key, metadata: &Metadata<'_>) -> Gauge {
        if self.accepts(key) { self.inner.register_gauge(key, metadata) } else { Gauge::noop() }
    }

    fn register_histogram(&self, key: &Key, metadata: &Metadata<'_>) -> Histogram {
        if self.accepts(key) { self.inner.register_histogram(key, metadata) } else { Histogram::noop() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn metrics_render_as_prometheus_text() {
        let (recorder, registry) = BoundedRecorder::new();
        metrics::with_local_recorder(&recorder, || {
            metrics::counter!("a_total", "who" => "x\"y\n").increment(2);
            metrics::counter!("a_total", "who" => "x\"y\n").increment(1);
            metrics::gauge!("b").set(1.5);
            metrics::histogram!("c_seconds").record(0.002);
            metrics::histogram!("c_seconds").record(10_000.0);
            metrics::gauge!("squall_sensors", "state" => "running").set(2.0);
        });
        registry.0.run_upkeep();
        let text = registry.render();
        assert!(text.contains("# TYPE a_total counter\na_total{who=\"x\\\"y\\n\"} 3\n"), "{text}");
        assert!(text.contains("# TYPE b gauge\nb 1.5\n"), "{text}");
        assert!(text.contains("c_seconds_bucket{le=\"0.001\"} 0\nc_seconds_bucket{le=\"0.0025\"} 1\n"), "{text}");
        assert!(text.contains("c_seconds_bucket{le=\"3600\"} 1\nc_seconds_bucket{le=\"+Inf\"} 2\n"), "{text}");
        assert!(text.contains("c_seconds_sum 10000.002\nc_seconds_count 2\n"), "{text}");
        let described = "# HELP squall_sensors Sensors assigned to this node, by state.\n# TYPE squall_sensors gauge\n";
        assert!(text.contains(&format!("{described}squall_sensors{{state=\"running\"}} 2\n")), "{text}");
        assert!(text.contains("\nsquall_timer_slots_missed_total 0\n"), "{text}");
    }

    #[test]
    fn series_beyond_the_limit_are_rejected() {
        let (recorder, registry) = BoundedRecorder::new();
        metrics::with_local_recorder(&recorder, || {
            for n in 0..MAX_SERIES_PER_METRIC + 7 {
                metrics::counter!("a_total", "n" => n.to_string()).increment(1);
            }
        });
        let text = registry.render();
        assert_eq!(text.lines().filter(|line| line.starts_with("a_total{")).count(), MAX_SERIES_PER_METRIC);
        assert!(text.contains("\nsquall_metrics_series_refused_total 7\n"), "{text}");
    }
}
