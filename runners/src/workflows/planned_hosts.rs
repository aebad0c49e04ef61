//! The hosts in the work that a workflow has decided on.

use domain::DomainError;
use domain::executions::admit::hosts::protection::PlannedHosts;
use domain::executions::record::hosts::in_parameters;
use domain::secrets::masking::SecretTexts;
use model::Execution;
use workflow::engine::view::planned_inputs::{Planned, planned};

use super::{Workflows, workflow_of};

impl Workflows {
    /// Returns the hosts of the work that a workflow has planned. If its state can't be read, returns no hosts. The
    /// only consequence is that people may be asked more often.
    pub(super) async fn find_planned_hosts(&self, workflow: &Execution) -> Result<Vec<PlannedHosts>, DomainError> {
        let read = async {
            match self.state.head(workflow_of(workflow)).await? {
                Some(head) => planned(&*self.state, &head, self.services.now()).await,
                None => Ok(Vec::new()),
            }
        };
        let all = read.await.unwrap_or_else(|error| {
            tracing::warn!(execution = %workflow.id, %error, "can't foresee the hosts of the workflow");
            Vec::new()
        });
        self.hosts_in(all, Some(workflow)).await
    }

    /// Leaves out the lists that are still templates. `workflow` is the execution, once there is one.
    pub(super) async fn hosts_in(
        &self,
        all: Vec<Planned>,
        workflow: Option<&Execution>,
    ) -> Result<Vec<PlannedHosts>, DomainError> {
        let mut found = Vec::new();
        for one in all {
            let (action, lists) = match one {
                Planned::Host(item) => (String::new(), vec![item]),
                Planned::Loop { action, list } => (action, vec![list]),
                Planned::Input { task, item, action, input } => {
                    let mut input = input.to_value();
                    // Admission applies the edits of a re-run, which may name other hosts.
                    if let Some((input, edits)) =
                        input.as_object_mut().zip(workflow.and_then(|run| run.edits_of(&task, item)))
                    {
                        input.extend(edits.clone());
                    }
                    let plan = self.services.catalog.plan(&action).await?;
                    let mut lists = plan.map_or_else(Vec::new, |plan| {
                        let default =
                            |name: &str| plan.parameters.get(name)?.get("default").filter(|_| !input.is_string());
                        in_parameters(&plan, &SecretTexts::default(), |name| input.get(name).or_else(|| default(name)))
                    });
                    // The script of a step names its host under this key.
                    lists.extend(input["host"].as_str().filter(|_| lists.is_empty()).map(str::to_owned));
                    (action, lists)
                }
            };
            let list = Some(lists.join(",")).filter(|list| !list.contains(['{', '<']));
            found.push(PlannedHosts { action, list: list.unwrap_or_default() });
        }
        Ok(found)
    }
}
