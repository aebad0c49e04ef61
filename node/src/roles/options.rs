//! The options of the roles, from the node's configuration.

use std::sync::Arc;

use anyhow::{Context, Result};
use auth::backend::{HelperBackend, LdapBackend};
use auth::sso::Provider;
use auth::{AuthBackend, HtpasswdBackend};
use domain::ChatReceiver;
use gateway::{AuthMode, AuthOptions, GatewayOptions, Limits, Metrics, RateLimit};
use runners::process::GroupLimits;
use runners::remote::options::SshOptions;
use runners::{ApiAccess, LeaseOptions, PythonOptions, RunnerOptions, SessionSource};

use super::RoleContext;
use crate::cluster::port::ClusterApi;
use crate::cluster::redundancy::RedundancyMonitor;
use crate::config::{Backend, Config, Mode, Role, sso_options};
use crate::data_dir::ADMIN;
use crate::public_names::PublicNames;

pub fn session_source(wiring: &RoleContext<'_>) -> SessionSource {
    let membership = wiring.membership.clone();
    let (group, cordon) = (membership.group.session(), wiring.readiness.cordon.subscribe());
    let lease = LeaseOptions {
        ttl: wiring.config.raft.session_ttl.0,
        is_needed: Box::new(move || membership.needs_runner_lease()),
    };
    SessionSource { group, cordon, lease: wiring.config.cluster.is_on().then_some(lease) }
}

pub fn api_access(wiring: &RoleContext<'_>) -> ApiAccess {
    let RoleContext { config, addresses, .. } = *wiring;
    ApiAccess {
        url: addresses.api_url(),
        stream_url: addresses.stream_url(),
        socket: addresses.socket.clone(),
        token_ttl: config.auth.service_token_ttl.0,
    }
}

/// An operator who has lowered `max_concurrent` may rely on it as an exact limit.
fn spare_slots(config: &Config) -> usize {
    let default = RunnerOptions::default();
    config.runners.spare_slots.unwrap_or(if config.runners.max_concurrent < default.slots {
        0
    } else {
        default.spare_slots
    })
}

pub fn runner_options(wiring: &RoleContext<'_>, python: PythonOptions) -> RunnerOptions {
    let config = wiring.config;
    RunnerOptions {
        hostname: config.node_name(),
        api: api_access(wiring),
        slots: config.runners.max_concurrent,
        spare_slots: spare_slots(config),
        starts_directly: config.store.is_embedded() && config.bus.is_embedded() && config.node.has(Role::Scheduler),
        has_python: wiring.membership.missing_python.is_none(),
        drain_limit: config.node.stop_timeout.0,
        output_limit: config.runners.max_output_size,
        ssh: SshOptions { user: config.system.user.clone(), ..config.ssh.clone() },
        groups: GroupLimits {
            memory: config.runners.action_memory,
            processes: config.runners.action_processes,
            cpus: config.runners.action_cpus,
        },
        // With several users, a shell as the node's own user would give everything that the node can read to anyone who
        // may run `echo`.
        system_user_required: config.system.user_required.unwrap_or(config.rbac.enable == Some(true)),
        limits_sudo_with_rbac: config.system.user_required.is_none(),
        isolate: config.runners.isolate_actions,
        python: PythonOptions {
            user: wiring.users.python.clone(),
            memory_limit: config.runners.python_memory,
            cpu_limit: config.runners.python_cpu,
            open_files: config.runners.python_open_files,
            ..python
        },
        ..RunnerOptions::default()
    }
}

/// Returns the options that Python actions and sensors share.
pub fn python_options(wiring: &RoleContext<'_>) -> PythonOptions {
    let config = wiring.config;
    PythonOptions {
        interpreter: config.runners.python.clone(),
        sdk_path: wiring.sdk.clone(),
        isolate: config.runners.isolate_actions,
        enable_common_libs: config.content.enable_common_libs,
        zygote_memory: config.runners.python_warm_memory,
        zygote_idle: config.runners.python_idle_timeout.0,
        ..PythonOptions::default()
    }
}

pub fn gateway_options(
    wiring: &RoleContext<'_>,
    chat: Option<Arc<dyn ChatReceiver>>,
    redundancy: Arc<RedundancyMonitor>,
) -> Result<GatewayOptions> {
    let RoleContext { config, services, membership, addresses, readiness, .. } = *wiring;
    let api_url = config.auth.api_url.clone().or_else(|| {
        // An address that only this machine can reach is useless to others.
        let own = addresses.local.is_none().then(|| addresses.api_url())?;
        own.strip_suffix("/v1").map(str::to_owned)
    });
    let metrics: Arc<dyn Metrics> = wiring.telemetry.clone();
    let PublicNames { origins, hosts } = PublicNames::new(config);
    Ok(GatewayOptions {
        metrics: config.telemetry.metrics.then_some(metrics),
        services: services.clone(),
        auth: auth_options(wiring)?,
        action_tokens: wiring.tokens.clone(),
        allow_origin: origins,
        allow_host: hosts,
        api_url,
        readiness: readiness.clone(),
        cluster: Some(Arc::new(ClusterApi { membership: membership.clone(), redundancy })),
        chat,
        limits: Limits {
            max_page_size: config.api.max_page_size,
            max_rows: config.api.max_rows,
            max_body_size: config.api.max_body_size,
            body_timeout: config.api.body_timeout.0,
            max_in_flight: config.api.max_in_flight.max(1),
            max_connections_per_address: config.api.max_connections_per_address.max(1),
            rate: (config.api.rate > 0.0)
                .then_some(RateLimit { per_second: config.api.rate, burst: config.api.burst.max(1.0) }),
            ..Limits::default()
        },
        tls: crate::listen::tls(config)?,
        access_log: config.api.access_log,
        web_ui: config.api.web_ui,
    })
}

/// Returns the options for authentication: backend, mode, tokens and cookies.
fn auth_options(wiring: &RoleContext<'_>) -> Result<AuthOptions> {
    let RoleContext { config, access, data, .. } = *wiring;
    let given = &config.auth;
    let backend: Arc<dyn AuthBackend> = match given.backend {
        Backend::FlatFile => Arc::new(match (&given.htpasswd_file, &given.admin_password_file) {
            (Some(users), Some(_)) => HtpasswdBackend::new(users).with_user_from(ADMIN, data.htpasswd()),
            (Some(users), None) => HtpasswdBackend::new(users),
            (None, _) => HtpasswdBackend::new(data.htpasswd()),
        }),
        Backend::Ldap => {
            let options = config.located(given.ldap_options())?;
            Arc::new(LdapBackend::new(options).with_context(|| config.section("auth.ldap"))?)
        }
        Backend::Pam => Arc::new(HelperBackend::new(given.pam.clone())),
    };
    let provider = config.located(sso_options(&given.oidc))?.map(Provider::new).transpose();
    let provider = provider.with_context(|| config.section("auth.oidc"))?;
    Ok(AuthOptions {
        enabled: given.enable,
        mode: match given.mode {
            Mode::Standalone => AuthMode::Standalone(backend),
            Mode::Proxy => AuthMode::Proxy,
        },
        front_ends: config.located(given.front_ends())?,
        token_ttl: given.token_ttl.0,
        service_token_ttl: given.service_token_ttl.0,
        session_max_age: given.session_max_age.0,
        cookie_secure: config.api.auth_cookie_secure,
        cookie_same_site: config.api.auth_cookie_same_site,
        access: access.clone(),
        sync_groups: config.rbac.sync_remote_groups,
        sso: provider.map(Arc::new),
        reserved_names: Vec::from_iter(config.chatops.default_user.clone()),
    })
}
