//! The stages that all work goes through. Each takes the result of the one before, so none can be left out or reordered.
//!
//! | stage | result |
//! |---|---|
//! | [`resolve`] | the action, the team and behavior of the work, and who chose each parameter |
//! | [`render`] | the parameters with their marks, or the reason why they can't be rendered |
//! | [`check`] | parameters that fit the schemas, and the pool |
//! | [`build`] | the execution, with its secrets encrypted |
//! | [`authorize`] | an execution whose values, hosts and choices its writers may use |

mod authorize;
mod build;
mod check;
mod render;
mod resolve;

pub use self::check::{check_enabled, check_parameters};
pub use self::resolve::check_caller;
use super::{AdmittedExecution, ExecutionRequest};
use crate::{Result, Services};

pub(super) async fn prepare(services: &Services, request: ExecutionRequest) -> Result<AdmittedExecution> {
    let resolved = resolve::resolve(services, request).await?;
    let rendered = render::render(services, resolved).await?;
    let checked = check::check(services, rendered).await?;
    let built = build::build(services, checked)?;
    authorize::authorize(services, built).await
}
