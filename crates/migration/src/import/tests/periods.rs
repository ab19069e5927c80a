//! Exports that each cover one period, and replies that do not follow their roots.

use chat::{ImportId, ImportRecord, ImportStep};
use serde_json::json;

use super::later::{CHATS, Cluster, USERS, workspace};
use super::mattermost::{post, with_lines};
use super::*;
use crate::import::OutOfOrder;

/// Returns a Slack export with these messages, each with the name of its chat.
fn period(messages: &[(&str, Value)]) -> Files {
    let days =
        messages.iter().zip(10..).map(|((chat, it), day)| json_file(&format!("{chat}/{day}.json"), &json!([it])));
    workspace(&USERS, &CHATS, &[]).into_iter().chain(days).collect()
}

fn said(ts: &str, user: &str, text: &str) -> Value {
    json!({ "ts": ts, "user": user, "text": text })
}

fn replied(ts: &str, user: &str, root: &str, root_author: &str) -> Value {
    json!({ "ts": ts, "user": user, "text": "reply", "thread_ts": root, "parent_user_id": root_author })
}

fn may() -> Vec<(&'static str, Value)> {
    ["ops", "pay", "d1", "g1"].map(|chat| (chat, said("10.000200", "a", "question"))).to_vec()
}

fn june() -> Vec<(&'static str, Value)> {
    let replies = ["ops", "pay", "d1", "g1"].map(|chat| (chat, replied("20", "b", "10.000200", "a")));
    [&replies[..], &[("ops", said("30", "a", "newest"))]].concat()
}

fn all() -> Files {
    period(&[may(), june()].concat())
}

fn cluster_with(exports: &[&Files]) -> Cluster {
    let mut cluster = Cluster::new();
    for export in exports {
        assert!(!cluster.import(export).contains("out-of-order"));
    }
    cluster
}

fn messages(cluster: &Cluster) -> Vec<String> {
    describe(&cluster.state).messages
}

/// Returns a Mattermost post with replies at these times.
fn thread(time: u64, replies: &[u64]) -> (&'static str, Value) {
    let mut root = post(time, "root", &Value::Null);
    root.1["replies"] =
        replies.iter().map(|time| json!({ "user": "bob", "message": "reply", "create_at": time })).collect();
    root
}

/// Begins an import as release 0.6.0 did: with the messages in the order of time, and with no roots from other periods.
fn import_like_previous_release(cluster: &mut Cluster, files: &Files, messages: usize) {
    let plan = cluster.plan(files).expect("a plan");
    let source = Source::read(unpacked(files).path(), &[], &mut |_, _| {}).expect("an export");
    let import = if plan.is_later { ImportId(6) } else { source.id_with(false) };
    let records = plan.records_after(0);
    let mut steps: Vec<ImportStep> = records.map(|record| record.expect("a record").step).collect();
    steps.retain(|step| !matches!(step, ImportStep::Thread { .. }));
    let time_of = |step: &ImportStep| if let ImportStep::Message(message) = step { Some(message.time) } else { None };
    let first = steps.iter().position(|step| time_of(step).is_some()).expect("a message");
    let count = steps.iter().filter_map(time_of).count();
    steps[first..first + count].sort_by_key(time_of);
    steps[0] = ImportStep::BeginTraced { records: steps.len() as u64, settings: SETTINGS };
    steps.truncate(if messages < count { first + messages } else { usize::MAX });
    for (step, number) in steps.into_iter().zip(1..) {
        cluster.apply(&format!("operator|import|{}", ImportRecord { import, number, step }));
    }
}

#[test]
fn periods_in_their_order_give_the_same_as_one_export() {
    let [may, june, all] = [period(&may()), period(&june()), all()];
    let expected = messages(&cluster_with(&[&all]));
    assert_eq!(expected.iter().filter(|message| message.contains("reply ^")).count(), 4);
    for exports in [&[&may, &june][..], &[&may, &all], &[&may, &june, &all, &may, &june], &[&all, &june, &may]] {
        assert_eq!(messages(&cluster_with(exports)), expected);
    }
    assert_eq!(cluster_with(&[&may]).plan(&june).expect("a plan").report.replies_without_root, 0);
}

#[test]
fn a_thread_goes_on_through_several_periods() {
    let july = period(&[("ops", replied("40", "c", "10.000200", "a")), ("ops", replied("41", "c", "30", "a"))]);
    let cluster = cluster_with(&[&period(&may()), &period(&june()), &july]);
    assert_eq!(messages(&cluster)[9..], ["40000 cy>#ops: reply ^0", "41000 cy>#ops: reply ^8"]);
}

