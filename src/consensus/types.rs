//! The plain types of the core. Every number that could be swapped for another is a type of its own.

use std::fmt;

use bytes::Bytes;

macro_rules! numbers {
    ($($(#[$doc:meta])* $name:ident,)*) => {$(
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub struct $name(pub u64);

        impl $name {
            /// The one after this. Overflow is a broken invariant: 2^63 of anything here outlasts the hardware.
            #[must_use]
            pub fn next(self) -> Self {
                Self(self.0 + 1)
            }

            /// The one before this, or zero.
            #[must_use]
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
    /// A term of office: at most one leader each.
    Term,
    /// A position in the replicated log. The first entry, the founding record, is 1; 0 is "before the log".
    Index,
    /// How often this incarnation has started. Durable before the first word to a peer.
    Boot,
    /// Names one batch handed to the store; see [`crate::consensus::Output::Persist`].
    Ticket,
    /// A round of heartbeats; reads wait for one begun after them.
    Round,
    /// Which kinds of entries a build reads, and a log may have. Releases number the steps by which they add kinds; 0 is all that
    /// version 0.2.0 knew. A build that reads a format reads all before it.
    Format,
}

/// Which replica of the address book. Stable for the life of the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ReplicaId(pub u16);

impl fmt::Display for ReplicaId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// Which life of a replica's disk: drawn at random when a data directory is made. A replica whose disk was wiped
/// comes back with the same id and another incarnation, and so cannot speak for what it has forgotten.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Incarnation(pub u64);

impl fmt::Display for Incarnation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:x}", self.0)
    }
}

/// Names one cluster for ever: drawn at random when it is founded.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ClusterId(pub u64);

impl fmt::Display for ClusterId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}", self.0)
    }
}

/// A replica in one of its incarnations: what votes and acknowledgements are counted by.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Member {
    /// Which replica.
    pub id: ReplicaId,
    /// In which life.
    pub incarnation: Incarnation,
}

impl fmt::Display for Member {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.id, self.incarnation)
    }
}

/// How changes are replicated. Stands in the founding record; it is no toggle.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum Mode {
    /// Raft: a majority of the voters.
    #[default]
    Quorum,
    /// Every member of the present view: down to the last one, where crashes are the only faults.
    PrimaryBackup,
}

/// Where a replica is reached. To the core texts that are equal or not.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Address {
    /// Which replica.
    pub id: ReplicaId,
    /// Where clients connect, as `host:port`.
    pub clients: String,
    /// Where replicas connect, as `host:port`.
    pub replicas: String,
    /// Other ways in for clients.
    pub doors: Doors,
}

/// Other ways in to a replica. To the core texts that are equal or not.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Doors {
    /// Where browsers connect: a URL without a path.
    pub web: Option<String>,
    /// Where clients connect with TLS, as `host:port`.
    pub tls: Option<String>,
}

impl Address {
    /// The longest of the texts, in bytes: `https://`, a DNS name and a port.
    pub const BYTES_MAX: usize = 270;

    /// A replica without other ways in.
    pub fn new(id: ReplicaId, clients: impl Into<String>, replicas: impl Into<String>) -> Self {
        Self { id, clients: clients.into(), replicas: replicas.into(), doors: Doors::default() }
    }

    /// Its texts.
    pub fn texts(&self) -> impl Iterator<Item = &String> {
        let Doors { web, tls } = &self.doors;
        [&self.clients, &self.replicas].into_iter().chain(web).chain(tls)
    }

    /// Whether all of them can stand as words of a line.
    pub fn is_sound(&self) -> bool {
        let word = |text: &str| {
            let clean = !text.chars().any(|c| c == '|' || c.is_whitespace() || c.is_control());
            clean && !text.is_empty() && text.len() <= Self::BYTES_MAX
        };
        self.texts().all(|text| word(text))
    }

    /// Whether another replica could not listen where this one does.
    pub fn collides(&self, other: &Self) -> bool {
        let mine = [&self.clients, &self.replicas];
        mine.contains(&&other.clients) || mine.contains(&&other.replicas)
    }
}

