//! What commands print as, and what parsing them refuses.

use proptest::prelude::*;

use super::*;

fn principal(name: &str, id: u64) -> Principal {
    Principal { name: Name::from_stored(name), id: AccountId(id) }
}

fn ranges(pairs: &[(u64, u64)]) -> Vec<IdRange> {
    pairs.iter().map(|(from, to)| IdRange::new(MessageId(*from), MessageId(*to))).collect()
}

fn send(principal: Principal, key: Option<&str>, to: &str, text: &str) -> Command {
    Command::Send {
        principal,
        key: key.map(Key::from_stored),
        to: Name::from_stored(to),
        text: Text::from_stored(text),
        context: MessageExtras::default(),
    }
}

fn file_called(name: &str) -> File {
    let name = crate::FileName::new(name).expect("a good name");
    File { hash: crate::FileHash([10; 32]), bytes: 66, kind: crate::FileKind::Png, name }
}

fn erased(ids: &[u64]) -> MessageIds {
    MessageIds::new(ids.iter().copied().map(MessageId).collect()).expect("at least one")
}

fn ack(key: Option<&str>, id: u64, marked: &[(u64, u64)]) -> Command {
    let key = key.map(Key::from_stored);
    Command::Ack { principal: principal("bob", 12), key, id: MessageId(id), ranges: ranges(marked) }
}

fn ticket(ends: bool) -> Command {
    Command::Ticket { principal: principal("bob", 12), password_fingerprint: None, ticket: TicketHash([10; 32]), ends }
}

fn operators(name: &str, change: AccountChange) -> Command {
    Command::Operator { key: Key::from_stored("k"), name: Name::from_stored(name), change }
}

#[test]
fn commands_round_trip_in_protocol_syntax() {
    let hash = PasswordHash::from_stored("$argon2id$v=19$m=19456,t=2,p=1$c2FsdA$aGFzaA");
    let marks = vec![(AccountId(12), ranges(&[(70, 74), (77, 77)])), (AccountId(31), ranges(&[(5, 5)]))];
    for (printed, command) in [
        ("|1|bob", Command::Create { name: Name::from_stored("bob"), password: None }),
        (
            "|1|bob|$argon2id$v=19$m=19456,t=2,p=1$c2FsdA$aGFzaA",
            Command::Create { name: Name::from_stored("bob"), password: Some(hash) },
        ),
        ("bob#12|4", Command::Delete { principal: principal("bob", 12), password_fingerprint: None }),
        (
            "bob#12|?cbf29ce484222325|4",
            Command::Delete {
                principal: principal("bob", 12),
                password_fingerprint: Some(PasswordFingerprint::of(None)),
            },
        ),
        ("bob#1#12|4", Command::Delete { principal: principal("bob#1", 12), password_fingerprint: None }),
        ("bob#12|5|alice|hi", send(principal("bob", 12), None, "alice", "hi")),
        ("bob#12|@k1|5|alice|a|b", send(principal("bob", 12), Some("k1"), "alice", "a|b")),
        ("bob#12|@@|5|élan|@x|5|y", send(principal("bob", 12), Some("@"), "élan", "@x|5|y")),
        ("bob#12|8|70,77", Command::Erase { principal: principal("bob", 12), key: None, ids: erased(&[77, 70, 77]) }),
        (
            "bob#12|@k|8|70",
            Command::Erase { principal: principal("bob", 12), key: Some(Key::from_stored("k")), ids: erased(&[70]) },
        ),
        (
            "bob#12|13|$argon2id$v=19$x",
            Command::Passwd {
                principal: principal("bob", 12),
                password_fingerprint: None,
                password: PasswordHash::from_stored("$argon2id$v=19$x"),
            },
        ),
        (&format!("bob#12|22|{}", "0a".repeat(32))[..], ticket(false)),
        (&format!("bob#12|22|end|{}", "0a".repeat(32))[..], ticket(true)),
        ("operator|@k|1|bob|$x", operators("bob", AccountChange::Create(PasswordHash::from_stored("$x")))),
        ("operator|@k|13|bob|$x", operators("bob", AccountChange::Password(PasswordHash::from_stored("$x")))),
        ("operator|@k|4|operator#1", operators("operator#1", AccountChange::Close)),
        ("bob#12|9|77|70-74,77-77", ack(None, 77, &[(70, 74), (77, 77)])),
        ("bob#12|@k|9|77|", ack(Some("k"), 77, &[])),
        ("|mark|12:70-74,77-77;31:5-5", Command::Mark { marks, reads: vec![] }),
        ("|mark|", Command::Mark { marks: vec![], reads: vec![] }),
        ("|expire|1763717400125|812", Command::Expire(AgreedTime { time: Millis(1_763_717_400_125), upto: 812 })),
        ("|mark|12:", Command::Mark { marks: vec![(AccountId(12), Vec::new())], reads: vec![] }),
    ] {
        assert_eq!(command.to_string(), printed);
        assert_eq!(Command::parse(printed), Some(command));
    }
}

