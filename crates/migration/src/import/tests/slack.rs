//! The conversion of Slack's exports.

use serde_json::json;

use super::*;

/// Returns an export with the people anna (U1) and bob (U2), and these messages in #ops.
pub(super) fn with_messages(messages: &Value) -> Files {
    let users =
        json!([{ "id": "U1", "name": "anna", "profile": { "email": "a@a.example" } }, { "id": "U2", "name": "bob" }]);
    vec![
        json_file("users.json", &users),
        json_file("channels.json", &json!([{ "id": "C1", "name": "ops", "members": ["U1", "U2"] }])),
        json_file("ops/2020-01-01.json", messages),
    ]
}

#[test]
fn people_are_named_before_bots_and_only_active_ones_own_rooms() {
    let users = json!([
        { "id": "B1", "name": "Alice", "is_bot": true },
        { "id": "U1", "name": "alice" },
        { "id": "U2", "name": "gone", "deleted": true },
        { "id": "U3", "name": "guest", "is_restricted": true },
    ]);
    let channels = json!([
        { "id": "C1", "name": "General", "creator": "U2", "members": ["U2", "U404", "U1"], "topic": { "value": "" },
          "purpose": { "value": "ask <@U1> &amp; co" } },
        { "id": "C2", "name": "empty", "is_archived": true, "members": null },
    ]);
    let groups = json!([{ "id": "G1", "name": "old", "members": ["U3", "U2"] }, { "id": "G2", "name": "nobody", "members": [] }]);
    let general = json!([
        { "ts": "1", "subtype": "bot_message", "username": "alice", "text": "a" },
        { "ts": "2", "bot_id": "B7", "bot_profile": { "name": "Jira Cloud" }, "text": "b" },
        { "ts": "3", "user": "U9", "text": "c" },
        { "ts": "4", "user": "U9", "user_profile": { "name": "late" }, "text": "d <@U8> <@U404> <#C9|x> <#C1|y>" },
        { "ts": "5", "user": "U8", "text": "e" },
        { "ts": "6", "user": "USLACKBOT", "text": "f" },
        { "ts": "7", "user": "U7", "subtype": "channel_join", "text": "g" },
    ]);
    let one = json!([{ "ts": "9", "user": "U1", "text": "lost" }]);
    let files = vec![
        json_file("users.json", &users),
        json_file("channels.json", &channels),
        json_file("groups.json", &groups),
        json_file("General/2020-01-01.json", &general),
        json_file("nobody/2020-01-01.json", &one),
        json_file("stray\t/2020-01-01.json", &one),
    ];
    let (state, report) = import(&files, SETTINGS);
    assert_eq!(
        state.accounts,
        ["alice", "alice-2!", "alice-3!", "gone!", "guest!", "jira-cloud!", "late!", "slackbot!", "u8!"]
    );
    assert_eq!(
        state.rooms,
        ["#empty open []", "#general open [alice gone] ask @alice & co", "#old closed [guest gone]"]
    );
    assert_eq!(state.messages[0], "1000 alice-3>#general: a");
    assert_eq!(state.messages[3], "4000 late>#general: d @u8 @U404 #x #general");
    let expected = "renamed|Alice|alice-2\nrenamed|alice|alice-3\nrenamed|Jira Cloud|jira-cloud\nrenamed|U8|u8\n\
        renamed|#General|#general\nleft-out|#nobody|1\nleft-out|channel_join|1\nleft-out|stray\\u{9}|1\n\
        accounts|9\nrooms|3\nmessages|6\nfiles|0\n";
    assert_eq!(report, expected);
}

