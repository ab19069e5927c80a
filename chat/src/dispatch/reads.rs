//! Declares every read: its arguments, the type of its answer, the request that the operator's log names if it is slow, and the function
//! that answers it.
//!
//! `account` is the account that asks. `after` selects what comes after an id or a name. `limit` is the most rows to return. An answer ends
//! with the line that brings its size to `bytes_max`, but has at least one if there is any. Messages come oldest first.

use std::ops::Range;

use bytes::Bytes;

use super::apply::predict_outcome;
use super::command::Command;
use super::declaration::{Read, reads};
use crate::core::outcome::Outcome;
use crate::core::quota::Quota;
use crate::core::saved::SavedItem;
use crate::grammar::*;
use crate::pager::*;
use crate::pager::{direct_messages, queries as pager};
use crate::requests::activity::ActivityRequest;
use crate::requests::chats::ChatSummary;
use crate::requests::choices::LevelSummary;
use crate::requests::company::links::CompanyIdentity;
use crate::requests::find::{SearchQuery, SearchScope};
use crate::requests::operator::{AccountOverview, RoomOverview};
use crate::requests::reads::access::Access;
use crate::requests::reads::activity::ActivityPage;
use crate::requests::reads::away::{RecentMessage, UnreadSummary};
use crate::requests::reads::batch::MessageBatch;
use crate::requests::reads::batch::RenderedMessage;
use crate::requests::reads::chats::ReadPosition;
use crate::requests::reads::devices::Devices;
use crate::requests::reads::erasable::{ErasurePage, ErasureSearch};
use crate::requests::reads::groups::GroupSummary;
use crate::requests::reads::history::HistoryLines;
use crate::requests::reads::import_survey::{ImportSurvey, SurveyPage};
use crate::requests::reads::imports::{ImportInquiry, ImportStatus};
use crate::requests::reads::integrations::NamedIntegration;
use crate::requests::reads::login::{Credential, LoggedIn};
use crate::requests::reads::mentions::MentionWarnings;
use crate::requests::reads::people::{AccountProfile, NamedLink, Pins, Traits};
use crate::requests::reads::removal_impact::{ImpactSearch, PagingImpacts};
use crate::requests::reads::shown::ShownRanges;
use crate::requests::reads::threads::{ThreadPage, ThreadSummary};
use crate::requests::reads::undelivered::Undelivered;
use crate::requests::reads::unpushed::{PushProgress, Unpushed};
use crate::requests::reads::{
    access, activity, away, chats, choices, devices, erasable, groups, history, integrations, login, mentions,
    metadata, names, people, removal_impact, rooms, search, threads, top_level, undelivered, unpushed,
};
use crate::requests::rooms::MemberSummary;
use crate::requests::stars::starred_chats;
use crate::requests::typing::Audience;
use crate::requests::versions::ChatVersion;
use crate::requests::{company, later, operator, typing, unread_marks, versions};
use crate::storage::*;
use crate::types::*;

