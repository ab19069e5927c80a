//! How log and state can change after version 0.2.0.
//!
//! A release may add kinds of entries, and the tables that they need. Each such addition is a numbered *format*: 1 for the first one, and
//! so on ([`Format`]). An entry of a new kind may follow only after the entry `allow|<format>`. The leader writes that entry when every
//! voter has reported that it can read the format (`replica::cluster::formats`). The state creates the tables of a format when it applies
//! that entry. So
//! - before the first use of a format, each replica can return to the previous release: neither log nor state contains anything new;
//! - afterwards, the log says in one place what a build must support.
//!
//! A cluster that is new has no previous release: its founding record allows what all founders read.
//!
//! # To add a kind of entry
//! 1. Add the SQL for its tables to `STEPS`.
//! 2. Let `needs` return the new number for the new command. Until the format is allowed, such a request is refused.
//!
//! A format can also change the rules for requests that exist already: they ask for [`chat::StorageBase::format_version`]. Then `wants` returns the
//! number. Until the format is allowed, such a request has the effect that it had before.
//!
//! | format | adds |
//! |---|---|
//! | 1 | who created a room or added a member, departures, reserved names; an operator deletes a room; password fingerprints |
//! | 2 | edits, reactions, replies and mentions; what an account chooses: which messages alert it, and who can write to it |
//! | 3 | a founding record with the format that all founders read: a new cluster has no release to go back to |
//! | 4 | files that go with messages |
//! | 5 | an operator suspends an account; logins, and which accounts are away |
//! | 6 | a choice that first removes blocks of deleted accounts |
//! | 7 | subscriptions to Web Push, the key for it, and what was pushed |
//! | 8 | a sender takes a message back; a room is offered to its next member |
//! | 9 | the retention removes only what was delivered, or sent to a room, while it was in force |
//! | 10 | a member declines to inherit a room; the owner of a private room adds an account again; no mention of an account that blocks the sender |
//! | 11 | on-call paging: rotations, overrides, incidents and job heartbeats |
//! | 12 | an operator erases messages, and gives a room to another owner |
//! | 13 | the `forget` entry |
//! | 14 | the records of an import |
//! | 15 | profiles, admins, links and pins; members set a topic; `@here` passes over an account of that name outside the room |
//! | 16 | results of pages, notices, handoffs, holds, overflow incidents, flapping, copies of notifications; tickets with a subscription are evicted last; safeguards for abandoned rooms, heirs and links; traces of imports; imported bots, welcome links, accepted invitations, the default level of group chats; contacts; integration keys; archives and severities of incidents, and requests for several |
//!
//! The effect of an entry on the state, and the printed form of its outcome, never change: replicas compare digests of it. A released
//! format never changes either.

use std::sync::OnceLock;

use chat::{
    AccountChange, Change, ChoiceRequest, Command, ImportStep, LinkRequest, MessageChange, MessageExtras, RoomChange,
    RoomRequest, may_be_group,
};
use plainsong_consensus::Format;

/// The log formats that a build knows beyond version 0.2.0, and which commands depend on them.
#[derive(Clone, Copy, Debug)]
pub struct Formats {
    /// For each format, starting with format 1, the SQL that adds its tables to `state.db`. It runs once, in the transaction that allows
    /// the format.
    pub steps: &'static [&'static str],
    /// Returns the format that must be allowed before a command may enter the log.
    pub needs: fn(&Command) -> Format,
    /// Returns the format whose newer rules a command should get, although it also works without them.
    pub wants: fn(&Command) -> Format,
}

