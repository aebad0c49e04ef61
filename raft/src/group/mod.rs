//! A node's membership in the group: its handle, and the tasks behind it.
//!
//! * [`core`]: the running openraft instance; proposals and renewals.
//! * [`session`]: the task that registers and renews the session, hands duties over, and reopens the log after a
//!   storage failure. [`own_session`]: its knowledge of the session.
//! * [`leases`]: the duties and sensors that may be used, and until when; the task that publishes them.
//! * [`deadlines`]: the leader's record of when sessions are suspended and end, and the reason why leases don't
//!   overlap. [`round_limiter`]: how renewals share heartbeats.
//! * [`session_expiry`]: the leader's task that ends sessions. [`leader_contact`]: how much of its waiting time a new
//!   leader can skip.
//! * [`client_calls`]: calls for sensors and agreed values. [`permits`]: the coordination port.
//! * [`membership`]: joins, promotions and removals of nodes, on the leader. [`ephemeral`]: members that leave by
//!   themselves.
//! * [`runtime`]: the threads on which a cluster's consensus runs.

mod client_calls;
pub(crate) mod core;
mod deadlines;
mod ephemeral;
mod lasting;
mod leader_contact;
mod leases;
pub(crate) mod membership;
mod own_session;
mod permits;
mod round_limiter;
mod runtime;
mod session;
mod session_expiry;
#[cfg(test)]
#[path = "../../tests/simulation/mod.rs"]
mod simulation;
mod status;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime};

use futures::future::BoxFuture;
use model::{Duty, Lease, Session, abort_on_panic};
use parking_lot::{Mutex, RwLock};
use tokio::sync::{Notify, watch};
use tokio_util::sync::{CancellationToken, DropGuard};
use tokio_util::task::TaskTracker;

pub(crate) use leases::LeaseLimits;
pub use status::Status;

use self::core::Core;
use self::lasting::LastingFacts;
use self::leases::{AcceptedRenewal, RelinquishedLeases};
use self::own_session::accepted_duties;
use self::runtime::ConsensusRuntime;
use crate::error::RaftError;
use crate::identity::Identity;
use crate::join;
use crate::network::listener::Server;
use crate::network::peers::PeerPool;
use crate::network::tls::Tls;
use crate::network::wire::AdminRequest;
use crate::options::{ClusterOptions, Options, millis};
use crate::state::{Command, RefusedCertificates, Response, State};
use crate::storage::ApplyNotifier;

/// A node's membership in the consensus group. Clones share it. When the last one is dropped, the group stops as with
/// [`RaftGroup::shutdown`], but in the background.
#[derive(Clone)]
pub struct RaftGroup {
    inner: Arc<Inner>,
    tasks: TaskTracker,
    _guard: Arc<DropGuard>,
}

impl std::fmt::Debug for RaftGroup {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("RaftGroup").field("session", &*self.inner.session.borrow()).finish_non_exhaustive()
    }
}

pub(crate) struct Inner {
    pub(crate) options: Options,
    pub(crate) identity: Identity,
    /// `None` in a group of one.
    pub(crate) cluster: Option<Cluster>,
    /// `None` while the log is being reopened, and after the end.
    core: RwLock<Option<Arc<Core>>>,
    /// The facts that the cores before the current one have known.
    lasting: RwLock<LastingFacts>,
    /// Notified of applied entries; survives a replacement of the core.
    notifier: ApplyNotifier,
    renewed: watch::Sender<Option<AcceptedRenewal>>,
    session: watch::Sender<Option<Session>>,
    duties: [watch::Sender<Option<Lease>>; Duty::ALL.len()],
    sensors: watch::Sender<Arc<BTreeMap<String, Lease>>>,
    /// Lock order: the state first, then this.
    relinquished: Mutex<RelinquishedLeases>,
    /// Reason why the group doesn't work at the moment.
    trouble: Mutex<Option<String>>,
    /// `true` once this node should have a session.
    session_requested: watch::Sender<bool>,
    /// Notified when the core has failed.
    broken: Notify,
    pub(crate) cancel: CancellationToken,
}

