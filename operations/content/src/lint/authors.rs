//! The actions that fail because of the rights of the user who has saved them.

use domain::Services;
use domain::access::acting::principal_of_pack;
use domain::access::rights::is_limited;
use domain::executions::start::trial;
use domain::rendering::authorship::SavedContent;
use model::{Action, Principal, WorkflowLanguage, has_text};
use store::{Query, StoreExt};

use crate::revisions::activation;

/// Names the selected actions that can't run with the present rights of `user`, who is their author.
pub async fn author_warnings(services: &Services, user: &str, actions: Query) -> domain::Result<Vec<String>> {
    let (mut warnings, mut after, author) = (Vec::new(), None, Principal::parse(user));
    if !is_limited(services, author).await? {
        return Ok(warnings);
    }
    let before = budget::Budget::mark();
    while let Some(page) = services.store.next_page::<Action>(actions.clone(), &mut after).await? {
        for action in page {
            if !action.enabled || principal_of_pack(services, &action.pack).await?.is_some() {
                continue;
            }
            if SavedContent::from_action(&action).author(services).await? == Some(author.into()) {
                warnings.extend(
                    secret_warning(services, user, &action.pack, &action.name, &action.parameters.clone().into())
                        .await?,
                );
            } else {
                let Some(file) = definition(services, &action).await? else { continue };
                if file.author(services).await? != Some(author.into()) {
                    continue;
                }
            }
            for task in super::task_actions(services, &action).await?.unwrap_or_default() {
                if let Some(task) = services.catalog.action(&task).await?
                    && let Some(reason) = trial::refusal_of_task(services, author, &action.pack, &task).await?
                {
                    warnings.push(format!("The workflow {} has the rights of {user}, who saved it, and fails when it calls {}: {}. To fix that, save it as an administrator, or give its pack to a team.", action.reference, task.reference, reason.trim_end_matches('.')));
                    break;
                }
            }
        }
        before.refund();
    }
    Ok(warnings)
}

/// Warns if the defaults in `parameters` read a secret setting, which they can't once `user` has saved them.
pub async fn secret_warning(
    services: &Services,
    user: &str,
    pack: &str,
    action: &str,
    parameters: &serde_json::Value,
) -> domain::Result<Option<String>> {
    if !is_limited(services, Principal::parse(user)).await? || principal_of_pack(services, pack).await?.is_some() {
        return Ok(None);
    }
    let Some(schema) = services.catalog.config_schema(pack).await? else { return Ok(None) };
    let is_read = |name: &str| has_text(parameters, &|text| expr::may_read_member(text, "config_context", name));
    Ok(schema.attributes.iter().find(|(name, schema)| schema["secret"] == true && is_read(name)).map(|(name, _)| {
format!("Saved by {user}, the action {pack}.{action} can't read the secret setting \"{name}\", so its runs and schedules fail. Have an administrator save it, or give the pack to a team.")
}))
}

async fn definition(services: &Services, action: &Action) -> domain::Result<Option<SavedContent>> {
    if WorkflowLanguage::from_runner_type(&action.runner_type).is_none() {
        return Ok(None);
    }
    let Some(root) = activation::directory(services, &action.pack).await? else { return Ok(None) };
    let read = async {
        let (file, root) = (
            tokio::fs::canonicalize(root.join("actions").join(&action.entry_point)).await.ok()?,
            tokio::fs::canonicalize(&root).await.ok()?,
        );
        Some(SavedContent::from_file(&action.pack, file.strip_prefix(root).ok()?, &tokio::fs::read(&file).await.ok()?))
    };
    Ok(read.await)
}
