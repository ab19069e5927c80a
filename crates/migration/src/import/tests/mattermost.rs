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
        ("user", json!({ "username": "old", "delete_at": 5, "teams": null })),
        ("user", json!({ "username": "guest", "roles": "system_guest" })),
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
    assert_eq!(report, "left-out|file|1\nleft-out|system_join_channel|1\naccounts|6\nrooms|2\nmessages|5\nfiles|1\n");
}

#[test]
fn the_channels_of_several_teams_are_closed_and_need_members() {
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
