//! Reads a Mattermost bulk export, which has one JSON object in each line. Plainsong's own export adds fields named `plainsong`, with the
//! values that the format cannot express.

pub(super) mod markup;

use std::collections::{BTreeMap, BTreeSet};

use plainsong_server::http::posts::slack::message_text;
use serde::Deserialize;
use serde_json::Value;

use super::json::{Items, List, Scalar};
use super::names::loses_characters;
use super::read_ahead::{Output, read_ahead};
use super::slack::rich;
use super::spool::{MICROS_END, Place, Spool};
use super::team::{Attachment, Body, ChatId, ChatKind, PersonId, Post, Team};
use crate::archive::{Archive, Index, NO_EXPORT, paths};
use crate::error::{MigrationError, Result};
use crate::{OnProgress, reactions};

/// The keys that this reader gives to posts begin here, above the ids in Plainsong's own export.
const FIRST_KEY: u64 = 1 << 62;
/// The team in Plainsong's own export.
const OWN_TEAM: &str = "plainsong";
/// The lengths of the random names that Mattermost gives a channel if it cannot derive one from the title.
const RANDOM_NAME_BYTES: [usize; 2] = [26, 32];

/// A line, of which only the kind is read.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Head {
    r#type: Scalar,
}

/// A line of one of the kinds that are imported. It has the one field that its `type` names.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Line {
    version: Scalar,
    team: Option<Named>,
    channel: Option<Channel>,
    user: Option<User>,
    bot: Option<User>,
    direct_channel: Option<DirectChannel>,
    post: Option<Message>,
    direct_post: Option<Message>,
}

/// The true values where Plainsong's own export has written substitutes.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Own {
    id: Scalar,
    name: Scalar,
    owner: Scalar,
    display_name: Scalar,
    text: Scalar,
    replies_to: Scalar,
    reaction: Scalar,
    bot: Scalar,
}

