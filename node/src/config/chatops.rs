//! The configuration of the chat service.

use chatops::{ChatOptions, ServiceKind};
use model::Secret;

use super::error::require;
use super::secret::read_secrets;
use super::{ConfigError, read_secret};

/// Returns the options with the secrets from their files.
pub fn chat_options(options: &ChatOptions) -> Result<ChatOptions, ConfigError> {
    let token = read_secret("chatops.token", &options.token, &options.token_file)?;
    let app_token = read_secret("chatops.app_token", &options.app_token, &options.app_token_file)?;
    let team_tokens = read_secrets("chatops.team_tokens", &options.team_tokens, &options.team_token_files)?;
    let channels = read_secrets("chatops.channels", &options.channels, &options.channel_files)?;
    for (name, url) in channels.iter().filter(|(name, _)| options.channel_files.contains_key(*name)) {
        require(is_address(url.reveal()), &format!("chatops.channel_files.{name}"), "the file must contain a URL")?;
    }
    let (token, app_token) = (token.map(Secret::new), app_token.map(Secret::new));
    Ok(ChatOptions { token, app_token, team_tokens, channels, ..options.clone() })
}

fn is_address(url: &str) -> bool {
    url::Url::parse(url).is_ok_and(|url| url.has_host())
}

/// Checks that the service has what it needs.
pub fn check(options: &ChatOptions) -> Result<(), ConfigError> {
    let Some(service) = options.service else { return Ok(()) };
    let has_team_tokens = !options.team_tokens.is_empty() || !options.team_token_files.is_empty();
    require(!has_team_tokens || service == ServiceKind::Teams, "chatops.team_tokens", "applies only to Teams")?;
    let has_token = options.token.is_some() || options.token_file.is_some() || has_team_tokens;
    require(has_token, "chatops.token", "required by the chat service")?;
    let url = options.url.as_deref();
    require(url.is_none_or(is_address), "chatops.url", "must be a URL, such as https://chat.example.org")?;
    let are_addresses = options.channels.values().all(|url| is_address(url.reveal()));
    require(are_addresses, "chatops.channels", "must have a URL for each channel")?;
    match service {
        ServiceKind::Slack => {
            let has_token = options.app_token.is_some() || options.app_token_file.is_some();
            require(has_token, "chatops.app_token", "required for Slack's socket mode")
        }
        ServiceKind::Mattermost => require(url.is_some(), "chatops.url", "specify the URL of the Mattermost server"),
        ServiceKind::Teams | ServiceKind::Webhook => {
            let has_channels = !options.channels.is_empty() || !options.channel_files.is_empty();
            require(has_channels, "chatops.channels", "specify the URLs that receive messages")
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn channel_addresses_come_from_files() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let options = ChatOptions {
            service: Some(ServiceKind::Teams),
            token: Some(Secret::new("x")),
            channel_files: [("ops".to_owned(), file.path().to_owned())].into(),
            ..ChatOptions::default()
        };
        check(&options).unwrap();
        std::fs::write(&file, "hook").unwrap();
        assert!(chat_options(&options).unwrap_err().to_string().contains("`chatops.channel_files.ops`"));
        std::fs::write(&file, "https://chat.example.org/hook\n").unwrap();
        assert_eq!(chat_options(&options).unwrap().channels["ops"].reveal(), "https://chat.example.org/hook");
    }

    #[test]
    fn services_need_their_options() {
        let mut options = ChatOptions::default();
        check(&options).unwrap();
        let missing = |options: &ChatOptions| check(options).unwrap_err().to_string();
        options.service = Some(ServiceKind::Slack);
        assert!(missing(&options).contains("`chatops.token`"));
        options.token = Some(Secret::new("x"));
        assert!(missing(&options).contains("`chatops.app_token`"));
        options.service = Some(ServiceKind::Mattermost);
        assert!(missing(&options).contains("`chatops.url`"));
        options.url = Some("chat.example.org".to_owned());
        assert!(missing(&options).contains("must be a URL"));
        options.url = Some("https://chat.example.org".to_owned());
        check(&options).unwrap();
        options.service = Some(ServiceKind::Teams);
        assert!(missing(&options).contains("`chatops.channels`"));
        options.channels.insert("ops".to_owned(), Secret::new("chat.example.org/hook"));
        assert!(missing(&options).contains("a URL for each channel"));
    }

    #[test]
    fn teams_have_tokens_of_their_own() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("token");
        std::fs::write(&file, "ZGV2\n").unwrap();
        let mut options = ChatOptions {
            service: Some(ServiceKind::Teams),
            team_tokens: [("ops".to_owned(), Secret::new("b3Bz"))].into(),
            team_token_files: [("dev".to_owned(), file.clone())].into(),
            channels: [("*".to_owned(), Secret::new("https://chat.example.org/hook"))].into(),
            ..ChatOptions::default()
        };
        check(&options).unwrap();
        let tokens = chat_options(&options).unwrap().team_tokens;
        assert_eq!((tokens["dev"].reveal(), tokens["ops"].reveal()), ("ZGV2", "b3Bz"));
        options.team_token_files.insert("ops".to_owned(), file);
        assert!(chat_options(&options).unwrap_err().to_string().contains("`chatops.team_token_files.ops`"));
        options.service = Some(ServiceKind::Webhook);
        assert!(check(&options).unwrap_err().to_string().contains("applies only to Teams"));
    }

    #[test]
    fn secrets_come_from_files() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("token");
        std::fs::write(&file, "xoxb-1\n").unwrap();
        let options = ChatOptions { token_file: Some(file), ..ChatOptions::default() };
        assert_eq!(chat_options(&options).unwrap().token, Some(Secret::new("xoxb-1")));
    }
}
