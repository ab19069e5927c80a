//! Performs the terminal I/O for the [`Console`], which makes the decisions. Restores the terminal's modes on exit, even after SIGTERM. The
//! client exits when the terminal is closed.

use std::io;
use std::path::Path;
use std::time::{Duration, Instant};

use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use jiff::Timestamp;
use jiff::tz::TimeZone;
use plainsong_client::{Client, Events};
use plainsong_command::access::{Servers, variable};
use plainsong_command::output;
use rustix::process::{Signal, kill_current_process_group};
use rustix::termios::{
    InputModes, LocalModes, OptionalActions, SpecialCodeIndex, Termios, tcgetattr, tcgetwinsize, tcsetattr,
};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::mpsc;
use tokio::time::{sleep_until, timeout};

use super::console::{Console, FileTransfer};
use super::history_file;
use super::keys::{DISABLE_BRACKETED_PASTE, ENABLE_BRACKETED_PASTE, ESCAPE, KeyDecoder};
use super::render::MessageFormatter;
use super::screen::Screen;

/// The time within which input bytes are treated as arriving together: a paste without marks comes in several reads.
const INPUT_BURST_WINDOW: Duration = Duration::from_millis(20);

const READ_BYTES: usize = 16 << 10;

const IDLE: Duration = Duration::from_secs(3600);

/// How long to try to send or save a file.
const TRANSFER_MAX: Duration = Duration::from_secs(120);

/// The maximum number of further events that are shown before the prompt is redrawn.
const EVENTS_AT_ONCE: usize = 256;

/// Keeps the terminal in raw mode, so that every key is read at once. Dropping it restores the previous modes, which it holds.
struct RawModeGuard(Termios);

impl RawModeGuard {
    fn enter() -> io::Result<RawModeGuard> {
        let found = tcgetattr(io::stdin())?;
        let mut raw = found.clone();
        raw.input_modes -=
            InputModes::BRKINT | InputModes::ICRNL | InputModes::IGNCR | InputModes::INLCR | InputModes::IXON;
        raw.local_modes -= LocalModes::ECHO | LocalModes::ICANON | LocalModes::IEXTEN | LocalModes::ISIG;
        raw.special_codes[SpecialCodeIndex::VMIN] = 1;
        raw.special_codes[SpecialCodeIndex::VTIME] = 0;
        tcsetattr(io::stdin(), OptionalActions::Now, &raw)?;
        output::print(ENABLE_BRACKETED_PASTE)?;
        Ok(RawModeGuard(found))
    }
}

impl Drop for RawModeGuard {
    fn drop(&mut self) {
        // The terminal may be gone.
        let _ = output::print(DISABLE_BRACKETED_PASTE);
        let _ = tcsetattr(io::stdin(), OptionalActions::Now, &self.0);
    }
}

pub(super) struct Login {
    pub name: String,
    pub password: Option<String>,
}

pub(super) async fn run(
    client: &Client,
    events: Events,
    login: Option<Login>,
    is_raw: bool,
    servers: &Servers,
) -> io::Result<()> {
    let (past, history) = history_file::open();
    let has_colour = !is_raw && variable("NO_COLOR").is_none();
    let formatter = MessageFormatter::new(has_colour, TimeZone::system(), Timestamp::now());
    let (columns, rows) = size();
    let now = Instant::now();
    let mut console = Console::new(is_raw, Screen::new(columns, rows), formatter, past, now);
    if let Some(Login { name, password }) = login {
        console.log_in(&name, password.as_deref(), now);
    }
    run_session(client, events, console, RawModeGuard::enter()?, history.as_deref(), servers).await
}

