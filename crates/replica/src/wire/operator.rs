//! The exchange in which a replica that joins, or a command of an operator, asks a member for a change.
//!
//! ```text
//! caller:  admin|2|plainsong|<nonce>
//! member:  nonce|<nonce>
//! caller:  join|6.a0|6 127.0.0.1:5006 127.0.0.1:7006|<proof>       or  remove|3|…, or  found|…, or  book|…, or
//!          account|operator|@<key>|4|bob|<proof>                  a change of an account, as the log keeps it
//! member:  proof|<proof>
//! member:  noted                                          or  done|41, later, no|…
//! member:  book|<cluster>|<entry>|<how many>               the addresses of all members, and the entry that they are from
//! member:  1 127.0.0.1:5001 127.0.0.1:7001
//! member:  ok|delete|bob                                  for a change of an account: the reply that a client would get
//!
//! caller:  rooms||<proof>                                  or, to continue a list, rooms|#ops|<proof>
//! member:  room|#ops|3|open|ann|<time>|<topic>             after the address book: one line for each room
//! member:  ok|1                                        accounts and admins in the same way
//!
//! caller:  count|#ops|0|<proof>                            the messages of a mailbox after this id
//! member:  ok|<how many>|<id of the last one>             of one step; 0 at the end
//!
//! caller:  erasable|<cursor>|sender|bob|<proof>             a page of the messages to erase; or  room|#ops|<before>, or  ids|52,57
//! member:  ok|<cursor>|<is last>|<is deleted>|52,57
//!
//! caller:  impact|<after>|delete|bob|<proof>               what this does to paging in the next rooms; or  erase|<cursor>|sender|bob
//! member:  impact|heartbeat|#ops|backup                   one line for each consequence
//! member:  ok|<the room after which to continue>          0 at the end
//!
//! caller:  verdict|<proof>                                 can the rooms in `oncall.rooms` page?
//! member:  finding|<level>|<cause>|<remedy>               one line for each finding, and `ok`
//!
//! caller:  holds|<proof>                                   where are pages held?
//! member:  hold|<text>                                    one line for each hold, and `ok`
//!
//! caller:  access|bob|<proof>                              which invitations and keys does this account know?
//! member:  access|<kind>|<id>|<state>|<name>|<rooms>      one line for each, and `ok`
//!
//! caller:  leaders|<proof>
//! member:  leader|<term>|<id>|<time>|<witness>|<why>      one line for each change of the leader, and `ok`
//!
//! caller:  lead|2|<proof>                                  replica 2 is to lead
//! member:  ok                                             or  err|<why not>; `retry` from all but the leader
//!
//! caller:  forgetting|<proof>                              how far has this member come with forgetting?
//! member:  ok|<id>|<entry>|<bytes needed>|<bytes free>|<why its last turn failed>
//!
//! caller:  importing|<import>|bob|#ops|<proof>              how far has this import come, and are these names taken?
//! member:  ok|<applied>|<records>|<oldest>|<text bytes>|<file bytes>|01
//!
//! caller:  survey|names 0 <cursor>|<proof>                  a page of what an import must not add again
//! member:  ok|<cursor>|<row>|<row>
//!
//! caller:  body|records|<bytes>|<SHA-256>|<proof>           after the member's proof, these bytes follow: import|<record>…
//! member:  ok|<applied>
//! member:  more                                           further batches may follow
//! caller:  body|records|<bytes>|<SHA-256>                  and the bytes. The member answers a batch when the next one has arrived,
//! caller:  wait                                           or after this line
//!
//! caller:  body|file|<bytes>|<SHA-256>|<proof>              the same for a file; or  keep|<SHA-256>|<bytes>  for one that was sent before
//! member:  ok                                             a majority has the file
//!
//! caller:  usage|<proof>
//! member:  ok|<bytes that count towards `limits.files_total`>
//! ```
//!
//! The proofs are as in the handshake of links ([`super::handshake`]). The caller proves first.

