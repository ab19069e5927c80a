//! What `find`, `thread` and `toplevel` show to each role: all public rooms, but no private room, direct chat or erased text.

use super::{PASSWORD, create_admin};
use crate::messaging::web::{basic, http, web};
use crate::support::harness::{UNHURRIED, together, with_web_ports};
use crate::support::person::Person;

/// Returns the texts that a request prints, separated by commas, or else the code of its refusal.
fn texts(person: &mut Person, request: &str) -> String {
    person.insists(request);
    let reply = person.reply_to(request);
    if !reply.is_ok() {
        return reply.last.split('|').nth(1).expect("a code").to_owned();
    }
    Vec::from_iter(reply.data.iter().filter_map(|line| line.strip_prefix("past|")?.splitn(5, '|').last())).join(",")
}

#[test]
#[ignore = "slow"]
fn every_role_reads_all_public_rooms_and_nothing_else() {
    let _turn = together();
    let cluster = with_web_ports(UNHURRIED);
    let mut admin = create_admin(&cluster, "admin");
    let mut owner = Person::at(&cluster, 1);
    owner.expect(&format!("create|owner|{PASSWORD}"), "ok|*");
    let [mut member, mut stranger, mut leaver, mut removed, mut blocked] =
        [(1, "member"), (2, "stranger"), (3, "leaver"), (2, "removed"), (3, "blocked")]
            .map(|(replica, name)| Person::new(&cluster, replica, name));
    for room in ["#public", "#private", "#archived", "#closing", "#ended"] {
        for request in ["", "|member", "|leaver", "|removed"].map(|name| format!("join|{room}{name}")) {
            owner.expect(&request, "ok|*");
        }
    }
    owner.expect("set|#private|access|closed", "ok|*");
    let [public, private, archived, closing, ended, direct] =
        ["#public", "#private", "#archived", "#closing", "#ended", "member"]
            .map(|chat| owner.sends(chat, &format!("plan {chat} www.example.org")).1);
    let [unsent, erased, edited] =
        ["unsent", "erased", "edited"].map(|text| owner.sends("#public", &format!("plan {text}")).1);
    let login = basic(&format!("owner:{PASSWORD}"));
    let upload = |room| {
        http::try_send(web(&cluster, 1), &format!("POST /rooms/{room}?file=a.txt"), &login, b"x").expect("an answer")
    };
    let [file, _] = ["public", "private"].map(|room| String::from_utf8(upload(room).2).expect("a line"));
    let file = file.split('|').nth(3).expect("an id");
    let file_text = texts(&mut owner, &format!("thread|{file}"));
    assert!(texts(&mut stranger, "find|in:all plan").contains("#closing"), "it is public so far");
    for room in ["#public", "#private", "#archived", "#closing"] {
        leaver.expect(&format!("leave|{room}"), "ok|*");
        owner.expect(&format!("leave|{room}|removed"), "ok|*");
    }
    for request in ["archive|#archived", "set|#closing|access|closed", "end|#ended", "block|blocked"] {
        owner.expect(request, "ok|*");
    }
    blocked.expect("block|owner", "ok|*");
    owner.expect(&format!("unsend|{unsent}"), "ok|*");
    owner.expect(&format!("edit|{edited}|corrected"), "ok|*");
    admin.expect(&format!("admin|erase|{erased}"), "ok|*");

    let plans =
        |chats: &[&str]| Vec::from_iter(chats.iter().map(|chat| format!("plan {chat} www.example.org"))).join(",");
    assert_eq!(
        texts(&mut member, "find|in:all plan"),
        plans(&["#public", "#private", "#archived", "#closing", "member"])
    );
    let room = format!("{},corrected,{file_text}", plans(&["#public"]));
    let mut cases = vec![
        ("find|plan".to_owned(), String::new()),
        ("find|in:all plan".to_owned(), plans(&["#public", "#archived"])),
        ("find|in:all has:link".to_owned(), plans(&["#public", "#archived"])),
        ("find|in:all has:file".to_owned(), file_text),
        ("find|plan in:#archived in:all".to_owned(), plans(&["#archived"])),
        ("find|in:all plan in:owner".to_owned(), String::new()),
        ("find|in:#ended".to_owned(), "NO_SUCH_ROOM".to_owned()),
        ("toplevel|#public".to_owned(), room),
        (format!("thread|{public}"), plans(&["#public"])),
        (format!("thread|{archived}"), plans(&["#archived"])),
    ];
    let need_joining =
        ["history|#public", "pins|#public", "toplevel|#private", "toplevel|#closing", "find|in:all in:#private"];
    cases.extend(need_joining.map(|request| (request.to_owned(), "NOT_A_MEMBER".to_owned())));
    let hidden = [private, closing, ended, direct, unsent, erased].map(|id| format!("thread|{id}"));
    let changes = [format!("react|{public}|x"), format!("reply|{public}|x"), format!("follow|{public}")];
    cases.extend(hidden.into_iter().chain(changes).map(|request| (request, "NO_SUCH_MESSAGE".to_owned())));
    let outsiders = [
        ("admin", &mut admin),
        ("stranger", &mut stranger),
        ("leaver", &mut leaver),
        ("removed", &mut removed),
        ("blocked", &mut blocked),
    ];
    for (role, person) in outsiders {
        for (request, expected) in &cases {
            assert_eq!(texts(person, request), *expected, "{request} as {role}");
        }
        person.expect(&format!("threads|{public}|details"), "ok|threads|0");
    }
    let download = http::try_send(web(&cluster, 1), &format!("GET /files/{file}"), &basic("stranger:"), b"");
    assert_eq!(download.expect("an answer").0, 404);

    // Neither a suspended account nor a program with a key gets a session that could read.
    let key = owner.asks("integration|#public|create|post|program");
    let key = key.rsplit('|').next().expect("a key");
    admin.expect("admin|suspend|stranger", "ok|*");
    let mut nobody = Person::at(&cluster, 3);
    for request in ["login|stranger".to_owned(), format!("login|program|{key}"), format!("key|post|#public|{key}")] {
        nobody.expect(&request, "err|*");
        for read in ["find|in:all plan".to_owned(), "toplevel|#public".to_owned(), format!("thread|{public}")] {
            assert_eq!(texts(&mut nobody, &read), "NOT_LOGGED_IN", "{read} after {request}");
        }
    }
}
