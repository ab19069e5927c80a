//! The steps that set up this machine as the host of a replica. Each can be repeated.

use std::fs::{self, File};
use std::io::{ErrorKind, Write as _};
use std::net::TcpListener;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

use chat::comma_separated;
use clap::ValueEnum;
use futures_util::future::join_all;
use plainsong_client::Resolver;
use plainsong_command::access::wire::ReplicaConnection;
use plainsong_command::{Exit, Failure, block_on, output, report};
use plainsong_server::config::program_files::{programs, sibling_name};
use plainsong_server::config::{
    BACKUP_FILE, BackupPlan, Config, FIREWALL_FILE, PACKAGED_FILE, ReplicaConfig, program_problem, resolve,
    without_padding,
};
use plainsong_storage::LogReader;

use super::bundle::{self, Bundle, CONFIG_FILE, RECORD_FILE, SNAPSHOT_FILE};
use super::inspection::Inspection;
use super::record::Record;
use super::rollout::{self, Peer};
use super::service::{self, systemctl};
use super::{backups, ufw};
use crate::check_config;
use crate::restore::replica::UNFINISHED_FILE;

/// The service that loads the firewall rules, now and at each boot.
const FIREWALL_UNIT: &str = "plainsong-firewall";
const FIREWALL_ADVICE: &str = "install the package nftables, or add --no-firewall if another firewall closes the ports";
/// The time limit for a connection to another replica.
const CONNECT_MAX: Duration = Duration::from_secs(4);

/// A part of the setup.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Step {
    /// Print what the host has, as JSON
    Inspect,
    /// Test whether the other steps can succeed, and change nothing
    Check,
    /// Test whether the replica's new ports are free
    CheckPorts,
    /// Write the files, load the firewall rules, and set the timer for backups
    Copy,
    /// Start the replica, as a new member if necessary
    Start,
    /// Keep the files as those to go back to, because the replica works with them
    Commit,
}

/// Takes one step for replica `id`, or else copies and starts. Returns what to print.
pub(super) fn install(id: u16, bundle: &Bundle, step: Option<Step>, no_firewall: bool) -> Result<String, Failure> {
    let file = Path::new(PACKAGED_FILE);
    let config = admit(id, bundle)?;
    let replica = find_replica(&config, id)?;
    let rules = bundle.get(FIREWALL_FILE).filter(|_| !no_firewall);
    let host = &replica.host;
    let refuse = |why: String| Failure::new(Exit::Config, format!("{host}: {why}"));
    if matches!(step, None | Some(Step::Check)) {
        if let Some(warning) = ufw::warning(replica, rules.is_some()) {
            output::print_stderr(&format!("warning: {warning}"));
        }
        if let Some(plan) = bundle.backup_plan().filter(|plan| plan.is_daily) {
            backups::check_folder(&plan.folder).map_err(refuse)?;
        }
    }
    let done = match step {
        Some(Step::Inspect) => {
            let found = serde_json::to_string(&inspect(id, bundle)?).expect("strings are valid JSON");
            return Ok(format!("\n{found}\n"));
        }
        Some(Step::Check) => {
            check_files(file, &config, id, bundle).map_err(refuse)?;
            return rules.map_or(Ok(()), check_rules).map(|()| String::new());
        }
        Some(Step::CheckPorts) => return check_ports(file, replica).map(|()| String::new()).map_err(refuse),
        Some(Step::Commit) => {
            let unfinished = config.replica_dir(id).join(UNFINISHED_FILE);
            if unfinished.exists() {
                fs::remove_file(unfinished)?;
            }
            return commit(file, bundle).map(|()| String::new());
        }
        Some(Step::Copy) => match copy(file, id, bundle, rules.is_some())?[..] {
            [] => "the files are up to date".to_owned(),
            ref changed => format!("wrote {}", comma_separated(changed)),
        },
        Some(Step::Start) => start(file, &config, id).map(|_| format!("replica {id} is running"))?,
        None => {
            let changed = copy(file, id, bundle, rules.is_some())?;
            let has_started = start(file, &config, id)?;
            if has_started {
                commit(file, bundle)?;
            }
            let is_outdated = !has_started && changed.iter().any(|name| name == CONFIG_FILE);
            let state =
                if is_outdated { "keeps running, and uses the new config after its restart" } else { "is running" };
            format!("replica {id} {state}")
        }
    };
    Ok(format!("{host}: {done}\n"))
}

