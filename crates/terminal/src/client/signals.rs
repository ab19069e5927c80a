//! Catches the signals that end the client, so that it can revoke its tickets first.

use std::future::poll_fn;
use std::io;
use std::task::Poll;

use tokio::signal::unix::{Signal, SignalKind, signal};

/// The handlers of SIGHUP, SIGINT and SIGTERM.
pub(super) struct EndSignals(Vec<(SignalKind, Signal)>);

impl EndSignals {
    /// Installs the handlers. A signal that is ignored, as SIGHUP is under `nohup`, stays ignored.
    pub(super) fn catch() -> io::Result<Self> {
        let mut caught = Vec::new();
        for kind in [SignalKind::hangup(), SignalKind::interrupt(), SignalKind::terminate()] {
            if !is_ignored(kind) {
                caught.push((kind, signal(kind)?));
            }
        }
        Ok(Self(caught))
    }

    pub(super) async fn next(&mut self) -> SignalKind {
        poll_fn(|context| {
            let arrived =
                self.0.iter_mut().find_map(|(kind, signal)| signal.poll_recv(context).is_ready().then_some(*kind));
            arrived.map_or(Poll::Pending, Poll::Ready)
        })
        .await
    }
}

#[allow(unsafe_code, reason = "no safe function reads the action of a signal")]
fn is_ignored(kind: SignalKind) -> bool {
    // SAFETY: zeroes are a valid `sigaction`, and without a new action the call only writes to it.
    unsafe {
        let mut action: libc::sigaction = std::mem::zeroed();
        libc::sigaction(kind.as_raw_value(), std::ptr::null(), &raw mut action) == 0
            && action.sa_sigaction == libc::SIG_IGN
    }
}

/// Ends the process as if the signal had not been caught. Shells and service managers tell that from any exit code.
#[allow(unsafe_code, reason = "no safe function restores the default action of a signal")]
pub(super) fn die_from(kind: SignalKind) {
    // SAFETY: neither call takes a pointer, and the default action runs none of this program's code.
    unsafe {
        libc::signal(kind.as_raw_value(), libc::SIG_DFL);
        libc::raise(kind.as_raw_value());
    }
}
