//! The options of `squall pack new --from-crontab`.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result, anyhow, ensure};
use clap::Args;
use model::outbox::MailServer;

use super::syntax::is_user_name;
use super::{mail, timing};

const LOCAL_MAIL_SERVER: &str = "smtp://localhost";

#[derive(Debug, Args)]
#[command(next_help_heading = "Import of a crontab")]
pub struct CrontabArguments {
    /// Create the pack from the jobs in this crontab; - reads standard input. The exit code is 3 if some lines can't be
    /// translated.
    #[arg(long, value_name = "FILE")]
    pub from_crontab: Option<PathBuf>,
    /// The crontab has a user column. This is implied for /etc/crontab and the files in /etc/cron.d.
    #[arg(long, requires = "from_crontab")]
    system: bool,
    /// Run the jobs as this user, with sudo.
    #[arg(long, value_name = "NAME", requires = "from_crontab", value_parser = parse_user)]
    pub user: Option<String>,
    /// Run the jobs on this host over SSH. Separate several hosts with commas.
    #[arg(long, value_name = "[LOGIN@]HOST", requires = "from_crontab", value_parser = parse_target)]
    pub host: Option<SshTarget>,
    /// Time zone of the schedules where the crontab sets none [default: this machine's].
    #[arg(long, value_name = "ZONE", requires = "from_crontab")]
    pub timezone: Option<String>,
    /// Mail server, such as `smtp://mail.example.org:587` [default: port 25 of the node's machine].
    #[arg(long, value_name = "URL", requires = "from_crontab")]
    smtp: Option<String>,
    /// Login at the mail server. The password is read from the datastore.
    #[arg(long, value_name = "NAME", requires = "smtp")]
    pub smtp_user: Option<String>,
    /// Send mail to these addresses instead of the crontab's, separated by commas.
    #[arg(long, value_name = "ADDRESSES", requires = "from_crontab")]
    pub mail_to: Option<String>,
}

#[derive(Debug, Clone)]
pub struct SshTarget {
    pub login: Option<String>,
    pub hosts: String,
}

impl CrontabArguments {
    pub fn check(&self) -> Result<()> {
        ensure!(self.user.is_none() || !self.has_user_column(), "--user can't be combined with a user column");
        ensure!(!self.mail_server().contains('@'), "--smtp can't contain a login: use --smtp-user");
        MailServer::parse(self.mail_server(), self.smtp_user.is_some()).map_err(|error| anyhow!("--smtp: {error}"))?;
        self.mail_to.as_deref().map(mail::addresses).transpose().context("--mail-to")?;
        self.timezone.as_deref().map(timing::check_zone).transpose()?;
        Ok(())
    }

    pub fn has_user_column(&self) -> bool {
        let is_system_file = |file: &Path| file == Path::new("/etc/crontab") || file.starts_with("/etc/cron.d");
        self.system || self.from_crontab.as_deref().is_some_and(is_system_file)
    }

    pub fn mail_server(&self) -> &str {
        self.smtp.as_deref().unwrap_or(LOCAL_MAIL_SERVER)
    }

    /// Returns the likely owner of a crontab that names no user.
    pub fn owner(&self) -> String {
        let login = self.host.as_ref().and_then(|target| target.login.clone());
        let current = || std::env::var("USER").ok().filter(|user| is_user_name(user));
        login.or_else(current).unwrap_or_else(|| "root".to_owned())
    }
}

fn parse_user(name: &str) -> Result<String> {
    ensure!(is_user_name(name), "{name:?} is not a user name");
    Ok(name.to_owned())
}

fn parse_target(text: &str) -> Result<SshTarget> {
    let (login, hosts) = text.rsplit_once('@').map_or((None, text), |(login, hosts)| (Some(login), hosts));
    let is_host = |host: &str| !host.is_empty() && host.chars().all(|c| c.is_alphanumeric() || ".-_:[]%".contains(c));
    ensure!(hosts.split(',').all(is_host), "expected a host such as web1, deploy@web1:2222 or web1,web2");
    Ok(SshTarget { login: login.map(parse_user).transpose()?, hosts: hosts.to_owned() })
}
