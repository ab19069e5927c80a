//! `plainsong report`: collects the status, the history of leaders, and each host's release, config and diagnostic log for a bug report.
//!
//! It queries the hosts through a shell command that the operator chooses, rather than through the replicas, because a replica that does
//! not start matters most. Failures are included in the report. The config comes from `check-config --print`, which omits the secret.

use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::Path;
use std::time::{Duration, SystemTime};

use chat::{Millis, comma_separated};
use clap::Args;
use futures_util::future::join_all;
use plainsong_client::Resolver;
use plainsong_command::access::wire::ANSWER_WAIT_MAX;
use plainsong_command::access::{routes, via};
use plainsong_command::settings_diff::flatten;
use plainsong_command::shell::check_via;
use plainsong_command::shell::template::{self, ReplicaLocation};
use plainsong_command::{DataArg, Failure, block_on, output};
use plainsong_deploy::status;
use plainsong_replica::replica::cluster::releases::RELEASE;
use plainsong_server::config::{Config, ReplicaConfig, is_built_in, without_padding};
use serde_yaml::Value;
use tokio::time::{Instant, sleep_until};

use super::leader;

pub(crate) const HELP: &str = "\
Examples:
  plainsong report > report.txt
  plainsong report --via 'ssh {host} sudo' > report.txt

The report does not contain the secret, passwords or messages. It does contain host names, and the logs may contain account names and \
client addresses. The commands on the hosts run without a terminal, so `ssh` and `sudo` must not prompt for a password.";

const SSH: &str = "ssh {host}";
/// The time limit for the first command on a host, which only prints the release. If it hangs, no other command is tried.
const FIRST_COMMAND_MAX: Duration = Duration::from_secs(8);
/// The time limit for the other commands on a host, which run at the same time.
const COMMANDS_MAX: Duration = Duration::from_secs(15);
/// The time limit for the first command on a host that this machine cannot reach. It is still tried, because `ssh` may know another route.
const UNREACHABLE_MAX: Duration = Duration::from_millis(2_500);

/// The arguments of `plainsong report`.
#[derive(Args, Debug)]
pub struct ReportArgs {
    /// The prefix that runs a command on a replica's host. It must contain a placeholder such as {id} or {host} [default: that of
    /// `plainsong apply`, or else 'ssh {host}', or no prefix for a replica that only this machine can reach]
    #[arg(long, value_name = "COMMAND")]
    pub via: Option<String>,
    /// The number of lines to include from the end of each diagnostic log
    #[arg(long, value_name = "N", default_value = "2000")]
    pub lines: u32,
    #[command(flatten)]
    pub data: DataArg,
}

/// What one host has answered.
struct HostReport {
    id: u16,
    /// The host's config, if it could be read.
    config: Option<Value>,
    text: String,
}

/// Runs `plainsong report`: prints diagnostic information about the cluster. `config` was read from `file`.
pub fn run(args: &ReportArgs, config: &Config, file: &Path) -> Result<(), Failure> {
    let args = &ReportArgs { via: via::choose(file, args.via.as_deref()), data: DataArg::default(), ..*args };
    check_via(args.via.as_deref())?;
    routes::use_for(config, args.via.as_deref());
    let asking = async {
        let hosts = join_all(config.replicas.iter().map(|replica| ask_host(args, config, replica, file)));
        tokio::join!(status::for_report(file), leader::history(config), hosts)
    };
    let (status, leaders, hosts) = block_on(asking)?;
    let [status, leaders] = [status, leaders].map(|response| response.unwrap_or_else(|failure| format!("{failure}\n")));
    let now = Millis::from_system_time(SystemTime::now());
    let mut text = format!("Report on cluster {}, created at {now} by release {RELEASE}\n", config.cluster);
    text += &format!("\n== Status\n{status}\n== Leaders\n{leaders}\n== Configs\n{}", compare(&hosts));
    text.extend(hosts.iter().map(|host| host.text.as_str()));
    // The log of an earlier release can have a secret that was pasted as `secret_file`.
    for secret in config.read_secret().into_iter().chain(Config::pasted_secrets(file)) {
        // A private key has several lines, which a log shows one by one.
        for line in without_padding(&secret).lines().map(str::trim).filter(|line| !line.is_empty()) {
            text = text.replace(line, "(hidden)");
        }
    }
    output::print(&text)?;
    for host in hosts.iter().filter(|host| host.config.is_none()) {
        output::print_stderr(&format!(
            "cannot read the config of replica {}; the report says why, and --via may help",
            host.id
        ));
    }
    Ok(())
}

