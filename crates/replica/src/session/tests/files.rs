//! Messages with files: the replica keeps a file before its message is stored, and only the web port can ask for it.

use chat::{File, FileHash, FileKind, FileName, MessageId, Name, RetryCode, Text};

use crate::session::SessionConfig;
use crate::session::messages::FileRequest;
use crate::session::testkit::{World, config};

fn name(name: &str) -> Name {
    Name::fold_either(name).expect("a good name")
}

fn file() -> File {
    let name = FileName::new("a|b \"c\".png").expect("a good name");
    File { hash: FileHash([7; 32]), bytes: 9, kind: FileKind::Png, name }
}

/// Bob and eve have accounts, and the second connection is the web port's, for bob.
fn world() -> World {
    let mut world = World::new(1);
    world.replica.storage.set_format(2);
    world.say(0, "1|eve\n1|bob\n3");
    world.connect(SessionConfig { send_only: true, ..config() });
    assert_eq!(world.say(1, "2|bob"), "ok|login|bob|0\n");
    world.replica.asked.clear();
    world
}

fn sending() -> String {
    let text = Text::new("a text | with a pipe").expect("a good text");
    FileRequest::Send { is_broadcast: false, file: file(), replies_to: None, to: name("bob"), text }.to_string()
}

#[test]
fn a_file_is_kept_before_its_message_is_stored_and_again_before_the_answer() {
    let mut world = world();
    let answer = world.say(1, &format!("@k|{}", sending()));
    let id = answer.strip_prefix("@k|ok|queued|bob|").and_then(|rest| rest.split('|').next()).expect("it is stored");
    assert_eq!(world.replica.asked, ["keep", "send", "keep"]);
    let of = FileRequest::Of(MessageId(id.parse().expect("a number"))).to_string();
    assert_eq!(world.say(1, &of), format!("ok|file|{}\n", file()));
    assert!(world.say(1, &format!("2|eve\n{of}")).contains("err|NO_SUCH_MESSAGE|"));
}

/// This holds even if the recipient has since blocked the sender, or the space for files is used up.
#[test]
fn a_repeated_upload_with_a_known_key_is_accepted() {
    let mut world = world();
    let may = format!("@k|{}", FileRequest::May { to: name("eve"), text: Text::new("x").expect("a good text") });
    assert_eq!(world.say(1, &may), "@k|ok|file\n");
    let file = FileRequest::Send {
        is_broadcast: false,
        file: file(),
        replies_to: None,
        to: name("eve"),
        text: Text::new("x").expect("a good text"),
    };
    let sent = world.say(1, &format!("@k|{file}"));
    world.say(0, "2|eve\n29|bob");
    assert_eq!(world.say(1, &may), "@k|ok|file|known\n");
    assert_eq!(world.say(1, &format!("@k|{file}")), sent);
    assert!(world.say(1, &may.replace("@k", "@other")).starts_with("@other|err|FORBIDDEN|"));
}

#[test]
fn without_enough_replicas_that_have_the_file_nothing_is_stored() {
    let mut world = world();
    world.replica.refuse = Some(("keep", RetryCode::NoQuorum));
    assert!(world.say(1, &sending()).starts_with("retry|NO_QUORUM|"));
    assert_eq!((&world.replica.asked[..], world.replica.undelivered("bob").len()), (&["keep"][..], 0));
}

#[test]
fn file_requests_from_ordinary_clients_are_refused() {
    let mut world = world();
    let may = FileRequest::May { to: name("bob"), text: Text::new("x").expect("a good text") };
    for line in [sending(), may.to_string(), FileRequest::Of(MessageId(3)).to_string()] {
        assert!(world.say(0, &line).starts_with("err|BAD_REQUEST|"), "{line}");
    }
    assert!(world.replica.asked.is_empty());
    assert_eq!(world.say(1, &may.to_string()), "ok|file\n");
}
