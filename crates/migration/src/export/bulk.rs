//! Writes the lines of Mattermost's bulk format. Where the format cannot express a value, a substitute stands in its place, and the true
//! value in a field named `plainsong`.

use std::collections::BTreeMap;
use std::io::Write;

use chat::{
    AccountId, ActivityRecord, Choice, Envelope, Fact, FileHash, FileName, Level, Message, MessageId, Millis, Picture,
    Profile, Room, Status, Storage, picture_parts,
};
use plainsong_server::text::{LINE_SEPARATOR, one_line};
use serde_json::{Map, Value, json};

use super::incidents::{describe_event, with_archive};
use super::names::mail_address;
use super::survey::{Survey, parties};
use crate::archive::paths;
use crate::error::{MigrationError, Result};
use crate::{OnProgress, reactions};

/// The name of the export's only team.
const TEAM: &str = "plainsong";
/// The replies of a thread that follow this many bytes become posts of their own, because importers limit the length of a line.
const THREAD_BYTES_MAX: usize = 4 << 20;
/// The most characters that Mattermost accepts in a first or last name.
const NAME_PART_CHARS_MAX: usize = 64;
/// The most characters that Mattermost accepts in a message.
const TEXT_CHARS_MAX: usize = 16_383;

/// What a [`BulkWriter`] has written.
#[derive(Default)]
pub(super) struct Written {
    /// The attached files, by their paths below `data/`.
    pub files: BTreeMap<String, FileHash>,
    /// The accounts that have a picture, by its path below `data/`.
    pub pictures: BTreeMap<String, AccountId>,
    pub bytes: u64,
    /// The number of texts that were longer than [`TEXT_CHARS_MAX`].
    pub cut_texts: u64,
}

/// Writes the JSONL file of an export.
pub(super) struct BulkWriter<'a, S> {
    survey: &'a Survey<'a, S>,
    out: &'a mut dyn Write,
    /// The time of the export.
    now: Millis,
    written: Written,
}

