//! Reads a Slack export: the lists of users and chats, and a directory with one JSON file per day for each chat.

mod links;
pub(super) mod markup;
pub(super) mod rich;

use std::collections::BTreeMap;

use plainsong_server::http::posts::slack::rich_text::restore_emoji;
use serde::Deserialize;
use serde::de::{DeserializeOwned, IgnoredAny};
use serde_json::{Value, json};

use super::json::{Items, List, Scalar};
use super::read_ahead::read_ahead;
use super::spool::{MICROS_END, Place, Spool};
use super::team::{Attachment, Body, ChatId, ChatKind, PersonId, Post, Team};
use crate::archive::{Archive, Entry, Index, Reader, paths};
use crate::error::Result;
use crate::{OnProgress, reactions};

/// The files that list chats, and the kind of chat in each.
const CHAT_LISTS: [(&str, ChatKind); 4] = [
    ("channels.json", ChatKind::Public),
    ("groups.json", ChatKind::Private),
    ("dms.json", ChatKind::Direct),
    ("mpims.json", ChatKind::Group),
];
/// The subtypes of the messages that are imported.
const IMPORTED_SUBTYPES: [&str; 6] =
    ["", "bot_message", "file_share", "thread_broadcast", "me_message", "file_comment"];
/// A file in a chat's directory that has no messages.
const CANVAS: &str = "canvas_in_the_conversation.json";
const SLACKBOT: &str = "USLACKBOT";

