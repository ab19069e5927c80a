//! Contacts and ringing pages are the same in SQLite as in memory, also after a restart.

use super::*;

#[test]
fn contacts_are_stored_and_are_deleted_with_their_account() {
    let password = PasswordFingerprint::of(None);
    let page = "2.pushover.4.0.5.9000";
    let lines = [
        "|1|ann".to_owned(),
        format!("ann#2|54|add|ntfy|{password}|{:032}:topic", 1),
        format!("ann#2|54|add|pushover|{password}|{:032}:user", 2),
        "ann#2|54|test|pushover|member".to_owned(),
        format!("|phone|ringing|{page}|1|"),
        format!("|phone|ringing|{page}|1|receipt"),
        format!("|phone|acknowledged|{page}"),
        "ann#2|13|$new".to_owned(),
        "operator|@k|13|ann|$newer".to_owned(),
        "ann#2|4".to_owned(),
        format!("|phone|silenced|{page}|1|receipt"),
    ];
    let format = Formats::RELEASED.newest;
    let founding = Body::Founding(Founding { cluster: ClusterId(7), mode: Mode::Quorum, members: vec![ME], format });
    let commands = (1..).zip(lines).map(|(n, line)| {
        Body::Command(payload::stamp(
            &payload::encode(Origin { member: ME, boot: Boot(1), n }, &line),
            Quota::NONE,
            |_| false,
        ))
    });
    let dir = dir();
    let mut model = MapMachine::new();
    let mut counts = Vec::new();
    for (index, body) in (1..).zip([founding].into_iter().chain(commands)) {
        let mut state = open(dir.path());
        state.begin().expect("it begins");
        apply_both(&mut model, &mut state, &Entry { index: Index(index), term: Term(1), time: index, body });
        state.commit().expect("it commits");
        let contacts = state.contacts(AccountId(2)).expect("read");
        let ringing = state.ringing_pages().expect("read");
        counts.push((contacts.list.len(), ringing.len()));
        assert_eq!((Ok(contacts), Ok(ringing)), (model.chat().contacts(AccountId(2)), model.chat().ringing_pages()));
        assert_eq!(state.phone_ledger().ok(), model.chat().phone_ledger().ok());
    }
    counts.dedup();
    assert_eq!(counts, [(0, 0), (1, 0), (2, 0), (2, 1), (0, 1), (0, 0)]);
}
