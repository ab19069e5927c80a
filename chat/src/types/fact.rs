//! The metadata of messages, such as edits and reactions, and the settings that accounts choose.

use std::fmt;
use std::sync::Arc;

use super::pager::{IncidentEvent, PageResult};
use super::{AccountId, File, MessageId, Name};
use crate::grammar::code::tokens;
use crate::grammar::control::has_control;
use crate::grammar::{ErrCode, Millis, Refusal};
use crate::limits::REACTION_BYTES_MAX;

/// A piece of metadata about a message. Facts are shown in the order of these variants.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Fact {
    /// The message replies to the message with this id, which may be gone.
    Replied(MessageId),
    /// The message is a reply that is also shown among the top-level messages of its room.
    Broadcast,
    /// The message mentions this account, or all members of this room.
    Mentioned(AccountId),
    /// The message mentions a room of which this account is a member. That makes it no follower.
    MentionedAsMember(AccountId),
    /// The message mentions whoever was on call in a room.
    OnCall {
        /// The name after the `@`.
        name: Name,
        /// Who that was, or `None` if that person could not read the message.
        person: Option<Name>,
    },
    /// The message has this file attached.
    File(File),
    /// The message was last edited at this time.
    Edited(Millis),
    /// The message is an incident, and this has happened to it.
    Incident {
        /// The index of the log entry that caused the event, which orders the events.
        at: MessageId,
        /// What has happened.
        what: IncidentEvent,
        /// The account that acted or was paged, or the id of the room if all members (`@all`) were paged.
        by: AccountId,
        /// The time of that log entry.
        time: Millis,
        /// How the page ended, if the event is one and has format 16.
        result: Option<PageResult>,
    },
    /// The message is pinned.
    Pinned {
        /// The room of the message.
        room: AccountId,
        /// The member that pinned it.
        by: AccountId,
        /// When it was pinned.
        time: Millis,
    },
    /// An account has reacted to the message.
    Reacted {
        /// The index of the log entry with the reaction, which orders reactions.
        at: MessageId,
        /// The account that reacted.
        by: AccountId,
        /// The emoji or word.
        reaction: Reaction,
    },
}

impl Fact {
    /// Returns the account that this fact mentions in any way, or the room for `@all`.
    #[inline]
    pub fn mentioned(&self) -> Option<AccountId> {
        match self {
            Self::Mentioned(account) | Self::MentionedAsMember(account) => Some(*account),
            _ => None,
        }
    }
}

/// All metadata of one message: what it replies to, its mentions, its file, its last edit, its events as an incident, and its reactions.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Facts {
    /// All facts except reactions, sorted.
    facts: Vec<Fact>,
    /// Each reaction, with the log index and the account of each use. Both lists are in log order.
    reactions: Vec<(Reaction, Vec<(MessageId, AccountId)>)>,
}

impl FromIterator<Fact> for Facts {
    fn from_iter<I: IntoIterator<Item = Fact>>(facts: I) -> Self {
        let mut all = Self::default();
        for fact in facts {
            all.add(fact);
        }
        all.sort();
        all
    }
}

impl Facts {
    /// Returns the number of pieces of metadata. Each account's reaction counts as one.
    #[inline]
    pub fn count(&self) -> usize {
        self.facts.len() + self.reactions.iter().map(|(_, by)| by.len()).sum::<usize>()
    }

    /// Stores a piece of metadata, or removes it if `exists` is false. It replaces an equivalent one: an earlier edit, or the same reaction
    /// of the same account.
    pub fn set(&mut self, fact: &Fact, exists: bool) {
        match fact {
            Fact::Reacted { by, reaction, .. } => {
                let same = self.reactions.iter_mut().filter(|(known, _)| known == reaction);
                for (_, all) in same {
                    all.retain(|(_, other)| other != by);
                }
            }
            Fact::Edited(_) => self.facts.retain(|other| !matches!(other, Fact::Edited(_))),
            _ => self.facts.retain(|other| other != fact),
        }
        if exists {
            self.add(fact.clone());
        }
        self.sort();
    }

    /// Returns all facts except reactions, in the order of the variants of [`Fact`].
    pub fn non_reactions(&self) -> &[Fact] {
        &self.facts
    }

