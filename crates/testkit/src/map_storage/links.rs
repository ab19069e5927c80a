//! Keeps in memory the invitations and reset links.

use chat::{Link, LinkId, LinkStorage, TicketHash};

use super::{MapResult, MapStorage};

impl LinkStorage for MapStorage {
    fn link(&self, id: LinkId) -> MapResult<Option<Link>> {
        Ok(self.links.get(&id).cloned())
    }

    fn link_by_hash(&self, hash: &TicketHash) -> MapResult<Option<Link>> {
        Ok(self.links.values().find(|link| link.hash == *hash).cloned())
    }

    fn links(&self) -> MapResult<Vec<Link>> {
        Ok(self.links.values().cloned().collect())
    }

    fn set_link(&mut self, link: &Link) -> MapResult<()> {
        self.links.insert(link.id, link.clone());
        Ok(())
    }

    fn remove_link(&mut self, id: LinkId) -> MapResult<()> {
        self.links.remove(&id);
        Ok(())
    }
}
