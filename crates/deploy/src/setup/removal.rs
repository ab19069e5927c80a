//! `plainsong host remove`: takes a replica out of the cluster, stops its services, and applies a config without its host.

use std::path::Path;

use plainsong_command::output::{self, confirm};
use plainsong_command::shell::Shell;
use plainsong_command::shell::template::ReplicaLocation;
use plainsong_command::{Exit, Failure};
use plainsong_server::config::{Config, ReplicaConfig};

use super::apply::{UNCHANGED, apply, check, connect};
use super::bundle::{Bundle, CONFIG_FILE};
use super::changes::{HostChange, find_owner};
use super::edit;
use super::host::{edit_files, remind_of_common_name};
use super::hosts::{look_up, parse_addresses};
use super::options::RolloutArgs;
use crate::members::dismiss;

pub(super) fn run(options: &RolloutArgs, file: &Path, config: &Config, host: &str) -> Result<(), Failure> {
    let replica = find(config, host).map_err(|why| Failure::new(Exit::Usage, why))?;
    let ReplicaConfig { id, host, .. } = replica;
    let mut changed = config.clone();
    changed.replicas.retain(|other| other.id != *id);
    changed.avoid_as_leader.retain(|other| other != id);
    let removed = look_up(host).map_err(|error| {
        Failure::new(
            Exit::Failed,
            format!("{UNCHANGED}: {host} has no address ({error}); delete its DNS record only afterwards"),
        )
    })?;
    let change = HostChange { replicas: changed.replicas.clone(), added: Vec::new(), removed };
    let mut edits = edit_files(file, config, &change)?;
    if changed.avoid_as_leader != config.avoid_as_leader {
        let text = edit::set(
            edits.get(CONFIG_FILE).unwrap_or_default(),
            "avoid_as_leader",
            &changed.avoid_as_leader.clone().into(),
        );
        edits.insert(CONFIG_FILE, text.map_err(|error| Failure::of(Exit::Config, &error))?);
    }

    // A removal cannot be undone, so whatever would stop the apply must be found first.
    let options = connect(options, file, config);
    let without_it = RolloutArgs { skip: [&options.skip[..], &[*id]].concat(), ..options.clone() };
    let (_, reports, _) =
        check(&without_it, file, config, &Bundle::default()).map_err(|failure| failure.within(UNCHANGED))?;
    let left = changed.replicas.len();
    let caution = if left < 3 {
        ", so any failure stops the cluster, and the restarts that follow do so for a moment"
    } else {
        ""
    };
    output::print(&format!("this removes replica {id} at {host}, and leaves {left}{caution}\n"))?;
    if options.dry_run {
        return Ok(output::print(&format!("dry run: {UNCHANGED}\n"))?);
    }
    confirm("yes", options.yes)?;

    dismiss(config, *id)?;
    let stop = format!("systemctl disable --now plainsong@{id} plainsong-backup@{id}.timer");
    let has_answered = reports.iter().any(|report| report.answered_by == u64::from(*id));
    if !has_answered
        || !Shell::find(config, &ReplicaLocation::of(replica), options.via.as_deref())?
            .command(&stop)
            .status()?
            .success()
    {
        output::print_stderr(&format!("if {host} still exists, run `{stop}` there"));
    }
    apply(&RolloutArgs { yes: options.yes || left < 3, ..options }, file, &changed, edits)?;
    remind_of_common_name(&changed, &change);
    Ok(output::print(&format!(
        "next: erase the disk of {host}, which still has all messages and the cluster's secret\n"
    ))?)
}

fn find<'a>(config: &'a Config, host: &str) -> Result<&'a ReplicaConfig, String> {
    let named = config
        .replicas
        .iter()
        .find(|replica| replica.host.eq_ignore_ascii_case(host) || replica.id.to_string() == host);
    match named.or_else(|| find_owner(config, &parse_addresses(host).ok()?, &look_up)) {
        None => {
            Err(format!("the config has no host {host}; if its removal was interrupted, `plainsong apply` finishes it"))
        }
        Some(_) if config.replicas.len() == 1 => Err("the last host cannot be removed".to_owned()),
        Some(replica) if config.runs_here(replica) => {
            Err("run this on another machine, because the firewalls will shut this one out".to_owned())
        }
        Some(replica) => Ok(replica),
    }
}
