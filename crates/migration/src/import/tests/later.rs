//! Imports into a cluster that has accounts already, or an earlier export of the same workspace.

use chat::{Feature, ImportId, ImportProgress, ImportRecord, ImportStep, ImportSurvey, Principal, SurveyPage, reads};
use proptest::collection::vec;
use proptest::prelude::*;
use serde_json::json;

use super::mattermost::{channel, post, with_lines};
use super::*;
use crate::MigrationError;
use crate::import::{Choices, Destination, Inventory};

/// A state, and the options of the next import.
#[derive(Clone, Default)]
pub(super) struct Cluster {
    pub state: MapStorage,
    index: u64,
    pub choices: Choices,
    pub renames: Vec<&'static str>,
}

impl Destination for Cluster {
    type Error = MigrationError;

    fn progress(&self, import: ImportId) -> Result<ImportProgress> {
        Ok(self.state.import_progress(import)?.0)
    }

    fn survey(&self, survey: ImportSurvey) -> Result<SurveyPage> {
        let query = reads::SurveyImports { survey: ImportSurvey::parse(&survey.to_string()).expect("a survey") };
        let page = self.state.read(query).expect("it is allowed");
        Ok(SurveyPage::parse(&page.to_string()).expect("a page"))
    }
}

impl Cluster {
    pub(super) fn new() -> Self {
        let mut cluster = Self::default();
        cluster.state.set_format(Feature::ImportTraces.format());
        cluster
    }

    /// Returns two copies that have imported the export: with traces, and without them, as release 0.5.0 did.
    pub(super) fn after_trial(&self, files: &Files) -> [Self; 2] {
        let mut traced = self.clone();
        traced.import(files);
        let mut untraced = self.clone();
        let steps = self.plan(files).expect("a plan").records_after(1).map(|record| record.expect("a record").step);
        let mut steps: Vec<ImportStep> = steps.filter(|step| !step.needs_traces()).collect();
        steps.insert(0, ImportStep::Begin { records: steps.len() as u64 + 1, settings: SETTINGS });
        for (step, number) in steps.into_iter().zip(1..) {
            untraced.apply(&format!("operator|import|{}", ImportRecord { import: ImportId(5), number, step }));
        }
        [traced, untraced]
    }

    pub(super) fn apply(&mut self, line: &str) {
        self.index += 1;
        let command = Command::parse(line).unwrap_or_else(|| panic!("{line}"));
        let Ok(outcome) =
            chat::apply(&mut self.state, self.index, Millis(900_000), false, &Quota::NONE, &command, &mut Vec::new());
        assert!(outcome.to_string().starts_with("ok|"), "{line}: {outcome}");
    }

    fn principal(&self, name: &str) -> Principal {
        let name = Name::from_stored(name);
        Principal { id: self.state.account_id(&name).ok().flatten().expect("it exists"), name }
    }

    pub(super) fn request(&mut self, name: &str, request: &str) {
        self.apply(&format!("{name}#{}|{request}", self.principal(name).id.0));
    }

    pub(super) fn operate(&mut self, request: &str) {
        self.apply(&format!("operator|@k{}|{request}", self.index));
    }

    fn messages(&self) -> Vec<chat::Message> {
        let Ok(envelopes) = self.state.envelopes(MessageId(0), usize::MAX);
        envelopes.iter().filter_map(|it| self.state.message_in_mailbox(it.to, it.id).ok().flatten()).collect()
    }

    /// Returns the times of all messages in seconds, in the order of their ids.
    pub(super) fn times(&self) -> Vec<u64> {
        self.messages().iter().map(|message| message.time.0 / 1_000).collect()
    }

    pub(super) fn erase(&mut self, second: u64) {
        let message = self.messages().into_iter().find(|message| message.time.0 == second * 1_000).expect("it exists");
        self.operate(&format!("8|{}", message.id.0));
    }

    pub(super) fn plan(&self, files: &Files) -> Result<Plan> {
        let renames: Vec<Rename> = self.renames.iter().map(|rename| rename.parse().expect("OLD=NEW")).collect();
        let source = Source::read(unpacked(files).path(), &renames, &mut |_, _| {})?;
        let inventory = Inventory::read(self, source.id())?;
        source.plan_for(&inventory, &self.choices, SETTINGS, &mut |_, _| {})
    }

