//! The effect of each signal on a running replica. SIGTERM and SIGINT end it. SIGHUP reads `limits` again, and retries the order
//! of a certificate. SIGUSR1 and SIGUSR2 have no effect, because tools that rotate logs may send them.

use std::io;
use std::sync::Arc;

use futures_util::FutureExt as _;
use plainsong_replica::replica::events::{Event, StopReason};
use rustix::termios::tcgetsid;
use tokio::signal::unix::{Signal, SignalKind, signal};

use super::reload::ConfigFile;
use super::{Running, ServerError, ready};
use crate::acme::AutomaticCertificate;
use crate::actors::envelope::Envelope;

/// Installs handlers so that SIGHUP, SIGUSR1 and SIGUSR2 do not end this process, even while it opens its files or asks to join. The
/// handlers stay after their temporary runtime has ended.
pub(super) fn outlive_log_rotation() -> Result<(), ServerError> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().map_err(fail)?;
    let _inside = runtime.enter();
    for kind in [SignalKind::hangup(), SignalKind::user_defined1(), SignalKind::user_defined2()] {
        drop(signal(kind).map_err(fail)?);
    }
    Ok(())
}

fn fail(source: io::Error) -> ServerError {
    ServerError::System { what: "cannot wait for signals", source }
}

/// The streams of the signals that a replica handles. They receive every signal from their creation on.
pub(super) struct Signals {
    term: Signal,
    int: Signal,
    hangup: Signal,
    others: [Signal; 2],
    /// Whether a signal has asked the replica to stop.
    asked_to_stop: bool,
}

impl Signals {
    pub(super) fn new() -> Result<Self, ServerError> {
        let listen = |kind| signal(kind).map_err(fail);
        Ok(Self {
            term: listen(SignalKind::terminate())?,
            int: listen(SignalKind::interrupt())?,
            hangup: listen(SignalKind::hangup())?,
            others: [listen(SignalKind::user_defined1())?, listen(SignalKind::user_defined2())?],
            asked_to_stop: false,
        })
    }

    /// Returns whether a signal has asked the replica to stop, including one that arrived after [`wait`] had returned.
    pub(super) fn is_stop_requested(&mut self) -> bool {
        self.asked_to_stop || [&mut self.term, &mut self.int].into_iter().any(|it| it.recv().now_or_never().is_some())
    }
}

/// Waits until the replica has stopped serving, and returns why. SIGTERM or SIGINT starts a graceful shutdown, and a
/// second such signal ends the process at once.
pub(super) async fn wait(
    signals: &mut Signals,
    running: &mut Running,
    file: &ConfigFile<'_>,
    acme: Option<&AutomaticCertificate>,
) -> Result<StopReason, ServerError> {
    let had_terminal = has_terminal();
    let shared = Arc::clone(&running.shared);
    let mut stop_reason = None;
    loop {
        tokio::select! {
            ending = &mut running.ending => {
                let ending = ending.unwrap_or(StopReason::Stopped);
                return Ok(stop_reason.filter(|_| ending == StopReason::Stopped).unwrap_or(ending));
            }
            // The replica shuts down gracefully, so that its clients can go to another replica.
            reason = shared.shutdown_signal.triggered(), if stop_reason.is_none() => {
                stop_reason = Some(reason);
                running.client_ports.drain();
                running.replicator.do_send(Envelope(Event::Stop(shared.shutdown_signal.bye_code())));
                continue;
            }
            _ = signals.term.recv() => {}
            _ = signals.int.recv() => {}
            _ = signals.hangup.recv() => {
                // A replica that was started in a terminal ends when that is closed.
                if !had_terminal || has_terminal() {
                    file.reload(&running.connection_settings);
                    running.replicator.do_send(Envelope(file.status_detail()));
                    if let Some(acme) = acme {
                        acme.retry_now();
                    }
                    continue;
                }
                if signals.asked_to_stop {
                    continue;
                }
            }
            name = either(&mut signals.others) => {
                log::info!("{name} has no effect; SIGHUP reads `limits` again, SIGTERM stops this replica");
                continue;
            }
        }
        if signals.asked_to_stop {
            log::warn!("second request to stop: exiting at once");
            std::process::exit(130);
        }
        signals.asked_to_stop = true;
        log::info!("stopping: no new connections, then leadership is handed over, then sessions end");
        ready::notify_stopping();
        running.client_ports.drain();
        running.replicator.do_send(Envelope(Event::Stop(shared.shutdown_signal.bye_code())));
    }
}

/// Whether this process belongs to the terminal of its log. No process belongs to a closed terminal.
fn has_terminal() -> bool {
    tcgetsid(io::stderr()).is_ok()
}

async fn either([first, second]: &mut [Signal; 2]) -> &'static str {
    tokio::select! { _ = first.recv() => "SIGUSR1", _ = second.recv() => "SIGUSR2" }
}
