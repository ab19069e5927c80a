//! Runs tests that are written in JavaScript. `.ci/packages` installs the packages that they import.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs, thread};

/// The folder for the TAP reports, from which `.ci/tests` counts the JavaScript tests and lists the skipped ones.
const REPORTS: &str = concat!(env!("CARGO_TARGET_TMPDIR"), "/node-reports");

/// Returns the path of the first of these programs that is installed, and panics if none is.
pub fn find_program(names: &[&str]) -> PathBuf {
    let path = env::var_os("PATH").unwrap_or_default();
    let mut candidates = names.iter().flat_map(|name| env::split_paths(&path).map(move |folder| folder.join(name)));
    candidates.find(|file| file.is_file()).unwrap_or_else(|| panic!("{} is missing; run .ci/packages", names[0]))
}

/// Runs `node --test` in `tests/<folder>`. Unless `arguments` name a file, it runs all `*.test.mjs`.
pub fn run_tests(node: &mut Command, folder: &str, arguments: &[&str]) {
    fs::create_dir_all(REPORTS).expect("the target directory can be written");
    let report = format!("{REPORTS}/{}", thread::current().name().expect("a test's thread has its name"));
    let output = node
        .args(["--test", "--test-reporter=spec", "--test-reporter-destination=stdout"])
        .args(["--test-reporter=tap", &format!("--test-reporter-destination={report}")])
        .args(arguments)
        .current_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("tests").join(folder))
        .env("PLAINSONG", env!("CARGO_BIN_EXE_plainsong"))
        .output()
        .expect("Node.js is installed");
    println!("{}{}", String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
    assert!(output.status.success(), "the tests in tests/{folder} failed: {arguments:?}");
    let report = fs::read_to_string(report).expect("Node.js has written its report");
    let passed = report.lines().rev().find_map(|line| line.strip_prefix("# pass "));
    assert!(passed.is_some_and(|count| count != "0"), "no test has run:\n{report}");
}
