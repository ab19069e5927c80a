//! What the commands for backups, restores and recoveries have a host do. A task is one line of JSON on the standard input of `plainsong setup
//! --restore`, and so is its result on standard output. The files of a backup can follow either.
//!
//! Even this machine runs them in a process of their own, because they act as the user that owns the data.

use std::collections::BTreeSet;
use std::fs;
use std::io::{self, BufRead, BufReader, BufWriter, Write};
use std::path::{Path, PathBuf};
use std::process::Stdio;

use plainsong_command::progress::ProgressLine;
use plainsong_command::shell::Shell;
use plainsong_command::{Exit, Failure, owner};
use plainsong_consensus::ReplicaId;
use plainsong_server::config::{Config, PACKAGED_FILE, ReplicaConfig};
use plainsong_storage::series::Extent;
use plainsong_storage::{DataDir, ScratchDir, StorageError};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::backup::{self, before_upgrade, fetch};
use crate::recovery::disk::{self, Disk};
use crate::recovery::kept::{self, KeptFiles};
use crate::releases::Release;
use crate::restore::approval::{Contents, Examined};
use crate::restore::choice::{self, Candidate};
use crate::restore::history::EntryId;
use crate::restore::inventory::{Inventory, LogEnd};
use crate::restore::replica::{self, UNFINISHED_FILE};
use crate::restore::transfer;

/// The line before a result. A login script may print something first.
const RESULT_LINE: &str = "plainsong-result\n";

/// Each comment ends with the type of the result.
#[derive(Deserialize, Serialize)]
pub(crate) enum Task {
    /// Look for backups at this path: `Vec<Candidate>`.
    Find(PathBuf),
    /// Verify and read this backup: `Contents`.
    Verify(Candidate),
    /// Look into this data directory, to compare it with this backup: `Examined`.
    Examine(PathBuf, Candidate),
    /// Say whether the log of this backup or data directory is known to have this entry: `bool`.
    HasEntry(PathBuf, EntryId),
    /// Set the files in this data directory aside, for the backup with this end: `Vec<PathBuf>`.
    SetAside(PathBuf, LogEnd),
    /// Become a new cluster, with the installed config, in which these rooms are private. The files of a backup that the host does not
    /// have follow the task: `Vec<PathBuf>`.
    Restore(Candidate, BTreeSet<String>),
    /// Say where the replica's log ends: `Option<LogEnd>`.
    Measure,
    /// Take a backup, and send its files after the result: `()`.
    Send,
    /// Take the backup before an upgrade to this release, and keep it: `Kept`.
    Keep,
    /// Like `Measure`, if the data is in the format of an earlier release: `Option<LogEnd>`.
    MeasureOlder,
    /// Say what this data directory knows of its cluster, or why it cannot be read: `Result<Option<Disk>, String>`.
    ReadDisk(PathBuf),
    /// List what this data directory holds, to compare it with the log with this end: `Result<Inventory, String>`.
    List(PathBuf, LogEnd),
    /// Set the files in this data directory aside, because its cluster is succeeded: `Option<PathBuf>`.
    SetAsideSucceeded(PathBuf),
    /// Tell the replica of this data directory of these successions: `()`.
    Learn(PathBuf, BTreeSet<String>),
    /// Read the alerts that are kept in this data directory: `KeptFiles`.
    ReadKept(PathBuf),
    /// Add these to them: `()`.
    AddKept(PathBuf, KeptFiles),
    /// Delete those with these names: `()`.
    RemoveKept(PathBuf, Vec<String>),
}

/// A host that has this release.
#[derive(Clone, Copy)]
pub(crate) struct Worker<'a> {
    pub replica: &'a ReplicaConfig,
    shell: &'a Shell,
}

impl<'a> Worker<'a> {
    /// Fails unless the `installed` release is this one.
    pub fn new(replica: &'a ReplicaConfig, shell: &'a Shell, installed: Release) -> Result<Self, Failure> {
        if installed != Release::own() {
            let why = format!("{} has release {installed}: install {} there", replica.host, Release::own());
            return Err(Failure::new(Exit::Failed, why));
        }
        Ok(Self { replica, shell })
    }

    /// Has the host do a task, and returns its result.
    pub fn run<T: DeserializeOwned>(&self, task: &Task) -> Result<T, Failure> {
        self.run_with(task, |_| Ok(()))
    }

    /// Like [`Self::run`], and lets `receive` read what follows the result.
    pub fn run_with<T: DeserializeOwned>(
        &self,
        task: &Task,
        receive: impl FnOnce(&mut dyn BufRead) -> io::Result<()>,
    ) -> Result<T, Failure> {
        let host = &self.replica.host;
        let mut command = self.shell.command(&format!("plainsong setup -i {} --restore", self.replica.id));
        let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?;
        let mut printed = BufReader::new(child.stdout.take().expect("it is a pipe"));
        let result = send_task(task, child.stdin.take().expect("it is a pipe")).and_then(|()| {
            let result = read_result(&mut printed)?;
            receive(&mut printed).map(|()| result)
        });
        drop(printed);
        let has_succeeded = child.wait()?.success();
        let is_cut_off =
            |error: &io::Error| matches!(error.kind(), io::ErrorKind::BrokenPipe | io::ErrorKind::UnexpectedEof);
        let why = match result {
            Ok(result) if has_succeeded => return Ok(result),
            Err(error) if !is_cut_off(&error) => return Err(error.into()),
            Err(_) if has_succeeded => "does not answer completely: --via must pass on its input and output",
            _ => "has failed: correct what it has printed, and repeat the command",
        };
        Err(Failure::new(Exit::Failed, format!("{host} {why}")))
    }
}