    fn conflicts(&self, files: &Files) -> Vec<String> {
        let conflicts = self.plan(files).expect("a plan").conflicts;
        conflicts.iter().map(|it| format!("{} {:?}", it.name, it.kind).split('(').take(1).collect()).collect()
    }

    /// Applies at most `records` further records of the export's import, and returns the report.
    pub(super) fn import_some(&mut self, files: &Files, records: usize) -> String {
        let plan = self.plan(files).expect("a plan");
        assert_eq!(plan.conflicts, []);
        for record in plan.records_after(plan.progress.applied).take(records) {
            self.apply(&format!("operator|import|{}", record.expect("a record")));
        }
        plan.report.to_string().replace('\t', "|")
    }

    pub(super) fn import(&mut self, files: &Files) -> String {
        let report = self.import_some(files, usize::MAX);
        assert!(self.plan(files).expect("a plan").adds_nothing());
        report
    }
}

/// Returns a Slack export. A person's id is a letter, from `a` for the first of `users`. A chat is a name and the ids of its members, and
/// the first letter of the name gives its kind: `o`pen, `p`rivate, `d`irect or `g`roup. A post is its second, its chat and its author.
pub(super) fn workspace(users: &[&str], chats: &[(&str, &str)], posts: &[(u64, &str, char)]) -> Files {
    let user = |(name, id): (&&str, char)| json!({ "id": id, "name": name.trim_end_matches('!'), "deleted": name.ends_with('!') });
    let mut files = vec![json_file("users.json", &users.iter().zip('a'..).map(user).collect())];
    for (kind, list) in [('o', "channels.json"), ('p', "groups.json"), ('d', "dms.json"), ('g', "mpims.json")] {
        let chats = chats.iter().filter(|(name, _)| name.starts_with(kind));
        let chats = chats
            .map(|(name, members)| json!({ "id": name, "name": name, "members": Vec::from_iter(members.chars()) }));
        files.push(json_file(list, &chats.collect()));
    }
    for (ts, chat, user) in posts {
        files.push(json_file(
            &format!("{chat}/{ts}.json"),
            &json!([{ "ts": ts, "user": user, "text": format!("m{ts}") }]),
        ));
    }
    files
}

pub(super) const USERS: [&str; 4] = ["anna", "bob", "cy", "di"];
pub(super) const CHATS: [(&str, &str); 4] = [("ops", "abc"), ("pay", "ab"), ("d1", "ab"), ("g1", "abc")];
const POSTS: [(u64, &str, char); 5] =
    [(10, "ops", 'a'), (20, "pay", 'b'), (30, "d1", 'b'), (40, "g1", 'a'), (50, "ops", 'a')];

fn trial() -> Files {
    workspace(&USERS[..3], &CHATS, &POSTS)
}

/// Returns the trial's export with further posts, and with further or changed chats.
fn later(users: &[&str], chats: &[(&str, &str)], posts: &[(u64, &str, char)]) -> Files {
    let unchanged = CHATS.into_iter().filter(|(name, _)| chats.iter().all(|(other, _)| other != name));
    workspace(users, &unchanged.chain(chats.iter().copied()).collect::<Vec<_>>(), &[&POSTS, posts].concat())
}

#[test]
fn a_later_export_adds_only_what_is_new() {
    let posts = [(15, "d2", 'c'), (60, "pay", 'd'), (61, "d1", 'a'), (62, "g1", 'c'), (63, "other", 'd')];
    let mut files = later(&USERS, &[("pay", "abd"), ("d2", "ac"), ("other", "d")], &posts);
    files.push(json_file("ops/64.json", &json!([{ "ts": 64, "thread_ts": 10, "user": "b", "text": "reply" }])));
    files.push(json_file("ops/50.json", &json!([{ "ts": 50, "user": "a", "text": "edited since" }])));
    for mut cluster in Cluster::new().after_trial(&trial()) {
        assert_eq!(cluster.import(&files), "left-out|already-imported|5\naccounts|1\nrooms|1\nmessages|6\nfiles|0\n");
        let state = describe(&cluster.state);
        assert_eq!(state.accounts, USERS);
        let rooms = [
            "#group-anna-bob-cy closed [anna bob cy]",
            "#ops open [anna bob cy]",
            "#other open [di]",
            "#pay closed [anna bob di]",
        ];
        assert_eq!(state.rooms, rooms);
        assert_eq!(cluster.times(), [10, 20, 30, 40, 50, 15, 60, 61, 62, 63, 64]);
        assert_eq!(state.messages[10], "64000 bob>#ops: reply ^0");
        assert!(cluster.plan(&trial()).expect("a plan").adds_nothing());
    }
}

