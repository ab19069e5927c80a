//! When entries of a newer format may enter the log: see [`crate::machine::formats`] for what a format is.
//!
//! ```text
//!  a replica that is asked                          the leader
//!  `retry|UPGRADING|…` to the client
//!                            allow|1  ──────────>   do all voters read it?  no: nothing
//!                                                   yes: appends `allow|1`
//!  applies `allow|1`         <──────────────────    it is committed
//!  from now on sends such requests on
//! ```
//!
//! # Promises
//! - An entry of a new format comes after a committed entry that allows it. So every future leader has that one first.
//! - As long as one voter does not say that it reads a format, nothing of it is in any log: that voter can lead, and each
//!   replica can go back to the release before.
//! - A replica whose build does not read what is allowed applies nothing of it. It ends, and says what to install.
//!
//! A voter that is down counts as not reading the format: it may come back with the release before. To go on without it, the
//! operator removes it.

use std::collections::BTreeMap;

use chat::{Command, Feature};
use plainsong_consensus::{Entry, Format, Member, NodeRole, NodeStatus, ReplicaId, Term};

use crate::machine;
use crate::machine::format_of;

#[derive(Debug)]
pub struct ClusterFormats {
    /// The formats that this build knows.
    known: machine::Formats,
    /// The newest format that a committed entry allows.
    pub allowed: Format,
    /// The newest format that this replica and each linked one can read.
    reads: BTreeMap<ReplicaId, Format>,
    /// The format that this replica has allowed as the leader of that term. It appends that entry only once.
    written: Option<(Term, Format)>,
}

impl ClusterFormats {
    /// Creates the tracker for a replica whose state has applied an entry that allows the format `allowed`.
    pub fn new(me: ReplicaId, known: machine::Formats, allowed: Format) -> Self {
        Self { known, allowed, reads: [(me, known.newest)].into(), written: None }
    }

    /// The newest format that this build reads.
    pub fn newest_readable(&self) -> Format {
        self.known.newest
    }

    /// Records that the replica `id` is linked, and can read formats up to `reads`.
    pub fn link_up(&mut self, id: ReplicaId, reads: Format) {
        self.reads.insert(id, reads);
    }

    pub fn link_down(&mut self, id: ReplicaId) {
        self.reads.remove(&id);
    }

    /// Returns the format that `command` needs if it is not allowed yet, or `None` if the command may enter the log.
    pub fn required_format(&self, command: &Command) -> Option<Format> {
        Some((self.known.needs)(command)).filter(|needed| *needed > self.allowed)
    }

    /// Returns the format that `command` needs, or whose newer rules it would benefit from, if that format is not allowed yet.
    pub fn wanted_format(&self, command: &Command) -> Option<Format> {
        let machine::Formats { needs, wants, .. } = self.known;
        Some(needs(command).max(wants(command))).filter(|wanted| *wanted > self.allowed)
    }

    /// Returns the voters that are not known to read `format`. In `primary-backup` mode the caller includes the replicas that currently
    /// take no part in commits, because they will come back.
    pub fn voters_without(&self, format: Format, voters: &[Member]) -> Vec<ReplicaId> {
        voters.iter().map(|voter| voter.id).filter(|id| !self.is_read_by(*id, format)).collect()
    }

    /// Returns whether a committed entry allows the format of `feature`.
    pub fn allows(&self, feature: Feature) -> bool {
        self.allowed >= format_of(feature)
    }

    /// Returns whether the replica `id` is linked, and runs a build with `feature`. Any other would close the link on one of its messages.
    pub fn is_known_by(&self, id: ReplicaId, feature: Feature) -> bool {
        self.is_read_by(id, format_of(feature))
    }

    fn is_read_by(&self, id: ReplicaId, format: Format) -> bool {
        self.reads.get(&id).is_some_and(|reads| *reads >= format)
    }

    /// Returns whether to append an entry that allows `format`, and if so, records it as appended. That is the case on the leader once all
    /// voters can read it, and only once for each term and format.
    pub fn try_allow(&mut self, format: Format, status: NodeStatus, voters: &[Member]) -> bool {
        let entry = Some((status.term, format));
        let is_due = status.role == NodeRole::Leader && format > self.allowed && self.written != entry;
        let allows = is_due && self.voters_without(format, voters).is_empty();
        if allows {
            self.written = entry;
        }
        allows
    }

    /// Records committed entries that are about to be applied. Returns the newest format that they allow, if any.
    pub fn apply(&mut self, entries: &[Entry]) -> Option<Format> {
        let newest = entries.iter().filter_map(|entry| entry.body.allows()).max();
        self.allowed = self.allowed.max(newest.unwrap_or_default());
        newest
    }

    /// Returns whether this build can read everything that the log may contain.
    pub fn can_read_log(&self) -> bool {
        self.allowed <= self.newest_readable()
    }
}

#[cfg(test)]
mod tests {
    use chat::{AgreedTime, Millis};

