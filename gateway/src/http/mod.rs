//! HTTP basics, independent of resources: parameters, bodies, responses, errors, routes.

pub mod body;
pub mod browser_headers;
pub mod compression;
pub mod content_coding;
pub mod context;
pub mod cors;
pub mod duration;
pub mod error;
pub mod etag;
mod form;
pub mod idempotency;
pub mod list;
pub mod list_cache;
pub mod list_reply;
pub mod media_type;
pub mod pages;
pub mod projection;
pub mod query;
pub mod reply;
mod response;
pub mod route;
pub mod scope;
pub mod search;
pub mod streamed_body;
pub mod unsupported;

pub use context::RequestContext;
pub use error::{ApiError, Result};
pub use list::{Filter, List, ListSpec, Page, count_headers, too_long, with_total};
pub use list_reply::View;
pub use pages::{DocumentPages, continue_after, find_all};
pub use projection::{Attributes, Projection};
pub use query::{Query, timestamp};
pub use reply::Reply;
pub use response::Response;
pub use route::{Handler, Route, RouteAccess, Spec};
pub use search::{RowSearch, list_found};
