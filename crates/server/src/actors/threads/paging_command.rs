//! Runs the program of `oncall.command` for pages. The replica bounds how many run at once.
//!
//! The program gets the account, the room, the id of the oldest incident, the number of incidents and a link as its arguments, and the
//! incident's text on standard input. Its environment has the title and the body that a phone would show.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use chat::pager::PageResult;
use chat::{MessageId, MessageLink, Name};
use plainsong_replica::replica::events::Event;
use plainsong_replica::replica::paging::{Page, logged_id};
use tokio::sync::mpsc::UnboundedSender;

use super::programs::{self, PROGRAM_MAX, ProgramError};
use super::worker::start_tasks;
use crate::actors::envelope::ActorSender;
use crate::actors::page_text::PageText;
use crate::config::program_problem;

/// The exit status with which the command says that it has no contact for the account. It is `EX_NOUSER` of `sysexits.h`.
const NO_CONTACT: u8 = 67;
/// How often the program's file is checked.
const CHECK_INTERVAL: Duration = Duration::from_secs(2);

/// A handle to the thread that runs `oncall.command`. Dropping it ends the thread, and kills the programs that are still running.
#[derive(Debug)]
pub struct PagingCommand(UnboundedSender<Arc<Page>>);

/// The state that all runs of the command share.
struct CommandRunner {
    program: PathBuf,
    web_url: Option<String>,
    replicator: ActorSender<Event>,
}

impl PagingCommand {
    /// Starts the thread that runs `program` for each page. `web_url` is the address of the web client for links, if the cluster has a web
    /// port.
    pub fn start(program: &Path, web_url: Option<String>, replicator: ActorSender<Event>) -> io::Result<Self> {
        // A path without a folder would be looked up in `PATH`.
        let program = std::path::absolute(program)?;
        let runner = || {
            tokio::task::spawn_local(watch_program(program.clone(), replicator.clone()));
            CommandRunner { program, web_url, replicator }
        };
        start_tasks("paging", runner, async |runner, page: Arc<Page>| runner.run(&page).await).map(Self)
    }

    /// Starts the program for one page. An [`Event::PageCommandEnded`] follows.
    pub fn begin(&self, page: Arc<Page>) {
        self.0.send(page).expect("a panic aborts the process");
    }
}

impl CommandRunner {
    async fn run(&self, page: &Page) {
        let Page { account, room, .. } = page;
        let incident = logged_id(page.incident).map_or(0, |id| id.0).to_string();
        let count = page.count.to_string();
        let link = self.web_url.as_ref().map(|web_url| link(web_url, room, page.incident)).unwrap_or_default();
        let arguments = [account.as_str(), room.as_str(), &incident, &count, &link];
        let PageText { title, body, .. } = PageText::new(page);
        let variables = [("PLAINSONG_TITLE", &*title), ("PLAINSONG_BODY", &*body)];
        let result = match programs::run(&self.program, &arguments, &variables, Some(&page.text), PROGRAM_MAX).await {
            Ok(()) => PageResult::Accepted,
            Err(why) => {
                // Each failure is logged, even a repeated one, because each is a person who was not woken.
                let program = self.program.display();
                log::warn!("`oncall.command`: {program} {why} (paging {account} for incident {incident} in {room})");
                page_result(&why)
            }
        };
        self.replicator.do_send(Event::PageCommandEnded(page.id, result));
    }
}

fn page_result(error: &ProgramError) -> PageResult {
    match error {
        ProgramError::NotStarted(_) => PageResult::NotStarted,
        ProgramError::TimedOut(_) => PageResult::TimedOut,
        ProgramError::NotAwaited(_) => PageResult::Killed,
        ProgramError::Failed { status, .. } => match status.code().and_then(|code| u8::try_from(code).ok()) {
            Some(NO_CONTACT) => PageResult::NoContact,
            Some(code) => PageResult::Exited(code),
            None => PageResult::Killed,
        },
    }
}

/// Tells the replica whenever the program becomes unusable, or usable again. It runs until the thread ends.
async fn watch_program(program: PathBuf, replicator: ActorSender<Event>) {
    let mut known = None;
    let mut checks = tokio::time::interval(CHECK_INTERVAL);
    loop {
        checks.tick().await;
        let problem = program_problem(&program);
        if problem != known {
            if let Some(problem) = problem {
                log::warn!("this replica cannot send pages: {} {problem}", program.display());
            }
            known = problem;
            replicator.do_send(Event::PageCommandChecked(problem));
        }
    }
}

/// Returns the address at which the web client shows an incident, such as `https://chat.example/#ops/52`, or its room if it is not logged yet.
pub(crate) fn link(web_url: &str, room: &Name, incident: MessageId) -> String {
    let link = format!("{web_url}{}", MessageLink { chat: room.clone(), id: incident });
    match link.rsplit_once('/') {
        Some((of_room, _)) if logged_id(incident).is_none() => of_room.to_owned(),
        _ => link,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_link_encodes_the_name_of_the_room() {
        for (room, address) in [
            ("#ops", "#ops/52"),
            ("#db-1.eu_west", "#db-1.eu_west/52"),
            ("#größe", "#gr%C3%B6%C3%9Fe/52"),
            ("#a/7#%\"'<", "#a%2F7%23%25%22%27%3C/52"),
        ] {
            let link = link("https://chat.example", &Name::from_stored(room), MessageId(52));
            assert_eq!(link, format!("https://chat.example/{address}"));
        }
    }
}
