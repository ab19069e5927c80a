//! Tests each rule with an input that violates it.

use crate::source::{Source, blanked};
use crate::{
    cycles, decisions_in_actors, guarantees, impurities, layers, links, ports, requests_without_attack, wrong_imports,
};

fn failures(rule: fn(&Source) -> Vec<String>, path: &str, text: &str) -> Vec<String> {
    rule(&Source::new(path, text))
}

#[test]
fn a_wrong_import_is_found_with_its_line_and_reason() {
    let path = "crates/replica/src/wire/lines.rs";
    let text =
        "//! x\nuse crate::machine::Origin;\nuse crate::{\n    session::Config,\n    wire::{self, limits},\n};\n";
    let found = failures(wrong_imports, path, text);
    assert_eq!(found.len(), 1, "{found:?}");
    assert!(found[0].starts_with(&format!("{path}:3: `wire` must not import `session`: the messages")), "{found:?}");
    assert_eq!(failures(wrong_imports, "crates/replica/src/novel/mod.rs", "").len(), 1);
    assert!(failures(wrong_imports, path, "// crate::session\n#[cfg(test)]\nuse crate::replica;").is_empty());
    let after_a_test = "#[cfg(test)]\nmod tests;\nuse crate::replica;";
    assert_eq!(failures(wrong_imports, path, after_a_test).len(), 1);
}

#[test]
fn a_dependency_on_the_platform_is_found_outside_of_its_crate_and_of_tests() {
    let count = |path, text| failures(crate::platform_dependencies, path, text).len();
    for text in ["#[cfg(target_os = \"linux\")]\nfn a() {}", "fn a() { read(\"/proc/self/mounts\"); }"] {
        assert_eq!([count("src/a.rs", text), count("crates/server/src/a.rs", text)], [1, 1]);
        assert_eq!([count("crates/platform/src/a.rs", text), count("tests/e2e/a.rs", text)], [0, 0]);
    }
    assert_eq!(count("src/a.rs", "// target_os\n#[cfg(test)]\nfn a() { read(\"/proc\"); }"), 0);
    assert_eq!(count("crates/server/Cargo.toml", "[target.'cfg(target_os = \"linux\")'.dependencies]"), 1);
}

#[test]
fn a_cycle_of_imports_is_named_file_by_file() {
    let found = |texts: [&str; 4]| {
        let names = ["mod", "ask", "core", "line"];
        let files = names
            .iter()
            .zip(texts)
            .map(|(name, text)| Source::new(&format!("crates/replica/src/session/{name}.rs"), text));
        cycles(&files.collect::<Vec<_>>())
    };
    let root = "mod ask;\npub use core::Core;";
    let line = "use super::{Config, limits::MAX};";
    let ask = "use super::core::Core;\n#[cfg(test)]\nmod tests {\n    use super::top::Top;\n}\n";
    let failures = found([root, ask, "use super::{\n    Config, line};", "use crate::session::{ask::Ask, x};"]);
    assert_eq!(failures.len(), 1, "{failures:?}");
    assert!(failures[0].starts_with("crates/replica/src/session: ask -> core -> line -> ask: "), "{failures:?}");
    assert_eq!(found([root, ask, "use super::Config;", line]).len(), 1, "through the root");
    let cycle_only_in_tests = "// super::ask\n#[cfg(test)]\nfn a() -> [u8; 4] { super::ask::b() }\nuse std::fmt;";
    assert!(found([root, ask, cycle_only_in_tests, "use super::core::Core;"]).is_empty());
}

