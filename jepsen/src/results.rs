//! Results of runs: one file for each run in its output directory, and those that are kept in the repository, from which
//! the totals in `docs/reference/faults.md` are made.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use model::{Clock, SystemClock};
use serde::{Deserialize, Serialize};

use crate::summary::Summary;
use crate::tested_build::Build;

/// One run for each line.
const RESULTS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/results.jsonl");
const PAGE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/reference/faults.md");
/// The last section of the page.
const HEADING: &str = "### Totals\n";
const NO_RUNS: &str = "No complete run has been recorded yet.\n";
const TOTALS_HEADER: &str =
    "| runs | hours | rounds | faults | violations found | still open |\n|---|---|---|---|---|---|\n";

/// A call of `squall-jepsen run`, with the totals of its rounds.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Run {
    pub began: String,
    #[serde(flatten)]
    pub build: Build,
    pub hardware: String,
    pub command: String,
    pub summary: Summary,
}

impl Run {
    /// Creates an empty run that begins now on this machine.
    pub fn begin(command: String, build: Build) -> Self {
        let began = SystemClock.now().to_datetime().format("%Y-%m-%d %H:%M:%S").to_string();
        Self { began, build, hardware: hardware(), command, summary: Summary::default() }
    }

    /// Writes the run to its file in the output directory, which runs can share. Later calls replace the file.
    pub fn save(&self, dir: &Path) -> Result<()> {
        let name = format!("run-{}-{}.json", self.began.replace([' ', ':'], "-"), std::process::id());
        Ok(fs::write(dir.join(name), serde_json::to_vec(self)?)?)
    }
}

fn hardware() -> String {
    let field = |file: &str, name: &str| {
        let text = fs::read_to_string(file).unwrap_or_default();
        let line = text.lines().find(|line| line.starts_with(name)).and_then(|line| line.split_once(':'));
        line.map_or_else(String::new, |(_, value)| value.trim().to_owned())
    };
    let cores = std::thread::available_parallelism().map_or(0, usize::from);
    let memory = field("/proc/meminfo", "MemTotal").split(' ').next().and_then(|size| size.parse::<u64>().ok());
    let gigabytes = memory.unwrap_or(0).div_ceil(1 << 20);
    format!("{cores} cores of {}, {gigabytes} GB", field("/proc/cpuinfo", "model name"))
}

/// Reads the runs whose files are in an output directory, oldest first.
pub fn read_dir(dir: &Path) -> Result<Vec<Run>> {
    let entries = fs::read_dir(dir).with_context(|| format!("can't read {}", dir.display()))?;
    let paths = entries.map(|entry| Ok(entry?.path())).collect::<Result<Vec<PathBuf>>>()?;
    let is_run = |path: &&PathBuf| {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        name.starts_with("run-") && name.ends_with(".json")
    };
    let read = |path: &PathBuf| {
        serde_json::from_slice(&fs::read(path)?).with_context(|| format!("{} isn't a run", path.display()))
    };
    let mut runs = paths.iter().filter(is_run).map(read).collect::<Result<Vec<Run>>>()?;
    runs.sort_by(|a, b| a.began.cmp(&b.began));
    Ok(runs)
}

fn parse(text: &str) -> Result<Vec<Run>> {
    text.lines().map(|line| Ok(serde_json::from_str(line)?)).collect()
}

/// Adds runs to those in the repository, and writes them to the page.
pub fn add(runs: Vec<Run>) -> Result<()> {
    let is_releasable = runs.iter().all(|run| !run.build.is_development());
    ensure!(is_releasable, "the page has only results of release builds; delete the runs of debug builds first");
    let mut all = parse(&fs::read_to_string(RESULTS)?).with_context(|| format!("{RESULTS} is damaged"))?;
    merge(&mut all, runs);
    let lines = all.iter().map(|run| Ok(serde_json::to_string(run)? + "\n")).collect::<Result<String>>()?;
    fs::write(RESULTS, lines)?;
    fs::write(PAGE, with_results(&fs::read_to_string(PAGE)?, &all)?)?;
    Ok(())
}

