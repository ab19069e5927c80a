//! Directed tests of paging: one for each failure that docs/reference/pager.md lists, and for the limits. All checkers run in them too.

mod attempts;
mod cluster_watch;
mod copies;
mod duty;
mod floods;
mod keys;
mod outages;
mod phone_tests;
mod phones;
mod targets;
mod verdicts;
mod visibility;
mod waiting;

use chat::Quota;
use plainsong_consensus::Mode;
use plainsong_replica::machine::{FLOOR, Formats, MachineStorage as _};

use super::OnCall;
use crate::scenario::Scenario;
use crate::tier::runs;
use crate::trace::Trace;
use crate::world::{MS, SECOND, Time, World};

/// The members of `#ops`, in on-call order.
const TEAM: [&str; 3] = ["anna", "bob", "carol"];
/// The time between two steps, unless a test sets another.
const ESCALATE: Time = 5 * SECOND;
/// How long a command or a push takes.
const DELIVERY_TIME: Time = 200 * MS;
/// How late a page may be if the leader stays the same.
const LATENESS_MAX: Time = 400 * MS;
/// How late a page may be if a leader has to be elected first.
const ELECTION_LATENESS_MAX: Time = 1_500 * MS;
const MINUTE: Time = 60 * SECOND;
const HOUR_MS: i64 = 3_600_000;

fn scenario() -> Scenario {
    let on_call = OnCall {
        delivery_time: DELIVERY_TIME..DELIVERY_TIME + 1,
        is_unreliable: false,
        clock_spread: 1,
        has_faults: false,
        has_senders: false,
        has_command: true,
        has_phones: false,
        unconfigured: Vec::new(),
        without_contact: None,
    };
    Scenario { on_call: Some(on_call), think_max: 10 * SECOND, pushes: true, ..Scenario::plain(SECOND) }
}

/// Starts a cluster in which these accounts are members of `#ops`. The first one owns it, and is logged in at a follower.
fn start_cluster(seed: u64, scenario: Scenario, members: &[&str]) -> World {
    let mut world = World::new(seed, Some(scenario), Trace::off());
    world.clients_enabled = false;
    world.set_all_clocks(world.scenario.clock_off);
    for host in &mut world.hosts {
        host.quota = Quota { paging_min_seconds: Some(1), ..Quota::NONE };
    }
    world.run_for(2 * SECOND);
    world.await_condition(MINUTE, |world| world.leader().is_some());
    for name in members.iter().chain(&members[..1]) {
        world.log_terminal_in(0, world.follower(), name);
        world.request("join|#ops");
    }
    world
}

/// Starts a cluster in which `#ops` pages the team in a fixed order.
fn start_team(seed: u64, scenario: Scenario) -> World {
    let mut world = start_cluster(seed, scenario, &TEAM);
    world.request("set|#ops|rotation|anna,bob,carol");
    world.request("set|#ops|escalate|5s");
    world
}

/// Starts the team with the default of five minutes between steps, and with the terminal at the leader.
fn start_slow_team(seed: u64, scenario: Scenario) -> World {
    let mut world = start_team(seed, scenario);
    world.request("set|#ops|escalate|5m");
    world.log_terminal_in(0, world.current_leader(), TEAM[0]);
    world
}

impl World {
    fn current_leader(&self) -> usize {
        self.leader().expect("the cluster has a leader")
    }

    fn follower(&self) -> usize {
        (self.current_leader() + 1) % self.scenario.hosts
    }

    /// Sends a request that must succeed, and returns its final line.
    #[track_caller]
    fn request(&mut self, line: &str) -> String {
        let answer = self.ask(0, line);
        assert!(answer.starts_with("ok|"), "{line} is answered with {answer:?}");
        answer
    }

    /// Triggers an incident in `#ops`, and returns its id.
    fn trigger(&mut self) -> u64 {
        let answer = self.request("trigger|#ops|||disk 3 is full");
        answer.split('|').nth(2).and_then(|id| id.parse().ok()).expect("an id")
    }

    /// Returns the account of each page that has begun.
    fn paged_names(&self) -> Vec<&str> {
        self.checkers.paging.pages.iter().map(|page| self.checkers.model.name_of(page.account)).collect()
    }

