//! Turns due steps into pages, and follows each page until it has ended. The pages in flight are limited: each takes a *slot*. The
//! incidents for one account are *bundled* into one page.
//!
//! ```text
//!  begin: a slot is taken  ->  a majority confirms the steps  ->  its channels run  ->  all have ended: it is logged
//! ```

use std::cmp::Reverse;
use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use chat::pager::{
    BundlingPause, ContactMethod, DueWork, LeaderEntry, PageReport, PageResult, SHORT_PAUSE_MILLIS, Step, Urgency,
};
use chat::{AccountId, MessageId, Millis, SubscriptionId};
use plainsong_consensus::Term;

use super::page::{PageCounts, PageId};
use super::plan::{Plan, is_in_future, step_records};
use super::reasons::PageReason;
use crate::wire::paging::{Channel, PageRequest};

/// The maximum number of pages in flight. Half are reserved for the rooms in `oncall.rooms`, so that other rooms cannot delay
/// those.
pub const PAGES_MAX: usize = 128;
/// The maximum number of pages in flight for one room.
const ROOM_PAGES_MAX: usize = 16;

/// Tracks the pages in flight, limits their number, and bundles incidents into them.
#[derive(Debug, Default)]
pub(super) struct Dispatcher {
    pages: BTreeMap<PageId, OpenPage>,
    /// For each room, the steps that are paging `@all`.
    broadcasts: BTreeMap<AccountId, Broadcast>,
    last_id: PageId,
    pub counts: PageCounts,
}

/// A page from the moment that it takes a slot until all its channels have ended.
#[derive(Debug)]
pub(super) struct OpenPage {
    pub request: PageRequest,
    pub escalate: Duration,
    /// The only service to use, if this is a retry. A retry takes no slot, and holds up no step.
    pub retry: Option<ContactMethod>,
    /// What will be logged, with the result so far.
    pub report: PageReport,
    /// How the page will end when nothing is awaited any more.
    pub end: PageEnd,
    /// Whether the command has no final result yet.
    pub awaits_command: bool,
    /// The subscriptions whose pushes have not ended.
    pub awaited_pushes: BTreeSet<SubscriptionId>,
    pub phones: AwaitedPhones,
    /// The steps that page only this account.
    pub steps: Vec<Step>,
    /// Whether the page is also this account's share of the room's [`Broadcast`].
    is_in_broadcast: bool,
    /// Whether any step of that broadcast was left when the page was confirmed.
    has_broadcast_steps: bool,
}

/// How far the phones of a page are.
#[derive(Debug, Default)]
pub(super) struct AwaitedPhones {
    /// The services that have no final result yet.
    pub methods: BTreeSet<ContactMethod>,
    /// The latest result of each channel. A service counts as not answering until it has.
    pub results: BTreeMap<Channel, PageResult>,
    /// When the page ends even though something is still awaited. It is set once the page is accepted.
    pub deadline: Option<Instant>,
}

/// A page that has begun, and is confirmed once ntfy has been polled for taps.
#[derive(Debug)]
pub(super) struct AwaitedPoll {
    pub term: Term,
    pub id: PageId,
    pub request: PageRequest,
    pub since: Instant,
    pub has_asked_peers: bool,
}

impl OpenPage {
    fn new(request: PageRequest, steps: Vec<Step>, escalate: Duration, is_listed: bool) -> Self {
        Self {
            report: PageReport {
                account: request.account,
                result: PageResult::NoDevice,
                is_listed,
                is_online: false,
                order: Vec::new(),
                urgency: None,
            },
            request,
            escalate,
            retry: None,
            end: PageEnd::Sent,
            awaits_command: false,
            awaited_pushes: BTreeSet::new(),
            phones: AwaitedPhones::default(),
            steps,
            is_in_broadcast: false,
            has_broadcast_steps: false,
        }
    }

    pub fn is_listed(&self) -> bool {
        self.report.is_listed
    }

    /// Returns whether the page counts towards the limits. One that awaits only the command must not hold up the other channels.
    pub fn has_slot(&self) -> bool {
        self.retry.is_none() && (!self.awaits_command || self.awaits_services())
    }

    pub fn awaits_services(&self) -> bool {
        !self.awaited_pushes.is_empty() || !self.phones.methods.is_empty()
    }

    /// Drops the steps that were held or ended before the page was confirmed, so that they are not logged as paged. The
    /// others have this `urgency`.
    pub fn keep_confirmed(&mut self, confirmed: &[Step], urgency: Urgency) {
        self.report.urgency = self.report.urgency.map(|_| urgency);
        let confirmed = BTreeSet::from_iter(confirmed);
        self.steps.retain(|step| confirmed.contains(step));
        self.has_broadcast_steps = confirmed.len() > self.steps.len();
    }
}

