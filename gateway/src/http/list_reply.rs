//! List responses: short ones are sent as a whole, long ones are streamed.
//!
//! Documents are read and rendered page by page. A short list is sent as a whole and cached; of a longer one the client
//! gets the first part at once, and the rest as fast as it reads.

use std::any::type_name;
use std::collections::HashMap;
use std::sync::Arc;

use axum::body::{Body, Bytes};
use budget::Budget;
use budget::json::{WORKING_COPIES, measure_up_to};
use domain::cluster::jobs;
use futures::future::{BoxFuture, try_join_all};
use http::header::{CONTENT_ENCODING, VARY};
use model::{Id, Resource, Versioned};
use serde::Serialize;
use store::Document;

use super::compression::{accepts_gzip, gzip};
use super::list_cache::{self, CachedList, ListKey};
use super::{ApiError, DocumentPages, List, Projection, Reply, RequestContext, Response, Result, count_headers};

/// Maximum size in bytes of a list that is sent as a whole.
const MAX_WHOLE_BYTES: usize = 8 << 20;
/// Maximum length of a list whose entries are cached one by one: a longer one would evict entries that are requested
/// again and again.
const MAX_CACHED_ROWS: u64 = 10_000;
/// Maximum size in bytes of the documents that are parsed together, which can take fifty times as much memory.
const MAX_GROUP_BYTES: usize = 128 << 10;
/// Size in bytes from which rendered text is handed on before the rest of its page is rendered.
const PART_BYTES: usize = 2 << 20;

type Show<T, A> = dyn Fn(Arc<RequestContext>, Vec<Versioned<T>>) -> BoxFuture<'static, Result<Vec<A>>> + Send + Sync;

/// Form in which a list shows its documents `T` as entries `A`, and whether that can be cached.
pub struct View<T, A> {
    /// Identifies everything besides the documents that `show` depends on, above all who may see what. `None` disables
    /// caching.
    name: Option<String>,
    /// Returns `true` for documents of which nothing is shown that can change without a new revision.
    is_lasting: fn(&T) -> bool,
    /// Returns one entry for each document. A view that isn't cached may stop after the first entry or any later one, to
    /// bound its memory. It is then called again with the remaining documents.
    show: Box<Show<T, A>>,
}

