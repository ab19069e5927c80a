//! `/find` searches the account's chats and all public rooms, and `/more` shows the next page of results.

use std::time::Instant;

use chat::SEARCH_RESULTS_MAX;
use plainsong_client::Reply;

use super::{Console, PendingRequest};
use crate::client::render::LOG_IN_FIRST;
use crate::client::search::{Search, SearchContext};

const USAGE: &str = "usage: /find WORDS; narrow it with \"a phrase\", prefix*, from:NAME, from:me, in:#ROOM, has:file, has:link, \
                     after:yesterday, before:2026-11-21 or on:monday";

impl Console {
    /// Carries out `/find`: searches the messages for the query `typed`.
    pub(super) fn find(&mut self, typed: &str, now: Instant) {
        match &self.account {
            _ if typed.is_empty() => self.print_notice(USAGE),
            None => self.print_notice(LOG_IN_FIRST),
            Some(me) => {
                let has_chat = |name: &str| self.chats.contains(name);
                let context =
                    SearchContext { me, now: self.formatter.local_time(self.wall_clock), has_chat: &has_chat };
                let search = Search::translate(typed, &context);
                self.submit_as(search.request(), PendingRequest::Search(search), now);
            }
        }
    }

    /// Carries out `/more`: requests the next page of results of the last search.
    pub(super) fn find_more(&mut self, now: Instant) {
        match self.next_results.clone() {
            Some(search) => self.submit_as(search.request(), PendingRequest::Search(search), now),
            None => self.print_notice("there are no more results; /find WORDS starts a new search"),
        }
    }

    /// Shows a page of results, and remembers how to get the next one if the page is full.
    pub(super) fn on_search_results(&mut self, search: Search, reply: &Reply) {
        self.next_results = None;
        let Some(oldest) = reply.messages().map(|message| message.id).min() else {
            let more = if search.before.is_some() { "more " } else { "" };
            self.print_notice(&format!("No {more}results for \"{}\"", search.typed));
            return;
        };
        self.print_reply(reply);
        if reply.messages().count() >= SEARCH_RESULTS_MAX {
            self.next_results = Some(search.next_page(oldest));
        }
    }
}