/// Parts that only a node of a cluster has.
pub(crate) struct Cluster {
    pub options: ClusterOptions,
    pub peers: Arc<PeerPool>,
    pub tls: Arc<Tls>,
    pub joining: join::JoinState,
    /// Held while the leader changes the membership, so that there is one change at a time.
    pub changing: tokio::sync::Mutex<()>,
}

/// Index of a duty in [`Duty::ALL`].
const fn slot(duty: Duty) -> usize {
    duty as usize
}

/// Interval at which [`RaftGroup::wait_ready`] checks, in addition to notifications.
const READY_POLL_INTERVAL: Duration = Duration::from_millis(50);

impl RaftGroup {
    /// Opens the node's log, and initializes a group of one at the first start. Returns once the log is recovered. Must
    /// be called in a tokio runtime.
    ///
    /// [`wait_ready`](Self::wait_ready) then requests a session. It and the duties appear in
    /// [`session`](Self::session) and [`duty`](Self::duty).
    ///
    /// # Errors
    /// [`RaftError::Option`], [`RaftError::Identity`] (a foreign or damaged directory) and [`RaftError::Storage`] (the
    /// file is in use or damaged, or the disk is full).
    pub fn open(options: Options) -> BoxFuture<'static, Result<Self, RaftError>> {
        // Boxed, so that its code is compiled in this crate only.
        Box::pin(async move {
            options.validate()?;
            let runtime = ConsensusRuntime::new(options.cluster.is_some())?;
            // The core's tasks run on the threads on which it is opened.
            let opened = runtime.handle().spawn(open(options)).await;
            let (inner, server) = opened.map_err(|error| RaftError::Storage(error.to_string()))??;
            let (tasks, handle) = (TaskTracker::new(), runtime.handle());
            tasks.spawn_on(run(inner.clone(), server, runtime), &handle);
            tasks.close();
            let guard = Arc::new(inner.cancel.clone().drop_guard());
            Ok(Self { inner, tasks, _guard: guard })
        })
    }

    /// This node's session while it is certainly live; `None` before, between and after sessions.
    pub fn session(&self) -> watch::Receiver<Option<Session>> {
        self.inner.session.subscribe()
    }

    /// Returns `true` if the group has renewed this node's lease in time. The first sign of a lost network: the session
    /// lasts longer.
    pub fn has_lease(&self) -> bool {
        let lease = self.inner.renewed.borrow().and_then(|renewed| renewed.lease);
        lease.is_some_and(|(_, until)| until > Instant::now())
    }

    /// Returns `true` if the group has extended a lease by a renewal that was sent after that time. Its duty or sensor had
    /// no other holder then, whatever this node's clock says.
    pub fn is_renewed_since(&self, lease: Lease, since: Instant) -> bool {
        lease.valid_until > since + self.inner.options.limits().lease
    }

    /// Returns the leases of the duties and sensors that this node may use now, by the names of their fences.
    pub fn fences(&self) -> BTreeMap<String, Lease> {
        let duties =
            Duty::ALL.into_iter().map(|duty| (duty.as_str().to_owned(), *self.inner.duties[slot(duty)].borrow()));
        let sensors = self.inner.sensors.borrow().clone();
        let sensors = sensors.iter().map(|(sensor, lease)| (model::sensor_fence(sensor), Some(*lease)));
        duties.chain(sensors).filter_map(|(name, lease)| Some((name, lease.filter(Lease::is_valid)?))).collect()
    }

    /// This node's lease of a duty; `None` while it doesn't hold the duty.
    ///
    /// The value changes with every renewal, which extends `valid_until`. If the lease can't be renewed, the value
    /// becomes `None` at `valid_until`. That notification may be late, so a holder must check [`Lease::is_valid`]
    /// before each step.
    pub fn duty(&self, duty: Duty) -> watch::Receiver<Option<Lease>> {
        self.inner.duties[slot(duty)].subscribe()
    }

    /// Requests a session, and waits until this node has one and each duty that it accepts is held by some node. Before
    /// that, the node votes, replicates and can make calls to the group. It must be ready for duties and sensors.
    ///
    /// # Errors
    /// [`RaftError::Timeout`]; [`RaftGroup::health_check`] then gives the reason. The request stays.
    pub async fn wait_ready(&self, within: Duration) -> Result<(), RaftError> {
        self.inner.session_requested.send_replace(true);
        let mut changed = self.inner.notifier.changed.subscribe();
        let mut session = self.session();
        let wait = async {
            while !self.inner.is_ready() {
                tokio::select! {
                    _ = changed.changed() => {}
                    _ = session.changed() => {}
                    // After a slow start the duties come with a renewal, which triggers neither notification.
                    () = tokio::time::sleep(READY_POLL_INTERVAL) => {}
                }
            }
        };
        tokio::time::timeout(within, wait).await.map_err(|_| timed_out(within))
    }

    /// Checks that the group works for this node, for the readiness probe. Does no I/O.
    ///
    /// # Errors
    /// The storage failure if there is one, otherwise [`RaftError::NoSession`].
    pub fn health_check(&self) -> Result<(), RaftError> {
        if self.inner.cancel.is_cancelled() {
            return Err(RaftError::Stopped);
        }
        if self.inner.is_removed() {
            return Err(RaftError::Removed);
        }
        if let Some(reason) = self.inner.trouble.lock().clone() {
            return Err(RaftError::Storage(reason));
        }
        match &*self.inner.session.borrow() {
            Some(_) => Ok(()),
            None => Err(RaftError::NoSession),
        }
    }

    /// Waits until this node learns that it was removed from the group.
    pub async fn removed(&self) {
        // The sender lives as long as this handle.
        let _ = self.changes().wait_for(|()| self.inner.is_removed()).await;
    }

    /// Notified after every change of the replicated state.
    pub fn changes(&self) -> watch::Receiver<()> {
        self.inner.notifier.changed.subscribe()
    }

    /// Removes a node by name, through any node. It no longer votes or replicates, its leases end, and it can return
    /// only as a new node with an empty data directory. For nodes that won't come back.
    ///
    /// # Errors
    /// [`RaftError::Admin`] with the reason if the node is unknown or the last voter.
    pub async fn remove_node(&self, name: &str) -> Result<(), RaftError> {
        membership::forward_to_leader(&self.inner, AdminRequest::Remove { node: name.to_owned() }).await
    }

    /// Makes another voter the leader: the given one, or the one with the longest log. Returns its name.
    pub async fn transfer_leader(&self, to: Option<&str>) -> Result<String, RaftError> {
        membership::request_transfer(&self.inner, to).await
    }

    /// Blocks or restores this node's connections with the given one in both directions. For tests of partitions.
    #[doc(hidden)]
    pub fn block_peer(&self, name: &str, is_blocked: bool) {
        let Some(core) = self.inner.core.read().clone() else { return };
        let Some(peers) = self.inner.peers() else { return };
        core.members()
            .iter()
            .filter(|member| member.name == name)
            .for_each(|member| peers.set_blocked(member.id, is_blocked));
    }

    pub fn accepted_duties(&self) -> impl Iterator<Item = Duty> {
        self.inner.options.duties.iter().copied()
    }

    /// Returns the time at which the first of this node's certificates expires; `None` in a group of one.
    pub fn certificate_expiry(&self) -> Option<SystemTime> {
        self.inner.cluster.as_ref()?.tls.expires_at()
    }

    pub fn status(&self) -> Status {
        status::status(&self.inner)
    }

    /// Stops the node: withdraws the duties, ends the session so that other nodes take over at once, and closes the
    /// log. Stop the users of duties first, because their epochs are rejected after this call. Waits for all tasks.
    pub async fn shutdown(&self) {
        self.inner.cancel.cancel();
        self.tasks.wait().await;
    }
}

