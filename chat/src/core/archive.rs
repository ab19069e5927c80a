//! Whether a room is archived.

use super::context::ApplyContext;
use super::effect::Effect;
use crate::features::Feature;
use crate::storage::Storage;
use crate::types::{AccountId, Choice, EventKind, Name, Room};

pub(crate) fn is_archived<S: Storage>(storage: &S, room: AccountId) -> Result<bool, S::Error> {
    Ok(storage.has_feature(Feature::ArchivedRooms) && storage.choices_about(room, room)?.contains(&Choice::Archived))
}

impl ApplyContext<'_> {
    /// Archives or reopens a room, and tells its members if that changes anything.
    pub fn set_archived<S: Storage>(
        &mut self,
        storage: &mut S,
        by: &Name,
        room: &Room,
        archives: bool,
    ) -> Result<(), S::Error> {
        if is_archived(storage, room.id)? != archives {
            storage.set_choice(room.id, room.id, Choice::Archived, archives)?;
            let what = if archives { EventKind::Archived } else { EventKind::Unarchived };
            self.effects.push(Effect::Event(self.event(&room.name, what, by, "")));
        }
        Ok(())
    }
}
