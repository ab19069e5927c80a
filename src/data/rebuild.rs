//! `plainsong rebuild`: replaces damaged files of one replica, from its own log or from the other replicas.
//!
//! Promises: the replica must be stopped. Nothing is deleted: replaced files are set aside. The whole replica is
//! replaced only if the others have just shown that they serve without it.

use std::path::Path;

use clap::{ArgGroup, Args};
use futures_util::future::join_all;
use plainsong_command::access::wire::ReplicaConnection;
use plainsong_command::output::{self, confirm};
use plainsong_command::progress::ProgressLine;
use plainsong_command::report::{self, Report};
use plainsong_command::{Exit, Failure, block_on, load, owner};
use plainsong_consensus::{Index, ReplicaId};
use plainsong_replica::machine::MachineStorage as _;
use plainsong_replica::replica::cluster::foreign::SUCCEEDS_DETAIL;
use plainsong_server::config::Config;
use plainsong_storage::{
    DataDir, History, LogReader, ReplaySources, ReplayTarget, ScratchDir, StateSource, StateView, StorageError,
    read_lineage, replay,
};

use super::replay::explain_missing_base;
use super::{LogSourceArgs, cannot_proceed};

/// The arguments of `plainsong rebuild`.
#[derive(Args, Debug)]
#[group(skip)]
#[command(group = ArgGroup::new("what").required(true))]
pub struct RebuildArgs {
    #[command(flatten)]
    pub files: LogSourceArgs,
    /// Rebuild only the state, from the replica's own log
    #[arg(long, group = "what")]
    pub state: bool,
    /// Rebuild everything: the replica starts empty, and copies all data from the other replicas
    #[arg(long, group = "what")]
    pub from_others: bool,
    /// Continue even if the other replicas do not answer. Messages that only this replica has may be lost permanently
    #[arg(long, requires = "from_others", conflicts_with = "state")]
    pub force: bool,
    /// Do not ask for confirmation
    #[arg(short, long)]
    pub yes: bool,
}

/// Runs `plainsong rebuild`: recreates a replica's state from its own log, or discards its data so that it copies all from the others.
pub fn run(args: &RebuildArgs, config: &Path) -> Result<(), Failure> {
    let (dir, archive) = args.files.locate(config)?;
    owner::write_as_owner(&dir)?;
    let from = ReplaySources { log: &dir, archive: archive.as_deref() };
    if args.from_others { from_others(args, &dir, config) } else { state(args, from) }
}

// --- rebuilding the state ----------------------------------------------------------------------------------------

fn state(args: &RebuildArgs, from: ReplaySources<'_>) -> Result<(), Failure> {
    let dir = from.log;
    let history = History::open(dir, from.archive)?;
    let log = history.log();
    let owner = log.owner()?;
    let mut files = DataDir::open(dir, owner.member.id)?;
    // Entries that a state has applied are committed, even if it applied them wrongly. If the state cannot be read, it
    // is unknown what is committed, and nothing else may be applied.
    let known = StateView::open(dir).ok().flatten().filter(|view| view.belongs_to(&owner));
    let known = known.map(|view| (view.store().applied(), view.store().digest()));
    let known = known.filter(|(applied, _)| *applied > Index(0) && *applied <= log.last().unwrap_or_default());
    // If the applied index is unknown, the replica derives the state itself when it starts, and does not use the archive for that.
    let used = if known.is_some() { &history } else { &History::open(dir, None)? };
    let Some(origin) = StateSource::find(used, dir)? else {
        let why = format!(
            "{}; `plainsong rebuild --from-others -i ID` copies it from the other replicas",
            explain_missing_base(used)
        );
        return Err(cannot_proceed(why));
    };
    let known = known.filter(|(applied, _)| *applied >= origin.at);
    output::print_stderr(&format!(
        "the state of replica {} will be moved aside, and rebuilt from its log",
        owner.member.id
    ));
    confirm("yes", args.yes)?;
    let derived = match known {
        None => None,
        Some((applied, digest)) => {
            let folder = ScratchDir::new_in(dir)?;
            let mut state = origin.state(folder.path(), &owner)?;
            let mut progress = ProgressLine::new("rebuilding", applied.0 - origin.at.0);
            replay(from, &mut state, ReplayTarget::index(applied), &mut |index| progress.at(index.0 - origin.at.0))?;
            let found = state.digest();
            state.finish(folder.path())?;
            Some((folder, applied, digest, found))
        }
    };
    let aside = files.set_aside_state("rebuild")?;
    let mut report = format!("the old state is in {}\n", aside.display());
    match derived {
        None => report += "the new one will be rebuilt from the log when the replica starts\n",
        Some((folder, applied, old, new)) => {
            files.install_state(folder.path())?;
            report += &format!("the new one is as of entry {applied}, digest {new:016x}\n");
            if old != new {
                report += &format!("the old one had digest {old:016x}: it did not match the log\n");
            }
        }
    }
    Ok(output::print(&report)?)
}

