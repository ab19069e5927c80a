//! Cleans up after a drill, with a shell process that outlives it. However the drill ends (a panic, `kill -9`, a static that is never
//! dropped), the shell's standard input is closed. The shell then kills the replicas that still run, unmounts what was mounted in the
//! drill's directory, and removes it.

use std::io::Write;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use super::DrillError;

/// The cleanup script. It reads `born PID`, `dead PID` and `keep`, one per line. It ignores terminal signals, which reach the whole
/// foreground group, so that it ends only after the drill.
const SCRIPT: &str = r#"
trap '' INT TERM HUP
pids= keep=
while read -r word pid; do
  case $word in
    born) pids="$pids $pid" ;;
    dead) left=; for p in $pids; do [ "$p" = "$pid" ] || left="$left $p"; done; pids=$left ;;
    keep) keep=1 ;;
  esac
done
[ -z "$pids" ] || kill -9 $pids 2>/dev/null
[ -n "$keep" ] && exit
if [ -e /proc/self/mountinfo ]; then
  while read -r _ _ _ _ at _; do case $at in "$1"/*) umount -l "$at" ;; esac; done </proc/self/mountinfo
fi
rm -rf -- "$1"
"#;

/// A handle to a shell process that kills leftover replicas and removes the test's directory, however the test ends. Dropping it runs the
/// cleanup, and waits for it.
#[derive(Debug)]
pub struct Cleanup {
    shell: Child,
}

impl Cleanup {
    /// Starts the shell process that will remove `dir` when the test ends. No process is registered to be killed yet.
    pub fn start(dir: &Path) -> Result<Self, DrillError> {
        let shell = Command::new("sh")
            .args(["-c", SCRIPT, "cleanup"])
            .arg(dir)
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn()
            .map_err(DrillError::io("start sh"))?;
        Ok(Self { shell })
    }

    /// Registers a process to be killed when the drill ends.
    pub fn register(&mut self, pid: u32) {
        self.send_command(&format!("born {pid}\n"));
    }

    /// Unregisters a process that was reaped, because its id may already belong to another one.
    pub fn unregister(&mut self, pid: u32) {
        self.send_command(&format!("dead {pid}\n"));
    }

    /// Tells the cleanup process to leave the test's directory in place when the test ends.
    pub fn keep(&mut self) {
        self.send_command("keep\n");
    }

    fn send_command(&mut self, line: &str) {
        // A cleanup that was killed is no reason to fail the drill: the drill kills its own children as well.
        if let Some(pipe) = &mut self.shell.stdin {
            let _ = pipe.write_all(line.as_bytes());
        }
    }
}

impl Drop for Cleanup {
    fn drop(&mut self) {
        drop(self.shell.stdin.take());
        let _ = self.shell.wait();
    }
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::process::ExitStatusExt;
    use std::time::Duration;

    use super::*;
    use crate::wait_until;

    fn sleeper() -> Child {
        Command::new("sleep").arg("600").spawn().expect("sleep starts")
    }

    #[test]
    fn kills_running_processes_and_spares_reaped_ones() {
        let dir = std::env::temp_dir().join(format!("plainsong-cleanup-{}", std::process::id()));
        fs::create_dir(&dir).expect("a fresh directory");
        let mut watched = sleeper();
        let mut spared = sleeper();
        let mut cleanup = Cleanup::start(&dir).expect("sh starts");
        cleanup.register(watched.id());
        cleanup.register(spared.id());
        cleanup.unregister(spared.id());
        drop(cleanup);
        let ended = wait_until("the watched process ends", Duration::from_secs(5), || {
            watched.try_wait().expect("our own child")
        });
        assert_eq!(ended.expect("killed").signal(), Some(9));
        assert!(spared.try_wait().expect("our own child").is_none());
        assert!(!dir.exists());
        spared.kill().expect("still ours");
        spared.wait().expect("still ours");
    }
}
