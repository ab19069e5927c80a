//! Compares two states of the same entries, row by row.
//!
//! Equal entries make equal states, but not equal files. Which rows are in memory (see `memtable`), and when the rows
//! of deleted accounts are removed (see `purge`), is not part of the state. So the rows in memory are merged with those
//! of the tables, and only rows that existing accounts can reach are compared.

use std::cmp::Ordering;
use std::collections::HashSet;
use std::fmt;

use chat::{AccountId, MessageId, OPERATOR, Storage as _};
use rusqlite::{Row, Rows};

use super::StateStore;
use crate::storage::error::StorageError;
use crate::storage::number::Num;
use crate::storage::state::recent::memtable;
use crate::storage::state::tables::pages;
use crate::storage::state::tables::rows;
use crate::storage::state::tables::rows::{
    ACCOUNTS, CHOICES, DATES, DELIVERIES, DEPARTURES, FALLS, FROM_RECIPIENT, FROM_SENDER, KEYS, MEMBERS, MESSAGE,
    NOTES, NOTICES, PUSH_KEY, READS, ROOMS, SUBSCRIPTIONS, TICKETS, Table,
};

/// The first row that differs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Difference {
    /// Which table.
    pub table: &'static str,
    /// Which row of it, in words.
    pub row: String,
    /// What is wrong with it.
    pub how: How,
}

/// How a row differs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum How {
    /// It should be there.
    Missing,
    /// It should not be there.
    Unfounded,
    /// It says something else than it should.
    Changed,
}

impl fmt::Display for Difference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let how = match self.how {
            How::Missing => "is missing",
            How::Unfounded => "is there, and the log knows nothing of it",
            How::Changed => "is not what the log says",
        };
        write!(f, "{}: {} {how}", self.table, self.row)
    }
}

/// `left` is judged by `right`.
pub(super) fn first_difference(left: &StateStore, right: &StateStore) -> Result<Option<Difference>, StorageError> {
    let sides = Sides { left: ComparedState::new(left)?, right: ComparedState::new(right)? };
    let name = |id| sides.name(id);
    let any = |_: &ComparedState<'_>, _: &mut [u64]| true;
    let lives = |side: &ComparedState<'_>, row: &mut [u64]| side.lives(row[0]);
    let checks: [&dyn Fn() -> Compared; 18] = [
        &|| {
            // What is undelivered is counted in the table or in memory.
            let counted = |_: &ComparedState<'_>, row: &mut [u64]| {
                row[2..4].fill(0);
                true
            };
            sides.table(&ACCOUNTS, 1, counted, |row, texts| format!("account {} ({})", texts[0], row[0]))
        },
        &|| sides.table(&ROOMS, 1, any, |row, _| format!("room {}", name(row[0]))),
        &|| {
            let lives = |side: &ComparedState<'_>, row: &mut [u64]| side.lives(row[1]);
            sides.table(&MEMBERS, 2, lives, |row, texts| format!("{} in {}", texts[0], name(row[1])))
        },
        &|| {
            if left.steps().min(right.steps()) == 0 {
                return Ok(None);
            }
            sides.table(&DEPARTURES, 3, lives, |row, _| format!("that {} left {}", name(row[1]), name(row[0])))
        },
        &|| {
            if left.steps().min(right.steps()) < 2 {
                return Ok(None);
            }
            // What is known about a message goes with it, perhaps later.
            let is_there = |side: &ComparedState<'_>, row: &mut [u64]| side.has_message(MessageId(row[0]));
            sides.table(&NOTES, 4, is_there, |row, _| format!("what is known about message {}", row[0]))
        },
        &|| {
            if left.steps().min(right.steps()) < 2 {
                return Ok(None);
            }
            sides.table(&CHOICES, 3, any, |row, _| format!("what {} has chosen about {}", name(row[0]), name(row[1])))
        },
        &|| {
            if left.steps().min(right.steps()) < 5 {
                return Ok(None);
            }
            sides.table(&NOTICES, 2, any, |row, _| format!("what was noticed about {}", name(row[0])))
        },
        &|| {
            if left.steps().min(right.steps()) < chat::SUBSCRIPTIONS {
                return Ok(None);
            }
            let key = sides.table(&PUSH_KEY, 1, any, |_, _| "the key for Web Push".to_owned())?;
            Ok(key.or(sides.table(&SUBSCRIPTIONS, 1, any, |row, _| format!("a subscription of {}", name(row[1])))?))
        },
        &|| sides.table(&READS, 2, lives, |row, _| format!("what {} has read of {}", name(row[0]), name(row[1]))),
        &|| sides.messages(),
        &|| sides.views(),
        &|| sides.conversations(),
        &|| sides.inbox(),
        &|| {
            let counts = |side: &ComparedState<'_>, row: &mut [u64]| side.lives(row[0]) || row[0] == OPERATOR.0;
            sides.table(&KEYS, 2, counts, |row, texts| format!("key {} of {}", texts[0], name(row[0])))
        },
        &|| sides.table(&TICKETS, 2, lives, |row, _| format!("the ticket of {} from entry {}", name(row[0]), row[1])),
        &|| sides.table(&DELIVERIES, 2, any, |row, _| format!("delivery to {} by entry {}", name(row[3]), row[0])),
        &|| sides.table(&DATES, 1, any, |row, _| format!("the date of entry {}", row[0])),
        &|| sides.table(&FALLS, 1, any, |row, _| format!("the time that fell with message {}", row[0])),
    ];
    for check in checks {
        if let Some(difference) = check()? {
            return Ok(Some(difference));
        }
    }
    let (left, right) = (&left.progress, &right.progress);
    let said = |progress: &super::Extent| (progress.streams.clone(), progress.accounts, progress.time);
    let changed = said(left) != said(right) || left.digest != right.digest;
    let row = format!("the progress after entry {}", left.applied);
    Ok(changed.then_some(Difference { table: "meta", row, how: How::Changed }))
}

