//! Every limit of this crate, by name, with its unit in the name. Relations between them hold at compile time.
//!
//! The caller passes in the limits that an operator can change (`limits.line_bytes`, `limits.list`). Their defaults are
//! defined here.

/// The default of `limits.line_bytes`: the maximum length of a request line, including its LF.
pub const LINE_BYTES_DEFAULT: usize = 8192;

/// The minimum of `limits.line_bytes`. With less, a server line could exceed that setting by more than the protocol allows.
pub const LINE_BYTES_MIN: usize = 256;

/// The number of bytes by which a server line may be longer than a request.
pub const SERVER_LINE_EXTRA_BYTES: usize = 256;

/// The maximum length of an account or room name, after case folding.
pub const NAME_BYTES_MAX: usize = 64;

/// The time that must pass before the owner of a private room can add the same former member again: one day.
pub const READD_INTERVAL_MILLIS: u64 = 24 * 60 * 60 * 1000;

/// The maximum number of `@` signs in one text for which names are looked up.
pub const MENTIONS_MAX: usize = 50;

/// The maximum number of candidate names for one `@`. For example, `@anna.` means `anna`, or an account whose name ends with the dot.
pub const MENTION_NAMES_MAX: usize = 4;

/// The maximum number of further candidate names for one `@` in a script without spaces, where a name can end after any letter. A longer
/// name needs a space or punctuation after it.
pub const MENTION_UNSPACED_NAMES_MAX: usize = 12;

/// The maximum number of people whom one message reaches as members of the rooms that it mentions.
pub const TEAM_REACH_MAX: usize = 100;

/// Clients ask before they send a message that reaches more people than this in that way.
pub const TEAM_REACH_UNASKED_MAX: u64 = 10;

/// The maximum number of memberships that are examined to find those people.
pub const TEAM_MEMBERS_EXAMINED_MAX: usize = 1_000;

/// The maximum number of names in one message that mean a person on call.
pub const ON_CALL_MENTIONS_MAX: usize = 10;

/// The maximum number of questions for its person on call that a room remembers.
pub const QUESTIONS_MAX: usize = 100;

/// The maximum number of those that a handoff links.
pub const QUESTIONS_LINKED_MAX: usize = 10;

/// The maximum length of a reaction to a message.
pub const REACTION_BYTES_MAX: usize = 32;

/// The maximum number of different reactions to one message.
pub const REACTIONS_MAX: usize = 20;

/// The maximum length of a file name.
pub const FILE_NAME_BYTES_MAX: usize = 128;

/// The maximum length of the text of a message that has a file.
pub const FILE_TEXT_BYTES_MAX: usize = 1024;

/// The maximum number of accounts that are listed by name for each reaction to a message.
pub const REACTORS_NAMED_MAX: usize = 10;

/// The maximum number of blocked accounts and per-chat notification levels that one account can have, counted together.
pub const CHOICES_MAX: usize = 1000;

/// The maximum length of an idempotency key, without its `@`.
pub const KEY_BYTES_MAX: usize = 64;

/// The number of idempotency keys that are remembered for one account. The oldest are removed first.
pub const KEYS_PER_ACCOUNT_MAX: usize = 1024;

/// The maximum number of tickets of one account. The oldest are revoked first.
pub const TICKETS_PER_ACCOUNT_MAX: usize = 20;

/// The number of idempotency keys of operator commands that are remembered. The oldest are removed first. A command retries with its key
/// for half a minute at most.
pub const OPERATOR_KEYS_MAX: usize = 64;

/// The maximum length of a password hash in PHC form. Argon2id with 16 bytes of salt and 32 of output takes 97.
pub const PASSWORD_HASH_BYTES_MAX: usize = 256;

/// The default of `limits.list`: the maximum number of names in one answer to `list`.
pub const LIST_NAMES_DEFAULT: usize = 1000;

