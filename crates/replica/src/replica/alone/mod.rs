//! Pages for the alerts that no replica within reach can store. `chat/src/pager/alone` has the rules, and defines the terms.
//!
//! ```text
//!  an alert cannot be stored  ->  it is kept  -+->  this replica logs it  (replay)  -+->  the kept copies are deleted
//!                                 (journal)    +->  a peer logs it        (offers)  -+
//!                                              +->  30 seconds pass  ->  the pager works on a draft  ->  its pages and taps are kept too
//!                                                   (outage)             (draft)
//! ```
//!
//! The three ways run side by side, and any of them may be repeated. So an alert can page twice, but is not lost.

mod context;
pub mod draft;
mod journal;
pub(super) mod keepers;
pub(super) mod messages;
mod offers;
mod outage;
mod replay;
#[cfg(test)]
mod tests;

use std::time::{Duration, Instant};

use chat::{Command, DraftChange, DraftScope, Feature, KeptEntry, Millis, Text};
use plainsong_consensus::ReplicaId;

use super::context::Context;
use super::events::Action;
use super::paging::cluster_watch;
use super::tasks::{LeaderTask, TaskReply};
use crate::machine::format_of;
use crate::session::Recoveries;
use crate::wire::PeerLine;
use crate::wire::paging::PagingLine;
pub use context::ALONE_AFTER;
use context::{Cx, Source, now};
use journal::Journal;
pub(crate) use journal::Refusal;
pub use messages::{KEPT_BYTES_MAX, KeptAction, KeptEvent, KeptId};
use offers::Offers;
pub use offers::offer_time;
use outage::{Outage, TAPS_TIME};
use replay::{Progress, Replay};

/// The pause after this replica has failed to log what it has kept.
const REPLAY_PAUSE: Duration = Duration::from_secs(1);
/// While kept entries are being logged at least this often, nothing is paged alone.
const PROGRESS_MAX: Duration = Duration::from_secs(3);
/// The most offers of peers that are logged at a time.
const GUESTS_MAX: usize = 4;

/// Keeps entries, gets them into the log, and decides when the pager works on a draft.
#[derive(Debug)]
pub(crate) struct Alone {
    journal: Journal,
    outage: Outage,
    /// When the outage began in which the oldest entry was kept.
    gap_began: Option<Millis>,
    offers: Offers,
    replays: Vec<Replay>,
    /// When this replica may next try to log its journal.
    next_replay: Instant,
    last_progress: Option<Instant>,
    /// Whether the peers were last told to expect entries that spare pages.
    has_announced: bool,
}

impl Alone {
    pub fn new(now: Instant) -> Self {
        Self {
            journal: Journal::default(),
            outage: Outage::default(),
            gap_began: None,
            offers: Offers::new(now),
            replays: Vec::new(),
            next_replay: now,
            last_progress: None,
            has_announced: false,
        }
    }

    /// Keeps a monitor's request for a listed room. Returns the file that is being written for it, if any.
    pub fn keep_alert(
        &mut self,
        cx: &mut Cx<'_>,
        command: Command,
        recoveries: Recoveries,
    ) -> Result<Option<KeptId>, Refusal> {
        let is_listed = |entry: &KeptEntry| entry.alert().is_some_and(|alert| cx.paging_setups.is_listed(alert.room));
        let entry = KeptEntry::new(now(cx), command).map(KeptEntry::late).filter(is_listed).ok_or(Refusal::NoAlert)?;
        let entry = if recoveries == Recoveries::Revocable { entry.revocable() } else { entry };
        if self.journal.is_empty() {
            log::warn!("no replica within reach can store alerts, so this one keeps them");
        }
        let admitted = self.journal.admit(entry.clone(), cx.settings.me, cx.now.at)?;
        if admitted.is_new {
            cx.replica().change_draft(None, DraftChange::Kept(entry));
        }
        self.advance(cx);
        Ok(admitted.file)
    }

    /// Keeps a page or a tap that the draft has taken.
    pub fn keep(&mut self, cx: &mut Cx<'_>, entry: KeptEntry) {
        if self.journal.admit(entry, cx.settings.me, cx.now.at).is_ok() {
            self.advance(cx);
        }
    }

