//! The real program of the previous release runs beside this build, and an older one is refused.
//!
//! Holds: A new release can be installed on one replica at a time.

use std::fs;

use chat::{FLOOR_FORMAT, NEWEST_FORMAT, OLDEST_PEER_RELEASE};
use drill::ClusterOptions;

use super::older_data::{assert_whole, await_format, format_at, unpack};
use crate::released_programs::released_program;
use crate::support::harness::{await_log, binary, says, together};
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
    await_format(&installed.cluster, FLOOR_FORMAT);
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
fn a_cluster_that_the_previous_release_serves_below_the_floor_is_upgraded_while_a_voter_is_down() {
    let _turn = together();
    let mut installed = start(OLDEST_PEER_RELEASE, "quorum", None);
    let cluster = &mut installed.cluster;
    cluster.kill_all(&[1, 2, 3]).expect("they ran");
    for id in [1, 2, 3] {
        fs::remove_dir_all(cluster.data_dir(id)).expect("it is there");
    }
    unpack(cluster, FIRST_RELEASE, "quorum");
    for id in [1, 2] {
        cluster.restart(id).expect("it starts");
    }
    cluster.await_leader().expect("two of three elect a leader");
    let sent = Person::new(cluster, 1, "early").sends("early", "below the floor").1;
    await_format(cluster, FLOOR_FORMAT - 1);

    for id in [1, 2] {
        installed.cluster.terminate(id).expect("it ran");
        installed.choose(id, true);
        installed.cluster.restart(id).expect("it starts");
        installed.cluster.await_leader().expect("either release leads");
        let answer = Person::at(&installed.cluster, id).asks("login|early");
        assert!(answer.starts_with("retry|") || format_at(&installed.cluster, id) == FLOOR_FORMAT, "{answer}");
    }
    await_format(&installed.cluster, FLOOR_FORMAT);

    installed.cluster.restart(3).expect("it starts");
    for id in [1, 2, 3] {
        assert_whole(&installed.cluster, id, FIRST_RELEASE, "quorum");
        let history = Person::back(&installed.cluster, id, "early").0.reply_to("history|early").data;
        assert!(history[0].starts_with(&format!("past|{sent}|")), "{history:?}");
    }
    await_format(&installed.cluster, FLOOR_FORMAT);
    installed.install(3, true);
    await_format(&installed.cluster, NEWEST_FORMAT);
}

#[test]
#[ignore = "nightly: it builds release 0.9.0"]
fn an_older_release_is_refused_and_keeps_its_data_until_all_replicas_are_stopped_once() {
    let _turn = together();
    for mode in MODES {
        let mut installed = start("0.9.0", mode, None);
        let crew = Crew::start(&installed.cluster, &[("writer", &[3, 2, 1])]);
        crew.gets_on();

        // The one in the middle dials an older release, and is dialed by one.
        installed.cluster.terminate(2).expect("it ran");
        crew.gets_on();
        installed.choose(2, true);
        installed.cluster.restart(2).expect("it starts");
        for id in [2, 3] {
            await_log(&installed.cluster, id, "upgrade all replicas to 0.10.0 first, or stop all replicas once");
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
