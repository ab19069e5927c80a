//! Asks other replicas to send the pages whose command has failed on the leader. [`super::standby`] is the other side.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use chat::PageResult;
use plainsong_consensus::{ReplicaId, Term};

use super::page::PageId;
use crate::machine::formats::PAGE_RESULTS;
use crate::replica::context::Context;
use crate::replica::tasks::TaskContext;
use crate::wire::PeerLine;
use crate::wire::paging::{AttemptEnd, AttemptId, PageRequest, PagingLine};

/// The number of other replicas that run the command for one page.
const RUNS_MAX: usize = 2;
/// The next replica is asked after this long without an answer, so that one command that hangs does not hold the page for its 30 seconds.
/// A replica that is out of reach is not awaited for longer.
const PATIENCE: Duration = Duration::from_secs(12);
/// How long an answer is awaited: the time for a confirmation, and for the command.
const ANSWER_MAX: Duration = Duration::from_secs(45);
/// A service manager may signal the command just before the replica. This wait shows whether the replica is being stopped.
const SIGNAL_GRACE: Duration = Duration::from_secs(1);

/// The pages that have failed here, and have no final result yet.
#[derive(Debug, Default)]
pub(super) struct Retries {
    pages: BTreeMap<PageId, Retry>,
    /// How many attempts each peer has had since its last success. Those with the fewest are asked first.
    misses: BTreeMap<ReplicaId, u64>,
}

#[derive(Debug)]
struct Retry {
    term: Term,
    request: PageRequest,
    result: PageResult,
    asked: BTreeSet<ReplicaId>,
    /// The peers that have not answered, and when each was asked.
    awaited: BTreeMap<ReplicaId, Instant>,
    runs: usize,
    is_obsolete: bool,
    /// The failure is not final before this time.
    not_before: Instant,
}

impl Retries {
    pub fn begin(&mut self, id: PageId, term: Term, request: PageRequest, result: PageResult, now: Instant) {
        // A shell reports a signal as 128 plus its number.
        let was_signalled = matches!(result, PageResult::Killed | PageResult::Exited(129..));
        let not_before = if was_signalled { now + SIGNAL_GRACE } else { now };
        let retry = Retry {
            term,
            request,
            result,
            asked: BTreeSet::new(),
            awaited: BTreeMap::new(),
            runs: 0,
            is_obsolete: false,
            not_before,
        };
        self.pages.insert(id, retry);
    }

    pub fn on_answer(&mut self, from: ReplicaId, id: AttemptId, end: AttemptEnd) {
        let Some(retry) = self.pages.get_mut(&PageId(id.page)).filter(|retry| retry.term == id.term) else { return };
        let was_awaited = retry.awaited.remove(&from).is_some();
        match end {
            AttemptEnd::Ran(result) => {
                if result.is_accepted() {
                    self.misses.remove(&from);
                }
                // A command that has run says more than one that is missing.
                if result.is_accepted() || matches!(retry.result, PageResult::NoCommand | PageResult::NotStarted) {
                    retry.result = result;
                }
            }
            AttemptEnd::Obsolete => retry.is_obsolete = true,
            AttemptEnd::Declined => retry.runs -= usize::from(was_awaited),
        }
    }

    /// Repeats the requests that a peer has not answered, because they or their answers may have been lost with its previous link.
    pub fn on_link_up<Tag>(&self, cx: &mut TaskContext<'_, Tag>, peer: ReplicaId) {
        for (id, retry) in self.pages.iter().filter(|(_, retry)| retry.awaited.contains_key(&peer)) {
            cx.send_to_peer(peer, retry.line(*id));
        }
    }

    /// Asks the next peers, and returns the pages that have ended. A page has no result if this replica has stopped leading before it
    /// could try everything. Its step then stays due, and the next leader sends it.
    pub fn advance<Tag>(&mut self, cx: &mut TaskContext<'_, Tag>) -> Vec<(PageId, Option<PageResult>)> {
        let now = cx.now.at;
        let mut ended = Vec::new();
        for (id, retry) in &mut self.pages {
            if retry.result.is_accepted() || !cx.is_active_leader() || cx.node.status().term != retry.term {
                ended.push((*id, Some(retry.result).filter(|result| result.is_accepted())));
                continue;
            }
            retry.awaited.retain(|peer, since| {
                let limit = if is_reachable(cx, *peer) { ANSWER_MAX } else { PATIENCE };
                now < *since + limit
            });
            if let Some(peer) = retry.next_peer(cx, &self.misses) {
                log::info!("a page in {} has not gone out: asking replica {peer} to send it", retry.request.room_name);
                retry.asked.insert(peer);
                retry.awaited.insert(peer, now);
                retry.runs += 1;
                *self.misses.entry(peer).or_default() += 1;
                cx.send_to_peer(peer, retry.line(*id));
            }
            if retry.awaited.is_empty() && now >= retry.not_before {
                ended.push((*id, Some(retry.result)));
            }
        }
        for (id, _) in &ended {
            self.pages.remove(id);
        }
        ended
    }
}

fn is_reachable(cx: &Context, peer: ReplicaId) -> bool {
    cx.cluster.links.contains(peer) && !cx.cluster.is_silent(peer)
}

impl Retry {
    fn line(&self, id: PageId) -> PeerLine {
        PeerLine::Paging(Box::new(PagingLine::Try(AttemptId { term: self.term, page: id.0 }, self.request.clone())))
    }

    /// Returns the peer to ask now, if there is one.
    fn next_peer(&self, cx: &Context, misses: &BTreeMap<ReplicaId, u64>) -> Option<ReplicaId> {
        let is_waiting =
            self.awaited.iter().any(|(peer, since)| cx.now.at < *since + PATIENCE && is_reachable(cx, *peer));
        if is_waiting || self.is_obsolete || self.runs >= RUNS_MAX || cx.formats.allowed < PAGE_RESULTS {
            return None;
        }
        let can_try = |peer: &ReplicaId| {
            !self.asked.contains(peer) && cx.paging_setups.has_command_for(*peer, &self.request.room_name)
        };
        let readiness = cx.readiness();
        // A silent peer is still worth a try, because it may only be slow for a moment.
        let rank = |peer: &ReplicaId| {
            (
                cx.paging_setups.has_command_problem(*peer),
                cx.cluster.is_silent(*peer),
                !readiness.can_lead(*peer),
                misses.get(peer).copied(),
            )
        };
        cx.cluster.links.ids().into_iter().filter(can_try).min_by_key(rank)
    }
}