/// The voters, and those that never may vote again. Entries carry it; the newest in the log is in force, committed or not.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Membership {
    /// Sorted by id; at most one incarnation of an id.
    pub voters: Vec<Member>,
    /// Incarnations that were taken out of the voters: they are refused for ever.
    pub removed: Vec<Member>,
    /// The members' addresses, sorted by id. Empty until the first change of members: until then the address book is that of
    /// the config.
    pub addresses: Vec<Address>,
}

impl Membership {
    /// Whether this very incarnation votes.
    pub fn votes(&self, member: Member) -> bool {
        self.voters.contains(&member)
    }

    /// The voting incarnation of an id.
    pub fn voter(&self, id: ReplicaId) -> Option<Member> {
        self.voters.iter().copied().find(|m| m.id == id)
    }

    /// Whether the cluster counts on a replica of that id: it votes, or was wiped and will vote again. (In entries of
    /// releases without addresses, a replica was removed only to be replaced.)
    pub fn belongs(&self, id: ReplicaId) -> bool {
        let awaited = match &self.addresses[..] {
            [] => self.removed.iter().any(|m| m.id == id),
            addresses => addresses.iter().any(|a| a.id == id),
        };
        awaited || self.voter(id).is_some()
    }

    /// Whether that incarnation was removed, and not to be replaced.
    pub fn is_dismissed(&self, member: Member) -> bool {
        self.removed.contains(&member) && !self.belongs(member.id)
    }
}

/// What founds a cluster: entry 1 of every log, in term 0.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Founding {
    /// The cluster's name for ever.
    pub cluster: ClusterId,
    /// How it replicates.
    pub mode: Mode,
    /// Its first voters, sorted by id.
    pub members: Vec<Member>,
    /// Entries of this format may follow at once: each of the voters read it. No release before it has written to this log.
    pub format: Format,
}

impl Founding {
    /// A build that reads less reads no record with a format.
    pub const WITH_FORMAT: Format = Format(3);
}

/// The content of an entry. To the core a command is opaque bytes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Body {
    /// The start of a term: commits what earlier terms left.
    Noop,
    /// Entry 1.
    Founding(Founding),
    /// A change of the voters.
    Membership(Membership),
    /// Something for the state machine: one line of text, without LF.
    Command(Bytes),
    /// Entries of this format may follow.
    Allow(Format),
}

impl Body {
    /// The format of which entries may follow this one.
    pub fn allows(&self) -> Option<Format> {
        match self {
            Self::Allow(format) => Some(*format),
            Self::Founding(record) => Some(record.format).filter(|format| *format > Format(0)),
            Self::Noop | Self::Membership(_) | Self::Command(_) => None,
        }
    }
}

/// One row of the replicated log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry {
    /// Its position; contiguous.
    pub index: Index,
    /// The term in which a leader appended it; never falls along the log.
    pub term: Term,
    /// What time it was for the leader when it was appended, in Unix milliseconds. It can fall along the log, after a clock
    /// was corrected: it is shown, and decides nothing.
    pub time: u64,
    /// Its content.
    pub body: Body,
}

impl Entry {
    /// A command entry's fixed cost in memory, beside its bytes; for budgets.
    pub const OVERHEAD_BYTES: usize = 96;

    /// What the entry costs of a byte budget.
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

/// Term and vote: durable before they are spoken.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct HardState {
    /// The highest term this replica has taken part in.
    pub term: Term,
    /// Its vote in that term.
    pub vote: Option<Member>,
}

/// How far this replica is in the founding of its cluster. Only a sealed one votes or leads.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum FoundingState {
    /// Holds nothing: new, or wiped. It cannot know which.
    #[default]
    Blank,
    /// Holds the founding record, but has not yet seen that all members do.
    Copied,
    /// All members held the record once: the cluster exists.
    Sealed,
}

/// One run of a process: its boot count, and a number drawn at random when it started. A reconnecting process shows the
/// same run; a copy of its disk, started elsewhere or later, can repeat the count but not the number.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Run {
    /// How often this incarnation has started.
    pub boot: Boot,
    /// Tells two starts with the same count apart.
    pub nonce: u32,
}
