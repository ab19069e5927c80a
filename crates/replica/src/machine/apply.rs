//! Applies one entry: exactly once, and with the same result on every replica, whatever it contains.

use std::io::Write as _;

use plainsong_consensus::{Body, Boot, Entry, Format, Index, Member, Mode};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::body::{self, BodyKind};
use super::payload::{self, Origin};

/// The storage of the state machine: the chat's state, and next to it the applied index, the digest and the sequence number of each
/// replica's last applied proposal. All of it changes in one transaction.
///
/// Most methods cannot fail, because they concern a few numbers that a storage on disk keeps in memory between commits.
pub trait MachineStorage {
    /// The storage on which the chat's rules work.
    type Chat: chat::Storage;

    /// Returns the chat's part of the state.
    fn chat(&self) -> &Self::Chat;

    /// Returns the chat's part of the state mutably.
    fn chat_mut(&mut self) -> &mut Self::Chat;

    /// Returns the index of the last applied entry.
    fn applied(&self) -> Index;

    /// Returns the rolling digest of all applied entries, which is 0 before the first.
    fn digest(&self) -> u64;

    /// Records that the entry at `index` was applied, and that the digest is now `digest`.
    fn advance(&mut self, index: Index, digest: u64);

    /// Returns the boot count (how often that replica had started) and sequence number of the last applied proposal from `member`, or
    /// `None` if there is none.
    fn stream(&self, member: Member) -> Option<(Boot, u64)>;

    /// Records that proposal number `n`, which `member` sent during its process lifetime `boot`, was applied.
    fn set_stream(&mut self, member: Member, boot: Boot, n: u64);

    /// Returns the replication mode, which determines the form of ids. Every replica takes it from the log entry that
    /// created the cluster.
    fn mode(&self) -> Mode;

    /// Sets the replication mode. It is called when the log entry that created the cluster is applied, or when applying resumes later in a
    /// log.
    fn set_mode(&mut self, mode: Mode);

    /// Returns the newest format that entries are allowed to have.
    fn format(&self) -> Format {
        Format(chat::StorageBase::format_version(self.chat()))
    }

    /// Allows entries of this format, and creates the tables that they need. The format is never lower than the current one.
    fn allow(&mut self, format: Format) -> Result<(), ErrorOf<Self>>;
}

/// The error type of the storage `S`.
pub type ErrorOf<S> = <<S as MachineStorage>::Chat as chat::StorageBase>::Error;

/// The result of applying a log entry to the state. It is the same on every replica.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Applied {
    /// The entry is not a command, or its payload cannot be decoded.
    Nothing,
    /// A command took effect, or was refused by the rules. The replica that proposed it may now answer its client.
    Done {
        /// The replica that proposed the command, and the proposal's sequence number.
        origin: Origin,
        /// The command's outcome, from which its client's reply is derived.
        outcome: chat::Outcome,
    },
    /// The command had no effect, because its sequence number is not the next one expected from the replica that proposed it. That replica
    /// learns from this where to continue.
    Skipped {
        /// The replica that proposed the command, and the proposal's sequence number.
        origin: Origin,
        /// The sequence number that would have been applied. A proposal with a lower number took effect before, and one
        /// with a higher number comes after a gap. It is 0 if nothing from that process lifetime of the proposer will
        /// ever be applied again.
        expected: u64,
    },
}

