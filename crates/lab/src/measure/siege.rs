//! The siege: measures the service that honest users get during each attack of a hostile client. Each attack runs against three replicas
//! with the shipped configuration, while three users write every 50 ms, one at each replica. The last line of each attack has all figures,
//! and names the bounds that were violated.

mod attacks;
mod context;
mod leader_sample;
mod paging_probe;
mod probes;
mod sign_in_probe;
mod swarm;
pub(super) mod verdict;

use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::sync::mpsc::{RecvTimeoutError, channel};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context as _, anyhow};
use clap::builder::PossibleValuesParser;
use drill::{Cluster, ClusterOptions, Host, STATUS_WAIT, Status, pass};
use plainsong_server::acme::AccountKey;

use super::load::{Answer, Load, LoadConfig};
use super::proc;
use super::times::Times;
use attacks::{ATTACKS, Attack};
use context::{AttackContext, CONNECTIONS_MAX, Ports, SOURCE};
use leader_sample::{LeaderSample, resident_mib};
use probes::Probe;
use verdict::{Figures, SERVICE, fields, violated_bounds};

#[derive(clap::Args)]
pub struct Args {
    /// Which attacks; by default all, one after the other.
    #[arg(value_parser = PossibleValuesParser::new(ATTACKS.iter().map(|attack| attack.name)))]
    attacks: Vec<String>,
    /// How long each attack lasts. Those that are measured with logins last at least 30 seconds.
    #[arg(long, default_value_t = 60, value_parser = clap::value_parser!(u64).range(5..=600))]
    seconds: u64,
    /// The attacker has the address of the honest users, as in one office.
    #[arg(long)]
    neighbour: bool,
    /// Confines the leader to one core, as on a small host.
    #[arg(long)]
    one_core: bool,
    /// The program under test, in place of `$PLAINSONG`.
    #[arg(long)]
    program: Option<PathBuf>,
}

const REPLICAS: u16 = 3;
/// The interval between two messages of an honest user.
const PACE: Duration = Duration::from_millis(50);
const PROGRESS_SECONDS: u64 = 5;
/// The time limit for preparing an attack.
const PREPARE_WAIT: Duration = Duration::from_secs(180);

pub fn run(args: &Args) -> anyhow::Result<()> {
    let program = args.program.clone().map_or_else(super::binary, |path| Ok(path.canonicalize()?))?;
    let is_asked = |attack: &&Attack| args.attacks.is_empty() || args.attacks.iter().any(|name| name == attack.name);
    let mut failed = Vec::new();
    for attack in ATTACKS.iter().filter(is_asked) {
        let verdict = match run_attack(attack, &program, args) {
            Ok(figures) => {
                let violated = [violated_bounds(&figures, SERVICE), violated_bounds(&figures, attack.bounds)].concat();
                let verdict =
                    if violated.is_empty() { "pass".to_owned() } else { format!("fail({})", violated.join(",")) };
                format!("{}|verdict={verdict}", fields(&figures))
            }
            Err(error) => format!("|verdict=fail(no result: {error:#})"),
        };
        println!("siege|attack={}|load={}{verdict}", attack.name, proc::load_average()?.replace(' ', "/"));
        if !verdict.ends_with("=pass") {
            failed.push(attack.name);
        }
    }
    if !failed.is_empty() {
        eprintln!("honest users are harmed by: {}", failed.join(", "));
        if failed.contains(&ATTACKS[0].name) {
            eprintln!("this machine is too busy: users waited too long without an attack; try again when it is idle");
        }
        // Every cluster has ended.
        std::process::exit(1);
    }
    Ok(())
}