/// The format that adds files attached to messages.
pub const FILES: Format = Format(4);
/// The format that adds the suspension of accounts, and records of logins and of accounts that are away.
pub const NOTICES: Format = Format(5);
/// The format that adds the removal of blocks on deleted accounts. Builds that read it also report their disks' write times.
pub const PRUNE_BLOCKS: Format = Format(6);
/// The format that adds Web Push subscriptions, the cluster's push key, and the record of which messages were sent as notifications.
pub const PUSHES: Format = Format(chat::SUBSCRIPTIONS_FORMAT);
/// The format from which retention spares the messages that were sent before it was set. A leader deletes no expired messages without it.
pub const EXACT_RETENTION_FORMAT: Format = Format(chat::EXACT_RETENTION_FORMAT);
/// The format that adds on-call paging.
pub const PAGING: Format = Format(chat::PAGING_FORMAT);
/// The format in which an operator can erase messages, and give a room to another owner.
pub const MODERATION: Format = Format(chat::MODERATION_FORMAT);
/// The format that adds the `forget` entry. Builds that read it also exchange reports on forgetting.
pub const FORGET: Format = Format(chat::FORGET_FORMAT);
/// The format that adds the records of an import.
pub const IMPORT: Format = Format(chat::IMPORT_FORMAT);
/// The format that adds profiles, admins, links and pins.
pub const PEOPLE: Format = Format(chat::PEOPLE_FORMAT);
/// The format that records the results of pages. Builds that read it also send pages for each other.
pub const PAGE_RESULTS: Format = Format(chat::PAGE_RESULTS_FORMAT);
/// The format whose rules protect the history and the ownership of rooms.
pub const SAFEGUARDS: Format = Format(chat::SAFEGUARDS_FORMAT);

