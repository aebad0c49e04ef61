//! Name, kind and meaning of every metric. Tests compare them with what the code records, and with `docs/reference/metrics.md`.

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    Counter,
    Gauge,
    Histogram,
}

#[derive(Debug, Clone, Copy)]
pub struct Metric {
    pub name: &'static str,
    pub kind: Kind,
    pub labels: &'static [&'static str],
    pub help: &'static str,
}

const fn counter(name: &'static str, labels: &'static [&'static str], help: &'static str) -> Metric {
    Metric { name, kind: Kind::Counter, labels, help }
}

const fn gauge(name: &'static str, labels: &'static [&'static str], help: &'static str) -> Metric {
    Metric { name, kind: Kind::Gauge, labels, help }
}

const fn histogram(name: &'static str, labels: &'static [&'static str], help: &'static str) -> Metric {
    Metric { name, kind: Kind::Histogram, labels, help }
}

/// Returns all metrics, sorted by name.
pub fn all() -> impl Iterator<Item = Metric> {
    METRICS.iter().copied()
}

const METRICS: &[Metric] = &[
    counter(
        "squall_audit_unstored_total",
        &[],
        "Entries of the audit log that are only in this node's log, because the store didn't take them in time.",
    ),
    gauge("squall_build_info", &["version"], "Always 1; the label has the version."),
    counter("squall_bus_confirmed_total", &["to"], "Messages that the broker confirmed."),
    counter(
        "squall_bus_dead_letters_total",
        &["queue"],
        "Jobs that were dead-lettered because they failed too often or couldn't be read.",
    ),
    counter("squall_bus_event_bytes_received_total", &[], "Bytes of events that the broker delivered to this node."),
    counter(
        "squall_bus_events_dropped_total",
        &[],
        "Events that were not sent to other nodes because too many were waiting.",
    ),
    counter("squall_bus_events_lost_total", &[], "Events of other nodes that this node did not receive."),
    counter(
        "squall_bus_held_total",
        &["queue"],
        "Jobs that waited on this node for their turn before they went to the broker.",
    ),
    counter("squall_bus_local_deliveries_total", &["queue"], "Jobs that this node took itself, without the broker."),
    counter("squall_bus_nacked_total", &["to"], "Messages that the broker rejected."),
    counter("squall_bus_published_total", &["to"], "Messages sent to the broker."),
    counter(
        "squall_bus_reconnects_total",
        &["purpose"],
        "Connections to the broker that failed or were lost, by purpose (publish, consume).",
    ),
    counter(
        "squall_bus_redelivered_total",
        &["queue"],
        "Jobs that the broker delivered again, because a node or its connection was lost.",
    ),
    gauge(
        "squall_certificate_expiry_timestamp_seconds",
        &[],
        "Time at which the first of the node's cluster certificates expires; 0 without any.",
    ),
    counter(
        "squall_crash_loops_total",
        &[],
        "Jobs that were abandoned because nodes kept crashing while running them.",
    ),
    gauge("squall_dependency_up", &["dependency"], "1 while the dependency works, else 0."),
    gauge("squall_disk_free_bytes", &[], "Free space on the disk of the data directory."),
    gauge(
        "squall_duty_held",
        &["duty"],
        "1 while this node holds the duty, else 0. Only nodes that accept a duty report it.",
    ),
    histogram(
        "squall_execution_stage_seconds",
        &["stage"],
        "Time that executions spend in each stage (schedule, claim, start, run, total).",
    ),
    gauge(
        "squall_executions_abandoned",
        &[],
        "Abandoned executions in the store, of the whole cluster; NaN until the store has answered.",
    ),
    counter(
        "squall_executions_completed_total",
        &["runner", "status"],
        "Executions whose result this node stored, by runner and completed status.",
    ),
    gauge(
        "squall_executions_oldest_wait_seconds",
        &[],
        "Time for which the oldest of `squall_executions_waiting` has waited.",
    ),
    counter(
        "squall_executions_recovered_total",
        &["outcome"],
        "Executions that recovery ended because their runner was lost, by outcome.",
    ),
    counter("squall_executions_requested_total", &[], "Executions that this node accepted and stored."),
    gauge("squall_executions_running", &[], "Executions that run on this node."),
    gauge(
        "squall_executions_waiting",
        &[],
        "Executions in the whole cluster that are due and haven't started, without those that wait for a policy.",
    ),
    counter(
        "squall_fences_rejected_total",
        &[],
        "Writes of duties and sensors that the store rejected because it has seen a newer holder.",
    ),
    counter("squall_garbage_deleted_total", &["collection"], "Records that the garbage collector deleted."),
    histogram(
        "squall_http_request_seconds",
        &["service"],
        "Time from a request's headers to its response's headers, by service (auth, api, stream, web, health).",
    ),
    counter("squall_http_requests_total", &["service", "method", "status"], "HTTP requests that this node answered."),
    counter(
        "squall_jobs_rung_again_total",
        &["queue"],
        "Jobs that were enqueued again because their first message was lost or late.",
    ),
    gauge("squall_messages_oldest_wait_seconds", &[], "Time for which the oldest message in the outbox has waited."),
    gauge("squall_messages_undelivered", &[], "Messages that were given up, and not retried or dismissed since."),
    gauge("squall_messages_waiting", &[], "Notifications and chat messages that wait in the outbox."),
    counter(
        "squall_metrics_series_refused_total",
        &[],
        "Series that were rejected because their metric has too many combinations of labels.",
    ),
    gauge("squall_mounted_file_errors", &[], "Mounted files and directories that the node can't apply."),
    gauge("squall_node_cordoned", &[], "1 while the node is cordoned, else 0."),
    gauge(
        "squall_node_warning",
        &["topic"],
        "1 while the node needs an operator, by topic (disk, certificates, restart).",
    ),
    counter("squall_permits_recovered_total", &[], "Permits of concurrency policies that recovery released."),
    gauge(
        "squall_policy_waiters",
        &[],
        "Executions in the whole cluster that wait for a concurrency policy, among the 1,000 oldest delayed ones.",
    ),
    gauge("squall_pool_executions_running", &["pool"], "Running executions of a pool, including workflows."),
    gauge("squall_pool_executions_waiting", &["pool"], "Executions that are due and wait for a runner of a pool."),
    gauge("squall_pool_runners", &["pool"], "Runners of a pool that are up and not cordoned."),
    counter("squall_process_cpu_seconds_total", &[], "CPU time that the node has used."),
    gauge("squall_process_open_files", &[], "Open file descriptors of the node."),
    gauge("squall_process_resident_bytes", &[], "Resident memory of the node."),
    gauge("squall_process_threads", &[], "Threads of the node."),
    counter(
        "squall_python_interpreters_lost_total",
        &[],
        "Warm Python interpreters that crashed or were killed; running actions continue.",
    ),
    counter(
        "squall_python_starts_total",
        &["kind"],
        "Python processes started for actions and sensors, by kind (warm, fresh).",
    ),
    gauge("squall_raft_has_leader", &[], "1 while this node knows the leader of its group, else 0."),
    gauge(
        "squall_raft_lag_entries",
        &[],
        "On the leader, the log entries that the slowest reachable member lacks; 0 on other nodes.",
    ),
    counter("squall_raft_leader_changes_total", &[], "Elections that have begun since the first scrape of this node."),
    gauge(
        "squall_raft_members_down",
        &[],
        "Members of the group without a session, as this node sees them. Without a leader, also those that it can't reach.",
    ),
    gauge(
        "squall_redundancy",
        &["component", "state"],
        "1 for the current state of a component's redundancy (ok, unknown, none or lost), else 0. Only the voters of a cluster report it.",
    ),
    counter(
        "squall_rule_events_suppressed_total",
        &["reason"],
        "Events, or elements of their lists, that flow control, a mute or a suspension kept from firing a rule.",
    ),
    histogram("squall_rule_seconds", &[], "Time from an event's occurrence until its rules were processed."),
    gauge("squall_rules_suspended", &[], "Rules that exceeded their rate and have to be resumed."),
    gauge("squall_runner_free_slots", &[], "Additional actions that this node can start now; 0 while it is cordoned."),
    gauge(
        "squall_schedule_last_duration_seconds",
        &["rule", "action"],
        "Duration of a scheduled job's last successful run; absent if none of its last 20 succeeded.",
    ),
    gauge(
        "squall_schedule_last_success_timestamp_seconds",
        &["rule", "action"],
        "Time at which a scheduled job last succeeded; 0 before its first success.",
    ),
    gauge(
        "squall_secret_source_up",
        &["source"],
        "1 while the node can reach the source of secrets and log in, else 0.",
    ),
    counter("squall_sensor_failures_total", &["sensor"], "Failures of sensors on this node."),
    gauge("squall_sensors", &["state"], "Sensors assigned to this node, by state."),
    counter("squall_spans_dropped_total", &["reason"], "Spans that were dropped, by reason (full, refused, away)."),
    counter("squall_spans_exported_total", &[], "Spans that the collector accepted."),
    histogram("squall_store_read_seconds", &[], "Duration of successful reads from MongoDB."),
    counter(
        "squall_store_repaired_total",
        &["collection"],
        "Reads of documents that are nested too deeply, whose deepest parts were read as text.",
    ),
    counter("squall_store_retries_total", &[], "Calls to MongoDB that were retried."),
    gauge(
        "squall_store_round_trip_seconds",
        &[],
        "Duration of the fastest of this node's last 16 reads from MongoDB; 0 with the embedded store.",
    ),
    counter(
        "squall_store_unreadable_total",
        &["collection"],
        "Reads of documents that can't be read. The log names them.",
    ),
    gauge(
        "squall_timer_last_tick_timestamp_seconds",
        &[],
        "Time at which this node last stored a tick of a timer; 0 before the first.",
    ),
    histogram("squall_timer_lateness_seconds", &[], "Time from a timer's scheduled time until the tick was stored."),
    counter(
        "squall_timer_slots_missed_total",
        &[],
        "Scheduled times of timers that were not fired because they were too old.",
    ),
    counter("squall_trigger_instances_matched_total", &[], "Events that were matched against rules."),
    counter("squall_trigger_instances_total", &["status"], "Events whose rules were processed, by status."),
    counter(
        "squall_workflows_reconciled_total",
        &[],
        "Repairs of workflows that were out of step with their executions.",
    ),
];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_sorted_and_follow_prometheus_rules() {
        let names: Vec<&str> = all().map(|metric| metric.name).collect();
        assert!(names.windows(2).all(|pair| pair[0] < pair[1]), "not sorted or not unique: {names:?}");
        for metric in all() {
            assert!(!metric.help.is_empty(), "{}", metric.name);
            assert_eq!(metric.kind == Kind::Counter, metric.name.ends_with("_total"), "{}", metric.name);
            assert!(metric.kind != Kind::Histogram || metric.name.ends_with("_seconds"), "{}", metric.name);
        }
    }

    #[test]
    fn manual_lists_every_metric() {
        let row = |Metric { name, kind, labels, help }| {
            let labels = if labels.is_empty() { "–".to_owned() } else { format!("`{}`", labels.join("`, `")) };
            format!("| `{name}` | {} | {labels} | {help} |", format!("{kind:?}").to_lowercase())
        };
        let page = std::fs::read_to_string("../../docs/reference/metrics.md").unwrap();
        let listed = page.lines().filter(|line| line.starts_with("| `squall_"));
        assert_eq!(listed.collect::<Vec<_>>(), all().map(row).collect::<Vec<_>>());
    }

    /// Collects the names passed to `counter!(`, `gauge!(` and `histogram!(` in a file or folder.
    fn collect_recorded_names(path: &std::path::Path, names: &mut std::collections::BTreeSet<String>) {
        if path.is_dir() {
            let skipped = ["target", "node_modules"].iter().any(|name| path.ends_with(name));
            let hidden = path.file_name().is_some_and(|name| name.to_string_lossy().starts_with('.'));
            if !skipped && !hidden {
                std::fs::read_dir(path)
                    .unwrap()
                    .for_each(|entry| collect_recorded_names(&entry.unwrap().path(), names));
            }
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            let text = std::fs::read_to_string(path).unwrap();
            for call in ["counter!(", "gauge!(", "histogram!("] {
                let first = text.split(call).skip(1).filter_map(|rest| rest.trim_start().strip_prefix('"'));
                names.extend(first.filter_map(|rest| rest.split_once('"')).map(|(name, _)| name.to_owned()));
            }
        }
    }

    #[test]
    fn every_recorded_metric_is_described() {
        let mut names = std::collections::BTreeSet::new();
        collect_recorded_names(std::path::Path::new("../.."), &mut names);
        names.retain(|name| name.starts_with("squall_"));
        assert!(names.len() > 20, "{names:?}");
        let known = |name: &String| all().any(|metric| metric.name == name);
        let missing: Vec<_> = names.iter().filter(|name| !known(name)).collect();
        assert!(missing.is_empty(), "not described: {missing:?}");
    }
}
