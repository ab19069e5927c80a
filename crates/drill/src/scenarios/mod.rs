//! The table of drills. Every drill checks the reader's mailbox; further checks are in each drill's function.

mod absent;
mod crash;
mod crowd;
mod damage;
mod disk;
mod distant;
mod eavesdrop;
mod full;
mod members;
mod paging;
mod rolling;
mod silence;
mod snapshot;
mod soak;
mod views;
mod wipe;

use std::time::Duration;

use super::load::Pace;
use super::page_command::install_command;
use super::{Drill, Needs};

/// The defaults of a drill: five replicas, and no special needs.
const PLAIN: Drill = Drill {
    name: "",
    claim: "",
    needs: Needs::Nothing,
    replicas: 5,
    config: "",
    prepare: |_| Ok(()),
    pace: Pace::STEADY,
    messages: 400,
    lasting: Duration::from_secs(10),
    play: |_| Ok(()),
};

/// Three replicas at distant sites. A message takes long there, so the writer sends few.
const DISTANT: Drill = Drill {
    needs: Needs::Sites(distant::THREE_PROVIDERS),
    replicas: 3,
    pace: Pace { between: Duration::from_millis(100), text_bytes: 0 },
    messages: 10,
    ..PLAIN
};

/// All drills, in the order of `scripts/drill_all.sh`, which leaves out `soak` because it takes so long.
pub static DRILLS: &[Drill] = &[
    Drill {
        name: "kill_leader",
        claim: "Kill the leader, then its successor, while a client writes through followers",
        play: crash::kill_leader,
        ..PLAIN
    },
    Drill {
        name: "kill_follower",
        claim: "Kill the follower through which a client writes, and start it again",
        play: crash::kill_follower,
        ..PLAIN
    },
    Drill {
        name: "kill_two",
        claim: "Kill the leader and the client's own replica at the same moment, and start them again",
        play: crash::kill_two,
        ..PLAIN
    },
    Drill {
        name: "kill_all",
        claim: "Kill all three replicas at once, once for each order of their return",
        replicas: 3,
        play: crash::kill_all,
        ..PLAIN
    },
    Drill {
        name: "two_of_three",
        claim: "Kill two of three replicas, one after the other, in each of the six orders: the last one continues to serve",
        replicas: 3,
        config: "replication: primary-backup",
        play: views::two_of_three,
        ..PLAIN
    },
    Drill {
        name: "cold_start_orders",
        claim: "Kill all three replicas, with each of them last in turn, and restart them in each of the six orders",
        replicas: 3,
        config: "replication: primary-backup",
        play: views::cold_start_orders,
        ..PLAIN
    },
    Drill {
        name: "rolling_restart",
        claim: "Restart every replica in turn, the leader last, while a client writes through the others",
        play: rolling::rolling_restart,
        ..PLAIN
    },
    Drill {
        name: "pause_leader",
        claim: "Stop the leader's process for a while; a read that waits at it must not be stale",
        play: silence::pause_leader,
        ..PLAIN
    },
    Drill {
        name: "partition",
        claim: "Cut the leader and one follower off from the other three replicas",
        needs: Needs::Network,
        play: silence::partition,
        ..PLAIN
    },
    Drill {
        name: "partition_one_way",
        claim: "Drop all packets to the leader, then all packets from the leader",
        needs: Needs::Network,
        play: silence::partition_one_way,
        ..PLAIN
    },
    Drill {
        name: "eavesdrop",
        claim: "Record the traffic between the hosts of the replicas while the leader is killed",
        needs: Needs::Network,
        replicas: 3,
        play: eavesdrop::eavesdrop,
        ..PLAIN
    },
    Drill {
        name: "slow_disk",
        claim: "Slow down the disk of a follower, then of the leader",
        play: disk::slow_disk,
        ..PLAIN
    },
    Drill {
        name: "disk_full",
        claim: "Fill the leader's disk, then those of a majority, and free space again",
        needs: Needs::SmallDisks,
        pace: Pace { text_bytes: 4000, ..Pace::STEADY },
        play: disk::disk_full,
        ..PLAIN
    },
    Drill {
        name: "full_for_clients",
        claim: "Fill the disk of the leader, then of a follower, while clients without keys write",
        needs: Needs::SmallDisks,
        replicas: 3,
        play: full::one_is_full,
        ..PLAIN
    },
    Drill {
        name: "quota_for_clients",
        claim: "Use up the disk quota of the leader, then of a follower, while clients without keys write",
        needs: Needs::Quotas,
        replicas: 3,
        play: full::one_is_full,
        ..PLAIN
    },
    Drill {
        name: "full_stops_all",
        claim: "Fill one disk in primary-backup mode: writes are refused with DISK_FULL, and reads are answered",
        needs: Needs::SmallDisks,
        replicas: 3,
        config: "replication: primary-backup",
        play: full::one_stops_all,
        ..PLAIN
    },
    Drill {
        name: "thin_disk",
        claim: "Let the fsyncs of all three replicas fail, start them again, and cut the power later",
        needs: Needs::ThinDisk,
        replicas: 3,
        play: disk::thin_disk,
        ..PLAIN
    },
    Drill {
        name: "thin_disk_alone",
        claim: "Let an fsync of a single-replica cluster fail, start it again, and cut the power later",
        needs: Needs::ThinDisk,
        replicas: 1,
        play: disk::thin_disk,
        ..PLAIN
    },
    Drill {
        name: "torn_log",
        claim: "Truncate the write-ahead log of a killed replica at random places",
        play: damage::torn_log,
        ..PLAIN
    },
    Drill {
        name: "flip_a_bit",
        claim: "Flip one bit in a file of a stopped replica, file by file",
        play: damage::flip_a_bit,
        ..PLAIN
    },
    Drill {
        name: "wipe_one",
        claim: "Empty the disk of one replica, and then kill others, so that its vote is needed",
        play: wipe::wipe_one,
        ..PLAIN
    },
    Drill {
        name: "wipe_first",
        claim: "Stop all replicas, wipe the first one, and start it before the others",
        play: wipe::wipe_first,
        ..PLAIN
    },
    Drill {
        name: "join_under_load",
        claim: "Let two replicas join while a client writes, and then kill others, so that their votes are needed",
        play: members::join_under_load,
        ..PLAIN
    },
    Drill {
        name: "remove_leader",
        claim: "Remove the leader from the cluster, and then its successor",
        play: members::remove_leader,
        ..PLAIN
    },
    Drill {
        name: "replace_all",
        claim: "Replace all five replicas, one by one, while a client writes",
        play: members::replace_all,
        ..PLAIN
    },
    Drill {
        name: "snapshot_kill",
        claim: "Kill a replica at twenty random moments while it receives a snapshot",
        config: snapshot::CONFIG,
        pace: Pace { between: Duration::ZERO, ..Pace::STEADY },
        play: snapshot::snapshot_kill,
        ..PLAIN
    },
    Drill {
        name: "slow_reader",
        claim: "Push megabytes to a client that does not read, and let it read at the end",
        pace: Pace { between: Duration::ZERO, text_bytes: 4000 },
        play: crowd::slow_reader,
        ..PLAIN
    },
    Drill {
        name: "half_dead_reader",
        claim: "Drop a reader's packets, in one direction and in both, and remove its host at the end",
        needs: Needs::Network,
        play: absent::half_dead_reader,
        ..PLAIN
    },
    Drill {
        name: "reconnect_storm",
        claim: "Kill the leader, and let 500 clients reconnect at the same moment",
        play: crowd::reconnect_storm,
        ..PLAIN
    },
    Drill {
        name: "paging_failover",
        claim: "Kill the leader 50 times while incidents escalate: no page is missed, or more than 2 s late",
        config: paging::CONFIG,
        prepare: install_command,
        pace: Pace { between: Duration::from_millis(100), text_bytes: 0 },
        messages: 10,
        play: paging::kill_leaders_while_paging,
        ..PLAIN
    },
    Drill {
        name: "distant_sites",
        claim: "Measure messages and failovers at three sites that are 20, 90 and 160 ms apart",
        play: distant::latency_and_failover,
        ..DISTANT
    },
    Drill {
        name: "distant_catch_up",
        claim: "Start the replica at the far site after it has missed 30,000 messages",
        play: distant::catch_up,
        ..DISTANT
    },
    Drill {
        name: "distant_loss",
        claim: "Start the replica at the far site after it has missed 2,000 messages, with 1 % packet loss",
        play: distant::catch_up_with_loss,
        ..DISTANT
    },
    Drill {
        name: "distant_cuts",
        claim: "Cut each link between the sites in turn, and send from every host",
        play: distant::cut_each_link,
        ..DISTANT
    },
    Drill {
        name: "distant_avoided",
        claim: "Cut a link of the leader while the third replica is in avoid_as_leader",
        config: "avoid_as_leader: [3]",
        play: distant::cut_without_hand_over,
        ..DISTANT
    },
    Drill { name: "distant_upload", claim: "Upload a file of 5 MB at the far site", play: distant::upload, ..DISTANT },
    Drill {
        name: "distant_commands",
        claim: "Move the leader between the sites, and run the operator's commands while a site is unreachable",
        play: distant::operator_commands,
        ..DISTANT
    },
    Drill {
        name: "distant_dns",
        claim: "Restart replicas and run commands while the first nameserver is dead, and without DNS",
        play: distant::dns_outages,
        ..DISTANT
    },
    Drill {
        name: "distant_400_ms",
        claim: "Create a cluster whose sites are all 400 ms apart, and kill its leader",
        needs: Needs::Sites(distant::FAR_APART),
        play: distant::longest_round_trips,
        ..DISTANT
    },
    Drill {
        name: "distant_paging",
        claim: "Kill the leader 50 times while incidents escalate, at three sites that are 20, 90 and 160 ms apart",
        config: paging::CONFIG,
        prepare: install_command,
        play: paging::kill_leaders_while_paging,
        ..DISTANT
    },
    Drill {
        name: "distant_retries",
        claim: "Let the leader's paging command fail, also with a cut link or a dark site: another site sends the page",
        config: distant::PAGE_RETRIES_CONFIG,
        prepare: install_command,
        play: distant::page_from_other_sites,
        ..DISTANT
    },
    Drill {
        name: "distant_senders",
        claim: "Send alerts with the recipes for curl, Alertmanager and nginx while each site is dark in turn",
        prepare: distant::configure_https,
        play: distant::send_past_dark_sites,
        ..DISTANT
    },
    Drill {
        name: "soak",
        claim: "Let 50 clients chat at random while replicas are killed, stopped, cut off and restarted at random",
        needs: Needs::NetworkIfPermitted,
        pace: Pace { between: Duration::from_millis(100), text_bytes: 0 },
        lasting: Duration::from_secs(600),
        play: soak::soak,
        ..PLAIN
    },
];
