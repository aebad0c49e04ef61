//! Generates commands with a caller's value in them, and runs each as an administrator and as a user with a share. The
//! administrator's run shows what a real shell makes of the value, and so what the other user's run must do.

use std::collections::BTreeMap;
use std::os::unix::fs::PermissionsExt;

use anyhow::Result;
use e2e::repo::manifest;
use futures::{StreamExt, TryStreamExt, stream};
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use serde_json::{Value, json};
use test_support::quick_or_full;

use super::{Site, fixed, one_task};

const SEED: u64 = 113;
const RANDOM_VALUES_PER_COMMAND: usize = 6;
/// The output of the program `ran`. No value can be turned into it.
const MARKER: &str = "EXECUTED";

/// Writes each of its arguments to the file of the run.
const PRINTER: &str = "#!/bin/sh\nprintf '%s\\036' \"$@\" >>\"$LOG\"\n";

/// Expressions of the value `X`: in Jinja, and in YAQL.
const EXPRESSIONS: [(&str, &str); 10] = [
    ("X", "X"),
    ("X | lower", "X.toLower()"),
    ("X | trim", "X.trim()"),
    ("X.split(',')[-1]", "X.split(',').last()"),
    ("X | replace('v', '')", "X.replace('v', '')"),
    ("X[1:]", "X.substring(1)"),
    ("(X ~ '.log')", "(X + '.log')"),
    ("(X or 'none')", "coalesce(X, 'none')"),
    ("('%s/a' % X)", "concat(X, '/a')"),
    ("[X, 'b'] | join('+')", "[X, 'b'].join('+')"),
];

/// The shell's text around a tag, and whether the tag quotes.
const PLACES: [(&str, bool); 8] = [
    ("TAG", false),
    ("TAG", true),
    ("TAG", true),
    ("'TAG'", false),
    ("\"TAG\"", false),
    ("\"TAG\"", true),
    ("name=TAG", true),
    ("\"$(printf %s TAG)\"", true),
];

const CARRIERS: [&str; 9] = ["default", "loop", "jinja", "yaql", "expression", "nested", "chain", "steps", "mistral"];

const PIECES: [&str; 32] = [
    "a", "web-1", "Müller", "v", "1.2", "/srv/app", "*", "-1day", "-f", "--force", ",", " ", "=", "|", ";", "&", "'",
    "\"", "\\", "#", "$", "(", ")", "\n", "<", "{", "}", "; ran", ";RAN", "$(ran)", "`ran`", "';ran;'",
];

/// Every command also gets one of each group, which some expressions and places turn into an option or code.
const AIMED: [&[&str]; 3] =
    [&["-f", "--force"], &["v-f", "a,-f", " -f", "a -f"], &["a;ran", "a';RAN;'", "a$(ran)", "a\";ran;\""]];

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Meaning {
    OneArgument,
    SeveralArguments,
    Option,
    Code,
}

struct Command {
    action: String,
    carrier: &'static str,
    place: (&'static str, bool),
    expression: (&'static str, &'static str),
}

impl Command {
    /// Returns the command line for a template in which `variable` has the value. Its own pipe must never count.
    fn line(&self, variable: &str, is_yaql: bool) -> String {
        let (place, quotes) = self.place;
        let expression = if is_yaql { self.expression.1 } else { self.expression.0 }.replace('X', variable);
        let tag = match (is_yaql, quotes) {
            (true, true) => format!("<% shell_quote({expression}) %>"),
            (true, false) => format!("<% {expression} %>"),
            (false, true) => format!("{{{{ ({expression}) | shell_quote }}}}"),
            (false, false) => format!("{{{{ {expression} }}}}"),
        };
        format!("set -uf; arguments first {} last | cat -u", place.replace("TAG", &tag))
    }

    /// Returns the command line as one YAQL expression.
    fn concatenation(&self) -> String {
        let line = self.line("ctx(x)", true);
        let (before, rest) = line.split_once("<% ").unwrap();
        let (expression, after) = rest.split_once(" %>").unwrap();
        format!("<% `{before}` + {expression} + `{after}` %>")
    }

