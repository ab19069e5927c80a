//! Translates a search, as people type it in other chat programs, into the query of a `find` request. This module is pure.
//!
//! The protocol knows only exact names, ids and times in UTC. People write `from:@dev`, `from:me`, `in:ops` and `after:yesterday`.

use chat::{MessageId, Name};
use jiff::civil::Date;
use jiff::{Span, ZonedDateTime};

/// The quotation marks that enclose a phrase in a `find` request.
const QUOTES: [char; 8] = ['"', '“', '”', '„', '«', '»', '「', '」'];
/// The words that begin a filter, when a colon follows them.
const FILTERS: [&str; 5] = ["from", "in", "before", "after", "on"];

/// A search that was sent to the replica.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Search {
    /// The search as the user typed it.
    pub typed: String,
    /// The query in the terms of the protocol.
    query: String,
    /// The oldest result of the previous page, or `None` for the first page.
    pub before: Option<MessageId>,
}

/// The context that is needed to interpret a typed search query.
pub(super) struct SearchContext<'a> {
    /// The account that searches.
    pub me: &'a str,
    /// The current local time.
    pub now: ZonedDateTime,
    /// Returns whether the account has a chat with this exact name.
    pub has_chat: &'a dyn Fn(&str) -> bool,
}

/// A part of a typed search.
enum Token<'a> {
    /// A word, or a phrase with both of its quotation marks.
    Text(String),
    /// One of [`FILTERS`], with its value.
    Filter(&'static str, &'a str),
}

impl Search {
    /// Creates a search from the argument of `/find`. Unless that names a chat, it includes all public rooms.
    pub(super) fn translate(typed: &str, context: &SearchContext<'_>) -> Search {
        let mut tokens = tokens(typed);
        if !tokens.iter().any(|token| matches!(token, Token::Filter("in", _))) {
            tokens.push(Token::Filter("in", "all"));
        }
        let translated = tokens.into_iter().map(|token| match token {
            Token::Text(text) => text,
            Token::Filter(filter, value) => {
                context.translate_filter(filter, value).unwrap_or_else(|| format!("{filter}:{value}"))
            }
        });
        Search { typed: typed.to_owned(), query: translated.collect::<Vec<_>>().join(" "), before: None }
    }

    /// Creates a search from the argument of a `find` request that the user typed as a protocol line.
    pub(super) fn verbatim(query: &str) -> Search {
        let parts = tokens(query).into_iter().map(|token| match token {
            Token::Text(text) => text,
            Token::Filter(filter, value) => format!("{filter}:{value}"),
        });
        Search { typed: query.to_owned(), query: parts.collect::<Vec<_>>().join(" "), before: None }
    }

    /// Returns the same search for the results that are older than `oldest`.
    pub(super) fn next_page(self, oldest: MessageId) -> Search {
        Search { before: Some(oldest), ..self }
    }

    /// Returns the request for this page of results.
    pub(super) fn request(&self) -> String {
        match self.before {
            // If a query has several `before:` filters, the last one counts.
            Some(id) => format!("find|{} before:{id}", self.query),
            None => format!("find|{}", self.query),
        }
    }
}

impl SearchContext<'_> {
    /// Returns a filter in the terms of the protocol, or `None` if it is to be sent as it was typed.
    fn translate_filter(&self, filter: &str, value: &str) -> Option<String> {
        match filter {
            "from" => Some(format!("from:{}", self.account(value))),
            "in" if value.eq_ignore_ascii_case("all") => None,
            "in" => Some(format!("in:{}", self.chat(value))),
            "on" => {
                let day = self.day(value)?;
                Some(format!("after:{} before:{}", self.midnight(day)?, self.midnight(day.tomorrow().ok()?)?))
            }
            _ => Some(format!("{filter}:{}", self.time(value)?)),
        }
    }

    /// Resolves `me` and `@name`. An account that is itself called `me` is written `@me`.
    fn account<'a>(&'a self, typed: &'a str) -> &'a str {
        if typed.eq_ignore_ascii_case("me") { self.me } else { typed.strip_prefix('@').unwrap_or(typed) }
    }

    /// Resolves the name of a chat. Without `#` or `@`, it means a room if the account has one of that name, and no such direct chat.
    fn chat(&self, typed: &str) -> String {
        if let Ok(name) = Name::fold(typed) {
            let room = format!("#{name}");
            if (self.has_chat)(&room) && !(self.has_chat)(name.as_str()) {
                return room;
            }
        }
        self.account(typed).to_owned()
    }

    /// Converts a day into its local midnight, and a duration such as `2h` into the time that long ago.
    fn time(&self, typed: &str) -> Option<String> {
        if let Some(day) = self.day(typed) {
            return self.midnight(day);
        }
        // A number is the id of a message, and `09:30` is not meant as a duration.
        let span = typed.parse::<Span>().ok().filter(|_| typed.ends_with(char::is_alphabetic))?;
        Some(format_time(&self.now.checked_sub(span.abs()).ok()?))
    }

    /// Parses `today`, `yesterday`, a date, or the name of a weekday, which means the most recent one.
    fn day(&self, typed: &str) -> Option<Date> {
        let today = self.now.date();
        match typed.to_ascii_lowercase().as_str() {
            "today" => Some(today),
            "yesterday" => today.yesterday().ok(),
            date if date.len() == "2026-11-21".len() => date.parse().ok(),
            weekday => {
                let mut week = std::iter::successors(Some(today), |day| day.yesterday().ok()).take(7);
                week.find(|day| day.strftime("%A").to_string().eq_ignore_ascii_case(weekday))
            }
        }
    }

    fn midnight(&self, day: Date) -> Option<String> {
        Some(format_time(&day.to_zoned_datetime(self.now.time_zone().clone()).ok()?))
    }
}

