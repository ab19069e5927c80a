//! The search index returns every match in the state, even after its file was outdated or unwritable.

use std::convert::Infallible;
use std::time::{Duration, Instant};

use chat::{Request, SearchQuery, SearchScope};
use rusqlite::Connection;

use super::*;
use crate::DataDir;
use crate::state::search_index::{FILE, SEARCH_CANDIDATES_MAX, SearchCandidates, SearchIndex};

mod damage;

struct World {
    dir: TempDir,
    state: StateStore,
    next: u64,
    /// An entry's time in milliseconds is its index plus this.
    clock_offset: u64,
    segment_size: Option<u64>,
}

fn wanted(typed: &str) -> SearchQuery {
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
        state.allow(Formats::RELEASED.newest).expect("it knows all steps");
        state.commit().expect("it commits");
        let mut world = Self { dir, state, next: 1, clock_offset: 0, segment_size: None };
        world.play(lines);
        world
    }

    /// Each line is an entry, and all of them are one transaction.
    fn play<T: AsRef<str>>(&mut self, lines: &[T]) {
        self.apply(lines);
        self.state.commit().expect("it commits");
    }

    /// The transaction stays open.
    fn apply<T: AsRef<str>>(&mut self, lines: &[T]) {
        self.state.begin().expect("it begins");
        for line in lines {
            let command = Command::parse(line.as_ref()).expect("a command");
            let time = Millis(self.clock_offset + self.next);
            let events = &mut Vec::<Effect>::new();
            let outcome = chat::apply(&mut self.state, self.next, time, true, &Quota::NONE, &command, events);
            let outcome = outcome.expect("the state takes it").to_string();
            assert!(outcome.starts_with("ok|"), "{}: {outcome}", line.as_ref());
            self.state.advance(Index(self.next), 0);
            self.next += 1;
        }
    }

    /// The index with everything that is there.
    fn index(&self) -> SearchIndex {
        let mut index = self.state.index().expect("it has a path");
        index.segment_size = self.segment_size.unwrap_or(index.segment_size);
        while index.do_background_step() {}
        index
    }

    /// Each step of the index fills a part.
    fn in_small_parts(self) -> Self {
        Self { segment_size: Some(1), ..self }
    }

    fn scope(&self, (name, id): (&str, u64), typed: &str) -> (Principal, SearchQuery, SearchScope) {
        let principal = Principal { id: AccountId(id), name: Name::from_stored(name) };
        let wanted = wanted(typed);
        let query = reads::FindSearchScope { principal: principal.clone(), wanted: wanted.clone() };
        let Ok(Ok(scope)) = query.run(&self.state) else { panic!("no scope") };
        (principal, wanted, scope)
    }

    fn confirmed(&self, principal: &Principal, wanted: &SearchQuery, mut ids: Vec<MessageId>) -> Vec<u64> {
        let mut confirmed = Vec::new();
        while !ids.is_empty() {
            let answer =
                reads::CheckCandidates { principal: principal.clone(), wanted: wanted.clone(), ids }.run(&self.state);
            let Ok(Ok((found, rest))) = answer else { panic!("{answer:?}") };
            confirmed.extend(found.iter().map(|id| id.0));
            ids = rest;
        }
        confirmed
    }

    fn number(&self, sql: &str) -> i64 {
        let index = Connection::open(self.dir.path().join(FILE)).expect("it opens");
        index.query_row(sql, [], |row| row.get(0)).expect("it is a number")
    }

    /// What the index proposes. The state confirms all of it.
    fn found(&self, finder: &mut SearchIndex, account: (&str, u64), typed: &str) -> Vec<u64> {
        let (principal, wanted, scope) = self.scope(account, typed);
        let proposed = all_candidates(finder, &scope, &wanted).ids;
        let ids: Vec<u64> = proposed.iter().map(|id| id.0).collect();
        assert_eq!(self.confirmed(&principal, &wanted, proposed), ids, "{typed}");
        ids
    }
}

/// Returns the candidates of all pages, up to 200 of them, and how far the index reached for the last page.
fn all_candidates(finder: &mut SearchIndex, scope: &SearchScope, wanted: &SearchQuery) -> SearchCandidates {
    let mut ids = Vec::new();
    loop {
        let Ok(page) = finder.find_candidates(scope, wanted, *ids.last().unwrap_or(&scope.before), goes_on);
        ids.extend(&page.ids);
        if page.ids.len() < SEARCH_CANDIDATES_MAX || ids.len() >= 200 {
            ids.truncate(200);
            return SearchCandidates { ids, ..page };
        }
    }
}

