//! The request `star`, by which a person keeps a chat at the top of their list.

use std::fmt::{self, Write};

use super::arguments::{BadArguments, required};
use super::change::Change;
use super::chats::{chat_id, chat_name};
use super::{Op, OpKind, ReplyShape, Request};
use crate::core::context::{ApplyContext, OrRefused, Refused};
use crate::core::effect::Effect;
use crate::core::outcome::Outcome;
use crate::core::quota::Quota;
use crate::core::rights::Deed;
use crate::core::rule::{ChangeKind, Cost, Rule};
use crate::grammar::{ErrCode, OkLine, Refusal, numbers, split_field};
use crate::limits::STARS_MAX;
use crate::storage::encoding::encode_fields;
use crate::storage::{Row, Storage};
use crate::types::{AccountId, EventKind, Name, Principal};

const OFF: &str = "off";

pub(super) const STAR: Op = Op {
    name: "star",
    deeds: &[Deed::Read],
    kind: |args| if args.is_empty() { OpKind::Read } else { OpKind::Keyed },
    help: "star|chat: stars the chat on all your devices; star|chat|off: removes the star; star: your starred chats",
    examples: &["star", "star|#ops", "star|bob", "star|#ops|off"],
    reply: ReplyShape::Pages(&["star"]),
    read: |args| {
        if args.is_empty() {
            return Ok(Request::Stars);
        }
        let (chat, word) = split_field(args).unwrap_or((args, ""));
        let chat = required(chat, "name or room")?;
        if !word.is_empty() && !word.eq_ignore_ascii_case(OFF) {
            return Err(BadArguments::invalid(word, "'off'"));
        }
        Ok(Request::Change(Change::Star(StarRequest { chat: Name::fold_chat(chat)?, is_on: word.is_empty() })))
    },
};

struct Star {
    chat: AccountId,
    /// The index of the entry that has set it.
    since: u64,
}

struct Stars(Vec<Star>);

encode_fields! { Star { chat, since } Stars { 0 } }

impl Row for Stars {
    const TABLE: &'static str = "stars";
    type Owner = AccountId;
    type Key = ();
}

/// Returns an account's stars. That of a room ends with the membership in which it was set.
fn read_stars<S: Storage>(storage: &S, account: AccountId) -> Result<Vec<(Name, Star)>, S::Error> {
    let mut stars = Vec::new();
    for star in storage.row::<Stars>(account, &())?.into_iter().flat_map(|stars| stars.0) {
        let has_rejoined = storage.member(star.chat, account)?.is_some_and(|member| member.joined > star.since);
        stars.extend(chat_name(storage, account, star.chat)?.filter(|_| !has_rejoined).map(|name| (name, star)));
    }
    Ok(stars)
}

/// Returns the chats that an account has starred, in the order in which it did so.
pub fn starred_chats<S: Storage>(storage: &S, account: AccountId) -> Result<Vec<Name>, S::Error> {
    Ok(read_stars(storage, account)?.into_iter().map(|(name, _)| name).collect())
}

/// A request to set or remove the star of a chat.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StarRequest {
    chat: Name,
    is_on: bool,
}

impl StarRequest {
    /// Returns the stars that the account would have after the entry at `index`.
    fn plan<S: Storage>(&self, storage: &S, me: &Principal, index: u64) -> OrRefused<Stars, S> {
        let chat = chat_id(storage, me.id, &self.chat)?;
        let mut stars = Vec::from_iter(read_stars(storage, me.id)?.into_iter().map(|(_, star)| star));
        if !self.is_on {
            stars.retain(|star| star.chat != chat);
        } else if stars.iter().all(|star| star.chat != chat) {
            stars.push(Star { chat, since: index });
        }
        if stars.len() > STARS_MAX { Err(Refused(ErrCode::TooMany)) } else { Ok(Stars(stars)) }
    }
}

impl Rule for StarRequest {
    const KIND: ChangeKind = ChangeKind::Choice;

    fn read(op: &str, args: &str) -> Option<Self> {
        let (chat, is_on) = match split_field(args) {
            _ if op != numbers::STAR => return None,
            None => (args, true),
            Some((chat, OFF)) => (chat, false),
            Some(_) => return None,
        };
        Some(Self { chat: Name::chat_from_log(chat).ok()?, is_on })
    }

    fn write(&self, out: &mut impl Write) -> fmt::Result {
        write!(out, "{}|{}", numbers::STAR, self.chat)?;
        if self.is_on { Ok(()) } else { write!(out, "|{OFF}") }
    }

    fn check<S: Storage>(&self, storage: &S, _: &Quota, me: &Principal) -> OrRefused<(), S> {
        self.plan(storage, me, u64::MAX).map(drop)
    }

    fn apply<S: Storage>(
        &self,
        storage: &mut S,
        me: &Principal,
        entry: &mut ApplyContext<'_>,
    ) -> OrRefused<Outcome, S> {
        let stars = self.plan(storage, me, entry.index)?;
        storage.set_row(me.id, &(), entry.index, &stars)?;
        let event = entry.event(&self.chat, EventKind::Star, &me.name, if self.is_on { "on" } else { OFF });
        entry.effects.push(Effect::NotifyAccount { account: me.id, event });
        Ok(Outcome::Noted)
    }

    fn refusal(&self, code: ErrCode) -> Refusal {
        match code {
            ErrCode::TooMany => Refusal::new(code, format!("you have starred {STARS_MAX} chats; remove a star first")),
            _ => Refusal::about(code, self.chat.as_str()),
        }
    }

    fn answer(&self, outcome: &Outcome) -> Option<OkLine<'_>> {
        (*outcome == Outcome::Noted).then_some(OkLine::Star)
    }

    fn concerns(&self, name: &Name) -> bool {
        self.chat == *name
    }

    fn cost(&self) -> Cost {
        Cost::Flat(STARS_MAX)
    }
}
