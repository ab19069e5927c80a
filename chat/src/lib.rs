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
//! The source has five layers. Each imports only from those above it in this list, by their names, which `tests/tidy` checks.
//!
//! 1. `types`, `storage`, `grammar`, [`limits`] and `features`: values, and how they are stored and printed.
//! 2. `core`: the context of an entry, the trait `Rule`, membership and access.
//! 3. [`pager`]: incidents, schedules and phones.
//! 4. [`requests`]: all that can be asked for, with the rules of the chat.
//! 5. `dispatch`: commands, and the table of [`reads`].
//!
//! `docs/reference/glossary.md` defines the manual's terms.

mod core;
mod dispatch;
mod features;
mod fnv;
mod grammar;
pub mod pager;
pub mod requests;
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
    pub use crate::storage::pager::{
        AlertStorage, ContactStorage, IncidentArchiveStorage, PagingRecordStorage, PagingStorage, ScheduleStorage,
    };
    pub use crate::storage::{
        AccountStorage, ActivityItemStorage, ActivityStorage, ChoiceStorage, FactStorage, ImportStorage, InboxStorage,
        IntegrationStorage, KeyStorage, LinkStorage, MailboxStorage, MemberStorage, MessageStorage, ProfileStorage,
        RetentionStorage, RoomStorage, RowStorage, StorageBase, SubscriptionStorage, ThreadStorage, TicketStorage,
    };
}

pub use crate::core::callers::Callers;
pub use crate::core::effect::{ActivityKind, Effect};
pub use crate::core::message_extras::MessageExtras;
pub use crate::core::outcome::Outcome;
pub use crate::core::quota::Quota;
pub use crate::core::rule::{ChangeKind, Cost};
pub use crate::core::saved::{SavedItem, reminder_link};
pub use dispatch::apply::{apply, predict_outcome};
pub use dispatch::command::{Command, recipient};
pub use dispatch::declaration::Read;
pub use dispatch::draft::{DraftChange, DraftEntry, DraftScope, Drafted};
pub use dispatch::kept::{Gap, KeptAlert, KeptEntry};
pub use dispatch::reads;
pub use dispatch::reads::{Answer, Query, answer};
pub use features::{FLOOR_FORMAT, Feature, NEWEST_FORMAT, OLDEST_PEER_RELEASE};
pub use grammar::*;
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
pub use requests::credentials::find_password_command;
pub use requests::erasure::Erasure;
pub use requests::find::{Phrase, SEARCH_RESULTS_MAX, SearchQuery, SearchScope, contains_link};
pub use requests::forget::ForgetRecord;
pub use requests::integrations::changes::{IntegrationAction, IntegrationChange, NewIntegration, ONLY_KEY_MANAGERS};
pub use requests::later::{LaterRequest, saved_messages};
pub use requests::line::{Framer, Line, LineItem};
pub use requests::message_changes::{MessageChange, MessageRequest};
pub use requests::names::NameCollector;
pub use requests::operator::{AccountChange, AccountOverview, RoomOverview};
pub use requests::paging::schedule::ScheduleRequest;
pub use requests::pictures::{PictureChange, picture_parts};
pub use requests::pins::PinRequest;
pub use requests::profiles::{NewStatus, ProfileChange};
pub use requests::pruning::PruneBlocks;
pub use requests::reads::access::{Access, AccessState};
pub use requests::reads::activity::{ActivityItem, ActivityPage};
pub use requests::reads::away::{RecentMessage, UnreadSummary};
pub use requests::reads::batch::RenderedMessage;
pub use requests::reads::chats::ReadPosition;
pub use requests::reads::devices::{Devices, ListedTicket};
pub use requests::reads::erasable::{ErasureCursor, ErasurePage, ErasureSearch, ErasureTarget};
pub use requests::reads::groups::GroupSummary;
pub use requests::reads::history::HistoryLines;
pub use requests::reads::import_survey::{
    Fingerprint, HolderState, ImportSurvey, NameHolder, SurveyList, SurveyPage, SurveyRow,
};
pub use requests::reads::imports::{ImportInquiry, ImportStatus};
pub use requests::reads::integrations::NamedIntegration;
pub use requests::reads::login::{Credential, LoggedIn};
pub use requests::reads::mentions::{MentionWarnings, ShadowedMention, UnmatchedMention};
pub use requests::reads::people::{AccountProfile, NamedLink, Pins, Traits};
pub use requests::reads::removal_impact::{ImpactKind, ImpactSearch, PagingImpact, PagingImpacts, PlannedRemoval};
pub use requests::reads::shown::ShownRanges;
pub use requests::reads::threads::{ThreadDetails, ThreadPage, ThreadSummary};
pub use requests::reads::undelivered::Undelivered;
pub use requests::reads::unpushed::{EarlierPush, PushProgress, Unpushed, UnpushedChat};
pub use requests::retention::legacy::protect_earlier_history;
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
pub use storage::*;
pub use types::*;
