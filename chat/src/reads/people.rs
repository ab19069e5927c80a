//! The queries about profiles, pins, unmatched mentions and links.
//!
//! The state has no clock. So these answers carry the stored times, and the caller decides what is paused or expired now.

use super::groups::{self, GroupSummary};
use crate::requests::admin::{can_see, is_newcomer, require_admin};
use crate::requests::company::links::{account_of, check_pass, is_linked, label_of};
use crate::requests::rooms::members_set_topic;
use crate::requests::rooms::membership::room_and_membership;
use crate::requests::visible::{VisibleMessage, visible_message};
use crate::rules::context::OrRefused;
use crate::rules::message_extras::resolve_mention;
use crate::types::name::ALL;
use crate::types::searchable::searchable;
use crate::{
    Account, AccountId, ActivityRecord, CompanyIdentity, CompanyLabel, Feature, Link, LinkId, LinkPurpose, LinkState,
    Mentions, MessageId, Millis, Name, OPERATOR, PasswordHash, Profile, Storage, TicketHash,
};

/// The maximum number of accounts that one search query examines.
const EXAMINED_MAX: usize = 250;
/// The maximum number of links in one answer. Each can name 20 rooms.
const LINKS_PAGE: usize = 8;

/// A query about people, pins or links.
#[expect(missing_docs, reason = "the comment of each variant names its fields")]
#[derive(Clone, Debug)]
pub enum PeopleQuery {
    /// Examines some accounts after the name `after`, and returns up to `limit` whose name or display name contains `text`.
    Search { after: Option<Name>, text: String, limit: usize },
    /// Looks up the accounts with these names.
    Named(Vec<Name>),
    /// Like `Search`, but finds for an `admin` the people who have never logged in.
    Newcomers { admin: AccountId, after: Option<Name>, limit: usize },
    /// Reads the traits that `account` may know of the accounts with these `names`.
    Traits { account: AccountId, names: Vec<Name> },
    /// Lists a page of the group chats of `account` whose ids follow `after`.
    Groups { account: AccountId, after: AccountId },
    /// Reads the profile of the account that asks.
    OwnProfile(AccountId),
    /// Lists the pinned messages of a room of which `account` is a member.
    Pins { account: AccountId, room: Name },
    /// Finds the `@` names that match no one in the chat of the message `id`, which `account` can see.
    Unmatched { account: AccountId, id: MessageId },
    /// Lists, for an admin, a page of the links after the id `after` that are valid at the time `now`.
    Links { admin: AccountId, after: LinkId, now: Millis },
    /// Looks up the link whose token has this hash.
    Link(TicketHash),
    /// Asks whether the log has enabled the company login.
    CanLink,
    /// Looks up the account that is linked to this identity.
    Linked(CompanyIdentity),
    /// Looks up the account `name`, and refuses unless its pass has this `hash` at the time `now`.
    Pass { name: Name, hash: TicketHash, now: Millis },
}

impl PeopleQuery {
    /// Returns the name of the request that causes this query, for the operator's log.
    pub fn name(&self) -> &'static str {
        match self {
            Self::Search { .. } => "people",
            Self::Named(_) => "whois",
            Self::OwnProfile(_) => "profile",
            Self::Pins { .. } => "pins",
            Self::Unmatched { .. } => "mentions",
            Self::Traits { .. } => "traits",
            Self::Groups { .. } => "groups",
            Self::Links { .. } | Self::Newcomers { .. } => "admin",
            Self::Link(_) => "link",
            Self::CanLink | Self::Linked(_) => "company",
            Self::Pass { .. } => "login",
        }
    }
}

