//! What each command does to the state, and what it refuses.

use proptest::prelude::*;

use crate::core::context::ApplyContext;
use crate::limits::KEYS_PER_ACCOUNT_MAX;
use crate::*;
use crate::{Fact, Feature, HistoryPage, IdRange, Key, MapStorage, Name, Password, PasswordHash, Principal, ReadMark};

use crate::prelude::*;

mod accounts;
mod activity;
mod archive;
mod away;
mod change_forms;
mod company;
mod erasure;
mod find;
mod first_admin;
mod followers;
mod groups;
mod import;
mod later;
mod leavers;
mod message_changes;
mod mixed;
mod newcomers;
mod origins;
mod ownership;
mod people;
mod permissions;
mod pictures_and_statuses;
mod rights;
mod room_lifetimes;
mod rooms;
mod safeguards;
mod script;
mod team_mentions;
mod threads;
mod unread_and_typing;
mod versions;

/// A state and the next index: says commands as lines, as the log would hold them.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct World {
    pub state: MapStorage,
    pub index: u64,
    pub effects: Vec<Effect>,
}

impl World {
    /// Applies the printed command at the next index; the recipient is online. What came of it, printed.
    pub fn say(&mut self, line: &str) -> String {
        self.apply(true, &Command::parse(line).unwrap_or_else(|| panic!("{line}"))).to_string()
    }

    pub fn apply(&mut self, online: bool, command: &Command) -> Outcome {
        self.index += 1;
        self.effects.clear();
        let time = time_of(self.index);
        let Ok(outcome) = apply(&mut self.state, self.index, time, online, &Quota::NONE, command, &mut self.effects);
        outcome
    }

    fn waiting(&self, account: u64) -> Vec<u64> {
        let Ok(messages) = self.state.undelivered(AccountId(account), MessageId(0), usize::MAX);
        messages.iter().map(|message| message.id.0).collect()
    }
}

pub fn time_of(index: u64) -> Millis {
    Millis(1_767_323_045_000 + index)
}

/// Accounts ann#1, bob#2.
pub fn two() -> World {
    let mut world = World::default();
    assert_eq!(world.say("|1|ann"), "ok|created|1");
    assert_eq!(world.say("|1|bob|$hash"), "ok|created|2");
    world
}

#[test]
fn a_name_is_taken_until_its_account_is_deleted() {
    let mut world = two();
    assert_eq!(world.say("|1|ann|$other"), "err|NAME_TAKEN");
    assert_eq!(world.say("ann#1|4"), "ok|deleted");
    assert_eq!(world.effects, [Effect::Gone { at: MessageId(world.index), account: AccountId(1) }]);
    assert_eq!(world.say("|1|ann"), "ok|created|5", "a successor is another account");
    let Ok(bob) = world.state.account(&Name::from_stored("bob"));
    assert_eq!(bob.expect("lives").password, Some(PasswordHash::from_stored("$hash")));
    assert!(Password::new("").is_none());
}

#[test]
fn a_send_is_stored_and_pushed() {
    let mut world = two();
    assert_eq!(world.say("ann#1|5|bob|a|b"), "ok|sent|3");
    let [Effect::Push { to: AccountId(2), from: AccountId(1), message, .. }] = &world.effects[..] else {
        panic!("{:?}", world.effects)
    };
    assert_eq!(message.line(), "msg|3|ann|bob|2026-01-02T03:04:05.003Z|a|b\n");
    assert_eq!(world.waiting(2), [3]);
    let queued = world.apply(false, &Command::parse("bob#2|5|bob|to myself").expect("a command"));
    assert_eq!(queued, Outcome::Sent { id: MessageId(4), online: false, time: time_of(4) });
    assert_eq!(world.waiting(2), [3, 4]);
    assert_eq!(world.say("ann#1|5|carol|hi"), "err|NO_SUCH_USER");
    assert_eq!(world.effects, []);
}

