//! Translates typing notices to and from the tag `+typing`. A client asks for them with the capability `message-tags`.

use chat::Name;
use plainsong_client::ChatEvent;

use super::Dialog;
use crate::caps::Caps;
use crate::writer::Author;

impl Dialog {
    /// Asks the replica for typing notices.
    pub(super) async fn watch_typing(&mut self) {
        self.watches_typing = true;
        let _ = self.ask("typing|on").await;
    }

    /// Passes the value of a `+typing` tag on. A refusal is not reported, because the user has not sent anything yet.
    pub(super) async fn announce_typing(&mut self, chat: &Name, value: &str) {
        let state = if value == "active" { "active" } else { "done" };
        let _ = self.ask(format!("typing|{state}|{chat}")).await;
    }

    pub(super) fn show_typing(&mut self, ChatEvent { chat, time, by, value, .. }: &ChatEvent) {
        if self.has(Caps::TAGS) && !self.is_unknown_room(chat) {
            let target = if chat.starts_with('#') { chat } else { &self.me };
            let tags = [("+typing", value.split('|').next().unwrap_or_default())];
            self.out.line(Author { tags: &tags, ..Author::at(by, *time) }, &["TAGMSG", target], None);
        }
    }
}
