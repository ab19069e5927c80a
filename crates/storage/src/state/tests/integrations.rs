//! Random changes to integration keys have the same outcomes and leave the same keys in SQLite as in memory.

use chat::requests::numbers::INTEGRATION;
use chat::{IntegrationFilter, KeyPurpose, Reading};

use super::*;

const HASHES: u8 = 9;

/// Returns an entry by ann#2, by a program, or by the operator.
fn random_line(rng: &mut Rng, model: &MapMachine) -> String {
    let index = model.applied().0;
    let room = ROOMS[rng.usize(..2)];
    // The name of a deleted program is reserved, so the names change.
    let program = format!("bot{}", index / 50 + rng.u64(..2));
    let Ok(account) = model.chat().account_id(&name(&program));
    let bot = format!("{program}#{}", account.unwrap_or_default());
    let hash = TicketHash([rng.u8(..HASHES); 32]);
    let Ok(keys) = model.chat().integrations(IntegrationFilter::Hash(hash));
    let id = rng.choice(keys).map_or(1, |key| key.id.0);
    match rng.u8(..50) {
        0 => format!("ann#2|21|{room}"),
        1 => format!("operator|@k{index}|4|{program}"),
        2..8 => format!("ann#2|14|{room}"),
        8..14 => format!("ann#2|{INTEGRATION}|{room}|revoke|{id}"),
        14..24 => format!("{bot}|{INTEGRATION}|{room}|used|{id}"),
        24..32 => {
            let reading = Reading::ALL[rng.usize(..Reading::ALL.len())];
            format!("{bot}|{INTEGRATION}|{room}|reading|{id}|{reading}|{}", rng.u8(..3))
        }
        32..38 => format!("{bot}|@k{}|5|{room}|hello", rng.u8(..9)),
        _ => {
            let purpose = KeyPurpose::ALL[rng.usize(..KeyPurpose::ALL.len())];
            format!("ann#2|{INTEGRATION}|{room}|create|{purpose}|{program}|{}|{hash}", PasswordFingerprint::of(None))
        }
    }
}

#[test]
fn random_changes_to_integrations_give_the_same_state_as_in_memory() {
    let mut has_used_key = false;
    let mut has_readings = false;
    for seed in 0..runs(2, 8) {
        let mut rng = Rng::with_seed(seed);
        let dir = dir();
        let mut model = MapMachine::new();
        let mut state = open(dir.path());
        for index in 1..=300 {
            let body = if index == 1 {
                let format = Formats::RELEASED.newest;
                Body::Founding(Founding { cluster: ClusterId(7), mode: Mode::Quorum, members: vec![ME], format })
            } else {
                let line = if index == 2 { "|1|ann".to_owned() } else { random_line(&mut rng, &model) };
                assert_eq!(Command::parse(&line).map(|command| command.to_string()).as_ref(), Some(&line));
                Body::Command(payload::encode(Origin { member: ME, boot: Boot(1), n: index - 1 }, &line).freeze())
            };
            state.begin().expect("it begins");
            apply_both(&mut model, &mut state, &Entry { index: Index(index), term: Term(1), time: index, body });
            state.commit().expect("it commits");
            if index % 50 == 0 {
                drop(state);
                state = open(dir.path());
            }
            let filter = IntegrationFilter::Hash(TicketHash([rng.u8(..HASHES); 32]));
            let Ok(expected) = model.chat().integrations(filter);
            has_used_key |= expected.iter().any(|key| key.used.is_some());
            for id in expected.iter().map(|key| key.id) {
                let Ok(readings) = model.chat().key_readings(id);
                has_readings |= readings.is_some();
                assert_eq!(state.key_readings(id).ok(), Some(readings));
            }
            for creator in expected.iter().map(|key| IntegrationFilter::Creator(key.creator)) {
                assert_eq!(state.integrations(creator).ok(), model.chat().integrations(creator).ok());
            }
            assert_eq!(state.integrations(filter).ok(), Some(expected));
        }
    }
    assert!(has_used_key && has_readings);
}
