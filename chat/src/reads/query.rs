//! The queries that can be run against the state.

use regex_lite::Regex;

use super::activity::ActivityQuery;
use super::erasable::ErasureSearch;
use super::import_survey::ImportSurvey;
use super::imports::ImportInquiry;
use super::people::PeopleQuery;
use super::unpushed::PushProgress;
use crate::{
    AccountId, ActivityRecord, Command, ContactQuery, FileHash, HistoryPage, HistoryPosition, ImpactSearch,
    IntegrationQuery, Key, MessageId, Name, PagingQuery, PasswordFingerprint, Principal, Quota, SearchQuery,
    ShownRanges, SubscriptionId, TicketHash, UnreadTally,
};

/// A read-only query of the accounts, rooms and messages that a replica has built by applying the log.
///
/// `account` is the account that asks. `after` selects what comes after an id or a name. `limit` is the most rows to return. An answer ends
/// with the message that brings its size to `bytes_max`, but has at least one message if there is any.
#[expect(missing_docs, reason = "described above, or in the comment of the variant")]
#[derive(Clone, Debug)]
pub enum Query {
    /// The first half of the `list` request: takes a `NamesSnapshot`, with which another thread can read the current
    /// account names from the storage. It takes constant time.
    Names,
    /// Runs a whole `list` in one step. Only simulations and tests use it, because it would block a replica with many accounts.
    List { regex: Option<Regex>, after: Option<Name>, limit: usize },
    /// The first half of a login: looks up the account with this name, and its password hash.
    Account(Name),
    /// The first half of a login with a ticket: looks up the account with this name, and checks the ticket at once.
    Ticket(Name, TicketHash),
    /// The second half of a login: checks that the account still exists and the credential is still valid, and counts the undelivered
    /// messages.
    Login(Name, AccountId, Option<Credential>),
    /// Lists the tickets and phones of an account.
    Devices(AccountId),
    /// Checks whether a write would be refused, in which case it needs no log entry.
    Predict(Box<(Command, Quota)>),
    /// For `deliver`: reads the oldest undelivered messages, and counts the further ones that the connection has not seen.
    Undelivered {
        account: AccountId,
        /// The messages that this connection has already been sent. They are not counted in the answer's `left`, and
        /// are not sent again unless the client acknowledges messages itself.
        shown: ShownRanges,
        /// Set if the client acknowledges messages itself, and `None` otherwise. Messages after this id that were sent
        /// but not acknowledged are sent again. It is 0 at first, and the last id sent when the query continues an
        /// answer that was `cut` at its byte limit.
        again_after: Option<MessageId>,
        /// Whether the answer must count the remaining messages in `left`. That takes time for each undelivered message that was already
        /// sent.
        counts_left: bool,
        limit: usize,
        bytes_max: usize,
    },
    /// For `history`: selects the messages, and returns the first page of them. `with` is the name of the other account, as the messages
    /// show it, or of a room.
    History {
        account: AccountId,
        with: Option<Name>,
        page: HistoryPage<HistoryPosition>,
        limit: usize,
        bytes_max: usize,
    },
    /// Continues a [`Query::History`] with the `ids` that did not fit its answer. `mailbox` is the account or room that
    /// stores them; if it is `None`, they may be in any chat that the account can see. The metadata of the first
    /// `noted` ids has already been returned.
    HistoryRest { account: AccountId, mailbox: Option<AccountId>, ids: Vec<MessageId>, noted: usize, bytes_max: usize },
    /// For `rooms`: examines `limit` rooms in the order of their names, and lists those that the account may see.
    Rooms { account: AccountId, after: Option<Name>, limit: usize },
    /// Lists all rooms by name, for an operator.
    AllRooms { after: Option<Name>, limit: usize },
    /// Lists all accounts by name, for an operator.
    AllAccounts { after: Option<Name>, limit: usize },
    /// Lists the admins by name, for an operator.
    Admins { after: Option<Name>, limit: usize },
    /// For an operator: counts the messages that are stored for an account or a room, at most `limit`.
    Count { name: Name, after: MessageId, limit: usize },
    /// For an operator: finds a page of the messages to erase.
    Erasable(ErasureSearch),
    /// For an operator: predicts what a deletion or an erasure does to paging.
    PagingImpact(ImpactSearch),
    /// For an operator: reads the progress of an import, and looks up names.
    ImportStatus(ImportInquiry),
    /// Lists what an import must not add again.
    ImportSurvey(ImportSurvey),
    /// Summarizes the unread direct messages and mentions of an account that is away.
    UnreadSummary(AccountId),
    /// Looks up the messages with these ids, with the accounts that may need to be notified of each.
    Recent(Vec<MessageId>),
    /// Lists the members of this room if it is a group chat.
    GroupMembers(AccountId),
    /// Lists the accounts that have an activity record of this kind.
    AccountActivity(ActivityRecord),
    /// For `push`: reads the cluster's Web Push key, and the subscription of the login with this ticket.
    Subscription(Option<(AccountId, TicketHash)>),
    /// Lists a page of all Web Push subscriptions.
    Subscriptions { after: SubscriptionId, limit: usize },
    /// Lists the members who are notified of a message in this room even if it does not name them. `to_all` says that it mentions the whole
    /// room.
    Listeners { room: AccountId, to_all: bool },
    /// Finds the unread messages of which a Web Push subscription has not been notified yet.
    Unpushed(SubscriptionId, PushProgress),
    /// For `members`: lists a page of a room's members.
    Members { account: AccountId, room: Name, after: Option<Name>, limit: usize },
    /// For `chats`: lists a page of the account's chats.
    Chats { principal: Principal, after: Option<Name>, limit: usize },
    /// The first half of `reply`: finds the account or the room to which the reply goes.
    Partner { account: AccountId, id: MessageId, key: Option<Key> },
    /// Looks up the file attached to a message that the account can see.
    File { account: AccountId, id: MessageId },
    /// Lists the files attached to any message, in the order of their hashes and starting after the hash `after`.
    Files { after: Option<FileHash>, limit: usize },
    /// The first step of `find`: determines the accounts and rooms whose messages are searched, and the range of ids.
    SearchScope(Principal, SearchQuery),
    /// For `find`: lists a batch of the newest message ids between `after` and `before`.
    Newest { mailboxes: Vec<AccountId>, after: MessageId, before: MessageId },
    /// For `find`: lists up to `limit` messages that were edited since `MessageStorage::changes_count` was `after`.
    Changed { after: u64, limit: usize },
    /// For `find`: checks a batch of the candidate messages `ids`, and returns those that match the search `wanted` and
    /// that the account can see.
    Among { principal: Principal, wanted: SearchQuery, ids: Vec<MessageId> },
    /// For `notify` without arguments: lists the account's notification levels and unread mentions.
    Levels(Principal),
    /// For `notify` with only a room: asks for this account's notification level in that room, and for the room's default.
    RoomLevels(AccountId, Name),
    /// For `block` without a name: lists the accounts that this one has blocked.
    Blocked(AccountId),
    /// A query about on-call schedules, incidents or job heartbeats.
    Paging(PagingQuery),
    /// A query about the ways in which people are paged.
    Contacts(ContactQuery),
    /// A query about profiles, pins, unmatched mentions or links.
    People(PeopleQuery),
    /// A query about integration keys.
    Integrations(IntegrationQuery),
    /// Selects a page of the thread that contains the message `id`.
    Thread { account: AccountId, id: MessageId, page: HistoryPage<MessageId>, limit: usize },
    /// The number of replies in the threads of these messages.
    ReplyCounts { account: AccountId, ids: Vec<MessageId>, with_details: bool },
    /// Selects a part of a page of a room's top-level messages.
    TopLevel { account: AccountId, room: Name, page: HistoryPage<MessageId>, limit: usize },
    /// Finds the mentions and replies that concern an account.
    Activity(ActivityQuery),
    /// Counts the unread top-level messages of some rooms. `begun` is from the previous answer.
    UnreadCounts { account: AccountId, rooms: Vec<Name>, begun: Option<UnreadTally> },
    /// Lists the chats that this account has marked as unread.
    UnreadMarks(AccountId),
    /// Like [`Query::Rooms`], but lists only those that are archived.
    ArchivedRooms { account: AccountId, after: Option<Name>, limit: usize },
    /// Finds who may see that this account types in this chat.
    Audience(AccountId, Name),
    /// The first half of `read`: finds how far the account has read the chat.
    Read { account: AccountId, chat: Name, up_to: HistoryPosition },
    /// For an `ack` of many messages, which is applied in batches: finds where the next batch towards the id `to` ends. One batch covers at
    /// most `limit` messages.
    AckStep { account: AccountId, shown: ShownRanges, to: MessageId, limit: usize },
    /// The messages that a connection missed because it fell behind: the account's direct messages, including sent ones, and the messages
    /// of its rooms since it joined, merged in the order of their ids.
    Feed { account: AccountId, after: MessageId, limit: usize, bytes_max: usize },
}

