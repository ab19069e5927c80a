//! Notifies the service manager (systemd, or podman): when the start of this replica is complete, what the replica does, and that it
//! stops. `replica/cluster/health.rs` decides when a start is complete. Without `NOTIFY_SOCKET`, nothing is notified.

use std::time::Duration;

use actix::Recipient;
use plainsong_replica::replica::cluster::health::StartupStatus;
use sd_notify::NotifyState;
use tokio::task::spawn_blocking;
use tokio::time::interval;

use crate::actors::messages::ConditionRequest;

/// How often the replica's condition is polled until its start is complete. That depends on many things, and no event announces it.
const STARTING: Duration = Duration::from_millis(500);
/// How often the replica's condition is polled after its start. Only `systemctl status` shows the result.
const SERVING: Duration = Duration::from_secs(2);

/// Polls the replica's health, and reports changes to the service manager (systemd). It runs as long as the replica.
pub(super) async fn report(replicator: Recipient<ConditionRequest>) {
    if std::env::var_os("NOTIFY_SOCKET").is_none() {
        return;
    }
    let mut ticks = interval(STARTING);
    let mut reported = StartupStatus::default();
    loop {
        ticks.tick().await;
        let Ok(condition) = replicator.send(ConditionRequest).await else { return };
        // A start is completed once.
        let start =
            StartupStatus { is_complete: condition.start.is_complete || reported.is_complete, ..condition.start };
        if start == reported {
            continue;
        }
        let became_ready = start.is_complete && !reported.is_complete;
        if became_ready {
            ticks = interval(SERVING);
            ticks.reset();
        }
        reported = start.clone();
        notify(became_ready.then_some(NotifyState::Ready), start.status);
    }
}

/// Tells the service manager that the replica is shutting down.
pub(super) fn notify_stopping() {
    notify(Some(NotifyState::Stopping), "stopping: handing leadership over, and closing sessions".to_owned());
}

/// Sends a notification on a blocking thread, because the service manager may hang, and this replica must not.
fn notify(state: Option<NotifyState<'static>>, status: String) {
    spawn_blocking(move || {
        let state: Vec<_> = state.into_iter().chain([NotifyState::Status(&status)]).collect();
        if let Err(error) = sd_notify::notify(&state) {
            log::warn!("the service manager cannot be notified: {error}");
        }
    });
}
