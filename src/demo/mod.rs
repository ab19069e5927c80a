//! `plainsong demo`: a temporary cluster with a sample team, in which the user kills the leader and gets paged.
//!
//! Promises
//! - It does only what an operator and a client can do: it writes a config, runs commands, and sends requests.
//! - The replicas listen only on loopback, and connect to no outside service.
//! - No process and no file outlives it, even after SIGKILL.
//! - Without a terminal, it reads no input, and runs until it is signalled.
//!
//! [`site`] holds the files, [`replicas`] runs the processes, [`team`] creates the content, [`keyboard`] reads keys, and [`state`] decides
//! what to do and to say. This module connects them.

mod keyboard;
mod replicas;
mod site;
mod state;
mod team;

use std::time::{Duration, Instant};

use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use plainsong_command::{Exit, Failure, block_on, output};
use tokio::time::timeout;

use self::keyboard::Keyboard;
use self::replicas::Replicas;
use self::site::Site;
use self::state::{Action, DemoState, Event};
use self::team::Team;
use crate::cluster::StopSignals;

pub(crate) const HELP: &str = "\
The demo runs three replicas on this machine, and prints a link that signs you in. It ignores the config, contacts no outside \
service, and deletes its data when it ends. Without a terminal, it runs until it receives SIGINT or SIGTERM.

Keys:
  k   kill the leader
  r   restart the replicas that are down
  a   fire an alert, which pages you
  q   quit

Example:
  plainsong demo";

/// How long the replicas may take to elect a leader and to store the sample content.
const START_WAIT_MAX: Duration = Duration::from_secs(60);

/// How often the cluster is started, because another program can take a port just after it was found to be free.
const START_ATTEMPTS_MAX: u32 = 3;

/// Runs the demo until the user ends it.
pub fn run() -> Result<(), Failure> {
    block_on(async {
        let mut stop = StopSignals::listen()?;
        let mut keyboard = Keyboard::open()?;
        output::print("Starting three replicas…\n")?;
        let mut attempts = 1;
        loop {
            match run_cluster(&mut keyboard, &mut stop).await {
                Err(failure) if failure.exit() == Exit::Unavailable && attempts < START_ATTEMPTS_MAX => attempts += 1,
                Err(failure) => return Err(failure),
                Ok(()) => break,
            }
        }
        // The terminal may have been closed.
        let _ = output::print("The demo has ended, and its data is deleted. `plainsong cluster` keeps its data.\n");
        Ok(())
    })?
}

/// Runs a cluster in a new folder, and removes both at the end.
async fn run_cluster(keyboard: &mut Keyboard, stop: &mut StopSignals) -> Result<(), Failure> {
    let (mut site, cleanup) = Site::create()?;
    let mut replicas = Replicas::new(&site, cleanup);
    let result = tokio::select! {
        result = play(&mut site, &mut replicas, keyboard) => result,
        () = stop.asked() => Ok(()),
    };
    replicas.kill_all().await;
    result
}

async fn play(site: &mut Site, replicas: &mut Replicas, keyboard: &mut Keyboard) -> Result<(), Failure> {
    let (team, leader) = timeout(START_WAIT_MAX, start(site, replicas)).await.map_err(|_| {
        let seconds = START_WAIT_MAX.as_secs();
        Failure::new(Exit::Temporary, format!("the replicas did not start within {seconds} s: try again"))
    })??;
    let mut state = DemoState::new(leader, keyboard.is_present());
    // The page should still load after the user has killed the leader.
    let link = team.sign_in_link(&site.web_url(state.follower()));
    output::print(&state.welcome(&link, team.password()))?;

    let mut alerts = FuturesUnordered::new();
    loop {
        let event = tokio::select! {
            key = keyboard.next() => Event::Key(key),
            event = replicas.next() => event,
            page = site.next_page() => {
                let page = page?;
                Event::Paged { sender: replicas.with_process(page.process), account: page.account, title: page.title }
            }
            Some(result) = alerts.next() => Event::AlertAnswered(result),
        };
        for action in state.on_event(event, Instant::now()) {
            match action {
                Action::Say(text) => output::print(&format!("{text}\n"))?,
                Action::Ring => output::print("\x07")?,
                Action::Kill(id) => replicas.kill(id),
                Action::Start(id) => replicas.start(id)?,
                Action::Fire(number) => alerts.push(team.fire_alert(number)),
                Action::Quit => return Ok(()),
            }
        }
    }
}

/// Starts all replicas, and creates the team. Returns it with the id of the leader.
async fn start(site: &Site, replicas: &mut Replicas) -> Result<(Team, u16), Failure> {
    for id in state::REPLICAS {
        replicas.start(id)?;
    }
    let mut leader = next_leader(replicas).await?;
    let mut creation = std::pin::pin!(Team::create(site));
    loop {
        tokio::select! {
            team = &mut creation => return Ok((team?, leader)),
            next = next_leader(replicas) => leader = next?,
        }
    }
}

/// Waits until a new leader is known. Fails if a replica exits.
async fn next_leader(replicas: &mut Replicas) -> Result<u16, Failure> {
    loop {
        match replicas.next().await {
            Event::Leads(id) => return Ok(id),
            Event::Exited { id, code, log } => {
                let exit = code.map_or(Exit::Failed, Exit::from_code);
                let exit = if exit == Exit::Done { Exit::Failed } else { exit };
                return Err(Failure::new(exit, format!("replica {id} has stopped during its start\n{log}")));
            }
            _ => {}
        }
    }
}
