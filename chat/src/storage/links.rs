//! The storage of invitations and reset links.

use super::StorageBase;
use crate::types::{Link, LinkId, TicketHash};

/// Stores the links that admins have created. Before log format 15 there are none, and none can be stored.
pub trait LinkStorage: StorageBase {
    /// Returns the link with this id.
    fn link(&self, id: LinkId) -> Result<Option<Link>, Self::Error>;

    /// Returns the oldest link whose token has this hash.
    fn link_by_hash(&self, hash: &TicketHash) -> Result<Option<Link>, Self::Error>;

    /// Returns all stored links, the oldest first. The rules keep at most [`STORED_LINKS_MAX`](crate::limits::STORED_LINKS_MAX).
    fn links(&self) -> Result<Vec<Link>, Self::Error>;

    /// Stores a new link, or the changes of one.
    fn set_link(&mut self, link: &Link) -> Result<(), Self::Error>;

    /// Removes a link.
    fn remove_link(&mut self, id: LinkId) -> Result<(), Self::Error>;
}