// --- rebuilding the whole replica --------------------------------------------------------------------------------

fn from_others(args: &RebuildArgs, dir: &Path, config: &Path) -> Result<(), Failure> {
    let Some(id) = args.files.source.id else {
        return Err(cannot_proceed(
            "--from-others finds the other replicas in the config: name this replica with -i instead of its directory",
        ));
    };
    if dir.try_exists().is_ok_and(|exists| !exists) {
        return Err(StorageError::NoLog(dir.to_owned()).into());
    }
    let config = load(config, &args.files.source.data)?;
    let mut files = DataDir::open(dir, ReplicaId(id))?;
    // A damaged log may not yield the cluster's id.
    let log = LogReader::open(dir);
    let cluster = log.as_ref().ok().and_then(|log| log.cluster().ok().flatten());
    let lineage = read_lineage(dir)?;
    let held = OwnFiles {
        cluster: cluster.map(|cluster| cluster.to_string()),
        is_stopped: cluster.and_then(|cluster| lineage.successor_of(cluster)).is_some(),
        applied: StateView::open(dir).ok().flatten().map_or(Index(0), |view| view.store().applied()),
    };
    drop(log);
    let best = block_on(ask(&config, id))?;
    let is_succeeded = held.is_stopped || best.as_ref().is_some_and(|report| held.is_replaced_by(report));
    match &judge(id, &held, best) {
        Ok(notice) => output::print_stderr(notice),
        Err(why) if args.force => output::print_stderr(&format!("{why}. Continuing because of --force")),
        Err(why) => return Err(Failure::new(Exit::Unavailable, format!("nothing was changed: {why}"))),
    }
    output::print_stderr(&format!(
        "all files of replica {id} will be moved aside in {}; it will start empty, and copy the data from the other replicas",
        dir.display()
    ));
    confirm("yes", args.yes)?;
    // The new cluster would delete the attached files that only the old one has.
    let succeeded = if is_succeeded { files.set_aside_succeeded()? } else { None };
    let aside = succeeded.map_or_else(|| files.set_aside("rebuild"), Ok)?;
    Ok(output::print_advice(&format!("the old files are in {}\nnext: plainsong server -i {id}\n", aside.display()))?)
}

/// What this replica's own files say: its cluster, and the last applied entry.
#[derive(Debug)]
struct OwnFiles {
    cluster: Option<String>,
    /// Whether the replica has been told that a recovery has replaced that cluster.
    is_stopped: bool,
    applied: Index,
}

impl OwnFiles {
    /// Returns whether they are from before a recovery, and the replica that has given the `report` from after it.
    fn is_replaced_by(&self, report: &Report) -> bool {
        let mut predecessors = report.own_detail(SUCCEEDS_DETAIL).unwrap_or_default().split(' ');
        self.cluster
            .as_ref()
            .is_some_and(|own| *own != report.cluster && (self.is_stopped || predecessors.any(|id| id == own)))
    }
}

