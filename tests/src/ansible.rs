//! The versions of Ansible that the tests run.

use anyhow::Result;

#[derive(Debug, Clone, Copy)]
pub enum Ansible {
    Debian12,
    Current,
}

impl Ansible {
    /// Returns the versions of this run. Only a full run has the second.
    pub fn tested() -> Vec<Self> {
        test_support::quick_or_full(vec![Self::Debian12], vec![Self::Debian12, Self::Current])
    }

    /// Installs this version, and returns a `PATH` that has it.
    pub fn path(self) -> Result<Option<String>> {
        let programs = match self {
            Self::Debian12 => crate::programs("debian-ansible-venv", &["ansible-core==2.14.18"])?,
            Self::Current => crate::programs("inventory-venv", &["ansible-core==2.19.15"])?,
        };
        Ok(programs.map(|programs| format!("{}:/usr/bin:/bin", programs.display())))
    }
}
