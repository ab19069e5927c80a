//! The parts of a new message besides its text, and whom it mentions.

use super::context::{OrRefused, Refused, catch_refusal};
use super::mentions::{Meaning, MemberSearch, is_reached_by_link, mentions_teams, resolve};
use super::rights::has_blocked;
use super::visible::replied_message;
use crate::features::Feature;
use crate::grammar::ErrCode;
use crate::limits::TEAM_REACH_MAX;
use crate::storage::Storage;
use crate::types::{AccountId, Fact, File, Mentions, MessageId, Name, OnCallMention, Principal};

/// The parts of a new message besides its text: mentions, the message it replies to, and a file.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MessageExtras {
    /// The names that the text mentions.
    pub mentions: Mentions,
    /// Who was on call for those of them that mean such a person. Requires [`Feature::TeamMentions`].
    pub on_call: Box<[OnCallMention]>,
    /// The message to which this one replies, if any.
    pub replies_to: Option<MessageId>,
    /// Whether this reply is also shown among the top-level messages of its room.
    pub is_broadcast: bool,
    /// The attached file, if any.
    pub file: Option<Box<File>>,
}

/// Whom the text of a message addresses. Blocks are not considered yet.
#[derive(Default)]
pub(crate) struct Addressees {
    /// The accounts that it names, the people on call, and its own room for `@all`. Not all of them may be able to read it.
    pub named: Vec<AccountId>,
    /// The further readers whom it reaches as members of the rooms that it mentions.
    pub members: Vec<AccountId>,
    /// Those rooms, each with the number of `members` that it has added.
    pub rooms: Vec<(Name, u64)>,
}

impl MessageExtras {
    /// Returns whom the text addresses, in a message that `me` has written to the account or room `to`.
    #[inline]
    pub(crate) fn addressees<S: Storage>(
        &self,
        storage: &S,
        me: &Principal,
        to: AccountId,
    ) -> Result<Addressees, S::Error> {
        let with_teams = !self.mentions.is_empty() && mentions_teams(storage, &me.name)?;
        self.resolve(storage, me.id, to, with_teams)
    }

    fn resolve<S: Storage>(
        &self,
        storage: &S,
        me: AccountId,
        to: AccountId,
        with_teams: bool,
    ) -> Result<Addressees, S::Error> {
        let mut found = Addressees::default();
        if self.mentions.is_empty() {
            return Ok(found);
        }
        let room = storage.room(to)?.map(|room| room.id);
        let mut teams = Vec::new();
        for names in self.mentions.iter() {
            match resolve(storage, names, room, with_teams.then_some(me))? {
                Some(Meaning::Account(id)) => found.named.push(id),
                Some(Meaning::Members(_, team)) if !teams.contains(&team) => teams.push(team),
                Some(Meaning::Members(..) | Meaning::OnCall(..)) | None => {}
            }
        }
        found.named.extend(self.on_call.iter().map(|mention| mention.account));
        if room.is_some_and(|room| found.named.contains(&room)) {
            return Ok(found);
        }
        let mut search = MemberSearch::new(me, to);
        for team in teams {
            let is_known = |account: &AccountId| found.named.contains(account) || found.members.contains(account);
            let members = search.find(storage, &team, TEAM_REACH_MAX - found.members.len(), is_known)?;
            found.rooms.push((team.name, members.len() as u64));
            found.members.extend(members);
        }
        Ok(found)
    }

    /// Like [`Self::facts_for`], for a text that cannot mention teams, such as that of a trigger.
    pub(crate) fn facts<S: Storage>(&self, storage: &S, me: &Principal, to: AccountId) -> OrRefused<Vec<Fact>, S> {
        self.facts_for(storage, me, to, &self.resolve(storage, me.id, to, false)?)
    }

    /// Returns the facts to store with a message from `me` to the account or room `to`. Refuses a reply whose original is not in that chat.
    pub(crate) fn facts_for<S: Storage>(
        &self,
        storage: &S,
        me: &Principal,
        to: AccountId,
        addressees: &Addressees,
    ) -> OrRefused<Vec<Fact>, S> {
        let Self { mentions, on_call, replies_to, file, .. } = self;
        if !storage.has_feature(Feature::MessageFacts) || mentions.is_empty() && replies_to.is_none() && file.is_none()
        {
            return Ok(Vec::new());
        }
        let is_room = storage.room(to)?.is_some();
        let can_read = |id: AccountId| -> Result<bool, S::Error> {
            Ok(id == to || id == me.id || is_room && storage.member(to, id)?.is_some())
        };
        let mut author = None;
        if let Some(id) = replies_to {
            let seen = replied_message(storage, me.id, *id)?;
            // The original was looked up before this entry, and its chat may have been deleted since.
            if !catch_refusal(seen.chat_of(storage, me.id))?.is_ok_and(|(chat, _)| chat == to) {
                return Err(Refused(if is_room { ErrCode::NoSuchRoom } else { ErrCode::NoSuchUser }));
            }
            author = Some(seen.from);
        }
        let mut facts: Vec<Fact> = replies_to.iter().map(|id| Fact::Replied(*id)).collect();
        facts.extend(file.as_deref().cloned().map(Fact::File));
        for &id in author.iter().chain(&addressees.named) {
            let fact = Fact::Mentioned(id);
            if id == me.id || facts.contains(&fact) || !can_read(id)? {
                continue;
            }
            if !storage.has_feature(Feature::BlockedMentions) || !has_blocked(storage, id, me.id)? {
                facts.push(fact);
            }
        }
        for &id in &addressees.members {
            if Some(id) != author && !has_blocked(storage, id, me.id)? {
                facts.push(Fact::MentionedAsMember(id));
            }
        }
        // A block does not hide the name, because that would reveal the block.
        for OnCallMention { name, account, .. } in on_call {
            let is_reached = can_read(*account)? || is_reached_by_link(storage, me.id, to, *account)?;
            let person = if is_reached { storage.name_of(*account)? } else { None };
            facts.push(Fact::OnCall { name: name.clone(), person });
        }
        Ok(facts)
    }
}