    /// Returns the names in all committed events of one kind, or the texts of notices.
    fn names_in_events(&self, kind: &str) -> Vec<&str> {
        let events = self.checkers.model.paging.events_between(0, u64::MAX);
        events.filter_map(|(_, event)| event.strip_prefix(kind)?.split('|').nth(1)).collect()
    }

    /// Returns the lines of all notices that contain a phrase.
    fn notices_with(&self, phrase: &str) -> Vec<&str> {
        let lines = self.names_in_events("notice").into_iter().flat_map(|text| text.split('\u{2028}'));
        lines.filter(|line| line.contains(phrase)).collect()
    }

    #[track_caller]
    fn await_notice(&mut self, phrase: &str, limit: Time) -> Time {
        self.await_condition(limit, |world| !world.notices_with(phrase).is_empty())
    }

    /// Returns the name and the word of each committed result, such as `anna failed`.
    fn results(&self) -> Vec<String> {
        let events = self.checkers.model.paging.events_between(0, u64::MAX);
        let results =
            events.filter_map(|(_, event)| Some(Vec::from_iter(event.strip_prefix("page_result|")?.split('|'))));
        results.map(|fields| format!("{} {}", fields[0], fields[2])).collect()
    }

    #[track_caller]
    fn await_results(&mut self, count: usize, limit: Time) -> Vec<String> {
        self.await_events("page_result", count, limit);
        self.results()
    }

    /// Runs until a condition holds, which must happen within `limit`. Returns the time at which it does.
    #[track_caller]
    fn await_condition(&mut self, limit: Time, holds: impl Fn(&World) -> bool) -> Time {
        let deadline = self.now + limit;
        while !holds(self) {
            assert!(self.now < deadline, "nothing happens in {} ms; pages: {:?}", limit / MS, self.paged_names());
            self.run_for(MS);
        }
        self.now
    }

    /// Runs until the page with this number, counted from 1, has begun. Returns when it did.
    #[track_caller]
    fn await_page(&mut self, number: usize, limit: Time) -> Time {
        self.await_condition(limit, |world| world.checkers.paging.pages.len() >= number);
        self.checkers.paging.pages[number - 1].began
    }

    /// Runs until there are `count` events of a kind, and returns the time.
    #[track_caller]
    fn await_events(&mut self, kind: &str, count: usize, limit: Time) -> Time {
        self.await_condition(limit, |world| world.names_in_events(kind).len() >= count)
    }

    /// Triggers an incident, and runs until its first step is logged. Returns its id and that time.
    fn take_first_step(&mut self) -> (u64, Time) {
        let id = self.trigger();
        (id, self.await_events("paged", 1, LATENESS_MAX + DELIVERY_TIME))
    }

    /// Kills the leader, lets it start again, and logs the terminal in at a follower of the next one.
    fn replace_leader(&mut self) {
        let leader = self.current_leader();
        self.crash(leader);
        self.await_condition(ELECTION_LATENESS_MAX, |world| world.leader().is_some());
        self.start(leader);
        self.log_terminal_in(0, self.follower(), TEAM[0]);
    }

    fn set_without_contact(&mut self, name: &'static str) {
        self.scenario.on_call.as_mut().expect("the world has paging").without_contact = Some(name);
    }

    fn set_all_clocks(&mut self, error_ms: i64) {
        for host in &mut self.hosts {
            host.clock_jump = error_ms;
        }
    }
}

/// Asserts that something happened at the time at which it was due. Timestamps are rounded and precede the commit, so it may seem a
/// little early.
#[track_caller]
fn assert_on_time(actual: Time, due: Time) {
    assert!((due - 20 * MS..due + LATENESS_MAX).contains(&actual), "due at {due} us, but happened at {actual} us");
}

/// The triggers fall on different moments between two ticks, which are at least 50 ms apart.
#[test]
fn the_first_page_of_a_trigger_does_not_wait_for_a_tick() {
    let mut world = start_team(19, scenario());
    for number in 1..=8 {
        world.run_for(2 * SECOND + 17 * MS);
        let id = world.trigger();
        let began = world.await_page(number, SECOND);
        // Two reads from the disk and a round of heartbeats lie between the commit and the page.
        assert!(world.checkers.paging.committed_before(began - 15 * MS) < id, "page {number} is late");
        world.request(&format!("resolve|{id}"));
    }
}

