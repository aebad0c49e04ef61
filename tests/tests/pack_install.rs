//! A pack by another author, installed from a git repository with `st2`, runs unchanged.

use std::io::Write;
use std::path::Path;
use std::process::{Command, Output};
use std::time::Duration;

use anyhow::{Result, ensure};
use e2e::repo::{Repo, manifest, write};
use e2e::wheels::wheel;
use e2e::{Node, NodeOptions, binary, file_server};
use serde_json::json;

/// Files of the pack's first version.
const FILES: &[(&str, &str)] = &[
    (
        "pack.yaml",
        "---\nref: weatherman\nname: Weather Man\ndescription: Forecasts\nkeywords: [weather]\nversion: 1.2.0\n\
         python_versions: [\"3\"]\nauthor: A. Stranger\nemail: a@stranger.example\n",
    ),
    ("requirements.txt", "# nothing beyond what is there\n"),
    (
        "config.schema.yaml",
        "---\ncity:\n  type: string\n  required: true\n  default: Ghent\ntoken:\n  type: string\n  secret: true\n",
    ),
    ("actions/lib/__init__.py", ""),
    ("actions/lib/words.py", "def greet(city):\n    return 'sunny in ' + city\n"),
    (
        "actions/forecast.py",
        "from lib.words import greet\nfrom st2common.runners.base_action import Action\n\n\n\
         class Forecast(Action):\n    def run(self, days):\n        self.logger.info('looking')\n        \
         return (True, {'text': greet(self.config['city']), 'days': days})\n",
    ),
    (
        "actions/forecast.yaml",
        "---\nname: forecast\nrunner_type: python-script\nentry_point: forecast.py\nparameters:\n  days:\n    \
         type: integer\n    default: 3\n",
    ),
    ("actions/measure.sh", "#!/bin/sh\necho \"degrees=$1\"\n"),
    (
        "actions/measure.yaml",
        "---\nname: measure\nrunner_type: local-shell-script\nentry_point: measure.sh\nparameters:\n  degrees:\n    \
         type: integer\n    required: true\n    position: 0\n",
    ),
    // The file names StackStorm's own interpreter, which doesn't exist here.
    (
        "actions/count.py",
        "#!/opt/stackstorm/st2/bin/python -u\nimport sys\nimport st2common\nprint(len(sys.argv[1]))\n",
    ),
    (
        "actions/count.yaml",
        "---\nname: count\nrunner_type: local-shell-script\nentry_point: count.py\nparameters:\n  word:\n    \
         type: string\n    position: 0\n",
    ),
    (
        "actions/say.yaml",
        "---\nname: say\nrunner_type: local-shell-cmd\nparameters:\n  what:\n    type: string\n    default: hi\n  cmd:\n    \
         immutable: true\n    default: echo {{ what }}\n",
    ),
    (
        "sensors/storm.py",
        "from st2reactor.sensor.base import PollingSensor\n\n\nclass StormSensor(PollingSensor):\n    \
         def setup(self):\n        pass\n\n    def poll(self):\n        \
         self.sensor_service.dispatch(trigger='weatherman.storm', payload={'strength': 9})\n\n    \
         def cleanup(self):\n        pass\n\n    def add_trigger(self, trigger):\n        pass\n\n    \
         def update_trigger(self, trigger):\n        pass\n\n    def remove_trigger(self, trigger):\n        pass\n",
    ),
    (
        "sensors/storm.yaml",
        "---\nclass_name: StormSensor\nentry_point: storm.py\npoll_interval: 4\ntrigger_types:\n  - name: storm\n    \
         payload_schema:\n      type: object\n      properties:\n        strength:\n          type: integer\n",
    ),
    (
        "rules/warn.yaml",
        "---\nname: warn\nenabled: true\ntrigger:\n  type: weatherman.storm\ncriteria:\n  trigger.strength:\n    \
         type: gt\n    pattern: 5\naction:\n  ref: weatherman.say\n  parameters:\n    \
         what: \"storm {{ trigger.strength }}\"\n",
    ),
    (
        "aliases/forecast.yaml",
        "---\nname: forecast\naction_ref: weatherman.forecast\nformats:\n  - forecast for {{ days }} days\n",
    ),
    (
        "policies/say.yaml",
        "---\nname: say.concurrency\nresource_ref: weatherman.say\npolicy_type: action.concurrency\nparameters:\n  \
         threshold: 2\n",
    ),
];

/// Creates the pack's repository: 1.2.0 with a tag, then an invalid commit, then 1.3.0 on main.
fn repository(root: &Path) -> Result<Repo> {
    let repo = Repo::new(root.join("stackstorm-weatherman"))?;
    for (path, text) in FILES {
        repo.write(path, text)?;
    }
    repo.commit("one")?;
    repo.git(&["tag", "v1.2.0"])?;
    repo.git(&["checkout", "--quiet", "-b", "broken"])?;
    repo.write("rules/worse.yaml", "---\nname: worse\nno_such_key: 1\n")?;
    repo.write("actions/measure.sh", "#!/bin/sh\necho broken\n")?;
    repo.commit("bad")?;
    repo.git(&["checkout", "--quiet", "main"])?;
    repo.write("pack.yaml", &FILES[0].1.replace("1.2.0", "1.3.0"))?;
    repo.write("actions/measure.sh", "#!/bin/sh\necho \"kelvin=$1\"\n")?;
    repo.commit("two")?;
    Ok(repo)
}