/// The largest number of undelivered messages that a client can ask for in one `deliver|n` request.
pub const DELIVER_MESSAGES_MAX: u32 = 1_000_000_000;

/// The largest message id that a request may contain: the largest integer that SQLite can store.
pub const MESSAGE_ID_MAX: u64 = i64::MAX as u64;

/// The number of messages in an answer to `history` if the request gives no count.
pub const HISTORY_MESSAGES_DEFAULT: u32 = 20;

/// The maximum number of messages that one `history` request can ask for.
pub const HISTORY_MESSAGES_MAX: u32 = 1000;

/// The maximum number of messages that one `thread` request can ask for.
pub const THREAD_PAGE_MAX: u32 = 200;

/// The maximum number of ids in one `threads` request.
pub const THREAD_IDS_MAX: usize = 100;

/// How many replies of a thread are counted, and searched for replies of their own.
pub const THREAD_WALK_MAX: usize = 1000;

/// The most followers of one thread. Each reply writes a row for each of them.
pub const FOLLOWERS_MAX: usize = 500;

/// The number of [`ItemRecord`](crate::ItemRecord)s that an account keeps at least.
pub const ITEM_RECORDS_KEPT: usize = 5_000;

/// The most items in an answer to `activity`, and the most that one such request examines.
pub const ACTIVITY_ITEMS_MAX: u32 = 1_000;

/// The most ids in one `seen`.
pub const SEEN_IDS_MAX: usize = 100;

/// The maximum number of ids in one `erase`: as many as one `history` shows. Every replica erases them all at once.
pub const ERASE_IDS_MAX: usize = HISTORY_MESSAGES_MAX as usize;

/// The maximum number of stored messages that one query examines to find those that an account has sent.
pub const SENDER_SCAN_MAX: usize = 8192;

/// The longest topic of a room.
pub const TOPIC_BYTES_MAX: usize = 512;

/// The maximum number of rooms in which an account can be because one particular other account has added it. Before log format 1, the limit
/// applies to all rooms to which it was added, by anyone.
pub const ADDED_ROOMS_MAX: usize = 100;

/// The maximum number of rooms that an account leaves in one log entry while it is being deleted. Each may need a new owner. The account
/// itself goes last, or member lists and counts would include a deleted account.
pub const LEAVE_BATCH_ROOMS_MAX: usize = 64;

/// The maximum number of erased message ids in one `event` line, so that the line is not too long.
pub const EVENT_IDS_MAX: usize = 16;

/// The number of chats in an answer to `chats` if the request gives no count.
pub const CHATS_DEFAULT: u32 = 100;

/// The maximum number of chats that one `chats` request can ask for.
pub const CHATS_MAX: u32 = 1000;

/// How many of an account's newest direct messages `chats` scans to find its conversations.
pub const CHATS_MESSAGES_MAX: usize = 10_000;

/// The maximum number of conversation partners that `chats` checks one by one for unread messages that its scan has missed.
pub const CHATS_PEOPLE_MAX: usize = 4096;

/// How many of the newest messages of a chat are scanned to count the unread ones.
pub const UNREAD_MAX: u64 = 1000;

/// The longest regex that `list` and `who` accept, in bytes.
pub const PATTERN_BYTES_MAX: usize = 1024;

/// The maximum size of a compiled `list` or `who` regex. An ordinary regex takes less than a tenth of it.
pub const PATTERN_COMPILED_BYTES_MAX: usize = 64 << 10;

/// How deeply a regex may be nested: its parser is recursive.
pub const PATTERN_NEST_LEVELS_MAX: u32 = 50;

/// The maximum length of the human-readable text after a code; longer texts are cut. This keeps every refusal within
/// [`SERVER_LINE_EXTRA_BYTES`].
pub const HUMAN_TEXT_BYTES_MAX: usize = 320;

/// The maximum number of bytes of a client's input that an error reply quotes.
pub const QUOTE_BYTES_MAX: usize = 80;

