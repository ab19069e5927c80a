//! The parts of a new message besides its text, and whom it mentions.

use super::context::{OrRefused, Refused, catch_refusal};
use crate::requests::choices::has_blocked;
use crate::requests::visible::replied_message;
use crate::types::name::ALL;
use crate::{AccountId, ActivityRecord, ErrCode, Fact, Feature, File, Mentions, MessageId, Name, Principal, Storage};

/// The parts of a new message besides its text: mentions, the message it replies to, and a file.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MessageExtras {
    /// The names that the text mentions.
    pub mentions: Mentions,
    /// The message to which this one replies, if any.
    pub replies_to: Option<MessageId>,
    /// Whether this reply is also shown among the top-level messages of its room.
    pub is_broadcast: bool,
    /// The attached file, if any.
    pub file: Option<Box<File>>,
}

impl MessageExtras {
    /// Returns the accounts that the text names, and the `room` for `@all`.
    pub(crate) fn named<S: Storage>(&self, storage: &S, room: Option<AccountId>) -> Result<Vec<AccountId>, S::Error> {
        self.mentions.iter().filter_map(|names| resolve_mention(storage, names, room).transpose()).collect()
    }

    /// Returns the facts to store with a message from `me` to the account or room `to`. Refuses a reply whose original is not in that chat.
    pub(crate) fn facts<S: Storage>(&self, storage: &S, me: &Principal, to: AccountId) -> OrRefused<Vec<Fact>, S> {
        let Self { mentions, replies_to, file, .. } = self;
        if !storage.has_feature(Feature::MessageFacts) || mentions.is_empty() && replies_to.is_none() && file.is_none()
        {
            return Ok(Vec::new());
        }
        let is_room = storage.room(to)?.is_some();
        let mut mentioned = Vec::new();
        if let Some(id) = replies_to {
            let seen = replied_message(storage, me.id, *id)?;
            // The original was looked up before this entry, and its chat may have been deleted since.
            if !catch_refusal(seen.chat_of(storage, me.id))?.is_ok_and(|(chat, _)| chat == to) {
                return Err(Refused(if is_room { ErrCode::NoSuchRoom } else { ErrCode::NoSuchUser }));
            }
            mentioned.push(seen.from);
        }
        mentioned.extend(self.named(storage, is_room.then_some(to))?);
        let mut facts: Vec<Fact> = replies_to.iter().map(|id| Fact::Replied(*id)).collect();
        facts.extend(file.as_deref().cloned().map(Fact::File));
        for id in mentioned {
            let can_read = id == to || is_room && storage.member(to, id)?.is_some();
            let fact = Fact::Mentioned(id);
            if !can_read || id == me.id || facts.contains(&fact) {
                continue;
            }
            if !storage.has_feature(Feature::BlockedMentions) || !has_blocked(storage, id, me.id)? {
                facts.push(fact);
            }
        }
        Ok(facts)
    }
}

/// Returns what one mention means: the account with the first of its candidate `names` that has one, or the `room` for `@all`.
pub(crate) fn resolve_mention<S: Storage>(
    storage: &S,
    names: &[Name],
    room: Option<AccountId>,
) -> Result<Option<AccountId>, S::Error> {
    for name in names {
        if room.is_some() && name.as_str() == ALL {
            return Ok(room);
        }
        let Some(account) = storage.account_id(name)? else { continue };
        // An account called `here` keeps `@here` for itself only in its own rooms, and only if it is older than the alias.
        let is_passed_over = match room {
            Some(room) if name.is_alias_of_all() && storage.has_feature(Feature::AliasesOfAll) => {
                storage.member(room, account)?.is_none()
                    || names.iter().any(|name| name.as_str() == ALL)
                        && storage.activity_record(account, ActivityRecord::NewerThanAlias)?.is_some()
            }
            _ => false,
        };
        if !is_passed_over {
            return Ok(Some(account));
        }
    }
    Ok(None)
}
