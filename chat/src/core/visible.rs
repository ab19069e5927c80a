//! Looks up a message on behalf of an account, which finds only messages that it may see.

use super::context::{ApplyContext, OrRefused, Refused, catch_refusal};
use super::effect::Effect;
use super::membership::account_exists;
use super::rights::{Deed, PAGING, POSTING, has_key, may};
use super::versions;
use crate::features::Feature;
use crate::grammar::ErrCode;
use crate::storage::{MessageRecord, Storage};
use crate::types::{AccountId, EventKind, Message, MessageId, Name};

/// A message that an account can see.
pub(crate) struct VisibleMessage {
    pub(crate) message: Message,
    pub(crate) from: AccountId,
    /// The recipient: an account or a room.
    pub(crate) to: AccountId,
}

/// The rooms in which a request finds messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Reach {
    /// Those of which the account is a member.
    Joined,
    /// Those, and all public rooms.
    Public,
}

impl Reach {
    /// Returns whether this is an existing room within the reach of the account `me`.
    pub(crate) fn includes<S: Storage>(self, storage: &S, me: AccountId, room: AccountId) -> Result<bool, S::Error> {
        match self {
            Self::Joined => Ok(storage.member(room, me)?.is_some()),
            Self::Public => storage.room(room)?.map_or(Ok(false), |room| may(storage, me, Deed::LookInto, &room)),
        }
    }

    /// Returns the mailbox in which the account `me` may read a message, if there is one.
    pub(crate) fn mailbox_of<S: Storage>(
        self,
        storage: &S,
        me: AccountId,
        record: &MessageRecord,
    ) -> Result<Option<AccountId>, S::Error> {
        let mailbox =
            if record.message.to.is_room() && self.includes(storage, me, record.to)? { record.to } else { me };
        Ok(record.is_in(mailbox).then_some(mailbox))
    }
}

/// Looks up a message that `history` would show to the account `me`. Refuses any other id with `NO_SUCH_MESSAGE`.
pub(crate) fn visible_message<S: Storage>(storage: &S, me: AccountId, id: MessageId) -> OrRefused<VisibleMessage, S> {
    let (from, to) = storage.sender_and_recipient(id)?.ok_or(Refused(ErrCode::NoSuchMessage))?;
    let mailbox = if storage.member(to, me)?.is_some() { to } else { me };
    storage
        .message_in_mailbox(mailbox, id)?
        .map(|message| VisibleMessage { message, from, to })
        .ok_or(Refused(ErrCode::NoSuchMessage))
}

/// Looks up the message to which `me` replies. A program account sees no message, but can reply to those of its key's room. `@pager`
/// can reply to its own.
pub(crate) fn replied_message<S: Storage>(storage: &S, me: AccountId, id: MessageId) -> OrRefused<VisibleMessage, S> {
    match catch_refusal(visible_message(storage, me, id))? {
        Ok(seen) => Ok(seen),
        Err(code) => {
            let (from, to) = storage.sender_and_recipient(id)?.ok_or(Refused(code))?;
            let purposes = if storage.has_feature(Feature::PostedReplies) { POSTING } else { PAGING };
            let is_own_report = storage.has_feature(Feature::UpdatedReports)
                && from == me
                && storage.first_account_named(&Name::pager())? == Some(me);
            let may_reply = is_own_report || has_key(storage, me, to, purposes)?;
            let message = if may_reply { storage.message_in_mailbox(to, id)? } else { None };
            message.map(|message| VisibleMessage { message, from, to }).ok_or(Refused(code))
        }
    }
}

/// Looks up a message like [`visible_message`], but also finds a direct message that `me` sent and that only its recipient still has.
pub(crate) fn visible_or_sent_message<S: Storage>(
    storage: &S,
    me: AccountId,
    id: MessageId,
) -> OrRefused<VisibleMessage, S> {
    if let Ok(mine) = catch_refusal(visible_message(storage, me, id))? {
        return Ok(mine);
    }
    let (_, to) =
        storage.sender_and_recipient(id)?.filter(|(from, _)| *from == me).ok_or(Refused(ErrCode::NoSuchMessage))?;
    let theirs = if account_exists(storage, Some(to))? { storage.message_in_mailbox(to, id)? } else { None };
    let direct = theirs.filter(|message| !message.to.is_room());
    direct.map(|message| VisibleMessage { message, from: me, to }).ok_or(Refused(ErrCode::NoSuchMessage))
}

impl VisibleMessage {
    /// Returns the account or room to which a reply from `me` goes. Refuses with `NO_SUCH_USER` if that is deleted, even if another account
    /// has taken its name.
    pub(crate) fn chat_of<S: Storage>(&self, storage: &S, me: AccountId) -> OrRefused<(AccountId, Name), S> {
        let Self { message, from, to } = self;
        let (id, name) = if *from == me || message.to.is_room() { (to, &message.to) } else { (from, &message.from) };
        if storage.account_id(name)? == Some(*id) { Ok((*id, name.clone())) } else { Err(Refused(ErrCode::NoSuchUser)) }
    }
}

impl ApplyContext<'_> {
    /// Notifies the accounts that can see a message of its change, and advances the versions of their chats.
    pub(crate) fn notify_readers<S: Storage>(
        &mut self,
        storage: &mut S,
        seen: &VisibleMessage,
        by: &Name,
        what: EventKind,
        value: &str,
    ) -> Result<(), S::Error> {
        let VisibleMessage { message, from, to } = seen;
        if message.to.is_room() {
            self.effects.push(Effect::Event(self.event(&message.to, what, by, value)));
            return versions::advance_room(storage, self.index, *to);
        }
        let sides = [(*from, &message.to), (*to, &message.from)];
        for (account, other) in sides.into_iter().take(if from == to { 1 } else { 2 }) {
            if storage.message_in_mailbox(account, message.id)?.is_some() {
                versions::advance(storage, self.index, account, message)?;
                self.effects.push(Effect::NotifyAccount { account, event: self.event(other, what, by, value) });
            }
        }
        Ok(())
    }
}
