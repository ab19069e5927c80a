//! Passes typing notices on. Each second has a budget, and a notice that does not fit it is dropped.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use chat::{Audience, ConversationEvent, EventKind, MessageId, Millis, Name, TypingNotice};

use super::registry::Registry;
use crate::replica::context::Context;
use crate::wire::PeerLine;

const PERIOD: Duration = Duration::from_secs(1);
/// The most notices of one account in a period.
const NOTICES_MAX: usize = 5;
/// The most connections that are visited for one notice, and in a period.
const CONNECTIONS_MAX: usize = 200;
const WORK_MAX: usize = 5_000;
/// The work that is counted for a notice itself.
const WORK_PER_NOTICE: usize = 10;

/// What has been spent in the current period.
#[derive(Debug, Default)]
pub(crate) struct TypingRelay {
    ends: Option<Instant>,
    work: usize,
    notices: BTreeMap<Name, usize>,
}

impl TypingRelay {
    /// Passes the notice of a local session to this replica's sessions, and to its peers.
    pub fn announce(&mut self, cx: &mut Context, registry: &mut Registry, notice: &TypingNotice) {
        if !self.deliver(cx, registry, notice) {
            return;
        }
        for peer in cx.cluster.links.ids() {
            if !cx.cluster.is_silent(peer) {
                cx.send_to_peer(peer, PeerLine::Typing(Box::new(notice.clone())));
            }
        }
    }

    /// Passes a notice to this replica's sessions. Returns whether it has fitted the budget.
    pub fn deliver(&mut self, cx: &Context, registry: &mut Registry, notice: &TypingNotice) -> bool {
        let TypingNotice { by, is_active, root, audience } = notice;
        if !self.admit(by, cx.now.at) {
            return false;
        }
        let state = if *is_active { "active" } else { "done" };
        let event = ConversationEvent {
            at: MessageId(0),
            chat: if let Audience::Room(room, _) = audience { room } else { by }.clone(),
            time: Millis(cx.agreed_time()),
            what: EventKind::Typing,
            by: by.clone(),
            value: root.map_or_else(|| state.to_owned(), |root| format!("{state}|{root}")),
        };
        self.work += registry.push_typing(audience, &event.line(), CONNECTIONS_MAX);
        true
    }

    fn admit(&mut self, by: &Name, now: Instant) -> bool {
        if self.ends.is_none_or(|ends| ends <= now) {
            *self = Self { ends: Some(now + PERIOD), ..Self::default() };
        }
        if self.work >= WORK_MAX || self.notices.get(by) == Some(&NOTICES_MAX) {
            return false;
        }
        *self.notices.entry(by.clone()).or_default() += 1;
        self.work += WORK_PER_NOTICE;
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flood_of_notices_leaves_room_for_others_and_all_together_are_bounded() {
        let now = Instant::now();
        let mut relay = TypingRelay::default();
        let eve = Name::from_stored("eve");
        assert_eq!((0..10_000).filter(|_| relay.admit(&eve, now)).count(), NOTICES_MAX);
        let others = (0..10_000).filter(|number| relay.admit(&Name::from_stored(&format!("a{number}")), now)).count();
        assert_eq!(others, WORK_MAX / WORK_PER_NOTICE - NOTICES_MAX);
        assert!(relay.admit(&eve, now + PERIOD));
    }
}
