//! Random on-call requests have the same outcomes, effects and answers in SQLite as in memory.

use std::collections::BTreeSet;

use chat::pager::{
    Handoff, Hold, HoldReason, IncidentScope, LeaderEntry, LeaderRecord, PageReport, PageResult, PagingWay,
};
use chat::{Answer, Request, requests};

use super::*;

/// The accounts, which the first entries create, so that the id of each is its position plus 2.
const ACCOUNTS: [&str; 3] = ["ann", "bob", "zoë"];
const QUOTA: Quota = Quota { retention: Some(60), paging_min_seconds: Some(2), ..Quota::NONE };

fn now(model: &MapMachine) -> Millis {
    Millis(1_700_000_000_000 + model.applied().0 * 500)
}

fn room_id(model: &MapMachine, room: &str) -> Option<AccountId> {
    let Ok(id) = model.chat().account_id(&name(room));
    id
}

/// Returns a request as a client could type it.
fn random_request(rng: &mut Rng, model: &MapMachine) -> String {
    let room = ROOMS[rng.usize(..2)];
    let account = ACCOUNTS[rng.usize(..3)];
    let id = model.applied().0.saturating_sub(rng.u64(..25));
    let duration = ["1s", "2s", "07s", "1h"][rng.usize(..4)];
    let job = ["a", "b"][rng.usize(..2)];
    let dedup = ["", "x", "é"][rng.usize(..3)];
    match rng.u8(..53) {
        46 | 47 => format!("absence|{}|{duration}", ["", "2027-01-01"][rng.usize(..2)]),
        48 => format!("absence|remove|{id}"),
        49 => format!("swap|{room}|{account}||{duration}|ann|2027-01-01|1h"),
        50 => format!("maintenance|{room}|2023-11-14T22:14Z|{}", [duration, "0", "2d"][rng.usize(..3)]),
        51 => format!("set|{room}|hours|mon 9-17; tue 22-6[UTC]"),
        52 => "schedule|key|remove".to_owned(),
        42 => format!("escalate|{id}|{account}"),
        43 => format!("acknowledge|{id}|{id}|seen"),
        44 | 45 => format!("acknowledge|{id},{},{}|{duration}|flaps", id + 1, id + 2),
        0..5 => format!("join|{room}"),
        5 => format!("leave|{room}"),
        6 if rng.u8(..4) == 0 => format!("end|{room}"),
        7 => format!("set|{room}|rotation|{account}|{duration}|2027-01-04T09:00[UTC]"),
        8 => format!("set|{room}|rotation|{}", ["", "zoë,ann"][rng.usize(..2)]),
        9 => format!("set|{room}|escalate|{duration}"),
        10 => format!("set|{room}|ack_timeout|{}", [duration, "0"][rng.usize(..2)]),
        11 => format!("override|{room}|{account}"),
        12 => format!(
            "override|{room}|{account}|{}|{}",
            ["", "2027-01-01"][rng.usize(..2)],
            [duration, "2028-01-01"][rng.usize(..2)]
        ),
        13..16 => format!("acknowledge|{id}|{}", [duration, ""][rng.usize(..2)]),
        16 => format!("acknowledge|{room}|{dedup}"),
        17..20 => format!("escalate|{id}"),
        20 => format!("resolve|{id}"),
        21 => format!("{}|{id},{},{}", ["acknowledge", "resolve"][rng.usize(..2)], id + 1, id + 2),
        22 => format!("resolve|{room}|x"),
        23..25 => format!("unsend|{id}"),
        25..31 => format!("heartbeat|{room}|{job}|{}", [duration, "", "0", "fail", "fail|@bob a|b"][rng.usize(..5)]),
        40 => format!("maintenance|{room}|{}", [duration, "0", "1d"][rng.usize(..3)]),
        41 => format!("set|{room}|hours|{}", ["", "fri-mon 22-6[UTC]"][rng.usize(..2)]),
        _ => format!("trigger|{room}|{}|{dedup}|@ann text|{}", ["", account][rng.usize(..2)], rng.u8(..2)),
    }
}

