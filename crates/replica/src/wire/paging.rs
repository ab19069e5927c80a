//! The lines with which replicas send pages for each other.

use bytes::BytesMut;
use chat::pager::{ContactMethod, PageResult, ServiceFailure, Step};
use chat::{AccountId, MessageId, Name};
use plainsong_consensus::Term;

use super::fields::{PeerField, PeerFields, put};

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PagingLine {
    /// How the sender is set up. Every link begins with it.
    Setup(PagingSetup),
    /// Asks the receiver to send a page through one channel.
    Try(AttemptId, PageRequest),
    /// The answer to [`PagingLine::Try`].
    Tried(AttemptId, AttemptEnd),
    /// What works for the sender.
    Health(HealthReport),
    /// For how many seconds a channel has failed on all replicas. A replica that has just started cannot know that.
    Outage(Channel, u64),
    /// Asks the receiver to poll ntfy for taps.
    PollTaps,
    /// Whether the sender has kept pages or taps that are not in the log yet.
    Kept(bool),
}

/// What one replica has found out about the services that paging needs.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct HealthReport {
    pub ntfy: ServiceState,
    pub pushover: ServiceState,
    /// Why the last request to the watchdog has failed. Only the leader says.
    pub watchdog: Option<ServiceFailure>,
    /// The [`chat::pager::Contact::proven_at`] of the phones whose key Pushover has refused.
    pub invalid_keys: Vec<u64>,
}

impl HealthReport {
    pub fn state(&self, method: ContactMethod) -> ServiceState {
        match method {
            ContactMethod::Ntfy => self.ntfy,
            ContactMethod::Pushover => self.pushover,
            ContactMethod::Push => ServiceState::Unknown,
        }
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ServiceState {
    #[default]
    Unknown,
    Works,
    Fails(ServiceFailure),
}

impl ServiceState {
    pub fn failure(self) -> Option<ServiceFailure> {
        if let Self::Fails(failure) = self { Some(failure) } else { None }
    }
}

/// How a replica is set up for paging.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PagingSetup {
    /// A digest of the `oncall` section.
    pub digest: u64,
    pub has_command: bool,
    /// Why the command cannot be started, or an empty text. It contains no `|`.
    pub command_problem: String,
    /// Which of ntfy and Pushover are set.
    pub services: Vec<ContactMethod>,
    /// The services whose token cannot be read.
    pub unreadable_tokens: Vec<ContactMethod>,
    /// The address at which phones reach ntfy, or an empty text. It contains no `|`.
    pub ntfy_url: String,
    /// The value of `oncall.rooms`.
    pub rooms: Vec<Name>,
}

/// A way to wake a person that other replicas can try too.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Channel {
    Command,
    Phone(ContactMethod),
}

impl Channel {
    pub const ALL: [Self; 3] = [Self::Phone(ContactMethod::Ntfy), Self::Phone(ContactMethod::Pushover), Self::Command];
}

/// Identifies a page between replicas. The term keeps a late answer from counting for a page of the leader's next process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AttemptId {
    pub term: Term,
    pub page: u64,
    pub channel: Channel,
}

/// What a replica needs to confirm a page, and to read its text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PageRequest {
    pub room: AccountId,
    pub room_name: Name,
    pub account: AccountId,
    pub steps: Vec<Step>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AttemptEnd {
    /// The command has run, or the service was called.
    Ran(PageResult),
    /// The page is not needed any more.
    Obsolete,
    /// The replica is busy, or could not have the page confirmed.
    Declined,
}

variants!(PagingLine {
    "setup" Setup(setup),
    "try" Try(id, request),
    "tried" Tried(id, end),
    "health" Health(report),
    "outage" Outage(channel, seconds),
    "poll-taps" PollTaps {},
    "kept" Kept(has_entries),
});

variants!(AttemptEnd {
    "ran" Ran(result),
    "obsolete" Obsolete {},
    "declined" Declined {},
});

records! {
    AttemptId { term, page, channel }
}

impl PeerField for Channel {
    fn write(&self, out: &mut BytesMut) {
        match self {
            Self::Command => put(out, "command"),
            Self::Phone(method) => put(out, method.as_str()),
        }
    }

    fn read(from: &mut PeerFields<'_>) -> Option<Self> {
        match from.word()? {
            "command" => Some(Self::Command),
            method => ContactMethod::from_token(method).map(Self::Phone),
        }
    }
}

