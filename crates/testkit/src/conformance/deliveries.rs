//! Conformance checks for deliveries, which only a retention needs.

use chat::{AgreedTime, Delivery, MessageId, Millis, Storage, Text};

use super::{enter, ok, range};

pub(super) fn deliveries_are_kept_in_order<S: Storage>(storage: &mut S) {
    let ann = enter(storage, 1, "ann");
    let delivery = |at, n, from, to| Delivery { at, n, time: Millis(at * 10), account: ann.id, range: range(from, to) };
    assert_eq!(ok(storage.oldest_delivery()), None);
    for one in
        [delivery(9, 1, 4, 8), delivery(7, 2, 3, 3), delivery(7, 1, 2, 2), delivery(1 << 40, 1, 9, i64::MAX as u64)]
    {
        ok(storage.insert_delivery(&one));
    }
    ok(storage.remove_account(&ann));
    ok(storage.insert_delivery(&delivery(9, 1, 6, 8)));
    ok(storage.remove_delivery(9, 2));
    for one in
        [delivery(7, 1, 2, 2), delivery(7, 2, 3, 3), delivery(9, 1, 6, 8), delivery(1 << 40, 1, 9, i64::MAX as u64)]
    {
        assert_eq!(ok(storage.oldest_delivery()), Some(one.clone()), "the least entry first");
        ok(storage.remove_delivery(one.at, one.n));
    }
    assert_eq!(ok(storage.oldest_delivery()), None);
}

pub(super) fn dates_are_those_that_were_set_last<S: Storage>(storage: &mut S) {
    let date = |upto, time| AgreedTime { time: Millis(time), upto };
    assert_eq!(ok(storage.dates()), []);
    for dates in [vec![date(3, 700), date(9, 800), date(1 << 40, 900)], vec![date(9, 50)], vec![]] {
        ok(storage.set_dates(&dates));
        assert_eq!(ok(storage.dates()), dates);
    }
}

pub(super) fn protected_ranges_are_kept<S: Storage>(storage: &mut S) {
    assert_eq!(ok(storage.protected_ranges()), []);
    let ranges = [range(0, 0), range(1, 9), range(1 << 40, i64::MAX as u64)];
    ok(storage.insert_protected_ranges(&ranges));
    assert_eq!(ok(storage.protected_ranges()), ranges);
}

pub(super) fn falls_are_found<S: Storage>(storage: &mut S) {
    let ann = enter(storage, 1, "ann");
    for (id, time) in [(10, 100), (11, 200), (12, 150), (13, 150), (20, 300), (21, 50), (22, 60)] {
        ok(storage.insert_message(MessageId(id), ann.id, ann.id, Millis(time), &Text::from_stored("x")));
    }
    let fell = |before, time| ok(storage.last_clock_regression(MessageId(before), Millis(time))).map(|id| id.0);
    assert_eq!((fell(u64::MAX, 49), fell(u64::MAX, 50), fell(u64::MAX, u64::MAX)), (None, Some(21), Some(21)));
    assert_eq!((fell(21, 149), fell(21, 150), fell(12, 150)), (None, Some(12), None));
}
