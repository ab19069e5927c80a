//! `docker compose up` in a fresh clone, with a real engine.

use std::fs;
use std::net::SocketAddr;
use std::process::Command;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::thread;

use drill::{KeyedWriter, LineClient, Status, read_mailbox, wait_until};

use crate::PATIENCE;
use crate::containers::{assert_serves_a_browser, section};
use crate::engine::{Engine, SOURCE, TOOLS, with_engine};
use crate::program::static_program;

const BACKUP: &str = "docker compose exec -T replica1 plainsong backup -i 1 --to /backups --keep 14";
const IDS: [u16; 3] = [1, 2, 3];
/// How many messages must be acknowledged before and after each fault.
const MESSAGES_PER_STEP: usize = 20;

/// Returns the address at which `compose.yaml` publishes a replica's port for clients.
fn address(id: u16) -> SocketAddr {
    ([127, 0, 0, 1], 5000 + id).into()
}

/// Copies what a clone has, and starts it with these arguments for the build.
fn start_clone(engine: &Engine, build_arguments: &str) {
    engine.run(&format!(
        "tar -c -C '{SOURCE}' --exclude=./target --exclude=./data --exclude=./backups --exclude=./.git --exclude=node_modules --exclude=./fuzz . | tar -x"
    ));
    let overrides = format!("services: {{ replica1: {{ build: {{ args: {{ {build_arguments} }} }} }} }}\n");
    fs::write(engine.work().join("compose.override.yaml"), overrides).expect("written");
    engine.run("docker compose up --wait");
}

/// Waits until all replicas vote and have caught up, and returns the leader.
fn await_whole_cluster() -> u16 {
    let leader = wait_until("all replicas vote", PATIENCE, || {
        let statuses =
            IDS.map(|id| Status::parse(&LineClient::connect(address(id), PATIENCE).ok()?.request("status").ok()?).ok());
        let is_whole = |status: &Option<Status>| status.as_ref().is_some_and(|it| it.is_whole() && it.spare == 1);
        statuses.iter().all(is_whole).then(|| statuses[0].as_ref()?.leader)?
    });
    leader.expect("the cluster is whole")
}

/// Sets a flag when it is dropped, so that a failed test stops its writer.
struct SetOnDrop<'a>(&'a AtomicBool);

impl Drop for SetOnDrop<'_> {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

/// Runs `faults` while a writer sends messages to bob, and returns the id and the text of each that was acknowledged. `faults` gets a
/// function that waits for further acknowledgements.
fn write_during(faults: impl FnOnce(&dyn Fn())) -> Vec<(u64, String)> {
    let is_over = AtomicBool::new(false);
    let count = AtomicUsize::new(0);
    thread::scope(|scope| {
        let writer = scope.spawn(|| {
            let mut writer = KeyedWriter::new("alice", "bob", IDS.map(address).into());
            let mut acknowledged = Vec::new();
            while !is_over.load(Ordering::Relaxed) {
                let text = format!("message-{}", acknowledged.len());
                acknowledged.push((writer.send(&text, &text, PATIENCE).expect("a replica acknowledges it"), text));
                count.store(acknowledged.len(), Ordering::Relaxed);
            }
            acknowledged
        });
        let stop = SetOnDrop(&is_over);
        faults(&|| {
            let wanted = count.load(Ordering::Relaxed) + MESSAGES_PER_STEP;
            let progress =
                wait_until("the writer goes on", PATIENCE, || (count.load(Ordering::Relaxed) >= wanted).then_some(()));
            progress.expect("the cluster serves");
        });
        drop(stop);
        writer.join().expect("the writer does not fail")
    })
}

fn change_a_setting_and_upgrade(engine: &Engine) {
    engine.run(BACKUP);
    let before = engine.run("docker compose ps --quiet");
    // Like most editors, `sed` replaces the file.
    engine.run(section("### Changing", "mkdir"));
    engine.run("sed -i '1i request_timeuot_ms: 4321' packaging/settings/config.yaml");
    for check in ["docker compose exec -T replica1 plainsong check-config", section("### Changing", "compose_restart")]
    {
        assert!(engine.run(&format!("! {check}")).contains("request_timeuot_ms"));
    }
    assert_eq!(engine.run("docker compose ps --quiet"), before);
    engine.run(
        "cd packaging/settings; sed -i s/timeuot/timeout/ config.yaml; (umask 077; echo tk_1 > token)
         echo \"oncall: { rooms: ['#ops'], ntfy: { url: 'http://127.0.0.1:1', token_file: token } }\" >> config.yaml",
    );
    assert!(engine.run("! scripts/compose_restart.sh").contains("token: the user 65532"));
    engine.run(&format!(
        "chgrp 65532 packaging/settings/token; chmod g+r packaging/settings/token; {}",
        section("### Upgrading", "compose build")
    ));
    assert_ne!(engine.run("docker compose ps --quiet"), before);
    engine.await_success("docker compose exec -T replica2 plainsong status --check --backups --files --ignore-paging");

    let before = engine.run("docker compose ps --quiet");
    assert!(
        engine.run("mv packaging/settings aside; ! scripts/compose_restart.sh").contains("this config removes paging:")
    );
    assert_eq!(engine.run("mv aside packaging/settings; docker compose ps --quiet"), before);
}

