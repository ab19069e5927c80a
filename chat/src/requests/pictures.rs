//! Stores and removes the pictures of accounts. A picture is longer than a client's line may be, so only the web port asks for that.
//!
//! Unlike an attached file, a picture is small enough to be in the log and in the account's rows. So it is replicated, backed up and erased
//! like any other setting, and retention never sees it.

use std::fmt::{self, Write};

use crate::core::context::{ApplyContext, OrRefused, Refused};
use crate::core::outcome::Outcome;
use crate::core::quota::Quota;
use crate::core::rights::require_admin;
use crate::core::rule::{ChangeKind, Cost, Rule};
use crate::grammar::field::given;
use crate::grammar::{ErrCode, OkLine, Refusal, numbers, split_field};
use crate::storage::encoding::encode_fields;
use crate::storage::{Encoding, Row, Storage};
use crate::types::{AccountId, FileHash, Name, Picture, Principal};

/// The length of a [`Part`] in base64. SQLite moves the rest of a longer row to other pages, and reads those whenever a search for any
/// row of any account passes it.
const PART_BYTES: usize = 896;
const PARTS_MAX: usize = Picture::PRINTED_BYTES_MAX.div_ceil(PART_BYTES);

/// The row that says that an account has a picture.
struct Summary {
    hash: FileHash,
    parts: u64,
}

/// A piece of a picture in base64. Its key counts from 0.
struct Part(String);

encode_fields! { Summary { hash, parts } }

impl Row for Summary {
    const TABLE: &'static str = "pictures";
    type Owner = AccountId;
    type Key = ();
}

impl Row for Part {
    const TABLE: &'static str = "picture_parts";
    type Owner = AccountId;
    type Key = u64;
}

impl Encoding for Part {
    fn encode(&self, out: &mut String) {
        out.extend([&self.0, " "]);
    }

    fn decode(rest: &mut &str) -> Option<Self> {
        let (word, after) = rest.split_once(' ')?;
        *rest = after;
        Some(Self(word.to_owned()))
    }
}

impl Encoding for FileHash {
    fn encode(&self, out: &mut String) {
        Part(self.to_string()).encode(out);
    }

    fn decode(rest: &mut &str) -> Option<Self> {
        Self::parse(&Part::decode(rest)?.0)
    }
}

/// Returns the hash of an account's picture, if it has one.
pub(crate) fn picture_hash<S: Storage>(storage: &S, account: AccountId) -> Result<Option<FileHash>, S::Error> {
    Ok(storage.row::<Summary>(account, &())?.map(|summary| summary.hash))
}

fn count_parts<S: Storage>(storage: &S, account: AccountId) -> Result<u64, S::Error> {
    Ok(storage.row::<Summary>(account, &())?.map_or(0, |summary| summary.parts))
}

/// Returns an account's picture in base64, in pieces that each fit into a line. There are none if it has no picture.
pub fn picture_parts<S: Storage>(storage: &S, account: AccountId) -> Result<Vec<String>, S::Error> {
    let mut parts = Vec::new();
    for number in 0..count_parts(storage, account)? {
        parts.extend(storage.row::<Part>(account, &number)?.map(|part| part.0));
    }
    Ok(parts)
}

/// A request to set the picture of the account `name`, or to remove it. `Display` prints `picture|<name>|<base64, or nothing>`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PictureChange {
    /// The account.
    pub name: Name,
    /// Its new picture, or `None` to remove the present one.
    pub picture: Option<Picture>,
}

impl PictureChange {
    /// Parses what `Display` prints.
    pub fn parse(printed: &str) -> Option<Self> {
        let (name, picture) = split_field(printed.strip_prefix("picture|")?)?;
        let picture = match given(picture) {
            Some(printed) => Some(Picture::parse(printed)?),
            None => None,
        };
        Some(Self { name: Name::from_log(name).ok()?, picture })
    }

    /// Returns the account whose picture changes, if `me` may change it.
    fn owner<S: Storage>(&self, storage: &S, me: &Principal) -> OrRefused<AccountId, S> {
        if self.name == me.name {
            return Ok(me.id);
        }
        if self.picture.is_some() {
            return Err(Refused(ErrCode::Forbidden));
        }
        require_admin(storage, me.id)?;
        storage.account_id(&self.name)?.ok_or(Refused(ErrCode::NoSuchUser))
    }
}

impl fmt::Display for PictureChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "picture|{}|", self.name)?;
        self.picture.iter().try_for_each(|picture| picture.fmt(f))
    }
}

impl Rule for PictureChange {
    const KIND: ChangeKind = ChangeKind::Choice;

    fn read(op: &str, args: &str) -> Option<Self> {
        if op == numbers::PROFILE { Self::parse(args) } else { None }
    }

    fn write(&self, out: &mut impl Write) -> fmt::Result {
        write!(out, "{}|{self}", numbers::PROFILE)
    }

    fn check<S: Storage>(&self, storage: &S, _: &Quota, me: &Principal) -> OrRefused<(), S> {
        self.owner(storage, me).map(drop)
    }

    fn apply<S: Storage>(
        &self,
        storage: &mut S,
        me: &Principal,
        entry: &mut ApplyContext<'_>,
    ) -> OrRefused<Outcome, S> {
        let owner = self.owner(storage, me)?;
        for number in 0..count_parts(storage, owner)? {
            storage.remove_row::<Part>(owner, &number)?;
        }
        match &self.picture {
            Some(picture) => store(storage, owner, entry.index, picture)?,
            None => storage.remove_row::<Summary>(owner, &())?,
        }
        entry.notify_of_profile(&Principal { name: self.name.clone(), id: owner }, &me.name, "picture");
        Ok(Outcome::Noted)
    }

    fn refusal(&self, code: ErrCode) -> Refusal {
        match code {
            ErrCode::Forbidden => {
                Refusal::new(code, "only the account itself can choose its picture; an admin can also remove it")
            }
            _ => Refusal::about(code, self.name.as_str()),
        }
    }

    fn answer(&self, outcome: &Outcome) -> Option<OkLine<'_>> {
        (*outcome == Outcome::Noted).then_some(OkLine::Picture)
    }

    fn concerns(&self, name: &Name) -> bool {
        self.name == *name
    }

    fn cost(&self) -> Cost {
        Cost::PerRow(2 * PARTS_MAX)
    }
}

fn store<S: Storage>(storage: &mut S, owner: AccountId, version: u64, picture: &Picture) -> Result<(), S::Error> {
    let mut parts = 0;
    for piece in picture.to_string().as_bytes().chunks(PART_BYTES) {
        storage.set_row(owner, &parts, version, &Part(String::from_utf8_lossy(piece).into_owned()))?;
        parts += 1;
    }
    storage.set_row(owner, &(), version, &Summary { hash: picture.hash(), parts })
}
