//! Translates Slack's markup, which Slack calls mrkdwn, into the markup of a message.
//!
//! | Slack | message |
//! |---|---|
//! | `<!channel>`, `<!here>`, `<!everyone>` | `@all` |
//! | `<@U1\|anna>`, `<#C1\|ops>` | `@anna`, `#ops` |
//! | `<http://a.example\|the page>` | `the page http://a.example` |
//! | `~struck~` | `~~struck~~` |
//! | `&lt;`, `&gt;`, `&amp;` | `<`, `>`, `&` |
//!
//! Bold text, italic text, code and quotes are written the same way in both.

use std::collections::HashMap;

use crate::text::code::rewrite_outside_code;

/// The mention that notifies all members of a room.
pub const EVERYBODY: &str = "@all";
/// Slack's names for all members of a channel. `group` is an older name for `channel`.
const BROADCASTS: [&str; 4] = ["channel", "here", "everyone", "group"];
/// Punctuation that may stand directly before a mention, a link or struck text.
const OPENING: &str = "([{\"'*_~`";
/// Punctuation that may stand directly after struck text.
const CLOSING: &str = ".,:;!?)]}\"'*_~`";

/// Builds a text in which mentions and links do not run into the words next to them: `@alldb1` would notify no one.
#[derive(Default)]
pub struct Paragraph {
    text: String,
    ends_with_reference: bool,
    /// Whether the last word may be a web address, in which an `@` mentions no one.
    ends_with_address: bool,
}

impl Paragraph {
    /// Appends ordinary text.
    pub fn push_text(&mut self, text: &str) {
        if text.is_empty() {
            return;
        }
        if self.ends_with_reference && continues_name(text) {
            self.append(" ");
        }
        self.append(text);
        self.ends_with_reference = false;
    }

    /// Appends a mention or a link.
    pub fn push_reference(&mut self, reference: &str) {
        if !is_word_start(&self.text) || (self.ends_with_address && reference.starts_with('@')) {
            self.append(" ");
        }
        self.append(reference);
        self.ends_with_reference = true;
    }

    fn append(&mut self, text: &str) {
        self.ends_with_address = match text.rsplit_once(char::is_whitespace) {
            Some((_, last_word)) => last_word.contains('/'),
            None => self.ends_with_address || text.contains('/'),
        };
        self.text.push_str(text);
    }

    /// Returns the finished text.
    pub fn finish(self) -> String {
        self.text
    }
}

/// Whether a word can begin directly after this text.
fn is_word_start(before: &str) -> bool {
    before.chars().next_back().is_none_or(|last| last.is_whitespace() || OPENING.contains(last))
}

/// Whether this text would be read as more of a name that stands directly before it.
fn continues_name(after: &str) -> bool {
    after.starts_with(['_', '-']) || after.strip_prefix('.').unwrap_or(after).starts_with(char::is_alphanumeric)
}

/// Translates all Slack markup in a text into Plainsong's.
pub fn translate(text: &str) -> String {
    double_strike_marks(&expand_references(text))
}

/// Translates Slack's links, mentions and dates, which stand in angle brackets, and its escaped characters. Other angle brackets stay.
pub fn expand_references(text: &str) -> String {
    let mut paragraph = Paragraph::default();
    for piece in text.trim().split_inclusive('>') {
        let marked = piece.strip_suffix('>').and_then(|piece| piece.rsplit_once('<'));
        match marked.and_then(|(before, inside)| Some((before, read_reference(inside)?))) {
            Some((before, reference)) => {
                paragraph.push_text(before);
                paragraph.push_reference(&reference);
            }
            None => paragraph.push_text(piece),
        }
    }
    unescape(&paragraph.finish())
}

/// The names that a text gives to the ids of people, groups and channels, without their signs.
pub type Labels<'a> = HashMap<&'a str, &'a str>;

/// Collects the labels of references such as `<@U1|anna>`, `<#C1|ops>` and `<!subteam^S1|@dba>`.
pub fn find_labels(text: &str) -> Labels<'_> {
    let references = text.split_inclusive('>').filter_map(|piece| {
        let (target, label) = piece.strip_suffix('>')?.rsplit_once('<')?.1.split_once('|')?;
        let id = target.strip_prefix(['@', '#']).or_else(|| target.strip_prefix("!subteam^"))?;
        Some((id, label.trim_start_matches(['@', '#'])))
    });
    references.filter(|(_, label)| (1..=chat::limits::NAME_BYTES_MAX).contains(&label.len())).collect()
}

/// Reads what stands between angle brackets, if it is a link, a mention or a date.
fn read_reference(inside: &str) -> Option<String> {
    let (target, label) = inside.split_once('|').unwrap_or((inside, ""));
    match (target.chars().next()?, label) {
        ('!', _) if BROADCASTS.contains(&&target[1..]) => Some(EVERYBODY.to_owned()),
        // Monitors quote web pages, with `<!DOCTYPE html>` and comments.
        ('!', "") if target.contains(char::is_whitespace) || target.starts_with("!--") => None,
        ('!', "") => Some(format!("@{}", &target[1..])),
        ('!', label) => Some(label.to_owned()),
        ('@' | '#', "") => Some(target.to_owned()),
        (sign @ ('@' | '#'), label) => Some(format!("{sign}{}", label.trim_start_matches(sign))),
        _ => (target.contains("://") || target.starts_with("mailto:")).then(|| format_link(label, target)),
    }
}

