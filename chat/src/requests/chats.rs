//! The requests `chats` and `read`, which report and move an account's read marks.

use std::num::NonZeroU32;

use super::arguments::{after_name, count, pair, point, strip_option};
use super::{Op, OpKind, ReplyShape, Request};
use crate::core::context::{ApplyContext, OrRefused, Refused};
use crate::core::effect::Effect;
use crate::core::rights::{Deed, room_for};
use crate::grammar::{DataLine, ErrCode, Millis};
use crate::limits::{CHATS_DEFAULT, CHATS_MAX};
use crate::storage::Storage;
use crate::types::{AccountId, EventKind, MessageId, Name, ReadMark, RoomMember, Text};

pub(super) const CHATS: Op = Op {
    name: "chats",
    deeds: &[Deed::Read],
    kind: |_| OpKind::Read,
    help: "chats or chats|n or chats|>after|n: your rooms, and the accounts with which you exchanged messages, the newest first, at \
           most n, which is at most 1000; chats|n|toplevel: replies that stay in their threads do not count as unread",
    examples: &["chats", "chats|toplevel"],
    reply: ReplyShape::Pages(&["chat"]),
    read: |args| {
        let (args, counts_top_level) = strip_option(args, "toplevel");
        let (after, limit) = after_name(args, Name::fold_chat)?;
        let limit = count(limit, CHATS_MAX)?.map_or(CHATS_DEFAULT, NonZeroU32::get);
        Ok(Request::Chats { after, limit, counts_top_level })
    },
};

pub(super) const READ: Op = Op {
    name: "read",
    deeds: &[Deed::Read],
    kind: |_| OpKind::Repeatable,
    help: "read|name|id or read|#room|id: marks the messages of this chat up to id as read",
    examples: &["read|bob|7", "read|#ops|7"],
    reply: ReplyShape::FinalLine,
    read: |args| {
        let (chat, up_to) = pair(args, "name or room", "id")?;
        let up_to = point(up_to)?;
        Ok(Request::Read { chat: Name::fold_chat(chat)?, up_to })
    },
};

/// A room or a direct conversation, as the reply to a `chats` request lists it.
#[expect(missing_docs, reason = "the fields are those of the line")]
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChatSummary {
    pub name: Name,
    pub newest: Option<(MessageId, Millis)>,
    pub read: MessageId,
    pub unread: u64,
    pub topic: Option<Text>,
}

impl ChatSummary {
    /// Returns the `chat|…` line that describes this conversation in the reply to a `chats` request.
    pub fn line(&self) -> DataLine<'_> {
        let Self { name, newest, read, unread, topic } = self;
        let topic = topic.as_ref().map_or("", Text::as_str);
        DataLine::Chat { name: name.as_str(), newest: *newest, read: *read, unread: *unread, topic }
    }
}

/// Returns the id under which an account's settings name one of its chats: that of the room, or of the first account that had the name.
pub(super) fn chat_id<S: Storage>(storage: &S, account: AccountId, chat: &Name) -> OrRefused<AccountId, S> {
    if chat.is_room() {
        return Ok(room_for(storage, account, Deed::Read, chat)?.id);
    }
    storage.first_account_named(chat)?.ok_or(Refused(ErrCode::NoSuchUser))
}

/// Returns the name for a [`chat_id`], unless it is that of a room in which the account is no member any more.
pub(super) fn chat_name<S: Storage>(
    storage: &S,
    account: AccountId,
    chat: AccountId,
) -> Result<Option<Name>, S::Error> {
    Ok(match storage.room(chat)? {
        Some(room) => storage.member(room.id, account)?.and(Some(room.name)),
        None => storage.name_of(chat)?.filter(|name| !name.is_room()),
    })
}

impl ApplyContext<'_> {
    /// Stores `mark`, the message up to which an account has read a room or a direct chat, and queues a `read` event
    /// about it. If the account has already read that far, only its seen mark can move.
    pub fn read<S: Storage>(&mut self, storage: &mut S, mark: &ReadMark) -> Result<(), S::Error> {
        let ReadMark { account, chat, up_to } = *mark;
        let up_to = up_to.min(MessageId(self.index.saturating_sub(1)));
        let (Some(by), Some(name)) = (storage.name_of(account)?, storage.name_of(chat)?) else { return Ok(()) };
        if storage.account_id(&by)? != Some(account) {
            return Ok(());
        }
        if name.is_room() {
            let Some(member) = storage.member(chat, account)? else { return Ok(()) };
            let sees_more = storage.seen_mark(chat, account)?.is_some_and(|seen| seen < up_to);
            if sees_more {
                storage.set_seen_mark(chat, account, (up_to < member.read).then_some(up_to))?;
            }
            if up_to <= member.read {
                let event = self.event(&name, EventKind::Seen, &by, "");
                self.effects.extend(sees_more.then_some(Effect::NotifyAccount { account, event }));
                return Ok(());
            }
            storage.set_member(chat, &RoomMember { read: up_to, ..member })?;
        } else {
            // Only the first account of a name identifies a chat.
            if storage.first_account_named(&name)? != Some(chat) || storage.read_up_to(account, chat)? >= up_to {
                return Ok(());
            }
            storage.set_read(account, chat, up_to)?;
        }
        let event = self.event(&name, EventKind::Read, &by, up_to.to_string());
        self.effects.push(Effect::Read { mark: ReadMark { account, chat, up_to }, event });
        Ok(())
    }
}
