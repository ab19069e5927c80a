//! The conversion of Mattermost's bulk exports.

use serde_json::json;

use super::*;

pub(super) fn bulk(lines: &[(&str, Value)]) -> Files {
    let version = [("version", json!(1))];
    let lines =
        version.iter().chain(lines).map(|(kind, value)| format!("{}\r\n", json!({ "type": kind, *kind: value })));
    vec![("import.jsonl".to_owned(), lines.collect::<String>().into_bytes())]
}

fn member_of(team: &str, name: &str, roles: &str) -> Value {
    json!([{ "name": team, "channels": [{ "name": name, "roles": roles }] }])
}

#[test]
fn users_threads_and_files_are_converted() {
    let replies = json!([
        { "user": "hook", "message": "", "create_at": "30", "props": { "attachments": [{ "title": "Down", "text": "a &lt; b" }] } },
        { "user": "ann", "type": "system_join_channel", "message": "joined", "create_at": 31 },
        null,
    ]);
    let reactions = json!([{ "user": "bob", "emoji_name": "+1_dark_skin_tone" }]);
    let attachments = json!([{ "path": "1/a.png" }, { "path": "../../import.jsonl" }]);
    let mut files = bulk(&[
        ("team", json!({ "name": "t" })),
        ("emoji", json!({ "name": "x" })),
        ("channel", json!({ "team": "t", "name": "ops", "type": "P", "header": "", "purpose": "why" })),
        ("user", json!({ "username": "ann", "delete_at": 0, "teams": member_of("t", "ops", "channel_user") })),
        ("user", json!({ "username": "bob", "teams": member_of("t", "ops", "channel_admin channel_user") })),
        ("user", json!({ "username": "old", "delete_at": 5, "teams": [{ "name": "t" }] })),
        ("user", json!({ "username": "guest", "roles": "system_guest", "teams": [{ "name": "t" }] })),
        ("bot", json!({ "username": "hook" })),
        (
            "post",
            json!({ "team": "t", "channel": "ops", "user": "ann", "message": "b", "create_at": 20, "edit_at": 0, "replies": replies }),
        ),
        (
            "post",
            json!({ "team": "t", "channel": "ops", "user": "x", "message": "c", "create_at": 20, "edit_at": 21, "reactions": reactions }),
        ),
        (
            "direct_channel",
            json!({ "participants": [{ "username": "ann" }, { "username": "old" }, { "username": "bob" }], "header": "h" }),
        ),
        (
            "direct_post",
            json!({ "channel_members": ["bob", "old", "ann"], "user": "old", "message": "d", "create_at": 40 }),
        ),
        (
            "direct_post",
            json!({ "channel_members": ["ann", "bob"], "user": "bob", "message": "a", "create_at": 10, "attachments": attachments }),
        ),
    ]);
    files.push(("data/1/a.png".to_owned(), b"png".to_vec()));
    let (state, report) = import(&files, SETTINGS);
    assert_eq!(state.accounts, ["ann", "bob", "guest!", "hook!", "old!", "x!"]);
    assert_eq!(state.rooms, ["#group-ann-bob-old closed [ann bob old] h", "#ops closed [bob ann] why"]);
    let expected = [
        "10 bob>ann: a⏎[file: import.jsonl] <a.png 3>",
        "20 ann>#ops: b",
        "20 x>#ops: c edited@21 👍=bob",
        "30 hook>#ops: Down⏎a < b ^1",
        "40 old>#group-ann-bob-old: d",
    ];
    assert_eq!(state.messages, expected);
    assert_eq!(
        report,
        "left-out|emoji|1\nleft-out|file|1\nleft-out|system_join_channel|1\naccounts|6\nrooms|2\nmessages|5\nfiles|1\n"
    );
}

#[test]
fn the_channels_of_several_teams_are_private_and_need_members() {
    let post =
        |team| ("post", json!({ "team": team, "channel": "town", "user": "ann", "message": "x", "create_at": 1 }));
    let files = bulk(&[
        ("channel", json!({ "team": "a", "name": "town", "type": "O" })),
        ("channel", json!({ "team": "b", "name": "town", "type": "O" })),
        ("user", json!({ "username": "ann", "teams": member_of("a", "town", "") })),
        post("a"),
        post("b"),
    ]);
    let (state, report) = import(&files, SETTINGS);
    assert_eq!(state.rooms, ["#a-town closed [ann]"]);
    assert_eq!(report, "left-out|#b-town|1\naccounts|1\nrooms|1\nmessages|1\nfiles|0\n");
}

