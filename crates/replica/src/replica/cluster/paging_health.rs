//! Combines what the replicas have found out about the channels. Any of them can send a page, so a channel has an *outage* only while it
//! works for none.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use chat::pager::{ContactMethod, ServiceFailure};
use plainsong_consensus::ReplicaId;

use super::paging_setups::PagingSetups;
use crate::wire::paging::{Channel, HealthReport, ServiceState};

/// A failure that can pass is a blip for this long: an outage of 30 seconds, and the probe that finds its end.
const BLIP_MAX: Duration = Duration::from_secs(50);

/// The failure of a channel on all replicas, or of the watchdog.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Outage {
    pub failure: ServiceFailure,
    pub since: Instant,
}

impl Outage {
    pub fn is_lasting(self, now: Instant) -> bool {
        use ServiceFailure::{Certificate, InvalidToken, NotSetUp, Quota, Terms};
        matches!(self.failure, Certificate | InvalidToken | NotSetUp | Quota | Terms) || self.since + BLIP_MAX <= now
    }

    fn continuing(earlier: Option<Self>, failure: ServiceFailure, now: Instant) -> Self {
        Self { failure, since: earlier.map_or(now, |earlier| earlier.since) }
    }
}

#[derive(Debug, Default)]
pub(crate) struct PagingHealth {
    reports: BTreeMap<ReplicaId, HealthReport>,
    pub outages: BTreeMap<Channel, Outage>,
    /// Each failure of a service at a replica that is in reach.
    pub failures: Vec<(ContactMethod, ReplicaId, ServiceFailure)>,
    /// Since when each service that works has been known to.
    pub working_since: BTreeMap<ContactMethod, Instant>,
    pub watchdog: Option<Outage>,
}

impl PagingHealth {
    pub fn report_of(&self, id: ReplicaId) -> Option<&HealthReport> {
        self.reports.get(&id)
    }

    /// Returns whether Pushover has refused the key of the phone with this [`chat::pager::Contact::proven_at`].
    pub fn is_invalid_key(&self, phone: u64) -> bool {
        self.reports.values().any(|report| report.invalid_keys.contains(&phone))
    }

    /// Returns since when every channel that is set up has had an outage.
    pub fn total_outage(&self, setups: &PagingSetups) -> Option<Instant> {
        let configured =
            Channel::ALL.into_iter().filter(|channel| setups.ids().any(|id| setups.has_channel(id, *channel)));
        let starts: Option<Vec<Instant>> = configured.map(|channel| Some(self.outages.get(&channel)?.since)).collect();
        starts?.into_iter().max()
    }

    /// Stores a replica's report. [`Self::update`] must follow.
    pub fn record(&mut self, id: ReplicaId, report: HealthReport, now: Instant) {
        for (method, since) in &mut self.working_since {
            // A short outage can be over before all replicas have noticed it.
            let has_failed = self.reports.get(&id).is_some_and(|earlier| earlier.state(*method).failure().is_some());
            if has_failed && report.state(*method) == ServiceState::Works {
                *since = now;
            }
        }
        self.reports.insert(id, report);
    }

    /// Forgets a peer's report, because its next process may run another release.
    pub fn forget(&mut self, id: ReplicaId) {
        self.reports.remove(&id);
    }

    /// Takes a peer's word for the length of an outage.
    pub fn backdate(&mut self, channel: Channel, length: Duration, now: Instant) {
        if let Some((outage, since)) = self.outages.get_mut(&channel).zip(now.checked_sub(length)) {
            outage.since = outage.since.min(since);
        }
    }

    /// Derives the outages from the replicas that are in reach.
    pub fn update(&mut self, setups: &PagingSetups, is_present: impl Fn(ReplicaId) -> bool, now: Instant) {
        self.reports.retain(|id, _| setups.ids().any(|known| known == *id));
        self.failures.clear();
        for channel in Channel::ALL {
            let replicas = setups.ids().filter(|id| setups.has_channel(*id, channel) && is_present(*id));
            let states = Vec::from_iter(replicas.map(|id| (id, self.state_at(setups, id, channel))));
            let works = states.iter().any(|(_, state)| *state == ServiceState::Works);
            let failure = states.iter().find_map(|(_, state)| state.failure()).filter(|_| !works);
            let earlier = self.outages.remove(&channel);
            self.outages.extend(failure.map(|failure| (channel, Outage::continuing(earlier, failure, now))));
            if let Channel::Phone(method) = channel {
                self.failures.extend(states.iter().filter_map(|(id, state)| Some((method, *id, state.failure()?))));
                if works {
                    self.working_since.entry(method).or_insert(now);
                } else if failure.is_some() {
                    self.working_since.remove(&method);
                }
            }
        }
        let failure = self.reports.iter().find_map(|(id, report)| report.watchdog.filter(|_| is_present(*id)));
        self.watchdog = failure.map(|failure| Outage::continuing(self.watchdog, failure, now));
    }

    fn state_at(&self, setups: &PagingSetups, id: ReplicaId, channel: Channel) -> ServiceState {
        match channel {
            _ if setups.has_problem(id, channel) => ServiceState::Fails(ServiceFailure::NotSetUp),
            // Only a page could show more.
            Channel::Command => ServiceState::Works,
            Channel::Phone(method) => {
                self.reports.get(&id).map_or(ServiceState::Unknown, |report| report.state(method))
            }
        }
    }
}
