//! Asks other replicas to send the pages whose command or service has failed on the leader. [`super::standby`] is the other side.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use chat::pager::{ContactMethod, PageResult, ServiceFailure};
use plainsong_consensus::{ReplicaId, Term};

use super::channels::PUSHOVER_PAUSE;
use super::context::is_reachable;
use super::page::PageId;
use crate::replica::context::Context;
use crate::replica::tasks::TaskContext;
use crate::wire::PeerLine;
use crate::wire::paging::{AttemptEnd, AttemptId, Channel, PageRequest, PagingLine};

/// The number of other replicas that try one channel of a page.
const RUNS_MAX: usize = 2;
/// The next replica is asked after this long without an answer, so that one command that hangs does not hold the page for its 30 seconds.
/// A replica that is out of reach is not awaited for longer.
const PATIENCE: Duration = Duration::from_secs(12);
/// How long an answer is awaited: the time for a confirmation, and for the command.
const ANSWER_MAX: Duration = Duration::from_secs(45);
/// A service manager may signal the command just before the replica. This wait shows whether the replica is being stopped.
const SIGNAL_GRACE: Duration = Duration::from_secs(1);

/// Each channel of a page fails over on its own.
type FailoverId = (PageId, Channel);

/// The pages that have failed here, and have no final result yet.
#[derive(Debug, Default)]
pub(super) struct Failovers {
    pages: BTreeMap<FailoverId, Failover>,
    /// How many attempts each peer has had since its last success. Those with the fewest are asked first.
    misses: BTreeMap<ReplicaId, u64>,
}

#[derive(Debug)]
struct Failover {
    term: Term,
    request: PageRequest,
    result: PageResult,
    asked: BTreeSet<ReplicaId>,
    /// The peers that have not answered, and when each was asked.
    awaited: BTreeMap<ReplicaId, Instant>,
    runs: usize,
    /// When the next peer may be asked, or `None` if no further one may.
    next_ask: Option<Instant>,
    /// When the latest pause that the service requires is over.
    pause_end: Option<Instant>,
    /// The failure is not final before this time.
    not_before: Instant,
}

impl Failovers {
    pub fn begin(&mut self, id: FailoverId, term: Term, request: PageRequest, result: PageResult, now: Instant) {
        // A shell reports a signal as 128 plus its number.
        let was_signalled = matches!(result, PageResult::Killed | PageResult::Exited(129..));
        let not_before = if was_signalled { now + SIGNAL_GRACE } else { now };
        let failover = Failover {
            term,
            request,
            result,
            asked: BTreeSet::new(),
            awaited: BTreeMap::new(),
            runs: 0,
            next_ask: next_ask(result, now),
            pause_end: next_ask(result, now).filter(|time| *time > now),
            not_before,
        };
        self.pages.insert(id, failover);
    }

    pub fn on_answer(&mut self, from: ReplicaId, id: AttemptId, end: AttemptEnd, now: Instant) {
        let Some(failover) =
            self.pages.get_mut(&(PageId(id.page), id.channel)).filter(|failover| failover.term == id.term)
        else {
            return;
        };
        let was_awaited = failover.awaited.remove(&from).is_some();
        match end {
            AttemptEnd::Ran(result) => {
                if result.is_accepted() {
                    self.misses.remove(&from);
                }
                failover.next_ask = failover.next_ask.and(next_ask(result, now));
                failover.pause_end = failover.next_ask.filter(|time| *time > now).or(failover.pause_end);
                // An answer says more than an attempt that got none.
                let is_vague = matches!(
                    failover.result,
                    PageResult::NoCommand
                        | PageResult::NotStarted
                        | PageResult::Service(
                            _,
                            ServiceFailure::NotSetUp | ServiceFailure::NoAnswer | ServiceFailure::Broken
                        )
                );
                if result.is_accepted() || is_final_refusal(result) && !failover.result.is_accepted() || is_vague {
                    failover.result = result;
                }
            }
            AttemptEnd::Obsolete => failover.next_ask = None,
            AttemptEnd::Declined => failover.runs -= usize::from(was_awaited),
        }
    }

    /// Returns when the latest pause of a page's unfinished channels is over, if a service has required one.
    pub fn pause_end(&self, id: PageId) -> Option<Instant> {
        self.pages.iter().filter(|((page, _), _)| *page == id).filter_map(|(_, failover)| failover.pause_end).max()
    }

