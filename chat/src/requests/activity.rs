//! The requests `activity`, `seen` and `skim`, by which a person catches up.
//!
//! An *item* is a message that mentions an account, or a reply in a thread that it follows. It is *new* until `seen` names it, or `read`
//! passes it. A client that shows only a part of a room sends `skim` instead of `read`. If that passes a new item, the earlier read mark is
//! kept as the member's *seen mark*. `skim` has no mark of its own, or the terminal and released clients would show as unread what was read
//! in a browser.

use std::collections::BTreeMap;
use std::fmt::{self, Write};

use super::arguments::{BadArguments, id, id_list, page_by_id, pair, strip_option};
use super::change::Change;
use super::rooms::messages::id_lists;
use super::{Op, OpKind, ReplyShape, Request};
use crate::core::context::{ApplyContext, OrRefused, catch_refusal};
use crate::core::effect::Effect;
use crate::core::membership::room_and_membership;
use crate::core::outcome::Outcome;
use crate::core::quota::Quota;
use crate::core::rights::{Deed, room_for};
use crate::core::rule::{ChangeKind, Cost, Rule};
use crate::core::visible::{VisibleMessage, visible_message};
use crate::grammar::{ErrCode, OkLine, Refusal, number, numbers, split_field};
use crate::limits::{ACTIVITY_ITEMS_MAX, ITEM_RECORDS_KEPT, SEEN_IDS_MAX};
use crate::storage::{HistoryPage, ItemCause, ItemRecord, Storage};
use crate::types::message::parse_ids;
use crate::types::{AccountId, EventKind, IdRange, MessageId, MessageIds, Name, Principal, ReadMark};

/// About one in so many new records removes the account's oldest ones. It is prime, so that ids at regular intervals do not miss it.
const TRIM_INTERVAL: u64 = 127;

pub(super) const ACTIVITY: Op = Op {
    name: "activity",
    deeds: &[Deed::Read],
    kind: |_| OpKind::Read,
    help: "activity or activity|before|n or activity|>after|n: your mentions, and the replies in threads that you follow, the newest \
           first; activity|before|n|new: only the new ones in rooms",
    examples: &["activity"],
    reply: ReplyShape::Pages(&["activity", "activity_message", "activity_root"]),
    read: |args| {
        let (args, only_new) = strip_option(args, "new");
        let (page, limit) = page_by_id(args, ACTIVITY_ITEMS_MAX)?;
        let range = match page {
            HistoryPage::Before(id) => IdRange::new(MessageId(0), id.previous()),
            HistoryPage::After(id) => IdRange::after(id),
        };
        Ok(Request::Activity(ActivityRequest { range, limit: limit as usize, only_new }))
    },
};

pub(super) const SEEN: Op = Op {
    name: "seen",
    deeds: &[Deed::Read],
    kind: |_| OpKind::Keyed,
    help: "seen|id,id: marks up to 100 items of your activity as seen",
    examples: &["seen|7"],
    reply: ReplyShape::FinalLine,
    read: |args| {
        let ids = MessageIds::new(id_list(args, SEEN_IDS_MAX)?).ok_or(BadArguments::Missing("id"))?;
        Ok(Request::Change(Change::Seen(SeenChange::Items(ids))))
    },
};

pub(super) const SKIM: Op = Op {
    name: "skim",
    deeds: &[Deed::Read],
    kind: |_| OpKind::Repeatable,
    help: "skim|#room|id: like read, but the items of your activity stay new",
    examples: &["skim|#ops|7"],
    reply: ReplyShape::FinalLine,
    read: |args| {
        let (room, up_to) = pair(args, "room", "id")?;
        let up_to = id(up_to)?;
        Ok(Request::Skim { room: Name::fold_room(room)?, up_to })
    },
};

/// Selects the newest items within a range of ids.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ActivityRequest {
    /// The ids to search.
    pub range: IdRange,
    /// The most items to return.
    pub limit: usize,
    /// Whether to leave out seen items, and those of direct chats.
    pub only_new: bool,
}

/// Stores a record, and keeps the number of the account's records bounded.
pub(super) fn store_item<S: Storage>(storage: &mut S, account: AccountId, record: &ItemRecord) -> Result<(), S::Error> {
    storage.set_item_record(account, record)?;
    // The followers of one thread take their turns at different replies.
    if record.id.0 % TRIM_INTERVAL == account.0 % TRIM_INTERVAL {
        storage.trim_item_records(account, ITEM_RECORDS_KEPT, 4 * TRIM_INTERVAL as usize)?;
    }
    Ok(())
}