#[test]
fn messages_keep_their_order_threads_edits_and_reactions() {
    let mut files = with_messages(&json!([
        { "ts": "20.000900", "user": "U2", "thread_ts": "10.5", "text": "reply", "subtype": "thread_broadcast" },
        { "ts": "20.000900", "user": "U2", "thread_ts": "10.5", "text": "reply" },
        { "ts": 20.0002, "user": "U1", "thread_ts": "3", "text": "orphan", "edited": { "ts": "25.0" } },
        { "ts": "30", "user": "U1", "subtype": "me_message", "text": "waves" },
        { "ts": "31", "user": "U1", "text": "\u{0}" },
        { "ts": "32", "subtype": "file_comment", "text": "x", "file": { "name": "f" }, "comment": { "user": "U2", "comment": "nice" } },
        { "ts": "33", "user": "U1", "text": "<@U2> 1 &lt; 2 &amp;lt;, see <https://a.example/?a=1&amp;b=2|the graph> in <#C1> :tada:\nok" },
    ]));
    let reactions = json!([
        { "name": "+1::skin-tone-2", "users": ["U2"] }, { "name": "botman", "users": ["U1"] }, { "name": "+1", "users": ["U2", "U1"] },
    ]);
    let first =
        json!([{ "ts": "10.500000", "thread_ts": "10.500000", "user": "U1", "text": "first", "reactions": reactions }]);
    files.push(json_file("ops/2020-01-02.json", &first));
    let (state, report) = import(&files, SETTINGS);
    let expected = [
        "10500 anna>#ops: first 👍=bob,anna botman=anna",
        "20000 anna>#ops: orphan edited@25000",
        "20000 bob>#ops: reply ^0",
        "30000 anna>#ops: /me waves",
        "32000 bob>#ops: nice",
        "33000 anna>#ops: @bob 1 < 2 &lt;, see the graph https://a.example/?a=1&b=2 in #ops :tada:⏎ok",
    ];
    assert_eq!(state.messages, expected);
    assert!(report.starts_with("left-out|empty-message|1\n"), "{report}");
}

#[test]
fn previews_and_copies_of_a_typed_text_are_dropped() {
    let copy = |elements: Value| json!([{ "type": "rich_text", "elements": [{ "type": "rich_text_section", "elements": elements }] }]);
    let preview = json!([{ "from_url": "https://a.example", "title": "Title", "text": "by <@U1>" }]);
    let files = with_messages(&json!([
        { "ts": "1", "user": "U1", "text": "link", "bot_id": null, "attachments": preview },
        { "ts": "2", "user": "U1", "text": "", "blocks": copy(json!([{ "type": "user", "user_id": "U2" }])) },
        { "ts": "3", "bot_id": "B1", "text": "alert", "attachments": preview },
        { "ts": "4", "bot_id": "B1", "text": "*up*", "blocks": copy(json!([{ "type": "text", "text": "up" }])) },
        { "ts": "5", "bot_id": "B1", "attachments": preview },
        { "ts": "6", "bot_id": "B1", "attachments": [{ "text": "own" }, preview[0]] },
    ]));
    let expected = [
        "1000 anna>#ops: link",
        "2000 anna>#ops: @bob",
        "3000 b1>#ops: alert",
        "4000 b1>#ops: *up*",
        "5000 b1>#ops: Title⏎by @anna",
        "6000 b1>#ops: own",
    ];
    assert_eq!(import(&files, SETTINGS).0.messages, expected);
}

#[test]
fn files_are_attached_or_named_and_long_texts_are_split() {
    let file = |id: &str, name: &str| json!({ "id": id, "name": name, "url_private": "https://a.example/?t=xoxe-1" });
    let all = json!([file("F0", "link.txt"), file("F1", "a.txt"), file("F2", "b/c"), file("F3", "big"), { "mode": "tombstone" }]);
    let long = format!("{}\n{}", "x".repeat(1_000), "y".repeat(1_000));
    let mut files = with_messages(&json!([
        { "ts": "1", "user": "U1", "text": "see", "files": all },
        { "ts": "2", "user": "U1", "text": long, "file": file("F1", "a.txt"), "reactions": [{ "name": "x", "users": ["U2"] }] },
        { "ts": "3", "user": "U1", "files": [file("F4", "empty")] },
    ]));
    for (path, bytes) in
        [("__uploads/F1/a.txt", 3), ("ops/attachments/F2-b_c", 4), ("__uploads/F3/big", 11), ("__uploads/F4/empty", 0)]
    {
        files.push((path.to_owned(), vec![b'z'; bytes]));
    }
    let (state, report) = import(&files, ImportSettings { text_bytes: 1_500, file_bytes: 10, ..SETTINGS });
    let expected = [
        "1000 anna>#ops: see⏎[file: link.txt]⏎[file: big]⏎[file: deleted] <a.txt 3>",
        "1000 anna>#ops: b_c <b_c 4>",
        &format!("2000 anna>#ops: {} ❌=bob", "x".repeat(1_000)),
        &format!("2000 anna>#ops: {}", "y".repeat(1_000)),
        "2000 anna>#ops: a.txt <a.txt 3>",
        "3000 anna>#ops: [file: empty]",
    ];
    assert_eq!(state.messages, expected);
    assert_eq!(report, "left-out|file|4\naccounts|2\nrooms|1\nmessages|6\nfiles|3\n");
}

