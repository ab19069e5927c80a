//! What an export says about people, chats and messages, in a form that is the same for Slack and Mattermost.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use chat::limits::REACTIONS_MAX;
use chat::{DisplayName, ImportOrigin, Reaction};
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

/// A position in [`Team::people`].
pub(super) type PersonId = usize;
/// A position in [`Team::chats`].
pub(super) type ChatId = usize;

/// What becomes an account or a room.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum Party {
    Person(PersonId),
    Chat(ChatId),
}

/// The people and chats of an export. Its messages are in the spool.
#[derive(Default, Serialize)]
pub(super) struct Team {
    pub people: Vec<Person>,
    pub chats: Vec<Chat>,
    /// Whether the keys of people and channels are ids that never change, and the key of a message is its time, as in Slack.
    pub has_ids: bool,
    /// The people whom the export lists as users or bots, in its order.
    pub listed: Vec<PersonId>,
    /// The archived channels. Like the next field, they are not hashed, so that an import of release 0.7.0 can be continued.
    #[serde(skip)]
    pub archived: BTreeSet<ChatId>,
    /// The replies that were also sent to their channel, each with its time in microseconds.
    #[serde(skip)]
    pub broadcasts: BTreeSet<(ChatId, u64)>,
    /// The deleted messages whose replies remain, each with its time in microseconds.
    #[serde(skip)]
    pub deleted_roots: BTreeSet<(ChatId, u64)>,
    /// How many things of each kind are not imported.
    #[serde(skip)]
    pub left_out: BTreeMap<String, u64>,
    #[serde(skip)]
    person_ids: HashMap<String, PersonId>,
    #[serde(skip)]
    chat_ids: HashMap<String, ChatId>,
}

/// A user or a bot that the export lists or refers to.
#[derive(Default, Serialize)]
pub(super) struct Person {
    /// What the export calls this person in references: an id, or a user name.
    pub key: String,
    /// The name from which the account's is derived, or empty if the export has none besides the key.
    pub name: String,
    pub mail: String,
    /// The name by which the person is shown. It is not part of the import's id, so an export that was imported without display
    /// names is recognized, and not imported twice.
    #[serde(skip)]
    pub display_name: Option<DisplayName>,
    pub is_listed: bool,
    pub is_bot: bool,
    /// Whether the account is not suspended.
    pub is_active: bool,
    /// Whether a message refers to this person, as its author, its recipient or in a reaction.
    pub appears: bool,
}

impl Person {
    /// Returns whether this person needs an account name: the export lists them as a user, or they have written, received or reacted to a
    /// message.
    pub fn is_known(&self) -> bool {
        self.is_listed || self.appears
    }
}

/// A channel, a direct chat or a group chat.
#[derive(Default, Serialize)]
pub(super) struct Chat {
    pub kind: ChatKind,
    /// What the export calls a channel in references.
    pub key: String,
    /// A channel's name, without `#`.
    pub name: String,
    /// The name in the address of a Mattermost channel, if `name` is its title instead.
    pub slug: Option<String>,
    pub topic: Body,
    /// The members, in the order of the export.
    pub members: Vec<PersonId>,
    /// The channel's creator or admins.
    pub admins: Vec<PersonId>,
    /// The owner, if the export is Plainsong's own.
    pub owner: Option<PersonId>,
    /// Whether the export defines this channel, and does not only refer to it.
    pub is_listed: bool,
    /// The number of its messages in the spool.
    pub messages: u64,
}

#[derive(Clone, Copy, Default, PartialEq, Eq, Serialize)]
pub(super) enum ChatKind {
    Public,
    #[default]
    Private,
    Direct,
    Group,
}

/// A message before its names are assigned and its text is converted.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct Post {
    pub author: PersonId,
    /// The user who created the Mattermost webhook that is the author.
    pub webhook_owner: Option<PersonId>,
    pub body: Body,
    /// The time of the last edit, in Unix milliseconds.
    pub edited: Option<u64>,
    /// Each reaction, with the people who have used it.
    pub reactions: Vec<(String, Vec<PersonId>)>,
    pub files: Vec<Attachment>,
    /// Whether the message comes from Plainsong's own export, so that its file stays with it however long the text is.
    pub is_own: bool,
}

