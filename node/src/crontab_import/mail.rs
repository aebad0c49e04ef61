//! The routes that replace `MAILTO`.

use anyhow::{Result, ensure};

use super::CrontabArguments;
use super::jobs::Job;

/// The sender and the recipients of a job's mail.
#[derive(Debug, PartialEq, Eq)]
pub struct Envelope {
    pub from: String,
    pub to: Vec<String>,
}

impl Envelope {
    /// Returns `None` without recipients. By default, the sender is the login if that is an address, or else `squall` in the
    /// recipients' domain.
    pub fn new(to: Vec<String>, from: Option<&str>, arguments: &CrontabArguments) -> Option<Self> {
        let login = arguments.smtp_user.as_deref().filter(|login| login.contains('@'));
        let domain = to.iter().find_map(|address| address.split_once('@')).map_or("localhost", |(_, domain)| domain);
        let from = match from.or(login).unwrap_or("squall") {
            address if address.contains('@') => address.to_owned(),
            user => format!("{user}@{domain}"),
        };
        (!to.is_empty()).then_some(Self { from, to })
    }
}

pub struct MailRoute<'a> {
    pub name: String,
    pub envelope: &'a Envelope,
    pub jobs: Selection<'a>,
}

/// The jobs that a route reports, by their names.
pub enum Selection<'a> {
    Only(Vec<&'a str>),
    AllExcept(Vec<&'a str>),
}

/// Returns one route for each envelope. The last envelope also gets the jobs that are added later, as it would in cron.
pub fn routes(jobs: &[Job]) -> Vec<MailRoute<'_>> {
    let mut routes: Vec<MailRoute<'_>> = Vec::new();
    let last = jobs.iter().rev().find_map(|job| job.envelope.as_ref());
    for envelope in jobs.iter().filter_map(|job| job.envelope.as_ref()) {
        if routes.iter().any(|route| route.envelope == envelope) {
            continue;
        }
        let name = if routes.is_empty() { "mail".to_owned() } else { format!("mail_{}", routes.len() + 1) };
        let names = |are_own: bool| {
            let found = jobs.iter().filter(|job| (job.envelope.as_ref() == Some(envelope)) == are_own);
            Vec::from_iter(found.map(|job| job.name.as_str()))
        };
        let jobs =
            if last == Some(envelope) { Selection::AllExcept(names(false)) } else { Selection::Only(names(true)) };
        routes.push(MailRoute { name, envelope, jobs });
    }
    routes
}

/// Splits a list of addresses and local users at its commas.
pub fn addresses(list: &str) -> Result<Vec<String>> {
    let is_word = |word: &str| !word.is_empty() && word.chars().all(|c| c.is_alphanumeric() || "._-+='%".contains(c));
    let check = |address: &str| {
        ensure!(address.splitn(2, '@').all(is_word), "{address:?} is not a mail address or a user name");
        Ok(address.to_owned())
    };
    list.split(',').map(str::trim).filter(|address| !address.is_empty()).map(check).collect()
}

/// Returns the datastore key of the mail server's password.
pub fn password_key(pack: &str) -> String {
    format!("{pack}.smtp_password")
}
