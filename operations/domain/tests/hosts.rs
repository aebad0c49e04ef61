//! The directory of hosts, and their last tests.

use std::sync::Arc;
use std::time::Duration;

use domain::hosts::last_tests::{self, LastTests};
use model::Host;
use model::host::login_test::LoginTest;
use store::StoreExt;

use crate::common::Bench;

#[tokio::test]
async fn directory_is_read_again_only_after_a_change() {
    let Bench { services, .. } = &Bench::new().await;
    let read = async || {
        services.catalog.refresh();
        services.catalog.host_directory().await.unwrap()
    };
    let first = read().await;
    assert!(Arc::ptr_eq(&first, &read().await));
    services.store.insert(&Host::new("web1", services.now())).await.unwrap();
    assert_eq!(read().await.hosts.len(), 1);
}

#[tokio::test]
async fn test_of_a_deleted_host_is_not_inherited_and_gets_collected() {
    let Bench { services, .. } = &Bench::new().await;
    let hosts = ["kept", "deleted"].map(|name| Host::new(name, services.now()));
    let passed = LoginTest { node: "n1".to_owned(), succeeded: true, checks: Vec::new() };
    for host in &hosts {
        services.store.insert(host).await.unwrap();
        last_tests::record(services, host, &passed).await.unwrap();
    }
    let has_tests = async |hosts: &[Host]| {
        let tests = LastTests::read(services, hosts).await.unwrap();
        Vec::from_iter(hosts.iter().map(|host| tests.get(host).is_some()))
    };
    assert_eq!(has_tests(&hosts).await, [true, true]);
    let successor = Host::new("deleted", services.now().saturating_add(Duration::from_secs(1)));
    assert_eq!(has_tests(&[successor]).await, [false]);

    services.store.remove::<Host>(hosts[1].id).await.unwrap();
    assert_eq!(last_tests::delete_orphans(services).await.unwrap(), 1);
    assert_eq!(has_tests(&hosts).await, [true, false]);
}
