//! The forms of `acknowledge` and `escalate` that need [`Feature::Answers`]. They are logged as they are typed.
//!
//! ```text
//! 36|52,60|4h|flaps     snoozes the alerts of these incidents across their flaps; the duration 0 ends that
//! 36|52,60|61|seen      acknowledges them as their page showed them
//! 37|52|bob             hands the incident to bob
//! ```

use std::fmt::{self, Write};

use super::details::{HandOver, TimelineDetails};
use super::events::named_member;
use super::{lifecycle, records, snoozes};
use crate::core::context::{ApplyContext, OrRefused, Refused};
use crate::core::outcome::Outcome;
use crate::core::quota::Quota;
use crate::core::rule::{ChangeKind, Cost, Rule};
use crate::features::Feature;
use crate::grammar::numbers::{ACKNOWLEDGE, ESCALATE};
use crate::grammar::{ErrCode, OkLine, Refusal, number};
use crate::limits::{INCIDENT_IDS_MAX, MENTIONS_MAX, MESSAGE_ID_MAX, SNOOZE_MILLIS_MAX};
use crate::pager::arguments::IncidentSelector;
use crate::pager::fields::{NO_INCIDENT, TOO_SHORT};
use crate::storage::Storage;
use crate::types::message::parse_ids;
use crate::types::pager::{IncidentEvent, TimeSpan};
use crate::types::{AccountId, MessageId, MessageIds, Name, Principal, Room};

/// A member's answer to incidents.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum IncidentAnswer {
    /// Acknowledges these incidents, and later ones of their alerts, for this long. `None` lets later ones page again.
    Snooze(MessageIds, Option<TimeSpan>),
    /// Acknowledges these incidents, but no alert that has joined them after this [`crate::pager::PageSummary::as_of`].
    Seen(MessageIds, u64),
    /// Pages this member now. Unless the member answers, the incident then returns to the on-call order.
    HandOver(MessageId, Name),
}

fn find_recipient<S: Storage>(
    storage: &S,
    me: &Principal,
    id: MessageId,
    to: &Name,
) -> OrRefused<(Room, AccountId), S> {
    let room = lifecycle::room_of_incident(storage, me.id, id)?;
    let account = named_member(storage, &room, to)?;
    if storage.is_suspended(account)? { Err(Refused(ErrCode::Forbidden)) } else { Ok((room, account)) }
}

fn hand_over<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    me: &Principal,
    id: MessageId,
    to: &Name,
) -> OrRefused<u64, S> {
    let (room, account) = find_recipient(storage, me, id, to)?;
    let Some(mut incident) = storage.incident(id)? else { return Ok(0) };
    // This also stores the record, which says whether the trigger has named a person.
    records::answer(storage, &incident)?;
    snoozes::end_all(storage, entry, &incident)?;
    incident.only = Some(account);
    incident.is_escalation_pending = false;
    entry.restart_paging(storage, &mut incident)?;
    entry.record_incident_event(storage, &room, id, IncidentEvent::Escalated, me.id)?;
    let hand_over = HandOver { by: me.id, to: account };
    TimelineDetails::update(storage, id, entry.index, |details| details.add_hand_over(entry.index, hand_over))?;
    entry.announce_timer(room.id, 0);
    Ok(1)
}

impl Rule for Box<IncidentAnswer> {
    const KIND: ChangeKind = ChangeKind::Oncall;

    fn read(op: &str, args: &str) -> Option<Self> {
        if op != ACKNOWLEDGE && op != ESCALATE {
            return None;
        }
        let ids = |list| parse_ids(list).filter(|ids| ids.as_slice().len() <= INCIDENT_IDS_MAX);
        Some(Box::new(match (op, &args.split('|').collect::<Vec<_>>()[..]) {
            (ACKNOWLEDGE, [list, "0", "flaps"]) => IncidentAnswer::Snooze(ids(list)?, None),
            (ACKNOWLEDGE, [list, duration, "flaps"]) => {
                let duration = TimeSpan::parse(duration).filter(|duration| duration.millis() <= SNOOZE_MILLIS_MAX)?;
                IncidentAnswer::Snooze(ids(list)?, Some(duration))
            }
            (ACKNOWLEDGE, [list, index, "seen"]) => IncidentAnswer::Seen(ids(list)?, number::parse(index)?),
            (ESCALATE, [id, name]) => {
                let id = number::parse(id).filter(|id| *id <= MESSAGE_ID_MAX)?;
                IncidentAnswer::HandOver(MessageId(id), Name::from_log(name).ok()?)
            }
            _ => return None,
        }))
    }