#[test]
fn direct_chats_become_direct_messages_and_groups_with_the_same_members_one_room() {
    let mut files = with_messages(&json!([]));
    let group = |name: &str, members: Value| json!({ "id": name, "name": name, "members": members });
    let mpims = [
        group("m1", json!(["U2", "U1", "U3"])),
        group("m2", json!(["U1", "U3", "U2"])),
        group("m3", json!(["U1", "U2", "U5"])),
    ];
    files.push(json_file("mpims.json", &json!(mpims)));
    files.push(json_file(
        "dms.json",
        &json!([{ "id": "D1", "members": ["U1", "U2"] }, { "id": "D2", "members": ["U2", "U2"] }]),
    ));
    for (at, (chat, user)) in
        [("D1", "U2"), ("D1", "USLACKBOT"), ("D2", "U2"), ("m1", "U3"), ("m2", "U1")].into_iter().enumerate()
    {
        files.push(json_file(&format!("{chat}/{at}.json"), &json!([{ "ts": at, "user": user, "text": "x" }])));
    }
    let (state, _) = import(&files, SETTINGS);
    assert_eq!(state.rooms, ["#group-anna-bob-u3 closed [bob anna u3]", "#ops open [anna bob]"]);
    let expected = [
        "0 bob>anna: x",
        "1000 slackbot>anna: x",
        "2000 bob>bob: x",
        "3000 u3>#group-anna-bob-u3: x",
        "4000 anna>#group-anna-bob-u3: x",
    ];
    assert_eq!(state.messages, expected);
}

#[test]
fn a_message_keeps_twenty_reactions_and_old_messages_are_left_out() {
    let reactions: Vec<Value> = (0..25).map(|n| json!({ "name": format!("r{n}"), "users": ["U1"] })).collect();
    let files = with_messages(&json!([
        { "ts": "1", "user": "U9", "text": "old" },
        { "ts": "2", "thread_ts": "1", "user": "U1", "text": "new", "reactions": reactions },
    ]));
    let (state, report) = import(&files, ImportSettings { oldest: Millis(2_000), ..SETTINGS });
    assert!(state.messages[0].starts_with("2000 anna>#ops: new r0=anna") && state.messages[0].ends_with("r19=anna"));
    assert_eq!(
        report,
        "left-out|older-than-retention|1\nleft-out|reaction|5\naccounts|2\nrooms|1\nmessages|1\nfiles|0\n"
    );
}

#[test]
fn renames_apply_to_mentions_and_make_another_import() {
    let folder = unpacked(&with_messages(&json!([{ "ts": "1", "user": "U1", "text": "<@U2> <#C1|ops>" }])));
    let with = |renames: &[&str]| plan(folder.path(), SETTINGS, renames).map_err(|error| error.to_string());
    let renamed = with(&["Bob=anna", "#ops=old", "anna=a<&b"]).expect("the names are free");
    assert_eq!(describe(&apply(&renamed)).messages, ["1000 a<&b>#old: @anna #old"]);
    assert_ne!(Ok(renamed.id), with(&[]).map(|plan| plan.id));
    for (renames, why) in
        [(&["bob=anna"][..], "already uses anna"), (&["ops=x"], "no such name"), (&["bob=x", "Bob=y"], "twice")]
    {
        assert!(with(renames).is_err_and(|error| error.contains(why)), "{renames:?}");
    }
}

