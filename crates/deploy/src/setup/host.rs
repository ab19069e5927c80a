//! `plainsong host`: adds hosts to the config and the firewall rules, or replaces or removes one, and applies the result.

use std::net::SocketAddr;
use std::path::Path;

use chat::comma_separated;
use clap::{Args, Subcommand};
use plainsong_command::access::wire::ReplicaConnection;
use plainsong_command::report::Report;
use plainsong_command::{Exit, Failure, block_on, output};
use plainsong_server::config::{Config, FIREWALL_FILE, ReplicaConfig};

use super::apply::{UNCHANGED, apply, connect};
use super::bundle::{self, Bundle, CONFIG_FILE};
use super::changes::{self, HostChange};
use super::hosts::{look_up, parse_addresses};
use super::options::{RolloutArgs, load_cluster};
use super::removal;
use super::watch::{query, wait_for};
use super::{edit, firewall, rollout};

/// The text at the end of `--help`.
pub const HELP: &str = "\
Install the package on the new host, and run this where you run `plainsong apply`. It waits for the new host's DNS record, updates the \
config and the firewall rules on all hosts as `plainsong apply` does, and waits until the new replica votes. If it is interrupted, run \
it again.

Examples:
  plainsong host add 198.51.100.2 203.0.113.3
  plainsong host replace 203.0.113.3 203.0.113.9
  plainsong host remove 203.0.113.3";

const ADD_HELP: &str = "\
Install the package on each new host first. If the command is interrupted, run it again.

Examples:
  plainsong host add 198.51.100.2 203.0.113.3
  plainsong host add d.example=192.0.2.4,2001:db8::4";

const REPLACE_HELP: &str = "\
Install the package on the new host first, and point the lost host's DNS record to it. If the command is interrupted, run it again. If \
several hosts are lost, replace one at a time, and name the replicas of the others with --skip.

Examples:
  plainsong host replace 203.0.113.3 203.0.113.9
  plainsong host replace 198.51.100.2 198.51.100.9 --skip 3
  plainsong host replace 203.0.113.3    (the new host has the same address)";

/// The arguments of `plainsong host`.
#[derive(Debug, Args)]
pub struct HostArgs {
    #[command(subcommand)]
    action: HostAction,
}

#[derive(Debug, Subcommand)]
enum HostAction {
    /// Add hosts to the cluster, each with a new replica
    #[command(after_help = ADD_HELP)]
    Add {
        /// The address of a new host, HOSTNAME=ADDRESS, or a HOSTNAME that already resolves
        #[arg(required = true, value_name = "HOST")]
        hosts: Vec<String>,
        #[command(flatten)]
        options: RolloutArgs,
    },
    /// Take a running or lost host out of the cluster, the config and the firewall rules
    #[command(
        after_help = "Examples:\n  plainsong host remove 203.0.113.3\n  plainsong host remove host3.chat.example --yes"
    )]
    Remove {
        /// Its address, its name, or the id of its replica
        host: String,
        #[command(flatten)]
        options: RolloutArgs,
    },
    /// Give the name and the replica of a lost host to a new one
    #[command(after_help = REPLACE_HELP)]
    Replace {
        /// The address of the lost host, which the firewalls then no longer admit. A comma separates an IPv4 and an IPv6 address
        old_address: String,
        /// The address of the new host [default: the same]
        new_address: Option<String>,
        #[command(flatten)]
        options: RolloutArgs,
    },
}

/// Runs `plainsong host`. `named` is the value of `--config`.
pub fn run(args: &HostArgs, named: Option<&Path>) -> Result<(), Failure> {
    let (file, config) = load_cluster(named)?;
    let usage = |why: String| Failure::new(Exit::Usage, why);
    let (change, options) = match &args.action {
        HostAction::Remove { host, options } => return removal::run(options, file, &config, host),
        HostAction::Add { hosts, options } => (changes::add(&config, hosts, &look_up).map_err(usage)?, options),
        HostAction::Replace { old_address, new_address, options } => {
            let parse = |text| {
                parse_addresses(text).map_err(|why| usage(format!("{why}; {FIREWALL_FILE} lists those of the hosts")))
            };
            let old = parse(old_address)?;
            let new = parse(new_address.as_ref().unwrap_or(old_address))?;
            let change = changes::replace(&config, &old, &new, &look_up).map_err(usage)?;
            (change, options)
        }
    };
    let changed = Config { replicas: change.replicas.clone(), ..config.clone() };
    let options = &connect(options, file, &changed);
    let edits = edit_files(file, &config, &change)?;
    let mut also_lost = Vec::new();
    if !change.removed.is_empty() {
        let reports = query(file)?;
        let lost =
            changed.replicas.iter().find(|replica| replica.host == change.added[0].name).expect("it keeps its name");
        check_is_lost(file, &change, lost, &reports)?;
        check_majority(&config, &reports)?;
        let is_silent = |id: &u16| reports.iter().all(|report| report.answered_by != u64::from(*id));
        let others =
            config.replicas.iter().map(|replica| replica.id).filter(|id| *id != lost.id && !options.skip.contains(id));
        also_lost.extend(others.filter(is_silent).filter(|_| !reports.is_empty()));
    }
    wait_for("DNS", options.timeout, "nothing was changed: correct the DNS records", || {
        let wrong = change
            .added
            .iter()
            .filter_map(|host| changes::dns_obstacle(host, &look_up(&host.name).unwrap_or_default()));
        Ok(wrong.reduce(|one, other| format!("{one}; {other}")))
    })?;
    apply(options, file, &changed, edits).map_err(|failure| advise_to_skip(failure, &options.skip, &also_lost))?;
    if options.dry_run {
        return Ok(());
    }
    remind_of_common_name(&changed, &change);
    Ok(output::print_advice("next: plainsong check-config --online\n")?)
}

