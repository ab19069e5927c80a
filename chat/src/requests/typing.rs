//! The request `typing`. A *typing notice* says that somebody is writing a message. It never enters the log or the state.

use super::arguments::{BadArguments, id, no_args, required};
use super::rooms::messages::room_for_message;
use super::{Op, OpKind, ReplyShape, Request};
use crate::core::context::{OrRefused, Refused};
use crate::core::rights::{Deed, has_blocked};
use crate::grammar::field::given;
use crate::grammar::{ErrCode, split_field};
use crate::storage::Storage;
use crate::types::{AccountId, MessageId, Name};

/// An account that is part of more blocks sends no notices to rooms.
const BLOCKS_MAX: usize = 40;

pub(super) const TYPING: Op = Op {
    name: "typing",
    deeds: &[Deed::Write],
    kind: |_| OpKind::Read,
    help: "typing|on or typing|off: whether this connection is told who is typing; typing|active|chat or typing|done|chat: tells the \
           others in the chat, and the root of a thread may follow",
    examples: &["typing|on", "typing|active|#ops|7", "typing|done|bob"],
    reply: ReplyShape::FinalLine,
    read: |args| {
        let (typed, rest) = split_field(args).unwrap_or((args, ""));
        match required(typed, "action")?.to_ascii_lowercase().as_str() {
            word @ ("on" | "off") => no_args(rest, Request::WatchTyping(word == "on")),
            word @ ("active" | "done") => {
                let (chat, root) = split_field(rest).unwrap_or((rest, ""));
                let root = given(root).map(id).transpose()?;
                let chat = Name::fold_either(required(chat, "name or room")?)?;
                Ok(Request::Typing { chat, root, is_active: word == "active" })
            }
            _ => Err(BadArguments::unknown("action", typed, ["on", "off", "active", "done"])),
        }
    },
};

/// Who may get a typing notice.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Audience {
    /// The other account of a direct chat.
    Partner(AccountId),
    /// The members of this room, except these accounts.
    Room(Name, Vec<AccountId>),
}

/// A notice on its way to the connections that have asked for such notices.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TypingNotice {
    /// Who is typing.
    pub by: Name,
    /// `false` if they have stopped.
    pub is_active: bool,
    /// The root of the thread in which they type, if any.
    pub root: Option<MessageId>,
    /// Who is told.
    pub audience: Audience,
}

/// Returns who may see that the account types in `chat`. A block hides that in both directions.
pub(crate) fn audience<S: Storage>(storage: &S, account: AccountId, chat: &Name) -> OrRefused<Option<Audience>, S> {
    if chat.is_room() {
        let room = room_for_message(storage, account, chat)?;
        let blocked = storage.blocks_with(account, BLOCKS_MAX + 1)?;
        return Ok((blocked.len() <= BLOCKS_MAX).then(|| Audience::Room(room.name, [blocked, vec![account]].concat())));
    }
    let partner = storage.account_id(chat)?.ok_or(Refused(ErrCode::NoSuchUser))?;
    let is_hidden =
        partner == account || has_blocked(storage, partner, account)? || has_blocked(storage, account, partner)?;
    Ok((!is_hidden).then_some(Audience::Partner(partner)))
}