impl<T: Resource, A: Serialize + Send + 'static> View<T, A> {
    /// Shows documents together. Nothing is cached, as the view may depend on other resources.
    pub fn new<F>(show: impl Fn(Arc<RequestContext>, Vec<Versioned<T>>) -> F + Send + Sync + 'static) -> Self
    where
        F: Future<Output = Result<Vec<A>>> + Send + 'static,
    {
        Self { name: None, is_lasting: |_| false, show: Box::new(move |ctx, rows| Box::pin(show(ctx, rows))) }
    }

    /// Shows each document by itself.
    pub fn each<F>(show: impl Fn(Arc<RequestContext>, Versioned<T>) -> F + Send + Sync + 'static) -> Self
    where
        F: Future<Output = Result<A>> + Send + 'static,
    {
        Self::new(move |ctx, rows| try_join_all(rows.into_iter().map(|row| show(ctx.clone(), row))))
    }

    /// Shows each document by converting it, to everybody alike.
    pub fn plain() -> Self
    where
        A: From<T>,
    {
        let show = |_, rows: Vec<Versioned<T>>| async { Ok(rows.into_iter().map(|row| row.doc.into()).collect()) };
        Self::new(show).cached(String::new(), |_| true)
    }

    /// Responds with these documents, which are rendered as fast as the client reads.
    pub fn stream(self, ctx: RequestContext, pages: DocumentPages) -> Response<Vec<A>> {
        let (ctx, text) = (Arc::new(ctx), vec![b'[']);
        let list = Rendering {
            ctx,
            projection: None,
            pages,
            page: Vec::new(),
            view: self,
            rows: None,
            rendered: HashMap::new(),
            text,
            is_first: true,
        };
        if list.is_finished() { Response::rendered(Reply::json_text("[]")) } else { list.stream() }
    }

    /// Caches what is shown, under this name.
    #[must_use]
    pub fn cached(self, name: String, is_lasting: fn(&T) -> bool) -> Self {
        Self { name: Some(name), is_lasting, ..self }
    }
}

struct Rendering<T, A> {
    ctx: Arc<RequestContext>,
    /// `None` shows all attributes.
    projection: Option<Projection>,
    pages: DocumentPages,
    /// Documents that were read, but not yet rendered.
    page: Vec<Document>,
    view: View<T, A>,
    /// Name under which single entries are cached.
    rows: Option<Arc<str>>,
    /// Cached entries whose documents weren't read.
    rendered: HashMap<Id, Bytes>,
    /// JSON text that is still to be sent.
    text: Vec<u8>,
    is_first: bool,
}

/// Returns the first documents within [`MAX_GROUP_BYTES`]. A larger document is a group by itself.
fn first_group(page: &[Document]) -> &[Document] {
    let mut bytes = 0;
    let excess = page.iter().position(|document| {
        bytes += document.body.len();
        bytes > MAX_GROUP_BYTES
    });
    excess.map_or(page, |excess| &page[..excess.max(1)])
}

impl<T: Resource, A: Serialize + Send + 'static> Rendering<T, A> {
    fn is_finished(&self) -> bool {
        self.page.is_empty() && self.pages.is_finished()
    }

    /// Adds the next entries to the text, and after the last one the end of the list.
    async fn render_part(&mut self) -> Result<()> {
        if self.page.is_empty() {
            self.page = self.pages.next().await?.unwrap_or_default();
        }
        let full = self.text.len() + PART_BYTES;
        while !self.page.is_empty() && self.text.len() < full {
            let rows = Budget::unit(self.render(first_group(&self.page))).await?;
            if rows.is_empty() {
                return Err(ApiError::internal("a list's view returned no entry"));
            }
            self.page.drain(..rows.len());
            for row in rows.into_iter().flatten() {
                if !std::mem::take(&mut self.is_first) {
                    self.text.push(b',');
                }
                self.text.extend_from_slice(&row);
            }
        }
        if self.is_finished() {
            self.text.push(b']');
        }
        Ok(())
    }

    /// Returns the entries of one or more of the first documents as JSON; `None` for a document that can't be read, or
    /// that refers to something that can't.
    async fn render(&self, mut documents: &[Document]) -> Result<Vec<Option<Bytes>>> {
        if let [large] = documents
            && large.body.len() > MAX_GROUP_BYTES
        {
            if let Some(name) = &self.rows {
                self.ctx.gateway.large_lists.add(name);
            }
            if let Some(cached) = self.cached(large) {
                return Ok(vec![Some(cached)]);
            }
            let shape = measure_up_to(large.body.as_bytes(), budget::limits().work_memory / WORKING_COPIES);
            budget::wait::charge(shape.bytes.saturating_mul(WORKING_COPIES)).await;
        }
        loop {
            match self.render_together(documents).await {
                Err(error) if error.is_unreadable && documents.len() == 1 => return Ok(vec![None]),
                Err(error) if error.is_unreadable => documents = &documents[..documents.len() / 2],
                rendered => return Ok(rendered?.into_iter().map(Some).collect()),
            }
        }
    }

    fn cached(&self, document: &Document) -> Option<Bytes> {
        let rendered = self.rendered.get(&document.id).cloned();
        rendered.or_else(|| self.ctx.gateway.rows.get(&(self.rows.clone()?, document.id, document.rev)))
    }

    /// Returns each entry as JSON. Only revisions that aren't cached are rendered.
    async fn render_together(&self, documents: &[Document]) -> Result<Vec<Bytes>> {
        let Some(name) = &self.rows else {
            let documents = documents.iter().map(jobs::parse).collect::<Result<_, _>>()?;
            return self.show(documents).await;
        };
        let cache = &self.ctx.gateway.rows;
        let cached: Vec<_> = documents.iter().map(|document| self.cached(document)).collect();
        let missing = documents.iter().zip(&cached).filter(|(_, text)| text.is_none());
        let missing = missing.map(|(document, _)| jobs::parse(document)).collect::<Result<Vec<Versioned<T>>, _>>()?;
        let is_lasting = self.view.is_lasting;
        let keys: Vec<_> =
            missing.iter().map(|row| is_lasting(&row.doc).then(|| (name.clone(), row.doc.id(), row.rev))).collect();
        let shown = self.show(missing).await?;
        for (key, text) in keys.into_iter().zip(&shown) {
            if let Some(key) = key {
                cache.insert(key, text.clone());
            }
        }
        let mut shown = shown.into_iter();
        Ok(cached.into_iter().filter_map(|text| text.or_else(|| shown.next())).collect())
    }

    async fn show(&self, documents: Vec<Versioned<T>>) -> Result<Vec<Bytes>> {
        if documents.is_empty() {
            return Ok(Vec::new());
        }
        let entries = (self.view.show)(self.ctx.clone(), documents).await?;
        let render = |entry| match &self.projection {
            Some(projection) => projection.render(entry),
            None => serde_json::to_vec(entry).map_err(ApiError::internal),
        };
        entries.iter().map(|entry| render(entry).map(Bytes::from)).collect()
    }

    /// Sends the text, and renders the rest as fast as the client reads. After an error the connection ends before the
    /// body does, so that no client takes a part for the whole list.
    fn stream(self) -> Response<Vec<A>> {
        let parts = futures::stream::try_unfold(Some(self), |list: Option<Self>| async move {
            let Some(mut list) = list else { return Ok(None) };
            while list.text.is_empty() {
                let collection = T::COLLECTION.name;
                let rendered = list.render_part().await;
                rendered.inspect_err(|error| tracing::warn!(collection, %error, "a list response was interrupted"))?;
            }
            let text = Bytes::from(std::mem::take(&mut list.text));
            let is_last = list.is_finished();
            Ok::<_, ApiError>(Some((text, (!is_last).then_some(list))))
        });
        Response::rendered(Reply::json_text(Body::from_stream(parts)))
    }
}

