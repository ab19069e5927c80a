//! `replication: primary-backup` with real processes: three replicas, two crashes, and then all of them.

use drill::Cluster;

use crate::support::harness::{EXIT_CONFIG, PATIENCE, REQUEST_TIMEOUT, says, start, together};
use crate::support::load::Story;

/// Messages between two harms.
const STEADY: usize = 12;
/// Every order of three.
const ORDERS: [[u16; 3]; 6] = [[1, 2, 3], [1, 3, 2], [2, 1, 3], [2, 3, 1], [3, 1, 2], [3, 2, 1]];

fn three() -> (Cluster, Story) {
    let cluster = start(3, "replication: primary-backup");
    let story = Story::begin(&cluster);
    (cluster, story)
}

#[track_caller]
fn await_whole(cluster: &Cluster) {
    let whole = cluster.await_state_within("all three are in one view", 2 * PATIENCE, drill::Status::is_whole);
    whole.expect("they find together again");
}

#[test]
#[ignore = "slow"]
fn the_last_surviving_replica_serves_and_leads_first_after_a_total_stop_in_any_restart_order() {
    let _turn = together();
    let (mut cluster, mut story) = three();
    for (round, order) in ORDERS.into_iter().enumerate() {
        let [first, second, last] = ORDERS[(round + 2) % ORDERS.len()];
        for id in [first, second] {
            cluster.kill(id).expect("it ran");
            story.goes_on(&cluster, &cluster.running(), STEADY);
        }
        cluster.kill(last).expect("it ran");
        for id in order {
            cluster.restart(id).expect("it comes back");
            if id == last {
                assert_eq!(cluster.await_leader().expect("the last to fail is here, so there is a leader"), last);
            }
        }
        await_whole(&cluster);
        story.is_whole(&cluster);
    }
}

#[test]
#[ignore = "slow"]
fn a_hung_member_blocks_all_writes_and_nothing_is_lost_or_doubled_when_it_resumes() {
    let _turn = together();
    let (mut cluster, mut story) = three();
    story.goes_on(&cluster, &[1, 2, 3], STEADY);
    cluster.pause(3).expect("it runs");
    // It is not dead, and has to hold it, too.
    story.is_held_up(REQUEST_TIMEOUT);
    cluster.resume(3).expect("it was paused");
    story.goes_on(&cluster, &[1, 2, 3], STEADY);
    story.is_whole(&cluster);

    for words in [["leave", "-i", "3", "--yes"], ["remove", "-i", "3", "--yes"]] {
        let said = says(&cluster, 1, &words);
        assert!(said.contains("refused") && said.contains("start that replica with an empty data directory"), "{said}");
    }
    let contact = cluster.internal_address(1).to_string();
    cluster.terminate(3).expect("it ran");
    story.goes_on(&cluster, &[1, 2], STEADY);
    let said = says(&cluster, EXIT_CONFIG, &["server", "-i", "3", "--join", &contact]);
    assert!(said.contains("--join is for `replication: quorum`"), "{said}");
    let said = says(&cluster, 1, &["recover", "-i", "3", "--force", "--yes"]);
    assert!(said.contains("the cluster is still serving"), "{said}");
    cluster.restart(3).expect("nothing has changed");
    await_whole(&cluster);
}

#[test]
#[ignore = "slow"]
fn the_tools_read_a_log_whose_ids_jump_with_each_view() {
    let _turn = together();
    let (mut cluster, mut story) = three();
    for victim in [1, 2] {
        story.goes_on(&cluster, &cluster.running(), STEADY);
        cluster.kill(victim).expect("it ran");
        story.goes_on(&cluster, &cluster.running(), STEADY);
        cluster.restart(victim).expect("it comes back");
        await_whole(&cluster);
    }
    assert!(says(&cluster, 0, &["verify", "-i", "3"]).contains("sound"), "while it runs");
    let running = says(&cluster, 0, &["log", "-i", "3", "--kind", "send"]);
    assert_eq!(running.lines().count(), 4 * STEADY, "{running}");
    assert!(says(&cluster, 0, &["log", "-i", "3", "--kind", "founding"]).contains("|primary-backup|"));
    cluster.terminate(3).expect("it ran");

    assert!(says(&cluster, 0, &["verify", "-i", "3"]).contains("it matches the log"));
    let into = cluster.dir().join("replayed").display().to_string();
    let replayed = says(&cluster, 0, &["replay", "-i", "3", "--into", &into, "--mailbox", "reader"]);
    let texts = replayed.lines().filter(|line| line.starts_with("msg|"));
    assert!(texts.enumerate().all(|(n, line)| line.ends_with(&format!("|message {n}"))), "{replayed}");
    assert!(replayed.contains(&format!("|message {}\n", 4 * STEADY - 1)), "{replayed}");

    // A state derived again goes on where it was; a replica made again from the others is let into a view.
    says(&cluster, 0, &["rebuild", "-i", "3", "--state", "--yes"]);
    cluster.restart(3).expect("it comes back");
    await_whole(&cluster);
    cluster.terminate(3).expect("it ran");
    assert!(
        says(&cluster, 0, &["rebuild", "-i", "3", "--from-others", "--yes"]).contains("are serving without this one")
    );
    cluster.restart(3).expect("it starts blank");
    await_whole(&cluster);
    story.goes_on(&cluster, &[3], STEADY);
    story.is_whole_at(&cluster, 3);
    assert!(says(&cluster, 0, &["verify", "-i", "3"]).contains("sound"));
}
