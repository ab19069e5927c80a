//! Runs an operator's shell command for a replica: fills in its placeholders, handles its output, and stops it if necessary.

use std::io::{self, BufRead as _, BufReader, PipeReader, Read as _, Write as _};
use std::os::unix::process::CommandExt as _;
use std::process::{ExitStatus, Stdio};
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use plainsong_server::config::ReplicaConfig;
use rustix::process::{Pid, Signal, kill_process_group, setsid};
use tokio::io::{AsyncRead, AsyncReadExt as _};
use tokio::process::{Child, Command};
use tokio::sync::{Notify, watch};
use tokio::time::timeout;

/// These override what people put into their ssh config for logins. With a `RemoteCommand`, `ssh` refuses to run another command, and a
/// terminal would echo secrets and change the bytes of files.
const SSH_OPTIONS: &str = "-oRemoteCommand=none -oRequestTTY=no";
/// Longer lines are printed in parts of this size.
const LINE_BYTES_MAX: u64 = 64 * 1024;
/// The maximum bytes that are kept of a command's standard output, and of its standard error.
const CAPTURED_BYTES_MAX: u64 = 64 << 20;
/// How long a command may take to end after SIGTERM, before it is killed.
const END_WITHIN: Duration = Duration::from_secs(3);
/// How long to wait for more output after a command has ended. Its last line is in the pipe by then, but a process that it left behind may
/// keep the pipe open.
const LAST_LINE_WITHIN: Duration = Duration::from_millis(300);

/// A replica's id and address, which fill in the placeholders of an operator's shell command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReplicaLocation {
    /// The value of `{id}`.
    pub id: u64,
    /// The replica's address for clients.
    pub address: String,
}

impl ReplicaLocation {
    /// Takes the location from the config.
    pub fn of(replica: &ReplicaConfig) -> Self {
        Self { id: replica.id.into(), address: replica.client_address() }
    }

    /// Returns the address's host, without the port and brackets.
    pub fn host(&self) -> &str {
        let host = self.address.rsplit_once(':').map_or(&*self.address, |(host, _)| host);
        host.trim_matches(['[', ']'])
    }

    /// Returns whether the host and the address are safe to put into a command: a shell and `ssh` must take each as one word that is not an
    /// option. They come from the network.
    pub fn is_shell_safe(&self) -> bool {
        let host = self.host();
        let is_shell_safe = |char: char| char.is_alphanumeric() || ".-_:%".contains(char);
        let is_port = |port: &str| port.parse::<u16>().is_ok();
        let has_port = |before: String| self.address.strip_prefix(&before).is_some_and(is_port);
        let is_address = has_port(format!("{host}:")) || has_port(format!("[{host}]:"));
        is_address && !host.is_empty() && !host.starts_with('-') && host.chars().all(is_shell_safe)
    }

    /// Replaces `{id}`, `{host}` and `{address}` in the command with this replica's values. If it is `ssh`, it also gets
    /// [`SSH_OPTIONS`].
    pub fn fill_in(&self, command: &str) -> String {
        let command = match command.trim_start().split_once(' ') {
            Some((program, rest)) if program.rsplit('/').next() == Some("ssh") => {
                format!("{program} {SSH_OPTIONS} {rest}")
            }
            _ => command.to_owned(),
        };
        let filled = command.replace("{id}", &self.id.to_string()).replace("{host}", self.host());
        filled.replace("{address}", &self.address)
    }
}

/// Returns whether the command contains a placeholder, and so differs between replicas.
pub fn has_placeholder(command: &str) -> bool {
    ["{id}", "{host}", "{address}"].iter().any(|name| command.contains(name))
}

/// Runs a command until it exits or `end` is notified. If it fails, the error gives its exit code and the last line of its output.
pub async fn run(id: u64, command: String, end: Arc<Notify>) -> Result<(), String> {
    let (output, input) = io::pipe().map_err(|error| error.to_string())?;
    let started = input.try_clone().and_then(|errors| start(&command, input.into(), errors.into()));
    let mut child = started.map_err(|error| format!("cannot run `sh`: {error}"))?;
    let (response, mut last) = watch::channel(String::new());
    // Print on a separate thread, because writing to standard error may block.
    let printer = thread::Builder::new().name(format!("command-{id}"));
    printer.spawn(move || forward_lines(id, output, &response)).map_err(|error| error.to_string())?;
    let status = tokio::select! {
        status = child.wait() => status,
        () = end.notified() => terminate_process_group(&mut child).await,
    };
    let _ = timeout(LAST_LINE_WITHIN, async { while last.changed().await.is_ok() {} }).await;
    let last = last.borrow();
    let response = if last.is_empty() { String::new() } else { format!("; its last line was: {}", *last) };
    match status {
        Ok(status) if status.success() => Ok(()),
        Ok(status) => Err(format!("{status}{response}")),
        Err(error) => Err(error.to_string()),
    }
}

