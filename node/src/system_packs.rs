//! The system packs in the binary, unpacked to the data directory once for each version.
//!
//! They have two directories. Packs in `core` can't be replaced; a pack in `more` is hidden by a user's pack of the
//! same name.

use std::path::{Path, PathBuf};

use files::embedded::{self, EmbeddedFile};

/// Packs on which Squall itself depends.
const CORE: [&str; 2] = ["core", "packs"];

const FILES: &[EmbeddedFile] = include!(concat!(env!("OUT_DIR"), "/embedded_files.rs"));

/// Returns all pack directories in the order of lookup, with those of users in between.
pub fn directories(system_packs: &Path, users: impl IntoIterator<Item = PathBuf>) -> Vec<PathBuf> {
    let (first, last) = (system_packs.join("core"), system_packs.join("more"));
    std::iter::once(first).chain(users).chain([last]).collect()
}

/// Returns the path of a system pack's file below the unpacked directory.
fn place(path: &str) -> PathBuf {
    let is_core = CORE.iter().any(|pack| Path::new(path).starts_with(pack));
    Path::new(if is_core { "core" } else { "more" }).join(path)
}

/// Unpacks the system packs below `data_dir`, unless this version is there already. Returns their directory. Blocks.
pub fn unpack(data_dir: &Path) -> std::io::Result<PathBuf> {
    embedded::unpack(&data_dir.join("system-packs"), FILES, place)
}

/// Returns `true` for the packs that users can't replace.
pub fn is_reserved(pack: &str) -> bool {
    CORE.contains(&pack)
}

/// Returns the pack and the text of each action's metadata.
pub fn action_metadata() -> impl Iterator<Item = (&'static str, &'static str)> {
    FILES.iter().filter_map(|file| {
        let (pack, name) = file.path.strip_suffix(".yaml")?.split_once("/actions/")?;
        (!name.contains('/')).then_some((pack, str::from_utf8(file.content).ok()?))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unpacking_twice_is_unpacking_once() {
        let dir = tempfile::tempdir().unwrap();
        let first = unpack(dir.path()).unwrap();
        assert_eq!(unpack(dir.path()).unwrap(), first);
        for file in FILES {
            assert!(first.join(place(file.path)).is_file(), "{}", file.path);
        }
    }

    #[test]
    fn a_users_pack_comes_before_all_but_core_and_packs() {
        let dir = tempfile::tempdir().unwrap();
        let (system, own) = (unpack(dir.path()).unwrap(), dir.path().join("packs"));
        for pack in ["core", "packs", "default", "linux"] {
            std::fs::create_dir_all(own.join(pack)).unwrap();
        }
        let dirs = directories(&system, [own.clone()]);
        let is_own = |pack: &str| content::pack_dir::find(&dirs, pack).unwrap().path.starts_with(&own);
        assert!(is_own("default") && is_own("linux"));
        assert!(!is_own("core") && !is_own("packs") && !is_own("chatops"));
    }
}
