//! Sends operator requests to the members' internal ports. It contacts all members at once, so that an unreachable one causes no delay.
//!
//! A read-only request goes to all members. A change goes to one member at a time, starting with the one that responds first.

use std::fmt::Write as _;
use std::fs::File;
use std::time::Duration;

use chat::FileHash;
use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use plainsong_consensus::ChangeVerdict;
use plainsong_replica::wire::operator::OperatorRequest;
use plainsong_server::PeerAccess;
use plainsong_server::operator::{self, LinkError, OperatorAnswer, OperatorConnection};
use tokio::time::{Instant, timeout_at};

use crate::{Exit, Failure};

/// How long to wait for the other members after one has answered. A request takes four round trips, of up to 400 ms each.
pub const STRAGGLERS_WAIT: Duration = Duration::from_millis(1_800);

/// The answer of one member.
pub struct MemberAnswer {
    /// The internal address of the replica that answered.
    pub member: String,
    /// What it has said.
    pub answer: OperatorAnswer,
}

/// Sends a read-only admin request to all addresses in `contacts`. Returns the first answer whose verdict is not `Later`, or else any
/// answer.
pub async fn ask_any(
    contacts: &[String],
    access: &PeerAccess,
    request: &OperatorRequest,
) -> Result<MemberAnswer, Failure> {
    let mut asking: FuturesUnordered<_> = contacts.iter().map(|at| ask_one(at.clone(), access, request)).collect();
    let mut later = None;
    let mut failures = Vec::new();
    while let Some(result) = asking.next().await {
        match result {
            Ok(answered) if answered.answer.verdict == ChangeVerdict::Later => later = Some(answered),
            Ok(answered) => return Ok(answered),
            Err(failure) => failures.push(failure),
        }
    }
    later.ok_or_else(|| no_member_answers(failures))
}

/// Which members [`ask_all`] asks.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Recipients {
    /// Only the addresses that the caller gives.
    Contacts,
    /// The addresses that the caller gives, and also the members that their answers name, because the config may lack
    /// some.
    AllMembers,
}

/// Sends a request to all recipients at once. Returns the answers as soon as one satisfies `is_enough`, or [`STRAGGLERS_WAIT`] after the
/// first one. Fails if there is none.
pub async fn ask_all(
    contacts: &[String],
    recipients: Recipients,
    access: &PeerAccess,
    request: &OperatorRequest,
    is_enough: impl Fn(&MemberAnswer) -> bool,
) -> Result<Vec<MemberAnswer>, Failure> {
    let mut asked = contacts.to_vec();
    let mut asking: FuturesUnordered<_> = contacts.iter().map(|at| ask_one(at.clone(), access, request)).collect();
    let mut answers = Vec::new();
    let mut failures = Vec::new();
    let mut deadline = None;
    while let Some(result) = until(deadline, asking.next()).await.flatten() {
        let answered = match result {
            Ok(answered) => answered,
            Err(failure) => {
                failures.push(failure);
                continue;
            }
        };
        deadline.get_or_insert_with(|| Instant::now() + STRAGGLERS_WAIT);
        for place in &answered.answer.members.addresses {
            if recipients == Recipients::AllMembers && !asked.contains(&place.replicas) {
                asked.push(place.replicas.clone());
                asking.push(ask_one(place.replicas.clone(), access, request));
            }
        }
        let is_last = is_enough(&answered);
        answers.push(answered);
        if is_last {
            break;
        }
    }
    if answers.is_empty() { Err(no_member_answers(failures)) } else { Ok(answers) }
}

/// The answer to an admin request that changes something.
pub struct ChangeAnswer {
    /// The answer of the member that was asked last.
    pub answered: MemberAnswer,
    /// Whether another replica was asked before, and may already have made the change.
    pub is_repeat: bool,
}

/// Sends an admin request that changes something to whichever of `contacts` responds first. If that fails, it tries the
/// quickest of the rest, which is safe because repeating a change has no further effect.
pub async fn ask_for_change(
    contacts: &[String],
    access: &PeerAccess,
    request: &OperatorRequest,
) -> Result<ChangeAnswer, Failure> {
    ask_in_turn(contacts, access, request.is_write(), async |connection| connection.ask(request).await).await
}

