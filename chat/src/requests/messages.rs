//! The requests that send, deliver and remove messages: `send`, `reply`, `deliver`, `ack` and `erase`.

use super::arguments::{BadArguments, count, id, id_and_text, pair, required};
use super::{Op, OpKind, ReplyShape, Request, retention, successors};
use crate::core::context::{ApplyContext, OrRefused, Refused};
use crate::core::effect::Effect;
use crate::core::message_extras::MessageExtras;
use crate::core::outcome::Outcome;
use crate::core::quota::Quota;
use crate::core::rights::{Deed, has_blocked, require};
use crate::core::versions;
use crate::features::Feature;
use crate::grammar::{ErrCode, Refusal, split_field};
use crate::limits::{DELIVER_MESSAGES_MAX, ERASE_IDS_MAX};
use crate::storage::{Account, Storage};
use crate::types::{AccountId, IdRange, Message, MessageId, MessageIds, Name, PAGER, Principal, Text};

pub(super) const SEND: Op = Op {
    name: "send",
    deeds: &[Deed::Write],
    kind: |_| OpKind::Keyed,
    help: "send|name|text or send|#room|text: stores the message and pushes it to every session of the recipient or of the members",
    examples: &["send|bob|hello", "send|#ops|hello"],
    reply: ReplyShape::FinalLine,
    read: |args| {
        let (to, text) = pair(args, "recipient", "text")?;
        let text = required(text, "text")?;
        if to.eq_ignore_ascii_case(PAGER) {
            return Err(Refusal::new(ErrCode::BadName, "nobody can write to @pager, which is not an account").into());
        }
        Ok(Request::Send { to: Name::fold_either(to)?, text: Text::new(text)? })
    },
};

pub(super) const REPLY: Op = Op {
    name: "reply",
    deeds: &[Deed::Write],
    kind: |_| OpKind::Keyed,
    help: "reply|id|text: sends a message to the chat of this one, as a reply to it",
    examples: &["reply|7|hello"],
    reply: ReplyShape::FinalLine,
    read: |args| id_and_text(args).map(|(id, text)| Request::Reply { id, text, is_broadcast: false }),
};

pub(super) const MENTIONS: Op = Op {
    name: "mentions",
    deeds: &[Deed::Read],
    kind: |_| OpKind::Read,
    help: "mentions|id: the @names in the message that match no one in its chat; mentions|#room|text: how many \
           people the text would reach there through the rooms that it mentions",
    examples: &["mentions|7", "mentions|#ops|@dev"],
    reply: ReplyShape::Pages(&["unmatched", "shadowed", "reaches"]),
    read: |args| match split_field(args) {
        Some((room, text)) if room.starts_with('#') => {
            Ok(Request::MentionReach { room: Name::fold_room(room)?, text: Text::new(required(text, "text")?)? })
        }
        _ => id(args).map(Request::Mentions),
    },
};

pub(super) const DELIVER: Op = Op {
    name: "deliver",
    deeds: &[Deed::Read],
    kind: |_| OpKind::Unkeyed,
    help: "deliver or deliver|n: your undelivered messages, oldest first, at most n",
    examples: &["deliver", "deliver|2"],
    reply: ReplyShape::Lines(&["msg"]),
    read: |args| Ok(Request::Deliver { limit: count(args, DELIVER_MESSAGES_MAX)? }),
};

pub(super) const ACK: Op = Op {
    name: "ack",
    deeds: &[Deed::Read],
    kind: |args| if matches!(id(args), Ok(MessageId(0))) { OpKind::Unkeyed } else { OpKind::Keyed },
    help: "ack|id: confirms the messages up to id that this connection was shown; from now on only this marks them as delivered",
    examples: &["ack|0", "ack|7"],
    reply: ReplyShape::FinalLine,
    read: |args| match id(args)? {
        MessageId(0) => Ok(Request::Manual),
        id => Ok(Request::Ack { id }),
    },
};

pub(super) const ERASE: Op = Op {
    name: "erase",
    deeds: &[Deed::Write, Deed::EraseOthers],
    kind: |_| OpKind::Keyed,
    help: "erase|id or erase|id,id: removes these messages from your mailbox, or from a room for everybody; all of \
           them or none, at most 1000",
    examples: &["erase|7"],
    reply: ReplyShape::FinalLine,
    read: |args| {
        let ids = args.split(',').map(id).collect::<Result<Vec<_>, _>>()?;
        let ids = Some(ids).filter(|ids| ids.len() <= ERASE_IDS_MAX).and_then(MessageIds::new);
        Ok(Request::Erase {
            ids: ids.ok_or_else(|| BadArguments::Malformed(format!("more than {ERASE_IDS_MAX} ids")))?,
        })
    },
};