/// Adds the runs that aren't known, or that have continued since.
fn merge(known: &mut Vec<Run>, runs: Vec<Run>) {
    for run in runs.into_iter().filter(|run| run.summary.rounds > 0) {
        match known.iter_mut().find(|known| known.began == run.began && known.command == run.command) {
            Some(known) if known.summary.rounds < run.summary.rounds => *known = run,
            Some(_) => {}
            None => known.push(run),
        }
    }
    known.sort_by(|a, b| a.began.cmp(&b.began));
}

/// Replaces the page's last section.
fn with_results(page: &str, runs: &[Run]) -> Result<String> {
    let (before, _) = page.split_once(HEADING).context("the page has no section for the results")?;
    Ok(format!("{before}{HEADING}\n{}", page_section(runs)))
}

/// Returns the totals and recovery times of the latest build, the totals of each earlier build of its release, and the open
/// violations of all runs.
fn page_section(runs: &[Run]) -> String {
    let Some(last) = runs.last() else {
        return NO_RUNS.to_owned();
    };
    let all = totals(runs.iter());
    let latest = totals_of(runs, &last.build);
    let is_earlier = |build: &&Build| **build != last.build && build.is_of_same_release(&last.build);
    let earlier = builds(runs).into_iter().filter(is_earlier);
    let earlier: String =
        earlier.map(|build| row(&format!("of the earlier build {build}"), &totals_of(runs, build))).collect();
    format!(
        "Release build, on {}.\n\n{TOTALS_HEADER}{}{earlier}\nOpen violations in all recorded runs: {}.\n\n\
         ### Recovery times\n\n{}",
        last.hardware,
        row("of the latest tested build", &latest),
        all.violations(),
        latest.times_table()
    )
}

/// Returns the totals of runs that are sorted oldest first.
pub fn to_markdown(runs: &[Run]) -> String {
    if runs.is_empty() {
        return NO_RUNS.to_owned();
    }
    let hardware: BTreeSet<&str> = runs.iter().map(|run| run.hardware.as_str()).collect();
    let all = totals(runs.iter());
    let timed = totals(runs.iter().filter(|run| !run.command.contains("--ignore-times")));
    let mut rows = vec![row("all", &all), row("with latency checks", &timed)];
    rows.extend(builds(runs).into_iter().map(|build| row(&format!("of the build {build}"), &totals_of(runs, build))));
    format!("On {}.\n\n{TOTALS_HEADER}{}\n{}", Vec::from_iter(hardware).join("; "), rows.concat(), all.to_markdown())
}

/// Returns the builds that the runs have tested, beginning with that of the last run.
fn builds(runs: &[Run]) -> Vec<&Build> {
    let mut seen = BTreeSet::new();
    runs.iter().rev().map(|run| &run.build).filter(|build| seen.insert(*build)).collect()
}

fn totals_of(runs: &[Run], build: &Build) -> Summary {
    totals(runs.iter().filter(|run| run.build == *build))
}

fn totals<'a>(runs: impl Iterator<Item = &'a Run>) -> Summary {
    let mut totals = Summary::default();
    runs.for_each(|run| totals.merge(&run.summary));
    totals
}