#[rustfmt::skip]
const NO_COMMANDS: &[&str] = &[
    "", "5", "bob|4", "bob#|4", "bob#x|4", "#12|4", "|", "|4", "|5|alice|hi", "|@k|1|bob", "bob#12|", "bob#12|1|bob",
    "bob#12|mark|12:1-1", "bob#12|expire|1|2", "|expire", "|expire|1", "|expire|1|", "bob#12|4|", "bob#12|@k|4",
    "|8|77", "bob#12|7|77", "bob#12|@k|13|$argon2id$", "bob#12|13|plain", "bob#12|13|", "bob#12|8|", "bob#12|8|77,",
    "bob#12|8|77,70", "bob#12|8|77,77", "bob#12|8|77|", "bob#12|@k", "bob#12|@|5|alice|hi", "|1|", "|1|#bob",
    "|1|bob|", "|1|bob|plain", "bob#12|5|alice", "bob#12|5|alice|", "bob#12|5|a b|hi", "bob#12|5|alice|\u{7}",
    "bob#12|9|77", "bob#12|9|x|", "bob#12|9|77|1", "bob#12|9|77|1-2,", "|mark|12", "bob#12|22", "bob#12|22|0a",
    "bob#12|?|4", "bob#12|?cbf29ce484222325", "bob#12|?CBF29CE484222325|4", "bob#12|?cbf29ce484222325|5|ann|x",
    "operator|4|bob", "operator|@k|1|bob", "operator|@k|4|bob|$x", "operator|@k|4|#ops", "operator|@k|5|bob|hi",
    "|mark|12:1-2;", "bob#12|14|ops", "bob#12|14|#ops|#dev", "bob#12|20|#ops|topic", "bob#12|20|#ops|access|shut",
    "bob#12|21|#ops|x", "|mark||", "|mark||1:2", "|mark||1:2:3:4", "|1|#ops",
];

#[test]
fn malformed_commands_are_rejected() {
    for line in NO_COMMANDS {
        assert_eq!(Command::parse(line), None, "{line:?}");
    }
}

#[test]
fn the_request_digest_ignores_sender_key_and_ack_ranges() {
    let plain = send(principal("bob", 12), None, "alice", "hi");
    let keyed = send(principal("cyd", 99), Some("k1"), "alice", "hi");
    assert_eq!(plain.request_digest(), keyed.request_digest(), "neither speaker nor key");
    assert_ne!(plain.request_digest(), send(principal("bob", 12), None, "alice", "ho").request_digest());
    assert_ne!(plain.request_digest(), send(principal("bob", 12), None, "alic", "ehi").request_digest());
    assert_eq!(ack(None, 77, &[]).request_digest(), ack(Some("k"), 77, &[(1, 2)]).request_digest(), "nor ranges");
    assert_ne!(ack(None, 77, &[]).request_digest(), ack(None, 78, &[]).request_digest());
}