/// A team, or a user's membership in a team or a channel.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Named {
    name: Scalar,
    roles: Scalar,
    channels: List<Named>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Channel {
    team: Scalar,
    name: Scalar,
    display_name: Scalar,
    r#type: Scalar,
    header: Scalar,
    purpose: Scalar,
    /// When the channel was archived, or 0.
    deleted_at: Scalar,
    plainsong: Own,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct User {
    username: Scalar,
    email: Scalar,
    first_name: Scalar,
    last_name: Scalar,
    nickname: Scalar,
    /// The name by which a bot is shown.
    display_name: Scalar,
    roles: Scalar,
    delete_at: Scalar,
    teams: List<Named>,
    plainsong: Own,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct DirectChannel {
    /// Each is an object with a `username`.
    participants: List<Value>,
    members: List<Scalar>,
    header: Scalar,
}

/// A post, a direct post, or a reply to either.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Message {
    team: Scalar,
    channel: Scalar,
    channel_members: List<Scalar>,
    user: Scalar,
    r#type: Scalar,
    message: Scalar,
    props: Value,
    create_at: Scalar,
    edit_at: Scalar,
    is_pinned: Scalar,
    reactions: List<Reaction>,
    replies: List<Message>,
    attachments: List<File>,
    plainsong: Option<Box<Own>>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Reaction {
    user: Scalar,
    emoji_name: Scalar,
    plainsong: Option<Box<Own>>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct File {
    path: Scalar,
    plainsong: Own,
}

/// Reads the JSONL file of the export into `team` and `spool`.
pub(super) fn read(
    archive: &mut Archive,
    file: &str,
    team: &mut Team,
    spool: &mut Spool,
    on_progress: OnProgress<'_>,
) -> Result<()> {
    let Archive { index, reader } = archive;
    let entry = index.get(file).expect("the archive has found this file");
    let mut lines = LineReader { index, team, spool, teams: BTreeSet::new(), channel_teams: BTreeMap::new(), posts: 0 };
    read_ahead(
        |output| parse_lines(Items::new(reader.open(file, entry)?, file)?, output),
        |ParsedLine { kind, line, number, bytes_read }| {
            on_progress(bytes_read, entry.bytes);
            let Some(line) = line else {
                lines.team.leave_out(kind.given().unwrap_or("line-without-type"), 1);
                return Ok(());
            };
            if !lines.add(&kind, line)? {
                let what = format!("this line of the type {0} has no field {0}", &*kind);
                return Err(MigrationError::at_line(file, number, what));
            }
            Ok(())
        },
    )?;
    lines.separate_teams();
    Ok(())
}

struct ParsedLine {
    kind: Scalar,
    /// `None` if this kind is not imported.
    line: Option<Line>,
    number: u64,
    /// The bytes of the file up to its end.
    bytes_read: u64,
}

/// Checks the version in the first line, and parses the others.
fn parse_lines(mut items: Items<'_>, output: &mut Output<ParsedLine>) -> Result<()> {
    if items.peek_past_space()? != Some(b'{') || !items.next_line()? {
        return Err(items.error(NO_EXPORT));
    }
    if !items.parse::<Head>().is_ok_and(|head| &*head.r#type == "version") {
        return Err(items.error(NO_EXPORT));
    }
    if &*items.parse::<Line>()?.version != "1" {
        return Err(items.error("only version 1 of Mattermost's bulk format can be read"));
    }
    while items.next_line()? {
        let kind = items.parse::<Head>()?.r#type;
        let is_imported = ["team", "channel", "user", "bot", "direct_channel", "post", "direct_post"].contains(&&*kind);
        let line = is_imported.then(|| items.parse()).transpose()?;
        let parsed = ParsedLine { kind, line, number: items.item_line, bytes_read: items.bytes_read };
        output.push(parsed, items.item_bytes())?;
    }
    Ok(())
}

struct LineReader<'a> {
    index: &'a Index,
    team: &'a mut Team,
    spool: &'a mut Spool,
    /// The names of the export's teams.
    teams: BTreeSet<String>,
    /// The team of each channel.
    channel_teams: BTreeMap<ChatId, String>,
    /// The number of posts and replies so far.
    posts: u64,
}

impl LineReader<'_> {
    /// Adds a line of this kind. Returns `false` if it lacks the field for its kind.
    fn add(&mut self, kind: &str, line: Line) -> Result<bool> {
        match (kind, line) {
            ("team", Line { team: Some(team), .. }) => drop(self.teams.insert(team.name.0)),
            ("channel", Line { channel: Some(channel), .. }) => self.add_channel(channel),
            ("user", Line { user: Some(user), .. }) => self.add_user(&user, false),
            ("bot", Line { bot: Some(bot), .. }) => self.add_user(&bot, true),
            ("direct_channel", Line { direct_channel: Some(channel), .. }) => self.add_direct_channel(channel),
            ("post", Line { post: Some(post), .. }) => {
                let chat = self.channel(&post.team, &post.channel);
                self.add_thread(chat, &post)?;
            }
            ("direct_post", Line { direct_post: Some(post), .. }) => {
                let chat = self.team.conversation(post.channel_members.iter().filter_map(Scalar::given), false);
                self.add_thread(chat, &post)?;
            }
            _ => return Ok(false),
        }
        Ok(true)
    }

    fn channel(&mut self, team: &str, name: &str) -> ChatId {
        let id = self.team.channel(&format!("{team}/{name}"));
        self.channel_teams.entry(id).or_insert_with(|| {
            self.team.chats[id].name = name.to_owned();
            team.to_owned()
        });
        id
    }

    fn add_channel(&mut self, channel: Channel) {
        let id = self.channel(&channel.team, &channel.name);
        let mut topic = self.team.choose_topic(&channel.header, &channel.purpose);
        let title = channel.display_name.trim();
        if &*channel.team != OWN_TEAM && !title.is_empty() && letters(title) != letters(&channel.name) {
            if is_better_name(title, &channel.name) {
                self.team.chats[id].name = title.to_owned();
                self.team.chats[id].slug = Some(channel.name.0);
            } else {
                topic = if topic.is_empty() { title.to_owned() } else { format!("{title}: {topic}") };
            }
        }
        let topic = self.body(id, topic);
        self.teams.insert(channel.team.0);
        let own = channel.plainsong;
        let owner = own.owner.given().map(|owner| self.team.person(owner));
        let chat = &mut self.team.chats[id];
        chat.kind = if &*channel.r#type == "O" { ChatKind::Public } else { ChatKind::Private };
        chat.topic = match own.text.given() {
            Some(topic) => Body::Exact(topic.to_owned()),
            None => topic,
        };
        if let Some(name) = own.name.given() {
            chat.name = name.strip_prefix('#').unwrap_or(name).to_owned();
        }
        chat.owner = owner;
        chat.is_listed = true;
        if channel.deleted_at.scaled(0).is_some_and(|time| time > 0) {
            self.team.archived.insert(id);
        }
    }

    fn add_user(&mut self, user: &User, is_bot: bool) {
        let Some(key) = user.username.given() else { return self.team.leave_out("user-without-id", 1) };
        let person = self.team.list_person(key);
        person.name = user.plainsong.name.0.clone();
        person.mail = user.email.0.clone();
        let full_name = format!("{} {}", user.first_name.0, user.last_name.0);
        let names = [&user.plainsong.display_name.0, &full_name, &user.display_name.0, &user.nickname.0];
        person.display_name = names.into_iter().find_map(|name| chat::DisplayName::from_foreign(name));
        person.is_bot |= is_bot;
        // Removing somebody from a team leaves the user in the export.
        let was_removed = !self.teams.is_empty() && user.teams.iter().next().is_none();
        person.is_active =
            !person.is_bot && !was_removed && !user.delete_at.is_set() && !has_role(&user.roles, "system_guest");
        // Plainsong's own export says by itself whether a bot is suspended.
        person.is_bot |= user.plainsong.bot.is_set();
        let id = self.team.person(key);
        for team in user.teams.iter() {
            for membership in team.channels.iter() {
                let chat = self.channel(&team.name, &membership.name);
                self.team.chats[chat].members.push(id);
                if has_role(&membership.roles, "channel_admin") {
                    self.team.chats[chat].admins.push(id);
                }
            }
        }
    }

    fn add_direct_channel(&mut self, channel: DirectChannel) {
        let participants = channel.participants.iter().filter_map(|it| it["username"].as_str().or(it.as_str()));
        let members = participants.chain(channel.members.iter().filter_map(Scalar::given));
        let chat = self.team.conversation(members, false);
        if let Some(header) = channel.header.given() {
            self.team.leave_out("topic", u64::from(self.team.chats[chat].kind == ChatKind::Direct));
            self.team.chats[chat].topic = self.body(chat, header.to_owned());
        }
    }

    fn add_thread(&mut self, chat: ChatId, first: &Message) -> Result<()> {
        let key = self.add_message(chat, first, None)?;
        for reply in first.replies.iter() {
            self.add_message(chat, reply, Some(key))?;
            self.team.leave_out("nested-reply", reply.replies.iter().count() as u64);
        }
        Ok(())
    }

    /// Adds a post or a reply to the spool, unless it is left out. Returns its key.
    fn add_message(&mut self, chat: ChatId, message: &Message, parent: Option<u64>) -> Result<u64> {
        self.posts += 1;
        let own = message.plainsong.as_deref();
        let own_id = own.and_then(|own| own.id.scaled(0));
        let key = own_id.unwrap_or(FIRST_KEY + self.posts);
        match (micros_of(&message.create_at), message.user.given()) {
            _ if message.r#type.starts_with("system_") => self.team.leave_out(&message.r#type, 1),
            (None, _) => self.team.leave_out("message-without-time", 1),
            (_, None) => self.team.leave_out("message-without-author", 1),
            (Some(micros), Some(author)) => {
                let parent = own.and_then(|own| own.replies_to.scaled(0)).or(parent);
                let post = self.convert(chat, message, author);
                let place = Place { chat, key, parent, parent_author: None, micros, rank: own_id.unwrap_or(0) };
                if self.spool.add(place, &post)? {
                    self.team.count_post(chat, &post);
                }
            }
        }
        Ok(key)
    }

    fn body(&self, chat: ChatId, text: String) -> Body {
        let only_team = self.teams.first().filter(|_| self.teams.len() == 1);
        let team = self.channel_teams.get(&chat).or(only_team).cloned().unwrap_or_default();
        Body::Mattermost { text, is_own: team == OWN_TEAM, team }
    }

    /// Returns the webhook that has written a post, which the export attributes to `user`.
    fn webhook(&mut self, props: &Value, user: PersonId) -> Option<PersonId> {
        if props["from_webhook"] != "true" && props["from_webhook"] != true {
            return None;
        }
        let name = props["override_username"].as_str().filter(|name| !name.trim().is_empty());
        let user = &self.team.people[user];
        if user.is_bot && name.is_none_or(|name| name == user.key) {
            return None;
        }
        Some(self.team.bot(name.unwrap_or("webhook")))
    }

    fn convert(&mut self, chat: ChatId, message: &Message, user: &str) -> Post {
        let body = match message.plainsong.as_ref().and_then(|own| own.text.given()) {
            Some(text) => Body::Exact(text.to_owned()),
            None => {
                let attachments = rich::select(&Value::Null, &message.props["attachments"], false, true, self.team);
                let attachments = attachments.as_ref().and_then(message_text);
                let texts: Vec<&str> = message.message.given().into_iter().chain(attachments.as_deref()).collect();
                self.body(chat, texts.join("\n"))
            }
        };
        self.team.leave_out("pin", u64::from(message.is_pinned.is_set()));
        self.team.leave_out("card", u64::from(message.props["card"].is_string()));
        if !["", "me", "slack_attachment"].contains(&&*message.r#type) {
            self.team.leave_out(&format!("props:{}", &*message.r#type), 1);
        }
        let user = self.team.person(user);
        let webhook = self.webhook(&message.props, user);
        let mut post = Post {
            author: webhook.unwrap_or(user),
            webhook_owner: webhook.map(|_| user),
            body,
            edited: micros_of(&message.edit_at).filter(|micros| *micros > 0).map(|micros| micros / 1_000),
            is_own: message.plainsong.is_some(),
            ..Post::default()
        };
        for reaction in message.reactions.iter() {
            let own = reaction.plainsong.as_ref().and_then(|own| chat::Reaction::new(&own.reaction).ok());
            let converted = own.or_else(|| reactions::from_name(&reaction.emoji_name));
            self.team.react(&mut post, converted.as_ref(), &reaction.user);
        }
        for file in message.attachments.iter() {
            let path = paths::normalize(&file.path);
            match file.plainsong.name.given().unwrap_or(paths::split(&path).1) {
                "" => {
                    post.files.push(Attachment { name: Attachment::NO_NAME.to_owned(), found: None, was_dropped: true })
                }
                name => {
                    post.files.push(Attachment { name: name.to_owned(), found: self.find(&path), was_dropped: false })
                }
            }
        }
        post
    }

    /// Finds a file under `data/`. Some tools include that directory in the path.
    fn find(&self, path: &str) -> Option<(String, u64)> {
        let as_given = Some(path.to_owned()).filter(|path| path.starts_with("data/"));
        let mut candidates = [format!("data/{path}")].into_iter().chain(as_given);
        candidates.find_map(|path| self.index.get(&path).map(|entry| (path, entry.bytes)))
    }

    /// If there are several teams, prefixes each channel with its team, and closes it to the others.
    fn separate_teams(self) {
        if self.teams.len() > 1 {
            for (id, team) in self.channel_teams {
                let chat = &mut self.team.chats[id];
                chat.name = format!("{team}-{}", chat.name);
                chat.slug = chat.slug.take().map(|slug| format!("{team}-{slug}"));
                chat.kind = ChatKind::Private;
            }
        }
    }
}

fn letters(text: &str) -> String {
    text.chars().filter(|char| char.is_alphanumeric()).collect::<String>().to_lowercase()
}

/// Returns whether a room can have the whole of `title` as its name, and Mattermost could not derive `slug` from it.
fn is_better_name(title: &str, slug: &str) -> bool {
    let is_random = RANDOM_NAME_BYTES.contains(&slug.len()) && slug.bytes().all(|byte| byte.is_ascii_alphanumeric());
    let fits = title.len() < chat::limits::NAME_BYTES_MAX && !loses_characters("#", title);
    fits && !letters(title).is_empty() && (is_random || !letters(title).is_ascii())
}

fn has_role(roles: &str, role: &str) -> bool {
    roles.split_whitespace().any(|one| one == role)
}

/// Reads a time in Unix milliseconds as microseconds.
fn micros_of(time: &Scalar) -> Option<u64> {
    time.scaled(3).filter(|micros| *micros < MICROS_END)
}
