//! The model's incidents, job heartbeats and on-call settings. It keeps each incident's past steps, because a page may be on its way
//! while its step ends. All times and durations are in milliseconds.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use chat::pager::{ECHO_WAIT_MILLIS, KeyHistory, Severity, Urgency};

use super::alerts::Record;
use super::answers::Group;
use super::duty::Duty;
use super::notices::Notice;
use super::notifications::Notified;
use super::roster::{DEFAULT_ROSTER, Roster};
use super::steps::{Problem, Report};
use super::{Model, NEVER, PhonePage, Timeline};

/// Whom a step pages.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Target {
    Account(u64),
    /// All members, because the on-call order is empty.
    All,
    /// Nobody, because the room is empty or the named member has left.
    Nobody,
}

impl Target {
    /// The id of the room stands for `@all`.
    pub fn of(account: u64, room: u64) -> Self {
        if account == room { Self::All } else { Self::Account(account) }
    }
}

/// Adds a target to a round, or begins the next round with it if it has had its turn.
pub fn advance_round(round: &mut Vec<Target>, target: Target) {
    if round.contains(&target) {
        round.clear();
    }
    round.push(target);
}

/// A period in which a triggered incident waits for one step.
#[derive(Clone, Debug)]
pub struct Step {
    /// The id of the entry since which the step is awaited.
    pub since: u64,
    /// The id of the entry that logged the step or made it needless.
    pub until: u64,
    /// The id of the entry since which a hold keeps the step back. The end of the hold ends the step.
    pub held: u64,
    /// The time at which the wait began.
    pub stamp: u64,
    /// Whether the step is due only after `escalate`, and not at once.
    pub waits: bool,
    /// Whether it waits for the end of an echo instead.
    pub is_echo: bool,
    /// If it repeats a page for a higher urgency: when the wait that it has interrupted began.
    pub resumes: Option<u64>,
    /// Whether the page before it has failed.
    pub follows_failure: bool,
    /// The only account that it may page.
    pub named: Option<u64>,
    /// What the round has paged before this step.
    pub round: Vec<Target>,
}

impl Step {
    /// Returns how long after its stamp the step is due.
    pub fn wait(&self, escalate: u64) -> u64 {
        match (self.waits, self.is_echo) {
            (false, _) => 0,
            (true, true) => ECHO_WAIT_MILLIS,
            (true, false) => escalate,
        }
    }

    /// Returns whether the step was logged or is not needed any more.
    pub fn is_over(&self) -> bool {
        self.until != NEVER
    }

    /// Returns the id of the entry after which no page may be confirmed for the step, if there is one.
    pub fn stopped_by(&self) -> Option<u64> {
        Some(self.until.min(self.held)).filter(|id| *id != NEVER)
    }
}

/// An acknowledgement that is in force.
#[derive(Clone, Copy, Debug)]
pub struct Acknowledgement {
    pub by: u64,
    /// The id of its entry.
    pub since: u64,
    pub stamp: u64,
    /// How long it lasts, or 0 if it never expires.
    pub duration: u64,
}

/// An incident, which the model keeps after it is resolved.
#[derive(Clone, Debug, Default)]
pub struct Incident {
    pub id: u64,
    pub room: u64,
    pub sender: u64,
    /// The sender and the deduplication key, or the room and the name of a job.
    pub alert: Option<(u64, String)>,
    pub record: Option<Record>,
    /// The only account that it pages, if its trigger named one.
    pub named: Option<u64>,
    /// The ids of the messages that triggers have stored for it.
    pub messages: Vec<u64>,
    pub last_paged: Option<Target>,
    /// Whether `named` holds only until that account has been paged.
    pub is_handed_over: bool,
    pub group: Group,
    pub acknowledgement: Option<Acknowledgement>,
    /// The id of the entry that last acknowledged it, or 0.
    pub last_acknowledged: u64,
    pub severity: Timeline<String>,
    pub steps: Vec<Step>,
    pub round: Vec<Target>,
    pub steps_in_a_row: u64,
    /// The highest urgency that it has paged for.
    pub paged_for: Option<Urgency>,
    /// Whether someone escalated while a step was due, so that the following one is due at once too.
    pub is_escalated: bool,
    /// Whether the retention waits for it to be resolved.
    pub has_expired: bool,
    /// Whether its outage is over, so that it ends with its first page.
    pub ends_after_page: bool,
    /// The id of the entry that resolved it.
    pub resolved: u64,
}

