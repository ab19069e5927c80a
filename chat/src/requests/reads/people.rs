//! The queries about profiles, pins and links.
//!
//! The state has no clock. So these answers carry the stored times, and the caller decides what is paused or expired now.

use crate::core::context::{OrRefused, Refused};
use crate::core::rights::{Deed, may, members_set_topic, require_admin, room_for};
use crate::grammar::{ErrCode, Millis};
use crate::requests::admin::is_newcomer;
use crate::requests::company::label::CompanyLabel;
use crate::requests::company::links::{is_linked, label_of};
use crate::requests::pictures::{picture_hash, picture_parts};
use crate::storage::{Account, ActivityRecord, OPERATOR, Storage};
use crate::types::searchable::searchable;
use crate::types::{
    AccountId, FileHash, Link, LinkId, LinkPurpose, LinkState, MessageId, Name, PasswordHash, Profile, Status,
    TicketHash,
};

/// The maximum number of accounts that one search query examines.
const EXAMINED_MAX: usize = 250;
/// The maximum number of links in one answer. Each can name 20 rooms.
const LINKS_PAGE: usize = 8;

/// What is special about an account.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Traits {
    /// The account name.
    pub name: Name,
    /// The protocol's words for its traits.
    pub words: Vec<&'static str>,
    /// The label of its company login.
    pub label: Option<CompanyLabel>,
}

/// The pinned messages of a room.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Pins {
    /// The room's id.
    pub room: AccountId,
    /// The messages.
    pub ids: Vec<MessageId>,
    /// Whether all members may set the room's topic.
    pub members_set_topic: bool,
}

/// An account with its profile.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AccountProfile {
    /// The account name.
    pub name: Name,
    /// Whether the account is suspended.
    pub is_suspended: bool,
    /// The profile without the password resets, which only its owner may see.
    pub profile: Profile,
    /// The hash of its picture, if it has one.
    pub picture: Option<FileHash>,
    /// Its status, which may have ended. Only a lookup by name reads it.
    pub status: Option<Status>,
}

/// A link, with the names for the ids that it stores.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NamedLink {
    /// The link.
    pub link: Link,
    /// The name of the admin who created it.
    pub creator: Name,
    /// The name of the account that it resets, or the names of its rooms that the reader may know of.
    pub targets: Vec<Name>,
}

/// Some accounts, and the name after which to continue, unless all were examined.
type PeoplePage = (Vec<AccountProfile>, Option<Name>);

pub(crate) fn containing<S: Storage>(
    storage: &S,
    after: Option<&Name>,
    text: &str,
    limit: usize,
) -> Result<PeoplePage, S::Error> {
    let wanted = searchable(text.trim().trim_start_matches('@'));
    search(storage, after, limit, |AccountProfile { name, profile, .. }| {
        let display_name = profile.display_name.as_ref().map_or("", |name| name.as_str());
        Ok([name.as_str(), display_name].iter().any(|name| searchable(name).contains(&wanted)))
    })
}

pub(crate) fn newcomers<S: Storage>(
    storage: &S,
    admin: AccountId,
    after: Option<&Name>,
    limit: usize,
) -> OrRefused<PeoplePage, S> {
    require_admin(storage, admin)?;
    Ok(search(storage, after, limit, |account| {
        storage.account_id(&account.name)?.map_or(Ok(false), |id| is_newcomer(storage, id))
    })?)
}

pub(crate) fn traits<S: Storage>(storage: &S, account: AccountId, names: &[Name]) -> Result<Vec<Traits>, S::Error> {
    let is_admin = storage.profile(account)?.is_admin;
    let mut found = Vec::new();
    for name in names {
        let Some(named) = storage.account(name)? else { continue };
        let mut words = traits_of(storage, &named, is_admin)?;
        let mut label = None;
        if (is_admin || named.id == account) && is_linked(storage, named.id)? {
            words.push("company");
            label = label_of(storage, named.id)?;
        }
        found.push(Traits { name: name.clone(), words, label });
    }
    found.retain(|traits| !traits.words.is_empty());
    Ok(found)
}

pub(crate) fn named<S: Storage>(storage: &S, names: &[Name]) -> Result<Vec<AccountProfile>, S::Error> {
    let mut found = Vec::new();
    for name in names {
        let Some(account) = storage.account(name)? else { continue };
        let (picture, status) = (picture_hash(storage, account.id)?, storage.row(account.id, &())?);
        found.push(AccountProfile { picture, status, ..account_profile(storage, account)? });
    }
    Ok(found)
}

pub(crate) fn picture<S: Storage>(storage: &S, name: &Name) -> OrRefused<Vec<String>, S> {
    let account = storage.account_id(name)?.ok_or(Refused(ErrCode::NoSuchUser))?;
    Ok(picture_parts(storage, account)?)
}

