//! The in-process coordinator: the contract suite, and its behaviour when it loses data or is unavailable.

use std::sync::Arc;

use crate::contract::Setup;
use crate::{AcquireOutcome, AcquireRequest, Coordinator, CoordinatorError, GrantEvent, LocalCoordinator};

mod contract {
    use super::*;

    crate::coordinator_contract!(async {
        let shared = LocalCoordinator::new();
        Setup::new(vec![Arc::new(shared.clone()), Arc::new(shared.clone()), Arc::new(shared)], ())
    });
}

fn acquire_request(request: &str) -> AcquireRequest {
    AcquireRequest { key: "k".to_owned(), limit: 1, request: request.to_owned(), wait: true }
}

#[tokio::test]
async fn wiped_coordinator_reports_the_loss() {
    let coordinator = LocalCoordinator::new();
    let mut grants = coordinator.grants();
    let losses = grants.losses();
    coordinator.acquire(acquire_request("a")).await.unwrap();
    coordinator.wipe();
    assert_eq!(grants.next().await, Some(GrantEvent::Lost));
    assert_eq!(coordinator.grants().losses(), losses + 1);
    assert!(matches!(coordinator.acquire(acquire_request("b")).await, Ok(AcquireOutcome::Granted(_))));
}

#[tokio::test]
async fn unavailable_coordinator_fails_calls_until_it_returns() {
    let coordinator = LocalCoordinator::new();
    let mut grants = coordinator.grants();
    coordinator.set_available(false);
    let error = coordinator.acquire(acquire_request("a")).await.unwrap_err();
    assert!(matches!(error, CoordinatorError::Unavailable(_)) && error.is_retryable());
    assert!(coordinator.health_check().await.is_err());
    coordinator.set_available(true);
    assert_eq!(grants.next().await, Some(GrantEvent::Lost));
    assert!(matches!(coordinator.acquire(acquire_request("a")).await, Ok(AcquireOutcome::Granted(_))));
}
