//! Commands beside replicas that go on serving.

use std::fs;
use std::io::{BufRead as _, BufReader};
use std::process::{Command, Stdio};

use drill::wait_until;

use crate::support::harness::{Killed, PATIENCE, binary, start, together};
use crate::support::person::Person;

#[test]
fn a_command_whose_output_is_not_read_holds_no_view_and_leaves_no_file() {
    let _turn = together();
    let cluster = start(1, "");
    let mut ann = Person::new(&cluster, 1, "ann");
    ann.expect("join|#ops", "ok|join|#ops|1");
    let more_than_a_pipe_holds = (0..50).map(|_| format!("send|#ops|{}", "long ".repeat(1_000)));
    ann.client().request_all(more_than_a_pipe_holds).expect("they are stored");
    let dir = cluster.data_dir(1).display().to_string();
    let temporary = tempfile::tempdir().expect("a folder");
    let state = rusqlite::Connection::open(cluster.data_dir(1).join("state.db")).expect("it opens");
    for words in [
        &["export", "-i", "1", "--room", "#ops"][..],
        // The state is behind the log, so this one takes a copy.
        &["export", &dir, "--room", "#ops"],
        &["replay", "-i", "1", "--into", &dir, "--mailbox", "#ops"],
    ] {
        ann.sends("#ops", "before");
        let mut command = Command::new(binary());
        command.args(words).arg("--config").arg(cluster.config()).env("TMPDIR", temporary.path());
        let mut command = Killed(command.stdout(Stdio::piped()).stderr(Stdio::null()).spawn().expect("it starts"));
        let mut output = BufReader::new(command.0.stdout.take().expect("it is piped"));
        assert!(output.read_line(&mut String::new()).expect("it prints") > 0, "{words:?}");
        let (_, newest) = ann.sends("#ops", "meanwhile");
        let is_reused = || {
            let applied: i64 = state.query_row("SELECT applied FROM meta", [], |row| row.get(0)).ok()?;
            let sql = "PRAGMA wal_checkpoint(PASSIVE)";
            let (frames, copied): (i64, i64) = state.query_row(sql, [], |row| Ok((row.get(1)?, row.get(2)?))).ok()?;
            (applied as u64 >= newest && frames >= 0 && frames == copied).then_some(())
        };
        wait_until(&format!("{words:?} lets the write-ahead log be reused"), PATIENCE, is_reused)
            .expect("it holds no view");
        assert!(command.0.try_wait().expect("our own child").is_none(), "{words:?} still waits for its reader");
        assert_eq!(fs::read_dir(temporary.path()).expect("it is there").count(), 0, "{words:?}");
    }
}