    pub fn on_loaded(&mut self, cx: &mut Cx<'_>, files: Vec<(KeptId, String)>, last_entry: Millis) {
        self.outage.leader_heard = last_entry;
        self.journal.load(files, now(cx), cx.now.at);
        self.advance(cx);
    }

    pub fn on_offer_ended(&mut self, cx: &mut Cx<'_>, is_taken: bool) {
        if let Some(taken) = self.offers.end(is_taken, cx.now.at) {
            self.outage.on_proof(cx.now.at);
            self.journal.remove(&taken);
        }
        self.advance(cx);
    }

    pub fn on_offered(&mut self, cx: &mut Cx<'_>, number: u64, mut entries: Vec<KeptEntry>) {
        offers::drop_outdated_gap(&mut entries, now(cx));
        let can_serve = outage::is_served(cx) && !cx.is_stopping;
        if !can_serve || entries.is_empty() || self.replays.len() > GUESTS_MAX {
            return act(cx, KeptAction::Answer(number, can_serve && entries.is_empty()));
        }
        self.replays.push(Replay::new(Source::Peer(number), entries.into_iter().map(|entry| (None, entry)).collect()));
        self.advance(cx);
    }

    /// Closes the draft, because the cluster has stored something. That may be a kept alert whose write had been hanging.
    pub fn on_state_changed(&mut self, cx: &mut Cx<'_>) {
        self.last_progress = Some(cx.now.at);
        self.outage.observe(cx);
        self.advance(cx);
    }

    pub fn on_link_up(&self, cx: &mut Cx<'_>, peer: ReplicaId) {
        if self.has_announced {
            tell(cx, peer, true);
        }
    }

    fn advance(&mut self, cx: &mut Cx<'_>) {
        self.announce(cx);
        self.advance_replays(cx);
        self.announce(cx);
        self.advance_offers(cx);
        self.advance_draft(cx);
        for action in self.journal.take_actions() {
            act(cx, action);
        }
    }

    /// Lets the leader wait for kept pages, taps and recoveries, so that it wakes nobody again.
    fn announce(&mut self, cx: &mut Cx<'_>) {
        let spares_pages = self.journal.spares_pages()
            || self.replays.iter().any(|replay| replay.source != Source::Own && replay.spares_pages());
        if std::mem::replace(&mut self.has_announced, spares_pages) != spares_pages {
            let (me, at) = (cx.id(), cx.now.at);
            cx.replica().draft.expect_entries(me, spares_pages, at);
            for peer in cx.cluster.links.ids() {
                tell(cx, peer, spares_pages);
            }
        }
    }

    fn advance_replays(&mut self, cx: &mut Cx<'_>) {
        let is_idle = self.replays.iter().all(|replay| replay.source != Source::Own);
        // Disks that have just stopped hanging count as slow for a while.
        let can_store = outage::is_served(cx) || self.is_progressing(cx.now.at);
        if is_idle && !self.journal.is_empty() && self.next_replay <= cx.now.at && can_store {
            let unlogged = self.journal.unlogged().map(|(id, entry)| (Some(id.clone()), entry.clone()));
            let gap = self.gap(cx).map(|gap| (None, gap));
            self.replays.push(Replay::new(Source::Own, unlogged.chain(gap).collect()));
        }
        for mut replay in std::mem::take(&mut self.replays) {
            let (logged, progress) = replay.advance(cx);
            self.journal.mark_logged(&logged);
            match (progress, replay.source) {
                (Progress::Waits, _) => self.replays.push(replay),
                (Progress::Done, Source::Own) => {
                    log::info!("what this replica had kept is in the log");
                    self.journal.remove_logged();
                }
                (Progress::Failed, Source::Own) => self.next_replay = cx.now.at + REPLAY_PAUSE,
                (end, Source::Peer(number)) => act(cx, KeptAction::Answer(number, end == Progress::Done)),
            }
        }
    }

