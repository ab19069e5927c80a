//! Isolates a drill in an *enclosure*: the program runs itself again in new network and mount namespaces. What is created there (hosts,
//! links, routes, small disks) is invisible outside, and the kernel removes it with the last process inside.

use std::fs::{self, File};
use std::io::{ErrorKind, Write};
use std::os::unix::fs::MetadataExt;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use super::DrillError;

/// The hidden option of `plainsong drill` that says that the process is already in its enclosure.
pub const INSIDE: &str = "--enclosed";
/// The purpose of the btrfs commands, for the message of a skipped drill.
const QUOTAS: &str = "create a disk with quotas";

/// Replaces this process with the same program in a new enclosure, with [`INSIDE`] added to its options. Returns only if that fails. With
/// `network`, it gets an empty network namespace, in which even the loopback is down.
pub fn enter(network: bool) -> DrillError {
    let mut namespaces = vec!["--mount"];
    if network {
        namespaces.push("--net");
    }
    if !rustix::process::geteuid().is_root() {
        // Some kernels allow any user to be root in a new namespace.
        namespaces.push("--map-root-user");
    }
    // A network that cannot even have a loopback is none: without iproute2 nothing could be made in it.
    let command: &[&str] = if network { &["ip", "link", "set", "lo", "up"] } else { &["true"] };
    if let Err(why) = succeed(Command::new("unshare").args(&namespaces).args(command)) {
        return DrillError::Skip(format!("needs root, or user namespaces, for namespaces of its own ({why})"));
    }
    let Ok(program) = std::env::current_exe() else {
        return DrillError::Skip("cannot find the program file".to_owned());
    };
    let mut again = Command::new("unshare");
    again.args(&namespaces).arg(program).args(std::env::args_os().skip(1)).arg(INSIDE);
    DrillError::io("run unshare")(again.exec())
}

/// Runs a command to its end. If it fails, the error has the first line of its standard error.
pub fn succeed(command: &mut Command) -> Result<(), String> {
    let name = command.get_program().to_string_lossy().into_owned();
    let output = command.stdin(Stdio::null()).output().map_err(|error| format!("{name}: {error}"))?;
    if output.status.success() {
        return Ok(());
    }
    let printed = String::from_utf8_lossy(&output.stderr);
    Err(format!("{name}: {}", printed.lines().next().unwrap_or("failed without a message")))
}

/// Runs a command that the drill cannot do without. If it fails, returns `DrillError::Skip` with a text that says "cannot", then `what`,
/// then the reason.
pub(crate) fn need(what: &str, command: &mut Command) -> Result<(), DrillError> {
    succeed(command).map_err(|why| DrillError::Skip(format!("cannot {what} ({why})")))
}

/// Mounts an empty tmpfs of this size at `dir`. Call it only inside the enclosure.
///
/// # Errors
/// [`DrillError::Skip`] where that is not permitted.
pub fn mount_small_disk(dir: &Path, megabytes: u64) -> Result<(), DrillError> {
    fs::create_dir_all(dir).map_err(DrillError::io("create a mount point"))?;
    let size = format!("size={megabytes}m");
    need("mount a small disk", Command::new("mount").args(["-t", "tmpfs", "-o", &size, "plainsong-drill"]).arg(dir))
}

/// Mounts a btrfs disk at `data` in the drill's directory, `drill`, and creates these folders on it, each with a quota of `bytes`. Call it
/// only inside the enclosure.
///
/// # Errors
/// [`DrillError::Skip`] where that is not possible.
pub fn mount_with_quotas(drill: &Path, folders: &[PathBuf], bytes: u64) -> Result<(), DrillError> {
    let disk = drill.join("disk");
    let at = drill.join("data");
    let size = (folders.len() as u64 + 4) * bytes;
    let made = File::create(&disk).and_then(|file| file.set_len(size)).and_then(|()| fs::create_dir_all(&at));
    made.map_err(DrillError::io("create a disk"))?;
    need(QUOTAS, Command::new("mkfs.btrfs").arg("-q").arg(&disk))?;
    need(QUOTAS, Command::new("mount").args(["-o", "loop"]).arg(&disk).arg(&at))?;
    need(QUOTAS, Command::new("btrfs").args(["quota", "enable"]).arg(&at))?;
    for folder in folders {
        need(QUOTAS, Command::new("btrfs").args(["subvolume", "create"]).arg(folder))?;
        limit(folder, bytes)?;
    }
    Ok(())
}

/// Sets the disk quota of `folder`, which must already have one, to `bytes`.
pub fn limit(folder: &Path, bytes: u64) -> Result<(), DrillError> {
    let id = Command::new("btrfs").args(["inspect-internal", "rootid"]).arg(folder).output();
    let id = id.map_err(DrillError::io("find the quota of a folder"))?;
    let group = format!("0/{}", String::from_utf8_lossy(&id.stdout).trim());
    // Through the folder itself, nothing can be changed once its quota is used up.
    let disk = folder.parent().unwrap_or(folder);
    need(QUOTAS, Command::new("btrfs").args(["qgroup", "limit", &bytes.to_string(), &group]).arg(disk))
}

/// Lowers a folder's quota to the space that its files use, so that nothing more fits.
pub fn use_up_quota(folder: &Path) -> Result<(), DrillError> {
    let used = |file: fs::DirEntry| file.metadata().map_or(0, |found| found.blocks() * 512);
    let files = fs::read_dir(folder).map_err(DrillError::io("list a folder"))?;
    limit(folder, files.flatten().map(used).sum())
}

/// Appends to `file` until its disk or quota is full, or until only about `left` bytes are free.
pub fn fill_disk(file: &Path, left: u64) -> Result<(), DrillError> {
    let mut ballast =
        File::options().create(true).append(true).open(file).map_err(DrillError::io("create the ballast file"))?;
    for chunk in [vec![0_u8; 1 << 20], vec![0_u8; 4096]] {
        loop {
            let disk = rustix::fs::fstatvfs(&ballast)
                .map_err(|why| DrillError::io("read the free space of a disk")(why.into()))?;
            if left > 0 && disk.f_bavail * disk.f_frsize < left + chunk.len() as u64 {
                break;
            }
            match ballast.write_all(&chunk) {
                Ok(()) => {}
                Err(error) if matches!(error.kind(), ErrorKind::StorageFull | ErrorKind::QuotaExceeded) => break,
                Err(error) => return Err(DrillError::io("write ballast")(error)),
            }
        }
    }
    Ok(())
}
