//! The packages that a Python script lists in its inline metadata (PEP 723), and the virtualenv that has them.

use std::path::PathBuf;

use model::{Action, PythonSettings};
use serde::Deserialize;
use tokio::time::Instant;
use toml::{Table, Value};

use super::builder::{Requirements, Subject};
use super::virtualenv::{self, BUILD_TIMEOUT, PYTHON};
use crate::error::{InstallError, Result};
use crate::install::InstallContext;

/// Settings in `[tool.uv]` that don't affect where a package comes from. They are ignored.
const HARMLESS_UV_SETTINGS: [&str; 12] = [
    "compile-bytecode",
    "environments",
    "exclude-newer",
    "exclude-newer-package",
    "fork-strategy",
    "link-mode",
    "native-tls",
    "prerelease",
    "python-downloads",
    "python-preference",
    "required-version",
    "resolution",
];

#[derive(Deserialize)]
struct Metadata {
    #[serde(default)]
    dependencies: Vec<String>,
    #[serde(default)]
    tool: Table,
}

/// The packages that a script lists.
#[derive(Debug, Default)]
pub struct ScriptPackages {
    pub requirements: Vec<String>,
    /// A setting that may tie a package to another source than the node's, such as `tool.uv.sources`.
    source_setting: Option<String>,
}

impl ScriptPackages {
    /// Returns the reason why the packages must not be installed. If the script names another source for a package, the
    /// node's index may have a stranger's package of the same name.
    pub fn obstacle(&self) -> Option<String> {
        let setting = self.source_setting.as_ref()?;
        Some(format!(
            "Squall installs nothing for a script with {setting}, because it would ignore that setting and might take a \
             package from the wrong source. Remove it, and write \"NAME @ URL\" or configure the index on the nodes."
        ))
    }
}

/// Returns the name of the program if a script leaves the choice of its Python to the search path.
pub fn searched_python(script: &str) -> Option<&str> {
    let program = script.lines().next()?.trim_end().strip_prefix("#!/usr/bin/env ")?;
    matches!(program, "python3" | "python").then_some(program)
}

pub fn read(script: &str) -> Result<ScriptPackages, String> {
    let after_start = script.lines().skip_while(|line| *line != "# /// script").skip(1);
    let lines = Vec::from_iter(after_start.map_while(|line| line.strip_prefix("# ").or((line == "#").then_some(""))));
    let Some(end) = lines.iter().rposition(|line| *line == "///") else { return Ok(ScriptPackages::default()) };
    let Metadata { dependencies, tool } = toml::from_str(&lines[..end].join("\n"))
        .map_err(|error| format!("The script's metadata is invalid: {}", error.message()))?;
    match dependencies.iter().find(|package| !package.starts_with(|first: char| first.is_ascii_alphanumeric())) {
        Some(other) => Err(format!("\"{other}\" isn't the name of a package.")),
        None => Ok(ScriptPackages { requirements: dependencies, source_setting: source_setting(&tool) }),
    }
}

fn source_setting(tools: &Table) -> Option<String> {
    let settings = |tool: &str| {
        let all = tools.get(tool).and_then(Value::as_table).into_iter().flatten();
        all.filter(|(_, value)| !value.as_table().is_some_and(Table::is_empty)).map(|(name, _)| name.as_str())
    };
    let of_uv = settings("uv").find(|name| !HARMLESS_UV_SETTINGS.contains(name)).map(|name| format!("tool.uv.{name}"));
    of_uv.or_else(|| settings("pdm").find(|name| *name == "source").map(|name| format!("tool.pdm.{name}")))
}

/// Returns the interpreter of a virtualenv with the packages, and builds it unless it exists. Fails if the package index
/// hasn't answered by `index_deadline`.
pub async fn interpreter(
    context: &InstallContext,
    action: &Action,
    listed: &ScriptPackages,
    index_deadline: Instant,
) -> Result<PathBuf> {
    if let Some(reason) = listed.obstacle() {
        return Err(InstallError::refused(reason));
    }
    let packages = &listed.requirements;
    let of_team = context.for_team_of(&action.pack).await?;
    let context = of_team.as_ref().unwrap_or(context);
    // Its builder can put anything into a virtualenv, so no other user shares it.
    let text = format!("# {}\n{}", context.user.as_ref().map_or("", |user| &user.name), packages.join("\n"));
    let (subject, settings) =
        (Subject::Script { action: &action.reference, index_deadline }, &PythonSettings::default());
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
        assert_eq!(read(&block("'a[b]<2', \"c\", # d")).unwrap().requirements, ["a[b]<2", "c"]);
        assert!(read(&block("'a'").replace("# ///\n", "")).unwrap().requirements.is_empty());
        assert!(read(&block("a")).is_err() && read(&block("'--index-url=x'")).is_err());
    }

    #[test]
    fn settings_that_may_choose_a_source_prevent_the_installation() {
        for (settings, named) in [
            ("[tool.uv.sources]\n# a = { index = 'ours' }", Some("tool.uv.sources")),
            ("[[tool.uv.index]]\n# url = 'https://ours.example'", Some("tool.uv.index")),
            ("tool.uv.extra-index-url = ['https://ours.example']", Some("tool.uv.extra-index-url")),
            ("[[tool.pdm.source]]\n# url = 'https://ours.example'", Some("tool.pdm.source")),
            ("[tool.uv]\n# exclude-newer = '2026-01-01'\n# [tool.uv.sources]\n# [tool.ruff]\n# line-length = 99", None),
        ] {
            let listed = read(&format!("# /// script\n# dependencies = ['a']\n# {settings}\n# ///\n")).unwrap();
            assert_eq!(listed.source_setting.as_deref(), named, "{settings}");
        }
    }
}
