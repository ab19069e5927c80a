//! What each format has added to the log and the state since release 0.2.0, which is format 0.
//!
//! A *format* is a number that the log enables with an entry. Code asks for a [`Feature`] and never for a number, so that it says what it
//! depends on. A released format never changes, because its entries must have the same effect in every later release.

/// The newest format that this build reads.
pub const NEWEST_FORMAT: u64 = Feature::ALL[Feature::ALL.len() - 1].format();

/// The oldest format at which a cluster serves. Only the code that applies and stores entries knows earlier ones.
pub const FLOOR_FORMAT: u64 = 20;
/// The oldest release that can run beside this one. It is the first that reads [`FLOOR_FORMAT`].
pub const OLDEST_PEER_RELEASE: &str = "0.10.0";

macro_rules! features {
    ($($(#[$doc:meta])* $name:ident = $format:literal,)*) => {
        /// A kind of entry, a rule, a table or a message between replicas that exists from some format on.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum Feature {
            $($(#[$doc])* $name,)*
        }

        impl Feature {
            const ALL: &[Self] = &[$(Self::$name,)*];

            /// Returns the first format that has this feature.
            #[inline]
            pub const fn format(self) -> u64 {
                match self {
                    $(Self::$name => $format,)*
                }
            }
        }
    };
}

features! {
    /// A room records who created it, who added each member, and who has left.
    RoomOrigins = 1,
    /// The name of an account that an operator has closed stays reserved.
    ReservedNames = 1,
    /// An operator can delete a room.
    OperatorEndsRoom = 1,
    /// A request that sets a password carries its fingerprint.
    PasswordFingerprints = 1,

    /// Edits, reactions, replies and mentions.
    MessageFacts = 2,
    /// Notification levels and blocks.
    Choices = 2,

    /// The founding record enables the format that all founders read.
    FoundingFormat = 3,

    /// Files that are attached to messages.
    Files = 4,

    /// An operator can suspend an account.
    Suspension = 5,
    /// Records of logins, and of accounts that are away.
    Activity = 5,
    /// Replicas tell each other which release they run.
    ReleaseReports = 5,

    /// A choice can first remove the blocks on deleted accounts.
    PruneBlocks = 6,
    /// Replicas report the write times of their disks to each other.
    DiskReports = 6,

    /// Web Push subscriptions, the cluster's key for them, and the record of what was pushed.
    WebPush = 7,

    /// A sender can take a message back.
    Unsend = 8,
    /// A room can be offered to the next account that joins it.
    RoomOffers = 8,

    /// Retention removes only what was delivered, or sent to a room, while it was in force.
    ExactRetention = 9,
    /// Replicas exchange pings and reports on their links.
    LinkReports = 9,

    /// A member can decline to inherit a room, and the owner of a private room can add an account again.
    MemberRecords = 10,
    /// A message does not mention an account that blocks its sender.
    BlockedMentions = 10,

    /// Rotations, overrides, incidents and job heartbeats.
    Paging = 11,

    /// An operator can erase messages, and give a room to another owner.
    Moderation = 12,

    /// The `forget` entry, and the reports on it between replicas.
    Forget = 13,

    /// The records of an import.
    Import = 14,

    /// Display names, quiet hours and the role of an admin.
    Profiles = 15,
    /// Invitations and reset links.
    Links = 15,
    /// Pinned messages.
    Pins = 15,
    /// A room can let its members set the topic.
    MembersSetTopic = 15,
    /// `@here` and its like pass over an account of that name outside the room.
    AliasesOfAll = 15,

    /// The log records how each page ended.
    PageResults = 16,
    /// Replicas report their paging setups, and send pages for each other.
    PeerPaging = 16,
    /// Records that outlast an incident, by which flapping and the copies of a notification are recognised.
    IncidentRecords = 16,
    /// Messages from `@pager`, and the conditions of a room that they report.
    PagerNotices = 16,
    /// A full room adds further alerts to one incident.
    OverflowIncidents = 16,
    /// The severity and all events of an incident, and an index of the resolved ones.
    IncidentArchives = 16,
    /// One request can acknowledge or resolve several incidents.
    IncidentBatches = 16,
    /// Handoffs and holds.
    Duties = 16,
    /// Contact methods, and the pages that ring on them.
    Phones = 16,
    /// Integration keys.
    Integrations = 16,
    /// Tickets with a Web Push subscription are evicted last.
    SubscribedTicketsLast = 16,
    /// No room with other people's messages is deleted as a side effect, a suspended account gets no room or override, and links end with
    /// their creator's password.
    Safeguards = 16,
    /// An import leaves traces for a later one, marks bots, and respects reserved names.
    ImportTraces = 16,
    /// Welcome links, and invitations that an existing account accepts.
    Welcomes = 16,
    /// Group chats notify like direct messages.
    GroupChats = 16,
    /// A follower tells its leader when its state falls behind.
    Backpressure = 16,
    /// The mailbox of a room has no index by name.
    UnindexedRooms = 16,

    /// The requests about an alert count in the order of their arrival, even if one has waited through a stall.
    ArrivalOrder = 17,
    /// Replicas tell each other whether ntfy, Pushover and the watchdog work, and a page can fail for a certificate or to save quota.
    ServiceHealth = 17,
    /// A page that has failed is retried between two steps.
    PageRetries = 17,
    /// The log records which ntfy server is in use, and a handoff says if its room cannot page.
    Verdicts = 17,
    /// A monitor's alerts are stored beside their message, and one that is new to its incident ends an acknowledgement.
    Alerts = 17,
    /// The state records the incidents of large pages, and the taps that are used.
    PageRecords = 17,
    /// Further answers to an incident: one that comes after its end, a snooze across flaps, and handing it to a person.
    Answers = 17,
    /// Threads have followers, a reply can be broadcast, and a mention or a reply can be seen apart from its room's read mark.
    Followers = 17,
    /// The operator's link that creates the first admin.
    FirstAdmin = 17,
    /// Absences, swaps, planned maintenance, several periods of paging hours, and the record of a room's duties. Announcements reach the
    /// backup and whoever gains or loses a shift, and a tap on a real page counts as a test.
    Schedules = 17,
    /// The notifications of a hook count in the order of their sender's times, and the copies of a resolve are told by their receivers.
    HookOrder = 17,
    /// A key records how its first request was understood, and when its first recovery came.
    KeyReadings = 17,
    /// A ticket has a label, and records its last use.
    Devices = 17,
    /// A search by time allows for an imported reply that is older than its root.
    EarlyReplies = 17,

    /// The tables that hold every [`crate::Row`].
    Rows = 18,
    /// Three rules decide what pages: which notifications count, what an answer covers, and what a pause holds back.
    ThreeRules = 18,
    /// The cluster opens incidents about itself, records which rooms are listed for phones, and spares heartbeats after its own outage.
    SelfMonitoring = 18,
    /// A member's departure from a room is recorded, so that what they have planned there ends.
    Departures = 18,
    /// Retention leaves the message of an unresolved incident.
    KeptIncidents = 18,
    /// Long work of the pager is split over several entries.
    ShortSteps = 18,
    /// Accounts are linked to identities at an OpenID Connect provider.
    CompanyLogin = 18,
    /// An override, a swap or an absence has an author, and is removed alone. An admin can enter an absence, and a handoff is shorter.
    ScheduleEntries = 18,
    /// Replicas pass typing notices to each other.
    Typing = 18,
    /// An imported reply can be a broadcast.
    ImportedBroadcasts = 18,
    /// A room can be archived.
    ArchivedRooms = 18,
    /// A person can mark a chat as unread.
    UnreadMarks = 18,

    /// [`crate::pager::Urgency`] is the only order of severities, and a trigger without one ranks above a warning.
    OneScale = 19,
    /// Paging hours can hold only warnings, and never hold the cluster's own incidents.
    HoursFor = 19,
    /// Replicas tell each other when their disks have little space left, and the cluster opens an incident about that.
    LowSpace = 19,
    /// The log records both addresses of ntfy.
    NtfyAddresses = 19,
    /// A recovery ends all acknowledgements, and that of a whole room covers only what was there when it began.
    NarrowAnswers = 19,
    /// A link to the company login keeps its issuer and the person's name there.
    CompanyLabels = 19,
    /// The announcement of a changed schedule does not mention the person who has changed it.
    OwnChanges = 19,
    /// A time from a monitor's fast clock is also corrected if a notification with a right time has overtaken it.
    OvertakenTimes = 19,

    /// A hook's trigger that is no known copy counts, although its sender's clock was set back or it looks like an earlier one.
    UnseenTriggers = 20,
    /// A program with a post key can reply to a message of its room.
    PostedReplies = 20,
    /// The cluster can add a new text to an incident about itself.
    UpdatedReports = 20,
    /// An account can have a picture.
    Pictures = 20,
    /// An account can have a status.
    Statuses = 20,
    /// The outcome of a tap says what it has not silenced.
    TapResults = 20,
    /// An incident records which answers were snoozes or hand-overs, and when a hold released it.
    TimelineDetails = 20,
    /// A room that is no longer listed is a problem at once, so its failed pages are not recorded.
    DroppedRooms = 20,
    /// A connection that has outlived its ticket is listed on all replicas, and can be signed out.
    LingeringLogins = 20,
    /// The invitations that an account has used are recorded, and end with its access. Rooms are told of those, and of its keys.
    Leavers = 20,
    /// `@pager` sends direct messages, and its chat has settings like any other.
    PagerMessages = 20,
    /// An account can star chats.
    Stars = 20,
    /// An account can save messages for later, and be reminded of them.
    Later = 20,
    /// Daily shifts can begin only on some days of the week.
    WorkingDays = 20,
    /// A room's on-call order can include other people, and whoever is on call in other rooms.
    Targets = 20,
    /// A room can let people who are no members page it.
    Callers = 20,
    /// A `set` that changes nothing causes no event.
    UnchangedSettings = 20,
    /// A person can mention whoever is on call, and the members of a room. A handoff links the unanswered questions.
    TeamMentions = 20,
    /// The messages that a device may show are recorded before they are pushed.
    ShownPushes = 20,

    /// `@pager` sends a person on call the link to a message that mentions them in a public room which they have not joined.
    OnCallLinks = 21,
    /// The alerts, pages and taps that a replica has kept without a majority can be logged.
    PagingAlone = 21,
    /// A restore can make a room private, whoever owns it.
    RestoredPrivacy = 21,
    /// A page can fail because the operator's account has not accepted the service's terms.
    UnacceptedTerms = 21,
    /// `@pager` asks a person to test a phone that has had no tap for a long time.
    TestRequests = 21,
    /// A chat has a version, which changes with its old messages.
    ChatVersions = 21,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_formats_ascend_without_a_gap() {
        let mut formats: Vec<u64> = Feature::ALL.iter().map(|feature| feature.format()).collect();
        formats.dedup();
        assert_eq!(formats, Vec::from_iter(1..=NEWEST_FORMAT));
    }
}
