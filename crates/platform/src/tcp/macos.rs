//! The calls of macOS for TCP. It reports neither unanswered attempts nor the age of input. The numbers are from Apple's `netinet/tcp.h`,
//! `tcp_private.h` and `tcp_fsm.h`.

use std::io;
use std::os::fd::{AsRawFd as _, BorrowedFd, RawFd};
use std::time::Duration;

use libc::{c_int, socklen_t};

use super::{Input, State};

/// The event of `poll` for a peer that has closed its end.
pub(super) const PEER_CLOSED: libc::c_short = libc::POLLHUP;

const TCPS_CLOSED: u8 = 0;
const TCPS_ESTABLISHED: u8 = 4;
const TCP_NOTSENT_LOWAT: c_int = 0x201;
/// The seconds for which a peer may leave retransmissions unanswered.
const TCP_RXT_CONNDROPTIME: c_int = 0x80;
/// The seconds for which a peer may keep its window closed.
const PERSIST_TIMEOUT: c_int = 0x40;

/// Bytes written and not yet acknowledged, sent or not.
pub(crate) fn send_queue_bytes(fd: RawFd) -> io::Result<u64> {
    let bytes = c_int::from_ne_bytes(get(fd, libc::SOL_SOCKET, libc::SO_NWRITE)?);
    Ok(u64::try_from(bytes).unwrap_or(0))
}

pub(super) fn state(fd: RawFd) -> io::Result<State> {
    // The state is the first byte of `tcp_connection_info`. The call fails after a reset.
    let state = get::<112>(fd, libc::IPPROTO_TCP, libc::TCP_CONNECTION_INFO).map(|info| info[0]);
    let state = match state {
        Err(error) if matches!(error.raw_os_error(), Some(libc::ECONNRESET | libc::EINVAL)) => TCPS_CLOSED,
        state => state?,
    };
    let input = Input { age: Duration::ZERO, is_closed: state != TCPS_ESTABLISHED };
    Ok(State { is_open: state != TCPS_CLOSED, input, ..State::default() })
}

pub(super) fn limit_unsent(socket: BorrowedFd<'_>, bytes: u32) -> io::Result<()> {
    set(socket, TCP_NOTSENT_LOWAT, bytes.into())
}

pub(super) fn give_up_after(socket: BorrowedFd<'_>, timeout: Option<Duration>) -> io::Result<()> {
    let seconds = timeout.map_or(0, |timeout| timeout.as_secs().max(1));
    set(socket, TCP_RXT_CONNDROPTIME, seconds)?;
    set(socket, PERSIST_TIMEOUT, seconds)
}

fn get<const BYTES: usize>(fd: RawFd, level: c_int, option: c_int) -> io::Result<[u8; BYTES]> {
    let mut value = [0; BYTES];
    let mut length = BYTES as socklen_t;
    // SAFETY: the kernel writes at most `length` bytes into memory of that size.
    let result = unsafe { libc::getsockopt(fd, level, option, value.as_mut_ptr().cast(), &raw mut length) };
    if result < 0 { Err(io::Error::last_os_error()) } else { Ok(value) }
}

fn set(socket: BorrowedFd<'_>, option: c_int, value: u64) -> io::Result<()> {
    let value = c_int::try_from(value).unwrap_or(c_int::MAX);
    let length = size_of::<c_int>() as socklen_t;
    // SAFETY: the kernel reads one int through a pointer that is valid for the call.
    let result =
        unsafe { libc::setsockopt(socket.as_raw_fd(), libc::IPPROTO_TCP, option, (&raw const value).cast(), length) };
    if result < 0 { Err(io::Error::last_os_error()) } else { Ok(()) }
}
