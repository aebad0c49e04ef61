//! Options of the PostgreSQL adapter.

use std::path::PathBuf;
use std::str::FromStr as _;
use std::time::Duration;

use sqlx::ConnectOptions as _;
use sqlx::postgres::{PgConnectOptions, PgSslMode};

use crate::OpenError;

/// TLS options. Where one is missing, `sslmode`, `sslrootcert`, `sslcert` or `sslkey` of the URL applies.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct TlsOptions {
    /// `disable`, `allow`, `prefer`, `require`, `verify-ca` or `verify-full`.
    pub mode: Option<String>,
    /// PEM file with the certificate authorities that are trusted to sign the server's certificate.
    pub root_cert: Option<PathBuf>,
    pub client_cert: Option<PathBuf>,
    pub client_key: Option<PathBuf>,
}

/// Options of a workflow state on PostgreSQL. They have no `Debug`, which would show the password.
#[derive(Clone)]
pub struct PostgresOptions {
    url: String,
    /// Replaces the user of the URL.
    pub username: Option<String>,
    /// Replaces the password of the URL, so that it can be read from a file.
    pub password: Option<String>,
    /// Schema of the tables, created if missing. Clusters that share a database need one each.
    pub schema: String,
    pub tls: TlsOptions,
    /// Maximum number of connections of this node, at least 3. Each open drain uses one; two are reserved for other
    /// calls.
    pub max_connections: u32,
    /// Maximum duration of a call, including the wait for a connection. Calls that take longer are `Unavailable`.
    pub timeout: Duration,
    /// Maximum duration of a statement on the server.
    pub statement_timeout: Duration,
    /// Maximum time that a statement waits for a lock.
    pub lock_timeout: Duration,
    /// Maximum idle time of a drain before the server releases its workflow.
    pub drain_timeout: Duration,
}

impl PostgresOptions {
    /// Creates options for a URL such as `postgres://user:password@one:5432,two:5432/database?sslmode=verify-full`.
    pub fn new(url: impl Into<String>) -> Self {
        Self {
            url: url.into(),
            username: None,
            password: None,
            schema: "squall".to_owned(),
            tls: TlsOptions::default(),
            max_connections: 16,
            timeout: Duration::from_secs(10),
            statement_timeout: Duration::from_secs(8),
            lock_timeout: Duration::from_secs(2),
            drain_timeout: Duration::from_secs(30),
        }
    }

    /// Validates the options as far as possible without the server. Returns those for each host.
    pub(super) fn connect_options(&self) -> Result<Vec<PgConnectOptions>, OpenError> {
        let letters = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '_';
        if self.schema.is_empty()
            || self.schema.len() > 48
            || !self.schema.chars().all(letters)
            || self.schema.starts_with(|c: char| c.is_ascii_digit())
            || self.schema.starts_with("pg_")
        {
            return Err(config("schema", "must be 1 to 48 of a-z, 0-9 and _, not beginning with a digit or pg_"));
        }
        if self.max_connections < 3 {
            return Err(config("max_connections", "must be at least 3"));
        }
        super::url::split(&self.url)?.iter().map(|url| self.for_host(url)).collect()
    }

    fn for_host(&self, url: &str) -> Result<PgConnectOptions, OpenError> {
        // As part of the URL, the user also selects the line of `.pgpass`.
        let escaped = |user: &String| user.bytes().map(|byte| format!("%{byte:02x}")).collect::<String>();
        let user = self.username.as_ref().map(|user| format!("user={}", escaped(user))).unwrap_or_default();
        // The parser's error is dropped, because it may quote the URL with its password.
        let mut options = PgConnectOptions::from_str(&format!("{url}{user}")).map_err(|_| {
            config("url", "is not of the form postgres://user:password@host:port/database?option=value")
        })?;
        if let Some(password) = &self.password {
            options = options.password(password);
        }
        if let Some(mode) = &self.tls.mode {
            let mode = PgSslMode::from_str(mode)
                .map_err(|_| config("tls.mode", "must be disable, allow, prefer, require, verify-ca or verify-full"))?;
            options = options.ssl_mode(mode);
        }
        for (option, path) in [
            ("tls.root_cert", &self.tls.root_cert),
            ("tls.client_cert", &self.tls.client_cert),
            ("tls.client_key", &self.tls.client_key),
        ] {
            if let Some(path) = path
                && let Err(error) = std::fs::metadata(path)
            {
                return Err(OpenError::Config { option, reason: format!("{}: {error}", path.display()) });
            }
        }
        if let Some(path) = &self.tls.root_cert {
            options = options.ssl_root_cert(path);
        }
        if let (Some(cert), Some(key)) = (&self.tls.client_cert, &self.tls.client_key) {
            options = options.ssl_client_cert(cert).ssl_client_key(key);
        } else if self.tls.client_cert.is_some() || self.tls.client_key.is_some() {
            return Err(config("tls.client_cert", "client_cert and client_key must be set together"));
        }
        Ok(options
            .application_name(&format!("squall {}", self.schema))
            .statement_cache_capacity(64)
            // PgBouncer rejects this parameter, and only floats need it.
            .extra_float_digits(None)
            .disable_statement_logging())
    }

    /// Returns the statements that set up a new connection.
    pub(super) fn session(&self) -> String {
        format!(
            "SET search_path TO \"{}\"; SET statement_timeout = {}; SET lock_timeout = {}; \
             SET idle_in_transaction_session_timeout = {}; SET synchronous_commit = on; \
             SET default_transaction_isolation = 'read committed'; SET client_min_messages = warning",
            self.schema,
            self.statement_timeout.as_millis(),
            self.lock_timeout.as_millis(),
            self.drain_timeout.as_millis(),
        )
    }

    /// Returns the channel for notifications between the nodes of this cluster.
    pub(super) fn channel(&self) -> String {
        format!("{}_workflow", self.schema)
    }
}

fn config(option: &'static str, reason: &str) -> OpenError {
    OpenError::Config { option, reason: reason.to_owned() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn passwords_are_never_shown() {
        let mut options = PostgresOptions::new("postgres://me:geheim@db.example:5433/squall?sslmode=bogus");
        options.password = Some("geheim".to_owned());
        let error = options.connect_options().unwrap_err();
        assert!(!format!("{error} {error:?}").contains("geheim"));
        let odd = PostgresOptions::new("postgres://me:gehe:im@@db:x/y");
        assert!(!format!("{:?}", odd.connect_options().unwrap_err()).contains("gehe"));
    }

    #[test]
    fn wrong_options_are_named() {
        let error_of = |change: &dyn Fn(&mut PostgresOptions)| {
            let mut options = PostgresOptions::new("postgres://localhost/squall");
            change(&mut options);
            options.connect_options().unwrap_err().to_string()
        };
        assert!(error_of(&|options| options.schema = "a\"b".to_owned()).contains("schema"));
        assert!(error_of(&|options| options.schema = "pg_x".to_owned()).contains("schema"));
        assert!(error_of(&|options| options.max_connections = 1).contains("max_connections"));
        assert!(error_of(&|options| options.tls.mode = Some("maybe".to_owned())).contains("tls.mode"));
        let missing = error_of(&|options| options.tls.root_cert = Some("/nowhere/ca.pem".into()));
        assert!(missing.contains("tls.root_cert") && missing.contains("/nowhere/ca.pem"), "{missing}");
        let alone = error_of(&|options| options.tls.client_cert = Some("/".into()));
        assert!(alone.contains("client_key"), "{alone}");
    }
}