/// Digests are stored with keys, so a change would make every retry with a remembered key fail with `KEY_REUSED`.
#[test]
fn the_digest_never_changes() {
    assert_eq!(send(principal("bob", 12), None, "alice", "hi").request_digest(), fnv1a_of(b"5|alice|hi"));
    let known = [(&b""[..], 0xcbf2_9ce4_8422_2325), (b"a", 0xaf63_dc4c_8601_ec8c), (b"foobar", 0x8594_4171_f739_67e8)];
    for (bytes, digest) in known {
        assert_eq!(fnv1a_of(bytes), digest, "the test vectors of the draft");
    }
}

fn fnv1a_of(bytes: &[u8]) -> u64 {
    let mut digest = Fnv1a::new();
    digest.write_str(str::from_utf8(bytes).expect("ASCII")).expect("writing to a digest cannot fail");
    digest.0
}

#[test]
fn the_recipient_is_found_without_reading_the_rest() {
    for (line, to) in [
        ("bob#12|5|alice|hi", Some("alice")),
        ("bob#12|@k1|5|alice|@x|5|carol|y", Some("alice")),
        ("bob#12|5|#ops|hi", None),
        ("bob#12|9|5|", None),
        ("bob#12|@5|9|5|1-1", None),
        ("bob#12|4", None),
        ("|1|5|$x", None),
        ("|mark|5:1-2", None),
        ("|5|alice|hi", None),
        ("", None),
    ] {
        assert_eq!(recipient(line), to, "{line}");
    }
}

fn any_name() -> impl Strategy<Value = Name> {
    "[a-zé!-}][a-z0-9é#@!-}]{0,10}".prop_filter_map("a name", |word| Name::fold(&word).ok())
}

fn password_fingerprint() -> impl Strategy<Value = Option<PasswordFingerprint>> {
    proptest::option::of(
        "[a-z]{1,9}".prop_map(|salt| PasswordFingerprint::of(Some(&PasswordHash::from_stored(&format!("${salt}"))))),
    )
}

fn any_speaker() -> impl Strategy<Value = Principal> {
    (any_name(), any::<u64>()).prop_map(|(name, id)| Principal { name, id: AccountId(id) })
}

fn any_key() -> impl Strategy<Value = Option<Key>> {
    prop::option::of("[!-{}~é]{1,10}".prop_map(|word| Key::new(&word).expect("a key")))
}

fn any_ranges() -> impl Strategy<Value = Vec<IdRange>> {
    let range = (any::<u64>(), any::<u64>()).prop_map(|(from, to)| IdRange::new(MessageId(from), MessageId(to)));
    prop::collection::vec(range, 0..4)
}

