//! What Mattermost finds in an export, and the values at which its import would stop.

use serde_json::json;

use super::*;

/// Returns the contents of the export's lines of one kind.
fn exported(chat: &Chat, kind: &str) -> Vec<Value> {
    lines_of(&chat.export(&Selection::Everything)).iter().filter_map(|line| line.get(kind).cloned()).collect()
}

#[test]
fn pins_of_posts_and_replies_are_exported() {
    let mut chat = Chat::new();
    for request in ["14|#ops", "5|#ops|runbook", "26|#ops|7|step 2", "5|#ops|hello", "44|7", "44|8"] {
        chat.by(0, request);
    }
    let posts = exported(&chat, "post");
    let pins = [&posts[0], &posts[0]["replies"][0], &posts[1]].map(|post| post["is_pinned"].as_bool());
    assert_eq!(pins, [Some(true), Some(true), None]);
}

#[test]
fn an_admin_administers_the_team_and_nobody_gets_a_system_role() {
    let mut chat = Chat::new();
    chat.by(0, "13|$hash");
    let key = chat::Key::new("k").expect("a key");
    let change = chat::AccountChange::Admin(true);
    chat.apply(&Command::Operator { key, name: Name::from_stored("ann"), change }.to_string());
    let users = exported(&chat, "user");
    assert_eq!([0, 1].map(|at| &users[at]["teams"][0]["roles"]), ["team_admin team_user", "team_user"]);
    assert!(users.iter().all(|user| user.get("roles").is_none()), "{users:?}");
}

#[test]
fn a_member_gets_its_own_notification_level_or_else_that_of_the_room() {
    let mut chat = Chat::new();
    for (who, request) in
        [(0, "14|#ops"), (1, "14|#ops"), (2, "14|#b"), (0, "20|#ops|notify|all"), (1, "28|#ops|nothing")]
    {
        chat.by(who, request);
    }
    let users = exported(&chat, "user");
    assert_eq!(
        json!([0, 1, 2].map(|at| &users[at]["teams"][0]["channels"][0]["notify_props"])),
        json!([{ "desktop": "all", "mobile": "all" }, { "desktop": "none", "mobile": "none" }, null])
    );
}

#[test]
fn mail_addresses_are_valid_and_different() {
    let mut chat = Chat::new();
    for name in ["bob.jr", "bob.jr.", ".bob.jr", "bob..jr", "bob+jr+", "."] {
        chat.apply(&format!("|1|{name}"));
    }
    let users = exported(&chat, "user");
    let addresses: Vec<&str> = users[ACCOUNTS.len()..].iter().filter_map(|user| user["email"].as_str()).collect();
    let expected = ["bob.jr", "bob+jr+", "+bob+jr", "bob++jr", "bob-jr-", "+"];
    assert_eq!(addresses, expected.map(|local| format!("{local}@plainsong.invalid")));
}

#[test]
fn no_channel_is_named_like_a_direct_or_group_chat() {
    for name in ["0a".repeat(20), format!("{0}__{0}", "x".repeat(26))] {
        let mut chat = Chat::new();
        chat.by(0, &format!("14|#{name}"));
        chat.by(0, &format!("5|#{name}|hi"));
        assert_eq!(exported(&chat, "channel")[0]["name"], format!("{name}-room"));
        assert_eq!(chat.after_round_trip(&Selection::Everything), describe(&chat.state));
    }
}

#[test]
fn a_text_that_is_too_long_is_cut_only_for_mattermost() {
    let mut chat = Chat::new();
    for length in [16_383, 16_384] {
        chat.by(0, &format!("5|ann|{}", "é".repeat(length)));
    }
    let posts = exported(&chat, "direct_post");
    assert_eq!(posts[0]["message"], "é".repeat(16_383));
    assert_eq!(posts[1]["message"], "é".repeat(16_382) + "…");
    assert_eq!(chat.export_with_summary(&Selection::Everything).1.cut_texts, 1);
    assert_eq!(chat.after_round_trip(&Selection::Everything), describe(&chat.state));
}

#[test]
fn the_events_of_an_incident_are_an_attachment_and_come_back_as_text() {
    let (chat, events) = Chat::with_incident();
    let post = &exported(&chat, "post")[0];
    assert_eq!(post["message"], "disk full");
    assert_eq!(post["props"], json!({ "attachments": [{ "text": events.join("\n") }] }));
    let with = |events: &[String]| [format!("{} ann>#ops: disk full⏎{}", chat.time, events.join("⏎"))];
    assert_eq!(chat.after_round_trip(&Selection::Everything).messages, with(&events));
    assert_eq!(chat.after_round_trip(&Selection::Account(Name::from_stored("ann"))).messages, with(&events[..1]));
}

#[test]
fn the_pager_comes_back_suspended_and_leaves_its_name_to_a_person() {
    for (person, expected) in [("pat", "pager"), ("pager", "pager-2")] {
        let (mut chat, _) = Chat::with_incident();
        chat.apply("|notice|6");
        chat.apply(&format!("|1|{person}"));
        let Described { accounts, messages, .. } = chat.after_round_trip(&Selection::Everything);
        assert!(accounts.contains(&person.to_owned()) && accounts.contains(&format!("{expected}!")), "{accounts:?}");
        assert!(messages[1].contains(&format!(" {expected}>#ops: ")), "{messages:?}");
    }
}
