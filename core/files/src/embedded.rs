//! Files of this repository that are part of the programs. Build scripts list them, and a node unpacks those that other
//! programs need.

use std::error::Error;
use std::hash::{DefaultHasher, Hasher};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::{env, fs, io};

#[derive(Debug, Clone, Copy)]
pub struct EmbeddedFile {
    /// Path relative to the listed folder.
    pub path: &'static str,
    pub is_executable: bool,
    pub content: &'static [u8],
}

/// Writes the list of files for `include!(concat!(env!("OUT_DIR"), "/embedded_files.rs"))`, which is a
/// `&[EmbeddedFile]`. To be called by build scripts. `folder` is relative to the crate, and the paths that `is_wanted`
/// gets are relative to `folder`.
pub fn list(folder: &str, is_wanted: impl Fn(&Path) -> bool) -> Result<(), Box<dyn Error>> {
    let root = PathBuf::from(env::var("CARGO_MANIFEST_DIR")?).join(folder).canonicalize()?;
    // Cargo looks at everything in the folder.
    println!("cargo::rerun-if-changed={}", root.display());
    let mut files = Vec::new();
    collect(&root, &mut files)?;
    files.sort();
    let mut list = String::from("&[\n");
    for file in &files {
        let path = file.strip_prefix(&root)?;
        if is_wanted(path) {
            let is_executable = file.metadata()?.permissions().mode() & 0o111 != 0;
            let fields = format!("path: {path:?}, is_executable: {is_executable}, content: include_bytes!({file:?})");
            list.push_str(&format!("    files::embedded::EmbeddedFile {{ {fields} }},\n"));
        }
    }
    list.push_str("]\n");
    fs::write(PathBuf::from(env::var("OUT_DIR")?).join("embedded_files.rs"), list)?;
    Ok(())
}

/// Returns the repository in a development build: an unoptimized one that `scripts/cargo.sh` has set up. To be called by
/// build scripts.
pub fn development_tree() -> Option<String> {
    println!("cargo::rerun-if-env-changed=DEVELOPMENT_TREE");
    env::var("DEVELOPMENT_TREE").ok().filter(|_| env::var("PROFILE").is_ok_and(|profile| profile == "debug"))
}

/// Reads the files of a folder, which stay in memory like embedded ones. Blocks.
pub fn read(root: &Path) -> io::Result<Vec<EmbeddedFile>> {
    let mut files = Vec::new();
    collect(root, &mut files)?;
    let read = |file: &PathBuf| {
        let path = file.strip_prefix(root).map_err(io::Error::other)?.to_string_lossy().into_owned().leak();
        Ok(EmbeddedFile { path, is_executable: false, content: fs::read(file)?.leak() })
    };
    files.iter().map(read).collect()
}

fn collect(directory: &Path, files: &mut Vec<PathBuf>) -> io::Result<()> {
    for entry in fs::read_dir(directory)? {
        let path = entry?.path();
        if path.is_file() {
            files.push(path);
        } else if path.is_dir() && !path.ends_with("__pycache__") {
            collect(&path, files)?;
        }
    }
    Ok(())
}

/// Unpacks files to a directory below `parent` whose name depends on their content, unless it exists, and returns its
/// path. `place` returns the path of a file in the directory.
///
/// The directory appears only when it is complete. Those of other versions are kept, because another node on this
/// machine may use them. Blocks.
pub fn unpack(parent: &Path, files: &[EmbeddedFile], place: impl Fn(&'static str) -> PathBuf) -> io::Result<PathBuf> {
    let mut hasher = DefaultHasher::new();
    for file in files {
        let path = place(file.path);
        for part in [path.as_os_str().as_encoded_bytes(), &[u8::from(file.is_executable)], file.content] {
            hasher.write_usize(part.len());
            hasher.write(part);
        }
    }
    let target = parent.join(format!("{:016x}", hasher.finish()));
    if target.is_dir() {
        return Ok(target);
    }
    let draft = parent.join(format!(".new-{}", std::process::id()));
    if draft.is_dir() {
        fs::remove_dir_all(&draft)?;
    }
    for file in files {
        let path = draft.join(place(file.path));
        fs::create_dir_all(path.parent().unwrap_or(&draft))?;
        fs::write(&path, file.content)?;
        if file.is_executable {
            fs::set_permissions(&path, fs::Permissions::from_mode(0o755))?;
        }
    }
    match fs::rename(&draft, &target) {
        // Another process has created it meanwhile.
        Err(_) if target.is_dir() => fs::remove_dir_all(&draft)?,
        renamed => renamed?,
    }
    Ok(target)
}
