//! Messages that are unusual: notices of bots, texts of several lines, and changes with an unknown outcome.

use super::Rig;
use crate::exchange::DriverAction;

#[test]
fn a_notice_with_terminal_colours_latin_1_or_too_many_bytes_is_cleaned_and_stored() {
    let long = "disk ".repeat(130);
    for (typed, stored) in [
        (&b"\x1b[31mFAILED\x1b[0m db1\x07"[..], "FAILED db1"),
        (b"FAILED db2 in K\xf6ln, 5 \x80", "FAILED db2 in Köln, 5 €"),
        (b"undefined \x81", "undefined \u{fffd}"),
        (b"gr\xc3\xbcn and gr\xfcn", "grün and grün"),
        (long.as_bytes(), &long),
    ] {
        let mut rig = Rig::alice("batch");
        rig.translator.received(&[b"NOTICE #ops :", typed, b"\r\n"].concat());
        rig.run();
        rig.answers(&format!("send|#ops|/notice {stored}"), "ok|sent|#ops|11|TIME");
        assert_eq!(rig.lines(), [""; 0]);
    }
}

#[test]
fn a_notice_that_is_too_long_for_the_replica_is_stored_in_parts_and_an_endless_one_is_cut() {
    let mut rig = Rig::alice("batch");
    rig.send(&format!("NOTICE #ops :{}", "ä".repeat(20_000)));
    let mut stored = String::new();
    while let Some(DriverAction::Ask(request, _)) = rig.actions.pop_front()
        && let Some(text) = request.strip_prefix("send|#ops|/notice ")
    {
        if request.len() > 1000 {
            rig.replies("err|TOO_LONG|the line is too long");
        } else {
            stored += text;
            rig.replies("ok|sent|#ops|11|TIME");
        }
    }
    assert_eq!(stored, "ä".repeat(6137) + "…");
}

#[test]
fn each_line_of_a_message_has_an_id_and_an_erasure_names_them_all() {
    let mut rig = Rig::alice("message-tags draft/message-redaction echo-message");
    rig.pushes("msg|11|bob|#ops|TIME|one\u{2028}two\u{2028}three");
    let lines = [("11", "one"), ("11-2", "two"), ("11-3", "three")];
    assert_eq!(rig.lines(), lines.map(|(id, text)| format!("@msgid={id} :bob PRIVMSG #ops :{text}")));
    rig.pushes("event|#ops|TIME|erased|bob|11");
    assert_eq!(rig.lines(), lines.map(|(id, _)| format!(":bob REDACT #ops {id}")));
    rig.send("REDACT #ops 11-2");
    rig.answers("history|#ops|12|1", "past|11|bob|#ops|TIME|\nok|history|1");
    rig.answers("erase|11", "ok|erase|1");
    assert_eq!(rig.lines(), lines.map(|(id, _)| format!(":alice REDACT #ops {id}")));
}

#[test]
fn an_edit_has_the_whole_new_text_and_a_star_on_each_line() {
    let mut rig = Rig::alice("message-tags");
    let text = "word ".repeat(200) + "changed";
    rig.pushes(&format!("event|#ops|TIME|edited|bob|9|{text}\u{2028}@bob: reboot"));
    assert!(rig.output.split_inclusive('\n').all(|line| line.len() <= "@+reply=9;+draft/reply=9 ".len() + 512));
    let lines = rig.lines();
    let texts = lines.iter().map(|line| line.strip_prefix("@+reply=9;+draft/reply=9 :bob PRIVMSG #ops :* "));
    assert_eq!(texts.collect::<Option<Vec<_>>>().map(|texts| texts.join(" ")), Some(format!("{text} bob: reboot")));
    rig.pushes("event|#ops|TIME|edited|bob|9|/notice fixed");
    rig.pushes("event|#ops|TIME|edited|bob|9|/me waves");
    let lines = ["NOTICE #ops :* fixed", "PRIVMSG #ops :* bob waves"];
    assert_eq!(rig.lines(), lines.map(|line| format!("@+reply=9;+draft/reply=9 :bob {line}")));
}

#[test]
fn a_change_with_an_unknown_outcome_is_not_reported_as_refused() {
    for (command, request, about) in [
        ("PRIVMSG #ops :hi", "send|#ops|hi", "PRIVMSG OUTCOME_UNKNOWN #ops"),
        ("@+reply=9;+draft/react=x TAGMSG #ops", "react|9|x", "TAGMSG OUTCOME_UNKNOWN #ops"),
        ("REDACT #ops 9", "erase|9", "REDACT OUTCOME_UNKNOWN #ops 9"),
        ("PART #ops", "leave|#ops", "PART OUTCOME_UNKNOWN #ops"),
    ] {
        let mut rig = Rig::alice("batch");
        rig.send(command);
        if request.contains('9') {
            rig.answers("history|#ops|10|1", "past|9|bob|#ops|TIME|\nok|history|1");
        }
        if command.starts_with("PART") {
            rig.answers("oncall|#ops", "retry|NO_LEADER|wait");
        }
        rig.answers(request, "retry|UNKNOWN|no replica answered in time; the request may have taken effect");
        let lines = rig.lines();
        assert!(lines.len() == 1 && lines[0].starts_with(&format!(":chat.irc FAIL {about} :")), "{lines:?}");
    }
}

