//! Opening a connection: DNS, TCP, TLS and login.

use std::io;
use std::path::Path;
use std::sync::Arc;

use lapin::tcp::{AsyncTcpStream, RustlsConnector, RustlsConnectorConfig};
use lapin::uri::{AMQPScheme, AMQPUri};
use lapin::{Connection, ConnectionProperties};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use tokio::runtime::{Builder, Runtime};
use tokio::sync::OnceCell;
use tokio::time::timeout;

use crate::Adapter;
use crate::error::ConnectionError;
use crate::options::{Broker, TlsOptions};

impl Adapter {
    /// Connects once. `name` appears in the broker's list of connections.
    pub async fn connect(&self, broker: &Broker, name: String) -> Result<Connection, ConnectionError> {
        let tls = match broker.0.scheme {
            AMQPScheme::AMQPS => Some(Arc::new(tls_connector(&self.options.tls).await?)),
            AMQPScheme::AMQP => None,
        };
        let properties = ConnectionProperties::default().with_connection_name(name.into());
        let runtime = {
            let _entered = connection_runtime().await.map_err(lapin::Error::from)?.enter();
            lapin::runtime::default_runtime()?
        };
        let limit = self.options.connect_timeout;
        // The dial runs on the connection's own thread, which must end by itself if nobody answers.
        let dial = async move |uri: AMQPUri, runtime| {
            let authority = &uri.authority;
            let dialing = async {
                let found = tokio::net::lookup_host((authority.host.as_str(), authority.port)).await?;
                let stream = AsyncTcpStream::connect(&runtime, found.collect::<Vec<_>>()).await?;
                match &tls {
                    Some(tls) => stream.into_rustls(tls, &authority.host).await,
                    None => Ok(stream),
                }
            };
            let dialed = timeout(limit, dialing).await.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()));
            dialed.map_err(lapin::Error::from)
        };
        let connecting = Connection::connector(broker.0.clone(), runtime, dial, properties);
        let connected = timeout(limit * 2, connecting).await.map_err(|_| ConnectionError::TimedOut)?;
        Ok(connected?)
    }
}

/// Returns the runtime for the timers and sockets of all connections. It lasts as long as the process, because each
/// connection has a thread that nobody can join, and that panics if its runtime ends during a dial.
async fn connection_runtime() -> io::Result<&'static Runtime> {
    static RUNTIME: OnceCell<Runtime> = OnceCell::const_new();
    let build = async || Builder::new_multi_thread().worker_threads(1).thread_name("rabbitmq").enable_all().build();
    RUNTIME.get_or_try_init(build).await
}

async fn tls_connector(options: &TlsOptions) -> Result<RustlsConnector, ConnectionError> {
    let config = match &options.ca {
        Some(path) => RustlsConnectorConfig::default().with_parsable_certificates(certificates(path).await?),
        None => RustlsConnectorConfig::new_with_native_certs().map_err(ConnectionError::TlsSetup)?,
    };
    let connector = match (&options.certificate, &options.key) {
        (Some(certificate), Some(key)) => {
            // The error's text is left out because it may quote the file.
            let secret = PrivateKeyDer::from_pem_slice(&read(key).await?)
                .map_err(|_| ConnectionError::NoPrivateKey(key.clone()))?;
            config.connector_with_single_cert(certificates(certificate).await?, secret)
        }
        _ => config.connector_with_no_client_auth(),
    };
    connector.map_err(ConnectionError::TlsSetup)
}

async fn certificates(path: &Path) -> Result<Vec<CertificateDer<'static>>, ConnectionError> {
    let found: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(&read(path).await?).collect();
    match found {
        Ok(found) if found.is_empty() => Err(ConnectionError::NoCertificate(path.to_owned())),
        found => found.map_err(|error| ConnectionError::InvalidCertificate { path: path.to_owned(), error }),
    }
}

async fn read(path: &Path) -> Result<Vec<u8>, ConnectionError> {
    tokio::fs::read(path).await.map_err(|error| ConnectionError::UnreadableFile { path: path.to_owned(), error })
}
