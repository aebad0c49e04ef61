//! Choice between uv and pip for virtualenvs.
//!
//! uv ignores pip's settings. If pip is configured to take packages from elsewhere than the public index, uv would
//! still use the public one, and could install a stranger's package of the same name. Therefore pip is used in this
//! case, unless uv has its own settings.

use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use super::builder::command;
use crate::system_user::SystemUser;

/// Settings of pip that determine where packages come from, and which.
const WHERE: [&str; 6] = ["index-url", "extra-index-url", "find-links", "no-index", "constraint", "proxy"];
/// Environment variables with the corresponding settings of uv.
const UV: [&str; 6] =
    ["UV_DEFAULT_INDEX", "UV_INDEX", "UV_INDEX_URL", "UV_EXTRA_INDEX_URL", "UV_FIND_LINKS", "UV_CONFIG_FILE"];

/// Returns the reason why uv can't be used for these requirements by this user, or `None` if it can.
pub async fn unsupported_reason(
    environment: &[(String, String)],
    user: Option<&SystemUser>,
    requirements: &str,
) -> Option<String> {
    if !works(user).await {
        return Some("uv isn't there".to_owned());
    }
    let (environment, is_for_pip) = (environment.to_owned(), has_editable_url(requirements));
    // This reads files.
    let found = tokio::task::spawn_blocking(move || {
        // pip would ignore uv's settings, and take packages from the public index.
        if has_own_settings(&environment) {
            return None;
        }
        let reason = is_for_pip.then(|| "uv can't install `-e` with a URL".to_owned());
        reason.or_else(|| settings_of_pip(&environment))
    });
    let found = found.await;
    found.unwrap_or_else(|error| Some(error.to_string()))
}

/// Returns `true` if a requirement is an editable package from a repository, such as `-e git+https://…`.
fn has_editable_url(requirements: &str) -> bool {
    let mut lines = requirements.split(['\n', '\0']).map(str::trim_start);
    lines.any(|line| (line.starts_with("-e") || line.starts_with("--editable")) && line.contains("://"))
}

/// Returns a variable of the build's environment, or else of the node's.
fn variable(environment: &[(String, String)], name: &str) -> Option<String> {
    let given = environment.iter().find(|(other, _)| other == name).map(|(_, value)| value.clone());
    given.or_else(|| std::env::var(name).ok()).filter(|value| !value.is_empty())
}

fn home(environment: &[(String, String)]) -> PathBuf {
    variable(environment, "HOME").map(PathBuf::from).unwrap_or_default()
}

fn user_settings(environment: &[(String, String)]) -> PathBuf {
    variable(environment, "XDG_CONFIG_HOME").map_or_else(|| home(environment).join(".config"), PathBuf::from)
}

/// Returns `true` if uv is told where packages come from. Blocks.
fn has_own_settings(environment: &[(String, String)]) -> bool {
    let files = [PathBuf::from("/etc/uv/uv.toml"), user_settings(environment).join("uv/uv.toml")];
    UV.iter().any(|name| variable(environment, name).is_some()) || files.iter().any(|file| file.is_file())
}

/// Returns a setting of pip about the origin of packages that uv doesn't have. Blocks.
fn settings_of_pip(environment: &[(String, String)]) -> Option<String> {
    let name = |key: &str| format!("PIP_{}", key.replace('-', "_").to_uppercase());
    if let Some(key) = WHERE.iter().find(|key| variable(environment, &name(key)).is_some()) {
        return Some(format!("{} is only supported by pip", name(key)));
    }
    let (settings, home) = (user_settings(environment), home(environment));
    let mut files = vec![PathBuf::from("/etc/pip.conf"), settings.join("pip/pip.conf"), home.join(".pip/pip.conf")];
    files.extend(variable(environment, "PIP_CONFIG_FILE").map(PathBuf::from));
    files
        .iter()
        .find_map(|file| named_in(file))
        .map(|(key, file)| format!("{key} of {} is only supported by pip", file.display()))
}

/// Returns a file in the home directory of the node's own user that says where packages come from. Blocks.
pub fn private_settings() -> Option<PathBuf> {
    let home = nix::unistd::User::from_uid(nix::unistd::geteuid()).ok()??.dir;
    let pip = [".config/pip/pip.conf", ".pip/pip.conf"].map(|file| home.join(file));
    let of_pip = pip.into_iter().find(|file| named_in(file).is_some());
    of_pip.or_else(|| Some(home.join(".config/uv/uv.toml")).filter(|file| file.is_file()))
}

fn named_in(file: &Path) -> Option<(&'static str, &Path)> {
    let text = std::fs::read_to_string(file).ok()?;
    let keys = || text.lines().filter_map(|line| line.split_once(['=', ':'])).map(|(key, _)| key.trim());
    let found = WHERE.iter().find(|key| keys().any(|named| named.replace('_', "-") == **key))?;
    Some((found, file))
}

async fn works(user: Option<&SystemUser>) -> bool {
    let run = command("uv", &["--version"], user)
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .kill_on_drop(true)
        .status();
    matches!(tokio::time::timeout(Duration::from_secs(10), run).await, Ok(Ok(status)) if status.success())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn editable_repositories_are_left_to_pip() {
        for (text, expected) in [
            ("six\0-e git+https://git.example/x#egg=x\n", true),
            ("six\n  --editable=git+ssh://git@git.example/x\n", true),
            ("-e ./lib\ngit+https://git.example/x\n# -e git+https://git.example/x", false),
        ] {
            assert_eq!(has_editable_url(text), expected, "{text}");
        }
    }

    #[test]
    fn settings_of_pip_that_say_where_packages_come_from() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("pip.conf");
        for (text, expected) in [
            ("[global]\nindex-url = https://ours.example/simple\n", Some("index-url")),
            ("[install]\n extra_index_url: https://ours.example/simple\n", Some("extra-index-url")),
            ("[global]\ntimeout = 60\n# index-url = x\n", None),
        ] {
            std::fs::write(&file, text).unwrap();
            assert_eq!(named_in(&file).map(|(key, _)| key), expected, "{text}");
        }
        assert_eq!(named_in(&dir.path().join("none")), None);
    }
}
