//! An operator erases messages for everybody: from their room, or from the mailboxes of both the sender and the recipient.
//!
//! Each log entry lists the ids that it erases, so its work is bounded, and the log shows exactly what was removed. To erase the old
//! messages of a room, or all that an account has sent, the operator's command first finds their ids with queries (`reads/erasable.rs`),
//! and then erases them in batches.

use std::collections::BTreeMap;
use std::fmt::{self, Write};

use super::rooms::messages::id_lists;
use crate::core::context::{ApplyContext, OrRefused, Refused};
use crate::core::effect::Effect;
use crate::core::outcome::Outcome;
use crate::core::versions;
use crate::grammar::numbers::ERASE;
use crate::grammar::{ErrCode, split_field};
use crate::limits::ERASE_IDS_MAX;
use crate::storage::Storage;
use crate::types::message::parse_ids;
use crate::types::{AccountId, EventKind, Key, Message, MessageId, MessageIds, Name};

/// The log's word for an [`Erasure::Batch`]. It has no op number, because clients have no such request.
const BATCH: &str = "erase";

/// The messages that an operator erases in one log entry, at most [`ERASE_IDS_MAX`]. Requires log format 12.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Erasure {
    /// Erases all of these messages, or none if one of them does not exist.
    Listed {
        /// The idempotency key, with which a repeat gets the first outcome instead of a refusal.
        key: Key,
        /// The messages to erase.
        ids: MessageIds,
    },
    /// Erases one batch of a larger set, and skips the messages that are already gone.
    ///
    /// A repeat is harmless, so a batch has no idempotency key. Thousands of batches would otherwise displace the keys of other operators.
    Batch {
        /// The name of the room that contains the messages, or of the account that sent them. Any message in `ids` that
        /// does not belong to it is skipped.
        of: Name,
        /// The messages to erase.
        ids: MessageIds,
    },
}

impl Erasure {
    /// Returns the ids of the messages to erase.
    pub fn ids(&self) -> &[MessageId] {
        let (Self::Listed { ids, .. } | Self::Batch { ids, .. }) = self;
        ids.as_slice()
    }

    /// Returns the idempotency key, if the erasure has one.
    pub(crate) fn key(&self) -> Option<&Key> {
        match self {
            Self::Listed { key, .. } => Some(key),
            Self::Batch { .. } => None,
        }
    }

    /// Writes the erasure for the log, without its key.
    pub(crate) fn write(&self, out: &mut impl Write) -> fmt::Result {
        match self {
            Self::Listed { ids, .. } => write!(out, "{ERASE}|{ids}"),
            Self::Batch { of, ids } => write!(out, "{BATCH}|{of}|{ids}"),
        }
    }

    /// Reads what [`Erasure::write`] writes. `key` is the key of the command.
    pub(crate) fn parse(key: Option<&Key>, request: &str) -> Option<Self> {
        let erasure = match (key, split_field(request)?) {
            (Some(key), (ERASE, ids)) => Self::Listed { key: key.clone(), ids: parse_ids(ids)? },
            (None, (BATCH, args)) => {
                let (of, ids) = split_field(args)?;
                Self::Batch { of: Name::either_from_log(of).ok()?, ids: parse_ids(ids)? }
            }
            _ => return None,
        };
        (erasure.ids().len() <= ERASE_IDS_MAX).then_some(erasure)
    }

    /// Erases the messages, and notifies everybody who could read them. The outcome counts the erased messages.
    pub(crate) fn apply<S: Storage>(&self, storage: &mut S, entry: &mut ApplyContext<'_>) -> OrRefused<Outcome, S> {
        // All messages are looked up before one is erased, so that a refusal changes nothing.
        let mut found = Vec::new();
        for id in self.ids() {
            match (stored_message(storage, *id)?, self) {
                (None, Self::Listed { .. }) => return Err(Refused(ErrCode::NoSuchMessage)),
                (Some(stored), Self::Listed { .. }) => found.push(stored),
                (stored, Self::Batch { of, .. }) => found.extend(stored.filter(|stored| stored.is_of(of))),
            }
        }
        let count = found.len() as u64;
        let (in_rooms, direct): (Vec<_>, Vec<_>) = found.into_iter().partition(|stored| stored.message.to.is_room());
        erase_from_rooms(storage, entry, &in_rooms)?;
        erase_from_mailboxes(storage, entry, &direct)?;
        Ok(Outcome::Erased(count))
    }
}

/// A message that is in a room, or in the mailbox of at least one account.
pub(crate) struct StoredMessage {
    message: Message,
    /// The recipient: an account or a room.
    to: AccountId,
    /// The room, or the one or two accounts, whose mailbox has the message.
    holders: Vec<AccountId>,
}

impl StoredMessage {
    /// Returns whether the message is in the room `name`, or was sent by an account of that name.
    fn is_of(&self, name: &Name) -> bool {
        *name == *if name.is_room() { &self.message.to } else { &self.message.from }
    }
}

/// Looks up a message without checking permissions. Returns `None` if it is in no mailbox.
pub(crate) fn stored_message<S: Storage>(storage: &S, id: MessageId) -> Result<Option<StoredMessage>, S::Error> {
    let Some((from, to)) = storage.sender_and_recipient(id)? else { return Ok(None) };
    // Only the mailboxes decide. Replicas differ in how long they keep the rows of a deleted account or room.
    let mut message = None;
    let mut holders = Vec::new();
    for mailbox in [from, to] {
        if !holders.contains(&mailbox)
            && let Some(found) = storage.message_in_mailbox(mailbox, id)?
        {
            message = Some(found);
            holders.push(mailbox);
        }
    }
    Ok(message.map(|message| StoredMessage { message, to, holders }))
}

/// Removes messages from their rooms. A room that is left without messages and members is deleted, as it is by the retention.
fn erase_from_rooms<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    messages: &[StoredMessage],
) -> Result<(), S::Error> {
    let mut by_room: Vec<_> = messages.iter().map(|stored| (stored.to, stored.message.id)).collect();
    by_room.sort_unstable();
    entry.erase(storage, &Name::operator(), &by_room)?;
    by_room.dedup_by_key(|(room, _)| *room);
    for (room, _) in by_room {
        if let Some(room) = storage.room(room)?.filter(|room| room.members == 0 && room.newest == MessageId(0)) {
            storage.remove_room(&room)?;
        }
    }
    Ok(())
}

/// Removes direct messages from each mailbox that has them, and sends its account one event for each conversation.
fn erase_from_mailboxes<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    messages: &[StoredMessage],
) -> Result<(), S::Error> {
    let mut by_chat: BTreeMap<(AccountId, &Name), Vec<MessageId>> = BTreeMap::new();
    for StoredMessage { message, to, holders } in messages {
        for account in holders {
            versions::erase_direct(storage, entry.index, *account, message)?;
            let partner = if account == to { &message.from } else { &message.to };
            by_chat.entry((*account, partner)).or_default().push(message.id);
        }
    }
    for ((account, partner), ids) in by_chat {
        for list in id_lists(&ids) {
            let event = entry.event(partner, EventKind::Erased, &Name::operator(), list);
            entry.effects.push(Effect::NotifyAccount { account, event });
        }
    }
    Ok(())
}
