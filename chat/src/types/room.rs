//! Rooms and their members in the state, and how they change.
//!
//! A room is an account without logins. Its id is the index of the entry that created it. Its mailbox has the only copy
//! of each message, and all members read it.

use super::{AccountId, Level, MessageId, Name, Text};
use crate::grammar::Millis;
use crate::grammar::code::tokens;

/// A chat room, as the state stores it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Room {
    /// The index of the log entry that created the room.
    pub id: AccountId,
    /// The room's name, including its `#`.
    pub name: Name,
    /// The room's topic, or `None` if it has none.
    pub topic: Option<Text>,
    /// Whether anybody may join.
    pub open: bool,
    /// The member that owns the room, or `None` if there is no member.
    pub owner: Option<AccountId>,
    /// The account towards whose room limit the room counts while it has no members; usually its creator. It may be unknown for rooms
    /// created before log format 1.
    pub creator: Option<AccountId>,
    /// The number of members.
    pub members: u64,
    /// The id of the newest message that the room still has, or 0 if it has none.
    pub newest: MessageId,
    /// The message id at which the deletion of expired messages from before log format 9 continues. No message with a
    /// smaller id can expire. It is 0 if none of those messages can.
    pub oldest: MessageId,
}

/// The membership of an account in a room.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RoomMember {
    /// The member's account id.
    pub account: AccountId,
    /// The member's name.
    pub name: Name,
    /// The index of the log entry by which the account joined. It orders the members.
    pub joined: u64,
    /// The member that added this one, or [`UNKNOWN_ADDER`] if that is unknown. `None` if the account joined by itself.
    pub added_by: Option<AccountId>,
    /// The read mark: messages up to here are read.
    pub read: MessageId,
}

/// A placeholder for the unknown member that added another one before format 1. The log entry with this index records the creation of the
/// cluster, so no account has this id.
pub const UNKNOWN_ADDER: AccountId = AccountId(1);

/// The record that an account has left a room, or was removed. It outlasts the membership, and decides who may add the account again.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Departure {
    /// The id of the room that the account has left, or was removed from.
    pub room: AccountId,
    /// The account that is no longer there.
    pub account: AccountId,
    /// If the account left by itself, the member that had added it. `None` if the owner removed it.
    pub added_by: Option<AccountId>,
}

/// What a room records about a present or former member. Requires log format 10.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct MemberRecord {
    /// Whether the member has declined to become the owner when the present owner leaves.
    pub declines: bool,
    /// When the room's owner last added the account again after it had left, or `None` if that never happened.
    pub readded: Option<Millis>,
}

/// A change to a room that an account requests.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RoomChange {
    /// `join`: adds the named account, or the requesting one if there is no name.
    Join(Option<Name>),
    /// A `join` by which the owner of a private room adds an account that has left it, which `Join` would refuse. It is a change of its own
    /// because it needs log format 10, and an ordinary `join` should not prevent a rollback.
    Readd(Name),
    /// `leave`: removes the named account, or the requesting one if there is no name.
    Leave(Option<Name>),
    /// `set|#room|topic`: sets the topic, or clears it with `None`.
    Topic(Option<Text>),
    /// `set|#room|topic_by`: sets whether all members may set the topic, or only the owner.
    MembersSetTopic(bool),
    /// `set|#room|access`: sets whether anybody may join.
    Open(bool),
    /// `set|#room|owner`: makes this member the owner.
    Owner(Name),
    /// `set|#room|owner|*`: the next account that becomes a member owns the room.
    Offer,
    /// `set|#room|inherit`: sets whether the requesting member can become the owner when the owner leaves.
    Inherit(bool),
    /// `set|#room|notify`: sets the notification level for members that have not chosen their own.
    Notify(Level),
    /// `end`: deletes the room and its messages.
    End,
}

/// How far an account has read a chat.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ReadMark {
    /// The account that has read the chat.
    pub account: AccountId,
    /// The room, or for a direct chat, the first account that had the partner's name. It is a number so that a mark takes at most 30 bytes
    /// in the log; a name can have 64.
    pub chat: AccountId,
    /// The newest message that is read.
    pub up_to: MessageId,
}

/// An event in a chat, such as a join or an edit: the content of an `event` line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConversationEvent {
    /// The index of the log entry that caused the event. It orders events among messages.
    pub at: MessageId,
    /// The name of the room, or of the other account in a direct chat.
    pub chat: Name,
    /// The time of the log entry that caused the event.
    pub time: Millis,
    /// The kind of event.
    pub what: EventKind,
    /// The account that caused the event.
    pub by: Name,
    /// The event's value, whose meaning depends on `what`. It may be empty.
    pub value: String,
}

