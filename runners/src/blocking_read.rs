//! Reads of paths that users and packs name, bounded in time and size: a device may be endless, opening a pipe may
//! block, and so may any access to a network drive whose server is gone.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;
use std::time::Duration;

use tokio::sync::Semaphore;
use tokio::task::spawn_blocking;
use tokio::time::timeout;

/// Limits concurrent blocking reads, since each one that hangs occupies a thread.
static BLOCKING_READS: Semaphore = Semaphore::const_new(64);

/// Runs `look` on a blocking thread, or returns [`io::ErrorKind::TimedOut`] after `patience`, while it goes on.
pub async fn run_with_timeout<T: Send + 'static>(
    patience: Duration,
    look: impl FnOnce() -> io::Result<T> + Send + 'static,
) -> io::Result<T> {
    let looking = async {
        let permit = BLOCKING_READS.acquire().await.map_err(io::Error::other)?;
        let work = move || {
            let _permit = permit;
            look()
        };
        spawn_blocking(work).await?
    };
    let late = || io::Error::new(io::ErrorKind::TimedOut, "the disk is not responding");
    timeout(patience, looking).await.unwrap_or_else(|_| Err(late()))
}

/// Reads a regular file of at most `limit` bytes. Blocks.
pub fn read(path: &Path, limit: u64) -> io::Result<Vec<u8>> {
    // Checked before opening: opening alone can trigger a device or block on a pipe.
    if !std::fs::metadata(path)?.is_file() {
        return Err(io::Error::other("it is not a regular file"));
    }
    let mut bytes = Vec::new();
    let read = File::open(path)?.take(limit.saturating_add(1)).read_to_end(&mut bytes)?;
    if read as u64 > limit {
        return Err(io::Error::other(format!("it has more than {limit} bytes")));
    }
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_files_of_bounded_size_are_read() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("file");
        std::fs::write(&path, "12345").unwrap();
        assert_eq!(read(&path, 5).unwrap(), b"12345");
        assert_eq!(read(&path, 4).unwrap_err().to_string(), "it has more than 4 bytes");
        let pipe = directory.path().join("pipe");
        nix::unistd::mkfifo(&pipe, nix::sys::stat::Mode::S_IRWXU).unwrap();
        for path in [Path::new("/dev/zero"), directory.path(), &pipe] {
            assert_eq!(read(path, 5).unwrap_err().to_string(), "it is not a regular file", "{}", path.display());
        }
        assert_eq!(read(&directory.path().join("none"), 5).unwrap_err().kind(), io::ErrorKind::NotFound);
    }

    #[tokio::test]
    async fn read_from_hung_disk_times_out() {
        let (end, hanging) = std::sync::mpsc::channel::<()>();
        let late = run_with_timeout(Duration::from_millis(20), move || hanging.recv().map_err(io::Error::other)).await;
        assert_eq!(late.unwrap_err().kind(), io::ErrorKind::TimedOut);
        drop(end);
        assert_eq!(run_with_timeout(Duration::from_secs(20), || Ok(5)).await.unwrap(), 5);
    }
}
