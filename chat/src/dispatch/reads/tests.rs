//! What each query answers.

use proptest::prelude::*;

use crate::dispatch::reads;
use crate::limits::QUERY_PAGE_MESSAGES;
use crate::requests::reads::batch::MessageBatch;
use crate::types::Regex;
use crate::{
    Account, AccountId, Credential, ErrCode, Feature, HistoryLines, HistoryPage, IdRange, LoggedIn, MapStorage,
    MessageId, Millis, Name, PasswordFingerprint, RenderedMessage, ShownRanges, Text, TicketHash, Undelivered,
};

use crate::prelude::*;

const BOB: AccountId = AccountId(2);

/// ann#1 and bob#2, and messages from one to the other with these ids.
fn mailbox(ids: impl IntoIterator<Item = u64>) -> MapStorage {
    let mut state = MapStorage::new();
    for (id, name) in [(1, "ann"), (2, "bob")] {
        let Ok(()) =
            state.insert_account(&Account { id: AccountId(id), name: Name::from_stored(name), password: None });
    }
    for id in ids {
        let text = Text::from_stored("x");
        let Ok(()) = state.insert_message(MessageId(id), AccountId(1), BOB, Millis(id), &text);
    }
    state
}

fn shown(backlog_to: u64, pushes_after: u64, pushed_to: u64) -> ShownRanges {
    ShownRanges {
        backlog_to: MessageId(backlog_to),
        pushes_after: MessageId(pushes_after),
        pushed_to: MessageId(pushed_to),
    }
}

fn ids(messages: &[RenderedMessage]) -> Vec<u64> {
    messages.iter().map(|message| message.id.0).collect()
}

/// Ids, left, cut.
fn deliver(
    state: &MapStorage,
    shown: ShownRanges,
    again_after: Option<u64>,
    limit: usize,
    bytes_max: usize,
) -> (Vec<u64>, u64, bool) {
    let again_after = again_after.map(MessageId);
    let query = reads::ReadUndelivered { account: BOB, shown, again_after, counts_left: true, limit, bytes_max };
    let Undelivered { messages, left, cut } = state.read(query).expect("it is allowed");
    (ids(&messages), left, cut)
}

const ALL: usize = usize::MAX;
/// `msg|10|ann|bob|1970-01-01T00:00:00.010Z|x` with its LF.
const LINE_BYTES: usize = 42;

#[test]
fn shown_messages_form_at_most_two_ranges() {
    for (shown, id, expected) in [
        (shown(0, 0, 0), 99, &[][..]),
        (shown(5, 0, 0), 99, &[(1, 5)]),
        (shown(0, 7, 9), 99, &[(8, 9)]),
        (shown(0, 7, 7), 99, &[]),
        (shown(5, 7, 9), 99, &[(1, 5), (8, 9)]),
        (shown(5, 7, 9), 8, &[(1, 5), (8, 8)]),
        (shown(5, 7, 9), 7, &[(1, 5)]),
        (shown(5, 7, 9), 3, &[(1, 3)]),
        (shown(5, 7, 9), 0, &[]),
        (shown(7, 7, 9), 99, &[(1, 9)]),
        (shown(6, 7, 9), 99, &[(1, 6), (8, 9)]),
        (shown(20, 7, 9), 99, &[(1, 20)]),
        (shown(8, 7, 9), 99, &[(1, 9)]),
        (shown(u64::MAX, u64::MAX, u64::MAX), u64::MAX, &[(1, u64::MAX)]),
    ] {
        let ranges: Vec<(u64, u64)> =
            shown.ranges_up_to(MessageId(id)).iter().map(|range| (range.from.0, range.to.0)).collect();
        assert_eq!(ranges, expected, "{shown:?} up to {id}");
    }
}

#[test]
fn automatic_deliver_skips_what_was_shown() {
    let state = mailbox([10, 20, 30, 40, 50]);
    assert_eq!(deliver(&state, shown(0, 0, 0), None, ALL, ALL), (vec![10, 20, 30, 40, 50], 0, false));
    assert_eq!(deliver(&state, shown(0, 35, 45), None, ALL, ALL), (vec![10, 20, 30, 50], 0, false));
    assert_eq!(deliver(&state, shown(10, 35, 45), None, 1, ALL), (vec![20], 2, false));
    assert_eq!(deliver(&state, shown(50, 0, 0), None, ALL, ALL), (vec![], 0, false));
    assert_eq!(deliver(&state, shown(0, 0, 0), None, 0, ALL), (vec![], 5, false));
}

