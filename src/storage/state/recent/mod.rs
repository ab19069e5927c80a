//! What the state keeps in memory, until it is written, or because it is asked for again.

pub(super) mod account_cache;
pub(super) mod account_rows;
pub(super) mod crowded;
pub(super) mod memtable;
pub(super) mod tally;
pub(super) mod write_buffer;