/// File in the data directory of a node that was removed.
const REMOVED: &str = "removed";

/// Reads the node's identity, or creates it for this cluster.
async fn load_identity(options: &Options, cluster: Option<String>) -> Result<Identity, RaftError> {
    let dir = options.data_dir.clone();
    blocking(move || Identity::load_or_create(&dir, cluster.as_deref())).await
}

type OpenedNode = (Identity, Option<Cluster>, Option<Server>);

/// Opens certificates, identity and listener of a node in a cluster.
async fn open_cluster(options: &Options, cluster: ClusterOptions) -> Result<OpenedNode, RaftError> {
    if options.is_ephemeral() {
        let dir = options.data_dir.clone();
        blocking(move || ephemeral::discard_state(&dir)).await?;
    }
    join::enroll::if_needed(&options.node_name, &cluster).await?;
    let (files, enrolls) = (cluster.tls.clone(), cluster.ca_key.is_some());
    let (name, issuing_key) = (options.node_name.clone(), cluster.ca_key.clone().filter(|_| cluster.is_self_issued));
    let loading = blocking(move || match issuing_key {
        Some(ca_key) => Tls::issue(&name, files, ca_key),
        None => Tls::load(files, enrolls),
    });
    let tls = Arc::new(loading.await?);
    if tls.name() != options.node_name {
        let reason = format!("is the certificate of node '{}', this one is '{}'", tls.name(), options.node_name);
        return Err(RaftError::Certificate { path: cluster.tls.cert, reason });
    }
    tls.refuse(cluster.refused_certificates.clone());
    let mut cluster_id = None;
    if options.is_ephemeral() {
        cluster_id = Some(join::wait_for_cluster(&cluster, &options.node_name, &tls).await?);
    } else if !Identity::exists(&options.data_dir) {
        cluster_id = join::cluster_to_join(&cluster, &options.node_name, tls.clone()).await.ok().or(tls.authority());
    }
    let identity = load_identity(options, cluster_id).await?;
    let server = Server::bind(cluster.listen, tls.clone()).await?;
    let (name, id) = (tls.name(), identity.cluster_id.clone());
    let peers = PeerPool::new(identity.node_id, name, id, tls.clone(), tokio::runtime::Handle::current());
    let joining = join::JoinState::default();
    if options.data_dir.join(REMOVED).exists() {
        joining.set_removed();
    }
    let cluster =
        Cluster { options: cluster, peers: Arc::new(peers), tls, joining, changing: tokio::sync::Mutex::default() };
    Ok((identity, Some(cluster), Some(server)))
}

