//! Verifies the reasons for which a replica says that it sends, delays or skips a page.
//!
//! A check is *excused* if a fault leaves its result open, and only while that fault lasts. Both kinds are counted, and a run of many seeds
//! fails if it excuses too many.
//!
//! Holds: What is more urgent than a person's last page rings at once.

use std::collections::BTreeMap;

use chat::pager::{BundlingPause, ServiceFailure, Urgency};
use plainsong_replica::replica::paging::channels::{CallAnswer, CallResult};
use plainsong_replica::replica::paging::{PageId, PageReason};

use super::{Pager, Paging, SentPage};
use crate::checkers::ensure;
use crate::checkers::model::{Incident, LoggedStep, Model, Report, Target};
use crate::oncall::COMMAND_ROOMS;
use crate::world::Time;

/// The longest pause after a failed page or before a test, in milliseconds.
const SHORT_PAUSE_MAX: u64 = 10_000;

#[derive(Default)]
pub struct Reasons {
    /// Why each page of each process has begun.
    due: BTreeMap<(String, PageId), Due>,
    /// The urgency that each entry, by room and id, has logged for a step to `@all`. It is the lowest among the members' pages.
    urgencies_for_all: BTreeMap<(u64, u64), Urgency>,
    /// The last entry in the state from which each process has last read its due work. After a restart, that can be old.
    read_as_of: BTreeMap<String, u64>,
    ntfy: BTreeMap<String, NtfyLimits>,
}

#[derive(Clone, Copy, Debug)]
struct Due {
    room: u64,
    account: u64,
    incident: u64,
    urgency: Urgency,
    /// The time that the leader has gone by, and the true one.
    clock: u64,
    at: Time,
}

/// What ntfy has told one process.
#[derive(Debug, Default)]
struct NtfyLimits {
    /// Until when it has had each cause to spare ntfy.
    causes: BTreeMap<ServiceFailure, Time>,
    /// When it last did so, for each of them.
    skipped_at: BTreeMap<ServiceFailure, Time>,
}

impl Reasons {
    /// Returns when a process has decided on a page. That can be long before it gets a connection.
    pub fn decided_at(&self, pager: Pager, page: PageId) -> Option<Time> {
        self.due.get(&(pager.origin(), page)).map(|due| due.at)
    }

    /// Returns whether a process, or any, has skipped a page to ntfy since a time, for this cause or for any.
    pub fn has_skipped(&self, pager: Option<Pager>, cause: Option<ServiceFailure>, since: Time) -> bool {
        let processes = self.ntfy.iter().filter(|(origin, _)| pager.is_none_or(|pager| pager.origin() == **origin));
        processes
            .flat_map(|(_, limits)| &limits.skipped_at)
            .any(|(why, at)| *at >= since && cause.is_none_or(|cause| cause == *why))
    }
}

/// Returns the urgencies that an incident has had since the entry `since`. The model does not know which members pass for programs.
pub(super) fn urgencies(incident: &Incident, since: u64) -> Vec<Urgency> {
    if incident.alert.is_none() {
        let is_test = incident.steps.iter().any(|step| step.named == Some(incident.sender));
        return [Urgency::Unrated, Urgency::Person].into_iter().chain(is_test.then_some(Urgency::Test)).collect();
    }
    let words =
        incident.severity.replaced_after(since).cloned().chain([incident.severity.at(since), incident.severity.now()]);
    words.map(|word| Urgency::from_token(&word).unwrap_or(Urgency::Unrated)).collect()
}

/// Returns whether an incident must wait after a page.
fn must_wait(incident: Urgency, page: Urgency) -> bool {
    page == Urgency::Person || incident == page || Urgency::Test < incident && incident < page
}

impl Paging {
    /// Counts a check of this kind, and returns `is_excused`.
    pub fn count_check(&mut self, kind: &str, is_excused: bool) -> bool {
        self.count(&format!("{}_{kind}", if is_excused { "excused" } else { "checked" }));
        is_excused
    }

    pub(super) fn record_urgency(&mut self, model: &Model, id: u64, logged: &LoggedStep, report: &Report) {
        if let Some(urgency) = report.urgency.filter(|_| logged.target == Target::All) {
            let room = model.paging.incident(logged.incident).expect("it was logged").room;
            self.reasons.urgencies_for_all.insert((room, id), urgency);
        }
    }

    pub fn record_due_work(&mut self, pager: Pager, as_of: u64) {
        self.reasons.read_as_of.insert(pager.origin(), as_of);
    }

    /// Records an answer of ntfy. It begins or ends a cause to spare it.
    pub fn record_ntfy_answer(&mut self, now: Time, pager: Pager, answer: &CallResult) {
        let (cause, lasts) = match answer {
            Ok(CallAnswer::Quota { remaining, .. }) => (ServiceFailure::Reserved, *remaining == 0),
            Ok(_) => (ServiceFailure::InvalidToken, false),
            Err(ServiceFailure::InvalidToken) => (ServiceFailure::InvalidToken, true),
            Err(_) => return,
        };
        let until = self.reasons.ntfy.entry(pager.origin()).or_default().causes.entry(cause).or_default();
        *until = if lasts { Time::MAX } else { (*until).min(now + super::HANDLED_MAX) };
    }

