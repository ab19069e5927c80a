//! Reaches a person on call who is mentioned in a public room that they have not joined: `@pager` sends them the message's link.
//!
//! Anybody may read a public room, so the link reveals nothing. A mention in a private room or a direct chat reaches only its readers.

use crate::core::context::ApplyContext;
use crate::core::mentions::is_reached_by_link;
use crate::core::rights::has_blocked;
use crate::storage::Storage;
use crate::types::{MessageId, MessageLink, OnCallMention, Principal, Room};

impl ApplyContext<'_> {
    /// Queues the links to the message of this entry. A person gets one, even if several of the `mentions` mean them.
    pub(crate) fn send_on_call_links<S: Storage>(
        &mut self,
        storage: &mut S,
        writer: &Principal,
        room: &Room,
        mentions: &[OnCallMention],
    ) -> Result<(), S::Error> {
        for (at, OnCallMention { name, account, .. }) in mentions.iter().enumerate() {
            let is_first = mentions[..at].iter().all(|earlier| earlier.account != *account);
            if is_first
                && is_reached_by_link(storage, writer.id, room.id, *account)?
                && !has_blocked(storage, *account, writer.id)?
            {
                let link = MessageLink { chat: room.name.clone(), id: MessageId(self.index) };
                let text = format!("{} mentioned you as @{name} in {}: {link}", writer.name, room.name);
                self.tell_person(storage, *account, text)?;
            }
        }
        Ok(())
    }
}
