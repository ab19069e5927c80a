//! The messages between replicas, and their keywords and fields on the wire.

use bytes::{BufMut as _, Bytes, BytesMut};
use chat::{AccountId, Audience, FileHash, FormerTicket, Name, TypingNotice};
use plainsong_consensus::{
    Base, ChangeRefusal, ChangeVerdict, Checkpoint, Format, Frame, Index, Member, MemberChange, ReplicaId, Run,
    Snapshot, ViewFrame,
};

use super::fields::{PeerField, PeerFields, put};
use super::forget::ForgetLine;
use super::limits::PRESENCE_NAMES_PER_LINE;
use super::paging::PagingLine;

/// What one replica sends to another over a link.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PeerLine {
    Frame(Frame),
    /// The accounts with sessions at the sender. Every link begins with a full list.
    Presence(Presence),
    /// Tells the named process that its disk is an old copy, and that it must restart blank. The process is named, because a later one of
    /// the same replica may read the line.
    Restored(Member, Run),
    /// Tells the named process that its replica was removed from the cluster.
    Removed(Member, Run),
    /// Asks for a chunk of a snapshot. Chunks are pulled, so that the downloading replica's disk sets the pace.
    Fetch(FetchChunk),
    Chunk(Chunk),
    /// Reports on the condition of replicas. The leader sends them on all replicas with its heartbeats, and a follower on itself with its
    /// replies.
    Report(Vec<ReplicaReport>),
    /// The sender's wall clock, in Unix milliseconds.
    Clock(u64),
    /// The release that the sender runs.
    Release(String),
    /// How long a write takes on the sender's disk, in milliseconds, or 0 if it is too short to matter.
    Disk(u64),
    /// Asks the leader to hold proposals back because the sender's state is behind, or ends that request.
    Behind(bool),
    /// Asks the leader to allow entries of this format. Only the previous release sends it.
    Allow(Format),
    /// A message about an attached file.
    File(FileLine),
    /// Asks for a [`PeerLine::Pong`] with the same timestamp.
    Ping(u64),
    Pong(u64),
    /// The links of the sender, or of a replica that cannot reach the receiver.
    Links(LinkReport),
    /// The leader is about to hand over to the receiver, which should hand back to this replica when its links work again.
    StandIn(ReplicaId),
    /// A message about forgetting.
    Forget(ForgetLine),
    Paging(Box<PagingLine>),
    Typing(Box<TypingNotice>),
    /// Whether the sender's disk has little space left.
    LowSpace(bool),
    Lingering(LingeringLine),
}

/// A change to the sender's connections that have outlived their tickets. Every link begins with all of them. `session` tells them
/// apart.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LingeringLine {
    Began { account: AccountId, session: u64, ticket: FormerTicket },
    Ended { account: AccountId, session: u64 },
}

/// One replica's report on its connections to the other replicas.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LinkReport {
    pub from: ReplicaId,
    /// The leader that the reporting replica follows, or its own id if it leads.
    pub leader: Option<ReplicaId>,
    /// Whether the replica has had enough time to link with all peers, so that those missing from `links` are unreachable.
    pub is_complete: bool,
    pub links: Vec<PeerLink>,
}

/// One link in a [`LinkReport`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PeerLink {
    pub peer: ReplicaId,
    pub is_up: bool,
    pub round_trip_ms: u64,
}

impl LinkReport {
    /// Whether the replica reports that it cannot reach this peer.
    pub fn misses(&self, peer: ReplicaId) -> bool {
        self.link(peer).map_or(self.is_complete, |link| !link.is_up)
    }

    /// Returns the round-trip time to `peer` in milliseconds, or `None` unless that link is reported as up.
    pub fn round_trip_ms(&self, peer: ReplicaId) -> Option<u64> {
        self.link(peer).filter(|link| link.is_up).map(|link| link.round_trip_ms)
    }

    fn link(&self, peer: ReplicaId) -> Option<&PeerLink> {
        self.links.iter().find(|link| link.peer == peer)
    }
}

/// A message between replicas about an attached file. See [`crate::replica::files`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FileLine {
    /// Asks the receiver to store this file, and to confirm once it has the file and has applied the log up to `upto`.
    Keep { hash: FileHash, bytes: u64, upto: Index },
    /// Confirms that the sender stores the file, and has applied the log up to `upto`.
    Kept { hash: FileHash, upto: Index },
    /// Whether the sender lacks files.
    Behind(bool),
    /// Asks for the part of the file that begins at `offset`.
    Fetch { hash: FileHash, offset: u64 },
    /// A part of a file, of at most [`super::limits::CHUNK_BYTES_MAX`] bytes. It is empty if the sender has no more.
    Part { hash: FileHash, offset: u64, bytes: Bytes },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FetchChunk {
    /// The snapshot's checksum.
    pub copy: u64,
    /// The offset of the first requested byte.
    pub offset: u64,
}

/// A part of a snapshot.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Chunk {
    /// The snapshot's checksum.
    pub copy: u64,
    /// The offset of the chunk in the snapshot.
    pub offset: u64,
    /// The chunk's data, of at most [`super::limits::CHUNK_BYTES_MAX`] bytes.
    pub bytes: Bytes,
}

/// A change of the accounts that are online at the sender.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Presence {
    /// Whether the receiver must first forget all accounts that it knew to be online at the sender.
    pub full: bool,
    pub online: Vec<Name>,
    pub offline: Vec<Name>,
}

/// One replica's condition, as `status` shows it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReplicaReport {
    pub id: ReplicaId,
    /// Whether the replica answers heartbeats.
    pub up: bool,
    pub votes: bool,
    /// Whether the replica's disk is full, so that it acknowledges nothing.
    pub full: bool,
    /// The index up to which the replica has applied the log.
    pub applied: Index,
    /// The replica's newest state digest, taken at an index at which all replicas take one.
    pub checkpoint: Checkpoint,
}