    use super::*;
    use crate::replica::events::{Action, StopReason};
    use crate::replica::testkit::{leader, run_until_idle};
    use crate::replica::{Now, Replica};
    use plainsong_consensus::{Body, Incarnation, Input};

    const EXPIRE: Command = Command::Expire(AgreedTime { time: Millis(0), upto: 0 });
    const NEWER: machine::Formats = machine::Formats { newest: Format(1), needs, wants: needs };

    fn needs(command: &Command) -> Format {
        Format(u64::from(matches!(command, Command::Expire(_))))
    }

    #[test]
    fn a_voter_that_is_down_or_old_is_missing_until_it_says_that_it_reads_the_format() {
        let voters = [1, 2, 3].map(|id| Member { id: ReplicaId(id), incarnation: Incarnation(7) });
        let mut formats = ClusterFormats::new(ReplicaId(1), NEWER, Format(0));
        let missing = |formats: &ClusterFormats, format| {
            formats.voters_without(Format(format), &voters).iter().map(|id| id.0).collect::<Vec<_>>()
        };
        assert_eq!(missing(&formats, 1), [2, 3], "nobody is linked");
        formats.link_up(ReplicaId(2), Format(1));
        formats.link_up(ReplicaId(3), Format(0));
        assert_eq!(missing(&formats, 1), [3]);
        formats.link_up(ReplicaId(3), Format(1));
        assert!(missing(&formats, 1).is_empty());
        assert_eq!(missing(&formats, 2), [1, 2, 3]);
        formats.link_down(ReplicaId(2));
        assert_eq!(missing(&formats, 1), [2], "it may come back with the release before");
    }

    /// Runs the replica until it is idle or stops. Returns the entries that it applied, and the reason why it stopped.
    fn applies(replica: &mut Replica, now: Now) -> (Vec<Body>, Option<StopReason>) {
        let (entries, mut others) = run_until_idle(replica, now);
        let ending = match others.pop() {
            Some(Action::End(ending)) => Some(ending),
            _ => None,
        };
        (entries.into_iter().map(|entry| entry.body).collect(), ending)
    }

    #[test]
    fn a_format_is_allowed_once_by_a_leader_that_reads_it_and_by_no_other() {
        let command = EXPIRE;
        let (mut replica, now) = leader(NEWER);
        for _ in 0..2 {
            assert!(replica.cx.request_format_for(&command).is_some(), "it is not committed yet");
        }
        assert_eq!(applies(&mut replica, now), (vec![Body::Allow(Format(1))], None));
        assert!(replica.cx.request_format_for(&command).is_none());

        let (mut replica, now) = leader(machine::Formats { newest: Format(0), ..NEWER });
        assert!(replica.cx.request_format_for(&command).is_some_and(|why| why.text.ends_with("missing: 1")));
        replica.cx.allow_format(Format(1));
        assert_eq!(applies(&mut replica, now), (Vec::new(), None));
    }

    #[test]
    fn a_build_stops_at_the_first_format_that_it_cannot_read() {
        let (mut replica, now) = leader(machine::Formats::RELEASED);
        replica.cx.step(Input::Allow(Format(machine::Formats::RELEASED.newest.0 + 1)));
        assert_eq!(applies(&mut replica, now), (Vec::new(), Some(StopReason::Outdated)));
        replica.cx.step(Input::Propose(vec!["what comes behind it".into()]));
        assert_eq!(applies(&mut replica, now), (Vec::new(), None));
    }

    #[test]
    fn a_command_requires_a_format_only_until_it_is_allowed() {
        let mut formats = ClusterFormats::new(ReplicaId(1), NEWER, Format(0));
        let old = Command::Mark { marks: Vec::new(), reads: Vec::new() };
        assert_eq!((formats.required_format(&EXPIRE), formats.required_format(&old)), (Some(Format(1)), None));
        formats.allowed = Format(1);
        assert_eq!(formats.required_format(&EXPIRE), None);
    }

    #[test]
    fn a_wanted_format_that_a_voter_lacks_does_not_hold_up_the_required_one() {
        let (mut replica, now) = leader(machine::Formats { wants: |_| Format(2), ..NEWER });
        replica.cx.request_format_for(&EXPIRE);
        assert_eq!(applies(&mut replica, now), (vec![Body::Allow(Format(1))], None));
        assert!(replica.cx.request_format_for(&EXPIRE).is_none());
    }

    #[test]
    fn a_new_leader_does_not_allow_a_format_again() {
        let (mut replica, now) = leader(NEWER);
        replica.cx.formats.allowed = Format(1);
        replica.cx.allow_format(Format(1));
        assert_eq!(applies(&mut replica, now), (Vec::new(), None));
    }

    #[test]
    fn a_replica_tells_its_peers_which_format_it_reads_and_which_is_in_use() {
        let (mut replica, _) = leader(machine::Formats::RELEASED);
        replica.cx.formats.allowed = Format(1);
        let introduction = replica.introduction();
        assert_eq!((introduction.reads, introduction.uses), (machine::Formats::RELEASED.newest, Format(1)));
    }
}
