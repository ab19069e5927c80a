//! The requests that change an existing message: their arguments, their form in the log, and their replies. [`edits`] has the rules of
//! `edit` and `unsend`, and [`reactions`] those of `react` and `unreact`.

mod edits;
mod reactions;

use std::fmt::{self, Write};

use super::arguments::{BadArguments, id, id_and_text, pair};
use super::change::Change;
use super::{Op, OpKind, ReplyShape, Request};
use crate::core::context::{ApplyContext, OrRefused, catch_refusal};
use crate::core::outcome::Outcome;
use crate::core::quota::Quota;
use crate::core::rights::{Deed, has_blocked};
use crate::core::rule::{ChangeKind, Cost, Rule};
use crate::core::visible::{VisibleMessage, visible_message};
use crate::grammar::numbers::{EDIT as EDITS, REACT as REACTS, UNREACT as UNREACTS, UNSEND as UNSENDS};
use crate::grammar::{ErrCode, OkLine, Refusal, number, split_field};
use crate::limits::REACTIONS_MAX;
use crate::storage::Storage;
use crate::types::{AccountId, MessageId, Name, Principal, Reaction, Text};

pub(super) const EDIT: Op = Op {
    name: "edit",
    deeds: &[Deed::Write],
    kind: |_| OpKind::Keyed,
    help: "edit|id|text: replaces the text of your message, for everybody; a mention that it adds alerts no one",
    examples: &["edit|7|corrected"],
    reply: ReplyShape::FinalLine,
    read: |args| id_and_text(args).map(|(id, text)| change_request(id, MessageChange::Edit(text))),
};

pub(super) const UNSEND: Op = Op {
    name: "unsend",
    deeds: &[Deed::Write],
    kind: |_| OpKind::Keyed,
    help: "unsend|id: removes your message, also from the mailbox of its recipient",
    examples: &["unsend|7"],
    reply: ReplyShape::FinalLine,
    read: |args| id(args).map(|id| change_request(id, MessageChange::Unsend)),
};

pub(super) const REACT: Op = Op {
    name: "react",
    deeds: &[Deed::Write],
    kind: |_| OpKind::Keyed,
    help: "react|id|reaction: reacts to the message with an emoji or a short word",
    examples: &["react|7|yes"],
    reply: ReplyShape::FinalLine,
    read: |args| with_reaction(args).map(|(id, reaction)| change_request(id, MessageChange::React(reaction))),
};

pub(super) const UNREACT: Op = Op {
    name: "unreact",
    deeds: &[Deed::Write],
    kind: |_| OpKind::Keyed,
    help: "unreact|id|reaction: takes the reaction back",
    examples: &["unreact|7|yes"],
    reply: ReplyShape::FinalLine,
    read: |args| with_reaction(args).map(|(id, reaction)| change_request(id, MessageChange::Unreact(reaction))),
};

fn change_request(id: MessageId, change: MessageChange) -> Request {
    Request::Change(Change::Message(MessageRequest { id, change }))
}

/// Parses the arguments `id|reaction`.
fn with_reaction(args: &str) -> Result<(MessageId, Reaction), BadArguments> {
    let (of, reaction) = pair(args, "id", "reaction")?;
    Ok((id(of)?, Reaction::new(reaction)?))
}

/// A request to change a message for everybody who can see it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MessageRequest {
    /// The message to change.
    pub id: MessageId,
    /// The requested change.
    pub change: MessageChange,
}

/// A change to a message: an edit, a reaction, or its removal.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MessageChange {
    /// `edit`: the sender replaces the text.
    Edit(Text),
    /// `react`: the account adds a reaction.
    React(Reaction),
    /// `unreact`: the account takes its reaction back.
    Unreact(Reaction),
    /// `unsend`: the sender removes the message for everybody.
    Unsend,
}

impl Rule for MessageRequest {
    const KIND: ChangeKind = ChangeKind::Message;

