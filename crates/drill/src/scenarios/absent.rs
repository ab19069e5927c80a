//! A reader whose connection is open, but carries no packets: the replica still counts it as online, and pushes to it.
//!
//! Holds: A message counts as delivered only after the recipient's kernel has acknowledged it.

use std::collections::HashSet;
use std::time::Duration;

use crate::load::number;
use crate::stage::{BETWEEN, DrillRun, READER};
use crate::{DrillError, LineClient, Msg, read_mailbox};

/// How long a reader waits for its next line. It is long because a kernel that got no answer for a while waits as long again to retransmit.
const LINE_WAIT: Duration = Duration::from_secs(30);

/// The time limit for reading what the kernel has already received.
const DRAIN_WAIT: Duration = Duration::from_millis(10);

/// Drops a reader's packets to the replica, and then those from it too, while a writer continues. Another connection of the account checks
/// that all messages of a cut are undelivered. Each time the links come back, and the old connection continues. At the end the reader's
/// host disappears, and a new connection shows the rest. `shown_again` counts the messages that both connections showed, because the host
/// disappeared before their acknowledgement arrived.
pub fn half_dead_reader(stage: &mut DrillRun) -> Result<(), DrillError> {
    let (_, followers) = stage.roles()?;
    let home = followers[0];
    let elsewhere = followers[1];
    stage.route(&followers[2..]);
    stage.await_acks(BETWEEN)?;
    let guest = stage.network().guest();
    let address = stage.cluster.address(home);
    let mut reader = LineClient::greet(stage.network().connect_from_guest(address, LINE_WAIT)?, LINE_WAIT)?;
    let mut shown = log_in(&mut reader)?;

    // Messages whose acknowledgements do not arrive stay undelivered, and are shown later, once.
    for (label, both) in [("the reader is not heard", false), ("the reader is cut off", true)] {
        catch_up(&mut reader, &mut shown, stage.acked())?;
        let deaf: &[(&[u16], &[u16])] = &[(&[guest], &[home]), (&[home], &[guest])];
        stage.cut(label, if both { deaf } else { &deaf[..1] })?;
        // One may have been taken, and not answered yet, before the cut.
        let before = stage.acked() + 1;
        stage.await_acks(BETWEEN)?;
        let until = stage.acked();
        let waiting = read_mailbox(stage.cluster.address(elsewhere), READER)?;
        let waiting: HashSet<usize> = waiting.iter().filter_map(|message| number(&message.text)).collect();
        let kept = (before + 1..=until).all(|number| waiting.contains(&number));
        stage.check(kept, "a message was marked that its reader cannot have acknowledged");
        stage.join()?;
        stage.await_acks(BETWEEN)?;
    }
    catch_up(&mut reader, &mut shown, stage.acked())?;

    // Its host is gone for good. Another replica shows the rest to a new connection.
    stage.cut("the reader's host is gone", &[(&[guest], &[home]), (&[home], &[guest])])?;
    stage.await_acks(BETWEEN)?;
    drain_received(&mut reader, &mut shown)?;
    drop(reader);
    let mut reader = stage.cluster.connect(elsewhere, LINE_WAIT)?;
    // The reader skips what it was shown before: it cannot know whether the replica received its acknowledgements.
    let last = shown.last().map_or(0, |message| message.id);
    let (again, new): (Vec<Msg>, Vec<Msg>) = log_in(&mut reader)?.into_iter().partition(|message| message.id <= last);
    stage.add_fact("shown_again", again.len());
    shown.extend(new);
    read_the_rest(stage, &mut reader, shown)
}

/// Logs the reader in, in automatic mode, and returns its waiting messages in the order of their ids.
pub(super) fn log_in(reader: &mut LineClient) -> Result<Vec<Msg>, DrillError> {
    reader.request_ok(&format!("2|{READER}"))?;
    let mut messages = reader.request_ok("6|")?.messages()?;
    messages.extend(reader.pushes_so_far());
    // The reader sorts by id, as it may: each mailbox is in id order, and pushes go ahead of a backlog.
    messages.sort_by_key(|message| message.id);
    Ok(messages)
}

/// Reads pushes until `shown` has `count` messages.
fn catch_up(reader: &mut LineClient, shown: &mut Vec<Msg>, count: usize) -> Result<(), DrillError> {
    while shown.len() < count {
        shown.push(reader.push()?);
    }
    Ok(())
}

/// Stops the writer, and reads its remaining messages through `reader`. The drill is judged by those and by the ones already in `shown`.
pub(super) fn read_the_rest(
    stage: &mut DrillRun,
    reader: &mut LineClient,
    mut shown: Vec<Msg>,
) -> Result<(), DrillError> {
    catch_up(reader, &mut shown, stage.stop_writer())?;
    stage.record_reading(shown);
    Ok(())
}

/// Reads what the reader's kernel had received before the cut: it has acknowledged that, so no other connection gets it.
fn drain_received(reader: &mut LineClient, shown: &mut Vec<Msg>) -> Result<(), DrillError> {
    reader.set_timeout(DRAIN_WAIT);
    loop {
        match reader.push() {
            Ok(message) => shown.push(message),
            Err(DrillError::Timeout { .. }) => return Ok(()),
            Err(error) => return Err(error),
        }
    }
}
