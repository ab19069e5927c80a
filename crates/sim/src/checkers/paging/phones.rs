//! Compares the acknowledgements from phones with the taps that really happened, and counts the connections to the services.
//!
//! Holds: A tap on a phone acknowledges only what its page listed or counted, and at most once, even if the leader has changed.

use std::collections::BTreeMap;

use chat::pager::{ContactMethod, PageResult, ServiceFailure};

use super::{Channel, HANDLED_MAX, Pager, Paging, SentPage};
use crate::checkers::ensure;
use crate::checkers::model::{Model, PhonePage, Step};
use crate::oncall::SERVICES;
use crate::world::Time;

#[derive(Default)]
pub struct Phones {
    /// The open connections of each process to each service, and when all were last in use.
    connections: BTreeMap<(String, ContactMethod), (usize, Option<Time>)>,
    /// When each process last had as many commands as it may.
    pub commands_full_at: BTreeMap<String, Time>,
    /// The commands that have just ended.
    pub ended_commands: Vec<(Pager, Time)>,
    taps: Vec<Tap>,
}

struct Tap {
    account: u64,
    incidents: Vec<u64>,
    /// The incidents that it has not acknowledged yet.
    unused: Vec<u64>,
}

fn connections_max(method: ContactMethod) -> usize {
    if method == ContactMethod::Pushover { 2 } else { 8 }
}

/// Returns whether Pushover has answered with a status from 400 to 499.
pub fn is_final_refusal(result: &PageResult) -> bool {
    use ServiceFailure::{InvalidKey, InvalidToken, Quota};
    matches!(result, PageResult::Service(ContactMethod::Pushover, InvalidKey | InvalidToken | Quota))
}

impl Paging {
    /// A process that starts with an old copy of its disk has the name of an earlier one, but not its connections.
    pub(super) fn forget_connections(&mut self, pager: Pager) {
        for method in SERVICES {
            self.phones.connections.entry((pager.origin(), method)).and_modify(|(open, _)| *open = 0);
        }
    }

    pub fn check_call(&mut self, pager: Pager, method: ContactMethod) {
        let (open, _) = self.phones.connections.entry((pager.origin(), method)).or_default();
        *open += 1;
        ensure!(
            Services,
            pager.is_configured && *open <= connections_max(method),
            "{pager:?} opens connection {open} to {method}"
        );
    }

    /// Returns whether a page can have failed without a call since a time: for lack of a connection, or to spare ntfy's limits.
    pub(super) fn may_have_skipped(&self, pager: Pager, channel: Channel, since: Time) -> bool {
        let spares_ntfy = self.reasons.has_skipped(Some(pager), None, since);
        self.was_busy(pager, channel, since) || channel == Channel::Phone(ContactMethod::Ntfy) && spares_ntfy
    }

    pub fn record_answer(&mut self, now: Time, pager: Pager, method: ContactMethod) {
        let (open, busy_at) = self.phones.connections.get_mut(&(pager.origin(), method)).expect("it was called");
        if *open == connections_max(method) {
            *busy_at = Some(now);
        }
        *open -= 1;
    }

    /// Returns whether a page can have waited for a connection or a command since a time. It then begins late, or fails without a call.
    pub(super) fn was_busy(&self, pager: Pager, channel: Channel, since: Time) -> bool {
        let Channel::Phone(method) = channel else {
            let was_full =
                self.phones.commands_full_at.get(&pager.origin()).is_some_and(|at| at + HANDLED_MAX >= since);
            return channel == Channel::Command && (was_full || self.are_commands_full(pager));
        };
        let known = self.phones.connections.get(&(pager.origin(), method));
        known.is_some_and(|(open, busy_at)| *open == connections_max(method) || *busy_at >= Some(since))
    }

    /// Returns the channels that a step in a listed room certainly has for an account.
    pub(super) fn channels_for(&self, model: &Model, account: u64, step: &Step) -> Vec<Channel> {
        let phones = SERVICES.into_iter().filter(|method| model.has_phone_since(account, method.as_str(), step.since));
        phones.map(Channel::Phone).chain(self.has_command.then_some(Channel::Command)).collect()
    }

    /// Returns whether a page may be logged. One to a person with phones need not outwait its other channels once it is accepted.
    pub(super) fn has_ended(&self, model: &Model, page: &SentPage) -> bool {
        // Its retries have later ids.
        let counts = |pager, room, account, id| {
            (pager, room, account) == (page.pager, page.room, page.account) && id >= page.id.0
        };
        let retries = self.retries.iter().filter(|one| counts(one.pager, one.room, one.account, one.id.0));
        let own = retries
            .chain([page])
            .flat_map(|one| &one.outcomes)
            .filter(|(channel, _)| !channel.is_push())
            .map(|(_, outcome)| outcome);
        let attempts = self
            .attempts
            .iter()
            .filter(|one| counts(one.leader, one.request.room.0, one.request.account.0, one.id.page));
        let mut outcomes = own.chain(attempts.flat_map(|one| &one.outcomes));
        page.running.is_empty()
            || model.contacts.owners.values().any(|owners| owners.contains(&page.account))
                && outcomes.any(|one| *one == PageResult::Accepted)
    }

    pub fn record_tap(&mut self, account: u64, incidents: &[u64]) {
        self.phones.taps.push(Tap { account, incidents: incidents.to_vec(), unused: incidents.to_vec() });
    }

    pub(super) fn check_tap(&mut self, page: &PhonePage, acknowledged: &[u64]) {
        let is_meant = |tap: &&mut Tap| tap.account == page.account && tap.incidents == page.incidents;
        let mut taps = Vec::from_iter(self.phones.taps.iter_mut().filter(is_meant));
        ensure!(Taps, !taps.is_empty(), "nobody has tapped {page:?}");
        for id in acknowledged {
            ensure!(
                Taps,
                taps[0].incidents.contains(id),
                "a tap on {page:?} acknowledges {id}, which the phone did not show"
            );
            let unused = taps.iter_mut().find_map(|tap| tap.unused.extract_if(.., |unused| unused == id).next());
            ensure!(Taps, unused.is_some(), "one tap on {page:?} acknowledges {id} twice");
        }
        self.count(if acknowledged.is_empty() { "taps_without_effect" } else { "taps" });
    }
}
