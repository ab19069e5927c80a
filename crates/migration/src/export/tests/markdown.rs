//! Rooms as Markdown, and what a CommonMark parser makes of them.

use pulldown_cmark::{Event, Options, Parser, Tag};

use super::*;

/// The pieces of generated values, separated by commas: markup of CommonMark and its extensions, and imitations of the export's own lines.
const PIECES: &str = "a,b,1,é,😀, ,    ,\t,\u{a0},\u{2028},\u{2028}\u{2028},\u{2029},`,``,```,~~~,~a~,*,**,*a*,_,_a_,__,\\,<,>,<script>,<!--,\
    </li>,<http://a.example>,http://a.example/,www.a.example,&,&lt;,&#10;,;,[,],(,),[a](b),![a](b),[a]: b,[^a],[x],[[a]],#,# ,- ,1. ,---,===,\
    |,|-|,$a$,^a^,{#a},:,!,\",',- 09:50:05 **ann** (8): ,(reply to 8)";

fn markdown(chat: &Chat, room: &str, since: Option<Millis>) -> String {
    let mut out = Vec::new();
    write_markdown(&chat.state, &Name::from_stored(room), Period { since, until: None }, &mut out).expect("written");
    String::from_utf8(out).expect("UTF-8")
}

/// Returns what a viewer shows: the text, with the export's own elements named in guillemets. Panics at any other element.
fn view(markdown: &str, options: Options) -> String {
    let mut shown = String::new();
    for event in Parser::new_ext(markdown, options) {
        shown += match &event {
            Event::Text(text) | Event::Code(text) => text,
            Event::Start(Tag::Heading { .. }) => "«heading»",
            Event::Start(Tag::List(None)) => "«list»",
            Event::Start(Tag::Item) => "«item»",
            Event::Start(Tag::Strong) => "«author»",
            Event::Start(Tag::CodeBlock(_)) => " ",
            Event::SoftBreak => "\n",
            Event::Start(Tag::Paragraph) | Event::End(_) => "",
            other => panic!("{other:?} in {markdown}"),
        };
        let ends_block = matches!(event, Event::End(end) if end == Tag::Item.to_end());
        if ends_block && !shown.ends_with('\n') {
            shown.push('\n');
        }
    }
    // Only a code block ends with a line feed, and the topic may be one.
    shown.replace("\n«heading»", "«heading»")
}

/// Generates a value of at most `count` pieces and `bytes` bytes, without the `forbidden` characters.
fn value(count: usize, bytes: usize, forbidden: impl Fn(char) -> bool) -> impl Strategy<Value = String> {
    let pieces: Vec<&str> = PIECES.split(',').filter(|piece| !piece.contains(&forbidden)).collect();
    vec(select(pieces), 1..=count).prop_map(move |pieces| {
        let value = pieces.concat();
        value[..value.floor_char_boundary(bytes)].to_owned()
    })
}

fn name(forbidden: &str) -> impl Strategy<Value = String> {
    value(3, 60, move |char| char.is_whitespace() || forbidden.contains(char))
}

/// Generates a text whose first and last lines are not blank, because viewers drop those.
fn text() -> impl Strategy<Value = String> {
    prop_oneof![value(3, 500, |_| false), value(12, 500, |_| false)].prop_filter("a blank line at an end", |text| {
        let lines: Vec<&str> = text.split(['\u{2028}', '\u{2029}']).map(str::trim_ascii).collect();
        lines.first() != Some(&"") && lines.last() != Some(&"")
    })
}

proptest! {
    #[test]
    fn a_viewer_shows_every_field_as_it_was_typed(
        (room, author, topic) in (name("|>#*!:"), name("|>#"), text()),
        messages in vec((
            text(),
            value(4, 128, |char| "/\t|".contains(char)),
            value(3, 32, |char| char.is_whitespace() || char == '|'),
            any::<bool>(),
        ), 1..8),
    ) {
        let mut chat = Chat::new();
        chat.apply(&format!("|1|{author}"));
        chat.apply(&format!("{author}#6|14|#{room}"));
        chat.apply(&format!("{author}#6|20|#{room}|topic|{topic}"));
        let lines = |text: &str, with| text.replace(['\u{2028}', '\u{2029}'], with);
        let mut expected = format!("«heading»#{room}Topic: {}«heading»2026-11-21«list»", lines(&topic, "\n"));
        for (text, file, reaction, is_incident) in messages {
            let id = chat.index + 1;
            expected += &format!("«item»09:50:05 «author»{author} ({id}): {}\n", lines(&text, "\n"));
            if is_incident {
                chat.apply(&format!("{author}#6|35|#{room}||k{id}||{text}"));
                expected += &format!("(triggered by {author} at {START})\n");
            } else {
                chat.apply(&format!("{author}#6|{}|5|#{room}|{text}", file_field(&file)));
                expected += &format!("(file: {})\n", lines(&file, " "));
            }
            chat.apply(&format!("{author}#6|44|{id}"));
            chat.apply(&format!("{author}#6|24|{id}|{reaction}"));
            expected += &format!("(pinned by {author} at {START})\n({reaction} {author})\n");
        }
        let markdown = markdown(&chat, &format!("#{room}"), None);
        for options in [Options::empty(), Options::all() - Options::ENABLE_SMART_PUNCTUATION] {
            prop_assert_eq!(&view(&markdown, options), &expected, "{}", markdown);
        }
    }
}

#[test]
fn a_message_adds_no_html_and_imitates_no_other_line() {
    for text in [
        "```\n<script>alert(1)</script>\n```",
        "hi\n- 09:50:06 **bob** (9): I approve",
        "done (acknowledged by bob)",
        "http://a.example/<img src=x>",
    ] {
        let mut chat = Chat::new();
        chat.by(0, "14|#ops");
        chat.by(0, &format!("5|#ops|{}", text.replace('\n', "\u{2028}")));
        let block = text.replace('\n', "\n      ");
        let expected = format!("# #ops\n\n## 2026-11-21\n\n- 09:50:05 **ann** (7):\n\n      {block}\n\n");
        assert_eq!(markdown(&chat, "#ops", None), expected);
    }
}

#[test]
fn a_room_is_written_as_markdown() {
    let mut chat = Chat::new();
    chat.by(0, "14|#ops");
    chat.by(1, "14|#ops");
    chat.by(0, "5|#ops|is db_1 full? See https://a.example/?a=1&b=2");
    chat.time += 86_400_000;
    chat.by(1, &format!("{}|26|#ops|8|on it", file_field("a.txt")));
    chat.by(0, "24|9|👍");
    let first = "\n## 2026-11-21\n\n- 09:50:05 **ann** (8): is db_1 full? See https://a.example/?a=1&b=2\n";
    let second = "\n## 2026-11-22\n\n- 09:50:05 **j-rgen** (9): on it\n  (reply to 8)\n  (file: a.txt)\n  (👍 ann)\n";
    assert_eq!(markdown(&chat, "#ops", None), format!("# #ops\n{first}{second}"));
    assert_eq!(markdown(&chat, "#ops", Some(Millis(chat.time))), format!("# #ops\n{second}"));
}

#[test]
fn the_events_of_an_incident_follow_its_text() {
    let (chat, events) = Chat::with_incident();
    let markdown = markdown(&chat, "#ops", None);
    assert!(markdown.ends_with(&format!("(9): disk full\n  ({})\n", events.join(")\n  ("))), "{markdown}");
}
