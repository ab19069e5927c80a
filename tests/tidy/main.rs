//! Checks the design rules that the compiler cannot: purity, imports, bounded writes, portability, tested guarantees, one shared build,
//! old formats, and links.
//!
//! Each rule returns its violations as messages. [`self_tests`] shows that each rule can fail.

mod cycles;
mod features;
mod formats;
mod guarantees;
mod imports;
mod layers;
mod links;
mod markdown;
mod ports;
mod self_tests;
mod source;

use imports::{imports, module};
use source::{Source, sources, uses};

/// The actors that carry out what pure code decides.
const THIN_ACTORS: [&str; 5] = [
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
    ("on_call", &["time_zones"], "the on-call order and the holds depend only on a room's settings and the time"),
    ("quiet_hours", &["time_zones"], "a pause depends only on a profile and the time"),
    ("session", &["on_call", "quiet_hours", "time_zones"], "a session knows nothing of replication"),
    ("wire", &["machine", "on_call"], "the messages between replicas do not depend on what a replica does with them"),
    (
        "replica",
        &["machine", "on_call", "quiet_hours", "session", "time_zones", "wire"],
        "the replica connects the other modules",
    ),
];

/// Folders whose files must not import each other in a cycle, each with the module that it is in its crate.
const WITHOUT_CYCLES: [(&str, &[&str]); 6] = [
    ("crates/consensus/src", &[]),
    ("crates/replica/src/machine", &["machine"]),
    ("crates/replica/src/replica", &["replica"]),
    ("crates/replica/src/session", &["session"]),
    ("crates/replica/src/wire", &["wire"]),
    ("crates/server/src/http", &["http"]),
];

/// Returns whether a file belongs to the product, as opposed to its tests, drills and measurements.
fn is_product(path: &str) -> bool {
    let is_tool = ["crates/drill/", "crates/lab/", "crates/sim/", "crates/testkit/"]
        .iter()
        .any(|folder| path.starts_with(folder));
    let is_source = path.starts_with("src/") || path.contains("/src/") && !path.starts_with("fuzz/");
    is_source && !is_tool
}

#[track_caller]
fn assert_none(failures: &[String]) {
    assert!(failures.is_empty(), "\n{}", failures.join("\n"));
}

fn wrong_imports(source: &Source) -> Vec<String> {
    let Some(module) = module(&source.path) else {
        return Vec::new();
    };
    let Some((_, may, why)) = MAY_IMPORT.iter().find(|(name, ..)| *name == module) else {
        return vec![format!(
            "{}: `{module}` is not in the import table of tests/tidy/main.rs: add it with the modules that it may import",
            source.path
        )];
    };
    let is_allowed = |name: &str| name == module || may.contains(&name);
    imports(source.production())
        .into_iter()
        .filter(|(_, name)| !is_allowed(name))
        .map(|(at, name)| format!("{}: `{module}` must not import `{name}`: {why}", source.at(at)))
        .collect()
}

#[test]
fn modules_import_only_lower_layers() {
    assert_none(&sources().iter().flat_map(wrong_imports).collect::<Vec<_>>());
}

fn cycles(sources: &[Source]) -> Vec<String> {
    let of = |(folder, prefix): (&str, &[&str])| {
        let mut files = cycles::cycle(cycles::siblings(folder, prefix, sources))?;
        files.push(files[0]);
        Some(format!(
            "{folder}: {}: these files import each other; move the shared code into its own file",
            files.join(" -> ")
        ))
    };
    WITHOUT_CYCLES.into_iter().filter_map(of).collect()
}

#[test]
fn files_have_no_import_cycles() {
    assert_none(&cycles(sources()));
}

#[test]
fn the_layers_of_the_chat_know_only_those_below() {
    assert_none(&sources().iter().flat_map(layers::wrong_imports).collect::<Vec<_>>());
    assert_none(&layers::wrong_calls(sources()));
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
                "{}: `{word}` in pure code: its results must be the same on every replica and in a simulation",
                source.at(at)
            )
        })
        .collect()
}

#[test]
fn pure_code_performs_no_io() {
    assert_none(&sources().iter().flat_map(impurities).collect::<Vec<_>>());
}

/// Finds code that asks which system it runs on, or reads Linux's own file systems. Test code may do so.
fn platform_dependencies(source: &Source) -> Vec<String> {
    let is_manifest = source.path.ends_with("Cargo.toml");
    let path = source.path.replace("Cargo.toml", "src/lib.rs");
    if !is_product(&path) || path.starts_with("crates/platform/") {
        return Vec::new();
    }
    let words = ["target_os", "target_vendor", "target_env", "os::linux", "\"/proc", "\"/sys/"];
    let found = words.into_iter().flat_map(|word| source.text.match_indices(word));
    found
        .filter(|(at, _)| is_manifest || source.is_in_production(*at))
        .map(|(at, word)| format!("{}: `{word}` differs between systems: move it into crates/platform", source.at(at)))
        .collect()
}