#[test]
fn commands_of_a_deleted_account_do_not_affect_a_new_one_of_its_name() {
    let mut world = two();
    world.say("ann#1|5|bob|x");
    world.say("bob#2|4");
    world.say("|1|bob");
    let before = world.state.clone();
    for (line, refused) in [
        ("bob#2|5|ann|x", "err|NOT_LOGGED_IN"),
        ("bob#2|9|3|3-3", "err|NOT_LOGGED_IN"),
        ("bob#2|@k|5|ann|x", "err|NOT_LOGGED_IN"),
        ("bob#2|8|3", "err|NOT_LOGGED_IN"),
        ("bob#2|13|$hash", "err|NOT_LOGGED_IN"),
        ("bob#2|4", "err|NO_SUCH_USER"),
        ("carol#9|4", "err|NO_SUCH_USER"),
        ("carol#9|5|ann|x", "err|NOT_LOGGED_IN"),
    ] {
        assert_eq!(world.say(line), refused, "{line}");
        assert_eq!(world.effects, [], "{line}");
        assert_eq!(world.state, before, "a refusal changes nothing: {line}");
    }
}

#[test]
fn a_message_outlives_its_sender() {
    let mut world = two();
    world.say("ann#1|5|bob|bye");
    world.say("ann#1|4");
    let Ok(messages) = world.state.undelivered(AccountId(2), MessageId(0), 9);
    assert_eq!((messages[0].from.as_str(), messages[0].text.as_str()), ("ann", "bye"));
}

#[test]
fn an_ack_marks_what_was_shown_and_answers_with_its_id() {
    let mut world = two();
    for _ in 3..=7 {
        world.say("ann#1|5|bob|x");
    }
    assert_eq!(world.say("bob#2|9|5|3-3,5-7"), "ok|acked|5");
    assert_eq!(world.waiting(2), [4, 6, 7], "in the ranges, and up to its id");
    assert_eq!(world.say("bob#2|9|99999|6-99999"), "ok|acked|99999", "what exists, and the id as it was given");
    assert_eq!(world.waiting(2), [4]);
    assert_eq!(world.say("bob#2|9|4|"), "ok|acked|4");
    assert_eq!(world.say("bob#2|9|4|4-3"), "ok|acked|4");
    assert_eq!(world.waiting(2), [4], "nothing was shown, nothing is marked");
    assert_eq!(world.effects, []);
    world.say("ann#1|5|bob|x");
    assert_eq!(world.waiting(2), [4, 12], "an ack of the future marked nothing of it");
}

#[test]
fn an_erase_is_atomic_and_affects_one_mailbox() {
    let mut world = two();
    for text in ["3", "4", "5"] {
        world.say(&format!("ann#1|5|bob|{text}"));
    }
    world.say("|1|cyd");
    world.say("cyd#6|5|bob|7");
    let view = |world: &World, account: u64| {
        let Ok(ids) = world.state.history(AccountId(account), None, HistoryPage::After(MessageId(0)), 99);
        ids.iter().map(|id| id.0).collect::<Vec<_>>()
    };
    let before = world.state.clone();
    for line in ["ann#1|8|3,7", "ann#1|8|3,99", "ann#1|8|0", "ann#1|8|18446744073709551615", "cyd#6|8|3"] {
        assert_eq!(world.say(line), "err|NO_SUCH_MESSAGE", "{line}");
        assert_eq!(world.state, before, "{line}");
    }
    assert_eq!(world.say("bob#2|8|3,5,7"), "ok|erased|3");
    assert_eq!((view(&world, 2), view(&world, 1), view(&world, 6)), (vec![4], vec![3, 4, 5], vec![7]));
    assert_eq!(world.waiting(2), [4], "what is erased is not delivered any more");
    assert_eq!(world.say("bob#2|8|3"), "err|NO_SUCH_MESSAGE", "once");
    assert_eq!(world.say("ann#1|8|3,4,5"), "ok|erased|3");
    assert_eq!((world.waiting(2), view(&world, 1)), (vec![4], vec![]), "the recipient keeps it");
    assert_eq!(world.effects, []);
}

#[test]
fn an_erase_under_a_key_is_done_once() {
    let mut world = two();
    world.say("ann#1|5|bob|3");
    world.say("ann#1|5|bob|4");
    assert_eq!(world.say("bob#2|@k|8|3"), "ok|erased|1");
    let before = world.state.clone();
    assert_eq!(world.say("bob#2|@k|8|3"), "ok|erased|1", "the first answer, though it is gone");
    assert_eq!(world.say("bob#2|@k|8|4"), "err|KEY_REUSED");
    assert_eq!(world.say("bob#2|@k|8|3,4"), "err|KEY_REUSED");
    assert_eq!(world.say("bob#2|@l|8|3"), "err|NO_SUCH_MESSAGE");
    assert_eq!(world.state, before);
    assert_eq!(world.say("bob#2|@l|8|4"), "ok|erased|1", "a refused request leaves its key free");
}

