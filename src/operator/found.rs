//! `plainsong found`: creates the cluster from the replicas that are up. A normal first start waits for every replica in the config,
//! because an empty replica cannot know whether a missing one already belongs to a cluster. With this command, the operator confirms that
//! none does.
//!
//! `consensus::founding` decides which founding is safe. The missing replicas join later.

use std::time::{Duration, Instant};

use clap::Args;
use plainsong_command::operator::client::{MemberAnswer, Recipients, ask_all, ask_for_change};
use plainsong_command::operator::load_access;
use plainsong_command::output::{self, confirm};
use plainsong_command::{DataArg, Failure, block_on};
use plainsong_consensus::{ChangeRefusal, ChangeVerdict, ReplicaId};
use plainsong_deploy::members::verdict_to_failure;
use plainsong_replica::wire::operator::OperatorRequest;
use plainsong_server::config::{Config, ReplicaConfig};
use plainsong_server::operator;

/// How long to wait for the cluster to be founded, which takes some fsyncs and messages after the request.
const FOUNDED_WITHIN: Duration = Duration::from_secs(10);
/// How often to check whether the cluster has been founded.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// The arguments of `plainsong found`.
#[derive(Args, Debug)]
pub struct FoundArgs {
    /// Do not ask for confirmation
    #[arg(short, long)]
    pub yes: bool,
    #[command(flatten)]
    pub data: DataArg,
}

/// Runs `plainsong found`: creates a new cluster without waiting for all replicas, if a majority of those in the config is up.
pub fn run(args: &FoundArgs, config: &Config) -> Result<(), Failure> {
    block_on(found(args, config))?
}

async fn found(args: &FoundArgs, config: &Config) -> Result<(), Failure> {
    let access = load_access(config)?;
    let all: Vec<String> = config.replicas.iter().map(ReplicaConfig::internal_address).collect();
    let answers = ask_all(&all, Recipients::Contacts, &access, &OperatorRequest::MemberDirectory, |_| false).await?;
    let is_here =
        |replica: &&ReplicaConfig| answers.iter().any(|answered| answered.member == replica.internal_address());
    let (here, missing): (Vec<_>, Vec<_>) = config.replicas.iter().partition(is_here);
    output::print_stderr(&warning(&here, &missing));
    confirm("yes", args.yes)?;
    let ask = async |replica: &ReplicaConfig| {
        ask_for_change(&[replica.internal_address()], &access, &OperatorRequest::Found).await
    };
    let mut change = ask(here.iter().min_by_key(|replica| replica.id).expect("one has answered")).await?;
    if let ChangeVerdict::Refused(ChangeRefusal::AskLowerId(ReplicaId(id))) = change.answered.answer.verdict
        && let Some(lower) = config.replica(id)
    {
        change = ask(lower).await?;
    }
    let MemberAnswer { member: contact, answer } = change.answered;
    if answer.verdict != ChangeVerdict::Noted {
        return Err(verdict_to_failure(answer.verdict));
    }
    let until = Instant::now() + FOUNDED_WITHIN;
    while Instant::now() < until {
        let asked = operator::ask(&contact, &access, &OperatorRequest::Found).await;
        if asked.is_ok_and(|answer| answer.verdict == ChangeVerdict::Refused(ChangeRefusal::Founded)) {
            return Ok(output::print_advice(&done(&contact, &missing))?);
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    Err(verdict_to_failure(ChangeVerdict::Later))
}

fn warning(here: &[&ReplicaConfig], missing: &[&ReplicaConfig]) -> String {
    format!(
        "up: {}; missing: {}\n\
         The replicas that are up will start a new cluster. If a missing replica has ever served, its messages will be lost.\n",
        ids(here),
        ids(missing)
    )
}

fn done(contact: &str, missing: &[&ReplicaConfig]) -> String {
    let mut text = "created the cluster\n".to_owned();
    for replica in missing {
        text += &format!("later, with an empty data directory: plainsong server -i {} --join {contact}\n", replica.id);
    }
    text
}

fn ids(replicas: &[&ReplicaConfig]) -> String {
    if replicas.is_empty() {
        "none".to_owned()
    } else {
        chat::comma_separated(replicas.iter().map(|replica| replica.id))
    }
}
