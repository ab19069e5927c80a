//! Rules of the house that a compiler does not know. Each test is one rule, and each failure is one sentence: where, what,
//! and why the rule exists.
//!
//! [`source`] reads the repository, [`imports`] finds what a text imports, [`circles`] where imports lead back,
//! [`promises`] which tests hold the promises of the manual, and [`manual`] what its pages must not have. [`broken`] breaks each
//! rule once, because a rule that cannot fail holds nothing.

mod broken;
mod circles;
mod imports;
mod manual;
mod markdown;
mod ports;
mod promises;
mod source;

use std::fmt::Write as _;

use imports::{imports, module};
use source::{Source, sources, uses};

/// The actors that carry out what pure code decides.
const SHELLS: [&str; 5] = [
    "crates/server/src/actors/election.rs",
    "crates/server/src/actors/heartbeat.rs",
    "crates/server/src/actors/replicator.rs",
    "crates/server/src/actors/session/actor.rs",
    "crates/server/src/actors/session/jobs.rs",
];

/// The modules that each module of `plainsong-replica` may import. Cargo enforces the layers between crates.
const MAY_IMPORT: &[(&str, &[&str], &str)] = &[
    ("machine", &[], "applying an entry depends only on the entry and the state"),
    ("time_zones", &[], "converting a time needs only the time zone database"),
    ("rotation", &["time_zones"], "the on-call order depends only on a schedule and the time"),
    ("quiet_hours", &["time_zones"], "a pause depends only on a profile and the time"),
    ("session", &["quiet_hours", "rotation", "time_zones"], "a session knows nothing of replication"),
    ("wire", &["machine"], "the messages between replicas do not depend on what a replica does with them"),
    ("replica", &["machine", "quiet_hours", "rotation", "session", "wire"], "the replica connects the other modules"),
];

/// Folders whose files must not import each other in a cycle, each with the module that it is in its crate.
const WITHOUT_CIRCLES: [(&str, &[&str]); 6] = [
    ("crates/consensus/src", &[]),
    ("crates/replica/src/machine", &["machine"]),
    ("crates/replica/src/replica", &["replica"]),
    ("crates/replica/src/session", &["session"]),
    ("crates/replica/src/wire", &["wire"]),
    ("crates/server/src/http", &["http"]),
];

/// Top-level modules of a crate whose imports of each other point one way. In `chat`, `rules` dispatches to `requests`, which uses its
/// context, so each of the two is checked against the others.
const FOLDERS_WITHOUT_CIRCLES: [(&str, &[&str]); 2] =
    [("chat/src", &["reads", "requests", "storage"]), ("chat/src", &["reads", "rules", "storage"])];

/// Returns whether a file belongs to the product, as opposed to its tests, drills and measurements.
fn is_product(path: &str) -> bool {
    let is_tool = ["crates/drill/", "crates/lab/"].iter().any(|folder| path.starts_with(folder));
    let is_source = path.starts_with("src/") || path.contains("/src/") && !path.starts_with("fuzz/");
    is_source && !is_tool
}

#[track_caller]
fn assert_none(failures: &[String]) {
    let mut text = String::new();
    for failure in failures {
        writeln!(text, "{failure}").expect("a String takes any text");
    }
    assert!(failures.is_empty(), "\n{text}");
}

fn wrong_imports(source: &Source) -> Vec<String> {
    let Some(module) = module(&source.path) else {
        return Vec::new();
    };
    let Some((_, may, why)) = MAY_IMPORT.iter().find(|(name, ..)| *name == module) else {
        return vec![format!(
            "{}: `{module}` is not in the import table of tests/tidy/main.rs: say there what it may know",
            source.path
        )];
    };
    let is_allowed = |name: &str| name == module || may.contains(&name);
    imports(source.production())
        .into_iter()
        .filter(|(_, name)| !is_allowed(name))
        .map(|(at, name)| format!("{}: `{module}` imports `{name}`, and may not: {why}", source.at(at)))
        .collect()
}

#[test]
fn imports_keep_to_the_table() {
    assert_none(&sources().iter().flat_map(wrong_imports).collect::<Vec<_>>());
}

