//! Scheduled jobs in the API, in `st2` and in the metrics, for users with different rights.

use anyhow::{Context, Result};
use e2e::{Api, eventually};
use serde_json::{Value, json};

use super::{DEADLINE, Teams, expect, st2, write};

/// All of these rules share a timer, which isn't due during the test.
fn rule(reference: &str, action: &Value) -> Value {
    let (pack, name) = reference.split_once('.').unwrap();
    let parameters = json!({"year": 2098, "hour": 3, "timezone": "Europe/Berlin"});
    let trigger = json!({"type": "core.st2.CronTimer", "parameters": parameters});
    json!({"pack": pack, "name": name, "enabled": true, "trigger": trigger, "action": action})
}

/// Waits until the list has these refs and states, in this order.
async fn listed(api: &Api, expected: &str) -> Value {
    eventually(expected, DEADLINE, || async {
        let jobs = api.get("/v1/schedules").await.ok()?;
        let states = Vec::from_iter(jobs.as_array()?.iter().map(|job| format!("{} {}", job["ref"], job["state"])));
        (states.join(", ").replace('"', "") == expected).then_some(jobs)
    })
    .await
}

async fn run(api: &Api, status: u16, rule: &str) -> Result<Value> {
    expect(api, status, &format!("POST /schedules/{rule}/run"), Value::Null).await
}

#[tokio::test]
async fn jobs_are_listed_run_and_measured_within_each_users_rights() -> Result<()> {
    let teams = Teams::start().await?;
    let (admin, operator) = (&teams.admin, &teams.login("db_operator").await?);
    let noop = json!({"ref": "core.noop"});
    let failing = json!({"ref": "core.local", "parameters": {"cmd": "echo 'error: disk full' >&2; exit 1"}});
    for (reference, action) in [("db.backup", &noop), ("zebra.backup", &noop), ("ops.backup", &failing)] {
        admin.post("/v1/rules", &rule(reference, action)).await?;
    }
    let refusal = run(operator, 403, "zebra.backup").await?["faultstring"].to_string();
    assert!(refusal.contains("isn't allowed to run the job") && !refusal.contains("rule_mute"), "{refusal}");
    assert!(st2(operator, "schedule run db.backup", &json!({})).await?.starts_with("Started"));
    let failed = run(admin, 200, "ops.backup").await?;

    let jobs = listed(admin, "ops.backup failing, db.backup ok, zebra.backup scheduled").await;
    assert!(
        jobs[0]["cause"].to_string().contains("disk full") && jobs[0]["execution"] == failed["execution"],
        "{jobs}"
    );
    assert_eq!(admin.get("/v1/executions").await?.as_array().map(Vec::len), Some(2));
    let own = &listed(operator, "db.backup ok").await[0];
    assert_eq!(json!([own["may_run"], own["may_mute"], own["may_edit"]]), json!([true, true, false]));
    let table = st2(admin, "schedule list --action core.local", &json!({})).await?;
    for part in ["failing", "at 03:00 every day in 2098", "2098-01-01 03:00:00 CET", "| X ", "disk full"] {
        assert!(table.contains(part) && !table.contains("db.backup"), "{part}: {table}");
    }
    let printed: Value = serde_json::from_str(&st2(admin, "schedule list --pack db --json", &json!({})).await?)?;
    assert_eq!(printed[0]["runs"], own["runs"]);

    // The rules have the same name, which is all that executions are indexed by.
    let activity = &admin.get("/v1/rules/views/activity").await?["rules"];
    assert_eq!(
        json!([activity["ops.backup"]["failed_runs"][6], activity["db.backup"]["failed_runs"][6]]),
        json!([1, 0])
    );

    check_user_without_executions(&teams).await?;
    check_metrics(admin).await?;

    operator.post("/v1/rulemutes", &json!({"rule": "db.backup", "duration": "1h", "reason": "Maintenance"})).await?;
    listed(operator, "db.backup muted").await;
    let refusal = st2(operator, "schedule run db.backup", &json!({})).await.unwrap_err().to_string();
    assert!(refusal.contains("Skipped") && refusal.contains("Maintenance"), "{refusal}");
    st2(admin, "rule disable db.backup", &json!({})).await?;
    assert_eq!(listed(operator, "db.backup disabled").await[0]["next_time"], Value::Null);
    run(operator, 400, "db.backup").await?;
    check_times(admin).await
}

