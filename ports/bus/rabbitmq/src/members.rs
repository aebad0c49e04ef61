//! The state of each configured broker. AMQP doesn't list the members of a cluster, so the node keeps an empty queue on
//! each broker, and checks that the others can route a message to it.

use futures::FutureExt;
use futures::future::join_all;
use lapin::options::{BasicPublishOptions, ConfirmSelectOptions, QueueDeclareOptions};
use lapin::types::{FieldTable, ShortString};
use lapin::{BasicProperties, Channel, Confirmation};
use model::cluster::members::{Member, MemberFault, MemberSet, PROBE_TIMEOUT};
use tokio::time::timeout;

use crate::Adapter;
use crate::error::{CallError, ConnectionError};
use crate::options::Broker;
use crate::session::Session;

/// A connection to one broker. It stays open, because brokers log each new one.
pub(crate) struct Probe {
    channel: Channel,
    queue: ShortString,
    session: Session,
}

impl Probe {
    /// Returns `true` if this broker knows the queue of `other`.
    async fn reaches(&self, other: &Self) -> Result<bool, MemberFault> {
        if self.session.status().blocked() {
            return Err(MemberFault::unavailable(CallError::PublishingBlocked));
        }
        // Forgets the confirms of checks that timed out, which the library keeps.
        let _ = self.channel.wait_for_confirms().now_or_never();
        let options = BasicPublishOptions { mandatory: true, immediate: false };
        let sent =
            self.channel.basic_publish("".into(), other.queue.clone(), options, b"{}", BasicProperties::default());
        let confirm =
            timeout(PROBE_TIMEOUT, async { sent.await?.await }).await.map_err(|_| MemberFault::timed_out())?;
        Ok(matches!(confirm.map_err(MemberFault::unavailable)?, Confirmation::Ack(None)))
    }

    /// Fails unless this broker is in a cluster with most of those that respond, which include itself.
    async fn check_cluster(&self, responding: &[&Self]) -> Result<(), MemberFault> {
        let mut reached = 0;
        // One at a time, because a returned message can't be matched with its confirm.
        for other in responding {
            reached += usize::from(self.reaches(other).await?);
        }
        if 2 * reached > responding.len() { Ok(()) } else { Err(MemberFault::Separate) }
    }
}

impl Adapter {
    pub async fn observe_brokers(&self) -> MemberSet {
        let mut probes = self.probes.lock().await;
        probes.resize_with(self.brokers.len(), || None);
        let mut checks = Vec::new();
        for (broker, slot) in self.brokers.iter().zip(probes.iter_mut()) {
            checks.push(self.check_broker(broker, slot));
        }
        let answers = join_all(checks).await;
        let responding = Vec::from_iter(answers.iter().flatten().copied());
        let mut members = Vec::new();
        for (broker, answer) in self.brokers.iter().zip(answers) {
            members.push(member(broker, answer, &responding));
        }
        MemberSet::from_addresses(join_all(members).await)
    }

    /// Returns the probe of a broker that confirms messages.
    async fn check_broker<'a>(&self, broker: &Broker, slot: &'a mut Option<Probe>) -> Result<&'a Probe, MemberFault> {
        let is_usable = match slot.as_ref().filter(|probe| probe.channel.status().connected()) {
            Some(probe) => probe.reaches(probe).await?,
            None => false,
        };
        let probe = match slot.take() {
            Some(probe) if is_usable => probe,
            former => {
                if let Some(former) = former {
                    former.session.end().await;
                }
                let opened = timeout(PROBE_TIMEOUT, Box::pin(self.open_probe(broker))).await;
                opened.map_err(|_| MemberFault::timed_out())?.map_err(MemberFault::unavailable)?
            }
        };
        Ok(slot.insert(probe))
    }

    async fn open_probe(&self, broker: &Broker) -> Result<Probe, ConnectionError> {
        let session = Session::new(self.connect(broker, format!("squall {} (redundancy)", self.options.node)).await?);
        let channel = session.lasting_channel().await?;
        channel.confirm_select(ConfirmSelectOptions::default()).await?;
        let own = QueueDeclareOptions { exclusive: true, auto_delete: true, ..Default::default() };
        let mut discard = FieldTable::default();
        discard.insert("x-message-ttl".into(), 0_i32.into());
        let queue = channel.queue_declare("".into(), own, discard).await?.name().clone();
        Ok(Probe { channel, queue, session })
    }

    pub async fn close_probes(&self) {
        let probes = std::mem::take(&mut *self.probes.lock().await);
        for probe in probes.into_iter().flatten() {
            probe.session.end().await;
        }
    }
}

async fn member(broker: &Broker, answer: Result<&Probe, MemberFault>, responding: &[&Probe]) -> Member {
    let checked = async { answer?.check_cluster(responding).await };
    Member::new(broker.to_string(), checked.await.err())
}
