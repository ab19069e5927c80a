//! The requests for an account's notification levels and blocks: `notify`, `block` and `unblock`.

use std::fmt::{self, Write};

use super::arguments::{BadArguments, required};
use super::change::Change;
use super::rooms::groups::is_group;
use super::{Op, OpKind, ReplyShape, Request};
use crate::core::context::{ApplyContext, OrRefused, Refused};
use crate::core::effect::Effect;
use crate::core::outcome::Outcome;
use crate::core::quota::Quota;
use crate::core::rights::{Deed, room_for};
use crate::core::rule::{ChangeKind, Cost, Rule};
use crate::features::Feature;
use crate::grammar::field::given;
use crate::grammar::numbers::{BLOCK as BLOCKS, NOTIFY as NOTIFIES, UNBLOCK as UNBLOCKS};
use crate::grammar::{DataLine, ErrCode, OkLine, Refusal, split_field};
use crate::limits::CHOICES_MAX;
use crate::storage::Storage;
use crate::types::{AccountId, Choice, EventKind, Level, MessageId, Name, Principal, Room};

pub(super) const NOTIFY: Op = Op {
    name: "notify",
    deeds: &[Deed::Read],
    kind: |args| if args.contains('|') { OpKind::Keyed } else { OpKind::Read },
    help: "notify|name|level or notify|#room|level: which of its messages alert you, on all devices: all, mentioned, nothing or default; \
           notify|#room: your level and its default; notify: your chats with unread mentions or a level of their own",
    examples: &["notify", "notify|bob|all", "notify|#ops|all"],
    reply: ReplyShape::Pages(&["notify"]),
    read: |args| {
        let Some(args) = given(args) else { return Ok(Request::Levels) };
        let Some((chat, word)) = split_field(args) else {
            let room = Name::fold_room(args).map_err(|_| BadArguments::Missing("level"))?;
            return Ok(Request::RoomLevels(room));
        };
        let unknown =
            || BadArguments::unknown("level", word, Level::ALL.iter().map(|level| level.as_str()).chain([DEFAULT]));
        let word = word.to_ascii_lowercase();
        let level = if word == DEFAULT { None } else { Some(Level::from_token(&word).ok_or_else(unknown)?) };
        Ok(choice_request(Name::fold_chat(chat)?, ChoiceAction::Level(level)))
    },
};

pub(super) const BLOCK: Op = Op {
    name: "block",
    deeds: &[Deed::ManageOwnAccount],
    kind: |args| if args.is_empty() { OpKind::Read } else { OpKind::Keyed },
    help: "block|name: this account can neither write to you nor add you to rooms; block: those that you have blocked",
    examples: &["block", "block|bob"],
    reply: ReplyShape::Pages(&["user"]),
    read: |args| match given(args) {
        Some(name) => Ok(choice_request(Name::fold(name)?, ChoiceAction::Block(true))),
        None => Ok(Request::Blocked),
    },
};

pub(super) const UNBLOCK: Op = Op {
    name: "unblock",
    deeds: &[Deed::ManageOwnAccount],
    kind: |_| OpKind::Keyed,
    help: "unblock|name: removes the block",
    examples: &["unblock|bob"],
    reply: ReplyShape::FinalLine,
    read: |args| Ok(choice_request(Name::fold(required(args, "name")?)?, ChoiceAction::Block(false))),
};

/// The word that takes the place of a level in `notify`, to return to the chat's default.
const DEFAULT: &str = "default";

fn choice_request(about: Name, action: ChoiceAction) -> Request {
    Request::Change(Change::Choice(ChoiceRequest { about, action }))
}

/// A request to set an account's notification level for a chat, or to block or unblock another account.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChoiceRequest {
    /// The account or room that the setting is about.
    pub about: Name,
    /// The requested setting.
    pub action: ChoiceAction,
}

