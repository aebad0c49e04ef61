//! The policies that apply to an action, and those on hosts.

use std::sync::Arc;

use model::{Action, DroppedAction, Policy};
use store::{Order, Query, StoreError};

use super::Catalog;

impl Catalog {
    /// Returns the enabled policies of an action: its own, the windows whose patterns cover it, and those that it had when
    /// its pack dropped it.
    pub async fn policies_of(&self, action: &str) -> Result<Arc<Vec<Arc<Policy>>>, StoreError> {
        let load = async { Ok(Some(Arc::new(Box::pin(self.read_policies(action)).await?))) };
        Ok(self.caches.content().policies.get(action, load).await?.unwrap_or_default())
    }

    /// Returns the enabled approvals and windows whose target is a host or a group.
    pub async fn host_policies(&self) -> Result<Arc<Vec<Arc<Policy>>>, StoreError> {
        let load = async {
            let all = Box::pin(self.all_policies()).await?;
            let on_hosts = all.iter().filter(|policy| policy.enabled && policy.host_target().is_some());
            Ok(Some(Arc::new(on_hosts.cloned().collect())))
        };
        Ok(self.caches.content().host_policies.get("", load).await?.unwrap_or_default())
    }

    /// Returns `false` if no policy can apply to an execution of the action, whatever its hosts are.
    pub async fn may_have_policies(&self, action: &str) -> Result<bool, StoreError> {
        Ok(!self.policies_of(action).await?.is_empty() || !self.host_policies().await?.is_empty())
    }

    async fn all_policies(&self) -> Result<Arc<Vec<Arc<Policy>>>, StoreError> {
        let by_name = self.several(Query::all().order(Order::Asc("name")));
        Ok(self.caches.content().all_policies.get("", by_name).await?.unwrap_or_default())
    }

    async fn read_policies(&self, action: &str) -> Result<Vec<Arc<Policy>>, StoreError> {
        let all = self.all_policies().await?;
        let mut found = Vec::from_iter(all.iter().filter(|policy| policy.covers(action)).cloned());
        // Read last, because the commit that removes policies may come in between.
        if let Some(dropped) = self.one::<DroppedAction>("ref", action).await?
            && self.one::<Action>("ref", action).await?.is_none_or(|registered| registered.id == dropped.action.id)
        {
            for kept in &dropped.policies {
                if found.iter().all(|policy| policy.slot() != kept.slot()) {
                    // A policy that has moved to the action's new name governs both, with the same permits.
                    let moved = all.iter().find(|policy| policy.id == kept.id && policy.slot() == kept.slot());
                    found.push(moved.map_or_else(|| Arc::new(kept.clone()), Arc::clone));
                }
            }
        }
        found.retain(|policy| policy.enabled);
        Ok(found)
    }
}