#[derive(Default, Deserialize)]
#[serde(default)]
struct User {
    real_name: Scalar,
    id: Scalar,
    name: Scalar,
    deleted: Scalar,
    is_bot: Scalar,
    is_restricted: Scalar,
    is_ultra_restricted: Scalar,
    profile: Value,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Channel {
    id: Scalar,
    name: Scalar,
    creator: Scalar,
    is_archived: Scalar,
    members: List<Scalar>,
    topic: Value,
    purpose: Value,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Message {
    subtype: Scalar,
    ts: Scalar,
    thread_ts: Scalar,
    parent_user_id: Scalar,
    user: Scalar,
    user_profile: Option<Named>,
    username: Scalar,
    bot_profile: Option<Named>,
    bot_id: Scalar,
    text: Scalar,
    blocks: Value,
    attachments: Value,
    edited: Option<Edit>,
    reactions: List<Reaction>,
    files: List<Named>,
    file: Option<Named>,
    comment: Value,
    pinned_to: Value,
}

/// A profile or a file.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Named {
    id: Scalar,
    name: Scalar,
    real_name: Scalar,
    display_name: Scalar,
    /// The text of a mail that was sent to a channel.
    plain_text: Scalar,
    title: Scalar,
    /// Why a file is missing, among other things.
    mode: Scalar,
}

impl Named {
    /// Returns the name of a file, or else why it has none.
    fn describe_file(&self) -> &str {
        self.name.given().or(self.title.given()).unwrap_or(match &*self.mode {
            "hidden_by_limit" => "hidden by Slack's free plan",
            "tombstone" => "deleted",
            _ => Attachment::NO_NAME,
        })
    }
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Edit {
    ts: Scalar,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Reaction {
    name: Scalar,
    users: List<Scalar>,
    /// The number of people who have reacted, of whom `users` may list only the first.
    count: Scalar,
}

/// The day files of the export, by the name of their directory.
type Days<'a> = BTreeMap<&'a str, Vec<(&'a str, &'a Entry)>>;

/// Reads the whole export into `team` and `spool`.
pub(super) fn read(
    archive: &mut Archive,
    team: &mut Team,
    spool: &mut Spool,
    on_progress: OnProgress<'_>,
) -> Result<()> {
    team.has_ids = true;
    read_list(archive, "users.json", |user| add_user(team, &user))?;
    // Most exports do not list Slackbot.
    let slackbot = team.person(SLACKBOT);
    let slackbot = &mut team.people[slackbot];
    (slackbot.name, slackbot.is_bot, slackbot.is_active) = ("slackbot".to_owned(), true, false);
    let mut chats = Vec::new();
    for (file, kind) in CHAT_LISTS {
        read_list(archive, file, |channel: Channel| {
            chats.push((add_chat(team, &channel, kind), channel.name, channel.id))
        })?;
    }

    let Archive { index, reader } = archive;
    let mut days = Days::new();
    for (path, entry) in index.below("") {
        match path.split_once('/') {
            Some((_, CANVAS)) => team.leave_out("canvas", count_items(reader, path, entry)),
            Some((directory, name)) if name.ends_with(".json") && !name.contains('/') => {
                days.entry(directory).or_default().push((path, entry));
            }
            Some((directory, name)) if directory == "__uploads" || name.starts_with("attachments/") => {}
            _ if paths::split(path).1.starts_with('.') => {}
            Some(_) => team.leave_out("unknown-file", 1),
            None if path == "users.json" || CHAT_LISTS.iter().any(|(list, _)| *list == path) => {}
            None => team.leave_out(path, count_items(reader, path, entry)),
        }
    }
    let total = days.values().flatten().map(|(_, entry)| entry.bytes).fold(0, u64::saturating_add);
    let with_days = chats.into_iter().filter_map(|(chat, name, id)| {
        let candidates = [paths::normalize(&name), id.0, paths::from_cp437(name.as_bytes())];
        Some((chat, candidates.iter().find_map(|name| days.remove_entry(name.as_str()))?))
    });
    read_ahead(
        |messages| {
            let mut done = 0;
            for (chat, (directory, files)) in with_days {
                for (path, entry) in files {
                    let mut items = Items::new(reader.open(path, entry)?, path)?;
                    while items.next_item()? {
                        messages
                            .push((chat, directory, items.parse()?, done + items.bytes_read), items.item_bytes())?;
                    }
                    done += entry.bytes;
                }
            }
            Ok(())
        },
        |(chat, directory, message, done)| {
            on_progress(done, total);
            ChatReader { index, team, spool, chat, directory }.add(message)
        },
    )?;
    for (directory, files) in days {
        let mut messages = 0;
        for (path, entry) in files {
            let mut items = Items::new(reader.open(path, entry)?, path)?;
            let is_day = items.is_list()?;
            messages += u64::from(!is_day);
            while is_day && items.next_item()? {
                items.parse::<IgnoredAny>()?;
                messages += 1;
            }
        }
        team.leave_out(directory, messages);
    }
    Ok(())
}

/// Counts the items in a file that is not imported. Anything but a readable JSON list counts as one.
fn count_items(reader: &mut Reader, path: &str, entry: &Entry) -> u64 {
    let mut count = || -> Result<u64> {
        let mut items = Items::new(reader.open(path, entry)?, path)?;
        let mut count = 0;
        while items.next_item()? {
            count += 1;
        }
        Ok(count)
    };
    count().unwrap_or(1)
}

/// Passes each item of a list to `add`. A missing file is an empty list.
fn read_list<T: DeserializeOwned>(archive: &mut Archive, file: &str, mut add: impl FnMut(T)) -> Result<()> {
    let Some(entry) = archive.index.get(file) else { return Ok(()) };
    let mut items = Items::new(archive.reader.open(file, entry)?, file)?;
    while items.next_item()? {
        add(items.parse()?);
    }
    Ok(())
}

fn add_user(team: &mut Team, user: &User) {
    let Some(key) = user.id.given().or(user.name.given()) else { return team.leave_out("user-without-id", 1) };
    let person = team.list_person(key);
    person.name = user.name.0.clone();
    person.mail = user.profile["email"].as_str().unwrap_or_default().to_owned();
    let names = [user.profile["real_name"].as_str(), user.real_name.given(), user.profile["display_name"].as_str()];
    person.display_name = names.into_iter().flatten().find_map(chat::DisplayName::from_foreign);
    person.is_bot = user.is_bot.is_set();
    let is_guest = user.is_restricted.is_set() || user.is_ultra_restricted.is_set();
    person.is_active = !person.is_bot && !is_guest && !user.deleted.is_set();
}

fn add_chat(team: &mut Team, channel: &Channel, kind: ChatKind) -> ChatId {
    let members = channel.members.iter().filter_map(Scalar::given);
    let creator = channel.creator.given().map(|key| team.person(key));
    let id = if matches!(kind, ChatKind::Direct | ChatKind::Group) {
        team.conversation(members, kind == ChatKind::Group)
    } else {
        let members = members.map(|key| team.person(key)).collect();
        let id = team.channel(channel.id.given().unwrap_or(&channel.name));
        let text_of = |field: &Value| field["value"].as_str().or(field.as_str()).unwrap_or_default().to_owned();
        let text = team.choose_topic(&text_of(&channel.topic), &text_of(&channel.purpose));
        let chat = &mut team.chats[id];
        chat.kind = kind;
        chat.name = channel.name.given().unwrap_or(&channel.id).to_owned();
        chat.topic = Body::Slack { text, rich: None, is_action: false };
        chat.members = members;
        chat.is_listed = true;
        team.archived.extend(channel.is_archived.is_set().then_some(id));
        id
    };
    team.chats[id].admins.extend(creator);
    id
}

/// Adds the messages of one chat to the spool.
struct ChatReader<'a> {
    index: &'a Index,
    team: &'a mut Team,
    spool: &'a mut Spool,
    chat: ChatId,
    directory: &'a str,
}

impl ChatReader<'_> {
    fn add(&mut self, mut message: Message) -> Result<()> {
        // The files and reactions that are left out count only if their message is imported.
        let totals = std::mem::take(&mut self.team.left_out);
        let converted = self.convert(&mut message);
        let left_out = std::mem::replace(&mut self.team.left_out, totals);
        match converted {
            Err(why) => self.team.leave_out(why.unwrap_or(&message.subtype), 1),
            Ok((place, post)) if self.spool.add(place, &post)? => {
                self.team.count_post(self.chat, &post);
                for (what, count) in left_out {
                    self.team.leave_out(&what, count);
                }
            }
            // Slack repeats a reply that was also sent to the channel.
            Ok(_) => {}
        }
        Ok(())
    }

