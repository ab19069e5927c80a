//! Describes each table of `state.db` once: its columns, when its rows are deleted, and how it is compared.
//!
//! [`super::purge`] and [`crate::state::compare`] go through [`tables_of`], so neither can leave a table out. A test compares the
//! descriptions with what the SQL of each format creates.

#[cfg(test)]
mod tests;

use std::sync::OnceLock;

use chat::Feature;

use Deletion::{ByRules, Purged, WithAccount, WithIncident, WithMailboxes, WithMessage, WithRoom};

#[derive(Clone, Copy, Debug)]
pub(crate) struct Description {
    pub name: &'static str,
    /// The columns of the primary key.
    pub key: &'static str,
    /// The columns that a row's crc covers, in that order. It is empty for a table that has its own code for reading.
    pub columns: &'static str,
    /// How many of those columns are integers, and how many strings follow them.
    pub numbers: usize,
    pub texts: usize,
    pub deletions: &'static [Deletion],
    pub comparison: Comparison,
    pub usual_write: UsualWrite,
    /// The first format that has the table.
    format: u64,
}

/// When the rows of a table are deleted. A text names the column with the id of the account or room.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Deletion {
    /// Only when the code that writes them says so, which may be never.
    ByRules,
    /// Together with an account, which must not have many.
    WithAccount(&'static str),
    /// Together with a room, which must not have many.
    WithRoom(&'static str),
    /// In batches, after an account or a room is deleted. No query may reach them meanwhile.
    Purged(&'static str),
    /// When the mailboxes that hold them are purged.
    WithMailboxes,
    /// Together with the message in the column `message`.
    WithMessage,
    /// Like `WithMessage`, but only a message with facts can have such rows, which saves a statement for all others.
    WithIncident,
}

/// What most writes to a table do. It affects only their speed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum UsualWrite {
    /// Nothing is assumed. That is the best choice for a table without an index.
    Any,
    /// They add a row.
    Insert,
    /// They change a row, but keep these columns besides its key.
    Update(&'static [&'static str]),
}

/// How a table of two states is compared.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Comparison {
    /// By all columns of the rows that do not await their deletion.
    Rows,
    /// Not at all, because the rows do not follow from the log alone.
    Local,
    // These have their own code.
    Accounts,
    Messages,
    Mailboxes,
    Inbox,
    Conversations,
    ResolvedIncidents,
    Progress,
}

/// A table whose rows are read and written as `NUMBERS` integers, `TEXTS` strings and a crc. Its methods are in [`super::rows`], and in
/// [`super::writes`], which keeps its SQL in the second field.
pub(crate) struct Table<const NUMBERS: usize, const TEXTS: usize>(pub Description, pub OnceLock<Vec<String>>);

const fn table(name: &'static str, key: &'static str, deletions: &'static [Deletion]) -> Description {
    Description {
        name,
        key,
        columns: "",
        numbers: 0,
        texts: 0,
        deletions,
        comparison: Comparison::Rows,
        usual_write: UsualWrite::Any,
        format: 0,
    }
}

impl Description {
    const fn since(self, feature: Feature) -> Self {
        Self { format: feature.format(), ..self }
    }

    const fn columns(self, columns: &'static str) -> Self {
        Self { columns, ..self }
    }

    const fn usually(self, usual_write: UsualWrite) -> Self {
        Self { usual_write, ..self }
    }

    const fn compared_as(self, comparison: Comparison) -> Self {
        Self { comparison, ..self }
    }
}

/// Returns the tables that a state of this format has.
pub(crate) fn tables_of(format: u64) -> impl Iterator<Item = &'static Description> {
    ALL.iter().copied().filter(move |table| table.format <= format)
}