fn circles(sources: &[Source]) -> Vec<String> {
    let of = |(folder, prefix): (&str, &[&str])| {
        let mut files = circles::circle(circles::siblings(folder, prefix, sources))?;
        files.push(files[0]);
        Some(format!(
            "{folder}: {}: each imports the next, so none can be read alone: move what the first takes from the second \
             into a file below both",
            files.join(" -> ")
        ))
    };
    WITHOUT_CIRCLES.into_iter().filter_map(of).collect()
}

#[test]
fn files_of_a_folder_import_each_other_in_no_circle() {
    assert_none(&circles(sources()));
}

fn folder_circles(sources: &[Source]) -> Vec<String> {
    let of = |(root, modules): (&str, &'static [&'static str])| {
        let mut folders = circles::circle(circles::sibling_folders(root, modules, sources))?;
        folders.push(folders[0]);
        Some(format!(
            "{root}: {}: each of these modules imports the next: move code until the imports point one way",
            folders.join(" -> ")
        ))
    };
    FOLDERS_WITHOUT_CIRCLES.into_iter().filter_map(of).collect()
}

#[test]
fn sibling_folders_import_each_other_in_no_circle() {
    assert_none(&folder_circles(sources()));
}

fn impurities(source: &Source) -> Vec<String> {
    const IMPURE: [&str; 12] = [
        "tokio",
        "actix",
        "rusqlite",
        "socket2",
        "fastrand",
        "getrandom",
        "SystemTime::now",
        "Instant::now",
        "std::net",
        "std::fs",
        "std::thread",
        "std::env",
    ];
    let pure =
        ["chat/src/", "crates/consensus/src/", "crates/replica/src/", "crates/server/src/http/", "crates/web/src/"];
    let is_translator = source.path.starts_with("crates/irc/src/") && source.path != "crates/irc/src/driver.rs";
    if !is_translator && !pure.iter().any(|folder| source.path.starts_with(folder)) {
        return Vec::new();
    }
    IMPURE
        .iter()
        .flat_map(|word| uses(source.production(), word).map(move |at| (at, word)))
        .map(|(at, word)| {
            format!(
                "{}: `{word}` in pure code: what it decides must be the same on every replica and in a simulation",
                source.at(at)
            )
        })
        .collect()
}

#[test]
fn pure_code_touches_nothing_outside() {
    assert_none(&sources().iter().flat_map(impurities).collect::<Vec<_>>());
}

/// Requests are written by name, but in the one place that has their numbers. So a new one is in one place, too.
fn numbers_of_requests(source: &Source) -> Vec<String> {
    if !is_product(&source.path) || !source.is_rust() || source.path == "chat/src/requests/mod.rs" {
        return Vec::new();
    }
    let is_number = |quote: &usize| {
        let string = &source.text[quote + 1..];
        let digits = string.bytes().take_while(u8::is_ascii_digit).count();
        // Test code is blank in `production`, and so is what stands before the string.
        let before = source.code[..*quote].trim_end().len().saturating_sub(1);
        let is_production = source.production().as_bytes().get(before).is_some_and(|byte| *byte != b' ');
        (1..3).contains(&digits) && string[digits..].starts_with('|') && is_production
    };
    let found = source.text.match_indices('"').map(|(quote, _)| quote).filter(is_number);
    let why = "a request by its number: write its name, or take `chat::requests::numbers`";
    found.map(|at| format!("{}: {why}", source.at(at))).collect()
}

#[test]
fn requests_have_their_numbers_in_one_place() {
    assert_none(&sources().iter().flat_map(numbers_of_requests).collect::<Vec<_>>());
}

