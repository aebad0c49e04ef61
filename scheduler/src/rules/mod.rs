//! The rules engine: from trigger instances to executions.
//!
//! The rules of a trigger are compiled once and kept until something they are made of changes. For each instance all
//! rules are matched before any is enforced. Then the executions, the rule enforcements and the instance's status
//! `processed` are committed together. All ids derive from rule and instance, so repeating an instance changes nothing.
//! Rules whose decisions depend on earlier events take the path in [`flow`].

mod compiled;
mod enforce;
mod flow;
mod in_progress;
mod process;
mod reports;
mod select;
mod ticks;

use std::sync::Arc;
use std::time::Duration;

use bus::{Job, Queue};
use domain::Services;
use domain::cluster::crash_guard::{Work, guard};
use domain::cluster::jobs;
use domain::rules::flow_control::shared_events::SharedEvents;
use model::{GuardOutcome, Id, TriggerInstance};
use tokio::sync::{Notify, Semaphore};
use tokio_util::sync::CancellationToken;

use crate::Role;
use crate::queue::serve;
use crate::recovery::dead_letters::fail_instance;
use crate::settings::RulesSettings;
use compiled::CompiledRules;
use in_progress::InProgress;

/// Shortest time between two messages that trigger instances were processed.
const PUBLISH_INTERVAL: Duration = Duration::from_millis(100);
const MAX_WIDE_INSTANCES: usize = 4;

#[derive(Debug)]
struct RulesEngine {
    services: Arc<Services>,
    settings: RulesSettings,
    rules: CompiledRules,
    /// Long lists of rules are matched for at most as many instances at a time as there are processors.
    blocking_matches: Semaphore,
    /// Turns for instances that start many executions. All other writes, such as a mute, wait behind their commits.
    wide_instances: Semaphore,
    in_progress: InProgress,
    processed: Notify,
    locks: flow::KeyLocks,
    key_counts: flow::KeyCounts,
    events: SharedEvents,
}

/// Processes trigger instances until `cancel`, or until the bus is closed. Any number of nodes run this role.
pub fn run_rules_engine(services: Arc<Services>, settings: RulesSettings, cancel: CancellationToken) -> Role {
    Box::pin(async move {
        let rules = CompiledRules::new(settings.cached_triggers);
        let blocking_matches = Semaphore::new(std::thread::available_parallelism().map_or(1, usize::from));
        let engine = Arc::new(RulesEngine {
            services,
            settings,
            rules,
            blocking_matches,
            wide_instances: Semaphore::new(MAX_WIDE_INSTANCES),
            in_progress: InProgress::default(),
            processed: Notify::new(),
            locks: flow::KeyLocks::default(),
            key_counts: flow::KeyCounts::default(),
            events: SharedEvents::default(),
        });
        let serving = serve(&engine.services, Queue::Rules, engine.settings.concurrency, &cancel, |job| {
            let engine = engine.clone();
            async move {
                let (services, Job::TriggerInstance { id, hint, .. }) = (&engine.services, job) else { return Ok(()) };
                let Some(_entry) = engine.in_progress.enter(id) else { return Ok(()) };
                let Some(instance) = jobs::load_for_rules(services, id, hint).await? else { return Ok(()) };
                if let Some(rule) = instance.only_rule {
                    ticks::add_manual(services, rule, &instance).await?;
                }
                let since = instance.occurrence_time;
                let work = jobs::beside_other_tasks(Box::pin(process::process(&engine, instance)));
                match guard(services, Work::Rules(id), since, work).await? {
                    GuardOutcome::Done(done) => done?,
                    // Recovery enqueues it again.
                    GuardOutcome::Postponed => return Ok(()),
                    GuardOutcome::GivenUp(reason) => fail_instance(services, id, &reason).await?,
                }
                engine.processed.notify_one();
                Ok(())
            }
        });
        tokio::select! {
            () = serving => {}
            () = flow::check_due_keys(&engine) => {}
            () = Box::pin(ticks::watch(&engine.services)) => {}
            () = publish_processed(&engine) => {}
        }
    })
}

/// Tells the clients that show trigger instances of new ones, with one message for many. Never returns.
async fn publish_processed(engine: &RulesEngine) {
    loop {
        engine.processed.notified().await;
        engine.services.publish_change::<TriggerInstance>(Id::fresh(engine.services.now()));
        tokio::time::sleep(PUBLISH_INTERVAL).await;
    }
}
