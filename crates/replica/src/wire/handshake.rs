//! How two replicas prove who they are before a link carries anything.
//!
//! ```text
//! dialer:   hello|2|data|plainsong|2|<introduction>|<nonce>
//! acceptor: nonce|<nonce>                                                 or  refuse|text
//! dialer:   proof|<proof>                                                 or  proof|<succession>|<proof>
//! acceptor: hello|2|data|plainsong|1|<introduction>|<nonce>|<proof>       or  refuse|TWIN|text|<proof>
//! ```
//!
//! A proof ends its line. It is an HMAC-SHA-256 over all lines of the connection so far, and the side that sends it. Both nonces are
//! in it, so neither an old proof nor one of the other side can be repeated. On an encrypted connection it also covers a value that
//! only the two ends of the TLS session know. A relay that ends TLS on both sides has two sessions, so the proofs that it passes on
//! are wrong.
//!
//! # What a peer without the secret gets
//! - If it dials, nothing that depends on the secret, because the dialer proves first.
//! - If it is dialed, because it has the address of a dead replica, it gets one proof, which no other replica accepts. It
//!   can try guesses of the secret on that proof. So the key of the HMAC is the Argon2id hash of the secret ([`Credentials`]): each guess
//!   costs 19 MiB and some 20 ms.
//!
//! # Refusals
//! A refusal is one line, `refuse|text`, that says what to do. The two that end the refused process, `refuse|TWIN|…` and
//! `refuse|REMOVED|…`, have a proof. Without it:
//!   1. Replica 2 of one cluster is wiped. Its new config has the address of replica 1 of another cluster, with another secret.
//!   2. That one is linked with a replica 2 of its own, and answers `TWIN`.
//!   3. The first replica 2 ends, though no other process has its id.
//!
//! The proof does not help between two clusters with the same name and secret. There, an empty replica with a wrong address can be taken
//! for a missing replica of the other cluster.

use std::fmt;

use argon2::Argon2;
use chat::{Hex, OLDEST_PEER_RELEASE};
use hmac::{Hmac, KeyInit, Mac};
use plainsong_consensus::founding::Introduction;
use plainsong_consensus::{FoundingState, Member, ReplicaId};
use sha2::Sha256;
use subtle::ConstantTimeEq;

use super::fields::{PeerFields, hex, print};
use crate::machine::FLOOR;

/// The version of the protocol between replicas. A peer with another version is refused.
pub const VERSION: u32 = 2;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum LinkKind {
    /// The link that carries the log, votes, reads and the lists of online accounts.
    Data,
    Heartbeat,
    /// A short connection that only checks whether the same process of a replica still answers.
    Probe,
    /// A link over which the dialer passes on the requests of monitors that it cannot serve itself.
    Relay,
}

variants!(LinkKind {
    "data" Data {},
    "heartbeat" Heartbeat {},
    "probe" Probe {},
    "relay" Relay {},
});

/// The first word of a refusal that ends the refused process, because another one runs under its id.
pub const DUPLICATE_ID: &str = "TWIN|";
/// The first word of a refusal that ends the refused process, because its replica was removed, or its cluster is succeeded.
pub const REMOVED: &str = "REMOVED|";
/// The first word of a refusal that only asks for TLS. It needs no proof, because a forged one does no harm.
pub const ENCRYPT: &str = "ENCRYPT|";

/// The key with which a replica, or a command of an operator, proves itself. `Debug` does not print it.
#[derive(Clone)]
pub struct Credentials {
    pub cluster_name: String,
    key: MacKey,
}

type MacKey = [u8; 32];

impl Credentials {
    /// Derives the key from the cluster's name and secret. This takes about 20 ms, so call it once for each process.
    pub fn new(cluster_name: &str, secret: &str) -> Self {
        Self { cluster_name: cluster_name.to_owned(), key: key(cluster_name, secret) }
    }

    /// Derives a key for another `purpose`. All replicas get the same one, and it reveals nothing of the key of the handshake.
    pub fn key_for(&self, purpose: &str) -> [u8; 32] {
        <Sha256 as sha2::Digest>::digest([&self.key, purpose.as_bytes()].concat()).into()
    }
}

fn key(cluster_name: &str, secret: &str) -> MacKey {
    // The same secret in two clusters gives two keys. The prefix is there because a salt has 8 bytes or more.
    let salt = format!("plainsong|{cluster_name}");
    let mut key = MacKey::default();
    let hashed = Argon2::default().hash_password_into(secret.as_bytes(), salt.as_bytes(), &mut key);
    hashed.expect("lengths are in bounds");
    key
}