    pub fn check_reason(&mut self, model: &Model, at: Time, pager: Pager, reason: &PageReason) {
        match *reason {
            PageReason::Due { id, room, account, incident, urgency, now } => {
                let incident = model.paging.incident(incident.0).expect("it is committed");
                // The lowest urgency passes no pause. It is that of a step that is over.
                let is_true = urgency == Urgency::Info || urgencies(incident, incident.id).contains(&urgency);
                ensure!(Bundling, is_true, "{reason:?} is not true of {incident:?}");
                let due = Due { room: room.0, account: account.0, incident: incident.id, urgency, clock: now.0, at };
                self.reasons.due.insert((pager.origin(), id), due);
            }
            PageReason::Paused { room, account, incident, pause, until, now } => {
                let incident = model.paging.incident(incident.0).expect("it is committed");
                ensure!(Bundling, [account, room].contains(&pause.account) && now < until, "{reason:?} is no pause");
                self.check_delay(model, at, pager, incident, pause, until.0);
            }
            // It applies only to test pages from the phone guide.
            PageReason::SparesNtfy(ServiceFailure::RateLimit) => {}
            PageReason::SparesNtfy(cause) => {
                let limits = self.reasons.ntfy.entry(pager.origin()).or_default();
                ensure!(
                    Services,
                    limits.causes.get(&cause) >= Some(&at),
                    "{pager:?} skips a page for {cause:?} after {limits:?}"
                );
                limits.skipped_at.insert(cause, at);
            }
        }
    }

    /// Checks that a page has started this pause, that it is not too long, and that the incident is no more urgent.
    fn check_delay(
        &mut self,
        model: &Model,
        at: Time,
        pager: Pager,
        incident: &Incident,
        pause: BundlingPause,
        until: u64,
    ) {
        let room = incident.room;
        let has_page =
            self.reasons.due.values().any(|due| due.room == room && [room, due.account].contains(&pause.account.0));
        let read =
            self.committed_before(at.saturating_sub(super::HANDLED_MAX)).min(self.reasons.read_as_of[&pager.origin()]);
        let full = model.paging.longest_escalate(room, read) / 5;
        let longest = if pause.has_failed { full.min(SHORT_PAUSE_MAX) } else { full };
        ensure!(
            Bundling,
            has_page && until <= pause.since.0 + longest,
            "{} waits for {pause:?} until {until}",
            incident.id
        );
        if urgencies(incident, read.max(incident.id)).into_iter().any(|urgency| must_wait(urgency, pause.urgency)) {
            self.count_check("delays", false);
            return;
        }
        // A step for `@all` that is over waits until the leader finds that out.
        let is_over = incident
            .steps
            .iter()
            .any(|step| step.stopped_by().is_some() && self.targets(model, incident, step, at).contains(&Target::All));
        ensure!(Bundling, self.count_check("delays", is_over), "{incident:?} is more urgent than {pause:?}, and waits");
    }

    /// Checks that a leader has waited after its previous page to an account, unless the new one is more urgent. A clock that jumps
    /// can shorten a pause, so this needs steady clocks.
    pub(super) fn check_pause(&mut self, model: &Model, previous: &SentPage, sent: &SentPage) {
        let [before, due] = [previous, sent].map(|page| self.reasons.due[&(page.pager.origin(), page.id)]);
        let incident = model.paging.incident(due.incident).expect("it is committed");
        let is_listed = COMMAND_ROOMS.contains(&model.rooms.name(sent.room));
        let was_accepted =
            previous.outcomes.iter().any(|(channel, outcome)| channel.is_push() != is_listed && outcome.is_accepted());
        let is_short =
            !was_accepted || due.urgency == Urgency::Test || incident.steps.iter().any(|step| step.follows_failure);
        let full = model.paging.shortest_escalate(sent.room, self.committed_before(before.at), u64::MAX) / 5;
        let pause = if is_short { full.min(SHORT_PAUSE_MAX) } else { full };
        // The previous page can have become more or less urgent while a majority confirmed it, or while other members were paged.
        let for_all = self.reasons.urgencies_for_all.range((sent.room, previous.committed + 1)..(sent.room + 1, 0));
        let mut earlier =
            [previous.urgency, before.urgency].into_iter().chain(for_all.map(|(_, urgency)| *urgency).take(1));
        if earlier.any(|urgency| !must_wait(due.urgency, urgency)) {
            self.count("urgent_pages");
        } else {
            ensure!(
                Bundling,
                due.clock >= before.clock + pause,
                "{due:?} follows {before:?} within {pause} ms: {previous:?}"
            );
            self.count("pauses");
        }
    }
}
