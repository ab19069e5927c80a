//! Asks the kernel how many bytes a peer has not acknowledged yet, whether it is still there, and when it last sent any. Two measured
//! facts about Linux:
//!
//! - After a reset, the number of unacknowledged bytes is 0, although the peer's kernel has discarded them. So the number is read first,
//!   and then the state of the socket. The number is valid only if the socket is still open. Most often the state alone says that it is 0.
//! - `TCP_USER_TIMEOUT` also disconnects a peer that answers but does not read: after 2.6 s with a timeout of 2 s. A slow reader must stay
//!   connected. So the kernel's number of unanswered attempts is used: a living peer answers each probe of its closed window.
//!
//! Each call is tried once, and [`support`] says which of them work. The functions here do without the others.

#[cfg_attr(target_os = "linux", path = "linux.rs")]
#[cfg_attr(target_os = "macos", path = "macos.rs")]
#[allow(unsafe_code, reason = "neither rustix nor socket2 wraps these calls")]
mod system;
#[cfg(test)]
mod tests;

use std::io;
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::os::fd::{AsFd, AsRawFd, BorrowedFd, RawFd};
use std::sync::LazyLock;
use std::time::Duration;

use socket2::{Domain, SockRef, Socket, Type};

pub(crate) use self::system::send_queue_bytes;
use crate::is_linux;

/// The number of unanswered TCP transmissions above which the peer counts as vanished. On a fast network this takes about 25 s, because the
/// kernel doubles its pause of 200 ms each time.
const UNANSWERED_ATTEMPTS_MAX: u8 = 7;
/// How long the connection for trying the calls may take. A firewall can drop even the packets of loopback.
const TRIAL_CONNECT_MAX: Duration = Duration::from_secs(1);

/// Which calls this kernel has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Support {
    /// Without it, [`unacknowledged`] reports 0 for as long as the connection is open.
    pub unacknowledged: bool,
    /// Without it, the age of all [`Input`] is zero.
    pub input_age: bool,
    /// Without it, [`limit_unsent`] does nothing.
    pub limit_unsent: bool,
    /// Without it, [`give_up_after`] does nothing.
    pub give_up_after: bool,
    /// Without it, the state of a connection is derived from calls that every system has.
    state: bool,
}

/// What the kernel knows about a connection's input. It goes on receiving while this process is frozen.
#[derive(Clone, Copy, Debug, Default)]
pub struct Input {
    /// The time since the newest bytes arrived, or else since the connection was established.
    pub age: Duration,
    /// Whether the peer has closed its end.
    pub is_closed: bool,
}

/// What the kernel reports of a connection. What it does not report has the default value.
#[derive(Default)]
struct State {
    is_open: bool,
    /// Whether the kernel keeps the counters from which the age of input and `has_sent_all` are read.
    has_counters: bool,
    unanswered: u8,
    /// Whether the peer has acknowledged everything.
    has_sent_all: bool,
    input: Input,
}

/// Returns which calls work. The first use tries them.
pub fn support() -> Support {
    static SUPPORT: LazyLock<Support> = LazyLock::new(|| match connect_to_self() {
        Ok((socket, _listener)) => try_calls(socket.as_fd(), true),
        Err(_) => match Socket::new(Domain::IPV4, Type::STREAM, None) {
            Ok(socket) => try_calls(socket.as_fd(), false),
            // Nothing speaks against any call.
            Err(_) => Support {
                unacknowledged: true,
                input_age: is_linux(),
                limit_unsent: true,
                give_up_after: true,
                state: true,
            },
        },
    });
    *SUPPORT
}

/// Returns a connection on loopback, and the listener in whose queue its other end waits.
fn connect_to_self() -> io::Result<(TcpStream, TcpListener)> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
    let socket = TcpStream::connect_timeout(&listener.local_addr()?, TRIAL_CONNECT_MAX)?;
    // A reset leaves no port in use.
    SockRef::from(&socket).set_linger(Some(Duration::ZERO))?;
    Ok((socket, listener))
}

fn try_calls(socket: BorrowedFd<'_>, is_connected: bool) -> Support {
    let state = system::state(socket.as_raw_fd());
    Support {
        unacknowledged: system::send_queue_bytes(socket.as_raw_fd()).is_ok(),
        // Only a connection shows whether the counters are real.
        input_age: is_linux() && state.as_ref().is_ok_and(|state| state.has_counters || !is_connected),
        limit_unsent: system::limit_unsent(socket, 1 << 16).is_ok(),
        give_up_after: system::give_up_after(socket, Some(TRIAL_CONNECT_MAX)).is_ok(),
        state: state.is_ok(),
    }
}

/// Returns the number of bytes that the peer has not acknowledged. An error means that the connection was reset or closed, or that the peer
/// has vanished. Then it is unknown what has arrived.
pub fn unacknowledged(socket: &impl AsRawFd) -> io::Result<u64> {
    support().count_unacknowledged(socket.as_raw_fd())
}

/// Describes the input of a connection.
pub fn input(socket: RawFd) -> io::Result<Input> {
    Ok(support().read_state(socket)?.input)
}

/// Makes the kernel accept no more output while this many bytes are unsent.
pub fn limit_unsent(socket: &impl AsFd, bytes: u32) -> io::Result<()> {
    if support().limit_unsent { system::limit_unsent(socket.as_fd(), bytes) } else { Ok(()) }
}

/// Makes the kernel close the connection when the peer has accepted no data for this long. `None` restores the system's default.
pub fn give_up_after(socket: &impl AsFd, timeout: Option<Duration>) -> io::Result<()> {
    if support().give_up_after { system::give_up_after(socket.as_fd(), timeout) } else { Ok(()) }
}

impl Support {
    fn count_unacknowledged(self, socket: RawFd) -> io::Result<u64> {
        let mut bytes = 0;
        let mut state = self.read_state(socket)?;
        if !state.has_sent_all && self.unacknowledged {
            bytes = system::send_queue_bytes(socket)?;
            state = self.read_state(socket)?;
        }
        if !state.is_open {
            return Err(io::ErrorKind::ConnectionReset.into());
        }
        if state.unanswered > UNANSWERED_ATTEMPTS_MAX {
            return Err(io::ErrorKind::TimedOut.into());
        }
        Ok(bytes)
    }

    fn read_state(self, socket: RawFd) -> io::Result<State> {
        if !self.state {
            return Ok(derive_state(socket));
        }
        let state = system::state(socket)?;
        if self.input_age {
            return Ok(state);
        }
        let input = Input { age: Duration::ZERO, is_closed: state.input.is_closed };
        Ok(State { is_open: state.is_open, input, ..State::default() })
    }
}

/// A connection that was reset has no peer any more, and one that the peer has closed reports that to `poll`.
#[allow(unsafe_code, reason = "the callers have only the number of the descriptor")]
fn derive_state(socket: RawFd) -> State {
    let mut polled = libc::pollfd { fd: socket, events: system::PEER_CLOSED, revents: 0 };
    let mut length = 0;
    let mut address = std::mem::MaybeUninit::uninit();
    // SAFETY: the pointers are valid for the calls, and no address is written, because its length is 0. A wrong descriptor is an error.
    let is_open = unsafe {
        libc::poll(&raw mut polled, 1, 0);
        libc::getpeername(socket, address.as_mut_ptr(), &raw mut length) == 0
    };
    State { is_open, input: Input { age: Duration::ZERO, is_closed: polled.revents != 0 }, ..State::default() }
}
