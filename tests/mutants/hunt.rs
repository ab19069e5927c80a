//! Runs the test that should detect one deliberate bug, in a child process.

use std::fs;
use std::io::{self, BufRead, BufReader};
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::mpsc;
use std::time::{Duration, Instant};

use crate::list::Mutant;

/// The time limit for one test. A test that takes longer is in an endless loop, or the machine is overloaded.
const HUNT_MAX: Duration = Duration::from_secs(600);
/// The prefix of the line that the simulator prints for the first failing seed.
const BROKEN: &str = "broken|";

/// The word after `by sim` that selects the seeds with on-call paging.
pub const ON_CALL_SEEDS: &str = "on-call";

/// The way in which a test detected a bug.
#[derive(Clone, Debug)]
pub struct Detection {
    /// Which checker failed, or which assertion of the product.
    pub checker: String,
    /// The seed, script or unit test that failed.
    pub place: String,
    /// The failure message.
    pub text: String,
    pub took: Duration,
}

/// Runs the test in `program` with the bug enabled. The simulator tries the regression seeds, and then 1 to `seeds`.
pub fn hunt(copy: &Path, program: &Path, mutant: &Mutant, seeds: u64) -> Result<Option<Detection>, String> {
    let began = Instant::now();
    let hunter = mutant.hunter.as_str();
    let mut command = Command::new(program);
    match hunter {
        "golden" => command.args(["golden::", "--include-ignored"]),
        "sim" if mutant.module.is_empty() => {
            command.args(["tests::report_first_failing_seed", "--exact", "--ignored", "--nocapture"])
        }
        "sim" if mutant.module == ON_CALL_SEEDS => {
            command.args(["tests::report_first_failing_on_call_seed", "--exact", "--ignored", "--nocapture"])
        }
        _ => command.args([mutant.module.as_str(), "--include-ignored", "--test-threads=1"]),
    };
    command.env("PLAINSONG_MUTANT", &mutant.name).env("HUNT_SEEDS", seeds.to_string());
    // Some of the unit tests that find a bug need as many random cases as CI draws.
    command.env("PLAINSONG_TIER", "ci").env("PROPTEST_CASES", "256");
    // The report names only the test, so it does not need the smallest failing case.
    command.env("PROPTEST_MAX_SHRINK_ITERS", "0");
    command.current_dir(copy).stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::null());
    let mut child = command.spawn().map_err(|why| format!("{hunter} does not start: {why}"))?;
    let stdout = BufReader::new(child.stdout.take().expect("it is piped"));
    // The script that differs is named only in the report at the end.
    let stops_at_failure = hunter != "golden";
    let (sender, receiver) = mpsc::channel();
    std::thread::spawn(move || {
        let _ = sender.send(read_output(stdout, stops_at_failure));
    });
    let output = receiver.recv_timeout(HUNT_MAX);
    let may_still_run = match &output {
        Ok(Ok(output)) => failed_test(output).is_some(),
        _ => true,
    };
    if may_still_run {
        child.kill().map_err(|why| format!("{hunter} cannot be ended: {why}"))?;
    }
    let status = child.wait().map_err(|why| format!("{hunter} does not end: {why}"))?;
    let output = match output {
        Ok(output) => output.map_err(|why| format!("{hunter} cannot be read: {why}"))?,
        Err(_) => return Err(format!("{hunter} did not end in {} s", HUNT_MAX.as_secs())),
    };
    let found = |checker: String, place: &str, text: &str| {
        let place = format!("{hunter} {place}");
        let text = text.to_owned();
        Ok(Some(Detection { checker, place, text, took: began.elapsed() }))
    };
    if let Some(broken) = output.lines().find_map(|line| line.split_once(BROKEN).map(|(_, rest)| rest)) {
        let mut words = broken.splitn(3, '|');
        let mut next = || words.next().unwrap_or_default();
        let seed = next();
        let invariant = next();
        let text = next();
        return found(describe_checker(copy, hunter, invariant), seed, text);
    }
    if status.success() {
        return Ok(None);
    }
    match hunter {
        "golden" => found("golden".into(), failed_script(&output), "another conversation than the script's"),
        "sim" if ["", ON_CALL_SEEDS].contains(&mutant.module.as_str()) => {
            Err(format!("{hunter} ends with {status}:\n{output}"))
        }
        _ => {
            let test = failed_test(&output).unwrap_or("?").rsplit("::").next().unwrap_or("?");
            found(format!("{hunter} {}", mutant.module), test, "a unit test fails")
        }
    }
}

/// Reads the output of a test program to its end, or only up to the first test that fails.
fn read_output(stdout: impl BufRead, stops_at_failure: bool) -> io::Result<String> {
    let mut output = String::new();
    for bytes in stdout.split(b'\n') {
        let line = String::from_utf8_lossy(&bytes?).into_owned();
        output.extend([&line, "\n"]);
        if stops_at_failure && failed_test(&line).is_some() {
            break;
        }
    }
    Ok(output)
}

/// Returns the name of the first test that has failed.
fn failed_test(output: &str) -> Option<&str> {
    output.lines().find_map(|line| line.strip_prefix("test ")?.strip_suffix(" ... FAILED"))
}

/// Names the check that failed: an invariant, or the function that contains a failed assertion.
fn describe_checker(copy: &Path, hunter: &str, invariant: &str) -> String {
    let place = invariant.strip_prefix("assertion in ").and_then(|place| place.rsplit_once(':'));
    let Some((file, line)) = place else { return format!("{hunter}: {invariant}") };
    let line = line.parse().unwrap_or(usize::MAX);
    let text = fs::read_to_string(copy.join(file)).unwrap_or_default();
    let function = text.lines().take(line).filter_map(|line| line.split_once("fn ")).last();
    let function = function.and_then(|(_, rest)| rest.split(['(', '<']).next()).unwrap_or("?");
    let file = file.strip_prefix("tests/").or(file.strip_prefix("crates/")).unwrap_or(file);
    format!("{hunter}: assertion in {file}, {function}")
}

/// Returns the first script that differs, or else the last one that was started, in which an assertion failed.
fn failed_script(output: &str) -> &str {
    let differs = output.lines().find_map(|line| line.split_once(".txt:").map(|(path, _)| path));
    let path = differs.or(output.lines().rev().find_map(|line| line.strip_suffix(".txt"))).unwrap_or("?");
    path.rsplit('/').next().unwrap_or(path)
}
