//! What an incident's events do not say: which were snoozes or hand-overs, and when it stopped being held.

use crate::features::Feature;
use crate::grammar::Millis;
use crate::storage::encoding::encode_fields;
use crate::storage::{Row, Storage};
use crate::types::{AccountId, MessageId};

/// The number of snoozes, and of hand-overs, that an incident keeps.
const DETAILS_MAX: usize = 100;

/// Each list has the index of the event's entry, and the oldest comes first.
#[derive(Default)]
pub(crate) struct TimelineDetails {
    /// The acknowledgements that had a duration of their own, with their ends.
    snoozes: Vec<(u64, Millis)>,
    hand_overs: Vec<(u64, HandOver)>,
    /// When a hold let it through before its first page. Its room may have stayed held.
    pub released: Option<Millis>,
}

#[derive(Clone, Copy)]
pub(crate) struct HandOver {
    pub by: AccountId,
    pub to: AccountId,
}

impl Row for TimelineDetails {
    const TABLE: &'static str = "timeline";
    type Owner = MessageId;
    type Key = ();
}

encode_fields! {
    HandOver { by, to }
    TimelineDetails { snoozes, hand_overs, released }
}

impl TimelineDetails {
    pub fn read<S: Storage>(storage: &S, id: MessageId) -> Result<Self, S::Error> {
        Ok(storage.row(id, &())?.unwrap_or_default())
    }

    /// Changes the details of an incident in the entry `index`.
    pub fn update<S: Storage>(
        storage: &mut S,
        id: MessageId,
        index: u64,
        change: impl FnOnce(&mut Self),
    ) -> Result<(), S::Error> {
        if !storage.has_feature(Feature::TimelineDetails) {
            return Ok(());
        }
        let mut details = Self::read(storage, id)?;
        change(&mut details);
        storage.set_row(id, &(), index, &details)
    }

    pub fn add_snooze(&mut self, index: u64, until: Millis) {
        add(&mut self.snoozes, index, until);
    }

    pub fn add_hand_over(&mut self, index: u64, hand_over: HandOver) {
        add(&mut self.hand_overs, index, hand_over);
    }

    pub fn snooze_at(&self, index: u64) -> Option<Millis> {
        find(&self.snoozes, index)
    }

    pub fn hand_over_at(&self, index: u64) -> Option<HandOver> {
        find(&self.hand_overs, index)
    }
}

fn add<T>(list: &mut Vec<(u64, T)>, index: u64, detail: T) {
    list.push((index, detail));
    list.drain(..list.len().saturating_sub(DETAILS_MAX));
}

fn find<T: Copy>(list: &[(u64, T)], index: u64) -> Option<T> {
    list.iter().find(|(at, _)| *at == index).map(|(_, detail)| *detail)
}
