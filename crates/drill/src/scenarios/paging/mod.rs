//! A drill that kills the leader again and again while incidents escalate, and checks that every page goes out on time.
//!
//! Nobody acknowledges the incidents, so each of them pages one account after another for the whole drill. Each has a room of its own, so
//! that no page is delayed by bundling.

mod verdict;

use std::collections::BTreeSet;
use std::ops::Range;
use std::time::{Duration, Instant};

use fastrand::Rng;
use jiff::Timestamp;

use self::verdict::{Incident, Step, Verdict, judge};
use crate::load::ACK_WAIT;
use crate::page_command::{self, read_calls};
use crate::stage::{DrillRun, create_accounts};
use crate::{DrillError, LineClient, pass, wait_until};

/// The drill's config lines. They enable paging in six rooms, and set `oncall.command` to the script that [`page_command::install_command`]
/// creates.
pub const CONFIG: &str =
    "oncall: { command: ./page.sh, rooms: ['#ops0', '#ops1', '#ops2', '#ops3', '#ops4', '#ops5'], min_seconds: 1 }";
/// The number of rooms in [`CONFIG`].
const ROOMS: usize = 6;
/// The account that owns the rooms and triggers the incidents.
const SENDER: &str = "alerts";
/// The accounts that are on call. Each room has them in another order.
const ACCOUNTS: [&str; 4] = ["anna", "bob", "carol", "dave"];
/// The time between two steps of an incident.
const ESCALATE: Duration = Duration::from_secs(2);

const KILLS: usize = 50;
const KILLS_SHORT: usize = 4;
/// How long after its step was due a page may go out.
const LATENESS_MAX: Duration = Duration::from_secs(2);
/// The same limit in the short form, for a debug build on a busy machine.
const LATENESS_MAX_SHORT: Duration = Duration::from_secs(30);
/// The range of the pause before a kill that does not wait for a command.
const PAUSE_MS: Range<u64> = 0..1_000;
/// The range of the time from the start of a command to the kill that interrupts it.
const INTERRUPT_MS: Range<u64> = 0..page_command::RUN_MS / 2;
/// How often the `paged` events are fetched. `history` shows only the newest 20 of an incident, which cover at least 40 seconds.
const FETCH_INTERVAL: Duration = Duration::from_secs(10);

/// Kills the leader 50 times while six incidents escalate. Every second kill interrupts a call of `oncall.command`, and the others come at
/// random moments. The calls and the `paged` events must follow the on-call order (`missed`), and each step's last call must start at most
/// 2 s after the step was due (`late_ms`). `repeated` counts the calls that a new leader made again. With `--short`, it kills 4 leaders,
/// and allows 30 s.
pub fn kill_leaders_while_paging(stage: &mut DrillRun) -> Result<(), DrillError> {
    let mut rng = Rng::with_seed(stage.options.seed);
    let kills = if stage.options.short { KILLS_SHORT } else { KILLS };
    stage.route(&stage.cluster.ids());
    let mut incidents = trigger_incidents(stage)?;
    let mut fetched = Instant::now();
    for kill in 0..kills {
        let (leader, _) = stage.roles()?;
        if kill % 2 == 0 {
            await_next_call(stage)?;
            pass(Duration::from_millis(rng.u64(INTERRUPT_MS)));
        } else {
            pass(Duration::from_millis(rng.u64(PAUSE_MS)));
        }
        stage.kill(&[leader])?;
        stage.roles()?;
        stage.start(&[leader])?;
        stage.cluster.await_whole()?;
        stage.await_acks(1)?;
        if fetched.elapsed() >= FETCH_INTERVAL {
            fetch_steps(stage, &mut incidents)?;
            fetched = Instant::now();
        }
    }
    await_further_steps(stage, &mut incidents)?;
    // A command runs before its step is logged, so the calls are read last.
    let calls = read_calls(&stage.cluster)?;
    stage.add_fact("kills", kills);
    report(stage, &judge(&incidents, &calls, ESCALATE));
    Ok(())
}

