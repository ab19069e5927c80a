//! Changes that an operator makes to an account or a room after proving the cluster's secret. No login is needed, and no limit
//! applies.

use std::fmt::{self, Write};

use super::company::label::CompanyLabel;
use super::company::links::label_of;
use crate::features::Feature;
use crate::grammar::numbers::{CREATE, DELETE, END, PASSWD, SET};
use crate::grammar::{Millis, number, split_field};
use crate::storage::{ActivityRecord, Storage};
use crate::types::room::{access_word, parse_access};
use crate::types::{AccountId, Name, PasswordHash, role_word};

/// A room in the list that an operator gets.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RoomOverview {
    /// The room's name.
    pub name: String,
    /// The number of members.
    pub members: u64,
    /// Whether anybody may join.
    pub open: bool,
    /// The account that created the room, if that is known.
    pub creator: Option<String>,
    /// The time of the room's newest message, if it has any.
    pub newest: Option<Millis>,
    /// The room's topic, which may be empty.
    pub topic: String,
    /// The room's owner, if it has one. It is printed as a second line, which earlier releases skip.
    pub owner: Option<String>,
}

/// The placeholder for a missing value in a printed line.
const NONE: &str = "-";

impl fmt::Display for RoomOverview {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { name, members, open, creator, newest, topic, owner } = self;
        let newest = newest.map_or_else(|| NONE.to_owned(), |time| time.to_string());
        let creator = creator.as_deref().unwrap_or(NONE);
        write!(f, "room|{name}|{members}|{}|{creator}|{newest}|{topic}", access_word(*open))?;
        owner.iter().try_for_each(|owner| write!(f, "\nroom|{name}|owner|{owner}"))
    }
}

impl RoomOverview {
    /// Parses the lines that `Display` has printed for some rooms, and skips those that it cannot read.
    pub fn parse_all<'a>(lines: impl IntoIterator<Item = &'a str>) -> Vec<Self> {
        let mut rooms: Vec<Self> = Vec::new();
        for line in lines {
            match (&line.split('|').collect::<Vec<_>>()[..], rooms.last_mut()) {
                (["room", name, "owner", owner], Some(last)) if last.name == *name => {
                    last.owner = Some((*owner).to_owned());
                }
                _ => rooms.extend(Self::parse(line)),
            }
        }
        rooms
    }

    fn parse(line: &str) -> Option<Self> {
        let mut fields = line.strip_prefix("room|")?.splitn(6, '|');
        let mut field = || fields.next();
        let known = |field: &str| field != NONE;
        Some(Self {
            name: field()?.to_owned(),
            members: number::parse(field()?)?,
            open: parse_access(field()?)?,
            creator: Some(field()?).filter(|name| known(name)).map(str::to_owned),
            newest: match field()? {
                NONE => None,
                time => Some(Millis::parse(time)?),
            },
            topic: field()?.to_owned(),
            owner: None,
        })
    }
}

/// Lists up to `limit` rooms whose names follow `after`, both public and private ones.
pub(crate) fn rooms<S: Storage>(
    storage: &S,
    after: Option<&Name>,
    limit: usize,
) -> Result<Vec<RoomOverview>, S::Error> {
    let mut found = Vec::new();
    storage.rooms(after, &mut |room| {
        found.push(room);
        found.len() < limit
    })?;
    let mut listed = Vec::with_capacity(found.len());
    for room in found {
        let creator = room.creator.map(|creator| storage.name_of(creator)).transpose()?.flatten();
        let owner = room.owner.map(|owner| storage.name_of(owner)).transpose()?.flatten();
        listed.push(RoomOverview {
            name: room.name.to_string(),
            members: room.members,
            open: room.open,
            creator: creator.map(|name| name.to_string()),
            newest: storage.message_in_mailbox(room.id, room.newest)?.map(|message| message.time),
            topic: room.topic.map(|topic| topic.as_str().to_owned()).unwrap_or_default(),
            owner: owner.map(|name| name.to_string()),
        });
    }
    Ok(listed)
}

