//! Random changes to profiles, pins and links have the same outcomes, effects and answers in SQLite as in memory.

use std::collections::BTreeSet;

use chat::{LinkId, NewLink, Redemption, Request, requests};

use super::*;

const QUOTA: Quota = Quota { retention: Some(60), ..Quota::NONE };

fn now(model: &MapMachine) -> Millis {
    Millis(1_700_000_000_000 + model.applied().0 * 500)
}

/// Returns a request as a client could type it.
fn random_request(rng: &mut Rng, model: &MapMachine) -> String {
    let room = ROOMS[rng.usize(..2)];
    let account = NAMES[rng.usize(..NAMES.len())];
    let id = model.applied().0.saturating_sub(rng.u64(..15)).max(1);
    match rng.u8(..40) {
        0..6 => format!("join|{room}"),
        6 => format!("leave|{room}"),
        7 if rng.u8(..4) == 0 => format!("end|{room}"),
        8 => format!("set|{room}|topic_by|{}", ["members", "owner"][rng.usize(..2)]),
        9 => format!("set|{room}|access|{}", ["open", "closed"][rng.usize(..2)]),
        10..12 => format!("profile|name|{}", ["", "Zoë | SRE"][rng.usize(..2)]),
        12 => format!("profile|pause|{}", ["", "1h"][rng.usize(..2)]),
        13 => format!("profile|quiet|{}", ["", "22:00-07:00[UTC]"][rng.usize(..2)]),
        14..17 => format!("admin|invite|{}|2|{room}", ["5s", "1d"][rng.usize(..2)]),
        17..19 => format!("admin|reset|{account}"),
        19 => format!("admin|welcome|{account}"),
        20 => format!("admin|revoke|{id}"),
        21 => format!("admin|suspend|{account}"),
        22..25 => format!("admin|resume|{account}"),
        25 => format!("admin|owner|{room}|{account}"),
        26..28 => format!("admin|erase|{id}"),
        28..32 => format!("unpin|{id}"),
        _ => format!("pin|{id}"),
    }
}

fn random_command(rng: &mut Rng, model: &MapMachine) -> Command {
    let applied = model.applied().0;
    let who = name(NAMES[rng.usize(..NAMES.len())]);
    let password = PasswordHash::new(&format!("$x{applied}")).expect("a hash");
    let key = Key::new(&format!("o{applied}")).expect("a key");
    let Ok(links) = model.chat().links();
    if let Some(link) = links.iter().rev().nth(rng.usize(..3)).filter(|_| rng.u8(..6) == 0) {
        return Command::Redeem(Redemption { link: link.id, name: who, password });
    }
    if rng.u8(..40) == 0 {
        return Command::FirstAdminLink(TicketHash([rng.u8(9..); 32]));
    }
    let Ok(Some(account)) = model.chat().account(&who) else {
        return Command::Create { name: who, password: Some(password) };
    };
    let principal = Principal { name: who.clone(), id: account.id };
    match rng.u8(..50) {
        0 => Command::Expire(AgreedTime { time: now(model), upto: applied }),
        1 => Command::Delete { principal, password_fingerprint: None },
        2 => Command::Operator { key, name: who, change: AccountChange::Password(password) },
        3..6 => Command::Operator { key, name: who, change: AccountChange::Admin(rng.u8(..3) > 0) },
        6 if !links.is_empty() => {
            let change = Change::Acceptance(chat::Acceptance(links[links.len() - 1].id));
            Command::Change { principal, key: None, change }
        }
        6..20 => {
            let text = Text::new("a step").expect("a text");
            let to = name(ROOMS[rng.usize(..2)]);
            Command::Send { principal, key: None, to, text, context: MessageExtras::default() }
        }
        _ => {
            let line = random_request(rng, model);
            let change = match requests::parse(&line, true).request {
                Ok(Request::Change(change)) => change,
                Ok(Request::CreateLink(request)) => Change::NewLink(Box::new(NewLink {
                    request,
                    password_fingerprint: PasswordFingerprint::of(account.password.as_ref()),
                    hash: TicketHash([rng.u8(..9); 32]),
                })),
                _ => panic!("{line} changes nothing"),
            };
            Command::Change { principal, key: None, change }
        }
    }
}

