//! The answers to queries.

use bytes::Bytes;

use super::activity::ActivityPage;
use super::away::{RecentMessage, UnreadSummary};
use super::erasable::ErasurePage;
use super::import_survey::SurveyPage;
use super::imports::ImportStatus;
use super::people::PeopleAnswer;
use super::threads::ThreadSummary;
use super::unpushed::Unpushed;
use crate::{
    Account, AccountId, AccountOverview, Audience, ChatSummary, ContactAnswer, Devices, ErrCode, File, FileHash,
    IdRange, Level, LevelSummary, MemberSummary, MessageId, Name, NamedIntegration, NamesSnapshot, Outcome,
    PagingAnswer, PagingImpacts, Principal, PushKey, ReadMark, Room, RoomOverview, SearchScope, Subscription,
    SubscriptionId, TicketId, UnreadTally,
};
#[cfg(doc)]
use crate::{Query, predict_outcome};

/// The answer to a [`Query`]. Messages come oldest first.
#[expect(missing_docs, reason = "the comment of each variant names its fields")]
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Answer {
    /// The snapshot of names that [`Query::Names`] asked for.
    Names(NamesSnapshot),
    /// The first names that match a [`Query::List`], and the number of all that match.
    List { names: Vec<Name>, matching: u64 },
    /// The account that [`Query::Account`] asked for, or `None` if there is none.
    Account(Option<Account>),
    /// The account to which the ticket of a [`Query::Ticket`] belongs, and the ticket's id.
    Ticket(Principal, TicketId),
    /// The answer to a [`Query::Devices`].
    Devices(Devices),
    /// The result of a successful [`Query::Login`].
    Login(LoggedIn),
    /// The outcome of the command in a [`Query::Predict`] if it would change nothing, and otherwise `None` ([`predict_outcome`]).
    Predicted(Option<Outcome>),
    /// The messages for a [`Query::Undelivered`]. `left` counts the undelivered messages that are neither in the query's `shown` nor in
    /// `messages`, and is 0 if it was not requested. `cut` says that `bytes_max` was reached before `limit`, so the rest needs another
    /// query.
    Undelivered { messages: Vec<RenderedMessage>, left: u64, cut: bool },
    /// One page of the answer to a [`Query::History`] or a [`Query::HistoryRest`]. `about` holds the `event` lines with
    /// metadata such as edits and reactions, and `messages` the messages themselves.
    ///
    /// `rest` lists the newer messages that did not fit `bytes_max`. To fetch them, pass it to `Query::HistoryRest`
    /// with `mailbox`, the id of the account or room that stores them, and `noted`, the number of messages at the start
    /// of `rest` whose metadata has already been returned.
    History {
        about: Bytes,
        messages: Vec<RenderedMessage>,
        rest: Vec<MessageId>,
        noted: usize,
        mailbox: Option<AccountId>,
    },
    /// The name of the chat that [`Query::Partner`] asked for.
    Partner(Name),
    /// The attached file that [`Query::File`] asked for.
    File(File),
    /// The answer to [`Query::Files`].
    Files {
        /// The hash and byte length of each file, in ascending order. If there are fewer than the limit, these are the last.
        files: Vec<(FileHash, u64)>,
        /// Whether some may belong only to deleted accounts and rooms, and will leave the list without a further log entry.
        is_purging: bool,
    },
    /// The accounts and rooms whose messages must be searched, and the range of ids, in answer to [`Query::SearchScope`].
    SearchScope(SearchScope),
    /// Candidate messages for a search. For [`Query::Newest`] they are newest first, and `more` is the id before which there may be others.
    /// For [`Query::Changed`] they are in any order.
    Candidates { ids: Vec<MessageId>, more: Option<MessageId> },
    /// The matching messages of a [`Query::Among`], in the order of the query. The ids in `rest` were not checked.
    SearchResult { found: Vec<MessageId>, rest: Vec<MessageId> },
    /// The chats with their notification levels, for [`Query::Levels`], sorted by name.
    Levels(Vec<LevelSummary>),
    /// The notification levels of a room, for [`Query::RoomLevels`]: `own` applies to the account that asked, and
    /// `default` to members who have chosen none.
    RoomLevels { own: Level, default: Level },
    /// The blocked accounts for [`Query::Blocked`], sorted by name.
    Blocked(Vec<Name>),
    /// A page of a thread, whose messages are in `mailbox`. `next` is the position of the next page, if there is one.
    Thread { root: MessageId, mailbox: AccountId, ids: Vec<MessageId>, next: Option<MessageId> },
    /// The roots of threads, each with its number of replies. The ids in `rest` were not looked at.
    ReplyCounts { counts: Vec<ThreadSummary>, rest: Vec<MessageId> },
    /// Top-level messages of `room`, beginning next to the position of the query. `next` is where to continue, if there may be more.
    TopLevel { room: AccountId, ids: Vec<MessageId>, next: Option<MessageId> },
    /// The answer to a [`Query::Activity`].
    Activity(ActivityPage),
    /// The answer to a [`Query::Paging`].
    Paging(PagingAnswer),
    /// The answer to a [`Query::Contacts`].
    Contacts(ContactAnswer),
    /// The answer to a [`Query::People`].
    People(PeopleAnswer),
    /// The integration keys that were found, the oldest first.
    Integrations(Vec<NamedIntegration>),
    /// The query is refused with this code, for example because its room or ticket does not exist.
    Refused(ErrCode),
    /// The rooms for [`Query::Rooms`], sorted by name. `next` is the last name that was examined, or `None` if there are no more.
    Rooms { rooms: Vec<Room>, next: Option<Name> },
    /// The page of rooms that [`Query::AllRooms`] asked for.
    AllRooms(Vec<RoomOverview>),
    /// The page of accounts that [`Query::AllAccounts`] or [`Query::Admins`] asked for.
    AllAccounts(Vec<AccountOverview>),
    /// The number of messages that a [`Query::Count`] has counted, and the id after which to continue.
    Count { messages: usize, last: MessageId },
    /// The page that [`Query::Erasable`] asked for.
    Erasable(ErasurePage),
    /// The answer to a [`Query::PagingImpact`].
    PagingImpact(PagingImpacts),
    /// The answer to a [`Query::ImportStatus`].
    ImportStatus(ImportStatus),
    /// The answer to a [`Query::ImportSurvey`].
    ImportSurvey(SurveyPage),
    /// The summary for [`Query::UnreadSummary`], or `None` if there is nothing to notify the account of.
    UnreadSummary(Option<UnreadSummary>),
    /// The recent messages for [`Query::Recent`], each with the accounts that may need to be notified of it, in the order of the query.
    Recent(Vec<RecentMessage>),
    /// The accounts that have the record which [`Query::AccountActivity`] asked for.
    AccountActivity(Vec<AccountId>),
    /// The cluster's Web Push key and the login's subscription, in answer to [`Query::Subscription`].
    Subscription { key: Option<PushKey>, subscription: Option<Box<Subscription>> },
    /// The page that [`Query::Subscriptions`] asked for, in ascending order.
    Subscriptions(Vec<(AccountId, SubscriptionId)>),
    /// The members of a room who are notified of a message that does not name them, in answer to [`Query::Listeners`].
    Listeners(Vec<AccountId>),
    /// The Web Push notifications that are still to be sent, in answer to [`Query::Unpushed`], or `None` if the subscription does not exist
    /// any more.
    Unpushed(Option<Box<Unpushed>>),
    /// A page for [`Query::Members`], with the owner first and the others by name, and the number of all members.
    Members { members: Vec<MemberSummary>, all: u64 },
    /// For [`Query::UnreadCounts`]: the `counts` of the first rooms, and the tally that is `begun` for the next one.
    UnreadCounts { counts: Vec<u64>, begun: Option<UnreadTally> },
    /// For [`Query::UnreadMarks`]: each chat with its first unread message.
    UnreadMarks(Vec<(Name, MessageId)>),
    /// For [`Query::Audience`]. `None` stands for nobody.
    Audience(Option<Audience>),
    /// The chats for [`Query::Chats`], the most recently active first.
    Chats(Vec<ChatSummary>),
    /// The answer to [`Query::Read`]: how far the account has read the chat, and the greater of that id and the requested one. The
    /// requested id can be beyond the newest log entry, which only the caller can check.
    /// `sees_up_to` is the requested id if that would move only the seen mark.
    Read { current_mark: ReadMark, up_to: MessageId, sees_up_to: Option<MessageId> },
    /// A [`Query::HistoryRest`] failed because its result would be inconsistent with the first page: a message was
    /// erased meanwhile, or the account has left the room.
    HistoryChanged,
    /// The id of the last message in the next batch of a large acknowledgement ([`Query::AckStep`]), or `None` if that batch is the last.
    AckStep(Option<MessageId>),
    /// The messages for a [`Query::Feed`]. `rest` is the range of ids that was not searched, or `None` if there are no more. It may hold
    /// more messages even if `messages` is empty.
    Received { messages: Vec<RenderedMessage>, rest: Option<IdRange> },
}

/// A message formatted as the `msg|…` or `past|…` line that is sent to a client, with its LF, and the message's id.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RenderedMessage {
    /// The message's id.
    pub id: MessageId,
    /// The line with its LF.
    pub line: Bytes,
    /// Whether the account received the message, rather than sent it. Only a received message can be marked as delivered.
    pub received: bool,
}

/// What a connection needs to know about an account that has just logged in.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LoggedIn {
    /// The number of undelivered messages.
    pub undelivered: u64,
    /// The rooms of which the account is a member, and whose new messages are therefore sent to the connection.
    pub rooms: Vec<Name>,
    /// The ticket with which it logs in.
    pub ticket: Option<TicketId>,
}
