//! Defaults of the configuration. Those that a crate has too are taken from it, so that its tests use a node's values.

use domain::Settings;
use figment::Figment;
use figment::providers::Serialized;
use model::ConfigDuration;
use runners::RunnerOptions;
use scheduler::TimerSettings;

use super::Config;

impl Default for Config {
    #[expect(clippy::expect_used, reason = "the text is part of the binary")]
    fn default() -> Self {
        let table: toml::Table = toml::from_str(include_str!("defaults.toml")).expect("the defaults are valid");
        // The same way as a configuration file: the type's code for another format would add to the program.
        domain_defaults()
            .merge(role_defaults())
            .merge(Serialized::defaults(&table))
            .extract()
            .expect("the defaults are complete")
    }
}

/// Returns the defaults of the keys that become the domain's [`Settings`].
fn domain_defaults() -> Figment {
    let settings = Settings::default();
    Figment::new()
        .merge(Serialized::default("workflow.max_depth", settings.max_workflow_depth))
        .merge(Serialized::default("workflow.max_recursive_calls", settings.max_recursive_calls))
        .merge(Serialized::default("workflow.evaluate_untrusted_text", settings.evaluate_untrusted_text))
        .merge(Serialized::default("rbac.filter_executions", settings.filter_executions))
        .merge(Serialized::default("api.mask_secrets", settings.mask_secrets))
        .merge(Serialized::default("system.user", settings.system_user))
        .merge(Serialized::default("system.validate_trigger_payload", settings.validate_trigger_payload))
        .merge(Serialized::default("system.validate_trigger_parameters", settings.validate_trigger_parameters))
        .merge(Serialized::default("system.validate_output_schema", settings.validate_output_schema))
        .merge(Serialized::default("keyvalue.max_user_size", settings.max_user_datastore_size))
        .merge(Serialized::default("runners.pools", settings.pools))
        .merge(Serialized::default("runners.confirmation_timeout", ConfigDuration(settings.confirmation_timeout)))
        .merge(Serialized::default("runners.pool_timeout", ConfigDuration(settings.pool_timeout)))
        .merge(Serialized::default("runners.stream_output", settings.stream_output))
        .merge(Serialized::default("runners.max_result_size", settings.max_result_size))
}

/// Returns the defaults of the keys that become options of the roles, and limits of the process.
fn role_defaults() -> Figment {
    let (api, runners, timers) = (gateway::Limits::default(), RunnerOptions::default(), TimerSettings::default());
    let (limits, raft) = (budget::Limits::DEFAULT, raft::Options::new("", ""));
    Figment::new()
        .merge(Serialized::default("api.max_body_size", api.max_body_size))
        .merge(Serialized::default("api.body_timeout", ConfigDuration(api.body_timeout)))
        .merge(Serialized::default("api.max_page_size", api.max_page_size))
        .merge(Serialized::default("api.max_rows", api.max_rows))
        .merge(Serialized::default("api.max_in_flight", api.max_in_flight))
        .merge(Serialized::default("api.max_connections_per_address", api.max_connections_per_address))
        .merge(Serialized::default("node.stop_timeout", ConfigDuration(runners.drain_limit)))
        .merge(Serialized::default("runners.max_concurrent", runners.slots))
        .merge(Serialized::default("runners.isolate_actions", runners.isolate))
        .merge(Serialized::default("runners.max_output_size", runners.output_limit))
        .merge(Serialized::default("runners.python_warm_memory", runners.python.zygote_memory))
        .merge(Serialized::default("runners.python_idle_timeout", ConfigDuration(runners.python.zygote_idle)))
        .merge(Serialized::default("timers.catch_up_window", ConfigDuration(timers.catch_up_window)))
        .merge(Serialized::default("limits.work_memory", limits.work_memory))
        .merge(Serialized::default("limits.work_time", ConfigDuration(limits.work_time)))
        .merge(Serialized::default("limits.node_memory", limits.node_memory))
        .merge(Serialized::default("raft.heartbeat", ConfigDuration(raft.heartbeat)))
        .merge(Serialized::default("raft.election_min", ConfigDuration(raft.election_min)))
        .merge(Serialized::default("raft.election_max", ConfigDuration(raft.election_max)))
        .merge(Serialized::default("raft.lease", ConfigDuration(raft.lease)))
        .merge(Serialized::default("raft.session_ttl", ConfigDuration(raft.session_ttl)))
}
