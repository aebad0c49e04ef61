//! Secrets in the names of files.

use budget::Budget;
use model::{Execution, FileLink};
use store::StoreExt;

use super::view::mask_of;
use crate::{Result, Services};

/// Masks the names of an execution's files. A task that wrote one may have secrets that its workflow lacks.
pub async fn mask(services: &Services, holder: &Execution, links: &mut [FileLink]) -> Result<()> {
    for group in links.chunk_by_mut(have_same_source) {
        let (source, before) = (group[0].source, Budget::mark());
        if source != holder.id
            && let Some(task) = services.store.read::<Execution>(source).await?
        {
            mask_secrets_of(services, &task, group).await?;
        }
        before.refund();
    }
    mask_secrets_of(services, holder, links).await
}

fn have_same_source(one: &FileLink, other: &FileLink) -> bool {
    one.source == other.source
}

async fn mask_secrets_of(services: &Services, execution: &Execution, links: &mut [FileLink]) -> Result<()> {
    let masker = mask_of(services, execution, false).await?.masker;
    for link in links {
        link.file.name = masker.mask_text(&link.file.name);
    }
    Ok(())
}
