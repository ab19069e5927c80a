//! What `plainsong apply --restore` has a host do. A task is one line of JSON on the standard input of `plainsong setup --restore`.
//!
//! Even this machine runs them in a process of their own, because they act as the user that owns the data.

use std::fs;
use std::io::{self, BufRead as _, Write as _};
use std::path::{Path, PathBuf};
use std::process::Stdio;

use plainsong_command::{Exit, Failure, output, owner};
use plainsong_server::config::{Config, PACKAGED_FILE};
use plainsong_storage::{ScratchDir, StorageError, check_backup};
use serde::{Deserialize, Serialize};

use super::target::Target;
use crate::restore::choice::{self, Candidate, NewestMessage};
use crate::restore::replica::{self, UNFINISHED_FILE};
use crate::restore::settings::SavedSettings;
use crate::restore::transfer;

#[derive(Deserialize, Serialize)]
pub(super) enum Task {
    /// Look for backups at this path.
    Find(PathBuf),
    /// Verify this backup, and read its settings.
    Verify(PathBuf),
    /// Look into this data directory.
    Examine(PathBuf),
    /// Set the files in this data directory aside.
    SetAside(PathBuf),
    /// Become a new cluster, with the installed config. The files of a backup that the host does not have follow the task.
    Restore(Candidate),
}

/// What a task has found out.
#[derive(Default, Deserialize, Serialize)]
pub(super) struct Findings {
    pub backups: Vec<Candidate>,
    pub settings: SavedSettings,
    pub newest: Option<NewestMessage>,
    /// The identity of the backup from which an unfinished restore has filled the data directory.
    pub restored: Option<String>,
}

impl Task {
    fn is_question(&self) -> bool {
        matches!(self, Self::Find(_) | Self::Verify(_) | Self::Examine(_))
    }

    /// Has a host do this task.
    pub fn give_to(&self, target: &Target<'_>) -> Result<Findings, Failure> {
        let host = &target.replica.host;
        let mut command = target.shell.command(&format!("plainsong setup -i {} --restore", target.id()));
        let printed = if self.is_question() { Stdio::piped() } else { Stdio::inherit() };
        let mut child = command.stdin(Stdio::piped()).stdout(printed).spawn()?;
        let mut input = child.stdin.take().expect("it is a pipe");
        let task = serde_json::to_string(self).map_err(io::Error::from);
        let sent = task.and_then(|task| writeln!(input, "{task}")).and_then(|()| match self {
            Self::Restore(backup) if backup.host.is_none() => transfer::send(&backup.path, &mut input),
            _ => Ok(()),
        });
        drop(input);
        let answer = child.wait_with_output()?;
        let exit = answer
            .status
            .code()
            .map_or(Exit::Failed, |code| if code == 0 { Exit::Done } else { Exit::from_code(code) });
        match (exit, sent) {
            (Exit::Done, Ok(())) if self.is_question() => {
                // A login script may have printed something first.
                let printed = String::from_utf8_lossy(&answer.stdout);
                serde_json::from_str(printed.lines().last().unwrap_or_default()).map_err(|_| {
                    Failure::new(Exit::Failed, format!("{host} does not answer: --via must pass on its output"))
                })
            }
            (Exit::Done, Ok(())) => Ok(Findings::default()),
            (Exit::Usage, _) => {
                Err(Failure::new(Exit::Failed, format!("{host} has an earlier release: install this one there")))
            }
            (_, Err(error)) if error.kind() != io::ErrorKind::BrokenPipe => Err(error.into()),
            _ => Err(Failure::new(
                Exit::Failed,
                format!("{host} has failed: correct what it has printed, and repeat the command"),
            )),
        }
    }
}

/// Does the task on standard input, as the host of replica `id`.
pub(super) fn serve(id: u16) -> Result<(), Failure> {
    let mut input = io::stdin().lock();
    let mut line = String::new();
    input.read_line(&mut line)?;
    let task = serde_json::from_str(&line)
        .map_err(|_| Failure::new(Exit::Data, "standard input is not from `plainsong apply --restore`"))?;
    let mut found = Findings::default();
    match task {
        Task::Find(path) => match choice::find(&path) {
            Err(StorageError::NoBackup(_)) => {}
            backups => found.backups = backups?,
        },
        Task::Verify(backup) => {
            check_backup(&backup)?;
            found.settings = SavedSettings::read(&backup);
        }
        Task::Examine(dir) => {
            owner::write_as_owner(&dir)?;
            found.newest = NewestMessage::of(&dir);
            found.restored = fs::read_to_string(dir.join(UNFINISHED_FILE)).ok();
        }
        Task::SetAside(dir) => {
            owner::write_as_owner(&dir)?;
            return replica::set_aside(&dir, id);
        }
        Task::Restore(backup) => return restore(&backup, id, &mut input),
    }
    Ok(output::print(&format!("\n{}\n", serde_json::to_string(&found).map_err(io::Error::from)?))?)
}

fn restore(backup: &Candidate, id: u16, input: &mut impl io::BufRead) -> Result<(), Failure> {
    let config = Config::load(Path::new(PACKAGED_FILE))?;
    let dir = config.replica_dir(id);
    owner::write_as_owner(&dir)?;
    let mut received = None;
    if backup.host.is_none() {
        fs::create_dir_all(&config.data_dir)?;
        transfer::receive(input, received.insert(ScratchDir::new_in(&config.data_dir)?).path())?;
    }
    replica::set_aside(&dir, id)?;
    replica::found_cluster(received.as_ref().map_or(&*backup.path, ScratchDir::path), id, &config)?;
    Ok(fs::write(dir.join(UNFINISHED_FILE), backup.identity())?)
}
