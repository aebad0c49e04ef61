//! Mechanisms on which several guarantees rest. They are always on, except in builds with the cargo feature `weakened`:
//! there, the environment variable `WEAKENED_SAFEGUARDS` names those to switch off, separated by commas. The fault lab
//! (`jepsen/`) does that to show that its checkers notice.

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Safeguard {
    /// The store rejects writes of the former holder of a duty or sensor.
    Fence,
    /// A tick that is fired again has the same id, and so isn't stored twice.
    DerivedIds,
    /// A node stops using its leases before another node may have them.
    LeaseMargin,
    /// A durable script starts only after a rename on its host, which tells a node that takes over not to start it again.
    StartRename,
    /// An execution keeps the locks of its hosts for as long as it runs.
    LastingLocks,
}

impl Safeguard {
    #[cfg(not(feature = "weakened"))]
    pub const fn is_on(self) -> bool {
        true
    }

    #[cfg(feature = "weakened")]
    pub fn is_on(self) -> bool {
        static OFF: std::sync::LazyLock<String> =
            std::sync::LazyLock::new(|| std::env::var("WEAKENED_SAFEGUARDS").unwrap_or_default());
        let name = match self {
            Self::Fence => "fence",
            Self::DerivedIds => "derived-ids",
            Self::LeaseMargin => "lease-margin",
            Self::StartRename => "start-rename",
            Self::LastingLocks => "lasting-locks",
        };
        OFF.split(',').all(|off| off != name)
    }
}
