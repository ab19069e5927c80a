//! The table next to a real state, with a clock that goes in steps of 100 ms.

use chat::{Command, MapStorage, Outcome, Quota, SUBSCRIPTIONS, Storage as _, Subscribed};

use super::*;

const AFTER: Duration = Duration::from_secs(30);
const STEP: Duration = Duration::from_millis(100);

struct Leader {
    state: MapStorage,
    index: u64,
    pushes: Pushes,
    activity: Activity,
    start: Instant,
    now: Instant,
    /// What the push service answers. `None`: it hangs.
    end: Option<PushEnd>,
    entries: usize,
}

impl Leader {
    /// Ann, Bob and Cyd are in `#ops`. Bob has subscribed with ticket 1, by entry 11.
    fn new() -> Self {
        let (start, mut state) = (Instant::now(), MapStorage::new());
        state.take_steps(SUBSCRIPTIONS);
        let (pushes, activity) = (Pushes::new(AFTER), Activity::new(AFTER, AFTER));
        let mut leader =
            Self { state, index: 1, pushes, activity, start, now: start, end: Some(PushEnd::Done), entries: 0 };
        leader.pushes.lead(true, start);
        for line in ["|1|ann", "|1|bob", "|1|cyd", "ann#2|14|#ops", "bob#3|14|#ops", "cyd#4|14|#ops"] {
            leader.apply(line);
        }
        leader.apply(&format!("ann#2|31|key|{}|private", "K".repeat(87)));
        leader.apply("|1|dan");
        leader.subscribe("bob#3", 1, "a");
        leader.run(60);
        leader
    }

    fn wall(&self) -> Millis {
        Millis(1_000_000 + (self.now - self.start).as_millis() as u64)
    }

    fn apply(&mut self, line: &str) -> u64 {
        let command = Command::parse(line).expect(line);
        assert_eq!(command.to_string(), line);
        let (mut effects, wall) = (Vec::new(), self.wall());
        self.index += 1;
        let Ok(outcome) =
            chat::apply(&mut self.state, self.index, wall, false, &Quota::default(), &command, &mut effects);
        assert!(!matches!(outcome, Outcome::Refused(_)), "{line}: {outcome}");
        for effect in &effects {
            self.activity.see(effect, self.now);
            self.pushes.see(effect, self.now);
        }
        self.index
    }

    fn subscribe(&mut self, speaker: &str, ticket: u32, path: &str) {
        if !self.subscriptions().iter().any(|one| one.ticket.to_string() == format!("{ticket:064}")) {
            self.apply(&format!("{speaker}|22|{ticket:064}"));
        }
        self.apply(&format!(
            "{speaker}|31|{ticket:064}|{}|{}|https://push.example/{path}",
            "B".repeat(87),
            "A".repeat(22)
        ));
    }

    fn subscriptions(&self) -> Vec<chat::Subscription> {
        let Ok(all) = self.state.subscriptions(Subscribed::After(SubscriptionId(0), usize::MAX));
        all
    }

    /// Another replica leads, which knows only the log.
    fn is_replaced(&mut self) {
        self.pushes = Pushes::new(AFTER);
        self.pushes.lead(true, self.now);
    }

    /// The pushes of so many seconds: the second, the chat, the text, the count, and `!` if it is urgent.
    fn run(&mut self, seconds: u64) -> Vec<String> {
        let (begun, mut sent) = (self.now, Vec::new());
        while self.now < begun + Duration::from_secs(seconds) {
            self.now += STEP;
            while let Some(Unpushed { subscription, fresh, .. }) = self.ask() {
                let (about, subscription) = (&fresh[0], (subscription.account, subscription.id));
                let (second, urgent) = ((self.now - begun).as_secs(), if about.is_urgent { "!" } else { "" });
                sent.push(format!("{second} {} {} {}{urgent}", about.name, about.newest.text, about.count));
                self.end.into_iter().for_each(|end| self.pushes.ended(subscription, end, self.now));
            }
            if let Some(pushed) = self.pushes.progress(self.now) {
                self.entries += 1;
                self.apply(&Command::Pushed(pushed).to_string());
            }
        }
        sent
    }

