//! Decides what a restore would undo: the messages, accounts, passwords, suspensions, revocations and erasures that a replica has and the
//! backup lacks. Pure.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use chat::comma_separated;

use super::inventory::{Inventory, Message};

/// The most accounts that are named for one kind of change.
const NAMED_MAX: usize = 100;

/// A kind of change that a restore undoes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Kind {
    Message,
    Erasure,
    Account,
    Deletion,
    Password,
    Suspension,
    Revocation,
}

impl Kind {
    fn label(self) -> &'static str {
        match self {
            Self::Message => "new or edited messages",
            Self::Erasure => "erased messages",
            Self::Account => "new accounts",
            Self::Deletion => "closed accounts",
            Self::Password => "new passwords",
            Self::Suspension => "suspensions",
            Self::Revocation => "revoked devices, keys, roles or private rooms",
        }
    }
}

/// For each kind of change, their number and the accounts that they concern.
#[derive(Debug, Default)]
pub(crate) struct Losses(BTreeMap<Kind, (u64, BTreeSet<String>)>);

impl Losses {
    /// Compares a `replica` with the `backup`. A message that is older than `retention` is taken to have expired.
    pub fn between(replica: &Inventory, backup: &Inventory, retention: Option<Duration>) -> Self {
        let mut losses = Self::default();
        if replica.end.cluster == backup.end.cluster && replica.end.last <= backup.end.last {
            return losses;
        }
        let nothing = Inventory::default();
        let backup = if replica.end.origin == backup.end.origin { backup } else { &nothing };
        // What the replica lacks was removed there only if its log has had it.
        let shared = if replica.continues_backup { u64::MAX } else { last_shared_id(replica, backup) };
        losses.add_messages(replica, backup, shared, retention);
        losses.add_accounts(replica, backup, shared);
        losses
    }

    fn add_messages(&mut self, replica: &Inventory, backup: &Inventory, shared: u64, retention: Option<Duration>) {
        for message in &replica.messages {
            if find(backup, message).is_none_or(|saved| saved.text != message.text) {
                self.add(Kind::Message, sender(replica, message));
            }
        }
        for saved in backup.messages.iter().filter(|saved| saved.id <= shared) {
            let age = Duration::from_millis(replica.end.time.saturating_sub(saved.time));
            let has_expired = retention.is_some_and(|retention| age >= retention);
            let holders = find(replica, saved).map_or(0, |message| message.holders);
            if saved.holders & !holders != 0 && !has_expired {
                self.add(Kind::Erasure, sender(backup, saved));
            }
        }
    }

    fn add_accounts(&mut self, replica: &Inventory, backup: &Inventory, shared: u64) {
        for (id, account) in &replica.accounts {
            let name = Some(&*account.name);
            let Some(saved) = backup.accounts.get(id).filter(|saved| saved.name == account.name) else {
                self.add(Kind::Account, name);
                continue;
            };
            if account.password != saved.password {
                self.add(Kind::Password, name);
            }
            if account.is_suspended && !saved.is_suspended {
                self.add(Kind::Suspension, name);
            }
            for right in saved.rights.iter().filter(|right| right.since.unwrap_or(u64::MAX) <= shared) {
                if account.rights.iter().all(|kept| kept.fingerprint != right.fingerprint) {
                    self.add(Kind::Revocation, name);
                }
            }
        }
        for (_, saved) in backup.accounts.range(..=shared).filter(|(id, _)| !replica.accounts.contains_key(id)) {
            self.add(Kind::Deletion, Some(&saved.name));
        }
    }

    fn add(&mut self, kind: Kind, name: Option<&str>) {
        let (count, names) = self.0.entry(kind).or_default();
        *count += 1;
        names.extend(name.map(str::to_owned));
    }

    /// Adds those of another replica, which are mostly the same.
    pub fn merge(&mut self, other: Self) {
        for (kind, (other_count, other_names)) in other.0 {
            let (count, names) = self.0.entry(kind).or_default();
            *count = other_count.max(*count);
            names.extend(other_names);
        }
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn has(&self, kind: Kind) -> bool {
        self.0.contains_key(&kind)
    }

    /// Returns an indented line for each kind of change.
    pub fn describe(&self) -> String {
        let line = |(kind, (count, names)): (&Kind, &(u64, BTreeSet<String>))| {
            let more = (names.len() > NAMED_MAX).then(|| format!("and {} more", names.len() - NAMED_MAX));
            let names = comma_separated(names.iter().take(NAMED_MAX).chain(&more));
            let names = if names.is_empty() { names } else { format!(" ({names})") };
            format!("  {}: {count}{names}\n", kind.label())
        };
        self.0.iter().map(line).collect()
    }
}

/// Looks for the same message. After a restore, another one can have its id.
fn find<'a>(inventory: &'a Inventory, wanted: &Message) -> Option<&'a Message> {
    let position = inventory.messages.binary_search_by_key(&wanted.id, |message| message.id).ok()?;
    Some(&inventory.messages[position]).filter(|found| (found.time, found.sender) == (wanted.time, wanted.sender))
}

fn sender<'a>(inventory: &'a Inventory, message: &Message) -> Option<&'a str> {
    inventory.accounts.get(&message.sender).map(|account| &*account.name)
}

