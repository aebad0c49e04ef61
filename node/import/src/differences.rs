//! The actions and files of an installation that will behave differently in Squall.

use std::io::Read;

use anyhow::Result;
use model::runner::{Capabilities, Place};
use serde_json::Value;
use walkdir::WalkDir;

use crate::file_copy::is_system_pack;
use crate::{Importer, Installation, Report};

const MAX_FILE_BYTES: u64 = 1 << 20;

const LOCAL: &str = "their new files get a group of their own, unless the directory has the setgid bit or \
                     runners.isolate_actions is false";
const SSH: &str = "a host is refused if its key changes (ssh.host_keys), or if it has only SHA-1 algorithms \
                   (ssh.legacy_algorithms)";
const WINRM: &str = "false turns a switch off, unset parameters keep their defaults, and a script fails if its last \
                     statement does";

/// Texts in the files of a pack, each with what changes for a file that has one.
const MENTIONS: [(&[&str], &str); 6] = [
    (&["core.local"], LOCAL),
    (&["core.remote"], SSH),
    (
        &["/opt/stackstorm/packs", "/opt/stackstorm/configs", "/opt/stackstorm/virtualenvs"],
        "their paths below /opt/stackstorm work only on nodes that are linked (squall link-stackstorm)",
    ),
    (&["/opt/stackstorm/st2/"], "/opt/stackstorm/st2 works only as the interpreter in a script's first line"),
    (&["/etc/st2/", "/var/log/st2"], "Squall has neither /etc/st2 nor /var/log/st2"),
    (
        &["st2common.persistence", "st2common.models.db", "st2common.transport"],
        "they use StackStorm's database or queues: check them with squall pack validate",
    ),
];

/// Blocks.
pub(crate) fn in_files(installation: &Installation, report: &mut Report) {
    for root in installation.packs() {
        let entries = WalkDir::new(&root).follow_links(true).sort_by_file_name().into_iter().filter_entry(|entry| {
            let name = entry.file_name().to_string_lossy();
            match entry.depth() {
                0 => true,
                1 => !name.starts_with('.') && !is_system_pack(&name),
                2 => ["actions", "lib", "rules", "sensors"].contains(&&*name),
                _ => name != "__pycache__",
            }
        });
        for entry in entries.flatten().filter(|entry| entry.depth() > 2 && entry.file_type().is_file()) {
            let (path, mut bytes) = (entry.path(), Vec::new());
            if std::fs::File::open(path).and_then(|file| file.take(MAX_FILE_BYTES).read_to_end(&mut bytes)).is_ok() {
                let (text, name) = (String::from_utf8_lossy(&bytes), path.strip_prefix(&root).unwrap_or(path));
                for (_, difference) in MENTIONS.iter().filter(|(parts, _)| parts.iter().any(|part| text.contains(part)))
                {
                    report.differ("files of packs", name.display().to_string(), difference);
                }
            }
        }
    }
}

impl Importer {
    pub(crate) async fn differences_in_actions(&mut self) -> Result<()> {
        for action in self.source.all("action_d_b").await?.into_iter().map(Value::Object) {
            let text = |pointer| action.pointer(pointer).and_then(Value::as_str).unwrap_or_default();
            let difference = match Capabilities::of_runner(text("/runner_type/name")).place {
                _ if is_system_pack(text("/pack")) => continue,
                Place::Node => continue,
                Place::Process => LOCAL,
                Place::Ssh => SSH,
                Place::Winrm => WINRM,
            };
            self.report.differ("actions", text("/ref").to_owned(), difference);
        }
        Ok(())
    }
}
