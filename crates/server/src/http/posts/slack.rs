//! Converts the payload of a Slack incoming webhook to readable text.
//!
//! Many programs know only that form: JSON, or a form with it in the field `payload`. This reads all words and addresses in `text`,
//! `blocks` and `attachments`, each at its place. Colours and icons are left out.

use chat::{Alert, AlertLink, ErrCode, Refusal, Severity};
use serde_json::{Map, Value};

use super::mrkdwn::{self, Paragraph, format_link};
use crate::text::without_mark;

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
/// The fields that hold the URL of a block or a button.
const LINKS: [&str; 4] = ["url", "title_url", "video_url", "image_url"];

/// Returns the text of a Slack webhook request, and its [`severity`].
pub fn read(body: &[u8]) -> Result<(String, Option<Severity>), Refusal> {
    let payload = parse_payload(body)?;
    message_text(&payload).map(|text| (text, severity(&payload))).ok_or_else(|| {
        Refusal::new(ErrCode::BadText, "the message has no `text`, `blocks` or `attachments` with words")
    })
}

/// Parses the JSON object in the body of a Slack webhook request.
pub fn parse_payload(body: &[u8]) -> Result<Value, Refusal> {
    // A link in JSON can contain `&payload=`.
    let is_json = body.trim_ascii_start().starts_with(b"{");
    let form = if is_json { None } else { form_urlencoded::parse(body).find(|(name, _)| name == "payload") };
    let json = form.as_ref().map_or(body, |(_, payload)| without_mark(payload).as_bytes());
    serde_json::from_slice::<Map<_, _>>(json)
        .map(Value::Object)
        .map_err(|error| Refusal::new(ErrCode::BadRequest, format!("this is not a message in Slack's format: {error}")))
}

/// Returns the highest severity in the attachments' fields of that name.
pub fn severity(payload: &Value) -> Option<Severity> {
    each(&payload["attachments"])
        .flat_map(|attachment| each(&attachment["fields"]))
        .filter(|field| literal(&field["title"]).eq_ignore_ascii_case("severity"))
        .filter_map(|field| Severity::new(&literal(&field["value"])))
        .max_by_key(Severity::urgency)
}

/// Reads an alert from a converted message. A link that ends its first line was that of the title, and leads to the source.
pub fn read_alert(text: &str) -> Alert {
    let (first, rest) = text.split_once('\n').unwrap_or((text, ""));
    let linked = first.rsplit_once(' ').and_then(|(title, url)| Some((title, AlertLink::new(AlertLink::SOURCE, url)?)));
    let Some((title, source)) = linked else { return Alert::from_text(text) };
    let mut alert = Alert::from_text(&format!("{title}\n{rest}"));
    alert.links.push(source);
    alert
}

/// Converts the `text`, `blocks` and `attachments` of a message in Slack's format. Returns `None` if they have no words.
pub fn message_text(payload: &Value) -> Option<String> {
    let mut lines = SlackLines::default();
    lines.block(&payload["blocks"]);
    // If there are blocks, `text` is for notifications, and often a copy of the first.
    let text = if payload["mrkdwn"] == false {
        mrkdwn::expand_references(&literal(&payload["text"]))
    } else {
        plain(&payload["text"])
    };
    let is_copy = |first: &String| *first == text || *first == mrkdwn::expand_bare_broadcasts(&text);
    if !text.is_empty() && !lines.0.first().is_some_and(is_copy) {
        lines.0.insert(0, text);
    }
    for attachment in each(&payload["attachments"]) {
        lines.attachment(attachment);
    }
    if lines.0.is_empty() {
        return None;
    }
    let text = lines.finish();
    let links_names = matches!(literal(&payload["link_names"]).as_str(), "true" | "1") || payload["parse"] == "full";
    Some(if links_names { mrkdwn::expand_bare_broadcasts(&text) } else { text })
}

#[derive(Default)]
struct SlackLines(Vec<String>);

impl SlackLines {
    fn add(&mut self, line: &str) {
        let line = line.trim();
        if !line.is_empty() {
            self.0.push(line.to_owned());
        }
    }