/// Returns an export with anna and bob in #ops, and these further lines.
pub(super) fn with_lines(lines: &[(&str, Value)]) -> Files {
    let user = |name| ("user", json!({ "username": name, "teams": member_of("t", "ops", "") }));
    bulk(&[&[channel("ops", "Ops"), user("anna"), user("bob")], lines].concat())
}

pub(super) fn channel(name: &str, title: &str) -> (&'static str, Value) {
    ("channel", json!({ "team": "t", "name": name, "display_name": title, "type": "O" }))
}

pub(super) fn post(time: u64, text: &str, props: &Value) -> (&'static str, Value) {
    (
        "post",
        json!({ "team": "t", "channel": "ops", "user": "anna", "message": text, "create_at": time, "props": props }),
    )
}

#[test]
fn a_title_becomes_the_name_or_else_the_topic() {
    let files = with_lines(&[
        channel(&"k3".repeat(13), "障害対応"),
        channel(&"8d".repeat(16), "Дежурство"),
        channel("bro", "Büro"),
        channel("town-square", "All hands"),
        channel("web", "web-разработка"),
    ]);
    let expected = [
        "#büro open []",
        "#ops open [anna bob]",
        "#town-square open [] All hands",
        "#web open [] web-разработка",
        "#дежурство open []",
        "#障害対応 open []",
    ];
    assert_eq!(import(&files, SETTINGS).0.rooms, expected);
    let renamed = plan(unpacked(&files).path(), SETTINGS, &["#bro=#office"]).expect("a plan");
    assert_eq!(describe(&apply(&renamed)).rooms[0], "#office open []");
}

#[test]
fn a_webhook_posts_under_its_own_name() {
    let hook = |name: &str| json!({ "from_webhook": "true", "override_username": name });
    let direct = json!({ "channel_members": ["anna", "bob"], "user": "anna", "message": "e", "create_at": 5, "props": hook("ci") });
    let files = with_lines(&[
        post(1, "a", &hook("ci")),
        post(2, "b", &hook("bob")),
        post(3, "c", &hook("")),
        post(4, "d", &json!({ "override_username": "ci" })),
        ("direct_post", direct),
    ]);
    let (state, _) = import(&files, SETTINGS);
    assert_eq!(state.accounts, ["anna", "bob", "bob-2!", "ci!", "webhook!"]);
    assert_eq!(
        state.messages,
        ["1 ci>#ops: a", "2 bob-2>#ops: b", "3 webhook>#ops: c", "4 anna>#ops: d", "5 ci>bob: e"]
    );
}

#[test]
fn mentions_get_the_imported_names() {
    let same = "`@bob` a@bob @bobby @bob.jr @Anna https://a.example/@bob ~~ops~~ ~ops/bin ~5";
    let texts = ["@bob has the key, see ~ops", "(@Bob), @anna/@bob.", same];
    let files = with_lines(&texts.map(|text| post(1, text, &Value::Null)));
    let plan = plan(unpacked(&files).path(), SETTINGS, &["bob=bob2"]).expect("a plan");
    assert_eq!(describe(&apply(&plan)).texts(), ["@bob2 has the key, see #ops", "(@bob2), @anna/@bob2.", same]);
}

#[test]
fn a_user_who_is_in_no_team_is_suspended() {
    let user = |name: &str, teams: Value| ("user", json!({ "username": name, "teams": teams }));
    let files = with_lines(&[user("cy", Value::Null), user("di", json!([])), user("ed", json!([{ "name": "t" }]))]);
    assert_eq!(import(&files, SETTINGS).0.accounts, ["anna", "bob", "cy!", "di!", "ed"]);
}

#[test]
fn unknown_lines_and_the_content_of_plugins_are_counted() {
    let mut poll = post(1, "lunch?", &json!({ "card": "more" }));
    poll.1["type"] = "custom_poll".into();
    poll.1["is_pinned"] = true.into();
    let direct = ("direct_channel", json!({ "members": ["anna", "bob"], "header": "h" }));
    let files = with_lines(&[poll, direct, ("board", json!({}))]);
    assert_eq!(left_out(&import(&files, SETTINGS).1), "board|1 card|1 pin|1 props:custom_poll|1 topic|1");
}
