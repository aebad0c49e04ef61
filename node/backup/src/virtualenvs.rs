//! Adapts restored virtualenvs to another data directory. Their scripts contain absolute paths, and building them again
//! would need a package index, and might install other versions. All functions block.

use std::fs;
use std::path::Path;

use anyhow::{Context, Result};
use walkdir::WalkDir;

/// Larger files are programs, not scripts.
const MAX_SCRIPT_BYTES: u64 = 1 << 20;
/// Longest first line of a script that every kernel reads.
const MAX_SHEBANG_BYTES: usize = 127;

/// Changes the virtualenvs of an unpacked archive so that they work in `data_dir`.
pub fn relocate(staged: &Path, data_dir: &Path) -> Result<()> {
    let (all, data_dir) = (staged.join("virtualenvs"), data_dir.canonicalize()?);
    if !all.is_dir() {
        return Ok(());
    }
    // Local ones are at the first level, and those that a node has built at the second.
    for found in WalkDir::new(all).follow_root_links(false).min_depth(1).max_depth(2) {
        let found = found?;
        if found.file_type().is_dir() {
            let name = found.path().strip_prefix(staged)?;
            move_paths(found.path(), name, &data_dir).with_context(|| format!("can't adapt {}", name.display()))?;
        }
    }
    Ok(())
}

/// Adapts the directory `dir`, if it is a virtualenv. `name` is its path below the data directory.
fn move_paths(dir: &Path, name: &Path, data_dir: &Path) -> Result<()> {
    let (activate, new) = (read_script(&dir.join("bin/activate"))?, data_dir.join(name).display().to_string());
    let old = activate.as_deref().and_then(|script| former_path(script, &format!("/{}", name.display())));
    let Some(old) = old.filter(|old| *old != new) else { return Ok(()) };
    // The deepest files with paths are in lib/pythonX.Y/site-packages.
    for found in WalkDir::new(dir).max_depth(4).sort_by_file_name() {
        let found = found?;
        let (path, file) = (found.path(), found.file_name().to_string_lossy());
        let may_have_path = path.starts_with(dir.join("bin"))
            || file.starts_with("__editable__")
            || ["pyvenv.cfg", ".pth", ".egg-link"].iter().any(|ending| file.ends_with(ending));
        if may_have_path && let Some(text) = read_script(path)?.filter(|text| text.contains(old)) {
            let permissions = path.symlink_metadata()?.permissions();
            files::replace(path, with_valid_shebang(text.replace(old, &new), &new).as_bytes(), 0o600)?;
            fs::set_permissions(path, permissions)?;
        }
    }
    Ok(())
}

/// Returns the content of a small text file; `None` for anything else.
fn read_script(path: &Path) -> Result<Option<String>> {
    if !path.symlink_metadata().is_ok_and(|found| found.is_file() && found.len() <= MAX_SCRIPT_BYTES) {
        return Ok(None);
    }
    Ok(String::from_utf8(fs::read(path)?).ok())
}

/// Returns the path with this ending that the script `activate` assigns to `VIRTUAL_ENV`.
fn former_path<'a>(activate: &'a str, ending: &str) -> Option<&'a str> {
    let mut assignments = activate.lines().filter(|line| line.contains("VIRTUAL_ENV="));
    assignments.find_map(|line| line.get(line.find('/')?..line.rfind(ending)? + ending.len()))
}

/// Lets a shell start the interpreter if the kernel can't, as pip does. Python reads that line as a string.
fn with_valid_shebang(script: String, virtualenv: &str) -> String {
    let Some((line, body)) = script.split_once('\n') else { return script };
    match line.strip_prefix("#!").and_then(|command| command.strip_prefix(virtualenv)) {
        Some(rest) if line.len() > MAX_SHEBANG_BYTES || virtualenv.contains(' ') => {
            format!("#!/bin/sh\n'''exec' \"{virtualenv}\"{rest} \"$0\" \"$@\"\n' '''\n{body}")
        }
        _ => script,
    }
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    #[test]
    fn scripts_run_after_each_move() {
        const NAME: &str = "virtualenvs/.envs/a.1";
        let root = tempfile::tempdir().unwrap();
        let mut old = root.path().canonicalize().unwrap().join("first");
        let created = Command::new("python3").args(["-m", "venv", "--without-pip"]).arg(old.join(NAME)).status();
        assert!(created.unwrap().success());
        let script = format!("#!{}/bin/python\nimport sys\nprint(sys.prefix, end='')\n", old.join(NAME).display());
        files::create(&old.join(NAME).join("bin/tool"), script.as_bytes(), 0o555).unwrap();
        for name in ["second", "with a space", &"long".repeat(60), "last"] {
            let new = old.with_file_name(name);
            fs::create_dir(&new).unwrap();
            relocate(&old, &new).unwrap();
            fs::rename(&old, &new).unwrap();
            let output = Command::new(new.join(NAME).join("bin/tool")).output().unwrap();
            assert_eq!(String::from_utf8_lossy(&output.stdout), new.join(NAME).to_string_lossy(), "{output:?}");
            old = new;
        }
    }
}