use std::fmt::{self, Write as _};

use chat::{
    AccountChange, Command, Erasure, ErasureSearch, FileHash, ImpactSearch, ImportInquiry, ImportRecord, ImportSurvey,
    Millis, Name,
};
use plainsong_consensus::{Address, ClusterId, Index, MemberChange, ReplicaId, Term};

use bytes::BytesMut;

use super::fields::{self, PeerField, PeerFields, print, put};
use super::handshake::{LinkRefusal, VERSION, after_version};
use super::limits::IMPORT_BATCH_RECORDS_MAX;
use crate::machine::body::address_text;

/// Returns the first line of an administrative connection, without LF. `nonce` must be freshly drawn for this connection.
pub fn greeting(cluster_name: &str, nonce: u128) -> String {
    format!("admin|{VERSION}|{cluster_name}|{nonce:x}")
}

/// Checks that `line` is a [`greeting`] to this cluster, in this version of the protocol.
pub fn check_greeting(line: &str, cluster_name: &str) -> Result<(), LinkRefusal> {
    let mut fields = after_version(line, "admin")?;
    let name = fields.word();
    let nonce = fields.hex::<u128>();
    if nonce.is_none() || !fields.is_empty() {
        return Err(LinkRefusal::NotAReplica);
    }
    if name == Some(cluster_name) { Ok(()) } else { Err(LinkRefusal::ClusterNameMismatch(cluster_name.to_owned())) }
}

/// An administrative request from an operator's command or a joining replica.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum OperatorRequest {
    /// Asks only for the addresses of all members. The answers to all other requests include them too.
    MemberDirectory,
    /// Asks to create the cluster, at its first start, from the replicas that are up.
    Found,
    /// Asks for a membership change.
    Change(MemberChange),
    /// Asks for a change of an account or a room, to erase messages, to forget, or for the first admin's link. The command is a
    /// [`Command::Operator`], a [`Command::OperatorErase`], [`Command::Forget`] or a [`Command::FirstAdminLink`].
    Account(Command),
    /// Asks for the page of the list of rooms that begins after this name.
    Rooms(String),
    /// Asks for the page of the list of accounts that begins after this name.
    Accounts(String),
    /// Asks for the page of the list of admins that begins after this name.
    Admins(String),
    /// Asks for a list with one account, if there is any.
    AnyAccount,
    /// Asks to count the next batch of messages of an account or a room, after this message id.
    Count(String, u64),
    /// Asks for a page of the messages that an operator wants to erase.
    Erasable(ErasureSearch),
    /// Asks what a deletion or an erasure would do to paging.
    PagingImpact(ImpactSearch),
    /// Asks what is wrong with paging.
    PagingVerdict,
    /// Asks where pages are held.
    Holds,
    /// Asks for the invitations and keys that an account knows.
    Access(Name),
    /// Asks for the leader changes that the replica has seen.
    Leaders,
    /// Asks the leader to hand leadership to this replica.
    Lead(ReplicaId),
    /// Asks how far the replica has come with forgetting, and whether its disk has room for a turn.
    ForgetStatus,
    /// Asks how far an import has come, and whether names are taken.
    ImportStatus(ImportInquiry),
    /// Asks for a page of what an import must not add again.
    ImportSurvey(ImportSurvey),
    /// Asks to append the next records of an import. It is sent as an [`OperatorBody`].
    Import(ImportBatch),
    /// Asks to be answered once enough replicas store the file with this hash and length.
    KeepFile(FileHash, u64),
    /// Asks how many bytes the attached files take.
    FileUsage,
}

/// One or more consecutive records of an import.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ImportBatch(pub Vec<ImportRecord>);

/// Separates the records of a batch. No record contains this control character.
const RECORD_SEPARATOR: char = '\u{1e}';

impl PeerField for ImportBatch {
    fn write(&self, out: &mut BytesMut) {
        put(out, "");
        for record in &self.0 {
            write!(out, "{record}{RECORD_SEPARATOR}").expect("a BytesMut grows");
        }
    }

