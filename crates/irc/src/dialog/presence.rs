//! Tells the client who is online. An account that is offline is *away*, and stays in its rooms. One connection asks `who` for all.

use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Instant;

use super::Dialog;
use super::people::users;
use crate::caps::Caps;
use crate::exchange::{DriverAction, ReplyPart};
use crate::name_set::{NameSet, NameSetBuilder};
use crate::numerics::*;
use crate::shared::{MemberList, WhoRound};
use crate::writer::{Author, USER_AT_HOST};

pub(super) const AWAY: &str = "offline; messages wait";
/// The number of name lookups that are charged to the turn's budget as one step.
const NAMES_PER_STEP: usize = 16;

/// What the IRC client has been told about which other accounts are online.
#[derive(Debug, Default)]
pub(super) struct ReportedPresence {
    /// The last answer to `who` that this connection has processed.
    round: Rc<WhoRound>,
    /// The members of the account's rooms that the client was told are away.
    away: NameSet,
    /// Members that have joined since `round`. A client assumes that they are online.
    newcomers: NameSet,
    /// When the client was told the presence in a list of members, unless a later round has been compared with all members.
    listed_at: Option<Instant>,
    /// The names that the client watches with `MONITOR`, and whether each is online.
    pub(super) monitored: BTreeMap<String, bool>,
}

impl Dialog {
    /// Returns when the next `who` is due, or `None` if this client does not track presence.
    pub(super) fn who_at(&self, now: Instant) -> Option<Instant> {
        let watches = self.has(Caps::AWAY) || !self.presence.monitored.is_empty();
        watches.then(|| self.gateway_state.borrow().who_at.unwrap_or(now))
    }

    /// Sends `who` on behalf of all connections, unless another one has done so recently.
    pub(super) async fn refresh_presence(&mut self) {
        let now = self.now();
        let is_claimed = self.gateway_state.borrow_mut().claim_who(now);
        if is_claimed && let Ok(reply) = self.ask_for("who".to_owned(), ReplyPart::Whole).await {
            self.gateway_state.borrow_mut().publish(users(&reply).collect(), now);
            self.request_action(DriverAction::WakeAll);
        }
    }

    pub(super) fn has_new_round(&self) -> bool {
        !Rc::ptr_eq(&self.gateway_state.borrow().round, &self.presence.round)
    }

    /// Tells the IRC client who has come online or gone offline, according to the gateway's latest `who` request.
    pub(super) async fn send_presence_changes(&mut self) {
        let round = Rc::clone(&self.gateway_state.borrow().round);
        let before = std::mem::replace(&mut self.presence.round, Rc::clone(&round));
        // A round from before the client's last list would take it back in time.
        if self.has(Caps::AWAY) && round.asked_at >= self.presence.listed_at {
            let newcomers = std::mem::take(&mut self.presence.newcomers);
            if self.presence.listed_at.take().is_none() && round.number == before.number + 1 {
                for names in [&round.changed, &newcomers] {
                    let members = self.members_among(names).await;
                    self.send_away(&members, &round.online, false).await;
                }
            } else {
                for room in self.rooms.keys().cloned().collect::<Vec<_>>() {
                    let members = self.rooms[&room].members.clone();
                    self.send_away(&members, &round.online, false).await;
                }
            }
        }
        self.send_monitored(&round.online).await;
    }

    pub(super) fn shares_room(&self, name: &str) -> bool {
        self.rooms.values().any(|joined| joined.members.contains(name))
    }

    /// Returns those of `names` that share a room with the account.
    pub(super) async fn members_among(&self, names: &NameSet) -> NameSet {
        let mut found = NameSetBuilder::default();
        let mut lookups = 0;
        for name in names.iter() {
            if self.shares_room(name) {
                found.add(name);
            }
            lookups += self.rooms.len().max(1);
            while lookups >= NAMES_PER_STEP {
                self.take_step().await;
                lookups -= NAMES_PER_STEP;
            }
        }
        found.finish()
    }

    /// Sends `AWAY` for each of `members` whose presence differs from what the client was told. `known` lists the accounts that are away if
    /// `known_are_away`, and otherwise those that are online.
    async fn send_away(&mut self, members: &NameSet, known: &NameSet, known_are_away: bool) {
        let mut away = std::mem::take(&mut self.presence.away);
        let mut changed = NameSetBuilder::default();
        {
            let mut was_away = away.contains_ascending();
            let mut is_known = known.contains_ascending();
            for (at, name) in members.iter().enumerate() {
                if at % NAMES_PER_STEP == 0 {
                    self.take_step().await;
                }
                let is_away = is_known(name) == known_are_away;
                if was_away(name) != is_away && name != self.me {
                    self.wait_for_room().await;
                    self.out.line(Author::at(name, self.date()), &["AWAY"], is_away.then_some(AWAY));
                    changed.add(name);
                }
            }
        }
        away.toggle(&changed.finish());
        self.presence.away = away;
    }

    pub(super) async fn note_presence(&mut self, list: &MemberList) {
        if self.has(Caps::AWAY) {
            self.presence.listed_at = Some(self.now());
            self.send_away(&list.members, &list.offline, true).await;
        }
    }

    /// Records a new member of a room. The client assumes that the member is online, and the next `who` corrects that if needed.
    pub(super) fn note_newcomer(&mut self, name: &str) {
        if self.has(Caps::AWAY) {
            if self.presence.away.contains(name) {
                self.out.line(Author::at(name, self.date()), &["AWAY"], Some(AWAY));
            }
            // Otherwise all members are compared anyway.
            if self.presence.listed_at.is_none() {
                self.presence.newcomers.insert(name);
            }
        }
    }

    /// Forgets the presence of a member that has left a room, unless it shares another room with the account.
    pub(super) fn forget_presence(&mut self, name: &str) {
        if self.presence.away.contains(name) && !self.shares_room(name) {
            self.presence.away.remove(name);
        }
    }

    /// Forgets the presence of everyone who shares no room with the account. Call it after the account has left a room.
    pub(super) async fn prune_presence(&mut self) {
        self.presence.away = self.members_among(&self.presence.away).await;
    }

    pub(super) async fn send_monitored(&mut self, online: &NameSet) {
        let monitored = self.presence.monitored.iter();
        let changed = monitored.filter(|(name, was_online)| online.contains(name) != **was_online);
        self.send_status(&changed.map(|(name, _)| name.clone()).collect::<Vec<_>>(), online).await;
    }

    pub(super) async fn send_status(&mut self, names: &[String], online: &NameSet) {
        self.presence.monitored.extend(names.iter().map(|name| (name.clone(), online.contains(name))));
        let there = names.iter().filter(|name| online.contains(name));
        self.send_list(RPL_MONONLINE, &[], there.map(|name| ["", name, USER_AT_HOST]), ",").await;
        let gone = names.iter().filter(|name| !online.contains(name));
        self.send_list(RPL_MONOFFLINE, &[], gone.map(|name| ["", name, ""]), ",").await;
    }
}