#[test]
fn a_password_can_be_replaced_or_set_for_the_first_time() {
    let mut world = two();
    let password = |world: &World, name: &str| {
        let Ok(account) = world.state.account(&Name::from_stored(name));
        account.expect("lives").password.expect("one is set").as_str().to_owned()
    };
    assert_eq!(world.say("bob#2|13|$new"), "ok|passwd");
    assert_eq!(world.say("ann#1|13|$first"), "ok|passwd");
    assert_eq!((password(&world, "bob"), password(&world, "ann")), ("$new".to_owned(), "$first".to_owned()));
    let others = Effect::PasswordChanged { at: MessageId(world.index), account: AccountId(1) };
    assert_eq!(world.effects, [others], "a session that somebody stole ends");
}

#[test]
fn receipts_cover_many_accounts_and_skip_deleted_ones() {
    let mut world = two();
    world.say("ann#1|5|bob|x");
    world.say("bob#2|5|ann|x");
    assert_eq!(world.say("|mark|2:3-3;77:1-99;1:1-18446744073709551615"), "ok|marked");
    assert_eq!((world.waiting(1), world.waiting(2)), (vec![], vec![]));
    world.say("ann#1|5|bob|x");
    world.say("bob#2|4");
    world.say("|1|bob");
    world.say("ann#1|5|bob|x");
    let before = world.state.clone();
    assert_eq!(world.say("|mark|2:1-99"), "ok|marked");
    assert_eq!(world.state, before, "marks of the first bob touch nothing of the second's");
}

#[test]
fn a_key_cannot_be_reused_for_another_request() {
    let mut world = two();
    assert_eq!(world.say("ann#1|@k|5|bob|x"), "ok|sent|3");
    let again = world.apply(false, &Command::parse("ann#1|@k|5|bob|x").expect("a command"));
    assert_eq!(
        again,
        Outcome::Sent { id: MessageId(3), online: true, time: time_of(3) },
        "the first answer, with the first online and time"
    );
    assert_eq!((world.effects.len(), world.waiting(2)), (0, vec![3]), "no second push, no second message");
    for other in ["ann#1|@k|5|bob|y", "ann#1|@k|5|ann|x", "ann#1|@k|9|3|"] {
        assert_eq!(world.say(other), "err|KEY_REUSED", "{other}");
    }
    assert_eq!(world.say("bob#2|@k|5|bob|x"), "ok|sent|8", "keys are an account's own");
    assert_eq!(world.say("bob#2|@a|9|3|3-3"), "ok|acked|3");
    assert_eq!(world.say("bob#2|@a|9|3|1-8"), "ok|acked|3", "the same ack, whatever was shown since");
    assert_eq!(world.waiting(2), [8], "and it marks no more");
}

#[test]
fn a_repeat_gets_the_first_ok_also_when_the_recipient_is_gone() {
    let mut world = two();
    assert_eq!(world.say("ann#1|@k|5|bob|x"), "ok|sent|3");
    world.say("bob#2|4");
    assert_eq!(world.say("ann#1|@k|5|bob|x"), "ok|sent|3");
    world.say("|1|bob");
    assert_eq!(world.say("ann#1|@k|5|bob|x"), "ok|sent|3");
    assert_eq!(world.waiting(6), []);
}

#[test]
fn a_key_remembers_only_a_successful_outcome() {
    let mut world = two();
    assert_eq!(world.say("ann#1|@k|5|carol|x"), "err|NO_SUCH_USER");
    assert_eq!(world.say("ann#1|@k|5|bob|x"), "ok|sent|4", "the key is still free");
}

#[test]
fn the_newest_keys_are_remembered() {
    let mut world = two();
    for key in 0..=KEYS_PER_ACCOUNT_MAX {
        world.say(&format!("ann#1|@k{key}|5|bob|x"));
    }
    let index = world.index;
    assert_eq!(world.say("ann#1|@k1|5|bob|x"), "ok|sent|4", "the oldest but one is known");
    assert_eq!(world.say("ann#1|@k0|5|bob|x"), format!("ok|sent|{}", index + 2), "the oldest is not");
}

