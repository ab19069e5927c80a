//! Decides what a restore would undo: each difference between the inventories of a replica and a backup that the replica has made. Pure.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use chat::comma_separated;
use plainsong_storage::{Item, ItemKind};

use super::inventory::{Inventory, Message};

/// The most names that are shown for one kind of change. Monitors are all shown, because each needs its own repair.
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
    Resumption,
    Revocation,
    Room,
    RoomDeletion,
    MadePrivate,
    MadePublic,
    /// An item is new or changed, or it was removed and that is no revocation.
    Item(ItemKind),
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
            Self::Resumption => "resumed accounts",
            Self::Revocation | Self::Item(ItemKind::Ticket) => "revoked devices, keys, roles or private rooms",
            Self::Room => "new rooms",
            Self::RoomDeletion => "deleted rooms",
            Self::MadePrivate => "rooms made private",
            Self::MadePublic => "rooms made public",
            Self::Item(ItemKind::Key) => "new keys, whose monitors and programs are refused after the restore",
            Self::Item(ItemKind::Heartbeat) => "new, changed or removed heartbeats",
            Self::Item(ItemKind::Phone) => "new or changed phones",
            Self::Item(ItemKind::Subscription) => "new or ended push notifications",
            Self::Item(ItemKind::Role) => "new admins",
            Self::Item(ItemKind::FeedKey) => "new calendar keys",
            Self::Item(ItemKind::CompanyLink) => "links to the company login",
            Self::Item(ItemKind::Link) => "new invitations or reset links",
            Self::Item(ItemKind::Membership) => "joined or left rooms",
            Self::Item(ItemKind::MemberRecord) => "rules on who may be added to a room, or inherit it",
            Self::Item(ItemKind::RoomSetting) => "room settings",
            Self::Item(ItemKind::Schedule) => "on-call settings, maintenance or absences",
            Self::Item(ItemKind::Answer) => "acknowledged, escalated or resolved incidents",
            Self::Item(ItemKind::Block) => "blocks",
            Self::Item(ItemKind::Level) => "notification settings",
            Self::Item(ItemKind::Profile) => "profiles",
            Self::Item(ItemKind::Reaction) => "reactions",
            Self::Item(ItemKind::Pin) => "pins",
            Self::Item(ItemKind::Followers) => "followed threads",
            Self::Item(ItemKind::Bookmark) => "stars, saved messages or reminders",
            Self::Item(ItemKind::Import) => "imports",
            Self::Item(ItemKind::Other) => "other changes",
        }
    }
}

/// A replica beside a backup. Where their logs have parted, a difference may be a change that only the backup has made. It counts unless
/// the entry that has created the thing shows that.
struct Comparison<'a> {
    replica: &'a Inventory,
    backup: &'a Inventory,
    /// An id up to which the logs are equal, unless the replica continues the backup.
    parted_after: Option<u64>,
}

impl Comparison<'_> {
    /// Returns whether the replica has added a thing that only it has. `since` is the entry that has created it, or 0.
    fn is_added(&self, since: u64) -> bool {
        since == 0 || self.parted_after.is_none_or(|shared| since > shared)
    }

    /// Returns whether the replica has removed a thing that only the backup has.
    fn is_removed(&self, since: u64) -> bool {
        self.parted_after.is_none_or(|shared| since <= shared)
    }

    /// Returns the kind of change that the absence of the backup's item is, unless it is none, or follows from another.
    fn removal_of(&self, saved: &Item) -> Option<Kind> {
        let Self { replica, backup, .. } = self;
        let is_gone = |id| backup.name_of(id).is_some() && replica.name_of(id).is_none();
        let goes_with_another = is_gone(saved.owner)
            || is_gone(saved.room)
            || saved.message != 0 && replica.message(saved.message).is_none();
        let has_lapsed = saved.lapses.is_some_and(|time| time <= replica.history.end.time)
            || saved.kind == ItemKind::Subscription && replica.lapsed_subscriptions.binary_search(&saved.since).is_ok();
        if goes_with_another || has_lapsed || !self.is_removed(saved.since) {
            return None;
        }
        let is_right = match saved.kind {
            ItemKind::Ticket | ItemKind::Key | ItemKind::FeedKey | ItemKind::Phone | ItemKind::Role => true,
            ItemKind::Membership => replica.rooms.get(&saved.room).is_some_and(|room| room.is_private),
            _ => false,
        };
        Some(if is_right { Kind::Revocation } else { Kind::Item(saved.kind) })
    }

    /// Returns whether an item that only the replica has would be missed.
    fn is_missed(&self, item: &Item) -> bool {
        let is_harmless = match item.kind {
            // Its owner logs in again.
            ItemKind::Ticket => true,
            // The incident goes too, and counts unless the cluster has opened it.
            ItemKind::Answer => self.replica.message(item.message).is_none_or(|it| find(self.backup, it).is_none()),
            _ => false,
        };
        !is_harmless && self.is_added(item.since)
    }
}

