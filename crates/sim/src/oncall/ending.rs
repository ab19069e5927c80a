//! The end of a world with on-call paging: after the faults, every timer must end in time. Then all incidents are resolved, so that the
//! cluster can settle.

use super::services::{PUSHOVER_PAUSE, ServiceState};
use super::{ROOMS, SERVICES};
use crate::checkers::calendar::format_time;
use crate::checkers::{Timer, ensure};
use crate::world::{MS, SECOND, Time, World};

/// The time within which commands and attempts from before the end of the faults have ended.
const COMMANDS_ENDED_MAX: Time = 50 * SECOND;
/// The longest timer that the end of a world waits for, in milliseconds. Longer ones have their default durations.
const AWAITED_MS_MAX: u64 = 10_000;
/// The time that a leader may need in addition to a timer's duration, not counting fsyncs and round trips. It covers a request
/// that was lost during the faults, and so has to time out.
const LATENESS_MAX: Time = 5 * SECOND;
const FSYNCS_MAX: Time = 12;
const ROUND_TRIPS_MAX: Time = 16;
/// The time within which all incidents must be resolved.
const RESOLVED_MAX: Time = 120 * SECOND;

impl World {
    /// Runs until each triggered incident has taken a step, each acknowledgement has expired, and each heartbeat was missed.
    pub fn await_paging_timers(&mut self) {
        for method in SERVICES {
            self.set_service_everywhere(method, ServiceState::Works);
        }
        let since = self.now;
        while self.pagers().any(|pager| self.checkers.paging.has_page_from_before(pager, since)) {
            assert!(self.now < since + COMMANDS_ENDED_MAX, "each command and each push has a timeout");
            self.run_until(self.now + 100 * MS);
        }
        self.await_phones();
        self.await_duties();
        // The second time, it includes the first steps of the incidents that the first time has triggered.
        for _ in 0..2 {
            let since = self.now;
            let mut awaited = self.checkers.model.running_timers();
            awaited.retain(|timer| timer.duration <= AWAITED_MS_MAX);
            *self.checkers.paging.counts.entry("oncall_timers_after_the_faults".to_owned()).or_default() +=
                awaited.len() as u64;
            let lateness = self.lateness_max();
            while !awaited.is_empty() {
                // A step may also have to wait for the pause of bundling.
                let is_late = |timer: &&Timer| self.now > since + timer.duration * MS * 6 / 5 + lateness;
                let late = awaited.iter().find(is_late);
                ensure!(PagedInTime, late.is_none(), "{late:?} has not ended {} ms later", (self.now - since) / MS);
                self.run_until(self.now + 100 * MS);
                let running = self.checkers.model.running_timers();
                awaited.retain(|timer| running.contains(timer));
            }
        }
    }

    /// Runs until the person on call and the hold of each room have been logged as the clocks demand.
    fn await_duties(&mut self) {
        for room in ROOMS.map(|name| self.checkers.model.rooms.living(name)).into_iter().flatten() {
            let deadline = self.now + self.lateness_max();
            let first = self.checkers.model.duty(room);
            while !self.checkers.model.rooms.has_ended(room) {
                let shown = || (0..self.scenario.hosts).map(|host| self.wall_clock(host));
                let clocks = shown().min().unwrap_or(0)..=shown().max().unwrap_or(0);
                let model = &self.checkers.model;
                let duty = model.duty(room);
                // With slow disks, a shift can be over by the time that its handoff is committed.
                let is_told = duty.handoff_version > first.handoff_version
                    || model.can_be_on_call(room, duty.on_call, &duty.times_at(&clocks));
                if is_told && duty.calls_for(duty.hold, &clocks) {
                    break;
                }
                ensure!(Handoffs, is_told || self.now < deadline, "room {room} stays at {duty:?} at {clocks:?}");
                ensure!(Holds, self.now < deadline, "room {room} stays at {duty:?} at {clocks:?}");
                self.run_for(100 * MS);
            }
        }
    }

    /// Resumes all accounts, removes all heartbeats, shifts and holds, and resolves all incidents. It uses the first terminal.
    pub fn resolve_all_incidents(&mut self) {
        let deadline = self.now + RESOLVED_MAX;
        while self.resume_accounts(self.leader().unwrap_or(0)) > 0 {
            ensure!(Serves, self.now < deadline, "suspended accounts are never resumed");
            self.run_for(SECOND);
        }
        loop {
            let model = &self.checkers.model;
            let mut lines = Vec::new();
            let mut to_own = Vec::new();
            for (name, room) in ROOMS.iter().filter_map(|name| Some((name, model.rooms.living(name)?))) {
                let jobs = model.paging.jobs(room).map(|job| format!("heartbeat|{name}|{job}|0"));
                let incidents = model.paging.unresolved(room).map(|incident| format!("resolve|{}", incident.id));
                let mut requests: Vec<String> = jobs.chain(incidents).collect();
                let duty = model.duty(room);
                requests.extend(duty.maintenance.map(|_| format!("maintenance|{name}|0")));
                requests
                    .extend(duty.planned.iter().map(|one| format!("maintenance|{name}|{}|0", format_time(one.since))));
                if duty.hours.is_some() || model.paging.roster(room).shifts.is_some() {
                    to_own.push(name);
                    requests.extend(["hours", "rotation"].map(|setting| format!("set|{name}|{setting}|")));
                }
                if !requests.is_empty() {
                    lines.push(format!("join|{name}"));
                    lines.extend(requests);
                }
            }
            if lines.is_empty() {
                break;
            }
            ensure!(Serves, self.now < deadline, "these requests are never done: {lines:?}");
            for room in to_own {
                self.change(&format!("20|{room}|owner|pat"));
            }
            let host = self.leader().unwrap_or(0);
            self.log_terminal_in(0, host, "pat");
            self.ask_all(0, lines);
        }
        self.reset_connection(0);
    }

    /// Runs until all notices are posted, nothing is reported as overdue, and a leader that has a watchdog has requested it.
    pub fn await_paging_recovered(&mut self) {
        self.await_phones();
        let since = self.now;
        let deadline = since + self.lateness_max();
        while let Some(timer) = self.checkers.model.running_timers().first() {
            ensure!(PagedInTime, self.now < deadline, "{timer:?} does not end");
            self.run_for(100 * MS);
        }
        while (0..self.scenario.hosts)
            .flat_map(|host| self.paging_findings(host, None))
            .any(|finding| finding.cause.contains("overdue"))
        {
            ensure!(Status, self.now < deadline, "a page is said to be overdue, and there is no incident");
            self.run_for(100 * MS);
        }
        while self.watchdog_requests_since(since) == 0 && self.leader().is_none_or(|host| self.is_configured(host)) {
            ensure!(Watchdog, self.now < deadline, "all is well, and the watchdog is not requested");
            self.run_for(100 * MS);
        }
        self.check_verdicts();
    }

    pub(super) fn lateness_max(&self) -> Time {
        // A page that has failed at Pushover pauses before its next attempt.
        let pause = if self.services.calls.is_empty() { 0 } else { PUSHOVER_PAUSE };
        pause + LATENESS_MAX + FSYNCS_MAX * self.scenario.fsync.end + self.round_trips(ROUND_TRIPS_MAX)
    }
}
