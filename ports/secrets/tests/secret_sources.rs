//! References, allowed paths, the cache, and the adapter for files.

#![allow(clippy::unwrap_used)]

use std::fs;
use std::os::unix::fs::symlink;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use futures::FutureExt;
use secret_source::contract::{self, Fixture};
use secret_source::*;
use serde_json::Value;

struct Directory(PathBuf);

impl Fixture for Directory {
    fn put(&self, path: &str, fields: &Value) {
        fs::create_dir_all(self.0.join(path).parent().unwrap()).unwrap();
        fs::write(self.0.join(path), fields.to_string()).unwrap();
    }

    fn delete(&self, path: &str) {
        fs::remove_file(self.0.join(path)).unwrap();
    }

    fn set_available(&self, is_available: bool) {
        let away = self.0.with_file_name("away");
        let (from, to) = if is_available { (&away, &self.0) } else { (&self.0, &away) };
        fs::rename(from, to).unwrap();
    }

    fn forbidden_path(&self) -> &'static str {
        fs::write(self.0.with_file_name("outside"), "{}").unwrap();
        symlink("../outside", self.0.join("link")).unwrap();
        "link"
    }
}

#[tokio::test]
async fn files_meet_the_contract() {
    let root = tempfile::tempdir().unwrap();
    let directory = Directory(root.path().join("secrets"));
    fs::create_dir(&directory.0).unwrap();
    contract::run(&FileSource::new(&directory.0), &directory).await;
}

#[tokio::test]
async fn mounted_files_lose_only_the_ending_of_a_single_line() {
    let root = tempfile::tempdir().unwrap();
    fs::create_dir(root.path().join("..1")).unwrap();
    symlink("..1", root.path().join("..data")).unwrap();
    symlink("..data/token", root.path().join("token")).unwrap();
    for (content, expected) in [("a \n", Some("a ")), ("a\r\n", Some("a")), ("a\nb\n", Some("a\nb\n")), ("\n", None)] {
        fs::write(root.path().join("..1/token"), content).unwrap();
        let read = FileSource::new(root.path()).read(&"token".parse().unwrap()).await;
        assert_eq!(read.and_then(|document| document.select(None)).ok().as_deref(), expected);
    }
}

#[test]
fn references_are_found_and_malformed_ones_rejected() {
    let found = reference::find_all("ä ${secret:file:a}:${secret:vault:kv/b#c} ${secret:-x} ${secret:0:4}").unwrap();
    let found: Vec<_> = found.iter().map(|(place, reference)| format!("{place:?} {reference}")).collect();
    assert_eq!(found, ["3..19 file:a", "20..42 vault:kv/b#c"]);
    let paths = ["/a}", "a/../b}", "a/.. }", "a//b}", "%2e%2e/a}", "a?b}", "a\\b}", "{{ x }}}", "a#}", "}", "a"];
    let others = [" vault:a/b#c}", "vault:a/b}", "vault:a#c}"].map(str::to_owned);
    for rest in paths.map(|path| format!("file:{path}")).into_iter().chain(others) {
        assert!(reference::find_all(&format!("${{secret:{rest}")).is_err(), "{rest}");
    }
}

#[test]
fn notations_without_a_source_stay_text() {
    for (rest, is_suspect) in
        [("x", false), ("start}", false), ("file}", false), ("-/a}", false), ("valt:a/b#c}", true)]
    {
        let text = format!("${{secret:{rest}");
        assert_eq!((reference::find_all(&text), reference::has_unknown_source(&text)), (Ok(Vec::new()), is_suspect));
    }
    assert!(!reference::has_unknown_source("${secret:vault:a/b#c}"));
}