fn send_task(task: &Task, mut input: impl Write) -> io::Result<()> {
    writeln!(input, "{}", serde_json::to_string(task)?)?;
    match task {
        Task::Restore(backup, _) if backup.host.is_none() => {
            transfer::send(&backup.path, &mut input, &mut ProgressLine::callback("sending the backup", "MiB", 20))
        }
        _ => Ok(()),
    }
}

fn read_result<T: DeserializeOwned>(printed: &mut impl BufRead) -> io::Result<T> {
    let mut line = Vec::new();
    while !line.ends_with(RESULT_LINE.as_bytes()) {
        line.clear();
        if printed.read_until(b'\n', &mut line)? == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
    }
    line.clear();
    printed.read_until(b'\n', &mut line)?;
    Ok(serde_json::from_slice(&line)?)
}

fn print_result(result: &impl Serialize) -> Result<(), Failure> {
    let mut out = BufWriter::new(io::stdout().lock());
    out.write_all(RESULT_LINE.as_bytes())?;
    serde_json::to_writer(&mut out, result).map_err(io::Error::from)?;
    Ok(writeln!(out).and_then(|()| out.flush())?)
}

/// Does the task on standard input, as the host of replica `id`.
pub(crate) fn serve(id: u16) -> Result<(), Failure> {
    let mut input = io::stdin().lock();
    let mut line = String::new();
    input.read_line(&mut line)?;
    let task = serde_json::from_str(&line)
        .map_err(|_| Failure::new(Exit::Data, "standard input is not from `plainsong` of this release"))?;
    let file = Path::new(PACKAGED_FILE);
    let as_replica = || {
        let config = Config::load(file)?;
        owner::write_as_owner(&config.replica_dir(id)).map(|()| config)
    };
    // The lock shows that the replica is stopped.
    let lock = |dir: &Path| {
        owner::write_as_owner(dir)?;
        Ok::<_, Failure>(DataDir::open(dir, ReplicaId(id))?)
    };
    match task {
        Task::Find(path) => print_result(&match choice::find(&path) {
            Err(StorageError::NoBackup(_)) => Vec::new(),
            backups => backups?,
        }),
        Task::Verify(backup) => print_result(&Contents::verify(&backup)?),
        Task::Examine(dir, backup) => {
            owner::write_as_owner(&dir)?;
            print_result(&Examined::of(&dir, &backup))
        }
        Task::HasEntry(dir, entry) => print_result(&entry.is_in(&dir)),
        Task::SetAside(dir, end) => {
            owner::write_as_owner(&dir)?;
            // A new host has no config yet, and no archive.
            let archive = Config::load(file).ok().and_then(|config| config.archive_dir(id));
            print_result(&replica::set_aside(&dir, archive.as_deref(), id, end)?)
        }
        Task::Restore(backup, rooms) => print_result(&restore(&backup, &rooms, id, &as_replica()?, &mut input)?),
        Task::Measure => print_result(&Extent::of(&as_replica()?.replica_dir(id))?.map(LogEnd::from)),
        Task::Send => {
            let (_scratch, backup) = fetch::take_to_send(file, &as_replica()?, id)?;
            print_result(&())?;
            Ok(transfer::send(&backup, &mut BufWriter::new(io::stdout().lock()), &mut |_, _| {})?)
        }
        Task::Keep => print_result(&before_upgrade::take_here(file, &as_replica()?, id)?),
        Task::MeasureOlder => {
            print_result(&as_replica().ok().and_then(|it| before_upgrade::measure_older(&it.replica_dir(id))))
        }
        Task::ReadDisk(dir) => {
            owner::write_as_owner(&dir)?;
            print_result(&Disk::read(&dir).map_err(|error| error.to_string()))
        }
        Task::List(dir, end) => {
            owner::write_as_owner(&dir)?;
            print_result(&Inventory::of(&dir, end).map(Option::unwrap_or_default).map_err(|error| error.to_string()))
        }
        Task::SetAsideSucceeded(dir) => print_result(&lock(&dir)?.set_aside_succeeded()?),
        Task::Learn(dir, successions) => print_result(&disk::learn(lock(&dir)?.path(), &successions)?),
        Task::ReadKept(dir) => print_result(&kept::read(lock(&dir)?.path())?),
        Task::AddKept(dir, files) => print_result(&kept::add(lock(&dir)?.path(), &files)?),
        Task::RemoveKept(dir, names) => print_result(&kept::remove(lock(&dir)?.path(), &names)?),
    }
}

fn restore(
    backup: &Candidate,
    private_rooms: &BTreeSet<String>,
    id: u16,
    config: &Config,
    input: &mut impl BufRead,
) -> Result<Vec<PathBuf>, Failure> {
    let mut received = None;
    if backup.host.is_none() {
        fs::create_dir_all(&config.data_dir)?;
        let folder = received.insert(ScratchDir::new_in(&config.data_dir)?).path();
        transfer::receive(input, folder, &mut |_, _| {})?;
        backup::check(folder)?;
    }
    let path = received.as_ref().map_or(&*backup.path, ScratchDir::path);
    let folders = replica::found_cluster(path, backup.end, private_rooms, id, config)?;
    fs::write(config.replica_dir(id).join(UNFINISHED_FILE), backup.identity())?;
    Ok(folders)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_result_is_found_after_whatever_a_login_script_prints() {
        let mut printed = &b"Welcome \xff\nno line break: plainsong-result\n[7]\nfiles"[..];
        assert_eq!((read_result::<[u8; 1]>(&mut printed).expect("it is there"), printed), ([7], &b"files"[..]));
        assert_eq!(read_result::<()>(&mut printed).expect_err("there is none").kind(), io::ErrorKind::UnexpectedEof);
    }
}
