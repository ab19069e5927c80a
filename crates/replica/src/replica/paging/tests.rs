//! Tests of the pager's parts: planning, bundling, the limits on pages, and the order of writes. The simulator tests them together.

use std::collections::BTreeSet;
use std::time::Duration;

use chat::pager::{BundlingPause, Incident, LeaderRecord, PageResult, RoomPaging, Schedule, Step, Urgency};
use chat::{MessageId, Name};

use super::channels::command::{CommandChannel, WaitingCommand};
use super::dispatcher::Dispatch;
use super::*;
use crate::replica::testkit::leader_with_ntfy;

const ROOM: AccountId = AccountId(500);
const NOW: Millis = Millis(1_800_000_000_000);
/// A fifth of the default `escalate`, in milliseconds.
const BUNDLING: u64 = 60_000;

fn accounts(ids: impl IntoIterator<Item = u64>) -> Vec<AccountId> {
    ids.into_iter().map(AccountId).collect()
}

fn incident(id: u64, only: Option<u64>, round: &[u64]) -> Incident {
    Incident {
        id: MessageId(id),
        room: ROOM,
        sender: AccountId(1),
        dedup: None,
        job: None,
        only: only.map(AccountId),
        last_message: MessageId(id),
        acknowledged_by: None,
        last_paged: None,
        round: accounts(round.iter().copied()),
        steps: 0,
        is_escalation_pending: false,
        timer: Some(Timer { since: NOW, millis: 0 }),
        version: id,
    }
}

fn steps(ids: &[u64]) -> Vec<Step> {
    ids.iter().map(|id| Step { incident: MessageId(*id), version: *id }).collect()
}

/// Returns the work of a room whose members are the accounts from 1 to `members`.
fn work(members: u64, rotation: &[u64], incidents: Vec<Incident>) -> DueWork {
    let paging = RoomPaging { rotation: accounts(rotation.iter().copied()), ..RoomPaging::default() };
    DueWork {
        room: Name::from_stored("#ops"),
        schedule: Schedule { paging, available: BTreeSet::from_iter(accounts(1..=members)), ..Schedule::default() },
        everyone: accounts(1..=members),
        incidents,
        snoozed: BTreeSet::new(),
        passing_hours: BTreeSet::new(),
        after_failure: BTreeSet::new(),
        urgencies: BTreeMap::new(),
        pauses: Vec::new(),
        has_departures: false,
        has_failures: false,
        has_notice: false,
        unforwarded: None,
        untold: None,
        announced: None,
        new_skips: Vec::new(),
        owner: None,
        missed: Vec::new(),
        next_due: None,
        latest_start: None,
    }
}

fn begin(dispatcher: &mut Dispatcher, room: AccountId, work: &DueWork, is_listed: bool, now: Millis) -> Dispatch {
    let plan = Plan::new(room, work, &dispatcher.begun_steps(room), is_listed, now);
    dispatcher.begin_pages(room, work, plan, is_listed, dispatcher.free_slots(is_listed), now)
}

fn begun(dispatch: Dispatch) -> Vec<(PageId, Vec<Step>)> {
    dispatch.pages.into_iter().map(|(id, request)| (id, request.steps)).collect()
}

fn end(dispatcher: &mut Dispatcher, id: PageId, end: PageEnd) -> Vec<LeaderRecord> {
    let (_, entries) = dispatcher.end_page(id, end, NOW).expect("the page is in flight");
    entries.into_iter().map(|entry| entry.record).collect()
}

#[test]
fn a_step_pages_the_first_account_that_its_round_has_not_paged() {
    let acknowledged = Incident { acknowledged_by: Some(AccountId(1)), ..incident(15, None, &[]) };
    let incidents = vec![
        incident(10, None, &[]),
        incident(11, None, &[2, 1]),
        incident(12, None, &[2, 1, 3]),
        incident(13, Some(4), &[4]),
        incident(14, Some(9), &[]),
        acknowledged,
    ];
    let plan = Plan::new(ROOM, &work(4, &[2, 1, 3], incidents), &BTreeSet::new(), false, NOW);
    let expected = [(2, steps(&[10, 12])), (3, steps(&[11])), (4, steps(&[13]))];
    assert_eq!(plan.steps, BTreeMap::from(expected.map(|(account, steps)| (AccountId(account), steps))));
    assert_eq!(plan.records, [LeaderRecord::AckExpired(steps(&[15])), LeaderRecord::Reroute(steps(&[14]))]);
}

