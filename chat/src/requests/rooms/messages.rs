//! The rules of the messages in a room: posting and erasing them.

use crate::core::archive::is_archived;
use crate::core::context::{ApplyContext, OrRefused, Refused};
use crate::core::effect::Effect;
use crate::core::followers::erase_with_records;
use crate::core::message_extras::MessageExtras;
use crate::core::outcome::Outcome;
use crate::core::rights::{Deed, room_for};
use crate::core::versions;
use crate::grammar::ErrCode;
use crate::limits::EVENT_IDS_MAX;
use crate::pager::chat_changes;
use crate::storage::{HistoryPage, Storage};
use crate::types::{AccountId, EventKind, MessageId, Name, Principal, Room, Text};

/// Returns the room with this name, if it takes a message from the account.
#[inline]
pub(crate) fn room_for_message<S: Storage>(storage: &S, account: AccountId, name: &Name) -> OrRefused<Room, S> {
    let room = room_for(storage, account, Deed::Write, name)?;
    if is_archived(storage, room.id)? { Err(Refused(ErrCode::Forbidden)) } else { Ok(room) }
}

impl ApplyContext<'_> {
    /// Stores a message in a room, and pushes it to the members.
    pub fn post_to_room<S: Storage>(
        &mut self,
        storage: &mut S,
        me: &Principal,
        to: &Name,
        text: &Text,
        context: &MessageExtras,
    ) -> OrRefused<Outcome, S> {
        let room = room_for_message(storage, me.id, to)?;
        let addressees = context.addressees(storage, me, room.id)?;
        let mut facts = context.facts_for(storage, me, room.id, &addressees)?;
        self.add_reply(storage, me, &room, context, &addressees, &mut facts)?;
        chat_changes::after_on_call_mention(storage, MessageId(self.index), me.id, &room, &context.on_call)?;
        self.send_on_call_links(storage, me, &room, &context.on_call)?;
        self.store_room_message(storage, me, room, text, facts)?;
        Ok(Outcome::Sent { id: MessageId(self.index), online: true, time: self.time })
    }

    /// Removes messages from rooms, and notifies their members.
    pub fn erase<S: Storage>(
        &mut self,
        storage: &mut S,
        by: &Name,
        room_messages: &[(AccountId, MessageId)],
    ) -> Result<(), S::Error> {
        for some in room_messages.chunk_by(|(one, _), (next, _)| one == next) {
            let Some(mut room) = storage.room(some[0].0)? else { continue };
            let ids: Vec<MessageId> = some.iter().map(|(_, id)| *id).collect();
            chat_changes::before_message_removal(storage, self, &room, &ids, by)?;
            remove_messages(storage, self.index, &mut room, &ids)?;
            storage.set_room(&room)?;
            for list in id_lists(&ids) {
                self.effects.push(Effect::Event(self.event(&room.name, EventKind::Erased, by, list)));
            }
        }
        Ok(())
    }
}

/// Returns the values of the `erased` events for these messages of one chat: comma-separated ids, as many as fit in a line.
pub(crate) fn id_lists(ids: &[MessageId]) -> impl Iterator<Item = String> {
    ids.chunks(EVENT_IDS_MAX).map(|some| some.iter().map(ToString::to_string).collect::<Vec<_>>().join(","))
}

/// Removes the messages `ids`, which must ascend, from a room by the entry at `index`, and updates `room`. The caller stores the room.
pub(crate) fn remove_messages<S: Storage>(
    storage: &mut S,
    index: u64,
    room: &mut Room,
    ids: &[MessageId],
) -> Result<(), S::Error> {
    if !ids.is_empty() {
        versions::advance_room(storage, index, room.id)?;
    }
    erase_with_records(storage, room.id, ids)?;
    if ids.last() == Some(&room.newest) {
        let before = storage.history(room.id, None, HistoryPage::Before(room.newest), 1)?.pop();
        room.newest = before.unwrap_or_default();
    }
    if room.newest == MessageId(0) {
        room.oldest = MessageId(0);
    }
    Ok(())
}
