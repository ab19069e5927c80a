//! The `forget` entry, which tells every replica to rewrite its files without the content that was removed before it.
//!
//! The entry changes no message. The state only records the newest such entry, so that a replica that restarts or installs a snapshot
//! knows whether it still has to forget.

use crate::core::context::ApplyContext;
use crate::core::effect::Effect;
use crate::core::outcome::Outcome;
use crate::grammar::Millis;
use crate::storage::{ActivityRecord, OPERATOR, Storage};
use crate::types::MessageId;

/// The position and the time of a `forget` entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ForgetRecord {
    /// The index of the log entry.
    pub index: u64,
    /// The time of the log entry.
    pub time: Millis,
}

impl ForgetRecord {
    /// Reads the record of the newest `forget` entry that the state has applied, if there is one.
    pub fn newest<S: Storage>(storage: &S) -> Result<Option<Self>, S::Error> {
        let index = storage.activity_record(OPERATOR, ActivityRecord::ForgetIndex)?;
        let time = storage.activity_record(OPERATOR, ActivityRecord::ForgetTime)?;
        Ok(index.zip(time).map(|(index, time)| Self { index, time: Millis(time) }))
    }
}

/// Applies a `forget` entry.
pub(crate) fn apply<S: Storage>(storage: &mut S, entry: &mut ApplyContext<'_>) -> Result<Outcome, S::Error> {
    storage.set_activity_record(OPERATOR, ActivityRecord::ForgetIndex, Some(entry.index))?;
    storage.set_activity_record(OPERATOR, ActivityRecord::ForgetTime, Some(entry.time.0))?;
    entry.effects.push(Effect::Forget { at: MessageId(entry.index), time: entry.time });
    Ok(Outcome::Noted)
}
