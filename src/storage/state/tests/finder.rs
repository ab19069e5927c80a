//! The index for `find` proposes what the state has, whatever happens to its file.

use std::time::{Duration, Instant};

use chat::{Answer, Request, Wanted};
use rusqlite::Connection;

use super::*;
use crate::storage::DataDir;
use crate::storage::state::finder::{FILE, WordIndex};

struct World {
    dir: TempDir,
    state: StateStore,
    next: u64,
}

fn wanted(typed: &str) -> Wanted {
    match chat::requests::parse(&format!("27|{typed}"), true).request {
        Ok(Request::Find(wanted)) => wanted,
        other => panic!("{typed}: {other:?}"),
    }
}

impl World {
    fn new(lines: &[&str]) -> Self {
        Self::in_folder(dir(), lines)
    }

    fn in_folder(dir: TempDir, lines: &[&str]) -> Self {
        let mut state = StateStore::open(dir.path(), ME, "plainsong").expect("the state opens");
        state.begin().expect("it begins");
        state.allow(Formats::RELEASED.newest()).expect("it knows all steps");
        state.commit().expect("it commits");
        let mut world = Self { dir, state, next: 1 };
        world.play(lines);
        world
    }

    /// Each line is an entry, and all of them are one transaction.
    fn play<T: AsRef<str>>(&mut self, lines: &[T]) {
        self.state.begin().expect("it begins");
        for line in lines {
            let command = Command::parse(line.as_ref()).expect("a command");
            let (time, events) = (Millis(self.next), &mut Vec::<Effect>::new());
            let outcome = chat::apply(&mut self.state, self.next, time, true, &Quota::NONE, &command, events);
            let outcome = outcome.expect("the state takes it").to_string();
            assert!(outcome.starts_with("ok|"), "{}: {outcome}", line.as_ref());
            self.next += 1;
        }
        self.state.commit().expect("it commits");
    }

    /// The index with everything that is there.
    fn index(&self) -> WordIndex {
        let mut index = self.state.index().expect("it has a path");
        while index.go_on() {}
        index
    }

    /// As a client gets them: those that the index proposes, and the state confirms.
    fn found(&self, finder: &mut WordIndex, (name, id): (&str, u64), typed: &str) -> Vec<u64> {
        let (speaker, wanted) = (Speaker { id: AccountId(id), name: Name::from_stored(name) }, wanted(typed));
        let query = Query::Scope(speaker.clone(), wanted.clone());
        let Ok(Answer::Scope(scope)) = chat::answer(&self.state, &query) else { panic!("no scope") };
        let proposed = finder.propose(&scope, &wanted, MessageId(u64::MAX), || true).expect("it may go on");
        let ids: Vec<u64> = proposed.ids.iter().map(|id| id.0).collect();
        let is_vague = wanted.is_vague();
        let answer = chat::answer(&self.state, &Query::Among { speaker, wanted, ids: proposed.ids });
        let Ok(Answer::Found { found: confirmed, rest }) = answer else { panic!("{answer:?}") };
        assert_eq!(rest, [], "they are short");
        let confirmed: Vec<u64> = confirmed.iter().map(|id| id.0).collect();
        assert!(is_vague || confirmed == ids, "{confirmed:?} of {ids:?}");
        confirmed
    }
}

const ANN: (&str, u64) = ("ann", 2);

/// The index and the state agree on each of these, so a search reads nothing in vain.
#[test]
fn the_index_proposes_just_what_is_wanted() {
    let mut world = World::new(&["|expire|0|0", "|1|ann", "|1|bob", "|1|cyd", "ann#2|14|#ops", "bob#3|14|#ops"]);
    world.play(&[
        "ann#2|5|bob|Disk full on db1",
        "bob#3|5|#ops|full of disks",
        "bob#3|5|cyd|disk full",
        "bob#3|5|ann|Köln 障害",
    ]);
    let mut finder = world.index();
    for (typed, ids) in [
        ("disk full", &[7][..]),
        ("disk* full", &[8, 7]),
        ("\"full of di\"*", &[8]),
        // So many words begin so that the state decides alone.
        ("d*", &[8, 7]),
        ("koln", &[10]),
        ("害", &[10]),
        ("from:bob", &[10, 8]),
        ("full in:#ops", &[8]),
        ("in:bob", &[10, 7]),
        ("in:cyd", &[]),
        ("full AND NOT near(x)", &[]),
    ] {
        assert_eq!(world.found(&mut finder, ANN, typed), ids, "{typed}");
    }
    assert_eq!(world.found(&mut finder, ("cyd", 4), "full"), [9]);
}

#[test]
fn the_index_follows_edits_and_forgets_what_was_erased() {
    let mut world = World::new(&["|expire|0|0", "|1|ann", "|1|bob", "ann#2|5|bob|secret plan", "ann#2|5|bob|secret"]);
    let mut finder = world.index();
    assert_eq!(world.found(&mut finder, ANN, "secret"), [5, 4]);
    world.play(&["ann#2|23|4|lunch", "ann#2|8|5", "bob#3|8|5"]);
    while finder.go_on() {}
    assert_eq!((world.found(&mut finder, ANN, "secret"), world.found(&mut finder, ANN, "lunch")), (vec![], vec![4]));
    finder.close();
    let bytes = fs::read(world.dir.path().join(FILE)).expect("it has a file");
    assert!(
        !bytes.windows(6).any(|word| word == b"secret"),
        "erased words leave the file, too, once they are a tenth of it"
    );
}

#[test]
fn the_index_knows_korean_beginnings_and_emoji() {
    let world = World::new(&["|expire|0|0", "|1|ann", "ann#2|5|ann|서버가 죽었습니다 🔥", "ann#2|5|ann|죽었다 서버"]);
    for (typed, ids) in [("서버", &[4, 3][..]), ("“서버 죽었”", &[3]), ("🔥", &[3]), ("서버 after:3", &[4])]
    {
        assert_eq!(world.found(&mut world.index(), ANN, typed), ids, "{typed}");
    }
}

