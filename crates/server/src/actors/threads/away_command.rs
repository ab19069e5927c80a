//! Runs the program of `away.command` for accounts that are away. The replica bounds how many run at once.
//!
//! The program gets the name of the account, the number of messages, and their senders, but never a text.

use std::cell::RefCell;
use std::io;
use std::path::Path;
use std::time::{Duration, Instant};

use chat::{Name, UnreadSummary};
use log::Level;
use plainsong_replica::replica::events::Event;
use plainsong_replica::replica::notifications::away::AwayCommandResult;
use tokio::sync::mpsc::UnboundedSender;

use super::programs::{self, PROGRAM_MAX, ProgramError};
use super::worker::start_tasks;
use crate::actors::envelope::ActorSender;

/// The time after which the same failure is logged again.
const RELOG_AFTER: Duration = Duration::from_secs(3600);

/// A handle to the thread that runs `away.command`. Dropping it ends the thread, and kills the programs that are still running.
#[derive(Debug)]
pub struct AwayCommand(UnboundedSender<UnreadSummary>);

impl AwayCommand {
    pub fn start(program: &Path, to: ActorSender<Event>) -> io::Result<Self> {
        // A path without a folder would be looked up in `PATH`.
        let program = std::path::absolute(program)?;
        let shared = || (program, to, RefCell::new(LastFailure::default()));
        let calls = start_tasks("calls", shared, async |shared, waiting: UnreadSummary| {
            let (program, to, last_failure) = &*shared;
            let failure = run(program, &waiting).await.err();
            let end = match &failure {
                None => AwayCommandResult::Done,
                Some(ProgramError::NotStarted(_)) => AwayCommandResult::NotStarted,
                Some(_) => AwayCommandResult::Failed,
            };
            let failure = failure.map(|why| why.to_string());
            if let Some((level, log_line)) = last_failure.borrow_mut().log_line(&waiting.name, failure, Instant::now())
            {
                log::log!(level, "`away.command`: {} {log_line}", program.display());
            }
            to.do_send(Event::AwayCommandEnded(waiting.account, end));
        });
        calls.map(Self)
    }

    pub fn begin(&self, waiting: UnreadSummary) {
        self.0.send(waiting).expect("a panic aborts the process");
    }
}

/// The last failure that was logged, when it was logged, and for which account.
#[derive(Debug, Default)]
struct LastFailure(Option<(String, Instant, Name)>);

impl LastFailure {
    /// Records the outcome of a run, and returns the line to log if it is not a repetition. A program can fail for one account and work for
    /// all others.
    fn log_line(&mut self, account: &Name, failure: Option<String>, now: Instant) -> Option<(Level, String)> {
        match (&self.0, failure) {
            (Some((_, _, failed)), None) if failed == account => {
                self.0 = None;
                Some((Level::Info, format!("works again for {account}")))
            }
            (_, None) => None,
            (Some((logged, at, _)), Some(why)) if *logged == why && now.duration_since(*at) < RELOG_AFTER => None,
            (_, Some(why)) => {
                let log_line = format!("{why} (for {account})");
                self.0 = Some((why, now, account.clone()));
                Some((Level::Warn, log_line))
            }
        }
    }
}

async fn run(program: &Path, UnreadSummary { name, messages, from, .. }: &UnreadSummary) -> Result<(), ProgramError> {
    let messages = messages.to_string();
    let arguments: Vec<&str> = [name.as_str(), &messages].into_iter().chain(from.iter().map(Name::as_str)).collect();
    programs::run(program, &arguments, &[], None, PROGRAM_MAX).await
}

#[cfg(test)]
mod tests {
    use std::fs;

    use chat::{AccountId, MessageId, Millis};

    use super::*;

    #[test]
    fn a_failure_is_logged_once_and_a_recovery_only_for_the_same_account() {
        let [ann, bob] = ["ann", "bob"].map(Name::from_stored);
        let mut last_failure = LastFailure::default();
        let now = Instant::now();
        let mut log_line = |account, failure: Option<&str>, at| {
            last_failure.log_line(account, failure.map(str::to_owned), at).map(|(_, text)| text).unwrap_or_default()
        };
        assert_eq!(log_line(&ann, None, now), "");
        assert_eq!(log_line(&ann, Some("has no phone"), now), "has no phone (for ann)");
        assert_eq!(log_line(&bob, Some("has no phone"), now), "");
        assert_eq!(log_line(&bob, None, now), "", "nothing has changed for ann");
        assert_eq!(log_line(&ann, Some("has no phone"), now + RELOG_AFTER), "has no phone (for ann)");
        assert_eq!(log_line(&ann, None, now + RELOG_AFTER), "works again for ann");
    }

    #[tokio::test]
    async fn the_command_gets_the_name_the_unread_count_and_the_senders() {
        let folder = tempfile::tempdir().expect("a folder");
        let name = Name::from_stored;
        let waiting = UnreadSummary {
            pause: chat::Pause::default(),
            account: AccountId(7),
            name: name("bob"),
            messages: 3,
            from: ["ann", "cyd"].map(name).into(),
            since: Millis(0),
            newest: MessageId(9),
        };
        let to = folder.path().join("said");
        let program = folder.path().join("program");
        programs::write_program(&program, &format!("#!/bin/sh\nprintf '%s|' \"$@\" > {}\n", to.display())).await;
        run(&program, &waiting).await.expect("it succeeds");
        assert_eq!(fs::read_to_string(to).expect("it ran"), "bob|3|ann|cyd|");
    }
}
