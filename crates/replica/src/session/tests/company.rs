//! Who gets a pass through the company login, and what it allows. The first letter of a code stands for the person at the provider.
//!
//! Holds: The company login opens only an account that was linked to it.

use chat::limits::PASS_MILLIS;
use chat::{Command, Millis, NEWEST_FORMAT};

use crate::session::messages::SessionUpdate;
use crate::session::testkit::{World, config};
use crate::session::{CompanyLogin, SessionConfig};

struct Team(World);

impl Team {
    /// Ann is an admin, and bob has a password.
    fn new() -> Self {
        let mut team = Self(World::new(0));
        team.0.replica.storage.set_format(NEWEST_FORMAT);
        team.ok("create|ann|pw\ncreate|bob|pw");
        team.operate("role|ann|admin");
        team
    }

    fn operate(&mut self, change: &str) {
        let line = format!("operator|@k{}|{change}", self.0.replica.index);
        self.0.replica.apply(&Command::parse(&line).expect("a command"), &mut Vec::new());
    }

    /// Returns the last line that a new connection gets. `GRANT` stands for the redirect URI and the verifier.
    fn say(&mut self, lines: &str) -> String {
        self.say_at("https://id.example", lines).lines().last().expect("an answer").to_owned()
    }

    /// Returns all lines that a new connection gets from a replica with this provider.
    fn say_at(&mut self, issuer: &str, lines: &str) -> String {
        let login = CompanyLogin {
            redirect_uris: vec!["https://chat.example/".to_owned()],
            issuer: issuer.to_owned(),
            key: [1; 32],
        };
        let n = self.0.connect(SessionConfig { company_login: login.into(), ..config() });
        self.0.say(n, &lines.replace("GRANT", "https://chat.example/|v"))
    }

    /// Returns the last field of the answer.
    fn ok(&mut self, lines: &str) -> String {
        let answer = self.say(lines);
        assert!(answer.starts_with("ok|"), "{lines}: {answer}");
        answer.rsplit('|').next().expect("a field").to_owned()
    }

    fn refuses(&mut self, lines: &str, code: &str) {
        let answer = self.say(lines);
        assert!(answer.starts_with(&format!("err|{code}|")), "{lines}: {answer}");
    }

    /// Returns the request that logs in with the first pass.
    fn link_bob(&mut self) -> String {
        format!("login|bob|{}", self.ok("login|bob|pw\ncompany|link|GRANT|b"))
    }
}

#[test]
fn each_misuse_is_refused() {
    let mut team = Team::new();
    let by_ticket = format!("login|ann|{}", team.ok("login|ann|pw\nticket"));
    let by_pass = team.link_bob();
    let invitation = team.ok("login|ann|pw\nadmin|invite|1d|1");
    let reset = team.ok("login|ann|pw\nadmin|reset|bob");
    for (lines, code) in [
        ("company|login|https://other.example/|v|b", "FORBIDDEN"),
        ("company|start|https://chat.example/x", "FORBIDDEN"),
        ("company|login|GRANT|stranger", "NO_SUCH_USER"),
        ("company|link|GRANT|stranger", "NOT_LOGGED_IN"),
        ("login|bob|pw", "WRONG_PASSWORD"),
        ("login|bob", "WRONG_PASSWORD"),
        ("login|ann|pw\ncompany|link|GRANT|b", "FORBIDDEN"),
        ("login|ann|pw\ncompany|signout", "FORBIDDEN"),
        (&by_pass.replace("bob", "ann"), "WRONG_PASSWORD"),
        (&format!("{by_ticket}\ncompany|link|GRANT|a"), "FORBIDDEN"),
        (&format!("{by_pass}\ncompany|link|GRANT|thief"), "FORBIDDEN"),
        (&format!("{by_pass}\npasswd|mine"), "FORBIDDEN"),
        (&format!("redeem|{invitation}|zoe|pw"), "FORBIDDEN"),
        (&format!("company|redeem|{invitation}|ann|GRANT|z"), "NAME_TAKEN"),
        (&format!("company|redeem|{invitation}|zoe|GRANT|b"), "FORBIDDEN"),
        (&format!("company|redeem|{reset}|bob|GRANT|z"), "FORBIDDEN"),
    ] {
        team.refuses(lines, code);
    }
    team.ok(&format!("company|redeem|{invitation}|zoe|GRANT|z"));
    team.refuses(&format!("company|redeem|{invitation}|yan|GRANT|y"), "FORBIDDEN");
    team.ok(&format!("redeem|{reset}|bob|new"));
    team.refuses("company|login|GRANT|b", "NO_SUCH_USER");
}

#[test]
fn a_pass_ends_after_ten_minutes_a_newer_one_a_suspension_or_a_reset() {
    let endings: [fn(&mut Team); 4] = [
        |team| team.0.replica.now = Millis(PASS_MILLIS + team.0.replica.index),
        |team| drop(team.ok("company|login|GRANT|b")),
        |team| {
            team.operate("suspend|bob");
            team.refuses("company|login|GRANT|b", "FORBIDDEN");
            team.operate("resume|bob");
        },
        |team| team.operate("13|bob|$new"),
    ];
    for end in endings {
        let mut team = Team::new();
        let by_pass = team.link_bob();
        team.0.replica.now = Millis(PASS_MILLIS - 1);
        team.ok(&format!("{by_pass}\nticket"));
        end(&mut team);
        team.refuses(&by_pass, "WRONG_PASSWORD");
    }
}