fn any_command() -> impl Strategy<Value = Command> {
    let hash = "\\$[!-{}~]{0,20}".prop_map(|phc| PasswordHash::new(&phc).expect("a PHC string"));
    let text = "[|@\\t\\PC]{1,20}".prop_filter_map("a text", |text| Text::new(&text).ok());
    let mark = (any::<u64>().prop_map(AccountId), any_ranges());
    let erased = prop::collection::vec(any::<u64>().prop_map(MessageId), 1..5);
    prop_oneof![
        (any_speaker(), any_key(), erased).prop_map(|(principal, key, ids)| Command::Erase {
            principal,
            key,
            ids: MessageIds::new(ids).expect("at least one")
        }),
        (any_speaker(), password_fingerprint(), hash.clone()).prop_map(
            |(principal, password_fingerprint, password)| Command::Passwd { principal, password_fingerprint, password }
        ),
        (any_speaker(), password_fingerprint(), any::<[u8; 32]>(), any::<bool>()).prop_map(
            |(principal, password_fingerprint, hash, ends)| {
                Command::Ticket { principal, password_fingerprint, ticket: TicketHash(hash), ends }
            }
        ),
        (any_name(), hash.clone()).prop_map(|(name, hash)| Command::Operator {
            key: Key::from_stored("k"),
            name,
            change: AccountChange::Password(hash)
        }),
        (any_name(), prop::option::of(hash)).prop_map(|(name, password)| Command::Create { name, password }),
        (any_speaker(), password_fingerprint())
            .prop_map(|(principal, password_fingerprint)| Command::Delete { principal, password_fingerprint }),
        (
            any_speaker(),
            any_key(),
            any_name(),
            text.clone(),
            "[@a .]{0,30}",
            prop::option::of(any::<u64>().prop_map(MessageId)),
            prop::option::of("[a|. é]{1,9}"),
        )
            .prop_map(|(principal, key, to, text, mentioning, replies_to, file)| {
                let file = file.filter(|name| name != "." && name != "..").map(|name| file_called(&name));
                let is_broadcast = replies_to.is_some_and(|id| id.0.is_multiple_of(2));
                let on_call = |room| crate::OnCallMention {
                    name: principal.name.clone(),
                    room: AccountId(room as u64),
                    account: principal.id,
                };
                let context = MessageExtras {
                    mentions: Mentions::of(&mentioning),
                    on_call: (0..mentioning.len() % 3).map(on_call).collect(),
                    replies_to,
                    is_broadcast,
                    file: file.map(Box::new),
                };
                Command::Send { principal, key, to, text, context }
            }),
        (any_speaker(), any_key(), any::<u64>().prop_map(MessageId), text).prop_map(|(principal, key, id, text)| {
            let change = Change::Message(crate::MessageRequest { id, change: crate::MessageChange::Edit(text) });
            Command::Change { principal, key, change }
        }),
        (any_speaker(), any_key(), any::<u64>().prop_map(MessageId), any_ranges())
            .prop_map(|(principal, key, id, ranges)| Command::Ack { principal, key, id, ranges }),
        prop::collection::vec(mark, 0..4).prop_map(|marks| Command::Mark { marks, reads: vec![] }),
    ]
}

proptest! {
    #[test]
    fn every_command_reads_back(command in any_command()) {
        let printed = command.to_string();
        prop_assert!(!printed.contains('\n'));
        let found = recipient(&printed);
        let to = if let Command::Send { to, .. } = &command { Some(to.as_str()) } else { None };
        prop_assert_eq!(found, to);
        prop_assert_eq!(Command::parse(&printed), Some(command));
    }

    #[test]
    fn reading_never_panics(line in "([a-z]#[0-9]{1,3}|operator)?\\|([@?][a-z0-9]+\\|)?(1|4|5|8|9|13|14|15|20|21|22|mark)?[|0-9a-z,;:@#$\\PC-]{0,20}") {
        let _to = recipient(&line);
        if let Some(command) = Command::parse(&line) {
            prop_assert_eq!(Command::parse(&command.to_string()), Some(command));
        }
    }

    #[test]
    fn reading_anything_never_panics(line in any::<String>()) {
        let _to = recipient(&line);
        let _command = Command::parse(&line);
    }
}

#[test]
fn room_commands_round_trip_in_protocol_syntax() {
    for line in [
        "bob#12|14|#ops",
        "bob#12|@k1|14|#ops|alice",
        "bob#12|15|#ops",
        "bob#12|15|#ops|alice",
        "bob#12|20|#ops|topic|",
        "bob#12|20|#ops|topic|a|b",
        "bob#12|20|#ops|access|open",
        "bob#12|20|#ops|access|closed",
        "bob#12|@k2|20|#ops|owner|alice",
        "bob#12|21|#ops",
        "bob#12|5|#ops|hi",
        "bob#12|@k1|&anna|%0000000000000000000000000000000000000000000000000000000000000000 66 image/png a/b.png|5|#ops|hi",
        "|mark||12:7:5000;31:7:5010",
        "|mark|12:70-74|12:7:5000",
    ] {
        assert_eq!(Command::parse(line).map(|command| command.to_string()).as_deref(), Some(line));
    }
}