async fn ask_host(args: &ReportArgs, config: &Config, replica: &ReplicaConfig, file: &Path) -> HostReport {
    let (id, place) = (replica.id, ReplicaLocation { id: replica.id.into(), address: replica.client_address() });
    let mut host = HostReport { id, config: None, text: format!("\n== Replica {id} ({})\n", replica.host) };
    let (before, program) = match &args.via {
        None if replica.exposed().is_none() => (String::new(), this_program(file)),
        _ if !place.is_shell_safe() => {
            host.text += "its `host` is not safe to use in a shell command\n";
            return host;
        }
        via => (place.fill_in(via.as_deref().unwrap_or(SSH)) + " ", "plainsong".to_owned()),
    };
    let print = format!("{program} check-config --print");
    let first = format!("{program} --version");
    let others = [
        format!("{program} check-config"),
        print.clone(),
        format!("systemctl cat plainsong@{id}"),
        format!("journalctl --no-pager -o short-iso-precise -u plainsong@{id} -n {}", args.lines),
    ];
    let is_given_up = Cell::new(false);
    let give_up = async {
        let started = Instant::now();
        let limit = if is_unreachable(config, replica).await { UNREACHABLE_MAX } else { FIRST_COMMAND_MAX };
        sleep_until(started + limit).await;
        is_given_up.set(true);
        "the host does not answer".to_owned()
    };
    let mut results = vec![(&first, template::capture(&format!("{before}{first}"), give_up).await)];
    if !is_given_up.get() {
        let deadline = Instant::now() + COMMANDS_MAX;
        let give_up = async || {
            sleep_until(deadline).await;
            format!("it did not finish within {} s", COMMANDS_MAX.as_secs())
        };
        let run = async |asked| (asked, template::capture(&format!("{before}{asked}"), give_up()).await);
        results.extend(join_all(others.iter().map(run)).await);
    }
    for (asked, (printed, errors)) in results {
        if *asked == print {
            host.config = serde_yaml::from_str(&printed).ok().filter(Value::is_mapping);
        }
        host.text += &format!("\n$ {before}{asked}\n");
        let is_comment = |line: &str| line.is_empty() || *asked == print && line.trim_start().starts_with('#');
        let lines = printed.lines().chain(errors.lines()).filter(|line| !is_comment(line));
        host.text.extend(lines.map(|line| output::column(line) + "\n"));
    }
    host
}

/// Whether the host of a replica neither accepts nor refuses a connection, while that of another one does. If all are silent, a firewall
/// may let only `ssh` pass.
async fn is_unreachable(config: &Config, replica: &ReplicaConfig) -> bool {
    let responds = async |replica: &ReplicaConfig| match Resolver::global()
        .connect(&replica.client_address(), ANSWER_WAIT_MAX)
        .await
    {
        Ok(_) => true,
        Err(error) => error.kind() == io::ErrorKind::ConnectionRefused,
    };
    let others = config.replicas.iter().filter(|other| other.id != replica.id);
    let (own, others) = tokio::join!(responds(replica), join_all(others.map(responds)));
    !own && others.contains(&true)
}

/// Returns the shell command that runs this program with its config.
fn this_program(file: &Path) -> String {
    let quoted = |path: &Path| super::quoted(&path.display().to_string());
    let program = std::env::current_exe().map_or_else(|_| "plainsong".to_owned(), |path| quoted(&path));
    if is_built_in(file) { program } else { format!("{program} --config {}", quoted(file)) }
}

/// Lists the settings that differ between hosts, each with its values and the replicas that have them.
fn compare(hosts: &[HostReport]) -> String {
    let read = hosts.iter().filter_map(|host| Some((host.id, settings(host.config.as_ref()?))));
    let configs: BTreeMap<u16, BTreeMap<String, String>> = read.collect();
    let mut text = String::new();
    for key in configs.values().flat_map(BTreeMap::keys).collect::<BTreeSet<_>>() {
        let mut values = BTreeMap::<&str, Vec<u16>>::new();
        for (id, config) in &configs {
            values.entry(config.get(key).map_or("not set", String::as_str)).or_default().push(*id);
        }
        if values.len() > 1 {
            let each: Vec<_> =
                values.iter().map(|(value, ids)| format!("{value} on {}", comma_separated(ids))).collect();
            text += &(output::column(&format!("{key}: {}", each.join("; "))) + "\n");
        }
    }
    let (known, unknown): (Vec<u16>, Vec<u16>) =
        hosts.iter().map(|host| host.id).partition(|id| configs.contains_key(id));
    if text.is_empty() && !known.is_empty() {
        text = format!("equal on {}; secrets are not compared\n", comma_separated(&known));
    }
    if !unknown.is_empty() {
        text += &format!("not read on {}\n", comma_separated(&unknown));
    }
    text
}

fn settings(config: &Value) -> BTreeMap<String, String> {
    let mut flat = BTreeMap::new();
    flatten("", &serde_json::to_value(config).unwrap_or_default(), &mut flat);
    flat
}

#[cfg(test)]
mod tests {
    use super::*;

    fn compared(configs: &[&str]) -> String {
        let host = |(text, id): (&&str, u16)| HostReport {
            id,
            config: serde_yaml::from_str(text).ok().filter(Value::is_mapping),
            text: String::new(),
        };
        compare(&configs.iter().zip(1..).map(host).collect::<Vec<_>>())
    }

    #[test]
    fn only_settings_that_differ_are_named() {
        let usual = "{ replicas: [{ id: 3, port: 1 }, { id: 7, port: 1 }], limits: { list: 5 } }";
        let other = "{ replicas: [{ id: 7, port: 2 }, { id: 3, port: 1 }], limits: { list: 5 }, tls: { ca: a } }";
        assert_eq!(
            compared(&[usual, other, usual]),
            "replicas.7.port: 1 on 1, 3; 2 on 2\ntls.ca: \"a\" on 2; not set on 1, 3\n"
        );
        assert_eq!(compared(&[usual, "", usual]), "equal on 1, 3; secrets are not compared\nnot read on 2\n");
    }
}