#[test]
fn allow_list_matches_whole_segments() {
    let mut list = AllowList::default();
    for (pack, path) in [("a", "file:db/*"), ("a", "file:one"), ("*", "file:packs/{pack}/*")] {
        list.add(pack, path).unwrap();
    }
    let allows = |pack: &str, text: &str| list.allows(pack, &text.parse().unwrap());
    for path in ["file:db/x", "file:db/x/y#k", "file:one", "file:packs/a/x"] {
        assert!(allows("a", path) && !allows("b", path) && !allows("*", path), "{path}");
    }
    for path in ["file:db", "file:db2/x", "file:one/x", "file:packs/ab/x", "vault:db/x#k"] {
        assert!(!allows("a", path), "{path}");
    }
    for pattern in ["db/*", "file:db*", "file:*/x", "file:db/", "file:../*", "file:a#k", "file:x{pack}"] {
        assert!(list.add("a", pattern).is_err(), "{pattern}");
    }
}

/// Returns the number of earlier reads, and never responds for the path `silent`.
#[derive(Debug, Default)]
struct Counter(AtomicUsize);

#[async_trait::async_trait]
impl SecretSource for Counter {
    async fn read(&self, path: &SecretPath) -> Result<SecretDocument, SourceError> {
        if path.as_str() == "silent" {
            std::future::pending::<()>().await;
        }
        tokio::task::yield_now().await;
        Ok(SecretDocument::Text(self.0.fetch_add(1, Ordering::Relaxed).to_string()))
    }
}

fn counting(options: ResolverOptions) -> SecretResolver {
    let mut allowed = AllowList::default();
    allowed.add("a", "file:*").unwrap();
    SecretResolver::new(options, allowed).with_source(SourceKind::File, Arc::new(Counter::default()))
}

#[tokio::test]
async fn thousand_readers_share_one_request_but_not_with_other_packs() {
    let (resolver, reference) = (counting(ResolverOptions::default()), "file:x".parse().unwrap());
    let values = futures::future::join_all((0..1000).map(|_| resolver.resolve("a", &reference))).await;
    assert!(values.iter().all(|value| value.as_deref() == Ok("0")));
    assert_eq!(resolver.resolve("a", &reference).await.unwrap(), "0");
    assert!(matches!(resolver.resolve("b", &reference).await.unwrap_err().cause, SourceError::Forbidden(_)));
}

#[tokio::test]
async fn silent_source_holds_up_one_reader() {
    let timeout = Duration::from_millis(300);
    let resolver = counting(ResolverOptions { cache_ttl: Duration::ZERO, timeout, ..ResolverOptions::default() });
    let reference = "file:silent".parse().unwrap();
    let error = resolver.resolve("a", &reference).await.unwrap_err();
    assert!(error.cause.is_transient());
    let mut probe = Box::pin(resolver.resolve("a", &reference));
    assert_eq!(probe.as_mut().now_or_never(), None);
    assert_eq!(resolver.resolve("a", &reference).now_or_never(), Some(Err(error)));
}

#[tokio::test(start_paused = true)]
async fn last_value_outlasts_an_outage_for_a_time_but_not_a_deletion() {
    let root = tempfile::tempdir().unwrap();
    let (directory, reference) = (root.path().join("secrets"), "file:x".parse().unwrap());
    let (mut allowed, options) = (AllowList::default(), ResolverOptions::default());
    allowed.add("a", "file:*").unwrap();
    let resolver =
        SecretResolver::new(options, allowed).with_source(SourceKind::File, Arc::new(FileSource::new(&directory)));
    let write = |value: &str| {
        fs::create_dir(&directory).unwrap();
        fs::write(directory.join("x"), value).unwrap();
    };
    let value_after = async |time: Duration| {
        tokio::time::advance(time).await;
        resolver.resolve_or_stale("a", &reference).await.ok()
    };
    write("first");
    resolver.prefetch("a", &reference).await;
    fs::remove_dir_all(&directory).unwrap();
    assert_eq!(value_after(options.max_stale).await.unwrap(), "first");
    assert!(resolver.resolve("a", &reference).await.is_err());
    assert!(resolver.resolve_or_stale("b", &reference).await.is_err());
    assert_eq!(value_after(options.cache_ttl).await, None);

    write("second");
    assert_eq!(value_after(options.cache_ttl).await.unwrap(), "second");
    fs::remove_file(directory.join("x")).unwrap();
    assert_eq!(value_after(options.cache_ttl).await, None);
    fs::remove_dir(&directory).unwrap();
    assert_eq!(value_after(options.cache_ttl).await, None);
}