/// For each kind of change, their number and the accounts, rooms or monitors that they concern.
#[derive(Debug, Default)]
pub(crate) struct Losses(BTreeMap<Kind, (u64, BTreeSet<String>)>);

impl Losses {
    /// Compares a `replica` with a `backup` that does not cover its history. A message that is older than `retention` is taken to have
    /// expired.
    pub fn between(replica: &Inventory, backup: &Inventory, retention: Option<Duration>) -> Self {
        let nothing = Inventory::default();
        let backup = if replica.history.end.origin == backup.history.end.origin { backup } else { &nothing };
        let parted_after = (!replica.history.continues_backup).then(|| last_shared_id(replica, backup));
        let comparison = Comparison { replica, backup, parted_after };
        let mut losses = Self::default();
        losses.add_messages(&comparison, retention);
        losses.add_accounts(&comparison);
        losses.add_rooms(&comparison);
        losses.add_items(&comparison);
        losses
    }

    fn add_messages(&mut self, comparison: &Comparison<'_>, retention: Option<Duration>) {
        let Comparison { replica, backup, .. } = comparison;
        for message in replica.messages.iter().filter(|message| !message.is_automatic) {
            if find(backup, message).map_or_else(|| comparison.is_added(message.id), |saved| saved.text != message.text)
            {
                self.add(Kind::Message, replica.name_of(message.sender));
            }
        }
        for saved in backup.messages.iter().filter(|saved| comparison.is_removed(saved.id)) {
            let age = Duration::from_millis(replica.history.end.time.saturating_sub(saved.time));
            let has_expired = retention.is_some_and(|retention| age >= retention);
            let holders = find(replica, saved).map_or(0, |message| message.holders);
            if saved.holders & !holders != 0 && !has_expired {
                self.add(Kind::Erasure, backup.name_of(saved.sender));
            }
        }
    }

    fn add_accounts(&mut self, comparison: &Comparison<'_>) {
        let Comparison { replica, backup, .. } = comparison;
        for (id, account) in &replica.accounts {
            let name = Some(&*account.name);
            let Some(saved) = backup.accounts.get(id).filter(|saved| saved.name == account.name) else {
                if comparison.is_added(*id) {
                    self.add(Kind::Account, name);
                }
                continue;
            };
            if account.password != saved.password {
                self.add(Kind::Password, name);
            }
            if account.is_suspended != saved.is_suspended {
                self.add(if account.is_suspended { Kind::Suspension } else { Kind::Resumption }, name);
            }
        }
        for (id, saved) in &backup.accounts {
            if !replica.accounts.contains_key(id) && comparison.is_removed(*id) {
                self.add(Kind::Deletion, Some(&saved.name));
            }
        }
    }

    fn add_rooms(&mut self, comparison: &Comparison<'_>) {
        let Comparison { replica, backup, .. } = comparison;
        for (id, room) in &replica.rooms {
            match backup.rooms.get(id).filter(|saved| saved.name == room.name) {
                None if comparison.is_added(*id) => self.add(Kind::Room, Some(&room.name)),
                Some(saved) if saved.is_private != room.is_private => {
                    self.add(if room.is_private { Kind::MadePrivate } else { Kind::MadePublic }, Some(&room.name));
                }
                _ => {}
            }
        }
        for (id, saved) in &backup.rooms {
            if !replica.rooms.contains_key(id) && comparison.is_removed(*id) {
                self.add(Kind::RoomDeletion, Some(&saved.name));
            }
        }
    }

    fn add_items(&mut self, comparison: &Comparison<'_>) {
        let Comparison { replica, backup, .. } = comparison;
        for item in &replica.items {
            if backup.item(item).map_or_else(|| comparison.is_missed(item), |saved| saved.value != item.value) {
                self.add(Kind::Item(item.kind), describe_item(replica, item).as_deref());
            }
        }
        for saved in backup.items.iter().filter(|saved| replica.item(saved).is_none()) {
            if let Some(kind) = comparison.removal_of(saved) {
                self.add(kind, describe_item(backup, saved).as_deref());
            }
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

    pub fn remove(&mut self, kind: Kind) {
        self.0.remove(&kind);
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
            let is_monitor = matches!(kind, Kind::Item(ItemKind::Key | ItemKind::Heartbeat));
            let shown = if is_monitor { names.len() } else { NAMED_MAX };
            let more = (names.len() > shown).then(|| format!("and {} more", names.len() - shown));
            let names = comma_separated(names.iter().take(shown).chain(&more));
            let names = if names.is_empty() { names } else { format!(" ({names})") };
            format!("  {}: {count}{names}\n", kind.label())
        };
        self.0.iter().map(line).collect()
    }
}

/// Looks for the same message. After a restore, another one can have its id.
fn find<'a>(inventory: &'a Inventory, wanted: &Message) -> Option<&'a Message> {
    inventory.message(wanted.id).filter(|found| (found.time, found.sender) == (wanted.time, wanted.sender))
}

