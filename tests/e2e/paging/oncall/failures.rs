//! Paging continues where it was after the leader, or the whole cluster, has been killed.

use super::team::{Team, field, start_cluster};
use crate::support::harness::{last_follower, together};

#[test]
#[ignore = "slow"]
fn schedules_rounds_and_heartbeats_survive_the_leader_and_a_restart_of_all_replicas() {
    let _turn = together();
    let mut cluster = start_cluster(3);
    let rotation = "rotation|anna,bob,carol|1w|2055-01-04T09:00[Europe/Berlin]";
    let mut team = Team::on(&cluster, &[rotation, "escalate|1h", "ack_timeout|2h"]);
    team.by("bob").expect("override|#ops|dave|2055-01-12T22:00:00Z|8h", "ok|override|#ops");
    team.expect_event("oncall|bob", "");
    team.by("alerts").expect("heartbeat|#ops|backup|2h", "ok|heartbeat|#ops|1");
    let id = team.trigger("|disk|disk 3 is full");
    team.expect_event("triggered|alerts", &id);
    team.expect_event("paged|anna", &id);

    let leader = cluster.await_leader().expect("a leader");
    let follower = last_follower(&cluster, leader);
    cluster.kill(leader).expect("it runs");
    team.reconnect(&cluster, follower);
    team.by("anna").expect(&format!("escalate|{id}"), "ok|escalate|1");
    team.expect_event("escalated|anna", &id);
    team.expect_event("paged|bob", &id);
    team.by("bob").expect(&format!("acknowledge|{id}"), "ok|acknowledge|1");
    team.by("alerts").expect("trigger|#ops||disk|disk 4 too", &format!("ok|trigger|{id}|changed|*"));

    let read_state = |team: &Team, cluster: &drill::Cluster, replica| {
        let mut reader = team.log_in(cluster, replica, "dave");
        let reads = ["oncall|#ops|2055-01-13", "incidents", "heartbeat|#ops", "history|#ops"];
        (reads.map(|read| reader.request(read)), reader.pushed)
    };
    let before = read_state(&team, &cluster, follower);
    cluster.kill_all(&cluster.running()).expect("they run");
    for replica in cluster.ids() {
        cluster.restart(replica).expect("it starts");
    }
    for replica in cluster.ids() {
        assert_eq!(read_state(&team, &cluster, replica), before);
    }
    team.reconnect(&cluster, leader);
    team.by("alerts").expect("trigger|#ops||disk|disk 4 too", &format!("ok|trigger|{id}|same|*"));
    team.by("bob").expect(&format!("escalate|{id}"), "ok|escalate|1");
    team.expect_event("escalated|bob", &id);
    team.expect_event("paged|carol", &id);
    let pages = team.pages();
    assert_eq!(pages.iter().map(|page| field(page, 0)).collect::<Vec<_>>(), ["anna", "bob", "carol"]);
}
