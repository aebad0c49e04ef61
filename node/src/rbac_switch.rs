//! Follows the stored switch that turns RBAC on. A node that couldn't enforce roles doesn't run once they are on.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Result, bail};
use domain::Services;
use gateway::Access;
use model::{RbacObstacle, RbacSwitch};

use crate::action_users::ActionUsers;
use crate::config::Config;

/// Interval between reads of a switch that is off, which make up for a lost message on an idle node.
const POLL_INTERVAL: Duration = Duration::from_secs(5);

pub fn obstacle(config: &Config, users: &ActionUsers) -> Option<RbacObstacle> {
    match (config.rbac.enable, config.system.user_required) {
        (Some(true), _) => None,
        (Some(false), _) => Some(RbacObstacle::ConfiguredOff),
        (None, _) if !config.auth.enable => Some(RbacObstacle::NoAuthentication),
        (None, None) if users.has_node_user => Some(RbacObstacle::NodeUser),
        (None, Some(true)) if users.has_node_user => Some(RbacObstacle::ForbiddenNodeUser),
        (None, _) => None,
    }
}

/// Fails if a node with this obstacle must not run under the switch.
pub fn ensure_enforceable(switch: &RbacSwitch, obstacle: Option<RbacObstacle>) -> Result<()> {
    let problem = match obstacle {
        None | Some(RbacObstacle::ConfiguredOff) => return Ok(()),
        Some(RbacObstacle::NodeUser) if switch.allows_node_user => return Ok(()),
        Some(RbacObstacle::NoAuthentication) => {
            "it requires `auth.enable`. To run without both, set `rbac.enable = false`"
        }
        Some(RbacObstacle::NodeUser | RbacObstacle::ForbiddenNodeUser) => {
            "actions and sensors must not run as the user of this node, who can read its secrets. Start the node as \
             root on a machine that has `system.user`, or permit its own user with `system.user_required = false`"
        }
    };
    bail!("{} has turned RBAC on, and {problem}", switch.user)
}

/// Waits for another node to turn the switch on. Completes only if this node must then stop.
pub async fn follow(access: Access, services: Arc<Services>, obstacle: Option<RbacObstacle>) -> Result<()> {
    let switch = loop {
        tokio::time::sleep(POLL_INTERVAL).await;
        access.forget();
        match access.switch().await {
            Ok(Some(switch)) => break switch,
            Ok(None) => {}
            Err(error) => tracing::debug!(%error, "can't read the RBAC switch"),
        }
    };
    ensure_enforceable(switch, obstacle)?;
    tracing::info!(user = switch.user, "RBAC is on");
    // This node's sensors and streams may have had the first message before the switch was read, or not at all.
    services.publish_change::<RbacSwitch>(switch.id);
    std::future::pending().await
}