#[test]
fn the_first_page_after_a_failover_does_not_wait_for_a_tick() {
    for seed in 0..4 {
        let mut world = start_team(seed, scenario());
        world.run_for(2 * SECOND + seed * 17 * MS);
        world.crash(world.current_leader());
        world.trigger();
        let answered = world.now;
        let began = world.await_page(1, SECOND);
        assert!(began < answered + 10 * MS, "seed {seed}");
    }
}

#[test]
fn the_next_leader_pages_the_account_whose_page_died_with_the_leader() {
    for mode in [Mode::Quorum, Mode::PrimaryBackup] {
        let mut world = start_team(1, Scenario { mode, ..scenario() });
        world.take_first_step();
        world.await_page(2, ESCALATE + LATENESS_MAX);
        world.crash(world.current_leader());
        world.await_page(3, ELECTION_LATENESS_MAX);
        world.await_events("paged", 4, 3 * ESCALATE);
        assert_eq!(world.paged_names(), ["anna", "bob", "bob", "carol", "anna"], "{mode:?}");
        assert_eq!(world.names_in_events("paged"), ["anna", "bob", "carol", "anna"], "{mode:?}");
    }
}

#[test]
fn a_change_of_leader_restarts_no_step_acknowledgement_or_heartbeat() {
    let mut world = start_team(2, scenario());
    let (id, logged) = world.take_first_step();
    world.run_for(2 * SECOND);
    world.replace_leader();
    assert_on_time(world.await_page(2, ESCALATE), logged + ESCALATE);
    world.await_events("paged", 2, SECOND);

    world.request(&format!("acknowledge|{id}|5s"));
    let acknowledged = world.now;
    world.run_for(2 * SECOND);
    world.replace_leader();
    assert_on_time(world.await_events("expired", 1, 5 * SECOND), acknowledged + 5 * SECOND);
    world.await_page(3, LATENESS_MAX);
    assert_eq!(world.paged_names(), ["anna", "bob", "anna"], "a new round begins");
    world.request(&format!("resolve|{id}"));

    world.request("heartbeat|#ops|backup|5s");
    let reported = world.now;
    world.run_for(2 * SECOND);
    world.replace_leader();
    assert_on_time(world.await_events("triggered", 2, 5 * SECOND), reported + 5 * SECOND);
    world.replace_leader();
    world.run_for(11 * SECOND);
    assert_eq!(world.names_in_events("triggered").len(), 2, "the heartbeat is missed once, not once per timeout");
}

#[test]
fn a_page_that_is_acknowledged_on_its_way_is_not_logged() {
    let mut world = start_team(3, scenario());
    let id = world.trigger();
    world.await_page(1, LATENESS_MAX);
    world.request(&format!("acknowledge|{id}"));
    world.run_for(2 * ESCALATE);
    assert_eq!(world.paged_names(), ["anna"]);
    assert!(world.names_in_events("paged").is_empty());
}

/// The same world is run again and again, with an acknowledgement that comes ever closer to the second page.
#[test]
#[ignore = "slow"]
fn at_most_one_page_follows_an_acknowledgement_that_races_with_its_check() {
    let start = || {
        let mut world = start_team(4, scenario());
        let (id, _) = world.take_first_step();
        // A slow state widens the gap between the majority's confirmation and the page.
        world.scenario.apply_max = 200 * MS;
        // The page must outlast the acknowledgement, which is slow too.
        world.scenario.on_call.as_mut().expect("the world has paging").delivery_time = SECOND..SECOND + 1;
        (world, id)
    };
    let second_page = start().0.await_page(2, ESCALATE + SECOND);
    let mut page_counts = Vec::new();
    let mut has_raced = false;
    for lead in [800, 300, 200, 150, 100, 70, 50, 40, 30, 20, 15, 10, 5, 0] {
        let (mut world, id) = start();
        world.run_until(second_page - lead * MS);
        world.request(&format!("acknowledge|{id}"));
        world.run_for(2 * ESCALATE);
        assert_eq!(world.names_in_events("paged"), ["anna"], "{lead} ms before the page");
        page_counts.push(world.paged_names().len());
        has_raced |= world.checkers.paging.counts.contains_key("oncall_pages_on_their_way");
    }
    assert!(has_raced, "no page began after its acknowledgement was committed");
    assert!(page_counts.iter().all(|count| *count <= 2), "{page_counts:?}");
    assert_eq!((page_counts.first(), page_counts.last()), (Some(&1), Some(&2)));
}