/// Replaces a bare `@channel`, `@here` or `@everyone` with `@all`, for the texts in which Slack accepts them without angle brackets. Code
/// and the names of packages, such as `@here/maps`, stay as they are.
pub fn expand_bare_broadcasts(text: &str) -> String {
    rewrite_outside_code(text, expand_broadcast_words)
}

fn expand_broadcast_words(text: &str) -> String {
    let is_package = |after: &str| after.strip_prefix('/').is_some_and(|name| name.starts_with(char::is_alphanumeric));
    let mut pieces = text.split('@');
    let mut expanded = pieces.next().unwrap_or_default().to_owned();
    for piece in pieces {
        let after = BROADCASTS.iter().find_map(|name| piece.strip_prefix(name));
        match after.filter(|after| is_word_start(&expanded) && !continues_name(after) && !is_package(after)) {
            Some(after) => expanded.extend([EVERYBODY, after]),
            None => expanded.extend(["@", piece]),
        }
    }
    expanded
}

/// Rewrites `~struck~` as `~~struck~~`. A tilde in code, in a path or before an estimate stays as it is.
fn double_strike_marks(text: &str) -> String {
    let mut marks = Vec::new();
    let mut opening = None;
    let mut is_fenced = false;
    let mut is_code = false;
    for (at, sign) in text.match_indices(['~', '`', '\n']) {
        let before = &text[..at];
        let after = &text[at + 1..];
        match sign {
            "\n" => {
                opening = None;
                is_code = false;
            }
            "`" if before.ends_with('`') => {}
            "`" if after.starts_with("``") => is_fenced = !is_fenced,
            "`" => is_code = !is_code && !is_fenced,
            _ if is_fenced || is_code || before.ends_with('~') || after.starts_with('~') => {}
            _ => {
                let ends_word = after.chars().next().is_none_or(|next| next.is_whitespace() || CLOSING.contains(next));
                if opening.is_some() && ends_word && !before.ends_with(char::is_whitespace) {
                    marks.extend(opening.take());
                    marks.push(at);
                } else if is_word_start(before) && !after.starts_with(char::is_whitespace) {
                    opening = Some(at);
                }
            }
        }
    }
    let mut doubled = String::with_capacity(text.len() + marks.len());
    let mut copied = 0;
    for at in marks {
        doubled.extend([&text[copied..at], "~"]);
        copied = at;
    }
    doubled + &text[copied..]
}

/// Decodes the three HTML entities that Slack requires: `&amp;`, `&lt;` and `&gt;`.
pub fn unescape(text: &str) -> String {
    text.replace("&lt;", "<").replace("&gt;", ">").replace("&amp;", "&")
}

/// Writes a link after its label. A label that only repeats the link, as `a.example` does, is left out.
pub fn format_link(label: &str, link: &str) -> String {
    let bare = |url: &str| url.split_once("://").map_or(url, |(_, bare)| bare).trim_end_matches('/').to_owned();
    if label.is_empty() || bare(label) == bare(link) { link.to_owned() } else { format!("{label} {link}") }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_broadcast_becomes_a_mention_of_all() {
        for (slack, message) in [
            ("<!channel> db1 is down", "@all db1 is down"),
            ("<!here|here>, <!everyone|@everyone>: <!group>.", "@all, @all: @all."),
            ("down<!here>db1 *<!channel>* <!here>-db2", "down @all db1 *@all* @all -db2"),
            ("<http://a.example/><!here>", "http://a.example/ @all"),
            ("<http://a.example/x|run>(<!here>) and (<!here>)", "run http://a.example/x( @all) and (@all)"),
            ("http://a.example/x_<!here>", "http://a.example/x_ @all"),
            ("<!DOCTYPE html><!--x-->", "<!DOCTYPE html><!--x-->"),
            ("&lt;!channel&gt; <!channels>", "<!channel> @channels"),
        ] {
            assert_eq!(translate(slack), message);
        }
    }

    #[test]
    fn labels_keep_the_sign_of_a_person_or_a_room() {
        assert_eq!(translate("<@U1|anna> <@U2|@bob> <@cyd> <#C1|ops>"), "@anna @bob @cyd #ops");
        assert_eq!(translate("<!subteam^S1|@dba> <!date^1^{date}|1 May>"), "@dba 1 May");
    }

    #[test]
    fn a_bare_broadcast_must_be_a_whole_word() {
        assert_eq!(expand_bare_broadcasts("@here, (@channel) @everyone."), "@all, (@all) @all.");
        let others =
            "root@here @hereford @channel-ops http://a.example/@here @ @here/maps `@here` ```\n@channel = 1\n```";
        assert_eq!(expand_bare_broadcasts(others), others);
    }

    #[test]
    fn struck_text_gets_two_tildes() {
        for (slack, message) in [
            ("~db1 is down~ it is up", "~~db1 is down~~ it is up"),
            ("(~a~), *~b~* ~é~.", "(~~a~~), *~~b~~* ~~é~~."),
            ("~5 min, ~`db1`~", "~5 min, ~~`db1`~~"),
            ("```\n~a~\n``` ~b~", "```\n~a~\n``` ~~b~~"),
        ] {
            assert_eq!(translate(slack), message);
        }
        for same in
            ["~~a~~", "cp ~/a ~/b", "~5 to ~10", "`a ~b~ c`", "~a\nb~", "a~b~", "~ a ~", "http://a.example/~b~", "~"]
        {
            assert_eq!(translate(same), same);
        }
    }
}