/// Uploads a file with this hash and length to whichever of `contacts` responds first, or to the next if that fails.
pub async fn upload(
    contacts: &[String],
    access: &PeerAccess,
    file: &File,
    hash: FileHash,
    bytes: u64,
) -> Result<ChangeAnswer, Failure> {
    ask_in_turn(contacts, access, true, async |connection| connection.upload(file, hash, bytes).await).await
}

/// Runs `ask` on one contact after the other, until one answers. With `is_write`, the answer "later" also moves on to the next.
async fn ask_in_turn(
    contacts: &[String],
    access: &PeerAccess,
    is_write: bool,
    ask: impl AsyncFn(OperatorConnection) -> Result<OperatorAnswer, LinkError>,
) -> Result<ChangeAnswer, Failure> {
    let mut left = contacts.to_vec();
    let mut later = None;
    let mut failures = Vec::new();
    let mut is_repeat = false;
    loop {
        let deadline = later.is_some().then(|| Instant::now() + STRAGGLERS_WAIT);
        let Some((member, connection)) = until(deadline, open_any(&mut left, access, &mut failures)).await.flatten()
        else {
            return later.ok_or_else(|| no_member_answers(failures));
        };
        match ask(connection).await {
            Ok(answer) => {
                // Another member may be able to reach the leader. For a membership change, this member has already tried for ten seconds.
                let may_succeed_elsewhere = answer.verdict == ChangeVerdict::Later && is_write;
                let change = ChangeAnswer { answered: MemberAnswer { member, answer }, is_repeat };
                if !may_succeed_elsewhere {
                    return Ok(change);
                }
                later = Some(change);
            }
            Err(error) => failures.push((member, error)),
        }
        is_repeat = true;
    }
}

/// Connects to all that are left, and returns the first that responds. That one, and those that fail, are removed from `left`.
async fn open_any(
    left: &mut Vec<String>,
    access: &PeerAccess,
    failures: &mut Vec<(String, LinkError)>,
) -> Option<(String, OperatorConnection)> {
    let open = async |member: String| (OperatorConnection::open(&member, access).await, member);
    let mut opening: FuturesUnordered<_> = left.iter().cloned().map(open).collect();
    while let Some((opened, member)) = opening.next().await {
        left.retain(|other| *other != member);
        match opened {
            Ok(connection) => return Some((member, connection)),
            Err(error) => failures.push((member, error)),
        }
    }
    None
}

async fn ask_one(
    member: String,
    access: &PeerAccess,
    request: &OperatorRequest,
) -> Result<MemberAnswer, (String, LinkError)> {
    match operator::ask(&member, access, request).await {
        Ok(answer) => Ok(MemberAnswer { member, answer }),
        Err(error) => Err((member, error)),
    }
}

/// Awaits the future, or returns `None` if the deadline comes first.
async fn until<T>(deadline: Option<Instant>, future: impl Future<Output = T>) -> Option<T> {
    match deadline {
        Some(deadline) => timeout_at(deadline, future).await.ok(),
        None => Some(future.await),
    }
}

fn no_member_answers(failures: Vec<(String, LinkError)>) -> Failure {
    let (what, next) = if failures.iter().any(|(_, error)| error.needs_operator()) {
        (
            "accepts this command",
            "use the config and the secret with which the replicas run, and a member's internal port",
        )
    } else {
        (
            "answers",
            "start the replicas, or name a member's internal port with --member HOST:PORT\n\
            a machine that is none of the hosts needs a way in: `plainsong check-config --online --via COMMAND` tests and remembers one",
        )
    };
    let mut failures: Vec<String> = failures.iter().map(|(member, error)| format!("{member}: {error}")).collect();
    failures.sort_unstable();
    failures.dedup();
    let mut text = format!("no member {what}:\n");
    for failure in failures {
        writeln!(text, "  {failure}").expect("a String takes any text");
    }
    Failure::new(Exit::Unavailable, text + next)
}
