//! Reads the layers of the configuration, and turns errors into helpful messages.

use std::net::SocketAddr;
use std::path::Path;

use figment::error::{Actual, Kind};
use figment::providers::{Env, Serialized};
use figment::value::{Dict, Map, Value};
use figment::{Figment, Metadata, Profile, Provider};

use super::check::check;
use super::sources::in_file;
use super::{Config, ConfigError, Listen, Sources};

/// Prefixes of `SQUALL_…` environment variables that are not configuration.
const OTHER_VARIABLES: [&str; 4] = ["admin_password", "output_dir", "shared", "test"];

/// Loads the configuration: the defaults, overridden by the file and by `SQUALL_<SECTION>__<KEY>`.
pub fn load(file: Option<&Path>) -> Result<Config, ConfigError> {
    let mut given = Figment::new();
    if let Some(path) = file {
        let unread = |error: String| ConfigError::Message(format!("can't read {}: {error}", path.display()));
        let text = model::text::decode(std::fs::read(path).map_err(|error| unread(error.to_string()))?);
        let text = text.map_err(|error| unread(error.to_string()))?;
        let table = toml::from_str(&text).map_err(|error| unreadable(path, &text, &error))?;
        given = given.merge(File { path, table });
    }
    let environment = Env::prefixed("SQUALL_")
        .filter(|key| !OTHER_VARIABLES.iter().any(|other| key.as_str().to_ascii_lowercase().starts_with(other)))
        .filter(|key| !is_service_link(&format!("SQUALL_{}", key.as_str().to_ascii_uppercase())))
        .split("__");
    let mut sources = Sources::new(file);
    environment.iter().for_each(|(key, text)| sources.add_variable(key.as_str(), &text));
    let secrets = environment.iter().map(|(key, text)| (key.to_string(), text));
    let given = with_secrets(given.merge(&environment), secrets);
    let mut defaults = Config::default();
    if given.contains("listen") {
        // If any address is given, the default addresses don't apply: otherwise they could not be turned off.
        defaults.listen = Listen::default();
    }
    let layers = Figment::from(Serialized::defaults(defaults)).merge(given);
    let config: Config = layers.extract().map_err(|error| explain(&error, &sources))?;
    let config = Config { sources, ..config };
    config.located(check(&config))?;
    Ok(config)
}

/// Returns `true` for a variable that Kubernetes sets for a Service whose name begins with `squall`, such as
/// `SQUALL_PORT_8080_TCP`.
fn is_service_link(variable: &str) -> bool {
    let mut ends = variable.match_indices("_PORT").chain(variable.match_indices("_SERVICE_"));
    !variable.contains("__")
        && ends.any(|(end, _)| std::env::var_os(format!("{}_SERVICE_HOST", &variable[..end])).is_some())
}

/// Loads the configuration with this file, by default the one that packages install; `None` if there is neither.
pub fn load_installed(file: Option<&Path>) -> Result<Option<Config>, ConfigError> {
    let installed = Path::new("/etc/squall/squall.toml");
    let file = file.or_else(|| installed.is_file().then_some(installed));
    file.map(|file| load(Some(file))).transpose()
}

/// Returns the configuration of a node on this host: the one with this data directory, or else with this file, by default
/// the one that packages install. `None` if there is neither.
pub fn load_local(data_dir: Option<&Path>, file: Option<&Path>) -> Result<Option<Config>, ConfigError> {
    let Some(data_dir) = data_dir else { return load_installed(file) };
    let mut config = load(None)?;
    config.node.data_dir = data_dir.to_owned();
    Ok(Some(config))
}

/// A configuration file that is already parsed, because the errors of figment's own parser show whole lines.
struct File<'a> {
    path: &'a Path,
    table: toml::Table,
}

impl Provider for File<'_> {
    fn metadata(&self) -> Metadata {
        Metadata::from("TOML file", self.path)
    }

    fn data(&self) -> figment::Result<Map<Profile, Dict>> {
        Serialized::defaults(&self.table).data()
    }
}

/// Restores secrets from the environment to their exact text: figment turns `0123` into a number, and `[x]` into a
/// list.
fn with_secrets(given: Figment, variables: impl Iterator<Item = (String, String)>) -> Figment {
    let is_secret = |key: &str| {
        key.starts_with("telemetry.otlp_headers.")
            || ["password", "secret", "token"].iter().any(|end| key.ends_with(end))
    };
    let is_changed = |text: &str| match text.parse::<Value>() {
        // A quoted value is text already. One that figment can't parse loses the spaces around it.
        Ok(Value::String(_, parsed)) => {
            parsed == text.trim() && (parsed.contains([',', '[', ']', '{', '}']) || parsed.starts_with(['"', '\'']))
        }
        _ => true,
    };
    variables.filter(|(key, text)| is_secret(key) && is_changed(text)).fold(given, Figment::merge)
}