#[test]
fn empty_lists_stray_files_and_an_unlisted_slackbot_are_understood() {
    let mut files = with_messages(&Value::Null);
    files.extend([
        json_file("groups.json", &Value::Null),
        json_file("misc/meta.json", &json!({})),
        json_file("dms.json", &json!([{ "id": "D1", "members": ["U1", "USLACKBOT"] }])),
        json_file("D1/2020-01-01.json", &json!([{ "ts": "1", "user": "U1", "text": "remind me" }])),
    ]);
    let (state, _) = import(&files, SETTINGS);
    assert_eq!(state.messages, ["1000 anna>slackbot: remind me"]);
    files.push(("mpims.json".to_owned(), b"nothing".to_vec()));
    assert!(plan(unpacked(&files).path(), SETTINGS, &[]).is_err());
}

#[test]
fn a_file_that_is_left_out_keeps_its_name_counts_once_and_leaves_no_token() {
    let image = "https://files.slack.com/files-pri/T1-F1/a.png?t=xoxe-1-2";
    let shared = json!({ "ts": "1", "user": "U1", "files": [{ "name": "Q1/Q2\nplan" }, { "mode": "tombstone" }] });
    let graph = json!({ "ts": "2", "user": "U1", "text": format!("see <{image}|this>\nor <https://a.example/>") });
    let (state, report) = import(&with_messages(&json!([shared, shared, graph])), SETTINGS);
    assert_eq!(state.messages[0], "1000 anna>#ops: [file: Q1/Q2 plan]⏎[file: deleted]");
    assert_eq!(state.messages[1].replace(" ⏎", "⏎"), "2000 anna>#ops: see this⏎or https://a.example/");
    assert!(report.contains("left-out|file|2\n"), "{report}");
}

#[test]
fn a_name_that_loses_characters_does_not_take_another_one() {
    let files = vec![
        json_file("users.json", &json!([{ "id": "U1", "name": "bob-боб" }, { "id": "U2", "name": "bob" }])),
        json_file("channels.json", &json!([{ "id": "C1", "name": "web-разработка" }, { "id": "C2", "name": "web" }])),
    ];
    let (_, report) = import(&files, SETTINGS);
    assert!(report.starts_with("renamed|bob-боб|bob-2\nrenamed|#web-разработка|#web-2\naccounts"), "{report}");
}

#[test]
fn a_comment_keeps_its_forwarded_message_or_table() {
    let forward =
        json!([{ "is_share": true, "from_url": "https://a.example", "author_name": "Bob", "text": "not db2" }]);
    let cells = ["db2", "R14"].map(|text| json!({ "type": "raw_text", "text": text }));
    let table = json!({ "type": "table", "rows": [cells] });
    let copy =
        json!({ "type": "rich_text", "elements": [{ "type": "rich_text_section", "elements": [{ "text": "c" }] }] });
    let files = with_messages(&json!([
        { "ts": "1", "user": "U1", "text": "a", "attachments": forward },
        { "ts": "2", "user": "U1", "text": "b", "attachments": [{ "fallback": "none", "blocks": [table] }] },
        { "ts": "3", "user": "U1", "text": "*c*", "blocks": [copy, table] },
        { "ts": "4", "user": "U1", "files": [{ "name": "mail", "plain_text": "no power" }] },
    ]));
    let expected = ["a⏎Bob⏎not db2", "b⏎db2 | R14", "*c*⏎db2 | R14", "no power⏎[file: mail]"];
    assert_eq!(import(&files, SETTINGS).0.texts(), expected);
}