/// Applies a committed entry to the state, and appends the consequences for this replica's connections to `effects`.
///
/// The caller commits the storage's transaction or, after an error, rolls it back and applies the same entries again.
///
/// # Panics
/// If the entry is not the next one: that is a bug that no input can cause, and the state must not be touched.
pub fn apply<S: MachineStorage>(
    storage: &mut S,
    entry: &Entry,
    effects: &mut Vec<chat::Effect>,
) -> Result<Applied, ErrorOf<S>> {
    let applied = storage.applied();
    assert!(
        entry.index == applied.next(),
        "entry {} of term {} is to be applied, but the state is at entry {applied}",
        entry.index,
        entry.term
    );
    if let Body::Founding(record) = &entry.body {
        storage.set_mode(record.mode);
    }
    // Two leaders in a row may have allowed the same.
    if let Some(format) = entry.body.allows().filter(|format| *format > storage.format()) {
        let before = storage.format();
        let id = storage.mode().id(entry.term, entry.index);
        storage.allow(format)?;
        chat::protect_earlier_history(storage.chat_mut(), before.0, chat::MessageId(id))?;
    }
    let done = match &entry.body {
        Body::Command(payload) => apply_payload(storage, entry, payload, effects)?,
        Body::Noop | Body::Founding(_) | Body::Membership(_) | Body::Allow(_) => Applied::Nothing,
    };
    let digest = digest(storage.digest(), entry, &done);
    storage.advance(entry.index, digest);
    Ok(done)
}

fn apply_payload<S: MachineStorage>(
    storage: &mut S,
    entry: &Entry,
    payload: &[u8],
    effects: &mut Vec<chat::Effect>,
) -> Result<Applied, ErrorOf<S>> {
    let Ok(proposal) = payload::decode(payload) else {
        return Ok(Applied::Nothing);
    };
    let origin = proposal.origin;
    let expected = expected(storage.stream(origin.member), origin.boot);
    if origin.n != expected || expected == 0 {
        return Ok(Applied::Skipped { origin, expected });
    }
    storage.set_stream(origin.member, origin.boot, origin.n);
    // An entry that cannot be read has no effect on the chat, but it uses up its number in the stream. Otherwise its
    // origin would propose it for ever.
    let outcome = match chat::Command::parse(proposal.command) {
        Some(command) => {
            let time = chat::Millis(entry.time);
            let online = proposal.online;
            let quota = proposal.quota;
            let id = storage.mode().id(entry.term, entry.index);
            chat::apply(storage.chat_mut(), id, time, online, &quota, &command, effects)?
        }
        None => chat::Outcome::refused(chat::ErrCode::BadRequest),
    };
    Ok(Applied::Done { origin, outcome })
}

/// The only number of a stream that may be applied now. A replica that restarts begins again at 1. Its earlier
/// proposals are over: their clients got `UNKNOWN`, or nothing.
#[inline]
fn expected(last: Option<(Boot, u64)>, boot: Boot) -> u64 {
    match last {
        Some((last_boot, _)) if boot < last_boot => 0,
        Some((last_boot, n)) if boot == last_boot => n.saturating_add(1),
        Some(_) | None => 1,
    }
}

/// The usual size of an entry's printed result in bytes, for sizing the digest's buffer.
const RESULT_BYTES_USUAL: usize = "ok|queued|9223372036854775807".len();

/// Chains an entry and its result to everything before. Two replicas with equal digests at an index have applied the
/// same entries with the same outcomes.
///
/// XXH3-64, seeded with the previous digest, over: index, term, time (each 8 bytes, little endian), the kind (1 byte),
/// the length of the body's line (8 bytes), the line, and the result as text: nothing, a printed outcome, or
/// `skipped|<expected>`. Replicas of different versions compare it, so it must never change.
#[inline]
fn digest(previous: u64, entry: &Entry, applied: &Applied) -> u64 {
    let line = body::line(&entry.body);
    let mut input = Vec::with_capacity(4 * size_of::<u64>() + 1 + line.len() + RESULT_BYTES_USUAL);
    for number in [entry.index.0, entry.term.0, entry.time] {
        input.extend_from_slice(&number.to_le_bytes());
    }
    input.push(BodyKind::of(&entry.body) as u8);
    input.extend_from_slice(&(line.len() as u64).to_le_bytes());
    input.extend_from_slice(&line);
    match applied {
        Applied::Nothing => Ok(()),
        Applied::Done { outcome, .. } => write!(input, "{outcome}"),
        Applied::Skipped { expected, .. } => write!(input, "skipped|{expected}"),
    }
    .expect("a Vec takes any bytes");
    xxh3_64_with_seed(&input, previous)
}
