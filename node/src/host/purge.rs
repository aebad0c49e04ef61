//! `squall purge`: deletes old history before its retention time is over, or a document that can't be read.

use std::time::Duration;

use anyhow::{Context, Result};
use api::purge::{HistoryKind, OldHistory, Purge, PurgeInput, UnreadableDocument};
use api_client::IntoRequest;
use clap::{Args, ValueEnum};
use model::{Clock, ConfigDuration, Id, SystemClock, Timestamp};

use super::{LocalAccess, LocalNode};
use crate::command::print;

const TOKEN_TTL: Duration = Duration::from_secs(60);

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
    let kind = arguments.kind.context("specify the kind of records")?;
    let name = kind.to_possible_value().context("no such kind")?;
    let history = OldHistory { kind: kind.into(), before, dry_run: arguments.dry_run };
    let api = LocalAccess::open(&arguments.node, TOKEN_TTL)?.client()?;
    let found = api.call(Purge.body(&PurgeInput::History(history))).await?.found;
    let what = if arguments.dry_run { "would be deleted" } else { "will be deleted within a minute" };
    print(&format!("{found} {} from before {before} {what}", name.get_name()))
}
