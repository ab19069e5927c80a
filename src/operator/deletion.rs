//! `plainsong room end` and `plainsong account close`. Without a terminal they do not ask for confirmation, because scripts rely on that.
//! They therefore report how much they deleted, what that does to paging, and which command shows the deleted messages again.

use chat::{AccountChange, MessageId, Name, PlannedRemoval};
use plainsong_command::operator::OperatorArgs;
use plainsong_command::operator::client::ask_any;
use plainsong_command::{Failure, block_on, output};
use plainsong_consensus::{ChangeVerdict, Index};
use plainsong_replica::wire::operator::OperatorRequest;
use plainsong_replica::wire::operator_reply::OperatorReply;
use plainsong_server::config::Config;

use super::paging_impact::{self, ImpactReport};
use super::{access, operate, quoted};

/// The maximum number of requests for counting a mailbox. For a mailbox that needs more, no number is shown.
const STEPS_MAX: usize = 100_000;

/// The messages of a mailbox, as far as they are counted.
#[derive(Default)]
struct MailboxCount {
    messages: u64,
    last_id: u64,
    /// The applied index of the member that answered last.
    applied: Index,
}

/// Deletes a room or an account.
pub(super) fn run(operator: &OperatorArgs, config: &Config, name: &Name) -> Result<(), Failure> {
    let (change, kind, kept) = if name.is_room() {
        (AccountChange::EndRoom, "room", " for all members")
    } else {
        (AccountChange::Close, "account", "; recipients keep the messages that it sent")
    };
    let amount = |count: &Option<MailboxCount>| match count.as_ref().map(|count| count.messages) {
        None => "its messages".to_owned(),
        Some(1) => "1 message".to_owned(),
        Some(messages) => format!("{messages} messages"),
    };
    let mut counted = count(operator, config, name, MailboxCount::default())?;
    if !operator.yes {
        output::print_stderr(&format!("this deletes {name} with {}{kept}", amount(&counted)));
    }
    if counted.is_some() {
        paging_impact::confirm(operator, config, &PlannedRemoval::Deletion(name.clone()), "continue?")?;
    } else {
        // Another read would only wait for the same timeout.
        ImpactReport::default().print();
        operator.confirm()?;
    }
    if !operator.yes {
        // More messages may have arrived while the operator was deciding.
        counted = counted.map(|so_far| count(operator, config, name, so_far)).transpose()?.flatten();
    }
    let delete = || operate(operator, config, name, change);
    let (entry, is_repeat) = if name.is_room() { delete() } else { access::reporting(operator, config, name, delete) }?;
    let before = match &counted {
        // A member that has failed may have made the change before `entry`.
        Some(count) if is_repeat => count.applied,
        _ => entry.prev(),
    };
    let here = config.replicas.iter().find(|replica| config.replica_dir(replica.id).exists());
    let id = here.unwrap_or(&config.replicas[0]).id;
    output::print_stderr(&format!(
        "deleted {kind} {name} with {}\nthe log still has them. On the host of replica {id}, this shows {}:\n  \
         plainsong replay -i {id} --into before-{entry} --to-index {before} --mailbox {}",
        amount(&counted),
        if name.is_room() { "them" } else { "those that it received" },
        quoted(name.as_str()),
    ));
    Ok(())
}

/// Continues counting a mailbox from `so_far` to its end. Returns `None` if no member can count it now.
fn count(
    operator: &OperatorArgs,
    config: &Config,
    name: &Name,
    mut so_far: MailboxCount,
) -> Result<Option<MailboxCount>, Failure> {
    let access = operator.access(config)?;
    let contacts = operator.contacts(config);
    Ok(block_on(async {
        for _ in 0..STEPS_MAX {
            let request = OperatorRequest::Count(name.to_string(), so_far.last_id);
            let answer = ask_any(&contacts, &access, &request).await.ok()?.answer;
            let ChangeVerdict::Done(applied) = answer.verdict else { return None };
            let OperatorReply::Count { messages: more, last: MessageId(last_id) } = answer.reply? else { return None };
            so_far = MailboxCount { messages: so_far.messages + more, last_id, applied };
            if more == 0 {
                return Some(so_far);
            }
        }
        None
    })?)
}