impl<'a, S: Storage> BulkWriter<'a, S>
where
    MigrationError: From<S::Error>,
{
    pub fn new(survey: &'a Survey<'a, S>, now: Millis, out: &'a mut dyn Write) -> Self {
        Self { survey, out, now, written: Written::default() }
    }

    /// Writes all lines, in the order that Mattermost requires. `on_progress` counts messages.
    pub fn write_all(mut self, on_progress: OnProgress<'_>) -> Result<Written> {
        let survey = self.survey;
        self.write_line("version", &json!(1))?;
        self.write_line("team", &json!({ "name": TEAM, "display_name": "Plainsong", "type": "I" }))?;
        self.write_channels()?;
        self.write_users()?;
        let mut done = 0;
        for is_direct in [false, true] {
            for chat in survey.direct_chats.iter().filter(|_| is_direct) {
                self.write_line("direct_channel", &json!({ "members": chat.map(|member| self.user(member)) }))?;
            }
            survey.visit_messages(|envelope, message| {
                if is_direct == survey.rooms.contains_key(&envelope.to) {
                    return Ok(());
                }
                done += 1;
                on_progress(done, survey.messages);
                match survey.thread_of(envelope.id)? {
                    None => self.write_thread(envelope, &message),
                    Some(_) => Ok(()),
                }
            })?;
        }
        self.out.flush()?;
        Ok(self.written)
    }

    fn write_line(&mut self, kind: &str, value: &Value) -> Result<()> {
        let line = format!("{{\"type\":\"{kind}\",\"{kind}\":{value}}}\n");
        self.written.bytes += line.len() as u64;
        Ok(self.out.write_all(line.as_bytes())?)
    }

    fn user(&self, account: AccountId) -> &'a str {
        &self.survey.users[&account].name
    }

    fn write_channels(&mut self) -> Result<()> {
        for (room, exported) in self.survey.rooms.values().zip(self.survey.channels.values()) {
            let topic = room.topic.as_ref().filter(|_| self.survey.author.is_none());
            let (header, exact) = with_line_feeds(topic.map_or("", |topic| topic.as_str()));
            let mut channel = json!({
                "team": TEAM,
                "name": exported.name,
                "display_name": room.name.as_str().trim_start_matches('#'),
                "type": if room.open { "O" } else { "P" },
                "header": header,
            });
            if self.survey.state.choices_about(room.id, room.id)?.contains(&Choice::Archived) {
                // The state does not keep when that happened.
                channel["deleted_at"] = 1.into();
            }
            let owner = room.owner.filter(|owner| self.survey.includes(*owner)).map(|owner| self.user(owner));
            let name = exported.original.as_ref().map(|name| name.as_str());
            add_own(&mut channel, [("name", name.into()), ("owner", owner.into()), ("text", exact.into())]);
            self.write_line("channel", &channel)?;
        }
        Ok(())
    }

    fn write_users(&mut self) -> Result<()> {
        let Survey { state, users, existing, rooms, .. } = self.survey;
        // An import assigns names in the order of the lines, and an existing account must not lose its name to a deleted one.
        let mut ordered: Vec<_> = users.iter().collect();
        ordered.sort_by_key(|(id, _)| !existing.contains(id));
        for (id, exported) in ordered {
            let memberships = if self.survey.includes(*id) { state.rooms_of(*id, usize::MAX)? } else { Vec::new() };
            let joined = memberships.iter().filter_map(|(room, _)| rooms.get(room));
            let channels = joined.map(|room| self.membership(*id, room)).collect::<Result<Vec<_>>>()?;
            let profile = if self.survey.includes(*id) { state.profile(*id)? } else { Profile::default() };
            let roles = if profile.is_admin { "team_admin team_user" } else { "team_user" };
            // Without system roles, an existing user of this name keeps theirs. Mattermost stops rather than demote its only admin.
            let mut user = json!({
                "username": exported.name,
                "email": mail_address(&exported.name),
                "teams": [{ "name": TEAM, "roles": roles, "channels": channels }],
            });
            let account = state.name_of(*id)?.map(|name| state.account(&name)).transpose()?.flatten();
            if !existing.contains(id) || state.is_suspended(*id)? || account.is_some_and(|account| account.is_program())
            {
                user["delete_at"] = self.now.0.into();
            }
            if existing.contains(id) && self.survey.includes(*id) {
                self.add_picture_and_status(&mut user, *id)?;
            }
            let exact = profile.display_name.as_ref().and_then(|name| add_full_name(&mut user, name.as_str()));
            let name = exported.original.as_ref().map(|name| name.as_str());
            let bot = state.activity_record(*id, ActivityRecord::Bot)?.map(|_| true);
            add_own(&mut user, [("name", name.into()), ("display_name", exact.into()), ("bot", bot.into())]);
            if self.survey.includes(*id) && existing.contains(id) {
                self.add_stars_and_saved(*id, &mut user)?;
            }
            self.write_line("user", &user)?;
        }
        Ok(())
    }

    /// Adds the names of an account's starred chats, and the ids of the messages that it has saved and can still read.
    fn add_stars_and_saved(&self, account: AccountId, user: &mut Value) -> Result<()> {
        let state = self.survey.state;
        let stars = Vec::from_iter(chat::starred_chats(state, account)?.iter().map(|chat| json!(chat.as_str())));
        let later = Vec::from_iter(chat::saved_messages(state, account)?.iter().map(
            |(item, chat)| json!({ "id": item.id.0, "chat": chat.as_str(), "remind_at": item.due.map(|due| due.0) }),
        ));
        for (field, values) in [("stars", stars), ("later", later)] {
            if !values.is_empty() {
                user["plainsong"][field] = values.into();
            }
        }
        Ok(())
    }

    fn add_picture_and_status(&mut self, user: &mut Value, account: AccountId) -> Result<()> {
        let state = self.survey.state;
        if let Some(picture) = Picture::parse(&picture_parts(state, account)?.concat()) {
            let path = format!("pictures/{}.{}", account.0, picture.kind().media_type().trim_start_matches("image/"));
            user["profile_image"] = path.as_str().into();
            self.written.pictures.insert(path, account);
        }
        if let Some(Status { until, text }) = state.row::<Status>(account, &())?.filter(|it| it.is_current(self.now)) {
            user["custom_status"] = json!({ "emoji": "speech_balloon", "text": text.as_str() });
            if let Some(until) = until {
                user["custom_status"]["duration"] = "date_and_time".into();
                user["custom_status"]["expires_at"] = until.to_string().into();
            }
        }
        Ok(())
    }

    /// Returns an account's role and notification level in a room.
    fn membership(&self, account: AccountId, room: &Room) -> Result<Value> {
        let Survey { state, channels, .. } = self.survey;
        let roles = if room.owner == Some(account) { "channel_admin channel_user" } else { "channel_user" };
        let mut membership = json!({ "name": channels[&room.id].name, "roles": roles });
        // A room's choice about itself is the default for its members.
        let choices = [state.choices_about(account, room.id)?, state.choices_about(room.id, room.id)?].concat();
        let level = choices.into_iter().find_map(|choice| match choice {
            Choice::Level(Level::All) => Some("all"),
            Choice::Level(Level::Mentioned) => Some("mention"),
            Choice::Level(Level::Nothing) => Some("none"),
            _ => None,
        });
        if let Some(level) = level {
            membership["notify_props"] = json!({ "desktop": level, "mobile": level });
        }
        Ok(membership)
    }

    /// Writes a message with its replies, and the replies to those.
    fn write_thread(&mut self, envelope: Envelope, message: &Message) -> Result<()> {
        let mut post = self.post(envelope, message, None)?;
        let mut replies = self.survey.replies_to(envelope.id)?.into_iter();
        let mut nested = Vec::new();
        let mut bytes = 0;
        while bytes < THREAD_BYTES_MAX
            && let Some(id) = replies.next()
        {
            let Some((reply, message)) = self.survey.message_by_id(id)? else { continue };
            let reply = self.post(reply, &message, Some(envelope.id))?;
            bytes += reply.to_string().len();
            nested.push(reply);
        }
        if !nested.is_empty() {
            post["replies"] = nested.into();
        }
        self.write_post(envelope, post)?;
        for id in replies {
            let Some((reply, message)) = self.survey.message_by_id(id)? else { continue };
            let post = self.post(reply, &message, None)?;
            self.write_post(reply, post)?;
        }
        Ok(())
    }

    fn write_post(&mut self, envelope: Envelope, mut post: Value) -> Result<()> {
        if let Some(channel) = self.survey.channels.get(&envelope.to) {
            post["team"] = TEAM.into();
            post["channel"] = channel.name.as_str().into();
            self.write_line("post", &post)
        } else {
            post["channel_members"] = json!(parties(envelope).map(|member| self.user(member)));
            self.write_line("direct_post", &post)
        }
    }

    /// Returns the fields that posts and replies share. `nested_in` is the post whose `replies` will contain the message.
    fn post(&mut self, envelope: Envelope, message: &Message, nested_in: Option<MessageId>) -> Result<Value> {
        let (mut text, mut exact) = with_line_feeds(message.text.as_str());
        if text.chars().count() > TEXT_CHARS_MAX {
            text = text.chars().take(TEXT_CHARS_MAX - 1).chain(['…']).collect();
            exact = Some(message.text.as_str());
            self.written.cut_texts += 1;
        }
        let mut post = json!({ "user": self.user(envelope.from), "message": text, "create_at": message.time.0 });
        let facts = self.survey.state.facts(envelope.id)?;
        let mut replies_to = None;
        let (all_facts, mut events) = with_archive(self.survey.state, envelope.id, &facts)?;
        for fact in &all_facts {
            match fact {
                Fact::Replied(original) if Some(*original) != nested_in => replies_to = Some(original.0),
                Fact::Edited(time) => post["edit_at"] = time.0.into(),
                Fact::File(file) => post["attachments"] = json!([self.attachment(file.hash, &file.name)]),
                Fact::Pinned { .. } => post["is_pinned"] = true.into(),
                Fact::Incident { what, by, time, result, .. } => {
                    let who = self.survey.state.paged_name(*by)?.filter(|_| self.survey.includes(*by));
                    events.extend(who.map(|who| describe_event(*what, who.as_str(), *time, *result)));
                }
                Fact::Replied(_)
                | Fact::Broadcast
                | Fact::Mentioned(_)
                | Fact::MentionedAsMember(_)
                | Fact::OnCall { .. }
                | Fact::Reacted { .. } => {}
            }
        }
        let mut exact = exact.map(str::to_owned);
        if !events.is_empty() {
            // Mattermost shows an attachment below the message. An import creates no incidents, so it gets the events as text.
            let events = events.join("\n");
            exact = Some(format!("{}{LINE_SEPARATOR}{}", message.text, one_line(&events)));
            post["props"] = json!({ "attachments": [{ "text": events }] });
        }
        let mut all = Vec::new();
        for (reaction, accounts) in facts.reactions() {
            let (name, is_exact) = reactions::to_name(reaction);
            for account in accounts.filter(|account| self.survey.includes(*account)) {
                let mut one = json!({ "user": self.user(account), "emoji_name": name, "create_at": message.time.0 });
                add_own(&mut one, [("reaction", (!is_exact).then_some(reaction.as_str()).into())]);
                all.push(one);
            }
        }
        if !all.is_empty() {
            post["reactions"] = all.into();
        }
        // The id also orders messages of equal times, which the nesting of replies would mix up.
        add_own(&mut post, [("id", envelope.id.0.into()), ("replies_to", replies_to.into()), ("text", exact.into())]);
        Ok(post)
    }

    fn attachment(&mut self, hash: FileHash, name: &FileName) -> Value {
        let mut safe = paths::normalize(&name.as_str().replace('\\', "_"));
        if paths::is_macos_metadata(&safe) {
            safe.insert(0, 'x');
        }
        let path = format!("{hash}/{safe}");
        let mut attachment = json!({ "path": path });
        add_own(&mut attachment, [("name", (safe != name.as_str()).then_some(name.as_str()).into())]);
        self.written.files.insert(path, hash);
        attachment
    }
}

