//! The state that is derived from the log: accounts, mailboxes, keys, stream positions, in `state.db`.
//!
//! # Promises
//! - Changes happen between [`StateStore::begin`] and [`StateStore::commit`], together with the applied index and the
//!   digest. A crash leaves the state after some earlier commit, never between two entries.
//! - A commit needs no fsync: what a crash of the machine loses is replayed from the log.
//! - After an error and [`StateStore::rollback`], the state is as at `begin`, also in memory. The same entries may be
//!   applied again.
//! - Memory does not grow with the history, or with the size of a mailbox. The index rows of the newest messages are
//!   kept in memory until they can be written together (see `memtable`): about 20 MB, read back quickly at the start.
//! - A damaged row is never shown: each row is checked against its crc when it is read (see `rows`). Damage that SQLite
//!   itself finds is [`StorageError::Corrupt`] after [`StorageError::of_state`]. The state is then derived again from
//!   the log.
//!
//! The caller decides how far to apply: only entries that the log has durably.

mod chat;
mod compare;
#[cfg(test)]
mod damage_tests;
mod draft;
mod items;
mod names;
mod prefetch;
mod recent;
mod rewrite;
mod rules;
mod search_index;
mod tables;
#[cfg(test)]
mod tests;
mod view;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::path::Path;

use ::chat::{Millis, NameChanges};
use plainsong_consensus::{Boot, Format, Index, Member, Mode};
use plainsong_replica::machine::{Formats, MachineStorage};
use rusqlite::Connection;

use crate::db::{self, Sync, WalCopier};
use crate::error::StorageError;
use crate::log::LogOwner;
use crate::number::Num;

use recent::account_cache::AccountCache;
use recent::facts_cache::FactsCache;
use recent::import_cache::ImportCache;
use recent::inbox_counts::InboxCountCache;
use recent::membership_cache::MembershipCache;
use recent::memtable::{FlushLimits, Memtable, SharedMemtable};
use recent::room_cache::RoomCache;
use recent::write_buffer::WriteBuffer;

pub use compare::Difference;
pub use draft::StateDraft;
pub use items::{Item, ItemKind, fingerprint};
pub use names::{NamesReader, NamesView};
pub use prefetch::Prefetcher;
pub(super) use rewrite::clean_copy_if_required;
pub use search_index::{SEARCH_CANDIDATES_MAX, SearchCandidates, SearchIndex, verify_index};
pub(super) use search_index::{delete as delete_index, forget as forget_index};
pub use view::{StateView, StoredMessage};

pub(super) use tables::schema::{FILE, adopt, position, position_for};

/// SQLite's page cache for the state: it is read and written all over. It is small so that large messages which nobody reads do not make a
/// replica's memory grow. Reads from a state much larger than memory would gain from more.
const CACHE_KIB: u32 = 16 << 10;

/// The current accounts, rooms and messages, in `state.db`. It applies log entries, and answers queries between them.
#[derive(Debug)]
pub struct StateStore {
    conn: Connection,
    owner: tables::schema::Owner,
    /// The state's position and counters, including the running transaction.
    progress: StateProgress,
    /// The state's position and counters as of the last commit.
    committed: StateProgress,
    // What is kept in memory of the file and the running transaction. Reads fill it, too.
    accounts: RefCell<AccountCache>,
    buffer: RefCell<WriteBuffer>,
    inbox_counts: RefCell<InboxCountCache>,
    facts_cache: RefCell<FactsCache>,
    import_cache: RefCell<ImportCache>,
    memberships: RefCell<MembershipCache>,
    room_cache: RefCell<RoomCache>,
    memtable: SharedMemtable,
    feed: search_index::Feed,
    /// The names that were created or deleted since the last commit, which readers of the file do not see yet.
    names: NameChanges,
    /// Whether deleted accounts or rooms may still have rows to purge.
    purging: bool,
    /// The cluster's consensus mode. It comes from the log's first entry, and is not stored in this file.
    mode: Mode,
    /// The formats to which this build can upgrade the state.
    formats: Formats,
    /// Whether the file may be older than the memtable. Only a store that is used for prefetching sets this.
    is_behind: bool,
}

/// The position of a state in the log, and the counters that are saved with each commit.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct StateProgress {
    applied: Index,
    digest: u64,
    flushed: recent::memtable::FlushPosition,
    /// The number of existing accounts.
    accounts: u64,
    /// The newest format that the log has allowed. It says which tables there are.
    format: Format,
    /// The time of the newest message.
    time: Millis,
    /// The boot and number of the last applied write of each member that ever forwarded a proposal.
    streams: BTreeMap<Member, (Boot, u64)>,
}

