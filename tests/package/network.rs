//! A network of its own for a test: nothing but a loopback, on which all ports are free.

use std::fs::File;
use std::io::{BufRead as _, BufReader};
use std::process::{Command, Stdio};

use drill::linux::enter_network;

/// Runs `play` in a new network namespace, with all threads and processes that it starts.
pub fn enclosed<T: Send>(play: impl FnOnce() -> T + Send) -> T {
    // It ends when its input is closed.
    let mut holder = Command::new("unshare")
        .args(["--net", "sh", "-c", "ip link set lo up && echo up && exec cat"])
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .expect("unshare is installed");
    let mut line = String::new();
    BufReader::new(holder.stdout.take().expect("piped")).read_line(&mut line).expect("the pipe can be read");
    assert_eq!(line, "up\n", "a network namespace needs root and iproute2");
    let place = File::open(format!("/proc/{}/ns/net", holder.id())).expect("the process lives");
    // The thread stays there, so it ends with the test.
    let enter = || {
        enter_network(&place).expect("root may enter");
        play()
    };
    let result = std::thread::scope(|scope| scope.spawn(enter).join());
    drop(holder.stdin.take());
    holder.wait().expect("our own child");
    result.unwrap_or_else(|panic| std::panic::resume_unwind(panic))
}
