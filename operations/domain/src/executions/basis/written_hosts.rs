//! The lists of hosts in an execution's parameters.

use std::collections::BTreeMap;

use expr::params::{FinalParameters, has_template};
use model::Execution;
use model::host::plain::PlainHost;
use model::host::selector::{Selector, list_in};
use model::origin::{Marks, MarksByName};
use serde_json::Value;

use super::Basis;
use crate::executions::record::{hosts, secrets};
use crate::rendering::fixed_settings::FixedSettings;
use crate::services::catalog::Plan;
use crate::{DomainError, Result, Services};

const BASTION: &str = "bastion_host";

#[derive(Debug, Default)]
pub(crate) struct WrittenHosts {
    /// By the name of the parameter.
    pub lists: BTreeMap<String, WrittenList>,
    port: Option<u16>,
    bastion: Option<String>,
}

#[derive(Debug)]
pub(crate) struct WrittenList {
    /// All its items, with commas between them.
    pub text: String,
    pub value: Value,
    pub marks: Marks,
}

impl WrittenHosts {
    /// Reads the lists with their selectors unexpanded. Defaults that are templates count only if there are `settings` to
    /// render them with. A value that can't be determined is left out: the attempt checks it.
    pub async fn read(
        services: &Services,
        plan: &Plan,
        execution: &Execution,
        settings: Option<&FixedSettings>,
    ) -> Result<Self> {
        let given = secrets::parameters(services, execution).unwrap_or_default();
        let own = |name: &str| given.get(name).filter(|value| !value.is_null());
        let default = |name: &str| plan.parameters.get(name)?.get("default");
        let is_template = |name: &str| own(name).is_none() && default(name).is_some_and(has_template);
        let mut names = plan.host_parameters.keys().map(String::as_str).chain([BASTION]);
        if let Some(settings) = settings.filter(|_| names.any(is_template))
            && let Ok(all) = Box::pin(plan.parameters_with(services, execution, settings)).await?
        {
            return Ok(Self::of_final(plan, &all));
        }
        let value = |name: &str| own(name).or_else(|| default(name).filter(|value| !has_template(value)));
        let unmarked = MarksByName::new();
        Ok(Self::new(plan, value, execution.marks.as_ref().map_or(&unmarked, |marks| &marks.parameters)))
    }

    pub fn of_final(plan: &Plan, parameters: &FinalParameters) -> Self {
        Self::new(plan, |name| parameters.get(name), &parameters.marks)
    }

    fn new<'a>(plan: &Plan, value: impl Fn(&str) -> Option<&'a Value>, marks: &MarksByName) -> Self {
        let list = |(name, schema): (&String, &Value)| {
            let value = value(name)?;
            let mut text = list_in(value).unwrap_or_else(|| hosts::texts_in(schema, value).join(","));
            if !plan.takes_selectors(name) {
                // A workflow passes `host:NAME` on to actions that reach the host in their own way.
                text = Vec::from_iter(text.split(',').map(|item| Selector::host_in(item.trim()).unwrap_or(item)))
                    .join(",");
            }
            let marks = marks.get(name).cloned().unwrap_or_default();
            Some((name.clone(), WrittenList { text, value: value.clone(), marks }))
        };
        let lists = plan.host_parameters.iter().filter_map(list).collect();
        let of_ssh = |name| value(name).filter(|_| plan.action.capabilities().place == model::runner::Place::Ssh);
        let port = of_ssh("port").and_then(|port| u16::try_from(port.as_u64()?).ok());
        Self { lists, port, bastion: of_ssh(BASTION).and_then(Value::as_str).map(str::to_owned) }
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
        self.lists.values().flat_map(|list| self.plain_in(list)).collect()
    }

    /// Returns the jump host that the parameters name.
    pub fn bastion(&self) -> Option<PlainHost> {
        PlainHost::all_in(self.bastion.as_ref()?, self.port).next()
    }

    /// Returns the parameter `port`, unless it has its default.
    pub fn other_port(&self) -> Option<u16> {
        self.port.filter(|port| *port != 22)
    }

    pub fn plain_in(&self, list: &WrittenList) -> Vec<PlainHost> {
        PlainHost::all_in(&list.text, self.port).collect()
    }
}
