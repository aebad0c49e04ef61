//! The report of a run: one page with faults over operations in time, latencies, and violations with their histories.

mod timeline;

use std::collections::BTreeSet;
use std::fmt::Write;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Result;

use crate::checker::Violation;
use crate::history::{Micros, Sample};
use crate::run::RunRecord;
use crate::stats::percentile;

const STYLE: &str = "body { font: 15px/1.5 sans-serif; max-width: 1040px; margin: 2em auto; color: #222 } \
    table { border-collapse: collapse } td, th { padding: .2em .8em; text-align: left; border-bottom: 1px solid #ddd } \
    pre { background: #f5f5f5; padding: .8em; overflow-x: auto } .bad { color: #b00 } .good { color: #070 } \
    svg { width: 100%; background: #fafafa } text { font-size: 11px }";

/// Writes the history and the page of a run to a directory, and returns the page's path. `command` repeats the run. If
/// there are violations, the nodes' logs and metrics are beside the page.
pub fn write(run: &RunRecord, violations: &[Violation], command: &str, dir: &Path) -> Result<PathBuf> {
    fs::create_dir_all(dir)?;
    fs::write(dir.join("history.json"), serde_json::to_vec(run)?)?;
    if !violations.is_empty() {
        write_logs(&run.logs, dir)?;
        run.metrics.iter().try_for_each(|metrics| fs::write(dir.join("metrics.tar"), metrics))?;
    }
    let page = dir.join("report.html");
    fs::write(&page, html(run, violations, command))?;
    Ok(page)
}

/// Writes the logs of nodes, whose names are given, to `NAME.log`.
pub fn write_logs(logs: &[(String, String)], dir: &Path) -> Result<()> {
    fs::create_dir_all(dir)?;
    for (node, log) in logs {
        fs::write(dir.join(format!("{node}.log")), log)?;
    }
    Ok(())
}

fn html(run: &RunRecord, violations: &[Violation], command: &str) -> String {
    let mut page = format!(
        "<!DOCTYPE html>\n<html lang=\"en\"><meta charset=\"utf-8\"><title>Squall: faults, seed {}</title>\
         <style>{STYLE}</style>\n",
        run.seed
    );
    let verdict = if violations.is_empty() {
        "<span class=\"good\">no violation</span>".to_owned()
    } else {
        format!("<span class=\"bad\">{} violations</span>", violations.len())
    };
    let samples: Vec<Sample> = run.records.iter().flat_map(crate::checker::Record::samples).collect();
    // Writing to a string can't fail.
    let _ = writeln!(
        page,
        "<h1>{} faults, {} calls: {verdict}</h1>\n<p>To repeat it: <code>{}</code></p>",
        run.faults.len(),
        samples.len(),
        escape(command)
    );
    page += &scope(run);
    page += &timeline::svg(run, &samples);
    page += &latencies(run);
    page += &faults(run);
    for violation in violations {
        let _ = writeln!(
            page,
            "<h2 class=\"bad\">{}: {}</h2>\n<pre>{}</pre>",
            escape(&violation.guarantee),
            escape(&violation.summary),
            escape(&violation.history.join("\n"))
        );
    }
    page + "</html>\n"
}

/// Says what the checkers have judged.
fn scope(run: &RunRecord) -> String {
    let workloads = Vec::from_iter(run.records.iter().map(crate::checker::Record::name)).join(", ");
    let times = if run.ignores_times { " <b>Latencies and recovery times weren't checked.</b>" } else { "" };
    format!(
        "<p>Checked: the guarantees of the workloads {workloads}, and those that apply to all workloads. \
         docs/reference/faults.md lists them.{times}</p>\n"
    )
}

fn latencies(run: &RunRecord) -> String {
    let mut table =
        "<h2>Calls</h2>\n<table><tr><th>workload<th>calls<th>without an answer<th>p50<th>p99<th>longest\n".to_owned();
    for record in &run.records {
        let samples = record.samples();
        let mut times: Vec<Micros> = samples.iter().map(|call| call.ended - call.started).collect();
        times.sort_unstable();
        let failed = samples.iter().filter(|call| call.error.is_some()).count();
        let [p50, p99, longest] = [0.5, 0.99, 1.0].map(|share| millis(percentile(&times, share)));
        let _ = writeln!(
            table,
            "<tr><td>{}<td>{}<td>{failed}<td>{p50}<td>{p99}<td>{longest}",
            record.name(),
            samples.len()
        );
    }
    table + "</table>\n"
}

fn faults(run: &RunRecord) -> String {
    let mut table =
        "<h2>Faults</h2>\n<table><tr><th>after<th>fault<th>lasted<th>all nodes ready after<th>alerts that began\n"
            .to_owned();
    for fault in &run.faults {
        let recovered = fault.recovered.map_or_else(|| "never".to_owned(), |at| millis(at - fault.healed));
        let next = run.faults.iter().map(|next| next.began).find(|began| *began > fault.healed);
        let time = fault.began..next.unwrap_or(Micros::MAX);
        let alerts = run.alerts.iter().flat_map(|record| &record.alerts).filter(|alert| time.contains(&alert.from));
        let alerts: BTreeSet<&str> = alerts.map(|alert| alert.name.as_str()).collect();
        let _ = writeln!(
            table,
            "<tr><td>{} s<td>{}<td>{}<td>{recovered}<td>{}",
            (fault.began - run.began) / 1_000_000,
            escape(&fault.fault.to_string()),
            millis(fault.healed - fault.began),
            escape(&Vec::from_iter(alerts).join(", "))
        );
    }
    table += "</table>\n";
    if let Some(restore) = &run.restore {
        let _ = writeln!(
            table,
            "<p>In the end, the last backup was restored. It replaced {} executions, and paused {} workflows.</p>",
            restore.replaced.len(),
            restore.paused.len()
        );
    }
    if !run.stalls.is_empty() {
        let longest = run.stalls.iter().map(|stall| stall.until - stall.from).max().unwrap_or(0);
        let _ = writeln!(
            table,
            "<p>The machine itself stood still {} times, for {} at the longest. Calls and ticks at these times aren't \
             judged.</p>",
            run.stalls.len(),
            millis(longest)
        );
    }
    table
}

fn millis(time: Micros) -> String {
    format!("{:.1} ms", time as f64 / 1e3)
}

fn escape(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('"', "&quot;")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::nemesis::{Fault, FaultRecord};

    #[test]
    fn page_names_the_fault_the_violation_and_the_command() {
        let fault = FaultRecord {
            nemesis: "Kill".to_owned(),
            fault: Fault::Kill { node: 1 },
            began: 2_000_000,
            effective: 2_000_000,
            healed: 3_000_000,
            recovered: None,
            is_alone: true,
            hit_primary: false,
            had_timers: false,
        };
        let run =
            RunRecord { seed: 7, ended: 9_000_000, faults: vec![fault], ignores_times: true, ..RunRecord::default() };
        let violation = Violation::new("status-transitions", "a < b", vec!["1 requested".to_owned()]);
        let page = html(&run, &[violation], "squall-jepsen run --seed 7");
        for part in
            ["the kill of n2", "never", "status-transitions: a &lt; b", "1 requested", "--seed 7", "weren't checked"]
        {
            assert!(page.contains(part), "{part} is missing: {page}");
        }
    }
}
