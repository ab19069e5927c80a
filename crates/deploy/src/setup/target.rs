//! A host as the operator's machine sees it.
//!
//! For another host, the program runs itself there through a shell command such as `ssh`, and passes the files on standard input. So no
//! secret is ever an argument or a temporary file.

use std::fs;
use std::io::Write as _;
use std::path::Path;
use std::process::Stdio;
use std::time::Instant;

use clap::ValueEnum as _;
use plainsong_command::shell::Shell;
use plainsong_command::{Exit, Failure, output};
use plainsong_server::config::{PACKAGED_FILE, ReplicaConfig};

use super::bundle::{Bundle, RECORD_FILE};
use super::inspection::Inspection;
use super::local::{self, Step};
use super::record::{self, Record};
use crate::releases::{Release, check_exit};
use crate::tasks::Worker;

/// How many lines of a unit's log are searched for its error.
const LOG_LINES: usize = 40;
/// How many lines are quoted if none of them is an error of the program.
const LAST_LINES: usize = 3;

/// A host that can be reached, with the files that it has and those that it gets.
pub(super) struct Target<'a> {
    pub replica: &'a ReplicaConfig,
    pub shell: Shell,
    pub bundle: Bundle,
    /// The release of its package.
    pub installed: Release,
    pub found: Inspection,
    /// Whether the config that is applied is the one that this host has installed, so that it already has the operator's edits.
    pub is_source: bool,
    /// Whether the steps that succeed there are not reported.
    pub is_quiet: bool,
    no_firewall: bool,
}

impl<'a> Target<'a> {
    /// Fails unless the host answers and has the package.
    pub fn reach(replica: &'a ReplicaConfig, shell: Shell, bundle: Bundle, no_firewall: bool) -> Result<Self, Failure> {
        let installed = Release::installed(&replica.host, &shell)?;
        let found = Inspection::default();
        Ok(Self { replica, shell, bundle, installed, found, is_source: false, is_quiet: false, no_firewall })
    }

    pub fn id(&self) -> u64 {
        self.replica.id.into()
    }

    /// Returns the name of its replica's service.
    pub fn unit(&self) -> String {
        format!("plainsong@{}", self.id())
    }

    /// Finds out what the host has. `file` is the config that is to be applied.
    pub fn inspect(&mut self, file: &Path) -> Result<(), Failure> {
        let is_installed =
            fs::canonicalize(file).is_ok_and(|file| fs::canonicalize(PACKAGED_FILE).is_ok_and(|other| file == other));
        self.is_source = self.shell.is_local() && is_installed;
        self.found = if self.shell.is_local() {
            local::inspect(self.replica.id, &self.bundle)?
        } else {
            let printed = self.send(&self.bundle, Some(Step::Inspect))?;
            // A login script may have printed something first. The parser's error is dropped, because it could quote a secret.
            serde_json::from_str(printed.lines().last().unwrap_or_default()).map_err(|_| {
                Failure::new(
                    Exit::Failed,
                    format!("{} does not say which files it has: --via must pass on its output", self.replica.host),
                )
            })?
        };
        Ok(())
    }

    pub fn takes_backups(&self) -> bool {
        self.bundle.has_backups() == Some(true)
    }

    /// Takes one step on the host with the files that it gets.
    pub fn take(&self, step: Step) -> Result<(), Failure> {
        self.install(&self.bundle, Some(step))
    }

    /// Gives the host `files`, as those of the `revision`. With `step`, it takes only that one.
    pub fn install_as(&self, files: &Bundle, revision: &Record, step: Option<Step>) -> Result<(), Failure> {
        let mut files = files.clone();
        files.insert(
            RECORD_FILE,
            Record { items: record::items(&files), ..revision.clone() }
                .guarded(self.found.record.as_ref(), revision)
                .to_json(),
        );
        self.install(&files, step)
    }

    /// Takes one step on the host, or else copies the files and starts the replica.
    pub fn install(&self, files: &Bundle, step: Option<Step>) -> Result<(), Failure> {
        let done = if self.shell.is_local() {
            local::install(self.replica.id, files, step, self.no_firewall)?
        } else {
            self.send(files, step)?
        };
        Ok(output::print(if self.is_quiet { "" } else { &done })?)
    }

    /// Runs `plainsong setup` on the host, and returns its output.
    fn send(&self, files: &Bundle, step: Option<Step>) -> Result<String, Failure> {
        let mut words = format!("plainsong setup -i {}", self.replica.id);
        if self.no_firewall {
            words += " --no-firewall";
        }
        if let Some(step) = step.and_then(|step| step.to_possible_value()) {
            words += &format!(" --step {}", step.get_name());
        }
        let mut child =
            self.shell.command(&(words + " --from-stdin")).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?;
        // If the command has ended without reading, its exit code says more than the broken pipe.
        let sent = child.stdin.take().expect("it is a pipe").write_all(&files.to_json());
        let answer = child.wait_with_output()?;
        check_exit(&self.replica.host, &self.shell, answer.status.code())?;
        sent.map_err(|error| Failure::of(Exit::Failed, &error).within("--via does not pass on its standard input"))?;
        Ok(String::from_utf8_lossy(&answer.stdout).into_owned())
    }

    /// Runs `systemctl` on the host, and returns whether it has succeeded.
    pub fn systemctl(&self, verb: &str, unit: &str) -> Result<bool, Failure> {
        Ok(self.shell.command(&format!("systemctl {verb} {unit}")).status()?.success())
    }

    /// Stops its replica.
    pub fn stop(&self) -> Result<(), Failure> {
        if self.systemctl("stop", &self.unit())? {
            return Ok(());
        }
        Err(Failure::new(Exit::Failed, format!("replica {} does not stop; no data was changed", self.id())))
    }

    /// Fails unless the host has this release, and so can do its tasks.
    pub fn worker(&self) -> Result<Worker<'_>, Failure> {
        Worker::new(self.replica, &self.shell, self.installed)
    }

    /// Quotes the last error that a unit of the host has logged after `since`.
    pub fn quote_error(&self, unit: &str, since: Instant) -> String {
        let seconds = since.elapsed().as_secs() + 2;
        let words =
            format!("journalctl --no-pager --quiet --output=cat --unit={unit} --lines={LOG_LINES} --since=-{seconds}s");
        let log = self.shell.command(&words).stderr(Stdio::null()).output().map(|log| log.stdout).unwrap_or_default();
        match last_error(&String::from_utf8_lossy(&log))[..] {
            [] => format!("`journalctl -u {unit}` on {} may say why", self.replica.host),
            ref lines => {
                let quoted: String = lines.iter().map(|line| format!("\n  {}", output::column(line))).collect();
                format!("{unit} on {} says:{quoted}", self.replica.host)
            }
        }
    }
}

/// Returns the lines with which the program has last failed, or else the end of the log.
fn last_error(log: &str) -> Vec<&str> {
    let lines = log.lines().rev().map(|line| line.strip_prefix("plainsong: "));
    let mut found: Vec<&str> = lines.skip_while(Option::is_none).map_while(|line| line).collect();
    if found.is_empty() {
        found.extend(log.lines().rev().take(LAST_LINES));
    }
    found.reverse();
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_error_is_found_among_the_lines_of_systemd() {
        let log = "plainsong: earlier\nStarting…\nplainsong: server: in use\nplainsong: stop it\nFailed to start.\nStarting…\n";
        assert_eq!(last_error(log), ["server: in use", "stop it"]);
        assert_eq!(last_error("a\nb\nc\nd\n"), ["b", "c", "d"]);
    }
}
