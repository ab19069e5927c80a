//! Backups of sound and damaged replicas, and what their restores bring back.

use std::assert_matches;
use std::fs::File;
use std::path::PathBuf;

use plainsong_consensus::{
    Batch, Body, Checkpoint, ClusterId, Entry, Format, Founding, FoundingState, HardState, Mode, Term,
};
use plainsong_replica::machine::{MachineStorage as _, apply};
use tempfile::TempDir;

use super::*;
use crate::{Opened, open, series};

const ME: ReplicaId = ReplicaId(1);
const APPLIED: u64 = 5;
const LAST: u64 = 9;

/// A replica in `data` whose entries 2 to [`LAST`] each create an account, and the folders of its backups.
struct World {
    root: TempDir,
    data: PathBuf,
    opened: Opened,
}

impl World {
    fn new(mode: Mode) -> Self {
        let root = tempfile::tempdir().expect("a folder");
        let data = root.path().join("data");
        let mut opened = open(&data, ME, "choir").expect("a new folder");
        let me = opened.recovered.me;
        let record = Founding { cluster: ClusterId(7), mode, members: vec![me], format: Format(0) };
        let mut append = vec![Entry { index: Index(1), term: Term(0), time: 0, body: Body::Founding(record) }];
        append.extend((2..=LAST).map(Self::entry));
        opened.state.begin().expect("a transaction");
        for entry in &append[..APPLIED as usize] {
            apply(&mut opened.state, entry, &mut Vec::new()).expect("it applies");
        }
        opened.state.commit().expect("committed");
        let hard_state = Some(HardState { term: Term(4), vote: Some(me) });
        let founding = Some(FoundingState::Sealed);
        opened.log.write(&[Batch { hard_state, founding, append, ..Batch::default() }]).expect("written");
        Self { root, data, opened }
    }

    fn entry(index: u64) -> Entry {
        let body = Body::Command(format!("-1.a0.7.{}||1|user{index}", index - 1).into());
        Entry { index: Index(index), term: Term(3), time: index, body }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.root.path().join(name)
    }

    fn back_up(&self, name: &str) -> Result<NewBackup, StorageError> {
        fs::create_dir(self.path(name)).expect("created");
        backup(&self.data, &self.path(name), Duration::ZERO, &mut |_, _| {}, &mut |_, _| {})
    }

    /// Returns a backup as release 0.10.0 would have taken it after this change of a database.
    fn unchecked_backup(&self, name: &str, file: &str, sql: &str) -> PathBuf {
        let backup = self.back_up(name).expect("taken").backup;
        meddle(&backup.path.join(file), sql);
        let databases = manifest::checksums(&backup.path).expect("they read");
        Manifest { databases, files: (0, 0), is_cut: false }.write(&backup).expect("written");
        backup.path
    }

    /// Restores `backup`, checks the result as a backup, and returns where its log begins and ends.
    fn restore(&self, backup: &Backup, name: &str) -> (u64, u64) {
        let dir = self.path(name);
        restore(backup, &dir, ME, &mut |_, _| {}).expect("restored");
        assert_eq!(Databases::check(&dir, &mut |_, _| {}).expect("it reads").damage, None);
        let found = open(&dir, ME, "choir").expect("it opens");
        assert_eq!(found.state.digest(), self.opened.state.digest());
        assert_eq!(found.recovered.record.map(|record| record.cluster), Some(ClusterId(7)));
        assert_eq!(found.recovered.last, backup.extent.last);
        (found.recovered.base.index.0, found.recovered.last.0)
    }
}

fn meddle(file: &Path, sql: &str) {
    Connection::open(file).and_then(|conn| conn.execute_batch(sql)).expect(sql);
}

fn check(dir: &Path) -> Result<Backup, StorageError> {
    check_backup(dir, &mut |_, _| {})
}

fn spoil_entry(index: u64) -> String {
    format!("UPDATE entries SET line = line || 'x' WHERE idx = {index}")
}

const SPOIL_STATE: &str = "UPDATE accounts SET name = 'other' WHERE id = 3";

