//! Sources of packs, as they are written after `st2 pack install`.

pub mod fetch;
pub(crate) mod foreign_repository;
pub(crate) mod git_login;
pub mod index;
pub(crate) mod resolution;
pub mod revision;
pub mod uploads;

use api::packs::INSTALLED_SOURCE;
use model::secrets::url_mask;

use crate::revisions::activation::SHIPPED;

/// Source that is recorded for uploaded packs. With a slash and an id, it names one upload.
pub(super) const UPLOADS: &str = "squall://uploads";

/// Returns `true` if a node can fetch a pack again from the source that was recorded for it.
pub fn can_fetch(recorded: &str) -> bool {
    ![UPLOADS, SHIPPED].contains(&recorded)
}

/// Location of a pack, and the version that is requested.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Source {
    pub place: SourceLocation,
    /// Folder of the repository that has the pack.
    pub folder: Option<String>,
    /// A version, tag, branch or commit.
    pub version: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SourceLocation {
    /// Name of a pack in the index.
    Index(String),
    /// URL or other address that git understands.
    Git(String),
    /// Directory on this machine: a repository or plain files.
    Directory(String),
    /// Id of an upload.
    Upload(String),
    /// The source of an installed pack, perhaps at the commit that a plan has shown, or one of its stored revisions.
    Installed { pack: String, revision: Option<String>, commit: Option<String> },
}

impl Source {
    /// Parses `name`, `name=1.2.3`, `owner/repo`, a URL, `file:///dir` or `/dir`. All of them may end with `=version`,
    /// and `//folder` may follow a repository.
    pub fn parse(text: &str) -> Self {
        let text = text.trim();
        let (place, version) = split_version(text);
        let version = version.map(str::to_owned);
        let (place, folder) = split_folder(place);
        Self { place: SourceLocation::parse(&place), folder, version }
    }

    /// Returns the location for messages, without secrets.
    pub fn to_display(&self) -> String {
        let mut shown = match &self.place {
            SourceLocation::Index(name) => name.clone(),
            SourceLocation::Git(url) => url_mask::mask_credentials(url),
            SourceLocation::Directory(path) => path.clone(),
            SourceLocation::Upload(_) => UPLOADS.to_owned(),
            SourceLocation::Installed { pack, .. } => pack.clone(),
        };
        if let Some(folder) = &self.folder {
            shown.insert_str(shown.find('?').unwrap_or(shown.len()), &format!("//{folder}"));
        }
        shown
    }

    /// Returns a normal form of a location, without version and credentials, which is the same for all ways to write
    /// it. `to_display` is what [`to_display`](Self::to_display) returns.
    pub fn place_of(to_display: &str) -> String {
        let place = url_mask::strip_credentials(to_display);
        let place = place.trim_end_matches('/');
        place.strip_suffix(".git").unwrap_or(place).replace(".git//", "//")
    }

    /// Returns the names that the pack probably has, to compare dependencies with packs that come from elsewhere.
    pub fn likely_names(&self) -> Vec<String> {
        let text = match &self.place {
            SourceLocation::Index(name) | SourceLocation::Installed { pack: name, .. } => return vec![name.clone()],
            SourceLocation::Upload(_) => return Vec::new(),
            SourceLocation::Git(text) | SourceLocation::Directory(text) => self.folder.as_ref().unwrap_or(text),
        };
        let last = text.trim_end_matches('/').rsplit(['/', ':']).next().unwrap_or_default();
        let last = last.strip_suffix(".git").unwrap_or(last);
        let mut names = vec![last.to_owned()];
        names.extend(last.strip_prefix("stackstorm-").map(str::to_owned));
        // Refs contain no dashes.
        let spelled: Vec<String> =
            names.iter().filter(|name| name.contains('-')).map(|name| name.replace('-', "_")).collect();
        names.extend(spelled);
        names
    }
}

impl SourceLocation {
    fn parse(text: &str) -> Self {
        if let Some(id) = text.strip_prefix(UPLOADS) {
            return Self::Upload(id.trim_start_matches('/').to_owned());
        }
        if let Some(rest) = text.strip_prefix(INSTALLED_SOURCE) {
            let (pack, revision) = rest.split_once('/').map_or((rest, None), |(pack, id)| (pack, Some(id.to_owned())));
            let (pack, commit) = pack.split_once('@').map_or((pack, None), |(pack, id)| (pack, Some(id.to_owned())));
            return Self::Installed { pack: pack.to_owned(), revision, commit };
        }
        if let Some(path) = text.strip_prefix("file://") {
            return Self::Directory(path.to_owned());
        }
        let first = text.split('/').next().unwrap_or_default();
        if matches!(first, "" | "." | ".." | "~") && !text.is_empty() {
            return Self::Directory(text.to_owned());
        }
        let is_word =
            |part: &str| !part.is_empty() && part.chars().all(|c| c.is_alphanumeric() || matches!(c, '_' | '-' | '.'));
        match text.split_once('/') {
            Some((owner, repo)) if is_word(owner) && is_word(repo) => Self::Git(format!("https://github.com/{text}")),
            // As shells complete the name of a directory.
            Some((name, "")) if is_word(name) => Self::Directory(text.to_owned()),
            Some(_) => Self::Git(text.to_owned()),
            None if text.contains('@') || text.contains(':') => Self::Git(text.to_owned()),
            None => Self::Index(text.to_owned()),
        }
    }
}