/// Returns the config in `bundle`. Fails unless this process may set up this machine with it, as the host of replica `id`.
fn admit(id: u16, bundle: &Bundle) -> Result<Config, Failure> {
    if !rustix::process::geteuid().is_root() {
        let next = "use `sudo`, or from another machine --via 'ssh USER@{host} sudo'";
        return Err(Failure::new(Exit::Failed, format!("only root can set up a host: {next}")));
    }
    let config = Config::parse(bundle.get(CONFIG_FILE).unwrap_or_default().as_bytes()).map_err(|problems| {
        Failure::new(Exit::Config, format!("{}: install the same release on all hosts", problems[0].what))
    })?;
    check_host(&config, find_replica(&config, id)?)?;
    check_no_other_cluster(Path::new(PACKAGED_FILE), &config, bundle)?;
    Ok(config)
}

/// Returns what this machine has, which is to get `bundle` as the host of replica `id`.
pub(super) fn inspect(id: u16, bundle: &Bundle) -> Result<Inspection, Failure> {
    let file = Path::new(PACKAGED_FILE);
    let new = admit(id, bundle)?;
    let installed = Config::load(file).ok();
    let found = Inspection::of_files(|name| Ok(bundle::read(&file.with_file_name(name)).ok()))?;
    let data = installed.as_ref().unwrap_or(&new).replica_dir(id);
    let backups = fs::read_dir(BackupPlan::parse(bundle.get(BACKUP_FILE).unwrap_or_default()).folder);
    Ok(Inspection {
        has_data: data.exists(),
        is_emptied: data.exists() && !data.join("log.db").exists(),
        is_restoring: data.join(UNFINISHED_FILE).exists(),
        knows_of_recovery: plainsong_storage::read_lineage(&data).is_ok_and(|lineage| !lineage.is_empty()),
        has_backups: backups.into_iter().flatten().flatten().any(|entry| plainsong_storage::is_backup(&entry.path())),
        lacks_secret: installed.as_ref().is_some_and(|config| config.read_secret().is_err()),
        digest: installed.map(|config| config.digest(file)),
        has_failed_backup: bundle.has_backups() == Some(true) && service::has_failed(&backups::unit(id)),
        ..found
    })
}

/// Starts the replica, as a new member if necessary. Returns `false` if it has just kept running.
fn start(file: &Path, config: &Config, id: u16) -> Result<bool, Failure> {
    let has_data = Config::load(file).as_ref().unwrap_or(config).replica_dir(id).exists();
    let was_running = has_data && service::is_running(id);
    let others = config.replicas.iter().filter(|other| other.id != id);
    let peers = block_on(join_all(others.map(async |other| (other, examine(other).await))))?;
    let contact =
        rollout::join_contact(config, id, has_data, &peers).map_err(|why| Failure::new(Exit::Temporary, why))?;
    service::start(id, contact.as_deref())?;
    Ok(!was_running || contact.is_some())
}

fn commit(file: &Path, bundle: &Bundle) -> Result<(), Failure> {
    bundle::write_private(&file.with_file_name(SNAPSHOT_FILE), &bundle.snapshot().to_json())
}

/// Fails if another program listens on a port that the replica does not have yet.
fn check_ports(file: &Path, replica: &ReplicaConfig) -> Result<(), String> {
    let Some(old) = Config::load(file).ok().and_then(|config| config.replica(replica.id).cloned()) else {
        return Ok(());
    };
    for (key, port) in replica.ports().filter(|(_, port)| old.ports().all(|(_, used)| used != *port)) {
        if replica.listening(port).and_then(TcpListener::bind).is_err_and(|error| error.kind() == ErrorKind::AddrInUse)
        {
            return Err(format!(
                "`{key}` {port} is in use: find the process with `ss -ltnp` and stop it, or choose another port"
            ));
        }
    }
    Ok(())
}