struct ComparedState<'a> {
    state: &'a StateStore,
    living: HashSet<u64>,
    memtable: memtable::RecentRows,
}

impl<'a> ComparedState<'a> {
    fn new(state: &'a StateStore) -> Result<Self, StorageError> {
        let mut statement = state.conn.prepare("SELECT id FROM accounts WHERE living IN (1, 2)")?;
        let living = statement.query_map([], |row| row.get::<_, Num>(0).map(|id| id.0))?;
        Ok(Self { state, living: living.collect::<Result<_, _>>()?, memtable: state.memtable.read().rows() })
    }

    /// Whether a mailbox has it.
    fn has_message(&self, id: MessageId) -> bool {
        let ends = self.state.ends_of(id).ok().flatten();
        let has = |account| self.lives(account) && self.state.has_view(AccountId(account), id).unwrap_or(false);
        ends.is_some_and(|(from, to)| has(from.0) || has(to.0))
    }

    fn lives(&self, account: u64) -> bool {
        self.living.contains(&account)
    }
}

struct Sides<'a> {
    left: ComparedState<'a>,
    right: ComparedState<'a>,
}

type Compared = Result<Option<Difference>, StorageError>;

/// A row as it is compared. Its key is its first numbers.
type Content<const N: usize> = ([u64; N], Vec<String>);

