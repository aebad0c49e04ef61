//! The schemas of a script's own parameters.

use std::collections::{BTreeMap, BTreeSet};

use api::script_actions::{ScriptParameter, ScriptParameterType};
use model::Object;
use model::schema::Passing;
use serde_json::{Number, Value, json};

use super::problems::Problems;
use super::script::Script;
use super::settings::setting_template;
use super::{filled, is_identifier, is_word, title_from};
use crate::lint::{EVENT_VARIABLES, PARAMETER_VARIABLES};
use crate::secret_names::suggests_secret;

/// Variables that shells, interpreters or sudo set, drop or obey. Through some, a caller could run other code.
const SYSTEM_VARIABLES: &str = "_ BASH BASHOPTS BASHPID CDPATH ENV EUID FPATH GCONV_PATH GLIBC_TUNABLES GLOBIGNORE GROUPS \
    HOME HOSTALIASES IFS JAVA_TOOL_OPTIONS LANG LANGUAGE LINENO LOCALDOMAIN LOCPATH LOGNAME NLSPATH NODE_OPTIONS OLDPWD \
    OPTARG OPTIND PATH PERL5LIB PERL5OPT PERLLIB PPID PS1 PS2 PS4 PWD RANDOM RUBYLIB RUBYOPT SECONDS SHELL SHELLOPTS SHLVL \
    TERM TMPDIR UID USER ZDOTDIR";
const SYSTEM_PREFIXES: [&str; 6] = ["BASH_", "LC_", "LD_", "SQUALL_", "ST2_", "SUDO_"];

/// Returns the schemas by name. `runner` has those of the runner's parameters.
pub fn schemas(parameters: &[ScriptParameter], runner: &Object, script: &Script, problems: &mut Problems) -> Object {
    let ways = Vec::from_iter(
        parameters
            .iter()
            .map(|one| filled(&one.passed_as).map_or_else(|| one.name.to_ascii_uppercase(), str::to_owned)),
    );
    let (mut schemas, mut taken) = (Object::new(), BTreeMap::new());
    for (index, (parameter, way)) in parameters.iter().zip(&ways).enumerate() {
        let field = |name: &str| format!("parameters.{index}.{name}");
        let has_name = problems.check(&field("name"), check_name(&parameter.name, &schemas, runner)).is_some();
        let mut schema = schema(parameter, &field, problems);
        if (has_name || filled(&parameter.passed_as).is_some())
            && let Some(passing) = problems.check(&field("passed_as"), parse_passing(way, parameter.kind))
        {
            match passing {
                Passing::Variable(name) => schema["env"] = name.into(),
                Passing::Option(option) => schema["option"] = option.into(),
                Passing::Position(position) => schema["position"] = position.into(),
            }
            if taken.insert(passing, field("passed_as")).is_some() {
                problems.error(&field("passed_as"), "Another parameter is already passed this way.");
            }
        }
        if parameter.kind == ScriptParameterType::String
            && parameter.choices.is_empty()
            && (suggests_secret(&parameter.name) || suggests_secret(way))
        {
            let advice = "This looks like a secret, and would be readable in every execution. Choose the type secret, and \
                          let the script read it from a variable.";
            problems.warn(&field("passed_as"), advice);
        }
        schemas.insert(parameter.name.clone(), schema);
    }
    for (passing, field) in &taken {
        match *passing {
            Passing::Position(at @ 1..) if !taken.contains_key(&Passing::Position(at - 1)) => {
                problems.error(field, format!("No parameter is passed as ${at}. Number the arguments without gaps."));
            }
            Passing::Variable(name) if !script.mentions(name) => problems.warn(
                field,
                format!("The script doesn't mention ${name}. Read that variable, or pass the value as $1 or --option."),
            ),
            _ => {}
        }
    }
    schemas
}

fn check_name(name: &str, others: &Object, runner: &Object) -> Result<(), String> {
    if !is_identifier(name) {
        Err("Enter a name of letters, digits and underscores that doesn't start with a digit.".to_owned())
    } else if others.contains_key(name) {
        Err("Another parameter has this name.".to_owned())
    } else if runner.contains_key(name) || PARAMETER_VARIABLES.contains(&name) || EVENT_VARIABLES.contains(&name) {
        Err(format!("Squall uses the name \"{name}\" itself. Choose another, such as target_{name}."))
    } else {
        Ok(())
    }
}

