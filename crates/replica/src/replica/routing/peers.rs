//! Routes what happens on the links to other replicas: their beginning, their end, and the lines that arrive.

use plainsong_consensus::founding::Introduction;
use plainsong_consensus::{Frame, Input, Member, ReplicaId, Run};

use crate::replica::Replica;
use crate::replica::cluster::peers;
use crate::replica::context::Context;
use crate::replica::events::{Action, StopReason, ToHeartbeat, TransferJob};
use crate::wire::PeerLine;

impl Replica {
    pub(super) fn on_link_up(&mut self, peer: Introduction) {
        let cx = &mut self.cx;
        let id = peer.member.id;
        cx.cluster.link_up(peer.member, cx.now.at);
        cx.formats.link_up(id, peer.reads);
        // Lines that were queued for an earlier link are void.
        cx.to_peers.remove(&id);
        self.peers.on_link_up(cx, &peer);
        self.disks.on_link_up(cx, id);
        for presence in self.clients.online.initial_updates() {
            cx.send_to_peer(id, PeerLine::Presence(presence));
        }
        self.clients.lingering.on_link_up(cx, id);
        self.requests.on_link_up(id);
        self.files.on_link_up(cx, id);
        self.forgetting.on_link_up(cx, id);
        cx.act(Action::Heartbeat(ToHeartbeat::DataLink(id, Some(peer.run))));
        cx.step(Input::LinkUp(peer));
        self.resume_paging_with(id);
    }

    pub(super) fn on_link_down(&mut self, id: ReplicaId) {
        let cx = &mut self.cx;
        cx.cluster.link_down(id, cx.now.at);
        cx.formats.link_down(id);
        cx.clocks.on_link_down(id);
        cx.draft.expect_entries(id, false, cx.now.at);
        cx.to_peers.remove(&id);
        self.leadership.history.link_down(id, cx.now.at);
        self.peers.on_link_down(id);
        self.clients.online.on_link_down(id);
        self.clients.lingering.on_link_down(id);
        self.files.on_link_down(id);
        self.snapshots.on_link_down(id);
        self.disks.on_link_down(id);
        cx.act(Action::Heartbeat(ToHeartbeat::DataLink(id, None)));
        cx.step(Input::LinkDown(id));
    }

    pub(super) fn on_peer_lines(&mut self, from: Member, lines: Vec<PeerLine>) {
        self.cx.cluster.links.record_line(from.id, self.cx.now.at);
        for line in lines {
            self.on_peer_line(from, line);
        }
    }

    fn on_peer_line(&mut self, from: Member, line: PeerLine) {
        let cx = &mut self.cx;
        let now = cx.now.at;
        match line {
            PeerLine::Frame(Frame::Forward { term, payloads }) => {
                self.requests.on_forwarded(cx, from.id, term, payloads)
            }
            PeerLine::Frame(frame) => {
                if matches!(frame, Frame::Vote { term, .. } if term > cx.node.status().term) {
                    self.peers.heartbeats.vote_requested_at = Some(now);
                }
                self.leadership.history.on_frame(from.id, &frame, || cx.cluster.links.contains(from.id));
                cx.step(Input::Frame(from, frame));
            }
            PeerLine::Fetch(fetch) => self.snapshots.send_job(cx, TransferJob::Read(from.id, fetch)),
            PeerLine::Chunk(chunk) => self.snapshots.on_chunk(cx, from.id, chunk),
            PeerLine::File(line) => self.files.on_peer_line(cx, from.id, line),
            PeerLine::Forget(line) => {
                if self.forgetting.on_peer_line(cx, from.id, line) {
                    self.stop_to_forget();
                }
            }
            PeerLine::Paging(line) => self.on_paging_line(from.id, *line),
            PeerLine::Presence(presence) => self.clients.online.on_peer_update(from.id, presence),
            PeerLine::Lingering(line) => self.clients.lingering.record(from.id, line),
            PeerLine::Typing(notice) => {
                self.clients.typing.deliver(cx, &mut self.clients.registry, &notice);
            }
            PeerLine::Report(reports) => peers::on_reports(cx, reports),
            PeerLine::StandIn(original) => self.leadership.placement.on_request(original, now),
            // The heartbeat thread handles these.
            PeerLine::Ping(_) | PeerLine::Pong(_) | PeerLine::Links(_) => {}
            PeerLine::Clock(theirs) => cx.clocks.on_peer_clock(from.id, theirs, now),
            PeerLine::Disk(millis) => self.disks.on_peer_report(from.id, millis),
            PeerLine::LowSpace(is_low) => self.cx.cluster.disks.set_low_on_space(from.id, is_low),
            PeerLine::Behind(is_behind) => self.requests.backpressure.on_report(from.id, is_behind, now),
            PeerLine::Release(release) => self.peers.on_release(from.id, release),
            // This leader allows the floor without being asked.
            PeerLine::Allow(_) => {}
            PeerLine::Removed(member, run) if is_this_run(cx, member, run) => self.on_removed(),
            PeerLine::Restored(member, run) if is_this_run(cx, member, run) => {
                cx.act(Action::End(StopReason::Restored))
            }
            // These were meant for an earlier run.
            PeerLine::Removed(..) | PeerLine::Restored(..) => {}
        }
    }
}