#[test]
fn a_request_with_an_unreadable_key_record_is_not_run_again() {
    let mut world = two();
    let key = Key::from_stored("k");
    let memory = IdempotencyRecord { request: 1, outcome: "ok|teleported|9".into(), time: Millis(0) };
    let Ok(()) = world.state.insert_key(AccountId(1), &key, 3, &memory, 9);
    assert_eq!(world.say("ann#1|@k|5|bob|x"), "err|KEY_REUSED");
}

#[test]
fn every_outcome_has_its_final_line() {
    let mut world = two();
    for (line, reply) in [
        ("|1|cyd", Some("ok|create|cyd")),
        ("ann#1|5|bob|x", Some("ok|sent|bob|4|2026-01-02T03:04:05.004Z")),
        ("bob#2|9|4|4-4", Some("ok|ack|4")),
        ("bob#2|4", Some("ok|delete|bob")),
        ("bob#2|4", Some("err|NO_SUCH_USER|no account has this name; 'list' shows all names")),
        ("ann#1|14|#ops", Some("ok|join|#ops|1")),
        ("ann#1|5|#ops|x", Some("ok|sent|#ops|9|2026-01-02T03:04:05.009Z")),
        ("ann#1|20|#ops|topic|x", Some("ok|set|#ops")),
        ("ann#1|15|#ops", Some("ok|leave|#ops")),
        ("ann#1|14|#dev", Some("ok|join|#dev|1")),
        ("ann#1|21|#dev", Some("ok|end|#dev")),
        ("|mark|1:1-1", None),
        ("|expire|1|1", None),
    ] {
        let command = Command::parse(line).expect("a command");
        let outcome = world.apply(true, &command);
        let answer = match &command {
            Command::Change { change, .. } => change.answer(&outcome).map(|answer| format!("ok|{answer}")),
            _ => outcome.reply(&command).map(|reply| reply.to_string()),
        };
        assert_eq!(answer.as_deref(), reply, "{line}");
    }
}

/// Lines that collide often: three names, ids that may be right, few keys.
fn any_line() -> impl Strategy<Value = String> {
    prop_oneof![
        3 => "\\|1\\|(ann|bob|cyd)",
        1 => "(ann|bob|cyd)#[1-9]\\|4",
        8 => "(ann|bob|cyd)#[1-9]\\|(@[xy]\\|)?5\\|(ann|bob|cyd)\\|[hi]",
        4 => "(ann|bob|cyd)#[1-9]\\|(@[xy]\\|)?9\\|[1-9][0-9]?\\|[1-9]-[1-4][0-9]",
        3 => "(ann|bob|cyd)#[1-9]\\|(@[xy]\\|)?8\\|[1-9],[1-3][0-9]",
        3 => "(ann|bob|cyd)#[1-9]\\|(@[xy]\\|)?8\\|[1-9][0-9]?",
        1 => "(ann|bob|cyd)#[1-9]\\|13\\|[$][xy]",
        3 => "(ann|bob|cyd)#[1-9]\\|22\\|(end\\|)?(0{64}|1{64})",
        1 => "operator\\|@[xy]\\|(13\\|(ann|bob|cyd)\\|[$][xy]|1\\|(ann|bob|cyd)\\|[$]x|4\\|(ann|bob|cyd))",
        1 => "operator\\|(@[xy]\\|8|erase\\|(ann|bob|#[ab]))\\|[1-9](,[1-3][0-9])?",
        1 => "operator\\|@[xy]\\|20\\|#[ab]\\|owner\\|(ann|bob|cyd)",
        1 => "\\|expire\\|[1-9][0-9]?\\|[1-9]",
        2 => "\\|mark\\|[1-9]:[1-9]-[1-4][0-9];[1-9]:[1-9]-[1-9]",
        6 => "(ann|bob|cyd)#[1-9]\\|(@[xy]\\|)?1[45]\\|#[ab](\\|(ann|bob|cyd))?",
        6 => "(ann|bob|cyd)#[1-9]\\|(@[xy]\\|)?5\\|#[ab]\\|[hi]",
        2 => "(ann|bob|cyd)#[1-9]\\|(@[xy]\\|)?20\\|#[ab]\\|(topic\\|[xy]?|access\\|(open|closed)|owner\\|(ann|bob))",
        1 => "(ann|bob|cyd)#[1-9]\\|(@[xy]\\|)?21\\|#[ab]",
        2 => "(ann|bob|cyd)#[1-9]\\|(@[xy]\\|)?2[345]\\|[1-9][0-9]?\\|[xy]",
        1 => "(ann|bob|cyd)#[1-9]\\|(@[xy]\\|)?(&(ann|bob|all)\\|)?26\\|(ann|bob|cyd|#[ab])\\|[1-9][0-9]?\\|x",
        1 => "(ann|bob|cyd)#[1-9]\\|28\\|(ann|bob|#[ab])\\|(all|nothing|default)",
        1 => "(ann|bob|cyd)#[1-9]\\|(29|30)\\|(ann|bob|cyd)",
        2 => "\\|mark\\|\\|[1-9]:[1-9][0-9]?:[1-4][0-9];[1-9]:[1-9]:[1-9]",
    ]
}