#[tokio::test]
async fn job_that_is_never_due_runs_on_request_and_alone() -> Result<()> {
    let teams = Teams::start().await?;
    let admin = &teams.admin;
    for reference in ["ops.asked", "ops.other"] {
        let mut definition = rule(reference, &json!({"ref": "core.noop"}));
        definition["trigger"]["parameters"] = json!({"crontab": "0 22-2 * * *"});
        admin.post("/v1/rules", &definition).await?;
    }
    listed(admin, "ops.asked never, ops.other never").await;
    let table = st2(admin, "schedule list", &json!({})).await?;
    assert!(table.contains("write 22-23,0-2"), "{table}");

    let start = run(admin, 200, "ops.asked").await?;
    let tick = start["trigger_instance"].as_str().context("an id")?;
    st2(admin, &format!("trigger-instance re-emit {tick}"), &json!({})).await?;
    eventually("a second run", DEADLINE, || async {
        (admin.get("/v1/schedules").await.ok()?[0]["runs"][1]["outcome"] == "succeeded").then_some(())
    })
    .await;
    assert_eq!(admin.get("/v1/executions").await?.as_array().map(Vec::len), Some(2));
    Ok(())
}

async fn check_user_without_executions(teams: &Teams) -> Result<()> {
    let grants =
        json!([{"permission_types": ["rule_list"]}, {"resource_uid": "pack:ops", "permission_types": ["rule_mute"]}]);
    let files = json!({
        "roles/muter.yaml": {"name": "muter", "permission_grants": grants},
        "assignments/max.yaml": {"username": "max", "roles": ["muter"]},
    });
    write(&teams.node.data_dir.join("rbac"), &files)?;
    teams.node.apply_rbac()?;
    teams.node.set_users(&["st2admin", "db_operator", "max"])?;
    let max = teams.login("max").await?;
    let job = &listed(&max, "db.backup scheduled, ops.backup scheduled, zebra.backup scheduled").await[1];
    assert_eq!(json!([job["runs"], job["cause"], job["may_run"], job["may_mute"]]), json!([null, null, false, true]));
    run(&max, 403, "ops.backup").await.map(drop)
}

async fn check_metrics(admin: &Api) -> Result<()> {
    let client = reqwest::Client::builder().no_proxy().timeout(DEADLINE).build()?;
    let scrape = || async { client.get(format!("{}/metrics", admin.base)).send().await.ok()?.text().await.ok() };
    let text = scrape().await.context("metrics")?;
    let gauge = |name: &str, rule: &str| {
        let line = text
            .lines()
            .find(|line| line.starts_with(&format!("squall_schedule_last_{name}")) && line.contains(rule))?;
        line.rsplit(' ').next()?.parse::<f64>().ok()
    };
    assert!(gauge("success", "db.backup") > Some(1e9) && gauge("duration", "db.backup").is_some(), "{text}");
    assert_eq!((gauge("success", "ops.backup"), gauge("duration", "ops.backup")), (Some(0.0), None));
    expect(admin, 204, "DELETE /rules/ops.backup", Value::Null).await?;
    eventually("the series ends", DEADLINE, || async { scrape().await.filter(|text| !text.contains("ops.backup")) })
        .await;
    Ok(())
}

async fn check_times(admin: &Api) -> Result<()> {
    let crontab = |line: &str| json!({"crontab": line});
    let cases = [
        (crontab("17 * * * *"), "every hour at :17"),
        (crontab("* * * * *"), "every minute"),
        (crontab("0 */2 * * *"), "every 2 hours"),
        (crontab("*/7 * * * *"), "every hour at :00, :07, … :56"),
        (crontab("*/15 9-17 * * 1-5"), "every 15 minutes from 09:00 to 17:45 on weekdays"),
        (crontab("*/10 1,5 * * *"), "every 10 minutes during hours 1 and 5"),
        (crontab("30 6,18 * * 0"), "at 06:30 and 18:30 on Sundays"),
        (crontab("0 0 1,15 * 1"), "at 00:00 on days 1 and 15 of the month and on Mondays"),
        (crontab("0 0 1-31 6-8 1"), "at 00:00 every day in June to August"),
        (crontab("0 0 20-10 * 1"), "at 00:00 on Mondays"),
        (crontab("0 0 1 * 6-1"), "at 00:00 on day 1 of the month"),
        (crontab("0 0 31 2 *"), "never"),
        (json!({"day": 13, "day_of_week": "fri"}), "at 00:00 on day 13 of the month, but only on Fridays"),
        (json!({"day": "last fri", "hour": 18}), "at 18:00 on the last Friday of the month"),
        (json!({"second": "*/30"}), "every 30 seconds"),
    ];
    for (number, (parameters, words)) in cases.into_iter().enumerate() {
        let mut definition = rule(&format!("times{number}.job"), &json!({"ref": "core.noop"}));
        definition["trigger"]["parameters"] = parameters;
        admin.post("/v1/rules", &definition).await?;
        assert_eq!(admin.get(&format!("/v1/schedules?pack=times{number}")).await?[0]["schedule"], words);
    }
    admin.post("/v1/rulemutes", &json!({"pack": "times0", "duration": "21h", "reason": "Maintenance"})).await?;
    assert_eq!(admin.get("/v1/schedules?pack=times0").await?[0]["upcoming"], json!([0, 3600, 7200]));
    Ok(())
}