fn is_this_run(cx: &Context, member: Member, run: Run) -> bool {
    let me = cx.node.introduction();
    (member, run) == (me.member, me.run)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::machine::Formats;
    use crate::replica::Now;
    use crate::replica::events::Event;
    use crate::replica::testkit::{leader, member, run_until_idle, voter};
    use crate::wire::Presence;
    use plainsong_consensus::{Boot, DurableIndex, Incarnation, NodeRole, Term};

    /// Otherwise each step of a read would wait for a timer.
    #[test]
    fn a_line_to_another_replica_waits_for_no_other_event() {
        let (mut replica, now) = leader(Formats::RELEASED);
        let member = Member { id: ReplicaId(2), incarnation: Incarnation(1) };
        let run = Run { boot: Boot(1), nonce: 1 };
        let peer = Introduction { member, run, ..replica.introduction() };
        replica.handle(now, Event::LinkUp(peer.clone()));
        run_until_idle(&mut replica, now);
        // The run is known: nothing is written.
        replica.handle(now, Event::LinkUp(peer));
        let (_, mut actions) = run_until_idle(&mut replica, now);
        actions.retain(|action| !matches!(action, Action::Heartbeat(_)));
        let has_frame = |lines: &[PeerLine]| lines.iter().any(|line| matches!(line, PeerLine::Frame(_)));
        assert!(matches!(&actions[..], [Action::Send(ReplicaId(2), lines)] if has_frame(lines)), "{actions:?}");
    }

    #[test]
    fn an_order_to_campaign_that_crosses_a_request_for_a_vote_is_dropped() {
        let (mut replica, mut now) = voter(3, Formats::RELEASED);
        replica.handle(now, Event::LinkUp(Introduction { member: member(2), ..replica.introduction() }));
        let request = Frame::Vote { term: Term(1), last: replica.node().last(), last_term: Term(0) };
        replica.handle(now, Event::Lines(member(2), vec![PeerLine::Frame(request)]));
        replica.handle(now, Event::Campaign);
        assert_eq!(replica.node().status().role, NodeRole::Follower);
        now.at += Duration::from_millis(250);
        replica.handle(now, Event::Campaign);
        assert_eq!(replica.node().status().role, NodeRole::Candidate, "the candidate has not won");
    }

    #[test]
    fn a_replica_ends_as_a_restored_copy_only_if_its_current_run_is_meant() {
        let (mut replica, now) = voter(3, Formats::RELEASED);
        let me = replica.introduction();
        replica.handle(now, Event::LinkUp(Introduction { member: member(2), ..me.clone() }));
        let other_run = Run { nonce: me.run.nonce + 1, ..me.run };
        for (run, must_end) in [(other_run, false), (me.run, true)] {
            replica.handle(now, Event::Lines(member(2), vec![PeerLine::Restored(me.member, run)]));
            let (_, actions) = run_until_idle(&mut replica, now);
            assert_eq!(actions.iter().any(|action| matches!(action, Action::End(StopReason::Restored))), must_end);
        }
    }

    /// Passes a line from replica `from` to the leader, and returns the followers that are then sent the newest commit.
    fn committed_after(replica: &mut Replica, now: Now, from: u16, line: PeerLine) -> Vec<u16> {
        replica.handle(now, Event::Lines(member(from), vec![line]));
        let (_, actions) = run_until_idle(replica, now);
        let last = replica.node().last();
        let commits =
            |line: &PeerLine| matches!(line, PeerLine::Frame(Frame::Append { commit, .. }) if *commit == last);
        let to = |action| match action {
            Action::Send(ReplicaId(id), lines) if lines.iter().any(commits) => Some(id),
            _ => None,
        };
        actions.into_iter().filter_map(to).collect()
    }

    #[test]
    fn a_follower_hears_of_a_commit_at_once_unless_it_has_no_client() {
        let (mut replica, mut now) = voter(3, Formats::RELEASED);
        let term = Term(1);
        let replica = &mut replica;
        for id in [2, 3] {
            replica.handle(now, Event::LinkUp(Introduction { member: member(id), ..replica.introduction() }));
        }
        replica.handle(now, Event::Campaign);
        run_until_idle(replica, now);
        committed_after(replica, now, 2, PeerLine::Frame(Frame::PreVoteReply { term, granted: true }));
        committed_after(replica, now, 2, PeerLine::Frame(Frame::VoteReply { term, granted: true }));
        let acknowledges = |replica: &mut Replica, now, id| {
            let matched = DurableIndex::claimed_by_peer(replica.node().last());
            committed_after(replica, now, id, PeerLine::Frame(Frame::AppendOk { term, matched }))
        };
        assert_eq!([2, 3].map(|id| acknowledges(replica, now, id)), [[2], [3]], "the entry that opens the term");

        let writes = |replica: &mut Replica, now| {
            committed_after(
                replica,
                now,
                2,
                PeerLine::Frame(Frame::Forward { term, payloads: vec!["a write".into()] }),
            );
            acknowledges(replica, now, 2)
        };
        assert_eq!(writes(replica, now), [2]);
        let request = Frame::PreVote { term: Term(2), last: replica.node().last(), last_term: term };
        assert_eq!(committed_after(replica, now, 3, PeerLine::Frame(request)), [3], "before any other line");

        assert_eq!(writes(replica, now), [2]);
        now.at += Duration::from_millis(250);
        assert_eq!(committed_after(replica, now, 2, PeerLine::Clock(now.wall)), [3], "with the next tick");

        let online = vec![chat::Name::fold("ann").expect("a name")];
        committed_after(replica, now, 3, PeerLine::Presence(Presence { online, ..Presence::default() }));
        assert_eq!(writes(replica, now), [2, 3]);
    }
}