/// An account in the list that an operator gets. An account in many rooms appears several times, each time with some of its rooms.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AccountOverview {
    /// The account's name.
    pub name: String,
    /// When the account last logged in, if that is known. A login within an hour of the recorded one may not update it.
    pub login: Option<Millis>,
    /// Whether the account is suspended.
    pub suspended: bool,
    /// The names of the account's rooms.
    pub rooms: Vec<String>,
    /// What the account is linked to. It is printed as a second line, which earlier releases skip.
    pub company: Option<CompanyLabel>,
}

/// The printed states of an account, indexed by whether it is suspended.
const STATES: [&str; 2] = ["active", "suspended"];

impl fmt::Display for AccountOverview {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { name, login, suspended, rooms, company } = self;
        let login = login.map_or_else(|| NONE.to_owned(), |time| time.to_string());
        write!(f, "account|{name}|{login}|{}|{}", STATES[usize::from(*suspended)], rooms.join(" "))?;
        company.iter().try_for_each(|label| write!(f, "\naccount|{name}|company|{label}"))
    }
}

impl AccountOverview {
    /// Parses the lines that `Display` has printed for some accounts, and skips those that it cannot read.
    pub fn parse_all<'a>(lines: impl IntoIterator<Item = &'a str>) -> Vec<Self> {
        let mut accounts: Vec<Self> = Vec::new();
        for line in lines {
            match (&line.split('|').collect::<Vec<_>>()[..], accounts.last_mut()) {
                (["account", name, "company", label], Some(last)) if last.name == *name => {
                    last.company = CompanyLabel::parse(label);
                }
                _ => accounts.extend(Self::parse(line)),
            }
        }
        accounts
    }

    fn parse(line: &str) -> Option<Self> {
        let mut fields = line.strip_prefix("account|")?.splitn(4, '|');
        let mut field = || fields.next();
        Some(Self {
            name: field()?.to_owned(),
            login: match field()? {
                NONE => None,
                time => Some(Millis::parse(time)?),
            },
            suspended: {
                let state = field()?;
                STATES.iter().position(|known| *known == state)? == 1
            },
            rooms: field()?.split_whitespace().map(str::to_owned).collect(),
            company: None,
        })
    }
}

/// The maximum number of rooms in one `account` line, which has at most 2,048 bytes.
const ROOMS_MAX: usize = 24;

/// Lists up to `limit` accounts whose names follow `after`.
pub(crate) fn accounts<S: Storage>(
    storage: &S,
    after: Option<&Name>,
    limit: usize,
) -> Result<Vec<AccountOverview>, S::Error> {
    let mut names = Vec::new();
    storage.names(after, &mut |name| {
        names.push(name.clone());
        names.len() < limit
    })?;
    overviews(storage, names)
}

/// Lists up to `limit` admins whose names follow `after`.
pub(crate) fn admins<S: Storage>(
    storage: &S,
    after: Option<&Name>,
    limit: usize,
) -> Result<Vec<AccountOverview>, S::Error> {
    let mut names = Vec::new();
    for admin in storage.admins()? {
        names.extend(storage.name_of(admin)?.filter(|name| Some(name) > after));
    }
    names.sort_unstable();
    names.truncate(limit);
    overviews(storage, names)
}

fn overviews<S: Storage>(storage: &S, names: Vec<Name>) -> Result<Vec<AccountOverview>, S::Error> {
    let mut listed = Vec::with_capacity(names.len());
    for name in names {
        let Some(id) = storage.account_id(&name)? else { continue };
        let mut rooms = Vec::new();
        for (room, _) in storage.rooms_of(id, usize::MAX)? {
            rooms.extend(storage.name_of(room)?.map(|name| name.to_string()));
        }
        rooms.sort_unstable();
        let login = if storage.has_feature(Feature::Activity) {
            storage.activity_record(id, ActivityRecord::Login)?.map(Millis)
        } else {
            None
        };
        let suspended = storage.is_suspended(id)?;
        let company = label_of(storage, id)?;
        let some = |rooms: &[String]| AccountOverview {
            name: name.to_string(),
            login,
            suspended,
            rooms: rooms.to_vec(),
            company: company.clone(),
        };
        // An account without rooms is listed too.
        listed.push(some(&rooms[..rooms.len().min(ROOMS_MAX)]));
        listed.extend(rooms.chunks(ROOMS_MAX).skip(1).map(some));
    }
    Ok(listed)
}

