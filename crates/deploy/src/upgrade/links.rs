//! Keeps one connection open to each replica and polls `status` over it. The loss of a connection shows that the replica went down.

use std::time::Duration;

use chat::ServerLine;
use plainsong_client::LineStream;
use plainsong_command::access::Servers;
use plainsong_command::report::Report;
use tokio::sync::mpsc;
use tokio::time::{MissedTickBehavior, interval};

use super::UpgradeEvent;
use super::view::StatusLinkEvent;

/// How often a replica is asked, or a connection tried.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// The maximum number of lines in an answer, including unsolicited lines before it.
const ANSWER_LINES_MAX: usize = 4096;

/// Keeps reconnecting to the replica at this address, and forwards its status reports.
pub(super) async fn watch(servers: Servers, id: u64, address: String, events: mpsc::Sender<UpgradeEvent>) {
    let mut ticks = interval(POLL_INTERVAL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        ticks.tick().await;
        let why = match servers.open_for_status(&address).await.map(|(open, _)| open) {
            Ok(open) if u64::from(open.replica) != id => format!("replica {} answers at {address}", open.replica),
            Ok(mut open) => {
                if events.send(UpgradeEvent::Link(id, StatusLinkEvent::Connected)).await.is_err() {
                    return;
                }
                forward_lines(&mut open.stream, id, &events).await
            }
            Err(error) => error.to_string(),
        };
        if events.send(UpgradeEvent::Link(id, StatusLinkEvent::Lost(why))).await.is_err() {
            return;
        }
    }
}

/// Passes on the reports until the connection ends. Returns why it did.
async fn forward_lines(stream: &mut LineStream, id: u64, events: &mpsc::Sender<UpgradeEvent>) -> String {
    let mut ticks = interval(POLL_INTERVAL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut answer = Vec::new();
    let mut is_owed = false;
    loop {
        while let Some(line) = stream.take_line() {
            let line = String::from_utf8_lossy(&line).into_owned();
            match ServerLine::parse(&line) {
                ServerLine::Bye { .. } => return line,
                ServerLine::Final { .. } => {
                    is_owed = false;
                    answer.push(line);
                    // A refusal does not count as a report, so the previous report eventually expires.
                    if let Some(report) = Report::parse("", &std::mem::take(&mut answer)) {
                        // The receiver lives until this task is dropped.
                        let _ = events.send(UpgradeEvent::Link(id, StatusLinkEvent::Report(report))).await;
                    }
                }
                _ if answer.len() == ANSWER_LINES_MAX => return "its answer is too long".to_owned(),
                _ => answer.push(line),
            }
        }
        tokio::select! {
            advanced = stream.advance(true) => if let Err(error) = advanced { return error.to_string() },
            _ = ticks.tick(), if !is_owed => {
                stream.output.extend_from_slice(b"status|\n");
                is_owed = true;
            }
        }
    }
}
