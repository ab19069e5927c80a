//! Counts the instructions that a message takes, in a whole replica ([`cluster`]) and in its parts. Callgrind does the counting, so
//! the results are the same on a busy machine.
//!
//! ```text
//! cargo bench --bench instructions              the release build
//! cargo bench --bench instructions -- --renew   takes what is counted as the new baseline of that build
//! ```
//!
//! `.ci/run` counts in its own build, with `cargo test --bench instructions`. To repeat that, run `source .ci/env.sh` first.
//!
//! A count of more than 5 % above `baseline.txt` is an error. Counts depend on the compiler and the profile, and the file names
//! both. With another compiler, or without valgrind, the comparison fails. The counts do not show system calls,
//! cache misses or waiting; `crates/lab/src/measure` covers those. They would also mislead about a change that executes more instructions
//! in less time, as vectorised code can.
//!
//! The program runs itself under valgrind, once for each part. Only what [`meter::Meter::measure`] is given is counted,
//! not what leads up to it.

mod baseline;
mod cases;
mod cluster;
mod cores;
#[path = "../../crates/sim/src/disk.rs"]
#[allow(dead_code)] // only how a replica starts
mod disk;
mod mentions;
mod meter;

use std::process::ExitCode;

use baseline::Baseline;
use cases::CASES;

/// The flag with which the program starts itself under valgrind to run one case.
const COUNTED: &str = "--counted";
const RENEW: &str = "--renew";
/// The fraction by which a count may exceed the baseline.
const SHARE_ABOVE_MAX: f64 = 0.05;

fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    if let [mode, name] = arguments.as_slice()
        && mode == COUNTED
    {
        let run = CASES.iter().find(|case| case.name == name).map_or(mentions::run as fn(&_), |case| case.run);
        run(&meter::Meter);
        return ExitCode::SUCCESS;
    }
    // As `cargo test` does for all its targets: a word that is no option chooses by name.
    let wanted = |name: &str| {
        let mut words = arguments.iter().filter(|word| !word.starts_with('-')).peekable();
        words.peek().is_none() || words.any(|word| name.contains(word.as_str()))
    };
    let chosen: Vec<_> = CASES.iter().filter(|case| wanted(case.name)).collect();
    if chosen.is_empty() && !wanted(mentions::NAME) || arguments.iter().any(|word| word == "--list") {
        return ExitCode::SUCCESS;
    }
    match run(&chosen, wanted(mentions::NAME), arguments.iter().any(|word| word == RENEW)) {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::FAILURE,
        Err(error) => {
            eprintln!("instructions: {error:#}");
            ExitCode::FAILURE
        }
    }
}

/// Measures the chosen cases, and returns whether all are within their limits.
fn run(chosen: &[&cases::Case], with_mentions: bool, renew: bool) -> anyhow::Result<bool> {
    let Some(valgrind) = meter::valgrind() else {
        anyhow::bail!("valgrind is not installed");
    };
    let mut baseline = Baseline::read()?;
    if !renew && !baseline.matches_compiler() {
        anyhow::bail!("the baseline is of {}; `-- {RENEW}` takes a new one", baseline.compiler());
    }
    println!("instructions for each of what is named, {valgrind}, profile {}:", baseline::PROFILE);
    let mut within = true;
    for case in chosen {
        let each = meter::count(case.name)? as f64 / case.units as f64;
        let above = baseline.share_above(case.name, each);
        let verdict = above.map_or("not in the baseline".into(), |share| format!("{:+.1} %", share * 100.0));
        let is_within = above.is_some_and(|share| share <= SHARE_ABOVE_MAX);
        let too_much = if is_within || above.is_none() { "" } else { ": TOO MUCH" };
        println!("{:<24} {each:>9.0} a {:<8} {verdict}{too_much}", case.name, case.unit);
        within &= is_within;
        baseline.set(case.name, each);
    }
    if with_mentions {
        let worst = meter::count_worst(mentions::NAME)?;
        let most = mentions::INSTRUCTIONS_MAX;
        println!("{:<24} {worst:>9} a text     of at most {most}", mentions::NAME);
        anyhow::ensure!(worst <= most, "a text takes too long: correct the units in chat/src/types/mention.rs");
    }
    if renew {
        baseline.write()?;
        return Ok(true);
    }
    if !within {
        println!("if the new count is right, say why in the commit, and renew with `-- {RENEW}`");
    }
    Ok(within)
}