    fn write(&self, out: &mut impl Write) -> fmt::Result {
        match &**self {
            IncidentAnswer::Snooze(ids, duration) => {
                write!(out, "{ACKNOWLEDGE}|{ids}|{}|flaps", duration.as_ref().map_or("0", TimeSpan::as_str))
            }
            IncidentAnswer::Seen(ids, index) => write!(out, "{ACKNOWLEDGE}|{ids}|{index}|seen"),
            IncidentAnswer::HandOver(id, name) => write!(out, "{ESCALATE}|{id}|{name}"),
        }
    }

    fn check<S: Storage>(&self, storage: &S, _: &Quota, me: &Principal) -> OrRefused<(), S> {
        match &**self {
            IncidentAnswer::HandOver(id, name) => find_recipient(storage, me, *id, name).map(drop),
            IncidentAnswer::Snooze(ids, _) | IncidentAnswer::Seen(ids, _) => match ids.as_slice() {
                [id] => lifecycle::room_of_incident(storage, me.id, *id).map(drop),
                _ => Ok(()),
            },
        }
    }

    fn apply<S: Storage>(
        &self,
        storage: &mut S,
        me: &Principal,
        entry: &mut ApplyContext<'_>,
    ) -> OrRefused<Outcome, S> {
        self.check(storage, entry.quota, me)?;
        match &**self {
            _ if !storage.has_feature(Feature::Answers) => Err(Refused(ErrCode::BadRequest)),
            IncidentAnswer::Snooze(_, Some(duration)) if !entry.allows_duration(duration) => {
                Err(Refused(ErrCode::BadRequest))
            }
            IncidentAnswer::Snooze(ids, duration) => {
                Ok(Outcome::Counted(snoozes::set(storage, entry, me, ids.as_slice(), duration.as_ref())?))
            }
            IncidentAnswer::Seen(ids, index) => {
                lifecycle::acknowledge(storage, entry, me, &IncidentSelector::Ids(ids.clone()), None, Some(*index))
            }
            IncidentAnswer::HandOver(id, name) => hand_over(storage, entry, me, *id, name).map(Outcome::Counted),
        }
    }

    fn refusal(&self, code: ErrCode) -> Refusal {
        let text = match (code, &**self) {
            (ErrCode::BadRequest, _) => TOO_SHORT.to_owned(),
            (ErrCode::NoSuchMessage, _) => NO_INCIDENT.to_owned(),
            (ErrCode::Forbidden, IncidentAnswer::HandOver(_, name)) => {
                format!("{name} is suspended, and cannot be paged; choose another member")
            }
            (ErrCode::NotAMember, IncidentAnswer::HandOver(_, name)) => {
                format!("both you and {name} must be members of the incident's room")
            }
            _ => return Refusal::of(code),
        };
        Refusal::new(code, text)
    }

    fn answer(&self, outcome: &Outcome) -> Option<OkLine<'_>> {
        let Outcome::Counted(matched) = *outcome else { return None };
        Some(if let IncidentAnswer::HandOver(..) = **self {
            OkLine::Escalate { matched }
        } else {
            OkLine::Acknowledge { matched }
        })
    }

    fn concerns(&self, name: &Name) -> bool {
        matches!(&**self, IncidentAnswer::HandOver(_, to) if to == name)
    }

    fn cost(&self) -> Cost {
        Cost::PerRow(match &**self {
            IncidentAnswer::Snooze(ids, _) | IncidentAnswer::Seen(ids, _) => ids.as_slice().len() * MENTIONS_MAX,
            IncidentAnswer::HandOver(..) => MENTIONS_MAX,
        })
    }
}
