//! Tickets, and what operators do to accounts.

use super::*;
use crate::TicketHash;
use crate::dispatch::reads;

/// The hash of some ticket.
fn ticket(n: u64) -> String {
    format!("{n:064x}")
}

fn speaks(world: &World, name: &str, n: u64) -> Result<Principal, ErrCode> {
    let hash = TicketHash::parse(&ticket(n)).expect("a hash");
    world.state.read(reads::CheckTicket { name: Name::from_stored(name), hash }).map(|(principal, _)| principal)
}

fn ann() -> Result<Principal, ErrCode> {
    Ok(Principal { name: Name::from_stored("ann"), id: AccountId(1) })
}

const WRONG: Result<Principal, ErrCode> = Err(ErrCode::WrongPassword);

#[test]
fn a_ticket_logs_in_until_it_is_revoked() {
    let mut world = two();
    assert_eq!(world.say(&format!("ann#1|22|{}", ticket(1))), "ok|ticket");
    assert_eq!(world.say(&format!("ann#1|22|{}", ticket(2))), "ok|ticket");
    assert_eq!(speaks(&world, "ann", 1), ann());
    assert_eq!(speaks(&world, "bob", 1), WRONG);
    assert_eq!(speaks(&world, "eve", 1), Err(ErrCode::NoSuchUser));
    assert_eq!(world.say(&format!("ann#1|22|end|{}", ticket(1))), "ok|ticket");
    assert_eq!((speaks(&world, "ann", 1), speaks(&world, "ann", 2)), (WRONG, ann()), "that one alone");
    assert_eq!(world.say(&format!("ann#9|22|{}", ticket(1))), "err|NOT_LOGGED_IN");
}

#[test]
fn tickets_are_revoked_with_the_password_or_account_and_oldest_first() {
    let mut world = two();
    for way in ["ann#1|13|$new", "operator|@k|13|ann|$newer"] {
        world.say(&format!("ann#1|22|{}", ticket(1)));
        assert_eq!((speaks(&world, "ann", 1), world.say(way).as_str()), (ann(), "ok|passwd"));
        assert_eq!(speaks(&world, "ann", 1), WRONG, "{way}");
    }
    for n in 0..20 {
        world.say(&format!("ann#1|22|{}", ticket(n)));
    }
    assert_eq!(speaks(&world, "ann", 0), ann());
    world.say(&format!("ann#1|22|{}", ticket(20)));
    assert_eq!([0, 1, 20].map(|n| speaks(&world, "ann", n)), [WRONG, ann(), ann()], "20 are kept");
    world.say("ann#1|4");
    assert_eq!(world.say("|1|ann"), format!("ok|created|{}", world.index));
    assert_eq!(speaks(&world, "ann", 2), WRONG, "a successor has none of them");
}

#[test]
fn an_operator_changes_accounts_once_under_each_key() {
    let mut world = two();
    assert_eq!(world.say("operator|@1|1|cyd|$x"), "ok|created|3");
    assert_eq!(world.say("operator|@1|1|cyd|$x"), "ok|created|3", "the first answer again");
    assert_eq!(world.say("operator|@1|1|cyd|$y"), "err|KEY_REUSED");
    assert_eq!(world.say("operator|@2|1|cyd|$x"), "err|NAME_TAKEN");
    assert_eq!(world.say("operator|@3|13|cyd|$y"), "ok|passwd");
    assert_eq!(world.effects, [Effect::Gone { at: MessageId(world.index), account: AccountId(3) }], "its sessions end");
    world.say("cyd#3|13|$own");
    assert_eq!(world.say("operator|@3|13|cyd|$y"), "ok|passwd");
    let Ok(cyd) = world.state.account(&Name::from_stored("cyd"));
    assert_eq!(cyd.expect("lives").password, Some(PasswordHash::from_stored("$own")), "a late repeat changes nothing");
    assert_eq!(world.say("operator|@4|4|cyd"), "ok|deleted");
    assert_eq!(world.effects, [Effect::Gone { at: MessageId(world.index), account: AccountId(3) }]);
    assert_eq!(world.say("|1|cyd"), "ok|created|11");
    assert_eq!(world.say("operator|@4|4|cyd"), "ok|deleted", "and closes no successor");
    assert_eq!(world.say("cyd#11|5|cyd|still here"), "ok|sent|13");
    assert_eq!(world.say("operator|@5|4|eve"), "err|NO_SUCH_USER");
    assert_eq!(world.say("operator|@5|13|eve|$x"), "err|NO_SUCH_USER");
}

#[test]
fn an_account_in_many_rooms_is_closed_in_steps() {
    let mut world = two();
    for n in 0..crate::limits::LEAVE_BATCH_ROOMS_MAX {
        world.say(&format!("ann#1|14|#r{n}"));
    }
    world.say(&format!("ann#1|22|{}", ticket(1)));
    assert_eq!(world.say("operator|@1|4|ann"), "ok|parting");
    assert_eq!(world.effects.last(), Some(&Effect::Gone { at: MessageId(world.index), account: AccountId(1) }));
    assert_eq!(speaks(&world, "ann", 1), WRONG, "it cannot log in and join more rooms meanwhile");
    let Ok(ann) = world.state.account(&Name::from_stored("ann"));
    assert!(ann.is_some_and(|ann| ann.password.is_some()));
    assert_eq!(world.say("operator|@1|4|ann"), "ok|deleted", "the same key goes on");
}
