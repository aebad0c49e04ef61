//! Detection of changes to a file whose content is cached.

use std::fs::Metadata;
use std::io;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FileStamp {
    inode: u64,
    pub size: u64,
    changed: (i64, i64),
}

impl FileStamp {
    /// Returns `None` for a missing file, and for a device such as `/dev/null`. Blocks.
    pub fn read(file: &Path) -> io::Result<Option<Self>> {
        match std::fs::metadata(file) {
            Ok(metadata) if metadata.is_dir() => Err(io::ErrorKind::IsADirectory.into()),
            Ok(metadata) => Ok(metadata.is_file().then(|| Self::from(metadata))),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(error) => Err(error),
        }
    }
}

impl From<Metadata> for FileStamp {
    fn from(metadata: Metadata) -> Self {
        Self { inode: metadata.ino(), size: metadata.len(), changed: (metadata.ctime(), metadata.ctime_nsec()) }
    }
}