/// Returns the report with the newest term among the other replicas that answer a read.
async fn ask(config: &Config, id: u16) -> Option<Report> {
    let others: Vec<_> = config.replicas.iter().filter(|replica| replica.id != id).collect();
    let reports = join_all(others.iter().map(|replica| report_of_server(replica.client_address()))).await;
    reports.into_iter().flatten().max_by_key(|report| report.term)
}

/// Returns the status report of the replica at `address`, or `None` unless it serves reads.
async fn report_of_server(address: String) -> Option<Report> {
    report::ask(&mut ReplicaConnection::serving(&address).await?).await.ok()
}

/// Decides from the result of [`ask`] whether the other replicas serve without this one. Returns a sentence that says so, or the reason why
/// not as the error.
fn judge(id: u16, held: &OwnFiles, best: Option<Report>) -> Result<String, String> {
    let Some(report) = best else {
        return Err(
            "none of the other replicas is serving, so this replica's files may be the last copy of some messages"
                .to_owned(),
        );
    };
    if held.is_replaced_by(&report) {
        return Ok(format!(
            "the other replicas are serving as the cluster {}, which has replaced this replica's: what only it has will not be in the \
             chat, but `plainsong export FOLDER` reads the files that are moved aside",
            report.cluster
        ));
    }
    if let Some(own) = held.cluster.as_ref().filter(|own| **own != report.cluster) {
        return Err(format!(
            "the other replicas belong to cluster {}, but this replica's files belong to cluster {own}",
            report.cluster
        ));
    }
    let Some(leader) = report.leader.filter(|leader| *leader != u64::from(id)) else {
        return Err("the other replicas have not elected a new leader yet: try again in a second".to_owned());
    };
    let applied = report.applied(leader).unwrap_or(0);
    if Index(applied) < held.applied {
        let own = held.applied;
        return Err(format!(
            "the leader, replica {leader}, has applied only {applied} entries, but this replica has applied {own}"
        ));
    }
    let warning = match report.survives {
        0 => ". Until this replica has caught up, one more failure stops the cluster",
        _ => "",
    };
    Ok(format!(
        "the other replicas are serving without this one: replica {leader} leads, and has applied {applied} entries{warning}"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn held() -> OwnFiles {
        OwnFiles { cluster: Some("00ff".to_owned()), is_stopped: false, applied: Index(40) }
    }

    fn response(leader: u64, applied: u64, survives: u64, cluster: &str) -> Option<Report> {
        let answer = [
            format!("replica|1|leader|127.0.0.1:5001|up|{applied}|0"),
            "replica|2|follower|127.0.0.1:5002|down|3|37".to_owned(),
            format!("ok|status|3|{leader}|7|{survives}"),
        ];
        Report::parse(cluster, &answer)
    }

    #[test]
    fn a_replica_is_rebuilt_only_if_the_others_serve_without_it() {
        assert!(judge(2, &held(), response(1, 40, 1, "00ff")).expect("they serve").contains("replica 1 leads"));
        assert!(judge(2, &held(), response(1, 40, 0, "00ff")).expect("they serve").contains("one more failure"));
        for (response, why) in [
            (None, "none of the other replicas is serving"),
            (response(1, 40, 1, "0bad"), "cluster 0bad"),
            (response(2, 40, 1, "00ff"), "not elected a new leader"),
            (response(0, 40, 1, "00ff"), "not elected a new leader"),
            (response(1, 39, 1, "00ff"), "has applied only 39 entries, but this replica has applied 40"),
        ] {
            let refused = judge(2, &held(), response).expect_err(why);
            assert!(refused.contains(why), "{refused}");
        }
        let mut successor = response(1, 39, 0, "0bad").expect("well-formed");
        successor.lines.push("detail|3|succeeds|00aa 00ff".to_owned());
        assert!(judge(2, &held(), Some(successor)).expect("it is succeeded").contains("has replaced"));
        assert!(judge(2, &OwnFiles { is_stopped: true, ..held() }, response(1, 39, 0, "0bad")).is_ok());
        let unreadable = OwnFiles { cluster: None, is_stopped: false, applied: Index(0) };
        assert!(judge(2, &unreadable, response(1, 40, 1, "00ff")).is_ok());
    }
}
