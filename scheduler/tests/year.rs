//! A benchmark: a year of schedules under the packages' retention, on the test clock.

use std::sync::Arc;
use std::time::Duration;

use domain::Parts;
use model::{ConfigDuration, Execution, GarbageClock, Status};
use scheduler::{GarbageSettings, RulesSettings, ScheduleSettings, TimerSettings};
use serde_json::json;
use store::{Condition, Query, StoreExt};

use crate::clock::TestClock;
use crate::common::{Bench, Role, eventually, lease, run_actions};

const SCHEDULES: usize = 20;
const RUNS_PER_DAY: usize = 2;
const DAY: Duration = Duration::from_secs(86_400);

fn is(condition: bool) -> Option<()> {
    condition.then_some(())
}

fn resident_kib() -> u64 {
    let status = std::fs::read_to_string("/proc/self/status").unwrap();
    status.lines().find_map(|line| line.strip_prefix("RssAnon:")?.trim().strip_suffix(" kB")?.parse().ok()).unwrap()
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "a benchmark"]
async fn year_of_schedules_levels_off() {
    let bench = Bench::new().await;
    let clock = TestClock::new(bench.services.now());
    let bench = bench.with_parts(Parts { clock: Arc::new(clock.clone()), ..bench.parts() });
    for number in 0..SCHEDULES {
        let schedule = json!({"timezone": "UTC", "hour": "*/12", "minute": number, "second": 0});
        bench.add_timer(&format!("job{number}"), model::trigger::timer::CRON, schedule).await;
    }
    let (services, ttl) = (|| bench.services.clone(), Some(ConfigDuration::days(90)));
    let timers = TimerSettings { reload_interval: Duration::from_millis(30), ..TimerSettings::default() };
    let garbage = GarbageSettings {
        interval: ConfigDuration(Duration::from_millis(200)),
        sleep_delay: Duration::from_millis(1),
        action_executions_ttl: ttl,
        trigger_instances_ttl: ttl,
        rule_enforcements_ttl: ttl,
        ..GarbageSettings::default()
    };
    let (_runner, seen) = run_actions(&bench.services, SCHEDULES, Duration::ZERO);
    let _roles = [
        Role::start(|cancel| scheduler::run_timers(services(), timers, lease(1), Arc::default(), cancel)),
        Role::start(|cancel| scheduler::run_rules_engine(services(), RulesSettings::default(), cancel)),
        Role::start(|cancel| scheduler::run_scheduler(services(), ScheduleSettings::default(), cancel)),
        Role::start(|cancel| scheduler::run_notifier(services(), cancel)),
        Role::start(|cancel| scheduler::run_garbage_collector(services(), garbage, lease(1), cancel)),
    ];
    let mut samples = Vec::new();
    for day in 1..=365 {
        for _ in 0..RUNS_PER_DAY {
            clock.advance(DAY / 2);
            eventually("each job has run", || async { is(seen.lock().starts.len() == SCHEDULES) }).await;
            seen.lock().starts.clear();
        }
        // The collector would take the test clock's leaps for a wrong time.
        bench.store.remove::<GarbageClock>(GarbageClock::singleton_id()).await.unwrap();
        if day % 30 == 5 {
            let expired =
                Query::filter(Condition::Lt("start_timestamp", bench.services.now().saturating_sub(DAY * 92).into()));
            eventually("old runs are gone", || async {
                is(bench.store.count_all::<Execution>(&expired).await.unwrap() == 0)
            })
            .await;
            let sample = [bench.dir.path().join("store.db").metadata().unwrap().len() >> 10, resident_kib()];
            println!("day {day}: {} runs, {sample:?} KiB of disk and memory", bench.count(Status::Succeeded).await);
            samples.push(sample);
        }
    }
    let (half, full) = (samples[6], samples[12]);
    assert!(full[0] < half[0] * 11 / 10 && full[1] < half[1] * 12 / 10, "{samples:?}");
}