/// A request that no attack sends may hold up all clients, and nothing shows it.
fn unbesieged(sources: &[Source]) -> Vec<String> {
    const ATTACKS: &str = "crates/lab/src/measure/siege/attacks/";
    let attacks = sources.iter().filter(|source| source.path.starts_with(ATTACKS));
    let lines = attacks.flat_map(|source| source.text.lines()).filter(|line| !line.trim_start().starts_with("//"));
    // What a string begins with, or a line in it, up to the next `|`.
    let sent: Vec<&str> = lines
        .flat_map(|line| line.split('"').skip(1).step_by(2))
        .flat_map(|string| string.split("\\n"))
        .filter_map(|request| request.split('|').next())
        .collect();
    let list = sources.iter().filter(|source| source.path == "chat/src/requests/mod.rs");
    let rows = list
        .filter_map(|list| list.text.split_once("\nops! {\n")?.1.split_once('}'))
        .flat_map(|(rows, _)| rows.lines());
    let ops: Vec<_> =
        rows.filter_map(|row| row.trim().strip_prefix('"')?.split_once(':')?.0.split_once("\" ")).collect();
    if ops.is_empty() {
        return vec!["chat/src/requests/mod.rs: it has no `ops!`: correct tests/tidy/main.rs".to_owned()];
    }
    let is_sent = |(number, name): &(&str, &str)| sent.iter().any(|op| op == number || op.eq_ignore_ascii_case(name));
    let unsent = ops.into_iter().filter(|op| !is_sent(op));
    unsent.map(|(_, name)| format!("{ATTACKS}: no attack sends `{}`: add its worst use", name.to_lowercase())).collect()
}

#[test]
fn each_request_is_part_of_an_attack() {
    assert_none(&unbesieged(sources()));
}

fn thick_shells(source: &Source) -> Vec<String> {
    if !SHELLS.contains(&source.path.as_str()) {
        return Vec::new();
    }
    let (code, why) = (source.production(), "a shell only carries out: move what decides into pure code");
    let looks = ["Frame::", "SessionUpdate::", "Outcome::", "PeerLine::"]
        .into_iter()
        .flat_map(|word| uses(code, word).map(move |at| format!("{}: it looks into a `{word}`: {why}", source.at(at))));
    looks.collect()
}

#[test]
fn shells_are_thin() {
    let sources = sources();
    assert_none(&sources.iter().flat_map(thick_shells).collect::<Vec<_>>());
    let gone = SHELLS.iter().filter(|path| !sources.iter().any(|source| source.path == **path));
    assert_none(&gone.map(|path| format!("{path}: there is no such shell: correct SHELLS")).collect::<Vec<_>>());
}

fn leftovers(source: &Source) -> Vec<String> {
    let panics = "it panics when the reader has gone, and a panic aborts: use `src/terminal/output.rs`";
    let anywhere =
        [("todo!", "a stub called done"), ("unimplemented!", "a stub called done"), ("dbg!", "a finding of yesterday")];
    let in_the_program = [
        ("println!(", panics),
        ("print!(", panics),
        ("unwrap()", "say with `expect` which invariant makes it impossible to fail"),
        ("unwrap_err()", "say with `expect_err` which invariant makes it impossible to fail"),
    ];
    let program = if is_product(&source.path) { source.production() } else { "" };
    let rules = anywhere.map(|rule| (source.code.as_str(), rule)).into_iter();
    rules
        .chain(in_the_program.map(|rule| (program, rule)))
        .flat_map(|(code, (word, why))| uses(code, word).map(move |at| format!("{}: `{word}`: {why}", source.at(at))))
        .collect()
}

#[test]
fn nothing_is_left_over() {
    assert_none(&sources().iter().flat_map(leftovers).collect::<Vec<_>>());
}

#[test]
fn ports_write_only_through_the_shared_bounds() {
    assert_none(&sources().iter().flat_map(ports::unbounded_writes).collect::<Vec<_>>());
    assert_none(&ports::stale_exceptions(sources()));
}

#[test]
fn each_promise_has_a_test_that_holds_it() {
    assert_none(&promises::broken(sources()));
}

#[test]
fn no_page_has_a_date() {
    assert_none(&manual::dates(sources()));
}

#[test]
fn no_page_names_a_test() {
    assert_none(&manual::names_of_tests(sources()));
}

#[test]
fn links_lead_somewhere() {
    assert_none(&manual::dead_links(sources()));
}

#[test]
fn what_pages_name_is_there() {
    assert_none(&manual::unknown_names(sources()));
}
