//! Python packages for tests, which pip finds in a directory without an index.

use std::path::Path;
use std::process::Command;

use anyhow::{Result, ensure};

/// Writes the wheel that the arguments describe: directory, name, version, and the text of its only module.
const SCRIPT: &str = r#"
import sys, zipfile
directory, name, version, text = sys.argv[1:]
info = "%s-%s.dist-info/" % (name, version)
files = {
    name + ".py": text,
    info + "METADATA": "Metadata-Version: 2.1\nName: %s\nVersion: %s\n" % (name, version),
    info + "WHEEL": "Wheel-Version: 1.0\nGenerator: test\nRoot-Is-Purelib: true\nTag: py3-none-any\n",
}
files[info + "RECORD"] = "".join("%s,,\n" % path for path in [*files, info + "RECORD"])
with zipfile.ZipFile("%s/%s-%s-py3-none-any.whl" % (directory, name, version), "w") as wheel:
    for path, text in files.items():
        wheel.writestr(path, text)
"#;

/// Writes a package with one module of the same name.
pub fn wheel(directory: &Path, name: &str, version: &str, text: &str) -> Result<()> {
    std::fs::create_dir_all(directory)?;
    let made = Command::new("python3").args(["-c", SCRIPT]).arg(directory).args([name, version, text]).output()?;
    ensure!(made.status.success(), "{}", String::from_utf8_lossy(&made.stderr));
    Ok(())
}

/// Returns this process's `PATH` with uv at its end, if uv can be installed.
pub fn path_with_uv() -> Result<String> {
    let uv = crate::programs("uv-venv", &["uv==0.13.9"])?;
    let path = std::env::var("PATH").unwrap_or_default();
    Ok(uv.map_or_else(|| path.clone(), |uv| format!("{path}:{}", uv.display())))
}

/// Returns variables that make a node's pip and uv install packages only from the directory. uv is much faster, so it
/// is used if it is available.
pub async fn offline_pip_variables(directory: &Path) -> Result<Vec<(String, String)>> {
    std::fs::create_dir_all(directory)?;
    let (settings, directory) = (directory.join("uv.toml"), directory.display().to_string());
    std::fs::write(&settings, format!("no-index = true\nfind-links = [{directory:?}]\n"))?;
    let path = tokio::task::spawn_blocking(path_with_uv).await??;
    let settings = settings.display().to_string();
    let variables =
        [("PIP_NO_INDEX", "1".to_owned()), ("PIP_FIND_LINKS", directory), ("UV_CONFIG_FILE", settings), ("PATH", path)];
    Ok(variables.map(|(name, value)| (name.to_owned(), value)).to_vec())
}
