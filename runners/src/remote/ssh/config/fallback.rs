//! Reading of the ssh configuration on a node without OpenSSH's client. A host gets the settings that `ssh -G` would
//! print, or an error that names the line which only OpenSSH can interpret.

use std::collections::HashMap;
use std::io;
use std::path::{Component, Path, PathBuf};

use nix::unistd::{User, getuid};

use super::{ConfigError, HostConfig, MAX_FILE_BYTES};
use crate::blocking_read;
use crate::remote::options::expand_home;
use crate::remote::ssh::patterns::{matches_patterns, matches_patterns_with_case};
use crate::remote::target::{SSH_PORT, Target};

const MAX_INCLUDE_DEPTH: usize = 16;
const GLOBAL_KNOWN_HOSTS: &str = "/etc/ssh/ssh_known_hosts /etc/ssh/ssh_known_hosts2";
const MAX_FILES: usize = 10_000;
/// Patterns for OpenSSH's keywords that have no effect on the node's connections.
const IGNORED: &str = "*algorithms *authentication *command *env *forward *keytypes *provider addkeystoagent batchmode \
    canonical* channeltimeout checkhostip cipher* clearallforwardings compression* connect* control* enable* escapechar \
    exitonforwardfailure fingerprinthash forward* gatewayports globalknownhostsfile* gssapi* hashknownhosts ipqos \
    kbdinteractivedevices *keepalive log* macs nohostauthenticationforlocalhost numberofpasswordprompts \
    obscurekeystroketiming permitremoteopen preferredauthentications protocol* rekeylimit requesttty requiredrsasize \
    revokedhostkeys serveralive* sessiontype stdinnull streamlocal* syslogfacility tag tunnel* \
    updatehostkeys usekeychain useprivilegedport useroaming verifyhostkeydns versionaddendum visualhostkey \
    warnweakcrypto xauthlocation !prox*";

/// Result of matching a block against the host. Of several conditions, the least counts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Applies {
    No,
    Unknown,
    Yes,
}

impl From<bool> for Applies {
    fn from(applies: bool) -> Self {
        if applies { Self::Yes } else { Self::No }
    }
}

#[derive(Default)]
struct Lookup<'a> {
    name: &'a str,
    settings: HashMap<String, Vec<String>>,
    wants_final_pass: bool,
    is_final_pass: bool,
    files: usize,
}

/// Returns the settings of a host. Blocks.
pub fn resolve(file: &Path, bytes: &[u8], target: &Target) -> Result<HostConfig, ConfigError> {
    let mut lookup = Lookup { name: &target.host, ..Lookup::default() };
    lookup.settings.extend(target.user.clone().map(|user| ("user".to_owned(), vec![user])));
    lookup.settings.extend(target.port.map(|port| ("port".to_owned(), vec![port.to_string()])));
    lookup.read(file, bytes, Applies::Yes, 0)?;
    let host = lookup.host();
    // The zone of an IPv6 address keeps its case.
    let host = if host.contains(':') { host.to_owned() } else { host.to_ascii_lowercase() };
    lookup.settings.insert("hostname".to_owned(), vec![host]);
    if lookup.wants_final_pass {
        lookup.is_final_pass = true;
        lookup.read(file, bytes, Applies::Yes, 0)?;
    }
    let mut settings = lookup.settings;
    settings.entry("port".to_owned()).or_insert_with(|| vec![SSH_PORT.to_string()]);
    settings.entry("globalknownhostsfile".to_owned()).or_insert_with(|| vec![GLOBAL_KNOWN_HOSTS.to_owned()]);
    // Unlike those that OpenSSH prints, these paths still have their tokens.
    let identity_agent = settings.remove("identityagent").and_then(|mut values| values.pop());
    let mut known_hosts_files = settings.remove("userknownhostsfile").unwrap_or_default();
    known_hosts_files.retain(|file| file != "none");
    let pairs =
        settings.iter().flat_map(|(key, values)| values.iter().map(move |value| (key.as_str(), value.as_str())));
    Ok(HostConfig { identity_agent, known_hosts_files, ..HostConfig::from_settings(pairs)? })
}

