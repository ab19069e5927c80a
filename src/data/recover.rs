//! `plainsong recover --force`: creates a new cluster from one replica, after a majority of the disks is lost.
//!
//! Promise: nothing is changed while another replica reports that the cluster serves, or could serve. Silence proves
//! nothing: a wrong port looks like a lost disk. So the operator must name each replica that does not answer.
//!
//! The new cluster succeeds the old one, whose replicas therefore stop: see `plainsong_replica::wire::succession`. One that is made from a
//! backup succeeds none, so that trying a backup cannot stop the cluster from which it was taken.
//!
//! `consensus::founding::refounding` decides the changes to the log, and explains them.

mod others;

use std::path::Path;

use chat::comma_separated;
use clap::Args;
use plainsong_command::output::{self, confirm};
use plainsong_command::{Failure, block_on, load};
use plainsong_consensus::{Index, Member, Recovered};
use plainsong_deploy::recovery::has_voted;
use plainsong_deploy::restore::{RECOVERY_EFFECTS, Refounding, trim_archive};
use plainsong_server::config::{Config, ConfigError};
use plainsong_storage::{LogReader, read_lineage, write_lineage};

use super::{ReplicaDirArgs, cannot_proceed};

/// The arguments of `plainsong recover`.
#[derive(Args, Debug)]
pub struct RecoverArgs {
    #[command(flatten)]
    pub source: ReplicaDirArgs,
    /// Confirm that a majority of the replicas is permanently lost. Do not use this command for any other reason
    #[arg(long, required = true)]
    pub force: bool,
    /// The ids of the replicas that do not answer because they are permanently lost. List only those whose processes have certainly stopped
    #[arg(long, value_name = "IDS", value_delimiter = ',')]
    pub lost: Vec<u16>,
    /// Do not ask for confirmation
    #[arg(short, long)]
    pub yes: bool,
}

/// Runs `plainsong recover`, for when a majority of the replicas is permanently lost. Queries the other replicas, says what is lost, asks
/// for confirmation, and turns this replica into a new cluster.
pub fn run(args: &RecoverArgs, config: &Path) -> Result<(), Failure> {
    let dir = args.source.locate(config)?;
    plainsong_command::owner::write_as_owner(&dir)?;
    let owner = LogReader::open(&dir)?.owner()?;
    let mut opened = plainsong_storage::open(&dir, owner.member.id, &owner.cluster)?;
    let Refounding { cluster, batch } = Refounding::of(&opened)?;
    let config = of_cluster(args, config, &owner.cluster)?;
    let before = read_lineage(&dir)?;
    let old = LogReader::open(&dir)?.cluster()?.filter(|_| has_voted(&opened.recovered));
    let reversed = old.and_then(|old| before.successor_of(old));
    let notice = ask_others(&opened.recovered, config.as_ref(), &args.lost, reversed.is_some())?;
    output::print_stderr(
        &(first_step(&args.lost, old.is_some()) + &notice + &warning(&opened.recovered, &owner.cluster)),
    );
    if let Some(reversed) = reversed {
        output::print_stderr(&format!(
            "This reverses the recovery that made the cluster {reversed}. Its replicas will stop, and what only they have is lost."
        ));
    }
    output::print_stderr(RECOVERY_EFFECTS);
    confirm(&owner.cluster, args.yes)?;
    // The config's archive is not that of a directory that is named by its path.
    let archive = config.zip(args.source.id).and_then(|(config, id)| config.archive_dir(id));
    for folder in trim_archive(&dir, archive.as_deref())? {
        output::print(&format!("what the archive has of lost entries is in {}\n", folder.display()))?;
    }
    // This comes first. After a crash, the replica then stays stopped until the command is repeated, and never serves beside the old
    // cluster without knowing it.
    if let Some(old) = old {
        let mut lineage = before;
        lineage.record_recovery(old, cluster);
        write_lineage(&dir, &lineage)?;
    }
    opened.log.write(&[batch])?;
    let me = opened.recovered.me.id;
    let others = match old {
        Some(_) => {
            "then `plainsong apply` refills the other hosts; without the package, run `plainsong rebuild --from-others -i ID` \
            for each other replica that has data, and start it"
        }
        None => "then start each other replica with an empty data directory",
    };
    Ok(output::print_advice(&format!(
        "replica {me} is now a cluster of its own: {cluster}\nstart it; {others}: it catches up, and then votes again\n"
    ))?)
}

