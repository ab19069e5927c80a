//! The limits of the protocol between replicas.

/// The maximum number of entries or proposals in one frame.
pub const COUNT_MAX: u64 = 1 << 20;
/// The maximum number of bytes that replicas add to a client's line.
pub const LINE_OVERHEAD_BYTES: usize = 1024;
/// The maximum length of a line in bytes. It does not depend on `limits.line_bytes`, which may differ between replicas, and may have been
/// higher earlier.
pub const LINE_BYTES_MAX: usize = 2 << 20;
/// The maximum length of a handshake line, in bytes.
pub const HANDSHAKE_LINE_BYTES: usize = 2048;
/// The maximum length in bytes of an operator's request, and of a line of its reply. These can list message ids of up to 20 digits.
pub const ADMIN_LINE_BYTES: usize = HANDSHAKE_LINE_BYTES + chat::limits::ERASE_IDS_MAX * "18446744073709551615,".len();
/// The maximum size of one chunk of a snapshot or a file, in bytes.
pub const CHUNK_BYTES_MAX: usize = 256 << 10;
/// The maximum number of entries in a snapshot's description: the entry that created the cluster, and the newest membership.
pub const SNAPSHOT_ENTRIES_MAX: u64 = 2;
/// The maximum number of names in one of the lines that tell a peer which accounts are online.
pub const PRESENCE_NAMES_PER_LINE: usize = 64;
/// The maximum number of records of an import in one request.
pub const IMPORT_BATCH_RECORDS_MAX: usize = 1_000;
/// The maximum length of one request with import records. It has room for a record with the longest text that a config allows.
pub const IMPORT_BATCH_BYTES_MAX: usize = LINE_BYTES_MAX;