/// The text of a message or a topic.
#[derive(Default, Serialize, Deserialize)]
pub(super) enum Body {
    #[default]
    Empty,
    /// A text in Mattermost's markup, which can mention the channels of `team`. `is_own` if Plainsong has exported it.
    Mattermost { text: String, team: String, is_own: bool },
    /// A text from Plainsong's own export, which normalising would change.
    Exact(String),
    /// A text in Slack's markup. `rich` is a JSON object with the `blocks` and `attachments` to convert.
    Slack { text: String, rich: Option<String>, is_action: bool },
}

/// A file that a message refers to.
#[derive(Serialize, Deserialize)]
pub(super) struct Attachment {
    pub name: String,
    /// The file's path in the export and its length, if the export contains it.
    pub found: Option<(String, u64)>,
    /// Whether releases up to 0.9.0 left no line for it. Other files are serialized as they were, so that their imports keep their ids.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub was_dropped: bool,
}

impl Attachment {
    /// What stands for the name of a file if the export gives neither that nor a reason.
    pub const NO_NAME: &str = "no name";
}

impl Post {
    /// Returns whether releases up to 0.9.0 took this post for empty, and skipped it. `text` is its converted text.
    pub fn was_skipped(&self, text: &str) -> bool {
        text.is_empty() && self.files.iter().all(|file| file.was_dropped)
    }
}

impl Team {
    pub fn parties(&self) -> impl Iterator<Item = Party> {
        (0..self.people.len()).map(Party::Person).chain((0..self.chats.len()).map(Party::Chat))
    }

    /// Returns what identifies a party in other exports of this workspace. Without ids, a mail address outlasts a user name.
    pub fn origin(&self, party: Party) -> ImportOrigin {
        let identity = match party {
            Party::Person(id) if self.has_ids || self.people[id].mail.is_empty() => {
                format!("person {}", self.people[id].key)
            }
            Party::Person(id) => format!("mail {}", self.people[id].mail.to_lowercase()),
            Party::Chat(id) => match self.chats[id].kind {
                ChatKind::Public | ChatKind::Private => format!("channel {}", self.chats[id].key),
                kind @ (ChatKind::Direct | ChatKind::Group) => {
                    let members =
                        self.chats[id].members.iter().map(|member| self.origin(Party::Person(*member)).0.to_string());
                    let members = Vec::from_iter(members.collect::<BTreeSet<_>>()).join(" ");
                    format!("{} {members}", if kind == ChatKind::Group { "group" } else { "direct" })
                }
            },
        };
        ImportOrigin(u64::from_be_bytes(*Sha256::digest(identity).first_chunk().expect("SHA-256 has 32 bytes")))
    }

    /// Returns the chat itself, or the other party of a direct chat. What a bot posts there goes to the first of the two.
    pub fn recipient(&self, chat: ChatId, sender: PersonId) -> Party {
        let Chat { kind: ChatKind::Direct, members, .. } = &self.chats[chat] else { return Party::Chat(chat) };
        Party::Person(members.iter().copied().find(|member| *member != sender).unwrap_or(sender))
    }

    /// Returns the person with this key, which is the export's user id or user name. A person who is not known yet is added.
    pub fn person(&mut self, key: &str) -> PersonId {
        if let Some(id) = self.person_ids.get(key) {
            return *id;
        }
        self.person_ids.insert(key.to_owned(), self.people.len());
        self.people.push(Person { key: key.to_owned(), ..Person::default() });
        self.people.len() - 1
    }

    /// Returns the person with this key, if the export has referred to them.
    pub fn find_person(&self, key: &str) -> Option<PersonId> {
        self.person_ids.get(key).copied()
    }

    /// Records that the export lists this person as a user, rather than merely referring to them. Returns the person, so that the caller
    /// can fill in the details.
    pub fn list_person(&mut self, key: &str) -> &mut Person {
        let id = self.person(key);
        if !std::mem::replace(&mut self.people[id].is_listed, true) {
            self.listed.push(id);
        }
        &mut self.people[id]
    }

