//! What the connections of a gateway share: who is online, the members of large rooms, where each client left off, display names, and
//! what is known about the lines of recent messages. All of it is lost when the gateway ends.

use std::collections::{BTreeMap, HashMap, VecDeque};
use std::rc::Rc;
use std::time::{Duration, Instant};

use chat::MessageId;
use plainsong_client::Message;

use crate::name_cache::DisplayNameCache;
use crate::name_set::NameSet;

/// The time between two `who` requests, with which the gateway polls who is online.
const WHO_EVERY: Duration = Duration::from_secs(5);
/// How long a bookmark is kept after its last use.
const BOOKMARK_KEPT: Duration = Duration::from_secs(7 * 24 * 60 * 60);
/// The maximum number of bookmarks per account. A further one replaces the oldest.
const BOOKMARKS_MAX: usize = 16;
/// The maximum number of accounts with bookmarks. When it is reached, the older half is forgotten.
const ACCOUNTS_MAX: usize = 50_000;
/// The maximum number of formatted message lines that are cached for other connections.
const LINES_KEPT_MAX: usize = 512;
/// The maximum number of multi-line messages whose line count is remembered.
const LINE_COUNTS_MAX: usize = 50_000;
/// The smallest room whose member list is shared between connections. Fetching a smaller list costs little.
const SHARED_MEMBERS_MIN: usize = 64;
/// How long a shared list of members is kept.
const SHARED_MEMBERS_KEPT: Duration = Duration::from_secs(5);

/// The accounts that were online according to one `who` request.
#[derive(Debug, Default)]
pub(crate) struct WhoRound {
    pub(crate) number: u64,
    /// When the `who` was sent, or `None` before the first answer.
    pub(crate) asked_at: Option<Instant>,
    pub(crate) online: NameSet,
    /// The accounts that have come online or gone offline since the previous round.
    pub(crate) changed: NameSet,
}

/// The members of a room, from the reply to `members`.
#[derive(Clone, Debug, Default)]
pub(crate) struct MemberList {
    pub(crate) members: NameSet,
    /// The members that are offline.
    pub(crate) offline: NameSet,
    /// The name of the room's owner, or an empty string for none.
    pub(crate) owner: String,
}

/// The newest member list of a large room, which is cached for all connections of the gateway.
#[derive(Debug)]
pub(crate) struct SharedMembers {
    pub(crate) list: MemberList,
    /// When the list's first page was requested.
    pub(crate) asked_at: Instant,
    /// When a connection last began to fetch a new list. Other connections wait for its result instead of fetching
    /// their own.
    pub(crate) claimed_at: Instant,
    /// Whether a member has left or the owner has changed. Then the number of members does not show whether the list is right.
    pub(crate) is_outdated: bool,
}

/// Where one IRC client of an account, known by its `USER` name, left off: the newest message that its kernel acknowledged.
#[derive(Debug)]
struct Bookmark {
    user: String,
    newest: MessageId,
    used_at: Instant,
}

#[derive(Debug, Default)]
pub(crate) struct GatewayShared {
    pub(crate) round: Rc<WhoRound>,
    /// When the next `who` is due. The first connection that finds this due asks on behalf of all.
    pub(crate) who_at: Option<Instant>,
    /// The bookmarks of each account, the most recently used last.
    bookmarks: HashMap<String, Vec<Bookmark>>,
    /// The shared member lists, by room.
    pub(crate) members: HashMap<String, SharedMembers>,
    pub(crate) display_names: DisplayNameCache,
    /// For each multi-line message, the greatest number of IRC lines with which it was shown.
    line_counts: BTreeMap<MessageId, usize>,
    /// The keys of `line_counts`, the oldest entry first.
    counted: VecDeque<MessageId>,
    /// Text and line of a short message, by its id and [`tag_style`](crate::caps::Caps::tag_style). All members of a room get the same.
    lines: BTreeMap<(MessageId, u64), (String, String)>,
    /// Whether the warning that a replica does not trust this gateway has been logged.
    pub(crate) is_distrust_logged: bool,
}

impl GatewayShared {
    /// Returns whether a `who` is due. If so, the caller must send it, and the next one is scheduled.
    pub(crate) fn claim_who(&mut self, now: Instant) -> bool {
        let is_due = self.who_at.is_none_or(|at| at <= now);
        if is_due {
            self.who_at = Some(now + WHO_EVERY);
        }
        is_due
    }

