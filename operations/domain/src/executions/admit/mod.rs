//! Admission: the one way from a request for work to a stored execution.
//!
//! Callers describe the [`Work`]: who asks, who wrote the input, and what it descends from. [`admit`] decides the rest,
//! and only it makes the [`AdmittedExecution`] that [`submit`] stores.
//!
//! | work | rights | approvals | flow-control key | pool | secrets |
//! |---|---|---|---|---|---|
//! | [`Call`]: API, alias, draft | the requester's | | | named, or the action's | its own |
//! | [`RuleFiring`], also in a trial | the owner's, when the rule was saved | | the firing's | the rule's, or the action's | its own |
//! | [`Task`]: also an item or a task's retry | the authors', and the editor's | show a re-run's changes | its workflow's | inherited, unless named | inherited |
//! | [`Rerun`]: single or in bulk | the requester's; an author's to edit a task | asked again unless they cover it | | inherited, unless named | inherited |
//! | [`Retry`] by a policy | the original's | as for the original | the original's | the original's | inherited |
//!
//! The policies `action.approval` ([`approval_policy`]) and `action.window` ([`window`]) apply to all of them alike.
//! So do the [`choices`] of parameters, for which a call or a re-run may start the action that lists them.
//!
//! An approval records a baseline. The work that it [covers](consents) [asks again](renewal) if that has changed.
//!
//! Work of a team [acts as that team](acting_team), whoever asks for it.
//!
//! The parts that users whom roles limit have chosen are [marked](marking). The parts of those who may only run an action
//! [stay values](values).
//!
//! Selectors become lists of registered [`hosts`], which policies may [protect](hosts::protection).
//!
//! Each kind has its own scope of [files](input_files) that it may name.
//!
//! Every request goes through the same [stages](prepare).
//!
//! Recovery creates no work of its own: it repeats one of these steps, and the derived id makes that take effect once.

mod acting_team;
pub(crate) mod admitted;
pub mod approval_policy;
pub(crate) mod awaited_approvals;
mod behavior;
mod call;
mod changes;
pub mod choices;
pub(crate) mod consents;
mod coverage;
pub mod direct_start;
pub mod durable;
mod edits;
mod error_text;
pub(crate) mod facts;
mod failed_hosts;
mod firing;
mod history;
mod host_lines;
pub mod hosts;
mod input_files;
mod inquiry_settings;
mod live_parameters;
mod marking;
mod nested_runs;
mod null_texts;
mod pool;
mod prepare;
pub mod reapproval;
pub(crate) mod recursion;
pub mod renewal;
mod repeat;
mod request;
pub mod rerun_planner;
pub(crate) mod retry_settings;
pub mod settings;
mod task;
pub mod untrusted;
pub mod used_settings;
pub(crate) mod values;

use futures::future::BoxFuture;
use model::Policy;
use model::schema::{Passing, is_verbatim};
use store::Batch;

pub use self::admitted::{AdmittedExecution, submit};
pub use self::call::Call;
pub use self::changes::{approved_revision, reveal_values};
pub use self::facts::is_dropped_enabled;
pub use self::firing::RuleFiring;
pub use self::inquiry_settings::fractional_ttl;
pub(crate) use self::live_parameters::ParameterSource;
pub use self::prepare::{check_caller, check_enabled, check_parameters};
pub use self::repeat::{Rerun, RerunOptions, Retry};
pub(crate) use self::request::{ExecutionRequest, Origin};
pub use self::task::Task;
use crate::executions::StoredExecution;
use crate::executions::basis::Basis;
use crate::executions::basis::decision::{Facts, Question, Verdict, decide};
use crate::executions::show::host_results::HostResults;
use crate::executions::wait::approval_settings::REMIND;
use crate::executions::wait::exempt_schedules::EXEMPT_SCHEDULES;
use crate::executions::wait::window;
use crate::{DomainError, Feature, Result, Services};

