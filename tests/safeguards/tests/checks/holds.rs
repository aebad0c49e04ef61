//! Nothing starts under a mute or a pause, and only cleanup after a cancellation.

use anyhow::Result;
use model::Status;

use super::require;
use crate::world::{Work, World};

pub fn on_request(world: &World, work: &Work) -> Result<()> {
    require!(!(work.is_firing() && world.is_muted(work.host())), "mute-holds", "the muted rule requested {work}");
    Ok(())
}

pub fn on_run(world: &World, work: &Work) -> Result<()> {
    if world.is_racing {
        return Ok(());
    }
    require!(!world.is_forced(work), "force-holds", "{work} ran after a forced cancellation");
    let mut is_cleanup = false;
    for above in world.upwards(work) {
        let is_exempt = is_cleanup && above.status == Status::Canceling;
        is_cleanup |= world.cleanup_of(above).is_some();
        if is_exempt {
            continue;
        }
        require!(!above.is_paused, "pause-holds", "{work} ran while {above} was paused");
        require!(!above.is_canceled, "cancellation-holds", "{work} ran after {above} was canceled");
        let is_resolved = world.alert_of(above).is_some_and(|alert| alert.is_resolved);
        require!(!is_resolved, "resolution-holds", "{work} ran after its alert was resolved");
    }
    Ok(())
}
