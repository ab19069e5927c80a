//! Tests of which files a replica keeps, fetches and removes.

use super::*;
use crate::replica::files::fetching::{FETCH_PAUSE, FETCHES_MAX, PART_MAX};

const ME: ReplicaId = ReplicaId(1);
const ALL: [ReplicaId; 3] = [ReplicaId(1), ReplicaId(2), ReplicaId(3)];
const NONE: Index = Index(0);

fn hash(byte: u8) -> FileHash {
    FileHash([byte; 32])
}

fn near(id: u16) -> FileSource {
    FileSource { id: ReplicaId(id), round_trip: Duration::ZERO }
}

fn session(by: FileDurability) -> FileWaiter {
    FileWaiter::Session(SessionId(7), Slot(1), by)
}

fn kept(files: &mut Files, applied: Index) -> Vec<FileWaiter> {
    files.take_satisfied(ME, applied, &ALL, 2).into_iter().map(|(waiter, ..)| waiter).collect()
}

#[test]
fn a_file_is_kept_when_a_majority_has_it_and_has_applied_enough() {
    let now = Instant::now();
    let mut files = Files::default();
    files.add_waiter(hash(1), 9, Index(5), session(FileDurability::Quorum), now);
    files.on_stored_by(ReplicaId(2), hash(1), Index(5), now);
    assert!(kept(&mut files, Index(9)).is_empty(), "it is not here itself");
    files.on_stored(hash(1), 9, now);
    assert!(kept(&mut files, Index(4)).is_empty(), "its message is not applied here");
    assert_eq!(kept(&mut files, Index(5)), [session(FileDurability::Quorum)]);
    files.add_waiter(hash(1), 9, Index(6), session(FileDurability::Quorum), now);
    files.on_stored_by(ReplicaId(2), hash(1), Index(5), now);
    files.on_stored_by(ReplicaId(9), hash(1), Index(6), now);
    assert!(kept(&mut files, Index(6)).is_empty(), "an earlier answer, and one of a non-voter");
    files.on_stored_by(ReplicaId(3), hash(1), Index(6), now);
    assert_eq!(kept(&mut files, Index(6)), [session(FileDurability::Quorum)]);
}

#[test]
fn parts_come_from_one_replica_until_it_fails_and_then_from_the_next() {
    let now = Instant::now();
    let mut files = Files::default();
    let others = [2, 3].map(near);
    files.on_disk_listed(Vec::new(), now);
    files.require(hash(1), 9, now);
    assert_eq!(files.plan_fetches(&others, false, now), [(ReplicaId(2), hash(1), 0)]);
    assert_eq!(files.on_part_received(ReplicaId(3), hash(1), 0, 4, now), None, "it was not asked");
    assert_eq!(files.on_part_received(ReplicaId(2), hash(1), 0, 4, now), Some(9));
    assert!(files.plan_fetches(&others, false, now).is_empty(), "it is being written");
    files.on_part_written(hash(1), now);
    assert_eq!(files.plan_fetches(&others, false, now), [(ReplicaId(2), hash(1), 4)]);
    let later = now + PART_MAX;
    files.record_progress(hash(1), later);
    assert_eq!(files.plan_fetches(&others, false, later), [(ReplicaId(3), hash(1), 4)], "the first one hangs");
    assert_eq!(files.on_part_received(ReplicaId(3), hash(1), 4, 0, later), None, "it has none");
    assert!(files.plan_fetches(&others, false, later).is_empty());
    let again = later + FETCH_PAUSE;
    files.record_progress(hash(1), again);
    assert_eq!(files.plan_fetches(&others, false, again).len(), 1);
    files.on_stored(hash(1), 9, again);
    assert!(files.is_idle() && files.stats().bytes == 9);
    files.on_damaged(hash(1), again);
    assert_eq!((files.stats().bytes, files.plan_fetches(&others, false, again).len()), (0, 1), "it is fetched again");
}

#[test]
fn a_file_that_is_found_damaged_while_the_disk_is_listed_is_fetched_again() {
    let now = Instant::now();
    let mut files = Files::default();
    files.on_damaged(hash(1), now);
    files.on_disk_listed(vec![(hash(1), 9), (hash(2), 5)], now);
    files.add_waiter(hash(1), 9, NONE, FileWaiter::Replica(ReplicaId(2)), now);
    assert!(kept(&mut files, NONE).is_empty(), "this replica must not say that it has the file");
    assert_eq!(files.stats().bytes, 5);
    assert_eq!(files.plan_fetches(&[near(2)], true, now), [(ReplicaId(2), hash(1), 0)]);
}