macro_rules! tables {
    ($($(#[$doc:meta])* $name:ident<$numbers:literal, $texts:literal> = $description:expr;)*) => {
        $($(#[$doc])* pub(crate) static $name: Table<$numbers, $texts> =
            Table(Description { numbers: $numbers, texts: $texts, ..$description }, OnceLock::new());)*
        static ALL: &[&Description] = &[$(&$name.0,)*];
    };
}

// A comparison reports the first table that differs, so those that are derived from others come after them.
tables! {
    /// Accounts and rooms, also deleted ones. The column `living` is read together with whether there is a password.
    ACCOUNTS<6, 2> = table("accounts", "id", &[ByRules])
        .columns("id, living + 4 * (password IS NOT NULL), undelivered, undelivered_bytes, keys, name_id, name,
                  coalesce(password, '')")
        .compared_as(Comparison::Accounts);
    ROOMS<6, 1> = table("rooms", "id", &[WithRoom("id")])
        .columns("id, open, owner, members, newest, oldest, topic");
    MEMBERS<5, 1> = table("members", "account, room", &[Purged("room")])
        .columns("account, room, joined, brought, read, name");
    READS<3, 0> = table("reads", "account, name_id", &[Purged("account")])
        .columns("account, name_id, up_to");
    MESSAGES<0, 0> = table("messages", "id", &[WithMailboxes])
        .compared_as(Comparison::Messages);
    PAGES<0, 0> = table("pages", "account, first", &[WithMailboxes])
        .compared_as(Comparison::Mailboxes);
    INBOX<0, 0> = table("inbox", "account, id", &[Purged("account")])
        .compared_as(Comparison::Inbox);
    KEYS<4, 2> = table("keys", "account, key", &[Purged("account")])
        .columns("account, at, time, request, key, outcome")
        .usually(UsualWrite::Insert);
    TICKETS<2, 1> = table("tickets", "account, at", &[Purged("account")])
        .columns("account, at, hash");
    /// `used` is 0, and `label` empty, if it is unknown.
    TICKET_DETAILS<3, 1> = table("ticket_details", "account, at", &[Purged("account")])
        .since(Feature::Devices)
        .columns("account, at, used, label");
    DELIVERIES<6, 0> = table("deliveries", "at, n", &[ByRules])
        .columns("at, n, time, account, first, last");
    DATES<2, 0> = table("dates", "upto", &[ByRules])
        .columns("upto, time");
    FALLS<2, 0> = table("falls", "upto", &[ByRules])
        .columns("upto, time");
    /// The accounts that have left a room or were removed from it.
    DEPARTURES<3, 0> = table("departures", "room, account, brought", &[Purged("room")])
        .since(Feature::RoomOrigins)
        .columns("room, account, brought");
    /// Facts about messages: replies, mentions, files, edits and reactions.
    NOTES<4, 1> = table("notes", "message, kind, account, word", &[WithMessage])
        .since(Feature::MessageFacts)
        .columns("message, kind, account, number, word")
        .usually(UsualWrite::Insert);
    CHOICES<4, 0> = table("choices", "account, about, kind", &[WithAccount("account"), WithRoom("about")])
        .since(Feature::Choices)
        .columns("account, about, kind, value");
    /// The accounts' activity records, such as the last login.
    NOTICES<3, 0> = table("notices", "account, kind", &[WithAccount("account")])
        .since(Feature::Activity)
        .columns("account, kind, value");
    PUSH_KEY<1, 1> = table("push_key", "n", &[ByRules])
        .since(Feature::WebPush)
        .columns("n, key");
    SUBSCRIPTIONS<3, 4> = table("subscriptions", "id", &[WithAccount("account")])
        .since(Feature::WebPush)
        .columns("id, account, pushed, ticket, p256dh, auth, endpoint");
    /// The ranges of message ids that the retention policy must not delete.
    PROTECTED_RANGES<2, 0> = table("protected_ranges", "first", &[ByRules])
        .since(Feature::ExactRetention)
        .columns("first, last");
    /// What rooms record about present and former members besides their membership.
    MEMBER_RECORDS<4, 0> = table("member_records", "room, account", &[Purged("room")])
        .since(Feature::MemberRecords)
        .columns("room, account, declines, readded");
    /// The rooms' on-call settings.
    PAGING_ROOMS<1, 7> = table("paging_rooms", "room", &[Purged("room")])
        .since(Feature::Paging)
        .columns("room, rotation, shift, start, escalate, ack_timeout, overrides, recent_pages");
    /// The unresolved incidents.
    INCIDENTS<13, 3> = table("incidents", "id", &[Purged("room")])
        .since(Feature::Paging)
        .columns("id, room, sender, only_account, last_message, acknowledged_by, last_paged, steps, escalated, since, millis, due, version,
                  dedup, job, round")
        .usually(UsualWrite::Update(&["room", "sender", "dedup"]));
    JOB_HEARTBEATS<6, 2> = table("job_heartbeats", "room, name", &[Purged("room")])
        .since(Feature::Paging)
        .columns("room, version, reporter, reported, since, incident, name, timeout");
    /// The progress of each import.
    IMPORTS<7, 0> = table("imports", "id", &[ByRules])
        .since(Feature::Import)
        .columns("id, applied, records, oldest, text_bytes, file_bytes, last_message");
    /// Maps the keys of an unfinished import's accounts, rooms and threads to their ids here.
    IMPORTED_IDS<2, 1> = table("imported_ids", "import, key", &[ByRules])
        .since(Feature::Import)
        .columns("import, id, key");
    /// The imported messages that are older than the message before them in an account's mailbox.
    BACKDATED<2, 0> = table("backdated", "account, message", &[ByRules])
        .since(Feature::Import)
        .columns("account, message");
    /// The ranges of imported direct messages that do not count as unread, although they follow the account's last read message.
    QUIET_RANGES<4, 0> = table("quiet_ranges", "account, first", &[ByRules])
        .since(Feature::Import)
        .columns("account, first, last, partner");
    PROFILES<3, 3> = table("profiles", "account", &[WithAccount("account")])
        .since(Feature::Profiles)
        .columns("account, admin, paused_until, display_name, quiet_hours, resets");
    LINKS<6, 2> = table("links", "id", &[ByRules])
        .since(Feature::Links)
        .columns("id, creator, expires, uses_left, revoked, reset_account, hash, rooms");
    /// Keys cannot wait for the purge, because they are also found by their hash.
    INTEGRATIONS<7, 2> = table("integrations", "id", &[WithRoom("room")])
        .since(Feature::Integrations)
        .columns("id, room, program, creator, created, is_used, used, purpose, hash");
    KEY_READINGS<5, 1> = table("key_readings", "id", &[WithRoom("room")])
        .since(Feature::KeyReadings)
        .columns("id, room, message, has_recovered, recovered, first");
    IMPORT_TRACES<6, 0> = table("import_traces", "import, entry", &[ByRules])
        .since(Feature::ImportTraces)
        .columns("import, entry, kind, subject, object, value");
    CONTACTS<1, 2> = table("contacts", "account", &[WithAccount("account")])
        .since(Feature::Phones)
        .columns("account, list, tests");
    PHONE_LEDGER<4, 1> = table("phone_ledger", "n", &[ByRules])
        .since(Feature::Phones)
        .columns("n, day, member_tests, other_tests, key");
    NTFY_SERVERS<1, 1> = table("ntfy_servers", "n", &[ByRules])
        .since(Feature::Verdicts)
        .columns("n, changes");
    RINGING_PAGES<2, 2> = table("ringing_pages", "id", &[ByRules])
        .since(Feature::Phones)
        .columns("id, sender, page, receipt");
    INCIDENT_ARCHIVES<6, 1> = table("incident_archives", "message", &[WithIncident])
        .since(Feature::IncidentArchives)
        .columns("message, from_start, events, omitted, acknowledged_by, acknowledged, severity");
    ARCHIVED_EVENTS<4, 1> = table("archived_events", "message, kind, account, word", &[WithIncident])
        .since(Feature::IncidentArchives)
        .columns("message, kind, account, number, word");
    RESOLVED_INCIDENTS<0, 0> = table("resolved_incidents", "message", &[WithIncident])
        .since(Feature::IncidentArchives)
        .compared_as(Comparison::ResolvedIncidents);
    ALERTS<1, 1> = table("alerts", "message", &[WithIncident])
        .since(Feature::Alerts)
        .columns("message, list");
    ALERT_TRACKING<7, 2> = table("alert_tracking", "message", &[WithIncident])
        .since(Feature::Alerts)
        .columns("message, latest, grown, unlisted, pending, snoozed_by, snoozed_until, interrupted, news");
    KNOWN_ALERTS<1, 1> = table("known_alerts", "message", &[WithIncident])
        .since(Feature::Alerts)
        .columns("message, identities");
    INCIDENT_RECORDS<12, 4> = table("incident_records", "id", &[Purged("room")])
        .since(Feature::IncidentRecords)
        .columns("id, room, owner, hash, is_resolved, resolved, named, last_step, failures, failed_round, unanswered, newest, turn, round,
                  triggers, resolves")
        .usually(UsualWrite::Update(&["room", "owner", "hash"]));
    ALERT_ARRIVALS<9, 6> = table("alert_arrivals", "room, owner, hash", &[Purged("room")])
        .since(Feature::ArrivalOrder)
        .columns("room, owner, hash, version, text_hash, firing, ends_after_page, hook_logged, lacks_trigger, last_trigger, last_resolve,
                  ended, hook_began, hook_ended, hook_resolves");
    PAGE_RECORDS<3, 1> = table("page_records", "room, digest", &[Purged("room")])
        .since(Feature::PageRecords)
        .columns("room, digest, expires, incidents");
    DUTIES<10, 3> = table("duties", "room", &[Purged("room")])
        .since(Feature::Duties)
        .columns("room, on_call, handoff_version, notice, forwarded, held_until, hold_version, spent, spent_until, changed, hold,
                  maintenance, hours")
        .usually(UsualWrite::Update(&["hold"]));
    /// The parts of a room's duty that format 17 adds.
    DUTY_PLANS<3, 2> = table("duty_plans", "room", &[Purged("room")])
        .since(Feature::Schedules)
        .columns("room, announced_version, backup, notices, planned");
    ANNOUNCED_ROSTERS<1, 6> = table("announced_rosters", "room", &[Purged("room")])
        .since(Feature::Schedules)
        .columns("room, rotation, shift, start, overrides, available, absences");
    /// The meaning of `first` and `second` depends on the kind.
    DUTY_RECORDS<6, 0> = table("duty_records", "room, kind, number", &[Purged("room")])
        .since(Feature::Schedules)
        .columns("room, kind, number, time, first, second");
    ABSENCES<1, 1> = table("absences", "account", &[WithAccount("account")])
        .since(Feature::Schedules)
        .columns("account, list");
    FEED_KEYS<1, 2> = table("feed_keys", "account", &[WithAccount("account")])
        .since(Feature::Schedules)
        .columns("account, hash, password_fingerprint");
    PAGING_CONDITIONS<4, 4> = table("paging_conditions", "room", &[Purged("room")])
        .since(Feature::PagerNotices)
        .columns("room, failed_at, overflow, omitted, failure, monitors, lines, mentions");
    THREADS<3, 2> = table("threads", "room, root", &[Purged("room")])
        .since(Feature::Followers)
        .columns("room, root, replies, followers, unfollowers");
    /// These rows outlast their messages, because one `erase` could otherwise have to delete half a million.
    ACTIVITY_ITEMS<5, 0> = table("activity_items", "account, message", &[Purged("account")])
        .since(Feature::Followers)
        .columns("account, message, recipient, cause, seen");
    SEEN_MARKS<3, 0> = table("seen_marks", "room, account", &[Purged("room")])
        .since(Feature::Followers)
        .columns("room, account, up_to");
    /// These two hold every [`chat::Row`]. `kind` is the name of its table.
    ACCOUNT_ROWS<2, 3> = table("account_rows", "account, kind, key", &[Purged("account")])
        .since(Feature::Rows)
        .columns("account, version, kind, key, value");
    INCIDENT_ROWS<2, 3> = table("incident_rows", "message, kind, key", &[WithIncident])
        .since(Feature::Rows)
        .columns("message, version, kind, key, value");
    CONVERSATIONS<0, 0> = table("conversations", "account, name_id, first", &[Purged("account")])
        .compared_as(Comparison::Conversations);
    META<0, 0> = table("meta", "one", &[ByRules])
        .compared_as(Comparison::Progress);
    STREAMS<0, 0> = table("streams", "replica, incarnation", &[ByRules])
        .compared_as(Comparison::Progress);
    PURGES<0, 0> = table("purges", "account", &[ByRules])
        .compared_as(Comparison::Local);
    /// The messages that the search index must read again.
    CHANGES<0, 0> = table("changes", "n", &[ByRules])
        .since(Feature::MessageFacts)
        .compared_as(Comparison::Local);
}