fn format_time(time: &ZonedDateTime) -> String {
    time.timestamp().strftime("%Y-%m-%dT%H:%M:%SZ").to_string()
}

/// Splits a search into words, phrases and filters, as a replica does. A phrase that lacks its closing quotation mark gets one, so that a
/// filter can be appended.
fn tokens(typed: &str) -> Vec<Token<'_>> {
    let mut tokens = Vec::new();
    let mut rest = typed.trim();
    while !rest.is_empty() {
        if let Some(quoted) = rest.strip_prefix(QUOTES) {
            let (phrase, after) = quoted.split_once(QUOTES).unwrap_or((quoted, ""));
            let star = if after.starts_with('*') { "*" } else { "" };
            tokens.push(Token::Text(format!("\"{phrase}\"{star}")));
            rest = after[star.len()..].trim_start();
            continue;
        }
        let (word, after) = split_word(rest);
        rest = after;
        let filter = word.split_once(':').and_then(|(name, value)| {
            Some((FILTERS.into_iter().find(|filter| filter.eq_ignore_ascii_case(name))?, value))
        });
        tokens.push(match filter {
            // People often type a space after the colon. `on:` alone is ordinary text, because the protocol has no such filter.
            Some((filter, "")) if filter != "on" => {
                let (value, after) = split_word(rest);
                rest = after;
                Token::Filter(filter, value)
            }
            Some((filter, value)) => Token::Filter(filter, value),
            None => Token::Text(word.to_owned()),
        });
    }
    tokens
}

fn split_word(text: &str) -> (&str, &str) {
    let (word, rest) = text.split_once(char::is_whitespace).unwrap_or((text, ""));
    (word, rest.trim_start())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Translates a search by alice, on a Saturday shortly after midnight in a zone that is two hours ahead of UTC.
    fn translate(typed: &str) -> Search {
        let now = "2026-11-21T00:30:00+02:00[+02:00]".parse().expect("a time");
        let has_chat = |name: &str| ["#ops", "#dev", "#all", "dev", "bob"].contains(&name);
        Search::translate(typed, &SearchContext { me: "alice", now, has_chat: &has_chat })
    }

    /// Checks the translation, and that a replica accepts it.
    fn assert_translates(cases: &[(&str, &str)]) {
        for (typed, query) in cases {
            let request = translate(typed).request();
            assert_eq!(request.trim_end_matches(" in:all"), format!("find|{query}"), "{typed}");
            assert!(chat::requests::parse(&request, true).request.is_ok(), "{request}");
        }
    }

    #[test]
    fn names_may_be_written_as_in_other_chat_programs() {
        assert_translates(&[
            ("from:@dev", "from:dev"),
            ("From:Me disk", "from:alice disk"),
            ("from:@me", "from:me"),
            ("from: @dev  disk", "from:dev disk"),
            ("in:Ops", "in:#ops"),
            ("in:#dev", "in:#dev"),
            ("in:dev", "in:dev"),
            ("in:@ops", "in:ops"),
            ("in:carol", "in:carol"),
            ("in:me", "in:alice"),
        ]);
    }

    #[test]
    fn days_begin_at_local_midnight() {
        assert_translates(&[
            ("x after:yesterday", "x after:2026-11-19T22:00:00Z"),
            ("x before:Today", "x before:2026-11-20T22:00:00Z"),
            ("x after:saturday", "x after:2026-11-20T22:00:00Z"),
            ("x after:sunday", "x after:2026-11-14T22:00:00Z"),
            ("x before:2026-11-01", "x before:2026-10-31T22:00:00Z"),
            ("x on:yesterday", "x after:2026-11-19T22:00:00Z before:2026-11-20T22:00:00Z"),
            ("x after:2h", "x after:2026-11-20T20:30:00Z"),
        ]);
    }

    #[test]
    fn phrases_ids_and_exact_times_keep_their_meaning() {
        let unchanged = [
            "\"from:me in:ops\" dis*",
            "\"disk fu\"* before:20261121",
            "x after:1234567890",
            "x after:2026-11-21T09:30:00Z",
            "on:call http://db1 on: x",
        ];
        assert_translates(&unchanged.map(|typed| (typed, typed)));
        assert_eq!(translate("x after:soon").request(), "find|x after:soon in:all", "the replica explains the error");
    }

    #[test]
    fn the_filter_for_the_next_page_is_not_taken_into_an_unclosed_phrase() {
        assert_eq!(translate("„disk full").next_page(MessageId(7)).request(), "find|\"disk full\" in:all before:7");
        assert_eq!(Search::verbatim("„disk full").next_page(MessageId(7)).request(), "find|\"disk full\" before:7");
    }

    #[test]
    fn all_public_rooms_are_searched_unless_a_chat_is_named() {
        for (typed, query) in [
            ("disk", "disk in:all"),
            ("has:file", "has:file in:all"),
            ("\"in:ops\"", "\"in:ops\" in:all"),
            ("disk in:#other", "disk in:#other"),
            ("in:all disk", "in:all disk"),
        ] {
            assert_eq!(translate(typed).request(), format!("find|{query}"));
        }
    }
}