    /// Returns the events of an incident in the order in which they happened. An ordinary message has none.
    pub(crate) fn incident_events(&self) -> impl Iterator<Item = &Fact> {
        self.facts.iter().filter(|fact| matches!(fact, Fact::Incident { .. }))
    }

    /// Returns the account and the time of an incident's first event of this kind.
    pub fn first_event(&self, kind: IncidentEvent) -> Option<(AccountId, Millis)> {
        self.facts.iter().find_map(|fact| match *fact {
            Fact::Incident { what, by, time, .. } if what == kind => Some((by, time)),
            _ => None,
        })
    }

    pub(crate) fn file(&self) -> Option<&File> {
        self.facts.iter().find_map(|fact| if let Fact::File(file) = fact { Some(file) } else { None })
    }

    /// Returns the fact that says that the message is pinned, if it is.
    pub(crate) fn pin(&self) -> Option<&Fact> {
        self.facts.iter().find(|fact| matches!(fact, Fact::Pinned { .. }))
    }

    /// Returns each reaction with the accounts that have used it.
    pub fn reactions(
        &self,
    ) -> impl ExactSizeIterator<Item = (&Reaction, impl ExactSizeIterator<Item = AccountId> + Clone)> {
        self.reactions.iter().map(|(reaction, by)| (reaction, by.iter().map(|(_, by)| *by)))
    }

    /// Returns the indexes of the log entries that added the reactions.
    pub(crate) fn reaction_entries(&self) -> impl Iterator<Item = MessageId> {
        self.reactions.iter().flat_map(|(_, by)| by).map(|(at, _)| *at)
    }

    fn add(&mut self, fact: Fact) {
        let Fact::Reacted { at, by, reaction } = fact else {
            self.facts.push(fact);
            return;
        };
        match self.reactions.iter_mut().find(|(known, _)| *known == reaction) {
            Some((_, all)) => all.push((at, by)),
            None => self.reactions.push((reaction, vec![(at, by)])),
        }
    }

    fn sort(&mut self) {
        self.facts.sort_unstable();
        self.reactions.retain(|(_, by)| !by.is_empty());
        for (_, by) in self.reactions.iter_mut() {
            by.sort_unstable();
        }
        self.reactions.sort_unstable_by_key(|(_, by)| by[0]);
    }
}

/// A reaction to a message: an emoji or a short word. Cheap to clone.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Reaction(Arc<str>);

impl Reaction {
    /// Validates a reaction that a user typed.
    pub fn new(typed: &str) -> Result<Self, Refusal> {
        let is_wrong = |char: char| char.is_whitespace() || matches!(char, ',' | '|');
        if typed.is_empty() || typed.len() > REACTION_BYTES_MAX || has_control(typed) || typed.contains(is_wrong) {
            let text = format!("a reaction has 1 to {REACTION_BYTES_MAX} bytes, without spaces, ',' and '|'");
            return Err(Refusal::new(ErrCode::BadText, text));
        }
        Ok(Self(typed.into()))
    }

    /// Wraps a reaction from storage, which was checked before it was stored.
    pub fn from_stored(stored: &str) -> Self {
        Self(stored.into())
    }

    /// Returns the reaction as text.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl fmt::Display for Reaction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

tokens! {
    /// A notification level: which messages of a chat alert an account.
    Level {
        /// Every message alerts the account.
        All = "all",
        /// Only messages that mention the account alert it.
        Mentioned = "mentioned",
        /// No message alerts the account.
        Nothing = "nothing",
    }
}

/// A stored preference of an account about a chat or another account: a notification level, or a block. A room's
/// default notification level, and the offer of its ownership to the next member, are stored in the same way.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Choice {
    /// The notification level of a room, or of a direct chat, which is identified by the first account that had the partner's name. A level
    /// that a room has for itself is the default for its members.
    Level(Level),
    /// The account is blocked.
    Blocked,
    /// The room's ownership is on offer: the next account that becomes a member owns it. This is stored as a setting of the room about
    /// itself.
    Offered,
    /// All members of the room may set its topic. This is stored as a setting of the room about itself, too.
    MembersSetTopic,
    /// The room is archived, which is another such setting.
    Archived,
}