/// Returns the id of the newest message that both have, or 0. Their logs are equal at least up to there.
fn last_shared_id(replica: &Inventory, backup: &Inventory) -> u64 {
    replica.messages.iter().rfind(|message| find(backup, message).is_some()).map_or(0, |message| message.id)
}

#[cfg(test)]
pub(super) mod tests {
    use super::super::inventory::{Account, LogEnd, Right};
    use super::*;

    const DAY: u64 = 86_400_000;

    fn message(id: u64, time: u64) -> Message {
        Message { id, time, sender: 2, text: 7, holders: 0b11 }
    }

    /// The accounts ann and bob, of which ann has a ticket and has written two messages.
    pub fn backup() -> Inventory {
        let rights = vec![Right { since: Some(4), fingerprint: 44 }];
        let ann = Account { name: "ann".to_owned(), password: 1, rights, ..Account::default() };
        let bob = Account { name: "bob".to_owned(), ..Account::default() };
        Inventory {
            end: LogEnd { origin: 7, cluster: 7, last: 10, term: 1, time: 9 * DAY },
            continues_backup: true,
            accounts: [(2, ann), (3, bob)].into(),
            messages: vec![message(5, DAY), message(9, 9 * DAY)],
        }
    }

    /// A replica that has gone on from the backup, and has made this change.
    pub fn later(change: impl FnOnce(&mut Inventory)) -> Inventory {
        let mut replica = backup();
        replica.end.last = 20;
        change(&mut replica);
        replica
    }

    fn ann(inventory: &mut Inventory) -> &mut Account {
        inventory.accounts.get_mut(&2).expect("she exists")
    }

    fn undone(replica: &Inventory) -> String {
        Losses::between(replica, &backup(), None).describe().trim().to_owned()
    }

    #[test]
    fn each_kind_of_change_is_found_with_its_account() {
        type Case = (fn(&mut Inventory), &'static str);
        let cases: [Case; 12] = [
            (|_| {}, ""),
            (|it| it.messages.push(message(11, DAY)), "new or edited messages: 1 (ann)"),
            (|it| it.messages[0].text = 8, "new or edited messages: 1 (ann)"),
            (|it| it.messages.clear(), "erased messages: 2 (ann)"),
            (|it| it.messages[1].holders = 0b10, "erased messages: 1 (ann)"),
            (|it| drop(it.accounts.insert(12, it.accounts[&3].clone())), "new accounts: 1 (bob)"),
            (|it| drop(it.accounts.remove(&3)), "closed accounts: 1 (bob)"),
            (|it| ann(it).name = "amy".to_owned(), "new accounts: 1 (amy)"),
            (|it| ann(it).password = 2, "new passwords: 1 (ann)"),
            (|it| ann(it).is_suspended = true, "suspensions: 1 (ann)"),
            (|it| ann(it).rights.clear(), "revoked devices, keys, roles or private rooms: 1 (ann)"),
            (|it| ann(it).rights.push(Right { since: Some(12), fingerprint: 45 }), ""),
        ];
        for (change, expected) in cases {
            assert_eq!(undone(&later(change)), expected);
        }
    }

    #[test]
    fn a_suspension_that_the_backup_has_is_not_undone() {
        let mut saved = backup();
        ann(&mut saved).is_suspended = true;
        assert!(Losses::between(&later(|it| ann(it).is_suspended = true), &saved, None).is_empty());
    }

    #[test]
    fn the_message_of_a_closed_account_is_counted_without_a_name() {
        let replica = later(|it| it.messages.push(Message { sender: 9, ..message(11, DAY) }));
        assert_eq!(undone(&replica), "new or edited messages: 1");
    }

    #[test]
    fn a_message_that_has_expired_was_not_erased() {
        let replica = later(|it| it.messages.clear());
        let losses = Losses::between(&replica, &backup(), Some(Duration::from_millis(8 * DAY)));
        assert_eq!(losses.describe(), "  erased messages: 1 (ann)\n");
    }

    #[test]
    fn a_replica_that_is_behind_the_backup_has_nothing_new() {
        let behind = later(|it| {
            it.end.last = 8;
            it.messages = vec![message(7, DAY)];
            ann(it).password = 0;
        });
        assert_eq!(undone(&behind), "");
    }

    #[test]
    fn all_that_another_cluster_has_is_lost_however_old_and_an_empty_one_loses_nothing() {
        let mut other = later(|it| it.end = LogEnd { origin: 8, cluster: 8, last: 9, term: 1, time: 0 });
        assert_eq!(undone(&other), "new or edited messages: 2 (ann)\n  new accounts: 2 (ann, bob)");
        other.messages.clear();
        other.accounts.clear();
        assert_eq!(undone(&other), "");
    }

    #[test]
    fn what_a_cluster_from_an_older_backup_has_never_had_was_not_removed_there() {
        let mut restored = later(|it| {
            (it.end.cluster, it.continues_backup) = (9, false);
            it.messages.pop();
        });
        let mut newer = backup();
        ann(&mut newer).rights.extend([Some(8), None].map(|since| Right { since, fingerprint: 45 }));
        newer.accounts.insert(6, Account::default());
        assert!(Losses::between(&restored, &newer, None).is_empty());
        ann(&mut restored).rights.clear();
        restored.messages.push(message(9, 10 * DAY));
        let expected = "new or edited messages: 1 (ann)\n  revoked devices, keys, roles or private rooms: 1 (ann)";
        assert_eq!(undone(&restored), expected);
    }
}
