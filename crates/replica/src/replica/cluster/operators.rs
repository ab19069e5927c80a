//! Handles administrative requests from operators and other replicas: for the members' addresses, to change the membership or an account,
//! and to found the cluster. Each request has a number, which its answer carries.

use chat::{Answer, Command, MessageId, Millis, Name, Outcome, Read, Refusal, Reply, reads};
use plainsong_consensus::{ChangeVerdict, Index, Input, Mode};

use super::members;
use super::membership::Members;
use super::operator_changes::OperatorAnswer;
use crate::replica::context::Context;
use crate::replica::events::Action;
use crate::replica::fair_use::user::User;
use crate::replica::leadership::{LeaderMove, Leadership};
use crate::replica::requests::Requests;
use crate::replica::requests::read_queue::{QueuedRead, ReadWaiter};
use crate::replica::requests::write_queue::{WriteRequest, WriteWaiter};
use crate::session::messages::RetryLater;
use crate::wire::forget::NO_CUT_IN_PRIMARY_BACKUP;
use crate::wire::operator::{ImportBatch, OperatorRequest};
use crate::wire::operator_reply::OperatorReply;

/// The maximum number of rooms or accounts in one answer to an operator.
const LISTED: usize = 256;
/// The maximum number of messages that one query counts.
const COUNTED: usize = 10_000;

/// Answers a request, or passes it to the part of the replica that will.
pub(crate) fn on_request(
    cx: &mut Context,
    requests: &mut Requests,
    members: &mut Members,
    leadership: &mut Leadership,
    number: u64,
    request: OperatorRequest,
) {
    match request {
        OperatorRequest::MemberDirectory => {
            let at = members::known_addresses(&cx.node, &cx.settings.given).at;
            answer(cx, number, ChangeVerdict::Done(at), None);
        }
        OperatorRequest::Found => {
            let verdict = cx.node.may_found();
            if verdict == ChangeVerdict::Noted {
                log::warn!("the cluster is founded without the missing replicas, as the operator requested");
                cx.step(Input::Found);
            }
            answer(cx, number, verdict, None);
        }
        OperatorRequest::Change(change) => members.changes.open(number, change, cx.now.at),
        OperatorRequest::ForgetStatus
        | OperatorRequest::Import(_)
        | OperatorRequest::KeepFile(..)
        | OperatorRequest::PagingVerdict
        | OperatorRequest::Holds
        | OperatorRequest::FileUsage => {
            unreachable!("it is routed to the part that owns its subject")
        }
        OperatorRequest::ImportSurvey(survey) => read(cx, requests, number, reads::SurveyImports { survey }),
        OperatorRequest::ImportStatus(inquiry) => read(cx, requests, number, reads::ReadImportStatus { inquiry }),
        OperatorRequest::Account(Command::Forget) if cx.node.mode() == Mode::PrimaryBackup => {
            let code = chat::ErrCode::Forbidden.as_str().to_owned();
            let reply = OperatorReply::Refused { code, text: NO_CUT_IN_PRIMARY_BACKUP.to_owned() };
            answer(cx, number, ChangeVerdict::Noted, Some(reply));
        }
        OperatorRequest::Account(command) => change_account(cx, requests, number, command),
        OperatorRequest::Rooms(after) => {
            read(cx, requests, number, reads::ListAllRooms { after: Name::fold_room(&after).ok(), limit: LISTED });
        }
        OperatorRequest::Accounts(after) => {
            read(cx, requests, number, reads::ListAllAccounts { after: Name::fold(&after).ok(), limit: LISTED });
        }
        OperatorRequest::AnyAccount => read(cx, requests, number, reads::ListAllAccounts { after: None, limit: 1 }),
        OperatorRequest::Admins(after) => {
            read(cx, requests, number, reads::ListAdmins { after: Name::fold(&after).ok(), limit: LISTED })
        }
        OperatorRequest::Count(name, after) => match Name::fold_either(&name) {
            Ok(name) => {
                read(cx, requests, number, reads::CountMessages { name, after: MessageId(after), limit: COUNTED })
            }
            Err(bad) => answer(cx, number, ChangeVerdict::Later, Some(OperatorReply::Impossible(bad.to_string()))),
        },
        OperatorRequest::Erasable(search) => read(cx, requests, number, reads::FindErasable { search }),
        OperatorRequest::PagingImpact(search) => read(cx, requests, number, reads::PredictPagingImpact { search }),
        OperatorRequest::Access(name) => {
            read(cx, requests, number, reads::ListAccess { name, admin: None, now: Millis(cx.agreed_time()) });
        }
        OperatorRequest::Leaders => {
            let changes = leadership.history.changes().cloned().collect();
            answer(cx, number, ChangeVerdict::Done(cx.node.commit()), Some(OperatorReply::Leaders(changes)));
        }
        OperatorRequest::Lead(to) => {
            let (verdict, reply) = match leadership.move_to(cx, to) {
                LeaderMove::Unneeded => (ChangeVerdict::Done(cx.node.commit()), OperatorReply::LeaderMoves),
                LeaderMove::Begun => (ChangeVerdict::Noted, OperatorReply::LeaderMoves),
                LeaderMove::NotNow => (ChangeVerdict::Later, OperatorReply::NotLeader),
                LeaderMove::Refused(why) => {
                    (ChangeVerdict::Later, OperatorReply::Impossible(format!("replica {to} {why}")))
                }
            };
            answer(cx, number, verdict, Some(reply));
        }
    }
}

