//! A file that keeps disk space for the time when the disk is full. All calls block.
//!
//! Half of it is released as soon as the disk fills up. Another program may take that at once, so the rest is kept for
//! an operator's command or a start of the node.

use std::fs::{self, File};
use std::io;
use std::path::Path;

use nix::sys::statvfs::statvfs;

const INTACT: &str = "reserve";
/// The file's name while the disk counts as full.
pub const IN_USE: &str = "reserve.in-use";

/// The disk counts as full when the free space outside the reserve falls below the reserve's size divided by this. It
/// has room again once twice that amount is free.
const FULL_DIVISOR: u64 = 16;

/// Bytes of a file system.
#[derive(Debug, Clone, Copy)]
pub struct Space {
    pub total: u64,
    /// Free for all users.
    pub free: u64,
    /// Free for this process. Some file systems keep a part for root.
    pub usable: u64,
}

impl Space {
    /// Returns `None` if the file system doesn't tell.
    pub fn of(dir: &Path) -> Option<Self> {
        let disk = statvfs(dir).ok().filter(|disk| disk.blocks() > 0)?;
        let usable = if nix::unistd::geteuid().is_root() { disk.blocks_free() } else { disk.blocks_available() };
        let [total, free, usable] =
            [disk.blocks(), disk.blocks_available(), usable].map(|blocks| blocks.saturating_mul(disk.fragment_size()));
        Some(Self { total, free, usable })
    }
}

/// Creates, releases or restores a reserve of `size` bytes. While it is in use, returns the number of bytes that must be
/// freed before the disk no longer counts as full.
pub fn adjust(dir: &Path, size: u64, usable: u64) -> io::Result<Option<u64>> {
    let (intact, in_use) = (dir.join(INTACT), dir.join(IN_USE));
    let length = |path: &Path| fs::metadata(path).ok().map(|file| file.len());
    let full_below = size / FULL_DIVISOR;
    let missing = |held: u64| (size + 2 * full_below).saturating_sub(usable.saturating_add(held));
    // The reserve grows only with room to spare, so that it is never what fills the disk.
    let has_room = |held: u64| usable.saturating_add(held) >= size + size / 2;
    match (length(&intact), length(&in_use)) {
        (_, Some(held)) if missing(held) > 0 => return Ok(Some(missing(held))),
        (_, Some(_)) => fs::rename(in_use, intact)?,
        (Some(held), None) if usable < full_below => {
            File::options().write(true).open(&intact)?.set_len(held / 2)?;
            return fs::rename(intact, in_use).map(|()| Some(missing(held)));
        }
        (held, None) if held.unwrap_or(0) != size && has_room(held.unwrap_or(0)) => allocate(&intact, size)?,
        _ => {}
    }
    Ok(None)
}

fn allocate(path: &Path, size: u64) -> io::Result<()> {
    let file = File::create(path)?;
    if size > 0 {
        nix::fcntl::posix_fallocate(&file, 0, size.try_into().unwrap_or(i64::MAX))?;
    }
    Ok(())
}

/// Releases half of what is left if the disk has next to no room. Without a reserve, this does nothing.
pub fn make_room(dir: &Path) {
    for path in [INTACT, IN_USE].map(|name| dir.join(name)) {
        let Ok(file) = File::options().write(true).open(&path) else { continue };
        let held = file.metadata().map_or(0, |file| file.len());
        if Space::of(dir).is_some_and(|space| space.usable < held / 4) {
            // The write that needs the room reports a failure.
            let _ = file.set_len(held / 2).and_then(|()| fs::rename(path, dir.join(IN_USE)));
            return;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reserve_is_restored_only_with_room_to_spare() {
        let dir = tempfile::tempdir().unwrap();
        let held = || fs::read_dir(&dir).unwrap().map(|entry| entry.unwrap().metadata().unwrap().len()).sum::<u64>();
        for (usable, missing, bytes) in [
            (790, None, 0),
            (960, None, 640),
            (150, None, 640),
            (40, None, 640),
            (0, Some(80), 320),
            (399, Some(1), 320),
            (400, None, 320),
            (639, None, 320),
            (640, None, 640),
        ] {
            assert_eq!((adjust(dir.path(), 640, usable).unwrap(), held()), (missing, bytes), "{usable}");
        }
    }
}
