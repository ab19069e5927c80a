//! The client protocol and the rules of Plainsong's chat: lines, requests, replies, accounts, mailboxes and rooms.
//!
//! This crate is pure. It uses no socket, clock, random number, replication or actor. It gets bytes and facts, and
//! returns bytes and facts. So one seed can replay a whole cluster, and all replicas that apply the same commands have
//! the same state.
//!
//! The path of a request:
//!
//! ```text
//! bytes -> Framer -> line -> requests::parse -> Request                the session's side
//!                                                 |
//!  Command (printed as one line of the log)  <----+---->  Read
//!     |                                                     |
//!   apply(storage) -> Outcome + Effects                   run(storage) -> its Answer
//!     |                                                     |
//!   Reply / ServerLine -> bytes  <--------------------------+
//! ```
//!
//! `docs/reference/glossary.md` defines the manual's terms.

mod credentials;
mod features;
mod fnv;
mod grammar;
mod pager;
pub mod reads;
pub mod requests;
mod rules;
mod storage;
mod types;

pub mod limits;

#[cfg(test)]
extern crate self as chat;
#[cfg(test)]
#[path = "../../crates/testkit/src/conformance/mod.rs"]
pub mod conformance;
#[cfg(test)]
#[path = "../../crates/testkit/src/map_storage/mod.rs"]
mod map_storage;
#[cfg(test)]
pub use map_storage::MapStorage;

/// The traits that [`Storage`] combines. Import them to call storage methods on a concrete type.
pub mod prelude {
    pub use crate::{
        AccountStorage, ActivityItemStorage, ActivityStorage, AlertStorage, ChoiceStorage, ContactStorage, FactStorage,
        ImportStorage, InboxStorage, IncidentArchiveStorage, IntegrationStorage, KeyStorage, LinkStorage,
        MailboxStorage, MemberStorage, MessageStorage, PagingRecordStorage, PagingStorage, ProfileStorage,
        RetentionStorage, RoomStorage, RowStorage, ScheduleStorage, StorageBase, SubscriptionStorage, ThreadStorage,
        TicketStorage,
    };
}

