//! The methods that `#[async_trait]` generates.

use std::sync::Arc;

use async_trait::async_trait;
use futures::future::BoxFuture;

#[async_trait]
trait Counter: Sync {
    async fn count(&self, text: &str, _guard: Arc<()>) -> usize {
        text.len()
    }
}

impl Counter for () {}

#[tokio::test]
async fn future_has_one_lifetime_and_owns_unused_arguments() {
    // A method with bounds on its lifetimes doesn't have this type.
    type Method = for<'a> fn(&'a (), &'a str, Arc<()>) -> BoxFuture<'a, usize>;
    let count: Method = <() as Counter>::count;
    let guard = Arc::new(());
    let mut future = count(&(), "four", guard.clone());
    assert_eq!(Arc::strong_count(&guard), 2);
    assert_eq!(future.as_mut().await, 4);
    assert_eq!(Arc::strong_count(&guard), 1);
}
