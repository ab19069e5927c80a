//! Group chats, the traits of accounts, and the people who have never logged in.

use super::{Index, Model, OrRefused, number};

impl Model {
    /// The names of the terminals' accounts contain no hyphens.
    pub(super) fn is_group(&self, room: u64, at: u64) -> bool {
        let names: Vec<&str> = self.rooms.name(room)[1..].split('-').collect();
        let is_older = |name: &&str| self.accounts_named(name).first().is_some_and(|first| *first < room);
        names.len() >= 3 && names.is_sorted() && names.iter().all(is_older) && !self.rooms.is_open(room, at)
    }

    pub(super) fn list_groups(&self, me: u64, now: u64) -> Vec<String> {
        let mut rooms =
            Vec::from_iter(self.rooms.names().into_iter().flat_map(|name| self.room_of_member_at(me, name, now)));
        rooms.sort_unstable();
        let mut lines = Vec::new();
        for room in rooms.into_iter().filter(|room| self.is_group(*room, now)) {
            let mut others =
                Vec::from_iter(self.rooms.members_at(room, now).filter(|one| *one != me).map(|one| self.name_of(one)));
            others.sort_unstable();
            lines.push(format!(
                "group|{}|{}|{}",
                self.rooms.name(room),
                others.len() + 1,
                others[..others.len().min(9)].join(" ")
            ));
        }
        lines.push(format!("ok|groups|{}", lines.len()));
        lines
    }

    /// Applies pairs of `account:time`.
    pub(super) fn record_logins(&mut self, index: u64, pairs: &str) {
        for (account, _) in pairs.split([',', ';']).filter_map(|pair| pair.split_once(':')) {
            let account = number(account);
            self.profile_mut(index, account).has_logged_in = true;
            self.revoke_links(index, |link| link.is_welcome && link.resets == Some(account));
        }
    }

    pub fn is_newcomer(&self, account: u64, at: u64) -> bool {
        let profile = self.accounts[&account].profile.at(at);
        let has_logged_in = profile.has_logged_in || self.tickets.had_any(account, at);
        !has_logged_in && !profile.is_bot && !self.is_program(account) && !self.rooms.was_suspended(account, at..at + 1)
    }

    pub(super) fn list_newcomers(&self, me: u64, after: &str, at: Index) -> OrRefused<Vec<String>> {
        let now = self.id_at(at);
        if !self.accounts[&me].profile.at(now).is_admin {
            return Err("FORBIDDEN");
        }
        let mut names = self.names(at);
        names.retain(|name| {
            *name > after && self.account(name, at).is_some_and(|account| self.is_newcomer(account, now))
        });
        Ok([self.list_people(&names, "", at), vec![format!("ok|admin|newcomers|{}|", names.len())]].concat())
    }

    pub(super) fn list_traits(&self, me: u64, names: &[&str], at: Index) -> Vec<String> {
        let now = self.id_at(at);
        let mut lines = Vec::new();
        for name in names {
            let word = match self.account(name, at) {
                Some(account) if self.accounts[&account].profile.at(now).is_bot => "bot",
                Some(account) if self.is_program(account) => "program",
                Some(account) if self.is_newcomer(account, now) && self.accounts[&me].profile.at(now).is_admin => {
                    "newcomer"
                }
                _ => continue,
            };
            lines.push(format!("traits|{name}|{word}"));
        }
        lines.push(format!("ok|traits|{}", lines.len()));
        lines
    }
}