    fn ask(&mut self) -> Option<Unpushed> {
        loop {
            let (question, query) = self.pushes.next(self.now)?;
            if let Some(push) = self.answer(question, &query) {
                return Some(push);
            }
        }
    }

    fn answer(&mut self, question: PushQuestion, query: &Query) -> Option<Unpushed> {
        let (Ok(answer), times) = (chat::answer(&self.state, query), (self.now, self.wall()));
        self.pushes.answered((question, answer, MessageId(self.index)), &self.activity, times).map(|push| *push)
    }
}

const NONE: [&str; 0] = [];

#[test]
fn a_burst_is_one_push_and_the_next_one_about_its_chat_waits() {
    let mut leader = Leader::new();
    (1..=100).for_each(|n| _ = leader.apply(&format!("ann#2|5|bob|m{n}")));
    assert_eq!(leader.run(10), ["2 ann m100 100!"]);
    leader.apply("ann#2|5|bob|more");
    leader.apply("cyd#4|5|bob|other");
    assert_eq!(leader.run(100), ["2 cyd other 1!", "22 ann more 101!"]);
    assert_eq!(leader.entries, 2, "the log knows the first push, and then the last two");
}

#[test]
fn what_is_read_in_time_is_not_pushed_and_later_deeds_postpone_nothing() {
    let mut leader = Leader::new();
    let id = leader.apply("ann#2|5|bob|seen");
    assert_eq!(leader.run(1), NONE);
    leader.apply(&format!("|mark||3:2:{id}"));
    assert_eq!(leader.run(5), NONE);
    leader.apply("ann#2|5|bob|missed");
    assert_eq!(leader.run(20), NONE);
    leader.apply("bob#3|5|cyd|busy");
    assert_eq!(leader.run(100), ["5 ann missed 1!"]);
}

#[test]
fn the_level_of_a_room_says_what_is_pushed() {
    let (plain, named, all) = ("ann#2|5|#ops|plain", "ann#2|&bob|5|#ops|named", "ann#2|&all|5|#ops|all");
    for (choice, line, expected) in [
        ("bob#3|28|#ops|default", plain, None),
        ("bob#3|28|#ops|default", named, Some("2 #ops named 1!")),
        ("bob#3|28|#ops|default", all, Some("2 #ops all 1!")),
        ("bob#3|28|#ops|all", plain, Some("2 #ops plain 1")),
        ("bob#3|28|#ops|all", "bob#3|5|#ops|own", None),
        ("ann#2|20|#ops|notify|all", plain, Some("2 #ops plain 1")),
        ("bob#3|28|#ops|nothing", named, None),
        ("bob#3|28|ann|nothing", "ann#2|5|bob|muted", None),
        ("bob#3|28|ann|mentioned", "ann#2|5|bob|plain", None),
        ("bob#3|28|ann|mentioned", "ann#2|&bob|5|bob|named", Some("2 ann named 1!")),
    ] {
        let mut leader = Leader::new();
        leader.apply(choice);
        leader.apply(line);
        assert_eq!(leader.run(60), Vec::from_iter(expected), "{choice}, {line}");
    }
}

#[test]
fn a_flood_neither_hides_another_sender_nor_postpones_its_own_push() {
    let mut leader = Leader::new();
    leader.apply("cyd#4|5|bob|help");
    let mut sent = Vec::new();
    for _ in 0..40 {
        (0..1_100).for_each(|_| _ = leader.apply("ann#2|5|bob|noise"));
        sent.extend(leader.run(1));
    }
    assert_eq!(sent, ["1 cyd help 1!", "1 ann noise 1000!", "1 ann noise 1000!"]);
}

