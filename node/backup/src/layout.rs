//! Entries at the top of a data directory and of an archive, and what a backup does with each.

pub const STORE: &str = "squall.db";
pub const WORKFLOWS: &str = "workflow.db";
pub const KEY: &str = "datastore-key.json";
pub const RAFT: &str = "raft";
/// Description of an archive. Those of format 1 have none.
pub const MANIFEST: &str = "backup.json";
/// Encrypted part of an archive.
pub const SEALED: &str = "secrets.sealed";
/// Directory of the databases in an archive. In format 1 they are at the top, so a release that can't decrypt
/// [`SEALED`] rejects later archives.
pub const DATABASES: &str = "databases";
/// File that shows that the two databases weren't copied at the same instant.
pub const DIVERGED: &str = "reconcile-workflows";
/// File that exists while a restore replaces the data.
pub const INCOMPLETE: &str = "restore-incomplete";
/// Directory into which a restore unpacks the archive.
pub const STAGING: &str = ".restore";
/// Directory into which a restore copies the databases on servers before it replaces them.
pub const SAVING: &str = ".restore-saving";
/// Start of the names of directories with the data that a restore has replaced.
pub const PREVIOUS: &str = "before-restore-";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    /// Archived as it is.
    Plain,
    /// Archived in encrypted form.
    Secret,
    /// Belongs to the data, but is archived in another way, or made again by the node.
    Derived,
    /// Belongs to the host or to the node's identity. It is neither archived nor replaced.
    Local,
    /// Not made by Squall. It is archived, but restored only if it is missing.
    Foreign,
}

pub fn kind(name: &str) -> Kind {
    let is_below = |prefixes: &[&str]| prefixes.iter().any(|prefix| name.starts_with(prefix));
    match name {
        "packs" | "virtualenvs" | "overrides" | "rbac" | "htpasswd" | DIVERGED => Kind::Plain,
        "imported-with-rbac" | "import-incomplete" => Kind::Plain,
        "admin-password" | "action-token-secret" | "configs" => Kind::Secret,
        "pki" | "cluster.json" | "store-client.pem" | "api.sock" | "addresses.json" | "lost+found" => Kind::Local,
        RAFT | STAGING | SAVING | INCOMPLETE | "sensor-files" | "action-files" => Kind::Local,
        // It may contain the passwords of the node's configuration, which archives don't have either.
        "imported.toml" => Kind::Local,
        "squall.db-lock" | "workflow.db-lock" | "restart-request" | "restart.json" | "reserve" | "reserve.in-use" => {
            Kind::Local
        }
        "sdk" | "system-packs" | "registered-content" | KEY | MANIFEST | SEALED | DATABASES => Kind::Derived,
        // Earlier Raft states and copies of the key contain secrets.
        _ if is_below(&[PREVIOUS, "raft.", "datastore-key."]) => Kind::Local,
        _ if is_below(&[STORE, WORKFLOWS]) => Kind::Derived,
        _ => Kind::Foreign,
    }
}