#[test]
fn linking_keeps_devices_only_if_a_password_has_guarded_them() {
    let mut team = Team::new();
    let [bobs, eves] = ["login|bob|pw", "create|eve"].map(|login| team.ok(&format!("{login}\nticket")));
    let by_pass = team.link_bob();
    team.ok("login|eve\ncompany|link|GRANT|e");
    team.refuses(&format!("login|eve|{eves}"), "WRONG_PASSWORD");
    team.ok(&format!("login|bob|{bobs}"));
    team.ok(&format!("{by_pass}\ncompany|signout"));
    team.refuses(&format!("login|bob|{bobs}"), "WRONG_PASSWORD");
    team.ok("company|login|GRANT|b");
}

#[test]
fn the_connection_that_ends_its_password_stays_logged_in() {
    let mut team = Team::new();
    team.ok("login|bob|pw\ncompany|link|GRANT|b\nticket");
    let pass = team.ok("company|login|GRANT|b");
    team.ok(&format!("login|bob|{pass}\ncompany|signout\nticket"));
}

#[test]
fn a_connection_that_outlasts_its_password_has_only_the_rights_of_its_ticket() {
    for (login, refusal) in [("login|bob|pw\nticket", "err|FORBIDDEN|"), ("login|bob|pw", "err|NOT_LOGGED_IN|")] {
        for request in ["contact|qr", "delete"] {
            let Team(mut world) = Team::new();
            let n = world.connect(config());
            world.say(n, login);
            let bob = world.replica.account("bob").expect("it exists");
            world.conns[n].updates(SessionUpdate::PasswordRetired(bob));
            let answer = world.say(n, request);
            let last = answer.lines().last().expect("an answer");
            assert!(last.starts_with(refusal), "{request}: {answer}");
            assert_eq!(last.contains("ticket"), login.ends_with("ticket"), "{request}: {answer}");
        }
    }
}

#[test]
fn only_the_person_and_admins_see_what_an_account_is_linked_to() {
    let mut team = Team::new();
    let by_pass = team.link_bob();
    for (login, issuer, state) in [
        (&*by_pass, "https://id.example", Some("current")),
        ("login|ann|pw", "https://new.example", Some("former")),
        ("create|eve", "https://id.example", None),
    ] {
        let answer = team.say_at(issuer, &format!("{login}\ntraits|bob"));
        let expected = state.map(|state| format!("company|bob|{state}|https://id.example|b@example.org"));
        assert_eq!(answer.lines().find(|line| line.starts_with("company|")), expected.as_deref(), "{answer}");
    }
    assert!(team.say("company|login|GRANT|stranger").contains("linked to stranger@example.org;"));
}

#[test]
fn a_voucher_changes_nothing_until_it_links_one_account() {
    let mut team = Team::new();
    let invitation = team.ok("login|ann|pw\nadmin|invite|1d|5");
    let before = team.0.replica.index;
    let [bobs, zoes] = ["b", "z"].map(|code| {
        let answer = team.say(&format!("company|identify|GRANT|{code}"));
        let fields = answer.strip_prefix("ok|company|identify|");
        fields.and_then(|it| it.strip_suffix(&format!("|{code}@example.org"))).expect(&answer).to_owned()
    });
    assert_eq!(team.0.replica.index, before);
    team.refuses(&format!("login|bob|pw\ncompany|link|https://chat.example/|w|{bobs}"), "FORBIDDEN");
    team.refuses(&format!("login|bob|pw\ncompany|link|https://other.example/|v|{bobs}"), "FORBIDDEN");
    team.ok(&format!("login|bob|pw\ncompany|link|GRANT|{bobs}"));
    team.ok(&format!("company|redeem|{invitation}|zoe|GRANT|{zoes}"));
    for lines in [
        format!("company|login|GRANT|{bobs}"),
        format!("company|identify|GRANT|{bobs}"),
        format!("company|redeem|{invitation}|yan|GRANT|{zoes}"),
        "company|identify|GRANT|b".to_owned(),
    ] {
        team.refuses(&lines, "FORBIDDEN");
    }
    assert!(team.say("company|login|GRANT|z").starts_with("ok|company|pass|zoe|"));
}

#[test]
fn a_deleted_account_frees_its_identity_and_a_namesake_does_not_inherit_it() {
    let mut team = Team::new();
    let by_pass = team.link_bob();
    team.ok(&format!("{by_pass}\ndelete\ncreate|bob|other"));
    team.refuses("company|login|GRANT|b", "NO_SUCH_USER");
    team.operate("1|imported|$none");
    let welcome = team.ok("login|ann|pw\nadmin|welcome|imported");
    team.refuses(&format!("redeem|{welcome}|imported|pw"), "FORBIDDEN");
    team.ok(&format!("company|redeem|{welcome}|imported|GRANT|b"));
    assert!(team.say("company|login|GRANT|b").starts_with("ok|company|pass|imported|"));
}

#[test]
fn getting_a_pass_changes_nothing_about_the_connections_own_login() {
    let mut team = Team::new();
    team.link_bob();
    team.ok("login|ann|pw\ncompany|login|GRANT|b\nticket");
}

#[test]
fn a_newcomer_gets_a_password_in_a_cluster_without_a_company_login() {
    let mut team = Team::new();
    let invitation = team.ok("login|ann|pw\nadmin|invite|1d|1");
    let n = team.0.connect(config());
    let answer = team.0.say(n, &format!("redeem|{invitation}|zoe|pw"));
    assert!(answer.starts_with("ok|create|zoe"), "{answer}");
}
