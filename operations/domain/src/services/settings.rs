//! Settings of the domain, and their defaults.

use std::collections::BTreeSet;
use std::path::PathBuf;

use model::PoolName;

/// Settings of the domain, which the node reads from its configuration. The configuration uses these defaults.
#[derive(Debug, Clone)]
pub struct Settings {
    /// User of executions that rules start.
    pub system_user: String,
    /// Base of the executions' `web_url`; `https://<fqdn>` by default.
    pub webui_base_url: String,
    /// StackStorm's `system.base_path`, which contains `configs/`, `overrides/` and `virtualenvs/`.
    pub base_path: PathBuf,
    /// Declarations of the runner types that this program supports, each a JSON object
    /// ([`model::RunnerType`]).
    pub runner_types: Vec<&'static str>,
    /// Directories with packs, in the order in which they are searched.
    pub pack_dirs: Vec<PathBuf>,
    /// Directory of the packs that are part of the program. It is never written to, because an upgrade replaces it.
    pub shipped_packs: Option<PathBuf>,
    /// URLs or files of pack indexes. The first that contains a pack is used.
    pub index_urls: Vec<String>,
    /// Group that owns installed packs; by default the node's own.
    pub pack_group: Option<String>,
    /// `content.stackstorm_dir`.
    pub stackstorm_dir: Option<PathBuf>,
    /// Python packages that every pack can import (`content.base_requirements`).
    pub base_requirements: Vec<String>,
    /// Mask secrets in API responses and events (`api.mask_secrets`).
    pub mask_secrets: bool,
    /// The teams that may log in with the node's SSH keys (`ssh.teams`); `None` if that is unknown.
    pub ssh_teams: Option<Vec<String>>,
    /// Routes of the announcements that the chat service sends to its channels.
    pub chat_routes: Vec<String>,
    /// Store the output of actions while they run.
    pub stream_output: bool,
    /// Maximum size in bytes of a result that is stored in its execution's document. Larger ones become blobs.
    pub inline_result_limit: usize,
    /// Maximum size of a result in bytes. An execution with a larger one fails with a message that names this limit.
    pub max_result_size: usize,
    /// `system.validate_trigger_payload`.
    pub validate_trigger_payload: bool,
    /// `system.validate_trigger_parameters`.
    pub validate_trigger_parameters: bool,
    /// `system.validate_output_schema`.
    pub validate_output_schema: bool,
    /// Time without a step after which recovery checks an unfinished execution or trigger instance.
    pub redrive_after: std::time::Duration,
    /// Maximum number of workflows and action chains that may be nested in each other (`workflow.max_depth`).
    pub max_workflow_depth: usize,
    /// Maximum number of calls of one workflow that are in progress below one execution (`workflow.max_recursive_calls`).
    pub max_recursive_calls: u64,
    /// `workflow.evaluate_untrusted_text`.
    pub evaluate_untrusted_text: bool,
    /// Set if the store or the workflow state is on a server, and so can be set back without the other.
    pub databases_can_diverge: bool,
    /// Pools whose actions and sensors this node runs (`runners.pools`).
    pub pools: BTreeSet<PoolName>,
    /// Time that an execution waits while its pool has no runner (`runners.pool_timeout`).
    pub pool_timeout: std::time::Duration,
    /// Time for a host to confirm that a command has ended (`runners.confirmation_timeout`).
    pub confirmation_timeout: std::time::Duration,
    /// `rbac.filter_executions`.
    pub filter_executions: bool,
    /// Maximum number of bytes that one user may keep in the datastore's user scope (`keyvalue.max_user_size`).
    pub max_user_datastore_size: u64,
}

impl Settings {
    /// Returns the execution's team if that team may not use the node's SSH keys. Returns `None` for an execution in a
    /// pool, because the pool's nodes may have other settings.
    pub(crate) fn team_without_node_keys<'a>(&self, execution: &'a model::Execution) -> Option<&'a str> {
        let team = execution.context.server.acting_team.as_deref().filter(|_| execution.pool.is_default())?;
        self.ssh_teams.as_ref()?.iter().all(|listed| listed != team).then_some(team)
    }
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            system_user: "stanley".to_owned(),
            webui_base_url: "https://localhost".to_owned(),
            base_path: PathBuf::from("/opt/stackstorm"),
            runner_types: Vec::new(),
            pack_dirs: Vec::new(),
            shipped_packs: None,
            index_urls: vec!["https://index.stackstorm.org/v1/index.json".to_owned()],
            pack_group: None,
            stackstorm_dir: None,
            base_requirements: Vec::new(),
            mask_secrets: true,
            ssh_teams: None,
            chat_routes: vec![model::CHAT_ROUTE.to_owned()],
            stream_output: true,
            inline_result_limit: 64 * 1024,
            max_result_size: 64 * 1024 * 1024,
            validate_trigger_payload: true,
            validate_trigger_parameters: true,
            validate_output_schema: false,
            redrive_after: std::time::Duration::from_secs(5),
            max_workflow_depth: 1024,
            max_recursive_calls: 2_000,
            evaluate_untrusted_text: false,
            databases_can_diverge: true,
            pools: BTreeSet::from([PoolName::default()]),
            pool_timeout: std::time::Duration::from_secs(3_600),
            confirmation_timeout: std::time::Duration::from_secs(120),
            filter_executions: false,
            max_user_datastore_size: 64 * 1024 * 1024,
        }
    }
}

impl Settings {
    /// Returns the link to an execution's page.
    pub fn execution_url(&self, execution: model::Id) -> String {
        format!("{}/#/history/{execution}/general", self.webui_base_url)
    }

    /// Returns the page on which people respond to an inquiry or decide an approval.
    pub fn inquiry_url(&self, inquiry: model::Id) -> String {
        format!("{}/inquiries/{inquiry}", self.webui_base_url)
    }
}
