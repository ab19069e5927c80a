//! `plainsong leader`: shows which replica led when and why that changed, or moves the leader.

use std::collections::BTreeMap;
use std::time::Duration;

use clap::Args;
use futures_util::future::join_all;
use tokio::time::{Instant, interval};

use super::members::{access, ask};
use crate::terminal::output;
use crate::{DataArg, Exit, Failure, block_on};
use plainsong::Access;
use plainsong::admin::{self, AdminAnswer};
use plainsong::config::{Config, ReplicaConfig};
use plainsong::consensus::{ChangeVerdict, ReplicaId, Term};
use plainsong::wire::admin::{LeaderChange, Question};

pub(crate) const HELP: &str = "\
It needs the cluster's secret, so run this as the user of the replicas. Each replica remembers the last 100 changes since its start, and \
its log has all. `avoid_as_leader` in the config keeps the leader off a replica for good.

Examples:
  plainsong leader
  plainsong leader --to 2

Exit codes: 0 done, 1 refused, 69 no replica answers, 75 not now, 78 bad config.";

/// A hand-over takes milliseconds, and with slow disks some of their writes.
const MOVED_WITHIN: Duration = Duration::from_secs(10);
const ASK_EVERY: Duration = Duration::from_millis(100);

/// `plainsong leader`
#[derive(Args, Debug)]
pub struct LeaderArgs {
    /// Hand leadership to this replica. Requests wait meanwhile, and no connection ends
    #[arg(long, value_name = "ID")]
    pub to: Option<u16>,
    #[command(flatten)]
    pub data: DataArg,
}

/// Carries out `plainsong leader`.
pub fn run(args: &LeaderArgs, config: &Config) -> Result<(), Failure> {
    let said = match args.to {
        None => block_on(history(config))??,
        Some(id) => block_on(hand_over(config, ReplicaId(id)))??,
    };
    Ok(output::print(&said)?)
}

/// The changes that the members remember, as a table.
pub(super) async fn history(config: &Config) -> Result<String, Failure> {
    let access = access(config)?;
    let answers = ask_all(&members(config, &access).await?, &access, &Question::Leaders).await;
    if answers.is_empty() {
        return Err(Failure::new(Exit::Failed, "the replicas run an earlier release: their logs name the leaders"));
    }
    Ok(table(answers.iter().flat_map(|(_, answer)| changes(answer))))
}

async fn hand_over(config: &Config, to: ReplicaId) -> Result<String, Failure> {
    let access = access(config)?;
    let answers = ask_all(&members(config, &access).await?, &access, &Question::Lead(to)).await;
    let Some((leader, answer)) = answers.iter().find(|(_, answer)| answer.said.as_deref() != Some("retry")) else {
        let next = "look at `plainsong status`. A leader with an earlier release hands over only when it is restarted";
        return Err(Failure::new(Exit::Temporary, format!("no leader answers: {next}")));
    };
    if let Some(why) = answer.said.as_deref().and_then(|said| said.strip_prefix("err|")) {
        return Err(Failure::new(Exit::Failed, format!("refused: {why}")));
    }
    if matches!(answer.verdict, ChangeVerdict::Done(_)) {
        return Ok(format!("replica {to} leads already\n"));
    }
    let (deadline, mut ticks) = (Instant::now() + MOVED_WITHIN, interval(ASK_EVERY));
    while ticks.tick().await < deadline {
        // The successor may run a release that does not answer this.
        let seen = admin::ask(leader, &access, &Question::Leaders).await.ok();
        if let Some(change) = seen.and_then(|answer| changes(&answer).last()).filter(|change| change.leader == to) {
            return Ok(format!("replica {to} leads, term {}\n", change.term));
        }
        ticks.reset();
    }
    Err(Failure::new(Exit::Temporary, format!("replica {to} has not taken over: look at its log, and try again")))
}

/// The internal addresses of all members, also of those that the config lacks.
async fn members(config: &Config, access: &Access) -> Result<Vec<String>, Failure> {
    let contacts: Vec<String> = config.replicas.iter().map(ReplicaConfig::internal_address).collect();
    let (_, book) = ask(&contacts, access, &Question::Book).await?;
    // After a move, the log has the old addresses until there is a leader.
    let mut all: Vec<String> = book.places.addresses.into_iter().map(|place| place.replicas).chain(contacts).collect();
    all.sort_unstable();
    all.dedup();
    Ok(all)
}

/// The members that are up and know the question, with their answers.
async fn ask_all(members: &[String], access: &Access, question: &Question) -> Vec<(String, AdminAnswer)> {
    let ask = async |at: &String| Some((at.clone(), admin::ask(at, access, question).await.ok()?));
    join_all(members.iter().map(ask)).await.into_iter().flatten().collect()
}

fn changes(answer: &AdminAnswer) -> impl Iterator<Item = LeaderChange> {
    answer.said.iter().flat_map(|said| said.lines()).filter_map(LeaderChange::parse)
}

/// One row for each term: the time at which the first replica knew of it, and the reason of the best witness.
fn table(changes: impl Iterator<Item = LeaderChange>) -> String {
    let mut terms = BTreeMap::<Term, LeaderChange>::new();
    for change in changes {
        let best = terms.entry(change.term).or_insert_with(|| change.clone());
        let time = best.time.min(change.time);
        if change.witness > best.witness {
            *best = change;
        }
        best.time = time;
    }
    let row = |LeaderChange { term, leader, time, why, .. }: LeaderChange| {
        format!("{time}  {:<4}  {:<6}  {}\n", term.0, leader.0, output::column(&why))
    };
    let head = format!("{:24}  TERM  LEADER  WHY\n", "SINCE");
    std::iter::once(head).chain(terms.into_values().map(row)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_term_has_the_first_time_and_the_reason_of_the_best_witness() {
        let lines = [
            "leader|12|2|2026-11-21T09:30:00.007Z|1|replica 1 handed over",
            "leader|12|2|2026-11-21T09:30:00.009Z|3|replica 1 handed over, because it stops",
            "leader|12|2|2026-11-22T00:00:00.000Z|0|it led already",
            "leader|3|1|2026-11-20T08:00:00.000Z|2|replica 3 was silent",
        ];
        assert_eq!(
            table(lines.into_iter().filter_map(LeaderChange::parse)),
            "SINCE                     TERM  LEADER  WHY\n\
             2026-11-20T08:00:00.000Z  3     1       replica 3 was silent\n\
             2026-11-21T09:30:00.007Z  12    2       replica 1 handed over, because it stops\n"
        );
    }
}
