//! A *call* is the incident that a caller opens. The caller cannot read it, so `@pager` writes to them who has answered, and once
//! before that if nobody does in time.

use super::arguments::AlertText;
use super::incidents::lifecycle;
use super::incidents::lifecycle::Origin;
use super::request::PagingRequest;
use super::schedule::held::Holding;
use crate::core::context::{ApplyContext, OrRefused, Refused};
use crate::core::membership;
use crate::core::outcome::Outcome;
use crate::core::rights::{Deed, may};
use crate::grammar::{ErrCode, Millis};
use crate::limits::{CALLS_PER_HOUR_MAX, INCIDENTS_DURING_HOLD_MAX, WAITING_CALLS_MAX};
use crate::storage::encoding::encode_fields;
use crate::storage::{Row, Storage};
use crate::types::pager::TriggerResult;
use crate::types::{AccountId, Mentions, MessageId, Principal, Room, Text};

const HOUR_MILLIS: u64 = 60 * 60 * 1_000;

struct Call {
    incident: MessageId,
    caller: AccountId,
    since: Millis,
    /// Whether the caller knows that nobody was reached yet.
    is_told: bool,
}

/// A room's calls that nobody has answered. The row exists only while there are any.
#[derive(Default)]
struct WaitingCalls(Vec<Call>);

/// The times of an account's last calls, to any rooms.
#[derive(Default)]
struct RecentCalls(Vec<Millis>);

encode_fields! { Call { incident, caller, since, is_told } WaitingCalls { 0 } RecentCalls { 0 } }

impl Row for WaitingCalls {
    const TABLE: &'static str = "waiting_calls";
    type Owner = AccountId;
    type Key = ();
}

impl Row for RecentCalls {
    const TABLE: &'static str = "recent_calls";
    type Owner = AccountId;
    type Key = ();
}

/// Returns the room and the text of a request that is a call. Any other request needs a member or a key.
pub(super) fn room_called<'r, S: Storage>(
    storage: &S,
    me: &Principal,
    request: &'r PagingRequest,
) -> OrRefused<Option<(Room, &'r Text)>, S> {
    let PagingRequest::Trigger { room, only: None, dedup: None, alert } = request else { return Ok(None) };
    let room = membership::room(storage, room)?;
    let is_call = storage.member(room.id, me.id)?.is_none()
        && may(storage, me.id, Deed::Call, &room)?
        && storage.account(&me.name)?.is_some_and(|account| !account.is_program());
    Ok(is_call.then_some((room, &alert.text)))
}

/// Opens the incident of a call. It never joins the overflow incident, whose id and answers are not the caller's to know.
pub(super) fn open<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    me: &Principal,
    room: Room,
    text: &Text,
) -> OrRefused<Outcome, S> {
    let RecentCalls(mut recent) = storage.row(me.id, &())?.unwrap_or_default();
    recent.retain(|time| time.0.abs_diff(entry.time.0) < HOUR_MILLIS);
    let WaitingCalls(mut waiting) = storage.row(room.id, &())?.unwrap_or_default();
    if recent.len() >= CALLS_PER_HOUR_MAX
        || waiting.len() >= WAITING_CALLS_MAX
        || storage.incidents_count(room.id)? >= INCIDENTS_DURING_HOLD_MAX as u64
    {
        return Err(Refused(ErrCode::TooMany));
    }
    let room_id = room.id;
    // A caller can name no person.
    let alert = AlertText { text: text.clone(), mentions: Mentions::default() };
    let id = lifecycle::open(storage, entry, me, room, Origin::default(), &alert)?;
    recent.push(entry.time);
    storage.set_row(me.id, &(), entry.index, &RecentCalls(recent))?;
    waiting.push(Call { incident: id, caller: me.id, since: entry.time, is_told: false });
    storage.set_row(room_id, &(), entry.index, &WaitingCalls(waiting))?;
    report_held(storage, entry, room_id)?;
    Ok(Outcome::Triggered { id, result: TriggerResult::New, time: entry.time })
}

/// Tells the caller, if there is one, of the first answer to an incident. `by` is `None` if its message was erased.
pub(super) fn report_answer<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    room: AccountId,
    incident: MessageId,
    by: Option<AccountId>,
    deed: &str,
) -> Result<(), S::Error> {
    let mut calls = waiting_calls(storage, room)?;
    let Some(call) = calls.extract_if(.., |call| call.incident == incident).next() else { return Ok(()) };
    let news = match by.map_or(Ok(None), |by| storage.name_of(by))? {
        Some(name) => format!("{name} has {deed} it"),
        None => format!("it was {deed}"),
    };
    call.tell(storage, entry, room, &news)?;
    if calls.is_empty() {
        storage.remove_row::<WaitingCalls>(room, &())
    } else {
        storage.set_row(room, &(), entry.index, &WaitingCalls(calls))
    }
}

/// Handles a step that has ended without an answer. Its caller is told if the call has lasted for `patience_millis`.
pub(super) fn report_step<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    room: AccountId,
    incident: MessageId,
    patience_millis: u64,
) -> Result<(), S::Error> {
    let now = entry.time;
    report_unreached(storage, entry, room, |_, call| {
        Ok(call.incident == incident && now.0.abs_diff(call.since.0) >= patience_millis)
    })
}

/// Tells the callers whose pages are held, because no step will.
pub(super) fn report_held<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    room: AccountId,
) -> Result<(), S::Error> {
    report_unreached(storage, entry, room, |storage, call| {
        let holding = Holding::read(storage, room)?;
        storage.incident(call.incident)?.map_or(Ok(false), |incident| holding.concerns(storage, &incident))
    })
}

/// The text is the same for every cause, so that it reveals nothing about the room.
fn report_unreached<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    room: AccountId,
    is_unreached: impl Fn(&S, &Call) -> Result<bool, S::Error>,
) -> Result<(), S::Error> {
    let mut calls = waiting_calls(storage, room)?;
    let mut has_changed = false;
    for call in calls.iter_mut().filter(|call| !call.is_told) {
        if is_unreached(storage, call)? {
            call.tell(storage, entry, room, "nobody was reached yet. You get a message when somebody answers")?;
            call.is_told = true;
            has_changed = true;
        }
    }
    if has_changed { storage.set_row(room, &(), entry.index, &WaitingCalls(calls)) } else { Ok(()) }
}

fn waiting_calls<S: Storage>(storage: &S, room: AccountId) -> Result<Vec<Call>, S::Error> {
    Ok(storage.row::<WaitingCalls>(room, &())?.unwrap_or_default().0)
}

impl Call {
    fn tell<S: Storage>(
        &self,
        storage: &mut S,
        entry: &mut ApplyContext<'_>,
        room: AccountId,
        news: &str,
    ) -> Result<(), S::Error> {
        let Some(room) = storage.name_of(room)? else { return Ok(()) };
        entry.tell_person(storage, self.caller, format!("Your page {} to {room}: {news}.", self.incident))
    }
}