/// Runs a shell command until it exits, or until `give_up` completes with a reason. Returns its standard output and its
/// standard error. If it failed, the reason is appended to the latter.
pub async fn capture(command: &str, give_up: impl Future<Output = String>) -> (String, String) {
    async fn read(pipe: Option<impl AsyncRead + Unpin>, into: &mut Vec<u8>) {
        // A read error is treated as the end of the pipe.
        let _ = pipe.expect("it is a pipe").take(CAPTURED_BYTES_MAX).read_to_end(into).await;
    }
    let mut child = match start(command, Stdio::piped(), Stdio::piped()) {
        Ok(child) => child,
        Err(error) => return (String::new(), format!("cannot run `sh`: {error}")),
    };
    let mut output = Vec::new();
    let mut errors = Vec::new();
    let reading = async {
        tokio::join!(read(child.stdout.take(), &mut output), read(child.stderr.take(), &mut errors));
        child.wait().await
    };
    let ended = tokio::select! {
        status = reading => Ok(status),
        why = give_up => Err(why),
    };
    let failure = match ended {
        Ok(Ok(status)) if status.success() => String::new(),
        Ok(Ok(status)) => format!("\nfailed: {status}"),
        Ok(Err(error)) => format!("\nfailed: {error}"),
        Err(why) => {
            let _ = terminate_process_group(&mut child).await;
            format!("\nfailed: {why}")
        }
    };
    (String::from_utf8_lossy(&output).into_owned(), String::from_utf8_lossy(&errors).into_owned() + &failure)
}

fn start(command: &str, output: Stdio, errors: Stdio) -> io::Result<Child> {
    Command::from(detached_shell(command)).stdin(Stdio::null()).stdout(output).stderr(errors).spawn()
}

/// Prepares a shell command for a new session. It has no terminal, so a password prompt fails at once. It has its own process group, so that
/// it can be killed together with everything that it has started.
pub(crate) fn detached_shell(command: &str) -> std::process::Command {
    let mut shell = std::process::Command::new("sh");
    shell.args(["-c", command]);
    let detach = || setsid().map(drop).map_err(io::Error::from);
    // SAFETY: between `fork` and `exec`, this makes one system call, and allocates nothing.
    #[allow(unsafe_code, reason = "no safe function starts a process in a new session")]
    unsafe {
        shell.pre_exec(detach)
    };
    shell
}

async fn terminate_process_group(child: &mut Child) -> io::Result<ExitStatus> {
    // A child that was reaped has no id, so the signal cannot reach another process group.
    let group = |child: &Child| child.id().and_then(|id| Pid::from_raw(id.cast_signed()));
    if let Some(group) = group(child) {
        let _ = kill_process_group(group, Signal::TERM);
    }
    if let Ok(status) = timeout(END_WITHIN, child.wait()).await {
        return status;
    }
    if let Some(group) = group(child) {
        let _ = kill_process_group(group, Signal::KILL);
    }
    child.wait().await
}

/// Prints the output with the id of the replica, and keeps its last line.
fn forward_lines(id: u64, output: PipeReader, last: &watch::Sender<String>) {
    let mut output = BufReader::new(output);
    let mut line = Vec::new();
    // A read error is treated as the end of the pipe.
    while let Ok(1..) = (&mut output).take(LINE_BYTES_MAX).read_until(b'\n', &mut line) {
        let text = String::from_utf8_lossy(&line);
        let text = text.trim_end();
        let _ = writeln!(io::stderr(), "[{id}] {text}");
        if !text.is_empty() {
            last.send_replace(text.to_owned());
        }
        line.clear();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_placeholders_of_a_command_are_filled_in_for_a_replica() {
        let place = ReplicaLocation { id: 3, address: "10.0.0.3:5001".to_owned() };
        let command = "ssh {host} sudo systemctl restart plainsong@{id}";
        assert_eq!(place.fill_in(command), format!("ssh {SSH_OPTIONS} 10.0.0.3 sudo systemctl restart plainsong@3"));
        assert_eq!(place.fill_in("/usr/bin/ssh {host}"), format!("/usr/bin/ssh {SSH_OPTIONS} 10.0.0.3"));
        assert_eq!(place.fill_in("tailscale-ssh {host}"), "tailscale-ssh 10.0.0.3");
        assert_eq!(place.fill_in("restart {address} ${x}"), "restart 10.0.0.3:5001 ${x}");
        assert!(has_placeholder(command) && !has_placeholder("systemctl restart plainsong"));
    }

    #[test]
    fn the_host_is_extracted_from_an_address_and_checked_for_shell_safety() {
        for (address, host, is_shell_safe) in [
            ("chat-1.example:5001", "chat-1.example", true),
            ("[fe80::1%eth0]:5001", "fe80::1%eth0", true),
            ("::1:5001", "::1", true),
            ("-oProxyCommand=x:5001", "-oProxyCommand=x", false),
            ("a;b:5001", "a;b", false),
            ("[fe80::1%$(x)]:5001", "fe80::1%$(x)", false),
            ("127.0.0.1:$(touch x)", "127.0.0.1", false),
            ("[[a]:5001", "a", false),
            ("", "", false),
        ] {
            let place = ReplicaLocation { id: 1, address: address.to_owned() };
            assert_eq!((place.host(), place.is_shell_safe()), (host, is_shell_safe), "{address}");
        }
    }
}
