//! `plainsong forget`: makes all replicas rewrite their files without removed content, and waits until they have.

mod watch;

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use chat::Command;
use clap::Args;
use futures_util::future::join_all;
use plainsong_client::Resolver;
use plainsong_command::operator::client::{Recipients, ask_all};
use plainsong_command::operator::{OperatorArgs, submit};
use plainsong_command::{Exit, Failure, block_on, output};
use plainsong_consensus::{Address, Index, ReplicaId};
use plainsong_deploy::status::set_aside_folders;
use plainsong_replica::wire::forget::NO_CUT_IN_PRIMARY_BACKUP;
use plainsong_replica::wire::operator::OperatorRequest;
use plainsong_replica::wire::operator_reply::OperatorReply;
use plainsong_server::config::{Config, Replication};
use plainsong_server::server::forget::{PROGRESS_ANSWER, PROGRESS_QUESTION};
use plainsong_server::{PeerAccess, operator};
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::time::{Instant, sleep, timeout};

use watch::{Observation, Verdict, Watch};

pub(crate) const HELP: &str = "\
A removed message stays in the log and in unused parts of the databases. This command makes the replicas take turns, in which each cuts its \
log and rewrites its files. The cluster keeps serving, but the clients of each replica have to reconnect. The archive is deleted, and \
so is what a restore or a rebuild has set aside. `plainsong replay` can no longer go back to an earlier moment. Backups are not changed.

This command needs the cluster's secret, so run it as the user that runs the replicas. If it is interrupted, the replicas continue.

Example:
  plainsong message erase 52 && plainsong forget

Exit codes: 0 all replicas have forgotten, 1 refused, 69 no replica answers, 75 not finished yet, 78 invalid config.";

/// The pause between two rounds of questions to all replicas.
const POLL_PAUSE: Duration = Duration::from_millis(250);
/// How long a replica may take to answer one question. It takes four round trips, of up to 400 ms each.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(4);
/// The most bytes that are read of the answer of a replica that is in its turn.
const PROGRESS_BYTES_MAX: u64 = 256;

/// The arguments of `plainsong forget`.
#[derive(Args, Debug)]
pub struct ForgetArgs {
    #[command(flatten)]
    pub operator: OperatorArgs,
}

/// Runs `plainsong forget`.
pub fn run(ForgetArgs { operator }: &ForgetArgs, file: &Path, config: &Config) -> Result<(), Failure> {
    if config.replication == Replication::PrimaryBackup {
        return Err(Failure::new(Exit::Failed, NO_CUT_IN_PRIMARY_BACKUP));
    }
    let access = operator.access(config)?;
    let members = block_on(async {
        let members = members(&operator.contacts(config), &access).await?;
        refuse_unless_possible(&observe_all(&members, &access).await)?;
        Ok::<_, Failure>(members)
    })??;
    let folders = block_on(set_aside_folders(file, config))??;
    if !folders.is_empty() {
        let each =
            folders.iter().map(|(id, path)| output::column(&format!("  replica {id}: {}", path.display())) + "\n");
        output::print_stderr(&format!(
            "this also deletes these files, which were set aside and may have the last copy of some messages:\n{}\
             to keep them, move them elsewhere first; `plainsong export FOLDER` reads one",
            String::from_iter(each)
        ));
    }
    if !operator.yes {
        output::print_stderr(
            "this removes deleted content from all disks for good, with all that was set aside, and cuts the logs, so that no earlier \
             moment can be replayed",
        );
        operator.confirm()?;
    }
    let entry = submit(operator, config, Command::Forget)?.entry;
    block_on(wait_for_turns(entry, &members, &access))?
}

/// Returns the addresses of all members, according to the member that knows the newest ones.
async fn members(contacts: &[String], access: &PeerAccess) -> Result<Vec<Address>, Failure> {
    let answers =
        ask_all(contacts, Recipients::AllMembers, access, &OperatorRequest::MemberDirectory, |_| false).await?;
    let directories = answers.into_iter().map(|answered| answered.answer.members);
    Ok(directories.max_by_key(|directory| directory.at).expect("one has answered").addresses)
}

/// Fails if a replica says that it could not take its turn.
fn refuse_unless_possible(observations: &BTreeMap<ReplicaId, Observation>) -> Result<(), Failure> {
    let mut shortages = Vec::new();
    for (id, observation) in observations {
        match observation {
            Observation::Impossible(why) => return Err(Failure::new(Exit::Failed, why.clone())),
            Observation::Serving(status) => {
                if let Some(shortage) = status.space.shortage() {
                    shortages.push(format!("replica {id} cannot forget: {shortage}\n"));
                }
            }
            Observation::InTurn(_) | Observation::Silent => {}
        }
    }
    if shortages.is_empty() {
        return Ok(());
    }
    Err(Failure::new(Exit::Failed, shortages.concat() + "nothing was changed: free some space, and repeat the command"))
}

/// Prints the progress until all replicas have carried out the `forget` entry at `entry`, or the rest cannot do so now.
async fn wait_for_turns(entry: Index, members: &[Address], access: &PeerAccess) -> Result<(), Failure> {
    let mut watch = Watch::new(entry, Instant::now().into_std());
    loop {
        let observations = observe_all(members, access).await;
        let (progress, verdict) = watch.update(&observations, Instant::now().into_std());
        for line in progress {
            output::print_stderr(&line);
        }
        match verdict {
            Verdict::Wait => sleep(POLL_PAUSE).await,
            Verdict::Done => return Ok(output::print("all replicas have forgotten what was removed\n")?),
            Verdict::Unfinished(why) => return Err(Failure::new(Exit::Temporary, why)),
        }
    }
}

async fn observe_all(members: &[Address], access: &PeerAccess) -> BTreeMap<ReplicaId, Observation> {
    let observe = async |member: &Address| (member.id, observe(member, access).await);
    join_all(members.iter().map(observe)).await.into_iter().collect()
}

async fn observe(member: &Address, access: &PeerAccess) -> Observation {
    let observed = timeout(ANSWER_TIMEOUT, async {
        match operator::ask(&member.replicas, access, &OperatorRequest::ForgetStatus).await.map(|answer| answer.reply) {
            Ok(Some(OperatorReply::Forgetting(status))) if status.id == member.id => Some(Observation::Serving(status)),
            Ok(Some(OperatorReply::Impossible(why))) => Some(Observation::Impossible(why)),
            Ok(_) => None,
            Err(_) => step_of_turn(&member.replicas).await.map(Observation::InTurn),
        }
    });
    observed.await.ok().flatten().unwrap_or(Observation::Silent)
}

/// Asks the replica with this internal address for the current step of its turn. Returns `None` unless it is in its turn.
async fn step_of_turn(address: &str) -> Option<String> {
    let mut stream = Resolver::global().connect(address, ANSWER_TIMEOUT).await.ok()?;
    stream.write_all(PROGRESS_QUESTION.as_bytes()).await.ok()?;
    let mut line = String::new();
    BufReader::new(stream.take(PROGRESS_BYTES_MAX)).read_line(&mut line).await.ok()?;
    Some(output::column(line.strip_prefix(PROGRESS_ANSWER)?.trim_end()).to_string())
}