    fn read(op: &str, args: &str) -> Option<Self> {
        if op == UNSENDS {
            return Some(Self { id: MessageId(number::parse(args)?), change: MessageChange::Unsend });
        }
        let (id, value) = split_field(args)?;
        let change = match op {
            EDITS => MessageChange::Edit(Text::new(value).ok()?),
            REACTS => MessageChange::React(Reaction::new(value).ok()?),
            UNREACTS => MessageChange::Unreact(Reaction::new(value).ok()?),
            _ => return None,
        };
        Some(Self { id: MessageId(number::parse(id)?), change })
    }

    fn write(&self, out: &mut impl Write) -> fmt::Result {
        let id = self.id;
        match &self.change {
            MessageChange::Edit(text) => write!(out, "{EDITS}|{id}|{text}"),
            MessageChange::React(reaction) => write!(out, "{REACTS}|{id}|{reaction}"),
            MessageChange::Unreact(reaction) => write!(out, "{UNREACTS}|{id}|{reaction}"),
            MessageChange::Unsend => write!(out, "{UNSENDS}|{id}"),
        }
    }

    fn check<S: Storage>(&self, storage: &S, quota: &Quota, me: &Principal) -> OrRefused<(), S> {
        match &self.change {
            MessageChange::Edit(text) => edits::check_edit(storage, quota, me, self.id, text).map(drop),
            MessageChange::Unsend => edits::check_unsend(storage, me, self.id).map(drop),
            MessageChange::React(reaction) => reactions::check(storage, me, self.id, reaction, true).map(drop),
            MessageChange::Unreact(reaction) => reactions::check(storage, me, self.id, reaction, false).map(drop),
        }
    }

    fn apply<S: Storage>(
        &self,
        storage: &mut S,
        me: &Principal,
        entry: &mut ApplyContext<'_>,
    ) -> OrRefused<Outcome, S> {
        match &self.change {
            MessageChange::Edit(text) => edits::edit(storage, entry, me, self.id, text)?,
            MessageChange::Unsend => edits::unsend(storage, entry, me, self.id)?,
            MessageChange::React(reaction) => reactions::apply(storage, entry, me, self.id, reaction, true)?,
            MessageChange::Unreact(reaction) => reactions::apply(storage, entry, me, self.id, reaction, false)?,
        }
        Ok(Outcome::Noted)
    }

    fn refusal(&self, code: ErrCode) -> Refusal {
        match code {
            ErrCode::Forbidden if self.change == MessageChange::Unsend => {
                Refusal::new(code, "another account sent this message; `erase` removes it from your mailbox")
            }
            ErrCode::Forbidden if matches!(self.change, MessageChange::React(_)) => {
                Refusal::new(code, "this account does not accept messages from you")
            }
            ErrCode::Forbidden => Refusal::new(
                code,
                "another account sent this message, or its recipient does not accept messages from you",
            ),
            ErrCode::TooMany => Refusal::new(code, "this message has too many kinds of reactions; use one of them"),
            _ => Refusal::of(code),
        }
    }

    fn answer(&self, outcome: &Outcome) -> Option<OkLine<'_>> {
        let id = self.id;
        let line = match self.change {
            MessageChange::Edit(_) => OkLine::Edit { id },
            MessageChange::React(_) => OkLine::React { id },
            MessageChange::Unreact(_) => OkLine::Unreact { id },
            MessageChange::Unsend => OkLine::Unsend { id },
        };
        (*outcome == Outcome::Noted).then_some(line)
    }

    fn concerns(&self, _: &Name) -> bool {
        false
    }

    fn cost(&self) -> Cost {
        Cost::Flat(2 * REACTIONS_MAX)
    }
}

/// Returns whether the change would reach an account that has blocked `me`. This is checked only before a command is proposed: the log may
/// contain such changes, and they keep their effect.
pub(crate) fn is_blocked<S: Storage>(storage: &S, me: AccountId, request: &MessageRequest) -> Result<bool, S::Error> {
    let Ok(VisibleMessage { message, from, to }) = catch_refusal(visible_message(storage, me, request.id))? else {
        return Ok(false);
    };
    let other = if from == me { to } else { from };
    let is_shown =
        !message.to.is_room() && !matches!(request.change, MessageChange::Unreact(_) | MessageChange::Unsend);
    Ok(is_shown && has_blocked(storage, other, me)?)
}