/// Reports a syntax error with the number of the line instead of the line itself, which may contain a password.
fn unreadable(path: &Path, text: &str, error: &toml::de::Error) -> ConfigError {
    let before = error.span().and_then(|span| text.get(..span.start)).unwrap_or_default();
    let line = before.matches('\n').count() + 1;
    let suspect = text.lines().nth(line - 1).and_then(pycompat::invisible::first);
    let hint = suspect.map(|character| format!(" (the line has {character}; replace it with a plain space)"));
    ConfigError::Message(format!("{}, line {line}: {}{}", path.display(), error.message(), hint.unwrap_or_default()))
}

fn explain(errors: &figment::Error, sources: &Sources) -> ConfigError {
    let texts: Vec<String> = errors.clone().into_iter().map(|error| explain_one(&error, sources)).collect();
    ConfigError::Message(texts.join("\n"))
}

fn explain_one(error: &figment::Error, sources: &Sources) -> String {
    let mut origins = error.origins().iter().filter_map(|origin| origin.metadata.source.as_ref());
    let file = origins.find_map(|source| source.file_path());
    let place = |key: &str| file.map_or_else(|| sources.place_of_override(key), in_file);
    let path = error.path.join(".");
    let key = format!("key `{path}` ({})", place(&path));
    match &error.kind {
        Kind::UnknownField(field, known) => {
            let mut path = error.path.clone();
            if path.last() != Some(field) {
                path.push(field.clone());
            }
            path.pop();
            let prefix: String = path.iter().map(|part| format!("{part}.")).collect();
            let hint = nearest(field, known).map_or_else(
                || format!("known keys: {}", known.join(", ")),
                |near| format!("did you mean `{prefix}{near}`?"),
            );
            let path = format!("{prefix}{field}");
            format!("unknown key `{path}` ({}): {hint}", place(&path))
        }
        // Leaves out the value, which may be a secret, for example a URL in place of a list of URLs, or text in place
        // of a section.
        Kind::InvalidType(found, expected) => format!("{key}: must be {}, not {}", allowed(expected), kind_of(found)),
        // The type is right, but the number is too large or too small.
        Kind::InvalidValue(_, expected) => format!("{key}: must be {}", allowed(expected)),
        Kind::Message(text) if text == NO_ADDRESS => format!("{key}: must be {ADDRESS}"),
        kind => format!("{key}: {kind}"),
    }
}

/// Describes the values of a type that serde names.
fn allowed(expected: &str) -> &str {
    match expected {
        "usize" | "u64" => "a whole number that isn't negative",
        "u32" => "a whole number from 0 to 4294967295",
        "u16" => "a whole number from 0 to 65535",
        "u8" => "a whole number from 0 to 255",
        "f64" => "a number",
        "socket address" => ADDRESS,
        section if section.starts_with("struct ") => "a section",
        other => other,
    }
}

/// The standard library's error for text that is not an address.
const NO_ADDRESS: &str = "invalid socket address syntax";
const ADDRESS: &str = "an IP address and a port, such as 127.0.0.1:8080 or [::1]:8080";

/// Parses an address from the command line.
pub fn parse_address(text: &str) -> Result<SocketAddr, String> {
    text.parse().map_err(|_| format!("must be {ADDRESS}"))
}

const fn kind_of(found: &Actual) -> &'static str {
    match found {
        Actual::Bool(_) => "a boolean",
        Actual::Unsigned(_) | Actual::Signed(_) => "a number",
        Actual::Float(_) => "a number with a decimal point",
        Actual::Char(_) | Actual::Str(_) => "a string",
        Actual::Seq => "a sequence",
        Actual::Map => "a map",
        _ => "this",
    }
}

/// Returns the known key with the most similar spelling, if one is close enough.
fn nearest<'a>(given: &str, known: &[&'a str]) -> Option<&'a str> {
    let scored = known.iter().map(|candidate| (strsim::jaro_winkler(given, candidate), *candidate));
    let best = scored.max_by(|a, b| a.0.total_cmp(&b.0))?;
    (best.0 > 0.7).then_some(best.1)
}

#[cfg(test)]
mod tests {
    use std::path::PathBuf;

    use super::*;

    fn load_text(text: &str) -> Result<Config, ConfigError> {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("squall.toml");
        std::fs::write(&path, text).unwrap();
        load(Some(&path))
    }

    #[test]
    fn the_file_overrides_defaults() {
        let config = load_text("[node]\ndata_dir = '/srv/squall'\n[timers]\ncatch_up_window = '5m'\n").unwrap();
        assert_eq!(config.node.data_dir, PathBuf::from("/srv/squall"));
        assert_eq!(config.timers.catch_up_window, model::ConfigDuration::secs(300));
        assert_eq!(config.runners, Config::default().runners);
    }

