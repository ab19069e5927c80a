//! Converts between local times and Unix time, with the time zone database that is built into the program.
//!
//! Replicas can have different versions of that database, so the rules that apply log entries never use it.

use chat::Millis;
use jiff::Timestamp;
use jiff::tz::{AmbiguousOffset, Offset, TimeZone, TimeZoneDatabase};

/// Returns the time zone with this name, if the database has it.
pub fn find_zone(name: &str) -> Option<TimeZone> {
    TimeZoneDatabase::bundled().get(name).ok().filter(|zone| !zone.is_unknown())
}

/// Returns a time as signed Unix milliseconds.
pub fn signed(time: Millis) -> i64 {
    i64::try_from(time.0).unwrap_or(i64::MAX)
}

/// Converts a local time into Unix time. A local time that is skipped or repeated gets the offset from before the change.
pub fn to_unix(zone: &TimeZone, local: i64) -> i64 {
    let date_time = Offset::UTC.to_datetime(Timestamp::from_millisecond(local).unwrap_or(Timestamp::MAX));
    let offset = match zone.to_ambiguous_timestamp(date_time).offset() {
        AmbiguousOffset::Unambiguous { offset } => offset,
        AmbiguousOffset::Gap { before, .. } | AmbiguousOffset::Fold { before, .. } => before,
    };
    local.saturating_sub(i64::from(offset.seconds()) * 1_000)
}

/// Converts Unix time into the zone's local time, both in milliseconds.
pub fn to_local(zone: &TimeZone, unix: i64) -> i64 {
    let offset = zone.to_offset(Timestamp::from_millisecond(unix).unwrap_or(Timestamp::MAX));
    unix.saturating_add(i64::from(offset.seconds()) * 1_000)
}
