//! Registered hosts, against OpenSSH.

mod access;
mod keys;
mod lending;
mod list_cleanup;
mod lists;
mod locks;
mod login_tests;
mod openssh_10;
mod origins;
mod outcomes;
mod pack_files;
mod protection;
mod protection_questions;
mod protection_rights;
mod reboots_and_copies;
mod rerun_edits;
mod reruns;
mod results;
mod secret_steps;
mod sources;
mod steps;
mod table;
mod waiting;

use anyhow::{Context, Result};
use e2e::repo::manifest;
use e2e::{Api, eventually};
use serde_json::{Value, json};
use test_support::TEST_TIMEOUT;
use test_support::sshd::Sshd;

use super::Site;

/// A site whose group `web` has `web1` to `web3`. They accept only the stored key `web`.
struct Fleet {
    site: Site,
    servers: [Sshd; 3],
}

impl std::ops::Deref for Fleet {
    type Target = Site;

    fn deref(&self) -> &Site {
        &self.site
    }
}

impl Fleet {
    async fn start(settings: &[(&str, &str)]) -> Result<Option<Self>> {
        let Some(site) = Site::start(&[&[("SQUALL_SSH__TEAMS", "[]")], settings].concat()).await? else {
            return Ok(None);
        };
        site.write("ops/pack.yaml", manifest("ops", "1.0.0", "edition: 2\n"))?;
        let [Some(one), Some(two), Some(three)] = [(); 3].map(|()| Sshd::start()) else { return Ok(None) };
        let fleet = Self { site, servers: [one, two, three] };
        let public = fleet.st2("ssh-key create web")?;
        for (number, sshd) in (1..).zip(&fleet.servers) {
            std::fs::write(sshd.at("authorized"), &public)?;
            std::fs::write(sshd.at("name"), format!("{number}"))?;
            let (port, user) = (sshd.port, &sshd.user);
            fleet.st2(&format!(
                "host set web{number} --address 127.0.0.1 --port {port} --user {user} --groups web --key web"
            ))?;
        }
        Ok(Some(fleet))
    }

    /// Returns a command that adds the number of its server to the log.
    fn mark(&self) -> String {
        format!("cat ~/name >>{}", self.path("log"))
    }

    /// Returns the sorted numbers of the servers that have run [`Self::mark`] since the last call.
    fn reached(&self) -> String {
        let mut marks = std::fs::read(self.path("log")).unwrap_or_default();
        std::fs::write(self.path("log"), "").unwrap();
        marks.sort_unstable();
        String::from_utf8(marks).unwrap()
    }

    async fn remote(&self, user: &Api, hosts: &str) -> Result<Value> {
        self.outcome(user, "core.remote", json!({"hosts": hosts, "cmd": self.mark()})).await
    }

    fn steps(&self, name: &str, mut file: Value) -> Result<()> {
        file["name"] = name.into();
        self.write(&format!("ops/actions/{name}.yaml"), format!("{file:#}"))
    }

    fn policy(&self, action: &str, kind: &str) -> Result<()> {
        self.write(
            &format!("ops/policies/{action}.yaml"),
            json!({"name": action, "resource_ref": format!("ops.{action}"), "policy_type": kind}),
        )
    }

    fn apply(&self, manifest: Value, options: &str) -> Result<String> {
        self.write("squall.yaml", manifest)?;
        self.st2(&format!("apply --yes{options}"))
    }

    /// Waits for an open approval, and returns its id and its whole text.
    async fn question(&self) -> Result<(String, String)> {
        let first = || async { self.admin.get("/v1/inquiries").await.ok()?.get(0).cloned() };
        let inquiry = eventually("an approval is open", TEST_TIMEOUT, first).await;
        let id = inquiry["id"].as_str().context("id")?;
        Ok((id.to_owned(), self.admin.get(&format!("/v1/inquiries/{id}")).await?.to_string()))
    }

    async fn approve(&self) -> Result<String> {
        let (id, text) = self.question().await?;
        self.st2(&format!("inquiry approve {id}")).map(|_| text)
    }

    fn refusal(&self, line: &str) -> String {
        self.st2(line).unwrap_err().to_string()
    }
}