impl Lookup<'_> {
    fn get(&self, keyword: &str) -> Option<&str> {
        self.settings.get(keyword)?.first().map(String::as_str)
    }

    fn host(&self) -> &str {
        self.get("hostname").unwrap_or(self.name)
    }

    fn read(&mut self, file: &Path, bytes: &[u8], outer: Applies, depth: usize) -> Result<(), ConfigError> {
        let mut applies = outer;
        for (at, line) in String::from_utf8_lossy(bytes).lines().map(str::trim).enumerate() {
            if line.is_empty() || line.starts_with('#') {
                continue;
            }
            let (written, rest) = line.split_once([' ', '\t', '=']).unwrap_or((line, ""));
            let (keyword, rest) = (written.to_ascii_lowercase(), rest.trim_start_matches([' ', '\t', '=']));
            let place = if applies == Applies::Unknown { " in this Match block" } else { "" };
            let refuse = || ConfigError::NeedsClient {
                file: file.to_owned(),
                line: at + 1,
                setting: format!("{written}{place}"),
            };
            let words = split_words(rest).filter(|words| !words.is_empty()).ok_or_else(refuse)?;
            match keyword.as_str() {
                "host" => {
                    let name = if self.is_final_pass { self.host() } else { self.name };
                    applies = outer.min(matches_patterns_with_case(name, words.iter().map(String::as_str)).into());
                }
                "match" => applies = outer.min(self.matches(&words)),
                "include" if rest.contains(['%', '$', '[']) && applies != Applies::No => return Err(refuse()),
                // Even the file of another host can ask for the final pass.
                "include" => {
                    for pattern in &words {
                        let unreadable = |error| ConfigError::Unreadable { file: pattern.into(), error };
                        for path in find_files(pattern).map_err(unreadable)? {
                            self.files += 1;
                            if depth == MAX_INCLUDE_DEPTH || self.files > MAX_FILES {
                                return Err(unreadable(io::Error::other("it includes itself, or too many files")));
                            }
                            let bytes = blocking_read::read(&path, MAX_FILE_BYTES).map_err(unreadable)?;
                            self.read(&path, &bytes, applies, depth + 1)?;
                        }
                    }
                }
                _ if applies == Applies::No => {}
                _ => self.set(&keyword, rest, &words, applies).ok_or_else(refuse)?,
            }
        }
        Ok(())
    }

    fn matches(&mut self, words: &[String]) -> Applies {
        let local_user = || User::from_uid(getuid()).ok().flatten().map(|user| user.name).unwrap_or_default();
        let (mut words, mut applies) = (words.iter().flat_map(|word| word.splitn(2, '=')), Applies::Yes);
        while let Some(word) = words.next() {
            let criterion = word.trim_start_matches('!').to_ascii_lowercase();
            self.wants_final_pass |= criterion == "final";
            let holds = match criterion.as_str() {
                "all" => Some(true),
                "final" | "canonical" => Some(self.is_final_pass),
                other => words.next().and_then(|list| match (other, self.get("user")) {
                    ("host", _) => Some(matches_patterns(self.host(), list.split(','))),
                    ("originalhost", _) => Some(matches_patterns(self.name, list.split(','))),
                    ("user", Some(user)) => Some(matches_patterns_with_case(user, list.split(','))),
                    ("user" | "localuser", _) => Some(matches_patterns_with_case(&local_user(), list.split(','))),
                    _ => None,
                }),
            };
            applies = applies.min(holds.map_or(Applies::Unknown, |holds| (holds != word.starts_with('!')).into()));
        }
        applies
    }

    /// Takes a setting, unless an earlier one prevails. Returns `None` if its effect isn't known.
    fn set(&mut self, keyword: &str, rest: &str, words: &[String], applies: Applies) -> Option<()> {
        let is_settled = match keyword {
            "identityfile" | "certificatefile" => false,
            "proxyjump" | "proxycommand" => self.get("proxyjump").or(self.get("proxycommand")).is_some(),
            _ => self.get(keyword).is_some(),
        };
        let lowercase = words.first()?.to_ascii_lowercase();
        let values = match (keyword, lowercase.as_str(), words) {
            _ if is_settled => return Some(()),
            ("proxyjump" | "proxycommand" | "identityfile", "none", [_])
            | ("stricthostkeychecking", "yes" | "true", [_])
            | ("addressfamily", "any" | "inet" | "inet6", [_])
            | ("identitiesonly" | "proxyusefdpass" | "canonicalizehostname", "no" | "false", [_]) => {
                vec![lowercase.clone()]
            }
            ("identitiesonly" | "proxyusefdpass", "yes" | "true", [_]) => vec!["yes".to_owned()],
            // In a block that may not apply, it must not hide a later `yes`.
            ("stricthostkeychecking" | "globalknownhostsfile", ..) if applies != Applies::Yes => return Some(()),
            ("stricthostkeychecking" | "globalknownhostsfile", ..) => words.to_vec(),
            ("proxycommand", ..) => vec![rest.to_owned()],
            ("port", _, [port]) => vec![port.parse::<std::num::NonZeroU16>().ok()?.to_string()],
            ("hostname", _, [host]) if !host.replace("%%", "").replace("%h", "").contains('%') => {
                vec![Vec::from_iter(host.split("%%").map(|part| part.replace("%h", self.name))).join("%")]
            }
            (
                "user" | "proxyjump" | "bindaddress" | "bindinterface" | "hostkeyalias" | "ignoreunknown"
                | "identityfile" | "certificatefile" | "identityagent",
                _,
                [_],
            )
            | ("userknownhostsfile", ..) => words.to_vec(),
            ("canonicalizehostname" | "hostname" | "port" | "user" | "proxyjump", ..) => return None,
            _ => {
                let listed = self.get("ignoreunknown").unwrap_or_default().split(',');
                return (matches_patterns(keyword, IGNORED.split(' ')) || matches_patterns(keyword, listed))
                    .then_some(());
            }
        };
        let known = self.settings.entry(keyword.to_owned()).or_default();
        if !values.iter().all(|value| known.contains(value)) {
            known.extend(values);
        }
        (applies == Applies::Yes).then_some(())
    }
}

