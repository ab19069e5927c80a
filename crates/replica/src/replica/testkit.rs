//! The leader of a cluster of one, and a voter of three, for the tests of what a replica decides by itself. Its disk answers at once,
//! its state never.

use std::time::{Duration, Instant};

use chat::Name;
use chat::pager::ContactMethod;
use plainsong_consensus::mode::Core;
use plainsong_consensus::{
    Base, Body, Boot, ClusterId, Entry, Format, Founding, FoundingState, HardState, Incarnation, Index, Member,
    Membership, Mode, Recovered, ReplicaId, Run, Settings, Term,
};

use super::events::{Action, Event, LogJob, StateJob};
use super::{Now, Replica, ReplicaSettings};
use crate::machine::Formats;
use crate::replica::ExpiryPace;
use crate::replica::maintenance::log_retention::LogRetentionLimits;
use crate::replica::settings::ForgetSettings;
use crate::wire::operator::Addresses;
use crate::wire::paging::PagingSetup;

/// Creates the only replica of a cluster, already elected leader, whose build knows these log formats.
pub fn leader(formats: Formats) -> (Replica, Now) {
    elect(voter(1, formats))
}

/// Creates such a leader with the newest format, which pages these `rooms` through ntfy.
pub fn leader_with_ntfy(rooms: &[&str]) -> (Replica, Now) {
    elect(voter_with_ntfy(rooms))
}

/// Creates that replica before its election.
pub fn voter_with_ntfy(rooms: &[&str]) -> (Replica, Now) {
    let paging = PagingSetup {
        services: vec![ContactMethod::Ntfy],
        ntfy_url: "https://ntfy.example".to_owned(),
        rooms: rooms.iter().map(|room| Name::from_stored(room)).collect(),
        ..PagingSetup::default()
    };
    voter_with(1, Formats::RELEASED, paging)
}

/// Elects the only replica of a cluster.
pub fn elect((mut replica, now): (Replica, Now)) -> (Replica, Now) {
    replica.handle(now, Event::Campaign);
    let (entries, _) = run_until_idle(&mut replica, now);
    assert!(matches!(&entries[..], [Entry { body: Body::Noop, .. }]), "it leads");
    (replica, now)
}

/// Returns the identity of the test replica with this id.
pub fn member(id: u16) -> Member {
    Member { id: ReplicaId(id), incarnation: Incarnation(7) }
}

/// Creates replica 1 of a cluster of `of` voters, before it has heard of the others.
pub fn voter(of: u16, formats: Formats) -> (Replica, Now) {
    voter_with(of, formats, PagingSetup::default())
}

fn voter_with(of: u16, formats: Formats, paging: PagingSetup) -> (Replica, Now) {
    let me = member(1);
    let voters = (1..=of).map(member).collect::<Vec<_>>();
    let cluster = ClusterId(9);
    let recovered = Recovered {
        me,
        boot: Boot(1),
        hard_state: HardState::default(),
        founding: FoundingState::Sealed,
        base: Base::default(),
        term_starts: vec![(Term(0), Index(1))],
        last: Index(1),
        memberships: vec![(Index(1), Membership { voters: voters.clone(), ..Membership::default() })],
        record: Some(Founding { cluster, mode: Mode::Quorum, members: voters, format: Format(0) }),
        cluster: None,
        applied: Index(1),
        peer_runs: Vec::new(),
        views: None,
    };
    let run = Run { boot: Boot(1), nonce: 3 };
    let settings = Settings {
        run,
        ids: (1..=of).map(ReplicaId).collect(),
        addresses: Vec::new(),
        config_digest: 7,
        joins: false,
        fresh_cluster: cluster,
        reads: Format(0),
    };
    let node = Core::new(Mode::Quorum, &recovered, settings);
    let settings = ReplicaSettings {
        me,
        boot: Boot(1),
        request_timeout: Duration::from_secs(3),
        election_timeout_max: Duration::from_millis(500),
        quota: chat::Quota::NONE,
        expiry_pace: ExpiryPace::USUAL,
        keep: LogRetentionLimits::default(),
        forgetting: ForgetSettings::default(),
        given: Addresses::default(),
        joins: false,
        avoided: Vec::new(),
        away: None,
        push: None,
        paging,
        watchdog: None,
        is_in_container: false,
        host_setup: Default::default(),
        cluster_room: None,
        ntfy_url: String::new(),
        formats,
        allowed: formats.newest,
    };
    let now = Now { at: Instant::now(), wall: 1_800_000_000_000 };
    (Replica::new(settings, node, now), now)
}

/// Calls `turn` until the replica is idle or stops. Returns the entries that it handed to the state, and its other actions.
pub fn run_until_idle(replica: &mut Replica, now: Now) -> (Vec<Entry>, Vec<Action>) {
    let mut entries = Vec::new();
    let mut others = Vec::new();
    loop {
        let actions = replica.turn(now);
        if actions.is_empty() {
            return (entries, others);
        }
        for action in actions {
            match action {
                Action::Log(LogJob::Persist(batch)) => {
                    replica.handle(now, Event::Stored(batch.ticket));
                }
                Action::ApplyAtOnce(more) | Action::State(StateJob::Apply(more)) => entries.extend(more),
                Action::End(_) => {
                    others.push(action);
                    return (entries, others);
                }
                _ => others.push(action),
            }
        }
    }
}