/// Returns an entry that a leader could write for one of a room's timers, whether it is due or not.
fn random_leader_entry(rng: &mut Rng, model: &MapMachine) -> Option<LeaderEntry> {
    let room = room_id(model, ROOMS[rng.usize(..2)])?;
    let Ok(incidents) = model.chat().incidents(room);
    let Ok(heartbeats) = model.chat().job_heartbeats(room);
    let steps = Some(incidents.iter().filter(|_| rng.bool()).map(|one| one.step()).collect::<Vec<_>>());
    let steps = steps.filter(|steps| !steps.is_empty());
    let Ok(duty) = model.chat().duty(room);
    let record = match rng.u8(..24) {
        20 => LeaderRecord::Told(duty.announced.notices.first()?.id),
        21 => LeaderRecord::Planned(duty.planned.first()?.since),
        0 => LeaderRecord::RestartTimers,
        1 => LeaderRecord::Skipped(steps?),
        2 => LeaderRecord::AckExpired(steps?),
        3 => LeaderRecord::Paged(room, steps?),
        4 | 5 => rng.choice(&heartbeats).map(|one| LeaderRecord::Missed(one.name.clone(), one.version))?,
        6 => LeaderRecord::Reroute(steps?),
        7 | 8 => LeaderRecord::Notice,
        9..14 => {
            let result =
                [PageResult::Accepted, PageResult::Exited(3), PageResult::NoDevice, PageResult::Nobody][rng.usize(..4)];
            let order = (2..rng.u64(2..6)).map(AccountId).collect();
            let report = PageReport {
                urgency: Some(chat::pager::Urgency::Warning),
                account: AccountId(rng.u64(2..5)),
                result,
                is_listed: rng.bool(),
                is_online: rng.bool(),
                order,
            };
            if report.result.is_accepted() && rng.bool() {
                LeaderRecord::Retried(report.account, report.result, steps?)
            } else {
                LeaderRecord::PageResult(report, steps?)
            }
        }
        14 if rng.bool() => LeaderRecord::Snoozed(steps?),
        14 => LeaderRecord::Hold(duty.hold_version, None),
        15 => LeaderRecord::Hold(duty.hold_version, Some(Hold { reason: HoldReason::Hours, until: now(model) })),
        16 => LeaderRecord::Forwarded(duty.notice),
        17 | 22 | 23 => LeaderRecord::Handoff(Handoff {
            version: duty.handoff_version,
            account: rng.bool().then(|| AccountId(rng.u64(2..5))),
            ways: PagingWay::ALL[..rng.usize(..3)].to_vec(),
            until: None,
            warning: chat::Text::new("a|b").ok().filter(|_| rng.bool()),
            news: rng.bool().then(|| chat::pager::ScheduleNews {
                backup: rng.bool().then(|| AccountId(rng.u64(2..5))),
                concerned: (2..rng.u64(2..6)).map(AccountId).collect(),
                text: chat::Text::new("a, b").ok().filter(|_| rng.bool()),
            }),
        }),
        _ => LeaderRecord::Paged(AccountId(rng.u64(2..5)), steps?),
    };
    Some(LeaderEntry { room, record })
}

fn page_record(room: AccountId, first: u64, expires: Millis) -> chat::pager::PageRecord {
    chat::pager::PageRecord::of_incidents(room, vec![MessageId(first), MessageId(9)], expires)
}

fn random_command(rng: &mut Rng, model: &MapMachine) -> Command {
    let applied = model.applied().0;
    if let Some(account) = ACCOUNTS.get(applied as usize - 1) {
        return Command::Create { name: name(account), password: None };
    }
    if rng.u8(..20) == 0 {
        return Command::Expire(AgreedTime { time: now(model), upto: applied });
    }
    if let Some(entry) = random_leader_entry(rng, model).filter(|_| rng.u8(..3) == 0) {
        return Command::Paging(entry);
    }
    if let Some(room) = room_id(model, ROOMS[0]).filter(|_| rng.u8(..25) == 0) {
        let record = page_record(room, rng.u64(..3), Millis(now(model).0 + rng.u64(..60_000)));
        return Command::Phone(Box::new(chat::pager::PhoneEntry::Covers(record)));
    }
    let line = random_request(rng, model);
    let list = format!("firing={}\ttitle=é|{applied}\tunlisted={}\t", rng.u8(..4), rng.u8(1..3));
    let time = rng.u64(..=now(model).0);
    let arrival = format!("{}.{time}.{time}.{time}.{}.{}", rng.u8(..3), rng.u8(..2), rng.u8(..2));
    let hook = if applied.is_multiple_of(2) { "hook|" } else { "" };
    let from_monitor = format!(
        "monitor|{}|{}|1h|{hook}severity=p{}|arrival={arrival}|alerts={}:{list}|{line}",
        rng.u8(..3),
        rng.u8(..3),
        applied % 3,
        list.len()
    );
    let parsed = requests::parse_from_monitor(&from_monitor, true).filter(|_| rng.bool());
    let Ok(Request::Change(change)) = parsed.unwrap_or_else(|| requests::parse(&line, true)).request else {
        panic!("{line} is a change")
    };
    let at = rng.usize(..3);
    let principal = Principal { name: name(ACCOUNTS[at]), id: AccountId(at as u64 + 2) };
    Command::Change { principal, key: None, change }
}