pub(crate) fn send<S: Storage>(
    storage: &mut S,
    from: &Principal,
    to: &Name,
    text: &Text,
    context: &MessageExtras,
    entry: &mut ApplyContext<'_>,
) -> OrRefused<Outcome, S> {
    let recipient = recipient(storage, from.id, to, text, entry.quota)?;
    let facts = context.facts_for(storage, from, recipient, &context.addressees(storage, from, recipient)?)?;
    let id = MessageId(entry.index);
    let time = entry.time;
    for (reader, other, name) in [(from.id, recipient, to), (recipient, from.id, &from.name)] {
        // Of most names, there was only one account.
        if storage.has_predecessor(other)? && reader != other {
            let event = successors::before_message(storage, reader, (other, name), id)?;
            entry.effects.extend(event.map(|event| Effect::NameReused { reader, event }));
        }
    }
    storage.insert_message(id, from.id, recipient, time, text)?;
    for fact in facts.iter() {
        storage.set_fact(id, fact, true)?;
    }
    let message = Message { id, from: from.name.clone(), to: to.clone(), time, text: text.clone() };
    entry.effects.push(Effect::Push { to: recipient, from: from.id, message, facts });
    Ok(Outcome::Sent { id, online: entry.online, time })
}

/// Resolves the recipient of a direct message. Refuses if that account does not exist, blocks the sender, is suspended, or has a full
/// mailbox.
pub(crate) fn recipient<S: Storage>(
    storage: &S,
    from: AccountId,
    to: &Name,
    text: &Text,
    quota: &Quota,
) -> OrRefused<AccountId, S> {
    let Account { id: recipient, password, .. } = storage.account(to)?.ok_or(Refused(ErrCode::NoSuchUser))?;
    if has_blocked(storage, recipient, from)? || password.is_some_and(|hash| hash.is_suspended() || hash.is_program()) {
        return Err(Refused(ErrCode::Forbidden));
    }
    if has_room(storage, recipient, text, quota)? { Ok(recipient) } else { Err(Refused(ErrCode::MailboxFull)) }
}

/// The messages that an `erase` removes.
#[derive(Default)]
pub(crate) struct ToErase {
    /// The messages to remove from the account's own mailbox.
    mine: Vec<Message>,
    /// The messages to remove from rooms, for everybody, each with its room. Sorted by room.
    room_messages: Vec<(AccountId, MessageId)>,
}

/// Finds all messages before one is erased, so that all are removed or none.
pub(crate) fn find_all<S: Storage>(storage: &S, account: AccountId, ids: &MessageIds) -> OrRefused<ToErase, S> {
    let mut found = ToErase::default();
    for id in ids.as_slice() {
        if let Some(message) = storage.message_in_mailbox(account, *id)? {
            found.mine.push(message);
            continue;
        }
        let (room, sender) = storage.room_and_sender(*id)?.ok_or(Refused(ErrCode::NoSuchMessage))?;
        storage.member(room, account)?.ok_or(Refused(ErrCode::NoSuchMessage))?;
        if sender != account {
            require(storage, account, Deed::EraseOthers, &storage.room(room)?.ok_or(Refused(ErrCode::Forbidden))?)?;
        }
        found.room_messages.push((room, *id));
    }
    found.room_messages.sort_unstable();
    Ok(found)
}

pub(crate) fn erase<S: Storage>(
    storage: &mut S,
    principal: &Principal,
    ids: &MessageIds,
    entry: &mut ApplyContext<'_>,
) -> OrRefused<Outcome, S> {
    let ToErase { mine, room_messages } = find_all(storage, principal.id, ids)?;
    for message in mine {
        versions::erase_direct(storage, entry.index, principal.id, &message)?;
    }
    entry.erase(storage, &principal.name, &room_messages)?;
    Ok(Outcome::Erased(ids.as_slice().len() as u64))
}

/// Whether one more message fits among the undelivered ones of an account. Delivered messages do not count.
fn has_room<S: Storage>(storage: &S, account: AccountId, text: &Text, quota: &Quota) -> Result<bool, S::Error> {
    if let Some(max) = quota.mailbox_messages
        && storage.undelivered_count(account)? >= max
    {
        return Ok(false);
    }
    match quota.mailbox_bytes {
        Some(max) => Ok(storage.undelivered_bytes(account)?.saturating_add(text.as_str().len() as u64) <= max),
        None => Ok(true),
    }
}

/// Marks messages in the ranges as delivered, up to `newest`. Does nothing for a deleted account. If a retention is in force, it
/// records when they were delivered.
pub(crate) fn mark<S: Storage>(
    storage: &mut S,
    account: AccountId,
    ranges: &[IdRange],
    newest: MessageId,
    entry: &mut ApplyContext<'_>,
) -> Result<(), S::Error> {
    for range in ranges {
        let range = IdRange { from: range.from, to: range.to.min(newest) };
        if range.is_empty() {
            continue;
        }
        let expiring = match entry.quota.retention {
            None => Vec::new(),
            // The range can include messages that were delivered before the retention was set.
            Some(_) if storage.has_feature(Feature::ExactRetention) => {
                retention::undelivered_runs(storage, account, range)?
            }
            Some(_) => vec![range],
        };
        if storage.mark_delivered(account, range)? > 0 {
            for range in expiring {
                entry.record_delivery(storage, account, range)?;
            }
        }
    }
    Ok(())
}
