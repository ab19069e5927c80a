//! Converts the payload of a Slack incoming webhook to readable text.
//!
//! Many programs know only that form: JSON, or a form with it in the field `payload`. This reads all words and addresses in `text`,
//! `blocks` and `attachments`, each at its place. Colours and icons are left out.

pub mod copies;
pub mod rich_text;
mod values;

use chat::pager::{Alert, AlertLink, Severity};
use chat::{ErrCode, Refusal};
use serde_json::{Map, Value};

use self::values::{each, literal};
use super::mrkdwn::{self, Labels, format_link};
use crate::text::{emoji_names, without_mark};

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
    message_text(&payload).map(|text| (with_rare_emoji(&text), severity(&payload))).ok_or_else(|| {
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
///
/// Slack shows `text` only in notifications if there are blocks, so it often repeats them. It is then left out.
pub fn message_text(payload: &Value) -> Option<String> {
    convert(payload, |text, blocks| copies::is_repeated_in(text, &blocks.join("\n")))
}

/// Like [`message_text`], for an alert, whose first line is its title. That is `text`, unless the blocks begin with it.
pub fn alert_text(payload: &Value) -> Option<String> {
    convert(payload, |text, blocks| {
        let title = text.lines().next().unwrap_or_default();
        blocks.first().is_some_and(|first| copies::is_repeated_in(title, first))
            && copies::is_repeated_in(text, &blocks.join("\n"))
    })
}

/// Replaces the emoji names that the clients do not know.
pub fn with_rare_emoji(text: &str) -> String {
    emoji_names::replace_in_prose(text, emoji_names::find_rare)
}

/// `is_copy` decides whether `text` is left out, given the lines of the blocks.
fn convert(payload: &Value, is_copy: impl Fn(&str, &[String]) -> bool) -> Option<String> {
    let source = literal(&payload["text"]);
    let mut lines = SlackLines { lines: Vec::new(), labels: mrkdwn::find_labels(&source) };
    lines.block(&payload["blocks"]);
    let text = if payload["mrkdwn"] == false { mrkdwn::expand_references(&source) } else { mrkdwn::translate(&source) };
    let is_said = !lines.lines.is_empty()
        && (is_copy(&text, &lines.lines) || is_copy(&mrkdwn::expand_bare_broadcasts(&text), &lines.lines));
    if !text.is_empty() && !is_said {
        lines.lines.insert(0, text);
    }
    for attachment in each(&payload["attachments"]) {
        lines.attachment(attachment);
    }
    if lines.lines.is_empty() {
        return None;
    }
    let text = lines.finish();
    let links_names = matches!(literal(&payload["link_names"]).as_str(), "true" | "1") || payload["parse"] == "full";
    Some(if links_names { mrkdwn::expand_bare_broadcasts(&text) } else { text })
}

#[derive(Default)]
struct SlackLines<'a> {
    lines: Vec<String>,
    labels: Labels<'a>,
}

impl SlackLines<'_> {
    fn add(&mut self, line: &str) {
        let line = line.trim();
        if !line.is_empty() {
            self.lines.push(line.to_owned());
        }
    }

    /// Joins the lines. A block of code that a sender has cut off ends with its field, so that it hides no mention in the next one.
    fn finish(self) -> String {
        let last = self.lines.len().saturating_sub(1);
        let close = |(at, line): (usize, String)| match chat::Fenced::open_fence(&line) {
            Some(fence) if at < last => format!("{line}\n{fence}"),
            _ => line,
        };
        self.lines.into_iter().enumerate().map(close).collect::<Vec<_>>().join("\n")
    }

    fn attachment(&mut self, attachment: &Value) {
        let link = |label: &str, to: &str| format_link(&plain(&attachment[label]), &plain(&attachment[to]));
        self.add(&plain(&attachment["pretext"]));
        self.add(&link("author_name", "author_link"));
        let before = self.lines.len();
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
        if self.lines.len() == before {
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
            (_, "rich_text_section") => self.add(&rich_text::paragraph(block, &self.labels)),
            (_, "rich_text_list") if each(&block["elements"]).all(|item| item["type"] == "rich_text_section") => {
                self.lines.extend(rich_text::list(block, &self.labels))
            }
            (_, "rich_text_quote") => self.lines.extend(rich_text::quote(block, &self.labels)),
            (_, "rich_text_preformatted") => self.add(&rich_text::code(block, &self.labels)),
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
    lines.lines.join(" ")
}

/// The text of a value in Slack's markup.
fn plain(value: &Value) -> String {
    mrkdwn::translate(&literal(value))
}

#[cfg(test)]
mod tests {
    use chat::pager::AlertList;
    use serde_json::json;

    use super::*;
    use crate::http::posts::post_content;
    use crate::http::posts::query::BodyFormat;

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
            (&rich("preformatted", r#"{"type":"text","text":"``` @all"}"#), "````\n``` @all\n````"),
        ] {
            assert_eq!(text(body.as_bytes()).as_deref().ok(), Some(message), "{body}");
        }
    }

    fn section(text: &str) -> Value {
        json!({ "type": "rich_text_section", "elements": [{ "type": "text", "text": text }] })
    }

    /// Converts a payload with this `text`, and one `rich_text` block.
    fn rich(fallback: &str, elements: &Value) -> String {
        let payload = json!({ "text": fallback, "blocks": [{ "type": "rich_text", "elements": elements }] });
        text(payload.to_string().as_bytes()).expect("it has words")
    }

    fn steps() -> Value {
        json!([
            section("Failover:\n"),
            { "type": "rich_text_list", "style": "ordered", "elements": [section("stop the writers")] },
            { "type": "rich_text_list", "style": "ordered", "indent": 1, "elements": [section("all of them")] },
            { "type": "rich_text_list", "style": "ordered", "offset": 1, "elements": [section("promote db2")] },
            { "type": "rich_text_quote", "elements": [{ "type": "text", "text": "never\non a Friday\n" }] },
        ])
    }

    const STEPS: &str = "Failover:\n1. stop the writers\n    1. all of them\n2. promote db2\n> never\n> on a Friday";

    #[test]
    fn rich_text_keeps_its_numbers_bullets_and_quotes() {
        assert_eq!(rich("", &steps()), STEPS);
        let lists = json!([
            { "type": "rich_text_list", "style": "bullet", "elements": [section("a\nb"), section("c")] },
            { "type": "rich_text_list", "style": "bullet", "indent": 1, "elements": [section("d")] },
            { "type": "rich_text_list", "style": "bullet", "border": 1, "elements": [section("e")] },
        ]);
        assert_eq!(rich("", &lists), "• a\n  b\n• c\n    ◦ d\n> • e");
        let huge = json!({
            "type": "rich_text_list", "style": "ordered", "indent": u64::MAX, "offset": u64::MAX, "elements": [section("a")],
        });
        assert!(rich("", &huge).len() < 100);
    }

    #[test]
    fn a_text_that_the_blocks_repeat_is_said_once() {
        for copy in [
            "*Failover:*\n1. stop the writers\n    a. all of them\n2. promote db2\n&gt; never\n&gt; on a Friday",
            "Failover: stop the writers, all of them, promote db2",
            "promote db2",
        ] {
            assert_eq!(rich(copy, &steps()), STEPS);
        }
        for other in ["promote db3", "<!here> Failover", "db2 promote", ":fire:", ":fire: Failover"] {
            assert!(rich(other, &steps()).ends_with(&format!("\n{STEPS}")), "{other}");
        }
        let pieces = json!([
            { "type": "user", "user_id": "U1" }, { "type": "text", "text": " thanks" }, { "type": "emoji", "name": "pray" },
            { "type": "text", "text": " in " }, { "type": "channel", "channel_id": "C1" },
        ]);
        let thanks = json!({ "type": "rich_text_section", "elements": pieces });
        assert_eq!(rich("<@U1|anna> thanks:pray: in <#C1|ops>", &thanks), "@anna thanks🙏 in #ops");
    }

    #[test]
    fn a_repeated_text_remains_the_title_of_an_alert() {
        let blocks = ["Alert", "db1 is *down*"].map(|text| json!({ "type": "section", "text": text }));
        let body = json!({ "text": "db1 is down", "blocks": blocks }).to_string();
        let content = post_content(body.as_bytes(), BodyFormat::Slack, 8_000).expect("it has words");
        assert_eq!(content.text.as_str(), "Alert\u{2028}db1 is *down*");
        assert_eq!(content.alerts(), AlertList::new([Alert::from_text("db1 is down\nAlert\ndb1 is down")], 0));
    }

    #[test]
    fn rare_emoji_names_become_emoji() {
        let body = br#"{"text":":green_book: :toolbox: :man-shrugging: :fire: :+1::skin-tone-2: `:otter:` a:otter: :custom:"}"#;
        assert_eq!(text(body).as_deref().ok(), Some("📗 🧰 🤷‍♂️ :fire: :+1::skin-tone-2: `:otter:` a:otter: :custom:"));
        let pieces = json!([{ "type": "emoji", "name": "new_name", "unicode": "1f44d-1f3fb" }, { "type": "emoji", "name": "custom" }]);
        assert_eq!(rich("", &json!({ "type": "rich_text_section", "elements": pieces })), "👍🏻:custom:");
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
