//! Tests of the commands for schedules and holds, and of the table of commands that the web client shares.

use super::*;

const TIMING: &str = "1w|2027-03-01T09:00[Europe/Berlin]";

fn in_berlin() -> TestUser {
    let mut alice = TestUser::logged_in();
    alice.opens_ops();
    let night = "2027-01-12T01:37:00Z".parse().expect("a time");
    alice.console.formatter = MessageFormatter::new(false, TimeZone::get("Europe/Berlin").expect("a zone"), night);
    alice.console.set_wall_clock(night);
    alice
}

impl TestUser {
    /// Answers `shifts` with a week of 169 hours, which the first of `turns` has.
    fn receives_shifts(&mut self, stored: &str, turns: &str) -> String {
        let first = turns.split(',').next().expect("a name");
        let data = [
            format!("rotation|{stored}|{TIMING}|5m|1h"),
            format!("turns|{turns}"),
            format!("shift|{first}|2027-10-25T07:00:00.000Z|2027-11-01T08:00:00.000Z"),
        ];
        self.receives_reply(&data.each_ref().map(String::as_str), OkLine::Later("shifts|#ops|1"))
    }
}

#[test]
fn commands_take_the_same_arguments_as_in_the_web_client() {
    let table = include_str!("../../../../../../tests/browser/logic/slash-commands.txt");
    let rows = Vec::from_iter(table.lines().filter(|row| row.starts_with('/')));
    assert!(rows.len() > 50);
    for row in rows {
        let (command, expected) = row.split_once(" => ").expect(row);
        let requests = in_berlin().types(&format!("{command}\r"));
        let first = requests.first().map_or("refused", String::as_str);
        assert!(
            expected.strip_suffix('…').map_or(first == expected, |start| first.starts_with(start)),
            "{row}: {first}"
        );
    }
}

#[test]
fn each_confirmation_names_the_period() {
    for (command, words) in [
        ("/absence 2027-04-20", "you are absent for all of Tue 2027-04-20;"),
        ("/absence bob 2027-04-20T18:00", "bob is absent from now until Tue 2027-04-20T18:00,"),
        ("/override bob 2027-04-20 2027-04-22", "from Tue 2027-04-20 to the end of Thu 2027-04-22\n"),
        ("/maintenance 2027-04-20T22:00 2h", "are held from Tue 2027-04-20T22:00 for 2h\n"),
    ] {
        let mut alice = in_berlin();
        alice.types(&format!("{command}\r"));
        let shown = alice.is_answered(OkLine::Later("done"));
        assert!(shown.contains(words), "{shown:?}");
    }
}

#[test]
fn covering_a_shift_sends_its_end() {
    let mut alice = in_berlin();
    alice.types("/override dave shift\r");
    alice.receives_shifts("anna,bob,carol", "bob,carol,anna");
    assert_eq!(alice.types(""), ["override|#ops|dave||2027-11-01T08:00:00.000Z"]);
    assert!(alice.is_answered(OkLine::Later("override|#ops")).contains("until Mon 2027-11-01 09:00"));
}

#[test]
fn a_new_rotation_keeps_the_current_shift_unless_told_otherwise() {
    for (names, suffix, stored, is_saved) in [
        ("bob,carol,anna,dave", "", "anna,dave,bob,carol", true),
        ("anna,bob,carol,dave", "", "carol,dave,anna,bob", false),
        ("anna,bob,carol,dave", " now", "carol,dave,anna,bob", true),
    ] {
        let mut alice = in_berlin();
        alice.types(&format!("/rotation {names}{suffix}\r"));
        alice.receives_shifts("anna,bob,carol", "bob,carol,anna");
        assert_eq!(alice.types(""), [format!("shifts|#ops|5|{names}|{TIMING}")]);
        let shown = alice.receives_shifts(stored, names);
        assert_eq!(shown.contains("anna would take over the current shift from bob"), !is_saved, "{shown}");
        assert_eq!(alice.types(""), Vec::from_iter(is_saved.then(|| format!("set|#ops|rotation|{stored}|{TIMING}"))));
    }
}

#[test]
fn a_rotation_can_be_given_its_shifts() {
    for (typed, timing) in [
        ("every 1d Mon-Fri 2027-01-04T09:00", "1d mon-fri|2027-01-04T09:00[Europe/Berlin]"),
        ("EVERY 1w 2027-01-04T09:00 Asia/Tokyo now", "1w|2027-01-04T09:00[Asia/Tokyo]"),
    ] {
        let mut alice = in_berlin();
        assert_eq!(alice.types("/rotation anna bob every 1w\r"), [""; 0]);
        alice.types(&format!("/rotation anna bob {typed}\r"));
        alice.receives_shifts("anna,bob", "anna,bob");
        assert_eq!(alice.types(""), [format!("shifts|#ops|5|anna,bob|{timing}")]);
    }
}

#[test]
fn setting_targets_shows_the_order_that_results() {
    let mut alice = in_berlin();
    assert_eq!(alice.types("/then 1 #Leads, @max\r"), ["set|#ops|then|1|#leads,max"]);
    alice.is_answered(OkLine::Later("set|#ops"));
    assert_eq!(alice.types(""), ["oncall|#ops"]);
}

#[test]
fn a_caller_pages_without_a_question_and_is_told_what_comes_next() {
    let mut alice = in_berlin();
    assert_eq!(alice.types("/page #db is down\r"), ["oncall|#db"]);
    for request in ["oncall|#db", "trigger|#db|||is down"] {
        alice.is_answered(OkLine::Later("oncall|#db|-"));
        assert_eq!(alice.types(""), [request]);
    }
    let shown = alice.is_answered(OkLine::Later("trigger|72|new|2027-01-04T09:00:00.000Z"));
    assert!(shown.contains("you paged #db; @pager tells you who answers"), "{shown}");
}

#[test]
fn the_schedule_shows_holds_in_local_time() {
    let mut alice = in_berlin();
    assert_eq!(alice.types("/maintenance\r"), ["oncall|#ops"]);
    let data = [
        "maintenance|bob|2027-01-12T03:00:00.000Z",
        "hours|mon-fri 09:00-17:00[Europe/Berlin]|2027-01-12T08:00:00.000Z",
        "hold|maintenance|2027-01-12T08:00:00.000Z",
    ];
    let shown = alice.receives_reply(&data, OkLine::Later("oncall|#ops|-"));
    for part in ["maintenance by bob until Tue 2027-01-12 04:00", "hours: mon-fri", "held until Tue 2027-01-12 09:00"] {
        assert!(shown.contains(part), "{shown}");
    }
}

#[test]
fn the_schedule_marks_a_voided_override_and_dates_each_test() {
    let mut alice = in_berlin();
    alice.types("/oncall\r");
    let period = "2027-01-12T22:00:00.000Z|2027-01-13T06:00:00.000Z";
    let (cover, voided) = (format!("override|bob|{period}"), format!("override_voided|{period}"));
    let data = ["rotation|bob|||5m|1h", &cover, &voided, "oncall|bob|0"];
    let shown = alice.receives_reply(&data, OkLine::Later("oncall|#ops|-"));
    assert!(shown.contains("voided by an absence from Tue 2027-01-12 23:00 until"), "{shown}");
    assert_eq!(alice.types(""), ["contact|#ops"]);
    let data = ["reach|bob|ntfy|ntfy", "reach_tested|bob|ntfy|2026-12-01T23:30:00.000Z"];
    let shown = alice.receives_reply(&data, OkLine::Later("contact|#ops|listed|ntfy"));
    assert!(shown.contains("tested: bob (ntfy on 2026-12-02)"), "{shown}");
}