impl Incident {
    pub fn urgency(&self) -> Urgency {
        Urgency::of_alert(Severity::parse(&self.severity.now()).as_ref())
    }

    /// Returns the step that the incident waits for.
    pub fn awaited_step(&mut self) -> Option<&mut Step> {
        self.steps.last_mut().filter(|step| !step.is_over())
    }

    /// Ends the wait for a step with the entry `id`.
    pub fn end_step(&mut self, id: u64) {
        if let Some(step) = self.awaited_step() {
            step.until = id;
        }
    }

    /// Begins to wait for the next step with the entry `id`.
    pub fn begin_step(&mut self, id: u64, stamp: u64, waits: bool) {
        self.end_step(id);
        self.steps.push(Step {
            since: id,
            until: NEVER,
            held: NEVER,
            stamp,
            waits,
            is_echo: false,
            resumes: None,
            follows_failure: self.steps_in_a_row > 0 && self.record.as_ref().is_some_and(|record| record.failures > 0),
            named: self.named,
            round: self.round.clone(),
        });
    }

    /// Begins a new round at once with the entry `id`.
    pub fn restart(&mut self, id: u64, stamp: u64) {
        self.acknowledgement = None;
        self.round.clear();
        self.steps_in_a_row = 0;
        self.begin_step(id, stamp, false);
    }
}

/// A heartbeat that watches a job.
#[derive(Clone, Debug)]
pub struct JobHeartbeat {
    pub timeout: u64,
    pub reporter: u64,
    /// The id of the entry that last started the timeout, and its time.
    pub since: u64,
    pub stamp: u64,
    /// The unresolved incident, while the heartbeat is down.
    pub incident: Option<u64>,
}

/// A timer that a leader has to end.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Timer {
    /// What the timer is for.
    pub purpose: String,
    /// The id of the entry that started it.
    pub since: u64,
    pub duration: u64,
}

/// A step that a process has logged.
#[derive(Debug)]
pub struct LoggedStep {
    pub incident: u64,
    /// The position among the incident's steps.
    pub step: usize,
    pub target: Target,
    /// The member and the boot of the process.
    pub origin: String,
    pub report: Report,
    /// Whether the step was over already, so that only its result counts.
    pub is_late: bool,
}