    #[test]
    fn one_address_is_the_only_one() {
        let config = load_text("[listen]\ncombined = '127.0.0.1:80'\n").unwrap();
        assert!(config.listen.combined.is_some() && config.listen.auth.is_none() && config.listen.api.is_none());
        assert_eq!(load_text("").unwrap().listen, Config::default().listen);
    }

    #[test]
    fn unknown_keys_name_the_nearest() {
        let error = load_text("[node]\ndata_dri = '/srv'\n").unwrap_err().to_string();
        assert!(error.contains("unknown key `node.data_dri`"), "{error}");
        assert!(error.contains("did you mean `node.data_dir`?"), "{error}");
        let error = load_text("[nodes]\nx = 1\n").unwrap_err().to_string();
        assert!(error.contains("did you mean `node`?"), "{error}");
    }

    #[test]
    fn wrong_values_name_the_key() {
        let error = load_text("[timers]\ncatch_up_window = 'soon'\n").unwrap_err().to_string();
        assert!(error.contains("timers.catch_up_window") && error.contains("'soon' is not a duration"), "{error}");
        let error = load_text("[runners]\nmax_concurrent = 0\n").unwrap_err().to_string();
        assert!(error.contains("runners.max_concurrent"), "{error}");
        let error = load_text("[garbage_collector]\ntokens_ttl = '12h'\n").unwrap_err().to_string();
        assert!(error.contains("garbage_collector.tokens_ttl"), "{error}");
        for (text, expected) in [
            ("[listen]\ncombined = 'localhost:8080'\n", "`listen.combined`"),
            ("[listen]\ncombined = 'localhost:8080'\n", "must be an IP address and a port"),
            ("[runners]\nmax_concurrent = 'many'\n", "must be a whole number"),
            ("[runners]\nmax_concurrent = -1\n", "must be a whole number that isn't negative"),
            ("log = 'info'\n", "must be a section, not a string"),
            ("[listen]\ncombined = 8080\n", "must be an IP address and a port, such as 127.0.0.1:8080"),
            ("[auth]\ntoken_ttl = 86400\n", "must be a duration with a unit, such as \"10s\", not a number"),
            ("[log]\nformat = 'xml'\n", "`log.format`"),
            ("[log]\nformat = 'xml'\n", "`text` or `json`"),
            ("[log]\nlevel = 'banana'\n", "error, warn, info, debug, trace or off"),
        ] {
            let error = load_text(text).unwrap_err().to_string();
            assert!(error.contains(expected) && error.contains("squall.toml"), "{text}: {error}");
        }
        assert!(load_text("\u{feff}[log]\r\nlevel = 'warning'\r\n").is_ok());
        assert!(load_text("[node\n").unwrap_err().to_string().contains("squall.toml"));
    }

    const CLUSTER: &str = "[store]\nurl = 'mongodb://u:geheim@h/'\n[bus]\nurls = ['amqp://u:geheim@h']\n[workflow]\n\
        url = 'postgres://u:geheim@h/w'\n[cluster]\nlisten = '10.0.0.1:7946'\npeers = ['10.0.0.2:7946']\n\
        bootstrap_expect = 3\nca_file = '/ca'\ncert_file = '/cert'\nkey_file = '/key'\n";

    #[test]
    fn broken_files_are_not_repeated() {
        let error = load_text("[store]\npassword = 'geheim\n").unwrap_err().to_string();
        assert!(error.contains("line 2") && !error.contains("geheim"), "{error}");
    }

    #[test]
    fn invisible_characters_are_named() {
        let error = load_text("[node]\nname\u{a0}= 'a'\n").unwrap_err().to_string();
        assert!(error.contains("line 2") && error.contains("a no-break space (U+00A0)"), "{error}");
    }

    #[test]
    fn errors_show_no_values() {
        for (text, key) in [
            ("[auth]\nproxy_secret = 271828\n", "auth.proxy_secret"),
            ("[auth.ldap]\nbind_password = ['271828']\n", "auth.ldap.bind_password"),
            ("[auth.oidc]\nclient_secret = { x = '271828' }\n", "auth.oidc.client_secret"),
            ("[telemetry]\nmetrics_token = 271828\n", "telemetry.metrics_token"),
            ("[telemetry]\notlp_headers = 'Bearer 271828'\n", "telemetry.otlp_headers"),
            ("[telemetry.otlp_headers]\nauthorization = 271828\n", "telemetry.otlp_headers.authorization"),
            ("store = 'mongodb://u:271828@h'\n", "store"),
            // Only newer TOML parsers read this.
            ("[telemetry]\notlp_headers = {\n  authorization = 271828,\n}\n", "telemetry.otlp_headers"),
        ] {
            let error = load_text(text).unwrap_err().to_string();
            assert!(error.contains(&format!("`{key}")) && !error.contains("271828"), "{text}: {error}");
            assert!(error.contains("squall.toml"), "{error}");
        }
    }

