//! The queries about the names in a text: which of them mean a person on call, how many people they reach, and which reach no one.

use crate::limits::ON_CALL_MENTIONS_MAX;
use crate::requests::rooms::membership::room_and_membership;
use crate::requests::visible::{VisibleMessage, visible_message};
use crate::rules::context::OrRefused;
use crate::rules::mentions::{Meaning, MemberSearch, mentions_teams, resolve};
use crate::types::name::ALL;
use crate::{AccountId, Fact, Mentions, MessageExtras, MessageId, Name, Principal, Storage};

/// An `@` name in a message that matches no one in the message's chat.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnmatchedMention {
    /// The name.
    pub name: Name,
    /// Whether it means somebody outside of the chat.
    pub has_account: bool,
}

/// Returns the names that mean a person on call in a new message to the chat `to`, each with its room.
pub(super) fn on_call_rooms<S: Storage>(
    storage: &S,
    writer: &Principal,
    to: &Name,
    mentions: &Mentions,
) -> Result<Vec<(Name, AccountId)>, S::Error> {
    let mut found = Vec::new();
    if !mentions_teams(storage, &writer.name)? {
        return Ok(found);
    }
    let chat = if to.is_room() { storage.account_id(to)? } else { None };
    for names in mentions.iter() {
        if found.len() < ON_CALL_MENTIONS_MAX
            && let Some(Meaning::OnCall(name, room)) = resolve(storage, names, chat, Some(writer.id))?
            && found.iter().all(|(known, _)| known != name)
        {
            found.push((name.clone(), room));
        }
    }
    Ok(found)
}

/// Returns the rooms that a new message to `room` would mention, each with the number of further people whom it would reach. Blocks
/// are not subtracted, because that would reveal them.
pub(super) fn reach<S: Storage>(
    storage: &S,
    writer: &Principal,
    room: &Name,
    mentions: &Mentions,
) -> OrRefused<Vec<(Name, u64)>, S> {
    let room = room_and_membership(storage, writer.id, room)?.0.id;
    let extras = MessageExtras { mentions: mentions.clone(), ..MessageExtras::default() };
    let mut rooms = extras.addressees(storage, writer, room)?.rooms;
    rooms.retain(|(_, people)| *people > 0);
    Ok(rooms)
}

/// Finds the mentions that reach no one. It goes by membership, not by the stored mentions, which would reveal who blocks the sender.
/// Teams are looked up with the rights of `account`, which asks.
pub(super) fn unmatched<S: Storage>(
    storage: &S,
    account: AccountId,
    id: MessageId,
) -> OrRefused<Vec<UnmatchedMention>, S> {
    let VisibleMessage { message, from, to } = &visible_message(storage, account, id)?;
    let room = message.to.is_room().then_some(*to);
    let facts = storage.facts(id)?;
    let with_teams = mentions_teams(storage, &message.from)? && facts.incident_events().next().is_none();
    let can_read = |id: AccountId| -> Result<bool, S::Error> {
        Ok(id == *to || id == *from || storage.member(*to, id)?.is_some())
    };
    let outside = |name: &Name| UnmatchedMention { name: name.clone(), has_account: true };
    let unknown = |name: &Name| UnmatchedMention { name: name.clone(), has_account: false };
    let mut search = MemberSearch::new(*from, *to);
    let mut found = Vec::new();
    for names in Mentions::of(message.text.as_str()).iter() {
        let mention = match resolve(storage, names, room, with_teams.then_some(account))? {
            Some(Meaning::Account(id)) if can_read(id)? => None,
            Some(Meaning::Account(id)) => storage.name_of(id)?.as_ref().map(outside),
            Some(Meaning::Members(name, team)) => {
                search.find(storage, &team, 1, |_| false)?.is_empty().then(|| outside(name))
            }
            Some(Meaning::OnCall(name, team)) => match stored_person(facts.non_reactions(), name) {
                Some(person) => person.is_none().then(|| outside(name)),
                None => match storage.duty(team)?.on_call {
                    Some(person) => (!can_read(person)?).then(|| outside(name)),
                    None => Some(unknown(name)),
                },
            },
            // In a direct chat, `@all` needs no warning: the only other reader is notified anyway.
            None if names.iter().any(|name| name.as_str() == ALL) => None,
            None => Mentions::likeliest(names).map(unknown),
        };
        if let Some(mention) = mention.filter(|mention| !found.contains(mention)) {
            found.push(mention);
        }
    }
    Ok(found)
}

/// Returns the person of the [`Fact::OnCall`] with this name, if the message has such a fact.
fn stored_person<'a>(facts: &'a [Fact], wanted: &Name) -> Option<&'a Option<Name>> {
    facts.iter().find_map(|fact| match fact {
        Fact::OnCall { name, person } if name == wanted => Some(person),
        _ => None,
    })
}
