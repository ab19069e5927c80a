//! Tests of upgrade plans against a simulated cluster of three replicas, both one at a time and two concurrently.

use std::time::{Duration, Instant};

use plainsong_command::Exit;
use plainsong_command::report::Report;
use plainsong_replica::replica::cluster::releases::RELEASE;

use super::plan::{UpgradePlan, UpgradeStep, UpgradeTimes};
use super::view::{ClusterView, StatusLinkEvent};

const STEP: Duration = Duration::from_millis(100);
const TIMES: UpgradeTimes = UpgradeTimes { pause: Duration::from_secs(5), timeout: Duration::from_secs(60) };
/// Longer than any upgrade of three replicas.
const END: Duration = Duration::from_secs(600);

fn ms(ms: u64) -> Duration {
    Duration::from_millis(ms)
}

/// What the command does for a replica.
type Command = fn(u64) -> Done;

#[derive(Clone, Copy)]
enum Done {
    Restarts(u64),
    /// The command returns once the replica has caught up, as `systemctl restart` does.
    Awaits,
    Fails,
    Nothing,
    Hangs,
}

struct Operator {
    plan: UpgradePlan,
    begins: Duration,
    command: Command,
    /// The delay before the command takes effect.
    latency: Duration,
    runs: Option<(Duration, u64)>,
    connected: [bool; 3],
    restarted: Vec<u64>,
    transcript: String,
    end: Option<Result<(), Exit>>,
}

impl Operator {
    fn new(begins: Duration, latency: Duration, seed: u64, command: Command) -> Self {
        Self::only(&[1, 2, 3], begins, latency, seed, command)
    }

    fn only(ids: &[u64], begins: Duration, latency: Duration, seed: u64, command: Command) -> Self {
        let places = ids.iter().map(|id| (*id, format!("10.0.0.{id}"))).collect();
        let plan = UpgradePlan::new(ClusterView::new([1, 2, 3], false), places, TIMES, seed, Instant::now());
        Self {
            plan,
            begins,
            command,
            latency,
            runs: None,
            connected: [false; 3],
            restarted: vec![],
            transcript: String::new(),
            end: None,
        }
    }
}

struct World {
    zero: Instant,
    now: Duration,
    leader: u64,
    term: u64,
    /// When each replica is up again.
    up_at: [Duration; 3],
    /// How long a restart takes.
    takes: Duration,
    /// The number of entries that each replica lags after its restart. It shrinks with each step.
    lag: [u64; 3],
    lag_after: u64,
    catches_up: u64,
    /// The release that each replica reports, if any. A restart installs a later one.
    releases: [&'static str; 3],
    most_down: usize,
}

impl World {
    fn new(leader: u64) -> Self {
        let now = Duration::from_secs(1);
        let takes = ms(1_500);
        let lag = [0; 3];
        Self {
            zero: Instant::now(),
            now,
            leader,
            term: 1,
            up_at: [Duration::ZERO; 3],
            takes,
            lag,
            lag_after: 0,
            catches_up: 0,
            releases: [RELEASE; 3],
            most_down: 0,
        }
    }

    fn is_up(&self, id: u64) -> bool {
        self.up_at[at(id)] <= self.now
    }

    fn restart(&mut self, id: u64, operators: &mut [Operator]) {
        self.up_at[at(id)] = self.now + self.takes;
        self.lag[at(id)] = self.lag_after;
        if self.releases[at(id)] == "0.2.0" {
            self.releases[at(id)] = "0.3.0";
        }
        if self.leader == id {
            (self.leader, self.term) = ((1..=3).rfind(|id| self.is_up(*id)).unwrap_or(id), self.term + 1);
        }
        for operator in operators {
            if std::mem::take(&mut operator.connected[at(id)]) {
                operator.plan.on_event(id, StatusLinkEvent::Lost("closed".to_owned()), self.zero + self.now);
            }
        }
    }

    fn report(&self, by: u64) -> Report {
        let row = |id: u64| {
            let role = if id == self.leader { "leader" } else { "follower" };
            let up = if self.is_up(id) { "up" } else { "down" };
            let lag = self.lag[at(id)];
            format!("replica|{id}|{role}|10.0.0.{id}:5001|{up}|{}|{lag}", 1_000_000 - lag)
        };
        let survives = u8::from((1..=3).all(|id| self.is_up(id)));
        let last = format!("ok|status|{by}|{}|{}|{survives}", self.leader, self.term);
        let releases = (1..=3).map(|id| format!("detail|{id}|release|{}", self.releases[at(id)]));
        Report::parse("", &(1..=3).map(row).chain(releases).chain([last]).collect::<Vec<_>>()).expect("well-formed")
    }

    fn run(&mut self, operators: &mut [Operator]) {
        self.run_until(operators, |operator| operator.end.is_some());
    }