#[test]
fn code_addresses_and_emoji_appear_as_they_were_typed() {
    for (slack, typed) in [
        ("```ssh <http://db1.example.com|db1.example.com>```", "```ssh db1.example.com```"),
        ("é ```export API=<https://a.example/?a&amp;b>```", "é ```export API=https://a.example/?a&b```"),
        ("`git clone <mailto:git@a.example|git@a.example>:ops.git`", "`git clone git@a.example:ops.git`"),
        ("<mailto:a@a.example|a@a.example> or <tel:+15555550100|+1 555 555 0100>", "a@a.example or +1 555 555 0100"),
        ("<mailto:a@a.example|Anna> `a` <http://a.example|a.example>", "Anna a@a.example `a` a.example"),
        ("run <http://setup.py|setup.py> on <http://node.js/|Node.js>", "run setup.py on Node.js"),
        ("<http://a.example> <http://a.example|docs>", "http://a.example docs http://a.example"),
        (":+1::skin-tone-3: :flag-de: `:flag-de:` a:flag-de: :custom:", ":+1: 🇩🇪 `:flag-de:` a:flag-de: :custom:"),
    ] {
        let files = with_messages(&json!([{ "ts": "1", "user": "U1", "text": slack }]));
        assert_eq!(import(&files, SETTINGS).0.texts(), [typed]);
    }
    let pieces =
        json!([{ "type": "text", "text": "H=" }, { "type": "link", "url": "http://a.example", "text": "a.example" }]);
    let blocks =
        json!([{ "type": "rich_text", "elements": [{ "type": "rich_text_preformatted", "elements": pieces }] }]);
    let files = with_messages(&json!([{ "ts": "1", "user": "U1", "blocks": blocks }]));
    assert_eq!(import(&files, SETTINGS).0.texts(), ["```⏎H=a.example⏎```"]);
}

#[test]
fn what_the_blocks_call_an_emoji_is_one() {
    let text = |text: &str| json!({ "type": "text", "text": text });
    let emoji = |name: &str| json!({ "type": "emoji", "name": name });
    let unknown = json!({ "type": "emoji", "name": "novel", "unicode": "1f9a6" });
    for (slack, pieces, expected) in [
        (
            "*thanks*, Jo:pray::skin-tone-2: :tada:",
            json!([text("thanks, Jo"), emoji("pray"), text(" "), emoji("tada")]),
            "*thanks*, Jo🙏 :tada:",
        ),
        (
            "root:x:0 no:x: `:x:`",
            json!([text("root:x:0 no"), emoji("x"), text(" "), text(":x:")]),
            "root:x:0 no❌ `:x:`",
        ),
        (
            "a:x:b:x::novel: c:custom:",
            json!([text("a"), emoji("x"), text("b"), emoji("x"), unknown, text(" c"), emoji("custom")]),
            "a❌b❌🦦 c:custom:",
        ),
        ("", json!([text("done"), emoji("otter")]), "done🦦"),
    ] {
        let blocks =
            json!([{ "type": "rich_text", "elements": [{ "type": "rich_text_section", "elements": pieces }] }]);
        for author in ["user", "bot_id"] {
            let files = with_messages(&json!([{ "ts": "1", author: "U1", "text": slack, "blocks": blocks }]));
            assert_eq!(import(&files, SETTINGS).0.texts(), [expected], "{author}");
        }
    }
}

#[test]
fn a_bots_list_is_kept_if_its_text_lacks_the_bullets() {
    let item = json!({ "type": "rich_text_section", "elements": [{ "type": "text", "text": "db1" }] });
    let blocks = json!([{ "type": "rich_text", "elements": [{ "type": "rich_text_list", "elements": [item] }] }]);
    let files = with_messages(&json!([{ "ts": "1", "bot_id": "B1", "text": "db1", "blocks": blocks }]));
    assert_eq!(import(&files, SETTINGS).0.texts(), ["• db1"]);
}

#[test]
fn every_file_leaves_a_line_and_keeps_its_message() {
    let hidden = json!([{ "id": "F1", "mode": "hidden_by_limit" }]);
    let blank = json!([{ "type": "rich_text", "elements": [] }]);
    let files = with_messages(&json!([
        { "ts": "1", "user": "U1", "text": "", "files": hidden, "blocks": blank, "reactions": [{ "name": "eyes", "users": ["U2"] }] },
        { "ts": "2", "user": "U2", "thread_ts": "1", "text": "the offer:", "files": hidden },
        { "ts": "3", "user": "U1", "files": [{ "title": "Plan" }, { "id": "F2", "file_access": "check_file_info" }] },
        { "ts": "4", "user": "U1", "attachments": [{ "is_share": true, "files": [{ "name": "a.png" }] }] },
    ]));
    let (state, report) = import(&files, SETTINGS);
    let expected = [
        "[file: hidden by Slack's free plan] 👀=bob",
        "the offer:⏎[file: hidden by Slack's free plan] ^0",
        "[file: Plan]⏎[file: no name]",
        "[file: a.png]",
    ];
    assert_eq!(state.texts(), expected);
    assert_eq!(left_out(&report), "file|5");
}