fn compare_people(model: &MapMachine, state: &StateStore) {
    let same = |query: Query| {
        let Ok(expected) = chat::answer(model.chat(), &query);
        assert_eq!(chat::answer(state, &query).expect("the state answers"), expected, "{query:?}");
    };
    assert_eq!(state.links().ok(), model.chat().links().ok());
    assert_eq!(state.admins().ok(), model.chat().admins().ok());
    same(reads::SearchPeople { after: None, text: "zoe".to_owned(), limit: 9 }.into());
    same(reads::FindPeople { names: NAMES.map(name).into() }.into());
    for byte in 0..9 {
        same(reads::FindLink { hash: TicketHash([byte; 32]) }.into());
    }
    for typed in NAMES {
        let Ok(Some(account)) = model.chat().account_id(&name(typed)) else { continue };
        same(reads::ListNewcomers { admin: account, after: None, limit: 9 }.into());
        same(reads::ListTraits { account, names: NAMES.map(name).into() }.into());
        same(reads::ReadProfile { account }.into());
        same(reads::ListLinks { admin: account, after: LinkId(0), now: now(model) }.into());
        for room in &ROOMS[..2] {
            same(reads::SelectPins { account, room: name(room) }.into());
        }
    }
}

#[test]
fn random_changes_to_people_give_the_same_state_as_in_memory() {
    let mut events = BTreeSet::new();
    let mut redemptions = 0;
    for seed in 0..runs(3, 12) {
        let mut rng = Rng::with_seed(seed);
        let dir = dir();
        let mut model = MapMachine::new();
        let mut state = open(dir.path());
        for index in 1..=600 {
            let mut is_redemption = false;
            let body = if index == 1 {
                let format = Formats::RELEASED.newest;
                Body::Founding(Founding { cluster: ClusterId(7), mode: Mode::Quorum, members: vec![ME], format })
            } else {
                let command = random_command(&mut rng, &model);
                is_redemption = matches!(command, Command::Redeem(_));
                assert_eq!(Command::parse(&command.to_string()).as_ref(), Some(&command));
                let payload = payload::encode(Origin { member: ME, boot: Boot(1), n: index - 1 }, &command.to_string());
                Body::Command(payload::stamp(&payload, QUOTA, |_| false))
            };
            let entry = Entry { index: Index(index), term: Term(1), time: now(&model).0, body };
            let mut effects = Vec::new();
            let Ok(applied) = apply(&mut model.clone(), &entry, &mut effects);
            redemptions += u32::from(
                is_redemption && matches!(applied, Applied::Done { outcome: chat::Outcome::PasswordSet, .. }),
            );
            for effect in effects {
                if let Effect::Event(event) = effect {
                    events.insert(event.what.as_str());
                }
            }
            state.begin().expect("it begins");
            apply_both(&mut model, &mut state, &entry);
            state.commit().expect("it commits");
            if index % 100 == 0 {
                drop(state);
                state = open(dir.path());
            }
            if index % 10 == 0 {
                compare_people(&model, &state);
            }
        }
    }
    assert!(redemptions > 0, "no reset link was used");
    // The quick tier runs too few seeds to require the rarest event.
    for event in runs(&["pinned", "erased"][..], &["pinned", "erased", "topic_by"]) {
        assert!(events.contains(event), "no entry caused the event {event}");
    }
}

#[test]
fn the_name_of_a_room_is_examined_once_and_again_after_a_rollback() {
    const ROOM: AccountId = AccountId(4);
    let dir = dir();
    let mut state = open(dir.path());
    for (third, is_group) in [("|1|cyd", true), ("|1|dan", false)] {
        state.begin().expect("it begins");
        state.allow(Formats::RELEASED.newest).expect("it knows all steps");
        let lines = ["|1|ann", "|1|bob", third, "ann#1|14|#ann-bob-cyd", "ann#1|20|#ann-bob-cyd|access|closed"];
        for (index, line) in (1..).zip(lines) {
            let command = Command::parse(line).expect("a command");
            chat::apply(&mut state, index, Millis(index), true, &Quota::NONE, &command, &mut Vec::new())
                .expect("the state takes it");
        }
        let members = reads::ListGroupMembers { room: ROOM }.run(&state).expect("it answers");
        assert_eq!(members, Ok(Vec::from_iter(is_group.then_some(AccountId(1)))));
        let cached = state.is_named_after_people(ROOM, &|| panic!("the name is examined again"));
        assert_eq!(cached.expect("it answers"), is_group);
        state.rollback().expect("it rolls back");
    }
}

#[test]
fn the_rooms_of_an_account_are_read_again_after_a_rollback() {
    const ANN: AccountId = AccountId(1);
    let dir = dir();
    let mut state = open(dir.path());
    state.begin().expect("it begins");
    for (index, line) in (1..).zip(["|1|ann", "ann#1|14|#ops", "ann#1|14|#dev"]) {
        let command = Command::parse(line).expect("a command");
        chat::apply(&mut state, index, Millis(index), true, &Quota::NONE, &command, &mut Vec::new())
            .expect("the state takes it");
    }
    let count = |state: &StateStore, limit| state.rooms_of(ANN, limit).expect("it answers").len();
    assert_eq!([1, 9, 1].map(|limit| count(&state, limit)), [1, 2, 1], "only a complete list is cached");
    state.rollback().expect("it rolls back");
    assert_eq!(count(&state, 9), 0);
}
