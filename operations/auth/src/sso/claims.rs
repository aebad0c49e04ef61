//! User name and groups from the claims of an identity provider.

use openidconnect::AdditionalClaims;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use super::{SsoError, SsoOptions, SsoUser};

const MAX_NAME_BYTES: usize = 255;

/// Claims that OpenID Connect doesn't define.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct ExtraClaims {
    #[serde(flatten)]
    claims: Map<String, Value>,
}

impl AdditionalClaims for ExtraClaims {}

/// Reads the user's name and groups from the claims that the options name.
pub(super) fn user_from_claims(all: &Value, options: &SsoOptions) -> Result<SsoUser, SsoError> {
    let claim = &options.user_claim;
    let refused = |reason: &str| Err(SsoError::Refused(format!("the claim `{claim}` {reason}")));
    let Some(user) = all.get(claim).and_then(Value::as_str).filter(|user| !user.is_empty()) else {
        return refused("names nobody");
    };
    // An unverified address may belong to somebody else. Some providers send the string `"true"`.
    let is_verified = all.get("email_verified").is_some_and(|said| *said == Value::Bool(true) || said == "true");
    if claim == "email" && !is_verified && !options.allow_unverified_email {
        return refused("is not verified");
    }
    // Keys of users are stored as `user:name`.
    if user.len() > MAX_NAME_BYTES || user.contains(|c: char| c.is_control() || c == ':') {
        return refused("is not a valid username");
    }
    let groups = options.groups_claim.as_ref().and_then(|claim| match all.get(claim) {
        Some(Value::Array(groups)) => Some(groups.iter().filter_map(Value::as_str).map(str::to_owned).collect()),
        Some(Value::String(group)) => Some(vec![group.clone()]),
        _ if is_elsewhere(all, claim) => None,
        _ => Some(Vec::new()),
    });
    // OpenID Connect requires this claim in every ID token.
    let subject = all.get("sub").and_then(Value::as_str).unwrap_or_default().to_owned();
    Ok(SsoUser { user: user.to_owned(), subject, groups, refresh_token: None })
}

/// Returns `true` if the options need a claim that the ID token lacks. Some providers only give it at their UserInfo
/// endpoint.
pub(super) fn needs_user_info(all: &Value, options: &SsoOptions) -> bool {
    let needs_verified = options.user_claim == "email" && !options.allow_unverified_email;
    let verified = needs_verified.then_some("email_verified");
    let needed = [Some(options.user_claim.as_str()), options.groups_claim.as_deref(), verified];
    needed.into_iter().flatten().any(|claim| all.get(claim).is_none() && !is_elsewhere(all, claim))
}

/// Returns `true` if the provider says that the claim is at another server. Microsoft Entra does so for the groups of a
/// user who is in too many for a token.
fn is_elsewhere(all: &Value, claim: &str) -> bool {
    all.get("_claim_names").is_some_and(|names| names.get(claim).is_some())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn options(user_claim: &str) -> SsoOptions {
        let groups_claim = Some("groups".to_owned());
        SsoOptions { user_claim: user_claim.to_owned(), groups_claim, ..SsoOptions::default() }
    }

    #[test]
    fn names_and_groups() {
        let all = json!({"sub": "1", "preferred_username": "ana", "groups": ["ops", 7, "dev"]});
        let person = user_from_claims(&all, &options("preferred_username")).unwrap();
        assert_eq!((person.user.as_str(), person.subject.as_str()), ("ana", "1"));
        assert_eq!(person.groups.unwrap(), ["ops", "dev"]);
        let one = user_from_claims(&json!({"sub": "ana", "groups": "ops"}), &options("sub")).unwrap();
        assert_eq!(one.groups.unwrap(), ["ops"]);
        assert_eq!(user_from_claims(&json!({"sub": "ana"}), &options("sub")).unwrap().groups.unwrap(), [""; 0]);
    }

    #[test]
    fn groups_at_another_server_are_unknown() {
        let all = json!({"sub": "ana", "_claim_names": {"groups": "src1"}});
        assert_eq!(user_from_claims(&all, &options("sub")).unwrap().groups, None);
        assert!(!needs_user_info(&all, &options("sub")));
        assert!(needs_user_info(&json!({"sub": "ana"}), &options("sub")));
        assert!(needs_user_info(&json!({"email": "a@b", "groups": []}), &options("email")));
    }

    #[test]
    fn claims_without_valid_name_are_rejected() {
        for (all, claim) in [
            (json!({"sub": "1"}), "preferred_username"),
            (json!({"name": ""}), "name"),
            (json!({"name": 7}), "name"),
            (json!({"name": "a:b"}), "name"),
            (json!({"name": "a\nb"}), "name"),
            (json!({"name": "a".repeat(256)}), "name"),
            (json!({"email": "ana@example.org", "email_verified": false}), "email"),
            (json!({"email": "ana@example.org", "email_verified": "false"}), "email"),
            (json!({"email": "ana@example.org"}), "email"),
        ] {
            assert!(matches!(user_from_claims(&all, &options(claim)), Err(SsoError::Refused(_))), "{all}");
        }
        let confirmed = json!({"email": "ana@example.org", "email_verified": true});
        assert_eq!(user_from_claims(&confirmed, &options("email")).unwrap().user, "ana@example.org");
        let lenient = SsoOptions { allow_unverified_email: true, ..options("email") };
        assert_eq!(user_from_claims(&json!({"email": "ana@example.org"}), &lenient).unwrap().user, "ana@example.org");
    }
}
