//! Other people: `/people`, the lookups of their display names, and the warning about an `@name` that has alerted no one.

use std::time::Instant;

use chat::{DataLine, Mentions, MessageId, ON_CALL, ON_CALL_PREFIX, Person};
use plainsong_client::{Reply, Verdict};
use plainsong_command::escape::escape_for_terminal;

use super::slash_commands::without_at_sign;
use super::{Console, PendingRequest};
use crate::client::people::label;
use crate::client::render::{counted, refusal};
use crate::client::rooms::is_room;

/// The number of pages of `people` that are fetched after a login. Further accounts are looked up when they are needed.
const DIRECTORY_PAGES_MAX: u32 = 10;

/// The number of accounts after which `/people` fetches no further page.
const LISTED_MAX: u64 = 100;

/// The maximum number of pages that `/people` fetches. A page can be empty although there are more.
const SEARCH_PAGES_MAX: u32 = 200;

/// A request about other people that is waiting for its reply. Pages count from 1.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum PeopleRequest {
    /// A page of all accounts, for their display names.
    Directory { page: u32 },
    /// A `whois` for display names that are missing or old.
    Lookup,
    /// A `whois` for the other account of a conversation that was opened.
    Partner,
    /// A `profile|status` for `/mystatus`.
    StatusChange,
    /// A `whois` that shows the account's own status.
    OwnStatus,
    /// A page of `/people`. `listed` counts the accounts on the earlier pages.
    Search { text: String, page: u32, listed: u64 },
    /// The unmatched mentions of a message that was sent to this chat.
    Mentions(String),
}

impl Console {
    /// Carries out `/people`.
    pub(super) fn search_people(&mut self, typed: &str, now: Instant) {
        // The replica would take a leading `>` for the start of a later page.
        let text = without_at_sign(typed).trim_start_matches('>').to_owned();
        self.ask_about_people(format!("people|{text}"), PeopleRequest::Search { text, page: 1, listed: 0 }, now);
    }

    pub(super) fn load_directory(&mut self, now: Instant) {
        self.ask_about_people("people".to_owned(), PeopleRequest::Directory { page: 1 }, now);
    }

    /// Looks up the other account of a conversation, to tell the user of its status and its pause.
    pub(super) fn look_up_partner(&mut self, name: &str, now: Instant) {
        if self.profile.is_known() {
            self.ask_about_people(format!("whois|{name}"), PeopleRequest::Partner, now);
        }
    }

    /// Looks up the display names that were missing or old. It waits until no request is pending, so it delays at most one of the user's.
    pub(super) fn look_up_wanted_names(&mut self, now: Instant) {
        if self.profile.is_known()
            && self.pending_requests.is_empty()
            && let Some(request) = self.directory.next_lookup(now)
        {
            self.ask_about_people(request, PeopleRequest::Lookup, now);
        }
    }

    /// Remembers the display names in any reply, and schedules lookups for the members that it lists.
    pub(super) fn learn_people(&mut self, reply: &Reply, now: Instant) {
        for person in reply.people() {
            self.names.add(person.name.as_str());
            self.directory.learn(&person, now);
        }
        for line in &reply.data {
            if let Some(DataLine::Member { name, .. }) = DataLine::parse(line) {
                self.directory.want(name, now);
            }
        }
    }

    /// Asks which mentions of a message that was just sent have matched no one.
    pub(super) fn check_mentions(&mut self, chat: &str, id: MessageId, text: &str, now: Instant) {
        let mentions = Mentions::of(text);
        self.look_up_on_call(id, &mentions, now);
        if !mentions.is_empty() {
            self.ask_about_people(format!("mentions|{id}"), PeopleRequest::Mentions(chat.to_owned()), now);
        }
    }

    pub(super) fn ask_about_people(&mut self, line: String, request: PeopleRequest, now: Instant) {
        if self.quit_deadline.is_none() {
            self.submit_as(line, PendingRequest::People(request), now);
        }
    }