/// Splits a value as OpenSSH does, which unlike a shell keeps the backslash in `CORP\ann`. `None` if a quote stays open.
fn split_words(text: &str) -> Option<Vec<String>> {
    let (mut words, mut word, mut quote) = (Vec::new(), None::<String>, None);
    let mut rest = text.chars().peekable();
    while let Some(c) = rest.next() {
        match (c, quote) {
            ('#', None) if word.is_none() => break,
            (' ' | '\t', None) => words.extend(word.take()),
            ('"' | '\'', None) => {
                word.get_or_insert_default();
                quote = Some(c);
            }
            _ if quote == Some(c) => quote = None,
            _ => {
                let is_escaped =
                    |next: &char| c == '\\' && ("\"'\\".contains(*next) || (*next == ' ' && quote.is_none()));
                word.get_or_insert_default().push(rest.next_if(is_escaped).unwrap_or(c));
            }
        }
    }
    words.extend(word);
    quote.is_none().then_some(words)
}

/// Returns the files that a pattern of `Include` matches, in order.
fn find_files(pattern: &str) -> io::Result<Vec<PathBuf>> {
    let mut paths = vec![expand_home("~/.ssh")];
    for part in expand_home(pattern).components().map(Component::as_os_str) {
        let wanted = part.to_string_lossy();
        for parent in std::mem::take(&mut paths) {
            if !wanted.contains(['*', '?']) {
                paths.push(parent.join(part));
            } else if parent.is_dir() {
                for entry in parent.read_dir()? {
                    let name = entry?.file_name();
                    let text = name.to_string_lossy();
                    if text.starts_with('.') == wanted.starts_with('.')
                        && matches_patterns_with_case(&text, std::iter::once(&*wanted))
                    {
                        paths.push(parent.join(&name));
                    }
                }
            }
        }
    }
    paths.retain(|path| path.is_file());
    paths.sort_by(|a, b| a.as_os_str().cmp(b.as_os_str()));
    Ok(paths)
}