const STEPS: [&str; 16] = [
    "
        CREATE TABLE departures (
            room INTEGER NOT NULL, account INTEGER NOT NULL, brought INTEGER NOT NULL, crc INTEGER NOT NULL,
            PRIMARY KEY (room, account, brought)) STRICT, WITHOUT ROWID;
        CREATE INDEX deserted_rooms ON rooms (open) WHERE members = 0;
    ",
    "
        CREATE TABLE notes (
            message INTEGER NOT NULL, kind INTEGER NOT NULL, account INTEGER NOT NULL, number INTEGER NOT NULL, word TEXT NOT NULL,
            crc INTEGER NOT NULL, PRIMARY KEY (message, kind, account, word)) STRICT, WITHOUT ROWID;
        CREATE INDEX mentions ON notes (account, message) WHERE kind = 2;
        CREATE TABLE choices (
            account INTEGER NOT NULL, about INTEGER NOT NULL, kind INTEGER NOT NULL, value INTEGER NOT NULL, crc INTEGER NOT NULL,
            PRIMARY KEY (account, about, kind)) STRICT, WITHOUT ROWID;
        CREATE INDEX choosers ON choices (about);
        CREATE TABLE changes (n INTEGER PRIMARY KEY, message INTEGER NOT NULL) STRICT;
    ",
    "",
    "CREATE INDEX files ON notes (word) WHERE kind = 5;",
    "
        CREATE TABLE notices (
            account INTEGER NOT NULL, kind INTEGER NOT NULL, value INTEGER NOT NULL, crc INTEGER NOT NULL,
            PRIMARY KEY (account, kind)) STRICT, WITHOUT ROWID;
        CREATE INDEX away ON notices (account) WHERE kind = 3;
    ",
    "",
    "
        CREATE TABLE subscriptions (
            id INTEGER PRIMARY KEY, account INTEGER NOT NULL, pushed INTEGER NOT NULL, ticket TEXT NOT NULL, p256dh TEXT NOT NULL,
            auth TEXT NOT NULL, endpoint TEXT NOT NULL, crc INTEGER NOT NULL) STRICT;
        CREATE INDEX subscribers ON subscriptions (account);
        CREATE INDEX endpoints ON subscriptions (endpoint);
        CREATE TABLE push_key (n INTEGER PRIMARY KEY, key TEXT NOT NULL, crc INTEGER NOT NULL) STRICT;
    ",
    "",
    "CREATE TABLE protected_ranges (first INTEGER PRIMARY KEY, last INTEGER NOT NULL, crc INTEGER NOT NULL) STRICT;",
    "
        CREATE TABLE member_records (
            room INTEGER NOT NULL, account INTEGER NOT NULL, declines INTEGER NOT NULL, readded INTEGER NOT NULL, crc INTEGER NOT NULL,
            PRIMARY KEY (room, account)) STRICT, WITHOUT ROWID;
    ",
    "
        CREATE TABLE paging_rooms (
            room INTEGER PRIMARY KEY, rotation TEXT NOT NULL, shift TEXT NOT NULL, start TEXT NOT NULL, escalate TEXT NOT NULL,
            ack_timeout TEXT NOT NULL, overrides TEXT NOT NULL, recent_pages TEXT NOT NULL, crc INTEGER NOT NULL) STRICT;
        CREATE TABLE incidents (
            id INTEGER PRIMARY KEY, room INTEGER NOT NULL, sender INTEGER NOT NULL, only_account INTEGER NOT NULL,
            last_message INTEGER NOT NULL, acknowledged_by INTEGER NOT NULL, last_paged INTEGER NOT NULL, steps INTEGER NOT NULL,
            escalated INTEGER NOT NULL, since INTEGER NOT NULL, millis INTEGER NOT NULL, due INTEGER NOT NULL, version INTEGER NOT NULL,
            dedup TEXT NOT NULL, job TEXT NOT NULL, round TEXT NOT NULL, crc INTEGER NOT NULL) STRICT;
        CREATE INDEX room_incidents ON incidents (room);
        CREATE INDEX incident_dedups ON incidents (room, sender, dedup);
        CREATE INDEX incident_timers ON incidents (room, due, since);
        CREATE TABLE job_heartbeats (
            room INTEGER NOT NULL, version INTEGER NOT NULL, reporter INTEGER NOT NULL, reported INTEGER NOT NULL, since INTEGER NOT NULL,
            incident INTEGER NOT NULL, name TEXT NOT NULL, timeout TEXT NOT NULL, crc INTEGER NOT NULL,
            PRIMARY KEY (room, name)) STRICT, WITHOUT ROWID;
    ",
    "",
    "",
    "
        CREATE TABLE imports (
            id INTEGER PRIMARY KEY, applied INTEGER NOT NULL, records INTEGER NOT NULL, oldest INTEGER NOT NULL,
            text_bytes INTEGER NOT NULL, file_bytes INTEGER NOT NULL, last_message INTEGER NOT NULL, crc INTEGER NOT NULL) STRICT;
        CREATE TABLE imported_ids (
            import INTEGER NOT NULL, key TEXT NOT NULL, id INTEGER NOT NULL, crc INTEGER NOT NULL,
            PRIMARY KEY (import, key)) STRICT, WITHOUT ROWID;
        CREATE TABLE backdated (
            account INTEGER NOT NULL, message INTEGER NOT NULL, crc INTEGER NOT NULL,
            PRIMARY KEY (account, message)) STRICT, WITHOUT ROWID;
        CREATE TABLE quiet_ranges (
            account INTEGER NOT NULL, first INTEGER NOT NULL, last INTEGER NOT NULL, partner INTEGER NOT NULL, crc INTEGER NOT NULL,
            PRIMARY KEY (account, first)) STRICT, WITHOUT ROWID;
    ",
    "
        CREATE TABLE profiles (
            account INTEGER PRIMARY KEY, admin INTEGER NOT NULL, paused_until INTEGER NOT NULL, display_name TEXT NOT NULL,
            quiet_hours TEXT NOT NULL, resets TEXT NOT NULL, crc INTEGER NOT NULL) STRICT;
        CREATE INDEX admins ON profiles (account) WHERE admin = 1;
        CREATE TABLE links (
            id INTEGER PRIMARY KEY, creator INTEGER NOT NULL, expires INTEGER NOT NULL, uses_left INTEGER NOT NULL,
            revoked INTEGER NOT NULL, reset_account INTEGER NOT NULL, hash TEXT NOT NULL, rooms TEXT NOT NULL, crc INTEGER NOT NULL) STRICT;
        CREATE INDEX link_hashes ON links (hash);
        CREATE INDEX pins ON notes (account, message) WHERE kind = 7;
    ",
    "
        CREATE TABLE incident_records (
            id INTEGER PRIMARY KEY, room INTEGER NOT NULL, owner INTEGER NOT NULL, hash INTEGER NOT NULL, is_resolved INTEGER NOT NULL,
            resolved INTEGER NOT NULL, named INTEGER NOT NULL, last_step INTEGER NOT NULL, failures INTEGER NOT NULL,
            failed_round INTEGER NOT NULL, unanswered INTEGER NOT NULL, newest INTEGER NOT NULL, turn TEXT NOT NULL, round TEXT NOT NULL,
            triggers TEXT NOT NULL, resolves TEXT NOT NULL, crc INTEGER NOT NULL) STRICT;
        CREATE INDEX alert_records ON incident_records (room, owner, hash);
        CREATE INDEX resolved_records ON incident_records (room, resolved) WHERE is_resolved = 1;
        CREATE INDEX failed_rounds ON incident_records (room) WHERE failed_round = 1;
        CREATE TABLE paging_conditions (
            room INTEGER PRIMARY KEY, failed_at INTEGER NOT NULL, overflow INTEGER NOT NULL, omitted INTEGER NOT NULL,
            failure TEXT NOT NULL, monitors TEXT NOT NULL, lines TEXT NOT NULL, mentions TEXT NOT NULL, crc INTEGER NOT NULL) STRICT;
        CREATE INDEX triggered_incidents ON incidents (room) WHERE acknowledged_by = 0;
        CREATE TABLE incident_archives (
            message INTEGER PRIMARY KEY, from_start INTEGER NOT NULL, events INTEGER NOT NULL, omitted INTEGER NOT NULL,
            acknowledged_by INTEGER NOT NULL, acknowledged INTEGER NOT NULL, severity TEXT NOT NULL, crc INTEGER NOT NULL) STRICT;
        CREATE TABLE archived_events (
            message INTEGER NOT NULL, kind INTEGER NOT NULL, account INTEGER NOT NULL, number INTEGER NOT NULL, word TEXT NOT NULL,
            crc INTEGER NOT NULL, PRIMARY KEY (message, kind, account, word)) STRICT, WITHOUT ROWID;
        CREATE TABLE resolved_incidents (message INTEGER PRIMARY KEY, room INTEGER NOT NULL, time INTEGER NOT NULL) STRICT;
        INSERT OR IGNORE INTO resolved_incidents
            SELECT id, recipient, time FROM notes CROSS JOIN messages ON id = message WHERE kind = 6 AND word LIKE '% resolved';
        CREATE INDEX incidents_by_time ON resolved_incidents (room, time, message);
        CREATE TABLE integrations (
            id INTEGER PRIMARY KEY, room INTEGER NOT NULL, program INTEGER NOT NULL, creator INTEGER NOT NULL, created INTEGER NOT NULL,
            is_used INTEGER NOT NULL, used INTEGER NOT NULL, purpose TEXT NOT NULL, hash TEXT NOT NULL, crc INTEGER NOT NULL) STRICT;
        CREATE INDEX room_integrations ON integrations (room);
        CREATE INDEX program_integrations ON integrations (program);
        CREATE INDEX integration_hashes ON integrations (hash);
        CREATE TABLE contacts (account INTEGER PRIMARY KEY, list TEXT NOT NULL, tests TEXT NOT NULL, crc INTEGER NOT NULL) STRICT;
        CREATE TABLE phone_ledger (
            n INTEGER PRIMARY KEY, day INTEGER NOT NULL, member_tests INTEGER NOT NULL, other_tests INTEGER NOT NULL, key TEXT NOT NULL,
            crc INTEGER NOT NULL) STRICT;
        CREATE TABLE ringing_pages (
            id INTEGER PRIMARY KEY, sender INTEGER NOT NULL, page TEXT NOT NULL, receipt TEXT NOT NULL, crc INTEGER NOT NULL) STRICT;
        CREATE TABLE duties (
            room INTEGER PRIMARY KEY, on_call INTEGER NOT NULL, handoff_version INTEGER NOT NULL, notice INTEGER NOT NULL,
            forwarded INTEGER NOT NULL, held_until INTEGER NOT NULL, hold_version INTEGER NOT NULL, spent INTEGER NOT NULL,
            spent_until INTEGER NOT NULL, changed INTEGER NOT NULL, hold TEXT NOT NULL, maintenance TEXT NOT NULL, hours TEXT NOT NULL,
            crc INTEGER NOT NULL) STRICT;
        CREATE INDEX held_rooms ON duties (room) WHERE hold != '';
        CREATE TABLE import_traces (
            import INTEGER NOT NULL, entry INTEGER NOT NULL, kind INTEGER NOT NULL, subject INTEGER NOT NULL, object INTEGER NOT NULL,
            value INTEGER NOT NULL, crc INTEGER NOT NULL, PRIMARY KEY (import, entry)) STRICT, WITHOUT ROWID;
    ",
];

