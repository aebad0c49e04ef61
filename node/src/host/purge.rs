//! `squall purge`: deletes old history before its retention time is over, or a document that can't be read.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use api::purge::{GetPurgeProgress, HistoryKind, OldHistory, Purge, PurgeInput, UnreadableDocument};
use api_client::IntoRequest;
use clap::{Args, ValueEnum};
use model::{Clock, ConfigDuration, Id, SystemClock, Timestamp};

use super::{LocalAccess, LocalNode, data_dir};
use crate::command::print;
use crate::upkeep::reserve;

const TOKEN_TTL: Duration = Duration::from_secs(60);
/// Shortest interval between counts of the remaining records.
const MIN_PROGRESS_INTERVAL: Duration = Duration::from_secs(1);
/// Counting millions of records takes seconds, so the interval is at least this many times as long as a count.
const PROGRESS_INTERVAL_FACTOR: u32 = 10;
/// Time without a deletion after which the command stops waiting.
const STALL_TIMEOUT: Duration = Duration::from_secs(300);

#[derive(Debug, Args)]
pub struct PurgeArguments {
    /// Kind of records. Output, results and workflows are deleted together with their executions.
    #[arg(required_unless_present = "unreadable")]
    kind: Option<PurgeKind>,
    /// Instead of old history, delete a document that the log reports as unreadable.
    #[arg(long, num_args = 2, value_names = ["COLLECTION", "ID"], conflicts_with_all = ["kind", "older_than", "before"])]
    unreadable: Option<Vec<String>>,
    /// Age: 30d, 12h.
    #[arg(long, value_name = "TIME", required_unless_present_any = ["before", "unreadable"])]
    older_than: Option<ConfigDuration>,
    /// Instant instead of an age: 2026-01-31T00:00:00Z.
    #[arg(long, value_name = "TIMESTAMP", conflicts_with = "older_than", value_parser = parse_timestamp)]
    before: Option<Timestamp>,
    /// Only count them.
    #[arg(long)]
    dry_run: bool,
    /// Start the deletion, and return without showing its progress.
    #[arg(long, conflicts_with_all = ["dry_run", "unreadable"])]
    no_wait: bool,
    #[command(flatten)]
    node: LocalNode,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
enum PurgeKind {
    Executions,
    TriggerInstances,
    RuleEnforcements,
    Tokens,
}

impl From<PurgeKind> for HistoryKind {
    fn from(kind: PurgeKind) -> Self {
        match kind {
            PurgeKind::Executions => Self::Executions,
            PurgeKind::TriggerInstances => Self::TriggerInstances,
            PurgeKind::RuleEnforcements => Self::RuleEnforcements,
            PurgeKind::Tokens => Self::Tokens,
        }
    }
}

fn parse_timestamp(text: &str) -> Result<Timestamp, String> {
    Timestamp::parse_lenient(text).ok_or_else(|| "not a timestamp".to_owned())
}

pub async fn run(arguments: &PurgeArguments) -> Result<()> {
    reserve::make_room(&data_dir(&arguments.node)?);
    match arguments.unreadable.as_deref() {
        Some([collection, id]) => purge_unreadable(arguments, collection, id.parse()?).await,
        _ => purge_history(arguments).await,
    }
}

async fn purge_unreadable(arguments: &PurgeArguments, collection: &str, id: Id) -> Result<()> {
    let document = UnreadableDocument { collection: collection.to_owned(), id, dry_run: arguments.dry_run };
    let api = LocalAccess::open(&arguments.node, TOKEN_TTL)?.client()?;
    api.call(Purge.body(&PurgeInput::Unreadable(document))).await?;
    let what = if arguments.dry_run { "would be deleted" } else { "was deleted" };
    print(&format!("document {id} of {collection} {what}"))
}

async fn purge_history(arguments: &PurgeArguments) -> Result<()> {
    let age = arguments.older_than.as_ref().map(|age| SystemClock.now().saturating_sub(age.0));
    let before = arguments.before.or(age).context("give --older-than or --before")?;
    if before > SystemClock.now() {
        print(&format!("warning: {before} is in the future, so this includes the newest records"))?;
    }
    let kind = arguments.kind.context("specify the kind of records")?;
    let name = kind.to_possible_value().context("no such kind")?;
    let (name, history) = (name.get_name(), OldHistory { kind: kind.into(), before, dry_run: arguments.dry_run });
    let found = request(&arguments.node, history.clone()).await?;
    let verb = if arguments.dry_run { "would" } else { "will" };
    let except = if found > 0 { ", except any that are still in use" } else { "" };
    print(&format!("{found} {name} from before {before} {verb} be deleted{except}"))?;
    if arguments.dry_run || arguments.no_wait || found == 0 {
        return Ok(());
    }
    let followed = show_progress(&arguments.node, &history, found).await;
    followed.context("stopped waiting for the purge, which remains requested")?;
    let kept = request(&arguments.node, OldHistory { dry_run: true, ..history }).await?;
    print(&format!("deleted {} {name}", found.saturating_sub(kept)))?;
    if kept > 0 {
        print(&format!("kept {kept} that hadn't ended by {before} or are still in use"))?;
    }
    Ok(())
}

/// Returns the number of records that match.
async fn request(node: &LocalNode, history: OldHistory) -> Result<u64> {
    let api = LocalAccess::open(node, TOKEN_TTL)?.client()?;
    Ok(api.call(Purge.body(&PurgeInput::History(history))).await?.found)
}

/// Prints how many of the `found` records are gone, until the garbage collector has carried out the request.
async fn show_progress(node: &LocalNode, history: &OldHistory, found: u64) -> Result<()> {
    let (mut last, mut changed_at, mut remaining) = (Vec::new(), Instant::now(), found);
    loop {
        let asked_at = Instant::now();
        // A purge outlasts any one token.
        let pending = LocalAccess::open(node, TOKEN_TTL)?.client()?.call(GetPurgeProgress).await?.pending;
        let Some(own) = pending.iter().find(|purge| purge.kind == history.kind) else { return Ok(()) };
        ensure!(own.before == history.before, "another request has changed its time to {}", own.before);
        if own.remaining < remaining {
            remaining = own.remaining;
            let deleted = found - remaining;
            print(&format!("{deleted} of {found} deleted ({}%)", 100 * deleted / found))?;
        }
        // The collector may be busy with another kind.
        if pending != last {
            (last, changed_at) = (pending, Instant::now());
        }
        ensure!(
            changed_at.elapsed() < STALL_TIMEOUT,
            "nothing was deleted for {} minutes; check the log of the node that `squall cluster status` shows as the \
             garbage collector",
            STALL_TIMEOUT.as_secs() / 60
        );
        tokio::time::sleep(MIN_PROGRESS_INTERVAL.max(asked_at.elapsed() * PROGRESS_INTERVAL_FACTOR)).await;
    }
}