impl List {
    /// Returns the response. Only what has changed since the last request is rendered anew: the list if its collection
    /// has changed, and of its documents the new revisions.
    pub async fn answer<T, A>(self, ctx: RequestContext, view: View<T, A>) -> Result<Response<Vec<A>>>
    where
        T: Resource,
        A: Serialize + Send + 'static,
    {
        let (collection, limit) = (T::COLLECTION, self.page.limit);
        let name = view.name.as_ref().map(|name| {
            format!("{} {name} {:?}", type_name::<(T, A)>(), (&self.projection.include, &self.projection.exclude))
        });
        // Read before the documents: a change in between is noticed the next time.
        let changes = ctx.services().store.change_count(collection);
        let key = name.as_ref().zip(changes).map(|(name, changes)| ListKey {
            collection: collection.name,
            changes,
            view: format!("{name} {:?}", self.find),
            is_gzipped: accepts_gzip(&ctx.headers),
        });
        if let Some(key) = &key
            && let Some(list) = ctx.gateway.lists.get(key)
        {
            return Ok(cached_reply(key, list, limit));
        }
        let name = name.map(Arc::<str>::from);
        let (pages, rendered) = if let Some(name) = &name
            && let Some(list) = ctx.gateway.large_lists.read(&ctx, collection, name, &self.find).await?
        {
            (DocumentPages::from_documents::<T>(ctx.services(), list.documents), list.rendered)
        } else {
            (DocumentPages::find::<T>(&ctx, &self.find).await?, HashMap::new())
        };
        let total = self.total::<T>(&ctx, pages.count).await?;
        let rows = name.filter(|_| pages.count <= MAX_CACHED_ROWS);
        let ctx = Arc::new(ctx);
        let mut list = Rendering {
            ctx: ctx.clone(),
            projection: Some(self.projection),
            pages,
            page: Vec::new(),
            view,
            rows,
            rendered,
            text: vec![b'['],
            is_first: true,
        };
        loop {
            list.render_part().await?;
            if list.is_finished() {
                break;
            }
            if list.text.len() > MAX_WHOLE_BYTES {
                return Ok(count_headers(list.stream(), total, limit));
            }
        }
        let Some(key) = key.filter(|_| list_cache::is_cached(list.text.len())) else {
            return Ok(count_headers(Response::rendered(Reply::json_text(list.text)), total, limit));
        };
        let text = if key.is_gzipped { gzip(list.text).await? } else { list.text };
        let list = CachedList { total, text: text.into() };
        list_cache::insert(&ctx.gateway.lists, key.clone(), list.clone());
        Ok(cached_reply(&key, list, limit))
    }

    /// Responds with the documents that `is_wanted` selects: for conditions without an index, in small collections.
    pub async fn answer_matching<T: Resource, A: Serialize + From<T>>(
        mut self,
        ctx: &RequestContext,
        is_wanted: impl Fn(&T) -> bool + Send,
    ) -> Result<Response<Vec<A>>> {
        (self.find.limit, self.find.offset) = (None, 0);
        let mut pages = DocumentPages::find::<T>(ctx, &self.find).await?;
        let mut found: Vec<T> = Vec::new();
        while let Some(row) = pages.next_row::<T>().await? {
            if is_wanted(&row.doc) {
                found.push(row.doc);
            }
        }
        let total = found.len() as u64;
        self.reply(&self.page.cut(found).into_iter().map(A::from).collect::<Vec<_>>(), total)
    }
}

fn cached_reply<T>(key: &ListKey, list: CachedList, limit: Option<u64>) -> Response<T> {
    let response = count_headers(Response::rendered(Reply::json_text(list.text)), list.total, limit);
    if key.is_gzipped { response.header(CONTENT_ENCODING, "gzip").header(VARY, "Accept-Encoding") } else { response }
}
