//! What a replica keeps. Each entry has the time at which it happened, and can be logged any number of times.
//!
//! ```text
//! |kept|1799000|bot#9|@k1|monitor|…|35|#ops||db1||down   an alert, which enters the log as a request that has waited through a stall
//! |kept|1799020|revocable|bot#9|@k2|monitor|…|38|#ops|db1   a recovery that only postpones pages: see `KeptEntry::revocable`
//! |kept|1799030||page-result|7|12|accepted|…|<name>:0    a page, with names in place of its steps
//! |kept|1799040||phone|acknowledged|<page>               a tap, or what Pushover has said
//! |kept|1799600|gap|3|1798990|#ops|7:12,7:14             replica 3 could store nothing since then, had alerts for #ops, and paged these
//! ```

use std::collections::BTreeSet;
use std::fmt;

use super::command::Command;
use crate::core::context::{ApplyContext, OrRefused};
use crate::core::outcome::Outcome;
use crate::grammar::{Millis, comma_separated, notice_time, number, split_field};
use crate::limits::{INCIDENTS_MAX, MESSAGE_ID_MAX};
use crate::pager::alone::names::KeptTraces;
use crate::pager::alone::steps;
use crate::pager::intake::monitors::MonitorDetails;
use crate::pager::intake::notifications;
use crate::pager::{IncidentSelector, JobAction, LeaderRecord, MonitorRequest, PagingRequest, PhoneEntry};
use crate::requests::change::Change;
use crate::storage::Storage;
use crate::types::pager::Urgency;
use crate::types::{AccountId, Name, Principal};

/// The most rooms, and the most paged accounts, in a [`Gap`].
const GAP_ITEMS_MAX: usize = 200;
/// Precedes the command of a revocable recovery. A command begins with a bar, or with a name and an id.
const REVOCABLE: &str = "revocable|";

/// Something that a replica could not log when it happened.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeptEntry {
    time: Millis,
    what: Kept,
    is_revocable: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Kept {
    Command(Command),
    Gap(Gap),
}

/// What rooms are told about the time in which a replica could store nothing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Gap {
    /// The id of the replica.
    pub replica: u64,
    /// When the gap began. It ends at the time of its entry.
    pub since: Millis,
    /// The rooms whose alerts have waited.
    pub rooms: Vec<Name>,
    /// Each room in which the replica has reached an account, with that account. The id of the room stands for `@all`.
    pub paged: Vec<(AccountId, AccountId)>,
}

/// The request of a monitor in a [`KeptEntry`]: a trigger, a recovery or a job's report.
#[derive(Clone, Copy, Debug)]
pub struct KeptAlert<'a> {
    /// Its sender.
    pub sender: &'a Principal,
    /// Its room.
    pub room: &'a Name,
    command: &'a Command,
    monitor: &'a MonitorRequest,
}

impl<'a> KeptAlert<'a> {
    /// Returns its deduplication key, or the name of its job together with `true`.
    fn subject(self) -> Option<(&'a str, bool)> {
        match &*self.monitor.request {
            PagingRequest::Trigger { dedup: Some(dedup), .. }
            | PagingRequest::Resolve(IncidentSelector::Dedup(_, dedup))
            | PagingRequest::Acknowledge { which: IncidentSelector::Dedup(_, dedup), .. } => {
                Some((dedup.as_str(), false))
            }
            PagingRequest::Heartbeat { name, .. } => Some((name.as_str(), true)),
            _ => None,
        }
    }

    /// Returns its urgency, or `None` if it cannot open an incident.
    pub fn urgency(self) -> Option<Urgency> {
        let fires = matches!(
            *self.monitor.request,
            PagingRequest::Trigger { .. } | PagingRequest::Heartbeat { action: JobAction::Fail(_), .. }
        );
        fires.then(|| Urgency::of_alert(self.monitor.details.severity.as_ref()))
    }

    /// Returns whether both have the same sender and room.
    pub fn has_same_source(self, other: KeptAlert<'_>) -> bool {
        self.sender.id == other.sender.id && self.room == other.room
    }

    /// Returns whether both are about the same deduplication key or job.
    pub fn has_same_subject(self, other: KeptAlert<'_>) -> bool {
        self.has_same_source(other) && self.subject().is_some() && self.subject() == other.subject()
    }

    /// Returns whether both have the same idempotency key.
    pub fn is_same_request(self, other: KeptAlert<'_>) -> bool {
        self.has_same_source(other) && self.command.key().is_some() && self.command.key() == other.command.key()
    }

    /// Returns whether both say the same, whenever they have arrived.
    pub fn says_the_same(self, other: KeptAlert<'_>) -> bool {
        let undated = |monitor: &MonitorRequest| MonitorDetails { arrival: None, ..monitor.details.clone() };
        self.monitor.request == other.monitor.request && undated(self.monitor) == undated(other.monitor)
    }
}

