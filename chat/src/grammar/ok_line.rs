//! Prints and parses the results of all successful requests.

use super::field::lines;
use super::{Code, Millis, PageFields, Reply};
use crate::types::pager::TriggerResult;
use crate::types::{
    File, IntegrationId, IntegrationKey, Level, LinkId, LinkKind, LinkState, LinkToken, MessageId, TicketText,
};

/// The content of an `ok` line. `Display` prints the text after `ok|`.
#[expect(missing_docs, reason = "the protocol page describes the fields")]
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum OkLine<'a> {
    /// `ok|list|<shown>|<matching>`: `shown` account names were listed, out of `matching` that match the pattern.
    List { shown: u64, matching: u64 },
    /// `ok|create|<name>`: the account was created.
    Create { name: &'a str },
    /// `ok|login|<name>|<undelivered>`: the connection is logged in, and `undelivered` messages await delivery.
    Login { name: &'a str, undelivered: u64 },
    /// `ok|logout|<name>`: the connection has logged out of this account.
    Logout { name: &'a str },
    /// `ok|delete|<name>`: the account was deleted.
    Delete { name: &'a str },
    /// The message was stored. The line is `ok|sent|<name>|<id>|<time>` if the recipient is a room or was online, and
    /// `ok|queued|<name>|<id>|<time>` otherwise.
    Sent { to: &'a str, id: MessageId, online: bool, time: Millis },
    /// `ok|deliver|<count>|<left>`: `count` undelivered messages were sent, and `left` more are waiting.
    Deliver { count: u64, left: u64 },
    /// `ok|history|<count>`: the reply contains `count` past messages.
    History { count: u64 },
    /// `ok|erase|<count>`: `count` messages were erased.
    Erase { count: u64 },
    /// `ok|ack|<id>`: the messages up to `id` that this connection was sent are marked as delivered.
    Ack { id: MessageId },
    /// `ok|who|<count>`: the reply lists `count` accounts that are online.
    Who { count: u64 },
    /// `ok|status|<replica>|<leader or 0>|<term>|<survives>`: the ids of the answering replica and of the leader, the
    /// current term, and the number of further replica failures that the cluster would survive.
    Status { replica: u64, leader: Option<u64>, term: u64, survives: u64 },
    /// `ok|ping|<text>`: echoes the text of a `ping` request.
    Ping { text: &'a str },
    /// `ok|passwd|<name>`: the account's password was changed.
    Passwd { name: &'a str },
    /// `ok|join|<#room>|<members>`: the account is in the room, which has `members` members.
    Join { room: &'a str, members: u64 },
    /// `ok|leave|<#room>`: the account has left the room, or was removed from it.
    Leave { room: &'a str },
    /// `ok|rooms|<shown>|<matching>`: `shown` rooms were listed, out of `matching` that match the pattern.
    Rooms { shown: u64, matching: u64 },
    /// `ok|members|<#room>|<shown>|<all>`: `shown` members were listed, and the room has `all` in total.
    Members { room: &'a str, shown: u64, all: u64 },
    /// `ok|chats|<count>`: the reply lists `count` rooms and direct conversations.
    Chats { count: u64 },
    /// `ok|read|<name or #room>|<id>`: the chat is marked as read up to this message id.
    Read { chat: &'a str, up_to: MessageId },
    /// `ok|set|<#room>`: a setting of the room was changed.
    Set { room: &'a str },
    /// `ok|end|<#room>`: the room was deleted.
    End { room: &'a str },
    /// `ok|ticket|<ticket>`
    Ticket { ticket: TicketText<'a> },
    /// `ok|help`: ends the help text.
    Help,
    /// `ok|quit`: confirms a `quit` request, after which the server closes the connection.
    Quit,
    /// The message's text was replaced.
    Edit { id: MessageId },
    /// The message was removed.
    Unsend { id: MessageId },
    /// The message has the reaction.
    React { id: MessageId },
    /// The reaction was taken back.
    Unreact { id: MessageId },
    /// The message is pinned.
    Pin { id: MessageId },
    /// The message is no longer pinned.
    Unpin { id: MessageId },
    /// Ends the pinned messages of a room.
    Pins { room: &'a str, count: u64, members_set_topic: bool },
    /// Ends a page of a thread. `next` is the position of the next page in the same direction, if there is one.
    Thread { root: MessageId, count: u64, next: Option<MessageId> },
    /// Ends a list of threads.
    Threads { count: u64 },
    /// The account follows the thread of this message.
    Follow { id: MessageId },
    /// The account does not follow the thread of this message.
    Unfollow { id: MessageId },
    /// A page of `count` items was printed. `next` is the position of the next older page, if there may be one.
    Activity { count: u64, next: Option<MessageId>, is_upgrading: bool },
    /// The messages count as seen.
    Seen,
    /// The room's read mark is at `up_to`, and its items are as new as before.
    Skim { room: &'a str, up_to: MessageId },
    /// A page of `count` top-level messages was printed. `next` is the position of the next page, if there may be one.
    TopLevel { count: u64, next: Option<MessageId> },
    /// Ends the list of unread marks.
    UnreadMarks { count: u64 },
    /// An unread mark was set or removed.
    Unread,
    /// Ends the list of starred chats.
    Stars { count: u64 },
    /// A star was set or removed.
    Star,
    /// Ends the versions of chats.
    Versions { count: u64 },
    /// Ends the list of saved messages.
    Saved { count: u64 },
    /// A message was saved for later, or removed from that list.
    Save,
    /// Ends a page of archived rooms. Unless it is the last, the next one begins after the name.
    ArchivedRooms { count: u64, next_after: Option<&'a str> },
    /// The room is archived.
    Archive { room: &'a str },
    /// The room is not archived.
    Unarchive { room: &'a str },
    /// Answers every form of `typing`.
    Typing,
    /// The provider's page, with the client's id in its query.
    CompanyStart { url: &'a str },
    /// The provider vouches for the company account `name`, which can be linked with the voucher.
    CompanyIdentify { voucher: &'a str, name: &'a str },
    /// A company login has succeeded.
    CompanyPass { name: &'a str, pass: &'a str },
    /// All devices of a linked account are signed out.
    CompanySignOut,
    /// Ends the results of a search.
    Find { count: u64 },
    /// Ends the unmatched mentions of a message.
    Mentions { count: u64 },
    /// The account's notification level in a room, and the room's default.
    RoomLevels { room: &'a str, own: Level, default: Level },
    /// The chat has this notification level now.
    Notify { chat: &'a str, level: Level },
    /// Ends the list of notification levels.
    Levels { count: u64 },
    /// Ends the list of blocked accounts.
    Blocked { count: u64 },
    /// The account is blocked. If its name is a number, the line is that of [`OkLine::Blocked`], and is parsed as such.
    Block { name: &'a str },
    /// The account is no longer blocked.
    Unblock { name: &'a str },
    /// The push service accepted the test notification.
    PushAccepted,
    /// The push service did not accept the test notification.
    PushRefused,
    /// The cluster's public key for Web Push, or `None` after `push|end`.
    Push { key: Option<&'a str> },
    /// Ends the schedule of a room.
    OnCall { room: &'a str, next_change: Option<Millis> },
    /// Ends the list of the rooms that take callers.
    Callable { count: u64 },
    /// The room's overrides were changed.
    Override { room: &'a str },
    /// Ends the list of a room's shifts.
    Shifts { room: &'a str, count: u64 },
    /// Two shifts were swapped.
    Swap { room: &'a str },
    /// Ends the coming duties of a room. `room` is empty for the account's own duties.
    Schedule { room: &'a str, count: u64 },
    /// Ends the recorded duties of a room. If the period has more, they begin at `next`.
    SchedulePast { count: u64, next: Option<Millis> },
    /// The account has this new key for its calendar. It is empty if the key was removed.
    ScheduleKey { key: &'a str },
    /// An override or a swap was removed.
    EntryRemoved,
    /// The absence with this id was added.
    Absence { id: u64 },
    /// An absence was removed.
    AbsenceRemoved,
    /// Ends a list of absences.
    Absences { count: u64 },
    /// Ends the preview of an absence.
    AbsencePreview { count: u64 },
    /// The room's maintenance was started, changed or ended.
    Maintenance { room: &'a str },
    /// An incident was opened or repeated.
    Trigger { id: MessageId, result: Code<'a, TriggerResult>, time: Millis },
    /// This many incidents were acknowledged.
    Acknowledge { matched: u64 },
    /// This many incidents were escalated.
    Escalate { matched: u64 },
    /// This many incidents were resolved.
    Resolve { matched: u64 },
    /// Ends the list of incidents.
    Incidents { count: u64 },
    /// Ends a page of resolved incidents. Unless it is the last, `next` is the end of the period for the next one.
    ResolvedIncidents { count: u64, next: Option<&'a str> },
    /// Ends the timeline of an incident.
    Timeline { count: u64, omitted: u64, is_complete: bool },
    /// The room watches this many jobs.
    Heartbeat { room: &'a str, jobs: u64 },
    /// Ends the account's contacts.
    Contacts { count: u64 },
    /// Ends the QR code of this link, which subscribes the ntfy app to the account's topic.
    ContactQr { link: &'a str },
    /// The account has this new topic.
    ContactNtfy { topic: &'a str },
    /// The Pushover key is stored.
    ContactPushover,
    /// The account has no such contact any more.
    ContactRemove { method: &'a str },
    /// The phone can acknowledge.
    ContactConfirm { method: &'a str },
    /// A test page has ended.
    ContactTest { method: &'a str, page: PageFields<'a> },
    /// The test page that came by Web Push is acknowledged.
    ContactTested,
    /// Ends a room's findings. The verdict is `ready`, `warning`, `problem` or `unlisted`.
    Verdict { room: &'a str, verdict: &'a str },
    /// Ends the methods of a room's people. `services` serve the rooms in `oncall.rooms`.
    Reach { room: &'a str, is_listed: bool, services: Vec<&'a str> },
    /// Ends the list of the account's devices.
    Devices { count: u64 },
    /// The device was signed out or removed.
    DeviceRemoved { id: &'a str },
    /// Answers a label, or the suggestion of one.
    DeviceLabel,
    /// Ends a page of people. Unless it is the last, the next one begins after the name.
    People { count: u64, next_after: Option<&'a str> },
    /// Ends the accounts that `whois` found.
    Whois { count: u64 },
    /// Ends the account's settings.
    Profile { count: u64 },
    /// A setting of the account was changed.
    ProfileSet { setting: &'a str },
    /// Ends the list of group chats.
    Groups { count: u64 },
    /// For `codes`: the number of lines.
    Codes { count: u64 },
    /// Ends the accounts that have traits.
    Traits { count: u64 },
    /// Ends a page of the people who have never logged in.
    AdminNewcomers { count: u64, next_after: Option<&'a str> },
    /// The account has entered this many rooms by an invitation.
    LinkAccepted { entered: u64 },
    /// Ends the facts about a host, with what has started its replica.
    AdminSetup { supervisor: &'a str },
    /// Ends the list of valid links.
    AdminLinks { count: u64 },
    /// A link was created.
    LinkCreated { kind: LinkKind, id: LinkId, token: LinkToken },
    /// The link was revoked.
    AdminRevoke { id: LinkId },
    /// The account is suspended.
    AdminSuspend { name: &'a str },
    /// The account is no longer suspended.
    AdminResume { name: &'a str },
    /// The message was erased.
    AdminErase { id: MessageId },
    /// The room has its new owner.
    AdminOwner { room: &'a str },
    /// Describes a link. While it is valid, `targets` are the rooms of an invitation, or the account of a reset.
    Link { kind: LinkKind, state: LinkState, creator: &'a str, expires: Millis, targets: Vec<&'a str> },
    /// An integration key was created.
    IntegrationCreated { id: IntegrationId, key: IntegrationKey },
    /// The integration key was revoked.
    IntegrationRevoked { id: IntegrationId },
    /// Ends the integration keys of a room.
    Integrations { room: &'a str, count: u64 },
    /// For the web port: the integration key is valid, and acts in `room` as the program `name`.
    KeyAccepted { id: IntegrationId, room: &'a str, name: &'a str },
    /// For the web port: the reading of a key's request is recorded.
    ReadingRecorded,
    /// For the web port: ends the shifts of a room.
    Calendar { count: u64 },
    /// For the web port: the key of the upload was used before.
    FileKnown,
    /// For the web port: the file of a message.
    File { file: File },
    /// For the web port: the upload may begin.
    FileAllowed,
    /// For the web port: a picture was printed, stored or removed.
    Picture,
    /// For an operator: the command has no result to report.
    Noted,
    /// A result that this version does not know, as the text after `ok|`.
    Later(&'a str),
}

lines! { OkLine {
    "sent" Sent { to, id, time } with { online: true },
    "queued" Sent { to, id, time } with { online: false },
    "list" List { shown, matching },
    "create" Create { name },
    "login" Login { name, undelivered },
    "logout" Logout { name },
    "delete" Delete { name },
    "deliver" Deliver { count, left },
    "history" History { count },
    "erase" Erase { count },
    "ack" Ack { id },
    "who" Who { count },
    "status" Status { replica, leader, term, survives },
    "ping" Ping { text: Rest },
    "passwd" Passwd { name },
    "join" Join { room, members },
    "leave" Leave { room },
    "rooms" Rooms { shown, matching },
    "members" Members { room, shown, all },
    "chats" Chats { count },
    "read" Read { chat, up_to },
    "set" Set { room },
    "end" End { room },
    "ticket" Ticket { ticket },
    "help" Help {},
    "quit" Quit {},
    "edit" Edit { id },
    "unsend" Unsend { id },
    "react" React { id },
    "unreact" Unreact { id },
    "pin" Pin { id },
    "unpin" Unpin { id },
    "pins" Pins { room, count, members_set_topic: TopicBy },
    "thread" Thread { root, count, next: OrEmpty },
    "threads" Threads { count },
    "follow" Follow { id },
    "unfollow" Unfollow { id },
    "activity" Activity { count, next: OrEmpty, is_upgrading: Upgrading },
    "seen" Seen {},
    "skim" Skim { room, up_to },
    "toplevel" TopLevel { count, next: OrEmpty },
    "unread" UnreadMarks { count },
    "unread" Unread {},
    "star" Stars { count },
    "star" Star {},
    "versions" Versions { count },
    "later" Saved { count },
    "later" Save {},
    "archive" ArchivedRooms { count, next_after },
    "archive" Archive { room },
    "unarchive" Unarchive { room },
    "typing" Typing {},
    "company|start" CompanyStart { url },
    "company|identify" CompanyIdentify { voucher, name },
    "company|pass" CompanyPass { name, pass },
    "company|signout" CompanySignOut {},
    "find" Find { count },
    "mentions" Mentions { count },
    "notify" RoomLevels { room, own, default },
    "notify" Notify { chat, level },
    "notify" Levels { count },
    "block" Blocked { count: Count },
    "block" Block { name },
    "unblock" Unblock { name },
    "push|accepted" PushAccepted {},
    "push|refused" PushRefused {},
    "push" Push { key },
    "oncall|" Callable { count },
    "oncall" OnCall { room, next_change: OrDash },
    "override" Override { room },
    "shifts" Shifts { room, count },
    "swap" Swap { room },
    "schedule|past" SchedulePast { count, next: OrEmpty },
    "schedule|removed" EntryRemoved {},
    "schedule|key" ScheduleKey { key },
    "schedule" Schedule { room, count },
    "absence|removed" AbsenceRemoved {},
    "absence|list" Absences { count },
    "absence|preview" AbsencePreview { count },
    "absence" Absence { id },
    "maintenance" Maintenance { room },
    "trigger" Trigger { id, result, time },
    "acknowledge" Acknowledge { matched },
    "escalate" Escalate { matched },
    "resolve" Resolve { matched },
    "incidents|resolved" ResolvedIncidents { count, next },
    "incidents|timeline" Timeline { count, omitted, is_complete: Complete },
    "incidents" Incidents { count },
    "heartbeat" Heartbeat { room, jobs },
    "contact" Contacts { count },
    "contact|qr" ContactQr { link: Rest },
    "contact|ntfy" ContactNtfy { topic },
    "contact|pushover" ContactPushover {},
    "contact|remove" ContactRemove { method },
    "contact|confirm" ContactConfirm { method },
    "contact|test" ContactTest { method, page },
    "contact|tested" ContactTested {},
    "contact|verdict" Verdict { room, verdict },
    "contact" Reach { room, is_listed: Listed, services: Commas },
    "device" Devices { count },
    "device|remove" DeviceRemoved { id },
    "device|label" DeviceLabel {},
    "people" People { count, next_after },
    "whois" Whois { count },
    "profile" Profile { count },
    "profile" ProfileSet { setting },
    "groups" Groups { count },
    "codes" Codes { count },
    "traits" Traits { count },
    "admin|newcomers" AdminNewcomers { count, next_after },
    "link|accept" LinkAccepted { entered },
    "admin|setup" AdminSetup { supervisor },
    "admin|links" AdminLinks { count },
    "admin" LinkCreated { kind, id, token },
    "admin|revoke" AdminRevoke { id },
    "admin|suspend" AdminSuspend { name },
    "admin|resume" AdminResume { name },
    "admin|erase" AdminErase { id },
    "admin|owner" AdminOwner { room },
    "link" Link { kind, state, creator, expires, targets: Spaces },
    "integration" IntegrationCreated { id, key },
    "integration|revoke" IntegrationRevoked { id },
    "integration|reading" ReadingRecorded {},
    "integration" Integrations { room, count },
    "key" KeyAccepted { id, room, name },
    "calendar" Calendar { count },
    "file|known" FileKnown {},
    "file" File { file },
    "file" FileAllowed {},
    "picture" Picture {},
    "noted" Noted {},
    else |out| { OkLine::Later(words) => out.write_str(words), }
} }

impl<'a> OkLine<'a> {
    /// Parses an `ok` line whose idempotency key has been removed. Returns `None` for any other line.
    pub fn parse(line: &'a str) -> Option<Self> {
        match Reply::parse(line)? {
            Reply::Ok(done) => Some(done),
            Reply::Retry { .. } | Reply::Err { .. } => None,
        }
    }

    /// Parses the text after `ok|`.
    pub(super) fn parse_result(text: &'a str) -> Self {
        Self::parse_known(text).unwrap_or(Self::Later(text))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TIME: &str = "2026-01-02T03:04:05.678Z";

    #[test]
    fn every_result_round_trips() {
        let id = MessageId(7);
        let time = Millis::parse(TIME).expect("a time");
        let token = LinkToken::from_bits(1);
        let file = format!("{:064} 9 image/png a b.png", 1);
        for (text, result) in [
            ("edit|7", OkLine::Edit { id }),
            ("unsend|7", OkLine::Unsend { id }),
            ("react|7", OkLine::React { id }),
            ("unreact|7", OkLine::Unreact { id }),
            ("pin|7", OkLine::Pin { id }),
            ("unpin|7", OkLine::Unpin { id }),
            ("pins|#ops|2|members", OkLine::Pins { room: "#ops", count: 2, members_set_topic: true }),
            ("pins|#ops|0|owner", OkLine::Pins { room: "#ops", count: 0, members_set_topic: false }),
            ("thread|7|2|", OkLine::Thread { root: id, count: 2, next: None }),
            ("thread|7|1|7", OkLine::Thread { root: id, count: 1, next: Some(id) }),
            ("threads|2", OkLine::Threads { count: 2 }),
            ("find|2", OkLine::Find { count: 2 }),
            ("mentions|2", OkLine::Mentions { count: 2 }),
            ("notify|#ops|all|nothing", OkLine::RoomLevels { room: "#ops", own: Level::All, default: Level::Nothing }),
            ("notify|2|all", OkLine::Notify { chat: "2", level: Level::All }),
            ("notify|2", OkLine::Levels { count: 2 }),
            ("block|0", OkLine::Blocked { count: 0 }),
            ("block|bob", OkLine::Block { name: "bob" }),
            ("block|007", OkLine::Block { name: "007" }),
            ("unblock|bob", OkLine::Unblock { name: "bob" }),
            ("push|accepted", OkLine::PushAccepted),
            ("push|refused", OkLine::PushRefused),
            ("push|BPk", OkLine::Push { key: Some("BPk") }),
            ("push|", OkLine::Push { key: None }),
            ("oncall|#ops|TIME", OkLine::OnCall { room: "#ops", next_change: Some(time) }),
            ("oncall||2", OkLine::Callable { count: 2 }),
            ("oncall|#ops|-", OkLine::OnCall { room: "#ops", next_change: None }),
            ("shifts|#ops|2", OkLine::Shifts { room: "#ops", count: 2 }),
            ("maintenance|#ops", OkLine::Maintenance { room: "#ops" }),
            ("override|#ops", OkLine::Override { room: "#ops" }),
            ("trigger|7|new|TIME", OkLine::Trigger { id, result: TriggerResult::New.into(), time }),
            ("trigger|7|muted|TIME", OkLine::Trigger { id, result: Code::Later("muted"), time }),
            ("acknowledge|2", OkLine::Acknowledge { matched: 2 }),
            ("escalate|1", OkLine::Escalate { matched: 1 }),
            ("resolve|0", OkLine::Resolve { matched: 0 }),
            ("incidents|resolved|2|", OkLine::ResolvedIncidents { count: 2, next: None }),
            ("incidents|timeline|21|0|partial", OkLine::Timeline { count: 21, omitted: 0, is_complete: false }),
            ("incidents|2", OkLine::Incidents { count: 2 }),
            ("heartbeat|#ops|2", OkLine::Heartbeat { room: "#ops", jobs: 2 }),
            ("people|2|bob", OkLine::People { count: 2, next_after: Some("bob") }),
            ("people|2|", OkLine::People { count: 2, next_after: None }),
            ("groups|2", OkLine::Groups { count: 2 }),
            ("device|2", OkLine::Devices { count: 2 }),
            ("device|remove|57", OkLine::DeviceRemoved { id: "57" }),
            ("device|label", OkLine::DeviceLabel),
            ("traits|2", OkLine::Traits { count: 2 }),
            ("admin|newcomers|2|bob", OkLine::AdminNewcomers { count: 2, next_after: Some("bob") }),
            ("link|accept|2", OkLine::LinkAccepted { entered: 2 }),
            ("whois|2", OkLine::Whois { count: 2 }),
            ("profile|4", OkLine::Profile { count: 4 }),
            ("profile|pause", OkLine::ProfileSet { setting: "pause" }),
            (
                "integration|7|00000000000000000000000000000001",
                OkLine::IntegrationCreated { id: IntegrationId(7), key: IntegrationKey::from_bits(1) },
            ),
            ("integration|revoke|7", OkLine::IntegrationRevoked { id: IntegrationId(7) }),
            ("integration|#ops|2", OkLine::Integrations { room: "#ops", count: 2 }),
            ("integration|reading", OkLine::ReadingRecorded),
            ("key|7|#ops|cron", OkLine::KeyAccepted { id: IntegrationId(7), room: "#ops", name: "cron" }),
            ("admin|links|2", OkLine::AdminLinks { count: 2 }),
            (
                "admin|invite|3|TOKEN",
                OkLine::LinkCreated { kind: LinkKind::Invite, id: LinkId(3), token: token.clone() },
            ),
            ("admin|revoke|3", OkLine::AdminRevoke { id: LinkId(3) }),
            ("admin|suspend|bob", OkLine::AdminSuspend { name: "bob" }),
            ("admin|resume|bob", OkLine::AdminResume { name: "bob" }),
            ("admin|erase|7", OkLine::AdminErase { id }),
            ("admin|owner|#ops", OkLine::AdminOwner { room: "#ops" }),
            (
                "link|reset|used|ann|TIME|",
                OkLine::Link {
                    kind: LinkKind::Reset,
                    state: LinkState::Used,
                    creator: "ann",
                    expires: time,
                    targets: vec![],
                },
            ),
            ("calendar|2", OkLine::Calendar { count: 2 }),
            ("file|known", OkLine::FileKnown),
            ("file|FILE", OkLine::File { file: File::parse(&file).expect("a file") }),
            ("file", OkLine::FileAllowed),
            ("picture", OkLine::Picture),
            ("noted", OkLine::Noted),
        ] {
            let text = text.replace("TIME", TIME).replace("TOKEN", token.as_str()).replace("FILE", &file);
            let line = format!("ok|{text}");
            assert_eq!(result.to_string(), text);
            assert_eq!(OkLine::parse(&line).as_ref(), Some(&result));
            assert_eq!(OkLine::parse(&format!("{line}|later")), Some(result), "an extra field is ignored");
        }
    }

    #[test]
    fn unknown_and_incomplete_results_stay_text() {
        for text in ["waving|3", "pinned|7", "pin", "pin|x", ""] {
            assert_eq!(OkLine::parse_result(text), OkLine::Later(text));
        }
        assert_eq!(OkLine::parse("err|BAD_REQUEST|pin|7"), None);
    }
}