/// Returns a text with ordinary line feeds. Also returns the text itself if an import would not restore it exactly from that.
fn with_line_feeds(text: &str) -> (String, Option<&str>) {
    let plain = text.replace(LINE_SEPARATOR, "\n");
    let is_restored = one_line(&plain) == text;
    (plain, (!is_restored).then_some(text))
}

/// Adds the field `plainsong` with those of these values that are not null, if there are any.
fn add_own<const COUNT: usize>(object: &mut Value, fields: [(&str, Value); COUNT]) {
    let given = fields.into_iter().filter(|(_, value)| !value.is_null());
    let own: Map<String, Value> = given.map(|(field, value)| (field.to_owned(), value)).collect();
    if !own.is_empty() {
        object["plainsong"] = own.into();
    }
}

/// Writes a display name into a user's `first_name` and `last_name`. Returns it if it had to be cut to fit them.
fn add_full_name<'n>(user: &mut Value, display_name: &'n str) -> Option<&'n str> {
    let (first, last) = display_name.rsplit_once(' ').unwrap_or((display_name, ""));
    let mut is_cut = false;
    for (field, part) in [("first_name", first), ("last_name", last)] {
        let kept: String = part.chars().take(NAME_PART_CHARS_MAX).collect();
        is_cut |= kept.len() < part.len();
        user[field] = kept.into();
    }
    is_cut.then_some(display_name)
}
