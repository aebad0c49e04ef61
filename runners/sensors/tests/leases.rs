//! Leases ensure that the events of a sensor are accepted from only one owner at a time.

use std::time::{Duration, Instant};

use model::SensorState;
use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;
use serde_json::json;

use crate::bed::{Bed, LONG, Node, is_alive};

/// Safety margin before the end of a lease, long enough for the tests to see that the process ended in time.
const MARGIN: Duration = Duration::from_secs(10);

/// Sensor that sends an event every 10 ms and ignores SIGTERM.
const STUBBORN: &str = "
import signal
class Stubborn(Rest, Sensor):
    def setup(self): signal.signal(signal.SIGTERM, signal.SIG_IGN)
    def run(self):
        while True:
            self.send(pid=os.getpid())
            time.sleep(0.01)
";

async fn stubborn(adjust: impl FnOnce(&mut sensors::SensorOptions)) -> Option<Bed> {
    let bed = Bed::with(|store| store, adjust).await?;
    bed.add_sensor("Stubborn", STUBBORN, json!({})).await;
    Some(bed)
}

/// Renews the lease for the last time, with `left` until the margin begins. Checks that the process lives until then,
/// and has ended before the lease does.
async fn runs_out(bed: &Bed, node: &Node, reference: &str, epoch: u64, pid: i32, left: Duration) {
    let end = Instant::now() + left + MARGIN;
    node.own(reference, epoch, left + MARGIN);
    bed.gone(pid).await;
    let now = Instant::now();
    assert!(now + MARGIN >= end, "the lease lasts");
    assert!(now < end, "late by {:?}", now - end);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_process_is_gone_before_its_lease_ends_even_if_it_was_stopped() {
    let Some(bed) = stubborn(|options| options.kill_margin = MARGIN).await else { return };
    for (epoch, pause) in [(1, false), (2, true)] {
        bed.own("p.Stubborn", epoch, LONG);
        let pid = bed.running("p.Stubborn").await.pid.unwrap();
        bed.events(1).await;
        if pause {
            killpg(Pid::from_raw(pid), Signal::SIGSTOP).unwrap();
        }
        runs_out(&bed, &bed, "p.Stubborn", epoch, pid, Duration::from_millis(300)).await;
        let status = bed.status("p.Stubborn", "it waits", |status| status.state == SensorState::Idle).await;
        assert_eq!((status.pid, status.restarts), (None, 0));
        assert!(bed.released.lock().len() < usize::try_from(epoch).unwrap(), "the lease is still this node's");
        // Renewed late, the sensor starts again under the same epoch.
        bed.own("p.Stubborn", epoch, LONG);
        assert_ne!(bed.running("p.Stubborn").await.pid, Some(pid));
        bed.disown("p.Stubborn");
        bed.until("released", async || (bed.released.lock().len() as u64 == epoch).then_some(())).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn renewals_reach_the_process() {
    let Some(bed) = stubborn(|_| {}).await else { return };
    let lease = Duration::from_secs(6);
    bed.own("p.Stubborn", 1, lease);
    let mut pid = None;
    let began = Instant::now();
    // Longer than the first lease and the one that the process is told next.
    while began.elapsed() < Duration::from_secs(8) {
        tokio::time::sleep(Duration::from_millis(300)).await;
        bed.own("p.Stubborn", 1, lease);
        let now = bed.states.get("p.Stubborn").and_then(|status| status.pid);
        assert!(pid.is_none() || pid == now, "the process was replaced");
        pid = pid.or(now);
    }
    assert!(pid.is_some());
    assert_eq!(bed.running("p.Stubborn").await.restarts, 0);
}

/// Sensor with a file that can't be opened while its process lives. The kernel blocks each attempt, as on a disk that
/// hangs. With `LATE`, the file becomes known before that. The sensor sends an event once an attempt to open the file
/// is blocked.
const HANGING: &str = r#"#!/usr/bin/env python3
import fcntl, json, os, signal, socket, time
signal.signal(signal.SIGTERM, signal.SIG_IGN)
# A handler wouldn't run until the end of a sleep that begins just after the signal.
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGIO])
link = socket.socket(fileno=int(os.environ['SQUALL_SENSOR_FD']))
path = __file__ + '.data'
def say(**message): link.sendall(json.dumps(message).encode() + b'\n')
def hang():
    held = os.open(path, os.O_RDWR | os.O_CREAT)
    # The kernel refuses a lease while the container is reading the file.
    for _ in range(1000):
        try:
            fcntl.fcntl(held, fcntl.F_SETLEASE, fcntl.F_WRLCK)
            break
        except BlockingIOError:
            time.sleep(0.01)
    os.write(held, b'something else')
if LATE:
    open(path, 'w').close()
    say(type='ready', files=[path])
    time.sleep(1)
    hang()
else:
    hang()
    say(type='ready', files=[path])
signal.sigwait([signal.SIGIO])
say(type='dispatch', id=1, trigger='p.event', payload={})
time.sleep(100)
"#;

#[tokio::test(flavor = "multi_thread")]
async fn a_disk_that_hangs_does_not_lengthen_a_lease() {
    for late in ["True", "False"] {
        let Some(bed) = Bed::with(|store| store, |options| options.kill_margin = MARGIN).await else { return };
        let path = bed.pack("p").join("sensors/hanging");
        std::fs::write(&path, HANGING.replace("LATE", late)).unwrap();
        std::fs::set_permissions(&path, std::os::unix::fs::PermissionsExt::from_mode(0o755)).unwrap();
        bed.add_row("p", "Hanging", "hanging", json!({})).await;
        bed.own("p.Hanging", 1, LONG);
        let pid = bed.running("p.Hanging").await.pid.unwrap();
        bed.events(1).await;
        runs_out(&bed, &bed, "p.Hanging", 1, pid, Duration::from_millis(200)).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_sensor_given_up_ends_and_is_then_released() {
    let Some(bed) = stubborn(|_| {}).await else { return };
    bed.own("p.Stubborn", 4, LONG);
    let pid = bed.running("p.Stubborn").await.pid.unwrap();
    bed.disown("p.Stubborn");
    tokio::time::sleep(Duration::from_millis(200)).await;
    assert!(is_alive(pid) && bed.released.lock().is_empty(), "it has its time to end");
    bed.until("released", async || (!bed.released.lock().is_empty()).then_some(())).await;
    assert!(!is_alive(pid));
    assert_eq!(*bed.released.lock(), [("p.Stubborn".to_owned(), 4)]);
    assert_eq!(bed.states.get("p.Stubborn"), None);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_owner_of_the_past_is_refused_and_ends() {
    let Some(bed) = stubborn(|_| {}).await else { return };
    bed.own("p.Stubborn", 5, LONG);
    let pid = bed.running("p.Stubborn").await.pid.unwrap();
    bed.events(1).await;
    bed.depose("p.Stubborn", 6).await;
    let stored = bed.payloads("p.event").await.len();
    bed.gone(pid).await;
    let status = bed.status("p.Stubborn", "deposed", |status| status.state == SensorState::Deposed).await;
    assert_eq!(status.pid, None);
    assert_eq!(bed.payloads("p.event").await.len(), stored, "no event of the old owner was taken");
    // A change doesn't start it again under that epoch, but a newer epoch does.
    bed.change_row("p.Stubborn", |row| row.poll_interval = Some(5)).await;
    bed.wait_until_changes_apply().await;
    assert_eq!(bed.states.get("p.Stubborn"), Some(status));
    bed.own("p.Stubborn", 7, LONG);
    assert_eq!(bed.status("p.Stubborn", "it runs", |s| s.state == SensorState::Running).await.epoch, 7);
    assert!(bed.released.lock().is_empty(), "the group knows that the old epoch is over");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_start_raises_the_fence_before_the_process_runs() {
    let Some(bed) = stubborn(|_| {}).await else { return };
    bed.depose("p.Stubborn", 9).await;
    bed.own("p.Stubborn", 8, LONG);
    let status = bed.status("p.Stubborn", "refused", |status| status.state == SensorState::Deposed).await;
    assert_eq!((status.pid, status.restarts), (None, 0));
    assert!(bed.payloads("p.event").await.is_empty());
}

/// Runs the sensor until its lease expires without renewal.
async fn lapse(bed: &Bed) {
    bed.own("p.Stubborn", 3, LONG);
    let pid = bed.running("p.Stubborn").await.pid.unwrap();
    let left = Duration::from_millis(400);
    bed.own("p.Stubborn", 3, left);
    tokio::time::sleep(left).await;
    bed.gone(pid).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lease_that_lapsed_may_come_back_and_is_released_when_it_does_not() {
    let Some(bed) = stubborn(|_| {}).await else { return };
    lapse(&bed).await;
    // The group removes an expired lease.
    bed.disown("p.Stubborn");
    tokio::time::sleep(Duration::from_millis(300)).await;
    assert!(bed.released.lock().is_empty(), "it may come back");
    lapse(&bed).await;
    let disowned = Instant::now();
    bed.disown("p.Stubborn");
    bed.until("released", async || (!bed.released.lock().is_empty()).then_some(())).await;
    // The group has not processed the release yet, so that another node might start the sensor at any moment.
    bed.own("p.Stubborn", 3, LONG);
    // The release was lost, so that the sensor still belongs to this node after a cooldown.
    bed.running("p.Stubborn").await;
    assert!(disowned.elapsed() >= Duration::from_secs(6), "{:?}", disowned.elapsed());
    assert_eq!(*bed.released.lock(), [("p.Stubborn".to_owned(), 3)]);
}

/// Random number generator with a seed.
struct Dice(u64);

impl Dice {
    fn roll(&mut self, sides: u64) -> u64 {
        // splitmix64
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let z = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        (z ^ (z >> 31)) % sides
    }
}

/// The events of a sensor are accepted from at most one node at a time, however two nodes get, lose and release it.
#[tokio::test(flavor = "multi_thread")]
async fn owners_follow_each_other_whatever_becomes_of_them() {
    let seed = test_support::seed();
    let mut dice = Dice(seed);
    let adjust = |options: &mut sensors::SensorOptions| {
        (options.stop_grace, options.kill_margin) = (Duration::from_millis(200), MARGIN);
    };
    let Some(bed) = stubborn(adjust).await else { return };
    let other = bed.another_node();
    let nodes = [&bed.node, &other];
    let rounds = 14;
    for epoch in 1..=rounds {
        let node = nodes[usize::try_from(epoch % 2).unwrap()];
        node.own("p.Stubborn", epoch, LONG);
        let dispatching = async || {
            let pid = node.states.get("p.Stubborn").filter(|status| status.epoch == epoch)?.pid?;
            bed.payloads("p.event").await.iter().any(|event| event["pid"] == pid).then_some(pid)
        };
        let pid = bed.until("events", dispatching).await;
        match dice.roll(4) {
            // The sensor is released in order.
            0 => {
                node.disown("p.Stubborn");
                bed.until("released", async || node.released.lock().last().filter(|l| l.1 == epoch).map(drop)).await;
            }
            // The lease expires.
            1 => {
                let left = Duration::from_millis(200 + dice.roll(200));
                runs_out(&bed, node, "p.Stubborn", epoch, pid, left).await;
                // Skips the rest of the margin. The group then removes the expired lease.
                node.own("p.Stubborn", epoch, Duration::ZERO);
                tokio::time::sleep(Duration::from_millis(20)).await;
                node.disown("p.Stubborn");
            }
            // The process is stopped, and continues when there is another owner.
            2 => killpg(Pid::from_raw(pid), Signal::SIGSTOP).unwrap(),
            // The node doesn't know yet that it has lost the sensor.
            _ => {}
        }
    }
    for node in nodes {
        for status in node.states.all().into_values() {
            if let Some(pid) = status.pid {
                let _ = killpg(Pid::from_raw(pid), Signal::SIGCONT);
            }
        }
    }
    // The events of each process must be contiguous: none of an older owner may be among or after those of a newer one.
    let pids: Vec<i64> = bed.payloads("p.event").await.iter().map(|event| event["pid"].as_i64().unwrap()).collect();
    let mut order = pids.clone();
    order.dedup();
    let mut distinct = order.clone();
    distinct.sort_unstable();
    distinct.dedup();
    assert_eq!(order.len(), distinct.len(), "owners overlapped (seed {seed}): {order:?}");
    assert!(distinct.len() as u64 >= rounds);
}
