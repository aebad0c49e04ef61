//! `squall secrets rotate`: changes the key that encrypts secrets.

use std::time::Duration;

use anyhow::{Result, bail};
use api::keys::{RotateSecrets, Rotation};
use api_client::IntoRequest;
use tokio::time::Instant;

use super::{LocalAccess, LocalNode};
use crate::command::print;

const TOKEN_TTL: Duration = Duration::from_secs(60);
/// Time for which the command waits for nodes that don't take over the new key.
const NODES_TIMEOUT: Duration = Duration::from_secs(120);
const NODES_CHECK_INTERVAL: Duration = Duration::from_secs(1);

pub async fn rotate(node: &LocalNode) -> Result<()> {
    let mut rotation = Rotation::default();
    let mut last_progress = Instant::now();
    while !rotation.done {
        // A walk over a long history outlasts a token.
        let api = LocalAccess::open(node, TOKEN_TTL)?.client()?;
        rotation = api.call(RotateSecrets.body(&rotation)).await?;
        if rotation.waits_for.is_empty() {
            last_progress = Instant::now();
        } else if last_progress.elapsed() > NODES_TIMEOUT {
            let late = rotation.waits_for.join(", ");
            bail!("these nodes haven't adopted the new key: {late}. Start or remove them, and run this command again");
        } else {
            tokio::time::sleep(NODES_CHECK_INTERVAL).await;
        }
    }
    print(&format!("the key is changed; {} records were encrypted again", rotation.changed))
}
