//! Damage to the file of the search index never hides a message, and `verify` reports it.

use super::*;
use crate::verify_index;

const SEARCHES: [&str; 7] = ["disk", "queue", "edited", "w0x0paddedword", "w57x3paddedword", "w9*", "from:ann absent"];

/// A state with 100 messages in several segments, some of them edited or erased, and its intact index.
struct Fixture {
    world: World,
    file: Vec<u8>,
    /// The results of [`SEARCHES`].
    expected: Vec<Option<Vec<u64>>>,
}

impl Fixture {
    fn new() -> Self {
        let mut world = World::new(&["|expire|0|0", "|1|ann"]);
        world.segment_size = Some(25_000);
        let mut index = world.index();
        for n in 0..100 {
            let words: String = (0..20).map(|word| format!(" w{n}x{word}paddedword")).collect();
            world.play(&[format!("ann#2|5|ann|disk{words}")]);
            // One edit is indexed in a stored segment, and the other one in the newest.
            if n == 50 || n == 99 {
                world.play(&[format!("ann#2|23|{}|edited disk", n / 3)]);
            }
            while index.do_background_step() {}
        }
        let expected = search_all(&world, &mut index);
        assert_eq!(expected[0].as_ref().map(Vec::len), Some(100));
        drop(index);
        assert!(world.number("SELECT count(*) FROM parts") >= 4);
        assert_eq!(world.number("SELECT count(DISTINCT part) FROM guests"), 2);
        assert!(world.number("SELECT count(*) FROM blocks WHERE part = 2") >= 3);
        let file = fs::read(world.dir.path().join(FILE)).expect("it has a file");
        Self { world, file, expected }
    }

    fn put_file(&self, bytes: &[u8]) {
        crate::state::forget_index(self.world.dir.path());
        fs::write(self.world.dir.path().join(FILE), bytes).expect("it is written");
    }

    fn run_sql(&self, sql: &str) {
        let conn = Connection::open(self.world.dir.path().join(FILE)).expect("it opens");
        conn.execute_batch(sql).unwrap_or_else(|error| panic!("{sql}: {error}"));
    }

    fn is_reported(&self) -> bool {
        match verify_index(self.world.dir.path()) {
            Ok(_) => false,
            Err(StorageError::IndexDamaged(_)) => true,
            Err(other) => panic!("{other}"),
        }
    }

    /// Opens the index without the check in the background, so that the searches themselves meet the damage.
    fn open(&self) -> SearchIndex {
        let mut index = self.world.state.index().expect("it has a path");
        index.segment_size = self.world.segment_size.expect("it is set");
        while index.catch_up() {}
        index
    }

    /// Checks that each search is right or says that the index is behind, and that all are right after the background work. Returns whether
    /// a search noticed damage.
    fn assert_recovers(&self, index: &mut SearchIndex, what: &str) -> bool {
        let results = search_all(&self.world, index);
        for (result, expected) in results.iter().zip(&self.expected) {
            assert!(result.is_none() || result == expected, "{what}: {result:?}");
        }
        // The first round ends if it finds damage.
        for _ in 0..2 {
            while index.do_background_step() {}
        }
        assert_eq!(search_all(&self.world, index), self.expected, "{what}");
        results.contains(&None)
    }
}

/// Returns the result of each search, or `None` if the index says that it lacks messages, which `find` then looks for in the state.
fn search_all(world: &World, index: &mut SearchIndex) -> Vec<Option<Vec<u64>>> {
    let search = |typed| {
        let (principal, wanted, scope) = world.scope(ANN, typed);
        let proposed = all_candidates(index, &scope, &wanted);
        (proposed.messages >= scope.newest).then(|| world.confirmed(&principal, &wanted, proposed.ids))
    };
    SEARCHES.map(search).into()
}

/// The list of segments is the table `parts`.
#[test]
#[ignore = "slow"]
fn a_flipped_bit_in_the_list_of_segments_hides_no_message() {
    let fixture = Fixture::new();
    assert!(!fixture.is_reported());
    for column in ["number", "after", "upto", "oldest", "messages", "size", "stale", "earliest", "latest", "crc"] {
        for bit in [8, 64] {
            let sql = format!("UPDATE parts SET {column} = ({column} | {bit}) - ({column} & {bit}) WHERE number = 3");
            fixture.put_file(&fixture.file);
            fixture.run_sql(&sql);
            assert!(fixture.is_reported(), "{sql}");
            fixture.assert_recovers(&mut fixture.open(), &sql);
            assert!(!fixture.is_reported(), "{sql}: it is rebuilt");
        }
    }
}