/// Returns an export with messages that have only a hidden file, and the same as earlier releases have read it.
fn with_hidden_files() -> [Files; 2] {
    [json!([{ "id": "F1", "mode": "hidden_by_limit" }]), json!([])].map(|hidden| {
        let mut files = trial();
        let messages = json!([
            { "ts": 15, "user": "b", "files": hidden, "reactions": [{ "name": "eyes", "users": ["a"] }] },
            { "ts": 16, "user": "b", "files": hidden },
            { "ts": "17.000001", "user": "a", "files": hidden },
            { "ts": "17.000002", "user": "a", "text": "see", "files": hidden, "thread_ts": 15 },
        ]);
        files.push(json_file("ops/15.json", &messages));
        files
    })
}

#[test]
fn messages_that_earlier_releases_skipped_stop_no_later_import_and_double_nothing() {
    let [mut files, as_read_before] = with_hidden_files();
    files.push(json_file("ops/60.json", &json!([{ "ts": 60, "user": "a", "text": "new" }])));
    for mut cluster in Cluster::new().after_trial(&as_read_before) {
        cluster.erase(20);
        assert!(cluster.plan(&files).expect("a plan").report.out_of_order.is_empty());
        assert!(left_out(&cluster.import(&files)).ends_with(" skipped-before|3"));
        assert_eq!(cluster.times(), [10, 17, 30, 40, 50, 60]);
    }
}

#[test]
fn messages_that_earlier_releases_skipped_are_added_once_on_request() {
    let [files, as_read_before] = with_hidden_files();
    for mut cluster in Cluster::new().after_trial(&as_read_before) {
        cluster.choices.allows_out_of_order = true;
        cluster.import_some(&files, 1);
        cluster.choices.allows_out_of_order = false;
        cluster.import(&files);
        assert_eq!(cluster.times(), [10, 17, 20, 30, 40, 50, 15, 16, 17]);
        assert!(describe(&cluster.state).messages[6].ends_with("free plan] 👀=anna"));
        cluster.choices.allows_out_of_order = true;
        assert!(cluster.plan(&files).expect("a plan").adds_nothing());
    }
}

#[test]
fn messages_added_to_a_room_are_not_unread() {
    for mut cluster in Cluster::new().after_trial(&trial()) {
        cluster.request("bob", "5|#ops|unread");
        cluster.import(&later(&USERS, &[], &[(60, "ops", 'b'), (61, "pay", 'b'), (62, "ops", 'b')]));
        let query = reads::ListChats { principal: cluster.principal("anna"), after: None, limit: 9 };
        let chats = cluster.state.read(query).expect("it is allowed");
        assert_eq!(chats.iter().map(|chat| chat.unread).sum::<u64>(), 1);
    }
}

#[test]
fn erased_messages_deleted_rooms_and_closed_accounts_stay_away() {
    let files = later(&USERS, &[], &[(60, "ops", 'b'), (61, "d1", 'a'), (62, "pay", 'a'), (63, "ops", 'a')]);
    for mut cluster in Cluster::new().after_trial(&trial()) {
        cluster.erase(10);
        cluster.erase(30);
        cluster.apply(
            &Command::Operator {
                key: chat::Key::from_stored("end"),
                name: Name::from_stored("#pay"),
                change: chat::AccountChange::EndRoom,
            }
            .to_string(),
        );
        cluster.operate("4|bob");
        cluster.operate("1|bob|$stranger");
        cluster.choices.merges_accounts = true;
        let report = cluster.import(&files);
        assert!(left_out(&report).contains("message-of-deleted-account|2 message-of-deleted-room|1"), "{report}");
        assert_eq!(cluster.times(), [40, 50, 63]);
        assert_eq!(cluster.state.rooms_of(cluster.principal("bob").id, 9), Ok(Vec::new()));

        cluster.choices.merged.insert(Name::from_stored("bob"));
        cluster.renames.push("#pay=#wages");
        cluster.import(&files);
        assert_eq!(cluster.times(), [40, 50, 63, 60, 61, 62]);
    }
}

