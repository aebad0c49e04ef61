//! Settings: URLs of the services, credentials and so on. They come from options, `~/.st2/config`, the environment or
//! defaults, in this order. The file takes precedence over the environment, as in StackStorm.

use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

use api_client::{Login, Verify};
use pycompat::ini::Ini;

use crate::args::Matches;
use crate::error::{Error, Result};
use crate::output::Zone;

/// Settings that are known before a server is contacted.
#[derive(Debug, Clone)]
pub struct Settings {
    pub api_url: String,
    pub auth_url: String,
    pub stream_url: String,
    /// Option, setting in the file or variable that names the addresses. `None` for the default ones.
    pub api_origin: Option<String>,
    pub auth_origin: Option<String>,
    pub stream_origin: Option<String>,
    /// By default off, as in StackStorm.
    pub verify: Verify,
    /// User and password for a proxy in front of the API.
    pub basic_auth: Option<Login>,
    pub username: Option<String>,
    pub password: Option<String>,
    pub api_key: Option<String>,
    pub cache_token: bool,
    pub zone: Zone,
    pub debug: bool,
    /// Content of the configuration file, for `--print-config`; empty if the file is to be ignored.
    pub file: Ini,
    pub file_path: PathBuf,
}

/// The sections and options of the file with their defaults, as `--print-config` lists them.
const DEFAULTS: &str = include_str!("defaults.ini");

/// Returns `~/.st2`.
pub fn directory() -> PathBuf {
    PathBuf::from(std::env::var_os("HOME").unwrap_or_else(|| "/".into())).join(".st2")
}

/// Replaces `~` by the home directory where the shell doesn't, as in `--config-file=~/x`.
fn expanded(path: &str) -> PathBuf {
    match (path.strip_prefix("~/"), std::env::var_os("HOME")) {
        (Some(rest), Some(home)) => PathBuf::from(home).join(rest),
        _ => PathBuf::from(path),
    }
}

/// Returns the URLs of the API, the authentication service and the event stream below a base URL, without a version for
/// the API and the stream. A host alone has StackStorm's three ports. A URL with a port or a path names one address that
/// serves everything, such as a load balancer's.
fn service_urls(base: &str) -> [String; 3] {
    let base = base.trim_end_matches('/');
    let address = base.split_once("://").map_or(base, |(_, address)| address);
    let host = address.rsplit_once('@').map_or(address, |(_, host)| host);
    // The colons in brackets are those of an IPv6 address.
    let after_host = host.rsplit_once(']').map_or(host, |(_, rest)| rest);
    if after_host.contains([':', '/']) {
        ["api", "auth/v1", "stream"].map(|path| format!("{base}/{path}"))
    } else {
        [9101, 9100, 9102].map(|port| format!("{base}:{port}"))
    }
}

/// Returns an environment variable; an empty one counts as missing.
pub fn variable(name: &str) -> Option<String> {
    std::env::var(name).ok().filter(|value| !value.is_empty())
}

impl Settings {
    /// Loads the settings; `global` contains the options before the command.
    pub fn load(global: &Matches) -> Result<Settings> {
        let skip = global.has("skip-config") || variable("ST2_CLI_SKIP_CONFIG").is_some_and(|value| is_true(&value));
        let named = global.one("config-file").map(str::to_owned).or_else(|| variable("ST2_CONFIG_FILE"));
        let file_path = named.as_deref().map_or_else(|| directory().join("config"), expanded);
        let file = if skip { Ini::default() } else { read(&file_path, named.is_some())? };
        // returns the value, and what names it
        let locate = |flag: &str, (section, option): (&str, &str), env: &str| {
            let from_file = || {
                let value = file.get(section, option)?.to_owned();
                Some((value, format!("[{section}] {option} in {}", file_path.display())))
            };
            let from_option = global.one(flag).map(|value| (value.to_owned(), format!("--{flag}")));
            from_option.or_else(from_file).or_else(|| Some((variable(env)?, env.to_owned())))
        };
        let pick = |flag: &str, setting: (&str, &str), env: &str| locate(flag, setting, env).map(|(value, _)| value);
        let (base, base_origin) = locate("url", ("general", "base_url"), "ST2_BASE_URL").unzip();
        let [api_base, auth_base, stream_base] = service_urls(base.as_deref().unwrap_or("http://127.0.0.1"));
        let version = pick("api-version", ("general", "api_version"), "ST2_API_VERSION");
        let version = version.as_deref().unwrap_or("v1");
        let trim = |url: String| url.trim_end_matches('/').to_owned();
        let (api, api_origin) = locate("api-url", ("api", "url"), "ST2_API_URL").unzip();
        let (auth, auth_origin) = locate("auth-url", ("auth", "url"), "ST2_AUTH_URL").unzip();
        let (stream, stream_origin) = locate("stream-url", ("stream", "url"), "ST2_STREAM_URL").unzip();
        let verify = verify(pick("cacert", ("general", "cacert"), "ST2_CACERT"))?;
        let basic_auth = pick("basic-auth", ("credentials", "basic_auth"), "ST2_BASIC_AUTH");
        let zone = file.get("cli", "timezone").unwrap_or("UTC");
        Ok(Settings {
            api_url: api.map_or_else(|| format!("{api_base}/{version}"), trim),
            auth_url: auth.map_or(auth_base, trim),
            stream_url: stream.map_or_else(|| format!("{stream_base}/{version}"), trim),
            api_origin: api_origin.or_else(|| base_origin.clone()),
            auth_origin: auth_origin.or_else(|| base_origin.clone()),
            stream_origin: stream_origin.or(base_origin),
            verify,
            basic_auth: basic_auth.map(|pair| split_basic(&pair)).transpose()?,
            username: file.get("credentials", "username").map(str::to_owned),
            password: file.get("credentials", "password").map(str::to_owned),
            api_key: file.get("credentials", "api_key").map(str::to_owned),
            cache_token: file.get("cli", "cache_token").is_none_or(is_true),
            zone: zone.parse().map_err(|_| Error::failed(format!("unknown time zone in cli.timezone: {zone}")))?,
            // StackStorm's client reads `debug` from the file as well, but it has no effect there.
            debug: global.has("debug"),
            file,
            file_path,
        })
    }

