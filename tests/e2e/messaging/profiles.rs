//! Display names, pauses and mentions of a whole room, as other people see them.

use crate::messaging::web::{basic, post, web};
use crate::support::harness::{shared, together, with_web_ports};
use crate::support::person::{Person, matches};

#[test]
fn others_see_a_display_name_and_a_pause_at_another_replica() {
    let cluster = shared();
    let mut zoe = Person::new(&cluster, 1, "profile-owner");
    let mut bob = Person::new(&cluster, 2, "profile-reader");
    zoe.expect("profile|name|Zoë O’Brien", "ok|profile|name");
    zoe.expect("profile|name|Zoë @profile-reader", "err|BAD_TEXT|*");
    zoe.expect("profile|quiet|22:00-07:00[Europe/Atlantis]", "err|BAD_REQUEST|*");
    zoe.expect("profile|pause|2020-01-01", "err|BAD_REQUEST|*");
    assert_eq!(bob.reply_to("people|zoe o'b").data, ["person|profile-owner|member|active|-|Zoë O’Brien"]);

    zoe.expect("profile|pause|1h", "ok|profile|pause");
    let seen = bob.reply_to("whois|nobody|profile-owner").data;
    assert!(seen.len() == 1 && seen[0].starts_with("person|profile-owner|member|active|2"), "{seen:?}");

    zoe.expect("delete", "ok|delete|*");
    drop(Person::new(&cluster, 1, "profile-owner"));
    assert_eq!(bob.reply_to("whois|profile-owner").data, ["person|profile-owner|member|active|-|"]);
}

#[test]
#[ignore = "slow"]
fn the_word_here_mentions_the_room_when_typed_but_not_in_a_webhook() {
    let _turn = together();
    let cluster = with_web_ports("");
    let [mut ann, mut bob] = ["ann", "bob"].map(|name| Person::new(&cluster, 1, name));
    for person in [&mut ann, &mut bob] {
        person.expect("join|#ops", "ok|join|*");
    }
    let (status, ..) =
        post(web(&cluster, 1), "/rooms/ops?slack", &basic("ann:"), r#"{"text":"@channel is a variable"}"#);
    assert_eq!(status, 200);
    for name in ["here", "channel", "everyone"] {
        Person::new(&cluster, 2, name).expect("join|#ops", "ok|join|*");
    }
    for text in ["@here", "@channel: look", "(@Everyone)"] {
        let (_, id) = ann.sends("#ops", text);
        ann.expect(&format!("mentions|{id}"), "ok|mentions|0");
    }
    let levels = bob.reply_to("notify").data;
    assert!(levels.len() == 1 && matches("notify|#ops|mentioned|3|*", &levels[0]), "{levels:?}");
}