#[test]
fn a_layer_that_knows_a_higher_one_is_found() {
    let count = |path, text| failures(layers::wrong_imports, path, text).len();
    for text in ["use crate::requests::find;", "use crate::{core::rule, Name};", "use super::super::dispatch::apply;"] {
        assert_eq!(count("chat/src/pager/calls.rs", text), 1, "{text}");
    }
    assert_eq!(count("chat/src/pager/calls.rs", "use super::callers;\nuse crate::{core::rule, types::Name};"), 0);
    assert_eq!(count("chat/src/novel.rs", ""), 1);

    let wrong_calls = |caller| {
        let defining = Source::new("chat/src/pager/a.rs", "\nimpl ApplyContext<'_> {\n    pub fn tell(&self) {}\n}");
        layers::wrong_calls(&[defining, Source::new(caller, "entry.tell(room)")]).len()
    };
    assert_eq!(["chat/src/core/a.rs", "chat/src/requests/a.rs"].map(wrong_calls), [1, 0]);
}

#[test]
fn io_in_pure_code_is_found() {
    assert_eq!(failures(impurities, "crates/consensus/src/quorum/node.rs", "let now = Instant::now();").len(), 1);
    assert_eq!(failures(impurities, "chat/src/dispatch/apply.rs", "use std::fs;").len(), 1);
    assert!(failures(impurities, "crates/storage/src/db.rs", "use std::fs;").is_empty());
}

#[test]
fn a_port_that_bypasses_the_bounds_is_found() {
    let count = |path, text| failures(ports::unbounded_writes, path, text).len();
    assert_eq!(count("crates/server/src/actors/clients/xmpp.rs", "stream.write_all(&stanza).await?;"), 1);
    assert_eq!(count("crates/server/src/actors/clients/xmpp.rs", "stream.write(&stanza).await?;"), 1);
    assert_eq!(count("crates/irc/src/driver.rs", "Pin::new(&mut self.stream).poll_write(task, &output)"), 1);
    assert_eq!(
        count("crates/server/src/actors/web/mod.rs", "builder.serve_connection(TokioIo::new(channel), service)"),
        1
    );
    assert_eq!(count("src/xmpp.rs", "let (stream, _) = listener.accept().await?;"), 1);
    assert_eq!(
        count("crates/server/src/actors/clients/xmpp.rs", "output.poll_write(&mut stream, &mut budget, task)"),
        0
    );
    assert!(!ports::stale_exceptions(&[]).is_empty());
}

#[test]
fn a_decision_in_an_actor_is_found() {
    assert_eq!(
        failures(
            decisions_in_actors,
            "crates/server/src/actors/heartbeat.rs",
            "if let SessionUpdate::Drain(_) = news {}"
        )
        .len(),
        1
    );
}

#[test]
fn blanking_handles_strings_characters_lifetimes_and_comments() {
    let text = "a(\"x \\\" y\", 'z', '\\'', r#\"u \" v\"#, b\"w\") /* c\n d */ + e<'f>::g // h\n'i";
    let code = blanked(text);
    assert_eq!(code.len(), text.len());
    assert_eq!(code.split_whitespace().collect::<String>(), "a(,,,,b)+e<'f>::g'i");
    assert_eq!(code.matches('\n').count(), 2);
}

#[test]
fn untested_guarantees_and_unknown_claims_are_found() {
    let page = "# x\n\n## Promises\n\n**Messages**\n- `ok` means\n  stored. So it is.\n- No crash.\n\n## Not promised\n\n- Speed.\n";
    let found = |header: &str| {
        guarantees::mismatches(&[Source::new(guarantees::PAGE, page), Source::new("tests/a.rs", header)])
    };
    assert!(found("//! x\n//!\n//! Holds: `ok` means stored.\n//! Holds: No crash.\n").is_empty());
    let failures = found("//! Holds: No crash.\n//! Holds: Speed.\n\n// Holds: `ok` means stored.\n");
    assert_eq!(failures.len(), 2, "{failures:?}");
    assert!(failures[0].contains("no test file has `Holds: `ok` means stored.`"), "{failures:?}");
    assert!(failures[1].starts_with("tests/a.rs:2: \"Speed.\" is not"), "{failures:?}");
    assert_eq!(guarantees::mismatches(&[Source::new("tests/a.rs", "//! x\n")]).len(), 1, "there is no such page");
}

