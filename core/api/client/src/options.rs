//! Addresses, credentials and connection settings.

use std::fmt;
use std::path::PathBuf;
use std::time::Duration;

use api::Service;

/// URLs to which the paths of endpoints are appended, without a trailing slash.
#[derive(Clone)]
pub struct ServiceUrls {
    pub api: String,
    pub auth: String,
    pub stream: String,
}

impl ServiceUrls {
    /// Creates the URLs of a client that calls no other service than the API.
    pub const fn api_only(api: String) -> Self {
        Self { api, auth: String::new(), stream: String::new() }
    }

    pub fn of(&self, service: Service) -> &str {
        match service {
            Service::Api => &self.api,
            Service::Auth => &self.auth,
            Service::Stream => &self.stream,
        }
    }
}

/// Verification of server certificates.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Verify {
    Off,
    System,
    /// Only the authorities in this PEM file are trusted.
    Bundle(PathBuf),
}

/// User and password for HTTP's basic authentication.
#[derive(Clone, PartialEq, Eq)]
pub struct Login {
    pub user: String,
    pub password: String,
}

impl fmt::Debug for Login {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Login").field("user", &self.user).finish_non_exhaustive()
    }
}

#[derive(Clone, PartialEq, Eq)]
pub enum Credential {
    Token(String),
    ApiKey(String),
    /// Only requests for a token accept it. It replaces [`Options::proxy_login`], which uses the same header.
    Password(Login),
}

#[derive(Debug, Clone)]
pub struct Options {
    /// Timeout of a whole request, unless it opens a stream.
    pub request_timeout: Duration,
    pub connect_timeout: Option<Duration>,
    pub user_agent: Option<&'static str>,
    pub verify: Verify,
    /// Requests go through the proxy that the environment names.
    pub uses_environment_proxy: bool,
    /// Login at a proxy in front of the API.
    pub proxy_login: Option<Login>,
    /// Socket that replaces the host and port of the URLs.
    pub socket: Option<PathBuf>,
}

impl Options {
    /// Creates the options for direct connections with verified certificates.
    pub const fn new(request_timeout: Duration) -> Self {
        Self {
            request_timeout,
            connect_timeout: None,
            user_agent: None,
            verify: Verify::System,
            uses_environment_proxy: false,
            proxy_login: None,
            socket: None,
        }
    }
}