fn run_attack(attack: &'static Attack, program: &Path, args: &Args) -> anyhow::Result<Figures> {
    let source = if args.neighbour { Ipv4Addr::LOCALHOST } else { SOURCE };
    let time = Duration::from_secs(args.seconds).max(attack.probe.minimum_time());
    // What the attack before left to the disk is not this one's.
    proc::settle_disk()?;
    // It is bound and does not listen, so each push fails at once.
    let service = proc::socket_at(Ipv4Addr::LOCALHOST, None)?;
    let push_service = service.local_addr()?.as_socket().context("it has an address")?;
    let push = format!("push: {{ hosts: ['{push_service}'], after_seconds: 2 }}");
    let keys = tempfile::tempdir()?;
    let key = keys.path().join("account.key");
    std::fs::write(&key, AccountKey::generate_pem()?)?;
    let acme = format!("acme: {{ accept_terms: true, account_key: {key:?}, directory: 'https://{push_service}/' }}");
    let token_file = keys.path().join("token");
    std::fs::write(&token_file, "t".repeat(30))?;
    let ca = keys.path().join("ca.pem");
    let is_provider_up = attack.probe == Probe::SignIns;
    let provider = if is_provider_up { sign_in_probe::start_provider(&ca)? } else { push_service };
    let login =
        format!("login: {{ name: X, issuer: 'https://{provider}', client_id: x, client_secret_file: {token_file:?} }}");
    let extra = [
        attack.login.then_some(login),
        is_provider_up.then(|| format!("tls: {{ ca: {ca:?} }}")),
        attack.pushes.then_some(push),
        attack.acme.then_some(acme),
        (attack.probe == Probe::Pages).then(|| paging_probe::config(push_service, &token_file)),
    ];
    let options = ClusterOptions { replicas: REPLICAS, extra: extra.map(Option::unwrap_or_default).join("\n") };
    let mut cluster = Cluster::start_on(program, &options, &Host::loopback(REPLICAS), |cluster| {
        // Automatic certificates are only for DNS names, so replicas at 127.0.0.1 can have no port that uses them.
        let keys: &[&str] = if attack.acme { &["http_port"] } else { &["web_port", "irc_port"] };
        keys.iter().try_for_each(|key| cluster.add_ports(key))
    })?;
    let leader = cluster.await_leader()?;
    if args.one_core {
        proc::confine_to_one_core(&cluster, leader)?;
    }
    let mut ids = cluster.ids();
    ids.sort_by_key(|&id| id != leader);
    let follower = ids[ids.len() - 1];
    // Users of a replica that is killed would only see its end.
    let homes = ids.iter().map(|&id| if attack.probe == Probe::Restart && id == follower { leader } else { id });
    let users = Load::start(&cluster.addresses(&Vec::from_iter(homes)), LoadConfig::steady(ids.len(), PACE))?;
    // Connected before the attacker, which may take all places.
    let mut observer = cluster.connect(leader, STATUS_WAIT)?;

    eprintln!("{}: preparing", attack.name);
    proc::raise_descriptor_limit(CONNECTIONS_MAX)?;
    let (ready, is_ready) = channel();
    let (begin, begins) = channel();
    let ports = Ports {
        clients: cluster.addresses(&ids),
        internal: ids.iter().map(|&id| cluster.internal_address(id)).collect(),
        web: ids.iter().filter_map(|id| cluster.port(*id, "web_port")).collect(),
        irc: ids.iter().filter_map(|id| cluster.port(*id, "irc_port")).collect(),
        http: ids.iter().filter_map(|id| cluster.port(*id, "http_port")).collect(),
        push_service,
    };
    attack.probe.prepare(&cluster)?;
    let operator = context::OperatorAccess { program: program.to_owned(), config: cluster.config() };
    let mut context = AttackContext::new(ports, operator, source, time, ready, begins);
    let attacker = thread::spawn(move || (attack.run)(&mut context).map(|()| context));
    if let Err(silence) = is_ready.recv_timeout(PREPARE_WAIT) {
        anyhow::ensure!(silence == RecvTimeoutError::Disconnected, "the attack is not prepared in time");
        return attacker.join().expect("an attacker does not panic").and(Err(anyhow!("the attack did not begin")));
    }
    let before = LeaderSample::at(&cluster, &Status::parse(&observer.request("11|")?)?)?;
    let resident = resident_mib(&cluster)?;
    let stolen_before = proc::stolen_time()?;
    let begun = Instant::now();
    begin.send(())?;
    let disk = thread::spawn(move || proc::longest_disk_wait(time));
    let probed = thread::scope(|scope| {
        scope.spawn(|| show_progress(attack.name, time.as_secs(), &users));
        attack.probe.measure(&mut cluster, leader, follower, time)
    });
    let answers = users.stop();
    let context = attacker.join().expect("an attacker does not panic")?;
    let mut figures =
        summarize_answers(answers?.into_iter().filter(|answer| (begun..begun + time).contains(&answer.due)));
    figures.push(("disk_max_ms", disk.join().expect("a write does not panic")?.as_secs_f64() * 1000.0));
    figures.push(("stolen_ms", proc::stolen_time()?.saturating_sub(stolen_before).as_millis() as f64));
    figures.extend(probed?);
    let held = resident_mib(&cluster)?;
    figures.extend([("memory_mib_before", resident), ("memory_mib_after", held)]);
    if attack.bounds.iter().any(|(name, _)| *name == "held_kib_each")
        && let Some(connections) = context.counts.get("connections")
    {
        figures.push(("held_kib_each", (held - resident) * 1024.0 / *connections as f64));
    }
    figures.extend(context.counts.iter().map(|(name, count)| (*name, *count as f64)));
    drop(context);

    let status = cluster.await_state("the leader answers", |_| true);
    match status.map_err(anyhow::Error::from).and_then(|status| LeaderSample::at(&cluster, &status)) {
        Ok(after) => figures.extend(after.since(&before, time)),
        // Without these figures the attack fails.
        Err(error) => eprintln!("{}: the cluster does not recover: {error:#}", attack.name),
    }
    Ok(figures)
}

/// Shows progress until the time is over.
fn show_progress(name: &str, seconds: u64, users: &Load) {
    let before = users.acked();
    for passed in 1..=seconds {
        pass(Duration::from_secs(1));
        if passed % PROGRESS_SECONDS == 0 {
            eprintln!("{name}: {passed} of {seconds} s, {} messages acknowledged", users.acked() - before);
        }
    }
}

/// Summarizes the honest users' messages: how many were sent and refused, and the quantiles of their latency.
fn summarize_answers(answers: impl Iterator<Item = Answer>) -> Figures {
    let (accepted, refused): (Vec<_>, Vec<_>) = answers.partition(|answer| answer.refusal.is_none());
    if let Some(example) = refused.iter().find_map(|answer| answer.refusal.as_ref()) {
        eprintln!("refused: {example}");
    }
    let counts = [("sent", (accepted.len() + refused.len()) as f64), ("refused", refused.len() as f64)];
    counts.into_iter().chain(Times::from_iter(accepted).quantiles()).collect()
}
