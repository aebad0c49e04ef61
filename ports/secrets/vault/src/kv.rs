//! Reads from the KV version 2 engine.

use model::Object;
use reqwest::StatusCode;
use secret_source::{MAX_SECRET_BYTES, SecretDocument, SecretPath, SourceError};
use serde::Deserialize;
use serde::de::DeserializeOwned;

use crate::http::{Http, Reply};
use crate::session::Session;

#[derive(Deserialize)]
struct Envelope<T> {
    data: Option<T>,
}

#[derive(Deserialize)]
struct Mount {
    /// Ends with a slash.
    path: String,
    options: Option<MountOptions>,
}

#[derive(Deserialize)]
struct MountOptions {
    version: Option<String>,
}

#[derive(Deserialize)]
struct Version {
    /// `None` if the version is deleted or destroyed.
    data: Option<Object>,
}

/// Reads the latest version of a secret.
pub async fn read(http: &Http, session: &Session, path: &SecretPath) -> Result<SecretDocument, SourceError> {
    let path = path.as_str();
    // A mount's name may contain slashes. Like `vault kv get`, this asks where it ends, which needs no policy.
    let reply = session.get(http, &format!("sys/internal/ui/mounts/{path}")).await?;
    let mount: Option<Mount> = data(&reply, "the mount doesn't exist, or the node's Vault policy has no access to it")?;
    let is_versioned =
        |mount: &Mount| mount.options.as_ref().and_then(|options| options.version.as_deref()) == Some("2");
    let not_kv = || SourceError::Invalid("it isn't below a mount of the KV version 2 engine".to_owned());
    let mount = mount.filter(is_versioned).ok_or_else(not_kv)?.path;
    let name = path.strip_prefix(&mount).ok_or_else(not_kv)?;

    let hint = if name.starts_with("data/") { "; leave \"data/\" out of the reference" } else { "" };
    let location = format!("{mount}data/{name}");
    let denial = format!("the node's Vault policy doesn't allow reading {location}{hint}");
    let version: Option<Version> = data(&session.get(http, &location).await?, &denial)?;
    let version = version.ok_or_else(|| SourceError::Missing(format!("it doesn't exist{hint}")))?;
    let fields = version.data.ok_or_else(|| SourceError::Missing("its latest version is deleted".to_owned()))?;
    if fields.iter().map(|(key, value)| key.len() + value.to_string().len()).sum::<usize>() > MAX_SECRET_BYTES {
        return Err(SourceError::too_large());
    }
    Ok(SecretDocument::Fields(fields))
}

fn data<T: DeserializeOwned>(reply: &Reply, denial: &str) -> Result<Option<T>, SourceError> {
    match reply.status {
        StatusCode::FORBIDDEN => Err(SourceError::Forbidden(denial.to_owned())),
        // The engine responds like this while it upgrades its data.
        StatusCode::BAD_REQUEST => {
            Err(SourceError::Unavailable(format!("Vault rejected the request: {}", reply.reason())))
        }
        _ => Ok(reply.parse::<Envelope<T>>()?.data),
    }
}