impl KeptEntry {
    pub(crate) const OP: &'static str = "kept";

    /// Returns the entry for a command that happened at `time`, or `None` if no such command is kept.
    pub fn new(time: Millis, command: Command) -> Option<Self> {
        let is_kept = match &command {
            Command::Change { change: Change::Monitor(monitor), .. } => monitor.request.room().is_some(),
            Command::Paging(entry) => entry.paged_steps().is_some(),
            Command::Phone(entry) => !matches!(**entry, PhoneEntry::Server(..)),
            _ => false,
        };
        is_kept.then_some(Self { time, what: Kept::Command(command), is_revocable: false })
    }

    /// Marks the request of a monitor as one that has waited, however soon it is logged. A newer one may get there first.
    #[must_use]
    pub fn late(mut self) -> Self {
        if let Kept::Command(Command::Change { change: Change::Monitor(monitor), .. }) = &mut self.what
            && let Some(arrival) = &mut monitor.details.arrival
        {
            arrival.is_late = true;
        }
        self
    }

    /// Marks a recovery from Alertmanager or Grafana, and leaves any other entry as it is.
    ///
    /// Such a sender repeats a recovery that has failed, but only while it is true. If the alert fires again, the sender says nothing,
    /// because it takes the incident for open. So the entry leaves it open, and postpones its pages for as long as the repeats go on.
    #[must_use]
    pub fn revocable(self) -> Self {
        let is_recovery = self.alert().is_some_and(|alert| matches!(*alert.monitor.request, PagingRequest::Resolve(_)));
        Self { is_revocable: is_recovery, ..self }
    }

    /// Returns whether it is a [revocable](Self::revocable) recovery.
    pub fn is_revocable(&self) -> bool {
        self.is_revocable
    }

    /// Returns the entry for a gap that ends at `time`.
    pub fn of_gap(time: Millis, mut gap: Gap) -> Self {
        gap.rooms.truncate(GAP_ITEMS_MAX);
        gap.paged.truncate(GAP_ITEMS_MAX);
        Self { time, what: Kept::Gap(gap), is_revocable: false }
    }

    /// Returns when it happened.
    pub fn time(&self) -> Millis {
        self.time
    }

    /// Returns the same entry as of another time.
    #[must_use]
    pub fn at(self, time: Millis) -> Self {
        Self { time, ..self }
    }

    /// Returns the command that was kept, unless this is a gap.
    pub fn command(&self) -> Option<&Command> {
        if let Kept::Command(command) = &self.what { Some(command) } else { None }
    }

    /// Returns the request of a monitor, if it is one.
    pub fn alert(&self) -> Option<KeptAlert<'_>> {
        let command @ Command::Change { principal, change: Change::Monitor(monitor), .. } = self.command()? else {
            return None;
        };
        Some(KeptAlert { sender: principal, room: monitor.request.room()?, command, monitor })
    }

    /// Returns whether a leader that lacks it may page in vain. That holds for all but a trigger.
    pub fn spares_pages(&self) -> bool {
        self.alert().is_none_or(|alert| alert.urgency().is_none())
    }

    /// Returns the room and the account of a page that has reached somebody.
    pub fn reached(&self) -> Option<(AccountId, AccountId)> {
        let Command::Paging(entry) = self.command()? else { return None };
        match &entry.record {
            LeaderRecord::PageResult(report, _) if report.result.is_accepted() => Some((entry.room, report.account)),
            LeaderRecord::Retried(account, ..) => Some((entry.room, *account)),
            _ => None,
        }
    }

    /// Returns an upper bound on the rows that the entry reads or changes.
    pub fn rows(&self) -> usize {
        match self.command() {
            Some(Command::Change { change, .. }) => change.cost().rows(),
            _ => INCIDENTS_MAX,
        }
    }

    /// Parses the form that `Display` prints.
    pub fn parse(fields: &str) -> Option<Self> {
        let storable = |digits| number::parse(digits).filter(|number| *number <= MESSAGE_ID_MAX);
        let (time, rest) = split_field(fields)?;
        let time = Millis(storable(time)?);
        let Some(gap) = rest.strip_prefix("gap|") else {
            let (is_revocable, rest) = rest.strip_prefix(REVOCABLE).map_or((false, rest), |rest| (true, rest));
            // Entries do not nest.
            let is_nested = rest.strip_prefix('|').is_some_and(|request| request.starts_with(Self::OP));
            let entry = Self::new(time, Command::parse((!is_nested).then_some(rest)?)?)?;
            return Some(if is_revocable { entry.revocable() } else { entry });
        };
        let [replica, since, rooms, paged] = gap.split('|').collect::<Vec<_>>()[..] else { return None };
        let account = |id| storable(id).map(AccountId);
        let pairs = paged.split_terminator(',').map(|pair| pair.split_once(':'));
        let gap = Gap {
            replica: storable(replica)?,
            since: Millis(storable(since)?),
            rooms: rooms.split_terminator(' ').map(|name| Name::either_from_log(name).ok()).collect::<Option<_>>()?,
            paged: pairs.map(|pair| account(pair?.0).zip(account(pair?.1))).collect::<Option<_>>()?,
        };
        Some(Self::of_gap(time, gap))
    }

    /// A page or a tap counts as of its own time, and so do the timers that it starts.
    pub(crate) fn apply<S: Storage>(&self, storage: &mut S, entry: &mut ApplyContext<'_>) -> OrRefused<Outcome, S> {
        let time = self.time.min(entry.time);
        if let Some(alert) = self.alert() {
            if self.is_revocable && notifications::postpone_pages(storage, entry, alert.sender, alert.monitor)? {
                return Ok(Outcome::Noted);
            }
            return Ok(apply_alert(storage, entry, alert, time)?);
        }
        let mut then = ApplyContext { time, effects: entry.effects, ..*entry };
        let outcome = match &self.what {
            Kept::Command(Command::Paging(result)) => steps::apply(storage, &mut then, result)?,
            Kept::Command(Command::Phone(phone)) => phone.apply(storage, &mut then)?,
            Kept::Command(_) => Outcome::Noted,
            Kept::Gap(gap) => gap.tell(storage, &mut then).map(|()| Outcome::Noted)?,
        };
        entry.deliveries = then.deliveries;
        Ok(outcome)
    }
}