/// A change that an operator makes to an account or a room.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AccountChange {
    /// Creates an account with this password.
    Create(PasswordHash),
    /// Sets another password. Login tokens are revoked and connections logged out, because somebody else may know the old password.
    Password(PasswordHash),
    /// Deletes the account and its stored messages. No client can take its name.
    Close,
    /// Closes the account like [`AccountChange::Close`] if it still has this id, and succeeds without effect if that account is already
    /// deleted. It precedes the erasure of the account's messages, which must not affect another account of its name. Requires log format 12.
    CloseById(AccountId),
    /// Gives a room to the member with this name. Requires log format 12.
    Owner(Name),
    /// Deletes a room and its messages. Requires log format 1.
    EndRoom,
    /// Makes a room private, even if it has no owner who could. A restore writes it. Requires log format 21.
    MakePrivate,
    /// Suspends the account: nobody can log in to it, and it receives no direct messages, but it keeps its data. Requires log format 5.
    Suspend,
    /// Lifts a suspension. Requires log format 5.
    Resume,
    /// Makes the account an admin, or takes that role away. Requires log format 15.
    Admin(bool),
}

/// The log's word for a suspension. Like `resume` and `role`, it has no op number, because clients have no such request.
const SUSPEND: &str = "suspend";
const RESUME: &str = "resume";
const ROLE: &str = "role";
/// The setting of [`AccountChange::MakePrivate`], as an owner types it.
const PRIVATE: &str = "access|closed";

impl AccountChange {
    /// Writes the change for the log: the op of the matching client request, the name, and any password hash.
    pub(crate) fn write(&self, name: &Name, out: &mut impl Write) -> fmt::Result {
        match self {
            Self::Create(password) => write!(out, "{CREATE}|{name}|{}", password.as_str()),
            Self::Password(password) => write!(out, "{PASSWD}|{name}|{}", password.as_str()),
            Self::Close => write!(out, "{DELETE}|{name}"),
            Self::CloseById(id) => write!(out, "{DELETE}|{name}|{id}"),
            Self::Owner(owner) => write!(out, "{SET}|{name}|owner|{owner}"),
            Self::MakePrivate => write!(out, "{SET}|{name}|{PRIVATE}"),
            Self::EndRoom => write!(out, "{END}|{name}"),
            Self::Suspend => write!(out, "{SUSPEND}|{name}"),
            Self::Resume => write!(out, "{RESUME}|{name}"),
            Self::Admin(is_admin) => write!(out, "{ROLE}|{name}|{}", role_word(*is_admin)),
        }
    }

    /// Reads what [`AccountChange::write`] writes.
    pub(crate) fn parse(request: &str) -> Option<(Name, Self)> {
        let (op, args) = split_field(request)?;
        let (name, value) = split_field(args).map_or((args, None), |(name, value)| (name, Some(value)));
        let change = match (op, value) {
            (CREATE, Some(hash)) => Self::Create(PasswordHash::new(hash)?),
            (PASSWD, Some(hash)) => Self::Password(PasswordHash::new(hash)?),
            (DELETE, None) => Self::Close,
            (DELETE, Some(id)) => Self::CloseById(AccountId(number::parse(id)?)),
            (SUSPEND, None) => Self::Suspend,
            (RESUME, None) => Self::Resume,
            (ROLE, Some(role)) => Self::Admin([true, false].into_iter().find(|is_admin| role_word(*is_admin) == role)?),
            (END, None) => Self::EndRoom,
            (SET, Some(PRIVATE)) => Self::MakePrivate,
            (SET, Some(setting)) => Self::Owner(Name::from_log(setting.strip_prefix("owner|")?).ok()?),
            _ => return None,
        };
        let name = match change {
            Self::EndRoom | Self::Owner(_) | Self::MakePrivate => {
                Name::either_from_log(name).ok().filter(Name::is_room)?
            }
            _ => Name::from_log(name).ok()?,
        };
        Some((name, change))
    }
}
