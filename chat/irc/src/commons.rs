//! What the connections of a gateway share: who is online, where each client left off, and the lines of the newest messages. All of it
//! is lost when the gateway ends.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::rc::Rc;
use std::time::{Duration, Instant};

use chat::MessageId;
use plainsong_client::Message;

/// The time between two `who`.
const WHO_EVERY: Duration = Duration::from_secs(5);
/// How long a bookmark is kept after its last use.
const BOOKMARK_KEPT: Duration = Duration::from_secs(7 * 24 * 60 * 60);
/// Bookmarks of one account. A further one replaces the oldest.
const BOOKMARKS_MAX: usize = 16;
/// Accounts with bookmarks. With so many, the older half is forgotten.
const ACCOUNTS_MAX: usize = 50_000;
/// Messages whose lines are kept.
const LINES_KEPT_MAX: usize = 512;

/// One answer to `who`.
#[derive(Debug, Default)]
pub(crate) struct WhoRound {
    pub(crate) number: u64,
    pub(crate) online: BTreeSet<String>,
    /// The difference to the round before.
    pub(crate) changed: Vec<String>,
}

/// The newest message that the kernel of one IRC client had.
#[derive(Debug)]
struct Bookmark {
    user: String,
    newest: MessageId,
    used_at: Instant,
}

#[derive(Debug, Default)]
pub(crate) struct Commons {
    pub(crate) round: Rc<WhoRound>,
    /// When the next `who` is due. The first connection that sees this asks for all.
    pub(crate) who_at: Option<Instant>,
    /// By account, the one that was used last at the end.
    bookmarks: HashMap<String, Vec<Bookmark>>,
    /// Text and lines of a message, by its id and [`tag_style`](crate::caps::Caps::tag_style). All members of a room get the same.
    lines: BTreeMap<(MessageId, u64), (String, Vec<u8>)>,
    /// Whether the log says that a replica does not trust this gateway.
    pub(crate) is_distrust_logged: bool,
}

impl Commons {
    /// Whether the caller has to ask `who` now.
    pub(crate) fn claim_who(&mut self, now: Instant) -> bool {
        let is_due = self.who_at.is_none_or(|at| at <= now);
        if is_due {
            self.who_at = Some(now + WHO_EVERY);
        }
        is_due
    }

    pub(crate) fn publish(&mut self, online: BTreeSet<String>) {
        let changed = online.symmetric_difference(&self.round.online).cloned().collect();
        self.round = Rc::new(WhoRound { number: self.round.number + 1, online, changed });
    }

    /// `None` also if the message was edited since.
    pub(crate) fn lines(&self, message: &Message, style: u64) -> Option<&[u8]> {
        self.lines.get(&(message.id, style)).filter(|(text, _)| *text == message.text).map(|(_, lines)| &**lines)
    }

    pub(crate) fn keep_lines(&mut self, message: &Message, style: u64, lines: &[u8]) {
        self.lines.insert((message.id, style), (message.text.clone(), lines.to_vec()));
        if self.lines.len() > LINES_KEPT_MAX {
            self.lines.pop_first();
        }
    }

    pub(crate) fn bookmark(&self, account: &str, user: &str, now: Instant) -> Option<MessageId> {
        let bookmark = self.bookmarks.get(account)?.iter().find(|bookmark| bookmark.user == user)?;
        (now < bookmark.used_at + BOOKMARK_KEPT).then_some(bookmark.newest)
    }

    /// A bookmark never moves back.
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
