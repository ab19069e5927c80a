//! Prints and parses the data lines, which precede the final line of a reply. The `person` line has a type of its own,
//! [`Person`](crate::Person).

use std::fmt::{self, Formatter, Write};

use bytes::{Bytes, BytesMut};

use super::field::{As, Fields, Plain, lines};
use super::{Millis, PageFields, Role};
use crate::limits::MESSAGE_LINE_OVERHEAD_BYTES;
use crate::types::{IntegrationId, KeyPurpose, Level, LinkId, LinkKind, Message, MessageId, Reading};

/// A line of a reply before its final line. `Display` prints it without the LF.
#[expect(missing_docs, reason = "the protocol page describes the fields")]
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum DataLine<'a> {
    /// `past|<id>|<from>|<to>|<time>|<text>`: a message in the reply to `history`.
    Past { id: MessageId, from: &'a str, to: &'a str, time: Millis, text: &'a str },
    /// `user|<name>`: an account in the reply to `list` and `who`.
    User(&'a str),
    /// `room|<#room>|<members>|<open or closed>|<topic>`: a room in the reply to `rooms`.
    Room { name: &'a str, members: u64, open: bool, topic: &'a str },
    /// `member|<name>|<owner or member>|<online or offline>`: a member of a room in the reply to `members`.
    Member { name: &'a str, owner: bool, online: bool },
    /// `chat|<name or #room>|<newest id>|<its time>|<read up to>|<unread>|<topic>`: a room or a direct conversation in the reply to
    /// `chats`.
    Chat { name: &'a str, newest: Option<(MessageId, Millis)>, read: MessageId, unread: u64, topic: &'a str },
    /// `replica|…`: one replica of the cluster in the reply to `status`.
    Replica(ReplicaLine<'a>),
    /// `door|<replica id>|<web or tls>|<address>`: the address of a replica's web or TLS port, in the reply to `status`.
    Door { replica: u64, kind: &'a str, address: &'a str },
    /// `detail|<replica id>|<what>|<value>`: a further property of a replica, in the reply to `status`.
    Detail { replica: u64, what: &'a str, value: &'a str },
    /// `help|…`: one line of the reply to `help`.
    Help(&'a str),
    /// For `notify`: a chat with the number of its unread mentions, and the id of the newest or 0.
    Level { chat: &'a str, level: Level, mentions: u64, newest: MessageId },
    /// For `oncall`: the room's settings as they were typed. `shift` and `start` are empty if the order is fixed.
    Rotation { names: Vec<&'a str>, shift: &'a str, start: &'a str, escalate: &'a str, ack_timeout: &'a str },
    /// For `oncall`: the targets that exist, and how many of the room's own people come before them.
    Then { after: u64, targets: Vec<&'a str> },
    /// For `oncall`: why a target is skipped, now or in some shift. `name` is the person, if there is one that may be named.
    Skipped { target: &'a str, name: &'a str, cause: &'a str },
    /// For `oncall`: who may page the room, unless only members may.
    Callers { who: &'a str },
    /// For `oncall` without a room: a room that anyone can page. `on_call` is empty if nobody is.
    Callable { room: &'a str, on_call: &'a str },
    /// For `oncall`: an override that has not ended.
    Override { name: &'a str, from: Millis, until: Millis },
    /// For `oncall`: follows an override, with a part of it that does not count because its person is absent.
    OverrideVoided { from: Millis, until: Millis },
    /// For `oncall`: the next account in the order of paging, with its number of Web Push subscriptions.
    OnCall { name: &'a str, subscriptions: u64 },
    /// For `oncall`: the maintenance in progress, and the member that set its end.
    Maintenance { by: &'a str, until: Millis },
    /// For `oncall`: the paging hours, and when they next begin or end.
    Hours { hours: &'a str, next_change: Option<Millis> },
    /// For `oncall`: what paging hours hold, unless that is everything.
    HoursFor { scope: &'a str },
    /// For `oncall`: why pages are held, and when they resume.
    Hold { reason: &'a str, until: Millis },
    /// For `shifts`: the rotation in today's order, without overrides.
    Turns { names: Vec<&'a str> },
    /// For `shifts` and the web port's calendar: a period in which `name`, which may be empty, is paged first.
    Shift { name: &'a str, from: Millis, until: Option<Millis> },
    /// For `schedule`: a period with the first two accounts of the on-call order, which may be empty.
    Duty { on_call: &'a str, backup: &'a str, from: Millis, until: Option<Millis> },
    /// For `schedule` without a room: a period in which the account is on call, or else the backup.
    OwnDuty { room: &'a str, is_backup: bool, from: Millis, until: Option<Millis> },
    /// For `schedule`: maintenance that has not begun.
    Planned { by: &'a str, from: Millis, until: Millis },
    /// For `schedule`: a time outside paging hours that hold everything.
    Held { from: Millis, until: Millis },
    /// For `schedule|rooms`: a room that uses paging.
    PagingRoom { room: &'a str },
    /// For `schedule` with `past`: how often an account was paged.
    Pages { name: &'a str, count: u64 },
    /// For `absence` and `schedule`: an absence that has not ended.
    Absence { id: u64, name: &'a str, from: Millis, until: Millis },
    /// For `absence|preview`: `name` would be on call in the account's place. It is the account itself if nobody else can.
    Cover { room: &'a str, name: &'a str, from: Millis, until: Millis },
    /// For `incidents`: `account` has acknowledged the incident, or else was paged last.
    Incident { id: MessageId, room: &'a str, is_acknowledged: bool, account: &'a str, text: &'a str },
    /// For `incidents`: follows the incident's line. `paged` and `page` describe its last page, and are empty if there is none.
    IncidentDetails { id: MessageId, acknowledged: Acknowledgement, paged: &'a str, page: PageFields<'a> },
    /// For `incidents`: follows the details of an incident that has a severity.
    IncidentSeverity { id: MessageId, word: &'a str, rank: u64 },
    /// For `incidents` and `cards`: the entry that last brought the incident an alert or a severity that an earlier answer would not cover.
    IncidentGrown { id: MessageId, at: MessageId },
    /// For `cards`: an incident. The lines up to the next card belong to it.
    Card {
        id: MessageId,
        room: &'a str,
        from: &'a str,
        triggered: Millis,
        severity: &'a str,
        rank: u64,
        firing: u64,
        traits: Vec<&'a str>,
    },
    /// For `cards`: the alert's last snooze across flaps, which may have run out.
    CardSnooze { by: &'a str, until: Millis },
    /// For `cards`: a page is due, for `only`, or else for the first in the on-call order whom the round has not paged.
    CardDue { only: &'a str, round: Vec<&'a str> },
    /// For `cards`: an alert. The lines up to the next alert belong to it.
    Alert { state: &'a str, severity: &'a str, name: &'a str, title: &'a str },
    /// For `cards`: the description of an alert.
    AlertDescription { text: &'a str },
    /// For `cards`: a label of an alert.
    AlertLabel { name: &'a str, value: &'a str },
    /// For `cards`: a link of an alert.
    AlertLink { name: &'a str, url: &'a str },
    /// For a look back: an incident with its first acknowledgement and its end. `alert` is equal for the incidents of a recurring alert.
    IncidentSummary {
        id: MessageId,
        room: &'a str,
        severity: &'a str,
        rank: u64,
        triggered: Millis,
        acknowledged: Option<Millis>,
        acknowledged_by: &'a str,
        resolved: Option<Millis>,
        resolved_by: &'a str,
        alert: &'a str,
        text: &'a str,
    },
    /// For a look back: follows a summary if a hold kept the incident from paging, for this long before its first acknowledgement.
    IncidentHeld { id: MessageId, millis: u64 },
    /// For a timeline: an event. `page` is empty unless it is a page with a result.
    IncidentEvent { time: Millis, what: &'a str, account: &'a str, page: PageFields<'a> },
    /// For a timeline: follows an acknowledgement that was a snooze.
    IncidentSnooze { until: Millis },
    /// For a timeline: follows an escalation that handed the incident to this account.
    IncidentHandOver { to: &'a str },
    /// For `contact`: a service that the operator has set up. Only ntfy has a `url`.
    Service { method: &'a str, url: &'a str },
    /// For `contact`: one of the account's contacts. `address` is empty after a login by ticket.
    Contact { method: &'a str, state: &'a str, tested: Option<Millis>, address: &'a str },
    /// For `device`: a ticket or a phone. `words` are some of `own`, `phone`, `pages`, `last`, `unconfirmed` and `revoked`.
    Device { id: &'a str, used: Option<Millis>, words: Vec<&'a str>, label: &'a str },
    /// For `contact` with a room: the methods by which that room can page a person, and those that are tested.
    Reach { name: &'a str, methods: Vec<&'a str>, tested: Vec<&'a str> },
    /// For `contact` with a room: follows a person's line, with the time of the last tap for each of their tested methods.
    ReachTested { name: &'a str, method: &'a str, time: Millis },
    /// For a room's verdict: a `problem` or a `warning`, and what to do about it.
    Finding { level: &'a str, cause: &'a str, remedy: &'a str },
    /// For `contact|qr`: one row of the code, with `1` for a dark module and `0` for a light one.
    Qr { modules: &'a str },
    /// For `admin|setup`: a fact about the answering replica's host.
    Setup { what: &'a str, value: &'a str },
    /// For `codes`: a text that has this code. `{}` stands for a number.
    Code { code: &'a str, text: &'a str },
    /// For `heartbeat`: a watched job.
    Heartbeat { job: &'a str, timeout: &'a str, reported: Millis, is_up: bool },
    /// For `people` and `whois`: follows the line of a person who has a picture. `hash` is its SHA-256.
    Picture { name: &'a str, hash: &'a str },
    /// For `whois`: follows the lines of a person who has a status.
    Status { name: &'a str, until: Option<Millis>, text: &'a str },
    /// For the web port: the next piece of a picture.
    PicturePart { base64: &'a str },
    /// For `profile`: the display name, which may be empty.
    ProfileName { display_name: &'a str },
    /// For `profile`: the account's role.
    ProfileRole { is_admin: bool },
    /// For `profile`: the end of a pause of notifications.
    ProfilePause { until: Option<Millis> },
    /// For `profile`: the quiet hours, which may be empty.
    ProfileQuiet { hours: &'a str },
    /// For `profile`: a reset of the account's password.
    PasswordReset { by: &'a str, time: Millis },
    /// For `threads`: the first message of a thread, and the number of its replies.
    Thread { root: MessageId, replies: u64 },
    /// For `threads` with `details`: the id and time of a thread's newest reply, and who has replied last.
    ThreadDetails {
        root: MessageId,
        is_following: bool,
        newest: Option<MessageId>,
        time: Option<Millis>,
        names: Vec<&'a str>,
    },
    /// For `activity`: a message that concerns the account.
    Activity { id: MessageId, chat: &'a str, is_mention: bool, is_new: bool },
    /// For `activity`: follows an item's line. `root` is set if the message is a reply, and `text` is shortened.
    ActivityMessage { id: MessageId, root: Option<MessageId>, from: &'a str, time: Millis, text: &'a str },
    /// For `activity`: follows the message of a reply, with the beginning of its thread's root, unless that is gone.
    ActivityRoot { id: MessageId, from: &'a str, text: &'a str },
    /// For `unread`: a chat that is marked as unread from this message on.
    Unread { chat: &'a str, from: MessageId },
    /// For `star`: a starred chat.
    Star { chat: &'a str },
    /// For `versions`: a chat's version, and its newest message or 0.
    Version { chat: &'a str, version: u64, newest: MessageId },
    /// For `later`: a saved message, with the time of its reminder.
    Saved { id: MessageId, chat: &'a str, due: Option<Millis> },
    /// For `archive`: an archived room.
    Archived { room: &'a str },
    /// For `schedule` with `entries`: an override, one half of a swap, or an absence.
    Entry {
        id: u64,
        kind: &'a str,
        name: &'a str,
        from: Millis,
        until: Millis,
        author: &'a str,
        replaced: &'a str,
        state: &'a str,
    },
    /// For `groups`: a group chat, with the first of its other members.
    Group { room: &'a str, members: u64, others: Vec<&'a str> },
    /// For `traits`: what is special about an account.
    Traits { name: &'a str, words: Vec<&'a str> },
    /// For `traits`: what an account is linked to. `state` is `current`, or `former` if the issuer is no longer configured.
    Company { name: &'a str, state: &'a str, issuer: &'a str, company_name: &'a str },
    /// For `mentions`: a name that has alerted no one.
    Unmatched { name: &'a str, has_account: bool },
    /// For `mentions`: a name that has mentioned the account of that name, and not the person on call in `room`.
    Shadowed { name: &'a str, room: &'a str },
    /// For `mentions`: a room that a text mentions, and the number of further people whom that reaches.
    Reaches { room: &'a str, people: u64 },
    /// For `integration`: a key, which posts as `name`.
    Integration {
        id: IntegrationId,
        purpose: KeyPurpose,
        name: &'a str,
        creator: &'a str,
        created: Millis,
        used: Option<Millis>,
    },
    /// For `integration|#room|readings`: what the requests with the key `id` have shown.
    Reading { id: IntegrationId, first: Reading, message: Option<MessageId>, recovered: Option<Millis> },
    /// For `admin|links`: `targets` are the rooms of an invitation, or the account of a reset.
    Link { id: LinkId, kind: LinkKind, creator: &'a str, expires: Millis, uses_left: u64, targets: Vec<&'a str> },
    /// For `admin|suspend`: an invitation or a key that the account knows.
    Access { kind: &'a str, id: u64, state: &'a str, name: &'a str, rooms: Vec<&'a str> },
}

lines! { DataLine {
    "past" Past { id, from, to, time, text: Rest },
    "user" User { [0] name: Rest },
    "room" Room { name, members, open: Access, topic: Rest },
    "member" Member { name, owner: Owner, online: Presence },
    "chat" Chat { name, newest, read, unread, topic: Rest },
    "replica" Replica { [0] replica },
    "door" Door { replica, kind, address: Rest },
    "detail" Detail { replica, what, value: Rest },
    "help" Help { [0] text: Rest },
    "notify" Level { chat, level, mentions, newest },
    "rotation" Rotation { names: Commas, shift, start, escalate, ack_timeout },
    "override" Override { name, from, until },
    "override_voided" OverrideVoided { from, until },
    "oncall" OnCall { name, subscriptions },
    "then" Then { after, targets: Commas },
    "skipped" Skipped { target, name, cause },
    "callers" Callers { who },
    "callable" Callable { room, on_call },
    "maintenance" Maintenance { by, until },
    "hours" Hours { hours, next_change: OrDash },
    "hours_for" HoursFor { scope },
    "hold" Hold { reason, until },
    "turns" Turns { names: Commas },
    "shift" Shift { name, from, until: OrDash },
    "duty" Duty { on_call, backup, from, until: OrDash },
    "own_duty" OwnDuty { room, is_backup: Backup, from, until: OrDash },
    "planned" Planned { by, from, until },
    "held" Held { from, until },
    "paging_room" PagingRoom { room },
    "pages" Pages { name, count },
    "absence" Absence { id, name, from, until },
    "cover" Cover { room, name, from, until },
    "incident" Incident { id, room, is_acknowledged: Acknowledged, account, text: Rest },
    "incident_details" IncidentDetails { id, acknowledged, paged, page },
    "incident_severity" IncidentSeverity { id, word, rank },
    "incident_grown" IncidentGrown { id, at },
    "card" Card { id, room, from, triggered, severity, rank, firing, traits: Spaces },
    "card_snooze" CardSnooze { by, until },
    "card_due" CardDue { only, round: Spaces },
    "alert" Alert { state, severity, name, title: Rest },
    "alert_description" AlertDescription { text: Rest },
    "alert_label" AlertLabel { name, value: Rest },
    "alert_link" AlertLink { name, url: Rest },
    "incident_summary" IncidentSummary {
        id, room, severity, rank, triggered, acknowledged: OrEmpty, acknowledged_by, resolved: OrEmpty, resolved_by, alert, text: Rest
    },
    "incident_held" IncidentHeld { id, millis },
    "incident_event" IncidentEvent { time, what, account, page },
    "incident_snooze" IncidentSnooze { until },
    "incident_hand_over" IncidentHandOver { to },
    "service" Service { method, url },
    "contact" Contact { method, state, tested: OrEmpty, address },
    "device" Device { id, used: OrEmpty, words: Spaces, label: Rest },
    "reach" Reach { name, methods: Commas, tested: Commas },
    "reach_tested" ReachTested { name, method, time },
    "finding" Finding { level, cause, remedy },
    "qr" Qr { modules },
    "code" Code { code, text: Rest },
    "setup" Setup { what, value: Rest },
    "heartbeat" Heartbeat { job, timeout, reported, is_up: Up },
    "picture" Picture { name, hash },
    "status" Status { name, until: OrDash, text: Rest },
    "picture_part" PicturePart { base64 },
    "profile|name" ProfileName { display_name: Rest },
    "profile|role" ProfileRole { is_admin: Admin },
    "profile|pause" ProfilePause { until: OrEmpty },
    "profile|quiet" ProfileQuiet { hours: Rest },
    "reset" PasswordReset { by, time },
    "thread" Thread { root, replies },
    "thread_details" ThreadDetails { root, is_following: Following, newest: OrEmpty, time: OrEmpty, names: Spaces },
    "activity" Activity { id, chat, is_mention: Mention, is_new: New },
    "activity_message" ActivityMessage { id, root: OrEmpty, from, time, text: Rest },
    "activity_root" ActivityRoot { id, from, text: Rest },
    "unread" Unread { chat, from },
    "star" Star { chat },
    "version" Version { chat, version, newest },
    "later" Saved { id, chat, due: OrDash },
    "archived" Archived { room },
    "entry" Entry { id, kind, name, from, until, author, replaced, state },
    "group" Group { room, members, others: Spaces },
    "traits" Traits { name, words: Spaces },
    "company" Company { name, state, issuer, company_name },
    "unmatched" Unmatched { name, has_account: Outside },
    "shadowed" Shadowed { name, room },
    "reaches" Reaches { room, people },
    "integration" Integration { id, purpose, name, creator, created, used: OrDash },
    "reading" Reading { id, first, message: OrEmpty, recovered: OrDash },
    "link" Link { id, kind, creator, expires, uses_left, targets: Spaces },
    "access" Access { kind, id, state, name, rooms: Spaces },
    else |out| {}
} }

impl<'a> DataLine<'a> {
    /// Parses a line without its LF. Returns `None` for a line of any other type.
    pub fn parse(line: &'a str) -> Option<Self> {
        Self::parse_known(line)
    }

    /// Appends the line to `out`, with its LF.
    pub fn write(&self, out: &mut BytesMut) {
        writeln!(out, "{self}").expect("writing to a buffer cannot fail");
    }
}

/// One replica's line in the reply to `status`: `replica|<id>|<role>|<host:port>|<up or down>|<applied index>|<lag in entries>`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReplicaLine<'a> {
    /// The replica's id.
    pub id: u64,
    /// The replica's role in the cluster.
    pub role: Role,
    /// The address for clients, `host:port`.
    pub address: &'a str,
    /// Whether the leader is in contact with the replica.
    pub up: bool,
    /// The index of the last log entry that the replica has applied.
    pub applied: u64,
    /// The number of log entries that the replica lacks.
    pub lag: u64,
}

impl<'a> As<'a, ReplicaLine<'a>> for Plain {
    fn write(line: &ReplicaLine<'a>, out: &mut Formatter<'_>) -> fmt::Result {
        let ReplicaLine { id, role, address, up, applied, lag } = line;
        let up = if *up { "up" } else { "down" };
        write!(out, "{id}|{}|{address}|{up}|{applied}|{lag}", role.as_str())
    }

    fn read(from: &mut Fields<'a>) -> Option<ReplicaLine<'a>> {
        let id = Self::read(from)?;
        let role = Role::from_token(from.word()?)?;
        let address = from.word()?;
        let up = match from.word()? {
            "up" => true,
            "down" => false,
            _ => return None,
        };
        Some(ReplicaLine { id, role, address, up, applied: Self::read(from)?, lag: Self::read(from)? })
    }
}

/// Renders messages as `past` lines for `history`, each with its LF. They share one buffer, because another thread frees them, which is slow.
pub(crate) fn past_lines(messages: &[Message]) -> impl Iterator<Item = (MessageId, Bytes)> {
    let bytes = messages.iter().map(|message| MESSAGE_LINE_OVERHEAD_BYTES + message.text.as_str().len()).sum();
    let mut buffer = BytesMut::with_capacity(bytes);
    messages.iter().map(move |Message { id, from, to, time, text }| {
        DataLine::Past { id: *id, from: from.as_str(), to: to.as_str(), time: *time, text: text.as_str() }
            .write(&mut buffer);
        (*id, buffer.split().freeze())
    })
}

/// Whether an incident is acknowledged, and for how long.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Acknowledgement {
    /// The incident is triggered.
    No,
    /// The incident pages again at this time.
    Until(Millis),
    /// The acknowledgement does not expire.
    Forever,
}

impl As<'_, Acknowledgement> for Plain {
    fn write(value: &Acknowledgement, out: &mut Formatter<'_>) -> fmt::Result {
        match value {
            Acknowledgement::No => Ok(()),
            Acknowledgement::Until(time) => write!(out, "{time}"),
            Acknowledgement::Forever => out.write_str("-"),
        }
    }

    fn read(from: &mut Fields<'_>) -> Option<Acknowledgement> {
        match from.word()? {
            "" => Some(Acknowledgement::No),
            "-" => Some(Acknowledgement::Forever),
            time => Millis::parse(time).map(Acknowledgement::Until),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ServerLine;

    const TIME: &str = "2026-01-02T03:04:05.678Z";

    #[test]
    fn every_line_round_trips() {
        let id = MessageId(7);
        let time = Millis::parse(TIME).expect("a time");
        let page = PageFields { outcome: "failed", reason: "a|b" };
        let replica = ReplicaLine { id: 2, role: Role::Learner, address: "[::1]:5002", up: false, applied: 9, lag: 4 };
        for (text, line) in [
            ("room|#ops|2|closed|a|b", DataLine::Room { name: "#ops", members: 2, open: false, topic: "a|b" }),
            ("room|#ops|0|open|", DataLine::Room { name: "#ops", members: 0, open: true, topic: "" }),
            ("member|bob|owner|offline", DataLine::Member { name: "bob", owner: true, online: false }),
            ("member|bob|member|online", DataLine::Member { name: "bob", owner: false, online: true }),
            (
                "chat|bob|7|TIME|70|3|",
                DataLine::Chat { name: "bob", newest: Some((id, time)), read: MessageId(70), unread: 3, topic: "" },
            ),
            (
                "chat|#ops|0|-|0|0|a|b",
                DataLine::Chat { name: "#ops", newest: None, read: MessageId(0), unread: 0, topic: "a|b" },
            ),
            ("past|7|bob|al|TIME|hi", DataLine::Past { id, from: "bob", to: "al", time, text: "hi" }),
            ("user|bob", DataLine::User("bob")),
            ("replica|2|learner|[::1]:5002|down|9|4", DataLine::Replica(replica)),
            ("door|2|web|http://h:8002", DataLine::Door { replica: 2, kind: "web", address: "http://h:8002" }),
            ("detail|2|disk|full", DataLine::Detail { replica: 2, what: "disk", value: "full" }),
            ("help|3|logout", DataLine::Help("3|logout")),
            ("notify|#ops|all|2|7", DataLine::Level { chat: "#ops", level: Level::All, mentions: 2, newest: id }),
            (
                "rotation|ann,bob|1w|2027-01-04T09:00[UTC]|5m|1h",
                DataLine::Rotation {
                    names: vec!["ann", "bob"],
                    shift: "1w",
                    start: "2027-01-04T09:00[UTC]",
                    escalate: "5m",
                    ack_timeout: "1h",
                },
            ),
            (
                "rotation||||5m|0",
                DataLine::Rotation { names: vec![], shift: "", start: "", escalate: "5m", ack_timeout: "0" },
            ),
            (
                "override|bob|1970-01-01T00:00:00.000Z|TIME",
                DataLine::Override { name: "bob", from: Millis(0), until: time },
            ),
            ("override_voided|TIME|TIME", DataLine::OverrideVoided { from: time, until: time }),
            ("oncall|bob|2", DataLine::OnCall { name: "bob", subscriptions: 2 }),
            ("maintenance|bob|TIME", DataLine::Maintenance { by: "bob", until: time }),
            ("hours|mon 09:00-17:00[UTC]|-", DataLine::Hours { hours: "mon 09:00-17:00[UTC]", next_change: None }),
            ("then|1|#leads,max", DataLine::Then { after: 1, targets: vec!["#leads", "max"] }),
            ("skipped|#leads||gone", DataLine::Skipped { target: "#leads", name: "", cause: "gone" }),
            ("callers|anyone", DataLine::Callers { who: "anyone" }),
            ("callable|#ops|", DataLine::Callable { room: "#ops", on_call: "" }),
            ("held|TIME|TIME", DataLine::Held { from: time, until: time }),
            ("hours_for|warnings", DataLine::HoursFor { scope: "warnings" }),
            ("hold|hours|TIME", DataLine::Hold { reason: "hours", until: time }),
            ("turns|bob,ann", DataLine::Turns { names: vec!["bob", "ann"] }),
            ("shift||TIME|-", DataLine::Shift { name: "", from: time, until: None }),
            (
                "incident|7|#ops|acknowledged|bob|a|b",
                DataLine::Incident { id, room: "#ops", is_acknowledged: true, account: "bob", text: "a|b" },
            ),
            (
                "incident|7|#ops|triggered||a",
                DataLine::Incident { id, room: "#ops", is_acknowledged: false, account: "", text: "a" },
            ),
            (
                "incident_details|7||||",
                DataLine::IncidentDetails {
                    id,
                    acknowledged: Acknowledgement::No,
                    paged: "",
                    page: PageFields::default(),
                },
            ),
            (
                "incident_details|7|-|bob|failed|a|b",
                DataLine::IncidentDetails { id, acknowledged: Acknowledgement::Forever, paged: "bob", page },
            ),
            (
                "incident_details|7|TIME|bob|failed|a|b",
                DataLine::IncidentDetails { id, acknowledged: Acknowledgement::Until(time), paged: "bob", page },
            ),
            ("incident_grown|7|9", DataLine::IncidentGrown { id, at: MessageId(9) }),
            (
                "heartbeat|backup|2h|TIME|up",
                DataLine::Heartbeat { job: "backup", timeout: "2h", reported: time, is_up: true },
            ),
            (
                "heartbeat|backup|2h|TIME|down",
                DataLine::Heartbeat { job: "backup", timeout: "2h", reported: time, is_up: false },
            ),
            ("reach_tested|bob|ntfy|TIME", DataLine::ReachTested { name: "bob", method: "ntfy", time }),
            ("picture|bob|9f86", DataLine::Picture { name: "bob", hash: "9f86" }),
            ("status|bob|-|a|b", DataLine::Status { name: "bob", until: None, text: "a|b" }),
            ("status|bob|TIME|out", DataLine::Status { name: "bob", until: Some(time), text: "out" }),
            ("picture_part|/9j/", DataLine::PicturePart { base64: "/9j/" }),
            ("profile|name|A | B", DataLine::ProfileName { display_name: "A | B" }),
            ("profile|role|admin", DataLine::ProfileRole { is_admin: true }),
            ("profile|role|member", DataLine::ProfileRole { is_admin: false }),
            ("profile|pause|TIME", DataLine::ProfilePause { until: Some(time) }),
            ("profile|pause|", DataLine::ProfilePause { until: None }),
            ("profile|quiet|22:00-07:00[UTC]", DataLine::ProfileQuiet { hours: "22:00-07:00[UTC]" }),
            ("reset|@operator|TIME", DataLine::PasswordReset { by: "@operator", time }),
            ("thread|7|2", DataLine::Thread { root: id, replies: 2 }),
            ("group|#a-b-c|3|b c", DataLine::Group { room: "#a-b-c", members: 3, others: vec!["b", "c"] }),
            (
                "device|57||own pages|a|b",
                DataLine::Device { id: "57", used: None, words: vec!["own", "pages"], label: "a|b" },
            ),
            ("device|57|||", DataLine::Device { id: "57", used: None, words: vec![], label: "" }),
            (
                "access|invite|3|revoked|ann|#a #b",
                DataLine::Access { kind: "invite", id: 3, state: "revoked", name: "ann", rooms: vec!["#a", "#b"] },
            ),
            ("traits|jira|bot", DataLine::Traits { name: "jira", words: vec!["bot"] }),
            ("reaches|#ops|12", DataLine::Reaches { room: "#ops", people: 12 }),
            ("shadowed|oncall|#ops", DataLine::Shadowed { name: "oncall", room: "#ops" }),
            ("unmatched|bob|outside", DataLine::Unmatched { name: "bob", has_account: true }),
            ("unmatched|bob|unknown", DataLine::Unmatched { name: "bob", has_account: false }),
            (
                "link|3|invite|ann|TIME|5|#a #b",
                DataLine::Link {
                    id: LinkId(3),
                    kind: LinkKind::Invite,
                    creator: "ann",
                    expires: time,
                    uses_left: 5,
                    targets: vec!["#a", "#b"],
                },
            ),
        ] {
            let text = text.replace("TIME", TIME);
            assert_eq!(line.to_string(), text);
            assert_eq!(DataLine::parse(&text), Some(line));
            assert_eq!(ServerLine::parse(&text), ServerLine::Other(&text));
        }
    }

    #[test]
    fn fields_and_words_of_a_later_release_are_tolerated() {
        assert_eq!(
            DataLine::parse("unmatched|bob|asleep|x"),
            Some(DataLine::Unmatched { name: "bob", has_account: false })
        );
    }

    #[test]
    fn unknown_and_incomplete_lines_are_not_parsed() {
        for line in ["", "user", "profile|avatar|x", "profile|names|x", "incident|7|#ops", "oncall|bob|x"] {
            assert_eq!(DataLine::parse(line), None, "{line}");
        }
    }
}
