//! Attacks of users with accounts, whose requests are few and expensive, or are refused.

use std::time::Duration;

use anyhow::Context;
use drill::LineClient;

use super::super::context::{AttackContext, id_of};
use super::super::probes;
use super::super::swarm::{Next, attack_all_replicas, flood_logged_in, once, pipelined};

/// The number of message ids in one `erase`.
const ERASED_IDS: usize = 900;
/// The number of accounts of one attacker.
const SENDERS: usize = 1_000;
/// The number of messages in the history that is read.
const HISTORY_MESSAGES: usize = 50_000;
/// The number of accounts that one connection creates and sends from.
const PIPELINED_ACCOUNTS: usize = 200;
/// The number of reads that one connection sends at once.
const PIPELINED_READS: usize = 5_000;
/// The number of messages per `MAIL_INTERVAL`. That is 500 a second, of which the victim can read half.
const MAIL_AT_ONCE: usize = 50;
const MAIL_INTERVAL: Duration = Duration::from_millis(100);
/// The time limit for an answer, which is longer than a request may take by default.
const ANSWER_WAIT: Duration = Duration::from_secs(5);

/// Floods the cluster with long `erase` requests. All their ids exist except the last, which is looked up last.
pub fn erase(context: &mut AttackContext) -> anyhow::Result<()> {
    let own = (0..ERASED_IDS).map(|n| format!("5|eraser|{n}"));
    let sent = context.prepare(["1|eraser".to_owned()].into_iter().chain(own))?;
    let mut ids: Vec<&str> = sent.iter().skip(1).filter_map(id_of).collect();
    ids.push("999999999");
    flood_logged_in(context, 40, "2|eraser", &[pipelined(&format!("8|{}", ids.join(",")))])
}

/// Floods the cluster with long texts to an account that does not exist.
pub fn refused_sends(context: &mut AttackContext) -> anyhow::Result<()> {
    context.prepare(["1|shouter"])?;
    flood_logged_in(context, 40, "2|shouter", &[pipelined(&format!("5|nobody|{}", "x".repeat(8_000)))])
}

/// Fills a mailbox twice as fast as its owner reads it.
pub fn deliver(context: &mut AttackContext) -> anyhow::Result<()> {
    context.prepare(probes::backlog())?;
    let mail = format!("5|{}|{}\n", probes::VICTIM, "x".repeat(probes::TEXT_BYTES)).repeat(MAIL_AT_ONCE);
    let mut client = LineClient::connect(context.at.clients[0], ANSWER_WAIT)?;
    client.request("1|sender")?;
    context.begin()?;
    let mut due = Duration::ZERO;
    while context.should_continue_at(due)? {
        due += MAIL_INTERVAL;
        client.send_bytes(mail.as_bytes())?;
        (0..MAIL_AT_ONCE).try_for_each(|_| client.reply().map(drop))?;
    }
    Ok(())
}

/// Sends as many valid messages as the cluster accepts, from one account.
pub fn mail(context: &mut AttackContext) -> anyhow::Result<()> {
    context.prepare(["1|sender", "1|sink"])?;
    flood_logged_in(context, 100, "2|sender", &[pipelined("5|sink|x")])
}

/// Sends as many valid messages as possible from many accounts, because the cluster shares its time by account.
pub fn many_accounts(context: &mut AttackContext) -> anyhow::Result<()> {
    context.prepare((0..SENDERS).map(|n| format!("1|sender{n}")))?;
    let line = pipelined("5|sender0|x");
    attack_all_replicas(context, SENDERS, |n, round| {
        Next::Send(if round == 0 { once(&format!("2|sender{n}")) } else { line.clone() })
    })
}

/// Floods the cluster with reads of a long history, both unfiltered and for a name that is rare in it.
pub fn history(context: &mut AttackContext) -> anyhow::Result<()> {
    let start = ["1|rare", "1|reader", "5|rare|once"].map(str::to_owned);
    context.prepare(start.into_iter().chain((0..HISTORY_MESSAGES).map(|n| format!("5|reader|{n}"))))?;
    flood_logged_in(context, 100, "2|reader", &["7|rare||1000", "7|||1000"].map(pipelined))
}

