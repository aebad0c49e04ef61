//! Connections to jump hosts, shared by all tunnels with the same route. By default, sshd begins to drop connections
//! when ten are logging in at once.

use std::sync::{Arc, Weak};
use std::time::Duration;

use russh::client::Msg;
use russh::{Channel, ChannelOpenFailure};
use tokio::time::{Instant, sleep, timeout};

use super::connection::LIVENESS_TIMEOUT;
use super::dial::{Deadline, Dialer};
use super::error::ConnectError;
use super::handshake::Link;
use super::route::Route;
use super::transport::Transport;

/// An older login gets no new tunnels, so that even a busy node notices when its key is removed from the jump host.
const SHARING_TTL: Duration = Duration::from_secs(600);

#[derive(Default)]
pub struct JumpHosts {
    all: parking_lot::Mutex<Vec<Weak<JumpHost>>>,
}

struct JumpHost {
    route: Arc<Route>,
    /// Locked during a login.
    login: tokio::sync::Mutex<LoginState>,
}

enum LoginState {
    Absent,
    Open(Arc<Link>),
    /// The tunnels that were waiting at that time fail too: a burst of refused logins could lock the account.
    Failed(Instant, Arc<ConnectError>),
}

impl JumpHosts {
    /// Opens a tunnel to `target`. The connection to the jump host closes with its last tunnel.
    pub async fn tunnel(
        &self,
        dialer: &Dialer,
        through: &Arc<Route>,
        target: &Route,
        deadline: Deadline,
    ) -> Result<Transport, ConnectError> {
        let jump_host = self.find_or_add(through);
        let mut lost = None;
        let reason = loop {
            let link = jump_host.link(dialer, lost.as_ref(), deadline).await.map_err(|cause| blame(through, cause))?;
            match deadline.limit(forward(&link, target)).await {
                Ok(Ok(channel)) => return Ok(Transport::new(channel.into_stream(), (jump_host, link))),
                Ok(Err(russh::Error::ChannelOpenFailure(failure))) => break explain(&failure).to_owned(),
                Ok(Err(_)) if lost.is_none() => lost = Some(link),
                Ok(Err(error)) => return Err(blame(through, Arc::new(error.into()))),
                Err(late) => break late.to_string(),
            }
        };
        Err(ConnectError::Forwarding { hop: through.to_string(), host: target.host.clone(), port: target.port, reason })
    }

    fn find_or_add(&self, route: &Arc<Route>) -> Arc<JumpHost> {
        let mut all = self.all.lock();
        all.retain(|known| known.strong_count() > 0);
        let found = all.iter().filter_map(Weak::upgrade).find(|known| known.route == *route);
        found.unwrap_or_else(|| {
            let added = Arc::new(JumpHost { route: route.clone(), login: LoginState::Absent.into() });
            all.push(Arc::downgrade(&added));
            added
        })
    }
}

impl JumpHost {
    /// Returns the shared connection. Logs in if there is none, or only the one that the caller has found `lost`.
    async fn link(
        &self,
        dialer: &Dialer,
        lost: Option<&Arc<Link>>,
        deadline: Deadline,
    ) -> Result<Arc<Link>, Arc<ConnectError>> {
        let asked = Instant::now();
        let is_usable =
            |link: &Arc<Link>| link.opened.elapsed() < SHARING_TTL && lost.is_none_or(|lost| !Arc::ptr_eq(lost, link));
        let mut login = deadline.limit(self.login.lock()).await?;
        match &*login {
            LoginState::Open(link) if is_usable(link) => return Ok(link.clone()),
            LoginState::Failed(at, error) if *at > asked => return Err(error.clone()),
            _ => {}
        }
        let opened = dialer.open_until(&self.route, deadline).await.map(Arc::new).map_err(Arc::new);
        *login = match &opened {
            Ok(link) => LoginState::Open(link.clone()),
            // The other tunnels may have later deadlines.
            Err(error) if matches!(error.root(), ConnectError::TimedOut(_)) => LoginState::Absent,
            Err(error) => LoginState::Failed(Instant::now(), error.clone()),
        };
        opened
    }
}

/// Opens a channel to the target. While that takes long, pings tell a silent target from a lost jump host.
async fn forward(link: &Link, target: &Route) -> Result<Channel<Msg>, russh::Error> {
    let silence = async {
        loop {
            sleep(LIVENESS_TIMEOUT).await;
            if timeout(2 * LIVENESS_TIMEOUT, link.handle.send_ping()).await.is_err() {
                break;
            }
        }
    };
    tokio::select! {
        opened = link.handle.channel_open_direct_tcpip(target.host.as_str(), target.port.into(), "127.0.0.1", 0) => opened,
        () = silence => Err(russh::Error::KeepaliveTimeout),
    }
}

/// Names the hop in an error, unless an earlier hop is at fault.
fn blame(hop: &Route, cause: Arc<ConnectError>) -> ConnectError {
    match &*cause {
        ConnectError::JumpHost { hop, cause } => ConnectError::JumpHost { hop: hop.clone(), cause: cause.clone() },
        _ => ConnectError::JumpHost { hop: hop.to_string(), cause },
    }
}

fn explain(failure: &ChannelOpenFailure) -> &str {
    match failure {
        ChannelOpenFailure::ConnectFailed => "the name is unknown there, or the connection failed",
        ChannelOpenFailure::AdministrativelyProhibited | ChannelOpenFailure::UnknownChannelType => {
            "forwarding isn't allowed. Check its AllowTcpForwarding and PermitOpen"
        }
        ChannelOpenFailure::ResourceShortage => "it is out of resources",
        ChannelOpenFailure::Other { reason, .. } => reason,
    }
}
