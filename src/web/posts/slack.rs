//! What programs post to an incoming webhook of Slack, as a text for people.
//!
//! Many programs know only that form: JSON, or a form with it in the field `payload`. This reads all words and addresses in `text`,
//! `blocks` and `attachments`, each at its place. Colours and icons are left out.

use chat::{ErrCode, Refusal};
use serde_json::{Map, Value};

/// The parts of a block that have words, in the order in which Slack shows them.
const PARTS: [&str; 11] = [
    "title",
    "subtitle",
    "text",
    "body",
    "description",
    "fields",
    "elements",
    "child_blocks",
    "accessory",
    "options",
    "actions",
];
/// Where a block, or a button, leads.
const LINKS: [&str; 4] = ["url", "title_url", "video_url", "image_url"];

/// The text of a payload.
pub fn text(body: &[u8]) -> Result<String, Refusal> {
    let form = form_urlencoded::parse(body).find(|(name, _)| name == "payload");
    let json = form.as_ref().map_or(body, |(_, payload)| payload.as_bytes());
    let payload = serde_json::from_slice::<Map<_, _>>(json)
        .map(Value::Object)
        .map_err(|error| Refusal::new(ErrCode::BadRequest, format!("this is no message in Slack's form: {error}")))?;
    let mut lines = SlackLines::default();
    lines.block(&payload["blocks"]);
    // If there are blocks, `text` is for notifications, and often a copy of the first.
    let text = plain(&payload["text"]);
    if !text.is_empty() && lines.0.first() != Some(&text) {
        lines.0.insert(0, text);
    }
    each(&payload["attachments"]).for_each(|attachment| lines.attachment(attachment));
    if lines.0.is_empty() {
        return Err(Refusal::new(ErrCode::BadText, "the message has no `text`, `blocks` or `attachments` with words"));
    }
    Ok(lines.0.join("\n"))
}

#[derive(Default)]
struct SlackLines(Vec<String>);

impl SlackLines {
    fn add(&mut self, line: &str) {
        self.0.extend(Some(line.trim()).filter(|line| !line.is_empty()).map(str::to_owned));
    }

    fn attachment(&mut self, attachment: &Value) {
        let link = |label: &str, to: &str| linked(&plain(&attachment[label]), &plain(&attachment[to]));
        self.add(&plain(&attachment["pretext"]));
        self.add(&link("author_name", "author_link"));
        let before = self.0.len();
        self.add(&link("title", "title_link"));
        self.add(&plain(&attachment["text"]));
        for field in each(&attachment["fields"]) {
            let (title, value) = (plain(&field["title"]), plain(&field["value"]));
            let separator = if title.is_empty() { "" } else { ": " };
            self.add(&format!("{title}{separator}{value}"));
        }
        self.block(&attachment["blocks"]);
        // It is for clients that cannot show the above.
        if self.0.len() == before {
            self.add(&plain(&attachment["fallback"]));
        }
        self.block(&attachment["actions"]);
        self.add(&literal(&attachment["image_url"]));
        self.add(&plain(&attachment["footer"]));
    }

    /// A block, a list of them, or a part of one. The depth of JSON is limited by its parser.
    fn block(&mut self, block: &Value) {
        match (block, block["type"].as_str().unwrap_or_default()) {
            (Value::Array(blocks), _) => blocks.iter().for_each(|block| self.block(block)),
            (_, "plain_text") => self.add(&unescaped(&literal(&block["text"]))),
            (_, "markdown" | "raw_text") => self.add(&literal(&block["text"])),
            (_, "rich_text_section" | "rich_text_quote" | "rich_text_preformatted") => {
                self.add(&each(&block["elements"]).map(inline).collect::<String>());
            }
            (_, "table" | "data_table") => each(&block["rows"]).for_each(|row| {
                self.add(&each(row).map(words).collect::<Vec<_>>().join(" | "));
            }),
            (Value::Object(_), kind) => match LINKS.iter().find_map(|link| block[link].as_str()) {
                Some(link) => {
                    let mut labels = ["text", "title", "alt_text"].into_iter().map(|part| words(&block[part]));
                    self.add(&linked(&labels.find(|label| !label.is_empty()).unwrap_or_default(), link));
                    self.block(&block["description"]);
                }
                None => {
                    let is_icon = |part: &&Value| matches!(kind, "section" | "context") && part["type"] == "image";
                    let parts = PARTS.iter().flat_map(|part| each(&block[part]));
                    parts.filter(|part| !is_icon(part)).for_each(|part| self.block(part));
                }
            },
            _ => self.add(&plain(block)),
        }
    }
}

/// All words of a block, in one line.
fn words(block: &Value) -> String {
    let mut lines = SlackLines::default();
    lines.block(block);
    lines.0.join(" ")
}

