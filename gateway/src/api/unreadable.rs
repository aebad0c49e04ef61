//! Deletion of a document that can't be read. No other route reaches it, because they all read what they delete.

use api::purge::{PurgeOutcome, UnreadableDocument};
use model::{Id, Resource, ResourceVisitor, visit_resources};
use store::{Batch, Document, Write};

use crate::http::{ApiError, RequestContext, Response, Result};

/// Operations that need the type of a collection.
struct TypedCollection {
    collection: &'static model::Collection,
    is_readable: fn(&Document) -> bool,
    publish_change: fn(&RequestContext, Id),
}

/// Search for the type of the collection with this name.
struct CollectionSearch<'a> {
    name: &'a str,
    found: Option<TypedCollection>,
}

impl ResourceVisitor for CollectionSearch<'_> {
    fn visit<T: Resource>(&mut self) {
        if T::COLLECTION.name == self.name {
            self.found = Some(TypedCollection {
                collection: T::COLLECTION,
                is_readable: |document| document.to_resource::<T>().is_ok(),
                publish_change: RequestContext::publish_change::<T>,
            });
        }
    }
}

/// Deletes the document at once; 400 if it can be read.
pub async fn delete(ctx: &RequestContext, named: UnreadableDocument) -> Result<Response<PurgeOutcome>> {
    let UnreadableDocument { collection: name, id, dry_run } = named;
    let mut search = CollectionSearch { name: &name, found: None };
    visit_resources(&mut search);
    let unknown = || ApiError::bad_request(format!("There is no collection \"{name}\".")).field("collection");
    let TypedCollection { collection, is_readable, publish_change } = search.found.ok_or_else(unknown)?;
    let store = &ctx.services().store;
    let document = store.get(collection, id).await?.ok_or_else(|| ApiError::unknown_id(&id.to_string()))?;
    if is_readable(&document) {
        return Err(
            ApiError::bad_request(format!("Document {id} of {name} is readable, so it was not deleted.")).field("id")
        );
    }
    if !dry_run {
        let writes = vec![Write::Delete { collection, id, rev: Some(document.rev) }];
        store.commit(Batch { writes, ..Batch::new() }).await?;
        publish_change(ctx, id);
        tracing::info!(collection = name, %id, user = ctx.identity.user, "an unreadable document was deleted");
    }
    Response::json(&PurgeOutcome { found: 1 })
}