impl Query {
    /// Returns the name of the request that causes this query, for the operator's log.
    pub fn name(&self) -> &'static str {
        match self {
            Query::Account(_) | Query::Ticket(..) | Query::Login(..) => "login",
            Query::Names | Query::List { .. } => "list",
            Query::Predict(request) => request.0.name(),
            Query::Undelivered { .. } | Query::Feed { .. } => "deliver",
            Query::History { .. } | Query::HistoryRest { .. } => "history",
            Query::Rooms { .. } | Query::AllRooms { .. } => "rooms",
            Query::AllAccounts { .. } | Query::Admins { .. } | Query::Count { .. } => "accounts",
            Query::Erasable(_) | Query::PagingImpact(_) => "erase",
            Query::ImportStatus(_) | Query::ImportSurvey(_) => "import",
            Query::UnreadSummary(_) | Query::Recent(_) | Query::GroupMembers(_) | Query::AccountActivity(_) => "away",
            Query::Subscription(_) | Query::Subscriptions { .. } | Query::Listeners { .. } | Query::Unpushed(..) => {
                "push"
            }
            Query::Thread { .. } => "thread",
            Query::ReplyCounts { .. } => "threads",
            Query::TopLevel { .. } => "toplevel",
            Query::Activity(_) => "activity",
            Query::Members { .. } => "members",
            Query::Chats { .. } => "chats",
            Query::Partner { .. } => "reply",
            Query::File { .. } | Query::Files { .. } => "file",
            Query::SearchScope(..) | Query::Newest { .. } | Query::Changed { .. } | Query::Among { .. } => "find",
            Query::Levels(_) | Query::RoomLevels(..) => "notify",
            Query::Blocked(_) => "block",
            Query::Paging(query) => query.name(),
            Query::Integrations(_) => "integration",
            Query::Contacts(_) => "contact",
            Query::Devices(_) => "device",
            Query::People(query) => query.name(),
            Query::UnreadCounts { .. } => "chats",
            Query::UnreadMarks(_) => "unread",
            Query::ArchivedRooms { .. } => "archive",
            Query::Audience(..) => "typing",
            Query::Read { .. } => "read",
            Query::AckStep { .. } => "ack",
        }
    }
}

/// The credential with which a login was checked. It is checked again at the end, because checking a password takes time, in which it can
/// be replaced.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Credential {
    /// The password with this fingerprint.
    Password(PasswordFingerprint),
    /// The ticket with this hash.
    Ticket(TicketHash),
}
