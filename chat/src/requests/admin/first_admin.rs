//! The link with which the operator lets somebody become the first admin.
//!
//! At most one such link is valid, and only while no account is an admin: a newer link revokes it, and so does every grant of the role. So
//! it stays dead even if that admin is removed again.

use crate::core::context::{ApplyContext, OrRefused, Refused};
use crate::core::outcome::Outcome;
use crate::grammar::{ErrCode, Millis};
use crate::limits::{FIRST_ADMIN_LINK_MILLIS, STORED_LINKS_MAX};
use crate::storage::{OPERATOR, Storage};
use crate::types::{Link, LinkId, LinkPurpose, TicketHash};

/// Why the operator gets no link.
pub(crate) const HAS_ADMIN: &str = "the cluster has an admin already; `plainsong account list --admin` names the admins, and \
    `plainsong account create NAME --admin` adds one";

impl ApplyContext<'_> {
    /// Stores the link whose token has this hash. A repeat changes nothing, so the entry needs no idempotency key.
    pub(crate) fn create_first_admin_link<S: Storage>(
        &self,
        storage: &mut S,
        hash: TicketHash,
    ) -> OrRefused<Outcome, S> {
        if !storage.admins()?.is_empty() {
            return Err(Refused(ErrCode::Forbidden));
        }
        if storage.link_by_hash(&hash)?.is_some() {
            return Ok(Outcome::Noted);
        }
        self.revoke_first_admin_link(storage)?;
        // Without an admin, all stored links have ended.
        let stored = storage.links()?;
        if stored.len() >= STORED_LINKS_MAX {
            storage.remove_link(stored[0].id)?;
        }
        storage.set_link(&Link {
            id: LinkId(self.index),
            hash,
            creator: OPERATOR,
            expires: Millis(self.time.0.saturating_add(FIRST_ADMIN_LINK_MILLIS)),
            uses_left: 1,
            is_revoked: false,
            purpose: LinkPurpose::FirstAdmin,
        })?;
        Ok(Outcome::Noted)
    }

    pub(super) fn revoke_first_admin_link<S: Storage>(&self, storage: &mut S) -> Result<(), S::Error> {
        self.revoke_links(storage, |link| link.purpose == LinkPurpose::FirstAdmin)
    }
}
