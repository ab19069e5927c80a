//! Mutation tests: deliberate bugs are inserted into a copy of the source. Tests that miss them would also miss a real bug.
//!
//! `list/*.txt` says which text each bug replaces, and which test finds it. One copy of the package holds all of them, each
//! behind a branch on one environment variable, so one build is enough. A text that is no longer in the source fails the test,
//! so the list stays true. The real source has no hooks for them, which would distract its readers.
//!
//! ```text
//! cargo test --test mutants -- --ignored                                             those that the golden scripts find
//! PLAINSONG_MUTANT=all cargo test --test mutants -- --ignored --nocapture            all, and the table at the end
//! PLAINSONG_MUTANT=late-ticket cargo test --test mutants -- --ignored --nocapture    one, or a,b
//! HUNT_SEEDS=5000 PLAINSONG_MUTANT=…                                                 with more seeds
//! ```
//!
//! A run prints a table. "Found by" names the check that failed: a rule of `crates/sim`, `golden` if a conversation differs from its
//! script, or the name of a crate for its unit tests. "Where" names the script, the seed or the unit test. Seeds that failed once are
//! tried first, then 1, 2, 3 and so on. All bugs take up to 40 minutes on two cores.

mod copy;
mod hunt;
mod insert;
mod list;

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Mutex;
use std::time::Instant;

use copy::{Copy, HUNTERS, mutated};
use hunt::{Detection, hunt};
use list::Mutant;

/// Seeds that a simulation tries with a bug.
const SEEDS: u64 = 2_000;
/// The number of seeds unless bugs are chosen.
const SEEDS_QUICK: u64 = 150;
/// The number of seeds that verify that the copy passes with no bug enabled.
const SEEDS_WITHOUT_BUG: u64 = 20;
/// Bugs that are tried at the same time.
const WORKERS: usize = 2;
type Result = std::result::Result<Option<Detection>, String>;

fn package() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

/// Returns the position in [`HUNTERS`] of the test that finds a bug.
fn hunter_of(mutant: &Mutant) -> usize {
    let hunter = HUNTERS.iter().position(|(name, _)| *name == mutant.hunter);
    hunter.unwrap_or_else(|| panic!("{}: there is no `{}`", mutant.name, mutant.hunter))
}

/// One line of the table.
fn row(mutant: &Mutant, found: &Detection) -> String {
    let Detection { checker, place, took, .. } = found;
    format!("| `{}` | {} | {checker} | {place} | {:.1} |", mutant.name, mutant.description, took.as_secs_f64())
}

#[test]
#[ignore = "slow"]
fn deliberate_bugs_are_found() {
    let all = list::all(package());
    let chosen = std::env::var("PLAINSONG_MUTANT").ok();
    let asked = std::env::var("HUNT_SEEDS").ok().map(|text| text.parse().expect("a number"));
    let seeds = asked.unwrap_or(if chosen.is_some() { SEEDS } else { SEEDS_QUICK });
    let wanted = |mutant: &&Mutant| match &chosen {
        Some(names) => names == "all" || names.split(',').any(|name| mutant.name == name),
        None => mutant.hunter == "golden",
    };
    let mutants: Vec<&Mutant> = all.iter().filter(wanted).collect();
    let last_hunter = mutants.iter().map(|mutant| hunter_of(mutant)).max().expect("there is no such bug in the list");
    let began = Instant::now();
    let copy = Copy::create(package(), &all).unwrap_or_else(|why| panic!("{why}"));
    let built = copy.build(last_hunter + 1).unwrap_or_else(|why| panic!("the copy does not build:\n{why}"));
    println!("{} bugs in one copy, built in {:.0} s", all.len(), began.elapsed().as_secs_f64());
    let hunt = |mutant: &Mutant, seeds: u64| -> Result { hunt(&copy.root, &built[hunter_of(mutant)], mutant, seeds) };
    for (hunter, module) in BTreeSet::from_iter(mutants.iter().map(|mutant| (&mutant.hunter, &mutant.module))) {
        let without_bug = Mutant { hunter: hunter.clone(), module: module.clone(), ..Mutant::default() };
        let broken = hunt(&without_bug, SEEDS_WITHOUT_BUG);
        assert!(matches!(broken, Ok(None)), "{hunter} {module} breaks without any bug: {broken:?}");
    }
    let waiting = Mutex::new(mutants.iter().enumerate());
    let found = Mutex::new(vec![Ok(None); mutants.len()]);
    let next = || waiting.lock().expect("nobody panics while holding it").next();
    std::thread::scope(|scope| {
        for _ in 0..WORKERS {
            scope.spawn(|| {
                while let Some((at, mutant)) = next() {
                    let result = hunt(mutant, seeds);
                    if let Ok(Some(found)) = &result {
                        println!("{}: {}", mutant.name, found.text);
                    }
                    found.lock().expect("nobody panics while holding it")[at] = result;
                }
            });
        }
    });
    let mut survivors = Vec::new();
    println!("| bug | what it does | found by | where | seconds |\n|---|---|---|---|---|");
    for (mutant, found) in mutants.iter().zip(found.into_inner().expect("nobody panicked while holding it")) {
        match found {
            Ok(Some(found)) => println!("{}", row(mutant, &found)),
            Ok(None) => survivors.push(mutant.name.clone()),
            Err(why) => survivors.push(format!("{}: {why}", mutant.name)),
        }
    }
    println!(
        "{} of {} found, in {:.0} s",
        mutants.len() - survivors.len(),
        mutants.len(),
        began.elapsed().as_secs_f64()
    );
    assert!(survivors.is_empty(), "nothing finds {survivors:?} in {seeds} seeds");
}

#[test]
fn each_bug_applies_to_the_current_source() {
    let all = list::all(package());
    for file in all.iter().flat_map(|mutant| &mutant.edits).map(|edit| &edit.file).collect::<BTreeSet<_>>() {
        let text = std::fs::read_to_string(package().join(file)).unwrap_or_else(|why| panic!("{file}: {why}"));
        mutated(file, &text, &all).unwrap_or_else(|why| panic!("{why}"));
    }
}

#[test]
fn bug_names_are_unique() {
    let mut names = BTreeSet::new();
    let twice = list::all(package()).into_iter().map(|mutant| mutant.name).find(|name| !names.insert(name.clone()));
    assert_eq!(twice, None, "two bugs of tests/mutants/list have this name");
}
