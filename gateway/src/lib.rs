//! HTTP server of a node: authentication, StackStorm's REST API, webhooks, the event stream, health checks.
//!
//! * [`Gateway::build`] takes [`GatewayOptions`]; [`Gateway::serve`] serves listeners, each with a [`Mount`] that says
//!   which of StackStorm's services the port provides.
//! * [`routes`] lists all endpoints. To add one, declare it in the crate `api`, implement [`route::Handler`] for it, and
//!   name it in its module's `routes`.
//! * A request comes from [`server`] through [`gateway`] and [`router`] to [`request`], which calls the handler.
//! * [`audit`] records who changed what; [`bulk_worker`] carries out changes of many executions.
//! * [`http`] parses parameters and bodies and converts errors; [`auth`] authenticates callers and checks permissions;
//!   [`api`] holds the handlers by resource; [`stream`] is the event stream.
//!
//! Handlers read and write through [`domain::Services`].

mod access_log;
mod activity;
mod api;
mod audit;
mod auth;
mod bulk_worker;
mod connections;
mod gateway;
mod health;
mod http;
mod lookup;
mod metrics;
mod openapi;
mod options;
mod request;
mod router;
pub mod routes;
mod server;
mod shared;
mod startup_server;
mod stream;
mod tls;
mod web;

pub use auth::access::Access;
pub use auth::address_range::AddressRange;
pub use auth::trusted_proxies::TrustedProxies;
pub use auth::{AuthMode, AuthOptions, SameSite};
pub use gateway::Gateway;
pub use http::body::parse as parse_body;
pub use http::route;
pub use metrics::Metrics;
pub use options::{Cluster, ClusterError, Dependency, GatewayOptions, Limits, Load, RateLimit, Readiness};
pub use router::Mount;
pub use server::Socket;
pub use startup_server::StartupServer;
pub use tls::Tls;