    /// Runs the simulation until `is_done` holds for all operators, or the time is up.
    fn run_until(&mut self, operators: &mut [Operator], is_done: fn(&Operator) -> bool) {
        while self.now < END && !operators.iter().all(is_done) {
            self.now += STEP;
            let now = self.zero + self.now;
            self.most_down = self.most_down.max((1..=3).filter(|id| !self.is_up(*id)).count());
            for lag in self.lag.iter_mut() {
                *lag = lag.saturating_sub(self.catches_up);
            }
            for i in 0..operators.len() {
                if operators[i].runs.is_some_and(|(at, _)| at <= self.now) {
                    let id = operators[i].runs.take().expect("it runs").1;
                    let result = match (operators[i].command)(id) {
                        Done::Restarts(other) => {
                            self.restart(other, operators);
                            Ok(())
                        }
                        Done::Fails => Err("exit status: 3; its last line was: no such unit".to_owned()),
                        Done::Awaits => {
                            if self.up_at[at(id)].is_zero() {
                                self.restart(id, operators);
                            }
                            if !self.is_up(id) || self.lag[at(id)] > 0 {
                                operators[i].runs = Some((self.now, id));
                                continue;
                            }
                            Ok(())
                        }
                        Done::Nothing => Ok(()),
                        Done::Hangs => {
                            operators[i].runs = Some((END, id));
                            continue;
                        }
                    };
                    operators[i].plan.command_ended(result, now);
                }
            }
            for operator in
                operators.iter_mut().filter(|operator| operator.begins <= self.now && operator.end.is_none())
            {
                for id in (1..=3).filter(|id| self.is_up(*id)) {
                    if !std::mem::replace(&mut operator.connected[at(id)], true) {
                        operator.plan.on_event(id, StatusLinkEvent::Connected, now);
                    }
                    operator.plan.on_event(id, StatusLinkEvent::Report(self.report(id)), now);
                }
                self.execute(operator);
            }
        }
    }