/// Answers the request `number`.
pub(crate) fn answer(cx: &mut Context, number: u64, verdict: ChangeVerdict, reply: Option<OperatorReply>) {
    let members = members::known_addresses(&cx.node, &cx.settings.given);
    cx.act(Action::Answer(number, OperatorAnswer { verdict, members, reply }));
}

/// Answers a request whose read or write was refused.
pub(crate) fn refuse(cx: &mut Context, number: u64, why: &RetryLater) {
    let reply = OperatorReply::retry(why.code, &why.text);
    answer(cx, number, ChangeVerdict::Later, Some(reply));
}

/// Proposes an operator's change of an account, which enters the log like a client's request.
fn change_account(cx: &mut Context, requests: &mut Requests, number: u64, command: Command) {
    let waiter = WriteWaiter::Operator(number, Box::new(command.clone()));
    requests.write(cx, &command, WriteRequest::internal(waiter, cx.now.at));
}

/// Proposes the records of an import. Only the outcome of the last one is awaited, because it says how far the import has come.
pub(crate) fn import(
    cx: &mut Context,
    requests: &mut Requests,
    number: u64,
    ImportBatch(records): ImportBatch,
    accounts_online: usize,
) {
    let readers = u32::try_from(accounts_online).unwrap_or(u32::MAX);
    let mut commands = records.into_iter().map(|record| Command::Import(Box::new(record))).peekable();
    while let Some(command) = commands.next() {
        let waiter = match commands.peek() {
            Some(_) => WriteWaiter::Nobody,
            None => WriteWaiter::Operator(number, Box::new(command.clone())),
        };
        requests.write(cx, &command, WriteRequest { waiter, arrived: cx.now.at, user: User::Import, readers });
    }
}

/// Handles the outcome of an operator's change of an account, which was applied or refused as the entry at `index`.
pub(crate) fn on_account_changed(
    cx: &mut Context,
    requests: &mut Requests,
    number: u64,
    command: Command,
    index: Index,
    outcome: &Outcome,
) {
    if *outcome == Outcome::Unfinished {
        // An account in many rooms leaves them in steps.
        change_account(cx, requests, number, command);
    } else if let (Command::Import(_), Outcome::Counted(applied)) = (&command, outcome) {
        answer(cx, number, ChangeVerdict::Done(index), Some(OperatorReply::Imported(*applied)));
    } else {
        let reply =
            outcome.reply(&command).map_or_else(|| OperatorReply::Unreadable(String::new()), OperatorReply::from);
        answer(cx, number, ChangeVerdict::Done(index), Some(reply));
    }
}

fn read(cx: &mut Context, requests: &mut Requests, number: u64, read: impl Read) {
    let query = read.into();
    let read = QueuedRead { waiter: ReadWaiter::Operator(number), arrived: cx.now.at, query, user: User::Replica };
    requests.read(cx, read);
}

/// Sends an operator the state's answer to a query: a count, or a page of a list.
pub(crate) fn on_listed(cx: &mut Context, number: u64, found: Answer, applied: Index) {
    let reply = match found {
        Answer::ListAllRooms(rooms) => OperatorReply::Rooms(rooms),
        Answer::ListAllAccounts(accounts) | Answer::ListAdmins(accounts) => OperatorReply::Accounts(accounts),
        Answer::CountMessages((messages, last)) => OperatorReply::Count { messages: messages as u64, last },
        Answer::FindErasable(page) => OperatorReply::Erasable(page),
        Answer::PredictPagingImpact(found) => OperatorReply::PagingImpact(found),
        Answer::ListAccess(access) => OperatorReply::Access(access),
        Answer::SurveyImports(page) => OperatorReply::ImportSurvey(page),
        Answer::ReadImportStatus(status) => OperatorReply::ImportStatus(status),
        Answer::Refused(code) => Reply::from(Refusal::of(code)).into(),
        _ => unreachable!("operators ask for nothing else"),
    };
    answer(cx, number, ChangeVerdict::Done(applied), Some(reply));
}

#[cfg(test)]
mod tests {
    use chat::{AccountChange, Key, Name};

    use super::*;
    use crate::machine::Formats;
    use crate::replica::events::{Event, ProposalResult, StateEvent};
    use crate::replica::testkit::{leader, run_until_idle};

    /// Returns the reply that the operator gets, as it is printed.
    fn reply(actions: Vec<Action>) -> Option<String> {
        actions.into_iter().find_map(|action| match action {
            Action::Answer(1, answer) => answer.reply.map(|reply| reply.to_string()),
            _ => None,
        })
    }

    #[test]
    fn an_operator_who_closes_an_account_in_many_rooms_is_answered_once_it_is_gone() {
        let (mut replica, now) = leader(Formats::RELEASED);
        let key = Key::from_stored("k");
        let name = Name::from_stored("bob");
        let close = Command::Operator { key, name, change: AccountChange::Close };
        replica.handle(now, Event::OperatorRequest(1, OperatorRequest::Account(close)));
        for (n, outcome) in (1..).zip([Outcome::Unfinished, Outcome::Unfinished, Outcome::Deleted]) {
            let (entries, others) = run_until_idle(&mut replica, now);
            assert_eq!((entries.len(), reply(others)), (1, None), "step {n}");
            let until = entries[0].index;
            let own = vec![ProposalResult {
                n,
                index: until,
                outcome: Ok(outcome),
                took: Default::default(),
                readers: 0,
                is_room_message: false,
            }];
            let applied = StateEvent::Applied { until, own, effects: Vec::new(), checkpoints: Vec::new() };
            replica.handle(now, Event::State(vec![applied]));
        }
        let (entries, others) = run_until_idle(&mut replica, now);
        assert_eq!((entries.len(), reply(others).as_deref()), (0, Some("ok|delete|bob")));
    }
}