/// A change to what an account has seen.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SeenChange {
    /// `seen`. Messages that the account cannot read are skipped, because one may have been erased meanwhile.
    Items(MessageIds),
    /// A `skim` of this room up to this id, which passes a new item.
    Skim(Name, MessageId),
}

fn mark_seen<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    me: &Principal,
    ids: &[MessageId],
) -> Result<(), S::Error> {
    let mut by_chat = BTreeMap::<Name, Vec<MessageId>>::new();
    for &id in ids {
        let Ok(VisibleMessage { message, from, to }) = catch_refusal(visible_message(storage, me.id, id))? else {
            continue;
        };
        let record =
            storage.item_record(me.id, id)?.unwrap_or(ItemRecord { id, to, cause: ItemCause::Mention, is_seen: false });
        if from != me.id && !record.is_seen {
            store_item(storage, me.id, &ItemRecord { is_seen: true, ..record })?;
            by_chat.entry(if message.to.is_room() { message.to } else { message.from }).or_default().push(id);
        }
    }
    for (chat, ids) in by_chat {
        for list in id_lists(&ids) {
            let event = entry.event(&chat, EventKind::Seen, &me.name, list);
            entry.effects.push(Effect::NotifyAccount { account: me.id, event });
        }
    }
    Ok(())
}

fn skim<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    me: &Principal,
    room: &Name,
    up_to: MessageId,
) -> OrRefused<(), S> {
    let (room, member) = room_and_membership(storage, me.id, room)?;
    if member.read < up_to {
        let seen_mark = storage.seen_mark(room.id, me.id)?.unwrap_or(member.read);
        entry.read(storage, &ReadMark { account: me.id, chat: room.id, up_to })?;
        storage.set_seen_mark(room.id, me.id, Some(seen_mark))?;
    }
    Ok(())
}

impl Rule for SeenChange {
    const KIND: ChangeKind = ChangeKind::Message;

    fn read(op: &str, args: &str) -> Option<Self> {
        match op {
            numbers::SEEN => parse_ids(args).filter(|ids| ids.as_slice().len() <= SEEN_IDS_MAX).map(Self::Items),
            numbers::SKIM => {
                let (room, up_to) = split_field(args)?;
                Some(Self::Skim(
                    Name::either_from_log(room).ok().filter(Name::is_room)?,
                    MessageId(number::parse(up_to)?),
                ))
            }
            _ => None,
        }
    }

    fn write(&self, out: &mut impl Write) -> fmt::Result {
        match self {
            Self::Items(ids) => write!(out, "{}|{ids}", numbers::SEEN),
            Self::Skim(room, up_to) => write!(out, "{}|{room}|{up_to}", numbers::SKIM),
        }
    }

    fn check<S: Storage>(&self, storage: &S, _: &Quota, me: &Principal) -> OrRefused<(), S> {
        match self {
            Self::Items(_) => Ok(()),
            Self::Skim(room, _) => room_for(storage, me.id, Deed::Read, room).map(drop),
        }
    }

    fn apply<S: Storage>(
        &self,
        storage: &mut S,
        me: &Principal,
        entry: &mut ApplyContext<'_>,
    ) -> OrRefused<Outcome, S> {
        match self {
            Self::Items(ids) => mark_seen(storage, entry, me, ids.as_slice())?,
            Self::Skim(room, up_to) => skim(storage, entry, me, room, *up_to)?,
        }
        Ok(Outcome::Noted)
    }

    fn refusal(&self, code: ErrCode) -> Refusal {
        Refusal::of(code)
    }

    fn answer(&self, outcome: &Outcome) -> Option<OkLine<'_>> {
        let line = match self {
            Self::Items(_) => OkLine::Seen,
            Self::Skim(room, up_to) => OkLine::Skim { room: room.as_str(), up_to: *up_to },
        };
        (*outcome == Outcome::Noted).then_some(line)
    }

    fn concerns(&self, name: &Name) -> bool {
        matches!(self, Self::Skim(room, _) if room == name)
    }

    fn cost(&self) -> Cost {
        Cost::PerRow(SEEN_IDS_MAX)
    }
}
