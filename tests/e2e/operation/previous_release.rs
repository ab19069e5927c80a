//! The real program of the previous release runs beside this build, and an older one is refused.
//!
//! Holds: A new release can be installed on one replica at a time.

use chat::{FLOOR_FORMAT, NEWEST_FORMAT, OLDEST_PEER_RELEASE};
use drill::{ClusterOptions, wait_until};

use super::older_data::{assert_whole, await_format, format_at, unpack};
use crate::released_programs::released_program;
use crate::support::harness::{PATIENCE, await_log, binary, says, together};
use crate::support::load::Crew;
use crate::support::person::Person;
use crate::support::scripted::Installed;

const MODES: [&str; 2] = ["quorum", "primary-backup"];
/// The release whose data has format 0.
const FIRST_RELEASE: &str = "0.2.0";

/// Starts three replicas of `release`, on the recorded data of another one or as a new cluster.
fn start(release: &str, mode: &str, data: Option<&str>) -> Installed {
    let this_build = format!("exec {} \"$@\"", binary().display());
    let options = ClusterOptions { replicas: 3, extra: format!("replication: {mode}") };
    Installed::start(&released_program(release), &this_build, &options, |cluster| {
        if let Some(recorded) = data {
            unpack(cluster, recorded, mode);
        }
    })
}

fn upgrade_under_load(mode: &str, data: Option<&str>) {
    let mut installed = start(OLDEST_PEER_RELEASE, mode, data);
    assert_eq!(format_at(&installed.cluster, 1), if data.is_some() { 0 } else { FLOOR_FORMAT });
    let crew = Crew::start(&installed.cluster, &[("forward", &[1, 2, 3]), ("backward", &[3, 2, 1])]);
    crew.gets_on();
    for (step, (id, is_later)) in [(1, true), (2, true), (1, false), (3, true), (1, true)].into_iter().enumerate() {
        installed.install(id, is_later);
        // It serves, and not only the others.
        drop(Person::new(&installed.cluster, id, &format!("guest{step}")));
        crew.gets_on();
    }
    crew.finish();
    let cluster = &installed.cluster;
    await_format(cluster, NEWEST_FORMAT);
    for id in cluster.ids() {
        if let Some(recorded) = data {
            assert_whole(cluster, id, recorded, mode);
        }
        says(cluster, 0, &["verify", "-i", &id.to_string()]);
    }
}

#[test]
#[ignore = "needs the previous release"]
fn the_previous_release_is_upgraded_under_load_and_one_replica_goes_back() {
    let _turn = together();
    for mode in MODES {
        upgrade_under_load(mode, None);
    }
}

#[test]
#[ignore = "needs the previous release"]
fn the_previous_release_is_upgraded_under_load_while_it_serves_the_data_of_the_first() {
    let _turn = together();
    for mode in MODES {
        upgrade_under_load(mode, Some(FIRST_RELEASE));
    }
}

#[test]
#[ignore = "needs the previous release"]
fn a_follower_does_not_serve_until_a_leader_of_the_previous_release_has_allowed_the_floor() {
    let _turn = together();
    // In this mode, the leader stays while both others are down.
    let mut installed = start(OLDEST_PEER_RELEASE, "primary-backup", Some(FIRST_RELEASE));
    let leader = installed.cluster.await_leader().expect("it serves");
    let (upgraded, down) = (leader % 3 + 1, (leader + 1) % 3 + 1);
    installed.cluster.kill_all(&[upgraded, down]).expect("they ran");
    Person::new(&installed.cluster, leader, "early").sends("early", "the leader is alone");
    installed.choose(upgraded, true);
    let cluster = &mut installed.cluster;
    cluster.restart(upgraded).expect("it starts");

    let mut client = Person::at(cluster, upgraded);
    let is_sent_away = || {
        let answer = client.asks("login|early");
        assert!(answer.starts_with("retry|"), "{answer}");
        (answer.starts_with("retry|NOT_READY|") && answer.contains("waits for the upgrade")).then_some(())
    };
    wait_until("the follower sends its clients away", PATIENCE, is_sent_away).expect("it is below the floor");
    Person::back(cluster, leader, "early").0.sends("early", "the leader still serves");
    assert_eq!(format_at(cluster, leader), 0);

    cluster.restart(down).expect("it starts");
    await_format(cluster, FLOOR_FORMAT);
    Person::back(cluster, upgraded, "early").0.sends("early", "now the follower serves too");
}

#[test]
#[ignore = "nightly: it builds release 0.8.0"]
fn an_older_release_is_refused_and_keeps_its_data_until_all_replicas_are_stopped_once() {
    let _turn = together();
    for mode in MODES {
        let mut installed = start("0.8.0", mode, None);
        let crew = Crew::start(&installed.cluster, &[("writer", &[3, 2, 1])]);
        crew.gets_on();

        // The one in the middle dials an older release, and is dialed by one.
        installed.cluster.terminate(2).expect("it ran");
        crew.gets_on();
        installed.choose(2, true);
        installed.cluster.restart(2).expect("it starts");
        for id in [2, 3] {
            await_log(&installed.cluster, id, "upgrade all replicas to 0.9.0 first, or stop all replicas once");
        }
        crew.gets_on();
        installed.install(2, false);
        crew.gets_on();
        crew.finish();
        await_format(&installed.cluster, FLOOR_FORMAT - 1);

        let sent = Person::new(&installed.cluster, 2, "ann").sends("ann", "before the stop").1;
        for id in [1, 2, 3] {
            installed.cluster.terminate(id).expect("it ran");
            installed.choose(id, true);
        }
        for id in [1, 2, 3] {
            installed.cluster.restart(id).expect("it starts");
        }
        await_format(&installed.cluster, NEWEST_FORMAT);
        let history = Person::back(&installed.cluster, 2, "ann").0.reply_to("history|ann").data;
        assert!(history[0].starts_with(&format!("past|{sent}|")), "{history:?}");
    }
}