/// Applies the request, and records when its incident began. The sender's retry may have opened that in the meantime.
fn apply_alert<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    alert: KeptAlert<'_>,
    time: Millis,
) -> Result<Outcome, S::Error> {
    let outcome =
        super::apply::apply(storage, entry.index, entry.time, false, entry.quota, alert.command, entry.effects)?;
    let Some(room) = storage.account_id(alert.room)?.filter(|_| alert.urgency().is_some()) else { return Ok(outcome) };
    let id = match (&outcome, &*alert.monitor.request) {
        (Outcome::Triggered { id, .. }, _) => Some(*id),
        (Outcome::Counted(_), PagingRequest::Heartbeat { name, .. }) => {
            storage.job_heartbeat(room, name)?.and_then(|job| job.incident)
        }
        _ => None,
    };
    if let Some(id) = id
        && let Some(incident) = storage.incident(id)?
        && !notifications::follows_recovery_after(storage, &incident, time)?
    {
        let traces = KeptTraces::read(storage, id)?;
        let began = Some(traces.began.map_or(time, |began| began.min(time)));
        storage.set_row(id, &(), entry.index, &KeptTraces { began, alerted: entry.index, ..traces })?;
        entry.announce_timer(room, 0);
    }
    Ok(outcome)
}

impl Gap {
    fn tell<S: Storage>(&self, storage: &mut S, entry: &mut ApplyContext<'_>) -> Result<(), S::Error> {
        let since = self.since.min(entry.time);
        let length = match (entry.time.0 - since.0) / 1_000 {
            seconds @ ..120 => format!("{seconds} seconds"),
            seconds @ ..7_200 => format!("{} minutes", seconds / 60),
            seconds => format!("{} hours", seconds / 3_600),
        };
        let gap = format!("For {length} from {}, replica {} could store no alerts.", notice_time(since), self.replica);
        let mut rooms = BTreeSet::from_iter(self.paged.iter().map(|(room, _)| *room));
        for name in &self.rooms {
            rooms.extend(storage.account_id(name)?);
        }
        for room in rooms {
            if storage.room(room)?.is_none() || storage.room_paging(room)?.is_none() {
                continue;
            }
            let mut names = Vec::new();
            for (_, account) in self.paged.iter().filter(|(other, _)| *other == room) {
                names.extend(storage.paged_name(*account)?);
            }
            let paged = if names.is_empty() { "nobody".to_owned() } else { comma_separated(&names) };
            entry.tell_room(storage, room, format!("{gap} Meanwhile it paged {paged}."), [])?;
        }
        Ok(())
    }
}

impl fmt::Display for KeptEntry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.what {
            Kept::Command(command) if self.is_revocable => write!(f, "{}|{REVOCABLE}{command}", self.time.0),
            Kept::Command(command) => write!(f, "{}|{command}", self.time.0),
            Kept::Gap(Gap { replica, since, rooms, paged }) => {
                let rooms = Vec::from_iter(rooms.iter().map(Name::as_str)).join(" ");
                let paged = Vec::from_iter(paged.iter().map(|(room, account)| format!("{room}:{account}"))).join(",");
                write!(f, "{}|gap|{replica}|{}|{rooms}|{paged}", self.time.0, since.0)
            }
        }
    }
}
