//! `plainsong leave` and `plainsong remove`: ask any member to remove a replica from the cluster.
//!
//! `leave` is for a running replica, and is refused if it does not answer. `remove` also removes a lost one. Both first
//! say how many failures the rest survives. At a terminal they ask for confirmation; `--yes` skips the question.

use clap::Args;
use plainsong_command::operator::OperatorArgs;
use plainsong_command::operator::client::{MemberAnswer, Recipients, ask_all, ask_any, ask_for_change};
use plainsong_command::{Exit, Failure, block_on, output};
use plainsong_consensus::majority::{majority, spare};
use plainsong_consensus::{ChangeRefusal, ChangeVerdict, MemberChange, ReplicaId};
use plainsong_replica::wire::operator::{Addresses, OperatorRequest};
use plainsong_server::config::Config;

/// The arguments of `plainsong leave` and `plainsong remove`.
#[derive(Args, Debug)]
pub struct MemberArgs {
    /// The id of the replica to remove
    #[arg(short, long, value_name = "ID")]
    pub id: u16,
    /// How to reach the members.
    #[command(flatten)]
    pub operator: OperatorArgs,
}

/// Removes a replica from the cluster, for `plainsong leave` and `plainsong remove`. With `runs`, which `leave` sets,
/// the replica must be running: it is removed only if it answers.
pub fn remove(args: &MemberArgs, config: &Config, runs: bool) -> Result<(), Failure> {
    block_on(async {
        let access = args.operator.access(config)?;
        let contacts = args.operator.contacts(config);
        let id = ReplicaId(args.id);
        let is_leaving_replica = |answered: &MemberAnswer| {
            answered
                .answer
                .members
                .addresses
                .iter()
                .any(|member_address| member_address.id == id && member_address.replicas == answered.member)
        };
        let answers = if runs {
            ask_all(&contacts, Recipients::AllMembers, &access, &OperatorRequest::MemberDirectory, is_leaving_replica)
                .await?
        } else {
            vec![ask_any(&contacts, &access, &OperatorRequest::MemberDirectory).await?]
        };
        let directories = answers.iter().map(|answered| &answered.answer);
        let directory = directories.max_by_key(|directory| directory.members.at).expect("one has answered");
        let members = &directory.members.addresses;
        if let Some(member_address) = members.iter().find(|member_address| member_address.id == id) {
            if runs && !answers.iter().any(|answered| answered.member == member_address.replicas) {
                let next = format!("to remove a lost replica, use `plainsong remove -i {id}`");
                let message = format!("replica {id} does not answer at {}: {next}", member_address.replicas);
                return Err(Failure::new(Exit::Unavailable, message));
            }
            output::print(&warning(args.id, &directory.members))?;
            args.operator.confirm()?;
        }
        // The replica that is being removed is asked last, because it may exit before it answers.
        let others = members
            .iter()
            .filter(|member_address| member_address.id != id)
            .map(|member_address| member_address.replicas.clone());
        let (others, request): (Vec<String>, _) = (others.collect(), OperatorRequest::Change(MemberChange::Remove(id)));
        let change = match ask_for_change(&others, &access, &request).await {
            Ok(change) => change,
            Err(_) => ask_for_change(&contacts, &access, &request).await?,
        };
        let MemberAnswer { member: contact, answer } = change.answered;
        match answer.verdict {
            ChangeVerdict::Done(_) => Ok(output::print(&done(args.id, &answer.members, &contact))?),
            verdict => Err(verdict_to_failure(verdict)),
        }
    })?
}

/// Removes a replica for `plainsong host remove`, which has asked the operator.
pub(crate) fn dismiss(config: &Config, id: u16) -> Result<(), Failure> {
    let mut operator = OperatorArgs::default();
    operator.yes = true;
    remove(&MemberArgs { id, operator }, config, false)
}

/// Converts the verdict on an unsuccessful membership change into a failure.
pub fn verdict_to_failure(verdict: ChangeVerdict) -> Failure {
    match verdict {
        ChangeVerdict::Refused(why) => {
            let is_soon_over = matches!(why, ChangeRefusal::ChangeInProgress | ChangeRefusal::FoundingInProgress);
            let exit = if is_soon_over { Exit::Temporary } else { Exit::Failed };
            Failure::new(exit, format!("refused: {why}"))
        }
        ChangeVerdict::Done(_) | ChangeVerdict::Noted | ChangeVerdict::Later => {
            let why = "there is no leader, or a majority does not answer";
            let next = "it may still take effect: check `plainsong status`";
            Failure::new(Exit::Temporary, format!("the change is not confirmed: {why}; {next}"))
        }
    }
}

fn warning(id: u16, members: &Addresses) -> String {
    let before = members.addresses.len();
    let after = before.saturating_sub(1);
    format!(
        "the cluster has {before} replicas and survives {}; without replica {id} it has {after}, of which {} must agree, and survives {}\n",
        failures(spare(before)),
        majority(after),
        failures(spare(after)),
    )
}

fn done(id: u16, members: &Addresses, contact: &str) -> String {
    let left: Vec<String> = members.addresses.iter().map(|member_address| member_address.id.to_string()).collect();
    format!("replica {id} is no longer a member; members: {} (according to {contact})\n", left.join(", "))
}

fn failures(count: usize) -> String {
    format!("{count} failure{}", if count == 1 { "" } else { "s" })
}

#[cfg(test)]
mod tests {
    use super::*;
    use plainsong_consensus::Address;

    #[test]
    fn the_warning_counts_the_failures_that_the_cluster_survives() {
        let address = |id| Address::new(ReplicaId(id), "h:1", "h:2");
        let members = Addresses { addresses: (1..=5).map(address).collect(), ..Addresses::default() };
        assert_eq!(
            warning(3, &members),
            "the cluster has 5 replicas and survives 2 failures; without replica 3 it has 4, of which 3 must agree, and survives 1 \
             failure\n"
        );
        assert_eq!(
            done(6, &members, "h:2"),
            "replica 6 is no longer a member; members: 1, 2, 3, 4, 5 (according to h:2)\n"
        );
    }
}
