//! HTTP basics, independent of resources: parameters, bodies, responses, errors, routes.

pub mod body;
pub mod browser_headers;
pub mod compression;
pub mod context;
pub mod cors;
pub mod description;
pub mod duration;
pub mod error;
pub mod etag;
pub mod idempotency;
pub mod list;
pub mod list_cache;
pub mod list_reply;
pub mod pages;
pub mod query;
pub mod reply;
pub mod route;
pub mod search;

pub use body::TakeField;
pub use context::RequestContext;
pub use error::{ApiError, Result};
pub use list::{List, Page, Projection, count_headers, too_long, with_total};
pub use list_reply::{View, list_all, list_matching};
pub use pages::{DocumentPages, continue_after, find_all};
pub use query::{Query, timestamp};
pub use reply::Reply;
pub use search::{RowSearch, list_found};
