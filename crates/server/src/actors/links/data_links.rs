//! The data links, which the Replicator owns.

use std::time::Instant;

use actix::{AsyncContext, Handler};
use plainsong_consensus::ReplicaId;
use plainsong_replica::replica::events::Event;

use super::open_link::{LinkMessage, OpenLink};
use crate::actors::messages::AttachLink;
use crate::actors::replicator::Replicator;

impl Replicator {
    /// Closes the data link to a replica. Returns the event to report, or `None` if there is no link.
    pub(crate) fn cut(&mut self, id: ReplicaId) -> Option<Event> {
        self.links.remove(&id)?;
        self.shared.links.change(id, |link| link.data = None);
        Some(Event::LinkDown(id))
    }
}

impl Handler<AttachLink> for Replicator {
    type Result = ();

    fn handle(&mut self, attach: AttachLink, ctx: &mut Self::Context) {
        let who = attach.hello.who.clone();
        let id = who.member.id;
        // The other side has replaced the older connection, which may still seem to be up.
        if let Some(down) = self.cut(id) {
            self.handle_event(down, ctx);
        }
        log::info!("data link to replica {id} (boot {}) is up", who.run.boot);
        if self.duplicates.entry(id).or_default().on_link_up(who.run, Instant::now()) {
            let from = attach.stream.tcp().peer_addr();
            let from = from.map_or_else(|_| "an unknown address".to_owned(), |from| from.to_string());
            log::warn!("two processes run as replica {id}, one of them connects from {from}: stop one of them");
        }
        self.shared.links.change(id, |link| link.data = Some(who.run));
        self.links.insert(id, OpenLink::start(attach, ctx.address().recipient()));
        self.handle_event(Event::LinkUp(who), ctx);
    }
}

impl Handler<LinkMessage> for Replicator {
    type Result = ();

    fn handle(&mut self, message: LinkMessage, ctx: &mut Self::Context) {
        let id = message.member.id;
        if !self.links.get(&id).is_some_and(|link| link.is_source_of(&message)) {
            return;
        }
        if let Some(lines) = message.lines {
            self.handle_event(Event::Lines(message.member, lines), ctx);
        } else if let Some(down) = self.cut(id) {
            log::info!("data link to replica {id} is down");
            self.handle_event(down, ctx);
        }
    }
}