/// The ways in which an execution comes about.
#[derive(Debug)]
pub enum Work<'a> {
    Call(Box<Call>),
    Rule(Box<RuleFiring>),
    Task(Box<Task<'a>>),
    Rerun(Box<Rerun<'a>>),
    Retry(Box<Retry<'a>>),
}

/// Checks, renders and validates work without storing it. Fails if a right is missing, the action is unknown or
/// disabled, or a parameter is invalid.
pub fn admit<'a>(services: &'a Services, work: Work<'a>) -> BoxFuture<'a, Result<AdmittedExecution>> {
    Box::pin(async move {
        let entitled = request::entitled_users(services, &work).await?;
        let files = input_files::FileScope::of(&work);
        let (workflow, read) =
            if let Work::Task(task) = &work { (Some(task.parent), task.settings) } else { (None, None) };
        let is_rerun = matches!(work, Work::Rerun(_));
        let mut request = match work {
            Work::Call(call) => call.into_request(services).await?,
            Work::Rule(firing) => firing.into_request(services).await?,
            Work::Task(task) => task.into_request(services).await?,
            Work::Rerun(rerun) => Box::pin(rerun.into_request(services)).await?,
            Work::Retry(retry) => Box::pin(retry.into_request(services)).await?,
        };
        Box::pin(failed_hosts::keep_groups(services, &mut request)).await?;
        let continuation = request.continuation.clone();
        let fixed = settings::for_admission(services, &request, workflow, read).await?;
        let mut admitted =
            Box::pin(prepare::prepare(services, ExecutionRequest { settings: fixed.clone(), ..request })).await?;
        if is_rerun {
            Box::pin(repeat::require_valid(services, &admitted)).await?;
        }
        admitted.execution.admitted_for = entitled;
        let earlier = HostResults::before(services, &admitted.execution).await?;
        earlier.narrow(&mut admitted.execution.hosts);
        failed_hosts::admit(&mut admitted.execution, &earlier, continuation.as_deref())?;
        files.admit(services, &mut admitted).await?;
        if let Some(workflow) = workflow.filter(|_| admitted.failure.is_none()) {
            consents::admit_task(services, workflow, &mut admitted, &fixed).await?;
        }
        if admitted.failure.is_none() && admitted.execution.continued().is_some() {
            Box::pin(reapproval::add_approvals(services, &mut admitted)).await?;
        }
        if admitted.failure.is_none() {
            // The steps above have refused what may not run, with StackStorm's messages.
            let facts = Facts {
                approval_policy: approval_policy::guarding(services, &admitted.execution).await?,
                ..Facts::default()
            };
            if let Verdict::Ask(Question::Policy(policy)) =
                decide(&Basis::of(services, &admitted.execution).await?, facts)
            {
                Box::pin(approval_policy::add_approval(services, &policy, &mut admitted, fixed, continuation)).await?;
            }
            // The scheduler lets a task ask before it waits for its window.
            if !hosts::protection::admit(services, &mut admitted).await? {
                window::admit(services, &mut admitted.execution).await?;
            }
        }
        Ok(admitted)
    })
}

/// Fails if an action has attributes that some node of the cluster would reject or ignore.
pub fn require_support(services: &Services, action: &model::Action) -> Result<()> {
    if action.capabilities().program == model::runner::Program::Steps {
        services.require(Feature::STEPS)?;
    }
    if action.internal {
        services.require(Feature::INTERNAL_ACTIONS)?;
    }
    let is_new = |schema| is_verbatim(schema) || Passing::from_schema(schema).is_some_and(Passing::has_name);
    if action.parameters.values().any(is_new) {
        services.require(Feature::SCRIPT_PARAMETERS)?;
    }
    choices::require_support(services, action)
}

/// Fails if some node of the cluster would admit work without regard to a policy.
pub fn require_enforceable(services: &Services, policy: &Policy) -> Result<()> {
    match policy.policy_type.as_str() {
        _ if policy.host_target().is_some() => services.require(Feature::HOST_POLICIES),
        _ if policy.has_pattern() => services.require(Feature::SHARED_WINDOWS),
        approval_policy::POLICY if policy.parameters.contains_key(EXEMPT_SCHEDULES) => {
            services.require(Feature::EXEMPT_SCHEDULES)
        }
        approval_policy::POLICY if policy.parameters.contains_key(REMIND) => services.require(Feature::REMINDERS),
        crate::executions::wait::permits::host_locks::POLICY => services.require(Feature::HOSTS),
        approval_policy::POLICY | window::POLICY => services.require(Feature::START_POLICIES),
        kind if retry_settings::retries_abandoned(kind, policy.parameters.get("retry_on")) => {
            services.require(Feature::ABANDONED_RETRIES)
        }
        _ => Ok(()),
    }
}

/// Calls [`admit`] and [`submit`]. If the parameters can't be rendered, the execution is stored as failed and the message
/// is returned as [`DomainError::Invalid`].
pub async fn request<'a>(services: &'a Services, work: impl Into<Work<'a>>) -> Result<StoredExecution> {
    let admitted = admit(services, work.into()).await?;
    let failure = admitted.failure.clone();
    let stored = submit(services, vec![admitted], Batch::new()).await?;
    match (failure, stored.into_iter().next()) {
        (Some(text), _) => Err(DomainError::Invalid(text)),
        (None, Some(execution)) => Ok(execution),
        (None, None) => Err(DomainError::Superseded("the execution was not stored".to_owned())),
    }
}
