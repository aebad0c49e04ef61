//! An action's script with its libraries, read once for all hosts.

use std::path::Path;

use aws_lc_rs::digest::{Context, SHA256};
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use bytes::Bytes;

use super::command::Mentions;
use super::upload::{Content, Upload};
use crate::blocking_read;
use crate::shell::args::quote;
use crate::shell::step_script::StepScript;

/// Maximum size of a script with its libraries, which are held in memory.
const MAX_UPLOAD_BYTES: u64 = 256 * 1024 * 1024;

/// Keeps a `bash -c` in a step from taking itself for sshd's shell, and reading `.bashrc`. bash lowers the level at `exec`.
const NESTED_LEVEL: &str = "export SHLVL=2; ";

/// Files to copy into a directory on each host.
pub struct Script {
    /// The parameter `dir`, unless it has its default. Each execution gets a directory below it.
    pub parent: Option<String>,
    /// Subdirectories relative to the execution's directory, parents first.
    directories: Vec<String>,
    /// The script, and then its libraries.
    files: Vec<File>,
    pub mentions: Mentions,
    /// Tells a node that adopts the attempt whether its pack has the same files. It is empty for a step, which can't change.
    pub digest: String,
    is_step: bool,
}

struct File {
    /// Path relative to the directory.
    path: String,
    /// Content, shared by all hosts.
    bytes: Bytes,
}

impl Script {
    /// Reads the script, and the directory `lib` beside it if there is one. Blocks.
    pub fn collect(script: &Path, parent: Option<String>) -> std::io::Result<Self> {
        let name = script.file_name().unwrap_or_default().to_string_lossy().into_owned();
        let script_file = File { path: name, bytes: blocking_read::read(script, MAX_UPLOAD_BYTES)?.into() };
        let mut left = MAX_UPLOAD_BYTES.saturating_sub(script_file.bytes.len() as u64);
        let mut collected = Self { files: vec![script_file], ..Self::missing(parent) };
        if let Some(library) = script.parent().map(|parent| parent.join("lib")).filter(|path| path.is_dir()) {
            collected.add(&library, "lib", &mut left)?;
        }
        collected.mentions = Mentions::find(collected.files.iter().map(|file| &file.bytes[..]));
        collected.digest = digest(&collected.files);
        Ok(collected)
    }

    /// Stands in for a script that has been started, and is no longer in its pack.
    pub fn missing(parent: Option<String>) -> Self {
        let digest = digest(&[]);
        Self {
            parent,
            directories: Vec::new(),
            files: Vec::new(),
            mentions: Mentions::default(),
            digest,
            is_step: false,
        }
    }

    pub fn of_step(step: &StepScript) -> Self {
        let file = |path: String, text: String| File { path, bytes: text.into() };
        // The script stays as it is, so that errors have its line numbers.
        let launcher = format!("{NESTED_LEVEL}{}", step.launcher());
        let files = vec![file("start".to_owned(), launcher), file(StepScript::FILE.to_owned(), step.text.clone())];
        let mentions = Mentions::find([step.text.as_bytes()]);
        Self { parent: None, directories: Vec::new(), files, mentions, digest: String::new(), is_step: true }
    }

    /// Adds a directory. Links to files are followed; links to directories are not, because they may form a loop.
    fn add(&mut self, from: &Path, to: &str, left: &mut u64) -> std::io::Result<()> {
        self.directories.push(to.to_owned());
        for entry in std::fs::read_dir(from)? {
            let entry = entry?;
            let path = format!("{to}/{}", entry.file_name().to_string_lossy());
            let meta = std::fs::metadata(entry.path())?;
            if meta.is_dir() {
                if !entry.file_type()?.is_symlink() {
                    self.add(&entry.path(), &path, left)?;
                }
            } else if meta.is_file() {
                if meta.len() > *left {
                    return Err(std::io::Error::other(format!(
                        "the script's lib is larger than {MAX_UPLOAD_BYTES} bytes: keep only what the script imports"
                    )));
                }
                let bytes = blocking_read::read(&entry.path(), *left)?;
                *left -= bytes.len() as u64;
                self.files.push(File { path, bytes: bytes.into() });
            }
        }
        Ok(())
    }

    pub fn name(&self) -> &str {
        self.files.first().map_or("", |file| file.path.as_str())
    }

    pub const fn is_step(&self) -> bool {
        self.is_step
    }

    /// Returns the quoted words that start the script. A step is only read, so it also works on a `noexec` mount.
    pub fn call(&self, directory: &str) -> String {
        let path = quote(&format!("{directory}/{}", self.name()));
        if self.is_step { format!("/bin/sh {path}") } else { path }
    }

    pub fn add_to(&self, upload: &mut Upload<'_>, directory: &str) {
        let path = |relative: &str| format!("{directory}/{relative}");
        self.directories.iter().for_each(|directory| upload.add_directory(&path(directory)));
        self.files.iter().for_each(|file| upload.add_file(&path(&file.path), Content::Bytes(file.bytes.clone())));
        if !self.is_step {
            upload.set_mode("744", &[path(self.name())]);
            upload.require_executable(&path(self.name()));
        }
        // Library scripts may call each other. StackStorm makes all files of a pack executable on installation.
        upload.set_mode("755", &Vec::from_iter(self.files.iter().skip(1).map(|file| path(&file.path))));
    }
}

fn digest(files: &[File]) -> String {
    let mut files = Vec::from_iter(files);
    files.sort_by_key(|file| &file.path);
    let mut context = Context::new(&SHA256);
    for file in files {
        context.update(format!("{} {}\0", file.bytes.len(), file.path).as_bytes());
        context.update(&file.bytes);
    }
    BASE64_STANDARD.encode(context.finish())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_script_brings_its_lib() {
        let directory = tempfile::tempdir().unwrap();
        let at = |path: &str| directory.path().join(path);
        std::fs::create_dir_all(at("lib/sub dir")).unwrap();
        std::os::unix::fs::symlink(directory.path(), at("lib/loop")).unwrap();
        for (path, text) in [("my script.sh", "a"), ("lib/x.sh", "b"), ("lib/sub dir/y", "c"), ("other", "d")] {
            std::fs::write(at(path), text).unwrap();
        }
        let collected = Script::collect(&at("my script.sh"), None).unwrap();
        assert_eq!(collected.name(), "my script.sh");
        assert_eq!(collected.directories, ["lib", "lib/sub dir"]);
        let mut files: Vec<_> = collected.files.iter().map(|file| file.path.as_str()).collect();
        files.sort_unstable();
        assert_eq!(files, ["lib/sub dir/y", "lib/x.sh", "my script.sh"]);
    }
}
