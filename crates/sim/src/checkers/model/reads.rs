//! Queries of the model: what a read at a given index must return.

use std::collections::{BTreeMap, BTreeSet};

use super::{Account, HistoryMessage, InboxMessage, Index, Model, NEVER};

/// An account that searches, and whether it includes the public rooms that it has not joined.
#[derive(Clone, Copy)]
pub struct Searcher {
    pub account: u64,
    pub in_all_rooms: bool,
}

impl Model {
    /// Returns the account that had this name at an index.
    pub fn account(&self, name: &str, at: Index) -> Option<u64> {
        let now = self.id_at(at);
        let lived = |(id, owner): (&u64, &Account)| (owner.name == name && owner.deleted > now).then_some(*id);
        self.accounts.range(..=now).rev().find_map(lived)
    }

    /// Returns the names of all accounts at an index, sorted.
    pub fn names(&self, at: Index) -> Vec<&str> {
        let now = self.id_at(at);
        let lived = self.accounts.range(..=now).filter(|(_, owner)| owner.deleted > now);
        let mut names: Vec<&str> = lived.map(|(_, owner)| owner.name.as_str()).collect();
        names.sort_unstable();
        names
    }

    /// Returns the messages that an account has received and not erased, in order.
    pub fn received(&self, account: u64, at: Index) -> impl Iterator<Item = &InboxMessage> {
        let now = self.id_at(at);
        let mail = self.owner(account, at).into_iter().flat_map(|o| &o.mail);
        mail.take_while(move |mail| mail.id <= now).filter(move |mail| mail.erased > now)
    }

    /// Returns the direct messages that an account has sent or received and not erased, in order.
    pub fn past(&self, account: u64, at: Index) -> impl Iterator<Item = &HistoryMessage> {
        let now = self.id_at(at);
        let past = self.owner(account, at).into_iter().flat_map(|o| &o.past);
        past.take_while(move |past| past.id <= now).filter(move |past| past.erased > now)
    }

    /// Whether the account was given another password than the first.
    pub fn has_new_password(&self, account: u64) -> bool {
        self.accounts.get(&account).is_some_and(|owner| owner.passwords.len() > 1)
    }

    /// Returns the number of the request that set the account's password.
    pub fn password(&self, account: u64, at: Index) -> Option<&str> {
        let passwords = &self.owner(account, at)?.passwords;
        let now = self.id_at(at);
        passwords.iter().rev().find(|(since, _)| *since <= now).map(|(_, tag)| tag.as_str())
    }

    fn owner(&self, account: u64, at: Index) -> Option<&Account> {
        let now = self.id_at(at);
        self.accounts.get(&account).filter(|o| account <= now && o.deleted > now)
    }

    /// Returns the undelivered messages of an account.
    pub fn undelivered(&self, account: u64, at: Index) -> impl Iterator<Item = &InboxMessage> {
        let now = self.id_at(at);
        self.received(account, at).filter(move |mail| mail.delivered > now)
    }

    /// Returns the first message to an account after the message `id`.
    pub fn after(&self, account: u64, id: u64) -> Option<&InboxMessage> {
        let mail = &self.accounts.get(&account)?.mail;
        mail.get(mail.partition_point(|m| m.id <= id))
    }

    /// Takes the ids that were marked as delivered since the last call.
    pub fn take_marked(&mut self) -> Vec<u64> {
        std::mem::take(&mut self.marked)
    }

    /// Takes the messages that expired since the last call, each with its retention in seconds.
    pub fn take_expired(&mut self) -> Vec<(u64, u64)> {
        std::mem::take(&mut self.gone)
    }

    /// Returns the recipient of a direct message, and the message.
    pub fn mail(&self, id: u64) -> Option<(u64, &InboxMessage)> {
        let account = *self.recipients.get(&id)?;
        let mail = &self.accounts[&account].mail;
        Some((account, &mail[mail.binary_search_by_key(&id, |mail| mail.id).ok()?]))
    }

    /// All messages, also of deleted accounts.
    pub fn all_mail(&self) -> impl Iterator<Item = &InboxMessage> {
        self.accounts.values().flat_map(|owner| &owner.mail)
    }

    /// The name that an account has or had.
    pub fn name_of(&self, account: u64) -> &str {
        &self.accounts[&account].name
    }