    /// Joins the lines. A block of code that a sender has cut off ends with its field, so that it hides no mention in the next one.
    fn finish(self) -> String {
        let last = self.0.len().saturating_sub(1);
        let close = |(at, line): (usize, String)| match chat::Fenced::open_fence(&line) {
            Some(fence) if at < last => format!("{line}\n{fence}"),
            _ => line,
        };
        self.0.into_iter().enumerate().map(close).collect::<Vec<_>>().join("\n")
    }

    fn attachment(&mut self, attachment: &Value) {
        let link = |label: &str, to: &str| format_link(&plain(&attachment[label]), &plain(&attachment[to]));
        self.add(&plain(&attachment["pretext"]));
        self.add(&link("author_name", "author_link"));
        let before = self.0.len();
        self.add(&link("title", "title_link"));
        self.add(&plain(&attachment["text"]));
        for field in each(&attachment["fields"]) {
            let title = plain(&field["title"]);
            let value = plain(&field["value"]);
            let separator = if title.is_empty() { "" } else { ": " };
            self.add(&format!("{title}{separator}{value}"));
        }
        self.block(&attachment["blocks"]);
        // The fallback is for clients that cannot show the fields above.
        if self.0.len() == before {
            self.add(&plain(&attachment["fallback"]));
        }
        self.block(&attachment["actions"]);
        self.add(&literal(&attachment["image_url"]));
        self.add(&plain(&attachment["footer"]));
    }