#[test]
fn a_central_file_with_only_ignored_tests_is_found() {
    let count = |text: &str| guarantees::ignored_by_default(&["a.rs"], &[Source::new("a.rs", text)]).len();
    let slow = "#[test]\n#[ignore = \"slow\"]\nfn a() {}\n";
    assert_eq!(count(slow), 1);
    assert_eq!(count(&format!("{slow}#[test]\nfn b() {{}}")), 0);
}

#[test]
fn broken_links_are_found_in_subdirectories() {
    let count = |text: &str| {
        let readme = Source::new("README.md", "# The `first` chat, again\n");
        links::broken_links(&[Source::new("docs/using/a.md", text), readme]).len()
    };
    for broken in ["[a](b.md)", "[a](#b)", "[a](../../README.md#first-chat)", "![a](b.svg)", "[a](../../../deny.toml)"]
    {
        assert_eq!(count(broken), 1, "{broken}");
    }
    for valid in
        ["[a](../../tests)", "# B\n[a](#b)", "[a](../../README.md#the-first-chat-again)", "`[a](b)`", "[a](https://b)"]
    {
        assert_eq!(count(valid), 0, "{valid}");
    }
}

#[test]
fn a_message_that_names_a_missing_document_is_found() {
    let count = |text: &str| {
        links::broken_references(&[Source::new("src/a.rs", text), Source::new("docs/using/a.md", "# B\n")]).len()
    };
    assert_eq!(count("\"see docs/using/a.md#b.\""), 0);
    assert_eq!(count("\"see docs/using/a.md#c, or docs/using/b.md.\""), 2);
}

#[test]
fn a_request_without_an_attack_is_named() {
    let ops = [("LIST", "0"), ("SEND", "5"), ("ERASE", "8"), ("HELP", "help")]
        .map(|(name, number)| format!("pub const {name}: &str = \"{number}\";\n"))
        .concat();
    let attack = "// \"erase|1\"\nonce(\"0|x\\nhelp\"); pipelined(\"send|erase|8\");";
    let files = [("chat/src/grammar/numbers.rs", ops.as_str()), ("crates/lab/src/measure/siege/attacks/a.rs", attack)];
    let found = requests_without_attack(&files.map(|(path, text)| Source::new(path, text)));
    assert!(matches!(&found[..], [one] if one.contains("`erase`")), "{found:?}");
}

#[test]
fn a_feature_that_only_tests_enable_is_reported() {
    let count = |tests| crate::features::rebuilt_libraries("chat|\nlibc|std", tests).len();
    assert_eq!(count("chat|\nlibc|std\nproptest|std"), 0);
    assert_eq!(count("chat|testing\nlibc|std"), 1);
    // A build script may still use the library with the program's features.
    assert_eq!(count("chat|\nlibc|std\nlibc|extra_traits,std"), 1);
}

#[test]
fn a_list_item_inside_a_paragraph_is_found() {
    let found = |text| crate::markdown::merged_items(&crate::markdown::prose(text));
    assert_eq!(found("One. - `two`. -\n  three"), [5, 14]);
    assert!(found("One.\n- `a. - b`\n  - two: -1\n").is_empty());
}

#[test]
fn an_old_feature_is_reported_outside_of_rules_and_storage() {
    let count = |path, text| crate::formats::old_features(&Source::new(path, text)).len();
    let session = "crates/replica/src/session/core.rs";
    assert_eq!(count(session, "allows(Feature::RoomOrigins) && allows(chat::Feature::ShownPushes)"), 2);
    assert_eq!(count(session, "use chat::Feature::*;"), 1);
    assert_eq!(count(session, "Feature::ALL // Feature::Paging"), 0);
    assert_eq!(count("chat/src/requests/import.rs", "has_feature(Feature::Import)"), 0);
}