#[test]
fn an_account_is_paged_again_only_after_the_bundling_pause_unless_the_clocks_were_set_back() {
    let mut work = work(2, &[1, 2], vec![incident(10, None, &[]), incident(11, None, &[])]);
    work.pauses =
        vec![BundlingPause { account: AccountId(1), since: NOW, urgency: Urgency::Person, has_failed: false }];
    let at = |now: u64| begin(&mut Dispatcher::default(), ROOM, &work, false, Millis(now));
    let early = at(NOW.0 + BUNDLING - 1);
    assert_eq!((early.pages, early.paused_until), (Vec::new(), Some(Millis(NOW.0 + BUNDLING))));
    assert_eq!(begun(at(NOW.0 + BUNDLING)), [(PageId(1), steps(&[10, 11]))]);
    assert_eq!(at(NOW.0 - 3_600_000).pages.len(), 1);
}

#[test]
fn a_step_for_all_is_logged_once_when_every_account_has_had_its_page() {
    let mut dispatcher = Dispatcher::default();
    let work = work(2, &[], vec![incident(10, None, &[]), incident(11, Some(2), &[])]);
    let pages = begun(begin(&mut dispatcher, ROOM, &work, false, NOW));
    assert_eq!(pages, [(PageId(1), steps(&[10])), (PageId(2), steps(&[11, 10]))], "one page has both steps");
    assert_eq!(end(&mut dispatcher, PageId(1), PageEnd::Abandoned), []);
    let paged = |records: Vec<LeaderRecord>| match &records[..] {
        [LeaderRecord::PageResult(report, steps)] => (report.account, steps.clone()),
        _ => panic!("{records:?}"),
    };
    assert_eq!(paged(end(&mut dispatcher, PageId(2), PageEnd::Sent)), (AccountId(2), steps(&[11])));
    let again = begun(begin(&mut dispatcher, ROOM, &work, false, NOW));
    assert_eq!(again, [(PageId(3), steps(&[10]))], "only the page that was not confirmed is begun again");
    assert_eq!(paged(end(&mut dispatcher, PageId(3), PageEnd::Sent)), (ROOM, steps(&[10])));
}

#[test]
fn a_step_for_all_fails_only_if_it_reaches_nobody() {
    use PageResult::{Accepted, Exited, NoContact, Partly};
    for (results, expected) in [
        ([Accepted, Accepted], Accepted),
        ([NoContact, Accepted], Partly { reached: 1, of: 2 }),
        ([NoContact, Exited(1)], Exited(1)),
    ] {
        let mut dispatcher = Dispatcher::default();
        let work = work(2, &[], vec![incident(10, None, &[])]);
        let mut records = Vec::new();
        for ((id, _), result) in begin(&mut dispatcher, ROOM, &work, true, NOW).pages.into_iter().zip(results) {
            dispatcher.page(id).expect("it has begun").report.result = result;
            records.extend(end(&mut dispatcher, id, PageEnd::Sent));
        }
        let [LeaderRecord::PageResult(report, _)] = &records[..] else { panic!("{records:?}") };
        assert_eq!((report.account, report.result), (ROOM, expected));
    }
}

#[test]
fn a_step_after_a_failed_page_waits_at_most_ten_seconds_for_bundling() {
    let mut work = work(2, &[1, 2], vec![incident(10, None, &[1])]);
    work.pauses =
        vec![BundlingPause { account: AccountId(2), since: NOW, urgency: Urgency::Person, has_failed: false }];
    work.after_failure.insert(MessageId(10));
    assert_eq!(begin(&mut Dispatcher::default(), ROOM, &work, true, NOW).paused_until, Some(Millis(NOW.0 + 10_000)));
}

#[test]
fn unlisted_rooms_cannot_take_the_slots_of_listed_ones() {
    let mut dispatcher = Dispatcher::default();
    let crowd = work(100, &[], vec![incident(10, None, &[])]);
    let mut begun = |room, is_listed| {
        let dispatch = begin(&mut dispatcher, AccountId(room), &crowd, is_listed, NOW);
        (dispatch.pages.len(), dispatch.needs_slot)
    };
    assert_eq!([501, 502, 503, 504].map(|room| begun(room, false)), [(16, false); 4]);
    assert_eq!(begun(505, false), (0, true));
    assert_eq!(begun(506, true), (16, false));
}

#[test]
fn a_page_goes_ahead_of_its_accounts_waiting_commands_and_drops_only_those_that_a_phone_has_accepted() {
    let mut commands = CommandChannel::default();
    for (id, account) in [(1, 7), (2, 8), (3, 9), (4, 7), (5, 8)] {
        let request = PageRequest {
            room: ROOM,
            room_name: Name::from_stored("#ops"),
            account: AccountId(account),
            steps: Vec::new(),
        };
        commands.wait(WaitingCommand { id: PageId(id), request, escalate: Duration::ZERO }, |id| id != PageId(2));
    }
    let order = Vec::from_iter(std::iter::from_fn(|| commands.reserve_next()).map(|page| page.id.0));
    assert_eq!(order, [4, 1, 5, 3]);
}

