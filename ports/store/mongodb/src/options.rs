//! Options of the connection.

use std::path::PathBuf;
use std::time::Duration;

use model::{AuditEntry, Collection, Execution, OutputChunk, Resource, RuleEnforcement, Secret, TriggerInstance};
use mongodb::options::{
    Acknowledgment, ClientOptions, Credential, ReadConcern, SelectionCriteria, Tls, TlsOptions, WriteConcern,
};

use crate::error::OpenError;

/// Name of the application in the server's list of connections.
pub(crate) const APP_NAME: &str = "squall";

const MAX_CONNECTIONS: u32 = 64;
/// Number of connections that are opened at a time. When the network slows down, many more are needed at once, and each
/// handshake takes several round trips.
const MAX_CONNECTING: u32 = 8;

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct TlsFiles {
    /// Authorities to trust; by default those of the system.
    pub ca_file: Option<PathBuf>,
    /// Client certificate and key, in one file.
    pub cert_key_file: Option<PathBuf>,
}

#[derive(Debug, Clone)]
pub struct MongoOptions {
    /// `mongodb://…` or `mongodb+srv://…`; may contain credentials.
    pub uri: Secret,
    /// User name, which replaces the one in the URI.
    pub username: Option<String>,
    pub password: Option<Secret>,
    /// Enables TLS, unless the URI already does.
    pub tls: Option<TlsFiles>,
    pub database: String,
    /// Prefix of the collections' names, followed by a dot.
    pub prefix: String,
    /// Longest time that a call may take, including retries, before it fails as `Unavailable`.
    pub deadline: Duration,
    pub collections: Vec<&'static Collection>,
    /// The collections that grow with the work. A sharded cluster spreads them over its shards, and then can't enforce
    /// their unique keys: those must follow from the id, as the liveaction of an execution does.
    pub history: Vec<&'static Collection>,
}

impl MongoOptions {
    /// Creates options with defaults: database and prefix `squall`, and a deadline that outlasts an election, which takes
    /// up to 12 seconds with the server's default settings.
    pub fn new(uri: impl Into<String>) -> Self {
        Self {
            uri: Secret::new(uri),
            username: None,
            password: None,
            tls: None,
            database: "squall".to_owned(),
            prefix: "squall".to_owned(),
            deadline: Duration::from_secs(20),
            collections: model::COLLECTIONS.to_vec(),
            history: vec![
                Execution::COLLECTION,
                OutputChunk::COLLECTION,
                TriggerInstance::COLLECTION,
                RuleEnforcement::COLLECTION,
                AuditEntry::COLLECTION,
            ],
        }
    }

    /// Parses the URI and returns the driver's options.
    pub(crate) async fn client(&self) -> Result<ClientOptions, OpenError> {
        let mut client = ClientOptions::parse(self.uri.reveal())
            .await
            // The driver's text may quote the URI.
            .map_err(|error| invalid_uri(redact_credentials(&error.to_string(), self.uri.reveal())))?;
        client.app_name = Some(APP_NAME.to_owned());
        client.max_pool_size = Some(MAX_CONNECTIONS);
        client.max_connecting.get_or_insert(MAX_CONNECTING);
        client.connect_timeout = Some(Duration::from_secs(2));
        client.server_selection_timeout = Some(self.deadline.min(Duration::from_secs(3)));
        client.heartbeat_freq = Some(Duration::from_secs(2));
        client.retry_writes = Some(true);
        client.retry_reads = Some(true);
        client.read_concern = Some(ReadConcern::majority());
        client.write_concern = Some(majority(self.deadline));
        client.selection_criteria = Some(SelectionCriteria::ReadPreference(mongodb::options::ReadPreference::Primary));
        if let Some(username) = &self.username {
            let mut credential = client.credential.take().unwrap_or_else(|| Credential::builder().build());
            credential.username = Some(username.clone());
            credential.password = self.password.as_ref().map(|password| password.reveal().to_owned());
            client.credential = Some(credential);
        }
        if let Some(files) = &self.tls {
            let mut tls = TlsOptions::default();
            tls.ca_file_path.clone_from(&files.ca_file);
            tls.cert_key_file_path.clone_from(&files.cert_key_file);
            client.tls = Some(Tls::Enabled(tls));
        }
        Ok(client)
    }
}

pub(crate) fn invalid_uri(reason: String) -> OpenError {
    OpenError::Unusable(format!("the connection string: {reason}"))
}

/// `w: majority`, journaled, with a timeout after which the server reports an error.
pub(crate) fn majority(within: Duration) -> WriteConcern {
    WriteConcern::builder().w(Acknowledgment::Majority).journal(true).w_timeout(within).build()
}

/// Removes the URI's credentials from a text.
fn redact_credentials(text: &str, uri: &str) -> String {
    let credentials =
        uri.split_once("://").and_then(|(_, rest)| rest.rsplit_once('@')).map(|(credentials, _)| credentials);
    match credentials {
        Some(credentials) => {
            let password = credentials.split_once(':').map_or(credentials, |(_, password)| password);
            text.replace(credentials, "***").replace(password, "***")
        }
        None => text.to_owned(),
    }
}

#[cfg(test)]
mod tests {

    use super::*;

    #[test]
    fn debug_and_errors_hide_credentials() {
        let uri = "mongodb://ada:hunter2@host/?x=1";
        assert!(!redact_credentials("bad uri mongodb://ada:hunter2@host: hunter2", uri).contains("hunter2"));
        let mut options = MongoOptions::new(uri);
        options.password = Some(Secret::new("hunter3"));
        assert!(!format!("{options:?} {:?}", options.password).contains("hunter"));
    }

    #[tokio::test]
    async fn invalid_uri_error_hides_password() {
        let error = MongoOptions::new("mongodb://ada:hunter2@/").client().await.unwrap_err().to_string();
        assert!(!error.contains("hunter2"), "{error}");
    }
}