#[test]
fn manual_deliver_repeats_what_was_not_acked_and_leaves_what_was_not_shown() {
    let state = mailbox([10, 20, 30, 40, 50]);
    let pushed = shown(0, 35, 45);
    assert_eq!(deliver(&state, pushed, Some(0), 2, ALL), (vec![10, 20], 2, false), "left: 30 and 50, but not 40");
    assert_eq!(deliver(&state, pushed, Some(0), ALL, ALL), (vec![10, 20, 30, 40, 50], 0, false));
    let printed = shown(50, 35, 45);
    assert_eq!(deliver(&state, printed, Some(0), 2, ALL), (vec![10, 20], 0, false), "comes again, and counts as shown");
}

#[test]
fn a_byte_limit_cuts_after_the_message_that_reaches_it() {
    let state = mailbox([10, 20, 30]);
    let none = shown(0, 0, 0);
    assert_eq!(deliver(&state, none, None, ALL, 0), (vec![10], 2, true), "at least one");
    assert_eq!(deliver(&state, none, None, ALL, LINE_BYTES), (vec![10], 2, true));
    assert_eq!(deliver(&state, none, None, ALL, LINE_BYTES + 1), (vec![10, 20], 1, true));
    assert_eq!(deliver(&state, none, None, 1, 1), (vec![10], 2, false), "the count was reached as well");
    assert_eq!(deliver(&state, shown(20, 0, 0), None, ALL, 1), (vec![30], 0, false), "nothing follows");
    assert_eq!(deliver(&state, shown(30, 0, 0), Some(10), ALL, 1), (vec![20], 0, true), "manual: more comes again");
    assert_eq!(deliver(&state, shown(30, 0, 0), Some(20), ALL, 1), (vec![30], 0, false));
}

#[test]
fn remaining_messages_are_counted_only_on_request() {
    let state = mailbox([10, 20, 30]);
    let query = |counts_left| reads::ReadUndelivered {
        account: BOB,
        shown: shown(10, 0, 0),
        again_after: None,
        counts_left,
        limit: 1,
        bytes_max: ALL,
    };
    for (counts_left, expected) in [(true, 1), (false, 0)] {
        let Undelivered { messages, left, .. } = state.read(query(counts_left)).expect("it is allowed");
        assert_eq!((ids(&messages), left), (vec![20], expected));
    }
}

#[test]
fn pages_join_without_gaps_or_repeats() {
    let many: Vec<u64> = (10..10 + 3 * QUERY_PAGE_MESSAGES as u64).collect();
    let state = mailbox(many.clone());
    assert_eq!(deliver(&state, shown(0, 0, 0), None, ALL, ALL), (many.clone(), 0, false));
    let limit = QUERY_PAGE_MESSAGES + 1;
    let left = (many.len() - limit) as u64;
    assert_eq!(deliver(&state, shown(0, 0, 0), None, limit, ALL), (many[..limit].to_vec(), left, false));
}

#[test]
fn a_byte_limit_bounds_the_reads_from_storage() {
    let state = mailbox(10..10 + 3 * QUERY_PAGE_MESSAGES as u64);
    for (bytes_max, pages, taken) in
        [(1, vec![4], 1), (10 * LINE_BYTES, vec![4, 7], 10), (100 * LINE_BYTES, vec![4, 64, 33], 100)]
    {
        let mut room = MessageBatch::new(ALL, bytes_max);
        let mut asked = Vec::new();
        let read = |after, count| {
            asked.push(count);
            state.undelivered(BOB, after, count)
        };
        let Ok(()) = room.fill(IdRange::new(MessageId(1), MessageId::MAX), read, |_| Ok(Default::default()));
        assert_eq!((asked, room.messages.len()), (pages, taken), "{bytes_max}");
    }
}

#[test]
fn a_session_that_fell_behind_is_fed_page_by_page() {
    let mut state = mailbox([10, 20, 30]);
    let Ok(_) = state.mark_delivered(BOB, IdRange::new(MessageId(10), MessageId(20)));
    for (after, limit, bytes_max, expected) in [
        (0, ALL, ALL, (vec![10, 20, 30], None)),
        (10, 1, ALL, (vec![20], Some((30, 30)))),
        (10, 2, ALL, (vec![20, 30], None)),
        (0, ALL, 1, (vec![10], Some((20, 30)))),
        (20, ALL, 1, (vec![30], None)),
        (30, ALL, ALL, (vec![], None)),
        (0, 0, ALL, (vec![], Some((10, 30)))),
    ] {
        let query = reads::ReadFeed { account: BOB, after: MessageId(after), limit, bytes_max };
        let (messages, rest) = state.read(query.clone()).expect("it is allowed");
        assert_eq!((ids(&messages), rest.map(|rest| (rest.from.0, rest.to.0))), expected, "{query:?}");
    }
}

