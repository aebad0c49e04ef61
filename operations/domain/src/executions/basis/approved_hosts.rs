//! Records of the registered hosts that an approval covers.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use model::execution::coverage::Consent;
use model::host::HostLogin;
use model::host::selection::ApprovedHost;
use model::{Execution, ResourceSnapshot};
use serde::Deserialize as _;
use store::Query;

use super::{baseline, host_use};
use crate::{Feature, Result, Services, hosts};

/// The record of a run that uses no hosts. It covers none, so any host that the run gets later is put to the deciders.
const NOT_RECORDED: &str = "none used";

pub(crate) struct ApprovedHosts(Option<Arc<ResourceSnapshot>>);

impl ApprovedHosts {
    /// Returns the record of the hosts that an approval of the execution covers. For an action, these are its selected
    /// hosts. For a workflow whose tasks may name any host, these are all registered hosts.
    pub async fn record(services: &Services, guarded: &Execution) -> Result<Option<ResourceSnapshot>> {
        let mut covered = BTreeMap::new();
        if guarded.action_is_workflow && services.supports(Feature::HOSTS) {
            if services.catalog.hosts().await?.has_hosts && !Box::pin(host_use::is_possible(services, guarded)).await? {
                return Ok(Some(ResourceSnapshot::new(NOT_RECORDED.into())));
            }
            let all = hosts::find(services, Query::all()).await?.into_iter();
            covered.extend(all.map(|(name, host)| (name, ApprovedHost { login: host.login, groups: host.groups })));
        } else if let Some(selection) = &guarded.selection {
            let approved = |login: &HostLogin| ApprovedHost { login: login.clone(), groups: BTreeSet::new() };
            covered.extend(selection.hosts.iter().map(|(name, host)| (name.clone(), approved(&host.login))));
        }
        Ok((!covered.is_empty()).then(|| ResourceSnapshot::new(serde_json::json!(covered))))
    }

    pub async fn of(services: &Services, consent: &Consent) -> Result<Self> {
        let Some(id) = consent.hosts else { return Ok(Self(None)) };
        Ok(Self(Some(baseline::snapshot(services, id).await?)))
    }

    /// Returns `false` if the record doesn't say which hosts there were.
    pub fn is_recorded(&self) -> bool {
        self.0.as_ref().is_none_or(|snapshot| snapshot.body != NOT_RECORDED)
    }

    pub fn login(&self, name: &str) -> Option<HostLogin> {
        Some(ApprovedHost::deserialize(&self.0.as_ref()?.body[name]).ok()?.login)
    }

    pub fn members(&self, group: &str) -> Vec<String> {
        let all = self.0.iter().filter_map(|snapshot| snapshot.body.as_object()).flatten();
        let members =
            all.filter(|(_, host)| ApprovedHost::deserialize(*host).is_ok_and(|host| host.groups.contains(group)));
        members.map(|(name, _)| name.clone()).collect()
    }
}