reads! {
    storage:

    // ---- accounts and logins

    /// The first half of `list`: takes a snapshot with which another thread can read the current names. It takes constant time.
    SnapshotNames {} -> NamesSnapshot,
        "list" => storage.names_snapshot()?;
    /// Runs a whole `list` in one step, and also counts all matches. Only tests use it, because it would block a replica.
    ListNames { regex: Option<Regex>, after: Option<Name>, limit: usize } -> (Vec<Name>, u64),
        "list" => names::list(storage, regex.clone(), after.as_ref(), *limit)?;
    /// The first half of a login with a password: looks up the account, with its password hash.
    FindAccount { name: Name } -> Option<Account>,
        "login" => storage.account(name)?;
    /// The first half of a login with a ticket: refuses unless the account has it.
    CheckTicket { name: Name, hash: TicketHash } -> (Principal, TicketId),
        "login" => login::by_ticket(storage, name, hash)?;
    /// The first half of a company login: refuses unless the account's pass has this hash at the time `now`.
    CheckPass { name: Name, hash: TicketHash, now: Millis } -> Account,
        "login" => company::links::check_pass(storage, name, hash, *now)?;
    /// The second half of a login: refuses unless the account still exists, and the credential is still valid.
    FinishLogin { name: Name, account: AccountId, credential: Option<Credential> } -> LoggedIn,
        "login" => login::finish(storage, name, *account, credential.as_ref())?;
    /// Looks up the account that is linked to a company account.
    FindLinked { identity: CompanyIdentity } -> Option<Account>,
        "company" => company::links::account_of(storage, identity)?;
    /// Lists the tickets and phones of an account.
    ListDevices { account: AccountId } -> Devices,
        "device" => devices::list(storage, *account)?;
    /// Returns the outcome of a write if it would change nothing, in which case it needs no log entry.
    Predict { write: Box<(Command, Quota)> } -> Option<Outcome>,
        write.0.name() => predict_outcome(storage, &write.1, &write.0)?;

    // ---- delivery

    /// Reads the oldest undelivered messages. `shown` has those that the connection was sent already, and they are skipped, unless the
    /// client acknowledges messages itself. Then `again_after` is the id after which all are sent: 0 at first, and the last id sent when
    /// the read continues an answer that was cut. `counts_left` takes time for each undelivered message in `shown`.
    ReadUndelivered {
        account: AccountId, shown: ShownRanges, again_after: Option<MessageId>, counts_left: bool, limit: usize, bytes_max: usize
    } -> Undelivered,
        "deliver" => undelivered::read(storage, *account, shown, *again_after, *counts_left, MessageBatch::new(*limit, *bytes_max))?;
    /// Reads the messages that a connection missed because it fell behind: the account's direct messages, including sent ones, and those of
    /// its rooms since it joined. The range has the ids that were not searched, and may hold more even if no message was found.
    ReadFeed { account: AccountId, after: MessageId, limit: usize, bytes_max: usize } -> (Vec<RenderedMessage>, Option<IdRange>),
        "deliver" => history::feed(storage, *account, *after, MessageBatch::new(*limit, *bytes_max))?;
    /// For an `ack` of many messages up to `to`: finds where its next batch of `limit` messages ends, unless that is the last.
    FindAckStep { account: AccountId, shown: ShownRanges, to: MessageId, limit: usize } -> Option<MessageId>,
        "ack" => undelivered::ack_step(storage, *account, shown, *to, *limit)?;

    // ---- past messages

    /// Selects the messages of a `history`, and prints the first page of them. `with` is the name of a room, or of the other account as the
    /// messages show it.
    ReadHistory {
        account: AccountId, with: Option<Name>, page: HistoryPage<HistoryPosition>, limit: usize, bytes_max: usize
    } -> Option<HistoryLines>,
        "history" => history::history(storage, *account, with.as_ref(), *page, *limit, *bytes_max)?;
    /// Prints a page of messages that another read has selected, or returns `None` if one was erased since, or the account may no longer read
    /// the room. Without a `mailbox`, they may be in any chat that it can see. The `event` lines of the first `noted` ids are printed already.
    PrintMessages {
        account: AccountId, mailbox: Option<AccountId>, ids: Vec<MessageId>, noted: usize, bytes_max: usize
    } -> Option<HistoryLines>,
        "history" => history::print(storage, *account, *mailbox, ids, *noted, *bytes_max)?;
    /// Selects a page of the thread that contains the message `id`.
    SelectThread { account: AccountId, id: MessageId, page: HistoryPage<MessageId>, limit: usize } -> ThreadPage,
        "thread" => threads::thread(storage, *account, *id, *page, *limit)?;
    /// Counts the replies in the threads of the first of these messages, and returns the ids that it has not looked at.
    CountReplies { account: AccountId, ids: Vec<MessageId>, with_details: bool } -> (Vec<ThreadSummary>, Vec<MessageId>),
        "threads" => threads::reply_counts(storage, *account, ids, *with_details)?;
    /// Selects top-level messages next to the page's position. Returns the room's id, theirs, and where to continue if there may be more.
    SelectTopLevel {
        account: AccountId, room: Name, page: HistoryPage<MessageId>, limit: usize
    } -> (AccountId, Vec<MessageId>, Option<MessageId>),
        "toplevel" => top_level::top_level(storage, *account, room, *page, *limit)?;
    /// Selects the pinned messages of a room.
    SelectPins { account: AccountId, room: Name } -> Pins,
        "pins" => people::pins(storage, *account, room)?;
    /// Finds the newest mentions and replies that concern an account, in one room or in all.
    ListActivity { account: AccountId, room: Option<AccountId>, wanted: ActivityRequest } -> ActivityPage,
        "activity" => activity::activity(storage, *account, *room, *wanted)?;
    /// Finds the account or the room to which a reply to the message `id` goes.
    FindPartner { account: AccountId, id: MessageId, key: Option<Key> } -> Name,
        "reply" => metadata::partner(storage, *account, *id, key.as_ref())?;
    /// Finds the `@` names in a message that match no one in its chat, or that an account has kept from a person on call.
    CheckMentions { account: AccountId, id: MessageId } -> MentionWarnings,
        "mentions" => mentions::warnings(storage, *account, *id)?;
    /// Finds the rooms that a new message would mention, each with the number of further people whom it would reach.
    CountReach { writer: Principal, room: Name, mentions: Mentions } -> Vec<(Name, u64)>,
        "mentions" => mentions::reach(storage, writer, room, mentions)?;
    /// Finds the names that mean a person on call in a new message, each with its room.
    FindOnCallRooms { writer: Principal, to: Name, mentions: Mentions } -> Vec<(Name, AccountId)>,
        "send" => mentions::on_call_rooms(storage, writer, to, mentions)?;
    /// Reads the schedule of one of those rooms, unless it is gone. It checks no rights.
    ReadScheduleById { room: AccountId } -> Option<Box<Schedule>>,
        "send" => pager::schedule_by_id(storage, *room)?;
    /// Looks up the file attached to a message that the account can see.
    FindFile { account: AccountId, id: MessageId } -> File,
        "file" => metadata::file(storage, *account, *id)?;
    /// Lists the hash and length of the files attached to any message. The flag says that some may belong only to deleted accounts and
    /// rooms, and will leave the list without a further log entry.
    ListFiles { after: Option<FileHash>, limit: usize } -> (Vec<(FileHash, u64)>, bool),
        "file" => (storage.files(*after, *limit)?, storage.is_purging());

    // ---- searches

    /// Determines the accounts and rooms whose messages are searched, and the range of ids.
    FindSearchScope { principal: Principal, wanted: SearchQuery } -> SearchScope,
        "find" => search::scope(storage, principal, wanted)?;
    /// Lists a batch of the ids between `after` and `before`, the newest first, and the id before which there may be others.
    ListNewest { mailboxes: Vec<AccountId>, after: MessageId, before: MessageId } -> (Vec<MessageId>, Option<MessageId>),
        "find" => search::newest(storage, mailboxes, (*after, *before))?;
    /// Lists, in any order, messages that were edited since `MessageStorage::changes_count` was `after`.
    ListChanged { after: u64, limit: usize } -> Vec<MessageId>,
        "find" => storage.changed_after(*after, *limit)?;
    /// Checks the first of the candidates `ids`. Returns those that match and that the account can see, and the unchecked ones.
    CheckCandidates { principal: Principal, wanted: SearchQuery, ids: Vec<MessageId> } -> (Vec<MessageId>, Vec<MessageId>),
        "find" => search::among(storage, principal, wanted, ids)?;

    // ---- chats and rooms

    /// Lists a page of the account's chats, the most recently active first.
    ListChats { principal: Principal, after: Option<Name>, limit: usize } -> Vec<ChatSummary>,
        "chats" => chats::chats(storage, principal, after.as_ref(), *limit)?;
    /// Counts the unread top-level messages of the first of these rooms. The tally that is begun for the next one goes into the next read.
    CountUnread { account: AccountId, rooms: Vec<Name>, begun: Option<UnreadTally> } -> (Vec<u64>, Option<UnreadTally>),
        "chats" => top_level::count_unread(storage, *account, rooms, *begun)?;
    /// The first half of `read`: finds how far the account has read the chat.
    FindReadPosition { account: AccountId, chat: Name, up_to: HistoryPosition } -> ReadPosition,
        "read" => chats::read(storage, *account, chat, *up_to)?;
    /// Lists the chats that the account has marked as unread, each with its first unread message.
    ListUnreadMarks { account: AccountId } -> Vec<(Name, MessageId)>,
        "unread" => unread_marks::list(storage, *account)?;
    /// Lists the chats that the account has starred.
    ListStars { account: AccountId } -> Vec<Name>,
        "star" => starred_chats(storage, *account)?;
    /// Lists the versions of those of these chats that the account has, unless the cluster is still being upgraded.
    ListVersions { account: AccountId, chats: Vec<Name> } -> Option<Vec<ChatVersion>>,
        "versions" => versions::list(storage, *account, chats)?;
    /// Lists a page of the account's saved messages with their chats, and the entry after which to continue, if any.
    ListSaved { account: AccountId, after: u64 } -> (Vec<(SavedItem, Name)>, Option<u64>),
        "later" => later::list_page(storage, *account, *after)?;
    /// Examines `limit` rooms by name. Returns those that the account may see, and the name after which to continue, if any.
    ListRooms { account: AccountId, after: Option<Name>, limit: usize } -> (Vec<Room>, Option<Name>),
        "rooms" => rooms::rooms(storage, *account, after.as_ref(), *limit)?;
    /// Like [`ListRooms`], but lists only those that are archived.
    ListArchivedRooms { account: AccountId, after: Option<Name>, limit: usize } -> (Vec<Room>, Option<Name>),
        "archive" => rooms::archived(storage, *account, after.as_ref(), *limit)?;
    /// Lists a page of a room's members, with the owner first and the others by name, and the number of all.
    ListMembers { account: AccountId, room: Name, after: Option<Name>, limit: usize } -> (Vec<MemberSummary>, u64),
        "members" => rooms::members(storage, *account, room, after.as_ref(), *limit)?;
    /// Lists a page of the account's group chats, and the id after which to continue, if any.
    ListGroups { account: AccountId, after: AccountId } -> (Vec<GroupSummary>, Option<AccountId>),
        "groups" => groups::list(storage, *account, *after)?;
    /// Finds who may see that the account types in this chat. `None` stands for nobody.
    FindAudience { account: AccountId, chat: Name } -> Option<Audience>,
        "typing" => typing::audience(storage, *account, chat)?;
    /// Lists, by name, the account's chats that have unread mentions or an unusual notification level.
    ListLevels { principal: Principal } -> Vec<LevelSummary>,
        "notify" => choices::levels(storage, principal)?;
    /// Reads the account's notification level in a room, and then the room's default.
    ReadRoomLevels { account: AccountId, room: Name } -> (Level, Level),
        "notify" => choices::room_levels(storage, *account, room)?;
    /// Lists, by name, the accounts that this one has blocked.
    ListBlocked { account: AccountId } -> Vec<Name>,
        "block" => choices::blocked(storage, *account)?;

    // ---- people, links and integration keys

    /// Examines some accounts. Returns those whose name or display name contains `text`, and the name after which to continue, if any.
    SearchPeople { after: Option<Name>, text: String, limit: usize } -> (Vec<AccountProfile>, Option<Name>),
        "people" => people::containing(storage, after.as_ref(), text, *limit)?;
    /// Like [`SearchPeople`], but finds for an admin the people who have never logged in.
    ListNewcomers { admin: AccountId, after: Option<Name>, limit: usize } -> (Vec<AccountProfile>, Option<Name>),
        "admin" => people::newcomers(storage, *admin, after.as_ref(), *limit)?;
    /// Looks up the accounts with these names.
    FindPeople { names: Vec<Name> } -> Vec<AccountProfile>,
        "whois" => people::named(storage, names)?;
    /// Reads an account's picture in base64, in pieces. There are none if it has no picture.
    ReadPicture { name: Name } -> Vec<String>,
        "picture" => people::picture(storage, name)?;
    /// Lists those of the named accounts that have traits of which `account` may know.
    ListTraits { account: AccountId, names: Vec<Name> } -> Vec<Traits>,
        "traits" => people::traits(storage, *account, names)?;
    /// Reads the account's own profile, and who has reset its password, and when.
    ReadProfile { account: AccountId } -> (Box<Profile>, Vec<(Name, Millis)>),
        "profile" => (Box::new(storage.profile(*account)?), people::resets(storage, *account)?);
    /// Lists the invitations and keys that the account `name` knows, for an admin or else for the operator.
    ListAccess { name: Name, admin: Option<AccountId>, now: Millis } -> Vec<Access>,
        "admin" => access::list(storage, name, *admin, *now)?;
    /// Lists, for an admin, a page of the links that are valid at the time `now`, the oldest first. The list ends with an empty page.
    ListLinks { admin: AccountId, after: LinkId, now: Millis } -> Vec<NamedLink>,
        "admin" => people::links(storage, *admin, *after, *now)?;
    /// Looks up the link whose token has this hash.
    FindLink { hash: TicketHash } -> Option<Box<NamedLink>>,
        "link" => people::link(storage, hash)?.map(Box::new);
    /// Lists the keys of a room for an account that manages them, the oldest first.
    ListIntegrations { account: AccountId, room: Name } -> Vec<NamedIntegration>,
        "integration" => integrations::list(storage, *account, room)?;
    /// Looks up the key with this hash. It is refused with `FORBIDDEN` if the key's program is suspended.
    FindIntegration { hash: TicketHash } -> Option<Box<NamedIntegration>>,
        "integration" => integrations::find(storage, *hash)?.map(Box::new);

    // ---- notifications

    /// Lists the accounts for which a direct message from `@pager` waits, each with the time at which the first is due.
    ListPagerMessageTimes {} -> Vec<(AccountId, Millis)>,
        "later" => direct_messages::list_due_times(storage)?;
    /// Summarizes the unread direct messages and mentions of an account that is away, if there is anything to notify it of.
    SummarizeUnread { account: AccountId } -> Option<UnreadSummary>,
        "away" => away::summarize_unread(storage, *account)?;
    /// Looks up the messages with these ids, in this order, each with the accounts that may need to be notified of it.
    FindRecent { ids: Vec<MessageId> } -> Vec<RecentMessage>,
        "away" => away::recent(storage, ids)?;
    /// Lists the members of this room if it is a group chat.
    ListGroupMembers { room: AccountId } -> Vec<AccountId>,
        "away" => groups::members(storage, *room)?;
    /// Lists the accounts that have an activity record of this kind.
    ListAccountsWith { record: ActivityRecord } -> Vec<AccountId>,
        "away" => storage.accounts_with_activity(*record)?;
    /// Reads the cluster's Web Push key, and the subscription of the login with this ticket.
    FindSubscription { login: Option<(AccountId, TicketHash)> } -> (Option<PushKey>, Option<Box<Subscription>>),
        "push" => (storage.push_key()?, login::subscription(storage, *login)?.map(Box::new));
    /// Lists a page of all Web Push subscriptions.
    ListSubscriptions { after: SubscriptionId, limit: usize } -> Vec<(AccountId, SubscriptionId)>,
        "push" => storage.subscriptions(Subscribed::After(*after, *limit))?.iter().map(|one| (one.account, one.id)).collect();
    /// Lists the members who are notified of a message in this room even if it does not name them. `to_all` says that it mentions the room.
    ListListeners { room: AccountId, to_all: bool } -> Vec<AccountId>,
        "push" => unpushed::listeners(storage, *room, *to_all)?;
    /// Finds the unread messages of which a Web Push subscription has not been notified, unless it does not exist any more.
    FindUnpushed { id: SubscriptionId, sent: PushProgress } -> Option<Box<Unpushed>>,
        "push" => unpushed::unpushed(storage, *id, sent)?.map(Box::new);

    // ---- schedules

    /// Reads a room's schedule for a member, or for a program with a key for its calendar.
    ReadSchedule { account: AccountId, room: Name } -> Box<OnCallDetails>,
        "oncall" => Box::new(pager::on_call_details(storage, *account, room)?);
    /// Reads a room that takes callers, for anybody.
    ReadCallable { room: Name } -> Box<CallableRoom>,
        "oncall" => pager::callable(storage, room)?;
    /// Looks at the next few rooms for one that takes callers.
    FindCallable { after: AccountId } -> CallableSearch,
        "oncall" => pager::next_callable(storage, *after)?;
    /// Reads a room's schedule with the `draft` in place of its rotation, and the accounts of that rotation that are members.
    ReadShifts { account: AccountId, room: Name, draft: Option<Box<DraftRotation>> } -> (Box<Schedule>, Vec<AccountId>),
        "shifts" => pager::shifts(storage, *account, room, draft.as_deref())?;
    /// Lists the absences of these accounts, also some that have ended. Those of one account are in the order of their starts.
    ListAbsences { names: Vec<Name> } -> Vec<(Name, Absence)>,
        "schedule" => pager::absences(storage, names)?;
    /// Returns the id of the principal, or for an admin that of the named account, and the rooms in which it is scheduled after `now`.
    ListScheduledRooms { principal: Principal, name: Option<Name>, now: Millis } -> (AccountId, Vec<Name>),
        "schedule" => pager::rooms_of(storage, principal, name.as_ref(), *now)?;
    /// Lists those of the account's rooms that use paging.
    ListOwnPagingRooms { account: AccountId } -> Vec<Name>,
        "schedule" => pager::own_paging_rooms(storage, *account)?;
    /// Reads the schedule of one of the account's rooms, for the time from now on.
    ReadDuties { account: AccountId, room: Name } -> Box<Schedule>,
        "schedule" => Box::new(pager::duties(storage, *account, room)?);
    /// Prints the recorded duties and pages of a room. Also returns the number of duties, and the start of the rest of the period, if any.
    PrintPastDuties { account: AccountId, room: Name, period: Range<Millis> } -> (Bytes, u64, Option<Millis>),
        "schedule" => pager::past(storage, *account, room, period.clone())?;
    /// Reads a room's entries that end after `now`, perhaps with another rotation.
    ReadEntries { account: AccountId, room: Name, draft: Option<Box<DraftRotation>>, now: Millis } -> Box<ScheduleEntries>,
        "schedule" => Box::new(pager::entries(storage, *account, room, draft.as_deref(), *now)?);
    /// Returns the account with this name, if this is the hash of the key for its calendar.
    CheckFeedKey { name: Name, hash: TicketHash } -> Option<Principal>,
        "schedule" => pager::check_feed_key(storage, name, *hash)?;

    // ---- incidents and contacts

    /// Selects the oldest unresolved incidents.
    SelectIncidents { account: AccountId, scope: IncidentScope } -> Vec<MessageId>,
        "incidents" => pager::incident_ids(storage, *account, scope)?;
    /// Prints those of these incidents that are still unresolved. Also returns their number, and the ids that did not fit.
    PrintIncidents { account: AccountId, ids: Vec<MessageId>, with_details: bool, bytes_max: usize } -> (Bytes, u64, Vec<MessageId>),
        "incidents" => pager::incident_lines(storage, *account, ids, *with_details, *bytes_max)?;
    /// Like [`PrintIncidents`], but prints their cards, whether or not they are resolved.
    PrintCards { account: AccountId, ids: Vec<MessageId>, bytes_max: usize } -> (Bytes, u64, Vec<MessageId>),
        "incidents" => pager::card_lines(storage, *account, ids, *bytes_max)?;
    /// Prints a timeline, or some resolved incidents.
    PrintLookBack { account: AccountId, wanted: LookBack, limit: usize, bytes_max: usize } -> LookBackAnswer,
        "incidents" => pager::look_back(storage, *account, wanted, *limit, *bytes_max)?;
    /// Lists the job heartbeats of a room by name.
    ListJobHeartbeats { account: AccountId, room: Name } -> Vec<JobHeartbeat>,
        "heartbeat" => pager::job_heartbeats(storage, *account, room)?;
    /// Reads an account's contacts, and checks whether it is in any of these rooms.
    ReadContacts { account: AccountId, rooms: Vec<Name> } -> OwnContacts,
        "contact" => pager::own_contacts(storage, *account, rooms)?;
    /// Reads the contacts of each account in a room's schedule that can be paged.
    ReadReach { account: AccountId, room: Name } -> Vec<(Name, Vec<Contact>)>,
        "contact" => pager::reach(storage, *account, room)?;

    // ---- the leader's pager

    /// Lists the ids of the rooms that may have timers, in ascending order, and then those of the named rooms that exist.
    ListPagingRooms { after: AccountId, limit: usize, names: Vec<Name> } -> (Vec<AccountId>, Vec<AccountId>),
        "paging" => pager::rooms(storage, *after, *limit, names)?;
    /// Finds the timers of a room that are due at `now`.
    FindDueWork { room: AccountId, now: Millis } -> Due,
        "paging" => pager::due(storage, *room, *now)?;
    /// Immediately before `account` is paged: returns the page, unless none of its steps is pending any more, or the account cannot be
    /// paged. With `may_be_logged`, a step also counts if it has just ended through another channel.
    ConfirmPage { room: AccountId, account: AccountId, steps: Vec<Step>, may_be_logged: bool } -> Option<Box<ConfirmedPage>>,
        "paging" => pager::confirm_page(storage, *room, *account, steps, *may_be_logged)?.map(Box::new);
    /// Finds the incidents that can be retried through the service of `method`, unless the room does not exist any more.
    FindUnreached { room: AccountId, method: ContactMethod } -> Option<Box<Unreached>>,
        "paging" => pager::unreached(storage, *room, *method)?.map(Box::new);
    /// Reads whether these rooms, followed by those that the config has lost, can page at the time `now`. Also describes their holds.
    ReadReadiness { rooms: Vec<Name>, now: Millis } -> (Vec<RoomReadiness>, HeldRooms),
        "paging" => (pager::readiness(storage, rooms, *now)?, HeldRooms::read(storage, rooms)?);
    /// Reads what a room has been told about the cluster's health, if it exists.
    ReadReported { room: Name } -> Option<Box<ReportedState>>,
        "paging" => pager::reported_state(storage, room)?.map(Box::new);
    /// Reads the cluster's key, the ntfy server in use, and the ringing pages, including the `displaced` ones that the state has dropped.
    ReadRinging { displaced: Vec<(u64, RingingPage)> } -> (Option<PhoneKey>, Option<NtfyServer>, Vec<RingingStatus>),
        "contact" => (pager::phone_key(storage)?, storage.ntfy_servers()?.current(), pager::ringing(storage, displaced)?);
    /// Lists the Pushover phones of the people whom these rooms page, in the order of their accounts.
    ListPushoverUsers { rooms: Vec<Name> } -> Vec<Contact>,
        "contact" => pager::pushover_users(storage, rooms)?;

    // ---- operators

    /// Lists all rooms by name.
    ListAllRooms { after: Option<Name>, limit: usize } -> Vec<RoomOverview>,
        "rooms" => operator::rooms(storage, after.as_ref(), *limit)?;
    /// Lists all accounts by name.
    ListAllAccounts { after: Option<Name>, limit: usize } -> Vec<AccountOverview>,
        "accounts" => operator::accounts(storage, after.as_ref(), *limit)?;
    /// Lists the admins by name.
    ListAdmins { after: Option<Name>, limit: usize } -> Vec<AccountOverview>,
        "accounts" => operator::admins(storage, after.as_ref(), *limit)?;
    /// Counts up to `limit` messages of an account or a room, and returns the id after which to continue.
    CountMessages { name: Name, after: MessageId, limit: usize } -> (usize, MessageId),
        "accounts" => history::count(storage, name, *after, *limit)?;
    /// Finds a page of the messages to erase.
    FindErasable { search: ErasureSearch } -> ErasurePage,
        "erase" => erasable::search(storage, search)?;
    /// Predicts what a deletion or an erasure does to paging.
    PredictPagingImpact { search: ImpactSearch } -> PagingImpacts,
        "erase" => removal_impact::search(storage, search)?;
    /// Reads the progress of an import, and looks up names.
    ReadImportStatus { inquiry: ImportInquiry } -> ImportStatus,
        "import" => inquiry.answer(storage)?;
    /// Lists what an import must not add again.
    SurveyImports { survey: ImportSurvey } -> SurveyPage,
        "import" => survey.answer(storage)?;
}

#[cfg(test)]
mod tests;