/// The setting that a [`ChoiceRequest`] changes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ChoiceAction {
    /// `notify`: sets the notification level, or with `None` returns to the default.
    Level(Option<Level>),
    /// `block` (`true`) or `unblock` (`false`).
    Block(bool),
}

/// Returns the notification level that applies to `account` in a chat: the one that it has chosen, or else the chat's default.
pub(crate) fn level_in<S: Storage>(
    storage: &S,
    account: AccountId,
    chat: &Name,
    id: AccountId,
) -> Result<Level, S::Error> {
    match level(&storage.choices_about(account, id)?) {
        Some(level) => Ok(level),
        None => default_of(storage, chat, id),
    }
}

/// Returns the notification level of a chat for accounts that have not chosen one.
pub(crate) fn default_of<S: Storage>(storage: &S, chat: &Name, id: AccountId) -> Result<Level, S::Error> {
    if !chat.is_room() {
        return Ok(Level::All);
    }
    Ok(match level(&storage.choices_about(id, id)?) {
        Some(level) => level,
        None if is_group(storage, chat, id)? => Level::All,
        None => Level::Mentioned,
    })
}

/// Returns the default level with which an entry is applied. Before log format 16, the rules knew no group chats.
fn default_for_entry<S: Storage>(storage: &S, chat: &Name, id: AccountId) -> Result<Level, S::Error> {
    if !chat.is_room() || storage.has_feature(Feature::GroupChats) {
        return default_of(storage, chat, id);
    }
    Ok(level(&storage.choices_about(id, id)?).unwrap_or(Level::Mentioned))
}

fn level(choices: &[Choice]) -> Option<Level> {
    choices.iter().find_map(|choice| if let Choice::Level(level) = choice { Some(*level) } else { None })
}

/// Removes the account's notification level for a room that it has left.
pub(crate) fn forget_level<S: Storage>(storage: &mut S, account: AccountId, room: AccountId) -> Result<(), S::Error> {
    if !storage.has_feature(Feature::Choices) {
        return Ok(());
    }
    match level(&storage.choices_about(account, room)?) {
        Some(level) => storage.set_choice(account, room, Choice::Level(level), false),
        None => Ok(()),
    }
}

impl ChoiceRequest {
    /// Validates the request, and returns the id of the account or room that it is about.
    fn examine<S: Storage>(&self, storage: &S, me: &Principal) -> OrRefused<AccountId, S> {
        let about = match self.action {
            _ if self.about.is_room() => Some(room_for(storage, me.id, Deed::Read, &self.about)?.id),
            ChoiceAction::Level(_) => storage.first_account_named(&self.about)?,
            ChoiceAction::Block(_) => storage.account_id(&self.about)?,
        };
        let about = about.ok_or(Refused(ErrCode::NoSuchUser))?;
        let adds = matches!(self.action, ChoiceAction::Level(Some(_)) | ChoiceAction::Block(true));
        let is_full =
            adds && storage.choices_about(me.id, about)?.is_empty() && storage.choices(me.id)?.len() >= CHOICES_MAX;
        if is_full { Err(Refused(ErrCode::TooMany)) } else { Ok(about) }
    }
}

impl Rule for ChoiceRequest {
    const KIND: ChangeKind = ChangeKind::Choice;

    fn read(op: &str, args: &str) -> Option<Self> {
        let (about, action) = match op {
            NOTIFIES => {
                let (chat, word) = split_field(args)?;
                (chat, ChoiceAction::Level(if word == DEFAULT { None } else { Some(Level::from_token(word)?) }))
            }
            BLOCKS => (args, ChoiceAction::Block(true)),
            UNBLOCKS => (args, ChoiceAction::Block(false)),
            _ => return None,
        };
        Some(Self { about: Name::chat_from_log(about).ok()?, action })
    }

    fn write(&self, out: &mut impl Write) -> fmt::Result {
        let about = &self.about;
        match self.action {
            ChoiceAction::Level(level) => write!(out, "{NOTIFIES}|{about}|{}", level.map_or(DEFAULT, Level::as_str)),
            ChoiceAction::Block(true) => write!(out, "{BLOCKS}|{about}"),
            ChoiceAction::Block(false) => write!(out, "{UNBLOCKS}|{about}"),
        }
    }