#[test]
#[ignore = "slow"]
fn missing_doubled_and_moved_rows_are_noticed() {
    let fixture = Fixture::new();
    let second_block = "rowid = (SELECT min(rowid) + 1 FROM blocks WHERE part = 2)";
    for sql in [
        "DELETE FROM reached",
        "INSERT INTO reached SELECT * FROM reached",
        "UPDATE reached SET changes = changes - 1",
        "UPDATE reached SET rowid = 3",
        "DELETE FROM parts WHERE number = 1",
        "DELETE FROM parts WHERE number = (SELECT max(number) FROM parts)",
        "DELETE FROM guests",
        "INSERT INTO guests VALUES (5, 2)",
        "UPDATE guests SET message = message + 1",
        "UPDATE guests SET part = 1",
        "DELETE FROM blocks WHERE part = 2",
        "DELETE FROM blocks WHERE rowid = (SELECT min(rowid) FROM blocks)",
        "DELETE FROM blocks WHERE rowid = (SELECT max(rowid) FROM blocks)",
        &format!("DELETE FROM blocks WHERE {second_block}"),
        &format!("INSERT INTO blocks SELECT * FROM blocks WHERE {second_block}"),
        &format!("UPDATE blocks SET part = 1 WHERE {second_block}"),
        &format!("UPDATE blocks SET first = last WHERE {second_block}"),
        &format!("UPDATE blocks SET last = first WHERE {second_block}"),
        "UPDATE blocks SET part = 3 - part WHERE part < 3",
        "DROP INDEX words",
        "PRAGMA user_version = 4",
        "PRAGMA user_version = 7",
    ] {
        fixture.put_file(&fixture.file);
        fixture.run_sql(sql);
        assert!(fixture.is_reported(), "{sql}");
        fixture.assert_recovers(&mut fixture.open(), sql);
        assert!(!fixture.is_reported(), "{sql}: it is rebuilt");

        fixture.put_file(&fixture.file);
        let mut index = fixture.world.index();
        fixture.run_sql(sql);
        fixture.assert_recovers(&mut index, &format!("{sql}, while the index is open"));
    }
}

#[test]
fn a_damaged_block_is_repaired_after_a_start_without_a_search() {
    let fixture = Fixture::new();
    fixture.run_sql("UPDATE blocks SET crc = crc + 1 WHERE rowid = 2");
    let mut index = fixture.world.index();
    while index.do_background_step() {}
    assert!(!fixture.is_reported());
    assert_eq!(search_all(&fixture.world, &mut index), fixture.expected);
}

/// The rebuilt segment would lack the edited message, and have valid checksums.
#[test]
fn a_segment_is_not_rebuilt_from_a_damaged_list_of_edited_messages() {
    let mut fixture = Fixture::new();
    let mut index = fixture.world.index();
    fixture.run_sql("DELETE FROM guests");
    fixture.world.play(&(40..70).filter(|id| *id != 54).map(|id| format!("ann#2|8|{id}")).collect::<Vec<_>>());
    for _ in 0..2 {
        while index.do_background_step() {}
    }
    assert_eq!(fixture.world.found(&mut index, ANN, "edited"), [33, 16]);
}

#[test]
fn an_index_of_an_earlier_release_is_rebuilt_and_not_reported_as_damaged() {
    let fixture = Fixture::new();
    fixture.run_sql(
        "ALTER TABLE parts DROP crc; ALTER TABLE reached DROP crc; ALTER TABLE reached DROP guests; PRAGMA user_version = 3",
    );
    assert!(matches!(verify_index(fixture.world.dir.path()), Ok(None)));
    assert!(!fixture.assert_recovers(&mut fixture.open(), "version 3"));
    assert!(matches!(verify_index(fixture.world.dir.path()), Ok(Some(_))));
}

#[test]
#[ignore = "slow"]
fn no_flipped_bit_anywhere_in_the_file_changes_a_result() {
    let fixture = Fixture::new();
    let mut random = fastrand::Rng::with_seed(61);
    // Most zeros are unused space, so half of the flips are in bytes that are not zero.
    let used: Vec<usize> = (0..fixture.file.len()).filter(|at| fixture.file[*at] != 0).collect();
    let flips = 3_000;
    let mut reported = 0;
    for flip in 0..flips {
        let at = match flip % 4 {
            0 => random.usize(..fixture.file.len()),
            // The headers of the pages, and of the file.
            1 if random.bool() => random.usize(..fixture.file.len() / 4096) * 4096 + random.usize(..24),
            1 => random.usize(..120),
            _ => used[random.usize(..used.len())],
        };
        let bit = random.u8(..8);
        let what = format!("bit {bit} of byte {at}");
        let mut bytes = fixture.file.clone();
        bytes[at] ^= 1 << bit;
        fixture.put_file(&bytes);
        let is_reported = fixture.is_reported();
        let was_noticed = fixture.assert_recovers(&mut fixture.open(), &what);
        assert!(is_reported || !was_noticed, "{what}: `verify` misses what a search notices");
        reported += usize::from(is_reported);
    }
    println!("`verify` reports {reported} of {flips} flipped bits in {} bytes", fixture.file.len());
    assert!(reported > flips / 2);
}