/// The maximum number of messages that a query reads from storage at a time, so that a byte limit on the answer also limits what is read.
pub const QUERY_PAGE_MESSAGES: usize = 64;

/// A query ends its page once it has read this many records of message metadata (edits, mentions and so on), most of which are usually
/// reactions.
pub const QUERY_FACTS_MAX: usize = 2_000;

/// The number of messages that a query reads at first, before it knows how long they are.
pub const QUERY_FIRST_MESSAGES: usize = 4;

/// The maximum number of an account's stored messages, sent or received, that one call of `MailboxStorage::received` scans.
pub const MAILBOX_SCAN_MAX: usize = 4096;

/// The maximum number of messages that one `expire` command removes. That takes about 1 ms on the thread that applies the log.
pub const EXPIRE_MESSAGES_MAX: usize = 32;

/// The number of clock regressions that are remembered: messages with an earlier time than their predecessor. The newest are kept.
pub const CLOCK_REGRESSIONS_MAX: usize = 1024;

/// The maximum number of backdated messages in one mailbox that a search by time allows for; the newest are used. A backdated message is an
/// imported one that is older than its predecessor.
pub const BACKDATED_MESSAGES_MAX: usize = 256;

/// The maximum number of ranges of imported direct messages, which do not count as unread, that are read for one account. The newest are
/// used.
pub const QUIET_RANGES_MAX: usize = 256;

/// The maximum number of temporary id mappings that one log entry deletes at the end of an import.
pub const IMPORT_CLEAN_IDS_MAX: usize = 256;

/// The retention period, after which delivered messages are deleted, is divided into this many parts. A message is deleted at most one part
/// late, and a wrong clock can add at most one part to its age.
pub const RETENTION_PARTS: u64 = 30;

/// A gap of up to this length between two `expire` commands always counts in full towards the age of messages. A longer gap may count less,
/// because a wrong clock may have caused it.
pub const RETENTION_PAUSE_MS: u64 = 60 * 60 * 1_000;

/// The longest duration in an on-call request: 366 days.
pub const PAGING_DURATION_MILLIS_MAX: u64 = 366 * 24 * 60 * 60 * 1_000;

/// The maximum number of accounts in a room's on-call rotation.
pub const ROTATION_NAMES_MAX: usize = 100;

/// The maximum number of current and future on-call overrides in one room. At least as many past ones are kept.
pub const OVERRIDES_MAX: usize = 100;

/// The maximum number of job heartbeats in a room.
pub const JOB_HEARTBEATS_MAX: usize = 100;

/// The maximum length of the name of a job heartbeat.
pub const JOB_NAME_BYTES_MAX: usize = 64;

/// The maximum number of unresolved incidents that requests can open in a room, and of those that `incidents` lists.
pub const INCIDENTS_MAX: usize = 1_000;
/// During a hold, pages that name a person open incidents until the room has this many.
pub const INCIDENTS_DURING_HOLD_MAX: usize = INCIDENTS_MAX + 200;

/// The maximum length of an incident's deduplication key.
pub const DEDUP_BYTES_MAX: usize = 255;

/// The number of steps after which an incident stops paging. The count restarts when someone escalates it, or an acknowledgement expires.
pub const INCIDENT_STEPS_MAX: u64 = 300;

/// The number of an incident's newest events that stay with its message, besides its first one.
pub const INCIDENT_EVENTS_MAX: usize = 20;

/// The maximum number of further events in an incident's archive. All of them are deleted in the same step as its message.
pub const ARCHIVED_EVENTS_MAX: u64 = 200;

/// An archive with this many events takes only acknowledgements, so that pages cannot crowd those out.
pub const ARCHIVED_EVENTS_OF_ANY_KIND: u64 = 100;

/// The maximum number of ids in an `acknowledge` or a `resolve`. Like a step, each sends an event to every member.
pub const INCIDENT_IDS_MAX: usize = STEPS_PER_ENTRY_MAX;

