//! Compiled forms of resources, each shared by all its users and replaced when the resources change.

use std::sync::Arc;

use tokio::sync::Mutex;

use crate::{DomainError, Result};

/// A compiled form of resources.
pub trait Compile: Sized + Send + Sync + 'static {
    type Source: Send + 'static;

    /// Returns `true` if this form was compiled from exactly these resources.
    fn is_made_of(&self, source: &Self::Source) -> bool;

    /// Compiles the resources, reusing the parts of the `latest` form that didn't change. May block its thread.
    fn compile(source: Self::Source, latest: Option<&Self>) -> Self;
}

/// The latest compiled form. It is locked while a caller compiles.
#[derive(Debug)]
pub struct Compiled<T>(Mutex<Option<Arc<T>>>);

impl<T> Default for Compiled<T> {
    fn default() -> Self {
        Self(Mutex::default())
    }
}

impl<T: Compile> Compiled<T> {
    /// Returns the compiled form of the resources. One caller compiles while others wait.
    pub async fn get(&self, source: T::Source) -> Result<Arc<T>> {
        let mut latest = self.0.lock().await;
        if let Some(latest) = latest.as_ref().filter(|latest| latest.is_made_of(&source)) {
            return Ok(latest.clone());
        }
        let old = latest.clone();
        let compiling = tokio::task::spawn_blocking(move || Arc::new(T::compile(source, old.as_deref())));
        let compiled = compiling.await.map_err(|error| DomainError::Internal(format!("compiling: {error}")))?;
        *latest = Some(compiled.clone());
        Ok(compiled)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use super::*;

    static COMPILED: AtomicUsize = AtomicUsize::new(0);

    struct Doubled {
        source: usize,
        value: usize,
    }

    impl Compile for Doubled {
        type Source = usize;

        fn is_made_of(&self, source: &usize) -> bool {
            self.source == *source
        }

        fn compile(source: usize, _: Option<&Self>) -> Self {
            COMPILED.fetch_add(1, Ordering::Relaxed);
            Self { source, value: 2 * source }
        }
    }

    #[tokio::test]
    async fn compiled_once_for_all_and_again_after_a_change() {
        let compiled = Compiled::<Doubled>::default();
        let get = async |source| compiled.get(source).await.unwrap().value;
        assert_eq!(tokio::join!(get(1), get(1), get(1)), (2, 2, 2));
        assert_eq!(COMPILED.load(Ordering::Relaxed), 1);
        assert_eq!(tokio::join!(get(2), get(2)), (4, 4));
        assert_eq!(COMPILED.load(Ordering::Relaxed), 2);
    }
}