    #[test]
    fn secrets_of_the_environment_are_texts() {
        let exact = ["0123", "1e3", "[x]", "true", "'12'", " a,b ", "'ab "].map(|text| (text, text));
        for (text, secret) in exact.into_iter().chain([(" ab ", "ab"), ("\"a,b \"", "a,b ")]) {
            let variables =
                ["store.password", "telemetry.otlp_headers.x-key"].map(|key| (key.to_owned(), text.to_owned()));
            let environment =
                variables.iter().fold(Figment::from(Serialized::defaults(Config::default())), |given, (key, text)| {
                    given.merge((key, text.parse::<Value>().unwrap()))
                });
            let config: Config = with_secrets(environment, variables.into_iter()).extract().unwrap();
            assert_eq!(config.store.password, Some(model::Secret::new(secret)));
            assert_eq!(config.telemetry.otlp_headers["x-key"].reveal(), secret);
        }
    }

    #[test]
    fn a_cluster_node_is_accepted_and_its_secrets_are_not_shown() {
        let config = load_text(CLUSTER).unwrap();
        let shown = format!("{config:?}\n{}", toml::to_string(&config).unwrap());
        assert!(!shown.contains("geheim") && shown.contains("mongodb://u:****"), "{shown}");
        assert_eq!(config.store.url.reveal(), "mongodb://u:geheim@h/");
    }

    #[test]
    fn keys_that_do_not_fit_each_other_are_named() {
        let changed = |from: &str, to: &str| CLUSTER.replace(from, to);
        for (text, key) in [
            ("[cluster]\npeers = ['h:1']\n".to_owned(), "cluster.peers"),
            ("[cluster]\nbootstrap_expect = 3\n".to_owned(), "cluster.bootstrap_expect"),
            ("[node]\nroles = []\n".to_owned(), "node.roles"),
            ("[node]\nroles = ['api']\n".to_owned(), "node.roles"),
            ("[node]\nroles = ['apis']\n".to_owned(), "node.roles"),
            ("[store]\nurl = 'mysql://u:geheim@h'\n".to_owned(), "store.url"),
            ("[coordinator]\nbackend = 'redis'\n".to_owned(), "coordinator.url"),
            ("[coordinator]\nurl = 'redis://h'\n".to_owned(), "coordinator.url"),
            ("[bus]\ntls = { cert_file = '/x' }\n".to_owned(), "bus.tls.key_file"),
            ("[bus]\nurls = 'amqp://u:geheim@h'\n".to_owned(), "bus.urls"),
            ("[store]\npassword = ['geheim']\n".to_owned(), "store.password"),
            (changed("mongodb://u:geheim@h/", "sqlite"), "store.url"),
            (changed("'amqp://u:geheim@h'", ""), "bus.urls"),
            (changed("postgres://u:geheim@h/w", "sqlite"), "workflow.url"),
            (changed("[cluster]", "pool_size = 2\n[cluster]"), "workflow.pool_size"),
            (changed("'10.0.0.2:7946'", ""), "cluster.peers"),
            (changed("'10.0.0.2:7946'", "'10.0.0.2'"), "cluster.peers"),
            (changed("cert_file = '/cert'\nkey_file = '/key'\n", ""), "cluster.cert_file"),
            (changed("key_file = '/key'\n", ""), "cluster.key_file"),
            (changed("ca_file = '/ca'\n", ""), "cluster.ca_file"),
            (changed("10.0.0.1:7946", "0.0.0.0:7946"), "cluster.advertise"),
            (changed("bootstrap_expect = 3", "bootstrap_expect = 9"), "cluster.bootstrap_expect"),
        ] {
            let error = load_text(&text).unwrap_err().to_string();
            assert!(error.contains(&format!("`{key}")) && !error.contains("geheim"), "{text}: {error}");
            assert!(error.contains("squall.toml"), "{error}");
        }
    }

    #[test]
    fn defaults_pass_their_own_checks() {
        assert_eq!(load(None), Ok(Config::default()));
    }

    #[test]
    fn raft_times_are_the_defaults_of_the_raft_group() {
        let (config, group) = (Config::default().raft, raft::Options::new("", ""));
        let times = [config.heartbeat, config.election_min, config.election_max, config.lease, config.session_ttl];
        let expected = [group.heartbeat, group.election_min, group.election_max, group.lease, group.session_ttl];
        assert_eq!(times.map(|time| time.0), expected);
    }
}