impl fmt::Debug for Credentials {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Credentials({:?})", self.cluster_name)
    }
}

/// Why a link is refused.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum LinkRefusal {
    #[error("this is the internal port of a replica, for other replicas; clients use its `port`")]
    NotAReplica,
    #[error(
        "the other replica uses version {0} of the protocol between replicas, and this one version {VERSION}: run the same release on both"
    )]
    Version(String),
    #[error("this is cluster {0:?}: correct `cluster` or the address in config.yaml")]
    ClusterNameMismatch(String),
    #[error("the data directories belong to two different clusters: correct `data_dir` or the address in config.yaml")]
    OtherCluster,
    #[error("this is not replica {0}: correct the address in config.yaml")]
    OtherReplica(ReplicaId),
    /// The replica's id is unknown, or is this replica's own.
    #[error(
        "replica id {0} is not one this replica expects: correct `replicas` in config.yaml, or start a new or removed replica with --join"
    )]
    UnknownReplica(ReplicaId),
    #[error(
        "{DUPLICATE_ID}another process runs as replica {0}, and answers: stop one of the two, or give this one another id"
    )]
    DuplicateId(ReplicaId),
    #[error("{REMOVED}replica {0} was removed from this cluster")]
    Removed(Member),
    /// It has the refuser's succession, which [`super::succession`] explains.
    #[error("{REMOVED}a recovery has replaced its cluster|{0}")]
    Succeeded(String),
    #[error("{ENCRYPT}this replica accepts only encrypted connections: run the same release on both")]
    Plain,
    #[error(
        "replica {0} runs a release that cannot read this cluster's log any more: install the release of the others there"
    )]
    Outdated(ReplicaId),
    #[error(
        "replica {0} runs a release before {OLDEST_PEER_RELEASE}, which cannot run beside the newer one: upgrade all replicas to \
         {OLDEST_PEER_RELEASE} first, or stop all replicas once, and start them with the newer release"
    )]
    BelowFloor(ReplicaId),
    #[error(
        "the proof of `secret` is wrong: give every replica the same `secret` or `secret_file`, or, with neither, the same \
         `data_dir`"
    )]
    WrongSecret,
}

impl LinkRefusal {
    /// Returns whether this refusal requires the refused process to exit.
    pub fn is_fatal(&self) -> bool {
        matches!(self, Self::DuplicateId(_) | Self::Removed(_) | Self::Succeeded(_))
    }

    /// Prints the refusal for the other side, without LF. One that makes the refused process exit is authenticated with the cluster's
    /// secret, over `transcript`.
    pub fn print(&self, transcript: &mut Transcript) -> String {
        let line = format!("refuse|{self}");
        if self.is_fatal() { transcript.prove(Side::Acceptor, &line) } else { line }
    }
}

/// Returns the reason in a refusal, without its proof, or `None` if the line is not a refusal. A refusal that would end this process is an
/// error unless its proof is right.
pub fn parse_refusal<'a>(line: &'a str, transcript: &mut Transcript) -> Result<Option<&'a str>, LinkRefusal> {
    let Some(why) = line.strip_prefix("refuse|") else { return Ok(None) };
    if !why.starts_with(DUPLICATE_ID) && !why.starts_with(REMOVED) {
        return Ok(Some(why));
    }
    Ok(transcript.check(Side::Acceptor, line)?.strip_prefix("refuse|"))
}

/// The content of a `hello` line, with which a replica introduces itself in the handshake of a link.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Hello {
    pub kind: LinkKind,
    pub cluster_name: String,
    /// The replica that the sender expects at the other end.
    pub to: ReplicaId,
    /// What the sender says about itself.
    pub who: Introduction,
    /// A random number that is drawn for this connection.
    pub nonce: u128,
}

records! {
    Hello { kind, cluster_name, to, who, nonce: hex }
    Introduction { member, run, cluster, founding, config_digest: hex, joins, last, reads, uses }
}

variants!(FoundingState {
    "blank" Blank {},
    "copied" Copied {},
    "sealed" Sealed {},
});

impl Hello {
    /// Prints the `hello` line, without LF.
    pub fn print(&self) -> String {
        print(&format!("hello|{VERSION}"), self)
    }

    /// Reads a `hello` line, without a proof.
    pub fn parse(line: &str) -> Result<Self, LinkRefusal> {
        let mut fields = after_version(line, "hello")?;
        fields.read().filter(|_| fields.is_empty()).ok_or(LinkRefusal::NotAReplica)
    }