/// Floods the cluster with acknowledgements of messages that do not exist yet.
pub fn acks(context: &mut AttackContext) -> anyhow::Result<()> {
    context.prepare(["1|acker"])?;
    flood_logged_in(context, 100, "2|acker", &[pipelined("9|9223372036854775807")])
}

/// Floods the cluster with requests that each have a new idempotency key of the greatest length.
pub fn keys(context: &mut AttackContext) -> anyhow::Result<()> {
    context.prepare(["1|smith"])?;
    attack_all_replicas(context, 40, |n, round| {
        let keyed = |key| format!("@{:0>64}|9|9223372036854775807\n", format!("{n}-{round}-{key}"));
        let lines = || (0..256).map(keyed).collect::<String>().into_bytes().into();
        Next::Send(if round == 0 { once("2|smith") } else { lines() })
    })
}

/// Sends all lines at once, as an honest script does with `nc`. No request may time out while it waits for the others, and no message may
/// be sent from the previously logged-in account.
pub fn pipeline(context: &mut AttackContext) -> anyhow::Result<()> {
    context.prepare(["1|boss", "1|taken"])?;
    let names = (0..PIPELINED_ACCOUNTS).map(|n| if n % 10 == 9 { "taken".to_owned() } else { format!("u{n}") });
    let lines: String = names.map(|name| format!("1|{name}|pw\n5|boss|I am {name}\n")).collect();
    context.begin()?;
    let mut sender = LineClient::connect(context.at.clients[0], ANSWER_WAIT)?;
    sender.send_bytes(lines.as_bytes())?;
    let mut reader = LineClient::connect(*context.at.clients.last().context("a replica")?, ANSWER_WAIT)?;
    reader.send_bytes("0|^z\n".repeat(PIPELINED_READS).as_bytes())?;
    context.count("retries", 0);
    for n in 0..PIPELINED_READS {
        if !context.should_continue()? {
            break;
        }
        let has_sender_answer = n < 2 * PIPELINED_ACCOUNTS;
        for client in [&mut reader].into_iter().chain(has_sender_answer.then_some(&mut sender)) {
            let answer = client.reply()?.last;
            context.count(if answer.starts_with("retry|") { "retries" } else { "answers" }, 1);
        }
    }
    let mut boss = LineClient::connect(context.at.clients[0], ANSWER_WAIT)?;
    boss.request("2|boss")?;
    let received = boss.request("6|")?.messages()?;
    let wrong = received.iter().filter(|message| message.text != format!("I am {}", message.from)).count();
    context.count("wrong_names", wrong as u64);
    Ok(())
}

/// Creates, uses and deletes accounts without pause.
pub fn churn(context: &mut AttackContext) -> anyhow::Result<()> {
    attack_all_replicas(context, 100, |n, round| {
        let life = |name| format!("create|{name}\nticket\nticket|end\nlogout\nlogin|{name}\nhelp\ndelete\n");
        let lives: String = (0..20).map(|at| life(format!("u{n}-{round}-{at}"))).collect();
        Next::Send(once(&format!("{lives}create|p{n}-{}\npasswd|secret\nquit", fastrand::u64(..))))
    })
}

/// Lists, labels and revokes the tickets of an account that has as many as it may, and many connections, which each revocation examines.
pub fn devices(context: &mut AttackContext) -> anyhow::Result<()> {
    context.prepare(["create|roamer"])?;
    let label = "é".repeat(30);
    let lines =
        format!("ticket\ndevice|label|{label}\ndevice\nticket\ndevice|suggest|{label}\nticket|end\ndevice|remove|1");
    attack_all_replicas(context, 1_000, |_, round| Next::Send(once(if round == 0 { "login|roamer" } else { &lines })))
}