pub use credentials::find_password_command;
pub use features::{FLOOR_FORMAT, Feature, NEWEST_FORMAT, OLDEST_PEER_RELEASE};
pub use grammar::code::{ByeCode, Code, ErrCode, NoteCode, RetryCode};
pub use grammar::comma_separated;
pub use grammar::data_line::{Acknowledgement, DataLine, ReplicaLine};
pub use grammar::field::split_field;
pub use grammar::hex::Hex;
pub use grammar::line::{Framer, Line, LineItem};
pub use grammar::message_event::{EventDetail, MessageEvent, PageFields};
pub use grammar::notice_time::{convert_notice_times, notice_time};
pub use grammar::ok_line::OkLine;
pub use grammar::refusal::Refusal;
pub use grammar::reply::{Reply, Role};
pub use grammar::server_line::ServerLine;
pub use grammar::time::Millis;
pub use pager::*;
pub use reads::access::{Access, AccessState};
pub use reads::activity::{ActivityItem, ActivityPage};
pub use reads::away::{RecentMessage, UnreadSummary};
pub use reads::batch::RenderedMessage;
pub use reads::chats::ReadPosition;
pub use reads::declaration::Read;
pub use reads::devices::{Devices, ListedTicket};
pub use reads::erasable::{ErasureCursor, ErasurePage, ErasureSearch, ErasureTarget};
pub use reads::groups::GroupSummary;
pub use reads::history::HistoryLines;
pub use reads::import_survey::{Fingerprint, HolderState, ImportSurvey, NameHolder, SurveyList, SurveyPage, SurveyRow};
pub use reads::imports::{ImportInquiry, ImportStatus};
pub use reads::integrations::NamedIntegration;
pub use reads::login::{Credential, LoggedIn};
pub use reads::mentions::{MentionWarnings, ShadowedMention, UnmatchedMention};
pub use reads::people::{AccountProfile, NamedLink, Pins, Traits};
pub use reads::shown::ShownRanges;
pub use reads::threads::{ThreadDetails, ThreadPage, ThreadSummary};
pub use reads::undelivered::Undelivered;
pub use reads::unpushed::{EarlierPush, PushProgress, Unpushed, UnpushedChat};
pub use reads::{Answer, Query, answer};
/// The compiled form of a [`Pattern`].
pub use regex_lite::Regex;
pub use requests::activity::{ActivityRequest, SeenChange};
pub use requests::admin::ONLY_ADMINS;
pub use requests::admin::acceptance::Acceptance;
pub use requests::admin::actions::AdminAction;
pub use requests::admin::links::{LinkRequest, NewLink};
pub use requests::admin::redemption::Redemption;
pub use requests::change::Change;
pub use requests::chats::ChatSummary;
pub use requests::choices::{ChoiceAction, ChoiceRequest, LevelSummary};
pub use requests::company::entry::{CompanyAction, CompanyEntry, SignIn};
pub use requests::company::label::CompanyLabel;
pub use requests::company::links::CompanyIdentity;
pub use requests::company::{CompanyRequest, Grant};
pub use requests::find::{Phrase, SEARCH_RESULTS_MAX, SearchQuery, SearchScope, contains_link};
pub use requests::integrations::changes::{IntegrationAction, IntegrationChange, NewIntegration, ONLY_KEY_MANAGERS};
pub use requests::later::{LaterRequest, SavedItem, reminder_link, saved_messages};
pub use requests::message_changes::{MessageChange, MessageRequest};
pub use requests::names::NameCollector;
pub use requests::pictures::{PictureChange, picture_parts};
pub use requests::pins::PinRequest;
pub use requests::profiles::{NewStatus, ProfileChange};
pub use requests::pruning::PruneBlocks;
pub use requests::rooms::MemberSummary;
pub use requests::rooms::archive::ArchiveRequest;
pub use requests::rooms::changes::RoomRequest;
pub use requests::rooms::groups::may_be_group;
pub use requests::stars::{StarRequest, starred_chats};
pub use requests::threads::followers::FollowRequest;
pub use requests::tickets::devices::{DeviceId, DeviceRequest, LabelChange};
pub use requests::tickets::lingering::{FormerTicket, LingeringSignOut};
pub use requests::tickets::push::{PushChange, PushRequest, Pushed};
pub use requests::tickets::shown_pushes::ShownPushes;
pub use requests::typing::{Audience, TypingNotice};
pub use requests::unread_marks::UnreadRequest;
pub use requests::versions::ChatVersion;
pub use requests::{Parsed, Request};
pub use rules::command::{Command, Principal, recipient};
pub use rules::effect::Effect;
pub use rules::erasure::Erasure;
pub use rules::forget::ForgetRecord;
pub use rules::message_extras::MessageExtras;
pub use rules::notices::ActivityKind;
pub use rules::operator::{AccountChange, AccountOverview, RoomOverview};
pub use rules::outcome::Outcome;
pub use rules::quota::Quota;
pub use rules::retention::legacy::protect_earlier_history;
pub use rules::rule::{ChangeKind, Cost};
pub use rules::{apply, predict_outcome};
pub use storage::Storage;
pub use storage::accounts::{Account, AccountStorage};
pub use storage::activity::{ActivityRecord, ActivityStorage};
pub use storage::activity_items::{ActivityItemStorage, ItemCause, ItemRecord};
pub use storage::base::StorageBase;
pub use storage::choices::ChoiceStorage;
pub use storage::encoding::Encoding;
pub use storage::facts::FactStorage;
pub use storage::imports::ImportStorage;
pub use storage::inboxes::InboxStorage;
pub use storage::integrations::{IntegrationFilter, IntegrationStorage};
pub use storage::keys::{IdempotencyRecord, KeyStorage, OPERATOR};
pub use storage::links::LinkStorage;
pub use storage::mailboxes::{HistoryPage, HistoryPosition, MailboxItem, MailboxStorage, Received};
pub use storage::members::{MemberStorage, UnreadKind, UnreadTally};
pub use storage::messages::{Envelope, MessageRecord, MessageStorage, RecordVisitor};
pub use storage::names::{AccountNames, NameChanges, NamesSnapshot, NetNameChanges};
pub use storage::profiles::ProfileStorage;
pub use storage::retention::{AgreedTime, Delivery, RetentionStorage};
pub use storage::rooms::RoomStorage;
pub use storage::rows::{Row, RowOwner, RowStorage};
pub use storage::subscriptions::{Subscribed, SubscriptionStorage};
pub use storage::threads::{ThreadRecord, ThreadStorage};
pub use storage::tickets::TicketStorage;
pub use types::fact::{Choice, Fact, Facts, Level, Reaction};
pub use types::fence::Fenced;
pub use types::file::{File, FileHash, FileKind, FileName};
pub use types::import::{ImportId, ImportProgress, ImportRecord, ImportSettings, ImportStep, ImportedMessage};
pub use types::import_trace::{ImportOrigin, ImportTrace};
pub use types::integration::{Integration, IntegrationId, IntegrationKey, KeyLogin, KeyPurpose, KeyReadings, Reading};
pub use types::key::{BadKey, Key};
pub use types::link::{Link, LinkId, LinkKind, LinkPurpose, LinkState, LinkToken};
pub use types::mention::Mentions;
pub use types::mention::scripts::{is_cjk_punctuation, is_unspaced};
pub use types::mention::teams::{ON_CALL, ON_CALL_PREFIX, OnCallMention};
pub use types::message::{AccountId, IdRange, Message, MessageId, MessageIds};
pub use types::message_link::MessageLink;
pub use types::name::{BadName, Name, PAGER};
pub use types::password::{Password, PasswordFingerprint, PasswordHash, TicketText};
pub use types::pattern::Pattern;
pub use types::picture::Picture;
pub use types::profile::{DisplayName, PasswordReset, Pause, Person, Profile, QuietHours, role_word};
pub use types::push_hosts::PushHosts;
pub use types::room::{
    ConversationEvent, Departure, EventKind, MemberRecord, ReadMark, Room, RoomChange, RoomMember, UNKNOWN_ADDER,
    topic_by_word,
};
pub use types::status::{Status, StatusText};
pub use types::subscription::{Device, Endpoint, PushKey, Subscription, SubscriptionId};
pub use types::terms::each_term;
pub use types::text::{BadText, Text};
pub use types::ticket::{TICKET_PREFIX, TicketDetails, TicketHash, TicketId};