#[test]
fn a_restored_replica_has_all_data_and_a_new_incarnation() {
    let world = World::new(Mode::Quorum);
    let NewBackup { backup, repaired, .. } = world.back_up("monday").expect("made beside its writer");
    assert_eq!((backup.replica, backup.extent.last, backup.applied), (ME, Index(LAST), Index(APPLIED)));
    assert!(backup.is_whole() && repaired.is_none() && take_suspect_entry(&world.data).is_none());
    assert_eq!(check(&backup.path).expect("sound"), backup);
    let mut incarnations = vec![world.opened.recovered.me.incarnation];
    for (name, id) in [("1", ReplicaId(1)), ("2", ReplicaId(2))] {
        let back = world.path(name);
        let index = back.join("search.db");
        fs::create_dir(&back).and_then(|()| fs::write(&index, "of another log")).expect("it is written");
        restore(&backup, &back, id, &mut |_, _| {}).expect("put back");
        assert_matches!(restore(&backup, &back, id, &mut |_, _| {}), Err(StorageError::Occupied(_)));
        assert!(!index.exists());
        let found = open(&back, id, "choir").expect("it opens");
        let recovered = found.recovered;
        assert_eq!((recovered.last, recovered.applied, recovered.me.id), (Index(LAST), Index(APPLIED), id));
        assert_eq!(found.state.digest(), world.opened.state.digest());
        assert_eq!(recovered.hard_state, HardState { term: Term(4), vote: None }, "it has voted for nobody");
        incarnations.push(recovered.me.incarnation);
    }
    // And one that was copied by hand.
    incarnations.push(LogReader::open(&backup.path).expect("it opens").owner().expect("one").member.incarnation);
    incarnations.sort_unstable();
    incarnations.dedup();
    assert_eq!(incarnations.len(), 4, "none speaks for another");
}

#[test]
fn a_backup_that_has_changed_is_refused_and_can_be_the_source_of_another() {
    let world = World::new(Mode::Quorum);
    let folder = world.back_up("monday").expect("made").backup.path;
    for name in FILES {
        let bytes = fs::read(folder.join(name)).expect("it reads");
        let mut spoilt = bytes.clone();
        spoilt[bytes.len() / 2] ^= 1;
        fs::write(folder.join(name), spoilt).expect("written");
        assert_matches!(check(&folder), Err(StorageError::BadBackup(_)));
        fs::write(folder.join(name), bytes).expect("written");
    }
    meddle(&folder.join(log::FILE), &spoil_entry(3));
    fs::write(folder.join(MANIFEST), "plainsong-backup|1|choir|1|9\n").expect("written");
    assert_matches!(check(&folder), Err(StorageError::BadBackup(_)));
    assert_matches!(check(world.root.path()), Err(StorageError::NoBackup(_)));
    let world = World { data: folder, ..world };
    assert_eq!(world.restore(&world.back_up("saved").expect("made").backup, "back"), (APPLIED, LAST));
}

#[test]
fn a_damaged_log_is_cut_at_the_state_and_keeps_the_sound_entries_after_it() {
    for (sql, from, last) in [
        (spoil_entry(2), 2, LAST),
        (spoil_entry(APPLIED), APPLIED, LAST),
        (spoil_entry(8), 8, 7),
        (spoil_entry(LAST), LAST, LAST - 1),
        ("DELETE FROM entries WHERE idx = 3".to_owned(), 3, LAST),
        ("INSERT INTO terms VALUES (2, 2); UPDATE terms SET first_idx = 3 WHERE term = 3".to_owned(), 1, LAST),
        ("INSERT INTO peer_runs VALUES (-1, 0, 0, 0)".to_owned(), 1, LAST),
    ] {
        let world = World::new(Mode::Quorum);
        let old = check(&world.unchecked_backup("old", log::FILE, &sql)).expect(&sql);
        let lost = (last < LAST).then_some(Index(LAST));
        assert_matches!(&old.damage, Some(Damage::Log { lost: found, .. }) if *found == lost, "{sql}");
        assert_eq!(old.read_repaired(|dir| LogReader::open(dir)?.first()).expect("it reads"), Index(APPLIED + 1));
        assert_eq!(world.restore(&old, "from old"), (APPLIED, last), "{sql}");

        meddle(&world.data.join(log::FILE), &sql);
        let new = world.back_up("new").expect(&sql);
        assert_eq!((new.repaired, take_suspect_entry(&world.data)), (old.damage, Some(Index(from))), "{sql}");
        assert_eq!(take_suspect_entry(&world.data), None);
        assert!(new.backup.is_cut && has_cut_log(&new.backup.path) && !has_cut_log(&old.path));
        assert_eq!(check(&new.backup.path).expect("sound"), new.backup);
        assert_eq!(world.restore(&new.backup, "from new"), (APPLIED, last), "{sql}");
    }
}