fn needs(command: &Command) -> Format {
    match command {
        Command::Send { context, .. } if context.file.is_some() => FILES,
        Command::Send { context, .. } if *context != MessageExtras::default() => Format(2),
        Command::Change { change, .. } => change_needs(change),
        Command::Pushed(_) => PUSHES,
        Command::Forget => FORGET,
        Command::RevokeLinks => SAFEGUARDS,
        Command::Import(record) if matches!(record.step, ImportStep::Account { display_name: Some(_), .. }) => PEOPLE,
        Command::Redeem(_) | Command::Operator { change: AccountChange::Admin(_), .. } => PEOPLE,
        Command::Import(record) if record.step.needs_traces() => PAGE_RESULTS,
        Command::Import(_) => IMPORT,
        Command::Paging(entry) if entry.needs_page_results() => PAGE_RESULTS,
        Command::Paging(_) => PAGING,
        Command::Phone(_) => PAGE_RESULTS,
        Command::Operator { change: AccountChange::CloseById(_) | AccountChange::Owner(_), .. }
        | Command::OperatorErase(_) => MODERATION,
        Command::Operator { change: AccountChange::EndRoom, .. } => Format(1),
        Command::Operator { change: AccountChange::Suspend | AccountChange::Resume, .. }
        | Command::ActivityRecord { .. } => NOTICES,
        _ => Format(u64::from(command.password_fingerprint().is_some())),
    }
}

