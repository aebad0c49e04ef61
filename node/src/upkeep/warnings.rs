//! The node's current warnings. Health checks, the metric, the log and routes all get them from here.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use domain::Services;
use domain::routes::node_warnings;
use gateway::Dependency;
use model::cluster::node_warning::{NodeWarning, WarningTopic};
use tokio::sync::watch;

/// Interval between reports without a change, for reminders, new routes and failed attempts.
const REPORT_INTERVAL: Duration = Duration::from_secs(30);

/// A topic is missing until it has been checked, so that a restart doesn't announce the end of its warning.
#[derive(Debug, Clone, Default)]
pub struct Warnings(watch::Sender<HashMap<WarningTopic, Option<NodeWarning>>>);

impl Warnings {
    pub fn set(&self, topic: WarningTopic, warning: Option<NodeWarning>) {
        let urgent = warning.as_ref().filter(|warning| !warning.is_routine);
        metrics::gauge!("squall_node_warning", "topic" => topic.as_str()).set(u8::from(urgent.is_some()));
        self.0.send_if_modified(|all| {
            let title = |warning: &Option<NodeWarning>| warning.as_ref().map(|warning| warning.title.clone());
            let is_news = all.insert(topic, warning.clone()).is_none_or(|former| title(&former) != title(&warning));
            if is_news && let Some(warning) = urgent {
                tracing::warn!("{}. {}", warning.title, warning.text);
            }
            is_news
        });
    }

    pub fn health_lines(&self) -> Vec<Dependency> {
        let line = |topic: WarningTopic| {
            let warning = self.0.borrow().get(&topic)?.clone()?;
            let detail = format!("{}. {}", warning.title, warning.text);
            Some(Dependency { name: topic.as_str().to_owned(), ready: true, detail, warning: Some(warning) })
        };
        WarningTopic::ALL.into_iter().filter_map(line).collect()
    }

    /// Keeps routes informed. Never returns.
    pub async fn report(self, services: Arc<Services>, node: String) {
        let mut changes = self.0.subscribe();
        loop {
            let current = changes.borrow_and_update().clone();
            for (topic, warning) in current {
                if let Err(error) = node_warnings::report(&services, &node, topic, warning.as_ref()).await {
                    tracing::debug!(%error, "the node's warnings can't be reported yet");
                }
            }
            let _ = tokio::time::timeout(REPORT_INTERVAL, changes.changed()).await;
        }
    }
}
