//! Squall's resources as StackStorm's users know them: packs, actions, triggers, rules, executions, keys, users.
//!
//! This crate does no I/O. It defines
//! * ids ([`Id`]), instants ([`Timestamp`], [`Clock`]) and delays between attempts ([`Backoff`]),
//! * the form of every stored document and the keys by which it is found ([`Resource`], [`Collection`]),
//! * the status machine of executions ([`Status`], [`Execution::transition_to`]),
//! * the times at which timers fire ([`trigger::timer::Schedule`]),
//! * who chose each part of a value ([`origin`]),
//! * the parameter schemas that users write ([`schema`]),
//! * durations and secrets in configuration files ([`ConfigDuration`], [`Secret`]).

pub mod access;
pub mod chat;
pub mod cluster;
pub mod execution;
pub mod host;
pub mod input;
pub mod keyvalue;
pub mod origin;
pub mod outbox;
pub mod pack;
pub mod resource;
pub mod route;
pub mod rule;
pub mod runner;
pub mod schema;
pub mod secrets;
pub mod shorten;
pub mod suggest;
pub mod text;
pub mod time;
pub mod trigger;

pub use access::account::{Account, Block, PasswordLink};
pub use access::audit::{AuditEntry, AuditEvent, AuditOutcome, AuditedRequest};
pub use access::credentials::{ApiKey, Presence, ProviderAccess, Token, User};
pub use access::principal::{OwnedPrincipal, Principal};
pub use access::rbac::{GroupMapping, PermissionGrant, RbacSwitch, Role, RoleAssignment};
pub use access::team::{NamePattern, Team, Teams};
pub use chat::{CHAT_ROUTE, SecondFactorUse};
pub use cluster::critical_task::{abort_on_panic, call_or_abort};
pub use cluster::duty::{Duty, Lease, Session, sensor_fence};
pub use cluster::garbage_clock::GarbageClock;
pub use cluster::node_report::{NodeReport, RbacObstacle, ServiceAddress};
pub use cluster::node_state::{Dependency, NodeState};
pub use cluster::pool::{Pool, PoolName, PoolNameError};
pub use cluster::recovery_attempt::{GuardOutcome, RecoveryAttempt};
pub use cluster::redundancy::RedundancyRecord;
pub use cluster::safeguard::Safeguard;
pub use cluster::{Cordon, Revocation, RunnerLease, StoreOwner};
pub use execution::bulk_operation::{BulkChange, BulkFailure, BulkOperation};
pub use execution::context::ExecutionContext;
pub use execution::file::{FileKind, FileLink, FileRef, StoredFile};
pub use execution::permit::{GrantedPermit, Permit};
pub use execution::result_value::ResultValue;
pub use execution::snapshot::ResourceSnapshot;
pub use execution::status::Status;
pub use execution::unconfirmed_work::UnconfirmedWork;
pub use execution::{
    Claim, Execution, ExternalWork, OutputChunk, OutputType, RunnerInfo, StatusChange, TriggeredBy, WorkflowRevisions,
};
pub use host::Host;
pub use host::ssh_key::SshKey;
pub use keyvalue::{KeyValue, Scope};
pub use outbox::OutboxMessage;
pub use pack::action::{Action, ActionAlias, RunnerType, Tag};
pub use pack::apply::{AppliedManifest, ApplyRun};
pub use pack::authorship::Authorship;
pub use pack::edition::{Edition, PackBehavior};
pub use pack::local_edit::LocalEdit;
pub use pack::origin::{
    DroppedAction, PackResourceKind, PackUpload, PinnedRevisions, ResourceOrigin, RevisionCause, RevisionOrigin,
};
pub use pack::overrides::PackOverrides;
pub use pack::python_settings::PythonSettings;
pub use pack::workflow_language::WorkflowLanguage;
pub use pack::{
    Config, ConfigSchema, Pack, PackDeployment, PackNodeStatus, PackRemoval, PackRevision, PendingRegistration, Policy,
    SensorType,
};
pub use resource::id::{Id, InvalidId};
pub use resource::json::{Json, JsonMap};
pub use resource::unparsed_json::UnparsedJson;
pub use resource::{Collection, Key, KeyKind, Keys, Object, Resource, Versioned, has_text, texts};
pub use route::Route;
pub use rule::brake::{RuleBreaker, RuleMute, RuleSuspension};
pub use rule::flow_control::FlowControl;
pub use rule::key::RuleKey;
pub use rule::schedule::ScheduleRecord;
pub use rule::{EnforcedRule, EnforcementStatus, Invocation, Rule, RuleEnforcement};
pub use secrets::former_secrets::FormerSecrets;
pub use secrets::former_workflow_key::FormerWorkflowKey;
pub use secrets::secret::Secret;
pub use time::backoff::{Backoff, jittered};
pub use time::config_duration::ConfigDuration;
pub use time::{Clock, SystemClock, Timestamp};
pub use trigger::sensor_output::{SensorLine, SensorLogLevel, SensorOutput};
pub use trigger::sensor_report::{SensorReport, SensorState};
pub use trigger::webhook::{WebhookDelivery, WebhookRejections, WebhookSettings};
pub use trigger::{InstanceStatus, Trigger, TriggerInstance, TriggerType};

/// Code that needs the type of each collection; see [`visit_resources`].
pub trait ResourceVisitor {
    fn visit<T: Resource>(&mut self);
}

macro_rules! collections {
    ($($resource:ty),* $(,)?) => {
        /// All collections, for adapters that create their tables at startup.
        pub const COLLECTIONS: &[&Collection] = &[$(<$resource as Resource>::COLLECTION),*];

        /// Calls the visitor with the type of each collection.
        pub fn visit_resources(visitor: &mut impl ResourceVisitor) {
            $(visitor.visit::<$resource>();)*
        }
    };
}

collections! {
    RunnerType, Action, ActionAlias, TriggerType, Trigger, TriggerInstance, Rule, RuleEnforcement,
    RuleKey, RuleMute, RuleBreaker, ScheduleRecord, PackOverrides, ApplyRun, AppliedManifest,
    PackUpload, PackRemoval, ResourceOrigin, DroppedAction, FormerSecrets, FormerWorkflowKey, LocalEdit,
    Pack, PackDeployment, PackNodeStatus, PackRevision, ConfigSchema, Config, Policy, SensorType,
    User, Token, ApiKey, Role, RoleAssignment, GroupMapping, Team, Host, SshKey, KeyValue, WebhookSettings, WebhookDelivery,
    WebhookRejections, Route, route::incident::Incident,
    Execution, OutputChunk, Permit, execution::idempotency::IdempotencyRecord, ResourceSnapshot, trigger::timer::TimerCursor, GarbageClock,
    SensorReport, SensorOutput, NodeReport, NodeState, AuditEntry, OutboxMessage, SecondFactorUse, BulkOperation,
    execution::wait::KeptSignal, FileLink, StoredFile, UnconfirmedWork,
    RecoveryAttempt, Authorship, StoreOwner, Revocation, Cordon, RunnerLease, Pool, RbacSwitch, RedundancyRecord,
    cluster::node_warning::ReportedWarning, host::login_test::LoginTestRecord,
}
