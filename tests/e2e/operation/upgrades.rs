//! A later release is installed on one replica at a time, under load, and can be rolled back until the last replica has it.
//!
//! This test program acts as the later release ([`a_later_release`]): it runs the product as if `erase` needed a new format.
//! A wrapper script chooses which release each replica starts.
//!
//! Holds: A new release can be installed on one replica at a time.

use std::fs;

use chat::Command;
use drill::{Cluster, ClusterOptions, wait_until};
use plainsong_consensus::Format;
use plainsong_replica::machine::Formats;
use rusqlite::Connection;

use crate::support::harness::{EXIT_CONFIG, PATIENCE, binary, together};
use crate::support::load::Crew;
use crate::support::person::Person;
use crate::support::scripted::Installed;

const LATER_FORMAT: Format = Format(chat::NEWEST_FORMAT + 1);
const LATER: Formats = Formats { newest: LATER_FORMAT, needs };

fn needs(command: &Command) -> Format {
    if matches!(command, Command::Erase { .. }) { LATER_FORMAT } else { Format(0) }
}

/// What the script gives to [`a_later_release`].
const ARGUMENTS: &str = "PLAINSONG_ARGUMENTS";

/// Not a test: runs a replica of the later release.
#[test]
#[ignore = "helper: another test starts it as a replica"]
fn a_later_release() {
    let arguments = std::env::var(ARGUMENTS).expect("the script sets it");
    LATER.override_for_test();
    plainsong_server::logging::init();
    let exit = plainsong::run(["plainsong"].into_iter().chain(arguments.split(' ')));
    std::process::exit(exit as i32);
}

fn has_later_format(cluster: &Cluster, id: u16) -> bool {
    let conn = Connection::open(cluster.data_dir(id).join("state.db")).expect("the state's file");
    let format: u32 = conn.query_row("PRAGMA user_version", [], |row| row.get(0)).expect("it reads");
    Format(format.into()) == LATER_FORMAT
}

#[test]
#[ignore = "slow"]
fn a_rolling_upgrade_can_be_rolled_back_until_the_last_replica_is_upgraded() {
    let _turn = together();
    let this = std::env::current_exe().expect("this program");
    let later = format!(
        "{ARGUMENTS}=\"$*\" exec {} --exact operation::upgrades::a_later_release --ignored --nocapture",
        this.display()
    );
    let options = ClusterOptions { replicas: 3, ..ClusterOptions::default() };
    let mut installed = Installed::start(binary(), &later, &options, |_| {});
    let crew = Crew::start(&installed.cluster, &[("writer", &[3, 2, 1])]);
    upgrade(&mut installed, &crew);
    crew.finish();
}

fn upgrade(installed: &mut Installed, crew: &Crew) {
    for id in [1, 2] {
        installed.install(id, true);
        crew.gets_on();
    }
    let mut ann = Person::new(&installed.cluster, 1, "ann");
    let first = ann.sends("ann", "to be erased").1;
    let answer = ann.asks(&format!("8|{first}"));
    assert!(answer.starts_with("retry|UPGRADING|") && answer.ends_with("missing: 3"), "{answer}");
    installed.install(1, false);
    crew.gets_on();
    installed.install(3, true);
    crew.gets_on();
    assert!(!(1..=3).any(|id| has_later_format(&installed.cluster, id)), "replica 1 cannot read it");
    installed.install(1, true);
    let grown = || (1..=3).all(|id| has_later_format(&installed.cluster, id)).then_some(());
    wait_until("all states have the new format", PATIENCE, grown).expect("the leader enables it unasked");
    let (mut ann, _) = Person::back(&installed.cluster, 2, "ann");
    assert_eq!(ann.insists(&format!("@erase|8|{first}")), "@erase|ok|erase|1");
    crew.gets_on();
    // From now on the release before is refused, and the data is as it was.
    installed.cluster.terminate(3).expect("it ran");
    installed.choose(3, false);
    installed.cluster.spawn(3).expect("it is run");
    let ended = installed.cluster.await_end(3, PATIENCE).expect("it does not serve");
    assert_eq!(ended.code(), Some(EXIT_CONFIG));
    let said = fs::read_to_string(installed.cluster.log_file(3)).expect("its log");
    assert!(said.contains("of a later release of plainsong: install that release again"), "{said}");
    crew.gets_on();
    installed.choose(3, true);
    installed.cluster.restart(3).expect("it starts");
    installed.cluster.await_whole().expect("all three vote");
    crew.gets_on();
}
