//! The request `unread`, by which a person marks a chat to return to it.
//!
//! An *unread mark* names the first message to read again. It is kept apart from the read mark, which never moves back, because a bot would
//! then handle its messages twice.

use std::fmt::{self, Write};

use super::arguments::{id, pair};
use super::change::Change;
use super::chats::{chat_id, chat_name};
use super::{Op, OpKind, ReplyShape, Request};
use crate::core::context::{ApplyContext, OrRefused, Refused};
use crate::core::effect::Effect;
use crate::core::outcome::Outcome;
use crate::core::quota::Quota;
use crate::core::rights::Deed;
use crate::core::rule::{ChangeKind, Cost, Rule};
use crate::grammar::{ErrCode, OkLine, Refusal, number, numbers, split_field};
use crate::storage::encoding::encode_fields;
use crate::storage::{Row, Storage};
use crate::types::{AccountId, EventKind, MessageId, Name, Principal};

const MARKS_MAX: usize = 100;

pub(super) const UNREAD: Op = Op {
    name: "unread",
    deeds: &[Deed::Read],
    kind: |args| if args.is_empty() { OpKind::Read } else { OpKind::Keyed },
    help: "unread|chat|id: marks the chat as unread from this message on; unread|chat|off: removes the mark; unread: your marks",
    examples: &["unread", "unread|#ops|7", "unread|bob|7", "unread|#ops|off"],
    reply: ReplyShape::Pages(&["unread"]),
    read: |args| {
        if args.is_empty() {
            return Ok(Request::UnreadMarks);
        }
        let (chat, from) = pair(args, "name or room", "id")?;
        let from = if from.eq_ignore_ascii_case("off") { None } else { Some(id(from)?) };
        Ok(Request::Change(Change::Unread(UnreadRequest { chat: Name::fold_chat(chat)?, from })))
    },
};

struct Mark {
    chat: AccountId,
    from: MessageId,
}

struct Marks(Vec<Mark>);

encode_fields! { Mark { chat, from } Marks { 0 } }

impl Row for Marks {
    const TABLE: &'static str = "unread_marks";
    type Owner = AccountId;
    type Key = ();
}

/// Returns an account's marks, except those in rooms that it has left.
fn read_marks<S: Storage>(storage: &S, account: AccountId) -> Result<Vec<(Name, Mark)>, S::Error> {
    let mut marks = Vec::new();
    for mark in storage.row::<Marks>(account, &())?.into_iter().flat_map(|marks| marks.0) {
        marks.extend(chat_name(storage, account, mark.chat)?.map(|name| (name, mark)));
    }
    Ok(marks)
}

/// Returns the marked chats, each with its first unread message.
pub(crate) fn list<S: Storage>(storage: &S, account: AccountId) -> Result<Vec<(Name, MessageId)>, S::Error> {
    Ok(read_marks(storage, account)?.into_iter().map(|(name, mark)| (name, mark.from)).collect())
}

/// A request to set or remove an unread mark.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnreadRequest {
    chat: Name,
    from: Option<MessageId>,
}

impl UnreadRequest {
    /// Returns the marks that the account would have.
    fn plan<S: Storage>(&self, storage: &S, me: &Principal) -> OrRefused<Marks, S> {
        let chat = chat_id(storage, me.id, &self.chat)?;
        let others = read_marks(storage, me.id)?.into_iter().map(|(_, mark)| mark).filter(|mark| mark.chat != chat);
        let marks = Vec::from_iter(others.chain(self.from.map(|from| Mark { chat, from })));
        if marks.len() > MARKS_MAX { Err(Refused(ErrCode::TooMany)) } else { Ok(Marks(marks)) }
    }

    fn value(&self) -> String {
        self.from.map_or_else(|| "off".to_owned(), |from| from.to_string())
    }
}

impl Rule for UnreadRequest {
    const KIND: ChangeKind = ChangeKind::Message;

    fn read(op: &str, args: &str) -> Option<Self> {
        let (chat, from) = split_field(args).filter(|_| op == numbers::UNREAD)?;
        let from = if from == "off" { None } else { Some(MessageId(number::parse(from)?)) };
        Some(Self { chat: Name::chat_from_log(chat).ok()?, from })
    }

    fn write(&self, out: &mut impl Write) -> fmt::Result {
        write!(out, "{}|{}|{}", numbers::UNREAD, self.chat, self.value())
    }

    fn check<S: Storage>(&self, storage: &S, _: &Quota, me: &Principal) -> OrRefused<(), S> {
        self.plan(storage, me).map(drop)
    }

    fn apply<S: Storage>(
        &self,
        storage: &mut S,
        me: &Principal,
        entry: &mut ApplyContext<'_>,
    ) -> OrRefused<Outcome, S> {
        let marks = self.plan(storage, me)?;
        storage.set_row(me.id, &(), entry.index, &marks)?;
        let event = entry.event(&self.chat, EventKind::Unread, &me.name, self.value());
        entry.effects.push(Effect::NotifyAccount { account: me.id, event });
        Ok(Outcome::Noted)
    }

    fn refusal(&self, code: ErrCode) -> Refusal {
        match code {
            ErrCode::TooMany => Refusal::new(code, format!("you have marked {MARKS_MAX} chats; remove a mark first")),
            _ => Refusal::about(code, self.chat.as_str()),
        }
    }

    fn answer(&self, outcome: &Outcome) -> Option<OkLine<'_>> {
        (*outcome == Outcome::Noted).then_some(OkLine::Unread)
    }

    fn concerns(&self, name: &Name) -> bool {
        self.chat == *name
    }

    fn cost(&self) -> Cost {
        Cost::Flat(MARKS_MAX)
    }
}
