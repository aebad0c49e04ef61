//! `st2 schedule`: lists and runs scheduled jobs.

use api::schedules::{ListSchedules, RunSchedule, Schedule, ScheduleHealth, ScheduleListQuery, ScheduledRun};
use api_client::IntoRequest;
use model::EnforcementStatus;
use model::rule::schedule::TickOutcome;
use serde_json::{Value, json};

use crate::args::{argument, option, resource_name};
use crate::command::{Command, columns, width};
use crate::context::Context;
use crate::error::{Error, Result};
use crate::output::{Format, value};
use crate::terminal::print_line;

const COLUMNS: [&str; 5] = ["job", "state", "schedule", "last runs", "duration"];
/// Widths at which the cells wrap.
const WIDTHS: [usize; 5] = [32, 9, 30, 20, 16];
const LEGEND: &str =
    "Last runs, oldest first: + succeeded, X failed, L late, M missed, - skipped or canceled, > in progress";

pub fn commands() -> Vec<Command> {
    let options = [
        option("-p --pack", "Only the jobs of this pack"),
        option("--action", "Only the jobs that run this action"),
        columns(),
        width(),
    ];
    let rule = argument("ref-or-id", "Reference or ID of the job's rule").value_parser(resource_name);
    vec![
        Command::new("list", "List scheduled jobs, failing and late ones first", options, list),
        Command::new("run", "Run a scheduled job now", [rule], run),
    ]
}

async fn list(context: &Context) -> Result<()> {
    let query = ScheduleListQuery { pack: context.matches.text("pack"), action: context.matches.text("action") };
    let request = ListSchedules.query(&query);
    if context.style.format != Format::Human || context.everything() || context.attributes().is_some() {
        let documents = context.client.send(request).await?.documents();
        context.show_list(&documents, &context.columns(&documents, &value::union(&documents)));
        return Ok(());
    }
    let jobs = context.client.call(request).await?;
    let widths = Some(context.widths()).filter(|widths| !widths.is_empty()).unwrap_or_else(|| WIDTHS.to_vec());
    if context.show_list_with_widths(&Vec::from_iter(jobs.iter().map(row)), &COLUMNS, &widths).is_some() {
        print_line(LEGEND);
    }
    for job in &jobs {
        if let Some(warning) = &job.times.warning {
            print_line(&format!("{}: {}", job.reference, warning.replace(char::is_control, " ")));
        }
        if let Some(cause) = &job.health.cause {
            let execution = job.health.execution.map(|id| format!(" (execution {id})")).unwrap_or_default();
            print_line(&format!("{}: {}{execution}", job.reference, cause.replace(char::is_control, " ")));
        }
    }
    Ok(())
}

fn row(job: &Schedule) -> Value {
    let zone = job.times.timezone.parse().unwrap_or(chrono_tz::UTC);
    let next =
        job.times.next_time.map(|at| at.to_datetime().with_timezone(&zone).format("%Y-%m-%d %H:%M:%S %Z").to_string());
    let runs = job.runs.as_ref().map_or_else(|| "(no permission)".to_owned(), |runs| runs.iter().map(symbol).collect());
    json!({
        "job": format!("{}\nruns {}", job.reference, job.action),
        "state": job.health.state,
        "schedule": format!("{}\nnext: {}", job.times.schedule, next.as_deref().unwrap_or("none")),
        "last runs": runs,
        "duration": durations(&job.health),
    })
}

fn symbol(run: &ScheduledRun) -> char {
    match run.outcome {
        TickOutcome::Failed | TickOutcome::NotStarted => 'X',
        TickOutcome::Missed => 'M',
        _ if run.is_late => 'L',
        TickOutcome::Succeeded => '+',
        TickOutcome::Canceled | TickOutcome::Skipped | TickOutcome::Muted => '-',
        TickOutcome::Waiting | TickOutcome::Running => '>',
    }
}

fn durations(health: &ScheduleHealth) -> String {
    let last = health.duration_ms.map(duration).unwrap_or_default();
    let usual = health.usual_duration_ms.map(|usual| format!("\nusually {}", duration(usual))).unwrap_or_default();
    format!("{last}{}{usual}", if health.is_slow { ", slow" } else { "" })
}

fn duration(millis: u64) -> String {
    match millis / 1_000 {
        0 => format!("{millis}ms"),
        seconds @ 1..60 => format!("{seconds}.{}s", millis % 1_000 / 100),
        seconds @ 60..3_600 => format!("{}m {}s", seconds / 60, seconds % 60),
        seconds => format!("{}h {}m", seconds / 3_600, seconds % 3_600 / 60),
    }
}

async fn run(context: &Context) -> Result<()> {
    let start = context.client.call(RunSchedule { reference: context.argument("ref-or-id")?.to_owned() }).await?;
    if !matches!(start.status, EnforcementStatus::Succeeded | EnforcementStatus::Deferred) {
        return Err(Error::failed(start.message));
    }
    let advice = start.execution.map(|id| format!(". To follow it, run: st2 execution tail {id}")).unwrap_or_default();
    print_line(&context.style.format.data(&json!(start)).unwrap_or_else(|| format!("{}{advice}", start.message)));
    Ok(())
}