    pub(super) fn on_people_reply(&mut self, request: PeopleRequest, reply: &Reply, now: Instant) {
        let last = &reply.final_line;
        match request {
            PeopleRequest::Directory { page } => {
                if let Some(after) = last.next_people_after().filter(|_| page < DIRECTORY_PAGES_MAX) {
                    self.ask_about_people(
                        format!("people|>{after}|"),
                        PeopleRequest::Directory { page: page + 1 },
                        now,
                    );
                }
            }
            PeopleRequest::Lookup => {}
            PeopleRequest::StatusChange | PeopleRequest::OwnStatus => self.on_status_reply(&request, reply, now),
            PeopleRequest::Partner => {
                let Some(Person { name, paused_until, .. }) = reply.people().next() else { return };
                if let Some(status) = self.describe_status(reply) {
                    self.print_notice(&format!("the status of {name} is {status}"));
                }
                if let Some(until) = paused_until {
                    let until = self.formatter.day_and_time(until);
                    self.print_notice(&format!("{name} has paused notifications until {until}"));
                }
            }
            PeopleRequest::Search { .. } if last.verdict() != Verdict::Ok => {
                self.print_notice(&format!("error: {}", refusal(last)));
            }
            PeopleRequest::Search { text, page, listed } => self.on_people_page(text, page, listed, reply, now),
            PeopleRequest::Mentions(chat) => self.warn_about_mentions(&chat, reply),
        }
    }

    fn on_people_page(&mut self, text: String, page: u32, mut listed: u64, reply: &Reply, now: Instant) {
        for person in reply.people() {
            let line = self.describe_person(&person);
            self.screen.print(&escape_for_terminal(&line));
            listed += 1;
        }
        let accounts = counted(listed, "account");
        match reply.final_line.next_people_after() {
            Some(after) if listed < LISTED_MAX && page < SEARCH_PAGES_MAX => {
                let line = format!("people|>{after}|{text}");
                self.ask_about_people(line, PeopleRequest::Search { text, page: page + 1, listed }, now);
            }
            Some(_) => self.print_notice(&format!("{accounts}, and there may be more; /people TEXT narrows the list")),
            None if listed == 0 => self.print_notice(&format!("no name contains \"{text}\"")),
            None => self.print_notice(&accounts),
        }
    }

    fn describe_person(&self, person: &Person) -> String {
        let display_name = person.display_name.as_ref().map(ToString::to_string);
        let notes = [
            person.is_admin.then(|| "admin".to_owned()),
            person.is_suspended.then(|| "suspended".to_owned()),
            person.paused_until.map(|until| format!("paused until {}", self.formatter.day_and_time(until))),
        ];
        let notes = notes.into_iter().flatten().collect::<Vec<_>>().join(", ");
        format!("  {}  {notes}", label(person.name.as_str(), display_name.as_deref())).trim_end().to_owned()
    }

    fn warn_about_mentions(&mut self, chat: &str, reply: &Reply) {
        let shadowed = Vec::from_iter(reply.shadowed_mentions());
        for mention in &shadowed {
            self.print_notice(&mention.to_string());
        }
        for mention in reply.unmatched_mentions() {
            let name = &mention.name;
            if shadowed.iter().any(|other| other.name == *name) {
                continue;
            }
            let is_on_call = name == ON_CALL || name.starts_with(ON_CALL_PREFIX);
            let is_team = !self.directory.is_active(name) && (is_on_call || self.names.has(&format!("#{name}")));
            let why = match (mention.is_outside, is_room(chat)) {
                (true, _) if is_team && is_on_call => {
                    "the person on call cannot read this chat; /page reaches them".to_owned()
                }
                (true, _) if is_team => format!("no other member of #{name} can read this chat"),
                (false, _) if is_on_call => "nobody is on call there, or you cannot see that room".to_owned(),
                (true, true) => format!("{name} is not in {chat}; /add {name} {chat} adds them"),
                (true, false) => format!("{name} is not in this conversation"),
                (false, _) => "no account has this name; /people TEXT finds people".to_owned(),
            };
            self.print_notice(&format!("@{name} alerted no one: {why}"));
        }
    }
}
