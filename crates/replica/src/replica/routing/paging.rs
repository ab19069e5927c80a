//! Routes what replicas tell each other about paging.

use plainsong_consensus::ReplicaId;

use crate::machine::formats::PAGE_RESULTS;
use crate::replica::Replica;
use crate::wire::PeerLine;
use crate::wire::paging::{PagingLine, PagingSetup};

impl Replica {
    pub(super) fn resume_paging_with(&mut self, peer: ReplicaId) {
        self.share_paging_setup(peer);
        let Self { cx, requests, clients, tasks, .. } = self;
        if cx.formats.is_read_by(peer, PAGE_RESULTS) {
            tasks.pager.run(cx, requests, &clients.online, |pager, cx| pager.on_link_up(cx, peer));
        }
    }

    fn share_paging_setup(&mut self, peer: ReplicaId) {
        let cx = &mut self.cx;
        if cx.formats.is_read_by(peer, PAGE_RESULTS) {
            cx.send_to_peer(peer, PeerLine::Paging(Box::new(PagingLine::Setup(cx.paging_setups.own().clone()))));
        } else {
            // The peer may have returned to an earlier release, which reports nothing.
            cx.paging_setups.retain(|id| id != peer);
        }
    }

    pub(super) fn on_page_command_checked(&mut self, problem: Option<&str>) {
        let cx = &mut self.cx;
        let setup =
            PagingSetup { command_problem: problem.unwrap_or_default().to_owned(), ..cx.paging_setups.own().clone() };
        cx.paging_setups.record(cx.settings.me.id, setup, cx.now.at);
        for peer in cx.cluster.links.ids() {
            self.share_paging_setup(peer);
        }
    }

    pub(super) fn on_paging_line(&mut self, from: ReplicaId, line: PagingLine) {
        let Self { cx, requests, clients, tasks, .. } = self;
        match line {
            PagingLine::Setup(setup) => cx.paging_setups.record(from, setup, cx.now.at),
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
}