#[test]
fn a_room_writes_a_hundred_steps_at_a_time_and_repeats_a_refused_entry_after_a_tick() {
    let mut journal = Journal::default();
    let entry =
        |first| LeaderEntry { room: ROOM, record: LeaderRecord::Skipped(steps(&Vec::from_iter(first..first + 100))) };
    journal.push(entry(0), false);
    journal.push(entry(100), false);
    assert_eq!(journal.take(), [entry(0)]);
    journal.on_reply(entry(0), true);
    assert_eq!(journal.take(), []);
    journal.resume();
    for expected in [entry(100), entry(0)] {
        assert!(journal.is_writing(ROOM));
        assert_eq!(journal.take(), std::slice::from_ref(&expected));
        journal.on_reply(expected, false);
    }
    assert!(!journal.is_writing(ROOM));
}

#[test]
fn a_listed_room_writes_while_other_rooms_wait() {
    let mut journal = Journal::default();
    let entry =
        |room| LeaderEntry { room: AccountId(room), record: LeaderRecord::Skipped(steps(&Vec::from_iter(0..100))) };
    for room in 1..=9 {
        journal.push(entry(room), false);
    }
    assert_eq!(journal.take(), [1, 2, 3, 4].map(entry));
    journal.push(entry(10), true);
    assert_eq!(journal.take(), [entry(10)]);
}

#[test]
fn a_free_slot_goes_to_the_room_that_has_waited_longest() {
    let [busy, first, second] = [1, 2, 3].map(AccountId);
    let mut lane = Lane::default();
    lane.wait_for_slot(first);
    lane.invite(1);
    assert_eq!(lane.take_turn(busy, 1), 0, "the slot is kept for the room that was woken");
    lane.wait_for_slot(second);
    assert_eq!(lane.take_turn(busy, 2), 0, "another room is still waiting");
    assert_eq!(lane.wakeups.pop_due(NOW), Some(first));
    assert_eq!(lane.take_turn(first, 1), 1);
}

#[test]
fn no_more_rooms_are_woken_than_slots_are_free() {
    let [first, second] = [1, 2].map(AccountId);
    let mut lane = Lane::default();
    lane.wait_for_slot(first);
    lane.wait_for_slot(second);
    lane.invite(1);
    assert_eq!([lane.wakeups.pop_due(NOW), lane.wakeups.pop_due(NOW)], [Some(first), None]);
    assert_eq!(lane.take_turn(first, 1), 1);
}

#[test]
fn a_room_is_not_checked_before_it_is_due() {
    let mut lane = Lane::default();
    lane.wakeups.add(ROOM, NOW);
    let before = Millis(NOW.0 - 1);
    assert_eq!((lane.has_work_by(before), lane.wakeups.pop_due(before)), (false, None));
    assert_eq!((lane.has_work_by(NOW), lane.wakeups.pop_due(NOW)), (true, Some(ROOM)));
}

#[test]
fn the_owner_is_told_once_and_only_if_a_target_is_skipped() {
    let skip = chat::pager::Skip { target: AccountId(9), person: None, cause: chat::pager::SkipCause::Gone };
    for (new_skips, concerned, told) in
        [(vec![], vec![2], vec![2]), (vec![skip], vec![2], vec![2, 1]), (vec![skip], vec![1], vec![1])]
    {
        let work = DueWork { new_skips, owner: Some(AccountId(1)), ..work(2, &[1, 2], Vec::new()) };
        let news = chat::pager::ScheduleNews { concerned: accounts(concerned), ..Default::default() };
        assert_eq!(crate::on_call::schedule_changes::warn_of_skips(news, &work).concerned, accounts(told));
    }
}

#[test]
fn only_the_handoff_of_a_listed_room_waits_for_its_verdict() {
    for (rooms, waits) in [(&["#ops"][..], true), (&[], false)] {
        let (mut replica, _) = leader_with_ntfy(rooms);
        let mut pager = Pager::default();
        let requests = replica.requests_of(|cx| {
            pager.follow_leadership(cx);
            pager.review_duty(cx, ROOM, &mut work(2, &[1, 2], Vec::new()));
        });
        assert_eq!((matches!(requests[..], [Tag::Handoff(ROOM)]), pager.journal.is_writing(ROOM)), (waits, !waits));
    }
}
