//! Writes and builds a copy of the workspace that contains all deliberate bugs.
//!
//! The copy is below the target directory and shares it, so third-party crates are not built again. Our own crates get another version
//! number, because Cargo would otherwise overwrite the original libraries with those of the copy. The copy has no program: its root
//! package holds only the golden scripts and the simulator.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::insert::insert;
use crate::list::Mutant;

/// The libraries in the copy. Each is in the folder `crates/<name>`, except for `chat`.
const LIBRARIES: [&str; 14] = [
    "chat",
    "bounds",
    "client",
    "command",
    "consensus",
    "deploy",
    "irc",
    "migration",
    "platform",
    "replica",
    "server",
    "storage",
    "testkit",
    "web",
];
/// The other folders and files of the copy.
const OTHER_PATHS: [&str; 10] = [
    "Cargo.lock",
    "config.yaml",
    "tests/cores.rs",
    "tests/golden",
    "tests/released/commits.txt",
    "tests/released/pager",
    "tests/senders",
    "crates/sim",
    "tests/tier",
    "tests/views",
];
/// The tests that look for bugs, and the name of each one's Cargo target. CI has time for the first one only.
pub const HUNTERS: [(&str, &str); 10] = [
    ("golden", "cores"),
    ("sim", "sim"),
    ("chat", "chat"),
    ("client", "plainsong_client"),
    ("consensus", "plainsong_consensus"),
    ("replica", "plainsong_replica"),
    ("server", "plainsong_server"),
    ("storage", "plainsong_storage"),
    ("web", "plainsong_web"),
    ("deploy", "plainsong_deploy"),
];
/// The manifest of the crate that tells the other crates which bug is active.
const SWITCH_MANIFEST: &str = r#"[package]
name = "mutant"
edition.workspace = true
"#;
/// Replaces the root package.
const ROOT_PACKAGE: &str = r#"
[package]
name = "hunters"
edition.workspace = true

[[test]]
name = "sim"
path = "crates/sim/src/lib.rs"

[dev-dependencies]
mutant.workspace = true
chat.workspace = true
plainsong-client.workspace = true
plainsong-consensus.workspace = true
plainsong-replica.workspace = true
plainsong-testkit.workspace = true
bytes.workspace = true
fastrand.workspace = true
sha2.workspace = true
"#;
/// The packages that are optimised, so that a simulation tries five times as many seeds in the same time, and a search keeps its time
/// bound. They are named on Cargo's command line, because the copied profiles may already have a table for them.
const OPTIMISED_PACKAGES: [&str; 6] =
    ["hunters", "plainsong-chat", "plainsong-consensus", "plainsong-replica", "plainsong-storage", "plainsong-testkit"];

/// The copy of the workspace that contains all deliberate bugs.
pub struct Copy {
    /// The folder of the copy.
    pub root: PathBuf,
    target: PathBuf,
}

impl Copy {
    /// Writes the copy with all mutants in it. Unchanged files keep their modification times, so that little is built again.
    pub fn create(package: &Path, mutants: &[Mutant]) -> Result<Self, String> {
        let target = Path::new(env!("CARGO_TARGET_TMPDIR")).parent().expect("it is in the target directory").to_owned();
        let copy = Self { root: target.join("mutants"), target };
        let mut written = BTreeSet::new();
        let libraries = LIBRARIES.map(|name| if name == "chat" { name.to_owned() } else { format!("crates/{name}") });
        let paths = libraries.iter().map(String::as_str).chain(OTHER_PATHS).chain(["Cargo.toml"]);
        for path in paths.flat_map(|path| files(&package.join(path))) {
            let name = path.strip_prefix(package).expect("below the package").to_string_lossy().replace('\\', "/");
            match String::from_utf8(fs::read(&path).map_err(|why| format!("{name}: {why}"))?) {
                Ok(text) if name == "Cargo.toml" => copy.write(&mut written, &name, root_manifest(&text)?),
                Ok(text) if name.ends_with("/Cargo.toml") => {
                    let text = text.replace("[dependencies]\n", "[dependencies]\nmutant.workspace = true\n");
                    copy.write(&mut written, &name, text);
                }
                Ok(text) => copy.write(&mut written, &name, mutated(&name, &text, mutants)?),
                Err(picture) => copy.write(&mut written, &name, picture.into_bytes()),
            }
        }
        if let Some(edit) = mutants.iter().flat_map(|m| &m.edits).find(|e| !written.contains(&e.file)) {
            return Err(format!("there is no {}, in which {:?} should stand", edit.file, edit.anchor));
        }
        copy.write(&mut written, "crates/mutant/Cargo.toml", SWITCH_MANIFEST);
        copy.write(&mut written, "crates/mutant/src/lib.rs", include_str!("switch.rs"));
        for stale in files(&copy.root).iter().filter(|p| !written.contains(&copy.name(p))) {
            fs::remove_file(stale).expect("what was written can be removed");
        }
        Ok(copy)
    }

