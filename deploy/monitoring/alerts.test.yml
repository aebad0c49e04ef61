# promtool test rules alerts.test.yml
# In each case the cluster is healthy at minute 9, and has the problem from minute 10 on.
rule_files:
  - alerts.yml
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:
      - series: up{job="squall",instance="n1"}
        values: 1x9 0x9
    alert_rule_test:
      - {alertname: SquallNodeDown, eval_time: 9m}
      - alertname: SquallNodeDown
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: critical, job: squall, instance: n1}
            exp_annotations:
              summary: "n1 doesn't answer"
              runbook: docs/operations/alerts.md#squallnodedown
  - interval: 1m
    input_series:
      - series: up{job="squall",instance="n1"}
        values: 1x9 0 1 0 1 1x9
      - series: up{job="squall",instance="restarted"}
        values: 1x9 0 0 1x9
    alert_rule_test:
      - {alertname: SquallNodeFlapping, eval_time: 9m}
      - {alertname: SquallNodeDown, eval_time: 12m}
      - alertname: SquallNodeFlapping
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: warning, job: squall, instance: n1}
            exp_annotations:
              summary: "n1 responds only intermittently"
              runbook: docs/operations/alerts.md#squallnodeflapping
      - {alertname: SquallNodeFlapping, eval_time: 16m}
  - interval: 1m
    input_series:
      - series: squall_dependency_up{instance="n1",dependency="bus"}
        values: 1x9 0x9
    alert_rule_test:
      - {alertname: SquallDependencyDown, eval_time: 9m}
      - alertname: SquallDependencyDown
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: critical, instance: n1, dependency: bus}
            exp_annotations:
              summary: "n1 can't use bus"
              runbook: docs/operations/alerts.md#squalldependencydown
  - interval: 1m
    input_series:
      - series: squall_store_round_trip_seconds{instance="n1"}
        values: 0.002x8 0.2 0.002 0.07x9
    alert_rule_test:
      - {alertname: SquallStoreSlow, eval_time: 9m}
      - alertname: SquallStoreSlow
        eval_time: 13m
        exp_alerts:
          - exp_labels: {severity: warning, instance: n1}
            exp_annotations:
              summary: "MongoDB responds slowly to n1"
              runbook: docs/operations/alerts.md#squallstoreslow
  # One burst of slow reads is over before anyone could look at it.
  - interval: 1m
    input_series:
      - series: squall_store_read_seconds_count{instance="n1"}
        values: 0+100x19
      - series: squall_store_read_seconds_bucket{instance="n1",le="0.1"}
        values: 0+100x9 950+100x9
    alert_rule_test:
      - {alertname: SquallStoreSlow, eval_time: 11m}
      - {alertname: SquallStoreSlow, eval_time: 12m}
      - {alertname: SquallStoreSlow, eval_time: 13m}
      - {alertname: SquallStoreSlow, eval_time: 14m}
      - {alertname: SquallStoreSlow, eval_time: 15m}
  # Two of three scrapes fail.
  - interval: 1m
    input_series:
      - series: squall_store_round_trip_seconds{instance="n1"}
        values: 0.002x9 0.12 stale _ 0.12 stale _ 0.002
    alert_rule_test:
      - {alertname: SquallStoreSlow, eval_time: 9m}
      - alertname: SquallStoreSlow
        eval_time: 13m
        exp_alerts:
          - exp_labels: {severity: warning, instance: n1}
            exp_annotations:
              summary: "MongoDB responds slowly to n1"
              runbook: docs/operations/alerts.md#squallstoreslow
      - {alertname: SquallStoreSlow, eval_time: 16m}
  - interval: 1m
    input_series:
      - series: squall_store_read_seconds_count{instance="n1"}
        values: 0+100x19
      - series: squall_store_read_seconds_bucket{instance="n1",le="0.1"}
        values: 0+98x9 972+90x9
      - series: squall_store_read_seconds_count{instance="embedded"}
        values: 0x19
      - series: squall_store_read_seconds_bucket{instance="embedded",le="0.1"}
        values: 0x19
    alert_rule_test:
      - {alertname: SquallStoreSlow, eval_time: 9m}
      - alertname: SquallStoreSlow
        eval_time: 16m
        exp_alerts:
          - exp_labels: {severity: warning, instance: n1}
            exp_annotations:
              summary: "MongoDB responds slowly to n1"
              runbook: docs/operations/alerts.md#squallstoreslow
  - interval: 1m
    input_series:
      - series: squall_raft_has_leader{instance="n1"}
        values: 0x19
      - series: squall_raft_has_leader{instance="n2"}
        values: 1x9 0x9
    alert_rule_test:
      - {alertname: SquallNoLeader, eval_time: 9m}
      - alertname: SquallNoLeader
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: "The cluster has no majority"
              runbook: docs/operations/alerts.md#squallnoleader
  - interval: 1m
    input_series:
      # Two nodes see a broker that keeps crashing.
      - series: squall_redundancy{instance="n1",component="bus",state="lost"}
        values: 0x9 1 1 1 0 1 1 1 0 1 1 1 0x9
      - series: squall_redundancy{instance="n2",component="bus",state="lost"}
        values: 0x9 1 1 1 0 1 1 1 0 1 1 1 0x9
      # A reboot, a managed service and a single server raise no alert.
      - series: squall_redundancy{instance="n1",component="raft",state="lost"}
        values: 0x14 1x3 0x11
      - series: squall_redundancy{instance="n1",component="workflow",state="unknown"}
        values: 1x30
      - series: squall_redundancy{instance="n1",component="store",state="none"}
        values: 1x30
    alert_rule_test:
      - {alertname: SquallRedundancyLost, eval_time: 9m}
      - {alertname: SquallRedundancyLost, eval_time: 14m}
      - alertname: SquallRedundancyLost
        eval_time: 18m
        exp_alerts:
          - exp_labels: {severity: warning, component: bus}
            exp_annotations:
              summary: "The cluster can't lose another machine: bus has no spare member"
              runbook: docs/operations/alerts.md#squallredundancylost
      - {alertname: SquallRedundancyLost, eval_time: 23m}
  - interval: 1m
    input_series:
      - series: squall_raft_members_down{instance="n1"}
        values: 0x9 1x9
    alert_rule_test:
      - {alertname: SquallMemberDown, eval_time: 9m}
      - alertname: SquallMemberDown
        eval_time: 16m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: "A member of the cluster is down"
              runbook: docs/operations/alerts.md#squallmemberdown
  - interval: 1m
    input_series:
      - series: squall_raft_leader_changes_total{instance="n1"}
        values: 0x9 1+1x9
    alert_rule_test:
      - {alertname: SquallLeaderChanges, eval_time: 9m}
      - alertname: SquallLeaderChanges
        eval_time: 18m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: "The leader changes too often"
              runbook: docs/operations/alerts.md#squallleaderchanges
  - interval: 1m
    input_series:
      - series: squall_raft_lag_entries{instance="n1"}
        values: 3x9 5000x9
    alert_rule_test:
      - {alertname: SquallMemberLags, eval_time: 9m}
      - alertname: SquallMemberLags
        eval_time: 16m
        exp_alerts:
          - exp_labels: {severity: warning, instance: n1}
            exp_annotations:
              summary: "A member doesn't keep up with the leader n1"
              runbook: docs/operations/alerts.md#squallmemberlags
  - interval: 1m
    input_series:
      - series: squall_duty_held{instance="n1",duty="timers"}
        values: 0x19
      - series: squall_duty_held{instance="n2",duty="timers"}
        values: 1x9 0x9
    alert_rule_test:
      - {alertname: SquallDutyWithoutHolder, eval_time: 9m}
      - alertname: SquallDutyWithoutHolder
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: critical, duty: timers}
            exp_annotations:
              summary: "No node holds the duty timers"
              runbook: docs/operations/alerts.md#squalldutywithoutholder
  - interval: 1m
    input_series:
      - series: squall_fences_rejected_total{instance="n1"}
        values: 0 1x8 2+1x9
    alert_rule_test:
      - {alertname: SquallWritesFencedOff, eval_time: 9m}
      - alertname: SquallWritesFencedOff
        eval_time: 17m
        exp_alerts:
          - exp_labels: {severity: critical, instance: n1}
            exp_annotations:
              summary: "The store keeps rejecting writes of n1"
              runbook: docs/operations/alerts.md#squallwritesfencedoff
  - interval: 1m
    input_series:
      - series: squall_executions_oldest_wait_seconds{instance="n1"}
        values: 2x9 400x9
    alert_rule_test:
      - {alertname: SquallExecutionsWait, eval_time: 9m}
      - alertname: SquallExecutionsWait
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: "An execution has waited for more than five minutes"
              runbook: docs/operations/alerts.md#squallexecutionswait
  - interval: 1m
    input_series:
      - series: squall_runner_free_slots{instance="n1"}
        values: 0x29
      - series: squall_runner_free_slots{instance="n2"}
        values: 5x9 0x19
    alert_rule_test:
      - {alertname: SquallNoFreeSlots, eval_time: 9m}
      - alertname: SquallNoFreeSlots
        eval_time: 21m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: "All runners are busy or cordoned"
              runbook: docs/operations/alerts.md#squallnofreeslots
  - interval: 1m
    input_series:
      - series: squall_policy_waiters{instance="n1"}
        values: 3x9 500x19
    alert_rule_test:
      - {alertname: SquallPolicyBacklog, eval_time: 9m}
      - alertname: SquallPolicyBacklog
        eval_time: 26m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: "More than 100 executions wait for concurrency policies"
              runbook: docs/operations/alerts.md#squallpolicybacklog
  - interval: 1m
    input_series:
      - series: squall_node_cordoned{instance="n1"}
        values: 0x9 1x130
    alert_rule_test:
      - {alertname: SquallNodeCordoned, eval_time: 9m}
      - alertname: SquallNodeCordoned
        eval_time: 131m
        exp_alerts:
          - exp_labels: {severity: warning, instance: n1}
            exp_annotations:
              summary: "n1 is still cordoned"
              runbook: docs/operations/alerts.md#squallnodecordoned
  - interval: 1m
    input_series:
      - series: squall_certificate_expiry_timestamp_seconds{instance="n1"}
        values: 2592600x19
      - series: squall_certificate_expiry_timestamp_seconds{instance="single"}
        values: 0x19
    alert_rule_test:
      - {alertname: SquallCertificateExpires, eval_time: 9m}
      - alertname: SquallCertificateExpires
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: warning, instance: n1}
            exp_annotations:
              summary: "A certificate of n1 expires within 30 days"
              runbook: docs/operations/alerts.md#squallcertificateexpires
  - interval: 1m
    input_series:
      - series: squall_executions_recovered_total{instance="n1"}
        values: 0x9 1+1x9
    alert_rule_test:
      - {alertname: SquallExecutionsAbandoned, eval_time: 9m}
      - alertname: SquallExecutionsAbandoned
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: "Executions have lost their runner"
              runbook: docs/operations/alerts.md#squallexecutionsabandoned
  - name: a stopping node abandons an action
    interval: 1m
    input_series:
      - series: squall_executions_abandoned{instance="n1"}
        values: 7x9 stale 8x19
    alert_rule_test:
      - {alertname: SquallExecutionsAbandoned, eval_time: 9m}
      - {alertname: SquallExecutionsAbandoned, eval_time: 22m}
      - alertname: SquallExecutionsAbandoned
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: "Executions have lost their runner"
              runbook: docs/operations/alerts.md#squallexecutionsabandoned
  - name: old executions were deleted shortly before
    interval: 1m
    input_series:
      - series: squall_executions_abandoned{instance="n1"}
        values: 7x7 2 2 3x9
    alert_rule_test:
      - {alertname: SquallExecutionsAbandoned, eval_time: 9m}
      - alertname: SquallExecutionsAbandoned
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: "Executions have lost their runner"
              runbook: docs/operations/alerts.md#squallexecutionsabandoned
  - name: all nodes are down for an hour
    interval: 1m
    input_series:
      - series: squall_executions_abandoned{instance="n1"}
        values: 7x9 stale _x59 8x19
    alert_rule_test:
      - {alertname: SquallExecutionsAbandoned, eval_time: 9m}
      - {alertname: SquallExecutionsAbandoned, eval_time: 82m}
      - alertname: SquallExecutionsAbandoned
        eval_time: 72m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: "Executions have lost their runner"
              runbook: docs/operations/alerts.md#squallexecutionsabandoned
  - name: after an outage, the nodes wait 15 minutes for their store
    interval: 1m
    input_series:
      - series: squall_executions_abandoned{instance="n1"}
        values: 7x9 stale NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN 8x19
    alert_rule_test:
      - {alertname: SquallExecutionsAbandoned, eval_time: 25m}
      - {alertname: SquallExecutionsAbandoned, eval_time: 38m}
      - alertname: SquallExecutionsAbandoned
        eval_time: 27m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: "Executions have lost their runner"
              runbook: docs/operations/alerts.md#squallexecutionsabandoned
  - name: a node starts without its store
    interval: 1m
    input_series:
      - series: squall_executions_abandoned{instance="n1"}
        values: 7x9 NaN NaN 7x19
    alert_rule_test:
      - {alertname: SquallExecutionsAbandoned, eval_time: 11m}
      - {alertname: SquallExecutionsAbandoned, eval_time: 13m}
      - {alertname: SquallExecutionsAbandoned, eval_time: 21m}
      - {alertname: SquallExecutionsAbandoned, eval_time: 25m}
  - interval: 1m
    input_series:
      - series: squall_timer_slots_missed_total{instance="n1"}
        values: 0x9 1+1x9
    alert_rule_test:
      - {alertname: SquallTimersMissed, eval_time: 9m}
      - alertname: SquallTimersMissed
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: "Timers have missed their times"
              runbook: docs/operations/alerts.md#squalltimersmissed
  - interval: 1m
    input_series:
      - series: squall_bus_dead_letters_total{instance="n1"}
        values: 0x9 1+1x9
    alert_rule_test:
      - {alertname: SquallJobsGivenUp, eval_time: 9m}
      - alertname: SquallJobsGivenUp
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: "Jobs were given up"
              runbook: docs/operations/alerts.md#squalljobsgivenup
  - interval: 1m
    input_series:
      - series: squall_crash_loops_total{instance="n1"}
        values: 0x9 1+1x9
    alert_rule_test:
      - {alertname: SquallCrashLoop, eval_time: 9m}
      - alertname: SquallCrashLoop
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: "Work that seems to crash nodes was given up"
              runbook: docs/operations/alerts.md#squallcrashloop
  - interval: 1m
    input_series:
      - series: squall_messages_undelivered{instance="n1"}
        values: 0x15 1x4
    alert_rule_test:
      - {alertname: SquallMessagesUnsent, eval_time: 14m}
      - alertname: SquallMessagesUnsent
        eval_time: 17m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: "Messages don't reach their receivers"
              runbook: docs/operations/alerts.md#squallmessagesunsent
  - interval: 1m
    input_series:
      - series: squall_messages_oldest_wait_seconds{instance="n1"}
        values: 0+60x20
    alert_rule_test:
      - {alertname: SquallMessagesUnsent, eval_time: 14m}
      - alertname: SquallMessagesUnsent
        eval_time: 17m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: "Messages don't reach their receivers"
              runbook: docs/operations/alerts.md#squallmessagesunsent
  - interval: 1m
    input_series:
      - series: squall_rules_suspended{instance="n1"}
        values: 0x9 1x9
    alert_rule_test:
      - {alertname: SquallRuleSuspended, eval_time: 9m}
      - alertname: SquallRuleSuspended
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: "A rule is suspended"
              runbook: docs/operations/alerts.md#squallrulesuspended
  - interval: 1m
    input_series:
      - series: squall_sensor_failures_total{instance="n1"}
        values: _x10 1x9
    alert_rule_test:
      - {alertname: SquallSensorFails, eval_time: 9m}
      - alertname: SquallSensorFails
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: "A sensor keeps failing"
              runbook: docs/operations/alerts.md#squallsensorfails
  - interval: 1m
    input_series:
      - series: squall_store_unreadable_total{instance="n1"}
        values: _x10 1x9
    alert_rule_test:
      - {alertname: SquallUnreadableDocument, eval_time: 9m}
      - alertname: SquallUnreadableDocument
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: "A stored document can't be read"
              runbook: docs/operations/alerts.md#squallunreadabledocument
  - interval: 1m
    input_series:
      - series: squall_workflows_reconciled_total{instance="n1"}
        values: 0x9 1+1x9
    alert_rule_test:
      - {alertname: SquallWorkflowsOutOfStep, eval_time: 9m}
      - alertname: SquallWorkflowsOutOfStep
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: "Workflows were out of step with their executions"
              runbook: docs/operations/alerts.md#squallworkflowsoutofstep
  - interval: 1m
    input_series:
      - series: squall_mounted_file_errors{instance="n1"}
        values: 0x9 1x9
    alert_rule_test:
      - {alertname: SquallMountedFileInvalid, eval_time: 12m}
      - alertname: SquallMountedFileInvalid
        eval_time: 17m
        exp_alerts:
          - exp_labels: {severity: warning, instance: n1}
            exp_annotations:
              summary: "n1 can't apply a mounted file"
              runbook: docs/operations/alerts.md#squallmountedfileinvalid
  - interval: 1m
    input_series:
      - series: up{job="squall",instance="n1"}
        values: 1x9 0 stale
    alert_rule_test:
      - {alertname: SquallMetricsAbsent, eval_time: 12m}
      - alertname: SquallMetricsAbsent
        eval_time: 14m
        exp_alerts:
          - exp_labels: {severity: critical, job: squall}
            exp_annotations:
              summary: "Prometheus finds no node"
              runbook: docs/operations/alerts.md#squallmetricsabsent
  - interval: 1m
    input_series:
      - series: squall_secret_source_up{instance="n1",source="vault"}
        values: 1x9 0x9
    alert_rule_test:
      - {alertname: SquallSecretSourceDown, eval_time: 9m}
      - alertname: SquallSecretSourceDown
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: critical, instance: n1, source: vault}
            exp_annotations:
              summary: "n1 can't read secrets from the source vault"
              runbook: docs/operations/alerts.md#squallsecretsourcedown
  # The node that holds the duties and has the free slots misses one scrape, at minute 30. No alert fires.
  - interval: 1m
    input_series:
      - {series: 'up{job="squall",instance="n1"}', values: 1x29 0 1x30}
      - {series: 'squall_duty_held{instance="n2"}', values: 0x60}
      - {series: 'squall_runner_free_slots{instance="n2"}', values: 0x60}
      - {series: 'squall_dependency_up{instance="n1"}', values: 1x29 stale 1x30}
      - {series: 'squall_secret_source_up{instance="n1"}', values: 1x29 stale 1x30}
      - {series: 'squall_raft_has_leader{instance="n1"}', values: 1x29 stale 1x30}
      - {series: 'squall_duty_held{instance="n1"}', values: 1x29 stale 1x30}
      - {series: 'squall_runner_free_slots{instance="n1"}', values: 5x29 stale 5x30}
      - {series: 'squall_executions_abandoned{instance="n1"}', values: 3x29 stale 3x30}
      - {series: 'squall_bus_dead_letters_total{instance="n1"}', values: 9x29 stale 9x30}
      - {series: 'squall_crash_loops_total{instance="n1"}', values: 9x29 stale 9x30}
      - {series: 'squall_executions_recovered_total{instance="n1"}', values: 9x29 stale 9x30}
      - {series: 'squall_fences_rejected_total{instance="n1"}', values: 9x29 stale 9x30}
      - {series: 'squall_raft_leader_changes_total{instance="n1"}', values: 9x29 stale 9x30}
      - {series: 'squall_sensor_failures_total{instance="n1"}', values: 9x29 stale 9x30}
      - {series: 'squall_store_unreadable_total{instance="n1"}', values: 9x29 stale 9x30}
      - {series: 'squall_timer_slots_missed_total{instance="n1"}', values: 9x29 stale 9x30}
      - {series: 'squall_workflows_reconciled_total{instance="n1"}', values: 9x29 stale 9x30}
    promql_expr_test:
      - {expr: 'count_over_time(ALERTS{alertstate="firing"}[35m])', eval_time: 60m, exp_samples: []}