/// Close to the one message of a small world, or anything.
fn any_number() -> impl Strategy<Value = u64> {
    prop_oneof![4 => 0u64..6, 1 => any::<u64>()]
}

proptest! {
    #[test]
    fn the_same_commands_make_the_same_state(lines in prop::collection::vec((any_line(), any::<bool>()), 0..60)) {
let mut one = World::default();
let mut other = World::default();
        for (line, online) in &lines {
            let command = Command::parse(line).expect("a command");
            let outcome = one.apply(*online, &command);
            // The other replica reads the command back from its log.
            let read_back = Command::parse(&command.to_string()).expect("a command");
            prop_assert_eq!(&outcome, &other.apply(*online, &read_back));
            let time = if let Outcome::Sent { time, .. } = outcome { time } else { Millis(0) };
            prop_assert_eq!(Outcome::parse(&outcome.to_string(), time), Some(outcome));
            prop_assert_eq!(&one, &other);
        }
    }

    #[test]
    fn refused_and_repeated_commands_change_nothing(lines in prop::collection::vec(any_line(), 0..60)) {
        let mut world = World::default();
        world.state.set_format(2);
        for line in &lines {
            let command = Command::parse(line).expect("a command");
            let before = world.state.clone();
            let outcome = world.apply(true, &command);
            let made = match &outcome {
                Outcome::Refused(_) => false,
                Outcome::Created(id) => id.0 == world.index,
                Outcome::Sent { id, .. } => id.0 == world.index,
                Outcome::Deleted | Outcome::Erased(_) | Outcome::PasswordSet | Outcome::Acked(_) => true,
                Outcome::Ticket | Outcome::Noted | Outcome::Level(_) | Outcome::Triggered { .. } | Outcome::Counted(_) => true,
                Outcome::Marked | Outcome::Expired { .. } | Outcome::LinkCreated(_) | Outcome::Tapped { .. } => true,
                Outcome::Joined(_) | Outcome::Left | Outcome::RoomSet | Outcome::RoomEnded | Outcome::Unfinished => true,
            };
            if !made {
                prop_assert_eq!(&world.state, &before, "{}", line);
                prop_assert!(world.effects.is_empty(), "{}", line);
            }
            if let (Outcome::Sent { .. }, true) = (&outcome, made) {
                prop_assert_eq!(world.effects.len(), 1);
            }
        }
    }

    /// A command that is predicted to change nothing changes nothing and has the predicted outcome. Every refusal is predicted.
    #[test]
    fn the_predicted_outcome_is_the_applied_one(lines in prop::collection::vec(any_line(), 0..60)) {
        let mut world = World::default();
        world.state.set_format(2);
        for line in &lines {
            let command = Command::parse(line).expect("a command");
            let before = world.state.clone();
            let Ok(predicted) = predict_outcome(&before, &Quota::NONE, &command);
            let outcome = world.apply(true, &command);
            match predicted {
                Some(predicted) => {
                    prop_assert_eq!(&predicted, &outcome, "{}", line);
                    prop_assert_eq!(&world.state, &before, "{}", line);
                }
                None if matches!(
                    command,
                    Command::Create { .. } | Command::Send { .. } | Command::Erase { .. } | Command::Change { .. }
                ) =>
                {
                    prop_assert!(!matches!(outcome, Outcome::Refused(_)), "{}", line);
                }
                None => {}
            }
        }
    }

    #[test]
    fn an_ack_with_arbitrary_ids_and_ranges_applies_correctly(index in any_number(), from in any_number(), to in any_number(), id in any_number()) {
        let mut world = two();
        world.say("ann#1|5|bob|x");
        let ranges = vec![IdRange::new(MessageId(from), MessageId(to))];
        let principal = Principal { name: Name::from_stored("bob"), id: AccountId(2) };
        let ack = Command::Ack { principal, key: None, id: MessageId(id), ranges };
        let Ok(outcome) = apply(&mut world.state, index, Millis(index), true, &Quota::NONE, &ack, &mut Vec::new());
        prop_assert_eq!(outcome, Outcome::Acked(MessageId(id)));
        let marked = from <= 3 && 3 <= to && 3 <= id && 3 < index;
        prop_assert_eq!(world.waiting(2).is_empty(), marked);
    }
}

