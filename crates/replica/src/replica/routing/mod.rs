//! Routes each input of a [`Replica`] to the parts that it concerns. The parts make the decisions; these files only fix the order.

mod alone;
mod node;
mod paging;
mod peers;
mod replies;
mod sessions;
mod state;
mod timers;

use plainsong_consensus::Input;

use super::Replica;
use super::cluster::operators;
use super::events::Event;
use crate::wire::PeerLine;
use crate::wire::operator::OperatorRequest;

impl Replica {
    pub(super) fn route(&mut self, event: Event) {
        let cx = &mut self.cx;
        let now = cx.now.at;
        match event {
            Event::LinkUp(peer) => self.on_link_up(peer),
            Event::LinkDown(id) => self.on_link_down(id),
            Event::ForeignReplica(id, cluster) => self.peers.foreign.record(id, cluster, now),
            Event::HostDetail(what, value) => drop(cx.cluster.host_details.insert(what, value)),
            Event::Lines(from, lines) => self.on_peer_lines(from, lines),
            Event::RoundDue => {
                self.leadership.hand_over_if_disk_unfit(cx);
                cx.step(Input::HeartbeatDue);
            }
            Event::HeartbeatDue(answers) => {
                for (from, lines) in answers {
                    self.on_peer_lines(from, lines);
                }
                self.peers.heartbeats.tick_waits = true;
            }
            Event::Living(living) => cx.cluster.links.set_living(living),
            Event::Links(map) => {
                cx.cluster.set_network(map, cx.settings.election_timeout_max);
                self.leadership.route_around_broken_links(cx);
            }
            Event::Dead(member, run) => cx.step(Input::Dead(member, run)),
            Event::Campaign => self.campaign(),
            Event::LeaderLost => cx.step(Input::LeaderLost),
            Event::QuorumCheckDue => cx.step(Input::QuorumCheckDue),
            Event::Stored(ticket) => {
                self.disks.on_stored(ticket, now);
                self.leadership.campaign_delay.on_stored(ticket, now);
                cx.step(Input::Stored(ticket));
            }
            Event::Probed => self.disks.on_probed(now),
            Event::Loaded(reader, entries) => cx.step(Input::Loaded(reader, entries)),
            Event::DiskFull(is_full) => {
                cx.cluster.disks.is_full = is_full;
                self.leadership.hand_over_if_disk_unfit(cx);
            }
            Event::LowSpace(is_low) => crate::replica::disks::DiskMonitor::on_low_space(cx, is_low),
            Event::State(events) => self.on_state_events(events),
            Event::Prefetched(number, needed_disk) => self.requests.reads.on_prefetched(number, needed_disk),
            Event::StateNeededDisk => self.requests.reads.prefetches.on_state_needed_disk(),
            Event::SnapshotMade(snapshot) => self.snapshots.on_created(cx, snapshot),
            Event::Chunk(to, chunk) => self.snapshots.send_chunk(cx, to, chunk),
            Event::Fetch(from, fetches) => {
                for fetch in fetches {
                    cx.send_to_peer(from, PeerLine::Fetch(fetch));
                }
            }
            Event::SnapshotFetched(snapshot) => self.snapshots.on_fetched(cx, snapshot),
            Event::CutPrepared(checkpoint) => self.snapshots.retention.on_prepared(checkpoint),
            Event::SpaceMeasured(space) => self.forgetting.on_space_measured(cx, space),
            Event::File(event) => self.files.on_event(cx, event),
            Event::AwayCommandEnded(account, result) => {
                self.tasks.notifier.run(cx, &mut self.requests, &self.clients.online, |notifier, cx| {
                    notifier.on_command_ended(cx, account, result);
                });
            }
            Event::PushEnded(subscriber, end) => {
                self.clients.metrics.count_push(end);
                self.tasks.notifier.run(cx, &mut self.requests, &self.clients.online, |notifier, cx| {
                    notifier.on_push_ended(cx, subscriber, end);
                });
            }
            Event::PageCommandEnded(page, result) => {
                self.tasks.pager.run(cx, &mut self.requests, &self.clients.online, |pager, cx| {
                    pager.on_command_ended(cx, page, result)
                });
            }
            Event::Phone(event) => self.on_phone_event(event),
            Event::Kept(event) => self.on_kept_event(event),
            Event::WatchdogAnswered(failure) => self.on_watchdog_answered(failure),
            Event::PageCommandChecked(problem) => self.on_page_command_checked(problem),
            Event::PagePushEnded(page, subscription, end) => {
                self.clients.metrics.count_push(end);
                self.tasks.pager.run(cx, &mut self.requests, &self.clients.online, |pager, cx| {
                    pager.on_push_ended(cx, page, subscription, end)
                });
            }
            Event::PushTestEnded(subscriber, end) => self.clients.on_push_test_ended(subscriber, end),
            Event::Opened { session, address, backlog } => {
                self.clients.open(cx, session, address, backlog, self.shutdown.bye_code_if_stopping());
            }
            Event::Closed(session) => self.clients.close(cx, session),
            Event::Submit(session, requests) => self.on_session_requests(session, requests),
            Event::OperatorRequest(number, OperatorRequest::ForgetStatus) => {
                self.forgetting.on_status_request(cx, number)
            }
            Event::OperatorRequest(number, OperatorRequest::KeepFile(hash, bytes)) => {
                self.files.store_for_operator(cx, number, hash, bytes);
            }
            Event::OperatorRequest(number, OperatorRequest::Import(batch)) => {
                operators::import(cx, &mut self.requests, number, batch, self.clients.online.count());
            }
            Event::OperatorRequest(number, OperatorRequest::FileUsage) => self.files.report_usage(cx, number),
            Event::OperatorRequest(number, OperatorRequest::PagingVerdict) => self.report_paging_findings(number),
            Event::OperatorRequest(number, OperatorRequest::Holds) => self.report_holds(number),
            Event::OperatorRequest(number, request) => {
                let Self { requests, members, leadership, .. } = self;
                operators::on_request(cx, requests, members, leadership, number, request);
            }
            Event::Stop(bye_code) => {
                if self.shutdown.begin(cx, bye_code) {
                    self.leadership.hand_over_to_stop(cx, &self.disks.times);
                }
            }
            Event::Members(addresses) => self.members.adopt_addresses(cx, addresses),
        }
    }

    /// Hands leadership over and ends the sessions, so that this replica can take its turn to forget.
    fn stop_to_forget(&mut self) {
        self.shutdown.begin_turn_to_forget(&mut self.cx);
        self.leadership.hand_over_to_stop(&mut self.cx, &self.disks.times);
    }

    /// Starts a campaign when the election timers ask for one, unless that request is outdated.
    fn campaign(&mut self) {
        if self.peers.heartbeats.is_campaign_outdated(self.cx.now.at) {
            return;
        }
        if !self.disks.times.are_quick() {
            self.disks.evaluate(&mut self.cx, &mut self.clients.registry);
        }
        self.leadership.campaign(&mut self.cx, &self.disks.times);
    }
}
