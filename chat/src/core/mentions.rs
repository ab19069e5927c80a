//! What the names in a message mean, and which members of a mentioned room it reaches.
//!
//! A name means `@all` or an alias of it, else an active person, else a person on call, else a room. The last two are *teams*. A team
//! is looked up with one account's rights, and a room that this account may not know of is like one that does not exist.

use super::membership::account_exists;
use super::rights::{Deed, may};
use crate::features::Feature;
use crate::limits::{TEAM_MEMBERS_EXAMINED_MAX, TEAM_REACH_MAX};
use crate::storage::{ActivityRecord, Storage};
use crate::types::mention::teams::team_names;
use crate::types::name::ALL;
use crate::types::{AccountId, Name, ON_CALL, ON_CALL_PREFIX, Room};

/// What one mention means.
pub(crate) enum Meaning<'a> {
    /// An account, or the message's own room for `@all`.
    Account(AccountId),
    /// Whoever is on call in a room.
    OnCall(&'a Name, AccountId),
    /// The members of a room.
    Members(&'a Name, Room),
}

/// Returns whether the messages of the account with this name can mention teams. Those that are posted with a key cannot.
pub(crate) fn mentions_teams<S: Storage>(storage: &S, writer: &Name) -> Result<bool, S::Error> {
    Ok(storage.has_feature(Feature::TeamMentions) && !storage.account(writer)?.is_some_and(|it| it.is_program()))
}

/// Returns what a mention with these candidate `names` means in a `room` or a direct chat. Teams are looked up with the rights of
/// `viewer`, and not at all without one.
pub(crate) fn resolve<'a, S: Storage>(
    storage: &S,
    names: &'a [Name],
    room: Option<AccountId>,
    viewer: Option<AccountId>,
) -> Result<Option<Meaning<'a>>, S::Error> {
    let account = resolve_account(storage, names, room)?;
    let meaning = account.map(|(_, id)| Meaning::Account(id));
    let Some(viewer) = viewer else { return Ok(meaning) };
    if let Some((name, id)) = account
        && is_active_person(storage, name, id)?
    {
        return Ok(meaning);
    }
    for name in team_names(names) {
        if let Some(team) = resolve_team(storage, name, room, viewer)? {
            return Ok(Some(team));
        }
    }
    Ok(meaning)
}

/// Returns the first of the candidates that has an account, with that account, or with the `room` for `@all`.
fn resolve_account<'a, S: Storage>(
    storage: &S,
    names: &'a [Name],
    room: Option<AccountId>,
) -> Result<Option<(&'a Name, AccountId)>, S::Error> {
    for name in names {
        if let Some(room) = room.filter(|_| name.as_str() == ALL) {
            return Ok(Some((name, room)));
        }
        let Some(account) = storage.account_id(name)? else { continue };
        // An account called `here` keeps `@here` for itself only in its own rooms, and only if it is older than the alias.
        let is_passed_over = match room {
            Some(room) if name.is_alias_of_all() && storage.has_feature(Feature::AliasesOfAll) => {
                storage.member(room, account)?.is_none()
                    || names.iter().any(|name| name.as_str() == ALL)
                        && storage.activity_record(account, ActivityRecord::NewerThanAlias)?.is_some()
            }
            _ => false,
        };
        if !is_passed_over {
            return Ok(Some((name, account)));
        }
    }
    Ok(None)
}

/// An imported bot counts as a person once something has logged in as it, so that it keeps its mentions.
fn is_active_person<S: Storage>(storage: &S, name: &Name, id: AccountId) -> Result<bool, S::Error> {
    if storage.is_suspended(id)? || storage.account(name)?.is_none_or(|account| account.is_program()) {
        return Ok(false);
    }
    Ok(storage.activity_record(id, ActivityRecord::Bot)?.is_none()
        || storage.activity_record(id, ActivityRecord::Login)?.is_some())
}

/// Returns the team that `name` means if no account has it.
pub(crate) fn resolve_team<'a, S: Storage>(
    storage: &S,
    name: &'a Name,
    room: Option<AccountId>,
    viewer: AccountId,
) -> Result<Option<Meaning<'a>>, S::Error> {
    if name.as_str() == ON_CALL {
        return Ok(room.map(|room| Meaning::OnCall(name, room)));
    }
    if let Some(rest) = name.as_str().strip_prefix(ON_CALL_PREFIX)
        && let Some(team) = room_called(storage, rest)?
        && (may(storage, viewer, Deed::LookInto, &team)? || may(storage, viewer, Deed::Call, &team)?)
    {
        return Ok(Some(Meaning::OnCall(name, team.id)));
    }
    let Some(team) = room_called(storage, name.as_str())? else { return Ok(None) };
    Ok(may(storage, viewer, Deed::LookInto, &team)?.then_some(Meaning::Members(name, team)))
}

/// Looks up a room by its name without the `#`.
fn room_called<S: Storage>(storage: &S, word: &str) -> Result<Option<Room>, S::Error> {
    let Ok(name) = Name::either_from_log(&format!("#{word}")) else { return Ok(None) };
    storage.account_id(&name)?.map_or(Ok(None), |id| storage.room(id))
}

/// Finds the members of the rooms that one message mentions, among those who can read it. Its work is bounded for the whole message.
pub(crate) struct MemberSearch {
    writer: AccountId,
    /// The room or the account to which the message goes.
    to: AccountId,
    examined: usize,
}

impl MemberSearch {
    pub fn new(writer: AccountId, to: AccountId) -> Self {
        Self { writer, to, examined: 0 }
    }

    /// Returns up to `wanted` readers who are members of `team`, by name. It passes over the writer, suspended accounts and the `known`.
    pub fn find<S: Storage>(
        &mut self,
        storage: &S,
        team: &Room,
        wanted: usize,
        known: impl Fn(&AccountId) -> bool,
    ) -> Result<Vec<AccountId>, S::Error> {
        let writer = self.writer;
        let is_reached = |account: AccountId, room: AccountId| -> Result<bool, S::Error> {
            let is_new = account != writer && !known(&account);
            Ok(is_new && storage.member(room, account)?.is_some() && !storage.is_suspended(account)?)
        };
        let Some(chat) = storage.room(self.to)? else {
            return Ok(Vec::from_iter((wanted > 0 && is_reached(self.to, team.id)?).then_some(self.to)));
        };
        let (smaller, larger) = if team.members <= chat.members { (team.id, chat.id) } else { (chat.id, team.id) };
        let mut found = Vec::new();
        let mut after = None;
        while found.len() < wanted && self.examined < TEAM_MEMBERS_EXAMINED_MAX {
            let limit = TEAM_REACH_MAX.min(TEAM_MEMBERS_EXAMINED_MAX - self.examined);
            let page = storage.members(smaller, after.as_ref(), limit)?;
            let is_last = page.len() < limit;
            for member in page {
                if found.len() == wanted {
                    break;
                }
                self.examined += 1;
                found.extend(is_reached(member.account, larger)?.then_some(member.account));
                after = Some(member.name);
            }
            if is_last {
                break;
            }
        }
        Ok(found)
    }
}

/// Returns whether a message from `writer` to the account or room `to` reaches this `person` on call by a link. Blocks are not considered.
pub(crate) fn is_reached_by_link<S: Storage>(
    storage: &S,
    writer: AccountId,
    to: AccountId,
    person: AccountId,
) -> Result<bool, S::Error> {
    Ok(storage.has_feature(Feature::OnCallLinks)
        && person != writer
        && storage.room(to)?.is_some_and(|room| room.open)
        && storage.member(to, person)?.is_none()
        && account_exists(storage, Some(person))?)
}