#[test]
fn the_operator_says_where_an_untraced_import_ended_if_its_last_message_is_erased() {
    let files = later(&USERS, &[], &[(60, "ops", 'b')]);
    let [_, mut cluster] = Cluster::new().after_trial(&trial());
    cluster.erase(50);
    assert!(cluster.plan(&files).is_err_and(|error| error.to_string().starts_with("1 of the export's messages")));
    cluster.choices.imported_until = Some(Millis(55_000));
    cluster.import(&files);
    assert_eq!(cluster.times(), [10, 20, 30, 40, 60]);
}

#[test]
fn a_private_room_gets_no_messages_while_it_has_other_readers() {
    let files = later(&["anna", "bob!", "cy"], &[("pay", "a")], &[(60, "pay", 'a'), (61, "g1", 'a')]);
    for mut cluster in Cluster::new().after_trial(&trial()) {
        cluster.request("anna", "20|#group-anna-bob-cy|access|open");
        assert_eq!(cluster.conflicts(&files), ["bob Deactivated", "#pay Outsiders", "#group-anna-bob-cy OpenRoom"]);
        cluster.choices.merged.extend(["bob", "#group-anna-bob-cy"].map(Name::from_stored));
        cluster.renames.push("#pay=#wages");
        cluster.import(&files);
        let state = describe(&cluster.state);
        assert_eq!((&*state.rooms[3], &*state.messages[5]), ("#wages closed [anna]", "60000 anna>#wages: m60"));
    }
}

#[test]
fn nobody_is_added_to_a_room_against_a_decision_made_here() {
    for mut cluster in Cluster::new().after_trial(&trial()) {
        cluster.request("anna", "15|#pay|bob");
        cluster.request("anna", "14|#pay|cy");
        cluster.request("anna", "15|#pay|cy");
        cluster.request("cy", "15|#ops");
        cluster.request("anna", "20|#ops|access|closed");
        let report = cluster.import(&later(&USERS, &[("ops", "abcd"), ("pay", "abc")], &[(60, "pay", 'a')]));
        assert!(report.starts_with("not-added|#ops|cy\nnot-added|#ops|di\nnot-added|#pay|bob\n"), "{report}");
        assert_eq!(describe(&cluster.state).rooms[1..], ["#ops closed [anna bob]", "#pay closed [anna]"]);
    }
}

#[test]
fn a_person_keeps_the_account_when_the_name_passes_to_another() {
    let files = later(&["anna", "robert", "cy", "bob"], &[("d2", "ad")], &[(60, "d1", 'a'), (61, "d2", 'a')]);
    for mut cluster in Cluster::new().after_trial(&trial()) {
        cluster.import(&files);
        assert_eq!(describe(&cluster.state).messages[5..], ["60000 anna>bob: m60", "61000 anna>bob-2: m61"]);
    }
}

#[test]
fn a_namesake_from_before_the_trial_gets_nothing() {
    let mut before = Cluster::new();
    before.operate("1|bob|$x");
    before.operate("1|di|$x");
    before.renames.push("bob=bob2");
    let files = later(&USERS, &[], &[(60, "d1", 'a')]);
    for mut cluster in before.after_trial(&trial()) {
        cluster.renames.clear();
        assert_eq!(cluster.conflicts(&files), ["di Taken"]);
        cluster.choices.merges_accounts = true;
        cluster.import(&files);
        assert_eq!(describe(&cluster.state).messages[5..], ["60000 anna>bob2: m60"]);
    }
}

#[test]
fn another_workspace_with_the_same_names_is_not_taken_for_the_first() {
    let export = |times: [u64; 2]| with_lines(&times.map(|time| post(time, "hello", &Value::Null)));
    for cluster in Cluster::new().after_trial(&export([1, 3])) {
        assert_eq!(cluster.conflicts(&export([2, 4])), ["anna Taken", "bob Taken", "#ops Taken"]);
    }
}

#[test]
fn a_new_channel_with_the_name_of_a_deleted_one_does_not_get_its_room() {
    let export = |time| {
        let mut in_pay = post(time, "secret", &Value::Null);
        in_pay.1["channel"] = "pay".into();
        with_lines(&[channel("pay", ""), in_pay, post(2, "hello", &Value::Null)])
    };
    for cluster in Cluster::new().after_trial(&export(1)) {
        assert_eq!(cluster.conflicts(&export(3)), ["#pay Taken"]);
    }
}