#[test]
fn only_one_crate_knows_the_platform() {
    assert_none(&sources().iter().flat_map(platform_dependencies).collect::<Vec<_>>());
}

/// Finds requests that `measure siege` never sends. That load test checks that one client cannot stall the others.
fn requests_without_attack(sources: &[Source]) -> Vec<String> {
    const NUMBERS: &str = "chat/src/grammar/numbers.rs";
    const ATTACKS: &str = "crates/lab/src/measure/siege/attacks/";
    let attacks = sources.iter().filter(|source| source.path.starts_with(ATTACKS));
    let lines = attacks.flat_map(|source| source.text.lines()).filter(|line| !line.trim_start().starts_with("//"));
    // The first field of each line in each string literal.
    let sent: Vec<&str> = lines
        .flat_map(|line| line.split('"').skip(1).step_by(2))
        .flat_map(|string| string.split("\\n"))
        .filter_map(|request| request.split('|').next())
        .collect();
    let list = sources.iter().filter(|source| source.path == NUMBERS).flat_map(|list| list.text.lines());
    let ops: Vec<_> =
        list.filter_map(|row| row.strip_prefix("pub const ")?.strip_suffix("\";")?.split_once(": &str = \"")).collect();
    if ops.is_empty() {
        return vec![format!("{NUMBERS}: no op was found; update tests/tidy/main.rs")];
    }
    let is_sent = |(name, number): &(&str, &str)| sent.iter().any(|op| op == number || op.eq_ignore_ascii_case(name));
    let unsent = ops.into_iter().filter(|op| !is_sent(op));
    unsent
        .map(|(name, _)| format!("{ATTACKS}: no attack sends `{}`: add its most expensive use", name.to_lowercase()))
        .collect()
}

#[test]
fn each_request_is_part_of_an_attack() {
    assert_none(&requests_without_attack(sources()));
}

fn decisions_in_actors(source: &Source) -> Vec<String> {
    if !THIN_ACTORS.contains(&source.path.as_str()) {
        return Vec::new();
    }
    let (code, why) = (source.production(), "move the decision into pure code");
    ["Frame::", "SessionUpdate::", "Outcome::", "PeerLine::"]
        .into_iter()
        .flat_map(|word| {
            uses(code, word).map(move |at| format!("{}: the actor inspects `{word}`: {why}", source.at(at)))
        })
        .collect()
}

#[test]
fn actors_leave_decisions_to_pure_code() {
    let sources = sources();
    assert_none(&sources.iter().flat_map(decisions_in_actors).collect::<Vec<_>>());
    let gone = THIN_ACTORS.iter().filter(|path| !sources.iter().any(|source| source.path == **path));
    assert_none(&gone.map(|path| format!("{path}: the file does not exist; update THIN_ACTORS")).collect::<Vec<_>>());
}

#[test]
fn ports_write_only_through_the_shared_bounds() {
    assert_none(&sources().iter().flat_map(ports::unbounded_writes).collect::<Vec<_>>());
    assert_none(&ports::stale_exceptions(sources()));
}

#[test]
fn each_guarantee_has_a_test() {
    assert_none(&guarantees::mismatches(sources()));
}

#[test]
fn cargo_test_covers_the_central_guarantees() {
    assert_none(&guarantees::ignored_by_default(&guarantees::CENTRAL_TESTS, sources()));
}

#[test]
fn cargo_test_reuses_the_libraries_of_cargo_build() {
    let [program, tests] = ["normal,build", "normal,build,dev"].map(features::resolve);
    assert_none(&features::rebuilt_libraries(&program, &tests));
}

#[test]
fn links_in_documents_are_valid() {
    assert_none(&links::broken_links(sources()));
}

#[test]
fn list_items_begin_their_lines() {
    let pages = sources().iter().filter(|source| source.path.ends_with(".md"));
    let merged =
        |page: &'static Source| markdown::merged_items(&markdown::prose(&page.text)).into_iter().map(|at| page.at(at));
    assert_none(&Vec::from_iter(pages.flat_map(merged).map(|at| format!("{at}: this list item must begin a line"))));
}

#[test]
fn documents_named_in_code_exist() {
    assert_none(&links::broken_references(sources()));
}

#[test]
fn only_rules_and_storage_name_a_feature_up_to_the_floor() {
    let product = sources().iter().filter(|source| is_product(&source.path));
    assert_none(&product.flat_map(formats::old_features).collect::<Vec<_>>());
}
