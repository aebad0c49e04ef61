//! Users, API keys and roles.

mod roles;

use anyhow::Result;
use model::{ApiKey, Block, User};
use store::{Query, StoreExt};

use crate::Importer;

const API_KEYS: &str = "API keys";
const USERS: &str = "users";

impl Importer {
    pub async fn people(&mut self) -> Result<()> {
        self.put_all::<ApiKey>(API_KEYS, "api_key_d_b", |_| {}).await?;
        self.name_others::<ApiKey>(API_KEYS).await?;
        self.begin(USERS);
        for row in self.source.all("user_d_b").await? {
            let Some(mut user) = self.convert::<User>(USERS, row) else { continue };
            if let Some(here) = self.store().find_first::<User>(&Query::eq("name", user.name.as_str())).await? {
                user.presence = here.presence;
                user.account = here.account.clone();
                if here.account.is_managed && here.id != user.id && here.account.block.is_none() {
                    user.account.set_block(Block::Disabled);
                    let advice = "a user who was added here has the same name, and would get this user's roles and \
                                  keys; if they are the same person, run `st2 user enable`";
                    self.report.list("disabled", USERS, user.name.clone(), advice.to_owned());
                }
                user.provider_access = here.doc.provider_access;
            }
            self.put(USERS, user, true).await?;
        }
        self.name_others::<User>(USERS).await?;
        let mut tokens = self.source.pages("token_d_b")?;
        while let Some(ids) = tokens.advance().await? {
            for id in ids {
                self.report.leave_out("tokens", id.to_string(), "users log in again");
            }
        }
        Ok(())
    }
}
