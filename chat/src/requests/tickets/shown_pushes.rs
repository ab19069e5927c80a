//! Records which messages a subscribed device may show, so that any leader can take back the text of one that is removed.
//!
//! ```text
//! |shown|52:812             message 812 is about to be pushed to subscription 52
//! |cleared|52:790,60:790    these notifications are replaced, read or too old
//! ```

use crate::core::outcome::Outcome;
use crate::grammar::Millis;
use crate::limits::SHOWN_PUSHES_MAX;
use crate::storage::encoding::encode_fields;
use crate::storage::{Row, Storage, Subscribed};
use crate::types::{AccountId, MessageId, Subscription, SubscriptionId};

/// The leader's record of the messages that devices show.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShownPushes {
    /// Whether the devices may show these messages from now on, or no longer do.
    pub is_shown: bool,
    /// Each subscription with a message.
    pub pushes: Vec<(SubscriptionId, MessageId)>,
}

/// What it takes to replace a notification when its message is gone.
pub(crate) struct ShownPush {
    pub id: MessageId,
    /// The room, or the first account that had the sender's name.
    pub chat: AccountId,
    pub from: AccountId,
    pub time: Millis,
}

/// The oldest first. The row exists only while it has any.
struct Shown(Vec<ShownPush>);

encode_fields! { ShownPush { id, chat, from, time } Shown { 0 } SubscriptionId { 0 } }

impl Row for Shown {
    const TABLE: &'static str = "shown_pushes";
    type Owner = AccountId;
    type Key = SubscriptionId;
}

impl ShownPushes {
    /// Passes over the subscriptions that have ended, and adds no message that is gone.
    pub(crate) fn apply<S: Storage>(&self, storage: &mut S, index: u64) -> Result<Outcome, S::Error> {
        for &(subscription, id) in &self.pushes {
            let Some(subscription) = storage.subscriptions(Subscribed::Id(subscription))?.pop() else { continue };
            let mut shown = read(storage, &subscription)?;
            if !self.is_shown {
                shown.retain(|push| push.id != id);
            } else if shown.iter().all(|push| push.id != id) {
                shown.extend(describe(storage, id)?);
                shown.drain(..shown.len().saturating_sub(SHOWN_PUSHES_MAX));
            }
            if shown.is_empty() {
                remove(storage, &subscription)?;
            } else {
                storage.set_row(subscription.account, &subscription.id, index, &Shown(shown))?;
            }
        }
        Ok(Outcome::Noted)
    }
}

fn describe<S: Storage>(storage: &S, id: MessageId) -> Result<Option<ShownPush>, S::Error> {
    let mut found = None;
    storage.visit_records(&[id], &mut |_, record| {
        found = record;
        Ok(false)
    })?;
    let Some(record) = found else { return Ok(None) };
    let message = record.message;
    let chat = if message.to.is_room() { Some(record.to) } else { storage.first_account_named(&message.from)? };
    Ok(chat.map(|chat| ShownPush { id, chat, from: record.from, time: message.time }))
}

pub(crate) fn read<S: Storage>(storage: &S, subscription: &Subscription) -> Result<Vec<ShownPush>, S::Error> {
    Ok(storage.row(subscription.account, &subscription.id)?.map(|Shown(shown)| shown).unwrap_or_default())
}

pub(super) fn remove<S: Storage>(storage: &mut S, subscription: &Subscription) -> Result<(), S::Error> {
    storage.remove_row::<Shown>(subscription.account, &subscription.id)
}