/// Fails if a replica still runs at an address that the firewalls would shut out.
fn check_is_lost(file: &Path, change: &HostChange, lost: &ReplicaConfig, reports: &[Report]) -> Result<(), Failure> {
    let rules = bundle::read(&file.with_file_name(FIREWALL_FILE)).unwrap_or_default();
    let new = &change.added[0].addresses;
    // A laptop cannot reach `port`. But while the firewalls do not admit the new host, a replica that the leader hears is the old one.
    let is_heard = rollout::leading(reports)
        .is_some_and(|best| best.voters().any(|voter| voter == (lost.id.into(), true)))
        && firewall::shuts_out(&rules, new);
    for address in change.removed.iter().filter(|address| !new.contains(address)) {
        output::print_stderr(&format!("checking that no replica runs at {address}"));
        let answer = block_on(ReplicaConnection::open(&SocketAddr::new(*address, lost.port).to_string(), None))?;
        if let Some(id) = answer.ok().map(|connection| connection.replica).or(is_heard.then_some(lost.id)) {
            let next = format!("to replace that host, first run `systemctl disable --now plainsong@{id}` there");
            return Err(Failure::new(Exit::Failed, format!("replica {id} still runs at {address}: {next}")));
        }
    }
    Ok(())
}

/// Fails if too few replicas are left for a new one to join.
fn check_majority(config: &Config, reports: &[Report]) -> Result<(), Failure> {
    if !rollout::lacks_majority(config, reports) {
        return Ok(());
    }
    let answering = comma_separated(reports.iter().map(|report| report.answered_by));
    let is_silent = |id: &u16| reports.iter().all(|report| report.answered_by != u64::from(*id));
    let silent = config.replicas.iter().map(|replica| replica.id).filter(is_silent);
    let silent = Vec::from_iter(silent.map(|id| id.to_string())).join(",");
    let why = format!(
        "{UNCHANGED}: only replica {answering} answers, and a new host can join only while a majority serves\n\
         if the other hosts will come back soon, wait for them\n\
         if they are lost, make a new cluster of a survivor:\n  \
         plainsong apply --recover --skip {silent}\n\
         then replace one host at a time, and name the replicas that are still missing with --skip\n\
         messages that have not reached a survivor are lost, so read docs/hosting/outage.md first"
    );
    Err(Failure::new(Exit::Failed, why))
}

/// Adds the way out to a refusal, if the `silent` replicas may be its cause.
fn advise_to_skip(failure: Failure, skipped: &[u16], silent: &[u16]) -> Failure {
    if silent.is_empty() || !failure.to_string().starts_with(UNCHANGED) {
        return failure;
    }
    let all = skipped.iter().chain(silent).map(u16::to_string).collect::<Vec<_>>().join(",");
    let next = format!("if its host is lost too, add --skip {all} now, and replace that host next");
    Failure::new(
        failure.exit(),
        format!("{failure}\nreplica {} does not answer either: {next}", comma_separated(silent)),
    )
}

/// Returns the new texts of the config and of the firewall rules.
pub(super) fn edit_files(file: &Path, config: &Config, change: &HostChange) -> Result<Bundle, Failure> {
    let mut edits = Bundle::default();
    if change.replicas != config.replicas {
        let before = bundle::read(file)?;
        let text =
            serde_yaml::to_value(&change.replicas).and_then(|replicas| edit::set(&before, "replicas", &replicas));
        edits.insert(CONFIG_FILE, text.map_err(|error| Failure::of(Exit::Config, &error))?);
    }
    let path = file.with_file_name(FIREWALL_FILE);
    if path.exists() {
        let rules = bundle::read(&path)?;
        let added: Vec<_> = change.added.iter().flat_map(|host| host.addresses.clone()).collect();
        if !change.removed.is_empty()
            && !change.removed.iter().chain(&added).any(|address| firewall::mentions(&rules, *address))
        {
            let old = comma_separated(&change.removed);
            let next = "give the address that the lost host had, or write the new one there by hand";
            return Err(Failure::new(Exit::Usage, format!("{} does not list {old}: {next}", path.display())));
        }
        let rules = firewall::change(&rules, &change.removed, &added).map_err(|why| Failure::new(Exit::Config, why))?;
        edits.insert(FIREWALL_FILE, rules);
    }
    Ok(edits)
}

pub(super) fn remind_of_common_name(config: &Config, change: &HostChange) {
    if !config.has_tls() && !config.web.proxies.is_empty() {
        output::print_stderr("update the proxy's upstream servers, and `web.proxies` if the host runs a proxy itself");
        return;
    }
    let Some(name) = changes::common_name(config) else { return };
    let found = look_up(&name).unwrap_or_default();
    let added: Vec<_> = change.added.iter().flat_map(|host| &host.addresses).collect();
    for address in added.iter().filter(|address| !found.contains(address)) {
        output::print_stderr(&format!("add {address} to the DNS records of {name}, so that browsers use the new host"));
    }
    for address in change.removed.iter().filter(|address| found.contains(address) && !added.contains(address)) {
        output::print_stderr(&format!(
            "remove {address} from the DNS records of {name}: it delays browsers and certificates"
        ));
    }
}
