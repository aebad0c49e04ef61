//! Features that a cluster may use only once all its nodes have them.

/// A feature that nodes of an earlier release would ignore, or whose data they can't read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Feature {
    /// Name that starts the message which refuses the feature.
    pub name: &'static str,
    /// First version of the Raft group's commands whose nodes have the feature.
    pub since: u16,
}

impl Feature {
    pub const PROTECTED_SECRETS: Self = Self { name: "Hashed tokens and encrypted parameters", since: 4 };
    pub const MISTRAL: Self = Self { name: "Mistral workflows", since: 5 };
    pub const CORDONS: Self = Self { name: "Cordons", since: 6 };
    pub const RUNNER_LEASES: Self = Self { name: "Leases of runners", since: 6 };
    pub const APPLY: Self = Self { name: "`st2 apply`", since: 7 };
    pub const APPROVALS: Self = Self { name: "Approvals", since: 7 };
    pub const CONFIGS_WITHOUT_PACK: Self = Self { name: "Configurations without a pack", since: 7 };
    pub const FLOW_CONTROL: Self = Self { name: "The flow control of rules", since: 7 };
    pub const KEEP_DISABLED: Self = Self { name: "keep_disabled", since: 7 };
    pub const MUTES: Self = Self { name: "A mute", since: 7 };
    pub const PACK_REVISIONS: Self = Self { name: "Updates and rollbacks", since: 7 };
    pub const PACK_UPLOADS: Self = Self { name: "Uploads of packs", since: 7 };
    pub const POOLS: Self = Self { name: "Pools", since: 7 };
    pub const REPOSITORY_FOLDERS: Self = Self { name: "Folders of repositories", since: 7 };
    pub const RESOURCE_REMOVAL: Self = Self { name: "Removal", since: 7 };
    pub const SECRET_REFERENCES: Self = Self { name: "Secret references", since: 7 };
    pub const TIMER_CATCH_UP: Self = Self { name: "catch_up", since: 7 };
    pub const WEBHOOK_SETTINGS: Self = Self { name: "Webhook settings", since: 7 };
    pub const CRONTAB: Self = Self { name: "crontab", since: 8 };
    pub const FAILURE_TRIGGER: Self = Self { name: "The trigger core.st2.execution.failed", since: 8 };
    pub const START_POLICIES: Self = Self { name: "Window and approval policies", since: 8 };
    pub const FAILING_SENSORS: Self = Self { name: "The sensor state failing", since: 8 };
    pub const WEBHOOK_OPTIONS: Self = Self { name: "The sender any, response and key_encoding", since: 8 };
    pub const FORCED_CANCELLATION: Self = Self { name: "A forced cancellation", since: 8 };
    pub const WORKFLOW_EXTENSIONS: Self =
        Self { name: "Cleanup, timeouts, batches and polling in workflows", since: 8 };
    pub const CLAIM_INDEX: Self = Self { name: "The index of claims", since: 8 };
    pub const WORKFLOW_CONFIG: Self = Self { name: "config() in workflows", since: 8 };
    pub const WAITS: Self = Self { name: "Waits, signals and callbacks", since: 8 };
    pub const JSON_BODIES: Self = Self { name: "A mapping or list as the body of core.http", since: 8 };
    pub const FORMS: Self = Self { name: "The title of an action, and the format and choices of parameters", since: 8 };
    pub const PACKED_KEYS: Self = Self { name: "The packed state of keys", since: 8 };
    pub const FILES: Self = Self { name: "File parameters and output files", since: 8 };
    pub const STRICT_APPLY: Self = Self { name: "st2 apply --strict", since: 8 };
    pub const HIDDEN_PARTS: Self = Self { name: "Encrypted parts of large parameters", since: 8 };
    pub const TEAMS: Self = Self { name: "Teams", since: 8 };
    pub const PYTHON_SETTINGS: Self = Self { name: "Python settings of packs", since: 8 };
    pub const INTERNAL_ACTIONS: Self = Self { name: "Internal actions", since: 9 };
    pub const APPROVAL_BASELINES: Self = Self { name: "Asking again after a change", since: 9 };
    pub const SHARED_WINDOWS: Self =
        Self { name: "Several windows for an action, and windows for a pattern", since: 9 };
    pub const ROUTES: Self = Self { name: "Routes and core.notify", since: 9 };
    pub const PLAYBOOKS: Self = Self { name: "core.playbook", since: 9 };
    pub const SENDMAIL_FILES: Self = Self { name: "The parameter files of core.sendmail", since: 9 };
    pub const HOST_FORMAT: Self = Self { name: "format: host", since: 9 };
    pub const REMOTE_FILES: Self = Self { name: "File parameters of remote actions", since: 9 };
    pub const REMOTE_STOPS: Self = Self { name: "Stopping the remote commands of a lost node", since: 9 };
    pub const SECOND_EDITION: Self = Self { name: "Edition 2", since: 9 };
    pub const EXTRA_TICKS: Self = Self { name: "Running a scheduled job now", since: 9 };
    pub const NESTED_ALERTS: Self = Self { name: "The failure trigger for nested runs", since: 9 };
    pub const EXPECTATIONS: Self = Self { name: "The field expect of rules", since: 9 };
    pub const RULE_REPORTS: Self = Self { name: "The triggers core.st2.rule.failed and core.st2.rule.late", since: 9 };
    pub const REDUNDANCY_TRIGGER: Self = Self { name: "The trigger core.st2.cluster.redundancy", since: 9 };
    pub const RBAC_SWITCH: Self = Self { name: "The RBAC switch", since: 9 };
    pub const DIRECT_ASSIGNMENTS: Self = Self { name: "Shares and direct role assignments", since: 9 };
    pub const SCRIPT_PARAMETERS: Self = Self { name: "Parameters with env, option or verbatim", since: 9 };
    pub const ACCOUNTS: Self = Self { name: "User management", since: 9 };
    pub const TOKEN_FAMILIES: Self = Self { name: "Masking callback URLs by their stem", since: 9 };
    pub const REMINDERS: Self = Self { name: "Reminders of approvals", since: 9 };
    pub const LONG_CRONTAB_STEPS: Self = Self { name: "A crontab step that exceeds its range", since: 9 };
    /// Older nodes can't parse such a timer.
    pub const REVERSED_CRONTAB_RANGES: Self = Self { name: "A reversed range in a crontab line", since: 9 };
    pub const EXEMPT_SCHEDULES: Self = Self { name: "Exempt schedules", since: 10 };
    pub const INTERMEDIARIES: Self = Self { name: "Requests through intermediaries", since: 10 };
    pub const PARTIAL_RERUNS: Self = Self { name: "Re-runs of single items or of failed hosts", since: 10 };
    pub const KEYED_INCIDENTS: Self = Self { name: "Incidents for each key", since: 10 };
    pub const NODE_WARNINGS: Self = Self { name: "The event node of routes", since: 10 };
    pub const GUARDED_FORMAT: Self = Self { name: "The format that keeps older releases out", since: 10 };
    pub const HOSTS: Self = Self { name: "Registered hosts and stored SSH keys", since: 10 };
    pub const STEPS: Self = Self { name: "Workflows with steps", since: 10 };
    pub const ROUTE_BODIES: Self = Self { name: "The body of a route", since: 10 };
    pub const DAYLIGHT_SAVING: Self = Self { name: "daylight_saving", since: 10 };
    pub const ENCRYPTED_SETTINGS: Self = Self { name: "Encrypted settings", since: 10 };
    pub const ENCRYPTED_WORKFLOWS: Self = Self { name: "Encrypted state of workflows", since: 11 };
    pub const ABANDONED_RETRIES: Self = Self { name: "Retrying abandoned executions", since: 11 };
    pub const REBOOT_AND_COPY: Self = Self { name: "linux.reboot and core.copy", since: 11 };
    pub const DURABLE_SCRIPTS: Self = Self { name: "Scripts that outlive their node", since: 11 };
    pub const LASTING_HOST_LOCKS: Self = Self { name: "Locks that outlast their runs, and turns of tasks", since: 11 };
    pub const HOST_POLICIES: Self = Self { name: "Policies on hosts and groups", since: 11 };
    pub const RESTARTS: Self = Self { name: "Starting items again after a rollback", since: 11 };
    pub const LIST_CLEANUP: Self = Self { name: "Cleanup beside a nested list of steps", since: 11 };
    pub const MARKS: Self = Self { name: "The marks of callers' values", since: 11 };
    pub const SECRET_SCRIPTS: Self = Self { name: "Scripts with secret: true", since: 11 };
    pub const PACK_FILES: Self = Self { name: "A pack's file in the files of a step", since: 11 };
    pub const SPARSE_RESULTS: Self = Self { name: "Single results of a loop in nested lists", since: 11 };
    pub const COMBINED_NOTICES: Self = Self { name: "One message for a task's result and its origin", since: 11 };
}