    fn advance_offers(&mut self, cx: &mut Cx<'_>) {
        let at = cx.now.at;
        let needs_peer = if self.journal.is_empty() {
            cx.cluster.was_in_contact && self.outage.is_worth_asking(at)
        } else {
            cx.destination().is_none() || self.journal.has_waited(REPLAY_PAUSE, at) && !self.is_progressing(at)
        };
        let Some(peer) = self.offers.next_peer(cx).filter(|_| needs_peer) else { return };
        let (mut ids, mut entries) = (Vec::new(), Vec::new());
        if self.offers.may_carry(self.journal.bytes()) {
            (ids, entries) = self.journal.entries().map(|(id, entry)| (id.clone(), entry.clone())).unzip();
            entries.extend(self.gap(cx));
        }
        self.offers.begin(peer, ids);
        act(cx, KeptAction::Offer(peer, entries));
    }

    fn is_progressing(&self, now: Instant) -> bool {
        self.last_progress.is_some_and(|time| now < time + PROGRESS_MAX)
    }

    fn gap(&self, cx: &Cx<'_>) -> Option<KeptEntry> {
        self.journal.gap(cx.id(), self.gap_began, now(cx))
    }

    fn advance_draft(&mut self, cx: &mut Cx<'_>) {
        let at = cx.now.at;
        let scope = DraftScope {
            pages_open: self.outage.goes_on_alone(cx),
            pages_kept: self.journal.has_overdue_alert(at),
            has_restarted: !cx.cluster.was_in_contact,
            is_outdated: self.outage.is_outdated(now(cx)),
        };
        let is_needed = self.outage.reads_taps_alone(cx) || self.journal.has_overdue_alert(at + TAPS_TIME);
        let may_page = !cx.is_stopping && !is_removed(cx) && !self.is_progressing(at);
        if cx.draft.is_open() && (!is_needed || !may_page || cx.draft.is_full()) {
            let lacks_peer = cx.cluster.addresses().keys().any(|id| *id != cx.id() && !cx.cluster.links.contains(*id));
            cx.replica().draft.close(lacks_peer, at);
        }
        if !is_needed || !may_page {
            return;
        }
        if !cx.draft.is_open() {
            log::warn!(
                "no majority stores anything, so this replica pages alone once that has lasted {} seconds",
                ALONE_AFTER.as_secs()
            );
            let entries = Vec::from_iter(self.journal.entries().map(|(_, entry)| entry.clone()));
            cx.replica().open_draft(scope, entries);
        }
        cx.replica().draft.set_scope(scope);
        if let Some(room) = cx.settings.cluster_room.clone()
            && self.outage.take_due_report(cx, cluster_watch::delay(cx))
        {
            let text = Text::from_stored(&cluster_watch::describe_outage(cx));
            cx.replica().change_draft(None, DraftChange::Outage(room, text));
        }
    }
}

impl LeaderTask for Alone {
    type Tag = Source;

    fn tick(&mut self, cx: &mut Cx<'_>) {
        self.outage.observe(cx);
        if self.journal.is_empty() {
            self.gap_began = self.outage.began(cx);
        }
        // A leader whose disks still take an entry now and then must page for that.
        if outage::lacks_majority(cx) || cx.draft.is_open() {
            let at = cx.now.at;
            cx.replica().draft.renew_expected(at);
        }
        self.journal.expire(cx.now.at);
        self.advance(cx);
    }

    fn on_reply(&mut self, cx: &mut Cx<'_>, source: Source, reply: TaskReply) {
        let is_logged = matches!(reply, TaskReply::Outcome(_));
        if is_logged {
            self.last_progress = Some(cx.now.at);
            self.outage.observe(cx);
        }
        let replay = self.replays.iter_mut().find(|replay| replay.source == source);
        replay.expect("a replay lasts until its writes have ended").on_reply(is_logged);
        self.advance(cx);
    }
}

fn act(cx: &mut Cx<'_>, action: KeptAction) {
    cx.act(Action::Kept(Box::new(action)));
}

/// The previous release does not know this line.
fn tell(cx: &mut Cx<'_>, peer: ReplicaId, has_entries: bool) {
    if cx.formats.is_read_by(peer, format_of(Feature::PagingAlone)) {
        cx.send_to_peer(peer, PeerLine::Paging(Box::new(PagingLine::Kept(has_entries))));
    }
}

fn is_removed(cx: &Context) -> bool {
    cx.node.log().membership().is_some_and(|(_, membership)| membership.is_dismissed(cx.settings.me))
}
