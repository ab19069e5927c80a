//! Checks that each guarantee in the manual has a test.
//!
//! A guarantee is a list item in one section of [`PAGE`], and is identified by its first sentence. A test file claims it with a line in
//! its header, such as `Holds: An acknowledged message is never lost, doubled or reordered.`

use crate::source::Source;

pub const PAGE: &str = "docs/reference/guarantees.md";
const SECTION: &str = "\n## Promises\n";

/// The files that test the central guarantees on real replicas. A plain `cargo test` must run a test of each.
pub const CENTRAL_TESTS: [&str; 10] = [
    "tests/e2e/storage/damage.rs",
    "tests/e2e/storage/disaster.rs",
    "tests/e2e/replication/failover.rs",
    "tests/e2e/messaging/files.rs",
    "tests/e2e/replication/keys.rs",
    "tests/e2e/replication/members.rs",
    "tests/e2e/paging/oncall/visibility.rs",
    "tests/e2e/replication/outages.rs",
    "tests/e2e/operation/rolling.rs",
    "tests/e2e/replication/snapshots.rs",
];

/// A `Holds:` line.
struct Claim<'s> {
    /// Its position, as `path:line`.
    at: String,
    guarantee: &'s str,
}

/// Finds guarantees that no test claims, and claims that match no guarantee.
pub fn mismatches(sources: &[Source]) -> Vec<String> {
    let page = sources.iter().find(|source| source.path == PAGE);
    let guarantees = page.map_or_else(Vec::new, |page| guarantees(&page.text));
    if guarantees.is_empty() {
        return vec![format!("{PAGE}: there is no list under `{}`; update {}", SECTION.trim(), file!())];
    }
    let claims: Vec<Claim> = sources.iter().filter(|source| is_test(&source.path)).flat_map(claims).collect();
    let mut failures = Vec::new();
    for guarantee in &guarantees {
        if !claims.iter().any(|claim| claim.guarantee == guarantee) {
            failures.push(format!("{PAGE}: no test file has `Holds: {guarantee}` in its header"));
        }
    }
    for Claim { at, guarantee } in claims {
        if !guarantees.iter().any(|known| known == guarantee) {
            failures.push(format!("{at}: \"{guarantee}\" is not the first sentence of a guarantee in {PAGE}"));
        }
    }
    failures
}

/// Finds those of the given files in which a plain `cargo test` runs nothing.
pub fn ignored_by_default(paths: &[&str], sources: &[Source]) -> Vec<String> {
    let runs = |source: &Source| source.code.matches("#[test]").count() > source.code.matches("#[ignore").count();
    paths
        .iter()
        .filter(|path| !sources.iter().any(|source| source.path == **path && runs(source)))
        .map(|path| format!("{path}: a central guarantee needs one test without `#[ignore]`"))
        .collect()
}

/// Returns the first sentence of each guarantee.
fn guarantees(page: &str) -> Vec<String> {
    let (_, section) = page.split_once(SECTION).unwrap_or_default();
    let section = section.split("\n## ").next().unwrap_or_default();
    section.split("\n- ").skip(1).map(first_sentence).collect()
}

fn first_sentence(item: &str) -> String {
    let paragraph = item.split("\n\n").next().unwrap_or_default();
    let text = paragraph.split_whitespace().collect::<Vec<_>>().join(" ");
    text.split_once(". ").map_or(text.clone(), |(first, _)| format!("{first}."))
}

fn is_test(path: &str) -> bool {
    ["tests/", "crates/sim/", "crates/drill/src/scenarios/"].iter().any(|folder| path.starts_with(folder))
        || path.contains("/tests/")
        || path.ends_with("tests.rs")
}

fn claims(source: &Source) -> Vec<Claim<'_>> {
    let header = source.text.lines().map_while(comment).enumerate();
    let claimed = header.filter_map(|(line, text)| Some((line + 1, text.strip_prefix("Holds:")?.trim())));
    claimed.map(|(line, guarantee)| Claim { at: format!("{}:{line}", source.path), guarantee }).collect()
}

/// Returns the text of a comment line in Rust, JavaScript or shell.
fn comment(line: &str) -> Option<&str> {
    ["//!", "//", "#"].iter().find_map(|mark| line.strip_prefix(mark)).map(str::trim)
}