pub(super) fn find_replica(config: &Config, id: u16) -> Result<&ReplicaConfig, Failure> {
    config.replica(id).ok_or_else(|| {
        let known = comma_separated(config.replicas.iter().map(|replica| replica.id));
        Failure::new(Exit::Usage, format!("the config has no replica {id}; it has {known}"))
    })
}

/// Returns the names of the files that have changed.
fn copy(file: &Path, id: u16, bundle: &Bundle, loads_rules: bool) -> Result<Vec<String>, Failure> {
    // The lock makes the comparison and the writes one step.
    fs::create_dir_all(file.with_file_name(""))?;
    let folder = File::open(file.with_file_name(""))?;
    folder.lock()?;
    let mut bundle = bundle.clone();
    if let Some(record) = bundle.get(RECORD_FILE).and_then(Record::parse) {
        if !record.may_replace(Record::read(file).as_ref()) {
            let why = "another apply has changed this host meanwhile: when it has ended, run `plainsong apply --fetch`, and apply again";
            return Err(Failure::new(Exit::Temporary, why));
        }
        bundle.insert(RECORD_FILE, Record { replaces: Vec::new(), ..record }.to_json());
    }
    let changed = bundle.write(file)?;
    drop(folder);
    for warning in check_config::warnings(file, &Config::load(file)?)? {
        output::print_stderr(&format!("warning: {warning}"));
    }
    if loads_rules {
        systemctl(&["enable", FIREWALL_UNIT], FIREWALL_ADVICE)?;
        systemctl(&["restart", FIREWALL_UNIT], FIREWALL_ADVICE)?;
    }
    if let Some(is_on) = bundle.has_backups() {
        let verb = if is_on { "enable" } else { "disable" };
        systemctl(&[verb, "--now", &format!("plainsong-backup@{id}.timer")], "install the package again")?;
    }
    Ok(changed)
}

/// Finds out how another replica looks from this machine.
async fn examine(replica: &ReplicaConfig) -> Peer {
    let connect = async |port| Resolver::global().connect(&replica.address(port), CONNECT_MAX).await.map(drop);
    let asking = async { report::ask(&mut ReplicaConnection::open(&replica.client_address(), None).await?).await };
    let public_port = replica.http_port.or(replica.web_port).or(replica.tls_port).unwrap_or(replica.port);
    match tokio::join!(connect(replica.internal_port), connect(public_port), asking) {
        (Err(error), Ok(()), _) if error.kind() != ErrorKind::ConnectionRefused => Peer::Blocked,
        (_, _, Ok(report)) => Peer::Answers(report),
        _ => Peer::Down,
    }
}

/// Fails if the config names something that is neither in the bundle nor on this machine.
fn check_files(file: &Path, config: &Config, id: u16, bundle: &Bundle) -> Result<(), String> {
    let installed = |path: &Path| resolve(&file.with_file_name(""), path).unwrap_or_else(|_| path.to_owned());
    let is_copied = |path: &Path| sibling_name(file, path).is_some_and(|name| bundle.get(name).is_some());
    for program in programs(config).map(installed).filter(|path| !is_copied(path)) {
        if let Some(why) = program_problem(&program) {
            return Err(format!("{} {why}; only scripts in the config's directory are copied", program.display()));
        }
    }
    let keys = config.tls.iter().flat_map(|tls| [&tls.cert, &tls.key, &tls.ca]);
    let keys = keys.chain(config.acme.iter().map(|acme| &acme.account_key)).chain([&config.secret_file]);
    let keys = keys.chain(config.token_files());
    let mut keys = keys.filter(|path| !path.as_os_str().is_empty()).map(|path| installed(path));
    if let Some(missing) = keys.find(|path| !is_copied(path) && !path.exists()) {
        let rule = "only files in the config's directory are copied, and a certificate only if it names this host";
        return Err(format!("{} is missing: install it; {rule}", missing.display()));
    }
    let new_dir = installed(&config.replica_dir(id));
    // Where the operator has edited the file, only the running replica's data shows what it said before.
    if fs::read_to_string(file).ok().as_deref() == bundle.get(CONFIG_FILE) && service::is_running(id) {
        check_data(&new_dir, &config.cluster)?;
    }
    match Config::load(file).map(|old| old.replica_dir(id)) {
        Ok(old_dir) if old_dir.exists() && !new_dir.exists() => Err(format!(
            "`data_dir` has changed: stop the replica, and move {} to {}",
            old_dir.display(),
            new_dir.display()
        )),
        _ => Ok(()),
    }
}