/// When the old leader continues, it is cut off, so nothing tells it of the next one. Its own state says that a step is due.
#[test]
fn a_leader_that_was_paused_and_replaced_does_not_page_for_an_acknowledged_incident() {
    for seed in 0..runs(2, 10) {
        let mut world = start_team(seed, scenario());
        let (id, logged) = world.take_first_step();
        world.run_for(SECOND + seed * 31 * MS);
        let old = world.current_leader();
        let continues = logged + ESCALATE + SECOND;
        world.pause(old, continues);
        world.cut(continues + SECOND, |from, to| from == old || to == old);
        world.await_condition(ELECTION_LATENESS_MAX, |world| world.leader() != Some(old));
        world.request(&format!("acknowledge|{id}"));
        world.run_until(continues + ESCALATE);
        assert_eq!(world.paged_names(), ["anna"], "seed {seed}");
    }
}

/// The followers commit the acknowledgement. The leader cannot apply it until its own disk has it.
#[test]
fn a_leader_whose_disk_hangs_does_not_page_for_an_acknowledged_incident() {
    let mut world = start_team(5, scenario());
    let (id, logged) = world.take_first_step();
    world.run_until(logged + ESCALATE - 100 * MS);
    let leader = world.current_leader();
    world.hosts[leader].hung_disk_until = world.now + 2 * SECOND;
    world.request(&format!("acknowledge|{id}"));
    assert!(world.now < logged + ESCALATE - 50 * MS, "the acknowledgement comes before the step is due");
    world.run_for(ESCALATE);
    assert_eq!(world.paged_names(), ["anna"]);
}

#[test]
fn nobody_is_paged_without_a_majority_and_missed_steps_are_not_made_up() {
    let mut world = start_team(6, scenario());
    world.take_first_step();
    let survivor = world.current_leader();
    world.crash((survivor + 1) % 3);
    world.crash((survivor + 2) % 3);
    world.run_for(4 * ESCALATE);
    assert_eq!(world.paged_names(), ["anna"]);
    world.start((survivor + 1) % 3);
    world.await_page(2, ELECTION_LATENESS_MAX);
    let logged = world.await_events("paged", 2, SECOND);
    assert_on_time(world.await_page(3, 2 * ESCALATE), logged + ESCALATE);
    assert_eq!(world.paged_names(), TEAM);
}

#[test]
fn a_step_whose_check_finds_no_majority_is_taken_when_the_majority_is_back() {
    let mut world = start_team(17, scenario());
    let (_, logged) = world.take_first_step();
    world.run_until(logged + ESCALATE - 50 * MS);
    let leader = world.current_leader();
    for host in (0..3).filter(|host| *host != leader) {
        world.pause(host, world.now + SECOND);
    }
    world.run_for(SECOND);
    assert_eq!(world.paged_names(), ["anna"]);
    world.await_events("paged", 2, ELECTION_LATENESS_MAX);
    assert_eq!(world.paged_names(), ["anna", "bob"]);
}

/// The old leader proposes the miss while it is cut off, and forwards it to the next leader, which has already logged its own.
#[test]
fn a_heartbeat_that_two_leaders_find_missed_makes_one_incident() {
    let mut world = start_team(18, scenario());
    world.request("heartbeat|#ops|backup|5s");
    world.run_for(5 * SECOND - 50 * MS);
    let old = world.current_leader();
    world.cut(world.now + 1_500 * MS, |from, to| from == old || to == old);
    world.await_condition(3 * SECOND, |world| world.checkers.paging.counts.contains_key("oncall_outdated_misses"));
    world.run_for(SECOND);
    assert_eq!(world.names_in_events("triggered"), ["anna"]);
}

#[test]
fn a_report_that_is_refused_without_a_majority_does_not_count() {
    let mut world = start_team(7, scenario());
    world.request("heartbeat|#ops|backup|12s");
    let reported = world.now;
    let survivor = world.follower();
    world.crash((survivor + 1) % 3);
    world.crash((survivor + 2) % 3);
    world.run_for(4 * SECOND);
    let answer = world.ask(0, "heartbeat|#ops|backup");
    assert!(answer.starts_with("retry|NO_"), "{answer}");
    world.start((survivor + 1) % 3);
    assert_on_time(world.await_events("triggered", 1, 12 * SECOND), reported + 12 * SECOND);
}