/// Returns the format that a change needs. The match is exhaustive, so that a new kind of change does not compile without a format.
fn change_needs(change: &Change) -> Format {
    use RoomChange::{End, Inherit, Join, Leave, MembersSetTopic, Notify, Offer, Open, Owner, Readd, Topic};
    match change {
        Change::Room(request) => match request.change {
            Join(_) | Leave(_) | Topic(_) | Open(_) | Owner(_) | End => Format(0),
            Notify(_) => Format(2),
            Offer => Format(chat::ROOM_OFFERS_FORMAT),
            Inherit(_) | Readd(_) => Format(chat::MEMBER_RECORDS_FORMAT),
            MembersSetTopic(_) => PEOPLE,
        },
        Change::Message(request) => match request.change {
            MessageChange::Edit(_) | MessageChange::React(_) | MessageChange::Unreact(_) => Format(2),
            MessageChange::Unsend => Format(chat::ROOM_OFFERS_FORMAT),
        },
        Change::Choice(_) => Format(2),
        Change::PruneBlocks(_) => PRUNE_BLOCKS,
        Change::Integration(_) => Format(chat::INTEGRATIONS_FORMAT),
        Change::Push(_) => PUSHES,
        Change::Paging(request) if request.several_ids().is_some() => PAGE_RESULTS,
        Change::Paging(_) => PAGING,
        Change::Monitor(_) | Change::Hold(_) => PAGE_RESULTS,
        Change::Contact(_) => PAGE_RESULTS,
        Change::NewLink(link) if matches!(link.request, LinkRequest::Welcome(_)) => PAGE_RESULTS,
        Change::Acceptance(_) => PAGE_RESULTS,
        Change::Profile(_) | Change::Pin(_) | Change::Admin(_) | Change::NewLink(_) => PEOPLE,
    }
}