tokens! {
    /// The kind of an event, as the `what` field of an `event` line names it.
    EventKind {
        /// `by` joined, or added `value`.
        Joined = "joined",
        /// `by` left.
        Left = "left",
        /// `by` removed `value`.
        Removed = "removed",
        /// `value` is the topic.
        Topic = "topic",
        /// The room became public or private. `value` is `open` or `closed`.
        Access = "access",
        /// `value` is the new owner.
        Owner = "owner",
        /// Messages were erased. `value` lists their ids.
        Erased = "erased",
        /// The room was deleted.
        Ended = "ended",
        /// The account has read more of the chat. The event's `value` is the message id up to which it has read.
        Read = "read",
        /// The account `by` reuses the name of a deleted account. Messages with a smaller id than the event's `value`
        /// were exchanged with an earlier account of that name.
        Created = "created",
        /// The message is a reply. `value` is its id, and the id of the original.
        Replied = "replied",
        /// The message `value` mentions the reader.
        Mentioned = "mentioned",
        /// The message mentions a person on call. `value` is its id, the name after the `@`, and the person.
        OnCallMention = "oncall_mention",
        /// The reply `value` is also meant for the whole room.
        Broadcast = "broadcast",
        /// The message `value` is a new reply in a thread that the reader follows.
        Followed = "followed",
        /// The account has seen some items of its activity. `value` lists their ids, or is empty after a `read`.
        Seen = "seen",
        /// The message has a file. `value` is its id, and the length, the type and the name of the file.
        File = "file",
        /// The text of a message was replaced. `value` is its id, followed by the new text if the edit has just happened.
        Edited = "edited",
        /// A message has a reaction. `value` is the message's id, the reaction, and the number of accounts that have used it.
        Reacted = "reacted",
        /// A reaction was taken back. `value` is the message's id, the reaction, and the number of accounts that still use it.
        Unreacted = "unreacted",
        /// `value` says which messages of the chat alert the account from now on.
        Notify = "notify",
        /// `by` changed the room's rotation, overrides or other on-call settings.
        OnCall = "oncall",
        /// `by` opened the incident `value`.
        Triggered = "triggered",
        /// `by`, which may be `@all`, was paged for the incident `value`.
        Paged = "paged",
        /// A page to `by` has ended. `value` is the id of the incident, the result, and its reason.
        PageResult = "page_result",
        /// `by` gave an incident a severity. `value` is the id of the incident, the severity, and its rank.
        Severity = "severity",
        /// `by` acknowledged the incident `value`.
        Acknowledged = "acknowledged",
        /// `by` escalated the incident `value`.
        Escalated = "escalated",
        /// `by` resolved the incident `value`.
        Resolved = "resolved",
        /// The acknowledgement of the incident `value` by `by` has expired.
        Expired = "expired",
        /// `by` pinned the message `value`.
        Pinned = "pinned",
        /// `by` removed the pin of the message `value`.
        Unpinned = "unpinned",
        /// `by` changed who may set the room's topic. The event's `value` is `owner` or `members`.
        TopicBy = "topic_by",
        /// The account's own profile has changed. The event's `value` names the setting.
        Profile = "profile",
        /// `by` is typing. `value` is `active` or `done`, and then the root of the thread, if any.
        Typing = "typing",
        /// `by` archived the room.
        Archived = "archived",
        /// `by` reopened the room.
        Unarchived = "unarchived",
        /// The account has marked the chat as unread from the message `value` on, or `value` is `off`.
        Unread = "unread",
        /// The account has starred the chat, or removed its star. `value` is `on` or `off`.
        Star = "star",
        /// A saved message has changed. `value` has the fields of its `later` line, or its id and `done`.
        Later = "later",
    }
}

/// Returns the protocol's word for a room's access: `open` if anybody may join, otherwise `closed`.
pub(crate) const fn access_word(open: bool) -> &'static str {
    if open { "open" } else { "closed" }
}

/// Returns the value of the setting `inherit`.
pub(crate) const fn yes_or_no(value: bool) -> &'static str {
    if value { "yes" } else { "no" }
}

/// Reads the word of [`yes_or_no`].
pub(crate) fn parse_yes_or_no(word: &str) -> Option<bool> {
    [true, false].into_iter().find(|value| yes_or_no(*value) == word)
}

/// Reads the word of [`access_word`].
pub(crate) fn parse_access(word: &str) -> Option<bool> {
    [true, false].into_iter().find(|open| access_word(*open) == word)
}

/// Returns the value of the setting `topic_by`.
pub const fn topic_by_word(members_may: bool) -> &'static str {
    if members_may { "members" } else { "owner" }
}

/// Reads the word of [`topic_by_word`].
pub(crate) fn parse_topic_by(word: &str) -> Option<bool> {
    [true, false].into_iter().find(|members_may| topic_by_word(*members_may) == word)
}