    pub fn give_up(&mut self, id: PageId) {
        self.pages.retain(|(page, _), _| *page != id);
    }

    /// Repeats the requests that a peer has not answered, because they or their answers may have been lost with its previous link.
    pub fn on_link_up<Tag>(&self, cx: &mut TaskContext<'_, Tag>, peer: ReplicaId) {
        for (id, failover) in self.pages.iter().filter(|(_, failover)| failover.awaited.contains_key(&peer)) {
            cx.send_to_peer(peer, failover.line(*id));
        }
    }

    /// Asks the next peers, and returns the pages that have ended. A page has no result if this replica has stopped leading before it
    /// could try everything. Its step then stays due, and the next leader sends it.
    pub fn advance<Tag>(&mut self, cx: &mut TaskContext<'_, Tag>) -> Vec<(FailoverId, Option<PageResult>)> {
        let now = cx.now.at;
        let mut ended = Vec::new();
        for (id, failover) in &mut self.pages {
            if failover.result.is_accepted() || cx.paging_term() != Some(failover.term) {
                ended.push((
                    *id,
                    Some(failover.result).filter(|result| result.is_accepted() || is_final_refusal(*result)),
                ));
                continue;
            }
            failover.awaited.retain(|peer, since| {
                let limit = if is_reachable(cx, *peer) { ANSWER_MAX } else { PATIENCE };
                now < *since + limit
            });
            if let Some(peer) = failover.next_peer(cx, id.1, &self.misses) {
                if failover.next_ask.is_some_and(|time| now < time) {
                    continue;
                }
                log::info!(
                    "a page in {} has not gone out: asking replica {peer} to send it",
                    failover.request.room_name
                );
                failover.asked.insert(peer);
                failover.awaited.insert(peer, now);
                failover.runs += 1;
                *self.misses.entry(peer).or_default() += 1;
                cx.send_to_peer(peer, failover.line(*id));
            }
            if failover.awaited.is_empty() && now >= failover.not_before {
                ended.push((*id, Some(failover.result)));
            }
        }
        for (id, _) in &ended {
            self.pages.remove(id);
        }
        ended
    }
}

/// Pushover blocks addresses that repeat a request which it has refused.
fn is_final_refusal(result: PageResult) -> bool {
    matches!(result, PageResult::Service(ContactMethod::Pushover, failure) if failure.is_refusal())
}

fn next_ask(result: PageResult, now: Instant) -> Option<Instant> {
    match result {
        _ if is_final_refusal(result) => None,
        PageResult::Service(_, ServiceFailure::Reserved) => None,
        PageResult::Service(ContactMethod::Pushover, ServiceFailure::Broken) => Some(now + PUSHOVER_PAUSE),
        _ => Some(now),
    }
}

impl Failover {
    fn line(&self, (id, channel): FailoverId) -> PeerLine {
        PeerLine::Paging(Box::new(PagingLine::Try(
            AttemptId { term: self.term, page: id.0, channel },
            self.request.clone(),
        )))
    }

    /// Returns the peer to ask now, if there is one.
    fn next_peer(&self, cx: &Context, channel: Channel, misses: &BTreeMap<ReplicaId, u64>) -> Option<ReplicaId> {
        let is_waiting =
            self.awaited.iter().any(|(peer, since)| cx.now.at < *since + PATIENCE && is_reachable(cx, *peer));
        // A peer could not confirm a page of a draft.
        if is_waiting || cx.draft.is_open() || self.next_ask.is_none() || self.runs >= RUNS_MAX {
            return None;
        }
        let can_try = |peer: &ReplicaId| {
            !self.asked.contains(peer) && cx.paging_setups.can_send(*peer, channel, &self.request.room_name)
        };
        let readiness = cx.readiness();
        // A silent peer is still worth a try, because it may only be slow for a moment.
        let rank = |peer: &ReplicaId| {
            (
                cx.paging_setups.has_problem(*peer, channel),
                cx.cluster.is_silent(*peer),
                !readiness.can_lead(*peer),
                misses.get(peer).copied(),
            )
        };
        cx.cluster.links.ids().into_iter().filter(can_try).min_by_key(rank)
    }
}
