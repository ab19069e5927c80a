//! Runs seeds, and turns their panics into reports of the violated invariant.

use std::cell::RefCell;
use std::panic::{AssertUnwindSafe, PanicHookInfo, catch_unwind};

use super::run::{Summary, run};
use super::trace::Trace;

/// The failure of one seed.
#[derive(Clone, Debug, Default)]
pub struct Violation {
    /// The violated invariant, or the location of a failed assertion in the product.
    pub invariant: String,
    /// The complete panic message.
    pub text: String,
}

impl Violation {
    /// Parses a panic. A checker's message starts with its invariant in brackets.
    pub fn from_panic(info: &PanicHookInfo<'_>) -> Self {
        let text = info.payload_as_str().unwrap_or_default().to_owned();
        let invariant =
            text.strip_prefix('[').and_then(|text| text.split_once(']')).map(|(invariant, _)| invariant.to_owned());
        let at = info.location().map(|at| format!("assertion in {}:{}", at.file(), at.line()));
        Self { invariant: invariant.or(at).unwrap_or_default(), text }
    }
}

thread_local! {
    static LAST: RefCell<Violation> = RefCell::default();
}

/// Installs a panic hook that records panics for [`try_seed`] instead of printing them.
pub fn capture_panics() {
    std::panic::set_hook(Box::new(|info| LAST.set(Violation::from_panic(info))));
}

/// The command that shows everything that happens in a seed.
pub fn replay_command(seed: u64) -> String {
    format!("cargo run --release -p lab --bin sim -- --seed {seed} --trace")
}

/// Runs a seed, and returns its summary or its violation. Requires unwinding panics and [`capture_panics`].
pub fn try_seed(seed: u64) -> Result<Summary, Violation> {
    let run = catch_unwind(AssertUnwindSafe(|| run(seed, Trace::off()).0));
    run.map_err(|_| LAST.take())
}

/// Returns the seeds in `seeds.txt`, each of which has failed in the past.
pub fn regression_seeds() -> Vec<u64> {
    let lines = include_str!("seeds.txt").lines().filter(|line| !line.starts_with('#') && !line.is_empty());
    lines.map(|line| line.split_whitespace().next().and_then(|seed| seed.parse().ok()).expect("a seed")).collect()
}