#[test]
fn the_nearest_replica_is_asked_first() {
    let now = Instant::now();
    let mut files = Files::default();
    let others = [(2, 160), (3, 20)].map(|(id, ms)| FileSource { round_trip: Duration::from_millis(ms), ..near(id) });
    files.on_disk_listed(Vec::new(), now);
    files.add_waiter(hash(1), 9, NONE, FileWaiter::Replica(ReplicaId(2)), now);
    assert_eq!(files.plan_fetches(&others, true, now), [(ReplicaId(3), hash(1), 0)]);
    files.on_part_received(ReplicaId(3), hash(1), 0, 0, now);
    assert_eq!(files.plan_fetches(&others, true, now), [(ReplicaId(2), hash(1), 0)], "the nearest one lacks it");
}

#[test]
fn a_transfer_from_far_away_continues_from_a_near_replica_when_the_holder_asks_again() {
    let now = Instant::now();
    let mut files = Files::default();
    let others = [(2, 160), (3, 20)].map(|(id, ms)| FileSource { round_trip: Duration::from_millis(ms), ..near(id) });
    let holder = FileWaiter::Replica(ReplicaId(2));
    files.on_disk_listed(Vec::new(), now);
    files.add_waiter(hash(1), 9, NONE, holder, now);
    files.plan_fetches(&others, true, now);
    files.on_part_received(ReplicaId(3), hash(1), 0, 0, now);
    files.plan_fetches(&others, true, now);
    assert_eq!(files.on_part_received(ReplicaId(2), hash(1), 0, 4, now), Some(9));
    files.on_part_written(hash(1), now);
    files.add_waiter(hash(1), 9, Index(1), holder, now);
    assert_eq!(files.plan_fetches(&others, true, now), [(ReplicaId(3), hash(1), 4)]);
}

#[test]
fn a_deferred_fetch_starts_on_a_second_request_or_after_a_delay() {
    let now = Instant::now();
    let requester = FileWaiter::Replica(ReplicaId(2));
    let mut files = Files::default();
    files.on_disk_listed(Vec::new(), now);
    for hash in [hash(1), hash(2)] {
        files.add_waiter(hash, 5_000_000, NONE, requester, now);
        files.defer_to_nearer(hash, now);
    }
    assert_eq!(files.plan_fetches(&[near(2)], true, now), []);
    files.add_waiter(hash(1), 5_000_000, Index(1), requester, now);
    assert_eq!(files.plan_fetches(&[near(2)], true, now), [(ReplicaId(2), hash(1), 0)]);
    let later = now + Duration::from_secs(5);
    files.begin_sweep_page(NONE, later);
    assert!(files.plan_fetches(&[near(2), near(3)], true, later).iter().any(|(_, asked, _)| *asked == hash(2)));
}

#[test]
fn an_awaited_file_is_fetched_before_other_missing_files() {
    let now = Instant::now();
    let mut files = Files::default();
    files.on_disk_listed(Vec::new(), now);
    for byte in 1..50 {
        files.require(hash(byte), 9, now);
    }
    files.add_waiter(hash(60), 9, NONE, FileWaiter::Replica(ReplicaId(3)), now);
    let asked = files.plan_fetches(&[2, 3].map(near), false, now);
    assert_eq!((asked.len(), asked[0]), (FETCHES_MAX, (ReplicaId(3), hash(60), 0)));
}

#[test]
fn a_few_missing_files_are_fetched_at_once() {
    let now = Instant::now();
    let mut files = Files::default();
    files.on_disk_listed(Vec::new(), now);
    for byte in 1..50 {
        files.require(hash(byte), 9, now);
    }
    assert_eq!(files.plan_fetches(&[near(2)], false, now).len(), FETCHES_MAX);
}

#[test]
fn an_unreferenced_file_is_removed_after_its_claim_expires() {
    let now = Instant::now();
    let mut files = Files::default();
    assert_eq!(files.begin_sweep_page(Index(5), now), None, "the disk has not said what it has");
    files.on_disk_listed(vec![(hash(1), 1), (hash(2), 1), (hash(3), 1)], now);
    assert_eq!(files.begin_sweep_page(Index(5), now), Some(None));
    assert!(
        files.on_page_listed(&[(hash(2), 1), (hash(4), 1)], false, now).is_empty(),
        "a message with them may be under way"
    );
    assert_eq!(files.stats().lacking, 1, "a message has this one");
    let later = now + CLAIMED_FOR;
    assert_eq!(files.begin_sweep_page(Index(5), later), Some(None), "though nothing was applied");
    let due = files.on_page_listed(&[(hash(2), 1), (hash(4), 1)], false, later);
    assert_eq!((due, files.stats().count), (vec![hash(1), hash(3)], 1));
    let last = later + SWEEP_PAUSE;
    assert_eq!(files.begin_sweep_page(Index(5), last), None, "nothing can have changed");
    assert_eq!(files.begin_sweep_page(Index(6), last), Some(None));
}