#[test]
fn an_index_that_does_not_fit_is_built_again() {
    let mut world = World::new(&["|expire|0|0", "|1|ann", "|1|bob", "ann#2|5|bob|disk"]);
    let file = world.dir.path().join(FILE);
    type Harm = fn(&Path);
    let harms: [(&str, Harm); 5] = [
        ("nothing", |_| ()),
        ("it is no database", |file| fs::write(file, "no database").expect("it is written")),
        ("the machine died", |file| {
            let index = Connection::open(file).expect("it opens");
            // As if the last pages never reached the disk.
            index
                .execute_batch("DELETE FROM found; UPDATE progress SET is_closed = 0, start = 'x'")
                .expect("it is done");
        }),
        ("its words are those of release 0.3.0", |file| {
            let index = Connection::open(file).expect("it opens");
            index.execute_batch("DELETE FROM found; PRAGMA user_version = 1").expect("it is done");
        }),
        ("it is of a later state", |file| {
            let index = Connection::open(file).expect("it opens");
            index.execute_batch("DELETE FROM found; UPDATE progress SET changes = 77").expect("it is done");
        }),
    ];
    for (n, (what, harm)) in harms.into_iter().enumerate() {
        world.index().close();
        harm(&file);
        assert_eq!(world.found(&mut world.index(), ANN, "disk").len(), n + 1, "{what}");
        world.play(&["ann#2|5|bob|disk"]);
    }
}

/// The log of the new life need not be a copy of the old one: most disks of the cluster were lost, and it was recovered from an earlier state.
#[test]
fn a_new_life_of_the_replica_has_a_new_index() {
    let world = World::new(&["|expire|0|0", "|1|ann", "|1|bob", "ann#2|5|bob|disk", "ann#2|5|bob|disk"]);
    world.index().close();
    let World { dir, state, .. } = world;
    drop(state);
    DataDir::open(dir.path(), ME.id).expect("it opens").set_aside("test").expect("it is set aside");
    let mut world = World::in_folder(dir, &["|expire|0|0", "|1|ann", "|1|bob", "ann#2|5|bob|queue"]);
    assert_eq!(world.found(&mut world.index(), ANN, "queue"), [4]);
    world.play(&["ann#2|5|bob|queue"]);
    assert_eq!(world.found(&mut world.index(), ANN, "queue"), [5, 4]);
}

/// A word in every third message, and a member of one quiet room: without the rooms in the index, each of those messages is read.
#[test]
fn among_many_messages_a_search_takes_no_time() {
    let mut world = World::new(&[
        "|expire|0|0",
        "|1|ann",
        "|1|bob",
        "|1|cyd",
        "bob#3|14|#loud",
        "cyd#4|14|#loud",
        "ann#2|14|#calm",
    ]);
    world.play(&["ann#2|5|#calm|the disk is new"]);
    // Each of her rooms is a part of what she asks.
    world.play(&(0..300).map(|n| format!("ann#2|14|#r{n}")).collect::<Vec<_>>());
    let lines: Vec<_> = (0..runs(50_000, 200_000))
        .map(|n| format!("bob#3|5|#loud|{} of db{n} is full", ["the disk", "the queue", "a cache"][n % 3]))
        .collect();
    world.play(&lines);
    let mut finder = world.index();
    for (account, typed, count) in
        [(ANN, "disk", 1), (ANN, "db777", 0), (("cyd", 4), "db777", 1), (("cyd", 4), "disk", 200)]
    {
        // The fastest of some: other tests use the processors, too.
        let time = |_| {
            let begun = Instant::now();
            assert_eq!(world.found(&mut finder, account, typed).len(), count, "{typed}");
            begun.elapsed()
        };
        let fastest = (0..5).map(time).min().expect("five");
        println!("{typed} for {}: {fastest:?}", account.0);
        assert!(fastest < Duration::from_millis(50), "{typed} for {}: {fastest:?}", account.0);
    }
}

#[test]
fn while_the_index_cannot_be_written_all_else_goes_on() {
    let world = World::new(&["|expire|0|0", "|1|ann", "|1|bob", "ann#2|5|bob|disk"]);
    let file = world.dir.path().join(FILE);
    fs::create_dir(&file).expect("it is made");
    let mut index = world.index();
    assert!(world.found(&mut index, ANN, "disk").is_empty());
    fs::remove_dir(&file).expect("it is empty");
    while index.go_on() {}
    assert_eq!(world.found(&mut index, ANN, "disk"), [4]);
}

/// Words that never follow each other, in every message: each is looked through to find that out.
#[test]
fn a_search_that_would_take_long_can_be_interrupted() {
    let mut world = World::new(&["|expire|0|0", "|1|ann", "|1|bob"]);
    let text = "a b ".repeat(1_000);
    world.play(&vec![format!("ann#2|5|bob|{}", text.trim()); 200]);
    let mut finder = world.index();
    let (speaker, wanted) = (Speaker { id: AccountId(2), name: Name::from_stored("ann") }, wanted("\"a b a a\""));
    let Ok(Answer::Scope(scope)) = chat::answer(&world.state, &Query::Scope(speaker, wanted.clone())) else {
        panic!("no scope")
    };
    assert_eq!(finder.propose(&scope, &wanted, MessageId(u64::MAX), || false), None);
    let whole = finder.propose(&scope, &wanted, MessageId(u64::MAX), || true).expect("it may go on");
    assert_eq!((whole.ids.len(), whole.messages), (0, MessageId(203)), "the index can still be used");
}