/// Loads the config, and returns it if it describes this cluster. A missing config is allowed only if the folder is named.
fn of_cluster(args: &RecoverArgs, config: &Path, cluster: &str) -> Result<Option<Config>, Failure> {
    match load(config, &args.source.data) {
        Ok(config) => Ok(Some(config).filter(|config| config.cluster == cluster)),
        Err(ConfigError::Missing { .. }) if args.source.folder.is_some() => Ok(None),
        Err(error) => Err(error.into()),
    }
}

/// Asks the other replicas whether the cluster is lost. Returns the lines to print about them, or fails if it may not be lost.
fn ask_others(disk: &Recovered, config: Option<&Config>, lost: &[u16], is_succeeded: bool) -> Result<String, Failure> {
    let addresses = others::addresses(disk, config);
    let here = others::LocalReplica::new(disk, is_succeeded);
    // With a config that names no other replica, `lost` must name them.
    if addresses.is_empty() && config.is_none() && here.has_others() {
        let why = "nothing was changed: cannot check whether the other replicas are serving, because their addresses are unknown: name \
            the cluster's config file with --config";
        return Err(cannot_proceed(why));
    }
    let asked = block_on(others::ask(addresses))?;
    others::judge(&here, &asked, lost).map_err(|why| cannot_proceed(format!("nothing was changed: {why}")))
}

/// Says what becomes of the `lost` replicas.
fn first_step(lost: &[u16], succeeds: bool) -> String {
    if lost.is_empty() {
        return String::new();
    }
    let lost = comma_separated(lost.iter());
    if succeeds {
        return format!(
            "If replica {lost} returns with its data, it stops as soon as it is in contact with the new cluster.\n"
        );
    }
    format!(
        "First make sure that replica {lost} cannot start again with its disk: disable the service there, and move the data aside.\n\
         This disk has never voted, and may be a backup on trial, so the new cluster stops no other replica.\n\
         Replicas that return with their old data can form a second cluster, whose messages never reach this one.\n"
    )
}

fn warning(disk: &Recovered, name: &str) -> String {
    let Recovered { me, last, applied, .. } = *disk;
    let term = disk.term_starts.last().map_or(0, |(term, _)| term.0);
    let empty = Vec::new();
    let voters = disk.memberships.last().map_or(&empty, |(_, membership)| &membership.voters);
    let others: Vec<String> = voters.iter().filter(|voter| **voter != me).map(Member::to_string).collect();
    let mut text = format!(
        "replica {me} of cluster {name} will continue alone, as a cluster with a new id.\n\
         It holds entries up to {last}, of term {term}. Anything that was acknowledged after that is lost.\n"
    );
    text += match voters.iter().find(|voter| voter.id == me.id) {
        Some(voter) if *voter == me => "",
        Some(_) => {
            "It holds a backup, or had to start empty, so anything that it lacks is lost. Use another disk if you have one.\n"
        }
        None => "It was not a voter, so it may lack many acknowledged messages. Use another disk if you have one.\n",
    };
    if applied < last {
        let from = Index(applied.0 + 1);
        text += &format!(
            "It has applied entries up to {applied}. Entries {from} to {last} may never have been acknowledged; they are kept.\n"
        );
    }
    text += &match others.is_empty() {
        true => "No other replica votes.\n".to_owned(),
        false => format!("No longer members: {}. They can join with empty disks.\n", others.join(", ")),
    };
    text
}

#[cfg(test)]
mod tests {
    use super::*;
    use plainsong_consensus::{
        Batch, Body, ClusterId, Entry, Format, Founding, FoundingState, Incarnation, Mode, ReplicaId, Term,
    };
    use plainsong_replica::machine::apply;

    /// Writes a config with three replicas, none of which is running.
    fn config(dir: &Path) -> std::path::PathBuf {
        let file = dir.join("config.yaml");
        let row = |id| format!("  - {{ id: {id}, host: 127.0.0.1, port: {id}, internal_port: 1{id} }}\n");
        let text = format!("cluster: choir\nreplicas:\n{}{}{}", row(1), row(2), row(3));
        std::fs::write(&file, text).expect("written");
        file
    }

    fn args(dir: &Path) -> RecoverArgs {
        let source = ReplicaDirArgs { folder: Some(dir.to_owned()), ..ReplicaDirArgs::default() };
        RecoverArgs { source, force: true, lost: vec![2, 3], yes: true }
    }

