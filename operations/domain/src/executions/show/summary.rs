//! Summarizes a failure once, so that nobody has to read a large result to learn its cause.

use model::execution::failure::{FailedHost, FailureSummary};
use model::{Execution, Json, Status};
use serde_json::Value;

use super::abridged::abridge;
use super::failure::Failure;
use super::{fault, request, view};
use crate::{Result, Services};

const MAX_LINES: usize = 10;
const MAX_LINE_CHARS: usize = 200;
const MAX_HOSTS: usize = 1_000;
const MAX_HOSTS_WITH_CAUSE: usize = 20;

/// Returns the summary of an execution that has completed without success.
pub async fn read(services: &Services, execution: &Execution) -> Result<FailureSummary> {
    let summary = match &execution.failure {
        Some(stored) => FailureSummary::clone(stored),
        None => {
            of_result(services, execution, execution.status, view::shared_result(services, execution).await?).await?
        }
    };
    // Colors may have split a secret, and a value may have become secret since.
    let masker = view::mask_of(services, execution, false).await?.masker;
    let hosts = summary.hosts.iter().map(|host| FailedHost {
        name: masker.mask_text(&host.name),
        cause: host.cause.as_deref().map(|cause| masker.mask_text(cause)),
    });
    let [cause, stdout, stderr] = [&summary.cause, &summary.stdout, &summary.stderr].map(|text| masker.mask_text(text));
    let hosts = hosts.collect();
    let request = request::describe(services, execution).await?;
    Ok(FailureSummary { cause, stdout, stderr, hosts, request, ..summary })
}

pub(crate) async fn of_result(
    services: &Services,
    execution: &Execution,
    status: Status,
    result: Json,
) -> Result<FailureSummary> {
    let result = abridge(view::mask_of(services, execution, false).await?.result(result));
    let Failure { cause, task, .. } = Failure::from_result(execution, status, &result);
    let (mut summary, mut action) = (FailureSummary { cause, ..FailureSummary::default() }, &result);
    while let Some(error) = fault::lasting_errors(action).next().filter(|_| execution.action_is_workflow) {
        // `fail` is a transition's command, not a task.
        summary.tasks.extend(error["task_id"].as_str().filter(|task| *task != "fail").map(str::to_owned));
        summary.origin = fault::origin(error);
        action = &error["result"];
    }
    summary.tasks.extend(Some(task).filter(|task| summary.tasks.is_empty() && !task.is_empty()));
    let process =
        failed_hosts(action).next().filter(|_| action.get("stdout").is_none()).map_or(action, |(_, host)| host);
    summary.exit_code = process["return_code"].as_i64().or_else(|| process["exit_code"].as_i64());
    (summary.stdout, summary.stderr) = (last_lines(&process["stdout"]), last_lines(&process["stderr"]));
    add_hosts(&result, &mut summary.hosts);
    summary.has_failed_cleanup = execution.action_is_workflow && has_failed_cleanup(&result);
    Ok(summary)
}

fn has_failed_cleanup(result: &Value) -> bool {
    let mut tasks = fault::lasting_errors(result).chain(result["tasks"].as_array().into_iter().flatten());
    tasks.any(|task| task["cleanup"].is_string() || has_failed_cleanup(&task["result"]))
}

fn failed_hosts(result: &Value) -> impl Iterator<Item = (&String, &Value)> {
    let members = result["hosts"].as_object().or(result.as_object()).into_iter().flatten();
    members.filter(|(name, host)| *name != "result" && host["failed"] == true)
}

fn add_hosts(result: &Value, hosts: &mut Vec<FailedHost>) {
    // If no host was reached, their results are a part of the error.
    let unreached = result["error"].as_str().and_then(super::host_results::unreached_parts).unwrap_or_default();
    for (name, host) in failed_hosts(result).chain(failed_hosts(&unreached)) {
        if hosts.len() < MAX_HOSTS && hosts.iter().all(|known| known.name != *name) {
            let cause = (hosts.len() < MAX_HOSTS_WITH_CAUSE).then(|| fault::line(host)).flatten();
            hosts
                .push(FailedHost { name: name.clone(), cause: cause.map(|cause| format!("{cause:.MAX_LINE_CHARS$}")) });
        }
    }
    for task in fault::lasting_errors(result).chain(result["tasks"].as_array().into_iter().flatten()) {
        add_hosts(&task["result"], hosts);
    }
}

fn last_lines(stream: &Value) -> String {
    let lines = stream.as_str().unwrap_or_default().trim().lines().rev().take(MAX_LINES);
    let mut lines = Vec::from_iter(lines.map(|line| format!("{line:.MAX_LINE_CHARS$}")));
    lines.reverse();
    lines.join("\n")
}
