//! Lets root act as the user that runs the replicas and owns their data directories. The service cannot open a file that root creates
//! there, and may be unable to read a file that root can.
//!
//! A change of user affects the calling thread, and the threads that it starts later. A command has no other threads at that time.

use std::fs::{self, File, Metadata};
use std::os::unix::fs::MetadataExt as _;
use std::path::{self, Path};
use std::{io, thread};

use plainsong_platform::users::{Keep, switch_to};
use plainsong_server::config::{Config, is_in_image};
use rustix::process::{Gid, Uid, geteuid};

use crate::{Exit, Failure};

/// The user and the group of a folder.
#[derive(Clone, Copy)]
struct FolderOwner(Uid, Gid);

impl FolderOwner {
    /// Returns the owner of the folder, or of its nearest existing ancestor. Returns `None` unless this process is root and the owner is
    /// not.
    fn of(folder: &Path) -> Option<Self> {
        let found = path::absolute(folder).ok()?.ancestors().find_map(|folder| fs::metadata(folder).ok())?;
        (geteuid().is_root() && found.uid() != 0).then(|| Self(Uid::from_raw(found.uid()), group(&found)))
    }

    fn switch(self, keep: Keep<'_>) -> io::Result<()> {
        switch_to(self.0, self.1, keep)
    }

    /// Returns the user's name and supplementary groups, if `/etc/passwd` lists the user.
    fn account(self) -> Option<(String, Vec<Gid>)> {
        let [users, groups] = ["/etc/passwd", "/etc/group"].map(|file| fs::read_to_string(file).unwrap_or_default());
        let id = |line: &str| line.split(':').nth(2)?.parse::<u32>().ok();
        let name = users.lines().find(|line| id(line) == Some(self.0.as_raw()))?.split(':').next()?;
        let has_it = |line: &&str| line.rsplit(':').next().is_some_and(|all| all.split(',').any(|one| one == name));
        Some((name.to_owned(), groups.lines().filter(has_it).filter_map(id).map(Gid::from_raw).collect()))
    }
}

fn group(of: &Metadata) -> Gid {
    Gid::from_raw(of.gid())
}

fn unchanged(folder: &Path, error: &io::Error) -> Failure {
    let folder = folder.display();
    Failure::new(Exit::NoInput, format!("cannot act as the owner of {folder} ({error}): run this as that user"))
}

/// Makes the files that root creates from now on belong to the owner of `folder`. Root keeps its capabilities, so it
/// can still read its own backup.
pub fn write_as_owner(folder: &Path) -> Result<(), Failure> {
    let Some(owner) = FolderOwner::of(folder) else { return Ok(()) };
    owner.switch(Keep::Everything).map_err(|error| unchanged(folder, &error))
}

/// Switches from root to the owner of the replica's folder. In a container, a new volume belongs to a user, and an old one to root. The
/// process keeps the group of the config file, which may be mounted from a host, and the right to bind ports below 1024.
pub fn run_as_owner(file: &Path, config: &Config, id: u16) -> Result<(), Failure> {
    let folder = config.replica_dir(id);
    let Some(owner) = FolderOwner::of(&folder) else { return Ok(()) };
    owner.switch(Keep::LowPorts(&groups_of_config(file))).map_err(|error| unchanged(&folder, &error))
}

fn groups_of_config(file: &Path) -> Vec<Gid> {
    fs::metadata(file).iter().map(group).filter(|group| !group.is_root()).collect()
}

/// Runs `attempt` as the owner of `folder`, if this process is root and can become that user.
pub fn as_owner<T: Send>(folder: &Path, attempt: impl FnOnce() -> T + Send) -> T {
    let owner = FolderOwner::of(folder);
    let run = || {
        if let Some(owner) = owner {
            let _ = owner.switch(Keep::Groups(&owner.account().map(|(_, groups)| groups).unwrap_or_default()));
        }
        attempt()
    };
    thread::scope(|scope| scope.spawn(run).join().expect("a panic aborts"))
}

/// Fails if root can read one of these files, and a replica cannot. It runs as the owner of `data_dir`, with the config at `config`.
pub fn check_readable(config: &Path, data_dir: &Path, files: &[&Path]) -> Result<(), Failure> {
    let Some(owner) = FolderOwner::of(data_dir).filter(|_| data_dir.exists()) else { return Ok(()) };
    let in_image = is_in_image().then(|| (owner.0.as_raw().to_string(), groups_of_config(config)));
    let Some((name, groups)) = in_image.or_else(|| owner.account()) else { return Ok(()) };
    let is_closed =
        |file: &&&Path| File::open(file).is_err_and(|error| error.kind() == io::ErrorKind::PermissionDenied);
    let look = || owner.switch(Keep::Groups(&groups)).ok().and_then(|()| files.iter().find(is_closed));
    let Some(file) = thread::scope(|scope| scope.spawn(look).join().expect("a panic aborts")) else { return Ok(()) };
    let file = file.display();
    let group = owner.1.as_raw();
    let message = format!(
        "{file}: the user {name}, which owns `data_dir`, cannot read it, so a replica would not work: `chgrp {group} {file}`, `chmod \
         g+r {file}`, and give that user access to its directory"
    );
    Err(Failure::new(Exit::Config, message))
}
