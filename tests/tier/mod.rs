//! How thorough each test is, as set by `PLAINSONG_TIER`. The tier never decides whether a Rust test runs: `#[ignore]` does.

#![allow(dead_code)] // Each test program uses only a part of this module.

use std::env::{self, VarError};
use std::time::Duration;

/// A value of `PLAINSONG_TIER`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Tier {
    /// The default: short random searches.
    Quick,
    /// Long random searches.
    Ci,
    /// Also checks how long operations take, which needs an idle machine.
    Full,
}

impl Tier {
    /// Reads `PLAINSONG_TIER`, and panics if it names no tier.
    pub fn chosen() -> Self {
        match env::var("PLAINSONG_TIER").as_deref() {
            Ok("quick") | Err(VarError::NotPresent) => Self::Quick,
            Ok("ci") => Self::Ci,
            Ok("full") => Self::Full,
            Ok(other) => panic!("PLAINSONG_TIER is {other:?}; use quick, ci or full"),
            Err(error) => panic!("PLAINSONG_TIER: {error}"),
        }
    }
}

/// Returns the size of a random search: `few` in the quick tier, and otherwise `all`.
pub fn runs<T>(few: T, all: T) -> T {
    if Tier::chosen() == Tier::Quick { few } else { all }
}

/// Returns `promised` in the full tier, and otherwise a limit that a busy machine also keeps.
pub fn time_limit(promised: Duration) -> Duration {
    if Tier::chosen() == Tier::Full { promised } else { promised + Duration::from_secs(5) }
}