    /// Checks whether the sender of this hello may connect to the replica whose hello is `mine`. The sender must be a
    /// replica for which `knows` returns true, or one that asks to join the cluster, which the leader decides on.
    pub fn check(&self, mine: &Hello, knows: impl Fn(ReplicaId) -> bool) -> Result<(), LinkRefusal> {
        let id = self.who.member.id;
        if self.cluster_name != mine.cluster_name {
            return Err(LinkRefusal::ClusterNameMismatch(mine.cluster_name.clone()));
        }
        if id == mine.who.member.id || !(knows(id) || self.who.joins) {
            return Err(LinkRefusal::UnknownReplica(id));
        }
        if self.to != mine.who.member.id {
            return Err(LinkRefusal::OtherReplica(self.to));
        }
        match (self.who.cluster, mine.who.cluster) {
            (Some(theirs), Some(ours)) if theirs != ours => Err(LinkRefusal::OtherCluster),
            _ if self.who.reads < FLOOR => Err(LinkRefusal::BelowFloor(id)),
            _ if !self.who.can_follow(&mine.who) => Err(LinkRefusal::Outdated(id)),
            _ if !mine.who.can_follow(&self.who) => Err(LinkRefusal::Outdated(mine.who.member.id)),
            _ => Ok(()),
        }
    }
}

/// Checks the keyword and the version at the start of a handshake line, and returns the fields after them.
pub(super) fn after_version<'a>(line: &'a str, word: &str) -> Result<PeerFields<'a>, LinkRefusal> {
    let mut fields = PeerFields::of(line);
    if fields.word() != Some(word) {
        return Err(LinkRefusal::NotAReplica);
    }
    match fields.word() {
        Some(version) if version == VERSION.to_string() => Ok(fields),
        Some(version) if !version.is_empty() => Err(LinkRefusal::Version(version.chars().take(20).collect())),
        _ => Err(LinkRefusal::NotAReplica),
    }
}

/// Prints the first handshake line of the side that accepted the connection, without LF.
pub fn print_nonce(nonce: u128) -> String {
    format!("nonce|{nonce:x}")
}

/// Returns whether the line is one that [`print_nonce`] prints. The nonce's value matters only as part of the [`Transcript`].
pub fn is_nonce(line: &str) -> bool {
    line.strip_prefix("nonce|").and_then(hex).is_some()
}

#[derive(Clone, Copy, Debug)]
pub enum Side {
    Dialer,
    Acceptor,
}

/// All lines of a connection so far. Every proof that a side knows the cluster's secret is computed over them. Both sides add the same
/// lines in the same order.
#[derive(Clone)]
pub struct Transcript {
    mac: Hmac<Sha256>,
}

impl Transcript {
    /// Starts an empty transcript. If the connection is encrypted, `session` is the value that only the two ends of the TLS session know.
    pub fn new(credentials: &Credentials, session: Option<[u8; 32]>) -> Self {
        let mut mac = Hmac::<Sha256>::new_from_slice(&credentials.key).expect("HMAC takes a key of any length");
        if let Some(session) = session {
            // No line begins like this.
            mac.update(b"|tls|");
            mac.update(&session);
        }
        Self { mac }
    }

    /// Adds a line that has no proof, of either side.
    pub fn add(&mut self, line: &str) {
        self.mac.update(line.as_bytes());
        self.mac.update(b"\n");
    }

    /// Adds a line of this side. Returns it with its proof of the cluster's secret.
    pub fn prove(&mut self, side: Side, line: &str) -> String {
        self.add(line);
        format!("{line}|{}", proof(&self.mac, side))
    }

    /// Adds a line of the other side, if its proof of the cluster's secret is right. Returns it without the proof.
    pub fn check<'a>(&mut self, side: Side, line: &'a str) -> Result<&'a str, LinkRefusal> {
        let (text, given) = line.rsplit_once('|').ok_or(LinkRefusal::WrongSecret)?;
        self.add(text);
        if is_same_proof(given, &proof(&self.mac, side)) { Ok(text) } else { Err(LinkRefusal::WrongSecret) }
    }
}

fn proof(mac: &Hmac<Sha256>, side: Side) -> String {
    let mut mac = mac.clone();
    mac.update(match side {
        Side::Dialer => b"dialer",
        Side::Acceptor => b"acceptor",
    });
    Hex(&mac.finalize().into_bytes()).to_string()
}

/// Whether two proofs are equal, in a time that does not depend on where they differ.
fn is_same_proof(given: &str, right: &str) -> bool {
    right.as_bytes().ct_eq(given.as_bytes()).into()
}