/// The maximum number of resolved incidents in one reply.
pub const RESOLVED_INCIDENTS_LISTED_MAX: u64 = 500;

/// The maximum length of a severity.
pub const SEVERITY_BYTES_MAX: usize = 24;

/// The maximum length of an alert's title, and of a label's value.
pub const ALERT_TITLE_BYTES_MAX: usize = 200;

/// The maximum length of the name of an alert, a label or a link.
pub const ALERT_NAME_BYTES_MAX: usize = 80;

/// The maximum length of an alert's description.
pub const ALERT_DESCRIPTION_BYTES_MAX: usize = 1_000;

/// The maximum size of all labels of an alert.
pub const ALERT_LABELS_BYTES_MAX: usize = 1_500;

/// The maximum number of an alert's links.
pub const ALERT_LINKS_MAX: usize = 4;

/// A longer link is left out. That of Prometheus contains the whole query.
pub const ALERT_LINK_BYTES_MAX: usize = 2_000;

/// The number of alerts in one notification that are told apart. Further ones are counted.
pub const GROUP_ALERTS_MAX: usize = 1_000;

/// The maximum size of a notification's alerts in the log.
pub const ALERT_LIST_BYTES_MAX: usize = 48 << 10;

/// The number of alerts that are kept beside a message.
pub const STORED_ALERTS_MAX: usize = 10;

/// Once the kept alerts have this size, further ones lose their details.
pub const STORED_ALERTS_BYTES_MAX: usize = 4 << 10;

/// The number of alerts that an incident remembers having contained. A forgotten one counts as new.
pub const KNOWN_ALERTS_MAX: usize = 2 * GROUP_ALERTS_MAX;

/// The longest snooze across the flaps of an alert: 24 hours.
pub const SNOOZE_MILLIS_MAX: u64 = 24 * 60 * 60 * 1_000;

/// The maximum number of accounts that one round of an incident remembers. Only a rotation that changes meanwhile can reach it.
pub const ROUND_ACCOUNTS_MAX: usize = ROTATION_NAMES_MAX + OVERRIDES_MAX;

/// The maximum number of room members that an incident pages when nobody is on call.
pub const PAGED_ALL_MAX: usize = 100;

/// The maximum number of accounts whose last page a room remembers, in order to bundle several incidents into one page.
pub const RECENT_PAGES_MAX: usize = 1_024;

/// The maximum number of steps in one log entry. Each sends an event to every member, and a connection's output buffer is limited.
pub const STEPS_PER_ENTRY_MAX: usize = 100;

/// How long a page can be acknowledged from a phone, and how long a test page counts against its account: one hour.
pub const PHONE_PAGE_MILLIS: u64 = 60 * 60 * 1_000;

/// The maximum number of test pages for one account within [`PHONE_PAGE_MILLIS`].
pub const ACCOUNT_TEST_PAGES_MAX: usize = 6;

/// The maximum number of test pages in a day to the phones of members of `oncall.rooms`.
pub const MEMBER_TEST_PAGES_MAX: u64 = 60;

/// The maximum number of test pages in a day to the phones of all other accounts.
pub const OTHER_TEST_PAGES_MAX: u64 = 20;

/// The most messages that are recorded as shown by one Web Push subscription. A further one replaces the oldest.
pub const SHOWN_PUSHES_MAX: usize = 100;

/// The maximum number of ringing Pushover pages in the state. A further one replaces the oldest.
pub const RINGING_PAGES_MAX: usize = 256;

/// The number of large pages and used taps that a room remembers, each until its page expires.
pub const PAGE_RECORDS_MAX: usize = 2_000;

/// The number of resolved incidents whose records a room keeps.
pub const RESOLVED_RECORDS_MAX: usize = 1_000;

/// The number of alerts in a room whose last requests are remembered, to put late ones in order.
pub const ORDERED_ALERTS_MAX: usize = 2_500;

/// The number of recent resolves, and of a hook's undated triggers, that are remembered for each alert, including their copies.
pub const RESOLVE_COPIES_MAX: usize = 16;