/// Creates the accounts and rooms, and triggers one incident in each room, so that their steps are spread over [`ESCALATE`].
fn trigger_incidents(stage: &mut DrillRun) -> Result<Vec<Incident>, DrillError> {
    let (leader, _) = stage.roles()?;
    let members = [&[SENDER][..], &ACCOUNTS].concat();
    create_accounts(&stage.cluster, leader, &members)?;
    for member in members {
        let mut client = LineClient::visit(stage.cluster.address(leader), member, ACK_WAIT)?;
        for room in 0..ROOMS {
            client.request_with_retries(&format!("@join-{room}|join|#ops{room}"))?;
        }
    }
    let mut client = LineClient::visit(stage.cluster.address(leader), SENDER, ACK_WAIT)?;
    let mut incidents = Vec::new();
    for n in 0..ROOMS {
        let room = format!("#ops{n}");
        let mut order = ACCOUNTS.to_vec();
        order.rotate_left(n % ACCOUNTS.len());
        client.request_with_retries(&format!("set|{room}|rotation|{}", order.join(",")))?;
        client.request_with_retries(&format!("set|{room}|escalate|{}s", ESCALATE.as_secs()))?;
        let reply = client.request_with_retries(&format!("@trigger-{n}|trigger|{room}|||disk {n} is full"))?;
        let ["ok", "trigger", id, "new", time] = Vec::from_iter(reply.last.split('|'))[..] else {
            return Err(DrillError::Protocol { what: "a new incident", line: reply.last });
        };
        incidents.push(Incident {
            id: id.to_owned(),
            room,
            order,
            triggered_ms: parse_time(time)?,
            steps: BTreeSet::new(),
        });
        pass(ESCALATE / ROOMS as u32);
    }
    Ok(incidents)
}

/// Waits until the command is started once more.
fn await_next_call(stage: &DrillRun) -> Result<(), DrillError> {
    let before = read_calls(&stage.cluster)?.len();
    wait_until("the command for a page is started", ACK_WAIT, || match read_calls(&stage.cluster) {
        Ok(calls) => (calls.len() > before).then_some(Ok(())),
        Err(error) => Some(Err(error)),
    })?
}

/// Adds the `paged` events that the rooms' histories show now to those of the incidents.
fn fetch_steps(stage: &mut DrillRun, incidents: &mut [Incident]) -> Result<(), DrillError> {
    let (leader, _) = stage.roles()?;
    let mut client = stage.cluster.connect(leader, ACK_WAIT)?;
    client.request_with_retries(&format!("login|{SENDER}"))?;
    for incident in incidents.iter() {
        client.request_with_retries(&format!("history|{}", incident.room))?;
    }
    for event in client.events_so_far() {
        if let ["event", _, time, "paged", account, id] = Vec::from_iter(event.split('|'))[..]
            && let Some(incident) = incidents.iter_mut().find(|incident| incident.id == id)
        {
            incident.steps.insert(Step { logged_ms: parse_time(time)?, account: account.to_owned() });
        }
    }
    Ok(())
}

/// Waits until each incident has logged another step, which shows that none of them has stopped escalating.
fn await_further_steps(stage: &mut DrillRun, incidents: &mut [Incident]) -> Result<(), DrillError> {
    let since_ms = Timestamp::now().as_millisecond();
    let has_continued = |incident: &Incident| incident.steps.last().is_some_and(|step| step.logged_ms > since_ms);
    wait_until("every incident pages again after the last kill", ACK_WAIT, || {
        pass(ESCALATE / 4);
        match fetch_steps(stage, incidents) {
            Ok(()) => incidents.iter().all(has_continued).then_some(Ok(())),
            Err(error) => Some(Err(error)),
        }
    })?
}

/// Converts a time of the protocol to milliseconds since the Unix epoch.
fn parse_time(time: &str) -> Result<i64, DrillError> {
    match time.parse::<Timestamp>() {
        Ok(time) => Ok(time.as_millisecond()),
        Err(_) => Err(DrillError::Protocol { what: "a time", line: time.to_owned() }),
    }
}

fn report(stage: &mut DrillRun, verdict: &Verdict) {
    let mut lateness = verdict.lateness_ms.clone();
    lateness.sort_unstable();
    let median = lateness.get(lateness.len() / 2).copied().unwrap_or_default();
    let worst = lateness.last().copied().unwrap_or_default();
    stage.add_fact("steps", verdict.steps);
    stage.add_fact("missed", verdict.missed);
    stage.add_fact("repeated", verdict.repeated);
    stage.add_fact("late_ms", format!("{median} (median), {worst} (worst)"));
    for fault in &verdict.faults {
        stage.check(false, fault);
    }
    let limit = if stage.options.short { LATENESS_MAX_SHORT } else { LATENESS_MAX };
    stage.check(worst <= limit.as_millis() as i64, &format!("a page was more than {limit:?} late"));
    // On a busy machine, all kills of the short form can come after the commands that they were meant to interrupt.
    stage.check(verdict.repeated > 0 || stage.options.short, "no page was repeated, so no kill interrupted a command");
}
