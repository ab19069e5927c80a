//! Reads single keys from the terminal, if there is one.

use std::io::{self, Read as _};
use std::{future, thread};

use rustix::process::getpgrp;
use rustix::termios::{LocalModes, OptionalActions, SpecialCodeIndex, Termios, tcgetattr, tcgetpgrp, tcsetattr};
use tokio::sync::mpsc;

/// The value that turns a special key of a terminal off.
const DISABLED: u8 = 0;

/// The keys of standard input. Dropping this value restores the terminal's modes.
pub(super) struct Keyboard(Option<(Termios, mpsc::Receiver<u8>)>);

impl Keyboard {
    /// Takes over the terminal, unless standard input is none, or this process runs in its background.
    pub(super) fn open() -> io::Result<Self> {
        let is_background = tcgetpgrp(io::stdin()).is_ok_and(|foreground| foreground != getpgrp());
        let Some(found) = tcgetattr(io::stdin()).ok().filter(|_| !is_background) else { return Ok(Self(None)) };
        let mut modes = found.clone();
        modes.local_modes -= LocalModes::ECHO | LocalModes::ICANON;
        modes.special_codes[SpecialCodeIndex::VMIN] = 1;
        modes.special_codes[SpecialCodeIndex::VTIME] = 0;
        // Ctrl-Z and Ctrl-\ would leave the terminal in these modes.
        modes.special_codes[SpecialCodeIndex::VSUSP] = DISABLED;
        modes.special_codes[SpecialCodeIndex::VQUIT] = DISABLED;
        tcsetattr(io::stdin(), OptionalActions::Now, &modes)?;
        let (sender, keys) = mpsc::channel(1);
        let keyboard = Self(Some((found, keys)));
        // The runtime's own reader would keep the process from ending until the next key.
        thread::Builder::new().name("keyboard".to_owned()).spawn(move || {
            io::stdin().lock().bytes().map_while(Result::ok).try_for_each(|key| sender.blocking_send(key))
        })?;
        Ok(keyboard)
    }

    pub(super) fn is_present(&self) -> bool {
        self.0.is_some()
    }

    /// Waits for a key. Without a terminal, or after it was closed, none ever comes. Cancel-safe.
    pub(super) async fn next(&mut self) -> u8 {
        if let Some((_, keys)) = &mut self.0
            && let Some(key) = keys.recv().await
        {
            return key;
        }
        future::pending().await
    }
}

impl Drop for Keyboard {
    fn drop(&mut self) {
        if let Some((found, _)) = &self.0 {
            // The terminal may be gone.
            let _ = tcsetattr(io::stdin(), OptionalActions::Now, found);
        }
    }
}