    /// Appends the text of a block, a list of blocks, or a part of one. The JSON parser limits the depth of the recursion.
    fn block(&mut self, block: &Value) {
        match (block, block["type"].as_str().unwrap_or_default()) {
            (Value::Array(blocks), _) => {
                for block in blocks {
                    self.block(block);
                }
            }
            (_, "plain_text") => self.add(&mrkdwn::unescape(&literal(&block["text"]))),
            (_, "mrkdwn") if block["verbatim"] != true => {
                self.add(&mrkdwn::expand_bare_broadcasts(&plain(&block["text"])));
            }
            (_, "markdown") => self.add(&mrkdwn::expand_references(&literal(&block["text"]))),
            (_, "raw_text") => self.add(&literal(&block["text"])),
            (_, "rich_text_section" | "rich_text_quote") => self.add(&paragraph(block)),
            (_, "rich_text_preformatted") => self.add(&format!("```\n{}\n```", paragraph(block))),
            (_, "table" | "data_table") => {
                for row in each(&block["rows"]) {
                    self.add(&each(row).map(words).collect::<Vec<_>>().join(" | "));
                }
            }
            (Value::Object(_), kind) => match LINKS.iter().find_map(|link| block[link].as_str()) {
                Some(link) => {
                    let mut labels = ["text", "title", "alt_text"].into_iter().map(|part| words(&block[part]));
                    self.add(&format_link(&labels.find(|label| !label.is_empty()).unwrap_or_default(), link));
                    self.block(&block["description"]);
                }
                None => {
                    let is_icon = |part: &&Value| matches!(kind, "section" | "context") && part["type"] == "image";
                    let parts = PARTS.iter().flat_map(|part| each(&block[part]));
                    for part in parts.filter(|part| !is_icon(part)) {
                        self.block(part);
                    }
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

/// Returns the text of a paragraph in a `rich_text` block.
fn paragraph(block: &Value) -> String {
    let mut paragraph = Paragraph::default();
    for piece in each(&block["elements"]) {
        let field = |name: &str| literal(&piece[name]);
        let styled = |text: String| apply_style(text, &piece["style"]);
        match piece["type"].as_str().unwrap_or_default() {
            "link" => paragraph.push_reference(&styled(format_link(&field("text"), &field("url")))),
            "broadcast" => paragraph.push_reference(mrkdwn::EVERYBODY),
            "user" | "usergroup" => {
                paragraph.push_reference(&format!("@{}{}", field("user_id"), field("usergroup_id")))
            }
            "channel" => paragraph.push_reference(&format!("#{}", field("channel_id"))),
            "emoji" => paragraph.push_text(&format!(":{}:", field("name"))),
            "date" if piece["fallback"].is_null() => paragraph.push_text(&field("timestamp")),
            _ => paragraph.push_text(&styled(field("text") + &field("fallback") + &field("value"))),
        }
    }
    paragraph.finish()
}

/// Marks the styles of `rich_text` that change the meaning: code mentions no one, and struck text is no longer true.
fn apply_style(mut text: String, style: &Value) -> String {
    for (name, mark) in [("code", "`"), ("strike", "~~")] {
        if style[name] == true && !text.trim().is_empty() {
            text.insert_str(text.trim_end().len(), mark);
            text.insert_str(text.len() - text.trim_start().len(), mark);
        }
    }
    text
}

/// Iterates over the items of a JSON array. `null` counts as an empty list, and any other value as a list of one.
fn each(value: &Value) -> std::slice::Iter<'_, Value> {
    match value {
        Value::Null => [].iter(),
        Value::Array(items) => items.iter(),
        one => std::slice::from_ref(one).iter(),
    }
}

/// Returns a JSON string or number as text, because some programs send numbers where a text is expected.
fn literal(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::String(text) => text.clone(),
        other => other.to_string(),
    }
}

/// The text of a value in Slack's markup.
fn plain(value: &Value) -> String {
    mrkdwn::translate(&literal(value))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn text(body: &[u8]) -> Result<String, Refusal> {
        read(body).map(|(text, _)| text)
    }

    #[test]
    fn text_is_extracted_from_all_parts_of_a_payload() {
        for (body, said) in [
            (r##"{"text":"disk 3 is full"}"##, "disk 3 is full"),
            ("payload=%7B%22text%22%3A%22disk+3+%26amp%3B+4%22%7D", "disk 3 & 4"),
            (
                r##"{"text":"<!here> see <http://a.example/x|the page> or <http://b.example/|b.example>, 1 &lt; 2"}"##,
                "@all see the page http://a.example/x or http://b.example/, 1 < 2",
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
    fn mentions_and_struck_text_keep_their_meaning() {
        let rich = |kind: &str, pieces: &str| {
            format!(
                r#"{{"blocks":[{{"type":"rich_text","elements":[{{"type":"rich_text_{kind}","elements":[{pieces}]}}]}}]}}"#
            )
        };
        let broadcast = rich("section", r#"{"type":"broadcast","range":"here"},{"type":"text","text":"db1 is down"}"#);
        let struck =
            rich("section", r#"{"type":"text","text":"down ","style":{"strike":true}},{"type":"text","text":"up"}"#);
        let code = rich("section", r#"{"type":"text","text":"+@all","style":{"code":true}}"#);
        let preformatted = rich("preformatted", r#"{"type":"text","text":"+@all"}"#);
        for (body, message) in [
            (r#"{"text":"<!channel> db1 is down"}"#, "@all db1 is down"),
            (r#"{"attachments":[{"pretext":"<!here|here>","fields":[{"value":"~down~ up"}]}]}"#, "@all\n~~down~~ up"),
            (r#"{"text":"@channel down"}"#, "@channel down"),
            (r#"{"link_names":true,"attachments":[{"text":"@channel down"}]}"#, "@all down"),
            (r#"{"link_names":1,"text":"@here"}"#, "@all"),
            (r#"{"text":"@here","blocks":[{"type":"section","text":{"type":"mrkdwn","text":"@here"}}]}"#, "@all"),
            (
                r#"{"blocks":[{"type":"section","text":{"type":"mrkdwn","verbatim":true,"text":"@here ~a~"}}]}"#,
                "@here ~~a~~",
            ),
            (r#"{"blocks":[{"type":"header","text":{"type":"plain_text","text":"<!here> ~a~"}}]}"#, "<!here> ~a~"),
            (r#"{"mrkdwn":false,"text":"<!here> ~a~"}"#, "@all ~a~"),
            (r#"{"text":"```\ncut","attachments":[{"text":"<!here> look"}]}"#, "```\ncut\n```\n@all look"),
            (r#"{"blocks":[{"type":"markdown","text":"<!here> ~~a~~ ~b~"}]}"#, "@all ~~a~~ ~b~"),
            (&broadcast, "@all db1 is down"),
            (&struck, "~~down~~ up"),
            (&code, "`+@all`"),
            (&preformatted, "```\n+@all\n```"),
        ] {
            assert_eq!(text(body.as_bytes()).as_deref().ok(), Some(message), "{body}");
        }
    }

    #[test]
    fn json_is_not_mistaken_for_a_form() {
        let link = "http://a.example/?x=1&payload=2";
        assert_eq!(text(format!(r#"{{"text":"{link}"}}"#).as_bytes()).as_deref().ok(), Some(link));
    }

    #[test]
    fn a_payload_without_text_is_refused() {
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
