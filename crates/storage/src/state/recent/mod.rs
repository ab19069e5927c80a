//! The state's in-memory parts: write buffers and caches.

pub(super) mod account_cache;
pub(super) mod account_rows;
pub(super) mod facts_cache;
pub(super) mod import_cache;
pub(super) mod inbox_counts;
pub(super) mod membership_cache;
pub(super) mod memtable;
pub(super) mod room_cache;
pub(super) mod write_buffer;