    /// If a connection of the account may receive the message, returns its text and whether receiving it marks it as delivered.
    pub fn visible_message(&self, id: u64, account: Option<u64>) -> Option<(&str, bool)> {
        if let Some((recipient, mail)) = self.mail(id) {
            let right = account.is_none_or(|account| account == recipient || account == mail.from);
            return right.then_some((&mail.text, account.is_none_or(|account| account == recipient)));
        }
        let message = self.rooms.message(id)?;
        account.is_none_or(|account| self.rooms.was_member_for(account, message)).then_some((&message.text, false))
    }

    /// Every account that ever had the name.
    pub fn accounts_named(&self, name: &str) -> Vec<u64> {
        self.accounts.iter().filter(|(_, owner)| owner.name == name).map(|(id, _)| *id).collect()
    }

    /// Returns whether the account is deleted. An unknown account counts as deleted.
    pub fn is_deleted(&self, account: u64) -> bool {
        self.accounts.get(&account).is_none_or(|owner| owner.deleted != NEVER)
    }

    /// Returns every count of undelivered messages that an account had between two indexes.
    pub fn undelivered_counts(&self, account: u64, from: Index, to: Index) -> BTreeSet<usize> {
        let from = self.id_at(from);
        let to = self.id_at(to);
        let mut changes: BTreeMap<u64, i64> = BTreeMap::new();
        let mut count = 0;
        let Some(owner) = self.accounts.get(&account) else { return BTreeSet::new() };
        for mail in &owner.mail {
            for (at, change) in [(mail.id, 1), (mail.delivered.min(mail.erased), -1)] {
                if at <= from {
                    count += change;
                } else {
                    *changes.entry(at).or_default() += change;
                }
            }
        }
        let after = changes.range(..=to).scan(count, |count, (_, change)| {
            *count += change;
            Some(*count)
        });
        let all = std::iter::once(count).chain(after);
        all.map(|count| usize::try_from(count).expect("what waits no more had waited")).collect()
    }

    /// Every account of the name that lived at some time from one index to another.
    pub fn accounts_between(&self, name: &str, from: Index, to: Index) -> Vec<u64> {
        let from = self.id_at(from);
        let to = self.id_at(to);
        let lived = |(id, owner): (&u64, &Account)| (owner.name == name && owner.deleted > from).then_some(*id);
        self.accounts.range(..=to).filter_map(lived).collect()
    }

    /// Every account that exists after the last committed entry.
    pub fn living(&self) -> impl Iterator<Item = (&str, u64)> {
        self.living.iter().map(|(name, id)| (name.as_str(), *id))
    }

    /// Returns whether a search covers a room as of the id `at`.
    fn is_searched(&self, Searcher { account, in_all_rooms }: Searcher, room: &str, at: u64) -> bool {
        let is_visible = || self.rooms.named_at(room, at).is_some_and(|room| self.rooms.can_see(account, room, at));
        self.rooms.mark(account, room, at).is_some() || in_all_rooms && is_visible()
    }

    /// Returns the messages from a sender that an account can find. A search may read the rooms before the messages, so a room
    /// counts if it was also covered at `since`, or if `actual` has one of its messages.
    pub fn search_results(
        &self,
        searcher: Searcher,
        from: &str,
        at: Index,
        (since, actual): (Index, &[u64]),
    ) -> Vec<u64> {
        let account = searcher.account;
        let now = self.id_at(at);
        let since = self.id_at(since);
        let is_from = |sender: u64| self.name_of(sender) == from;
        let direct = self.past(account, at).map(|past| past.id);
        let mut ids: Vec<u64> =
            direct.filter(|id| self.mail(*id).is_some_and(|(_, mail)| is_from(mail.from))).collect();
        for room in self.rooms.names() {
            let is_in = |at| self.is_searched(searcher, room, at);
            let room_ids = || self.rooms.past(room, now).map(|message| message.id);
            if is_in(now) && (is_in(since) || room_ids().any(|id| actual.contains(&id))) {
                ids.extend(
                    room_ids().filter(|id| self.rooms.message(*id).is_some_and(|message| is_from(message.from))),
                );
            }
        }
        ids.sort_unstable();
        ids.dedup();
        ids
    }

    /// Returns the ids of the messages in the rooms that a search covers at `to`, but did not cover at some time since `from`.
    pub fn in_rooms_left_between(&self, searcher: Searcher, from: Index, to: Index) -> BTreeSet<u64> {
        let mut ids = BTreeSet::new();
        for room in self.rooms.names() {
            let is_in = |at| self.is_searched(searcher, room, self.id_at(Index(at)));
            if is_in(to.0) && !(from.0..to.0).all(is_in) {
                ids.extend(self.rooms.past(room, self.id_at(to)).map(|message| message.id));
            }
        }
        ids
    }
}
