//! Checks that only the code that applies and stores entries knows the formats up to the floor. No replica serves below it.

use chat::FLOOR_FORMAT;

use crate::source::{Source, is_word, uses};

const LIST: &str = include_str!("../../chat/src/features.rs");
/// The rules, and the storage with its reads.
const MAY_KNOW: [&str; 6] = [
    "chat/src/core/",
    "chat/src/dispatch/",
    "chat/src/pager/",
    "chat/src/requests/",
    "chat/src/storage/",
    "crates/storage/src/",
];

/// Returns the format of a feature, or `None` for another item of `Feature`.
fn format_of(name: &str) -> Option<u64> {
    LIST.lines().find_map(|line| line.trim().strip_prefix(name)?.strip_prefix(" = ")?.strip_suffix(',')?.parse().ok())
}

/// Reports each use of a feature that every serving cluster has.
pub fn old_features(source: &Source) -> Vec<String> {
    if MAY_KNOW.iter().any(|folder| source.path.starts_with(folder)) {
        return Vec::new();
    }
    let code = source.production();
    let report = |at: usize| {
        let rest = &code[at + "Feature::".len()..];
        let name = &rest[..rest.bytes().take_while(|byte| is_word(*byte)).count()];
        // A list or a star in an import would hide the names.
        let is_old = name.is_empty() || format_of(name)? <= FLOOR_FORMAT;
        is_old.then(|| format!("{}: every cluster that serves has `Feature::{name}`; delete the check", source.at(at)))
    };
    uses(code, "Feature::").filter_map(report).collect()
}
