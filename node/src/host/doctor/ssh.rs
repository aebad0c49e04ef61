//! Check of the ssh configuration of the remote runners.

use std::path::Path;

use runners::remote::ssh::{ConfigState, check_config};

use super::Finding;

pub(super) async fn check(file: &Path) -> Finding {
    let name = file.display();
    match Box::pin(check_config(file)).await {
        Ok(ConfigState::Missing) => Finding::warning(
            "ssh",
            format!("{name} doesn't exist, so all hosts are reached directly"),
            "Create the file, or correct ssh.config_file.",
        ),
        Ok(ConfigState::ReadByOpenSsh { included_files }) => {
            Finding::ok("ssh", format!("OpenSSH accepts {name} (included files: {included_files})"))
        }
        Ok(ConfigState::ReadByNode) => Finding::ok(
            "ssh",
            format!(
                "Squall reads {name} itself, because OpenSSH's client isn't installed or the node's user has no account"
            ),
        ),
        Err(error) => Finding::failure(
            "ssh",
            error.to_string(),
            format!("Remote actions fail until this is fixed. To see a host's settings, run `ssh -G -F {name} HOST`."),
        ),
    }
}
