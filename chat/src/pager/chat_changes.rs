//! What the pager does when the chat changes. These are the only functions of the pager that other rules call.

use super::departures;
use super::incidents::events::register_room;
use super::incidents::retention;
use super::notices::Loss;
use crate::core::context::ApplyContext;
use crate::storage::{Delivery, Storage};
use crate::types::pager::{Contact, ContactState, ServiceId};
use crate::types::{AccountId, MessageId, Name, Room, RoomMember};

pub(crate) use super::schedule::questions::record as after_on_call_mention;

pub fn after_join<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    room: AccountId,
    account: AccountId,
) -> Result<(), S::Error> {
    entry.review_duty_of(storage, room, account)
}

pub fn before_leave<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    room: AccountId,
    member: &RoomMember,
) -> Result<(), S::Error> {
    entry.report_loss_in(storage, room, member, Loss::Membership)?;
    departures::record(storage, entry, room, member)?;
    entry.review_duty_of(storage, room, member.account)
}

/// Call it before a room is stored as `after`, or is deleted if that is `None`.
pub fn before_room_change<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    room: AccountId,
    after: Option<&Room>,
) -> Result<(), S::Error> {
    let access = |room: &Room| (room.members > 0).then_some((room.owner, room.open));
    if storage.room(room)?.as_ref().and_then(access) != after.and_then(access) {
        entry.review_access(storage, room)?;
    }
    Ok(())
}

pub fn before_suspension<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    account: AccountId,
) -> Result<(), S::Error> {
    review_duties(storage, entry, account)
}

pub fn after_suspension<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    account: AccountId,
) -> Result<(), S::Error> {
    for (room, member) in storage.rooms_of(account, usize::MAX)? {
        entry.report_loss_in(storage, room, &member, Loss::Access)?;
        departures::record(storage, entry, room, &member)?;
    }
    Ok(())
}

pub fn before_resumption<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    account: AccountId,
) -> Result<(), S::Error> {
    review_duties(storage, entry, account)?;
    // A tap that was made during the suspension must not count when it is read again.
    change_phones(storage, account, |phone| phone.version = entry.index).map(drop)
}

/// Disables the phones of an account whose password somebody else resets, because an intruder may have added them.
pub fn before_password_reset<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    account: AccountId,
) -> Result<(), S::Error> {
    let had_phone = change_phones(storage, account, |contact| {
        contact.state = ContactState::Disabled;
        contact.tested = None;
        contact.address = ServiceId::default();
    })?;
    if had_phone { entry.report_loss(storage, account, Loss::PhonesByReset) } else { Ok(()) }
}

pub fn after_new_password<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    account: AccountId,
) -> Result<(), S::Error> {
    change_phones(storage, account, |phone| phone.state = ContactState::Unconfirmed)?;
    entry.report_loss(storage, account, Loss::Password)
}

/// The ticket was the account's last one, or was evicted.
pub fn after_lost_ticket<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    account: AccountId,
) -> Result<(), S::Error> {
    entry.report_loss(storage, account, Loss::Ticket)
}

pub fn after_last_subscription<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    account: AccountId,
) -> Result<(), S::Error> {
    entry.report_loss(storage, account, Loss::Device)
}

/// Returns whether a room's message must stay for now, although its retention has passed.
pub fn defers_expiry<S: Storage>(
    storage: &mut S,
    entry: &ApplyContext<'_>,
    delivery: &Delivery,
) -> Result<bool, S::Error> {
    retention::defer(storage, entry.index, delivery)
}

pub fn before_message_removal<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    room: &Room,
    ids: &[MessageId],
    by: &Name,
) -> Result<(), S::Error> {
    entry.resolve_incidents_among(storage, room, ids, by)
}

/// Has `@pager` post a line about one of the room's integration keys.
pub fn after_key_change<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    room: AccountId,
    line: String,
    mention: Option<AccountId>,
) -> Result<(), S::Error> {
    // A new leader looks for queued notices only in registered rooms.
    register_room(storage, room)?;
    entry.tell_room(storage, room, line, mention)
}

fn review_duties<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    account: AccountId,
) -> Result<(), S::Error> {
    for (room, _) in storage.rooms_of(account, usize::MAX)? {
        entry.review_duty_of(storage, room, account)?;
    }
    Ok(())
}

/// Changes each phone of an account that rings, and returns whether there was one.
fn change_phones<S: Storage>(
    storage: &mut S,
    account: AccountId,
    change: impl Fn(&mut Contact),
) -> Result<bool, S::Error> {
    let mut contacts = storage.contacts(account)?;
    if !contacts.has_phone() {
        return Ok(false);
    }
    contacts.list.iter_mut().filter(|contact| contact.rings()).for_each(change);
    storage.set_contacts(account, &contacts)?;
    Ok(true)
}