impl StateStore {
    /// Opens or creates the state database in `dir`. An existing one must have been derived from the log of the replica
    /// `me`.
    pub(super) fn open(dir: &Path, me: Member, cluster: &str) -> Result<Self, StorageError> {
        Self::open_with_formats(dir, me, cluster, Formats::for_this_process())
    }

    /// Opens or creates the state like `open`, as a build that knows only `formats`.
    fn open_with_formats(dir: &Path, me: Member, cluster: &str, formats: Formats) -> Result<Self, StorageError> {
        let open = || {
            let conn = db::open_writer(&dir.join(tables::schema::FILE), Sync::Normal, CACHE_KIB)?;
            Self::prepare(conn, me, cluster, formats)
        };
        open().map_err(StorageError::of_state)
    }

    fn prepare(mut conn: Connection, me: Member, cluster: &str, formats: Formats) -> Result<Self, StorageError> {
        tables::schema::prepare(&mut conn, me, cluster)?;
        let store = Self::load(conn, formats)?;
        tables::schema::add_local_indexes(&store.conn)?;
        Ok(store)
    }

    fn load(conn: Connection, formats: Formats) -> Result<Self, StorageError> {
        let (owner, progress) = tables::schema::load(&conn)?;
        if progress.format > formats.newest {
            return Err(StorageError::NewerRelease);
        }
        let memtable = SharedMemtable::new(Memtable::load(&conn, progress.flushed, FlushLimits::default())?);
        let purging = tables::purge::next_to_purge(&conn)?.is_some();
        Ok(Self { purging, ..Self::with(conn, owner, progress, memtable, formats) })
    }

    fn with(
        conn: Connection,
        owner: tables::schema::Owner,
        progress: StateProgress,
        memtable: SharedMemtable,
        formats: Formats,
    ) -> Self {
        Self {
            memtable,
            accounts: RefCell::default(),
            buffer: RefCell::default(),
            inbox_counts: RefCell::default(),
            facts_cache: RefCell::default(),
            import_cache: RefCell::default(),
            memberships: RefCell::default(),
            room_cache: RefCell::default(),
            feed: search_index::Feed::default(),
            conn,
            owner,
            committed: progress.clone(),
            progress,
            names: NameChanges::default(),
            purging: false,
            mode: Mode::Quorum,
            formats,
            is_behind: false,
        }
    }

    /// Opens or creates a base state, which serves no clients and is advanced only now and then. Its write-ahead log is checkpointed only
    /// by [`StateStore::checkpoint_and_sync`], which reports errors.
    pub(super) fn open_base(dir: &Path, owner: &LogOwner) -> Result<Self, StorageError> {
        let store = Self::open(dir, owner.member, &owner.cluster)?;
        store.conn.execute_batch("PRAGMA wal_autocheckpoint = 0")?;
        Ok(store)
    }

    /// Checkpoints all commits into the main file, and syncs it. Fails with `BeingRead` if a reader prevents that.
    pub(super) fn checkpoint_and_sync(&self) -> Result<(), StorageError> {
        db::checkpoint_and_sync(&self.conn)
    }

    /// Returns a checkpointer of the state's write-ahead log, for another thread. Drop it before this store.
    pub fn wal_copier(&self) -> Result<WalCopier, StorageError> {
        WalCopier::open(self.path()?)
    }

    fn path(&self) -> Result<&Path, StorageError> {
        let path = self.conn.path().map(Path::new);
        path.ok_or_else(|| {
            let source = std::io::Error::other("its path is not valid UTF-8");
            StorageError::Io { doing: "open", path: tables::schema::FILE.into(), source }
        })
    }

    /// Starts a transaction: entries are applied until [`StateStore::commit`].
    pub fn begin(&mut self) -> Result<(), StorageError> {
        db::execute(&self.conn, "BEGIN IMMEDIATE", [])
    }

    /// Commits the transaction: the applied changes, the applied index and the digest are stored atomically. After an error, everything is
    /// as it was at `begin`.
    pub fn commit(&mut self) -> Result<(), StorageError> {
        self.assert_open();
        let result = self.try_commit();
        match result {
            Ok(()) => {
                self.committed.clone_from(&self.progress);
                self.names = NameChanges::default();
                self.feed.publish();
            }
            Err(_) => self.rollback()?,
        }
        result
    }