/// Returns who has reset the account's password, and when.
pub(crate) fn resets<S: Storage>(storage: &S, account: AccountId) -> Result<Vec<(Name, Millis)>, S::Error> {
    storage.profile(account)?.resets.iter().map(|reset| Ok((name_of_actor(storage, reset.by)?, reset.time))).collect()
}

pub(crate) fn pins<S: Storage>(storage: &S, account: AccountId, room: &Name) -> OrRefused<Pins, S> {
    let room = room_for(storage, account, Deed::Read, room)?.id;
    Ok(Pins { room, ids: storage.pins(room)?, members_set_topic: members_set_topic(storage, room)? })
}

pub(crate) fn links<S: Storage>(
    storage: &S,
    admin: AccountId,
    after: LinkId,
    now: Millis,
) -> OrRefused<Vec<NamedLink>, S> {
    require_admin(storage, admin)?;
    let valid = storage.links()?.into_iter().filter(|link| link.id > after && link.state(now) == LinkState::Valid);
    Ok(valid.take(LINKS_PAGE).map(|link| named_link(storage, admin, link)).collect::<Result<_, _>>()?)
}

pub(crate) fn link<S: Storage>(storage: &S, hash: &TicketHash) -> Result<Option<NamedLink>, S::Error> {
    storage.link_by_hash(hash)?.map(|link| named_link(storage, link.creator, link)).transpose()
}

fn search<S: Storage>(
    storage: &S,
    after: Option<&Name>,
    limit: usize,
    is_wanted: impl Fn(&AccountProfile) -> Result<bool, S::Error>,
) -> Result<PeoplePage, S::Error> {
    let mut names = Vec::new();
    storage.names(after, &mut |name| {
        names.push(name.clone());
        names.len() <= EXAMINED_MAX
    })?;
    let mut found = Vec::new();
    for (examined, name) in names.iter().enumerate() {
        if examined == EXAMINED_MAX || examined > 0 && found.len() >= limit {
            return Ok((found, Some(names[examined - 1].clone())));
        }
        let Some(account) = storage.account(name)?.filter(|account| !account.is_program()) else { continue };
        let id = account.id;
        let account = account_profile(storage, account)?;
        if is_wanted(&account)? {
            found.push(AccountProfile { picture: picture_hash(storage, id)?, ..account });
        }
    }
    Ok((found, None))
}

/// Returns the protocol's words for what is special about an account. Only an admin is told who has never logged in.
fn traits_of<S: Storage>(storage: &S, account: &Account, is_for_admin: bool) -> Result<Vec<&'static str>, S::Error> {
    let traits = [
        ("bot", storage.activity_record(account.id, ActivityRecord::Bot)?.is_some()),
        ("program", account.is_program()),
        ("alias", storage.activity_record(account.id, ActivityRecord::NewerThanAlias)?.is_some()),
        ("newcomer", is_for_admin && !account.is_program() && is_newcomer(storage, account.id)?),
    ];
    Ok(traits.into_iter().filter(|(_, applies)| *applies).map(|(word, _)| word).collect())
}

/// Leaves out the picture and the status, which a search need not read for every account that it examines.
fn account_profile<S: Storage>(storage: &S, account: Account) -> Result<AccountProfile, S::Error> {
    let is_suspended = account.password.as_ref().is_some_and(PasswordHash::is_suspended);
    let profile = Profile { resets: Vec::new(), ..storage.profile(account.id)? };
    Ok(AccountProfile { name: account.name, is_suspended, profile, picture: None, status: None })
}

/// Returns the name of an admin, who may have been deleted, or of the operator.
fn name_of_actor<S: Storage>(storage: &S, actor: AccountId) -> Result<Name, S::Error> {
    let name = if actor == OPERATOR { None } else { storage.name_of(actor)? };
    Ok(name.unwrap_or_else(Name::operator))
}

/// Adds the names to a link. Rooms that `viewer`, an admin, cannot see are left out.
fn named_link<S: Storage>(storage: &S, viewer: AccountId, link: Link) -> Result<NamedLink, S::Error> {
    let mut targets = Vec::new();
    match &link.purpose {
        LinkPurpose::Reset(account) | LinkPurpose::Welcome(account) => targets.extend(storage.name_of(*account)?),
        LinkPurpose::FirstAdmin => {}
        LinkPurpose::Invitation(rooms) => {
            for id in rooms {
                if let Some(room) = storage.room(*id)?
                    && may(storage, viewer, Deed::LookInto, &room)?
                {
                    targets.push(room.name);
                }
            }
        }
    }
    Ok(NamedLink { creator: name_of_actor(storage, link.creator)?, targets, link })
}
