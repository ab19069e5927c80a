//! `plainsong bench` reports accurate results, and leaves no account behind.

use std::collections::HashMap;
use std::process::{Command, Output, Stdio};

use drill::wait_until;

use crate::support::harness::{EXIT_UNAVAILABLE, PATIENCE, binary, run, three, together};
use crate::support::person::Person;

/// Messages after which the benchmark is certainly under way.
const UNDER_WAY: u64 = 200;

/// The line for scripts.
fn figures(output: &Output) -> HashMap<String, u64> {
    assert!(output.status.success(), "{output:?}");
    let text = String::from_utf8_lossy(&output.stdout);
    let line = text.lines().find(|line| line.starts_with("bench|")).unwrap_or_else(|| panic!("no result in {text}"));
    let fields = line.split('|').skip(1).map(|field| field.split_once('=').expect("name=value"));
    fields.map(|(name, value)| (name.to_owned(), value.parse().expect("a number"))).collect()
}

#[test]
#[ignore = "slow"]
fn a_benchmark_survives_the_death_of_the_leader_and_ends_only_if_nobody_serves() {
    let _turn = together();
    let mut cluster = three();
    let leader = cluster.await_leader().expect("a leader");
    let words = ["bench", "-n", "6", "--in-flight", "4", "--duration", "2", "--warmup", "0.1", "--failover"];
    let mut bench = Command::new(binary());
    bench.args(words).arg("--config").arg(cluster.config()).stdin(Stdio::null()).stdout(Stdio::piped());
    let bench = bench.spawn().expect("the binary runs");
    let applied = || Some(cluster.status(leader).ok()?.replica(leader)?.applied);
    let begun = wait_until("messages are sent", PATIENCE, || applied().filter(|applied| *applied > UNDER_WAY));
    begun.expect("the benchmark runs");
    cluster.kill(leader).expect("it ran");
    let said = figures(&bench.wait_with_output().expect("it ends"));
    assert!(said["acked"] > UNDER_WAY && said["pushed"] > 0, "{said:?}");
    assert!(said["reconnects"] >= 2, "two connections were at the leader: {said:?}");
    assert_eq!(said["refused"], 0, "{said:?}");
    assert!(said["p50_us"] <= said["p99_us"] && said["p99_us"] <= said["max_us"] && said["gap_us"] > 0, "{said:?}");

    // One of these connections has the replica that is down first in its list.
    cluster.await_leader().expect("two of three");
    let words = ["bench", "-n", "3", "--in-flight", "2", "--duration", "0.2", "--warmup", "0.1"];
    let output = run(&cluster, &words);
    assert_eq!(String::from_utf8_lossy(&output.stderr).contains("not optimised"), cfg!(debug_assertions));
    let said = figures(&output);
    assert!(said["acked"] > 0 && said["reconnects"] == 0, "{said:?}");
    let left = cluster.running();
    Person::at(&cluster, left[0]).expect("0|^bench-", "ok|list|0|0");
    cluster.kill_all(&left).expect("they ran");
    assert_eq!(run(&cluster, &words).status.code(), Some(EXIT_UNAVAILABLE));
}