    /// Converts a message, or returns under which name it is left out. `None` stands for its subtype.
    fn convert(&mut self, message: &mut Message) -> std::result::Result<(Place, Post), Option<&'static str>> {
        if &*message.subtype == "tombstone" {
            self.team.deleted_roots.extend(micros_of(&message.ts).map(|micros| (self.chat, micros)));
        }
        if !IMPORTED_SUBTYPES.contains(&&*message.subtype) {
            return Err(None);
        }
        if &*message.subtype == "file_comment" {
            let field = |name: &str| Scalar(message.comment[name].as_str().unwrap_or_default().to_owned());
            message.user = field("user");
            message.text = field("comment");
            // This is the file that the comment is about.
            message.file = None;
        }
        let micros = micros_of(&message.ts).ok_or(Some("message-without-time"))?;
        let author = self.author(message).ok_or(Some("message-without-author"))?;
        let is_from_bot =
            &*message.subtype == "bot_message" || message.bot_id.is_set() || self.team.people[author].is_bot;
        let has_text = !message.text.trim().is_empty();
        let mails = message.files.iter().filter_map(|file| file.plain_text.given());
        let mails = mails.map(|text| json!({ "blocks": [{ "type": "raw_text", "text": text }] }));
        let attachments = rich::items(&message.attachments).iter().cloned().chain(mails).collect();
        let rich =
            rich::select(&message.blocks, &attachments, has_text, is_from_bot, self.team).map(|rich| rich.to_string());
        self.team.leave_out("pin", rich::items(&message.pinned_to).len() as u64);
        let text = restore_emoji(&message.text, &message.blocks);
        let mut post = Post {
            author,
            body: Body::Slack { text, rich, is_action: &*message.subtype == "me_message" },
            edited: message.edited.as_ref().map(|edit| micros_of(&edit.ts).unwrap_or(micros) / 1_000),
            ..Post::default()
        };
        for reaction in message.reactions.iter() {
            let converted = reactions::from_name(&reaction.name);
            let unnamed = reaction.count.scaled(0).unwrap_or(0).saturating_sub(reaction.users.iter().count() as u64);
            self.team.leave_out("reaction", unnamed);
            for user in reaction.users.iter() {
                self.team.react(&mut post, converted.as_ref(), user);
            }
        }
        let only_file = message.file.iter().filter(|_| message.files.iter().next().is_none());
        for file in message.files.iter().chain(only_file) {
            post.files.push(self.attachment(file, file.name.given().is_none()));
        }
        let forwarded =
            rich::items(&message.attachments).iter().flat_map(|attachment| rich::items(&attachment["files"]));
        for file in forwarded {
            let file = serde_json::from_str(&file.to_string()).unwrap_or_default();
            post.files.push(self.attachment(&file, true));
        }
        let parent = micros_of(&message.thread_ts).filter(|parent| *parent != micros);
        if &*message.subtype == "thread_broadcast" {
            self.team.broadcasts.insert((self.chat, micros));
        }
        let parent_author = message.parent_user_id.given().and_then(|key| self.team.find_person(key));
        Ok((Place { chat: self.chat, key: micros, parent, parent_author, micros, rank: 0 }, post))
    }

