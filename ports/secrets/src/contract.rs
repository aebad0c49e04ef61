//! The behavior that every [`SecretSource`] has.

#![expect(clippy::unwrap_used, reason = "a test suite")]

use serde_json::{Value, json};

use crate::{MAX_SECRET_BYTES, SecretSource, SourceError};

/// The administrator's side of a source. All paths begin with `secret/`.
pub trait Fixture {
    fn put(&self, path: &str, fields: &Value);
    fn delete(&self, path: &str);
    fn set_available(&self, is_available: bool);
    /// Returns the path of a secret that the source may not read.
    fn forbidden_path(&self) -> &'static str;
}

/// Runs the suite. Panics at the first violation.
pub async fn run(source: &dyn SecretSource, fixture: &dyn Fixture) {
    const PATH: &str = "secret/team a/dätabase";
    let read = async |path: &str, key: &str| source.read(&path.parse().unwrap()).await?.select(Some(key));
    assert!(matches!(read(PATH, "password").await, Err(SourceError::Missing(_))));

    let password = " \"p'ä\\ss {{ x }}\n";
    fixture.put(PATH, &json!({"password": password, "port": 5432, "hosts": ["a"]}));
    for (key, value) in [("password", password), ("port", "5432"), ("hosts", "[\"a\"]")] {
        assert_eq!(read(PATH, key).await.unwrap(), value);
    }
    for (path, key) in [(PATH, "other"), ("secret/team a", "port"), ("secret/team a/dätabase/port", "port")] {
        assert!(matches!(read(path, key).await, Err(SourceError::Missing(_))), "{path}#{key}");
    }
    assert!(matches!(read(fixture.forbidden_path(), "password").await, Err(SourceError::Forbidden(_))));

    fixture.put(PATH, &json!({"password": "rotated"}));
    assert_eq!(read(PATH, "password").await.unwrap(), "rotated");

    fixture.set_available(false);
    assert!(read(PATH, "password").await.unwrap_err().is_transient());
    fixture.set_available(true);
    assert_eq!(read(PATH, "password").await.unwrap(), "rotated");

    fixture.put(PATH, &json!({"password": "x".repeat(MAX_SECRET_BYTES)}));
    assert_eq!(read(PATH, "password").await, Err(SourceError::too_large()));

    fixture.delete(PATH);
    assert!(matches!(read(PATH, "password").await, Err(SourceError::Missing(_))));
}