/// Steps that page `@all`. They are logged once, when each account has had its page.
#[derive(Debug)]
struct Broadcast {
    steps: Vec<Step>,
    /// The accounts whose pages have not begun.
    waiting: BTreeSet<AccountId>,
    /// The number of pages in flight.
    open: usize,
    /// The pause after the page of each account. The state learns of these pages only at the end.
    ended: BTreeMap<AccountId, BundlingPause>,
    results: BTreeMap<AccountId, PageResult>,
    /// The lowest urgency among the pages that have ended.
    urgency: Option<Urgency>,
    /// Whether the room counts as one of `oncall.rooms`.
    is_listed: bool,
}

/// A step for `@all` that is no longer due passes no pause.
fn urgency_of(work: &DueWork, incident: MessageId) -> Urgency {
    work.urgencies.get(&incident).copied().unwrap_or(Urgency::Info)
}

impl Broadcast {
    /// Starts over with further steps if they are more urgent, so that they do not wait for the pause of the last member.
    fn join_if_more_urgent(&mut self, new: Self, work: &DueWork) {
        if self.open == 0
            && new.steps.iter().any(|step| self.urgency.is_some_and(|own| own < urgency_of(work, step.incident)))
        {
            self.steps.extend(new.steps);
            self.waiting = new.waiting;
            self.results.clear();
            self.urgency = None;
        }
    }

    /// Starts over if the room's listing has changed, by an upgrade or by a peer's config. The pages so far have used other channels.
    fn set_listed(&mut self, is_listed: bool) {
        if std::mem::replace(&mut self.is_listed, is_listed) != is_listed {
            self.waiting.extend(std::mem::take(&mut self.results).into_keys());
        }
    }

    /// Sums up the results of the members. Returns `None` if none of them was paged.
    fn result(&self) -> Option<PageResult> {
        let results = || self.results.values().copied();
        let [reached, of] = [results().filter(|result| result.is_accepted()).count(), self.results.len()]
            .map(|count| u8::try_from(count).expect("`@all` pages at most 100 members"));
        let sum = match reached {
            0 => results().min_by_key(|result| result.is_unreachable()),
            _ if reached == of => Some(PageResult::Accepted),
            _ => Some(PageResult::Partly { reached, of }),
        }?;
        Some(results().flat_map(PageResult::failed_channels).fold(sum, PageResult::despite))
    }
}

/// What [`Dispatcher::begin_pages`] has begun, and what the room's other steps wait for.
#[derive(Debug, Default)]
pub(super) struct Dispatch {
    /// The new pages, which a majority must confirm.
    pub pages: Vec<(PageId, PageRequest)>,
    /// When bundling lets the next page go out, or `None` if none was postponed.
    pub paused_until: Option<Millis>,
    /// Whether a page must wait because the limit on concurrent pages, which the room shares with others, is reached.
    pub needs_slot: bool,
    pub reasons: Vec<PageReason>,
}

/// How a page has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum PageEnd {
    /// The page's command, if any, has ended, and every push was tried.
    Sent,
    /// The page was not needed any more.
    Obsolete,
    /// No majority confirmed the page, or it failed while this replica stopped leading. Its steps are still to be taken.
    Abandoned,
}

impl Dispatcher {
    pub fn next_id(&mut self) -> PageId {
        self.last_id.0 += 1;
        self.last_id
    }

    pub fn page(&mut self, id: PageId) -> Option<&mut OpenPage> {
        self.pages.get_mut(&id)
    }

    /// Returns whether a page is in flight, and no channel has accepted it.
    pub fn is_unaccepted(&self, id: PageId) -> bool {
        self.pages.get(&id).is_some_and(|page| !page.report.result.is_accepted())
    }

    /// Returns whether a room can have pages that wait for its own limit.
    pub fn is_crowded(&self, room: AccountId) -> bool {
        self.pages_of(room).count() >= ROOM_PAGES_MAX
    }

    pub fn past_deadline(&self, now: Instant) -> Vec<PageId> {
        let late = self.pages.iter().filter(|(_, page)| page.phones.deadline.is_some_and(|deadline| deadline <= now));
        late.map(|(id, _)| *id).collect()
    }

    /// Returns the room's steps whose pages have begun. Other steps can still be bundled with new ones.
    pub fn begun_steps(&mut self, room: AccountId) -> BTreeSet<Step> {
        if self.broadcasts.get(&room).is_some_and(|broadcast| broadcast.open == 0 && broadcast.ended.is_empty()) {
            self.broadcasts.remove(&room);
        }
        let for_all = self.broadcasts.get(&room).map(|broadcast| &broadcast.steps);
        self.pages_of(room).map(|page| &page.steps).chain(for_all).flatten().copied().collect()
    }

