//! How much the tests do. `cargo test` takes minutes. `.ci/run` adds what takes long, with `PLAINSONG_TIER=ci`. `full` also judges times,
//! on an idle machine.

#![allow(dead_code)] // each test program needs a part of it

use std::env;
use std::io::{self, Write as _};
use std::sync::Once;

/// How much time the tests may take.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Tier {
    /// `cargo test`.
    Quick,
    /// `.ci/run`.
    Ci,
    /// Before a release.
    Full,
}

impl Tier {
    /// What `PLAINSONG_TIER` says.
    pub fn chosen() -> Self {
        match env::var("PLAINSONG_TIER").as_deref() {
            Ok("full") => Self::Full,
            Ok("ci") => Self::Ci,
            _ => Self::Quick,
        }
    }
}

/// How many random runs a search makes: a few, or all of them.
pub fn runs<T>(few: T, all: T) -> T {
    if Tier::chosen() == Tier::Quick { few } else { all }
}

/// Whether a test that takes long is to run. If not, the terminal shows that some were left out.
#[must_use]
pub fn takes_its_time() -> bool {
    static TOLD: Once = Once::new();
    let runs = Tier::chosen() > Tier::Quick;
    if !runs {
        // What a test that passes prints is not shown.
        TOLD.call_once(|| {
            let _ = writeln!(io::stderr(), "\nNOT TESTED: what takes long; PLAINSONG_TIER=ci tests it, too");
        });
    }
    runs
}