#[test]
fn an_author_from_another_workspace_keeps_the_full_name() {
    let profile = json!({ "name": "pat", "real_name": "Pat Partner" });
    let files = with_messages(&json!([{ "ts": "1", "user": "U9", "text": "x", "user_profile": profile }]));
    let plan = plan(unpacked(&files).path(), SETTINGS, &[]).expect("a plan");
    assert_eq!(plan.accounts[2].display_name.as_ref().map(ToString::to_string).as_deref(), Some("Pat Partner"));
}

#[test]
fn dropped_content_is_counted_even_if_its_kind_is_unknown() {
    let mut files = with_messages(&json!([
        { "ts": "1", "user": "U1", "text": "a", "blocks": [{ "type": "hologram" }, { "type": "divider" }], "pinned_to": ["C1"] },
        { "ts": "2", "user": "U1", "text": "b", "attachments": [{ "from_url": "https://a.example" }, { "novel": 1 }] },
        { "ts": "3", "user": "U1", "text": "c", "reactions": [{ "name": "eyes", "users": ["U2"], "count": 60 }] },
    ]));
    files.extend([
        json_file("channels.json", &json!([{ "name": "ops", "topic": "x".repeat(5_000), "purpose": "why" }])),
        json_file("lists.json", &json!([{}, {}])),
        json_file("canvases.json", &json!([])),
        json_file("ops/canvas_in_the_conversation.json", &json!([{}])),
        json_file("ops/notes.txt", &json!("x")),
    ]);
    let expected = "attachment|1 block:hologram|1 canvas|1 end-of-topic|1 link-preview|1 lists.json|2 pin|1 purpose|1 \
        reaction|59 unknown-file|1";
    assert_eq!(left_out(&import(&files, SETTINGS).1), expected);
}

#[test]
fn the_name_of_a_group_chat_keeps_people_with_cyrillic_names() {
    let names = ["анна", "борис", "вера"];
    let files = vec![
        json_file("users.json", &json!(names.map(|name| json!({ "id": name, "name": name })))),
        json_file("channels.json", &json!([])),
        json_file("mpims.json", &json!([{ "id": "m1", "name": "m1", "members": names }])),
        json_file("m1/1.json", &json!([{ "ts": 1, "user": "анна", "text": "x" }])),
    ];
    assert_eq!(import(&files, SETTINGS).0.rooms, ["#анна-борис-вера closed [анна борис вера]"]);
}

#[test]
fn an_archived_channel_and_a_broadcast_are_kept_and_leave_the_records_their_numbers() {
    let [before, after] = [("", false), ("thread_broadcast", true)].map(|(subtype, is_archived)| {
        let mut files = with_messages(&json!([
                    { "ts": "1", "user": "U1", "text": "root" },
                    { "ts": "2", "user": "U2", "thread_ts": "1", "text": "folded" },
                    { "ts": "3", "user": "U2", "thread_ts": "1", "text": "for all", "subtype": subtype },
        ]));
        files.push(json_file(
            "channels.json",
            &json!([{ "name": "ops", "members": ["U1"], "is_archived": is_archived }]),
        ));
        plan(unpacked(&files).path(), SETTINGS, &[]).expect("a plan")
    });
    assert_eq!((before.id, before.record_count()), (after.id, after.record_count()));
    let mut state = apply(&after);
    state.set_format(chat::NEWEST_FORMAT);
    let Ok(Some(account)) = state.account_id(&chat::Name::from_stored("anna")) else { panic!("no account") };
    let (mut rooms, _) =
        state.read(chat::reads::ListArchivedRooms { account, after: None, limit: 9 }).expect("it is allowed");
    let query = chat::reads::SelectTopLevel {
        account,
        room: rooms.remove(0).name,
        page: chat::HistoryPage::After(chat::MessageId(0)),
        limit: 9,
    };
    assert!(matches!(state.read(query), Ok((_, ids, _)) if ids.len() == 2));
}