    /// Returns how many more pages may begin, either in the listed rooms or in the others.
    pub fn free_slots(&self, is_listed: bool) -> usize {
        PAGES_MAX / 2 - self.pages.values().filter(|page| page.has_slot() && page.is_listed() == is_listed).count()
    }

    /// Begins a page for each account in `plan`, but at most `slots`. An account that this room is paging, or has paged recently, must
    /// wait unless an incident is more urgent, so that its incidents are bundled into one later page.
    pub fn begin_pages(
        &mut self,
        room: AccountId,
        work: &DueWork,
        mut plan: Plan,
        is_listed: bool,
        slots: usize,
        now: Millis,
    ) -> Dispatch {
        if !plan.steps_for_all.is_empty() {
            let waiting = work.everyone.iter().copied().collect();
            let new = Broadcast {
                steps: plan.steps_for_all,
                waiting,
                open: 0,
                ended: BTreeMap::new(),
                results: BTreeMap::new(),
                urgency: None,
                is_listed,
            };
            match self.broadcasts.entry(room) {
                Entry::Vacant(vacant) => _ = vacant.insert(new),
                Entry::Occupied(begun) => begun.into_mut().join_if_more_urgent(new, work),
            }
        }
        if let Some(broadcast) = self.broadcasts.get_mut(&room) {
            broadcast.set_listed(is_listed);
        }
        let waiting_for_all = self.broadcasts.get(&room).into_iter().flat_map(|broadcast| &broadcast.waiting);
        let accounts: BTreeSet<AccountId> = plan.steps.keys().chain(waiting_for_all).copied().collect();
        let mut dispatch = Dispatch::default();
        for account in accounts {
            // When a page of this room ends, the room is looked at again.
            if self.pages_of(room).filter(|page| page.has_slot()).count() >= ROOM_PAGES_MAX {
                break;
            }
            let mut steps = plan.steps.remove(&account).unwrap_or_default();
            let for_all = self.broadcasts.get(&room).filter(|broadcast| broadcast.waiting.contains(&account));
            let due = steps.iter().chain(for_all.into_iter().flat_map(|broadcast| &broadcast.steps));
            let Some((incident, wait)) = self.first_to_ring(room, work, account, due, now) else { continue };
            if let Some((until, pause)) = wait {
                dispatch.paused_until = Some(dispatch.paused_until.map_or(until, |other| other.min(until)));
                dispatch.reasons.push(PageReason::Paused { room, account, incident, pause, until, now });
                continue;
            }
            if dispatch.pages.len() >= slots {
                dispatch.needs_slot = true;
                break;
            }
            // A test takes nothing along, or repeated tests would undo the bundling.
            let urgency = urgency_of(work, incident);
            let is_test = urgency == Urgency::Test && steps.iter().any(|step| step.incident == incident);
            steps.retain(|step| !is_test || urgency_of(work, step.incident) == Urgency::Test);
            let mut request = PageRequest { room, room_name: work.room.clone(), account, steps: steps.clone() };
            let mut is_in_broadcast = false;
            if let Some(broadcast) = self.broadcasts.get_mut(&room)
                && !is_test
                && broadcast.waiting.remove(&account)
            {
                is_in_broadcast = true;
                broadcast.open += 1;
                request.steps.extend(&broadcast.steps);
            }
            let escalate = Duration::from_millis(work.schedule.paging.escalate.millis());
            let mut page = OpenPage {
                is_in_broadcast,
                has_broadcast_steps: is_in_broadcast,
                ..OpenPage::new(request.clone(), steps, escalate, is_listed)
            };
            page.report.order.clone_from(&plan.order);
            let id = self.next_id();
            page.report.urgency =
                request.steps.iter().filter_map(|step| work.urgencies.get(&step.incident)).max().copied();
            dispatch.reasons.push(PageReason::Due { id, room, account, incident, urgency, now });
            self.pages.insert(id, page);
            dispatch.pages.push((id, request));
        }
        dispatch
    }

    pub fn begin_retry(&mut self, request: PageRequest, method: ContactMethod, escalate: Duration) -> PageId {
        let id = self.next_id();
        let steps = request.steps.clone();
        self.pages.insert(id, OpenPage { retry: Some(method), ..OpenPage::new(request, steps, escalate, true) });
        id
    }

    /// Returns whether a room has steps whose results are not known yet.
    pub fn is_paging(&self, room: AccountId) -> bool {
        self.broadcasts.contains_key(&room) || self.pages_of(room).next().is_some()
    }

    /// Returns a room's pages that have failed at a service, and wait for another channel.
    pub fn stalled_pages(&self, room: AccountId, method: ContactMethod) -> impl Iterator<Item = (PageId, &OpenPage)> {
        self.pages.iter().map(|(id, page)| (*id, page)).filter(move |(_, page)| {
            let has_ended_there =
                page.phones.results.contains_key(&Channel::Phone(method)) && !page.phones.methods.contains(&method);
            page.request.room == room && has_ended_there && !page.report.result.is_accepted()
        })
    }

