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
use plainsong_server::config::program_files::INSTALLED_FOLDER;
use plainsong_server::config::{Config, PACKAGED_FILE, ReplicaConfig};

use super::bundle::{Bundle, RECORD_FILE};
use super::inspection::Inspection;
use super::local::{self, Step};
use super::record::{self, Record};

/// How many lines of a unit's log are searched for its error.
const LOG_LINES: usize = 40;
/// How many lines are quoted if none of them is an error of the program.
const LAST_LINES: usize = 3;

/// The release of the package on a host.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Package {
    /// Its `setup` has no steps, and knows nothing of scripts, backups and joining.
    V0_5,
    /// Its `setup` only checks, copies and starts.
    V0_6,
    Current,
}

impl Package {
    /// Reads the output of `plainsong --version`. Returns `None` for a release before 0.5.0.
    fn of(version: &str) -> Option<Self> {
        // The releases from 0.3.0 to 0.5.0 print the number of their predecessor.
        match (2..=6).find(|minor| version.contains(&format!("plainsong 0.{minor}."))) {
            Some(2 | 3) => None,
            Some(4 | 5) => Some(Self::V0_5),
            Some(_) => Some(Self::V0_6),
            None => Some(Self::Current),
        }
    }
}

/// A host that can be reached, with the files that it has and those that it gets.
pub(super) struct Target<'a> {
    pub replica: &'a ReplicaConfig,
    pub shell: Shell,
    pub bundle: Bundle,
    pub package: Package,
    pub found: Inspection,
    /// Whether the config that is applied is the one that this host has installed, so that it already has the operator's edits.
    pub is_source: bool,
    no_firewall: bool,
}

impl<'a> Target<'a> {
    /// Fails unless the host answers and has the package.
    pub fn reach(replica: &'a ReplicaConfig, shell: Shell, bundle: Bundle, no_firewall: bool) -> Result<Self, Failure> {
        let found = Inspection::default();
        let mut target =
            Self { replica, shell, bundle, package: Package::Current, found, is_source: false, no_firewall };
        if !target.shell.is_local() {
            let answer = target.shell.command("plainsong --version").output()?;
            target.judge(answer.status.code())?;
            target.package = Package::of(&String::from_utf8_lossy(&answer.stdout)).ok_or_else(|| {
                let why = format!("{} has a release without `setup`: install this release there", replica.host);
                Failure::new(Exit::Failed, why)
            })?;
        }
        if target.package == Package::V0_5 && target.bundle.has_backups() == Some(true) {
            let next = "install this release there, and repeat the command";
            output::print_stderr(&format!(
                "warning: {} has release 0.5, and takes no daily backups: {next}",
                replica.host
            ));
        }
        Ok(target)
    }

    pub fn id(&self) -> u64 {
        self.replica.id.into()
    }

    /// Returns the name of its replica's service.
    pub fn unit(&self) -> String {
        format!("plainsong@{}", self.id())
    }

    /// Finds out what the host has. `config`, which is to be applied, was read from `file`.
    pub fn inspect(&mut self, file: &Path, config: &Config) -> Result<(), Failure> {
        let is_installed =
            fs::canonicalize(file).is_ok_and(|file| fs::canonicalize(PACKAGED_FILE).is_ok_and(|other| file == other));
        self.is_source = self.shell.is_local() && is_installed;
        self.found = if self.shell.is_local() {
            local::inspect(self.replica.id, &self.bundle)?
        } else if self.package == Package::Current {
            let printed = self.send(&self.bundle, Some(Step::Inspect))?;
            // A login script may have printed something first. The parser's error is dropped, because it could quote a secret.
            serde_json::from_str(printed.lines().last().unwrap_or_default()).map_err(|_| {
                Failure::new(
                    Exit::Failed,
                    format!("{} does not say which files it has: --via must pass on its output", self.replica.host),
                )
            })?
        } else {
            let found = Inspection::of_files(|name| self.ask("cat", &format!("{INSTALLED_FOLDER}{name}")))?;
            Inspection {
                has_data: self.ask("test -d", &config.replica_dir(self.replica.id).to_string_lossy())?.is_some(),
                ..found
            }
        };
        Ok(())
    }