fn goes_on(_: &mut SearchIndex) -> Result<(), Infallible> {
    Ok(())
}

const ANN: (&str, u64) = ("ann", 2);

/// As after an import, the times do not ascend with the ids. `found` fails if the index proposes a message in vain.
#[test]
fn a_time_narrows_the_candidates_in_any_number_of_rooms_and_any_order_of_times() {
    const ROOMS: u64 = 20;
    const MINUTE: u64 = 60_000;
    for in_small_parts in [false, true] {
        let mut world = World::new(&["|expire|0|0", "|1|ann"]);
        if in_small_parts {
            world = world.in_small_parts();
        }
        world.play(&Vec::from_iter((0..ROOMS).map(|room| format!("ann#2|14|#r{room}"))));
        let mut index = world.index();
        let mut sent = Vec::new();
        for n in 0..150 {
            world.clock_offset = (n * 37 % 150 + 1) * 7 * MINUTE;
            sent.push((world.next, world.clock_offset + world.next));
            world.play(&[format!("ann#2|5|#r{}|disk", n % ROOMS)]);
            while index.do_background_step() {}
        }
        for (after, before) in [(0, 2_000), (50, 58), (55, 65), (100, 400), (600, 660), (1_051, 2_000), (400, 100)] {
            let (after, before) = (after * MINUTE, before * MINUTE);
            let expected = |is_wanted: &dyn Fn(u64) -> bool| -> Vec<u64> {
                sent.iter().rev().filter(|(_, time)| is_wanted(*time)).map(|(id, _)| *id).collect()
            };
            for (filter, ids) in [
                (format!("after:{}", Millis(after)), expected(&|time| time > after)),
                (format!("before:{}", Millis(before)), expected(&|time| time < before)),
                (
                    format!("after:{} before:{}", Millis(after), Millis(before)),
                    expected(&|time| time > after && time < before),
                ),
            ] {
                assert_eq!(world.found(&mut index, ANN, &format!("disk {filter}")), ids, "{filter}");
            }
        }
        let (id, time) = sent[9];
        let closest = format!("disk after:{} before:{}", Millis(time - 1), Millis(time + 1));
        assert_eq!(world.found(&mut index, ANN, &closest), [id]);
    }
}