    fn author(&mut self, message: &Message) -> Option<PersonId> {
        let name_of = |profile: &'_ Option<Named>| profile.as_ref()?.name.given().map(str::to_owned);
        let (id, name) = match message.user.given() {
            Some(user) => (self.team.person(user), name_of(&message.user_profile)),
            None => {
                let name = message.username.given().map(str::to_owned).or_else(|| name_of(&message.bot_profile));
                let name = name.or_else(|| message.bot_id.given().map(str::to_owned))?;
                (self.team.bot(&name), None)
            }
        };
        let person = &mut self.team.people[id];
        if person.name.is_empty() {
            person.name = name.unwrap_or_default();
        }
        if let Some(profile) = message.user_profile.as_ref().filter(|_| person.display_name.is_none()) {
            let names = [&*profile.real_name, &*profile.display_name];
            person.display_name = names.into_iter().find_map(chat::DisplayName::from_foreign);
        }
        Some(id)
    }

    fn attachment(&self, file: &Named, was_dropped: bool) -> Attachment {
        Attachment { name: file.describe_file().to_owned(), found: self.find(file), was_dropped }
    }

    /// Finds a file where the tool slackdump puts it. The tool changes characters in the name that some file systems refuse.
    fn find(&self, file: &Named) -> Option<(String, u64)> {
        let id = file.id.given()?;
        let prefixes = [format!("__uploads/{id}/"), format!("{}/attachments/{id}-", self.directory)];
        let exact = prefixes.iter().map(|prefix| paths::normalize(&format!("{prefix}{}", &*file.name)));
        let mut exact = exact.filter_map(|path| self.index.get(&path).map(|entry| (path, entry.bytes)));
        let mut renamed = prefixes.iter().flat_map(|prefix| self.index.below(prefix));
        let is_visible = |(path, _): &(&str, &Entry)| !paths::split(path).1.starts_with('.');
        exact.next().or_else(|| renamed.find(is_visible).map(|(path, entry)| (path.to_owned(), entry.bytes)))
    }
}

/// Reads a Slack timestamp, which is in Unix seconds with six decimals, as microseconds.
fn micros_of(timestamp: &Scalar) -> Option<u64> {
    timestamp.scaled(6).filter(|micros| *micros < MICROS_END)
}
