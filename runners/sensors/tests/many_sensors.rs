//! Many sensors on one node: memory and start time.

use std::time::Instant;

use serde_json::json;

use crate::bed::{Bed, LONG};

const COUNT: usize = 50;

/// Returns the resident memory of a process, and its proportional share, in kilobytes.
fn memory(pid: i32) -> (u64, u64) {
    let text = std::fs::read_to_string(format!("/proc/{pid}/smaps_rollup")).unwrap_or_default();
    let field = |name: &str| {
        let line = text.lines().find(|line| line.starts_with(name)).unwrap_or_default();
        line.split_whitespace().nth(1).and_then(|value| value.parse().ok()).unwrap_or(0)
    };
    (field("Rss:"), field("Pss:"))
}

/// Fifty sensors take at most 600 MB. Shared memory counts once; the sum of the resident sizes would count it for each
/// process, together with the bare interpreter, whose size differs between machines.
#[tokio::test(flavor = "multi_thread")]
async fn fifty_idle_polling_sensors_fit() {
    let Some(bed) = Bed::new().await else { return };
    for n in 0..COUNT {
        let text = format!(
            "\nclass S{n}(Rest, PollingSensor):\n    def poll(self):\n        if not hasattr(self, 'was'):\n            \
             self.was = self.send(n={n})\n"
        );
        bed.add_sensor(&format!("S{n}"), &text, json!({"poll_interval": 5})).await;
    }
    let began = Instant::now();
    for n in 0..COUNT {
        bed.own(&format!("p.S{n}"), 1, LONG);
    }
    bed.events(COUNT).await;
    let took = began.elapsed();
    let (mut resident, mut share) = (0, 0);
    for n in 0..COUNT {
        let (rss, pss) = memory(bed.running(&format!("p.S{n}")).await.pid.unwrap());
        resident += rss;
        share += pss;
    }
    println!(
        "{COUNT} idle polling sensors: {} MB resident summed, {} MB of their own and their shares; all ran after {took:?}",
        resident / 1024,
        share / 1024
    );
    assert!(share / 1024 <= 600);
}