/// A piece of a paragraph of `rich_text`.
fn inline(piece: &Value) -> String {
    let field = |name: &str| literal(&piece[name]);
    match piece["type"].as_str().unwrap_or_default() {
        "link" => linked(&field("text"), &field("url")),
        "emoji" => format!(":{}:", field("name")),
        "user" | "usergroup" | "broadcast" => {
            format!("@{}{}{}", field("user_id"), field("usergroup_id"), field("range"))
        }
        "channel" => format!("#{}", field("channel_id")),
        "date" if piece["fallback"].is_null() => field("timestamp"),
        _ => field("text") + &field("fallback") + &field("value"),
    }
}

/// The items of a list. Any other value is a list of one.
fn each(value: &Value) -> std::slice::Iter<'_, Value> {
    match value {
        Value::Null => [].iter(),
        Value::Array(items) => items.iter(),
        one => std::slice::from_ref(one).iter(),
    }
}

/// Some programs send numbers for texts.
fn literal(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::String(text) => text.clone(),
        other => other.to_string(),
    }
}

/// Slack's `<http://a.example|the page>`, `<!here>` and `&amp;`, as people write them. Other angle brackets stay.
fn plain(said: &Value) -> String {
    let mut text = String::new();
    for piece in literal(said).trim().split_inclusive('>') {
        let marked = piece.strip_suffix('>').and_then(|piece| piece.rsplit_once('<'));
        match marked.and_then(|(before, inside)| Some((before, reference(inside)?))) {
            Some((before, shown)) => text.extend([before, &shown]),
            None => text.push_str(piece),
        }
    }
    unescaped(&text)
}

/// What stands between angle brackets, if it is a link, a mention or a date.
fn reference(inside: &str) -> Option<String> {
    let (target, label) = inside.split_once('|').unwrap_or((inside, ""));
    match (target.chars().next()?, label) {
        ('!' | '@', "") => Some(format!("@{}", &target[1..])),
        ('#', "") => Some(target.to_owned()),
        ('!' | '@' | '#', label) => Some(label.to_owned()),
        _ => (target.contains("://") || target.starts_with("mailto:")).then(|| linked(label, target)),
    }
}

fn unescaped(text: &str) -> String {
    text.replace("&lt;", "<").replace("&gt;", ">").replace("&amp;", "&")
}

fn linked(label: &str, link: &str) -> String {
    if label.is_empty() || is_address(label, link) { link.to_owned() } else { format!("{label} {link}") }
}

/// Whether a label only repeats its link, as `a.example` does.
fn is_address(label: &str, link: &str) -> bool {
    let bare = |url: &str| url.split_once("://").map_or(url, |(_, bare)| bare).trim_end_matches('/').to_owned();
    bare(label) == bare(link)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_are_read_wherever_they_stand() {
        for (body, said) in [
            (r##"{"text":"disk 3 is full"}"##, "disk 3 is full"),
            ("payload=%7B%22text%22%3A%22disk+3+%26amp%3B+4%22%7D", "disk 3 & 4"),
            (
                r##"{"text":"<!here> see <http://a.example/x|the page> or <http://b.example/|b.example>, 1 &lt; 2"}"##,
                "@here see the page http://a.example/x or http://b.example/, 1 < 2",
            ),
            (
                r##"{"text":null,"attachments":[{"fallback":"no","title":"Down","title_link":"http://a.example","text":"no answer",
                "fields":[{"title":"Tries","value":3,"short":true},{"value":"db1"}]}]}"##,
                "Down http://a.example\nno answer\nTries: 3\ndb1",
            ),
            (
                r##"{"attachments":[{"title":"db10","fields":[{"title":"Failed","value":1}]},
                {"title":"db1","fields":[{"title":"Failed","value":1}],"actions":[{"text":"Runbook","url":"http://r.example"}]}]}"##,
                "db10\nFailed: 1\ndb1\nFailed: 1\nRunbook http://r.example",
            ),
            (
                r##"{"blocks":[{"type":"rich_text","elements":[{"type":"rich_text_section","elements":[{"type":"text","text":"see "},
                {"type":"link","text":"run 7","url":"http://ci.example/7"},{"type":"text","text":" <now>"}]}]}]}"##,
                "see run 7 http://ci.example/7 <now>",
            ),
            (r##"{"text":"free < 5 and load > 3 in Vec<u8>"}"##, "free < 5 and load > 3 in Vec<u8>"),
            (r##"{"attachments":[{"fallback":"only this","color":"danger"}]}"##, "only this"),
            (
                r##"{"text":"up","blocks":[{"type":"header","text":{"type":"plain_text","text":"up"}},{"type":"divider"},
                {"type":"section","fields":[{"type":"mrkdwn","text":"*Time*\n12:00"}]}]}"##,
                "up\n*Time*\n12:00",
            ),
        ] {
            assert_eq!(text(body.as_bytes()).as_deref().ok(), Some(said), "{body}");
        }
    }

    #[test]
    fn what_has_no_words_is_refused() {
        for (body, code) in [
            ("", ErrCode::BadRequest),
            ("hi", ErrCode::BadRequest),
            ("{}", ErrCode::BadText),
            (r##"{"text":" "}"##, ErrCode::BadText),
        ] {
            assert!(text(body.as_bytes()).is_err_and(|refusal| refusal.code == code), "{body}");
        }
    }
}
