# Alerting rules for Prometheus. The nodes of a cluster share one job, which is named `squall`.
# `runbook` is a section of the manual in docs/.
groups:
  - name: squall
    rules:
      - alert: SquallNodeDown
        expr: up{job="squall"} == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} doesn't answer"
          runbook: docs/operations/alerts.md#squallnodedown
      - alert: SquallMetricsAbsent
        # With service discovery, a node that is gone has no target, and so no `up` that could be 0.
        expr: absent(up{job="squall"})
        for: 3m
        labels:
          severity: critical
        annotations:
          summary: "Prometheus finds no node"
          runbook: docs/operations/alerts.md#squallmetricsabsent
      - alert: SquallNodeFlapping
        # A successful scrape restarts the `for` of SquallNodeDown, and a failed one that of the node's other alerts.
        expr: resets(up{job="squall"}[5m]) > 1
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} responds only intermittently"
          runbook: docs/operations/alerts.md#squallnodeflapping
      - alert: SquallDependencyDown
        expr: squall_dependency_up == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} can't use {{ $labels.dependency }}"
          runbook: docs/operations/alerts.md#squalldependencydown
      - alert: SquallSecretSourceDown
        expr: squall_secret_source_up == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} can't read secrets from the source {{ $labels.source }}"
          runbook: docs/operations/alerts.md#squallsecretsourcedown
      - alert: SquallStoreSlow
        # Latency slows down all reads. Packet loss slows down some, each by a retransmission timeout.
        # Both can fail scrapes too, which `last_over_time` bridges. A burst of slow reads stays in its range for longer
        # than `for`, so the range before it must have been slow as well.
        expr: |
          last_over_time(squall_store_round_trip_seconds[3m]) > 0.025
            or (
              rate(squall_store_read_seconds_bucket{le="0.1"}[3m]) / ignoring (le) rate(squall_store_read_seconds_count[3m]) < 0.95
              and rate(squall_store_read_seconds_bucket{le="0.1"}[3m] offset 3m) / ignoring (le) rate(squall_store_read_seconds_count[3m] offset 3m) < 0.95
            )
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "MongoDB responds slowly to {{ $labels.instance }}"
          runbook: docs/operations/alerts.md#squallstoreslow
      - alert: SquallNoLeader
        expr: max by (job) (squall_raft_has_leader) == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "The cluster has no majority"
          runbook: docs/operations/alerts.md#squallnoleader
      - alert: SquallMemberDown
        expr: max by (job) (squall_raft_members_down) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "A member of the cluster is down"
          runbook: docs/operations/alerts.md#squallmemberdown
      - alert: SquallRedundancyLost
        # The average keeps the alert pending while a crashing member comes up for a moment.
        expr: max by (job, component) (avg_over_time(squall_redundancy{state="lost"}[3m])) > 0.5
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The cluster can't lose another machine: {{ $labels.component }} has no spare member"
          runbook: docs/operations/alerts.md#squallredundancylost
      - alert: SquallLeaderChanges
        expr: max by (job) (increase(squall_raft_leader_changes_total[15m])) > 5
        labels:
          severity: warning
        annotations:
          summary: "The leader changes too often"
          runbook: docs/operations/alerts.md#squallleaderchanges
      - alert: SquallMemberLags
        expr: squall_raft_lag_entries > 1000
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "A member doesn't keep up with the leader {{ $labels.instance }}"
          runbook: docs/operations/alerts.md#squallmemberlags
      - alert: SquallDutyWithoutHolder
        expr: max by (job, duty) (squall_duty_held) == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "No node holds the duty {{ $labels.duty }}"
          runbook: docs/operations/alerts.md#squalldutywithoutholder
      - alert: SquallWritesFencedOff
        expr: increase(squall_fences_rejected_total[2m]) > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "The store keeps rejecting writes of {{ $labels.instance }}"
          runbook: docs/operations/alerts.md#squallwritesfencedoff
      - alert: SquallExecutionsWait
        expr: max by (job) (squall_executions_oldest_wait_seconds) > 300
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "An execution has waited for more than five minutes"
          runbook: docs/operations/alerts.md#squallexecutionswait
      - alert: SquallNoFreeSlots
        expr: sum by (job) (squall_runner_free_slots) == 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "All runners are busy or cordoned"
          runbook: docs/operations/alerts.md#squallnofreeslots
      - alert: SquallPolicyBacklog
        expr: max by (job) (squall_policy_waiters) > 100
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "More than 100 executions wait for concurrency policies"
          runbook: docs/operations/alerts.md#squallpolicybacklog
      - alert: SquallNodeCordoned
        expr: squall_node_cordoned == 1
        for: 2h
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} is still cordoned"
          runbook: docs/operations/alerts.md#squallnodecordoned
      - alert: SquallMountedFileInvalid
        expr: squall_mounted_file_errors > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} can't apply a mounted file"
          runbook: docs/operations/alerts.md#squallmountedfileinvalid
      - alert: SquallCertificateExpires
        expr: (squall_certificate_expiry_timestamp_seconds > 0) - time() < 30 * 86400
        labels:
          severity: warning
        annotations:
          summary: "A certificate of {{ $labels.instance }} expires within 30 days"
          runbook: docs/operations/alerts.md#squallcertificateexpires
      - alert: SquallExecutionsAbandoned
        # The first line withstands the deletion of old executions, the second an outage of all nodes that is longer than
        # the range. `>= 0` drops the NaN of nodes that wait for their store. The third line adds executions that recovery
        # has ended with another status.
        expr: |
          max by (job) (squall_executions_abandoned - min_over_time(squall_executions_abandoned[10m])) > 0
          or max by (job) (squall_executions_abandoned) - last_over_time(max by (job) (squall_executions_abandoned >= 0)[1d:1m] offset 10m) > 0
          or sum by (job) (increase(squall_executions_recovered_total[10m])) > 0
        labels:
          severity: warning
        annotations:
          summary: "Executions have lost their runner"
          runbook: docs/operations/alerts.md#squallexecutionsabandoned
      - alert: SquallTimersMissed
        expr: sum by (job) (increase(squall_timer_slots_missed_total[10m])) > 0
        labels:
          severity: warning
        annotations:
          summary: "Timers have missed their times"
          runbook: docs/operations/alerts.md#squalltimersmissed
      - alert: SquallJobsGivenUp
        expr: sum by (job) (increase(squall_bus_dead_letters_total[10m])) > 0
        labels:
          severity: warning
        annotations:
          summary: "Jobs were given up"
          runbook: docs/operations/alerts.md#squalljobsgivenup
      - alert: SquallCrashLoop
        expr: sum by (job) (increase(squall_crash_loops_total[10m])) > 0
        labels:
          severity: warning
        annotations:
          summary: "Work that seems to crash nodes was given up"
          runbook: docs/operations/alerts.md#squallcrashloop
      - alert: SquallMessagesUnsent
        expr: max by (job) (squall_messages_undelivered) > 0 or max by (job) (squall_messages_oldest_wait_seconds) > 900
        labels:
          severity: warning
        annotations:
          summary: "Messages don't reach their receivers"
          runbook: docs/operations/alerts.md#squallmessagesunsent
      - alert: SquallRuleSuspended
        expr: max by (job) (squall_rules_suspended) > 0
        labels:
          severity: warning
        annotations:
          summary: "A rule is suspended"
          runbook: docs/operations/alerts.md#squallrulesuspended
      - alert: SquallSensorFails
        # The series appears with its first event, which `increase` misses. `last_over_time` bridges failed scrapes.
        expr: |
          sum by (job) (increase(squall_sensor_failures_total[10m])) > 0
            or sum by (job) (squall_sensor_failures_total unless last_over_time(squall_sensor_failures_total[5m] offset 10m)) > 0
        labels:
          severity: warning
        annotations:
          summary: "A sensor keeps failing"
          runbook: docs/operations/alerts.md#squallsensorfails
      - alert: SquallUnreadableDocument
        # The series appears with its first event, which `increase` misses. `last_over_time` bridges failed scrapes.
        expr: |
          sum by (job) (increase(squall_store_unreadable_total[10m])) > 0
            or sum by (job) (squall_store_unreadable_total unless last_over_time(squall_store_unreadable_total[5m] offset 10m)) > 0
        labels:
          severity: warning
        annotations:
          summary: "A stored document can't be read"
          runbook: docs/operations/alerts.md#squallunreadabledocument
      - alert: SquallWorkflowsOutOfStep
        expr: sum by (job) (increase(squall_workflows_reconciled_total[10m])) > 0
        labels:
          severity: warning
        annotations:
          summary: "Workflows were out of step with their executions"
          runbook: docs/operations/alerts.md#squallworkflowsoutofstep
