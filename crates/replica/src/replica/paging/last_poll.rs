//! Holds a later step of an incident back until ntfy has been polled, so that a missed tap wakes nobody else.

use std::time::Duration;

use super::dispatcher::AwaitedPoll;
use super::{Cx, Pager, Tag, confirm};
use crate::wire::PeerLine;
use crate::wire::paging::PagingLine;

/// If the leader's poll has not succeeded by then, its peers poll too, and log the taps that they find.
const ASK_PEERS_AFTER: Duration = Duration::from_millis(400);
/// With the next tick, this stays below two seconds.
const WAIT_MAX: Duration = Duration::from_millis(1_700);

impl Pager {
    pub(super) fn confirm_polled_pages(&mut self, cx: &mut Cx<'_>) {
        let now = cx.now.at;
        let is_ready = |page: &mut AwaitedPoll| {
            self.channels.ntfy.has_logged_taps_until(page.since) || page.since + WAIT_MAX <= now
        };
        for page in self.awaited_polls.extract_if(.., is_ready) {
            confirm(cx, Tag::Confirm(page.term, page.id), page.request, true);
        }
        if self.awaited_polls.iter().any(|page| !page.has_asked_peers && page.since + ASK_PEERS_AFTER <= now) {
            for page in &mut self.awaited_polls {
                page.has_asked_peers = true;
            }
            for peer in cx.cluster.links.ids() {
                cx.send_to_peer(peer, PeerLine::Paging(Box::new(PagingLine::PollTaps)));
            }
        }
    }
}
