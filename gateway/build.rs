//! Lists the built files of the web UI and the manual, which `src/web/` embeds. The gateway works without them.

use std::env;
use std::error::Error;
use std::path::PathBuf;
use std::process::Command;

fn main() -> Result<(), Box<dyn Error>> {
    println!("cargo::rustc-check-cfg=cfg(development)");
    if let Some(tree) = files::embedded::development_tree() {
        println!("cargo::rustc-cfg=development\ncargo::rustc-env=WEB_FILES={tree}/web/dist");
        return Ok(());
    }
    let repository = PathBuf::from(env::var("CARGO_MANIFEST_DIR")?).join("..").canonicalize()?;
    // `make build` has built the UI before. `cargo install --git` uses a clone of Cargo's own, in which nobody has.
    let is_cargos_clone = repository.ancestors().any(|folder| folder.ends_with("git/checkouts"));
    if is_cargos_clone && !repository.join("web/dist/ui").exists() {
        let built = Command::new(repository.join("scripts/build-web.sh"))
            .env("npm_config_fetch_retries", "1")
            .env("npm_config_fetch_timeout", "30000")
            .output();
        let reason = match built {
            Ok(output) => String::from_utf8_lossy(&output.stderr).lines().next_back().unwrap_or_default().to_owned(),
            Err(error) => error.to_string(),
        };
        if !repository.join("web/dist/ui").exists() {
            println!("cargo::warning=the program gets no web UI: {reason}");
        }
        // Only the build needs them, and they are larger than everything else in the clone.
        let _ = std::fs::remove_dir_all(repository.join("web/node_modules"));
    }
    // This folder always exists: a missing one would make Cargo build the gateway every time.
    files::embedded::list("../web/dist", |path| path.extension().is_some_and(|extension| extension == "gz"))
}
