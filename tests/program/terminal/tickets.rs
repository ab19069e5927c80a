//! However the client ends, it revokes the tickets that it created for itself, and no others.

use std::ffi::CStr;
use std::fs::{self, File};
use std::io::{BufRead as _, BufReader, Write as _};
use std::os::fd::AsRawFd as _;
use std::os::unix::fs::OpenOptionsExt as _;
use std::os::unix::process::ExitStatusExt as _;
use std::process::{Child, Command, ExitStatus, Stdio};

use drill::{Cluster, wait_until};
use rustix::process::{Pid, Signal, kill_process};

use super::{PATIENCE, ask, client_at, cluster};

const PROGRAM: &str = env!("CARGO_BIN_EXE_plainsong");
const PASSWORD: &str = "opensesame";

fn cluster_with_carol() -> Cluster {
    let cluster = cluster();
    ask(&mut cluster.connect(1, PATIENCE).expect("a greeting"), &format!("create|carol|{PASSWORD}"));
    cluster
}

/// Returns a command that runs carol's client through `wrapper`, with pipes. The test itself may have inherited ignored signals.
fn carol(cluster: &Cluster, wrapper: &[&str], secret: &str) -> Command {
    let mut command = Command::new("env");
    command.arg("--default-signal").args(wrapper);
    command.args([PROGRAM, "client", "--login", "carol", "--server", &cluster.address(1).to_string()]);
    command.env("PLAINSONG_PASSWORD", secret).env("TERM", "xterm");
    command.env("XDG_STATE_HOME", cluster.config().with_file_name("state"));
    command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null());
    command
}

/// Starts a command in a pseudo-terminal. Dropping the returned file closes the terminal.
fn spawn_in_terminal(mut command: Command) -> (Child, File) {
    let open = |name: &str| File::options().read(true).write(true).custom_flags(libc::O_NOCTTY).open(name).expect(name);
    let window = open("/dev/ptmx");
    #[allow(unsafe_code, reason = "the library for terminals kills a program before it closes its terminal")]
    // SAFETY: the descriptor is open, and the name is copied before any other call of `ptsname`, which only this function makes.
    let name = unsafe {
        assert_eq!((libc::grantpt(window.as_raw_fd()), libc::unlockpt(window.as_raw_fd())), (0, 0));
        let name = libc::ptsname(window.as_raw_fd());
        assert!(!name.is_null());
        CStr::from_ptr(name).to_string_lossy().into_owned()
    };
    let terminal = open(&name);
    let copy = || terminal.try_clone().expect("a descriptor");
    (command.stdin(copy()).stdout(copy()).stderr(copy()).spawn().expect("it starts"), window)
}

/// Waits until the log has created and revoked exactly these numbers of tickets.
#[track_caller]
fn await_tickets(cluster: &Cluster, created: usize, revoked: usize) {
    let mut log = String::new();
    let found = wait_until("the log has the tickets", PATIENCE, || {
        let output = Command::new(PROGRAM)
            .arg("--config")
            .arg(cluster.config())
            .args(["log", "-i", "1", "--kind", "ticket"])
            .output();
        log = String::from_utf8_lossy(&output.expect("it runs").stdout).into_owned();
        (log.matches("|22|").count() == created + revoked && log.matches("|22|end|").count() == revoked).then_some(())
    });
    assert!(found.is_ok(), "not {created} created and {revoked} revoked: {log}");
}

fn signal(client: &Child, signal: Signal) {
    kill_process(Pid::from_child(client), signal).expect("it runs");
}

fn await_end(mut client: Child) -> ExitStatus {
    wait_until("the client ends", PATIENCE, || client.try_wait().expect("our own child")).expect("it ends")
}