/// Opens everything that the node's tasks need. Runs on the threads of the consensus.
async fn open(options: Options) -> Result<(Arc<Inner>, Option<Server>), RaftError> {
    let (identity, cluster, server) = match options.cluster.clone() {
        Some(cluster) => open_cluster(&options, cluster).await?,
        None => (load_identity(&options, None).await?, None, None),
    };
    let notifier = ApplyNotifier::default();
    let peers = cluster.as_ref().map(|cluster| cluster.peers.clone());
    let core = Core::start(&options, &identity, peers, notifier.clone()).await?;
    let inner = Arc::new(Inner {
        identity: Identity { has_log: true, ..identity },
        options,
        cluster,
        core: RwLock::new(Some(Arc::new(core))),
        lasting: RwLock::default(),
        notifier,
        renewed: watch::Sender::default(),
        session: watch::Sender::default(),
        duties: Default::default(),
        sensors: watch::Sender::default(),
        relinquished: Mutex::default(),
        trouble: Mutex::new(None),
        session_requested: watch::Sender::default(),
        broken: Notify::new(),
        cancel: CancellationToken::new(),
    });
    Ok((inner, server))
}

/// Runs the node's tasks until it is canceled. `_runtime` is dropped last.
async fn run(inner: Arc<Inner>, server: Option<Server>, _runtime: ConsensusRuntime) {
    // These tasks end last, because the end of the session needs the votes of the other nodes.
    let mut tasks = tokio::task::JoinSet::new();
    tasks.spawn(abort_on_panic("the group's leases", leases::publish(inner.clone())));
    tasks.spawn(abort_on_panic("the group's session expiry", session_expiry::run(inner.clone())));
    if let Some(server) = server {
        tasks.spawn(server.run(inner.clone()));
        tasks.spawn(abort_on_panic("joining the group", join::run(inner.clone())));
        tasks.spawn(abort_on_panic("the group's members", membership::run(inner.clone())));
        tasks.spawn(abort_on_panic("the group's ephemeral members", ephemeral::expire(inner.clone())));
    }
    // A panic in it ends the process.
    let _ = tokio::spawn(abort_on_panic("the group's session", session::run(inner))).await;
    tasks.shutdown().await;
}

impl Inner {
    pub(crate) fn is_removed(&self) -> bool {
        self.cluster.as_ref().is_some_and(|cluster| cluster.joining.is_removed())
    }

    /// Returns `true` if this node has requested a session and has none.
    pub(crate) fn lacks_session(&self) -> bool {
        *self.session_requested.borrow() && self.session.borrow().is_none()
    }