    /// Frees the slot of a page. Returns the page, and the entries that log its steps.
    pub fn end_page(&mut self, id: PageId, end: PageEnd, now: Millis) -> Option<(OpenPage, Vec<LeaderEntry>)> {
        let mut page = self.pages.remove(&id)?;
        let PageRequest { room, account, .. } = page.request;
        let mut records = Vec::new();
        if page.retry.is_some() {
            self.counts.done += u64::from(page.report.result.is_accepted());
        } else if end == PageEnd::Sent {
            if page.report.result.is_accepted() {
                page.report.result =
                    page.phones.results.values().copied().fold(page.report.result, PageResult::despite);
                self.counts.done += 1;
                page.report.order.clear();
            } else {
                self.counts.failed += 1;
            }
            records = step_records(&page.report, &page.steps);
        }
        if page.is_in_broadcast {
            let broadcast = self.broadcasts.get_mut(&room).expect("a broadcast is kept while it has pages in flight");
            broadcast.open -= 1;
            match end {
                PageEnd::Sent if page.has_broadcast_steps => {
                    let urgency = page.report.urgency.unwrap_or(Urgency::Person);
                    broadcast.urgency = broadcast.urgency.into_iter().chain(page.report.urgency).min();
                    let has_failed = !page.report.result.is_accepted();
                    broadcast.ended.insert(account, BundlingPause { account, since: now, urgency, has_failed });
                    if page.report.is_listed == broadcast.is_listed {
                        broadcast.results.insert(account, page.report.result);
                    } else {
                        broadcast.waiting.insert(account);
                    }
                }
                PageEnd::Abandoned => {
                    broadcast.waiting.insert(account);
                }
                PageEnd::Sent | PageEnd::Obsolete => {}
            }
            if broadcast.open == 0 && broadcast.waiting.is_empty() {
                if let Some(result) = broadcast.result() {
                    let report = PageReport {
                        account: room,
                        result,
                        is_listed: broadcast.is_listed,
                        is_online: false,
                        order: Vec::new(),
                        urgency: broadcast.urgency,
                    };
                    records.extend(step_records(&report, &broadcast.steps));
                }
                self.broadcasts.remove(&room);
            }
        }
        Some((page, records.into_iter().map(|record| LeaderEntry { room, record }).collect()))
    }

    /// Forgets the steps for `@all` that have no page in flight, in one room or in all. They are not logged, so they are taken again.
    pub fn abandon_broadcasts(&mut self, only: Option<AccountId>) {
        self.broadcasts.retain(|room, broadcast| broadcast.open > 0 || only.is_some_and(|only| only != *room));
    }

    /// Returns the most urgent of the `due` incidents that may ring now, or else the one that waits least, with the end of its pause.
    /// Returns `None` if all wait for a page in flight.
    fn first_to_ring<'a>(
        &self,
        room: AccountId,
        work: &DueWork,
        account: AccountId,
        due: impl Iterator<Item = &'a Step>,
        now: Millis,
    ) -> Option<(MessageId, Option<(Millis, BundlingPause)>)> {
        let in_flight = self.pages_of(room).filter(|page| page.request.account == account);
        let in_flight = Vec::from_iter(in_flight.map(|page| page.report.urgency.unwrap_or(Urgency::Person)));
        let logged = work.pauses.iter().filter(|pause| [account, room].contains(&pause.account));
        let not_yet_logged = self.broadcasts.get(&room).and_then(|broadcast| broadcast.ended.get(&account));
        let pauses = Vec::from_iter(logged.chain(not_yet_logged).filter(|pause| !is_in_future(pause.since, now)));
        let full = work.schedule.paging.bundling_millis();
        let wait_of = |id: MessageId| {
            let millis = if work.after_failure.contains(&id) { full.min(SHORT_PAUSE_MILLIS) } else { full };
            let ends =
                pauses.iter().filter_map(|pause| Some((pause.holds_until(urgency_of(work, id), millis)?, **pause)));
            ends.filter(|(until, _)| *until > now).max_by_key(|(until, _)| *until)
        };
        due.map(|step| step.incident)
            .filter(|id| !in_flight.iter().any(|page| page.holds(urgency_of(work, *id))))
            .map(|id| (id, wait_of(id)))
            .min_by_key(|(id, wait)| (wait.map(|(until, _)| until), Reverse(urgency_of(work, *id))))
    }

    fn pages_of(&self, room: AccountId) -> impl Iterator<Item = &OpenPage> {
        self.pages.values().filter(move |page| page.request.room == room && page.retry.is_none())
    }
}
