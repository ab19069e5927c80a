//! The only place where a drill sleeps: while it polls a condition that has no event, or for a time that is part of the drill.

use std::thread;
use std::time::{Duration, Instant};

use super::DrillError;

/// The pause between two checks of a condition.
const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// Calls `probe` until it returns a value or `timeout` has passed. It is called at least once.
///
/// # Errors
/// [`DrillError::Timeout`] naming `what`.
pub fn wait_until<T>(what: &str, timeout: Duration, mut probe: impl FnMut() -> Option<T>) -> Result<T, DrillError> {
    let deadline = Instant::now() + timeout;
    loop {
        if let Some(found) = probe() {
            return Ok(found);
        }
        if Instant::now() >= deadline {
            return Err(DrillError::Timeout { what: what.to_owned(), waited: timeout });
        }
        thread::sleep(POLL_INTERVAL);
    }
}

/// Sleeps for a time that the drill itself prescribes, such as the pause between two messages.
pub fn pass(time: Duration) {
    thread::sleep(time);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn returns_once_the_condition_holds() {
        let mut looks = 0;
        let found = wait_until("the third look", Duration::from_secs(5), || {
            looks += 1;
            (looks == 3).then_some(looks)
        });
        assert_eq!(found.expect("three looks fit"), 3);
    }

    #[test]
    fn a_timeout_names_the_condition() {
        let nothing = wait_until("the moon", Duration::ZERO, || None::<()>);
        assert!(matches!(nothing, Err(DrillError::Timeout { what, .. }) if what == "the moon"));
    }
}
