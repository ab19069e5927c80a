//! Stores a message in a room, and starts the retention of what is delivered.

use super::context::ApplyContext;
use super::effect::Effect;
use crate::features::Feature;
use crate::storage::{Delivery, Storage};
use crate::types::{AccountId, Fact, IdRange, Message, MessageId, Principal, Room, Text};

impl ApplyContext<'_> {
    /// Records that this log entry has delivered the messages of an account or a room in the range, which starts their retention period.
    pub fn record_delivery<S: Storage>(
        &mut self,
        storage: &mut S,
        account: AccountId,
        range: IdRange,
    ) -> Result<(), S::Error> {
        self.deliveries += 1;
        storage.insert_delivery(&Delivery { at: self.index, n: self.deliveries, time: self.time, account, range })
    }

    /// Stores a message with these facts in a room to which the sender may post, and pushes it to the members.
    #[inline]
    pub fn store_room_message<S: Storage>(
        &mut self,
        storage: &mut S,
        me: &Principal,
        mut room: Room,
        text: &Text,
        facts: Vec<Fact>,
    ) -> Result<(), S::Error> {
        let id = MessageId(self.index);
        let time = self.time;
        storage.insert_message(id, me.id, room.id, time, text)?;
        for fact in facts.iter() {
            storage.set_fact(id, fact, true)?;
        }
        room.newest = id;
        if storage.has_feature(Feature::ExactRetention) {
            if self.quota.retention.is_some() {
                self.record_delivery(storage, room.id, IdRange::new(id, id))?;
            }
        } else if room.oldest == MessageId(0) {
            room.oldest = id;
        }
        storage.set_room(&room)?;
        let message = Message { id, from: me.name.clone(), to: room.name, time, text: text.clone() };
        self.effects.push(Effect::MessagePosted { room: room.id, from: me.id, message, facts });
        Ok(())
    }
}