#[test]
fn a_damaged_state_is_derived_again_only_from_a_whole_log() {
    let mut world = World::new(Mode::Quorum);
    let old = check(&world.unchecked_backup("old", state::FILE, SPOIL_STATE)).expect("it can be repaired");
    assert_matches!(old.damage, Some(Damage::State { .. }));
    assert_eq!(world.restore(&old, "from old"), (0, LAST));
    meddle(&world.data.join(state::FILE), SPOIL_STATE);
    let new = world.back_up("new").expect("it is repaired");
    assert!(new.repaired.is_some() && new.backup.is_whole());
    assert_eq!(world.restore(&new.backup, "from new"), (0, LAST));
    let cut = Some(Checkpoint { index: Index(2), digest: 0 });
    world.opened.log.write(&[Batch { cut, ..Batch::default() }]).expect("written");
    assert_matches!(world.back_up("compacted"), Err(error) if error.is_state_unusable());
}

#[test]
fn what_no_replica_could_serve_from_is_no_backup() {
    for (mode, of_log, of_state) in [
        (Mode::Quorum, spoil_entry(1), ""),
        (Mode::Quorum, spoil_entry(3), SPOIL_STATE),
        (Mode::Quorum, "INSERT INTO memberships VALUES (3)".to_owned(), ""),
        (Mode::Quorum, "DELETE FROM entries WHERE idx > 3".to_owned(), ""),
        (Mode::PrimaryBackup, spoil_entry(3), ""),
    ] {
        let world = World::new(mode);
        meddle(&world.data.join(log::FILE), &of_log);
        meddle(&world.data.join(state::FILE), of_state);
        assert_matches!(world.back_up("new"), Err(error) if error.is_damage(), "{of_log}");
    }
    let mut world = World::new(Mode::Quorum);
    world.opened.log.write(&[Batch { founding: Some(FoundingState::Copied), ..Batch::default() }]).expect("written");
    assert_matches!(world.back_up("new"), Err(StorageError::NotFounded));
}

#[test]
fn whichever_byte_of_a_log_is_changed_a_backup_restores_or_is_refused() {
    let world = World::new(Mode::Quorum);
    let source = world.back_up("source").expect("taken").backup.path;
    let intact = fs::read(source.join(log::FILE)).expect("it reads");
    let used = Vec::from_iter((0..intact.len()).filter(|at| intact[*at] != 0));
    let world = World { data: source.clone(), ..world };
    let mut rng = fastrand::Rng::with_seed(1);
    let mut repaired = 0;
    for n in 0..40 {
        let mut changed = intact.clone();
        changed[rng.choice(&used).copied().expect("it has bytes")] ^= 1 << rng.u8(..8);
        fs::write(source.join(log::FILE), changed).expect("written");
        if let Ok(new) = world.back_up(&format!("backup {n}")) {
            world.restore(&new.backup, &format!("restored {n}"));
            repaired += usize::from(new.repaired.is_some());
        }
    }
    assert!(repaired > 0);
}

#[test]
fn the_furthest_backup_that_can_be_restored_is_found_and_no_other_is_read() {
    let mut world = World::new(Mode::Quorum);
    let grow = |world: &mut World, index| {
        world.opened.log.write(&[Batch { append: vec![World::entry(index)], ..Batch::default() }]).expect("written");
    };
    world.back_up("f stale").expect("taken");
    grow(&mut world, LAST + 1);
    world.back_up("a whole").expect("taken");
    world.unchecked_backup("b repairable", log::FILE, &spoil_entry(3));
    grow(&mut world, LAST + 2);
    world.unchecked_backup("c useless", log::FILE, &spoil_entry(1));
    world.unchecked_backup("d loses its end", log::FILE, &spoil_entry(LAST));
    world.back_up("plainsong-scratch-unfinished").expect("taken");
    let mut checked = Vec::new();
    let found = series::find_furthest(&series::list_all(world.root.path()), None, |path| {
        checked.extend(path.file_name().and_then(|name| name.to_str()?.chars().next()));
        check(path).ok()
    });
    assert_eq!(Vec::from_iter(found.into_iter().map(|backup| backup.path)), [world.path("a whole")]);
    assert_eq!(String::from_iter(checked), "dbac");
}

#[test]
fn a_backup_that_could_fill_the_disk_is_refused() {
    let World { root, data, opened } = World::new(Mode::Quorum);
    drop(opened);
    require_backup_space(&data, root.path()).expect("it is small");
    let log = File::options().write(true).open(data.join(log::FILE)).expect("it exists");
    let free = space_for(root.path(), 0).expect("it is measured").free;
    log.set_len(free).expect("the file system has sparse files");
    assert_matches!(require_backup_space(&data, root.path()), Err(StorageError::NoRoomForBackup { .. }));
}

#[test]
fn a_state_from_before_files_has_no_message_for_a_missing_one() {
    let world = World::new(Mode::Quorum);
    let hash = FileHash([1; 32]);
    assert_eq!(messages_with_files(&world.data, &[hash]).expect("it reads"), [(hash, Vec::new())]);
}
