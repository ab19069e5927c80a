//! Routes what replicas tell each other about paging, and what concerns phones.

use std::time::Duration;

use chat::Name;
use chat::pager::ServiceFailure;
use plainsong_consensus::{ChangeVerdict, ReplicaId};

use crate::on_call::finding::Finding;
use crate::replica::Replica;
use crate::replica::cluster::operators;
use crate::replica::paging::Cx;
use crate::replica::paging::channels::{Channels, Content, PhoneEvent, Requester};
use crate::session::messages::{PagingServices, PhoneTest, SessionId, SessionResponse, Slot};
use crate::wire::PeerLine;
use crate::wire::operator_reply::OperatorReply;
use crate::wire::paging::{HealthReport, PagingLine, PagingSetup};

/// The maximum number of findings in an answer to an operator.
const FINDINGS_MAX: usize = 200;

impl Replica {
    /// Returns what is wrong with paging in one listed room or in all, with the problems first. It is not for the public.
    pub fn paging_findings(&self, room: Option<&Name>) -> Vec<Finding> {
        self.tasks.paging_watch.task().findings(&self.cx, room)
    }

    pub(super) fn report_paging_findings(&mut self, number: u64) {
        let mut findings = self.paging_findings(None);
        findings.truncate(FINDINGS_MAX);
        let done = ChangeVerdict::Done(self.cx.node.commit());
        operators::answer(&mut self.cx, number, done, Some(OperatorReply::PagingVerdict(findings)));
    }

    pub(super) fn report_holds(&mut self, number: u64) {
        let holds = self.tasks.paging_watch.task().holds.lines(|_, _| true);
        let done = ChangeVerdict::Done(self.cx.node.commit());
        operators::answer(&mut self.cx, number, done, Some(OperatorReply::Holds(holds)));
    }

    pub(super) fn on_watchdog_answered(&mut self, failure: Option<ServiceFailure>) {
        let Self { cx, requests, clients, tasks, .. } = self;
        tasks
            .paging_watch
            .run(cx, requests, &clients.online, |watch, cx| watch.on_watchdog_answered(failure, cx.now.at));
    }

    pub(super) fn resume_paging_with(&mut self, peer: ReplicaId) {
        self.share_paging_setup(peer);
        self.cx.paging_health.forget(peer);
        self.share_paging_health(peer);
        let Self { cx, requests, clients, tasks, .. } = self;
        tasks.alone.run(cx, requests, &clients.online, |alone, cx| alone.on_link_up(cx, peer));
        tasks.pager.run(cx, requests, &clients.online, |pager, cx| pager.on_link_up(cx, peer));
    }

    fn share_paging_setup(&mut self, peer: ReplicaId) {
        let cx = &mut self.cx;
        cx.send_to_peer(peer, PeerLine::Paging(Box::new(PagingLine::Setup(cx.paging_setups.own().clone()))));
    }

    fn share_paging_health(&mut self, peer: ReplicaId) {
        let cx = &mut self.cx;
        let mut lines = vec![PagingLine::Health(cx.paging_health.report_of(cx.id()).cloned().unwrap_or_default())];
        for (channel, outage) in &cx.paging_health.outages {
            lines.push(PagingLine::Outage(*channel, cx.now.at.duration_since(outage.since).as_secs()));
        }
        for line in lines {
            cx.send_to_peer(peer, PeerLine::Paging(Box::new(line)));
        }
    }

    /// Works out which channels have an outage, and tells the peers if something has changed for this replica.
    pub(super) fn update_paging_health(&mut self) {
        let Self { cx, tasks, .. } = self;
        let me = cx.id();
        let report = HealthReport {
            watchdog: tasks.paging_watch.task().watchdog_failure,
            ..tasks.pager.task().channels.health()
        };
        let has_changed = *cx.paging_health.report_of(me).unwrap_or(&HealthReport::default()) != report;
        cx.paging_health.record(me, report, cx.now.at);
        let is_present = |id| id == me || cx.cluster.links.contains(id) && !cx.cluster.is_silent(id);
        cx.paging_health.update(&cx.paging_setups, is_present, cx.now.at);
        if has_changed {
            for peer in cx.cluster.links.ids() {
                self.share_paging_health(peer);
            }
        }
    }

    pub(super) fn on_page_command_checked(&mut self, problem: Option<&str>) {
        self.change_paging_setup(|setup| problem.unwrap_or_default().clone_into(&mut setup.command_problem));
    }

    fn change_paging_setup(&mut self, change: impl FnOnce(&mut PagingSetup)) {
        let cx = &mut self.cx;
        let mut setup = cx.paging_setups.own().clone();
        change(&mut setup);
        cx.paging_setups.record(cx.settings.me.id, setup, cx.now.at);
        for peer in cx.cluster.links.ids() {
            self.share_paging_setup(peer);
        }
    }

    pub(super) fn on_paging_line(&mut self, from: ReplicaId, line: PagingLine) {
        let Self { cx, requests, clients, tasks, .. } = self;
        match line {
            PagingLine::Setup(setup) => cx.paging_setups.record(from, setup, cx.now.at),
            PagingLine::Health(report) => {
                cx.paging_health.record(from, report, cx.now.at);
                self.update_paging_health();
            }
            PagingLine::Outage(channel, seconds) => {
                cx.paging_health.backdate(channel, Duration::from_secs(seconds), cx.now.at)
            }
            PagingLine::Kept(has_entries) => cx.draft.expect_entries(from, has_entries, cx.now.at),
            PagingLine::PollTaps => self.with_channels(|channels, cx| _ = channels.poll_taps(cx)),
            PagingLine::Try(id, request) => {
                tasks
                    .pager
                    .run(cx, requests, &clients.online, |pager, cx| pager.on_attempt_requested(cx, from, id, request));
            }
            PagingLine::Tried(id, end) => {
                tasks.pager.run(cx, requests, &clients.online, |pager, cx| pager.on_attempt_ended(cx, from, id, end));
            }
        }
    }

    pub(super) fn paging_services(&self) -> PagingServices {
        let PagingSetup { has_command, services, ntfy_url, .. } = self.cx.paging_setups.own().clone();
        PagingServices { rooms: self.cx.paging_setups.rooms(), has_command, methods: services, ntfy_url }
    }

    pub(super) fn test_phone(&mut self, session: SessionId, slot: Slot, test: PhoneTest) {
        let PhoneTest { page, contact, key } = test;
        self.with_channels(|channels, cx| {
            channels.ring(cx, Requester::Session(session, slot), key, &contact, page, Content::Test)
        });
    }

    pub(super) fn on_phone_event(&mut self, event: PhoneEvent) {
        match event {
            PhoneEvent::TokensChecked(methods) => self.change_paging_setup(|setup| setup.unreadable_tokens = methods),
            event => self.with_channels(|channels, cx| channels.on_event(cx, event)),
        }
    }

    /// Runs `work`, and passes on the results of the pages and test pages that it has ended.
    fn with_channels(&mut self, work: impl FnOnce(&mut Channels, &mut Cx<'_>)) {
        let Self { cx, requests, clients, tasks, .. } = self;
        let mut tests = Vec::new();
        tasks.pager.run(cx, requests, &clients.online, |pager, cx| {
            work(&mut pager.channels, cx);
            tests = std::mem::take(&mut pager.channels.ended_tests);
            pager.advance(cx);
        });
        for (session, slot, result) in tests {
            clients.answer(session, slot, Ok(SessionResponse::PhoneTested(result)));
        }
    }
}