async fn run_session(
    client: &Client,
    mut events: Events,
    mut console: Console,
    mut raw: RawModeGuard,
    history: Option<&Path>,
    servers: &Servers,
) -> io::Result<()> {
    let (sender, mut arrivals) = mpsc::channel(1);
    tokio::spawn(read(sender));
    let mut resized = signal(SignalKind::window_change())?;
    let mut output = tokio::io::stdout();
    let mut keys = KeyDecoder::default();
    let mut is_read = true;
    let mut is_closing = false;
    let mut transfers = FuturesUnordered::new();
    loop {
        while let Some(one) = console.take_transfer() {
            // If the client has ended, its events say so.
            let _ = client.revoke_at_end(one.ticket()).await;
            transfers.push(transfer(one, servers));
        }
        output.write_all(console.text().as_bytes()).await?;
        output.flush().await?;
        if let Some(path) = history {
            for line in console.take_history_lines().iter() {
                history_file::add(path, line);
            }
        }
        if console.take_suspended() {
            drop(raw);
            // A terminal would stop the whole process group, too.
            kill_current_process_group(Signal::TSTP)?;
            raw = RawModeGuard::enter()?;
            continue;
        }
        if console.is_over(Instant::now()) {
            break;
        }
        let deadline = console.deadline().unwrap_or_else(|| Instant::now() + IDLE);
        let request = console.request().map(str::to_owned);
        tokio::select! {
            arrived = arrivals.recv(), if is_read => match arrived {
                Some(bytes) => {
                    console.set_wall_clock(Timestamp::now());
                    for key in keys.read(&bytes) {
                        console.press(key, Instant::now());
                    }
                }
                None => {
                    is_read = false;
                    console.leave(Instant::now());
                }
            },
            // Taking the next event acknowledges the earlier messages, which have been written.
            event = events.next() => {
                console.set_wall_clock(Timestamp::now());
                let more = std::iter::from_fn(|| events.try_next()).take(EVENTS_AT_ONCE);
                for event in event.into_iter().chain(more) {
                    console.on_event(&event, Instant::now());
                }
            }
            // If the client has ended, its events say so.
            _ = client.submit(request.as_deref().unwrap_or_default()), if request.is_some() => console.requested(),
            Some(result) = transfers.next() => {
                if let Some(notice) = result {
                    console.print_notice(&notice);
                }
            }
                        // Closing revokes the ticket that a transfer uses.
            () = client.close(), if console.is_quitting() && transfers.is_empty() && !is_closing => is_closing = true,
            () = sleep_until(deadline.into()) => console.tick(Instant::now()),
            _ = resized.recv() => {
                let (columns, rows) = size();
                console.resize(columns, rows);
            }
        }
    }
    output.write_all(console.exit_text().as_bytes()).await?;
    // From now on Ctrl-C ends the process.
    drop(raw);
    if !transfers.is_empty() {
        output.write_all(b"waiting for a file transfer to finish; press Ctrl-C to cancel it\n").await?;
    }
    output.flush().await?;
    while let Some(response) = transfers.next().await {
        output.write_all(format!("{}\n", response.as_deref().unwrap_or("sent")).as_bytes()).await?;
        output.flush().await?;
    }
    Ok(())
}

/// Sends or saves a file, and returns the text to show about it. A file that was sent gives `None`, because its message arrives like one
/// from another device.
async fn transfer(one: FileTransfer, servers: &Servers) -> Option<String> {
    match one {
        FileTransfer::Upload(upload) => upload.send(servers, TRANSFER_MAX).await.err().map(|why| why.to_string()),
        FileTransfer::Download(download) => {
            let saved = download.save(servers, TRANSFER_MAX).await;
            Some(saved.map_or_else(|failure| failure.to_string(), |name| format!("saved: {name}")))
        }
    }
}

async fn read(arrivals: mpsc::Sender<Vec<u8>>) {
    let mut input = tokio::io::stdin();
    let mut bytes = vec![0; READ_BYTES];
    // An error means that the terminal was closed.
    while let Ok(mut length @ 1..) = input.read(&mut bytes).await {
        // Otherwise a key that is held down would never be passed on.
        while length > 1
            && length < READ_BYTES
            && bytes[0] != ESCAPE
            && let Ok(Ok(more @ 1..)) = timeout(INPUT_BURST_WINDOW, input.read(&mut bytes[length..])).await
        {
            length += more;
        }
        if arrivals.send(bytes[..length].to_vec()).await.is_err() {
            return;
        }
    }
}

fn size() -> (usize, usize) {
    tcgetwinsize(io::stdout()).map_or((0, 0), |size| (size.ws_col.into(), size.ws_row.into()))
}