    /// Writes some buffered changes early, so that the next commit is shorter. The amount is in proportion to the log entries applied since
    /// the last call. It runs between two replies, when no client waits for it.
    pub fn work_ahead(&mut self) -> Result<(), StorageError> {
        self.assert_open();
        self.buffer.get_mut().write_ahead(&self.conn)?;
        self.memtable.flush(&self.conn, self.accounts.get_mut(), self.progress.format, 0)?;
        self.purge()
    }

    /// Frees most of the memory that a burst of work has filled. Data that is needed later is read again.
    pub fn release_memory(&mut self) -> Result<(), StorageError> {
        if self.conn.is_autocommit() {
            *self.buffer.get_mut() = WriteBuffer::default();
        }
        self.facts_cache.take();
        self.memberships.take();
        self.room_cache.take();
        db::shrink_cache(&self.conn, CACHE_KIB)
    }

    /// Returns the number of stored messages, over all accounts and rooms.
    pub fn messages_count(&self) -> Result<u64, StorageError> {
        self.buffer.borrow_mut().write(&self.conn)?;
        Ok(self.conn.query_row("SELECT count(*) FROM messages", [], |row| row.get::<_, Num>(0))?.0)
    }

    fn try_commit(&mut self) -> Result<(), StorageError> {
        self.write()?;
        self.purge()?;
        tables::schema::save(&self.conn, &self.owner, &self.committed, &self.progress)?;
        db::execute(&self.conn, "COMMIT", [])
    }

    /// Writes what is kept in memory and must be in the file with the next commit.
    fn write(&mut self) -> Result<(), StorageError> {
        self.buffer.get_mut().write(&self.conn)?;
        self.import_cache.get_mut().write(&self.conn)?;
        let accounts = self.accounts.get_mut();
        let rows_min = self.memtable.read().pace.rows_min;
        self.memtable.flush(&self.conn, accounts, self.progress.format, rows_min)?;
        self.progress.flushed = self.memtable.read().flushed();
        accounts.write(&self.conn)
    }

    /// Rolls the transaction back, both in the file and in memory.
    pub fn rollback(&mut self) -> Result<(), StorageError> {
        // After some errors (a full disk) SQLite has done it already.
        if !self.conn.is_autocommit() {
            self.conn.execute_batch("ROLLBACK")?;
        }
        self.names = NameChanges::default();
        self.progress.clone_from(&self.committed);
        self.accounts = RefCell::default();
        self.buffer = RefCell::default();
        self.inbox_counts = RefCell::default();
        self.facts_cache = RefCell::default();
        self.import_cache = RefCell::default();
        self.memberships = RefCell::default();
        self.room_cache = RefCell::default();
        let pace = self.memtable.read().pace;
        let memtable = Memtable::load(&self.conn, self.progress.flushed, pace)?;
        *self.memtable.write() = memtable;
        self.purging = tables::purge::next_to_purge(&self.conn)?.is_some();
        Ok(())
    }

    /// Returns the connection for a write, and asserts that a transaction is open.
    fn writer(&self) -> &Connection {
        self.assert_open();
        &self.conn
    }

    /// Asserts that a transaction is open. Otherwise each change would be committed alone, without the applied index.
    fn assert_open(&self) {
        assert!(
            !self.conn.is_autocommit(),
            "the state is changed outside a transaction, after entry {}",
            self.progress.applied
        );
    }
}

impl MachineStorage for StateStore {
    type Chat = Self;

    #[inline]
    fn chat(&self) -> &Self {
        self
    }

    #[inline]
    fn chat_mut(&mut self) -> &mut Self {
        self
    }

    #[inline]
    fn applied(&self) -> Index {
        self.progress.applied
    }

    #[inline]
    fn digest(&self) -> u64 {
        self.progress.digest
    }

    #[inline]
    fn advance(&mut self, index: Index, digest: u64) {
        self.progress.applied = index;
        self.progress.digest = digest;
    }

    fn stream(&self, member: Member) -> Option<(Boot, u64)> {
        self.progress.streams.get(&member).copied()
    }

    fn set_stream(&mut self, member: Member, boot: Boot, n: u64) {
        self.progress.streams.insert(member, (boot, n));
    }

    #[inline]
    fn mode(&self) -> Mode {
        self.mode
    }

    fn set_mode(&mut self, mode: Mode) {
        self.mode = mode;
    }

    fn allow(&mut self, format: Format) -> Result<(), StorageError> {
        self.assert_open();
        if format > self.formats.newest {
            return Err(StorageError::NewerRelease);
        }
        // Flush first, so that the migrations see all rows in the tables.
        self.write()?;
        tables::migrations::migrate(&self.conn, self.progress.format, format)?;
        tables::schema::add_local_indexes(&self.conn)?;
        self.progress.format = format;
        Ok(())
    }
}