variants!(PeerLine {
    "presence" Presence(presence),
    "restored" Restored(member, run),
    "removed" Removed(member, run),
    "fetch" Fetch(fetch),
    "chunk" Chunk(chunk),
    "news" Report(reports),
    "clock" Clock(millis),
    "disk" Disk(millis),
    "behind" Behind(is_behind),
    "release" Release(release),
    "allow" Allow(format),
    "file" File(line),
    "ping" Ping(stamp),
    "pong" Pong(stamp),
    "links" Links(report),
    "standin" StandIn(original),
    "forget" Forget(line),
    "paging" Paging(line),
    "typing" Typing(notice),
    "lowspace" LowSpace(is_low),
    "lingering" Lingering(line),
    else Frame
});

variants!(LingeringLine {
    "began" Began { account, session, ticket },
    "ended" Ended { account, session },
});

variants!(FileLine {
    "keep" Keep { hash, bytes, upto },
    "kept" Kept { hash, upto },
    "behind" Behind(is_behind),
    "fetch" Fetch { hash, offset },
    "part" Part { hash, offset, bytes },
});

variants!(Frame {
    "prevote" PreVote { term, last, last_term },
    "prevoted" PreVoteReply { term, granted },
    "vote" Vote { term, last, last_term },
    "voted" VoteReply { term, granted },
    "append" Append { term, prev, prev_term, commit, entries },
    "appended" AppendOk { term, matched },
    "unmatched" AppendReject { term, prev, hint, hint_term },
    "snapshot" Snapshot { term, snapshot },
    "stand" TimeoutNow { term },
    "read" ReadIndex { term, id },
    "readable" ReadIndexReply { term, id, index },
    "forward" Forward { term, payloads },
    "change" Change { term, id, change },
    "changed" ChangeReply { term, id, verdict },
    "beat" Heartbeat { term, round, commit },
    "beaten" HeartbeatReply { term, round, received },
    "found" Found(record),
    "founded" FoundingStatus { cluster, state },
    else View
});

variants!(ViewFrame {
    "propose" Propose(view),
    "accepted" Accepted(id),
    "installed" Installed(view),
    "views" Report { installed, promised, warm },
});

variants!(MemberChange {
    "join" Join(member, address) if member.id == address.id,
    "remove" Remove(id),
});

variants!(ChangeVerdict {
    "done" Done(index),
    "noted" Noted {},
    "later" Later {},
    "no" Refused(refusal),
});

variants!(ChangeRefusal {
    "underway" ChangeInProgress {},
    "id" IdInUse(id),
    "address" AddressInUse(id),
    "notthere" NotFoundAt(id),
    "removed" Removed {},
    "unknown" Unknown(id),
    "nowhere" NoAddress(id),
    "founded" Founded {},
    "founding" FoundingInProgress {},
    "notblank" NotBlank(id),
    "book" ConfigMismatch(id),
    "ask" AskLowerId(id),
    "few" TooFewToFound { here, needed },
    "last" LastVoter {},
    "fixed" FixedMembers {},
    "quorum" WouldLoseQuorum { voters, alive, needed },
});

variants!(Audience {
    "partner" Partner(account),
    "room" Room(room, except),
});

records! {
    Base { index, term, time, digest: hex }
    Checkpoint { index, digest: hex }
    Chunk { copy: hex, offset, bytes }
    FetchChunk { copy: hex, offset }
    FormerTicket { id, label }
    LinkReport { from, leader, is_complete, links }
    PeerLink { peer, is_up, round_trip_ms }
    ReplicaReport { id, up, votes, full, applied, checkpoint }
    Run { boot, nonce: hex }
    Snapshot { base, bytes, checksum: hex, cluster, named }
    TypingNotice { by, is_active, root, audience }
}

/// Implements `PeerField` for lists that take the rest of the line.
macro_rules! trailing_lists {
    ($($item:ty),*) => {$(
        impl PeerField for Vec<$item> {
            fn write(&self, out: &mut BytesMut) {
                for item in self {
                    item.write(out);
                }
            }

            fn read(from: &mut PeerFields<'_>) -> Option<Self> {
                let mut items = Self::new();
                while !from.is_empty() {
                    items.push(from.read()?);
                }
                Some(items)
            }
        }
    )*};
}

trailing_lists!(AccountId, PeerLink, ReplicaReport);

/// Names are cut into lines of a bounded length.
impl PeerField for Presence {
    fn write(&self, out: &mut BytesMut) {
        let full = self.full.then_some(("full", &[][..]));
        let names = [("online", &self.online), ("offline", &self.offline)];
        let names = names
            .into_iter()
            .flat_map(|(word, names)| names.chunks(PRESENCE_NAMES_PER_LINE).map(move |names| (word, names)));
        for (line, (word, names)) in full.into_iter().chain(names).enumerate() {
            if line > 0 {
                out.put_slice(b"\npresence");
            }
            put(out, word);
            for name in names {
                put(out, name.as_str());
            }
        }
    }

    fn read(from: &mut PeerFields<'_>) -> Option<Self> {
        let word = from.word()?;
        let mut names = Vec::new();
        while let Some(name) = from.word() {
            names.push(Name::fold(name).ok()?);
        }
        match word {
            "full" if names.is_empty() => Some(Self { full: true, ..Self::default() }),
            "online" => Some(Self { online: names, ..Self::default() }),
            "offline" => Some(Self { offline: names, ..Self::default() }),
            _ => None,
        }
    }
}