    /// Runs a program on a path of the host, and returns its output if it succeeds with a text.
    fn ask(&self, program: &str, path: &str) -> Result<Option<String>, Failure> {
        if !is_shell_safe(path) {
            return Ok(None);
        }
        let answer = self.shell.command(&format!("{program} {path}")).stderr(Stdio::null()).output()?;
        if answer.status.code() == Some(1) {
            return Ok(None);
        }
        self.judge(answer.status.code())?;
        Ok(String::from_utf8(answer.stdout).ok())
    }

    pub fn takes_backups(&self) -> bool {
        self.package != Package::V0_5 && self.bundle.has_backups() == Some(true)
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

    /// Takes one step on the host, or else copies the files and starts the replica. A step that its release lacks is left out.
    pub fn install(&self, files: &Bundle, step: Option<Step>) -> Result<(), Failure> {
        match (self.package, step) {
            _ if self.shell.is_local() => local::install(self.replica.id, files, step, self.no_firewall),
            (Package::Current, _) | (Package::V0_6, None | Some(Step::Check | Step::Copy | Step::Start)) => {
                self.send(files, step).map(drop)
            }
            (Package::V0_5, None | Some(Step::Copy)) => {
                self.send(files, None)?;
                files.scripts().try_for_each(|name| self.make_executable(name))
            }
            (Package::V0_5 | Package::V0_6, Some(_)) => Ok(()),
        }
    }

    fn make_executable(&self, name: &str) -> Result<(), Failure> {
        if !is_shell_safe(name) {
            return Err(Failure::new(Exit::Failed, format!("make {name:?} executable on {}", self.replica.host)));
        }
        self.judge(self.shell.command(&format!("chmod ug+x {INSTALLED_FOLDER}{name}")).status()?.code())
    }

    /// Runs `plainsong setup` on the host. Returns the output of an inspection, and shows that of all other steps.
    fn send(&self, files: &Bundle, step: Option<Step>) -> Result<String, Failure> {
        let mut words = format!("plainsong setup -i {}", self.replica.id);
        if self.no_firewall {
            words += " --no-firewall";
        }
        if let Some(step) = step.and_then(|step| step.to_possible_value()) {
            words += &format!(" --step {}", step.get_name());
        }
        let printed = if step == Some(Step::Inspect) { Stdio::piped() } else { Stdio::inherit() };
        let mut child = self.shell.command(&(words + " --from-stdin")).stdin(Stdio::piped()).stdout(printed).spawn()?;
        // If the command has ended without reading, its exit code says more than the broken pipe.
        let sent = child.stdin.take().expect("it is a pipe").write_all(&files.to_json());
        let answer = child.wait_with_output()?;
        self.judge(answer.status.code())?;
        sent.map_err(|error| Failure::of(Exit::Failed, &error).within("--via does not pass on its standard input"))?;
        Ok(String::from_utf8_lossy(&answer.stdout).into_owned())
    }

    /// Runs `systemctl` on the host, and returns whether it has succeeded.
    pub fn systemctl(&self, verb: &str, unit: &str) -> Result<bool, Failure> {
        Ok(self.shell.command(&format!("systemctl {verb} {unit}")).status()?.success())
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

    /// Turns the exit code of a command on the host into advice.
    fn judge(&self, code: Option<i32>) -> Result<(), Failure> {
        let advice = match code {
            Some(0) => return Ok(()),
            Some(127) => "install the package there first".to_owned(),
            Some(255) | None => {
                format!("check that `{}` works, or name another way with --via", self.shell.line("true"))
            }
            Some(_) => "correct what it has printed".to_owned(),
        };
        Err(Failure::new(Exit::Failed, format!("{} is not set up: {advice}", self.replica.host)))
    }
}

fn is_shell_safe(path: &str) -> bool {
    path.chars().all(|char| char.is_alphanumeric() || "._-/".contains(char))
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
    fn a_release_is_recognised_by_the_version_that_it_prints() {
        let packages =
            ["0.3.0", "0.4.0", "0.6.0", "0.7.0", "0.40.1"].map(|number| Package::of(&format!("plainsong {number}\n")));
        assert_eq!(
            packages,
            [None, Some(Package::V0_5), Some(Package::V0_6), Some(Package::Current), Some(Package::Current)]
        );
    }

    #[test]
    fn the_last_error_is_found_among_the_lines_of_systemd() {
        let log = "plainsong: earlier\nStarting…\nplainsong: server: in use\nplainsong: stop it\nFailed to start.\nStarting…\n";
        assert_eq!(last_error(log), ["server: in use", "stop it"]);
        assert_eq!(last_error("a\nb\nc\nd\n"), ["b", "c", "d"]);
    }
}