    /// Returns warnings if others may be able to read passwords and tokens.
    pub fn warnings(&self) -> Vec<String> {
        let mut warnings = Vec::new();
        let silent = self.file.get("general", "silence_ssl_warnings").is_some_and(is_true);
        let over_tls =
            [&self.auth_url, &self.api_url, &self.stream_url].into_iter().find(|url| url.starts_with("https:"));
        if let (Some(url), Verify::Off, false) = (over_tls, &self.verify, silent) {
            warnings.push(format!(
                "the certificate of {url} is not verified, so an impostor could read your password or token. To verify \
                 it, use --cacert yes, or set \"cacert = yes\" under [general] in {}. For a private certificate \
                 authority, give its file instead of \"yes\".",
                self.file_path.display()
            ));
        }
        let secrets = ["password", "api_key", "basic_auth"];
        let has_secrets = secrets.into_iter().any(|option| self.file.get("credentials", option).is_some());
        let mode = std::fs::metadata(&self.file_path).map_or(0, |file| file.permissions().mode());
        if has_secrets && mode & 0o007 != 0 {
            warnings.push(format!("other users can read the secrets in {}: chmod 600 it", self.file_path.display()));
        }
        warnings
    }

    /// Reads the configuration file even if it is to be ignored. A missing file counts as empty.
    pub fn stored(&self) -> Result<Ini> {
        read(&self.file_path, false)
    }

    pub fn print(&self) -> String {
        let mut section = "";
        let line = |line: &'static str| {
            let Some((option, default)) = line.split_once(" = ") else {
                section = line.trim_matches(['[', ']']);
                return format!("{line}\n");
            };
            let value = match (self.file.get(section, option), default) {
                (None, default) => default,
                (Some(value), "True" | "False") if is_true(value) => "True",
                (Some(_), "True" | "False") => "False",
                (Some(value), _) => value,
            };
            format!("{option} = {value}\n")
        };
        DEFAULTS.lines().map(line).collect()
    }
}

fn read(path: &Path, named: bool) -> Result<Ini> {
    match std::fs::read(path) {
        Ok(bytes) => {
            let invalid = |error: &dyn std::error::Error| Error::failed(format!("{}: {error}", path.display()));
            let text = model::text::decode(bytes).map_err(|error| invalid(&error))?;
            Ini::parse(&text).map_err(|error| invalid(&error))
        }
        Err(error) if error.kind() == std::io::ErrorKind::NotFound && !named => Ok(Ini::default()),
        Err(error) => Err(Error::failed(format!("cannot read config file \"{}\": {error}", path.display()))),
    }
}

fn is_true(text: &str) -> bool {
    ["1", "true", "yes", "on", "t", "y"].contains(&text.to_lowercase().as_str())
}

fn verify(cacert: Option<String>) -> Result<Verify> {
    match cacert {
        None => Ok(Verify::Off),
        Some(text) if is_true(&text) => Ok(Verify::System),
        Some(text) if ["", "0", "false", "f", "no", "n"].contains(&text.to_lowercase().as_str()) => Ok(Verify::Off),
        Some(text) if Path::new(&text).is_file() => Ok(Verify::Bundle(PathBuf::from(text))),
        Some(text) => Err(Error::failed(format!("CA cert file \"{text}\" does not exist."))),
    }
}

fn split_basic(pair: &str) -> Result<Login> {
    let parts = pair.split_once(':').map(|(user, password)| Login { user: user.into(), password: password.into() });
    parts.ok_or_else(|| Error::failed("basic_auth config options needs to be in the username:password notation"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_of_windows_are_read() {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(file.path(), "\u{feff}[cli]\r\ntimezone = UTC\r\n").unwrap();
        assert_eq!(read(file.path(), true).unwrap().get("cli", "timezone"), Some("UTC"));
    }

    #[test]
    fn a_host_has_three_ports_and_an_address_one() {
        for base in ["http://127.0.0.1", "https://st2.example.org/", "http://[::1]", "http://ana:pw@host"] {
            let host = base.trim_end_matches('/');
            let expected = [9101, 9100, 9102].map(|port| format!("{host}:{port}"));
            assert_eq!(service_urls(base), expected);
        }
        for base in ["http://host:8080", "https://host:443/", "http://[::1]:8080", "https://host/squall"] {
            let address = base.trim_end_matches('/');
            let expected = ["api", "auth/v1", "stream"].map(|path| format!("{address}/{path}"));
            assert_eq!(service_urls(base), expected);
        }
    }

    #[test]
    fn certificates_are_off_system_or_a_file() {
        assert_eq!(verify(None).unwrap(), Verify::Off);
        assert_eq!(verify(Some("yes".to_owned())).unwrap(), Verify::System);
        assert_eq!(verify(Some("no".to_owned())).unwrap(), Verify::Off);
        let error = verify(Some("/nope.pem".to_owned())).unwrap_err().to_string();
        assert_eq!(error, "CA cert file \"/nope.pem\" does not exist.");
        assert!(split_basic("x").is_err());
    }
}
