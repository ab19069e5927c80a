//! Plays a short script of requests, whose steps are separated by commas.
//!
//! It begins with the accounts ann#1, bob#2, cyd#3 and dan#4. Ann is an admin. Bob owns the public room #ops, and cyd is its other member.
//! The first step has the index 8.
//!
//! | step | meaning |
//! |---|---|
//! | `ann archive\|#ops` | a change, as that account types it |
//! | `format 15`, `accounts 4` | the format of the log, or a field of the [`Quota`], from now on |
//! | `… -> err\|FORBIDDEN` | how the reply must begin. Any other step must succeed |
//!
//! Any other step is a log entry. `SECRETS` stands for the fingerprint of the sender's password and the hash of a new link or key.

use super::*;
use crate::{NEWEST_FORMAT, Request, requests};

pub(crate) const OPS: AccountId = AccountId(5);

const START: &str =
    "|1|ann|$pw, |1|bob|$pw, |1|cyd|$pw, |1|dan|$pw, bob join|#ops, cyd join|#ops, operator|@start|role|ann|admin";

/// Plays a script from the start.
#[track_caller]
pub(crate) fn play(script: &str) -> World {
    let mut world = World::default();
    world.state.set_format(NEWEST_FORMAT);
    resume(&mut world, START);
    resume(&mut world, script);
    world
}

/// Plays further steps. A refusal must be predicted, and change nothing.
#[track_caller]
pub(crate) fn resume(world: &mut World, script: &str) {
    let mut quota = Quota::NONE;
    for step in script.split(", ") {
        let (request, expected) = step.split_once(" -> ").unwrap_or((step, "ok|"));
        match request.split_once(' ').and_then(|(name, number)| Some((name, number.parse().ok()?))) {
            Some(("format", format)) => world.state.set_format(format),
            Some(("accounts", max)) => quota.accounts = Some(max),
            Some(("account_rooms", max)) => quota.account_rooms = Some(max),
            Some(("room_members", max)) => quota.room_members = Some(max),
            Some(("mailbox_bytes", max)) => quota.mailbox_bytes = Some(max),
            _ => {
                let reply = reply_to(world, &quota, &command(world, request));
                assert!(reply.starts_with(expected), "{request} gets {reply} in: {script}");
            }
        }
    }
}

#[track_caller]
pub(crate) fn command(world: &World, step: &str) -> Command {
    if let Some((name, typed)) = step.split_once(' ').filter(|(name, _)| !name.contains('|')) {
        let Ok(Request::Change(change)) = requests::parse(typed, true).request else { panic!("no change: {step}") };
        let name = Name::from_stored(name);
        let Ok(id) = world.state.account_id(&name);
        return Command::Change { principal: Principal { name, id: id.expect("it exists") }, key: None, change };
    }
    let password = PasswordFingerprint::of(Some(&PasswordHash::from_stored("$pw")));
    Command::parse(&step.replace("SECRETS", &format!("{password}|{:064}", world.index))).expect(step)
}

fn reply_to(world: &mut World, quota: &Quota, command: &Command) -> String {
    let before = world.state.clone();
    let Ok(predicted) = predict_outcome(&before, quota, command);
    world.index += 1;
    world.effects.clear();
    let time = time_of(world.index);
    let Ok(outcome) = apply(&mut world.state, world.index, time, true, quota, command, &mut world.effects);
    let is_refused = matches!(outcome, Outcome::Refused(_));
    assert!(!is_refused || world.state == before, "{command} is refused, but has an effect");
    // The operator's entries are not predicted.
    if !matches!(command, Command::Operator { .. }) {
        assert_eq!(predicted.as_ref(), is_refused.then_some(&outcome), "the prediction for {command}");
    }
    match (command, &outcome) {
        (Command::Change { change, .. }, Outcome::Refused(refusal)) => {
            crate::Reply::from(change.refusal(refusal.code)).to_string()
        }
        (Command::Change { change, .. }, _) => {
            change.answer(&outcome).map_or(outcome.to_string(), |line| format!("ok|{line}"))
        }
        _ => outcome.to_string(),
    }
}