impl PeerField for Vec<ContactMethod> {
    fn write(&self, out: &mut BytesMut) {
        put(out, &self.iter().map(|method| method.as_str()).collect::<Vec<_>>().join(","));
    }

    /// Skips the services of later releases.
    fn read(from: &mut PeerFields<'_>) -> Option<Self> {
        Some(from.word()?.split(',').filter_map(ContactMethod::from_token).collect())
    }
}

impl PeerField for PageResult {
    fn write(&self, out: &mut BytesMut) {
        put(out, &self.to_string());
    }

    fn read(from: &mut PeerFields<'_>) -> Option<Self> {
        Self::parse(from.word()?)
    }
}

impl PeerField for ServiceState {
    fn write(&self, out: &mut BytesMut) {
        match self {
            Self::Unknown => put(out, "-"),
            Self::Works => put(out, "works"),
            Self::Fails(failure) => put(out, failure.as_str()),
        }
    }

    /// Takes a failure of a later release for an error of the service.
    fn read(from: &mut PeerFields<'_>) -> Option<Self> {
        Some(match from.word()? {
            "-" => Self::Unknown,
            "works" => Self::Works,
            failure => Self::Fails(ServiceFailure::from_token(failure).unwrap_or(ServiceFailure::Broken)),
        })
    }
}

impl PeerField for HealthReport {
    fn write(&self, out: &mut BytesMut) {
        self.ntfy.write(out);
        self.pushover.write(out);
        self.watchdog.map_or(ServiceState::Unknown, ServiceState::Fails).write(out);
        for phone in &self.invalid_keys {
            phone.write(out);
        }
    }

    fn read(from: &mut PeerFields<'_>) -> Option<Self> {
        let mut report = Self {
            ntfy: from.read()?,
            pushover: from.read()?,
            watchdog: from.read::<ServiceState>()?.failure(),
            invalid_keys: Vec::new(),
        };
        while !from.is_empty() {
            report.invalid_keys.push(from.read()?);
        }
        Some(report)
    }
}

impl PeerField for PagingSetup {
    fn write(&self, out: &mut BytesMut) {
        put(out, &format!("{:x}", self.digest));
        self.has_command.write(out);
        self.command_problem.write(out);
        self.services.write(out);
        self.unreadable_tokens.write(out);
        self.ntfy_url.write(out);
        for room in &self.rooms {
            put(out, room.as_str());
        }
    }

    fn read(from: &mut PeerFields<'_>) -> Option<Self> {
        let mut setup = Self {
            digest: from.hex()?,
            has_command: from.read()?,
            command_problem: from.read()?,
            services: from.read()?,
            unreadable_tokens: from.read()?,
            ntfy_url: from.read()?,
            rooms: Vec::new(),
        };
        while let Some(room) = from.word() {
            setup.rooms.push(Name::fold_room(room).ok()?);
        }
        Some(setup)
    }
}

impl PeerField for PageRequest {
    fn write(&self, out: &mut BytesMut) {
        self.room.0.write(out);
        put(out, self.room_name.as_str());
        self.account.0.write(out);
        for step in &self.steps {
            step.incident.0.write(out);
            step.version.write(out);
        }
    }

    fn read(from: &mut PeerFields<'_>) -> Option<Self> {
        let room = AccountId(from.read()?);
        let room_name = Name::fold_room(from.word()?).ok()?;
        let account = AccountId(from.read()?);
        let mut steps = Vec::new();
        while !from.is_empty() {
            steps.push(Step { incident: MessageId(from.read()?), version: from.read()? });
        }
        Some(Self { room, room_name, account, steps })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::wire::{parse, print};

    #[test]
    fn lines_are_read_back() {
        for text in [
            "setup|ffffffffffffffff|1|is not executable|ntfy,pushover|ntfy|https://ntfy.example|#ops|#größe",
            "setup|0|0||||",
            "health|works|certificate|-|52|60",
            "health|-|-|refused",
            "outage|ntfy|300",
            "poll-taps",
            "try|3|9|command|7|#ops|12|52|52|60|61",
            "tried|3|9|command|ran|exited:1",
            "tried|3|9|ntfy|obsolete",
            "tried|3|9|command|declined",
        ] {
            assert_eq!(print("", &parse::<PagingLine>(text).expect(text)), text);
        }
        assert_eq!(parse::<PagingLine>("try|3|9|command|7|#ops|12|52"), None);
    }
}