#[test]
fn the_author_tells_roots_of_one_millisecond_apart() {
    let bot = json!({ "ts": "12", "subtype": "bot_message", "username": "ci", "text": "failed" });
    let first = period(&[
        ("ops", said("10.000100", "c", "other")),
        ("ops", said("10.000200", "a", &"long ".repeat(2_000))),
        ("d1", bot),
    ]);
    let second = period(&[
        ("ops", replied("20", "b", "10.000200", "a")),
        ("ops", replied("21", "b", "10.000100", "c")),
        ("d1", replied("22", "b", "12", "B1")),
        // These roots were deleted before the first export, or cannot be told from the others.
        ("ops", replied("23", "b", "10.000300", "d")),
        ("ops", replied("24", "b", "10.000400", "")),
    ]);
    let mut cluster = cluster_with(&[&first]);
    assert_eq!(cluster.plan(&second).expect("a plan").report.replies_without_root, 2);
    cluster.import(&second);
    assert_eq!(describe(&cluster.state).texts()[4..], ["reply ^1", "reply ^0", "reply ^3", "reply", "reply"]);
}

#[test]
fn a_reply_does_not_refer_to_an_erased_root_or_to_one_in_another_room() {
    let mut cluster = cluster_with(&[&period(&may())]);
    cluster.erase(10);
    cluster.renames.push("#pay=#wages");
    cluster.import(&period(&june()));
    assert_eq!(messages(&cluster)[3..5], ["20000 bob>#ops: reply", "20000 bob>#wages: reply"]);
}

#[test]
fn messages_that_are_older_than_the_imported_ones_are_reported_for_each_chat() {
    assert_eq!(Cluster::new().plan(&period(&june())).expect("a plan").report.replies_without_root, 4);
    let [traced, untraced] = Cluster::new().after_trial(&period(&june()));
    for (mut cluster, export) in [(traced.clone(), period(&may())), (traced, all()), (untraced, all())] {
        let report = cluster.plan(&export).expect("a plan").report;
        let expected = OutOfOrder { messages: 1, oldest: Millis(10_000), imported_until: Millis(30_000) };
        assert_eq!(report.out_of_order["#ops"], expected);
        let lines = ["#group-anna-bob-cy", "#ops", "#pay", "anna,bob"].map(|chat| format!("out-of-order|{chat}|1\n"));
        assert!(cluster.import(&export).starts_with(&lines.concat()));
        assert_eq!(cluster.times(), [20, 20, 20, 20, 30, 10, 10, 10, 10]);
    }
}

#[test]
fn old_messages_are_in_order_in_a_chat_without_newer_imported_ones() {
    let first = [("ops", said("30", "a", "one")), ("pay", said("5", "a", "two"))];
    let more = [("ops", said("30", "a", "one")), ("pay", said("6", "a", "three")), ("d1", said("7", "a", "four"))];
    for mut cluster in Cluster::new().after_trial(&period(&first)) {
        cluster.request("anna", "5|#pay|during the trial");
        cluster.request("anna", "5|bob|during the trial");
        assert!(cluster.import(&period(&[&first[..], &more].concat())).starts_with("left-out|already-imported|2\n"));
    }
}

#[test]
fn a_mattermost_export_with_an_older_post_is_out_of_order() {
    let cluster = cluster_with(&[&with_lines(&[thread(20, &[])])]);
    let report = cluster.plan(&with_lines(&[thread(10, &[30]), thread(20, &[])])).expect("a plan").report;
    assert!(report.to_string().starts_with("out-of-order\t#ops\t1\n"), "{report}");
}

#[test]
fn another_workspace_is_out_of_order_in_the_direct_chat_of_merged_accounts() {
    let direct = json!({ "channel_members": ["anna", "bob"], "user": "bob", "message": "old", "create_at": 1 });
    let mut cluster = cluster_with(&[&period(&may())]);
    cluster.renames.push("#ops=#old");
    let report = cluster.plan(&with_lines(&[("direct_post", direct)])).expect("a plan").report;
    assert_eq!(Vec::from_iter(report.out_of_order.keys()), ["anna,bob"]);
}

#[test]
fn a_reply_that_is_older_than_its_root_follows_it() {
    let export = with_lines(&[thread(50, &[60, 40, 20]), thread(30, &[])]);
    let expected = ["30 anna>#ops: root", "50 anna>#ops: root", "20 bob>#ops: reply ^1", "40 bob>#ops: reply ^1"];
    assert_eq!(messages(&cluster_with(&[&export, &export])), [&expected[..], &["60 bob>#ops: reply ^1"]].concat());

    let later = with_lines(&[thread(50, &[60, 40, 20]), thread(30, &[]), thread(70, &[55])]);
    assert_eq!(messages(&cluster_with(&[&export, &later]))[5..], ["70 anna>#ops: root", "55 bob>#ops: reply ^5"]);

    let slack = period(&[("ops", replied("9", "b", "10", "a")), ("ops", said("10", "a", "root"))]);
    assert_eq!(messages(&cluster_with(&[&slack])), ["10000 anna>#ops: root", "9000 bob>#ops: reply ^0"]);
}