/// Returns the format whose newer rules `command` should get. A plain `join` asks for none, because the previous release can be installed
/// again only until a new format is allowed.
fn wants(command: &Command) -> Format {
    match command {
        Command::Change { change: Change::Choice(ChoiceRequest { about, .. }), .. } if may_be_group(about) => {
            PAGE_RESULTS
        }
        Command::Change { change: Change::Room(RoomRequest { room, change }), .. } => match change {
            RoomChange::Notify(_) if may_be_group(room) => PAGE_RESULTS,
            RoomChange::Join(Some(_)) | RoomChange::Leave(_) => Format(1),
            RoomChange::Offer => Format(chat::MEMBER_RECORDS_FORMAT),
            _ => Format(0),
        },
        Command::Change { change: Change::Paging(_), .. } => PAGE_RESULTS,
        Command::Send { context, .. } if context.mentions.has_alias_of_all() => PEOPLE,
        Command::Create { name, .. } | Command::Operator { name, change: AccountChange::Create(_), .. }
            if name.is_alias_of_all() =>
        {
            SAFEGUARDS
        }
        Command::Delete { .. }
        | Command::Import(_)
        | Command::Operator {
            change:
                AccountChange::Close
                | AccountChange::CloseById(_)
                | AccountChange::Suspend
                | AccountChange::Admin(true)
                | AccountChange::Owner(_),
            ..
        } => SAFEGUARDS,
        _ => Format(0),
    }
}

/// The formats that a test has set for this process in place of the released ones.
static OVERRIDDEN: OnceLock<Formats> = OnceLock::new();

impl Formats {
    /// The formats of this release.
    pub const RELEASED: Self = Self { steps: &STEPS, needs, wants };

    /// Returns the formats that this process knows: the released ones, unless a test has replaced them.
    pub fn for_this_process() -> Self {
        *OVERRIDDEN.get().unwrap_or(&Self::RELEASED)
    }

    /// Makes this process use these formats, as a later release might, for tests of an upgrade. Call it before anything else; only the
    /// first call has an effect.
    pub fn override_for_test(self) {
        // A second call changes nothing, as promised.
        let _ = OVERRIDDEN.set(self);
    }

    /// Returns the newest format that this build can read.
    pub fn newest(&self) -> Format {
        Format(self.steps.len() as u64)
    }

    /// Returns the SQL that takes a state from format `from` to the later format `to`, or `None` if this build does not know `to`.
    pub fn between(&self, from: Format, to: Format) -> Option<&'static [&'static str]> {
        let [from, to] = [from, to].map(|format| usize::try_from(format.0).ok());
        self.steps.get(from?..to?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_format_is_migrated_once_and_an_unknown_one_is_refused() {
        const THREE: [&str; 3] = ["a", "b", "c"];
        let formats = Formats { steps: &THREE, ..Formats::RELEASED };
        let between = |from, to| {
            let steps = formats.between(Format(from), Format(to));
            steps.map(|steps| steps.concat())
        };
        assert_eq!(between(0, 3).as_deref(), Some("abc"));
        assert_eq!(between(1, 2).as_deref(), Some("b"));
        assert_eq!(between(2, 2).as_deref(), Some(""));
        assert_eq!((between(0, 4), between(2, 1), between(4, 5)), (None, None, None));
        assert_eq!(formats.newest(), Format(3));
    }
}
