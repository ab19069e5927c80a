//! The operations, in an order in which each finds what it needs. Those that remove data come late.

use std::fs;
use std::time::Duration;

use anyhow::ensure;
use chat::FactStorage as _;
use drill::wait_until;
use plainsong_replica::machine::MachineStorage as _;
use plainsong_storage::StateView;

use super::history::{ABSENT, PASSWORD};
use super::{Aged, logins};
use crate::ANSWER_WAIT;

pub type Operation = fn(&mut Aged) -> anyhow::Result<()>;

/// The replica that is stopped, repaired and wiped.
const REPAIRED: u16 = 3;

/// The operations that spend most of their time copying whole databases.
pub const COPYING: [&str; 3] = ["backup", "backup --keep", "wiped replica, from a snapshot"];

pub const ALL: &[(&str, Operation)] = &[
    ("nothing for five seconds", |_| {
        drill::pass(Duration::from_secs(5));
        Ok(())
    }),
    ("status, report and lists", |aged| {
        ["status", "report", "account list", "room list"].iter().try_for_each(|line| aged.command(line))
    }),
    ("changes of accounts and rooms", |aged| {
        let lines =
            ["account suspend p10", "account resume p10", "account password p11 --generate", "room owner #r02 p04"];
        lines.iter().try_for_each(|line| aged.command(line))
    }),
    ("backup", |aged| aged.command("backup -i 1 --to backup")),
    ("backup --keep", |aged| aged.command("backup -i 2 --to series --keep 1")),
    ("verify of the backup", |aged| aged.command("verify backup")),
    ("verify of a replica", |aged| aged.command("verify -i 1")),
    ("export", |aged| aged.command("export -i 1 --to all.zip")),
    ("export DIR --account", |aged| aged.command("export data/2 --account p00 --to p00.zip")),
    ("export --room", |aged| aged.command("export -i 1 --room #r00")),
    ("log", |aged| ["log -i 1", "log -i 1 --account p07 --tail 5"].iter().try_for_each(|line| aged.command(line))),
    ("replay --mailbox", |aged| aged.command("replay -i 1 --into replayed --mailbox #r00")),
    ("login by lines, and find", logins::by_lines),
    ("20 logins by IRC", logins::by_irc),
    ("login in the terminal", logins::by_terminal),
    ("login in the browser", logins::by_browser),
    ("later import", import_later),
    ("message erase --room", |aged| aged.command("message erase --room #r00 --before 2023-01-01")),
    ("account close --erase", |aged| aged.command("account close p05 --erase")),
    ("room end, until it is purged", end_room),
    ("rebuild --state", |aged| repair(aged, |aged| aged.command("rebuild -i 3 --state --yes"))),
    ("wiped replica", wipe),
    ("restore of one replica", |aged| {
        repair(aged, |aged| {
            aged.cluster.empty(REPAIRED)?;
            aged.command("restore --from backup -i 3")
        })
    }),
    ("new host", add_host),
    ("forget", |aged| aged.command("forget")),
    ("wiped replica, from a snapshot", wipe),
    ("restore of the cluster, without traffic", restore_all),
];

fn import_later(aged: &mut Aged) -> anyhow::Result<()> {
    aged.command("import later.jsonl --merge-accounts")?;
    let mut client = aged.cluster.connect(1, ANSWER_WAIT)?;
    client.request_all(["ack|0".to_owned(), format!("login|{ABSENT}|{PASSWORD}")])?;
    let chats = client.request_ok("chats|1000")?.data;
    let has_unread = |line: &String| line.starts_with("chat|#r01|") && line.split('|').nth(5) != Some("0");
    ensure!(chats.iter().any(has_unread), "the import hides unread messages: {chats:?}");
    Ok(())
}

fn end_room(aged: &mut Aged) -> anyhow::Result<()> {
    aged.command("room end #r01")?;
    let ended = aged.cluster.status(aged.cluster.await_leader()?)?.replicas.iter().map(|replica| replica.applied).max();
    for id in aged.cluster.ids() {
        let is_purged = || {
            drill::pass(Duration::from_millis(200));
            let view = StateView::open(&aged.cluster.data_dir(id)).ok()??;
            (Some(view.store().applied().0) > ended && !view.store().is_purging()).then_some(())
        };
        wait_until("the room is purged", aged.time_max(), is_purged)?;
    }
    Ok(())
}

/// Stops a replica for `work`, and then waits until it has caught up and has all files.
fn repair(aged: &mut Aged, work: Operation) -> anyhow::Result<()> {
    aged.cluster.terminate(REPAIRED)?;
    work(aged)?;
    aged.start(REPAIRED)?;
    await_margin(aged)
}

fn await_margin(aged: &Aged) -> anyhow::Result<()> {
    aged.cluster.await_state_within("the cluster survives a failure", aged.time_max(), |status| status.spare > 0)?;
    Ok(())
}

fn wipe(aged: &mut Aged) -> anyhow::Result<()> {
    repair(aged, |aged| aged.command("rebuild -i 3 --from-others --yes"))
}

fn add_host(aged: &mut Aged) -> anyhow::Result<()> {
    let id = aged.cluster.join()?;
    aged.await_replica(id)?;
    let left = aged.cluster.take_out("leave", id)?;
    ensure!(left.status.success(), "it cannot leave: {}", String::from_utf8_lossy(&left.stderr));
    aged.cluster.await_end(id, ANSWER_WAIT)?;
    Ok(())
}

fn restore_all(aged: &mut Aged) -> anyhow::Result<()> {
    aged.traffic = None;
    let ids = aged.cluster.ids();
    aged.cluster.kill_all(&ids)?;
    for id in &ids {
        fs::remove_dir_all(aged.cluster.data_dir(*id))?;
    }
    aged.command("restore --from backup -i 1")?;
    aged.command("recover --force -i 1 --lost 2,3 --yes")?;
    for id in &ids {
        aged.cluster.spawn(*id)?;
        aged.meter.watch(aged.cluster.pid(*id)?);
    }
    for id in ids {
        aged.await_replica(id)?;
    }
    await_margin(aged)
}
