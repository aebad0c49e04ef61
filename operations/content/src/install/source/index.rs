//! Indexes of packs: JSON documents at a URL or in a file.

use std::collections::BTreeMap;
use std::time::Duration;

use api::packs::{IndexCounts, IndexErrorKind, IndexStatus, IndexedPackCount, PackIndexHealth};
use model::secrets::url_mask;
use model::{Object, has_text};
use serde_json::{Value, json};

use crate::install::proxies;

const TIMEOUT: Duration = Duration::from_secs(30);

const MAX_BYTES: usize = 64 * 1024 * 1024;

#[derive(Debug, Clone, Default, PartialEq)]
pub struct Indexes {
    /// Entries by name, as the indexes have them.
    pub packs: Object,
    pub status: Vec<IndexStatus>,
}

/// Kind of an error, and its message.
type IndexError = (IndexErrorKind, String);

fn unresponsive(error: impl ToString) -> IndexError {
    (IndexErrorKind::Unresponsive, error.to_string())
}

fn malformed(error: impl ToString) -> IndexError {
    (IndexErrorKind::Malformed, error.to_string())
}

fn too_large() -> IndexError {
    (IndexErrorKind::Other, format!("the index has more than {MAX_BYTES} bytes"))
}

/// Reads all indexes. If several contain the same pack, the first one counts.
pub async fn read(urls: &[String], environment: &[(String, String)]) -> Indexes {
    let mut indexes = Indexes::default();
    let answers = futures::future::join_all(urls.iter().map(|url| one(url, environment))).await;
    for (url, answer) in urls.iter().zip(answers) {
        let shown = url_mask::mask_credentials(url);
        let (message, error, count) = match answer {
            Ok(packs) => {
                let count = packs.len();
                for (name, pack) in packs {
                    indexes.packs.entry(name).or_insert(pack);
                }
                ("Success.".to_owned(), None, count)
            }
            Err((kind, message)) => (message, Some(kind), 0),
        };
        indexes.status.push(IndexStatus { url: shown, packs: count, message, error });
    }
    indexes
}

async fn one(url: &str, environment: &[(String, String)]) -> Result<Object, IndexError> {
    let bytes = match url.strip_prefix("file://").or_else(|| url.starts_with('/').then_some(url)) {
        Some(path) => {
            if tokio::fs::metadata(path).await.map_err(unresponsive)?.len() > MAX_BYTES as u64 {
                return Err(too_large());
            }
            tokio::fs::read(path).await.map_err(unresponsive)?
        }
        None => download(url, environment).await?,
    };
    let document: Value = serde_json::from_slice(&bytes).map_err(malformed)?;
    let Some(document) = document.as_object() else { return Err(malformed("the index is not a JSON object")) };
    match document.get("packs").and_then(Value::as_object) {
        Some(packs) if !packs.is_empty() => Ok(packs.clone()),
        None if !document.is_empty() => Err(malformed("Index should have root element: packs.")),
        _ => Err((IndexErrorKind::Empty, "The index URL returned an empty object.".to_owned())),
    }
}

async fn download(url: &str, environment: &[(String, String)]) -> Result<Vec<u8>, IndexError> {
    let failed = |error: reqwest::Error| unresponsive(error.without_url());
    let builder =
        proxies::http_client(environment).await.map_err(|error| (IndexErrorKind::Other, error.to_string()))?;
    let client = builder.timeout(TIMEOUT).build().map_err(failed)?;
    let mut answer = client.get(url).send().await.map_err(failed)?;
    if !answer.status().is_success() {
        return Err(unresponsive(format!("the index returned {}", answer.status())));
    }
    let mut bytes = Vec::new();
    while let Some(chunk) = answer.chunk().await.map_err(failed)? {
        if bytes.len() + chunk.len() > MAX_BYTES {
            return Err(too_large());
        }
        bytes.extend(&chunk);
    }
    Ok(bytes)
}

impl Indexes {
    /// Returns an error text if no index contains any packs.
    pub fn all_failed(&self) -> Option<String> {
        if !self.packs.is_empty() {
            return None;
        }
        let tried: Vec<&str> = self.status.iter().map(|status| status.url.as_str()).collect();
        Some(format!("No results from the index: tried {}.\nStatus: {:#}", tried.join(", "), json!(self.status)))
    }

    /// Returns the entries that contain the text: first those with it in their names, then in their keywords, then
    /// elsewhere. URLs of repositories and e-mail addresses don't count.
    pub fn search(&self, query: &str) -> Vec<Value> {
        let query = query.to_lowercase();
        let mentions = |value: &Value| has_text(value, &|text| text.to_lowercase().contains(&query));
        let mut ranks: [Vec<Value>; 3] = Default::default();
        for pack in self.packs.values() {
            let Some(fields) = pack.as_object() else { continue };
            let has = |field: &str| fields.get(field).is_some_and(mentions);
            let mut others = fields.iter().filter(|(name, _)| *name != "repo_url" && *name != "email");
            let found = [has("name") || has("ref"), has("keywords"), others.any(|(_, value)| mentions(value))];
            if let Some(rank) = found.into_iter().position(|is_found| is_found) {
                ranks[rank].push(pack.clone());
            }
        }
        ranks.into_iter().flatten().collect()
    }

    pub fn health(&self) -> PackIndexHealth {
        let mut errors = BTreeMap::new();
        for kind in self.status.iter().filter_map(|status| status.error) {
            *errors.entry(kind).or_insert(0) += 1;
        }
        let (count, invalid) = (self.status.len(), errors.values().sum::<usize>());
        PackIndexHealth {
            indexes: IndexCounts { count, valid: count - invalid, invalid, errors, status: self.status.clone() },
            packs: IndexedPackCount { count: self.packs.len() },
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn write(dir: &tempfile::TempDir, name: &str, text: &str) -> String {
        let path = dir.path().join(name);
        std::fs::write(&path, text).unwrap();
        format!("file://{}", path.display())
    }

    #[tokio::test]
    async fn the_first_index_counts_and_bad_ones_are_told_apart() {
        let dir = tempfile::tempdir().unwrap();
        let first = write(&dir, "a", r#"{"packs": {"csv": {"name": "csv", "version": "2.0.0"}}}"#);
        let second = write(
            &dir,
            "b",
            r#"{"packs": {"csv": {"name": "csv", "version": "1.0.0"},
                "sheets": {"name": "sheets", "keywords": ["CSV"], "repo_url": "https://x/plain"},
                "other": {"name": "other", "description": "reads csv", "email": "plain@x"}}}"#,
        );
        let urls = [first, second, write(&dir, "c", "{}"), write(&dir, "d", "["), "file:///nowhere/x".to_owned()];
        let indexes = read(&urls, &[]).await;
        assert_eq!(indexes.packs.get("csv").unwrap()["version"], "2.0.0");
        let names: Vec<_> = indexes.search("csv").iter().map(|pack| pack["name"].clone()).collect();
        assert_eq!(names, ["csv", "sheets", "other"]);
        assert!(indexes.search("plain").is_empty());
        let health = json!(indexes.health());
        assert_eq!(health["indexes"]["valid"], 2);
        assert_eq!(health["indexes"]["errors"], json!({"unresponsive": 1, "malformed": 1, "empty": 1}));
        assert_eq!(health["packs"]["count"], 3);
        assert!(read(&urls[4..], &[]).await.all_failed().is_some());
    }
}
