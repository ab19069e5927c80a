//! Stores in SQLite the invitations and reset links.

use chat::{AccountId, Feature, Link, LinkId, LinkPurpose, LinkStorage, Millis, StorageBase as _, TicketHash};
use rusqlite::Params;

use crate::db;
use crate::error::StorageError;
use crate::number::Num;
use crate::state::StateStore;
use crate::state::tables::catalog::LINKS;
use crate::state::tables::rows::damaged;

/// The `rooms` of a welcome link, which tell it from a reset link.
const WELCOME: &str = "welcome";
/// The `rooms` of the link for the first admin, which tell it from an invitation.
pub(in crate::state) const FIRST_ADMIN: &str = "admin";

/// Converts a row into a link. An invitation has 0 as its `reset_account`, and spaces separate the ids of its `rooms`.
fn link([id, creator, expires, uses_left, revoked, reset_account]: [u64; 6], [hash, rooms]: [&str; 2]) -> Option<Link> {
    let purpose = if rooms == FIRST_ADMIN {
        LinkPurpose::FirstAdmin
    } else if reset_account == 0 {
        LinkPurpose::Invitation(
            rooms.split_whitespace().map(|id| id.parse().ok().map(AccountId)).collect::<Option<_>>()?,
        )
    } else if rooms == WELCOME {
        LinkPurpose::Welcome(AccountId(reset_account))
    } else {
        LinkPurpose::Reset(AccountId(reset_account))
    };
    Some(Link {
        id: LinkId(id),
        hash: TicketHash::parse(hash)?,
        creator: AccountId(creator),
        expires: Millis(expires),
        uses_left,
        is_revoked: revoked == 1,
        purpose,
    })
}

impl LinkStorage for StateStore {
    fn link(&self, id: LinkId) -> Result<Option<Link>, StorageError> {
        Ok(self.links_where("WHERE id = ?1", [Num::bound(id.0)])?.pop())
    }

    fn link_by_hash(&self, hash: &TicketHash) -> Result<Option<Link>, StorageError> {
        let found =
            self.links_where("INDEXED BY link_hashes WHERE hash = ?1 ORDER BY id LIMIT 1", [hash.to_string()])?.pop();
        // The index has no checksum, so a damaged one must not lead to another link.
        match found {
            Some(link) if link.hash != *hash => Err(damaged(format!("link {} is found under another hash", link.id))),
            found => Ok(found),
        }
    }

    fn links(&self) -> Result<Vec<Link>, StorageError> {
        self.links_where("ORDER BY id", [])
    }

    fn set_link(&mut self, link: &Link) -> Result<(), StorageError> {
        let (reset_account, rooms) = match &link.purpose {
            LinkPurpose::Invitation(rooms) => (0, rooms.iter().map(AccountId::to_string).collect()),
            LinkPurpose::Reset(account) => (account.0, Vec::new()),
            LinkPurpose::Welcome(account) => (account.0, vec![WELCOME.to_owned()]),
            LinkPurpose::FirstAdmin => (0, vec![FIRST_ADMIN.to_owned()]),
        };
        let numbers =
            [link.id.0, link.creator.0, link.expires.0, link.uses_left, link.is_revoked.into(), reset_account];
        LINKS.put(self.writer(), numbers, [&link.hash.to_string(), &rooms.join(" ")])
    }

    fn remove_link(&mut self, id: LinkId) -> Result<(), StorageError> {
        db::execute(self.writer(), "DELETE FROM links WHERE id = ?1", [Num(id.0)])
    }
}

impl StateStore {
    /// Returns the links that the SQL clause `which` selects.
    fn links_where(&self, which: &str, params: impl Params) -> Result<Vec<Link>, StorageError> {
        if !self.has_feature(Feature::Links) {
            return Ok(Vec::new());
        }
        let found: Option<Vec<Link>> = LINKS.all(&self.conn, which, params, link)?.into_iter().collect();
        found.ok_or_else(|| damaged("a link cannot be read"))
    }
}