#[test]
fn one_wrong_clock_changes_no_timer() {
    for (is_leaders, error) in [(true, HOUR_MS), (true, -HOUR_MS), (false, HOUR_MS)] {
        let mut world = start_team(8, scenario());
        world.request("heartbeat|#ops|backup|8s");
        let reported = world.now;
        let (_, logged) = world.take_first_step();
        let host = if is_leaders { world.current_leader() } else { world.follower() };
        world.hosts[host].clock_jump = error;
        assert_on_time(world.await_page(2, 2 * ESCALATE), logged + ESCALATE);
        assert_on_time(world.await_events("triggered", 2, ESCALATE), reported + 8 * SECOND);
    }
}

#[test]
fn timers_end_early_once_if_most_clocks_jump_forward() {
    let mut world = start_team(9, scenario());
    world.request("set|#ops|escalate|10s");
    world.take_first_step();
    world.set_all_clocks(HOUR_MS);
    // The replicas tell each other their clocks once a second.
    let logged = world.await_events("paged", 2, 2 * SECOND);
    assert_on_time(world.await_page(3, 11 * SECOND), logged + 10 * SECOND);

    world.request("heartbeat|#ops|backup|1m");
    world.set_all_clocks(2 * HOUR_MS);
    world.await_events("triggered", 2, 2 * SECOND);
    world.run_for(ESCALATE);
    assert_eq!(world.names_in_events("triggered").len(), 2, "sixty timeouts have passed, and make one incident");
}

#[test]
fn a_leader_waits_no_longer_than_a_timers_duration_if_most_clocks_jump_back() {
    // The replicas tell each other their clocks once a second, so the leader may believe the jump only after that time.
    let lateness = SECOND + LATENESS_MAX;
    let mut world = start_team(10, scenario());
    let (id, logged) = world.take_first_step();
    world.set_all_clocks(-HOUR_MS / 2);
    assert!(world.await_page(2, ESCALATE + lateness) >= logged + ESCALATE - 20 * MS);

    world.request(&format!("acknowledge|{id}|4s"));
    world.request("heartbeat|#ops|backup|6s");
    let reported = world.now;
    world.set_all_clocks(-HOUR_MS);
    assert!(world.await_events("expired", 1, 4 * SECOND + lateness) >= reported + 4 * SECOND - 20 * MS);
    let missed = world.await_events("triggered", 2, reported + 6 * SECOND + lateness - world.now);
    assert!(missed >= reported + 6 * SECOND - 20 * MS);

    // A replica that starts after the jump has not seen the timer begin, so it waits for the whole duration.
    world.request("acknowledge|#ops");
    world.request(&format!("acknowledge|{id}|4s"));
    world.set_all_clocks(-2 * HOUR_MS);
    for host in 0..3 {
        world.restart(host, 100 * MS);
    }
    world.await_events("expired", 2, 4 * SECOND + ELECTION_LATENESS_MAX);
}

#[test]
fn alerts_page_at_each_step_of_an_upgrade_also_while_a_voter_is_down() {
    let mut world = start_cluster(11, Scenario { upgrades: true, has_old_data: true, ..scenario() }, &TEAM);
    for (host, person) in TEAM.into_iter().enumerate() {
        assert_eq!(world.hosts[0].stores.state.format(), FLOOR);
        world.hosts[host].is_newer = true;
        world.crash(host);
        world.run_for(3 * SECOND);
        world.log_terminal_in(0, (host + 1) % 3, TEAM[0]);
        world.request(&format!("trigger|#ops|{person}||disk {host} is full"));
        world.await_events("paged", host + 1, 2 * MINUTE);
        world.start_after(host, 100 * MS);
        world.run_for(3 * SECOND);
    }
    assert_eq!(world.hosts[0].stores.state.format(), Formats::RELEASED.newest, "no request is needed");
}

#[test]
#[ignore = "slow"]
fn an_incident_takes_300_steps_in_a_row_and_more_after_an_escalation_or_an_expiry() {
    let mut world = start_team(12, scenario());
    world.request("set|#ops|escalate|1s");
    let id = world.trigger();
    let restarts = [format!("escalate|{id}"), format!("acknowledge|{id}|1s"), format!("resolve|{id}")];
    for (steps, request) in [300, 600, 900].into_iter().zip(restarts) {
        world.run_for(100 * SECOND);
        world.replace_leader();
        world.run_for(350 * SECOND);
        assert_eq!(world.names_in_events("paged").len(), steps);
        world.request(&request);
    }
    let logged = world.names_in_events("paged");
    assert!(logged.chunks(3).all(|round| round == TEAM), "{logged:?}");
}