    /// Withdraws the session and all leases permanently.
    pub(crate) async fn set_removed(&self) {
        let Some(cluster) = &self.cluster else { return };
        let is_first_notice = !cluster.joining.is_removed();
        // This comes first, so that no later renewal shows a lease.
        cluster.joining.set_removed();
        self.revoke_all();
        self.notifier.notify_all();
        if is_first_notice {
            let marker_file = self.options.data_dir.join(REMOVED);
            let write = move || std::fs::write(marker_file, b"").map_err(|error| RaftError::Storage(error.to_string()));
            // After a restart the file shows the removal; without it the node asks the group again.
            if let Err(error) = blocking(write).await {
                tracing::warn!(%error, "can't record the removal");
            }
        }
    }

    pub(crate) fn peers(&self) -> Option<&Arc<PeerPool>> {
        self.cluster.as_ref().map(|cluster| &cluster.peers)
    }

    /// Removes the core, and keeps its lasting facts.
    fn take_core(&self) -> Option<Arc<Core>> {
        let facts = self.lasting_facts();
        *self.lasting.write() = facts;
        self.core.write().take()
    }

    fn lasting_facts(&self) -> LastingFacts {
        let mut facts = self.read_state(LastingFacts::of).unwrap_or_default();
        facts.merge(&self.lasting.read());
        facts
    }

    /// Returns the certificates that the group or this node's options refuse.
    pub(crate) fn refused_certificates(&self) -> RefusedCertificates {
        let mut refused = self.lasting_facts().refused_certificates;
        for (name, issued_before) in self.cluster.iter().flat_map(|cluster| cluster.options.refused_certificates.iter())
        {
            refused.refuse(name, issued_before);
        }
        refused
    }

    /// Reads this node's copy of the state; `None` while the log isn't open.
    pub(crate) fn read_state<T>(&self, read: impl FnOnce(&State) -> T) -> Option<T> {
        let core = self.core.read().clone()?;
        Some(core.reader.with(|applied| read(&applied.state)))
    }

    /// Proposes a command and waits until it is applied.
    async fn propose(&self, command: Command) -> Result<Response, RaftError> {
        let core = self.live_core()?;
        let answer = core.propose(command, self.options.request_timeout).await;
        if matches!(&answer, Err(RaftError::Storage(_))) {
            self.broken.notify_one();
        }
        match answer? {
            Response::Refused(refusal) => Err(refusal.into()),
            response => Ok(response),
        }
    }

    pub(crate) fn live_core(&self) -> Result<Arc<Core>, RaftError> {
        if let Some(core) = self.core.read().clone() {
            return Ok(core);
        }
        if self.cancel.is_cancelled() {
            return Err(RaftError::Stopped);
        }
        Err(RaftError::Storage(self.trouble.lock().clone().unwrap_or_else(|| "the log is being reopened".to_owned())))
    }

    /// Returns `true` if this node has a session and each duty that it accepts is held by some node.
    fn is_ready(&self) -> bool {
        let epoch = self.session.borrow().as_ref().map(|session| session.epoch);
        let (Some(epoch), Ok(core)) = (epoch, self.live_core()) else { return false };
        let me = self.identity.node_id;
        core.reader.with(|applied| {
            let is_held = |duty: &Duty| match applied.state.duties.get(duty).and_then(|duty| duty.holder) {
                Some(holder) if holder.node == me => {
                    holder.session == epoch && self.duties[slot(*duty)].borrow().is_some()
                }
                holder => holder.is_some(),
            };
            applied.state.is_live(me, epoch) && accepted_duties(&self.options, &applied.state).iter().all(is_held)
        })
    }
}

fn unexpected(response: &Response) -> RaftError {
    RaftError::Storage(format!("unexpected response to the command: {response:?}"))
}

fn timed_out(after: Duration) -> RaftError {
    RaftError::Timeout(millis(after))
}

/// Runs a blocking operation outside the async threads.
pub(crate) async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, RaftError> + Send + 'static,
) -> Result<T, RaftError> {
    tokio::task::spawn_blocking(work)
        .await
        .map_err(|error| RaftError::Storage(format!("a blocking step of the raft group failed: {error}")))?
}
