//! Linux's calls for TCP.

use std::io;
use std::mem::MaybeUninit;
use std::os::fd::{BorrowedFd, RawFd};
use std::time::Duration;

use socket2::SockRef;

use super::{Input, State};

/// The event of `poll` for a peer that has closed its end.
pub(super) const PEER_CLOSED: libc::c_short = libc::POLLRDHUP;

const TCP_ESTABLISHED: u8 = 1;
/// `TCP_CLOSE` of the kernel's `tcp_states.h`: reset, timed out, or closed from both sides.
const TCP_CLOSE: u8 = 7;

/// The kernel's `tcp_info`, as far as Linux 4.6 has it.
#[repr(C)]
struct Info {
    state: u8,
    _ca_state: u8,
    retransmits: u8,
    probes: u8,
    _before: [u32; 5],
    unacked_packets: u32,
    _counters: [u32; 6],
    millis_since_data: u32,
    _between: [u32; 21],
    segments_in: u32,
    unsent_bytes: u32,
}

/// Bytes written and not yet acknowledged, sent or not (`SIOCOUTQ`, which is `TIOCOUTQ`).
pub(crate) fn send_queue_bytes(fd: RawFd) -> io::Result<u64> {
    let mut bytes: libc::c_int = 0;
    // SAFETY: the request writes one int through a pointer that is valid for the call; a wrong descriptor is an
    // error, not undefined.
    let result = unsafe { libc::ioctl(fd, libc::TIOCOUTQ, &raw mut bytes) };
    if result < 0 {
        return Err(io::Error::last_os_error());
    }
    Ok(u64::try_from(bytes).unwrap_or(0))
}

pub(super) fn state(fd: RawFd) -> io::Result<State> {
    let mut info = MaybeUninit::<Info>::zeroed();
    let mut len = libc::socklen_t::try_from(size_of::<Info>()).expect("a small struct");
    // SAFETY: the kernel writes at most `len` bytes into memory of that size.
    let result =
        unsafe { libc::getsockopt(fd, libc::IPPROTO_TCP, libc::TCP_INFO, info.as_mut_ptr().cast(), &raw mut len) };
    if result < 0 {
        return Err(io::Error::last_os_error());
    }
    // SAFETY: zeroed above, and every field is a plain integer.
    let info = unsafe { info.assume_init() };
    let unanswered = info.retransmits.saturating_add(info.probes);
    // A sandbox that imitates Linux may leave the counters at 0. No real connection has received no segment.
    let has_counters = len as usize == size_of::<Info>() && info.segments_in > 0;
    let has_sent_all = has_counters && info.unacked_packets == 0 && info.unsent_bytes == 0;
    let input =
        Input { age: Duration::from_millis(info.millis_since_data.into()), is_closed: info.state != TCP_ESTABLISHED };
    Ok(State { is_open: info.state != TCP_CLOSE, has_counters, unanswered, has_sent_all, input })
}

pub(super) fn limit_unsent(socket: BorrowedFd<'_>, bytes: u32) -> io::Result<()> {
    SockRef::from(&socket).set_tcp_notsent_lowat(bytes)
}

pub(super) fn give_up_after(socket: BorrowedFd<'_>, timeout: Option<Duration>) -> io::Result<()> {
    SockRef::from(&socket).set_tcp_user_timeout(timeout)
}
