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
        claim: "When the leader is killed with kill -9, and then its successor, no acknowledged message is lost, doubled or reordered. \
                The three replicas that are left of five continue by themselves",
        play: crash::kill_leader,
        ..PLAIN
    },
    Drill {
        name: "kill_follower",
        claim: "When the follower through which a client writes is killed, the client must reconnect, and no message is lost. The \
                follower catches up by itself after a restart",
        play: crash::kill_follower,
        ..PLAIN
    },
    Drill {
        name: "kill_two",
        claim: "Any two of five replicas may die at the same moment: here the leader, and the replica through which the client writes",
        play: crash::kill_two,
        ..PLAIN
    },
    Drill {
        name: "kill_all",
        claim: "Acknowledged messages survive the crash of all replicas at once, in whatever order they return",
        replicas: 3,
        play: crash::kill_all,
        ..PLAIN
    },
    Drill {
        name: "two_of_three",
        claim: "With `replication: primary-backup`, three replicas survive any two crashes, one after the other",
        replicas: 3,
        config: "replication: primary-backup",
        play: views::two_of_three,
        ..PLAIN
    },
    Drill {
        name: "cold_start_orders",
        claim: "With `replication: primary-backup`, a total stop loses no acknowledged message, whatever the order in which three \
                replicas fail and return. The last replica to fail is the first to lead",
        replicas: 3,
        config: "replication: primary-backup",
        play: views::cold_start_orders,
        ..PLAIN
    },
    Drill {
        name: "rolling_restart",
        claim: "Replicas can be restarted one after the other, as for an upgrade, and no client request is refused",
        play: rolling::rolling_restart,
        ..PLAIN
    },
    Drill {
        name: "pause_leader",
        claim: "A leader that is stopped for a while is replaced, and does not answer with old data when it continues",
        play: silence::pause_leader,
        ..PLAIN
    },
    Drill {
        name: "partition",
        claim: "A leader that is cut off with one other replica acknowledges nothing, and the other three continue. When the links are \
                back, the requests that the cut-off side still holds do no harm",
        needs: Needs::Network,
        play: silence::partition,
        ..PLAIN
    },
    Drill {
        name: "partition_one_way",
        claim: "A leader is replaced if it receives nothing, or if nothing from it arrives",
        needs: Needs::Network,
        play: silence::partition_one_way,
        ..PLAIN
    },
    Drill {
        name: "eavesdrop",
        claim: "A recording of the network between the replicas' hosts contains no text, no name and no password hash",
        needs: Needs::Network,
        replicas: 3,
        play: eavesdrop::eavesdrop,
        ..PLAIN
    },
    Drill {
        name: "slow_disk",
        claim: "A slow disk of one replica, even the leader's, delays no client; only a majority of slow disks does",
        play: disk::slow_disk,
        ..PLAIN
    },
    Drill {
        name: "disk_full",
        claim: "A leader with a full disk hands leadership over, or refuses requests with DISK_FULL, while the others serve. If the \
                disks of a majority are full, writes are refused and reads continue. When there is space again, all replicas continue \
                by themselves",
        needs: Needs::SmallDisks,
        pace: Pace { text_bytes: 4000, ..Pace::STEADY },
        play: disk::disk_full,
        ..PLAIN
    },
    Drill {
        name: "full_for_clients",
        claim: "One full disk costs clients one change of replica, and no wrong answer",
        needs: Needs::SmallDisks,
        replicas: 3,
        play: full::one_is_full,
        ..PLAIN
    },
    Drill {
        name: "quota_for_clients",
        claim: "A disk quota that is used up costs clients one change of replica, and no wrong answer",
        needs: Needs::Quotas,
        replicas: 3,
        play: full::one_is_full,
        ..PLAIN
    },
    Drill {
        name: "full_stops_all",
        claim: "In the mode primary-backup, one full disk stops all writes: they are refused with DISK_FULL within a second. All \
                replicas answer reads. When there is space again, everything continues. A disk that is nearly full refuses files, and \
                no message",
        needs: Needs::SmallDisks,
        replicas: 3,
        config: "replication: primary-backup",
        play: full::one_stops_all,
        ..PLAIN
    },
    Drill {
        name: "thin_disk",
        claim: "A power cut after a failed fsync loses no acknowledged message",
        needs: Needs::ThinDisk,
        replicas: 3,
        play: disk::thin_disk,
        ..PLAIN
    },
    Drill {
        name: "thin_disk_alone",
        claim: "A power cut after a failed fsync loses no acknowledged message of a single replica",
        needs: Needs::ThinDisk,
        replicas: 1,
        play: disk::thin_disk,
        ..PLAIN
    },
    Drill {
        name: "torn_log",
        claim: "If a replica's log is truncated at any place, the replica does not act as if it still had the lost entries. The others \
                fill it again",
        play: damage::torn_log,
        ..PLAIN
    },
    Drill {
        name: "flip_a_bit",
        claim: "A single flipped bit in any file of a stopped replica is detected, and refused or repaired. It is never shown to a \
                client, and never copied to other replicas",
        play: damage::flip_a_bit,
        ..PLAIN
    },
    Drill {
        name: "wipe_one",
        claim: "The others fill a replica with an emptied disk, and then it counts like any other",
        play: wipe::wipe_one,
        ..PLAIN
    },
    Drill {
        name: "wipe_first",
        claim: "An emptied replica that starts before the others does not found a new cluster",
        play: wipe::wipe_first,
        ..PLAIN
    },
    Drill {
        name: "join_under_load",
        claim: "Two replicas that join a cluster of five while a client writes become full voters, and no acknowledged message is \
                lost, doubled or reordered",
        play: members::join_under_load,
        ..PLAIN
    },
    Drill {
        name: "remove_leader",
        claim: "When the leader is removed from the cluster, and then its successor, no acknowledged message is lost, doubled or \
                reordered. Each removed replica exits by itself, and the other three continue",
        play: members::remove_leader,
        ..PLAIN
    },
    Drill {
        name: "replace_all",
        claim: "All five replicas of a cluster can be replaced, one by one, under load, and no acknowledged message is lost, doubled \
                or reordered",
        play: members::replace_all,
        ..PLAIN
    },
    Drill {
        name: "snapshot_kill",
        claim: "A replica may be killed at any moment while it is filled with a snapshot",
        config: snapshot::CONFIG,
        pace: Pace { between: Duration::ZERO, ..Pace::STEADY },
        play: snapshot::snapshot_kill,
        ..PLAIN
    },
    Drill {
        name: "slow_reader",
        claim: "A client that does not read costs no memory, delays no other client, and misses nothing when it reads again",
        pace: Pace { between: Duration::ZERO, text_bytes: 4000 },
        play: crowd::slow_reader,
        ..PLAIN
    },
    Drill {
        name: "half_dead_reader",
        claim: "A message counts as delivered only when its reader's kernel has acknowledged it. Until then it stays undelivered, and \
                comes again",
        needs: Needs::Network,
        play: absent::half_dead_reader,
        ..PLAIN
    },
    Drill {
        name: "reconnect_storm",
        claim: "When the leader dies and 500 clients reconnect at the same moment, all of them are served, and each request is done \
                once",
        play: crowd::reconnect_storm,
        ..PLAIN
    },
    Drill {
        name: "paging_failover",
        claim: "When the leader is killed during escalations, no page is missed, and none is more than 2 s late",
        config: paging::CONFIG,
        prepare: install_command,
        pace: Pace { between: Duration::from_millis(100), text_bytes: 0 },
        messages: 10,
        play: paging::kill_leaders_while_paging,
        ..PLAIN
    },
    Drill {
        name: "distant_sites",
        claim: "At three sites that are 20, 90 and 160 ms apart, a message takes at most 1.3 times the physical minimum and 20 ms, and \
                most failovers take one term",
        play: distant::latency_and_failover,
        ..DISTANT
    },
    Drill {
        name: "distant_catch_up",
        claim: "A distant replica that has missed 30,000 messages needs at most 15 s and 14 MB, and no election. Meanwhile it counts \
                as no spare",
        play: distant::catch_up,
        ..DISTANT
    },
    Drill {
        name: "distant_loss",
        claim: "With 1 % packet loss, 2,000 missed messages take at most 20 s, and `status --check` raises no false alarm",
        play: distant::catch_up_with_loss,
        ..DISTANT
    },
    Drill {
        name: "distant_cuts",
        claim: "With any link cut, `send` succeeds on every host within 5 s, and `status --check` names the link within 10 s. The \
                leader hands over, so that a POST succeeds at both ends of the link, and leads again after the repair",
        play: distant::cut_each_link,
        ..DISTANT
    },
    Drill {
        name: "distant_avoided",
        claim: "With a link cut, the leader does not hand over to a replica in avoid_as_leader",
        config: "avoid_as_leader: [3]",
        play: distant::cut_without_hand_over,
        ..DISTANT
    },
    Drill {
        name: "distant_upload",
        claim: "A file of 5 MB takes at most 7 s at the far site, and every replica returns the same file",
        play: distant::upload,
        ..DISTANT
    },
    Drill {
        name: "distant_commands",
        claim: "`leader --to` says what it did, and `account`, `leader` and `status` answer within 3 s while a site is unreachable",
        play: distant::operator_commands,
        ..DISTANT
    },
    Drill {
        name: "distant_dns",
        claim: "Restarted replicas serve, and commands answer, with a dead first nameserver and without any",
        play: distant::dns_outages,
        ..DISTANT
    },
    Drill {
        name: "distant_400_ms",
        claim: "Sites that are 400 ms apart found a cluster, serve, and replace their leader",
        needs: Needs::Sites(distant::FAR_APART),
        play: distant::longest_round_trips,
        ..DISTANT
    },
    Drill {
        name: "distant_paging",
        claim: "At three distant sites, with 50 kills of the leader, no page is missed, and none is more than 2 s late",
        config: paging::CONFIG,
        prepare: install_command,
        play: paging::kill_leaders_while_paging,
        ..DISTANT
    },
    Drill {
        name: "distant_retries",
        claim: "A page that fails on the leader goes out within 30 s and without an election, also with a cut link or an unreachable \
                site",
        config: distant::PAGE_RETRIES_CONFIG,
        prepare: install_command,
        play: distant::page_from_other_sites,
        ..DISTANT
    },
    Drill {
        name: "distant_senders",
        claim: "With each site unreachable in turn, the recipes for curl, Alertmanager and nginx deliver once, within 15 s",
        prepare: distant::configure_https,
        play: distant::send_past_dark_sites,
        ..DISTANT
    },
    Drill {
        name: "soak",
        claim: "Whatever happens to one or two of five replicas, in whatever order, no message of 50 clients is lost, doubled or \
                reordered, and each is answered",
        needs: Needs::NetworkIfPermitted,
        pace: Pace { between: Duration::from_millis(100), text_bytes: 0 },
        lasting: Duration::from_secs(600),
        play: soak::soak,
        ..PLAIN
    },
];