#[test]
fn a_step_of_an_ack_ends_with_the_last_message_that_it_may_mark() {
    let state = mailbox([10, 20, 30, 40, 50, 60]);
    // 10 to 20 of the backlog, and 41 to 60 of the pushes.
    let shown = shown(20, 40, 60);
    for (to, limit, expected) in [
        (60, 1, Some(10)),
        (60, 3, Some(50)),
        (60, 4, Some(60)),
        (60, 5, None),
        (59, 4, None),
        (30, 2, Some(20)),
        (9, 1, None),
    ] {
        let query = reads::FindAckStep { account: BOB, shown, to: MessageId(to), limit };
        assert_eq!(state.read(query.clone()), Ok(expected.map(MessageId)), "{query:?}");
    }
}

#[test]
fn the_feed_returns_messages_as_protocol_lines() {
    let query = reads::ReadFeed { account: BOB, after: MessageId(0), limit: 1, bytes_max: 1 };
    let (messages, _) = mailbox([10]).read(query).expect("it is allowed");
    assert_eq!(messages[0].line, "msg|10|ann|bob|1970-01-01T00:00:00.010Z|x\n");
    assert_eq!(messages[0].line.len(), LINE_BYTES);
}

#[test]
fn an_oversized_history_returns_the_remaining_ids_for_a_later_query() {
    let mut state = mailbox([10, 20, 30, 40]);
    let page = HistoryPage::Before(MessageId(40)).into();
    let query = reads::ReadHistory { account: BOB, with: None, page, limit: 9, bytes_max: 1 };
    let Ok(Some(HistoryLines { messages, rest, noted, mailbox: Some(BOB), .. })) = state.read(query.clone()) else {
        panic!("no page")
    };
    assert_eq!(messages[0].line, "past|10|ann|bob|1970-01-01T00:00:00.010Z|x\n");
    assert_eq!((messages.len(), &rest[..]), (1, &[MessageId(20), MessageId(30)][..]));
    let query = reads::PrintMessages { account: BOB, mailbox: Some(BOB), ids: rest, noted, bytes_max: ALL };
    let Ok(Some(HistoryLines { messages, rest, mailbox: Some(BOB), .. })) = state.read(query.clone()) else {
        panic!("no page")
    };
    assert_eq!((ids(&messages), rest), (vec![20, 30], vec![]));
    let Ok(()) = state.erase(BOB, MessageId(30));
    assert_eq!(state.read(query), Ok(None), "half of it would be of another moment");
    let nobody = AccountId(77);
    let query = reads::ReadHistory { account: nobody, with: None, page, limit: 9, bytes_max: ALL };
    assert_eq!(
        state.read(query),
        Ok(Some(HistoryLines {
            about: bytes::Bytes::new(),
            messages: vec![],
            rest: vec![],
            noted: 0,
            mailbox: Some(nobody)
        }))
    );
}

#[test]
fn a_page_of_history_has_a_message_even_if_its_event_lines_fill_it() {
    let mut state = mailbox([10]);
    state.set_format(Feature::MessageFacts.format());
    let Ok(()) = state.set_fact(MessageId(10), &crate::Fact::Edited(Millis(11)), true);
    let page = HistoryPage::Before(MessageId::MAX).into();
    let query = reads::ReadHistory { account: BOB, with: None, page, limit: 9, bytes_max: 1 };
    let HistoryLines { about, messages, rest, .. } =
        state.read(query).expect("it is allowed").expect("nothing has changed");
    assert!(!about.is_empty());
    assert_eq!((ids(&messages), rest), (vec![10], vec![]));
}

#[test]
fn a_reader_who_is_mentioned_by_name_and_with_the_room_is_told_once() {
    let (from, to) = (Name::from_stored("ann"), Name::from_stored("#ops"));
    let text = Text::from_stored("@bob @all");
    let message = crate::Message { id: MessageId(10), from, to, time: Millis(10), text };
    let facts = [BOB, AccountId(3)].map(crate::Fact::Mentioned);
    let lines = message.line_with_facts(&message.to, &facts, |_| true);
    assert_eq!(String::from_utf8_lossy(&lines).matches("|mentioned|").count(), 1, "{lines:?}");
}