fn compare_paging(model: &MapMachine, state: &StateStore) {
    let same = |query: Query| -> Answer {
        let Ok(expected) = chat::answer(model.chat(), &query);
        assert_eq!(chat::answer(state, &query).expect("the state answers"), expected, "{query:?}");
        expected
    };
    let account = AccountId(2);
    let look_back = |wanted| same(reads::PrintLookBack { account, wanted, limit: 5, bytes_max: 9_999 }.into());
    same(reads::ListPagingRooms { after: AccountId(0), limit: 9, names: ROOMS.map(name).into() }.into());
    for room in ROOMS.iter().filter_map(|room| model.chat().account_id(&name(room)).ok()?) {
        same(reads::FindUnreached { room, method: chat::pager::ContactMethod::Ntfy }.into());
    }
    same(reads::SelectIncidents { account, scope: IncidentScope::All }.into());
    same(reads::ReadReadiness { rooms: Vec::new(), now: now(model) }.into());
    same(reads::ReadReadiness { rooms: ROOMS.map(name).into(), now: now(model) }.into());
    let ids = (0..=model.applied().0).chain([u64::MAX]).map(MessageId).collect();
    same(reads::PrintIncidents { account, ids, with_details: true, bytes_max: 400 }.into());
    for id in (0..=model.applied().0).map(MessageId) {
        look_back(chat::pager::LookBack::Timeline(id));
        same(reads::PrintCards { account, ids: vec![id], bytes_max: 400 }.into());
        assert_eq!(state.incident_record(id).ok(), model.chat().incident_record(id).ok());
    }
    for room in &ROOMS[..2] {
        same(reads::ReadSchedule { account, room: name(room) }.into());
        same(reads::ListOwnPagingRooms { account }.into());
        let before = chat::pager::IncidentPosition { time: Millis(now(model).0 - 5_000), id: MessageId(0) };
        look_back(chat::pager::LookBack::Resolved { room: name(room), from: Millis(before.time.0 - 70_000), before });
        same(reads::ListJobHeartbeats { account, room: name(room) }.into());
        let page = HistoryPage::Before(HistoryPosition::Id(MessageId(u64::MAX)));
        same(reads::ReadHistory { account, with: Some(name(room)), page, limit: 99, bytes_max: usize::MAX }.into());
        let Some(room) = room_id(model, room) else { continue };
        assert_eq!(state.incidents(room).ok(), model.chat().incidents(room).ok());
        assert_eq!(state.paging_condition(room).ok(), model.chat().paging_condition(room).ok());
        for digest in (0..3).map(|first| page_record(room, first, Millis(0)).digest) {
            assert_eq!(state.page_record(room, digest).ok(), model.chat().page_record(room, digest).ok());
        }
        for now in [Millis(0), now(model), Millis(u64::MAX)] {
            same(reads::FindDueWork { room, now }.into());
        }
    }
}

#[test]
#[ignore = "slow"]
fn random_on_call_requests_give_the_same_state_as_in_memory() {
    let mut events = BTreeSet::new();
    for seed in 0..12 {
        let mut rng = Rng::with_seed(seed);
        let dir = dir();
        let mut model = MapMachine::new();
        let mut state = open(dir.path());
        for index in 1..=500 {
            let body = if index == 1 {
                let format = Formats::RELEASED.newest;
                Body::Founding(Founding { cluster: ClusterId(7), mode: Mode::Quorum, members: vec![ME], format })
            } else {
                let command = random_command(&mut rng, &model);
                assert_eq!(Command::parse(&command.to_string()).as_ref(), Some(&command));
                let payload = payload::encode(Origin { member: ME, boot: Boot(1), n: index - 1 }, &command.to_string());
                Body::Command(payload::stamp(&payload, QUOTA, |_| false))
            };
            // Now and then the clocks are set back.
            let time = now(&model).0 - rng.u64(..20) / 19 * 9_000;
            let entry = Entry { index: Index(index), term: Term(1), time, body };
            let mut effects = Vec::new();
            let Ok(_) = apply(&mut model.clone(), &entry, &mut effects);
            for effect in effects {
                if let Effect::Event(event) = effect {
                    events.insert(event.what.as_str());
                }
            }
            state.begin().expect("it begins");
            apply_both(&mut model, &mut state, &entry);
            if let Some(room) = room_id(&model, ROOMS[0]).filter(|_| index % 150 == 0) {
                let Ok(()) = model.chat_mut().trim_incident_records(room, 3);
                state.trim_incident_records(room, 3).expect("it trims");
            }
            state.commit().expect("it commits");
            if index % 100 == 0 {
                drop(state);
                state = open(dir.path());
            }
            if index % 10 == 0 {
                compare_paging(&model, &state);
            }
        }
        settle(&mut state);
        for table in ["incident_archives", "archived_events", "resolved_incidents"] {
            let sql = format!("SELECT count(*) FROM {table} WHERE message NOT IN (SELECT id FROM messages)");
            assert_eq!(state.conn.query_row(&sql, [], |row| row.get(0)), Ok(0), "{table} is deleted with its message");
        }
        for table in ["paging_rooms", "incidents", "job_heartbeats", "incident_records", "paging_conditions", "duties"]
        {
            let sql = format!("SELECT count(*) FROM {table} WHERE room NOT IN (SELECT id FROM rooms)");
            assert_eq!(state.conn.query_row(&sql, [], |row| row.get(0)), Ok(0), "{table} is purged with its room");
        }
    }
    for event in ["oncall", "paged", "page_result", "acknowledged", "escalated", "resolved", "expired"] {
        assert!(events.contains(event), "no entry caused the event {event}");
    }
}
