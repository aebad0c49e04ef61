//! The build of Squall that a run tests. The program itself tells, because the checkout may have moved on since it was built.

use std::fmt;
use std::path::Path;

use anyhow::{Context, Result};
use model::Id;
use serde::{Deserialize, Serialize};

use crate::link::run;

/// The word that a debug build names in place of its commit.
const DEVELOPMENT: &str = "development";
const CHECKSUM_DIGITS: usize = 8;

/// Runs of releases before 0.6.0 have only the commit.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Build {
    pub commit: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub release: Option<String>,
    /// Tells apart builds of one commit with different uncommitted changes. A debug build has none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub checksum: Option<String>,
}

impl Build {
    pub fn of(program: &Path) -> Result<Self> {
        let version = run(&program.to_string_lossy(), &["--version"])?;
        let mut build = Self::parse(&version).with_context(|| format!("`{version}` isn't a version of Squall"))?;
        if !build.is_development() {
            let digest = Id::of_content(&std::fs::read(program)?).to_string();
            build.checksum = Some(digest.chars().take(CHECKSUM_DIGITS).collect());
        }
        Ok(build)
    }

    /// Parses `squall RELEASE (COMMIT)`. A program that was built without a repository names no commit.
    fn parse(version: &str) -> Option<Self> {
        let mut words = version.strip_prefix("squall ")?.split_whitespace();
        let release = words.next()?.to_owned();
        let commit = words.next().unwrap_or("unknown").trim_matches(['(', ')']).to_owned();
        Some(Self { commit, release: Some(release), checksum: None })
    }

    pub fn is_development(&self) -> bool {
        self.commit == DEVELOPMENT
    }

    pub fn is_of_same_release(&self, other: &Self) -> bool {
        self.release.is_some() && self.release == other.release
    }
}

impl fmt::Display for Build {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "`{}`", self.commit)?;
        self.checksum.as_ref().map_or(Ok(()), |checksum| write!(f, " ({checksum})"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn version_names_the_release_and_the_commit() {
        let build = Build::parse("squall 0.6.0 (0a1b2c3d)\n").unwrap();
        assert_eq!((build.release.as_deref(), build.commit.as_str()), (Some("0.6.0"), "0a1b2c3d"));
        assert!(Build::parse("squall 0.6.0 (development)\n").unwrap().is_development());
    }
}
