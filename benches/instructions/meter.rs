//! Counting: this program under callgrind, which counts only inside one function.

use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};

use anyhow::{Context, ensure};

/// Given to each part, which hands it what is to be counted.
pub struct Meter;

impl Meter {
    /// Counts what happens inside, in addition to what was counted before.
    pub fn measure<T>(&self, work: impl FnOnce() -> T) -> T {
        let (mut work, mut result) = (Some(work), None);
        counted_by_callgrind(&mut || result = work.take().map(|work| work()));
        result.expect("it was called once")
    }
}

/// The function that callgrind is told of by name: never inlined, and not generic, so that it has one.
#[inline(never)]
fn counted_by_callgrind(work: &mut dyn FnMut()) {
    std::hint::black_box(&mut *work)();
}

/// The version of valgrind, if there is one.
pub fn valgrind() -> Option<String> {
    let output = Command::new("valgrind").arg("--version").stderr(Stdio::null()).output().ok()?;
    output.status.success().then(|| String::from_utf8_lossy(&output.stdout).trim().to_owned())
}

/// The most instructions that one measured piece of a part takes.
pub fn count_worst(name: &str) -> anyhow::Result<u64> {
    let folder = tempfile::tempdir()?;
    // A file for each piece.
    callgrind(name, &folder.path().join("counts"), &["--dump-after=instructions::meter::counted_by_callgrind"])?;
    let mut counts = Vec::new();
    for file in fs::read_dir(folder.path())? {
        let text = fs::read_to_string(file?.path())?;
        counts.extend(text.lines().find_map(|line| line.strip_prefix("summary: ")?.parse::<u64>().ok()));
    }
    ensure!(counts.len() > 2, "{name}: its pieces were not counted one by one");
    Ok(counts.into_iter().max().unwrap_or_default())
}

/// The instructions that a part takes.
pub fn count(name: &str) -> anyhow::Result<u64> {
    callgrind(name, Path::new("/dev/null"), &[])
}

fn callgrind(name: &str, counts: &Path, options: &[&str]) -> anyhow::Result<u64> {
    let output = Command::new("valgrind")
        .args(["--tool=callgrind", "--toggle-collect=instructions::meter::counted_by_callgrind"])
        .arg(format!("--callgrind-out-file={}", counts.display()))
        .args(options)
        .arg(std::env::current_exe()?)
        .args([super::COUNTED, name])
        .output()
        .context("run valgrind")?;
    let said = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success(), "{name} failed under valgrind: {said}");
    let counted = said.lines().find_map(|line| line.split_once("Collected : ")?.1.trim().parse().ok());
    let counted = counted.with_context(|| format!("valgrind tells no count: {said}"))?;
    ensure!(counted > 0, "{name}: nothing was counted, so its name was not found in the program's symbols");
    Ok(counted)
}
