//! What one replica decides about its turn. The simulator tests whole clusters.

use std::time::Duration;

use chat::{ForgetRecord, MessageId, Millis};

use super::schedule::ForgetSchedule;
use super::*;
use crate::machine::Formats;
use crate::replica::events::{Event, StopReason};
use crate::replica::tasks::LeaderTask as _;
use crate::replica::testkit::{leader, run_until_idle};
use crate::replica::{FailedTurns, Now, Replica};

const ENOUGH: FreeSpace = FreeSpace { needed: 1, free: 1 };

/// Returns the only replica of a cluster, which has applied a `forget` entry.
fn replica_that_must_forget(failures: Option<FailedTurns>) -> (Replica, Now) {
    let (mut replica, now) = leader(Formats::RELEASED);
    replica.forgetting = Forgetting::new(&ForgetSettings { failures, ..ForgetSettings::default() }, now.at);
    replica.forgetting.on_applied(&[Effect::Forget { at: MessageId(2), time: Millis(now.wall) }]);
    (replica, now)
}

/// Lets `seconds` pass on a disk with this room, and returns why the replica stopped, if it did.
fn stop_within(replica: &mut Replica, now: &mut Now, seconds: u64, space: FreeSpace) -> Option<StopReason> {
    for _ in 0..4 * seconds {
        now.at += Duration::from_millis(250);
        for action in run_until_idle(replica, *now).1 {
            match action {
                Action::Transfer(TransferJob::MeasureSpace) => replica.handle(*now, Event::SpaceMeasured(space)),
                Action::End(reason) => return Some(reason),
                _ => {}
            }
        }
    }
    None
}

#[test]
fn a_turn_waits_until_the_disk_has_room() {
    let (mut replica, mut now) = replica_that_must_forget(None);
    assert_eq!(stop_within(&mut replica, &mut now, 20, FreeSpace { free: 0, ..ENOUGH }), None);
    assert_eq!(stop_within(&mut replica, &mut now, 7, ENOUGH), Some(StopReason::Forget));
}

#[test]
fn the_pause_after_a_failed_turn_doubles() {
    let (mut replica, mut now) = replica_that_must_forget(Some(FailedTurns { count: 3, reason: "a reader".into() }));
    assert_eq!(stop_within(&mut replica, &mut now, 39, ENOUGH), None);
    assert_eq!(stop_within(&mut replica, &mut now, 3, ENOUGH), Some(StopReason::Forget));
}

#[test]
fn a_replica_that_is_asked_to_stop_while_its_turn_begins_does_not_restart() {
    let (mut replica, mut now) = replica_that_must_forget(None);
    replica.shutdown.begin_turn_to_forget(&mut replica.cx);
    replica.handle(now, Event::Stop(chat::ByeCode::Draining));
    assert_eq!(stop_within(&mut replica, &mut now, 2, ENOUGH), Some(StopReason::Stopped));
}

#[test]
fn a_grant_counts_only_for_the_last_request_and_not_for_long() {
    let (mut replica, now) = leader(Formats::RELEASED);
    let cx = &mut replica.cx;
    let mut own = OwnTurn::new(Index(0), None, now.at);
    own.on_space_measured(ENOUGH, now.at);
    let number = own.take_request_due(cx).expect("the first request is due");
    assert!(own.is_grant_valid(cx, number) && !own.is_grant_valid(cx, number + 1));
    cx.now.at += Duration::from_secs(1);
    assert!(!own.is_grant_valid(cx, number));
}

#[test]
fn the_schedule_counts_from_the_last_entry_or_the_founding() {
    const DAY: u64 = 24 * 60 * 60 * 1_000;
    let is_due = |requested: Option<u64>, founded_at, now| {
        let requested = requested.map(|time| ForgetRecord { index: 9, time: Millis(time) });
        let interval = Some(Duration::from_millis(30 * DAY));
        ForgetSchedule::new(&ForgetSettings { interval, requested, founded_at, ..ForgetSettings::default() })
            .is_due(now)
    };
    assert_eq!([30 * DAY, 31 * DAY].map(|now| is_due(None, Some(DAY), now)), [false, true]);
    assert_eq!([39 * DAY, 40 * DAY].map(|now| is_due(Some(10 * DAY), Some(DAY), now)), [false, true]);
    assert_eq!(
        [79 * DAY, 80 * DAY].map(|now| is_due(Some(DAY), Some(50 * DAY), now)),
        [false, true],
        "after a restore"
    );
    let interval = Some(Duration::from_millis(30 * DAY));
    let mut restored = ForgetSchedule::new(&ForgetSettings { interval, ..ForgetSettings::default() });
    restored.on_applied(&Effect::Recovered { at: MessageId(9), time: Millis(50 * DAY) }, Instant::now());
    assert!(!restored.is_due(51 * DAY));
    assert!(is_due(None, None, DAY), "the founding is not known");
    assert!(is_due(Some(900 * DAY), Some(DAY), 2 * DAY), "the last entry has the time of a wrong clock");
    assert!(!ForgetSchedule::new(&ForgetSettings::default()).is_due(900 * DAY));
}
