//! The plain types of the core. Every number that could be swapped for another is a type of its own.

use std::fmt;

use bytes::Bytes;

macro_rules! numbers {
    ($($(#[$doc:meta])* $name:ident,)*) => {$(
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub struct $name(pub u64);

        impl $name {
            /// Returns this number plus one. Overflow would be a bug: no counter reaches 2^63 in the lifetime of the
            /// hardware.
            #[must_use]
            #[inline]
            pub fn next(self) -> Self {
                Self(self.0 + 1)
            }

            /// Returns the previous value, saturating at zero.
            #[must_use]
            #[inline]
            pub fn prev(self) -> Self {
                Self(self.0.saturating_sub(1))
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                self.0.fmt(f)
            }
        }
    )*};
}

numbers! {
    /// A Raft term. Each term has at most one leader.
    Term,
    /// A position in the replicated log. The first entry, the founding record, is 1; 0 is "before the log".
    Index,
    /// The number of times that an incarnation has started. It is durable before the replica sends anything to a peer.
    Boot,
    /// Identifies one batch that was handed to the store; see [`crate::Output::Persist`].
    Ticket,
    /// The number of a round of heartbeats. A read waits for a round that began after it arrived.
    Round,
    /// A version of the log format: it says which kinds of entries a build can read, or a log may contain. Format 0 is everything that
    /// version 0.2.0 knew, and each later format adds to it. A build that reads a format also reads all earlier ones.
    Format,
}

/// The id of a replica, as in the config. It is stable for the life of the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ReplicaId(pub u16);

impl fmt::Display for ReplicaId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// Identifies a replica's data directory. It is drawn at random when the directory is created. A replica whose disk was wiped comes back
/// with the same id and a new incarnation, so its earlier votes and acknowledgements are not attributed to it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Incarnation(pub u64);

impl fmt::Display for Incarnation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:x}", self.0)
    }
}

/// The permanent id of a cluster. It is drawn at random when the cluster is created.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ClusterId(pub u64);

impl fmt::Display for ClusterId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}", self.0)
    }
}

/// A replica together with one particular data directory (its incarnation). Votes and acknowledgements are counted by member, never by id
/// alone.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Member {
    /// The replica's id.
    pub id: ReplicaId,
    /// The random id of the replica's data directory, which changes when the disk is wiped.
    pub incarnation: Incarnation,
}

impl fmt::Display for Member {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.id, self.incarnation)
    }
}

/// The replication mode. It is stored in the log's first entry when the cluster is created, and cannot be changed afterwards.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum Mode {
    /// Raft: a majority of the voters must hold an entry.
    #[default]
    Quorum,
    /// Every member of the current view, the agreed set of running replicas, must hold an entry. The cluster stays available down to its
    /// last replica, if crashes are the only faults.
    PrimaryBackup,
}

/// The network addresses of a replica. The consensus core only compares them as strings.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Address {
    /// The replica's id.
    pub id: ReplicaId,
    /// The address at which clients connect, as `host:port`.
    pub clients: String,
    /// The address at which other replicas connect, as `host:port`.
    pub replicas: String,
    /// The replica's optional web and TLS addresses.
    pub extra_addresses: ExtraAddresses,
}

/// A replica's optional addresses for clients, besides its plain port. The consensus core only compares them as strings.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct ExtraAddresses {
    /// The URL at which browsers connect, without a path.
    pub web: Option<String>,
    /// The address at which clients connect with TLS, as `host:port`.
    pub tls: Option<String>,
}

impl Address {
    /// The maximum length of one address in bytes: enough for `https://`, a DNS name and a port.
    pub const BYTES_MAX: usize = 270;

    /// Creates the addresses of a replica that has no web or TLS port.
    pub fn new(id: ReplicaId, clients: impl Into<String>, replicas: impl Into<String>) -> Self {
        Self { id, clients: clients.into(), replicas: replicas.into(), extra_addresses: ExtraAddresses::default() }
    }

    /// Iterates over all of the replica's addresses.
    pub fn texts(&self) -> impl Iterator<Item = &String> {
        let ExtraAddresses { web, tls } = &self.extra_addresses;
        [&self.clients, &self.replicas].into_iter().chain(web).chain(tls)
    }

    /// Returns whether every address fits into a field of a protocol line: not empty, not too long, and without `|`, whitespace or control
    /// characters.
    pub fn is_well_formed(&self) -> bool {
        let word = |text: &str| {
            let clean = !text.chars().any(|c| c == '|' || c.is_whitespace() || c.is_control());
            clean && !text.is_empty() && text.len() <= Self::BYTES_MAX
        };
        self.texts().all(|text| word(text))
    }

    /// Returns whether the two replicas share a client or replica address, so that they could not both listen.
    pub fn collides(&self, other: &Self) -> bool {
        let mine = [&self.clients, &self.replicas];
        mine.contains(&&other.clients) || mine.contains(&&other.replicas)
    }
}

/// The cluster's voters, and the removed members that may never vote again. It is stored in log entries. The newest one in the log is in
/// force, whether it is committed or not.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Membership {
    /// The voters, sorted by id. No id appears twice, even with different data directories.
    pub voters: Vec<Member>,
    /// The members that were removed from the voters. They are refused for ever.
    pub removed: Vec<Member>,
    /// The members' addresses, sorted by id. Empty until the first membership change; until then the config's addresses apply.
    pub addresses: Vec<Address>,
}

