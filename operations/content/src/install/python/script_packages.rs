//! The packages that a Python script lists in its inline metadata (PEP 723), and the virtualenv that has them.

use std::path::PathBuf;

use model::{Action, PythonSettings};
use serde::Deserialize;

use super::builder::{Requirements, Subject};
use super::virtualenv::{self, BUILD_TIMEOUT, PYTHON};
use crate::error::{InstallError, Result};
use crate::install::InstallContext;

#[derive(Deserialize)]
struct Metadata {
    #[serde(default)]
    dependencies: Vec<String>,
}

/// Returns `true` if a script leaves the choice of its Python to the machine.
pub fn takes_any_python(script: &str) -> bool {
    matches!(script.lines().next().map(str::trim_end), Some("#!/usr/bin/env python3" | "#!/usr/bin/env python"))
}

pub fn read(script: &str) -> Result<Vec<String>, String> {
    let after_start = script.lines().skip_while(|line| *line != "# /// script").skip(1);
    let lines = Vec::from_iter(after_start.map_while(|line| line.strip_prefix("# ").or((line == "#").then_some(""))));
    let Some(end) = lines.iter().rposition(|line| *line == "///") else { return Ok(Vec::new()) };
    let Metadata { dependencies } = toml::from_str(&lines[..end].join("\n"))
        .map_err(|error| format!("The script's metadata is invalid: {}", error.message()))?;
    match dependencies.iter().find(|package| !package.starts_with(|first: char| first.is_ascii_alphanumeric())) {
        Some(other) => Err(format!("\"{other}\" isn't the name of a package.")),
        None => Ok(dependencies),
    }
}

/// Returns the interpreter of a virtualenv with the packages, and builds it unless it exists.
pub async fn interpreter(context: &InstallContext, action: &Action, packages: &[String]) -> Result<PathBuf> {
    let of_team = context.for_team_of(&action.pack).await?;
    let context = of_team.as_ref().unwrap_or(context);
    // Its builder can put anything into a virtualenv, so no other user shares it.
    let text = format!("# {}\n{}", context.user.as_ref().map_or("", |user| &user.name), packages.join("\n"));
    let (subject, settings) = (Subject::Script(&action.reference), &PythonSettings::default());
    let wanted = Requirements { subject, settings, pack_directory: None, packages, base: &[], text: &text };
    let built = Box::pin(virtualenv::make(context, &wanted, false, BUILD_TIMEOUT)).await?;
    let base_path =
        std::path::absolute(&context.services.settings.base_path).map_err(InstallError::disk("base path"))?;
    // The link keeps it from expiring, so that a monthly job doesn't depend on the package index.
    virtualenv::activate(&base_path, &format!("{}{}", link_prefix(&action.pack), action.id), Some(built)).await?;
    Ok(base_path.join("virtualenvs").join(virtualenv::relative_path(built)).join(PYTHON))
}

pub(super) fn link_prefix(pack: &str) -> String {
    format!("{pack}.script.")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_closed_block_lists_packages() {
        let block = |list: &str| format!("# /// script\n#\n# dependencies = [\n#   {list}\n# ]\n# ///\nimport a\n");
        assert_eq!(read(&block("'a[b]<2', \"c\", # d")).unwrap(), ["a[b]<2", "c"]);
        assert!(read(&block("'a'").replace("# ///\n", "")).unwrap().is_empty());
        assert!(read(&block("a")).is_err() && read(&block("'--index-url=x'")).is_err());
    }
}