    /// Returns the channel with this key. A channel that is not known yet is added as a private one.
    pub fn channel(&mut self, key: &str) -> ChatId {
        let id = self.chat(format!("#{key}"));
        key.clone_into(&mut self.chats[id].key);
        id
    }

    /// Returns the channel with this key, if the export has referred to it.
    pub fn find_channel(&self, key: &str) -> Option<ChatId> {
        self.chat_ids.get(&format!("#{key}")).copied()
    }

    /// Returns the chat of exactly these people, and adds it if it is new. It is a group chat if `is_group` says so or they are more than
    /// two.
    pub fn conversation<'a>(&mut self, keys: impl Iterator<Item = &'a str>, is_group: bool) -> ChatId {
        let members: Vec<PersonId> = keys.map(|key| self.person(key)).collect();
        let mut sorted = members.clone();
        sorted.sort_unstable();
        sorted.dedup();
        let is_group = is_group || sorted.len() > 2;
        let known = self.chats.len();
        let id = self.chat(format!("{is_group}{sorted:?}"));
        if id == known {
            self.chats[id].kind = if is_group { ChatKind::Group } else { ChatKind::Direct };
            self.chats[id].members = members;
        }
        id
    }

    fn chat(&mut self, key: String) -> ChatId {
        *self.chat_ids.entry(key).or_insert_with(|| {
            self.chats.push(Chat::default());
            self.chats.len() - 1
        })
    }

    /// Records for the report that `count` more things of the kind `what`, such as `reaction`, will not be imported.
    pub fn leave_out(&mut self, what: &str, count: u64) {
        if count > 0 {
            let total = self.left_out.entry(what.to_owned()).or_default();
            *total = total.saturating_add(count);
        }
    }

    /// Returns a channel's topic, or else its purpose. A purpose that is lost is counted.
    pub fn choose_topic(&mut self, topic: &str, purpose: &str) -> String {
        if topic.trim().is_empty() && !purpose.is_empty() {
            return purpose.to_owned();
        }
        self.leave_out("purpose", u64::from(!topic.contains(purpose.trim())));
        topic.to_owned()
    }

    /// Returns the bot or webhook that posts under this name, and adds it if it is new.
    pub fn bot(&mut self, name: &str) -> PersonId {
        // No user's key has a space, so a bot is never taken for a user.
        let id = self.person(&format!("bot {name}"));
        self.people[id].is_bot = true;
        self.people[id].name = name.to_owned();
        id
    }

    /// Adds one person's reaction to a message. Each person counts once for a reaction. A message keeps only its first `REACTIONS_MAX`
    /// different reactions; further ones, and `None`, are counted as left out.
    pub fn react(&mut self, post: &mut Post, reaction: Option<&Reaction>, key: &str) {
        let Some(reaction) = reaction.filter(|_| !key.is_empty()) else { return self.leave_out("reaction", 1) };
        let at =
            post.reactions.iter().position(|(known, _)| known == reaction.as_str()).unwrap_or(post.reactions.len());
        if at == REACTIONS_MAX {
            return self.leave_out("reaction", 1);
        }
        if at == post.reactions.len() {
            post.reactions.push((reaction.to_string(), Vec::new()));
        }
        let person = self.person(key);
        post.reactions[at].1.push(person);
    }

    /// Counts a message that was added to the spool, and notes that its author, those who reacted to it, and the members of its direct or
    /// group chat need account names.
    pub fn count_post(&mut self, chat: ChatId, post: &Post) {
        let chat = &mut self.chats[chat];
        chat.messages += 1;
        let is_first_of_conversation = chat.messages == 1 && matches!(chat.kind, ChatKind::Direct | ChatKind::Group);
        let partners = if is_first_of_conversation { &chat.members[..] } else { &[] };
        let reactors = post.reactions.iter().flat_map(|(_, by)| by);
        for person in [&post.author].into_iter().chain(partners).chain(reactors) {
            self.people[*person].appears = true;
        }
    }
}