/// The index and the state agree on each of these, so a search reads nothing in vain.
#[test]
fn the_index_returns_exactly_the_matching_messages() {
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
fn the_index_knows_files_and_links() {
    for in_small_parts in [false, true] {
        let mut world =
            World::new(&["|expire|0|0", "|1|ann", "ann#2|5|ann|http is down", "ann#2|5|ann|see http://db1"]);
        world.segment_size = in_small_parts.then_some(1);
        world.apply(&["ann#2|5|ann|see this"]);
        let file = File {
            hash: FileHash([1; 32]),
            bytes: 1,
            kind: FileKind::Png,
            name: FileName::new("load.png").expect("a name"),
        };
        world.state.set_fact(MessageId(5), &chat::Fact::File(file), true).expect("it is stored");
        world.state.commit().expect("it commits");
        let mut finder = world.index();
        for (typed, ids) in
            [("has:link", &[4][..]), ("see HAS:File", &[5]), ("load has:file", &[5]), ("has:file has:link", &[])]
        {
            assert_eq!(world.found(&mut finder, ANN, typed), ids, "{typed}");
        }
        let (principal, wanted, _) = world.scope(ANN, "has:file");
        assert_eq!(world.confirmed(&principal, &wanted, [5, 4, 3].map(MessageId).into()), [5]);
        let (principal, wanted, _) = world.scope(ANN, "has:link");
        assert_eq!(world.confirmed(&principal, &wanted, [5, 4, 3].map(MessageId).into()), [4]);
    }
}

#[test]
fn a_search_visits_only_the_segments_of_its_time() {
    let mut world = World::new(&["|expire|0|0", "|1|ann"]).in_small_parts();
    let mut finder = world.index();
    for day in 1..=9 {
        world.clock_offset = day * 86_400_000;
        world.play(&["ann#2|5|ann|disk"]);
        while finder.do_background_step() {}
    }
    for (typed, segments) in [("disk before:1970-01-04", 2), ("disk after:1970-01-10", 1), ("disk after:2030-01-01", 0)]
    {
        let (_, wanted, scope) = world.scope(ANN, typed);
        let mut visited = 0;
        let Ok(proposed) = finder.find_candidates(&scope, &wanted, scope.before, |finder| {
            visited += 1;
            goes_on(finder)
        });
        assert_eq!((visited, proposed.ids.len()), (segments, segments), "{typed}");
    }
}

#[test]
fn the_index_follows_edits_and_erasures() {
    let mut world = World::new(&["|expire|0|0", "|1|ann", "|1|bob", "ann#2|5|bob|secret plan", "ann#2|5|bob|secret"])
        .in_small_parts();
    let mut finder = world.index();
    assert_eq!(world.found(&mut finder, ANN, "secret"), [5, 4]);
    let file = world.dir.path().join(FILE);
    let has_secret = || fs::read(&file).expect("it has a file").windows(6).any(|word| word == b"secret");
    drop(finder);
    assert!(has_secret());
    let mut finder = world.index();
    world.play(&["ann#2|23|4|lunch", "ann#2|8|5", "bob#3|8|5"]);
    while finder.do_background_step() {}
    assert_eq!((world.found(&mut finder, ANN, "secret"), world.found(&mut finder, ANN, "lunch")), (vec![], vec![4]));
    drop(finder);
    assert!(!has_secret(), "erased words leave the file, too, once they are a tenth of their part");
}

#[test]
fn the_index_supports_korean_prefixes_and_emoji() {
    let world = World::new(&["|expire|0|0", "|1|ann", "ann#2|5|ann|서버가 죽었습니다 🔥", "ann#2|5|ann|죽었다 서버"]);
    for (typed, ids) in [("서버", &[4, 3][..]), ("“서버 죽었”", &[3]), ("🔥", &[3]), ("서버 after:3", &[4])]
    {
        assert_eq!(world.found(&mut world.index(), ANN, typed), ids, "{typed}");
    }
}

#[test]
fn an_index_that_does_not_match_the_state_is_rebuilt() {
    let mut world = World::new(&["|expire|0|0", "|1|ann", "|1|bob", "ann#2|5|bob|disk"]).in_small_parts();
    let file = world.dir.path().join(FILE);
    let harms = [
        "",
        "no database",
        "DELETE FROM blocks; PRAGMA user_version = 2",
        "DELETE FROM blocks; UPDATE reached SET changes = 77",
        "DELETE FROM blocks; UPDATE reached SET applied = 77",
        "UPDATE blocks SET lists = CAST(replace(CAST(lists AS TEXT), 'disk', 'desk') AS BLOB)",
    ];
    for (n, what) in harms.into_iter().enumerate() {
        world.index();
        match what {
            "no database" => fs::write(&file, what).expect("it is written"),
            sql => Connection::open(&file).and_then(|index| index.execute_batch(sql)).expect("it is done"),
        }
        // Only a search reads the blocks.
        world.found(&mut world.index(), ANN, "disk");
        assert_eq!(world.found(&mut world.index(), ANN, "disk").len(), n + 1, "{what}");
        world.play(&["ann#2|5|bob|disk"]);
    }
}

#[test]
fn an_index_with_messages_that_the_state_has_lost_is_rebuilt() {
    let later =
        World::new(&["|expire|0|0", "|1|ann", "|1|bob", "ann#2|5|bob|disk", "ann#2|5|bob|disk"]).in_small_parts();
    later.index();
    let mut world = World::new(&["|expire|0|0", "|1|ann", "|1|bob"]);
    fs::copy(later.dir.path().join(FILE), world.dir.path().join(FILE)).expect("it is copied");
    world.index();
    world.play(&["ann#2|5|bob|queue"]);
    assert_eq!(world.found(&mut world.index(), ANN, "queue"), [4]);
}

/// The new incarnation's log may differ from the old one if the cluster was recovered from an earlier state.
#[test]
fn a_new_incarnation_has_a_new_index() {
    let world = World::new(&["|expire|0|0", "|1|ann", "|1|bob", "ann#2|5|bob|disk", "ann#2|5|bob|disk"]);
    let world = world.in_small_parts();
    world.index();
    let World { dir, state, .. } = world;
    drop(state);
    DataDir::open(dir.path(), ME.id).expect("it opens").set_aside("test").expect("it is set aside");
    let mut world = World::in_folder(dir, &["|expire|0|0", "|1|ann", "|1|bob", "ann#2|5|bob|queue"]);
    assert_eq!(world.found(&mut world.index(), ANN, "queue"), [4]);
    world.play(&["ann#2|5|bob|queue"]);
    assert_eq!(world.found(&mut world.index(), ANN, "queue"), [5, 4]);
}

/// A member of one quiet room searches for a word that is in every third message. Without rooms in the index, all of those would be read.
#[test]
fn a_search_among_many_messages_is_fast() {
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
    let lines: Vec<_> = (0..runs(10_000, 200_000))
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
fn the_state_keeps_working_while_the_index_cannot_be_written() {
    let world = World::new(&["|expire|0|0", "|1|ann", "|1|bob", "ann#2|5|bob|disk"]);
    let file = world.dir.path().join(FILE);
    fs::create_dir(&file).expect("it is made");
    let mut index = world.index();
    assert!(world.found(&mut index, ANN, "disk").is_empty());
    fs::remove_dir(&file).expect("it is empty");
    while index.do_background_step() {}
    assert_eq!(world.found(&mut index, ANN, "disk"), [4]);
}

#[test]
fn the_index_does_not_wait_for_a_commit() {
    for before_the_start in ["|1|bob", "ann#2|5|ann|first"] {
        let mut world = World::new(&["|expire|0|0", "|1|ann", before_the_start, "|1|cyd"]);
        let mut finder = world.index();
        world.apply(&["ann#2|5|ann|disk"; 100]);
        assert!(!world.state.feed_index(), "few wait for the next commit");
        while finder.catch_up() {}
        assert_eq!(world.found(&mut finder, ANN, "disk").len(), 100, "{before_the_start}");
    }
}

/// `find` also scans the state only if the index is incomplete.
#[test]
fn the_scope_tells_whether_the_index_lacks_something() {
    let mut world = World::new(&["|expire|0|0", "|1|ann", "|1|bob", "ann#2|14|#ops", "bob#3|14|#ops"]);
    let mut finder = world.index();
    for (line, lacked) in [
        ("bob#3|5|ann|disk", [true, false]),
        ("bob#3|5|#ops|disk", [true, false]),
        ("ann#2|5|bob|disk", [true, false]),
        ("bob#3|5|bob|disk", [false, false]),
        ("ann#2|23|8|queue", [false, true]),
    ] {
        world.play(&[line]);
        let (_, wanted, scope) = world.scope(ANN, "disk");
        let lacks = |finder: &mut SearchIndex| {
            let Ok(proposed) = finder.find_candidates(&scope, &wanted, scope.before, goes_on);
            [proposed.messages < scope.newest, proposed.changes < scope.changes]
        };
        assert_eq!(lacks(&mut finder), lacked, "{line}");
        while finder.catch_up() {}
        assert_eq!(lacks(&mut finder), [false, false], "{line}");
    }
}

#[test]
fn messages_dropped_from_the_feed_are_read_from_the_file() {
    let mut world = World::new(&["|expire|0|0", "|1|ann"]);
    let mut finder = world.index();
    world.play(&(0..700).map(|n| format!("ann#2|5|ann|w{} {}", n % 7, "x".repeat(8_000))).collect::<Vec<_>>());
    while finder.catch_up() {}
    assert_eq!(world.found(&mut finder, ANN, "w1").len(), 100);
}

/// In the mode `primary-backup`, an id begins with the number of its view.
#[test]
fn the_index_supports_the_largest_ids() {
    let mut world = World::new(&["|expire|0|0", "|1|ann", "ann#2|5|ann|disk full"]).in_small_parts();
    world.next = 1 << 62;
    world.play(&["ann#2|5|ann|disk full"]);
    assert_eq!(world.found(&mut world.index(), ANN, "\"disk full\""), [1 << 62, 3]);
}

/// Messages that arrive during a search are found by scanning the state, and are indexed for the next search.
#[test]
fn the_index_catches_up_during_a_search() {
    let mut world = World::new(&["|expire|0|0", "|1|ann", "ann#2|5|ann|disk"]).in_small_parts();
    let mut finder = world.index();
    world.play(&["ann#2|5|ann|disk"]);
    while finder.catch_up() {}
    let (_, wanted, scope) = world.scope(ANN, "disk");
    let Ok(proposed) = finder.find_candidates(&scope, &wanted, MessageId(u64::MAX), |finder| {
        world.play(&["ann#2|5|ann|disk"]);
        while finder.catch_up() {}
        goes_on(finder)
    });
    assert_eq!((proposed.ids, proposed.messages), (vec![MessageId(4), MessageId(3)], MessageId(4)));
    assert_eq!(world.found(&mut finder, ANN, "disk"), [7, 6, 5, 4, 3], "one came before each of three parts");
}

#[test]
fn a_search_can_be_interrupted() {
    let world = World::new(&["|expire|0|0", "|1|ann", "ann#2|5|ann|disk"]);
    let mut finder = world.index();
    let (_, wanted, scope) = world.scope(ANN, "disk");
    assert_eq!(finder.find_candidates(&scope, &wanted, scope.before, |_| Err("enough")), Err("enough"));
    assert_eq!(world.found(&mut finder, ANN, "disk"), [3], "the index can still be used");
}

#[test]
fn an_index_that_has_missed_a_change_is_built_again() {
    let mut world = World::new(&["|expire|0|0", "|1|ann", "ann#2|5|ann|disk", "ann#2|5|ann|disk"]).in_small_parts();
    let mut finder = world.index();
    world.play(&["ann#2|23|3|queue", "ann#2|23|4|cache"]);
    world.state.conn.execute_batch("DELETE FROM changes WHERE n = 1").expect("it is forgotten");
    assert!(!finder.do_background_step());
    while finder.do_background_step() {}
    assert_eq!(world.found(&mut finder, ANN, "queue"), [3]);
}

#[test]
fn edits_of_one_message_leave_no_segments_behind() {
    let mut world = World::new(&["|expire|0|0", "|1|ann", "ann#2|5|ann|disk"]);
    // Each edit fills a segment.
    world.segment_size = Some(4_200);
    let mut finder = world.index();
    for n in 0..50 {
        let words: String = (0..100).map(|word| format!("w{n}x{word} ")).collect();
        world.play(&[format!("ann#2|23|3|{words}"), "ann#2|5|ann|queue".to_owned()]);
        while finder.do_background_step() {}
    }
    assert!(world.number("SELECT count(*) FROM parts") <= 4);
    assert_eq!((world.found(&mut finder, ANN, "w49x7"), world.found(&mut finder, ANN, "queue").len()), (vec![3], 50));
}

/// Mixes messages, edits, erasures and restarts over many segments, with more matches than fit in one page of candidates.
#[test]
#[ignore = "slow"]
fn the_index_misses_no_match_after_random_changes() {
    const WORDS: [&str; 8] = ["disk", "disks", "full", "d", "障", "害", "internationalisation", "internationalisiert"];
    const SEARCHES: [&str; 10] = [
        "disk",
        "di*",
        "\"disk full\"",
        "障害",
        "full d from:bob",
        "internationalisation",
        "internationalisi*",
        "in:#ops",
        "d* in:bob",
        "disk after:100 before:600",
    ];
    for seed in 0..12 {
        let mut random = fastrand::Rng::with_seed(seed);
        let mut world = World::new(&["|expire|0|0", "|1|ann", "|1|bob", "|1|cyd", "ann#2|14|#ops", "bob#3|14|#ops"]);
        world.segment_size = Some(random.u64(500..8_000));
        let mut finder = world.index();
        let mut own = Vec::new();
        for round in 0..60 {
            let mut lines = Vec::new();
            for id in world.next..world.next + random.u64(1..40) {
                let text: Vec<_> = (0..random.usize(1..5)).map(|_| WORDS[random.usize(..WORDS.len())]).collect();
                let text = text.join(" ");
                let some = random.usize(..own.len().max(1));
                lines.push(match random.u8(..10) {
                    0 | 1 if !own.is_empty() => format!("ann#2|23|{}|{text}", own[some]),
                    2 if !own.is_empty() => format!("ann#2|8|{}", own.swap_remove(some)),
                    ..6 => {
                        own.push(id);
                        format!("ann#2|5|ann|{text}")
                    }
                    to => format!("bob#3|5|{}|{text}", ["ann", "cyd", "#ops", "#ops"][usize::from(to - 6)]),
                });
            }
            if random.u8(..4) == 0 {
                // The index gets ahead of the file, and the entries are applied again.
                let next = world.next;
                world.apply(&lines);
                world.state.feed_index();
                while finder.do_background_step() {}
                world.state.rollback().expect("it is undone");
                world.next = next;
            }
            world.play(&lines);
            match random.u8(..8) {
                0 => finder = (drop(finder), world.index()).1,
                1..4 => while finder.catch_up() {},
                _ => while finder.do_background_step() {},
            }
            let (principal, wanted, scope) = world.scope(ANN, SEARCHES[round % SEARCHES.len()]);
            let mut proposed: Vec<MessageId> = Vec::new();
            for _ in 0..world.next {
                let Ok(page) =
                    finder.find_candidates(&scope, &wanted, *proposed.last().unwrap_or(&scope.before), goes_on);
                proposed.extend(&page.ids);
                if page.ids.len() < SEARCH_CANDIDATES_MAX {
                    break;
                }
            }
            let all = world.confirmed(&principal, &wanted, (1..world.next).rev().map(MessageId).collect());
            assert_eq!(world.confirmed(&principal, &wanted, proposed), all, "seed {seed}, round {round}: {wanted}");
        }
        assert!(world.number("SELECT count(*) FROM parts") > 1, "seed {seed}");
    }
}
