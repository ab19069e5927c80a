//! `plainsong leader`: shows which replica led when and why that changed, or moves the leader.

use std::collections::BTreeMap;
use std::time::Duration;

use clap::Args;
use plainsong_command::operator::client::{MemberAnswer, Recipients, ask_all};
use plainsong_command::operator::load_access;
use plainsong_command::{DataArg, Exit, Failure, block_on, output};
use plainsong_consensus::{ChangeVerdict, ReplicaId, Term};
use plainsong_replica::wire::operator::{LeaderChange, OperatorRequest};
use plainsong_replica::wire::operator_reply::OperatorReply;
use plainsong_server::PeerAccess;
use plainsong_server::config::{Config, ReplicaConfig};
use plainsong_server::operator::{self, OperatorAnswer};
use tokio::time::{Instant, MissedTickBehavior, interval, timeout};

pub(crate) const HELP: &str = "\
This command needs the cluster's secret, so run it as the user that runs the replicas. Each replica remembers the last 100 changes of \
leader since it started, and its diagnostic log records all of them. To keep a replica from leading whenever another one can, add it \
to `avoid_as_leader` in the config.

Examples:
  plainsong leader
  plainsong leader --to 2

Exit codes: 0 success, 1 refused, 69 no replica answers, 75 temporary failure (try again), 78 invalid config.";

/// How long to wait for a hand-over. It takes milliseconds, or a few writes with slow disks.
const MOVED_WITHIN: Duration = Duration::from_secs(10);
/// If the successor has not taken over after this time, its election has probably failed, and the leader is asked again.
const ATTEMPT_MAX: Duration = Duration::from_secs(3);
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// The arguments of `plainsong leader`.
#[derive(Args, Debug)]
pub struct LeaderArgs {
    /// Transfer leadership to this replica. Requests wait during the transfer, and clients stay connected
    #[arg(long, value_name = "ID")]
    pub to: Option<u16>,
    #[command(flatten)]
    pub data: DataArg,
}

/// Runs `plainsong leader`.
pub fn run(args: &LeaderArgs, config: &Config) -> Result<(), Failure> {
    let response = match args.to {
        None => block_on(history(config))??,
        Some(id) => block_on(hand_over(config, ReplicaId(id)))??,
    };
    Ok(output::print(&response)?)
}

/// Returns a table of the changes of leader that the members remember.
pub(super) async fn history(config: &Config) -> Result<String, Failure> {
    let access = load_access(config)?;
    let answers = ask_members(config, &access, &OperatorRequest::Leaders, |_| false).await?;
    Ok(table(answers.iter().flat_map(|answered| changes(&answered.answer))))
}

