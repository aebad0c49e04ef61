//! `st2 apply`: uploads the local packs of a manifest, shows the plan, and follows the run that applies it.

mod manifest;
mod plan;

use std::io::IsTerminal as _;
use std::time::{Duration, Instant};

use api::apply::{ApplyInput, ApplyManifest, ApplyPlan, ApplyRun, ApplyStatus, GetApplyRun, PlanManifest};
use api_client::IntoRequest;
use serde_json::json;

use crate::args::{flag, option};
use crate::command::Command;
use crate::context::Context;
use crate::error::{Error, Result};
use crate::output::Format;
use crate::output::control::escape;
use crate::terminal::{advise_on_interrupt, print_line, print_line_to_stderr, print_to_stderr, read_line};
use crate::waiting::SERVER_RETRY_TIMEOUT;

const INITIAL_POLL_INTERVAL: Duration = Duration::from_millis(20);
const MAX_POLL_INTERVAL: Duration = Duration::from_millis(500);
/// Time in the queue after which the command says why it waits.
const QUEUE_NOTICE_DELAY: Duration = Duration::from_secs(3);
const RUN_TIMEOUT: Duration = Duration::from_secs(2 * 3600);

pub fn command() -> Command {
    let args = [
        option("-f --file", "Manifest to apply; several are merged, and later ones win [default: squall.yaml]")
            .action(clap::ArgAction::Append),
        flag("--dry-run", "Show the plan, and change nothing"),
        flag("--yes", "Apply the plan without asking"),
        flag("--strict", "Change nothing if validation finds an error in a listed pack"),
        flag("--prune", "Remove what the manifest has created and no longer lists"),
    ];
    Command::new("apply", "Bring packs, their settings, hosts, roles and keys to the state in a manifest", args, apply)
}

async fn apply(context: &Context) -> Result<()> {
    let default = ["squall.yaml".to_owned()];
    let paths = if context.matches.has("file") { context.matches.all("file") } else { &default };
    carry_out(context, manifest::load(context, paths).await?, &paths.join(", ")).await
}

/// Shows and applies the plan, as the command's options ask. Errors name the manifest's `origin`.
pub async fn carry_out(context: &Context, manifest: api::apply::Manifest, origin: &str) -> Result<()> {
    let strict = context.matches.has("strict").then_some(true);
    let mut input = ApplyInput { manifest, strict, prune: context.matches.has("prune"), expected_plan: None };
    let explain = |error: Error| match error {
        Error::Http { status: 400, .. } => Error::failed(format!("{origin}: {}", error.fault())),
        Error::Http { status: 404, .. } => Error::failed("The server doesn't support `st2 apply`."),
        other => other,
    };
    let mut follower = Follower { context, shown: None };
    if context.matches.has("dry-run") || !context.matches.has("yes") {
        let run = follower.follow(context.client.call(PlanManifest.body(&input)).await.map_err(explain)?).await?;
        let Some(plan) = run.plan.as_ref().filter(|_| !context.matches.has("dry-run")) else {
            return report(context, &run);
        };
        // A plan without changes is applied too, which records the resources that the manifest manages.
        if !plan.changes.is_empty() {
            confirm(context, plan)?;
        }
        input.expected_plan = Some(plan.digest);
    }
    let run = context.client.call(ApplyManifest.body(&input)).await.map_err(explain)?;
    advise_on_interrupt(&continuation(&run));
    report(context, &follower.follow(run).await?)
}

fn continuation(run: &ApplyRun) -> String {
    format!(
        "Run {} continues on the server, which applies all of it or nothing. `st2 apply --dry-run` shows what is left.",
        run.id
    )
}

fn confirm(context: &Context, plan: &ApplyPlan) -> Result<()> {
    if context.style.format != Format::Human {
        print_line_to_stderr(&plan::text(plan, &context.client.settings.api_url));
    }
    if !std::io::stdin().is_terminal() {
        return Err(Error::failed("Nothing was changed. Pass --yes to apply the plan without a terminal."));
    }
    print_to_stderr("\nApply these changes? [y/N] ");
    match read_line()?.trim().to_lowercase().as_str() {
        "y" | "yes" => Ok(()),
        _ => Err(Error::failed("Canceled. Nothing was changed.")),
    }
}

/// Waits for runs, and prints their plan and each warning once.
struct Follower<'a> {
    context: &'a Context,
    shown: Option<ApplyPlan>,
}

impl Follower<'_> {
    async fn follow(&mut self, mut run: ApplyRun) -> Result<ApplyRun> {
        let (started, mut answered) = (Instant::now(), Instant::now());
        let (mut interval, mut has_explained) = (INITIAL_POLL_INTERVAL, false);
        while !run.status.is_completed() {
            tokio::time::sleep(interval).await;
            interval = interval.mul_f32(1.5).min(MAX_POLL_INTERVAL);
            let outcome = match started.elapsed() < RUN_TIMEOUT {
                true => self.context.client.call(GetApplyRun { id: run.id.to_string() }).await,
                false => Err(Error::failed("Timed out while waiting for the run.")),
            };
            match outcome {
                Ok(current) => (run, answered) = (current, Instant::now()),
                Err(error) if error.is_transient() && answered.elapsed() < SERVER_RETRY_TIMEOUT => continue,
                Err(error) if run.dry_run => return Err(error),
                Err(error) => return Err(Error::failed(format!("{error}\n{}", continuation(&run)))),
            }
            if run.status == ApplyStatus::Queued && started.elapsed() > QUEUE_NOTICE_DELAY && !has_explained {
                has_explained = true;
                print_line_to_stderr("Waiting for an earlier run to complete, or for a node that runs actions...");
            }
            if let Some(plan) = run.plan.as_ref().filter(|_| self.context.style.format == Format::Human) {
                self.show(plan);
            }
        }
        Ok(run)
    }

    fn show(&mut self, plan: &ApplyPlan) {
        let Some(shown) = self.shown.replace(plan.clone()) else {
            return print_line(&plan::text(plan, &self.context.client.settings.api_url));
        };
        for warning in plan.warnings.iter().filter(|warning| !shown.warnings.contains(warning)) {
            print_line(&format!("Warning: {}", escape(warning)));
        }
    }
}

fn report(context: &Context, run: &ApplyRun) -> Result<()> {
    if let Some(data) = context.style.format.data(&json!(run)) {
        print_line(&data);
        return if run.error.is_some() { Err(Error::Exit(1)) } else { Ok(()) };
    }
    if let Some(error) = &run.error {
        return Err(Error::failed(escape(error)));
    }
    match run.plan.as_ref().filter(|plan| !plan.changes.is_empty()).map(plan::counts) {
        Some(_) if run.dry_run => print_line("Dry run: nothing was changed."),
        Some([added, changed, removed]) => {
            print_line(&format!("Applied: {added} added, {changed} changed, {removed} removed."));
        }
        None => {}
    }
    Ok(())
}