    fn read(from: &mut PeerFields<'_>) -> Option<Self> {
        let records = from.rest()?.strip_suffix(RECORD_SEPARATOR)?.split(RECORD_SEPARATOR);
        let records: Vec<_> = records.map(ImportRecord::parse).collect::<Option<_>>()?;
        (records.len() <= IMPORT_BATCH_RECORDS_MAX).then_some(Self(records))
    }
}

impl PeerField for ImportSurvey {
    fn write(&self, out: &mut BytesMut) {
        put(out, &self.to_string());
    }

    fn read(from: &mut PeerFields<'_>) -> Option<Self> {
        Self::parse(from.rest()?)
    }
}

impl PeerField for ImportInquiry {
    fn write(&self, out: &mut BytesMut) {
        put(out, &self.to_string());
    }

    fn read(from: &mut PeerFields<'_>) -> Option<Self> {
        Self::parse(from.rest()?)
    }
}

/// The line with which a caller proves that it knows the secret: a request, or the announcement of one that is too large for that line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum OperatorOpening {
    /// The request itself.
    Request(OperatorRequest),
    /// The description of bytes that follow once both sides have proved that they know the secret.
    Body(OperatorBody),
}

/// Describes the bytes that follow the opening line of an admin connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OperatorBody {
    /// What the bytes are.
    pub kind: BodyKind,
    /// The number of bytes.
    pub bytes: u64,
    /// The SHA-256 of the bytes.
    pub hash: FileHash,
}

/// What the body of an admin connection contains.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BodyKind {
    /// A printed [`OperatorRequest::Import`].
    Records,
    /// The contents of a file. The answer is that to [`OperatorRequest::KeepFile`].
    File,
}

variants!(BodyKind {
    "records" Records {},
    "file" File {},
});

variants!(OperatorOpening {
    "body" Body(body),
    else Request
});

variants!(OperatorRequest {
    "book" MemberDirectory {},
    "found" Found {},
    "account" Account(command),
    "rooms" Rooms(after),
    "accounts" Accounts(after),
    "admins" Admins(after),
    "any-account" AnyAccount {},
    "count" Count(name, after),
    "erasable" Erasable(search),
    "impact" PagingImpact(search),
    "verdict" PagingVerdict {},
    "holds" Holds {},
    "access" Access(name),
    "leaders" Leaders {},
    "lead" Lead(id),
    "forgetting" ForgetStatus {},
    "importing" ImportStatus(inquiry),
    "survey" ImportSurvey(survey),
    "import" Import(batch),
    "keep" KeepFile(hash, bytes),
    "usage" FileUsage {},
    else Change
});

/// Only an operator's commands can be read from the wire. All others are refused.
impl PeerField for Command {
    fn write(&self, out: &mut BytesMut) {
        put(out, &self.to_string());
    }

    fn read(from: &mut PeerFields<'_>) -> Option<Self> {
        Self::parse(from.rest()?).filter(|command| {
            matches!(command, Self::Operator { .. } | Self::OperatorErase(_) | Self::Forget | Self::FirstAdminLink(_))
        })
    }
}

impl PeerField for ErasureSearch {
    fn write(&self, out: &mut BytesMut) {
        put(out, &self.to_string());
    }

    fn read(from: &mut PeerFields<'_>) -> Option<Self> {
        Self::parse(from.rest()?)
    }
}

impl PeerField for ImpactSearch {
    fn write(&self, out: &mut BytesMut) {
        put(out, &self.to_string());
    }

    fn read(from: &mut PeerFields<'_>) -> Option<Self> {
        Self::parse(from.rest()?)
    }
}

impl OperatorRequest {
    /// Prints the request as a line, without LF.
    pub fn print(&self) -> String {
        print("", self)
    }