/// The number of triggers, and of resolves, whose copies are recognised for each alert.
pub const SEEN_NOTIFICATIONS_MAX: usize = 8;

/// The number of accounts that a room remembers as its monitors.
pub const MONITORS_MAX: usize = 100;

/// The hours of maintenance beyond which only the owner of a room may extend it.
pub const MEMBER_MAINTENANCE_HOURS_MAX: u64 = 24;

/// The number of periods that `shifts` lists by default.
pub const SHIFTS_DEFAULT: usize = 10;

/// The maximum number of periods that `shifts` and the calendar list.
pub const SHIFTS_MAX: usize = 200;

/// The maximum number of absences of one account. Those that have ended give way to new ones.
pub const ABSENCES_MAX: usize = 10;

/// The maximum number of planned maintenance windows in one room.
pub const PLANNED_MAINTENANCE_MAX: usize = 10;

/// The maximum number of periods in a room's paging hours.
pub const PAGING_PERIODS_MAX: usize = 7;

/// The number of handoffs, of changes of the hold, and of pages that a room remembers. Each kind is counted separately.
pub const DUTY_RECORDS_MAX: u64 = 50_000;

/// The maximum number of rooms for which an account's own duties are listed.
pub const OWN_SCHEDULES_MAX: usize = 100;

/// The maximum number of targets in a room's `then`.
pub const TARGETS_MAX: usize = 5;

/// The maximum number of rooms that have one room as a target.
pub const TARGETED_BY_MAX: usize = 20;

/// The maximum number of pages that one account sends within an hour to rooms of which it is no member.
pub const CALLS_PER_HOUR_MAX: usize = 10;

/// The maximum number of such pages that wait for an answer in one room.
pub const WAITING_CALLS_MAX: usize = 100;

/// The maximum number of rooms that `oncall` without arguments lists.
pub const CALLABLE_ROOMS_MAX: usize = 200;

/// The maximum number of lines in a message from `@pager`. Further ones are only counted.
pub const NOTICE_LINES_MAX: usize = 20;

/// The maximum number of characters of an incident's text in a page or a list.
pub const PAGE_TEXT_CHARS_MAX: usize = 300;

/// The maximum length of a display name.
pub const DISPLAY_NAME_BYTES_MAX: usize = 128;

/// The maximum length of the text of a status.
pub const STATUS_BYTES_MAX: usize = 200;

/// The maximum size of an account's picture.
pub const PICTURE_BYTES_MAX: usize = 64 << 10;

/// The maximum width and height of a new picture of an account, in pixels.
pub const PICTURE_SIDE_MAX: u32 = 1024;

/// The maximum number of accounts in one answer to `people` or `whois`.
pub const PEOPLE_MAX: usize = 100;

/// The number of its last password resets that an account remembers.
pub const PASSWORD_RESETS_MAX: usize = 10;

/// The longest time for which an account can pause its notifications, or after which its status can end: 366 days.
pub const PAUSE_MILLIS_MAX: u64 = PAGING_DURATION_MILLIS_MAX;

/// The maximum number of pinned messages in one room.
pub const PINS_MAX: usize = 50;

/// The maximum number of chats that one account has starred.
pub const STARS_MAX: usize = 200;

/// The maximum number of chats in one `versions`.
pub const VERSIONS_MAX: usize = 200;

/// The maximum number of messages that one account has saved for later.
pub const SAVED_MAX: usize = 1_000;

/// The maximum number of invitations and reset links that are valid at the same time.
pub const VALID_LINKS_MAX: usize = 100;

/// The maximum number of welcome links that are valid at the same time, in addition to the others.
pub const WELCOME_LINKS_MAX: usize = 500;

/// The lifetime of a welcome link: 14 days.
pub const WELCOME_LINK_MILLIS: u64 = 14 * RESET_LINK_MILLIS;

