//! Checks at the end of a world, with whatever people and phones it has by then, that the verdicts follow an outage of all services.
//!
//! Holds: A listed room that cannot page fails the checks within two minutes, before any alert needs it.

use chat::pager::ServiceFailure::{Broken, Certificate, InvalidToken, NoAnswer};
use plainsong_replica::replica::paging::channels::Content;

use super::services::ServiceState::{self, Fails, Hangs, Unreachable, Works};
use super::{COMMAND_ROOMS, SERVICES};
use crate::checkers::ensure;
use crate::world::{SECOND, Time, World};

const VERDICT_MAX: Time = 120 * SECOND;

impl World {
    /// Stages the outage in some of the worlds in which phones are the only way to page.
    pub(super) fn check_verdicts(&mut self) {
        let can_page_by_phone_only = |host| self.channels_of(host) == ["ntfy", "pushover"];
        if !(0..self.scenario.hosts).all(can_page_by_phone_only) || self.rng.bool() {
            return;
        }
        let faults = [Hangs, Unreachable, Fails(NoAnswer), Fails(Broken), Fails(Certificate), Fails(InvalidToken)];
        let states = SERVICES.map(|_| faults[self.rng.usize(..faults.len())]);
        self.check_verdicts_during(states);
    }

    /// Breaks ntfy and Pushover in these ways, and repairs them.
    pub(super) fn check_verdicts_during(&mut self, states: [ServiceState; 2]) {
        let notified = self.services.notifications.len();
        self.services.is_outage_staged = true;
        for (method, state) in SERVICES.into_iter().zip(states) {
            self.set_service_everywhere(method, state);
        }
        self.await_verdicts("no page can succeed", |_, _, causes| !causes.is_empty());
        self.services.is_outage_staged = false;
        for method in SERVICES {
            self.set_service_everywhere(method, Works);
        }
        let needs_people = |cause: &String| {
            ["does not exist", "nobody", "no phone", "user key"].iter().any(|part| cause.contains(part))
        };
        self.await_verdicts("the services work", |world, room, causes| {
            let (surely, possibly) = world.would_ring(room);
            if causes.is_empty() { possibly } else { !surely && causes.iter().all(needs_people) }
        });
        let page =
            self.services.notifications[notified..].iter().find(|one| matches!(one.content, Content::Page { .. }));
        ensure!(Status, page.is_none(), "a probe has sent {page:?}");
        self.checkers.paging.count("staged_outages");
    }

    /// Returns whether, by the model, an alert would surely ring a phone, and whether it possibly would. Overrides depend on the clocks,
    /// and a Pushover key may be invalid.
    fn would_ring(&self, room: &str) -> (bool, bool) {
        let model = &self.checkers.model;
        let Some(room) = model.rooms.living(room) else { return (false, false) };
        let newest = self.checkers.paging.committed_before(Time::MAX);
        let roster = model.paging.roster(room);
        let members = model.rooms.available_throughout(room, newest, newest + 1);
        let pages_all = !roster.rotation.iter().any(|account| members.contains(account));
        let (mut surely, mut possibly) = (false, false);
        for account in members {
            let [has_ntfy, has_pushover] =
                ["ntfy", "pushover"].map(|method| model.has_phone_since(account, method, newest));
            let is_in_rotation = roster.rotation.contains(&account);
            let has_override = roster.overrides.iter().any(|one| one.account == account);
            let is_target = model.people_of_targets(room).contains(&account);
            surely |= has_ntfy && (is_in_rotation || pages_all && roster.overrides.is_empty());
            possibly |= (has_ntfy || has_pushover) && (is_in_rotation || pages_all || has_override || is_target);
        }
        (surely, possibly)
    }

    /// Runs until `is_right` accepts the reasons why a room cannot page, for each listed room at each voter.
    fn await_verdicts(&mut self, truth: &str, is_right: impl Fn(&Self, &str, &[String]) -> bool) {
        let deadline = self.now + VERDICT_MAX;
        for (host, room) in (0..self.scenario.hosts).flat_map(|host| COMMAND_ROOMS.map(|room| (host, room))) {
            while self.hosts[host].replica.as_ref().is_some_and(|process| process.node().voters().contains(&process.me))
            {
                let problems =
                    self.paging_findings(host, Some(room)).into_iter().filter(|finding| finding.is_problem());
                let causes =
                    Vec::from_iter(problems.map(|finding| finding.cause).filter(|cause| cause.contains("cannot page")));
                if is_right(self, room, &causes) {
                    break;
                }
                ensure!(Status, self.now < deadline, "{truth}, and host {host} says of {room}: {causes:?}");
                self.run_for(SECOND);
            }
        }
    }
}