    /// Describes the request for the diagnostic log, without any password hash or text.
    pub fn describe(&self) -> String {
        match self {
            Self::Account(Command::Operator { name, change, .. }) => match change {
                AccountChange::Create(_) => format!("create the account {name}"),
                AccountChange::Password(_) => format!("set another password for the account {name}"),
                AccountChange::Close | AccountChange::CloseById(_) => format!("close the account {name}"),
                AccountChange::Owner(owner) => format!("give the room {name} to {owner}"),
                AccountChange::MakePrivate => format!("make the room {name} private"),
                AccountChange::EndRoom => format!("end the room {name}"),
                AccountChange::Suspend => format!("suspend the account {name}"),
                AccountChange::Resume => format!("resume the account {name}"),
                AccountChange::Admin(true) => format!("make the account {name} an admin"),
                AccountChange::Admin(false) => format!("remove the admin role of the account {name}"),
            },
            Self::Account(Command::OperatorErase(erasure)) => match erasure {
                Erasure::Listed { .. } => format!("erase {} messages by id", erasure.ids().len()),
                Erasure::Batch { of, .. } => format!("erase {} messages of {of}", erasure.ids().len()),
            },
            Self::Account(Command::Forget) => "forget removed content".to_owned(),
            Self::Account(Command::FirstAdminLink(_)) => "create a link for the first admin".to_owned(),
            Self::Import(ImportBatch(records)) => format!("import {} records", records.len()),
            _ => self.print(),
        }
    }

    /// Returns whether an operator's command sends this request many times, so that it is not worth a line in the
    /// diagnostic log.
    pub fn is_routine(&self) -> bool {
        match self {
            Self::Import(ImportBatch(records)) => records.first().is_none_or(|record| record.number > 1),
            Self::Count(..)
            | Self::AnyAccount
            | Self::Erasable(_)
            | Self::PagingImpact(_)
            | Self::PagingVerdict
            | Self::Holds
            | Self::Access(_)
            | Self::Leaders
            | Self::ForgetStatus
            | Self::ImportStatus(_)
            | Self::ImportSurvey(_)
            | Self::KeepFile(..)
            | Self::FileUsage => true,
            _ => false,
        }
    }

    /// Returns whether the request writes to the log or to the disks of a majority, so that another member may succeed where one fails.
    pub fn is_write(&self) -> bool {
        matches!(self, Self::Account(_) | Self::Import(_) | Self::KeepFile(..))
    }

    /// Reads what [`OperatorRequest::print`] printed.
    pub fn parse(line: &str) -> Option<Self> {
        fields::parse(line)
    }
}

/// A change of the leader, as one replica has seen it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LeaderChange {
    pub term: Term,
    pub leader: ReplicaId,
    /// When the replica learned of the change.
    pub time: Millis,
    pub witness: Witness,
    /// The reason for the change, as a sentence about the previous leader.
    pub why: String,
}

/// The role that the reporting replica had in a change of leader. The greater the variant, the more reliable that replica's account of the
/// reason.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Witness {
    Absent,
    Follower,
    Successor,
    Predecessor,
}

impl fmt::Display for LeaderChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { term, leader, time, witness, why } = self;
        write!(f, "leader|{term}|{leader}|{time}|{}|{why}", *witness as u8)
    }
}

impl LeaderChange {
    /// Reads what `Display` prints.
    pub fn parse(line: &str) -> Option<Self> {
        const WITNESSES: [Witness; 4] = [Witness::Absent, Witness::Follower, Witness::Successor, Witness::Predecessor];
        let mut fields = line.strip_prefix("leader|")?.splitn(5, '|');
        let mut field = || fields.next();
        Some(Self {
            term: Term(field()?.parse().ok()?),
            leader: ReplicaId(field()?.parse().ok()?),
            time: Millis::parse(field()?)?,
            witness: *WITNESSES.get(field()?.parse::<usize>().ok()?)?,
            why: field()?.to_owned(),
        })
    }
}