fn row(name: &str, summary: &Summary) -> String {
    let (hours, rounds, faults) = (summary.seconds as f64 / 3_600.0, summary.rounds, summary.faults());
    let (found, open) = (summary.violations_found(), summary.violations());
    format!("| {name} | {hours:.1} | {rounds} | {faults} | {found} | {open} |\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn build(release: &str, commit: &str, checksum: &str) -> Build {
        Build { commit: commit.to_owned(), release: Some(release.to_owned()), checksum: Some(checksum.to_owned()) }
    }

    fn run(began: &str) -> Run {
        let mut summary = Summary::default();
        (summary.rounds, summary.seconds) = (2, 5_400);
        let text = |text: &str| text.to_owned();
        Run {
            began: text(began),
            build: build("1.0.0", "abc", "1"),
            hardware: text("2 cores"),
            command: text("run"),
            summary,
        }
    }

    #[test]
    fn runs_add_up_in_the_last_section() {
        let page = with_results("# Page\n\n### Totals\n\nstale\n", &[run("1"), run("2")]).unwrap();
        assert!(page.starts_with("# Page\n\n### Totals\n\nRelease build, on 2 cores."), "{page}");
        assert!(page.contains("| of the latest tested build | 3.0 | 4 | 0 | 0 | 0 |\n"), "{page}");
        assert!(!page.contains("stale"), "{page}");
    }

    #[test]
    fn earlier_builds_of_the_release_are_reported_apart() {
        let section = page_section(&[
            Run { build: build("0.9.0", "old", "0"), ..run("1") },
            run("2"),
            Run { build: build("1.0.0", "abc", "2"), ..run("3") },
            run("4"),
            Run { build: build("1.0.0", "def", "3"), ..run("5") },
        ]);
        let rows = "| of the latest tested build | 1.5 | 2 | 0 | 0 | 0 |\n\
                    | of the earlier build `abc` (1) | 3.0 | 4 | 0 | 0 | 0 |\n\
                    | of the earlier build `abc` (2) | 1.5 | 2 | 0 | 0 | 0 |\n\n";
        assert!(section.contains(rows), "{section}");
    }

    #[test]
    fn earlier_builds_add_no_recovery_times_to_the_page() {
        let mut runs = parse(&fs::read_to_string(RESULTS).unwrap()).unwrap();
        assert!(totals(runs.iter()).times_table().contains("| `kill` |"));
        runs.push(run("later"));
        let section = page_section(&runs);
        assert!(!section.contains("| `kill` |"), "{section}");
    }

    #[test]
    fn timed_runs_and_each_build_have_their_own_totals() {
        let untimed = Run { command: "run --ignore-times".to_owned(), ..run("2") };
        let latest = Run { build: build("1.0.0", "def", "2"), ..run("3") };
        let text = to_markdown(&[run("1"), untimed, latest]);
        assert!(text.contains("| of the build `abc` (1) | 3.0 | 4 |"), "{text}");
        assert!(text.contains("| with latency checks | 3.0 | 4 |"), "{text}");
        assert!(text.contains("| of the build `def` (2) | 1.5 | 2 |"), "{text}");
    }

    #[test]
    fn run_is_added_once_and_replaced_if_it_has_continued() {
        let mut known = vec![Run { build: build("1.0.0", "edited", "1"), ..run("2") }];
        let mut longer = run("2");
        merge(&mut known, vec![run("1"), longer.clone()]);
        let commits: Vec<&str> = known.iter().map(|run| run.build.commit.as_str()).collect();
        assert_eq!(commits, ["abc", "edited"]);
        longer.summary.rounds = 3;
        merge(&mut known, vec![longer.clone()]);
        assert_eq!(known, [run("1"), longer]);
    }

    #[test]
    fn runs_that_began_in_the_same_second_are_both_added() {
        let mut known = vec![run("1")];
        merge(&mut known, vec![Run { command: "run --nodes 5".to_owned(), ..run("1") }]);
        assert_eq!(known.len(), 2);
    }

    #[test]
    fn run_is_read_as_it_was_saved() {
        let dir = servers::private_dir("results").unwrap();
        run("2026-01-02 03:04:05").save(&dir).unwrap();
        assert_eq!(read_dir(&dir).unwrap(), [run("2026-01-02 03:04:05")]);
        fs::remove_dir_all(dir).unwrap();
    }

    #[test]
    fn page_shows_the_results_in_the_repository() {
        let (page, runs) = (fs::read_to_string(PAGE).unwrap(), parse(&fs::read_to_string(RESULTS).unwrap()).unwrap());
        assert_eq!(with_results(&page, &runs).unwrap(), page, "`squall-jepsen summary --add` writes the page");
    }
}
