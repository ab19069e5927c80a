//! What a draft pages, and what its kept entries do in a log that has gone its own way.

use super::*;

const CY: AccountId = AccountId(5);
const ALL: DraftScope = DraftScope { pages_open: true, pages_kept: true, has_restarted: false, is_outdated: false };

/// A replica without a majority: its draft, and what it has kept.
struct Lone {
    draft: World,
    entries: u64,
    kept: Vec<KeptEntry>,
    scope: DraftScope,
}

/// Returns a state in which cy has a phone and is on call.
fn cluster() -> World {
    let mut world = rotation();
    world.state.set_format(NEWEST_FORMAT);
    world.request("ann", "set|#ops|rotation|cy,bob");
    world.request("ann", "set|#ops|ack_timeout|10m");
    world.change_phone("add");
    world.notice();
    world
}

/// Returns a request of bob's monitor as the log has it. `request` may begin with a severity.
fn monitor(key: u64, request: &str) -> String {
    format!("bob#2|@{key}|monitor||||{request}")
}

impl Lone {
    fn of(world: &World) -> Self {
        Self { draft: world.clone(), entries: 0, kept: Vec::new(), scope: ALL }
    }

    fn now(&self) -> Millis {
        time_of(self.draft.index)
    }

    fn change(&mut self, change: DraftChange) -> Outcome {
        self.draft.index += 1;
        self.entries += 1;
        let entry =
            DraftEntry { index: FIRST_DRAFT_INDEX + self.entries, time: self.now(), quota: Quota::NONE, change };
        let Ok(drafted) = entry.apply(&mut self.draft.state);
        self.kept.extend(drafted.kept);
        drafted.outcome
    }

    fn alert(&mut self, request: &str) {
        let time = self.now().0 + 1;
        let (details, request) = request.split_at(request.find("35|").or(request.find("38|")).unwrap_or(0));
        let arrival = format!("arrival=7.{time}.{time}.{time}.0.0");
        let line = format!("{time}|{}", monitor(time, &format!("{details}{arrival}|{request}")));
        let entry = KeptEntry::parse(&line).expect("it is an entry");
        assert_eq!(entry.to_string(), line);
        self.kept.push(entry.clone());
        self.change(DraftChange::Kept(entry));
    }

    fn ask<R: Read>(&self, read: R) -> R::Answer {
        let Ok(answer) = self.scope.answer(&self.draft.state, &read.into());
        R::unpack(answer).expect("it is not refused")
    }

    fn due(&self) -> DueWork {
        let Due::Work(work) = self.ask(reads::FindDueWork { room: ROOM, now: self.now() }) else { panic!("no room") };
        *work
    }

    fn confirm(&self) -> ConfirmedPage {
        let steps = self.due().incidents.iter().map(Incident::step).collect();
        *self.ask(reads::ConfirmPage { room: ROOM, account: CY, steps, may_be_logged: false }).expect("a step is due")
    }

    /// Pages cy for all that is due, and returns what her button names.
    fn page(&mut self) -> PhonePage {
        let confirmed = self.confirm();
        let names = confirmed.summary.alone.expect("it is sent alone").names;
        let named = Vec::from_iter(names.into_iter().map(|incident| Step { incident, version: 0 }));
        let page = PhonePage::new(CY, &confirmed.phones[0], ROOM, &named, self.now());
        let steps = Vec::from_iter(confirmed.steps.iter().map(|step| format!("{}:{}", step.incident, step.version)));
        self.log(&format!("|page-result|3|5|accepted|listed|||{}|{}", confirmed.summary.urgency, steps.join(",")));
        page
    }

    fn log(&mut self, line: &str) -> String {
        self.change(DraftChange::Pager(Command::parse(line).expect("it is a command"))).to_string()
    }

    fn tap(&mut self, page: &PhonePage) -> String {
        self.log(&format!("|phone|acknowledged|{page}"))
    }

    fn replay(&self, world: &mut World) {
        world.index = world.index.max(self.draft.index + 5_000);
        for entry in &self.kept {
            world.say(&format!("|kept|{entry}"));
        }
    }
}

/// Returns the steps of each open incident, and whether it is acknowledged.
fn states(world: &World) -> Vec<(u64, bool)> {
    let Ok(incidents) = world.state.incidents(ROOM);
    incidents.iter().map(|incident| (incident.steps, incident.acknowledged_by.is_some())).collect()
}

