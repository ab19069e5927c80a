//! The queries about the names in a text: which of them mean a person on call, how many people they reach, and which reach no one.

use crate::core::context::OrRefused;
use crate::core::mentions::{Meaning, MemberSearch, mentions_teams, resolve, resolve_team};
use crate::core::message_extras::MessageExtras;
use crate::core::rights::{Deed, room_for};
use crate::core::visible::{VisibleMessage, visible_message};
use crate::limits::ON_CALL_MENTIONS_MAX;
use crate::storage::Storage;
use crate::types::mention::teams::{is_on_call_name, team_names};
use crate::types::name::ALL;
use crate::types::{AccountId, Fact, Mentions, MessageId, Name, Principal};

/// An `@` name in a message that matches no one in the message's chat.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnmatchedMention {
    /// The name.
    pub name: Name,
    /// Whether it means somebody outside of the chat.
    pub has_account: bool,
}

/// An `@` name that would have meant a person on call, had not an account kept it for itself.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShadowedMention {
    /// The name, which is that of the account.
    pub name: Name,
    /// The room whose person on call it has not mentioned.
    pub room: Name,
}

/// The `@` names in a message that may not have reached whom its writer meant, in the order of the text.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MentionWarnings {
    /// Those that match no one in its chat.
    pub unmatched: Vec<UnmatchedMention>,
    /// Those that an account has kept from a person on call.
    pub shadowed: Vec<ShadowedMention>,
}

/// Returns the names that mean a person on call in a new message to the chat `to`, each with its room.
pub(crate) fn on_call_rooms<S: Storage>(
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
pub(crate) fn reach<S: Storage>(
    storage: &S,
    writer: &Principal,
    room: &Name,
    mentions: &Mentions,
) -> OrRefused<Vec<(Name, u64)>, S> {
    let room = room_for(storage, writer.id, Deed::Read, room)?.id;
    let extras = MessageExtras { mentions: mentions.clone(), ..MessageExtras::default() };
    let mut rooms = extras.addressees(storage, writer, room)?.rooms;
    rooms.retain(|(_, people)| *people > 0);
    Ok(rooms)
}

/// Finds the mentions that reach no one, or an account in place of a person on call. It goes by membership, not by the stored mentions,
/// which would reveal who blocks the sender. Teams are looked up with the rights of `account`, which asks.
pub(crate) fn warnings<S: Storage>(storage: &S, account: AccountId, id: MessageId) -> OrRefused<MentionWarnings, S> {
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
    let mut found = MentionWarnings::default();
    for names in Mentions::of(message.text.as_str()).iter() {
        let meaning = resolve(storage, names, room, with_teams.then_some(account))?;
        if with_teams
            && let Some(Meaning::Account(keeper)) = meaning
            && let Some(shadowed) = find_shadowed(storage, names, keeper, room, account)?
            // The account may be newer than the message.
            && stored_person(facts.non_reactions(), &shadowed.name).is_none()
            && !found.shadowed.contains(&shadowed)
        {
            found.shadowed.push(shadowed);
        }
        let mention = match meaning {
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
        if let Some(mention) = mention.filter(|mention| !found.unmatched.contains(mention)) {
            found.unmatched.push(mention);
        }
    }
    Ok(found)
}

/// Returns what the account `keeper` has kept from a person on call, given the candidate `names` of the mention that means it.
fn find_shadowed<S: Storage>(
    storage: &S,
    names: &[Name],
    keeper: AccountId,
    room: Option<AccountId>,
    viewer: AccountId,
) -> Result<Option<ShadowedMention>, S::Error> {
    for name in team_names(names).filter(|name| is_on_call_name(name)) {
        if storage.account_id(name)? == Some(keeper)
            && let Some(Meaning::OnCall(_, team)) = resolve_team(storage, name, room, viewer)?
            && storage.duty(team)?.on_call != Some(keeper)
        {
            return Ok(storage.name_of(team)?.map(|room| ShadowedMention { name: name.clone(), room }));
        }
    }
    Ok(None)
}

/// Returns the person of the [`Fact::OnCall`] with this name, if the message has such a fact.
fn stored_person<'a>(facts: &'a [Fact], wanted: &Name) -> Option<&'a Option<Name>> {
    facts.iter().find_map(|fact| match fact {
        Fact::OnCall { name, person } if name == wanted => Some(person),
        _ => None,
    })
}
