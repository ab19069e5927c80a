//! The incidents and the notices with which `@pager` reports the cluster's own margin and disk space.

use std::fmt;

use crate::core::context::{ApplyContext, OrRefused};
use crate::features::Feature;
use crate::grammar::code::tokens;
use crate::grammar::{Millis, number, split_field};
use crate::pager::arguments::AlertText;
use crate::pager::incidents::events::register_room;
use crate::pager::incidents::lifecycle::{Origin, TriggerPlan};
use crate::pager::incidents::records::alert_id;
use crate::pager::incidents::{interruptions, lifecycle};
use crate::pager::intake::monitors::MonitorDetails;
use crate::pager::intake::outages::Novelty;
use crate::storage::encoding::encode_fields;
use crate::storage::{Row, Storage};
use crate::types::pager::{Alert, AlertList, Dedup, Incident, IncidentRecord, Severity};
use crate::types::{AccountId, Mentions, Name, Room, Text};

/// Each subject has its own incident, so that an answer to one does not cover the other.
const MARGIN_KEY: &str = "lost-replica";
const SPACE_KEY: &str = "low-space";
/// Only a draft has an incident with this key.
const OUTAGE_KEY: &str = "no-majority";

tokens! {
    /// What a report says about the cluster.
    ClusterCondition {
        /// The next failure would stop it. That is an incident.
        AtRisk = "at-risk",
        /// It would survive, although a replica is lost. That is a notice.
        Reduced = "reduced",
        /// It would survive again. That resolves the incident.
        Restored = "restored",
        /// A disk has little space left. That is another incident.
        LowSpace = "low-space",
        /// All disks have enough again. That resolves it.
        EnoughSpace = "enough-space",
    }
}

impl ClusterCondition {
    /// Returns the feature that its log entry needs.
    pub fn feature(self) -> Feature {
        if self.key() == SPACE_KEY { Feature::LowSpace } else { Feature::SelfMonitoring }
    }

    fn key(self) -> &'static str {
        if matches!(self, Self::LowSpace | Self::EnoughSpace) { SPACE_KEY } else { MARGIN_KEY }
    }
}

/// What the leader has found to differ from the [`ReportedState`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClusterReport {
    /// The [`ReportedState::version`] that it has read.
    pub version: u64,
    /// What the entry does.
    pub condition: ClusterCondition,
    /// A title, and a line with the remedy for each replica.
    pub text: Text,
}

/// What a room has been told about the cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReportedState {
    /// The id of the room.
    pub room: AccountId,
    /// The index of the last report, or 0.
    pub version: u64,
    /// The incident about its margin.
    pub margin: ReportedIncident,
    /// The incident about its disk space.
    pub space: ReportedIncident,
    /// The time of the last notice.
    pub noticed: Option<Millis>,
}

/// The newest incident about one subject.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReportedIncident {
    /// Its newest text, if it is unresolved.
    pub open: Option<String>,
    /// When it was resolved.
    pub resolved: Option<Millis>,
}

#[derive(Default)]
struct LastReport {
    version: u64,
    noticed: Option<Millis>,
}

impl Row for LastReport {
    const TABLE: &'static str = "cluster";
    type Owner = AccountId;
    type Key = ();
}

encode_fields! { LastReport { version, noticed } }

/// Returns `None` if the room does not exist.
pub(crate) fn read_state<S: Storage>(storage: &S, name: &Name) -> Result<Option<ReportedState>, S::Error> {
    let Some(room) = storage.account_id(name)? else { return Ok(None) };
    let LastReport { version, noticed } = storage.row(room, &())?.unwrap_or_default();
    let read = |key| {
        let newest = |incident: Incident| storage.message_in_mailbox(room, incident.last_message);
        let message = open_incident(storage, room, key)?.map(newest).transpose()?;
        let open = message.map(|message| message.map(|message| message.text.to_string()).unwrap_or_default());
        Ok(ReportedIncident { open, resolved: latest_record(storage, room, key)?.and_then(|record| record.resolved) })
    };
    Ok(Some(ReportedState { room, version, margin: read(MARGIN_KEY)?, space: read(SPACE_KEY)?, noticed }))
}

