//! The directory of hosts, their last tests, and their protection on nodes that are behind.

use std::sync::Arc;
use std::time::Duration;

use domain::Parts;
use domain::executions::admit::hosts::PermittedHosts;
use domain::executions::admit::require_enforceable;
use domain::executions::request;
use domain::hosts::last_tests::{self, LastTests};
use model::host::login_test::LoginTest;
use model::{Host, Policy, Status};
use serde_json::json;
use store::StoreExt;
use test_support::resources::policy;

use crate::common::Bench;
use crate::secrets::Nodes;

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

/// Registers `web1` and the action `p.reach`, and returns a policy for the host that isn't stored yet.
async fn add_host(bench: &Bench) -> Policy {
    bench.services.store.insert(&Host::new("web1", bench.services.now())).await.unwrap();
    bench.add_action("reach", json!({"target": {"type": "string", "format": "host", "default": "web1"}})).await;
    policy("prod", "host:web1", Policy::APPROVAL, json!({}))
}

#[tokio::test]
async fn login_is_refused_for_a_policy_that_the_cache_lacks() {
    let bench = Bench::new().await;
    let services = &bench.services;
    let policy = add_host(&bench).await;
    let first = request(services, Bench::asking("p.reach", json!({}))).await.unwrap();
    let plan = services.catalog.plan("p.reach").await.unwrap().unwrap();
    let parameters = plan.final_parameters(services, &first).await.unwrap().unwrap();
    PermittedHosts::of_attempt(services, &plan, &first, &parameters).await.unwrap();

    services.store.insert(&policy).await.unwrap();
    let unaware = request(services, Bench::asking("p.reach", json!({}))).await.unwrap();
    assert_eq!(unaware.status, Status::Requested);
    let error = PermittedHosts::of_attempt(services, &plan, &unaware, &parameters).await.unwrap_err().to_string();
    assert!(error.contains("protects web1. This run has no approval"), "{error}");
    // A cleanup may return to the hosts that the tasks of its run have recorded.
    assert!(unaware.hosts.is_some() && bench.reread(unaware.id).await.hosts.is_none());
}

#[tokio::test]
async fn approvals_on_hosts_refuse_work_until_all_nodes_are_upgraded() {
    let bench = Bench::with_parts(|parts| Parts { nodes: Some(Arc::new(Nodes(false.into()))), ..parts }).await;
    let services = &bench.services;
    let policy = add_host(&bench).await;
    let error = require_enforceable(services, &policy).unwrap_err().to_string();
    assert!(error.starts_with("Policies on hosts and groups can't be used until all nodes"), "{error}");

    // An older node has stored it.
    services.store.insert(&policy).await.unwrap();
    services.catalog.forget::<Policy>();
    let error = request(services, Bench::asking("p.reach", json!({}))).await.unwrap_err().to_string();
    assert!(error.contains("protects web1") && error.contains("until all nodes"), "{error}");
    request(services, Bench::asking("p.reach", json!({"target": "other"}))).await.unwrap();
}