/// Says it with these limits stamped on it.
fn within(world: &mut World, quota: Quota, line: &str) -> String {
    world.index += 1;
    let command = Command::parse(line).expect("a command");
    let index = world.index;
    let time = Millis(world.index);
    let Ok(outcome) = apply(&mut world.state, index, time, true, &quota, &command, &mut world.effects);
    outcome.to_string()
}

#[test]
fn a_full_mailbox_refuses_messages_until_one_is_delivered() {
    let mut world = two();
    let quota = Quota { mailbox_messages: Some(2), ..Quota::NONE };
    assert_eq!(within(&mut world, quota, "ann#1|5|bob|x"), "ok|sent|3");
    assert_eq!(within(&mut world, quota, "ann#1|@k|5|bob|y"), "ok|sent|4");
    let before = world.state.clone();
    world.effects.clear();
    assert_eq!(within(&mut world, quota, "ann#1|5|bob|z"), "err|MAILBOX_FULL");
    assert_eq!(within(&mut world, quota, "ann#1|@z|5|bob|z"), "err|MAILBOX_FULL");
    assert_eq!((&world.state, world.effects.len()), (&before, 0), "nothing is stored, and nobody is told");
    assert_eq!(within(&mut world, quota, "ann#1|@k|5|bob|y"), "ok|sent|4", "a repeat gets its first answer");
    assert_eq!(within(&mut world, quota, "ann#1|5|ann|z"), "ok|sent|8", "others have room");
    assert_eq!(within(&mut world, quota, "ann#1|5|eve|z"), "err|NO_SUCH_USER");
    assert_eq!(world.say("|mark|2:3-3"), "ok|marked");
    assert_eq!(within(&mut world, quota, "ann#1|@z|5|bob|z"), "ok|sent|11", "a refusal is not remembered");
}

#[test]
fn a_mailbox_is_also_limited_in_bytes() {
    let mut world = two();
    let quota = Quota { mailbox_bytes: Some(5), ..Quota::NONE };
    assert_eq!(within(&mut world, quota, "ann#1|5|bob|four"), "ok|sent|3");
    assert_eq!(within(&mut world, quota, "ann#1|5|bob|é"), "err|MAILBOX_FULL", "two bytes");
    assert_eq!(within(&mut world, quota, "ann#1|5|bob|x"), "ok|sent|5");
    let most = Quota { mailbox_bytes: Some(u64::MAX), ..quota };
    assert_eq!(within(&mut world, most, "ann#1|5|bob|x"), "ok|sent|6");
}

#[test]
fn the_number_of_accounts_is_limited() {
    let mut world = two();
    let quota = Quota { accounts: Some(2), ..Quota::NONE };
    assert_eq!(within(&mut world, quota, "|1|cyd"), "err|FORBIDDEN");
    assert_eq!(within(&mut world, quota, "|1|ann"), "err|NAME_TAKEN");
    assert_eq!(world.say("bob#2|4"), "ok|deleted");
    assert_eq!(within(&mut world, quota, "|1|cyd"), "ok|created|6");
    let closed = Quota { accounts: Some(0), ..Quota::NONE };
    assert_eq!(within(&mut world, closed, "|1|ann"), "err|FORBIDDEN", "whatever the name");
    assert_eq!(within(&mut world, closed, "operator|@k|1|dan|$x"), "ok|created|8", "but by an operator");
}
