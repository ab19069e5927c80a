//! `plainsong host`: adds hosts to the config and the firewall rules, or replaces a lost one, and applies the result.

use std::net::SocketAddr;
use std::path::Path;

use chat::comma_separated;
use clap::{Args, Subcommand};
use plainsong_server::config::{Config, FIREWALL_FILE};

use super::apply::{ApplyArgs, apply, wait_for};
use super::bundle::{self, Bundle, CONFIG_FILE};
use super::changes::{self, HostChange};
use super::hosts::{look_up, parse_addresses};
use super::install::load_cluster;
use super::{edit, firewall};
use crate::access::wire::ReplicaConnection;
use crate::terminal::output;
use crate::{Exit, Failure, block_on};

pub(crate) const HELP: &str = "\
Install the package on the new host, and run this as root on a host of the cluster. It waits for the new host's DNS record, updates the \
config and the firewall rules on all hosts as `plainsong apply` does, and waits until the new replica votes. If it is interrupted, run \
it again.

Examples:
  plainsong host add 198.51.100.2 203.0.113.3
  plainsong host replace 203.0.113.3 203.0.113.9

To take a replica out of the cluster, use `plainsong leave` or `plainsong remove`.";

const ADD_HELP: &str = "\
Install the package on each new host first. If the command is interrupted, run it again.

Examples:
  plainsong host add 198.51.100.2 203.0.113.3
  plainsong host add d.example=192.0.2.4,2001:db8::4";

const REPLACE_HELP: &str = "\
Install the package on the new host first, and point the lost host's DNS record to it. If the command is interrupted, run it again.

Examples:
  plainsong host replace 203.0.113.3 203.0.113.9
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
        options: ApplyArgs,
    },
    /// Give the name and the replica of a lost host to a new one
    #[command(after_help = REPLACE_HELP)]
    Replace {
        /// The address of the lost host, which the firewalls then no longer admit. A comma separates an IPv4 and an IPv6 address
        old_address: String,
        /// The address of the new host [default: the same]
        new_address: Option<String>,
        #[command(flatten)]
        options: ApplyArgs,
    },
}

/// Runs `plainsong host`. `named` is the value of `--config`.
pub fn run(args: &HostArgs, named: Option<&Path>) -> Result<(), Failure> {
    let (file, config) = load_cluster(named)?;
    let usage = |why: String| Failure::new(Exit::Usage, why);
    let (change, options) = match &args.action {
        HostAction::Add { hosts, options } => (changes::add(&config, hosts, &look_up).map_err(usage)?, options),
        HostAction::Replace { old_address, new_address, options } => {
            let parse = |text| {
                parse_addresses(text).map_err(|why| usage(format!("{why}; {FIREWALL_FILE} lists those of the hosts")))
            };
            let old = parse(old_address)?;
            let new = parse(new_address.as_ref().unwrap_or(old_address))?;
            let change = changes::replace(&config, &old, &new, &look_up).map_err(usage)?;
            check_is_lost(&change)?;
            (change, options)
        }
    };
    let edits = edit_files(file, &config, &change)?;
    wait_for("DNS", options.timeout, "nothing was changed: correct the DNS records", || {
        let wrong = change
            .added
            .iter()
            .filter_map(|host| changes::dns_obstacle(host, &look_up(&host.name).unwrap_or_default()));
        Ok(wrong.reduce(|one, other| format!("{one}; {other}")))
    })?;
    let config = Config { replicas: change.replicas.clone(), ..config };
    apply(options, file, &config, edits)?;
    remind_of_common_name(&config, &change);
    Ok(output::print_advice("next: plainsong check-config --online\n")?)
}

/// Fails if a replica still answers at an address that the firewalls would shut out.
fn check_is_lost(change: &HostChange) -> Result<(), Failure> {
    let host = &change.added[0];
    let port = change.replicas.iter().find(|replica| replica.host == host.name).expect("it keeps its name").port;
    for address in change.removed.iter().filter(|address| !host.addresses.contains(address)) {
        output::print_stderr(&format!("checking that no replica runs at {address}"));
        if let Ok(connection) = block_on(ReplicaConnection::open(&SocketAddr::new(*address, port).to_string(), None))? {
            let id = connection.replica;
            let next = format!("to replace that host, first run `systemctl disable --now plainsong@{id}` there");
            return Err(Failure::new(Exit::Failed, format!("replica {id} still runs at {address}: {next}")));
        }
    }
    Ok(())
}

/// Returns the new texts of the config and of the firewall rules.
fn edit_files(file: &Path, config: &Config, change: &HostChange) -> Result<Bundle, Failure> {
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

fn remind_of_common_name(config: &Config, change: &HostChange) {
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