/// The answer to a [`PeopleQuery`].
#[expect(missing_docs, reason = "the comment of each variant names its fields")]
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PeopleAnswer {
    /// The accounts that were `found`. For a search, `next` is the name after which to continue, unless all were examined.
    People { found: Vec<AccountProfile>, next: Option<Name> },
    /// The accounts that have traits, with the words for them and the labels of their company logins.
    Traits(Vec<(Name, Vec<&'static str>, Option<CompanyLabel>)>),
    /// The group chats that were `found`. `next` is the id after which to continue, unless all rooms were examined.
    Groups { found: Vec<GroupSummary>, next: Option<AccountId> },
    /// The account's own `profile`, and for each of its password `resets` the name of who made it, and the time.
    OwnProfile { profile: Box<Profile>, resets: Vec<(Name, Millis)> },
    /// The `ids` of the pinned messages of the `room`, and whether its `members_set_topic`.
    Pins { room: AccountId, ids: Vec<MessageId>, members_set_topic: bool },
    /// The names that match no one, in the order of the text.
    Unmatched(Vec<UnmatchedMention>),
    /// The links that were found, the oldest first. A list ends with an empty page.
    Links(Vec<NamedLink>),
    /// Whether accounts can be linked.
    CanLink(bool),
    /// The account of an identity or a pass.
    Linked(Option<Account>),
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
}

/// An `@` name in a message that matches no one in the message's chat.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnmatchedMention {
    /// The name.
    pub name: Name,
    /// Whether an account has that name, outside of the chat.
    pub has_account: bool,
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

pub(super) fn answer<S: Storage>(storage: &S, query: &PeopleQuery) -> OrRefused<PeopleAnswer, S> {
    Ok(match query {
        PeopleQuery::Search { after, text, limit } => {
            let wanted = searchable(text.trim().trim_start_matches('@'));
            search(storage, after.as_ref(), *limit, |AccountProfile { name, profile, .. }| {
                let display_name = profile.display_name.as_ref().map_or("", |name| name.as_str());
                Ok([name.as_str(), display_name].iter().any(|name| searchable(name).contains(&wanted)))
            })?
        }
        PeopleQuery::Newcomers { admin, after, limit } => {
            require_admin(storage, *admin)?;
            search(storage, after.as_ref(), *limit, |account| {
                storage.account_id(&account.name)?.map_or(Ok(false), |id| is_newcomer(storage, id))
            })?
        }
        PeopleQuery::Traits { account, names } => {
            let is_admin = storage.profile(*account)?.is_admin;
            let mut found = Vec::new();
            for name in names {
                let Some(named) = storage.account(name)? else { continue };
                let mut words = traits_of(storage, &named, is_admin)?;
                let mut label = None;
                if (is_admin || named.id == *account) && is_linked(storage, named.id)? {
                    words.push("company");
                    label = label_of(storage, named.id)?;
                }
                found.push((name.clone(), words, label));
            }
            found.retain(|(_, words, _)| !words.is_empty());
            PeopleAnswer::Traits(found)
        }
        PeopleQuery::Groups { account, after } => groups::list(storage, *account, *after)?,
        PeopleQuery::Named(names) => {
            let mut found = Vec::new();
            for name in names {
                found.extend(account_profile(storage, name)?);
            }
            PeopleAnswer::People { found, next: None }
        }
        PeopleQuery::OwnProfile(account) => {
            let profile = storage.profile(*account)?;
            let resets = profile.resets.iter().map(|reset| Ok((name_of_actor(storage, reset.by)?, reset.time)));
            PeopleAnswer::OwnProfile { resets: resets.collect::<Result<_, S::Error>>()?, profile: Box::new(profile) }
        }
        PeopleQuery::Pins { account, room } => {
            let room = room_and_membership(storage, *account, room)?.0.id;
            PeopleAnswer::Pins { room, ids: storage.pins(room)?, members_set_topic: members_set_topic(storage, room)? }
        }
        PeopleQuery::Unmatched { account, id } => {
            PeopleAnswer::Unmatched(unmatched(storage, &visible_message(storage, *account, *id)?)?)
        }
        PeopleQuery::Links { admin, after, now } => {
            require_admin(storage, *admin)?;
            let valid =
                storage.links()?.into_iter().filter(|link| link.id > *after && link.state(*now) == LinkState::Valid);
            let named = valid.take(LINKS_PAGE).map(|link| named_link(storage, *admin, link));
            PeopleAnswer::Links(named.collect::<Result<_, _>>()?)
        }
        PeopleQuery::CanLink => PeopleAnswer::CanLink(storage.has_feature(Feature::CompanyLogin)),
        PeopleQuery::Linked(identity) => PeopleAnswer::Linked(account_of(storage, identity)?),
        PeopleQuery::Pass { name, hash, now } => PeopleAnswer::Linked(Some(check_pass(storage, name, hash, *now)?)),
        PeopleQuery::Link(hash) => {
            let named = storage.link_by_hash(hash)?.map(|link| named_link(storage, link.creator, link));
            PeopleAnswer::Links(named.transpose()?.into_iter().collect())
        }
    })
}

fn search<S: Storage>(
    storage: &S,
    after: Option<&Name>,
    limit: usize,
    is_wanted: impl Fn(&AccountProfile) -> Result<bool, S::Error>,
) -> Result<PeopleAnswer, S::Error> {
    let mut names = Vec::new();
    storage.names(after, &mut |name| {
        names.push(name.clone());
        names.len() <= EXAMINED_MAX
    })?;
    let mut found = Vec::new();
    for (examined, name) in names.iter().enumerate() {
        if examined == EXAMINED_MAX || examined > 0 && found.len() >= limit {
            return Ok(PeopleAnswer::People { found, next: Some(names[examined - 1].clone()) });
        }
        if storage.account(name)?.is_some_and(|account| account.is_program()) {
            continue;
        }
        if let Some(account) = account_profile(storage, name)?
            && is_wanted(&account)?
        {
            found.push(account);
        }
    }
    Ok(PeopleAnswer::People { found, next: None })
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

fn account_profile<S: Storage>(storage: &S, name: &Name) -> Result<Option<AccountProfile>, S::Error> {
    let Some(account) = storage.account(name)? else { return Ok(None) };
    let is_suspended = account.password.as_ref().is_some_and(PasswordHash::is_suspended);
    let profile = Profile { resets: Vec::new(), ..storage.profile(account.id)? };
    Ok(Some(AccountProfile { name: account.name, is_suspended, profile }))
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
                    && can_see(storage, viewer, &room)?
                {
                    targets.push(room.name);
                }
            }
        }
    }
    Ok(NamedLink { creator: name_of_actor(storage, link.creator)?, targets, link })
}

/// Finds the mentions that reach no one. It goes by membership, not by the stored mentions, which would reveal who blocks the sender.
fn unmatched<S: Storage>(storage: &S, visible: &VisibleMessage) -> Result<Vec<UnmatchedMention>, S::Error> {
    let VisibleMessage { message, from, to } = visible;
    let room = message.to.is_room().then_some(*to);
    let mut found = Vec::new();
    for names in Mentions::of(message.text.as_str()).iter() {
        let mention = match resolve_mention(storage, names, room)? {
            Some(id) if id == *to || id == *from || storage.member(*to, id)?.is_some() => continue,
            Some(id) => storage.name_of(id)?.map(|name| UnmatchedMention { name, has_account: true }),
            // In a direct chat, `@all` needs no warning: the only other reader is notified anyway.
            None if names.iter().any(|name| name.as_str() == ALL) => continue,
            None => Mentions::likeliest(names).map(|name| UnmatchedMention { name: name.clone(), has_account: false }),
        };
        if let Some(mention) = mention.filter(|mention| !found.contains(mention)) {
            found.push(mention);
        }
    }
    Ok(found)
}