/// Sends a request to a piped client, and returns the rest of the first line that begins with `start`.
fn converse(client: &mut Child, request: &str, start: &str) -> String {
    writeln!(client.stdin.as_mut().expect("a pipe"), "{request}").expect("it reads");
    let mut lines = BufReader::new(client.stdout.as_mut().expect("a pipe")).lines().map_while(Result::ok);
    lines.find_map(|line| line.strip_prefix(start).map(str::to_owned)).expect("it answers")
}

#[test]
#[ignore = "slow"]
fn a_terminal_client_revokes_its_tickets_when_its_window_closes_or_it_is_terminated() {
    let cluster = cluster_with_carol();
    // Without a controlling terminal there is no SIGHUP, and only reads and writes fail.
    for (earlier, wrapper) in [&["setsid", "--ctty"][..], &["setsid"]].into_iter().enumerate() {
        let (client, window) = spawn_in_terminal(carol(&cluster, wrapper, PASSWORD));
        await_tickets(&cluster, earlier + 1, earlier);
        drop(window);
        await_end(client);
        await_tickets(&cluster, earlier + 1, earlier + 1);
    }

    let (client, _window) = spawn_in_terminal(carol(&cluster, &["setsid", "--ctty"], PASSWORD));
    await_tickets(&cluster, 3, 2);
    signal(&client, Signal::TERM);
    assert!(await_end(client).success());
    await_tickets(&cluster, 3, 3);

    // A file needs a ticket of its own.
    let mut alice = client_at(&cluster, 1, "alice");
    fs::write(alice.folder().join("notes"), "text").expect("written");
    alice.type_in("/to bob\r");
    alice.expect("now chatting with bob");
    alice.type_in("/file notes\r");
    alice.expect("notes, 4 bytes");
    alice.type_in("/quit\r");
    assert_eq!(alice.end(), 0);
    await_tickets(&cluster, 4, 4);
}

#[test]
#[ignore = "slow"]
fn a_piped_client_revokes_its_ticket_and_still_dies_from_a_signal() {
    let cluster = cluster_with_carol();
    for (count, sent) in (1..).zip([Signal::HUP, Signal::INT, Signal::TERM]) {
        let mut client = carol(&cluster, &[], PASSWORD).spawn().expect("it starts");
        converse(&mut client, "ping|", "ok|ping");
        signal(&client, sent);
        assert_eq!(await_end(client).signal(), Some(sent.as_raw()));
        await_tickets(&cluster, count, count);
    }

    let mut client = carol(&cluster, &["nohup"], PASSWORD).spawn().expect("it starts");
    converse(&mut client, "ping|", "ok|ping");
    signal(&client, Signal::HUP);
    converse(&mut client, "ping|", "ok|ping");
    // Its reader ends, as `head` does.
    client.stdout = None;
    writeln!(client.stdin.as_mut().expect("a pipe"), "ping|").expect("it reads");
    assert_eq!(await_end(client).signal(), None);
    await_tickets(&cluster, 4, 4);

    for (count, input) in (5..).zip(["quit", "logout\nquit", "login|bob\nquit"]) {
        let mut client = carol(&cluster, &[], PASSWORD).spawn().expect("it starts");
        converse(&mut client, input, "ok|quit");
        assert!(await_end(client).success());
        await_tickets(&cluster, count, count);
    }
}

#[test]
#[ignore = "slow"]
fn a_ticket_that_the_user_requested_or_supplied_stays_valid() {
    let cluster = cluster_with_carol();
    let mut client = carol(&cluster, &[], PASSWORD).spawn().expect("it starts");
    let ticket = converse(&mut client, "ticket", "ok|ticket|");
    client.stdin = None;
    assert!(await_end(client).success());
    await_tickets(&cluster, 2, 1);

    let mut client = carol(&cluster, &[], &ticket).spawn().expect("it starts");
    converse(&mut client, "ping|", "ok|ping");
    client.stdin = None;
    assert!(await_end(client).success());
    ask(&mut cluster.connect(2, PATIENCE).expect("a greeting"), &format!("login|carol|{ticket}"));
}
