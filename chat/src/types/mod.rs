//! The validated values that lines contain, such as names, texts, keys and passwords. Each is checked where it enters the program.
//!
//! With the storage, the grammar, the limits and the features, they are the bottom layer. **It must not know any rule.**

mod daily_period;
mod fact;
mod fence;
mod file;
pub(crate) mod import;
mod import_trace;
mod integration;
mod key;
mod link;
pub(crate) mod mention;
pub(crate) mod message;
mod message_link;
pub(crate) mod name;
pub(crate) mod pager;
mod password;
mod pattern;
mod picture;
mod principal;
pub(crate) mod profile;
mod push_hosts;
pub(crate) mod room;
pub(crate) mod searchable;
mod status;
mod subscription;
pub(crate) mod terms;
mod text;
mod ticket;

/// The compiled form of a [`Pattern`].
pub use regex_lite::Regex;

pub use fact::{Choice, Fact, Facts, Level, Reaction};
pub use fence::Fenced;
pub use file::{File, FileHash, FileKind, FileName};
pub use import::{ImportId, ImportProgress, ImportRecord, ImportSettings, ImportStep, ImportedMessage};
pub use import_trace::{ImportOrigin, ImportTrace};
pub use integration::{Integration, IntegrationId, IntegrationKey, KeyLogin, KeyPurpose, KeyReadings, Reading};
pub use key::{BadKey, Key};
pub use link::{Link, LinkId, LinkKind, LinkPurpose, LinkState, LinkToken};
pub use mention::Mentions;
pub use mention::scripts::{is_cjk_punctuation, is_unspaced};
pub use mention::teams::{ON_CALL, ON_CALL_PREFIX, OnCallMention};
pub use message::{AccountId, IdRange, Message, MessageId, MessageIds};
pub use message_link::MessageLink;
pub use name::{BadName, Name, PAGER};
pub use password::{Password, PasswordFingerprint, PasswordHash, TicketText};
pub use pattern::Pattern;
pub use picture::Picture;
pub use principal::Principal;
pub use profile::{DisplayName, PasswordReset, Pause, Person, Profile, QuietHours, role_word};
pub use push_hosts::PushHosts;
pub use room::{
    ConversationEvent, Departure, EventKind, MemberRecord, ReadMark, Room, RoomChange, RoomMember, UNKNOWN_ADDER,
    topic_by_word,
};
pub use status::{Status, StatusText};
pub use subscription::{Device, Endpoint, PushKey, Subscription, SubscriptionId};
pub use terms::each_term;
pub use text::{BadText, Text};
pub use ticket::{TICKET_PREFIX, TicketDetails, TicketHash, TicketId};