    fn execute(&self, operator: &mut Operator) {
        for step in operator.plan.steps(self.zero + self.now) {
            match step {
                UpgradeStep::Restart(id) => {
                    operator.restarted.push(id);
                    operator.runs = Some((self.now + operator.latency, id));
                }
                UpgradeStep::TerminateCommand => {
                    operator.runs = None;
                    operator.plan.command_ended(Err("signal: 15 (SIGTERM)".to_owned()), self.zero + self.now);
                }
                UpgradeStep::Inform(text) | UpgradeStep::Print(text) => operator.transcript += &text,
                UpgradeStep::Finish => operator.end = Some(Ok(())),
                UpgradeStep::Stop(why, exit) => {
                    operator.transcript += &why;
                    operator.end = Some(Err(exit));
                }
            }
        }
    }
}

fn at(id: u64) -> usize {
    usize::try_from(id - 1).expect("small")
}

/// Runs one upgrade with this command, on a cluster whose leader is replica 1.
fn alone(command: Command) -> (World, Operator) {
    let mut world = World::new(1);
    let mut operators = [Operator::new(Duration::ZERO, ms(300), 1, command)];
    world.run(&mut operators);
    let [operator] = operators;
    (world, operator)
}

#[test]
fn the_current_leader_is_restarted_last() {
    let (world, operator) = alone(Done::Restarts);
    assert_eq!((operator.end, &operator.restarted[..]), (Some(Ok(())), &[2, 3, 1][..]));
    assert!(
        world.most_down == 1
            && operator
                .transcript
                .contains(&format!("2 (10.0.0.2): restarted with release {RELEASE}, caught up after 1.5 s\n"))
    );
    let mut world = World::new(3);
    let mut operators = [Operator::new(Duration::ZERO, ms(300), 1, Done::Restarts)];
    world.run_until(&mut operators, |operator| operator.restarted.len() == 1);
    world.leader = 2;
    world.term = 9;
    world.run(&mut operators);
    assert_eq!((operators[0].end, &operators[0].restarted[..]), (Some(Ok(())), &[1, 3, 2][..]));
}

#[test]
fn the_first_problem_stops_the_upgrade() {
    let cases: [(Command, &str); 4] = [
        (
            |_| Done::Fails,
            "the command for replica 2 failed: exit status: 3; its last line was: no such unit\nno replica has been upgraded",
        ),
        (|_| Done::Nothing, "replica 2 succeeded, but did not restart it"),
        (|_| Done::Hangs, "the command for replica 2 did not finish within 60 s"),
        (
            |_| Done::Restarts(3),
            "replica 3 went down (closed) while replica 2 was being restarted: check whether the command restarts the wrong",
        ),
    ];
    for (command, transcript) in cases {
        let (_, operator) = alone(command);
        assert_eq!((operator.end, operator.restarted.len()), (Some(Err(Exit::Failed)), 1), "{transcript}");
        assert!(operator.transcript.contains(transcript), "{}", operator.transcript);
    }
    let (_, operator) = alone(|id| if id == 3 { Done::Fails } else { Done::Restarts(id) });
    assert!(
        operator.transcript.contains("\ndone: 2; not done: 1,3\n")
            && operator.transcript.ends_with("with `--only 1,3` for the rest")
    );
}

#[test]
fn a_replica_may_catch_up_for_longer_than_the_timeout_while_it_makes_progress() {
    let run = |catches_up, command: Command| {
        let mut world = World { lag_after: 1_500, catches_up, ..World::new(1) };
        let mut operators = [Operator::only(&[2], Duration::ZERO, ms(300), 1, command)];
        world.run(&mut operators);
        let [operator] = operators;
        (operator.end, operator.transcript)
    };
    let (end, transcript) = run(1, Done::Restarts);
    assert!(end == Some(Ok(())) && transcript.contains("caught up after 150.0 s"), "{transcript}");
    let (end, transcript) = run(0, Done::Restarts);
    assert!(end == Some(Err(Exit::Failed)) && transcript.contains("replica 2 lacks 1500 entries"), "{transcript}");
    let (end, transcript) = run(1, |_| Done::Awaits);
    assert!(end == Some(Ok(())) && transcript.contains("caught up after 150."), "{transcript}");
    let (end, transcript) = run(0, |_| Done::Awaits);
    assert!(
        end == Some(Err(Exit::Failed)) && transcript.contains("in which the replica made no progress"),
        "{transcript}"
    );
}

#[test]
fn releases_are_compared_after_each_restart() {
    let restart = |releases, ids| {
        let mut world = World { releases, ..World::new(1) };
        let mut operators = [Operator::only(ids, Duration::ZERO, ms(300), 1, Done::Restarts)];
        world.run(&mut operators);
        let [Operator { transcript, plan, .. }] = operators;
        (transcript, plan.view.mixed_releases().unwrap_or_default())
    };
    let (transcript, warning) = restart(["0.2.0"; 3], &[1, 2, 3]);
    assert!(
        transcript.contains("replica 1 (10.0.0.1): restarted with release 0.3.0 instead of 0.2.0, caught up"),
        "{transcript}"
    );
    assert_eq!(warning, "");
    let (_, warning) = restart(["0.2.0"; 3], &[2]);
    assert!(warning.contains("(replica 1: 0.2.0, replica 2: 0.3.0, replica 3: 0.2.0)"), "{warning}");
    // The service runs a different binary from the one that was installed.
    let (transcript, _) = restart(["0.1.9"; 3], &[2]);
    assert!(transcript.contains("replica 2 is NOT upgraded: it still runs release 0.1.9, and this"), "{transcript}");
    // An upgrade, and a restart for a new config.
    for release in ["0.2.0", RELEASE] {
        assert!(!restart([release; 3], &[2]).0.contains("warning"), "{release}");
    }
}

#[test]
fn an_interrupted_upgrade_waits_for_the_command_unless_it_is_interrupted_again() {
    let mut world = World::new(1);
    let mut operators = [Operator::new(Duration::ZERO, ms(300), 1, |_| Done::Hangs)];
    world.run_until(&mut operators, |operator| operator.runs.is_some());
    operators[0].plan.interrupted();
    world.run_until(&mut operators, |operator| {
        operator.transcript.contains("waiting for the command for replica 2 to finish")
    });
    assert!(operators[0].end.is_none() && operators[0].runs.is_some());
    operators[0].plan.interrupted();
    world.run(&mut operators);
    assert!(
        operators[0].end == Some(Err(Exit::Failed))
            && operators[0].transcript.contains("interrupted\nno replica has been upgraded")
    );
}

#[test]
fn nothing_is_restarted_while_a_replica_is_down() {
    let mut world = World::new(1);
    world.up_at[2] = END;
    let mut operators = [Operator::new(Duration::ZERO, ms(300), 1, Done::Restarts)];
    world.run(&mut operators);
    assert!(operators[0].end == Some(Err(Exit::Temporary)) && operators[0].restarted.is_empty());
    assert!(operators[0].transcript.contains("replica 3 is unreachable"), "{}", operators[0].transcript);
}

/// Two upgrades whose commands take up to three seconds to have an effect. The second one begins within this time.
fn two_at_once(seed: u64, begins_within: u64) -> (World, [Operator; 2]) {
    let mut random = fastrand::Rng::with_seed(seed);
    let mut world = World { takes: ms(random.u64(200..6_000)), ..World::new(1 + seed % 3) };
    let begins = [Duration::ZERO, ms(random.u64(0..begins_within))];
    let mut operators =
        begins.map(|begins| Operator::new(begins, ms(random.u64(0..3_000)), random.u64(..), Done::Restarts));
    world.run(&mut operators);
    (world, operators)
}

#[test]
#[ignore = "slow"]
fn two_upgrades_never_take_two_replicas_down_and_one_of_them_stops() {
    const RUNS: u64 = 30;
    for begins_within in [1, 20_000] {
        let mut stopped = 0;
        for seed in 0..RUNS {
            let (world, operators) = two_at_once(seed, begins_within);
            assert!(world.most_down <= 1, "seed {seed}, {begins_within}");
            stopped += u64::from(operators.iter().any(|operator| operator.end != Some(Ok(()))));
        }
        // Only chance separates two upgrades that start at the same moment. Otherwise they restart the same replicas together.
        let least = if begins_within == 1 { RUNS / 3 } else { RUNS * 4 / 5 };
        assert!(stopped >= least, "{stopped} of {RUNS}, {begins_within}");
    }
}