#[test]
fn pages_and_taps_reach_their_alerts_under_other_ids_and_count_once() {
    let mut world = cluster();
    let mut lone = Lone::of(&world);
    for request in ["35|#ops||db||db is down", "35|#ops||||no key", "40|#ops|backup|fail||failed"] {
        lone.alert(request);
    }
    let page = lone.page();
    let tapped = lone.now();
    assert_eq!(lone.tap(&page), "ok|tapped|3|0");
    lone.alert("35|#ops||||no key");

    world.open("trigger|#ops|||the majority's own");
    for _ in 0..2 {
        lone.replay(&mut world);
        assert_eq!(states(&world), [(0, false), (1, true), (1, true), (1, true), (0, false)]);
    }
    let Ok(incidents) = world.state.incidents(ROOM);
    assert_eq!(incidents[1].timer, Some(Timer { since: Millis(tapped.0 + 1), millis: 600_000 }));
    world.request("bob", &format!("escalate|{}", incidents[1].id));
    assert_eq!(world.tap(&page), "ok|tapped|0|0", "the next leader reads it again");
}

#[test]
fn a_retry_and_a_tap_that_reach_the_log_first_change_nothing() {
    let mut world = cluster();
    let mut lone = Lone::of(&world);
    lone.alert("35|#ops||db||db is down");
    lone.alert("35|#ops||||no key");
    let page = lone.page();
    lone.tap(&page);
    world.wait(60);
    world.say(&monitor(1, "35|#ops||db||db is down"));
    world.say(&monitor(lone.kept[1].time().0, "35|#ops||||no key"));
    assert_eq!(world.tap(&page), "ok|tapped|0|0");
    // The tap came in time, although its page has expired by now.
    world.wait(2 * 60 * 60);
    lone.replay(&mut world);
    assert_eq!(states(&world), [(1, true), (1, true)]);
}

#[test]
fn a_tap_covers_neither_a_worse_alert_nor_the_next_outage() {
    for later in [&["severity=critical|35|#ops||db||down"][..], &["38|#ops|db", "severity=warning|35|#ops||db||down"]] {
        let mut world = cluster();
        let mut lone = Lone::of(&world);
        lone.alert("severity=warning|35|#ops||db||down");
        let page = lone.page();
        for request in later {
            lone.alert(request);
        }
        lone.tap(&page);
        lone.replay(&mut world);
        for state in [&lone.draft, &world] {
            assert!(matches!(states(state)[..], [(_, false)]), "{later:?}");
        }
    }
}

#[test]
fn a_tap_leaves_an_outage_alone_that_the_majority_has_seen_begin_since() {
    let mut world = cluster();
    let mut lone = Lone::of(&world);
    lone.alert("35|#ops||db||down");
    let page = lone.page();
    lone.tap(&page);
    world.wait(60);
    for (key, request) in (1..).zip(["35|#ops||db||down", "38|#ops|db", "35|#ops||db||down"]) {
        world.say(&monitor(key, request));
    }
    lone.replay(&mut world);
    assert_eq!(states(&world), [(0, false)]);
}

#[test]
fn an_answer_that_expired_during_the_gap_is_followed_by_its_pages() {
    let mut world = cluster();
    let id = world.open("trigger|#ops||db|down");
    world.request("bob", &format!("acknowledge|{id}"));
    let mut lone = Lone::of(&world);
    assert!(lone.due().incidents.is_empty());
    lone.draft.wait(601);
    lone.log(&format!("|ack-expired|3|{id}:{}", lone.draft.incident(id).version));
    lone.page();
    lone.replay(&mut world);
    assert_eq!(states(&world), [(1, false)]);
}

#[test]
fn the_scope_says_which_incidents_page_and_no_heartbeat_is_missed() {
    let mut world = cluster();
    world.request("bob", "heartbeat|#ops|silent|1m");
    let [open, repeated] = ["trigger|#ops|||open", "trigger|#ops||db|down"].map(|line| world.open(line));
    let mut lone = Lone::of(&world);
    lone.alert("35|#ops||db||down");
    lone.alert("35|#ops||||new");
    lone.draft.wait(120);
    let new = FIRST_DRAFT_INDEX + 2;
    for (pages_open, pages_kept, expected) in [(true, false, [open, repeated]), (false, true, [repeated, new])] {
        lone.scope = DraftScope { pages_open, pages_kept, ..ALL };
        assert_eq!(Vec::from_iter(lone.due().incidents.iter().map(|incident| incident.id.0)), expected);
        assert!(lone.due().missed.is_empty());
    }
    let steps = vec![lone.draft.incident(open).step()];
    assert_eq!(lone.ask(reads::ConfirmPage { room: ROOM, account: CY, steps, may_be_logged: false }), None);
}