/// Reads `$NAME`, `$1` or `--option`. The dollar sign is optional, because it needs quotes in a command.
fn parse_passing(text: &str, kind: ScriptParameterType) -> Result<Passing<'_>, String> {
    let name = text.strip_prefix('$').unwrap_or(text);
    let name = name.strip_prefix('{').and_then(|name| name.strip_suffix('}')).unwrap_or(name);
    let option = text.strip_prefix("--").or_else(|| text.strip_prefix('-')).unwrap_or_default();
    let passing = match name.parse::<u8>() {
        Ok(number @ 1..) => Passing::Position(i64::from(number) - 1),
        _ if is_word(option, "-.") && option.starts_with(char::is_alphanumeric) => Passing::Option(text),
        _ if is_identifier(name) => Passing::Variable(name),
        _ => return Err("Enter a variable like $SITE, an argument like $1, or an option like --site.".to_owned()),
    };
    match passing {
        Passing::Variable(name) if is_system_variable(name) => Err(format!(
            "${name} has a meaning to the system. Pass the value in another variable, such as $TARGET_{name}."
        )),
        Passing::Option(_) | Passing::Position(_) if kind == ScriptParameterType::Secret => {
            Err("Pass a secret in a variable. Every user of a host can see the arguments of its processes.".to_owned())
        }
        passing => Ok(passing),
    }
}

fn is_system_variable(name: &str) -> bool {
    SYSTEM_VARIABLES.split(' ').any(|known| known == name)
        || SYSTEM_PREFIXES.iter().any(|prefix| name.starts_with(prefix))
        || (name.starts_with("PYTHON") && !name.contains('_'))
}

fn schema(parameter: &ScriptParameter, field: &dyn Fn(&str) -> String, problems: &mut Problems) -> Value {
    let ScriptParameter { kind, choices, .. } = parameter;
    let is_secret = *kind == ScriptParameterType::Secret;
    let mut schema = json!({"title": title_from(&parameter.name), "type": kind});
    if let Some(description) = problems.text(&field("description"), &parameter.description) {
        schema["description"] = description.into();
    }
    if is_secret {
        (schema["type"], schema["secret"]) = ("string".into(), true.into());
    }
    if !choices.is_empty() {
        if *kind != ScriptParameterType::String {
            problems.error(&field("choices"), "Only a string can have choices.");
        } else if BTreeSet::from_iter(choices).len() < choices.len() {
            problems.error(&field("choices"), "List each choice only once.");
        }
        schema["enum"] = json!(choices);
    }
    let default = problems.check(&field("default"), default_value(parameter)).flatten();
    match (filled(&parameter.setting), default) {
        (Some(_), _) if !is_secret => problems.error(&field("setting"), "Only a secret can come from a setting."),
        (Some(setting), _) => {
            schema["default"] = problems.check(&field("setting"), setting_template(setting)).into();
            schema["immutable"] = true.into();
        }
        (None, Some(default)) => schema["default"] = default,
        (None, None) if parameter.required => schema["required"] = true.into(),
        (None, None) => {}
    }
    if *kind != ScriptParameterType::File {
        schema["verbatim"] = true.into();
    }
    schema
}

fn default_value(parameter: &ScriptParameter) -> Result<Option<Value>, String> {
    let Some(text) = parameter.default.as_deref().filter(|text| !text.is_empty()) else {
        return Ok((parameter.kind == ScriptParameterType::Boolean).then_some(Value::Bool(false)));
    };
    let value = match parameter.kind {
        ScriptParameterType::String if ["{{", "{%", "<%", "${secret:"].iter().any(|start| text.contains(start)) => {
            Err("A default can't contain {{, {%, <% or ${secret:. Set this default in the script instead.")
        }
        ScriptParameterType::String
            if !parameter.choices.is_empty() && !parameter.choices.iter().any(|choice| choice == text) =>
        {
            Err("The default must be one of the choices.")
        }
        ScriptParameterType::String => Ok(text.into()),
        ScriptParameterType::Integer => text.trim().parse::<i64>().map(Value::from).or(Err("Enter a whole number.")),
        ScriptParameterType::Number => {
            text.trim().parse::<Number>().map(Value::Number).or(Err("Enter a number, such as 1.5."))
        }
        ScriptParameterType::Boolean => text.trim().parse::<bool>().map(Value::Bool).or(Err("Enter true or false.")),
        ScriptParameterType::Secret => Err("A default would be readable in the pack. Name a setting instead."),
        ScriptParameterType::File => Err("A file can't have a default."),
    };
    value.map(Some).map_err(str::to_owned)
}