    fn write(&self, site: &Site) -> Result<()> {
        let name = &self.action;
        let parameters = json!({"x": {"type": "string"}, "log": {"type": "string"}});
        let file = |runner: &str, definition: Value| {
            site.write(&format!("ops/actions/workflows/{name}.yaml"), format!("{definition:#}"))?;
            site.action(name, runner, &format!("workflows/{name}.yaml"), parameters.clone())
        };
        let orquesta = |mut definition: Value| {
            definition["version"] = json!(1.0);
            definition["input"] = json!(["x", "log"]);
            file("orquesta", definition)
        };
        let local = |cmd: String, log: &str| json!({"cmd": cmd, "env": {"LOG": log}});
        let task = |cmd: String| one_task("core.local", local(cmd, "<% ctx(log) %>"));
        let direct = |cmd: String| {
            let mut all = parameters.clone();
            all["cmd"] = fixed(cmd);
            all["env"] = fixed(json!({"LOG": "{{ log }}"}));
            site.action(name, "local-shell-cmd", "", all)
        };
        match self.carrier {
            "default" => direct(self.line("x", false)),
            "loop" => direct(format!("{{% for each in [x] %}}{}{{% endfor %}}", self.line("each", false))),
            "jinja" => orquesta(task(self.line("ctx().x", false))),
            "yaql" => orquesta(task(self.line("ctx(x)", true))),
            "expression" => orquesta(task(self.concatenation())),
            "nested" => orquesta(one_task(
                "ops.inner",
                json!({"x": {"cmd": self.line("ctx(x)", true), "log": "<% ctx(log) %>"}}),
            )),
            "chain" => {
                let node = json!({"name": "a", "ref": "core.local", "parameters": local("{{ line }}".to_owned(), "{{ log }}")});
                file("action-chain", json!({"vars": {"line": self.line("x", false)}, "chain": [node]}))
            }
            "steps" => {
                let step =
                    json!({"name": "a", "action": "core.local", "input": local(self.line("item", false), "{{ log }}")});
                let steps = json!([{"name": "each", "for_each": ["{{ x }}"], "steps": [step]}]);
                site.write(
                    &format!("ops/actions/{name}.yaml"),
                    format!("{:#}", json!({"name": name, "parameters": parameters, "steps": steps})),
                )
            }
            _ => {
                let tasks =
                    json!({"a": {"action": "core.local", "input": local("<% $.line %>".to_owned(), "<% $.log %>")}});
                let workflow = json!({"input": ["x", "log"], "vars": {"line": self.line("$.x", true)}, "tasks": tasks});
                file("mistral-v2", json!({"version": "2.0", format!("ops.{name}"): workflow}))
            }
        }
    }
}

/// Returns what the shell has made of the value, from the arguments of each call of the printer.
fn meaning(log: &str, is_clean: bool) -> Meaning {
    let arguments = Vec::from_iter(log.split_terminator('\u{1e}'));
    let is_option = |word: &&str| {
        let name = word.strip_prefix("--").or_else(|| word.strip_prefix('-'));
        name.is_some_and(|name| name.starts_with(char::is_alphabetic))
    };
    match arguments.as_slice() {
        ["first", inside @ .., "last"] if is_clean && !inside.contains(&MARKER) => match inside {
            _ if inside.iter().any(is_option) => Meaning::Option,
            [_] => Meaning::OneArgument,
            _ => Meaning::SeveralArguments,
        },
        _ => Meaning::Code,
    }
}

struct Trial<'a> {
    command: &'a Command,
    value: String,
    meaning: Meaning,
    /// The reason why the user with the share was refused.
    refusal: Option<&'static str>,
}

async fn try_value<'a>(site: &Site, command: &'a Command, value: String, number: usize) -> Result<Trial<'a>> {
    let action = format!("ops.{}", command.action);
    let run = async |user, name: &str| {
        let log = site.path(&format!("logs/{name}{number}"));
        let outcome = site.outcome(user, &action, json!({"x": value, "log": log})).await?.to_string();
        anyhow::Ok((outcome, std::fs::read_to_string(log).unwrap_or_default()))
    };
    let (outcome, expected) = run(&site.admin, "admin").await?;
    let (answer, printed) = run(&site.ana, "ana").await?;
    let refusal = ["as code", "as an option"].into_iter().find(|reason| answer.contains(reason));
    let mut seen = [&printed, &expected].map(|log| Vec::from_iter(log.split('\u{1e}')));
    // The commands of a pipeline run at the same time.
    seen.iter_mut().for_each(|arguments| arguments.sort_unstable());
    match refusal {
        Some(_) => assert_eq!(printed, "", "{value:?} was refused, but ran"),
        None => assert_eq!(seen[0], seen[1], "{value:?} in {}: {answer}", command.line("x", false)),
    }
    let is_clean = !outcome.contains("line 1:") && !outcome.contains("line 2:");
    Ok(Trial { command, meaning: meaning(&expected, is_clean), refusal, value })
}