fn st2(program: &Path, node: &Node, token: &str, args: &[&str]) -> Result<Output> {
    Ok(Command::new(program)
        .args(args)
        .env("ST2_AUTH_TOKEN", token)
        .env("ST2_API_URL", format!("{}/api/v1", node.base))
        .env("ST2_STREAM_URL", format!("{}/stream/v1", node.base))
        .env("ST2_AUTH_URL", format!("{}/auth", node.base))
        .env("ST2_CONFIG_FILE", node.data_dir.join("no-settings"))
        .output()?)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_strangers_pack_installs_and_runs() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let repo = repository(dir.path())?;
    let node = Node::start_with(NodeOptions::default()).await?;
    std::fs::write(node.data_dir.join("no-settings"), "")?;
    let api = node.admin().await?;
    let token = api.token.clone();
    let address = format!("file://{}=1.2.0", repo.path.display());
    let done = st2(&binary("st2"), &node, &token, &["pack", "install", &address])?;
    let text = String::from_utf8_lossy(&done.stdout).into_owned();
    ensure!(done.status.success(), "{text}{}", String::from_utf8_lossy(&done.stderr));
    assert!(text.contains("weatherman") && text.contains("1.2.0"), "{text}");
    // The execution's output lists the steps, including the creation of the virtualenv.
    let installs = api.get("/v1/executions?action=packs.install&limit=1").await?;
    let id = installs[0]["id"].as_str().unwrap_or_default();
    let output = api.get_raw(&format!("/v1/executions/{id}/output")).await?.text;
    for part in ["cloning", "distributing weatherman", "registering"] {
        assert!(output.contains(part), "{part} is missing:\n{output}");
    }

    for (action, parameters, pointer, expected) in [
        ("weatherman.forecast", json!({}), "/result/result/text", json!("sunny in Ghent")),
        ("weatherman.measure", json!({"degrees": 21}), "/result/stdout", json!("degrees=21")),
        ("weatherman.say", json!({"what": "hello"}), "/result/stdout", json!("hello")),
        ("weatherman.count", json!({"word": "storm"}), "/result/stdout", json!(5)),
        ("weatherman.count", json!({"word": "storms", "sudo": true}), "/result/stdout", json!(6)),
    ] {
        // Another user's sudo may ask for a password.
        if parameters["sudo"] == true && !nix::unistd::geteuid().is_root() {
            reference::skip(reference::Missing::Root);
            continue;
        }
        let id = api.run(action, parameters).await?;
        let execution = api.finished(&id, Duration::from_secs(60)).await;
        assert_eq!(execution.pointer(pointer), Some(&expected), "{action}: {}", execution["result"]);
    }
    // The sensor's event triggers the rule.
    let deadline = std::time::Instant::now() + Duration::from_secs(60);
    loop {
        let fired = api.get("/v1/executions?rule=warn&status=succeeded&limit=1").await?;
        if fired.as_array().is_some_and(|fired| !fired.is_empty()) {
            break;
        }
        if std::time::Instant::now() > deadline {
            let sensor = api.get("/v1/sensortypes/weatherman.StormSensor").await?;
            let events = api.get("/v1/triggerinstances?trigger=weatherman.storm&limit=1").await?;
            panic!("the sensor's event never came through: {sensor} {events}\n{}", node.log());
        }
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    assert_eq!(api.get("/v1/actionalias/weatherman.forecast").await?["action_ref"], "weatherman.forecast");
    assert_eq!(api.get("/v1/policies/weatherman.say.concurrency").await?["parameters"]["threshold"], 2);

    // An invalid revision changes nothing.
    let bad =
        st2(&binary("st2"), &node, &token, &["pack", "install", &format!("file://{}=broken", repo.path.display())])?;
    assert_eq!(bad.status.code(), Some(1));
    assert!(String::from_utf8_lossy(&bad.stdout).contains("no_such_key"), "{}", String::from_utf8_lossy(&bad.stdout));
    let id = api.run("weatherman.measure", json!({"degrees": 5})).await?;
    assert_eq!(api.finished(&id, Duration::from_secs(60)).await["result"]["stdout"], "degrees=5");
    assert_eq!(api.get("/v1/packs/weatherman").await?["version"], "1.2.0");

    // An update is active at once.
    let id = api.run("packs.install", json!({"packs": [format!("file://{}", repo.path.display())]})).await?;
    let update = api.finished(&id, Duration::from_secs(60)).await;
    assert_eq!(update["result"]["output"]["packs_list"], json!(["weatherman"]), "{}", update["result"]);
    let id = api.run("weatherman.measure", json!({"degrees": 5})).await?;
    assert_eq!(api.finished(&id, Duration::from_secs(60)).await["result"]["stdout"], "kelvin=5");

    let gone = st2(&binary("st2"), &node, &token, &["pack", "remove", "weatherman"])?;
    ensure!(gone.status.success(), "{}", String::from_utf8_lossy(&gone.stdout));
    assert!(api.get("/v1/packs/weatherman").await.is_err());
    assert!(!api.get("/v1/sensor_states").await?.to_string().contains("weatherman"));
    assert!(!node.data_dir.join("packs/weatherman").exists());
    Ok(())
}

/// Requirements are installed from the index in pip's configuration.
#[tokio::test(flavor = "multi_thread")]
async fn requirements_come_from_the_index_that_pip_knows() -> Result<()> {
    let dir = tempfile::tempdir()?;
    for (name, version, text) in
        [("six", "1.17.0", "text_type = str"), ("skies", "1.0.0", "WORD = 'grey'"), ("skies", "2.0.0", "WORD = 'blue'")]
    {
        let directory = dir.path().join("simple").join(name);
        wheel(&directory, name, version, text)?;
        let mut list = std::fs::File::options().create(true).append(true).open(directory.join("index.html"))?;
        let file = format!("{name}-{version}-py3-none-any.whl");
        writeln!(list, "<a href=\"{file}\">{file}</a>")?;
    }
    let pack = dir.path().join("watcher");
    write(&pack, "pack.yaml", &manifest("watcher", "1.0.0", ""))?;
    write(&pack, "requirements.txt", "skies<2\n")?;
    write(&pack, "actions/look.yaml", "name: look\nrunner_type: python-script\nentry_point: look.py\n")?;
    let python = "import skies\nfrom st2common.runners.base_action import Action\n\n\nclass Look(Action):\n    \
                  def run(self):\n        return skies.WORD\n";
    write(&pack, "actions/look.py", python)?;
    let index = format!("{}/simple/", file_server::serve(dir.path().to_owned())?);
    let env = vec![("PIP_INDEX_URL".to_owned(), index), ("PIP_FIND_LINKS".to_owned(), String::new())];
    let node = Node::start_with(NodeOptions { env }).await?;
    let api = node.admin().await?;
    let id = api.run("packs.install", json!({"packs": [pack]})).await?;
    // Creating a virtualenv is slow on a busy machine.
    let done = api.finished(&id, Duration::from_secs(500)).await;
    assert_eq!(done["status"], "succeeded", "{}", done["result"]);
    let id = api.run("watcher.look", json!({})).await?;
    let execution = api.finished(&id, Duration::from_secs(60)).await;
    assert_eq!(execution["result"]["result"], "grey", "{}", execution["result"]);
    Ok(())
}

/// If uv is installed, it creates the virtualenvs, and they serve actions like those of pip.
#[tokio::test(flavor = "multi_thread")]
async fn virtualenvs_are_made_with_uv_where_it_is() -> Result<()> {
    let installed = tokio::task::spawn_blocking(|| e2e::programs("uv-venv", &["uv==0.13.9"])).await??;
    let Some(programs) = installed else { return Ok(()) };
    let dir = tempfile::tempdir()?;
    let repo = repository(dir.path())?;
    repo.write("requirements.txt", "skies\n")?;
    // Every virtualenv also gets six.
    repo.write("actions/lib/__init__.py", "import six\nimport skies\n")?;
    repo.commit("with a package")?;
    let wheels = dir.path().join("wheels");
    wheel(&wheels, "skies", "1.0.0", "WORD = 'grey'")?;
    let path = format!("{}:{}", programs.display(), std::env::var("PATH").unwrap_or_default());
    // The same package directories that pip uses on this machine.
    let find = std::env::var("PIP_FIND_LINKS").unwrap_or_default();
    let links = [wheels.display().to_string(), find].into_iter().filter(|link| !link.is_empty());
    let settings = dir.path().join("uv.toml");
    std::fs::write(&settings, format!("find-links = {:?}\n", links.collect::<Vec<_>>()))?;
    let env = vec![("PATH".to_owned(), path), ("UV_CONFIG_FILE".to_owned(), settings.display().to_string())];
    let node = Node::start_with(NodeOptions { env }).await?;
    let api = node.admin().await?;
    let id = api.run("packs.install", json!({"packs": [format!("file://{}", repo.path.display())]})).await?;
    let done = api.finished(&id, Duration::from_secs(120)).await;
    assert_eq!(done["status"], "succeeded", "{}", done["result"]);
    let output = api.get_raw(&format!("/v1/executions/{id}/output")).await?.text;
    assert!(output.contains("creating the virtualenv of weatherman with uv"), "{output}");
    assert!(output.contains("Bytecode compiled"), "{output}");
    let id = api.run("weatherman.forecast", json!({})).await?;
    let execution = api.finished(&id, Duration::from_secs(60)).await;
    assert_eq!(execution["result"]["result"]["text"], "sunny in Ghent", "{}", execution["result"]);
    Ok(())
}
