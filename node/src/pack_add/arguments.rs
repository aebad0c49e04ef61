//! The options of `squall pack add`.

use std::path::PathBuf;

use anyhow::{Context, Result};
use api::script_actions::{ScriptAction, ScriptHosts, ScriptLanguage, ScriptParameter};
use clap::Args;
use content::script_actions::DEFAULT_TIMEOUT;

#[derive(Debug, Args)]
pub struct AddArguments {
    /// The shell or plain Python script, or - for standard input.
    pub script: PathBuf,
    /// Directory of the pack, which is created if necessary [default: the current pack].
    #[arg(long, value_name = "DIR")]
    pub pack: Option<PathBuf>,
    /// Name of the action [default: that of the file].
    #[arg(long, required_if_eq("script", "-"))]
    name: Option<String>,
    /// Name that people see in the web UI.
    #[arg(long, value_name = "TEXT")]
    title: Option<String>,
    /// Description of the action.
    #[arg(long, value_name = "TEXT")]
    description: Option<String>,
    /// A parameter, which the script gets as the variable $NAME in upper case; may be repeated.
    ///
    /// TYPE is string, integer, number, boolean, secret or file. Without =, the parameter is required.
    #[arg(short, long, value_name = "NAME[:TYPE][=DEFAULT]", value_parser = parameter)]
    param: Vec<ScriptParameter>,
    /// Pass a parameter as an argument (site=1), as an option (site=--site) or in another variable (site=PGHOST).
    #[arg(long, value_name = "NAME=HOW", value_parser = pair)]
    pass: Vec<(String, String)>,
    /// Limit a parameter to these values.
    #[arg(long, value_name = "NAME=A,B", value_parser = pair)]
    choices: Vec<(String, String)>,
    /// Help text of a parameter.
    #[arg(long, value_name = "NAME=TEXT", value_parser = pair)]
    describe: Vec<(String, String)>,
    /// Read a secret parameter from a setting of the pack instead of asking for it.
    #[arg(long, value_name = "NAME=SETTING", value_parser = pair)]
    from_setting: Vec<(String, String)>,
    /// Run the script on these hosts over SSH.
    #[arg(long, alias = "host", value_name = "[USER@]HOST[:PORT],...", value_delimiter = ',', group = "ssh")]
    hosts: Vec<String>,
    /// Run the script over SSH, and ask for the hosts each time.
    #[arg(long, group = "ssh")]
    remote: bool,
    /// Setting of the pack that holds the private SSH key [default: the node's keys].
    #[arg(long, value_name = "SETTING", requires = "ssh")]
    key_setting: Option<String>,
    /// Run the script as root.
    #[arg(long)]
    sudo: bool,
    /// Time after which the script is stopped.
    #[arg(long, value_name = "DURATION", default_value = DEFAULT_TIMEOUT)]
    pub timeout: String,
    /// Overwrite the action's files if they exist.
    #[arg(long)]
    pub force: bool,
}

fn pair(text: &str) -> Result<(String, String)> {
    let (name, value) = text.split_once('=').context("write the parameter's name, then = and the value")?;
    Ok((name.to_owned(), value.to_owned()))
}

fn parameter(text: &str) -> Result<ScriptParameter> {
    let (head, default) = text.split_once('=').map_or((text, None), |(head, rest)| (head, Some(rest.to_owned())));
    let (name, kind) = head.split_once(':').unwrap_or((head, "string"));
    let kind = serde_json::from_value(kind.into())
        .context("the type must be string, integer, number, boolean, secret or file")?;
    Ok(ScriptParameter { name: name.to_owned(), kind, required: default.is_none(), default, ..Default::default() })
}

fn named<'a>(parameters: &'a mut [ScriptParameter], name: &str) -> Result<&'a mut ScriptParameter> {
    let found = parameters.iter_mut().find(|parameter| parameter.name == name);
    found.with_context(|| format!("there is no parameter \"{name}\": declare it with --param {name}"))
}

impl AddArguments {
    pub fn to_action(&self, pack: String, script: String) -> Result<ScriptAction> {
        let mut parameters = self.param.clone();
        for (name, way) in &self.pass {
            anyhow::ensure!(!way.is_empty(), "--pass {name}= is empty: leave out the $, which your shell expands");
            named(&mut parameters, name)?.passed_as = Some(way.clone());
        }
        for (name, list) in &self.choices {
            named(&mut parameters, name)?.choices = list.split(',').map(|choice| choice.trim().to_owned()).collect();
        }
        for (name, text) in &self.describe {
            named(&mut parameters, name)?.description = Some(text.clone());
        }
        for (name, setting) in &self.from_setting {
            named(&mut parameters, name)?.setting = Some(setting.clone());
        }
        let hosts = Vec::from_iter(self.hosts.iter().map(|host| host.trim().to_owned()));
        let language = match self.script.extension().unwrap_or_default().to_ascii_lowercase().to_str() {
            Some("py") => Some(ScriptLanguage::Python),
            Some("sh" | "bash") => Some(ScriptLanguage::Shell),
            _ => None,
        };
        Ok(ScriptAction {
            pack,
            name: self.name.clone().unwrap_or_else(|| self.name_from_file()),
            title: self.title.clone(),
            description: self.description.clone(),
            script,
            language,
            parameters,
            timeout: Some(self.timeout.clone()),
            sudo: self.sudo,
            remote: (self.remote || !hosts.is_empty())
                .then(|| ScriptHosts { hosts, key_setting: self.key_setting.clone() }),
        })
    }

    fn name_from_file(&self) -> String {
        let stem = self.script.file_stem().unwrap_or_default().to_string_lossy().to_lowercase();
        Vec::from_iter(stem.split(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty())).join("_")
    }

    /// Returns the option that sets a field of the action.
    pub fn source_of(&self, field: &str) -> String {
        let parameter = field.split('.').nth(1).and_then(|index| self.param.get(index.parse::<usize>().ok()?));
        match (field, parameter) {
            (_, Some(parameter)) if field.ends_with("passed_as") => format!("--pass {}", parameter.name),
            (_, Some(parameter)) => format!("--param {}", parameter.name),
            ("script", _) => self.script.display().to_string(),
            ("remote.hosts", _) => "--hosts".to_owned(),
            ("remote.key_setting", _) => "--key-setting".to_owned(),
            _ => format!("--{field}"),
        }
    }
}