/// The addresses of all replicas.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Addresses {
    /// The cluster's id, once the cluster has been created.
    pub cluster: Option<ClusterId>,
    /// The index of the entry that the addresses come from, or 0 if they come from a config.
    pub at: Index,
    /// The addresses, one for each replica id.
    pub addresses: Vec<Address>,
}

records! {
    Addresses { cluster, at, addresses }
    OperatorBody { kind, bytes, hash }
}

impl Addresses {
    /// Prints a header line with the number of addresses, then a line for each, which `parse_address` reads. The last LF is left out.
    pub fn print(&self) -> String {
        let rows = self.addresses.iter().map(address_text);
        std::iter::once(print("book", self)).chain(rows).collect::<Vec<_>>().join("\n")
    }

    /// Parses the header line. Returns a value without addresses, and the number of address lines that follow.
    pub fn parse_head(line: &str) -> Option<(Self, u64)> {
        let mut fields = PeerFields::of(line.strip_prefix("book|")?);
        let head = fields.read()?;
        fields.is_empty().then_some((head, fields.lines))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::machine::body::parse_address;

    #[test]
    fn greetings_requests_and_address_lists_round_trip() {
        assert_eq!(check_greeting(&greeting("here", 0xbeef), "here"), Ok(()));
        for question in [
            OperatorRequest::MemberDirectory,
            OperatorRequest::Found,
            OperatorRequest::Change(MemberChange::Remove(ReplicaId(3))),
            OperatorRequest::Count("#ops".to_owned(), 7),
            OperatorRequest::Erasable(ErasureSearch::parse("0:0|ids|52,57").expect("a search")),
            OperatorRequest::Erasable(ErasureSearch::parse("7:41|room|#ops|1767225600000").expect("a search")),
            OperatorRequest::Erasable(ErasureSearch::parse("12:41|sender|bob").expect("a search")),
            OperatorRequest::Account(Command::parse("operator|erase|#ops|52,57").expect("a command")),
            OperatorRequest::PagingImpact(ImpactSearch::parse("0|delete|#ops").expect("a search")),
            OperatorRequest::PagingImpact(ImpactSearch::parse("7|erase|12:41|sender|bob").expect("a search")),
            OperatorRequest::Leaders,
            OperatorRequest::Lead(ReplicaId(2)),
        ] {
            assert_eq!(OperatorRequest::parse(&question.print()), Some(question));
        }
        let change = Command::parse("operator|@k|13|bob|$argon2id$x").expect("a command");
        let question = OperatorRequest::Account(change);
        assert!(!question.describe().contains("argon2"), "{}", question.describe());
        assert!(question.describe().contains(" account "), "{}", question.describe());
        assert_eq!(OperatorRequest::parse(&question.print()), Some(question));
        assert_eq!(OperatorRequest::parse("account|bob#1|4"), None, "nobody else is spoken for");
        let address = Address::new(ReplicaId(1), "h:1", "[::1]:2");
        let places = Addresses { cluster: Some(ClusterId(7)), at: Index(41), addresses: vec![address.clone()] };
        let printed = places.print();
        let (head, row) = printed.split_once('\n').expect("two lines");
        assert_eq!(Addresses::parse_head(head), Some((Addresses { addresses: Vec::new(), ..places }, 1)));
        assert_eq!(parse_address(row), Some(address));
    }

    #[test]
    fn a_bad_greeting_is_refused_with_the_reason() {
        for line in ["", "admin", "admin||x|1", "admin|2|x|y", "admin|2|x|1|p", "hello|1|data"] {
            assert_eq!(check_greeting(line, "x"), Err(LinkRefusal::NotAReplica), "{line}");
        }
        assert_eq!(check_greeting("admin|1|x|1", "x"), Err(LinkRefusal::Version("1".into())));
        assert_eq!(check_greeting("admin|2|y|1", "x"), Err(LinkRefusal::ClusterNameMismatch("x".into())));
    }
}