#[test]
fn a_blank_disk_has_caught_up_once_it_has_all_available_files() {
    let now = Instant::now();
    let others = [near(2)];
    let mut files = Files::default();
    files.on_disk_listed(Vec::new(), now);
    assert_eq!(files.take_behind_change(now), None, "the files are not compared yet");
    assert_eq!(files.begin_sweep_page(Index(5), now), Some(None));
    files.on_page_listed(&[(hash(1), 9), (hash(2), 9)], false, now);
    assert_eq!((files.take_behind_change(now), files.is_initial_fetch()), (None, true));
    files.on_stored(hash(1), 9, now);
    files.plan_fetches(&others, true, now);
    files.on_part_received(ReplicaId(2), hash(2), 0, 0, now);
    files.plan_fetches(&others, true, now);
    assert_eq!(files.take_behind_change(now), Some(false), "no replica has the other one");
    files.require(hash(3), 9, now);
    assert_eq!((files.take_behind_change(now), files.take_behind_change(now + BEHIND_AFTER)), (None, Some(true)));
    files.require(hash(4), 9, now + BEHIND_AFTER);
    files.on_stored(hash(3), 9, now + BEHIND_AFTER);
    assert_eq!(files.take_behind_change(now + BEHIND_AFTER), Some(false), "uploads go on, but each arrives soon");
}

#[test]
fn a_file_whose_length_has_changed_on_the_disk_is_fetched_again() {
    let now = Instant::now();
    let mut files = Files::default();
    files.on_disk_listed(vec![(hash(1), 4)], now);
    files.begin_sweep_page(Index(5), now);
    files.on_page_listed(&[(hash(1), 9)], false, now);
    assert_eq!(files.stats(), FileStats { count: 0, bytes: 0, lacking: 1, lacking_bytes: 9, lost: 0 });
    files.plan_fetches(&[near(2)], false, now);
    assert_eq!(files.on_part_received(ReplicaId(2), hash(1), 0, 9, now), Some(9));
}

#[test]
fn a_confirmation_is_void_after_its_link_ends() {
    let now = Instant::now();
    let mut files = Files::default();
    files.on_stored(hash(1), 9, now);
    files.add_waiter(hash(1), 9, NONE, session(FileDurability::Quorum), now);
    files.on_stored_by(ReplicaId(2), hash(1), NONE, now);
    files.on_link_down(ReplicaId(2));
    assert!(kept(&mut files, NONE).is_empty());
    assert_eq!(files.open_store_requests(), [(hash(1), 9, NONE)], "it is asked again");
}

#[test]
fn progress_on_other_files_extends_a_requests_timeout() {
    let now = Instant::now();
    let timeout = Duration::from_secs(3);
    let mut files = Files::default();
    files.add_waiter(hash(1), 9, NONE, session(FileDurability::Quorum), now);
    files.record_progress(hash(2), now + timeout / 2);
    assert!(files.expire(now + timeout, timeout).is_empty());
    assert_eq!(files.expire(now + timeout * 2, timeout).len(), 1);
}

/// Only a few are fetched at a time, so the turn of a file can come late.
#[test]
fn an_awaited_file_is_kept_while_others_are_being_fetched() {
    let start = Instant::now();
    let waiters = [session(FileDurability::Quorum), FileWaiter::Replica(ReplicaId(3))];
    for (waiter, held) in waiters.into_iter().zip([vec![(hash(1), 9)], Vec::new()]) {
        let mut files = Files::default();
        files.on_disk_listed(held, start);
        files.add_waiter(hash(1), 9, NONE, waiter, start);
        for part in 1..10 {
            let now = start + part * CLAIMED_FOR / 4;
            files.record_progress(hash(2), now);
            assert!(files.begin_sweep_page(Index(5), now).is_some());
            assert_eq!(files.on_page_listed(&[], false, now), [], "{waiter:?}, part {part}");
        }
        let later = start + CLAIMED_FOR * 4;
        assert!(files.begin_sweep_page(Index(5), later).is_some());
        assert_eq!(files.on_page_listed(&[], false, later), [hash(1)], "nothing goes on");
    }
}

#[test]
fn a_file_that_was_cut_short_on_the_disk_counts_once_when_a_client_sends_it_again() {
    let now = Instant::now();
    let mut files = Files::default();
    files.on_disk_listed(vec![(hash(1), 4)], now);
    files.on_stored(hash(1), 9, now);
    assert_eq!(files.stats(), FileStats { count: 1, bytes: 9, lacking: 0, lacking_bytes: 0, lost: 0 });
}

/// This check runs on every tick.
#[test]
fn checking_for_a_due_sweep_is_fast_with_many_files() {
    let now = Instant::now();
    let mut files = Files::default();
    let hash = |n: u32| FileHash(std::array::from_fn(|at| n.to_be_bytes()[at % 4]));
    files.on_disk_listed((0..50_000).map(|n| (hash(n), 9)).collect(), now);
    files.begin_sweep_page(Index(5), now);
    let look = |_| {
        let begun = Instant::now();
        assert_eq!(files.begin_sweep_page(Index(5), now), None, "one is under way");
        begun.elapsed()
    };
    let fastest = (0..9).map(look).min().expect("nine");
    assert!(fastest < Duration::from_micros(100), "{fastest:?}");
}

