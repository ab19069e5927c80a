//! Starts the systemd service of a replica on this machine, and says what it waits for.

use std::process::{Command, Stdio};
use std::time::{Duration, Instant};
use std::{fs, io, thread};

use plainsong_command::{Exit, Failure, output};

/// How long a start may show no progress. The service keeps trying after that.
const STALL_MAX: Duration = Duration::from_secs(120);
/// How often the status of a start is read and shown.
const REPORT_INTERVAL: Duration = Duration::from_secs(3);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Enables and starts the service of replica `id`. With `contact`, the replica joins the cluster of the member at that address.
pub(super) fn start(id: u16, contact: Option<&str>) -> Result<(), Failure> {
    let unit = format!("plainsong@{id}");
    let advice = format!("`journalctl -u {unit}` says why");
    // The unit reads this file. It is temporary, because the contact may be gone by the time that the replica next needs one.
    let options_file = format!("/run/plainsong-join-{id}.env");
    if let Some(contact) = contact {
        output::print_stderr(&format!("replica {id} joins the cluster through {contact}"));
        let options = format!("OPTIONS=--join {contact}\n");
        if !fs::read_to_string(&options_file).is_ok_and(|found| found == options) {
            systemctl(&["stop", &unit], &advice)?;
            fs::write(&options_file, options)?;
        }
    }
    systemctl(&["enable", "--now", &unit], &advice)?;
    match fs::remove_file(options_file) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error.into()),
        _ => Ok(()),
    }
}

pub(super) fn is_running(id: u16) -> bool {
    command(&["is-active", "--quiet", &format!("plainsong@{id}")]).status().is_ok_and(|status| status.success())
}

pub(super) fn has_failed(unit: &str) -> bool {
    command(&["is-failed", "--quiet", unit]).status().is_ok_and(|status| status.success())
}

/// Runs `systemctl` for the unit that is its last argument, and shows that unit's status while it takes long.
pub(super) fn systemctl(arguments: &[&str], advice: &str) -> Result<(), Failure> {
    let line = format!("systemctl {}", arguments.join(" "));
    let unit = arguments.last().expect("the caller names a unit");
    let mut child = command(arguments).spawn().map_err(|error| {
        let next = "the files are installed, so start `plainsong server` in another way";
        Failure::new(Exit::Failed, format!("cannot run `{line}` ({error}): {next}"))
    })?;
    let mut shown = String::new();
    let mut changed_at = Instant::now();
    let mut read_at = Instant::now();
    while changed_at.elapsed() < STALL_MAX {
        match child.try_wait()? {
            Some(status) if status.success() => return Ok(()),
            Some(_) => return Err(Failure::new(Exit::Failed, format!("`{line}` has failed: {advice}"))),
            None => thread::sleep(POLL_INTERVAL),
        }
        if read_at.elapsed() >= REPORT_INTERVAL {
            let status = read_status(unit)?;
            read_at = Instant::now();
            if status != shown {
                output::print_stderr(&format!("waiting for {unit}: {status}"));
                shown = status;
                changed_at = read_at;
            }
        }
    }
    child.kill()?;
    child.wait()?;
    let next = format!("it keeps trying: read `journalctl -u {unit}`, and repeat the command to wait longer");
    Err(Failure::new(
        Exit::Temporary,
        format!("{unit} shows no progress for {} s: {shown}\n{next}", STALL_MAX.as_secs()),
    ))
}

fn read_status(unit: &str) -> io::Result<String> {
    let printed = command(&["show", "--property=StatusText", "--value", unit]).output()?.stdout;
    Ok(match String::from_utf8_lossy(&printed).trim() {
        "" => "it is starting".to_owned(),
        status => status.to_owned(),
    })
}

fn command(arguments: &[&str]) -> Command {
    let mut command = Command::new("systemctl");
    command.args(arguments).stdin(Stdio::null());
    command
}
