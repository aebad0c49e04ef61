//! The lists of hosts in an execution's parameters, with their selectors unexpanded.

use std::collections::BTreeMap;

use expr::params::has_template;
use model::host::plain::PlainHost;
use model::host::selector::{Selector, list_in};
use model::{Execution, Object};

use super::Basis;
use crate::executions::record::secrets;
use crate::rendering::fixed_settings::FixedSettings;
use crate::services::catalog::Plan;
use crate::{DomainError, Result, Services};

#[derive(Debug, Default)]
pub(crate) struct WrittenHosts {
    /// By the name of the parameter.
    pub lists: BTreeMap<String, String>,
    port: Option<u16>,
}

impl WrittenHosts {
    /// Defaults that are templates count only if there are `settings` to render them with. A value that can't be
    /// determined is left out: the attempt reports that.
    pub async fn read(
        services: &Services,
        plan: &Plan,
        execution: &Execution,
        settings: Option<&FixedSettings>,
    ) -> Result<Self> {
        let given = secrets::parameters(services, execution).unwrap_or_default();
        let own = |name: &str| given.get(name).filter(|value| !value.is_null());
        let default = |name: &str| plan.parameters.get(name)?.get("default");
        let is_template = |name: &String| own(name).is_none() && default(name).is_some_and(has_template);
        let mut rendered = Object::new();
        if let Some(settings) = settings.filter(|_| plan.host_parameters.keys().any(is_template))
            && let Ok(all) = Box::pin(plan.parameters_with(services, execution, settings)).await?
        {
            rendered.extend(all.runner.into_iter().chain(all.action));
        }
        let value = |name: &str| {
            rendered.get(name).or_else(|| own(name)).or_else(|| default(name).filter(|value| !has_template(value)))
        };
        // A workflow passes `host:NAME` on to actions that reach the host in their own way.
        let unselected = |list: String| {
            Vec::from_iter(list.split(',').map(|item| Selector::host_in(item.trim()).unwrap_or(item))).join(",")
        };
        let list = |name: &str| {
            list_in(value(name)?).map(|list| if plan.takes_selectors(name) { list } else { unselected(list) })
        };
        let lists = plan.host_parameters.keys().filter_map(|name| Some((name.clone(), list(name)?))).collect();
        let port = value("port").filter(|_| plan.action.capabilities().place == model::runner::Place::Ssh);
        Ok(Self { lists, port: port.and_then(|port| u16::try_from(port.as_u64()?).ok()) })
    }

    pub async fn of_stored(services: &Services, execution: &Execution) -> Result<Self> {
        let read = async {
            let plan = Plan::of_execution(services, execution).await?;
            let settings = Basis::of(services, execution).await?.settings(services).await?;
            Self::read(services, &plan, execution, Some(&settings)).await
        };
        match Box::pin(read).await {
            Err(DomainError::Invalid(_)) => Ok(Self::default()),
            read => read,
        }
    }

    pub fn plain(&self) -> Vec<PlainHost> {
        self.lists.values().flat_map(|list| PlainHost::all_in(list, self.port)).collect()
    }
}