fn latest_record<S: Storage>(storage: &S, room: AccountId, key: &str) -> Result<Option<IncidentRecord>, S::Error> {
    storage
        .first_account_named(&Name::pager())?
        .map_or(Ok(None), |pager| storage.latest_incident_record(room, alert_id(pager, key)))
}

/// Returns whether the cluster has opened this incident about itself.
pub(crate) fn is_report<S: Storage>(storage: &S, incident: &Incident) -> Result<bool, S::Error> {
    Ok(incident.dedup.as_ref().is_some_and(|dedup| [MARGIN_KEY, SPACE_KEY, OUTAGE_KEY].contains(&dedup.as_str()))
        && storage.first_account_named(&Name::pager())? == Some(incident.sender))
}

fn open_incident<S: Storage>(storage: &S, room: AccountId, key: &str) -> Result<Option<Incident>, S::Error> {
    latest_record(storage, room, key)?.map_or(Ok(None), |record| storage.incident(record.id))
}

impl ClusterReport {
    pub(crate) fn read(fields: &str) -> Option<Self> {
        let (version, rest) = split_field(fields)?;
        let (word, text) = split_field(rest)?;
        Some(Self {
            version: number::parse(version)?,
            condition: ClusterCondition::from_token(word)?,
            text: Text::new(text).ok()?,
        })
    }

    pub(crate) fn apply<S: Storage>(
        &self,
        storage: &mut S,
        entry: &mut ApplyContext<'_>,
        room: Room,
    ) -> OrRefused<(), S> {
        let last: LastReport = storage.row(room.id, &())?.unwrap_or_default();
        if last.version != self.version {
            return Ok(());
        }
        let noticed = if self.condition == ClusterCondition::Reduced { Some(entry.time) } else { last.noticed };
        storage.set_row(room.id, &(), entry.index, &LastReport { version: entry.index, noticed })?;
        register_room(storage, room.id)?;
        match (self.condition, open_incident(storage, room.id, self.condition.key())?) {
            (ClusterCondition::AtRisk | ClusterCondition::LowSpace, open) => {
                trigger(storage, entry, &room, self.condition.key(), &self.text, open)?
            }
            (ClusterCondition::Reduced, _) => {
                let person = storage.duty(room.id)?.on_call.or(room.owner);
                for line in self.text.as_str().split('\u{2028}') {
                    entry.tell_room(storage, room.id, line.to_owned(), person)?;
                }
            }
            (ClusterCondition::Restored | ClusterCondition::EnoughSpace, Some(incident)) => {
                entry.resolve_incident(storage, &room, &incident, incident.sender)?
            }
            (ClusterCondition::Restored | ClusterCondition::EnoughSpace, None) => {}
        }
        Ok(())
    }
}

/// Opens the incident with which a replica that pages alone reports that.
pub(crate) fn open_outage<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    room: &Name,
    text: &Text,
) -> OrRefused<(), S> {
    let room = storage.account_id(room)?.map_or(Ok(None), |id| storage.room(id))?;
    room.map_or(Ok(()), |room| trigger(storage, entry, &room, OUTAGE_KEY, text, None))
}

/// The limit of unresolved incidents does not apply, because nothing could resolve an overflow incident.
fn trigger<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    room: &Room,
    key: &str,
    text: &Text,
    open: Option<Incident>,
) -> OrRefused<(), S> {
    let pager = entry.pager(storage)?;
    let plan = match open {
        Some(incident) => TriggerPlan::Repeat(room.clone(), Box::new(incident)),
        None => TriggerPlan::Open(room.clone(), Origin { dedup: Dedup::new(key).ok(), ..Origin::default() }),
    };
    lifecycle::trigger(storage, entry, &pager, plan, &AlertText { text: text.clone(), mentions: Mentions::default() })?;
    let Some(incident) = open_incident(storage, room.id, key)? else { return Ok(()) };
    let alerts = Some(AlertList::new([Alert::from_text(text.as_str())], 0));
    // A lost replica must ring at once after a page about the disks.
    let severity = Severity::new(if key == SPACE_KEY { "error" } else { "critical" });
    let details = MonitorDetails { alerts, severity, ..MonitorDetails::default() };
    let seen = details.observation(storage, Novelty::Ordinary, false);
    Ok(interruptions::receive(storage, entry, room, &pager.name, incident, seen)?)
}

impl fmt::Display for ClusterReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}|{}|{}", self.version, self.condition, self.text)
    }
}
