//! A data directory of another cluster, and a log that is read while its replica runs.

use std::fs;
use std::io::{BufRead as _, BufReader};
use std::process::{Command, Stdio};
use std::sync::mpsc;
use std::thread;

use drill::wait_until;

use crate::support::harness::{Killed, PATIENCE, binary, shared, three, together};
use crate::support::person::Person;

#[test]
#[ignore = "slow"]
fn the_data_directory_of_another_cluster_is_refused() {
    let _turn = together();
    let mut here = three();
    let mut there = three();
    Person::new(&there, 1, "foreigner").sends("foreigner", "from another world");
    let mut native = Person::new(&here, 1, "native");
    here.kill(3).expect("it ran");
    there.kill(3).expect("it ran");
    fs::remove_dir_all(here.data_dir(3)).expect("it had a directory");
    fs::rename(there.data_dir(3), here.data_dir(3)).expect("moved");
    here.spawn(3).expect("the binary runs");
    wait_until("the foreign replica ends or refuses", PATIENCE, || {
        if here.ended(3).expect("nobody else reaps it").is_some() {
            return Some(());
        }
        let answer = here.connect(3, PATIENCE).ok()?.request("2|foreigner").ok()?;
        answer.last.starts_with("retry|").then_some(())
    })
    .expect("it must not serve");
    native.sends("native", "two of three go on");
    native.expect("2|foreigner", "err|NO_SUCH_USER|*");
}

#[test]
fn the_log_is_followed_through_a_filter_until_its_reader_exits() {
    let cluster = shared();
    let mut person = Person::new(&cluster, 1, "log-fay");
    let mut command = Command::new(binary());
    command.args(["log", "-i", "2", "--follow", "--account", "log-fay", "--kind", "send"]);
    command.arg("--config").arg(cluster.config()).stdin(Stdio::null()).stdout(Stdio::piped());
    let mut follow = Killed(command.spawn().expect("the binary runs"));
    let printed = BufReader::new(follow.0.stdout.take().expect("it is piped"));
    let (told, lines) = mpsc::channel();
    thread::spawn(move || {
        let mut printed = printed.lines().map_while(Result::ok);
        while printed.next().is_some_and(|line| told.send(line).is_ok()) {}
    });
    for text in ["the first", "the second"] {
        person.sends("log-fay", text);
        let line = lines.recv_timeout(PATIENCE).expect("it is printed while the replica runs");
        assert!(line.ends_with(&format!("|log-fay|{text}")), "{line}");
    }
    drop(lines);
    person.sends("log-fay", "nobody reads this");
    assert_eq!(follow.code(), Some(0), "its reader is gone");
}
