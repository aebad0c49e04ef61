//! Users that run this node's actions and sensors. Whoever may write a pack decides what these do, so with RBAC none of
//! them may be the node's own user, who can read its keys and its database.

use anyhow::{Result, ensure};
use runners::process::SystemUser;

use crate::config::{Config, Role};

/// Users of Python actions and of sensors, as far as the node can change to them. Otherwise it runs the processes as its
/// own user.
#[derive(Debug, Clone, Default)]
pub struct ActionUsers {
    pub python: Option<String>,
    pub sensors: Option<String>,
    /// The user of Python actions, if it isn't the node's own.
    pub python_user: Option<SystemUser>,
    /// Says for `/healthz/ready` whether actions can read the node's secrets and each other's tokens; `None` if this node
    /// runs none.
    pub summary: Option<String>,
    /// Some actions or sensors run as the node's own user.
    pub has_node_user: bool,
}

impl ActionUsers {
    /// Looks up the configured users. Fails if actions or sensors would run as the node's own user although there are
    /// roles, and nobody has permitted it.
    pub async fn find(config: &Config) -> Result<Self> {
        let config = config.clone();
        tokio::task::spawn_blocking(move || Self::new(&config)).await?
    }

    /// Like [`find`](Self::find), but blocks. The default is the system user, if it exists and the node runs as root.
    pub fn new(config: &Config) -> Result<Self> {
        if !config.node.has(Role::Runner) && !config.node.has(Role::Sensors) {
            return Ok(Self::default());
        }
        let is_root = nix::unistd::geteuid().is_root();
        // A user that the node can change to.
        let other = |name: &String| {
            let user = SystemUser::find(name, config.runners.isolate_actions).ok()?;
            Some(user).filter(|user| is_root && !user.is_own())
        };
        let system = &config.system.user;
        let python = config.runners.python_user.clone().or_else(|| other(system).map(|user| user.name));
        let sensors = config.sensors.user.clone().or_else(|| python.clone());
        let names = [
            ("system.user", Some(system)),
            ("runners.python_user", python.as_ref()),
            ("sensors.user", sensors.as_ref()),
        ];
        let users = names.map(|(_, name)| name.and_then(other));
        if config.rbac.enable == Some(true) && config.system.user_required != Some(false) {
            ensure!(
                is_root,
                "with RBAC, actions and sensors must not run as the user of this node, who can read its secrets. Start \
                 the node as root, which runs them as \"{system}\"; or leave the roles runner and sensors to other nodes \
                 (`node.roles`); or permit it with `system.user_required = false`"
            );
            for ((key, name), user) in names.iter().zip(&users) {
                ensure!(
                    user.is_some(),
                    "with RBAC, actions and sensors need a user of their own, who can't read this node's secrets, \
                     and \"{}\" (`{key}`) is not such a user. Name one that exists and isn't root \
                     (`useradd --system --create-home NAME` creates one), or permit the node's own user with `system.user_required = false`",
                    name.unwrap_or(system)
                );
            }
        }
        let is_isolated = users.iter().flatten().all(SystemUser::is_isolating);
        let summary = match (users.iter().all(Option::is_some), is_isolated) {
            (true, true) => "ok",
            (true, false) => "ok, but they can read each other's environment, with their tokens",
            (false, _) => "ok, but some run as the node's own user: they can read its secrets and each other's tokens",
        };
        let has_node_user = users.iter().any(Option::is_none);
        let [_, python_user, _] = users;
        Ok(Self { python, sensors, python_user, summary: Some(summary.to_owned()), has_node_user })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the configuration of a node with RBAC whose system user is `user`.
    fn with_roles(user: &str) -> Config {
        let mut config = Config::default();
        config.rbac.enable = Some(true);
        config.system.user = user.to_owned();
        config
    }

    #[test]
    fn with_roles_actions_need_another_user() {
        let problem = |config: &Config| ActionUsers::new(config).err().map(|error| error.to_string());
        let mut config = with_roles("no-such-user");
        let text = problem(&config).unwrap();
        assert!(text.contains("`system.user_required = false`"), "{text}");
        config.system.user_required = Some(false);
        assert_eq!(problem(&config), None);
        config.system.user_required = None;
        config.rbac.enable = None;
        let users = ActionUsers::new(&config).unwrap();
        assert_eq!((users.python, users.sensors), (None, None));
        assert!(users.summary.unwrap().contains("the node's own user"));
        let mut api = with_roles("no-such-user");
        api.node.roles = [Role::Api].into();
        assert_eq!(ActionUsers::new(&api).unwrap().summary, None);

        if !nix::unistd::geteuid().is_root() {
            reference::skip(reference::Missing::Root);
            return;
        }
        let mut config = with_roles("nobody");
        assert_eq!(ActionUsers::new(&config).unwrap().sensors.as_deref(), Some("nobody"));
        config.sensors.user = Some("root".to_owned());
        let text = problem(&config).unwrap();
        assert!(text.contains("\"root\" (`sensors.user`) is not such a user"), "{text}");
    }
}