#[tokio::test(flavor = "multi_thread")]
async fn code_and_options_are_refused_and_single_arguments_are_accepted() -> Result<()> {
    let programs = tempfile::tempdir()?;
    for (name, script) in [("arguments", PRINTER), ("ran", &format!("#!/bin/sh\narguments {MARKER}\n"))] {
        e2e::repo::write(programs.path(), name, script)?;
        std::fs::set_permissions(programs.path().join(name), PermissionsExt::from_mode(0o755))?;
    }
    std::fs::set_permissions(&programs, PermissionsExt::from_mode(0o755))?;
    let path = format!("{}:{}", programs.path().display(), std::env::var("PATH")?);
    let Some(site) = Site::start(&[("PATH", &path)]).await? else { return Ok(()) };
    std::fs::create_dir(site.path("logs"))?;
    std::fs::set_permissions(site.path("logs"), PermissionsExt::from_mode(0o777))?;

    let mut random = StdRng::seed_from_u64(quick_or_full(SEED, test_support::seed()));
    let count = CARRIERS.len() * quick_or_full(2, 16);
    let commands = Vec::from_iter((0..count).map(|number| Command {
        action: format!("command{number}"),
        carrier: CARRIERS[number % CARRIERS.len()],
        place: *PLACES.choose(&mut random).unwrap(),
        expression: *EXPRESSIONS.choose(&mut random).unwrap(),
    }));
    site.write("ops/pack.yaml", manifest("ops", "1.0.0", "edition: 2\n"))?;
    site.workflow(
        "inner",
        one_task("core.local", json!({"cmd": "<% ctx(x).cmd %>", "env": {"LOG": "<% ctx(x).log %>"}})),
    )?;
    commands.iter().try_for_each(|command| command.write(&site))?;
    site.st2("pack install ./ops")?;
    let mut cases = Vec::new();
    for command in &commands {
        site.share(&format!("ops.{}", command.action)).await?;
        cases.extend(AIMED.map(|group| (command, group.choose(&mut random).unwrap().to_string())));
        let value = || (0..random.random_range(1..4)).map(|_| *PIECES.choose(&mut random).unwrap()).collect();
        // A request evaluates the templates in its own parameters.
        let is_plain = |value: &String| !value.contains("{{") && !value.contains("{#");
        cases.extend(
            std::iter::repeat_with(value)
                .filter(is_plain)
                .take(RANDOM_VALUES_PER_COMMAND)
                .map(|value| (command, value)),
        );
    }

    let trials = stream::iter(cases.into_iter().enumerate())
        .map(|(number, (command, value))| try_value(&site, command, value, number));
    let trials: Vec<Trial<'_>> = trials.buffer_unordered(4).try_collect().await?;
    let mut counts = BTreeMap::<_, usize>::new();
    trials.iter().for_each(|trial| *counts.entry((trial.meaning, trial.refusal)).or_default() += 1);
    let list = |is_listed: &dyn Fn(&Trial<'_>) -> bool| {
        let show = |trial: &Trial<'_>| {
            format!("{:?} in {} ({})", trial.value, trial.command.line("x", false), trial.command.carrier)
        };
        Vec::from_iter(trials.iter().filter(|trial| is_listed(trial)).map(show))
    };
    let let_through = list(&|trial| trial.meaning >= Meaning::Option && trial.refusal.is_none());
    let refused = list(&|trial| trial.meaning == Meaning::OneArgument && trial.refusal.is_some());
    println!("by meaning and refusal: {counts:#?}\nsingle arguments that were refused: {refused:#?}");
    assert!(let_through.is_empty(), "{let_through:#?}");
    let total = |meaning| trials.iter().filter(|trial| trial.meaning == meaning).count();
    assert!(refused.len() * 20 <= total(Meaning::OneArgument), "more than 5 % of the single arguments were refused");
    assert!(
        [Meaning::OneArgument, Meaning::Option, Meaning::Code].into_iter().all(|meaning| total(meaning) >= 5),
        "{counts:?}"
    );
    Ok(())
}