#[test]
fn list_shows_some_and_counts_all() {
    let mut state = MapStorage::new();
    for (id, name) in ["abe", "ann", "bob", "cyd", "dan"].into_iter().enumerate() {
        let account = Account { id: AccountId(id as u64 + 1), name: Name::from_stored(name), password: None };
        let Ok(()) = state.insert_account(&account);
    }
    for (regex, after, limit, shown, total) in [
        ("", None, ALL, "abe ann bob cyd dan", 5),
        ("", None, 2, "abe ann", 5),
        ("", Some("ann"), 1, "bob", 3),
        ("^a|d$", None, ALL, "abe ann cyd", 3),
        ("an", Some("ann"), ALL, "dan", 1),
        ("x", None, ALL, "", 0),
        ("a", None, 0, "", 3),
    ] {
        let regex = Some(regex).filter(|regex| !regex.is_empty()).map(|regex| Regex::new(regex).expect("a regex"));
        let query = reads::ListNames { regex, after: after.map(Name::from_stored), limit };
        let (names, matching) = state.read(query.clone()).expect("it is allowed");
        let names: Vec<&str> = names.iter().map(Name::as_str).collect();
        assert_eq!((names.join(" ").as_str(), matching), (shown, total), "{query:?}");
    }
}

#[test]
fn a_login_checks_the_account_id() {
    let state = mailbox([10, 20]);
    let bob = Name::from_stored("bob");
    assert_eq!(
        state.read(reads::FinishLogin {
            name: bob.clone(),
            account: BOB,
            credential: Some(Credential::Password(PasswordFingerprint::of(None)))
        }),
        Ok(LoggedIn { undelivered: 2, rooms: vec![], ticket: None })
    );
    let refused =
        |name: &Name, id, credential| state.read(reads::FinishLogin { name: name.clone(), account: id, credential });
    assert_eq!(refused(&bob, AccountId(1), None), Err(ErrCode::NoSuchUser));
    assert_eq!(refused(&Name::from_stored("eve"), BOB, None), Err(ErrCode::NoSuchUser));
    let replaced = PasswordFingerprint::of(Some(&crate::PasswordHash::from_stored("$old")));
    for credential in [Credential::Password(replaced), Credential::Ticket(TicketHash([1; 32]))] {
        assert_eq!(refused(&bob, BOB, Some(credential)), Err(ErrCode::WrongPassword), "{credential:?}");
    }
    let Ok(Some(account)) = state.read(reads::FindAccount { name: bob }) else { panic!("bob lives") };
    assert_eq!(account.id, BOB);
    assert_eq!(state.read(reads::FindAccount { name: Name::from_stored("eve") }), Ok(None));
}

proptest! {
    #[test]
    fn shown_ranges_and_gaps_agree_with_covers(a in 0u64..12, b in 0u64..12, c in 0u64..12, up_to in 0u64..14) {
        let shown = shown(a, b, c);
        let ranges = shown.ranges_up_to(MessageId(up_to));
        let gaps = shown.gaps();
        for id in (1..16).map(MessageId) {
            let covered = shown.covers(id);
            prop_assert_eq!(ranges.iter().any(|range| range.contains(id)), covered && id.0 <= up_to);
            prop_assert_eq!(gaps.iter().any(|gap| gap.contains(id)), !covered);
        }
        prop_assert!(ranges.windows(2).all(|pair| pair[0].to.0 + 1 < pair[1].from.0));
    }

    /// Automatic mode: a client that asks page after page is shown everything once, and `left` counts down to it.
    #[test]
    fn pagination_shows_every_message_once(
        present in prop::collection::btree_set(1u64..60, 0..30),
        pushes in (0u64..60, 0u64..20),
        limit in 1usize..5,
        bytes_max in 1usize..120,
    ) {
        let state = mailbox(present.iter().copied());
        let mut shown = shown(0, pushes.0, pushes.0 + pushes.1);
        let expected: Vec<u64> = present.iter().copied().filter(|id| !shown.covers(MessageId(*id))).collect();
        let mut printed = Vec::new();
        loop {
            let (ids, left, cut) = deliver(&state, shown, None, limit, bytes_max);
            prop_assert_eq!(left as usize, expected.len() - printed.len() - ids.len());
            prop_assert!(!cut || (left > 0 && ids.len() < limit));
            let Some(last) = ids.last() else { break };
            shown.backlog_to = MessageId(*last);
            printed.extend(ids);
        }
        prop_assert_eq!(printed, expected);
    }
}
