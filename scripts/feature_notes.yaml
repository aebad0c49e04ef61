# The rows of docs/operations/mixed-releases.md, which `scripts/manual.sh generate` writes. Links are relative to that page.
#
# `gates` names constants of `Feature` in operations/domain/src/services/feature.rs, which give the row its release. Each
# constant needs a row. A row without a constant states its `release`. `until` says what happens during an upgrade.

- gates: [ENCRYPTED_WORKFLOWS]
  feature: "[Encrypted state of workflows](security.md#secrets)"
  until: It is stored in plaintext.
- gates: [MARKS]
  feature: The corrected safeguards of [callers' values](security.md#restricted-callers), hosts, approvals, tokens and maintenance
  until: They apply only to requests and work on upgraded nodes.
- gates: [LASTING_HOST_LOCKS]
  feature: "[Locks that outlast their runs](../guides/hosts.md#when-a-host-stays-locked), and turns of tasks inside a locked workflow"
  until: A lock ends with its run, and the tasks of a locked workflow don't wait for each other.
- gates: [REBOOT_AND_COPY]
  feature: "[`linux.reboot` and `core.copy`](../guides/reboots-and-copies.md)"
  until: They are refused.
- gates: [DURABLE_SCRIPTS]
  feature: "[Scripts that outlive their node](../guides/durable-scripts.md)"
  until: Steps and commands with `durable` end with their node. So do approvals, inquiries and notifications that it has just begun.
- gates: [LIST_CLEANUP]
  feature: "[`on_failure` and `finally` beside a nested list](../reference/steps.md#cleanup-for-each-item)"
  until: A workflow that has them fails before its first step.
- gates: [HOST_POLICIES]
  feature: "[Approvals and windows on hosts](../reference/policies.md#protect-hosts)"
  until: >-
    Such a policy is refused. **Older nodes ignore one that is already stored.** Upgraded nodes apply a stored window, and refuse
    the runs that a stored approval covers.
- gates: [RESTARTS]
  feature: "[Re-runs after a rollback](../guides/workflows.md#re-run-after-a-rollback)"
  until: "`restart` is refused, and older nodes keep the successes without asking. Re-run the whole workflow instead."
- gates: [ABANDONED_RETRIES]
  feature: "[`retry_on: abandoned`](../reference/policies.md#retry-after-the-loss-of-a-node)"
  until: Such a policy is refused.
- gates: [SECRET_SCRIPTS]
  feature: "[Scripts with `secret: true`](../reference/steps.md#secret)"
  until: A workflow with such a script fails before its first step.
- gates: [PACK_FILES]
  feature: "[A pack's file in a step's `files`](../reference/steps.md#files)"
  until: The step fails without running its script.
- gates: [SPARSE_RESULTS, COMBINED_NOTICES]
  feature: Smaller inputs of nested steps, and fewer messages for each task's result
  until: Nodes use the earlier formats, which cost more in large rollouts.

- gates: [ENCRYPTED_SETTINGS]
  feature: "[Encrypted settings](../guides/writing-packs.md#configuration)"
  until: They are stored in plaintext, with a warning. **Afterwards,** save the configuration again.
- gates: [HOSTS]
  feature: "[Hosts and SSH keys](../guides/hosts.md)"
  until: They are refused.
- gates: [STEPS]
  feature: "[Steps](../reference/steps.md)"
  until: All nodes reject such files.
- gates: [NODE_WARNINGS]
  feature: "[Warnings of nodes](monitoring.md#warnings-of-nodes)"
  until: Routes don't send them, and the event `node` is refused.
- gates: [EXEMPT_SCHEDULES]
  feature: "`exempt_schedules` of [approval policies](../reference/policies.md#approval)"
  until: Such a policy is refused.
- gates: [INTERMEDIARIES]
  feature: "[`st2 mcp`](../guides/assistants.md)"
  until: An assistant can't run actions.
- gates: [PARTIAL_RERUNS]
  feature: Re-runs of single items, and `--failed-only`
  until: They are refused.
- gates: [KEYED_INCIDENTS]
  feature: "[An incident for each key](../guides/notifications.md#jobs-that-keep-failing) of a rule"
  until: All keys of a rule share one incident.
- gates: [ROUTE_BODIES]
  feature: "[`body` of a route](../guides/delivery.md#discord-ntfy-and-other-receivers)"
  until: Such a route is refused.
- gates: [DAYLIGHT_SAVING]
  feature: "`daylight_saving` of [timers](../reference/timers.md)"
  until: Such a timer is refused.
- gates: [GUARDED_FORMAT]
  feature: "[Keeping older releases out](upgrading.md#go-back-to-an-older-release) of a database that has safeguards"
  until: Older releases can still start, and ignore the safeguards that they don't know.
- release: 0.5.0
  feature: "[Restricted callers](security.md#restricted-callers), `own_keys`, `permissions_cover_commands`, and `exempt` of windows"
  until: They apply only to work on upgraded nodes.

- gates: [SECOND_EDITION]
  feature: "[`edition: 2`](../reference/editions.md)"
  until: Upgraded nodes reject such packs, and older nodes ignore the line. Install them **afterwards**.
- gates: [ROUTES]
  feature: "[Routes and `core.notify`](../guides/notifications.md)"
  until: Upgraded nodes refuse them. Older nodes skip the routes of a pack, which are registered once all nodes run 0.5.0 or later.
- gates: [RBAC_SWITCH, DIRECT_ASSIGNMENTS]
  feature: "[`st2 rbac enable`, shares and direct role assignments](../guides/rbac.md)"
  until: They are refused.
- gates: [ACCOUNTS]
  feature: "[Adding and disabling users, and changing passwords](../guides/users.md)"
  until: They are refused.
- gates: [SCRIPT_PARAMETERS]
  feature: "[`env`, `option` and `verbatim`](../reference/actions.md#parameters) in parameters, which **New action** uses"
  until: Upgraded nodes refuse to run such actions.
- gates: [INTERNAL_ACTIONS]
  feature: "[Internal actions](../reference/actions.md#internal-actions)"
  until: They are refused.
- gates: [REDUNDANCY_TRIGGER]
  feature: "[Notifications of lost redundancy](redundancy.md#get-notified)"
  until: No event is raised, and rules for its trigger are refused.
- gates: [EXPECTATIONS, RULE_REPORTS, REMINDERS]
  feature: "`expect`, `remind`, and the triggers `core.st2.rule.failed`, `core.st2.rule.late` and `core.st2.approval.reminder`"
  until: They are refused.
- gates: [NESTED_ALERTS]
  feature: "`core.st2.execution.failed` for a team's action [inside a caller's workflow](../guides/teams.md#inside-a-callers-workflow)"
  until: The event is raised only for the outermost workflow.
- gates: [APPROVAL_BASELINES]
  feature: "[Asking again](../reference/approvals.md#what-an-approval-covers) after a change"
  until: Approvals that are requested during the upgrade don't notice changes.
- gates: [SHARED_WINDOWS]
  feature: "[Several windows](../reference/policies.md#several-windows-and-freezes) for an action, and windows for a pattern"
  until: They are refused.
- gates: [SENDMAIL_FILES, REMOTE_FILES]
  feature: "`files` of `core.sendmail`, and file parameters of remote actions"
  until: They are refused.
- gates: [PLAYBOOKS]
  feature: "[`core.playbook`](../guides/ansible.md)"
  until: It is refused.
- gates: [REMOTE_STOPS]
  feature: "[Stopping the remote commands](../guides/remote-hosts.md#how-commands-are-stopped) of a lost node"
  until: No other node stops them.
- gates: [HOST_FORMAT]
  feature: "[The history of hosts](../guides/remote-hosts.md#what-ran-on-a-host)"
  until: >-
    `format: host` is rejected. Older nodes refuse hosts in the form `ADDRESS as NAME`, and ignore `?host=`. They drop the
    hosts and approvers of executions that they change.
- gates: [LONG_CRONTAB_STEPS, REVERSED_CRONTAB_RANGES]
  feature: "`crontab` steps that exceed their range, such as `*/60`, and reversed ranges, such as `22-2`"
  until: They are rejected.
- gates: [EXTRA_TICKS]
  feature: "[Scheduled jobs](../guides/schedules.md)"
  until: "**Run now** is refused, and older nodes can't list the jobs."
- gates: [TOKEN_FAMILIES]
  feature: Masking all callback URLs of a workflow with one pattern
  until: Each URL is masked separately.
- release: 0.4.0
  feature: "`result()` in `retry.delay`"
  until: Older nodes fail the workflow, or retry too early.
- release: 0.4.0
  feature: The `query` of a callback
  until: Older nodes leave it out of the result.

- gates: [PYTHON_SETTINGS]
  feature: "[Python settings of packs](../guides/packs.md#python-settings)"
  until: Upgraded nodes reject them, and older nodes ignore them.
- gates: [TEAMS, FILES, FORMS]
  feature: Teams, files, titles of actions, and the formats and choices of parameters
  until: Upgraded nodes reject them.
- gates: [WAITS, WORKFLOW_EXTENSIONS, FORCED_CANCELLATION]
  feature: Waits, cleanup, timeouts, batches and polling in workflows, and forced cancellations
  until: Upgraded nodes reject them.
- gates: [START_POLICIES, CRONTAB, FAILURE_TRIGGER, WEBHOOK_OPTIONS]
  feature: Window and approval policies, `crontab`, the failure trigger, and the webhook settings `response`, `key_encoding` and the sender `any`
  until: Upgraded nodes reject them.
- gates: [WORKFLOW_CONFIG]
  feature: "`config()` in workflows"
  until: The expression fails.
- gates: [STRICT_APPLY, JSON_BODIES]
  feature: "`st2 apply --strict`, and a mapping or list as `body` of `core.http`"
  until: They are rejected. Older nodes also reject the new forms of durations.
- gates: [FAILING_SENSORS]
  feature: The sensor state `failing`
  until: Such sensors show `running`, with their last error.
- gates: [CLAIM_INDEX, PACKED_KEYS, HIDDEN_PARTS]
  feature: The index of running executions, and smaller records of flow control and of large parameters with secrets
  until: Nodes use the earlier formats.

- gates: [CORDONS]
  feature: "[Cordoning and draining](maintenance.md#drain-a-node)"
  until: The commands are rejected. Instead, set `node.stop_timeout` longer than your longest action.
- gates: [POOLS]
  feature: "[Pools](pools.md)"
  until: >-
    Upgraded nodes reject requests, packs and workflows that name a pool. Older nodes ignore `pool` in requests, sensors and
    `pack.yaml`, and reject `runners.pools`. Set them **afterwards**.
- gates: [FLOW_CONTROL, MUTES]
  feature: "[Flow control and mutes](../reference/flow-control.md)"
  until: Such rules and mutes are rejected, and older nodes ignore suspensions.
- gates: [PACK_UPLOADS, REPOSITORY_FOLDERS, PACK_REVISIONS, RESOURCE_REMOVAL, KEEP_DISABLED]
  feature: "[Uploads, folders, updates and rollbacks of packs](../guides/deploying-packs.md), and `keep_disabled`"
  until: >-
    They are rejected. Resources whose files are gone stay registered, and older nodes run tasks with the current revision.
    **Afterwards,** register the packs that you have changed again.
- gates: [APPLY, APPROVALS, TIMER_CATCH_UP, SECRET_REFERENCES]
  feature: "`st2 apply`, `core.approve`, `catch_up` of timers, and [secret references](../guides/external-secrets.md)"
  until: Upgraded nodes reject them. Older nodes pass a secret reference on as text.
- gates: [CONFIGS_WITHOUT_PACK]
  feature: A mounted configuration of a pack that isn't installed
  until: It isn't stored until the pack is installed.
- gates: [RUNNER_LEASES]
  feature: Running actions without a majority
  until: A node without a majority stops its actions after `raft.session_ttl`, and starts none.
- gates: [WEBHOOK_SETTINGS]
  feature: "[Settings of webhooks, `Authorization` and CloudEvents](../guides/webhooks.md)"
  until: >-
    Settings are rejected. Older nodes ignore `Authorization`, reject structured CloudEvents, and count repeated binary ones
    again. Reconfigure senders **afterwards**.
- release: 0.2.0
  feature: "[Ephemeral nodes](containers.md#ephemeral-nodes)"
  until: While an older node leads, they stay members after they stop. [Remove](maintenance.md#remove-a-node) them.
- release: 0.2.0
  feature: The alert `SquallDutyWithoutHolder`
  until: It also fires for duties on older nodes, which don't report them.
- release: 0.2.0
  feature: >-
    [Untrusted text](../guides/workflows.md#untrusted-input), [author permissions](security.md#author-permissions) and
    [limits](../reference/limits.md)
  until: They apply only to work on upgraded nodes.

- gates: [MISTRAL]
  feature: "[Mistral workflows](../reference/mistral.md)"
  until: >-
    The API rejects them. `st2 pack register` skips them with a warning in the node's log, and `st2 pack install` needs
    `--force` for their packs. **Afterwards,** register these packs again.
- gates: [PROTECTED_SECRETS]
  feature: Hashed tokens, encrypted parameters and [key rotation](keys.md#rotate-the-datastore-key)
  until: Tokens and parameters are stored as they are, and a rotation is rejected.
- release: 0.1.1
  feature: "[Chat](../guides/chatops.md#limits)"
  until: No node connects to the chat service. If you have set `node.roles`, add `chatops` on at least one node.
- release: 0.1.1
  feature: >-
    [API keys for webhooks](../guides/authentication.md#api-keys-for-webhooks), and
    [permissions of actions](../guides/writing-packs.md#permissions-of-actions)
  until: Older nodes ignore the restrictions. Create such keys **afterwards**.
- release: 0.1.1
  feature: Revoking the certificates of [removed nodes](maintenance.md#remove-a-node)
  until: >-
    They stay valid, and the log says so. **Afterwards,** run `squall cluster remove` again. It reports that the node isn't a
    member, and revokes the certificate.