    fn name(&self, path: &Path) -> String {
        path.strip_prefix(&self.root).expect("below the copy").to_string_lossy().replace('\\', "/")
    }

    fn write(&self, written: &mut BTreeSet<String>, name: &str, bytes: impl AsRef<[u8]>) {
        written.insert(name.to_owned());
        let path = self.root.join(name);
        if fs::read(&path).is_ok_and(|before| before == bytes.as_ref()) {
            return;
        }
        fs::create_dir_all(path.parent().expect("below the copy")).expect("the target directory can be written");
        fs::write(path, bytes).expect("the target directory can be written");
    }

    /// Builds the first `count` of the [`HUNTERS`], and returns the path of each.
    pub fn build(&self, count: usize) -> Result<Vec<PathBuf>, String> {
        let cargo = std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into());
        let mut command = Command::new(cargo);
        command.args(["test", "--no-run", "--offline", "--message-format=json-render-diagnostics"]);
        // The golden scripts alone run too briefly to repay an optimised build.
        let level = if count > 1 { 1 } else { 0 };
        command.args(OPTIMISED_PACKAGES.map(|name| format!("--config=profile.dev.package.{name}.opt-level={level}")));
        let programs: Vec<&str> = HUNTERS[..count].iter().map(|(_, program)| *program).collect();
        command.args(["--workspace", "--exclude=plainsong-sim", "--test=cores"]);
        if count > 1 {
            command.arg("--test=sim");
        }
        if count > 2 {
            command.arg("--lib");
        }
        // What cargo tells tests about their package. Build scripts of some libraries watch these variables, and would run again.
        let is_package_variable = |name: &str| name.starts_with("CARGO_PKG_") || name.starts_with("CARGO_MANIFEST_");
        for (name, _) in std::env::vars().filter(|(name, _)| is_package_variable(name)) {
            command.env_remove(name);
        }
        // `.ci/tests` sets this one for the test harness.
        command.env_remove("RUSTC_BOOTSTRAP");
        let output = command.env("CARGO_TARGET_DIR", &self.target).current_dir(&self.root).output();
        let output = output.map_err(|why| format!("cargo does not start: {why}"))?;
        if !output.status.success() {
            return Err(String::from_utf8_lossy(&output.stderr).into_owned());
        }
        let messages = String::from_utf8_lossy(&output.stdout);
        programs
            .iter()
            .map(|program| executable(&messages, program).ok_or(format!("cargo names no {program}")))
            .collect()
    }
}

/// Finds the path of a test program in Cargo's JSON messages.
fn executable(messages: &str, test: &str) -> Option<PathBuf> {
    let named = format!("\"name\":\"{test}\"");
    let line = messages.lines().find(|line| line.contains(&named) && line.contains("\"executable\":\""))?;
    let (_, path) = line.split_once("\"executable\":\"")?;
    path.split_once('"').map(|(path, _)| PathBuf::from(path.replace("\\\\", "\\")))
}

/// Returns a source file with all of its mutants inserted, or says which of them does not fit.
pub fn mutated(name: &str, text: &str, mutants: &[Mutant]) -> Result<String, String> {
    let edits = mutants.iter().flat_map(|m| m.edits.iter().map(|edit| (m.name.as_str(), edit)));
    let here: Vec<_> = edits.filter(|(_, edit)| edit.file == name).collect();
    insert(name, text, &here)
}

/// Returns the copy's root manifest: the shared settings and profiles of the real one with another version, and [`ROOT_PACKAGE`].
fn root_manifest(original: &str) -> Result<String, String> {
    let start = original.find("[workspace.package]").ok_or("Cargo.toml has no [workspace.package]")?;
    let end = original.find("\n[package]").ok_or("Cargo.toml has no [package]")?;
    let profiles = original.find("\n[profile.dev]").ok_or("Cargo.toml has no [profile.dev]")?;
    let version = concat!("version = \"", env!("CARGO_PKG_VERSION"));
    let shared = original[start..end]
        .replace(&format!(", {version}\""), "")
        .replace(&format!("\n{version}"), &format!("\n{version}-mutants"))
        .replace("[workspace.dependencies]\n", "[workspace.dependencies]\nmutant.path = \"crates/mutant\"\n");
    Ok(format!(
        "[workspace]\nmembers = [\"chat\", \"crates/*\"]\nresolver = \"2\"\n\n{shared}{}{ROOT_PACKAGE}",
        &original[profiles..]
    ))
}

/// Returns all files below `path`, or `path` itself if it is a file.
fn files(path: &Path) -> Vec<PathBuf> {
    let Ok(entries) = fs::read_dir(path) else { return vec![path.to_owned()] };
    entries.flat_map(|entry| files(&entry.expect("a folder can be read").path())).collect()
}