#[test]
#[ignore = "slow"]
fn a_storm_of_1000_incidents_makes_a_few_pages_and_each_incident_takes_its_steps() {
    let mut world = start_team(13, scenario());
    world.request("set|#ops|escalate|1m");
    let triggers: Vec<String> = (0..1_000).map(|n| format!("trigger|#ops|||alert {n}")).collect();
    let answers: Vec<String> = triggers.chunks(50).flat_map(|some| world.ask_all(0, some.to_vec())).collect();
    assert!(answers.iter().all(|answer| answer.starts_with("ok|trigger|")));
    // Bundling holds a step back for up to twelve seconds.
    world.run_for(13 * SECOND);
    assert_eq!(world.names_in_events("paged"), ["anna"; 1_000]);
    world.replace_leader();
    world.run_for(73 * SECOND);
    assert_eq!(world.names_in_events("paged")[1_000..], ["bob"; 1_000]);
    let counts: Vec<usize> = world.checkers.paging.pages.iter().map(|page| page.count).collect();
    assert!(counts.len() <= 6 && counts.iter().sum::<usize>() == 2_000, "{counts:?}");
    assert_eq!(world.request("acknowledge|#ops"), "ok|acknowledge|1000");
    world.run_for(73 * SECOND);
    assert_eq!(world.paged_names().len(), counts.len());
}

#[test]
fn a_bundle_waits_after_a_resolved_incident_and_drops_what_is_acknowledged_meanwhile() {
    let mut world = start_team(14, scenario());
    world.request("set|#ops|escalate|10s");
    let (first, logged) = world.take_first_step();
    world.request(&format!("resolve|{first}"));
    let waiting = [(); 4].map(|()| world.trigger());
    world.request(&format!("acknowledge|{}", waiting[0]));
    world.request(&format!("resolve|{}", waiting[2]));
    assert_on_time(world.await_page(2, 3 * SECOND), logged + 2 * SECOND);
    let bundle = &world.checkers.paging.pages[1];
    assert_eq!((bundle.incident, bundle.count), (waiting[1], 2));
    world.run_for(ESCALATE);
    assert_eq!((world.paged_names().len(), world.names_in_events("paged").len()), (2, 3));
}

#[test]
fn members_who_wait_for_one_of_the_eight_commands_are_paged_unless_the_incident_is_acknowledged() {
    let names: Vec<String> = (0..12).map(|n| format!("member{n}")).collect();
    let names: Vec<&str> = names.iter().map(String::as_str).collect();
    let mut world = start_cluster(15, scenario(), &names);
    world.request("set|#ops|escalate|5s");
    let id = world.trigger();
    world.await_events("paged", 1, 2 * (DELIVERY_TIME + LATENESS_MAX));
    assert_eq!((world.paged_names().len(), world.names_in_events("paged")), (12, vec!["@all"]));
    world.await_page(12 + 8, 2 * ESCALATE);
    world.request(&format!("acknowledge|{id}"));
    world.run_for(2 * ESCALATE);
    assert_eq!((world.paged_names().len(), world.names_in_events("paged")), (12 + 8, vec!["@all"]));
}

#[test]
fn a_room_without_the_command_logs_its_steps_after_their_pushes() {
    let mut world = start_cluster(16, scenario(), &TEAM);
    world.request("join|#lab");
    world.request("trigger|#lab|anna||nobody has subscribed");
    world.await_events("paged", 1, LATENESS_MAX);
    for _ in 0..2 {
        for line in world.draw_subscription() {
            world.request(&line);
        }
    }
    world.request("acknowledge|#lab");
    world.request("trigger|#lab|anna||two browsers have");
    // The default of `escalate` is five minutes, so bundling holds the page back for one.
    let began = world.await_page(1, 61 * SECOND);
    assert_on_time(world.await_events("paged", 2, SECOND), began + DELIVERY_TIME);
    assert_eq!(world.checkers.paging.counts["oncall_pushes"], 2);
}