impl Sides<'_> {
    /// Compares a table whose rows have a key of so many numbers. `counts` says which rows are part of the state, and clears
    /// the numbers that are not.
    fn table<const N: usize, const T: usize>(
        &self,
        table: &Table<N, T>,
        key: usize,
        counts: impl Fn(&ComparedState<'_>, &mut [u64]) -> bool,
        words: impl Fn(&[u64; N], &[String]) -> String,
    ) -> Compared {
        let read = |side: &ComparedState<'_>, row: &Row<'_>| {
            let (mut numbers, texts) = table.read(row)?;
            let counts = counts(side, &mut numbers);
            Ok(counts.then(|| (numbers, Vec::from(texts.map(str::to_owned)))).into_iter().collect())
        };
        let order = if key == 1 { "ORDER BY 1" } else { "ORDER BY 1, 2" };
        self.compare((table.name, &table.select(order)), key, read, |_| Vec::new(), words)
    }

    fn messages(&self) -> Compared {
        // What no view holds may have been taken away already, or not yet.
        let read = |side: &ComparedState<'_>, row: &Row<'_>| {
            let rows::MessageRow { id, from, to, time, text, erased, .. } = rows::message(row)?;
            let sent = side.lives(from.0) && erased & FROM_SENDER == 0;
            let received = side.lives(to.0) && erased & FROM_RECIPIENT == 0;
            let content = ([id.0, from.0, to.0, time.0, erased.into()], vec![text.as_str().to_owned()]);
            Ok((sent || received).then_some(content).into_iter().collect())
        };
        let sql = format!("SELECT {MESSAGE} FROM messages ORDER BY id");
        self.compare(
            ("messages", &sql),
            1,
            read,
            |_| Vec::new(),
            |[id, from, to, ..], _| format!("message {id} from {} to {}", self.name(*from), self.name(*to)),
        )
    }

    fn views(&self) -> Compared {
        let read = |side: &ComparedState<'_>, row: &Row<'_>| {
            let account = row.get::<_, Num>(3)?.0;
            let entries = pages::read(account, row)?.entries.into_iter().filter(|_| side.lives(account));
            let content = |entry: pages::PageItem| [account, entry.id, entry.received.into(), entry.other.0];
            Ok(entries.map(|entry| (content(entry), Vec::new())).collect())
        };
        let sql = "SELECT first, body, crc, account FROM pages ORDER BY account, first";
        self.compare(
            ("views", sql),
            2,
            read,
            |side| side.memtable.views.clone(),
            |[account, id, ..], _| format!("message {id} in the history of {}", self.name(*account)),
        )
    }

    fn inbox(&self) -> Compared {
        let read = |side: &ComparedState<'_>, row: &Row<'_>| {
            let [account, id] = numbers::<2>(row)?;
            Ok(side.lives(account).then_some(([account, id], Vec::new())).into_iter().collect())
        };
        let sql = "SELECT account, id FROM inbox ORDER BY account, id";
        self.compare(
            ("inbox", sql),
            2,
            read,
            |side| side.memtable.inbox.clone(),
            |[account, id], _| format!("undelivered message {id} in the mailbox of {}", self.name(*account)),
        )
    }

    /// The boundaries of pages are not part of the state. So this table is compared with the pages of its own side.
    fn conversations(&self) -> Compared {
        let side = &self.left;
        let mut statement =
            side.state.conn.prepare("SELECT account, name_id, first FROM conversations ORDER BY account")?;
        let mut conversations = statement.query([])?;
        let mut ahead: Option<[u64; 3]> = conversations.next()?.map(numbers).transpose()?;
        let mut accounts: Vec<u64> = side.living.iter().copied().collect();
        accounts.sort_unstable();
        for account in accounts {
            let mut found = Vec::new();
            while let Some([of, name, first]) = ahead.filter(|[of, ..]| *of <= account) {
                if of == account {
                    found.push([name, first]);
                }
                ahead = conversations.next()?.map(numbers).transpose()?;
            }
            let mut due = pages::names(&side.state.conn, account)?;
            found.sort_unstable();
            due.sort_unstable();
            let missing = due.iter().find(|row| found.binary_search(row).is_err()).map(|row| (row, How::Missing));
            let unfounded = || found.iter().find(|row| due.binary_search(row).is_err());
            if let Some(([name, first], how)) = missing.or_else(|| Some((unfounded()?, How::Unfounded))) {
                let (whose, with) = (self.name(account), self.name(*name));
                let row = format!("messages from {first} on in the history of {whose} with {with}");
                return Ok(Some(Difference { table: "conversations", row, how }));
            }
        }
        Ok(None)
    }

    /// The name of an account, by whichever side knows it.
    fn name(&self, account: u64) -> String {
        let of = |side: &ComparedState<'_>| rows::account_by_id(&side.state.conn, AccountId(account)).ok().flatten();
        let row = of(&self.right).or_else(|| of(&self.left));
        row.map_or_else(|| format!("account {account}"), |row| row.account.name.as_str().to_owned())
    }

    /// Reads a table of both sides in step, in the order of its key. `recent` gives the rows that are not in it, sorted.
    fn compare<const N: usize>(
        &self,
        (table, sql): (&'static str, &str),
        key: usize,
        read: impl Fn(&ComparedState<'_>, &Row<'_>) -> Result<Vec<Content<N>>, StorageError>,
        recent: impl Fn(&ComparedState<'_>) -> Vec<Content<N>>,
        words: impl Fn(&[u64; N], &[String]) -> String,
    ) -> Compared {
        let (mut left, mut right) = (self.left.state.conn.prepare(sql)?, self.right.state.conn.prepare(sql)?);
        let mut left = Merged::new(&self.left, left.query([])?, recent(&self.left), &read);
        let mut right = Merged::new(&self.right, right.query([])?, recent(&self.right), &read);
        loop {
            let (row, how) = match (left.next()?, right.next()?) {
                (None, None) => return Ok(None),
                (Some(left), Some(right)) if left == right => continue,
                (Some(left), Some(right)) => match left.0[..key].cmp(&right.0[..key]) {
                    Ordering::Less => (left, How::Unfounded),
                    Ordering::Equal => (left, How::Changed),
                    Ordering::Greater => (right, How::Missing),
                },
                (Some(left), None) => (left, How::Unfounded),
                (None, Some(right)) => (right, How::Missing),
            };
            return Ok(Some(Difference { table, row: words(&row.0, &row.1), how }));
        }
    }
}

fn numbers<const N: usize>(row: &Row<'_>) -> Result<[u64; N], StorageError> {
    let mut numbers = [0; N];
    for (column, number) in numbers.iter_mut().enumerate() {
        *number = row.get::<_, Num>(column)?.0;
    }
    Ok(numbers)
}

/// The rows of a table and those that are not in it yet, in one order.
struct Merged<'r, T, R> {
    side: &'r ComparedState<'r>,
    table: Rows<'r>,
    /// Read from the table, and not given out.
    ahead: std::vec::IntoIter<T>,
    memtable: std::iter::Peekable<std::vec::IntoIter<T>>,
    read: R,
}

impl<'r, T: Ord, R: Fn(&ComparedState<'_>, &Row<'_>) -> Result<Vec<T>, StorageError>> Merged<'r, T, R> {
    fn new(side: &'r ComparedState<'r>, table: Rows<'r>, memtable: Vec<T>, read: R) -> Self {
        Self { side, table, ahead: Vec::new().into_iter(), memtable: memtable.into_iter().peekable(), read }
    }

    fn next(&mut self) -> Result<Option<T>, StorageError> {
        while self.ahead.as_slice().is_empty()
            && let Some(row) = self.table.next()?
        {
            self.ahead = (self.read)(self.side, row)?.into_iter();
        }
        let is_recent = match (self.ahead.as_slice().first(), self.memtable.peek()) {
            (Some(filed), Some(memtable)) => memtable < filed,
            (None, memtable) => memtable.is_some(),
            (Some(_), None) => false,
        };
        Ok(if is_recent { self.memtable.next() } else { self.ahead.next() })
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::consensus::{Body, Boot, Entry, Incarnation, Index, Member, ReplicaId, Term};
    use crate::machine::{self, Origin, payload};
    use crate::storage::state::recent::memtable::FilingPace;

    const ME: Member = Member { id: ReplicaId(1), incarnation: Incarnation(0xa) };

    /// Accounts 1 to 4, of which 4 goes; mail among them, some of it delivered or erased.
    fn entries() -> Vec<Entry> {
        let mut commands: Vec<String> = (1..=4).map(|n| format!("|1|user{n}")).collect();
        let mut random = fastrand::Rng::with_seed(7);
        for _ in 0..200 {
            let (from, to) = (random.u64(1..=4), random.u64(1..=4));
            commands.push(format!("user{from}#{from}|5|user{to}|text {}", commands.len()));
        }
        commands.extend([
            "user1#1|@k|5|user2|keyed".to_owned(),
            format!("user1#1|22|{}", "0a".repeat(32)),
            "operator|@o|13|user2|$x".to_owned(),
            "user4#4|4".to_owned(),
            "|mark|1:1-80;2:9-30".to_owned(),
            "|expire|1000|100".to_owned(),
        ]);
        commands.extend((5..60).map(|id| format!("user{}#{}|8|{id}", id % 3 + 1, id % 3 + 1)));
        let entry = |(command, n): (String, u64)| {
            let origin = Origin { member: ME, boot: Boot(1), n };
            let quota = chat::Quota { retention: Some(60), ..chat::Quota::NONE };
            let body = Body::Command(payload::stamp(&payload::encode(origin, &command), quota, |_| false));
            Entry { index: Index(n), term: Term(1), time: n, body }
        };
        commands.into_iter().zip(1..).map(entry).collect()
    }

    /// The same entries, with so many to a commit, and so many messages in the memtable.
    fn state(dir: &Path, per_commit: usize, memtable: usize) -> StateStore {
        std::fs::create_dir_all(dir).expect("a folder");
        let mut state = StateStore::open(dir, ME, "choir").expect("a new state");
        state.memtable.write().pace = FilingPace { messages_max: memtable, rows_min: 3, ..FilingPace::default() };
        for entries in entries().chunks(per_commit) {
            state.begin().expect("begins");
            for entry in entries {
                machine::apply(&mut state, entry, &mut Vec::new()).expect("applies");
            }
            state.commit().expect("commits");
        }
        state
    }

    fn folder() -> tempfile::TempDir {
        tempfile::tempdir().expect("a temporary folder")
    }

    #[test]
    fn equal_entries_make_equal_states_however_they_were_committed() {
        let (one, other) = (folder(), folder());
        let right = state(one.path(), 1_000, 1 << 16);
        for (per_commit, memtable) in [(1, 1), (7, 20), (50, 3), (1_000, 10)] {
            let left = state(&other.path().join(format!("{per_commit}-{memtable}")), per_commit, memtable);
            assert_eq!(
                first_difference(&left, &right).expect("both read"),
                None,
                "{per_commit} a commit, {memtable} memtable"
            );
        }
    }

    #[test]
    fn the_first_row_that_differs_is_named() {
        let right = folder();
        let right = state(right.path(), 1_000, 1 << 16);
        let changes = [
            (
                "DELETE FROM pages WHERE account = 1 AND first = (SELECT max(first) FROM pages WHERE account = 1)",
                "views",
                How::Missing,
            ),
            (
                "DELETE FROM conversations WHERE account = 2 AND first = (SELECT max(first) FROM conversations WHERE account = 2)",
                "conversations",
                How::Missing,
            ),
            (
                "INSERT INTO conversations SELECT account, 99, first FROM conversations LIMIT 1",
                "conversations",
                How::Unfounded,
            ),
            ("DELETE FROM inbox WHERE account = 3", "inbox", How::Missing),
            ("INSERT INTO inbox VALUES (1, 60)", "inbox", How::Unfounded),
            ("DELETE FROM keys WHERE key = 'k'", "keys", How::Missing),
            ("DELETE FROM keys WHERE account = 0", "keys", How::Missing),
            ("DELETE FROM tickets", "tickets", How::Missing),
            ("DELETE FROM deliveries WHERE account = 2", "deliveries", How::Missing),
            ("DELETE FROM dates", "dates", How::Missing),
            ("DELETE FROM messages WHERE id = (SELECT max(id) FROM messages)", "messages", How::Missing),
        ];
        for (sql, table, how) in changes {
            let left = folder();
            // All but the last few rows are in the tables.
            let left = state(left.path(), 1, 1);
            assert!(left.conn.execute(sql, []).expect("it is meddled with") > 0, "{sql}");
            let found = first_difference(&left, &right).expect("both read").expect("they differ");
            assert_eq!((found.table, found.how), (table, how), "{sql}: {found}");
        }
        let left = folder();
        let left = state(left.path(), 1, 1);
        left.conn.execute("UPDATE messages SET text = 'other' WHERE id = 150", []).expect("it is meddled with");
        assert!(first_difference(&left, &right).expect_err("its checksum").to_string().contains("message 150"));
    }
}
