//! What people who are no members can do in a private room that takes callers, and what they learn of it.

use super::team::{Connection, Team, assert_lines, field, start_cluster};
use crate::access::accounts::{done, operator};
use crate::support::harness::together;

const ROLES: [(&str, &str); 4] = [
    ("erin", "a stranger"),
    ("extra", "an admin"),
    ("carol", "somebody who has left"),
    ("dave", "somebody who was removed"),
];

/// Requests about the room, and about the caller's own incident `ID`.
const REFUSED: &str = "oncall|#ops|2055-01-01 shifts|#ops schedule|#ops schedule|#ops|entries incidents|#ops heartbeat|#ops \
    contact|#ops contact|#ops|verdict members|#ops history|#ops toplevel|#ops pins|#ops thread|ID incidents|ID|timeline \
    trigger|#ops|bob||x trigger|#ops||key|x send|#ops|x reply|ID|x react|ID|x edit|ID|x unsend|ID erase|ID follow|ID \
    acknowledge|ID acknowledge|#ops escalate|ID resolve|ID maintenance|#ops|1h override|#ops|bob||1h";
/// Requests that succeed, and must show nothing of the room.
const LISTS: &str =
    "incidents incidents|ID|cards threads|ID find|secret find|shop activity chats rooms schedule schedule|rooms status";

/// Checks that nothing reveals the room's texts, its other people or its hold.
fn assert_learns_nothing(caller: &mut Connection, id: &str, role: &str) {
    for request in REFUSED.split(' ') {
        let reply = caller.request(&request.replace("ID", id));
        assert!(matches!(&reply[..], [line] if line.starts_with("err|")), "{role}: {request} gives {reply:?}");
    }
    let mut seen = Vec::from_iter(LISTS.split(' ').flat_map(|request| caller.request(&request.replace("ID", id))));
    seen.extend(caller.pushed.drain(..));
    seen.retain(|line| ["secret", "shop", "anna", "|#ops|"].iter().any(|word| line.contains(word)));
    assert_eq!(seen, [""; 0], "{role}");
}

#[test]
#[ignore = "slow"]
fn a_caller_learns_who_is_on_call_and_who_has_answered_and_nothing_else() {
    let _turn = together();
    let cluster = start_cluster(1);
    let mut team = Team::on(&cluster, &["access|closed", "topic|secret", "rotation|bob,anna|1w|2055-01-04T09:00[UTC]"]);
    for name in ["erin", "extra"] {
        team.add_account(&cluster, name);
    }
    team.by("carol").expect("leave|#ops", "ok|leave|#ops");
    team.by("anna").expect("leave|#ops|dave", "ok|leave|#ops");
    for request in ["oncall|#ops", "trigger|#ops|||x"] {
        team.by("erin").expect(request, "err|NOT_A_MEMBER|*");
    }
    assert_lines(&team.by("erin").request("oncall"), &["ok|oncall||0"]);

    team.set("callers|anyone");
    for (name, role) in ROLES {
        let mut caller = team.log_in(&cluster, 1, name);
        if role == "an admin" {
            caller.expect("passwd|correct horse", &format!("ok|passwd|{name}"));
            done(&operator(&cluster, &["admin", &team.real_name(name)], ""));
            assert_lines(&[caller.next_pushed()], &[format!("event|{name}|*|profile|@operator|role")]);
        }
        assert_lines(&caller.request("oncall"), &["callable|#ops|bob", "ok|oncall||1"]);
        assert_lines(&caller.request("oncall|#ops"), &["oncall|bob|0", "ok|oncall|#ops|-"]);
        let id = field(&caller.expect("trigger|#ops|||the shop is down", "ok|trigger|*|new|*"), 2).to_owned();
        team.await_pushed(&format!("event|#ops|*|paged|bob|{id}"));
        team.by("anna").expect(&format!("reply|{id}|@{name} a secret"), "ok|sent|#ops|*|*");
        team.by("bob").expect(&format!("acknowledge|{id}"), "ok|acknowledge|1");
        assert_lines(
            &[caller.next_pushed()],
            &[format!("msg|*|@pager|{name}|*|Your page {id} to #ops: bob has acknowledged it.")],
        );
        assert_learns_nothing(&mut caller, &id, role);
    }
}