/// Says whose an item is, as in `ann`, `#ops` or `grafana in #ops`.
fn describe_item(inventory: &Inventory, item: &Item) -> Option<String> {
    match (item.name.as_deref().or_else(|| inventory.name_of(item.owner)), inventory.name_of(item.room)) {
        (Some(name), Some(room)) => Some(format!("{name} in {room}")),
        (name, room) => name.or(room).map(str::to_owned),
    }
}

/// Returns the id of the newest message that both have, or 0. Their logs are equal at least up to there.
fn last_shared_id(replica: &Inventory, backup: &Inventory) -> u64 {
    replica.messages.iter().rfind(|message| find(backup, message).is_some()).map_or(0, |message| message.id)
}

#[cfg(test)]
pub(super) mod tests {
    use super::super::history::{EntryId, History};
    use super::super::inventory::{Account, LogEnd, Room};
    use super::*;

    const DAY: u64 = 86_400_000;

    fn message(id: u64, time: u64) -> Message {
        Message { id, time, sender: 2, text: 7, holders: 0b11, is_automatic: false }
    }

    fn item(kind: ItemKind, since: u64) -> Item {
        Item { owner: 2, since, key: since, ..Item::new(kind, "", "") }
    }

    /// The accounts ann and bob, of which ann has a ticket and has written two messages.
    pub fn backup() -> Inventory {
        let ann = Account { name: "ann".to_owned(), password: 1, ..Account::default() };
        let bob = Account { name: "bob".to_owned(), ..Account::default() };
        let end = LogEnd { origin: 7, cluster: 7, last: 10, term: 1, time: 9 * DAY };
        Inventory {
            history: History { end, continues_backup: true, last_request: EntryId::default() },
            accounts: [(2, ann), (3, bob)].into(),
            messages: vec![message(5, DAY), message(9, 9 * DAY)],
            items: vec![item(ItemKind::Ticket, 4)],
            ..Inventory::default()
        }
    }

    /// A replica that has gone on from the backup, and has made this change.
    pub fn later(change: impl FnOnce(&mut Inventory)) -> Inventory {
        let mut replica = backup();
        (replica.history.end.last, replica.history.last_request.index) = (20, 20);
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
            (|it| it.items.clear(), "revoked devices, keys, roles or private rooms: 1 (ann)"),
            (|it| it.items.push(item(ItemKind::Ticket, 12)), ""),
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
    fn all_monitors_are_named_and_only_the_first_accounts() {
        let replica = later(|it| {
            it.items = [ItemKind::Heartbeat, ItemKind::Block]
                .into_iter()
                .flat_map(|kind| (100..250).map(move |n| Item { name: Some(n.to_string().into()), ..item(kind, n) }))
                .collect();
        });
        let undone = undone(&replica);
        assert!(undone.contains("248, 249)\n  blocks: 150 (100,") && undone.ends_with("199, and 50 more)"), "{undone}");
    }

    #[test]
    fn all_that_another_cluster_has_is_lost_however_old_and_an_empty_one_loses_nothing() {
        let mut other = later(|it| (it.history.end.origin, it.history.continues_backup) = (8, false));
        assert_eq!(undone(&other), "new or edited messages: 2 (ann)\n  new accounts: 2 (ann, bob)");
        other.messages.clear();
        other.accounts.clear();
        assert_eq!(undone(&other), "");
    }

    /// A cluster that was restored from an older backup, which ends with the message 5.
    fn restored() -> Inventory {
        later(|it| {
            (it.history.end.cluster, it.history.continues_backup) = (9, false);
            it.messages.pop();
        })
    }

    #[test]
    fn what_a_cluster_from_an_older_backup_has_never_had_was_not_removed_there() {
        let mut restored = restored();
        let mut newer = backup();
        newer.items.push(item(ItemKind::Ticket, 8));
        newer.accounts.insert(6, Account::default());
        newer.rooms.insert(7, Room { name: "#new".to_owned(), is_private: false });
        assert!(Losses::between(&restored, &newer, None).is_empty());
        restored.items.clear();
        restored.messages.push(message(9, 10 * DAY));
        let expected = "new or edited messages: 1 (ann)\n  revoked devices, keys, roles or private rooms: 1 (ann)";
        assert_eq!(undone(&restored), expected);
    }

    #[test]
    fn what_a_newer_backup_has_removed_was_not_added_by_a_cluster_from_an_older_one() {
        let mut restored = restored();
        restored.messages.insert(0, message(4, DAY));
        restored.accounts.insert(1, Account::default());
        restored.rooms.insert(4, Room { name: "#old".to_owned(), is_private: false });
        restored.items.push(item(ItemKind::Reaction, 5));
        assert_eq!(undone(&restored), "");
        // Nothing shows which of the two has changed a block.
        restored.items.insert(1, item(ItemKind::Block, 0));
        assert_eq!(undone(&restored), "blocks: 1 (ann)");
    }
}