/// The state of a hand-over of leadership, according to the members' answers.
#[derive(Debug, PartialEq, Eq)]
enum HandOverState<'a> {
    /// The leader at this address has begun to hand over.
    Begun(&'a str),
    /// The successor, at this address, leads.
    Leads(&'a str),
    Refused(&'a str),
    /// No replica leads, or the leader cannot decide yet.
    NotNow,
}

impl<'a> HandOverState<'a> {
    /// Derives the state from the members' answers. The request can reach the successor after the hand-over that it has caused, so the old
    /// leader's answer counts first.
    fn of(answers: &'a [MemberAnswer]) -> Self {
        let find = |is_meant: fn(ChangeVerdict) -> bool| answers.iter().find(|one| is_meant(one.answer.verdict));
        if let Some(leader) = find(|verdict| verdict == ChangeVerdict::Noted) {
            return Self::Begun(&leader.member);
        }
        if let Some(successor) = find(|verdict| matches!(verdict, ChangeVerdict::Done(_))) {
            return Self::Leads(&successor.member);
        }
        answers.iter().find_map(refusal).map_or(Self::NotNow, Self::Refused)
    }
}

fn refusal(answered: &MemberAnswer) -> Option<&str> {
    if let Some(OperatorReply::Impossible(why)) = &answered.answer.reply { Some(why) } else { None }
}

/// Asks until the replica leads, the leader refuses, or the time is up.
async fn hand_over(config: &Config, to: ReplicaId) -> Result<String, Failure> {
    let access = load_access(config)?;
    let is_decisive = |one: &MemberAnswer| one.answer.verdict == ChangeVerdict::Noted || refusal(one).is_some();
    let mut deadline = None;
    let mut has_begun = false;
    let mut ticks = interval(POLL_INTERVAL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    while deadline.is_none_or(|deadline| Instant::now() < deadline) {
        ticks.tick().await;
        let answers = ask_members(config, &access, &OperatorRequest::Lead(to), is_decisive).await?;
        deadline.get_or_insert_with(|| Instant::now() + MOVED_WITHIN);
        let witness = match HandOverState::of(&answers) {
            HandOverState::Leads(_) if !has_begun => return Ok(format!("replica {to} leads already\n")),
            HandOverState::Refused(why) if !has_begun => {
                return Err(Failure::new(Exit::Failed, format!("refused: {why}")));
            }
            HandOverState::Begun(member) | HandOverState::Leads(member) => member,
            // After an election without a winner, the successor may seem to lag for a moment.
            HandOverState::Refused(_) | HandOverState::NotNow => continue,
        };
        has_begun = true;
        if let Ok(term) = timeout(ATTEMPT_MAX, wait_for_leader(witness, &access, to)).await {
            return Ok(format!("replica {to} leads, term {term}\n"));
        }
    }
    if has_begun {
        return Err(Failure::new(
            Exit::Temporary,
            format!("replica {to} has not taken over: check its log, and try again"),
        ));
    }
    Err(Failure::new(
        Exit::Temporary,
        format!("no leader answers, or it has not heard from replica {to}: check `plainsong status`"),
    ))
}

/// Asks a member until it says that this replica leads. Returns the term. The caller limits the time.
async fn wait_for_leader(member: &str, access: &PeerAccess, leader: ReplicaId) -> Term {
    let mut ticks = interval(POLL_INTERVAL);
    loop {
        ticks.tick().await;
        let newest = operator::ask(member, access, &OperatorRequest::Leaders)
            .await
            .ok()
            .and_then(|answer| changes(&answer).last());
        if let Some(change) = newest.filter(|change| change.leader == leader) {
            return change.term;
        }
        ticks.reset();
    }
}

/// Sends a request to all members, including those that the config lacks, and returns their answers. Fails if no member is up.
async fn ask_members(
    config: &Config,
    access: &PeerAccess,
    request: &OperatorRequest,
    is_enough: impl Fn(&MemberAnswer) -> bool,
) -> Result<Vec<MemberAnswer>, Failure> {
    let contacts: Vec<String> = config.replicas.iter().map(ReplicaConfig::internal_address).collect();
    ask_all(&contacts, Recipients::AllMembers, access, request, is_enough).await
}

fn changes(answer: &OperatorAnswer) -> impl Iterator<Item = LeaderChange> {
    let changes = if let Some(OperatorReply::Leaders(changes)) = &answer.reply { &changes[..] } else { &[] };
    changes.iter().cloned()
}

/// Formats one row for each term, with the time at which the first replica knew of it, and the reason from the best-informed replica.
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
    use plainsong_consensus::Index;

    use super::*;

    #[test]
    fn a_request_that_reaches_the_successor_late_does_not_hide_the_hand_over() {
        let answer = |member: &str, verdict, reply| MemberAnswer {
            member: member.to_owned(),
            answer: OperatorAnswer { verdict, members: Default::default(), reply: Some(reply) },
        };
        let answers = [
            answer("follower", ChangeVerdict::Later, OperatorReply::NotLeader),
            answer("deposed", ChangeVerdict::Later, OperatorReply::Impossible("it is down".to_owned())),
            answer("successor", ChangeVerdict::Done(Index(7)), OperatorReply::LeaderMoves),
            answer("leader", ChangeVerdict::Noted, OperatorReply::LeaderMoves),
        ];
        assert_eq!(HandOverState::of(&answers), HandOverState::Begun("leader"));
        assert_eq!(HandOverState::of(&answers[..3]), HandOverState::Leads("successor"));
        assert_eq!(HandOverState::of(&answers[..2]), HandOverState::Refused("it is down"));
        assert_eq!(HandOverState::of(&answers[..1]), HandOverState::NotNow);
    }

    #[test]
    fn a_term_shows_the_earliest_time_and_the_best_informed_reason() {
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