#[test]
fn a_new_channel_does_not_get_the_room_of_a_renamed_one_after_two_imports() {
    let export = |name: &str, more: &[(&'static str, Value)]| {
        let mut secret = post(1, "secret", &Value::Null);
        secret.1["channel"] = name.into();
        with_lines(&[&[channel(name, ""), secret, post(2, "hello", &Value::Null)], more].concat())
    };
    let mut cluster = Cluster::new();
    cluster.import(&export("pay", &[]));
    cluster.import(&export("pay", &[post(3, "again", &Value::Null)]));
    let third = export("pay-old", &[post(3, "again", &Value::Null), channel("pay", "")]);
    let report = cluster.import(&third);
    assert!(report.contains("renamed|#pay-old|#pay\nrenamed|#pay|#pay-2\n"), "{report}");
    assert_eq!(cluster.messages().len(), 3);
}

#[test]
fn a_silent_person_whom_an_untraced_import_renamed_gets_no_second_account() {
    let before = Cluster { renames: vec!["cy=cy2"], ..Cluster::new() };
    let [_, mut cluster] = before.after_trial(&trial());
    assert!(cluster.plan(&trial()).expect("a plan").adds_nothing());
    cluster.renames.clear();
    assert_eq!(cluster.conflicts(&trial()), ["cy2 Missing"]);
}

#[test]
fn a_new_chat_is_not_taken_for_the_reactions_of_an_erased_message() {
    let reactions = json!([{ "name": "eyes", "users": ["a"] }]);
    let liked =
        vec![json_file("pay/20.json", &json!([{ "ts": 20, "user": "b", "text": "x", "reactions": reactions }]))];
    let [_, mut cluster] = Cluster::new().after_trial(&[trial(), liked.clone()].concat());
    cluster.erase(20);
    let files = [later(&USERS, &[("d2", "ac")], &[(25, "d2", 'c')]), liked].concat();
    assert!(cluster.plan(&files).is_err_and(|error| error.to_string().contains("messages from cy to anna\n")));
    cluster.choices.imported_until = Some(Millis(0));
    assert_eq!(left_out(&cluster.import(&files)), "already-imported|4 presumed-erased|1");
    assert_eq!(cluster.times(), [10, 30, 40, 50, 25]);
}

#[test]
fn a_slack_export_may_cover_only_the_time_since_the_trial() {
    let [mut cluster, _] = Cluster::new().after_trial(&trial());
    cluster.import(&workspace(&USERS, &CHATS, &[(60, "d1", 'a'), (61, "g1", 'a')]));
    assert_eq!((cluster.times().len(), describe(&cluster.state).rooms.len()), (7, 3));
}

#[test]
fn the_authors_and_room_names_of_an_untraced_import_are_recognized() {
    let hook = json!({ "from_webhook": "true", "override_username": "ci" });
    let as_it_was_read = with_lines(&[channel("bro", ""), post(1, "failed", &Value::Null)]);
    let [_, mut cluster] = Cluster::new().after_trial(&as_it_was_read);
    cluster.import(&with_lines(&[channel("bro", "Büro"), post(1, "failed", &hook), post(2, "see ~bro", &hook)]));
    let state = describe(&cluster.state);
    assert_eq!(state.rooms, ["#bro open []", "#ops open [anna bob]"]);
    assert_eq!(state.messages, ["1 anna>#ops: failed", "2 ci>#ops: see #bro"]);
}

#[test]
fn doubtful_merges_need_the_name_of_the_account() {
    let mut cluster = Cluster::new();
    for name in USERS {
        cluster.operate(&format!("1|{name}|$x"));
    }
    let Ok(()) = cluster.state.set_password(cluster.principal("bob").id, None);
    cluster.operate("4|di");
    cluster.choices.merges_accounts = true;
    let files = later(&["anna", "bob", "cy!", "di"], &[], &[]);
    assert_eq!(cluster.conflicts(&files), ["bob NoPassword", "cy InactiveNamesake", "di Reserved"]);
    cluster.choices.merged.extend(["bob", "cy", "di"].map(Name::from_stored));
    assert_eq!(cluster.conflicts(&files), ["di Reserved"]);
    cluster.renames.push("di=di2");
    assert!(cluster.import(&files).starts_with("renamed|di|di2\nmerged|anna\nmerged|bob\nmerged|cy\naccounts|4\n"));
}

#[test]
fn a_later_import_continues_after_any_record() {
    let files = later(&USERS, &[("other", "ad")], &[(60, "other", 'd'), (61, "d1", 'a'), (62, "ops", 'b')]);
    for cluster in Cluster::new().after_trial(&trial()) {
        let mut whole = cluster.clone();
        whole.import(&files);
        for records in 1..cluster.plan(&files).expect("a plan").record_count() {
            let mut interrupted = cluster.clone();
            interrupted.import_some(&files, records as usize);
            interrupted.import_some(&files, usize::MAX);
            assert_eq!(describe(&interrupted.state), describe(&whole.state), "after {records}");
        }
    }
}

#[test]
fn a_later_export_completes_an_interrupted_trial() {
    let files = later(&USERS, &[], &[(60, "ops", 'd')]);
    let mut cluster = Cluster::new();
    cluster.import_some(&trial(), 15);
    assert_eq!(cluster.times(), [10, 20]);
    cluster.import(&files);
    assert_eq!(describe(&cluster.state), import(&files, SETTINGS).0);
}

proptest! {
    #[test]
    #[ignore = "slow"]
    fn a_later_import_has_each_message_once_unless_it_was_erased_or_refuses(
        drawn in vec((0..CHATS.len(), proptest::char::range('a', 'b'), proptest::bool::weighted(0.25)), 1..25),
        chats_in_trial in 1..=CHATS.len(),
        end in 1..25_u64,
    ) {
        let posts: Vec<_> = (1..).zip(&drawn).map(|(time, (chat, author, _))| (time, CHATS[*chat].0, *author)).collect();
        let trial = workspace(&USERS, &CHATS[..chats_in_trial], &posts[..posts.len().min(end as usize)]);
        let files = workspace(&USERS, &CHATS, &posts);
        for (mut cluster, is_traced) in Cluster::new().after_trial(&trial).into_iter().zip([true, false]) {
            let erased: Vec<u64> = cluster.times().into_iter().filter(|time| drawn[*time as usize - 1].2).collect();
            for time in &erased {
                cluster.erase(*time);
            }
            if !cluster.plan(&files).is_ok_and(|plan| plan.conflicts.is_empty()) {
                prop_assert!(!is_traced && (!erased.is_empty() || cluster.times().is_empty()));
                continue;
            }
            cluster.import(&files);
            let mut times = cluster.times();
            times.sort_unstable();
            prop_assert_eq!(times, Vec::from_iter((1..=posts.len() as u64).filter(|time| !erased.contains(time))));
        }
    }
}

/// Returns a cluster in which eve has created a public room.
fn with_room(name: &str) -> Cluster {
    let mut cluster = Cluster::new();
    cluster.state.set_format(Feature::ArchivedRooms.format());
    cluster.apply("|1|eve");
    cluster.request("eve", &format!("14|{name}"));
    cluster
}

#[test]
fn a_public_channel_fills_an_empty_room_however_often_the_import_is_interrupted() {
    let records = with_room("#ops").plan(&trial()).expect("a plan").record_count() as usize;
    for first_run in 0..records {
        let mut cluster = with_room("#ops");
        cluster.request("eve", "20|#ops|topic|ours");
        cluster.import_some(&trial(), first_run);
        // Once the room's turn has come, it stays the one that is filled, and its owner's settings hold.
        let is_closed = cluster.times().contains(&10);
        if is_closed {
            cluster.request("eve", "20|#ops|access|closed");
        }
        assert!(cluster.import(&trial()).contains("merged|#ops\n"));
        let access = if is_closed { "closed" } else { "open" };
        assert!(
            describe(&cluster.state).rooms.contains(&format!("#ops {access} [eve anna bob cy] ours")),
            "{first_run}"
        );
        assert_eq!(cluster.times(), [10, 20, 30, 40, 50]);
    }
    let mut cluster = with_room("#ops");
    cluster.import(&trial());
    cluster.import(&workspace(&USERS, &CHATS, &[&POSTS[..], &[(60, "ops", 'b')]].concat()));
    assert_eq!(cluster.times(), [10, 20, 30, 40, 50, 60]);
}

#[test]
fn no_other_room_is_filled() {
    assert_eq!(with_room("#pay").conflicts(&trial()), ["#pay Taken"], "its channel is private");
    for request in ["5|#ops|hello", "20|#ops|access|closed", "20|#ops|rotation|eve", "72|#ops"] {
        let mut cluster = with_room("#ops");
        cluster.request("eve", request);
        assert_eq!(cluster.conflicts(&trial()), ["#ops Taken"], "{request}");
    }
}
