//! Decides when a request ends without an outcome, and which reason its client is given.

use std::time::Duration;

use chat::{Command, RetryCode, comma_separated};

use super::read_queue::{ReadWaiter, WaitsFor};
use super::write_queue::WriteWaiter;
use crate::machine::FLOOR;
use crate::replica::context::Context;
use crate::session::messages::RetryLater;

/// The longest time that a read waits at a replica whose disk is full.
const FULL_DISK_READ_TIMEOUT: Duration = Duration::from_millis(500);

/// A request that was refused or has timed out, with the receiver of that reply.
#[derive(Debug)]
pub(crate) enum Refusal {
    Write(WriteWaiter, RetryLater),
    Read(ReadWaiter, RetryLater),
}

/// Returns the reason to refuse a new write at once, if there is one.
pub(super) fn of_write(cx: &Context) -> Option<RetryLater> {
    let disk_full = cx.cluster.disk_full_refusal().map(|why| retry(RetryCode::DiskFull, why));
    disk_full.or_else(|| slow_disk(cx)).or_else(|| long_out_of_contact(cx)).or_else(|| long_below_floor(cx))
}

/// Returns the refusal of a command whose format is not allowed yet.
pub(super) fn of_new_request(cx: &Context, command: &Command) -> Option<RetryLater> {
    // Any other command only waits for the floor.
    let format = cx.formats.required_format(command).filter(|format| *format > FLOOR)?;
    let missing = cx.voters_without(format);
    let text = if missing.is_empty() {
        "the cluster is enabling this new request; nothing was done, try again".to_owned()
    } else {
        let ids = comma_separated(missing.iter());
        format!(
            "this request works once all replicas are up with a release that knows it; nothing was done; missing: {ids}"
        )
    };
    Some(retry(RetryCode::Upgrading, text))
}

/// Returns the reason to refuse a new linearizable read at once, if there is one.
pub(super) fn of_read(cx: &Context) -> Option<RetryLater> {
    let follows = || cx.cluster.reachable_leader().is_some_and(|leader| leader != cx.id());
    // If too many disks are full, nothing new is committed, so this replica lacks nothing.
    if cx.cluster.disks.is_full && follows() && !cx.cluster.are_too_many_full() {
        return Some(cannot_follow());
    }
    slow_disk(cx).or_else(|| long_out_of_contact(cx)).or_else(|| long_below_floor(cx))
}

/// Returns how long a write request may wait for its outcome. The time allows for two disk writes (its own and the one
/// before), and for the way to the leader and from there to a majority.
pub(super) fn write_timeout(cx: &Context) -> Duration {
    if cx.cluster.disks.redirects_clients {
        return Duration::ZERO;
    }
    let timeout = cx.settings.request_timeout;
    timeout + timeout.min(2 * cx.cluster.disks.majority_write_time) + cx.round_trips(2)
}

/// Returns how long a read may wait.
pub(super) fn read_timeout(cx: &Context) -> Duration {
    let timeout = write_timeout(cx);
    if cx.cluster.disks.is_full { timeout.min(FULL_DISK_READ_TIMEOUT) } else { timeout }
}

/// Returns the reply to a write that has timed out. If it `was_sent` to a leader, it may still take effect.
pub(super) fn of_expired_write(cx: &Context, was_sent: bool) -> RetryLater {
    let lost = cx.out_of_contact();
    if was_sent {
        let cause = match lost {
            _ if cx.cluster.disks.redirects_clients => "the disk of this replica is slow",
            Some(_) => "the leader was lost",
            None => "the cluster did not answer in time",
        };
        let text = format!("{cause}, so this may have been done; under the same @key it is safe to send again");
        return retry(RetryCode::Unknown, text);
    }
    slow_disk(cx)
        .or_else(|| lost.map(|lost| no_leader(cx, lost)))
        .or_else(|| below_floor(cx))
        .unwrap_or_else(overloaded)
}