#[test]
fn a_search_by_time_allows_for_an_early_reply() {
    let mut cluster = Cluster::new();
    cluster.state.set_format(Feature::EarlyReplies.format());
    cluster.import(&with_lines(&[thread(10, &[20]), thread(50, &[5, 60])]));
    let Ok(messages) = cluster.state.envelopes(MessageId(0), 9);
    assert_eq!(cluster.state.backdated_messages(messages[3].to, 9), Ok(vec![messages[3].id]));
}

#[test]
fn replies_to_early_replies_follow_them_and_a_circle_loses_nothing() {
    let own = |id: u64, time: u64, replies_to: Option<u64>| {
        let mut line = post(time, &format!("m{id}"), &Value::Null);
        line.1["plainsong"] = json!({ "id": id, "replies_to": replies_to });
        line
    };
    let chain = [own(1, 30, None), own(2, 10, Some(1)), own(3, 20, Some(2)), own(4, 40, None)];
    assert_eq!(import(&with_lines(&chain), SETTINGS).0.texts(), ["m1", "m2 ^0", "m3 ^1", "m4"]);
    let circle = [own(1, 10, Some(2)), own(2, 20, Some(1)), own(3, 30, Some(3))];
    assert_eq!(import(&with_lines(&circle), SETTINGS).0.texts(), ["m3", "m1", "m2 ^1"]);
}

#[test]
fn an_import_with_irregular_threads_continues_after_any_record() {
    let early = with_lines(&[thread(50, &[60, 40, 20]), thread(30, &[])]);
    for (cluster, export) in [(cluster_with(&[&period(&may())]), period(&june())), (Cluster::new(), early)] {
        let mut whole = cluster.clone();
        whole.import(&export);
        for records in 1..cluster.plan(&export).expect("a plan").record_count() {
            let mut interrupted = cluster.clone();
            interrupted.import_some(&export, records as usize);
            assert_eq!(interrupted.plan(&export).expect("a plan").progress.applied, records);
            assert!(!interrupted.import(&export).contains("out-of-order"));
            assert_eq!(describe(&interrupted.state), describe(&whole.state), "after {records}");
        }
    }
}

#[test]
fn an_import_that_the_previous_release_has_begun_is_completed_without_duplicates() {
    let early = with_lines(&[thread(50_000, &[60_000, 40_000, 20_000]), thread(30_000, &[])]);
    for (before, export) in [(cluster_with(&[&period(&may())]), period(&june())), (Cluster::new(), early)] {
        let mut whole = before.clone();
        whole.import(&export);
        for stored in 0..=5 {
            let mut cluster = before.clone();
            import_like_previous_release(&mut cluster, &export, stored);
            assert!(!cluster.import(&export).contains("out-of-order"), "after {stored}");
            let [mut times, mut expected] = [cluster.times(), whole.times()];
            times.sort_unstable();
            expected.sort_unstable();
            assert_eq!(
                (times, describe(&cluster.state).rooms),
                (expected, describe(&whole.state).rooms),
                "after {stored}"
            );
        }
    }
}

/// Returns the messages of a thread whose root was deleted, up to this many replies.
fn orphans(replies: usize) -> Vec<(&'static str, Value)> {
    let tombstone =
        json!({ "ts": "10", "subtype": "tombstone", "user": "USLACKBOT", "thread_ts": "10", "text": "deleted" });
    let replies = ["20", "30", "40"].into_iter().take(replies).map(|ts| replied(ts, "b", "10", "a"));
    [tombstone].into_iter().chain(replies).map(|message| ("ops", message)).collect()
}

#[test]
fn the_replies_to_a_deleted_message_stay_one_thread() {
    let all = period(&orphans(3));
    assert_eq!(Cluster::new().plan(&all).expect("a plan").report.replies_without_root, 0);
    for exports in [&[&all][..], &[&period(&orphans(1)), &all], &[&period(&orphans(2)), &all]] {
        assert_eq!(describe(&cluster_with(exports).state).texts(), ["reply", "reply ^0", "reply ^0"]);
    }
    let before_deletion = period(&[("ops", said("10", "a", "question"))]);
    let cluster = cluster_with(&[&before_deletion, &all]);
    assert_eq!(describe(&cluster.state).texts(), ["question", "reply ^0", "reply ^0", "reply ^0"]);
}

#[test]
fn a_message_that_was_imported_with_its_preview_is_not_imported_again() {
    let posted = |attachment: Value| {
        period(&[(
            "ops",
            json!({ "ts": "10", "user": "a", "bot_id": "B1", "text": "Deployed", "attachments": [attachment] }),
        )])
    };
    let cluster = cluster_with(&[&posted(json!({ "title": "Sign up" }))]);
    let again = cluster.plan(&posted(json!({ "title": "Sign up", "from_url": "https://a.example" })));
    assert!(again.expect("a plan").adds_nothing());
}
