//! What tells a client that an incident has an alert which its user has not seen.

use super::*;

#[test]
fn another_alert_counts_as_growth_and_a_new_value_or_a_recovery_does_not() {
    let mut world = rotation();
    world.state.set_format(NEWEST_FORMAT);
    let id = MessageId(world.hosts_down(&[1, 2]));
    let growth = |world: &World| {
        let (account, bytes_max) = (AccountId(1), usize::MAX);
        let cards = world.read(reads::PrintCards { account, ids: vec![id], bytes_max }).0;
        let details = world.read(reads::PrintIncidents { account, ids: vec![id], with_details: true, bytes_max }).0;
        [cards, details].map(|lines| {
            String::from_utf8_lossy(&lines).lines().find_map(|line| match DataLine::parse(line)? {
                DataLine::IncidentGrown { at, .. } => Some(at.0),
                _ => None,
            })
        })
    };
    world.hosts_down(&[1, 2]);
    world.hosts_down(&[1]);
    assert_eq!(growth(&world), [None; 2]);
    world.hosts_down(&[3]);
    assert_eq!(growth(&world), [Some(world.index); 2]);
}