/// The number of stored links from which a new one replaces the oldest that is no longer valid.
pub const STORED_LINKS_MAX: usize = 300;

/// The maximum number of people who can use one invitation.
pub const LINK_USES_MAX: u32 = 1_000;

/// The maximum number of rooms that one invitation names.
pub const LINK_ROOMS_MAX: usize = 20;

/// The longest lifetime of an invitation: 30 days.
pub const INVITATION_MILLIS_MAX: u64 = 30 * RESET_LINK_MILLIS;

/// The lifetime of a link that resets a password: one day.
pub const RESET_LINK_MILLIS: u64 = 24 * 60 * 60 * 1_000;

/// The maximum length of the name and of the issuer that are shown for a linked account.
pub const COMPANY_TEXT_BYTES_MAX: usize = 128;

/// For how long the pass of a company login counts as the account's password.
pub const PASS_MILLIS: u64 = 10 * 60 * 1_000;

/// How long the link for the first admin is valid, in milliseconds.
pub const FIRST_ADMIN_LINK_MILLIS: u64 = 60 * 60 * 1_000;

/// The maximum number of integration keys of one room.
pub const ROOM_KEYS_MAX: usize = 50;

/// The number of a program's keys that one entry handles. Their total has no limit, or one room could use it up for the others.
pub const PROGRAM_KEYS_BATCH: usize = 1_000;

/// The number of program accounts that someone who is not an admin can create, so that nobody can use up the cluster's accounts.
pub const CREATED_PROGRAMS_MAX: u64 = 100;

/// The length of `u64::MAX` in decimal.
const NUMBER_DIGITS_MAX: usize = 20;
/// The length of a printed time, such as `2026-01-02T03:04:05.678Z`.
const TIME_BYTES: usize = 24;
/// The length of the longest code, `TOO_MANY_CONNECTIONS`.
const CODE_BYTES_MAX: usize = 20;

/// The maximum number of bytes that a `msg` or `past` line, which carries a message to a client, adds to the message's text, LF included.
pub const MESSAGE_LINE_OVERHEAD_BYTES: usize =
    "past|||||\n".len() + NUMBER_DIGITS_MAX + 2 * NAME_BYTES_MAX + TIME_BYTES;

/// The longest final line that carries a human text.
const REFUSAL_LINE_BYTES_MAX: usize = "@||retry||\n".len() + KEY_BYTES_MAX + CODE_BYTES_MAX + HUMAN_TEXT_BYTES_MAX;

const _: () = assert!(LINE_BYTES_MIN <= LINE_BYTES_DEFAULT);
const _: () = assert!(VALID_LINKS_MAX < STORED_LINKS_MAX, "a link that has ended can always make room");
const _: () = assert!(MESSAGE_LINE_OVERHEAD_BYTES <= SERVER_LINE_EXTRA_BYTES, "a text that came in must go out");
const _: () = assert!(REFUSAL_LINE_BYTES_MAX <= LINE_BYTES_MIN + SERVER_LINE_EXTRA_BYTES);
const _: () = assert!(2 * NAME_BYTES_MAX + KEY_BYTES_MAX < LINE_BYTES_MIN, "the longest name and key can be sent to");
const _: () = assert!(6 * QUOTE_BYTES_MAX / 4 < HUMAN_TEXT_BYTES_MAX, "a quotation leaves room for the sentence");
const _: () = assert!(0 < HISTORY_MESSAGES_DEFAULT && HISTORY_MESSAGES_DEFAULT <= HISTORY_MESSAGES_MAX);
const _: () = assert!(
    KEYS_PER_ACCOUNT_MAX > 0
        && TICKETS_PER_ACCOUNT_MAX > 0
        && OPERATOR_KEYS_MAX > 0
        && QUERY_PAGE_MESSAGES >= QUERY_FIRST_MESSAGES
        && QUERY_FIRST_MESSAGES > 0
        && DELIVER_MESSAGES_MAX > 0
);