/// Something that a committed entry has done, and that the checker has to judge or count.
#[derive(Debug)]
pub enum Transition {
    Logged(LoggedStep),
    /// A retry is said to have reached a target.
    Retried {
        incident: u64,
        target: Target,
    },
    HeartbeatMissed {
        deadline: u64,
    },
    AcknowledgementExpired {
        deadline: u64,
    },
    /// A leader has changed the hold that was in force since this id.
    Hold {
        room: u64,
        since: u64,
    },
    /// A leader has announced another person on call, by the schedule as of this id.
    Handoff {
        room: u64,
        since: u64,
    },
    Tap {
        page: PhonePage,
        acknowledged: Vec<u64>,
    },
    Notified(Notified),
    /// The name of a case that is only counted.
    Other(&'static str),
}

/// The on-call state of all rooms.
#[derive(Default)]
pub struct Incidents {
    /// The settings of each room, with the id from which they apply.
    pub(super) rosters: BTreeMap<u64, Vec<(u64, Roster)>>,
    pub(super) incidents: BTreeMap<u64, Incident>,
    /// The job heartbeats, by room and name.
    pub(super) heartbeats: BTreeMap<(u64, String), JobHeartbeat>,
    /// The id of the entry and `what|name|incident` of each event.
    pub(super) events: Vec<(u64, String)>,
    pub(super) transitions: Vec<Transition>,
    /// The ids of the overflow incidents.
    pub overflows: BTreeSet<u64>,
    pub(super) duties: BTreeMap<u64, Timeline<Duty>>,
    /// The absences of all accounts, oldest first.
    pub(super) absences: Vec<super::roster::Period>,
    /// For each change of a calendar's key: its account and its entry, and whether it has created one.
    pub(super) calendar_keys: BTreeMap<(u64, u64), bool>,
    /// The ids of the entries that ended a hold.
    pub releases: BTreeSet<u64>,
    pub(super) notices: BTreeMap<u64, Notice>,
    /// The rooms and the accounts that send them alerts, each with whether the room was told of a lost ticket.
    pub(super) monitors: BTreeMap<(u64, u64), bool>,
    /// The history of each key, by room, sender and key.
    pub(super) keys: BTreeMap<(u64, (u64, String)), KeyHistory>,
    /// The id with which each account last left a room or was suspended, by room and account.
    pub(super) departures: BTreeMap<(u64, u64), u64>,
    /// The id of the last report about lost replicas in each room.
    pub(super) cluster_reports: BTreeMap<u64, u64>,
    /// For each unfinished acknowledgement of a whole room, by room and account: its count so far, and the time of its last entry.
    pub(super) room_acknowledgements: BTreeMap<(u64, u64), (u64, u64)>,
    /// The incidents of callers, and the times of each caller's last ones.
    pub(super) calls: BTreeMap<u64, super::calls::Call>,
    pub(super) recent_calls: BTreeMap<u64, Vec<u64>>,
    /// The listed rooms whose last page has failed.
    pub(super) failed_rooms: BTreeSet<u64>,
    /// The problems, by the id from which they apply.
    pub(super) problems: BTreeMap<u64, BTreeSet<Problem>>,
}

impl Incidents {
    pub fn incident(&self, id: u64) -> Option<&Incident> {
        self.incidents.get(&id)
    }

    /// Returns all incidents that a room has ever had, oldest first.
    pub fn incidents(&self, room: u64) -> impl Iterator<Item = &Incident> {
        self.incidents.values().filter(move |incident| incident.room == room)
    }

    /// Returns the unresolved incidents of a room, oldest first.
    pub fn unresolved(&self, room: u64) -> impl Iterator<Item = &Incident> {
        self.incidents(room).filter(|incident| incident.resolved == NEVER)
    }

    /// Returns the names of a room's job heartbeats.
    pub fn jobs(&self, room: u64) -> impl Iterator<Item = &str> {
        self.heartbeats.keys().filter(move |(of, _)| *of == room).map(|(_, job)| job.as_str())
    }

    /// Returns the present settings of a room.
    pub fn roster(&self, room: u64) -> &Roster {
        self.roster_at(room, NEVER)
    }

    pub(super) fn roster_at(&self, room: u64, at: u64) -> &Roster {
        let mut rosters = self.rosters.get(&room).into_iter().flatten();
        rosters.rfind(|(since, _)| *since <= at).map_or(&DEFAULT_ROSTER, |(_, roster)| roster)
    }

    /// Returns the ids of the entries that changed a room's settings.
    pub(super) fn roster_changes(&self, room: u64) -> impl Iterator<Item = u64> {
        self.rosters.get(&room).into_iter().flatten().map(|(since, _)| *since)
    }

    /// Returns the shortest `escalate` that a room has had from one id until another.
    pub fn shortest_escalate(&self, room: u64, from: u64, until: u64) -> u64 {
        let changes = self.roster_changes(room).filter(|at| (from..until).contains(at));
        changes.map(|at| self.roster_at(room, at).escalate).fold(self.roster_at(room, from).escalate, u64::min)
    }

    pub fn longest_escalate(&self, room: u64, from: u64) -> u64 {
        self.roster_changes(room)
            .filter(|at| *at > from)
            .map(|at| self.roster_at(room, at).escalate)
            .fold(self.roster_at(room, from).escalate, u64::max)
    }

