//! The SQL that adds the tables and indexes of each feature to `state.db`.
//!
//! It runs once, in the transaction that applies the entry which allows the feature's format. Never change the SQL of a released format.
//! Describe a new table in [`super::catalog`].

use chat::Feature;
use plainsong_consensus::Format;
use rusqlite::Connection;

use crate::error::StorageError;

/// Takes the tables from the format `from` to the later format `to`, in the caller's transaction.
pub(crate) fn migrate(conn: &Connection, from: Format, to: Format) -> Result<(), StorageError> {
    for (feature, sql) in MIGRATIONS {
        if from.0 < feature.format() && feature.format() <= to.0 {
            conn.execute_batch(sql)?;
        }
    }
    Ok(())
}

/// In the order of their formats.
const MIGRATIONS: &[(Feature, &str)] = &[
    (
        Feature::RoomOrigins,
        "CREATE TABLE departures (
            room INTEGER NOT NULL, account INTEGER NOT NULL, brought INTEGER NOT NULL, crc INTEGER NOT NULL,
            PRIMARY KEY (room, account, brought)) STRICT, WITHOUT ROWID;
        CREATE INDEX deserted_rooms ON rooms (open) WHERE members = 0;",
    ),
    (
        Feature::MessageFacts,
        "CREATE TABLE notes (
            message INTEGER NOT NULL, kind INTEGER NOT NULL, account INTEGER NOT NULL, number INTEGER NOT NULL, word TEXT NOT NULL,
            crc INTEGER NOT NULL, PRIMARY KEY (message, kind, account, word)) STRICT, WITHOUT ROWID;
        CREATE INDEX mentions ON notes (account, message) WHERE kind = 2;",
    ),
    (
        Feature::Choices,
        "CREATE TABLE choices (
            account INTEGER NOT NULL, about INTEGER NOT NULL, kind INTEGER NOT NULL, value INTEGER NOT NULL, crc INTEGER NOT NULL,
            PRIMARY KEY (account, about, kind)) STRICT, WITHOUT ROWID;
        CREATE INDEX choosers ON choices (about);",
    ),
    (
        Feature::MessageFacts,
        "CREATE TABLE changes (n INTEGER PRIMARY KEY, message INTEGER NOT NULL) STRICT;",
    ),
    (
        Feature::Files,
        "CREATE INDEX files ON notes (word) WHERE kind = 5;",
    ),
    (
        Feature::Activity,
        "CREATE TABLE notices (
            account INTEGER NOT NULL, kind INTEGER NOT NULL, value INTEGER NOT NULL, crc INTEGER NOT NULL,
            PRIMARY KEY (account, kind)) STRICT, WITHOUT ROWID;
        CREATE INDEX away ON notices (account) WHERE kind = 3;",
    ),
    (
        Feature::WebPush,
        "CREATE TABLE subscriptions (
            id INTEGER PRIMARY KEY, account INTEGER NOT NULL, pushed INTEGER NOT NULL, ticket TEXT NOT NULL, p256dh TEXT NOT NULL,
            auth TEXT NOT NULL, endpoint TEXT NOT NULL, crc INTEGER NOT NULL) STRICT;
        CREATE INDEX subscribers ON subscriptions (account);
        CREATE INDEX endpoints ON subscriptions (endpoint);
        CREATE TABLE push_key (n INTEGER PRIMARY KEY, key TEXT NOT NULL, crc INTEGER NOT NULL) STRICT;",
    ),
    (
        Feature::ExactRetention,
        "CREATE TABLE protected_ranges (first INTEGER PRIMARY KEY, last INTEGER NOT NULL, crc INTEGER NOT NULL) STRICT;",
    ),
    (
        Feature::MemberRecords,
        "CREATE TABLE member_records (
            room INTEGER NOT NULL, account INTEGER NOT NULL, declines INTEGER NOT NULL, readded INTEGER NOT NULL, crc INTEGER NOT NULL,
            PRIMARY KEY (room, account)) STRICT, WITHOUT ROWID;",
    ),
    (
        Feature::Paging,
        "CREATE TABLE paging_rooms (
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
            PRIMARY KEY (room, name)) STRICT, WITHOUT ROWID;",
    ),
    (
        Feature::Import,
        "CREATE TABLE imports (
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
            PRIMARY KEY (account, first)) STRICT, WITHOUT ROWID;",
    ),
    (
        Feature::Profiles,
        "CREATE TABLE profiles (
            account INTEGER PRIMARY KEY, admin INTEGER NOT NULL, paused_until INTEGER NOT NULL, display_name TEXT NOT NULL,
            quiet_hours TEXT NOT NULL, resets TEXT NOT NULL, crc INTEGER NOT NULL) STRICT;
        CREATE INDEX admins ON profiles (account) WHERE admin = 1;",
    ),
    (
        Feature::Links,
        "CREATE TABLE links (
            id INTEGER PRIMARY KEY, creator INTEGER NOT NULL, expires INTEGER NOT NULL, uses_left INTEGER NOT NULL,
            revoked INTEGER NOT NULL, reset_account INTEGER NOT NULL, hash TEXT NOT NULL, rooms TEXT NOT NULL, crc INTEGER NOT NULL) STRICT;
        CREATE INDEX link_hashes ON links (hash);",
    ),
    (
        Feature::Pins,
        "CREATE INDEX pins ON notes (account, message) WHERE kind = 7;",
    ),
    (
        Feature::IncidentRecords,
        "CREATE TABLE incident_records (
            id INTEGER PRIMARY KEY, room INTEGER NOT NULL, owner INTEGER NOT NULL, hash INTEGER NOT NULL, is_resolved INTEGER NOT NULL,
            resolved INTEGER NOT NULL, named INTEGER NOT NULL, last_step INTEGER NOT NULL, failures INTEGER NOT NULL,
            failed_round INTEGER NOT NULL, unanswered INTEGER NOT NULL, newest INTEGER NOT NULL, turn TEXT NOT NULL, round TEXT NOT NULL,
            triggers TEXT NOT NULL, resolves TEXT NOT NULL, crc INTEGER NOT NULL) STRICT;
        CREATE INDEX alert_records ON incident_records (room, owner, hash);
        CREATE INDEX resolved_records ON incident_records (room, resolved) WHERE is_resolved = 1;
        CREATE INDEX failed_rounds ON incident_records (room) WHERE failed_round = 1;",
    ),
    (
        Feature::PagerNotices,
        "CREATE TABLE paging_conditions (
            room INTEGER PRIMARY KEY, failed_at INTEGER NOT NULL, overflow INTEGER NOT NULL, omitted INTEGER NOT NULL,
            failure TEXT NOT NULL, monitors TEXT NOT NULL, lines TEXT NOT NULL, mentions TEXT NOT NULL, crc INTEGER NOT NULL) STRICT;",
    ),
    (
        Feature::PageResults,
        "CREATE INDEX triggered_incidents ON incidents (room) WHERE acknowledged_by = 0;",
    ),
    (
        Feature::IncidentArchives,
        "CREATE TABLE incident_archives (
            message INTEGER PRIMARY KEY, from_start INTEGER NOT NULL, events INTEGER NOT NULL, omitted INTEGER NOT NULL,
            acknowledged_by INTEGER NOT NULL, acknowledged INTEGER NOT NULL, severity TEXT NOT NULL, crc INTEGER NOT NULL) STRICT;
        CREATE TABLE archived_events (
            message INTEGER NOT NULL, kind INTEGER NOT NULL, account INTEGER NOT NULL, number INTEGER NOT NULL, word TEXT NOT NULL,
            crc INTEGER NOT NULL, PRIMARY KEY (message, kind, account, word)) STRICT, WITHOUT ROWID;
        CREATE TABLE resolved_incidents (message INTEGER PRIMARY KEY, room INTEGER NOT NULL, time INTEGER NOT NULL) STRICT;
        INSERT OR IGNORE INTO resolved_incidents
            SELECT id, recipient, time FROM notes CROSS JOIN messages ON id = message WHERE kind = 6 AND word LIKE '% resolved';
        CREATE INDEX incidents_by_time ON resolved_incidents (room, time, message);",
    ),
    (
        Feature::Integrations,
        "CREATE TABLE integrations (
            id INTEGER PRIMARY KEY, room INTEGER NOT NULL, program INTEGER NOT NULL, creator INTEGER NOT NULL, created INTEGER NOT NULL,
            is_used INTEGER NOT NULL, used INTEGER NOT NULL, purpose TEXT NOT NULL, hash TEXT NOT NULL, crc INTEGER NOT NULL) STRICT;
        CREATE INDEX room_integrations ON integrations (room);
        CREATE INDEX program_integrations ON integrations (program);
        CREATE INDEX integration_hashes ON integrations (hash);",
    ),
    (
        Feature::Phones,
        "CREATE TABLE contacts (account INTEGER PRIMARY KEY, list TEXT NOT NULL, tests TEXT NOT NULL, crc INTEGER NOT NULL) STRICT;
        CREATE TABLE phone_ledger (
            n INTEGER PRIMARY KEY, day INTEGER NOT NULL, member_tests INTEGER NOT NULL, other_tests INTEGER NOT NULL, key TEXT NOT NULL,
            crc INTEGER NOT NULL) STRICT;
        CREATE TABLE ringing_pages (
            id INTEGER PRIMARY KEY, sender INTEGER NOT NULL, page TEXT NOT NULL, receipt TEXT NOT NULL, crc INTEGER NOT NULL) STRICT;",
    ),
    (
        Feature::Duties,
        "CREATE TABLE duties (
            room INTEGER PRIMARY KEY, on_call INTEGER NOT NULL, handoff_version INTEGER NOT NULL, notice INTEGER NOT NULL,
            forwarded INTEGER NOT NULL, held_until INTEGER NOT NULL, hold_version INTEGER NOT NULL, spent INTEGER NOT NULL,
            spent_until INTEGER NOT NULL, changed INTEGER NOT NULL, hold TEXT NOT NULL, maintenance TEXT NOT NULL, hours TEXT NOT NULL,
            crc INTEGER NOT NULL) STRICT;
        CREATE INDEX held_rooms ON duties (room) WHERE hold != '';",
    ),
    (
        Feature::ImportTraces,
        "CREATE TABLE import_traces (
            import INTEGER NOT NULL, entry INTEGER NOT NULL, kind INTEGER NOT NULL, subject INTEGER NOT NULL, object INTEGER NOT NULL,
            value INTEGER NOT NULL, crc INTEGER NOT NULL, PRIMARY KEY (import, entry)) STRICT, WITHOUT ROWID;",
    ),
    (
        Feature::ArrivalOrder,
        "CREATE TABLE alert_arrivals (
            room INTEGER NOT NULL, owner INTEGER NOT NULL, hash INTEGER NOT NULL, version INTEGER NOT NULL, text_hash INTEGER NOT NULL,
            firing INTEGER NOT NULL, ends_after_page INTEGER NOT NULL, last_trigger TEXT NOT NULL, last_resolve TEXT NOT NULL,
            ended TEXT NOT NULL, hook_logged INTEGER NOT NULL, lacks_trigger INTEGER NOT NULL, hook_began TEXT NOT NULL,
            hook_ended TEXT NOT NULL, hook_resolves TEXT NOT NULL, crc INTEGER NOT NULL,
            PRIMARY KEY (room, owner, hash)) STRICT, WITHOUT ROWID;
        CREATE INDEX recent_arrivals ON alert_arrivals (room, version);",
    ),
    (
        Feature::PageRetries,
        "CREATE INDEX failed_incidents ON incident_records (room) WHERE failures > 0 AND is_resolved = 0;",
    ),
    (
        Feature::Verdicts,
        "CREATE TABLE ntfy_servers (n INTEGER PRIMARY KEY, changes TEXT NOT NULL, crc INTEGER NOT NULL) STRICT;",
    ),
    (
        Feature::Alerts,
        "CREATE TABLE alerts (message INTEGER PRIMARY KEY, list TEXT NOT NULL, crc INTEGER NOT NULL) STRICT;
        CREATE TABLE alert_tracking (
            message INTEGER PRIMARY KEY, latest INTEGER NOT NULL, grown INTEGER NOT NULL, unlisted INTEGER NOT NULL,
            pending INTEGER NOT NULL, snoozed_by INTEGER NOT NULL, snoozed_until INTEGER NOT NULL, interrupted TEXT NOT NULL,
            news TEXT NOT NULL, crc INTEGER NOT NULL) STRICT;
        CREATE TABLE known_alerts (message INTEGER PRIMARY KEY, identities TEXT NOT NULL, crc INTEGER NOT NULL) STRICT;",
    ),
    (
        Feature::PageRecords,
        "CREATE TABLE page_records (
            room INTEGER NOT NULL, digest INTEGER NOT NULL, expires INTEGER NOT NULL, incidents TEXT NOT NULL, crc INTEGER NOT NULL,
            PRIMARY KEY (room, digest)) STRICT, WITHOUT ROWID;
        CREATE INDEX expiring_pages ON page_records (room, expires);",
    ),
    (
        Feature::Schedules,
        "CREATE TABLE duty_plans (
            room INTEGER PRIMARY KEY, announced_version INTEGER NOT NULL, backup INTEGER NOT NULL, notices TEXT NOT NULL,
            planned TEXT NOT NULL, crc INTEGER NOT NULL) STRICT;
        CREATE TABLE announced_rosters (
            room INTEGER PRIMARY KEY, rotation TEXT NOT NULL, shift TEXT NOT NULL, start TEXT NOT NULL, overrides TEXT NOT NULL,
            available TEXT NOT NULL, absences TEXT NOT NULL, crc INTEGER NOT NULL) STRICT;
        CREATE TABLE duty_records (
            room INTEGER NOT NULL, kind INTEGER NOT NULL, number INTEGER NOT NULL, time INTEGER NOT NULL, first INTEGER NOT NULL,
            second INTEGER NOT NULL, crc INTEGER NOT NULL, PRIMARY KEY (room, kind, number)) STRICT, WITHOUT ROWID;
        CREATE INDEX duty_records_by_time ON duty_records (room, kind, time, number);
        CREATE TABLE absences (account INTEGER PRIMARY KEY, list TEXT NOT NULL, crc INTEGER NOT NULL) STRICT;
        CREATE TABLE feed_keys (
            account INTEGER PRIMARY KEY, hash TEXT NOT NULL, password_fingerprint TEXT NOT NULL, crc INTEGER NOT NULL) STRICT;",
    ),
    (
        Feature::Followers,
        "CREATE TABLE threads (
            room INTEGER NOT NULL, root INTEGER NOT NULL, replies INTEGER NOT NULL, followers TEXT NOT NULL, unfollowers TEXT NOT NULL,
            crc INTEGER NOT NULL, PRIMARY KEY (room, root)) STRICT, WITHOUT ROWID;
        CREATE TABLE activity_items (
            account INTEGER NOT NULL, message INTEGER NOT NULL, recipient INTEGER NOT NULL, cause INTEGER NOT NULL, seen INTEGER NOT NULL,
            crc INTEGER NOT NULL, PRIMARY KEY (account, message)) STRICT, WITHOUT ROWID;
        CREATE TABLE seen_marks (
            room INTEGER NOT NULL, account INTEGER NOT NULL, up_to INTEGER NOT NULL, crc INTEGER NOT NULL,
            PRIMARY KEY (room, account)) STRICT, WITHOUT ROWID;",
    ),
    (
        Feature::KeyReadings,
        "CREATE TABLE key_readings (
            id INTEGER PRIMARY KEY, room INTEGER NOT NULL, message INTEGER NOT NULL, has_recovered INTEGER NOT NULL,
            recovered INTEGER NOT NULL, first TEXT NOT NULL, crc INTEGER NOT NULL) STRICT;
        CREATE INDEX room_readings ON key_readings (room);",
    ),
    (
        Feature::Devices,
        "CREATE TABLE ticket_details (
            account INTEGER NOT NULL, at INTEGER NOT NULL, used INTEGER NOT NULL, label TEXT NOT NULL, crc INTEGER NOT NULL,
            PRIMARY KEY (account, at)) STRICT, WITHOUT ROWID;",
    ),
    (
        Feature::Rows,
        "CREATE TABLE account_rows (
            account INTEGER NOT NULL, kind TEXT NOT NULL, key TEXT NOT NULL, version INTEGER NOT NULL, value TEXT NOT NULL,
            crc INTEGER NOT NULL, PRIMARY KEY (account, kind, key)) STRICT, WITHOUT ROWID;
        CREATE INDEX recent_rows ON account_rows (account, kind, version);
        CREATE TABLE incident_rows (
            message INTEGER NOT NULL, kind TEXT NOT NULL, key TEXT NOT NULL, version INTEGER NOT NULL, value TEXT NOT NULL,
            crc INTEGER NOT NULL, PRIMARY KEY (message, kind, key)) STRICT, WITHOUT ROWID;",
    ),
    (Feature::Leavers, "CREATE INDEX created_integrations ON integrations (creator);"),
];