/// Returns a table that lacks one file, and has asked replica 2 for it.
fn fetching_from_second(now: Instant) -> Files {
    let mut files = Files::default();
    files.on_disk_listed(Vec::new(), now);
    files.require(hash(1), 9, now);
    assert_eq!(files.plan_fetches(&[2, 3].map(near), true, now), [(ReplicaId(2), hash(1), 0)]);
    files
}

#[test]
fn a_fetch_moves_to_another_replica_at_once_when_the_link_to_its_source_breaks() {
    let now = Instant::now();
    let mut files = fetching_from_second(now);
    files.on_link_down(ReplicaId(3));
    assert_eq!(files.plan_fetches(&[near(2)], false, now), [], "the open request is still valid");
    files.on_link_down(ReplicaId(2));
    assert_eq!(files.plan_fetches(&[near(3)], false, now), [(ReplicaId(3), hash(1), 0)]);
}

#[test]
fn fetching_pauses_after_a_write_to_a_full_disk() {
    let now = Instant::now();
    let mut files = fetching_from_second(now);
    files.on_part_received(ReplicaId(2), hash(1), 0, 4, now);
    files.on_write_failed(hash(1), true, now);
    assert_eq!(files.plan_fetches(&[near(2)], true, now), []);
    let later = now + Duration::from_secs(60);
    files.begin_sweep_page(NONE, later);
    assert_eq!(files.plan_fetches(&[near(2)], true, later), [(ReplicaId(2), hash(1), 0)]);
}

#[test]
fn a_file_counts_as_lost_only_when_every_replica_has_been_asked() {
    for (are_all_linked, lost) in [(false, 0), (true, 1)] {
        let now = Instant::now();
        let mut files = fetching_from_second(now);
        files.on_part_received(ReplicaId(2), hash(1), 0, 0, now);
        assert_eq!(files.plan_fetches(&[near(2)], are_all_linked, now), []);
        files.on_page_listed(&[(hash(1), 9)], false, now);
        assert_eq!(files.stats().lost, lost);
    }
}

/// Returns a table in which all other replicas were asked for a file in vain.
fn asked_in_vain(now: Instant) -> Files {
    let mut files = fetching_from_second(now);
    files.on_part_received(ReplicaId(2), hash(1), 0, 0, now);
    assert_eq!(files.plan_fetches(&[near(2)], true, now), []);
    files
}

/// A replica that catches up asks for the files of messages that were erased long ago.
#[test]
fn a_file_counts_as_lost_only_while_a_message_has_it() {
    let now = Instant::now();
    let mut files = asked_in_vain(now);
    assert_eq!(files.stats().lost, 0, "no sweep has found its message yet");
    files.on_page_listed(&[(hash(1), 9)], false, now);
    assert_eq!(files.stats().lost, 1);
    files.on_page_listed(&[], false, now);
    assert_eq!((files.stats().lost, files.stats().lacking), (0, 1), "the alarm ends before the claim does");
}

/// A replica that has replayed its log still lists the files of a deleted room, which the others have removed.
#[test]
fn no_file_counts_as_lost_during_a_purge_and_a_sweep_follows_without_a_new_entry() {
    let now = Instant::now();
    let mut files = asked_in_vain(now);
    assert_eq!(files.begin_sweep_page(NONE, now), Some(None));
    files.on_page_listed(&[(hash(1), 9)], true, now);
    assert_eq!(files.stats().lost, 0);
    assert_eq!(files.begin_sweep_page(NONE, now + SWEEP_PAUSE), Some(None));
}

#[test]
fn a_lost_file_is_fetched_as_soon_as_another_replica_has_it_again() {
    let now = Instant::now();
    let mut files = asked_in_vain(now);
    files.on_stored_by(ReplicaId(2), hash(1), NONE, now);
    assert_eq!(files.plan_fetches(&[near(2)], true, now), [(ReplicaId(2), hash(1), 0)]);
}

#[test]
fn a_replica_remembers_that_it_lacks_a_file_until_the_file_is_stored() {
    let now = Instant::now();
    let later = now + BEHIND_AFTER;
    let mut files = fetching_from_second(now);
    assert!(files.is_lacking(hash(1)) && !files.is_lacking(hash(2)));
    assert_eq!(files.take_behind_change(later), Some(true));
    assert_eq!(files.reported_behind(), Some(true), "a replica that links later is told so too");
    files.on_stored(hash(1), 9, later);
    assert!(!files.is_lacking(hash(1)));
}