#[test]
fn an_erasure_of_several_messages_redacts_each_of_them() {
    let mut rig = Rig::alice("message-tags draft/message-redaction");
    rig.pushes("event|#ops|TIME|erased|bob|7,8,9");
    assert_eq!(rig.lines(), [7, 8, 9].map(|id| format!(":bob REDACT #ops {id}")));
}

/// A `REDACT` from the server to the user would not identify the chat of a direct message.
#[test]
fn an_operators_erasure_comes_from_the_server_and_names_the_chat() {
    let mut rig = Rig::alice("message-tags account-tag draft/message-redaction");
    rig.pushes("event|#ops|TIME|erased|@operator|7");
    rig.pushes("event|bob|TIME|erased|@operator|8");
    assert_eq!(rig.lines(), [":chat.irc REDACT #ops 7", ":chat.irc REDACT bob 8"]);
}

#[test]
fn an_operators_change_of_owner_and_resolution_come_from_the_server() {
    let mut rig = Rig::alice("account-tag");
    rig.pushes("event|#ops|TIME|owner|@operator|alice");
    rig.pushes("event|#ops|TIME|resolved|@operator|7");
    assert_eq!(
        rig.lines(),
        [":chat.irc MODE #ops -o+o bob alice", ":chat.irc NOTICE #ops :@operator resolved incident 7"]
    );
}

#[test]
fn a_client_without_echo_sees_its_own_edits_in_a_room_but_not_its_own_reactions() {
    let mut rig = Rig::alice("message-tags");
    rig.pushes("event|#ops|TIME|edited|alice|9|fixed");
    rig.pushes("event|#ops|TIME|reacted|alice|9|x|1");
    assert_eq!(rig.lines(), ["@+reply=9;+draft/reply=9 :alice PRIVMSG #ops :* fixed"]);
}

#[test]
fn a_writer_is_told_that_an_account_has_kept_the_mention_of_the_person_on_call() {
    let warning =
        "@oncall means the account of that name, and not the person on call in #ops; @oncall-ops mentions them";
    for (reply, lines) in [
        ("shadowed|oncall|#ops\nok|mentions|1", vec![format!(":chat.irc NOTICE alice :{warning}")]),
        ("err|NO_SUCH_MESSAGE|it is erased", vec![]),
    ] {
        let mut rig = Rig::alice("batch");
        rig.send("PRIVMSG #ops :@oncall help");
        rig.answers("send|#ops|@oncall help", "ok|sent|#ops|11|TIME");
        rig.answers("mentions|11", reply);
        assert_eq!(rig.lines(), lines);
    }
    let mut rig = Rig::alice("batch");
    rig.send("NOTICE #ops :@oncall help");
    rig.answers("send|#ops|/notice @oncall help", "ok|sent|#ops|12|TIME");
    // A `NOTICE` gets no answer, so the next request only moves the read mark.
    rig.send("PRIVMSG #ops :next");
    rig.answers("read|#ops|12", "ok|read|#ops|12");
}

#[test]
fn tags_do_not_count_towards_the_length_of_a_line_and_a_label_comes_back_escaped() {
    let label = format!(r"a\\b\sc\:{}", "x".repeat(100));
    let text = "y".repeat(480);
    let mut rig = Rig::alice("labeled-response batch");
    rig.send(&format!("@label={label} PRIVMSG #ops :{text}"));
    rig.answers(&format!("send|#ops|{text}"), "ok|sent|#ops|11|TIME");
    assert_eq!(rig.lines(), [format!("@label={label} :chat.irc ACK")]);
}

#[test]
fn a_refused_parameter_with_a_space_is_not_repeated_as_two_parameters() {
    let mut rig = Rig::alice("batch");
    rig.send("JOIN :#two words");
    assert!(rig.lines()[0].starts_with(":chat.irc 403 alice * :"));
}

#[test]
fn typing_passes_in_both_directions() {
    let mut rig = Rig::alice("message-tags");
    rig.send("@+typing=active TAGMSG #ops");
    rig.answers("typing|active|#ops", "ok|typing");
    for (event, state, target) in
        [("#ops|TIME|typing|bob|active|7", "active", "#ops"), ("bob|TIME|typing|bob|done", "done", "alice")]
    {
        rig.pushes(&format!("event|{event}"));
        let line = rig.lines().concat();
        assert!(
            line.contains(&format!("+typing={state} :bob")) && line.ends_with(&format!("TAGMSG {target}")),
            "{line}"
        );
    }
}