    /// Returns the events that the entries with the ids from `first` to `last` have caused.
    pub fn events_between(&self, first: u64, last: u64) -> impl Iterator<Item = &(u64, String)> {
        let start = self.events.partition_point(|(id, _)| *id < first);
        self.events[start..].iter().take_while(move |(id, _)| *id <= last)
    }

    /// Takes the transitions since the last call.
    pub fn take_transitions(&mut self) -> Vec<Transition> {
        std::mem::take(&mut self.transitions)
    }
}

impl Model {
    /// Returns the earliest time at which a step can have been due.
    pub fn earliest_due(&self, incident: &Incident, step: &Step) -> u64 {
        if step.waits {
            step.stamp + step.wait(self.paging.shortest_escalate(incident.room, step.since, step.until))
        } else {
            0
        }
    }

    /// Returns the settings and the available members that a room has had while a step was awaited.
    fn schedules_during(&self, room: u64, step: &Step) -> impl Iterator<Item = (&Roster, Vec<u64>)> {
        let changes = self
            .paging
            .roster_changes(room)
            .chain(self.rooms.membership_changes(room))
            .chain(self.rooms.suspension_changes());
        let ids = changes.filter(|at| (step.since..step.until).contains(at)).chain([step.since]);
        ids.map(move |at| (self.paging.roster_at(room, at), self.rooms.available_throughout(room, at, at + 1)))
    }

    /// Returns the on-call orders that a step can have found at these times.
    pub fn possible_orders(&self, room: u64, step: &Step, times: RangeInclusive<u64>) -> BTreeSet<Vec<u64>> {
        self.schedules_during(room, step)
            .flat_map(|(roster, members)| roster.orders(&times, &members, Some(room)))
            .collect()
    }

    /// Returns whom a step had to page at any of these times.
    pub fn possible_targets(&self, incident: &Incident, step: &Step, times: RangeInclusive<u64>) -> BTreeSet<Target> {
        let mut targets = BTreeSet::new();
        for (roster, members) in self.schedules_during(incident.room, step) {
            if let Some(named) = step.named {
                targets.insert(if members.contains(&named) { Target::Account(named) } else { Target::Nobody });
                continue;
            }
            for order in roster.orders(&times, &members, Some(incident.room)) {
                let mut order = order.into_iter().map(|account| Target::of(account, incident.room));
                let next = order.clone().find(|account| !step.round.contains(account)).or(order.next());
                targets.insert(next.unwrap_or(if members.is_empty() { Target::Nobody } else { Target::All }));
            }
        }
        targets
    }

    /// Returns the timers of all steps, acknowledgements, job heartbeats and notices.
    pub fn running_timers(&self) -> Vec<Timer> {
        let mut timers = Vec::new();
        for incident in self.paging.incidents.values().filter(|incident| incident.resolved == NEVER) {
            if let Some(step) = incident.steps.last().filter(|step| step.stopped_by().is_none()) {
                let escalate = self.paging.roster(incident.room).escalate;
                // A step for `@all` that is due at once can still wait for two pauses of bundling.
                let duration = if step.waits { step.wait(escalate) } else { escalate * 2 / 5 };
                timers.push(Timer { purpose: format!("a step of {}", incident.id), since: step.since, duration });
            }
            if let Some(one) = incident.acknowledgement
                && let Some(since) = self.departure_after(incident.room, one.by, one.since)
            {
                timers.push(Timer { purpose: format!("the withdrawal of {}", incident.id), since, duration: 0 });
            }
            if let Some(Acknowledgement { since, duration: duration @ 1.., .. }) = incident.acknowledgement {
                timers.push(Timer { purpose: format!("the acknowledgement of {}", incident.id), since, duration });
            }
        }
        for ((room, job), heartbeat) in self.paging.heartbeats.iter().filter(|(_, one)| one.incident.is_none()) {
            let purpose = format!("the heartbeat {job} of room {room}");
            timers.push(Timer { purpose, since: heartbeat.since, duration: heartbeat.timeout });
        }
        for (room, notice) in &self.paging.notices {
            timers.push(Timer { purpose: format!("the notice for room {room}"), since: notice.since, duration: 0 });
        }
        timers
    }
}