    pub(crate) fn publish(&mut self, online: NameSet, asked_at: Instant) {
        let mut changed = online.clone();
        changed.toggle(&self.round.online);
        self.round = Rc::new(WhoRound { number: self.round.number + 1, asked_at: Some(asked_at), online, changed });
    }

    /// Offers the members of a room to the other connections, if the room is large and they have no newer list.
    pub(crate) fn share_members(&mut self, room: &str, list: &MemberList, asked_at: Instant) {
        let before = self.members.get(room);
        if before.is_some_and(|before| before.asked_at > asked_at) {
            return;
        }
        if list.members.len() < SHARED_MEMBERS_MIN {
            self.members.remove(room);
            return;
        }
        let claimed_at = before.map_or(asked_at, |before| before.claimed_at.max(asked_at));
        self.members
            .insert(room.to_owned(), SharedMembers { list: list.clone(), asked_at, claimed_at, is_outdated: false });
    }

    /// Marks a room's shared member list as outdated, because a member has left or the owner has changed.
    pub(crate) fn outdate_members(&mut self, room: &str) {
        if let Some(shared) = self.members.get_mut(room) {
            shared.is_outdated = true;
        }
    }

    pub(crate) fn forget_expired(&mut self, now: Instant) {
        self.members.retain(|_, shared| now < shared.claimed_at + SHARED_MEMBERS_KEPT);
        self.display_names.forget_expired(now);
    }

    /// Returns the greatest number of IRC lines with which a message was shown, or 1 if none is remembered.
    pub(crate) fn line_count(&self, id: MessageId) -> usize {
        self.line_counts.get(&id).copied().unwrap_or(1)
    }

    pub(crate) fn note_line_count(&mut self, id: MessageId, count: usize) {
        if count > self.line_count(id) && self.line_counts.insert(id, count).is_none() {
            self.counted.push_back(id);
        }
        if self.counted.len() > LINE_COUNTS_MAX
            && let Some(oldest) = self.counted.pop_front()
        {
            self.line_counts.remove(&oldest);
        }
    }

    /// Returns the cached IRC line of a message for clients whose `Caps::tag_style` is `style`, or `None` if there is
    /// none or the message has been edited since.
    pub(crate) fn line(&self, message: &Message, style: u64) -> Option<&str> {
        self.lines.get(&(message.id, style)).filter(|(text, _)| *text == message.text).map(|(_, line)| &**line)
    }

    pub(crate) fn keep_line(&mut self, message: &Message, style: u64, line: &str) {
        // The text can be much longer than its line if it has empty lines.
        if message.text.len() > line.len() {
            return;
        }
        self.lines.insert((message.id, style), (message.text.clone(), line.to_owned()));
        if self.lines.len() > LINES_KEPT_MAX {
            self.lines.pop_first();
        }
    }

    pub(crate) fn bookmark(&self, account: &str, user: &str, now: Instant) -> Option<MessageId> {
        let bookmark = self.bookmarks.get(account)?.iter().find(|bookmark| bookmark.user == user)?;
        (now < bookmark.used_at + BOOKMARK_KEPT).then_some(bookmark.newest)
    }

    /// Moves the *bookmark* of a client, which records where it left off, to the newest message that it has received. A client is
    /// identified by its account and `USER` name. A bookmark never moves back, and each call postpones its expiry.
    pub(crate) fn set_bookmark(&mut self, account: &str, user: &str, newest: MessageId, now: Instant) {
        let Some(bookmarks) = self.bookmarks.get_mut(account) else {
            self.make_room();
            let first = Bookmark { user: user.to_owned(), newest, used_at: now };
            self.bookmarks.insert(account.to_owned(), vec![first]);
            return;
        };
        let (user, newest) = match bookmarks.extract_if(.., |bookmark| bookmark.user == user).next() {
            Some(before) => (before.user, before.newest.max(newest)),
            None => (user.to_owned(), newest),
        };
        bookmarks.push(Bookmark { user, newest, used_at: now });
        bookmarks.drain(..bookmarks.len().saturating_sub(BOOKMARKS_MAX));
    }

    fn make_room(&mut self) {
        if self.bookmarks.len() >= ACCOUNTS_MAX {
            let used_at = |bookmarks: &[Bookmark]| bookmarks.last().map(|bookmark| bookmark.used_at);
            let mut times: Vec<_> = self.bookmarks.values().map(|bookmarks| used_at(bookmarks)).collect();
            let median = *times.select_nth_unstable(ACCOUNTS_MAX / 2).1;
            self.bookmarks.retain(|_, bookmarks| used_at(bookmarks) > median);
        }
    }
}
