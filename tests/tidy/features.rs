//! Checks that `cargo test` reuses the libraries of `cargo build`.
//!
//! Cargo compiles a library again if tests enable another feature in it, or in anything that it depends on.

use std::collections::BTreeSet;
use std::process::Command;

/// Returns a line `package|features` for each library that is reached through these kinds of dependencies.
pub fn resolve(kinds: &str) -> String {
    let output = Command::new(env!("CARGO"))
        .args(["tree", "--locked", "--color=never", "--prefix=none", "--format={p}|{f}", "--edges", kinds])
        .current_dir(env!("CARGO_MANIFEST_DIR"))
        .output()
        .expect("Cargo runs");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8_lossy(&output.stdout).replace(" (*)", "")
}

/// Compares two results of [`resolve`], and reports each library of the program that has other features in the tests.
pub fn rebuilt_libraries(program: &str, tests: &str) -> Vec<String> {
    let [program, tests] =
        [program, tests].map(|tree| BTreeSet::from_iter(tree.lines().filter_map(|line| line.split_once('|'))));
    assert!(!program.is_empty(), "Cargo has listed no library");
    let packages = BTreeSet::from_iter(program.iter().map(|(package, _)| package));
    tests
        .difference(&program)
        .filter(|(package, _)| packages.contains(package))
        .map(|(package, features)| {
            format!("{package}: `cargo test` compiles it again with the features {features}; enable the same for the program")
        })
        .collect()
}