/// Returns the reply to a read that has timed out.
pub(super) fn of_expired_read(cx: &Context, waits_for: WaitsFor) -> RetryLater {
    if let Some(why) = slow_disk(cx) {
        return why;
    }
    let lost = cx.out_of_contact();
    match waits_for {
        _ if cx.cluster.disks.is_full => cannot_follow(),
        // The leader's answer arrives after the entries that this replica lacks.
        WaitsFor::Leader if lost.is_none() && cx.readiness().is_behind(cx.node.applied()) => catching_up(),
        WaitsFor::Leader => no_leader(cx, lost.unwrap_or_else(|| write_timeout(cx))),
        WaitsFor::Entries => below_floor(cx).unwrap_or_else(catching_up),
        WaitsFor::Time => below_floor(cx).unwrap_or_else(overloaded),
    }
}

/// Returns the refusal for requests while this replica's disk stays slow.
fn slow_disk(cx: &Context) -> Option<RetryLater> {
    let text = "the disk of this replica is slow; nothing was done, use another one";
    cx.cluster.disks.redirects_clients.then(|| retry(RetryCode::NotReady, text))
}

/// Returns the refusal for new requests if this replica has had no leader for longer than a request may wait.
fn long_out_of_contact(cx: &Context) -> Option<RetryLater> {
    let lost = cx.out_of_contact()?;
    (lost >= cx.settings.request_timeout + cx.round_trips(2)).then(|| no_leader(cx, lost))
}

/// Returns the refusal for new requests if this replica has waited for the floor for longer than a request may wait.
fn long_below_floor(cx: &Context) -> Option<RetryLater> {
    cx.formats.waiting_since().filter(|since| *since + cx.settings.request_timeout <= cx.now.at)?;
    below_floor(cx)
}

fn below_floor(cx: &Context) -> Option<RetryLater> {
    let text = "this replica is catching up, or waits for the upgrade of the others; nothing was done, use another one";
    cx.formats.is_below_floor().then(|| retry(RetryCode::NotReady, text))
}

fn no_leader(cx: &Context, lost: Duration) -> RetryLater {
    let seconds = lost.as_secs_f64();
    if cx.is_cut_off_from_leader(lost) {
        let text = format!("no link to the leader for {seconds:.1} s; nothing was done, use another replica");
        retry(RetryCode::NoLeader, text)
    } else if cx.cluster.is_majority_reachable(cx.now.at) {
        retry(RetryCode::NoLeader, format!("no leader for {seconds:.1} s; nothing was done, try again"))
    } else {
        let text = format!("no majority of the replicas in reach for {seconds:.1} s; nothing was done");
        retry(RetryCode::NoQuorum, text)
    }
}

fn catching_up() -> RetryLater {
    retry(RetryCode::NotReady, "this replica is catching up; try another one, or try again later")
}

/// Returns the refusal for a request that timed out although there is a leader, because the user's other requests took all the time.
fn overloaded() -> RetryLater {
    retry(RetryCode::Busy, "this replica has too much work; nothing was done, send fewer requests at a time")
}

fn cannot_follow() -> RetryLater {
    retry(RetryCode::DiskFull, "the disk of this replica is full, so it may lack the newest messages; use another one")
}

pub(crate) fn retry(code: RetryCode, text: impl Into<String>) -> RetryLater {
    RetryLater { code, text: text.into() }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::machine::Formats;
    use crate::replica::testkit::leader;

    #[test]
    fn a_replica_that_redirects_its_clients_refuses_reads_and_writes_at_once() {
        let (mut replica, _) = leader(Formats::RELEASED);
        let codes = |cx: &Context| [of_read(cx), of_write(cx)].map(|refusal| refusal.map(|refusal| refusal.code));
        assert_eq!(codes(&replica.cx), [None; 2]);
        replica.cx.cluster.disks.redirects_clients = true;
        assert_eq!(codes(&replica.cx), [Some(RetryCode::NotReady); 2]);
    }
}
