//! The checks that `plainsong apply` makes before it changes anything.

use std::net::IpAddr;
use std::path::Path;
use std::time::Duration;

use chat::comma_separated;
use plainsong_command::report::Report;
use plainsong_command::shell::Shell;
use plainsong_command::shell::template::{self, ReplicaLocation};
use plainsong_command::{Exit, Failure, block_on, output};
use plainsong_server::acme::AccountKey;
use plainsong_server::config::program_files::{programs, sibling_name};
use plainsong_server::config::{Config, FIREWALL_FILE, is_local, program_problem};

use super::bundle::Bundle;
use super::hosts::look_up;
use super::local::{Step, find_replica};
use super::options::RolloutArgs;
use super::target::Target;
use super::watch::query;
use super::{firewall, rollout};
use crate::releases::refuse_outdated;
use crate::restore::choice::RECOVER_ADVICE;

/// Reaches and inspects every host. Returns those with data first, because the others may have to join them.
pub(super) fn inspect<'a>(
    args: &RolloutArgs,
    file: &Path,
    config: &'a Config,
    edits: &Bundle,
) -> Result<Vec<Target<'a>>, Failure> {
    for id in &args.skip {
        find_replica(config, *id)?;
    }
    let mut targets = Vec::new();
    for replica in config.replicas.iter().filter(|replica| !args.skip.contains(&replica.id)) {
        if !args.is_restored && !args.is_recovered {
            output::print_stderr(&format!("checking {}", replica.host));
        }
        let shell = Shell::find(config, &ReplicaLocation::of(replica), args.via.as_deref())?;
        let mut bundle = Bundle::collect(file, config, replica)?;
        bundle.overlay(edits);
        let mut target = Target::reach(replica, shell, bundle, args.services.no_firewall).map_err(|failure| {
            let id = replica.id;
            let next = if args.is_restore {
                format!("it may have newer messages than the backup\n{RECOVER_ADVICE}\nif it can never start with its data again, add --skip {id}")
            } else {
                format!("if that host is down, add --skip {id} to go on without it; if a majority is, see docs/hosting/outage.md")
            };
            Failure::new(failure.exit(), format!("{failure}\n{next}"))
        })?;
        check_unattended(&target.shell, args.timeout)?;
        target.is_quiet = args.is_restore;
        targets.push(target);
    }
    // A restore stops all replicas.
    let running = if args.is_restore { Vec::new() } else { query(file)? };
    refuse_outdated(targets.iter().map(|target| (&*target.replica.host, target.installed)), &running)?;
    targets.iter_mut().try_for_each(|target| target.inspect(file))?;
    targets.sort_by_key(|target| (target.found.is_empty(), !target.shell.is_local()));
    Ok(targets)
}

/// Checks the config against the cluster that has given the `reports`, and on every host.
pub(super) fn check_hosts(
    args: &RolloutArgs,
    config: &Config,
    targets: &[Target<'_>],
    reports: &[Report],
) -> Result<(), Failure> {
    if let Some(id) = rollout::unlisted_member(config, reports) {
        let next =
            format!("`plainsong apply --fetch` brings it here; to take it out, run `plainsong remove -i {id}` first");
        return Err(Failure::new(Exit::Config, format!("replica {id} is a member, but is not in the config: {next}")));
    }
    if let Some(rules) =
        targets.first().and_then(|target| target.bundle.get(FIREWALL_FILE)).filter(|_| !args.services.no_firewall)
    {
        check_firewall(rules, config, &args.skip)?;
    }
    for target in targets {
        target.take(Step::Check)?;
        // No restart will try the new settings.
        if !args.skip.is_empty() {
            target.take(Step::CheckPorts)?;
        }
    }
    Ok(())
}

/// Checks the content of the files next to the config. Each host checks that it has the others.
pub(super) fn check_files(file: &Path, config: &Config) -> Result<(), Failure> {
    config.read_secret()?;
    config.acme.as_ref().map(|acme| AccountKey::read(&acme.account_key)).transpose()?;
    config.certificate_warnings()?;
    for mut service in config.oncall.services() {
        service.token_file = service.token_file.and_then(|path| Some(file.with_file_name(sibling_name(file, &path)?)));
        service.read_token().map_err(|why| Failure::new(Exit::Config, why))?;
    }
    if let Some(mut login) = config.login.clone()
        && let Some(name) = sibling_name(file, &login.client_secret_file)
    {
        login.client_secret_file = file.with_file_name(name);
        login.read_secret().map_err(|why| Failure::new(Exit::Config, why))?;
    }
    let mut oncall = config.oncall.clone();
    oncall.watchdog_url_file =
        sibling_name(file, &oncall.watchdog_url_file).map(|name| file.with_file_name(name)).unwrap_or_default();
    if let Some(why) = oncall.watchdog_problem() {
        return Err(Failure::new(Exit::Config, why));
    }
    for program in programs(config).filter_map(|path| sibling_name(file, path)).map(|name| file.with_file_name(name)) {
        if let Some(why) = program_problem(&program) {
            return Err(Failure::new(Exit::Config, format!("{} {why}", program.display())));
        }
    }
    Ok(())
}

/// Fails if the rules would cut a replica off or expose it. All hosts load them at once, so a mistake could cost the majority.
fn check_firewall(rules: &str, config: &Config, skipped: &[u16]) -> Result<(), Failure> {
    for replica in config.replicas.iter().filter(|replica| !skipped.contains(&replica.id)) {
        let mut addresses = look_up(&replica.host).unwrap_or_default();
        // Behind a NAT, the others know this machine by another address than it does.
        addresses
            .retain(|address| !matches!(address, IpAddr::V4(own) if own.is_private() && is_local((*own, 0).into())));
        let problem = if config.replicas.len() > 1 && firewall::shuts_out(rules, &addresses) {
            format!("does not admit {} ({})", replica.host, comma_separated(&addresses))
        } else if firewall::leaves_open(rules, replica.internal_port) {
            format!("does not close the internal port {}", replica.internal_port)
        } else {
            continue;
        };
        return Err(Failure::new(
            Exit::Config,
            format!(
                "{FIREWALL_FILE} {problem}: correct it, or give the new address of a host to `plainsong host replace`"
            ),
        ));
    }
    Ok(())
}

/// Fails unless commands run without a terminal, as the restarts do.
fn check_unattended(shell: &Shell, limit: Duration) -> Result<(), Failure> {
    let line = shell.line("echo reached");
    let give_up = async {
        tokio::time::sleep(limit).await;
        "it did not finish in time".to_owned()
    };
    let (printed, errors) = block_on(template::capture(&line, give_up))?;
    if printed.contains("reached") {
        return Ok(());
    }
    Err(Failure::new(
        Exit::Failed,
        format!("`{line}` must work without a prompt, so use a key or an agent: {}", errors.trim()),
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_firewall_must_admit_every_host_that_is_not_skipped() {
        let replicas =
            comma_separated((1..=2).map(|id| format!("{{id: {id}, host: 192.0.2.{id}, port: 1, internal_port: 2}}")));
        let config = Config::parse(format!("secret_file: s\nreplicas: [{replicas}]").as_bytes()).expect("it is valid");
        let rules = "ip saddr { 192.0.2.1 } accept\ntcp dport { 1, 2 } iif != lo drop\n";
        assert!(
            check_firewall(rules, &config, &[]).is_err_and(|why| why.to_string().contains("does not admit 192.0.2.2"))
        );
        assert!(check_firewall(rules, &config, &[2]).is_ok());
    }
}