impl Membership {
    /// Returns whether this replica, with exactly this data directory, is a voter.
    #[inline]
    pub fn votes(&self, member: Member) -> bool {
        self.voters.contains(&member)
    }

    /// Returns the voter with this replica id, if there is one.
    pub fn voter(&self, id: ReplicaId) -> Option<Member> {
        self.voters.iter().copied().find(|m| m.id == id)
    }

    /// Returns whether the replica with this id is part of the cluster: it is a voter, or it has lost its disk and is
    /// expected to vote again, which shows in its address still being listed. Older releases listed no addresses, and
    /// removed a replica only to replace it, so without addresses every removed replica counts.
    pub fn belongs(&self, id: ReplicaId) -> bool {
        let awaited = match &self.addresses[..] {
            [] => self.removed.iter().any(|m| m.id == id),
            addresses => addresses.iter().any(|a| a.id == id),
        };
        awaited || self.voter(id).is_some()
    }

    /// Returns whether `member` was removed for good, rather than to be replaced by the same replica with a new data directory.
    pub fn is_dismissed(&self, member: Member) -> bool {
        self.removed.contains(&member) && !self.belongs(member.id)
    }
}

/// The founding record, which creates a cluster. It is entry 1 of every log, in term 0.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Founding {
    /// The cluster's permanent id.
    pub cluster: ClusterId,
    /// The cluster's replication mode.
    pub mode: Mode,
    /// The first voters, sorted by id.
    pub members: Vec<Member>,
    /// The log format that is allowed from the start, because all initial members can read it. No release with an older format has written
    /// to this log.
    pub format: Format,
}

/// The content of an entry. To the core a command is opaque bytes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Body {
    /// The no-op that opens a term. Committing it also commits the entries of earlier terms.
    Noop,
    /// The record that creates the cluster, which is always entry 1.
    Founding(Founding),
    /// A change of the voters.
    Membership(Membership),
    /// A command for the state machine: one line of text, without LF.
    Command(Bytes),
    /// Allows entries of this format in the rest of the log.
    Allow(Format),
}

impl Body {
    /// Returns the format that this entry allows in the rest of the log, or `None` if it allows no new one.
    #[inline]
    pub fn allows(&self) -> Option<Format> {
        match self {
            Self::Allow(format) => Some(*format),
            Self::Founding(record) => Some(record.format).filter(|format| *format > Format(0)),
            Self::Noop | Self::Membership(_) | Self::Command(_) => None,
        }
    }
}

/// One entry of the replicated log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry {
    /// The entry's position. Indexes have no gaps.
    pub index: Index,
    /// The term in which a leader appended the entry. Terms never decrease along the log.
    pub term: Term,
    /// The leader's wall-clock time when it appended the entry, in Unix milliseconds. It can decrease along the log after a clock was
    /// corrected, so consensus never depends on it.
    pub time: u64,
    /// The entry's content.
    pub body: Body,
}

impl Entry {
    /// The fixed memory cost of an entry in bytes, which size limits count in addition to its content.
    pub const OVERHEAD_BYTES: usize = 96;

    /// Returns the number of bytes that the entry counts for in size limits.
    #[inline]
    pub fn size(&self) -> usize {
        Self::OVERHEAD_BYTES
            + match &self.body {
                Body::Noop | Body::Allow(_) => 0,
                Body::Founding(f) => f.members.len() * size_of::<Member>(),
                Body::Membership(m) => {
                    let texts: usize = m.addresses.iter().flat_map(Address::texts).map(String::len).sum();
                    (m.voters.len() + m.removed.len()) * size_of::<Member>()
                        + m.addresses.len() * size_of::<Address>()
                        + texts
                }
                Body::Command(bytes) => bytes.len(),
            }
    }
}

/// Raft's persistent term and vote. They must be durable before any frame that depends on them is sent.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct HardState {
    /// The highest term this replica has taken part in.
    pub term: Term,
    /// The candidate that this replica voted for in that term, if any.
    pub vote: Option<Member>,
}

/// A replica's progress in founding its cluster. It votes or leads only once it is `Sealed`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum FoundingState {
    /// The replica holds no data. It cannot know whether it is new or was wiped.
    #[default]
    Blank,
    /// The replica holds the log entry that creates the cluster, but has not yet seen that all members do.
    Copied,
    /// All members have held the log entry that creates the cluster, so the cluster exists.
    Sealed,
}

/// Identifies one process lifetime of a replica, by its count of starts and a number drawn at random when it started. A reconnecting
/// process presents the same value; a copy of its disk, started elsewhere or later, can repeat the count but not the number.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Run {
    /// The number of times that the replica has started with this data directory.
    pub boot: Boot,
    /// A random number that distinguishes two starts with the same boot count.
    pub nonce: u32,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_must_fit_into_a_field_of_a_line() {
        let is_well_formed = |text: &str| Address::new(ReplicaId(1), "a:1", text).is_well_formed();
        assert!(is_well_formed(&"a".repeat(Address::BYTES_MAX)));
        for text in ["", "a|b:1", "a b:1", "a\u{7}:1", &"a".repeat(Address::BYTES_MAX + 1)] {
            assert!(!is_well_formed(text), "{text:?}");
        }
    }
}