    fn check<S: Storage>(&self, storage: &S, _: &Quota, me: &Principal) -> OrRefused<(), S> {
        self.examine(storage, me).map(drop)
    }

    fn apply<S: Storage>(
        &self,
        storage: &mut S,
        me: &Principal,
        entry: &mut ApplyContext<'_>,
    ) -> OrRefused<Outcome, S> {
        let about = self.examine(storage, me)?;
        let present = storage.choices_about(me.id, about)?;
        match self.action {
            ChoiceAction::Block(blocks) => {
                if present.contains(&Choice::Blocked) != blocks {
                    storage.set_choice(me.id, about, Choice::Blocked, blocks)?;
                }
                Ok(Outcome::Noted)
            }
            ChoiceAction::Level(wanted) => {
                let before = level(&present);
                let default = default_for_entry(storage, &self.about, about)?;
                if before != wanted {
                    let choice = Choice::Level(wanted.or(before).unwrap_or(default));
                    storage.set_choice(me.id, about, choice, wanted.is_some())?;
                }
                let now = wanted.unwrap_or(default);
                if before.unwrap_or(default) != now {
                    let event = entry.event(&self.about, EventKind::Notify, &me.name, now.as_str());
                    entry.effects.push(Effect::NotifyAccount { account: me.id, event });
                }
                Ok(Outcome::Level(now))
            }
        }
    }

    fn refusal(&self, code: ErrCode) -> Refusal {
        match code {
            ErrCode::TooMany => {
                Refusal::new(code, format!("you have {CHOICES_MAX} blocks and notification levels; remove one first"))
            }
            _ => Refusal::about(code, self.about.as_str()),
        }
    }

    fn answer(&self, outcome: &Outcome) -> Option<OkLine<'_>> {
        let name = self.about.as_str();
        match (self.action, outcome) {
            (ChoiceAction::Level(_), Outcome::Level(level)) => Some(OkLine::Notify { chat: name, level: *level }),
            (ChoiceAction::Block(true), Outcome::Noted) => Some(OkLine::Block { name }),
            (ChoiceAction::Block(false), Outcome::Noted) => Some(OkLine::Unblock { name }),
            _ => None,
        }
    }

    fn concerns(&self, name: &Name) -> bool {
        self.about == *name
    }

    fn cost(&self) -> Cost {
        Cost::Flat(CHOICES_MAX)
    }
}

/// A chat with its notification level and unread mentions, as the reply to a `notify` request lists it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LevelSummary {
    /// The name of the room, or of the partner in a direct chat.
    pub chat: Name,
    /// Which of the chat's messages the account is notified of.
    pub level: Level,
    /// The number of unread messages that mention the account.
    pub mentions: u64,
    /// The id of the newest unread mention, or 0 if there is none.
    pub newest: MessageId,
}

impl fmt::Display for LevelSummary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { chat, level, mentions, newest } = self;
        DataLine::Level { chat: chat.as_str(), level: *level, mentions: *mentions, newest: *newest }.fmt(f)
    }
}

/// Sets the default notification level of a room, at its owner's request. Accounts that have chosen a level keep it.
pub(crate) fn set_default<S: Storage>(
    storage: &mut S,
    entry: &mut ApplyContext<'_>,
    by: &Name,
    room: &Room,
    wanted: Level,
) -> Result<(), S::Error> {
    if default_for_entry(storage, &room.name, room.id)? == wanted {
        return Ok(());
    }
    storage.set_choice(room.id, room.id, Choice::Level(wanted), true)?;
    let event = entry.event(&room.name, EventKind::Notify, by, wanted.as_str());
    let except = storage.accounts_with_level(room.id)?;
    entry.effects.push(Effect::NotifyRoom { event, except });
    Ok(())
}
