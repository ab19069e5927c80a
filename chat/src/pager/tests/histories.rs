//! Random histories of each kind of sender: outages whose notifications are copied to three hosts, delayed, and stalled at the third.

use fastrand::Rng;

use super::story::Story;

use super::*;

const HISTORIES: u64 = 800;
const DELAY_SECONDS_MAX: u64 = 100;

/// The way of a change of state to one host. Even changes are triggers, and times are in milliseconds.
#[derive(Debug)]
struct Delivery {
    change: u64,
    host: u64,
    arrived: u64,
    logged: u64,
    step: String,
}

fn draw(rng: &mut Rng, sender: SenderKind, is_dated: bool, changes: u64) -> Vec<Delivery> {
    let mut deliveries = Vec::new();
    let mut sent = 0;
    let thaw = if rng.bool() { rng.u64(..400_000) } else { 0 };
    for change in 0..changes {
        sent += rng.u64(1..60);
        // A job reports to one host, and waits for its turn to run.
        let (hosts, delay_max) =
            if sender == SenderKind::Job { (vec![rng.u64(1..=3)], 0) } else { (vec![1, 2, 3], DELAY_SECONDS_MAX) };
        for host in hosts {
            let delay = if rng.bool() { rng.u64(..=delay_max) } else { 0 };
            let arrived = (sent + delay) * 1_000 + 50 * deliveries.len() as u64;
            let time = if is_dated { format!(" @{sent}") } else { String::new() };
            let step = format!("{}{time} h{host}", if change % 2 == 0 { "fire A" } else { "ok" });
            deliveries.push(Delivery {
                change,
                host,
                arrived,
                logged: if host == 3 { arrived.max(thaw) } else { arrived },
                step,
            });
        }
    }
    deliveries.sort_by_key(|one| (one.logged, one.arrived));
    deliveries
}

/// Returns whether a recovery has reached every running host after the last trigger. Without times, that looks like its end.
fn is_reversed_everywhere(deliveries: &[Delivery]) -> bool {
    [1, 2]
        .into_iter()
        .all(|host| deliveries.iter().rfind(|one| one.host == host).is_some_and(|last| last.change % 2 == 1))
}

/// Returns the histories that end firing without an incident, and the number that end recovered with one.
fn run(sender: SenderKind, is_dated: bool) -> (Vec<Vec<Delivery>>, u64) {
    let (mut lost, mut left_open) = (Vec::new(), 0);
    for seed in 0..HISTORIES {
        let changes = 1 + seed % 6;
        let deliveries = draw(&mut Rng::with_seed(seed), sender, is_dated, changes);
        let mut story = Story::new(sender, Feature::UnseenTriggers);
        for one in &deliveries {
            story.world.index = story.world.index.max(one.logged);
            story.notify(&one.step, Some(one.arrived).filter(|arrived| *arrived < one.logged));
        }
        // An incident may end with its first page.
        let Ok(open) = story.world.state.incidents(ROOM);
        for incident in open {
            story.world.log_result(incident.id.0, "1|accepted|listed|");
        }
        match (changes % 2, story.world.unresolved()) {
            (1, 0) => lost.push(deliveries),
            (0, 1) => left_open += 1,
            _ => {}
        }
    }
    println!("{sender:?}, dated: {is_dated}: {} lost, {left_open} left open", lost.len());
    (lost, left_open)
}

#[test]
fn no_dated_alert_and_no_job_ends_firing_without_an_incident() {
    for sender in [SenderKind::Hook, SenderKind::Group, SenderKind::Job] {
        let (lost, left_open) = run(sender, sender != SenderKind::Job);
        assert!(lost.is_empty(), "{sender:?}: {:?}", lost[0]);
        // A group's trigger that arrives last may be a new outage.
        assert!(left_open == 0 || sender == SenderKind::Group, "{sender:?}");
    }
}

#[test]
fn an_undated_alert_is_lost_only_if_its_order_is_reversed_at_every_running_host() {
    for sender in [SenderKind::Hook, SenderKind::Plain] {
        for history in run(sender, false).0 {
            assert!(is_reversed_everywhere(&history), "{sender:?}: {history:?}");
        }
    }
}
