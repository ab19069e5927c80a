//! `@oncall` and `@ROOM`, as the connections of a team see them.

use drill::wait_until;

use super::team::{Team, assert_lines, field};
use crate::support::harness::PATIENCE;

/// Each message follows its change on the same connection without a pause, so it comes before the leader's announcement.
#[test]
#[ignore = "slow"]
fn oncall_means_the_new_person_directly_after_an_override_an_absence_or_a_new_rotation() {
    let mut team = Team::new(&["rotation|anna,bob"]);
    for (change, person) in [
        ("absence||1h", "bob"),
        ("override|#ops|carol||1h", "carol"),
        ("override|#ops|carol", "bob"),
        ("set|#ops|rotation|dave", "dave"),
    ] {
        let replies =
            team.by("anna").request_all([change, "send|#ops|@oncall help", "send|#ops|next"].map(str::to_owned));
        let [id, next] = [1, 2].map(|at| field(&replies[at], 3).parse::<u64>().expect("an id"));
        assert!(id < next, "{replies:?}");
        let event = team.await_pushed("event|#ops|*|oncall_mention|anna|*|oncall|*");
        assert!(event.ends_with(&format!("|{id}|oncall|{person}")), "after {change}: {event}");
    }
    team.by("anna").expect("incidents|#ops", "ok|incidents|0");
}

#[test]
#[ignore = "slow"]
fn a_room_and_its_person_on_call_are_mentioned_from_another_room() {
    let mut team = Team::new(&["rotation|bob,carol"]);
    let ops = team.real_name("ops");
    for name in ["dave", "anna", "bob"] {
        team.by(name).expect("join|#dev", "ok|join|#dev|*");
    }
    let text = format!("@{ops} @oncall-{ops}");
    assert_lines(&team.by("dave").request(&format!("mentions|#dev|{text}")), &["reaches|#ops|2", "ok|mentions|1"]);
    let first = team.by("dave").expect("send|#dev|hello", "ok|sent|#dev|*");
    let reply = format!("@k|reply|{}|{text}", field(&first, 3));
    let sent = team.by("dave").expect(&reply, "@k|ok|sent|#dev|*");
    let id = field(&sent, 4);
    team.await_pushed(&format!("event|#dev|*|mentioned|dave|{id}"));
    team.await_pushed(&format!("event|#dev|*|oncall_mention|dave|{id}|oncall-ops|bob"));
    for name in ["anna", "bob"] {
        assert_eq!(team.by(name).request("activity||1")[0], format!("activity|{id}|#dev|mention|new"));
    }

    team.set("rotation|carol");
    let notice = team.await_pushed("msg|*|@pager|#ops|*|*");
    assert!(notice.contains(&format!("Unanswered questions: /#dev/{id}.")), "{notice}");
    assert_eq!(
        team.by("dave").expect(&reply, "@k|ok|sent|#dev|*"),
        sent,
        "a repeat is the same request in another shift"
    );
}

#[test]
#[ignore = "slow"]
fn the_person_on_call_gets_one_link_to_a_public_room_and_can_read_the_message_without_joining() {
    let mut team = Team::new(&["rotation|bob,carol"]);
    let ops = team.real_name("ops");
    team.by("dave").expect("join|#dev", "ok|join|#dev|*");
    let question = format!("@k|send|#dev|@oncall-{ops} help");
    let sent = team.by("dave").expect(&question, "@k|ok|sent|#dev|*");
    assert_eq!(team.by("dave").expect(&question, "@k|ok|sent|#dev|*"), sent);
    let id = field(&sent, 4);
    let next = team.by("dave").expect(&format!("send|#dev|@oncall-{ops} please"), "ok|sent|#dev|*");
    assert_lines(&team.by("dave").request(&format!("mentions|{id}")), &["ok|mentions|0"]);

    let list_links = || {
        let lines = team.by("bob").request("history|@pager");
        let links =
            Vec::from_iter(lines.iter().filter(|line| line.starts_with("past|")).map(|line| field(line, 5).to_owned()));
        (links.len() >= 2).then_some(links)
    };
    let links = wait_until("bob has both links", PATIENCE, list_links).expect("the leader sends them");
    assert_eq!(links, [id, field(&next, 3)].map(|id| format!("dave mentioned you as @oncall-ops in #dev: /#dev/{id}")));
    let thread = team.by("bob").request(&format!("thread|{id}"));
    assert!(thread.iter().any(|line| line.ends_with("|@oncall-ops help")), "{thread:?}");
}