#[test]
fn a_draft_counts_its_own_steps_until_an_alert_gets_worse() {
    let mut world = cluster();
    world.say(&monitor(1, "severity=warning|35|#ops||db||down"));
    world.log_result(world.index, "5|accepted|listed|");
    let mut lone = Lone::of(&world);
    for expected in 0..3 {
        lone.draft.wait(301);
        assert_eq!(lone.due().incidents[0].steps, expected);
        lone.page();
    }
    lone.alert("severity=critical|35|#ops||db||down");
    assert_eq!(lone.due().incidents[0].steps, 0);
}

#[test]
fn an_outdated_draft_shows_no_text() {
    let mut lone = Lone::of(&cluster());
    lone.alert("35|#ops||db||SECRET");
    assert!(lone.confirm().text.starts_with("SECRET (This host cannot reach the others"));
    lone.scope.is_outdated = true;
    assert!(!format!("{:?}", lone.confirm()).contains("SECRET"));
}

#[test]
fn the_outage_pages_until_it_has_reached_somebody_unless_maintenance_holds_it() {
    let outage = DraftChange::Outage(Name::from_stored("#ops"), Text::from_stored("no majority"));
    let mut world = cluster();
    let mut lone = Lone::of(&world);
    lone.change(outage.clone());
    lone.page();
    lone.draft.wait(301);
    assert!(lone.due().incidents.is_empty());
    lone.replay(&mut world);
    assert_eq!(states(&world), []);

    world.request("ann", "maintenance|#ops|2h");
    let mut lone = Lone::of(&world);
    lone.change(outage);
    assert!(lone.due().incidents.is_empty());
}

#[test]
fn a_room_is_told_how_long_the_gap_was_and_who_was_paged() {
    let mut world = cluster();
    let since = time_of(world.index).0;
    for (seconds, rest, length, paged) in
        [(45, "#ops|", "45 seconds", "nobody"), (600, "|3:5,3:2,9:1", "10 minutes", "cy, bob")]
    {
        world.wait(seconds);
        world.say(&format!("|kept|{}|gap|3|{since}|{rest}", since + 1_000 * seconds));
        let from = notice_time(Millis(since));
        assert_eq!(
            world.notice(),
            format!("For {length} from {from}, replica 3 could store no alerts. Meanwhile it paged {paged}.")
        );
    }
}

#[test]
fn only_alerts_pages_and_taps_are_kept() {
    for inner in ["bob#2|5|#ops|hi", "|forget", "|notice|3", "|phone|server|1", "|kept|1|gap|3|1||", "gap|3|1|"] {
        assert_eq!(KeptEntry::parse(&format!("1|{inner}")), None, "{inner}");
    }
}

#[test]
fn a_revocable_recovery_postpones_the_pages_of_an_older_trigger_and_resolves_nothing() {
    let mut world = cluster();
    world.wait(10);
    world.say(&monitor(1, "35|#ops||db||db is down"));
    let began = time_of(world.index).0;
    let due_after = |world: &mut World, arrived: u64| {
        world.wait(5);
        let recovery = monitor(arrived, &format!("arrival=7.{arrived}.{arrived}.{arrived}.1.0|38|#ops|db"));
        let line = format!("{arrived}|revocable|{recovery}");
        assert_eq!(KeptEntry::parse(&line).map(|entry| entry.to_string()).as_ref(), Some(&line));
        world.say(&format!("|kept|{line}"));
        let Ok(incidents) = world.state.incidents(ROOM);
        incidents[0].timer.map(|timer| timer.due().0)
    };
    assert_eq!(due_after(&mut world, began - 1_000), Some(0), "it is of an earlier outage");
    let Ok(before) = world.state.incidents(ROOM);
    assert_eq!(due_after(&mut world, began + 2_000), Some(began + 62_000));
    world.say(&format!("|page-result|3|5|accepted|listed|||error|{}:{}", before[0].id, before[0].version));
    assert_eq!(states(&world), [(0, false)], "the page that was on its way ends no step");
    assert_eq!(due_after(&mut world, began + 4_000), Some(began + 64_000), "the sender has repeated it");
    assert_eq!(due_after(&mut world, began + 3_000), Some(began + 64_000), "another host has kept an older repeat");
    world.say(&monitor(2, "38|#ops|db"));
    assert_eq!(states(&world), []);
}