fn assert_a_writer_loses_nothing(engine: &Engine) {
    let health = engine.run("docker compose ps --format '{{.Service}} {{.Health}}'");
    assert_eq!(health, "replica1 healthy\nreplica2 healthy\nreplica3 healthy\n");
    for id in IDS {
        assert_serves_a_browser(engine, &format!("http://localhost:800{id}"));
    }
    let owners = engine.run("find ../data/volumes/plainsong_data?/_data -printf '%U\\n' | sort -u");
    assert_eq!(owners, "65532\n", "the replicas give up root");
    let mut client = LineClient::connect(address(1), PATIENCE).expect("the port is published");
    // The connection must not stay logged in as bob, or it would take messages out of his mailbox.
    for request in ["create|bob", "create|alice"] {
        client.request_with_retries(request).expect("sign-up is open");
    }

    let acknowledged = write_during(|await_writes| {
        await_writes();
        change_a_setting_and_upgrade(engine);
        let first = await_whole_cluster();
        engine.run(&format!("docker compose kill replica{first}"));
        await_writes();
        engine.run(&section("## Three replicas on one machine", "volume rm").replace('2', &first.to_string()));
        await_writes();
        // The next failure leaves a majority only if the wiped replica votes again.
        let leader = await_whole_cluster();
        let second = if leader == first { first % 3 + 1 } else { leader };
        engine.run(&format!("docker compose kill replica{second}"));
        await_writes();
    });

    // The volumes must outlast the containers.
    engine.run("docker compose down && docker compose up --wait");
    engine.run(BACKUP);
    let real = engine.run("ls backups | tail -n 1");
    let real = real.trim();
    engine.run("docker compose down --volumes; docker compose up --wait");
    for command in [BACKUP, "docker compose exec -T replica2 plainsong status"] {
        let printed = engine.run(command);
        assert!(printed.contains("another cluster") && printed.contains(real), "{printed}");
    }
    let restore = section("### Restoring", "compose_restore");
    assert!(engine.run(&format!("! {restore} --yes")).contains("name the one to restore"));
    assert!(engine.run(&format!("! {restore} {real}")).contains("Nothing was changed"));
    engine.run(&format!("{restore} --yes {real}"));
    await_whole_cluster();
    for id in IDS {
        let mailbox = read_mailbox(address(id), "bob").expect("the replica serves");
        let stored: Vec<_> = mailbox.into_iter().map(|message| (message.id, message.text)).collect();
        assert!(
            stored == acknowledged,
            "replica {id} has {} of {} messages, or others",
            stored.len(),
            acknowledged.len()
        );
    }
    let secret = engine.run("cat ../data/volumes/plainsong_secret/_data/secret");
    assert!(!engine.run("docker compose logs").contains(secret.trim()));
    assert_eq!(engine.run("docker compose exec -T replica2 plainsong account list | cut -f1"), "alice\nbob\n");
}

#[test]
#[ignore = "needs root and Docker"]
fn a_writer_loses_nothing_when_the_leaders_container_is_killed_and_its_volume_is_wiped() {
    let program = static_program().display();
    with_engine(|engine| {
        // The base image has the program, and what the rest of the first stage needs.
        engine.run(&format!(
            "tools='/bin/sh /usr/bin/install /usr/bin/rm'
             libraries=$(for tool in $tools; do ldd $tool; done | grep -o '/[^ ]*' | sort -u)
             tar -ch $tools $libraries /etc/ssl/certs/ca-certificates.crt -C \"$(dirname '{program}')\" plainsong | docker import - base"
        ));
        start_clone(engine, "RUST_IMAGE: base, PROGRAM: /plainsong");
        assert_a_writer_loses_nothing(engine);
    });
}

/// `PLAINSONG_IMAGE_PROFILE=dev` makes this quicker.
#[test]
#[ignore = "nightly: compiles the program in the image"]
fn compose_compiles_the_program_in_a_fresh_clone() {
    let archive = format!("{TOOLS}/rust-image.tar");
    crate::run(Command::new(format!("{SOURCE}/tests/package/rust_image.sh")).arg(&archive));
    let profile = std::env::var("PLAINSONG_IMAGE_PROFILE").map(|profile| format!(", PROFILE: {profile}"));
    with_engine(|engine| {
        engine.run(&format!("docker import --change 'ENV PATH=/rust/bin:/usr/bin' '{archive}' base && rm '{archive}'"));
        start_clone(engine, &format!("RUST_IMAGE: base{}", profile.unwrap_or_default()));
        assert_a_writer_loses_nothing(engine);
    });
}

#[test]
fn both_ways_to_build_make_the_same_image_with_the_pinned_toolchain() {
    let [from_source, from_staged] = [include_str!("../../Dockerfile"), include_str!("../../Containerfile")];
    let last_stage = |file: &'static str| file.split_once("\nFROM scratch\n").expect("it has this stage").1;
    assert_eq!(last_stage(from_source).replace("--from=build /staged", "target/staged"), last_stage(from_staged));
    let toolchain = include_str!("../../rust-toolchain.toml").split('"').nth(1).expect("it names a channel");
    assert!(from_source.contains(&format!("/rust:{toolchain}-")), "Dockerfile must use Rust {toolchain}");
}

/// Operators of earlier releases have edited this file, so a change can make their `git pull` fail, and needs a step in the changelog.
#[test]
fn the_default_config_of_compose_does_not_change_unnoticed() {
    assert_eq!(crc32fast::hash(include_bytes!("../../packaging/compose-config.yaml")), 0xee17_ca8b);
}