/// Fails unless a running replica would find its data in `dir` after a restart.
fn check_data(dir: &Path, cluster: &str) -> Result<(), String> {
    if !dir.exists() {
        return Err(format!("`data_dir` has changed: stop the replica, and move its data to {}", dir.display()));
    }
    match LogReader::open(dir).and_then(|log| log.owner()) {
        Ok(owner) if owner.cluster != cluster => {
            Err(format!("a cluster cannot be renamed: write `cluster: {}` in the config", owner.cluster))
        }
        _ => Ok(()),
    }
}

fn check_rules(rules: &str) -> Result<(), Failure> {
    let started = Command::new("/usr/sbin/nft").args(["--check", "--file", "-"]).stdin(Stdio::piped()).spawn();
    let mut nft = started
        .map_err(|error| Failure::new(Exit::Failed, format!("cannot run `nft` ({error}): {FIREWALL_ADVICE}")))?;
    let sent = nft.stdin.take().expect("it is a pipe").write_all(rules.as_bytes());
    if nft.wait()?.success() && sent.is_ok() {
        return Ok(());
    }
    Err(Failure::new(Exit::Config, format!("nftables refuses {FIREWALL_FILE}: correct what it has printed")))
}

/// Fails if this machine is evidently the host of another replica, as after a mistake in `-i` or `--via`.
fn check_host(config: &Config, replica: &ReplicaConfig) -> Result<(), Failure> {
    let here: Vec<_> = config.replicas.iter().filter(|other| config.runs_here(other)).collect();
    match here.first() {
        Some(other) if here.iter().all(|other| other.host != replica.host) => {
            let why = format!(
                "this machine is {}, the host of replica {}: to set up {}, add --via 'ssh {{host}}'",
                other.host, other.id, replica.host
            );
            Err(Failure::new(Exit::Usage, why))
        }
        _ => Ok(()),
    }
}

/// Fails if a replica has run on this machine with another cluster name or secret. Overwriting them would lock it out of its cluster.
fn check_no_other_cluster(file: &Path, new: &Config, bundle: &Bundle) -> Result<(), Failure> {
    let Ok(old) = Config::load(file) else { return Ok(()) };
    let Some(dir) = old.replicas.iter().map(|replica| old.replica_dir(replica.id)).find(|dir| dir.exists()) else {
        return Ok(());
    };
    let new_secret = new.secret_file.file_name().and_then(|name| bundle.get(name.to_str()?));
    let has_other_secret =
        old.read_secret().ok().zip(new_secret).is_some_and(|(old, new)| without_padding(&old) != without_padding(new));
    if old.cluster == new.cluster && !has_other_secret {
        return Ok(());
    }
    let dir = dir.display();
    let why = if old.cluster == new.cluster {
        format!(
            "{dir} has the data of a cluster with another secret, so nothing was changed\n\
             the secret in your copy of the config is probably outdated: replace it with {} of this host\n\
             if that data is from an earlier cluster, stop its replica, and move the directory aside",
            old.secret_file.display()
        )
    } else {
        format!(
            "{dir} has the data of the cluster {0}, but the config names {1}, so nothing was changed\nto keep that data, write \
             `cluster: {0}` in the config\nonly if it is from an earlier cluster, stop its replica, and move the directory aside",
            old.cluster, new.cluster
        )
    };
    Err(Failure::new(Exit::Failed, why))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_running_replica_keeps_its_directory_and_its_cluster_name() {
        let dir = tempfile::tempdir().expect("a temporary directory");
        let _running =
            plainsong_storage::open(dir.path(), plainsong_consensus::ReplicaId(1), "choir").expect("it is new");
        assert_eq!(check_data(dir.path(), "choir"), Ok(()));
        assert!(check_data(dir.path(), "band").is_err_and(|why| why.contains("`cluster: choir`")));
        assert!(
            check_data(&dir.path().join("other"), "choir").is_err_and(|why| why.contains("`data_dir` has changed"))
        );
    }
}