/// Splits a location at the last `//` in its path. Slashes with which the path begins don't count.
fn split_folder(text: &str) -> (String, Option<String>) {
    let (address, query) = text.split_at(text.find('?').unwrap_or(text.len()));
    let has_path = |place: &str| place.rsplit("://").next().unwrap_or_default().trim_end_matches('/').contains('/');
    let is_repository = |place: &str| {
        has_path(place) || (!place.contains("://") && place.split_once(':').is_some_and(|(_, path)| path.len() > 1))
    };
    match address.trim_end_matches('/').rsplit_once("//") {
        Some((place, folder)) if is_repository(place) && !folder.ends_with(".git") && !folder.contains('@') => {
            (format!("{place}{query}"), Some(folder.to_owned()))
        }
        _ => (text.to_owned(), None),
    }
}

/// Splits a source at the last `=`, which precedes the version; this may be a branch such as `feature/x`. A `=` in the
/// credentials or the query of a URL doesn't count.
fn split_version(text: &str) -> (&str, Option<&str>) {
    let path = text.find("://").map_or(0, |at| text[at + 3..].find('/').map_or(text.len(), |slash| at + 3 + slash));
    let field = text[path..].contains('?').then(|| text[path..].rfind(['?', '&'])).flatten();
    // `name=value` of the query's last field.
    let from = field.map_or(path, |field| {
        let value = text[path + field..].find('=').map(|equals| path + field + equals + 1);
        value.unwrap_or(text.len())
    });
    match text[from..].rsplit_once('=') {
        // Keys may end with `=`.
        Some((_, "")) if field.is_some() => (text, None),
        Some((place, version)) if !version.contains(['@', ':', '?', '&']) && !version.ends_with(".git") => {
            (&text[..from + place.len()], Some(version).filter(|version| !version.is_empty()))
        }
        _ => (text, None),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn forms_of_sources() {
        let git = |url: &str| SourceLocation::Git(url.to_owned());
        for (text, place, version) in [
            ("csv", SourceLocation::Index("csv".to_owned()), None),
            ("csv=1.2.0", SourceLocation::Index("csv".to_owned()), Some("1.2.0")),
            ("acme/stackstorm-tools", git("https://github.com/acme/stackstorm-tools"), None),
            ("acme/tools=main", git("https://github.com/acme/tools"), Some("main")),
            ("https://host/a/b.git=v1.0.0", git("https://host/a/b.git"), Some("v1.0.0")),
            ("https://host/a/b=feature/x", git("https://host/a/b"), Some("feature/x")),
            ("git@host:o/r.git=fix/a/b", git("git@host:o/r.git"), Some("fix/a/b")),
            ("acme/tools=feature/x", git("https://github.com/acme/tools"), Some("feature/x")),
            ("https://u:a=b@host/o/r", git("https://u:a=b@host/o/r"), None),
            ("https://host/a=b/c.git", git("https://host/a=b/c.git"), None),
            ("https://host/b?token=YWI=", git("https://host/b?token=YWI="), None),
            ("https://host/b?token=abc", git("https://host/b?token=abc"), None),
            ("https://host/b?x=1&token=ab=feature/x", git("https://host/b?x=1&token=ab"), Some("feature/x")),
            ("https://host/b?token=a/b", git("https://host/b?token=a/b"), None),
            ("https://host/b?token=a/b=v2", git("https://host/b?token=a/b"), Some("v2")),
            ("git@host:o/r.git=abc123", git("git@host:o/r.git"), Some("abc123")),
            ("ssh://git@host/o/r", git("ssh://git@host/o/r"), None),
            ("file:///srv/pack", SourceLocation::Directory("/srv/pack".to_owned()), None),
            ("file:///srv/pack=feature/x", SourceLocation::Directory("/srv/pack".to_owned()), Some("feature/x")),
            ("/srv/pack=dev", SourceLocation::Directory("/srv/pack".to_owned()), Some("dev")),
            ("./pack", SourceLocation::Directory("./pack".to_owned()), None),
            ("git@host:pack/", git("git@host:pack/"), None),
            ("pack/", SourceLocation::Directory("pack/".to_owned()), None),
            ("..", SourceLocation::Directory("..".to_owned()), None),
            ("", SourceLocation::Index(String::new()), None),
        ] {
            let source = Source::parse(text);
            assert_eq!((&source.place, source.version.as_deref()), (&place, version), "{text}");
        }
    }

    #[test]
    fn double_slash_names_a_folder() {
        for (text, folder, shown) in [
            ("https://host/o/r.git//packs/shop=v1", Some("packs/shop"), "https://host/o/r.git//packs/shop"),
            ("o/r//shop/", Some("shop"), "https://github.com/o/r//shop"),
            ("git@host:r.git//shop", Some("shop"), "git@host:r.git//shop"),
            ("file:///srv//shop", Some("shop"), "/srv//shop"),
            ("https://host/r//shop?key=a//b", Some("shop"), "https://host/r//shop?key=********"),
            ("ssh://host//srv/r", None, "ssh://host//srv/r"),
            ("https://host/o//r.git", None, "https://host/o//r.git"),
            ("file:////srv/r", None, "//srv/r"),
        ] {
            let source = Source::parse(text);
            assert_eq!((source.folder.as_deref(), source.to_display().as_str()), (folder, shown), "{text}");
        }
    }

    #[test]
    fn one_place_written_differently() {
        for text in ["o/r", "https://github.com/o/r.git=v1", "https://TOKEN@github.com/o/r/?key=SECRET"] {
            assert_eq!(Source::place_of(&Source::parse(text).to_display()), "https://github.com/o/r", "{text}");
        }
        assert_eq!(Source::place_of(&Source::parse("file:///srv/p/=main").to_display()), "/srv/p");
    }

    #[test]
    fn likely_names() {
        let names = ["stackstorm-big-tools", "big-tools", "stackstorm_big_tools", "big_tools"];
        assert_eq!(Source::parse("acme/stackstorm-big-tools").likely_names(), names);
        assert_eq!(Source::parse("git@h:o/csv.git").likely_names(), ["csv"]);
    }
}
