//! Imports real exports, and compares what clients see with an independent reading of the files.

use std::collections::BTreeMap;
use std::fs::File;

use super::*;

/// The variable that names the directory with the sample exports. They are public data of others, and not part of the repository.
const SAMPLES: &str = "PLAINSONG_EXPORTS";

/// A message as its time, its author, the time of the message that it replies to, and the number of its reactions.
type Seen = (u64, String, Option<u64>, usize);
/// The messages of each chat. A direct chat is named by its two accounts, such as `harry ron`.
type Chats = BTreeMap<String, Vec<Seen>>;

fn sample(name: &str) -> PathBuf {
    let path = std::env::var_os(SAMPLES).map(|folder| Path::new(&folder).join(name)).filter(|path| path.exists());
    path.unwrap_or_else(|| panic!("set {SAMPLES} to the directory that contains {name}"))
}

fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

fn read_slack(path: &Path) -> Chats {
    let mut zip = zip::ZipArchive::new(File::open(path).expect("it exists")).expect("a ZIP");
    let mut names: Vec<String> = zip.file_names().map(|name| name.expect("a name").into_owned()).collect();
    names.sort();
    // One user id can appear under several names. It is one account, which gets the first of them.
    let mut names_by_id = BTreeMap::new();
    let mut json = |name: &str| -> Value { serde_json::from_reader(zip.by_name(name).expect("listed")).expect("JSON") };
    let users = json("users.json");
    let millis = |ts: &Value| ts.as_str().map(|ts| ts.replace('.', "").parse::<u64>().expect("a time") / 1_000);
    let mut chats = Chats::new();
    for name in names.iter().filter(|name| name.contains('/') && name.ends_with(".json")) {
        for message in list(&json(name)) {
            let subtype = message["subtype"].as_str().unwrap_or("plain");
            if !["plain", "bot_message", "file_share", "file_comment"].contains(&subtype) {
                continue;
            }
            let user = if subtype == "file_comment" { &message["comment"]["user"] } else { &message["user"] };
            let listed =
                list(&users).iter().find(|listed| listed["id"] == *user).map_or(&Value::Null, |it| &it["name"]);
            let author = [listed, &message["user_profile"]["name"], user, &message["bot_id"]]
                .into_iter()
                .find_map(Value::as_str)
                .expect("an author");
            let id = user.as_str().unwrap_or(author).to_owned();
            let author = names_by_id.entry(id).or_insert_with(|| author.to_lowercase()).clone();
            let time = millis(&message["ts"]).expect("a time");
            let reactions = list(&message["reactions"]).iter().map(|reaction| list(&reaction["users"]).len()).sum();
            let seen = (time, author, millis(&message["thread_ts"]).filter(|it| *it != time), reactions);
            chats.entry(format!("#{}", name.split('/').next().expect("a directory"))).or_default().push(seen);
        }
    }
    chats
}

fn read_mattermost(path: &Path) -> Chats {
    let mut chats = Chats::new();
    for line in fs::read_to_string(path).expect("it exists").lines() {
        let line: Value = serde_json::from_str(line).expect("JSON");
        let Some(post) = line.get("post").or(line.get("direct_post")) else { continue };
        let mut members: Vec<&str> = list(&post["channel_members"]).iter().filter_map(Value::as_str).collect();
        members.sort_unstable();
        let chat = match members.len() {
            0 => format!("#{}", post["channel"].as_str().expect("a channel")),
            2 => members.join(" "),
            _ => format!("#group-{}", members.join("-")),
        };
        let seen = |post: &Value, first| {
            let time = post["create_at"].as_u64().expect("a time");
            (time, post["user"].as_str().expect("a user").to_owned(), first, list(&post["reactions"]).len())
        };
        let replies = list(&post["replies"]).iter().map(|reply| seen(reply, post["create_at"].as_u64()));
        chats.entry(chat).or_default().extend(replies.chain([seen(post, None)]));
    }
    chats
}

/// Reads a chat's history as a client.
fn history(person: &mut Person, chat: &str) -> Vec<Seen> {
    let lines = history_lines(person, chat);
    let fields: Vec<Vec<&str>> = lines.iter().map(|line| line.split('|').collect()).collect();
    let messages: Vec<&Vec<&str>> = fields.iter().filter(|fields| fields[0] == "past").collect();
    let time = |message: &[&str]| Millis::parse(message[4]).expect("a time").0;
    let seen = |message: &&Vec<&str>| {
        let events = |what| fields.iter().filter(move |it| it[0] == "event" && it[3] == what && it[5] == message[1]);
        let original = events("replied").find_map(|event| messages.iter().find(|other| other[1] == event[6]));
        let reactions = events("reacted").map(|event| event[7].parse::<usize>().expect("a count")).sum();
        (time(message), message[2].to_owned(), original.map(|original| time(original)), reactions)
    };
    messages.iter().map(seen).collect()
}

fn assert_imported(path: &Path, mut expected: Chats) {
    let _turn = together();
    let cluster = start(1, "");
    let passwords = text_of(&cluster.dir().join("passwords.tsv"));
    let report = printed(&cluster, &["import", &text_of(path), "--passwords", &passwords]);
    assert!(report.contains(&format!("\nmessages\t{}\n", expected.values().map(Vec::len).sum::<usize>())), "{report}");
    assert!(Path::new(&passwords).exists(), "the file is written even if no account is active");
    let mut visitor = Person::new(&cluster, 1, "visitor");
    for (chat, messages) in &mut expected {
        messages.sort_by_key(|(time, ..)| *time);
        let found = match chat.split_once(' ') {
            Some((one, other)) => history(&mut log_in(&cluster, 1, &passwords, one), other),
            None if visitor.asks(&format!("14|{chat}")).starts_with("ok|") => history(&mut visitor, chat),
            None => history(&mut log_in(&cluster, 1, &passwords, &messages[0].1), chat),
        };
        assert_eq!(found, *messages, "{chat}");
    }
}

#[test]
#[ignore = "needs the sample exports"]
fn the_slack_samples_are_imported_completely() {
    for path in ["slack-2016-bots.zip", "slack-2023-blocks.zip"].map(sample) {
        assert_imported(&path, read_slack(&path));
    }
}

#[test]
#[ignore = "needs the sample exports"]
fn the_mattermost_sample_is_imported_completely() {
    let path = sample("mattermost-direct.jsonl");
    assert_imported(&path, read_mattermost(&path));
}