#[test]
fn failures_are_repeated_with_the_newest_message_and_refusals_are_not() {
    let mut leader = Leader::new();
    leader.end = Some(PushEnd::Failed(None));
    leader.apply("ann#2|5|bob|one");
    let seconds = |sent: Vec<String>| {
        sent.iter().map(|push| push.split(' ').next().unwrap_or_default().to_owned()).collect::<Vec<_>>()
    };
    assert_eq!(seconds(leader.run(3_100)), ["2", "7", "17", "37", "77", "157", "317", "637", "1277", "2177", "3077"]);
    leader.end = Some(PushEnd::Failed(Some(Duration::MAX)));
    leader.apply("ann#2|5|bob|two");
    assert_eq!(leader.run(900), ["877 ann two 2!"]);
    leader.end = Some(PushEnd::Refused);
    assert_eq!(leader.run(9_000), ["3577 ann two 2!"]);
    leader.end = Some(PushEnd::Gone);
    leader.apply("ann#2|5|bob|three");
    assert_eq!(leader.run(9_000), ["2 ann three 3!"]);
    assert!(leader.subscriptions().is_empty() && leader.pushes.browsers.is_empty());
}

#[test]
fn a_new_leader_repeats_only_what_the_log_does_not_know() {
    let mut leader = Leader::new();
    leader.apply("ann#2|5|bob|noted");
    assert_eq!(leader.run(5).len(), 1);
    leader.end = None;
    leader.apply("cyd#4|5|bob|on its way");
    assert_eq!(leader.run(5), ["2 cyd on its way 1!"]);
    leader.is_replaced();
    assert_eq!(leader.run(60), ["0 cyd on its way 1!"]);
    leader.now += AGE_MAX;
    leader.is_replaced();
    assert_eq!(leader.run(60), NONE, "it is too old");
}

#[test]
fn a_replica_that_no_longer_leads_sends_nothing_and_a_refused_read_is_repeated() {
    let mut leader = Leader::new();
    leader.apply("ann#2|5|bob|hi");
    leader.now += READ_WITHIN;
    let (question, _) = leader.pushes.next(leader.now).expect("it is due");
    leader.pushes.is_refused(question, leader.now);
    leader.now += INTERVAL;
    let (question, query) = leader.pushes.next(leader.now).expect("it is due again");
    leader.pushes.lead(false, leader.now);
    assert_eq!(leader.answer(question, &query), None);
    assert_eq!(leader.run(60), NONE);
}

#[test]
fn services_that_hang_hold_two_attempts_of_an_account_and_sixteen_in_all() {
    let mut leader = Leader::new();
    leader.end = None;
    (2..=5).for_each(|ticket| leader.subscribe("bob#3", ticket, &ticket.to_string()));
    leader.apply("ann#2|5|bob|hi");
    assert_eq!(leader.run(60).len(), ACCOUNT_ATTEMPTS_MAX);
    for n in 10..30 {
        let id = leader.apply(&format!("|1|u{n}"));
        leader.subscribe(&format!("u{n}#{id}"), n, &n.to_string());
        leader.apply(&format!("ann#2|5|u{n}|hi"));
    }
    assert_eq!(leader.run(60).len(), ATTEMPTS_MAX - ACCOUNT_ATTEMPTS_MAX);
}

#[test]
fn a_subscription_belongs_to_one_login_and_ends_with_its_ticket() {
    let accounts = |leader: &Leader| leader.subscriptions().iter().map(|one| one.account.0).collect::<Vec<_>>();
    let mut leader = Leader::new();
    leader.apply("ann#2|5|bob|waits");
    leader.subscribe("bob#3", 1, "a");
    assert_eq!(leader.run(5).len(), 1, "a repeat drops nothing");
    leader.apply("ann#2|5|cyd|older");
    leader.subscribe("cyd#4", 2, "a");
    leader.is_replaced();
    assert_eq!((accounts(&leader), leader.run(5).len()), (vec![4], 0));
    let tickets = (2..=21).map(|ticket| format!("bob#3|22|{ticket:064}")).collect::<Vec<_>>().join(" ");
    for lines in
        [&format!("bob#3|31|{:064}|end", 1), &format!("bob#3|22|end|{:064}", 1), "bob#3|13|$new", "bob#3|4", &tickets]
    {
        let mut leader = Leader::new();
        lines.split(' ').for_each(|line| _ = leader.apply(line));
        assert_eq!(accounts(&leader), [0; 0], "{lines}");
    }
}
