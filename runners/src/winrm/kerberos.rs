//! Kerberos client: gets a ticket for the host by user and password, from the realm's key distribution centre (KDC).

use std::io;
use std::time::Duration;

use sspi::credssp::SspiContext;
use sspi::generator::NetworkRequest;
use sspi::kerberos::client::principal::get_client_principal_realm;
use sspi::network_client::{NetworkClient, NetworkProtocol};
use sspi::{ErrorKind, KdcResolution, Kerberos, KerberosConfig};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::runtime::Handle;
use url::Url;

use super::security_context::SecurityContext;
use crate::runner::AttemptError;

const KDC_PORT: u16 = 88;

/// Timeout for one request to a KDC. A login takes three.
const KDC_LIMIT: Duration = Duration::from_secs(5);

/// Maximum size of a KDC's response. Tickets of users in many groups have some tens of thousands of bytes.
const KDC_ANSWER: u32 = 1024 * 1024;

/// Gets a ticket. Returns the login's context and the token that presents the ticket to the host.
pub async fn begin(user: &str, password: &str, host: &str) -> Result<(SecurityContext, Vec<u8>), AttemptError> {
    let (name, domain) = principal(user)?;
    let (name, domain, password, host) = (name.to_owned(), domain.to_owned(), password.to_owned(), host.to_owned());
    let network = Kdc(Handle::current());
    // Blocks: it derives keys in thousands of rounds, and reads the KDC's address from files.
    let begun = tokio::task::spawn_blocking(move || {
        let computer = nix::unistd::gethostname().unwrap_or_default().to_string_lossy().into_owned();
        let config = KerberosConfig::new(KdcResolution::KdcUrl(kdc(&name, &domain)), computer);
        let context = SspiContext::Kerberos(Kerberos::new_client_from_config(config)?);
        let mut context = SecurityContext::new(context, &name, &domain, &password, &host);
        let token = context.next_token(Vec::new(), Some(&network))?;
        Ok::<_, sspi::Error>((context, token))
    });
    begun.await?.map_err(failed)
}

/// Splits `user@REALM` or `REALM\user` into name and realm.
fn principal(user: &str) -> Result<(&str, &str), AttemptError> {
    let parts = user.split_once('\\').map(|(realm, name)| (name, realm)).or_else(|| user.rsplit_once('@'));
    parts.filter(|(name, realm)| !name.is_empty() && !realm.is_empty()).ok_or_else(|| {
        AttemptError(format!("Kerberos: \"{user}\" has no realm: kerberos requires a username of the form user@REALM"))
    })
}

/// Returns the address of the realm's KDC from `krb5.conf`, or else the domain itself, which in Active Directory
/// resolves to the domain controllers.
fn kdc(name: &str, domain: &str) -> Option<Url> {
    sspi::detect_kdc_url(&get_client_principal_realm(name, domain))
        .or_else(|| Url::parse(&format!("tcp://{}:{KDC_PORT}", domain.to_lowercase())).ok())
}

/// Converts an error, without the raw bytes that a KDC adds to the message.
pub fn failed(error: sspi::Error) -> AttemptError {
    let reason = error.description.split(". Additional error").next().unwrap_or_default();
    AttemptError(format!("Kerberos: {reason}"))
}

/// Sends requests to KDCs. Blocks the calling thread.
struct Kdc(Handle);

impl NetworkClient for Kdc {
    fn send(&self, request: &NetworkRequest) -> sspi::Result<Vec<u8>> {
        let asked = async {
            let answered = tokio::time::timeout(KDC_LIMIT, ask(request)).await;
            answered.unwrap_or_else(|_| Err(io::Error::other(format!("no answer in {} s", KDC_LIMIT.as_secs()))))
        };
        self.0.block_on(asked).map_err(|error| {
            sspi::Error::new(ErrorKind::NoAuthenticatingAuthority, format!("the KDC at {}: {error}", request.url))
        })
    }
}

/// Sends a request and reads the response. Both begin with their length.
async fn ask(request: &NetworkRequest) -> io::Result<Vec<u8>> {
    let (NetworkProtocol::Tcp, Some(host)) = (request.protocol, request.url.host_str()) else {
        return Err(io::Error::other("only tcp is supported"));
    };
    let host = host.trim_start_matches('[').trim_end_matches(']');
    let mut stream = TcpStream::connect((host, request.url.port().unwrap_or(KDC_PORT))).await?;
    stream.write_all(&request.data).await?;
    let length = stream.read_u32().await?;
    if length > KDC_ANSWER {
        return Err(io::Error::other(format!("an answer of {length} bytes")));
    }
    let mut answer = length.to_be_bytes().to_vec();
    answer.resize(answer.len() + length as usize, 0);
    stream.read_exact(&mut answer[4..]).await?;
    Ok(answer)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn users_have_a_realm() {
        assert_eq!(principal("ana@corp.example.com"), Ok(("ana", "corp.example.com")));
        assert_eq!(principal("CORP\\ana"), Ok(("ana", "CORP")));
        for bad in ["ana", "@CORP", "ana@", "\\ana"] {
            assert!(principal(bad).unwrap_err().0.contains("user@REALM"));
        }
    }

    #[test]
    fn realms_that_no_file_names_are_asked_at_their_name() {
        assert_eq!(kdc("ana", "Nowhere.Invalid").unwrap().as_str(), "tcp://nowhere.invalid:88");
    }
}
