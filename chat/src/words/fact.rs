//! What is known about a message besides its text, and what an account has chosen.

use std::fmt;
use std::sync::Arc;

use crate::grammar::code::tokens;
use crate::grammar::control::has_control;
use crate::limits::REACTION_BYTES_MAX;
use crate::{AccountId, ErrCode, File, MessageId, Millis, Refusal};

/// One fact about a message. Facts are shown in this order.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Fact {
    /// It replies to this message, which may be gone.
    Replied(MessageId),
    /// It mentions this account, or all members of this room.
    Mentioned(AccountId),
    /// It has this file.
    File(File),
    /// Its text was replaced last at this time.
    Edited(Millis),
    /// The account has reacted, by the entry `at`.
    Reacted {
        /// Orders reactions.
        at: MessageId,
        /// Who did it.
        by: AccountId,
        /// How.
        how: Reaction,
    },
}

/// All facts about one message.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Facts {
    /// All but reactions, in their order.
    facts: Vec<Fact>,
    /// For each reaction, its entries and their accounts. Both are in the order of the entries.
    reactions: Vec<(Reaction, Vec<(MessageId, AccountId)>)>,
}

impl FromIterator<Fact> for Facts {
    fn from_iter<I: IntoIterator<Item = Fact>>(facts: I) -> Self {
        let mut all = Self::default();
        facts.into_iter().for_each(|fact| all.add(fact));
        all.sort();
        all
    }
}

impl Facts {
    /// How many facts they are.
    pub fn count(&self) -> usize {
        self.facts.len() + self.reactions.iter().map(|(_, by)| by.len()).sum::<usize>()
    }

    /// Stores or removes a fact. It replaces one that says the same: an earlier edit, or this reaction of this account.
    pub fn set(&mut self, fact: &Fact, exists: bool) {
        match fact {
            Fact::Reacted { by, how, .. } => {
                let same = self.reactions.iter_mut().filter(|(known, _)| known == how);
                same.for_each(|(_, all)| all.retain(|(_, other)| other != by));
            }
            Fact::Edited(_) => self.facts.retain(|other| !matches!(other, Fact::Edited(_))),
            _ => self.facts.retain(|other| other != fact),
        }
        if exists {
            self.add(fact.clone());
        }
        self.sort();
    }

    pub(crate) fn besides_reactions(&self) -> &[Fact] {
        &self.facts
    }

    pub(crate) fn file(&self) -> Option<&File> {
        self.facts.iter().find_map(|fact| if let Fact::File(file) = fact { Some(file) } else { None })
    }

    /// Each reaction, with the accounts behind it.
    pub(crate) fn reactions(
        &self,
    ) -> impl ExactSizeIterator<Item = (&Reaction, impl ExactSizeIterator<Item = AccountId> + Clone)> {
        self.reactions.iter().map(|(how, by)| (how, by.iter().map(|(_, by)| *by)))
    }

    fn add(&mut self, fact: Fact) {
        let Fact::Reacted { at, by, how } = fact else { return self.facts.push(fact) };
        match self.reactions.iter_mut().find(|(known, _)| *known == how) {
            Some((_, all)) => all.push((at, by)),
            None => self.reactions.push((how, vec![(at, by)])),
        }
    }

    fn sort(&mut self) {
        self.facts.sort_unstable();
        self.reactions.retain(|(_, by)| !by.is_empty());
        self.reactions.iter_mut().for_each(|(_, by)| by.sort_unstable());
        self.reactions.sort_unstable_by_key(|(_, by)| by[0]);
    }
}

/// An emoji, or a short word. Cheap to clone.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Reaction(Arc<str>);

impl Reaction {
    /// Checks a typed reaction.
    pub fn new(typed: &str) -> Result<Self, Refusal> {
        let is_wrong = |char: char| char.is_whitespace() || matches!(char, ',' | '|');
        if typed.is_empty() || typed.len() > REACTION_BYTES_MAX || has_control(typed) || typed.contains(is_wrong) {
            let text = format!("a reaction has 1 to {REACTION_BYTES_MAX} bytes, without spaces, ',' and '|'");
            return Err(Refusal::new(ErrCode::BadText, text));
        }
        Ok(Self(typed.into()))
    }

    /// One that was checked before it was stored.
    pub fn from_stored(stored: &str) -> Self {
        Self(stored.into())
    }

    /// The reaction.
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
    /// Which messages of a chat alert an account.
    Level {
        /// All of them.
        All = "all",
        /// Those that mention it.
        Mentioned = "mentioned",
        /// None.
        Nothing = "nothing",
    }
}

/// What an account has chosen about another account or a chat.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Choice {
    /// The level of a chat: of a room, or of a name by the first account that had it. What a room chooses about itself is the
    /// default there.
    Level(Level),
    /// The account is blocked.
    Blocked,
    /// Of a room about itself: its next member owns it.
    Offered,
}