    /// Creates replica 1 of three, with four log entries, of which three are applied.
    fn founded(dir: &Path) -> Member {
        let mut opened = plainsong_storage::open(dir, ReplicaId(1), "choir").expect("a new folder");
        let me = opened.recovered.me;
        let other = |id| Member { id: ReplicaId(id), incarnation: Incarnation(id.into()) };
        let members = vec![me, other(2), other(3)];
        let record = Founding { cluster: ClusterId(0xc0ffee), mode: Mode::Quorum, members, format: Format(0) };
        let bodies = [(0, Body::Founding(record)), (1, Body::Noop), (1, Body::Noop), (2, Body::Noop)];
        let entry = |((term, body), index)| Entry { index: Index(index), term: Term(term), time: 7, body };
        let append: Vec<Entry> = bodies.into_iter().zip(1..).map(entry).collect();
        opened.state.begin().expect("a transaction");
        for entry in &append[..3] {
            apply(&mut opened.state, entry, &mut Vec::new()).expect("it applies");
        }
        let founding = Some(FoundingState::Sealed);
        opened.log.write(&[Batch { founding, append, ..Batch::default() }]).expect("written");
        opened.state.commit().expect("written");
        me
    }

    #[test]
    fn recovery_is_recorded_on_disk_and_can_be_repeated() {
        let folder = tempfile::tempdir().expect("a temporary folder");
        let me = founded(folder.path());
        run(&args(folder.path()), &config(folder.path())).expect("recovered");
        let found = plainsong_storage::open(folder.path(), ReplicaId(1), "choir").expect("it opens").recovered;
        assert_eq!((found.me, found.last, found.applied), (me, Index(8), Index(3)));
        assert_eq!(found.hard_state.term, Term(3));
        let (index, membership) = found.memberships.last().expect("two");
        assert_eq!((*index, &membership.voters[..]), (Index(5), &[me][..]));
        assert_eq!(membership.removed.iter().map(|member| member.id.0).collect::<Vec<_>>(), [2, 3]);
        let first = found.cluster.expect("a new id");
        assert_ne!(Some(first), found.record.map(|record| record.cluster));
        // A replica that was recovered can be recovered again.
        run(&args(folder.path()), &config(folder.path())).expect("recovered");
        let found = plainsong_storage::open(folder.path(), ReplicaId(1), "choir").expect("it opens").recovered;
        assert_eq!(found.hard_state.term, Term(4));
        assert_ne!(found.cluster, Some(first));
        let lineage = read_lineage(folder.path()).expect("it reads");
        let own = found.cluster.and_then(|cluster| lineage.of(cluster)).expect("it is recorded");
        assert_eq!(own.predecessors, [first, ClusterId(0xc0ffee)]);
    }

    #[test]
    fn the_warning_says_what_may_be_lost() {
        let folder = tempfile::tempdir().expect("a temporary folder");
        founded(folder.path());
        let found = plainsong_storage::open(folder.path(), ReplicaId(1), "choir").expect("it opens").recovered;
        let response = warning(&found, "choir");
        for part in ["up to 4, of term 2", "Entries 4 to 4 may never", "No longer members: 2.2, 3.3."] {
            assert!(response.contains(part), "{response}");
        }
        for (id, words) in [(1, "It holds a backup, or had to start empty"), (9, "It was not a voter")] {
            let me = Member { id: ReplicaId(id), incarnation: Incarnation(9) };
            assert!(warning(&Recovered { me, ..found.clone() }, "choir").contains(words));
        }
    }

    #[test]
    fn a_blank_replica_has_nothing_to_recover_and_one_that_runs_is_left_alone() {
        let folder = tempfile::tempdir().expect("a temporary folder");
        let opened = plainsong_storage::open(folder.path(), ReplicaId(1), "choir").expect("a new folder");
        let error = run(&args(folder.path()), &config(folder.path())).expect_err("in use");
        assert_eq!(error.exit(), plainsong_command::Exit::Temporary, "{error}");
        drop(opened);
        let error = run(&args(folder.path()), &config(folder.path())).expect_err("blank");
        assert!(error.to_string().contains("nothing to recover"), "{error}");
    }

    #[test]
    fn without_an_address_to_ask_nothing_is_changed() {
        let folder = tempfile::tempdir().expect("a temporary folder");
        founded(folder.path());
        let error = run(&args(folder.path()), Path::new("none")).expect_err("who knows");
        assert!(error.to_string().contains("--config"), "{error}");
        let found = plainsong_storage::open(folder.path(), ReplicaId(1), "choir").expect("it opens").recovered;
        assert_eq!(found.last, Index(4));
    }
}
