//! Turns the server's warnings into errors.
//!
//! A commit that is canceled while it waits for a standby succeeds with a warning, although a failover may lose it. The
//! text depends on the server's language, and no statement of this adapter causes another warning, so each one counts.
//! sqlx passes warnings only to `tracing`, so statements run with a subscriber of their own.

use std::cell::Cell;
use std::fmt::Debug;
use std::sync::LazyLock;

use tracing::field::Field;
use tracing::instrument::WithSubscriber as _;
use tracing::level_filters::LevelFilter;
use tracing::{Dispatch, Event, Level, Metadata, Subscriber, span};

use crate::StateError;
use crate::sql::SqlError;

static RECORDER: LazyLock<Dispatch> = LazyLock::new(|| Dispatch::new(Recorder));

tokio::task_local! {
    static WARNING: Cell<Option<String>>;
}

/// Runs a statement. After a warning it fails as `Unavailable`: whether its writes last is unknown.
pub(super) async fn deny<T>(statement: impl Future<Output = sqlx::Result<T>>) -> Result<T, SqlError> {
    let statement = std::pin::pin!(statement);
    let watched = async { (statement.with_subscriber(RECORDER.clone()).await, WARNING.with(Cell::take)) };
    match WARNING.scope(Cell::new(None), watched).await {
        (Ok(_), Some(warning)) => Err(StateError::Unavailable(format!("PostgreSQL warns: {warning}")).into()),
        (done, _) => done.map_err(SqlError::of_postgres),
    }
}

struct Recorder;

impl Subscriber for Recorder {
    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        metadata.target() == "sqlx::postgres::notice" && *metadata.level() == Level::WARN
    }

    fn max_level_hint(&self) -> Option<LevelFilter> {
        Some(LevelFilter::WARN)
    }

    fn event(&self, event: &Event<'_>) {
        if self.enabled(event.metadata()) {
            event.record(&mut |_: &Field, text: &dyn Debug| WARNING.with(|slot| slot.set(Some(format!("{text:?}")))));
        }
    }

    fn new_span(&self, _: &span::Attributes<'_>) -> span::Id {
        span::Id::from_u64(1)
    }

    fn record(&self, _: &span::Id, _: &span::Record<'_>) {}
    fn record_follows_from(&self, _: &span::Id, _: &span::Id) {}
    fn enter(&self, _: &span::Id) {}
    fn exit(&self, _: &span::Id) {}
}
